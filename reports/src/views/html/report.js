// The timeline and the list of events. `script/types.d.ts` has its `Timeline` and its hooks.
// @ts-nocheck
export const mountTimeline = (data, hooks) => {
  let D = data;
  const by = (id) => document.getElementById(id);
  const escape = (text) => String(text).replace(/[&<>"']/g, (c) => "&#" + c.charCodeAt(0) + ";");
  const clamp = (value, low, high) => Math.min(Math.max(value, low), high);

  for (const button of document.querySelectorAll("[data-copy]")) {
    button.addEventListener("click", async () => {
      const code = by(button.dataset.copy);
      try {
        await navigator.clipboard.writeText(code.textContent);
        button.textContent = "Copied";
      } catch {
        getSelection().selectAllChildren(code);
        button.textContent = "Selected";
      }
      setTimeout(() => { button.textContent = "Copy"; }, 1500);
    });
  }

  // -- text ---------------------------------------------------------------------------------
  const withoutTrailingZeros = (text) => text.includes(".") ? text.replace(/\.?0+$/, "") : text;
  const at = (us) => {
    const ms = Math.round((us - D.origin) / 1000);
    return (ms < 0 ? "−" : "") + (Math.abs(ms) / 1000).toFixed(3) + " s";
  };
  const duration = (us) => us >= 1e6 ? (us / 1e6).toFixed(2) + " s" : us >= 1e4 ? (us / 1e3).toFixed(0) + " ms" : (us / 1e3).toFixed(1) + " ms";
  const word = (index) => D.strings[index];
  const many = (count, noun) => count + " " + noun + (count === 1 ? "" : "s");

  const readEvents = () => D.events.map(([time, node, kind, important, level, text, short, note, about, group], index) => ({
    index, time, node, kind, important: important === 1, level, text: word(text), short: word(short), note: note < 0 ? "" : word(note), about, group,
  }));
  let events = readEvents();
  // Lists names like Model::listed: up to six, otherwise the first four.
  const listed = (numbers) => {
    const names = numbers.map((number) => D.nodes[number].short);
    return names.length > 6 ? names.slice(0, 4).join(", ") + " and " + (names.length - 4) + " more" : names.join(", ");
  };
  // Combines labels that differ only in the node that they are about, like Model::combined_labels.
  // `field` is "short" for labels or "text" for log lines, which contain the full names.
  const combined = (events, field) => {
    const labels = new Map();
    for (const event of events) {
      const about = event.about, words = event[field];
      const name = about < 0 ? "" : D.nodes[about][field === "text" ? "name" : "short"], at = name ? words.lastIndexOf(name) : -1;
      const key = at < 0 ? words : words.slice(0, at) + "\ufffc" + words.slice(at + name.length);
      if (!labels.has(key)) labels.set(key, new Set());
      if (at >= 0) labels.get(key).add(about);
    }
    return [...labels].map(([key, about]) => key.replace("\ufffc", () => listed([...about]))).join(" · ");
  };
  const KINDS = D.kinds.map(([name, shape, colour, rank, words]) => ({ name, shape, colour, rank, words }));

  // -- visible part of the run --------------------------------------------------------------
  const view = { from: D.window[0], to: D.window[1] };
  const SHORTEST = 2000;
  const show = (from, to) => {
    const [first, last] = D.run;
    const length = clamp(to - from, Math.min(SHORTEST, last - first), last - first);
    view.from = clamp(from, first, last - length);
    view.to = view.from + length;
    tip.hidden = true;
    scheduleDraw();
  };
  const zoom = (factor, around) => {
    const middle = around ?? (view.from + view.to) / 2;
    show(middle - (middle - view.from) * factor, middle + (view.to - middle) * factor);
  };
  const pan = (share) => {
    const step = (view.to - view.from) * share;
    show(view.from + step, view.to + step);
  };
  let isScheduled = false;
  const scheduleDraw = () => {
    if (isScheduled) return;
    isScheduled = true;
    requestAnimationFrame(() => { isScheduled = false; draw(); });
  };

  // -- drawing ------------------------------------------------------------------------------
  const chart = by("chart"), main = by("main"), tip = by("tip"), announcer = by("announcer");
  const canvas = document.createElement("canvas").getContext("2d");
  const widths = new Map();
  const textWidth = (text, bold) => {
    const key = (bold ? "b" : " ") + text;
    if (!widths.has(key)) {
      canvas.font = (bold ? "600 " : "") + "11px " + getComputedStyle(document.body).fontFamily;
      widths.set(key, canvas.measureText(text).width);
    }
    return widths.get(key);
  };

  // Shortens a text to a width. Names often differ only at their end, so they lose their middle.
  const fit = (words, most, bold, size = 11, isName = false) => {
    const fits = (words) => textWidth(words, bold) * size / 11 <= most;
    if (fits(words)) return words;
    let low = 0, high = words.length - 1;
    const cut = (kept) => isName ? words.slice(0, kept >> 1) + "…" + words.slice(words.length - kept + (kept >> 1)) : words.slice(0, kept).trimEnd() + "…";
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (fits(cut(middle))) low = middle; else high = middle - 1;
    }
    return low ? cut(low) : "";
  };

  let left = 140, right = 1000, isWide = true, hits = [];
  const x = (us) => left + (us - view.from) / (view.to - view.from) * (right - left);
  const time = (px) => view.from + (px - left) / (right - left) * (view.to - view.from);
  const seen = (from, to) => to >= view.from && from <= view.to;
  const part = (from, to) => [clamp(x(from), left, right), clamp(x(to), left, right)];

  const rect = (l, t, r, b, fill, more = "") => r - l > 0 && b - t > 0
    ? `<rect x="${l.toFixed(1)}" y="${t.toFixed(1)}" width="${(r - l).toFixed(1)}" height="${(b - t).toFixed(1)}" fill="${fill}" ${more}/>` : "";
  const line = (x1, y1, x2, y2, stroke, more = "") => `<line x1="${x1.toFixed(1)}" y1="${y1.toFixed(1)}" x2="${x2.toFixed(1)}" y2="${y2.toFixed(1)}" stroke="${stroke}" ${more}/>`;
  const text = (px, py, words, kind = "", anchor = "start", size = 11) => `<text x="${px.toFixed(1)}" y="${py.toFixed(1)}" class="${kind}" text-anchor="${anchor}" font-size="${size}">${escape(words)}</text>`;
  // Texts beside the plot. The complete text is shown as a tooltip if it was shortened.
  const name = (px, py, words, most, kind = "", anchor = "start", size = 11) => {
    const short = fit(words, most, kind === "b", size, true);
    return text(px, py, short, kind, anchor, size).replace("</text>", short === words ? "</text>" : `<title>${escape(words)}</title></text>`);
  };
  const beside = (py, words) => name(left - 12, py, words, left - 20, "soft", "end");
  const heading = (y, words) => rect(0, y, right + 14, y + 22, "var(--raised)") + name(12, y + 15, words, right - 12, "b");
  const hatched = (l, t, r, b, base, hatch) => rect(l, t, r, b, base) + rect(l, t, r, b, `url(#h-${hatch})`) + rect(l + .5, t + .5, r - .5, b - .5, "none", 'stroke="var(--soft)"');

  const SHAPES = {
    play: "M-4.2-6 6 0-4.2 6Z", up: "M0-6 6.2 5H-6.2Z", diamond: "M0-6.6 6.6 0 0 6.6-6.6 0Z", square: "M-5-5H5V5H-5Z",
    "empty-square": "M-5-5H5V5H-5ZM-2.4-2.4V2.4H2.4V-2.4Z", star: "M0-8 2-2.6 7.6-2.5 3.2 1.1 4.7 6.5 0 3.3-4.7 6.5-3.2 1.1-7.6-2.5-2-2.6Z",
  };
  const mark = (px, py, kind) => {
    const { shape, colour } = KINDS[kind];
    const edge = 'stroke="var(--mark-edge)" stroke-width="1.2"', fill = colour || "var(--mark-ink)";
    const strokes = (path, back, front) => `<path d="${path}" fill="none" stroke="var(--mark-paper)" stroke-width="${back}" stroke-linecap="round"/><path d="${path}" fill="none" stroke="${colour || "var(--ink)"}" stroke-width="${front}" stroke-linecap="round"/>`;
    let body;
    switch (shape) {
      case "ring": body = `<circle r="5.4" fill="${fill}" ${edge}/><circle r="2.3" fill="#fff"/>`; break;
      case "disc": body = `<circle r="5.4" fill="${fill}" ${edge}/>`; break;
      case "dot": body = `<circle r="3" fill="var(--soft)" stroke="var(--paper)"/>`; break;
      case "clock": body = `<circle r="5.4" fill="#fff" ${edge}/><path d="M0-3.6V0H3" fill="none" stroke="#8e3d68" stroke-width="1.8"/>`; break;
      case "cross": body = `<path d="M-4-4 4 4M-4 4 4-4" stroke="#fff" stroke-width="5.2" stroke-linecap="round"/><path d="M-4-4 4 4M-4 4 4-4" stroke="${colour || "#1a1d21"}" stroke-width="2.6" stroke-linecap="round"/>`; break;
      case "bar": body = `<path d="M-2.6-5V5M2.6-5V5" stroke="#fff" stroke-width="4.6"/><path d="M-2.6-5V5M2.6-5V5" stroke="#1a1d21" stroke-width="2.4"/>`; break;
      case "tick": body = strokes("M-5 0-1.4 4 5-4.6", 5.2, 2.6).replace("var(--mark-paper)", "#fff"); break;
      default: body = `<path d="${SHAPES[shape] || SHAPES.square}" fill="${fill}" fill-rule="evenodd" ${edge}/>`;
    }
    return `<g transform="translate(${px.toFixed(1)} ${py.toFixed(1)})">${body}</g>`;
  };

  const ticks = (from, to, l, r) => {
    const seconds = (to - from) / 1e6, room = Math.max((r - l) / 80, 2);
    const steps = [.0001, .0002, .0005, .001, .002, .005, .01, .02, .05, .1, .2, .5, 1, 2, 5, 10, 20, 30, 60, 120, 300, 600];
    const step = steps.find((step) => seconds / step <= room) || seconds / room;
    const ticks = [];
    for (let n = Math.ceil((from - D.origin) / 1e6 / step); n * step <= (to - D.origin) / 1e6 + 1e-9; n++) {
      const value = n * step, us = D.origin + value * 1e6;
      const words = n === 0 ? "0 s" : (n < 0 ? "−" : "") + withoutTrailingZeros(Math.abs(value).toFixed(4)) + " s";
      ticks.push([l + (us - from) / (to - from) * (r - l), words, n === 0]);
    }
    return ticks;
  };

  const ROLE = ["var(--master)", "var(--empty)", "var(--replica)"];
  const PROBLEM = ["stalled", "crashed", "isolated", "partly"];

  const longestName = () => Math.max(...D.zones.flatMap((zone) => zone.nodes).map((node) => textWidth(D.nodes[node].short, true)));

  const draw = () => {
    // The lab shows it only on request.
    if (!chart.clientWidth) return;
    const W = Math.max(chart.clientWidth, 320);
    isWide = W >= 700;
    left = clamp(longestName() * 13.5 / 11 + 24, isWide ? 148 : 86, isWide ? 200 : 116);
    right = W - 14;
    hits = [];
    let y = 8, out = "";
    const activeFaults = [];
    const area = (l, t, r, b, html) => hits.push({ l, t, r: Math.max(r, l + 3), b, html });

    const rules = ticks(view.from, view.to, left, right);
    for (const [px, words, zero] of rules) {
      const anchor = px > right - 20 ? "end" : px < left + 12 ? "start" : "middle";
      if (zero) out += rect(px - textWidth(words, true) / 2 - 3, y + 2, px + textWidth(words, true) / 2 + 3, y + 18, "var(--paper)");
      out += text(px, y + 13, words, zero ? "b" : "soft", anchor);
    }
    if (isWide) out += text(left - 12, y + 13, "time", "soft", "end");
    y += 22;

    // Faults. Many similar ones share a row with one label.
    const rows = [], similar = [], faultsTop = y;
    const faultBand = ([from, to, lasts, all], t, b, isSingle) => {
      const [l, r] = part(from, to);
      out += rect(l, t, Math.max(r, l + 3), b, "var(--fault-bar)") + rect(l, t, l + 3, b, "var(--fault)");
      area(l, t, r, b, `<div class="when">${at(from)}${lasts ? " to " + at(to) + ", " + duration(to - from) : ""}</div><b>${escape(all)}</b>`);
      activeFaults.push([l, r, isSingle && from >= view.from, isSingle && lasts && to <= view.to]);
    };
    for (const { label, spans } of D.faults) {
      const visible = spans.filter(([from, to]) => seen(from, to));
      if (!visible.length) continue;
      if (spans.length > 1) { similar.push([label, visible]); continue; }
      const [l, r] = part(visible[0][0], visible[0][1]);
      const words = fit(label, right - left - 14, true);
      const need = textWidth(words, true) + 14;
      const start = clamp(Math.min(l + 7, right - need), left, right);
      const end = Math.max(r, start + need);
      let row = rows.findIndex((end) => end < Math.min(l, start) - 6);
      if (row < 0) row = rows.push(0) - 1;
      rows[row] = end;
      const t = y + row * 22;
      faultBand(visible[0], t, t + 18, true);
      out += text(start, t + 13, words, "b");
    }
    y += rows.length * 22;
    for (const [label, visible] of similar) {
      const words = fit(label, right - left, true);
      out += text(Math.min(x(Math.max(visible[0][0], view.from)), right - textWidth(words, true)), y + 13, words, "b");
      for (const span of visible) faultBand(span, y + 17, y + 28, false);
      y += 32;
    }
    if (y > faultsTop) {
      out += beside(faultsTop + 13, "faults");
      y += 6;
    }

    // Weather that is not listed among the faults.
    for (const [kind, words, spans] of D.weather) {
      out += beside(y + 11, kind) + line(left, y + 7, right, y + 7, "var(--guide)");
      let run = null;
      const tick = () => { if (run) out += rect(run[0], y + 2, Math.max(run[1], run[0] + 1.5), y + 12, "var(--fault-bar)"); };
      for (const [from, to] of spans) {
        if (!seen(from, to)) continue;
        const [l, r] = part(from, to);
        if (run && l < run[1] + 0.75) run[1] = Math.max(run[1], r);
        else { tick(); run = [l, r]; }
      }
      tick();
      const inside = spans.filter(([from, to]) => seen(from, to)).length;
      area(left, y, right, y + 14, `<b>${escape(words)}</b><div>${inside} in the visible part</div>`);
      y += 17;
    }

    // Failovers.
    const ends = ({ won, phases }) => phases.length ? [phases[0][1], phases[phases.length - 1][2]] : [won, won];
    const failovers = D.failovers.filter((failover) => seen(...ends(failover)));
    for (const { title, won, phases } of failovers.slice(0, D.mostFailovers)) {
      const [from] = ends({ won, phases });
      if (textWidth(title) <= left - 20) out += beside(y + 24, title);
      else title.split(/ (?=for )/).forEach((words, line) => { out += beside(y + 15 + line * 13, words); });
      const leftOut = [];
      let end = left, written = left, isCrowded = false;
      for (const [phase, from, to] of phases) {
        const words = phase + " " + duration(to - from);
        if (!seen(from, to)) { leftOut.push(words); continue; }
        const [l, r] = part(from, to);
        end = Math.max(end, r);
        out += rect(l, y + 17, Math.max(r, l + 1.5), y + 24, `var(--${phase})`);
        out += line(l, y + 14, l, y + 27, "var(--ink)") + line(r, y + 14, r, y + 27, "var(--ink)");
        // After the first label that does not fit, all stand beside the bar, so that they keep their order.
        if (!isCrowded && textWidth(words) + 6 <= r - l) {
          out += text((l + r) / 2, y + 12, words, "", "middle");
          written = (l + r + textWidth(words)) / 2;
        } else {
          leftOut.push(words);
          isCrowded = true;
        }
        area(l, y + 4, r, y + 28, `<b>${escape(title)}</b><div>${escape(words)}</div><div class="when">${at(from)} to ${at(to)}</div>`);
      }
      // If there is no room for the phases that have no label, write the duration of the failover.
      for (const rest of leftOut.length ? [leftOut.join(" · "), duration(won - from)] : []) {
        if (end + 8 + textWidth(rest) <= right) out += text(end + 8, y + 24, rest);
        else if (written === left && x(from) - 8 - textWidth(rest) >= left) out += text(x(from) - 8, y + 24, rest, "", "end");
        else if (written + 12 + textWidth(rest) <= right) out += text(right, y + 12, rest, "", "end");
        else continue;
        break;
      }
      y += 34;
    }
    if (failovers.length > D.mostFailovers) {
      out += text(left, y + 13, many(failovers.length - D.mostFailovers, "more failover"), "soft");
      y += 20;
    }

    // Nodes.
    const inView = new Map();
    for (const event of events) {
      if (event.node >= 0 && (event.important || details) && event.time >= view.from && event.time <= view.to) {
        if (!inView.has(event.node)) inView.set(event.node, []);
        inView.get(event.node).push(event);
      }
    }
    for (const zone of D.zones) {
      out += heading(y, "zone " + zone.name.replace(/^zone /, ""));
      y += 22;
      for (const number of zone.nodes) {
        out += nodeRow(number, y, inView.get(number) || [], area);
        y += 54;
      }
    }

    if (D.hidden) {
      out += text(12, y + 16, D.hidden + " more nodes with fewer events are not shown", "soft");
      y += 24;
    }

    if (D.programs) {
      out += heading(y, "programs");
      y += 22;
      for (const program of D.programs) {
        out += programRow(program, y + 24, area);
        y += 48;
      }
    }

    y += 6;
    if (D.clients) {
      out += heading(y, "clients");
      y += 28;
      [out, y] = clients(out, y, area);
    }

    // The background, which must come first in the document.
    let under = "";
    for (const [px] of rules) under += line(px, 4, px, y, "var(--guide)");
    for (const [l, r, starts, ends] of activeFaults) {
      under += rect(l, 4, r, y, "var(--band)");
      if (starts) under += line(l, 28, l, y, "var(--fault)", 'stroke-dasharray="4 3"');
      if (ends) under += line(r, 28, r, y, "var(--fault)", 'stroke-dasharray="4 3" stroke-opacity=".6"');
    }
    main.setAttribute("viewBox", `0 0 ${W} ${y}`);
    main.style.height = y + "px";
    by("paint").innerHTML = under + out + cursorRing();
    by("where").textContent = at(view.from) + " to " + at(view.to);
    drawPlayhead();
    if (inList.checked) list();
  };

  const nodeRow = (number, top, marks, area) => {
    const node = D.nodes[number], middle = top + 27;
    let out = name(12, middle + 1, node.short, left - 20, "b", "start", 13.5);
    if (isWide) out += name(12, middle + 14, node.address, left - 20, "soft", "start", 9.5);
    for (const [role, from, to, label] of node.roles) {
      if (!seen(from, to)) continue;
      const [l, r] = part(from, to), half = role === 0 ? 8 : 5;
      out += rect(l, middle - half, r, middle + half, ROLE[role]);
      area(l, middle - 9, r, middle + 11, `<b>${escape(node.name)}</b> ${escape(word(label))}<div class="when">${at(from)} to ${at(to)}</div>`);
    }
    let drawn = [-1, 0];
    for (const [kind, from, to, label] of node.problems) {
      if (!seen(from, to)) continue;
      const [l, r] = part(from, to);
      if (kind === drawn[0] && r < drawn[1] + 0.5) continue;
      drawn = [kind, Math.max(r, l + 0.5)];
      out += hatched(l, middle - 8, r, middle + 8, kind === 1 ? "var(--gone)" : "var(--pale)", PROBLEM[kind]);
      area(l, middle - 9, r, middle + 9, `<b>${escape(node.name)}</b> ${escape(word(label))}<div class="when">${at(from)} to ${at(to)}, ${duration(to - from)}</div>`);
    }
    for (const [from, to] of node.fail) {
      if (!seen(from, to)) continue;
      const [l, r] = part(from, to);
      out += rect(l, middle + 7, Math.max(r, l + 1.5), middle + 11, "var(--bad)");
      area(l, middle + 5, r, middle + 13, `<b>${escape(node.name)}</b> cluster_state:fail<div class="when">${at(from)} to ${at(to)}, ${duration(to - from)}</div>`);
    }

    // Events that are too close together share a marker. Labels are written only where they overlap nothing.
    const groups = [];
    for (const event of marks) {
      const last = groups[groups.length - 1], px = x(event.time);
      if (last && px - last.px < 11) last.events.push(event);
      else groups.push({ px, events: [event] });
    }
    for (const group of groups) {
      group.first = group.events.reduce((a, b) => KINDS[b.kind].rank < KINDS[a.kind].rank ? b : a);
      out += mark(group.px, middle, group.first.kind);
      hits.push({ l: group.px - 9, t: middle - 14, r: group.px + 9, b: middle + 14, events: group.events, node: number, px: group.px, py: middle });
    }
    const taken = [];
    const writeLabel = (words, positions, from, to) => {
      const width = textWidth(words);
      for (const [px, py, anchor] of positions) {
        const l = anchor === "end" ? px - width : px;
        if (l < from || l + width > to || taken.some((box) => box.t === py && box.l < l + width + 5 && l < box.r + 5)) continue;
        taken.push({ l, r: l + width, t: py });
        out += text(px, py, words, "", anchor);
        return true;
      }
      return false;
    };
    const above = middle - 13, below = middle + 22;
    for (const { px, events, first } of [...groups].sort((a, b) => KINDS[a.first.kind].rank - KINDS[b.first.kind].rank)) {
      const important = events.filter((event) => event.important);
      const ranks = [...new Set(important.map((event) => KINDS[event.kind].rank))].sort((a, b) => a - b);
      const least = ranks[Math.min(2, ranks.length - 1)];
      const mostImportant = (least) => combined(important.filter((event) => KINDS[event.kind].rank <= least), "short");
      if (!important.length) continue;
      const positions = [[px + 3, above, "start"], [px + 3, below, "start"], [px - 3, above, "end"], [px - 3, below, "end"]];
      [mostImportant(least), mostImportant(ranks[0]), first.short].some((words) => writeLabel(words, positions, left, right));
    }
    for (const [, from, to, label] of node.roles) {
      if (!seen(from, to)) continue;
      const [l, r] = part(from, to);
      writeLabel(word(label), [[l + 4, above, "start"], [l + 4, below, "start"]], left, r);
    }
    return out;
  };

  // Top and bottom from the middle, fill, hatch. A program can succeed and fail at once, so each has its own half.
  const DOING = {
    runs: [-1, 1, "var(--empty)"], succeeds: [-8, 0, "var(--ok)"], waits: [0, 8, "var(--detection)"], fails: [0, 8, "var(--bad)"],
    "cut-off": [-8, 8, "none", "isolated"], paused: [-8, 8, "var(--pale)", "stalled"], down: [-8, 8, "var(--gone)", "crashed"],
  };
  const programRow = (program, middle, area) => {
    let out = name(12, middle + 1, program.name, left - 20, "b", "start", 13.5);
    out += name(12, middle + 14, "zone " + program.zone.replace(/^zone /, ""), left - 20, "soft", "start", 9.5);
    const taken = [];
    for (const [doing, from, to, label] of program.spans) {
      if (!seen(from, to)) continue;
      const [l, end] = part(from, to), r = Math.max(end, l + 1.5), [t, b, fill, hatch] = DOING[doing], words = word(label);
      out += hatch ? hatched(l, middle + t, r, middle + b, fill, hatch) : rect(l, middle + t, r, middle + b, fill);
      area(l, middle + Math.min(t, 0) - 2, r, middle + Math.max(b, 0) + 2, `<b>${escape(program.name)}</b> ${escape(words)}<div class="when">${at(from)} to ${at(to)}, ${duration(to - from)}</div>`);
      const box = { l, r: l + 4 + textWidth(words), y: middle + (t < 0 ? -12 : 20) };
      if (doing === "runs" || box.r > r || taken.some((it) => it.y === box.y && it.l < box.r && box.l < it.r)) continue;
      taken.push(box);
      out += text(l + 4, box.y, words);
    }
    return out;
  };

  const clients = (out, y, area) => {
    const { bucket, all, kinds, failures, zones } = D.clients;
    const each = (right - left) * bucket / (view.to - view.from);
    const together = Math.max(1, Math.ceil(4 / each));
    const bars = [];
    const firstBar = Math.max(0, Math.floor(view.from / bucket / together));
    for (let bar = firstBar; bar * together * bucket < Math.min(view.to, all.ok.length * bucket); bar++) {
      const sum = { from: bar * together, to: Math.min((bar + 1) * together, all.ok.length), ok: 0, failed: 0, p50: 0, p99: 0, max: 0, lost: 0 };
      for (let i = sum.from; i < sum.to; i++) {
        sum.ok += all.ok[i]; sum.failed += all.failed[i];
        sum.p50 += all.p50[i] * all.ok[i];
        sum.p99 = Math.max(sum.p99, all.p99[i]);
        sum.lost += D.clients.lost[i] || 0;
      }
      if (sum.ok) sum.p50 /= sum.ok;
      sum.l = clamp(x(sum.from * bucket), left, right);
      sum.r = clamp(x(sum.to * bucket), left, right);
      if (sum.r > sum.l) bars.push(sum);
    }
    const mostOk = Math.max(1, ...bars.map((bar) => bar.ok)), mostFailed = Math.max(0, ...bars.map((bar) => bar.failed));
    const anyFailed = all.failed.some((n) => n > 0);
    const base = y + 58, up = 54 / mostOk, down = mostFailed ? Math.min(up, 34 / mostFailed) : up;
    const rate = mostOk * 1e6 / (together * bucket);
    out += text(12, y + 12, "acknowledged", "soft", "start", isWide ? 11 : 9.5);
    if (isWide) out += text(left - 12, y + 12, (rate < 10 ? rate.toFixed(1) : rate < 9999.5 ? Math.round(rate) : Math.round(rate / 1000) + "k") + "/s", "soft", "end");
    if (anyFailed) out += text(12, base + 14, "failed", "soft", "start", isWide ? 11 : 9.5);
    for (const bar of bars) {
      const gap = bar.r - bar.l > 2.5 ? .6 : 0;
      out += rect(bar.l, base - bar.ok * up, bar.r - gap, base, "var(--ok)");
      if (bar.failed) out += rect(bar.l, base + 1.5, bar.r - gap, base + 1.5 + Math.max(bar.failed * down, 2), "var(--bad)");
      if (bar.lost) out += rect(bar.l, base - Math.max(bar.lost * up, 2.5), bar.r - gap, base, "var(--ink)");
      const sums = kinds.map((name, kind) => {
        let count = 0;
        for (let i = bar.from; i < bar.to; i++) count += (failures[i] || [])[kind] || 0;
        return [name, count];
      }).filter(([, count]) => count);
      area(bar.l, y, bar.r, base + (anyFailed ? 104 : 68), `<div class="when">${at(bar.from * bucket)} to ${at(bar.to * bucket)}</div><b>${bar.ok}</b> acknowledged, <b>${bar.failed}</b> failed${sums.map(([name, count]) => `<br>${count} × ${escape(name)}`).join("")}${bar.lost ? `<br><b>${bar.lost}</b> acknowledged here, but lost later` : ""}${bar.ok ? `<br>latency: median ${duration(bar.p50)}, p99 ${duration(bar.p99)}` : ""}`);
    }
    out += line(left, base + .75, right, base + .75, "var(--ink)");
    y = base + (anyFailed ? 44 : 12);

    // Latency on a logarithmic scale.
    const height = 54, p50s = all.p50.filter((us) => us > 0), p99s = all.p99.filter((us) => us > 0);
    if (p50s.length) {
      const low = Math.floor(Math.log10(Math.max(p50s.reduce((a, b) => Math.min(a, b)), 1)));
      const high = Math.max(Math.ceil(Math.log10(Math.max(p99s.reduce((a, b) => Math.max(a, b)), 10))), low + 1);
      const level = (us) => y + height - clamp((Math.log10(Math.max(us, 1)) - low) / (high - low), 0, 1) * height;
      out += text(12, y + 10, "latency", "soft", "start", isWide ? 11 : 9.5);
      if (isWide) out += text(12, y + 23, "median, p99", "soft");
      const each = Math.ceil((high - low + 1) / 4);
      for (let decade = low; decade <= high; decade++) {
        const us = 10 ** decade, py = level(us);
        out += line(left, py, right, py, "var(--guide)");
        if (isWide && (decade - low) % each === 0) out += text(left - 12, py + 4, us < 1e3 ? us + " µs" : us < 1e6 ? us / 1e3 + " ms" : us / 1e6 + " s", "soft", "end", 10);
      }
      for (const bar of bars) {
        if (!bar.ok) continue;
        const p50 = level(bar.p50), p99 = level(bar.p99);
        out += rect(bar.l + .4, p99, bar.r - .8, p50, "var(--p99)") + rect(bar.l, p50 - 1.2, bar.r, p50 + 1.2, "var(--p50)");
      }
      y += height + 12;
    }
    for (const zone of zones.length > 1 ? zones : []) {
      out += name(12, y + 10, zone.label, left - 18, "soft", "start", isWide ? 11 : 9.5);
      for (const bar of bars) {
        let ok = 0, failed = 0;
        for (let i = bar.from; i < bar.to; i++) { ok += zone.ok[i]; failed += zone.failed[i]; }
        if (!(ok + failed)) continue;
        const edge = y + 12 * failed / (ok + failed);
        out += rect(bar.l, y, bar.r, edge, "var(--bad)") + rect(bar.l, edge, bar.r, y + 12, "var(--served)");
        area(bar.l, y, bar.r, y + 12, `<b>${escape(zone.label)}</b><div class="when">${at(bar.from * bucket)} to ${at(bar.to * bucket)}</div>${ok} acknowledged, ${failed} failed`);
      }
      y += 17;
    }
    return [out, y + 6];
  };

  // -- the present time ---------------------------------------------------------------------
  let now = null;
  const isAtPlayhead = (px) => now !== null && Math.abs(px - x(now)) < 7;
  const drawPlayhead = () => {
    const px = now !== null && seen(now, now) ? x(now) : -10;
    for (const end of ["x1", "x2"]) by("playhead").setAttribute(end, px);
  };

  // -- mouse, touch and keyboard ------------------------------------------------------------
  let cursor = null, details = false;
  const LEVEL = ["", ".", "-", "*", "#"];
  const row = (event) => `<div class="row"><span class="when">${at(event.time)}</span> <b>${event.node < 0 ? "" : escape(D.nodes[event.node].name)}</b><div class="log">${LEVEL[event.level] ? LEVEL[event.level] + " " : ""}${escape(event.text)}</div>${event.note ? `<div class="when">${escape(event.note)}</div>` : ""}</div>`;
  const cursorRing = () => {
    if (!cursor) return "";
    const hit = hits.find((hit) => hit.events && hit.events.includes(cursor));
    return hit ? `<circle cx="${hit.px.toFixed(1)}" cy="${hit.py}" r="11" fill="none" stroke="var(--focus)" stroke-width="2.5"/>` : "";
  };
  const hitAt = (px, py) => {
    const inside = hits.filter((hit) => px >= hit.l && px <= hit.r && py >= hit.t && py <= hit.b);
    const marks = inside.filter((hit) => hit.events);
    if (marks.length) return marks.reduce((a, b) => Math.abs(b.px - px) < Math.abs(a.px - px) ? b : a);
    return inside[inside.length - 1];
  };
  const showTip = (hit, px, py) => {
    if (!hit) { tip.hidden = true; return; }
    if (hit.events) {
      const most = hit.events.slice(0, 8);
      tip.innerHTML = most.map(row).join("") + (hit.events.length > 8 ? `<div class="row when">and ${hit.events.length - 8} more; zoom in to see them</div>` : "");
    } else tip.innerHTML = hit.html;
    tip.hidden = false;
    const box = chart.getBoundingClientRect(), topOfMain = main.getBoundingClientRect().top - box.top;
    const w = tip.offsetWidth, h = tip.offsetHeight;
    tip.style.left = clamp(px + 16 + w > box.width ? px - w - 16 : px + 16, 4, Math.max(4, box.width - w - 4)) + "px";
    let top = topOfMain + py + 18;
    if (top + h > box.height) top = topOfMain + py - h - 18;
    tip.style.top = Math.max(4, top) + "px";
  };
  const position = (event) => {
    const box = main.getBoundingClientRect();
    return [(event.clientX - box.left), (event.clientY - box.top)];
  };
  let drag = null;
  main.addEventListener("pointerdown", (event) => {
    if (event.button !== 0) return;
    drag = { at: event.clientX, from: view.from, to: view.to, moved: false, scrubs: isAtPlayhead(position(event)[0]) };
    main.setPointerCapture(event.pointerId);
  });
  main.addEventListener("pointermove", (event) => {
    const [px, py] = position(event);
    main.classList.toggle("scrubbing", drag ? drag.scrubs : isAtPlayhead(px));
    if (drag?.scrubs) {
      tip.hidden = true;
      hooks.onTime(clamp(time(px), view.from, view.to));
      return;
    }
    if (drag) {
      const shift = event.clientX - drag.at;
      if (Math.abs(shift) > 3) drag.moved = true;
      if (drag.moved) {
        main.classList.add("panning");
        tip.hidden = true;
        const us = -shift / (right - left) * (drag.to - drag.from);
        show(drag.from + us, drag.to + us);
        return;
      }
    }
    showTip(hitAt(px, py), px, py);
  });
  main.addEventListener("pointerup", (event) => {
    main.classList.remove("panning");
    if (drag && !drag.moved) {
      const [px, py] = position(event);
      const hit = hitAt(px, py);
      if (hit && hit.events) { cursor = hit.events[0]; scheduleDraw(); }
      showTip(hit, px, py);
      hooks.onTime(hit?.events ? Math.ceil(hit.events.at(-1).time / 1000) * 1000 : clamp(time(px), view.from, view.to));
    }
    drag = null;
  });
  main.addEventListener("pointercancel", () => { drag = null; main.classList.remove("panning"); });
  main.addEventListener("pointerleave", (event) => { if (event.pointerType === "mouse") tip.hidden = true; });
  main.addEventListener("dblclick", (event) => zoom(.5, time(position(event)[0])));
  main.addEventListener("wheel", (event) => {
    if (event.ctrlKey || event.metaKey) {
      event.preventDefault();
      zoom(Math.exp(clamp(event.deltaY, -60, 60) / 200), time(position(event)[0]));
    } else if (Math.abs(event.deltaX) > Math.abs(event.deltaY) || event.shiftKey) {
      event.preventDefault();
      pan((event.deltaX || event.deltaY) / (right - left));
    }
  }, { passive: false });

  // Keyboard: arrows select the next event, plus and minus zoom.
  const selectNext = (step, sameNode) => {
    const pool = events.filter((event) => event.node >= 0 && (event.important || details) && (!sameNode || !cursor || event.node === cursor.node));
    if (!pool.length) return;
    let index = cursor ? pool.indexOf(cursor) : -1;
    if (index < 0) {
      index = pool.findIndex((event) => event.time >= view.from);
      index = index < 0 ? 0 : index;
    } else index = clamp(index + step, 0, pool.length - 1);
    select(pool[index]);
  };
  const select = (event) => {
    cursor = event;
    if (event.time < view.from || event.time > view.to) {
      const half = (view.to - view.from) / 2;
      view.from = clamp(event.time - half, D.run[0], D.run[1] - 2 * half);
      view.to = view.from + 2 * half;
    }
    draw();
    const hit = hits.find((hit) => hit.events && hit.events.includes(event));
    if (hit) showTip({ events: [event] }, hit.px, hit.py);
    hooks.onTime(Math.ceil(event.time / 1000) * 1000);
    announcer.textContent = (event.node < 0 ? "" : D.nodes[event.node].name + ", ") + at(event.time) + ": " + event.text + (event.note ? " (" + event.note + ")" : "");
  };
  main.addEventListener("keydown", (event) => {
    const keys = {
      ArrowRight: () => event.shiftKey ? pan(.15) : selectNext(1), ArrowLeft: () => event.shiftKey ? pan(-.15) : selectNext(-1),
      ArrowDown: () => selectNext(1, true), ArrowUp: () => selectNext(-1, true),
      "+": () => zoom(.6, cursor?.time), "=": () => zoom(.6, cursor?.time), "-": () => zoom(1 / .6, cursor?.time),
      0: () => show(...D.window), f: () => show(...D.run), Escape: () => { cursor = null; tip.hidden = true; scheduleDraw(); },
    };
    if (event.ctrlKey || event.metaKey || event.altKey || !keys[event.key]) return;
    event.preventDefault();
    keys[event.key]();
  });
  main.addEventListener("blur", () => { tip.hidden = true; });

  by("in").addEventListener("click", () => zoom(.6));
  by("out").addEventListener("click", () => zoom(1 / .6));
  by("earlier").addEventListener("click", () => pan(-.3));
  by("later").addEventListener("click", () => pan(.3));
  by("incident").addEventListener("click", () => show(...D.window));
  by("whole").addEventListener("click", () => show(...D.run));
  by("details").addEventListener("change", (event) => { details = event.target.checked; scheduleDraw(); });

  // -- list of events -----------------------------------------------------------------------
  const body = by("rows"), inList = by("in-view"), find = by("find"), who = by("who"), everything = by("everything"), count = by("count");
  let most = 400;
  const list = () => {
    const needle = find.value.trim().toLowerCase(), node = Number(who.value);
    const chosen = events.filter((event) => (everything.checked || event.important)
      && (node < 0 || event.node === node)
      && (!inList.checked || event.time >= view.from && event.time <= view.to)
      && (!needle || (event.text + " " + event.note + " " + KINDS[event.kind].words).toLowerCase().includes(needle)));
    const groups = new Map();
    for (const event of chosen) {
      if (!groups.has(event.group)) groups.set(event.group, []);
      groups.get(event.group).push(event);
    }
    body.innerHTML = [...groups.values()].slice(0, most).map(listRow).join("");
    count.textContent = many(chosen.length, "event") + (groups.size > most ? ", first " + most + " lines shown" : "");
    by("more").hidden = groups.size <= most;
  };
  // Equal messages of several nodes share a row.
  const listRow = (events) => {
    const [event] = events, last = events[events.length - 1];
    const nodes = [...new Set(events.filter((event) => event.node >= 0).map((event) => event.node))];
    const all = nodes.length > 6 ? ` title="${escape(nodes.map((node) => D.nodes[node].name).join(", "))}"` : "";
    const why = [
      events.every((other) => other.note === event.note) && event.note,
      events.length < new Set(nodes).size * new Set(events.map((other) => other.about)).size && "each about some of these",
      last.time - event.time >= 5e4 && "within " + duration(last.time - event.time),
    ].filter(Boolean).join(", ");
    return `<tr class="${event.important ? "important" : "detail"}"><td><button type="button" data-event="${event.index}">${at(event.time)}</button></td><td${all}>${escape(listed(nodes))}</td><td><span class="log">${LEVEL[event.level] ? LEVEL[event.level] + " " : ""}${escape(combined(events, "text"))}</span>${why ? ` <span class="why">${escape(why)}</span>` : ""}</td></tr>`;
  };
  for (const control of [find, who, everything, inList]) control.addEventListener("input", () => { most = 400; list(); });
  by("more").addEventListener("click", () => { most += 1000; list(); });
  body.addEventListener("click", (click) => {
    const button = click.target.closest("[data-event]");
    if (!button) return;
    const event = events[Number(button.dataset.event)];
    if (!event.important && !details && event.node >= 0) { details = true; by("details").checked = true; }
    chart.scrollIntoView({ block: "nearest" });
    select(event);
    main.focus({ preventScroll: true });
  });

  new ResizeObserver(scheduleDraw).observe(chart);
  const showAll = () => {
    const chosen = who.value;
    who.replaceChildren(who.options[0], ...D.nodes.map((node, number) => new Option(node.name, number)));
    who.value = chosen < D.nodes.length ? chosen : -1;
    draw();
    list();
  };
  showAll();

  return {
    at,
    showTime(us) {
      const hasMoved = us !== now;
      now = us;
      if (hasMoved && (us < view.from || us > view.to)) show(us - (view.to - view.from) / 4, us + (view.to - view.from) * 3 / 4);
      drawPlayhead();
    },
    // A view that the user has chosen stays.
    load(data) {
      const isDefault = view.from === D.window[0] && view.to === D.window[1];
      D = data;
      events = readEvents();
      cursor = null;
      if (isDefault || view.from >= D.run[1]) [view.from, view.to] = D.window;
      showAll();
    },
  };
};
