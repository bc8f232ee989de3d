// Starts `redrill lab` in a temporary folder, and uses its page as a person does.

const assert = require("node:assert/strict");
const { spawn, spawnSync, execFileSync } = require("node:child_process");
const { once } = require("node:events");
const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");
const readline = require("node:readline");
const { chromium } = require("playwright-core");

const REDRILL = path.resolve(process.env.REDRILL);

function startBrowser() {
  const executablePath = execFileSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" }).trim();
  return chromium.launch({ executablePath });
}

/** A folder with some files, in which the command runs. */
class Folder {
  path = fs.mkdtempSync(path.join(os.tmpdir(), "redrill-lab-"));

  constructor(files = {}) {
    for (const [name, text] of Object.entries(files)) this.write(name, text);
  }

  write(name, text) {
    fs.writeFileSync(path.join(this.path, name), text);
  }

  read(name) {
    return fs.readFileSync(path.join(this.path, name), "utf8");
  }

  redrill(...words) {
    return spawnSync(REDRILL, words, { cwd: this.path, encoding: "utf8", maxBuffer: 1 << 28 }).stdout;
  }

  exitOf(...words) {
    return spawnSync(REDRILL, words, { cwd: this.path }).status;
  }

  remove() {
    fs.rmSync(this.path, { recursive: true });
  }
}

/** The parts that the lab and report.html share. */
class RunPage {
  errors = [];

  async open(browser, url, options = {}) {
    this.page = await browser.newPage({ viewport: { width: 1366, height: 768 }, reducedMotion: "reduce", ...options });
    this.page.setDefaultTimeout(60_000);
    this.page.on("pageerror", (error) => this.errors.push(error.stack));
    // A request that the lab refuses is logged too, but is no defect of the page.
    this.page.on("console", (line) => line.type() === "error" && !line.text().includes("409") && this.errors.push(line.text()));
    await this.page.goto(url);
    return this;
  }

  node(name) {
    return this.page.locator(`.node[title^="${name};"]`);
  }

  card(name) {
    return this.node(name).getAttribute("title");
  }

  button(name) {
    return this.page.getByRole("button", { name, exact: true });
  }

  words(selector) {
    return this.page.locator(selector).textContent();
  }

  goTo(seconds) {
    return this.page.locator("#time").fill(String(Math.round(seconds * 1000)));
  }

  async close() {
    await this.page.close();
    assert.deepEqual(this.errors, []);
  }
}

class Lab extends RunPage {
  /** With the text of a drill, the lab opens it as `drill.toml`. */
  static async start(browser, { drill, files = {}, words = [], ...options } = {}) {
    const lab = new Lab();
    lab.folder = new Folder(drill ? { "drill.toml": drill } : files);
    const all = ["lab", ...(drill ? ["drill.toml"] : []), ...words];
    lab.process = spawn(REDRILL, all, { cwd: lab.folder.path, stdio: ["ignore", "pipe", "ignore"] });
    lab.exited = once(lab.process, "exit");
    const failed = lab.exited.then(() => assert.fail("redrill lab printed no address"));
    [lab.url] = await Promise.race([once(readline.createInterface(lab.process.stdout), "line"), failed]);
    await lab.open(browser, lab.url, options);
    await lab.settle();
    return lab;
  }

  /** Waits until the picture shows all that was done. */
  settle() {
    return this.page.locator('body[aria-busy="false"][data-trace-hash]').waitFor();
  }

  async press(name) {
    await this.button(name).click();
    await this.settle();
  }

  async choose(id, option) {
    await this.page.locator(id).selectOption(option);
    await this.settle();
  }

  tab(name) {
    return this.page.getByRole("tab", { name }).click();
  }

  async breakNodes(action, names, lasts) {
    for (const name of names) await this.node(name).click({ modifiers: ["Shift"] });
    if (lasts) await this.choose("#lasts", { label: lasts });
    await this.press(action);
  }

  async inSettings(change) {
    await this.page.locator("#cluster").click();
    await change();
    await this.page.locator("#cluster").click();
    await this.settle();
  }

  setTimeout(ms) {
    return this.inSettings(() => this.page.locator("#node-timeout").fill(String(ms)));
  }

  async type(text) {
    await this.tab("Drill");
    await this.page.locator("#text").fill(text);
    await this.settle();
  }

  async ask(node, command) {
    await this.tab("Console");
    await this.page.locator("#asked").selectOption(node);
    await this.page.locator("#line").fill(command);
    await this.press("Send");
    return this.page.locator(".exchange pre").last().textContent();
  }

  async beginGame(number) {
    await this.page.getByText("Game day", { exact: true }).click();
    await this.page.locator("#number").fill(String(number));
    await this.press("Begin");
  }

  /** Waits until nothing runs in the background. */
  rest() {
    return this.page.locator("#remedies > .note").waitFor({ state: "attached", timeout: 600_000 });
  }

  async drag(from, to) {
    await this.page.mouse.move(...from);
    await this.page.mouse.down();
    await this.page.mouse.move(...to, { steps: 4 });
    await this.page.mouse.up();
    await this.settle();
  }

  async dragBy(handle, pixels) {
    await handle.scrollIntoViewIfNeeded();
    const { x, y, width, height } = await handle.boundingBox();
    const [left, middle] = [x + Math.min(width / 2, 5), y + height / 2];
    await this.drag([left, middle], [left + pixels, middle]);
  }

  text() {
    return this.page.locator("#text").inputValue();
  }

  traceHash() {
    return this.page.locator("body").getAttribute("data-trace-hash");
  }

  answers() {
    return this.page.locator("#answers dd").allTextContents();
  }

  notice() {
    return this.page.locator("#notice").textContent();
  }

  async interrupt(signal = "SIGINT") {
    await this.page.close();
    this.process.kill(signal);
    return (await this.exited)[0];
  }

  async close() {
    await this.interrupt();
    this.folder.remove();
    await super.close();
  }
}

module.exports = { Folder, Lab, RunPage, startBrowser };
