"""Collects the fields of each verb.

They come from its settings, the placeholders, ``*``, the headers above it, and the file.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.columns import Columns
from tracekit.inputs.read.descriptions.log import Log, count_within, deduplicate, latest, scatter
from tracekit.inputs.read.descriptions.matching import Matches
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import COUNTER, REFERENCE, Clause, Line
from tracekit.inputs.read.language.verbs import HEADER, NEW_RUN


@immutable
class Batch:
    """The rows that one verb of one template applies to, and their fields as strings."""

    line: Line
    clause: Clause
    rows: Int64
    fields: Mapping[str, Values]


class Fields:
    """The fields of all matches in one log."""

    def __init__(
        self, log: Log, description: Description, matches: Sequence[Matches], columns: Columns
    ) -> None:
        self.log = log
        self.description = description
        self.matches = [some for some in matches if len(some.rows)]
        self.columns = columns
        self.inherited: dict[str, Values] = {}
        self.inherited = self._read_headers()
        if any(
            clause.references
            for some in self.matches
            for clause in some.line.clauses
            if clause.name == HEADER
        ):
            self.inherited = self._read_headers()  # One header may use the fields of another.

    @cached_property
    def runs(self) -> Int64:
        """For each row, how many `new-run` lines its writer has had.

        If only one writer has any, they count for all.
        """
        starts = np.zeros(len(self.log), np.bool_)
        for some in self.matches:
            starts[some.rows] |= some.line.has(NEW_RUN)
        writers = self.log.writers.codes
        if len(set(writers[starts].tolist())) < 2:
            return np.cumsum(starts)
        origins = latest(starts, writers)
        return np.where(origins < 0, 0, count_within(writers, starts.view(np.int8))[origins])

    def batches(self, matches: Sequence[Matches]) -> Iterator[Batch]:
        """Yields a batch for each verb that makes events.

        Raises TracekitError TK213 for an unknown column.
        """
        for some in matches:
            for clause in some.line.clauses:
                if clause.is_event and len(some.rows):
                    yield Batch(some.line, clause, some.rows, self._of_clause(some, clause))

    def _read_headers(self) -> dict[str, Values]:
        parts: dict[str, list[tuple[Int64, Values]]] = {
            name: [] for name in sorted(self.description.of_headers)
        }
        for some in self.matches:
            for clause in (clause for clause in some.line.clauses if clause.name == HEADER):
                fields = self._of_clause(some, clause)
                for name in {*some.values, *clause.settings}:
                    parts[name].append((some.rows, fields[name]))
        return {
            name: self.log.carry_down(scatter(own, len(self.log))) for name, own in parts.items()
        }

    def _of_clause(self, some: Matches, clause: Clause) -> dict[str, Values]:
        """The line's own fields win over those for every line, and these over a header's."""
        inherited = {
            name: values.take(some.rows).without_unused() for name, values in self.inherited.items()
        }
        fields = inherited | dict(some.values)
        defaults = {
            name: value
            for name, value in self.description.defaults.items()
            if name not in some.values
        }
        settings = defaults | dict(clause.settings)
        names = {name for value in settings.values() for name in REFERENCE.findall(value)}
        known = self.columns.at(
            some.rows, sorted(names - {COUNTER, *fields, *self.description.of_headers})
        )
        self._require_columns(some, clause, known)
        known |= fields
        writers = self.log.writers.take(some.rows)
        if "process" in settings:
            counter = self._count(some, writers, "file") if COUNTER in names else {}
            fields["process"] = _fill_in(settings.pop("process"), known | counter, len(some.rows))
        known["process"] = known.get("process", Values.absent(len(writers))).or_else(
            fields.get("process", writers)
        )
        if COUNTER in names:
            is_of_file = clause.name == HEADER and "process" not in (*some.values, *clause.settings)
            counted = writers if is_of_file else fields.get("process", writers)
            known |= self._count(some, counted, f"verb {some.line.clauses.index(clause)}")

        fields |= {name: _fill_in(value, known, len(some.rows)) for name, value in settings.items()}
        return {
            name: values.or_else(inherited.get(name, values)) for name, values in fields.items()
        }

    def _count(self, some: Matches, process: Values, counter: str) -> dict[str, Values]:
        groups = deduplicate(process).codes
        numbers = count_within(self.runs[some.rows], groups)
        if self.log.scope.is_chunked and any(some is own for own in self.matches):
            numbers = self.log.scope.count_on(
                f"{some.line}: {counter}", self.log.numbers[some.rows], groups, numbers
            )
        return {COUNTER: Values.of_texts(pa.array(numbers).cast(pa.string()))}

    def _require_columns(
        self, some: Matches, clause: Clause, columns: Mapping[str, Values]
    ) -> None:
        """Some lines may lack a column. If the whole log does, its name is wrong."""
        for name, values in columns.items():
            if name == "process" or values.present.any() or not self.log.scope.is_last:
                continue
            if self.columns.exists(name) or not (clause.is_event or name in clause.references):
                continue
            summary = f"{{{name}}} is neither a placeholder of the template nor a column of the log"
            advice = "a column is a key of JSON, a heading of a table, or the key in key=value"
            raise self.log.misfit(some.rows[0], summary, some.line.at, advice)


def _fill_in(setting: str, known: Mapping[str, Values], size: int) -> Values:
    """Replaces the names in braces. A row that lacks one of them gets no value."""
    parts = REFERENCE.split(setting)
    if len(parts) == 1:
        return Values.constant(setting, size)
    columns = {name: known.get(name, Values.absent(size)) for name in parts[1::2]}
    if len(parts) == 3 and not parts[0] and not parts[2]:
        return columns[parts[1]]
    return Values.joined(
        [columns[part].texts() if position % 2 else part for position, part in enumerate(parts)]
    )
