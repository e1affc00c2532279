"""Builds a valid Trace from the raw columns of a file or a recorder.

Unusable input is skipped and counted.
"""

from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence

import numpy as np
from numpy.typing import NDArray
lazy import pyarrow as pa

from tracekit.base.arrays import Bool, order_by, union
from tracekit.base.threads import parallel_map, slices
from tracekit.base.words import clean, shorten
from tracekit.errors import ErrorKind, TracekitError
from tracekit.kernels.engine import kernels
from tracekit.trace.building.steps import parse_steps
from tracekit.trace.building.vectors import VECTORS
from tracekit.trace.columns import PADDED, AnyColumn, Column, ListColumn, from_arrow, matching
from tracekit.trace.run import Run
from tracekit.trace.schema import FIELD, KINDS, NAMES, REQUIRED, FindField, Type
from tracekit.trace.trace import SetAside, SetAsides, Trace, process_order
lazy from tracekit.trace.building.cell_types import with_field_types, with_listed_clocks
lazy from tracekit.trace.origins.time_sources import with_sources_from

SLICE = 1 << 16
MAX_COLUMNS = 100_000
"""The limit on the columns of a table. A spreadsheet has at most 16,384."""
MAX_PROCESSES = 10_000_000
"""The limit on the processes in a file. Each takes some hundred bytes, however few events it
has."""

NO_PROCESS = "the row has no process"
UNKNOWN_KIND = f"the row has no known kind ({', '.join(KINDS)})"
NO_SEQ = "the row has no sequence number (seq)"
ROW_REASONS = (NO_PROCESS, UNKNOWN_KIND, NO_SEQ)
"""Why `assemble` skips a whole row."""
CORE = ("process", "seq", "kind")
COMMON_NAMES = ("op", "txn")
"""The fields whose names other programs use for the function and the id of a transaction."""


def assemble(
    columns: Mapping[str, AnyColumn],
    *,
    at: str,
    processes: Sequence[str] = (),
    run: Run | None = None,
    set_aside: SetAsides | None = None,
    complete: bool = True,
    path: str | None = None,
    inferred: tuple[str, ...] = (),
    unsigned: Collection[str] = (),
    find_field: FindField | None = None,
    is_part: bool = False,
    guessed: Sequence[str] = (),
) -> Trace:
    """Validates the columns against the schema and builds the trace. O(n).

    Parameters
    ----------
    columns: under the schema's names, all of the same length. `process` and `kind` are required.
    at: the location to name in errors.
    processes: the declared order of vector components. If empty, the clocks must show it, and
        without clocks the processes are in order of appearance.
    set_aside: what the caller has already skipped.
    unsigned: the columns that were unsigned in the file, where a negative value here was 2^63 or
        more.
    find_field: given for a table that another tool may have saved. Its cells then get the types of
        their fields, as far as they can.
    is_part: whether these are only some rows, whose clocks cannot name the components for all.
    guessed: the components as a draft has guessed them from the first rows, instead of `processes`.

    Raises
    ------
    TracekitError: TK103 if a required column is missing, TK104 if a column has the wrong type,
        TK106 if nothing names the components of vector clocks, TK117 if there are too many
        processes.
    """
    processes = list(processes)
    twice_named: list[SetAside] = []
    if find_field:
        columns = with_field_types(columns, find_field)
        columns = with_listed_clocks(columns, processes, twice_named, at)
    columns = _with_steps(columns)
    _require(columns, at)
    columns = _with_trimmed_names(columns, processes)
    if not processes and "vclock" in columns and not _empty(columns["vclock"]):
        processes, statement = _find_components(columns, at, guessed, is_part=is_part)
        inferred += () if guessed else (statement,)

    log = _SkipLog(columns, path or at)
    process_column = _text(columns["process"])
    if process_column.texts is not None and len(process_column.texts) > MAX_PROCESSES:
        raise TracekitError(
            "TK117",
            "the run has too many processes",
            at=at,
            found=f"{len(process_column.texts):,} different names",
            want=f"at most {MAX_PROCESSES:,}",
            help="`process` should name a node, a thread or a client, not a request",
        )

    names = _texts(process_column)
    kind = _kind_codes(_text(columns["kind"]))
    bad = log.skip(
        ~process_column.filled | process_column.among([""]), NO_PROCESS, columns["process"]
    )
    bad |= log.skip(~bad & (kind < 0), UNKNOWN_KIND, columns["kind"])
    seq = columns.get("seq")
    if isinstance(seq, Column):
        bad |= log.skip(~bad & (~seq.filled | (seq.array < 0)), NO_SEQ, seq)
    order, components = process_order(_in_order_of_appearance(process_column), processes)
    place = {name: code for code, name in enumerate(order)}
    table = np.array([place.get(name, -1) for name in names] + [-1], np.int32)
    same = np.array_equal(table[:-1], np.arange(len(names)))
    process = process_column.array if same else table[process_column.array]
    rest = {k: v for k, v in columns.items() if k not in CORE}
    rest.update(_drop_invalid_clocks(rest, components, log))
    rest.update(_drop_out_of_range(rest, unsigned, log))
    good = None
    if bad.any():
        good = np.flatnonzero(~bad)
        process = process[good]
        kind = kind[good]
        rest = {name: column.take(good) for name, column in rest.items()}
        seq = seq.take(good) if isinstance(seq, Column) else None

    trace = Trace(
        processes=order,
        components=components,
        process=process,
        seq=seq.array if isinstance(seq, Column) else file_order(process, len(order)),
        kind=kind,
        columns=rest,
        run=run or Run(),
        set_aside=(set_aside or SetAsides()) + SetAsides.of(twice_named) + log.result(),
        complete=complete,
        path=path,
        inferred=inferred,
        kept=good,
        numbered=isinstance(seq, Column),
    )
    # Another tool may have dropped the metadata that said which files the times came from.
    source = trace.get("source") if find_field and trace.run == Run() else None
    if source is not None and len(source.texts or ()) > 1:
        return with_sources_from(trace, source)
    return trace


