"""Collects the fields of each verb.

They come from its settings, the placeholders, ``*``, the headers above it, and the file.
"""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property, partial

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, inverse_permutation, order_by
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.columns import Columns
from tracekit.inputs.read.descriptions.log import (
    DescribedLog,
    count_within,
    deduplicate,
    latest,
    scatter,
)
from tracekit.inputs.read.descriptions.matching.lines import Matches
from tracekit.inputs.read.language.arithmetic import calculate
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import COUNTER, REFERENCE, Clause, Line
from tracekit.inputs.read.language.verbs import HEADER, NEW_RUN
from tracekit.inputs.read.tables.records import NULL, as_ids
from tracekit.trace.provenance.guesses import ANY_FIELD, PASS, VIOLATION, Alternative, Guess
from tracekit.trace.trace import RECORD_KEY

ID_FIELDS = {
    *("process", "peer", "candidate", "holder", "owner", "node", "successor", "predecessor"),
    *("message", "request", "txn", "lock", "group", "instance", "snapshot", "position"),
    *("outcome", "status", "code", "vote", "leader"),
}
"""The fields that name something, so that ``2.0`` can only mean ``2``."""


@immutable
class Batch:
    """The rows that one verb of one template applies to, and their fields as strings."""

    line: Line
    clause: Clause
    rows: Int64
    fields: Mapping[str, Values]
    is_by_cells: bool = False


class Headers:
    """What the headers of a log say about one field.

    values, owners: for each header's row, its value, and its process if it is about one.
    """

    def __init__(self, log: DescribedLog, values: Values, owners: Values) -> None:
        self.log = log
        self.values = deduplicate(values)
        self.owners = deduplicate(owners).only(values.present)
        self.nearest = log.carry_down(values)
        if log.scope.is_chunked and self.owners.present.any():
            self._keep_for_next_chunk()

    def look_up(self, rows: Int64, process: Values) -> tuple[Values, Bool]:
        """Returns each row's value for its process, and whether others have had another since."""
        log = self.log
        headers = np.flatnonzero(self.owners.present)
        # A line may be a header too. It then counts as a header first.
        all_rows = concat(headers, rows)
        order = order_by(all_rows)
        of_headers, of_events = np.split(inverse_permutation(order), [len(headers)])
        names = scatter([(of_headers, self.owners.take(headers)), (of_events, process)], len(order))
        groups = combine_codes(deduplicate(names).codes + 1, log.writers.codes[all_rows[order]])
        own = concat(all_rows[order], -1)[latest(order < len(headers), groups)[of_events]]
        origins = np.maximum(own, self._last_shared[rows])

        has_origin = origins >= 0
        if log.scope.is_chunked:
            log.scope.needs.append(
                (log.numbers[rows[has_origin]], log.numbers[origins[has_origin]])
            )
        values = self.values.take(origins).only(has_origin).without_unused()
        return values, self._last_change[rows] > origins

    @cached_property
    def _last_shared(self) -> Int64:
        return latest(self.values.present & ~self.owners.present, self.log.writers.codes)

    @cached_property
    def _last_change(self) -> Int64:
        """For each row, the last header whose value differs from that of the one before."""
        writers = self.log.writers.codes
        headers = np.flatnonzero(self.values.present)
        headers = headers[order_by(writers[headers])]
        is_change = np.zeros(len(self.log), np.bool_)
        is_change[headers] = np.diff(self.values.codes[headers], prepend=-1) != 0
        return latest(is_change, writers)

    def _keep_for_next_chunk(self) -> None:
        """Keeps the last header of each process, and the last one with another value than now."""
        log = self.log
        newest_first = np.flatnonzero(self.values.present & (log.numbers < log.scope.own.stop))[
            ::-1
        ]
        _, last_of_each = np.unique(self.owners.codes[newest_first], return_index=True)
        codes = self.values.codes[newest_first]
        last_other = np.flatnonzero(codes != codes[:1])[:1]
        log.scope.keep += log.numbers[newest_first[concat(last_of_each, last_other)]].tolist()


