// @ts-check
// Places labels on a canvas without overlap. Each label takes the first free position among its candidates.

/** @typedef {{x: number, y: number, width: number, height: number}} Box */

export class Labels {
  /** @param {CanvasRenderingContext2D} pen @param {Box} bounds */
  constructor(pen, bounds) {
    this.pen = pen;
    this.bounds = bounds;
    /** @type {Box[]} */
    this.taken = [];
    /** Lines that labels should not cross, each as x1, y1, x2, y2. @type {number[][]} */
    this.lines = [];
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
    return !this.taken.some((other) => box.x < other.x + other.width && other.x < box.x + box.width
      && box.y < other.y + other.height && other.y < box.y + box.height);
  }

  /**
   * Writes lines at the first free position (left, top). Returns whether there was one.
   * @param {string[]} lines @param {[number, number][]} places @param {number} size the line height
   */
  write(lines, places, size) {
    const place = this.place(lines, places, size);
    if (place) lines.forEach((line, k) => this.pen.fillText(line, place[0], place[1] + size * (k + 0.8)));
    return place !== null;
  }

  /** Writes lines on a plain background, so that they stay readable over arrows. @param {string[]} lines @param {[number, number]} place @param {number} size @param {string} ink @param {string} paper */
  backed(lines, [x, y], size, ink, paper) {
    const { pen } = this;
    Object.assign(pen, { fillStyle: paper, globalAlpha: 0.85 });
    pen.beginPath();
    pen.roundRect(x - 2, y, Math.max(...lines.map((line) => pen.measureText(line).width)) + 4, size * lines.length, 3);
    pen.fill();
    Object.assign(pen, { fillStyle: ink, globalAlpha: 1 });
    lines.forEach((line, k) => pen.fillText(line, x, y + size * (k + 0.8)));
  }

  /** Reserves the first free position without writing anything. @param {string[]} lines @param {[number, number][]} places @param {number} size @param {boolean} overLines @returns {[number, number] | null} */
  place(lines, places, size, overLines = true) {
    const width = Math.max(...lines.map((line) => this.pen.measureText(line).width));
    for (const [left, top] of places) {
      const x = Math.min(Math.max(left, this.bounds.x), this.bounds.x + this.bounds.width - width);
      const box = { x, y: top, width, height: size * lines.length };
      if (!this.free(box) || (!overLines && this.crossed(box))) continue;
      this.take({ ...box, x: x - 3, width: width + 6 });
      return [x, top];
    }
    return null;
  }

  /** Wraps a string to a width. If it needs more than `most` lines, the last is truncated. @param {string} text @param {number} width @param {number} most */
  wrapped(text, width, most) {
    const whole = this.pen.measureText(text).width;
    width = whole <= 1.25 * width ? whole : Math.min(1.3 * width, (whole / Math.min(most, Math.ceil(whole / width))) * 1.14); // balance the lines
    /** @type {string[]} */
    const lines = [];
    for (const word of text.split(" ")) {
      const longer = lines.length ? `${lines[lines.length - 1]} ${word}` : word;
      if (lines.length && this.pen.measureText(longer).width <= width) lines[lines.length - 1] = longer;
      else lines.push(word);
    }
    const kept = lines.slice(0, most);
    const last = kept.length - 1;
    if (lines.length > most) kept[last] += " …";
    while (this.pen.measureText(kept[last]).width > width * 1.3 && kept[last].length > 2) kept[last] = `${kept[last].slice(0, -2)}…`;
    return kept;
  }
}