def _find_components(
    columns: Mapping[str, AnyColumn], at: str, guessed: Sequence[str], *, is_part: bool
) -> tuple[list[str], str]:
    """Returns the components and a statement of them. Raises TK106 unless the clocks show them."""
    from tracekit.trace.building import components

    clocks = columns["vclock"]
    assert isinstance(clocks, ListColumn), "the type has been checked"
    events = _bare_events(columns, at)
    clocks = clocks if events.kept is None else clocks.take(events.kept)
    if is_part:
        names = list(guessed) if components.agree(events, clocks, guessed) else []
    elif guessed:
        names = components.name_components(events, clocks, guessed)
    else:
        names = components.name_without_doubt(events, clocks)
    if names:
        return names, components.describe_components(names)

    cause = "the clocks do not show which process raises which component"
    if is_part:
        cause = "a run that is read in parts, or as it grows, must declare them"
    raise TracekitError(
        "TK106",
        "vector clocks are recorded as lists, but their components are not named",
        at=at,
        found=cause,
        want="tracekit.processes in the metadata, a list of the components' processes in order",
        help='or record clocks as maps from process to number: {"n1": 3, "n2": 1}',
        kind=_kind_of_error(events),
    )


def _bare_events(columns: Mapping[str, AnyColumn], at: str) -> Trace:
    """Returns the events without their fields."""
    return assemble({name: columns[name] for name in CORE if name in columns}, at=at)


def has_own_events(trace: Trace) -> bool:
    """Whether a table has only our kinds, and its `seq` numbers the events of each process.

    Another program's `seq` may number the messages instead.
    """
    if not trace.numbered or UNKNOWN_KIND in trace.set_aside.counts:
        return False
    order = order_by(trace.process)
    is_same_process = np.diff(trace.process[order]) == 0
    if (np.diff(trace.seq[order])[is_same_process] > 0).all():
        return True
    order = order_by(trace.process, trace.seq)
    return bool((np.diff(trace.seq[order])[is_same_process] == 1).all())


def _kind_of_error(events: Trace) -> ErrorKind | None:
    return ErrorKind.OWN_SCHEMA if has_own_events(events) else None


