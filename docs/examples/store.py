"""A small replicated store with a stale-read bug: ``python store.py FOLDER`` writes its logs there.

The primary acknowledges a write at once and replicates it afterwards. Reads go to a replica, so a read can overtake
the write before it. The link to replica-2 is slow. The store knows nothing of tracekit: it only uses `logging`.
"""

import itertools
import logging
import queue
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

DELAY_S = {"replica-1": 0.0, "replica-2": 0.2}


def logger(folder: Path, name: str, fields: str = "%(name)s") -> logging.Logger:
    """A logger that writes to a file of its own."""
    handler = logging.FileHandler(folder / f"{name}.log", "w")
    handler.setFormatter(logging.Formatter(f"%(asctime)s %(levelname)s [{fields}] %(message)s"))
    log = logging.getLogger(name)
    log.addHandler(handler)
    log.setLevel(logging.INFO)
    return log


class Replica:
    """Applies the primary's updates in order, and serves reads from what it has."""

    def __init__(self, folder: Path, name: str) -> None:
        self.name, self.log = name, logger(folder, name)
        self.data: dict[str, int] = {}
        self.inbox: queue.Queue[tuple[float, int, str, int]] = queue.Queue()
        self.lock = threading.Lock()
        threading.Thread(target=self.apply, daemon=True).start()

    def apply(self) -> None:
        while True:
            due, message, key, value = self.inbox.get()
            time.sleep(max(due - time.monotonic(), 0))
            with self.lock:
                self.data[key] = value
                self.log.info("applied key=%s value=%s msg=%s", key, value, message)
            self.inbox.task_done()

    def get(self, key: str) -> int | None:
        with self.lock:
            return self.data.get(key)


class Primary:
    """Takes all writes and sends them on."""

    def __init__(self, folder: Path, replicas: list[Replica]) -> None:
        self.log, self.replicas = logger(folder, "primary"), replicas
        self.messages, self.lock = itertools.count(1), threading.Lock()

    def put(self, key: str, value: int) -> None:
        with self.lock:
            for replica in self.replicas:
                message = next(self.messages)
                self.log.info("replicate key=%s value=%s to=%s msg=%s", key, value, replica.name, message)
                replica.inbox.put((time.monotonic() + DELAY_S[replica.name], message, key, value))


def work(number: int, log: logging.Logger, primary: Primary) -> None:
    """Updates a cart and reads it back, as a web shop does."""
    threading.current_thread().name = f"worker-{number}"
    key = f"cart:{number}"
    for turn in range(1, 11):
        value, replica = 100 * number + turn, primary.replicas[turn // 8]
        started = time.time()
        primary.put(key, value)
        log.info("PUT key=%s value=%s status=200 took=%.1fms", key, value, 1000 * (time.time() - started))
        time.sleep(0.02)
        started = time.time()
        found = replica.get(key)
        took = 1000 * (time.time() - started)
        log.info("GET key=%s value=%s node=%s status=200 took=%.1fms", key, found, replica.name, took)
        time.sleep(0.05)


def main(folder: Path) -> None:
    """Runs two workers against a primary and two replicas."""
    folder.mkdir(parents=True, exist_ok=True)
    replicas = [Replica(folder, name) for name in DELAY_S]
    log, primary = logger(folder, "api", "%(threadName)s"), Primary(folder, replicas)
    with ThreadPoolExecutor(2) as workers:
        list(workers.map(work, (1, 2), (log, log), (primary, primary)))
    for replica in replicas:
        replica.inbox.join()


if __name__ == "__main__":
    main(Path(sys.argv[1] if len(sys.argv) > 1 else "logs"))
