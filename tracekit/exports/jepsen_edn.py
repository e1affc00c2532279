"""Writes the clients' history in Jepsen's format, for Knossos and Elle.

These tools treat line order as real time. They expect numbered processes that have one open
operation at a time and never continue after an unknown outcome.
"""

import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any, BinaryIO

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base import exact_json
from tracekit.base.arrays import Int64, concat, order_by, unique
from tracekit.base.statements import Key, has_key
from tracekit.base.words import count, listed
from tracekit.english.outcomes import Meaning
from tracekit.errors import TracekitError
from tracekit.exports.export import Export
from tracekit.exports.text import as_json, batches, concatenate, write_lines
from tracekit.history.operations import Operations, Outcome, operations_of
from tracekit.history.sessions import READS
from tracekit.history.spelling import settle_values
from tracekit.inputs.parse.outcomes import has_meaning
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.formats.tracing.span_table import cells
from tracekit.kernels.engine import kernels
from tracekit.order.physical_clocks.clock_sources import count_sources
from tracekit.trace.building.steps import recorded_steps
from tracekit.trace.columns import Column, ListColumn
from tracekit.trace.files import kinds
from tracekit.trace.files.output import write_whole
from tracekit.trace.provenance.marks import CLOCK_KEY, SKEW_KEY, UNSURE_KEY
from tracekit.trace.schema import Kind
from tracekit.trace.trace import MAY_BE_TORN, OUTCOME_WORD, Trace
from tracekit.trace.values.whole_numbers import restore_spelling
from tracekit.vocabulary.history import meaning_of

TYPES = (":ok", ":fail", ":info", ":invoke")
CONTENTS = ("f", "key", "value", "txn", "error")
WRITTEN = (*CONTENTS, "time_ns", "index", "op", "source", "line", MAY_BE_TORN)
ELLE = {"read": ":r", "write": ":w", "append": ":append"}
"""The only micro-operations that Elle's checkers of registers and lists accept."""


def write(trace: Trace, path: Path) -> tuple[str, ...]:
    """Writes two maps for each operation, with keys in the style of ``jepsen.independent``.

    O(n log n).

    Raises
    ------
    TracekitError: TK242 if the run has no operations.
    """
    trace = _without_presumed_failures(_with_settled_values(trace))
    operations = operations_of(trace)
    if not len(operations):
        raise TracekitError(
            "TK242",
            "the run has no client operations, and a Jepsen history holds nothing else",
            at=trace.path,
            help=(
                "use a mapping to say which lines or spans are operations; "
                "see tracekit explain mapping"
            ),
        )
    # Entry 2k is the invocation of operation k, and 2k + 1 its completion. Operations that touch
    # are concurrent.
    end_times = np.maximum(operations.start, operations.end)
    times = np.stack([operations.start, end_times], axis=1).ravel()
    order = order_by(times, np.arange(len(times)) % 2)

    # A Jepsen process has one operation open at a time, so a client may need several.
    process = np.empty(len(operations), np.int64)
    free = np.full(len(trace.processes), -1)
    owner = operations.process.astype(np.int64)
    below = np.full(len(operations), -1)
    used = kernels("lanes", work=len(order)).lanes(order, owner, process, free, below)

    steps = recorded_steps(trace.columns)
    if steps is not None and isinstance(steps.items, Column):
        steps = None

    endings = _end_maps(trace, operations)

    def write_history(file: BinaryIO) -> None:
        for start, end in batches(len(order)):
            index = np.arange(start, end)
            operation = order[start:end] // 2
            is_completion = order[start:end] % 2 == 1
            members = _members(trace, steps, operations, operation, is_completion)
            ending = endings.take(operations.process[operation])
            lines = concatenate(
                "{:index ", index, ", :process ", process[operation], members, ending
            )
            write_lines(file, lines)

    write_whole(path, write_history, kinds.JEPSEN)
    return (
        *_left_out(trace, operations, split=used > len(np.unique(owner))),
        *_unknown_to_elle(steps, operations),
    )


