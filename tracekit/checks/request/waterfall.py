"""Pictures one request: the spans on its critical path, when each was on it, and how much time was
its own.
"""

from __future__ import annotations

from collections.abc import Sequence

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
    last = max(spans, key=lambda span: (spans[span].end, -span))
    after = spans[last].end - spans[root].end
    # Follow work that is mostly asynchronous to its end. For a failure, only what led to it
    # matters.
    chain = _chain(r, root, last) if after > r.took[root] and not r.failed[root] else [root]
    shares = critical_path(spans, children, chain)
    order = []
    depth = {root: 0}
    waiting = [root]
    while waiting:  # Callers before callees, in time order.
        span = waiting.pop()
        order.append(span)
        below = sorted(
            (c for c in children.get(span, ()) if c in shares), key=lambda c: (-shares[c].start, c)
        )
        depth |= dict.fromkeys(below, depth[span] + 1)
        waiting += below
    # The spans that took longest are always shown, and their callers if there is room.
    longest = sorted(order, key=lambda s: (-shares[s].own, s))[:MAX_BARS]
    chosen = {root, *longest[: MAX_BARS // 2]}
    for span in longest:
        path = chosen.union(_chain(r, root, span))
        if len(path) <= MAX_BARS:
            chosen = path
    shown = [span for span in order if span in chosen]
    bars = [
        {
            "event": r.event(span),
            "process": r.process(span),
            "name": _label(r, span, root),
            "depth": depth[span],
            "start": shares[span].start - shares[root].start,
            "end": shares[span].end - shares[root].start,
            "own": shares[span].own,
            "failed": bool(r.failed[span]),
            "working": _working(
                shares[span],
                [shares[c] for c in children.get(span, ()) if c in shares],
                shares[root],
            ),
        }
        for span in shown
    ]
    took = max(share.end for share in shares.values()) - shares[root].start
    outcome = f"{'failed after' if r.failed[root] else 'took'} {duration(int(r.took[root]))}"
    outcome += (
        f"; the work that it started finished after {duration(took)}" if len(chain) > 1 else ""
    )
    trace = r.text("span.trace", root)
    searchable = f" Trace id: {trace}" if len(trace) >= MIN_ID_LENGTH else ""
    return Violation(
        "slow-request",
        f"{r.name(root)} ({count(len(spans), 'span')}) {outcome}.{searchable}",
        r.execution.witness(r.begin[shown]),
        facts={"trace": trace},
        moment={
            "picture": "waterfall",
            "title": f"{r.name(root)}: {duration(took)}",
            "took": took,
            "spans": bars,
            "others": len(order) - len(shown),
        },
    )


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
