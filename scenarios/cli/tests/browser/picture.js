// Draws the animation docs/pictures/lab.png: a zone is cut off, its master takes writes, and loses them.

const assert = require("node:assert/strict");
const fs = require("node:fs");
const png = require("upng-js");
const { Lab, startBrowser } = require("./lab.js");

const SIZE = { width: 1200, height: 700 };

async function draw() {
  const browser = await startBrowser();
  const lab = await Lab.start(browser, { viewport: SIZE, colorScheme: "light", reducedMotion: "reduce" });
  await lab.button("zone a").click();
  await lab.press("Cut off");
  await lab.rest();
  await lab.page.mouse.move(0, 0);
  const told = await lab.page.locator("[open] [data-ms]").evaluateAll((events) => events.map((event) => Math.ceil(event.dataset.ms / 100) / 10));
  const times = [...new Set([4, 6, 7, 8, 9, 10, 16, 19, 22, 28, 32, ...told])].sort((one, other) => one - other);
  const frames = [];
  for (const seconds of times) {
    await lab.goTo(seconds);
    await lab.page.evaluate(() => document.activeElement.blur());
    frames.push(png.toRGBA8(png.decode(await lab.page.screenshot()))[0]);
  }
  const delays = times.map((seconds) => (told.includes(seconds) ? 1400 : 500));
  const animation = Buffer.from(png.encode(frames, SIZE.width, SIZE.height, 256, delays));
  await lab.close();
  await browser.close();
  assert.ok(animation.length < 1e6, `${animation.length} bytes`);
  fs.writeFileSync("docs/pictures/lab.png", animation);
}

draw();
