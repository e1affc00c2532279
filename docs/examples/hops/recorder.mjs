// A recorder for Node. It writes the same lines, and sends the same context, as tracekit's own.

import { AsyncLocalStorage } from "node:async_hooks";
import { createHash } from "node:crypto";
import { appendFileSync, existsSync, readFileSync } from "node:fs";

const BOOT_ID = "/proc/sys/kernel/random/boot_id";

export class Recorder {
  #seq = 0;
  #lamport = 0;
  #vclock = {};
  /** The seq of the request that the running code works for. */
  #cause = new AsyncLocalStorage();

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

  /** Records a message's arrival, and returns its sender and the event's seq. */
  receive(context, name) {
    const { process: sender, message, lamport = 0, vclock = {} } = JSON.parse(context || "{}");
    this.#lamport = Math.max(this.#lamport, lamport);
    for (const [other, count] of Object.entries(vclock)) this.#vclock[other] = Math.max(this.#vclock[other] ?? 0, count);
    const seq = this.#record({ kind: "receive", name, peer: sender, message, "recorder.context": sender ? undefined : "none" });
    return { sender, seq };
  }

  /** Records a request's arrival, and calls `work(sender)`. Whatever that sends names the request as its cause. */
  handle(context, name, work) {
    const { sender, seq } = this.receive(context, name);
    return this.#cause.run(seq, work, sender);
  }

  /** Records a send, and returns the context for the message. Call it before the message leaves. */
  send(name, to) {
    const message = `${this.name}:${this.#seq}`;
    this.#record({ kind: "send", name, peer: to, message, "recorder.cause": this.#cause.getStore() });
    return JSON.stringify({ process: this.name, message, lamport: this.#lamport, vclock: this.#vclock });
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
