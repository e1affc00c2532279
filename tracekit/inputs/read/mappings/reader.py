"""Applies a mapping to a JSON Lines, CSV or text log."""

import json
import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from functools import partial, reduce
from pathlib import Path

import numpy as np
import pyarrow as pa

from tracekit.errors import ErrorKind, TracekitError, nearest
from tracekit.inputs.open.text import first_line, read_text
from tracekit.inputs.parse.columns import collector_paused
from tracekit.inputs.parse.runners.headers import Header, strip_headers
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.ledger import USED, Ledger
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.inputs.read.format import wrong_format
from tracekit.inputs.read.language.mapping import MARK, UNSAVED, MappingFile, Source, at
from tracekit.inputs.read.language.mapping_parser import load_mapping
from tracekit.inputs.read.mappings.account import (
    close_account,
    keep_understood,
    only_calls,
    require_events,
)
from tracekit.inputs.read.mappings.documented_names import is_documented
from tracekit.inputs.read.mappings.events.building import build_trace
from tracekit.inputs.read.mappings.events.channels import LISTED, complete_channels
from tracekit.inputs.read.mappings.events.column_reader import (
    TIME_TARGETS,
    VALUE_TARGETS,
    ColumnReader,
    type_of,
)
from tracekit.inputs.read.mappings.events.from_rows import Events, operations_as_events
from tracekit.inputs.read.mappings.events.timing import Timeline, settle_drafted_dates
from tracekit.inputs.read.mappings.guessing import Guesses
from tracekit.inputs.read.mappings.rows.table import PAIRS, read_table, without_garbled
from tracekit.inputs.read.tables.table import LogTable, Needs
from tracekit.trace.provenance.marks import PROPOSED
from tracekit.trace.provenance.proposals import Proposal, name_mapping
from tracekit.trace.schema import KINDS, Type
from tracekit.trace.trace import SkipKind, Trace, skip_kind
from tracekit.vocabulary.paxos import BALLOTS
lazy from tracekit.inputs.read.mappings.events.separate_tests import separate_tests
lazy from tracekit.inputs.read.mappings.servers import Servers
lazy from tracekit.inputs.read.mappings.span_rows import with_span_rows

SHOWN = 6
WANTED = {
    "jsonl": "one JSON object per line",
    "csv": "a header and rows",
    "text": "lines that the pattern matches",
}


def read_mapped(path: Path, mapping_path: Path) -> list[Trace]:
    """Reads the file's execution with a mapping.

    A row without a process or a kind is skipped. So is a single value that has the wrong type or no
    translation.

    Raises
    ------
    TracekitError: TK201 if no line is a row, TK203 or TK204 if the mapping is wrong or does not fit
        the file.
    """
    return [read_with(path, load_mapping(mapping_path))]


def read_with(
    path: Path,
    mapping: MappingFile,
    data: bytes | pa.Table | None = None,
    scope: ChunkScope | None = None,
) -> Trace:
    """Does what `read_mapped` does with a loaded mapping.

    `data`, as clean text or a table, can replace the file's contents.
    """
    if mapping.layout.kind == "spans":
        return read_spans_with([path], mapping)
    with collector_paused():
        if data is None:
            layout = mapping.layout
            data = read_text(path, layout.encoding, keep_escapes=layout.keeps_escapes)
        plain = data if isinstance(data, bytes) else b""
        plain, test_headers = strip_headers(plain) if mapping.tests else (plain, [])
        rejects = Ledger(
            path.name, "drafted" if mapping.drafted else mapping.name, plain, scope=scope
        )
        table = read_table(
            plain if isinstance(data, bytes) else data,
            mapping.layout,
            path,
            _needs(mapping),
            rejects,
        )
        guesses = Guesses(mapping, partial(read_with, path, data=data), scope)
        if rejects.places is not None:
            guesses.scope.require_whole(
                "JSON that is not one object per line", "write one object per line"
            )
        if mapping.layout.kind == "csv" and guesses.scope.is_chunked and len(table):
            headers = np.flatnonzero(rejects.status[: table.lines[0]] == USED) + 1
            guesses.scope.keep += headers[:1].tolist()
        if mapping.servers is not None:
            table = Servers(table, path, rejects, guesses).assign(mapped_columns)
        if not len(table) and set(map(skip_kind, rejects.counts)) == {SkipKind.IGNORED}:
            rejects.refuse_undecoded(path)
            raise TracekitError(
                "TK201",
                "the mapping ignores every line of the file",
                at=str(path),
                kind=ErrorKind.ALL_IGNORED,
                help="check the mapping's `ignore` and `only`",
            )
        if mapping.drafted:
            require_events(path, mapping, table, plain)
            table = without_garbled(table, rejects)
        if not len(table):
            raise wrong_format(
                path, mapping.layout.kind, first_line(plain), WANTED[mapping.layout.kind]
            )
        trace = close_account(
            _apply(path, guesses, table, rejects, test_headers), table, mapping, rejects
        )
    if mapping.path != UNSAVED:
        return trace
    # One chunk with other names makes a proposal of all that follow.
    memory = guesses.scope.memory
    was_documented = memory.get("is_documented", guesses.scope.is_start)
    memory["is_documented"] = was_documented and is_documented(mapping, table)
    return trace if memory["is_documented"] else _as_proposed(trace, mapping, path)


