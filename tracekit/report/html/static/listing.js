// @ts-check
// Lists the first events in view like a log, or the matches after a search.

import { button, el, shortened, traced } from "./dom.js";

const LINES = 20;

/** @param {import("./viewport.js").Viewport} viewport @returns {number[]} */
export function firstInView(viewport) {
  const [first, last] = viewport.seen();
  const listed = [];
  for (let event = Math.max(0, first); event <= last && listed.length < LINES; event++) {
    if (!viewport.found && !viewport.run.events.complete(first, event)) break; // a log with gaps would mislead
    if (viewport.scene?.lane.has(viewport.run.events.process[event]) && (viewport.found?.has(event) ?? true)) listed.push(event);
  }
  return listed;
}

/** @param {import("./events.js").Events} events @param {number[]} listed @param {boolean} searched @param {(name: string) => void} choose */
export function listing(events, listed, searched, choose) {
  return [el("h3", {}, `${listed.length < LINES ? "" : "First "}${searched ? "matches" : "events"} in view`),
    el("ul", {}, listed.map((event) => el("li", {},
      button([traced(events.name(event), "id muted"), " ", traced(shortened(events.words(event), 120))], () => choose(events.name(event))))))];
}
