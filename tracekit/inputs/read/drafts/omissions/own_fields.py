"""Adds what a draft finds in the foreign columns of a table that is otherwise tracekit's own.

    process  seq  kind     true_time_ns  msg_id
    n1       0    send     10            m1

A draft reads `msg_id` as the message, but knows nothing of `true_time_ns`. So the table is read
both ways, and only the fields that it lacks are taken from the draft.
"""

from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.base.arrays import Int64, inverse_permutation, order_by, unique
from tracekit.inputs.read.descriptions.linking.vectors import with_processes
from tracekit.inputs.read.drafts.guesses import is_named
from tracekit.inputs.read.language.message_templates import MEANING
from tracekit.trace.building.vectors import VECTORS
from tracekit.trace.columns import AnyColumn, Column
from tracekit.trace.join import without_line_order
from tracekit.trace.provenance.guesses import DRAFT, guesses_among, in_every_reading
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace, has_times
from tracekit.vocabulary import find_field

LINKS = {"message", "peer", "key", "lamport", "carried.lamport", *VECTORS}
"""The fields that mean the same whatever a draft takes the table to be about."""


def may_supply_field(own: Trace, foreign: set[str]) -> bool:
    """Whether one of some columns is named like a field that a table lacks."""
    wanted = ["vclock", "lamport", "message", *(["key"] if "f" in own else [])]
    lacking = [name for name in wanted if name not in own]
    return any(is_named(name, *lacking) for name in foreign)


def with_drafted_fields(own: Trace, drafted: Trace, *, has_subject: bool) -> Trace | None:
    """Returns a table with the fields that its foreign columns supply, which may be none.

    Returns None if the draft has made other events of its rows.

    has_subject: whether the table's own fields say what it is about. It then gets only `LINKS`.
    """
    lacking = _filled(drafted) - _filled(own)
    if "vclock" in own:  # The two readings may number the components differently.
        lacking -= set(VECTORS)
    supplied = _supplied_fields(drafted) - _filled(own) - {"process", "seq"}
    if not own.is_kind(Kind.INTERNAL).all():
        supplied.discard("kind")
    if has_subject:
        supplied &= lacking & LINKS
    if not supplied:
        return own

    events = _match_rows(own, drafted)
    if events is not None and has_subject:
        return in_every_reading(partial(_add_fields, supplied, own), drafted)
    if events is not None and np.count_nonzero(events >= 0) == len(drafted):
        return in_every_reading(partial(_add_subject, lacking, own), drafted)
    return None


def _filled(trace: Trace) -> set[str]:
    return {name for name, column in trace.columns.items() if column.filled.any()}


def _supplied_fields(drafted: Trace) -> set[str]:
    """Returns the fields that a draft takes from columns which are not fields themselves."""
    supplied = set()
    for mapping in filter(None, (one.facts.get(DRAFT) for one in guesses_among(drafted.inferred))):
        labels = [name for name in mapping.layout.templates if not find_field(name)]
        for source in mapping.sources:
            if any(labels if path == MEANING else not find_field(path) for path in source.paths):
                supplied.add(source.target)
    return supplied


def _match_rows(own: Trace, drafted: Trace) -> Int64 | None:
    """Returns the first drafted event of each row, or -1. Returns None unless the two agree."""
    codes = {name: code for code, name in enumerate(own.processes)}
    own_codes = np.array([codes.get(name, -1) for name in drafted.processes])
    drafted_processes = own_codes[drafted.process]
    if np.array_equal(own.process, drafted_processes):
        return np.arange(len(own))

    # The draft has left out, split or sorted rows.
    rows = np.arange(len(own)) if own.kept is None else own.kept
    own_keys = (own.get("line") or Column(rows + 1)).array
    lines = drafted.get("line")
    sources = drafted.get("source")
    assert lines and sources, "a mapping gives each event its file and line"
    drafted_keys = lines.array
    if len(unique(own_keys)) < len(own) or len(unique(sources.array)) > 1:
        # Rows share their lines, so match a process's first send with its first send, and so on.
        own_groups = own.process * len(Kind) + own.kind
        drafted_groups = drafted_processes * len(Kind) + drafted.kind
        is_whole = np.isin(own_groups, drafted_groups)
        if not np.array_equal(np.sort(own_groups[is_whole]), np.sort(drafted_groups)):
            return None
        own_keys = np.full(len(own), -1)
        own_keys[is_whole] = inverse_permutation(order_by(own_groups[is_whole]))
        drafted_keys = inverse_permutation(order_by(drafted_groups))

    common, here, there = np.intersect1d(own_keys, drafted_keys, return_indices=True)
    if not len(common) or (own.process[here] != drafted_processes[there]).any():
        return None
    events = np.full(len(own), -1)
    events[here] = there
    return events


def _add_fields(names: set[str], own: Trace, drafted: Trace) -> Trace:
    """Adds some of a draft's fields, and its guesses about them."""
    events = _match_rows(own, drafted)
    if events is None:
        return drafted
    if "vclock" in names:
        processes = list(dict.fromkeys([*drafted.processes, *own.processes]))
        own = replace(with_processes(own, processes), components=drafted.components)
    columns = {name: _take(one, events) for name, one in drafted.columns.items() if name in names}
    guesses = [one for one in guesses_among(drafted.inferred) if one.facts.get("drafted") in names]
    return replace(
        own,
        columns={**own.columns, **columns},
        inferred=(*own.inferred, *guesses),
    )


def _add_subject(lacking: set[str], own: Trace, drafted: Trace) -> Trace:
    """Adds all that a table lacks, with the draft's words for its events and all its doubts."""
    if has_times(own.columns):
        drafted = without_line_order(drafted)
    events = _match_rows(own, drafted)
    if (
        events is not None and own.is_kind(Kind.INTERNAL).all()
    ):  # Another column may have the kinds.
        own = replace(own, kind=np.where(events >= 0, drafted.kind[events], own.kind))
    return replace(
        _add_fields(lacking | {"name", "f"}, own, drafted),
        run=replace(drafted.run, coverage={**drafted.run.coverage, **own.run.coverage}),
        inferred=(*own.inferred, *drafted.inferred),
        set_aside=own.set_aside + drafted.set_aside,
        accounts=drafted.accounts,
    )


def _take(column: AnyColumn, rows: Int64) -> AnyColumn:
    """Returns some rows of a column. Row -1 has no value."""
    taken = column.take(np.maximum(rows, 0))
    is_filled = taken.filled & (rows >= 0)
    if isinstance(taken, Column) and taken.texts is not None:
        taken = replace(taken, stored_values=np.where(is_filled, taken.array, -1))
    return replace(taken, stored_valid=is_filled)
