// @ts-check
// A linearizable run: a stretch of one key's history, with the point at which each call takes effect.

import { button, el, number, plural, shortened } from "../dom.js";
import { describeStarts, drawHistory } from "./operations.js";

/**
 * @typedef {object} Key see `linearizations.py`. Without an order, it has only `object` and `total`.
 * @property {string} object @property {number} total @property {boolean} is_cut
 * @property {number} length @property {number} first @property {number} focus @property {number} interest
 * @property {string[]} client @property {string[]} text @property {string[]} event
 * @property {string[]} states @property {number[]} state an index into them before each call, and after the last
 * @property {number[]} start @property {number[]} point @property {number[]} end
 * @typedef {import("./operations.js").Data & {choice: URLSearchParams, changed: () => void}} Data `choice` is a part of the page's URL
 */

const HELP = "Time runs to the right, not to scale. If each call takes effect at its tick, every response is right. Other orders may work too.";
const PIXELS_PER_CALL = 80;
const [MIN_CALLS, MAX_CALLS] = [5, 12];
const CONTROLS_HEIGHT = 44; // with a second line of the caption

/** @param {{keys: Key[], total: number}} moment @param {Data} data */
export function draw({ keys, total }, data) {
  const { choice } = data;
  const length = Math.max(MIN_CALLS, Math.min(MAX_CALLS, Math.floor(data.width / PIXELS_PER_CALL)));
  const mostTelling = keys.reduce((best, key) => ((key.interest ?? -1) > (best.interest ?? -1) ? key : best));
  let key = keys.find(({ object }) => object === choice.get("key")) ?? mostTelling;
  let from = 0;

  const options = keys.map((each) => el("option", { selected: each === key }, shortened(each.object, 32)));
  const menu = /** @type {HTMLSelectElement} */ (el("select", { "aria-label": "Key", onchange: () => choose(keys[menu.selectedIndex], NaN) }, options,
    total > keys.length && el("option", { disabled: true }, `${number(total - keys.length)} more in Python: result.linearization(key)`)));
  const slider = /** @type {HTMLInputElement} */ (el("input", { type: "range", min: 0, "aria-label": "Stretch", oninput: () => choose(key, slider.valueAsNumber) }));
  const earlier = button("earlier", () => choose(key, from - length));
  const later = button("later", () => choose(key, from + length));
  const caption = el("figcaption");
  const controls = el("div", { class: "choices" }, total > 1 && menu, keys.some(({ event }) => event?.length > length) && [earlier, slider, later]);
  const figure = el("figure", { class: "leading linearization", "data-tab": "History", "data-help": HELP }, controls, caption);

  /** @param {number} wanted the first call in view, or NaN for the most telling stretch */
  function show(wanted) {
    const last = Math.max(0, (key.event?.length ?? 0) - length);
    from = Math.max(0, Math.min(last, Number.isNaN(wanted) ? (key.focus ?? 0) - Math.floor(length / 2) : wanted));
    Object.assign(slider, { max: last, value: from, disabled: !last });
    earlier.toggleAttribute("disabled", from === 0);
    later.toggleAttribute("disabled", from === last);

    while (caption.nextSibling) caption.nextSibling.remove();
    const stretch = key.event && cutStretch(key, from, from + length);
    caption.replaceChildren(...describe(key, from, stretch, data));
    if (stretch) figure.append(...drawHistory(stretch, { ...data, height: data.height - CONTROLS_HEIGHT }));
  }

  /** @param {Key} chosen @param {number} wanted */
  function choose(chosen, wanted) {
    key = chosen;
    show(wanted);
    choice.set("key", key.object);
    choice.set("from", String(from));
    data.changed();
  }

  show(parseInt(choice.get("from") ?? "", 10));
  return figure;
}

/** Returns some calls in the form of a violation's picture. @param {Key} key @param {number} from @param {number} to */
function cutStretch(key, from, to) {
  const orNull = (/** @type {number} */ time) => (time < 0 ? null : time);
  const calls = [...key.event.keys()];
  const operations = calls.slice(from, to).map((k) => ({ client: key.client[k], text: key.text[k], event: key.event[k],
    start: orNull(key.start[k]), point: key.point[k], end: orNull(key.end[k]), skipped: 0, wrong: false }));

  const changes = calls.slice(from, to).filter((k) => key.state[k + 1] !== key.state[k]);
  const starts = [{ value: key.states[key.state[from]], from: -1 }, ...changes.map((k) => ({ value: key.states[key.state[k + 1]], from: key.point[k] }))];
  const states = starts.map((state, k) => ({ ...state, to: starts[k + 1]?.from ?? Infinity })).filter(({ value }) => value);
  return { object: key.object, wanted: null, total: key.total, holds: true, operations, states };
}

/** Returns the caption. @param {Key} key @param {number} from @param {ReturnType<typeof cutStretch> | undefined} stretch @param {Data} data */
function describe(key, from, stretch, data) {
  if (!stretch) {
    const why = "The verdict does not need one. In Python, result.linearization(key) searches longer.";
    return [el("b", {}, `No order was found for ${shortened(key.object, 40)} within the report's budget.`), el("span", {}, why)];
  }
  const { operations } = stretch;
  const first = key.first + from;
  const notes = [
    operations.length < key.length && `Steps ${number(first + 1)} to ${number(first + operations.length)} of ${number(key.length)}.`,
    operations.some(({ end }) => end === null) && "A call without a response takes effect here.",
    operations.some(({ point, end }) => point > (end ?? Infinity)) && "A tick lies behind its call by no more than the clocks may differ.",
    !key.is_cut && key.length < key.total && `Left out: ${plural(key.total - key.length, "call")} that failed or had no effect.`,
    key.is_cut && `This order explains only the first part of ${number(key.total)} calls.`,
    (key.is_cut || key.event.length < key.length) && "In Python, result.linearization(key) gives the whole order.",
    describeStarts(operations, data)];
  return [el("b", {}, `An order that explains ${shortened(key.object, 40)}`), el("span", {}, notes.filter(Boolean).join(" "))];
}
