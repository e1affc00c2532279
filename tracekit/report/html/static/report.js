// @ts-check
// Controls one run's part of the page: opens a finding, and keeps its views in step with `Navigation`.

import { allowed } from "./allowed.js";
import { drawCharts } from "./charts.js";
import { cursorAt, isInGap } from "./cursor.js";
import { crossing, cutOf } from "./cut.js";
import { Dock } from "./dock.js";
import { button, el, number, patchChildren, plural } from "./dom.js";
import { EventSet } from "./event_set.js";
import { chooseKeptEvents, chooseStretch, chooseView, findEntryInQuestion, fitStory, scrollToElement } from "./first_screen.js";
import { Frame, fillsWindow } from "./frame.js";
import { markId } from "./ids.js";
import { LaneLegend } from "./legend.js";
import { LinesPane } from "./lines.js";
import { listInView, listMatches, listing } from "./listing.js";
import { Minimap } from "./minimap.js";
import { Navigation } from "./navigation.js";
import { note } from "./note.js";
import { pause } from "./packing.js";
import { callOf, chooseCall, drawPaths, listPaths, summarizePath } from "./paths.js";
import { record } from "./record.js";
import { openRun } from "./run.js";
import { saveEvents, savePng, saveSvg } from "./save.js";
import { find } from "./search.js";
import { Sidebar } from "./sidebar.js";
import { Viewport } from "./viewport.js";
import { showViolations } from "./violations.js";
import { theme } from "./theme.js";

export class Report {
  /** @type {any} */
  run = null;
  /** @type {Viewport | null} */
  viewport = null;
  /** @type {Minimap | null} */
  minimap = null;
  /** @type {any} */
  finding = null;
  /** @type {HTMLElement[]} */
  items = [];
  /** @type {Promise<void> | null} */
  loading = null;
  navigation = new Navigation(this);
  query = "";
  latestQuery = "";
  hit = -1;
  settleTimer = 0;
  annotation = 0;
  /** The last query to the server, and whether the server failed to respond. */
  asked = "";
  offline = false;
  /** The cut that the finding's picture refers to, if any. @type {{cut: Int32Array, ignored: Pick<Set<number>, "has">} | null} */
  given = null;
  /** The events of the story, if it opens with the others folded away. @type {number[] | null} */
  kept = null;
  /** The pane of original lines, if the run has any. @type {LinesPane | null} */
  lines = null;
  /** The events that the log lists. */
  listed = "";
  /** The order or job that the article of ids shows, if that is open. */
  shownId = "";
  /** The invocation of the call whose path is shown. */
  call = "";
  /** What the user has chosen within the picture, such as its key. */
  choice = new URLSearchParams();

