// @ts-check
// A table of what each process did, such as its votes and decisions. Equal values have the same color.

import { badge } from "../badge.js";
import { el, traced } from "../dom.js";

const MAX_COMPONENTS = 6;

/**
 * @typedef {{text: string, event: string, wrong: boolean, right?: boolean, hue?: number | null}} Cell `wrong` cells are highlighted, `right` ones show what they should be, and `hue` overrides `colours`
 * @param {{title: string, note?: string, columns: string[], rows: Record<string, Record<string, Cell>>, colours?: Record<string, number>}} moment
 * @param {import("../badge.js").Story & {choose: (event: string) => void, theme: any}} data
 */
export function draw({ title, note, columns: all, rows, colours = {} }, data) {
  const columns = chooseColumns(all, Object.values(rows));
  const omission = columns.length < all.length && ` ${columns.length} of ${all.length} components are shown.`;
  const hues = [data.theme.sky, data.theme.olive, data.theme.pink, data.theme.green, data.theme.indigo];
  const part = (/** @type {string} */ text, /** @type {number | null} */ hue = Object.hasOwn(colours, text) ? colours[text] : null) => el("span", { class: "part", style: hue !== null && `--phase: ${hues[hue] ?? data.theme.phase(hue)}` }, traced(text));
  const cells = Object.values(rows).flatMap((row) => columns.map((column) => row[column]).filter(Boolean));
  const numbered = new Map([...cells, ...cells.filter(({ wrong }) => wrong)].map((entry) => [entry.event, entry])); // one cell of each step
  const markOf = (/** @type {Cell} */ { wrong, right, event }) => (right ? "right" : !wrong ? "" : data.stepsAt(event).at(-1)?.wrong === false ? "evidence" : "asked");
  const cell = (/** @type {Cell | undefined} */ entry) => (entry
    ? el("td", { title: entry.event, onclick: () => data.choose(entry.event) },
      el("div", { class: `cell ${markOf(entry)}` }, entry.text.split(" / ").map((text) => part(text, entry.hue)), numbered.get(entry.event) === entry && badge(data, entry.event)))
    : el("td", { class: "muted" }, "–"));
  return el("figure", { class: "logs table leading" }, el("figcaption", {}, traced(title), note && el("span", {}, traced(note), omission)),
    el("table", {}, el("thead", {}, el("tr", {}, el("td", {}), columns.map((column) => el("th", { scope: "col" }, traced(column))))),
      el("tbody", {}, Object.entries(rows).map(([name, cells]) => el("tr", {}, el("th", { scope: "row" }, traced(name)), columns.map((column) => cell(cells[column])))))));
}

/** Of a long vector, keeps the wrong components and the first few others. @param {string[]} columns @param {Record<string, Cell>[]} rows */
function chooseColumns(columns, rows) {
  const corrected = columns.filter((column) => rows.some((row) => row[column]?.right));
  if (!corrected.length) return columns;
  const kept = [...new Set([...corrected, ...columns])].slice(0, Math.max(MAX_COMPONENTS, corrected.length));
  return columns.filter((column) => kept.includes(column));
}
