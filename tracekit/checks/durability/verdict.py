"""Gives one verdict on all acknowledged writes of a run, with one lost write as proof."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from tracekit.base.arrays import isin, unique
from tracekit.base.statements import Assumed, Key, Statement, Why, has_code
from tracekit.base.words import count, duration, shorten
from tracekit.checks.consistency.caveats import add_caveats
from tracekit.checks.consistency.client_check import CALLS
from tracekit.checks.consistency.convergence.final_reads import SETTLE
from tracekit.checks.consistency.corrected_clocks import judge_with_corrected_clocks
from tracekit.checks.consistency.doubts import ALWAYS, doubts_of, excuse_violations
from tracekit.checks.consistency.history import BEFORE, GIVE_SKEW, History, history_of
from tracekit.checks.consistency.tally import ACKNOWLEDGED, LOST_WRITES, describe_tally
from tracekit.checks.durability.accesses import Sort
from tracekit.checks.durability.losses import Losses, find_losses, find_weak_models
from tracekit.checks.durability.marks import FINAL
from tracekit.checks.rules import witness
from tracekit.checks.rules.gaps import Gaps
from tracekit.checks.rules.incomplete import account_for_events
from tracekit.execution import Execution, Options
from tracekit.history.operations import ABANDONED
from tracekit.results import CheckResult, Verdict, Violation

VERBS = {
    Sort.LIST: ("appends", "appended", "to"),
    Sort.REGISTER: ("writes", "wrote", "to"),
    Sort.QUEUE: ("enqueues", "enqueued", "in"),
}
OVERWRITTEN = Statement(
    Assumed.CONVENTION, "durability: a write that may have been overwritten does not count as lost"
)
MAX_VALUE_WIDTH = 40
READ_AGAIN = "read every key once more, after all writes have finished and the system has recovered"
GIVE_SETTLE = "record with --settle, and give it the time that the replicas need to catch up"


def judge_writes(execution: Execution, options: Options) -> CheckResult:
    """Checks that some final read accounts for each acknowledged write."""
    if (
        FINAL in execution.trace
        and execution.trace.columns[FINAL].filled.any()
        and (why := execution.unusable(FINAL))
    ):
        return CheckResult(reasons=(Statement(Why.FIELD_MISSING, why),))
    result = _judge(execution, options)
    if result.verdict is Verdict.UNKNOWN and has_code(result.reasons, Why.CLOCKS_DIFFER):
        result = judge_with_corrected_clocks(execution, options, result, _judge)
    return account_for_events(execution, CALLS, add_caveats(execution, result))


def _judge(execution: Execution, options: Options) -> CheckResult:
    history = execution.derive(history_of)
    all_losses, unreadable = execution.derive(find_losses)
    doubts = execution.derive(doubts_of)
    acknowledged = sum(losses.acknowledged for losses in all_losses)
    unjudged = tuple(_why_unjudged(history, all_losses))
    advice = {Why.NOT_SETTLED: READ_AGAIN, Why.CLOCKS_DIFFER: GIVE_SKEW}
    if find_weak_models(execution) and any(losses.undue for losses in all_losses):
        advice[Why.NOT_SETTLED] = GIVE_SETTLE
    rests_on = [history.choice.text] if history.choice else []
    if any(losses.acknowledged for losses in all_losses if losses.objects.sort is Sort.REGISTER):
        rests_on.append(OVERWRITTEN)
    result = CheckResult(
        examined={ACKNOWLEDGED: acknowledged},
        applicable=acknowledged > 0,
        reasons=(*unjudged, *unreadable),
        tried=tuple(step for code, step in advice.items() if has_code(unjudged, code)),
        rests_on=(*rests_on, history.operations.real_time.text),
    )
    if not any(losses.lost for losses in all_losses):
        return replace(result, reasons=(*result.reasons, *doubts.reasons))

    violation = _build_violation(history, all_losses, are_all_judged=not unjudged)
    result = replace(result, violations=(violation,), violations_total=1)
    # Any gap may hide the final read that has the writes. So, unlike with other checks, no prefix
    # proves a loss.
    gaps = doubts.missing or tuple((why, ALWAYS) for why in _why_uncertain(execution, unreadable))
    if not gaps and _may_be_cut_short(execution):
        gaps = ((Statement(Why.EVENTS_MISSING, "the file is not marked complete"), ALWAYS),)
        doubts = replace(doubts, unclosed=True)
    return excuse_violations(result, replace(doubts, missing=gaps)) if gaps else result


def _may_be_cut_short(execution: Execution) -> bool:
    trace = execution.trace
    clients = {trace.processes[code] for code in unique(execution.operations.process)}
    return not execution.derive(Gaps).marked_complete and not clients <= trace.closed


def _why_uncertain(execution: Execution, unreadable: Sequence[Statement]) -> Iterator[Statement]:
    """Yields what may hide a response, or put it in the wrong place."""
    operations = execution.operations
    if unreadable or execution.derive(doubts_of).reasons:
        yield Statement(Why.UNSUPPORTED, "some operations cannot be read")
    if ABANDONED in operations.problems:
        yield Statement(Why.AMBIGUOUS, "a response may belong to an earlier call of its client")
    if operations.real_time.is_unknown:
        yield Statement(Why.ORDER_UNKNOWN, "the logs have no timestamps", key=Key.NEEDS_TIMES)
    gaps = execution.derive(Gaps)
    with_gaps = execution.trace.process[gaps.rows_after_gap]
    clients = with_gaps[isin(with_gaps, operations.process)]
    if len(clients) and (why := gaps.in_seq(clients)):
        yield why


def _why_unjudged(history: History, all_losses: Sequence[Losses]) -> Iterator[Statement]:
    def some(number: int) -> str:
        bound = "at least " if history.execution.trace.outline else ""
        return bound + count(number, "acknowledged write")

    if unread := sum(losses.unread for losses in all_losses):
        is_queue = all_losses[0].objects.sort is Sort.QUEUE
        if is_queue:
            where = "a queue that no final dequeue found empty"
        else:
            where = "a key without a successful final read"
        yield Statement(Why.NOT_SETTLED, f"{some(unread)} went to {where}")
    if undue := sum(losses.undue for losses in all_losses):
        code = Why.NOT_SETTLED if history.skew == 0 else Why.CLOCKS_DIFFER
        if find_weak_models(history.execution):
            sentence = f"a replica lacks {some(undue)}, but may not have had the time to catch up"
        else:
            sentence = (
                f"the final reads lack {some(undue)}, "
                "but may have started before the acknowledgment"
            )
        yield Statement(code, sentence)
    if obscured := sum(losses.obscured for losses in all_losses):
        yield Statement(
            Why.AMBIGUOUS,
            f"{some(obscured)} went to a key whose final value no recorded write explains",
        )


def _build_violation(
    history: History, all_losses: Sequence[Losses], are_all_judged: bool
) -> Violation:
    lost = sum(losses.lost for losses in all_losses)
    acknowledged = sum(losses.acknowledged for losses in all_losses)
    is_exact = are_all_judged and all(losses.is_exact for losses in all_losses)
    proof = _Proof(history, next(losses for losses in all_losses if losses.lost))
    if history.execution.excerpt is None:
        summary = f"{describe_tally(lost, acknowledged, is_exact)} {proof.describe()}"
    else:  # Its counts are not those of the run.
        summary = f"An acknowledged write to {proof.place} was lost."
    steps = proof.list_steps()
    ties = [(steps[at][0], steps[at + 1][0], BEFORE) for at in range(len(steps) - 1)]
    facts = {"lost": lost, "acknowledged": acknowledged, "exact": is_exact, "key": proof.place}
    return witness.violation(history.execution, LOST_WRITES, summary, steps, facts=facts, ties=ties)


class _Proof:
    """The first suspect that was acknowledged, and a final read that lacks it."""

    def __init__(self, history: History, losses: Losses) -> None:
        self.history = history
        self.objects = losses.objects
        end = history.operations.end
        first = end[losses.suspects.at].argmin()
        write = losses.suspects[first]
        self.write = int(write.at)
        self.key = int(write.key)
        self.value = int(write.value)
        self.place = self.objects.name_key(self.key)
        self.writes = self.objects.writes[self.objects.writes.key == self.key]
        reads = self.objects.final_reads[self.objects.final_reads.key == self.key]
        self.read = reads[end[reads.at].argmax()]
        self.settle_ns = None
        if losses.stale_reads is not None:
            self.read = losses.stale_reads[first]
            self.settle_ns = history.execution.trace.run.bounds.get(SETTLE)

    def describe(self) -> str:
        """Says why the write counts as lost."""
        _, verb, preposition = VERBS[self.objects.sort]
        did = (
            f"{self.history.who(self.write)} {verb} {self._name(self.value)} {preposition} "
            f"{self.place}"
        )
        if self.settle_ns is not None:
            return (
                f"{did}, but a replica still had an older state after the settling time of "
                f"{duration(self.settle_ns)}. The write never reached it, or it lost the write."
            )
        if self.objects.sort is Sort.REGISTER:
            return f"{did}, but every final read found an older state."

        is_repeated = (self.writes.value == self.value).sum() > 1
        often = f" as often as it was {verb}" if is_repeated else ""
        if self.objects.unanswered is None:
            return f"{did}, but no final read returned it{often}."
        sentence = f"{did}, but no dequeue returned it{often}, and the queue ended up empty."
        if unanswered := int((self.objects.unanswered.key == self.key).sum()):
            sentence += (
                f" {count(unanswered, 'dequeue')} without a response cannot have taken all missing "
                "elements."
            )
        return sentence

    def list_steps(self) -> list[tuple[int, str]]:
        """Returns the row and the text of each step.

        A register's begin with the write of the older value.
        """
        result = int(self.read.value)
        steps = []
        sources = self.writes.at[self.writes.value == result]
        if self.objects.sort is Sort.REGISTER and len(sources):
            source = sources[self.history.operations.end[sources].argmax()]
            steps.append((int(source), self._describe_write(result)))
        steps.append((self.write, self._describe_write(self.value)))
        verb = "dequeues" if self.objects.sort is Sort.QUEUE else "reads"
        steps.append((int(self.read.at), f"{verb} {self._name(result)} from {self.place} (final)"))
        return [(self.history.row(operation, completed=True), text) for operation, text in steps]

    def _describe_write(self, value: int) -> str:
        verb, _, preposition = VERBS[self.objects.sort]
        return f"{verb} {self._name(value)} {preposition} {self.place}"

    def _name(self, value: int) -> str:
        return shorten(self.objects.name_value(value), MAX_VALUE_WIDTH)
