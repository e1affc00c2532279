"""Ranks the lines of some logs by how likely they are to say what went wrong.

No single order finds the cause. The last error is often a consequence, and the commonest one may
have been there all along. So several orders take turns:

    09:00:01 to 09:09:58   600 × cannot write metrics       the commonest
    09:07:10                     disk is full               the first after a long time without news
    09:07:11 to 09:09:59    80 × cannot append              the latest

Each line comes with its count and its times, which lets the reader tell these apart.
"""

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import chain, islice

import numpy as np
import pyarrow as pa

from tracekit.analysis.stall import Quote
from tracekit.analysis.summary.digest import count_entries
from tracekit.analysis.summary.model import LAST_ERRORS, LogSummary, Part, first_of_each_log
from tracekit.analysis.summary.one_log import CountedLog
from tracekit.analysis.summary.tally import Tally
from tracekit.base.arrays import Bool, Int64, isin, order_by
from tracekit.english.trouble import Gravity
from tracekit.inputs.lines.levels import Level
from tracekit.inputs.lines.texts import Text
from tracekit.inputs.parse.values import Values

MAX_LOGS = 200
MAX_QUOTES = 12
MAX_COMPARED = 60
MAX_PANICS = 3
MAX_LOOPS = 3
MIN_REPEATS = 5
LAST_LINES = 3
SAME_MOMENT_NS = 2 * 10**9
INSTALLED = r"(?i)\b(?:installed|restored|applied) (?:\w+ ){0,2}snapshot"
NO_LINES = np.empty(0, np.int64)


def summarize(texts: Mapping[str, Text], harmless: Mapping[str, Int64] | None = None) -> LogSummary:
    """Reads some logs, and chooses their most telling lines.

    harmless: for some logs, the numbers of the lines that are not errors, however they sound.
    """
    logs = _count(texts, harmless or {})
    unsettled = _without_passed(logs)
    return _assemble(texts, logs, _choose_parts(unsettled) if unsettled else {})


def summarize_shapes(texts: Mapping[str, Text], wanted: Collection[str]) -> LogSummary:
    """Quotes only the errors whose first lines have some shapes, the commonest first."""
    logs = _count(texts, {})
    errors = _Shapes(logs).quote_loops(wanted)[:MAX_LOOPS] if _without_passed(logs) else []
    return _assemble(texts, logs, {Part.ERRORS: errors})


def summarize_last_errors(
    texts: Mapping[str, Text], loops: Collection[str], is_waiting: bool
) -> LogSummary:
    """Quotes some `loops`, and the last errors that differ from each other.

    is_waiting: the logs end while a server waits, so its last complaints may say why.
    """
    logs = _count(texts, {})
    if not logs:
        return _assemble(texts, logs, {})
    shapes = _Shapes(logs)
    # The errors of a final shutdown are routine, and would push out the earlier ones.
    is_error = (shapes.levels == Level.ERROR) & ~shapes.is_of_shutdown
    is_error |= isin(shapes.gravity, (Gravity.FATAL, Gravity.PANIC))
    latest = _sort(np.flatnonzero(is_error), shapes.is_aside, -shapes.last)
    repeated = {one.source: one for one in shapes.quote_loops(loops)}
    errors = [
        repeated.get(one.source, replace(one, is_recent=one.is_recent and is_waiting))
        for one in shapes.quote_distinct(latest, set())
    ]
    others = [one for one in repeated.values() if one not in errors[:LAST_ERRORS]]
    parts = {Part.ERRORS: [one for one in errors if one not in others], Part.REPEATED: others}
    if repeated:
        parts[Part.REPEATED] = others + shapes.quote_installs()
    if is_waiting and not others:
        is_last_warning = (shapes.gravity == Gravity.WARNING) & shapes.is_recent
        warnings = shapes.quote_trouble(is_last_warning, set())
        parts[Part.WARNINGS] = [one for one in warnings if one.complains]
    return replace(_assemble(texts, logs, parts), is_brief=True)


