"""Decides whether a draft is to read a file that was not, or only partly, understood.

Anyone's table may have columns named `process` and `kind`. Read as a trace, its ``recv`` rows would
be skipped and its ``vector_clock`` would go unchecked. A trace with a damaged row, however, must
stay a trace, so that the damage shows. A table that also has our `seq` and only our kinds is ours:
a draft may add fields to it, but never replaces it.
"""

import re
from collections.abc import Sequence
from pathlib import Path

from tracekit.base.arrays import unique
from tracekit.base.spelling import is_near_miss
from tracekit.base.statements import Key, has_key
from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.open.text import head_of
from tracekit.inputs.recognize.choice import NATIVE
from tracekit.inputs.recognize.detection import GENERIC
from tracekit.trace.building.assemble import UNKNOWN_KIND, has_own_events
from tracekit.trace.parquet import MAGIC, open_parquet
from tracekit.trace.provenance.accounts import DRAFTED, UNREAD
from tracekit.trace.schema import FIELD, Kind
from tracekit.trace.tables.arrow_types import ROW_LABELS
from tracekit.trace.trace import Trace
from tracekit.vocabulary import domain_fields, find_field
lazy from tracekit.inputs.read.drafts.omissions.own_fields import (
    may_supply_field,
    with_drafted_fields,
)

Outcome = list[Trace] | TracekitError
ORDERING = {"vclock", "lamport", "message", "time_ns"}
TABLES = {NATIVE.name, "a table", *GENERIC}
NOT_DATA = rf"column 1$|{ROW_LABELS}|tracekit\."
"""Matches the names of pandas' row numbers, and of the columns that tracekit adds."""


def needs_draft(outcome: Outcome) -> bool:
    """Whether a file has no known format, or only resembles a trace."""
    if isinstance(outcome, TracekitError):
        is_misread = outcome.code in ("TK104", "TK106") and outcome.kind is not ErrorKind.OWN_SCHEMA
        return outcome.kind is ErrorKind.UNKNOWN_FORMAT or is_misread
    return any(UNREAD in readers_of(log) or _has_words_of_its_own(log) for log in outcome)


def readers_of(log: Trace) -> frozenset[str]:
    """Returns the formats and mappings that have read a log."""
    return frozenset(account.reader for account in log.accounts)


def _has_words_of_its_own(log: Trace) -> bool:
    if not readers_of(log) & TABLES:
        return False
    if words := {entry.text for entry in log.set_aside.first if entry.reason == UNKNOWN_KIND}:
        used = [Kind(code).label for code in unique(log.kind)]
        is_slip = any(is_near_miss(kind, word) for kind in used for word in words)
        return not is_slip and all(re.fullmatch(r"[A-Za-z][\w .:-]+", word) for word in words)
    others = log.columns.keys() - FIELD.keys()
    foreign = {name for name in others if not find_field(name) and not re.match(NOT_DATA, name)}
    if not _has_subject(log):
        return bool(foreign or (others and not has_own_events(log)))
    if not foreign or log.run.claims or not has_own_events(log):
        return False
    has_version = not has_key(log.inferred, Key.UNDECLARED_SCHEMA)
    is_declared = readers_of(log) == {"tracekit-jsonl"} and has_version
    return not is_declared and may_supply_field(log, foreign)


def _has_subject(log: Trace) -> bool:
    """Whether a table has the values of calls, or the fields of a domain."""
    others = log.columns.keys() - FIELD.keys()
    return "value" in log or "txn" in log or any(map(find_field, others))


def choose_reading(drafted: Outcome, known: Outcome, file: Path | None = None) -> Outcome:
    """Returns the better reading of a file, or its own with the fields that the draft adds."""
    if isinstance(drafted, list) and isinstance(known, list) and len(drafted) == len(known) == 1:
        is_ours = readers_of(known[0]) <= TABLES and has_own_events(known[0])
        if is_ours and DRAFTED in readers_of(drafted[0]):
            completed = with_drafted_fields(
                known[0], drafted[0], has_subject=_has_subject(known[0])
            )
            if completed is not None:
                return [completed]
    return drafted if _is_better(drafted, known, file) else known


def _is_better(drafted: Outcome, known: Outcome, file: Path | None) -> bool:
    """Whether a draft gives the checks more events or more fields, and loses none."""
    if isinstance(drafted, TracekitError):
        says_more = drafted.kind is ErrorKind.ALL_IGNORED or drafted.code == "TK205"
        return says_more and isinstance(known, TracekitError)
    events, fields = _evidence(drafted)
    if isinstance(known, TracekitError):
        return known.kind is ErrorKind.UNKNOWN_FORMAT or fields >= ORDERING & _column_names(file)
    old_events, old_fields = _evidence(known)
    gains = (
        events >= old_events
        and fields >= old_fields
        and (events, fields) != (old_events, old_fields)
    )
    return gains or any(UNREAD in readers_of(log) for log in known)


def _evidence(logs: Sequence[Trace]) -> tuple[int, set[str]]:
    """Returns the number of events, and the fields that checks read."""
    names = {name for log in logs for name, column in log.columns.items() if column.filled.any()}
    return sum(map(len, logs)), (names & {*FIELD, *domain_fields()}) - {
        "source",
        "line",
        "index",
        "name",
        "peer",
    }


def _column_names(file: Path | None) -> set[str]:
    if file is None or not file.is_file() or not head_of(file).startswith(MAGIC):
        return set()
    with open_parquet(file) as table:
        return set(table.schema_arrow.names)
