"""Trace validation by its definition: every permutation of the events, and every state that it may
lead to.
"""

from collections.abc import Collection, Iterator, Sequence
from itertools import permutations

Relation = Collection[tuple[int, int]]


def explained(
    initial: Collection[int], hidden: Relation, steps: Sequence[Relation], before: Relation
) -> Iterator[tuple[tuple[int, ...], set[int]]]:
    """Every sequence of events that some behaviour begins with, and the states possible behind it.

    steps: for each event, the pairs of states that it may connect. before: pairs of events whose
        order is known.
    """

    def closed(states: set[int]) -> set[int]:
        more = states | {new for old, new in hidden if old in states}
        return states if more == states else closed(more)

    for length in range(len(steps) + 1):
        for order in permutations(range(len(steps)), length):
            if all(a in order[: order.index(b)] for a, b in before if b in order):
                states = closed(set(initial))
                for event in order:
                    states = closed({new for old, new in steps[event] if old in states})
                if states:
                    yield order, states
