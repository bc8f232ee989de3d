// What a person can do in `redrill lab`.

const assert = require("node:assert/strict");
const fs = require("node:fs");
const http = require("node:http");
const { inLab } = require("./in-lab.js");

const DRILL = `# Our cluster.
duration = "30s" # long enough

[config]
# As in production.
cluster-node-timeout = 2000 # ms
`;
const KILL = `${DRILL}\n[[step]]\nat = "3s" # the incident\ncrash = "m1"\nrestart-after = "10s"\n`;

inLab("without a drill, it has six healthy nodes and offers the library", {}, async (lab) => {
  assert.equal(await lab.page.locator(".node").count(), 6);
  assert.deepEqual(await lab.answers(), ["no failover took place", "yes", "no"]);
  await lab.choose("#library", "kill-master");
  assert.match((await lab.answers())[0], /^yes: 1 failover/);
  assert.match(await lab.page.locator("#about").innerText(), /^How long do clients wait.*\?\s+One writer/);
  assert.equal(await lab.interrupt(), 0);
});

inLab("the tutorial rescues a cluster that has lost two masters", {}, async (lab) => {
  await lab.breakNodes("Kill", ["m1", "m2"], "for good");
  assert.match(await lab.page.locator("#why").textContent(), /2 of the 3 masters/);
  assert.match(await lab.page.locator("#points").textContent(), /unknown/, "writes that cannot be checked are no point at 0");
  await lab.goTo(30);
  assert.match(await lab.ask("r1", "CLUSTER INFO"), /cluster_state:fail/);
  await lab.ask("r1", "CLUSTER FAILOVER FORCE");
  await lab.goTo(35);
  assert.match(await lab.card("r1"), /replica of m1/);
  await lab.press("Undo");
  await lab.goTo(30);
  assert.equal(await lab.ask("r1", "CLUSTER FAILOVER TAKEOVER"), "OK");
  await lab.goTo(55);
  assert.match(await lab.card("r2"), /^r2; master/);
  assert.match(await lab.ask("r1", "CLUSTER INFO"), /cluster_state:ok/);
  assert.equal(await lab.page.locator("#headline .badge").count(), 0);
});

inLab("a cluster that stays down fails its runs, and gets a repair if one asks", { drill: DRILL }, async (lab) => {
  assert.equal(await lab.button("Suggest a repair").count(), 0);
  await lab.breakNodes("Kill", ["m1", "m2"], "for good");
  await lab.page.locator("#variants").getByText("MISSED").waitFor({ state: "attached" });
  await lab.press("Suggest a repair");
  assert.match(await lab.page.locator("#repair").textContent(), /TAKEOVER/);
});

inLab("a selected node shows what it answers to CLUSTER NODES, and asking changes nothing", { drill: DRILL }, async (lab) => {
  await lab.breakNodes("Cut off", ["m1"], "for 20 s");
  const before = [await lab.text(), await lab.traceHash()];
  const names = ["m1", "m2", "m3", "r1", "r2", "r3"];
  for (const [seconds, observer] of [[6, "m2"], [15, "m1"], [15, "r3"], [29, "m1"]]) {
    await lab.goTo(seconds);
    await lab.node(observer).click();
    const table = await lab.ask(observer, "CLUSTER NODES");
    for (const [index, name] of names.entries()) {
      const flags = table.split("\n").find((line) => line.includes(`:${7000 + index}@`)).split(" ")[2].split(",");
      const card = await lab.card(name);
      const shown = [card.startsWith(`${name}; master`), /\bFAIL/.test(card), card.includes("PFAIL")];
      assert.deepEqual(shown, ["master", "fail", "fail?"].map((flag) => flags.includes(flag)), `${observer} at ${seconds} s: ${card}`);
    }
  }
  assert.deepEqual([await lab.text(), await lab.traceHash()], before);
});

inLab("a box around a master and a client is a partition that loses writes", {}, async (lab) => {
  const client = await lab.button("client c1").boundingBox();
  const master = await lab.node("m1").boundingBox();
  await lab.drag([master.x - 4, master.y + master.height], [client.x + client.width + 4, client.y]);
  assert.match(await lab.text(), /partition = \[\["m1", "c1"\], "rest"\]/);
  assert.match((await lab.answers())[2], /^yes/);
});

