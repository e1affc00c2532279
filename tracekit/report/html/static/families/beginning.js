// @ts-check
// Compares two runs. The last global state that they share is drawn as a cut through the lanes.

import { el } from "../dom.js";

/** @param {{cut: Record<string, number>}} moment @param {{setCut: (cut: Record<string, number>, ignored: string[]) => any}} data */
export function draw({ cut }, { setCut }) {
  setCut(cut, []);
  return el("p", {}, el("b", {}, "Left of the blue line, both runs are the same."));
}
