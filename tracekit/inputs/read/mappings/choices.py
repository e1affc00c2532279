"""Words where a mapping takes a field from, as in ``f is `op``` or `` `op` is the operation``."""

from tracekit.base.statements import Assumed, Statement
from tracekit.inputs.read.language.mapping import Source
from tracekit.inputs.read.language.message_templates import MEANING

FIELDS = {
    "f": "operation",
    "op": "call's id",
    "kind": "kind of event",
    "name": "event's name",
    "message": "message id",
    "argument": "value",
    "answer": "value",
    "time_ns": "time",
    "lamport": "Lamport time",
    "carried.lamport": "message's Lamport time",
    "vclock": "vector clock",
    "snapshot.value": "recorded state",
    "snapshot.channel_from": "channel's sender",
    "raft.log_from": "entry's index",
    "raft.entry_terms": "entry's term",
    "raft.entry_digests": "entry's command",
    "raft.commit": "commit index",
    "commit.txn": "transaction",
}
"""What to call a field, if its name without the domain will not do."""


def name_field(field: str) -> str:
    """Returns a phrase such as ``the commit index``."""
    domain, _, name = field.rpartition(".")
    if domain in ("snapshot", "lock", "replica", "broadcast"):
        name = f"{domain}'s {name}"
    return f"the {FIELDS.get(field, name.replace('_', ' '))}"


def describe_choice(field: str, origin: str) -> Statement:
    """Returns a choice that names no column."""
    return Statement(
        Assumed.READER, f"{field} is {origin}", plain=f"{name_field(field)} is {origin}"
    )


def describe_source(source: Source) -> Statement:
    """Returns a choice. Its fact ``role`` has the column and its meaning, if that is any news."""
    field = source.target
    if source.constant is not None:
        return describe_choice(field, f'"{source.constant}"')

    names = (*source.columns, *source.members)
    columns = " and ".join(f"`{name}`" for name in names)
    unit = f" in {source.unit}" if source.unit in ("ns", "us", "ms", "s") else ""
    sentence = f"{field} is {columns}{unit}"
    if not names or names[0] == MEANING:
        return Statement(
            Assumed.READER, sentence, plain=f"each row's words show {name_field(field)}"
        )

    if names == ("@file",):
        columns = "the file's name"
    meaning = f"{name_field(field)}{unit}"
    role = None if _is_named_for(names, field, unit and source.unit) else (columns, meaning)
    return Statement(Assumed.READER, sentence, plain=f"{columns} is {meaning}", role=role)


def _is_named_for(columns: tuple[str, ...], field: str, unit: str | None) -> bool:
    """Whether a column's name says what it was taken for, as ``start_ms`` and ``commitIndex`` do."""
    spelled = "".join(filter(str.isalnum, "".join(columns).lower()))
    names = (field.rpartition(".")[2], FIELDS.get(field, field).replace(" ", "").lower())
    return any(spelled == name + (unit or "") for name in names)