def _count(texts: Mapping[str, Text], harmless: Mapping[str, Int64]) -> list[CountedLog]:
    logs = []
    for name, text in islice(texts.items(), MAX_LOGS):
        ordered = text.oldest_first()
        if digest := count_entries(ordered, harmless.get(name, NO_LINES)):
            logs.append(CountedLog(name, ordered, digest))
    return logs


def _assemble(
    texts: Mapping[str, Text], logs: Sequence[CountedLog], parts: Mapping[Part, list[Quote]]
) -> LogSummary:
    lengths: dict[str, int] = {}
    for log in logs:
        lengths[log.text.file] = max(lengths.get(log.text.file, 0), log.digest.last_line)
    return LogSummary(
        files=tuple(dict.fromkeys(text.file for text in texts.values())),
        lines=sum(lengths.values()),
        parts={part: tuple(parts[part]) for part in Part if parts.get(part)},
        unread=max(len(texts) - MAX_LOGS, 0),
    )


def _without_passed(logs: list[CountedLog]) -> list[CountedLog]:
    """A tester's PASS also speaks for the logs beside it, unless they may be other runs."""
    others = [log for log in logs if not log.has_passed]
    has_other_run = any((log.gravity >= Gravity.PANIC).any() for log in others)
    return [] if len(others) == len(logs) - 1 and not has_other_run else others


def _choose_parts(logs: Sequence[CountedLog]) -> dict[Part, list[Quote]]:
    shapes = _Shapes(logs)
    tests = _merge_equal(one for log in logs for one in log.quote_failed_tests())
    of_tests = {line.source for one in tests for line in one.details}
    panics = [one for one in shapes.quote_panics() if one.source not in of_tests]
    blocked = next(filter(None, map(CountedLog.quote_blocked, logs)), [])
    shown = {line.source for one in (*tests, *panics) for line in (one, *one.details)}

    gravity = shapes.gravity
    is_error = (gravity >= Gravity.FAILURE) & (gravity <= Gravity.FATAL)
    is_error |= (gravity == Gravity.COMPLAINT) & shapes.is_recent
    return {
        Part.TEST: tests[:MAX_QUOTES],
        Part.PANIC: panics,
        Part.BLOCKED: blocked,
        Part.LAST: _choose_last(logs, shown),
        Part.ERRORS: shapes.quote_trouble(is_error, shown),
        Part.WARNINGS: _hear_other_log(shapes.quote_trouble(gravity == Gravity.WARNING, shown)),
        Part.REPEATED: shapes.quote_distinct(shapes.rank_repeated(), shown),
    }


def _hear_other_log(quotes: list[Quote]) -> list[Quote]:
    """Moves a second log's repeated line up to third place, so that one log cannot crowd it out."""
    repeated = (one for one in quotes if one.count >= MIN_REPEATS and not one.is_minor)
    other = list(first_of_each_log(repeated))[1:2]
    return list(dict.fromkeys(quotes[:2] + other + quotes))


