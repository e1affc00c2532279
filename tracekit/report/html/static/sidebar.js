// @ts-check
// The list of findings, and the button that collapses it.

import { button, el } from "./dom.js";

/** In a narrower window, the list would leave the picture less than half of it. */
const ROOMY_WIDTH = 1500;

export class Sidebar {
  #root;
  #button;
  #isOpen = innerWidth >= ROOMY_WIDTH;
  #resized;

  /** @param {HTMLElement} root a run's part of the page @param {() => void} resized */
  constructor(root, resized) {
    this.#root = root;
    this.#resized = resized;
    const count = root.querySelectorAll("nav .findings ul:not(.views) a").length;
    const label = [el("span", { "aria-hidden": "true" }, "☰ "), count ? `Findings (${count})` : "Contents"];
    this.#button = button(label, () => this.toggle(), { class: "contents", title: "Show or hide the list (c)" });
    root.querySelector(".top")?.prepend(this.#button);
    this.#update();
  }

  toggle() {
    this.#isOpen = !this.#isOpen;
    this.#update();
    this.#resized();
  }

  /** Marks the entry of the open article. @param {HTMLElement} article */
  markCurrent(article) {
    for (const link of this.#root.querySelectorAll("nav a")) {
      const isSameCheck = link.getAttribute("data-check") === article.dataset.check;
      if (isSameCheck || link.getAttribute("href") === `#${article.id}`) link.setAttribute("aria-current", "true");
      else link.removeAttribute("aria-current");
    }
    if (this.#isOpen) this.#root.querySelector("nav [aria-current]")?.scrollIntoView({ block: "nearest" });
  }

  #update() {
    this.#root.classList.toggle("without-list", !this.#isOpen);
    this.#button.setAttribute("aria-expanded", String(this.#isOpen));
  }
}
