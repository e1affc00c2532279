// @ts-check
// The visible range of a run, along one axis. The wheel, dragging, pinching and keys move it.

import { d3 } from "./vendor/d3.js";
import { orderAxis, storyAxis, timeAxis } from "./axis.js";
import { FAULT_ROW, drawFaults, drawHoldings, drawPhases, listBandOwners } from "./bands.js";
import { placeClocks } from "./clocks.js";
import { el, shortened, timeText } from "./dom.js";
import { drawCone, drawDensity, drawEvents, drawTooltip, drawTrails, findOpenCall, makeHiddenTest, placeOperations } from "./drawing.js";
import { crossing, cutAt, drawCut, passes, reserveCut } from "./cut.js";
import { drawCursor } from "./cursor.js";
import { search } from "./events.js";
import { Labels } from "./labels.js";
import { MIN_HEIGHT, arrangeLanes, layout } from "./layout.js";
import { drawMessages, listMessages } from "./messages.js";
import { path } from "./order.js";
import { drawAround } from "./around.js";
import { drawServed, drawSteps, listStepsAndArrows, placeSteps, reserveSteps, stepPlaces } from "./story.js";
import { drawGaps, outsideGaps, gapsIn } from "./gaps.js";

/** @typedef {import("./drawing.js").Step} Step */

const FEW = 1500; // up to this many events are drawn individually
const MAX_FITTED = 100; // among more events, a cut is hard to read
const KEPT_MARGIN = 0.8; // in columns
const AXIS = 18;
const RIGHT = 10;

export class Viewport {
  left = 0;
  right = 1;
  /** The user's choice of lanes; see `arrangeLanes`. */
  laneSpec = "";
  pending = 0;
  /** Whether the pointer went down on the cursor or the cut, and whether it then moved, so that it is not a click. */
  grabbed = false;
  dragged = false;
  /** The event that the cursor follows, or -1. */
  cursor = -1;
  pointedAt = -1;
  broken = "";
  /** The operation that breaks the rule, and the process that responded. @type {{step: Step | undefined, server: number} | null} */
  served = null;
  /** The elections and faults around the finding. @type {{event: number, label: string}[]} */
  nearby = [];
  /** The logical clock to write at the events. @type {import("./clocks.js").Clock | null} */
  clock = null;
  /** The only events that are drawn, if the others are folded away. @type {number[] | null} */
  kept = null;
  /** The events to open on, if there is no story. @type {ReturnType<typeof import("./first_screen.js").chooseStretch>} */
  stretch = null;
  /** The last scene that was drawn. @type {any} */
  scene = null;
  /** The past and future of the selected event. @type {import("./order.js").Cone | null} */
  cone = null;
  /** A second selected event, and the messages that lead from one to the other. */
  second = -1;
  /** @type {number[]} */
  path = [];
  /** The paths of calls, each as its events. @type {number[][]} */
  trails = [];
  /** The events that the axis treats like the story's. @type {number[]} */
  unfolded = [];
  /** @type {import("./cut.js").Cut | null} */
  cut = null;
  /** The messages that cross the cut. @type {any} */
  crossing = null;
  /** The matches of the current search. @type {import("./event_set.js").EventSet | null} */
  found = null;
  /** The processes that have had something in view since it last jumped, so that moving it by hand takes no lane away. @type {Set<number>} */
  #active = new Set();

