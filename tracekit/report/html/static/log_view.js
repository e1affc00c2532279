// @ts-check
// Raft's logs side by side, as in the paper's figures: a box for each entry, with its term.

import { button, el, shortened, traced } from "./dom.js";
import { UNKNOWN } from "./state.js";

/**
 * @typedef {import("./cursor.js").Cursor} Cursor
 * @typedef {import("./state.js").Logs} Logs
 * @typedef {import("./state.js").Table} Table
 * @typedef {{last: number, length: number, floor: number, commit: number, isSure: boolean}} Log last: NaN if unknown
 */

const WINDOW = 10;
const MAX_TERMS = 8;
const NO_ENTRY = -2;
const UNKNOWN_ENTRY = -1;

export class LogView {
  /** The index that the open finding is about, as the run counts it. @type {number | null} */
  asked = null;
  /** The first index that the user chose to see. Otherwise the view follows the cursor. @type {number | null} */
  first = null;
  showsCommands = false;

  /** @param {() => void} redraw */
  constructor(redraw) {
    this.redraw = redraw;
  }

  /** @param {Table} table @param {Cursor} cursor @param {number[]} processes @param {number} key @param {any} theme */
  draw(table, cursor, processes, key, theme) {
    const tree = /** @type {Logs} */ (table.logs);
    const now = processes.map((process) => readLog(tree, cursor.cut, process, key));
    const before = processes.map((process) => readLog(tree, cursor.before, process, key));
    const longest = Math.max(1, ...now.map((log) => log.length));
    const asked = this.asked === null ? null : this.asked + tree.shift;
    const first = this.#chooseFirst(longest, asked);
    const count = Math.min(WINDOW, Math.max(longest, asked ?? 0) - first + 1);
    const entries = now.map((log) => readEntries(tree, log, first, count));
    const oldEntries = before.map((log) => readEntries(tree, log, first, count));

    /** @type {import("./state_panel.js").Column[]} */
    const columns = Array.from({ length: count }, (_, offset) => {
      const index = first + offset;
      const draw = (/** @type {number} */ process) => {
        const row = processes.indexOf(process);
        const cell = this.#drawEntry(tree, entries[row][offset], index <= now[row].commit, theme);
        cell.classList.toggle("rewritten", entries[row][offset] !== oldEntries[row][offset]);
        cell.classList.toggle("asked", index === asked);
        return cell;
      };
      return { heading: index - tree.shift, name: `entry ${index - tree.shift}`, draw };
    });
    const summarize = (/** @type {number} */ process) => {
      const text = describeLog(tree, now[processes.indexOf(process)]);
      return el("td", { class: "muted whole-log", title: text }, traced(text, "value"));
    };
    columns.push({ heading: "whole log", name: "log", draw: summarize });
    const footer = el("p", { class: "log-tools" }, this.#drawTools(first, tree.shift), this.#drawProgress(before, now, cursor, tree.shift));
    return { columns, footer };
  }

  /** @param {number} longest @param {number | null} asked */
  #chooseFirst(longest, asked) {
    const atEnd = longest - WINDOW + 1;
    const aroundFinding = asked === null ? atEnd : asked - WINDOW / 2;
    return Math.max(1, Math.min(atEnd, this.first ?? aroundFinding));
  }