  /** @param {any} data @param {HTMLElement} root @param {Record<string, (moment: any, data: any) => Node>} pictures @param {() => void} changed
   * @param {number} served how many consecutive events the server provides; 0 without a server */
  constructor(data, root, pictures, changed, served) {
    this.served = served;
    this.data = data;
    this.root = root;
    this.pictures = pictures;
    this.changed = changed;
    this.articles = /** @type {HTMLElement[]} */ ([...root.querySelectorAll("article")]);
    /** The findings that n and p cycle through: violations first, starting with those of required checks. */
    this.turns = this.articles.filter((article) => article.dataset.turn !== undefined);
    this.article = this.articles[0];
    this.idsArticle = this.articles.find((article) => article.dataset.check === "ids");
    this.details = el("aside", { class: "record", "aria-label": "Event" });
    this.why = el("section", { class: "allowed", "aria-live": "polite" });
    this.log = el("section", { class: "listing" });
    this.note = el("span", { class: "muted note" });
    this.lanes = /** @type {HTMLInputElement} */ (el("input", { placeholder: "lanes: n2 n* [c*]", "aria-label": "Lanes", spellcheck: "false", onchange: () => this.#arrange(),
      title: "Choose and order the lanes. 'n2 *' puts n2 first, '-admin' hides admin, and '[c*]' merges all matching processes into one lane." }));
    const name = () => this.article.id.replaceAll("/", "-");
    this.tools = el("div", { class: "tools", role: "toolbar", "aria-label": "Picture" },
      button("order", () => this.setAxis("order"), { "data-axis": "order", title: "Space events evenly, with causes to the left of their effects (t)" }),
      button("time", () => this.setAxis("time"), { "data-axis": "time", title: `Place events by ${data.time.label} (t)` }),
      button("fit", () => this.viewport?.fit(), { title: "Zoom to the witness (f)" }), button("whole run", () => this.viewport?.whole(), { title: "Zoom out to the whole run (w)" }),
      button("cut", () => this.navigation.toggleCut(), { title: "Show the cursor as a cut, which can be dragged in each lane (x)" }),
      this.lanes, button("PNG", () => this.viewport && savePng(name(), this.viewport, this.frame), { title: "Save the diagram as an image" }),
      button("SVG", () => this.viewport && saveSvg(name(), this.viewport, this.frame), { title: "Save the diagram as an image" }),
      button("save events", () => this.viewport && saveEvents(name(), this.run.events, this.viewport.visible), { title: "Save the events in view as a tracekit trace" }));
    this.legend = new LaneLegend(() => {
      this.viewport?.paint();
      this.#annotate();
      this.changed();
    });
    this.frame = new Frame(this.tools, [this.legend.root, this.note], (view) => this.showView(view), root.querySelector("nav a[data-check=charts]"));
    this.sidebar = new Sidebar(root, () => this.repaint());
    window.addEventListener("resize", () => this.run && !this.root.hidden && this.repaint());
    this.dock = new Dock(this);
    if (data.lines) this.lines = this.#createLines();
    if (this.lines) this.dock.add("Lines", this.lines.root);
    this.dock.fit(data);
    root.append(this.dock.root);
  }

  /** Unpacks the events on the first call. Their recorded fields follow shortly after the diagram. */
  async load() {
    this.loading = this.loading || (async () => {
      await pause();
      this.run = await openRun(this.data);
      this.viewport = new Viewport(this.run, {
        moved: () => this.#moved(),
        pointed: (event) => this.point(event),
        chosen: (event, second) => this.navigation.choose(event, second),
        draggedTo: (event) => this.navigation.roam(cursorAt(this.run.events, event)),
        draggedCut: (cut) => this.navigation.moveToCut(cut),
      });
      this.minimap = new Minimap(this.run, this.viewport, (id) => { location.hash = `#${id}`; });
      this.minimap.root.addEventListener("pointerdown", () => {
        this.showLanes();
        this.viewport?.keepOnly(null);
      }, { capture: true });
      await pause();
      this.viewport.prepareAxis("order", this.run.findings[this.article.id]?.steps ?? []);
      await pause();
      this.frame.stage.prepend(this.viewport.root);
      this.dock.caption.after(this.minimap.root);
    })();
    return this.loading;
  }

  /** @param {string} id of an article @param {URLSearchParams} [view] */
  async open(id, view = new URLSearchParams()) {
    this.article = this.articles.find((article) => article.id === id) || this.articles[0];
    for (const article of this.articles) article.hidden = article !== this.article;
    showViolations(this.article, this.articles);
    this.sidebar.markCurrent(this.article);
    this.#place();
    await this.load();
    if (this.served && this.run.events.part && named(view).length) await this.#fetch(named(view), () => true);
    this.#show(view);
    this.run.state = await this.run.readState();
    await this.#loadLines();
    await pause();
    this.showCursor();
    this.viewport?.paint();
    this.showSelection();
    this.#list();
    await this.#charts();
  }

