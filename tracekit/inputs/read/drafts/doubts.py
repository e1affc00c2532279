"""Tests a draft against its own log, and adds a question to each line the log does not support.

A real fault in the system affects a few lines. A wrong guess affects most of them, or leaves a
pattern unexplained.

The draft asks instead of repairing, because a real fault can leave the same signs. A question is an
entry, not a comment, so that it cannot be overlooked: ``unsure`` withholds VIOLATED, and ``unread``
withholds HOLDS.
"""

import re
from bisect import bisect
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property
from itertools import pairwise
from statistics import fmean, median
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, isin
from tracekit.base.spelling import split_words
from tracekit.base.words import clean
from tracekit.english.labels import CLIENT
from tracekit.english.lists import WORDS
from tracekit.history.models.objects import COUNTING
from tracekit.inputs.parse.times.dates import UNITS
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.unread.clients import may_name_clients
from tracekit.inputs.read.drafts.guesses import (
    CALLS,
    TIMELESS,
    any_of,
    has_word,
    is_logical_clock,
    is_named,
    outcome_of,
    words,
)
from tracekit.inputs.read.drafts.log_columns import (
    LIKE_A_PROCESS,
    SAMPLE,
    LogColumns,
    OpenQuestion,
    Strings,
    as_key,
    inline,
)
from tracekit.inputs.read.drafts.other_readings import describe_reading, other_readings
from tracekit.inputs.read.drafts.subjects.noise import is_noise, is_telling
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.read.language.message_templates import MEANING
from tracekit.inputs.read.mappings.events.statements import BOUNDS
from tracekit.inputs.read.mappings.reader import mapped_columns

STATES = 6
BOTH = ("unsure", "unread")
OTHER_END = {"start": "end", "end": "start"}
SLOW_NS = 200 * UNITS["ms"]
"""If a typical call would take this long, its duration may be in a smaller unit."""
OBJECTS = ("lock.name", "partition.name", "commit.txn", "smr.index", "raft.term")
"""The fields by which the rules of a protocol group events."""


def with_doubts(
    lines: list[str], mapping: MappingFile, log: LogColumns, *, is_asked: bool
) -> list[str]:
    """Adds the questions about a draft.

    is_asked: whether its subject is beyond question.
    """
    trial = _Trial(mapping, log, is_asked)
    return with_questions(lines, [*trial.doubts(), *other_readings(mapping, log)])


def with_questions(lines: list[str], questions: Iterable[OpenQuestion]) -> list[str]:
    """Inserts each question above the draft's line that it concerns, unless that line has one."""
    lines = list(lines)
    table = next(k for k, line in enumerate(lines) if line.strip("[]") in ("event", "operation"))
    doubts: dict[str, OpenQuestion] = {}
    for doubt in questions:
        key = f"{doubt.sort}.{as_key(doubt.target)} ="
        if not any(line.startswith(key) for line in lines):
            doubts.setdefault(key, doubt)

    for sort, target, question in doubts.values():
        ends = (
            k
            for k, line in enumerate([*lines, ""])
            if not line or line.startswith(f"{as_key(target)} =")
        )
        entry: str | dict[str, Any] | list[dict[str, Any]]
        if isinstance(question, str):
            entry = clean(question)
        elif len(question) > 1:
            entry = question
        else:
            entry = question[0]
        lines.insert(
            next(k for k in ends if k > table), f"{sort}.{as_key(target)} = {inline(entry)}"
        )

    if doubts and not any(line.startswith("# Answer each") for line in lines):
        lines.insert(
            table,
            "# Answer each `unsure` or `unread` question, then delete its line. "
            "Until then, it can make a verdict UNKNOWN.",
        )
    return lines


def _is_determined(cells: Strings, rows: Sequence[int], *causes: Strings) -> bool:
    """Whether rows that agree in the columns `causes` also agree in `cells`."""
    pairs = {(tuple(cause[k] for cause in causes), cells[k]) for k in rows}
    return len(pairs) == len(dict(pairs))


