"""Chooses and packs the original lines that a page holds. ``static/lines_data.js`` unpacks them.

``lines_files.py`` lists the lines, and ``lines_order.py`` merges them. Events are named by their
position in the whole run, so the lines stay valid whichever part of the run a page has.
"""

import re
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import Any

import numpy as np
import pyarrow as pa
lazy import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, distances_to_nearest, isin, order_by, unique
from tracekit.base.arrow_functions import call_function
from tracekit.base.words import count, listed
from tracekit.execution import Execution
from tracekit.inputs.lines.files import LogFiles, with_node_logs
from tracekit.inputs.lines.texts import read_pieces
from tracekit.inputs.parse.lines import joined_lines
from tracekit.report.html.axis import Numbering
from tracekit.report.html.columns import Columns
from tracekit.report.html.lines_files import FileLines, Sources, list_files
from tracekit.report.html.lines_order import Merged, merge
from tracekit.report.html.packing import compress, numbers
from tracekit.trace.columns import matching, numbers_of

MAX_LINES = 200_000
MAX_TEXT = 16_000_000
"""A page holds at most this many lines and this many bytes of them, however well they compress."""
MAX_LINE_LENGTH = 10_000
MAX_SERVED = 5_000
"""Maximum lines in the server's response to a search, or to a request for a gap."""
MIN_ROOM = 10_000
MIN_LINE_SIZE = 4
BLOCK = 2_000
"""Lines are compressed in blocks of this many, so that unpacking never freezes the page."""


