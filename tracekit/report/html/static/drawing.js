// @ts-check
// Draws the visible part of a run: messages, operations and events, or their density.

import { drawArrow } from "./arrows.js";
import { FAULT, INFO, INTERNAL, INVOKE, RECEIVE, SEND } from "./events.js";
import { shortened, visible } from "./dom.js";
import { relation } from "./order.js";
import { storyMessages } from "./story.js";

/**
 * @typedef {import("./events.js").Events} Events
 * @typedef {import("./layout.js").Lane} Lane
 * @typedef {import("./labels.js").Labels} Labels
 * @typedef {{event: number, number: number, sign?: string, label: string, wrong: boolean, cause: boolean, serves?: boolean, message: [number, number] | null,
 *   arrow?: {from: number, read: boolean, wrong: boolean}}} Step
 * @typedef {{pen: CanvasRenderingContext2D, events: Events, lanes: Lane[], lane: Map<number, Lane>, left: number, right: number,
 *   height: number, from: number, to: number, x: (event: number) => number, at: (value: number) => number,
 *   spans: Map<number, [number, number]>, colors: import("./theme.js").Theme, labels: Labels, story: Step[],
 *   cone: import("./order.js").Cone | null, found: import("./event_set.js").EventSet | null, broken: string, gaps: import("./gaps.js").Gap[],
 *   kept: number[] | null, types: import("./arrows.js").MessageTypes, typesInView: Set<import("./arrows.js").MessageType>,
 *   laneOf: (event: number) => number, drawn: (lane: Lane) => number[], legend: Set<string>, bars: {event: number, x: number, y: number, width: number}[]}} Scene
 *   drawn: the events of a lane that are drawn one by one. Drawing adds the symbols that it uses to `legend`, and the operations to `bars`.
 */

const TAU = 2 * Math.PI;
const ONLY_A_HASH = /^is in state [\da-f]{4,}$/i;

/** Draws the density of events where there are too many to tell apart. @param {Scene} s @param {import("./axis.js").Axis} axis @param {(value: number) => boolean} [where] limits the axis values to draw */
export function drawDensity(s, axis, where) {
  const { pen, colours } = s;
  const step = 2;
  s.legend.add("density");
  const bars = Math.ceil((s.right - s.left) / step);
  const width = (s.to - s.from) / bars;
  for (const lane of s.lanes) {
    const all = axis.histogram(s.events, lane.process, s.from, width, bars);
    const counts = where ? all.map((count, k) => (where(s.from + (k + 0.5) * width) ? count : 0)) : all;
    const most = Math.max(4, ...counts);
    const bottom = Math.floor(lane.top + lane.height - (lane.height > 24 ? 2 : 1));
    const room = Math.floor(bottom - lane.top - measureHeadroom(s, lane));
    pen.globalAlpha = 0.6;
    pen.fillStyle = colours.muted;
    for (let k = 0; k < bars; k++) {
      const height = counts[k] && Math.max(1, Math.round((counts[k] / most) * room));
      if (height) pen.fillRect(Math.round(s.left) + k * step, bottom - height, step, height);
    }
    pen.globalAlpha = 1;
    if (lane.height > 40 && !where) s.labels.take({ x: s.left, y: lane.top + 17, width: s.right - s.left, height: lane.height - 18 });
  }
}

/** Returns the room above a lane's density bars, where bands have their labels. @param {Scene} s @param {Lane} lane */
function measureHeadroom(s, lane) {
  if (lane.height > 40) return 17;
  return s.labels.headedLanes.has(lane.top) ? 12.5 : 3;
}

/** The invocation of the operation that is under way at an index of a lane. @param {Events} events @param {number} process @param {number} index */
export function findOpenCall({ partner, lanes, kind }, process, index) {
  const earlier = lanes[process].subarray(Math.max(0, index - 500), index).findLast((event) => partner.has(event));
  return earlier !== undefined && kind[earlier] === INVOKE ? earlier : undefined;
}

/** The invocations of the operations in view: those that start or end there, and one that spans the view. @param {Scene} s @param {Lane} lane */
function operationsOf(s, lane) {
  const { partner } = s.events;
  const [low] = /** @type {[number, number]} */ (s.spans.get(lane.process));
  const ends = [findOpenCall(s.events, lane.process, low) ?? [], s.drawn(lane).filter((event) => partner.has(event))].flat();
  return new Set(ends.map((event) => Math.min(event, partner.get(event) ?? event)));
}

