// @ts-check
// Causal consistency and session guarantees: each client's operations, and why one must precede another. A cycle is red.

import { badgeAt } from "../badge.js";
import { el, shortened, svg, widthOf } from "../dom.js";
import { overlap } from "../labels.js";

/** @typedef {{from: string, to: string, reason: string, code: string, facts: Record<string, any>}} Tie @typedef {{x: number, y: number, half: number, tall?: number}} Box */

const [ROW, HALF, TOP] = [100, 13, 48];
const [LINE, ASCENT] = [14, 11];
const BADGE = 9; // the radius of a step's number
const GAP = 12; // between labels, so that two do not read as one
const SHIFTS = [0, -0.1, 0.1, -0.2, 0.2, -0.3, -0.4, -0.5]; // of a label along its arrow, as shares of the arrow's length
const STAGGER = 0.2; // the least distance from a cause to its effect in another row, in columns
const CAUSES = new Set(["program-order", "reads-from", "message", "happens-before"]);
const LABELS = new Map([["program-order", "then"], ["reads-from", "is read by"]]); // by `Link` code

/** @param {{operations: {event: string, text: string}[], ties: Tie[]}} moment @param {import("../badge.js").Story & {width: number, height: number, theme: any, choose: (event: string) => void}} data */
export function draw({ operations, ties }, data) {
  const { width, theme, choose } = data;
  const rows = groupByClient(operations);
  const sorted = rows.flat();
  const texts = operations.map(({ text }) => shortened(text.replace(/ \(later\)$/, ""), 30));
  const half = 14 + Math.max(...texts.map((text) => widthOf(text, `700 12px ${theme.sans}`))) / 2;
  const left = 28 + Math.max(...rows.map(([event]) => widthOf(shortened(client(event), 14), `600 12px ${theme.mono}`)));
  const places = placeInColumns(rows, ties);
  const columns = Math.max(1, ...places.values()) + 1;
  const column = Math.max(2 * half + 44, Math.min(340, (width - left - 2 * half - 4) / (columns - 1)));
  /** @type {Record<string, Box>} */
  const boxes = Object.fromEntries(rows.flatMap((row, r) => row.map((event) => [event, { x: left + half + column * (places.get(event) ?? 0), y: TOP + r * ROW, half }])));
  const cyclic = ties.filter((tie) => reaches(ties, tie.to, tie.from));
  const [wide, high] = [left + column * (columns - 1) + 2 * half + 4, 2 * TOP + ROW * (rows.length - 1)];
  const badges = Object.values(boxes).map(({ x, y }) => ({ x: x - half, y: y - HALF + 2, half: BADGE, tall: BADGE }));
  const arrow = arrowsAmong([...Object.values(boxes), ...badges], wide, theme);
  const scale = scaleToFit(wide, high, data);
  return el("figure", { class: "leading", "data-tab": "Order of operations", "data-help": "Each arrow points from an operation to one that must follow it." },
    el("figcaption", {}, "What must happen before what", el("span", {}, cyclic.length > 0 && "The bold arrows form a cycle, so no order can satisfy them all.")),
    svg("svg", { class: "operations ties", width: wide * scale, height: high * scale, viewBox: `0 0 ${wide} ${high}` },
      rows.map(([event]) => svg("text", { class: "name", x: 4, y: boxes[event].y + 4 }, shortened(client(event), 14))),
      ties.map((tie) => {
        const [from, to] = [boxes[tie.from], boxes[tie.to]];
        const shared = ties.some((other) => other !== tie && [other.from, other.to].every((end) => end === tie.from || end === tie.to));
        const isNext = to.x > from.x && sorted.indexOf(tie.to) === sorted.indexOf(tie.from) + 1;
        const straight = from.y === to.y ? isNext && (!shared || tie.code === "program-order") : !shared && Math.abs(to.y - from.y) === ROW;
        const below = !shared && rows.length > 1 && from.y === TOP + ROW * (rows.length - 1) && to.x > from.x; // no other arrow runs below the last row
        const usual = straight ? 0 : from.y !== to.y ? 30 : below ? -64 : 64;
        const others = Object.values(boxes).filter((box) => box !== from && box !== to);
        const bend = [usual, ...(from.y === to.y ? [] : [90, 150, 210, 270, -90, -150])].find((each) => !passesThrough(from, to, each, others)) ?? usual;
        return arrow(from, to, bend, labelOf(tie), cyclic.includes(tie));
      }),
      operations.map(({ event }, k) => svg("g", { class: `operation${k === operations.length - 1 ? " wrong" : ""}`, onclick: () => choose(event) },
        svg("rect", { x: boxes[event].x - half, y: boxes[event].y - HALF, width: 2 * half, height: 2 * HALF, rx: 5 }),
        svg("text", { x: boxes[event].x, y: boxes[event].y + 4, "text-anchor": "middle" }, texts[k]))),
      operations.map(({ event }) => badgeAt(data, event, boxes[event].x - half, boxes[event].y - HALF + 2))));
}

/** @param {string} event */
export function client(event) {
  return event.slice(0, event.lastIndexOf(":"));
}

/** Returns each client's events, in order. @param {{event: string}[]} operations */
export function groupByClient(operations) {
  const sorted = operations.map(({ event }) => event).sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
  return [...new Set(sorted.map(client))].map((name) => sorted.filter((event) => client(event) === name));
}

