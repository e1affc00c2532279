// @ts-check
// Raft's logs as rows of boxes. The steps that change them stand side by side, as in the paper's Figure 8.

import { badge } from "../badge.js";
import { el, shortened, traced } from "../dom.js";
import { drawEntry, drawUnknownEntry } from "../log_view.js";

/**
 * @typedef {{process: string, term: number | null, leads: boolean, commit: number, last: number | null, terms: (number | null)[]}} Log
 * @typedef {{first: number, index: number | null, events: string[], steps: Log[][]}} Moment see `checks/raft/picture.py`
 * @typedef {{events: string[], logs: Log[]}} Panel the steps after which the logs look like this
 * @typedef {import("../badge.js").Story & {width: number, theme: any}} Data
 */

const BOX_WIDTH = 28;
const MAX_BOX_WIDTH = 44;
const PANEL_MARGIN = 64;
const NAMES_WIDTH = 60;
const MIN_ENTRIES = 3;

/** @param {Moment} moment @param {Data} data */
export function draw(moment, data) {
  const all = groupSteps(moment, data);
  const room = data.width - NAMES_WIDTH;
  const panels = keepEnds(all, Math.max(1, Math.floor(room / (PANEL_MARGIN + MIN_ENTRIES * BOX_WIDTH))));
  const roomForBoxes = room / panels.length - PANEL_MARGIN;
  const offsets = chooseEntries(moment, Math.floor(roomForBoxes / BOX_WIDTH));
  const boxWidth = Math.max(BOX_WIDTH, Math.min(MAX_BOX_WIDTH, Math.floor(roomForBoxes / offsets.length)));

  const heading = panels.map(({ events }) => [
    el("th", { class: "after" }, events.slice(-3).map((event) => badge(data, event))),
    offsets.map((offset) => el("th", { scope: "col", class: moment.first + offset === moment.index && "asked" }, moment.first + offset))]);
  const rows = panels[0].logs.map(({ process }, row) => el("tr", {},
    el("th", { scope: "row" }, traced(shortened(process, 14))),
    panels.map((panel) => drawLog(panel, row, offsets, moment, data))));

  const omission = panels.length < all.length ? ` ${panels.length} of ${all.length} changes are shown.` : "";
  return el("figure", { class: "server-logs", style: `--box: ${boxWidth}px; --row: ${rows.length > 5 ? 18 : 22}px` },
    el("figcaption", {}, panels.length > 1 ? "The logs after each step" : "The logs",
      el("span", {}, `t2 is an entry of term 2. Dashed: not known to be committed.${omission}`)),
    el("table", {}, el("thead", {}, el("tr", {}, el("th", {}, "index"), heading)), el("tbody", {}, rows)));
}

/** Puts the steps in the order of the lanes. Those that change no log, commit or leader share a panel. @param {Moment} moment @param {Data} data */
function groupSteps({ steps, events, first }, { stepsAt }) {
  const place = (/** @type {number} */ k) => stepsAt(events[k])[0]?.event ?? 0;
  const describe = (/** @type {Log[]} */ logs) => JSON.stringify(logs.map(({ terms, leads, commit }) =>
    [leads, terms.map((term, offset) => [term, first + offset <= commit])]));
  /** @type {Panel[]} */
  const panels = [];
  for (const k of [...steps.keys()].sort((a, b) => place(a) - place(b))) {
    const logs = steps[k];
    const previous = panels.at(-1);
    if (previous && describe(previous.logs) === describe(logs)) Object.assign(previous, { logs, events: [...previous.events, events[k]] });
    else panels.push({ logs, events: [events[k]] });
  }
  return panels;
}

/** Keeps the first panel and the last ones. @param {Panel[]} panels @param {number} most */
function keepEnds(panels, most) {
  if (panels.length <= most) return panels;
  return most === 1 ? panels.slice(-1) : [panels[0], ...panels.slice(1 - most)];
}

/** Returns the offsets of the entries that fit, around the one in question. @param {Moment} moment @param {number} most */
function chooseEntries({ steps, first, index }, most) {
  const all = [...steps[0][0].terms.keys()];
  const count = Math.min(all.length, Math.max(MIN_ENTRIES, most));
  const focus = index === null ? all.length : index - first;
  const start = Math.max(0, Math.min(all.length - count, focus - Math.floor(count / 2)));
  return all.slice(start, start + count);
}

/** Draws one server's entries in one panel, and says whether it leads. @param {Panel} panel @param {number} row @param {number[]} offsets @param {Moment} moment @param {Data} data */
function drawLog({ logs, events }, row, offsets, { first, index }, data) {
  const { process, terms, commit, leads, term, last } = logs[row];
  const steps = events.filter((event) => event.slice(0, event.lastIndexOf(":")) === process).flatMap(data.stepsAt);
  const role = steps.some(({ wrong }) => wrong) ? "wrong" : steps.length > 0 && "acts";
  const note = el("td", { class: `note ${role || ""}`, title: leads && `${process} leads term ${term}` }, leads && "leads");
  if (terms[offsets[0]] === null && last !== null) {
    return [note, el("td", { class: `short ${role || ""}`, colspan: offsets.length }, last < first && first <= 1 ? "empty" : `ends at ${last}`)];
  }
  const drawBox = (/** @type {number} */ offset) => {
    const own = terms[offset];
    if (own === null) return null;
    return own < 0 ? drawUnknownEntry() : drawEntry(first + offset, own, first + offset <= commit, data.theme);
  };
  return [note, offsets.map((offset) => el("td", { class: `slot ${role || ""}${first + offset === index ? " asked" : ""}` }, drawBox(offset)))];
}
