"""Finds a line that every run of a group has, and that no healthy run has.

    violated:  acquired, lease ran out, acquired        healthy:  acquired, released
    violated:  retrying, lease ran out, acquired        healthy:  retrying, acquired ...

Here that is "lease ran out". Lines are compared by shape, so their numbers may differ. The line may
be a cause, a consequence or chance, so it is only quoted. Weaker differences, such as a line that
is merely more frequent, mislead more often than they help.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence, Set
from dataclasses import replace

import numpy as np

from tracekit.analysis.summary import words
from tracekit.base.words import clean
from tracekit.inputs.lines.files import LogFiles, as_quoted, with_node_logs
from tracekit.inputs.lines.table import LineTable
from tracekit.report.ci.groups import Observation, RunGroup
from tracekit.trace.trace import Trace

MIN_FAILING = 2
MIN_HEALTHY = 5
FEW_SHAPES = 20
"""For up to this many shapes, searching for their words is faster than shaping every line."""
OF_TESTER = f"{words.TESTER}|{words.TEST_BEGINS}"
"""That only failed tests say FAIL is no news."""


def observe(groups: Sequence[RunGroup], traces: Sequence[Trace | None]) -> list[RunGroup]:
    """Adds an observation to each group that has one.

    traces: those of all runs. One that is None has no lines to compare.
    """
    healthy = [traces[at] for group in groups if group.is_healthy for at in group.runs]
    observed = []
    for group in groups:
        observation = None
        if not group.is_healthy and len(group.runs) >= MIN_FAILING and len(healthy) >= MIN_HEALTHY:
            observation = _compare([traces[at] for at in group.runs], healthy)
        observed.append(replace(group, observation=observation))
    return observed


def _compare(
    failing: Sequence[Trace | None], healthy: Sequence[Trace | None]
) -> Observation | None:
    shortest, *others = failing
    shapes = _find_shapes(shortest) or set()

    # The first few healthy runs usually rule out every shape, and the longest rule out most.
    compared = 0
    for trace in reversed(healthy):
        if not shapes:
            return None
        harmless = _find_shapes(trace, shapes)
        if harmless is not None:
            shapes -= harmless
            compared += 1
    if compared < MIN_HEALTHY:
        return None
    for trace in others:
        if not shapes:
            return None
        shapes &= _find_shapes(trace, shapes) or set()

    introduction = f"Each has a line like this, and none of {compared:,} runs that hold does:"
    for table in _read_tables(shortest):
        hits = np.flatnonzero(table.shapes.among(list(shapes)))
        if len(hits):
            text = as_quoted(table.message(hits[0]))
            return Observation(clean(text), clean(table.place(hits[0])), introduction)
    return None


def _find_shapes(trace: Trace | None, wanted: Set[str] = frozenset()) -> set[str] | None:
    """Returns the shapes of a run's lines, or None if it has no lines.

    wanted: if there are any, other shapes may be left out.
    """
    pieces = []
    for table in _read_tables(trace):
        if 0 < len(wanted) <= FEW_SHAPES:
            is_kept = table.search("|".join(max(shape.split(), key=len) for shape in wanted))
        else:
            is_kept = ~table.search(OF_TESTER)
        kept = table.take(np.flatnonzero(is_kept))
        pieces.append(kept.shapes.labels if kept else [])
    return {shape for piece in pieces for shape in piece if shape} if pieces else None


def _read_tables(trace: Trace | None) -> Iterator[LineTable]:
    if trace is None:
        return
    files = LogFiles(with_node_logs(trace))
    for path in filter(files.has_lines, files.paths):
        yield from files.own_text(path).tables()
