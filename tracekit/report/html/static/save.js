// @ts-check
// Saves the view as an image, or its events as a trace that tracekit can read.

import { el } from "./dom.js";
import { KINDS } from "./events.js";
import { SvgPen, paintElement } from "./svg.js";

/** @typedef {import("./viewport.js").Viewport} Viewport @typedef {import("./frame.js").Frame} Frame */

/** @param {string} name @param {Blob} content */
function download(name, content) {
  const address = URL.createObjectURL(content);
  el("a", { href: address, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(address), 60_000);
}

/** @param {string} name @param {Viewport} viewport @param {Frame} frame */
export function savePng(name, viewport, frame) {
  const canvas = document.createElement("canvas");
  paintView(viewport, frame, 2, (width, height) => Object.assign(canvas, { width, height }).getContext("2d"));
  canvas.toBlob((picture) => picture && download(`${name}.png`, picture));
}

/** @param {string} name @param {Viewport} viewport @param {Frame} frame */
export function saveSvg(name, viewport, frame) {
  const pen = paintView(viewport, frame, 1, (width, height) => new SvgPen(width, height));
  download(`${name}.svg`, new Blob([pen.text()], { type: "image/svg+xml" }));
}

/**
 * Lays out a copy of what the frame shows, without its controls and scrollbars, and paints it with a new pen, which it returns.
 * @param {Viewport} viewport @param {Frame} frame @param {number} zoom @param {(width: number, height: number) => any} createPen
 */
function paintView(viewport, frame, zoom, createPen) {
  const lanes = el("div", { class: "bleed", style: `width: ${viewport.canvas.clientWidth}px; height: ${viewport.canvas.clientHeight}px` });
  const copy = (/** @type {Element} */ part) => (part === frame.stage ? [lanes, part.querySelector(".legend")?.cloneNode(true)] : [...part.children].map((child) => child.cloneNode(true)));
  const shown = [frame.paths, frame.picture, frame.stage].filter((part) => part.offsetHeight && part.style.visibility !== "hidden");
  const sheet = el("div", { class: "sheet", style: `max-width: ${frame.measureRoom().width}px` }, shown.sort((a, b) => a.offsetTop - b.offsetTop).map(copy));
  frame.stage.after(sheet);
  const { left, top, width, height } = sheet.getBoundingClientRect();
  const pen = createPen(Math.floor(zoom * width), Math.floor(zoom * height));
  const scale = new DOMMatrix().scale(zoom);
  paintElement(pen, sheet, scale.translate(-left, -top));
  pen.setTransform(scale.translate(lanes.offsetLeft, lanes.offsetTop));
  pen.setLineDash([]);
  if (lanes.isConnected) viewport.paint(Object.assign(pen, { globalAlpha: 1, lineWidth: 1, textAlign: "left" }));
  sheet.remove();
  return pen;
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
