// @ts-check
// The horizontal position of events: by time, or by order, with equal steps.

import { INFO, INVOKE, search } from "./events.js";

/** @typedef {import("./events.js").Events} Events */
/** @typedef {{from: number, to: number, first: number, end: number}} Fold a range that is drawn compressed, with the events in [first, end) */

const NEAR = 16; // columns on either side of a step that are never folded
const NARROW = 5; // the width of a fold, in columns

export class Axis {
  /** @type {Map<number, {view: string, counts: number[]}>} */
  #histograms = new Map();

  /** @param {string} name @param {Float64Array} x of each event @param {Fold[]} [folds] */
  constructor(name, x, folds = []) {
    this.name = name;
    this.x = x;
    this.folds = folds;
    /** The running maximum of `x`. It never decreases, even if clocks go back. */
    this.reach = x;
    this.back = 0;
    let [reach, first] = [x, x[0] ?? 0];
    for (let i = 1; i < x.length; i++) {
      if (x[i] >= reach[i - 1]) continue;
      if (reach === x) reach = this.reach = x.slice();
      reach[i] = reach[i - 1];
      first = Math.min(first, x[i]);
      this.back = Math.max(this.back, reach[i] - x[i]);
    }
    this.first = first;
    this.last = x.length ? this.reach[x.length - 1] : 1;
  }

  /**
   * The range of indexes in a lane that holds all its events within a window.
   * @param {Uint32Array} lane @param {number} from @param {number} to @returns {[number, number]}
   */
  within(lane, from, to) {
    return [this.place(lane, from), this.place(lane, to + this.back + Number.EPSILON * Math.abs(to))];
  }

  /** The index in a lane of the first event at or after an axis value. @param {Uint32Array} lane @param {number} value @param {number} low where to begin */
  place(lane, value, low = 0) {
    let high = lane.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.reach[lane[middle]] < value) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /**
   * How many events of a process precede an axis value in the whole run. Interpolates between landmarks.
   * @param {Events} events @param {number} process @param {number} value
   */
  before(events, process, value) {
    const lane = events.lanes[process];
    const next = search(lane, search(this.reach, value)); // faster than `place`, whose steps all miss the cache
    if (!events.part || !next || next === lane.length) return events.rank(process, next);
    const [from, to, known] = [this.reach[lane[next - 1]], this.reach[lane[next]], events.rank(process, next - 1) + 1];
    return known + ((value - from) / (to - from)) * (events.rank(process, next) - known);
  }

  /**
   * How many events a process has in each of some equal bins. It is remembered, since moving the cursor keeps the view.
   * @param {Events} events @param {number} process @param {number} from @param {number} width @param {number} bins
   */
  histogram(events, process, from, width, bins) {
    const view = [from, width, bins].join();
    const known = this.#histograms.get(process);
    if (known?.view === view) return known.counts;
    const ends = Array.from({ length: bins + 1 }, (_, k) => this.before(events, process, from + k * width));
    const counts = ends.slice(1).map((end, k) => end - ends[k]);
    this.#histograms.set(process, { view, counts });
    return counts;
  }

  /** The first event at or after an axis value. @param {number} value */
  event(value) {
    return Math.min(search(this.reach, value), this.x.length - 1);
  }
}

/** @param {Events} events */
export function timeAxis(events) {
  return new Axis("time", events.time instanceof Float64Array ? events.time : new Float64Array(events.time));
}

/**
 * The order axis. Each event is to the right of its causes and of events with earlier times. Events in one column are
 * concurrent. Long gaps between the steps of a story are folded.
 * @param {Events} events @param {number[]} [steps]
 */
export function orderAxis(events, steps = []) {
  const { count, process, kind, time, sent, arrival, received, guesses } = events;
  const x = new Float64Array(count);
  const last = new Float64Array(events.processes.length).fill(-1);
  const pause = count > 1 ? (12 * (time[count - 1] - time[0])) / count : Infinity;
  const nearStep = new Uint8Array(count + 1);
  for (const step of steps) nearStep[step] = nearStep[step + 1] = 1;
  const place = events.part?.place;
  let column = 0;
  let call = -1; // the last invocation or response
  for (let i = 0; i < count; i++) {
    let least = last[process[i]] + 1;
    for (let k = arrival[i]; k >= 0 && received[k] === i; k++) least = Math.max(least, x[sent[k]] + 1);
    if (guesses.sendOf(i) >= 0) least = Math.max(least, x[guesses.sendOf(i)] + 1);
    if (place) column = place[i]; // one column per event, including those that the page lacks
    else if (i && time[i] - time[i - 1] > pause) column += 1.5;
    else if (i && nearStep[i] && time[i] > time[i - 1]) column += 1; // otherwise it would appear under another event's time
    if (kind[i] >= INVOKE && kind[i] <= INFO) { // operations overlap in the diagram only if they overlapped in time
      if (call >= 0 && time[i] > time[call]) least = Math.max(least, x[call] + 1);
      call = i;
    }
    column = Math.max(column, least);
    x[i] = column;
    last[process[i]] = column;
  }
  return new Axis("order", x, spread(x, fold(x, steps), steps));
}

/**
 * An axis with one column for each of some events, from 0 on. Those between two of them share the space there.
 * @param {number} count of all events @param {number[]} kept in ascending order
 */
export function storyAxis(count, kept) {
  const x = new Float64Array(count);
  const last = kept.length - 1;
  for (let i = 0; i < kept[0]; i++) x[i] = i - kept[0];
  for (let k = 0; k < last; k++) {
    for (let i = kept[k]; i < kept[k + 1]; i++) x[i] = k + (i - kept[k]) / (kept[k + 1] - kept[k]);
  }
  for (let i = kept[last]; i < count; i++) x[i] = last + i - kept[last];
  return new Axis("order", x);
}

/** Makes room on either side of each step, so that neighboring steps can be told apart. @param {Float64Array} x @param {Fold[]} folds @param {number[]} steps */
function spread(x, folds, steps) {
  const columns = [...new Set(steps.map((event) => x[event]))].sort((a, b) => a - b);
  if (columns.length < 2) return folds;
  const room = (columns[columns.length - 1] - columns[0]) / Math.max(20, 3 * columns.length);
  const moved = (/** @type {number} */ value) => {
    const before = search(columns, value);
    return value + room * (2 * before + Number(columns[before] === value));
  };
  for (let i = 0; i < x.length; i++) x[i] = moved(x[i]);
  return folds.map((gap) => ({ ...gap, from: moved(gap.from), to: moved(gap.to) }));
}

/** Compresses the long gaps between steps, in place. @param {Float64Array} x @param {number[]} steps */
function fold(x, steps) {
  const at = [...new Set(steps)].sort((a, b) => a - b).map((event) => x[event]);
  /** @type {Fold[]} */
  const folds = [];
  let saved = 0;
  let i = 0;
  for (let k = 1; k < at.length; k++) {
    const [from, to] = [at[k - 1] + NEAR, at[k] - NEAR];
    if (to - from < 4 * NEAR) continue;
    for (; i < x.length && x[i] <= from; i++) x[i] -= saved;
    const begin = i;
    for (; i < x.length && x[i] < to; i++) x[i] = from - saved + ((x[i] - from) / (to - from)) * NARROW;
    folds.push({ from: from - saved, to: from - saved + NARROW, first: begin, end: i });
    saved += to - from - NARROW;
  }
  if (saved) for (; i < x.length; i++) x[i] -= saved;
  return folds;
}
