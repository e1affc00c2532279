// @ts-check
// Shows the path of a call, from the pictures in the page (see `paths.py`). A stale read's is beside that of the write it missed.

import { button, el, traced } from "./dom.js";
import { INFO, INVOKE } from "./events.js";
import { draw } from "./families/waterfall.js";
import { unpackedText } from "./packing.js";

/** @typedef {import("./families/waterfall.js").Moment & {events: string[], sentences: string[], missed?: string}} Path a fast call may have only `events` */

const GAP = 16;
const MIN_WIDTH = 420;

/** @param {string} packed @returns {Promise<Map<string, Path>>} by the name of the call's invocation, the slowest first */
export async function readPaths(packed) {
  return new Map(packed ? JSON.parse(await unpackedText(packed)).map((/** @type {Path} */ path) => [path.events[0], path]) : []);
}

/** Returns the name of the invocation of an event's call, or "" if it is not a call's. @param {import("./events.js").Events} events @param {number} event */
export function callOf(events, event) {
  const isCall = events.kind[event] >= INVOKE && events.kind[event] <= INFO;
  return isCall ? events.name(Math.min(event, events.partner.get(event) ?? event)) : "";
}

/** The call that is shown until the user selects one: the finding's stale read, its last call, or the slowest. @param {any} run @param {any} finding */
export function chooseCall({ events, paths }, { steps }) {
  const calls = steps.map((/** @type {any} */ step) => callOf(events, step.event)).filter((/** @type {string} */ call) => paths.has(call));
  return calls.findLast((/** @type {string} */ call) => paths.get(call).missed) ?? calls.at(-1) ?? paths.keys().next().value ?? "";
}

/** A call's path, followed by that of the write that it missed. @param {any} run @param {string} call @returns {Path[]} */
export function listPaths({ paths }, call) {
  const path = paths.get(call);
  return [path, paths.get(path?.missed)].filter(Boolean);
}

/** @param {any} run @param {string} call @param {number} room the width @param {(name: string) => void} choose */
export function drawPaths(run, call, room, choose) {
  const paths = listPaths(run, call);
  if (!paths.length || !paths.every((path) => path.spans)) {
    const command = el("code", {}, run.command("--path", run.events.find(call)));
    return [el("p", {}, "This report times only the steps of the slowest calls, and of those in findings. For this call, run ", command, ".")];
  }
  const width = paths.length > 1 && room >= 2 * MIN_WIDTH ? (room - GAP) / 2 : room;
  const data = { width, theme: run.theme, choose, stepsAt: () => [] };
  return paths.map((path, k) => {
    const title = k ? `The write that it missed: ${path.title}` : path.title;
    return el("div", { class: k ? "missed" : "", style: `width: ${width}px` }, draw({ ...path, title }, data));
  });
}

/** Says where a selected call's time went, with a link to its path. @param {any} run @param {string} call @param {() => void} open */
export function summarizePath({ paths }, call, open) {
  if (!call || !paths.size) return [];
  return [el("p", { class: "to-path" }, traced(paths.get(call)?.sentences?.[0] ?? ""), " ", button("Show its path", open, { class: "link" }))];
}
