// @ts-check
// The "go to" menu: the elections and faults of a run, in order.

import { button, el, number, shortened, timeText, traced } from "./dom.js";

/** @typedef {{text: string, start: number, end: number}} Milestone a period, or one event if both ends are equal */

const MAX_LISTED = 300;

/** @param {any} run @returns {Milestone[]} */
export function findMilestones({ events, findings, faults }) {
  const picture = Object.values(findings).find(({ moment }) => moment?.picture === "leaders")?.moment;
  const elections = (picture?.leaders ?? []).map((/** @type {any} */ { leader, term, from }) => {
    const event = events.find(from);
    const when = term === null ? "" : ` in ${picture.word ?? "term"} ${term}`;
    return { text: `${leader} becomes leader${when}`, start: event, end: event };
  });
  const counts = new Map();
  const periods = faults.spans.map((/** @type {any} */ { what, state, process, start, end }) => {
    const name = state || "fault";
    const sides = what.split(": ").slice(1);
    counts.set(name, (counts.get(name) ?? 0) + 1);
    const text = [`${name} ${counts.get(name)}`, ...sides, process].filter(Boolean).join(": ");
    return { text, start, end: end ?? events.count - 1 };
  });
  return [...elections, ...periods].filter(({ start }) => start >= 0).sort((a, b) => a.start - b.start);
}

/** @param {any} run @param {(milestone: Milestone) => void} visit */
export function openMilestones(run, visit) {
  const { events, time } = run;
  const milestones = /** @type {Milestone[]} */ (run.milestones);
  const when = (/** @type {number} */ event) => (time.unit ? timeText(events.time[event], time.unit) : events.name(event));
  const drawItem = (/** @type {Milestone} */ milestone) => {
    const times = [...new Set([milestone.start, milestone.end])].map(when).join(" to ");
    const choose = () => {
      dialog.close();
      visit(milestone);
    };
    return el("li", {}, button([traced(shortened(milestone.text, 80)), traced(times, "muted")], choose));
  };
  const list = el("ul", {});
  const fill = (/** @type {string} */ wanted) => {
    const phrase = wanted.trim().toLowerCase();
    const having = (/** @type {string[]} */ words) => milestones.filter(({ text }) => words.every((word) => text.toLowerCase().includes(word)));
    const matching = having([phrase]).length ? having([phrase]) : having(phrase.split(" "));
    list.replaceChildren(...matching.slice(0, MAX_LISTED).map(drawItem));
    if (!matching.length) list.append(el("li", { class: "muted" }, "Nothing matches."));
    if (matching.length > MAX_LISTED) list.append(el("li", {}, `and ${number(matching.length - MAX_LISTED)} more`));
  };
  const filter = el("input", {
    placeholder: "filter: n5 leader, partition 2",
    "aria-label": "Filter elections and faults",
    oninput: (/** @type {any} */ input) => fill(input.target.value),
    onkeydown: (/** @type {KeyboardEvent} */ key) => {
      if (key.key !== "Enter") return;
      key.preventDefault(); // or it would also press the button that gets the focus back
      list.querySelector("button")?.click();
    },
  });
  const hint = milestones.length ? "For a fault, the state marks all that changed while it lasted." : "This run has none.";
  const dialog = /** @type {HTMLDialogElement} */ (el("dialog",
    { class: "milestones", "aria-label": "Go to", onclose: () => dialog.remove() },
    el("h2", {}, "Go to an election or a fault"), el("p", { class: "muted" }, hint), filter, list,
    button("close", () => dialog.close())));
  fill("");
  document.body.append(dialog);
  dialog.showModal();
}
