// @ts-check
// All instructions: how to read the open picture, the mouse, the keys and the symbols.

import { button, el } from "./dom.js";
import { fullLegend } from "./legend.js";

const MOUSE = [
  "Hover over an event to see what was recorded. Click it to see its past and future.",
  "Shift-click a second event to see whether one happens before the other, and through which messages.",
  "Click an operation to see why it is allowed.",
  "Click a step of the witness to go there and see its original line.",
  "Scroll to zoom the lanes, and drag to move them.",
  "Drag the blue line to move the cursor, or a blue handle to move a cut. Hold Shift to move a whole cut.",
  "Click a type of message below the lanes to hide it.",
  "Click a leader's bar, or a point of a chart, to see its events.",
];
const RUN_KEYS = [
  ["j  k", "go to the next or previous failing run"],
  ["a", "show all runs, grouped by reason"],
];
const KEYS = [
  ["n  p", "go to the next or previous finding"],
  ["N  P", "go to the next or previous violation of this finding's check"],
  ["←  →", "step through the witness, or from event to event once the cursor has left it"],
  ["[  ]", "move the cursor to the previous or next change of state"],
  ["Space", "play or pause; zoom in to slow down"],
  ["g", "go to an election or a fault"],
  ["/", "find events: n1 vote, term=2, before(n1:27), after(…), concurrent(…), motif(request), motif(broadcast), motif(gather)"],
  ["Enter", "select an event in the witness; hold Shift to select a second one"],
  ["Shift + arrows", "select a neighboring event, in the same process or another one"],
  ["+  −", "zoom in or out (you can also scroll or pinch)"],
  [",  .", "pan left or right"],
  ["f  w", "zoom to the witness or to the whole run"],
  ["t", "switch the axis between order and time"],
  ["x", "show the cursor as a cut, which can be dragged in each lane"],
  ["c", "show or hide the list of findings"],
  ["s  l", "show or hide the state, or the original lines"],
  ["d", "switch between light and dark mode"],
  ["Esc", "clear the selection, and return the cursor to the witness"],
  ["?", "show this help"],
];

/** A picture explains itself in its `data-help` attribute. @param {HTMLElement} [article] the open one */
export function openHelp(article) {
  const reading = article?.querySelector("[data-help]")?.getAttribute("data-help");
  const pointing = el("section", {},
    reading && [el("h2", {}, "This picture"), el("p", {}, reading)],
    el("h2", {}, "Mouse"),
    el("ul", { class: "facts" }, MOUSE.map((text) => el("li", {}, text))),
    el("h2", {}, "Symbols"),
    fullLegend());
  const available = document.querySelector(".all-runs") ? [...RUN_KEYS, ...KEYS] : KEYS;
  const keys = available.map(([name, meaning]) => [el("dt", {}, el("kbd", {}, name)), el("dd", {}, meaning)]);
  const keyboard = el("section", {}, el("h2", {}, "Keyboard"), el("dl", {}, keys));

  const dialog = document.createElement("dialog");
  dialog.ariaLabel = "Help";
  dialog.addEventListener("close", () => dialog.remove());
  dialog.append(el("div", { class: "help" }, pointing, keyboard), button("close", () => dialog.close()));
  document.body.append(dialog);
  dialog.showModal();
  dialog.scrollTop = 0;
}
