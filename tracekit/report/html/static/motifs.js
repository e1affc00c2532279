// @ts-check
// Communication patterns, recognized by shape alone. Each function returns the events that take part in its pattern.

import { EventSet } from "./event_set.js";
import { inTurns, pause } from "./packing.js";

/** @typedef {import("./events.js").Events} Events */

/** The receives of the messages that an event sent. @param {Events} events @param {number} event */
function receives({ departure, sibling, received }, event) {
  const matches = [];
  for (let k = departure[event]; k >= 0; k = sibling[k]) matches.push(received[k]);
  return matches;
}

/** The sends of the messages that an event received. @param {Events} events @param {number} event */
function sends({ arrival, received, sent }, event) {
  const matches = [];
  for (let k = arrival[event]; k >= 0 && received[k] === event; k++) matches.push(sent[k]);
  return matches;
}

/** A message and its reply, which the receiver sends before it sends or receives anything else. @param {Events} events */
async function request(events) {
  const { sent, received, process, index, lanes, arrival, departure, marks } = events;
  const matches = new EventSet(events.count);
  await inTurns(sent.length, (k) => {
    const later = lanes[process[received[k]]].subarray(index[received[k]]);
    const next = later.find((event, i) => departure[event] >= 0 || marks.lost.has(event) || (i > 0 && arrival[event] >= 0));
    if (next === undefined || !events.complete(received[k], next)) return;
    const reply = receives(events, next).find((event) => process[event] === process[sent[k]]);
    if (reply !== undefined) for (const event of [sent[k], received[k], next, reply]) matches.add(event);
  });
  return matches;
}

/**
 * Consecutive messages between one process and at least two others, with none in the opposite direction in between.
 * @param {Events} events @param {typeof sends} others @param {Int32Array} opposite
 */
async function fan(events, others, opposite) {
  const matches = new EventSet(events.count);
  for (const lane of events.lanes) {
    /** @type {number[][]} */
    let row = [];
    const close = () => {
      if (row.some(([, other]) => events.process[other] !== events.process[row[0][1]])) for (const event of row.flat()) matches.add(event);
      row = [];
    };
    await inTurns(lane.length, (k) => {
      const event = lane[k];
      if (row.length && (opposite[event] >= 0 || !events.complete(row[0][0], event))) close();
      for (const other of others(events, event)) row.push([event, other]);
    });
    close();
    await pause();
  }
  return matches;
}

/** @type {Map<string, (events: Events) => Promise<EventSet>>} */
export const MOTIFS = new Map([
  ["request", request],
  ["broadcast", (events) => fan(events, receives, events.arrival)],
  ["gather", (events) => fan(events, sends, events.departure)],
]);