def _in_unit(path: str, unit: str, evidence: str) -> dict[str, Any]:
    """Returns the reading in which a column has another unit."""
    return {
        "if": clean(f"`{path}` is in {unit}"),
        "because": evidence,
        "then": {"column": path, "unit": unit},
    }


class _Trial:
    """The first rows of a log, as a draft reads them.

    of: the columns of the trace, as strings.
    spare: the columns of the log that the draft does not use.
    """

    def __init__(self, mapping: MappingFile, log: LogColumns, is_asked: bool) -> None:
        self.mapping = mapping
        self.log = log
        self.is_asked = is_asked
        wanted = [~log.present(None), *map(log.present, log.needed)]
        wanted += [~log.table.column(path).matching(some) for path, some in log.ignore.items()]
        kept = np.flatnonzero(np.all(wanted, axis=0))

        # per file
        kept = kept[np.arange(len(kept)) - np.searchsorted(log.log[kept], log.log[kept]) < SAMPLE]
        is_kept = isin(np.arange(len(log.log)), kept)

        def cells(values: Values) -> Strings:
            return list(values.only(is_kept).take(kept).texts().to_pylist())

        columns = mapped_columns(log.table, mapping.operation or mapping.events[0])
        self.targets = set(columns)
        self.rows = range(len(kept))
        self.kept = kept
        self.of = defaultdict[str, Strings](
            lambda: [None] * len(kept), {t: cells(v) for t, v in columns.items()}
        )
        used = {
            *mapping.layout.templates,
            *(path for source in mapping.sources for path in source.paths),
        }
        used |= {path.partition("[")[0] for path in used}
        used |= {path.rpartition(".")[0] for path in used}  # It is empty in some rows.
        self.spare = {path: cells(log.table.column(path)) for path in log.paths if path not in used}
        self.is_anonymous = self.sources("process") == [log.file] and not log.log.any()

    @property
    def skips_values(self) -> bool:
        """Whether the lines differ in something that the draft does not use."""
        texts = [t.text for t in self.log.templates]
        meanings = {t.meaning for t in self.log.templates}
        varies = any(
            len({*cells}) > 1 for path, cells in self.spare.items() if not is_named(path, "level")
        )
        return (
            varies
            or len(texts) > len(meanings)
            or any("{}" in text or "..." in text for text in texts)
        )

    def doubts(self) -> Iterator[OpenQuestion]:
        if "f" in self.targets:
            yield from (
                *(list(self.clients()) or self.unnamed_clients()),
                *self.times(),
                *self.units(),
                *self.outcomes(),
                *self.keys(),
                *self.values(),
                *self.copies(),
                *self.statements(),
            )
        elif target := next((target for target in OBJECTS if self.events(target)), None):
            yield from (*self.processes(), *self.scopes(target), *self.locks(), *self.leases())
        elif not any("." in target for target in self.targets):
            yield from self.messages()
        yield from self.clocks()

    def sources(self, target: str) -> list[str]:
        return [
            path
            for source in self.mapping.sources
            if source.target == target
            for path in source.paths
        ]

    def where(self, target: str, *wanted: str) -> list[int]:
        return [k for k, text in enumerate(self.of[target]) if text in wanted]

    def events(self, target: str) -> list[int]:
        """Returns the rows that the rules about this kind of object examine."""
        if target == "lock.name":
            return self.where("name", "lock.grant", "lock.keep")
        return [k for k in self.rows if self.of[target][k] is not None]

    def succeeded(self, *calls: str) -> list[int]:
        return [
            k
            for k in self.where("f", *calls)
            if (self.of["outcome"][k] or self.of["kind"][k] or "ok") == "ok"
        ]

    def value(self, row: int, part: str) -> str | None:
        return self.of[part if self.mapping.operation else "value"][row]

    @cached_property
    def reads_from(self) -> list[tuple[int, int]]:
        """Pairs each read with the last earlier write of its value, or else the first later one."""
        writes = defaultdict(list)
        pairs = []
        for k in self.where("f", "write"):
            writes[self.of["key"][k], self.value(k, "argument")].append(k)
        for k in self.succeeded("read"):
            value = self.value(k, "answer")
            if value and (some := writes[self.of["key"][k], value]):
                pairs.append((k, some[max(bisect(some, k) - 1, 0)]))
        return pairs

    def dividers(self, rows: Sequence[int]) -> Iterator[tuple[str, Strings]]:
        """Yields the spare columns that split the rows into groups, except servers and amounts."""
        for path, cells in self.spare.items():
            has_known_role = is_named(path, "duration", "time", "to", "from", "thread")
            known = has_known_role or has_word(path, "@measures @server") or is_logical_clock(path)
            known |= words(path)[-1:] != ["id"] and is_named(path, "process")
            known |= self.log.is_table and has_word(path, "@versions")
            if self.log.is_table and set(self.of["f"]) == {"write"}:  # No read can test a column.
                known |= not is_telling(path, cells)
            if not known and 1 < len({cells[k] for k in rows}) <= len(rows) / 2:
                yield path, cells

    def clients(self) -> Iterator[OpenQuestion]:
        """Without start times or call ids, each client must make only one call at a time.

        Everything depends on that.
        """
        has_intervals = self.targets & {"start", "duration", "op", "transaction"}
        if has_intervals or not self.where("f", "read", "cas"):
            return
        who = self.of["process"]
        begun = self.where("kind", "invoke")
        if begun:
            if len(self.repeated("kind", self.rows, "invoke")) > max(2, len(begun) / 4):
                yield OpenQuestion(
                    "unsure",
                    "process",
                    "Calls from one process overlap. Which column identifies the client, "
                    "or the operation (`op`)?",
                )
            return

        named = any(is_named(path, "client") for path in self.sources("process"))
        named |= any(
            re.search(r"(?i)client \{subject", template.text) for template in self.log.templates
        )
        named |= all(CLIENT.search(name) for name in {*who} if name)
        if named and not self.is_anonymous:
            return
        if not any(self.always_rises(target) for target in ("lamport", "vclock")):
            question = "Does each process make one call at a time? If not, give a `duration`."
            yield OpenQuestion("unsure", "process", question)
        elif "end" in self.targets:
            # A process's clock puts its calls in one order, but does not say how long they took.
            question = "Does each process log a call as it serves it? If not, give a `duration`."
            yield OpenQuestion("unsure", "duration", question)

    def unnamed_clients(self) -> Iterator[OpenQuestion]:
        """A table without a process is taken for one client, but a spare column may name several."""
        if not self.log.is_table or self.sources("process") != [self.log.file]:
            return
        rows = [k for k in self.rows if self.of["f"][k]]
        readings = [
            describe_reading(
                f"`{path}` names the client", "no column gives the process", {"column": path}
            )
            for path, cells in self.spare.items()
            if may_name_clients(path, [cells[k] for k in rows])
        ]
        if readings:
            yield OpenQuestion("unsure", "process", readings)

    def repeated(self, target: str, rows: Sequence[int], word: str) -> list[int]:
        """Returns the rows in which a process logs a word twice in succession."""
        before: dict[object, str | None] = {}
        repeats = []
        for k in rows:
            who = (
                self.of["lock.holder"][k] or self.of["process"][k],
                self.of["lock.name"][k],
                self.of["lock.mode"][k],
            )
            if before.get(who) == self.of[target][k] == word:
                repeats.append(k)
            before[who] = self.of[target][k]
        return repeats

    def times(self) -> Iterator[OpenQuestion]:
        """Overlong calls excuse any result, and shifted calls make correct results look wrong."""
        took = [int(text) for text in self.of["duration"] if text]
        at = [int(text) for text in (*self.of["start"], *self.of["end"]) if text]
        if min(len(took), len(at)) > STATES and median(took) > (max(at) - min(at)) / 2:
            yield OpenQuestion(
                "unread",
                "duration",
                "Most calls last half of the run or longer. Are the units right?",
            )

        target = "start" if "start" in self.targets else "end"
        # A logger stamps a line when the call ends. A table may have either time, and without
        # clients we cannot test it.
        named = any(is_named(path, target) for path in self.sources(target))
        untested = self.mapping.layout.kind == "csv" and self.is_anonymous and not named
        here, there = (
            self.reads_of_the_future(target, taken_as) for taken_as in (target, OTHER_END[target])
        )
        if took and (untested or here > there):
            yield OpenQuestion(
                "unsure",
                target,
                f"Is this time really the `{target}` of a call, or its `{OTHER_END[target]}`?",
            )

    def units(self) -> Iterator[OpenQuestion]:
        """A unit that the log does not give decides how long calls are.

        Other units may fit the calls as well.
        """
        if "duration" not in self.targets:
            return
        stamp = "start" if "start" in self.targets else "end"
        is_crowded = self.overlaps(stamp, 1) > 0.25

        # Compared with the gaps between them, calls grow with the unit of the durations, and shrink
        # with the unit of the times.
        for target, exponent in (("duration", 1), (stamp, -1)):
            (path,) = self.sources(target)
            if not self.log.has_guessed_unit(path):
                continue
            chosen = self.log.units[path]
            took = [int(text) for text in self.of["duration"] if text]
            is_duration = target == "duration"

            readings = []
            for unit in ("ns", "us", "ms", "s"):
                scale = (UNITS[unit] / UNITS[chosen]) ** exponent
                may_end_overlaps = scale < 1 and is_crowded and not self.is_anonymous
                if not is_duration and unit != chosen and unit == self._stated_unit():
                    evidence = "the durations are in that unit"
                elif round(scale) == 1000 and not self.overlaps(stamp, scale):
                    evidence = "the calls would still not overlap"
                elif may_end_overlaps and self.overlaps(stamp, scale * 1000) > 0.25:
                    evidence = "the calls of one process overlap"
                elif round(1 / scale) == 1000 and is_duration and median(took or [0]) >= SLOW_NS:
                    evidence = "the calls would be slow"
                else:
                    continue
                readings.append(_in_unit(path, unit, evidence))

            if readings:
                yield OpenQuestion("unsure", target, readings)

    def _stated_unit(self) -> str | None:
        (path,) = self.sources("duration")
        return None if self.log.has_guessed_unit(path) else self.log.units.get(path)

    def overlaps(self, stamp: str, scale: float) -> float:
        """Returns the share of calls that overlap the previous one of their process.

        The durations are scaled first.
        """
        calls = sorted(
            (self.of["process"][k], int(time), int(took))
            for k in self.rows
            if (time := self.of[stamp][k]) and (took := self.of["duration"][k])
        )

        is_overlap = []
        for earlier, later in pairwise(calls):
            process, time_ns, took_ns = earlier
            next_process, next_time_ns, next_took_ns = later
            if process != next_process or time_ns == next_time_ns:
                continue
            # The earlier call must fit between two starts, and the later one between two ends.
            duration = took_ns if stamp == "start" else next_took_ns
            is_overlap.append(duration * scale > 1.5 * (next_time_ns - time_ns))

        return fmean(is_overlap) if is_overlap else float(scale > 1)

    def leases(self) -> Iterator[OpenQuestion]:
        """A lease is compared with times, so both units matter."""
        leases = self.sources("lock.lease_ns")
        if not leases:
            return
        if any(map(self.log.has_guessed_unit, self.sources("time_ns"))):
            for sort in BOTH:
                yield OpenQuestion(
                    sort, "time_ns", "Leases are compared with these times. Is their unit right?"
                )
            return
        is_long = any(int(text) >= 100 * UNITS["s"] for text in self.of["lock.lease_ns"] if text)
        if is_long and self.log.has_guessed_unit(leases[0]) and self.log.units[leases[0]] == "s":
            yield OpenQuestion(
                "unsure",
                "lock.lease_ns",
                [_in_unit(leases[0], "ms", "the leases would last minutes")],
            )

    def reads_of_the_future(self, target: str, taken_as: str) -> int:
        """Counts the reads that end before their write starts.

        A line's time is taken as the start or the end of its call.
        """
        times = [int(text or 0) for text in self.of[target]]
        durations = [int(text or 0) for text in self.of["duration"]]

        too_early = 0
        for read, write in self.reads_from:
            if taken_as == "start":
                read_end = times[read] + durations[read]
                write_start = times[write]
            else:
                read_end = times[read]
                write_start = times[write] - durations[write]
            if read_end < write_start:
                too_early += 1
        return too_early

    def statements(self) -> Iterator[OpenQuestion]:
        """A transaction is judged by all of its statements, and a row by a single value."""
        if "transaction" not in self.targets:
            return
        if len(self.log.table) > self.log.present(MEANING).sum():
            for sort in BOTH:
                yield OpenQuestion(
                    sort,
                    "transaction",
                    "Some lines are not mapped. Is any of them a statement, or a statement's "
                    "error?",
                )
        fields = self.spare.get("field", ())
        if not _is_determined(
            fields, [k for k, field in enumerate(fields) if field], self.of["key"]
        ):
            yield OpenQuestion(
                "unsure",
                "key",
                "Statements use several fields of one row. Should the key `join` the `field`?",
            )

    def outcomes(self) -> Iterator[OpenQuestion]:
        """A spare column may mark failed calls.

        Nobody reads such writes, and such reads return nothing.
        """
        ok_rows = self.succeeded(*filter(None, {*self.of["f"]}))
        responses = len(self.events("f")) - len(self.where("kind", "invoke"))
        if (len(ok_rows) + 1) * 2 < responses:
            yield OpenQuestion(
                "unread",
                "outcome",
                "Most calls do not count as ok. Which words of the log mean success?",
            )

        writes = [
            template.text for template in self.log.templates if template.meaning == "write ok"
        ]
        silent = next((text for text in writes if not outcome_of(text.replace(".", " "))), None)
        if silent and any(outcome_of(text.replace(".", " ")) == "ok" for text in writes):
            yield OpenQuestion(
                "unsure",
                "outcome",
                f"Other writes say that they succeeded. Did writes like `{silent}` succeed too?",
            )

        effective_rows = {k for pair in self.reads_from for k in pair}
        for path, cells in self.dividers(ok_rows):
            states = {cells[k] for k in ok_rows}
            are_processes = all(state and LIKE_A_PROCESS.fullmatch(state) for state in states)
            is_explained = any(
                _is_determined(cells, ok_rows, self.of[target])
                for target in ("f", "key", "process")
            )
            if len(states) > STATES or are_processes or is_explained:
                continue

            states_without_effect = states - {cells[k] for k in effective_rows}
            if states_without_effect:
                yield OpenQuestion(
                    "unsure",
                    "outcome",
                    f"Does `{path}` say whether a call took effect? If so, map it.",
                )

    def keys(self) -> Iterator[OpenQuestion]:
        """A spare column is part of the key if reads see only writes with the same value in it."""
        rows = self.where("f", "read", "write")
        for path, cells in self.dividers(rows):
            values_in_reads = {cells[read] for read, _ in self.reads_from}
            if len(values_in_reads) == 1 or not all(cells[k] for k in rows):
                continue
            if _is_determined(cells, rows, self.of["key"]):
                continue

            agreeing = sum(cells[read] == cells[write] for read, write in self.reads_from)
            mostly_agree = agreeing >= 0.9 * len(self.reads_from)
            if mostly_agree and not _is_determined(cells, rows, self.of["f"]):
                yield OpenQuestion(
                    "unsure",
                    "key",
                    f"Is `{path}` the key, or part of it? If so, map it. "
                    "Use `join` for several columns.",
                )

    def values(self) -> Iterator[OpenQuestion]:
        """Most reads of a register should return something that was written."""
        target = "answer" if self.mapping.operation else "value"
        odd = {f for f in self.of["f"] if f} - {*CALLS.values(), *TIMELESS, *BOUNDS}
        if odd and self.where("f", "write"):
            yield OpenQuestion(
                "unsure", "f", f"Is the call `{min(odd)}` a read, a write, or something to ignore?"
            )
        if not self.where("f", "write") or self.where("f", "cas", "append", *COUNTING, "add"):
            return

        reads = self.succeeded("read")
        seen = {self.value(k, "answer") for k in reads}
        written = {self.value(k, "argument") for k in self.where("f", "write")} - {None}
        never_written = seen - written - {None}
        most_are_unwritten = len(never_written) > max(2, len(seen) / 2)
        no_write_is_seen = len(reads) > 3 and seen.isdisjoint(written)
        if most_are_unwritten or no_write_is_seen:
            for sort in BOTH:
                yield OpenQuestion(
                    sort,
                    target,
                    "Most reads return values that were never written. "
                    "Which columns hold the values?",
                )

    def copies(self) -> Iterator[OpenQuestion]:
        """Lines that only ever repeat the writes of other processes may be their replication.

        As writes, they would explain any read of their replica.
        """
        for column, templates in self.mapping.layout.templates.items():
            writes = [template for template in templates if template.meaning == "write ok"]
            if len(writes) < 2:
                continue
            texts = self.log.table.column(column).take(self.kept).texts().fill_null("")
            rows = {template.text: template.expression.found_in(texts) for template in writes}
            repeating = [text for text in rows if self._repeat_other_writes(rows[text])]
            if repeating:
                # If every write is replicated, the originals seem to repeat too. They come first.
                text = max(repeating, key=lambda text: int(rows[text].argmax()))
                question = (
                    f"Do lines like `{text}` only replicate the writes of other processes? "
                    "If so, ignore them."
                )
                yield from (OpenQuestion(sort, "f", question) for sort in BOTH)

    def _repeat_other_writes(self, rows: Bool) -> bool:
        """Whether each write in some rows has the key and value of another process's elsewhere."""
        writers = defaultdict[object, set[str | None]](set)
        suspects = []
        for k in self.succeeded("write"):
            update = self.of["key"][k], self.value(k, "argument")
            if rows[k]:
                suspects.append((update, self.of["process"][k]))
            else:
                writers[update].add(self.of["process"][k])
        return bool(suspects) and all(writers[update] - {process} for update, process in suspects)

    def processes(self) -> Iterator[OpenQuestion]:
        """A single process trivially agrees with itself.

        It seems inconsistent if it really stands for several.
        """
        if self.is_anonymous and self.skips_values and "lock.holder" not in self.targets:
            for sort in BOTH:
                yield OpenQuestion(
                    sort,
                    "process",
                    "Are all lines about one process? If not, which column names the process?",
                )

    def scopes(self, target: str) -> Iterator[OpenQuestion]:
        """A spare column may say that events concern different objects, or did not happen."""
        who = self.of["process"]
        rows = self.where("raft.role", "leader") if target == "raft.term" else self.events(target)
        for path, cells in self.dividers(rows):
            explained = any(
                _is_determined(cells, rows, self.of[cause]) for cause in (target, "name")
            )
            # It may be another name for the process.
            explained |= _is_determined(cells, rows, who) and _is_determined(who, rows, cells)
            explained = explained or (self.log.is_table and is_noise(path, cells, target, self.of))
            if not explained and (target == "lock.name" or all(cells[k] for k in rows)):
                question = (
                    f"Does `{path}` change what a line means? If so, map it, or select lines with "
                    "`only`."
                )
                yield OpenQuestion("unsure", target, question)

    def locks(self) -> Iterator[OpenQuestion]:
        """A holder should alternate between acquiring and releasing.

        If not, some message may lack a meaning.
        """
        if (
            any("{lock}" in template.text for template in self.log.templates)
            and "lock.name" not in self.targets
        ):
            yield OpenQuestion(
                "unsure",
                "lock.name",
                "Only some templates name their lock. Is there more than one lock?",
            )
        if all(self.of["name"]):
            return

        rows = self.where("name", "lock.grant", "lock.release", "lock.expire")
        if self.repeated("name", rows, "lock.grant") and "lock.lease_ns" not in self.targets:
            yield OpenQuestion(
                "unsure",
                "name",
                "A process acquires a lock twice in a row. Does another message release it?",
            )

        are_mostly_releases = 2 * len(self.where("name", "lock.release")) > len(rows)
        if are_mostly_releases or self.repeated("name", rows, "lock.release"):
            yield OpenQuestion(
                "unread",
                "name",
                "A process releases a lock that it never acquired. Does another message grant it?",
            )

    def clocks(self) -> Iterator[OpenQuestion]:
        """A process's clock seldom goes back, even in a faulty run.

        If it often does, it may not be the process's.
        """
        if "seq" in self.targets:
            return
        for target in self.targets & {"lamport", "vclock"}:
            goes_back = [step < 0 for step in self.steps(target)]
            is_frequent = sum(goes_back) > max(STATES, len(goes_back) / 10)
            if is_frequent or (self.is_anonymous and any(goes_back) and self.skips_values):
                yield OpenQuestion(
                    "unsure",
                    target,
                    "A process's clock often goes backward. Are this column and `process` mapped "
                    "correctly?",
                )

    def steps(self, target: str) -> list[int]:
        """Returns how much a clock grows from each event of a process to its next."""
        totals_by_process = defaultdict[str | None, list[int]](list)
        for k in self.events(target):
            # The pattern skips digits that belong to the name of a process.
            components = re.findall(r"(?<![\w.-])\d+\b(?![\"'])", self.of[target][k] or "")
            totals_by_process[self.of["process"][k]].append(sum(map(int, components)))
        return [
            later - earlier
            for totals in totals_by_process.values()
            for earlier, later in pairwise(totals)
        ]

    def always_rises(self, target: str) -> bool:
        """Whether each call has a logical clock that is above its process's previous one."""
        has_clocks = all(self.of[target][k] for k in self.events("f"))
        return has_clocks and min(self.steps(target), default=1) > 0

    def messages(self) -> Iterator[OpenQuestion]:
        """A log is seldom only about its clocks and the delivery of messages."""
        has_clocks = bool(self.targets & {"lamport", "vclock"})
        has_messages = bool(self.where("kind", "send", "receive"))
        subject = self.other_subject()
        subject = None if self.is_asked and has_clocks else subject
        if not (has_clocks or has_messages):  # the log may still be joined with one that passes
            if subject or any(map(any_of("@basic_calls").fullmatch, self.words)):
                yield OpenQuestion(
                    "unread",
                    "kind",
                    "No check can use this log yet, but some of its lines look like events. "
                    "Map them.",
                )
        elif subject:
            question = (
                f"The log seems to be about {subject}, but only clocks and messages are checked. "
                "Map its fields."
            )
            yield OpenQuestion("unread", "kind", question)
        elif not has_clocks and (self.skips_values or self.where("kind", "internal")):
            question = (
                "Only sends and receives are checked. If the log has clocks or protocol fields, "
                "map them."
            )
            yield OpenQuestion("unread", "kind", question)

    def other_subject(self) -> str | None:
        """Returns the subject that the log's words show, if that subject has checks of its own."""
        return next(
            (
                name
                for name, lists in WORDS["subjects"].items()
                if all(self.words & {*s.split()} for s in lists)
            ),
            None,
        )

    @cached_property
    def words(self) -> set[str]:
        """The words in the first lines, and in some of the others."""
        texts = self.log.table.texts
        lines = texts[:SAMPLE].to_pylist() + texts[SAMPLE :: len(texts) // SAMPLE + 1].to_pylist()
        tokens = set(" ".join(lines).split())
        return set(split_words(" ".join(tokens)))
