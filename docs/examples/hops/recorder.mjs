// A recorder for Node. It writes the same lines, and sends the same context, as tracekit's own.

import { AsyncLocalStorage } from "node:async_hooks";
import { createHash } from "node:crypto";
import { appendFileSync, existsSync, readFileSync } from "node:fs";

const BOOT_ID = "/proc/sys/kernel/random/boot_id";

export class Recorder {
  #seq = 0;
  #lamport = 0;
  #vclock = {};
  /** The request that the running code works for: `{ latest, waiting }`. */
  #request = new AsyncLocalStorage();

  constructor(path, name) {
    this.path = path;
    this.name = name;
    const last = existsSync(path) && JSON.parse(readFileSync(path, "utf8").trimEnd().split("\n").at(-1));
    if (!last) {
      this.#write({ "tracekit.version": 1, "tracekit.run": { sources: { [name]: nameClock(name) } } });
    } else if ("seq" in last) {
      [this.#seq, this.#lamport, this.#vclock] = [last.seq + 1, last.lamport, last.vclock];
      this.#record({ kind: "restart" });
    }
  }

  /** Records a request's arrival, and calls `work(sender)`. What that sends is caused by the request. */
  handle(context, name, work) {
    const { seq, sender, waiting } = this.#receive(context, name);
    return this.#request.run({ latest: seq, waiting }, work, sender);
  }

  /** Records a reply's arrival. It causes what the current request sends next. */
  receive(context, name) {
    const { seq } = this.#receive(context, name);
    const request = this.#request.getStore();
    if (request) request.latest = seq;
  }

  /** Records a send, and returns the context for the message. Call it before the message leaves. */
  send(name, to) {
    const request = this.#request.getStore();
    const message = `${this.name}:${this.#seq}`;
    this.#record({ kind: "send", name, peer: to, message, "recorder.cause": request?.latest });
    return JSON.stringify({ process: this.name, message, lamport: this.#lamport, vclock: this.#vclock, waiting: request?.waiting });
  }

  #receive(context, name) {
    const { process: sender, message, lamport = 0, vclock = {}, waiting } = JSON.parse(context || "{}");
    this.#lamport = Math.max(this.#lamport, lamport);
    for (const [other, count] of Object.entries(vclock)) this.#vclock[other] = Math.max(this.#vclock[other] ?? 0, count);
    const seq = this.#record({ kind: "receive", name, peer: sender, message, "recorder.context": sender ? undefined : "none" });
    return { seq, sender, waiting };
  }

  #record(event) {
    const seq = this.#seq++;
    this.#vclock[this.name] = seq + 1;
    const time_ns = JSON.rawJSON(Temporal.Now.instant().epochNanoseconds);
    this.#write({ process: this.name, seq, time_ns, lamport: ++this.#lamport, vclock: this.#vclock, ...event });
    return seq;
  }

  #write(line) {
    appendFileSync(this.path, `${JSON.stringify(line)}\n`);
  }
}

/** Processes on one Linux machine give their clock the same name, so that their times can be compared. */
function nameClock(process) {
  if (!existsSync(BOOT_ID)) return process;
  return `machine ${createHash("sha256").update(readFileSync(BOOT_ID)).digest("hex").slice(0, 8)}`;
}
