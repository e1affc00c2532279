"""The immutable columns of one recorded execution, and the record of what its reader skipped."""

import importlib
import itertools
import json
import os
from collections.abc import (
    Callable,
    Collection,
    Container,
    Iterable,
    Iterator,
    Mapping,
    Sequence,
    Set,
)
from contextlib import suppress
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from fnmatch import fnmatchcase
from functools import cached_property
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray
lazy import pandas as pd

from tracekit.base.arrays import isin
from tracekit.base.immutable import immutable, immutable_value
from tracekit.base.locations import parse_event
from tracekit.base.statements import Assumed, Key, Statement, Why, facts_of, key_of
from tracekit.base.words import count, shorten
from tracekit.errors import TracekitError, nearest
from tracekit.trace.columns import AnyColumn, Column, ListColumn, matching
from tracekit.trace.provenance.accounts import Account, accounts_to_store, original_accounts
from tracekit.trace.provenance.fingerprints import Fingerprint, digest_of
from tracekit.trace.provenance.guesses import (
    PASS,
    SETTLED,
    VIOLATION,
    guesses_among,
    in_every_reading,
)
from tracekit.trace.provenance.skip_codes import UNLISTED_VALUE, count_by_code, skip_code
from tracekit.trace.run import DECLARED, SUBJECTS, UNORDERED, Run, about_subjects
from tracekit.trace.schema import NEMESIS, VERSION, Kind
lazy from tracekit.base.event_names import EventNames

UNDECLARED = Statement(
    Assumed.READER,
    f"schema version {VERSION} (not declared)",
    key=Key.UNDECLARED_SCHEMA,
    obvious=True,
)
"""What is inferred about a file that another program wrote."""

CSV_METADATA = "tracekit.metadata"
"""The column in whose first row a CSV file keeps the metadata that a verdict depends on."""
CSV_ESCAPED = "tracekit.escaped"
"""An empty column that marks a CSV file whose formulas are escaped
(`tracekit.base.spreadsheet`)."""

ROW_COUNT = "tracekit.rows"
"""The metadata entry that says how many rows a table had when it was written."""
ROW_NUMBER = "tracekit.row"
"""The column that keeps a table's order through sorting (`tracekit.trace.tables.row_order`)."""

WEIGHT = "tracekit.weight"
"""In the sample of a large run, how many rows of the run a row stands for. It is 0 for examples."""

RUN_SEQ = "tracekit.seq"
"""The column in which a part keeps each event's `seq` in the whole run. Events are named by it."""

VALUE_SPELLING = "value_spelling"
"""The column with the values that a log spells with a zero fraction, such as ``1.0``."""
DIGITS = ":digits"
"""Ends the name of the column with the integers that a field's floats round (`long_integers`)."""
RECORD_KEY = "record:"
"""Begins the name of a column that keeps a key of described lines for monitors, as strings."""
OUTCOME_WORD = "tracekit.outcome"
"""The column with the log's word for how a call ended, and its meaning (`english.outcomes`)."""
LABEL = "tracekit.label"
"""The column with the word by which a drafted table names the kind of each event's row."""
SAME_LINE = "tracekit.same_line"
"""The column that is 1 in the further events of a described line with a logical clock. Equal line
numbers do not show that, because one record of a collector may hold several lines."""
TIME_IS = "tracekit.time_is"
"""The column that marks the one-line calls whose time is, or may be, their start (`TimeIs`)."""
MAY_BE_TORN = "may_be_torn"
"""In the events of a last line without a line feed, the name of the field that it ends in
(`tracekit.trace.damage.torn`)."""

NOT_AN_EVENT = "not a history line"
NO_EVENT = "other output"
NOT_MATCHED = "the expression finds no event here"
IGNORED = "ignored, as the mapping says"
TORN = "a torn line: its writer was stopped while writing it"
NO_CONTEXT = "the line has no traceparent"
DROPPED = "journald's rate limit dropped the message"
DROPPED_EARLIER = "journald's rate limit dropped an earlier message"
WITHHELD = "the message is missing or incomplete; run journalctl with --all"
FILTERED = "the row was filtered out of the table"


class SkipKind(Enum):
    """What a skipped row means for a verdict.

    Only an unreadable or a lost row can hide an event.
    """

    UNREADABLE = auto()
    OTHER_OUTPUT = auto()
    """The line is not a record, but other output in the same log."""
    IGNORED = auto()
    """The user's mapping leaves the line out."""
    TORN = auto()
    """The writer was killed in the middle of the line. The call had not returned, so nobody saw its
    event."""
    LOST = auto()
    """The log says that the line is missing. This counts like a gap in `seq`."""


