// @ts-check
// A causally consistent run: each client's session, with an arrow from each write to its reads.

import { el, number, shortened, svg, widthOf } from "../dom.js";
import { legend } from "../legend.js";
import { arrowsAmong, client, groupByClient, passesThrough, placeInColumns } from "./causality.js";

/**
 * @typedef {object} Moment see `sessions.py`
 * @property {{event: string, text: string}[]} operations @property {import("./causality.js").Tie[]} ties
 * @property {number} total @property {string | null} marked @property {string} anomaly @property {boolean} has_unmatched
 * @typedef {{width: number, height: number, theme: any, choose: (event: string) => void}} Data
 */

const HELP = "Each row is one client's session, in its own order. An arrow leads from a write to a read that returned its value.";
const NOTE_HEIGHT = 60;
const [MIN_ROW, MAX_ROW] = [56, 120];
const DOT = 6;
const MIN_SCALE = 0.8;
const BENDS = [0, 40, -40, 70, -70]; // of an arrow, in the order in which they are tried
const STAGGER = 0.4; // the least distance from a write to its reads in other rows, in columns

/** @param {Moment} moment @param {Data} data */
export function draw(moment, data) {
  const { operations, ties, total, anomaly } = moment;
  const notes = [
    operations.length < total && `${operations.length} of ${number(total)} calls are shown.`,
    moment.has_unmatched && "A read has no arrow if several writes could explain it."];
  const codes = new Set(ties.map(({ code }) => code));
  return el("figure", { class: "leading sessions", "data-tab": "Sessions", "data-help": HELP },
    el("figcaption", {}, "Who read whose writes", el("span", {}, notes.filter(Boolean).join(" "))),
    anomaly && el("p", { class: "callout cause" }, el("b", {}, "Allowed, but not linearizable"), el("span", {}, anomaly)),
    drawSessions(moment, { ...data, height: data.height - (anomaly ? NOTE_HEIGHT : 0) }),
    legend([codes.has("reads-from") && "message", codes.has("real-time") && "later"], { message: "is read by" }));
}

/** Calls are dots, since an arrow that passed behind a box would seem to start there. @param {Moment} moment @param {Data} data */
function drawSessions({ operations, ties, marked }, { width, height, theme, choose }) {
  const rows = groupByClient(operations);
  const names = rows.map(([event]) => shortened(client(event), 14));
  const left = 36 + Math.max(...names.map((name) => widthOf(name, `600 12px ${theme.mono}`)));
  const label = 24 + Math.max(...operations.map(({ text }) => widthOf(shortened(text, 30), `700 12px ${theme.sans}`)));
  const places = placeInColumns(rows, ties, STAGGER);
  const last = Math.max(...places.values());
  const column = Math.max(label, (width - left - label) / Math.max(last, 2));
  const wide = Math.max(width, left + column * last + label);
  const row = Math.max(MIN_ROW, Math.min(MAX_ROW, height / rows.length));
  const dots = Object.fromEntries(rows.flatMap((events, r) =>
    events.map((event) => [event, { x: left + column * (places.get(event) ?? 0), y: row * (r + 0.5), half: DOT, tall: DOT }])));

  const drawArrow = arrowsAmong([], wide, theme);
  const arrows = ties.map(({ from, to, code }) => {
    const others = Object.values(dots).filter((dot) => dot !== dots[from] && dot !== dots[to]);
    const isLevel = dots[from].y === dots[to].y;
    const bend = isLevel ? -row / 2 : BENDS.find((each) => !passesThrough(dots[from], dots[to], each, others)) ?? 0;
    return svg("g", { class: code, "data-from": from, "data-to": to }, drawArrow(dots[from], dots[to], bend, "", false));
  });
  const calls = operations.map(({ event, text }) => {
    const { x, y } = dots[event];
    const leadsUp = ties.some(({ from, to }) => from === event && dots[to].y < y);
    return svg("g", { class: `operation${event === marked ? " marked" : ""}`, "data-event": event, onclick: () => choose(event) },
      svg("title", {}, `${event}: ${text}`), svg("circle", { cx: x, cy: y, r: DOT - 1 }),
      svg("text", { x: x + DOT + 2, y: leadsUp ? y + 17 : y - 8 }, shortened(text, 30)));
  });
  const lanes = rows.map(([event], r) => [
    svg("line", { x1: left - 20, x2: wide, y1: dots[event].y, y2: dots[event].y }),
    svg("text", { class: "name", x: 4, y: dots[event].y + 4 }, names[r])]);
  const high = row * rows.length;
  const scale = Math.max(MIN_SCALE, width / wide);
  return svg("svg", { class: "operations", width: wide * scale, height: high * scale, viewBox: `0 0 ${wide} ${high}` }, lanes, arrows, calls);
}
