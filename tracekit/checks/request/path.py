"""Where the time of a request went: the chain of spans that its end had to wait for.

Zhang et al. 2022, "CRISP: Critical Path Analysis of Large-Scale Microservice Architectures" (USENIX ATC): read
backwards, a span waited for the child that ended last, before that for the one that ended last before that one began,
and so on.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from tracekit.base.immutable import immutable_value


@immutable_value
class Timed:
    """A span of a request: when it began and ended, and whether its caller waited for it as for an answer."""

    start: int
    end: int
    answers: bool = False


@immutable_value
class Share:
    """What a span has of the path: when it was on it (by its caller's clock), and the time that was its own."""

    start: int
    end: int
    own: int


def critical_path(
    spans: Mapping[int, Timed], children: Mapping[int, Sequence[int]], chain: Sequence[int]
) -> dict[int, Share]:
    """The spans that the end of the last one of `chain` waited for. O(n log n).

    chain: the request's first span; where it only set off what mattered, the spans that caused each other behind it.

    A child that goes on after its parent has ended was not waited for, unless it is the server of a call: a client that
    timed out waited for it until then. A server whose clock puts it outside of the call that it answers is taken to lie
    in the middle of it. The own times add up to the duration of the whole; between the spans of a chain may lie time
    that was nobody's, as in a queue.
    """
    shares: dict[int, Share] = {}
    chained = set(chain)
    waiting, limit = [], spans[chain[-1]].end
    for span in reversed(chain):
        end = min(limit, spans[span].end)
        limit = min(spans[span].start, end)
        waiting.append((span, limit, end, 0))
    while waiting:
        span, start, end, shift = waiting.pop()
        until, own = end, 0
        placed = [(child, *_placed(spans[child], spans[span], shift)) for child in children.get(span, ())]
        for child, begun, ended, moved in sorted(placed, key=lambda p: (-p[2], p[1], p[0])):
            begun = max(begun, start)
            if span not in chained or span == chain[-1]:
                awaited = spans[child].answers or spans[child].end <= spans[span].end
                ended = min(ended, end) if awaited else ended
            if begun < ended <= until and child not in shares and child not in chained:
                own += until - ended
                until = begun
                waiting.append((child, begun, ended, moved))
        shares[span] = Share(start, end, own + until - start)
    return shares


def _placed(child: Timed, parent: Timed, shift: int) -> tuple[int, int, int]:
    """When a child began and ended on the clock of the request's first span, and by how much its own clock differs."""
    inside = parent.start <= child.start and child.end <= parent.end
    room = (parent.end - parent.start) - (child.end - child.start)
    if child.answers and not inside and room >= 0:
        shift += parent.start + room // 2 - child.start
    return child.start + shift, child.end + shift, shift
