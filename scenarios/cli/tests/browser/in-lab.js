// A test with a lab of its own.

const { after, before, test } = require("node:test");
const { Lab, startBrowser } = require("./lab.js");

let browser;
before(async () => (browser = await startBrowser()));
after(() => browser.close());

function inLab(sentence, options, body) {
  test(sentence, async () => {
    const lab = await Lab.start(browser, options);
    try {
      await body(lab, browser);
    } finally {
      await lab.close();
    }
  });
}

module.exports = { inLab };
