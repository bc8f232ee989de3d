// The text of the drill, its mistakes, and the ways to keep it.

import { element, find } from "run/dom.js";
import { fetchOk, newGesture, notify } from "./server.js";

/** Typing after a longer pause is undone by itself, ms. */
const BURST_MS = 1000;

/** Numbering more lines would take longer than a run. */
const MOST_NUMBERED = 5000;

/**
 * @param {import("./server.js").Server} server
 * @param {Setup} setup
 * @param {() => number} atMs
 */
export function mountEditor(server, setup, atMs) {
  const text = find("text", HTMLTextAreaElement);
  let gesture = 0;
  let typedMs = -Infinity;
  text.addEventListener("input", (event) => {
    if (event.timeStamp - typedMs > BURST_MS) gesture = newGesture();
    typedMs = event.timeStamp;
    server.send({ request: "text", text: text.value, gesture });
  });
  text.addEventListener("scroll", () => (find("gutter", HTMLElement).scrollTop = text.scrollTop));

  const save = find("save", HTMLButtonElement);
  save.hidden = !setup.hasFile;
  save.addEventListener("click", () => server.send({ request: "save" }));
  find("download", HTMLButtonElement).addEventListener("click", () => {
    download(setup.fileName, new Blob([text.value], { type: "application/toml" }));
    server.send({ request: "downloaded" });
  });
  const share = async () => download(`${setup.fileName.replace(/\.toml$/, "")}.html`, await (await fetchOk(`share?at=${atMs()}`)).blob());
  find("share", HTMLButtonElement).addEventListener("click", () => share().catch(notify));
}

/**
 * @param {string} name
 * @param {Blob} content
 */
function download(name, content) {
  const link = element("a", "");
  link.href = URL.createObjectURL(content);
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/**
 * @param {DrillState} state
 * @param {boolean} isNew Another drill shows its start.
 */
export function showEditor(state, isNew) {
  const text = find("text", HTMLTextAreaElement);
  if (text.value !== state.text) replaceText(text, state.text);
  text.ariaInvalid = String(!state.isValid);
  if (isNew) text.scrollTop = 0;
  find("backup", HTMLElement).textContent = state.backup;

  const list = find("mistakes", HTMLElement);
  const count = Math.min(state.text.split("\n").length, MOST_NUMBERED);
  const version = JSON.stringify([count, state.mistakes]);
  if (list.dataset.version === version) return;
  list.dataset.version = version;
  const numbers = Array.from({ length: count }, (_, index) => element("div", "", String(index + 1)));
  for (const { line, isError } of state.mistakes) numbers[(line ?? 0) - 1]?.classList.add(isError ? "error" : "warning");
  find("gutter", HTMLElement).replaceChildren(...numbers);
  find("gutter", HTMLElement).scrollTop = text.scrollTop;
  list.replaceChildren(...state.mistakes.map((mistake) => mistakeRow(mistake, text)));
  if (!state.isValid) list.append(element("li", "note", "The picture shows the last valid drill."));
}

/**
 * Scrolls to the last line that has changed.
 * @param {HTMLTextAreaElement} text
 * @param {string} value
 */
function replaceText(text, value) {
  const old = text.value.split("\n");
  const changed = value.split("\n").findLastIndex((line, index) => line !== old[index]);
  const cursor = text.selectionStart;
  const isFirst = !text.value;
  text.value = value;
  text.setSelectionRange(cursor, cursor);
  if (!isFirst && changed >= 0) showLine(text, changed + 1);
}

/**
 * @param {HTMLTextAreaElement} text
 * @param {number} line From 1.
 */
function showLine(text, line) {
  const top = (line - 1) * parseFloat(getComputedStyle(text).lineHeight);
  if (top < text.scrollTop || top > text.scrollTop + text.clientHeight - 40) text.scrollTop = top - text.clientHeight / 2;
}

/**
 * @param {Mistake} mistake
 * @param {HTMLTextAreaElement} text
 */
function mistakeRow({ line, message, help, isError }, text) {
  const row = element("li", isError ? "error" : "warning", help ? `${message} (${help})` : message);
  if (line === null) return row;
  const button = element("button", "", `Line ${line}`);
  button.addEventListener("click", () => {
    const lines = text.value.split("\n").slice(0, line);
    const end = lines.join("\n").length;
    text.focus();
    text.setSelectionRange(end - (lines.at(-1)?.length ?? 0), end);
    showLine(text, line);
  });
  row.prepend(button, " ");
  return row;
}
