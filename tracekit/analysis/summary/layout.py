"""Fits a summary on one screen.

The parts take turns, so that each gets its best lines in. A few whole lines say more than many cut
ones, because the reason is often at a line's end. A very long line loses its logger's header
instead, and then its middle.
"""

import re
import textwrap
from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import UTC, datetime

from tracekit.analysis.stall import Quote
from tracekit.analysis.summary.model import TROUBLE, LogSummary, Part
from tracekit.base.locations import parse_place
from tracekit.base.spelling import common_prefix
from tracekit.base.words import clean, count, shorten_within
from tracekit.english.headers import shorter_forms, without_header
from tracekit.inputs.lines.times import NO_DATE
from tracekit.inputs.parse.times.rollovers import DAY

SCREEN = 40
"""A command that shows a summary prints no more lines than this, if it can help it."""
ROWS = 25
LABEL = 14
MIN_WIDTH = 50
SHORT, LONG, WHOLE = 2, 4, 20
"""The rows that one line may take: if room is scarce, usually, and with ``-v``."""
BRIEF_ROWS = 6
HALF_A_YEAR = 180
MAX_NAME = 24
MAX_WORD = 32
TURNS = {
    Part.TEST: (0, 2, 3),
    Part.PANIC: (0, 2, 5),
    Part.BLOCKED: (0, 0, 0, 1, 1),
    Part.ERRORS: (0, 1, 2, 3, 4, 5),
    Part.LAST: (0, 1, 2, 3, 5, 5, 6, 6),
    Part.WARNINGS: (1, 1, 2, 4, 6),
    Part.REPEATED: (1, 2, 4, 5),
}
"""For each part, the turn in which each of its quotes may take rows."""
LAST_TURN = 6
MINOR_WAITS = 3
PACKAGE = r"^(?:Caused by: )?(?:[a-z]\w*\.)*(?=[A-Z])"
"""Matches what comes before the name of an exception."""
ALIKE = "Lines that differ only in numbers count as one."

Blocks = dict[tuple[Part, Quote], list[str]]


def lay_out(summary: LogSummary, width: int, rows: int | None = ROWS) -> list[str]:
    """Returns a summary as at most `rows` lines of text, or all of it if that is None."""
    wording = Wording(summary)
    width = max(width - LABEL, MIN_WIDTH)
    if rows is None:
        blocks = {
            (part, one): wording.wrap(one, width, WHOLE)
            for part, quotes in summary.parts.items()
            for one in quotes
        }
    elif summary.is_brief:
        blocks = _fit_brief(summary.select_brief(), wording, width)
    else:
        blocks = _fit(summary, wording, width, rows - 1)

    lines = []
    for part, quotes in summary.parts.items():
        own = [row for one in in_order(quotes) for row in blocks.get((part, one), ())]
        lines += [f"{'' if at else part:<{LABEL}}{row}" for at, row in enumerate(own)]
    if summary.is_brief and rows is not None:
        return lines
    hints = [f"Not read: the last {count(summary.unread, 'log')}."] if summary.unread else []
    if any(one.count > 1 or one.others for part, one in blocks if part is not Part.BLOCKED):
        hints.append(ALIKE)
    shown = {one.source for _, one in blocks}
    if any(one.source not in shown for own in summary.parts.values() for one in own):
        hints.append("-v shows more.")
    return lines + [" " * LABEL + row for row in textwrap.wrap(" ".join(hints), width)]


def in_order(quotes: Iterable[Quote]) -> list[Quote]:
    """Sorts the quotes of a part for reading, the latest last."""
    return sorted(quotes, key=lambda one: one.order)


