"""Accounts for every line of an input, so that a parser cannot drop one unnoticed.

A check that passes on half of a log proves little, because the violation may be in the other half.
But real logs are also full of banners and stack traces, which should not prevent a pass. So each
*reader* (the parser of a format) tells a `Ledger` what it did with the lines, and the ledger works
out whether the rest could matter::

    1  c1 put x=1 ok        used: an event comes from it
    2                       ignored: it is blank
    3  cache warm in 12 s   not understood, but harmless
    4  c2 put x=            not understood, and it looks like a damaged event

The ledger counts the lines itself, and each starts as `UNEXPLAINED`. A line becomes used only if an
event comes from it or the reader says so. It becomes ignored only if it is blank, if the reader or
the user says so, or if it is a notice of lost lines, which is reported separately. So a line that a
reader forgets counts as not understood, and the three counts add up to the total.

Lines that were not understood are grouped by *shape*, which is their text with the numbers masked:
``cache warm in # s``. For each shape, `leftovers.Judge` estimates which fields it could have
recorded, from its words and its likeness to the used lines. That step is a heuristic. No check that
reads one of those fields can pass, so line 4 turns HOLDS into UNKNOWN and line 3 does not. The user
can *dismiss* a shape as harmless in the *mapping*, the file that says how to read a log.

There are two results: an `Account`, with the counts and shapes, and `SetAsides`, the skipped lines
and fields with the reason for each. Read `Ledger.settle` first.

Readers pass line numbers, which start at `Ledger.offset`. An *index* counts from 0. If the input is
not one record per line, the ledger counts records or table rows in the same way.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, concat, isin
from tracekit.base.arrow_functions import match_regex
from tracekit.base.immutable import immutable
from tracekit.base.words import shorten
from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.open.pieces import Text
from tracekit.inputs.open.undecoded import UNDECODED, may_be_undecoded
from tracekit.inputs.open.wrappers.losses import LOSS, list_losses, may_report_loss, parse_loss
from tracekit.inputs.parse.lines import all_lines, count_of, offsets_of, slices
from tracekit.inputs.read.accounts.rejects import Clues, Rejects
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.trace.columns import numbers_of
from tracekit.trace.provenance.accounts import DRAFTED, NOT_DECODED, Account, Shape
from tracekit.trace.provenance.guesses import ANY_FIELD
from tracekit.trace.trace import IGNORED, NO_EVENT, SetAsides, SkipKind, Trace, skip_kind
lazy from tracekit.english.headers import shorten_line
lazy from tracekit.inputs.read.accounts.leftovers import Judge, dismissal, is_dismissed, mask
lazy from tracekit.inputs.read.accounts.naming import names_some_lock, naming
lazy from tracekit.trace.damage.torn import RECENT_LINES, with_torn_line

Numbers = Int64 | Sequence[int]

UNEXPLAINED, USED, PASSED_OVER, UNREADABLE, TORN = range(5)
"""The status of a line. `PASSED_OVER` counts as ignored. An `UNREADABLE` line may be any event.
A `TORN` one is a last line that its writer did not finish, and is harmless."""
AS_SKIPPED, DISMISSED, HARMLESS, LISTED_APART = range(4)
"""How to report a line that the reader skipped: with the reader's reason, as ignored by the user,
as not being an event, or not at all because another list has it."""
NO_CLUES = Clues()
MOST_LINES = 0.9
SAMPLE = 4000
"""How many used lines the others are compared with."""
MAX_SHAPES = 200
"""An account lists this many shapes, and then one entry for all the others that could have recorded
the same fields."""


@immutable
class Messages:
    """Lines that the reader could split into parts, and whose message it did not understand.

    Attributes
    ----------
    texts: the part of each line that is to be judged.
    models: the same part of some lines that were understood.
    lacking: if the lines were used for something else, the fields that they may still lack. A line
        that shows no sign of these stays used.
    """

    lines: Int64
    texts: pa.Array
    models: pa.Array
    lacking: Collection[str] | None = None


class _Skipped(NamedTuple):
    """Lines that the reader skipped for one reason. With a `field`, it skipped only that field."""

    lines: Numbers
    reason: str
    text: Callable[[int], str] | str
    field: str | None


class _Group(NamedTuple):
    """The indexes of the lines of one shape, and the fields that they could have recorded."""

    shape: str
    fields: tuple[str, ...]
    lines: Int64
    example: str


class Ledger(Rejects):
    """Collects what a reader does with each line of one text, and then draws up its account.

    Parameters
    ----------
    reader: the name of the format or mapping.
    data: the decompressed text, or the part of it that starts at line `first`. For a `Text`, only
        `add`, `add_many` and `doubt` may be called until its last piece has been read.
    scope: if a log is read in overlapping chunks, which lines are new in this one. Only those are
        counted. The shapes of the others are still judged, and may have a count of 0.
    """

    def __init__(
        self,
        source: str,
        reader: str,
        data: bytes | Text,
        first: int = 1,
        scope: ChunkScope | None = None,
    ) -> None:
        super().__init__(source)
        self.scope = scope or ChunkScope()
        self.reader = reader
        self._text = data
        self.unit = "line"
        self.offset = first
        # The line of each record, or the number of each row. It is None while lines are counted.
        self.places: Int64 | None = None
        self.skipped: list[_Skipped] = []
        self.doubtful: list[Numbers] = []
        self.messages: list[Messages] = []
        self.notes: list[str] = []
        self._spell_rows: Callable[[Int64], pa.Array] | None = None

    @cached_property
    def data(self) -> bytes:
        """The whole text, with line feeds if its lines end in carriage returns."""
        data = self._text.whole() if isinstance(self._text, Text) else self._text
        return data if b"\n" in data else data.replace(b"\r", b"\n")

    @cached_property
    def status(self) -> NDArray[np.int8]:
        """What is known about each line or record."""
        if text := self._lazy_text:
            return np.zeros(text.lines, np.int8)
        return np.zeros(
            count_of(b"\n", self.data) + (bool(self.data) and not self.data.endswith(b"\n")),
            np.int8,
        )

    @cached_property
    def texts(self) -> pa.Array:
        """The text of each line or record."""
        return all_lines(self.data).view(pa.large_string())

    @property
    def _lazy_text(self) -> Text | None:
        """The text, if single lines can be taken from it."""
        if isinstance(self._text, Text) and self._text.lines > 1 and self.places is None:
            return self._text
        return None

    def take(self, indexes: Int64) -> pa.Array:
        """Returns the texts of the lines or records at these indexes."""
        if self._spell_rows:
            return self._spell_rows(indexes)
        return (self._lazy_text or self.texts).take(indexes)

    def in_rows(self, numbers: Int64, spell: Callable[[Int64], pa.Array]) -> None:
        """Switches to counting the rows of a table that has no text.

        spell: returns the rows at some indexes as text.
        """
        self.unit = "row"
        self.places = numbers
        self.status = np.zeros(len(numbers), np.int8)
        self._spell_rows = spell

    def in_records(self, lines: Int64, texts: pa.Array) -> Int64:
        """Counts records from here on, given every piece of the text with its line.

        Returns the records' numbers.
        """
        self.unit = "record"
        self.offset = 1
        self.places = lines
        self.texts = texts
        self.status = np.zeros(len(lines), np.int8)
        return np.arange(1, len(lines) + 1)

    def in_ranges(self, ranges: Int64, between: str) -> Int64:
        """Marks records as used, given their byte ranges in order, shape (n, 2).

        Returns a number for each record, which is its first line unless records share a line. Text
        outside the records must match the expression `between`, or it is not understood.
        """
        feeds = offsets_of(b"\n", self.data)
        firsts = np.searchsorted(feeds, ranges[:, 0]) + 1
        lasts = np.searchsorted(feeds, ranges[:, 1] - 1) + 1
        if (firsts[1:] > lasts[:-1]).all():
            return self.in_lines(firsts, lasts, between)

        # Records share lines, so count pieces of text instead. The odd pieces are the records. The
        # even ones lie between them, and count only if they hold something unexpected.
        starts = concat(0, ranges.reshape(-1))
        pieces = slices(self.data, starts)
        counted = np.ones(len(starts), np.bool_)
        counted[::2] = ~numbers_of(match_regex(pieces.take(np.arange(0, len(starts), 2)), between))
        self.in_records(np.searchsorted(feeds, starts[counted]) + 1, pieces.filter(counted))
        numbers = np.flatnonzero(np.flatnonzero(counted) % 2) + 1
        self.use(numbers)
        return numbers

    def in_lines(self, firsts: Int64, lasts: Int64, between: str) -> Int64:
        """Like `in_ranges` for records that share no line, given each one's first and last line."""
        self.use(firsts)
        is_long = lasts > firsts
        if is_long.any():
            self.use_between(firsts[is_long], lasts[is_long])
        self.ignore(self.unexplained(between))
        return firsts

    def line_of(self, numbers: Int64) -> Int64:
        """Returns the lines on which records start."""
        if self.places is None or self._spell_rows:
            return numbers
        lines: Int64 = self.places[np.minimum(numbers, len(self.places)) - 1]
        return lines

    # What the reader says

    def add(self, line: int, reason: str, text: str = "", field: str | None = None) -> None:
        """Records one skipped line, or one skipped field."""
        self.counts[reason] = self.counts.get(reason, 0) + 1
        self.skipped.append(_Skipped((line,), reason, shorten(text), field))

    def add_many(
        self,
        lines: Sequence[int],
        reason: str,
        text: Callable[[int], str],
        field: str | None = None,
    ) -> None:
        """Records many lines or fields with one reason."""
        if len(lines):
            self.counts[reason] = self.counts.get(reason, 0) + len(lines)
            self.skipped.append(_Skipped(lines, reason, text, field))

    def use(self, lines: Numbers) -> None:
        """Records lines that were understood although no event names them.

        These are headers, or the rest of a long record.
        """
        self._mark(lines, USED)

    def use_between(self, firsts: Int64, lasts: Int64) -> None:
        """Records as used all the lines of records, given the first and the last line of each."""
        size = len(self.status) + 1
        # Add 1 where a record starts and -1 after its end. The running sum is positive inside it.
        opened = np.bincount(firsts - self.offset, minlength=size)
        opened -= np.bincount(lasts - self.offset + 1, minlength=size)
        self.status[np.cumsum(opened)[:-1] > 0] = USED

    def ignore(self, lines: Numbers) -> None:
        """Records lines that the format defines and no check needs, such as comments."""
        self._mark(lines, PASSED_OVER)

    def reclaim(self, lines: Int64) -> None:
        """Removes lines from those skipped as ignored, because they give events after all."""
        for number, skipped in enumerate(self.skipped):
            if skipped.reason == IGNORED:
                ignored = np.asarray(skipped.lines, np.int64)
                rest = np.flatnonzero(~isin(ignored, lines))
                text = _texts_of(skipped.text, rest)
                self.skipped[number] = skipped._replace(lines=ignored[rest].tolist(), text=text)

    def unexplained(self, expression: str, unless: str = "") -> Int64:
        """Returns the lines in which RE2 finds one expression and not the other.

        Only lines that are so far neither used nor ignored count.
        """
        indexes = np.flatnonzero(self.status == UNEXPLAINED)
        if not len(indexes):
            return indexes
        # In a server's log these are nearly all lines, and a copy costs more than the search.
        has_texts = not self._spell_rows and not self._lazy_text
        is_whole = has_texts and len(indexes) > MOST_LINES * len(self.status)
        texts = self.texts if is_whole else self.take(indexes)
        matches = numbers_of(match_regex(texts, expression))
        if unless:
            matches = matches & ~numbers_of(match_regex(texts, unless))
        lines: Int64 = indexes[matches[indexes] if is_whole else matches] + self.offset
        return lines

    def doubt(self, lines: Numbers) -> None:
        """Says that lines which were skipped as unreadable may be other output.

        Their shapes must then decide.
        """
        self.doubtful.append(lines)

    def is_skipped(self, lines: Int64) -> Bool:
        """Returns which of the lines have been skipped as a whole."""
        return isin(
            lines,
            [line for skipped in self.skipped if skipped.field is None for line in skipped.lines],
        )

    def is_ignored(self, lines: Int64) -> Bool:
        """Returns which of the lines count as ignored."""
        is_ignored: Bool = self.status[lines - self.offset] == PASSED_OVER
        return is_ignored

    def _mark(self, lines: Numbers, status: int) -> None:
        indexes = np.asarray(lines, np.int64) - self.offset
        if indexes.min(initial=0) < 0 or indexes.max(initial=0) >= len(self.status):
            indexes = indexes[(indexes >= 0) & (indexes < len(self.status))]
        self.status[indexes] = status

    # The account

    def close(self, trace: Trace, clues: Clues = NO_CLUES, *, rows: Numbers | None = None) -> Trace:
        """Adds the account and what was skipped to the reader's trace.

        The trace's column `line` shows what was used.

        rows: instead of that column, the line of each row from which the trace was assembled.
        """
        if rows is None and (line := trace.get("line")) is not None:
            self.use(line.array)
        elif rows is not None and len(rows):
            # A line stays unreadable if all its rows were dropped when the trace was assembled.
            self._mark(() if trace.kept is None else rows, UNREADABLE)
            self.use(rows if trace.kept is None else np.asarray(rows)[trace.kept])
        account, set_aside = self.settle(clues, trace)
        trace = self._with_torn_line(trace, rows)
        return replace(
            trace, accounts=(*trace.accounts, account), set_aside=set_aside + trace.set_aside
        )

    def _with_torn_line(self, trace: Trace, rows: Numbers | None) -> Trace:
        """Marks the events of a last line that lacks its line feed, as a value may be cut short.

        rows: as for `close`.
        """
        text = self._lazy_text
        is_ended = text.ends_with_feed if text else self.data.endswith(b"\n")
        if is_ended or self.places is not None or not len(self.status) or self.status[-1] != USED:
            return trace
        if rows is not None and len(rows):
            lines = np.asarray(rows) if trace.kept is None else np.asarray(rows)[trace.kept]
        elif (line := trace.get("line")) is not None:
            lines = line.array
        else:
            return trace
        indexes = np.arange(max(len(self.status) - RECENT_LINES, 0), len(self.status))
        recent = dict(
            zip((indexes + self.offset).tolist(), self.take(indexes).to_pylist(), strict=True)
        )
        return with_torn_line(trace, lines, recent)

    def settle(
        self, clues: Clues = NO_CLUES, trace: Trace | None = None
    ) -> tuple[Account, SetAsides]:
        """Returns the account, and the skipped input. O(lines) in NumPy if every line is used."""
        self._mark_skipped()
        if (self.status == UNEXPLAINED).any():
            self.ignore(self.unexplained(r"^\s*$"))
        may_end_torn = clues.may_be_torn and self.data and not self.data.endswith(b"\n")
        if may_end_torn and self.status[-1] == UNEXPLAINED:
            self.status[-1] = TORN

        # Notices of lost lines and undecodable bytes matter even if the reader ignored them.
        notices, lost = self._find_losses()
        self.status[notices] = PASSED_OVER
        self.status[self.undecoded] = UNREADABLE
        groups = list(self._groups(clues, trace))

        # Now that the shapes are judged, decide how each skipped line is reported.
        relabelled = np.zeros(len(self.status) + 1, np.int8)
        relabelled[notices] = LISTED_APART
        if clues.dismissed:
            groups = self._drop_dismissed(groups, clues.dismissed, relabelled)
        undecoded = self.undecoded[relabelled[self.undecoded] != DISMISSED]
        relabelled[undecoded] = LISTED_APART
        if trace is not None:
            self._label_harmless(groups, trace, relabelled)

        if self.scope.is_whole:
            status = self.status
        else:
            status = self.status[self._are_new(np.arange(len(self.status)))]
        account = Account(
            source=self.source,
            reader=self.reader,
            unit=self.unit,
            total=len(status),
            used=int((status == USED).sum()),
            ignored=int((status == PASSED_OVER).sum()),
            shapes=self._shapes(groups, clues, trace),
            notes=tuple(self.notes),
        )
        return account, lost + self._list_undecoded(undecoded) + self._set_aside(relabelled)

    def _drop_dismissed(
        self, groups: list[_Group], dismissed: Sequence[str], relabelled: NDArray[np.int8]
    ) -> list[_Group]:
        """Marks the groups that the user has dismissed as ignored, and returns the others."""
        for group in groups:
            if is_dismissed(group.shape, dismissed):
                self.status[group.lines] = PASSED_OVER
                relabelled[group.lines] = DISMISSED
        return [group for group in groups if not relabelled[group.lines[0]]]

    def _label_harmless(
        self, groups: list[_Group], trace: Trace, relabelled: NDArray[np.int8]
    ) -> None:
        """Labels the unexplained lines that could not have recorded any field of the trace."""
        for group in groups:
            may_matter = any(field == ANY_FIELD or field in trace for field in group.fields)
            if not may_matter:
                is_unexplained = self.status[group.lines] == UNEXPLAINED
                relabelled[group.lines[is_unexplained]] = HARMLESS

    @cached_property
    def undecoded(self) -> Int64:
        """The indexes of the unexplained or ignored lines that could not be decoded as text.

        They may hold any event. A reader that knows which words it looks for may set them itself.
        """
        indexes = np.flatnonzero((self.status == UNEXPLAINED) | (self.status == PASSED_OVER))
        if not len(indexes) or not (self._lazy_text or may_be_undecoded(self.data)):
            return indexes[:0]
        undecoded: Int64 = indexes[numbers_of(match_regex(self.take(indexes), UNDECODED))]
        return undecoded

    def refuse_undecoded(self, path: Path) -> None:
        """Raises TracekitError TK202 if a log that seems to have no events cannot be decoded."""
        if len(self.undecoded):
            raise TracekitError(
                "TK202",
                "the text cannot be decoded",
                at=f"{path}, line {self.line_of(self.undecoded + self.offset)[0]}",
                help="convert the log to UTF-8, or name its `encoding` in a mapping",
                kind=ErrorKind.NOT_DECODED,
            )

    def _list_undecoded(self, indexes: Int64) -> SetAsides:
        new = indexes[self._are_new(indexes)]
        lines = self.line_of(new + self.offset).tolist()
        rejects = Rejects(self.source)
        rejects.add_many(lines, NOT_DECODED, lambda k: self.take(new[k : k + 1])[0].as_py().strip())
        return rejects.result()

    def _find_losses(self) -> tuple[Int64, SetAsides]:
        """Finds the notices in which a logging system says that it dropped lines.

        Returns their indexes, and the losses that they report. No mapping can ignore them.
        """
        indexes = np.flatnonzero(self.status != USED)
        if not len(indexes) or not (self._lazy_text or may_report_loss(self.data)):
            return indexes[:0], SetAsides()
        texts = self.take(indexes)
        is_notice = numbers_of(match_regex(texts, LOSS))
        new = np.flatnonzero(is_notice & self._are_new(indexes)).tolist()
        lines = self.line_of(indexes + self.offset)
        losses = [parse_loss(int(lines[k]), texts[k].as_py()) for k in new]
        return indexes[is_notice], list_losses(self.source, losses)

    def result(self) -> SetAsides:
        """Returns what was skipped, before any shape is judged."""
        return self._set_aside(np.zeros(len(self.status) + 1, np.int8))

    def _are_new(self, indexes: Int64) -> Bool:
        """Returns which lines belong to this chunk of the log, so that each is counted once."""
        return self.scope.owns(self.line_of(indexes + self.offset))

    def _mark_skipped(self) -> None:
        """Gives each line that the reader skipped as a whole the status that its reason implies."""
        statuses = {
            SkipKind.IGNORED: PASSED_OVER,
            SkipKind.OTHER_OUTPUT: UNEXPLAINED,
            SkipKind.TORN: TORN,
            SkipKind.UNREADABLE: UNREADABLE,
        }
        by_reason: dict[str, list[int]] = {}
        for skipped in self.skipped:
            if skipped.field is None:
                by_reason.setdefault(skipped.reason, []).extend(skipped.lines)
        for reason, lines in by_reason.items():
            self._mark(lines, statuses[skip_kind(reason)])
        for doubtful in self.doubtful:
            self._mark(doubtful, UNEXPLAINED)

    def _groups(self, clues: Clues, trace: Trace | None) -> Iterator[_Group]:
        """Yields the lines that were not understood, by shape, with what they could record."""
        if not self.messages and ((self.status == USED) | (self.status == PASSED_OVER)).all():
            return
        # Where the reader could separate a line's message from its prefix, judge only the message.
        rest = self.status == UNEXPLAINED
        for messages in self.messages:
            indexes = messages.lines - self.offset
            judged = np.flatnonzero(
                self.status[indexes] == (UNEXPLAINED if messages.lacking is None else USED)
            )
            judge = Judge(replace(clues, suspect=""), messages.models, trace)
            for group in _by_shape(indexes[judged], messages.texts.take(judged), judge):
                fields = tuple(
                    f for f in group.fields if messages.lacking is None or f in messages.lacking
                )
                if fields or messages.lacking is None:
                    self.status[group.lines] = UNEXPLAINED
                    rest[group.lines] = False
                    yield group._replace(fields=fields)

        # Judge the other unexplained lines whole, against a sample of the used ones.
        indexes = np.flatnonzero(rest)
        if len(indexes):
            judge = Judge(clues, self.take(sample(np.flatnonzero(self.status == USED))), trace)
            yield from _by_shape(indexes, self.take(indexes), judge)

        # For these lines, the status already says whether they matter.
        for status, fields in ((UNREADABLE, (ANY_FIELD,)), (TORN, ())):
            indexes = np.flatnonzero(self.status == status)
            yield from (
                group._replace(fields=fields)
                for group in _by_shape(indexes, self.take(indexes), None)
            )

    def _shapes(self, groups: list[_Group], clues: Clues, trace: Trace | None) -> tuple[Shape, ...]:
        """Returns the account's entries for the groups, rare ones first.

        Up to `MAX_SHAPES` groups get an entry of their own, and those that may matter have
        priority. The rest are merged by their fields, so the limit hides no reason for doubt.
        """
        if not groups:
            return ()
        groups = sorted(
            groups, key=lambda group: (len(group.lines), not group.fields, group.lines[0])
        )
        listed = {
            id(group) for group in sorted(groups, key=lambda group: not group.fields)[:MAX_SHAPES]
        }
        members: dict[object, list[_Group]] = {}
        for group in groups:
            name = id(group) if id(group) in listed else group.fields
            members.setdefault(name, []).append(group)

        shapes = []
        for alike in members.values():
            group = alike[0]
            lines = np.concatenate([one.lines for one in alike])
            number = int(np.count_nonzero(self._are_new(lines)))
            place = f"{self.source}:{self.line_of(group.lines[:1] + self.offset)[0]}"
            is_offered = clues.dismissed is not None and self._may_be_dismissed(group, trace)
            dismiss = dismissal(group.shape) if is_offered else ""
            line = " ".join(group.example.split())
            example = shorten(line)
            quote = "" if example == line else shorten_line(line)
            shapes.append(Shape(example, place, number, group.fields, dismiss, quote=quote))
        return tuple(sorted(shapes, key=lambda shape: shape.count))

    def _may_be_dismissed(self, group: _Group, trace: Trace | None) -> bool:
        """Whether the output may suggest that the user dismiss these lines.

        People paste what the output suggests, so a wrong suggestion would hide real events. It is
        never made for a line that looks damaged, or like a call, a log entry, a vote or a role.

        Apart from harmless lines, that leaves those with the words of a lock. They are about
        something else only if the run's locks have names and the lines give a different name.
        "lease expired" gives none, so it could be about one of the run's locks.
        """
        if not group.fields:
            return True
        locks = (
            trace.get("lock.name") if trace is not None and group.fields == ("lock.name",) else None
        )
        if locks is None or locks.texts is None or self.reader == DRAFTED:
            return False
        if not names_some_lock(group.shape):
            return False
        names = locks.texts.to_pylist()
        used_lines = self.take(sample(np.flatnonzero(self.status == USED)))
        have_names = naming(used_lines, names, "lock.name").any()
        return bool(have_names) and not naming(self.take(group.lines), names, "lock.name").any()

    def _set_aside(self, relabelled: NDArray[np.int8]) -> SetAsides:
        """Returns the skipped lines and fields, each with its final reason.

        relabelled: for each line, `AS_SKIPPED` or one of the labels that override it. Lines that
            were dismissed or are harmless no longer count as unreadable.
        """
        rejects = Rejects(self.source)
        any_relabelled = relabelled.any()
        for lines, reason, text, field in self.skipped:
            # A single line whose reason stands needs none of the array work below.
            reason_stands = not any_relabelled or _is_harmless(reason)
            if isinstance(text, str) and self.places is None and reason_stands:
                if self.scope.is_whole or int(lines[0]) in self.scope.own:
                    rejects.add(lines[0], reason, text, field)
                continue
            numbers = np.asarray(lines, np.int64)
            labels = relabelled[np.clip(numbers - self.offset, 0, len(self.status))]
            if not self.scope.is_whole:
                labels[~self._are_new(numbers - self.offset)] = -1
            reasons = {AS_SKIPPED: reason}
            if field is None:
                reasons |= {
                    DISMISSED: IGNORED,
                    HARMLESS: reason if _is_harmless(reason) else NO_EVENT,
                }
            for label, why in reasons.items():
                some = np.flatnonzero(labels == label)
                rejects.add_many(
                    self.line_of(numbers[some]).tolist(), why, _texts_of(text, some), field
                )
        return rejects.result()


