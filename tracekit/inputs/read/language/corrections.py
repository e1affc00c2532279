"""Corrections: lines without a verb, which amend the guess for a table and do not replace it.

    * => process={agent}        agent  msg                 process  msg
    msg=retrying => ignore      c1     started      =>     c1       started
                                c1     retrying

They give the table another view, in which each corrected column has the usual name for its field.
The draft is made from that view and applied to it, so the rest of the guess adapts to a correction.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

from tracekit.base.arrays import Bool
from tracekit.base.immutable import immutable_value
from tracekit.base.spelling import near_miss
from tracekit.errors import TracekitError
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.language.arithmetic import is_range, is_sum
from tracekit.inputs.read.language.description import NO_VERB, TIME_FIELD
from tracekit.inputs.read.language.line import REFERENCE, Line, invalid_line, parse_line
from tracekit.inputs.read.language.mapping import MappingFile, Source
from tracekit.inputs.read.language.message_templates import MEANING
from tracekit.inputs.read.language.verbs import IGNORE
from tracekit.inputs.read.tables.records import RecordTable, describe_filled
from tracekit.inputs.read.tables.selectors import Selector, parse_selector
from tracekit.inputs.read.tables.table import LogTable, Needs

USUAL_NAMES = {
    "kind": "event_kind",
    "request": "request_id",
    "message": "message_id",
    "stamp": "msg_lamport",
    "index": "log_index",
    "candidate": "voted_for",
    "commit": "commit_index",
    "entry_terms": "log_terms",
    "snapshot": "snapshot_id",
}
"""By field, the name under which a draft looks for its column, if that is not the field's own."""
_PLAIN = ("process", "kind", "seq", "peer", "message", "lamport", "vclock", "f", "key", "value")
FIELD_OF = {
    **{name: name for name in (*_PLAIN, "outcome", "start")},
    **{f"raft.{name}": name for name in ("term", "role", "commit", "group", "entry_terms")},
    **dict.fromkeys(("raft.log_from", "smr.index"), "index"),
    **dict.fromkeys(("raft.entry_digests", "smr.command"), "command"),
    **dict.fromkeys(("argument", "snapshot.value"), "value"),
    **dict.fromkeys(("time_ns", "end"), "time"),
    "duration": "took",
    "answer": "result",
    "op": "request",
    "carried.lamport": "stamp",
    "raft.vote": "candidate",
    "lock.name": "lock",
    "lock.holder": "holder",
    "lock.token": "token",
    "commit.txn": "txn",
    "snapshot.id": "snapshot",
}
"""By the target of a draft's line, the field with which a correction names its column."""
FIELDS = tuple(dict.fromkeys([*FIELD_OF.values(), "old", "entry_term", "total"]))


@immutable_value
class Corrections:
    """Some lines that have no verb but `ignore`.

    columns: by its name in the view, what a column is made of, such as ``{host}:{port}``.
    ignored: the rows that the view lacks.
    """

    lines: tuple[Line, ...]
    columns: Mapping[str, str]
    ignored: tuple[Selector, ...]

    def translate(self, needs: Needs) -> Needs:
        """Returns what must be read from the table itself, given what is needed of the view."""
        sources = {name: REFERENCE.findall(setting) for name, setting in self.columns.items()}
        paths = [own for path in needs.paths for own in sources.get(path, [path])]
        verbatim = {own for path in needs.verbatim for own in sources.get(path, [path])}
        return needs._replace(paths=paths, verbatim=verbatim)

    def require_columns(self, table: LogTable) -> None:
        """Raises TracekitError TK211 if a line names a column that a table lacks."""
        records = _as_records(table)
        for line in self.lines:
            selector = parse_selector(line.template)
            for name in selector.names if selector else line.clauses[0].references:
                if not records.has(name):
                    advice = describe_filled(records.examples)
                    raise invalid_line(f"the table has no column `{name}`", line.at, help=advice)

    def apply(self, table: LogTable) -> Bool:
        """Gives a table the columns of the view, and returns the rows that the view has."""
        records = _as_records(table)
        is_kept = np.ones(len(table), np.bool_)
        for selector in self.ignored:
            is_kept &= ~selector.select(records)
        table.correct({name: _fill(setting, records) for name, setting in self.columns.items()})
        return is_kept

    def list_view(self, paths: Sequence[str], table: LogTable) -> list[str]:
        """Returns the columns of the view, given those of the table."""
        records = _as_records(table)
        sources = REFERENCE.findall(" ".join(self.columns.values()))
        replaced = [*self.columns, *(records.spell(path).partition("[")[0] for path in sources)]
        inner = tuple(f"{name}." for name in replaced)
        kept = [path for path in paths if not f"{path}.".startswith(inner)]
        return [*self.columns, *kept]


