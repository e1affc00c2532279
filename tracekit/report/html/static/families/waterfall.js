// @ts-check
// A request's critical path: when each span was on the path, and when it worked itself. A call's path has steps instead of spans.

import { d3 } from "../vendor/d3.js";
import { BADGE_WIDTH, badgeAt } from "../badge.js";
import { el, fitted, plural, svg, timeText, traced } from "../dom.js";
import { legend } from "../legend.js";

/**
 * @typedef {{event: string, name: string, depth: number, start: number, end: number, took: number, own: number, working: number[][], failed: boolean, note?: string}} Span
 * @typedef {{title: string, took: number, spans: Span[], others: number, sentences?: string[]}} Moment
 */

const [ROW, STEP_ROW, BAR, TOP, COLUMN] = [30, 20, 16, 22, 66];

/** @param {Moment} moment @param {import("../badge.js").Story & {width: number, theme: any, choose: (event: string) => void}} data */
export function draw({ title, took, spans, others, sentences }, data) {
  const { width, theme, choose } = data;
  const columns = sentences ? [{ name: "time", times: spans.map((span) => span.own) }] : chooseColumns(spans);
  const rowHeight = sentences ? STEP_ROW : ROW;
  const columnEnd = (/** @type {number} */ column) => width - 4 - COLUMN * (columns.length - 1 - column);
  const [left, right] = [Math.min(340, width * (sentences ? 0.45 : 0.36)), width - columns.length * COLUMN - 8];
  const x = (/** @type {number} */ time) => left + ((right - left) * time) / Math.max(took, 1);
  const most = spans.reduce((a, b) => (b.own > a.own ? b : a));
  const duration = (/** @type {number} */ ns) => timeText(Number(ns.toPrecision(3)), "ns");
  const row = (/** @type {Span} */ span, /** @type {number} */ k) => {
    const [indent, middle] = [sentences ? 0 : BADGE_WIDTH + 6 + 12 * Math.min(span.depth, 8), TOP + rowHeight * (k + 0.5)];
    const label = span.note ? `${span.name} (${span.note})` : span.name;
    const font = `${span.failed || span === most ? 700 : 400} 12px ${theme.sans}`;
    const box = (/** @type {number} */ start, /** @type {number} */ end, /** @type {string} */ name) =>
      svg("rect", { class: name, x: x(start), y: middle - BAR / 2, width: Math.max(name ? 0.5 : 2, x(end) - x(start)), height: BAR, rx: name ? 0 : 2 });
    return svg("g", { class: `operation${span.failed ? " wrong" : ""}${span === most ? " most" : ""}`, onclick: () => choose(span.event) },
      svg("title", {}, label),
      svg("text", { x: indent, y: middle + 4 }, fitted(label, left - indent - 4, font)),
      box(span.start, span.end, ""), span.working.map(([start, end]) => box(start, end, "own")),
      columns.map(({ times }) => times[k]).map((ns, column) => svg("text", { x: columnEnd(column), y: middle + 4, "text-anchor": "end" }, ns ? duration(ns) : "–")));
  };
  const ticks = d3.ticks(0, took, Math.max(1, Math.floor((right - left) / 100)));
  const height = TOP + rowHeight * spans.length + 4;
  const longest = sentences ? sentences.join(" ") : spans.length > 1 && `${most.name} has the longest self time: ${duration(most.own)}.`;
  const notes = [longest, spans.some((span) => span.failed) && "Red spans failed.", others && `${plural(others, sentences ? "shorter step" : "shorter span")} ${others > 1 ? "are" : "is"} not shown.`];
  return el("figure", { class: "leading", "data-tab": "Critical path", "data-help": "These are the spans that the request waited for." }, el("figcaption", {}, traced(title), el("span", {}, traced(notes.filter(Boolean).join(" ")))),
    svg("svg", { width, height, class: "operations" },
      ticks.map((/** @type {number} */ tick) => svg("g", { class: "tick" }, svg("line", { x1: x(tick), x2: x(tick), y1: TOP - 4, y2: height }),
        svg("text", { x: x(tick), y: 12, "text-anchor": "middle" }, timeText(tick, "ns", ticks[1] - ticks[0], took)))),
      columns.map(({ name }, column) => svg("text", { class: "name", x: columnEnd(column), y: 12, "text-anchor": "end" }, name)),
      spans.map(row),
      spans.map((span, k) => badgeAt(data, span.event, BADGE_WIDTH / 2, TOP + ROW * (k + 0.5)))),
    !sentences && legend(["own", spans.length > 1 && "waiting"]));
}

/** A span may be on the path for only a part of its time, such as until it has queued a job. @param {Span[]} spans */
function chooseColumns(spans) {
  const total = { name: "total", times: spans.map((span) => span.took) };
  const onPath = { name: "on path", times: spans.map((span) => span.end - span.start) };
  const own = { name: "self", times: spans.map((span) => span.own) };
  const leavesPath = spans.some((span, k) => span.took !== onPath.times[k]);
  return leavesPath ? [total, onPath, own] : [total, own];
}
