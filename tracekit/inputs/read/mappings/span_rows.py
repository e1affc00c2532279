"""Presents spans as the rows for a mapping with ``[spans]``.

Calls to a store can then become a history.
"""

from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.statements import facts_of
from tracekit.errors import TracekitError
from tracekit.inputs.open.files import read_block
from tracekit.inputs.open.text import first_line, open_stream
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.formats.tracing import jaeger_json, otlp_json, otlp_protobuf, zipkin
from tracekit.inputs.read.formats.tracing.sampling import why_incomplete
from tracekit.inputs.read.formats.tracing.span_files import merge_traced
from tracekit.inputs.read.formats.tracing.span_table import FIELDS, SpanTable
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.read.mappings.account import close_account
from tracekit.inputs.read.mappings.rows.table import select_rows
from tracekit.inputs.read.tables.table import LogTable
from tracekit.trace.columns import numbers_of
from tracekit.trace.join import join
from tracekit.trace.parquet import MAGIC, read_parquet
from tracekit.trace.provenance.marks import SAMPLED
from tracekit.trace.trace import Trace

READERS = (otlp_json.FORMAT, otlp_protobuf.FORMAT, jaeger_json.FORMAT, zipkin.FORMAT)
MILLISECOND = 10**6


def with_span_rows(
    paths: Sequence[Path], mapping: MappingFile, apply: Callable[[LogTable, Ledger], Trace]
) -> Trace:
    """Applies a mapping to a row for each span that it selects.

    All values are strings, since Zipkin has no other type.

    The trace has the accounts of the files, and then one of their spans.

    Raises
    ------
    TracekitError: TK101 or TK202 if a file cannot be read, TK201 if it has no spans, TK204 if none
        is selected, TK117 if they have too many attributes to keep one that the mapping reads.
    """
    spans = read_spans(paths, _needed(mapping))
    path = Path(spans.trace.path or paths[0])
    columns = spans.attributes() | {name: spans.text(name) for name in FIELDS}
    columns["span.start"], columns["span.end"] = _intervals(*spans.times())
    columns["span.source"] = spans.text("source")
    columns["span.session"] = _sessions(
        columns["span.service"], columns["span.trace"].fill_null("")
    )
    lines = np.where(spans.lines() > 0, spans.lines(), np.arange(len(spans)) + 1)
    values = {name: Values.of_texts(column.cast(pa.string())) for name, column in columns.items()}
    ledger = Ledger(path.name, mapping.name, b"")
    names = columns["span.name"].fill_null("")
    table = select_rows(
        LogTable(ledger.in_records(lines, names), names, values), mapping.layout, path, ledger
    )
    ledger.unit = "span"
    if not len(table):
        raise TracekitError(
            "TK204",
            "the mapping selects none of the spans",
            at=str(mapping.path),
            found=f"the spans have {', '.join(table.names())}"[:400],
            help="check `only` and `ignore`",
        )

    trace = close_account(apply(table, ledger), table, mapping, ledger)
    if why := why_incomplete(spans):
        trace = replace(trace, run=trace.run.with_mark(SAMPLED, why))
    else:
        trace = replace(trace, inferred=(*trace.inferred, "no span was dropped by sampling"))

    return replace(
        trace,
        accounts=(*spans.trace.accounts, *trace.accounts),
        set_aside=spans.trace.set_aside + trace.set_aside,
    )


def read_spans(paths: Sequence[Path], needed: Collection[str] = ()) -> SpanTable:
    """Reads the spans of several files as one table. Raises TracekitError like `with_span_rows`.

    needed: the attributes that must not be left out for being rare.
    """
    traces = [_read(path) for path in paths]
    merged = join(merge_traced(traces))
    for trace in (*traces, merged):
        for statement in trace.inferred:
            if lost := sorted(set(needed).intersection(facts_of(statement).get("left_out", ()))):
                raise TracekitError(
                    "TK117",
                    f"the spans have too many different attributes to keep {lost[0]}",
                    at=trace.path,
                    found=statement,
                    help="remove the attributes that you do not need, for example in the collector",
                )
    return SpanTable(merged)


def _needed(mapping: MappingFile) -> set[str]:
    """Returns the columns that a mapping reads."""
    filtered = (kept.column for kept in mapping.layout.filters if kept.column)
    return {
        *filtered,
        *mapping.layout.templates,
        *(path for source in mapping.sources for path in source.paths),
    }


def _intervals(start: pa.Array, end: pa.Array) -> tuple[pa.Array, pa.Array]:
    """Extends ends that may be early.

    JavaScript's SDK rounds a start down to ms and adds the exact duration.
    """
    whole_start, whole_end = (
        numbers_of(times.fill_null(0)) % MILLISECOND == 0 for times in (start, end)
    )
    return start, pc.add(end, (whole_start & ~whole_end) * MILLISECOND)


def _sessions(services: pa.Array, requests: pa.Array) -> pa.Array:
    """Names a session for each request: ``shop/813fc60c``.

    A lane would be wrong, because it serves many users in turn, and none was promised the others'
    writes.
    """
    short = pc.utf8_slice_codeunits(requests, -8)
    unique = len(pc.unique(short)) == len(pc.unique(requests))
    return pc.binary_join_element_wise(services, short if unique else requests, "/")


def _read(path: Path) -> Trace:
    with open_stream(path) as stream:
        head = read_block(stream, 1 << 16, path)
    if head.startswith(MAGIC):
        return read_parquet(path)
    for reader in READERS:
        if reader.can_read(path, head):
            return reader.read(path)[0]
    raise TracekitError(
        "TK201",
        "the mapping reads spans, but the file has none",
        at=str(path),
        found=first_line(head),
        want=", ".join(reader.name for reader in READERS),
        help="for any other log, remove [spans] from the mapping",
    )
