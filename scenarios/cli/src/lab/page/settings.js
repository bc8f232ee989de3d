// The bar at the top: the library, three settings, undo and redo.

import { counted, element, find, findAll } from "run/dom.js";

/**
 * @param {import("./server.js").Server} server
 * @param {Setup} setup
 */
export function mountSettings(server, setup) {
  for (const menu of findAll(document, ".menu")) {
    addEventListener("pointerdown", (event) => event.composedPath().includes(menu) || menu.removeAttribute("open"));
    menu.addEventListener("keydown", (event) => event.key === "Escape" && menu.removeAttribute("open"));
  }
  const library = find("library", HTMLSelectElement);
  library.hidden = !setup.library.length;
  for (const { title, drills } of setup.library) {
    const group = element("optgroup", "", ...drills.map(({ name, question }) => new Option(`${question} (${name})`, name)));
    library.append(Object.assign(group, { label: title }));
  }
  library.addEventListener("change", () => {
    if (library.value) server.send({ request: "library", name: library.value });
    // Its arrow keys need the choice.
    if (document.activeElement !== library) library.value = "";
  });
  library.addEventListener("blur", () => (library.value = ""));

  const timeout = find("node-timeout", HTMLInputElement);
  timeout.addEventListener("change", () => {
    if (timeout.value && timeout.reportValidity()) server.send({ request: "edit", edit: { kind: "node-timeout", ms: timeout.valueAsNumber } });
  });
  const persistence = find("persistence", HTMLSelectElement);
  persistence.addEventListener("change", () => {
    server.send({ request: "edit", edit: { kind: "persistence", persistence: persistence.value } });
  });
  const engine = find("engine", HTMLSelectElement);
  engine.append(...setup.engines.map((name) => new Option(name)));
  engine.disabled = setup.hasServers;
  if (setup.hasServers) engine.title = "The server of --server decides this";
  engine.addEventListener("change", () => server.send({ request: "edit", edit: { kind: "engine", engine: engine.value } }));

  for (const request of /** @type {const} */ (["undo", "redo"])) {
    find(request, HTMLButtonElement).addEventListener("click", () => server.send({ request }));
  }
  addEventListener("keydown", (event) => {
    // A field has its own undo. That of the drill's text is ours, because the page changes that text too.
    const isInField = event.target instanceof HTMLInputElement && event.target.type !== "range";
    const key = event.key.toLowerCase();
    if (isInField || !(event.ctrlKey || event.metaKey) || (key !== "z" && key !== "y")) return;
    event.preventDefault();
    server.send({ request: key === "y" || event.shiftKey ? "redo" : "undo" });
  });
}

/**
 * @param {DrillState} state
 * @param {Setup} setup
 * @param {number} nodes
 */
export function showSettings(state, { fileName, hasFile }, nodes) {
  const { nodeTimeout, assumesTimeout } = state.current;
  const file = hasFile ? [state.isSaved ? fileName : `${fileName}, not saved`] : [];
  const facts = [...file, counted(nodes, "node"), state.current.engine, `node-timeout ${nodeTimeout / 1000} s${assumesTimeout ? " (assumed)" : ""}`];
  const summary = find("cluster", HTMLElement);
  summary.textContent = summary.title = facts.join(" · ");
  const timeout = find("node-timeout", HTMLInputElement);
  // While the user types a number, other changes of the state must not replace it.
  if (document.activeElement !== timeout) timeout.valueAsNumber = state.current.nodeTimeout;
  find("persistence", HTMLSelectElement).value = state.current.persistence;
  const engine = find("engine", HTMLSelectElement);
  if (![...engine.options].some((option) => option.value === state.current.engine)) engine.append(new Option(state.current.engine));
  engine.value = state.current.engine;
  find("undo", HTMLButtonElement).ariaDisabled = String(!state.canUndo);
  find("redo", HTMLButtonElement).ariaDisabled = String(!state.canRedo);
}