def _as_proposed(trace: Trace, draft: MappingFile, path: Path) -> Trace:
    """Marks a log as read with a guess, which gives no verdict until the user accepts it."""
    proposal = Proposal(name=name_mapping(path), text=draft.text)
    accounts = tuple(replace(account, proposal=proposal) for account in trace.accounts)
    return replace(trace, run=trace.run.with_mark(PROPOSED), accounts=accounts)


def _needs(mapping: MappingFile) -> Needs:
    paths = [path for source in mapping.sources for path in source.paths]
    verbatim = {path for source in mapping.sources if _is_data(source) for path in source.paths}
    verbatim |= {path for one in mapping.sources if one.target in BALLOTS for path in one.paths}
    return Needs(paths, _bulk_columns(mapping), verbatim, _list_columns(mapping))


def _is_data(source: Source) -> bool:
    """Whether a source has what the system stored, not a word or number describing the event."""
    return source.target in (*VALUE_TARGETS, "key") or source.target.endswith(("value", ".command"))


def _bulk_columns(mapping: MappingFile) -> set[str]:
    """Returns the columns that are only parsed as times, or cut up by templates or into pairs."""
    times = {
        path for source in mapping.sources if source.target in TIME_TARGETS for path in source.paths
    }
    others = {
        path
        for source in mapping.sources
        if source.target not in TIME_TARGETS
        for path in source.paths
    }
    return set() if mapping.servers else {*times, *mapping.layout.templates, PAIRS} - others


def _list_columns(mapping: MappingFile) -> set[str]:
    """Returns the columns that only give fields their lists, or only need to be filled."""
    lists = set()
    others = {*mapping.layout.templates, *(rule.column for rule in mapping.layout.filters)}
    for source in mapping.sources:
        own = {path for path in source.when if source.when[path] == ("*",)} - set(source.columns)
        own |= set(source.columns) if _takes_lists(source) else set()
        lists |= own
        others |= set(source.paths) - own
    return set() if mapping.servers else lists - others


def _takes_lists(source: Source) -> bool:
    """Whether a source gives a field the lists or clocks of a column, just as they are."""
    is_list = type_of(source.target) in (Type.VECTOR, Type.TEXTS) and source.target != LISTED
    return is_list and not (source.pattern or source.values or source.carry or source.each)


def read_spans_with(paths: Sequence[Path], mapping: MappingFile) -> Trace:
    """Reads files with a ``[spans]`` mapping.

    They are merged first, since any of them may have the writes.
    """
    path = paths[0] if len(paths) == 1 else Path(", ".join(path.name for path in paths))
    guesses = Guesses(mapping, partial(read_spans_with, paths))
    with collector_paused():
        trace = with_span_rows(
            paths, mapping, lambda table, ledger: _apply(path, guesses, table, ledger)
        )
    assumed = ["the files record one run (if not, use --separate)"] if len(paths) > 1 else []
    return replace(trace, inferred=(*trace.inferred, *assumed))


def _apply(
    path: Path, guesses: Guesses, table: LogTable, rejects: Ledger, headers: Sequence[Header] = ()
) -> Trace:
    mapping = guesses.mapping
    for source in mapping.sources:
        _require(path, mapping, source, table, guesses.scope)
    guesses.add_choices_of_draft()
    if mapping.path == UNSAVED:
        settle_drafted_dates(table, guesses)
    reader = ColumnReader(table, rejects, guesses)
    tables = [
        reader.calls_or_events(sources)
        for sources in (*mapping.events, mapping.operation)
        if sources
    ]
    timeline = Timeline(tables, reader.zones, rejects.line_of(table.lines), guesses)
    timeline.settle(table.texts_at, reader.shortened_time)
    events = [
        _events(columns, sources, alone=len(mapping.events) == 1 and not sources[0].only)
        for columns, sources in zip(tables, mapping.events, strict=False)
    ]
    if events and not mapping.selects_rows and not any(event.has_kinds for event in events):
        raise _no_kinds(path, mapping, table)

    if mapping.operation:
        call_columns = tables[-1]
        may_be_absent = events and mapping.operation[0].only
        if not may_be_absent or call_columns["f"].present.any():
            call_events = only_calls(
                call_columns,
                table,
                lambda columns, calls: operations_as_events(
                    columns, reader.resolutions, calls, rejects, guesses
                ),
            )
            events.append(call_events)

    every = keep_understood(reduce(Events.merge, events), table, mapping, rejects, mapped_columns)
    every = complete_channels(every, mapping)
    if mapping.tests:
        every = separate_tests(every, rejects.line_of(table.lines[every.rows]), headers, guesses)

    return build_trace(
        path,
        guesses,
        reader,
        every.by_time() if len(events) > 1 and not mapping.one_recorder else every,
    )


