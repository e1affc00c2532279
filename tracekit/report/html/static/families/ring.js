// @ts-check
// A hash table's ring at the selected step, beside its last different state: the nodes, their successors, and the holders of the key.

import { el, shortened, svg, widthOf } from "../dom.js";

/**
 * @typedef {{position: string, rank: number, host: string, status: string, next: number | null, holds: boolean, event: string, wrong: boolean}} Node
 * @typedef {{steps: Node[][], mark: string, key: boolean, rank: number | null}} Moment mark: the key or position in question, by its rank among all
 * @typedef {{step: number, theme: any, choose: (event: string) => void}} Data
 */

const [WIDTH, HEIGHT, RADIUS] = [390, 224, 78];

/** @param {Moment} moment @param {Data} data */
export function draw(moment, data) {
  const now = data.step < 0 ? moment.steps.length - 1 : Math.min(data.step, moment.steps.length - 1);
  const state = (/** @type {Node[]} */ nodes) => nodes.map(({ rank, status, next, holds }) => [rank, status, next, holds]).join();
  const before = moment.steps.slice(0, now).findLastIndex((nodes) => nodes.length >= moment.steps[now].length && state(nodes) !== state(moment.steps[now]));
  const help = `Each node is labeled with its host and position. Arrows point to each node's successor${moment.key ? ", and a tag marks each copy of the key" : ""}.`;
  return el("figure", { class: "leading", "aria-label": "The ring", "data-help": help },
    el("div", { class: "rings" }, [before, now].filter((step) => step >= 0).map((step) => ring(moment, step, data))));
}

/** @param {Moment} moment @param {number} step @param {Data} data */
function ring(moment, step, { theme, choose }) {
  const nodes = moment.steps[step];
  const marked = moment.rank !== null && !nodes.some((node) => node.rank === moment.rank);
  const ranks = [...nodes.map((node) => node.rank), ...(marked && moment.rank !== null ? [moment.rank] : [])].sort((a, b) => a - b);
  /** @param {number} rank @param {number} [radius] @returns {[number, number]} */
  const at = (rank, radius = RADIUS) => {
    const angle = (2 * Math.PI * (ranks.indexOf(rank) + 0.5)) / ranks.length - Math.PI / 2;
    return [WIDTH / 2 + radius * Math.cos(angle), HEIGHT / 2 + radius * Math.sin(angle)];
  };
  const there = nodes.filter((node) => node.status === "on");
  const links = there.filter((node) => node.next !== null && node.next !== node.rank && ranks.includes(node.next)).map((node) => {
    const next = there[(there.indexOf(node) + 1) % there.length];
    const [[x1, y1], [x2, y2]] = [at(node.rank), at(/** @type {number} */ (node.next))];
    const right = next.rank === node.next;
    const turn = (ranks.indexOf(next.rank) - ranks.indexOf(node.rank) + ranks.length) % ranks.length;
    const d = `M${x1} ${y1}${right ? `A${RADIUS} ${RADIUS} 0 ${Number(2 * turn > ranks.length)} 1` : `Q${(x1 + x2) / 2} ${(y1 + y2) / 2}`} ${x2} ${y2}`;
    const path = /** @type {SVGPathElement} */ (svg("path", { class: right ? "next" : "next skips", d }));
    const [tip, base] = [10, 19].map((gap) => path.getPointAtLength(path.getTotalLength() - gap));
    const [dx, dy] = [(tip.y - base.y) / 2, (base.x - tip.x) / 2];
    return [path, svg("polygon", { class: "tip", points: [tip.x, tip.y, base.x + dx, base.y + dy, base.x - dx, base.y - dy] })];
  });
  /** Places a label outside the ring, and returns it with the position of a tag beyond it. @param {number} rank @param {string} text */
  const label = (rank, text) => {
    const [x, y] = at(rank, RADIUS + 18);
    const [side, wide] = [Math.abs(x - WIDTH / 2) < 12 ? 0 : Math.sign(x - WIDTH / 2), widthOf(text, `600 12px ${theme.sans}`)];
    return { text: svg("text", { class: "name", x, y: y + 4, "text-anchor": ["end", "middle", "start"][side + 1] }, text), x: x + (side ? side * (wide + 6) : wide / 2 + 6), y, side: side || 1 };
  };
  const key = shortened(moment.mark, 10);
  const tag = (/** @type {ReturnType<typeof label>} */ { x, y, side }, /** @type {boolean} */ gone) => {
    const wide = widthOf(key, `700 12px ${theme.sans}`) + 12;
    return svg("g", { class: gone ? "key gone" : "key", transform: `translate(${x + (side * wide) / 2} ${y})` },
      svg("rect", { x: -wide / 2, y: -10, width: wide, height: 20, rx: 4 }), svg("text", { y: 4, "text-anchor": "middle" }, key));
  };
  const held = new Set(moment.steps.slice(0, step).flat().filter((node) => node.holds).map((node) => node.rank));
  const copies = new Set(nodes.filter((node) => node.holds).map((node) => node.host)).size;
  const count = ["no copy", "1 copy"][copies] ?? `${copies} copies`;
  return svg("svg", { class: "ring", width: WIDTH, height: HEIGHT, viewBox: `0 0 ${WIDTH} ${HEIGHT}` },
    svg("circle", { class: "line", cx: WIDTH / 2, cy: HEIGHT / 2, r: RADIUS }), links,
    svg("text", { class: "more", x: WIDTH / 2, y: HEIGHT / 2 - 4, "text-anchor": "middle" }, `after step ${step + 1}`),
    moment.key && nodes.length < 16 && svg("text", { class: copies || !held.size ? "name" : "name lost", x: WIDTH / 2, y: HEIGHT / 2 + 14, "text-anchor": "middle" }, `${count} of ${key}`),
    nodes.map((node) => {
      const [[cx, cy], named] = [at(node.rank), label(node.rank, `${shortened(node.host, 10)} at ${shortened(node.position, 8)}${node.status === "on" ? "" : `, ${node.status}`}`)];
      return svg("g", { class: `node ${node.status}${node.holds ? " holds" : ""}${node.wrong ? " wrong" : ""}`, onclick: () => choose(node.event) },
        svg("circle", { cx, cy, r: 8 }), named.text, (node.holds || held.has(node.rank)) && tag(named, !node.holds));
    }),
    marked && moment.rank !== null && svg("g", { class: "asked" }, svg("path", { d: `M${at(moment.rank, RADIUS - 8)}L${at(moment.rank, RADIUS + 8)}` }), label(moment.rank, shortened(moment.mark, 20)).text));
}
