// @ts-check
// Marks the elections and faults around a finding in the lanes of the servers that logged them.

import { shortened } from "./dom.js";

const LINE = 13;
const RADIUS = 6;
const LABEL_LETTERS = [40, 20];

/** @param {import("./drawing.js").Scene} s @param {{event: number, label: string}[]} around */
export function drawAround(s, around) {
  const { pen, colours, labels } = s;
  pen.font = `italic 11.5px ${colours.sans}`;
  for (const { event, label } of around) {
    const lane = s.lane.get(s.events.process[event]);
    const x = s.x(event);
    if (!label || !lane || x < s.left || x > s.right) continue;
    drawDiamond(s, x, lane.wire);
    for (const letters of LABEL_LETTERS) {
      const lines = [shortened(label, letters)];
      const place = labels.place(lines, placesBeside(x, lane.wire, labels.widthOf(lines)), LINE);
      if (!place) continue;
      labels.backed(lines, place, LINE, colours.pink, colours.panel);
      break;
    }
  }
}

/** @param {import("./drawing.js").Scene} s @param {number} x @param {number} y */
function drawDiamond({ pen, colours }, x, y) {
  pen.fillStyle = colours.pink;
  pen.beginPath();
  pen.moveTo(x - RADIUS, y);
  pen.lineTo(x, y - RADIUS);
  pen.lineTo(x + RADIUS, y);
  pen.lineTo(x, y + RADIUS);
  pen.fill();
}

/** @param {number} x @param {number} y @param {number} width @returns {[number, number][]} */
function placesBeside(x, y, width) {
  const lefts = [x - width / 2, x - RADIUS, x + RADIUS - width];
  const tops = [y - RADIUS - LINE - 1, y + RADIUS + 1];
  return lefts.flatMap((left) => tops.map((top) => /** @type {[number, number]} */ ([left, top])));
}
