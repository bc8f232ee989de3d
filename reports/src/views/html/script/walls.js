// A partition: a wall if it runs between two columns, and otherwise an outline around each side but one.

import { boxAround, element, find, overlap, place } from "./dom.js";

/** Between an outline and what it surrounds, pixels. */
const MARGIN = 5;

/**
 * @param {Split | null} split
 * @param {import("./layout.js").Layout} layout
 */
export function drawWalls(split, layout) {
  const picture = find("picture", HTMLElement);
  const sides = (split?.sides ?? []).map((side) => layout.elementsOf(side));
  const label = split?.label ?? "";
  const wall = sides.length === 2 ? wallBetween(sides, layout, label) : null;
  // Of two sides, the smaller one needs fewer outlines.
  const outlined = sides.toSorted((one, other) => other.length - one.length).slice(1);
  const outlines = (wall ? [] : outlined).flatMap((side, index) => {
    const others = sides.flatMap((other) => (other === side ? [] : other)).map((other) => boxAround([other], picture));
    return gather(side, (group) => !others.some((other) => overlap(other, boxAround(group, picture)))).map((group) => {
      const { x, y, width, height } = boxAround(group, picture);
      const hasRoom = group.some((member) => member.matches(":not(.folded) > .cell > .node"));
      const tag = hasRoom ? element("span", "", outlined.length > 1 ? `${label} ${index + 1}` : label) : "";
      return place(element("div", "outline", tag), x - MARGIN, y - MARGIN, width + 2 * MARGIN, height + 2 * MARGIN);
    });
  });
  find("walls", HTMLElement).replaceChildren(wall ?? "", ...outlines);
}

/**
 * @param {HTMLElement[][]} sides
 * @param {import("./layout.js").Layout} layout
 * @param {string} label
 */
function wallBetween(sides, layout, label) {
  const picture = find("picture", HTMLElement);
  const [left, right] = sides.map((side) => boxAround(side, picture)).sort((one, other) => one.x - other.x);
  const heads = layout.heads.map((head) => boxAround([head], picture));
  const gaps = heads.slice(1).map((head, before) => (heads[before].right + head.left) / 2);
  const x = gaps.find((gap) => left.right <= gap && gap <= right.left);
  return x === undefined ? null : place(element("div", "wall", element("span", "", label)), x);
}

/**
 * Joins elements into as few groups as it easily can.
 * @param {HTMLElement[]} elements
 * @param {(group: HTMLElement[]) => boolean} fits
 */
function gather(elements, fits) {
  /** @type {HTMLElement[][]} */
  const groups = [];
  for (const member of elements) {
    const group = groups.find((earlier) => fits([...earlier, member]));
    if (group) group.push(member);
    else groups.push([member]);
  }
  return groups;
}