_SKIP_KINDS = {
    **dict.fromkeys((NOT_AN_EVENT, NO_EVENT, NOT_MATCHED, NO_CONTEXT), SkipKind.OTHER_OUTPUT),
    IGNORED: SkipKind.IGNORED,
    TORN: SkipKind.TORN,
    **dict.fromkeys((DROPPED, DROPPED_EARLIER, WITHHELD, FILTERED), SkipKind.LOST),
}
"""Stored traces identify a reason by its sentence. The sentences therefore never change."""


def skip_kind(reason: str) -> SkipKind:
    """Classifies the reason of a `SetAside`.

    Logic uses the kind and never compares the sentence.
    """
    return _SKIP_KINDS.get(reason, SkipKind.UNREADABLE)


@immutable_value
class SetAside:
    """One row or field that was skipped, and why.

    Attributes
    ----------
    place: ``file:line`` or ``row 17``.
    reason: what was wrong. The same mistake always has the same words, so that it can be counted.
    text: the input, shortened.
    field: the column, or None if the whole row was skipped.
    """

    place: str
    reason: str
    text: str = ""
    field: str | None = None

    @property
    def code(self) -> str:
        """The stable code of the reason, such as ``malformed``."""
        return skip_code(self.reason)

    @property
    def place_with_value(self) -> str:
        """The place, followed by the value if a mapping lacks it, as in ``a.log:2 with "done"``."""
        return f'{self.place} with "{self._shown_text}"' if self._shown_text else self.place

    @property
    def _shown_text(self) -> str:
        return self.text if fnmatchcase(self.reason, UNLISTED_VALUE) else ""

    def to_json(self) -> dict[str, Any]:
        """What is stored of it. Text that the terminal does not show may hold secrets."""
        return {**vars(self), "text": self._shown_text}


@immutable_value
class SetAsides:
    """Everything that was skipped: the counts by reason, and the first few entries."""

    KEPT = 20

    counts: Mapping[str, int] = field(default_factory=dict)
    first: tuple[SetAside, ...] = ()

    @classmethod
    def of(cls, entries: Iterable[SetAside], counts: Mapping[str, int] | None = None) -> SetAsides:
        """Counts the entries by reason. Pass `counts` if the entries are only the first few."""
        kept: list[SetAside] = []
        counted: dict[str, int] = {}
        for entry in entries:
            counted[entry.reason] = counted.get(entry.reason, 0) + 1
            if len(kept) < cls.KEPT:
                kept.append(entry)
        return cls(dict(counts) if counts is not None else counted, tuple(kept))

    @classmethod
    def from_json(cls, stored: Any) -> SetAsides:
        """Reads the counts and entries that a file stores. Raises ValueError if they are damaged."""
        try:
            first = tuple(
                SetAside(one["place"], one["reason"], one.get("text", ""), one.get("field"))
                for one in stored["first"]
            )
            counts = {str(reason): int(number) for reason, number in stored["counts"].items()}
        except (KeyError, TypeError, AttributeError, OverflowError) as error:
            raise ValueError(error) from None
        if not all(isinstance(value, str | None) for one in first for value in vars(one).values()):
            raise ValueError("an entry has a value that is not a string")
        return cls(counts, first)

    @property
    def count(self) -> int:
        """The number of skipped rows and fields."""
        return sum(self.counts.values())

    @property
    def codes(self) -> dict[str, int]:
        """The counts by the stable code of their reason."""
        return count_by_code(self.counts)

    def count_of(self, kind: SkipKind) -> int:
        """Returns how many rows and fields of one kind were skipped."""
        return sum(number for reason, number in self.counts.items() if skip_kind(reason) is kind)

    @property
    def losses(self) -> SetAsides:
        """The part that stands for lost lines."""
        return self._select(lambda kind: kind is SkipKind.LOST)

    @property
    def without_losses(self) -> SetAsides:
        """The part that stands for lines of the input."""
        return self._select(lambda kind: kind is not SkipKind.LOST)

    def _select(self, is_wanted: Callable[[SkipKind], bool]) -> SetAsides:
        counts = {
            reason: number for reason, number in self.counts.items() if is_wanted(skip_kind(reason))
        }
        return SetAsides(
            counts, tuple(entry for entry in self.first if is_wanted(skip_kind(entry.reason)))
        )

    def describe_losses(self) -> str:
        """Describes the lines that the log says are missing.

        Returns an empty string if there are none.
        """
        lost = self.losses
        if not lost.count:
            return ""
        if lost.counts.keys() == {FILTERED}:
            return f"a filter has removed {count(lost.count, 'row')} from the table"
        first = f" (first: {lost.first[0].place})" if lost.first else ""
        return f"the log has lost {count(lost.count, 'line')}{first}"

    def __str__(self) -> str:
        """Returns a summary such as ``3 rows skipped, 4 lines ignored``.

        The summary is empty if nothing was skipped.
        """
        ignored = self.count_of(SkipKind.IGNORED)
        lost = self.count_of(SkipKind.LOST)
        parts = (
            (self.count - ignored - lost, "row", "skipped"),
            (ignored, "line", "ignored"),
            (lost, "line", "lost"),
        )
        return ", ".join(f"{count(number, unit)} {what}" for number, unit, what in parts if number)

    def describe_relevant(self, matters: Callable[[str], bool]) -> str:
        """Describes the skipped input that could change a verdict.

        Returns an empty string if there is none.

        matters: whether the verdict depends on a field. Unreadable rows always matter, and so do
            entries that were only counted, since their field is unknown.
        """
        total = self.count_of(SkipKind.UNREADABLE)
        kept = [entry for entry in self.first if skip_kind(entry.reason) is SkipKind.UNREADABLE]
        suspects = [entry for entry in kept if entry.field is None or matters(entry.field)]
        if total <= len(kept) - len(suspects):
            return ""
        number = total - len(kept) + len(suspects)
        skipped = "1 row or field was" if number == 1 else f"{number:,} rows or fields were"
        if not suspects:
            return f"{skipped} skipped"
        first = suspects[0]
        sentence = f"{skipped} skipped (first: {first.place_with_value}, {first.reason})"
        return Statement(Why.INPUT_SKIPPED, sentence, counts=(number, first.place))

    def __add__(self, other: SetAsides) -> SetAsides:
        counts = dict(self.counts)
        for reason, number in other.counts.items():
            counts[reason] = counts.get(reason, 0) + number
        return SetAsides(counts, (self.first + other.first)[: self.KEPT])


