// @ts-check
// A pen that writes SVG with the methods of a canvas, and a way to paint a part of the page with either.
// The page's policy lets no image load, so a PNG cannot be made from the SVG.

import { svg, widthOf } from "./dom.js";

export class SvgPen {
  fillStyle = "";
  strokeStyle = "";
  lineWidth = 1;
  globalAlpha = 1;
  font = "";
  textAlign = "left";
  #path = "";
  #dashes = "";
  #root;
  #group;

  /** @param {number} width @param {number} height */
  constructor(width, height) { this.#root = this.#group = svg("svg", { width, height, viewBox: `0 0 ${width} ${height}` }); }
  text() { return new XMLSerializer().serializeToString(this.#root); }

  /** @param {string} tag @param {Record<string, any>} properties @param {string} [text] */
  #add(tag, properties, text) {
    this.#group.append(svg(tag, { ...properties, opacity: this.globalAlpha < 1 && this.globalAlpha }, text));
  }

  get #stroke() {
    return { fill: "none", stroke: this.strokeStyle, "stroke-width": this.lineWidth, "stroke-linejoin": "round", "stroke-dasharray": this.#dashes || null };
  }

  get #letters() {
    const [, weight, size, family] = /^(?:(\d+) )?([\d.]+)px (.*)$/.exec(this.font) || [];
    return { "font-weight": weight && 100 * Math.round(Number(weight) / 100), "font-size": size, "font-family": family, "text-anchor": { center: "middle", end: "end" }[this.textAlign] };
  }

  /** @param {number} x @param {number} y */
  translate(x, y) { this.#group = this.#group.appendChild(svg("g", { transform: `translate(${x} ${y})` })); }
  /** @param {DOMMatrix} matrix */
  setTransform(matrix) { this.#group = this.#root.appendChild(svg("g", { transform: matrix })); }
  /** @param {number[]} dashes */
  setLineDash(dashes) { this.#dashes = dashes.join(" "); }
  beginPath() { this.#path = ""; }
  /** @param {number} x @param {number} y */
  moveTo(x, y) { this.#path += `M${x} ${y}`; }
  /** @param {number} x @param {number} y */
  lineTo(x, y) { this.#path += `${this.#path ? "L" : "M"}${x} ${y}`; }
  /** Whole circles only. @param {number} x @param {number} y @param {number} r */
  arc(x, y, r) { this.#path += `M${x - r} ${y}a${r} ${r} 0 1 0 ${2 * r} 0a${r} ${r} 0 1 0 ${-2 * r} 0`; }
  /** @param {number} x @param {number} y @param {number} width @param {number} height */
  roundRect(x, y, width, height) { this.#path += `M${x} ${y}h${width}v${height}h${-width}z`; }
  fill({ d } = { d: this.#path }) { this.#add("path", { d, fill: this.fillStyle }); }
  stroke({ d } = { d: this.#path }) { this.#add("path", { d, ...this.#stroke }); }
  /** @param {number} x @param {number} y @param {number} width @param {number} height */
  fillRect(x, y, width, height) { this.#add("path", { d: `M${x} ${y}h${width}v${height}h${-width}z`, fill: this.fillStyle }); }
  /** @param {string} text @param {number} x @param {number} y */
  fillText(text, x, y) { this.#add("text", { x, y, ...this.#letters, fill: this.fillStyle }, text); }
  /** @param {string} text @param {number} x @param {number} y */
  strokeText(text, x, y) { this.#add("text", { x, y, ...this.#letters, ...this.#stroke }, text); }
  /** @param {string} text */
  measureText(text) { return { width: widthOf(text, this.font) }; }
}

/** Paints an element of HTML or SVG where the browser has laid it out. @param {any} pen @param {Element} element @param {DOMMatrix} scale */
export function paintElement(pen, element, scale, opacity = 1) {
  if (!element.getClientRects().length) return;
  const style = getComputedStyle(element);
  const alpha = opacity * Number(style.opacity);
  Object.assign(pen, { globalAlpha: alpha, font: `${style.fontWeight} ${style.fontSize} ${style.fontFamily}`, lineJoin: "round" });
  pen.setTransform(element instanceof SVGGraphicsElement ? scale.multiply(element.getScreenCTM() ?? undefined) : scale);
  if (element instanceof HTMLElement) paintBox(pen, element, style);
  else if (element.matches("text, path, rect, circle, line, polygon, polyline")) paintShape(pen, element, style);
  for (const child of element.children) paintElement(pen, child, scale, alpha);
}

/** @param {any} pen @param {any} shape @param {CSSStyleDeclaration} style */
function paintShape(pen, shape, style) {
  const [x, y, x1, y1, x2, y2, rx, r] = ["x", "y", "x1", "y1", "x2", "y2", "rx", "r"].map((name) => Number(shape.getAttribute(name)));
  if (shape.matches("text")) {
    const text = shape.lastChild?.data ?? ""; // a tooltip may precede it
    pen.textAlign = style.textAnchor.replace("middle", "center");
    if (choosePaint(pen, style).isStroked) pen.strokeText(text, x, y);
    pen.fillText(text, x, y);
  } else if (shape.matches("rect, circle")) paintPath(pen, traceBox(shape.getBBox(), rx || r), style);
  else if (shape.matches("line")) paintPath(pen, `M${x1} ${y1}L${x2} ${y2}`, style);
  else paintPath(pen, shape.getAttribute("d") ?? `M${shape.getAttribute("points")}`, style);
}

/** Paints an HTML element's background, its frame and its own text. @param {any} pen @param {HTMLElement} element @param {CSSStyleDeclaration} style */
function paintBox(pen, element, style) {
  const box = element.getBoundingClientRect();
  const edge = style.outlineStyle === "none" ? "border-top" : "outline";
  const [stroke, strokeWidth, kind] = ["color", "width", "style"].map((name) => style.getPropertyValue(`${edge}-${name}`));
  paintPath(pen, traceBox(box, parseFloat(style.borderRadius)), { fill: style.backgroundColor, stroke, strokeWidth, strokeDasharray: kind === "dashed" ? "3 2" : "" });
  for (const [, color, isRight] of style.boxShadow.matchAll(/(rgb\(.*?\)) (-?)1px/g)) { // the lines beside a column
    paintPath(pen, `M${isRight ? box.right : box.left} ${box.top}V${box.bottom}`, { stroke: color });
  }
  Object.assign(pen, { fillStyle: toRgb(style.color), textAlign: "left" });
  for (const { text, left, baseline } of [...element.childNodes].flatMap(listLines)) pen.fillText(text, left, baseline);
}

/** Splits a text node where the browser has wrapped it. @param {Node} node */
function listLines(node) {
  const range = new Range();
  const lines = new Map();
  for (const { 0: letter, index } of (node.nodeValue ?? "").matchAll(/\S\s?/gu)) {
    range.setStart(node, index);
    range.setEnd(node, index + 1);
    const { left, top, height } = range.getBoundingClientRect();
    const line = lines.get(top) ?? { text: "", left, baseline: top + 0.8 * height };
    lines.set(top, { ...line, text: line.text + letter, left: Math.min(left, line.left) });
  }
  return [...lines.values()];
}

/** @param {any} pen @param {string} d @param {Partial<CSSStyleDeclaration>} style */
function paintPath(pen, d, style) {
  const path = Object.assign(new Path2D(d), { d });
  const { isFilled, isStroked } = choosePaint(pen, style);
  if (isFilled) pen.fill(path);
  if (isStroked) pen.stroke(path);
}

/** Gives a pen the colors and the stroke of a style. @param {any} pen @param {Partial<CSSStyleDeclaration>} style */
function choosePaint(pen, { fill = "none", stroke = "none", strokeWidth = "1", strokeDasharray = "" }) {
  Object.assign(pen, { fillStyle: toRgb(fill), strokeStyle: toRgb(stroke), lineWidth: parseFloat(strokeWidth) });
  pen.setLineDash(strokeDasharray.match(/[\d.]+/g) ?? []);
  return { isFilled: toRgb(fill) !== "", isStroked: toRgb(stroke) !== "" && parseFloat(strokeWidth) > 0 };
}

/** A computed color as every viewer of SVG knows it, or nothing if it is transparent. @param {string} color */
function toRgb(color) {
  if (color === "none" || color === "rgba(0, 0, 0, 0)") return "";
  return color.replace(/color\(srgb (.*)\)/, (_, shares) => `rgb(${shares.split(" ").map((/** @type {string} */ share) => Math.round(255 * Number(share)))})`);
}

/** The path around a box with round corners. @param {DOMRect} box @param {number} radius */
function traceBox({ x, y, width, height }, radius) {
  const r = Math.min(radius, width / 2, height / 2);
  const arc = `A${r} ${r} 0 0 1 `;
  const [right, bottom] = [x + width, y + height];
  return `M${x + r} ${y}H${right - r}${arc}${right} ${y + r}V${bottom - r}${arc}${right - r} ${bottom}H${x + r}${arc}${x} ${bottom - r}V${y + r}${arc}${x + r} ${y}z`;
}
