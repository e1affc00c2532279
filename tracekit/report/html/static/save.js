// @ts-check
// Saves the view as an image, or its events as a trace that tracekit can read.

import { el } from "./dom.js";
import { KINDS } from "./events.js";
import { SvgPen } from "./svg.js";

/** @param {string} name @param {Blob} content */
function download(name, content) {
  const address = URL.createObjectURL(content);
  el("a", { href: address, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(address), 60_000);
}

/** @param {string} name @param {import("./viewport.js").Viewport} viewport */
export function savePng(name, { canvas }) {
  canvas.toBlob((picture) => picture && download(`${name}.png`, picture));
}

/** @param {string} name @param {import("./viewport.js").Viewport} viewport */
export function saveSvg(name, viewport) {
  const pen = new SvgPen();
  viewport.paint(pen);
  download(`${name}.svg`, new Blob([pen.text(viewport.canvas.clientWidth, viewport.canvas.clientHeight)], { type: "image/svg+xml" }));
}

/** Saves one line per event, with all its recorded fields. @param {string} name @param {import("./events.js").Events} events @param {number[]} chosen */
export function saveEvents(name, events, chosen) {
  const lines = chosen.map((event) => {
    const label = events.name(event);
    const fields = [...events.fields.values()].map((field) => [field.name, field.at(event), field.literal]).filter(([, value]) => value !== null);
    const values = [["process", events.processes[events.process[event]]], ["seq", label.slice(label.lastIndexOf(":") + 1), true], ["kind", KINDS[events.kind[event]]], ...fields];
    return `{${values.map(([key, value, literal]) => `${JSON.stringify(key)}:${literal && !/^(NaN|-?Infinity)$|characters\)$/.test(String(value)) ? value : JSON.stringify(value)}`).join()}}`;
  });
  download(`${name}.jsonl`, new Blob([lines.join("\n"), "\n"], { type: "application/jsonl" }));
}