@dataclass(frozen=True, eq=False)
class Fragment:
    """A file that records one aspect of some processes, so only its format can join it with others.

    Attributes
    ----------
    covers: the parts of the run that it records, under names that the format chooses.
    mentions: the parts that it shows to exist.
    contents: what the format parsed.
    combine: turns the format's fragments and the run's other traces into traces that share no
        process.
    system: an id that all files of one run share, such as a cluster's, if the format has one.
    relocate: if the file was unwrapped or put together, points events that are built from
        `contents` at its lines.
    """

    covers: frozenset[str]
    mentions: frozenset[str]
    contents: Any
    combine: Callable[[Sequence[Trace], Sequence[Trace]], list[Trace]]
    system: str = ""
    relocate: Callable[[Trace], Trace] | None = field(default=None, kw_only=True)


def relocated(rebuilt: Trace, fragments: Sequence[Trace]) -> Trace:
    """Applies `Fragment.relocate` to a trace from `combine`, except for files that share a name."""
    names = [Path(trace.path or "").name for trace in fragments]
    for trace, name in zip(fragments, names, strict=True):
        if trace.fragment and trace.fragment.relocate and names.count(name) == 1:
            rebuilt = trace.fragment.relocate(rebuilt)
    return rebuilt


@immutable
class Outline:
    """What a part knows of the large run that it was cut from (`tracekit.analysis.parts`).

    Attributes
    ----------
    sample: a few rows of the run, with all its metadata. They show every process, field and sort of
        event.
    missing: by process, how many events its `seq` leaves out.
    closes_gaps: whether the gaps that a cut leaves in `seq` can be told from those of the
        recording.
    concatenated: whether the run's rows are one log after another.
    clocks_differ: whether messages may show that the processes do not share a clock.
    overlap: by clock, how far a call began before its client's previous one ended, at most.
    events: by process, how many events it has. It is empty while the run goes on.
    by_column: whether other parts have events of the same period, so that messages may order more
        than the part shows.
    is_only_part: whether the part has all events of the run that its checks read.
    lost_send: describes a receive in some part whose send is missing or not unique, once that has
        been looked for.
    """

    sample: Trace
    missing: Mapping[str, int] = field(default_factory=dict)
    closes_gaps: bool = True
    concatenated: bool = False
    clocks_differ: bool = False
    overlap: Mapping[str, int] = field(default_factory=dict, kw_only=True)
    events: Mapping[str, int] = field(default_factory=dict, kw_only=True)
    by_column: bool = field(default=False, kw_only=True)
    is_only_part: bool = field(default=False, kw_only=True)
    lost_send: Statement | None = field(default=None, kw_only=True)

    @property
    def may_hide_offsets(self) -> bool:
        """Whether a response in another part, or any later event, may refute one clock."""
        return not self.is_only_part and (not self.events or Kind.OK in self.sample.kind)


