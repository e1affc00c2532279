"""Restates a draft of prose as ``--line`` options, if they give the same events from the files."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import islice
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import order_by
from tracekit.base.statements import Assumed, Statement
from tracekit.errors import TracekitError
from tracekit.inputs.assemble.linking import finish_run
from tracekit.inputs.find.process_names import name_files, rename_by_content
from tracekit.inputs.open.text import read_start
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.linking.names import resolve_names
from tracekit.inputs.read.drafts.gate.whole_run import doubt_choices
from tracekit.inputs.read.drafts.translation import implied_names, translate
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.recognize.choice import ByLines
from tracekit.inputs.whole.one_file import read_file
from tracekit.trace.columns import numbers_of
from tracekit.trace.provenance.accounts import ON_TEMPLATES, joint_uses
from tracekit.trace.provenance.guesses import PASS, guesses_among
from tracekit.trace.schema import Kind
from tracekit.trace.trace import LABEL, OUTCOME_WORD, TIME_IS, Trace

MAX_BYTES = 1 << 18
MAX_LINES = 30
"""Larger logs and longer drafts are not translated, since the test reads everything once more."""
MAX_DOUBTS = 3
PLACE = ("source", "line", "index", "time_ns")
"""The columns that an event has even if nothing of its line was understood."""
IDS = ("op", "message", "snapshot.id")
"""The columns in which it only matters which events have equal values."""


def with_guessed_lines(
    drafted: Mapping[Path, list[Trace]],
    mapping: MappingFile,
    logs: Sequence[Path],
    join: Callable[[list[Trace]], Trace],
) -> Mapping[Path, list[Trace]]:
    """Adds the draft's lines to the accounts of the files that it has read.

    logs: those files without wrappers.
    """
    data = read_if_small(logs)
    if data is None:
        return drafted
    names = rename_by_content(
        name_files(drafted), [file for file, traces in drafted.items() if traces]
    )
    for mark_time in (False, True):
        with suppress(TracekitError):
            lines = translate(mapping, data, mark_time=mark_time)
            if not 0 < len(lines) <= MAX_LINES:
                break
            choice = ByLines(tuple(lines), names)
            described = {file: read_file(file, [choice]) for file in drafted}
            run = finish_run(join(_flatten(described)))
            all_are_used = all(use.count for use in joint_uses(run.accounts))
            guessed = join(_flatten(drafted))
            if all_are_used and have_same_events(guessed, run):
                notes = _list_doubts(guessed)
                return {
                    file: _with_uses(traces, described[file], notes)
                    for file, traces in drafted.items()
                }
    return drafted


def _list_doubts(run: Trace) -> list[str]:
    """Says what keeps a draft from passing. Its lines do not carry that, and so they might pass."""
    doubts = [*run.run.unread]
    for guess in guesses_among(doubt_choices(run).inferred):
        others = (other for other in guess.alternatives if other.reverses == (PASS,))
        doubts += [other.evidence for other in others if "mapping" in guess.facts]
    shapes = (shape for account in run.accounts for shape in account.shapes)
    doubts += [f"{shape.place} was not understood" for shape in shapes if shape.fields]
    notes = (f"still in doubt with these templates: {one}" for one in dict.fromkeys(doubts))
    facts: dict[str, Any] = {ON_TEMPLATES: True}
    return [Statement(Assumed.READER, note, **facts) for note in islice(notes, MAX_DOUBTS)]


def read_if_small(logs: Sequence[Path]) -> bytes | None:
    """Returns the lines of all logs, or None if they are too many to translate."""
    parts = []
    room = MAX_BYTES
    for log in logs:
        text, is_all = read_start(log, room + 1)
        room -= len(text)
        if not is_all or room < 0:
            return None
        parts.append(text)
    return b"\n".join(parts)


def have_same_events(drafted: Trace, described: Trace) -> bool:
    """Whether two readings agree in every event that says more than that a process wrote a line."""
    if "vclock" in drafted and drafted.processes != described.processes:
        return False
    return _contents(drafted) == _contents(described)


def _contents(trace: Trace) -> dict[str, pa.Array]:
    """Returns the columns of the events that say something, by process and in the order of each."""
    columns = _in_one_spelling(trace)
    has_content = ~trace.is_kind(Kind.INTERNAL)
    for name in columns.keys() - PLACE:
        has_content |= numbers_of(columns[name].is_valid())
    columns["process"] = pa.array(trace.processes, pa.string()).take(trace.process)
    columns["kind"] = pa.array(trace.kind)
    rows = order_by(
        numbers_of(pc.rank(columns["process"], tiebreaker="dense")).astype(np.int64), trace.seq
    )
    rows = rows[has_content[rows]]
    columns = {name: column.take(rows) for name, column in columns.items() if name != "index"}
    for name in columns.keys() & IDS:
        columns[name] = columns[name].dictionary_encode().indices
    return {name: column for name, column in columns.items() if column.null_count < len(column)}


def _in_one_spelling(trace: Trace) -> dict[str, pa.Array]:
    """Returns a trace's columns without the meaningless differences between drafts and lines."""
    columns = {name: _decode(column.to_arrow()) for name, column in trace.columns.items()}
    columns.pop(OUTCOME_WORD, None)  # The kinds show what the words mean.
    columns.pop(LABEL, None)
    columns.pop(TIME_IS, None)
    if "name" in columns:
        is_implied = pc.is_in(columns["name"], pa.array(["", *implied_names()]))
        columns["name"] = pc.if_else(is_implied, None, columns["name"])
    if "vclock" in columns:  # Zeros at the end may be left out.
        texts = pc.binary_join(columns["vclock"].cast(pa.list_(pa.string())), " ")
        columns["vclock"] = pc.replace_substring_regex(texts, "( 0)+$", "")
    if {"f", "op", "value"} <= columns.keys():  # The response to a write may repeat its value.
        is_write = numbers_of(pc.equal(columns["f"], "write").fill_null(False))
        columns["value"] = pc.if_else(
            is_write & ~trace.is_kind(Kind.INVOKE), None, columns["value"]
        )
    if "raft.vote" in columns:  # A vote for 1 is a vote for "Node 1".
        votes = Values.of_texts(columns["raft.vote"].cast(pa.string()))
        resolved = resolve_names(votes.labels, trace.processes)
        columns["raft.vote"] = votes.map(lambda name: resolved.get(name, name)).texts()
    return columns


def _decode(column: pa.Array) -> pa.Array:
    return column.dictionary_decode() if pa.types.is_dictionary(column.type) else column


def _flatten(files: Mapping[Path, list[Trace]]) -> list[Trace]:
    return [log for traces in files.values() for log in traces]


def _with_uses(drafted: list[Trace], described: list[Trace], notes: list[str]) -> list[Trace]:
    """Puts the uses of the templates in a file into the first of its accounts.

    An idle process has none.
    """
    if not drafted:
        return drafted
    first, *others = drafted
    uses = joint_uses(account for log in described for account in log.accounts)
    account = replace(
        first.accounts[0], templates=tuple(uses), notes=(*notes, *first.accounts[0].notes)
    )
    return [replace(first, accounts=(account, *first.accounts[1:])), *others]
