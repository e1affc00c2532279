"""The paths of calls that a page carries, for ``static/paths.js``.

They come from the code behind ``show --path``, so the page and the terminal cannot disagree.
"""

import sys
from collections.abc import Sequence
from typing import Any

from tracekit.execution import Execution
from tracekit.report.html.article import Article
from tracekit.report.html.packing import plain
from tracekit.trace.schema import Kind
lazy from tracekit.analysis.causes import FAMILIES
lazy from tracekit.analysis.causes.calls import miss_of
lazy from tracekit.analysis.causes.common import EITHER_READ
lazy from tracekit.explain.paths.picture import draw_path
lazy from tracekit.explain.paths.steps import Paths

MAX_CALLS = 1_000
"""How many paths a page can mark in the lanes."""
MAX_PICTURES = 100
"""How many of the slowest calls, and of the findings' calls, get a waterfall too. That costs more."""
MAX_EVENTS = 200_000
"""The page of a larger run has only the paths that were asked for."""


def draw_paths(
    execution: Execution, articles: Sequence[Article], selected: Sequence[str]
) -> list[dict[str, Any]]:
    """Returns the paths of the slowest call, the findings' calls and then the other slow ones.

    The path of a read that missed a write names that write's invoke as ``missed``.

    selected: events whose calls must be included.
    """
    trace = execution.trace
    has_calls = trace.is_kind(Kind.INVOKE).any() and trace.outline is None
    is_too_large = len(trace) > MAX_EVENTS and not selected
    if is_too_large or not has_calls or not len(execution.happens_before.receives):
        return []
    paths = execution.derive(Paths)

    missed: dict[int, int] = {}
    rows = [trace.row(event) for event in selected]
    for article in articles[:MAX_CALLS]:
        if not (article.violation and article.check.check.startswith(FAMILIES)):
            continue
        found = (trace.find(step.event) for step in article.violation.events)
        rows += [row for row in found if row is not None]
        miss = miss_of(article.violation, execution)
        cause = article.violation.cause
        if miss and miss.write and not (cause and cause.code == EITHER_READ):
            missed.setdefault(int(paths.call_at[miss.read.invoke]), miss.write.invoke)
            rows.append(miss.write.invoke)

    slowest = paths.rank_by_latency().tolist() or paths.complete.tolist()
    complete = set(paths.complete.tolist())
    named = [call for call in paths.call_at[rows].tolist() if call in complete]
    drawn = dict.fromkeys([*slowest[:1], *named[:MAX_PICTURES], *slowest[:MAX_PICTURES]])
    pictures = []
    for call in list(drawn | dict.fromkeys([*named, *slowest]))[:MAX_CALLS]:
        if call in drawn:
            picture = plain(draw_path(execution, call), sys.maxsize)
        else:
            picture = {"events": list(map(trace.event, paths.chains.find(call).rows))}
        if call in missed:
            picture["missed"] = trace.event(missed[call])
        pictures.append(picture)
    return pictures
