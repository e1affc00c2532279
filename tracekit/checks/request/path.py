"""Where the time of a request went: the chain of spans that its end had to wait for.

Read backward, a span waited for the child that ended last, then for the one that ended last before
that child began, and so on (Zhang et al. 2022, "CRISP: Critical Path Analysis of Large-Scale
Microservice Architectures", USENIX ATC).
"""

from collections.abc import Mapping, Sequence

from tracekit.base.immutable import immutable_value


@immutable_value
class Timed:
    """When a span began and ended, and whether it serves a call whose client waits for it."""

    start: int
    end: int
    serves_call: bool = False


@immutable_value
class Share:
    """A span's part of the path.

    It says when the span was on the path, by its caller's clock, and how much of that time was its
    own.
    """

    start: int
    end: int
    own: int


def critical_path(
    spans: Mapping[int, Timed], children: Mapping[int, Sequence[int]], chain: Sequence[int]
) -> dict[int, Share]:
    """The spans that the end of the last span of `chain` waited for. O(n log n).

    A child that outlives its parent was not waited for, unless it serves a call: a client that
    timed out waited until then. A server whose clock puts it outside its call is centred in that
    call. The spans' own times add up to the total duration, except for time between the spans of a
    chain, such as time in a queue.

    chain: the request's root span. If that only started the real work, the spans that led to it
        follow.
    """
    shares: dict[int, Share] = {}
    chained = set(chain)
    waiting = []
    limit = spans[chain[-1]].end
    for span in reversed(chain):
        end = min(limit, spans[span].end)
        limit = min(spans[span].start, end)
        waiting.append((span, limit, end, 0))

    while waiting:
        span, start, end, shift = waiting.pop()
        until = end
        own = 0
        placed = [
            (child, *_align(spans[child], spans[span], shift)) for child in children.get(span, ())
        ]
        for child, begun, ended, moved in sorted(placed, key=lambda p: (-p[2], p[1], p[0])):
            begun = max(begun, start)
            if span not in chained or span == chain[-1]:
                awaited = spans[child].serves_call or spans[child].end <= spans[span].end
                ended = min(ended, end) if awaited else ended
            if begun < ended <= until and child not in shares and child not in chained:
                own += until - ended
                until = begun
                waiting.append((child, begun, ended, moved))
        shares[span] = Share(start, end, own + until - start)
    return shares


def _align(child: Timed, parent: Timed, shift: int) -> tuple[int, int, int]:
    """A child's start and end on the root span's clock, and the offset of its own clock."""
    inside = parent.start <= child.start and child.end <= parent.end
    room = (parent.end - parent.start) - (child.end - child.start)
    if child.serves_call and not inside and room >= 0:
        shift += parent.start + room // 2 - child.start
    return child.start + shift, child.end + shift, shift
