// @ts-check
// A pen that writes SVG. It implements the canvas methods that the lanes are drawn with.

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
  #group = svg("g");

  /** @param {number} width @param {number} height */
  text(width, height) {
    return new XMLSerializer().serializeToString(svg("svg", { width, height, viewBox: `0 0 ${width} ${height}` }, this.#group));
  }

  /** @param {string} tag @param {Record<string, any>} properties @param {string} [text] */
  #add(tag, properties, text) {
    this.#group.append(svg(tag, { ...properties, opacity: this.globalAlpha < 1 && this.globalAlpha }, text));
  }

  get #stroke() {
    return { fill: "none", stroke: this.strokeStyle, "stroke-width": this.lineWidth, "stroke-linejoin": "round", "stroke-dasharray": this.#dashes || null };
  }

  get #letters() {
    const [, weight, size, family] = /^(?:(\d+) )?([\d.]+)px (.*)$/.exec(this.font) || [];
    return { "font-weight": weight, "font-size": size, "font-family": family, "text-anchor": this.textAlign === "center" && "middle" };
  }

  /** @param {number} x @param {number} y */
  translate(x, y) { this.#group.setAttribute("transform", `translate(${x} ${y})`); }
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
  fill() { this.#add("path", { d: this.#path, fill: this.fillStyle }); }
  stroke() { this.#add("path", { d: this.#path, ...this.#stroke }); }
  /** @param {number} x @param {number} y @param {number} width @param {number} height */
  fillRect(x, y, width, height) { this.#add("path", { d: `M${x} ${y}h${width}v${height}h${-width}z`, fill: this.fillStyle }); }
  /** @param {string} text @param {number} x @param {number} y */
  fillText(text, x, y) { this.#add("text", { x, y, ...this.#letters, fill: this.fillStyle }, text); }
  /** @param {string} text */
  measureText(text) { return { width: widthOf(text, this.font) }; }
}
