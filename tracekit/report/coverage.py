"""Which of a textbook's properties a pass covers, and why it leaves out the others.

"5 Raft rules" reads like Raft's five safety properties, even if no log was compared. So a pass
names the properties themselves. The same goes for the three parts of a snapshot.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from tracekit.analysis.result import RunResult
from tracekit.base.statements import facts_of
from tracekit.results import CheckResult, Verdict

RAFT_PROPERTIES = {
    "raft.election-safety": "election safety",
    "raft.leader-append-only": "leader append-only",
    "raft.log-matching": "log matching",
    "raft.leader-completeness": "leader completeness",
    "raft.state-machine-safety": "state machine safety",
}
"""The guarantees in Figure 3 of Ongaro & Ousterhout 2014."""
SAME_PROPERTY = {"smr.slot-agreement": "raft.state-machine-safety"}
"""Lines with the verb `apply` are judged by the rule for any replicated state machine."""
NO_ENTRIES = "no entries are logged"
WITHOUT_FIELD = {
    "raft.log_from": NO_ENTRIES,
    "raft.commit": "no commits are logged",
    "raft.role": "no leaders are logged",
    "raft.entry_digests": "the commands are not logged",
}
NO_MESSAGES = "the logs do not show which messages cross the cut"
CUT = "the cut"
CHANNELS = "the channels"
TOTAL = "the total"


def held_raft_properties(held: Sequence[CheckResult]) -> list[str]:
    """The properties that some checks confirm, in the paper's order."""
    checks = {SAME_PROPERTY.get(check.check, check.check) for check in held}
    return [name for check, name in RAFT_PROPERTIES.items() if check in checks]


def held_snapshot_parts(held: Sequence[CheckResult]) -> list[str]:
    """Which of the cut, the channels and the total some checks have compared."""
    has_cuts = _has_examined(held, "cuts")
    is_compared = {
        CUT: has_cuts,
        CHANNELS: has_cuts and _has_examined(held, "channel states"),
        TOTAL: _has_examined(held, "totals"),
    }
    return [part for part, compared in is_compared.items() if compared]


def describe_uncovered(result: RunResult) -> list[str]:
    """Phrases such as ``not checked, because no entries are logged: log matching``."""
    if result.verdict is not Verdict.HOLDS:
        return []
    names = defaultdict(list)
    for name, reason in (*uncovered_raft_properties(result), *_uncovered_snapshot_parts(result)):
        names[reason].append(name)
    return [f"not checked, because {reason}: {', '.join(own)}" for reason, own in names.items()]


def uncovered_raft_properties(result: RunResult) -> Iterator[tuple[str, str]]:
    """Yields each property without a verdict and the reason, if some rule of Raft holds."""
    if not _holding(result, "raft"):
        return
    decided = [c for c in result.checks if c.verdict in (Verdict.HOLDS, Verdict.VIOLATED)]
    judged = held_raft_properties(decided)
    checks = {check.check: check for check in result.checks}
    for check, name in RAFT_PROPERTIES.items():
        if name not in judged:
            yield name, _why_undecided(checks[check]) if check in checks else _why_not_run(result)


def _why_undecided(check: CheckResult) -> str:
    lacking = {facts_of(reason).get("lacks") for reason in check.reasons}
    if any(facts_of(reason).get("undescribed") for reason in check.reasons):
        return "not all changes of the logs are described"
    for field, words in WITHOUT_FIELD.items():
        if field in lacking:
            return words
    if check.reasons:
        return "the recording shows too little (-v says what is missing)"
    return "the run has nothing to compare"


def _why_not_run(result: RunResult) -> str:
    """The rules about logs do not even start on a recording of elections."""
    is_chosen = any(name.startswith("raft.") for name in result.asked)
    return "other checks were chosen" if is_chosen or result.cuts else NO_ENTRIES


def _uncovered_snapshot_parts(result: RunResult) -> Iterator[tuple[str, str]]:
    held = _holding(result, "snapshot")
    if not _has_examined(held, "snapshots"):
        return
    parts = held_snapshot_parts(held)
    has_channel_states = any("channel states" in check.examined for check in held)
    if CUT not in parts:
        yield CUT, NO_MESSAGES
        yield CHANNELS, NO_MESSAGES
    elif CHANNELS not in parts and has_channel_states:
        yield CHANNELS, "no channel state can be compared with messages"
    elif CHANNELS not in parts:
        yield CHANNELS, "no channel states are logged"
    if TOTAL not in parts:
        yield TOTAL, "the expected sum or some amounts are not logged"


def _holding(result: RunResult, family: str) -> list[CheckResult]:
    own = (check for check in result.required if check.check.startswith(f"{family}."))
    return [check for check in own if check.verdict is Verdict.HOLDS]


def _has_examined(checks: Sequence[CheckResult], unit: str) -> bool:
    return any(check.examined.get(unit) for check in checks)
