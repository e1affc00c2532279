// @ts-check
// Draws the messages in view by their types, and the arrows of the story on top of them.

import { drawArrow } from "./arrows.js";
import { relation } from "./order.js";
import { storyMessages } from "./story.js";

/** @typedef {import("./drawing.js").Scene} Scene */

const CROWDED = 260; // with more events than this, arrows are paler and only markers have heads
const INFERRED_DASHES = [5, 3];
const READ_DASHES = [10, 4];
const OVERHANG = 200;

/** @param {Scene} s @param {number} shown how many events are in view @param {boolean} inferred */
export function drawMessages(s, shown, inferred) {
  const story = storyMessages(s);
  const inStory = new Set(story.map(String));
  for (const ends of listMessages(s.events, s.lanes.flatMap(s.drawn))) {
    if (!inStory.has(String(ends))) drawMessage(s, ends, shown, inferred);
  }
  for (const ends of story) drawStoryArrow(s, ends, inferred);
  s.pen.globalAlpha = 1;
}

/** Lists both ends of the messages to and from some events. @param {import("./events.js").Events} events @param {number[]} drawn @returns {number[][]} */
export function listMessages({ received, sent, arrival, departure, sibling, guesses }, drawn) {
  const guessed = new Set();
  const messages = new Set();
  for (const event of drawn) {
    for (let k = arrival[event]; k >= 0 && received[k] === event; k++) messages.add(k);
    for (let k = departure[event]; k >= 0; k = sibling[k]) messages.add(k);
    for (const receive of guesses.receivesAt(event)) guessed.add(receive);
  }
  const known = [...messages].map((k) => [sent[k], received[k]]);
  return known.concat([...guessed].map((receive) => [guesses.sendOf(receive), receive]));
}

/** @param {Scene} s @param {number[]} ends @param {number} shown @param {boolean} inferred */
function drawMessage(s, ends, shown, inferred) {
  const { pen } = s;
  const type = s.types.typeOf(ends);
  const line = placeLine(s, ends);
  if (!line || s.types.hidden.has(type)) return;
  const isGuess = s.events.guesses.sendOf(ends[1]) >= 0;
  const style = chooseStyle(s, ends, inferred);
  if (shown >= CROWDED && style.head !== "diamond") style.head = "none";
  if (style.head === "open") s.legend.add("response");
  s.typesInView.add(type);
  pen.strokeStyle = pen.fillStyle = s.colours[type.color];
  pen.lineWidth = type.width;
  pen.globalAlpha = chooseOpacity(s, ends, shown);
  if (isGuess) drawGuess(s, line, style, shown);
  else drawArrow(pen, line, style, 5);
}

/**
 * Dashes already tell the types apart, so a guess has a gap, with a question mark if there is room.
 * @param {Scene} s @param {number[]} line @param {ReturnType<typeof chooseStyle>} style @param {number} shown
 */
function drawGuess({ pen, legend, colours, lanes }, [x1, y1, x2, y2], style, shown) {
  const along = (/** @type {number} */ share) => [x1 + share * (x2 - x1), y1 + share * (y2 - y1)];
  // Labels would hide the gap, except between two lanes.
  const crossed = lanes.filter(({ wire }) => (wire - y1) * (wire - y2) < 0).length;
  const gapAt = 0.5 / (crossed + 1);
  const halfGap = Math.min(gapAt / 2, 7 / Math.hypot(x2 - x1, y2 - y1));
  legend.add("guessed");
  drawArrow(pen, [x1, y1, ...along(gapAt - halfGap)], { ...style, head: "none" }, 0);
  drawArrow(pen, [...along(gapAt + halfGap), x2, y2], style, 5);
  if (shown >= CROWDED) return;
  const [x, y] = along(gapAt);
  pen.font = `11px ${colours.sans}`;
  pen.fillText("?", x - pen.measureText("?").width / 2, y + 4);
}

/** @param {Scene} s @param {number[]} ends @param {boolean} inferred */
function drawStoryArrow(s, ends, inferred) {
  const { pen, colours, story } = s;
  const line = placeLine(s, ends);
  if (!line) return;
  const arrow = story.find((step) => step.event === ends[1] && step.arrow?.from === ends[0])?.arrow;
  const gap = story.some((step) => step.event === ends[1]) ? 13 : 5;
  const isCause = story.some((step) => step.cause && ends.includes(step.event));
  const closesCycle = !arrow && ends[0] > ends[1];
  const isMessage = s.events.arrival[ends[1]] >= 0;
  const style = chooseStyle(s, ends, inferred && isMessage);
  if (arrow?.read) style.dashes = READ_DASHES;
  if (style.head === "diamond") s.typesInView.add(s.types.typeOf(ends));
  pen.strokeStyle = pen.fillStyle = isCause ? colours.cause : colours.ink;
  pen.lineWidth = 2.2;
  if (arrow?.wrong || closesCycle) {
    s.legend.add("wrongArrow");
    pen.strokeStyle = pen.fillStyle = s.broken;
    pen.globalAlpha = 0.2; // the halo marks it without relying on color
    pen.lineWidth = 10;
    drawArrow(pen, line, { dashes: [], head: "none" }, gap);
    pen.lineWidth = 3;
  } else {
    s.legend.add(arrow?.read ? "read" : "message");
  }
  pen.globalAlpha = 1;
  drawArrow(pen, line, style, gap);
}

/**
 * @param {Scene} s @param {number[]} ends @param {boolean} inferred
 * @returns {{dashes: number[], head: import("./arrows.js").Head}}
 */
function chooseStyle(s, ends, inferred) {
  const { dashes, head } = s.types.typeOf(ends);
  if (inferred && s.events.guesses.sendOf(ends[1]) < 0) s.legend.add("inferred");
  return { dashes: chooseDashes(dashes, inferred), head: s.types.isResponse(ends[0]) ? "open" : head };
}

/** An arrow that is only inferred is never solid. @param {number[]} dashes @param {boolean} inferred */
export function chooseDashes(dashes, inferred) {
  return inferred && !dashes.length ? INFERRED_DASHES : dashes;
}

/** @param {Scene} s @param {number[]} ends @param {number} shown */
function chooseOpacity({ cone, events, story }, ends, shown) {
  if (cone) return ends.some((event) => relation(events, cone, event) === "concurrent") ? 0.2 : 0.85;
  if (story.length) return 0.4;
  return shown > CROWDED ? 0.55 : 0.85;
}

/**
 * Returns x1, y1, x2, y2, or null if a lane is hidden. Ends far outside the view are cut off, as each dash takes time.
 * @param {Scene} s @param {number[]} ends
 */
function placeLine(s, ends) {
  const [from, to] = ends.map((event) => s.lane.get(s.events.process[event]));
  if (!from || !to) return null;
  const [x1, x2] = ends.map(s.x);
  const y1 = s.events.partner.has(ends[0]) ? from.middle : from.wire;
  const y2 = s.events.partner.has(ends[1]) ? to.middle : to.wire;
  if (x1 === x2) return [x1, y1, x2, y2];
  return [x1, x2].flatMap((end) => {
    const x = Math.max(-OVERHANG, Math.min(s.right + OVERHANG, end));
    return [x, y1 + ((x - x1) / (x2 - x1)) * (y2 - y1)];
  });
}
