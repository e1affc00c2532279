"""The line beside the verdict.

For a pass it names what holds, because nothing else was shown to.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from itertools import groupby, pairwise
from typing import NamedTuple

from tracekit.analysis.result import RunResult
from tracekit.analysis.stall import State
from tracekit.analysis.verdicts.strength import OperationCount
from tracekit.base.statements import facts_of
from tracekit.base.words import count, duration, family_of, listed
from tracekit.checks.consistency.ladder import FAMILIES, implied
from tracekit.report.measurements import DURABILITY, examined
from tracekit.results import CheckResult, Verdict
from tracekit.trace.run import PROGRESS
lazy from tracekit.report.coverage import (
    RAFT_PROPERTIES,
    describe_uncovered,
    held_raft_properties,
    held_snapshot_parts,
    uncovered_raft_properties,
)

FAMILY_NAMES = {
    "raft": "Raft",
    "paxos": "Paxos",
    "pbft": "PBFT",
    "zab": "Zab",
    "dht": "hash table",
    "smr": "state machine",
    "atomic-commit": "atomic commit",
}
CHECK_NAMES = {
    "clock.lamport": "Lamport clocks", "clock.vector": "vector clocks", "clock.hybrid": "hybrid clocks",
    "clock.physical": "physical clocks", "channel.delivery": "message delivery", "channel.fifo": "FIFO channels",
    "snapshot.chandy-lamport": "Chandy-Lamport snapshots", "snapshot.lai-yang": "Lai-Yang snapshots",
    "snapshot.consistent": "consistent snapshots",
}  # fmt: skip
TOTALS = "snapshot totals"
LOSSES = "acknowledged updates may have been lost"
BACKGROUND = ("clock", "channel")
"""Families that nearly every run has. They are named last."""
PROGRESS_RULE = "The run does not get stuck, and no process dies for good."
"""The summary of ``--check progress``, which is not in the registry."""
NAMED_MONITORS = 4
TELLING_UNITS = ("operations", "keys", "transactions", "elections", "commits")


def verdict_line(result: RunResult, *, with_sizes: bool = False, in_full: bool = False) -> str:
    """The `tally`, or for a pass what holds and how strong that is.

    with_sizes, in_full: see `what_holds`.
    """
    if result.ids and not result.required:
        return "nothing was checked; add a rule, as in --rule 'STEP at most once'"
    if result.verdict is not Verdict.HOLDS:
        return tally(result.required)
    held = name_held(result, with_sizes=with_sizes, in_full=in_full)
    if stuck := about_stall(result):
        held += f", but {stuck}"
    return "; ".join([held, *about_operations(result.operation_count)])


def about_stall(result: RunResult) -> str:
    """``the run is stuck``, or nothing."""
    if result.stall is None or not result.stall.is_stuck:
        return ""
    phrases = {"panic": "a process died", "availability": "the availability target was missed"}
    return phrases.get(result.stall.kind, "the run is stuck")


def warn_of_stall(result: RunResult) -> str:
    """Says that a run is stuck or may be. It says nothing about a mere remark."""
    if result.stall and result.stall.state is State.SUSPECTED:
        return "the run may be stuck"
    return about_stall(result)


def name_held(result: RunResult, *, with_sizes: bool, in_full: bool = False) -> str:
    """Names the required checks that hold, whatever the verdict is."""
    held = [check for check in result.required if check.verdict is Verdict.HOLDS]
    return what_holds(held, _count_unchecked(result), with_sizes=with_sizes, in_full=in_full)


def caveats(result: RunResult) -> str:
    """Only what limits a pass: ``14 Raft rules not checked; 25 of 643 operations succeeded``.

    It may be empty.
    """
    unchecked = _count_unchecked(result)
    partial = {family: f"{_rules(n, family)} not checked" for family, n in unchecked.items()}
    if "raft" in partial:
        properties = [name for name, _ in uncovered_raft_properties(result)]
        partial["raft"] += f", including {listed(properties)}" if properties else ""
    phrases = [about_stall(result), *partial.values(), *about_operations(result.operation_count)]
    phrases.append(_about_skew(result.required))
    if describe_losses(result):
        phrases.append(LOSSES)
    return "; ".join(filter(None, phrases))


def describe_losses(result: RunResult) -> str:
    """The remark on acknowledged updates that are missing, although no required check needs them."""
    optional = (one for one in result.checks if one.check == DURABILITY and not one.required)
    return next((one.remark for one in optional if one.violations or one.suspected), "")


def _count_unchecked(result: RunResult) -> dict[str, int]:
    """For each protocol that holds in part, how many of its rules have no verdict to show."""
    judged = Counter(
        family_of(check.check)
        for check in result.checks
        if check.verdict in (Verdict.HOLDS, Verdict.VIOLATED)
        or (check.required and check.verdict is Verdict.UNKNOWN)
    )
    return {
        rules.family: rules.total - judged[rules.family]
        for rules in result.rule_counts
        if rules.held and rules.total > judged[rules.family]
    }


def _rules(number: int, family: str) -> str:
    return count(number, f"{FAMILY_NAMES.get(family, family)} rule")


def about_operations(operations: OperationCount | None) -> list[str]:
    """Says nothing if all succeeded and were checked, and no fault lasted."""
    if operations is None:
        return []
    phrases = []
    during = operations.during_faults
    if operations.succeeded < operations.total:
        share = f"{operations.succeeded:,} of {count(operations.total, 'operation')} succeeded"
        if during is not None and operations.succeeded:
            share += f", {during:,} during faults" if during else ", none during faults"
        phrases.append(share)
    elif during is not None:
        phrases.append(
            f"{count(during, 'operation') if during else 'no operation'} succeeded during faults"
        )
    if unchecked := operations.unchecked:
        phrases.append(
            f"{count(unchecked, 'call')} not checked: no model knows "
            f"{'it' if unchecked == 1 else 'them'}"
        )
    return phrases


def tally(required: Sequence[CheckResult]) -> str:
    """Sums up the checks in one phrase.

    Examples are ``linearizable, 4 Paxos rules, vector clocks`` and ``1 of 15 required checks
    violated, 1 unknown``.
    """
    judged = [check for check in required if check.verdict is not Verdict.NOT_APPLICABLE]
    if not judged:
        return "no required check found anything to examine"
    verdicts = [check.verdict for check in judged]
    violated = verdicts.count(Verdict.VIOLATED)
    undecided = verdicts.count(Verdict.UNKNOWN)
    checks = count(len(judged), "required check")
    if violated:
        return f"{violated} of {checks} violated" + (f", {undecided} unknown" if undecided else "")
    if undecided:
        return f"{undecided} of {checks} unknown"
    return what_holds(judged)


def what_holds(
    held: Sequence[CheckResult],
    unchecked: Mapping[str, int] | None = None,
    *,
    with_sizes: bool = False,
    in_full: bool = False,
) -> str:
    """Names the checks briefly.

    The strongest consistency models come first, then each protocol's rules, and then clocks.

    unchecked: by family, the number in ``3 Paxos rules (2 other rules not checked)``.
    with_sizes: add how much was examined: ``linearizable (10 operations, 3 keys)``.
    in_full: name Raft's safety properties instead of counting them.
    """
    checks = {check.check: check for check in held}
    strongest = [name for name in checks if not any(name in implied(other) for other in checks)]

    def rank(name: str) -> tuple[bool, bool, str]:
        return family_of(name) not in FAMILIES, family_of(name) in BACKGROUND, family_of(name)

    phrases: list[str] = []
    for family, group in groupby(sorted(strongest, key=rank), key=family_of):
        members = list(group)
        if family in FAMILIES:
            own = [_name_model(checks[name]) for name in members]
        elif family == "raft":
            own = [name_raft(members, held, in_full=in_full)]
        elif family == "snapshot":
            own = [_name_snapshots([checks[name] for name in members])]
        elif (
            len(members) == 1
            or family in (*BACKGROUND, "rule")
            or (family == "monitor" and len(members) <= NAMED_MONITORS)
        ):
            own = [_name_check(checks[name]) for name in members]
        else:
            own = [_rules(len(members), family)]
        size = _size([checks[name] for name in members]) if with_sizes else ""
        if unchecked and family in unchecked:
            others = f"{count(unchecked[family], 'other rule')} not checked"
            size = "; ".join(filter(None, [size, others]))
        # A check that a stronger one implies is not named, but it may be what needs the skew.
        if skew := _about_skew([check for check in held if family_of(check.check) == family]):
            size = ", ".join(filter(None, [size, skew]))
        if size and (skew or not (phrases and family in BACKGROUND)):
            own[-1] += f" ({size})"
        phrases += own
    return _join(phrases)


def _about_skew(checks: Sequence[CheckResult]) -> str:
    """``only with a skew of 25 ms``, if one of some checks is violated on the recorded times."""
    needed = max((check.facts.get("needs_skew_ns", 0) for check in checks), default=0)
    return f"only with a skew of {duration(needed)}" if needed else ""


def _join(phrases: Sequence[str]) -> str:
    """Joins phrases with commas, but sets off with semicolons one that is a list itself."""
    text = "".join(phrases[:1])
    for previous, phrase in pairwise(phrases):
        is_list = ": " in previous or ": " in phrase
        text += f"; {phrase}" if is_list else f", {phrase}"
    return text


def name_raft(rules: Sequence[str], held: Sequence[CheckResult], *, in_full: bool) -> str:
    """Names or counts the safety properties that the checks confirm, and counts the other rules."""
    properties = held_raft_properties(held)
    if not properties or (len(rules) == 1 and not in_full):
        return rules[0] if len(rules) == 1 else _rules(len(rules), "raft")
    further = sum(rule not in RAFT_PROPERTIES for rule in rules)
    if in_full:
        names = f"Raft: {', '.join(properties)}"
        return f"{names}, and {count(further, 'further rule')}" if further else names
    names = f"Raft's {len(RAFT_PROPERTIES)} safety properties"
    if len(properties) < len(RAFT_PROPERTIES):
        names = f"{len(properties)} of {names}"
    return f"{names} and {count(further, 'further rule')}" if further else names


def uncovered(result: RunResult) -> list[str]:
    """What a pass leaves out of progress, of Raft's properties or of a snapshot, and why."""
    bases = [
        f"progress means only that {check.remark}"
        for check in result.required
        if check.check == PROGRESS and check.verdict is Verdict.HOLDS and check.remark
    ]
    if not any(family_of(check.check) in ("raft", "snapshot") for check in result.required):
        return bases
    return [*bases, *describe_uncovered(result)]


