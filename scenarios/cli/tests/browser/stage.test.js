// What the picture of the lab shows, and what one can do at it.

const assert = require("node:assert/strict");
const { inLab } = require("./in-lab.js");
const { RunPage } = require("./lab.js");

const drill = (...steps) => ({
  drill: `duration = "16s"
cluster.zones = ["a", "b", "c"]
config.cluster-node-timeout = 2000
workload.clients.rate = "20/s"
step = [${steps.map((step) => `{ ${step} }`).join(", ")}]
`,
});
const SPLIT = drill('at = "2s", cut = "zone:a", for = "8s"');

async function cardAt(lab, seconds, name) {
  await lab.goTo(seconds);
  return lab.card(name);
}

inLab("the writes that a cut loses pile up on their master, and vanish", SPLIT, async (lab) => {
  const [lost] = (await lab.answers())[2].match(/\d+/);
  assert.doesNotMatch(await cardAt(lab, 1.9, "m1"), /write/);
  assert.match(await cardAt(lab, 9, "m1"), new RegExp(`; ${lost} writes will be lost`));
  assert.doesNotMatch(await lab.card("m2"), /write/);
  assert.match(await lab.card("m3"), /^(?!.*lost).*writes without a copy/);
  for (const [name, look] of [["m1", ".of-doomed"], ["m3", ".of-writes"]]) assert.ok(await lab.node(name).locator(look).isVisible());
  assert.match(await cardAt(lab, 15, "m1"), new RegExp(`^(?!.*will be).*has lost ${lost} writes`));
  assert.doesNotMatch(await lab.card("m3"), /write/);
});

inLab("a master that was replaced is no witness against the others", SPLIT, async (lab) => {
  await lab.page.locator("#lanes .loss").click();
  assert.equal(await lab.page.locator(".is-suspected").count(), 0);
});

inLab("a client that is cut off shows, although no shard is down", drill('at = "2s", cut = "c1", for = "4s"'), async (lab) => {
  const seen = async (seconds) => {
    await lab.goTo(seconds);
    return [await lab.page.locator(".writes .fails").count(), await lab.page.locator(".status").first().textContent()];
  };
  assert.deepEqual([await seen(1), await seen(4), await seen(9)], [[0, "takes writes"], [3, "c1 cannot write"], [0, "takes writes"]]);
  assert.deepEqual(await seen(5.9), [3, "c1 cannot write"]);
});

inLab("a cut is a wall, an outline or a mark", drill(), async (lab) => {
  for (const [fault, walls, outlines, mark] of [
    ['cut = "zone:a"', 1, 0, []],
    ['cut = "zone:b"', 0, 1, []],
    ['partition = ["m1", "r1"]', 0, 0, ["no link to r1"]],
    ['block = { from = "m1", to = "m2" }', 0, 0, ["one-way cut: cannot send to m2"]],
    ['block = { from = "all", to = "m1" }, port = "bus"', 0, 0, ["bus port blocked"]],
  ]) {
    await lab.type(drill(`at = "2s", for = "1s", ${fault}`).drill);
    const drawn = async (seconds) => {
      await lab.goTo(seconds);
      return [await lab.page.locator(".wall").count(), await lab.page.locator(".outline").count(), await lab.node("m1").locator(".of-links, .of-fault").allTextContents()];
    };
    assert.deepEqual([await drawn(2.5), await drawn(3.5)], [[walls, outlines, mark], [0, 0, []]], fault);
  }
});