@dataclass(frozen=True, eq=False)
class Trace:
    """One recorded execution, with one row per event, in file order.

    Attributes
    ----------
    processes: the names of all processes. The first `components` of them are the components of
        vector clocks, in order. The pseudo-process of faults is never a component.
    components: the number of processes that have a vector component.
    process: int32, shape (n,): an index into `processes`.
    seq: int64, shape (n,): the position in the process's program order, as recorded or else by file
        order.
    kind: int8, shape (n,): a `Kind`.
    columns: all other columns, under the schema's names.
    run: what the run declares.
    set_aside: the rows and fields that were skipped.
    complete: whether the recorder closed the file. A native file without this mark may have lost
        its end.
    path: the file, with a suffix such as ``#2`` if it holds several executions.
    inferred: a phrase for each thing that the reader concluded and the file did not state.
    kept: int64, shape (n,): each event's row in the file, or None if all rows were kept.
    fragment: set if other files may record the same processes during the same period.
    accounts: for each input, what became of its lines.
    numbered: whether `seq` was recorded, rather than counted by the reader.
    closed: in joined logs, the processes whose own logs are all complete.
    notes: a sentence for each file beside the run's own that was skipped.
    files: the files that it was read from, and those that were skipped beside them.
    fingerprints: what those files were like when it was read.
    outline: set if the trace is a part of a larger run.
    link_anew: set if it has several tests whose lines were linked together. It applies a change to
        the unlinked lines, and links the result.
    """

    processes: tuple[str, ...]
    components: int
    process: NDArray[np.int32]
    seq: NDArray[np.int64]
    kind: NDArray[np.int8]
    columns: Mapping[str, AnyColumn] = field(default_factory=dict)
    run: Run = field(default_factory=Run)
    set_aside: SetAsides = field(default_factory=SetAsides)
    complete: bool = True
    path: str | None = None
    inferred: tuple[str, ...] = ()
    kept: NDArray[np.int64] | None = None
    fragment: Fragment | None = None
    accounts: tuple[Account, ...] = field(default=(), kw_only=True)
    numbered: bool = field(default=True, kw_only=True)
    closed: frozenset[str] = field(default=frozenset(), kw_only=True)
    notes: tuple[str, ...] = field(default=(), kw_only=True)
    files: tuple[Path, ...] = field(default=(), kw_only=True)
    fingerprints: tuple[Fingerprint, ...] = field(default=(), kw_only=True)
    outline: Outline | None = field(default=None, kw_only=True)
    link_anew: Callable[[Callable[[Trace], Trace]], Trace] | None = field(
        default=None, kw_only=True, repr=False
    )

    def __post_init__(self) -> None:
        for array in (self.process, self.seq, self.kind):
            array.flags.writeable = False

    def __repr__(self) -> str:
        return f"<Trace {self.path or ''}: {len(self):,} events, {len(self.processes):,} processes>"

    def __len__(self) -> int:
        return len(self.process)

    def __contains__(self, name: str) -> bool:
        """Whether a column with this name was recorded."""
        return name in self.columns

    @property
    def whole(self) -> Trace:
        """The trace itself, or the sample of the run if it is a part.

        Ask it what the run records at all.
        """
        return self if self.outline is None else self.outline.sample

    @property
    def has_other_parts(self) -> bool:
        """Whether it is a part, and others have more of the events that its checks read."""
        return self.outline is not None and not self.outline.is_only_part

    @cached_property
    def run_seq(self) -> NDArray[np.int64]:
        """The numbers in the events' names. They differ from `seq` only in a piece of a run."""
        is_piece = self.outline or self.run.marks.is_excerpt or self.run.marks.is_one_of_several
        column = self.get(RUN_SEQ) if is_piece else None
        return self.seq if column is None else column.array

    def get(self, name: str) -> Column | None:
        """Returns a column of scalars, or None if it was not recorded.

        Its `array` has the values, and `filled` says which rows have one. Both are read-only.
        """
        column = self.columns.get(name)
        return column if isinstance(column, Column) else None

    def lists(self, name: str) -> ListColumn | None:
        """Returns a column of lists, or None if it was not recorded."""
        column = self.columns.get(name)
        return column if isinstance(column, ListColumn) else None

    def is_kind(self, *kinds: Kind) -> NDArray[np.bool_]:
        """Returns which events have one of the kinds."""
        # NumPy would widen the column for an enum
        matches: NDArray[np.bool_] = self.kind == int(kinds[0])
        for kind in kinds[1:]:  # much faster than np.isin
            matches |= self.kind == int(kind)
        return matches

    def named(self, *names: str) -> NDArray[np.bool_]:
        """Returns which events have one of the names."""
        column = self.get("name")
        if column is None or column.texts is None:
            return np.zeros(len(self), np.bool_)
        return isin(column.array, [code for code in map(column.code, names) if code >= 0])

    @cached_property
    def names(self) -> frozenset[str]:
        """The distinct event names that look like ``raft.vote``.

        Free-form names could be as many as the events.
        """
        column = self.get("name")
        if column is None or column.texts is None:
            return frozenset()
        ours = matching(column.texts, r"^[a-z_]+\.[a-z]")
        if self.kept is not None:  # a selection may use fewer names
            ours = ours & (
                np.bincount(column.array[column.filled], minlength=len(column.texts)) > 0
            )
        return frozenset(column.texts[at].as_py() for at in np.flatnonzero(ours).tolist())

    @cached_property
    def digest(self) -> str:
        """The hexadecimal SHA-256 of the trace's file.

        It is empty for a trace that was built in memory.
        """
        if self.path is None:
            return ""
        # Unlike Path.is_file, this does not raise for the long "path" of many joined logs.
        file = next(filter(os.path.isfile, (self.path, self.path.rpartition("#")[0])), None)
        return "" if file is None else digest_of(Path(file))

    @property
    def byzantine(self) -> tuple[str, ...]:
        """The processes that the run or a ``fault.byzantine`` event declares Byzantine."""
        culprit = self.get("fault.process")
        marks = (
            ()
            if culprit is None
            else np.flatnonzero(self.named("fault.byzantine") & culprit.filled).tolist()
        )
        return tuple(
            dict.fromkeys(
                (*self.run.byzantine, *(str(culprit.at(row)) for row in marks if culprit))
            )
        )

    def process_code(self, name: str) -> int:
        """Returns a process's index in `processes`, or -1."""
        return self._codes.get(name, -1)

    @cached_property
    def _codes(self) -> dict[str, int]:
        return {name: code for code, name in enumerate(self.processes)}

    def process_codes(self, column: Column) -> NDArray[np.int32]:
        """Converts a column of process names to codes: -1 for absent and -2 for unknown names."""
        if column.texts is None:
            return np.full(len(self), -2, np.int32)
        table = np.array(
            [self._codes.get(text, -2) for text in column.texts.to_pylist()] + [-1], np.int32
        )
        codes: NDArray[np.int32] = table[column.array]
        return codes

    def event(self, row: int | str) -> str:
        """Returns an event's name, such as ``n1:40``."""
        row = self.row(row)
        return f"{self.processes[self.process[row]]}:{self.run_seq[row]}"

    def source(self, row: int | str) -> str | None:
        """Returns where an event came from, such as ``n1.log:912``, or None if unrecorded."""
        row = self.row(row)
        source = self.get("source")
        line = self.get("line")
        place = None if source is None else source.at(row)
        number = None if line is None else line.at(row)
        if place is None and number is None:
            return None
        if number is None:
            return str(place)
        return f"{place if place is not None else self.path or 'line'}:{number}"

    def place(self, row: int | str) -> str:
        """Returns an event's source, or else its row in the file, such as ``row 912``."""
        row = self.row(row)
        return self.source(row) or f"row {row if self.kept is None else self.kept[row]}"

    def find(self, event: str) -> int | None:
        """Returns the row of an event, given its name or its ``file:line``.

        Returns None if there is no such event.
        """
        name, number = parse_event(event)
        if number is None:
            return None

        code = self._codes.get(name, -1)
        if code >= 0:
            rows = np.flatnonzero((self.process == code) & (self.run_seq == number))
            if len(rows):
                return int(rows[0])

        source = self.get("source")
        line = self.get("line")
        if source is None or line is None or source.texts is None:
            return None
        rows = np.flatnonzero(
            (source.array == source.code(name)) & (line.array == number) & line.filled
        )
        return int(rows[0]) if len(rows) else None

    def row(self, event: int | str) -> int:
        """Returns the row of an event, given its name, its ``file:line`` or the row itself.

        Raises TracekitError TK310 for a name that no event has.
        """
        if not isinstance(event, str):
            return event
        row = self.find(event)
        if row is None:
            raise self._no_such_event(event)
        return row

    def rows(self, events: Any) -> NDArray[Any]:
        """Does what `row` does for one event or a collection of them, and keeps its shape."""
        if isinstance(events, Set | Iterator):
            events = list(events)
        given = np.asarray(events)
        if given.dtype.kind in "biuf":
            return given if given.size else given.astype(np.int64)  # An empty list gives floats.

        flat = np.asarray(events, object).ravel()
        names = pa.array([one if isinstance(one, str) else None for one in flat], pa.string())
        rows = self._event_names.find(names)
        for at in np.flatnonzero(rows < 0):
            if not isinstance(flat[at], str | int | np.integer):
                raise self._no_such_event(shorten(repr(flat[at])))
            rows[at] = self.row(flat[at])
        return rows.reshape(given.shape)

    @cached_property
    def _event_names(self) -> EventNames:
        return EventNames(self.processes, self.process, self.run_seq)

    def _no_such_event(self, event: str) -> TracekitError:
        """Returns error TK310, with the events of the process whose name is closest."""
        want = f"process:seq, such as {self.event(0)}" if len(self) else "process:seq"
        for name in nearest(parse_event(event).process or event, self.processes, 1):
            numbers = self.run_seq[self.process == self.process_code(name)]
            if len(numbers):
                want = f"{name}:{numbers.min()} to {name}:{numbers.max()}"
        return TracekitError(
            "TK310",
            f"the trace has no event {event}",
            want=want,
            help="name an event by process:seq, or by the file:line it came from",
        )

    def fields(self, row: int | str) -> dict[str, Any]:
        """Returns the recorded values of one event, without the absent ones."""
        row = self.row(row)
        names = (name for name in self.columns if name not in (RUN_SEQ, LABEL))
        values = {name: self.columns[name].at(row) for name in names}
        return {name: value for name, value in values.items() if value is not None}

    def select(self, rows: NDArray[Any] | Iterable[int | str] | slice) -> Trace:
        """Returns the trace of some rows: a mask, numbers, names of events or a slice.

        All metadata stays, including coverage.
        """
        if not isinstance(rows, slice):
            rows = self.rows(rows)
        return replace(
            self,
            kept=(np.arange(len(self)) if self.kept is None else self.kept)[rows],
            fragment=None,
            process=self.process[rows],
            seq=self.seq[rows],
            kind=self.kind[rows],
            columns={name: column.take(rows) for name, column in self.columns.items()},
        )

    def window(self, start: int, end: int, column: str = "time_ns") -> Trace:
        """Returns the events whose `column` is in [start, end).

        No process's start or end counts as covered.

        What events outside the window declare stays in force: who is Byzantine, and each process's
        `DECLARATIONS`.
        """
        if self.get(column) is None:
            raise KeyError(column)

        def cut(trace: Trace) -> Trace:
            values = trace.get(column)
            assert values is not None, "every reading has the same columns of times"
            inside = values.filled & (values.array >= start) & (values.array < end)
            left_out = {name: {"start": False, "end": False} for name in trace.processes}
            run = replace(trace.run, coverage=left_out, byzantine=trace.byzantine)
            return replace(_with_declarations(trace, inside).select(inside), run=run)

        return in_every_reading(cut, self)

    def declaring(self, complete: bool, settle_s: float | None) -> Trace:
        """Adds what the user knows: that no event is missing, and the run's final idle time."""

        def declare(trace: Trace) -> Trace:
            run = trace.run
            if complete:
                run = replace(
                    run,
                    coverage={
                        name: {"start": True, "end": True, "all": True} for name in trace.processes
                    },
                )
            if settle_s is not None:
                run = replace(
                    run, quiescent=True, bounds={**run.bounds, "settle_ns": round(settle_s * 1e9)}
                )
            return replace(trace, run=run, complete=trace.complete or complete)

        return in_every_reading(declare, self)

    def to_pandas(self, *, named: bool = False) -> pd.DataFrame:
        """Returns all columns as a data frame.

        Strings become categories, and optional integers ``Int64``.

        The frame's `attrs` keep the run's declarations, so it can be passed back to
        `tracekit.analyze` or saved with `to_parquet`. If you remove rows, the run no longer counts
        as complete. If calls have no times, the last column, ``tracekit.row``, keeps their order.

        named: index the frame by the names of the events, instead of by their rows.
        """
        import pandas as pd

        frame: dict[str, Any] = {
            "process": pd.Categorical.from_codes(self.process, list(self.processes)),
            "seq": self.seq,
            "kind": pd.Categorical.from_codes(self.kind, [kind.label for kind in Kind]),
        }
        for name, column in self.columns.items():
            if isinstance(column, ListColumn):
                frame[name] = column.to_arrow().to_pandas()
            elif column.texts is not None:
                frame[name] = pd.Categorical.from_codes(column.array, column.texts.to_pylist())
            elif column.mask is not None and column.array.dtype == np.int64:
                frame[name] = pd.arrays.IntegerArray(column.array.copy(), ~column.mask)
            else:
                frame[name] = column.to_arrow().to_pandas()
        if rests_on_row_order(self):
            frame[ROW_NUMBER] = np.arange(len(self))
        table = pd.DataFrame(frame)
        if named:
            title = "event_" if "event" in frame else "event"
            table.index = pd.Index(self._event_names.to_arrow().to_pandas(), name=title)
        table.attrs = metadata_of(self)
        return table

    def to_parquet(self, path: str | os.PathLike[str]) -> None:
        """Writes a native trace with its metadata, as `tracekit.write_parquet` does."""
        # The writer is looked up by name, since it needs higher layers to declare the run's doubts.
        importlib.import_module("tracekit").write_parquet(self, path)


