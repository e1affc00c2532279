// @ts-check
// Decides what a finding shows before the user has asked for anything.

import { fillsWindow } from "./frame.js";

/**
 * @typedef {object} Finding see `page.schema.json`
 * @property {import("./drawing.js").Step[]} steps
 * @property {number} culprit
 * @property {{picture: string, index?: number | null} | null} moment
 * @property {{event: number, label: string}[]} [around]
 */

const MAX_STEPS = 8;
/** The classes that make a story lower, starting with the one that hides least. */
const ECONOMIES = ["short-lines", "no-lines", "no-sources", "short-steps"];

/** The steps that must be in sight: those that lead up to the one that breaks the rule. @param {Finding} finding */
export function findKeySteps({ steps, culprit }) {
  const first = Math.max(0, culprit + 1 - MAX_STEPS);
  return steps.slice(first, first + MAX_STEPS);
}

/**
 * Prefers the family's picture, unless it lacks a part of the story, such as what the servers did.
 * @param {Finding} finding
 * @param {import("./frame.js").Frame} frame with the picture drawn
 * @param {HTMLElement} article
 */
export function chooseView(finding, frame, article) {
  const isOnlyMeasured = "verdict" in article.dataset && !("turn" in article.dataset);
  if (isOnlyMeasured) return frame.findView("details");
  const showsServers = finding.moment?.picture === "leaders" && "rows" in finding.moment;
  if (showsServers || finding.moment?.picture === "id") return frame.findView("picture");
  const hasMarks = finding.around?.some((mark) => mark.label);
  if (hasMarks || !frame.hasSteps(findKeySteps(finding))) return "lanes";
  return frame.findView("picture");
}

/** The index of the log entry that a finding is about. Only then is the state its evidence. @param {Finding} finding */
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
