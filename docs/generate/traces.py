"""The pages on the trace format and on each domain's fields and events."""

from __future__ import annotations

from collections.abc import Iterator

from docs.generate.markdown import inline, table, template
from tracekit.trace.schema import FIELDS, NEMESIS, VERSION, Field
from tracekit.vocabulary import vocabularies
from tracekit.vocabulary.domain import Vocabulary

VOCABULARY = """# Fields and events

These are the fields and event names that each family of checks reads, in addition to the columns of the
[trace format](trace-format.md). [What to log](../guides/what-to-log.md) shows which ones to start with.

A protocol's *life cycle* events say that a process starts (`init`), stops (`crash`, of kind crash), or restarts from
stable storage (`restart`, of kind restart). Its *other messages* are those that the reference protocol sends, and that
no check reads by name."""

LIFE_CYCLE = {
    "commit": "init crash restart",
    "consensus": "init crash restart",
    "dht": "init crash restart",
    "generals": "init crash restart",
    "lock": "init crash restart",
    "paxos": "crash restart",
    "pbft": "init crash restart",
    "raft": "crash restart",
    "smr": "crash",
}
"""The events that mean no more than the introduction says."""
OTHER_MESSAGES = {
    "commit": "request ack decision_request state_request outcome",
    "consensus": "coordinate report propose tell",
    "dht": "find links notify keep compare fetch dropped answer order",
    "lock": "write written extend_request answer acknowledge prepare promise store stored",
    "paxos": "answer catch_up missed",
    "pbft": "status",
    "raft": "admin_request admin_response",
}


def format_page() -> str:
    """The columns and the metadata of a trace."""
    return template("trace-format").format(
        version=VERSION, nemesis=NEMESIS, columns=_fields(FIELDS)
    )


def vocabulary_page() -> str:
    """A section for each domain."""
    parts = [VOCABULARY]
    for entry in vocabularies().values():
        parts += [f"## {entry.domain}", f"{entry.summary}."]
        if entry.state:
            names = ", ".join(
                one.name for one in (*entry.state.variables, *entry.state.collections)
            )
            parts.append(f"Shown as a process's state: {names}.")
        if entry.fields:
            parts.append(_fields(entry.fields))
        parts += _events(entry)
    return "\n\n".join(parts)


def _events(entry: Vocabulary) -> Iterator[str]:
    """A table of the events that need explaining, and the names of the others."""
    meanings = dict(entry.events)
    lists = []
    for title, groups in (("Life cycle", LIFE_CYCLE), ("Other messages", OTHER_MESSAGES)):
        names = [f"{entry.domain}.{name}" for name in groups.get(entry.domain, "").split()]
        for name in names:
            del meanings[name]
        if names:
            lists.append(f"{title}: {', '.join(f'`{name}`' for name in names)}.")
    if meanings:
        rows = ((f"`{name}`", inline(text)) for name, text in meanings.items())
        yield table(("Event", "Meaning"), rows)
    yield from lists


def _fields(fields: tuple[Field, ...]) -> str:
    def meaning(field: Field) -> str:
        required = " Required." if field.required else ""
        unit = f" Unit: {field.unit}." if field.unit else ""
        return inline(f"{field.meaning}{required}{unit}")

    return table(
        ("Column", "Type", "Meaning"),
        ((f"`{field.name}`", inline(field.type), meaning(field)) for field in fields),
    )
