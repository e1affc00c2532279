// @ts-check
// Who led when: each leader's terms along one axis, with the periods without a leader, the failed elections and the faults.
// For the logs of servers, `servers.py` supplies the rows instead, and the axis has times of day.

import { d3 } from "../vendor/d3.js";
import { el, number, plural, shortened, svg, timeText, traced, widthOf } from "../dom.js";

/**
 * @typedef {{start: number, end: number, from: string} & Record<string, any>} Period see `leaders.py`
 * @typedef {{word: string | null, unit: string, last: number, until: number, leaders: Period[], gaps: Period[], elections: Period[], faults: Period[], rows?: Row[], clock?: number}} Moment the axis starts at the time of day `clock`, and ends at `until`
 * @typedef {{name: string, leader: boolean, bars: Bar[]}} Row
 * @typedef {{start: number, end: number, from: string, kind: string, labels: string[], text: string, term?: number, group?: any}} Bar labels: the first that fits is shown
 */

const [ROW, BAR, TOP, MAX_ROWS, MAX_GROUPS, LISTED] = [32, 22, 22, 12, 3, 10];
const PADDING = 4;
const DAY_MS = 86_400_000;
const CLOCK_STEPS_S = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 21_600, 43_200];
const ENDINGS = new Map([["crashed", "until it crashed"], ["stepped-down", "until it stepped down"], ["still-leading", "until the end of the recording"]]);
const SHORT_REASONS = new Map([["unreachable-peers", "unreachable"]]);

/** @param {Moment} moment @param {{width: number, theme: any, reveal: (event: string) => void}} data */
export function draw(moment, { width, theme, reveal }) {
  const { unit, clock, until: last } = moment;
  const all = moment.rows ?? rowsOf(moment);
  const rows = all.filter(({ leader }, k) => !leader || all.slice(0, k).filter((row) => row.leader).length < MAX_ROWS);
  const groups = moment.rows ? 1 : new Set([...moment.leaders, ...moment.gaps, ...moment.elections].map(({ group }) => group)).size;
  const letters = width < 500 ? 16 : 30;
  const left = 14 + Math.max(...rows.map(({ name }) => widthOf(shortened(name, letters), `600 12px ${theme.sans}`)));
  const right = width - 4;
  const x = (/** @type {number} */ at) => left + ((right - left) * Math.max(0, Math.min(last, at))) / (last || 1);
  const height = TOP + ROW * rows.length;
  const room = Math.max(2, Math.floor((right - left) / 110));
  const evenTicks = clock === undefined ? d3.ticks(0, last, room) : clockTicks(clock, last, room);
  const ticks = unit ? evenTicks.filter((/** @type {number} */ tick) => x(tick) < right - 24) : [];
  const when = (/** @type {number} */ at, /** @type {number} */ step) => (clock === undefined ? timeText(at, unit, step, last) : timeOfDay(clock + at));
  const row = (/** @type {{name: string, bars: Bar[]}} */ { name, bars }, /** @type {number} */ k) => {
    const y = TOP + ROW * k + ROW / 2;
    const sorted = bars.toSorted((a, b) => a.start - b.start);
    const dense = bars.length > (right - left) / 10; // widening each bar would exaggerate their total
    let free = left; // where the previous label ends
    return svg("g", { class: dense && "dense" }, svg("line", { x1: left, x2: right, y1: y, y2: y }), svg("text", { class: "row", x: 0, y: y + 4 }, shortened(name, letters)),
      sorted.map((bar, at) => {
        const [from, to] = [x(bar.start), Math.max(x(bar.start) + (dense ? 0.2 : 3), x(bar.end))];
        const next = at + 1 < sorted.length ? x(sorted[at + 1].start) : right;
        const label = !dense && next - from > 4 * PADDING && placeLabel(bar.labels, { from, to, free, next }, `12px ${theme.sans}`);
        if (label) free = label.end;
        return svg("g", { class: `period ${bar.kind}`, style: `--phase: ${theme.phase(bar.term ?? 1)}`, onclick: () => reveal(bar.from) }, svg("title", {}, bar.text),
          svg("rect", { x: from, y: y - BAR / 2, width: to - from, height: BAR, rx: 3 }), label && svg("text", { class: label.across && "across", x: label.x, y: y + 4 }, label.text));
      }));
  };
  const changes = all.flatMap(({ bars }) => bars).filter(({ kind }) => (moment.rows ? !kind.startsWith("serving") : kind !== "fault")).sort((a, b) => a.start - b.start || a.end - b.end);
  const lines = (/** @type {Bar[]} */ some) => el("table", { class: "changes" }, some.map((bar) => el("tr", { onclick: () => reveal(bar.from) },
    el("td", { class: "muted" }, unit ? when(bar.start, Math.min(1e7, last / 300)) : traced(bar.from)), el("td", {}, traced(bar.text)))));
  const more = el("details", {}, el("summary", {}, `${number(changes.length - LISTED)} more`));
  more.addEventListener("toggle", () => more.append(lines(changes.slice(LISTED))), { once: true }); // there may be thousands
  const notes = [!unit && "Events are in causal order, because some have no timestamp.",
    last < moment.last && `The run has too many changes of leader to draw, so this shows only its first ${((100 * last) / moment.last).toPrecision(2)}%.`,
    groups > MAX_GROUPS && `The first ${MAX_GROUPS} of ${number(groups)} groups are shown.`, rows.length < all.length && `${plural(all.length - rows.length, moment.rows ? "more server" : "more leader")} did not fit.`];
  const [tab, title] = moment.rows ? ["Servers", "Who served when"] : ["Leaders", "Who led when"];
  return el("figure", { class: "leading", "data-tab": tab }, el("figcaption", {}, title, el("span", {}, notes.filter(Boolean).join(" "))),
    svg("svg", { class: "operations leaders", width, height: height + 4 },
      ticks.map((/** @type {number} */ tick) => svg("g", { class: "tick" }, svg("line", { x1: x(tick), x2: x(tick), y1: TOP - 4, y2: height }),
        svg("text", { x: x(tick), y: 12, "text-anchor": "middle" }, when(tick, ticks[1] - ticks[0])))), rows.map(row)),
    lines(changes.slice(0, LISTED)),
    changes.length > LISTED && more);
}