def _without_presumed_failures(trace: Trace) -> Trace:
    """A history cannot store the doubt about ``false``, so such a call becomes `info`."""
    labels = Values.of_column(trace.get(OUTCOME_WORD), len(trace))
    kind = trace.kind.copy()
    kind[has_meaning(labels, Meaning.PRESUMED_FAIL, Meaning.PRESUMED_NIL)] = Kind.INFO
    return replace(trace, kind=kind)


def _with_settled_values(trace: Trace) -> Trace:
    """Jepsen tells 1 from 1.0, so equal numbers get one spelling, unless that is only a guess."""
    settled = settle_values(trace, trace.run.model)
    is_guessed = has_key(settled.inferred, Key.SPELLING)
    return restore_spelling(trace) if is_guessed else settled


def _members(
    trace: Trace, steps: ListColumn | None, operations: Operations, which: Int64, completes: Any
) -> pa.Array:
    invoke = operations.invoke[which]
    completion = operations.completion[which]
    outcome = operations.outcome[which]
    f, key = (
        pc.coalesce(cells(trace, name, invoke), cells(trace, name, completion))
        for name in ("f", "key")
    )
    reported = completion

    # After an error, clients list only the steps that they finished. Elle needs all the writes.
    if steps is not None:
        asked, finished = (
            np.where(at >= 0, steps.bounds[at + 1] - steps.bounds[at], 0)
            for at in (invoke, reported)
        )
        reported = np.where((outcome != Outcome.OK) & (finished < asked), invoke, completion)

    given = _values(trace, steps, invoke)
    got = _values(trace, steps, reported)

    # Jepsen repeats the argument in the completion, except for a read, where nil is a real result.
    reads = pc.is_in(f, pa.array(sorted(READS)))
    answer = pc.if_else(reads, got, pc.coalesce(got, given))
    argument = pc.if_else(pc.or_(reads, invoke >= 0), given, got)
    value = pc.if_else(completes, answer, argument).fill_null("nil")

    # An unknown outcome is written at the end, where its time would be out of order.
    timed = np.where(completes, np.where(outcome == Outcome.INFO, -1, completion), invoke)
    error = _errors(trace, np.where(completes, completion, -1))
    return concatenate(
        ", :type ",
        pa.array(TYPES).take(np.where(completes, outcome, len(Outcome))),
        ", :f ",
        _each(f, _keyword).fill_null("nil"),
        ", :value ",
        pc.coalesce(concatenate("[", as_json(key), " ", value, "]"), value),
        concatenate(", :time ", cells(trace, "time_ns", timed)).fill_null(""),
        concatenate(", :error ", as_json(error)).fill_null(""),
        ", :client ",
        as_json(pa.array(trace.processes).take(operations.process[which])),
    )


def _values(trace: Trace, transactions: ListColumn | None, rows: Int64) -> pa.Array:
    """Returns each row's value or transaction as EDN, or null."""
    values = _each(cells(trace, "value", rows), _of_json)
    if transactions is None:
        return values
    lists = transactions.take(np.maximum(rows, 0)).to_arrow()
    f, key, value = (lists.values.field(name) for name in ("f", "key", "value"))
    f, key, value = (
        texts.fill_null("nil")
        for texts in (_each(f, _step_name), as_json(key), _each(value, _of_json))
    )
    steps = concatenate("[", f, " ", key, " ", value, "]")
    whole = concatenate(
        "[", pc.binary_join(pa.ListArray.from_arrays(lists.offsets, steps), " "), "]"
    )
    return pc.if_else(pc.and_(lists.is_valid(), rows >= 0), whole, values)


def _each(values: pa.Array, translate: Callable[[str], str]) -> pa.Array:
    """Translates each distinct string once. Numbers are only formatted."""
    if values.type != pa.string():
        return values.cast(pa.string())
    coded = values.dictionary_encode()
    return pa.array([translate(text) for text in coded.dictionary.to_pylist()], pa.string()).take(
        coded.indices
    )


def _keyword(name: str) -> str:
    return f":{name}" if re.fullmatch(r"[A-Za-z][\w.?!-]*", name) else _edn(name)


def _step_name(name: str) -> str:
    return ELLE.get(meaning_of(name)) or _keyword(name)


def _of_json(text: str) -> str:
    try:
        return _edn(exact_json.loads(text))
    except ValueError, RecursionError:
        return _edn(text)


