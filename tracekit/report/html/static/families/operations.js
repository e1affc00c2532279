// @ts-check
// Linearizability: the operations on one object, an order that explains all but the wrong one, and the object's resulting states.

import { el, plural, shortened, svg, traced, widthOf } from "../dom.js";

/**
 * @typedef {{client: string, text: string, event: string, start: number | null, end: number | null, point: number | null, skipped: number, wrong: boolean}} Operation
 * @typedef {{object: string, wanted: string | null, total: number, operations: Operation[], states: {value: string, from: number, to: number}[]}} Moment
 */

const [ROW, BAR, TOP] = [40, 18, 30];

/** @param {Moment} moment @param {{width: number, theme: any, events: any, story: number[], choose: (event: string) => void}} data */
export function draw(moment, { width, theme, events, story, choose }) {
  const { operations, states } = moment;
  const clients = [...new Set(operations.map((operation) => operation.client))].sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
  const font = `12px ${theme.sans}`;
  const left = 20 + Math.min(150, Math.max(...["value", ...clients].map((name) => widthOf(shortened(name, 18), `600 12px ${theme.mono}`))));
  const { x, gaps } = scale(operations, left, Math.max(width - 6, left + 200));
  const height = (states.length ? TOP : 6) + ROW * clients.length;
  /** Where the last label above or below each row's bars ends. @type {Map<number, number>} */
  const taken = new Map();
  const middle = (/** @type {Operation} */ operation) => height - ROW * (clients.length - clients.indexOf(operation.client)) + ROW / 2 + 6;
  const picture = svg("svg", { width, height: height + 18, class: "operations" },
    gaps.map((gap) => svg("g", { class: "gap" }, svg("rect", { x: gap.from, y: 0, width: gap.to - gap.from, height: height + 8 }),
      svg("text", { x: (gap.from + gap.to) / 2, y: height + 6, "text-anchor": "middle" }, `${gap.skipped} more`))),
    states.length > 0 && svg("text", { class: "name", x: 4, y: 19 }, "value"),
    states.map((state, k) => {
      const [from, to] = [x(state.from), k + 1 < states.length ? Math.min(x(state.to), x(states[k + 1].from)) : width - 6];
      const text = shortened(state.value, 24);
      return svg("g", { class: "state", style: `--phase: ${theme.phase(k + 1)}` }, svg("title", {}, state.value),
        svg("rect", { x: from, y: 4, width: Math.max(1, to - from - 2), height: 22, rx: 4 }),
        widthOf(text, font) + 6 < to - from && svg("text", { x: (from + to) / 2, y: 19, "text-anchor": "middle" }, text));
    }),
    clients.map((client) => {
      const y = height - ROW * (clients.length - clients.indexOf(client)) + ROW / 2 + 6;
      return svg("g", {}, svg("line", { x1: left, x2: width, y1: y, y2: y }), svg("text", { class: "name", x: 4, y: y + 4 }, shortened(client, 18)));
    }),
    operations.map((operation) => bar(operation, x, middle(operation), width - 6, font, moment, choose, taken)),
    operations.map((operation) => {
      const event = events.find(operation.event);
      const step = story.findLastIndex((each) => each === event || each === events.partner.get(event));
      const atResponse = events.partner.get(story[step]) < story[step];
      const place = atResponse ? Math.min(width - 9, x(operation.end ?? Infinity) + 4) : x(operation.start ?? -Infinity) - 4;
      return step >= 0 && svg("g", { class: `step${operation.wrong ? " wrong" : ""}`, transform: `translate(${place} ${middle(operation)})` },
        svg("circle", { r: 8 }), svg("text", { y: 4, "text-anchor": "middle" }, step + 1));
    }));
  return el("figure", { class: "leading" }, el("figcaption", {}, "What happened to ", traced(moment.object), el("span", { class: "muted" },
    moment.total > operations.length && ` · ${operations.length} of ${plural(moment.total, "operation")}`,
    states.length > 0 && " · if each operation takes effect at its stroke, every answer fits but the marked one")), picture);
}

/** @param {Operation} operation @param {(time: number) => number} x @param {number} y @param {number} right @param {string} font @param {Moment} moment @param {(event: string) => void} choose @param {Map<number, number>} taken */
function bar(operation, x, y, right, font, { wanted, states }, choose, taken) {
  const from = operation.start === null ? x(-Infinity) : x(operation.start);
  const to = operation.end === null ? right : x(operation.end);
  const text = shortened(operation.text, 40);
  const wide = widthOf(text, operation.wrong ? `700 ${font}` : font);
  const inside = wide + 12 < to - from;
  const beside = Math.max(from, 0) + wide > right ? right - wide : from;
  const line = inside ? y + 4 : [y - BAR / 2 - 3, y + BAR / 2 + 11].find((place) => (taken.get(place) ?? 0) < beside) ?? y - BAR / 2 - 3;
  if (!inside) taken.set(line, beside + wide + 4);
  const during = states.filter((state) => state.to > (operation.start ?? -Infinity) && state.from < (operation.end ?? Infinity));
  const never = operation.wrong && wanted !== null && during.length > 0 && during.every((state) => state.value !== wanted);
  const remark = `never ${shortened(wanted, 24)} while it ran`;
  return svg("g", { class: `operation${operation.wrong ? " wrong" : ""}${operation.end === null ? " open" : ""}`, onclick: () => choose(operation.event) },
    svg("title", {}, `${operation.client}: ${operation.text}`),
    operation.wrong && (states.length ? [from, to] : [from]).map((at) => svg("line", { class: "limit", x1: at, x2: at, y1: 2, y2: y })),
    svg("rect", { x: from, y: y - BAR / 2, width: Math.max(4, to - from), height: BAR, rx: 4 }),
    operation.point !== null && [-1, 1].map((side) => svg("line", { class: "point", x1: x(operation.point ?? 0), x2: x(operation.point ?? 0), y1: y + side * (inside ? 6 : 0), y2: y + side * (BAR / 2 + 2) })),
    svg("text", inside ? { x: (from + to) / 2, y: line, "text-anchor": "middle" } : { x: beside, y: line }, text),
    never && svg("text", { class: "never", x: Math.min((from + to) / 2, right - widthOf(remark, `700 ${font}`) / 2), "text-anchor": "middle",
      y: inside ? y - BAR / 2 - 3 : Math.max(y + BAR / 2 + 11, line + 13) }, remark));
}

/** A scale with equal steps between the times at which operations start or end. Omitted operations get a narrow gap. @param {Operation[]} operations @param {number} left @param {number} right */
function scale(operations, left, right) {
  const times = [...new Set(operations.flatMap((o) => [o.start, o.end]).filter((at) => at !== null))].sort((a, b) => a - b);
  const skips = new Map(operations.filter((o) => o.skipped && o.start !== null).map((o) => [o.start, o.skipped]));
  const steps = times.length + 1 + skips.size;
  const step = (right - left) / steps;
  let place = left;
  /** @type {{from: number, to: number, skipped: number}[]} */
  const gaps = [];
  const places = times.map((at) => {
    const skipped = skips.get(at);
    if (skipped) gaps.push({ from: place + 0.6 * step, to: place + 1.4 * step, skipped });
    place += skipped ? 2 * step : step;
    return place;
  });
  const x = (/** @type {number} */ at) => {
    const k = times.findIndex((other) => other >= at);
    if (k < 0) return right;
    if (k === 0) return times[0] === at ? places[0] : left;
    return places[k - 1] + ((at - times[k - 1]) / (times[k] - times[k - 1])) * (places[k] - places[k - 1]);
  };
  return { x, gaps };
}
