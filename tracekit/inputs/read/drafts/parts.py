"""Finds all that a log is about.

That is its main subject, the subjects of its other lines, and rivals for the same lines.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool
from tracekit.base.words import count
from tracekit.errors import TracekitError
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.drafts.doubts import with_doubts, with_questions
from tracekit.inputs.read.drafts.guesses import has_word
from tracekit.inputs.read.drafts.log_columns import LogColumns, OpenQuestion, Tables, inline
from tracekit.inputs.read.drafts.subjects import calls
from tracekit.inputs.read.drafts.subjects.clocks import labels_lamport
from tracekit.inputs.read.drafts.subjects.meanings import (
    CALLS,
    MESSAGES,
    SUBJECTS,
    Subject,
    Subjects,
    subjects_about,
)
from tracekit.inputs.read.drafts.subjects.surroundings import Surroundings
from tracekit.inputs.read.language.mapping import UNSAVED, MappingFile
from tracekit.inputs.read.language.mapping_parser import parse_mapping
from tracekit.inputs.read.language.message_templates import MEANING, UNFITTED
from tracekit.inputs.read.mappings.account import with_content
from tracekit.inputs.read.mappings.reader import mapped_columns
from tracekit.inputs.read.mappings.rows.table import add_templates
from tracekit.trace.origins.subjects import EXPECTS_STORE
from tracekit.trace.run import DEFAULTS

HEADER = re.compile(r"\[+(?P<name>[^\]]+)\]+")
Condition = dict[str, list[str]]


@dataclass
class Part:
    """The tables for one subject.

    Attributes
    ----------
    layout: the lines of the mapping that say how the log is written.
    log: the rows that were drafted, with the columns of the tables' templates.
    drafted: which rows of the whole log those are.
    is_main: whether it has the whole log but for the `Surroundings` of its rows.
    is_beside: whether it is those surroundings. All their rows have a meaning, and
        they raise no question.
    only_clocks: rows of unknown kinds, which the surroundings read as events with a clock.
    """

    subject: Subject
    tables: Tables
    layout: Sequence[str]
    log: LogColumns
    drafted: Bool
    is_main: bool = False
    is_beside: bool = False
    only_clocks: Bool | np.bool_ = np.False_

    @cached_property
    def mapping(self) -> MappingFile | None:
        """The tables, parsed.

        If they are invalid, reading the log with the draft will report it.
        """
        try:
            return parse_mapping("\n".join([*self.layout, *self.tables.lines]), UNSAVED)
        except TracekitError:
            return None

    @cached_property
    def columns(self) -> dict[str, Values]:
        """The columns that the tables fill, for the rows of the whole log."""
        columns: dict[str, Values] = {}
        for sources in (*self.mapping.events, self.mapping.operation) if self.mapping else ():
            for target, values in mapped_columns(self.log.table, sources).items():
                spread = values.spread(self.drafted)
                columns[target] = columns[target].or_else(spread) if target in columns else spread
        return columns

    @cached_property
    def understood(self) -> Bool:
        """Which rows of the whole log have a meaning.

        A term or a time in a message without one is not enough.
        """
        if self.is_beside:
            return self.drafted & ~self.only_clocks
        if "f" in self.columns:
            has_content = self.columns["f"].present
        else:
            if "kind" in self.columns:
                has_content = with_content(self.columns)
            else:
                has_content = np.zeros_like(self.drafted)
        is_vague = np.zeros_like(self.drafted)
        is_vague[self.drafted] = self.log.present(UNFITTED if self.log.templates else None)
        for path, texts in self.log.ignore.items():
            is_vague[self.drafted] |= self.log.table.column(path).matching(texts)
        for target in self.columns.keys() & {"commit.vote", "commit.decision"}:
            if self.log.label:  # A row such as `decide` may have its meaning in another column.
                is_vague &= ~self.columns[target].present
        rows: Bool = has_content & self.drafted & ~is_vague
        return rows

    @property
    def can_decide(self) -> bool:
        """Whether the part has something to compare.

        Bare messages, or writes without reads, have not.
        """
        if not self.tables.checkable or not self.understood.any():
            return False
        if self.subject.is_messages:
            # Without its label, any number that grows would pass for a Lamport clock.
            has_lamport = "lamport" in self.columns and labels_lamport(self.log)
            return has_lamport or "vclock" in self.columns
        return not self.subject.is_calls or {"read", "write"} <= {*self.columns["f"].labels}

    def paths(self, target: str | None = None) -> list[str]:
        """Returns the columns of the log that a target comes from, or that any does."""
        sources = self.mapping.sources if self.mapping else ()
        return [
            path for source in sources if target in (None, source.target) for path in source.paths
        ]

    def lines(self, *, is_asked: bool) -> list[str]:
        """Returns the tables with their questions.

        is_asked: whether the user has said what the log is about.
        """
        if self.mapping is None or self.is_beside:
            return self.tables.lines
        lines = with_doubts(self.tables.lines, self.mapping, self.log, is_asked=is_asked)
        if (
            self.subject.topic == "locks"
            and "lock.name" not in self.columns
            and not (self.is_main or self.drafted.all())
        ):
            reading = {
                "if": "each process has its own lock",
                "because": "the lines do not name the lock",
            }
            return with_questions(lines, [OpenQuestion("unsure", "lock.name", [reading])])
        return lines


class Parts:
    """The subjects of one log.

    about: the families of checks that the user has asked for. Their subjects are tried first, and
        exclude others.
    beside: the `Surroundings` of a table's calls or locks, if they have rows of their own.
    """

    def __init__(self, log: LogColumns, layout: Sequence[str], about: Collection[str]) -> None:
        self.log = log
        self.layout = layout
        self.wanted = subjects_about(about)
        has_locks = True
        if log.is_table and EXPECTS_STORE in about:
            # Other subjects keep their checks, but a lock must be called one.
            has_locks = any(has_word(name, "@lock") for name in (*log.paths, *log.all_labels()))
            wanted = [one for one in self.wanted if has_locks or one.topic != "locks"]
            self.wanted = sorted(wanted, key=lambda one: not one.is_calls)
        subject, tables, view = _find_main_subject(log, self.wanted)
        self.main = Part(subject, tables, layout, view, ~log.present(None))
        self.beside: Part | None = None
        if log.is_table and subject.topic in (CALLS, MESSAGES, "locks"):
            self._set_apart(Surroundings(log, has_locks=has_locks))
        self.is_asked = bool(set(about) - {EXPECTS_STORE}) and self.main.subject in self.wanted

    def _set_apart(self, around: Surroundings) -> None:
        """Drafts a table's calls or locks without their surroundings, and then adds those."""
        if around.is_empty or around.rows.all() or around.exchange.seq:
            return
        main = self._draft_between(around)
        if main is None:
            return

        # A clock is a process's only if the calls name that process, and keep their place in it.
        has_intervals = not {"start", "duration"}.isdisjoint(main.columns)
        if has_intervals or set(main.paths("process")) != set(around.exchange.actor.values()):
            around.exchange.clocks.own.clear()
        lines = _extend(main.tables.lines, around.clock_lines(), around.run_lines())
        main = replace(main, tables=replace(main.tables, lines=lines), is_main=True)

        only_clocks = around.find_unknown(main.understood)
        rows = around.rows | only_clocks
        if not rows.any():
            self.main = main
            return
        tables = around.tables(rows, has_intervals=has_intervals)
        beside = Part(SUBJECTS[-1], tables, self.layout, around.log.select(rows), rows)
        beside = replace(beside, is_beside=True, only_clocks=only_clocks)
        if self.conditions([main, beside]):
            self.main = main
            self.beside = beside

    def _draft_between(self, around: Surroundings) -> Part | None:
        """Returns the calls or locks in the rows that are not surroundings, if they can decide."""
        log = around.calls()
        rows = ~around.rows
        subject, tables, view = Subjects(log).best(self.wanted)
        main = Part(subject, tables, self.layout, view, rows)
        has_odd_calls = "f" in main.columns and not calls.KNOWN_CALLS.issuperset(
            main.columns["f"].labels
        )
        if has_odd_calls and self.main.subject.is_calls:
            # Templates leave such rows out, and a violation among the others may then stand.
            subject, tables, view = Subjects(log).best([self.main.subject])
            main = Part(subject, tables, self.layout, view, rows)
        if subject.topic in (CALLS, "locks") and main.can_decide:
            return main
        writes = calls.calls(log, has_states=True) if around.has_states else None
        store = next(one for one in SUBJECTS if one.build is calls.calls)
        return Part(store, writes, self.layout, log, rows) if writes else None

    def coexisting(self) -> list[Part]:
        """Drafts the rows that the main subject leaves, for each subject that may share its log."""
        parts = [self.main, self.beside] if self.beside else [self.main]
        left = ~np.any([part.understood for part in parts], axis=0)
        drafter = None
        for subject in self.wanted:
            is_new = subject.coexists and all(part.subject.topic != subject.topic for part in parts)
            if not is_new or not left.any():
                continue
            drafter = drafter or Subjects(self.log.select(left))
            part = self._draft(subject, drafter, left)
            if part is not None and not any(_repeats(part, other) for other in parts):
                parts.append(part)
                left = left & ~part.understood
                drafter = None
        return parts[1:]

    def rivals(self) -> Iterator[Part]:
        """Yields the other subjects that can be read into most of the main subject's rows."""
        topics = {self.main.subject.topic}
        rows = self.main.understood
        if self.main.subject not in self.wanted or not rows.any():
            return
        if self.log.is_table:
            topics.add(MESSAGES)
        if "lock.mode" in self.main.columns:  # "read" and "write" are the modes of its locks
            topics.add(CALLS)
        drafter = Subjects(self.log.select(rows))
        for subject in self.wanted[self.wanted.index(self.main.subject) :]:
            part = None if subject.topic in topics else self._draft(subject, drafter, rows)
            if (
                part is not None
                and not _repeats(part, self.main)
                and part.understood.sum() * 2 > rows.sum()
            ):
                topics.add(subject.topic)
                yield part

    def _draft(self, subject: Subject, drafter: Subjects, rows: Bool) -> Part | None:
        parts = (
            Part(subject, tables, self.layout, view, rows)
            for tables, view in drafter.readings(subject)
        )
        return next((part for part in parts if part.can_decide), None)

    def rival_lines(self, rival: Part) -> list[str]:
        """Writes the table [[otherwise]], which holds a mapping of its own."""
        shared = count(int((rival.understood & self.main.understood).sum()), "line")
        reading = f"the log is about {rival.subject.topic}"
        evidence = f"{shared} can also be read in another way"
        lines = [
            "",
            (
                "# If these tables give another verdict, the result is UNKNOWN. "
                "Delete them if they are wrong."
            ),
        ]
        lines += ["[[otherwise]]", f"if = {inline(reading)}", f"because = {inline(evidence)}", ""]
        for line in rival.lines(is_asked=True):
            header = HEADER.fullmatch(line)
            lines.append(
                line.replace(header["name"], f"otherwise.{header['name']}", 1) if header else line
            )
        return lines

    def conditions(self, parts: Sequence[Part]) -> list[Condition] | None:
        """Finds for each part a condition that selects its rows, and none of the others'."""
        table = self.log.table.copy()
        joint = parse_mapping(_joint_templates(parts, self.layout), UNSAVED)
        for column, templates in joint.layout.templates.items():
            add_templates(table, column, templates)
        log = replace(self.log, table=table)
        conditions = []
        for part in parts:
            others = np.any([other.understood for other in parts if other is not part], axis=0)
            condition = next(_separating(log, part, others), None)
            if condition is None:
                return None
            conditions.append(condition)
        return conditions

    def joint_lines(self, parts: Sequence[Part], conditions: Sequence[Condition]) -> list[str]:
        """Writes the tables of several subjects, each for its own rows."""
        sections = [list(_sections(part.lines(is_asked=True))) for part in parts]
        lines = _merge(
            [section for own in sections for section in own if section[0].startswith("templates")]
        )
        for own, condition in zip(sections, conditions, strict=True):
            for name, body in own:
                header = {"event": "[[event]]", "operation": "[operation]"}.get(name)
                lines += [header, f"only = {inline(condition)}", *body, ""] if header else []
        claims = [
            claim for part in parts if part.mapping for claim in part.mapping.run.claims or ()
        ]
        facts = [line for own in sections for name, body in own if name == "run" for line in body]
        facts = [line for line in facts if not line.startswith("claims")]
        facts += [f"claims = {inline(list(dict.fromkeys([*claims, DEFAULTS])))}"]
        return lines + _merge([("run", facts)])


