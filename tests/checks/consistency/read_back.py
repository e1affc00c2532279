"""Builds histories that end with final reads. Times are in milliseconds."""

import json
import random
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

DURABILITY = "consistency.durability"
UPDATES = {
    "log": "append",
    "list-append": "append",
    "register": "write",
    "cas-register": "write",
    "rw-register": "write",
    "queue": "enqueue",
}
TRANSACTIONS = ("list-append", "rw-register")
Fault = tuple[int, str, str | list[str]]
"""The time, the name, and the process or the sides of a partition."""


@dataclass(frozen=True)
class Call:
    client: str
    f: str
    value: Any
    start: int
    length: int = 1
    key: str = "x"
    outcome: str = "ok"
    server: str | None = None

    @property
    def end(self) -> float:
        return float("inf") if self.outcome == "info" else self.start + self.length

    @property
    def is_final(self) -> bool:
        return self.client.startswith("r") and self.outcome == "ok"


def build(model: str, calls: Sequence[Call], faults: Sequence[Fault] = (), **run: Any) -> Trace:
    events: list[dict[str, Any]] = []
    for call in calls:
        argument = None if call.f in ("read", "dequeue") else call.value
        result = call.value if call.outcome == "ok" else argument
        events.append(_build_event(model, call, "invoke", call.start, argument))
        response = _build_event(model, call, call.outcome, call.start + call.length, result)
        events.append(
            response | {"history.final": call.is_final or None, "replica.server": call.server}
        )
    for time, name, victim in faults:
        field = "fault.process" if isinstance(victim, str) else "fault.groups"
        fault = {
            "process": "nemesis",
            "kind": "fault",
            "name": f"fault.{name}",
            "time_ns": time * 10**6,
        }
        events.append(fault | {field: victim or None})
    run.setdefault("clocks", {event["process"]: "recorder" for event in events})
    builder = TraceBuilder(run=Run(model=model, **run))
    for event in sorted(events, key=lambda event: event["time_ns"]):
        builder.add({name: value for name, value in event.items() if value is not None})
    return builder.build()


def _build_event(model: str, call: Call, kind: str, time: int, value: Any) -> dict[str, Any]:
    step = {"f": call.f, "key": call.key, "value": json.dumps(value)}
    fields: dict[str, Any] = {"f": "txn", "txn": [step]} if model in TRANSACTIONS else step
    return {"process": call.client, "kind": kind, "time_ns": time * 10**6, **fields}


def run_store(model: str, seed: int, forgets: int = 0, lags: bool = False) -> list[Call]:
    """Makes 24 updates to 4 keys, and reads them back through two replicas.

    forgets: how many of the last updates are acknowledged but not stored. lags: whether r1's
        replica is empty.
    """
    rng = random.Random(seed)
    stored: dict[str, list[int]] = {key: [] for key in "abcd"}
    calls = []
    for value in range(1, 25):
        key = rng.choice("abcd")
        outcome = "ok" if forgets else rng.choice(["ok", "ok", "ok", "info", "fail"])
        calls.append(
            Call(
                f"c{value % 3}",
                UPDATES[model],
                value,
                3 * value,
                key=key,
                outcome=outcome,
                server="n1",
            )
        )
        takes_effect = outcome == "ok" or (outcome == "info" and rng.random() < 0.5)
        if takes_effect and value <= 24 - forgets:
            stored[key].append(value)
    for reader in ("r1", "r2"):
        for key, values in stored.items():
            for result in _read_back(model, [] if lags and reader == "r1" else values):
                f = "dequeue" if model == "queue" else "read"
                calls.append(Call(reader, f, result, 3 * len(calls) + 10, key=key, server="n2"))
    return calls


def _read_back(model: str, values: list[int]) -> list[Any]:
    if model == "queue":
        results = [*values, None]
        values.clear()
        return results
    if UPDATES[model] == "append":
        return [values]
    return [values[-1] if values else None]
