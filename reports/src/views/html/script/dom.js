// Builds elements. Texts always become text nodes, so a name in a drill is never read as markup.

/**
 * @template {Element} T
 * @param {string} id
 * @param {new () => T} type
 * @returns {T}
 */
export function find(id, type) {
  const found = document.getElementById(id);
  if (!(found instanceof type)) throw new Error(`the page has no ${type.name} #${id}`);
  return found;
}

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {string} className
 * @param {(Node | string)[]} children
 */
export function element(tag, className, ...children) {
  const made = document.createElement(tag);
  if (className) made.className = className;
  made.append(...children);
  return made;
}

/**
 * @param {string} tag
 * @param {Record<string, string | number>} attributes
 */
export function shape(tag, attributes) {
  const made = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, String(value));
  return made;
}

/**
 * @param {number} count
 * @param {string} noun
 */
export function counted(count, noun) {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/**
 * @param {ParentNode} parent
 * @param {string} selector
 */
export function findAll(parent, selector) {
  return [...parent.querySelectorAll(selector)].filter((found) => found instanceof HTMLElement);
}

/**
 * The `data-` attribute of what was clicked.
 * @param {Event} event
 * @param {string} name
 */
export function clickedData(event, name) {
  return (event.target instanceof Element && event.target.closest(`[data-${name}]`)?.getAttribute(`data-${name}`)) || null;
}

/** @type {Map<string, string>} */
const shownHtml = new Map();

/**
 * The same HTML again leaves the focus and the selection as they are.
 * @param {string} id
 * @param {string} html From redrill, which has escaped all names in it.
 */
export function showHtml(id, html) {
  if (shownHtml.get(id) !== html) find(id, HTMLElement).innerHTML = html;
  shownHtml.set(id, html);
}

/**
 * @param {string} id
 * @param {string} text With backticks around keys and commands.
 */
export function showText(id, text) {
  const box = find(id, HTMLElement);
  if (box.dataset.text === text) return;
  box.dataset.text = text;
  box.replaceChildren(...text.split(/`([^`]*)`/).map((part, index) => (index % 2 ? element("code", "", part) : part)));
}

/**
 * The box around some elements, relative to another one.
 * @param {Element[]} elements
 * @param {Element} origin
 */
export function boxAround(elements, origin) {
  const boxes = elements.map((one) => one.getBoundingClientRect());
  const [left, top] = [Math.min(...boxes.map((box) => box.left)), Math.min(...boxes.map((box) => box.top))];
  const [right, bottom] = [Math.max(...boxes.map((box) => box.right)), Math.max(...boxes.map((box) => box.bottom))];
  const { x, y } = origin.getBoundingClientRect();
  return new DOMRect(left - x, top - y, right - left, bottom - top);
}

/**
 * @param {DOMRect} one
 * @param {DOMRect} other
 */
export function overlap(one, other) {
  return one.left < other.right && other.left < one.right && one.top < other.bottom && other.top < one.bottom;
}

/**
 * @param {HTMLElement} box
 * @param {number[]} pixels Left, top, width and height.
 */
export function place(box, ...pixels) {
  pixels.forEach((length, index) => box.style.setProperty(["left", "top", "width", "height"][index], `${length}px`));
  return box;
}
