"""The native file format: Parquet with the schema's columns, and the declarations as metadata."""

import json
import os
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np
import pyarrow as pa

from tracekit.base.arrow_functions import from_integers
from tracekit.base.memory import installed, shared, too_large
from tracekit.errors import TracekitError
from tracekit.trace.building.assemble import ROW_REASONS, assemble, limit_columns, validate_columns
from tracekit.trace.building.vectors import VECTORS, NamedClocks
from tracekit.trace.columns import (
    AnyColumn,
    Column,
    ColumnReader,
    ListColumn,
    from_arrow,
    from_scalars,
    is_list,
    is_text,
    supported,
)
from tracekit.trace.files.output import write_whole
from tracekit.trace.files.storage import RemotePath, VirtualPath, as_path
from tracekit.trace.provenance.accounts import Account, Shape, accounts_from_json
from tracekit.trace.provenance.guesses import ANY_FIELD
from tracekit.trace.run import Run
from tracekit.trace.schema import FIELD, VERSION, FindField, Kind, Type
from tracekit.trace.tables.arrow_types import (
    as_field,
    as_strings,
    needs_conversion,
    schema_spelling,
    without_views,
)
from tracekit.trace.trace import (
    ROW_COUNT,
    ROW_NUMBER,
    UNDECLARED,
    SetAside,
    SetAsides,
    Trace,
    metadata_of,
    rests_on_row_order,
)
lazy from tracekit.trace.files import kinds
lazy from tracekit.trace.tables.row_groups import Reader, SharedFile, members_by_group, read_columns
lazy from tracekit.trace.tables.row_order import in_written_order
lazy from tracekit.trace.tables.table_metadata import (
    as_filtered,
    declarations_in,
    range_indexes,
    removed_rows,
    restore_integers,
    restore_quotes,
    with_pandas_attrs,
)

# Arrow's Parquet module imports its clients for cloud storage, which text files should not pay for.
if TYPE_CHECKING:
    import pyarrow.parquet as pq


MAGIC = b"PAR1"
BYTES_PER_EVENT = 64
"""The memory that analyzing an event takes in addition to its columns."""
BYTES_PER_CELL = 64
"""The same for a value of a table that is read with a mapping."""
Progress = Callable[[int, int], None]


def read_parquet(
    path: str | os.PathLike[str],
    progress: Progress | None = None,
    find_field: FindField = FIELD.get,
) -> Trace:
    """Reads a native trace, batch by batch, into arrays that are allocated once.

    Parameters
    ----------
    progress: called with the number of rows read and the total, possibly from another thread.
    find_field: gives the fields whose types a column gets, if another tool has changed them.

    Raises
    ------
    TracekitError: TK101 no such file, TK102 not Parquet, TK103 required column missing, TK104 wrong
        type, TK105 truncated or damaged, TK106 or TK107 bad metadata, TK108 written by a newer
        version.
    """
    try:
        return _read(open_parquet(as_path(path)), str(as_path(path)), progress, find_field)
    except UnicodeDecodeError as error:
        raise damaged(str(path), error) from None


def read_table(path: Path) -> pa.Table:
    """Reads any Parquet file as it is. Raises TracekitError like `read_parquet`."""
    with open_parquet(path) as file:
        _limit_strings(file, str(path))
    with open_parquet(path, dictionaries=False) as file:
        return _whole(file, str(path))


def read_encoded_table(path: Path) -> pa.Table:
    """Does the same faster, with dictionary-encoded strings."""
    if isinstance(path, VirtualPath):  # Files in memory may have the same name.
        return _read_encoded(path)
    last = _last_table()
    if path not in last:
        last.clear()
        last[path] = _read_encoded(path)
    return last[path]


@shared
def _last_table() -> dict[Path, pa.Table]:
    """Keeps a table that is recognized, then drafted and then read, so that it is loaded once."""
    return {}


