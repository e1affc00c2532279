// @ts-check
// Keyboard shortcuts.

import { openHelp } from "./help.js";

/** @type {Record<string, [number, number]>} */
const WALKS = { ArrowRight: [1, 0], ArrowLeft: [-1, 0], ArrowDown: [0, 1], ArrowUp: [0, -1] };

/** @param {KeyboardEvent} key @param {import("./report.js").Report} report @param {() => void} switchTheme */
export function press(key, report, switchTheme) {
  const typing = /^(INPUT|TEXTAREA|SELECT)$/.test(document.activeElement?.tagName || "");
  const { viewport } = report;
  if (key.ctrlKey || key.metaKey || key.altKey || typing || !viewport || !report.finding || document.querySelector("dialog[open]")) return;
  if (key.defaultPrevented || (key.key === " " && document.activeElement?.matches("button, summary"))) return;
  /** @type {Record<string, () => void>} */
  const actions = {
    n: () => report.turn(1),
    p: () => report.turn(-1),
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
    d: switchTheme,
    Escape: () => report.navigation.reset(),
    "?": () => openHelp(report.article),
  };
  const action = key.shiftKey && WALKS[key.key] ? () => report.navigation.walk(...WALKS[key.key]) : actions[key.key];
  if (!action) return;
  key.preventDefault();
  if ("+-,.wtx".includes(key.key) || (key.shiftKey && WALKS[key.key])) report.showView("lanes");
  action();
}