def advances(process: NDArray[np.int32], begin: NDArray[np.int64], end: NDArray[np.int64]) -> bool:
    """Whether each row begins strictly after the previous row of its process has ended. O(n)."""
    return bool(
        kernels("order.events", work=len(process)).advances(
            process, begin, end, int(process.max(initial=0)) + 1
        )
    )


def file_order(process: NDArray[np.int32], processes: int) -> NDArray[np.int64]:
    """Returns, for each row, the number of earlier rows with the same process. O(n)."""
    seq = np.empty(len(process), np.int64)
    kernels("order.events", work=len(process)).file_order(
        process, np.zeros(processes, np.int64), seq
    )
    return seq


class _SkipLog:
    """Records skipped rows and fields with their locations."""

    def __init__(self, columns: Mapping[str, AnyColumn], path: str) -> None:
        self.source = columns.get("source")
        self.line = columns.get("line")
        self.path = path
        self.counts: dict[str, int] = {}
        self.first: list[SetAside] = []

    def place(self, row: int) -> str:
        line = self.line.at(row) if self.line is not None else None
        if line is None:
            return f"row {row}"
        return f"{(self.source.at(row) if self.source is not None else None) or self.path}:{line}"

    def skip(self, mask: Bool, reason: str, column: AnyColumn, name: str | None = None) -> Bool:
        """Records whole rows as skipped, or only their field `name`. Returns the mask."""
        rows = np.flatnonzero(mask)
        if len(rows):
            self.counts[reason] = len(rows)
        for row in rows[: SetAsides.KEPT].tolist():
            value = column.at(row)
            text = "" if value is None else str(value)[:120]
            self.first.append(SetAside(self.place(row), reason, text, name))
        return mask

    def result(self) -> SetAsides:
        return SetAsides(self.counts, tuple(self.first[: SetAsides.KEPT]))


def _with_steps(columns: Mapping[str, AnyColumn]) -> Mapping[str, AnyColumn]:
    """Parses `txn` if it is JSON, as it may be since tables cannot hold lists of mixed types."""
    texts = columns.get("txn")
    if not isinstance(texts, Column) or texts.texts is None or _empty(texts):
        return columns
    steps = parse_steps(texts, texts.filled)
    return {**columns, "txn": steps} if np.array_equal(steps.filled, texts.filled) else columns


def _with_trimmed_names(
    columns: Mapping[str, AnyColumn], components: Sequence[str]
) -> Mapping[str, AnyColumn]:
    """Removes the spaces around the names of processes, which nobody can see.

    A name keeps them if the vector clocks know it only that way, or if its events are numbered.
    """
    is_numbered = "seq" in columns
    known = set(components)
    kept = {name for name in known if is_numbered or name.strip() not in known}
    trimmed = dict(columns)
    for field in ("process", *NAMES):
        column = columns.get(field)
        if isinstance(column, Column) and column.texts and matching(column.texts, PADDED).any():
            names = pa.array([name if name in kept else name.strip() for name in _texts(column)])
            trimmed[field] = from_arrow(names.take(pa.array(column.array, mask=~column.filled)))
    return trimmed


def _require(columns: Mapping[str, AnyColumn], at: str) -> None:
    missing = [name for name in REQUIRED if name not in columns]
    if missing:
        raise TracekitError(
            "TK103",
            f"the required column {missing[0]} is missing",
            at=at,
            found=f"columns {', '.join(sorted(columns)) or '(none)'}",
            want=f"columns {', '.join(REQUIRED)}; the others are optional",
            help="tracekit explain trace-format describes the columns",
        )
    wrong = [
        name for name in FIELD if name in columns and not fits(columns[name], FIELD[name].type)
    ]
    if wrong:
        is_ours = set(wrong).isdisjoint((*CORE, *COMMON_NAMES))
        column = columns[wrong[0]]
        example = column.at(int(column.filled.argmax()))
        raise TracekitError(
            "TK104",
            f"column {wrong[0]} has the wrong type",
            at=at,
            found=f"{describe(column)}, such as {clean(shorten(str(example), 60))}",
            want=str(FIELD[wrong[0]].type),
            help="convert the column, or rename it if it means something else",
            kind=_kind_of_error(_bare_events(columns, at)) if is_ours else None,
        )


