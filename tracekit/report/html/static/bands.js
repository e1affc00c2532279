// @ts-check
// Draws intervals as bands: terms, views and locks in the lanes, and faults in their victim's lane or in a row above the lanes.

import { shortened, visible } from "./dom.js";
import { search } from "./events.js";
import { Labels } from "./labels.js";

/** @typedef {import("./drawing.js").Scene} Scene @typedef {import("./layout.js").Lane} Lane */
/** @typedef {{what: string, process: string, start: number, end: number | null, kind: string}} Fault */

export const FAULT_ROW = 17;
const SUBDIVISIONS = 1000; // see holdings.py

/** Lists the processes that have a band between two events.
 * @param {{events: Scene["events"], phases: any, holdings: Record<string, Float64Array>[], faults: {spans: Fault[]}}} run @param {number} first @param {number} last @returns {number[]} */
export function listBandOwners({ events, phases, holdings, faults }, first, last) {
  const inPhase = [...events.processes.keys()].filter((process) => phases?.lanes[process].at[0] < last);
  const holders = holdings.flatMap(({ holder, start, end }) => [...holder.filter((_, k) => start[k] < last * SUBDIVISIONS && end[k] > first * SUBDIVISIONS)]);
  const hits = faults.spans.filter(({ process, start, end }) => process && start <= last && (end ?? last) > first);
  return [...inPhase, ...holders, ...hits.map(({ process }) => events.processes.indexOf(process))];
}

/** Draws terms or views: pale, or strong while the process leads. @param {Scene} s @param {any} phases @returns {() => void} draws the labels */
export function drawPhases(s, phases) {
  const { pen, colours } = s;
  /** @type {[string, boolean, number, number, Lane][]} */
  const named = [];
  for (const lane of s.lanes) {
    const { at, phase, leads } = phases.lanes[lane.process];
    const own = s.events.lanes[lane.process];
    const before = own[Math.max(0, /** @type {any} */ (s.spans.get(lane.process))[0] - 1)];
    for (let k = Math.max(0, search(at, before + 1) - 1); k < at.length; k++) {
      const begin = Math.max(s.left, s.x(at[k]));
      if (begin >= s.right) break;
      const end = k + 1 < at.length ? Math.min(s.right, s.x(at[k + 1])) : s.right;
      if (end <= s.left || phase[k] < 0) continue;
      if (leads[k]) s.legend.add("leader");
      pen.globalAlpha = leads[k] ? 0.36 : 0.1;
      pen.fillStyle = colours.phase(phase[k]);
      pen.fillRect(begin, lane.top + 2, end - begin, lane.height - 4);
      if (lane.height >= (leads[k] ? 15 : 22) && end - begin >= 34) named.push([`${leads[k] ? "leads " : ""}${phases.word} ${phase[k]}`, Boolean(leads[k]), begin, end, lane]);
    }
  }
  for (const [, , , , lane] of named) s.labels.headedLanes.add(lane.top);
  pen.globalAlpha = 1;
  return () => {
    pen.font = `10.5px ${colours.sans}`;
    for (const [text, leads, begin, end, lane] of named) {
      pen.fillStyle = leads ? colours.ink : colours.muted;
      if (pen.measureText(text).width + 8 < end - begin) s.labels.write([text], corners(s, lane, begin, end, text), 11);
    }
  };
}

