"""Independent runs that follow each other in one trace, so that a rule can judge them in one pass.

Each run is a *section*. Sections share no process and no message, so what a rule derives for one
process is the same as if its section stood alone. Two things need care:

- Facts of different processes are joined only within a section. Add the section to the columns of
  the join.
- A question about the whole run, such as whether it records any response, goes through
  `Sections.any` or `Sections.agree`. If the sections answer differently, these raise
  `SectionsDiffer`, and the caller starts over with those that are alike.

An ordinary trace is one section.
"""

from collections.abc import Sequence
from itertools import pairwise
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, combine_codes, max_by_group, order_by, unique
from tracekit.execution import Execution


class SectionsDiffer(Exception):
    """The sections cannot be judged together.

    `answers` has each one's answer to the question that showed it.
    """

    def __init__(self, answers: NDArray[Any]) -> None:
        super().__init__("the sections differ")
        self.answers = answers


def name_in_section(section: int, name: str) -> str:
    """What a process is called in a trace of several sections."""
    return f"{section}:{name}"


class Sections:
    """Where the sections of a trace lie. Get them with ``execution.derive(sections_of)``.

    Rows and processes are both sorted by section, so every method takes rows and a timeline's
    positions alike.

    bounds: shape (sections + 1,): where each section begins, followed by the length of the trace.
    work: how many events are judged in all, here and in other traces. It decides whether compiling
        kernels pays.
    """

    def __init__(self, bounds: Int64, work: int) -> None:
        self.bounds = bounds
        self.work = work

    def __len__(self) -> int:
        return len(self.bounds) - 1

    def of(self, at: Int64) -> Int64:
        """The section of each event."""
        if len(self) == 1:
            return np.zeros(len(at), np.int64)
        return np.searchsorted(self.bounds, at, side="right") - 1

    def of_names(self, names: Sequence[str]) -> Int64:
        """The section of each process."""
        if len(self) == 1:
            return np.zeros(len(names), np.int64)
        return np.array([int(name.partition(":")[0]) for name in names], np.int64)

    def own_name(self, name: str) -> str:
        """What a process is called in its own run."""
        return name if len(self) == 1 else name.partition(":")[2]

    # One value for each section

    def having(self, events: NDArray[Any]) -> Bool:
        """Which sections have one of these events, which are given as a mask or as positions."""
        if events.dtype != np.bool_:
            return self.count(events) > 0
        if len(self) == 1:
            return np.array([events.any()])
        has_one: Bool = np.logical_or.reduceat(events, self.bounds[:-1])
        return has_one

    def count(self, at: Int64) -> Int64:
        """How many of these events each section has."""
        if len(self) == 1:
            return np.array([len(at)])
        return np.bincount(self.of(at), minlength=len(self))

    def slices(self, at: Int64) -> list[slice]:
        """Each section's share of some events that are sorted by section."""
        return [
            slice(begin, end) for begin, end in pairwise([0, *np.cumsum(self.count(at)).tolist()])
        ]

    def count_distinct(self, values: NDArray[Any], among: Int64 | slice = slice(None)) -> Int64:
        """How many distinct values each section has.

        `values` has one for each of the events `among`.
        """
        if len(self) == 1:
            return np.array([len(unique(values))])
        at = np.arange(self.bounds[-1])[among]
        firsts = np.unique(combine_codes(self.of(at), values), return_index=True)[1]
        return self.count(at[firsts])

    def lowest(self, at: Int64, values: Int64) -> Int64:
        """Which of these events has the lowest value in each section; -1 if it has none.

        The first one wins a tie.
        """
        if len(self) == 1:
            return at[[np.argmin(values)]] if len(at) else np.full(1, -1)
        at = at[order_by(values)]
        sections, firsts = np.unique(self.of(at), return_index=True)
        lowest = np.full(len(self), -1)
        lowest[sections] = at[firsts]
        return lowest

    def maximum(self, at: Int64, values: Int64) -> Int64:
        """The highest value of these events in each section, but at least -1."""
        return max_by_group(self.of(at), values, len(self), -1)

    # One answer for all sections

    def agree(self, answers: NDArray[Any]) -> Any:
        """The answer that every section gives. Raises `SectionsDiffer` if there is none."""
        if len(answers) > 1 and (answers != answers[0]).any():
            raise SectionsDiffer(answers)
        return answers[0].item()

    def any(self, events: NDArray[Any]) -> bool:
        """Whether the run has one of these events; see `having`.

        Raises `SectionsDiffer` if only some sections do.
        """
        return bool(self.agree(self.having(events)))


def sections_of(execution: Execution) -> Sections:
    """One section.

    Whoever lays several runs into a trace replaces this result, with `Execution.assuming`.
    """
    return Sections(np.array([0, len(execution.trace)]), len(execution.trace))