class OriginalLines:
    """The lines of one run's text files.

    choice: which of them a page may have (``lines_privacy.py``).
    is_guessed: which events do not make their lines count as understood.
    """

    def __init__(self, execution: Execution, choice: str, is_guessed: Bool) -> None:
        self.execution = execution
        self.choice = choice
        trace = with_node_logs(execution.trace) if choice == "all" else execution.trace
        self.logs = LogFiles(trace)
        self.sources = Sources(trace, is_private=is_guessed & (choice != "all"))
        self.files: list[FileLines] = []
        if choice != "none":
            self.files = list(list_files(self.logs, self.sources, with_others=choice == "all"))

    @cached_property
    def merged(self) -> Merged:
        """The lines of all files, in the run's order."""
        return merge(self.files, self.execution)

    def reserve(self, size: int) -> int:
        """Returns how many characters of a page the events must leave for the lines."""
        return size // 12 if self.files else 0

    def pack(
        self, columns: Columns, named: Sequence[int], asked: Sequence[str], room: int
    ) -> dict[str, Any] | None:
        """Packs lines into about `room` characters. Returns None if the page gets no pane of lines.

        named, asked: the numbers of the findings' events and the names of those in view. Lines near
            them come first.
        """
        if self.choice == "none" or not (self.files or self._list_changed()):
            return None
        room = max(MIN_ROOM, room)
        ranked = self._rank(columns, named, asked)
        places, texts = self._read(ranked[: min(MAX_LINES, room // MIN_LINE_SIZE)])
        kept = len(places)
        while True:
            packed = self._pack(places[:kept], texts[:kept])
            taken = len(str(packed))
            if taken <= room or not kept:
                return packed
            kept = int(0.95 * kept * room / taken)

    def pack_around(self, place: int) -> dict[str, Any]:
        """Packs the lines around a place, for the server."""
        total = len(self.merged.anchor)
        place = min(place, total)
        places = np.arange(max(0, place - MAX_SERVED // 2), min(total, place + MAX_SERVED // 2))
        return self._pack_with_names(places[order_by(np.abs(places - place))])

    def pack_matches(self, terms: Sequence[str], *, whole_numbers: bool) -> dict[str, Any]:
        """Packs the first lines that contain all terms, for the server.

        It matches like ``static/lines_search.js``.
        """
        patterns = [_write_pattern(term, whole_numbers) for term in terms]
        matches = [np.empty(0, np.int64)]
        for places, texts in self._scan(np.arange(len(self.merged.anchor))):
            is_match = np.ones(len(places), np.bool_)
            for pattern in patterns:
                is_match &= matching(texts, pattern)
            matches.append(places[is_match])
        places = np.sort(np.concatenate(matches))
        return self._pack_with_names(places[:MAX_SERVED]) | {"matches": len(places)}

    def locate(self, positions: Int64) -> Int64:
        """Returns the place of each event's line, or else of the next line."""
        own = self.merged.place_of_event[positions]
        return np.where(own >= 0, own, np.searchsorted(self.merged.anchor, positions))

    def _rank(self, columns: Columns, named: Sequence[int], asked: Sequence[str]) -> Int64:
        """Sorts the places by how much the page needs them."""
        whole = columns.whole
        on_page = whole.position[columns.rows]
        groups = [group for group in (on_page[list(named)], whole.positions(asked)) if len(group)]
        if not groups and columns.part:
            groups = [whole.position[columns.part.stretches].sum(axis=1) // 2]
        places = np.arange(len(self.merged.anchor))
        centres = [unique(self.locate(group)) for group in groups]
        # Weighing by the number of centers gives each group the same room.
        distances = [distances_to_nearest(places, own) * len(own) for own in centres]
        return order_by(np.minimum.reduce(distances)) if distances else places

    def _scan(self, places: Int64) -> Iterator[tuple[Int64, pa.Array]]:
        """Reads lines from their files, piece by piece.

        Yields indexes into `places`, and the texts.
        """
        files = self.merged.file[places]
        line_numbers = self.merged.number[places]
        order = order_by(files, line_numbers)
        starts = np.searchsorted(files[order], np.arange(len(self.files) + 1))
        for code, file in enumerate(self.files):
            indexes = order[starts[code] : starts[code + 1]]
            wanted = line_numbers[indexes]
            if not len(wanted) or self.logs.has_changed(file.path):
                continue
            for present, texts in read_pieces(file.path):
                first, end = np.searchsorted(wanted, [present[0], present[-1] + 1])
                yield indexes[first:end], texts.take(np.searchsorted(present, wanted[first:end]))
                if end == len(wanted):
                    break

    def _read(self, places: Int64) -> tuple[Int64, pa.Array]:
        """Returns the first of these places whose lines fit into `MAX_TEXT`, and their texts."""
        indexes = np.empty(0, np.int64)
        texts = pa.array([], pa.large_string())
        for more_indexes, more_texts in self._scan(places):
            if not len(more_indexes):
                continue
            indexes = np.concatenate([indexes, more_indexes])
            texts = pa.concat_arrays([texts, _cut_long_lines(more_texts)])
            order = order_by(indexes)
            lengths = numbers_of(call_function("binary_length", [texts]))
            kept = order[np.cumsum(lengths[order]) <= MAX_TEXT]
            indexes = indexes[kept]
            texts = texts.take(kept)
        return places[indexes], texts

    def _pack(self, places: Int64, texts: pa.Array) -> dict[str, Any]:
        merged = self.merged
        order = order_by(places)
        places = places[order]
        blocks = [texts.take(order[start : start + BLOCK]) for start in range(0, len(order), BLOCK)]
        events = np.flatnonzero(isin(merged.place_of_event, places))
        line_of_event = np.searchsorted(places, merged.place_of_event[events])
        withheld = 0 if self.choice == "all" else sum(file.unlisted for file in self.files)

        return {
            "files": [file.name for file in self.files],
            "total": len(merged.anchor),
            "withheld": withheld,
            "notes": list(self._write_notes()),
            "place": numbers(places),
            "file": numbers(merged.file[places]),
            "number": numbers(merged.number[places]),
            "anchor": numbers(merged.anchor[places]),
            "used": numbers(merged.is_used[places]),
            "events": numbers(events),
            "owners": numbers(line_of_event),
            "texts": [compress(joined_lines(block)) for block in blocks],
        }

    def _pack_with_names(self, places: Int64) -> dict[str, Any]:
        """Adds the name of each line's anchor, so that the page can ask for events it lacks."""
        places, texts = self._read(places)
        rows = self.execution.derive(Numbering).rows
        anchors = self.merged.anchor[np.sort(places)].tolist()
        trace = self.execution.trace
        names = [
            trace.event(int(rows[anchor])) if 0 <= anchor < len(rows) else "" for anchor in anchors
        ]
        return self._pack(places, texts) | {"names": names}

    def _list_changed(self) -> list[str]:
        """The names of the files that gave lines or events, and no longer have them."""
        paths = {file.path for file in self.files}
        changed = filter(self.logs.has_changed, self.logs.paths)
        return [
            self.sources.name(path)
            for path in changed
            if path in paths or len(self.sources.rows_of(path))
        ]

    def _write_notes(self) -> Iterator[str]:
        for name in self._list_changed():
            yield f"{name} was changed or removed after it was read, so its lines are left out."
        if ambiguous := [file.name for file in self.files if self.sources.is_ambiguous(file.path)]:
            yield f"The names of {listed(ambiguous)} are too alike to link their lines to events."
        is_unplaced = self.merged.anchor == len(self.execution.trace)
        for code in unique(self.merged.file[is_unplaced]).tolist():
            yield f"{self.files[code].name} has no times that fit the run, so its lines come last."
        for file in self.files:
            if file.unlisted and self.choice == "all":
                yield f"The logs are too long to list the last {count(file.unlisted, 'unused line')} of {file.name}."


def _cut_long_lines(texts: pa.Array) -> pa.Array:
    is_long = pc.greater(pc.utf8_length(texts), MAX_LINE_LENGTH)
    if not pc.any(is_long).as_py():
        return texts
    return pc.if_else(
        is_long, pc.utf8_replace_slice(texts, MAX_LINE_LENGTH, 2**40, "… (cut off)"), texts
    )


def _write_pattern(term: str, whole_numbers: bool) -> str:
    before = r"(?:^|\D)" if whole_numbers and re.match("[0-9]", term) else ""
    after = r"(?:\D|$)" if whole_numbers and re.search("[0-9]$", term) else ""
    return f"(?i){before}{re.escape(term)}{after}"
