// What a visitor finds without the manual.

const assert = require("node:assert/strict");
const fs = require("node:fs");
const { inLab } = require("./in-lab.js");

const MOVING = { reducedMotion: "no-preference" };

/** The first shard is on one host. */
function nodes(shards) {
  const id = (number) => String(number + 1).padStart(40, "a");
  const lines = Array.from({ length: shards }, (_, shard) => {
    const slots = [shard, shard + 1].map((border) => Math.floor((16384 * border) / shards));
    return `${id(shard)} 192.0.2.${shard + 1}:6379@16379 ${shard ? "" : "myself,"}master - 0 0 ${shard + 1} connected ${slots[0]}-${slots[1] - 1}
${id(shard + 500)} 192.0.2.${shard ? shard + 101 : 1}:6380@16380 slave ${id(shard)} 0 0 ${shard + 1} connected\n`;
  });
  return lines.join("");
}

const animations = (lab) => lab.page.evaluate(() => document.getAnimations().filter(({ animationName }) => animationName).length);

inLab("the first screen moves, has no verdict, and rests when it is paused", MOVING, async (lab) => {
  assert.doesNotMatch(await lab.page.locator(".top").innerText(), /PASS|failed/);
  assert.ok((await animations(lab)) > 0);
  await lab.press("Pause");
  await lab.page.evaluate(() => (window.requestAnimationFrame = () => (window.askedForFrame = true)));
  await lab.page.waitForTimeout(300);
  assert.deepEqual([await animations(lab), await lab.page.evaluate(() => window.askedForFrame)], [0, undefined]);
});

inLab("with reduced motion, nothing moves by itself", {}, async (lab) => {
  assert.deepEqual([await animations(lab), await lab.words("#play")], [0, "Play"]);
});

inLab("each story plays by itself to its end, and takes the place of the last one", MOVING, async (lab) => {
  await lab.choose("#speed", "10");
  for (const [story, headline, last] of [
    ["Kill a master", /^Commands for m1's shard failed .* Nothing was lost/, /m1 is up again/],
    ["Cut off a zone", /^m1's shard lost [\d.]+ s of acknowledged writes/, /The resync erases/],
    ["Lose a write", /^1 write was acknowledged and then lost/, /The resync erases/],
  ]) {
    await lab.press(story);
    await lab.button("Play").waitFor();
    assert.match(await lab.words("#headline"), headline);
    assert.match(await lab.words("#caption"), last);
  }
  assert.doesNotMatch(await lab.text(), /crash|zone:/);
  assert.equal(await lab.ask("m1", "GET order:2"), "(nil)");
});

inLab("a replica has a button that makes it the master, and a master has none", {}, async (lab) => {
  await lab.node("m1").click();
  assert.equal(await lab.button("Fail over").count(), 0);
  await lab.node("r2").click();
  await lab.press("Fail over");
  await lab.goTo(8);
  assert.match(await lab.ask("r2", "ROLE"), /^master/);
});

inLab("no story is offered for a file whose limits it would drop", { drill: 'duration = "5s"\nexpect.failovers = "max == 0"' }, async (lab) => {
  assert.equal(await lab.button("Kill a master").count(), 0);
});

inLab("a pasted cluster opens with its addresses, and a host can be killed", {}, async (lab) => {
  await lab.press("Your cluster…");
  await lab.page.locator("#nodes").fill("no list");
  await lab.press("Open");
  await lab.page.locator("#paste-error").getByText("does not list the nodes").waitFor();
  await lab.page.locator("#nodes").fill(nodes(3));
  await lab.press("Open");
  assert.match(await lab.node("r1").innerText(), /192.0.2.1:6380/);
  assert.deepEqual(await lab.page.locator(".label:has(.warning) b").allTextContents(), ["shard m1"]);
  await lab.button("host 192.0.2.1").click();
  await lab.press("Kill");
  assert.match(await lab.text(), /crash = "192.0.2.1"/);
  await lab.choose("#library", "az-loss");
  assert.match(await lab.notice(), /has no zones/);
  await lab.choose("#library", "kill-master");
  assert.match(await lab.card("m1"), /192.0.2.1:6379/);
});

inLab("with its zones, a pasted cluster can lose one", {}, async (lab) => {
  await lab.press("Your cluster…");
  await lab.page.locator("#nodes").fill(nodes(3));
  await lab.page.locator("#zones").fill("a=192.0.2.1 b=192.0.2.2,192.0.2.103 c=192.0.2.3,192.0.2.102");
  await lab.press("Open");
  await lab.choose("#library", "az-loss");
  assert.match(await lab.text(), /crash = "zone:b"/);
  assert.match(await lab.words("#headline"), /m2's shard failed/);
});

inLab("a paste keeps the settings of the command line, and replaces its cluster", { words: ["--set", "cluster.masters=5", "--set", "config.cluster-node-timeout=3000"] }, async (lab) => {
  await lab.type(nodes(3));
  assert.match(await lab.node("r1").innerText(), /192.0.2.1:6380/);
  assert.equal(await lab.page.locator("#node-timeout").inputValue(), "3000");
});

inLab("a search finds a node by its address, and the first kill outlasts its failover", {}, async (lab) => {
  await lab.type(nodes(11));
  await lab.page.locator("#node-search").fill("192.0.2.10");
  assert.equal(await lab.words("#found"), "Found m10 at 192.0.2.10:6379, master");
  await lab.press("Kill");
  assert.match(await lab.words("#headline"), /m10's shard.*Nothing was lost.*r10 took over/);
});

for (const [story, exit] of [["Kill a master", 0], ["Lose a write", 100]]) {
  inLab(`the test that is made of "${story}" exits with ${exit}`, {}, async (lab) => {
    await lab.setTimeout(1000);
    await lab.press(story);
    await lab.press("Make this a test");
    await lab.page.getByText(exit ? "It fails today" : "It passes").waitFor();
    const [, ...words] = (await lab.words("#command")).split(" ");
    const [download] = await Promise.all([lab.page.waitForEvent("download"), lab.press("Download the test")]);
    lab.folder.write(download.suggestedFilename(), fs.readFileSync(await download.path(), "utf8"));
    assert.match(lab.folder.read("lab.toml"), /outage = "max < \ds"/);
    assert.equal(lab.folder.exitOf(...words), exit);
  });
}

inLab("the library begins with everyday failures, and ends with bugs", {}, async (lab) => {
  const groups = await lab.page.locator("#library optgroup").evaluateAll((all) => all.map(({ label }) => label));
  assert.deepEqual([groups[0], groups.at(-1)], ["Everyday failures", "Bugs of servers"]);
});

inLab("the console has help, and a step can be removed with the mouse", {}, async (lab) => {
  const before = await lab.text();
  assert.match(await lab.ask("m1", "help"), /CLUSTER NODES/);
  assert.equal(await lab.ask("m1", "SET a 1"), "OK");
  await lab.press("Remove step 1");
  assert.equal((await lab.text()).trim(), before.trim());
});
