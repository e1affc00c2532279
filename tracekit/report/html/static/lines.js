// @ts-check
// The pane with the original lines of a run. It follows the cursor, and choosing a line moves the cursor.

import { cursorOn, lastEvent } from "./cursor.js";
import { el, number, plural, traced } from "./dom.js";
import { search } from "./events.js";
import { Lines } from "./lines_data.js";
import { RowList } from "./lines_list.js";
import { findLines } from "./lines_search.js";

/**
 * @typedef {import("./cursor.js").Cursor} Cursor
 * @typedef {object} Host
 * @property {(event: number) => void} pick selects an event and moves the cursor to it
 * @property {(event: number) => void} moveTo
 * @property {(event: number) => void} point
 * @property {(name: string) => void} [visit] goes to an event that the page lacks; only set if there is a server
 */

/** A row is a line's index. The gap before a line is that index minus `GAP`, so that rows stay sorted. */
const GAP = 0.5;
const NOWHERE = cursorOn(new Int32Array(0));
const FETCH_DELAY_MS = 200;

export class LinesPane {
  /** The lines that are listed when nothing is searched. @type {Lines | null} */
  #held = null;
  /** @type {import("./lines_search.js").Result | null} */
  #result = null;
  /** @type {number[]} */
  #rows = [];
  /** @type {Cursor} */
  #cursor = NOWHERE;
  /** The last event before the cursor, or -1. */
  #reached = -1;
  /** The row that the user chose, which stays current while the cursor is at this event. */
  #chosen = { row: -1, event: -1 };
  #query = "";
  #command = "";
  #problem = "";
  #fetchTimer = 0;
  /** @type {Promise<Lines | null>} */
  #loading = Promise.resolve(null);

  /** @param {Host} host */
  constructor(host) {
    this.host = host;
    this.status = el("p", { class: "lines-status muted" });
    this.list = new RowList("Log lines", {
      draw: (row) => this.#drawRow(row),
      side: (row) => this.#findSide(this.#rows[row]) ?? "",
      step: (row) => this.#choose(row, false),
      activate: (row) => this.#choose(row, true),
    });
    this.list.root.addEventListener("pointerleave", () => host.point(-1));
    this.root = el("section", { class: "lines-pane", "aria-label": "Original lines" }, this.status, this.list.root);
  }

  /** The lines that the rows refer to. */
  get #lines() {
    return /** @type {Lines} */ (this.#result?.lines ?? this.#held);
  }

  /** The events of the lines that match the last search. */
  get matchingEvents() {
    return this.#result?.lines.eventsOf(this.#result.matches) ?? [];
  }