def _is_harmless(reason: str) -> bool:
    return skip_kind(reason) is not SkipKind.UNREADABLE


def _texts_of(text: Callable[[int], str] | str, chosen: Int64) -> Callable[[int], str]:
    return lambda k: text if isinstance(text, str) else text(int(chosen[k]))


def sample(rows: Int64) -> Int64:
    """Returns up to `SAMPLE` of the rows, evenly spread."""
    return rows[:: len(rows) // SAMPLE + 1]


def _by_shape(lines: Int64, texts: pa.Array, judge: Judge | None) -> Iterator[_Group]:
    """Groups lines by shape, and judges each shape by its first line, rare ones first."""
    if not len(lines):
        return
    shapes = mask(texts)
    # A line may hold the remains of an event that its shape does not show. Such lines get a group
    # of their own, so that a harmless first line cannot speak for them.
    hiding = judge.hide_events(texts) if judge else np.zeros(len(lines), np.bool_)
    groups = 2 * shapes.codes.astype(np.int64) + hiding
    order = np.argsort(groups, kind="stable")
    starts = np.flatnonzero(np.diff(groups[order], prepend=-1))
    members = pairwise([*starts.tolist(), len(order)])
    sorted_lines = lines[order]
    firsts = order[starts]
    own_shapes = shapes.take(firsts).texts()
    nameless = judge.without_names(own_shapes).texts() if judge else own_shapes
    described = zip(
        (sorted_lines[start:end] for start, end in members),
        texts.take(firsts).to_pylist(),
        own_shapes.to_pylist(),
        nameless.to_pylist(),
        hiding[firsts].tolist(),
        strict=True,
    )
    for own, text, shape, nameless_shape, hides in sorted(described, key=lambda one: len(one[0])):
        example = text.rstrip("\r\n")
        fields: tuple[str, ...]
        if hides:
            fields = (ANY_FIELD,)
        elif judge:
            fields = judge.fields(example, shape, nameless_shape)
        else:
            fields = ()
        yield _Group(shape, fields, own, example)


def count_records(rejects: Rejects, reader: str, used: int) -> Account:
    """Returns the account of a file whose records have no lines of their own.

    Each reason to skip one is a shape.
    """
    total = rejects.total
    ignored = rejects.ignored
    skipped = rejects.result()
    shapes = []
    for reason, number in rejects.whole.items():
        first = next((entry for entry in skipped.first if entry.reason == reason), None)
        example = f"{reason}: {first.text}" if first and first.text else reason
        fields = () if _is_harmless(reason) else (ANY_FIELD,)
        shapes.append(
            Shape(shorten(example), first.place if first else rejects.source, number, fields)
        )

    explained = used + ignored + sum(rejects.whole.values())
    if total > explained:
        shapes.append(
            Shape(
                "records that the reader did not reach",
                rejects.source,
                total - explained,
                (ANY_FIELD,),
            )
        )

    shapes.sort(key=lambda shape: shape.count)
    return Account(
        source=rejects.source,
        reader=reader,
        unit="record",
        total=max(total, explained),
        used=used,
        ignored=ignored,
        shapes=tuple(shapes),
    )