  /**
   * @param {any} run its events, phases, faults and time
   * @param {{moved: () => void, pointed: (event: number) => void, chosen: (event: number, second: boolean) => void,
   *   draggedTo: (event: number) => void, draggedCut: (cut: import("./cut.js").Cut) => void}} hooks
   */
  constructor(run, hooks) {
    this.run = run;
    this.hooks = hooks;
    /** Where the lanes begin. */
    this.top = AXIS + (run.faults.spans.some((/** @type {any} */ fault) => !fault.process) ? FAULT_ROW : 0);
    this.canvas = /** @type {HTMLCanvasElement} */ (el("canvas", { tabindex: "0", role: "img" }));
    this.root = el("div", { class: "lanes" }, this.canvas);
    /** @type {Step[]} */
    this.story = [];
    this.current = -1;
    this.isUnfolded = false;
    this.axisName = "order";
    this.axes = new Map();
    this.window = [0, 1];
    this.zoom = d3.zoom().filter((/** @type {any} */ event) => !event.button && (event.type === "wheel" || !this.grabbed)).on("zoom", (/** @type {any} */ { transform }) => {
      const [from, to] = [this.#value(transform.invertX(this.left)), this.#value(transform.invertX(this.right))];
      this.window = [from, to];
      this.draw();
      this.hooks.moved();
    }).on("end", () => this.draw()); // new lanes wait until a drag ends
    d3.select(this.canvas).call(this.zoom).on("dblclick.zoom", null);
    this.canvas.addEventListener("wheel", (event) => { // horizontal scrolling, or Shift, pans
      this.keepOnly(null);
      if (!event.shiftKey && Math.abs(event.deltaX) <= Math.abs(event.deltaY)) return;
      event.preventDefault();
      event.stopImmediatePropagation();
      this.pan((event.deltaX || event.deltaY) / (this.right - this.left));
    }, { capture: true, passive: false });
    this.#listenForDrags();
    this.canvas.addEventListener("pointermove", (event) => this.hooks.pointed(event.buttons ? -1 : this.hit(event)));
    this.canvas.addEventListener("pointerleave", () => this.hooks.pointed(-1));
    this.canvas.addEventListener("click", (event) => this.dragged || this.hooks.chosen(this.hit(event), event.shiftKey));
    new ResizeObserver(() => this.draw()).observe(this.root);
  }

  get axis() {
    return this.prepareAxis(this.axisName, this.story);
  }

  /** Computes an axis unless it is cached. O(events). @param {string} name @param {Step[]} story */
  prepareAxis(name, story) {
    const steps = [...listStepsAndArrows({ story, events: this.run.events }), ...(story.length ? this.unfolded : [])];
    const key = name === "order" ? `order ${steps.join()} ${this.kept}` : name;
    if (!this.axes.has(key)) {
      if (this.axes.size > 3) this.axes.clear(); // each takes as much memory as the times of all events
      this.axes.set(key, this.#buildAxis(name, steps));
    }
    return this.axes.get(key);
  }

  /** @param {string} name @param {number[]} steps */
  #buildAxis(name, steps) {
    const { events } = this.run;
    if (name === "time") return timeAxis(events);
    return this.kept ? storyAxis(events.count, this.kept) : orderAxis(events, steps);
  }

  /** Draws only these events, or with null all. Moving the view brings all back. @param {number[] | null} kept */
  keepOnly(kept) {
    if (kept === this.kept) return;
    this.kept = kept;
    if (kept) this.axisName = "order";
    this.fit();
  }

  /** The axis value at a pixel position of the unzoomed diagram. @param {number} x */
  #value(x) {
    const { first, last } = this.#ends();
    return first + ((x - this.left) / (this.right - this.left)) * (last - first);
  }

