"""Names that are almost those of the schema or of a domain, such as ``raft_role`` or ``raft.trem``.

No check reads such a column or event, so a misspelling could hide the very violation that the user
is looking for.
"""

from collections.abc import Mapping
from dataclasses import replace

import numpy as np
import pyarrow as pa

from tracekit.base.spelling import near_miss
from tracekit.base.statements import Assumed
from tracekit.base.words import listed
from tracekit.trace.building.assemble import fits
from tracekit.trace.columns import AnyColumn, Column, from_arrow, matching
from tracekit.trace.provenance.guesses import Alternative, Guess
from tracekit.trace.schema import FIELD
from tracekit.trace.trace import Trace
from tracekit.vocabulary import domain_fields, vocabularies

UNREAD = ("process", "kind", "seq", "source", "line")
"""Columns that every trace has already, or that no check reads."""


def misspellings(trace: Trace) -> Guess | None:
    """The guess that the trace's near misses mean nothing.

    It comes with the reading in which they are the known names.
    """
    columns = _misspelled_columns(trace)
    events = _misspelled_events(trace)
    meant = {**columns, **events}
    if not meant:
        return None

    written = listed(list(meant))
    known = listed(list(dict.fromkeys(meant.values())))
    several = len(meant) > 1
    corrected = Alternative(
        "they are misspelled" if several else "it is misspelled",
        f"{'they look' if several else 'it looks'} like {known}",
        f"write {known}, in the log or in its mapping",
        lambda: _corrected(trace, columns, events),
    )
    chosen = f"no check reads {written}"
    return Guess(
        Assumed.READER,
        chosen,
        "unknown name",
        f"give {'them' if several else 'it'} another name",
        [corrected],
    )


def _misspelled_columns(trace: Trace) -> dict[str, str]:
    """A column that shares a row with the known one is another field, however it is spelled."""
    strangers = [name for name in trace.columns if name not in FIELD]
    fields = (
        {name: field for name, field in (FIELD | domain_fields()).items() if name not in UNREAD}
        if strangers
        else {}
    )
    meant = {}
    for name in strangers:
        known = near_miss(name, fields)
        column = trace.columns[name]
        if known is None or not column.filled.any() or not fits(column, fields[known].type):
            continue
        if known not in trace or not (column.filled & trace.columns[known].filled).any():
            meant[name] = known
    return meant


def _misspelled_events(trace: Trace) -> dict[str, str]:
    names = trace.get("name")
    if names is None or names.texts is None:
        return {}
    known = {event for vocabulary in vocabularies().values() for event in vocabulary.events}
    of_a_domain = matching(names.texts, rf"(?i)^({'|'.join(vocabularies())})[._-][\w.-]+$")
    written = (names.text(code) for code in np.flatnonzero(of_a_domain)[: len(known) * 2])
    return {name: meant for name in written if (meant := near_miss(name, known))}


def _corrected(trace: Trace, columns: Mapping[str, str], events: Mapping[str, str]) -> Trace:
    corrected = dict(trace.columns)
    for written, known in columns.items():
        corrected[known] = _merge(corrected.pop(written), corrected.get(known))
    if events and (names := trace.get("name")) is not None and names.texts is not None:
        texts = pa.array([events.get(text, text) for text in names.texts.to_pylist()], pa.string())
        corrected["name"] = from_arrow(texts.take(pa.array(names.array, mask=~names.filled)))
    return replace(trace, columns=corrected)


def _merge(column: AnyColumn, other: AnyColumn | None) -> AnyColumn:
    """The values of two columns that share no row."""
    if other is None or not other.filled.any():
        return column
    arrays = [part.to_arrow() for part in (column, other)]
    if any(isinstance(part, Column) and part.texts is not None for part in (column, other)):
        arrays = [array.cast(pa.string()) for array in arrays]
    rows = np.arange(len(column))
    both = pa.concat_arrays([arrays[0].cast(arrays[1].type), arrays[1]])
    return from_arrow(both.take(np.where(column.filled, rows, rows + len(column))))
