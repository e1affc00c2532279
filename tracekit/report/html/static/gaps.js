// @ts-check
// Ranges of the view whose events are not drawn individually: folds of the axis, and the parts of a large run that the page lacks.

import { search } from "./events.js";

/** @typedef {import("./events.js").Events} Events @typedef {import("./axis.js").Fold & {missing?: boolean}} Gap */

const OPEN = 3; // a fold opens at this many pixels per event

/**
 * The gaps in a window, from left to right.
 * @param {Events} events @param {import("./axis.js").Axis} axis @param {number} from @param {number} to @param {number} scale pixels per axis unit
 */
export function gapsIn(events, axis, from, to, scale) {
  /** @type {Gap[]} */
  const gaps = axis.folds.filter((fold) => (fold.to - fold.from) * scale < OPEN * (fold.end - fold.first));
  const ends = events.part ? [-1, ...events.part.stretches, events.count] : [];
  for (let k = 0; k < ends.length; k += 2) {
    const [before, after] = [Math.max(0, ends[k]), Math.min(events.count - 1, ends[k + 1])];
    if (!events.complete(before, after)) gaps.push({ from: axis.reach[before], to: axis.reach[after], first: ends[k] + 1, end: ends[k + 1], missing: true });
  }
  return gaps.filter((gap) => gap.to > from && gap.from < to).sort((a, b) => a.first - b.first);
}

/** The events in a lane's index range that are outside every gap, in pieces. @param {Uint32Array} lane @param {number[]} span @param {Gap[]} gaps */
export function outsideGaps(lane, [low, high], gaps) {
  const pieces = [];
  for (const gap of gaps) {
    pieces.push(lane.subarray(low, Math.min(high, search(lane, gap.first))));
    low = Math.max(low, search(lane, gap.end));
  }
  return [...pieces, lane.subarray(low, high)];
}

/** @param {import("./drawing.js").Scene} s */
export function drawGaps(s) {
  const { pen, colours, events } = s;
  pen.font = `10.5px ${colours.sans}`;
  for (const gap of s.gaps) {
    const [begin, end] = [Math.max(s.left, s.at(gap.from)), Math.min(s.right, s.at(gap.to))];
    pen.fillStyle = colours.panel;
    pen.globalAlpha = gap.missing ? 0.45 : 0.85;
    pen.fillRect(begin, 0, end - begin, s.height);
    pen.globalAlpha = 1;
    pen.fillStyle = colours.muted;
    const text = gap.missing ? "density only" : `··· ${(events.place(gap.end) - events.place(gap.first)).toLocaleString("en-US")} events ···`;
    const wide = pen.measureText(text).width;
    if (!gap.missing || wide < end - begin) s.labels.write([text], [[(begin + end - wide) / 2, 1], [(begin + end - wide) / 2, s.height - 12]], 11);
    if (!gap.missing) s.labels.take({ x: begin, y: 0, width: end - begin, height: s.height });
  }
}
