// @ts-check
// Helpers for elements and text. Strings reach the page only through text nodes and attributes, never as markup.

// Characters that are invisible or reorder the text around them (CVE-2021-42574). They are shown as code points.
const HIDDEN =
  /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u00ad\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb]|[\ud800-\udbff](?![\udc00-\udfff])|(?<![\ud800-\udbff])[\udc00-\udfff]/g;

/** @param {unknown} text */
export function visible(text) {
  return String(text).replace(HIDDEN, (c) => `⟨U+${c.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}⟩`);
}

/** @param {unknown} text @param {number} longest */
export function shortened(text, longest) {
  const start = visible(String(text).slice(0, 2 * longest)); // escape only as much as can be shown
  const characters = [...start];
  return characters.length <= longest ? start : `${characters.slice(0, longest - 1).join("")}…`;
}

/**
 * @param {string} tag
 * @param {Record<string, any> | null} [properties] attributes; `onclick` and the like become listeners
 * @param {...any} children nodes or strings, in arrays of any depth
 * @returns {HTMLElement}
 */
export function el(tag, properties, ...children) {
  return /** @type {HTMLElement} */ (fill(document.createElement(tag), properties, children));
}

/** Like `el`, for SVG. @param {string} tag @param {Record<string, any> | null} [properties] @param {...any} children */
export function svg(tag, properties, ...children) {
  return /** @type {SVGElement} */ (fill(/** @type {SVGElement} */ (document.createElementNS("http://www.w3.org/2000/svg", tag)), properties, children));
}

const ruler = /** @type {CanvasRenderingContext2D} */ (document.createElement("canvas").getContext("2d"));

/** The width of a string in pixels. @param {string} text @param {string} font */
export function widthOf(text, font) {
  ruler.font = font;
  return ruler.measureText(visible(text)).width;
}

/** Shortens a string until it fits a width in pixels. @param {string} text @param {number} width @param {string} font */
export function fitted(text, width, font) {
  let fits = 1;
  let tooLong = Math.ceil(width); // no letter is narrower than a pixel
  while (tooLong - fits > 1) {
    const length = Math.floor((fits + tooLong) / 2);
    if (widthOf(shortened(text, length), font) <= width) fits = length;
    else tooLong = length;
  }
  return shortened(text, fits);
}

/** @param {HTMLElement | SVGElement} node @param {Record<string, any> | null | undefined} properties @param {any[]} children */
function fill(node, properties, children) {
  for (const [name, value] of Object.entries(properties || {})) {
    if (value === null || value === undefined || value === false) continue;
    if (name.startsWith("on")) node.addEventListener(name.slice(2), value);
    else if (name === "style") node.style.cssText = value; // strict policies allow this, but not the style attribute
    else node.setAttribute(name, value === true ? "" : visible(value));
  }
  append(node, children);
  return node;
}

/** @param {Element} node @param {any[]} children */
function append(node, children) {
  for (const child of children) {
    if (child === null || child === undefined || child === false) continue;
    if (Array.isArray(child)) append(node, child);
    else node.append(child instanceof Node ? child : visible(child));
  }
}

/**
 * Makes an element's children equal to these. It keeps what it can, so that the browser has less to lay out again.
 * @param {Element} parent @param {Node[]} wanted nodes in which only buttons and inputs have listeners
 */
export function patchChildren(parent, wanted) {
  const existing = listChildren(parent);
  for (const surplus of existing.slice(wanted.length)) surplus.remove();
  wanted.forEach((node, k) => {
    const old = existing[k];
    const name = node.nodeName;
    if (!old) parent.append(node);
    else if (old.nodeName !== name || name === "BUTTON" || name === "INPUT") old.replaceWith(node);
    else if (node instanceof Element) patchElement(old, node);
    else if (old.nodeValue !== node.nodeValue) old.nodeValue = node.nodeValue;
  });
}

/** This is several times faster than copying `childNodes`. @param {Node} parent */
function listChildren(parent) {
  const children = [];
  for (let child = parent.firstChild; child; child = child.nextSibling) children.push(child);
  return children;
}

/** @param {any} old @param {Element} wanted */
function patchElement(old, wanted) {
  for (const name of old.getAttributeNames()) if (!wanted.hasAttribute(name)) old.removeAttribute(name);
  for (const name of wanted.getAttributeNames()) {
    const value = wanted.getAttribute(name);
    if (value === old.getAttribute(name)) continue;
    if (name === "style") old.style.cssText = value;
    else old.setAttribute(name, value);
  }
  patchChildren(old, listChildren(wanted));
}

/** Wraps a string from the trace, so that its writing direction does not affect its surroundings. @param {unknown} text @param {string} [name] */
export function traced(text, name) {
  return el("bdi", { class: name }, text);
}

/** @param {any} label @param {(event: Event) => void} action @param {Record<string, any>} [properties] */
export function button(label, action, properties) {
  return el("button", { type: "button", onclick: action, ...properties }, label);
}

/** Creating a format takes far longer than using it. @type {Map<string, Intl.NumberFormat>} */
const formats = new Map();

/** @param {number} value @param {number} minimumFractionDigits @param {number} maximumFractionDigits */
function withDigits(value, minimumFractionDigits, maximumFractionDigits) {
  const key = `${minimumFractionDigits} ${maximumFractionDigits}`;
  const format = formats.get(key) ?? new Intl.NumberFormat("en-US", { minimumFractionDigits, maximumFractionDigits });
  formats.set(key, format);
  return format.format(value);
}

/** @param {number} value */
export function number(value) {
  return withDigits(value, 0, 3);
}

/** `1 event`, `2 events`. @param {number} count @param {string} noun */
export function plural(count, noun) {
  return `${number(count)} ${noun}${count === 1 ? "" : noun.endsWith("s") ? "es" : "s"}`;
}

/** @type {[number, string][]} */
const UNITS = [[1e9, "s"], [1e6, "ms"], [1e3, "µs"], [1, "ns"]];

/**
 * Formats a time since the start in a suitable unit, with enough digits to tell apart values that are `step` apart.
 * @param {number} value @param {string} unit `ns`, or empty for counts @param {number} [step] @param {number} [largest] the largest value shown with it
 */
export function timeText(value, unit, step, largest = value) {
  if (!unit) return number(Math.round(value));
  const [size, name] = UNITS.find(([size]) => Math.abs(largest) >= size) || UNITS[3];
  const digits = size === 1 ? 0 : step ? Math.max(0, Math.min(6, Math.ceil(Math.log10(size / step) - 0.01))) : 3;
  return `${withDigits(value / size, step ? digits : 0, digits)} ${name}`;
}
