"""Histories: the steps of transactions, and what a store says about its own order of changes."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary

FIELDS = (
    Field(
        "history.revision", Type.INT,
        "Completion of a client's operation: the place in the store's own order of changes that it answered with. Of a "
        "change: its own; of anything else: that of the last change before it (of the key, or of the whole store).",
    ),
)  # fmt: skip

VOCABULARY = Vocabulary(
    domain="history",
    summary="Histories: the order of changes as the store itself numbers it",
    fields=FIELDS,
    events={},
)

STEPS: Mapping[str, str] = {
    "read": "read {value} from {key}",
    "write": "wrote {value} to {key}",
    "append": "appended {value} to {key}",
    "increment": "incremented {key} by {value}",
    "add": "added {value} to {key}",
    "remove": "removed {value} from {key}",
    "insert": "inserted {key} with {value}",
    "delete": "deleted {key}",
    "cas": "compared and set {key}: {value}",
    "scan": "scanned {key} and found {value}",
}
"""What a transaction can do."""

MICRO_OPERATIONS: Mapping[str, str] = {name: name for name in STEPS} | {
    "r": "read", "get": "read", "w": "write", "put": "write", "update": "write", "inc": "increment",
    "incr": "increment", "del": "delete", "range": "scan",
}  # fmt: skip
"""The names under which steps are recorded."""

LONGEST = 48
"""Characters of a key or a value."""


def describe_step(f: str, key: str, value: str, answered: bool = True, beside: Sequence[str] = ()) -> str:
    """``appended 3 to x``. value: as JSON; beside: elements or lists that a long list is compared with."""
    meaning = MICRO_OPERATIONS.get(f.lower().lstrip(":"), "")
    key = "all keys" if (key, meaning) == ("null", "scan") else f"key {key}" if key.isdigit() else _short(key)
    if meaning in ("read", "scan") and not answered:
        return f"{'read' if meaning == 'read' else 'scanned'} {key}"
    value = _short(value, beside) if value != "null" else "1" if meaning == "increment" else "nil"
    return STEPS.get(meaning, "{f} {key} {value}").format(f=_short(f), key=key, value=value)


def _short(text: str, beside: Sequence[str] = ()) -> str:
    """Of a long list: its beginning, its end, and the place where it has an element or differs from another list."""
    members = text[1:-1].split(",")
    if len(text) > LONGEST and text.startswith("[") and max(map(len, members)) <= LONGEST:
        matter = [place for place, member in enumerate(members) if member in beside][:2]
        for others in (other[1:-1].split(",") for other in beside if other.startswith("[")):
            matter += [place for place, member in enumerate(members[: len(others)]) if member != others[place]][:1]
        kept = {place + near for place in (0, *matter, len(members) - 2) for near in (-1, 0, 1)}
        shown = [member if place in kept else "…" for place, member in enumerate(members) if {place, place - 1} & kept]
        return f"[{','.join(shown)}]"
    return text if len(text) <= LONGEST else f"{text[: LONGEST // 2]}…{text[-LONGEST // 3 :]}"