def _fit(summary: LogSummary, wording: Wording, width: int, room: int) -> Blocks:
    queue = [
        (turn + MINOR_WAITS if one.is_minor else turn, part, one)
        for part, turns in TURNS.items()
        for turn, one in zip(turns, summary.parts.get(part, ()), strict=False)
    ]
    blocks: Blocks = {}
    for turn, part, one in sorted(queue, key=lambda entry: entry[0]):
        twins = [key for key in blocks if key[1].source == one.source]
        if turn > LAST_TURN or (
            part is not Part.LAST and any(by is not Part.LAST for by, _ in twins)
        ):
            continue
        for size in _choose_sizes(turn, part):
            wider = _without_repeats(
                blocks | {(part, one): wording.wrap(one, width, size)}, wording, width
            )
            if sum(map(len, wider.values())) <= room:
                blocks = wider
                break
    return blocks


def _fit_brief(summary: LogSummary, wording: Wording, width: int) -> Blocks:
    """Shares a few rows among all quotes. A short one leaves its rows to the others."""
    chosen = [(part, one) for part, quotes in summary.parts.items() for one in quotes]
    chosen.sort(key=lambda key: len(wording.wrap_entry(key[1], width, BRIEF_ROWS)))
    blocks: Blocks = {}
    for part, one in chosen:
        room = max(BRIEF_ROWS, SHORT * len(chosen)) - sum(map(len, blocks.values()))
        share = min(room // (len(chosen) - len(blocks)), LONG)
        blocks[part, one] = wording.wrap_entry(one, width, share)
    return blocks


def _choose_sizes(turn: int, part: Part) -> list[int]:
    """The rows to try for a line. Only the first lines are cut short rather than left out."""
    rows = LONG if part in TROUBLE else LONG - 1
    if turn == 0:
        rows += 1
    return [rows, SHORT] if turn <= 1 else [rows]


def _without_repeats(blocks: Blocks, wording: Wording, width: int) -> Blocks:
    """Replaces a long last line by a pointer, if another part has it too."""
    parts = {one.source: part for part, one in blocks if part is not Part.LAST}
    shorter = dict(blocks)
    for (part, one), rows in blocks.items():
        is_long = len(rows) > (1 if parts.get(one.source) in TROUBLE else SHORT)
        if part is Part.LAST and is_long and one.source in parts:
            pointer = replace(one, text=f"(see {parts[one.source]})", details=())
            shorter[part, one] = wording.wrap(pointer, width, 1)
    return shorter


class Wording:
    """Words the counts, times and places of a summary's quotes."""

    def __init__(self, summary: LogSummary) -> None:
        quotes = [one for own in summary.parts.values() for one in own]
        self._last_day = max((one.last_ns // DAY for one in quotes), default=0)
        self._names = abbreviate(summary.files)
        logs = {log for one in quotes for log in (one.log, *one.others)}
        self._containers = {log: log.partition(" in ")[0] for log in logs - {"", *summary.files}}
        self._names |= abbreviate(sorted(set(self._containers.values())))

    def when(self, one: Quote) -> str:
        """Returns ``48 × 07:18:39 to 07:18:57``. Times before the last day get their date."""
        times = [ns for ns in (one.first_ns, one.last_ns) if ns > 0]
        days = {ns // DAY for ns in times}
        has_dates = NO_DATE // DAY not in days
        if has_dates:
            times.sort()
        moments = [
            datetime.fromtimestamp(second, UTC)
            for second in dict.fromkeys(ns // 10**9 for ns in times)
        ]
        spelled = [f"{moment:%H:%M:%S}" for moment in moments]
        if has_dates and days != {self._last_day}:
            for at, moment in enumerate(moments[: len(days)]):
                is_long_ago = self._last_day - min(days) > HALF_A_YEAR and min(times) > NO_DATE
                day = f"{moment:%Y-%m-%d}" if is_long_ago else f"{moment:%b} {moment.day}"
                spelled[at] = f"{day} {spelled[at]}"
        period = " to ".join(spelled)
        return f"{one.count:,} × {period}".strip() if one.count > 1 else period

    def where(self, one: Quote) -> str:
        """Returns ``n1.log:7``, and the other logs that have such a line."""
        file, number = parse_place(one.source)
        others = [count(len(one.others), "more log")] if len(one.others) > 1 else one.others
        return " and ".join([f"{self._name(file)}:{number}", *map(self._name, others)])

    def what(self, one: Quote) -> str:
        """Returns the line, after the name of its container if its file has several."""
        return self._container(one) + one.text

    def _container(self, one: Quote) -> str:
        return f"{self._name(one.log)} | " if one.log in self._containers else ""

    def _name(self, log: str) -> str:
        name = self._containers.get(log, log)
        return self._names.get(name, name)

    def _lead(self, one: Quote) -> str:
        when = self.when(one)
        gap = " " if when.endswith("×") else "  "
        return f"{when}{gap}{self._container(one)}".lstrip()

    def wrap_entry(self, one: Quote, width: int, most: int) -> list[str]:
        """Returns at most `most` rows for a quote and its exception, without its logger's header."""
        bare = without_header(one.text)
        causes = [re.sub(PACKAGE, "", line.text) for line in one.details]
        text = ": ".join([bare.rstrip(":."), *causes]) if causes else bare
        return _wrap(self._lead(one), text, self.where(one), width, most)[:most]

    def wrap(self, one: Quote, width: int, most: int) -> list[str]:
        """Returns the rows of a quote. Each of its lines takes `most` rows at most."""
        rows = _wrap(self._lead(one), one.text, self.where(one), width, most)
        for detail in one.details:
            rows += [f"  {row}" for row in _wrap("", detail.text, "", width - 2, most)]
        return rows


def _wrap(lead: str, text: str, place: str, width: int, most: int) -> list[str]:
    """Wraps a line after its lead, with its place at the right end of the last row."""
    place = clean(place)
    length = most * width - len(lead.removesuffix(" ")) - len(place)
    while True:
        line = clean(lead + _shorten(text, max(length, MAX_WORD))).strip()
        rows = textwrap.wrap(line, width, subsequent_indent="  ", break_on_hyphens=False) or [""]
        if place and len(rows[-1]) + 2 + len(place) > width:
            rows.append("")
        if len(rows) <= most or length <= MAX_WORD:
            return [*rows[:-1], (rows[-1] + place.rjust(width - len(rows[-1]))).rstrip()]
        length -= 4


def _shorten(text: str, length: int) -> str:
    """Cuts off the header and the ends of long ids, then the starts of long names, then the middle."""
    for form in shorter_forms(text):
        if len(form) > length:
            form = re.sub(r"\b([0-9a-f]{6})[0-9a-f-]{18,}\b", r"\1…", form)
        if len(form) <= length:
            return form
    return shorten_within(re.sub(rf"[\w./\\:$@-]{{{MAX_WORD},}}", _shorten_name, form), length)


def _shorten_name(name: re.Match[str]) -> str:
    last = re.search(r"[^/\\.:]+(?:\.[a-z]{1,5})?(?::\d+)*\W*$", name[0][-2 * MAX_WORD :])
    return f"…{last[0]}" if last and last[0] != name[0] else name[0]


def abbreviate(files: Sequence[str]) -> dict[str, str]:
    """Shortens the long names among some files, as far as they stay distinct."""
    if all(len(file) <= MAX_NAME for file in files):
        return {}
    shared = len(common_prefix(files))
    half = MAX_NAME // 2
    ways = (
        lambda file: file.rpartition("/")[2],
        lambda file: f"…{file[-half:]}",
        lambda file: f"{file[: MAX_NAME - 1]}…",
        lambda file: f"…{file[max(shared - 4, 0) :][: MAX_NAME - 2]}…",
    )
    for way in ways:
        names = {file: way(file) if len(file) > MAX_NAME else file for file in files}
        if len(set(names.values())) == len(files) and max(map(len, names.values())) <= MAX_NAME:
            return names
    return {
        file: f"{file[:half]}…{file[-2 * half :]}" for file in files if len(file) > 2 * MAX_NAME
    }
