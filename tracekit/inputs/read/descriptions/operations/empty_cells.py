"""Takes an empty cell for nil where an event needs a value.

    n1,write,x,1
    n2,read,x,          found nothing, or its result was not recorded

A null says that it is nil, and so does a selector such as ``value=``. An empty cell of CSV, or a
missing key of JSON, is only presumed to be, so no violation may rest on it.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.base import shell
from tracekit.base.arrays import Bool, Int64, combine_codes, mask_of
from tracekit.base.spelling import letters_of
from tracekit.base.statements import Assumed, worded
from tracekit.english.outcomes import Meaning
from tracekit.history.intervals import READS
from tracekit.inputs.parse.outcomes import has_meaning
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.fields import Batch
from tracekit.inputs.read.descriptions.log import DescribedLog, deduplicate, latest
from tracekit.inputs.read.descriptions.operations.calls import take_process_from_call
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import REFERENCE
from tracekit.inputs.read.mappings.events.blanks import WRITES
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.inputs.read.tables.records import NULL, RecordTable
from tracekit.inputs.read.tables.selectors import parse_selector, spell_condition
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess
from tracekit.trace.trace import OUTCOME_WORD, Trace

Presumed = dict[tuple[str, str], Bool]
"""The rows in which nil is presumed, by their column and the advice for stating it."""


class EmptyCells:
    """The empty cells of one log that stand for nil."""

    def __init__(self, log: DescribedLog, description: Description) -> None:
        self.log = log
        self.description = description
        self._results: Presumed = {}
        self._arguments: Presumed = {}

    def fill_arguments(self, batch: Batch) -> Batch:
        """Gives nil to the values that a verb cannot do without, such as that of a write.

        If all its rows lack one, the column is more likely the wrong one, which is an error later.
        """
        records = self.log.records
        if records is None or not batch.is_by_cells:
            return batch
        fields = dict(batch.fields)
        for field, is_needed in _list_needs(batch):
            column = self._find_column(batch, field)
            if column is None:
                continue
            # Every cas may expect nil, as it does to take a lock.
            if fields[field].present.any() or _selects(batch, column) or field == "old":
                is_nil = is_needed & ~fields[field].present & records.is_record[batch.rows]
                fields[field] = _with_nil(fields[field], is_nil)
                _note_presumed(self._arguments, records, batch, column, batch.rows[is_nil])
        return replace(batch, fields=fields)

    def fill_results(self, events: Events, batches: Sequence[Batch]) -> Events:
        """Gives nil to the successful reads whose cell is empty."""
        records = self.log.records
        if records is None or "f" not in events.columns:
            return events
        is_read = self._find_reads(events)
        is_blank = is_read & ~events.column("value").present & ~events.column("answer").present
        lacks_result = mask_of(events.rows[is_blank], len(records))
        is_misplaced = np.array_equal(is_blank, is_read) and self._have_own_column(
            records, lacks_result
        )

        is_nil = np.zeros(len(records), np.bool_)
        for batch in batches:
            column = self._find_column(batch, "result") or self._find_column(batch, "value")
            if column and (_selects(batch, column) or not is_misplaced):
                rows = batch.rows[(lacks_result & records.is_record)[batch.rows]]
                is_nil[rows] = True
                _note_presumed(self._results, records, batch, column, rows)
        if not is_nil.any():
            return events
        values = _with_nil(events.column("value"), is_blank & is_nil[events.rows])
        return replace(events, columns={**events.columns, "value": values})

    def doubt(self, events: Events, build: Callable[[Events], Trace]) -> Iterator[Guess]:
        """Yields a guess for each column in which some events of a run are presumed to have nil."""
        without_results = partial(self._build_without_results, build, events)
        for presumed, reread in ((self._results, without_results), (self._arguments, None)):
            for (column, advice), is_presumed in presumed.items():
                rows = events.rows[is_presumed[events.rows]]
                if not len(rows):
                    continue
                evidence = f"{self.log.place(rows[0])} does not say so"
                reading = "its value was not recorded"
                other = Alternative(reading, evidence, advice, reread, reverses=(VIOLATION,))
                yield Guess(
                    Assumed.READER, f"an empty `{column}` is nil", "assumed", advice, [other]
                )

    def _find_column(self, batch: Batch, field: str) -> str | None:
        """Returns the column that a field is set to, if it is set to nothing more."""
        setting = self.description.settings_of(batch.line, batch.clause).get(field, "")
        reference = REFERENCE.fullmatch(setting)
        is_column = reference and reference[1] not in self.description.of_headers
        return reference[1] if reference and is_column else None

    def _find_reads(self, events: Events) -> Bool:
        """Returns the responses of reads, unless their outcomes say that they have no value."""
        kind = events.columns["kind"]
        f = events.columns["f"]
        if not f.present[kind.among(("ok",))].all():
            named = take_process_from_call(events, self.log).columns["process"]
            process = deduplicate(named.or_else(self.log.writers.take(events.rows)))
            requests = combine_codes(process.codes, events.column("op").codes)
            calls = latest(kind.among(("invoke",)), requests)
            f = f.or_else(f.take(calls).only(calls >= 0))
        labels = events.column(OUTCOME_WORD)
        succeeds = ~labels.present | has_meaning(labels, Meaning.OK, Meaning.PRESUMED_OK)
        return kind.among(("ok",)) & f.among(READS) & succeeds

    def _have_own_column(self, records: RecordTable, is_read: Bool) -> bool:
        """Whether only the reads fill some column that nothing uses. It may have their results."""
        if is_read[records.is_record].all() or not is_read.any():
            return False
        own = records.list_filled(np.flatnonzero(is_read))
        others = [*records.list_filled(np.flatnonzero(~is_read)), *self.description.references]
        return not set(map(letters_of, own)) <= set(map(letters_of, others))

    def _build_without_results(self, build: Callable[[Events], Trace], events: Events) -> Trace:
        is_presumed = np.logical_or.reduce(list(self._results.values()))[events.rows]
        is_unknown = is_presumed & self._find_reads(events)
        columns = dict(events.columns)
        kinds = Values.constant("info", len(is_unknown)).only(is_unknown)
        columns["kind"] = deduplicate(kinds.or_else(columns["kind"]))
        for name in columns.keys() & {"value", OUTCOME_WORD}:
            columns[name] = columns[name].only(~is_unknown)
        return build(replace(events, columns=columns))


def _list_needs(batch: Batch) -> Iterator[tuple[str, Bool]]:
    """Yields the fields that may be nil, each with the rows that need it."""
    verb = batch.clause.verb
    absent = Values.absent(len(batch.rows))
    for first, *others in (need.split("|") for need in verb.needs):
        if first in ("value", "command"):
            yield first, ~batch.fields.get("".join(others), absent).present
    if "f" in verb.constants or batch.clause.name == "call":
        f = batch.fields.get("f") or Values.constant(verb.constants["f"], len(absent))
        f = f.map(str.lower)
        yield "value", f.among((*WRITES, "set"))
        yield "old", f.among(("cas",))


def _selects(batch: Batch, column: str) -> bool:
    selector = parse_selector(batch.line.template)
    return selector is not None and letters_of(column) in map(letters_of, selector.names)


def _note_presumed(
    presumed: Presumed, records: RecordTable, batch: Batch, column: str, rows: Int64
) -> None:
    if not len(rows) or _selects(batch, column):
        return
    line = batch.line
    kind = line.template if parse_selector(line.template) else "COLUMN=VALUE"
    stating = f"{kind} {spell_condition(column, '')} => {line.meaning}"
    select = "if it means nil, select such rows first"
    option = shell.quoted(stating)
    advice = worded(
        f"{select}, with {option}", f"{select}, as in --line {option}; if not, log the value"
    )
    is_presumed = presumed.setdefault((column, advice), np.zeros(len(records), np.bool_))
    is_presumed[rows] = ~records.is_null(column, rows)


def _with_nil(values: Values, is_nil: Bool) -> Values:
    if not is_nil.any():
        return values
    return deduplicate(values.or_else(Values.constant(NULL, len(values)).only(is_nil)))
