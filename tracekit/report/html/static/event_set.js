// @ts-check
// A set of events. Filling a `Set` with a million of them would freeze the page.

export class EventSet {
  size = 0;
  #isMember;

  /** @param {number} count how many events the page has @param {number[]} members those that it starts with */
  constructor(count, members = []) {
    this.initial = members;
    this.#isMember = new Uint8Array(count);
    for (const event of members) this.add(event);
  }

  /** @param {number} event */
  add(event) {
    if (!this.has(event)) this.size++;
    this.#isMember[event] = 1;
  }

  /** @param {number} event */
  has(event) {
    return this.#isMember[event] === 1;
  }
}
