"""Finds the signs that a tracer kept only some of its spans."""

import re
from collections.abc import Callable
from contextlib import suppress

import numpy as np
import pyarrow.compute as pc

from tracekit.base.arrays import isin
from tracekit.base.words import count
from tracekit.inputs.read.formats.tracing.attributes import column_name
from tracekit.inputs.read.formats.tracing.span_table import SpanTable
from tracekit.order.spans import SpanKind
from tracekit.trace.columns import numbers_of
from tracekit.trace.trace import Trace

TRACE_STATE = "w3c.tracestate"
"""Jaeger and Zipkin keep a span's trace state under this name."""
_THRESHOLD = re.compile(r"(?:^|[,\s])ot=(?:[^,]*;)?(?:th:0*[1-9a-f]|p:[1-9])")
"""OpenTelemetry's rejection threshold, or the older exponent of the probability. Zero keeps every
span."""
SIGNS: dict[str, Callable[[str], bool]] = {
    "sampler.type": lambda kind: kind in ("ratelimiting", "lowerbound"),
    "sampler.param": lambda probability: 0 < float(probability) < 1,
    "sampling.probability": lambda probability: float(probability) < 1,
    "SampleRate": lambda one_in: float(one_in) > 1,
    "sampleRate": lambda one_in: float(one_in) > 1,
    TRACE_STATE: lambda state: _THRESHOLD.search(state) is not None,
}
"""The attributes in which samplers describe themselves, each with a test of whether spans are
dropped."""


def stated_sampling(trace: Trace) -> str | None:
    """Returns the attribute by which some span says that it was sampled.

    An example is ``sampler.param is 0.1``.
    """
    for name, drops_some in SIGNS.items():
        column = trace.get(column_name(name))
        if column is None:
            continue
        if column.texts is not None:
            values = column.texts.to_pylist()
        else:
            values = np.unique(column.array[column.filled])
        for value in map(str, values):
            with suppress(ValueError):
                if drops_some(value):
                    return f"{name} is {value}"
    return None


def why_incomplete(spans: SpanTable) -> str | None:
    """Says why spans must be missing, if they show it.

    The caller of a server or a consumer need not be traced.
    """
    if stated := stated_sampling(spans.trace):
        return f"the spans are sampled ({stated})"
    request = spans.text("span.trace").fill_null("")
    ids, parents = (
        pc.binary_join_element_wise(request, spans.text(f"span.{name}"), " ")
        for name in ("id", "parent")
    )
    orphans = numbers_of(pc.and_(parents.is_valid(), pc.invert(pc.is_in(parents, ids))))
    orphans = orphans & ~isin(spans.kinds(), (SpanKind.SERVER, SpanKind.CONSUMER))
    if not orphans.any():
        return None
    return f"spans were sampled or lost ({count(int(orphans.sum()), 'span')} without their parent)"