def _events(columns: dict[str, Values], sources: Sequence[Source], *, alone: bool) -> Events:
    """Returns the events of an [event] table.

    Unless it is `alone`, rows without a process or kind are omitted.
    """
    events = Events(np.arange(len(columns["kind"])), columns)
    if not alone:
        events = events.take(np.flatnonzero(columns["process"].present & columns["kind"].present))
    return reduce(Events.for_each, [source.target for source in sources if source.each], events)


def mapped_columns(table: LogTable, sources: Sequence[Source]) -> dict[str, Values]:
    """Applies sources to a table, and returns the resulting columns by target."""
    if not sources or not sources[0].only:
        return ColumnReader(table, Rejects("")).columns(sources)
    rows = table.matching(sources[0].only)
    columns = ColumnReader(table.select(rows), Rejects("")).columns(sources)
    return {target: values.spread(rows) for target, values in columns.items()}


def _require(
    path: Path, mapping: MappingFile, source: Source, table: LogTable, scope: ChunkScope
) -> None:
    """Raises TracekitError TK204 if the log lacks a column that the mapping requires."""
    seen = scope.memory.setdefault("columns", [])
    for name in source.paths:
        if source.optional or name in mapping.layout.slots or name in (MARK, *seen):
            continue
        if table.column(name).present.any() or name in table.names():
            seen.append(name)
            continue
        if not scope.is_last:
            scope.missing.append(name)
            continue
        near = nearest(re.split(r"[.\[]", name)[0], table.names())
        raise TracekitError(
            "TK204",
            f"the mapping takes `{source.target}` from a column that no row has",
            at=at(mapping.path, source.line, source.text),
            found=f"{path.name} has {', '.join(table.names())}"[:400],
            want=name,
            near=near[:1],
            help="if the column may be absent, add optional = true",
        )


HINTS = {
    "send": ("send", "sent", "_out"),
    "receive": ("recv", "receive", "deliver", "_in"),
    "ok": ("ok", "success"),
    "invoke": ("invoke", "request"),
    "crash": ("crash",),
    "restart": ("restart",),
}
"""Substrings that suggest a kind."""


def _no_kinds(path: Path, mapping: MappingFile, table: LogTable) -> TracekitError:
    """Returns the error for a log in which no row has a kind.

    It names the column's values and a better candidate.
    """
    source = next(source for source in mapping.sources if source.target == "kind")
    name = next(source.paths, "")
    held = count_values(table.column(name)) if name else Counter([str(source.constant)])
    shown = ", ".join(f"{value} {count:,}" for value, count in held.most_common(SHOWN))
    return TracekitError(
        "TK204",
        f"the mapping takes `kind` from a {'column' if name else 'constant'} that holds no event "
        "kinds",
        at=at(mapping.path, source.line, source.text),
        found=f'{path.name}, "{name}" in {len(table):,} rows: {shown}; 0 rows fit',
        want=" ".join(KINDS),
        help=_suggest_kind_column(table, name),
    )


def count_values(values: Values) -> Counter[str]:
    """Counts how often each value occurs."""
    counts = np.bincount(values.codes[values.present], minlength=len(values.labels))
    totals: Counter[str] = Counter()
    for text, number in zip(values.labels, counts.tolist(), strict=True):
        totals[text] += number
    return totals


def _suggest_kind_column(table: LogTable, name: str) -> str | None:
    """Suggests the column whose values look most like kinds."""
    best = ""
    most = 0
    held = Counter[str]()
    for key in table.names():
        values = table.column(key)
        if key != name and len(values.distinct) <= 50:
            words = count_values(values)
        else:
            words = Counter[str]()
        hits = sum(number for word, number in words.items() if kind_like(word))
        if hits > most:
            best = key
            most = hits
            held = words

    if not best:
        return None
    common = held.most_common(SHOWN)
    fits = ", ".join(
        f'{json.dumps(word)} = "{kind_like(word)}"' for word, _ in common if kind_like(word)
    )
    return (
        f'did you mean the column "{best}"? Its values are '
        + ", ".join(f"{word} ({number:,})" for word, number in common)
        + f'. If so, write\nkind = {{ column = "{best}", values = {{ {fits} }} }}'
    )


def kind_like(word: str) -> str | None:
    """Returns the kind that a word in a log may stand for."""
    return next(
        (kind for kind, parts in HINTS.items() if any(part in word.lower() for part in parts)), None
    )
