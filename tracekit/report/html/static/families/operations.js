// @ts-check
// Linearizability: the operations on one object, an order that explains all but the wrong one, and the object's resulting states.

import { BADGE_WIDTH, drawBadge } from "../badge.js";
import { el, plural, shortened, svg, traced, widthOf } from "../dom.js";
import { FAIL, INVOKE, OK } from "../events.js";
import { legend } from "../legend.js";

/**
 * @typedef {{client: string, text: string, event: string, start: number | null, end: number | null, point: number | null, skipped: number, wrong: boolean}} Operation
 * @typedef {{object: string, wanted: string | null, total: number, holds?: boolean, operations: Operation[], states: {value: string, from: number, to: number}[]}} Moment
 */

const [BAR, LINE, TOP, STEP] = [22, 15, 34, 16];
const STRIP = 17; // the height of a folded row
const MAX_PADDING = 40;
const HELP = "Time runs to the right, not to scale. The values and the ticks show one order that explains every response except the marked one.";

/**
 * @typedef {import("../badge.js").Story & {width: number, height: number, theme: any, events: any, proven: boolean, isUnfolded: boolean,
 *   choose: (event: string) => void, drawFoldButton: (count: number) => HTMLElement}} Data
 * @typedef {{client: string, bars: ReturnType<typeof placeBars>, isFolded: boolean}} Row
 */

/** @param {Moment} given @param {Data} data */
export function draw(given, data) {
  const moment = fromZero(given);
  const { operations, states } = moment;
  const notes = [
    states.length > 0 && "The values are those of one order that explains the other responses.",
    moment.total > operations.length && `${operations.length} of ${plural(moment.total, "operation")} are shown.`];
  return el("figure", { class: "leading", "data-tab": "History", "data-help": HELP },
    el("figcaption", {}, "What happened to ", traced(moment.object), el("span", {}, [describeStarts(operations, data), ...notes].filter(Boolean).join(" "))),
    drawHistory(moment, data));
}

/** Says so if the starts of the calls are assumed. @param {Operation[]} operations @param {Data} data */
export function describeStarts(operations, { events }) {
  const isUnstarted = operations.some(({ event }) => [OK, FAIL].includes(events.kind[events.find(event)]) && !events.partner.has(events.find(event)));
  return isUnstarted && !events.part && "Only responses were recorded, so the start of each call is assumed.";
}

/** Returns the drawing and its legend. If the history holds, a line leads through the points. @param {Moment} moment @param {Data} data */
export function drawHistory(moment, data) {
  const { theme, events, stepsAt } = data;
  const { operations, states, holds = false } = moment;
  const clients = [...new Set(operations.map((operation) => operation.client))].sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
  const font = `12px ${theme.sans}`;
  const left = 20 + Math.min(150, Math.max(...["value", ...clients].map((name) => widthOf(shortened(name, 18), `600 12px ${theme.mono}`))));
  const width = Math.max(data.width, left + 200, left + STEP * 1.5 * operations.length);
  const right = width - 10;
  const { x, gaps } = scale(operations, left, right, holds);
  const inStory = new Set(operations.filter(({ wrong, event }) => holds || wrong || stepsAt(event).length).map(({ client }) => client));
  const others = clients.filter((client) => !inStory.has(client));
  const unfolded = [...clients.filter((client) => inStory.has(client)), ...others].flatMap((client) => {
    const own = operations.filter((operation) => operation.client === client);
    return (holds ? splitIntoTracks(own) : [own]).map((track) => ({ client, bars: placeBars(track, x, left, right, font, moment), isFolded: false }));
  });
  const [top, limit] = [states.length ? TOP : 0, data.height - 22];
  const allFit = unfolded.reduce((sum, row) => sum + measureRow(row), top) <= limit;
  const unplaced = unfolded.map((row) => ({ ...row, isFolded: !allFit && !inStory.has(row.client) && !data.isUnfolded }));
  const { rows, height } = stackRows(unplaced, top, limit);
  const picture = svg("svg", { width, height: height + 22, viewBox: `0 0 ${width} ${height + 22}`, class: "operations" },
    gaps.map((gap) => svg("g", { class: "gap" }, svg("title", {}, `${plural(gap.skipped, "more operation")} started here`), svg("rect", { x: gap.from, y: 0, width: gap.to - gap.from, height: height + 20 }),
      svg("text", { x: (gap.from + gap.to) / 2, y: height + 16, "text-anchor": "middle" }, `+${gap.skipped}`))),
    states.length > 0 && svg("text", { class: "name", x: 4, y: 20 }, "value"),
    states.map((state, k) => {
      const [from, to] = [x(state.from), k + 1 < states.length ? Math.min(x(state.to), x(states[k + 1].from)) : right];
      const text = shortened(state.value, 24);
      return svg("g", { class: "state", style: `--phase: ${theme.phase(k + 1)}` }, svg("title", {}, state.value),
        svg("rect", { x: from, y: 4, width: Math.max(1, to - from - 2), height: 24, rx: 4 }),
        widthOf(text, `600 ${font}`) + 6 < to - from && svg("text", { x: (from + to) / 2, y: 20, "text-anchor": "middle" }, text));
    }),
    rows.map(({ client, y, isFolded }) => svg("g", { class: isFolded && "folded" }, svg("line", { x1: left, x2: width, y1: y, y2: y }), svg("text", { class: "name", x: 4, y: y + 4 }, shortened(client, 18)))),
    rows.map(({ bars, y }) => bars.filter(({ operation }) => operation.wrong).map(({ from, to }) =>
      svg("rect", { class: "limit", x: from, y: 0, width: states.length ? Math.max(4, to - from) : 4, height: states.length ? y : height }))),
    holds && drawOrder(rows, x),
    rows.map((row) => svg("g", { class: row.isFolded && "folded" }, row.bars.map((placed) => bar(placed, row, x, data.choose)))),
    rows.map((row) => drawBadges(row, data)));
  const symbols = [holds ? "order" : "wrong", operations.some(({ end }) => end !== null) && "operation", operations.some(({ end }) => end === null) && "open", operations.some(({ point }) => point !== null) && "point"];
  const held = operations.some(({ event }) => events.kind[events.find(event)] < INVOKE); // the bars of a lock are not calls
  const key = legend(symbols, { open: "still open", ...(held && { operation: "from start to end" }), ...(!data.proven && { wrong: "may break the rule" }) });
  if (others.length && !allFit) key.append(el("li", {}, data.drawFoldButton(others.length)));
  return [picture, key];
}

