// @ts-check
// Eventual consistency: one key's value at each replica over time, with its writes, the faults, and whether the replicas agree.

import { badgeAt } from "../badge.js";
import { el, fitted, number, plural, shortened, svg, timeText, traced, widthOf } from "../dom.js";

/**
 * @typedef {{start: number, end: number, text: string, event?: string, caption?: string, colour?: number}} Bar its ends are columns
 * @typedef {{event?: string, time?: number | null, write?: string[], skipped?: number}} Column
 * @typedef {{key: string, unit: string, total: number, ends_agreed: boolean, gone: string[], columns: Column[], replicas: {name: string, bars: Bar[]}[], agreement: Bar[], faults: Bar[]}} Moment see `values.py`
 * @typedef {import("../badge.js").Story & {width: number, height: number, theme: any, reveal: (event: string) => void}} Data
 * @typedef {{x: (column: number) => number, right: number, data: Data}} Canvas
 */

const TIMES = 20;
const WRITES = 58;
const FAULT = 24;
const BAR = 26;
const MIN_ROW = 46;
const MAX_ROW = 100;
const MIN_COLUMN = 64;
const GAP_SHARE = 0.5; // of a column's width
const HELP = "Time runs to the right, not to scale. Each box is a replica's value from the event above it until its next one. Equal values have the same color.";

/** @param {Moment} moment @param {Data} data */
export function draw(moment, data) {
  const { columns, replicas, faults } = moment;
  const names = ["replicas", ...replicas.map(({ name }) => shortened(name, 18))];
  const left = 16 + Math.max(...names.map((name) => widthOf(name, `600 12px ${data.theme.mono}`)));
  const x = makeScale(columns, left, data.width);
  const canvas = { x, right: x(columns.length), data };

  const hasWrites = columns.some(({ write }) => write);
  const top = TIMES + (hasWrites ? WRITES : 0);
  const spare = data.height - top - FAULT * faults.length;
  const row = Math.max(MIN_ROW, Math.min(MAX_ROW, spare / (replicas.length + 1)));
  const rowAt = (/** @type {number} */ k) => top + row * (k + 0.5) - BAR / 2 + 8;
  const faultsTop = top + row * (replicas.length + 1);
  const height = faultsTop + FAULT * faults.length;

  const culprit = columns.findLastIndex(({ event }) => event && data.stepsAt(event).some(({ wrong }) => wrong));
  const isAtFault = (/** @type {Bar} */ { start, end, text }) => text === "differ" && start <= culprit && culprit < end;

  const picture = svg("svg", { class: "operations values", width: x(columns.length), height, viewBox: `0 0 ${x(columns.length)} ${height}` },
    drawColumns(moment, x, height),
    hasWrites && [drawName("writes", TIMES + 8), columns.map((column, k) => drawWrite(column, k, canvas))],
    replicas.map(({ name, bars }, k) => svg("g", { class: "replica" }, drawName(name, rowAt(k)), bars.map((bar) => drawBar(bar, rowAt(k), "state", canvas)))),
    drawName("replicas", rowAt(replicas.length) - 8),
    moment.agreement.map((bar) => drawBar(bar, rowAt(replicas.length) - 8, isAtFault(bar) ? "differ wrong" : bar.text, canvas)),
    faults.length > 0 && drawName("faults", faultsTop - 3),
    faults.map((bar, k) => drawBar(bar, faultsTop + FAULT * k, "fault", canvas, FAULT - 4)),
    columns.map(({ event, write }, k) => event && write && badgeAt(data, event, x(k) + 2, TIMES + 4)),
    replicas.map(({ bars }, k) => bars.map(({ event, start }) => event && badgeAt(data, event, x(start) + 3, rowAt(k) + BAR))));

  const shown = columns.filter(({ event }) => event).length;
  const title = moment.key ? ["The value of ", traced(moment.key), " at each replica"] : "The state of each replica";
  const note = [
    "Replicas may differ while updates travel.",
    moment.ends_agreed && "The picture ends where they agree for good.",
    moment.gone.length > 0 && `Not shown, because they crashed or left: ${moment.gone.join(", ")}.`,
    shown < moment.total && `${shown} of ${plural(moment.total, "event")} are shown.`].filter(Boolean).join(" ");
  return el("figure", { class: "leading", "data-tab": "Replicas", "data-help": HELP }, el("figcaption", {}, title, el("span", {}, note)), picture);
}

