// @ts-check
// The state of every process at a cut, looked up in the changes that `states.py` packs.
// A *place* is an event's position in program order, so the events of one process are a range of places.

import { search } from "./events.js";
import { integers, pause, readable } from "./packing.js";

/**
 * @typedef {import("./events.js").Events} Events
 * @typedef {import("./cut.js").Cut} Cut
 * @typedef {import("./packing.js").Numbers} Numbers
 * @typedef {(at: number) => string | null} Values
 * @typedef {Awaited<ReturnType<typeof openState>>} State
 * @typedef {Awaited<ReturnType<typeof openTable>>} Table
 * @typedef {Awaited<ReturnType<typeof openLogs>>} Logs
 */

export const UNKNOWN = "?";
export const NOTHING = "–";
export const ALL_KEYS = 0;
/** How many assignments near the cursor are searched for keys, in each process. */
const NEARBY = 2000;

/** The assignments of one variable. */
export class Series {
  /** @param {any} packed @param {Events} events */
  static async open(packed, events) {
    const places = await integers(packed.places);
    const keys = packed.keys && await integers(packed.keys);
    const values = await openValues(packed.values, events, places);
    await pause();
    return new Series(packed, events, places, keys, values);
  }

  /** @param {any} packed @param {Events} events @param {Numbers} places @param {Numbers | null} keys @param {Values} values */
  constructor(packed, events, places, keys, values) {
    this.name = packed.name;
    this.initially = packed.initially;
    this.events = events;
    this.places = places;
    this.keys = keys;
    this.values = values;
    this.withKey = keys && groupByKey(keys, packed.keys.origin + packed.keys.top);
  }

