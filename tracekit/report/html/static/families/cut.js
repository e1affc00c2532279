// @ts-check
// A snapshot, drawn as a cut through the lanes. A message that crosses it backwards proves it inconsistent.

import { el, plural, traced } from "../dom.js";

/**
 * @param {{cut: Record<string, number>, snapshot: string | number, markers: string[], doubtful?: boolean}} moment
 *   doubtful: no check has found the snapshot violated
 * @param {{setCut: (cut: Record<string, number>, ignored: string[]) => any, events: any, proven: boolean}} data
 */
export function draw({ cut, snapshot, markers, doubtful }, { setCut, events, proven }) {
  const crossing = setCut(cut, markers);
  const states = plural(Object.keys(cut).length, "recorded state");
  const messages = crossing.impossible.length
    ? describeImpossible(crossing.impossible.length, proven && !doubtful)
    : describeInFlight(crossing, events);
  return el("figure", { class: "leading cut" }, el("figcaption", {}, "Snapshot ", traced(snapshot), " ",
    el("span", {}, `Everything to the left of the blue line is in its ${states}. `, messages)));
}

/** @param {number} count @param {boolean} isProven */
function describeImpossible(count, isProven) {
  const finding = `It shows ${plural(count, "message")} as received but not yet sent`;
  if (!isProven) return `${finding}, but the log does not prove a violation.`;
  return el("b", { class: "violated" }, `${finding}, so the system was never in this state.`);
}

/** @param {{inFlight: number[], lost: number}} crossing @param {any} events */
function describeInFlight({ inFlight, lost }, events) {
  const count = inFlight.length + lost;
  if (!count) return ""; // a log of results may have amounts in its channels, and no messages
  const messages = `${events.part ? "At least " : ""}${plural(count, "message")}`;
  return `${messages} ${count === 1 ? "was" : "were"} in flight${lost ? " or lost" : ""}.`;
}