/**
 * Lays out the operations from invocation to response: either those of the story, or the others. One of the others that has
 * no room for its label is only a line.
 * @param {Scene} s @param {boolean} strong @returns {{draw: () => void, labelled: Set<number>}}
 */
export function placeOperations(s, strong) {
  const { pen, colours, events } = s;
  const inStory = new Set(s.story.flatMap((step) => [step.event, events.partner.get(step.event)]));
  const blamed = new Set(s.story.filter((step) => step.wrong).map((step) => step.event));
  const font = `${strong ? 700 : 400} ${strong ? 12.5 : 11.5}px ${colours.sans}`;
  const quiet = !strong && s.story.length > 0;
  pen.font = font;
  const placed = s.lanes.flatMap((lane) => [...operationsOf(s, lane)].filter((begin) => inStory.has(begin) === strong).map((begin) => {
    const end = events.partner.get(begin) ?? begin;
    const open = begin === end || events.kind[end] === INFO;
    const x = Math.max(s.left - 8, s.x(begin));
    const width = Math.min(s.right + 8, open ? s.right + 8 : s.x(end)) - x;
    const [text, height] = [shortened(events.operation(begin), 60), Math.min(20, lane.height - 4)];
    const wide = pen.measureText(text).width;
    const [above, below, inside] = [lane.middle - height / 2 - 14, lane.middle + height / 2 + 2, lane.middle - 6];
    // An operation that timed out stays open behind its client's later ones. Its label must end before they begin.
    const next = events.kind[end] === INFO ? events.lanes[lane.process][events.index[end] + 1] : undefined;
    const clear = next === undefined ? width : Math.min(width, s.x(next) - x);
    /** @type {[number, number][]} */
    const places = wide + 16 < clear ? [[x + (clear - wide) / 2, inside], [x + 14, inside], [x + clear - wide - 14, inside]] : [];
    if (strong || (lane.height >= 40 && !quiet)) places.push([x, above], [x, below], [x + width - wide, above], [x + width - wide, below]);
    const place = s.labels.place([text], places, 12, false) ?? s.labels.place([text], places, 12);
    if (strong) s.labels.avoid(x, lane.middle, x + width, lane.middle);
    s.bars.push({ event: end, x, y: lane.middle, width });
    s.legend.add(open ? "open" : "operation");
    return { begin, end, y: lane.middle, x, width, height: place || strong ? height : 3, open, text, place, wrong: blamed.has(begin) || blamed.has(end) };
  }));
  const draw = () => {
    for (const { x, y, width, height } of s.story.length ? [] : placed) s.labels.take({ x, y: y - height / 2, width, height }); // keeps the events' names off
    pen.globalAlpha = quiet ? 0.55 : 1;
    for (const { x, y, width, height, open, wrong } of placed) {
      pen.fillStyle = colours.select;
      pen.strokeStyle = wrong ? s.broken : colours.lineStrong;
      pen.lineWidth = wrong ? 2 : 1;
      pen.setLineDash(open ? [4, 3] : []);
      pen.beginPath();
      pen.roundRect(x, y - height / 2, Math.max(3, width), height, 4);
      if (!open) pen.fill();
      pen.stroke();
    }
    pen.setLineDash([]);
    Object.assign(pen, { font, globalAlpha: 1 });
    for (const { text, place, wrong } of placed) {
      pen.fillStyle = wrong ? s.broken : quiet ? colours.muted : colours.ink;
      if (place) pen.fillText(text, place[0], place[1] + 10);
    }
  };
  return { draw, labelled: new Set(placed.filter(({ place }) => place).flatMap(({ begin, end }) => [begin, end])) };
}

/** @param {CanvasRenderingContext2D} pen @param {number} x1 @param {number} y1 @param {number} x2 @param {number} y2 @param {boolean} head @param {number} gap */
export function arrow(pen, x1, y1, x2, y2, head, gap) {
  drawArrow(pen, [x1, y1, x2, y2], { dashes: [], head: head ? "filled" : "none" }, gap);
}

/** Returns a test for the events that the legend hides. The story, the selection and matches stay. @param {Scene} s */
export function makeHiddenTest(s) {
  const kept = new Set([...storyMessages(s).flat(), ...s.story.map((step) => step.event), s.cone?.event]);
  return (/** @type {number} */ event) => s.types.isHidden(event) && !kept.has(event) && !s.found?.has(event);
}

