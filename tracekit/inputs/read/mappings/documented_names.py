"""Tells whether a draft reads a table just as the manual says, so that nothing in it is a guess.

    client,op,key,value,start_ms,end_ms       thread,method,key,value,start_ms,end_ms
    c1,write,x,1,100,110                      c1,SET,x,1,100,110

Both tables are drafted alike, but only the names on the left are listed in "Guesses about tables".
The list is closed: any other name or label, and any other use of a listed one, makes a proposal.
"""

import re

import numpy as np

from tracekit.base.spelling import letters_of
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.language.mapping import MappingFile, Source
from tracekit.inputs.read.language.message_templates import MEANING
from tracekit.inputs.read.mappings.events.column_reader import ColumnReader
from tracekit.inputs.read.tables.table import LogTable
from tracekit.trace.tables.arrow_types import ROW_LABELS

LABELLED = {
    "event": "kind name f",
    "event_type": "kind name f",
    "op": "f",
    "f": "f",
    "status": "outcome kind",
    "outcome": "outcome kind",
    "role": "raft.role",
}
"""The columns of labels, each with the targets that it may fill."""
TIMES = {"time": "time_ns", "timestamp": "time_ns", "start": "start", "end": "end"}
UNITS = ("ns", "us", "ms", "s")
COLUMNS = {
    **LABELLED,
    **TIMES,
    **dict.fromkeys(("process", "node", "node_id", "client", "client_id", "worker"), "process"),
    "lamport": "lamport",
    "vector_clock": "vclock",
    "msg_id": "message snapshot.item",
    "peer": "peer snapshot.channel_from",
    "msg_lamport": "carried.lamport",
    "key": "key",
    "value": "argument answer value",
    "op_id": "op",
    "term": "raft.term",
    "voted_for": "raft.vote",
    "log_index": "raft.log_from raft.commit smr.index",
    "entry_term": "raft.entry_terms",
    "command": "raft.entry_digests smr.command",
    "commit_index": "raft.commit",
    "log": "raft.entry_terms",
    "snapshot_id": "snapshot.id",
    "balance": "snapshot.value snapshot.balance",
    "amount": "snapshot.value",
    "total": "snapshot.total",
}
LABELS = {
    "send": "kind=send",
    "recv": "kind=receive",
    "receive": "kind=receive",
    "local": "kind=internal",
    "read": "f=read",
    "write": "f=write",
    "invoke": "kind=invoke",
    "return": "kind=ok kind=fail kind=info",
    "ok": "outcome=ok kind=ok",
    "fail": "outcome=fail kind=fail",
    "info": "outcome=info kind=info",
    "timeout": "outcome=info kind=info",
    **{role: f"raft.role={role}" for role in ("leader", "candidate", "follower")},
    **{f"become_{role}": f"raft.role={role}" for role in ("leader", "candidate", "follower")},
    **{step: f"{MEANING}={step}" for step in ("vote", "propose", "truncate")},
    "append": "name=raft.store",
    "commit": "name=raft.commit",
    "apply": "name=smr.apply",
    "restart": "kind=restart",
    "record_state": "name=snapshot.record",
    "channel_state": "name=snapshot.channel_state",
    "send_marker": "kind=send",
    "recv_marker": "kind=receive",
}
"""By label, the ways in which its rows may be read."""
NIL = {"nil", "null", "NULL", "None"}

_LABELLED = {letters_of(name) for name in LABELLED}
_LABEL_TARGETS = {target for targets in LABELLED.values() for target in targets.split()}
_READINGS = {letters_of(label): readings.split() for label, readings in LABELS.items()}
_TARGETS = {letters_of(name): targets.split() for name, targets in COLUMNS.items()}
_TARGETS |= {name + unit: [target] for name, target in TIMES.items() for unit in UNITS}
_UNIT_OF = {name + unit: unit for name in TIMES for unit in UNITS}


def is_documented(draft: MappingFile, table: LogTable) -> bool:
    """Whether all columns and labels of a table are listed, and its draft reads them as listed."""
    if not _is_plain(draft) or not all(map(_is_listed, draft.sources)):
        return False
    names = [name for name in table.names() if name and not re.fullmatch(ROW_LABELS, name)]
    if not all(letters_of(name) in _TARGETS for name in names):
        return False

    of_labels = [name for name in names if letters_of(name) in _LABELLED]
    read = {name for source in draft.sources for name in (*source.columns, *source.members)}
    if any(table.column(name).present.any() for name in set(names) - read - set(of_labels)):
        return False
    return all(_has_listed_labels(draft, table, name) for name in of_labels)


def _is_plain(draft: MappingFile) -> bool:
    """Whether a draft reads a whole table as it is, and neither asks nor concludes anything."""
    layout = draft.layout
    has_own_names = layout.kind in ("csv", "jsonl") and not (layout.columns or layout.corrections)
    drops_cells = layout.filters or layout.absent - NIL
    asks = draft.other_readings or draft.run.unsure or draft.run.unread
    has_doubts = asks or draft.rivals or draft.suspicions
    concludes = draft.processes or draft.one_recorder or draft.run.marks.counts_from_zero
    units = {source.unit or "ns" for source in draft.sources if source.target in TIMES.values()}
    return has_own_names and len(units) <= 1 and not (drops_cells or has_doubts or concludes)


def _is_listed(source: Source) -> bool:
    """Whether a source takes its target unchanged from the listed columns, in rows chosen by label."""
    for name, cells in (*source.when.items(), *source.unless.items(), *source.only.items()):
        if name != MEANING and letters_of(name) not in _LABELLED and set(cells) != {"*"}:
            return False
    names = [name for name in (*source.columns, *source.members) if name != MEANING]
    if source.per or not all(source.target in _TARGETS.get(letters_of(name), ()) for name in names):
        return False
    if not names or letters_of(names[0]) in _LABELLED:
        return source.target not in ("process", *TIMES.values())

    if source.target in TIMES.values():
        return (source.unit or "ns") in ("iso", _UNIT_OF.get(letters_of(names[0]), "ns"))
    # pandas writes 2 as 2.0 in a column with gaps.
    renames = any(old != f"{new}.0" for old, new in (source.values or {}).items())
    return not (renames or source.pattern or source.carry or source.each)


def _has_listed_labels(draft: MappingFile, table: LogTable, name: str) -> bool:
    """Tries the draft on the first row with each label of a column."""
    cells = table.column(name).without_unused()
    if not all(letters_of(label) in _READINGS for label in cells.labels):
        return False
    for code, label in enumerate(cells.labels):
        row = table.take(np.array([np.argmax(cells.codes == code)]))
        columns = [(MEANING, row.column(MEANING))]
        for sources in filter(None, (*draft.events, draft.operation)):
            if row.matching(sources[0].only).all():
                # The row shares its columns' values, and converting all clocks would take long.
                of_labels = [source for source in sources if source.target in _LABEL_TARGETS]
                columns += ColumnReader(row, Rejects("")).columns(of_labels).items()
        readings = {f"{target}={values.texts()[0].as_py()}" for target, values in columns}
        if readings.isdisjoint(_READINGS[letters_of(label)]):
            return False
    return True