class Fields:
    """The fields of all matches in one log.

    by_cells: the lines that have matched cells in other logs, which therefore have their columns.
    """

    def __init__(
        self,
        log: DescribedLog,
        description: Description,
        matches: Sequence[Matches],
        columns: Columns,
        by_cells: Collection[str] = (),
    ) -> None:
        self.log = log
        self.description = description
        self.matches = [some for some in matches if len(some.rows)]
        self.columns = columns
        self._columns_elsewhere = {
            name
            for line, clause in description.events
            if str(line) in by_cells
            for name in _references(description.settings_of(line, clause))
        }
        self._doubtful: list[tuple[str, Int64, Bool, str]] = []
        self.inherited: dict[str, Headers] = {}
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
                    fields = self._of_clause(some, clause)
                    yield Batch(some.line, clause, some.rows, fields, some.is_by_cells)

    def with_other_keys(self, batch: Batch) -> Batch:
        """Adds the other keys of a named event's records, since a monitor may read any of them."""
        if batch.clause.name != "event" or "name" not in batch.fields:
            return batch
        columns = self.columns.others_at(batch.rows, batch.fields)
        others = {
            RECORD_KEY + key: values for key, values in columns.items() if values.present.any()
        }
        return replace(batch, fields={**batch.fields, **others})

    def doubt_headers(self, run: int) -> Iterator[Guess]:
        """Yields a guess for the lines of a run that follow the header of another process."""
        for name, rows, has_value, column in self._doubtful:
            is_in_run = self.runs[rows] == run
            if not is_in_run.any():
                continue
            chosen = f"a process keeps the `{name}` of its last header"
            reverses: tuple[str, ...] = (VIOLATION,)
            if not has_value[is_in_run].all():
                chosen = f"a process has no `{name}` before its first header"
                reverses = (PASS, VIOLATION)
            place = self.log.place(rows[is_in_run.argmax()])
            evidence = f"a header above {place} gives another process a different one"
            advice = f"mark {{{name}}} in such lines, or give each process a file of its own"
            other = Alternative(
                "that applies to both", evidence, advice, reverses=reverses, fields=(column,)
            )
            yield Guess(Assumed.READER, chosen, "assumed", advice, [other])

    def _read_headers(self) -> dict[str, Headers]:
        values = defaultdict(list)
        owners = defaultdict(list)
        for some in self.matches:
            for clause in (clause for clause in some.line.clauses if clause.name == HEADER):
                fields = self._of_clause(some, clause)
                names = {*some.values, *clause.settings}
                for name in names:
                    values[name].append((some.rows, fields[name]))
                if "process" in (*names, *self.description.defaults):
                    for name in names & self.description.own_state - {"process"}:
                        owners[name].append((some.rows, fields["process"]))
        size = len(self.log)
        return {
            name: Headers(self.log, scatter(values[name], size), scatter(owners[name], size))
            for name in sorted(self.description.of_headers)
        }

    def _of_own_headers(
        self, some: Matches, clause: Clause, settings: Mapping[str, str], process: Values
    ) -> dict[str, Values]:
        """Returns the fields that headers set for single processes, and notes the doubtful rows."""
        fields = {}
        for name, headers in self.inherited.items():
            if name in some.values or not headers.owners.present.any():
                continue
            fields[name], is_doubtful = headers.look_up(some.rows, process)
            is_field = name not in settings and self.description.column_of(some.line, clause, name)
            is_used = (is_field and clause.is_event) or name in _references(settings)
            if is_used and self._are_exact(some):
                # A term in Raft's events has no bearing on the commands that replicas apply.
                fed = self.description.columns_fed_by(some.line, clause, name).values()
                is_of_raft = {column.partition(".")[0] for column in fed} == {"raft"}
                column = "raft.term" if is_of_raft else ANY_FIELD
                self._doubtful.append(
                    (name, some.rows[is_doubtful], fields[name].present[is_doubtful], column)
                )
        return fields

    def _of_clause(self, some: Matches, clause: Clause) -> dict[str, Values]:
        """The line's own fields win over those for every line, and these over a header's."""
        inherited = {
            name: headers.nearest.take(some.rows).without_unused()
            for name, headers in self.inherited.items()
        }
        fields = inherited | dict(some.values)
        settings = self.description.settings_of(some.line, clause)
        names = _references(settings)
        look_up = self.columns.cells_at if some.is_by_cells else self.columns.at
        known = look_up(some.rows, sorted(names - {COUNTER, *fields, *self.description.of_headers}))
        self._require_columns(some, clause, known)
        fill_in = partial(_fill_in_field, some, set(known))
        if known:  # An id in a message must still equal the same one in a cell.
            fields |= {name: as_ids(fields[name]) for name in fields.keys() & ID_FIELDS}
        known |= fields
        writers = self.log.writers.take(some.rows)
        if "process" in settings:
            counter = self._count(some, writers, "file") if COUNTER in names else {}
            fields["process"] = fill_in("process", settings.pop("process"), known | counter)
        known["process"] = known.get("process", Values.absent(len(writers))).or_else(
            fields.get("process", writers)
        )

        # With `vote process={voter} candidate={process}`, the line is still the candidate's.
        author = known["process"]
        if "process" not in _references(settings):
            author = fields.get("process", author).or_else(author)
        own = self._of_own_headers(some, clause, settings, author)
        inherited |= own
        fields |= own
        known |= own

        if COUNTER in names:
            is_of_file = clause.name == HEADER and "process" not in (*some.values, *clause.settings)
            counted = writers if is_of_file else fields.get("process", writers)
            known |= self._count(some, counted, f"verb {some.line.clauses.index(clause)}")

        fields |= {name: fill_in(name, value, known) for name, value in settings.items()}
        for name, setting in self.description.calculations_of(some.line, clause).items():
            # What cannot be calculated stays as it is written, for the error message.
            numbers = {one: as_ids(known[one]) for one in known.keys() & REFERENCE.findall(setting)}
            calculated = calculate(setting, numbers, len(some.rows))
            fields[name] = calculated.or_else(fields[name]).without_unused()
        return {
            name: values.or_else(inherited.get(name, values)) for name, values in fields.items()
        }

    def _are_exact(self, some: Matches) -> bool:
        """Whether these lines are read, as opposed to those that only resemble a template."""
        return any(some is own for own in self.matches)

    def _count(self, some: Matches, process: Values, counter: str) -> dict[str, Values]:
        groups = deduplicate(process).codes
        numbers = count_within(self.runs[some.rows], groups)
        if self.log.scope.is_chunked and self._are_exact(some):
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
            if some.selector and name in (*self._columns_elsewhere, *some.selector.names):
                continue
            if self.columns.exists(name) or not (clause.is_event or name in clause.references):
                continue
            summary = f"{{{name}}} is neither a placeholder of the template nor a column of the log"
            advice = "a column is a key of JSON, a heading of a table, or the key in key=value"
            raise self.log.lacking(some.rows, summary, some.line.at, advice)


def _references(settings: Mapping[str, str]) -> set[str]:
    return {name for value in settings.values() for name in REFERENCE.findall(value)}


def _fill_in_field(
    some: Matches, columns: Collection[str], field: str, setting: str, known: Mapping[str, Values]
) -> Values:
    """Does what `_fill_in` does, with the cells of some columns as this field needs them."""
    size = len(some.rows)
    cells = {name: known[name] for name in REFERENCE.findall(setting) if name in columns}
    is_id = field.rpartition(".")[2] in ID_FIELDS and bool(columns)
    is_compound = field in ("command", "value") and len(cells) > 1
    if is_id or (some.is_by_cells and (is_compound or field == "command")):
        cells = {name: as_ids(values) for name, values in cells.items()}
    if some.is_by_cells and is_compound:  # In `{op} {key} {value}`, a delete has no value.
        is_given = np.logical_or.reduce([values.present for values in cells.values()])
        nulls = Values.constant(NULL, size).only(is_given)
        cells = {name: values.or_else(nulls) for name, values in cells.items()}
    filled = _fill_in(setting, {**known, **cells}, size)
    return as_ids(filled) if is_id else filled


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
