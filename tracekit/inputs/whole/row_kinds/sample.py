"""The start of some logs as one table, with the events that a draft has made of each row."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import numpy as np

from tracekit.base.arrays import Bool
from tracekit.base.locations import parse_place
from tracekit.base.words import shorten
from tracekit.errors import TracekitError
from tracekit.inputs.open.memory_files import MemoryPath
from tracekit.inputs.open.text import read_start
from tracekit.inputs.parse.json.documents import split_documents
from tracekit.inputs.parse.json.steps import first_names
from tracekit.inputs.parse.lines import joined_lines, split_lines
from tracekit.inputs.read.drafts.infer import Draft
from tracekit.inputs.read.drafts.translation import read_rows
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.read.mappings.account import CONTENT
from tracekit.trace.schema import Kind
from tracekit.trace.trace import LABEL, OUTCOME_WORD, TIME_IS, Trace, event_lines
from tracekit.vocabulary import summarize
from tracekit.vocabulary.history import describe_step, meaning_of

MAX_BYTES = 1 << 20
MAX_TEXT_BYTES = 1 << 18
"""Sentences take longer to sort than cells."""
MAX_LOGS = 64
ENDINGS = {Kind.FAIL: "; it failed", Kind.INFO: "; the outcome is unknown"}


class Sample:
    """The rows at the start of some logs, including those that the draft ignores.

    Attributes
    ----------
    data: the logs' lines, one log after another. The arrays are indexed by its line numbers.
    outcomes: the kind of each line's last event, or -1 if it has none.
    has_content: whether a line's events say more than that a process wrote it.
    may_matter: whether it is the first of some unread lines that may affect a check.
    is_whole: whether the logs have no other rows.
    """

    def __init__(self, draft: Draft, logs: Sequence[Path]) -> None:
        self.mapping = mapping = draft.mapping
        self.is_whole = len(logs) <= MAX_LOGS
        texts = {log: self._read_start(log, min(len(logs), MAX_LOGS)) for log in logs[:MAX_LOGS]}
        parts = list(texts.values())
        if mapping.layout.kind == "csv" and not mapping.layout.columns:
            header = parts[0].partition(b"\n")[0]
            parts[1:] = [part.removeprefix(header) for part in parts[1:]]
        self.data = b"\n".join(parts)
        self.table = read_rows(_without_ignoring(mapping), self.data)

        self._starts = np.cumsum([0, *(part.count(b"\n") + 1 for part in parts)])
        self.outcomes = np.full(self._starts[-1] + 1, -1)
        self.has_content = np.zeros(len(self.outcomes), np.bool_)
        self.may_matter = np.zeros(len(self.outcomes), np.bool_)
        self.traces: dict[int, Trace] = {}
        for number, (log, text) in enumerate(texts.items()):
            with suppress(TracekitError):  # An idle process has no events.
                self.traces[number] = draft.read(log, text)
                self._enter(self.traces[number], self._starts[number])

    def _read_start(self, log: Path, logs: int) -> bytes:
        """Returns a log's first rows. Those of a JSON document get a line each."""
        size = MAX_TEXT_BYTES if self.mapping.layout.kind == "text" else MAX_BYTES
        text, is_all = read_start(log, size // logs, finish_line=True)
        if b"\n" not in text:
            text = text.replace(b"\r", b"\n")
        origin = log.origin if isinstance(log, MemoryPath) else None
        self.is_whole &= is_all and not (origin and origin.is_start)
        if self.mapping.layout.kind != "jsonl":
            return text
        names = first_names([path for source in self.mapping.sources for path in source.paths])
        records = split_documents(*split_lines(text), names, log.name)
        return joined_lines(records[1]) if records else text

    def _enter(self, trace: Trace, start: int) -> None:
        lines = start + event_lines(trace)
        is_response = ~trace.is_kind(Kind.INVOKE)
        self.outcomes[lines] = trace.kind
        self.outcomes[lines[is_response]] = trace.kind[is_response]
        self.has_content[lines[_find_content(trace)]] = True
        for shape in (shape for account in trace.accounts for shape in account.shapes):
            line = start + (parse_place(shape.place).line or 0)
            if shape.fields and line < len(self.may_matter):
                self.may_matter[line] = True

    def retell(self, line: int) -> str:
        """Says in plain words what the draft has made of a line."""
        number = int(np.searchsorted(self._starts, line)) - 1
        trace = self.traces[number]
        rows = np.flatnonzero(event_lines(trace) == line - self._starts[number]).tolist()
        rows.sort(key=lambda row: trace.kind[row] != Kind.INVOKE)
        process = trace.processes[trace.process[rows[0]]]
        who = f"process {process}" if process.isdecimal() else process
        fields = trace.fields(rows[0])
        if "f" in fields:
            return f"{who} {_retell_call(trace, rows[0], rows[-1])}"

        kind = Kind(trace.kind[rows[0]])
        if kind is Kind.OK or kind in ENDINGS:  # Only its invocation says what was called.
            result = f" with {shorten(str(fields['value']), 40)}" if "value" in fields else ""
            return f"{who} ended a call{result}{ENDINGS.get(kind, '')}"

        if "smr.command" in fields:
            fields.setdefault("name", "smr.apply")
        summary = summarize(fields, kind.label)
        unsaid = [
            name for name in fields if "." in name and name not in (LABEL, OUTCOME_WORD, TIME_IS)
        ]
        summary = summary or " ".join(
            ["has" if unsaid else "takes a step", *_spell(fields, unsaid)]
        )
        clocks = _spell(fields, [name for name in ("lamport", "vclock") if name in fields])
        return ", ".join([f"{who} {summary}", *clocks])


def _spell(fields: dict[str, object], names: Sequence[str]) -> list[str]:
    return [f"{name.rpartition('.')[2]}={shorten(str(fields[name]), 30)}" for name in names]


def _retell_call(trace: Trace, first: int, last: int) -> str:
    """Retells the events of one row: an invocation, a response, or both."""
    call = trace.fields(first)
    kind = Kind(trace.kind[last])
    f = str(call["f"])
    key = str(call.get("key", "the register"))
    argument = str(call.get("value", "null"))
    result = str(trace.fields(last).get("value", "null"))
    if kind is Kind.OK and meaning_of(f) == "read":
        return f"found nothing in {key}" if result == "null" else describe_step(f, key, result)

    parts = [str(call[name]) for name in ("key", "value") if call.get(name, "null") != "null"]
    spelled = shorten(f"{f}({', '.join(parts)})", 60)
    if kind is not Kind.OK:
        return f"called {spelled}{ENDINGS.get(kind, '')}"
    is_step = meaning_of(f) and (argument != "null" or f == "delete")
    done = describe_step(f, key, argument) if is_step else f"completed {spelled}"
    return done if result in (argument, "null") else f"{done} and got {shorten(result, 40)}"


def _find_content(trace: Trace) -> Bool:
    has_content = ~trace.is_kind(Kind.INTERNAL)
    for name, column in trace.columns.items():
        if name in (*CONTENT, "name") or ("." in name and name != LABEL):
            has_content |= column.filled
    return has_content


def _without_ignoring(mapping: MappingFile) -> MappingFile:
    """Returns a draft that keeps the rows which it would ignore for their cells."""
    layout = mapping.layout
    filters = tuple(rule for rule in layout.filters if rule.keep or not rule.column)
    corrections = tuple(line for line in layout.corrections if line.lstrip().startswith("*"))
    return replace(mapping, layout=replace(layout, filters=filters, corrections=corrections))