  /** The variable's value, as text. @param {Cut} cut @param {number} process @param {number} key @returns {string} */
  read(cut, process, key = ALL_KEYS) {
    if (cut[process] < 0) return UNKNOWN;
    const end = this.#count(process, cut[process]);
    const last = Math.max(this.#lastBefore(end, key), this.#lastBefore(end, ALL_KEYS));
    if (last < this.#count(process, 0)) return this.initially;
    return this.values(last) ?? UNKNOWN;
  }

  /** The last event before the cut that assigns it, and the first one after. @param {Cut} cut @param {number} process */
  neighbors(cut, process) {
    const end = this.#count(process, cut[process]);
    return [end - 1, end].map((at) => this.events.ordered[this.places[at]]);
  }

  /**
   * The keys that a process assigned last before a cut, or assigns first after it, each with its event.
   * @param {Cut} cut @param {number} process @param {-1 | 1} direction @param {number} most
   */
  nearbyKeys(cut, process, direction, most) {
    /** @type {Map<number, number>} */
    const found = new Map();
    const middle = this.#count(process, Math.max(0, cut[process]));
    const low = Math.max(middle - NEARBY, this.#count(process, 0));
    const high = Math.min(middle + NEARBY, this.#count(process + 1, 0));
    for (let at = direction < 0 ? middle - 1 : middle; at >= low && at < high && found.size < most; at += direction) {
      const key = this.keys?.[at] ?? ALL_KEYS;
      if (key !== ALL_KEYS && !found.has(key)) found.set(key, this.events.ordered[this.places[at]]);
    }
    return found;
  }

  /** How many assignments come before a process's event with this index. @param {number} process @param {number} index */
  #count(process, index) {
    return search(this.places, this.events.start[process] + index);
  }

  /** @param {number} end @param {number} key */
  #lastBefore(end, key) {
    if (!this.withKey) return end - 1;
    const assignments = this.withKey(key);
    return assignments[search(assignments, end) - 1] ?? -1;
  }
}

/** The items of a collection, each from one event to another. */
export class Lifetimes {
  /** @param {any} packed @param {Events} events */
  static async open(packed, events) {
    const [owner, begin, length] = await Promise.all([packed.owner, packed.begin, packed.length].map(integers));
    const phrases = [];
    for (const phrase of packed.label) phrases.push({ ...phrase, values: await openValues(phrase.values, events, begin) });
    await pause();
    return new Lifetimes(packed.name, events, { owner, begin, length }, phrases);
  }

  /** @param {string} name @param {Events} events @param {Record<string, Numbers>} columns
   * @param {{before: string, values: Values, after: string}[]} phrases */
  constructor(name, events, { owner, begin, length }, phrases) {
    this.name = name;
    this.events = events;
    this.owner = owner;
    this.begin = begin;
    /** How many places later each item ends, at its owner; 0 if it never does. */
    this.length = length;
    this.phrases = phrases;
  }

  /** The items that each process has at a cut. O(items). @param {Cut} cut @returns {Map<number, number[]>} */
  read(cut) {
    const { owner, begin, length } = this;
    const { start } = this.events;
    const reached = cut.map((count, process) => start[process] + count);
    const items = new Map();
    for (let process = 0; process < cut.length; process++) {
      const begun = search(begin, reached[process]);
      for (let item = search(begin, start[process]); item < begun; item++) {
        if (length[item] && begin[item] + length[item] < reached[owner[item]]) continue;
        if (!items.has(owner[item])) items.set(owner[item], []);
        items.get(owner[item]).push(item);
      }
    }
    return items;
  }

  /** @param {number} item */
  label(item) {
    const present = this.phrases.filter(({ values }) => values(item) !== null);
    return present.map(({ before, values, after }) => before + values(item) + after).join(" ") || UNKNOWN;
  }

  /** Calls a function with every event that adds or removes an item. @param {(event: number) => void} visit */
  forEachChange(visit) {
    const { ordered } = this.events;
    for (let item = 0; item < this.begin.length; item++) {
      visit(ordered[this.begin[item]]);
      visit(ordered[this.begin[item] + this.length[item]]);
    }
  }
}

/** @param {any} packed @param {Events} events with their fields unpacked */
export async function openState(packed, events) {
  const tables = [];
  const omitted = [...packed.omitted];
  const isOmitted = (/** @type {any} */ series) => events.packed.omitted.includes(series.values.field);
  for (const table of packed.tables) {
    omitted.push(...table.series.filter(isOmitted).map((/** @type {any} */ series) => series.name));
    const series = table.series.filter((/** @type {any} */ one) => !isOmitted(one));
    tables.push(await openTable({ ...table, series }, events));
  }
  const down = await Series.open(packed.down, events);
  return { events, tables, down, omitted, caveats: packed.caveats, components: packed.components };
}

/**
 * The next or previous event that changes the state. Clocks count only if there is nothing else.
 * @param {State} state @param {number} event @param {-1 | 1} direction @returns {number} -1 if there is none
 */
export function findChange({ events, tables, down }, event, direction) {
  let distance = Infinity;
  const consider = (/** @type {number} */ other) => {
    const away = (other - event) * direction;
    if (away > 0 && away < distance) distance = away;
  };
  const cut = Int32Array.from(events.lanes, (lane) => search(lane, direction > 0 ? event + 1 : event));
  for (const table of tables.filter(({ background }) => !background || tables.length === 1)) {
    for (const series of [down, ...table.assigned]) {
      for (const process of table.processes) series.neighbors(cut, process).forEach(consider);
    }
    for (const lifetimes of table.lifetimes) lifetimes.forEachChange(consider);
  }
  return distance < Infinity ? event + direction * distance : -1;
}

/** @param {any} packed @param {Events} events */
async function openTable(packed, events) {
  const series = [];
  for (const one of packed.series) series.push(await Series.open(one, events));
  const lifetimes = [];
  for (const one of packed.lifetimes) lifetimes.push(await Lifetimes.open(one, events));
  const logs = packed.logs ? await openLogs(packed.logs, events) : null;
  const nameOf = await readable(packed.keys.names);
  const names = [""].concat(Array.from({ length: packed.keys.names.count }, (_, at) => nameOf(at)));
  return {
    title: String(packed.title),
    processes: /** @type {number[]} */ (packed.processes),
    background: Boolean(packed.background),
    keys: { field: packed.keys.field, word: packed.keys.word, shown: packed.keys.shown, names },
    assigned: logs ? [...series, logs.last] : series,
    series,
    lifetimes,
    logs,
  };
}

/** @param {any} packed @param {Events} events */
async function openLogs(packed, events) {
  return {
    shift: Number(packed.shift),
    parent: await integers(packed.parent),
    index: await integers(packed.index),
    term: await integers(packed.term),
    previousRun: await integers(packed.previousRun),
    command: packed.command ? await openValues(packed.command, events, new Uint8Array()) : () => null,
    last: await Series.open(packed.last, events),
    floor: await Series.open(packed.floor, events),
    committed: await Series.open(packed.committed, events),
    isSure: await Series.open(packed.isSure, events),
  };
}

/** @param {any} packed @param {Events} events @param {Numbers} places @returns {Promise<Values>} */
async function openValues(packed, events, places) {
  const absent = await integers(packed.absent);
  const cell = packed.cells && await readable(packed.cells);
  return (at) => {
    const skipped = search(absent, at);
    if (absent[skipped] === at) return null;
    const value = cell ? cell(at - skipped) : events.value(packed.field, events.ordered[places[at]]);
    if (value === null) return "(left out)"; // the field did not fit into the page
    return value || "none";
  };
}

/** A counting sort. Returns a function that gives the positions of a key. @param {Numbers} keys @param {number} largest */
function groupByKey(keys, largest) {
  const start = new Uint32Array(largest + 2);
  for (let at = 0; at < keys.length; at++) start[keys[at] + 1]++;
  for (let key = 0; key <= largest; key++) start[key + 1] += start[key];
  const next = start.slice();
  const sorted = new Uint32Array(keys.length);
  for (let at = 0; at < keys.length; at++) sorted[next[keys[at]]++] = at;
  return (/** @type {number} */ key) => (key > largest ? [] : sorted.subarray(start[key], start[key + 1]));
}
