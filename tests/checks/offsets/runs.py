"""Small runs with a file for each host, and what any offsets between the hosts can explain."""

from dataclasses import replace
from itertools import permutations, product
from typing import NamedTuple

import numpy as np

from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run

MS = 1_000_000
DAY = 1_799_402_400 * 10**9 + 1
"""A date, with a last digit that makes the times precise."""


class Call(NamedTuple):
    """A call, a transaction or a holding of a lock. The first letter of a client is its host."""

    client: str
    start: float
    end: float
    steps: tuple = ()


def write(client, value, start, end):
    return Call(client, start, end, (("w", "x", value),))


def read(client, value, start, end):
    return Call(client, start, end, (("r", "x", value),))


def as_operation(call):
    [(f, key, value)] = call.steps
    if f in ("has", "lacks"):
        asked = {"f": "contains", "key": key}
        found = {"kind": "ok", **asked, "value": "true" if f == "has" else "false"}
        return {"kind": "invoke", **asked, "value": value}, found
    if f != "r":
        given = {"f": "write" if f == "w" else f, "key": key, "value": value}
        return {"kind": "invoke", **given}, {"kind": "ok", **given}
    asked = {"f": "read", "key": key}
    return {"kind": "invoke", **asked}, {"kind": "ok", **asked, "value": value}


def as_transaction(call):
    done = [{"f": f, "key": key, "value": value} for f, key, value in call.steps]
    asked = [{**step, "value": None} if step["f"] == "r" else step for step in done]
    return {"kind": "invoke", "f": "txn", "txn": asked}, {"kind": "ok", "f": "txn", "txn": done}


def as_holding(call):
    about = {"kind": "internal", "lock.name": "jobs"}
    return {**about, "name": "lock.grant"}, {**about, "name": "lock.release"}


def trace_of(calls, events=as_operation, origin=DAY, **run):
    """Builds the trace of some calls, whose times are in milliseconds."""
    clients = sorted({call.client for call in calls})
    sources = {client: f"{client[0]}.log" for client in clients}
    builder = TraceBuilder(clients)
    for call in sorted(calls, key=lambda call: call[:2]):
        for event, time in zip(events(call), (call.start, call.end), strict=True):
            builder.add({"process": call.client, "time_ns": origin + round(time * MS), **event})
    return replace(builder.build(), run=Run(**{"sources": sources, **run}))


def is_serial(calls):
    state = {}
    for f, key, value in (step for call in calls for step in call.steps):
        if f == "w":
            state[key] = value
        elif f == "inc":
            state[key] = state.get(key, 0) + value
        elif f in ("add", "remove"):
            state[value] = f == "add"
        elif f in ("has", "lacks"):
            if state.get(value, False) != (f == "has"):
                return False
        elif (state.get(key) or None) != (value or None):
            return False
    return True


def all_offsets(calls, reach):
    """Shape (choices, calls): each call's offset, for all whole offsets of the hosts."""
    hosts = sorted({call.client[0] for call in calls})
    choices = np.array(list(product([0], *[range(-reach, reach + 1)] * (len(hosts) - 1))))
    return choices[:, [hosts.index(call.client[0]) for call in calls]]


def can_be_serial(calls, reach):
    """Whether, with some offsets, a legal order of the calls agrees with real time."""
    offsets = all_offsets(calls, reach)
    start = np.array([call.start for call in calls]) + offsets
    end = np.array([call.end for call in calls]) + offsets
    for order in permutations(range(len(calls))):
        if is_serial([calls[k] for k in order]):
            latest_start = np.maximum.accumulate(start[:, order], axis=1)
            if (latest_start <= end[:, order]).all(axis=1).any():
                return True
    return False


def can_be_disjoint(calls, reach):
    """Whether, with some offsets, no two holdings overlap."""
    offsets = all_offsets(calls, reach)
    start = np.array([call.start for call in calls]) + offsets
    end = np.array([call.end for call in calls]) + offsets
    overlap = (start[:, :, None] < end[:, None, :]) & (start[:, None, :] < end[:, :, None])
    return bool((overlap.sum(axis=(1, 2)) == len(calls)).any())


def run_store(random, hosts="abc", threads=1, calls=100, lag=0, keys="x", values=None):
    """Returns the calls to a store whose reads return what it held `lag` milliseconds earlier.

    Reads never miss a write of their own host, so only the clocks can show the lag.
    """
    points = []
    for client in (f"{host}{thread}" for host in hosts for thread in range(threads)):
        end = 0
        for _ in range(calls):
            start = end + random.uniform(0.1, 3)
            end = start + random.uniform(0.2, 1.5)
            points.append((random.uniform(start, end), client, start, end))

    history = []
    versions = {key: [(-lag, "", None)] for key in keys}
    for number, (point, client, start, end) in enumerate(sorted(points), 1):
        key = random.choice(keys)
        if random.random() < 0.3:
            step = ("w", key, random.choice(values) if values else number)
            versions[key].append((point, client[0], step[2]))
        else:
            visible = [
                value
                for written, writer, value in versions[key]
                if written <= point - lag or writer == client[0]
            ]
            step = ("r", key, visible[-1])
        history.append(Call(client, start, end, (step,)))
    return history


def on_clocks(calls, offsets, drift_ppm=None):
    """Stamps each call with its host's clock."""

    def stamp(time, host):
        return time * (1 + (drift_ppm or {}).get(host, 0) / 1e6) + offsets.get(host, 0)

    return [
        call._replace(start=stamp(call.start, call.client[0]), end=stamp(call.end, call.client[0]))
        for call in calls
    ]
