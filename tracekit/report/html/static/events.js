// @ts-check
// The events of a run as arrays. An event is identified by its number in a total order that respects causality.

import { integers, offsets, pause, readable } from "./packing.js";

export const KINDS = ["internal", "send", "receive", "invoke", "ok", "fail", "info", "crash", "restart", "fault"];
export const INTERNAL = 0;
export const SEND = 1;
export const RECEIVE = 2;
export const INVOKE = 3;
export const OK = 4;
export const FAIL = 5;
export const INFO = 6;
export const FAULT = 9;

/** @typedef {{name: string, literal: boolean, at: (event: number) => string | null}} Field literal: its values are JSON */

/** The other end of each operation, or the invocation itself if it has none. A `Map` takes too long to fill. */
class Partners {
  /** @param {number} events @param {ArrayLike<number>} invoked @param {ArrayLike<number>} lasts */
  constructor(events, invoked, lasts) {
    this.other = new Int32Array(events).fill(-1);
    for (let k = 0; k < invoked.length; k++) {
      this.other[invoked[k]] = invoked[k] + lasts[k];
      this.other[invoked[k] + lasts[k]] = invoked[k];
    }
  }

  /** @param {number} event */
  has(event) {
    return this.other[event] >= 0;
  }

  /** @param {number} event */
  get(event) {
    return this.has(event) ? this.other[event] : undefined;
  }
}

/** The messages whose send is only a guess. They are drawn, but order nothing. */
class Guesses {
  /** @param {number} events @param {ArrayLike<number>} received @param {ArrayLike<number>} distance */
  constructor(events, received, distance) {
    this.send = new Int32Array(received.length ? events : 0).fill(-1);
    /** Leads from a send through each of its receives. */
    this.next = this.send.slice();
    for (let k = received.length - 1; k >= 0; k--) {
      const send = received[k] - distance[k];
      this.send[received[k]] = send;
      this.next[received[k]] = this.next[send];
      this.next[send] = received[k];
    }
  }

  /** Returns the guessed send of a receive, or -1. @param {number} event */
  sendOf(event) {
    return this.send[event] ?? -1;
  }

  /** Lists the receives of the guessed messages that start or end at an event. @param {number} event */
  receivesAt(event) {
    if (this.sendOf(event) >= 0) return [event];
    const receives = [];
    for (let next = this.next[event]; next >= 0; next = this.next[next]) receives.push(next);
    return receives;
  }
}

export class Events {
  /** Each process's offset in program order, each process's events, and each event's index within its process. */
  start = new Uint32Array(0);
  /** @type {Uint32Array[]} */
  lanes = [];
  index = new Uint32Array(0);
  /** The lanes, back to back. */
  ordered = new Uint32Array(0);
  /** The first message that each event received and the first that it sent, as indexes into `received`, or -1. */
  arrival = new Int32Array(0);
  departure = new Int32Array(0);
  /** Whether each process sends or receives any. */
  hasMessages = new Uint8Array(0);
  /** The next message of the same send. A broadcast has several. */
  sibling = new Int32Array(0);
  partner = new Partners(0, [], []);
  /** The processes that have operations. @type {Set<number>} */
  clients = new Set();
  /** @type {Map<string, Field>} */
  fields = new Map();
  /** The descriptions that come with the page. In a large run, only some events have one. @type {Map<number, string>} */
  descriptions = new Map();
  /** The recorded sequence numbers in program order, if they have gaps. @type {import("./packing.js").Numbers | null} */
  seq = null;
  /** Set if the page has only part of the run (see `part.py`). @type {{place: any, rank: any, stretches: any} | null} */
  part = null;
  /** @type {Promise<void> | null} */
  reading = null;

  /** @param {any} packed see `columns.py` @param {string[]} processes @returns {Promise<Events>} */
  static async open(packed, processes) {
    const names = ["process", "kind", "received", "distance", "guessed", "guessed_distance", "invoked", "lasts", "lost", "unsent", "ambiguous", "unordered", "untimed"];
    const [time, seq, ...rest] = await Promise.all([offsets(packed.time), packed.seq && integers(packed.seq), ...names.map((name) => integers(packed[name]))]);
    await pause();
    const columns = Object.fromEntries(names.map((name, k) => [name, rest[k]]));
    const events = new Events(packed, processes, time, columns);
    await pause();
    events.#links(columns.invoked, columns.lasts);
    events.seq = seq || null;
    if (packed.place) events.part = { place: await integers(packed.place), rank: await integers(packed.rank), stretches: await integers(packed.stretches) };
    return events;
  }

