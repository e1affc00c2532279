// @ts-check
// Decides what a finding shows before the user has asked for anything.

import { FAULT } from "./events.js";
import { fillsWindow } from "./frame.js";
import { listStoryEvents } from "./story.js";

/**
 * @typedef {object} Finding see `page.schema.json`
 * @property {import("./drawing.js").Step[]} steps
 * @property {number} culprit
 * @property {{picture: string, index?: number | null, leaders?: {from: string}[]} | null} moment
 * @property {string} verdict
 * @property {{event: number, label: string}[]} [around]
 * @property {import("./clocks.js").Clock | null} [clock]
 * @property {boolean} [healthy]
 */

const MAX_STEPS = 8;
/** With more events than this among those of a story, the story is hard to see. */
const MAX_OTHER_EVENTS = 30;
/** How many events can be read at once: without values, with a number at each, and with a vector at each. */
const READABLE = { plain: 70, numbers: 40, vectors: 28 };
/** The classes that make a story lower, starting with the one that hides least. */
const ECONOMIES = ["short-lines", "no-lines", "no-sources", "short-steps"];

/** The steps that must be in sight: those that lead up to the one that breaks the rule. @param {Finding} finding */
export function findKeySteps({ steps, culprit }) {
  const first = Math.max(0, culprit + 1 - MAX_STEPS);
  return steps.slice(first, first + MAX_STEPS);
}

/**
 * Prefers the family's picture, unless it lacks steps. It need not show the faults, or who served a read: the cause says both.
 * @param {Finding} finding
 * @param {import("./frame.js").Frame} frame with the picture drawn
 * @param {HTMLElement} article
 * @param {import("./events.js").Events} events
 */
export function chooseView(finding, frame, article, events) {
  const isOnlyMeasured = "verdict" in article.dataset && !("turn" in article.dataset) && finding.verdict !== "violated";
  if (isOnlyMeasured) return frame.findView("details");
  const showsServers = finding.moment?.picture === "leaders" && "rows" in finding.moment;
  if (showsServers || finding.moment?.picture === "id") return frame.findView("picture");
  const needed = findKeySteps(finding).filter((step) => !step.cause || !(step.serves || events.kind[step.event] === FAULT));
  return frame.hasSteps(needed) ? frame.findView("picture") : "lanes";
}

/**
 * Returns the events of a story about servers, if so many others lie among them that those are best folded away.
 * @param {Finding} finding @param {import("./events.js").Events} events
 */
export function chooseKeptEvents({ steps, verdict, moment, around = [] }, events) {
  const isAboutServers = steps.some((step) => step.cause) || ["logs", "values"].includes(moment?.picture ?? "");
  if (verdict !== "violated" || !isAboutServers || !steps.length) return null;
  const own = listStoryEvents({ story: steps, events });
  const [first, last] = [own[0], own[own.length - 1]];
  if (events.place(last) - events.place(first) < own.length + MAX_OTHER_EVENTS) return null;
  const marks = around.filter(({ label }) => label).map(({ event }) => event);
  return [...new Set([...own, ...marks])].sort((a, b) => a - b);
}

/**
 * Chooses as many events as can be read: around the last election, or else from just before the first message. It is null if all can.
 * @param {Finding} finding @param {import("./events.js").Events} events @returns {{first: number, last: number, cursor: number} | null}
 */
export function chooseStretch({ clock, healthy, moment }, events) {
  const hasVectors = clock?.components && !clock.abridged;
  const length = clock ? READABLE[hasVectors ? "vectors" : "numbers"] : READABLE.plain;
  if (!(clock || healthy) || events.count <= 1.5 * length) return null;
  const elected = events.find(moment?.leaders?.at(-1)?.from ?? "");
  const last = Math.min(events.count - 1, Math.max(length, elected + Math.round(length / 3)));
  if (elected >= 0) return { first: last - length, last, cursor: elected };
  const firstSend = events.sent.length && !events.part ? events.sent[0] : 0;
  const first = firstSend < length / 2 ? 0 : Math.min(firstSend - 4, events.count - 1 - length);
  return { first, last: first + length, cursor: first + length };
}

/** The index of the log entry that a finding is about. @param {Finding} finding */
export function findEntryInQuestion({ moment }) {
  return moment?.picture === "logs" ? moment.index ?? null : null;
}

/** Hides details of a story until it fits its column. A selected step shows them again. @param {HTMLElement} article */
export function fitStory(article) {
  const story = article.querySelector(".side .story");
  const column = story?.parentElement;
  if (!story || !column) return;
  story.classList.remove(...ECONOMIES);
  if (!fillsWindow()) return;

  const limit = column.getBoundingClientRect().bottom - column.scrollTop;
  for (const economy of ECONOMIES) {
    if (story.getBoundingClientRect().bottom <= limit) return;
    story.classList.add(economy);
  }
}

/** Scrolls a pane, but not the page, until an element is in sight. @param {Element | null | undefined} element */
export function scrollToElement(element) {
  const pane = element?.closest(".side, .moment, .scrolls");
  if (!element || !pane) return;
  const excess = element.getBoundingClientRect().bottom - pane.getBoundingClientRect().bottom;
  pane.scrollTop += Math.max(0, Math.ceil(excess));
  const overhang = element.getBoundingClientRect().right - pane.getBoundingClientRect().right;
  pane.scrollLeft += Math.max(0, Math.ceil(overhang));
}
