"""Breadth-first searches through the lattice of consistent cuts, one level at a time.

See Cooper and Marzullo, "Consistent Detection of Global Predicates", 1991. There may be
exponentially many cuts, so every search has a limit on cuts and on time. It keeps two levels of the
lattice in memory.
"""

import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field

import numpy as np

from tracekit.base.statements import Statement, Why
from tracekit.order.cuts import Cut
from tracekit.order.global_states.conditions import Condition
from tracekit.order.global_states.scope import RelevantEvents

Counts = tuple[int, ...]

CUTS_PER_TURN = 1_000
"""The number of cuts between deadline checks."""


@dataclass
class Lattice:
    """A search through the consistent cuts of the relevant events.

    Attributes
    ----------
    examined: the number of cuts visited so far.
    why_stopped: why the search gave up and how far it got; empty if it did not.
    """

    relevant: RelevantEvents
    condition: Condition
    examined: int = 0
    why_stopped: str = ""
    _needs: dict[tuple[int, int], Counts] = field(default_factory=dict)

    def witness(self, good: Callable[[Cut], bool]) -> tuple[Cut | None, Cut | None]:
        """The first `good` cut that satisfies the condition.

        It also returns the first cut that satisfies it but is not good.
        """
        doubtful: Cut | None = None
        for counts, holds in self._visit(passes_matches=True):
            if holds:
                cut = self.cut(counts)
                if good(cut):
                    return cut, doubtful
                doubtful = doubtful or cut
        return None, doubtful

    def avoided(self) -> tuple[bool, Cut | None]:
        """Whether some path from the first cut to the last avoids the condition.

        If not, also a cut that blocks it.
        """
        met: Counts | None = None
        last = tuple(len(states) - 1 for states in self.relevant.states)
        for counts, holds in self._visit(passes_matches=False):
            if holds:
                met = met or counts
            elif counts == last:
                return True, None
        return False, None if met is None else self.cut(met)

    def cut(self, counts: Counts) -> Cut:
        """The smallest cut of the execution for a cut of the relevant events."""
        return self.relevant.cut(np.array(counts, np.int64))

    def _visit(self, *, passes_matches: bool) -> Iterator[tuple[Counts, bool]]:
        """Yields the cuts level by level, each with whether it satisfies the condition.

        passes_matches: whether to continue from a cut that does.
        """
        states = [some.tolist() for some in self.relevant.states]
        level: set[Counts] = {(0,) * len(states)}
        size = 0
        limit = self.relevant.scope.limit
        ends = self.relevant.scope.ends
        while level:
            judged: list[tuple[Counts, bool]] = []
            for counts in sorted(level):
                if self.examined >= limit:
                    self._give_up(f"more than {limit:,} consistent cuts", size)
                elif self.examined % CUTS_PER_TURN == 0 and time.monotonic() > ends:
                    self._give_up(f"time ran out after {self.examined:,} consistent cuts", size)
                if self.why_stopped:
                    yield from judged
                    return
                self.examined += 1
                state = [some[n] for some, n in zip(states, counts, strict=True)]
                judged.append((counts, self.condition.holds(state)))
            yield from judged
            followed = (counts for counts, holds in judged if passes_matches or not holds)
            level = self._above(followed, limit - self.examined)
            size += 1

    def _above(self, level: Iterable[Counts], most: int) -> set[Counts]:
        """The consistent cuts with one more event. It stops once there are more than `most`."""
        successors: set[Counts] = set()
        for counts in level:
            for p, number in enumerate(counts):
                if number + 1 < len(self.relevant.states[p]) and self._enabled(counts, p):
                    successors.add((*counts[:p], number + 1, *counts[p + 1 :]))
            if len(successors) > most:
                break
        return successors

    def _enabled(self, counts: Counts, p: int) -> bool:
        """Whether the cut contains the past of the next event of p."""
        key = (p, counts[p])
        if key not in self._needs:
            row = self.relevant.needs[self.relevant.starts[p] + counts[p]].tolist()
            row[p] = 0
            self._needs[key] = tuple(row)
        return all(want <= have for want, have in zip(self._needs[key], counts, strict=True))

    def _give_up(self, why: str, size: int) -> None:
        total = len(self.relevant.rows)
        self.why_stopped = Statement(
            Why.BUDGET,
            f"{why}, covering up to {size:,} of the {total:,} events that change the expression; "
            "try an expression with fewer processes, or a window",
        )
