"""Sets and counters whose replicas converge: what was acknowledged is there in the end, however late it came.

That is what Jepsen's workloads set-full, broadcast, g-set and g-counter promise. The last reads count: those that the
recording calls final, else the one that began last. The workload total-queue promises it of a queue that is drained.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import numpy as np

from tracekit.base.arrays import isin, order_by, unique
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import count, listed
from tracekit.consistency.cells import Cells, alone, cells_of
from tracekit.consistency.doubts import client_check
from tracekit.consistency.findings import Broken, broken_by
from tracekit.consistency.history import GIVE_SKEW, either, history_of
from tracekit.execution import Budget, Execution, Options
from tracekit.history.canonical import json_text
from tracekit.history.models import ABSENT, UNANSWERED, why_none
from tracekit.history.operations import BEGINNING, NEVER
from tracekit.results import CheckResult
from tracekit.trace.columns import Column

FINAL = "final?"
"""The field of reads that were made when everything should have arrived."""

MOST_SUMS = 100_000
"""Where a counter may have more sums than these, any between the least and the largest is taken for one."""

LISTED = 20
"""How many violations are put into words."""


def converging(execution: Execution) -> bool:
    """Whether clients used a set or a counter that need only converge, as the recording or the workload says."""
    if execution.workload:
        return execution.workload.promises == "consistency.durability"
    f, final = execution.trace.get("f"), execution.trace.get(FINAL)
    if final is None and (f is None or f.texts is None or "broadcast" not in f.texts.to_pylist()):
        return False
    choice = execution.derive(history_of).choice
    return choice is not None and choice.model.name in ("set", "counter")


@client_check("consistency.durability", converging, columns=("f", "value"))
def durability(execution: Execution, options: Options) -> CheckResult:
    """What was acknowledged is in the last reads."""
    history = execution.derive(history_of)
    if history.choice is None:
        return CheckResult(reasons=(history.undeclared or why_none(history.operations)[0],))
    cells = cells_of(history)
    if len(unclear := np.append(cells.actions.malformed, cells.actions.lost)):
        some, first = count(len(unclear), "operation"), history.event(unclear.min())
        why = f"{some} that the model {history.model.name} cannot read (first: {first})"
        return CheckResult(reasons=(Statement(Why.UNSUPPORTED, why),))
    broken, found = _drains(cells) if history.model.name == "bag" else _final_reads(cells, execution.trace.get(FINAL))
    budget = Budget(options.budget_s)
    return replace(
        found,
        violations=tuple(one.describe(budget) for one in broken[: options.listed]),
        violations_total=len(broken),
        rests_on=(history.choice.text, *found.rests_on),
    )


def _final_reads(cells: Cells, final: Column | None) -> tuple[list[Broken], CheckResult]:
    history = cells.history
    a, calls, broken, compared = cells.actions, cells.calls, list[Broken](), 0
    reads = isin(calls.function, [n for n, f in enumerate(calls.functions) if f == "read"])
    last = reads if final is None else reads & final.present[history.operations.completion[a.operation]]
    wrong, unproven = _sum if history.model.name == "counter" else _elements, False
    for key in unique(cells.key[last]).tolist():
        part = alone(cells, key)
        chosen = np.flatnonzero(last[cells.key == key])
        if final is None:
            chosen = chosen[order_by(part.actions.start[chosen])][-1:]
        compared += len(chosen)
        for read in chosen.tolist():
            if (found := wrong(_allow_for_skew(part, read), read)) is not None:
                broken.append(found)
            elif history.skew is None:
                unproven = unproven or wrong(part, read) is not None
    which = "the one that began last" if final is None else "those that the recording calls final"
    reasons = []
    if not compared:
        why = "no read was answered in the end: read once more when everything has arrived"
        reasons.append(Statement(Why.NOT_SETTLED, why))
    if unproven:
        why = f"{history.operations.real_time.text}: a final read may have begun before the update that it misses"
        reasons.append(Statement(Why.CLOCKS_DIFFER, why))
    return broken, CheckResult(
        examined={"final reads": compared} if compared else {},
        reasons=tuple(reasons),
        tried=(GIVE_SKEW,) if unproven else (),
        rests_on=(Statement(Assumed.CONVENTION, f"final reads: {which}"),),
    )


def _allow_for_skew(cells: Cells, entry: int) -> Cells:
    """Widens the operations of all other clients by the skew, so that they can be compared with one operation."""
    a, skew, process = cells.actions, cells.history.skew, cells.history.operations.process
    if skew == 0:
        return cells
    own = process[a.operation] == process[a.operation[entry]]
    start = BEGINNING if skew is None else np.maximum(a.start, BEGINNING + skew) - skew
    end = NEVER if skew is None else np.minimum(a.end, NEVER - skew) + skew
    return replace(cells, actions=replace(a, start=np.where(own, a.start, start), end=np.where(own, a.end, end)))


def _drains(cells: Cells) -> tuple[list[Broken], CheckResult]:
    found = [one for key in unique(cells.key).tolist() for one in _queue(alone(cells, key))]
    reasons = tuple(one for one in found if isinstance(one, Statement))[:LISTED]
    examined = {"operations": len(unique(cells.actions.operation))}
    return [one for one in found if isinstance(one, Broken)], CheckResult(examined=examined, reasons=reasons)


def _queue(cells: Cells) -> Iterator[Broken | Statement]:
    """What came out of a queue and never went in, and what never came out; a text says why that is no violation."""
    a, calls, history = cells.actions, cells.calls, cells.history
    names, unanswered = np.array(calls.functions)[calls.function], calls.answered == UNANSWERED
    put, took = names == "enqueue", isin(names, ("dequeue", "receive"))
    got = took & ~unanswered & (calls.answered != ABSENT)
    for entry in np.flatnonzero(got & ~isin(calls.answered, calls.given[put])).tolist():
        who, element = history.client(a.operation[entry]), calls.values.text(int(calls.answered[entry]))
        yield broken_by(cells, "never-inserted", f"{who} dequeued {element}, but nobody had enqueued it.", [entry])
    left, missing = Counter(calls.answered[got].tolist()), []
    for entry in sorted(np.flatnonzero(put & ~unanswered).tolist(), key=a.end.item):
        left[code := calls.given.item(entry)] -= 1
        missing += [entry] if left[code] < 0 else []
    f = history.operations.f
    assert f is not None, "the check needs the column"
    drains = np.flatnonzero((f.values[a.operation] == f.code("drain")) & ~unanswered).tolist()
    last = max(drains, key=a.start.item, default=-1)
    ended = _allow_for_skew(cells, last).actions.end if drains else a.end
    lost = [entry for entry in missing if drains and ended[entry] < a.start[last]]
    excused = len(lost) if (unanswered & (names == "drain")).any() else int((took & unanswered).sum())
    texts = [calls.values.text(calls.given.item(entry)) for entry in lost or missing]
    told = f"{count(len(texts), 'acknowledged element')} never came out: {_some(texts)}" if texts else ""
    if len(lost) > excused:
        text = f"{history.client(a.operation[last])} drained the queue, but {told}."
        text += f" Dequeues without an answer explain at most {excused}." if excused else ""
        yield broken_by(cells, "lost-elements", text, [*lost[:4], last], breaks=last, facts={"elements": texts[:100]})
    elif lost:
        yield Statement(Why.AMBIGUOUS, f"{told}. A dequeue or a drain without an answer may explain it")
    elif missing:
        yield Statement(
            Why.NOT_SETTLED, f"{told}. Nobody drained the queue afterwards: end the run with a call `drain`"
        )


def _some(texts: list[str]) -> str:
    return listed(texts if len(texts) < 5 else [*texts[:4], f"{len(texts) - 4} more"])


def _members(cells: Cells, read: int) -> set[str]:
    answer: Any = cells.calls.values.value(int(cells.calls.answered[read]))
    return {json_text(member) for member in answer or ()}


def _elements(cells: Cells, read: int) -> Broken | None:
    """A read that lacks what was added, and acknowledged or seen before."""
    a, calls, history = cells.actions, cells.calls, cells.history
    names, there = np.array(calls.functions)[calls.function], _members(cells, read)
    before = a.end < a.start[read]
    removed = {calls.values.text(code) for code in calls.given[names == "remove"].tolist()}
    added = {calls.values.text(int(calls.given[e])): e for e in np.flatnonzero(names == "add").tolist()[::-1]}
    missing = {text: e for text, e in added.items() if text not in there and text not in removed}
    seen = {
        text: e
        for e in np.flatnonzero((names == "read") & before).tolist()
        for text in _members(cells, e) & missing.keys()
    }
    lost = [text for text, e in missing.items() if before[e] or text in seen]
    if not lost:
        return None
    who, where = history.who(a.operation[read]), cells.name(0)
    how = f"had been {'acknowledged' if before[missing[lost[0]]] else 'read before'}"
    which = _some(lost)
    told = f"{which}, which {how}" if len(lost) == 1 else f"{len(lost)} elements that {how}: {which}"
    text = f"{who} read {where} without {told}."
    core = {entry for text in lost[:4] for entry in (missing[text], seen.get(text, read))}
    return broken_by(cells, "lost-elements", text, {*core, read}, breaks=read, facts={"elements": lost[:100]})


def _sum(cells: Cells, read: int) -> Broken | None:
    """A read of a number that no choice of the calls that were open, or never answered, gives."""
    a, calls, values = cells.actions, cells.calls, cells.calls.values
    names, answer = np.array(calls.functions)[calls.function], values.value(int(calls.answered[read]))
    sign = np.where(names == "read", 0, np.where(names == "decrement", -1, 1))
    by = sign * np.array([1 if code == ABSENT else values.value(code) for code in calls.given.tolist()], np.int64)
    done, open_ = a.end < a.start[read], (a.end >= a.start[read]) & (a.start <= a.end[read])
    total = int(by[done].sum())
    sums = {total}
    for number in by[open_].tolist():  # each may count or not
        sums |= {one + number for one in sums} if len(sums) < MOST_SUMS else set()
    low, high = (total + int(side(by[open_], 0).sum()) for side in (np.minimum, np.maximum))
    exact = len(sums) < MOST_SUMS
    if answer in sums or (not exact and isinstance(answer, int) and low <= answer <= high):
        return None
    may = either([str(one) for one in sorted(sums)]) if exact else f"{low} to {high}"
    text = f"{cells.history.did(a.operation[read])}, but what was acknowledged adds up to {may}."
    return broken_by(cells, "lost-updates", text, [*np.flatnonzero(done & (by != 0))[-3:].tolist(), read], breaks=read)
