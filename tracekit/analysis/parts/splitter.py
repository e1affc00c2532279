"""What a splitter is. It chooses rows and never judges them.

A part is judged as a whole run, so its splitter *vouches* that the rows which it leaves out hide
nothing from its checks. Every splitter is compared with the whole analysis in
``tests/analysis/parts``.
"""

from collections.abc import Callable, Collection, Mapping
from dataclasses import KW_ONLY, field
from fnmatch import fnmatchcase
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, factorize
from tracekit.base.immutable import immutable, immutable_value
from tracekit.base.statements import Assumed, Statement
from tracekit.checks.rules.timeline import splitmix64
from tracekit.execution import Execution
from tracekit.trace.columns import Column
from tracekit.trace.trace import Trace

# In place of a label: the row goes into every part; into none; or its label depends on rows of
# other chunks.
SHARED = -1
UNREAD = -2
LATER = -3


def all_rows(trace: Trace) -> Bool:
    """Chooses every row."""
    return np.ones(len(trace), np.bool_)


def all_columns(sample: Trace) -> Collection[str]:
    """Chooses every column."""
    return sample.columns.keys()


def without_clocks(sample: Trace) -> Collection[str]:
    """Chooses all columns but logical clocks.

    Vector clocks stay if no message ids can take their place.
    """
    return sample.columns.keys() - {"lamport", *(["vclock"] if "message" in sample else [])}


@immutable
class Splitter:
    """Some rows and columns of a run, on which some checks give the same results as on all of it.

    This class leaves them in one part. Its subclasses split them further.

    Attributes
    ----------
    name: how results call it, such as ``by key``.
    checks: names or globs.
    rows: chooses the rows of a chunk. It must decide by each row alone.
    columns: chooses the columns, given the run's sample.
    fits: whether the splitter is valid for a run, given the execution of its sample.
    closes_gaps: whether a part's `seq` hides that rows were left out.
    proves: if not, the splitter can find violations, but cannot show that a check holds.
    agree: the assumptions that all parts must share, or else their results cannot be added up.
    contingent: the anomalies that are violations only if the parts agree.
    needs_all_sends: whether a send that is missing in any part casts doubt on a violation
        (`Outline.lost_send`).
    """

    name: str
    checks: tuple[str, ...]
    rows: Callable[[Trace], Bool] = all_rows
    columns: Callable[[Trace], Collection[str]] = without_clocks
    fits: Callable[[Execution], bool] = lambda sample: True
    closes_gaps: bool = True
    proves: bool = True
    agree: tuple[Assumed, ...] = ()
    contingent: tuple[str, ...] = field(default=(), kw_only=True)
    needs_all_sends: bool = field(default=False, kw_only=True)


@immutable
class Labels:
    """Says which rows belong together.

    Attributes
    ----------
    values: for each row a number from 0, or `SHARED`, `UNREAD` or `LATER`. Rows with equal numbers
        go into one part.
    doubts: why the rows cannot be split reliably. The checks are then unknown.
    excuses: what may explain a violation, although a part may not see it. They do not affect a
        pass.
    """

    values: Int64
    doubts: tuple[Statement, ...] = ()
    excuses: tuple[Statement, ...] = ()


@immutable
class Partitioner(Splitter):
    """Splits a run into independent partitions, such as the operations on each key.

    Attributes
    ----------
    label: labels all rows of a chunk, whose `outline` describes the run. Labels of rows that `rows`
        does not choose are ignored. The rows of all chunks that are `LATER` are then put together
        and labeled again, with True as the second argument.
    """

    label: Callable[[Trace, bool], Labels] = field(kw_only=True)


@immutable
class Window:
    """The rows that were kept from earlier windows, followed by the next events of the run.

    Attributes
    ----------
    execution: the window as the checks see it. What is derived from it is shared with them.
    new: which rows no earlier window had.
    recent: the last rows, as many as the horizon says.
    forgot: whether earlier windows have dropped rows.
    final: whether the run ends here.
    spare: the rows that earlier windows handed on as `Carry.spare`.
    horizon: how far the user wants windows to look back, in events.
    is_live: whether the run is still going on, so that violations should be found at once.
    """

    _: KW_ONLY
    execution: Execution
    new: Bool
    recent: Bool
    forgot: bool
    final: bool
    spare: Bool
    horizon: int
    is_live: bool


@immutable_value
class Forgotten:
    """Something that a window may lack.

    A new event that touches it prevents a pass of all checks of the splitter.

    Attributes
    ----------
    what: how a reason calls it, such as ``an old entry``.
    exempt: the checks that can do without it, by their full names. Each needs an argument and a
        test.
    may_explain: globs of the checks whose violation at such an event does not count. Other
        violations stand.
    """

    what: str
    exempt: tuple[str, ...] = ()
    may_explain: tuple[str, ...] = ("*",)

    def explains(self, check: str) -> bool:
        """Whether it may explain a violation of a check."""
        return any(fnmatchcase(check, glob) for glob in self.may_explain)


