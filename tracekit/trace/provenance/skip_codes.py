"""Stable codes for the reasons why input is skipped.

The reasons are sentences. Stored traces identify them by their words, and users' programs look them
up in ``set_aside_counts``, so they are never reworded. tests/released/test_skip_reasons.py enforces
that.
"""

from collections.abc import Mapping
from enum import StrEnum
from fnmatch import fnmatchcase

from tracekit.base.statements import OTHER

UNLISTED_VALUE = "a value of * is not listed in `values`"


class Skipped(StrEnum):
    """Why a row or a field was skipped. The values appear in the JSON result and never change."""

    OTHER_OUTPUT = "other-output"
    """The line is not a record, but other output in the same log."""
    IGNORED = "ignored"
    """The mapping leaves the line out."""
    TORN = "torn"
    """The writer was stopped in the middle of the record."""
    MALFORMED = "malformed"
    """The record does not have the format's syntax."""
    DAMAGED = "damaged"
    """The record or the file is cut off or corrupt."""
    NOT_UNDERSTOOD = "not-understood"
    """The line may be an event, but the reader or the mapping does not know its form."""
    FIELD_MISSING = "field-missing"
    """The record lacks a usable value for a field that it needs."""
    INVALID_VALUE = "invalid-value"
    """A value has the wrong type, or is out of range."""
    INVALID_CLOCK = "invalid-clock"
    """A Lamport or vector clock breaks the rules for such clocks."""
    CONTRADICTORY = "contradictory"
    """The record contradicts itself or an earlier one."""
    OVER_LIMIT = "over-limit"
    """The record has too many fields, or is nested too deeply."""
    UNDONE = "undone"
    """A restart undid what the line records."""
    LOST = "lost"
    """Some input never reached tracekit."""


REASONS: Mapping[Skipped, tuple[str, ...]] = {
    Skipped.OTHER_OUTPUT: (
        "not a history line",
        "other output",
        "the expression finds no event here",
        "the line has no traceparent",
    ),
    Skipped.IGNORED: ("ignored, as the mapping says",),
    Skipped.TORN: ("a torn line: its writer was stopped while writing it",),
    Skipped.MALFORMED: (
        "a key that is not a string",
        "a key without a value",
        "a record outside the lists that the format defines",
        "a value that is not *",
        "not CSV",
        "not JSON",
        "not a JSON object",
        "not an object",
        "not an operation (a map)",
        "the line does not have a method, a value, a start and an end",
        "the line is not a JSON object",
        "the line looks like a row, but a quotation mark above it makes it part of a cell",
        "the operation is not closed, or its brackets do not match",
        "the value is not EDN",
        "wrong number of columns",
    ),
    Skipped.DAMAGED: (
        "a record that is cut off or lacks a field",
        "a trace line that is cut off or lacks a field",
        "records after a sector that was never written",
        "the document is cut off",
        "the entry cannot be read",
        "the file is cut off or damaged from this byte on",
        "the file is damaged from this record on",
        "the line cannot be decoded; convert the log to UTF-8",
        "the line is garbled, or contains the start of another line",
        "the list of operations is not closed, so its end may be missing",
        "the protobuf message at this byte is damaged",
        "the record's checksum is wrong",
        "the record is damaged",
    ),
    Skipped.NOT_UNDERSTOOD: (
        "the line nearly matches a template",
        "templates match two parts of the line",
        "a template matches a second part of the record, which was not read",
        "no entry of the mapping describes this kind of row, or its outcome",
        "a Raft line that was not understood",
        "a line about leadership that is damaged or has an unknown form",
        "a part of the request at this byte has an unknown type",
        UNLISTED_VALUE,
        "not an operation of the kafka workload",
        "the line looks like events that come later in the log",
        "the message is cut off or has an unknown form",
        "the operation's type is not invoke, ok, fail or info",
        "the outcome is not understood; map it under `outcome` in *",
        "the pattern does not match",
        "the row has no known kind (*)",
        "the trace event has no known phase (ph)",
        "unknown method",
    ),
    Skipped.FIELD_MISSING: (
        "a trace event without a usable *",
        "a trace line without an event",
        "an event, a node or a packet is missing",
        "the call has no key; give it one with `absent` in *",
        "the event has no host",
        "the operation has no process",
        "the operation has no start",
        "the result of the read is not mapped; map `*` in *",
        "the result of the read was not captured; *",
        "the row has no operation name (f)",
        "the row has no process",
        "the row has no sequence number (seq)",
        "the span has no id",
        "the span has no start time",
        "the trace event lacks a field, or has one of the wrong type",
        "the write has no value; *",
    ),
    Skipped.INVALID_CLOCK: (
        "a Lamport timestamp is negative or at least 2^63",
        "a vector clock has an entry that is negative, missing or at least 2^63",
        "a vector clock has more entries than there are processes",
        "a vector clock names a process twice",
        "the clock does not name its own host",
        "the clock does not name its own node",
        "the clock is not a JSON object of integers",
        "the vector clock is not an object of integers",
        "this clock is a list, but the others are objects",
    ),
    Skipped.INVALID_VALUE: (
        "* has a value of the wrong type",
        "* is 2^63 or above",
        "* is more than 146 years (2^62 ns) from 0",
        "* is not a valid *",
        "not a number",
        "not a time",
        "not of type *",
        "tracekit.complete is neither true nor false",
    ),
    Skipped.CONTRADICTORY: (
        "a line of metadata that contradicts an earlier one",
        "duplicate key",
        "the object has two different values for *",
        "the operation does not end after its start",
        "the span ends before it begins",
    ),
    Skipped.OVER_LIMIT: (
        "more than * different fields",
        "the history has more than * different keys",
        "the record is nested more than * levels deep",
    ),
    Skipped.UNDONE: (
        "a term or vote that a restart undid; it may never have reached the disk or another member",
        "a term that a restart undid; it may never have reached the disk or another server",
    ),
    Skipped.LOST: (
        "journald's rate limit dropped an earlier message",
        "journald's rate limit dropped the message",
        "the message is missing or incomplete; run journalctl with --all",
        "lines may have been lost",
        "the row was filtered out of the table",
        "the receiver refused a request, so spans are missing",
    ),
}
"""The sentences of each code. A star stands for a name or a number."""


def skip_code(reason: str) -> str:
    """Returns the code of a reason, or ``other`` for one that a plugin gave."""
    for code, patterns in REASONS.items():
        if any(fnmatchcase(reason, pattern) for pattern in patterns):
            return code.value
    return OTHER


def count_by_code(counts: Mapping[str, int]) -> dict[str, int]:
    """Turns counts by reason into counts by code."""
    totals: dict[str, int] = {}
    for reason, number in counts.items():
        code = skip_code(reason)
        totals[code] = totals.get(code, 0) + number
    return totals