inLab("an outage opens its story, and Next steps through that", drill('at = "1s", stall = "m2", for = "1500ms"', 'at = "5s", crash = "m1"'), async (lab) => {
  for (const [title, words] of [["shard m2: master is paused", /m2 sleeps/], ["shard m1: master is down", /m1 is killed/]]) {
    await lab.tab("Drill");
    await lab.button(title.split(": ")[1]).or(lab.button(title)).click();
    assert.match(await lab.page.locator(".story[open]").innerText(), words);
  }
  await lab.page.locator(".story[open] button").first().click();
  assert.equal(await lab.words("#now"), "5.000 s");
  await lab.goTo(6.5);
  assert.equal(await lab.node("m1").locator(".of-wait").textContent(), "node-timeout: 0.5 s left");
  await lab.press("Next");
  assert.match(await lab.card("m1"), /^(?!.*wait).*PFAIL from 1 master, 2 needed/);
  while ((await lab.card("m1")).includes("PFAIL")) await lab.press("Next");
  assert.match(await lab.words("#caption"), /The other masters mark m1 as FAIL/);
  await lab.press("Next");
  assert.match(await lab.card("r1"), /0 votes, 2 needed/);
});

inLab("the selection can be healed, get a replica, and give slots away", SPLIT, async (lab) => {
  await lab.goTo(3);
  await lab.breakNodes("Heal", ["m1"]);
  assert.match(await lab.text(), /for = "1s"/);
  await lab.goTo(5);
  await lab.breakNodes("Add replica", ["m2"]);
  assert.match(await cardAt(lab, 7, "s1"), /replica of m2.*sync: waits/);
  assert.equal(await lab.page.locator(".shard").nth(1).locator(".node").count(), 3);
  await lab.breakNodes("Move slots…", ["m1"]);
  assert.equal(await lab.button("Heal").count(), 0);
  await lab.press("Move");
  assert.match(await cardAt(lab, 8, "m1"), /\b\d\d slots moved/);
  assert.match(await cardAt(lab, 15, "m1"), /; slots 100.5460; 100 slots moved$/);
});

inLab("Try applies a remedy beside the pinned original", SPLIT, async (lab) => {
  await lab.rest();
  await lab.press("Try clients use WAIT 1");
  assert.equal((await lab.answers())[2], "no");
  assert.match(await lab.words("#variants"), /Pinned: no workload.wait-for-replicas.*Now: workload.wait-for-replicas=1/s);
});

inLab("a failed run prints the command for its seed, and Share saves the moment", { ...SPLIT, words: ["--seed", "33", "--set", "expect.failovers=max == 0"] }, async (lab, browser) => {
  const printed = lab.folder.redrill("run", "drill.toml", "--seed", "33", "--set", "expect.failovers=max == 0", "--details");
  assert.ok(printed.includes("redrill lab drill.toml --seed 33 --set 'expect.failovers=max == 0'") && printed.includes(await lab.traceHash()), printed);
  const card = await cardAt(lab, 3.25, "m1");
  const [download] = await Promise.all([lab.page.waitForEvent("download"), lab.press("Share")]);
  await download.saveAs(`${lab.folder.path}/shared.html`);
  const shared = await new RunPage().open(browser, `file://${lab.folder.path}/shared.html`, { offline: true });
  assert.deepEqual([await shared.words("#now"), await shared.card("m1")], ["3.250 s", card]);
  await shared.close();
});

inLab("Play stops where a repair is still accepted", drill('at = "2s", crash = ["m1", "m2"], returns = "never"'), async (lab) => {
  await lab.goTo(15);
  await lab.press("Play");
  await lab.button("Play").waitFor();
  assert.equal(await lab.ask("r1", "CLUSTER FAILOVER TAKEOVER"), "OK");
  assert.match(await cardAt(lab, 29, "r2"), /^r2; master/);
});

inLab("of many shards, the one with the outage keeps its row", { drill: `cluster.masters = 9\n${drill('at = "2s", crash = "m7"').drill}` }, async (lab) => {
  assert.deepEqual(await lab.page.locator(".shard .label b").allTextContents(), ["shard m1", "shard m2", "shard m7", "6 more shards"]);
});

inLab("bad links to all nodes are marked while they last", drill('at = "2s", degrade = { between = ["m1", "all"], loss = 0.1 }, for = "2s"'), async (lab) => {
  assert.match(await cardAt(lab, 3, "m1"), /has a bad link/);
  assert.doesNotMatch(await cardAt(lab, 5, "m1"), /bad link/);
});