def limit_columns(columns: int, at: str) -> None:
    """Raises TracekitError TK117 if a table has too many columns."""
    if columns > MAX_COLUMNS:
        raise TracekitError(
            "TK117",
            "the table has too many columns",
            at=at,
            found=f"{columns:,}",
            want=f"at most {MAX_COLUMNS:,}",
            help="export only the columns that you need, with one event in each row",
        )


def validate_columns(names: Sequence[str], at: str, code: str = "TK104") -> None:
    """Raises TracekitError like `limit_columns`, or with this code if two columns share a name."""
    limit_columns(len(names), at)
    if twice := [name for name, number in Counter(names).items() if number > 1]:
        raise TracekitError(
            code, f"two columns are named {twice[0]}", at=at, help="rename or remove one of them"
        )


def other_header(at: str) -> TracekitError:
    """Returns error TK104 for concatenated tables whose columns are in different orders."""
    return TracekitError(
        "TK104",
        "a second header has the columns in a different order",
        at=at,
        help="split the file at this line, and name both parts",
    )


def describe(column: AnyColumn) -> str:
    """Returns a column's type as the schema writes it, such as ``list<int64>``."""
    if isinstance(column, ListColumn):
        if isinstance(column.items, Column):
            return f"list<{describe(column.items)}>"
        return f"list<struct<{', '.join(column.items)}>>"
    if column.texts is None and column.dtype == np.int32:
        return "int64"  # stored in 32 bits because all values fit
    return "string" if column.texts is not None else str(column.dtype)


def _empty(column: AnyColumn) -> bool:
    """Whether a column has no values.

    It then fits any type, since writers often do not know an empty column's.
    """
    return not column.filled.any()


def _is_int(column: AnyColumn) -> bool:
    return (
        isinstance(column, Column) and column.texts is None and column.dtype in (np.int64, np.int32)
    )


def _is_text(column: AnyColumn) -> bool:
    return isinstance(column, Column) and column.texts is not None


def _is_decimal(column: AnyColumn) -> bool:
    """Whether a column holds numbers as strings, which is how Parquet's decimals are read."""
    if not isinstance(column, Column) or column.texts is None:
        return False
    return bool(matching(column.texts, r"^-?\d+(?:\.\d+)?(?:[eE][-+]?\d\d?)?$").all())


def _list_of(member: Callable[[AnyColumn], bool]) -> Callable[[AnyColumn], bool]:
    return lambda c: (
        isinstance(c, ListColumn)
        and isinstance(c.items, Column)
        and (len(c.items) == 0 or member(c.items))
    )


_FITS: dict[Type, Callable[[AnyColumn], bool]] = {
    Type.TEXT: _is_text,
    Type.INT: _is_int,
    Type.FLOAT: lambda c: (isinstance(c, Column) and c.dtype == np.float64) or _is_int(c),
    Type.NUMBER: lambda c: fits(c, Type.FLOAT) or _is_decimal(c),
    Type.BOOL: lambda c: isinstance(c, Column) and c.dtype == np.bool_,
    Type.TEXT_OR_INT: lambda c: _is_text(c) or _is_int(c),
    Type.VECTOR: _list_of(_is_int),
    Type.TEXTS: _list_of(_is_text),
    Type.TRANSACTION: lambda c: isinstance(c, ListColumn),
}


def fits(column: AnyColumn, kind: Type) -> bool:
    """Whether a column can be read as the schema's type."""
    return _FITS[kind](column) or _empty(column)


def _text(column: AnyColumn) -> Column:
    assert isinstance(column, Column)
    if column.texts is None:  # a required column without any values
        return Column(
            np.full(len(column), -1, np.int32),
            np.zeros(len(column), np.bool_),
            pa.array([], pa.string()),
        )
    return column


def _texts(column: Column) -> list[str]:
    return [] if column.texts is None else list(column.texts.to_pylist())


