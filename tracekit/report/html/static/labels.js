// @ts-check
// Places labels on a canvas without overlap. Each label takes the first free position among its candidates.

/** @typedef {{x: number, y: number, width: number, height: number}} Box */

/** Whether two boxes overlap. @param {Box} a @param {Box} b */
export function overlap(a, b) {
  return a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;
}

const MARGIN = 3; // to the left and right of a label

export class Labels {
  /** @param {CanvasRenderingContext2D} pen @param {Box} bounds */
  constructor(pen, bounds) {
    this.pen = pen;
    this.bounds = bounds;
    /** @type {Box[]} */
    this.taken = [];
    /** Lines that labels should not cross, each as x1, y1, x2, y2. @type {number[][]} */
    this.lines = [];
    /** The tops of the lanes in which a band has a label. @type {Set<number>} */
    this.headedLanes = new Set();
  }

  /** @param {Box} box */
  take(box) {
    this.taken.push(box);
  }

  /** @param {...number} line x1, y1, x2, y2 */
  avoid(...line) {
    this.lines.push(line);
  }

  /** Whether a line passes through a box. @param {Box} box */
  crossed({ x, y, width, height }) {
    return this.lines.some(([x1, y1, x2, y2]) => {
      if (Math.max(x1, x2) < x || Math.min(x1, x2) > x + width || Math.max(y1, y2) < y || Math.min(y1, y2) > y + height) return false;
      const sides = [x - 3, x + width + 3].flatMap((a) => [y, y + height].map((b) => Math.sign((x2 - x1) * (b - y1) - (y2 - y1) * (a - x1))));
      return sides.some((side) => side !== sides[0]);
    });
  }

  /** @param {Box} box */
  free(box) {
    const { x, y, width, height } = this.bounds;
    if (box.x < x || box.y < y || box.x + box.width > x + width || box.y + box.height > y + height) return false;
    return !this.taken.some((other) => overlap(box, other));
  }

  /**
   * Writes lines at the first free position (left, top), off the lines if possible. Returns whether there was one.
   * @param {string[]} lines @param {[number, number][]} places @param {number} size the line height
   */
  write(lines, places, size) {
    const place = this.place(lines, places, size, false) ?? this.place(lines, places, size);
    if (place) lines.forEach((line, k) => this.pen.fillText(line, place[0], place[1] + size * (k + 0.8)));
    return place !== null;
  }

  /** Writes lines on a plain background, so that they stay readable over arrows. @param {string[]} lines @param {[number, number]} place @param {number} size @param {string} ink @param {string} paper */
  backed(lines, [x, y], size, ink, paper) {
    const { pen } = this;
    Object.assign(pen, { fillStyle: paper, globalAlpha: 0.85 });
    pen.beginPath();
    pen.roundRect(x - 2, y, this.widthOf(lines) + 4, size * lines.length, 3);
    pen.fill();
    Object.assign(pen, { fillStyle: ink, globalAlpha: 1 });
    lines.forEach((line, k) => pen.fillText(line, x, y + size * (k + 0.8)));
  }

  /** Reserves the first free position without writing anything. @param {string[]} lines @param {[number, number][]} places @param {number} size @param {boolean} overLines @returns {[number, number] | null} */
  place(lines, places, size, overLines = true) {
    const width = this.widthOf(lines);
    for (const [left, top] of places) {
      const x = Math.min(Math.max(left, this.bounds.x), this.bounds.x + this.bounds.width - width);
      const box = { x, y: top, width, height: size * lines.length };
      if (!this.free(box) || (!overLines && this.crossed(box))) continue;
      this.take({ ...box, x: x - MARGIN, width: width + 2 * MARGIN });
      return [x, top];
    }
    return null;
  }

  /**
   * Reserves the free position that is nearest to a point, anywhere within the bounds.
   * @param {string[]} lines @param {number} x @param {number} y @param {number} size the line height
   */
  placeNearest(lines, x, y, size) {
    const width = this.widthOf(lines);
    const height = size * lines.length;
    // The nearest position is centered on the point or touches an edge. The extra pixel absorbs rounding errors.
    const lefts = new Set([x - width / 2, ...this.taken.flatMap((box) => [box.x - width - 1, box.x + box.width + 1])]);
    const tops = new Set([y - height / 2, this.bounds.y, ...this.taken.flatMap((box) => [box.y - height - 1, box.y + box.height + 1])]);
    const places = [...lefts].flatMap((left) => [...tops].map((top) => /** @type {[number, number]} */ ([left, top])));
    const distance = (/** @type {number[]} */ [left, top]) => Math.hypot(left + width / 2 - x, top + height / 2 - y);
    return this.place(lines, places.sort((a, b) => distance(a) - distance(b)), size);
  }

  /** The width of the longest line in the pen's font. @param {string[]} lines */
  widthOf(lines) {
    return Math.max(...lines.map((line) => this.pen.measureText(line).width));
  }

  /**
   * Wraps a string into lines of similar length, without dropping any of it. A line may be a quarter wider than `width`
   * to avoid a break, or as wide as the bounds if it is a single word.
   * @param {string} text @param {number} width
   */
  wrapped(text, width) {
    const whole = this.widthOf([text]);
    const widest = Math.min(1.25 * width, this.bounds.width);
    if (whole <= widest) return [text];
    const balanced = whole / Math.ceil(whole / width);
    const limit = Math.min(1.14 * balanced, widest); // words rarely end exactly at the balanced width
    const words = text.split(" ").flatMap((word) => this.#split(word));
    return this.#fill(words, " ", limit);
  }

  /** Splits a word that is wider than the bounds. @param {string} word */
  #split(word) {
    const limit = this.bounds.width - 2 * MARGIN;
    return this.widthOf([word]) <= limit ? [word] : this.#fill([...word], "", limit);
  }

  /** Puts as many pieces on each line as fit. @param {string[]} pieces @param {string} separator @param {number} limit */
  #fill([first, ...pieces], separator, limit) {
    const lines = [first];
    for (const piece of pieces) {
      const longer = lines[lines.length - 1] + separator + piece;
      if (this.widthOf([longer]) <= limit) lines[lines.length - 1] = longer;
      else lines.push(piece);
    }
    return lines;
  }
}
