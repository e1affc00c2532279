"""Cuts for the rules of watches.

Those that compare a watch with the changes of the store need all changes.
"""

from __future__ import annotations

import numpy as np

from tracekit.analysis.parts.cut import SHARED, ByColumn, Cut, Labels, labels_of
from tracekit.analysis.parts.cuts.choosing import columns, stops
from tracekit.base.arrays import Bool
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace


def _steps(piece: Trace) -> Bool:
    return piece.named("watch.create", "watch.event", "watch.progress") | stops(piece)


def _label(piece: Trace, final: bool) -> Labels:
    return Labels(np.where(stops(piece), SHARED, labels_of(piece, "watch.id", 0) + piece.process))


def _steps_and_calls(piece: Trace) -> Bool:
    return _steps(piece) | piece.is_kind(Kind.INVOKE, Kind.OK, Kind.FAIL, Kind.INFO)


CUTS = (
    ByColumn(
        "by watch",
        ("watch.unique", "watch.ordered", "watch.atomic", "watch.filter"),
        _steps,
        columns("watch.*"),
        needs_all_sends=True,
        label=_label,
    ),
    Cut(
        "in one part, using only watches and operations",
        ("watch.*",),
        _steps_and_calls,
        columns("watch.*", "op", "f", "key", "value", "history.*"),
        needs_all_sends=True,
    ),
)