/**
 * Puts each operation to the right of those that must precede it. In a cycle, one arrow has to point back, and that is
 * one which was inferred, if possible.
 * @param {string[][]} rows each client's operations, in order @param {Tie[]} ties
 */
export function placeInColumns(rows, ties, stagger = STAGGER) {
  const forward = rows.flatMap((row) => row.slice(1).map((to, k) => ({ from: row[k], to, step: 1 })));
  const causesFirst = [...ties.filter(({ code }) => CAUSES.has(code)), ...ties.filter(({ code }) => !CAUSES.has(code))];
  for (const { from, to } of causesFirst) {
    if (!reaches(forward, to, from)) forward.push({ from, to, step: stagger });
  }
  const places = new Map(rows.flat().map((event) => [event, 0]));
  for (let round = 1; round < places.size; round++) {
    for (const { from, to, step } of forward) places.set(to, Math.max(places.get(to) ?? 0, (places.get(from) ?? 0) + step));
  }
  return places;
}

/** The factor that makes a drawing fill its room, as long as its text stays readable. @param {number} wide @param {number} high @param {{width: number, height: number}} room */
export function scaleToFit(wide, high, { width, height }) {
  return Math.max(0.62, Math.min(1.35, width / wide, height / high));
}

/** A label that is short enough for an arrow. @param {Tie} tie */
function labelOf({ reason, code, facts }) {
  return LABELS.get(code) ?? shortened(code === "overwrites" && "reader" in facts ? `as ${facts.reader} saw it` : reason, 36);
}

/** @param {{from: string, to: string}[]} ties @param {string} from @param {string} to */
function reaches(ties, from, to) {
  const reached = new Set([from]);
  for (const event of reached) for (const tie of ties) if (tie.from === event) reached.add(tie.to);
  return reached.has(to);
}

/** The control point of an arrow's curve. @param {Box} from @param {Box} to @param {number} bend */
function control(from, to, bend) {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  return [(from.x + to.x) / 2 + (bend * (to.y - from.y)) / length, (from.y + to.y) / 2 - (bend * (to.x - from.x)) / length];
}

/** A coordinate along a quadratic curve. @param {number} t @param {number} a @param {number} b @param {number} c */
function along(t, a, b, c) {
  return (1 - t) ** 2 * a + 2 * t * (1 - t) * b + t ** 2 * c;
}

/** Whether an arrow would run behind a box. @param {Box} from @param {Box} to @param {number} bend @param {Box[]} boxes */
export function passesThrough(from, to, bend, boxes) {
  const [x, y] = control(from, to, bend);
  return Array.from({ length: 41 }, (_, k) => k / 40).some((t) =>
    boxes.some((box) => Math.abs(along(t, from.x, x, to.x) - box.x) < box.half + 8 && Math.abs(along(t, from.y, y, to.y) - box.y) < HALF + 6));
}

/** Where the line from a box's center to a point leaves the box. @param {Box} box @param {number} x @param {number} y */
function rim(box, x, y) {
  const share = Math.min((box.half + 2) / Math.abs(x - box.x), ((box.tall ?? HALF) + 2) / Math.abs(y - box.y));
  return [box.x + share * (x - box.x), box.y + share * (y - box.y)];
}

/**
 * Returns a function that draws a labeled arrow. Each label slides along its arrow until it is clear of the boxes and the earlier labels.
 * @param {Box[]} boxes @param {number} wide the width of the picture @param {any} theme
 */
export function arrowsAmong(boxes, wide, theme) {
  const taken = boxes.map(({ x, y, half, tall = HALF }) => ({ x: x - half, y: y - tall, width: 2 * half, height: 2 * tall }));
  /** @param {Box} from @param {Box} to @param {number} bend to its left @param {string} text @param {boolean} cyclic */
  return (from, to, bend, text, cyclic) => {
    if (from.x === to.x && from.y === to.y) return null;
    const [x, y] = control(from, to, bend);
    const [[x1, y1], [x2, y2]] = [rim(from, x, y), rim(to, x, y)];
    const level = from.y === to.y;
    const usual = level || bend ? 0.5 : 0.75; // arrows between rows cross at their midpoints
    const side = Math.sign(bend * (to.y - from.y));
    const width = widthOf(text, `${cyclic ? 600 : 400} 12px ${theme.sans}`);
    const places = SHIFTS.map((shift) => {
      const center = along(usual + shift, x1, x, x2) + side * (5 + width / 2);
      const left = Math.max(0, Math.min(wide - width, center - width / 2));
      const baseline = along(usual + shift, y1, y, y2) + (level ? -5 : 4);
      return { x: left, y: baseline - ASCENT, width, height: LINE };
    });
    if (level && !bend) places.push({ ...places[0], y: from.y - (from.tall ?? HALF) - BADGE - LINE }); // above the boxes
    const collisions = places.map((place) => taken.filter((other) => overlap(place, other)).length);
    const label = places[collisions.indexOf(Math.min(...collisions))];
    taken.push({ ...label, x: label.x - GAP, width: width + 2 * GAP });
    return svg("g", { class: cyclic ? "tie cyclic" : "tie" }, svg("path", { d: `M${x1} ${y1}Q${x} ${y} ${x2} ${y2}` }),
      svg("polygon", { points: "1,0 -9,4.5 -9,-4.5", transform: `translate(${x2} ${y2}) rotate(${(Math.atan2(y2 - y, x2 - x) * 180) / Math.PI})` }),
      svg("text", { x: label.x, y: label.y + ASCENT }, text));
  };
}
