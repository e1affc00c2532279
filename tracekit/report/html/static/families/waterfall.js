// @ts-check
// A request's critical path: when each span was on the path, and its self time.

import { el, plural, shortened, svg, timeText, traced } from "../dom.js";

/**
 * @typedef {{event: string, name: string, depth: number, start: number, end: number, own: number, failed: boolean}} Span
 * @typedef {{title: string, took: number, spans: Span[], others: number}} Moment
 */

const [ROW, BAR] = [24, 14];

/** @param {Moment} moment @param {{width: number, choose: (event: string) => void}} data */
export function draw({ title, took, spans, others }, { width, choose }) {
  const [left, right] = [Math.min(320, width * 0.4), width - 76];
  const x = (/** @type {number} */ time) => left + ((right - left) * time) / Math.max(took, 1);
  const row = (/** @type {Span} */ span, /** @type {number} */ k) => {
    const [indent, middle] = [4 + 12 * Math.min(span.depth, 8), ROW * k + ROW / 2];
    return svg("g", { class: `operation${span.failed ? " wrong" : ""}`, onclick: () => choose(span.event) },
      svg("title", {}, `${span.name}: ${timeText(span.own, "ns")} of its own`),
      svg("text", { x: indent, y: middle + 4 }, shortened(span.name, Math.floor((left - indent) / 7))),
      svg("rect", { x: x(span.start), y: middle - BAR / 2, width: Math.max(2, x(span.end) - x(span.start)), height: BAR, rx: 3 }),
      svg("text", { x: width - 4, y: middle + 4, "text-anchor": "end" }, span.own ? timeText(Number(span.own.toPrecision(3)), "ns") : ""));
  };
  return el("figure", { class: "leading" }, el("figcaption", {}, traced(title), el("span", { class: "muted" }, ` critical path · on the right: time not spent in children${others ? ` · ${plural(others, "more span")} took less` : ""}`)),
    svg("svg", { width, height: ROW * spans.length + 4, class: "operations" }, spans.map(row)));
}
