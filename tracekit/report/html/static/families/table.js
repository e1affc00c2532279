// @ts-check
// A table of what each process did, such as its votes and decisions.

import { el, traced } from "../dom.js";

/**
 * @typedef {{text: string, event: string, wrong: boolean}} Cell `wrong` cells are highlighted
 * @param {{title: string, columns: string[], rows: Record<string, Record<string, Cell>>}} moment
 * @param {{choose: (event: string) => void}} data
 */
export function draw({ title, columns, rows }, { choose }) {
  const cell = (/** @type {Cell | undefined} */ entry) => (entry
    ? el("td", { class: entry.wrong ? "entry asked" : "entry", title: entry.event, onclick: () => choose(entry.event) }, traced(entry.text)) : el("td", { class: "muted" }, "–"));
  return el("figure", { class: "logs" }, el("figcaption", {}, traced(title)),
    el("table", {}, el("thead", {}, el("tr", {}, el("td", {}), columns.map((column) => el("th", { scope: "col" }, column)))),
      el("tbody", {}, Object.entries(rows).map(([name, cells]) => el("tr", {}, el("th", { scope: "row" }, traced(name)), columns.map((column) => cell(cells[column])))))));
}