/** Draws locks and leases, one color per lock. A band is pale if its end is unknown. @param {Scene} s @param {any[]} holdings @returns {() => void} draws the labels */
export function drawHoldings(s, holdings) {
  const { pen, colours } = s;
  const x = (/** @type {number} */ place) => {
    const [before, after] = [Math.floor(place / SUBDIVISIONS), Math.ceil(place / SUBDIVISIONS)];
    return after < s.events.count ? s.x(before) + (s.x(after) - s.x(before)) * (place / SUBDIVISIONS - before) : s.right;
  };
  const colour = new Map([...new Set(holdings.flatMap(({ locks }) => locks))].map((name, k) => [name, k + 1]));
  /** @type {[string, number, number, Lane][]} */
  const named = [];
  for (const { locks, lock, holder, start, end, open } of holdings) {
    const painted = [new Map(), new Map()]; // for strong and for pale bands: each lane's last lock and its right edge, so that bands do not overlap
    for (let k = 0; k < lock.length; k++) {
      const lane = s.lane.get(holder[k]);
      const [before, edge] = painted[open[k]].get(lane) ?? [];
      const [from, to] = [Math.max(before === lock[k] ? edge : s.left, x(start[k])), Math.min(s.right, x(end[k]))];
      if (!lane || to <= from) continue;
      s.legend.add("holding");
      pen.globalAlpha = open[k] ? 0.1 : 0.3;
      pen.fillStyle = colours.phase(colour.get(locks[lock[k]]) ?? 0);
      pen.fillRect(from, lane.top + 2, Math.max(1, to - from), lane.height - 4);
      painted[open[k]].set(lane, [lock[k], Math.max(from + 1, to)]);
      if (lane.height >= 15 && to - from >= 34) named.push([open[k] ? `acquired ${locks[lock[k]]}, end unknown` : `holds ${locks[lock[k]]}`, from, to, lane]);
    }
  }
  for (const [, , , lane] of named) s.labels.headedLanes.add(lane.top);
  pen.globalAlpha = 1;
  return () => {
    pen.font = `10.5px ${colours.sans}`;
    pen.fillStyle = colours.ink;
    for (const [words, from, to, lane] of named) {
      const text = visible(words);
      if (pen.measureText(text).width + 8 < to - from) s.labels.write([text], corners(s, lane, from, to, text), 11);
    }
  };
}

/** Candidate positions for a band's label. @param {Scene} s @param {Lane} lane @param {number} begin @param {number} end @param {string} text @returns {[number, number][]} */
function corners(s, lane, begin, end, text) {
  const [top, bottom, right] = [lane.top + 3, lane.top + lane.height - 14, end - 4 - s.pen.measureText(text).width];
  const below = lane.height < 34 ? bottom + 2.5 : bottom; // clear of the dots in a low lane
  const middle = Math.max(begin + 4, (begin + right) / 2);
  if (s.legend.has("density")) { // the bars leave only the top of the lane free
    const above = lane.height > 40 ? top : lane.top + 1.5;
    return [[begin + 4, above], [middle, above]];
  }
  return [[begin + 4, below], [begin + 4, top], [middle, below], [middle, top]];
}

/** @param {Scene} s @param {Fault[]} faults @returns {() => void} draws the labels */
export function drawFaults(s, faults) {
  const { pen, colours } = s;
  const lanes = new Map(s.lanes.map((lane) => [s.events.processes[lane.process], lane]));
  const seen = faults.map((fault) => ({ fault, lane: lanes.get(fault.process), begin: Math.max(s.left, s.x(fault.start)), end: Math.min(s.right, fault.end === null ? s.right : s.x(fault.end)) }))
    .filter(({ fault, lane, begin, end }) => begin <= end && (lane || !fault.process));
  pen.fillStyle = colours.fault;
  for (const { fault, lane, begin, end } of seen) {
    const width = Math.max(1, end - begin - 1);
    s.legend.add("fault");
    if (lane && (width > 20 || fault.start === fault.end)) s.labels.headedLanes.add(lane.top);
    pen.globalAlpha = fault.kind === "crash" || fault.start === fault.end ? 0.24 : 0.16;
    pen.fillRect(begin, lane ? lane.top + 2 : -FAULT_ROW, width, lane ? lane.height - 4 : FAULT_ROW - 1);
    pen.globalAlpha = 0.05;
    if (!lane) pen.fillRect(begin, 0, width, s.height);
  }
  pen.globalAlpha = 1;
  return () => {
    const row = new Labels(pen, { x: s.left, y: -FAULT_ROW, width: s.right - s.left, height: FAULT_ROW });
    pen.font = `10.5px ${colours.sans}`;
    pen.fillStyle = colours.ink;
    for (const { fault, lane, begin, end } of seen.sort((a, b) => b.end - b.begin - (a.end - a.begin)).slice(0, 40)) {
      const whole = fault.kind === "crash" ? "down" : shortened(fault.what.replace(/^fault\./, ""), 80);
      const mayOverhang = fault.start === fault.end || (lane && s.kept);
      const room = mayOverhang && seen.length < 20 ? s.right - begin : end - begin;
      const text = [whole, whole.split(":")[0]].find((words) => pen.measureText(words).width + 6 < room);
      if (text && lane) s.labels.write([text], corners(s, lane, begin, end, text), 11);
      else if (text) row.write([text], [[begin + 4, 3 - FAULT_ROW]], 11);
    }
  };
}