@immutable
class Carry:
    """What a window hands on.

    The kept rows are all the state that there is. Each array is a mask of rows.

    Attributes
    ----------
    keep: the rows that later events may depend on.
    open: the rows that a later event has yet to settle, such as a send in flight. They are kept,
        and judged again.
    touches: the rows that refer to each thing that is not in the window.
    spare: kept rows that may explain a later event, but may also have had their effect already.
        They are consulted only if there is a violation without them. If they explain it, the result
        is unknown.
    blank: by column of single values, the kept rows that lose their value, because it would mislead
        out of context.
    retract: by a glob of checks, the old rows whose violations the new rows may explain; None for
        all earlier ones.
    doubts: by a glob of checks, why windows cannot show that they hold. Their violations stand.
    """

    keep: Bool
    open: Bool | None = None
    touches: Mapping[Forgotten, Bool] = field(default_factory=dict)
    spare: Bool | None = None
    blank: Mapping[str, Bool] = field(default_factory=dict)
    retract: Mapping[str, Bool | None] = field(default_factory=dict)
    doubts: Mapping[str, Statement] = field(default_factory=dict)


@immutable
class Windower(Splitter):
    """Splits a run into windows that follow each other.

    Attributes
    ----------
    carry: says what each one hands on to the next.
    keeps_whole_run: whether the kept rows are a valid run on their own, so that any violation among
        them counts.
        One at an open row then waits for the next window.
    count: gives what the checks would examine in such rows, so that these need not be judged on
        their own.
    forgets_messages: whether the results are right only if no id of a forgotten message is used
        again.
    """

    carry: Callable[[Window], Carry] = field(kw_only=True)
    keeps_whole_run: bool = field(default=False, kw_only=True)
    count: Callable[[Execution], Mapping[str, int]] | None = field(default=None, kw_only=True)
    forgets_messages: bool = field(default=False, kw_only=True)


def labels_of(trace: Trace, name: str, absent: int = UNREAD) -> Int64:
    """Labels rows by the value of a column.

    Equal values have equal labels in all chunks. O(n + characters).

    absent: the label of the rows without a value.
    """
    column = trace.get(name)
    if column is None:
        return np.full(len(trace), absent)
    return np.where(column.filled, _hashes(column), absent)


def _hashes(column: Column) -> Int64:
    numbers = column.array
    if column.texts is not None:
        numbers = concat(hash_strings(column.texts), 0)[numbers]
    mixed = numbers.astype(np.int64).view(np.uint64) * np.uint64(0x9E3779B97F4A7C15)
    hashes: Int64 = (mixed >> np.uint64(33)).view(np.int64)
    return hashes


def hash_strings(texts: pa.StringArray) -> Int64:
    """A hash of each string that is the same in every process. That of the empty string is 0."""
    _, offset_bytes, data = texts.buffers()
    if not len(texts) or data is None:
        return np.zeros(len(texts), np.int64)
    offsets = np.frombuffer(offset_bytes, np.int32)[texts.offset : texts.offset + len(texts) + 1]
    characters = np.frombuffer(data, np.uint8)[offsets[0] : offsets[-1]]
    offsets = offsets - offsets[0]
    start_of_string = np.repeat(offsets[:-1], np.diff(offsets))
    position = np.arange(len(characters), dtype=np.int32) - start_of_string
    sums = concat(0, np.cumsum(splitmix64(64)[position & 63] * characters))
    hashes: Int64 = np.diff(sums[offsets])
    return hashes


def last_of_each(chosen: Bool, *groups: NDArray[Any]) -> Bool:
    """The last chosen row of each group, such as the last send of each process.

    O(n) for small codes.
    """
    return _one_of_each(chosen, groups, slice(None))


def first_of_each(chosen: Bool, *groups: NDArray[Any]) -> Bool:
    """The first chosen row of each group."""
    return _one_of_each(chosen, groups, slice(None, None, -1))


def _one_of_each(chosen: Bool, groups: tuple[NDArray[Any], ...], direction: slice) -> Bool:
    rows = np.flatnonzero(chosen)
    columns = [codes if len(rows) == len(chosen) else codes[rows] for codes in groups]
    is_one_code = len(columns) == 1 and columns[0].min(initial=0) >= 0
    group = columns[0] if is_one_code else combine_codes(*columns)
    if group.max(initial=0) > 4 * len(rows):  # The table below would be mostly empty.
        group = factorize(group)[1]
    row_of = np.full(int(group.max(initial=-1)) + 1, -1)
    is_example = np.zeros(len(chosen), np.bool_)
    # Of several assignments to a cell, the last one stays.
    row_of[group[direction]] = rows[direction]
    is_example[row_of[row_of >= 0]] = True
    return is_example
