"""Ways to choose and label rows and columns, which the splitters of several families share."""

from collections.abc import Callable, Collection
from fnmatch import fnmatchcase

import numpy as np

from tracekit.analysis.parts.splitter import SHARED, UNREAD, Labels, labels_of
from tracekit.base.arrays import Bool, concat
from tracekit.base.spelling import split_words
from tracekit.base.statements import Statement, Why
from tracekit.english.labels import GROUP_NAMES, OUTCOME_NAMES
from tracekit.execution import Execution
from tracekit.order.precedence.real_time import PHYSICAL_CLOCKS
from tracekit.trace.columns import matching
from tracekit.trace.schema import Kind
from tracekit.trace.trace import LABEL, MAY_BE_TORN, OUTCOME_WORD, VALUE_SPELLING, Trace, having

Rows = Callable[[Trace], Bool]
COMMON = (
    "name",
    "message",
    "peer",
    "index",
    "true_time_ns",
    "time_ns",
    "source",
    "line",
    LABEL,
    MAY_BE_TORN,
    OUTCOME_WORD,
    VALUE_SPELLING,
)
"""The columns that name, order and locate events."""
MAY_OVERTURN = OUTCOME_NAMES | GROUP_NAMES
"""The words in the names of unread columns that a violation is weighed against."""


def columns(*globs: str) -> Callable[[Trace], Collection[str]]:
    """Chooses the common columns and those that match.

    Vector clocks stay if no message ids can take their place.
    """

    def choose(sample: Trace) -> Collection[str]:
        order = () if has_ids(sample) else ("vclock",)
        return {
            name
            for name in sample.columns
            if any(fnmatchcase(name, glob) for glob in (*COMMON, *globs, *order))
            or ("." not in name and not MAY_OVERTURN.isdisjoint(split_words(name)))
        }

    return choose


def has_ids(sample: Trace) -> bool:
    """Whether the run records sends with message ids."""
    return bool((sample.is_kind(Kind.SEND) & having(sample, "message")).any())


def keeps_order(sample: Trace) -> bool:
    """Whether some rows show no order that the run does not have.

    Matching messages without ids takes all of them.
    """
    by_position = sample.run.channels.get("fifo") and sample.run.channels.get("reliable")
    return has_ids(sample) or not ("vclock" in sample or by_position)


def stops(chunk: Trace) -> Bool:
    """The crashes and restarts."""
    return chunk.is_kind(Kind.CRASH, Kind.RESTART)


def of_domain(domain: str) -> Rows:
    """Chooses the events with a name or field of a domain, and crashes, restarts and faults."""

    def choose(chunk: Trace) -> Bool:
        chosen = having(chunk, *(name for name in chunk.columns if name.startswith(f"{domain}.")))
        names = chunk.get("name")
        if names is not None and names.texts is not None:
            ours = matching(names.texts, rf"^{domain}\.")
            chosen |= concat(ours, False)[names.array]
        return chosen | stops(chunk) | chunk.is_kind(Kind.FAULT)

    return choose


def by(column: str, shared: Rows) -> Callable[[Trace, bool], Labels]:
    """Labels rows by a column. shared: the rows that every part needs.

    Other rows without a value are left out.
    """
    return lambda chunk, final: Labels(
        np.where(shared(chunk), SHARED, labels_of(chunk, column, UNREAD))
    )


def by_process(chunk: Trace, final: bool) -> Labels:
    """Labels rows by their process."""
    return Labels(chunk.process.astype(np.int64))


def unlabelled(chunk: Trace, rows: Bool, column: str) -> tuple[Statement, ...]:
    """A doubt if one of these rows lacks the column that says which part it belongs to."""
    lacking = np.flatnonzero(rows & ~having(chunk, column))[:1].tolist()
    return tuple(
        Statement(Why.FIELD_MISSING, f"{column} is missing at {chunk.event(row)}")
        for row in lacking
    )


def all_or_none(sample: Trace, rows: Bool, *names: str) -> bool:
    """Whether each column has a value in all rows or none, so that every part is like the run."""
    return all(len(np.unique(having(sample, name)[rows])) < 2 for name in names)


def evenly_timed(sample: Execution, rows: Bool) -> bool:
    """Whether every part orders these rows by the same clock."""
    return all_or_none(sample.trace, rows, *PHYSICAL_CLOCKS)