def parse_corrections(texts: Sequence[str]) -> Corrections:
    """Parses some values of ``--line``. Raises TracekitError TK211 if one is not a correction."""
    lines = tuple(map(parse_line, texts))
    columns: dict[str, str] = {}
    ignored = []
    for line in lines:
        clause = line.clauses[0]
        has_arithmetic = any(is_sum(one) or is_range(one) for one in clause.settings.values())
        if not clause.name and not (has_arithmetic or clause.outcomes):
            columns |= {_name_column(field, line): one for field, one in clause.settings.items()}
        elif line.has(IGNORE) and (selector := parse_selector(line.template)):
            ignored.append(selector)
        else:
            want = "a verb, or corrections such as '* => process={COLUMN}' and 'COLUMN=VALUE => ignore'"
            raise invalid_line(NO_VERB, line.at, want=want)
    return Corrections(lines, columns, tuple(ignored))


def not_a_table(path: Path) -> TracekitError:
    """Returns the error for corrections of a file that is not a table to be guessed."""
    advice = (
        "without a verb, lines can only correct the guess for a table with its own column names"
    )
    return invalid_line(NO_VERB, str(path), help=advice)


def _name_column(field: str, line: Line) -> str:
    if field not in FIELDS and not TIME_FIELD.fullmatch(field):
        want = near_miss(field, FIELDS) or ", ".join(FIELDS)
        raise invalid_line(f"a guess has no field `{field}` to correct", line.at, want=want)
    return USUAL_NAMES.get(field, field)


def in_own_columns(draft: MappingFile) -> list[Source]:
    """Returns a draft's sources, with the table's own columns in place of the corrected ones."""
    settings = parse_corrections(draft.layout.corrections).columns
    own = {name: one[1:-1] if REFERENCE.fullmatch(one) else one for name, one in settings.items()}
    return [
        replace(source, columns=tuple(own.get(name, name) for name in source.columns))
        for source in draft.sources
    ]


def spell_source(source: Source) -> str | None:
    """Returns the correction that says what a draft's source says, such as ``took_ms={latency}``."""
    field = FIELD_OF.get(source.target)
    columns = [name for name in (*source.columns, *source.members) if name != MEANING]
    if not field or not columns or columns[0] in ("@file", "@path"):
        return None
    if source.members and field == "entry_terms":
        field = "entry_term"
    unit = f"_{source.unit}" if source.unit in ("ns", "us", "ms", "s") else ""
    return spell_setting(field + unit, columns[0])


def spell_setting(field: str, column: str) -> str:
    """Writes ``field={column}``. A mapping's column may have braces already, as ``{a}/{b}`` has."""
    return f"{field}={column}" if "{" in column else f"{field}={{{column}}}"


def _as_records(table: LogTable) -> RecordTable:
    return RecordTable(table, table.names(), np.ones(len(table), np.bool_))


def _fill(setting: str, records: RecordTable) -> Values:
    """Returns a setting's value in each row. A single column keeps its type."""
    parts = REFERENCE.split(setting)
    names = parts[1::2]
    if not names:
        return Values.constant(setting, len(records))
    if REFERENCE.fullmatch(setting):
        column = records.table.column(records.spell(names[0]))
        return column if column.present.any() else records.cells(names[0])
    pieces = [records.cells(part).texts() if k % 2 else part for k, part in enumerate(parts)]
    return Values.joined(pieces)
