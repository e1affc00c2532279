"""One request as a picture: the spans on its critical path, when each was on it, and what was its own."""

from __future__ import annotations

import numpy as np

from tracekit.base.words import count, duration
from tracekit.checks.request.path import Timed, critical_path
from tracekit.checks.request.requests import Requests
from tracekit.order.spans import SpanKind
from tracekit.results import Violation

SHOWN = 12
"""Spans that are shown; of more, those that took most time, and whoever caused them."""
LARGEST = 100_000
"""Spans of one request that are looked at."""
SHORTEST_ID = 16
"""Digits of a trace id that a tracing backend knows; Chrome's tasks are merely numbered."""


def waterfall(r: Requests, root: int) -> Violation:
    """The story of a request, the picture ``waterfall`` with it."""
    spans, children = _tree(r, root)
    last = max(spans, key=lambda span: (spans[span].end, -span))
    after = spans[last].end - spans[root].end
    # Mostly asynchronous work is followed to its end. Of a failure, only what led to it matters.
    chain = _chain(r, root, last) if after > r.took[root] and not r.failed[root] else [root]
    shares = critical_path(spans, children, chain)
    order, depth = [], {root: 0}
    waiting = [root]
    while waiting:  # callers before those whom they called, in the order of time
        span = waiting.pop()
        order.append(span)
        below = sorted((c for c in children.get(span, ()) if c in shares), key=lambda c: (-shares[c].start, c))
        depth |= dict.fromkeys(below, depth[span] + 1)
        waiting += below
    # Callers are shown with a span where there is room; the spans that took longest are shown in any case.
    longest = sorted(order, key=lambda s: (-shares[s].own, s))[:SHOWN]
    chosen = {root, *longest[: SHOWN // 2]}
    for span in longest:
        path = chosen.union(_chain(r, root, span))
        if len(path) <= SHOWN:
            chosen = path
    shown = [span for span in order if span in chosen]
    bars = [
        {
            "event": r.event(span), "process": r.process(span), "name": _label(r, span, root), "depth": depth[span],
            "start": shares[span].start - shares[root].start, "end": shares[span].end - shares[root].start,
            "own": shares[span].own, "failed": bool(r.failed[span]),
        }
        for span in shown
    ]  # fmt: skip
    took = max(share.end for share in shares.values()) - shares[root].start
    outcome = f"{'failed after' if r.failed[root] else 'took'} {duration(int(r.took[root]))}"
    outcome += f"; the work that it started ended after {duration(took)}" if len(chain) > 1 else ""
    trace = r.text("span.trace", root)
    searchable = f" Trace id: {trace}" if len(trace) >= SHORTEST_ID else ""
    return Violation(
        "slow-request",
        f"{r.name(root)} ({count(len(spans), 'span')}) {outcome}.{searchable}",
        r.execution.witness(r.begin[shown]),
        facts={"trace": trace},
        moment={"picture": "waterfall", "title": f"{r.name(root)}: {duration(took)}", "took": took, "spans": bars,
                "others": len(order) - len(shown)},
    )  # fmt: skip


def _label(r: Requests, span: int, root: int) -> str:
    """Without the long name of a thread that the first line has already."""
    same_thread = span != root and not r.text("span.service", span) and r.process(span) == r.process(root)
    return r.text("span.name", span) if same_thread else r.name(span)


def _chain(r: Requests, root: int, last: int) -> list[int]:
    """The spans by which one caused another."""
    chain = [last]
    while chain[-1] != root:
        chain.append(int(r.family.caused_by[chain[-1]]))
    return chain[::-1]


def _tree(r: Requests, root: int) -> tuple[dict[int, Timed], dict[int, list[int]]]:
    """The spans of a request with their times, and whom each caused. O(n)."""
    same = np.flatnonzero(r.family.trace == r.family.trace[root])[:LARGEST]
    caused_by, kind = r.family.caused_by, r.family.kind
    children: dict[int, list[int]] = {}
    for span, parent in zip(same.tolist(), caused_by[same].tolist(), strict=True):
        children.setdefault(parent, []).append(span)
    found, waiting = {}, [root]
    while waiting:
        span = waiting.pop()
        parent = int(caused_by[span])
        answers = parent >= 0 and kind[parent] == SpanKind.CLIENT and len(children[parent]) == 1
        found[span] = Timed(int(r.start[span]), int(r.end[span]), bool(answers))
        waiting += [child for child in children.get(span, ()) if child not in found]
    return found, children
