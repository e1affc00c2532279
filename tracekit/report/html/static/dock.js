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
const NARROW = "(max-width: 899px)";

export class Dock {
  state = new StatePanel();
  /** The panes by name. @type {Map<string, {pane: HTMLElement, tab: HTMLElement}>} */
  #panes = new Map();
  #timer = 0;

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
    const tab = button(name, () => this.showPane(name, pane.hidden), { title: "Show or hide this pane" });
    pane.hidden = this.#panes.size > 0 && matchMedia(NARROW).matches;
    tab.setAttribute("aria-pressed", String(!pane.hidden));
    this.#panes.set(name, { pane, tab });
    this.tabs.append(tab);
    this.body.append(pane);
  }

  /** @param {string} name @param {boolean} isShown */
  showPane(name, isShown = true) {
    if (this.#panes.get(name)?.pane.hidden !== isShown) return;
    for (const [other, { pane, tab }] of this.#panes) {
      if (other === name) pane.hidden = !isShown;
      else if (matchMedia(NARROW).matches) pane.hidden = true;
      tab.setAttribute("aria-pressed", String(!pane.hidden));
    }
    this.report.repaint();
  }

  /** Takes the height that the run's first table needs. @param {any} data see `page.schema.json` */
  fit(data) {
    const [table] = data.state.tables;
    const rows = table ? table.processes.length + 2 + Number(table.keys.names.count > 0) : 1;
    this.root.classList.toggle("has-logs", Boolean(table?.logs));
    const least = this.#panes.size > 1 ? 8 : 1;
    this.root.style.setProperty("--rows", String(Math.max(least, rows)));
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
    if (run.state) this.state.show(run.state, cursor, run.theme);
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
    openMilestones(this.report.run, ({ start, end }) => this.report.navigation.visit(start, end));
  }

  togglePlay() {
    const { report } = this;
    if (this.#timer || !report.finding) return this.pause();
    report.showLanes(true);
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
