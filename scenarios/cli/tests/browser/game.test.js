// Game day.

const assert = require("node:assert/strict");
const { inLab } = require("./in-lab.js");

const CLUSTER = { drill: `config.cluster-node-timeout = 2000\nworkload.clients.rate = "5/s"\n` };

/** In this one, two masters are killed. */
const NO_QUORUM = 7;

async function outages(lab) {
  await lab.press("Finish");
  return lab.page.locator("#debrief td:nth-child(2)").allTextContents();
}

inLab("the first eight games differ, and waiting is right in three", CLUSTER, async (lab) => {
  const games = new Map();
  for (let number = 1; number <= 8; number++) {
    await lab.beginGame(number);
    const [own, idle, ...others] = await outages(lab);
    const needsOperator = idle.startsWith("at least");
    assert.equal(own, idle);
    assert.equal(await lab.words("#headline .badge"), needsOperator ? "STILL DOWN" : "WON");
    assert.match(await lab.words("#headline"), /Lesson: \w/);
    assert.ok(!needsOperator || others.some((outage) => parseFloat(outage) < 40), `game ${number}: ${others}`);
    games.set((await lab.words("#debrief h2")).split(":")[1], needsOperator);
  }
  assert.deepEqual([games.size, [...games.values()].filter(Boolean).length], [8, 5]);
});

inLab("errors have their Redis names, and a player who is faster than all answers wins", { drill: "config.cluster-node-timeout = 2000" }, async (lab) => {
  await lab.beginGame(1);
  for (let waits = 0; waits < 3; waits++) await lab.press("Wait 5 s");
  assert.match(await lab.words("#errors"), /NOREPLICAS at m3/);
  await lab.page.locator("#asked").selectOption("r3");
  await lab.press("Start this node");
  await lab.press("Finish");
  assert.match(await lab.words("#headline"), /^WON Your outage lasted/);
});

inLab("the page gets neither the drill nor the future", CLUSTER, async (lab) => {
  await lab.beginGame(NO_QUORUM);
  const get = (path) => lab.page.request.get(lab.url + path);
  assert.doesNotMatch(await (await get("state")).text(), /crash|kill|lost/i);
  assert.deepEqual([(await get("picture")).status(), (await get("share")).status()], [409, 409]);
  const asked = await lab.page.request.post(`${lab.url}do`, { data: { request: "ask", node: "r1", command: "CLUSTER INFO", atMs: 40_000 } });
  assert.match(await asked.text(), /cluster_state:ok/);
  await lab.page.keyboard.press("Control+z");
  await lab.page.getByText("Finish or leave the game first.").waitFor();
});

inLab("a takeover beats doing nothing, can be taken back, and leaves the user's drill alone", CLUSTER, async (lab) => {
  await lab.beginGame(NO_QUORUM);
  for (let waits = 0; waits < 4; waits++) await lab.press("Wait 5 s");
  assert.match(await lab.words("#errors"), /failed with (connection errors|CLUSTERDOWN)/);
  const [, orphan] = (await lab.words("#logs")).match(/(r\d) Connection with master lost/);
  await lab.ask(orphan, "CLUSTER FAILOVER TAKEOVER");
  const [own, idle] = await outages(lab);
  assert.ok(parseFloat(own) < 30 && idle.startsWith("at least"), `${own}, ${idle}`);
  await lab.press("Save");
  await lab.goTo(18);
  await lab.press("Try again from this time");
  assert.match(await lab.words("#clock"), /^18.0 s/);
  assert.equal((await outages(lab))[0], idle);
  await lab.press("From the start");
  await lab.press("Stop this node");
  await lab.press("Wait 5 s");
  assert.notEqual(await lab.ask(orphan, "PING"), "PONG");
  await lab.press("Start this node");
  assert.equal(await lab.ask(orphan, "PING"), "PONG");
  await lab.press("Leave the game");
  assert.deepEqual([await lab.text(), lab.folder.read("drill.toml")], [CLUSTER.drill, CLUSTER.drill]);
});