  #createLines() {
    const visit = (/** @type {string} */ name) => {
      location.hash = `#${this.article.id}?e=${encodeURIComponent(name)}`;
    };
    return new LinesPane({
      pick: (event) => this.#pick(event),
      moveTo: (event) => this.navigation.moveTo(event),
      point: (event) => this.point(event),
      visit: this.served ? visit : undefined,
    });
  }

  /** Gives the pane the lines that belong to the current events, once. */
  async #loadLines() {
    this.run.loadingLines ??= this.lines?.load(this.data.lines, this.run);
    await this.run.loadingLines;
  }

  /** After new lines have arrived, shows the cursor in them and their matches in the lanes. */
  #markLines() {
    const { lines, viewport } = this;
    lines?.follow(this.navigation.cursor);
    if (!lines || viewport?.found?.size !== 0) return;
    viewport.found = new EventSet(this.run.events.count, lines.matchingEvents);
    viewport.draw();
    this.#list();
  }

  /**
   * Replaces the page's events with those around the named ones. Returns whether it did.
   * @param {string[]} names @param {() => boolean} wanted whether they are still needed when they arrive
   */
  async #fetch(names, wanted) {
    const query = new URLSearchParams(names.map((name) => ["around", name])).toString();
    if (query === this.asked) return false;
    const data = await fetch(`events?${query}`).then((response) => response.json()).catch(() => null);
    this.offline = !data;
    const run = data && await openRun(data);
    const state = await run?.readState();
    const matches = run && await find(run.events, this.query);
    if (!run || !wanted() || !this.viewport) return false;
    this.asked = query;
    this.data = data;
    Object.assign(this.run, run, { state, reach: null, loadingLines: null });
    this.#loadLines().then(() => this.#markLines());
    this.viewport.axes.clear();
    this.viewport.found = this.query.trim() ? new EventSet(run.events.count, matches.found) : null;
    return true;
  }

  /** Called when the view stops moving. Updates the URL, and fetches missing events if there is a server. */
  async #settled() {
    this.changed();
    this.#list();
    const { run: { events }, viewport } = /** @type {any} */ (this);
    const [first, last] = viewport.seen();
    const complete = events.complete(Math.max(0, first - 1), Math.min(events.count - 1, last + 1));
    const needsView = !complete && events.place(last) - events.place(first) <= this.served;
    if (!this.served || viewport.kept || !(needsView || isInGap(events, this.navigation.cursor.event))) return;
    const [view, move] = [this.view(), this.settleTimer];
    if (await this.#fetch(named(view), () => move === this.settleTimer)) this.#show(view);
    else this.#annotate();
  }

  /** Lists the matches, or else the events in view unless a story or the list of checks is shown. Unchanged lines keep the focus. */
  #list() {
    const { run: { events }, viewport } = /** @type {any} */ (this);
    const cursor = this.navigation.cursor.event;
    const showsLog = !(viewport.found || viewport.story.length || this.article.querySelector(".checked"));
    const { title, listed } = showsLog ? listInView(viewport) : listMatches(viewport.found?.initial ?? [], cursor);
    const lines = title + listed.map((event) => events.name(event) + events.words(event)).join();
    if (lines !== this.listed) this.log.replaceChildren(...(listed.length ? listing(events, listed, title, (event) => this.#pick(event)) : []));
    this.listed = lines;
    this.log.querySelectorAll("button").forEach((line, k) => line.setAttribute("aria-current", String(listed[k] === cursor)));
  }

  /** Selects an event in the lanes. @param {number} event */
  #pick(event) {
    this.showLanes();
    if (this.navigation.cone?.event !== event) this.navigation.pick(this.run.events.name(event));
  }

  /** Puts matches first, where they are in sight, and the events in view last. On a phone, the side is too far down. */
  #placeLog() {
    const side = this.article.querySelector(".side");
    const hasMatches = this.log.classList.toggle("matches", Boolean(this.viewport?.found));
    if (hasMatches) (fillsWindow() ? side : this.article)?.prepend(this.log);
    else side?.append(this.log);
  }

  #arrange() {
    if (!this.viewport) return;
    this.viewport.laneSpec = this.lanes.value;
    this.#resize();
    this.viewport.paint();
    this.#moved();
  }

  /** Moves the diagram, the finding's picture and the event details into the open article. */
  #place() {
    const side = this.article.querySelector(".side");
    this.frame.moveTo(this.article);
    side?.prepend(this.why);
    side?.append(this.details);
    this.#placeLog();
    this.article.scrollTop = 0;
  }

  /** Draws the charts if their article is open. */
  async #charts() {
    const place = /** @type {HTMLElement | null} */ (this.article.querySelector(".charts"));
    const run = this.articles.find((article) => article.dataset.check === "run");
    if (place) await drawCharts(this.data.charts, place, this.run.theme, (event) => {
      const tab = this.run.paths.size && callOf(this.run.events, this.run.events.find(event)) ? "&tab=path" : "";
      location.hash = `#${run?.id}?e=${encodeURIComponent(event)}${tab}`;
    });
  }

  /** Makes room for the story, in the lanes and in its list. */
  #resize() {
    const viewport = /** @type {Viewport} */ (this.viewport);
    viewport.root.style.minHeight = `${Math.min(viewport.minHeight, innerHeight / 2)}px`;
    fitStory(this.article);
  }

  /** @param {URLSearchParams} view */
  #show(view) {
    const { run, viewport } = /** @type {any} */ (this);
    this.finding = run.findings[this.article.id] || { steps: [], culprit: -1, moment: null, verdict: "" };
    this.shownId = run.ids && this.article === this.idsArticle ? view.get("id") || run.ids.first : "";
    if (this.shownId) {
      this.finding = run.ids.asFinding(this.shownId, run.events);
      markId(this.article, this.shownId);
    }
    this.choice = new URLSearchParams([...view].filter(([name]) => ["key", "from"].includes(name)));
    viewport.setStory(this.finding.steps, this.finding.verdict === "unknown" ? run.theme.unknown : run.theme.violated);
    viewport.nearby = this.finding.around ?? [];
    viewport.served = this.finding.server === undefined ? null : { step: this.finding.steps[this.finding.culprit], server: this.finding.server };
    if (view.has("w") || view.has("hide")) run.types.restore(view); // a link to another finding keeps the filter
    viewport.axisName = view.get("axis") === "time" ? "time" : "order";
    viewport.laneSpec = this.lanes.value = view.get("lanes") || "";
    viewport.clock = this.finding.clock ?? null;
    viewport.stretch = view.has("cut") ? null : chooseStretch(this.finding, run.events);
    this.kept = chooseKeptEvents(this.finding, run.events);
    viewport.kept = showsAllEvents(view) ? null : this.kept;
    const hasLogs = this.data.state.tables.some((/** @type {any} */ table) => table.logs);
    this.dock.restore(view, hasLogs && Boolean(this.finding.healthy));
    this.dock.state.logs.asked = findEntryInQuestion(this.finding);
    this.dock.state.logs.first = null;
    this.frame.hasPaths = run.paths.size > 0;
    this.call = callOf(run.events, run.events.find(view.get("call") ?? "")) || chooseCall(run, this.finding);
    this.#listen();
    this.navigation.restore(view);
    this.#restoreView(view);
    this.navigation.followTab();
    this.#resize();
    if (!view.size) this.#revealCulprit();
    const [from, to] = (view.get("w") || "").split("~").map((name) => run.events.find(name));
    const { cursor, isRoaming } = this.navigation;
    this.#showPaths();
    if (this.frame.view === "path") this.#fitPaths();
    if (viewport.kept) viewport.fit();
    else if (from >= 0 && to >= 0) viewport.show(viewport.axis.x[from], viewport.axis.x[to]);
    else if (viewport.trails.length) this.#fitPaths();
    else if (isRoaming && cursor.event >= 0) viewport.around(cursor.event);
    else viewport.fit();
    viewport.paint();
    this.#annotate();
    requestAnimationFrame(() => this.minimap?.paint());
    document.documentElement.dataset.ready = this.article.id;
  }

  /** @param {URLSearchParams} view */
  #restoreView(view) {
    const { frame } = this;
    const leadsToEvent = view.has("e") && !view.has("w");
    frame.usual = chooseView(this.finding, frame, this.article, this.run.events);
    frame.show(frame.findView(view.get("tab") ?? (leadsToEvent ? "lanes" : frame.usual)));
  }

  #revealCulprit() {
    const { steps, culprit, healthy } = this.finding;
    scrollToElement(this.items[culprit]);
    scrollToElement(this.frame.picture.querySelector(`[data-step="${steps[culprit]?.number}"]`));
    if (healthy) scrollToElement([...this.frame.picture.querySelectorAll(".marked, .agree")].at(-1));
  }

  /** @param {import("./frame.js").View} view */
  showView(view) {
    const { viewport } = this;
    if (!viewport || !this.finding || view === this.frame.view) return;
    this.frame.show(view);
    this.navigation.followTab();
    this.#showPaths();
    viewport.show(viewport.window[0], viewport.window[1]);
    if (view === "path") this.#fitPaths();
    viewport.paint();
    this.changed();
  }

  /** Draws the paths in their tab, and marks them in the lanes there or while their call is selected. */
  #showPaths() {
    const { run, frame, viewport, navigation } = /** @type {any} */ (this);
    const isOpen = frame.view === "path";
    const isSelected = callOf(run.events, navigation.cone?.event ?? -1) === this.call;
    const paths = isOpen || isSelected ? listPaths(run, this.call) : [];
    const trails = paths.map((path) => path.events.map((name) => run.events.find(name)));
    viewport.trails = trails.filter((trail) => !trail.includes(-1));
    frame.paths.replaceChildren(...(isOpen ? drawPaths(run, this.call, frame.measureRoom().width, (name) => navigation.pick(name)) : []));
  }

  #fitPaths() {
    const viewport = /** @type {Viewport} */ (this.viewport);
    const events = viewport.trails.flat();
    if (!events.length) return;
    viewport.unfolded = events;
    viewport.around(Math.min(...events), Math.max(...events), 4);
  }

  /** Opens the lanes, unless they are in sight. */
  showLanes() {
    if (this.frame.stage.hidden) this.showView("lanes");
  }

  #listen() {
    this.items = /** @type {HTMLElement[]} */ ([...this.article.querySelectorAll(".story li")])
      .filter((_, k) => this.finding.steps.some((/** @type {any} */ step) => step.number === k + 1));
    this.items.forEach((item, k) => {
      item.tabIndex = 0;
      item.onclick = () => this.navigation.goTo(this.navigation.step === k ? -1 : k);
      item.onkeydown = (key) => { if (key.key === "Enter" && key.target === item) this.navigation.choose(this.finding.steps[k].event, key.shiftKey); };
    });
  }

  /** Draws the family's own picture. @param {number} step */
  #draw(step) {
    const { run, finding } = this;
    const draw = finding.moment && this.pictures[finding.moment.picture];
    const stepsAt = (/** @type {string} */ name) => { // a step may be either end of its operation
      const event = run.events.find(name);
      return finding.steps.filter((/** @type {any} */ each) => each.event === event || each.event === run.events.partner.get(event));
    };
    const data = { step, stepsAt, proven: finding.verdict !== "unknown", ...this.frame.measureRoom(), phase: run.theme.phase, theme: run.theme, time: run.time, events: run.events,
      ids: run.ids,
      choice: this.choice,
      changed: this.changed,
      isUnfolded: this.viewport?.isUnfolded,
      drawFoldButton: (/** @type {number} */ count) => this.#drawFoldButton(count),
      choose: (/** @type {string} */ name) => this.navigation.pick(name),
      reveal: (/** @type {string} */ name) => {
        const event = run.events.find(name);
        const fault = run.faults.spans.find((/** @type {any} */ span) => span.start === event);
        if (event >= 0) this.navigation.visit(event, fault ? fault.end ?? run.events.count - 1 : event);
      },
      setCut: (/** @type {Record<string, number>} */ cut, /** @type {string[]} */ ignored) => {
        this.given = { cut: cutOf(run.events, cut), ignored: run.types.withMarkers(ignored.map((name) => run.events.find(name))) };
        return crossing(run.events, this.given.cut, this.given.ignored);
      } };
    this.given = null;
    this.frame.setPicture(draw?.(finding.moment, data));
  }

  /** @param {number} count how many processes play no part in the story, or do not fit */
  #drawFoldButton(count) {
    const viewport = /** @type {Viewport} */ (this.viewport);
    const toggle = () => {
      viewport.isUnfolded = !viewport.isUnfolded;
      this.repaint();
    };
    const label = viewport.isUnfolded ? "fold the other processes" : `unfold ${plural(count, "other process")}`;
    return button(label, toggle, { class: "link" });
  }

  #drawEventsButton() {
    const viewport = /** @type {Viewport} */ (this.viewport);
    const label = viewport.kept ? "unfold the other events" : "fold the other events";
    return button(label, () => viewport.keepOnly(viewport.kept ? null : this.kept), { class: "link" });
  }

  /** Marks the selected step. If there is none, the picture shows the one that breaks the rule. */
  showStep() {
    const { step } = this.navigation;
    if (this.viewport) this.viewport.current = step;
    this.items.forEach((item, k) => item.classList.toggle("current", k === step));
    this.#draw(step < 0 ? this.finding.culprit : step);
  }

  /** Marks the selected events, and says why a selected operation is allowed. */
  showSelection() {
    const { cone, second } = this.navigation;
    this.viewport?.select(cone, second);
    const call = callOf(this.run.events, cone?.event ?? -1);
    this.call = call || this.call;
    this.#showPaths();
    this.why.replaceChildren(...(cone ? allowed(this.run, cone.event, (name) => this.navigation.pick(name)) : []),
      ...summarizePath(this.run, call, () => this.showView("path")));
  }

  /** Brings every panel to the cursor. */
  showCursor() {
    const viewport = /** @type {Viewport} */ (this.viewport);
    const { cursor, showsCut } = this.navigation;
    const isCut = cursor.event < 0 || showsCut;
    viewport.cursor = isCut ? -1 : cursor.event;
    viewport.setCut(isCut ? cursor.cut : this.given?.cut ?? null, this.given?.ignored);
    this.dock.update();
    this.lines?.follow(cursor);
    this.point(-1);
  }

  /** Shows an event's details. With -1, it shows the cursor's event or the current step. @param {number} event */
  point(event) {
    const { viewport, run, finding } = /** @type {any} */ (this);
    if (!run || !finding) return;
    const step = finding.steps[this.navigation.step];
    const current = this.navigation.isRoaming ? this.navigation.cursor.event : step?.event ?? -1;
    const shown = event >= 0 ? event : current;
    if (viewport.pointedAt !== event || event < 0) {
      viewport.pointedAt = event;
      viewport.draw();
      patchChildren(this.details, shown >= 0 ? [record(run, shown, this.navigation)] : []);
    }
  }

  /** @param {string} axis */
  setAxis(axis) {
    this.viewport?.setAxis(axis);
    this.changed();
  }

  #moved() {
    const { viewport, minimap } = /** @type {any} */ (this);
    minimap?.move();
    for (const tool of this.tools.querySelectorAll("[data-axis]")) tool.setAttribute("aria-pressed", String(tool.getAttribute("data-axis") === viewport.axisName));
    cancelAnimationFrame(this.annotation);
    this.annotation = requestAnimationFrame(() => this.#annotate());
    clearTimeout(this.settleTimer);
    this.settleTimer = setTimeout(() => this.#settled(), 200);
  }

  #annotate() {
    const { viewport, run } = /** @type {any} */ (this);
    const folded = viewport.scene?.folded;
    this.legend.update(run, viewport.scene, this.finding?.verdict !== "unknown");
    this.frame.picture.style.visibility = this.given && this.given.cut.join() !== viewport.cut?.join() ? "hidden" : "";
    const served = this.offline ? "the server has stopped, so no more events can be loaded" : "zoom in to load individual events";
    const parts = el("span", {}, note(run, viewport, this.served ? served : ""),
      this.kept && [" · ", this.#drawEventsButton()],
      (folded > 0 || viewport.isUnfolded) && [" · ", this.#drawFoldButton(folded)]);
    patchChildren(this.note, [...parts.childNodes]);
  }

  /** The index of the open finding among the `turns`, or -1. */
  get currentTurn() {
    return this.turns.findIndex((article) => article.dataset.check === this.article.dataset.check);
  }

  /** Goes to the next or previous finding. @param {number} by */
  turn(by) {
    const count = this.turns.length;
    if (!count) return;
    const at = this.currentTurn;
    location.hash = `#${this.turns[at < 0 ? (by > 0 ? 0 : count - 1) : (at + by + count) % count].id}`;
  }

  /** Goes to another violation of the open finding's check. @param {"next" | "prev"} direction */
  repeat(direction) {
    const link = this.article.querySelector(`a[rel="${direction}"]`);
    if (link) location.hash = link.getAttribute("href") ?? "";
  }

  /** Highlights the matching events and goes to the next one.
   * @param {string} query @returns {Promise<string | null>} the status, or null if another query has overtaken this one */
  async search(query) {
    const { run, viewport } = /** @type {any} */ (this);
    if (!run) return "";
    const { events } = run;
    const story = run.ids?.stories.get(query.trim());
    if (story) {
      await this.search(""); // clears the earlier matches
      location.hash = `#${this.idsArticle?.id}?id=${encodeURIComponent(story.id)}`;
      return `an id with ${plural(story.total, "line")}`;
    }
    this.latestQuery = query;
    const [inEvents, inLines = { lines: 0, events: [] }] = await Promise.all([find(events, query), this.lines?.search(query)]);
    if (inLines.lines) await pause(); // listing the lines was long enough for one task
    if (query !== this.latestQuery) return null;
    if (events !== run.events) return this.search(query); // the server has replaced them meanwhile
    // `n1` means the events of n1, and not all whose lines mention it.
    const found = inEvents.found.length ? inEvents.found : inLines.events;
    const problem = inLines.lines ? "" : inEvents.problem;
    if (inLines.lines && query.trim()) this.dock.showPane("Lines");
    if (found.length) this.showLanes();
    viewport.found = query.trim() ? new EventSet(events.count, found) : null;
    viewport.draw();
    this.#placeLog();
    this.#list();
    // A search for a finding's key must not lose the finding's moment.
    const current = this.navigation.cursor.event;
    const start = found.includes(current) ? current : viewport.seen()[0];
    const since = this.query === query ? this.hit + 1 : start;
    this.query = query;
    if (problem || !query.trim()) return problem;
    this.hit = found.find((event) => event >= since) ?? found[0] ?? -1;
    if (found.length) {
      viewport.reveal(this.hit, true);
      this.navigation.moveTo(this.hit);
      this.#list();
      this.log.querySelector("[aria-current=true]")?.scrollIntoView({ block: "nearest" });
    }
    const lines = inLines.lines ? `, ${plural(inLines.lines, "line")}` : "";
    const among = run.events.part ? ` among the ${number(run.events.count)} in this report` : "";
    return (found.length ? `${number(found.indexOf(this.hit) + 1)} of ${plural(found.length, "event")}` : "no event") + among + lines;
  }

  /** The view state that the URL holds besides the article. */
  view() {
    const { run, viewport } = /** @type {any} */ (this);
    const view = new URLSearchParams(this.choice);
    if (!run || !viewport || !this.finding) return view;
    if (this.shownId) view.set("id", this.shownId);
    this.navigation.save(view);
    const leadsToLanes = viewport.kept && view.has("e"); // an event without a range does
    if (this.frame.view !== this.frame.usual || leadsToLanes) view.set("tab", this.frame.view);
    if (this.frame.view === "path") view.set("call", this.call);
    this.dock.save(view);
    if (viewport.axisName === "time") view.set("axis", "time");
    run.types.save(view);
    if (viewport.laneSpec) view.set("lanes", viewport.laneSpec);
    if (run.events.count && !viewport.kept) view.set("w", viewport.seen().map((/** @type {number} */ event) => run.events.name(event)).join("~"));
    return view;
  }

  repaint() {
    if (!this.finding || !this.viewport) return;
    this.run.theme = theme();
    this.viewport.broken = this.finding?.verdict === "unknown" ? this.run.theme.unknown : this.run.theme.violated;
    this.showStep();
    this.#showPaths();
    this.showCursor();
    this.#resize();
    this.viewport.show(this.viewport.window[0], this.viewport.window[1]); // the zoom counts in pixels
    this.viewport.paint();
    this.minimap?.paint();
    this.#charts();
  }
}

/** Whether a URL asks for more than the story: a range, an event, a cut or the time axis. @param {URLSearchParams} view */
function showsAllEvents(view) {
  return ["w", "e", "at", "cut", "axis"].some((name) => view.has(name));
}

/** The events that a view names. @param {URLSearchParams} view */
function named(view) {
  return [...(view.get("w") || "").split("~"), view.get("e") || view.get("at") || "", view.get("and") || view.get("since") || ""].filter(Boolean);
}