def _read_encoded(path: Path) -> pa.Table:
    import pyarrow.compute as pc

    with open_parquet(path) as file:
        table = _whole(file, str(path))
        encoded = [
            cells
            for cells in table.columns
            if pa.types.is_dictionary(cells.type) and is_text(cells.type)
        ]
        chunks = (chunk for cells in encoded for chunk in cells.chunks if len(chunk.dictionary))
        most_bytes = sum(
            len(chunk) * pc.max(pc.binary_length(chunk.dictionary)).as_py() for chunk in chunks
        )
        if most_bytes > installed() // 2:
            _limit_strings(file, str(path))
    return table


def _limit_strings(file: SharedFile, place: str) -> None:
    """Raises TracekitError TK114 unless the strings fit in memory with a copy for each row."""
    import pyarrow.compute as pc

    from tracekit.trace.tables.row_groups import TEXT_BATCH

    size = 0
    room = installed() // 2
    stored = _stored_bytes(file)
    if stored > room:
        raise too_large(place, f"{stored / 1e6:,.0f} MB after decompression")
    if stored * file.metadata.num_rows <= room:
        return

    names = [
        field.name
        for field in file.schema_arrow
        if pa.types.is_dictionary(field.type) and is_text(field.type)
    ]
    try:
        for batch in file.iter_batches(TEXT_BATCH, columns=names) if names else ():
            for column in (
                column for column in batch.columns if pa.types.is_dictionary(column.type)
            ):
                lengths = pc.binary_length(column.dictionary).take(column.indices)
                size += pc.sum(lengths, min_count=0).as_py()
            if size > room:
                raise too_large(place, f"more than {room / 1e6:,.0f} MB of strings")
    except (pa.ArrowException, OSError) as error:
        raise damaged(place, error) from None


def _stored_bytes(file: SharedFile) -> int:
    """Returns the size that the file declares for all its pages after decompression."""
    meta = file.metadata
    return sum(meta.row_group(group).total_byte_size for group in range(meta.num_row_groups))


def _whole(file: SharedFile, place: str) -> pa.Table:
    meta = file.metadata
    if (
        max(
            meta.num_rows * (BYTES_PER_EVENT + BYTES_PER_CELL * meta.num_columns),
            _stored_bytes(file),
        )
        > installed()
    ):
        raise too_large(place, f"{meta.num_rows:,} rows")
    try:
        table = file.read()
        table.validate(full=True)
    except (pa.ArrowException, OSError, UnicodeDecodeError) as error:
        raise damaged(place, error) from None
    for name, labels in range_indexes(table.schema).items():
        if len(labels) == len(table):  # Arrow keeps the metadata when it filters rows.
            numbers = np.arange(labels.start, labels.stop, labels.step)
            table = table.append_column(name, from_integers(numbers, None))
    return without_views(table)


def damaged(at: str, error: BaseException) -> TracekitError:
    """Returns error TK105.

    Arrow reports a lack of memory as one of its own errors, so that is raised instead.
    """
    if isinstance(error, MemoryError):
        raise error
    return TracekitError("TK105", "the Parquet file is damaged", at=at, found=_first_line(error))


def from_table(table: pa.Table, find_field: FindField = FIELD.get) -> Trace:
    """Reads an Arrow table by the same rules as a file.

    O(n). Raises TracekitError like `read_parquet`.
    """
    metadata = {
        "tracekit.version": str(VERSION),
        "tracekit.complete": "true",
        **declarations_in(table.schema),
    }
    return from_rows(table.replace_schema_metadata(metadata), "table", find_field)


def from_rows(
    table: pa.Table, place: str, find_field: FindField, total_rows: int | None = None
) -> Trace:
    """Reads some rows of a file, which have its metadata, as if they were the whole file.

    total_rows: the size of the whole table, if these are not all its rows.
    """
    table = table if _has_own_types(table.schema) else _converted(table)

    def read(
        names: list[str], processes: list[str], skipped: list[SetAside]
    ) -> dict[str, AnyColumn]:
        return {name: _from_array(name, table[name], processes, skipped, place) for name in names}

    return _assemble(
        table.schema,
        len(table),
        place,
        read,
        lambda: table["process"].chunks,
        find_field,
        total_rows,
    )


