"""Says what to do about checks that are UNKNOWN. There is always a step:

- An instruction inside a reason moves from there to the steps.
- The check's own advice follows. `forks.py` words the choice between two readings of a guess.
- If there is neither, the step is what usually helps with that kind of reason and that check.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence

from tracekit.analysis.verdicts.doubts import SUSPECTED, fork_of
from tracekit.base.statements import Why, code_of
from tracekit.report.forks import offer_readings
from tracekit.results import CheckResult

EXPLAIN = "tracekit explain "
CALLS = "the start and the end of every call, with its arguments and its result"
TO_LOG = {
    "atomic-commit": "every participant's vote and decision, with the transaction",
    "broadcast": "every broadcast and delivery on every process, with the message's id",
    "channel": "the send and the receipt of every message, and pass the logs of all processes",
    "clock": "every event that advances a clock, and let all events of a kind tick alike",
    "consensus": "every process's proposal and decision",
    "dht": "every join, departure and lookup, and each change of a node's successor",
    "isolation": "every transaction's reads, writes and outcome",
    "lock": "every request, grant and release, with the lock's name",
    "monitor": "every event that the monitor looks for, and the messages between them",
    "paxos": "every promise and acceptance on every acceptor, with its ballot",
    "pbft": "every protocol message that each replica sends and receives",
    "progress": "a longer run, so that slow work has time to finish",
    "raft": "every change of term, role, vote, log and commit index, on every server",
    "raft.commit-quorum": "every entry that each server stores, and pass all servers' logs",
    "raft.leader-quorum": "every vote where it is granted, with the candidate and the term",
    "raft.snapshot-safety": "each server's commit index before it takes a snapshot",
    "rule": "the id in the lines of every step, or choose a --per that finds it",
    "smr": "every command that each replica applies, with its index",
    "snapshot": "every recorded state, marker and message, on every process",
    **dict.fromkeys(("consistency", "session", "theory"), CALLS),
}
"""By check or family, what a complete recording has."""
STEPS: Mapping[str, str] = {
    Why.FIELD_MISSING: "log the missing field; if your lines have it, mark it in a --line template",
    Why.INPUT_SKIPPED: "repair the skipped lines, or record the run again (-v lists them)",
    Why.CONTRADICTORY: "record the run again, once the code that logs those events is fixed",
    Why.ORDER_UNKNOWN: "log times from one clock, or the ids of the messages between the processes",
    Why.CLOCKS_DIFFER: "--skew DURATION, with the most by which the clocks can differ",
    Why.NOT_SETTLED: "log a longer run, which goes on after the last fault and the last request",
    Why.UNDECLARED: "declare that under `assume` in tracekit.toml (tracekit explain configuration)",
    Why.BUDGET: "raise --budget",
    Why.MEMORY: "raise --max-memory",
    Why.OTHER_PART: "raise --max-memory, so that the run is checked in one part",
    Why.INTERRUPTED: "run the command again, and let it finish",
    Why.UNSUPPORTED: "choose other checks with --check (tracekit list checks)",
    Why.UNKNOWN_CLAIM: "upgrade tracekit, or choose the checks with --check",
}
"""For the other kinds of reason, the step is to log more."""

LOST_LINES = r"the log has lost|\(gaps in seq\)"
_VERB = (
    r"(?:if [^,.;]*, )?"
    r"(?:add|check|choose|declare|describe|give|log|pass|raise|read once more|record|write) "
)
INSTRUCTIONS = (
    rf"(?i)[;.] (?P<step>{_VERB}.*?)\.?$",
    rf" \((?P<step>{_VERB}[^()]*)\)",
)
MISSPELLED = r"""(?P<typed>["`][^"`]+["`])(?:; | \()did you mean (?P<meant>["`][^"`]+["`])"""


def split_instruction(reason: str) -> tuple[str, str]:
    """Splits a reason into what is wrong and what to do about it, which may be empty.

    ``no read succeeded; read once more`` is such a reason.
    """
    if code_of(reason) is Why.INPUT_SKIPPED or fork_of(reason) or reason.startswith(SUSPECTED):
        return reason, ""  # These quote the log, which may say anything.
    if match := re.search(MISSPELLED, reason):
        return reason, f"replace {match['typed']} with {match['meant']}"
    for pattern in INSTRUCTIONS:
        match = re.search(pattern, reason)
        is_in_value = match is not None and reason.count('"', 0, match.start()) % 2 == 1
        if match and not is_in_value:
            step = match["step"]
            full_stop = "." if match[0].startswith(".") else ""
            rest = reason[: match.start()] + full_stop + reason[match.end() :]
            return rest, step[0].lower() + step[1:]
    return reason, ""


def next_steps(checks: Sequence[CheckResult], templates: Sequence[str] = ()) -> list[str]:
    """Returns what to try for some related checks.

    templates: the ``--line`` options that read the log.
    """
    steps = _merge_steps(check.tried for check in checks)
    reasons = [reason for check in checks for reason in check.reasons]
    offered: set[str] = set()
    for fork in filter(None, map(fork_of, reasons)):
        if fork.steps[-1] in steps:
            steps[steps.index(fork.steps[-1])] = offer_readings(fork, checks, templates)
            offered.update(fork.steps[:-1])
    steps = [step for step in steps if step not in offered]

    instructions = filter(None, (split_instruction(reason)[1] for reason in reasons))
    steps = list(dict.fromkeys([*instructions, *steps]))
    actions = [step for step in steps if not step.startswith(EXPLAIN)]
    return actions or [_usual_step(checks[0])]


def _usual_step(check: CheckResult) -> str:
    reason = next(iter(check.reasons), "")
    if re.search(LOST_LINES, reason):
        return "record the run again, with a logger that drops no lines"
    if step := STEPS.get(code_of(reason)):
        return step
    family = check.check.partition(".")[0]
    if what := TO_LOG.get(check.check) or TO_LOG.get(family):
        return f"log {what}"
    return f"log what the check needs ({EXPLAIN}{check.check})"


def _merge_steps(advice: Iterable[Sequence[str]]) -> list[str]:
    """Lists each step once, before those that follow it in its own check's advice."""
    merged: list[str] = []
    for steps in advice:
        position = len(merged)
        for step in reversed(steps):
            if step in merged:
                position = merged.index(step)
            else:
                merged.insert(position, step)
    return merged
