"""Accounts for a mapped log's rows: which became events, and which were not understood."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from itertools import groupby
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat, mask_of
from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.open.text import first_line
from tracekit.inputs.parse.lines import joined_lines
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.ledger import Ledger, Messages, sample
from tracekit.inputs.read.accounts.rejects import Clues
from tracekit.inputs.read.language.mapping import LIBRARY, MappingFile, Source
from tracekit.inputs.read.language.message_templates import MEANING, UNFITTED
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.inputs.read.mappings.rows.table import skip_rows
from tracekit.inputs.read.mappings.unused_values import Comparisons
from tracekit.inputs.read.tables.dialect import BROKEN_JSON
from tracekit.inputs.read.tables.table import LogTable
from tracekit.trace.building.assemble import NO_PROCESS, UNKNOWN_KIND
from tracekit.trace.columns import numbers_of
from tracekit.trace.schema import KINDS
from tracekit.trace.trace import IGNORED, Trace
lazy from tracekit.base.spelling import split_words
lazy from tracekit.english.lists import WORDS
lazy from tracekit.inputs.read.accounts.leftovers import fields_with_signs

ApplySources = Callable[[LogTable, Sequence[Source]], Mapping[str, Values]]

CONTENT = ("f", "key", "value", "argument", "answer", "duration", "message", "lamport", "vclock")
"""Apart from the fields of domains, the targets that make a row more than a line with a time and a
writer."""
NO_CALL = "the row has no operation name (f)"


def close_account(trace: Trace, table: LogTable, mapping: MappingFile, ledger: Ledger) -> Trace:
    """Adds the account of a mapped log to its trace.

    Unmatched values are noted if the user wrote the mapping.
    """
    suspect = BROKEN_JSON if mapping.layout.kind == "jsonl" else ""
    # the user has no mapping to add to
    is_fixed = mapping.servers is not None and mapping.path.parent == LIBRARY
    dismissed = None if is_fixed else mapping.harmless
    trace = ledger.close(trace, Clues(suspect=suspect, by_words=True, dismissed=dismissed), rows=())
    if notes := [f"corrected: {line}" for line in mapping.layout.corrections]:
        trace = replace(trace, accounts=tuple(one.with_notes(notes) for one in trace.accounts))
    is_users = not mapping.drafted and mapping.path.parent != LIBRARY
    return Comparisons(table.comparisons).add_notes(trace, ledger.reader) if is_users else trace


def require_events(path: Path, mapping: MappingFile, table: LogTable, data: bytes) -> None:
    """Raises TracekitError TK201 if a draft finds no event in a log.

    One with nothing but chatter may be skipped.
    """
    calls = [name for source in mapping.sources if source.target == "f" for name in source.paths]
    if len(table) and (
        not calls or mapping.selects_rows or any(table.column(name).present.any() for name in calls)
    ):
        return

    if calls:
        verbs = {word for words in WORDS["calls"].values() for word in words.split()}
    else:
        verbs = set()
    ledger = Ledger("", "", data if table.has_lines else joined_lines(table.texts))
    for rule in mapping.layout.filters:
        if rule.expression is not None and not rule.keep:
            ledger.ignore(np.flatnonzero(rule.expression.found_in(ledger.texts)) + 1)

    account, _ = ledger.settle(Clues(by_words=True))
    suspect = next(
        (s for s in account.shapes if s.fields or verbs.intersection(split_words(s.example))), None
    )
    raise TracekitError(
        "TK201",
        "the guessed mapping matches no line of the file"
        if suspect
        else "no line of the file looks like an event",
        at=str(path),
        found=suspect.example if suspect else first_line(data),
        help="run convert --infer on this file alone, and give --from once for each mapping",
        kind=None if suspect else ErrorKind.ALL_IGNORED,
    )


def only_calls(
    columns: dict[str, Values],
    table: LogTable,
    to_events: Callable[[dict[str, Values], LogTable], Events],
) -> Events:
    """Makes events of the rows that name an operation, and leaves out the others."""
    is_call = columns["f"].present
    if is_call.all() or not is_call.any():
        return to_events(columns, table)
    rows = np.flatnonzero(is_call)
    events = to_events(
        {name: values.only(is_call).take(rows) for name, values in columns.items()},
        table.take(rows),
    )
    return replace(events, rows=rows[events.rows])


def keep_understood(
    events: Events, table: LogTable, mapping: MappingFile, ledger: Ledger, apply: ApplySources
) -> Events:
    """Returns the events that belong in the trace, and enters every row in the ledger. O(rows)."""
    columns = events.columns
    size = len(table)
    named = columns["process"].present & ~columns["process"].among(("",))
    valid = named & columns["kind"].among(KINDS)
    content = valid & with_content(columns)
    if content.all() and UNFITTED not in table.columns and mask_of(events.rows, size).all():
        ledger.use(table.lines)
        return events
    if UNFITTED in table.columns:
        unfitted = table.columns[UNFITTED].present
    else:
        unfitted = np.zeros(size, np.bool_)

    has_event = mask_of(events.rows[valid], size)
    has_content = mask_of(events.rows[content], size)
    if any(source.target == "transaction" for source in mapping.operation):
        sources_of_f = [source for source in mapping.operation if source.target == "f"]
        has_event |= apply(table, sources_of_f)["f"].present
        has_content |= has_event

    # such an event says only that its process wrote something
    blank = has_event & unfitted & ~has_content
    ledger.use(table.lines[has_event & ~blank])
    _judge(blank, table, mapping, ledger, None)
    if not has_event.all():
        reasons = np.full(size, 2 if mapping.operation else 1)
        reasons[events.rows[~named]] = 0
        _enter_unused(np.flatnonzero(~has_event), reasons, table, mapping, ledger, apply)
    if has_content.any():
        is_vague = has_event & ~blank & (unfitted | ~has_content)
        if not mapping.drafted and mapping.path.parent != LIBRARY:
            is_vague &= ~_find_irrelevant(table, mapping)
        _enter_vague(is_vague, events, table, mapping, ledger)
    if valid.all():
        return events
    rows = np.flatnonzero(valid)
    columns = {name: values.only(valid).take(rows) for name, values in columns.items()}
    return replace(events, rows=events.rows[rows], columns=columns)


def _is_content(target: str) -> bool:
    return target in CONTENT or "." in target


def with_content(columns: Mapping[str, Values]) -> Bool:
    """Returns which events say more than that their process wrote a line."""
    content = ~columns["kind"].among(("internal",))
    for target, values in columns.items():
        if content.all():
            break
        if _is_content(target):
            content |= values.present
        elif target == "name" and values.is_text:
            ours = numbers_of(pc.match_substring_regex(values.distinct, r"^[a-z_]+\.[a-z_]+$"))
            content |= concat(ours, False)[values.codes]
    return content


def _find_irrelevant(table: LogTable, mapping: MappingFile) -> Bool:
    """Returns the rows whose message fits a template with an empty meaning."""
    unfitted, meaning = (
        table.columns.get(name, Values.absent(len(table))).present for name in (UNFITTED, MEANING)
    )
    has_message = np.zeros(len(table), np.bool_)
    for name in mapping.layout.templates:
        has_message |= table.column(name).present
    return has_message & ~unfitted & ~meaning


def _enter_unused(
    rows: Int64,
    reasons: Int64,
    table: LogTable,
    mapping: MappingFile,
    ledger: Ledger,
    apply: ApplySources,
) -> None:
    """Enters the rows without an event.

    One that has a meaning, or a value that a check reads, is unreadable.
    """
    part = table.take(rows)
    meaning = part.columns.get(MEANING, Values.absent(len(rows))).present
    own = [
        source
        for source in mapping.sources
        if _is_content(source.target) and _reads_own_value(source)
    ]

    # its author chose these columns, so an unknown word in them is an unknown event
    if not mapping.drafted:
        verbs = [
            source
            for source in mapping.sources
            if source.target in ("kind", "f") and _reads_own_value(source)
        ]
        own += [replace(source, values=None) for source in verbs]

    by_table = (list(alike) for _, alike in groupby(own, key=lambda source: source.only))
    given = [values.present for sources in by_table for values in apply(part, sources).values()]
    substantial = np.any([meaning, *given], axis=0)
    ignored = _find_irrelevant(part, mapping)
    rest = ~ignored & ~ledger.is_skipped(part.lines)
    skip_rows(part, ignored, ledger, IGNORED)
    for code, reason in enumerate((NO_PROCESS, UNKNOWN_KIND, NO_CALL)):
        skip_rows(part, rest & (reasons[rows] == code), ledger, reason)
    doubtful = rows[~ignored & ~substantial]
    ledger.doubt(table.lines[doubtful])
    _judge(mask_of(doubtful, len(table)), table, mapping, ledger, None)


def _reads_own_value(source: Source) -> bool:
    """Whether a source has a value only in the rows that give one."""
    return (
        source.constant is None
        and source.absent is None
        and source.default is None
        and not source.carry
    )


def _enter_vague(
    vague: Bool, events: Events, table: LogTable, mapping: MappingFile, ledger: Ledger
) -> None:
    """Enters the rows that gave an event although their message was not understood.

    They may say more than that.
    """
    if not vague.any():
        return
    columns = events.columns
    recorded = {name: columns[name].present for name in fields_with_signs() if name in columns}
    if "name" in columns:  # the name says what happened to a lock, or in a snapshot
        for name in ("lock.name", "snapshot.id"):
            ours = [
                text
                for text in columns["name"].labels
                if text.startswith(name.partition(".")[0] + ".")
            ]
            recorded |= {name: columns["name"].among(ours)} if ours else {}

    for name, present in recorded.items():
        if present.any():
            _judge(
                vague & ~mask_of(events.rows[present], len(table)),
                table,
                mapping,
                ledger,
                (name,),
            )


def _judge(
    chosen: Bool,
    table: LogTable,
    mapping: MappingFile,
    ledger: Ledger,
    lacking: Sequence[str] | None,
) -> None:
    """Has rows judged by their messages if templates exist for those, and otherwise as a whole."""
    unfitted = table.columns.get(UNFITTED, Values.absent(len(table)))
    rows = np.flatnonzero(chosen & unfitted.present)
    if len(rows):
        messages = table.column(list(mapping.layout.templates)[-1])
        understood = np.flatnonzero(table.column(MEANING).present & messages.present)
        models = messages.take(sample(understood)).texts()
        ledger.messages.append(
            Messages(table.lines[rows], unfitted.take(rows).texts(), models, lacking)
        )
    rows = np.flatnonzero(chosen & ~unfitted.present)
    if len(rows):
        ledger.messages.append(
            Messages(table.lines[rows], table.texts_at(rows), pa.array([], pa.string()), lacking)
        )