/** Returns a function from a column, or a point within one, to pixels. @param {Column[]} columns @param {number} left @param {number} width */
function makeScale(columns, left, width) {
  const shares = columns.map(({ skipped }) => (skipped ? GAP_SHARE : 1));
  const sumUpTo = (/** @type {number} */ end) => shares.slice(0, end).reduce((sum, share) => sum + share, 0);
  const step = Math.max(MIN_COLUMN, (width - left) / sumUpTo(shares.length));
  return (/** @type {number} */ column) => left + step * (sumUpTo(Math.floor(column)) + (column % 1) * (shares[Math.floor(column)] ?? 0));
}

/** Draws each column's time, or how many events it stands for. @param {Moment} moment @param {Canvas["x"]} x @param {number} height */
function drawColumns({ columns, unit }, x, height) {
  const last = Math.max(...columns.map(({ time }) => time ?? 0));
  const times = columns.map(({ time }) => (unit && typeof time === "number" ? timeText(time, unit, last / 2000 || 1, last) : ""));
  return columns.map(({ skipped }, k) => {
    if (!skipped) return svg("g", { class: "tick" }, svg("line", { x1: x(k), x2: x(k), y1: 0, y2: height }), times[k] !== times[k - 1] && svg("text", { x: x(k) + 3, y: 11 }, times[k]));
    return svg("g", { class: "gap" }, svg("title", {}, `${plural(skipped, "more event")} of this key`),
      svg("rect", { x: x(k), y: 0, width: x(k + 1) - x(k) - 2, height }),
      svg("text", { x: (x(k) + x(k + 1)) / 2, y: 11, "text-anchor": "middle" }, `+${number(skipped)}`));
  });
}

/** @param {string} name @param {number} top of its row's bars */
function drawName(name, top) {
  return svg("text", { class: "name", x: 4, y: top + BAR / 2 + 4 }, shortened(name, 18));
}

/** @param {Column} column @param {number} k @param {Canvas} canvas */
function drawWrite({ event, write }, k, { x, data }) {
  if (!event || !write) return null;
  const width = x(k + 1) - x(k) - 2;
  const drawLine = (/** @type {string} */ text, /** @type {number} */ line) =>
    svg("text", { x: x(k) + width / 2, y: TIMES + 18 + 14 * line, "text-anchor": "middle" }, fitted(text, width - 2, `11px ${data.theme.sans}`));
  return svg("g", { class: "operation write", onclick: () => data.reveal(event) }, svg("title", {}, write.join(" ")),
    svg("rect", { x: x(k), y: TIMES + 4, width, height: WRITES - 10, rx: 4 }), write.map(drawLine));
}

/** @param {Bar} bar @param {number} top @param {string} kind @param {Canvas} canvas @param {number} height */
function drawBar({ start, end, text, event, caption, colour }, top, kind, { x, right, data }, height = BAR) {
  const width = Math.max(4, x(end) - x(start) - 2);
  const isWrong = event && data.stepsAt(event).some(({ wrong }) => wrong);
  const room = kind === "fault" ? right - x(start) : width;
  return svg("g", { class: `${kind}${isWrong ? " wrong" : ""}`, style: colour && `--phase: ${data.theme.phase(colour)}`, onclick: event && (() => data.reveal(event)) },
    svg("title", {}, [event, caption, text].filter(Boolean).join(": ")),
    svg("rect", { x: x(start), y: top, width, height, rx: 4 }),
    svg("text", { x: x(start) + 6, y: top + height / 2 + 4 }, fitted(text, room - 8, `700 12px ${data.theme.sans}`)),
    caption && svg("text", { class: "caption", x: x(start) + 3, y: top - 4 }, fitted(caption, width - 2, `10.5px ${data.theme.sans}`)));
}
