"""Turns verbs with their fields into the columns of a trace.

A value that contradicts its meaning is an error.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat, inverse_permutation, order_by
from tracekit.base.words import listed, shorten
from tracekit.english.absence import PRINTED_NIL
from tracekit.english.outcomes import Meaning
from tracekit.history.intervals import READS
from tracekit.inputs.parse.numbers import add_exactly, parse_integer, parse_number
from tracekit.inputs.parse.outcomes import has_meaning, with_meaning
from tracekit.inputs.parse.times.columns import Times, parse_times
from tracekit.inputs.parse.values import Values, trim_names, with_strings
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.descriptions.fields import Batch
from tracekit.inputs.read.descriptions.linking.vectors import AS_WRITTEN, are_vectors
from tracekit.inputs.read.descriptions.log import DescribedLog, deduplicate, scatter
from tracekit.inputs.read.descriptions.outcomes import label_outcomes
from tracekit.inputs.read.descriptions.times import TimeParser
from tracekit.inputs.read.language.arithmetic import split_ranges
from tracekit.inputs.read.language.description import (
    INSTANCES,
    RESPONSES,
    TIME_FIELD,
    Description,
    how_to_give,
    own_column,
)
from tracekit.inputs.read.language.mapping import Source
from tracekit.inputs.read.mappings.events.channels import channel_contents
from tracekit.inputs.read.mappings.events.column_reader import ColumnReader, type_of
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.inputs.read.tables.records import NULL
from tracekit.inputs.read.tables.table import LogTable
from tracekit.trace.columns import matching
from tracekit.trace.provenance.marks import TimeIs
from tracekit.trace.schema import KINDS, NAMES, Type
from tracekit.trace.trace import OUTCOME_WORD, SAME_LINE, TIME_IS
from tracekit.vocabulary.paxos import BALLOTS, is_no_ballot, split_ballot
from tracekit.vocabulary.raft_verbs import ENTRY_COMMAND, ENTRY_TERM
from tracekit.vocabulary.smr import OF_TERM, UNNAMED

ORIGIN = "@origin"
"""The column that says where each event's template was written, for errors."""
WHOLE = "@whole"
"""The column that marks the lines with a whole call."""
HAS_ENTRY = "@entry"
"""The column that marks the lines which write one entry."""
ITEM = "@item"
"""The column whose codes order the items of a list."""
SIZE = "smr.batch_size"
INSTANT = "instant"
CLOCKS = ("lamport", "vclock", AS_WRITTEN["vclock"], "hlc.logical")
"""The fields and columns of logical clocks."""
DATA = ("value", "old", "answer")
HOST_AND_PORT = r"""^\W["'][^,]+["'], ?\d+"""
MAX_ENTRIES = 5_000_000
"""The most entries that the ranges of one template may add to its lines."""
NARROW = (
    "correct the template, or put a template for such lines before it, "
    "with the verb `ignore` if they do not matter"
)


