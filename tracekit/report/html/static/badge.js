// @ts-check
// The number of a story's step, as the families' pictures show it.

import { el, svg } from "./dom.js";

/** @typedef {{steps: import("./drawing.js").Step[], stepOf: (event: string) => number}} Story */

/** @param {import("./drawing.js").Step} step */
const classOf = (step) => `step${step.wrong ? " wrong" : step.cause ? " cause" : ""}`;

/** Returns nothing if the event is not a step. @param {Story} story @param {string} event */
export function badge({ steps, stepOf }, event) {
  const k = stepOf(event);
  return k >= 0 && el("span", { class: classOf(steps[k]) }, steps[k].number);
}

/** Like `badge`, for SVG. @param {Story} story @param {string} event @param {number} x @param {number} y */
export function badgeAt({ steps, stepOf }, event, x, y) {
  const k = stepOf(event);
  return k >= 0 && svg("g", { class: classOf(steps[k]), transform: `translate(${x} ${y})` }, svg("circle", { r: 9 }), svg("text", { y: 4, "text-anchor": "middle" }, steps[k].number));
}