  /** @param {any} packed see `page.schema.json` @param {any} run */
  async load(packed, run) {
    // The old lines and the old cursor refer to other events.
    this.#held = null;
    this.#result = null;
    this.follow(NOWHERE);
    this.#listRows();
    this.#command = run.show;
    const loading = packed ? Lines.open(packed, run.events) : Promise.resolve(null);
    this.#loading = loading;
    const lines = await loading;
    if (loading !== this.#loading) return;
    this.#held = lines;
    await this.search(this.#query);
  }

  /** Highlights the cursor's line and scrolls to it. @param {Cursor} cursor */
  follow(cursor) {
    this.#cursor = cursor;
    clearTimeout(this.#fetchTimer);
    const lines = this.#lines;
    if (!lines) return;
    this.#reached = lastEvent(lines.events, cursor);
    if (this.#chosen.row >= 0 && this.#chosen.event === cursor.event) {
      this.#setCurrent(this.#chosen.row);
      return;
    }
    this.#chosen.row = -1;
    const own = lines.lineOf(cursor.event);
    const near = lines.lineNear(this.#reached);
    const isHeld = lines.lineOf(this.#reached) >= 0;
    const row = search(this.#rows, isHeld ? near : near - GAP);
    this.list.current = this.#rows[row] === own ? row : -1;
    this.list.reveal(row);
    if (this.host.visit && this.#reached >= 0 && this.#rows[row] === near - GAP) {
      const name = lines.events.name(this.#reached);
      this.#fetchTimer = setTimeout(() => this.#fetch("event", name), FETCH_DELAY_MS);
    }
  }

  /**
   * Lists only the lines that match, or all for an empty query.
   * @param {string} query @returns {Promise<{lines: number, events: number[]}>}
   */
  async search(query) {
    this.#query = query;
    await this.#loading;
    const held = this.#held;
    if (!held) return { lines: 0, events: [] };
    const askServer = Boolean(this.host.visit) && held.missing > 0;
    const result = query.trim() ? await findLines(held, query.trim(), askServer) : null;
    if (query === this.#query && held === this.#held) {
      this.#result = result;
      this.#listRows();
      requestAnimationFrame(() => this.#scrollToMark()); // By then, a hidden pane has been shown.
    }
    if (!result) return { lines: held.count, events: [] };
    return { lines: result.total, events: result.lines.eventsOf(result.matches) };
  }

  #listRows() {
    const lines = this.#lines;
    this.#chosen.row = -1;
    this.#rows = this.#result?.matches ?? listWithGaps(lines);
    this.list.reset(this.#rows.length);
    if (!lines) {
      this.list.reveal(0);
      return;
    }
    this.root.style.setProperty("--gutter", `${measureGutter(lines)}ch`);
    this.#describe();
    this.follow(this.#cursor);
  }

  /** Scrolls sideways if the matches are beyond the right edge. */
  #scrollToMark() {
    const { root } = this.list;
    root.scrollLeft = 0;
    const mark = root.querySelector("[aria-selected=false] mark");
    const beyond = mark ? mark.getBoundingClientRect().right - root.getBoundingClientRect().right : 0;
    if (beyond > 0) root.scrollLeft = beyond + root.clientWidth / 4;
  }

  /** @param {number} row */
  #setCurrent(row) {
    this.list.current = row;
    this.list.reveal(row);
  }

  /** Moves the cursor to a row. @param {number} row @param {boolean} select also select its event, or load its gap */
  #choose(row, select) {
    const lines = this.#lines;
    const line = this.#rows[row];
    const isGap = !Number.isInteger(line);
    const event = isGap ? -1 : lines.anchorOf(line);
    this.#chosen = { row, event: event >= 0 ? event : this.#cursor.event };
    this.#setCurrent(row);
    if (event >= 0) {
      if (select && lines.eventOf(line) >= 0) this.host.pick(event);
      else this.host.moveTo(event);
    } else if (select && this.host.visit) {
      if (isGap) this.#loadGap(line + GAP);
      else this.#visit(line);
    }
  }

  /** Goes to a line whose event only the server has. @param {number} line */
  async #visit(line) {
    const place = this.#lines.columns.place[line];
    const around = await Lines.fetch([["place", String(place)]], this.#lines.events);
    const name = around?.packed.names[around.columns.place.indexOf(place)];
    if (name) this.host.visit?.(name);
  }

  /** Loads the lines at which the list breaks off. @param {number} next the line after the gap */
  async #loadGap(next) {
    const { place } = this.#lines.columns;
    const wanted = next > 0 ? place[next - 1] + 1 : (place[0] ?? 1) - 1;
    if (!(await this.#fetch("place", String(wanted)))) return;
    const row = search(this.#rows, search(this.#lines.columns.place, wanted));
    this.#chosen = { row, event: this.#cursor.event };
    this.#setCurrent(row);
  }

  /** Replaces the lines with those around an event or a place. @param {string} kind @param {string} value */
  async #fetch(kind, value) {
    const held = this.#held;
    const timer = this.#fetchTimer;
    const lines = held && (await Lines.fetch([[kind, value]], held.events));
    if (!held || held !== this.#held || timer !== this.#fetchTimer || this.#result) return false;
    this.#problem = lines ? "" : "The server has stopped, so no more lines can be loaded.";
    this.#held = lines ?? held;
    this.#listRows();
    clearTimeout(this.#fetchTimer); // The cursor may be in a gap now, but it has not moved.
    return Boolean(lines);
  }

  /** @param {number} row */
  #drawRow(row) {
    const lines = this.#lines;
    const line = this.#rows[row];
    if (!Number.isInteger(line)) {
      const missing = plural(lines.gapBefore(line + GAP), "line");
      const reason = this.host.visit ? "not loaded. Click or press Enter for more." : "left out";
      return el("div", { class: "lines-gap" }, `⋯ ${missing} ${reason}`);
    }
    const file = lines.fileOf(line);
    const suffix = `:${lines.columns.number[line]}`;
    const gutter = el("span", { class: "lines-gutter", title: file + suffix }, traced(file), suffix);
    const text = el("span", { class: "lines-text" }, markMatches(lines.texts[line], this.#result?.marks));
    const element = el("div", { class: "lines-row" }, gutter, text);
    element.classList.toggle("unused", !lines.columns.used[line]);
    element.addEventListener("pointerenter", () => this.host.point(lines.eventOf(line)));
    return element;
  }

  /** Whether a line is "before" or "after" the cursor, or null if that is not known. @param {number} line */
  #findSide(line) {
    const lines = this.#lines;
    const { events } = lines;
    const { cut } = this.#cursor;
    if (!cut.length || !Number.isInteger(line) || !lines.isPlaced(line)) return null;
    const event = lines.eventOf(line);
    if (event >= 0) {
      const passed = cut[events.process[event]];
      if (passed < 0) return null; // The cut does not cross this lane.
      return events.index[event] < passed ? "before" : "after";
    }
    const anchor = lines.columns.anchor[line];
    if (this.#reached < 0 || anchor >= events.place(this.#reached)) return "after";
    // The line has no lane, so it is only known to be before the cut if all earlier events are.
    const isPassed = events.lanes.every((lane, p) => cut[p] >= lane.length || events.place(lane[cut[p]]) > anchor);
    return isPassed ? "before" : null;
  }

  /** Says what is listed, what is left out, and how to get it. */
  #describe() {
    const lines = this.#lines;
    const result = this.#result;
    const { total, withheld, notes } = lines.packed;
    const searched = lines === this.#held ? lines.count : total;
    const verb = result?.total === 1 ? "matches" : "match";
    const heading = result ? `${number(result.total)} of ${plural(searched, "line")} ${verb}` : plural(total, "line");
    /** @type {any[]} */
    const parts = [];
    if (result && result.total > result.matches.length) {
      parts.push(`The first ${number(result.matches.length)} are listed.`);
    }
    if (withheld) {
      const option = el("code", {}, "analyze --report-lines all");
      parts.push([`Left out for privacy: ${plural(withheld, "unused line")}. Use `, option, "."]);
    }
    if (lines.missing && !this.host.visit) {
      const command = el("code", {}, `${this.#command} --browser`);
      parts.push([`Left out for size: ${plural(lines.missing, "line")}. Run `, command, "."]);
    }
    if (lines.columns.used.includes(0)) parts.push("Unused lines are dimmed.");
    const sentences = [...parts, ...notes, this.#problem].filter(Boolean);
    this.status.replaceChildren(el("b", {}, heading), el("span", {}, sentences.map((sentence) => [" ", sentence])));
  }
}

/** @param {Lines | null} lines */
function listWithGaps(lines) {
  if (!lines) return [];
  const rows = [];
  for (let line = 0; line <= lines.count; line++) {
    if (lines.gapBefore(line)) rows.push(line - GAP);
    if (line < lines.count) rows.push(line);
  }
  return rows;
}

/** How many characters `file:line` may take. @param {Lines} lines */
function measureGutter({ packed }) {
  const longestName = Math.max(0, ...packed.files.map((/** @type {string} */ name) => name.length));
  return longestName + `:${packed.number.origin + packed.number.top}`.length;
}

/** @param {string} text @param {RegExp | null | undefined} marks has one group, around the whole match */
function markMatches(text, marks) {
  if (!marks) return text;
  return text.split(marks).map((piece, index) => (index % 2 ? el("mark", {}, piece) : piece));
}
