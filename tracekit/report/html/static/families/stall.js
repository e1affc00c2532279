// @ts-check
// Each process's measure over the whole run. It goes flat where progress stopped.

import { d3 } from "../vendor/d3.js";
import { el, number, shortened, svg, timeText, traced, widthOf } from "../dom.js";

/**
 * @typedef {{process: string, at: number[], values: number[]}} Curve
 * @typedef {{measure: string, unit: string, stopped: number, end: number, curves: Curve[]}} Chart
 * @typedef {(value: number) => number} Scale
 */

const TOP = 22;
const MARGIN = 24;
const COLORS = ["focus", "amber", "green", "pink", "olive", "indigo", "sky", "ink", "muted"];

/** @param {Chart} chart @param {{width: number, height: number, theme: import("../theme.js").Theme}} data */
export function draw(chart, { width, height: room, theme }) {
  const { curves } = chart;
  const values = curves.flatMap((curve) => curve.values);
  const lowest = Math.max(0, Math.min(...values) - 1);
  const highest = Math.max(lowest + 1, ...values);
  const end = Math.max(1, chart.end, ...curves.flatMap((curve) => curve.at));

  const height = Math.max(110, Math.min(240, room / 4));
  const bottom = height - MARGIN;
  const left = 14 + widthOf(number(highest), `11px ${theme.sans}`);
  const right = width - MARGIN;
  /** @type {Scale} */
  const x = (at) => left + ((right - left) * at) / end;
  /** @type {Scale} */
  const y = (value) => bottom - ((bottom - TOP) * (value - lowest)) / (highest - lowest);

  const levels = chooseTicks(lowest, highest, 3).map((level) => svg("g", { class: "tick" },
    svg("line", { x1: left, x2: right, y1: y(level), y2: y(level) }),
    svg("text", { x: left - 6, y: y(level) + 4, "text-anchor": "end" }, number(level))));
  const ticks = chooseTicks(0, end, Math.max(2, width / 130));
  const times = ticks.map((tick) => svg("g", { class: "tick" },
    svg("text", { x: x(tick), y: height - 4, "text-anchor": "middle" },
      timeText(tick, chart.unit === "ns" ? "ns" : "", ticks[1], end))));
  const highestFirst = curves.toSorted((a, b) => (b.values.at(-1) ?? 0) - (a.values.at(-1) ?? 0));
  const lines = curves.map((curve, k) => svg("path", {
    class: "curve",
    d: traceSteps(curve, x, y, right),
    stroke: theme[COLORS[k]],
    transform: `translate(0 ${2 * highestFirst.indexOf(curve) - curves.length + 1})`, // or equal curves would hide each other
  }));

  const title = `${chart.measure}, ${chart.unit === "ns" ? "over time" : `by ${chart.unit}`}`;
  return el("figure", { class: "measure" },
    el("figcaption", {}, title[0].toUpperCase() + title.slice(1), drawLegend(curves)),
    svg("svg", { class: "operations", width, height, role: "img", "aria-label": title },
      drawWait(x(chart.stopped), right, bottom), levels, times, lines));
}

/** @param {number} from @param {number} to @param {number} count @returns {number[]} */
function chooseTicks(from, to, count) {
  return d3.ticks(from, to, count).filter(Number.isInteger);
}

/** @param {Curve} curve @param {Scale} x @param {Scale} y @param {number} right */
function traceSteps({ at, values }, x, y, right) {
  if (!at.length) return "";
  const steps = at.map((place, k) => `H${x(place)}V${y(values[k])}`);
  return `M${x(at[0])} ${y(values[0])}${steps.join("")}H${right}`;
}

/** Shades the wait. @param {number} left @param {number} right @param {number} bottom */
function drawWait(left, right, bottom) {
  const fitsInside = right - left > 130;
  const place = fitsInside ? { x: left + 5 } : { x: left - 5, "text-anchor": "end" };
  return svg("g", { class: "wait" },
    svg("rect", { x: left, y: 0, width: right - left, height: bottom }),
    svg("line", { x1: left, x2: left, y1: 0, y2: bottom }),
    svg("text", { ...place, y: 11 }, "the wait begins"));
}

/** Names each curve, with its last value. @param {Curve[]} curves */
function drawLegend(curves) {
  return el("ul", { class: "legend" }, curves.map(({ process, values }, k) => el("li", {},
    el("i", { style: `background: var(--${COLORS[k]})` }),
    traced(shortened(process, 20)),
    values.length ? ` ends at ${number(values[values.length - 1])}` : " has none")));
}
