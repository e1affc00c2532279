"""The rule that a replica executes each request once, in the order of sequence numbers."""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, unique
from tracekit.base.statements import Statement, Why
from tracekit.checks.pbft.messages import INSTALLS, Messages, Pbft
from tracekit.checks.rules.answers import MAYBE, answer
from tracekit.checks.rules.gaps import logging_of
from tracekit.checks.rules.rule import Finding, every, rule
from tracekit.execution import Execution
from tracekit.results import Violation
from tracekit.trace.schema import Kind


def _applies(execution: Execution) -> bool:
    """A trace that records its state machines leaves this to ``smr.prefix``."""
    trace = execution.trace.whole
    return "pbft.execute" in trace.names and (
        logging_of(trace).has_templates or "smr.command" not in trace
    )


@rule(
    Pbft,
    "pbft.execution-order",
    "executed request",
    method="each request executed, against the replica's earlier ones",
    applies=_applies,
    reads=(),
)
def execution_order(p: Pbft) -> Finding:
    """An honest replica executes each request once, in the order of sequence numbers."""
    lines = p.lines("pbft.execute")
    lines = lines[p.honest[lines.process]]
    # After a restart or a state transfer, a replica may resume anywhere, like a new process.
    starts_afresh = p.first | _resumes(p)
    lines = replace(lines, process=np.cumsum(starts_afresh, dtype=np.int64)[lines.at])
    finding = _judge_numbered(p, lines[lines.sequence >= 0])
    return replace(finding, reasons=_doubt_unnumbered(p, lines[lines.sequence < 0]))


def _resumes(p: Pbft) -> Bool:
    return p.kind(Kind.CRASH, Kind.RESTART) | p.named(*INSTALLS)


def _judge_numbered(p: Pbft, executed: Messages) -> Finding:
    has_previous = np.diff(executed.process, prepend=-1) == 0
    rank = np.searchsorted(unique(executed.sequence), executed.sequence)
    floor = executed.process * len(executed)
    highest = np.roll(np.maximum.accumulate(floor + rank) - floor, 1)
    is_repeat = ~isin(executed.at, executed.first("process", "sequence", "digest").at)
    is_late = has_previous & (rank < highest)
    # A number that nobody executes belongs to a null request.
    skips = has_previous & (rank > highest + 1) & p.logging.is_free_form
    if p.logging.is_free_form and p.gaps.declared_complete:  # Otherwise its log may begin late.
        resumes = p.running_max(_resumes(p).astype(np.int64))
        skips |= ~has_previous & (rank > 0) & (resumes[executed.at] == 0)

    shows_restarts = (p.kind(Kind.RESTART) & ~p.first).any()
    is_proven = np.where(skips, p.named(*INSTALLS).any(), shows_restarts) | p.gaps.declared_complete
    may_be_batch = is_repeat & ~is_late & _may_be_batch(executed, rank, has_previous)
    is_fine = ~(is_repeat | is_late | skips)
    answers = answer(is_fine, known=is_fine | (is_proven & ~may_be_batch))

    def describe(case: int) -> Violation:
        return _describe(p, executed, case)

    why = None
    if (answers == MAYBE).any():
        case = int((answers == MAYBE).argmax())
        doubt = "it may have restarted or fetched a state (`restart`, `install-state`)"
        if may_be_batch[case]:
            doubt = "these may be the requests of one batch (if not, add digest={sequence})"
        sentence = f"{describe(case).summary} But {doubt}."
        why = Statement(Why.EVENTS_MISSING, sentence, excusable=False)
    return every(executed, answers, describe, why, examined=int((has_previous | skips).sum()))


def _may_be_batch(executed: Messages, rank: Int64, has_previous: Bool) -> Bool:
    """Which lines may be one of several for a batch, as no replica got by with a single line."""
    advances = has_previous & (rank > np.roll(rank, 1))
    is_single = (advances | ~has_previous) & np.roll(advances, -1)
    slots = executed.per("process", "sequence")
    batches = slots.where(slots.differ("digest")).facts
    is_unclear: Bool = (executed.digest < 0) | executed.among(batches, "sequence")
    return is_unclear & ~isin(rank, rank[is_single])


def _doubt_unnumbered(p: Pbft, executed: Messages) -> tuple[Statement, ...]:
    """A reason if a request without a sequence number is repeated."""
    executed = executed[executed.digest >= 0]
    repeats = executed[~isin(executed.at, executed.first("process", "digest").at)]
    if not len(repeats):
        return ()
    at = repeats.at[0]
    sentence = (
        f"{p.name(at)} executed {p.text_of(repeats.digest[0])} again at {p.place(at)}. "
        "Only a sequence number would show whether that was a new request."
    )
    return (Statement(Why.AMBIGUOUS, sentence),)


def _describe(p: Pbft, executed: Messages, case: int) -> Violation:
    at = executed.at[case]
    sequence = executed.sequence[case]
    earlier = executed[:case][executed.process[:case] == executed.process[case]]
    highest = earlier.sequence.max(initial=-1)
    evidence = earlier.at[earlier.sequence == highest][:1]
    if sequence in earlier.sequence:
        anomaly = "sequence-executed-twice"
        fault = "again"
        evidence = earlier.at[earlier.sequence == sequence][:1]
    elif sequence < highest:
        anomaly = "executed-out-of-order"
        fault = f"after {highest}"
    else:
        skipped = executed[executed.sequence > highest].by("sequence")
        anomaly = "executed-out-of-order"
        fault = f"without {skipped.sequence[0]}"
    return p.violation(
        anomaly,
        f"{p.name(at)} executed sequence number {sequence} {fault}. "
        "Requests must be executed in order, each once.",
        [(event, p.text(event)) for event in (*evidence, at)],
        facts={"replica": p.name(at), "sequence": sequence},
    )
