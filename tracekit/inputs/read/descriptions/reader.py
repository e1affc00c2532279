"""Reads one file with the lines of a mapping."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np
import pyarrow.compute as pc

from tracekit.base.arrays import Int64, order_by
from tracekit.base.statements import Assumed
from tracekit.inputs.open.encodings import may_be_undecoded
from tracekit.inputs.open.text import read_text
from tracekit.inputs.parse.columns import collector_paused
from tracekit.inputs.parse.json.documents import at_first_lines, is_indented
from tracekit.inputs.parse.json.steps import first_names
from tracekit.inputs.parse.lines import split_lines
from tracekit.inputs.parse.times.looks import COLUMNS
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.inputs.read.descriptions.account import Accountant
from tracekit.inputs.read.descriptions.columns import Columns
from tracekit.inputs.read.descriptions.events import Translator, select
from tracekit.inputs.read.descriptions.fields import Fields
from tracekit.inputs.read.descriptions.log import Log
from tracekit.inputs.read.descriptions.matching import Matcher, Matches
from tracekit.inputs.read.descriptions.times import doubt_zone_names, find_line_times
from tracekit.inputs.read.descriptions.traces import build_run
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import COUNTER
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.inputs.read.mappings.guessing import Guesses
from tracekit.inputs.read.mappings.rows.table import without_extensions
from tracekit.trace.accounts import DRAFTED
from tracekit.trace.columns import matching, numbers_of
from tracekit.trace.guesses import PASS, Alternative, Guess
from tracekit.trace.trace import Trace

Read = Callable[[MappingFile], list[Trace]]


def read_described(
    path: Path,
    mapping: MappingFile,
    data: bytes | None = None,
    scope: ChunkScope | None = None,
    *,
    writers: Values | None = None,
) -> list[Trace]:
    """Returns an unlinked trace for each run in a file, or a single one without events.

    data: clean text that replaces the file's contents.
    writers: the container or host of each line, if the file has several.

    Raises
    ------
    TracekitError: TK213 if a line contradicts its meaning.
    """
    scope = scope or ChunkScope()
    if data is None:
        data = read_text(path, mapping.layout.encoding)
    if writers is None and _uses_columns_of_documents(mapping, data):
        scope.require_whole("JSON that is not one object per line", "write one object per line")
        data = at_first_lines(data, first_names(_column_names(mapping)), path.name)
    log = _split(path, data, mapping, scope, writers)
    ledger = Ledger(path.name, DRAFTED if mapping.drafted else mapping.name, data, scope=scope)
    with collector_paused():
        return _read(
            path, log, ledger, mapping, partial(read_described, path, data=data, writers=writers)
        )


def _read(path: Path, log: Log, ledger: Ledger, mapping: MappingFile, reread: Read) -> list[Trace]:
    description = Description(mapping.lines)
    references = [
        name for line in mapping.lines for clause in line.clauses for name in clause.references
    ]
    columns = Columns(log, dict.fromkeys([*references, *COLUMNS]))
    matcher = Matcher(log, description, is_drafted=mapping.drafted)
    if columns.table is not None:
        matcher.is_free[columns.header] = False
    matches = matcher.match_all()
    if columns.header == 0:
        matcher.is_free[0] = False
    is_near, mistyped = matcher.near_matches()
    ledger.undecoded = np.empty(0, np.int64)
    if may_be_undecoded(ledger.data):
        ledger.undecoded = log.numbers[matcher.find_undecoded(matcher.is_free & ~is_near)] - 1

    fields = Fields(log, description, matches, columns)
    batches = list(fields.batches(matches))
    translator = Translator(
        log, description, find_line_times(columns, matches, batches, mapping.zone), mapping.zone
    )
    events = translator.translate(batches)
    if not mapping.drafted:  # This names the value that is not a number.
        Translator(log, description, None, mapping.zone).translate(list(fields.batches(mistyped)))

    traces = []
    doubts_of_zones = list(doubt_zone_names(log, translator.line_times))
    for position, (number, own) in enumerate(split_runs(events, fields.runs)):
        guesses = Guesses(mapping, partial(_read_one, reread, position), log.scope)
        guesses.made += _doubt_short_commands(log, matches, guesses)
        guesses.made += doubts_of_zones
        traces.append(build_run(path, own, translator, guesses, number))
    last = Accountant(log, ledger, matches, matcher.is_free, is_near).close(
        traces.pop(), mapping, batches
    )
    return [
        *(replace(trace, accounts=last.accounts, set_aside=last.set_aside) for trace in traces),
        last,
    ]


def _read_one(read: Read, position: int, mapping: MappingFile) -> Trace:
    traces = read(replace(mapping, events=()))
    return traces[min(position, len(traces) - 1)]


def _column_names(mapping: MappingFile) -> set[str]:
    references = {
        name for line in mapping.lines for clause in line.clauses for name in clause.references
    }
    return references - {COUNTER, *(name for line in mapping.lines for name in line.placeholders)}


def _uses_columns_of_documents(mapping: MappingFile, data: bytes) -> bool:
    """Whether the log starts like JSON with a line per key, and the lines describe its objects."""
    return (
        is_indented(data)
        and bool(_column_names(mapping))
        and all(line.height == 1 for line in mapping.lines)
    )


def _split(
    path: Path, data: bytes, mapping: MappingFile, scope: ChunkScope, writers: Values | None
) -> Log:
    numbers, texts = split_lines(data)
    is_blank = numbers_of(pc.ascii_is_space(texts))
    if is_blank.any():
        numbers = numbers[~is_blank]
        texts = texts.filter(~is_blank)
    if writers is not None:
        return Log(
            path.name, numbers, texts, writers.take(np.minimum(numbers, len(writers)) - 1), scope
        )
    name = mapping.layout.file_names.get(str(path)) or mapping.layout.file_names.get(path.name)
    return Log(
        path.name,
        numbers,
        texts,
        Values.constant(name or without_extensions(path), len(numbers)),
        scope,
    )


def split_runs(events: Events, runs: Int64) -> Iterator[tuple[int, Events]]:
    """Yields the number and the events of each run.

    runs: the number of each row's run.
    """
    numbers = runs[events.rows]
    if not numbers.any():
        yield 0, events
        return
    order = order_by(numbers)
    for chosen in np.split(order, np.flatnonzero(np.diff(numbers[order])) + 1):
        yield int(numbers[chosen[0]]), select(events, chosen)


def _doubt_short_commands(
    log: Log, matches: Sequence[Matches], guesses: Guesses
) -> Iterator[Guess]:
    """A final ``{command}`` takes only "set" from "set x=1". Such commands always agree."""
    mapping = guesses.mapping
    for some in matches:
        last = re.search(
            r"\{(command|value|digest|\w+\.(?:command|value|digest))\}$", some.line.template
        )
        if (
            last is None
            or not len(some.rows)
            or not any(clause.verb.compares for clause in some.line.clauses)
        ):
            continue
        are_words = not matching(some.values[last[1]].distinct, r"[^\pL_-]").any()
        goes_on = matching(
            some.behind, r"^[=(\[{]|^[:,]? *[\w(\[{\x22']" if are_words else r"^[=(\[{]"
        )
        if not goes_on.any():
            continue
        longer = replace(some.line, template=f"{some.line.template[:-1]}...}}")
        lines = tuple(longer if line is some.line else line for line in mapping.lines)
        evidence = f"more text follows it in {log.place(some.rows[goes_on.argmax()])}"
        reread = partial(guesses.read, replace(mapping, lines=lines))
        other = Alternative(
            "it is the rest of the line",
            evidence,
            f"write {{{last[1]}...}}",
            reread,
            reverses=(PASS,),
        )
        yield Guess(
            Assumed.READER,
            f"{last[0]} is one word",
            "as written",
            "end the template with ...",
            [other],
        )