/** Puts a client's calls that overlap into different rows, so that each point has one bar. @param {Operation[]} operations */
function splitIntoTracks(operations) {
  /** @type {Operation[][]} */
  const tracks = [];
  for (const operation of [...operations].sort((a, b) => (a.start ?? -1) - (b.start ?? -1))) {
    const free = tracks.find((track) => (track[track.length - 1].end ?? Infinity) < (operation.start ?? -1));
    if (free) free.push(operation);
    else tracks.push([operation]);
  }
  return tracks;
}

/** Draws a line from each point to the next. @param {(Row & {y: number})[]} rows @param {(time: number) => number} x */
function drawOrder(rows, x) {
  const points = rows.flatMap(({ bars, y }) => bars.flatMap(({ operation: { point } }) => (point === null ? [] : [[x(point), y]])));
  return svg("polyline", { class: "order", points: points.sort(([a], [b]) => a - b).join(" ") });
}

/** The least height of a row. @param {Row} row */
function measureRow({ bars, isFolded }) {
  const lines = bars.flatMap(({ labels }) => labels.map(({ line }) => line));
  return isFolded ? STRIP : LINE * Math.max(...lines) + BAR + 8;
}

/** Gives each row its place. The unfolded ones share the spare height. @param {Row[]} unplaced @param {number} top @param {number} limit */
function stackRows(unplaced, top, limit) {
  const needs = unplaced.map(measureRow);
  const spare = needs.reduce((rest, need) => rest - need, limit - top);
  const unfolded = unplaced.filter(({ isFolded }) => !isFolded).length;
  const padding = Math.max(0, Math.min(MAX_PADDING, spare / unfolded / 2));
  let height = top;
  const rows = unplaced.map((row, k) => {
    height += row.isFolded ? STRIP : needs[k] + 2 * padding;
    return { ...row, y: height - (row.isFolded ? STRIP / 2 : padding + BAR / 2 + 4) };
  });
  return { rows, height };
}

/** Numbers a row's steps, each at its own end of its bar. @param {Row & {y: number}} row @param {Data} data */
function drawBadges({ bars, y }, { events, stepsAt }) {
  const wanted = bars.flatMap(({ operation, from, to }) => stepsAt(operation.event).map((step) => {
    const isResponse = events.partner.has(step.event) ? events.partner.get(step.event) < step.event : operation.point !== null;
    return { step, x: isResponse ? to : from };
  }));
  let free = 0;
  return wanted.sort((a, b) => a.x - b.x).map(({ step, x }) => {
    const place = Math.max(free, x);
    free = place + BADGE_WIDTH;
    return drawBadge(step, place, y);
  });
}

