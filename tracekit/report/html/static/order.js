// @ts-check
// Happens-before over the whole run. One pass over the messages is enough, because they are in causal order.

import { FAULT, search } from "./events.js";

/** @typedef {import("./events.js").Events} Events */

/** After this many messages, a pass stops if it already has all events that the remaining ones could add. */
const BATCH = 16;

/** Lanes without messages do not count. @param {Events} events @param {(lane: Uint32Array, p: number) => boolean} test */
function inEveryLane({ lanes, hasMessages }, test) {
  return lanes.every((lane, p) => !hasMessages[p] || test(lane, p));
}

/**
 * How many events of each process happen before an event, counting the event itself.
 * @param {Events} events @param {number} event
 */
export function past(events, event) {
  const { process, index, received, sent } = events;
  const known = new Uint32Array(events.processes.length);
  known[process[event]] = index[event] + 1;
  for (let k = search(received, event + 1) - 1; k >= 0; k--) {
    const to = received[k];
    if (k % BATCH === 0 && inEveryLane(events, (lane, p) => (lane[known[p]] ?? Infinity) > to)) break;
    if (index[to] >= known[process[to]]) continue;
    const from = sent[k];
    if (index[from] >= known[process[from]]) known[process[from]] = index[from] + 1;
  }
  return known;
}

/**
 * For each process, the index of its first event in the future of an event, counting the event itself. If there is none,
 * the process's number of events.
 * @param {Events} events @param {number} event
 */
export function future(events, event) {
  const { process, index, received, sent, lanes } = events;
  const first = Uint32Array.from(lanes, (lane) => lane.length);
  first[process[event]] = index[event];
  for (let k = search(received, event); k < received.length; k++) {
    if (k % BATCH === 0 && inEveryLane(events, (lane, p) => (lane[first[p] - 1] ?? -1) < received[k])) break;
    const from = sent[k];
    if (from < event || index[from] < first[process[from]]) continue;
    const to = received[k];
    if (index[to] < first[process[to]]) first[process[to]] = index[to];
  }
  return first;
}

/**
 * An event's past and future, counted over the whole run. Faults are not part of the order. If the page has only
 * part of the run, the counts are lower bounds.
 * @param {Events} events @param {number} event
 */
export function cone(events, event) {
  if (events.kind[event] === FAULT) return null;
  const [before, after] = [past(events, event), future(events, event)];
  let [earlier, later, faults] = [-1, -1, 0];
  events.lanes.forEach((lane, p) => {
    earlier += before[p] && events.rank(p, before[p] - 1) + 1;
    later += events.rank(p, lane.length) - events.rank(p, after[p]);
    if (lane.length && events.kind[lane[0]] === FAULT) faults += events.rank(p, lane.length);
  });
  return { event, before, after, past: earlier, future: later, concurrent: events.place(events.count) - 1 - earlier - later - faults };
}

/** @typedef {NonNullable<ReturnType<typeof cone>>} Cone */

/** @param {Events} events @param {Cone} cone @param {number} other @returns {"self" | "past" | "future" | "concurrent" | "unknown"} */
export function relation(events, cone, other) {
  if (other === cone.event) return "self";
  const p = events.process[other];
  if (events.index[other] < cone.before[p]) return "past";
  if (events.index[other] >= cone.after[p]) return "future";
  const { unordered } = events.marks;
  return events.complete(cone.event, other) && !unordered.has(other) && !unordered.has(cone.event) ? "concurrent" : "unknown";
}

/**
 * The earliest chain of messages from one event to another, as indexes into `received`, or null if there is none.
 * @param {Events} events @param {number} first @param {number} second @returns {number[] | null}
 */
export function path(events, first, second) {
  const { process, index, received, sent } = events;
  if (process[first] === process[second]) return first <= second ? [] : null;
  /** The first message of a chain to reach each process. @type {Map<number, number>} */
  const by = new Map();
  const since = Uint32Array.from(events.lanes, (lane) => lane.length);
  since[process[first]] = index[first];
  for (let k = 0; k < received.length && received[k] <= second; k++) {
    const [from, to] = [sent[k], received[k]];
    if (index[from] < since[process[from]] || index[to] >= since[process[to]]) continue;
    since[process[to]] = index[to];
    by.set(process[to], k);
  }
  if (!by.has(process[second])) return null;
  const chain = [];
  for (let p = process[second]; p !== process[first]; p = process[sent[chain[0]]]) chain.unshift(/** @type {number} */ (by.get(p)));
  return chain;
}
