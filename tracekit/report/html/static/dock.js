// @ts-check
// The dock below the article: the controls that move the cursor, the state panel, and the original lines.

import { isInGap, lastEvent, withoutGaps } from "./cursor.js";
import { button, el, plural, timeText, traced } from "./dom.js";
import { findMilestones, openMilestones } from "./milestones.js";
import { findChange } from "./state.js";
import { StatePanel } from "./state_panel.js";

const TICK_MS = 250;
/** Playing crosses the events in view in this many ticks, so zooming sets its speed. */
const TICKS_PER_VIEW = 80;
const ROWS_FOR_LINES = 9;
const NARROW = "(max-width: 899px)";

export class Dock {
  state = new StatePanel();
  /** The panes by name. @type {Map<string, {pane: HTMLElement, tab: HTMLElement}>} */
  #panes = new Map();
  #timer = 0;
  /** Once the user has opened or closed a pane, findings leave them alone. */
  #isChosen = false;
  #stateRows = 1;

  /** @param {import("./report.js").Report} report */
  constructor(report) {
    this.report = report;
    const control = (/** @type {string} */ sign, /** @type {string} */ name, /** @type {string} */ key, /** @type {() => void} */ action) =>
      button(sign, action, { "aria-label": name, title: `${name} (${key})` });
    this.play = control("▶", "Play", "Space", () => this.togglePlay());
    this.menu = button("go to…", () => this.openMenu(), { title: "Go to an election or a fault (g)", hidden: true });
    this.slider = /** @type {HTMLInputElement} */ (el("input", {
      type: "range",
      "aria-label": "Cursor",
      oninput: () => report.navigation.moveTo(this.slider.valueAsNumber),
    }));
    this.caption = el("p", { class: "position", role: "status" });
    this.tabs = el("div", { class: "switches" });
    this.body = el("div", { class: "panes" });
    const bar = el("div", { class: "controls" },
      control("«", "Previous change", "[", () => this.skip(-1)),
      control("‹", "Previous event", "←", () => this.step(-1)),
      this.play,
      control("›", "Next event", "→", () => this.step(1)),
      control("»", "Next change", "]", () => this.skip(1)),
      this.menu, this.slider, this.caption, this.state.filter, this.tabs);
    this.root = el("section", { class: "dock", "aria-label": "At the cursor" }, this.#drawGrip(), bar, this.body);
    this.add("State", this.state.root);
  }

  /** Adds a pane. Panes lie side by side, or are tabs in a narrow window. @param {string} name @param {HTMLElement} content */
  add(name, content) {
    const pane = el("div", { class: "pane" }, content);
    const tab = button(name, () => this.togglePane(name), { title: `Show or hide this pane (${name[0].toLowerCase()})` });
    this.#panes.set(name, { pane, tab });
    this.tabs.append(tab);
    this.body.append(pane);
    this.#openOnly([]);
  }

  /** @param {string} name */
  togglePane(name) {
    this.showPane(name, !this.#open.includes(name));
  }

  /** @param {string} name @param {boolean} isShown */
  showPane(name, isShown = true) {
    if (this.#panes.get(name)?.pane.hidden !== isShown) return;
    const others = matchMedia(NARROW).matches ? [] : this.#open.filter((other) => other !== name);
    this.#isChosen = true;
    this.#openOnly(isShown ? [...others, name] : others);
    this.report.repaint();
  }

  /** Opens the panes that a URL names, or else the state if it is the evidence. @param {URLSearchParams} view @param {boolean} isEvidence */
  restore(view, isEvidence) {
    const named = view.get("panes")?.split(".");
    if (named) this.#isChosen = true;
    else if (this.#isChosen) return;
    this.#openOnly(named ?? (isEvidence ? ["State"] : []));
  }

  /** Adds the user's choice of panes to a URL. @param {URLSearchParams} view */
  save(view) {
    if (this.#isChosen) view.set("panes", this.#open.join("."));
  }

  /** Takes the height that the run's first table needs. @param {any} data see `page.schema.json` */
  fit(data) {
    const [table] = data.state.tables;
    if (!table) return;
    const headings = table.keys.names.count > 0 ? 2 : 1;
    const footers = table.logs ? 0 : 2;
    this.#stateRows = Math.max(4, headings + table.processes.length + footers);
    this.root.classList.toggle("has-logs", Boolean(table.logs));
  }

  /** The names of the open panes. */
  get #open() {
    return [...this.#panes].filter(([, { pane }]) => !pane.hidden).map(([name]) => name);
  }

  /** @param {string[]} names */
  #openOnly(names) {
    for (const [name, { pane, tab }] of this.#panes) {
      pane.hidden = !names.includes(name);
      tab.setAttribute("aria-pressed", String(!pane.hidden));
    }
    const rows = Math.max(this.#stateRows, names.includes("Lines") ? ROWS_FOR_LINES : 0);
    this.root.style.setProperty("--rows", String(rows));
    this.root.classList.toggle("closed", !this.#open.length);
    this.state.filter.hidden = !names.includes("State");
  }

  /** Shows the report's cursor. */
  update() {
    const { run } = this.report;
    const cursor = withoutGaps(run.events, this.report.navigation.cursor);
    this.slider.max = String(run.events.count - 1);
    this.slider.valueAsNumber = this.#position;
    this.caption.replaceChildren(el("span", {}, describeCursor(run, cursor, this.report.viewport?.crossing)));
    this.caption.title = this.caption.textContent ?? "";
    run.milestones ??= findMilestones(run);
    this.menu.hidden = !run.milestones.length;
    if (run.state && this.#open.includes("State")) this.state.show(run.state, cursor, run.theme);
  }

  /** Moves the cursor by one event, and past hidden messages. @param {-1 | 1} direction */
  step(direction) {
    const { finding, run, navigation } = this.report;
    if (!finding) return;
    const from = this.#position;
    let event = from + direction;
    while (run.types.isHidden(event)) event += direction;
    navigation.moveTo(event, direction > 0 && event < run.events.count ? from : undefined);
  }

  /** Moves the cursor to the nearest event that changes the state. @param {-1 | 1} direction */
  skip(direction) {
    const state = this.report.run?.state;
    const event = state ? findChange(state, this.#position, direction) : -1;
    if (event >= 0) this.report.navigation.moveTo(event);
  }

  openMenu() {
    openMilestones(this.report.run, ({ start, end }) => {
      this.showPane("State"); // it shows what the election or the fault changed
      this.report.navigation.visit(start, end);
    });
  }

  togglePlay() {
    const { report } = this;
    if (this.#timer || !report.finding) return this.pause();
    report.showLanes();
    if (this.#position === report.run.events.count - 1) report.navigation.moveTo(0);
    return this.#scheduleTick();
  }

  pause() {
    clearTimeout(this.#timer);
    this.#timer = 0;
    this.play.setAttribute("aria-pressed", "false");
  }

  get #position() {
    return lastEvent(this.report.run.events, this.report.navigation.cursor);
  }

  #scheduleTick() {
    this.#timer = setTimeout(() => this.#tick(), TICK_MS);
    this.play.setAttribute("aria-pressed", "true");
  }

  /** Every move of the cursor pauses, so playing goes on only from here. */
  #tick() {
    const { report } = this;
    const [first, last] = report.viewport?.seen() ?? [0, 0];
    const stride = Math.max(1, Math.floor((last - first) / TICKS_PER_VIEW));
    report.navigation.moveTo(this.#position + stride, this.#position);
    if (this.#position < report.run.events.count - 1 && !report.root.hidden) this.#scheduleTick();
  }

  /** The upper edge, which resizes the dock. */
  #drawGrip() {
    const growBy = (/** @type {number} */ pixels) => {
      const height = Math.max(40, Math.min(0.7 * innerHeight, this.body.offsetHeight + pixels));
      this.body.style.height = `${height}px`;
      this.report.repaint();
    };
    const grip = el("button", {
      type: "button",
      class: "grip",
      "aria-label": "Resize the panel with the up and down arrows",
      title: "Drag to resize",
      onpointerdown: (/** @type {PointerEvent} */ pointer) => grip.setPointerCapture(pointer.pointerId),
      onpointermove: (/** @type {PointerEvent} */ pointer) => {
        if (grip.hasPointerCapture(pointer.pointerId)) growBy(this.root.getBoundingClientRect().top - pointer.clientY);
      },
      onkeydown: (/** @type {KeyboardEvent} */ key) => {
        const pixels = { ArrowUp: 40, ArrowDown: -40 }[key.key];
        if (!pixels) return;
        key.preventDefault();
        growBy(pixels);
      },
    });
    return grip;
  }
}

/** @param {any} run @param {import("./cursor.js").Cursor} cursor @param {any} crossing the messages that cross a free cut */
function describeCursor({ events, time }, cursor, crossing) {
  const { event, since } = cursor;
  const warning = isInGap(events, event) && el("b", { class: "unknown" }, "The report lacks events here. ");
  if (event < 0) {
    const impossible = crossing?.impossible.length;
    if (!impossible) return el("b", {}, "At the cut");
    return [el("b", { class: "violated" }, "At an impossible cut: "), `${plural(impossible, "message")} received but not yet sent`];
  }
  const hasTime = (/** @type {number} */ one) => time.unit && !events.marks.untimed.has(one);
  const when = (/** @type {number} */ one) => timeText(events.time[one], time.unit);
  const parts = [warning, el("b", {}, event === events.count - 1 ? "At the end, after " : "After ", traced(events.name(event)))];
  if (hasTime(event)) parts.push(`, at ${when(event)}`);
  if (since >= 0 && since !== event - 1) parts.push(`, with the changes since ${hasTime(since) ? when(since) : events.name(since)}`);
  return [parts, " · ", traced(events.words(event))];
}