def _from_array(
    name: str, array: pa.ChunkedArray, processes: list[str], skipped: list[SetAside], place: str
) -> AnyColumn:
    if _are_named_clocks(name, array.type):
        clocks = NamedClocks(processes, skipped, place)
        for chunk in array.chunks:
            clocks.add(chunk)
        return clocks.finish()
    return from_arrow(
        array if supported(array.type) else as_strings(array), narrow=name == "vclock"
    )


def _has_own_types(schema: pa.Schema) -> bool:
    is_spelled = schema_spelling(schema.names) == schema.names
    return is_spelled and not any(needs_conversion(field.name, field.type) for field in schema)


def _converted(table: pa.Table) -> pa.Table:
    """Returns the table with the schema's names and types."""
    names = schema_spelling(table.column_names)
    columns = [
        as_field(name, column.combine_chunks())
        for name, column in zip(names, table.columns, strict=True)
    ]
    return pa.Table.from_arrays(columns, names, metadata=table.schema.metadata)


def _read(
    file: SharedFile,
    place: str,
    progress: Progress | None,
    find_field: FindField,
) -> Trace:
    from tracekit.trace.tables.row_groups import BATCH

    with file:
        if not _has_own_types(file.schema_arrow) or range_indexes(file.schema_arrow):
            table = _converted(_whole(file, place))
            validate_columns(table.column_names, place)
            return from_rows(table, place, find_field)

        def process_batches() -> Iterable[pa.Array]:
            return (
                batch.column(0)
                for batch in file.iter_batches(batch_size=BATCH, columns=["process"])
            )

        read = partial(_read_columns, file, place, progress)
        return _assemble(
            file.schema_arrow,
            file.metadata.num_rows,
            place,
            read,
            process_batches,
            find_field,
        )


def _assemble(
    schema: pa.Schema,
    rows: int,
    place: str,
    read: Callable[[list[str], list[str], list[SetAside]], dict[str, AnyColumn]],
    process_batches: Callable[[], Iterable[pa.Array]],
    find_field: FindField,
    total_rows: int | None = None,
) -> Trace:
    """Builds the trace of a file or a table.

    read: returns the columns with some names. It extends the components of the clocks, and the
        clocks that it skips.
    """
    metadata = declarations_in(schema)
    inferred = _check_version(metadata, place)
    removed = removed_rows(metadata, total_rows or rows, place)
    wanted = schema.names
    validate_columns(wanted, place)
    if ROW_COUNT in metadata:  # The labels that pandas gave a trace's rows are not a field.
        wanted = [name for name in wanted if not name.startswith("__index_level_")]
    processes = _processes(metadata, place)
    run = Run.from_json(metadata.get("tracekit.run", "{}"), place)
    for name in (name for name in wanted if _are_named_clocks(name, schema.field(name).type)):
        _check_clocks_by_name(name, schema.field(name).type, place)
        processes = processes or _in_order_of_appearance(
            process_batches() if "process" in wanted else ()
        )

    twice_named: list[SetAside] = []
    data = read(wanted, processes, twice_named)
    data |= restore_integers(metadata, data)
    data |= restore_quotes(metadata, data)
    unsigned = _handle_unsigned(schema, data)
    trace = assemble(
        data,
        at=place,
        processes=processes,
        run=run,
        set_aside=SetAsides.of(twice_named),
        path=place,
        complete=metadata.get("tracekit.complete") == "true",
        inferred=inferred,
        unsigned=unsigned,
        find_field=find_field,
        is_part=total_rows is not None,
    )
    trace = in_written_order(trace)
    if removed.count:
        trace = as_filtered(trace)
    accounts, unreadable = _read_accounts(metadata)
    return replace(
        trace,
        set_aside=skipped_before(metadata) + removed + unreadable + trace.set_aside,
        accounts=(
            *accounts,
            account_of_rows(trace, rows, len(trace), "a table" if place == "table" else "parquet"),
        ),
    )


