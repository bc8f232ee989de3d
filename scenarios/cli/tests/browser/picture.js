// Draws docs/pictures/lab.png: a zone is cut off, and a replica is elected.

const { Lab, startBrowser } = require("./lab.js");

async function draw() {
  const browser = await startBrowser();
  const lab = await Lab.start(browser, { viewport: { width: 1360, height: 860 }, colorScheme: "light" });
  await lab.button("zone a").click();
  await lab.press("Cut off");
  while (!(await lab.card("r1")).startsWith("r1; master")) await lab.press("Next event");
  await lab.ask("r1", "ROLE");
  await lab.page.getByText("20 of 20 runs", { exact: true }).waitFor();
  await lab.page.evaluate(() => document.activeElement.blur());
  await lab.page.screenshot({ path: "docs/pictures/lab.png" });
  await lab.close();
  await browser.close();
}

draw();
