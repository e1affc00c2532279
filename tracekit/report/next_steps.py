"""Says what to do about checks that are UNKNOWN. There is always a step:

- A reason's own step comes first.
- The check's advice follows. `forks.py` words the choice between two readings of a guess.
- If there is neither, the step is what helps with the first reason's key, or else with its code.
"""

from collections.abc import Iterable, Mapping, Sequence

from tracekit.analysis.verdicts.doubts import fork_of
from tracekit.base.statements import Key, Statement, Why, code_of, facts_of, key_of, plain_of
from tracekit.report.forks import offer_readings
from tracekit.results import CheckResult
from tracekit.trace.provenance.accounts import Account, original_accounts

EXPLAIN = "tracekit explain "
LOG_IDS = "log the messages between the processes, with an id at both ends"
BY_LINES = "; or, if the lines are in the order of the events, add --order lines"
CALLS = "the start and the end of every call, with its arguments and its result"
TO_LOG = {
    "atomic-commit": "every participant's vote and decision, with the transaction",
    "broadcast": "every broadcast and delivery on every process, with the message's id",
    "channel": "the send and the receipt of every message, and pass the logs of all processes",
    "clock": "every event that advances a clock",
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
"""By check or family, what a complete recording has. It helps only if events are missing."""
STEPS: Mapping[str, str] = {
    Key.FILTERED: "analyze the table before it is filtered",
    Key.LOST_LINES: "record the run again, with a logger that drops no lines",
    Key.NOT_DECLARED_COMPLETE: "--complete, if the files contain every event of the run",
    Key.NEEDS_TIMES: "log the time of each event, from one clock",
    Key.NEEDS_MESSAGES: LOG_IDS + "{by_lines}",
    Key.NEEDS_FINER_TIMES: "log times from one clock that are fine enough to order the two{by_lines}",
    Why.FIELD_MISSING: "log what is missing ({page})",
    Why.AMBIGUOUS: "log more about those events ({page})",
    Why.NOTHING_EXAMINED: "record a run that gives this check something to judge ({page})",
    Why.INPUT_SKIPPED: "repair the skipped lines, or record the run again (-v lists them)",
    Why.CONTRADICTORY: "record the run again, once the code that logs those events is fixed",
    Why.ORDER_UNKNOWN: LOG_IDS,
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
"""By key or code. For missing events, see `TO_LOG`."""


def next_steps(checks: Sequence[CheckResult], accounts: Sequence[Account] = ()) -> list[str]:
    """Returns what to try for some related checks.

    accounts: how the input was read.
    """
    steps = _merge_steps(check.tried for check in checks)
    reasons = [reason for check in checks for reason in check.reasons]
    offered: set[str] = set()
    for fork in filter(None, map(fork_of, reasons)):
        if fork.steps[-1] in steps:
            steps[steps.index(fork.steps[-1])] = offer_readings(fork, checks)
            offered.update(fork.steps[:-1])
    steps = [step for step in steps if step not in offered]

    steps = list(dict.fromkeys([*own_steps(reasons), *map(plain_of, steps)]))
    actions = [step for step in steps if not step.startswith(EXPLAIN)]
    return actions or [_usual_step(checks[0], accounts)]


def own_steps(reasons: Iterable[str]) -> list[str]:
    """Returns the steps that some reasons name themselves."""
    return [step for reason in reasons if (step := facts_of(reason).get("step"))]


def _usual_step(check: CheckResult, accounts: Sequence[Account]) -> str:
    reason = next(iter(check.reasons), Statement(Why.NOTHING_EXAMINED, ""))
    if code_of(reason) == Why.FIELD_MISSING and any(one.templates for one in accounts):
        return "log the missing field; if your lines have it, mark it in a --line template"
    page = f"{EXPLAIN}{check.check} says what it needs"
    if step := STEPS.get(key_of(reason)) or STEPS.get(code_of(reason)):
        is_one_log = len(original_accounts(accounts)) == 1
        return step.format(page=page, by_lines=BY_LINES if is_one_log else "")
    what = TO_LOG.get(check.check) or TO_LOG.get(check.check.partition(".")[0])
    return f"log {what}" if what else f"log the missing events ({page})"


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
