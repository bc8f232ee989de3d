// Light, dark, or as the system.

import { find } from "./dom.js";

const THEMES = ["auto", "light", "dark"];

export function mountTheme() {
  const button = find("theme", HTMLButtonElement);
  /** @param {string} [chosen] */
  const apply = (chosen) => {
    let theme = chosen ?? "auto";
    try {
      theme = chosen ?? localStorage.getItem("redrill-theme") ?? "auto";
      localStorage.setItem("redrill-theme", theme);
    } catch {
      // Some browsers deny storage to local files.
    }
    document.documentElement.dataset.theme = theme;
    button.textContent = `Theme: ${theme === "auto" ? "system" : theme}`;
  };
  button.addEventListener("click", () => apply(THEMES[(THEMES.indexOf(document.documentElement.dataset.theme ?? "") + 1) % THEMES.length]));
  apply();
}
