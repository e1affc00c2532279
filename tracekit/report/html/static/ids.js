// @ts-check
// The orders or jobs that `--per` follows, each with its lines from all services. See `ids.py`.

import { number, plural } from "./dom.js";
import { unpackedText } from "./packing.js";

/**
 * @typedef {{number: number, event: string, writer: string, time: number | null, step: string, text: string | null, source: string}} Line
 * @typedef {{id: string, total: number, lines: Line[]}} Story
 */

export class Ids {
  /** @param {{total: number, stories: string}} packed */
  static async open({ total, stories }) {
    return new Ids(total, JSON.parse(await unpackedText(stories)));
  }

  /** @param {number} total @param {Story[]} stories with the most important first */
  constructor(total, stories) {
    this.stories = new Map(stories.map((story) => [story.id, story]));
    this.first = stories[0].id;
    /** Says how many ids the page has, unless it has them all. */
    this.share = stories.length < total ? `${number(stories.length)} of ${plural(total, "id")}` : "";
  }

  /** Returns an id in the form of a finding, whose steps are its lines. @param {string} id @param {import("./events.js").Events} events */
  asFinding(id, events) {
    const lines = this.stories.get(id)?.lines ?? [];
    const steps = lines.map((line) => ({ event: events.find(line.event), number: line.number, label: line.step, wrong: false, cause: false, message: null }));
    return { verdict: "", steps: steps.filter(({ event }) => event >= 0), culprit: -1, moment: { picture: "id", id } };
  }
}

/** Marks the link to the id that is shown. @param {HTMLElement} article @param {string} id */
export function markId(article, id) {
  for (const link of article.querySelectorAll(".groups a")) link.setAttribute("aria-current", String(link.textContent === id));
}
