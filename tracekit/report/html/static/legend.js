// @ts-check
// Legends: a small drawing of each symbol that a picture uses, with its meaning.

import { button, el, shortened, svg, traced } from "./dom.js";
import { chooseDashes } from "./messages.js";

const dot = (/** @type {string} */ style, r = 3.5) => svg("circle", { cx: 11, cy: 7, r, style });
const box = (/** @type {string} */ style) => svg("rect", { x: 1, y: 2, width: 20, height: 10, rx: 2, style });
const line = (/** @type {string} */ d, /** @type {string} */ colour, more = "") => svg("path", { d, style: `fill: none; stroke: var(--${colour}); ${more}` });
const ARROW = "M1 7H20M16 4L20 7L16 10";
const FILLED_ARROW = "M1 7H20L16 5V9L20 7";
const TRIANGLE = "M22 4L30 7L22 10z";
const DIAMOND = "M20 7L25 3L30 7L25 11z";
/** These explain themselves in the lanes, so only the help lists them. */
const EVIDENT = new Set(["wrong", "step", "event", "receive", "message", "response", "operation", "leader", "holding", "fault"]);
const SUSPECTED = { wrongArrow: "arrow that may break the rule" };

/** The symbols in the order in which a legend lists them. @type {Record<string, [string, () => SVGElement]>} */
const SYMBOLS = {
  wrong: ["breaks the rule", () => dot("fill: var(--violated)", 6)],
  wrongArrow: ["arrow that breaks the rule", () => svg("g", {},
    line("M0 7H22", "violated", "stroke-width: 10; opacity: .2"), line(FILLED_ARROW, "violated", "stroke-width: 2.5"))],
  cause: ["step of the cause", () => dot("fill: var(--cause)", 6)],
  step: ["step of the witness", () => dot("fill: var(--ink)", 6)],
  cut: ["cut", () => line("M11 0V14", "focus", "stroke-width: 2.5")],
  inFlight: ["message in flight", () => line(FILLED_ARROW, "holds", "stroke-width: 1.8")],
  impossible: ["received but not yet sent", () => line(FILLED_ARROW, "violated", "stroke-width: 2.5")],
  operation: ["operation, from invocation to response", () => box("fill: var(--select); stroke: var(--line-strong)")],
  open: ["outcome unknown", () => box("fill: none; stroke: var(--muted); stroke-dasharray: 3 2")],
  point: ["where it may have taken effect", () => line("M11 0V14", "ink", "stroke-width: 2.5")],
  order: ["the order of those points", () => line("M1 12L8 2L14 12L21 2", "focus", "stroke-width: 1.5")],
  event: ["event", () => dot("fill: var(--muted)")],
  receive: ["receive", () => dot("fill: none; stroke: var(--muted); stroke-width: 1.4", 3)],
  message: ["message of the witness", () => line(FILLED_ARROW, "ink", "stroke-width: 2")],
  read: ["is read by", () => line("M1 7H8M12 7H20L16 5V9L20 7", "ink", "stroke-width: 2")],
  later: ["finished before the other started", () => line("M1 7H4M7 7H10M13 7H20L16 5V9L20 7", "cause", "stroke-width: 1.5")],
  response: ["response", () => line(ARROW, "muted")],
  inferred: ["message, inferred without an id", () => line(ARROW, "muted", "stroke-dasharray: 4 2")],
  guessed: ["message whose send is a guess", () => svg("g", {},
    line("M0 7H5M14 7H21M18 4L21 7L18 10", "muted"), line("M7 4C7 0 14 2 11 5.5L9.5 7V9M9.5 10.5V12", "muted"))],
  lost: ["never received", () => line("M5 1L14 10M11 13L17 7M11 7L17 13", "muted")],
  density: ["number of events", () => line("M4 13V8M8 13V2M12 13V6M16 13V10", "muted", "stroke-width: 3")],
  leader: ["leader", () => box("fill: var(--sky); opacity: .5")],
  holding: ["holds a lock", () => box("fill: var(--sky); opacity: .4")],
  fault: ["fault", () => box("fill: var(--fault); opacity: .25")],
  past: ["happens before", () => line("M1 7H21", "past", "stroke-width: 3")],
  future: ["happens after", () => line("M1 7H21", "future", "stroke-width: 3")],
  callPath: ["path of the call", () => line(FILLED_ARROW, "focus", "stroke-width: 3")],
  missedPath: ["path of the missed write", () => line(FILLED_ARROW, "pink", "stroke-width: 3")],
  own: ["self time", () => box("fill: var(--focus)")],
  waiting: ["waiting for a child span", () => box("fill: var(--select); stroke: var(--line-strong)")],
};

