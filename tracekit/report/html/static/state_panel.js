// @ts-check
// The state panel: tables with a row for each process, as they are at the cursor. What just changed is marked.

import { el, number, patchChildren, shortened, traced } from "./dom.js";
import { LogView } from "./log_view.js";
import { ALL_KEYS, NOTHING, UNKNOWN } from "./state.js";

/**
 * @typedef {import("./cursor.js").Cursor} Cursor
 * @typedef {import("./state.js").State} State
 * @typedef {import("./state.js").Table} Table
 * @typedef {{title?: string, heading: any, name: string, draw: (process: number) => HTMLElement}} Column title: its key
 */

const MAX_PROCESSES = 40;
const MAX_ITEMS = 12;
const MAX_LETTERS = 80;
/** A longer previous value is shown only as a tooltip. */
const MAX_OLD_LETTERS = 14;
const NATURAL_ORDER = new Intl.Collator("en", { numeric: true });

export class StatePanel {
  /** What the panel shows. @type {{state: State, cursor: Cursor, theme: any} | null} */
  #shown = null;

  constructor() {
    this.root = el("div", { class: "states", role: "region", "aria-label": "State of every process", tabindex: "0" });
    this.logs = new LogView(() => this.#draw());
    this.filter = /** @type {HTMLInputElement} */ (el("input", {
      placeholder: "filter the state",
      title: "Type a key, a process or an item that the state has no room for",
      "aria-label": "Filter the state",
      spellcheck: "false",
      oninput: () => this.#draw(),
    }));
  }

  /** @param {State} state @param {Cursor} cursor @param {any} theme */
  show(state, cursor, theme) {
    this.#shown = { state, cursor, theme };
    this.#draw();
  }

  #draw() {
    if (!this.#shown) return;
    const { state, cursor, theme } = this.#shown;
    const focused = this.root.querySelector(":focus")?.getAttribute("aria-label");
    const tables = state.tables.map((table) => this.#drawTable(state, table, cursor, theme)).filter(saysSomething);
    patchChildren(this.root, [...tables, el("p", { class: "muted" }, describeLimits(state, tables.length))]);
    if (focused) /** @type {HTMLElement | null} */ (this.root.querySelector(`[aria-label="${focused}"]`))?.focus();
  }

  /** @param {State} state @param {Table} table @param {Cursor} cursor @param {any} theme */
  #drawTable(state, table, cursor, theme) {
    const wanted = this.filter.value.trim();
    const processes = chooseProcesses(state, table, cursor, wanted);
    const keys = chooseKeys(state, table, cursor, processes, wanted);
    keys.sort((a, b) => NATURAL_ORDER.compare(table.keys.names[a], table.keys.names[b]));
    const logs = table.logs && this.logs.draw(table, cursor, processes, keys[0], theme);
    /** @type {Column[]} */
    const columns = [
      ...table.series.filter((series) => !series.keys).map((series) => variableColumn(series, cursor, ALL_KEYS)),
      ...keys.flatMap((key) => keyedColumns(table, cursor, key)),
      ...(logs ? logs.columns : []),
      ...table.lifetimes.map((lifetimes) => collectionColumn(lifetimes, cursor, wanted)),
    ];
    const drawRow = (/** @type {number} */ process) => {
      const cells = columns.map(({ name, draw }) => {
        const cell = draw(process);
        cell.setAttribute("data-column", name);
        return cell;
      });
      const isDown = state.down.read(cursor.cut, process) === "true";
      return el("tr", { class: isDown && "down" }, drawName(state, cursor, process, isDown), cells);
    };
    const notes = [
      describeChoice(processes.length, table.processes.length, "processes"),
      describeChoice(keys.length, table.keys.names.length - 1, "keys"),
      table.background && describeComponents(state, table),
    ];
    return el("div", { class: "state-table" },
      el("table", { "aria-label": table.title, class: table.background && "background" },
        drawHead(table, columns), el("tbody", {}, processes.map(drawRow))),
      logs && logs.footer,
      notes.filter(Boolean).map((text) => el("p", { class: "muted" }, text)));
  }
}

/** Whether a drawn table has a value, a change, or a process that is down. @param {HTMLElement} table */
function saysSomething(table) {
  const values = [...table.querySelectorAll(".value")].map((value) => value.textContent);
  return values.some((text) => text !== UNKNOWN && text !== NOTHING) || table.querySelector(".changed, .down") !== null;
}

/** The names that match the filter, or all if none does. @param {number[]} codes @param {string[]} names @param {string} wanted */
function narrow(codes, names, wanted) {
  const exact = codes.filter((code) => names[code] === wanted);
  const matching = exact.length ? exact : codes.filter((code) => names[code].includes(wanted));
  return matching.length ? matching : codes;
}

/** All processes of a table, or those that were active last. @param {State} state @param {Table} table @param {Cursor} cursor @param {string} wanted */
function chooseProcesses({ events }, table, cursor, wanted) {
  if (table.processes.length <= MAX_PROCESSES) return table.processes;
  const lastOf = (/** @type {number} */ process) => events.lanes[process][cursor.cut[process] - 1] ?? -1;
  const recent = narrow(table.processes, events.processes, wanted).toSorted((p, q) => lastOf(q) - lastOf(p));
  return recent.slice(0, MAX_PROCESSES).sort((p, q) => p - q);
}

/**
 * The keys that match the filter. Otherwise the key of the cursor's event, those that changed last, and those that follow.
 * @param {State} state @param {Table} table @param {Cursor} cursor @param {number[]} processes @param {string} wanted
 */
function chooseKeys({ events }, table, cursor, processes, wanted) {
  const { names, shown, field } = table.keys;
  if (names.length === 1) return [ALL_KEYS];
  if (wanted || names.length - 1 <= shown) {
    const all = [...names.keys()].slice(1);
    const matching = narrow(all, names, wanted);
    if (matching.length < all.length || all.length <= shown) return matching.slice(0, shown);
  }
  const findNearby = (/** @type {-1 | 1} */ direction) => table.assigned.filter((series) => series.keys)
    .flatMap((series) => processes.flatMap((process) => [...series.nearbyKeys(cursor.cut, process, direction, shown)]))
    .sort(([, one], [, other]) => direction * (one - other))
    .map(([key]) => key);
  const own = cursor.event < 0 ? ALL_KEYS : names.indexOf(events.value(field, cursor.event) ?? "");
  const ranked = new Set([own, ...findNearby(-1), ...findNearby(1)].filter((key) => key > ALL_KEYS));
  return [...ranked].slice(0, shown);
}

/** @param {Table} table @param {Cursor} cursor @param {number} key @returns {Column[]} */
function keyedColumns(table, cursor, key) {
  const title = `${table.keys.word} ${table.keys.names[key]}`.trim();
  return table.series.filter((series) => series.keys)
    .map((series) => ({ ...variableColumn(series, cursor, key), title, name: `${title}: ${series.name}` }));
}

/** @param {import("./state.js").Series} series @param {Cursor} cursor @param {number} key @returns {Column} */
function variableColumn(series, cursor, key) {
  const draw = (/** @type {number} */ process) => {
    const value = series.read(cursor.cut, process, key);
    const old = series.read(cursor.before, process, key);
    if (old === value) return el("td", {}, drawValue(value));
    const showsOld = old.length <= MAX_OLD_LETTERS && old !== UNKNOWN && old !== NOTHING;
    return el("td", { class: "changed", title: `Was ${old}` }, showsOld && el("del", {}, traced(old)), drawValue(value));
  };
  return { heading: traced(series.name), name: series.name, draw };
}

/** @param {string} value */
function drawValue(value) {
  if (value === UNKNOWN) return el("bdi", { class: "value not-known", title: "The recording does not show this" }, value);
  if (value === NOTHING) return el("bdi", { class: "value muted", title: "Nothing is recorded" }, value);
  return el("bdi", { class: "value", title: value.length > MAX_LETTERS && value }, shortened(value, MAX_LETTERS));
}

/** @param {import("./state.js").Lifetimes} lifetimes @param {Cursor} cursor @param {string} wanted @returns {Column} */
function collectionColumn(lifetimes, cursor, wanted) {
  const now = lifetimes.read(cursor.cut);
  const before = lifetimes.read(cursor.before);
  const label = (/** @type {number} */ item) => shortened(lifetimes.label(item), MAX_LETTERS);
  const draw = (/** @type {number} */ process) => {
    if (cursor.cut[process] < 0) return el("td", {}, drawValue(UNKNOWN));
    const items = now.get(process) ?? [];
    const isFiltered = wanted && items.length > MAX_ITEMS;
    const listed = (isFiltered ? items.filter((item) => label(item).includes(wanted)) : items).slice(-MAX_ITEMS);
    const old = new Set(before.get(process));
    const kept = new Set(items);
    const ended = [...old].filter((item) => !kept.has(item)).slice(-1);
    return el("td", { class: "items" },
      listed.map((item) => traced(label(item), old.has(item) ? "value item" : "value item changed")),
      items.length > listed.length && el("span", { class: "value muted" }, `and ${number(items.length - listed.length)} more`),
      !items.length && drawValue(NOTHING),
      ended.map((item) => el("del", { class: "item changed", title: "This has just ended" }, traced(label(item)))));
  };
  return { heading: lifetimes.name, name: lifetimes.name, draw };
}

/** The headings, below a row of keys if there are any. @param {Table} table @param {Column[]} columns */
function drawHead(table, columns) {
  /** @type {{title: string, span: number}[]} */
  const groups = [{ title: "", span: 1 }];
  for (const { title = "" } of columns) {
    if (groups[groups.length - 1].title !== title) groups.push({ title, span: 0 });
    groups[groups.length - 1].span++;
  }
  const keys = groups.map(({ title, span }) => el(title ? "th" : "td", { colspan: span }, traced(shortened(title, 40))));
  const headings = columns.map(({ heading }) => el("th", { scope: "col", class: typeof heading === "number" && "slot" }, heading));
  return el("thead", {},
    groups.length > 1 && el("tr", { class: "key-names" }, keys),
    el("tr", {}, el("th", { class: "title" }, table.title), headings));
}

/** @param {State} state @param {Cursor} cursor @param {number} process @param {boolean} isDown */
function drawName({ events }, cursor, process, isDown) {
  const last = events.lanes[process][cursor.cut[process] - 1];
  const title = last !== undefined && `After ${events.name(last)}: ${events.words(last)}`;
  return el("th", { scope: "row", title, class: last === cursor.event && "acting" },
    traced(shortened(events.processes[process], 24)), isDown && el("small", {}, " down"));
}

/** @param {number} shown @param {number} total @param {string} noun */
function describeChoice(shown, total, noun) {
  return shown < total && `${shown} of ${number(total)} ${noun}. Type one into the filter to see it.`;
}

/** @param {State} state @param {Table} table */
function describeComponents({ events, components }, table) {
  const hasVectors = table.series.some(({ name }) => name === "vector");
  return hasVectors && `Components: ${shortened(events.processes.slice(0, components).join(", "), MAX_LETTERS)}. Missing ones are 0.`;
}

/** @param {State} state @param {number} shown how many tables say something */
function describeLimits({ tables, omitted, caveats }, shown) {
  if (!tables.length && !omitted.length) return "This run records no state of its processes.";
  const leftOut = omitted.length ? `Left out to keep the report small: ${omitted.join(", ")}. tracekit show --at has all.` : "";
  if (!shown) return `There is no state to show at this point. ${leftOut}`;
  return `${UNKNOWN} is unknown, and ${NOTHING} means that nothing is recorded. ${caveats} ${leftOut}`;
}
