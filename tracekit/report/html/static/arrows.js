// @ts-check
// The types of messages: how each is drawn, and which ones the user has hidden. See `arrows.py`.

import { offsets } from "./packing.js";

/**
 * @typedef {"filled" | "open" | "diamond" | "none"} Head
 * @typedef {{color: string, dashes: number[], width: number, head: Head}} Style color: a name in the theme
 * @typedef {Style & {name: string, label: string}} MessageType
 */

/** @type {Style} */
const PLAIN = { color: "muted", dashes: [], width: 1, head: "filled" };
// Red and green are left for violations and for messages in flight. No two named types have the same dashes.
const COLORS = ["indigo", "amber", "sky", "olive", "muted"];
const DASHES = [
  [], [7, 3], [8, 2, 2, 2], [3, 2], [14, 3], [7, 2, 1, 2, 1, 2], [4, 6], [3, 2, 3, 7], [13, 2, 4, 2], [9, 7],
];
/** The styles in the order of the types: other, heartbeat, marker, and the named ones. @type {Style[]} */
const STYLES = [
  PLAIN,
  { ...PLAIN, dashes: [1.5, 3.5] },
  { color: "pink", dashes: [2, 3], width: 1.8, head: "diamond" },
  ...DASHES.map((dashes, k) => ({ ...PLAIN, color: COLORS[k % COLORS.length], dashes })),
];
/** The corners of each head, as distances along the arrow from its end, and to its side. */
const HEADS = {
  filled: [[2, 0], [-6, 3], [-6, -3]],
  open: [[-5, 3.5], [1, 0], [-5, -3.5]],
  diamond: [[2, 0], [-3, 4], [-8, 0], [-3, -4]],
};

export class MessageTypes {
  /** @type {Set<MessageType>} */
  hidden = new Set();

  /** @param {{names: string[], codes: import("./packing.js").Packed}} packed */
  static async open({ names, codes }) {
    return new MessageTypes(names, await offsets(codes));
  }

  /** @param {string[]} names @param {ArrayLike<number>} codes */
  constructor(names, codes) {
    this.codes = codes;
    const labels = names.map((name) => name.replace(/^[a-z-]+\.(?=.)/, "").replaceAll("_", " "));
    /** @type {MessageType[]} */
    this.all = names.map((name, k) => {
      const isUnique = labels.indexOf(labels[k]) === labels.lastIndexOf(labels[k]);
      return { ...STYLES[k], name, label: isUnique ? labels[k] : name };
    });
  }

  /** Returns the type of the message that an event sends or receives. @param {number} event */
  typeAt(event) {
    return this.codes[event] ? this.all[(this.codes[event] >> 1) - 1] : null;
  }

  /** Returns the type of an arrow. Vector clocks also give arrows between other events. @param {number[]} ends */
  typeOf([sent, received]) {
    return this.typeAt(sent) ?? this.typeAt(received) ?? this.all[0];
  }

  /** @param {number} event */
  isResponse(event) {
    return this.codes[event] % 2 === 1;
  }

  /** @param {number} event */
  isHidden(event) {
    const type = this.typeAt(event);
    return type !== null && this.hidden.has(type);
  }

  /**
   * Extends some sends by all messages of a snapshot algorithm, so that a cut still ignores those after it is dragged.
   * @param {number[]} sends @returns {Pick<Set<number>, "has">}
   */
  withMarkers(sends) {
    const named = new Set(sends);
    const isMarker = [false, ...this.all.map(({ name }) => name === "marker" || name.startsWith("snapshot."))];
    return { has: (event) => isMarker[this.codes[event] >> 1] || named.has(event) };
  }

  /** @param {MessageType} type */
  toggle(type) {
    if (!this.hidden.delete(type)) this.hidden.add(type);
  }

  /** Takes the filter from a URL. @param {URLSearchParams} view */
  restore(view) {
    const names = view.getAll("hide");
    this.hidden = new Set(this.all.filter((type) => names.includes(type.name)));
  }

  /** Adds the filter to a URL. @param {URLSearchParams} view */
  save(view) {
    for (const type of this.hidden) view.append("hide", type.name);
  }
}

/**
 * Draws an arrow in the pen's color and width.
 * @param {CanvasRenderingContext2D} pen @param {number[]} line x1, y1, x2, y2
 * @param {{dashes: number[], head: Head}} style @param {number} gap how far before its target it ends
 */
export function drawArrow(pen, [x1, y1, x2, y2], { dashes, head }, gap) {
  const length = Math.hypot(x2 - x1, y2 - y1) || 1;
  const unitX = (x2 - x1) / length;
  const unitY = (y2 - y1) / length;
  const x = x2 - unitX * gap;
  const y = y2 - unitY * gap;
  pen.setLineDash(dashes);
  pen.beginPath();
  pen.moveTo(x1, y1);
  pen.lineTo(x, y);
  pen.stroke();
  pen.setLineDash([]);
  if (head === "none") return;
  const scale = Math.max(1, pen.lineWidth / 2);
  pen.beginPath();
  for (const [along, aside] of HEADS[head]) {
    pen.lineTo(x + scale * (along * unitX + aside * unitY), y + scale * (along * unitY - aside * unitX));
  }
  if (head === "open") pen.stroke();
  else pen.fill();
}
