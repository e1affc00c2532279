// @ts-check
// A scrolling list that has elements only for the rows in view. One row is current, and may be taller than the others.

import { el } from "./dom.js";

/** In pixels, as in `lines.css`. */
const ROW_HEIGHT = 18;
const SPARE_ROWS = 6;
let lists = 0;

export class RowList {
  count = 0;
  current = -1;
  /** The row that is kept in view when the list changes its size or is shown. */
  #revealed = 0;
  #id = `lines-${++lists}`;
  /** Rows keep their elements while scrolling, so selected text stays selected. @type {Map<number, HTMLElement>} */
  #drawn = new Map();

  /**
   * @param {string} label
   * @param {object} rows
   * @param {(row: number) => HTMLElement} rows.draw
   * @param {(row: number) => string} rows.side where a row lies relative to the cursor
   * @param {(row: number) => void} rows.step
   * @param {(row: number) => void} rows.activate
   */
  constructor(label, rows) {
    this.rows = rows;
    this.content = el("div", { class: "lines-content", role: "presentation" });
    this.root = el("div", { class: "lines-list", role: "listbox", tabindex: "0", "aria-label": label }, this.content);
    this.root.addEventListener("scroll", () => this.#fill());
    this.root.addEventListener("keydown", (key) => this.#press(key));
    new ResizeObserver(() => requestAnimationFrame(() => this.reveal(this.#revealed))).observe(this.root);
  }

  /** Forgets the rows. The next `reveal` draws the new ones. @param {number} count */
  reset(count) {
    this.count = count;
    this.#drawn.clear();
    this.content.style.minHeight = `${count * ROW_HEIGHT}px`;
  }

  /** Updates the rows, and scrolls to one unless it is in view. @param {number} row */
  reveal(row) {
    const { root } = this;
    this.#revealed = row;
    const top = row * ROW_HEIGHT;
    const isNear = top >= root.scrollTop - ROW_HEIGHT && top <= root.scrollTop + root.clientHeight;
    if (!isNear) root.scrollTop = top - ROW_HEIGHT * Math.floor(root.clientHeight / ROW_HEIGHT / 2);
    this.#fill();
    const bottom = top + (this.#drawn.get(row)?.offsetHeight ?? 0);
    root.scrollTop = Math.min(top, Math.max(root.scrollTop, bottom - root.clientHeight));
  }

  #fill() {
    const { root, content } = this;
    const inView = Math.ceil(root.clientHeight / ROW_HEIGHT);
    const end = Math.min(this.count, Math.floor(root.scrollTop / ROW_HEIGHT) + inView + SPARE_ROWS);
    const first = Math.max(0, end - inView - 2 * SPARE_ROWS);
    const drawn = new Map();
    for (let row = first; row < end; row++) drawn.set(row, this.#drawn.get(row) ?? this.#draw(row));
    this.#drawn = drawn;
    for (const [row, element] of drawn) {
      element.setAttribute("aria-selected", String(row === this.current));
      element.setAttribute("data-side", this.rows.side(row));
    }

    const elements = [...drawn.values()];
    for (const child of [...content.children]) if (!elements.includes(child)) child.remove();
    for (const [index, element] of elements.entries()) {
      if (!element.parentNode) content.insertBefore(element, content.children[index] ?? null);
    }
    content.style.paddingTop = `${first * ROW_HEIGHT}px`;
    if (drawn.has(this.current)) root.setAttribute("aria-activedescendant", drawn.get(this.current).id);
    else root.removeAttribute("aria-activedescendant");
  }

  /** @param {number} row */
  #draw(row) {
    const element = this.rows.draw(row);
    element.setAttribute("role", "option");
    element.setAttribute("aria-posinset", String(row + 1));
    element.setAttribute("aria-setsize", String(this.count));
    element.id = `${this.#id}-${row}`;
    element.addEventListener("click", () => {
      const isCopying = Boolean(getSelection()?.toString());
      if (!isCopying) this.rows.activate(row);
    });
    return element;
  }

  /** @param {KeyboardEvent} key */
  #press(key) {
    if (key.ctrlKey || key.metaKey || key.altKey || key.shiftKey || !this.count) return;
    const page = Math.floor(this.root.clientHeight / ROW_HEIGHT);
    const from = this.#revealed;
    /** @type {Record<string, number>} */
    const targets = {
      ArrowUp: from - 1,
      ArrowDown: this.current < 0 ? from : from + 1,
      PageUp: from - page,
      PageDown: from + page,
      Home: 0,
      End: this.count - 1,
      Enter: from,
    };
    if (!(key.key in targets)) return;
    key.preventDefault();
    key.stopPropagation();
    const row = Math.max(0, Math.min(this.count - 1, targets[key.key]));
    if (key.key === "Enter") this.rows.activate(row);
    else this.rows.step(row);
  }
}
