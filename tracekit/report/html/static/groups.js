// @ts-check
// Moves between the runs of a page and their groups (`groups.html`). The id of the third run's element is "3/".

import { button, el, number } from "./dom.js";

export class RunSwitch {
  /** The page of groups. A single run and a comparison have none. */
  groups = /** @type {HTMLElement | null} */ (document.querySelector(".all-runs"));
  /** The failing runs that the page includes, in the order of their groups. @type {{root: HTMLElement, title: string}[]} */
  #failures = [];
  /** @type {HTMLElement | null} */
  #shown = null;
  #roots;
  #menu = /** @type {HTMLSelectElement} */ (el("select", { "aria-label": "Recording", onchange: () => this.#choose() }));
  #position = el("span", { class: "position", "aria-live": "polite" });

  /** @param {HTMLElement[]} roots each run's part of the page */
  constructor(roots) {
    this.#roots = roots;
    if (this.groups) {
      this.#listGroups(this.groups);
      this.groups.before(this.#drawBar());
    } else this.#menu.append(...roots.map((root) => this.#drawOption(root, root.dataset.title)));
  }

  /** The run that an anchor is in, or null if it leads to the groups. @param {string} id */
  findRoot(id) {
    const roots = this.#roots;
    if (!this.groups) {
      const owner = document.getElementById(id)?.closest(".run");
      return roots.find((root) => root === owner) ?? this.#shown ?? roots[0];
    }
    const wanted = prefixOf(id || this.groups.dataset.opens || "");
    return roots.find((root) => root.id === wanted) ?? null;
  }

  /** @param {HTMLElement | null} root a run, or null for the groups @param {string} id the anchor that led here */
  show(root, id) {
    if (root !== this.#shown && this.groups) scrollTo(0, 0);
    this.#shown = root;
    for (const other of this.#roots) other.hidden = other !== root;
    this.#menu.value = root ? String(this.#roots.indexOf(root)) : "";
    if (!this.groups) {
      if (this.#roots.length > 1) root?.querySelector(".top output")?.before(this.#menu);
      return;
    }
    this.groups.hidden = root !== null;
    const at = this.#findShown();
    this.#position.textContent = at < 0 ? "" : `${number(at + 1)} of ${number(this.#failures.length)}: ${this.#failures[at].title}`;
    if (!root) markLeftOut(this.groups, id);
  }

  openGroups() {
    if (this.groups) location.hash = "#runs";
  }

  /** Goes to the next or previous failing run. @param {number} by */
  step(by) {
    const root = this.#findNeighbor(by);
    if (root) openRun(root);
  }

  /** Goes to the next or previous finding, which may be in another run. @param {import("./report.js").Report | null} report @param {number} by */
  turn(report, by) {
    const isAtEnd = !report?.turns.length || report.currentTurn === (by > 0 ? report.turns.length - 1 : 0);
    const neighbor = this.#findNeighbor(by);
    if (!isAtEnd || !neighbor) return report?.turn(by);
    const last = [...neighbor.querySelectorAll("article[data-turn]")].at(-1);
    if (by > 0 || !last) return this.step(by);
    location.hash = `#${last.id}`;
  }

  #findShown() {
    return this.#failures.findIndex(({ root }) => root === this.#shown);
  }

  /** @param {number} by */
  #findNeighbor(by) {
    const at = this.#findShown();
    const next = at < 0 && by < 0 ? -1 : (at + by) % this.#failures.length;
    return this.#failures.at(next)?.root;
  }

  #choose() {
    const { value } = this.#menu;
    if (value) openRun(this.#roots[Number(value)]);
    else this.openGroups();
    this.#menu.blur(); // otherwise it would swallow the shortcuts
  }

  /** @param {HTMLElement} groups */
  #listGroups(groups) {
    this.#menu.append(el("option", { value: "" }, "Choose a run"));
    for (const group of groups.querySelectorAll("section")) {
      const title = group.querySelector(".title")?.textContent || "";
      const options = el("optgroup", { label: title });
      for (const link of group.querySelectorAll(".members a")) {
        const root = /** @type {HTMLElement} */ (document.getElementById(link.getAttribute("href")?.slice(1) || ""));
        options.append(this.#drawOption(root, link.textContent));
        if ("fails" in group.dataset) this.#failures.push({ root, title });
      }
      if (options.children.length) this.#menu.append(options);
    }
  }

  /** @param {HTMLElement} root @param {string | null | undefined} name */
  #drawOption(root, name) {
    return el("option", { value: String(this.#roots.indexOf(root)) }, name || "");
  }

  #drawBar() {
    const steppers = this.#failures.length > 0 && [
      button("‹ previous", () => this.step(-1), { title: "Go to the previous failing run (k)" }),
      button("next failure ›", () => this.step(1), { title: "Go to the next failing run (j)" }),
    ];
    const back = el("a", { href: "#runs", title: "Show all runs, grouped by reason (a)" }, `All ${this.groups?.querySelector("h1")?.textContent}`);
    return el("div", { class: "run-bar", role: "navigation", "aria-label": "Runs" }, back, steppers, this.#position, this.#menu);
  }
}

/** @param {string} id */
function prefixOf(id) {
  return `${id.split("/")[0]}/`;
}

/** @param {HTMLElement} root */
function openRun(root) {
  location.hash = `#${root.querySelector("article")?.id}`;
}

/** A link into a run that was left out leads to the command for its own report. @param {HTMLElement} groups @param {string} id */
function markLeftOut(groups, id) {
  groups.querySelector("[aria-current]")?.removeAttribute("aria-current");
  const entry = document.getElementById(prefixOf(id));
  entry?.closest("details")?.setAttribute("open", "");
  entry?.setAttribute("aria-current", "true");
  entry?.scrollIntoView({ block: "center" });
}