/** Draws touching local events as one box with their count, and returns the other events. @param {Scene} s @param {Lane} lane */
function collapseLocalRuns(s, lane) {
  const { pen, colours, events } = s;
  const local = (/** @type {number} */ event) => events.kind[event] === INTERNAL && events.arrival[event] < 0 && events.departure[event] < 0;
  /** @type {number[][]} */
  const runs = [];
  let before = -1;
  for (const event of s.drawn(lane)) {
    const touches = local(before) && local(event) && events.index[event] === events.index[before] + 1 && s.x(event) - s.x(before) < 6;
    if (touches) runs[runs.length - 1].push(event);
    else runs.push([event]);
    before = event;
  }
  pen.font = `10px ${colours.sans}`;
  return runs.flatMap((run) => {
    const [x, width, text] = [s.x(run[0]), s.x(run[run.length - 1]) - s.x(run[0]), String(run.length)];
    if (width < 22) return run;
    pen.fillStyle = colours.muted;
    pen.fillRect(x, lane.wire - 6, width, 12);
    pen.fillStyle = colours.panel;
    pen.fillText(text, x + (width - pen.measureText(text).width) / 2, lane.wire + 3.5);
    return [];
  });
}

/** Draws the events: a hollow dot for a receive, a filled one otherwise. @param {Scene} s @param {number} shown */
export function drawEvents(s, shown) {
  const { pen, colours, events } = s;
  const radius = shown < 150 ? 3.5 : shown < 700 ? 2.5 : 1.6;
  const labelled = shown < 420;
  const named = !s.story.length && shown <= (s.right - s.left) / 12; // otherwise labels would hide the arrows or the story
  /** @type {[number, Lane][]} */
  const words = [];
  const isHidden = makeHiddenTest(s);
  for (const lane of s.lanes) {
    for (const event of s.cone || s.found ? s.drawn(lane) : collapseLocalRuns(s, lane)) {
      const x = s.x(event);
      if (x < s.left - 4 || x > s.right + 4 || isHidden(event)) continue;
      const type = s.types.typeAt(event);
      if (type && !s.story.length) s.typesInView.add(type); // a log without message ids has dots, but no arrows
      const kind = events.kind[event];
      const y = kind >= INVOKE && kind <= INFO ? lane.middle : lane.wire;
      const how = s.cone ? relation(events, s.cone, event) : null;
      pen.globalAlpha = how === "concurrent" || (s.found && !s.found.has(event)) ? 0.3 : s.story.length && !how && !s.found ? 0.55 : 1;
      pen.fillStyle = s.found?.has(event) ? colours.focus : how === "past" ? colours.past : how === "future" ? colours.future : colours.muted;
      pen.strokeStyle = pen.fillStyle;
      pen.beginPath();
      pen.arc(x, y, s.found?.has(event) ? radius + 2 : radius, 0, TAU);
      pen.fill();
      s.legend.add(kind === RECEIVE && radius > 3 ? "receive" : "event");
      if (kind === RECEIVE && radius > 3) {
        pen.fillStyle = colours.panel;
        pen.beginPath();
        pen.arc(x, y, radius - 1.4, 0, TAU);
        pen.fill();
      }
      if (events.marks.lost.has(event) && labelled) {
        s.legend.add("lost");
        cross(pen, x + 9, y + 9, colours.muted);
        s.labels.take({ x: x + 5, y: y + 5, width: 8, height: 8 });
      }
      if (named && lane.height > 24 && !events.partner.has(event)) words.push([event, lane]);
    }
  }
  pen.globalAlpha = 1;
  nameEvents(s, words);
}

/** Labels events, each with a stem that points at its event. @param {Scene} s @param {[number, Lane][]} named */
function nameEvents(s, named) {
  const { pen, colours, events } = s;
  // Local actions are more informative than messages, so they are labeled first.
  named.sort(([a], [b]) => Number(isMessage(events, a)) - Number(isMessage(events, b)));
  pen.font = `10.5px ${colours.sans}`;
  for (const [event, lane] of named) {
    const [text, x] = [visible(events.label(event).slice(0, 200)), s.x(event)];
    const width = pen.measureText(text).width;
    const left = x + 3 + width <= s.right ? x + 3 : x - 3 - width;
    const tops = lane.wire > lane.middle ? [lane.wire + 8] : [lane.wire - 19, lane.wire + 8];
    if (left < s.left || text.length > 48 || ONLY_A_HASH.test(text)) continue;
    const clear = tops.filter((top) => s.labels.free({ x: left - 3, y: top - 2, width: width + 8, height: 15 })); // with room for the stem
    const place = s.labels.place([text], clear.map((top) => [left, top]), 11);
    if (!place) continue;
    s.labels.backed([text], place, 11, colours.muted, colours.panel);
    pen.fillRect(x - 0.35, place[1] < lane.wire ? place[1] + 1 : lane.wire + 4, 0.7, 14);
  }
}

