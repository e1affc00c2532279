"""Simulated transactional stores, and the formats of their histories."""

import struct
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from benchmarks.workloads.schedule import Schedule, latest_writes
from benchmarks.workloads.writing import (
    NOTHING,
    joined,
    listed,
    named,
    optional,
    text,
    write_lines,
    write_trace,
)
from tracekit.base.arrays import Bool, Int64


def steps_column(offsets: Int64, f: pa.Array, key: Int64, value: pa.Array) -> pa.Array:
    """tracekit's column `txn`."""
    steps = pa.StructArray.from_arrays(
        [f.cast(pa.string()), pa.array(key), value], ["f", "key", "value"]
    )
    return pa.ListArray.from_arrays(pa.array(offsets, pa.int32()), steps)


@dataclass(frozen=True)
class Sessions:
    """Committed transactions on registers, session after session, without times: a row each, a
    column for each step.
    """

    session: Int64
    writes: Bool
    key: Int64
    value: Int64

    def parquet(self, path: Path) -> None:
        """Writes tracekit's trace."""
        count, length = self.key.shape
        f = named(self.writes.ravel(), ["r", "w"])
        columns = {
            "process": named(
                self.session, [f"c{session}" for session in range(self.session.max() + 1)]
            ),
            "kind": named(np.zeros(count, np.int64), ["ok"]),
            "f": named(np.zeros(count, np.int64), ["txn"]),
            "txn": steps_column(
                np.arange(count + 1) * length, f, self.key.ravel(), optional(self.value.ravel())
            ),
        }
        write_trace(path, columns, "rw-register")

    def plume(self, path: Path) -> None:
        """Writes a line for each step."""
        count, length = self.key.shape
        f = text(named(self.writes.ravel(), ["r", "w"]))
        key = text(self.key.ravel())
        value = text(self.value.ravel())
        session = text(self.session.repeat(length))
        transaction = text(np.arange(count).repeat(length))
        write_lines(path, f, "(", key, ",", value, ",", session, ",", transaction, ")")

    def bincode(self, path: Path) -> None:
        """Writes dbcop's history."""
        count, length = self.key.shape
        step = np.dtype([("writes", "?"), ("key", "<u8"), ("value", "<u8"), ("succeeded", "?")])
        rows = np.ones(count, [("length", "<u8"), ("steps", step, (length,)), ("committed", "?")])
        rows["length"] = length
        rows["steps"]["writes"] = self.writes
        rows["steps"]["key"] = self.key
        rows["steps"]["value"] = self.value
        sessions = np.split(rows, np.flatnonzero(np.diff(self.session)) + 1)
        date = b"2026-01-01T00:00:00+00:00"
        with path.open("wb") as file:
            file.write(
                struct.pack(
                    "<5Q", 0, len(sessions), self.key.max() + 1, count // len(sessions), length
                )
            )
            for label in (b"generated", date, date):
                file.write(struct.pack("<Q", len(label)) + label)
            file.write(struct.pack("<Q", len(sessions)))
            for session in sessions:
                file.write(struct.pack("<Q", session.size) + session.tobytes())


