"""Writes a whole mapping for a log with a known layout: all its subjects, and their questions."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from itertools import accumulate

import numpy as np

from tracekit.base.words import clean, shorten
from tracekit.inputs.read.drafts import echoes
from tracekit.inputs.read.drafts.doubts import with_questions
from tracekit.inputs.read.drafts.log_columns import SHOWN, LogColumns, OpenQuestion, Tables, inline
from tracekit.inputs.read.drafts.omissions.arrays import Arrays
from tracekit.inputs.read.drafts.omissions.evidence import unused_columns
from tracekit.inputs.read.drafts.omissions.lines import Omissions
from tracekit.inputs.read.drafts.parts import Part, Parts

FIELDS = (
    "f",
    "smr.command",
    "raft.role",
    "raft.vote",
    "commit.decision",
    "lock.name",
    "lamport",
    "vclock",
)
"""One of these fields stands for a subject whose rows no condition can tell from the others."""


class Writer:
    """Drafts the main subject at once, so that layouts can be compared.

    It drafts the rest when the mapping is written.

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
        self.files = log.log
        self.ignored: list[str] = []
        if repeats := echoes.in_rows(log):
            own = ~repeats[0]
            self.parts = Parts(log.select(own), layout, about)
            if self.parts.main.subject.is_calls and self.parts.main.can_decide:
                self.ignored = [repeats[1]]
                self.files = log.log[own]
                return
        self.parts = Parts(log, layout, about)

    def write(self, ignored: Sequence[str]) -> Tables:
        """Returns the mapping.

        ignored: patterns for lines that were removed from the log.
        """
        main = self.parts.main
        lines = main.lines(is_asked=self.parts.is_asked)
        parts = [main]
        if main.tables.checkable and main.mapping is not None:
            lines, parts = self._with_other_subjects(lines)
        top = [*self.top, *self._ignore_line(parts, ignored)]
        if any(part.log.one_recorder for part in parts):
            top.append("one_recorder = true    # the lines are in the order of their events")
        lines = [*top, "", *self.layout, *lines, *_list_unused(main.log, lines)]
        meant = np.bincount(self.files, main.understood).astype(int)
        unused = unused_columns(self.parts.log, parts) if main.log.is_table else []
        return replace(
            main.tables,
            lines=lines,
            topic=main.subject.topic,
            meant=tuple(meant.tolist()),
            unused=tuple(_as_objects(unused, self.parts.log.paths)),
        )

    def _with_other_subjects(self, lines: list[str]) -> tuple[list[str], list[Part]]:
        """Adds the subjects of the other rows, what is still left out, and the rivals."""
        parts = [self.parts.main]
        doubts: list[OpenQuestion] = []
        for other in self.parts.coexisting():
            if conditions := self.parts.conditions([*parts, other]):
                parts.append(other)
                lines = self.parts.joint_lines(parts, conditions)
            else:
                evidence = f"the draft leaves out lines about {other.subject.topic}"
                field = next(field for field in (*FIELDS, "kind") if field in other.columns)
                doubts.append(
                    OpenQuestion("unread", field, [{"if": "that matters", "because": evidence}])
                )
        doubts += self.arrays.doubts(self.parts.main.paths("process"))
        omissions = Omissions(self.parts.log, parts, self.unmatched())
        lines = with_questions(lines, [*omissions.doubts(), *doubts])
        rivals = self.parts.rivals() if len(parts) == 1 else ()
        return lines + [line for rival in rivals for line in self.parts.rival_lines(rival)], parts

    def _ignore_line(self, parts: Sequence[Part], patterns: Sequence[str]) -> list[str]:
        """Ignores the rows that a subject has no use for, but only if there is no other subject.

        They may be the rows of that other subject.
        """
        is_alone = all(part.is_beside for part in parts[1:])
        idle = parts[0].log.ignore if is_alone else {}
        repeats = [*patterns, *self.ignored]
        if any(line.startswith("ignore") for line in self.layout) or not (idle or repeats):
            return []
        if not repeats:
            return [f"ignore = {inline(idle)}    # these lines do not affect any check"]
        rules = [*repeats, idle] if idle else repeats
        return [
            (
                f"ignore = {inline(rules)}    # a server's line with a client's request id is not "
                "another call"
            )
        ]


def _as_objects(unused: Sequence[str], paths: Sequence[str]) -> list[str]:
    """Names an object in place of its members, if none of them is used."""
    used = [path for path in paths if path not in unused]

    def outermost(path: str) -> str:
        objects = accumulate(path.split("."), "{}.{}".format)
        unread = (one for one in objects if not any(own.startswith(f"{one}.") for own in used))
        return next(unread, path)

    return list(dict.fromkeys(map(outermost, unused)))


def _list_unused(log: LogColumns, tables: Sequence[str]) -> list[str]:
    """Lists the columns that vary but got no meaning.

    A key or a process among them would change the verdict.
    """
    text = "\n".join(tables)
    left = [
        path
        for path in log.free()
        if inline(path) not in text and len(log.table.column(path).distinct) > 1
    ]
    seen = {
        path: ", ".join(shorten(value, 20) for value in log.examples(path, SHOWN))
        for path in left[:8]
    }
    lines = [clean(f"#   {path}: {values}") for path, values in seen.items()]
    return ["", "# Columns that are not mapped:", *lines] if lines else []
