// @ts-check
// A table of what each process did, such as its votes and decisions. Equal values have the same colour.

import { badge } from "../badge.js";
import { el, traced } from "../dom.js";

/**
 * @typedef {{text: string, event: string, wrong: boolean}} Cell `wrong` cells are highlighted
 * @param {{title: string, note?: string, columns: string[], rows: Record<string, Record<string, Cell>>, colours?: Record<string, number>}} moment
 * @param {import("../badge.js").Story & {choose: (event: string) => void, theme: any}} data
 */
export function draw({ title, note, columns, rows, colours = {} }, data) {
  const hues = [data.theme.sky, data.theme.olive, data.theme.pink, data.theme.green, data.theme.indigo];
  const part = (/** @type {string} */ text) => el("span", { class: "part", style: Object.hasOwn(colours, text) && `--phase: ${hues[colours[text]] ?? data.theme.phase(colours[text])}` }, traced(text));
  const cell = (/** @type {Cell | undefined} */ entry) => (entry
    ? el("td", { title: entry.event, onclick: () => data.choose(entry.event) },
      el("div", { class: entry.wrong ? "cell asked" : "cell" }, entry.text.split(" / ").map(part), badge(data, entry.event)))
    : el("td", { class: "muted" }, "–"));
  return el("figure", { class: "logs table leading" }, el("figcaption", {}, traced(title), note && el("span", {}, traced(note))),
    el("table", {}, el("thead", {}, el("tr", {}, el("td", {}), columns.map((column) => el("th", { scope: "col" }, column)))),
      el("tbody", {}, Object.entries(rows).map(([name, cells]) => el("tr", {}, el("th", { scope: "row" }, traced(name)), columns.map((column) => cell(cells[column])))))));
}
