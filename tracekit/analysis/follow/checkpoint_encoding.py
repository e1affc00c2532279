"""Turns the progress of following into plain JSON and Arrow streams, and back.

Decoding builds only the classes that `checkpoint_names` lists. It imports nothing, and runs nothing
that a file names.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import fields, is_dataclass, replace
from enum import Enum
from typing import Any

import numpy as np
import pyarrow as pa

from tracekit.analysis.follow.checkpoint_log import StoredLog
from tracekit.analysis.follow.checkpoint_names import (
    FIELD_NAMES,
    class_named,
    name_of_class,
    name_of_splitter,
    splitter_named,
)
from tracekit.analysis.follow.logs import FollowedLog
from tracekit.analysis.parts.scratch import from_tables, to_table
from tracekit.analysis.parts.splitter import Splitter
from tracekit.analysis.parts.traffic import SentIds
from tracekit.base.statements import Statement
from tracekit.results import CheckResult, Violation
from tracekit.trace.provenance.accounts import Account, Shape, TemplateUse
from tracekit.trace.provenance.guesses import Guess
from tracekit.trace.provenance.stored_sentences import load_facts
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

ROW_FIELDS = (
    "process",
    "seq",
    "kind",
    "kept",
    "columns",
    "fragment",
    "outline",
    "fingerprints",
    "link_anew",
)
"""The fields of a trace that go into its Arrow stream, or are not stored."""
ADDED_FIELDS: Mapping[type[Any], tuple[str, ...]] = {
    SentIds: ("ranges", "remembered"),
    CheckResult: ("later_than", "next_lines"),
    Account: ("templates", "run_bounds", "is_converted", "proposal", "unmatched"),
    Shape: ("likeness", "breaks_at", "quote", "is_stray"),
    TemplateUse: ("tails", "basis"),
    Run: ("spelling_matters", "ignored_columns", "sources"),
    Violation: ("other_lines", "guess"),
}
"""The fields that older checkpoints lack. Their defaults must say that nothing is known."""


def stored_fields(kind: type[Any]) -> dict[str, str]:
    """Returns the fields of a dataclass that are stored as JSON, by their stored names."""
    names = [field.name for field in fields(kind)]
    if kind is Trace:
        names = [name for name in names if name not in ROW_FIELDS]
    stored_names = FIELD_NAMES.get(kind, {})
    return {stored_names.get(name, name): name for name in names}


def encode(value: Any, tables: list[pa.Buffer]) -> Any:
    """Returns plain JSON in which each object has its kind as its only key.

    The rows of traces go to `tables`.
    """

    def each(values: Iterable[Any]) -> list[Any]:
        return [encode(one, tables) for one in values]

    def members() -> dict[str, Any]:
        names = stored_fields(type(value))
        return {stored: encode(getattr(value, name), tables) for stored, name in names.items()}

    if value is None or type(value) in (str, int, bool, float):
        return value
    match value:
        case Guess():
            parts = (
                value.code,
                value.chosen,
                value.evidence,
                value.declare,
                value.frozen().alternatives,
                value.frozen().facts,
            )
            return {"guess": each(parts)}
        case Statement():
            return {"statement": each((value.code, str(value), value.facts))}
        case Enum():
            return {"enum": [name_of_class(type(value)), value.value]}
        case Splitter():
            return {"cut": name_of_splitter(value)}
        case FollowedLog():
            return encode(StoredLog.of(value), tables)
        case Trace():
            value = replace(value, files=())  # Each round finds them anew.
            tables.append(_as_stream(value))
            return {"trace": [len(tables) - 1, members()]}
        case np.ndarray():
            return {"array": [value.dtype.str, value.tolist()]}
        case np.generic():
            return value.item()
        case Mapping():
            return {"mapping": [each(pair) for pair in value.items()]}
        case tuple() | frozenset() | set():
            container = next(kind for kind in (tuple, frozenset, set) if isinstance(value, kind))
            return {container.__name__: each(value)}
        case list():
            return each(value)
    return {"object": [name_of_class(type(value)), members()]} if is_dataclass(value) else value


def decode(value: Any, tables: Sequence[memoryview]) -> Any:
    """The inverse of `encode`.

    Raises LookupError, ValueError or TypeError for what this version does not know.
    """

    def each(values: Iterable[Any]) -> list[Any]:
        return [decode(one, tables) for one in values]

    def members(kind: type[Any], encoded: Mapping[str, Any]) -> dict[str, Any]:
        names = stored_fields(kind)
        # A default in place of any other missing field could hide a violation.
        if {*encoded, *ADDED_FIELDS.get(kind, ())} != names.keys():
            raise ValueError(f"{kind.__name__} has other fields")
        return {names[stored]: decode(member, tables) for stored, member in encoded.items()}

    match value:
        case list():
            return each(value)
        case {"guess": parts}:
            code, chosen, *arguments, facts = each(parts)
            return Guess(code, chosen, *arguments, **load_facts(chosen, facts))
        case {"statement": parts}:
            code, sentence, facts = each(parts)
            return Statement(code, sentence, **load_facts(sentence, facts))
        case {"enum": [name, member]}:
            return class_named(name)(member)
        case {"cut": name}:
            return splitter_named(name)
        case {"trace": [number, metadata]}:
            return _from_stream(tables[number], members(Trace, metadata))
        case {"array": [dtype, numbers]}:
            return np.array(numbers, dtype)
        case {"mapping": pairs}:
            return dict(each(pairs))
        case {"object": [name, encoded]}:
            kind = class_named(name)
            decoded = kind(**members(kind, encoded))
            return decoded.restore() if isinstance(decoded, StoredLog) else decoded
        case dict():
            ((container, items),) = value.items()
            return {"tuple": tuple, "frozenset": frozenset, "set": set}[container](each(items))
    return value


def _as_stream(rows: Trace) -> pa.Buffer:
    """The rows in their order, followed by their numbers in their logs."""
    numbers = np.arange(len(rows))
    table = to_table(replace(rows, kept=numbers))
    table = table.append_column(
        "tracekit.kept", pa.array(numbers if rows.kept is None else rows.kept)
    )
    sink = pa.BufferOutputStream()
    with pa.ipc.new_stream(sink, table.schema) as stream:
        stream.write_batch(
            pa.record_batch([column.chunk(0) for column in table.columns], schema=table.schema)
        )
    return sink.getvalue()


def _from_stream(data: memoryview, metadata: Mapping[str, Any]) -> Trace:
    table = pa.ipc.open_stream(bytes(data)).read_all()
    nothing = np.empty(0, np.int64)
    like = Trace(
        process=nothing.astype(np.int32), seq=nothing, kind=nothing.astype(np.int8), **metadata
    )
    rows = from_tables([table.drop_columns("tracekit.kept")], like)
    return replace(rows, kept=np.array(table["tracekit.kept"], np.int64))