inLab("a drag moves a fault or its end, and is undone as one edit", { drill: KILL }, async (lab) => {
  await lab.dragBy(lab.page.locator(".handle").first(), 60);
  const [, at] = (await lab.text()).match(/at = "(.*)s" # the incident/);
  assert.ok(Number(at) > 3, at);
  await lab.dragBy(lab.page.locator(".handle.end"), -60);
  const [, lasts] = (await lab.text()).match(/restart-after = "(.*)s"/);
  assert.ok(Number(lasts) < 10, lasts);
  await lab.press("Undo");
  await lab.press("Undo");
  assert.equal(await lab.text(), KILL);
});

inLab("the bar of a crash ends when another step starts its node", { drill: KILL }, async (lab) => {
  const width = async () => (await lab.page.locator(".handle").first().boundingBox()).width;
  const whole = await width();
  await lab.goTo(8);
  await lab.breakNodes("Restart", ["m1"], "for 5 s");
  assert.ok((await width()) < 0.7 * whole);
});

inLab("the keyboard alone adds, moves and removes a fault, and undoes that", { drill: DRILL }, async (lab) => {
  const press = async (...keys) => {
    for (const key of keys) await lab.page.keyboard.press(key);
    await lab.settle();
  };
  const tabTo = async (selector) => {
    for (let presses = 0; !(await lab.page.locator(`${selector}:focus`).count()); presses++) {
      assert.ok(presses < 60, `Tab does not reach ${selector}`);
      await press("Tab");
    }
  };
  await tabTo('.node[title^="m1;"]');
  await press("Enter", "s");
  await tabTo(".handle");
  await press("ArrowRight", "ArrowRight");
  assert.match(await lab.text(), /at = "7s"\nstall = "m1"/);
  await press("Delete");
  assert.equal(await lab.text(), DRILL);
  await press("Control+z");
  assert.match(await lab.text(), /stall = "m1"/);
});

inLab("a mistake shows at its line, and the last result stays", { drill: KILL }, async (lab) => {
  const hash = await lab.traceHash();
  await lab.type(KILL.replace('"m1"', '"m9"'));
  assert.equal(await lab.page.locator("#gutter .error").textContent(), "10");
  assert.match(await lab.page.locator("#mistakes").textContent(), /m9/);
  assert.equal(await lab.traceHash(), hash);
  await lab.press("Save");
  assert.equal(lab.folder.read("drill.toml"), KILL);
});

inLab("a point opens the run of its seed, also that of a pinned variant", { drill: KILL }, async (lab) => {
  const hash = JSON.parse(lab.folder.redrill("run", "drill.toml", "--seed", "1", "--format", "json")).runs[0].trace_hash;
  await lab.tab("Seeds");
  await lab.press("Pin to compare");
  await lab.setTimeout(1000);
  await lab.page.locator('.point[data-seed="1"][data-pinned="true"]').first().press("Enter");
  await lab.settle();
  assert.deepEqual([await lab.text(), await lab.traceHash()], [KILL, hash]);
});

inLab("a reload and a closed terminal lose nothing", { drill: DRILL }, async (lab) => {
  await lab.breakNodes("Kill", ["m1"], "for 5 s");
  await lab.goTo(12);
  const shown = async () => [await lab.text(), await lab.traceHash(), await lab.page.locator("#now").textContent()];
  const before = await shown();
  await lab.page.reload();
  await lab.settle();
  assert.deepEqual(await shown(), before);
  await lab.interrupt("SIGHUP");
  const [kept] = fs.readdirSync(`${lab.folder.path}/redrill-out`);
  assert.equal(lab.folder.read(`redrill-out/${kept}`), before[0]);
});

inLab("a file keeps its line ends, and is not overwritten if it has changed", { drill: DRILL.replaceAll("\n", "\r\n") }, async (lab) => {
  await lab.setTimeout(3000);
  await lab.press("Save");
  assert.equal(lab.folder.read("drill.toml"), DRILL.replace("2000", "3000").replaceAll("\n", "\r\n"));
  lab.folder.write("drill.toml", KILL);
  await lab.press("Save");
  assert.match(await lab.notice(), /has changed/);
  assert.equal(lab.folder.read("drill.toml"), KILL);
  const [download] = await Promise.all([lab.page.waitForEvent("download"), lab.press("Download")]);
  assert.equal(fs.readFileSync(await download.path(), "utf8"), await lab.text());
});

inLab("a long run shows progress, and a new edit cancels it", { drill: DRILL }, async (lab) => {
  const hash = await lab.traceHash();
  await lab.tab("Drill");
  await lab.page.locator("#text").fill(`${DRILL.replace("30s", "1h")}[cluster]\nmasters = 100\n`);
  await lab.page.locator("#progress").waitFor();
  await lab.type(DRILL);
  assert.equal(await lab.traceHash(), hash);
});

inLab("names and replies stay text", { drill: DRILL }, async (lab) => {
  const markup = "<i id=injected>";
  assert.match(await lab.ask("m1", `ECHO "${markup}"`), /<i id=injected>/);
  await lab.type(`name = "${markup}"\n${KILL}[[step]]\nat = "1s"\nrun = "NO '${markup}'"\non = "m2"\n`);
  assert.match(await lab.page.locator("body").textContent(), /NO '<i id=injected>'/);
  assert.equal(await lab.page.locator("#injected").count(), 0);
});

inLab("a text from the page cannot name a file", { drill: DRILL }, async (lab) => {
  lab.folder.write("other.toml", "[cluster]\nmasters = 5\n");
  await lab.type('on-cluster = "other.toml"\n');
  assert.match(await lab.page.locator("#mistakes").textContent(), /cannot open a file/);
  assert.equal(await lab.page.locator(".node").count(), 6);
});

const LUCKY = `duration = "12s"\nconfig.cluster-node-timeout = 2000\nstep = [{ at = "2s", crash = "m2", restart-after = "3s" }]\n`;

inLab("the headline is about the picture, and the line below it stands out if other seeds are worse", { drill: LUCKY, words: ["--seed", "1"] }, async (lab) => {
  const [, , first] = lab.folder.redrill("run", "drill.toml", "--seed", "1").split("\n");
  assert.ok((await lab.words("#headline")).startsWith(first.split(". ")[0]), first);
  await lab.page.locator(".seeds.worse").getByText(/In \d+ of 20 runs, a shard lost all its keys/).waitFor();
  await lab.press("Open a run that failed");
  assert.match(await lab.words("#headline"), /shard lost all its keys/);
  assert.equal(await lab.page.locator(".seeds.worse").count(), 0);
});

inLab("it answers only with its token, to its own page", {}, async (lab) => {
  const get = (url, headers = {}) => new Promise((done) => http.get(url, { headers, agent: false }, (answer) => done(answer.resume())));
  const { origin, port } = new URL(lab.url);
  const own = await get(lab.url, { origin });
  assert.equal(own.statusCode, 200);
  assert.match(own.headers["content-security-policy"], /^default-src 'none'; script-src 'self';/);
  const others = [
    get(`${origin}/state`),
    get(lab.url.replace(/.\/$/, "_/state")),
    get(lab.url, { host: `lab.example:${port}` }),
    get(lab.url, { origin: "http://lab.example" }),
    get(lab.url, { origin: "http://127.0.0.1:1" }),
  ];
  for (const answer of await Promise.all(others)) assert.equal(answer.statusCode, 403);
});

const SEED = Number(process.env.LAB_SEED ?? 1);

inLab(`random edits keep the comments, and give what redrill run gives (LAB_SEED=${SEED} .ci/browser)`, { drill: KILL }, async (lab) => {
  let state = SEED;
  const below = (count) => Math.floor(((state = (state * 48271 + 11) % 2147483647) / 2147483647) * count);
  const oneOf = (...all) => all[below(all.length)];
  const node = () => oneOf("m1", "m2", "m3", "r1", "r2", "r3");
  const handles = lab.page.locator(".handle:visible");
  const edits = [
    () => lab.breakNodes(oneOf("Kill", "Stall", "Cut off"), [node()], oneOf("for 2 s", "for 5 s", "for 20 s")),
    () => lab.ask(node(), oneOf("CLUSTER FAILOVER", "CLUSTER FAILOVER TAKEOVER", "DBSIZE", "SAVE")),
    () => lab.setTimeout(oneOf(1000, 2000, 5000)),
    () => lab.inSettings(() => lab.choose("#persistence", { index: below(5) })),
    () => lab.inSettings(() => lab.choose("#engine", { index: below(3) })),
    async () => (await handles.count()) && handles.nth(below(await handles.count())).press(oneOf("ArrowLeft", "ArrowRight")),
    () => lab.page.locator("#undo").press("Enter"),
  ];
  for (let round = 0; round < 3; round++) {
    for (const edit of [edits[0], ...edits.map(() => oneOf(...edits))]) {
      await lab.goTo(below(200) / 10);
      await edit();
      await lab.settle();
    }
    await lab.press("Save");
    const saved = lab.folder.read("drill.toml");
    assert.deepEqual(saved.match(/#.*/g), KILL.match(/#.*/g));
    const json = JSON.parse(lab.folder.redrill("run", "drill.toml", "--seed", "0", "--format", "json"));
    assert.equal(await lab.traceHash(), json.runs[0].trace_hash, saved);
    const printed = lab.folder.redrill("run", "drill.toml", "--seed", "0", "--details").replace(/\s+/g, " ");
    const [elections, slots, writes] = await lab.answers();
    const answers = `Elections correct? ${elections} All slots served? ${slots} Writes lost? ${writes}`;
    assert.ok(printed.includes(answers.replace(/\s+/g, " ")), `${answers}\n${printed}`);
  }
});
