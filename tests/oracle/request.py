"""Requests by definition: walked back a tick at a time, and call by call."""

from collections import Counter
from collections.abc import Mapping, Sequence


def own_times(
    spans: Mapping[int, tuple[int, int]], parent: Mapping[int, int], root: int
) -> Counter[int]:
    """Ticks of the root's duration by the span that its end waited for then.

    From the end backwards: whoever is waited for, waits itself for a child from the moment on at
    which that one ended.
    """
    times: Counter[int] = Counter()
    stack = [root]
    left = set(spans) - {root}
    for tick in range(spans[root][1], spans[root][0], -1):
        while len(stack) > 1 and tick <= spans[stack[-1]][0]:
            stack.pop()
        while True:
            ended = [
                s for s in left if parent.get(s) == stack[-1] and spans[s][1] == tick > spans[s][0]
            ]
            ended = [s for s in ended if tick > spans[stack[-1]][0]]
            if not ended:
                break
            stack.append(min(ended, key=lambda s: (spans[s][0], s)))
            left.discard(stack[-1])
        times[stack[-1]] += 1
    return times


def retries(calls: Sequence[tuple[int, int, int, bool]]) -> set[int]:
    """Calls (group, start, end, failed) that follow one of their group that had failed by then,
    with none between.
    """
    order = sorted(range(len(calls)), key=lambda i: (calls[i][1], i))
    again = set()
    for i in order:
        before = [j for j in order[: order.index(i)] if calls[j][0] == calls[i][0]]
        if before and calls[before[-1]][3] and calls[before[-1]][2] <= calls[i][1]:
            again.add(i)
    return again