  /** @param {any} packed @param {string[]} processes @param {any} time @param {Record<string, any>} columns */
  constructor(packed, processes, time, columns) {
    this.packed = packed;
    this.processes = processes;
    this.count = packed.count;
    this.time = time;
    this.process = columns.process;
    this.kind = columns.kind;
    /** The messages in order of arrival: the event numbers of their receives and of their sends. */
    this.received = columns.received;
    this.sent = new Uint32Array(this.received.length);
    for (let k = 0; k < this.sent.length; k++) this.sent[k] = this.received[k] - columns.distance[k];
    this.guesses = new Guesses(this.count, columns.guessed, columns.guessed_distance);
    this.marks = { lost: new Set(columns.lost), unsent: new Set(columns.unsent), ambiguous: new Set(columns.ambiguous),
      unordered: new Set(columns.unordered), untimed: new Set(columns.untimed) };
    this.#lanes();
  }

  /** Lays out each process's events in program order, back to back in one array. */
  #lanes() {
    const { count, process } = this;
    this.start = new Uint32Array(this.processes.length + 1);
    for (let i = 0; i < count; i++) this.start[process[i] + 1]++;
    for (let p = 0; p < this.processes.length; p++) this.start[p + 1] += this.start[p];
    const next = this.start.slice();
    const ordered = new Uint32Array(count);
    this.ordered = ordered;
    this.index = new Uint32Array(count);
    for (let i = 0; i < count; i++) {
      const place = next[process[i]]++;
      ordered[place] = i;
      this.index[i] = place - this.start[process[i]];
    }
    this.lanes = this.processes.map((_, p) => ordered.subarray(this.start[p], this.start[p + 1]));
  }

  /** @param {any} invoked @param {any} lasts */
  #links(invoked, lasts) {
    this.arrival = new Int32Array(this.count).fill(-1);
    this.departure = new Int32Array(this.count).fill(-1);
    this.sibling = new Int32Array(this.sent.length).fill(-1);
    for (let k = this.sent.length - 1; k >= 0; k--) {
      this.arrival[this.received[k]] = k;
      this.sibling[k] = this.departure[this.sent[k]];
      this.departure[this.sent[k]] = k;
    }
    const isLinked = (/** @type {number} */ event) => this.arrival[event] >= 0 || this.departure[event] >= 0;
    this.hasMessages = Uint8Array.from(this.lanes, (lane) => Number(this.sent.length > 0 && lane.some(isLinked)));
    this.partner = new Partners(this.count, invoked, lasts);
    for (let k = 0; k < invoked.length; k++) this.clients.add(this.process[invoked[k]]);
  }

  /** Unpacks the recorded fields and the descriptions. The diagram can be drawn before this finishes. */
  read() {
    this.reading = this.reading || this.#read();
    return this.reading;
  }

  async #read() {
    const { words, fields } = this.packed;
    const [at, text] = await Promise.all([integers(words.at), readable(words)]);
    for (let k = 0; k < at.length; k++) this.descriptions.set(at[k], text(k));
    /** @type {any[]} */
    const places = [];
    for (const [k, field] of fields.entries()) {
      places[k] = field.with !== undefined ? places[field.with] : field.places ? await integers(field.places) : null;
      const value = await readable(field);
      await pause();
      const rows = places[k];
      this.fields.set(field.name, { name: field.name, literal: field.list || field.texts === undefined, at: (event) => {
        const place = this.start[this.process[event]] + this.index[event];
        const at = rows ? search(rows, place) : place;
        return rows && rows[at] !== place ? null : value(at, field.moving ? this.time[event] : 0);
      } });
    }
  }

  /** How many events precede this one in the whole run. For `count`, the total. @param {number} event @returns {number} */
  place(event) {
    if (!this.part) return event;
    return event < this.count ? this.part.place[event] : this.part.place[this.count - 1] + 1;
  }

  /** Like `place`, but within one process, given an index into its lane. @param {number} process @param {number} index @returns {number} */
  rank(process, index) {
    if (!this.part || !index) return index;
    const at = this.start[process] + index;
    return index < this.lanes[process].length ? this.part.rank[at] : this.part.rank[at - 1] + 1;
  }

  /** Whether the page has every event between these two. @param {number} one @param {number} other */
  complete(one, other) {
    return this.place(other) - this.place(one) === other - one;
  }

  /** `n1:27` @param {number} event */
  name(event) {
    const own = this.index[event];
    return `${this.processes[this.process[event]]}:${this.seq ? this.seq[this.start[this.process[event]] + own] : own}`;
  }

  /** The event with this name, or -1. @param {string} name */
  find(name) {
    const cut = name.lastIndexOf(":");
    const lane = this.lanes[this.processes.indexOf(name.slice(0, cut))];
    const seq = Number(name.slice(cut + 1));
    if (cut < 0 || !lane || !Number.isInteger(seq) || seq < 0) return -1;
    if (!this.seq) return seq < lane.length ? lane[seq] : -1;
    const begin = this.start[this.process[lane[0]]];
    return lane[this.seq.subarray(begin, begin + lane.length).indexOf(seq)] ?? -1;
  }

  /** @param {string} field @param {number} event */
  value(field, event) {
    const column = this.fields.get(field);
    return column ? column.at(event) : null;
  }

  /** An event's description from the page, or else one built from its name. @param {number} event @returns {string} */
  words(event) {
    const description = this.descriptions.get(event);
    if (description !== undefined) return description;
    const kind = this.kind[event];
    if (kind >= INVOKE && kind <= INFO) return `${KINDS[kind]} ${this.operation(event)}`;
    const name = (this.value("name", event) || "").replace(/^[a-z]+\./, "").replace(/_/g, " ");
    const verb = kind === SEND ? "sends " : kind === RECEIVE ? "receives " : "";
    return name ? verb + name : KINDS[kind];
  }

  /** A short label for an event. It omits the message id and the peer, which the diagram already shows. @param {number} event */
  label(event) {
    const parts = this.words(event).split(", ").filter((part) => !/^message \S+$/.test(part));
    const kind = this.kind[event];
    if (kind !== SEND && kind !== RECEIVE) return parts.join(", ");
    const did = parts.slice(1).filter((part) => /^[a-z]+s /.test(part)); // "stores entry 2", but not "view 0"
    const kept = did.length && kind === RECEIVE ? did : parts;
    const label = kept.join(", ").replace(/^(sends|receives) /, "").replace(/,? (from|to) \S+$/, "");
    return label === "a message" ? KINDS[kind] : label;
  }

  /** An operation with its result: `read k2 → nil`, `write k2 7`. @param {number} event either end of it */
  operation(event) {
    const other = this.partner.get(event) ?? event;
    const [begin, end] = [Math.min(event, other), Math.max(event, other)];
    const part = (/** @type {string} */ field) => this.value(field, begin) ?? this.value(field, end);
    const given = this.kind[begin] === INVOKE ? this.value("value", begin) : null;
    const argument = given === "null" ? null : given;
    const result = this.value("value", end);
    const what = [part("f") || "call", part("key"), argument].filter((text) => text !== null);
    const outcome = this.kind[end];
    if (outcome === FAIL) return `${what.join(" ")} failed`;
    if (outcome !== OK) return `${what.join(" ")} ?`;
    const unread = !this.fields.has("value") && [...this.packed.omitted, ...this.packed.fields.map((/** @type {any} */ field) => field.name)].includes("value");
    if (unread || part("f") === "txn") return what.join(" ");
    if (result === null || result === "null") return argument === null ? `${what.join(" ")} → nil` : what.join(" ");
    if (this.kind[begin] !== INVOKE) return `${what.join(" ")}: ${result}`; // without the call, the value may be either its argument or its result
    return result === argument ? what.join(" ") : `${what.join(" ")} → ${result}`;
  }
}

/** Binary search: the first index whose value is at least `value`. @param {ArrayLike<number>} sorted @param {number} value */
export function search(sorted, value) {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (sorted[middle] < value) low = middle + 1;
    else high = middle;
  }
  return low;
}