class Translator:
    """Translates the batches of one log.

    Attributes
    ----------
    line_times: the time of each row, for the events that give none.
    times: by column, the times that were read into it.
    """

    def __init__(
        self,
        log: DescribedLog,
        description: Description,
        line_times: Times | None,
        parser: TimeParser,
    ) -> None:
        self.log = log
        self.description = description
        self.line_times = line_times
        self.parser = parser
        self.times: dict[str, list[Times]] = {}

    def translate(self, batches: Sequence[Batch]) -> Events:
        """Returns the events in the order of their rows, items and verbs.

        Raises TracekitError TK213.
        """
        parts = [self._translate(batch, batches) for batch in batches]
        rows = np.concatenate([np.zeros(0, np.int64), *(part.rows for part in parts)])
        order = order_by(rows)
        if any(ITEM in part.columns for part in parts):
            order = order_by(rows, np.concatenate([part.column(ITEM).codes for part in parts]))
        positions = np.split(
            inverse_permutation(order), np.cumsum([len(part.rows) for part in parts])
        )
        columns = {}
        names = [name for part in parts for name in part.columns if name != ITEM]
        for name in dict.fromkeys(["process", "kind", *names]):
            own = [
                (at, part.columns[name])
                for at, part in zip(positions, parts, strict=False)
                if name in part.columns
            ]
            columns[name] = deduplicate(scatter(own, len(rows)))
        continues_line = np.diff(rows[order], prepend=-1) == 0
        for batch, at in zip(batches, positions, strict=False):
            continues_line[at] &= _has_one_timestamp(batch)
        return mark_same_line(Events(rows[order], columns), continues_line)

    def _translate(self, batch: Batch, batches: Sequence[Batch]) -> Events:
        size = len(batch.rows)
        constants = {"kind": "internal", ORIGIN: batch.line.at, **batch.clause.verb.constants}
        if "f" in constants:
            constants[WHOLE] = INSTANT if batch.clause.is_instant else "whole"
        if name := _name_event(batch, batches):
            constants["name"] = name
        columns = {name: Values.constant(value, size) for name, value in constants.items()}
        for field, values in batch.fields.items():
            columns |= self._read_field(batch, field, values)
        if self.description.outcome_names(batch.line, batch.clause):
            columns |= self._read_outcomes(batch, batches, columns)

        self._require_fields(batch, columns)
        has_end = "time_ns" in columns or {"start", "duration"} <= columns.keys()
        if self.line_times and not has_end:
            columns["time_ns"] = self._note_times(
                batch, "time_ns", self.line_times.take(batch.rows)
            )
        if constants.get(WHOLE) == "whole" and (meaning := self._explain_time(batch, columns)):
            columns[TIME_IS] = Values.constant(meaning.value, size)
            if meaning is TimeIs.START:
                columns["time_ns"] = columns.pop("start")

        # Its index and term identify an entry.
        if "entry_term" in columns and "smr.command" not in columns:
            columns["smr.command"] = columns["entry_term"].map(lambda term: f"{OF_TERM}{term}")
        if batch.clause.verb.has_entry:
            columns[HAS_ENTRY] = Values.constant(1, size)
        if {"commit.vote", "commit.decision"} & columns.keys():
            columns.setdefault("commit.txn", Values.constant("1", size))
        if not np.diff(batch.rows).all():
            columns[ITEM] = _as_values(np.arange(size))
        events = Events(batch.rows, columns)
        if self.description.has_range(batch.line, batch.clause):
            return (
                self._for_each_entry(batch, events) if HAS_ENTRY in columns else _as_batches(events)
            )
        has_several_peers = "peer" in columns and matching(columns["peer"].distinct, ",").any()
        if has_several_peers and constants["kind"] == "send":
            return events.for_each("peer")
        repeated = batch.clause.list_column
        if repeated == "peer" and has_several_peers:
            is_address = matching(batch.fields["peer"].distinct, HOST_AND_PORT).any()
            return events if is_address else events.for_each(repeated)
        if repeated == "dht.position" and matching(columns[repeated].distinct, r"[\s,\[{(]").any():
            positions = columns[repeated].map(_list_positions)
            return replace(events, columns=columns | {repeated: positions}).for_each(repeated)
        return events

    def _explain_time(self, batch: Batch, columns: Mapping[str, Values]) -> TimeIs | None:
        """Returns what the time of a whole call means, or None if it is surely the call's end."""
        description = self.description
        marked = description.times_of(batch.line, batch.clause)
        if description.has_transactions or "time" in marked:
            return None
        if "start" in columns:
            has_ends = any(len(description.times_of(*event)) > 1 for event in description.events)
            end = columns.get("time_ns", columns["start"])
            has_ends |= not np.array_equal(end.integers(), columns["start"].integers())
            return None if has_ends else TimeIs.START
        if "time_ns" not in columns:
            return None
        if "duration" in columns:
            return TimeIs.UNMARKED_WITH_DURATION
        # A line with a result was written after its call.
        has_result = batch.clause.name in READS or {"answer", OUTCOME_WORD} & columns.keys()
        return None if has_result else TimeIs.UNMARKED

    def _for_each_entry(self, batch: Batch, events: Events) -> Events:
        """Makes an event for each index of each range."""
        columns = dict(events.columns)
        sizes = columns.pop(SIZE).integers()
        advice = "write FIRST..LAST; in an empty range, FIRST is LAST+1"
        self._refuse(batch, "index", sizes < 0, "an ascending range", advice)
        is_too_long = np.cumsum(sizes - 1.0) > MAX_ENTRIES
        expected = f"within the limit of {MAX_ENTRIES:,} entries for all ranges together"
        self._refuse(batch, "index", is_too_long, expected, NARROW)

        line = np.repeat(np.arange(len(sizes)), sizes)
        following = np.cumsum(sizes)[line] - np.arange(len(line)) - 1
        index = columns["raft.log_from"].integers()[line] - following
        entries = select(Events(events.rows, columns), line)
        return replace(entries, columns={**entries.columns, "raft.log_from": _as_values(index)})

    def _read_outcomes(
        self, batch: Batch, batches: Sequence[Batch], columns: Mapping[str, Values]
    ) -> dict[str, Values]:
        """Returns the column of the outcomes' words, and those that they change."""
        labels = label_outcomes(batch, self.description, batches)
        if not labels.present.any():
            return {}
        if batch.clause.name == "grant":  # Only a success lets a client act as the holder.
            is_refused = labels.present & ~has_meaning(labels, Meaning.OK, Meaning.PRESUMED_OK)
            refusals = Values.constant("lock.refuse", len(labels)).only(is_refused)
            return {
                OUTCOME_WORD: with_meaning(labels, is_refused, Meaning.FAIL),
                "name": refusals.or_else(columns["name"]),
            }
        names = self.description.outcome_names(batch.line, batch.clause)
        if names == ["result"] and "answer" in columns:
            return {OUTCOME_WORD: labels, "answer": columns["answer"].only(~labels.present)}
        return {OUTCOME_WORD: labels}

    def _read_field(self, batch: Batch, field: str, values: Values) -> dict[str, Values]:
        column = self.description.column_of(batch.line, batch.clause, field)
        if column is None:
            is_of_other_verb = any(
                self.description.column_of(batch.line, one, field) for one in batch.line.clauses
            )
            return {} if is_of_other_verb else {own_column(field): values}
        if column == "outcome":
            return {}
        if column not in (*DATA, "smr.command", ENTRY_COMMAND, "raft.vote", "replica.value"):
            values = values.only(~values.among((NULL,) if column == "key" else (NULL, "")))
        if TIME_FIELD.fullmatch(field):
            return {column: self._read_times(batch, field, column, _without_brackets(values))}
        if field == "index" and self.description.has_range(batch.line, batch.clause):
            last, sizes = split_ranges(values)
            is_wrong = values.present & ~last.present
            self._refuse(batch, field, is_wrong, "a range of whole numbers", NARROW)
            return {column: last, SIZE: _as_values(sizes)}
        converted, expected = _convert(column, values, batch.clause.name)
        self._refuse(batch, field, values.present & ~converted.present, expected, NARROW)
        return {AS_WRITTEN.get(column, column): converted}

    def _read_times(self, batch: Batch, field: str, column: str, written: Values) -> Values:
        if not written.present.any():
            return written
        role, _, unit = field.partition("_")
        times = self.parser.parse(written, unit or None)
        advice = f"a number needs a unit: write {role}_s, {role}_ms, {role}_us or {role}_ns"
        advice += f"\nfor a spreadsheet's serial dates, write {role}_days"
        if role == "time":
            advice += "\na logical time is `lamport`; to leave a value out, write {}"
        is_read = times.ns.present if times else np.zeros(len(written), np.bool_)
        expected = "a time with a known unit"
        if times and "%" in times.unit:
            expected = f"a valid time in the format of the others, {times.unit}"
            advice = "correct the line, or put it in a file of its own"
        self._refuse(batch, field, written.present & ~is_read, expected, NARROW if unit else advice)
        assert times is not None, "some value was read"
        return self._note_times(batch, column, times)

    def _note_times(self, batch: Batch, column: str, times: Times) -> Values:
        self.times.setdefault(column, []).append(times)
        axes = {other.axis for name in ("time_ns", "start") for other in self.times.get(name, ())}
        if len(axes) > 1:
            summary = f"the events have times of different kinds: {listed(sorted(axes))}"
            advice = (
                "mark times of the same kind in every template, and write rare zones as offsets"
            )
            raise self.log.misfit(batch.rows[0], summary, batch.line.at, advice)
        return times.ns

    def _refuse(self, batch: Batch, field: str, is_wrong: Bool, expected: str, advice: str) -> None:
        if is_wrong.any():
            first = int(is_wrong.argmax())
            values = batch.fields[field]
            summary = (
                f'`{field}` is "{shorten(values.labels[values.codes[first]], 60)}", '
                f"which is not {expected}"
            )
            raise self.log.misfit(batch.rows[first], summary, batch.line.at, advice)

    def _require_fields(self, batch: Batch, columns: Mapping[str, Values]) -> None:
        """A column may be missing from a line, and a line may come before its header."""
        verb = batch.clause.verb
        targets = {
            "process": "process",
            **verb.fields,
            "lamport": "lamport",
            "vclock": AS_WRITTEN["vclock"],
        }
        needs = [
            *self.description.needs_of(batch.line, batch.clause),
            *(clock for clock in ("lamport", "vclock") if clock in batch.clause.settings),
        ]
        if batch.clause.name not in RESPONSES:
            needs += [
                field for field in batch.fields if targets.get(field) in ("process", *INSTANCES)
            ]
        for need in needs:
            fields = need.split("|")
            is_given = np.zeros(len(batch.rows), np.bool_)
            for column in {targets[field] for field in fields} & columns.keys():
                is_given |= columns[column].present
            if not is_given.all():
                summary = (
                    f"`{batch.clause.name}` needs the field `{fields[0]}`, which this line lacks"
                )
                raise self.log.lacking(
                    batch.rows[~is_given], summary, batch.line.at, how_to_give(fields[0])
                )


