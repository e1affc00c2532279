"""The transitions that only Python can compute: appends, and calls of a model's step function."""

from collections.abc import Iterable, Sequence

import numpy as np

from tracekit.execution import STEPS_PER_SECOND
from tracekit.history.models.actions import Space
from tracekit.kernels.engine import kernels
from tracekit.kernels.linearizability import transitions as moves

STEPS_PER_CALL = 200
"""The budget steps charged for one call of a model's step function."""

STATE_FACTOR = 8
"""An estimate of the bytes that states and transitions take in Python, per byte of the kernel's
table."""


class Transitions:
    """The hash `table` in which kernels look up transitions. It is filled as they ask for them."""

    def __init__(self, space: Space) -> None:
        self.table = np.full((1024, 4), -1, np.int64)
        self._space = space
        self._entries = 0
        self._known: set[tuple[int, int]] = set()

    @property
    def nbytes(self) -> int:
        """An estimate of the memory that the table and the model's states take."""
        return self.table.nbytes * STATE_FACTOR

    def compute(self, state: int, arguments: Iterable[int]) -> int:
        """Adds the missing transitions from a state, and returns the budget steps that it took."""
        missing = [argument for argument in arguments if (state, argument) not in self._known]
        seconds_before = self._seconds_in_model()
        for argument in missing:
            self._add(state, argument, self._space.successors(state, argument))
        seconds = self._seconds_in_model() - seconds_before
        return STEPS_PER_CALL * len(missing) + int(seconds * STEPS_PER_SECOND)

    def _seconds_in_model(self) -> float:
        """The time spent so far in a model that the user wrote."""
        return getattr(self._space, "seconds_taken", 0.0)

    def _add(self, state: int, argument: int, successors: Sequence[int]) -> None:
        entries = [2 * after + 1 for after in successors[:-1]]
        entries.append(2 * successors[-1] if successors else moves.REFUSED)
        self._entries += len(entries)
        size = len(self.table)
        while size <= 2 * self._entries:
            size *= 2
        if size > len(self.table):
            larger = np.full((size, 4), -1, np.int64)
            kernels("linearizability.transitions", work=4 * len(self.table)).rehash(
                self.table, larger
            )
            self.table = larger
        for nth, entry in enumerate(entries):
            moves.remember(self.table, state, argument, nth, entry)
        self._known.add((state, argument))
