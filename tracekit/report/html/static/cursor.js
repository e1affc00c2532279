// @ts-check
// The cursor: the global state that every panel shows. It lies just after an event, or on any cut.

import { cutOf } from "./cut.js";
import { search } from "./events.js";

/**
 * @typedef {import("./events.js").Events} Events
 * @typedef {import("./cut.js").Cut} Cut
 * @typedef {{event: number, cut: Cut, since: number, before: Cut}} Cursor
 *   Changes are marked against `before`, which is the cut after the event `since`. On a free cut, both events are -1.
 */

/** The cut of all events up to this one. It is consistent, because events are numbered in causal order.
 * @param {Events} events @param {number} event */
function cutAfter(events, event) {
  return Int32Array.from(events.lanes, (lane) => search(lane, event + 1));
}

/** @param {Events} events @param {number} event @param {number} since @returns {Cursor} */
export function cursorAt(events, event, since = event - 1) {
  return { event, cut: cutAfter(events, event), since, before: cutAfter(events, since) };
}

/** @param {Cut} cut @param {Cut} before @returns {Cursor} */
export function cursorOn(cut, before = cut) {
  return { event: -1, cut, since: -1, before };
}

/** The last event before the cursor, or -1. @param {Events} events @param {Cursor} cursor */
export function lastEvent(events, cursor) {
  return events.lanes.reduce((last, lane, process) => Math.max(last, lane[cursor.cut[process] - 1] ?? -1), -1);
}

/** Whether a page with part of a run lacks the events around this one. @param {Events} events @param {number} event */
export function isInGap({ part, count }, event) {
  if (!part || event < 0 || event === count - 1) return false;
  const bound = search(part.stretches, event);
  return bound % 2 === 0 && part.stretches[bound] !== event;
}

/** In a gap, only the state of the event's own process is known. @param {Events} events @param {Cursor} cursor @returns {Cursor} */
export function withoutGaps(events, cursor) {
  const keepKnown = (/** @type {Cut} */ cut, /** @type {number} */ event) => {
    if (!isInGap(events, event)) return cut;
    return cut.map((count, process) => (process === events.process[event] ? count : -1));
  };
  const cut = keepKnown(cursor.cut, cursor.event);
  const isComparable = cut === cursor.cut && !isInGap(events, cursor.since);
  return isComparable ? cursor : { ...cursor, cut, before: cut, since: cursor.event - 1 };
}

/** The cursor as parameters of a URL. @param {Events} events @param {Cursor} cursor @returns {[string, string][]} */
export function writeCursor(events, { event, cut, since }) {
  if (event < 0) {
    const counts = Array.from(cut, (count, process) => (count > 0 ? events.rank(process, count - 1) + 1 : count));
    return [["cut", counts.join(".")]];
  }
  if (since === event - 1 || since < 0) return [["at", events.name(event)]];
  return [["at", events.name(event)], ["since", events.name(since)]];
}

/** The cursor that a URL names, or null. @param {Events} events @param {URLSearchParams} view */
export function readCursor(events, view) {
  const event = events.find(view.get("at") ?? "");
  const since = events.find(view.get("since") ?? "");
  if (event >= 0) return cursorAt(events, event, since >= 0 ? since : event - 1);

  const counts = view.get("cut")?.split(".").map(Number);
  if (counts?.length !== events.processes.length || !counts.every(Number.isInteger)) return null;
  const known = events.processes.map((name, process) => [name, counts[process]]).filter((_, k) => counts[k] >= 0);
  const cut = cutOf(events, Object.fromEntries(known));
  return cursorOn(cut.map((count, process) => Math.min(count, events.lanes[process].length)));
}

/** Draws the cursor as a line across the lanes, with a grip on top. @param {any} scene @param {number} event */
export function drawCursor(scene, event) {
  const { pen } = scene;
  const x = scene.x(event);
  if (x < scene.left - 4 || x > scene.right + 4) return;
  pen.fillStyle = scene.colours.focus;
  pen.fillRect(x - 0.75, 0, 1.5, scene.height);
  pen.beginPath();
  pen.moveTo(x - 6, -3);
  pen.lineTo(x + 6, -3);
  pen.lineTo(x, 6);
  pen.fill();
}
