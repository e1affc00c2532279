"""Splitters for the rules of watches.

Those that compare a watch with the changes of the store need all changes.
"""

import numpy as np

from tracekit.analysis.parts.splitter import SHARED, Labels, Partitioner, Splitter, labels_of
from tracekit.analysis.parts.splitters.choosing import columns, stops
from tracekit.base.arrays import Bool
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace


def _steps(chunk: Trace) -> Bool:
    return chunk.named("watch.create", "watch.event", "watch.progress") | stops(chunk)


def _label(chunk: Trace, final: bool) -> Labels:
    return Labels(np.where(stops(chunk), SHARED, labels_of(chunk, "watch.id", 0) + chunk.process))


def _steps_and_calls(chunk: Trace) -> Bool:
    return _steps(chunk) | chunk.is_kind(Kind.INVOKE, Kind.OK, Kind.FAIL, Kind.INFO)


SPLITTERS = (
    Partitioner(
        "by watch",
        ("watch.unique", "watch.ordered", "watch.atomic", "watch.filter"),
        _steps,
        columns("watch.*"),
        needs_all_sends=True,
        label=_label,
    ),
    Splitter(
        "in one part, using only watches and operations",
        ("watch.*",),
        _steps_and_calls,
        columns("watch.*", "op", "f", "key", "value", "history.*"),
        needs_all_sends=True,
    ),
)
