"""Applies the table [servers] of a mapping.

It gives each row of a server's log its time and the server that wrote it.
"""

from collections.abc import Iterator
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat, factorize, isin, mask_of, order_by, unique
from tracekit.base.statements import Assumed
from tracekit.english.grammar import PROSE
from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.parse.times.rollovers import DAY
from tracekit.inputs.parse.times.stamps import find_stamps
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read import authors
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.language.mapping import SERVER
from tracekit.inputs.read.language.message_templates import MEANING, UNFITTED
from tracekit.inputs.read.mappings.account import ApplySources
from tracekit.inputs.read.mappings.guessing import Guesses
from tracekit.inputs.read.mappings.marks import (
    assign_marks,
    distinct_codes,
    drop_redundant_marks,
    find_marks,
    insert_marks,
)
from tracekit.inputs.read.mappings.own_lines import OwnLines
from tracekit.inputs.read.tables.table import LogTable
from tracekit.trace.columns import numbers_of
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess
from tracekit.trace.trace import Trace

TIME = "@time"
PAUSE = "@pause"
LOGGER = "raft_logger"
"""The column that tells apart the Raft instances of one program."""
LONG_PAUSE_NS = 60 * authors.SECOND
# The meanings that [servers] acts on. A line may only show that its server was running, or that it
# is starting up. At `START` it stands for election afresh. `UNKNOWN` is like a line that fits no
# pattern.
RUNS = "runs"
BOOT = "boot"
START = "start"
UNKNOWN = "unknown"
# A server that wins a term has saved it. At `RESTART`, it comes back with the term that it had
# saved.
WON = "won"
RESTART = "restart"
UNSAVED = "a term that a restart undid; it may never have reached the disk or another server"
MAX_BREAKS = 10_000
BOOT_NS = 10 * authors.SECOND
"""Lines this shortly before a start may be those of the new process."""
UNKNOWN_LINE = "a line about leadership that is damaged or has an unknown form"
DISORDER_NS = 50_000_000
"""How far the lines about elections may go back in time within one log. Other lines may go back by
a second."""
HANDOVER_NS = 500_000_000
"""The clocks of hosts differ, and a leader logs a moment after it acts. A shorter overlap proves
nothing."""


