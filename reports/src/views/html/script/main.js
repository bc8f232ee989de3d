// Starts `report.html`.

import { find } from "./dom.js";
import { RunView } from "./run.js";
import { mountTheme } from "./theme.js";

/** @type {RunData} */
const embedded = JSON.parse(find("run", HTMLScriptElement).text);
mountTheme();
new RunView(embedded, {});
