// @ts-check
// Cuts: how far each process has progressed. The messages that cross a cut show whether it is consistent.

import { arrow } from "./drawing.js";
import { search } from "./events.js";

/** @typedef {import("./events.js").Events} Events @typedef {Int32Array} Cut how many events of each process it contains, or -1 if unknown */

/** The cut at an axis value. @param {Events} events @param {import("./axis.js").Axis} axis @param {number} value @returns {Cut} */
export function cutAt(events, axis, value) {
  return Int32Array.from(events.lanes, (lane) => axis.place(lane, value));
}

/** The cut that contains the given number of events of each named process. @param {Events} events @param {Record<string, number>} counts @returns {Cut} */
export function cutOf({ processes, part, start }, counts) {
  return Int32Array.from(processes, (name, p) => {
    if (!Object.hasOwn(counts, name)) return -1;
    return part ? search(part.rank.subarray(start[p], start[p + 1]), counts[name]) : counts[name];
  });
}

/**
 * The messages that cross a cut, as indexes into `received`: those in flight, and impossible ones (received but not yet sent).
 * @param {Events} events @param {Cut} cut @param {Pick<Set<number>, "has">} ignored sends that are not part of the state, such as markers
 */
export function crossing({ sent, received, process, index, marks }, cut, ignored) {
  const inside = (/** @type {number} */ event) => index[event] < cut[process[event]];
  const [inFlight, impossible] = [/** @type {number[]} */ ([]), /** @type {number[]} */ ([])];
  for (let k = 0; k < sent.length; k++) {
    if (cut[process[sent[k]]] < 0 || cut[process[received[k]]] < 0 || ignored.has(sent[k])) continue;
    const [before, after] = [inside(sent[k]), inside(received[k])];
    if (before && !after) inFlight.push(k);
    else if (after && !before) impossible.push(k);
  }
  const lost = [...marks.lost].filter((event) => inside(event) && !ignored.has(event)).length;
  return { inFlight, impossible, lost };
}

/** Where the cut crosses a lane: halfway between the last event inside it and the next, or at the view's edge. @param {any} scene @param {number} process @param {Cut} cut */
export function passes(scene, process, cut) {
  const lane = scene.events.lanes[process];
  const at = cut[process];
  const before = at ? scene.x(lane[at - 1]) : scene.left - 6;
  const x = at < lane.length ? (before + scene.x(lane[at])) / 2 : Math.max(before + 12, scene.right);
  return Math.min(scene.right + 4, Math.max(scene.left - 4, x));
}

/** The corners of the cut's line. It runs straight from lane to lane, since a message could seem to cross a step.
 * @param {import("./drawing.js").Scene} scene @param {Cut} cut @returns {[number, number][]} */
function traceCut(scene, cut) {
  const lanes = scene.lanes.filter(({ process }) => cut[process] >= 0);
  return lanes.flatMap((lane, k) => {
    const x = passes(scene, lane.process, cut);
    return [[x, k ? lane.middle : lane.top], [x, k + 1 < lanes.length ? lane.wire : lane.top + lane.height]];
  });
}

/** Keeps labels off the cut and the first messages that cross it, where possible. @param {any} scene @param {Cut} cut @param {ReturnType<typeof crossing>} messages */
export function reserveCut(scene, cut, { inFlight, impossible }) {
  const { events, labels } = scene;
  const corners = traceCut(scene, cut);
  corners.slice(1).forEach((corner, k) => labels.avoid(...corners[k], ...corner));
  for (const k of [...impossible, ...inFlight].slice(0, 20)) {
    labels.avoid(...[events.sent[k], events.received[k]].flatMap((event) => [scene.x(event), scene.lane.get(events.process[event])?.wire ?? 0]));
  }
}

/** @param {any} scene @param {Cut} cut @param {ReturnType<typeof crossing>} messages */
export function drawCut(scene, cut, { inFlight, impossible }) {
  const { pen, colours, events, lanes } = scene;
  const corners = traceCut(scene, cut);
  scene.legend.add("cut");
  if (impossible.length) scene.legend.add("impossible");
  if (inFlight.length) scene.legend.add("inFlight");
  pen.fillStyle = colours.focus;
  pen.globalAlpha = 0.09;
  pen.beginPath();
  for (const corner of corners) pen.lineTo(...corner);
  for (const [, y] of corners.toReversed()) pen.lineTo(0, y);
  pen.fill();
  pen.globalAlpha = 1;
  for (const [messages, colour, width] of [[inFlight, colours.holds, 1.8], [impossible, colours.violated, 2.6]]) {
    pen.strokeStyle = pen.fillStyle = colour;
    pen.lineWidth = width;
    for (const k of messages.slice(0, 2000)) {
      const [from, to] = [scene.lane.get(events.process[events.sent[k]]), scene.lane.get(events.process[events.received[k]])];
      const [x1, x2] = [scene.x(events.sent[k]), scene.x(events.received[k])];
      if (!from || !to || Math.max(x1, x2) < scene.left || Math.min(x1, x2) > scene.right) continue;
      if (messages === inFlight && scene.types.isHidden(events.sent[k])) continue;
      arrow(pen, x1, from.wire, x2, to.wire, true, 11);
    }
  }
  pen.strokeStyle = pen.fillStyle = colours.focus;
  pen.lineWidth = 2.5;
  pen.beginPath();
  for (const corner of corners) pen.lineTo(...corner);
  pen.stroke();
  for (const lane of lanes) if (cut[lane.process] >= 0) pen.fillRect(passes(scene, lane.process, cut) - 3.5, lane.middle - 7, 7, 14);
}