def account_of_rows(trace: Trace, total: int, used: int, reader: str) -> Account:
    """Returns the account of a table from which a trace was assembled.

    Each reason to skip a row is a shape.
    """
    source = Path(trace.path or "table").name
    skipped = trace.set_aside
    places = {entry.reason: entry.place for entry in reversed(skipped.first)}
    counts = {reason: skipped.counts[reason] for reason in ROW_REASONS if reason in skipped.counts}
    if lost := total - used - sum(counts.values()):
        counts["rows that produced no event"] = lost
    shapes = (
        Shape(reason, places.get(reason, source), number, (ANY_FIELD,))
        for reason, number in counts.items()
    )
    return Account(
        source=source,
        reader=reader,
        unit="row",
        total=total,
        used=used,
        ignored=0,
        shapes=tuple(sorted(shapes, key=lambda shape: shape.count)),
    )


def _read_accounts(metadata: dict[str, str]) -> tuple[tuple[Account, ...], SetAsides]:
    """Returns the accounts of the input from which the file was converted.

    A damaged entry counts as skipped.
    """
    text = metadata.get("tracekit.accounts", "[]")
    try:
        return accounts_from_json(json.loads(text)), SetAsides()
    except ValueError, RecursionError:
        return (), SetAsides.of(
            [SetAside("metadata tracekit.accounts", "the entry cannot be read", text[:120])]
        )


def open_parquet(path: Path, *, dictionaries: bool = True) -> SharedFile:
    """Opens a file. dictionaries: keep strings dictionary-encoded.

    Raises TracekitError like `read_parquet`.
    """
    import pyarrow.parquet as pq

    if not path.is_file():
        raise TracekitError("TK101", "the file does not exist", at=str(path))
    with path.open("rb") as stream:
        head = stream.read(4)
        size = stream.seek(0, os.SEEK_END)
        stream.seek(max(0, size - 4))
        tail = stream.read(4)
        in_memory = stream.getvalue() if hasattr(stream, "getvalue") else None

    if size == 0:
        raise TracekitError(
            "TK102",
            "the file is empty",
            at=str(path),
            want="a trace",
            help="the recorder may have been killed before it wrote anything",
        )
    if head != MAGIC:
        raise TracekitError(
            "TK102",
            "this is not a Parquet file",
            at=str(path),
            found=f"first bytes {head!r}",
            want=f"first bytes {MAGIC!r}",
        )
    if tail != MAGIC or size < 12:
        raise TracekitError(
            "TK105",
            "the file is truncated",
            at=str(path),
            found=f"{size:,} bytes without the closing {MAGIC!r}",
            help=(
                "the writer probably stopped before closing the file, and Parquet cannot be read "
                "without its footer"
            ),
        )

    try:
        source = _source(path) if in_memory is None else pa.BufferReader(in_memory)
        with pq.ParquetFile(source) as file:
            limit_columns(file.metadata.num_columns, str(path))
            _validate_chunks(
                _source(path) if in_memory is None else pa.BufferReader(in_memory), file.metadata
            )
            texts = [
                field.name for field in file.schema_arrow if dictionaries and is_text(field.type)
            ]
            encoded = sorted(set(texts) - _delta_encoded(file.metadata))
        return SharedFile(source, read_dictionary=encoded, page_checksum_verification=True)
    except (pa.ArrowException, OSError, UnicodeDecodeError) as error:
        raise damaged(str(path), error) from None


def _source(path: Path) -> pa.NativeFile:
    if isinstance(path, RemotePath):
        return pa.PythonFile(path.open("rb"), "r")
    return pa.OSFile(os.fspath(path))


