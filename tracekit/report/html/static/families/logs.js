// @ts-check
// Raft: every server's log at the chosen step, colored by term.

import { el, traced } from "../dom.js";

/**
 * @param {{first: number, index: number | null, steps: {process: string, term: number | null, leads: boolean, commit: number, terms: (number | null)[]}[][]}} moment
 * @param {{step: number, phase: (term: number) => string}} data
 */
export function draw(moment, { step, phase }) {
  const logs = moment.steps.at(Math.min(step, moment.steps.length - 1)) ?? [];
  const indexes = logs[0].terms.map((_, k) => moment.first + k);
  const cell = (/** @type {number | null} */ term, /** @type {number} */ index, /** @type {number} */ commit) => {
    if (term === null) return el("td", {});
    const asked = index === moment.index ? " asked" : "";
    return el("td", { class: `entry${asked}`, style: `--phase: ${phase(term)}` }, term < 0 ? "?" : `t${term}`, index <= commit && el("b", { title: "committed" }, " ✓"));
  };
  return el("figure", { class: "logs" }, el("figcaption", {}, `Logs at step ${step + 1}`, el("span", {}, "Columns are log positions. t1 is an entry from term 1, and ✓ means that the server knows it is committed.")),
    el("table", {}, el("thead", {}, el("tr", {}, el("td", {}), indexes.map((index) => el("th", { scope: "col" }, String(index))), el("td", {}))),
      el("tbody", {}, logs.map((log) => el("tr", {}, el("th", { scope: "row" }, traced(log.process)), log.terms.map((term, k) => cell(term, indexes[k], log.commit)),
        el("td", { class: "muted role" }, log.term === null ? "" : `${log.leads ? "leads" : "in"} term ${log.term}`))))));
}
