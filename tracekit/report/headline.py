"""The line beside the verdict. For a pass it names what holds, because nothing else was shown to."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import groupby

from tracekit.base.words import count
from tracekit.checks.consistency.ladder import FAMILIES, implied
from tracekit.report.measurements import examined
from tracekit.results import CheckResult, Verdict

FAMILY_NAMES = {
    "raft": "Raft", "paxos": "Paxos", "pbft": "PBFT", "zab": "Zab", "dht": "hash table", "smr": "state machine",
    "atomic-commit": "atomic commit",
}  # fmt: skip
CHECK_NAMES = {
    "clock.lamport": "Lamport clocks", "clock.vector": "vector clocks", "clock.hybrid": "hybrid clocks",
    "clock.physical": "physical clocks", "channel.delivery": "message delivery", "channel.fifo": "FIFO channels",
    "snapshot.chandy-lamport": "Chandy-Lamport snapshots", "snapshot.lai-yang": "Lai-Yang snapshots",
}  # fmt: skip
BACKGROUND = ("clock", "channel")
"""Families that nearly every run has. They are named last."""
NAMED_MONITORS = 4
TELLING_UNITS = ("operations", "keys", "transactions", "elections", "commits")


def tally(required: Sequence[CheckResult]) -> str:
    """``linearizable, 17 Raft rules, vector clocks``, or ``1 of 15 required checks violated, 1 unknown``."""
    judged = [check for check in required if check.verdict is not Verdict.NOT_APPLICABLE]
    if not judged:
        return "no required check found anything to examine"
    verdicts = [check.verdict for check in judged]
    violated, undecided = verdicts.count(Verdict.VIOLATED), verdicts.count(Verdict.UNKNOWN)
    checks = count(len(judged), "required check")
    if violated:
        return f"{violated} of {checks} violated" + (f", {undecided} unknown" if undecided else "")
    return f"{undecided} of {checks} unknown" if undecided else what_holds([check.check for check in judged])


def what_holds(names: Sequence[str], counted: Sequence[CheckResult] = ()) -> str:
    """Names the checks briefly: the strongest consistency models, then each protocol's rules, then clocks.

    counted: their results, to add how much was examined: ``17 Raft rules (7 elections, 1,747 commits)``.
    """
    strongest = [name for name in names if not any(name in implied(other) for other in names)]

    def rank(name: str) -> tuple[bool, bool, str]:
        return _family(name) not in FAMILIES, _family(name) in BACKGROUND, _family(name)

    phrases: list[str] = []
    for family, group in groupby(sorted(strongest, key=rank), key=_family):
        members = list(group)
        if family in FAMILIES:
            own = [name.partition(".")[2] for name in members]
        elif len(members) == 1 or family in BACKGROUND or (family == "monitor" and len(members) <= NAMED_MONITORS):
            own = [CHECK_NAMES.get(name, name) for name in members]
        else:
            own = [f"{len(members)} {FAMILY_NAMES.get(family, family)} rules"]
        size = _size([check for check in counted if check.check in members])
        if size and not (phrases and family in BACKGROUND):
            own[-1] += f" ({size})"
        phrases += own
    return ", ".join(phrases)


def _size(checks: Sequence[CheckResult]) -> str:
    """One or two numbers that show how much a family examined."""
    units = examined(checks)
    return ", ".join([units[unit] for unit in TELLING_UNITS if unit in units][:2] or list(units.values())[:2])


def _family(name: str) -> str:
    return name.partition(".")[0]
