// @ts-check
// Searches events: `n1 vote`, `term=2`, `n1:27`, `before(n1:27)`, `after(...)`, `concurrent(...)`, `motif(gather)`. Every term must match.

import { KINDS } from "./events.js";
import { MOTIFS } from "./motifs.js";
import { cone, relation } from "./order.js";
import { inTurns } from "./packing.js";

/** @typedef {import("./events.js").Events} Events @typedef {(event: number) => boolean} Test */

const RELATIONS = { before: "past", after: "future", concurrent: "concurrent" };
const NOT_ATTRIBUTES = ["source", "line", "message", "time_ns"];

/**
 * The numbers of the matching events, in ascending order.
 * @param {Events} events @param {string} query
 * @returns {Promise<{found: number[], problem: string}>}
 */
export async function find(events, query) {
  const parts = query.match(/\w+\([^)]*\)|\S+/g) || [];
  /** @type {Test[]} */
  const tests = [];
  for (const part of parts) {
    const test = await testOf(events, part);
    if (typeof test === "string") return { found: [], problem: test };
    tests.push(test);
  }
  /** @type {number[]} */
  const found = [];
  await inTurns(tests.length ? events.count : 0, (event) => {
    if (tests.every((test) => test(event))) found.push(event);
  });
  return { found, problem: "" };
}

/** @param {Events} events @param {string} part @returns {Promise<Test | string>} the term's test, or an error message */
async function testOf(events, part) {
  const motif = /^motif\((.*)\)$/.exec(part);
  if (motif) {
    const members = await MOTIFS.get(motif[1].trim())?.(events);
    return members ? (event) => members.has(event) : `motifs are ${[...MOTIFS.keys()].join(", ")}`;
  }
  const causal = /^(before|after|concurrent)\((.*)\)$/.exec(part);
  if (causal) {
    const centre = events.find(causal[2].trim());
    const around = centre < 0 ? null : cone(events, centre);
    const wanted = RELATIONS[/** @type {"before"} */ (causal[1])];
    return around ? (event) => relation(events, around, event) === wanted : `${events.part ? "this report has" : "there is"} no event ${causal[2]}`;
  }
  const named = events.find(part);
  if (named >= 0) return (event) => event === named;
  const process = events.processes.indexOf(part);
  if (process >= 0) return (event) => events.process[event] === process;
  const equation = /^([\w.]+)=(.*)$/.exec(part);
  if (equation) {
    const fields = [...events.fields.values()].filter(({ name }) => name === equation[1] || name.endsWith(`.${equation[1]}`));
    if (!fields.length && events.packed.omitted.length) return `this report has no field ${equation[1]}`;
    return fields.length ? (event) => fields.some((field) => field.at(event) === equation[2]) : `there is no field ${equation[1]}`;
  }
  const kind = KINDS.indexOf(part);
  if (kind >= 0) return (event) => events.kind[event] === kind;
  const text = part.toLowerCase().replace(/_/g, " ");
  const fields = ["name", "f", "key", "text"].map((name) => events.fields.get(name)).filter((field) => field !== undefined);
  /** @type {Map<string, boolean>} a cache, since many events share few strings */
  const known = new Map();
  const has = (/** @type {string | null | undefined} */ value) => {
    if (value === null || value === undefined) return false;
    if (!known.has(value)) known.set(value, value.toLowerCase().replace(/_/g, " ").includes(text));
    return Boolean(known.get(value));
  };
  const hasId = testOfIds(events, part);
  return (event) => has(events.descriptions.get(event)) || fields.some((field) => has(field.at(event))) || hasId(event);
}

/**
 * Tests a span's ids and attributes for a whole word, so that `job-9` finds `/jobs/job-9` but not `job-90`.
 * Other events have at most the field `id`.
 * @param {Events} events @param {string} word @returns {Test}
 */
function testOfIds(events, word) {
  if (!events.fields.has("span.name")) return (event) => events.value("id", event) === word;
  const escaped = word.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  const pattern = new RegExp(`(?<![a-z0-9])${escaped}(?![a-z0-9])`, "i");
  const fields = [...events.fields.values()].filter(({ name }) => !NOT_ATTRIBUTES.includes(name));
  return (event) => fields.some((field) => pattern.test(field.at(event) ?? ""));
}