def _in_order_of_appearance(column: Column) -> list[str]:
    texts = _texts(column)
    appeared: dict[str, None] = {}
    for start in range(0, len(column), SLICE):
        codes, first = np.unique(column.array[start : start + SLICE], return_index=True)
        appeared.update((texts[code], None) for code in codes[np.argsort(first)] if code >= 0)
        if len(appeared) == len(texts):
            break
    return [text for text in appeared if text]


def _kind_codes(column: Column) -> NDArray[np.int8]:
    table = np.array(
        [KINDS.get(text.strip().lower(), -1) for text in _texts(column)] + [-1], np.int8
    )
    codes: NDArray[np.int8] = table[column.array]
    return codes


def _drop_invalid_clocks(
    columns: Mapping[str, AnyColumn], components: int, log: _SkipLog
) -> dict[str, AnyColumn]:
    """Returns the clock columns that change when impossible timestamps are removed."""
    changed: dict[str, AnyColumn] = {}
    lamport = columns.get("lamport")
    if isinstance(lamport, Column) and _is_int(lamport) and lamport.array.min(initial=0) < 0:
        bad = lamport.filled & (lamport.array < 0)
        why = "a Lamport timestamp is negative or at least 2^63"
        if log.skip(bad, why, lamport, "lamport").any():
            changed["lamport"] = Column(lamport.array, lamport.filled & ~bad)
    for name in VECTORS:
        vectors = columns.get(name)
        if (
            isinstance(vectors, ListColumn)
            and (bad := _invalid_vectors(name, vectors, components, log)).any()
        ):
            changed[name] = ListColumn(vectors.bounds, vectors.items, vectors.filled & ~bad)
    return changed


def _invalid_vectors(name: str, vectors: ListColumn, components: int, log: _SkipLog) -> Bool:
    """Records the impossible vectors as skipped, and returns which they are."""
    long, negative = np.zeros((2, len(vectors)), np.bool_)
    if not isinstance(vectors.items, Column) or not _is_int(vectors.items):
        return long
    offsets = vectors.bounds
    values = vectors.items.array
    for start in range(0, len(long), SLICE):  # Small temporary arrays are much faster.
        long[start : start + SLICE] = np.diff(offsets[start : start + SLICE + 1]) > components

    log.skip(long, "a vector clock has more entries than there are processes", vectors, name)
    lowest = min(parallel_map(lambda part: int(values[part].min(initial=0)), slices(len(values))))
    wrong = np.flatnonzero(values < 0) if lowest < 0 else np.empty(0, np.int64)
    if vectors.items.mask is not None:
        wrong = union(wrong, np.flatnonzero(~vectors.items.mask))
    if len(wrong):
        negative[np.searchsorted(offsets, wrong, side="right") - 1] = True
        log.skip(
            negative,
            "a vector clock has an entry that is negative, missing or at least 2^63",
            vectors,
            name,
        )
    is_invalid: Bool = long | negative
    return is_invalid


MAX_TIME_NS = 1 << 62
"""146 years in ns. Smaller times can be subtracted safely, and some recorders write extreme values
for "no time"."""


def _drop_out_of_range(
    columns: Mapping[str, AnyColumn], unsigned: Collection[str], log: _SkipLog
) -> dict[str, AnyColumn]:
    """Returns the numeric columns that change when out-of-range values are removed."""
    changed: dict[str, AnyColumn] = {}
    for name in unsigned:
        column = columns.get(name)
        if isinstance(column, Column) and name != "lamport":
            bad = log.skip(
                column.filled & (column.array < 0), f"{name} is 2^63 or above", column, name
            )
            changed[name] = Column(column.array, column.filled & ~bad)
    for name in ("time_ns", "true_time_ns"):
        column = changed.get(name, columns.get(name))
        if not isinstance(column, Column) or not _is_int(column):
            continue
        if column.array.min(initial=0) > -MAX_TIME_NS and column.array.max(initial=0) < MAX_TIME_NS:
            continue
        bad = column.filled & ((column.array <= -MAX_TIME_NS) | (column.array >= MAX_TIME_NS))
        log.skip(bad, f"{name} is more than 146 years (2^62 ns) from 0", column, name)
        changed[name] = Column(column.array, column.filled & ~bad)
    return changed
