// @ts-check
// A hash table's ring at the selected step: the nodes in order, each node's successor, and the holders of the key.

import { el, shortened, svg } from "../dom.js";

/**
 * @typedef {{position: string, rank: number, host: string, status: string, next: number | null, holds: boolean, event: string, wrong: boolean}} Node
 * @typedef {{steps: Node[][], mark: string, rank: number | null}} Moment mark: the key or position in question, by its rank among all
 */

const [WIDTH, HEIGHT, RADIUS] = [480, 250, 96];

/** @param {Moment} moment @param {{step: number, choose: (event: string) => void}} data */
export function draw(moment, { step, choose }) {
  const nodes = moment.steps[Math.min(step, moment.steps.length - 1)];
  const marked = moment.rank !== null && !nodes.some((node) => node.rank === moment.rank);
  const ranks = [...nodes.map((node) => node.rank), ...(marked && moment.rank !== null ? [moment.rank] : [])].sort((a, b) => a - b);
  /** @param {number} rank @param {number} [radius] @returns {[number, number]} */
  const at = (rank, radius = RADIUS) => {
    const angle = (2 * Math.PI * ranks.indexOf(rank)) / ranks.length - Math.PI / 2;
    return [WIDTH / 2 + radius * Math.cos(angle), HEIGHT / 2 + radius * Math.sin(angle)];
  };
  const there = nodes.filter((node) => node.status === "on");
  const links = there.filter((node) => node.next !== null && node.next !== node.rank && ranks.includes(node.next)).map((node) => {
    const next = there[(there.indexOf(node) + 1) % there.length];
    const [[x1, y1], [x2, y2]] = [at(node.rank, RADIUS - 9), at(/** @type {number} */ (node.next), RADIUS - 9)];
    return svg("path", { class: next.rank === node.next ? "next" : "next skips", d: `M${x1} ${y1}Q${(x1 + x2 + WIDTH / 2) / 3} ${(y1 + y2 + HEIGHT / 2) / 3} ${x2} ${y2}`, "marker-end": "url(#tip)" });
  });
  const label = (/** @type {number} */ rank, /** @type {string} */ text, /** @type {string} */ more, /** @type {string} */ name) => {
    const [x, y] = at(rank, RADIUS + 16);
    const side = Math.abs(x - WIDTH / 2) < 12 ? "middle" : x > WIDTH / 2 ? "start" : "end";
    return svg("text", { class: name, x, y: y + 4, "text-anchor": side }, text, svg("tspan", { class: "more" }, more));
  };
  return el("figure", { class: "leading" }, el("figcaption", {}, `The ring at step ${step + 1}`, el("span", {}, ` · arrows: whom each node takes for the next one${nodes.some((node) => node.holds) ? ` · filled: holds ${moment.mark}` : ""}`)),
    svg("svg", { class: "ring", width: WIDTH, height: HEIGHT, viewBox: `0 0 ${WIDTH} ${HEIGHT}` },
      svg("defs", {}, svg("marker", { id: "tip", viewBox: "0 0 8 8", refX: 7, refY: 4, markerWidth: 7, markerHeight: 7, orient: "auto-start-reverse" }, svg("path", { d: "M0 0L8 4L0 8z" }))),
      svg("circle", { class: "line", cx: WIDTH / 2, cy: HEIGHT / 2, r: RADIUS }), links,
      nodes.map((node) => {
        const [cx, cy] = at(node.rank);
        return svg("g", { class: `node ${node.status}${node.holds ? " holds" : ""}${node.wrong ? " wrong" : ""}`, onclick: () => choose(node.event) },
          svg("circle", { cx, cy, r: 9 }), label(node.rank, shortened(node.position, 12), ` ${shortened(node.host, 14)}${node.status === "on" ? "" : `, ${node.status}`}`, "name"));
      }),
      marked && moment.rank !== null && svg("g", { class: "asked" }, svg("path", { d: `M${at(moment.rank, RADIUS - 8)}L${at(moment.rank, RADIUS + 8)}` }), label(moment.rank, shortened(moment.mark, 20), "", ""))));
}