/** The positions of up to `room` round times of day. @param {number} clock @param {number} last @param {number} room */
function clockTicks(clock, last, room) {
  const days = Math.ceil(last / room / 1e6 / DAY_MS);
  const step = 1e9 * (CLOCK_STEPS_S.find((seconds) => seconds * 1e9 * room >= last) ?? days * 86_400);
  const first = Math.ceil(clock / step) * step - clock;
  return Array.from({ length: Math.floor((last - first) / step) + 1 }, (_, k) => first + k * step);
}

/** `07:07:04`, or `day 2, 07:07:04`. @param {number} ns since the first midnight */
function timeOfDay(ns) {
  const time = new Date(ns / 1e6).toISOString().slice(11, 19);
  const day = 1 + Math.floor(ns / 1e6 / DAY_MS);
  return day > 1 ? `day ${day}, ${time}` : time;
}

/**
 * Chooses a bar's label and its position: inside the bar or after it, or else across the bar's end.
 * @param {string[]} labels best first @param {{from: number, to: number, free: number, next: number}} bar next: where the next bar starts @param {string} font
 */
function placeLabel(labels, { from, to, free, next }, font) {
  const inside = [from, Math.min(to, next)];
  const after = [to, next];
  const across = [from, next];
  for (const spans of [[inside, after], [across]]) {
    for (const text of labels) {
      const width = widthOf(text, font);
      const span = spans.find(([start, end]) => start + PADDING >= free && width + 2 * PADDING < end - start);
      if (span) return { text, x: span[0] + PADDING, end: span[0] + PADDING + width, across: span === across };
    }
  }
  return null;
}

/** The rows: for each group its leaders, the periods without one and the failed elections, and then each sort of fault. @param {Moment} moment */
function rowsOf({ word, unit, last, leaders, gaps, elections, faults }) {
  const groups = [...new Set([...leaders, ...gaps, ...elections].map(({ group }) => group))].slice(0, MAX_GROUPS);
  const long = (/** @type {Period} */ { start, end }) => timeText(Number(Math.max(0, end - start).toPrecision(3)), unit);
  const lasting = (/** @type {Period} */ period) => (unit && period.end > period.start ? ` for ${long(period)}` : "");
  const term = (/** @type {Period} */ period) => (period.term === null ? "" : `${word ?? "term"} ${period.term}`);
  /** @type {Map<string, Row>} */
  const rows = new Map();
  const add = (/** @type {string} */ name, /** @type {Period} */ period, /** @type {string} */ kind, /** @type {any[]} */ labels, /** @type {string} */ text) => {
    const prefix = groups.length > 1 && kind !== "fault" ? `${period.group}: ` : "";
    const key = `${kind === "fault"} ${prefix}${name}`;
    if (!rows.has(key)) rows.set(key, { name: prefix + name, leader: kind.startsWith("leader"), bars: [] });
    rows.get(key)?.bars.push({ ...period, kind, labels: labels.filter(Boolean).map((label) => shortened(label, 60)), text: prefix + text });
  };
  for (const group of groups) {
    const own = (/** @type {Period[]} */ periods) => periods.filter((period) => period.group === group);
    for (const p of own(leaders).sort((a, b) => String(a.leader).localeCompare(b.leader, "en", { numeric: true }))) {
      const led = `${p.leader} led${term(p) && ` ${term(p)}`}`;
      const ending = p["ended code"];
      if (ending === "unknown") add(`${p.leader} leads`, p, "leader unsure", [term(p), p.term?.toString()], `${led}. The recording does not show when that ended.`);
      else {
        const whole = ending === "still-leading" ? { ...p, end: last } : p;
        add(`${p.leader} leads`, whole, "leader", [term(p), p.term?.toString()], `${led}${lasting(whole)}, ${p.cause ? `until ${p.cause}` : ENDINGS.get(ending)}.`);
      }
    }
    const name = own(gaps).every(({ certain }) => certain) ? "no leader" : "no known leader";
    for (const p of own(gaps)) add(name, p, p.certain ? "vacant" : "vacant unsure", [unit && long(p)], `There was no ${p.certain ? "" : "known "}leader${lasting(p)}.`);
    for (const p of own(elections)) {
      const what = p.attempts > 1 ? plural(p.attempts, p["pre-vote"] ? "pre-vote" : "election") : p["pre-vote"] ? "a pre-vote" : "an election";
      const text = `${p.candidates.join(" and ") || "A candidate"} did not win ${what}${term(p) && ` (${term(p)})`}${p.reason ? `: ${p.reason}` : ""}.`;
      add("failed elections", p, "election", [p.reason, SHORT_REASONS.get(p["reason code"])], text);
    }
  }
  for (const p of faults) {
    const sides = p.groups.join(" | ") || p.process;
    add(p.state === "crash" ? "down" : shortened(p.state, 20), p, "fault", [sides], `${p.state} ${sides}${lasting(p)}`);
  }
  return [...rows.values()];
}
