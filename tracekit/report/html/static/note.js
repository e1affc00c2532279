// @ts-check
// The status line below the lanes: how much of the run is shown, what is missing, and whether a cut is consistent.

import { el, number, plural, shortened } from "./dom.js";

/** @param {any} run @param {import("./viewport.js").Viewport} viewport @param {string} served how to load more events; empty without a server */
export function note({ events, partial, faults, show }, viewport, served) {
  if (viewport.cut && !events.sent.length) return ["This report has no linked messages, so it cannot show whether this cut is consistent."];
  if (viewport.cut) return [cutNote(viewport.crossing, Boolean(events.part || partial.length))];
  const [first, last] = viewport.seen();
  const total = events.place(events.count);
  /** @type {any[]} */
  const parts = [`${number(total && Math.max(0, events.place(last) - events.place(first) + 1))} of ${plural(total, "event")}`];
  if (viewport.kept) parts[0] = `${number(viewport.kept.length)} of ${plural(total, "event")}`;
  if (viewport.clock) parts.push(` · values are ${viewport.clock.caption}`);
  if (partial.length) parts.push(` · for ${shortened(partial.join(", "), 60)}, only the lines about writes, elections, faults and findings are drawn`);
  if (faults.omitted) parts.push(` · the last ${plural(faults.omitted, "fault event")} are not drawn`);
  if (served && !viewport.kept && !events.complete(first, last)) parts.push(` · ${served}`);
  if (!served && events.part) {
    parts.push(` · This file holds only ${number(events.count)} of them because of --report-size, mostly around findings, elections and faults. For the rest: `, el("code", {}, `${show} --browser`));
  }
  return parts;
}

/** @param {ReturnType<typeof import("./cut.js").crossing>} crossing @param {boolean} partly whether the page lacks messages */
function cutNote({ inFlight, impossible, lost }, partly) {
  if (impossible.length) return `This cut is inconsistent: ${plural(impossible.length, "message")} received but not yet sent.`;
  const between = `${plural(inFlight.length + lost, "message")} in flight${lost ? ` or lost (${number(lost)} never received)` : ""}.`;
  return partly ? `No message in this report contradicts this cut, which has at least ${between}` : `The run may have been in this state, with ${between}`;
}