  /** @param {Logs} tree @param {number} entry @param {boolean} isCommitted @param {any} theme */
  #drawEntry(tree, entry, isCommitted, theme) {
    if (entry === NO_ENTRY) return el("td", { class: "slot" });
    if (entry === UNKNOWN_ENTRY) return el("td", { class: "slot" }, drawUnknownEntry());
    const command = tree.command(entry) ?? "";
    const box = drawEntry(tree.index[entry] - tree.shift, tree.term[entry], isCommitted, theme, command);
    if (this.showsCommands) box.append(traced(shortened(command, 28), "command"));
    return el("td", { class: "slot" }, box);
  }

  /** @param {number | null} first */
  #scrollTo(first) {
    this.first = first;
    this.redraw();
  }

  /** @param {number} first @param {number} shift */
  #drawTools(first, shift) {
    const onkeydown = (/** @type {any} */ key) => {
      if (key.key === "Enter") this.#scrollTo(parseInt(key.target.value, 10) + shift || null);
    };
    const toggleCommands = () => {
      this.showsCommands = !this.showsCommands;
      this.redraw();
    };
    return [
      button("‹", () => this.#scrollTo(first - WINDOW), { "aria-label": "Earlier entries" }),
      el("input", { value: String(first - shift), inputmode: "numeric", "aria-label": "First entry shown", onkeydown }),
      button("›", () => this.#scrollTo(first + WINDOW), { "aria-label": "Later entries" }),
      this.first !== null && button("follow", () => this.#scrollTo(null), { "aria-label": "Follow the cursor" }),
      button("commands", toggleCommands, { "aria-label": "Show commands", "aria-pressed": String(this.showsCommands) }),
      el("span", { class: "muted" }, "t2: term 2. Dashed: not known to be committed."),
    ];
  }

  /** Names the entries that no server knew to be committed before. @param {Log[]} before @param {Log[]} now @param {Cursor} cursor @param {number} shift */
  #drawProgress(before, now, cursor, shift) {
    const [from, to] = [before, now].map((logs) => Math.max(0, ...logs.map((log) => log.commit)));
    if (to > from) {
      const text = `Newly committed: ${to > from + 1 ? "entries" : "entry"} ${formatRange(from + 1, to, shift)}`;
      return button(text, () => this.#scrollTo(from + 1), { class: "changed progress", "aria-label": text });
    }
    const isPeriod = cursor.since < cursor.event - 1;
    return isPeriod && el("b", { class: "progress" }, "No new commit is recorded in this period.");
  }
}

/** @param {number} index @param {number} term @param {boolean} isCommitted @param {any} theme @param {string} command */
export function drawEntry(index, term, isCommitted, theme, command = "") {
  const title = `Entry ${index}, term ${term}${isCommitted ? ", committed" : ""}\n${command}`;
  return el("div", { class: `entry value${isCommitted ? " committed" : ""}`, style: `--phase: ${theme.phase(term)}`, title }, `t${term}`);
}

export function drawUnknownEntry() {
  return el("div", { class: "entry value not-known", title: "The recording does not show this entry" }, UNKNOWN);
}

/** @param {Logs} tree @param {import("./cut.js").Cut} cut @param {number} process @param {number} key @returns {Log} */
function readLog(tree, cut, process, key) {
  const read = (/** @type {import("./state.js").Series} */ series) => Number(series.read(cut, process, key));
  const last = read(tree.last);
  return {
    last,
    length: tree.index[last] ?? 0,
    floor: read(tree.floor),
    commit: read(tree.committed) || 0,
    isSure: read(tree.isSure) === 1 && !Number.isNaN(last),
  };
}

/** @param {Logs} tree @param {Log} log @param {number} first @param {number} count */
function readEntries({ parent, index, term }, log, first, count) {
  const isPastEnd = (/** @type {number} */ offset) => log.isSure && first + offset > log.length;
  const entries = Array.from({ length: count }, (_, offset) => (isPastEnd(offset) ? NO_ENTRY : UNKNOWN_ENTRY));
  for (let entry = log.last; index[entry] >= Math.max(first, log.floor); entry = parent[entry]) {
    if (index[entry] < first + count && term[entry] >= 0) entries[index[entry] - first] = entry;
  }
  return entries;
}

/** Describes a log by its runs of equal terms: `1-4 t1, 5 t3`. @param {Logs} tree @param {Log} log */
function describeLog(tree, log) {
  if (Number.isNaN(log.last)) return UNKNOWN;
  const runs = [];
  let entry = log.last;
  let end = log.length;
  while (end >= log.floor && runs.length < MAX_TERMS) {
    const term = tree.term[entry] >= 0 ? `t${tree.term[entry]}` : UNKNOWN;
    entry = tree.previousRun[entry];
    const begin = Math.max(log.floor, tree.index[entry] + 1);
    runs.unshift(`${formatRange(begin, end, tree.shift)} ${term}`);
    end = begin - 1;
  }
  if (end > 0) runs.unshift(`${formatRange(1, end, tree.shift)} ${end < log.floor ? UNKNOWN : "…"}`);
  const text = runs.join(", ") || "empty";
  return log.isSure ? text : `${text} (may have changed)`;
}

/** @param {number} first @param {number} last @param {number} shift */
function formatRange(first, last, shift) {
  return first === last ? String(first - shift) : `${first - shift}-${last - shift}`;
}