/** Counts times from the first one. Nanoseconds since 1970 arrive as strings, because a double cannot tell them apart. @param {Moment} moment @returns {Moment} */
function fromZero(moment) {
  const origin = BigInt(moment.operations.flatMap(({ start, end }) => [start, end]).find((at) => at !== null) ?? 0);
  const since = (/** @type {any} */ at) => (at === null ? at : Number(BigInt(at) - origin));
  return { ...moment, operations: moment.operations.map((o) => ({ ...o, start: since(o.start), end: since(o.end), point: since(o.point) })),
    states: moment.states.map((state) => ({ ...state, from: since(state.from), to: since(state.to) })) };
}

/**
 * Places one client's bars and their labels. Line 0 is inside the bars, and higher lines are stacked above them.
 * @param {Operation[]} operations @param {(time: number) => number} x @param {number} left @param {number} right @param {string} font @param {Moment} moment
 */
function placeBars(operations, x, left, right, font, { wanted, states }) {
  /** The spans that labels take on each line. @type {number[][][]} */
  const taken = [];
  const bars = operations.map((operation) => ({ operation, from: x(operation.start ?? -Infinity), to: operation.end === null ? right : x(operation.end) }));
  return bars.map((placed) => {
    const { operation, from, to } = placed;
    const during = states.filter((state) => state.to > (operation.start ?? -Infinity) && state.from < (operation.end ?? Infinity));
    const never = operation.wrong && wanted !== null && during.length > 0 && during.every((state) => state.value !== wanted);
    const covered = bars.some((other) => other !== placed && other.from < to && other.to > from);
    const labels = [shortened(operation.text, 40), ...(never ? [`the value was never ${shortened(wanted, 24)} here`] : [])].map((text, k) => {
      const wide = widthOf(text, operation.wrong ? `700 ${font}` : font);
      const start = Math.max(left, Math.min(right - wide, (from + to - wide) / 2));
      let line = !k && !covered && wide + 22 < to - from ? 0 : 1;
      while (taken[line]?.some(([a, b]) => start < b + 8 && a < start + wide + 8)) line++;
      (taken[line] ??= []).push([start, start + wide]);
      return { text, line, x: start + wide / 2 };
    });
    return { ...placed, labels };
  });
}

/** @param {ReturnType<typeof placeBars>[0]} placed @param {Row & {y: number}} row @param {(time: number) => number} x @param {(event: string) => void} choose */
function bar({ operation, from, to, labels }, { y, isFolded }, x, choose) {
  const height = isFolded ? STRIP - 4 : BAR;
  const inside = labels[0].line === 0;
  return svg("g", { class: `operation${operation.wrong ? " wrong" : ""}${operation.end === null ? " open" : ""}`, onclick: () => choose(operation.event) },
    svg("title", {}, `${operation.client}: ${operation.text}`),
    svg("rect", { x: from, y: y - height / 2, width: Math.max(4, to - from), height, rx: 4 }),
    operation.point !== null && [-1, 1].map((side) => svg("line", { class: "point", x1: x(operation.point ?? 0), x2: x(operation.point ?? 0), y1: y + side * (inside ? height / 3 : 0), y2: y + side * (height / 2 + 2) })),
    labels.filter(({ line }) => !isFolded || line === 0).map((label) => svg("text", { x: label.x, y: label.line ? y - BAR / 2 + 10 - LINE * label.line : y + 4, "text-anchor": "middle" }, label.text)));
}

/** A scale with equal steps between the times at which operations start or end. Omitted operations get a narrow gap.
 * @param {Operation[]} operations @param {number} left @param {number} right @param {boolean} spacesPoints whether their points get steps too */
function scale(operations, left, right, spacesPoints) {
  const times = [...new Set(operations.flatMap((o) => [o.start, o.end, spacesPoints ? o.point : null]).filter((at) => at !== null))].sort((a, b) => a - b);
  const skips = new Map(operations.filter((o) => o.skipped && o.start !== null).map((o) => [o.start, o.skipped]));
  const steps = times.length + 1 + skips.size;
  const step = (right - left) / steps;
  let place = left;
  /** @type {{from: number, to: number, skipped: number}[]} */
  const gaps = [];
  const places = times.map((at) => {
    const skipped = skips.get(at);
    if (skipped) gaps.push({ from: place + 0.6 * step, to: place + 1.4 * step, skipped });
    place += skipped ? 2 * step : step;
    return place;
  });
  const x = (/** @type {number} */ at) => {
    const k = times.findIndex((other) => other >= at);
    if (k < 0) return right;
    if (k === 0) return times[0] === at ? places[0] : left;
    return places[k - 1] + ((at - times[k - 1]) / (times[k] - times[k - 1])) * (places[k] - places[k - 1]);
  };
  return { x, gaps };
}