def _edn(value: Any) -> str:
    if isinstance(value, list):
        return f"[{' '.join(map(_edn, value))}]"
    if isinstance(value, dict):
        return (
            "{" + ", ".join(f"{_keyword(key)} {_edn(inner)}" for key, inner in value.items()) + "}"
        )
    return "nil" if value is None else exact_json.dumps(value)


def _lacks_input(trace: Trace, operations: Operations) -> bool:
    skipped = trace.set_aside
    return bool(
        operations.doubtful.any()
        or skipped.describe_relevant(lambda field: True)
        or skipped.losses.count
    )


def _end_maps(trace: Trace, operations: Operations) -> pa.Array:
    """Returns how the maps of each process end. Other checkers ignore these keys."""
    run = trace.run
    skew_ns = operations.real_time.skew_ns
    ending = "}"
    if _lacks_input(trace, operations) or run.unsure or run.unread or skew_ns is None:
        ending = f", :{UNSURE_KEY} true{ending}"
    if skew_ns:
        ending = f", :{SKEW_KEY} {skew_ns}{ending}"
    if count_sources(trace, unique(operations.process)) < 2:
        return pa.repeat(ending, len(trace.processes))
    clocks = pa.array([run.sources.get(name, name) for name in trace.processes])
    return concatenate(f", :{CLOCK_KEY} ", as_json(clocks), ending)


def _left_out(trace: Trace, operations: Operations, *, split: bool) -> tuple[str, ...]:
    rows = np.concatenate([operations.invoke, operations.completion])
    rows = rows[rows >= 0]
    fields = [
        name
        for name, column in trace.columns.items()
        if name not in WRITTEN and column.filled[rows].any()
    ]
    early = int((operations.invoke < 0).sum())
    unsure = _lacks_input(trace, operations)
    clients = unique(trace.process[rows])
    has_skew = operations.real_time.skew_ns != 0 or count_sources(trace, clients) > 1
    risk = "a checker may report violations that never happened"
    notes = {
        f"{count(len(trace) - len(rows), 'event')} other than client operations": len(rows)
        < len(trace),
        f"these fields: {listed(fields)}": fields,
        "full sessions (a client gets a new process number after an unknown outcome or an overlapping call)": split,
        f"the start of {count(early, 'operation')} without an invocation (the start of the run is used instead)": early,
        f"the clock skew between clients, so {risk}": has_skew,
        f"the fact that parts of the recording are missing or unclear, so {risk}": unsure,
        "the run's declarations (model, initial values, claims)": True,
    }
    return tuple(note for note, applies in notes.items() if applies)


def _unknown_to_elle(steps: ListColumn | None, operations: Operations) -> Iterator[str]:
    """Names what a history of transactions holds that Elle would refuse or misread."""
    if steps is None or isinstance(steps.items, Column):
        return
    names = pc.unique(steps.items["f"].to_arrow().cast(pa.string())).drop_null().to_pylist()
    if others := sorted(name for name in names if meaning_of(name) not in ELLE):
        yield f"the meaning of {listed(others)} (Elle knows only reads, writes and appends)"
    has_steps = concat(steps.filled, False)
    if plain := int((~has_steps[operations.invoke] & ~has_steps[operations.completion]).sum()):
        yield f"the steps of {count(plain, 'operation')} outside transactions (Elle reads only transactions)"
    if "version" in steps.items and steps.items["version"].filled.any():
        yield "the versions of values (Elle infers their order, and may find fewer anomalies)"


def _errors(trace: Trace, rows: Int64) -> pa.Array:
    """The error of each row as a string. CSV and JSON may give it as a list of strings."""
    lists = trace.lists("error")
    if lists is None or not isinstance(lists.items, Column):
        return cells(trace, "error", rows)
    parts = lists.to_arrow().take(pa.array(rows, mask=rows < 0)).cast(pa.list_(pa.string()))
    return pc.binary_join(parts, " ")


EXPORT = Export(
    name="jepsen-edn",
    summary="the clients' operations as a Jepsen history, for Knossos and Elle",
    endings=(".edn",),
    kind=kinds.JEPSEN,
    write=write,
)
