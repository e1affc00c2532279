"""Simulated registers, key-value stores, queues and stacks."""

from collections import deque

import numpy as np
import pyarrow as pa

from benchmarks.workloads.calls import Calls
from benchmarks.workloads.schedule import Schedule, latest_writes
from benchmarks.workloads.writing import NOTHING, optional
from tracekit.base.arrays import Bool, Int64


def register_calls(schedule: Schedule, key: Int64, writes: Bool, value: Int64) -> Calls:
    """Reads and writes of these values."""
    argument = optional(np.where(writes, value, NOTHING))
    result = optional(np.where(writes, NOTHING, value))
    return Calls(
        "register", schedule, ("read", "write"), writes.astype(np.int64), key, argument, result
    )


def registers(calls: int, keys: int, clients: int = 10, stale: bool = False) -> Calls:
    """Linearizable registers with distinct values; if `stale`, one late read returns what was
    surely overwritten.
    """
    random = np.random.default_rng(1)
    schedule = Schedule.draw(random, calls, clients)
    key = random.integers(0, keys, calls)
    writes = random.random(calls) < 0.5
    value = latest_writes(key, writes, random.permutation(calls) + 1)
    if stale:
        make_stale(schedule, key, writes, value)
    return register_calls(schedule, key, writes, value)


def make_stale(schedule: Schedule, key: Int64, writes: Bool, value: Int64) -> None:
    """Changes the value of one late read to one that was surely overwritten."""
    read = np.flatnonzero(~writes[: len(key) * 9 // 10])[-1]
    rivals = writes & (key == key[read])
    newer = np.flatnonzero(rivals & (schedule.end < schedule.start[read]))[-1]
    older = np.flatnonzero(rivals & (schedule.end < schedule.start[newer]))[-1]
    value[read] = value[older]


def causal_store(
    calls: int, sessions: int, keys: int = 1000, replicas: int = 5, broken: bool = False
) -> Calls:
    """Causally convergent and not linearizable: replicas respond at once and gossip later; the last
    Lamport time wins.

    Neither the order of time nor that of the file is an order of the writes that explains the
    reads.
    If `broken`, a session sees a write but not the one before it, on two keys of their own; that
    needs more sessions than replicas.
    """
    random = np.random.default_rng(2)
    schedule = Schedule.draw(random, calls, sessions)
    key = random.integers(0, keys, calls)
    writes = random.random(calls) < 0.5
    value = random.permutation(calls) + 1
    if broken:
        late = np.arange(calls) > calls * 9 // 10
        writer = np.flatnonzero(late & (schedule.client == 0))[:3]
        reader = np.flatnonzero(
            (schedule.client == replicas) & (schedule.start > schedule.end[writer[-1]])
        )[:2]
        key[writer] = (keys, keys, keys + 1)
        writes[writer] = True
        key[reader] = (keys + 1, keys)
        writes[reader] = False
    stamps, stored = np.zeros((2, replicas, keys + 2), np.int64)
    clocks = [0] * replicas
    steps = zip((schedule.client % replicas).tolist(), key.tolist(), writes.tolist(), strict=True)
    for call, (at, k, is_write) in enumerate(steps):
        if call % 100 == 0:
            source, target = random.integers(0, replicas, 2).tolist()
            newer = stamps[source] > stamps[target]
            stamps[target, newer] = stamps[source, newer]
            stored[target, newer] = stored[source, newer]
            clocks[target] = max(clocks[target], clocks[source])
        if is_write:
            clocks[at] += 1
            stamps[at, k] = clocks[at] * replicas + at
            stored[at, k] = value[call]
        else:
            value[call] = stored[at, k]
    if broken:
        value[reader[1]] = value[writer[0]]
    return register_calls(schedule, key, writes, value)


def compare_and_set(calls: int, keys: int = 10, clients: int = 10, values: int = 5) -> Calls:
    """Jepsen's classic: linearizable reads, writes and compare-and-sets of a few values."""
    random = np.random.default_rng(3)
    schedule = Schedule.draw(random, calls, clients)
    function = random.integers(0, 3, calls)
    key = random.integers(0, keys, calls)
    state: dict[int, int] = {}
    arguments: list[str | None] = [None] * calls
    results: list[str | None] = [None] * calls
    failed = np.zeros(calls, np.bool_)
    for call, (f, k, old, new) in enumerate(
        np.c_[function, key, random.integers(0, values, (calls, 2))].tolist()
    ):
        if f == 0:
            results[call] = str(state[k]) if k in state else None
            continue
        arguments[call] = str(new) if f == 1 else f"[{old},{new}]"
        if f == 1 or state.get(k) == old:
            state[k] = new
        else:
            failed[call] = True
    argument = pa.array(arguments, pa.string())
    result = pa.array(results, pa.string())
    return Calls(
        "cas-register", schedule, ("read", "write", "cas"), function, key, argument, result, failed
    )


def appended_texts(
    calls: int, clients: int, keys: int, put_share: float = 0.1, stale_share: float = 0.0
) -> Calls:
    """The linearizable store of MIT's 6.5840: half of the calls append `x CLIENT NUMBER y`, the
    others put or get.

    stale_share: the share of gets that return what the key held 200 calls earlier at most.
    """
    random = np.random.default_rng(4)
    schedule = Schedule.draw(random, calls, clients)
    function = random.choice(3, calls, p=(0.5 - put_share, put_share, 0.5))
    key = random.integers(0, keys, calls)
    is_stale = random.random(calls) < stale_share
    state = [""] * keys
    cached = list(state)
    counts = [0] * clients
    arguments: list[str | None] = [None] * calls
    results: list[str | None] = [None] * calls
    for call, (f, k, client) in enumerate(np.c_[function, key, schedule.client].tolist()):
        if call % 200 == 0:
            cached = list(state)
        if f == 0:
            results[call] = f'"{cached[k] if is_stale[call] else state[k]}"'
            continue
        piece = f"x {client} {counts[client]} y"
        counts[client] += 1
        state[k] = piece if f == 1 else state[k] + piece
        arguments[call] = f'"{piece}"'
    argument = pa.array(arguments, pa.string())
    result = pa.array(results, pa.string())
    return Calls(
        'kv:initial=""', schedule, ("get", "put", "append"), function, key, argument, result
    )


def collection(model: str, calls: int, clients: int = 10) -> Calls:
    """A linearizable queue or stack of distinct members. It is empty now and then."""
    random = np.random.default_rng(5)
    schedule = Schedule.draw(random, calls, clients)
    takes = random.random(calls) < 0.5
    argument = np.where(takes, NOTHING, random.permutation(calls) + 1)
    result = np.full(calls, NOTHING)
    members: deque[int] = deque()
    take = members.popleft if model == "queue" else members.pop
    for call, member in enumerate(argument.tolist()):
        if member != NOTHING:
            members.append(member)
        elif members:
            result[call] = take()
    functions = ("enqueue", "dequeue") if model == "queue" else ("push", "pop")
    return Calls(
        model,
        schedule,
        functions,
        takes.astype(np.int64),
        None,
        optional(argument),
        optional(result),
    )