def _find_main_subject(
    log: LogColumns, wanted: Sequence[Subject]
) -> tuple[Subject, Tables, LogColumns]:
    """Looks at the first shapes of messages, and further only if those have nothing to check."""
    subjects = Subjects(log)
    subject, tables, view = subjects.best(wanted)
    if tables.checkable or all(messages.are_all for messages in subjects.messages.values()):
        return subject, tables, view
    return Subjects(log, are_varied=True).best(wanted)


def _repeats(part: Part, other: Part) -> bool:
    """Whether a part is only about clocks that another one reads already."""
    return part.subject.is_messages and not {"lamport", "vclock"}.isdisjoint(other.columns)


def _separating(log: LogColumns, part: Part, others: Bool) -> Iterator[Condition]:
    """Tries the columns that say what happened, and then all others."""
    rows = part.understood | (part.only_clocks & ~others)
    for path in dict.fromkeys([MEANING, *log.label_columns(), *part.paths("f"), *log.paths]):
        if not log.present(path)[rows].all():
            continue
        own = log.labels(path, rows)
        if path != MEANING and not log.present(path)[others].any():
            yield {path: ["*"]}
        elif log.words(path) and own.isdisjoint(log.labels(path, others)):
            yield {path: sorted(own)}


def _sections(lines: Sequence[str]) -> Iterator[tuple[str, list[str]]]:
    """Splits a mapping into the names of its tables and their lines."""
    starts = [number for number, line in enumerate(lines) if HEADER.fullmatch(line)]
    for start, end in zip(starts, [*starts[1:], len(lines)], strict=True):
        yield lines[start].strip("[]"), [line for line in lines[start + 1 : end] if line]