def _validate_chunks(source: pa.NativeFile, meta: pq.FileMetaData) -> None:
    """Raises Arrow's errors if the footer describes a column chunk wrongly. Closes the source.

    pyarrow aborts the process when such a chunk is looked at, but reports it properly when it plans
    a read. So a read of everything is planned on a closed file, where it ends before the first
    byte.
    """
    import pyarrow.parquet as pq

    planner = pq.ParquetFile(source, metadata=meta, pre_buffer=True)
    source.close()
    if any(
        meta.row_group(group).num_columns != meta.num_columns
        for group in range(meta.num_row_groups)
    ):
        raise pa.ArrowInvalid("a row group's columns differ from the file's")

    with suppress(pa.ArrowInvalid):  # The file is closed. Damage is an OSError.
        planner.read(use_threads=False)
    types = [meta.schema.column(leaf).physical_type for leaf in range(meta.num_columns)]
    for group in map(meta.row_group, range(meta.num_row_groups)):
        for chunk, kind in zip(map(group.column, range(meta.num_columns)), types, strict=True):
            name = chunk.path_in_schema
            if chunk.physical_type != kind:  # Its statistics would abort the process.
                raise pa.ArrowInvalid(
                    f"column {name} has a different type in a row group than in the file"
                )
            if chunk.num_values < 0:
                raise pa.ArrowInvalid(f"column {name} has a negative number of values")


def _delta_encoded(meta: pq.FileMetaData) -> set[str]:
    """Returns the columns that Arrow cannot read as dictionaries."""
    groups = [meta.row_group(group) for group in range(meta.num_row_groups)]
    chunks = (group.column(leaf) for group in groups for leaf in range(meta.num_columns))
    return {
        chunk.path_in_schema
        for chunk in chunks
        if any(name.startswith("DELTA") for name in chunk.encodings)
    }


def _first_line(error: BaseException) -> str:
    return (str(error).splitlines() or [type(error).__name__])[0][:200]


def _check_version(metadata: dict[str, str], place: str) -> tuple[str, ...]:
    text = metadata.get("tracekit.version")
    if text is None:
        return (UNDECLARED,)
    if not text.isdecimal() or not 1 <= int(text[:9]) <= VERSION:
        raise TracekitError(
            "TK108",
            "this version of tracekit cannot read the trace's schema version",
            at=place,
            found=f"tracekit.version {text[:40]}",
            want=f"1 to {VERSION}",
            help="upgrade tracekit",
        )
    return ()


def _processes(metadata: dict[str, str], place: str) -> list[str]:
    text = metadata.get("tracekit.processes", "[]")
    try:
        processes = json.loads(text)
    except ValueError, RecursionError:
        processes = None
    if (
        not isinstance(processes, list)
        or not all(isinstance(p, str) and p for p in processes)
        or len(set(processes)) != len(processes)
    ):
        raise TracekitError(
            "TK107",
            "the metadata entry tracekit.processes is not a list of process names",
            at=place,
            found=text[:80],
            want='a JSON list of distinct names, such as ["n1", "n2"]',
        )
    return processes


def skipped_before(metadata: dict[str, str]) -> SetAsides:
    """Returns what was skipped before the file was written.

    A damaged entry itself counts as skipped.
    """
    text = metadata.get("tracekit.set_aside")
    if not text:
        return SetAsides()
    try:
        return SetAsides.from_json(json.loads(text))
    except ValueError, RecursionError:
        return SetAsides.of(
            [SetAside("metadata tracekit.set_aside", "the entry cannot be read", text[:120])]
        )


def _read_columns(
    file: SharedFile,
    place: str,
    progress: Progress | None,
    names: list[str],
    processes: list[str],
    skipped: list[SetAside],
) -> dict[str, AnyColumn]:
    rows = file.metadata.num_rows
    schema = file.schema_arrow
    members = {name: members_by_group(file, name) for name in names}

    total_members = sum(sum(bounds) for bounds in members.values() if bounds)
    bytes_per_row = BYTES_PER_EVENT + 8 * len(names)
    if rows * bytes_per_row + 4 * total_members > installed():
        raise too_large(place, f"{rows:,} events")
    if len(names) == len(schema) and (stored := _stored_bytes(file)) > installed():
        raise too_large(place, f"{stored / 1e6:,.0f} MB after decompression")

    def new_reader(name: str) -> Reader:
        kind = schema.field(name).type
        bounds = members[name]
        if _are_named_clocks(name, kind):
            return NamedClocks(processes, skipped, place)
        most = None if bounds is None else sum(bounds)
        return ColumnReader(
            kind if supported(kind) else pa.string(), rows, most, narrow=name == "vclock"
        )

    try:
        return read_columns(file, new_reader, members, progress)
    except (pa.ArrowException, OSError) as error:
        raise damaged(place, error) from None


