"""Restates the calls of a Jepsen workload as the transactions that its clients ran.

The result is for `tracekit.checks.isolation`.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from itertools import filterfalse
from typing import Any, NamedTuple

import numpy as np

from tracekit.base.arrays import order_by
from tracekit.base.words import as_int, shorten
from tracekit.errors import TracekitError
from tracekit.history.canonical import parse_value
from tracekit.history.models import parse_model
from tracekit.history.models.jepsen import Workload, workload_named
from tracekit.history.operations import Outcome, operations_of
from tracekit.trace.building.assemble import file_order
from tracekit.trace.building.steps import micro_operation
from tracekit.trace.columns import Column, from_values
from tracekit.trace.schema import CAUSE, Kind
from tracekit.trace.trace import Trace, without_columns

MicroOpList = list[Any]
"""The micro-operations of one transaction, each as ``[f, key, value]``."""


class Call(NamedTuple):
    """An operation, with the `rows` of its recorded events.

    `answer` is None unless the outcome is ok.
    """

    rows: list[int]
    f: str
    outcome: Outcome
    argument: Any
    answer: Any


def restate_workload(trace: Trace, model: str) -> Trace:
    """Adds the column `txn` if the model is a transactional workload and the trace lacks it.

    O(steps).

    Raises
    ------
    TracekitError: TK248 at the first call that does not belong to the workload; TK302 for an
        unknown option.
    """
    workload = workload_named(model)
    if workload is None:
        return trace
    of_transactions = workload.promises.startswith("isolation.")
    if "txn" in trace and not of_transactions:
        raise _foreign_call_error(trace, int(trace.columns["txn"].filled.argmax()), workload)
    if "txn" in trace or not of_transactions:
        return trace

    initial = parse_model(model).initial or ""
    forms: Mapping[str, tuple[Callable[[Call], bool], Callable[[Trace, list[Call]], Trace]]] = {
        "long-fork": (_fits_long_fork, _long_fork),
        "dirty-reads": (_fits_dirty_reads, _dirty_reads),
        "monotonic": (_fits_monotonic, partial(_monotonic, initial=as_int(initial))),
        "sequential": (_fits_sequential, _sequential),
    }
    fits, restate = forms[workload.name]
    calls = _calls(trace)
    for call in calls:
        unread = call.f == "read" and call.outcome != Outcome.OK
        if not (workload.canonical(call.f) and (unread or fits(call))):
            raise _foreign_call_error(trace, call.rows[-1], workload)
    return restate(trace, calls) if calls else trace


def _foreign_call_error(trace: Trace, row: int, workload: Workload) -> TracekitError:
    call = trace.fields(row)
    hint = ""
    if workload.name == "sequential":
        hint = "; for sequential consistency, --expect sequential"
    return TracekitError(
        "TK248",
        f"this call does not belong to the workload {workload.name}",
        at=trace.source(row) or trace.event(row),
        found=shorten(f"{call.get('f')} {call.get('value', '')}"),
        want=workload.values,
        help=f"omit --model, or choose another model{hint}",
    )


def _calls(trace: Trace) -> list[Call]:
    """The calls, sorted by start time."""
    operations = operations_of(trace)
    calls = []
    for at in order_by(operations.start).tolist():
        rows = [int(row) for row in (operations.invoke[at], operations.completion[at]) if row >= 0]
        outcome = Outcome(operations.outcome[at])
        f = operations.f.at(at) if operations.f else ""
        argument, answer = (_parsed(trace.get("value"), row) for row in (rows[0], rows[-1]))
        calls.append(
            Call(rows, str(f), outcome, argument, answer if outcome == Outcome.OK else None)
        )
    return calls


def _parsed(values: Column | None, row: int) -> Any:
    return parse_value(values.at(row) if values else None)


def _with_steps(trace: Trace, steps: Mapping[int, MicroOpList]) -> Trace:
    """Makes transactions of some rows.

    steps: the micro-operations of each of those rows.
    """
    txn = from_values(
        [[*map(micro_operation, steps[row])] if row in steps else None for row in range(len(trace))]
    )
    f = from_values(["txn" if row in steps else None for row in range(len(trace))])
    others = {name: column for name, column in trace.columns.items() if name != "value"}
    return replace(trace, columns={**others, "f": f, "txn": txn})


def _one_per_call(trace: Trace, calls: list[Call], steps: Callable[[Call], MicroOpList]) -> Trace:
    """Makes one transaction of each call."""
    return _with_steps(
        trace, {row: made for call in calls for made in [steps(call)] for row in call.rows}
    )


def _is_list(value: Any, of: Callable[[Any], bool]) -> bool:
    return isinstance(value, list) and all(map(of, value))


def _is_name(value: Any) -> bool:
    return type(value) in (int, str)


def _fits_long_fork(call: Call) -> bool:
    steps = call.answer if call.f == "read" else call.argument
    return _is_list(steps, lambda step: isinstance(step, list) and len(step) == 3)


def _long_fork(trace: Trace, calls: list[Call]) -> Trace:
    return _one_per_call(
        trace, calls, lambda call: (call.answer if call.f == "read" else call.argument) or []
    )


def _fits_dirty_reads(call: Call) -> bool:
    return _is_list(call.answer, _is_name) if call.f == "read" else _is_name(call.argument)


def _dirty_reads(trace: Trace, calls: list[Call]) -> Trace:
    """A write sets every row of a table. Only the reads show how many rows there are."""
    rows = max([1, *(len(call.answer or ()) for call in calls if call.f == "read")])

    def steps(call: Call) -> MicroOpList:
        f, values = ("r", call.answer or ()) if call.f == "read" else ("w", [call.argument] * rows)
        return [[f, f"row {row}", value] for row, value in enumerate(values)]

    return _one_per_call(trace, calls, steps)


def _fits_monotonic(call: Call) -> bool:
    counts = isinstance(call.answer, dict) and all(
        type(value) is int for value in call.answer.values()
    )
    if call.f == "read":
        return counts
    return _is_name(call.argument) and (
        call.answer is None or (counts and call.answer.keys() <= {str(call.argument)})
    )


def _monotonic(trace: Trace, calls: list[Call], initial: int | None) -> Trace:
    """Each key is a register, which orders its increments, or a counter if a result is missing."""
    blind = {
        str(call.argument)
        for call in calls
        if call.f == "inc" and (call.answer == {} or initial is None)
    }
    open_ = [
        c
        for c in calls
        if c.f == "inc" and c.outcome == Outcome.INFO and str(c.argument) not in blind
    ]
    unexplained = _unexplained(calls, initial or 0)

    # Open increments differ only in their start, so if any choice of them fits, the earliest ones
    # do.
    taken = {
        call.rows[0]: next(unexplained.get(str(call.argument), iter(())), None) for call in open_
    }

    def steps(call: Call) -> MicroOpList:
        key = str(call.argument)
        reads = [["r", *seen] for seen in (call.answer or {}).items()]
        if call.f == "read":
            return reads
        if key in blind:
            return [["increment", key, 1], *reads]
        if call.answer:
            return [["r", key, call.answer[key] - 1], ["w", key, call.answer[key]]]
        value = taken.get(call.rows[0])
        return [] if value is None else [["cas", key, [value - 1, value]]]

    return _separate_processes(
        _one_per_call(trace, calls, steps),
        [call for call in open_ if taken[call.rows[0]] is not None],
    )


def _unexplained(calls: list[Call], initial: int) -> dict[str, Iterator[int]]:
    """For each key, the values that it must have had but no increment returned, ascending."""
    highest: dict[str, int] = {}
    answered = defaultdict[str, set[int]](set)
    for call in calls:
        for key, value in (call.answer or {}).items():
            highest[key] = max(value, highest.get(key, value))
            answered[key].update([value] if call.f == "inc" else [])
    return {
        key: filterfalse(answered[key].__contains__, range(initial + 1, top + 1))
        for key, top in highest.items()
    }


def _separate_processes(trace: Trace, calls: list[Call]) -> Trace:
    """Gives each of these increments its own process.

    It stands for any other, so its session order proves nothing.
    """
    filled_in = (
        "values that no increment returned were written by the earliest increments without a "
        "response"
    )
    assumption = (filled_in,) if calls else ()

    # A client left without events would count as unrecorded.
    calls = [call for call in calls if trace.seq[call.rows[0]]]
    process = trace.process.copy()
    seq = trace.seq.copy()
    for code, call in enumerate(calls, len(trace.processes)):
        process[call.rows] = code
        seq[call.rows] = np.arange(len(call.rows))

    names = tuple(trace.event(call.rows[0]).replace(":", ".inc") for call in calls)
    owners = tuple(trace.processes[trace.process[call.rows[0]]] for call in calls)
    renamed = zip(trace.processes + owners, trace.processes + names, strict=True)
    return replace(
        trace,
        run=trace.run.with_sources_renamed(renamed),
        processes=trace.processes + names,
        process=process,
        seq=seq,
        inferred=trace.inferred + assumption,
    )


def _fits_sequential(call: Call) -> bool:
    match call.f, call.answer:
        case "read", [key, subkeys]:
            return _is_name(key) and _is_list(
                subkeys, lambda subkey: subkey is None or _is_name(subkey)
            )
    return call.f == "write" and _is_name(call.argument)


def _sequential(trace: Trace, calls: list[Call]) -> Trace:
    """Makes one transaction per subkey of each call.

    Their start times are unknown, so invocations are dropped.

    A write that is not ok stopped partway. It inserted the last subkey that anybody saw, and all
    earlier ones.
    """
    reads: dict[int, MicroOpList] = {}
    seen = Counter[str]()
    for call in calls:
        if call.f == "read" and call.answer:
            key = str(call.answer[0])
            listed = list(enumerate(reversed(call.answer[1])))
            reads[call.rows[-1]] = [
                ["r", f"{key}_{n}", None if subkey is None else True] for n, subkey in listed[::-1]
            ]
            seen[key] = max([seen[key], *(n + 1 for n, subkey in listed if subkey is not None)])

    subkeys = max([1, *map(len, reads.values())])
    steps: dict[int, MicroOpList] = {}
    for call in calls:
        inserted = range(subkeys if call.outcome == Outcome.OK else seen[str(call.argument)])
        steps[call.rows[-1]] = [
            ["w", f"{call.argument}_{n}", True] for n in inserted if call.f == "write"
        ]

    # A call that did nothing stays as an empty transaction, because a client without events would
    # count as unrecorded.
    txns = {row: [[step] for step in made] or [[]] for row, made in (steps | reads).items()}
    return _split_rows(trace, {call.rows[0]: [] for call in calls} | txns)


def _split_rows(trace: Trace, txns: Mapping[int, list[MicroOpList]]) -> Trace:
    """Replaces some rows by any number of committed transactions, and keeps the gaps in `seq`."""
    order = order_by(trace.process, trace.seq)
    gaps = trace.seq.copy()
    gaps[order] -= file_order(trace.process[order], len(trace.processes))
    rows = [(row, steps) for row in order.tolist() for steps in txns.get(row, [None])]
    longer = replace(trace, seq=gaps).select(np.array([row for row, _ in rows], np.int64))
    single = {place: steps for place, (_, steps) in enumerate(rows) if steps is not None}
    kind = longer.kind.copy()
    kind[list(single)] = Kind.OK
    columns = without_columns(longer, ("op", CAUSE)).columns
    seq = longer.seq + file_order(longer.process, len(longer.processes))
    return _with_steps(replace(longer, kind=kind, seq=seq, columns=columns), single)
