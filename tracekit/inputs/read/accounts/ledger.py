"""Accounts for every line or record of an input.

All readers fill `Trace.accounts` through this module.

The total is counted here, apart from the reader. A line is used only if an event comes from it or
the reader says so, and ignored only if it is blank or the reader says so. Every other line is not
understood, so a reader cannot lose one.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.arrow_functions import match_regex
from tracekit.base.immutable import immutable
from tracekit.base.words import shorten
from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.open.encodings import UNDECODED, may_be_undecoded
from tracekit.inputs.open.pieces import Text
from tracekit.inputs.open.wrappers.losses import LOSS, list_losses, may_report_loss, parse_loss
from tracekit.inputs.parse.lines import all_lines, count_of, offsets_of, slices
from tracekit.inputs.read.accounts.rejects import Clues, Rejects
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.trace.columns import numbers_of
from tracekit.trace.provenance.accounts import DRAFTED, NOT_DECODED, Account, Shape
from tracekit.trace.provenance.guesses import ANY_FIELD
from tracekit.trace.trace import IGNORED, NO_EVENT, SetAsides, SkipKind, Trace, skip_kind

if TYPE_CHECKING:
    from tracekit.inputs.read.accounts.leftovers import Judge

Numbers = Int64 | Sequence[int]

UNEXPLAINED, USED, PASSED_OVER, UNREADABLE, TORN = range(5)
"""What is known about a line."""
AS_SKIPPED, DISMISSED, HARMLESS, LISTED_APART = range(4)
"""What its shape changes about a line that was skipped."""
NO_CLUES = Clues()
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
    lines: Numbers
    reason: str
    text: Callable[[int], str] | str
    field: str | None


class _Group(NamedTuple):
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
    scope: only its new lines are counted. The shapes of the others are still judged, and may have
        a count of 0.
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

    def take(self, places: Int64) -> pa.Array:
        """Returns the texts of some lines or records, counting from 0."""
        if self._spell_rows:
            return self._spell_rows(places)
        return (self._lazy_text or self.texts).take(places)

    def in_rows(self, numbers: Int64, spell: Callable[[Int64], pa.Array]) -> None:
        """Counts the rows of a table that has no text.

        spell: writes some of them, counting from 0.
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
        """Accounts for records, given their byte ranges in order, shape (n, 2).

        Returns a number for each.

        These are their first lines, unless records share a line. Other text must match `between`,
        or is not understood.
        """
        feeds = offsets_of(b"\n", self.data)
        firsts = np.searchsorted(feeds, ranges[:, 0]) + 1
        lasts = np.searchsorted(feeds, ranges[:, 1] - 1) + 1
        if (firsts[1:] > lasts[:-1]).all():
            return self.in_lines(firsts, lasts, between)
        starts = np.append(0, ranges.reshape(-1))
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
        opened = np.bincount(firsts - self.offset, minlength=size)
        opened -= np.bincount(lasts - self.offset + 1, minlength=size)
        self.status[np.cumsum(opened)[:-1] > 0] = USED

    def ignore(self, lines: Numbers) -> None:
        """Records lines that the format defines and no check needs, such as comments."""
        self._mark(lines, PASSED_OVER)

    def reclaim(self, lines: Int64) -> None:
        """Takes back that some lines were skipped as ignored, since they give events after all."""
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
        places = np.flatnonzero(self.status == UNEXPLAINED)
        if not len(places):
            return places
        texts = self.take(places)
        matches = numbers_of(match_regex(texts, expression))
        if unless:
            matches = matches & ~numbers_of(match_regex(texts, unless))
        lines: Int64 = places[matches] + self.offset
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

    def _mark(self, lines: Numbers, status: int) -> None:
        numbers = np.asarray(lines, np.int64)

        # Consecutive lines are marked as one slice.
        may_be_range = len(numbers) and numbers[-1] - numbers[0] == len(numbers) - 1
        if may_be_range and numbers[0] >= self.offset and (numbers[1:] > numbers[:-1]).all():
            start = numbers[0] - self.offset
            self.status[start : start + len(numbers)] = status
            return

        rows = numbers - self.offset
        if rows.min(initial=0) < 0 or rows.max(initial=0) >= len(self.status):
            rows = rows[(rows >= 0) & (rows < len(self.status))]
        self.status[rows] = status

    # The account

    def close(self, trace: Trace, clues: Clues = NO_CLUES, *, rows: Numbers | None = None) -> Trace:
        """Adds the account and what was skipped to the reader's trace.

        The trace's column `line` shows what was used.

        rows: instead of that column, the line of each row from which the trace was assembled.
        """
        if rows is None and (line := trace.get("line")) is not None:
            self.use(line.array)
        elif rows is not None and len(rows):
            self._mark(() if trace.kept is None else rows, UNREADABLE)
            self.use(rows if trace.kept is None else np.asarray(rows)[trace.kept])
        account, set_aside = self.settle(clues, trace)
        trace = self._with_torn_line(trace, rows)
        return replace(
            trace, accounts=(*trace.accounts, account), set_aside=set_aside + trace.set_aside
        )

    def _with_torn_line(self, trace: Trace, rows: Numbers | None) -> Trace:
        """Marks the events of a last line that lacks its line feed.

        rows: as for `close`.
        """
        text = self._lazy_text
        is_ended = text.ends_with_feed if text else self.data.endswith(b"\n")
        if is_ended or self.places is not None or not len(self.status) or self.status[-1] != USED:
            return trace
        from tracekit.trace.damage.torn import RECENT_LINES, with_torn_line

        if rows is not None and len(rows):
            lines = np.asarray(rows) if trace.kept is None else np.asarray(rows)[trace.kept]
        elif (line := trace.get("line")) is not None:
            lines = line.array
        else:
            return trace
        places = np.arange(max(len(self.status) - RECENT_LINES, 0), len(self.status))
        recent = dict(
            zip((places + self.offset).tolist(), self.take(places).to_pylist(), strict=True)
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

        notices, lost = self._find_losses()
        self.status[notices] = PASSED_OVER
        self.status[self.undecoded] = UNREADABLE
        groups = list(self._groups(clues, trace))
        relabelled = np.zeros(len(self.status) + 1, np.int8)
        relabelled[notices] = LISTED_APART
        if clues.dismissed:
            from tracekit.inputs.read.accounts.leftovers import is_dismissed

            for group in groups:
                if is_dismissed(group.shape, clues.dismissed):
                    self.status[group.lines] = PASSED_OVER
                    relabelled[group.lines] = DISMISSED
            groups = [group for group in groups if not relabelled[group.lines[0]]]
        undecoded = self.undecoded[relabelled[self.undecoded] != DISMISSED]
        relabelled[undecoded] = LISTED_APART

        if trace is not None:
            for group in groups:
                may_matter = any(field == ANY_FIELD or field in trace for field in group.fields)
                if not may_matter:
                    is_unexplained = self.status[group.lines] == UNEXPLAINED
                    relabelled[group.lines[is_unexplained]] = HARMLESS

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

    @cached_property
    def undecoded(self) -> Int64:
        """The lines that are not text and would go unnoticed, counting from 0.

        They may hold any event. A reader that knows which words it looks for may set them itself.
        """
        places = np.flatnonzero((self.status == UNEXPLAINED) | (self.status == PASSED_OVER))
        if not len(places) or not (self._lazy_text or may_be_undecoded(self.data)):
            return places[:0]
        undecoded: Int64 = places[numbers_of(match_regex(self.take(places), UNDECODED))]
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

    def _list_undecoded(self, places: Int64) -> SetAsides:
        new = places[self._are_new(places)]
        lines = self.line_of(new + self.offset).tolist()
        rejects = Rejects(self.source)
        rejects.add_many(lines, NOT_DECODED, lambda k: self.take(new[k : k + 1])[0].as_py().strip())
        return rejects.result()

    def _find_losses(self) -> tuple[Int64, SetAsides]:
        """Returns the lines that report losses, counting from 0, and the losses.

        No mapping can ignore them.
        """
        places = np.flatnonzero(self.status != USED)
        if not len(places) or not (self._lazy_text or may_report_loss(self.data)):
            return places[:0], SetAsides()
        texts = self.take(places)
        is_notice = numbers_of(match_regex(texts, LOSS))
        new = np.flatnonzero(is_notice & self._are_new(places)).tolist()
        lines = self.line_of(places + self.offset)
        losses = [parse_loss(int(lines[k]), texts[k].as_py()) for k in new]
        return places[is_notice], list_losses(self.source, losses)

    def result(self) -> SetAsides:
        """Returns what was skipped, before any shape is judged."""
        return self._set_aside(np.zeros(len(self.status) + 1, np.int8))

    def _are_new(self, places: Int64) -> Bool:
        return self.scope.owns(self.line_of(places + self.offset))

    def _mark_skipped(self) -> None:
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
        """Yields the lines that were not understood, by shape. Lines count from 0 here."""
        if not self.messages and ((self.status == USED) | (self.status == PASSED_OVER)).all():
            return
        from tracekit.inputs.read.accounts.leftovers import Judge

        rest = self.status == UNEXPLAINED
        for some in self.messages:
            places = some.lines - self.offset
            judged = np.flatnonzero(
                self.status[places] == (UNEXPLAINED if some.lacking is None else USED)
            )
            judge = Judge(replace(clues, suspect=""), some.models, trace)
            for group in _by_shape(places[judged], some.texts.take(judged), judge):
                fields = tuple(f for f in group.fields if some.lacking is None or f in some.lacking)
                if fields or some.lacking is None:
                    self.status[group.lines] = UNEXPLAINED
                    rest[group.lines] = False
                    yield group._replace(fields=fields)

        places = np.flatnonzero(rest)
        if len(places):
            judge = Judge(clues, self.take(sample(np.flatnonzero(self.status == USED))), trace)
            yield from _by_shape(places, self.take(places), judge)
        for status, fields in ((UNREADABLE, (ANY_FIELD,)), (TORN, ())):
            places = np.flatnonzero(self.status == status)
            yield from (
                group._replace(fields=fields)
                for group in _by_shape(places, self.take(places), None)
            )

    def _shapes(self, groups: list[_Group], clues: Clues, trace: Trace | None) -> tuple[Shape, ...]:
        if not groups:
            return ()
        from tracekit.inputs.read.accounts.leftovers import dismissal

        groups = sorted(
            groups, key=lambda group: (len(group.lines), not group.fields, group.lines[0])
        )
        listed = {
            id(group) for group in sorted(groups, key=lambda group: not group.fields)[:MAX_SHAPES]
        }
        shapes: dict[object, Shape] = {}
        for group in groups:
            name = id(group) if id(group) in listed else group.fields
            number = int(np.count_nonzero(self._are_new(group.lines)))
            if name in shapes:
                shapes[name] = replace(shapes[name], count=shapes[name].count + number)
                continue
            place = f"{self.source}:{self.line_of(group.lines[:1] + self.offset)[0]}"
            is_offered = clues.dismissed is not None and self._may_be_dismissed(group, trace)
            dismiss = dismissal(group.shape) if is_offered else ""
            shapes[name] = Shape(
                shorten(" ".join(group.example.split())), place, number, group.fields, dismiss
            )
        return tuple(sorted(shapes.values(), key=lambda shape: shape.count))

    def _may_be_dismissed(self, group: _Group, trace: Trace | None) -> bool:
        """Whether it is safe to suggest that some lines are harmless.

        People paste what the output suggests.

        It is not for a damaged line, a call, an entry, a vote or a role. A line with the words of a
        lock is about another thing only if the run's locks have names, and it gives another name.
        "lease expired" gives none.
        """
        if not group.fields:
            return True
        locks = (
            trace.get("lock.name") if trace is not None and group.fields == ("lock.name",) else None
        )
        if locks is None or locks.texts is None or self.reader == DRAFTED:
            return False
        from tracekit.inputs.read.accounts.naming import names_some_lock, naming

        if not names_some_lock(group.shape):
            return False
        names = locks.texts.to_pylist()
        used_lines = self.take(sample(np.flatnonzero(self.status == USED)))
        have_names = naming(used_lines, names, "lock.name").any()
        return bool(have_names) and not naming(self.take(group.lines), names, "lock.name").any()

    def _set_aside(self, relabelled: NDArray[np.int8]) -> SetAsides:
        """Returns the skipped input.

        Lines that were dismissed or are harmless no longer count as unreadable.
        """
        rejects = Rejects(self.source)
        any_relabelled = relabelled.any()
        for lines, reason, text, field in self.skipped:
            if (
                isinstance(text, str)
                and self.places is None
                and (not any_relabelled or _is_harmless(reason))
            ):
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
    from tracekit.inputs.read.accounts.leftovers import mask

    shapes = mask(texts)
    hiding = judge.hide_events(texts) if judge else np.zeros(len(lines), np.bool_)
    groups = 2 * shapes.codes.astype(np.int64) + hiding
    order = np.argsort(groups, kind="stable")
    for rows in sorted(np.split(order, np.flatnonzero(np.diff(groups[order])) + 1), key=len):
        shape = shapes.labels[shapes.codes[rows[0]]]
        example = texts[int(rows[0])].as_py().rstrip("\r\n")
        fields: tuple[str, ...]
        if hiding[rows[0]]:
            fields = (ANY_FIELD,)
        elif judge:
            fields = judge.fields(example, shape)
        else:
            fields = ()
        yield _Group(shape, fields, lines[rows], example)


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