DECLARATIONS = (
    "raft.voters",
    "raft.voters_outgoing",
    "paxos.acceptors",
    "snapshot.outgoing",
    "snapshot.total",
)
"""Fields that a process records once, and that hold until it records them again."""


def require_trace(value: object, caller: str) -> None:
    """Raises TracekitError TK320 unless a public function's argument is a trace."""
    if not isinstance(value, Trace):
        raise TracekitError(
            "TK320",
            f"the first argument of {caller} must be a Trace",
            found=type(value).__name__,
            help="tracekit.read_trace(source) returns the trace of a frame or a file;\n"
            "a result has its own in result.execution.trace",
        )


def is_converted(trace: Trace) -> bool:
    """Whether some of a run's logs were converted, so that their lines are gone."""
    return any(account.is_converted for account in trace.accounts)


def has_several_logs(trace: Trace) -> bool:
    """Whether a run was recorded in several logs, even if they have been converted to one file."""
    if len(original_accounts(trace.accounts)) > 1:
        return True
    # Files of releases up to 0.4 lack the accounts of logs whose lines were all understood.
    source = trace.whole.get("source") if is_converted(trace) else None
    return source is not None and source.texts is not None and len(source.texts) > 1


def without_record_keys(trace: Trace) -> Trace:
    """Drops the columns that only monitors read. Nobody chose them, and they may hold secrets.

    In a user's own protocol, they are the fields of its messages, and stay.
    """
    if trace.run.marks.is_own_protocol:
        return trace
    kept = {name: one for name, one in trace.columns.items() if not name.startswith(RECORD_KEY)}
    return trace if len(kept) == len(trace.columns) else replace(trace, columns=kept)