class _Shapes:
    """The shapes of all logs. Each public attribute has one value per shape."""

    def __init__(self, logs: Sequence[CountedLog]) -> None:
        end = max(int(log.find_moments()[1].max()) for log in logs)
        moments = [log.find_moments(end) for log in logs]
        self._logs = logs
        self._log_of = np.repeat(np.arange(len(logs)), [len(log.counts) for log in logs])
        self._row_of = np.concatenate([np.arange(len(log.counts)) for log in logs])
        self._first = np.concatenate([first for first, _, _ in moments])
        self._last = np.concatenate([last for _, last, _ in moments])
        self.words = Values.of_texts(pa.concat_tables(log.digest.groups for log in logs)["shape"])
        self._shape_of = self.words.codes.astype(np.int64)

        self.first = self._combine(np.minimum, [self._first])
        self.last = self._combine(np.maximum, [self._last])
        self.gravity = self._combine(np.maximum, [log.gravity for log in logs])
        self.levels = self._combine(np.maximum, [log.last_lines.levels for log in logs])
        self.counts = self._combine(np.add, [log.counts for log in logs])
        self.near_end = self._combine(np.add, [log.count_near_end() for log in logs])
        self.is_recent = self._combine(np.maximum, [log.is_recent for log in logs]) > 0
        self.most_near_end = self._combine(np.maximum, [log.count_near_end() for log in logs])
        self.is_of_shutdown = self._combine(np.minimum, [log.is_of_shutdown for log in logs]) > 0
        asides = [log.is_of_shutdown | log.is_fragment for log in logs]
        self.is_aside = self._combine(np.minimum, asides) > 0

    def _combine(self, operation: np.ufunc, by_log: Sequence[Int64 | Bool]) -> Int64:
        order = order_by(self._shape_of)
        starts = Tally(self._shape_of[order]).first
        combined: Int64 = operation.reduceat(np.concatenate(by_log).astype(np.int64)[order], starts)
        return combined

    def _rank_trouble(self, is_wanted: Bool) -> list[int]:
        shapes = np.flatnonzero(is_wanted)
        latest = _sort(shapes, -self.last)
        newest = _sort(shapes, -self.first)
        commonest = _sort(shapes, -self.near_end, -self.counts, -self.last)
        fatal = _sort(shapes[self.gravity[shapes] == Gravity.FATAL], -self.last)
        leaders = [*fatal[:2], *latest[:1], *newest[:1], *self._find_onset(shapes), *commonest[:1]]
        return list(dict.fromkeys(leaders + _alternate(latest, newest)))

    def _find_onset(self, shapes: Int64) -> list[int]:
        """The shape that ends the longest time without a new one. Trouble often begins there."""
        shapes = shapes[order_by(self.first[shapes])]
        pauses = np.diff(self.first[shapes], prepend=self.first.min())
        return [int(shapes[np.argmax(pauses)])] if len(shapes) else []

    def rank_repeated(self) -> list[int]:
        """Returns the shapes that are common at the end, as the commonest and the newest alternate."""
        is_repeated = (self.most_near_end >= MIN_REPEATS) & self.is_recent
        shapes = np.flatnonzero(is_repeated & (self.gravity < Gravity.PANIC))
        commonest = _sort(shapes, self.is_aside, -self.near_end)
        return _alternate(commonest, _sort(shapes, self.is_aside, -self.first))

    def quote_trouble(self, is_wanted: Bool, shown: set[str]) -> list[Quote]:
        """Quotes some errors or warnings, the most telling first."""
        is_early_warning = (self.gravity == Gravity.WARNING) & ~self.is_recent
        is_minor = self.is_aside | (self.gravity == Gravity.COMPLAINT) | is_early_warning
        major = self.quote_distinct(self._rank_trouble(is_wanted & ~is_minor), shown)
        minor = self._rank_trouble(is_wanted & is_minor & ~self.is_aside)
        minor += self._rank_trouble(is_wanted & self.is_aside)
        others = [replace(one, is_minor=True) for one in self.quote_distinct(minor, shown)]
        return (major + others)[:MAX_QUOTES]

    def quote_distinct(self, shapes: Iterable[int], shown: set[str]) -> list[Quote]:
        """Quotes the first of some shapes. Those that resemble an earlier one come last."""
        distinct: list[Quote] = []
        similar = []
        for shape in shapes:
            log, row = self._find_latest(shape)
            one = self._for_all_logs(log.quote(row), shape)
            if not one.shape.strip() or one.source in shown:
                continue
            if any(map(one.resembles, distinct)):
                similar.append(replace(one, is_minor=True))
            else:
                distinct.append(one)
            if len(distinct) == MAX_QUOTES:
                break
        return (distinct + similar)[:MAX_QUOTES]

    def quote_loops(self, wanted: Collection[str]) -> list[Quote]:
        """Quotes the entries whose first lines have some shapes, the commonest first."""
        is_wanted = [words.partition("\n")[0] in wanted for words in self.words.labels]
        ranked = _sort(np.flatnonzero(is_wanted), -self.near_end)
        loops = self.quote_distinct(ranked, set())
        return [replace(one, is_recent=True, complains=True) for one in loops]

    def quote_installs(self) -> list[Quote]:
        """Quotes the line of a server that keeps installing snapshots, and so may never catch up."""
        labels = self.words.labels
        shapes = [shape for shape in self.rank_repeated() if re.search(INSTALLED, labels[shape])]
        return [one for one in self.quote_distinct(shapes, set()) if not one.complains][:1]

    def quote_panics(self) -> list[Quote]:
        """Quotes some panics."""
        panics = []
        for shape in self._rank_trouble(self.gravity == Gravity.PANIC)[:MAX_PANICS]:
            log, row = self._find_latest(shape)
            panics.append(self._for_all_logs(log.quote_panic(row), shape))
        return panics

    def _find_latest(self, shape: int) -> tuple[CountedLog, int]:
        """The first log in which a shape goes on about as long as in any, and its row there."""
        groups = np.flatnonzero(self._shape_of == shape)
        latest = groups[np.argmax(self._last[groups] >= self.last[shape] - SAME_MOMENT_NS)]
        return self._logs[self._log_of[latest]], int(self._row_of[latest])

    def _for_all_logs(self, quote: Quote, shape: int) -> Quote:
        groups = np.flatnonzero(self._shape_of == shape)
        earliest = groups[np.argmin(self._first[groups])]
        latest = groups[np.argmax(self._last[groups])]
        names = (self._logs[log].name for log in self._log_of[groups])
        return replace(
            quote,
            count=int(self.counts[shape]),
            first_ns=int(self._logs[self._log_of[earliest]].first_ns[self._row_of[earliest]]),
            last_ns=int(self._logs[self._log_of[latest]].last_ns[self._row_of[latest]]),
            others=tuple(name for name in names if name != quote.log),
            order=int(self.last[shape]),
            is_recent=bool(self.is_recent[shape]),
        )


