// Measures the time from an edit to its picture beside `redrill run` for the same text, the frames per second while
// it plays, and the memory after 1,000 edits.

const fs = require("node:fs");
const { Lab, startBrowser } = require("./lab.js");

const PAIRS = 9;

const drill = (masters) => `duration = "60s"
cluster.masters = ${masters}
config.cluster-node-timeout = 5000
step = [{ at = "5s", crash = "m1", restart-after = "20s" }]
`;

const median = (values) => values.toSorted((one, other) => one - other)[values.length >> 1];

/** Runs in the page. Returns the milliseconds until the frame with the new picture. */
function editInPage(ms) {
  const field = document.getElementById("node-timeout");
  const began = performance.now();
  return new Promise((done) => {
    const observer = new MutationObserver(() => {
      observer.disconnect();
      requestAnimationFrame(() => done(performance.now() - began));
    });
    observer.observe(document.body, { attributeFilter: ["data-trace-hash"] });
    field.value = String(ms);
    field.dispatchEvent(new Event("change"));
  });
}

async function compareTimes(browser, masters) {
  const lab = await Lab.start(browser, { drill: drill(masters) });
  const [edits, runs] = [[], []];
  for (let pair = 1; pair <= PAIRS; pair++) {
    edits.push(await lab.page.evaluate(editInPage, 5000 + pair));
    await lab.press("Save");
    // The further seeds and the remedies would slow the command down.
    lab.process.kill("SIGSTOP");
    const began = performance.now();
    lab.folder.redrill("run", "drill.toml");
    runs.push(performance.now() - began);
    lab.process.kill("SIGCONT");
  }
  const [edit, run] = [median(edits), median(runs)];
  console.log(`${2 * masters} nodes: edit ${edit.toFixed(0)} ms, run ${run.toFixed(0)} ms, ratio ${(edit / run).toFixed(2)}`);
  await lab.close();
}

/** Runs in the page. */
function framesPerSecond(ms) {
  const began = performance.now();
  let frames = 0;
  return new Promise((done) => {
    const count = (now) => (now - began < ms ? (frames++, requestAnimationFrame(count)) : done((1000 * frames) / ms));
    requestAnimationFrame(count);
  });
}

async function measureFrames(browser, masters) {
  const lab = await Lab.start(browser, { drill: drill(masters), reducedMotion: "no-preference" });
  await lab.goTo(4);
  await lab.choose("#speed", "1");
  // The further seeds and the remedies would take the processor.
  lab.process.kill("SIGSTOP");
  await lab.button("Play").click();
  console.log(`${2 * masters} nodes: ${(await lab.page.evaluate(framesPerSecond, 12_000)).toFixed(0)} frames per second`);
  lab.process.kill("SIGCONT");
  await lab.close();
}

async function measureMemory(browser) {
  const lab = await Lab.start(browser, { drill: drill(3) });
  const tools = await lab.page.context().newCDPSession(lab.page);
  for (let edit = 1; edit <= 1000; edit++) {
    await lab.page.evaluate(editInPage, 5000 + edit);
    if (![10, 100, 1000].includes(edit)) continue;
    await tools.send("HeapProfiler.collectGarbage");
    const heap = (await tools.send("Runtime.getHeapUsage")).usedSize / 1e6;
    const [, resident] = fs.readFileSync(`/proc/${lab.process.pid}/status`, "utf8").match(/VmRSS:\s+(\d+)/);
    console.log(`after ${edit} edits: the command ${(resident / 1000).toFixed(0)} MB, the heap of the page ${heap.toFixed(1)} MB`);
  }
  await lab.close();
}

async function measure() {
  const browser = await startBrowser();
  await compareTimes(browser, 3);
  await compareTimes(browser, 30);
  for (const masters of [3, 30]) await measureFrames(browser, masters);
  await measureMemory(browser);
  await browser.close();
}

measure();
