// @ts-check
// Keyboard shortcuts.

import { openHelp } from "./help.js";

/** @type {Record<string, [number, number]>} */
const WALKS = { ArrowRight: [1, 0], ArrowLeft: [-1, 0], ArrowDown: [0, 1], ArrowUp: [0, -1] };

/**
 * @param {KeyboardEvent} key
 * @param {import("./report.js").Report | null} report the open run, if any
 * @param {import("./groups.js").RunSwitch} runs
 * @param {() => void} switchTheme
 */
export function press(key, report, runs, switchTheme) {
  const typing = /^(INPUT|TEXTAREA|SELECT)$/.test(document.activeElement?.tagName || "");
  if (key.ctrlKey || key.metaKey || key.altKey || typing || document.querySelector("dialog[open]")) return;
  if (key.defaultPrevented || (key.key === " " && document.activeElement?.matches("button, summary"))) return;
  /** @type {Record<string, () => void>} */
  const actions = {
    n: () => runs.turn(report, 1),
    p: () => runs.turn(report, -1),
    N: () => report?.repeat("next"),
    P: () => report?.repeat("prev"),
    j: () => runs.step(1),
    k: () => runs.step(-1),
    a: () => runs.openGroups(),
    d: switchTheme,
    "?": () => openHelp(report?.article),
  };
  if (key.key in actions) {
    key.preventDefault();
    actions[key.key]();
  } else if (report) pressInRun(key, report);
}

/** @param {KeyboardEvent} key @param {import("./report.js").Report} report */
function pressInRun(key, report) {
  const { viewport } = report;
  if (!viewport || !report.finding) return;
  /** @type {Record<string, () => void>} */
  const actions = {
    ArrowRight: () => report.navigation.advance(1),
    ArrowLeft: () => report.navigation.advance(-1),
    "[": () => report.dock.skip(-1),
    "]": () => report.dock.skip(1),
    " ": () => report.dock.togglePlay(),
    g: () => report.dock.openMenu(),
    "/": () => /** @type {HTMLElement} */ (report.root.querySelector("input[type=search]")).focus(),
    "+": () => viewport.scale(1.6),
    "-": () => viewport.scale(1 / 1.6),
    ",": () => viewport.pan(-0.25),
    ".": () => viewport.pan(0.25),
    f: () => viewport.fit(),
    w: () => viewport.whole(),
    t: () => report.setAxis(viewport.axisName === "time" ? "order" : "time"),
    x: () => report.navigation.toggleCut(),
    c: () => report.sidebar.toggle(),
    s: () => report.dock.togglePane("State"),
    l: () => report.dock.togglePane("Lines"),
    Escape: () => report.navigation.reset(),
  };
  const action = key.shiftKey && WALKS[key.key] ? () => report.navigation.walk(...WALKS[key.key]) : actions[key.key];
  if (!action) return;
  key.preventDefault();
  if ("+-,.wtx".includes(key.key) || (key.shiftKey && WALKS[key.key])) report.showLanes();
  action();
}