def _sort(shapes: Int64, *keys: Int64 | Bool) -> list[int]:
    order = order_by(*(key[shapes] for key in keys))
    return list(shapes[order[:MAX_COMPARED]].tolist())


def _alternate(one: list[int], other: list[int]) -> list[int]:
    return list(dict.fromkeys(chain.from_iterable(zip(one, other, strict=True))))


def _choose_last(logs: Sequence[CountedLog], shown: set[str]) -> list[Quote]:
    """Each log's last line. Those that end first and last lead. A single log gets several."""
    if len(logs) == 1:
        lines = logs[0].quote_last(LAST_LINES, shown)
        return [replace(line, order=-number) for number, line in enumerate(lines)]
    lines = _merge_equal(line for log in logs for line in log.quote_last(1, shown))
    lines.sort(key=lambda line: line.order)
    return lines[-1:] + lines[:-1]


def _merge_equal(quotes: Iterable[Quote]) -> list[Quote]:
    """Quotes a line once if several logs have its words at about the same time."""
    merged: list[Quote] = []
    for one in quotes:
        for at, earlier in enumerate(merged):
            has_same_words = _words_of(one) == _words_of(earlier) and one.log != earlier.log
            if has_same_words and abs(one.order - earlier.order) <= SAME_MOMENT_NS:
                merged[at] = replace(earlier, others=(*earlier.others, one.log))
                break
        else:
            merged.append(one)
    return merged


def _words_of(quote: Quote) -> object:
    return quote.shape or [line.text.partition(" (")[0] for line in (quote, *quote.details)]
