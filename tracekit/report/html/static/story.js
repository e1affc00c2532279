// @ts-check
// Draws the steps of a story in the lanes: their numbers, their labels, and the messages between them.

import { fitted, shortened } from "./dom.js";

/** @typedef {import("./drawing.js").Scene} Scene @typedef {import("./drawing.js").Step} Step */

const LINE = 14;
const MAX_LETTERS = 160; // the list beside the lanes has the rest
const LABEL_WIDTHS = [180, 110];
/** How far from its number a label is tried, and whether it may cover an arrow of the story. Best first. @type {[number, boolean][]} */
const ATTEMPTS = [[0, false], [18, false], [0, true], [36, false], [18, true], [36, true], [60, true], [90, true], [130, true]];

/** The send and receive of each message that links two steps or that a step receives. @param {Pick<Scene, "story" | "events">} s @returns {number[][]} */
export function storyMessages({ story, events: { arrival, sent } }) {
  const all = story.flatMap(({ event, message }) => [...(message ? [message] : []), ...(arrival[event] >= 0 ? [[sent[arrival[event]], event]] : [])]);
  for (const { event, arrow } of story) {
    if (arrow) all.push([arrow.from, event]);
  }
  return [...new Map(all.map((ends) => [ends.join(), ends])).values()];
}

/** The steps, with both ends of their arrows. @param {Pick<Scene, "story" | "events">} s */
export function listStepsAndArrows(s) {
  return [...s.story.map((step) => step.event), ...storyMessages(s).flat()];
}

/** The steps, with the other ends of their operations and messages, in ascending order. @param {Pick<Scene, "story" | "events">} s */
export function listStoryEvents({ story, events }) {
  const ends = story.flatMap(({ event }) => [event, events.partner.get(event) ?? event]);
  return [...new Set([...ends, ...storyMessages({ story, events }).flat()])].sort((a, b) => a - b);
}

/** @param {Scene} s @param {Step} step */
export function colourOf(s, step) {
  return step.wrong ? s.broken : step.cause ? s.colours.cause : s.colours.ink;
}

/** The positions of the step numbers, shifted sideways where they would overlap. @param {Scene} s @returns {[number, number][]} */
export function stepPlaces(s) {
  /** @type {[number, number][]} */
  const placed = [];
  for (const step of s.story) {
    const lane = s.lane.get(s.laneOf(step.event));
    const place = /** @type {[number, number]} */ ([s.x(step.event), lane ? (s.events.partner.has(step.event) ? lane.middle : lane.wire) : -100]);
    while (placed.some(([x, y]) => Math.abs(x - place[0]) < 19 && Math.abs(y - place[1]) < 16)) place[0] += 5;
    placed.push(place);
  }
  return placed;
}

/** Draws the numbers 1 to n at the events of the story. @param {Scene} s @param {number} current */
export function drawSteps(s, current) {
  const { pen, colours } = s;
  stepPlaces(s).forEach(([x, y], k) => {
    if (x < s.left - 8 || x > s.right + 8 || y < 0) return;
    s.legend.add(s.story[k].wrong ? "wrong" : s.story[k].cause ? "cause" : "step");
    pen.beginPath();
    pen.arc(x, y, 9.5, 0, 2 * Math.PI);
    pen.fillStyle = colourOf(s, s.story[k]);
    pen.fill();
    pen.lineWidth = k === current ? 3 : 1.5;
    pen.strokeStyle = k === current ? colours.focus : colours.panel;
    pen.stroke();
    pen.fillStyle = colours.panel;
    pen.font = `700 11.5px ${colours.sans}`;
    pen.textAlign = "center";
    pen.fillText(s.story[k].sign ?? String(s.story[k].number), x, y + 4);
    pen.textAlign = "left";
  });
}

/** Ties an operation to the server that responded, unless a message of the story already does. @param {Scene} s @param {number} event @param {number} server */
export function drawServed(s, event, server) {
  const { pen, colours, events } = s;
  const [client, lane] = [s.lane.get(events.process[event]), s.lane.get(server)];
  if (!client || !lane || client === lane || storyMessages(s).some(([from]) => events.process[from] === server)) return;
  const ends = [event, events.partner.get(event) ?? event].map(s.x);
  const [from, to] = [Math.max(s.left, Math.min(...ends) - 3), Math.min(s.right, Math.max(...ends) + 3)];
  if (to <= from) return;
  Object.assign(pen, { fillStyle: s.broken, globalAlpha: 0.12 });
  pen.fillRect(from, Math.min(client.middle, lane.middle), to - from, Math.abs(client.middle - lane.middle));
  Object.assign(pen, { globalAlpha: 1, font: `600 12px ${colours.sans}` });
  pen.fillRect(from, lane.middle - 2, to - from, 4);
  const text = `served by ${shortened(events.processes[server], 24)}`;
  const places = placesAround((from + to) / 2, lane.middle, pen.measureText(text).width, LINE, 0);
  const place = s.labels.place([text], places, LINE, false) ?? s.labels.place([text], places, LINE);
  if (place) s.labels.backed([text], place, LINE, s.broken, colours.panel);
}

