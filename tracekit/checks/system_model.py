"""The system model of a run: how timely its network was, and which processes failed in which way.

The timing models follow Dwork, Lynch & Stockmeyer 1988, and the kinds of failure Hadzilacos & Toueg
1994, section 2.
"""

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np

from tracekit.base.arrays import unique
from tracekit.base.words import count, listed
from tracekit.checks.rules.rule import Finding, rule
from tracekit.checks.rules.timeline import Timeline
from tracekit.checks.timing import PARTIAL_SYNCHRONY, SYNCHRONY, Delays, fit
from tracekit.execution import Execution
from tracekit.trace.schema import NEMESIS, Kind

NETWORKS = {"sync": "synchronous", "partial-sync": "partially synchronous", "async": "asynchronous"}
FITTING = {SYNCHRONY: "synchronous", PARTIAL_SYNCHRONY: "partially synchronous"}

OMISSIONS = ("fault.send-omission", "fault.receive-omission")
BYZANTINE = ("fault.byzantine",)
LINKS = (
    "fault.loss",
    "fault.drop",
    "fault.drop-messages",
    "fault.disconnect",
    "fault.partition",
    "fault.one-way-partition",
    "fault.flapping-partition",
    "start-partition",
)
"""Faults of the network rather than of a process."""


class Faults(Timeline):
    """Who failed, and how."""

    names_from = ("peer", "fault.process")

    def affected_by(self, events: Sequence[str]) -> list[str]:
        """The processes that faults with these names affect."""
        at = np.flatnonzero(self.named(*events))
        codes = unique(self.texts("fault.process", lambda name: self.codes.get(name, -1), at))
        return [self.names[code] for code in codes if code >= 0]

    @property
    def crashed(self) -> list[str]:
        """The processes that crashed or were killed."""
        recorded = [self.names[code] for code in unique(self.process[self.kind(Kind.CRASH)])]
        return list(dict.fromkeys([*recorded, *self.affected_by(("fault.kill",))]))

    @property
    def most_down(self) -> int | None:
        """The most processes that were down at once.

        The result is None if the events of different processes have no order.
        """
        if not len(self.time_rank):
            return None
        change = self.kind(Kind.CRASH).astype(np.int64) - self.kind(Kind.RESTART)
        at = np.flatnonzero(change)
        return int(np.cumsum(change[at][np.argsort(self.time_rank[at])]).max(initial=0))


def _failed(execution: Execution) -> bool:
    """Whether the run records a failure, and has events of a process other than the nemesis."""
    trace = execution.trace
    others = trace.process != trace.process_code(NEMESIS)
    return bool(others.any() and trace.is_kind(Kind.CRASH, Kind.FAULT).any())


@rule(
    Faults,
    "theory.system-model",
    "process",
    applies=_failed,
    measured=True,
    fields=("fault.process",),
    method="declared network, measured delays, recorded faults",
)
def system_model(f: Faults) -> Finding:
    """How timely the network was, and which processes failed in which way (measured, never a
    failure).
    """
    run = f.trace.run
    delays = f.execution.derive(Delays)
    measured = FITTING[fit(delays)["fits"]] if len(delays.arrivals) else None
    declared = NETWORKS.get(run.network or "")
    processes = run.n or len([name for name in f.names if name != NEMESIS])
    failed = {
        "crashed": f.crashed,
        "omitted messages": f.affected_by(OMISSIONS),
        "Byzantine": f.affected_by(BYZANTINE),
    }
    links = [name.removeprefix("fault.") for name in LINKS if f.named(name).any()]
    facts: dict[str, Any] = {
        "network_declared": declared,
        "delays_fit": measured,
        "processes": processes,
        "tolerated": run.f,
        "failed": failed,
        "most_down": f.most_down,
        "links": links,
        "pauses": int(f.named("fault.pause").sum()),
        "delays": int(f.named("fault.delay", "fault.hold-messages").sum()),
    }
    return Finding(processes, facts=facts, remark=_remark(facts), remarkable=False)


def _remark(facts: Mapping[str, Any]) -> str:
    """Summarizes it: ``asynchronous network that lost messages; 2 of 5 processes crashed``."""
    network = facts["network_declared"] or (
        f"{facts['delays_fit']} (by its delays)" if facts["delays_fit"] else ""
    )
    lost = " that lost messages" if facts["links"] else ""
    prefix = f"{network} network{lost}; ".lstrip() if network or lost else ""
    ways = {way: len(names) for way, names in facts["failed"].items() if names}
    if not ways:
        return f"{prefix}no process failed"

    verb = "were " if ways.get("Byzantine", 0) > 1 else "was "
    numbers = [str(number) for number in ways.values()]
    numbers[0] += f" of {count(facts['processes'], 'process')}"
    how = [
        f"{number} {verb if way == 'Byzantine' else ''}{way}"
        for number, way in zip(numbers, ways, strict=True)
    ]
    if ways.get("crashed", 0) > 1 and facts["most_down"]:
        how[0] += f" (at most {facts['most_down']} at a time)"
    if facts["tolerated"] is None:
        tolerance = ""
    else:
        tolerance = f"; the protocol tolerates {facts['tolerated']}"
    return f"{prefix}{listed(how)}{tolerance}"
