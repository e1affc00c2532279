// @ts-check
// One order or job across the services: a lane for each writer, a labeled mark for each line, and the lines below.

import { drawBadge } from "../badge.js";
import { el, fitted, plural, svg, timeText, traced, widthOf } from "../dom.js";

/**
 * @typedef {import("../ids.js").Line & {sign: string, wrong: boolean}} Mark
 * @typedef {{id: string, steps?: string[], wrong?: string[]}} Moment a finding names the events of its steps, and those that break its rule
 * @typedef {{ids: import("../ids.js").Ids, width: number, theme: any, choose: (event: string) => void}} Data
 */

const LANE = 58;
const MIN_COLUMN = 56;
const MAX_COLUMN = 170;
const MAX_NAME_WIDTH = 160;

/** @param {Moment} moment @param {Data} data */
export function draw({ id, steps, wrong = [] }, data) {
  const { stories, share } = data.ids;
  const story = stories.get(id);
  const frame = { class: "leading one-id", "data-tab": "One id", "data-help": "Each mark is a line with this id. The marks follow the logs' times, so close lines of different services may be swapped." };
  const omission = share && el("p", { class: "muted" }, `To limit its size, this report draws ${share}. Accused and unusual ids come first.`);
  const lacksSteps = steps?.some((event) => !story?.lines.some((line) => line.event === event));
  if (lacksSteps) return undefined; // the lanes and the finding's story show them
  if (!story) return el("figure", frame, el("figcaption", {}, traced(id), " is not in this report."), omission);

  // The numbers must agree with the finding's story, which may skip lines.
  const marks = story.lines.map((line) => {
    const number = steps ? steps.indexOf(line.event) + 1 : line.number;
    return { ...line, number, sign: String(number || "·"), wrong: wrong.includes(line.event) };
  });
  const notes = [`has ${plural(story.total, "line")}. The lanes are not to scale.`];
  if (marks.some(({ time }) => time === null)) notes.push("Without times, the order between logs is unknown.");
  if (marks.length < story.total) notes.push(`This report leaves out ${plural(story.total - marks.length, "line")} in the middle.`);
  if (marks.some(({ text }) => text === null)) notes.push("--report-lines all shows the text of every line.");
  return el("figure", frame,
    el("figcaption", {}, traced(id), el("span", {}, notes.join(" "))),
    !steps && omission,
    drawLanes(foldRepeats(marks), data),
    el("table", {}, marks.map(listLine)));
}

/** Gives one mark to a step that a writer repeats, unless it breaks the rule. @param {Mark[]} marks */
function foldRepeats(marks) {
  /** @type {Mark[][]} */
  const runs = [];
  marks.forEach((mark, k) => {
    const previous = marks[k - 1];
    const isRepeat = previous?.writer === mark.writer && previous.step === mark.step;
    if (isRepeat && !mark.wrong && !previous.wrong) runs[runs.length - 1].push(mark);
    else runs.push([mark]);
  });
  return runs.map((run) => (run.length > 1 ? { ...run[0], step: `${run.length} × ${run[0].step}` } : run[0]));
}

/** The names stay in sight while a long story scrolls. @param {Mark[]} marks @param {Data} data */
function drawLanes(marks, { width, theme, choose }) {
  const writers = [...new Set(marks.map(({ writer }) => writer))];
  const nameFont = `600 12px ${theme.mono}`;
  const nameWidth = Math.min(MAX_NAME_WIDTH, Math.max(...writers.map((name) => widthOf(name, nameFont)))) + 8;
  const room = width - nameWidth;
  const column = Math.max(MIN_COLUMN, Math.min(MAX_COLUMN, room / (marks.length + 1)));
  const right = Math.max(room, column * (marks.length + 1));
  const height = LANE * writers.length;
  const x = (/** @type {number} */ k) => column * (k + 1);
  const y = (/** @type {string} */ writer) => LANE * (writers.indexOf(writer) + 0.5);

  // Labels alternate above and below the lane, so each has the width of two columns.
  const drawMark = (/** @type {Mark} */ mark, /** @type {number} */ k) => [
    svg("g", { class: mark.wrong ? "operation wrong" : "operation", "data-step": mark.number, onclick: () => choose(mark.event) },
      svg("title", {}, mark.text ?? mark.step),
      svg("circle", { cx: x(k), cy: y(mark.writer), r: 8 }),
      svg("text", { x: x(k), y: y(mark.writer) + (k % 2 ? 23 : -15), "text-anchor": "middle" }, fitted(mark.step, 2 * column - 8, `700 12px ${theme.sans}`))),
    drawBadge(/** @type {any} */ (mark), x(k), y(mark.writer)),
  ];
  const names = svg("svg", { class: "operations", width: nameWidth, height },
    writers.map((writer) => svg("text", { class: "name", y: y(writer) + 4 }, svg("title", {}, writer), fitted(writer, MAX_NAME_WIDTH, nameFont))));
  const lanes = svg("svg", { class: "operations", width: right, height },
    writers.map((writer) => svg("line", { x2: right, y1: y(writer), y2: y(writer) })),
    svg("polyline", { points: marks.map(({ writer }, k) => `${x(k)},${y(writer)}`).join(" ") }),
    marks.map(drawMark));
  return el("div", { class: "writers" }, names, el("div", { class: "scrolls" }, lanes));
}

/** @param {Mark} mark */
function listLine({ sign, wrong, time, writer, step, text, source }) {
  const since = time ? `+${timeText(Number(time.toPrecision(3)), "ns")}` : time;
  return el("tr", { class: wrong && "wrong" },
    el("th", { scope: "row" }, sign),
    el("td", { class: "muted" }, since),
    el("td", {}, traced(writer)),
    el("td", { class: "text" }, el("code", {}, traced(text ?? step))),
    el("td", { class: "muted" }, traced(source)));
}
