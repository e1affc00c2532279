"""Writes a *draft*: a guessed mapping that says what the rows of a log mean.

A log may be about several *subjects*, such as elections and clients' calls. Each is drafted on its
own, as a `Part`, and gets a table that applies only to its rows::

    12:00:01 n1 became leader in term 1     [[event]]
    12:00:03 n2 became leader in term 2     only = { meaning = ["leader"] }

    12:00:02 c1 put x=1 ok                  [operation]
    12:00:04 c2 get x -> 1                  only = { meaning = ["read ok", "write ok"] }

A draft that left rows out in silence could pass a broken run. So it says what it is unsure of. A
subject whose rows cannot be told apart, or rows that may matter but have no meaning, become an
`OpenQuestion`. A *rival*, which is another subject that fits the same rows, becomes an
``[[otherwise]]`` table. The analysis withdraws the verdicts that depend on either.
"""

import tomllib
from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from itertools import accumulate

import numpy as np

from tracekit.base.words import clean, shorten
from tracekit.inputs.read.drafts import echoes
from tracekit.inputs.read.drafts.doubts import with_questions
from tracekit.inputs.read.drafts.gate.columns import question_columns
from tracekit.inputs.read.drafts.gate.rows import write_suspicions
from tracekit.inputs.read.drafts.log_columns import SHOWN, LogColumns, OpenQuestion, Tables, inline
from tracekit.inputs.read.drafts.omissions.arrays import Arrays
from tracekit.inputs.read.drafts.omissions.evidence import unused_columns
from tracekit.inputs.read.drafts.omissions.lines import Omissions
from tracekit.inputs.read.drafts.parts import Part, Parts
from tracekit.trace.building.assemble import CORE
from tracekit.trace.origins.subjects import NEEDLESS_FOR

SUBJECT_FIELDS = (
    "f",
    "smr.command",
    "raft.role",
    "raft.vote",
    "commit.decision",
    "lock.name",
    "lamport",
    "vclock",
)
"""The fields that are typical of a subject. A question about a subject is attached to one."""
MAX_UNMAPPED = 8
"""The most columns that a draft lists as not mapped."""


