// The panels at the side. One is visible.

import { find, findAll } from "run/dom.js";

export function mountTabs() {
  const tabs = findAll(document, '[role="tab"]');
  tabs.forEach((tab, index) => {
    tab.addEventListener("click", () => showTab(tab.id));
    tab.addEventListener("keydown", (event) => {
      const next = tabs[index + ({ ArrowLeft: -1, ArrowRight: 1 }[event.key] ?? NaN)];
      if (!next?.offsetWidth) return;
      showTab(next.id);
      next.focus();
    });
  });
  const timeline = find("timeline-box", HTMLDialogElement);
  find("open-timeline", HTMLButtonElement).addEventListener("click", () => timeline.showModal());
  find("close-timeline", HTMLButtonElement).addEventListener("click", () => timeline.close());
  showTab("tab-why");
}

/** @param {string} id */
export function showTab(id) {
  for (const tab of findAll(document, '[role="tab"]')) {
    tab.ariaSelected = String(tab.id === id);
    find(tab.getAttribute("aria-controls") ?? "", HTMLElement).hidden = tab.id !== id;
  }
}