def state_columns(trace: Trace) -> dict[str, AnyColumn]:
    """Returns the columns without the fields of a user's messages, which are no node's state."""
    columns = dict(trace.columns)
    for name, column in trace.columns.items():
        if name.startswith(RECORD_KEY) and isinstance(column, Column) and column.texts is not None:
            is_state = column.filled & ~trace.is_kind(Kind.SEND, Kind.RECEIVE)
            columns[name] = Column(np.where(is_state, column.array, -1), is_state, column.texts)
            if not is_state.any():
                del columns[name]
    return columns


def parse_own_value(text: str) -> str | float:
    """Returns the number or Boolean that Python prints as `text`, or else the string itself."""
    for number_type in (int, float):
        with suppress(ValueError):
            if str(number_type(text)) == text:  # "007" and "12e4" may be ids.
                return number_type(text)
    return {"True": True, "False": False}.get(text, text)


def having(trace: Trace, *names: str) -> NDArray[np.bool_]:
    """The rows with a value in any of these columns."""
    chosen = np.zeros(len(trace), np.bool_)
    for name in trace.columns.keys() & names:
        chosen |= trace.columns[name].filled
    return chosen


def event_lines(trace: Trace) -> NDArray[np.int64]:
    """Returns the column `line`, which every reader of a foreign format writes."""
    line = trace.get("line")
    assert line is not None, "the reader numbers the lines"
    return line.array.astype(np.int64, copy=False)


