"""Durability: every acknowledged update of a set, counter or queue is there in the end.

It does not matter how late it arrives.

Jepsen's workloads set-full, broadcast, g-set and g-counter promise this. Only final reads are
judged: those that are marked or follow the settling time, or else the one that began last. The
workload total-queue promises the same of a queue that is drained. `tracekit.checks.durability`
registers the check, and judges other objects.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property
from itertools import filterfalse
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, factorize, isin, order_by, union, unique
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import count, listed
from tracekit.checks.consistency.convergence.final_reads import find_final, has_marks
from tracekit.checks.consistency.examined import why_no_real_time, why_no_response
from tracekit.checks.consistency.findings import Broken, broken_by
from tracekit.checks.consistency.history import GIVE_SKEW, converging, either, history_of
from tracekit.checks.consistency.initial import assumed_empty
from tracekit.checks.consistency.subhistories import Subhistories, each_key, split_by_key
from tracekit.checks.consistency.tally import OUT_OF_RANGE
from tracekit.execution import Budget, Execution, Options
from tracekit.history.models import ABSENT, UNANSWERED, why_none
from tracekit.history.operations import BEGINNING, NEVER
from tracekit.results import CheckResult

MAX_SUMS = 100_000
"""If a counter has more possible sums than this, any number between the smallest and the largest is
accepted."""

# The budget steps charged for each final read, and for each element that is handled in Python.
STEPS_PER_READ = 2000
STEPS_PER_ELEMENT = 10

MAX_LISTED = 20
"""How many reasons are listed."""


def judge_converging(execution: Execution, options: Options) -> CheckResult:
    """Checks that every acknowledged update is present in the final reads."""
    history = execution.derive(history_of)
    if history.choice is None:
        return CheckResult(reasons=(history.undeclared or why_none(history.operations)[0],))
    subhistories = split_by_key(history)
    unclear = concat(subhistories.actions.malformed, subhistories.actions.lost)
    if len(unclear):
        some = count(len(unclear), "operation")
        first = history.event(unclear.min())
        why = f"{some} that the model {history.model.name} cannot read (first: {first})"
        return CheckResult(reasons=(Statement(Why.UNSUPPORTED, why),))
    if history.model.name == "bag":
        broken, result = _drains(subhistories)
    else:
        broken, result = _final_reads(subhistories, Budget(options.budget_s))
    if not broken and not result.reasons and (why_vacuous := _why_vacuous(subhistories)):
        result = replace(result, reasons=(why_vacuous,))
    budget = Budget(options.budget_s)
    return replace(
        result,
        violations=tuple(one.describe(budget) for one in broken[: options.listed]),
        violations_total=len(broken),
        rests_on=(history.choice.text, *result.rests_on, *assumed_empty(history.choice)),
    )


def _why_vacuous(subhistories: Subhistories) -> Statement | None:
    """The reason if no element could have been lost.

    A counter's final read can be wrong even without updates.
    """
    calls = subhistories.calls
    history = subhistories.history
    names = np.array(calls.functions)[calls.function]
    answered = calls.answered != UNANSWERED
    if history.model.name == "counter" or (answered & isin(names, ("add", "enqueue"))).any():
        return why_no_real_time(history.operations)
    if np.count_nonzero(answered & (calls.answered != ABSENT)) > 1:
        return None
    return why_no_response(
        history.operations, "no update was acknowledged, so none could have been lost"
    )


def _final_reads(subhistories: Subhistories, budget: Budget) -> tuple[list[Broken], CheckResult]:
    """Judges the final reads of sets or counters. Returns the violations apart from the result."""
    history = subhistories.history
    execution = history.execution
    is_marked = has_marks(execution.trace)
    trusts_last_read = not is_marked and converging(execution)
    broken: list[Broken] = []
    unread = []
    compared = 0
    skipped = 0
    depends_on_clocks = False
    for key, subhistory in each_key(subhistories):
        reads = _select_final_reads(subhistory, is_marked, trusts_last_read)
        if not len(reads):
            is_update = ~_are(subhistory, "read") & ~_are(subhistory, "contains")
            if (is_update & (subhistory.actions.end != NEVER)).any():
                unread.append(key)
            continue
        judge: _Counter | _Set
        if history.model.name == "counter":
            judge = _Counter(subhistory, budget)
        else:
            judge = _Set(subhistory, reads, budget)

        for read in reads.tolist():
            if budget.left < 0:
                skipped += 1
                continue
            budget.take(STEPS_PER_READ + len(subhistory.key))
            compared += 1
            violation = judge.violation(_allow_for_skew(subhistory, read), read)
            if violation is not None:
                broken.append(violation)
            elif history.skew is None and not depends_on_clocks:
                depends_on_clocks = judge.violation(subhistory, read) is not None

    reasons = []
    tried = []
    if skipped:
        why = f"{count(skipped, 'final read')} not checked: {budget.spent}"
        reasons.append(budget.spent.reworded(why))
        tried.append(f"--check consistency.durability --budget {max(10 * budget.seconds, 600):g}s")
    elif not compared:
        why = "no final read succeeded"
        reasons.append(
            Statement(Why.NOT_SETTLED, why).with_step(
                "read once more after all updates have propagated"
            )
        )
    elif unread:
        why = f"no final read of {subhistories.listed(unread)} succeeded"
        reasons.append(Statement(Why.NOT_SETTLED, why))
    if depends_on_clocks:
        why = (
            "a final read may have started before the update that it misses "
            f"({history.operations.real_time.text})"
        )
        reasons.append(Statement(Why.CLOCKS_DIFFER, why))
        tried.append(GIVE_SKEW)

    which = "those that are marked final" if is_marked else "those after the settling time"
    judged = "reads marked final" if is_marked else "reads after the settling time"
    if trusts_last_read and not execution.derive(find_final).any():
        which = "the read that started last"
        judged = "the last read"
    plain = f"only {judged} must see every write"
    rests_on = [Statement(Assumed.CONVENTION, f"final reads: {which}", plain=plain)]
    if history.operations.real_time.has_several_sources:
        rests_on.append(history.operations.real_time.text)
    return broken, CheckResult(
        examined={"final reads": compared} if compared else {},
        reasons=tuple(reasons),
        tried=tuple(tried),
        rests_on=tuple(rests_on),
    )


def _select_final_reads(subhistory: Subhistories, is_marked: bool, trusts_last_read: bool) -> Int64:
    """Returns the marked reads, or else the last settled read of each value.

    trusts_last_read: whether the read that started last is final if no other is.
    """
    actions = subhistory.actions
    results = subhistory.calls.answered
    reads = np.flatnonzero(_are(subhistory, "read") & (results != UNANSWERED))
    is_final = subhistory.history.execution.derive(find_final)[actions.operation]
    if is_marked:
        return reads[is_final[reads]]
    newest_first = reads[order_by(actions.start[reads])[::-1]]
    settled = newest_first[is_final[newest_first]]
    if trusts_last_read and not len(settled):
        return newest_first[:1]
    return np.sort(settled[np.unique(results[settled], return_index=True)[1]])


def _are(subhistories: Subhistories, name: str) -> Bool:
    """Which operations call a function."""
    calls = subhistories.calls
    return isin(calls.function, [n for n, f in enumerate(calls.functions) if f == name])


def _allow_for_skew(subhistories: Subhistories, entry: int) -> Subhistories:
    """Widens all other clients' operations by the skew, to compare them with one operation.

    Its own client's earlier operations precede it even within one tick of the clock.
    """
    actions = subhistories.actions
    history = subhistories.history
    operations = history.operations
    skew = history.skew
    chosen = actions.operation[entry]
    own = operations.process[actions.operation] == operations.process[chosen]
    seq = history.execution.trace.seq
    is_earlier = seq[operations.completion[actions.operation]] < seq[operations.row[chosen]]
    own_end = actions.end - (is_earlier & (actions.end == actions.start[entry]))
    start = BEGINNING if skew is None else np.maximum(actions.start, BEGINNING + skew) - skew
    end = NEVER if skew is None else np.minimum(actions.end, NEVER - skew) + skew
    return replace(
        subhistories,
        actions=replace(
            actions, start=np.where(own, actions.start, start), end=np.where(own, own_end, end)
        ),
    )


def _drains(subhistories: Subhistories) -> tuple[list[Broken], CheckResult]:
    outcomes = [one for _, part in each_key(subhistories) for one in _queue(part)]
    reasons = tuple(one for one in outcomes if isinstance(one, Statement))[:MAX_LISTED]
    examined = {"operations": len(unique(subhistories.actions.operation))}
    return [one for one in outcomes if isinstance(one, Broken)], CheckResult(
        examined=examined, reasons=reasons
    )


def _queue(subhistories: Subhistories) -> Iterator[Broken | Statement]:
    """Finds elements that were dequeued but never enqueued, or never dequeued.

    A statement is a reason for UNKNOWN.
    """
    calls = subhistories.calls
    functions = np.array(calls.functions)[calls.function]
    is_open = calls.answered == UNANSWERED
    is_enqueue = functions == "enqueue"
    is_dequeue = isin(functions, ("dequeue", "receive"))
    got_element = is_dequeue & ~is_open & (calls.answered != ABSENT)

    never_enqueued = got_element & ~isin(calls.answered, calls.given[is_enqueue])
    for entry in np.flatnonzero(never_enqueued).tolist():
        yield _describe_never_enqueued(subhistories, entry)

    missing = _find_undelivered(subhistories, is_enqueue & ~is_open, got_element)
    if not missing:
        return

    # An element is lost only if the queue was drained after it had been acknowledged.
    drain = _find_last_drain(subhistories, is_open)
    lost = []
    if drain is not None:
        ended = _allow_for_skew(subhistories, drain).actions.end
        lost = [entry for entry in missing if ended[entry] < subhistories.actions.start[drain]]

    # An open dequeue may have taken one element, and an open drain all of them.
    has_open_drain = (is_open & (functions == "drain")).any()
    excused = len(lost) if has_open_drain else int((is_dequeue & is_open).sum())

    elements = [calls.values.text(calls.given.item(entry)) for entry in lost or missing]
    clause = f"{count(len(elements), 'acknowledged element')} ({_some(elements)}) never came out"
    if drain is None or not lost:
        advice = "Nobody drained the queue afterward, so end the run with a `drain` call"
        yield Statement(Why.NOT_SETTLED, f"{clause}. {advice}")
    elif len(lost) <= excused:
        doubt = "A dequeue or a drain without a response may explain it"
        yield Statement(Why.AMBIGUOUS, f"{clause}. {doubt}")
    else:
        who = subhistories.history.client(subhistories.actions.operation[drain])
        text = f"{who} drained the queue, but {clause}."
        if excused:
            text += f" Dequeues without a response explain at most {excused}."
        facts = {"elements": elements[:100]}
        shown = [*lost[:4], drain]
        yield broken_by(subhistories, "lost-elements", text, shown, breaks=drain, facts=facts)


def _find_undelivered(subhistories: Subhistories, enqueues: Bool, dequeues: Bool) -> list[int]:
    """Returns the enqueues that no dequeue accounts for, in the order in which they ended."""
    calls = subhistories.calls
    deliveries = Counter(calls.answered[dequeues].tolist())
    undelivered = []
    for entry in sorted(np.flatnonzero(enqueues).tolist(), key=subhistories.actions.end.item):
        element = calls.given.item(entry)
        deliveries[element] -= 1
        if deliveries[element] < 0:
            undelivered.append(entry)
    return undelivered


def _find_last_drain(subhistories: Subhistories, is_open: Bool) -> int | None:
    """Returns the completed drain that started last, if there is one."""
    actions = subhistories.actions
    f = subhistories.history.operations.f
    assert f is not None, "the check needs the column"
    is_drain = f.array[actions.operation] == f.code("drain")
    drains: list[int] = np.flatnonzero(is_drain & ~is_open).tolist()
    return max(drains, key=actions.start.item, default=None)


def _describe_never_enqueued(subhistories: Subhistories, entry: int) -> Broken:
    calls = subhistories.calls
    who = subhistories.history.client(subhistories.actions.operation[entry])
    element = calls.values.text(int(calls.answered[entry]))
    text = f"{who} dequeued {element}, but nobody had enqueued it."
    return broken_by(subhistories, "never-inserted", text, [entry])


def _some(texts: list[str]) -> str:
    return listed(texts if len(texts) < 5 else [*texts[:4], f"{len(texts) - 4} more"])


class _Set:
    """Judges the final reads of one set.

    Attributes
    ----------
    reads: the final reads.
    added: the first operation that added each element, unless some operation removes it.
    """

    def __init__(self, subhistories: Subhistories, reads: Int64, budget: Budget) -> None:
        self.subhistories = subhistories
        self.reads = reads
        self.budget = budget
        calls = subhistories.calls
        removed = set(calls.given[_are(subhistories, "remove")].tolist())
        adds = np.flatnonzero(_are(subhistories, "add"))[::-1]
        pairs = zip(calls.given[adds].tolist(), adds.tolist(), strict=True)
        self.added = {
            calls.values.text(code): entry for code, entry in pairs if code not in removed
        }
        self._absent: dict[int, list[str]] = {}

    def absent_from(self, read: int) -> list[str]:
        """The added elements that a read lacks. Reads with the same result share the work."""
        calls = self.subhistories.calls
        code = int(calls.answered[read])
        if code not in self._absent:
            self.budget.take(STEPS_PER_ELEMENT * len(self.added))
            self._absent[code] = list(
                filterfalse(set(calls.values.members(code)).__contains__, self.added)
            )
        return self._absent[code]

    @cached_property
    def readers(self) -> dict[str, Int64]:
        """For each element that some final read lacks, the reads that returned it.

        Each read is parsed once.
        """
        calls = self.subhistories.calls
        readers = defaultdict[str, list[int]](list)
        absent = set[str]().union(*map(self.absent_from, self.reads.tolist()))
        is_answered_read = _are(self.subhistories, "read") & (calls.answered != UNANSWERED)
        for read in np.flatnonzero(is_answered_read).tolist():
            for element in absent.intersection(calls.values.members(int(calls.answered[read]))):
                readers[element].append(read)
        return {element: np.array(reads) for element, reads in readers.items()}

    def last_seen(self, element: str, chosen: Bool) -> list[int]:
        """The last of the chosen operations that is a read of an absent element, if any."""
        if element not in self.readers:
            return []
        reads = self.readers[element]
        self.budget.take(10 * STEPS_PER_ELEMENT + len(reads) // 10)
        last: list[int] = reads[chosen[reads]][-1:].tolist()
        return last

    def violation(self, subhistories: Subhistories, read: int) -> Broken | None:
        """The violation if a read lacks an element that was acknowledged or read before it began.

        subhistories: the set's operations, with the times to go by.
        """
        actions = subhistories.actions
        history = subhistories.history
        absent = self.absent_from(read)
        if not absent:
            return None

        before = actions.end < actions.start[read]
        self.budget.take(STEPS_PER_ELEMENT * len(absent))
        lost = [text for text in absent if before[self.added[text]] or self.last_seen(text, before)]
        if not lost:
            return None

        who = history.who(actions.operation[read])
        where = subhistories.name(0)
        how = f"had been {'acknowledged' if before[self.added[lost[0]]] else 'read earlier'}"
        which = _some(lost)
        if len(lost) == 1:
            clause = f"{which}, which {how}"
        else:
            clause = f"{len(lost)} elements that {how}: {which}"

        text = f"{who} read {where} without {clause}."
        core = {
            entry
            for text in lost[:4]
            for entry in (self.added[text], *self.last_seen(text, before))
        }
        facts = {"elements": lost[:100]}
        return broken_by(
            subhistories, "lost-elements", text, {*core, read}, breaks=read, facts=facts
        )


class _Counter:
    """Judges the final reads of one counter.

    Attributes
    ----------
    by: what each operation adds.
    """

    def __init__(self, subhistories: Subhistories, budget: Budget) -> None:
        calls = subhistories.calls
        declared = subhistories.history.choice_or_default.initial
        codes, code_index = factorize(calls.given)
        amounts = np.array(
            [1 if code == ABSENT else calls.values.value(code) for code in codes.tolist()], np.int64
        )
        sign = np.where(_are(subhistories, "decrement"), -1, ~_are(subhistories, "read"))
        self.by = amounts[code_index] * sign
        self.initial = 0 if declared in (None, "any") else int(str(declared))
        self.budget = budget

    def subset_sums(self, amounts: Int64) -> Int64 | None:
        """The sums of all subsets, ascending; None if there are `MAX_SUMS` or more."""
        sums = np.zeros(1, np.int64)
        for amount, copies in Counter(amounts[amounts != 0].tolist()).items():
            # Some of the bundles of 1, 2, 4, ... copies and the remainder make up any number of
            # copies.
            bundle = 1
            while copies:
                bundle = min(bundle, copies)
                self.budget.take(STEPS_PER_READ // 10 + len(sums))
                sums = union(sums, sums + bundle * amount)
                if len(sums) >= MAX_SUMS:
                    return None
                copies = copies - bundle
                bundle = 2 * bundle
        return sums

    def violation(self, subhistories: Subhistories, read: int) -> Broken | None:
        """The violation if no subset of the pending updates explains what a read returned.

        subhistories: the counter's operations, with the times to go by.
        """
        actions = subhistories.actions
        calls = subhistories.calls
        response: Any = calls.values.value(int(calls.answered[read]))
        is_done = actions.end < actions.start[read]
        is_pending = ~is_done & (actions.start <= actions.end[read])
        total = int(self.by[is_done].sum()) + self.initial

        if response is None:
            updates = np.flatnonzero(is_done & ~_are(subhistories, "read"))
            if not len(updates) and not self.initial:
                return None  # The counter may not exist before its first update.
            expected = str(total)
        else:
            updates = np.flatnonzero(is_done & (self.by != 0))
            expected = self._describe_other_totals(response, total, self.by[is_pending])
            if not expected:
                return None

        did = subhistories.history.did(actions.operation[read])
        text = f"{did}, but the acknowledged updates add up to {expected}."
        shown = [*updates[-3:].tolist(), read]
        change = (response or 0) - self.initial
        is_in_range = np.minimum(self.by, 0).sum() <= change <= np.maximum(self.by, 0).sum()
        facts = {} if is_in_range else {OUT_OF_RANGE: True}
        return broken_by(subhistories, "lost-updates", text, shown, breaks=read, facts=facts)

    def _describe_other_totals(self, response: Any, total: int, pending: Int64) -> str:
        """Lists the totals that the pending updates allow. It is empty if the response is one."""
        sums = self.subset_sums(pending)
        if sums is None:  # There are too many, so only their range is checked.
            low = total + int(np.minimum(pending, 0).sum())
            high = total + int(np.maximum(pending, 0).sum())
            return "" if low <= response <= high else f"{low} to {high}"
        if response - total in sums:
            return ""
        return either([str(total + extra) for extra in sums.tolist()])
