// @ts-check
// An overview of the whole run: event density, leaders, faults and violations. Its window acts as the scroll bar.

import { timeAxis } from "./axis.js";
import { el, timeText } from "./dom.js";
import { search } from "./events.js";

const HEIGHT = 30;
const BAND = 5;

export class Minimap {
  width = 0;

  /** @param {any} run @param {import("./viewport.js").Viewport} viewport @param {(id: string) => void} open called when a violation is clicked */
  constructor(run, viewport, open) {
    this.run = run;
    this.viewport = viewport;
    const length = run.time.unit && ` (${timeText(run.time.end, run.time.unit, run.time.end / 30)})`;
    this.canvas = /** @type {HTMLCanvasElement} */ (el("canvas", { "aria-hidden": "true",
      title: `The whole run${length}. Bars count events, colors show leaders, and gray marks faults. × is a crash, and ▼ is a finding. Drag to move the view.` }));
    this.root = el("div", { class: "minimap" }, this.canvas);
    this.back = document.createElement("canvas");
    /** @type {number | null} */
    let grip = null;
    /** @type {number | null} */
    this.brush = null;
    this.canvas.addEventListener("pointerdown", (event) => {
      const away = (/** @type {any} */ mark) => Math.abs(this.#x(mark.event) - event.offsetX);
      const near = event.offsetY < BAND + 11 ? this.run.marks.filter((/** @type {any} */ mark) => away(mark) < 6) : [];
      const required = near.filter((/** @type {any} */ mark) => mark.colour !== "muted"); // they are drawn on top
      const [hit] = (required.length ? required : near).sort((/** @type {any} */ a, /** @type {any} */ b) => away(a) - away(b));
      if (hit) return open(hit.id);
      const [from, to] = this.#window();
      const inside = event.offsetX >= from - 4 && event.offsetX <= to + 4 && to - from < 0.97 * this.canvas.clientWidth;
      this.canvas.setPointerCapture(event.pointerId);
      grip = inside ? event.offsetX - from : null;
      this.brush = inside ? null : event.offsetX;
      return undefined;
    });
    this.canvas.addEventListener("pointermove", (event) => {
      if (!event.buttons) return;
      const [from, to] = this.#window();
      if (grip !== null) this.#go(event.offsetX - grip, event.offsetX - grip + to - from);
      else if (this.brush !== null) this.#go(Math.min(this.brush, event.offsetX), Math.max(this.brush, event.offsetX));
    });
    this.canvas.addEventListener("pointerup", (event) => {
      if (grip === null && this.brush !== null && Math.abs(event.offsetX - (this.brush ?? 0)) < 4) { // a click centers the view there
        const half = Math.min((this.#window()[1] - this.#window()[0]) / 2, 0.04 * this.canvas.clientWidth);
        this.#go(event.offsetX - half, event.offsetX + half);
      }
      grip = this.brush = null;
    });
    new ResizeObserver(() => this.paint()).observe(this.root);
  }

  /** The events' times, made monotonic because clocks may go back. @returns {Float64Array} */
  get #time() {
    this.run.reach ??= timeAxis(this.run.events).reach;
    return this.run.reach;
  }

  /** @param {number} event */
  #x(event) {
    return 4 + (this.#time[event] / (this.run.time.end || 1)) * (this.width - 8);
  }

  #window() {
    const [from, to] = this.viewport.seen();
    const begin = from ? this.#x(from) : 4;
    return [begin, Math.max(this.#x(to), begin + 3)];
  }

  /** Moves the view to the range between two pixel positions. @param {number} from @param {number} to */
  #go(from, to) {
    const time = this.#time;
    const at = (/** @type {number} */ x) => search(time, ((x - 4) / (this.canvas.clientWidth - 8)) * this.run.time.end);
    const last = time.length - 1;
    const { x } = this.viewport.axis;
    this.viewport.show(x[Math.min(at(from), last)], x[Math.min(at(to), last)]);
  }

  /** Paints everything except the window. */
  paint() {
    const { clientWidth: width } = this.root;
    if (!width) return;
    this.width = width;
    const ratio = devicePixelRatio || 1;
    for (const canvas of [this.canvas, this.back]) [canvas.width, canvas.height] = [width * ratio, HEIGHT * ratio];
    const pen = /** @type {CanvasRenderingContext2D} */ (this.back.getContext("2d"));
    pen.setTransform(ratio, 0, 0, ratio, 0, 0);
    const { events, phases, faults, theme, marks } = this.run;
    pen.fillStyle = theme.fault;
    pen.globalAlpha = 0.16;
    for (const span of faults.spans) {
      if (span.kind === "crash") continue;
      const [begin, end] = [this.#x(span.start), span.end === null ? width : this.#x(span.end)];
      pen.fillRect(begin, BAND, Math.max(1, end - begin), HEIGHT - BAND);
    }
    pen.globalAlpha = 1;
    const counts = new Uint32Array(width);
    for (let k = 0, before = 0; k < width; k++) {
      const next = events.place(search(this.#time, ((k + 1 - 4) / (width - 8)) * this.run.time.end));
      counts[k] = next - before;
      before = next;
    }
    const most = counts.reduce((a, b) => Math.max(a, b), 1);
    pen.fillStyle = this.run.time.unit ? theme.muted : theme.lineStrong; // without a clock, the density means little
    counts.forEach((count, k) => count && pen.fillRect(k, HEIGHT - Math.max(1, (count / most) * (HEIGHT - 14)), 1, HEIGHT));
    const leaderships = [];
    for (const { at, phase, leads } of phases ? phases.lanes : []) {
      for (let k = 0; k < at.length; k++) if (leads[k]) leaderships.push([phase[k], this.#x(at[k]), k + 1 < at.length ? this.#x(at[k + 1]) : width - 4]);
    }
    for (const [phase, begin, end] of leaderships.sort(([a], [b]) => a - b)) { // a deposed leader is painted under its successor
      pen.fillStyle = theme.phase(phase);
      pen.fillRect(begin, 0, Math.max(1, end - begin), BAND);
    }
    pen.font = `11px ${theme.sans}`;
    pen.fillStyle = theme.muted;
    const crashes = faults.spans.filter((/** @type {any} */ span) => span.kind === "crash");
    for (const { start } of crashes.length < width / 10 ? crashes : []) pen.fillText("×", this.#x(start) - 4, BAND + 10);
    for (const { event, colour } of [...marks].reverse()) {
      pen.fillStyle = theme[colour];
      const x = this.#x(event);
      pen.beginPath();
      pen.moveTo(x - 5, BAND + 1);
      pen.lineTo(x + 5, BAND + 1);
      pen.lineTo(x, BAND + 9);
      pen.fill();
    }
    this.move();
  }

  /** Paints the window. */
  move() {
    const pen = /** @type {CanvasRenderingContext2D} */ (this.canvas.getContext("2d"));
    if (!this.width) return;
    const ratio = devicePixelRatio || 1;
    pen.setTransform(1, 0, 0, 1, 0, 0);
    pen.clearRect(0, 0, this.canvas.width, this.canvas.height);
    pen.drawImage(this.back, 0, 0);
    pen.setTransform(ratio, 0, 0, ratio, 0, 0);
    const [from, to] = this.#window();
    pen.fillStyle = this.run.theme.focus;
    pen.globalAlpha = 0.12;
    pen.fillRect(from, 0, to - from, HEIGHT);
    pen.globalAlpha = 1;
    pen.strokeStyle = this.run.theme.focus;
    pen.lineWidth = 1.5;
    pen.strokeRect(from, 0.75, to - from, HEIGHT - 1.5);
    if (this.viewport.cursor >= 0) pen.fillRect(this.#x(this.viewport.cursor) - 1, 0, 2, HEIGHT);
  }
}