class Servers:
    """The rows of one file, while they are being assigned to servers.

    Attributes
    ----------
    table: its rows, those of each piece together (see `tracekit.inputs.read.authors`).
    stamp: for each row, its index in `stamps`.
    marks: the rows of [servers.marks], which join the table last.
    """

    def __init__(self, table: LogTable, path: Path, ledger: Ledger, guesses: Guesses) -> None:
        assert guesses.mapping.servers is not None, "only such mappings get here"
        self.path = path
        self.ledger = ledger
        self.guesses = guesses
        self.rules = guesses.mapping.servers
        self.mapping = guesses.mapping
        self.of_locks = "lock.mutual-exclusion" in (guesses.mapping.run.claims or ())

        marks = find_marks(ledger.texts, self.mapping)
        is_only_mark = table.columns[UNFITTED].present & isin(table.lines, marks.lines)
        is_prose = _is_prose(table)
        is_unknown = table.columns[UNFITTED].present | table.column(MEANING).among((UNKNOWN,))
        is_unknown &= ~is_prose & ~is_only_mark
        for row in np.flatnonzero(is_unknown).tolist():
            ledger.add(int(table.lines[row]), UNKNOWN_LINE, table.texts[row].as_py())
        slots = [table.column(name).present for name in self.mapping.layout.slots]
        is_understood = np.logical_or.reduce(slots) & ~is_unknown & ~is_prose & ~is_only_mark

        # Times come only from the system's own lines.
        if self.rules.own:
            is_own = self.rules.own.found_in(ledger.texts)
        else:
            is_own = mask_of(marks.lines - 1, len(ledger.texts))
        is_own[table.lines[is_understood] - 1] = True
        own_lines = np.flatnonzero(is_own)
        self.stamps = find_stamps(ledger.texts.take(own_lines))
        self.marks = marks.select(isin(marks.lines - 1, own_lines[self.stamps.present]))

        # The other lines may name a server, or separate two logs.
        other_lines = np.flatnonzero(~is_own)
        other_texts = ledger.texts.take(other_lines)
        captions = authors.captions_in(other_texts)
        self.captions = {int(other_lines[k]) + 1: name for k, name in captions.items()}
        is_break = numbers_of(pc.match_substring_regex(other_texts, authors.BREAK))
        self.breaks = other_lines[is_break] + 1
        del other_texts
        self.own = OwnLines(own_lines + 1, self.stamps, list(self.captions))

        ledger.ignore(table.lines[~is_unknown])
        self.table = table.take(np.flatnonzero(is_understood))
        self.stamp = self.own.stamp_of(self.table.lines)
        self.piece = np.zeros(len(self.table), np.int64)

    def assign(self, apply: ApplySources) -> LogTable:
        """Returns the rows that have a meaning or a mark, with the columns that [servers] adds."""
        meaning = self.table.column(MEANING)
        if (meaning.present & ~meaning.among((RUNS, BOOT))).any():
            named = self._assign_rows(apply)
        elif len(self.marks) and not self.ledger.counts.get(UNKNOWN_LINE):
            named = self.table
            named.columns[SERVER] = self._stated_names(named, apply)
            self._look_around(self.own.log_of(named.lines))
            self._keep(np.zeros(len(named), np.bool_))
        else:
            self.ledger.refuse_undecoded(self.path)
            raise self._no_events()

        self._add_marks(named, apply)
        texts, unit = self.stamps.written(self.own.stamp_of(self.table.lines))
        self.table.columns[TIME] = Values.of_texts(texts)
        changes = self.guesses.with_options("time_ns", unit=unit, optional=True)
        self.guesses.mapping = replace(self.guesses.mapping, **changes)
        if self.of_locks:
            self._doubt_short_overlaps()
        return self.table

    def _stated_names(self, table: LogTable, apply: ApplySources) -> Values:
        return apply(table, self.rules.name).get("name", Values.absent(len(table)))

    def _assign_rows(self, apply: ApplySources) -> LogTable:
        """Keeps the rows that have a meaning and a server. Returns all that have a server."""
        self._cut()
        self._keep_last_signs_of_life()
        self._look_around(self.piece)
        stated = self._stated_names(self.table, apply)
        self._cut_at_starts(stated)
        self._name(stated, *self._cut_at_repeats(stated))
        self._put_in_order()
        self._look_around(self.table.columns[SERVER].codes.astype(np.int64))
        if self.rules.group:
            self._look_around_in_groups(apply(self.table, self.rules.group)["name"])
        named = self.table
        self._keep(self.table.column(MEANING).present)
        self._skip_unsaved_terms()
        if self.rules.group and not apply(self.table, self.rules.group)["name"].present.all():
            self._doubt_group(
                f"some lines of {self.path.name} do not say which Raft group they are from"
            )
        elif len(loggers := sorted(self.table.column(LOGGER).without_unused().labels)) > 1:
            self._doubt_group(f"{self.path.name} has the loggers {loggers[0]} and {loggers[1]}")
        self._mark_pauses()
        return named

    def _add_marks(self, named: LogTable, apply: ApplySources) -> None:
        """Puts the marks among the rows. `named` has the rows that show who wrote them."""
        if not len(self.marks):
            return
        self.marks.columns[SERVER] = self._stated_names(self.marks, apply)
        assign_marks(self.marks, named, self.own, self._name_piece)
        marks = drop_redundant_marks(self.marks, self.own)
        self.ledger.reclaim(marks.lines)
        self.table = insert_marks(self.table, marks, self.own)

    def _no_events(self) -> TracekitError:
        name = self.guesses.mapping.name
        unknown = self.ledger.counts.get(UNKNOWN_LINE)
        sentence = f"no line of this {name} log names a leader" + (
            " in a known form" if unknown else ""
        )
        return TracekitError(
            "TK201",
            sentence,
            at=str(self.path),
            kind=None if unknown else ErrorKind.ALL_IGNORED,
            help="give the logs of all servers, starting before the election",
        )

    @property
    def time(self) -> Int64:
        """The time of each row in ns."""
        return self.stamps.ns[self.stamp]

    def _keep(self, rows: Bool | Int64) -> None:
        rows = np.flatnonzero(rows) if rows.dtype == np.bool_ else rows.astype(np.int64)
        self.table = self.table.take(rows)
        self.stamp = self.stamp[rows]
        self.piece = self.piece[rows]

    def _cut(self) -> None:
        """Starts a piece for each pasted log, and per process id or logger."""
        self.piece = self.own.log_of(self.table.lines)
        self._keep(np.arange(len(self.table))[:: self.own.direction])

        # Among the lines about elections, a smaller step back already starts a piece.
        meaning = self.table.column(MEANING)
        steady = np.flatnonzero(meaning.present & ~meaning.among((RUNS, BOOT)))
        steps_back = authors.goes_back(self.time[steady], DISORDER_NS)[1:]
        in_same_piece = np.diff(self.piece[steady]) == 0
        starts_piece = np.zeros(len(self.table), np.bool_)
        starts_piece[steady[1:]] = steps_back & in_same_piece
        self.piece += np.cumsum(starts_piece)

        # Number the pairs of a piece and a process id. The code -1, for no id, needs room too.
        pid = distinct_codes(self.table.column("pid").or_else(self.table.column(LOGGER)))
        pid_count = int(pid.max()) + 2
        self.piece = factorize((self.piece - self.piece.min()) * pid_count + pid)[1]
        self._keep(order_by(self.piece))

    def _keep_last_signs_of_life(self) -> None:
        """Keeps only the last `RUNS` after each event.

        Before a start, it must precede the longest pause.
        """
        meaning = self.table.column(MEANING)
        time = self.time
        runs = meaning.among((RUNS,))
        boots = meaning.among((BOOT,))
        starts = meaning.among((BOOT, START))
        above, below = authors.neighbours(meaning.present & ~runs, self.piece)
        alive = runs & (above >= 0) & ~boots[above]
        precedes_start = (below >= 0) & starts[below]

        # Between an event and a start, the lines after the longest pause count as the new process's.
        in_gap = alive & precedes_start
        gaps = set(zip(above[in_gap].tolist(), below[in_gap].tolist(), strict=True))
        for event, start in gaps:
            pauses = np.diff(time[event : start + 1])
            after_longest_pause = event + 1 + pauses.argmax()
            alive[after_longest_pause:start] = False
        alive &= ~precedes_start | (time[below] - time > BOOT_NS)

        is_last_sign = alive & ~concat(alive[1:], False)
        self._keep((~runs & ~boots) | is_last_sign)

    def _reread(self, reading: int) -> Trace:
        return self.guesses.read(
            replace(self.mapping, servers=replace(self.rules, reading=reading))
        )

    def _place(self, row: int) -> str:
        return f"{self.path.name}:{self.table.lines[row]}"

    def _cut_at_starts(self, stated: Values) -> None:
        """A second `START` in a piece without names is a restart, or else another server's log."""
        starts = np.flatnonzero(
            self.table.column(MEANING).among((START,))
            & ~isin(self.piece, self.piece[stated.present])
        )
        _, first, piece = np.unique(self.piece[starts], return_index=True, return_inverse=True)
        lock = distinct_codes(self.table.column("lock"))[
            starts
        ]  # A process may stand for several locks.
        again = starts[(lock == lock[first][piece]) & (starts != starts[first][piece])]
        if len(again) and self.rules.reading == authors.APART:
            self.piece = self.piece + np.searchsorted(again, np.arange(len(self.piece)), "right")
        elif len(again):
            self.guesses.made.append(authors.guess_restarts(self._place(again[0]), self._reread))

    def _cut_at_repeats(self, stated: Values) -> tuple[Bool, Bool]:
        """Cuts a piece at its longest pause between two lines of which one server writes only one.

        Returns the rows that may be from either side, because the logs may have been sorted
        together, and the rows that follow a cut. A lock's holder may still write long after its
        rival took over, so no pause rules that out.
        """
        uncut = self.piece
        is_once = np.zeros(len(self.piece), np.bool_)
        is_unclear_cut = np.zeros(len(self.piece), np.bool_)
        meaning = self.table.column(MEANING)
        texts = Values.of_texts(self.table.texts).codes
        # A lock is with its first holder up to the second line, so pauses do not count.
        time = np.zeros_like(self.time) if self.of_locks else self.time
        run = self.piece + np.cumsum(meaning.among((START,)))

        for name, column in self.rules.once.items():
            key = distinct_codes(self.table.column(column))
            rows = np.flatnonzero(meaning.among((name,)) & (key >= 0))
            # A line may be shipped twice.
            _, first_copies = np.unique(texts[rows], return_index=True)
            rows = np.sort(rows[first_copies])
            is_once[rows] = True

            run_and_key = run[rows] * len(run) + factorize(key[rows])[1]
            cuts = authors.cut_at_repeats(rows, run_and_key, time)
            follows_closely = np.diff(self.time, prepend=0) < authors.SECOND
            is_unclear_cut |= (cuts > 0) & (self.of_locks | follows_closely)
            self.piece = self.piece + np.cumsum(cuts)

        has_names = _rows_around("@several", distinct_codes(stated), uncut) >= 0
        # A cut may leave all the names on one side.
        has_names &= isin(self.piece, self.piece[stated.present])
        mixed = isin(uncut, uncut[is_unclear_cut]) & ~is_once & ~stated.present & ~has_names
        follows_cut = self.piece != self.piece[np.searchsorted(uncut, uncut)]
        return mixed, follows_cut

    def _name(self, stated: Values, mixed: Bool, follows_cut: Bool) -> None:
        """Adds `SERVER`. A piece that names no server is called after its caption or its file."""
        # A break outweighs any pause.
        follows_break = np.diff(np.searchsorted(self.breaks, self.table.lines), prepend=0) != 0
        time = self.time + np.minimum(np.cumsum(follows_break), MAX_BREAKS) * DAY
        writers = authors.find_authors(distinct_codes(stated), self.piece, time)
        writers = replace(writers, doubtful=writers.doubtful | mixed)
        has_meaning = self.table.column(MEANING).present
        doubtful = writers.doubtful & has_meaning
        server = writers.under(self.rules.reading)

        names = list(dict.fromkeys(stated.labels))
        unnamed = list(self._unnamed_pieces(server))
        for number, rows in enumerate(unnamed, 1):
            server[rows] = len(names)
            line = int(self.table.lines[rows.start])
            names.append(self._name_piece(line, number, names, is_only=len(unnamed) == 1))

        if unnamed and len(unique(server[server >= 0])) > 1:
            self.guesses.made.append(authors.guess_pieces())
        if doubtful.any():
            place = self._place(int(doubtful.argmax()))
            self.guesses.made.append(authors.guess_authors(place, self._reread))

        if self.rules.reading == authors.ABOVE and self.of_locks:
            moved = np.flatnonzero(mixed & follows_cut)
            above = np.searchsorted(self.piece, self.piece[moved]) - 1
            server[moved] = server[above]
            self.piece[moved] = self.piece[above]

        self.table.columns[SERVER] = Values(
            server.astype(np.int32), pa.array(names, pa.string()), unique=True
        )
        has_server = server >= 0
        self._keep(has_server & writers.kept(self.rules.reading, has_meaning & has_server))

    def _name_piece(self, line: int, number: int, taken: list[str], *, is_only: bool) -> str:
        """Names the piece that starts at a line. Its number is added if the name is ambiguous."""
        file_name = self.mapping.layout.file_names.get(self.path.name)
        file_name = file_name or authors.name_of_file(self.path)
        captions_above = (text for at, text in reversed(self.captions.items()) if at < line)
        name = next(captions_above, file_name)
        if name in taken or (name == file_name and not is_only):
            return f"{name}#{number}"
        return name

    def _unnamed_pieces(self, server: Int64) -> Iterator[slice]:
        """The pieces that name no server.

        Those that say nothing, or only quote lines of another piece, are left out.
        """
        meaning = self.table.column(MEANING)
        texts = Values.of_texts(self.table.texts).codes
        says = meaning.present & ~meaning.among((RUNS,))
        copies = np.bincount(texts)
        bounds = concat(np.flatnonzero(np.diff(self.piece, prepend=-1)), len(server)).tolist()
        for rows in (slice(start, end) for start, end in pairwise(bounds) if server[start] < 0):
            own, counts = np.unique(texts[rows][says[rows]], return_counts=True)
            if (copies[own] > counts).all():
                copies[own] -= counts
            else:
                yield rows

    def _put_in_order(self) -> None:
        """Sorts each server's pieces by time, and drops the lines that a later piece repeats."""
        self._keep(
            authors.in_time_order(
                self.table.columns[SERVER].codes.astype(np.int64), self.piece, self.time
            )
        )
        server = self.table.columns[SERVER].codes.astype(np.int64)
        texts = Values.of_texts(self.table.texts).codes
        _, first, line = np.unique(
            server * len(texts) + texts, return_index=True, return_inverse=True
        )
        self._keep((self.piece[first][line] == self.piece) | ~self.stamps.present[self.stamp])

    def _look_around(self, owner: Int64, suffix: str = "") -> None:
        """Adds ``@before.X``, ``@after.X``, ``@only.X`` and ``@several.X`` by owner.

        `suffix` goes before the dot.
        """
        prefixes = {where + suffix: where for where in ("@before", "@after", "@only", "@several")}
        sources = (*self.guesses.mapping.sources, *self.rules.name, *self.rules.group)
        order = order_by(owner)
        owner = owner[order]
        back = np.argsort(order)
        for path in {
            *(path for source in sources for path in source.paths),
            *self.rules.once.values(),
        }:
            where, _, name = path.partition(".")
            if where in prefixes:
                values = self.table.column(name).take(order)
                rows = _rows_around(prefixes[where], distinct_codes(values), owner)
                self.table.columns[path] = values.take(rows).only(rows >= 0).take(back)

    def _look_around_in_groups(self, groups: Values) -> None:
        """Adds ``@before_in_group.X`` and the like, as a server has a role in each Raft group."""
        server = self.table.columns[SERVER].codes.astype(np.int64)
        group = distinct_codes(groups) + 1
        self._look_around(server * (len(groups.labels) + 1) + group, "_in_group")

    def _skip_unsaved_terms(self) -> None:
        """Skips a server's last term before a `RESTART` in an earlier one, unless it won that term.

        Some libraries log a term, then save it, and only then tell others. A crash in between
        rightly loses it.
        """
        meaning = self.table.column(MEANING)
        server = self.table.columns[SERVER].codes.astype(np.int64)
        if not meaning.among((RESTART,)).any():
            return

        order = order_by(server)
        terms = self.table.column("term")
        numbers = [
            int(text) if text.isdecimal() and len(text) < 19 else -1 for text in terms.labels
        ]
        # A row without a term has the code -1, which selects the extra last entry.
        term = np.array([*numbers, -1])[terms.codes][order]
        is_restart = meaning.among((RESTART,))[order]
        won = meaning.among((WON,))[order]
        _, next_restart = authors.neighbours(is_restart, server[order])

        # By restart, the highest term that leads up to it. The extra entry takes the rows without one.
        highest, highest_won = np.full((2, len(order) + 1), -1)
        np.maximum.at(highest, next_restart, term)
        np.maximum.at(highest_won, next_restart[won], term[won])

        is_unsaved = (next_restart >= 0) & (term == highest[next_restart])
        is_unsaved &= term > term[next_restart]
        is_unsaved &= term > highest_won[next_restart]
        unsaved = order[is_unsaved]

        for row in unsaved.tolist():
            self.ledger.add(int(self.table.lines[row]), UNSAVED, self.table.texts[row].as_py())
        self._keep(~isin(np.arange(len(order)), unsaved))

    def _doubt_group(self, evidence: str) -> None:
        advice = "give each server's log from its start, in a separate file"
        other = Alternative("they are from several groups", evidence, advice, reverses=(VIOLATION,))
        chosen = "lines that name no Raft group are from one group"
        self.guesses.made.append(Guess(Assumed.READER, chosen, "assumed", advice, [other]))

    def _mark_pauses(self) -> None:
        """Adds `PAUSE`, which has a value where the server's previous row is old.

        This happens when lines were left out, for example.
        """
        order = order_by(self.table.columns[SERVER].codes)
        is_long = np.zeros(len(self.table), np.bool_)
        is_long[order[1:]] = np.diff(self.time[order]) > LONG_PAUSE_NS
        self.table.columns[PAUSE] = Values.constant("long", len(self.table)).only(is_long)

    def _doubt_short_overlaps(self) -> None:
        mapping = self.guesses.mapping
        run = replace(mapping.run, bounds={**mapping.run.bounds, "skew_ns": HANDOVER_NS})
        other = Alternative(
            "the clocks differ by half a second",
            "the logs come from different hosts",
            "--skew 500ms",
            lambda: self.guesses.read(replace(mapping, run=run)),
            reverses=(VIOLATION,),
        )
        self.guesses.made.append(
            Guess(Assumed.REAL_TIME, "the servers' clocks agree", "assumed", "--skew 1ms", [other])
        )


