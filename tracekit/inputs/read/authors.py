"""Finds which server wrote each line of a file, when only some lines say so.

Several logs may have been pasted together in the file.

The file is cut into *pieces*, each from one log. Within a piece, a line without a name goes to the
server that is named around it. Between two names, the longest pause decides.
"""

import re
from collections.abc import Callable
from functools import partial
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat, factorize, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, worded
from tracekit.english.grammar import PROSE
from tracekit.english.labels import CAPTION, COMMON_NAME
from tracekit.inputs.parse.times.rollovers import DAY
from tracekit.trace.columns import numbers_of
from tracekit.trace.provenance.guesses import PASS, VIOLATION, Alternative, Guess
from tracekit.trace.trace import Trace

SECOND = 10**9
NEW_YEAR = 300 * DAY
"""Times without a year that go back this far have passed New Year."""
CLEAR_PAUSE = 10
"""A pause separates two logs beyond doubt if it is this many times as long as all the others around
it together."""
COMMAND = (
    r"^(?:.{0,80}[$#%>❯] )?`?(?:sudo )?(?:kubectl|k|oc|docker(?:[ -]compose)?|podman)(?: -\S+(?: [\w.-]+)?)* logs"
    r"(?: (?:-n|-c|--namespace|--container|--tail|--since) \S+| -\S+)* (?:pods?/)?(?P<name>\w[\w.-]*)"
)
"""Matches the command that printed a log: ``$ kubectl logs -n db pg-0``."""
BREAK = rf"^\s*```|^[\w *#-]{{3,40}}:\W*$|(?:{PROSE}).*:\W*$"
"""Matches a line of a report after which another log may begin: a fence, a heading, or a sentence
that leads to it."""
SPLIT = worded("put each server's log in a separate file", "log each server to a separate file")
NEAREST, ABOVE, BELOW, NOBODY, APART = range(5)
"""Who gets the lines whose server is in doubt. With `APART`, each start in a log without names is
another server."""


def name_of_file(path: Path) -> str:
    """What to call a server that only its file identifies."""
    name = re.sub(r"(?<=.)(\.(log|txt|out|err|jsonl?|ndjson|gz|zst|xz|bz2))+$", "", path.name)
    if COMMON_NAME.fullmatch(name) and path.parent.name:
        return f"{path.parent.name}/{name}"
    return name


def captions_in(lines: pa.Array) -> dict[int, str]:
    """The lines that introduce a log, each with the name that it gives."""
    short = np.flatnonzero(numbers_of(pc.binary_length(lines)) < 200)
    captions = {}
    for pattern in (CAPTION, COMMAND):
        rows = short[numbers_of(pc.match_substring_regex(lines.take(short), pattern))]
        for row, part in zip(
            rows.tolist(), pc.extract_regex(lines.take(rows), pattern).to_pylist(), strict=True
        ):
            captions[row] = name_of_file(Path(part.get("file") or part["name"])).replace(" ", "-")
    return dict(sorted(captions.items()))


def goes_back(time: Int64, by: int) -> Bool:
    """Where the time is earlier than on the line above.

    It must be earlier by more than the disorder among a server's threads.
    """
    step = np.diff(time, prepend=time[:1])
    back: Bool = (step < -by) & (step > -NEW_YEAR) & (time != 0)
    return back


def cut_at_repeats(rows: Int64, key: Int64, time: Int64) -> Int64:
    """Marks with 1 the longest pause between any two of some rows that have the same key.

    No single log has two such rows.
    """
    cuts = np.zeros(len(time), np.int64)
    order = order_by(key)
    by_key = rows[order]
    is_repeat = np.diff(key[order]) == 0
    firsts = by_key[:-1][is_repeat].tolist()
    seconds = by_key[1:][is_repeat].tolist()
    for first, second in zip(firsts, seconds, strict=True):
        pauses = np.abs(np.diff(time[first : second + 1]))
        # Searching backward picks the last of several equally long pauses.
        cuts[second - pauses[::-1].argmax()] = 1
    return cuts


def in_time_order(server: Int64, piece: Int64, time: Int64) -> Int64:
    """The order of rows in which each server's pieces follow each other by their first times."""
    _, first, part = np.unique(
        piece * (int(server.max()) + 1) + server, return_index=True, return_inverse=True
    )
    order = np.empty(len(server), np.int64)
    order[order_by(server)] = order_by(server, time[first][part], part)
    return order


def neighbours(known: Bool, piece: Int64) -> tuple[Int64, Int64]:
    """For each row, the nearest known rows of its piece at or above it and at or below it.

    Each is -1 if there is none.
    """
    rows = np.arange(len(known))
    last = len(known) - 1
    above = np.maximum.accumulate(np.where(known, rows, -1))
    below = np.minimum.accumulate(np.where(known, rows, last + 1)[::-1])[::-1]
    has_below = (below <= last) & (piece[np.minimum(below, last)] == piece)
    return np.where(piece[above] == piece, above, -1), np.where(has_below, below, -1)