def _are_named_clocks(name: str, kind: pa.DataType) -> bool:
    return name in VECTORS and (pa.types.is_map(kind) or pa.types.is_struct(kind))


def _in_order_of_appearance(batches: Iterable[pa.Array]) -> list[str]:
    """Returns the processes, to serve as the components of named clocks."""
    names = (batch.unique().drop_null().cast(pa.string()).to_pylist() for batch in batches)
    return [name for name in dict.fromkeys(chain(*names)) if name not in ("", "nemesis")]


def _check_clocks_by_name(name: str, kind: pa.DataType, place: str) -> None:
    types = (
        [kind.item_type]
        if pa.types.is_map(kind)
        else [kind.field(i).type for i in range(kind.num_fields)]
    )
    if any(
        not (pa.types.is_integer(t) or pa.types.is_floating(t) or pa.types.is_null(t))
        for t in types
    ):
        raise TracekitError(
            "TK104",
            f"column {name} has the wrong type",
            at=place,
            found=str(kind)[:200],
            want="numbers by process",
        )


def _handle_unsigned(schema: pa.Schema, data: dict[str, AnyColumn]) -> list[str]:
    """Handles unsigned values of 2^63 and above, which have become negative in `data`.

    Returns the columns that have such values and must be integers. The others (message ids, unknown
    fields, members of lists) are converted to strings in place, so that no digit of an id is lost.
    """
    overflowing = []
    for name, column in data.items():
        kind = schema.field(name).type
        if isinstance(column, ListColumn):
            if name != "vclock" and is_list(kind):
                items = _exact_members(kind.value_type, column.items)
                data[name] = ListColumn(column.stored_offsets, items, column.stored_valid)
        elif _overflowed(kind, column) and name in FIELD and FIELD[name].type is Type.INT:
            overflowing.append(name)
        else:
            data[name] = _exact(kind, column)
    return overflowing


def _overflowed(kind: pa.DataType, column: Column) -> bool:
    return bool(kind == pa.uint64() and (column.filled & (column.array < 0)).any())


def _exact(kind: pa.DataType, column: Column) -> Column:
    """Converts a column to strings if it has numbers of 2^63 or above."""
    if not _overflowed(kind, column):
        return column
    numbers = pa.array(column.array.view("uint64"), mask=~column.filled)
    return from_scalars(numbers.cast(pa.string()))


def _exact_members(
    kind: pa.DataType, items: Column | Mapping[str, Column]
) -> Column | Mapping[str, Column]:
    if isinstance(items, Column):
        return _exact(kind, items)
    return {name: _exact(kind.field(name).type, column) for name, column in items.items()}


def write_parquet(trace: Trace, path: str | os.PathLike[str]) -> None:
    """Writes a native trace atomically. The same trace always gives the same bytes.

    Raises
    ------
    TracekitError: TK109 if the file cannot be written, TK305 if it holds something else.
    """
    import pyarrow.parquet as pq

    how = {"compression": "zstd", "row_group_size": 1 << 20, "write_page_checksum": True}
    write_whole(path, partial(pq.write_table, to_table(trace), **how), kinds.PARQUET)


def to_table(trace: Trace) -> pa.Table:
    """Returns the trace as the Arrow table, with metadata, that a native file holds."""
    arrays: dict[str, Any] = {
        "process": pa.DictionaryArray.from_arrays(
            pa.array(trace.process), pa.array(trace.processes, pa.string())
        ),
        "seq": pa.array(trace.seq),
        "kind": pa.DictionaryArray.from_arrays(
            pa.array(trace.kind), pa.array([k.label for k in Kind], pa.string())
        ),
    }
    arrays.update((name, column.to_arrow()) for name, column in trace.columns.items())
    if rests_on_row_order(trace):
        arrays[ROW_NUMBER] = pa.array(np.arange(len(trace)))
    return with_pandas_attrs(pa.table(arrays), metadata_of(trace))
