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
  }

  /** @param {Box} box */
  take(box) {
    this.taken.push(box);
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

  /** Writes lines with an outline, so that they stay readable over arrows. @param {string[]} lines @param {[number, number]} place @param {number} size @param {string} rim its colour */
  outlined(lines, [x, y], size, rim) {
    const { pen } = this;
    Object.assign(pen, { lineWidth: size / 4, lineJoin: "round", strokeStyle: rim, globalAlpha: size > 12 ? 0.8 : 0.4 });
    lines.forEach((line, k) => pen.strokeText(line, x, y + size * (k + 0.8)));
    pen.globalAlpha = 1;
    lines.forEach((line, k) => pen.fillText(line, x, y + size * (k + 0.8)));
  }

  /** Reserves the first free position without writing anything. @param {string[]} lines @param {[number, number][]} places @param {number} size @returns {[number, number] | null} */
  place(lines, places, size) {
    const width = Math.max(...lines.map((line) => this.pen.measureText(line).width));
    for (const [left, top] of places) {
      const x = Math.min(Math.max(left, this.bounds.x), this.bounds.x + this.bounds.width - width);
      const box = { x, y: top, width, height: size * lines.length };
      if (!this.free(box)) continue;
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
