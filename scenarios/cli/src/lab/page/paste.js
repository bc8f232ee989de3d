// Opens the user's own cluster: from its dialog, or from a list of nodes that is pasted anywhere.

import { find } from "run/dom.js";
import { notify } from "./server.js";

/** A line of `CLUSTER NODES`. The lab decides what else the text has. */
const NODE_LINE = /[0-9a-f]{40} \S*:\d+\S* \S*(master|slave)/;

/** @param {(text: string, zones: string) => Promise<boolean>} open */
export function mountPaste(open) {
  const [dialog, field, error] = [find("paste-box", HTMLDialogElement), find("nodes", HTMLTextAreaElement), find("paste-error", HTMLElement)];
  const button = find("own-cluster", HTMLButtonElement);
  button.hidden = false;
  button.addEventListener("click", () => dialog.showModal());
  find("cancel-paste", HTMLButtonElement).addEventListener("click", () => dialog.close());
  find("paste", HTMLFormElement).addEventListener("submit", async (event) => {
    event.preventDefault();
    if (await open(field.value, find("zones", HTMLInputElement).value)) dialog.close();
    // The dialog covers the notice.
    error.textContent = dialog.open ? find("notice", HTMLElement).textContent : "";
    notify(null);
  });
  addEventListener("paste", (event) => {
    const text = event.clipboardData?.getData("text") ?? "";
    if (dialog.open || event.target instanceof HTMLInputElement || !NODE_LINE.test(text) || text.includes(" = ")) return;
    event.preventDefault();
    field.value = text;
    open(text, "");
  });
}