/** Describes the event under the pointer, on top of everything else. @param {Scene} s @param {number} event */
export function drawTooltip(s, event) {
  const { pen, colours, events } = s;
  const lane = event >= 0 && s.lane.get(events.process[event]);
  if (!lane) return;
  pen.font = `12px ${colours.sans}`;
  const text = events.partner.has(event) ? events.operation(event) : events.words(event);
  const lines = s.labels.wrapped(shortened(text, 200), Math.min(260, 0.7 * (s.right - s.left)));
  const [width, height] = [12 + s.labels.widthOf(lines), 8 + 15 * lines.length];
  const x = Math.max(s.left, Math.min(s.right - width, s.x(event) - width / 2));
  const y = lane.middle - 15 - height >= 0 ? lane.middle - 15 - height : lane.wire + 15;
  pen.fillStyle = colours.ink;
  pen.beginPath();
  pen.roundRect(x, y, width, height, 5);
  pen.fill();
  pen.fillStyle = colours.panel;
  lines.forEach((line, k) => pen.fillText(line, x + 6, y + 16 + 15 * k));
}

/** @param {Events} events @param {number} event */
function isMessage(events, event) {
  return events.kind[event] === SEND || (events.kind[event] === RECEIVE && !events.label(event).includes(" "));
}

/** @param {CanvasRenderingContext2D} pen @param {number} x @param {number} y @param {string} colour */
function cross(pen, x, y, colour) {
  pen.strokeStyle = colour;
  pen.lineWidth = 1.2;
  pen.beginPath();
  pen.moveTo(x - 9, y - 9);
  pen.lineTo(x, y);
  pen.moveTo(x - 3, y + 3);
  pen.lineTo(x + 3, y - 3);
  pen.moveTo(x - 3, y - 3);
  pen.lineTo(x + 3, y + 3);
  pen.stroke();
}

/** Marks where the selected event's past ends and its future starts at each process. @param {Scene} s @param {number[]} path the messages that lead to a second selected event */
export function drawCone(s, path) {
  const { pen, colours, events, cone } = s;
  if (!cone) return;
  s.legend.add("past").add("future");
  for (const lane of s.lanes) {
    const own = events.lanes[lane.process];
    if (!own.length || events.kind[own[0]] === FAULT) continue;
    const line = (/** @type {number} */ from, /** @type {number} */ to, /** @type {string} */ colour) => {
      if (Math.min(to, s.right) <= Math.max(from, s.left)) return;
      pen.fillStyle = colour;
      pen.fillRect(Math.max(from, s.left), lane.wire - 1.5, Math.min(to, s.right) - Math.max(from, s.left), 3);
    };
    if (cone.before[lane.process]) line(s.left, s.x(own[cone.before[lane.process] - 1]), colours.past);
    if (cone.after[lane.process] < own.length) line(s.x(own[cone.after[lane.process]]), s.right, colours.future);
  }
  pen.strokeStyle = pen.fillStyle = colours.focus;
  pen.lineWidth = 3;
  for (const ends of path.map((k) => [events.sent[k], events.received[k]])) {
    const [from, to] = ends.map((event) => s.lane.get(events.process[event]));
    if (from && to) arrow(pen, s.x(ends[0]), from.wire, s.x(ends[1]), to.wire, true, 6);
  }
}

/** Draws the path of a call, and that of the write that it missed. @param {Scene} s @param {number[][]} trails */
export function drawTrails(s, trails) {
  const { pen, colours, events } = s;
  pen.lineWidth = 3.5;
  trails.forEach((trail, k) => {
    s.legend.add(k ? "missedPath" : "callPath");
    pen.strokeStyle = pen.fillStyle = k ? colours.pink : colours.focus;
    for (let step = 1; step < trail.length; step++) {
      const ends = [trail[step - 1], trail[step]];
      const [from, to] = ends.map((event) => s.lane.get(events.process[event]));
      if (from && to) arrow(pen, s.x(ends[0]), from.wire, s.x(ends[1]), to.wire, from !== to, from === to ? 0 : 4);
    }
  });
}