/** Keeps labels off the step numbers and, where possible, off the story's arrows. @param {Scene} s */
export function reserveSteps(s) {
  for (const [x, y] of stepPlaces(s)) s.labels.take({ x: x - 11, y: y - 11, width: 22, height: 22 });
  for (const ends of storyMessages(s)) {
    const [from, to] = ends.map((event) => s.lane.get(s.events.process[event]));
    const y = (/** @type {import("./layout.js").Lane} */ lane, /** @type {number} */ event) => (s.events.partner.has(event) ? lane.middle : lane.wire);
    if (from && to) s.labels.avoid(s.x(ends[0]), y(from, ends[0]), s.x(ends[1]), y(to, ends[1]));
  }
}

/**
 * Reserves room for the steps' labels, and returns a function that draws them over the messages.
 * @param {Scene} s @param {Set<number>} labelled events whose operation already has a label @returns {() => void}
 */
export function placeSteps(s, labelled) {
  const { pen, colours, labels } = s;
  const steps = stepPlaces(s).map(([x, y], k) => ({ x, y, step: s.story[k] }))
    .filter(({ x, y, step }) => x >= s.left - 8 && x <= s.right + 8 && y >= 0 && !labelled.has(step.event));
  const placed = steps.sort((a, b) => Number(b.step.wrong) - Number(a.step.wrong)).flatMap(({ x, y, step }) => {
    pen.font = fontOf(s, step);
    const label = placeLabel(s, shortened(step.label, MAX_LETTERS), x, y);
    return label ? [{ x, y, step, width: labels.widthOf(label.lines), ...label }] : [];
  });
  return () => {
    for (const { x, y, step, lines, width, place: [left, top] } of placed) { // a stem ties a distant label to its number
      const [toX, toY] = [Math.max(left, Math.min(left + width, x)), Math.max(top, Math.min(top + LINE * lines.length, y))];
      if (Math.hypot(toX - x, toY - y) < 18) continue;
      Object.assign(pen, { strokeStyle: colourOf(s, step), lineWidth: 0.8 });
      pen.beginPath();
      pen.moveTo(x, y);
      pen.lineTo(toX, toY);
      pen.stroke();
    }
    for (const { step, lines, place } of placed) {
      pen.font = fontOf(s, step);
      labels.backed(lines, place, LINE, colourOf(s, step), colours.panel);
    }
  };
}

/**
 * Reserves room for a step's label, in the pen's font. The label is truncated only if the lanes have no room for all of it.
 * @param {Scene} s @param {string} text @param {number} x @param {number} y
 */
function placeLabel(s, text, x, y) {
  const { labels, pen } = s;
  const room = s.right - s.left;
  const widths = LABEL_WIDTHS.map((width) => Math.min(width, 0.7 * room));
  const shapes = widths.map((width) => labels.wrapped(text, width));
  for (const [distance, overArrows] of ATTEMPTS) {
    for (const lines of shapes) {
      const places = placesAround(x, y, labels.widthOf(lines), LINE * lines.length, distance);
      const place = labels.place(lines, places, LINE, overArrows);
      if (place) return { lines, place };
    }
  }
  const flat = labels.wrapped(text, room);
  const truncated = widths.map((width) => [fitted(text, width, pen.font)]);
  for (const lines of [...shapes, flat, ...truncated]) {
    const place = labels.placeNearest(lines, x, y, LINE);
    if (place) return { lines, place };
  }
  return null;
}

/** @param {Scene} s @param {Step} step */
function fontOf(s, step) {
  return `${step.wrong ? 700 : 600} 12px ${s.colours.sans}`;
}

/** Positions (left, top) for a label around a point, best first. @param {number} x @param {number} y @param {number} width @param {number} height @param {number} distance @returns {[number, number][]} */
function placesAround(x, y, width, height, distance) {
  const lefts = [x - width / 2, x - 8, x + 8 - width, x + 8 + 2 * distance, x - 8 - 2 * distance - width];
  const tops = [0, distance].flatMap((away) => [y - 13 - away - height, y + 13 + away]);
  return lefts.flatMap((left) => tops.map((top) => /** @type {[number, number]} */ ([left, top])));
}
