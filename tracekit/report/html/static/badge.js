// @ts-check
// The number of a story's step, as the families' pictures show it.

import { el, svg } from "./dom.js";

/**
 * @typedef {import("./drawing.js").Step} Step
 * @typedef {{stepsAt: (event: string) => Step[]}} Story an operation may have a step at each end
 */

export const BADGE_WIDTH = 19;

/** @param {Step} step */
function describe({ wrong, cause, number }) {
  const role = wrong ? "wrong" : cause && "cause";
  return { class: `step ${role || ""}`, "data-step": number };
}

/** Returns nothing if the event is not a step. @param {Story} story @param {string} event */
export function badge({ stepsAt }, event) {
  const step = stepsAt(event).at(-1);
  return step && el("span", describe(step), step.sign ?? step.number);
}

/** Draws a step's number in SVG. @param {Step} step @param {number} x @param {number} y */
export function drawBadge(step, x, y) {
  return svg("g", { ...describe(step), transform: `translate(${x} ${y})` },
    svg("circle", { r: 9 }),
    svg("text", { y: 4, "text-anchor": "middle" }, step.sign ?? step.number));
}

/** Draws the numbers of an event's steps in a row. @param {Story} story @param {string} event @param {number} x @param {number} y */
export function badgeAt({ stepsAt }, event, x, y) {
  return stepsAt(event).map((step, k) => drawBadge(step, x + BADGE_WIDTH * k, y));
}
