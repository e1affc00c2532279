"""By how much the physical clocks of two processes may differ, as the run declares it."""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable
from tracekit.trace.trace import Trace

UNDECLARED = np.iinfo(np.int64).max


@immutable
class Skew:
    """Bounds in ns, `UNDECLARED` where nobody said; of several statements the smallest counts. O(processes) memory.

    Attributes
    ----------
    common: bounds every two clocks: ``bounds.skew_ns``.
    own: shape (processes,): a process's bound against all others; of two such bounds the larger counts.
    domain: shape (processes,): processes of one domain read one clock. It is named by one of them.
    """

    common: int
    own: Int64
    domain: Int64

    @classmethod
    def uniform(cls, trace: Trace, bound: int) -> Skew:
        """One bound for every two processes."""
        return cls(bound, np.full(len(trace.processes), UNDECLARED), np.arange(len(trace.processes)))

    @classmethod
    def declared(cls, trace: Trace, most: int = UNDECLARED) -> Skew:
        """What ``bounds.skew_ns`` and ``clocks`` say. most: larger bounds count as this one."""

        def bound(said: Any) -> int:
            return int(np.clip(said["skew_ns"], 0, most)) if "skew_ns" in said else UNDECLARED

        skew, domains = cls.uniform(trace, bound(trace.run.bounds)), dict[str, int]()
        for name, said in trace.run.clocks.items():
            code = trace.process_code(name)
            if code >= 0 and isinstance(said, dict):
                skew.own[code] = bound(said)
            if code >= 0 and isinstance(said, str):
                skew.domain[code] = domains.setdefault(said, code)
        return skew

    def __getitem__(self, processes: tuple[Any, Any]) -> Int64:
        """``skew[first, second]``: the bound between two processes, or pair by pair between arrays of them."""
        first, second = processes
        apart = np.minimum(np.maximum(self.own[first], self.own[second]), self.common)
        return np.where(self.domain[first] == self.domain[second], 0, apart)

    @property
    def bounded(self) -> NDArray[np.bool_]:
        """Shape (processes,): which have a bound against some other process."""
        said = np.minimum(self.own, self.common) < UNDECLARED
        found: NDArray[np.bool_] = (said & (said.sum() > 1)) | (np.bincount(self.domain)[self.domain] > 1)
        return found

    def largest(self, among: Int64) -> int:
        """The largest bound between two of some processes."""
        several = (self.domain[among] != self.domain[among[:1]]).any()
        return min(int(self.own[among].max()), self.common) if several else 0

    def largest_declared(self, among: Int64) -> int:
        """The same, of the pairs that have one."""
        return self.largest(among[np.minimum(self.own[among], self.common) < UNDECLARED])
