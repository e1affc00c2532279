// @ts-check
// A causally consistent run: each client's session, with an arrow from each write to its reads.

import { el, number } from "../dom.js";
import { legend } from "../legend.js";
import { drawTies } from "./causality.js";

const HELP = "Each row is one client's session, in its own order. An arrow leads from a write to a read that returned its value.";
const NOTE_HEIGHT = 40;

/**
 * @param {import("./causality.js").Moment & {total: number, marked: string | null, anomaly: string, has_unmatched: boolean}} moment see `sessions.py`
 * @param {import("./causality.js").Data} data
 */
export function draw(moment, data) {
  const { operations, ties, total, anomaly } = moment;
  const notes = [
    operations.length < total && `${operations.length} of ${number(total)} calls are shown.`,
    moment.has_unmatched && "A read has no arrow if several writes could explain it."];
  const codes = new Set(ties.map(({ code }) => code));
  return el("figure", { class: "leading sessions", "data-tab": "Sessions", "data-help": HELP },
    el("figcaption", {}, "Who read whose writes", el("span", {}, notes.filter(Boolean).join(" "))),
    anomaly && el("p", { class: "callout cause" }, el("b", {}, "Allowed, but not linearizable"), el("span", {}, anomaly)),
    drawTies(moment, { ...data, height: data.height - (anomaly ? NOTE_HEIGHT : 0) }, moment),
    legend([codes.has("reads-from") && "message", codes.has("real-time") && "later"], { message: "is read by" }));
}