def _extend(lines: Sequence[str], fields: Sequence[str], facts: Sequence[str]) -> list[str]:
    """Adds lines to each table of events or operations, and to [run]."""
    sections = list(_sections(lines))
    if facts and all(name != "run" for name, _ in sections):
        sections.append(("run", []))
    has_several = sum(name == "event" for name, _ in sections) > 1
    extended = []
    for name, body in sections:
        header = "[[event]]" if name == "event" and has_several else f"[{name}]"
        more = {"event": fields, "operation": fields, "run": facts}.get(name, ())
        extended += [header, *body, *more, ""]
    return extended[:-1]


def _merge(sections: Sequence[tuple[str, list[str]]]) -> list[str]:
    """Writes each table once.

    Of several lines with the same key, the first stays. Comments are dropped.
    """
    tables: dict[str, dict[str, str]] = {}
    for name, body in sections:
        for line in body:
            key = line.rpartition(" = ")[0] if name != "run" else line.partition(" = ")[0]
            if not line.startswith("#"):
                tables.setdefault(name, {}).setdefault(key, line)
    return [line for name, table in tables.items() for line in (f"[{name}]", *table.values(), "")]


def _joint_templates(parts: Sequence[Part], layout: Sequence[str]) -> str:
    """Returns a mapping that has only the templates of the parts."""
    sections = [section for part in parts for section in _sections(part.tables.lines)]
    templates = _merge([section for section in sections if section[0].startswith("templates")])
    return "\n".join([*layout, *templates, "[event]", 'process = "x"', 'kind = "x"'])
