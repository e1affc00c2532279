// @ts-check
// Where the user is in a run: the cursor, the step of the story, and the selected events. Every move goes through here.

import { cursorAt, cursorOn, readCursor, writeCursor } from "./cursor.js";
import { search } from "./events.js";
import { cone } from "./order.js";

/** @typedef {import("./cursor.js").Cursor} Cursor */

export class Navigation {
  cursor = cursorOn(new Int32Array());
  /** The selected step of the story, or -1. */
  step = -1;
  /** The selected event with its past and future. @type {import("./order.js").Cone | null} */
  cone = null;
  /** An event to compare with it, or -1. */
  second = -1;
  /** Whether the cursor has left the story. */
  isRoaming = false;
  /** Whether a cursor at an event is drawn as a cut. */
  showsCut = false;

  /** @param {import("./report.js").Report} report */
  constructor(report) {
    this.report = report;
  }

  /** @returns {import("./events.js").Events} */
  get #events() {
    return this.report.run.events;
  }

  get #viewport() {
    return /** @type {import("./viewport.js").Viewport} */ (this.report.viewport);
  }

  /** @returns {import("./drawing.js").Step[]} */
  get #steps() {
    return this.report.finding.steps;
  }

  /** Goes to the place that a URL names. @param {URLSearchParams} view */
  restore(view) {
    const events = this.#events;
    const selected = events.find(view.get("e") ?? "");
    this.#selectStep((parseInt(view.get("step") ?? "", 10) || 0) - 1);
    this.#select(selected, events.find(view.get("and") ?? ""));
    const cursor = readCursor(events, view) ?? (selected >= 0 ? cursorAt(events, selected) : null);
    this.showsCut = false;
    this.isRoaming = cursor !== null;
    this.#setCursor(cursor ?? this.#findImpliedCursor());
  }

  /** Brings the cursor to where the open tab starts, unless the user has placed it. */
  followTab() {
    if (!this.isRoaming) this.#setCursor(this.#findImpliedCursor());
  }

  /** Adds the place to a URL. @param {URLSearchParams} view */
  save(view) {
    const events = this.#events;
    if (this.step >= 0) view.set("step", String(this.step + 1));
    if (this.cone) view.set("e", events.name(this.cone.event));
    if (this.second >= 0) view.set("and", events.name(this.second));
    const cursor = writeCursor(events, this.cursor);
    if (cursor.join() === writeCursor(events, this.#findImpliedCursor()).join()) return;
    for (const [name, value] of cursor) view.set(name, value);
  }

  /** Moves the cursor away from the selected step and events. @param {Cursor} cursor */
  roam(cursor) {
    this.#select(-1);
    if (this.step >= 0) this.#selectStep(-1);
    this.isRoaming = true;
    this.#setCursor(cursor);
  }

  /** @param {import("./cut.js").Cut} cut */
  moveToCut(cut) {
    if (cut.join() !== this.cursor.cut.join()) this.roam(cursorOn(cut, this.cursor.cut));
  }

  /** @param {number} event @param {number} [since] the event after which changes are marked */
  moveTo(event, since) {
    if (!this.report.finding || !this.#events.count) return;
    const target = Math.max(0, Math.min(this.#events.count - 1, event));
    this.#viewport.reveal(target); // first, because it measures the page
    this.roam(cursorAt(this.#events, target, since));
  }

  /** Zooms to an event, or to a period with the cursor at its end. @param {number} start @param {number} end */
  visit(start, end) {
    this.report.showLanes();
    this.#viewport.around(start, end);
    if (start < end) this.moveTo(end, start);
    else if (this.cone?.event !== end) this.choose(end);
  }

  /** Moves the cursor to a step of the story, or with -1 to the finding as a whole. @param {number} step */
  goTo(step) {
    this.#select(-1);
    this.#selectStep(step);
    this.isRoaming = false;
    this.#setCursor(this.#findImpliedCursor());
    if (this.step >= 0) this.#viewport.reveal(this.cursor.event);
    this.report.items[this.step]?.scrollIntoView({ block: "nearest" });
    this.report.changed();
  }

  /** Takes one step: through the story, or through the events once the cursor has left it. @param {-1 | 1} direction */
  advance(direction) {
    if (this.isRoaming || !this.#steps.length) this.report.dock.step(direction);
    else if (this.step < 0 && direction < 0) this.goTo(Infinity);
    else this.goTo(Math.max(0, this.step + direction));
  }

  /** Clears the selection, and returns the cursor to the story if there is one. */
  reset() {
    if (this.isRoaming && this.#steps.length) this.goTo(this.step);
    else this.choose(-1);
  }

  /** Selects or deselects an event, or selects a second one. @param {number} event @param {boolean} isSecond */
  choose(event, isSecond = false) {
    if (event >= 0) this.#viewport.reveal(event);
    if (isSecond && this.cone && event >= 0) this.#select(this.cone.event, event);
    else this.#select(this.cone?.event === event ? -1 : event);
    const movesCursor = event >= 0 && this.second < 0;
    this.isRoaming ||= movesCursor;
    this.#setCursor(movesCursor ? cursorAt(this.#events, event) : this.cursor);
    if (this.report.why.firstChild) this.report.why.scrollIntoView({ block: "nearest" });
    this.report.changed();
  }

  /** Selects an event by name, and zooms in far enough to see it. @param {string} name */
  pick(name) {
    const event = this.#events.find(name);
    if (event >= 0) this.#viewport.reveal(event, true);
    this.choose(event);
  }

  /**
   * Selects the next event of the same process, or the nearest one in the lane above or below.
   * @param {number} along @param {number} across
   */
  walk(along, across) {
    const events = this.#events;
    const from = this.#findCursorInView() ?? this.#viewport.seen()[0];
    const lanes = this.#viewport.scene?.lanes.map((/** @type {any} */ lane) => lane.process) ?? [];
    const own = events.lanes[lanes[lanes.indexOf(events.process[from]) + across]];
    if (!own?.length) return;
    const next = across ? own[Math.min(search(own, from), own.length - 1)] : own[events.index[from] + along];
    if (next !== undefined && next !== this.cone?.event) this.choose(next);
  }

  /** Switches between a cursor and a cut. If it is out of view, it moves to the middle. */
  toggleCut() {
    const viewport = this.#viewport;
    const [from, to] = viewport.window;
    this.showsCut = viewport.cursor >= 0;
    if (this.#findCursorInView() === undefined) this.moveTo(viewport.axis.event((from + to) / 2));
    else this.report.showCursor();
  }

  /** @param {Cursor} cursor */
  #setCursor(cursor) {
    this.cursor = cursor;
    this.report.dock.pause();
    this.report.showCursor();
  }

  /** @param {number} step */
  #selectStep(step) {
    this.step = Math.max(-1, Math.min(this.#steps.length - 1, step));
    this.report.showStep();
  }

  /** @param {number} event @param {number} second */
  #select(event, second = -1) {
    this.cone = event < 0 ? null : cone(this.#events, event);
    this.second = second;
    this.report.showSelection();
  }

  /** Where the cursor is unless it was moved by itself: at the selected event or step, the finding, in the lanes' first view, or at the end. */
  #findImpliedCursor() {
    const { given, finding, frame } = this.report;
    const selected = this.cone ?? this.#steps[this.step];
    if (!selected && given) return cursorOn(given.cut);
    const event = (selected ?? this.#steps.at(finding.culprit))?.event;
    const inLanes = frame.view === "lanes" ? this.#viewport.stretch?.cursor : undefined;
    return cursorAt(this.#events, event ?? inLanes ?? this.#events.count - 1);
  }

  /** The cursor's event, if it is in view and is not just at the end of the run. */
  #findCursorInView() {
    const [first, last] = this.#viewport.seen();
    const { event } = this.cursor;
    const isPlaced = this.isRoaming || this.#steps.length || this.#viewport.stretch;
    return isPlaced && first <= event && event <= last ? event : undefined;
  }
}