def _with_declarations(trace: Trace, inside: NDArray[np.bool_]) -> Trace:
    """Repeats each process's latest declarations at its first event inside a window."""
    rows = np.flatnonzero(inside)
    firsts = rows[np.unique(trace.process[rows], return_index=True)[1]]
    columns = dict(trace.columns)
    for name in trace.columns.keys() & DECLARATIONS:
        declared = np.flatnonzero(columns[name].filled)
        source = np.arange(len(trace))
        for first in firsts.tolist():
            earlier = declared[
                (trace.process[declared] == trace.process[first]) & (declared <= first)
            ]
            source[first] = earlier[-1] if len(earlier) else first
        columns[name] = columns[name].take(source)
    return replace(trace, columns=columns)


def csv_metadata_columns() -> Iterator[str]:
    """Yields the names of the columns that hold a CSV file's metadata, one piece in each."""
    yield CSV_METADATA
    for number in itertools.count(2):
        yield f"{CSV_METADATA}_{number}"


def metadata_of(trace: Trace) -> dict[str, str]:
    """Returns the metadata that a native file stores with its columns."""
    metadata = {
        "tracekit.version": str(VERSION),
        "tracekit.processes": _json(list(trace.processes[: trace.components])),
        "tracekit.run": _run_to_store(trace).to_json(),
        "tracekit.complete": "true" if trace.complete else "false",
        ROW_COUNT: str(len(trace)),
    }
    if trace.set_aside.count:
        first = [entry.to_json() for entry in trace.set_aside.first]
        metadata["tracekit.set_aside"] = _json(
            {"counts": dict(trace.set_aside.counts), "first": first}
        )
    if accounts := [account.to_json() for account in accounts_to_store(trace.accounts)]:
        metadata["tracekit.accounts"] = _json(accounts)
    return metadata


