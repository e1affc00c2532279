// @ts-check
// Answers "why is this allowed?" for the selected operation, from the explanations in the page (see `allowed.py`).

import { button, el, traced } from "./dom.js";
import { INFO, INVOKE } from "./events.js";
import { unpackedText } from "./packing.js";

/** @typedef {{event: string, subject: string, check: string, sentences: string[], order: [string, string, string | null][], finding: string | null, assumes: string[]}} Explanation */

/** @param {string} packed @returns {Promise<Map<string, Explanation>>} by the name of one of the operation's events */
export async function readExplanations(packed) {
  return new Map(packed ? JSON.parse(await unpackedText(packed)).map((/** @type {Explanation} */ one) => [one.event, one]) : []);
}

/** Returns no nodes if the event is not part of an operation. @param {any} run @param {number} event @param {(name: string) => void} choose */
export function allowed({ events, explanations, command: commandFor }, event, choose) {
  if (!(events.kind[event] >= INVOKE && events.kind[event] <= INFO)) return [];
  const name = events.name(event);
  /** @type {Explanation | undefined} */
  const why = explanations.get(name) ?? explanations.get(events.name(events.partner.get(event) ?? event));
  const wrong = why !== undefined && why.finding !== null;
  const head = [el("h3", {}, wrong ? "This is not allowed" : why && !why.check ? "No explanation" : "Why is this allowed?"),
    el("p", {}, el("b", {}, traced(events.processes[events.process[event]]), ": ", traced(events.operation(event))))];
  const command = el("code", {}, commandFor("--why", event));
  if (!why) return [...head, el("p", {}, "This operation's explanation was left out to keep the report small. To see it, run ", command, ".")];
  return [...head, ...why.sentences.map((sentence) => el("p", {}, traced(sentence))),
    ...(why.order.length > 1 ? [el("p", {}, "The operations take effect in this order:"), el("ol", {}, why.order.map(([other, text, source]) => el("li", { class: other === why.subject && "subject" },
      button([traced(other.slice(0, other.lastIndexOf(":"))), " ", traced(text), " ", traced(source ?? other, "muted")], () => other === why.subject || choose(other), { class: "link" }))))] : []),
    why.finding ? el("p", {}, el("a", { href: `#${encodeURIComponent(why.finding)}` }, `Open the violation of ${why.check}`))
      : el("p", { class: "muted", title: why.assumes.join("; ") }, why.check ? [wrong ? "It violates " : "Allowed by ", why.check, "."] : [command, " searches further."])];
}