def _name_event(batch: Batch, batches: Sequence[Batch]) -> str:
    """Names an `event` by its template's words, if the checks of clocks must tell it from others."""
    stamped = {
        other.line.template
        for other in batches
        if other.clause.name == "event" and not other.fields.keys().isdisjoint(CLOCKS)
    }
    if batch.clause.name != "event" or batch.line.template not in stamped or len(stamped) < 2:
        return ""
    fixed_text = re.sub(r"\{[^{}]*\}|[\w.]+=", " ", batch.line.template)
    return " ".join(re.findall(r"\w+", fixed_text))


def _has_one_timestamp(batch: Batch) -> bool:
    """Whether all events of a line take their logical clocks from the same place in it."""
    settings = {
        tuple(str(clause.settings.get(clock)) for clock in CLOCKS) for clause in batch.line.clauses
    }
    has_items = not np.diff(batch.rows).all()
    is_in_template = not {*batch.line.placeholders, *batch.clause.settings}.isdisjoint(CLOCKS)
    return len(settings) == 1 and not (has_items and is_in_template)


def mark_same_line(events: Events, continues_line: Bool) -> Events:
    """Marks some more events as sharing the tick of the one before them, if there are clocks."""
    if events.columns.keys().isdisjoint(CLOCKS) or not continues_line.any():
        return events
    marks = Values.constant(1, len(events.rows)).only(continues_line)
    marks = marks.or_else(events.column(SAME_LINE))
    return replace(events, columns={**events.columns, SAME_LINE: deduplicate(marks)})


