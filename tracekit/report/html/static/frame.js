// @ts-check
// The main view of an article. It shows one thing at a time: the family's picture, the lanes, a call's path with them, or the details.

import { button, el, svg } from "./dom.js";

/** @typedef {"picture" | "lanes" | "path" | "details"} View */

/** What a picture's caption and legend take, in pixels. */
const CAPTION_HEIGHT = 62;
const SCROLLBAR_WIDTH = 12;
/** A row's name starts within this many pixels of its drawing's left edge. */
const NAME_INDENT = 8;

/** Whether the page fills the window exactly, as in `window.css`. On a phone and on paper it is a long column. */
export function fillsWindow() {
  return matchMedia("screen and (min-width: 900px)").matches;
}

export class Frame {
  /** @type {View} */
  view = "lanes";
  /** The view that the article opens with. @type {View} */
  usual = "lanes";
  picture = el("section", { class: "moment" });
  paths = el("section", { class: "paths", "aria-label": "The path of a call" });
  hasPaths = false;
  stage = el("section", { class: "stage", "aria-label": "The run" });
  /** @type {HTMLElement | null} */
  #body = null;
  /** @type {HTMLElement | null} */
  #details = null;
  #tabs;
  #tools;
  #bar;
  #footer;

  /**
   * @param {HTMLElement} tools the controls of the lanes
   * @param {HTMLElement[]} notes what is written below the lanes
   * @param {(view: View) => void} choose called when a tab is pressed
   * @param {Element | null} charts the link to the run's charts, if it has any
   */
  constructor(tools, notes, choose, charts) {
    this.#tabs = {
      picture: button("", () => choose("picture")),
      lanes: button("All processes", () => choose("lanes")),
      path: button("Path", () => choose("path"), { title: "The steps and messages that led to a call's response" }),
      details: button("Details", () => choose("details")),
    };
    this.#tools = tools;
    const toCharts = charts && el("a", { href: charts.getAttribute("href") }, "Charts");
    this.#bar = el("div", { class: "bar" }, el("div", { class: "tabs" }, Object.values(this.#tabs), toCharts), tools);
    this.#footer = el("footer", {}, notes);
    this.stage.append(this.#footer);
    this.picture.addEventListener("scroll", () => this.#pinNames());
    new MutationObserver(() => this.#pinNames()).observe(this.picture, { childList: true, subtree: true });

    // The notes change with the view. If they could also shrink, the lanes would jump while the user zooms.
    new ResizeObserver(([{ contentRect }]) => {
      this.#footer.style.minHeight = `${contentRect.height}px`;
    }).observe(this.#footer);
  }

  /** @param {HTMLElement} article */
  moveTo(article) {
    this.#body = article.querySelector(".body");
    this.#details = article.querySelector(".body .more");
    this.#body?.prepend(this.#bar, this.paths, this.picture, this.stage);
    this.#footer.style.minHeight = "";
    this.picture.replaceChildren();
    this.show("lanes");
  }

  /** The size that a picture may take, in pixels. */
  measureRoom() {
    if (!this.#body) return { width: 0, height: 0 };
    const height = fillsWindow() ? this.#body.clientHeight - this.#bar.offsetHeight : innerHeight;
    return { width: this.#body.clientWidth - SCROLLBAR_WIDTH, height: height - CAPTION_HEIGHT };
  }

  /** @param {Node | undefined} figure */
  setPicture(figure) {
    this.picture.replaceChildren(...(figure ? [figure] : []));
    this.show(this.view);
  }

  /** Whether the picture has the numbers of all these steps. @param {{number: number}[]} steps */
  hasSteps(steps) {
    return steps.every(({ number }) => this.picture.querySelector(`[data-step="${number}"]`));
  }

  /** Returns the view with this name, or the lanes if the article has none. @param {string} name @returns {View} */
  findView(name) {
    if (name === "picture" && this.#pictureName) return name;
    if (name === "path" && this.hasPaths) return name;
    if (name === "details" && this.#details) return name;
    return "lanes";
  }

  /** @param {View} view */
  show(view) {
    this.view = view;
    const name = this.#pictureName;
    this.picture.hidden = view !== (name ? "picture" : "lanes");
    this.paths.hidden = view !== "path";
    this.stage.hidden = view !== "lanes" && view !== "path";
    this.#tools.hidden = view === "details";
    for (const tool of this.#tools.children) tool.toggleAttribute("hidden", this.stage.hidden && !["PNG", "SVG"].includes(tool.textContent ?? ""));
    if (this.#details) this.#details.hidden = view !== "details";

    this.#tabs.picture.textContent = name;
    for (const [each, tab] of Object.entries(this.#tabs)) {
      tab.hidden = this.findView(each) !== each;
      tab.setAttribute("aria-pressed", String(each === view));
    }
  }

  /** Once a drawing has scrolled sideways, covers its left edge with a copy of the rows' names. CSS cannot make a part of an SVG sticky. */
  #pinNames() {
    const drawing = this.picture.querySelector("figure > svg:has(.name)");
    if (!drawing || this.picture.querySelector(".pinned") || !this.picture.scrollLeft) return;
    const { left, height } = drawing.getBoundingClientRect();
    const names = [...drawing.querySelectorAll("text")].filter((text) => text.matches(".name") && text.getBBox().x < NAME_INDENT);
    const width = Math.max(0, ...names.map((name) => name.getBoundingClientRect().right - left + NAME_INDENT));
    const copies = names.map((name) => svg("text", { x: name.getAttribute("x"), y: name.getAttribute("y"), style: `font: ${getComputedStyle(name).font}` }, name.lastChild?.textContent));
    const strip = svg("svg", { width, height, viewBox: drawing.getAttribute("viewBox"), preserveAspectRatio: "xMinYMin slice" }, copies);
    drawing.before(el("div", { class: "pinned operations", "aria-hidden": "true", style: `translate: 0 ${getComputedStyle(drawing).marginTop}` }, strip));
  }

  /** A picture with a name has a tab of its own. One without lies above the lanes. */
  get #pictureName() {
    return this.picture.firstElementChild?.getAttribute("data-tab") ?? "";
  }
}
