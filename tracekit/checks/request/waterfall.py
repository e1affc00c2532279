"""Pictures one request: the spans on its critical path, when each was on it, and its own time."""

from collections.abc import Mapping, Sequence

import numpy as np

from tracekit.base.words import count, duration
from tracekit.checks.request.path import Share, Timed, critical_path
from tracekit.checks.request.requests import Requests
from tracekit.order.spans import SpanKind
from tracekit.results import Violation

MAX_BARS = 12
"""The most spans shown. Those that took longest are kept, together with their callers."""
MAX_INTERVALS = 100
"""The most intervals of self time that one bar shows. The longest are kept."""
MAX_SPANS = 100_000
"""The most spans of one request that are examined."""
MIN_ID_LENGTH = 16
"""The fewest digits in a trace id that a tracing backend would know. Chrome's tasks only have short
numbers."""


def waterfall(r: Requests, root: int) -> Violation:
    """Describes a request, with the picture ``waterfall``."""
    spans, children = _tree(r, root)

    # Follow work that is mostly asynchronous to its end. For a failure, only what led to it
    # matters.
    last_span = max(spans, key=lambda span: (spans[span].end, -span))
    is_mostly_async = spans[last_span].end - spans[root].end > r.took[root]
    chain = _chain(r, root, last_span) if is_mostly_async and not r.failed[root] else [root]
    shares = critical_path(spans, children, chain)
    start = shares[root].start
    took = max(share.end for share in shares.values()) - start

    depths = _depths(root, children, shares)
    shown = _choose_spans(r, root, list(depths), shares)
    bars = []
    for span in shown:
        share = shares[span]
        callees = [shares[child] for child in children.get(span, ()) if child in shares]
        bar = {
            "event": r.event(span),
            "process": r.process(span),
            "name": _label(r, span, root),
            "depth": depths[span],
            "start": share.start - start,
            "end": share.end - start,
            "took": spans[span].end - spans[span].start,
            "own": share.own,
            "failed": bool(r.failed[span]),
            "working": _working(share, callees, shares[root]),
        }
        bars.append(bar)

    subject = r.name(root)
    if len(chain) > 1:
        subject += " and the work that it started"
    return Violation(
        "slow-request",
        _summarize(r, root, len(spans), async_end=took if len(chain) > 1 else None),
        r.execution.witness(r.begin[shown]),
        facts={"trace": r.text("span.trace", root)},
        moment={
            "picture": "waterfall",
            "title": f"{subject}: {duration(took)}",
            "took": took,
            "spans": bars,
            "others": len(depths) - len(shown),
        },
    )


def _depths(
    root: int, children: Mapping[int, Sequence[int]], shares: Mapping[int, Share]
) -> dict[int, int]:
    """The depth of each span on the critical path. Callers come before callees, in time order."""
    depths = {}
    stack = [(root, 0)]
    while stack:
        span, depth = stack.pop()
        depths[span] = depth
        callees = [child for child in children.get(span, ()) if child in shares]
        callees.sort(key=lambda child: (-shares[child].start, child))
        stack += [(child, depth + 1) for child in callees]
    return depths


def _choose_spans(
    r: Requests, root: int, spans: Sequence[int], shares: Mapping[int, Share]
) -> list[int]:
    """Keeps the spans that took longest, and their callers if there is room."""
    longest = sorted(spans, key=lambda span: (-shares[span].own, span))[:MAX_BARS]
    chosen = {root, *longest[: MAX_BARS // 2]}
    for span in longest:
        with_callers = chosen.union(_chain(r, root, span))
        if len(with_callers) <= MAX_BARS:
            chosen = with_callers
    return [span for span in spans if span in chosen]


def _summarize(r: Requests, root: int, spans: int, async_end: int | None) -> str:
    """Says how long a request took, and when its asynchronous work ended if that was followed."""
    verb = "failed after" if r.failed[root] else "took"
    summary = f"{r.name(root)} ({count(spans, 'span')}) {verb} {duration(int(r.took[root]))}"
    if async_end is not None:
        summary += f"; the work that it started finished after {duration(async_end)}"
    summary += "."
    trace_id = r.text("span.trace", root)
    if len(trace_id) >= MIN_ID_LENGTH:
        summary += f" Trace id: {trace_id}"
    return summary


def _working(span: Share, children: Sequence[Share], root: Share) -> list[list[int]]:
    """The intervals in which a span waited for no child, counted from the start of the request."""
    waits = sorted((child.start, child.end) for child in children if child.start < span.end)
    starts = [span.start, *(end for _, end in waits)]
    ends = [*(start for start, _ in waits), span.end]
    between = [
        [start - root.start, end - root.start]
        for start, end in zip(starts, ends, strict=True)
        if start < end
    ]
    return sorted(sorted(between, key=lambda pair: pair[0] - pair[1])[:MAX_INTERVALS])


def _label(r: Requests, span: int, root: int) -> str:
    """A span's label, without the long thread name that the first line already has."""
    same_thread = (
        span != root and not r.text("span.service", span) and r.process(span) == r.process(root)
    )
    return r.text("span.name", span) if same_thread else r.name(span)


def _chain(r: Requests, root: int, last: int) -> list[int]:
    """The spans from `root` down to `last`."""
    chain = [last]
    while chain[-1] != root:
        chain.append(int(r.family.caused_by[chain[-1]]))
    return chain[::-1]


def _tree(r: Requests, root: int) -> tuple[dict[int, Timed], dict[int, list[int]]]:
    """The spans of a request with their times, and the children of each. O(n)."""
    same = np.flatnonzero(r.family.trace == r.family.trace[root])[:MAX_SPANS]
    caused_by = r.family.caused_by
    kind = r.family.kind
    children: dict[int, list[int]] = {}
    for span, parent in zip(same.tolist(), caused_by[same].tolist(), strict=True):
        children.setdefault(parent, []).append(span)
    spans = {}
    waiting = [root]
    while waiting:
        span = waiting.pop()
        parent = int(caused_by[span])
        serves_call = parent >= 0 and kind[parent] == SpanKind.CLIENT and len(children[parent]) == 1
        spans[span] = Timed(int(r.start[span]), int(r.end[span]), bool(serves_call))
        waiting += [child for child in children.get(span, ()) if child not in spans]
    return spans, children