def _run_to_store(trace: Trace) -> Run:
    """The declarations, with the reader's open guesses as questions.

    Converting a file must not settle them.
    """
    facts = {fact for statement in trace.inferred for fact in facts_of(statement)}
    order = dict.fromkeys(sorted(facts & {DECLARED, UNORDERED}), True)
    run = replace(trace.run, other={**trace.run.other, **order}) if order else trace.run
    for guess in guesses_among(trace.inferred):
        is_about_repeats = key_of(guess) == Key.REPEATS
        if is_about_repeats and not run.is_described:  # The stored rows still show it.
            run = replace(run, repeats="unknown")
            continue
        for other in guess.alternatives:
            step = f"convert again with {guess.declare}"
            are_options = guess.declare.startswith("-") or SETTLED in guess.facts
            if (run.is_described or "mapping" in guess.facts) and not are_options:
                choices = ", or else ".join(dict.fromkeys([other.declare, guess.declare]))
                step = f"{choices}; then convert again"
            doubt = f"{guess.chosen}, but {other.evidence}."
            question = f"{doubt} To resolve this, {step}"
            if SETTLED in guess.facts or is_about_repeats:
                question += f" if that is right; if not: {other.declare}"
            # A field that the run lacks may bring checks of its own, so nothing passes without it.
            if run.is_described and all(name in trace for name in other.fields):
                question = about_subjects(question, other.fields)
            if VIOLATION in other.reverses and not _is_asked(doubt, trace.run.unsure):
                run = replace(run, unsure=(*run.unsure, question))
            if PASS in other.reverses and not _is_asked(doubt, trace.run.unread):
                run = replace(run, unread=(*run.unread, question))
    return run


def _is_asked(doubt: str, questions: Iterable[str]) -> bool:
    """Whether a run already has a question about a doubt that applies to every check."""
    general = (question for question in questions if SUBJECTS not in facts_of(question))
    return any(question.startswith(doubt) for question in general)


def _json(value: Any) -> str:
    return json.dumps(value, sort_keys=True, separators=(",", ":"), ensure_ascii=False)


def process_order(
    names: Sequence[str], declared: Sequence[str] = ()
) -> tuple[tuple[str, ...], int]:
    """Lists each process once, declared ones first, and counts the vector components.

    Undeclared processes get components only if no order was declared at all.
    """
    declared = [name for name in declared if name != NEMESIS]
    known = {*declared, NEMESIS}
    rest = [name for name in dict.fromkeys(names) if name not in known]
    ends = [NEMESIS] if NEMESIS in names else []
    return (*declared, *rest, *ends), len(declared) if declared else len(rest)


def has_times(columns: Collection[str]) -> bool:
    """Whether some column orders the events of different processes."""
    return any(name in columns for name in ("index", "time_ns", "true_time_ns"))


def rests_on_row_order(trace: Trace) -> bool:
    """Whether only the order of the rows tells which call came first."""
    return not has_times(trace.columns) and bool(trace.is_kind(Kind.INVOKE).any())


def without_columns(trace: Trace, names: Container[str]) -> Trace:
    """Returns the trace without some columns."""
    columns = {name: column for name, column in trace.columns.items() if name not in names}
    return replace(trace, columns=columns)
