// @ts-check
// Draws the steps of a story in the lanes: their numbers, their labels, and the messages between them.

import { visible } from "./dom.js";

/** @typedef {import("./drawing.js").Scene} Scene */

/** The send and receive of each message that links two steps or that a step receives. @param {Pick<Scene, "story" | "events">} s @returns {number[][]} */
export function storyMessages({ story, events: { arrival, sent } }) {
  const all = story.flatMap(({ event, message }) => [...(message ? [message] : []), ...(arrival[event] >= 0 ? [[sent[arrival[event]], event]] : [])]);
  return [...new Map(all.map((ends) => [ends.join(), ends])).values()];
}

/** Whether bold arrows reach a step only from above, where they would cross its label. @param {Scene} s @param {number} x @param {number} y */
function reachedFromAbove(s, x, y) {
  const arrows = storyMessages(s).map((ends) => ends.map((event) => [s.x(event), s.lane.get(s.events.process[event])?.wire ?? y]));
  const others = arrows.flatMap(([a, b]) => [[a, b], [b, a]]).filter(([near]) => near[1] === y && Math.abs(near[0] - x) < 80);
  return others.length > 0 && others.every(([, far]) => far[1] < y);
}

/** The positions of the step numbers, shifted sideways where they would overlap. @param {Scene} s @returns {[number, number][]} */
export function stepPlaces(s) {
  /** @type {[number, number][]} */
  const placed = [];
  for (const step of s.story) {
    const lane = s.lane.get(s.events.process[step.event]);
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
    const wrong = s.story[k].rival || k === s.story.length - 1;
    pen.beginPath();
    pen.arc(x, y, 9.5, 0, 2 * Math.PI);
    pen.fillStyle = wrong ? s.broken : colours.ink;
    pen.fill();
    pen.lineWidth = k === current ? 3 : 1.5;
    pen.strokeStyle = k === current ? colours.focus : colours.panel;
    pen.stroke();
    pen.fillStyle = colours.panel;
    pen.font = `700 11.5px ${colours.sans}`;
    pen.textAlign = "center";
    pen.fillText(String(k + 1), x, y + 4);
    pen.textAlign = "left";
  });
}

/** Reserves room for the steps' labels before anything else, and returns a function that draws them over the messages. @param {Scene} s @returns {() => void} */
export function placeSteps(s) {
  const { pen, colours, labels } = s;
  const places = stepPlaces(s);
  /** @type {(() => void)[]} */
  const writing = [];
  for (const [x, y] of places) labels.take({ x: x - 11, y: y - 11, width: 22, height: 22 });
  [...places.entries()].reverse().forEach(([k, [x, y]]) => { // the last step chooses first
    if (x < s.left || x > s.right || y < 0 || s.events.partner.has(s.story[k].event)) return; // an operation has its own label
    const wrong = s.story[k].rival || k === s.story.length - 1;
    const font = `${wrong ? 700 : 600} 12px ${colours.sans}`;
    pen.font = font;
    const lines = labels.wrapped(visible(s.story[k].label), 170, 2);
    const width = Math.max(...lines.map((line) => pen.measureText(line).width));
    const sides = [y - 14 - 14 * lines.length, y + 13];
    const [best, other] = reachedFromAbove(s, x, y) ? sides.reverse() : sides;
    const place = labels.place(lines, [[x - width / 2, best], [x - width / 2, other], [x - 8, best], [x + 8 - width, best], [x - 8, other], [x + 8 - width, other],
      [x + 14, y - 7 * lines.length], [x - 14 - width, y - 7 * lines.length]], 14);
    if (place) writing.push(() => {
      pen.font = font;
      pen.fillStyle = wrong ? s.broken : colours.ink;
      labels.outlined(lines, place, 14, colours.panel);
    });
  });
  return () => writing.forEach((write) => write());
}
