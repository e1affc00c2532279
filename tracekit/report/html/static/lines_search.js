// @ts-check
// Searches the original lines, ignoring case. The strictest reading of a query that matches some line is used.

import { Lines } from "./lines_data.js";
import { inTurns } from "./packing.js";
import { find } from "./search.js";

/**
 * @typedef {{terms: string[], wholeNumbers: boolean}} Reading wholeNumbers: `cart:1` does not match `cart:12`
 * @typedef {{lines: Lines, matches: number[], total: number, marks: RegExp | null}} Result
 */

const RELATION = /\b(?:before|after|concurrent|motif)\([^)]*\)/g;
const MAX_QUERY_LENGTH = 1_000;

/**
 * Finds the lines that contain a query. If none does, it finds the lines that the query names or whose events match.
 * @param {Lines} lines @param {string} query @param {boolean} askServer @returns {Promise<Result>}
 */
export async function findLines(lines, query, askServer) {
  const byText = await findText(lines, query, askServer);
  if (byText) return byText;
  await lines.events.read();
  let matches = findBySource(lines, query);
  if (!matches.length) matches = await findByEvents(lines, query);
  const related = matches.length ? null : await findRelatedText(lines, query);
  return related ?? { lines, matches, total: matches.length, marks: null };
}

/** @param {Lines} lines @param {string} query @param {boolean} askServer @returns {Promise<Result | null>} */
async function findText(lines, query, askServer) {
  for (const reading of listReadings(query.slice(0, MAX_QUERY_LENGTH))) {
    const patterns = reading.terms.map((term) => writePattern(term, reading.wholeNumbers));
    const marks = new RegExp(`(${patterns.join("|")})`, "i");
    const request = [...reading.terms.map((term) => ["term", term]), ["whole", String(reading.wholeNumbers)]];
    const served = askServer ? await Lines.fetch(request, lines.events) : null;
    const matches = served ? [...served.texts.keys()] : await matchAll(lines.texts, patterns);
    const total = served?.packed.matches ?? matches.length;
    if (total) return { lines: served ?? lines, matches, total, marks };
  }
  return null;
}

/** A query is a phrase, or else words and quoted phrases in any order. @param {string} query @returns {Reading[]} */
function listReadings(query) {
  const words = [...query.matchAll(/"([^"]+)"(?!\S)|\S+/g)].map((match) => match[1] ?? match[0]);
  const splits = words[0] === query ? [words] : [[query], words];
  const strictness = /\d/.test(query) ? [true, false] : [false];
  return strictness.flatMap((wholeNumbers) => splits.map((terms) => ({ terms, wholeNumbers })));
}

/** @param {string} term @param {boolean} wholeNumbers */
function writePattern(term, wholeNumbers) {
  const before = wholeNumbers && /^\d/.test(term) ? "(?<!\\d)" : "";
  const after = wholeNumbers && /\d$/.test(term) ? "(?!\\d)" : "";
  return before + term.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&") + after;
}

/** @param {string[]} texts @param {string[]} patterns */
async function matchAll(texts, patterns) {
  const expressions = patterns.map((pattern) => new RegExp(pattern, "i"));
  /** @type {number[]} */
  const matches = [];
  await inTurns(texts.length, (line) => {
    if (expressions.every((expression) => expression.test(texts[line]))) matches.push(line);
  });
  return matches;
}

/** Finds `api.log` or `api.log:13`. @param {Lines} lines @param {string} query */
function findBySource(lines, query) {
  const [, file, number] = /^(.*):(\d+)$/.exec(query) ?? ["", query, ""];
  const inFile = [...lines.texts.keys()].filter((line) => lines.fileOf(line) === file);
  return number ? inFile.filter((line) => lines.columns.number[line] === Number(number)) : inFile;
}

/** @param {Lines} lines @param {string} query */
async function findByEvents(lines, query) {
  const { found } = await find(lines.events, query);
  const owners = new Set();
  await inTurns(found.length, (k) => owners.add(lines.lineOf(found[k])));
  return [...lines.texts.keys()].filter((line) => owners.has(line));
}

/** Finds `status=500 before(n1:27)`. @param {Lines} lines @param {string} query @returns {Promise<Result | null>} */
async function findRelatedText(lines, query) {
  const relations = query.match(RELATION);
  const text = query.replace(RELATION, " ").trim();
  if (!relations || !text) return null;
  const result = await findText(lines, text, false);
  if (!result) return null;
  const related = new Set(await findByEvents(lines, relations.join(" ")));
  const matches = result.matches.filter((line) => related.has(line));
  return { ...result, matches, total: matches.length };
}
