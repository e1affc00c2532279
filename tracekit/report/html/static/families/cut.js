// @ts-check
// A snapshot, drawn as a cut through the lanes. A message that crosses it backwards proves it inconsistent.

import { el, plural, traced } from "../dom.js";

/** @param {{cut: Record<string, number>, snapshot: string | number, markers: string[]}} moment @param {{setCut: (cut: Record<string, number>, ignored: string[]) => any, events: any}} data */
export function draw({ cut, snapshot, markers }, { setCut, events }) {
  const { inFlight, impossible, lost } = setCut(cut, markers);
  const between = inFlight.length + lost;
  // A log of results may have amounts in its channels, and no messages.
  const messages = plural(between, between > 0 ? "message" : "recorded message");
  const inTransit = `${events.part ? "At least " : ""}${messages} ${between === 1 ? "was" : "were"} in flight${lost ? " or lost" : ""}.`;
  return el("figure", { class: "leading" }, el("figcaption", {}, "Snapshot ", traced(snapshot), el("span", {},
    `The blue line joins the ${plural(Object.keys(cut).length, "recorded state")}. Everything to its left is in the snapshot. `,
    impossible.length > 0 ? el("b", { class: "violated" }, `It shows ${plural(impossible.length, "message")} as received but not yet sent, so the system was never in this state.`)
      : events.sent.length + lost > 0 && inTransit)));
}