  #ends() {
    if (this.kept) return { first: -KEPT_MARGIN, last: this.kept.length - 1 + KEPT_MARGIN };
    const { first, last } = this.axis;
    const margin = (last - first || 1) * (this.run.events.count < 100 ? 0.08 : 0.01);
    return { first: first - margin, last: last + margin };
  }

  /** @param {Step[]} story @param {string} broken the colour of the steps that break the rule */
  setStory(story, broken) {
    this.story = story;
    this.unfolded = [];
    this.#active.clear();
    this.broken = broken;
    this.current = -1;
    this.canvas.setAttribute("aria-label", story.length
      ? `One lane per process, with ${story.length} numbered steps that the adjacent list describes` : "One lane per process, showing the events of the run");
  }

  /** @param {import("./order.js").Cone | null} cone @param {number} second */
  select(cone, second) {
    this.cone = cone;
    this.second = second;
    this.path = (cone && second >= 0 && path(this.run.events, Math.min(cone.event, second), Math.max(cone.event, second))) || [];
  }

  /** @param {string} name */
  setAxis(name) {
    if (name === "time") this.keepOnly(null);
    const [from, to] = this.seen();
    this.axisName = name;
    this.show(this.axis.x[from], this.axis.x[to]);
  }

  /** The first and the last event in the window. */
  seen() {
    const [from, to] = this.window;
    const rounded = 1e-6 * (to - from);
    const last = this.axis.event(to + rounded);
    return [this.axis.event(from - rounded), this.axis.reach[last] > to + rounded && last ? last - 1 : last];
  }

  /** Moves to a range of the axis. @param {number} from @param {number} to */
  show(from, to) {
    this.#measure();
    const { first, last } = this.#ends();
    const folded = this.axis.folds.map((/** @type {any} */ fold) => (30 * (fold.to - fold.from)) / (fold.end - fold.first));
    const least = this.axisName === "order" ? Math.min(8, ...folded) : Math.min(1000, (last - first) / 4);
    const length = Math.min(last - first, Math.max(least, to - from || 8));
    from = Math.max(first, Math.min(last - length, (from + to - length) / 2));
    to = from + length;
    const width = this.right - this.left;
    const scale = Math.max(1, (last - first) / (to - from));
    const base = this.left + ((from - first) / (last - first)) * width;
    this.zoom.extent([[this.left, 0], [this.right, 1]]).translateExtent([[this.left, -Infinity], [this.right, Infinity]])
      .scaleExtent([1, Math.max(scale, (last - first) / least)]);
    d3.select(this.canvas).call(this.zoom.transform, d3.zoomIdentity.translate(this.left - base * scale, 0).scale(scale));
  }

  /** Fits the view to the story with a margin, or else to the stretch or the whole run. */
  fit() {
    this.#active.clear();
    if (this.kept) return this.show(-KEPT_MARGIN, this.kept.length - 1 + KEPT_MARGIN);
    const places = this.#listFitted().map((event) => this.axis.x[event]);
    if (!places.length && this.stretch) return this.show(this.axis.x[this.stretch.first] - 1, this.axis.reach[this.stretch.last] + 0.5);
    if (!places.length || this.run.events.count <= 16) return this.whole();
    const [from, to] = [Math.min(...places), Math.max(...places)];
    const margin = this.axisName === "order" ? Math.max(3, (to - from) * 0.08) : (to - from) * 0.08 || 1e6;
    const starts = this.story.map((step) => this.axis.x[this.run.events.partner.get(step.event) ?? step.event]);
    const near = starts.filter((x) => x < from && from - x < Math.max(4 * margin, 0.5 * (to - from))); // show operations whole, unless they are very long
    return this.show(Math.min(from - margin, ...near.map((x) => x - margin / 2)), to + margin);
  }

  /** The steps and their arrows, both sides of the cut in each lane, and the messages in flight unless they reach far. @returns {number[]} */
  #listFitted() {
    const { cut, crossing, run: { events } } = this;
    const steps = listStepsAndArrows({ story: this.story, events });
    if (!steps.length || !cut) return steps;
    const sides = [...cut].flatMap((count, process) => (count < 0 ? [] : [...events.lanes[process].subarray(Math.max(0, count - 1), count + 1)]));
    const inFlight = crossing.inFlight.slice(0, MAX_FITTED).flatMap((/** @type {number} */ k) => [events.sent[k], events.received[k]]);
    const all = [...steps, ...sides, ...inFlight];
    return Math.max(...all) - Math.min(...all) <= MAX_FITTED ? all : [...steps, ...sides];
  }

  /** Shows an event, or a range of them, with its neighbors. @param {number} event @param {number} last @param {number} neighbors at least */
  around(event, last = event, neighbors = 40) {
    this.keepOnly(null);
    this.#active.clear();
    const { reach } = this.axis;
    const margin = Math.max(neighbors, Math.round((last - event) / 8));
    this.show(reach[Math.max(0, event - margin)], reach[Math.min(reach.length - 1, last + margin)]);
  }

  whole() {
    this.keepOnly(null);
    const { first, last } = this.#ends();
    this.show(first, last);
  }

  /** @param {number} factor */
  scale(factor) {
    this.keepOnly(null);
    d3.select(this.canvas).call(this.zoom.scaleBy, factor);
  }

  /** @param {number} share of the window */
  pan(share) {
    this.keepOnly(null);
    const [from, to] = this.window;
    this.show(from + share * (to - from), to + share * (to - from));
  }

  /** Brings an event into the window. @param {number} event @param {boolean} near also zoom in until it is distinguishable */
  reveal(event, near = false) {
    if (!this.kept?.includes(event)) this.keepOnly(null);
    const [from, to] = this.window;
    const [x, room] = [this.axis.x[event], to - from];
    const [first, last] = this.seen();
    if (near && !this.kept && last - first > FEW) this.around(event);
    else if (x < from + 0.03 * room || x > to - 0.03 * room) this.show(x - room / 2, x + room / 2);
    else this.draw();
  }

  /** Sets the cut that is drawn, if any. @param {import("./cut.js").Cut | null} cut @param {Pick<Set<number>, "has">} ignored */
  setCut(cut, ignored = new Set()) {
    if (cut !== this.cut) this.crossing = cut && crossing(this.run.events, cut, ignored);
    this.cut = cut;
    this.draw();
    this.hooks.moved();
  }

  /** The lane whose part of the cut is under the pointer. @param {MouseEvent} pointer */
  #laneAtCut(pointer) {
    if (!this.cut || !this.scene) return null;
    const [x, y] = [pointer.offsetX, pointer.offsetY - this.top];
    return this.scene.lanes.find((/** @type {import("./layout.js").Lane} */ lane) => y >= lane.top && y < lane.top + lane.height
      && Math.abs(passes(this.scene, lane.process, /** @type {any} */ (this.cut)) - x) < 8);
  }

  /** @param {MouseEvent} pointer */
  #isAtCursor(pointer) {
    return this.cursor >= 0 && Boolean(this.scene) && Math.abs(this.scene.x(this.cursor) - pointer.offsetX) < 6;
  }

  /** Dragging moves the cursor, or the cut in one lane. With Shift it moves the whole cut. */
  #listenForDrags() {
    /** @type {any} */
    let lane = null;
    let origin = 0;
    this.canvas.addEventListener("pointerdown", (pointer) => {
      lane = this.#laneAtCut(pointer);
      origin = pointer.offsetX;
      this.grabbed = Boolean(lane) || this.#isAtCursor(pointer);
      this.dragged = false;
      if (this.grabbed) this.canvas.setPointerCapture(pointer.pointerId);
    });
    this.canvas.addEventListener("pointermove", (pointer) => {
      this.canvas.style.cursor = this.#laneAtCut(pointer) || this.#isAtCursor(pointer) ? "ew-resize" : "";
      if (!this.canvas.hasPointerCapture(pointer.pointerId) || !this.grabbed) return;
      this.dragged ||= Math.abs(pointer.offsetX - origin) > 2;
      if (!this.dragged) return;
      const [from, to] = this.window;
      const value = from + ((pointer.offsetX - this.left) / (this.right - this.left)) * (to - from);
      const moved = cutAt(this.run.events, this.axis, value);
      if (!lane || !this.cut) this.hooks.draggedTo(this.axis.event(value));
      else this.hooks.draggedCut(pointer.shiftKey ? moved : this.cut.with(lane.process, moved[lane.process]));
    });
  }

  /** The event under the pointer, or -1 if none is near. @param {MouseEvent} pointer */
  hit(pointer) {
    const scene = this.scene;
    const box = this.canvas.getBoundingClientRect();
    const [x, y] = [pointer.clientX - box.left, pointer.clientY - box.top - this.top];
    if (!scene) return -1;
    const step = stepPlaces(scene).findIndex(([a, b]) => Math.hypot(a - x, b - y) < 11);
    if (step >= 0) return this.story[step].event;
    const isHidden = makeHiddenTest(scene);
    let [best, distance] = [-1, 14];
    for (const lane of scene.lanes) {
      if (y < lane.top || y >= lane.top + lane.height) continue;
      const own = this.run.events.lanes[lane.process];
      const near = this.axis.place(own, scene.from + ((x - scene.left) / (scene.right - scene.left)) * (scene.to - scene.from));
      for (const event of this.kept ? scene.drawn(lane) : own.subarray(Math.max(0, near - 30), near + 30)) {
        const away = Math.abs(scene.x(event) - x);
        if (away < distance && !isHidden(event)) [best, distance] = [event, away];
      }
    }
    const bar = scene.bars.find((/** @type {any} */ bar) => x >= bar.x && x <= bar.x + bar.width && Math.abs(y - bar.y) < 7);
    return bar ? bar.event : best;
  }

  /** The events in the window in causal order, including those of lanes that are hidden for lack of room. @returns {number[]} */
  get visible() {
    const { events, shown } = this.run;
    const lanes = arrangeLanes(this.laneSpec, events.processes, shown).flatMap((row) => row.members).map((process) => events.lanes[process]);
    return lanes.flatMap((lane) => [...lane.subarray(...this.axis.within(lane, ...this.window))]).sort((a, b) => a - b);
  }

  /** The height that the story needs. */
  get minHeight() {
    return this.top + MIN_HEIGHT * Math.max(4, this.#storyProcesses.size);
  }

  /** @returns {Set<number>} */
  get #storyProcesses() {
    const steps = listStepsAndArrows({ story: this.story, events: this.run.events });
    const marked = this.nearby.filter(({ label }) => label).map(({ event }) => event);
    return new Set([...steps, ...this.unfolded, ...marked, ...this.kept ?? []].map(this.run.laneOf).concat(this.served?.server ?? []));
  }

  /** The selected events' processes matter most, then those that act or fail during the story. @param {number} process */
  #interest(process) {
    const { events } = this.run;
    if ([this.cone?.event ?? -1, this.second, ...this.trails.flat()].some((event) => events.process[event] === process)) return 2;
    if (this.nearby.some(({ event }) => this.run.laneOf(event) === process)) return 1;
    if (this.kept) return Number(!this.run.clients.has(process)); // only servers have terms and faults to show
    const steps = this.story.map((step) => step.event);
    const lane = events.lanes[process];
    return Number(search(lane, Math.min(...steps)) < search(lane, Math.max(...steps)));
  }

  /** The processes with an event, an operation or a band in view, and those at the other end of a message. @returns {number[]} */
  #listActive() {
    const { run, run: { events }, axis, kept, window: [from, to] } = this;
    const [first, last] = [Math.max(0, axis.event(from) - 1), axis.event(to)];
    if (!kept && !events.complete(first, last)) return run.shown; // any of them may have events that the page lacks
    const spans = /** @type {Uint32Array[]} */ (kept ? [] : events.lanes).map((lane) => axis.within(lane, from, to));
    const busy = spans.flatMap(([low, high], p) => (low < high || findOpenCall(events, p, low) !== undefined ? [p] : []));
    const drawn = last - first > FEW ? [] : busy.flatMap((p) => [...events.lanes[p].subarray(...spans[p])]);
    const linked = listMessages(events, kept ?? drawn).flat().map((event) => events.process[event]);
    return [...busy, ...linked, ...listBandOwners(run, first, last)];
  }

  /** The processes that need a lane: those with something in view or in the cut, unless the user has asked for more. @returns {number[]} */
  #listNeeded() {
    const { shown } = this.run;
    const isNeeded = (/** @type {number} */ process) => this.#active.has(process) || (this.cut?.[process] ?? -1) >= 0;
    if (this.laneSpec || this.isUnfolded || shown.every(isNeeded)) return shown;
    if (!this.canvas.matches(":active") || !this.#active.size) this.#listActive().forEach((process) => this.#active.add(process));
    return shown.filter(isNeeded);
  }

  /** Lays out one lane per process. The processes of a group share a lane. @param {number} height */
  #layout(height) {
    const { events, shown, clients } = this.run;
    const inStory = this.#storyProcesses;
    const storyFirst = new Set([...shown.filter((/** @type {number} */ p) => inStory.has(p)), ...inStory, ...this.#listNeeded()]);
    const idle = shown.filter((/** @type {number} */ p) => !storyFirst.has(p));
    const rows = new Map(arrangeLanes(this.laneSpec, events.processes, [...storyFirst]).map((row) => [row.members[0], row]));
    const story = new Set([...rows].filter(([, row]) => row.members.some((p) => inStory.has(p))).map(([first]) => first));
    const isUnfolded = this.isUnfolded || (this.laneSpec !== "" && MIN_HEIGHT * rows.size <= height);
    const placed = layout([...rows.keys()], height, { story, clients, isUnfolded, interest: (p) => this.#interest(p) });
    return { ...placed, folded: placed.folded + idle.length, lanes: placed.lanes.flatMap((lane) => {
      const { name, members } = /** @type {{name: string, members: number[]}} */ (rows.get(lane.process));
      return members.map((process, k) => ({ ...lane, process, name: k ? "" : name }));
    }) };
  }

  #measure() {
    const { events: { processes }, shown, instances } = this.run;
    const letters = (/** @type {string} */ name) => Math.max(name.length, 2 + (instances.get(name) ?? "").length);
    const longest = [...shown, ...this.#storyProcesses].reduce((/** @type {number} */ most, /** @type {number} */ p) => Math.max(most, Math.min(letters(processes[p]), 18)), 2);
    this.left = 22 + 7.4 * longest;
    this.right = Math.max(this.left + 40, (this.root.clientWidth || 600) - RIGHT);
  }

  draw() {
    if (this.pending) return;
    this.pending = requestAnimationFrame(() => {
      this.pending = 0;
      this.paint();
    });
  }

  /** @param {CanvasRenderingContext2D} pen @returns {any} */
  #scene(pen) {
    const { events } = this.run;
    const { axis } = this;
    this.#measure();
    const placed = this.#layout(this.root.clientHeight - this.top);
    const height = Math.max(placed.height, this.root.clientHeight - this.top);
    const [from, to] = this.window;
    const scale = (this.right - this.left) / (to - from || 1);
    const spans = new Map(placed.lanes.map((lane) => [lane.process, axis.within(events.lanes[lane.process], from, to)]));
    const at = (/** @type {number} */ value) => this.left + (value - from) * scale;
    const gaps = this.kept ? [] : gapsIn(events, axis, from, to, scale);
    const { kept } = this;
    const listPieces = (/** @type {number} */ process, /** @type {number[]} */ span) =>
      (kept ? [kept.filter((event) => events.process[event] === process)] : outsideGaps(events.lanes[process], span, gaps));
    const pieces = new Map([...spans].map(([process, span]) => [process, listPieces(process, span)]));
    const shown = [...pieces.values()].flat().reduce((sum, piece) => sum + piece.length, 0);
    const drawn = (/** @type {any} */ lane) => (shown > FEW ? [] : pieces.get(lane.process)?.flatMap((piece) => [...piece]));
    return { pen, events, ...placed, height, lane: new Map(placed.lanes.map((lane) => [lane.process, lane])), left: this.left, right: this.right,
      from, to, at, x: (/** @type {number} */ event) => at(axis.x[event]), spans, colours: this.run.theme, story: this.story, cone: this.cone,
      found: this.found, kept, gaps, shown, drawn, legend: new Set(), bars: [], broken: this.broken || this.run.theme.violated,
      laneOf: this.run.laneOf, types: this.run.types, typesInView: new Set(),
      labels: new Labels(pen, { x: this.left, y: 0, width: this.right - this.left, height }) };
  }

  /** @param {any} [other] a pen to draw with instead of the canvas */
  paint(other) {
    if (!this.root.clientWidth || !this.root.clientHeight) return;
    const s = this.#scene(other || this.canvas.getContext("2d"));
    const { pen, colours, lanes, shown } = s;
    if (!other) {
      const ratio = devicePixelRatio || 1;
      this.scene = s;
      this.#clear(Math.floor(this.root.clientWidth * ratio), Math.floor((s.height + this.top) * ratio));
      this.canvas.style.height = `${s.height + this.top}px`;
      pen.scale(ratio, ratio);
    }
    pen.translate(0, this.top);
    pen.fillStyle = colours.panel;
    pen.fillRect(0, -this.top, this.root.clientWidth, s.height + this.top);
    pen.fillStyle = this.clock ? colours.lineStrong : colours.line;
    for (const lane of lanes) pen.fillRect(s.left, lane.middle - 0.5, s.right - s.left, 1);
    reserveSteps(s);
    if (this.cut) reserveCut(s, this.cut, this.crossing);
    const clock = this.trails.length ? null : this.clock; // its labels would cover the path
    const writeOwnClocks = clock && placeClocks(s, clock, true);
    const ownOperations = placeOperations(s, true);
    const writeSteps = placeSteps(s, ownOperations.labelled);
    const writeClocks = clock && placeClocks(s, clock, false);
    const writePhases = this.run.phases && drawPhases(s, this.run.phases);
    const writeHoldings = drawHoldings(s, this.run.holdings);
    const writeFaults = drawFaults(s, this.run.faults.spans);
    const missing = s.gaps.filter((/** @type {any} */ gap) => gap.missing);
    if (shown > FEW) drawDensity(s, this.axis);
    else if (missing.length) drawDensity(s, this.axis, (value) => missing.some((/** @type {any} */ gap) => gap.from < value && value < gap.to));
    drawGaps(s);
    if (this.served?.step) drawServed(s, this.served.step.event, this.served.server);
    writePhases?.();
    writeHoldings();
    writeFaults();
    if (this.cursor >= 0) drawCursor(s, this.cursor);
    drawMessages(s, shown, this.run.inferred);
    if (!this.kept) placeOperations(s, false).draw();
    ownOperations.draw();
    drawEvents(s, shown);
    drawCone(s, this.path);
    drawTrails(s, this.trails);
    if (this.cut) drawCut(s, this.cut, this.crossing);
    drawAround(s, this.nearby);
    writeClocks?.();
    writeSteps();
    writeOwnClocks?.();
    drawSteps(s, this.current);
    this.#ring(s, this.pointedAt, 7);
    for (const event of [this.cone?.event, this.second]) this.#ring(s, event, 12);
    this.#ticks(s);
    if (!other && !this.story.some((step) => step.event === this.pointedAt)) drawTooltip(s, this.pointedAt);
    pen.fillStyle = colours.panel;
    pen.fillRect(0, -this.top, s.left - 10, s.height + this.top);
    pen.font = `600 12px ${colours.mono}`;
    for (const lane of lanes) {
      pen.fillStyle = lane.main ? colours.ink : colours.muted;
      if (lane.height >= 11) pen.fillText(shortened(lane.name, 18), 6, lane.middle + 4);
      const instance = this.run.instances.get(lane.name);
      if (instance && lane.height >= 28) pen.fillText(`(${shortened(instance, 16)})`, 6, lane.middle + 17);
    }
  }

  /** Setting a size also clears a canvas, but makes the browser lay out the page again. @param {number} width @param {number} height */
  #clear(width, height) {
    if (this.canvas.width !== width || this.canvas.height !== height) Object.assign(this.canvas, { width, height });
    else this.canvas.getContext("2d")?.reset();
  }

  /** @param {any} s @param {number | undefined} event @param {number} radius */
  #ring(s, event, radius) {
    const lane = event !== undefined && event >= 0 && s.lane.get(s.events.process[event]);
    if (!lane) return;
    s.pen.strokeStyle = s.colours.focus;
    s.pen.lineWidth = 2;
    s.pen.beginPath();
    s.pen.arc(s.x(event), s.events.partner.has(event) ? lane.middle : lane.wire, radius, 0, 2 * Math.PI);
    s.pen.stroke();
  }

  /** Labels the axis. The order axis is not to scale, so it gets a caption in place of ticks. @param {any} s */
  #ticks(s) {
    const { pen, colours } = s;
    const { unit } = this.run.time;
    pen.font = `10.5px ${colours.sans}`;
    pen.fillStyle = colours.muted;
    const count = Math.max(2, Math.floor((s.right - s.left) / 110));
    if (this.axisName === "time") {
      const ticks = unit ? d3.ticks(s.from, s.to, count) : d3.ticks(s.from, s.to, count).filter(Number.isInteger);
      for (const value of ticks) pen.fillText(timeText(value, unit, ticks[1] - ticks[0], s.to), s.at(value) - 8, 12 - this.top);
      return;
    }
    const [first, last] = this.seen().map((event) => this.run.events.time[event]).sort((a, b) => a - b);
    const range = [first, last].map((value) => timeText(value, unit, (last - first) / 10 || last / 100 || 1, last)).join(" to ");
    const captions = [...(unit && first < last ? [`order of events, not to scale: ${range} →`] : []), "order of events →"];
    pen.fillText(captions.find((text) => pen.measureText(text).width < s.right - s.left) ?? "", s.left, 12 - this.top);
  }
}
