// @ts-check
// Controls one run's part of the page: the open finding, the selected step and events, and their views.

import { allowed } from "./allowed.js";
import { drawCharts } from "./charts.js";
import { cutOf } from "./cut.js";
import { button, el, number, plural } from "./dom.js";
import { search } from "./events.js";
import { legend } from "./legend.js";
import { firstInView, listing } from "./listing.js";
import { Minimap } from "./minimap.js";
import { note } from "./note.js";
import { cone } from "./order.js";
import { pause } from "./packing.js";
import { record } from "./record.js";
import { openRun } from "./run.js";
import { saveEvents, savePng, saveSvg } from "./save.js";
import { find } from "./search.js";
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
  /** @type {import("./order.js").Cone | null} */
  cone = null;
  second = -1;
  step = -1;
  query = "";
  hit = -1;
  settleTimer = 0;
  /** The last query to the server, and whether the server failed to respond. */
  asked = "";
  offline = false;
  /** The cut that the finding's picture refers to, if any. */
  given = "";
  /** The events that the log lists. */
  listed = "";
  /** Whether the lanes are shown in place of a picture of the same events. */
  lanesChosen = false;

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
    this.details = el("aside", { class: "record", "aria-label": "Event" });
    this.why = el("section", { class: "allowed", "aria-live": "polite" });
    this.log = el("section", { class: "listing" });
    this.picture = el("section", { class: "moment" });
    this.note = el("span", { class: "muted note" });
    this.lanes = /** @type {HTMLInputElement} */ (el("input", { placeholder: "lanes: n2 n* [c*]", "aria-label": "Lanes", spellcheck: "false", onchange: () => this.#arrange(),
      title: "Choose and order the lanes. 'n2 *' puts n2 first, '-admin' hides admin, and '[c*]' merges all matching processes into one lane." }));
    const name = () => this.article.id.replaceAll("/", "-");
    this.tools = el("div", { class: "tools", role: "toolbar", "aria-label": "Picture" },
      button("order", () => this.setAxis("order"), { "data-axis": "order", title: "Space events evenly, with causes to the left of their effects (t)" }),
      button("time", () => this.setAxis("time"), { "data-axis": "time", title: `Place events by ${data.time.label} (t)` }),
      button("fit", () => this.viewport?.fit(), { title: "Zoom to the story (f)" }), button("whole run", () => this.viewport?.whole(), { title: "Zoom out to the whole run (w)" }),
      button("cut", () => this.toggleCut(), { title: "Show a global state as a line across the lanes (x)" }),
      this.lanes, button("PNG", () => this.viewport && savePng(name(), this.viewport), { title: "Save the diagram as an image" }),
      button("SVG", () => this.viewport && saveSvg(name(), this.viewport), { title: "Save the diagram as an image" }),
      button("save events", () => this.viewport && saveEvents(name(), this.run.events, this.viewport.visible), { title: "Save the events in view as a tracekit trace" }), this.note);
    this.tabs = el("div", { class: "tabs" });
    this.legend = el("div", {});
    this.stage = el("section", { class: "stage", "aria-label": "The run" }, this.legend, this.tools);
    this.strip = el("footer", { class: "strip" });
    window.addEventListener("resize", () => this.run && !this.root.hidden && this.repaint());
    root.append(this.strip);
  }

  /** Unpacks the events on the first call. Their recorded fields follow shortly after the diagram. */
  async load() {
    this.loading = this.loading || (async () => {
      this.run = await openRun(this.data);
      this.viewport = new Viewport(this.run, { moved: () => this.#moved(), pointed: (event) => this.point(event), chosen: (event, second) => this.choose(event, second) });
      this.minimap = new Minimap(this.run, this.viewport, (id) => { location.hash = `#${id}`; });
      this.minimap.root.addEventListener("pointerdown", () => this.showLanes(true), { capture: true });
      await pause();
      this.stage.prepend(this.viewport.root);
      this.strip.replaceChildren(this.minimap.caption, this.minimap.root, el("p", { class: "keys muted" }, ["n p", "← →", "/", "f", "?"].map((key, k) =>
        el("span", {}, el("kbd", {}, key), ` ${["finding", "step", "find", "fit", "keys"][k]}`))));
    })();
    return this.loading;
  }

  /** @param {string} id of an article @param {URLSearchParams} [view] */
  async open(id, view = new URLSearchParams()) {
    this.article = this.articles.find((article) => article.id === id) || this.articles[0];
    for (const article of this.articles) article.hidden = article !== this.article;
    showViolations(this.article, this.articles);
    for (const link of this.root.querySelectorAll("nav a")) {
      const here = link.getAttribute("href") === `#${this.article.id}` || link.getAttribute("data-check") === this.article.dataset.check;
      if (here) link.setAttribute("aria-current", "true");
      else link.removeAttribute("aria-current");
    }
    this.root.querySelector("nav [aria-current]")?.scrollIntoView({ block: "nearest" });
    this.#place();
    await this.load();
    if (this.served && this.run.events.part && named(view).length) await this.#fetch(named(view), () => true);
    this.#show(view);
    await this.run.events.read();
    this.viewport?.paint();
    this.point(-1);
    this.#explain();
    this.#list();
    await this.#charts();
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
    await run?.events.read();
    if (!run || !wanted() || !this.viewport) return false;
    this.asked = query;
    Object.assign(this.run, run, { reach: null });
    this.viewport.axes.clear();
    this.viewport.found = this.query.trim() ? new Set(find(run.events, this.query).found) : null;
    return true;
  }

  /** Called when the view stops moving. Updates the URL, and fetches missing events if there is a server. */
  async #settled() {
    this.changed();
    this.#list();
    const { run: { events }, viewport } = /** @type {any} */ (this);
    const [first, last] = viewport.seen();
    const complete = events.complete(Math.max(0, first - 1), Math.min(events.count - 1, last + 1));
    if (!this.served || complete || events.place(last) - events.place(first) > this.served) return;
    const [view, move] = [this.view(), this.settleTimer];
    if (await this.#fetch(named(view), () => move === this.settleTimer)) this.#show(view);
    else this.#annotate();
  }

  /** Lists the events in view, unless a story or the list of checks is shown. Unchanged lines keep the focus. */
  #list() {
    const { run: { events }, viewport } = /** @type {any} */ (this);
    const listed = viewport.found || !(viewport.story.length || this.article.querySelector(".checked")) ? firstInView(viewport) : [];
    const lines = listed.map((event) => events.name(event) + events.words(event)).join();
    if (lines !== this.listed) this.log.replaceChildren(...(listed.length ? listing(events, listed, Boolean(viewport.found), (name) => this.#pick(name)) : []));
    this.listed = lines;
  }

  /** Selects an event by name, and zooms in far enough to see it. @param {string} name */
  #pick(name) {
    const event = this.run.events.find(name);
    if (event >= 0) this.viewport?.reveal(event, true);
    this.choose(event, false);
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
    this.article.querySelector(".body")?.prepend(this.tabs, this.stage, this.picture);
    side?.prepend(this.why);
    side?.append(this.details, this.log);
    this.article.scrollTop = 0;
  }

  /** Draws the charts if their article is open. */
  async #charts() {
    const place = /** @type {HTMLElement | null} */ (this.article.querySelector(".charts"));
    const run = this.articles.find((article) => article.dataset.check === "run");
    if (place) await drawCharts(this.data.charts, place, this.run.theme, (event) => { location.hash = `#${run?.id}?e=${encodeURIComponent(event)}`; });
  }

  /** Gives the lanes the height that the rest of the article leaves free. */
  #resize() {
    const { viewport, article, picture } = /** @type {any} */ (this);
    const others = [picture, this.tabs, ...article.querySelectorAll(".head, .forks, .overview")].reduce((sum, part) => sum + part.offsetHeight, 0);
    const room = matchMedia("(min-width: 900px)").matches ? article.clientHeight - others - 140 : 0.55 * innerHeight;
    const least = Math.min(400, 150 + 32 * this.run.shown.length);
    viewport.root.style.height = `${Math.min(Math.max(least, room), viewport.maxHeight)}px`;
  }

  /** @param {URLSearchParams} view */
  #show(view) {
    const { run, viewport } = /** @type {any} */ (this);
    this.finding = run.findings[this.article.id] || { steps: [], culprit: -1, moment: null, verdict: "" };
    viewport.setStory(this.finding.steps, this.finding.verdict === "unknown" ? run.theme.unknown : run.theme.violated);
    viewport.nearby = this.finding.around ?? [];
    viewport.served = this.finding.server === undefined ? null : { step: this.finding.steps[this.finding.culprit], server: this.finding.server };
    viewport.axisName = view.get("axis") === "time" ? "time" : "order";
    viewport.laneSpec = this.lanes.value = view.get("lanes") || "";
    viewport.setCut(null);
    this.lanesChosen = view.has("tab") ? view.get("tab") === "lanes" : this.#hasCause() || (view.has("e") && !view.has("w"));
    this.#draw(this.finding.culprit);
    this.#resize();
    const [from, to] = (view.get("w") || "").split("~").map((name) => run.events.find(name));
    const chosen = run.events.find(view.get("e") || "");
    if (from >= 0 && to >= 0) viewport.show(viewport.axis.x[from], viewport.axis.x[to]);
    else if (chosen >= 0) viewport.around(chosen);
    else viewport.fit();
    this.cone = chosen >= 0 ? cone(run.events, chosen) : null;
    this.#explain();
    this.second = run.events.find(view.get("and") || "");
    viewport.select(this.cone, this.second);
    this.#listen();
    this.goTo((parseInt(view.get("step") || "", 10) || 0) - 1, false);
    viewport.paint();
    this.#annotate();
    this.minimap?.paint();
    document.documentElement.dataset.ready = this.article.id;
  }

  /** Only the lanes show what servers did, so they come first if the story has a cause. */
  #hasCause() {
    return this.finding.steps.some((/** @type {any} */ step) => step.cause);
  }

  /** Chooses between the lanes and a picture of the same events. @param {boolean} chosen */
  showLanes(chosen) {
    const { viewport } = this;
    if (!viewport || this.tabs.hidden || chosen === this.lanesChosen) return;
    this.lanesChosen = chosen;
    this.goTo(this.step, false);
    this.#resize();
    viewport.show(viewport.window[0], viewport.window[1]);
    viewport.paint();
    this.changed();
  }

  #listen() {
    this.items = /** @type {HTMLElement[]} */ ([...this.article.querySelectorAll(".story li")])
      .filter((_, k) => this.finding.steps.some((/** @type {any} */ step) => step.number === k + 1));
    this.items.forEach((item, k) => {
      item.tabIndex = 0;
      item.onclick = () => this.goTo(this.step === k ? -1 : k);
      item.onkeydown = (key) => { if (key.key === "Enter" && key.target === item) this.choose(this.finding.steps[k].event, key.shiftKey); };
    });
  }

  /** Draws the family's own picture. @param {number} step */
  #draw(step) {
    const { run, finding } = this;
    const draw = finding.moment && this.pictures[finding.moment.picture];
    const story = finding.steps.map((/** @type {any} */ each) => each.event);
    const stepOf = (/** @type {string} */ name) => { // a step may be either end of its operation
      const event = run.events.find(name);
      return event < 0 ? -1 : story.findLastIndex((/** @type {number} */ each) => each === event || each === run.events.partner.get(event));
    };
    const data = { step, story, steps: finding.steps, stepOf, proven: finding.verdict !== "unknown", width: this.stage.parentElement?.clientWidth, phase: run.theme.phase, theme: run.theme, time: run.time, events: run.events,
      choose: (/** @type {string} */ name) => this.#pick(name),
      reveal: (/** @type {string} */ name) => {
        this.showLanes(true);
        if (run.events.find(name) >= 0) this.viewport?.around(run.events.find(name));
        this.#pick(name);
      },
      setCut: (/** @type {Record<string, number>} */ cut, /** @type {string[]} */ ignored) => {
        this.viewport?.setCut(cutOf(run.events, cut), new Set(ignored.map((name) => run.events.find(name))));
        this.given = this.viewport?.cut?.join() ?? "";
        return this.viewport?.crossing;
      } };
    this.given = "";
    this.picture.replaceChildren(...(draw ? [draw(finding.moment, data)] : []));
    const tab = this.picture.firstElementChild?.getAttribute("data-tab"); // a picture with a tab replaces the lanes
    this.tabs.hidden = !tab;
    this.stage.hidden = Boolean(tab) && !this.lanesChosen;
    this.picture.hidden = Boolean(tab) && this.lanesChosen;
    if (this.tabs.firstChild?.textContent !== tab) this.tabs.replaceChildren(button(tab, () => this.showLanes(false)), button("All processes", () => this.showLanes(true)));
    [...this.tabs.children].forEach((each, k) => each.setAttribute("aria-pressed", String(Boolean(k) === this.lanesChosen)));
  }

  /** Selects a step of the story. With -1 none is selected, and the picture shows the one that breaks the rule. @param {number} step @param {boolean} announce update the URL and scroll the step into view */
  goTo(step, announce = true) {
    if (!this.finding) return;
    const { steps } = this.finding;
    this.step = Math.max(-1, Math.min(steps.length - 1, step));
    const { viewport } = /** @type {any} */ (this);
    viewport.current = this.step;
    this.items?.forEach((item, k) => item.classList.toggle("current", k === this.step));
    this.#draw(this.step < 0 ? this.finding.culprit : this.step);
    if (this.step >= 0 && announce) {
      viewport.reveal(steps[this.step].event);
      this.items?.[this.step]?.scrollIntoView({ block: "nearest" });
    }
    this.point(-1);
    if (announce) this.changed();
  }

  /** Shows an event's details. With -1, it shows the selected event or the current step. @param {number} event */
  point(event) {
    const { viewport, run, finding } = /** @type {any} */ (this);
    if (!run || !finding) return;
    const { steps } = finding;
    const step = steps[this.step < 0 ? finding.culprit : this.step];
    const shown = event >= 0 ? event : this.cone ? this.cone.event : step ? step.event : -1;
    if (viewport.pointedAt !== event || event < 0) {
      viewport.pointedAt = event;
      viewport.draw();
      this.details.replaceChildren(shown >= 0 ? record(run, shown, this) : el("p", { class: "muted" }, "Hover over an event to see what was recorded. Click it to see its past and future.",
        run.explanations.size > 0 && " Click an operation to see why it is allowed."));
    }
  }

  /** Selects an event, or a second one to compare with it. @param {number} event @param {boolean} second */
  choose(event, second) {
    const { run, viewport } = /** @type {any} */ (this);
    if (second && this.cone && event >= 0) this.second = event;
    else {
      this.second = -1;
      this.cone = event < 0 || this.cone?.event === event ? null : cone(run.events, event);
    }
    viewport.select(this.cone, this.second);
    if (event >= 0) viewport.reveal(event);
    this.point(-1);
    this.#explain();
    if (this.why.firstChild) this.why.scrollIntoView({ block: "nearest" });
    requestAnimationFrame(() => this.#annotate());
    this.changed();
  }

  /** Says why the selected operation is allowed. */
  #explain() {
    this.why.replaceChildren(...(this.cone ? allowed(this.run, this.cone.event, (name) => this.#pick(name)) : []));
  }

  /** Selects the next event of the same process, or the nearest one in the lane above or below. @param {number} along @param {number} across */
  walk(along, across) {
    const { run, viewport, finding } = this;
    if (!run || !viewport?.scene) return;
    const { events } = run;
    const from = this.cone?.event ?? finding.steps[finding.culprit]?.event ?? viewport.seen()[0];
    const lanes = viewport.scene.lanes.map((/** @type {any} */ lane) => lane.process);
    const own = events.lanes[lanes[lanes.indexOf(events.process[from]) + across]];
    if (!own?.length) return;
    const next = across ? own[Math.min(search(own, from), own.length - 1)] : own[events.index[from] + along];
    if (next === undefined || next === this.cone?.event) return;
    this.choose(next, false);
    this.details.setAttribute("aria-live", "polite");
  }

  /** Toggles a cut through the middle of the view, or just after the selected event. */
  toggleCut() {
    const { viewport } = this;
    if (!viewport) return;
    const [from, to] = viewport.window;
    const at = this.cone ? viewport.axis.x[this.cone.event] + 0.5 : (from + to) / 2;
    viewport.setCut(viewport.cut ? null : at);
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
    requestAnimationFrame(() => this.#annotate());
    clearTimeout(this.settleTimer);
    this.settleTimer = setTimeout(() => this.#settled(), 200);
  }

  #annotate() {
    const { viewport, run } = /** @type {any} */ (this);
    const hidden = viewport.scene?.hidden;
    this.legend.replaceChildren(legend(viewport.scene?.legend ?? [], this.finding?.verdict === "unknown" ? { wrong: "may break the rule" } : {}));
    this.picture.style.visibility = this.given && this.given !== viewport.cut?.join() ? "hidden" : "";
    const toggle = () => {
      viewport.all = !viewport.all;
      this.#arrange();
    };
    const served = this.offline ? "the server has stopped, so no more events can be loaded" : "zoom in to load individual events";
    this.note.replaceChildren(...note(run, viewport, this.served ? served : ""),
      ...(hidden || viewport.all ? [" · ", button(viewport.all ? "fewer processes" : plural(hidden, "more process"), toggle, { class: "link" })] : []));
  }

  /** @param {number} by */
  turn(by) {
    const count = this.turns.length;
    if (!count) return;
    const at = this.turns.indexOf(this.article);
    location.hash = `#${this.turns[at < 0 ? (by > 0 ? 0 : count - 1) : (at + by + count) % count].id}`;
  }

  /** Highlights the matching events and goes to the next one. @param {string} query */
  search(query) {
    const { run, viewport } = /** @type {any} */ (this);
    if (!run) return "";
    const { found, problem } = find(run.events, query);
    if (found.length) this.showLanes(true);
    viewport.found = query.trim() ? new Set(found) : null;
    viewport.draw();
    this.#list();
    const since = this.query === query ? this.hit + 1 : viewport.seen()[0];
    this.query = query;
    if (problem || !query.trim()) return problem;
    this.hit = found.find((event) => event >= since) ?? found[0] ?? -1;
    if (found.length) {
      viewport.reveal(this.hit, true);
      this.point(this.hit);
    }
    const among = run.events.part ? ` among the ${number(run.events.count)} in this report` : "";
    return (found.length ? `${number(found.indexOf(this.hit) + 1)} of ${plural(found.length, "event")}` : "no event") + among;
  }

  /** The view state that the URL holds besides the article. */
  view() {
    const { run, viewport } = /** @type {any} */ (this);
    const view = new URLSearchParams();
    if (!run || !viewport) return view;
    if (this.step >= 0) view.set("step", String(this.step + 1));
    if (this.cone) view.set("e", run.events.name(this.cone.event));
    if (this.second >= 0) view.set("and", run.events.name(this.second));
    if (!this.tabs.hidden && this.lanesChosen !== this.#hasCause()) view.set("tab", this.lanesChosen ? "lanes" : "picture");
    if (viewport.axisName === "time") view.set("axis", "time");
    if (viewport.laneSpec) view.set("lanes", viewport.laneSpec);
    if (run.events.count) view.set("w", viewport.seen().map((/** @type {number} */ event) => run.events.name(event)).join("~"));
    return view;
  }

  repaint() {
    if (!this.finding || !this.viewport) return;
    this.run.theme = theme();
    this.viewport.broken = this.finding?.verdict === "unknown" ? this.run.theme.unknown : this.run.theme.violated;
    this.goTo(this.step, false);
    this.#resize();
    this.viewport.paint();
    this.minimap?.paint();
    this.#charts();
  }
}

/** The events that a view names. @param {URLSearchParams} view */
function named(view) {
  return [...(view.get("w") || "").split("~"), view.get("e") || "", view.get("and") || ""].filter(Boolean);
}
