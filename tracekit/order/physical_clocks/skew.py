"""The declared bounds on how far the physical clocks of two processes may differ."""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable
from tracekit.trace.trace import Trace

UNDECLARED = np.iinfo(np.int64).max


@immutable
class Skew:
    """Bounds in nanoseconds, or `UNDECLARED`.

    If several apply, the smallest counts. O(processes) memory.

    Attributes
    ----------
    common: the bound for every pair of clocks, from ``bounds.skew_ns``.
    own: shape (processes,): each process's bound against all others. For a pair, the larger of the
        two counts.
    domain: shape (processes,): processes in one domain read the same clock. A domain has the code
        of one of its members.
    """

    common: int
    own: Int64
    domain: Int64

    @classmethod
    def uniform(cls, trace: Trace, bound: int) -> Skew:
        """The same bound for every pair of processes."""
        return cls(
            bound, np.full(len(trace.processes), UNDECLARED), np.arange(len(trace.processes))
        )

    @classmethod
    def declared(cls, trace: Trace, most: int = UNDECLARED) -> Skew:
        """The bounds from ``bounds.skew_ns`` and ``clocks``, capped at `most`."""

        def bound(declaration: Any) -> int:
            if "skew_ns" not in declaration:
                return UNDECLARED
            return int(np.clip(declaration["skew_ns"], 0, most))

        skew = cls.uniform(trace, bound(trace.run.bounds))
        domains: dict[str, int] = {}
        for name, declaration in trace.run.clocks.items():
            code = trace.process_code(name)
            if code >= 0 and isinstance(declaration, dict):
                skew.own[code] = bound(declaration)
            if code >= 0 and isinstance(declaration, str):
                skew.domain[code] = domains.setdefault(declaration, code)
        return skew

    def __getitem__(self, processes: tuple[Any, Any]) -> Int64:
        """``skew[first, second]`` is the bound between two processes, elementwise for arrays."""
        first, second = processes
        apart = np.minimum(np.maximum(self.own[first], self.own[second]), self.common)
        bound: Int64 = np.where(self.domain[first] == self.domain[second], 0, apart)
        return bound

    @property
    def bounded(self) -> NDArray[np.bool_]:
        """Shape (processes,): which processes have a bound against some other process."""
        has_bound = np.minimum(self.own, self.common) < UNDECLARED
        bounded: NDArray[np.bool_] = (has_bound & (has_bound.sum() > 1)) | (
            np.bincount(self.domain)[self.domain] > 1
        )
        return bounded

    def largest(self, among: Int64) -> int:
        """The largest bound between any two of some processes."""
        several = (self.domain[among] != self.domain[among[:1]]).any()
        return min(int(self.own[among].max()), self.common) if several else 0

    def largest_declared(self, among: Int64) -> int:
        """Like `largest`, but only over the processes that have a bound."""
        return self.largest(among[np.minimum(self.own[among], self.common) < UNDECLARED])