def _is_prose(table: LogTable) -> Bool:
    """The rows that are sentences of the report in which the log was pasted.

    One that quotes a term still counts.
    """
    prose = numbers_of(pc.match_substring_regex(table.texts, PROSE)) & ~table.column("term").present
    rows = np.flatnonzero(prose)
    if len(rows):
        prose[rows] = ~find_stamps(table.texts.take(rows)).present
    if prose.any():
        others = np.flatnonzero(~prose & table.column(MEANING).present)[:100]
        prose &= bool(len(others)) and find_stamps(table.texts.take(others)).present.mean() > 0.5
    is_prose: Bool = prose
    return is_prose


def _rows_around(where: str, codes: Int64, owner: Int64) -> Int64:
    """The row from which each row takes a value, or -1."""
    above, below = authors.neighbours(codes >= 0, owner)
    if where == "@before":
        return np.where(np.diff(owner, prepend=-1) == 0, np.roll(above, 1), -1)
    if where == "@after":
        return np.where(np.diff(owner, append=-1) == 0, np.roll(below, -1), -1)
    known = np.flatnonzero(codes >= 0)
    several = owner[known[1:]][(np.diff(owner[known]) == 0) & (np.diff(codes[known]) != 0)]
    return np.where(
        isin(owner, several) == (where == "@several"), np.where(above >= 0, above, below), -1
    )