def _name_snapshots(checks: Sequence[CheckResult]) -> str:
    """``Chandy-Lamport snapshots: the cut and the total``. An algorithm gives the name."""
    first = min(checks, key=lambda check: check.check == "snapshot.consistent")
    name = _name_check(first)
    parts = held_snapshot_parts(checks)
    if first.check == "snapshot.chandy-lamport":
        parts.insert(0, "the markers")
    return f"{name}: {listed(parts)}" if parts and name != TOTALS else name


class CheckedPart(NamedTuple):
    """What stands in for the name and the summary of a check that the log supports only in part."""

    name: str
    rule: str


def checked_part(check: CheckResult) -> CheckedPart | None:
    """Returns what was checked about snapshots, if that leaves out their cuts or their totals."""
    if (
        check.check == "snapshot.chandy-lamport"
        and check.examined
        and not check.examined.get("cuts")
    ):
        rule = "Markers follow the Chandy-Lamport rules. The log has no other messages."
        return CheckedPart(CHECK_NAMES[check.check], rule)
    if check.check != "snapshot.consistent" or not check.examined.get("snapshots"):
        return None
    if not check.examined.get("cuts"):
        rule = "The recorded states and channels of each snapshot add up to the total."
        return CheckedPart(TOTALS, rule)
    if not check.examined.get("totals"):
        rule = "The recorded states of each snapshot form a consistent cut."
        return CheckedPart(CHECK_NAMES[check.check], rule)
    return None


def _name_check(check: CheckResult) -> str:
    if family_of(check.check) == "rule":
        return str(check.facts["rule"])
    part = checked_part(check)
    return part.name if part else CHECK_NAMES.get(check.check, check.check)


def _name_model(check: CheckResult) -> str:
    """``linearizable``, or the lesser property that the object's model checks."""
    for assumption in check.rests_on:
        if only := facts_of(assumption).get("checks_only"):
            return str(only)
    return check.check.partition(".")[2]


def _size(checks: Sequence[CheckResult]) -> str:
    """One or two numbers that show how much a family examined."""
    units = examined(checks)
    return ", ".join(
        [units[unit] for unit in TELLING_UNITS if unit in units][:2] or list(units.values())[:2]
    )
