"""The pages on the trace format and on each domain's fields and events."""

from __future__ import annotations

from docs.generate.markdown import inline, table, template
from tracekit.trace.schema import FIELDS, NEMESIS, VERSION, Field
from tracekit.vocabulary import vocabularies

VOCABULARY = """# Fields and events

These are the fields and event names that each family of checks reads, in addition to the columns of the
[trace format](trace-format.md). [What to log](../guides/what-to-log.md) shows which ones to start with."""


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
        if entry.events:
            parts.append(
                table(
                    ("Event", "Meaning"),
                    ((f"`{name}`", inline(text)) for name, text in entry.events.items()),
                )
            )
    return "\n\n".join(parts)


def _fields(fields: tuple[Field, ...]) -> str:
    def meaning(field: Field) -> str:
        required = " Required." if field.required else ""
        unit = f" Unit: {field.unit}." if field.unit else ""
        return inline(f"{field.meaning}{required}{unit}")

    return table(
        ("Column", "Type", "Meaning"),
        ((f"`{field.name}`", inline(field.type), meaning(field)) for field in fields),
    )