@immutable
class Authors:
    """The server of each row, as the code of a name; -1 if its piece names none.

    Attributes
    ----------
    nearest, above, below: by the longest pause, by the name above the row, and by the name below
        it.
    doubtful: the rows for which the times leave it open.
    """

    nearest: Int64
    above: Int64
    below: Int64
    doubtful: Bool

    def under(self, reading: int) -> Int64:
        """The codes if the doubtful rows go to `NEAREST`, `ABOVE` or `BELOW`."""
        return np.where(
            self.doubtful,
            {ABOVE: self.above, BELOW: self.below}.get(reading, self.nearest),
            self.nearest,
        )

    def kept(self, reading: int, events: Bool) -> Bool:
        """The rows that a reading keeps.

        The first of the `events` always stays, since a log must have one.
        """
        kept = ~self.doubtful | (reading != NOBODY)
        kept[events.argmax()] |= not (kept & events).any()
        return kept


def find_authors(name: Int64, piece: Int64, time: Int64) -> Authors:
    """Spreads names over the rows without one. The rows of a piece are adjacent. O(n log n).

    name: a code, or -1 for a row that names no server.
    """
    rows = np.arange(len(name))
    names = concat(name, -1)
    first, last = neighbours(name >= 0, piece)
    above = np.where(first < 0, names[last], names[first])
    below = np.where(last < 0, names[first], names[last])

    # A stretch runs from one named row to the next. `pause` is the time before each of its later
    # rows.
    pause = np.abs(np.diff(time, prepend=time[:1]))
    stretch = concat(-1, first[:-1])
    pause[(stretch < 0) | (piece != piece[stretch])] = 0
    longest = np.zeros(len(name) + 1, np.int64)
    by_length = order_by(pause)
    longest[stretch[by_length]] = by_length  # The last assignment wins.
    cut = longest[first]
    total = time[last] - time[first]
    is_clear = (pause[cut] > 0) & (pause[cut] >= CLEAR_PAUSE * (total - pause[cut]))
    doubtful = (name < 0) & (((above != below) & ~is_clear) | _is_crowded(name, piece, time, first))
    return Authors(np.where(rows < cut, above, below), above, below, doubtful)


def _is_crowded(name: Int64, piece: Int64, time: Int64, first: Int64) -> Bool:
    """The rows in logs that were merged by time.

    A row is left out if one server alone gave its name just before it.

    A piece is merged if a name comes back after another, or if two names follow each other within a
    second.
    """
    # A turn is a named row whose name differs from the previous one in its piece.
    named = np.flatnonzero(name >= 0)
    is_turn = (np.diff(name[named]) != 0) & (np.diff(piece[named]) == 0)
    turns = named[1:][is_turn]
    before_turns = named[:-1][is_turn]

    piece_and_name = piece[named] * len(name) + factorize(name[named])[1]
    first_mentions = named[np.unique(piece_and_name, return_index=True)[1]]
    comes_back = ~isin(turns, first_mentions)
    is_quick = time[turns] - time[before_turns] < SECOND
    merged_pieces = piece[turns[comes_back | is_quick]]

    # `first` is the nearest named row at or above each row, and `other` is the named row before the
    # latest turn up to there.
    row_before_turn = np.full(len(name) + 1, -1)
    row_before_turn[turns] = before_turns
    other = np.maximum.accumulate(row_before_turn)[first]
    follows_name = (first >= 0) & (time - time[first] < SECOND)
    others_are_quiet = (other < 0) | (time - time[other] >= SECOND)
    crowded: Bool = isin(piece, merged_pieces) & ~(follows_name & others_are_quiet)
    return crowded


def guess_pieces() -> Guess:
    """The guess that the pieces of a file which name no server are from different ones."""
    chosen = (
        "one file holds the logs of several servers or restarts, "
        "some of which do not name their server"
    )
    return Guess(Assumed.READER, chosen, "inferred from headings, process ids and times", SPLIT)


def guess_restarts(place: str, reread: Callable[[int], Trace]) -> Guess:
    """The guess that a log without names is from one server, though it restarts at `place`."""
    evidence = f"a process starts at {place}, and no line says which server it is"
    advice = "put the log of each start in a separate file"
    other = Alternative(
        "each start is a different server",
        evidence,
        advice,
        partial(reread, APART),
        reverses=(PASS,),
    )
    return Guess(
        Assumed.READER, "a log that starts twice is from one server", "assumed", advice, [other]
    )


def guess_authors(place: str, reread: Callable[[int], Trace]) -> Guess:
    """The guess about doubtful lines, of which `place` is the first.

    `reread` gives the trace under another reading.
    """
    evidence = (
        f"{place} does not say which server wrote it, and the lines around it are from different "
        "servers"
    )
    readings = (
        (ABOVE, "such lines belong to the server above them", (PASS, VIOLATION)),
        (BELOW, "such lines belong to the server below them", (PASS, VIOLATION)),
        (NOBODY, "such lines are left out", (VIOLATION,)),
    )
    others = [
        Alternative(text, evidence, SPLIT, partial(reread, code), reverses=some)
        for code, text, some in readings
    ]
    chosen = "a line without a server's name belongs to the server nearest in time"
    return Guess(Assumed.READER, chosen, "assumed", SPLIT, others)
