// @ts-check
// Lists the first events in view like a log, or the matches after a search.

import { button, el, number, shortened, traced } from "./dom.js";
import { search } from "./events.js";

const LINES = 20;
const MATCHES = 100;

/** @param {import("./viewport.js").Viewport} viewport */
export function listInView(viewport) {
  const [first, last] = viewport.seen();
  const listed = [];
  for (let event = Math.max(0, first); event <= last && listed.length < LINES; event++) {
    if (!viewport.run.events.complete(first, event)) break; // a log with gaps would mislead
    if (viewport.scene?.lane.has(viewport.run.events.process[event])) listed.push(event);
  }
  return { title: listed.length < LINES ? "Events in view" : "First events in view", listed };
}

/** Lists the page of matches that the cursor is on. @param {number[]} matches in ascending order @param {number} cursor */
export function listMatches(matches, cursor) {
  const current = Math.min(search(matches, cursor), matches.length - 1);
  const start = current - (current % MATCHES);
  const listed = matches.slice(start, start + MATCHES);
  const range = ` ${number(start + 1)} to ${number(start + listed.length)} of ${number(matches.length)}`;
  return { title: `Matches${matches.length > MATCHES ? range : ""}`, listed };
}

/** @param {import("./events.js").Events} events @param {number[]} listed @param {string} title @param {(event: number) => void} choose */
export function listing(events, listed, title, choose) {
  return [el("h3", {}, title),
    el("ul", {}, listed.map((event) => el("li", {},
      button([traced(events.name(event), "id muted"), " ", traced(shortened(events.words(event), 120))], () => choose(event)))))];
}
