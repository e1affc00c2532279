"""Merges several files of one traced system.

A call's two ends may be in different files, so messages are rematched.
"""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.formats.tracing import traceparent
from tracekit.inputs.read.formats.tracing.span_table import SpanTable
from tracekit.inputs.read.formats.tracing.spans import NO_TIME, TEXTS, TIMES, Spans
from tracekit.order.spans import combined, text_codes
from tracekit.trace.columns import numbers_of
from tracekit.trace.join import disambiguate_sources, joint_path, with_accounts_of
from tracekit.trace.origins.time_sources import with_sources_from
from tracekit.trace.trace import Trace

DIGITS = {"trace": 32, "id": 16, "parent": 16}
"""The lengths of ids. Jaeger and Zipkin omit the leading zeros that OTLP writes."""


def merge_traced(traces: Sequence[Trace], always: bool = True) -> list[Trace]:
    """Merges all files of spans into one trace, and all logs with traceparents into another.

    O(n log n).

    always: if false, merge only if some request appears in two of the files.
    """
    merged = list(traces)
    for belongs, merge in ((_only_spans, _merge_spans), (traceparent.is_log, traceparent.merge)):
        some = [trace for trace in merged if "span.trace" in trace and belongs(trace)]
        if len(some) > 1 and (always or _share_requests(some)):
            whole = merge(disambiguate_sources(some))
            whole = with_sources_from(whole, whole.get("source"))
            merged = [whole, *(trace for trace in merged if trace not in some)]
    return merged


def _only_spans(trace: Trace) -> bool:
    if "span.kind" not in trace:
        return False
    return bool(trace.named("span.start", "span.end", "span.send", "span.receive").all())


def _share_requests(traces: Sequence[Trace]) -> bool:
    ids = pa.concat_arrays([_requests(trace) for trace in traces])
    return len(pc.unique(ids)) < len(ids)


def _requests(trace: Trace) -> pa.Array:
    """Returns the distinct trace ids that a file contains or links to."""
    columns = (trace.get(name) for name in ("span.trace", "span.links"))
    texts = pa.chunked_array(
        [c.texts for c in columns if c is not None and c.texts is not None], pa.string()
    )
    ids = pc.replace_substring_regex(pc.list_flatten(pc.split_pattern(texts, " ")), "-.*", "")
    return pc.unique(pc.ascii_lpad(ids, DIGITS["trace"], "0"))


def _merge_spans(traces: Sequence[Trace]) -> Trace:
    name = joint_path(traces)
    spans = Spans(Rejects(name))
    for trace in traces:
        _add(spans, SpanTable(trace))
    merged = spans.trace(Path(name), "")

    whole = {"start": True, "end": True}
    are_all_whole = all(
        trace.run.coverage.get(process) == whole for trace in traces for process in trace.processes
    )
    coverage = dict.fromkeys(merged.processes, whole) if are_all_whole else {}

    inferred = dict.fromkeys(phrase for trace in (*traces, merged) for phrase in trace.inferred)
    return replace(
        with_accounts_of(traces, merged),
        run=replace(traces[0].run, coverage=coverage),
        complete=all(trace.complete for trace in traces),
        inferred=tuple(inferred),
    )


def _add(spans: Spans, table: SpanTable) -> None:
    names = ("span.service", "span.instance")
    instance = combined(*(text_codes(table.trace, name, table.starts) for name in names))
    first = np.unique(instance, return_index=True)[1]
    named = zip(
        *(table.text(name).take(first).fill_null("").to_pylist() for name in names), strict=True
    )
    places = np.array([spans.place(*both) for both in named], np.int64)
    numbers = {
        "kind": table.kinds(),
        "failed": table.failed(),
        "place": places[instance],
        "line": table.lines(),
    }
    numbers |= {
        name: numbers_of(times.fill_null(NO_TIME))
        for name, times in zip(TIMES, table.times(), strict=True)
    }
    for name, array in table.attributes().items():
        spans.attributes.add_array(
            name, spans.count + np.flatnonzero(numbers_of(array.is_valid())), array.drop_null()
        )

    spans.links += [
        (spans.count + owner, trace.zfill(DIGITS["trace"]), span.zfill(DIGITS["id"]))
        for owner, trace, span in table.links()
    ]
    spans.sources.append(table.text("source"))
    text = {
        name: pc.ascii_lpad(table.text(f"span.{name}"), DIGITS.get(name, 0), "0") for name in TEXTS
    }
    spans.add_columns(text, numbers)
