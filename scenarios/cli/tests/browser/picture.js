// Draws the animation docs/pictures/lab.png: a zone is cut off, its master takes writes, and loses them.

const assert = require("node:assert/strict");
const fs = require("node:fs");
const png = require("upng-js");
const { Lab, startBrowser } = require("./lab.js");

const SIZE = { width: 1000, height: 660 };

/** The replica has won, and the old master has all writes that it will lose. */
const STILL_S = 11.5;

async function draw() {
  const browser = await startBrowser();
  const lab = await Lab.start(browser, { viewport: SIZE, colorScheme: "light", reducedMotion: "reduce" });
  await lab.press("Cut off a zone");
  await lab.page.mouse.move(0, 0);
  const told = await lab.page.locator("[open] [data-ms]").evaluateAll((events) => events.map((event) => Math.ceil(event.dataset.ms) / 1000));
  const all = [...new Set([1, 3, 4, 5, 6, 7, STILL_S, 14, ...told])].sort((one, other) => one - other);
  // A README is narrow, so it gets only the headline and the picture.
  await lab.page.evaluate(() => {
    for (const part of document.querySelectorAll("header, .side, #other-seeds, #tours")) part.style.display = "none";
    document.querySelector("main").style.gridTemplateColumns = "1fr";
  });
  // Some viewers show only the first frame, so the loop begins with the one that says most.
  const times = [...all.filter((seconds) => seconds >= STILL_S), ...all.filter((seconds) => seconds < STILL_S)];
  const frames = [];
  for (const seconds of times) {
    await lab.goTo(seconds);
    await lab.page.evaluate(() => document.activeElement.blur());
    frames.push(png.toRGBA8(png.decode(await lab.page.screenshot()))[0]);
  }
  const delays = times.map((seconds) => (told.includes(seconds) || seconds === STILL_S ? 3000 : 700));
  const animation = Buffer.from(png.encode(frames, SIZE.width, SIZE.height, 256, delays));
  await lab.close();
  await browser.close();
  assert.ok(animation.length < 1e6, `${animation.length} bytes`);
  fs.writeFileSync("docs/pictures/lab.png", animation);
}

draw();
