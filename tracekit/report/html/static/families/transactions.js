// @ts-check
// Transactions with their steps and their dependency cycle. The cycle runs clockwise, below the transactions that it relies on.

import { badgeAt } from "../badge.js";
import { el, fitted, shortened, svg, traced, widthOf } from "../dom.js";
import { arrowsAmong, scaleToFit } from "./causality.js";

/**
 * @typedef {{event: string, name: string, steps: [string, boolean][]}} Transaction each step with whether it matters
 * @typedef {{from: string, to: string, kind: string, text: string, cyclic: boolean}} Dependency
 */

const [LINE, ACROSS, DOWN, LETTERS, STEPS] = [16, 150, 44, 44, 5];
const VERBS = new Map([["ww", "overwritten by"], ["wr", "read by"], ["rw", "misses"], ["session", "same client"], ["realtime", "ended before"]]);

/** @param {{transactions: Transaction[], edges: Dependency[]}} moment @param {import("../badge.js").Story & {width: number, height: number, theme: any, choose: (event: string) => void}} data */
export function draw({ transactions, edges }, data) {
  const { theme, choose } = data;
  const rows = rowsOf(transactions, edges);
  const lines = transactions.map(linesOf);
  const half = 10 + Math.max(150, ...lines.flat().map(([text]) => widthOf(text, `600 12px ${theme.sans}`))) / 2;
  const tall = 6 + (LINE * (1 + Math.max(...lines.map((own) => own.length)))) / 2;
  const boxes = Object.fromEntries(rows.flatMap((row, r) => row.flatMap((event, column) => event === undefined ? [] : [[event,
    { x: 2 + half + (2 * half + ACROSS) * column, y: 16 + tall + r * (2 * tall + DOWN), half, tall, row: r, column }]])));
  const [wide, high] = [4 * half + ACROSS + 4, rows.length * (2 * tall + DOWN) - DOWN + 28];
  const arrow = arrowsAmong(Object.values(boxes), wide, theme);
  const scale = scaleToFit(wide, high, data);
  return el("figure", { class: "leading", "data-tab": "Transactions" },
    el("figcaption", {}, edges.length ? "Which transaction must come before which" : "The transactions",
      el("span", {}, edges.length > 0 && "The bold arrows form a cycle, so no order can satisfy them all.")),
    svg("svg", { class: "operations ties transactions", width: wide * scale, height: high * scale, viewBox: `0 0 ${wide} ${high}` },
      edges.map((edge, k) => {
        const opposed = edges.some((other) => other.from === edge.to && other.to === edge.from);
        const [from, to, text] = [boxes[edge.from], boxes[edge.to], `${letter(k)}. ${VERBS.get(edge.kind)}`];
        if (Math.abs(from.row - to.row) < 2) return arrow(from, to, opposed ? 26 : from.column === to.column ? 4 : 0, text, edge.cyclic);
        // A longer arrow runs between the two columns, where no box hides it.
        const [start, end] = [from, to].map((box) => ({ x: box.x + (box.column ? -half : half), y: box.y + tall / 2, half: 1, tall: 1 }));
        return arrow(start, end, (1 - from.column - to.column) * Math.sign(to.row - from.row) * 50, text, edge.cyclic);
      }),
      transactions.map(({ event, name }, k) => svg("g",
        { class: `operation${k === transactions.length - 1 ? " wrong" : ""}`, transform: `translate(${boxes[event].x - half} ${boxes[event].y - tall})`, onclick: () => choose(event) },
        svg("rect", { width: 2 * half, height: 2 * tall, rx: 5 }),
        svg("text", { class: "name", x: 10, y: LINE + 2 }, fitted(`${name} · ${event}`, 2 * half - 20, `600 12px ${theme.mono}`)),
        lines[k].map(([text, matters], line) => svg("text", { class: matters ? "matters" : "", x: 10, y: LINE * (line + 2) + 2 }, text)))),
      transactions.map(({ event }) => badgeAt(data, event, boxes[event].x - half + 8, boxes[event].y - tall - 3))),
    el("ol", { class: "argument" }, edges.map(({ text }, k) => el("li", {}, `${letter(k)}. `, traced(text)))));
}

/** Lays out two columns: the other transactions snake down to the cycle, which runs down one column and up the other. @param {Transaction[]} transactions @param {Dependency[]} edges */
function rowsOf(transactions, edges) {
  const events = transactions.map(({ event }) => event);
  const ring = events.filter((event) => edges.some((edge) => edge.cyclic && [edge.from, edge.to].includes(event)));
  const others = events.filter((event) => !ring.includes(event));
  const pairs = (/** @type {string[]} */ some) => [...Array(Math.ceil(some.length / 2)).keys()];
  if (!ring.length) return pairs(others).map((r) => others.slice(2 * r, 2 * r + 2));
  const above = pairs(others).map((r) => [others.at(-2 * r - 1 - (r % 2)), others.at(-2 * r - 2 + (r % 2))]).reverse();
  return [...above, ...pairs(ring).map((r) => [ring.at(-r), 2 * r + 1 < ring.length ? ring[r + 1] : undefined])];
}

/** The steps to show. Of a long transaction, only those that matter. @param {Transaction} transaction @returns {[string, boolean][]} */
function linesOf({ steps }) {
  const shown = steps.length > STEPS ? [...steps.filter(([, matters]) => matters), ["…", false]] : steps;
  return shown.map(([text, matters]) => [shortened(text, LETTERS), Boolean(matters)]);
}

/** The letter of an item in the list below the picture. @param {number} k @returns {string} */
function letter(k) {
  return (k < 26 ? "" : letter(Math.floor(k / 26) - 1)) + String.fromCharCode(97 + (k % 26));
}