/** @param {Iterable<string | false>} used keys of `SYMBOLS` @param {Record<string, string>} [meanings] replacements for their usual meanings */
export function legend(used, meanings = {}) {
  const wanted = new Set(used);
  return el("ul", { class: "legend", "aria-label": "Legend" }, Object.entries(SYMBOLS).filter(([name]) => wanted.has(name))
    .map(([name, [meaning, draw]]) => el("li", {}, svg("svg", { width: 22, height: 14, "aria-hidden": "true" }, draw()), meanings[name] ?? meaning)));
}

export function fullLegend() {
  return legend(Object.keys(SYMBOLS));
}

/** The legend of the lanes. It has a button for each type of message, which stays in the page and so keeps the focus. */
export class LaneLegend {
  /** @type {HTMLElement[]} */
  #buttons = [];
  #symbols = "";
  #group = el("li", { class: "types", hidden: true }, "messages:");
  root = el("ul", { class: "legend", "aria-label": "Legend" }, this.#group);

  /** @param {() => void} changed called after a type is hidden or shown */
  constructor(changed) {
    this.changed = changed;
  }

  /** @param {any} run @param {import("./drawing.js").Scene | null} scene @param {boolean} isProven */
  update(run, scene, isProven) {
    /** @type {import("./arrows.js").MessageTypes} */
    const types = run.types;
    if (!this.#buttons.length) {
      this.#buttons = types.all.map((_, k) => this.#makeButton(run, k));
      this.#group.append(...this.#buttons.slice(1), this.#buttons[0]); // "other" comes last
    }
    types.all.forEach((type, k) => {
      const toggle = this.#buttons[k];
      const isFiltered = types.hidden.has(type);
      toggle.setAttribute("aria-pressed", String(!isFiltered));
      toggle.hidden = !isFiltered && !scene?.typesInView.has(type) && toggle !== document.activeElement;
    });
    this.#group.hidden = this.#buttons.every((toggle) => toggle.hidden);
    const used = [...scene?.legend ?? []].filter((name) => !EVIDENT.has(name));
    const symbols = [isProven, ...used].join();
    if (symbols === this.#symbols) return;
    this.#symbols = symbols;
    while (this.#group.nextSibling) this.#group.nextSibling.remove();
    this.root.append(...legend(used, isProven ? {} : SUSPECTED).children);
  }

  /** A server replaces `run.types`, so the button knows its type by number. @param {any} run @param {number} k */
  #makeButton(run, k) {
    const { color, dashes, width, head, label } = run.types.all[k];
    const pattern = chooseDashes(dashes, run.inferred).join(" ") || "none";
    const sample = svg("svg", { width: 30, height: 14, "aria-hidden": "true" },
      line("M1 7H23", color, `stroke-width: ${width + 0.5}; stroke-dasharray: ${pattern}`),
      svg("path", { d: head === "diamond" ? DIAMOND : TRIANGLE, style: `fill: var(--${color})` }));
    const toggle = () => {
      run.types.toggle(run.types.all[k]);
      this.changed();
    };
    return button([sample, traced(shortened(label, 24))], toggle, { title: "Hide or show these messages" });
  }
}