def select(events: Events, chosen: Int64) -> Events:
    """Returns some of the events, without the columns that none of them has."""
    columns = {
        name: values.take(chosen).without_unused() for name, values in events.columns.items()
    }
    kept = {
        name: values
        for name, values in columns.items()
        if name in ("process", "kind") or len(values.distinct)
    }
    return replace(events, rows=events.rows[chosen], columns=kept)


def _as_batches(events: Events) -> Events:
    """Completes the events that apply ranges, and drops those whose range is empty."""
    sizes = events.columns[SIZE].integers()
    commands = events.column("smr.command").or_else(Values.constant(UNNAMED, len(sizes)))
    columns = {**events.columns, "smr.command": commands, SIZE: _as_values(np.maximum(sizes, 0))}
    return select(Events(events.rows, columns), np.flatnonzero(sizes))


def _list_positions(text: str) -> str:
    """Returns the members of a list or a set, or the keys of a map, separated by blanks."""
    if ":" not in text:
        return re.sub(r"[(){};|]", " ", text)
    return " ".join(re.findall(r"""(?:^|[\s,{\[])["']?(-?\w+)["']?:""", text))


def _as_values(numbers: Int64) -> Values:
    return Values.of_numbers(pa.array(numbers), bulk=False)


def _convert(column: str, values: Values, verb: str) -> tuple[Values, str]:
    """Returns a column in its type, and what it expects. Values that do not fit become absent."""
    if column in DATA:
        is_nil = matching(values.distinct, PRINTED_NIL)
        if is_nil.any():
            values = with_strings(values, pc.if_else(is_nil, NULL, values.distinct))
        return values, "a value"
    if column in AS_WRITTEN:
        is_vector = concat(are_vectors(values.distinct), False)[values.codes]
        return values.only(is_vector), "a vector clock"
    if column == "raft.vote":
        return _without_brackets(values), "a name"
    if column in BALLOTS:
        return values.map(_as_ballot), "a whole number, or a round and a proposer such as 1.8"
    if column == ENTRY_TERM:
        return _convert("raft.term", values, verb)
    if column in ("process", *NAMES):
        names = _without_brackets(trim_names(values))
        return names.only(~names.among(("",))), "a name"
    if column == "f":
        return values.map(lambda word: word.lower().lstrip(":")), "a function"
    if column == "kind":
        kinds = values.map(lambda word: word.lower() if word.lower() in KINDS else None)
        return kinds, f"one of {', '.join(KINDS)}"
    if column == "snapshot.value" and verb == "in-flight":
        return values.map(_sum_of), "an amount or a list of amounts"
    if column.endswith("_ns") and (lengths := parse_times(values, "ns", None)):
        return lengths.ns, "a duration"

    wanted = type_of(column)
    if wanted in (Type.TEXTS, Type.VECTOR):
        values = values.map(channel_contents)
    elif wanted in (Type.INT, Type.NUMBER):
        values = _without_brackets(values)
        if matching(values.distinct, r"^0\d").any():
            values = with_strings(
                values, pc.replace_substring_regex(values.distinct, r"^0+(\d+)$", r"\1")
            )
    reader = ColumnReader(LogTable(np.arange(len(values)), pa.nulls(len(values)), {}), Rejects(""))
    expected = "a whole number" if wanted is Type.INT else f"of type {wanted}"
    if wanted is Type.NUMBER:
        expected = "a number"
    return reader.convert_type(Source(column, 0, ""), values), expected


def _as_ballot(text: str) -> str | None:
    if is_no_ballot(text):
        return str(parse_integer(text) or -1)
    if set(text).isdisjoint("._ ") and (whole := parse_integer(text)) is not None:
        return str(whole)  # In 1.0 and 1_250, the second part is a proposer.
    parts = split_ballot(text)
    if parts is None:
        return None
    number, proposer = parts
    return text if proposer else str(number)


def _without_brackets(values: Values) -> Values:
    if not matching(values.distinct, r"^[\[(<{]").any():
        return values
    return with_strings(
        values, pc.replace_substring_regex(values.distinct, r"^[\[(<{]\s*(.*?)\s*[\])>}]$", r"\1")
    )


def _sum_of(text: str) -> float | None:
    contents = channel_contents(text)
    channels = contents.values() if isinstance(contents, dict) else [contents]
    amounts = [parse_number(amount) for channel in channels for amount in channel]
    total = add_exactly(filter(None, amounts))
    return None if None in amounts or abs(total) >= 2**62 else total
