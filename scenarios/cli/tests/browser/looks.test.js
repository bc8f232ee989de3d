// All labels can be read, and axe-core finds nothing.

const assert = require("node:assert/strict");
const axe = require("axe-core");
const { inLab } = require("./in-lab.js");
const { RunPage } = require("./lab.js");

/** Runs in the page. Goes through the run, and returns the texts of the picture and the strip that overlap or are cut off. */
function unreadableLabels() {
  const found = new Set();
  const slider = document.getElementById("time");
  const told = [...document.querySelectorAll("[open] [data-ms]")].map((event) => Math.ceil(event.dataset.ms));
  for (const ms of [...told, ...Array.from({ length: 8 }, (_, part) => (part * slider.max) / 8)]) {
    slider.value = ms;
    slider.dispatchEvent(new Event("input"));
    const labels = [];
    const texts = document.createTreeWalker(document.querySelector(".run"), NodeFilter.SHOW_TEXT);
    for (let text = texts.nextNode(); text; text = texts.nextNode()) {
      const holder = text.parentElement.closest(".node, .stage, #lanes .track > *, #strip");
      if (!holder || !text.data.trim()) continue;
      const range = new Range();
      range.selectNode(text);
      for (const box of range.getClientRects()) {
        const isOutside = (room) => box.left < room.left - 1 || box.right > room.right + 1 || box.bottom > room.bottom + 1;
        if ([holder, holder.closest(".stage, #strip")].some((one) => isOutside(one.getBoundingClientRect()))) found.add(`"${text.data}" is cut off`);
        const other = labels.find(({ box: its }) => Math.min(box.right - its.left, its.right - box.left, box.bottom - its.top, its.bottom - box.top) > 3);
        if (other) found.add(`"${text.data}" covers "${other.text.data}"`);
        labels.push({ text, box });
      }
    }
  }
  const { scrollWidth, scrollHeight } = document.documentElement;
  if (scrollWidth > innerWidth || (innerWidth > 900 && scrollHeight > innerHeight)) found.add("the page scrolls");
  return [...found];
}

inLab("no label overlaps or is cut off in any drill of the library", {}, async (lab) => {
  const names = await lab.page.locator("#library option").evaluateAll((options) => options.slice(1).map((option) => option.value));
  const problems = [];
  for (const name of names) {
    await lab.choose("#library", name);
    for (const width of [390, 1366]) {
      await lab.page.setViewportSize({ width, height: 768 });
      await lab.page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
      problems.push(...(await lab.page.evaluate(unreadableLabels)).slice(0, 2).map((problem) => `${name}, ${width} wide: ${problem}`));
    }
  }
  assert.ok(names.length > 30);
  assert.deepEqual(problems, []);
});

const SPLIT = `duration = "12s"
cluster.zones = ["a", "b", "c"]
config.cluster-node-timeout = 1000
workload.clients.rate = "10/s"
step = [{ at = "2s", cut = "zone:a", for = "6s" }]
`;

inLab("axe-core finds nothing in the lab, a game, a report and a rehearsal", { drill: SPLIT }, async (lab, browser) => {
  const problems = [];
  const check = async (name, { page }) => {
    await page.evaluate(axe.source);
    for (const colorScheme of ["light", "dark"]) {
      await page.emulateMedia({ colorScheme });
      const { violations } = await page.evaluate(() => window.axe.run({ resultTypes: ["violations"] }));
      problems.push(...violations.map(({ id, nodes }) => `${name}, ${colorScheme}: ${id} at ${nodes[0].target}`));
    }
  };
  await lab.rest();
  await lab.button("zone a").click();
  for (const tab of ["Why", "Drill", "Seeds", "Log"]) await lab.tab(tab).then(() => check(tab, lab));
  await lab.beginGame(1);
  await check("game", lab);
  for (const command of ["run", "rehearse"]) {
    lab.folder.redrill(command, "drill.toml", "--seeds", "1", "--out", command);
    const report = await new RunPage().open(browser, `file://${lab.folder.path}/${command}/report.html`);
    await check(command, report);
    await report.close();
  }
  assert.deepEqual(problems, []);
});
