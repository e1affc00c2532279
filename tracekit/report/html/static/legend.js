// @ts-check
// Legends: a small drawing of each symbol that a picture uses, with its meaning.

import { el, svg } from "./dom.js";

const dot = (/** @type {string} */ style, r = 3.5) => svg("circle", { cx: 11, cy: 7, r, style });
const box = (/** @type {string} */ style) => svg("rect", { x: 1, y: 2, width: 20, height: 10, rx: 2, style });
const line = (/** @type {string} */ d, /** @type {string} */ colour, more = "") => svg("path", { d, style: `fill: none; stroke: var(--${colour}); ${more}` });
const ARROW = "M1 7H20M16 4L20 7L16 10";

/** The symbols in the order in which a legend lists them. @type {Record<string, [string, () => SVGElement]>} */
const SYMBOLS = {
  wrong: ["breaks the rule", () => dot("fill: var(--violated)", 6)],
  cause: ["step of the cause", () => dot("fill: var(--cause)", 6)],
  step: ["step of the story", () => dot("fill: var(--ink)", 6)],
  cut: ["cut", () => line("M11 0V14", "focus", "stroke-width: 2.5")],
  inFlight: ["message in flight", () => line(ARROW, "holds", "stroke-width: 1.8")],
  operation: ["operation, from invocation to response", () => box("fill: var(--select); stroke: var(--line-strong)")],
  open: ["outcome unknown", () => box("fill: none; stroke: var(--muted); stroke-dasharray: 3 2")],
  point: ["where it may have taken effect", () => line("M11 0V14", "ink", "stroke-width: 2.5")],
  event: ["event", () => dot("fill: var(--muted)")],
  receive: ["receive", () => dot("fill: none; stroke: var(--muted); stroke-width: 1.4", 3)],
  message: ["message", () => line(ARROW, "muted")],
  inferred: ["message, inferred without an id", () => line(ARROW, "muted", "stroke-dasharray: 4 2")],
  lost: ["never received", () => line("M5 1L14 10M11 13L17 7M11 7L17 13", "muted")],
  density: ["number of events", () => line("M4 13V8M8 13V2M12 13V6M16 13V10", "muted", "stroke-width: 3")],
  leader: ["leader", () => box("fill: var(--sky); opacity: .5")],
  holding: ["holds a lock", () => box("fill: var(--sky); opacity: .4")],
  fault: ["fault", () => box("fill: var(--fault); opacity: .25")],
  past: ["happens before", () => line("M1 7H21", "past", "stroke-width: 3")],
  future: ["happens after", () => line("M1 7H21", "future", "stroke-width: 3")],
  own: ["self time", () => box("fill: var(--focus)")],
  waiting: ["waiting for a child span", () => box("fill: var(--select); stroke: var(--line-strong)")],
};

/** @param {Iterable<string | false>} used keys of `SYMBOLS` @param {Record<string, string>} [meanings] replacements for their usual meanings */
export function legend(used, meanings = {}) {
  const wanted = new Set(used);
  return el("ul", { class: "legend", "aria-label": "Legend" }, Object.entries(SYMBOLS).filter(([name]) => wanted.has(name))
    .map(([name, [meaning, draw]]) => el("li", {}, svg("svg", { width: 22, height: 14, "aria-hidden": "true" }, draw()), meanings[name] ?? meaning)));
}
