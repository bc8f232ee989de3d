// Starts `report.html`.

import { find } from "./dom.js";
import { RunView } from "./run.js";

/** @type {RunData} */
const embedded = JSON.parse(find("run", HTMLScriptElement).text);
const [windowFrom, windowTo] = embedded.window;
const firstElection = embedded.failovers.find(({ won }) => windowFrom <= won && won < windowTo - 1000);
new RunView(embedded, Math.ceil((firstElection?.won ?? Math.max(embedded.origin, windowFrom)) / 1000) * 1000, {});
