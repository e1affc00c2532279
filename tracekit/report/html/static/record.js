// @ts-check
// The details of one event: its description, time, causal relations and recorded fields.

import { el, number, timeText, traced } from "./dom.js";
import { KINDS } from "./events.js";
import { path, relation } from "./order.js";

/** @param {any} run @param {number} event @param {{cone: import("./order.js").Cone | null, second: number}} selection */
export function record(run, event, { cone: chosen, second }) {
  const { events, time, omitted } = run;
  const [least, most] = events.part || events.marks.unordered.size || events.packed.lacks_links || run.partial.length ? ["at least ", "at most "] : ["", ""];
  const rows = [...events.fields.values()].map((field) => [field.name, field.at(event)]).filter(([, value]) => value !== null);
  const guess = events.guesses.sendOf(event);
  const around = chosen && chosen.event === event ? chosen : null;
  return el("div", {},
    el("h3", {}, traced(events.name(event), "id"), el("span", { class: "kind" }, KINDS[events.kind[event]])),
    el("p", { class: "what" }, traced(events.words(event))),
    el("p", { class: "muted" }, events.marks.untimed.has(event) ? "no time recorded" : time.unit && `${timeText(events.time[event], time.unit)} from the start`),
    marks(events, event),
    guess >= 0 && el("p", { class: "muted" }, "Probably sent at ", traced(events.name(guess), "id"), ". This guess orders no events."),
    around && el("p", { class: "relations" }, el("b", { class: "past" }, `◀ ${least}${number(around.past)} before`), " · ",
      el("b", { class: "future" }, `${least}${number(around.future)} after ▶`), ` · ${most}${number(around.concurrent)} ${events.sent.length && !run.partial.length ? "concurrent" : "in other processes, not ordered by any message"}`),
    chosen && second >= 0 && second !== chosen.event && between(run, chosen, second),
    el("dl", { class: "fields" }, rows.map(([name, value]) => [el("dt", {}, traced(name)), el("dd", { class: value.length > 60 && "long" }, traced(value), " ", inUnits(name, value))])),
    omitted.length > 0 && el("p", { class: "muted" }, `Left out to keep the report small: ${omitted.join(", ")}. `,
      el("code", {}, run.command("--around", event)), " shows them."));
}

/** Formats nanoseconds for reading. Values beyond ten years are shown as a date. @param {string} name @param {string} value */
function inUnits(name, value) {
  if (!name.endsWith("_ns") || !/^-?\d{4,19}$/.test(value)) return null;
  const ns = Number(value);
  return el("span", { class: "muted units" }, ns > 3e17 ? new Date(ns / 1e6).toISOString() : timeText(ns, "ns", Math.abs(ns) / 100));
}

/** @param {import("./events.js").Events} events @param {number} event */
function marks({ marks: { lost, unsent, ambiguous, unordered } }, event) {
  const notes = [lost.has(event) && "no receive of this message is recorded", unsent.has(event) && "no send of this message is recorded",
    ambiguous.has(event) && "several processes sent a message with this id", unordered.has(event) && "it is unknown which events of other processes happened before it"];
  return notes.filter(Boolean).map((text) => el("p", { class: "mark-text" }, text));
}

/** Describes how two events are ordered, and by which messages. @param {any} run @param {import("./order.js").Cone} chosen @param {number} second */
function between({ events, partial }, chosen, second) {
  const how = relation(events, chosen, second);
  const [first, last] = how === "past" ? [second, chosen.event] : [chosen.event, second];
  const [a, b] = [traced(events.name(first), "id"), traced(events.name(last), "id")];
  if (how === "unknown") return el("p", { class: "between" }, "This report cannot tell whether messages order ", a, " and ", b, ", because it does not include all the messages between them.");
  if (how === "concurrent" && events.packed.lacks_links) return el("p", { class: "between" }, "No known message orders ", a, " and ", b, ". But the sends of some receives are not known, so they may not be concurrent.");
  if (how === "concurrent" && (!events.sent.length || partial.length)) return el("p", { class: "between" }, partial.length ? "No message in this report orders " : "No message orders ", a, " and ", b, ".");
  if (how === "concurrent") return el("p", { class: "between" }, a, " and ", b, " are concurrent, so neither could have influenced the other.");
  const chain = path(events, first, last) || [];
  return el("div", { class: "between" }, el("p", {}, a, " happens before ", b, chain.length ? ":" : ", because both are in the same process."),
    el("ol", {}, chain.map((k) => el("li", {}, traced(events.name(events.sent[k]), "id"), " → ", traced(events.name(events.received[k]), "id"), " ",
      traced(events.words(events.received[k]))))));
}