class Writer:
    """Writes the draft for a log with a known layout.

    Creating it drafts only the main subject, which is enough to compare layouts. `write` does the
    rest.

    Parameters
    ----------
    top, layout: the mapping's first lines, and those that say how the log is written.
    about: the families of the checks that the user has asked for.
    unmatched: returns the lines that are not rows.
    arrays: those of the log, if it is one JSON object.
    """

    def __init__(
        self,
        log: LogColumns,
        top: list[str],
        layout: list[str],
        about: Collection[str],
        unmatched: Callable[[], list[str]],
        arrays: Arrays,
    ) -> None:
        self.arrays = arrays
        self.top = top
        self.layout = layout
        self.unmatched = unmatched

        # An *echo* is a server's line about a client's call, which would count as a second call.
        # Echoes are left out only if the other rows are calls that can be checked.
        if echo_rows := echoes.in_rows(log):
            is_echo, pattern = echo_rows
            self.parts = Parts(log.select(~is_echo), layout, about)
            if self.parts.main.subject.is_calls and self.parts.main.can_decide:
                self.echo_patterns = [pattern]
                self.file_of_row = log.log[~is_echo]
                return
        self.parts = Parts(log, layout, about)
        self.echo_patterns = []
        self.file_of_row = log.log

    def write(self, ignored: Sequence[str]) -> Tables:
        """Returns the mapping.

        ignored: patterns for lines that were removed from the log.
        """
        main = self.parts.main
        tables = main.lines(is_asked=self.parts.is_asked)
        parts = [main]
        if main.tables.checkable and main.mapping is not None:
            tables, parts = self._add_other_subjects(tables)

        top = [*self.top, *self._write_ignore(parts, [*ignored, *self.echo_patterns])]
        if self.parts.log.is_table and main.tables.checkable:
            top += write_suspicions(self.parts.log, parts)
        if any(part.log.one_recorder for part in parts):
            top.append("one_recorder = true    # the lines are in the order of their events")
        lines = [*top, "", *self.layout, *tables, *_list_unmapped(main.log, tables)]

        understood_per_file = np.bincount(self.file_of_row, main.understood).astype(int)
        unused = unused_columns(self.parts.log, parts) if main.log.is_table else []
        if set(CORE) <= set(self.parts.log.paths):  # The reader of our own tables uses these.
            unused = [path for path in unused if path not in CORE]
        return replace(
            main.tables,
            lines=lines,
            topic=main.subject.topic,
            meant=tuple(understood_per_file.tolist()),
            unused=tuple(_collapse_objects(unused, self.parts.log.paths)),
        )

    def _add_other_subjects(self, lines: list[str]) -> tuple[list[str], list[Part]]:
        """Adds other subjects, questions and rivals to the lines of the main subject.

        Returns all lines, and the parts that they map.
        """
        parts = [self.parts.main]
        questions: list[OpenQuestion] = []
        for other in self.parts.coexisting():
            if conditions := self.parts.conditions([*parts, other]):
                parts.append(other)
                lines = self.parts.joint_lines(parts, conditions)
            else:  # No condition tells its rows from the others.
                evidence = f"the guess leaves out lines about {other.subject.topic}"
                field = next(field for field in (*SUBJECT_FIELDS, "kind") if field in other.columns)
                reading = {"if": "that matters", "because": evidence}
                questions.append(OpenQuestion("unread", field, [reading]))

        questions += self.arrays.doubts(self.parts.main.paths("process"))
        if self.parts.log.is_table:
            questions += question_columns(self.parts.log, parts)
        omissions = Omissions(self.parts.log, parts, self.unmatched())
        lines = with_questions(lines, [*omissions.doubts(), *questions])

        if len(parts) == 1:
            for rival in self.parts.rivals():
                lines += self.parts.rival_lines(rival)
        return lines, parts

    def _write_ignore(self, parts: Sequence[Part], echo_patterns: Sequence[str]) -> list[str]:
        """Returns the line ``ignore = ...``, if there is something to ignore and no such line yet."""
        if any(line.startswith("ignore") for line in self.layout):
            return []
        # The rows that the main subject has no use for may be those of another subject.
        main, *others = parts
        has_one_subject = all(part.is_beside for part in others)
        irrelevant = main.log.ignore if has_one_subject else {}
        if not irrelevant and not echo_patterns:
            return []
        if not echo_patterns:
            return [f"ignore = {inline(irrelevant)}    # these lines do not affect any check"]
        rules = [*echo_patterns, irrelevant] if irrelevant else echo_patterns
        return [
            (
                f"ignore = {inline(rules)}    # a server's line with a client's request id is not "
                "another call"
            )
        ]


def with_unread_evidence(tables: Tables, of_all_rows: Tables) -> Tables:
    """Asks about the evidence that the draft of all rows cannot read, even if it is now ignored.

    Otherwise a table of Raft would pass on its elections once its ``append`` rows were ignored.
    """
    questions = []
    for line in of_all_rows.lines:
        if not line.startswith("unread."):
            continue
        [(target, question)] = tomllib.loads(line)["unread"].items()
        if isinstance(question, str) and (target in NEEDLESS_FOR or target == "kind"):
            questions.append(OpenQuestion("unread", target, question))
    return replace(tables, lines=with_questions(tables.lines, questions))


def _collapse_objects(unused: Sequence[str], paths: Sequence[str]) -> list[str]:
    """Returns the unused columns, with ``a`` in place of ``a.b`` and ``a.c`` if that is all of a."""
    used = [path for path in paths if path not in unused]

    def find_outermost(path: str) -> str:
        for prefix in accumulate(path.split("."), "{}.{}".format):
            if not any(column.startswith(f"{prefix}.") for column in used):
                return prefix
        return path

    return list(dict.fromkeys(map(find_outermost, unused)))


def _list_unmapped(log: LogColumns, tables: Sequence[str]) -> list[str]:
    """Returns a comment that lists the columns that vary but got no meaning.

    A key or a process among them would change the verdict.
    """
    text = "\n".join(tables)
    unmapped = [
        path
        for path in log.free()
        if inline(path) not in text and len(log.table.column(path).distinct) > 1
    ]
    lines = []
    for path in unmapped[:MAX_UNMAPPED]:
        examples = ", ".join(shorten(value, 20) for value in log.examples(path, SHOWN))
        lines.append(clean(f"#   {path}: {examples}"))
    return ["", "# Columns that are not mapped:", *lines] if lines else []
