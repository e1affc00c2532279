// @ts-check
// The original lines as arrays (see `lines.py`). A line is identified by its index in them.

import { search } from "./events.js";
import { integers, pause, unpackedText } from "./packing.js";

const COLUMNS = ["place", "file", "number", "anchor", "used", "events", "owners"];

export class Lines {
  /** @param {any} packed @param {import("./events.js").Events} events @returns {Promise<Lines>} */
  static async open(packed, events) {
    /** @type {Record<string, import("./packing.js").Numbers>} */
    const columns = {};
    for (const name of COLUMNS) columns[name] = await integers(packed[name]);
    const texts = [];
    for (const block of packed.texts) {
      const text = await unpackedText(block);
      texts.push(...text.split("\n").slice(0, -1));
      await pause();
    }
    return new Lines(packed, events, columns, texts);
  }

  /**
   * Asks the server for lines. Returns null if it has stopped.
   * @param {string[][]} query @param {import("./events.js").Events} events
   */
  static async fetch(query, events) {
    try {
      const response = await fetch(`lines?${new URLSearchParams(query)}`);
      return await Lines.open(await response.json(), events);
    } catch {
      return null;
    }
  }

  /**
   * @param {any} packed @param {import("./events.js").Events} events
   * @param {Record<string, import("./packing.js").Numbers>} columns @param {string[]} texts
   */
  constructor(packed, events, columns, texts) {
    this.packed = packed;
    this.events = events;
    this.columns = columns;
    this.texts = texts;
    this.count = texts.length;
    /** How many of the run's lines are not among these. */
    this.missing = packed.total - this.count;
  }

  /** @param {number} line @returns {string} */
  fileOf(line) {
    return this.packed.files[this.columns.file[line]];
  }

  /** The page's event at a position of the whole run, or -1. @param {number} position */
  #eventAt(position) {
    const { part, count } = this.events;
    const event = part ? search(part.place, position) : position;
    return event < count && this.events.place(event) === position ? event : -1;
  }

  /** The line's last event, or else the last event before it. It is -1 if the page has none. @param {number} line */
  anchorOf(line) {
    return this.#eventAt(this.columns.anchor[line]);
  }

  /** The line's last event, or -1. @param {number} line */
  eventOf(line) {
    const event = this.anchorOf(line);
    return this.lineOf(event) === line ? event : -1;
  }

  /** The line that gave an event, or -1. @param {number} event */
  lineOf(event) {
    if (event < 0) return -1;
    const position = this.events.place(event);
    const link = search(this.columns.events, position);
    return this.columns.events[link] === position ? this.columns.owners[link] : -1;
  }

  /** All events of some lines, ascending. @param {number[]} lines */
  eventsOf(lines) {
    const isChosen = new Uint8Array(this.count);
    for (const line of lines) isChosen[line] = 1;
    const positions = this.columns.events.filter((_, link) => isChosen[this.columns.owners[link]]);
    return Array.from(positions, (position) => this.#eventAt(position)).filter((event) => event >= 0);
  }

  /** An event's own line, or else the first one after it, which may be `count`. @param {number} event */
  lineNear(event) {
    if (event < 0) return 0;
    const own = this.lineOf(event);
    return own >= 0 ? own : search(this.columns.anchor, this.events.place(event));
  }

  /** How many lines are missing just before this one. For `count`, those at the end. @param {number} line */
  gapBefore(line) {
    const { place } = this.columns;
    return (place[line] ?? this.packed.total) - (place[line - 1] ?? -1) - 1;
  }

  /** Whether it is known where in the run a line belongs. @param {number} line */
  isPlaced(line) {
    return this.columns.anchor[line] < this.events.place(this.events.count);
  }
}
