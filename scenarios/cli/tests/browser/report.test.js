// What a person can do with `report.html`, from a file and without a network.

const assert = require("node:assert/strict");
const { spawn } = require("node:child_process");
const { once } = require("node:events");
const { after, before, test } = require("node:test");
const { Folder, RunPage, startBrowser } = require("./lab.js");

const DRILL = `duration = "20s"
config.cluster-node-timeout = 2000
step = [{ at = "3s", cut = "m1", for = "10s" }]
`;

const HALVES = `duration = "20s"
config.cluster-node-timeout = 2000
step = [{ at = "2s", partition = [["m1", "m2", "r3"], ["m3", "r1", "r2"]], for = "15s" }]
`;

const IN_TURN = `duration = "25s"
config.cluster-node-timeout = 2000
step = [{ at = "2s", cut = "m1", for = "20s" }, { at = "10s", cut = "m2", for = "12s" }]
`;

const folder = new Folder({ "drill.toml": DRILL, "halves.toml": HALVES, "in-turn.toml": IN_TURN });
let browser;
before(async () => {
  folder.redrill("run", "drill.toml", "--out", "one");
  folder.redrill("run", "drill.toml", "--seeds", "3", "--out", "three");
  folder.redrill("run", "halves.toml", "--out", "halves");
  folder.redrill("run", "in-turn.toml", "--out", "in-turn");
  browser = await startBrowser();
});
after(async () => {
  folder.remove();
  await browser.close();
});

function inReport(sentence, { out = "one", ...options }, body) {
  test(sentence, async () => {
    const report = await new RunPage().open(browser, `file://${folder.path}/${out}/report.html`, { offline: true, ...options });
    try {
      await body(report, report.page);
    } finally {
      await report.close();
    }
  });
}

for (const out of ["one", "three"]) {
  inReport(`the picture follows the time, and the selected node (${out} seed)`, { out }, async (report) => {
    await report.goTo(1);
    assert.match(await report.card("r1"), /replica of m1; 127.0.0.1:7003; link up/);
    await report.goTo(12);
    assert.match(await report.card("r1"), /^r1; master; .*; slots 0.5460/);
    assert.match(await report.card("m1"), /cut off from the majority.*FAIL by 5/);
    await report.node("m1").click();
    assert.match(await report.card("r1"), /replica of m1.*PFAIL/);
  });
}

async function cutOffAt(report, seconds) {
  await report.goTo(seconds);
  const names = await report.page.locator(".node.is-cut-off b").allTextContents();
  return names.sort();
}

inReport("the half with most of the masters is not cut off, and its FAIL marks show", { out: "halves" }, async (report) => {
  assert.deepEqual(await cutOffAt(report, 1), []);
  assert.deepEqual(await cutOffAt(report, 12), ["m3", "r1", "r2"]);
  assert.match(await report.card("m3"), /cut off from the majority.*FAIL by 3/);
  assert.deepEqual(await cutOffAt(report, 18), []);
});

inReport("a master that was replaced does not count for the majority", { out: "in-turn" }, async (report) => {
  assert.deepEqual(await cutOffAt(report, 12), ["m1", "m2"]);
});

inReport("it plays, pauses, and goes from event to event until the election", {}, async (report, page) => {
  const time = async () => Number(await page.locator("#time").inputValue());
  await report.goTo(0);
  await report.button("Play").click();
  await page.waitForFunction(() => document.getElementById("time").valueAsNumber > 200);
  await report.button("Pause").click();
  assert.ok(await report.button("Play").isVisible());
  await report.goTo(0);
  while (!(await report.card("r1")).startsWith("r1; master")) {
    const before = await time();
    await report.button("Next").click();
    assert.ok((await time()) > before);
  }
  assert.match(await report.card("r1"), /2 votes, 2 needed/);
  assert.equal(await page.locator(".is-voter").count(), 2);
});

inReport("the timeline zooms, and names its events for the keyboard", {}, async (report, page) => {
  const shown = () => page.locator("#where").textContent();
  const first = await shown();
  await report.button("Zoom in").click();
  await page.locator("#where").filter({ hasNotText: first }).waitFor();
  await page.locator("#main").press("0");
  await page.locator("#where").filter({ hasText: first }).waitFor();
  await page.locator("#main").press("ArrowRight");
  assert.match(await page.locator("#announcer").textContent(), /\d/);
});

inReport("a search leaves only the log lines that contain its words", {}, async (_, page) => {
  await page.locator("#find").fill("election won");
  await page.waitForFunction(() => document.querySelectorAll("#rows tr").length === 1);
  assert.match(await page.locator("#rows").textContent(), /r1.*election won/i);
});

inReport("a narrow page needs no scrolling to the side", { viewport: { width: 380, height: 800 } }, async (_, page) => {
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
});

test("the lab shows an event log as its report", async () => {
  const lab = spawn(process.env.REDRILL, ["lab", `${folder.path}/one/events.ndjson`]);
  try {
    const report = await new RunPage().open(browser, String(await once(lab.stdout, "data")).trim());
    await report.goTo(12);
    assert.match(await report.card("r1"), /^r1; master/);
    await report.close();
  } finally {
    lab.kill("SIGINT");
  }
});