def register_transactions(
    count: int, snapshots: bool, sessions: int = 20, length: int = 8, keys: int = 10_000
) -> Sessions:
    """Strong-session serializable or, with `snapshots`, only snapshot-isolated.

    Half of the steps are blind writes.

    Neither the order of the file nor the values tell the order of commits. Under snapshot isolation
    a transaction reads what was committed when it started; of two that would write a key at once,
    the later one reads it instead.
    """
    random = np.random.default_rng(6)
    schedule = Schedule.draw(random, count, sessions)
    gaps = random.integers(1, keys // length, (count, length))
    # distinct within a transaction
    key = (np.cumsum(gaps, axis=1) + random.integers(0, keys, (count, 1))) % keys
    writes = (random.random(key.size) < 0.5).reshape(key.shape)
    value = (random.permutation(key.size) + 1).reshape(key.shape)
    if snapshots:
        versions: list[list[tuple[int, int]]] = [[(-1, NOTHING)] for _ in range(keys)]
        for row in np.argsort(schedule.end).tolist():
            start = int(schedule.start[row])
            end = int(schedule.end[row])
            for step, k in enumerate(key[row].tolist()):
                if writes[row, step] and versions[k][-1][0] < start:
                    versions[k].append((end, int(value[row, step])))
                else:
                    writes[row, step] = False
                    value[row, step] = next(
                        seen for time, seen in reversed(versions[k]) if time < start
                    )
    else:
        value = latest_writes(key.ravel(), writes.ravel(), value.ravel()).reshape(key.shape)
    order = np.argsort(schedule.client, kind="stable")
    return Sessions(schedule.client[order], writes[order], key[order], value[order])


@dataclass(frozen=True)
class ListAppends:
    """Transactions on lists.

    `offsets` delimit their steps; `value` is JSON text: what was appended, or read.
    """

    schedule: Schedule
    offsets: Int64
    appends: Bool
    key: Int64
    value: pa.Array

    def event_steps(self) -> tuple[Int64, pa.Array, Int64, pa.Array]:
        """Offsets, functions, keys and values of the steps of all events.

        Invocations have no values for reads.
        """
        call, completes, _ = self.schedule.events()
        lengths = np.diff(self.offsets)[call]
        offsets = np.concatenate([[0], np.cumsum(lengths)])
        step = np.arange(offsets[-1]) + (self.offsets[call] - offsets[:-1]).repeat(lengths)
        unknown = ~self.appends[step] & ~completes.repeat(lengths)
        f = named(self.appends[step], ["r", "append"])
        return offsets, f, self.key[step], self.value.take(pa.array(step, mask=unknown))

    def parquet(self, path: Path) -> None:
        """Writes tracekit's trace."""
        call, completes, time = self.schedule.events()
        columns = {
            "process": self.schedule.processes(call),
            "kind": named(completes, ["invoke", "ok"]),
            "time_ns": pa.array(time),
            "f": named(np.zeros_like(call), ["txn"]),
            "txn": steps_column(*self.event_steps()),
        }
        write_trace(path, columns, "list-append")

    def edn(self, path: Path) -> None:
        """Writes Jepsen's history."""
        call, completes, time = self.schedule.events()
        offsets, f, key, value = self.event_steps()
        steps = joined(
            "[:",
            text(f),
            " ",
            text(key),
            " ",
            pc.replace_substring(text(value, "nil"), ",", " "),
            "]",
        )
        write_lines(
            path,
            joined("{:index ", text(np.arange(call.size)), ", :time ", text(time)),
            joined(
                ", :type :",
                text(named(completes, ["invoke", "ok"])),
                ", :process ",
                text(self.schedule.client[call]),
            ),
            joined(", :f :txn, :value ", listed(steps, offsets), "}"),
        )


def list_appends(
    steps: int, clients: int = 10, keys: int = 10, longest: int = 32, stale: bool = False
) -> ListAppends:
    """Strictly serializable, as Elle generates it: one to four steps on a few lists, each retired
    when it is full.

    If `stale`, one late read lacks the newer half of its list.
    """
    random = np.random.default_rng(7)
    count = steps * 2 // 5
    offsets = np.concatenate([[0], np.cumsum(random.integers(1, 5, count))])
    appends = random.random(offsets[-1]) < 0.5
    active = list(range(keys))
    contents = [""] * keys
    lengths = [0] * keys
    fresh = keys
    used: list[int] = []
    values: list[str] = []
    for slot, is_append in zip(
        random.integers(0, keys, appends.size).tolist(), appends.tolist(), strict=True
    ):
        used.append(active[slot])
        if is_append:
            lengths[slot] += 1
            values.append(str(lengths[slot]))
            contents[slot] += "," + values[-1]
            if lengths[slot] == longest:
                active[slot] = fresh
                contents[slot] = ""
                lengths[slot] = 0
                fresh = fresh + 1
        elif stale and len(values) > steps * 9 // 10 and lengths[slot] == longest - 2:
            values.append("[" + ",".join(str(member + 1) for member in range(longest // 2)) + "]")
            stale = False
        else:
            values.append(f"[{contents[slot][1:]}]")
    return ListAppends(
        Schedule.draw(random, count, clients), offsets, appends, np.array(used), pa.array(values)
    )
