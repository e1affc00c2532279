// @ts-check
// Keyboard shortcuts.

import { button, el } from "./dom.js";

const KEYS = [
  ["n  p", "go to the next or previous finding"],
  ["←  →", "step through the story, or from event to event once the cursor has left it"],
  ["[  ]", "move the cursor to the previous or next change of state"],
  ["Space", "play or pause; zoom in to slow down"],
  ["g", "go to an election or a fault"],
  ["/", "find events: n1 vote, term=2, before(n1:27), after(…), concurrent(…), motif(request), motif(broadcast), motif(gather)"],
  ["Enter", "select an event in the story; hold Shift to select a second one"],
  ["Shift + arrows", "select a neighboring event, in the same process or another one"],
  ["+  −", "zoom in or out (you can also scroll or pinch)"],
  [",  .", "pan left or right"],
  ["f  w", "zoom to the story or to the whole run"],
  ["t", "switch the axis between order and time"],
  ["x", "show the cursor as a cut, which can be dragged in each lane"],
  ["d", "switch between light and dark mode"],
  ["Esc", "clear the selection, and return the cursor to the story"],
  ["?", "show this list"],
];
/** @type {Record<string, [number, number]>} */
const WALKS = { ArrowRight: [1, 0], ArrowLeft: [-1, 0], ArrowDown: [0, 1], ArrowUp: [0, -1] };

function help() {
  const dialog = /** @type {HTMLDialogElement} */ (el("dialog", { "aria-label": "Keyboard", onclose: () => dialog.remove() }, el("h2", {}, "Keyboard"),
    el("dl", {}, KEYS.map(([name, what]) => [el("dt", {}, el("kbd", {}, name)), el("dd", {}, what)])), button("close", () => dialog.close())));
  document.body.append(dialog);
  dialog.showModal();
}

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
    d: switchTheme,
    Escape: () => report.navigation.reset(),
    "?": help,
  };
  const action = key.shiftKey && WALKS[key.key] ? () => report.navigation.walk(...WALKS[key.key]) : actions[key.key];
  if (!action) return;
  key.preventDefault();
  if ("+-,.wtx".includes(key.key) || (key.shiftKey && WALKS[key.key])) report.showLanes(true);
  action();
}
