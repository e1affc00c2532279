"""Histories: the micro-operations of transactions, and a store's own numbering of its changes."""

from collections.abc import Mapping, Sequence

from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary

FIELDS = (
    Field(
        "history.revision",
        Type.INT,
        "The revision that the store returned with an operation's response. "
        "For an update, it is the update's own revision. "
        "Otherwise it is that of the latest earlier update, of the key or of the whole store.",
    ),
    Field(
        "history.final",
        Type.BOOL,
        "True on the response to a final read, which starts after the load has ended and the "
        "system has recovered.",
    ),
)

VOCABULARY = Vocabulary(
    domain="history",
    summary="Histories: the store's own revision numbers, and final reads",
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
"""How each kind of micro-operation is described."""

MICRO_OPERATIONS: Mapping[str, str] = {name: name for name in STEPS} | {
    "r": "read", "get": "read", "w": "write", "put": "write", "update": "write", "inc": "increment",
    "incr": "increment", "del": "delete", "range": "scan",
}  # fmt: skip
"""The names under which micro-operations are recorded."""

MAX_LENGTH = 48
"""Longer keys and values are shortened."""


def meaning_of(f: str) -> str:
    """Returns what a micro-operation does, as a key of `STEPS`; empty if its name is unknown."""
    return MICRO_OPERATIONS.get(f.lower().lstrip(":"), "")


def describe_step(
    f: str, key: str, value: str, answered: bool = True, beside: Sequence[str] = ()
) -> str:
    """Describes a micro-operation: ``appended 3 to x``.

    value: as JSON.
    beside: the elements or lists that a long list is compared with, so that shortening keeps what
        matters.
    """
    meaning = meaning_of(f)
    if (key, meaning) == ("null", "scan"):
        key = "all keys"
    elif key.isdigit():
        key = f"key {key}"
    else:
        key = _shorten(key)
    if meaning in ("read", "scan") and not answered:
        return f"{'read' if meaning == 'read' else 'scanned'} {key}"
    if value != "null":
        value = _shorten(value, beside)
    elif meaning == "increment":
        value = "1"
    else:
        value = "nil"
    return STEPS.get(meaning, "{f} {key} {value}").format(f=_shorten(f), key=key, value=value)


def _shorten(text: str, beside: Sequence[str] = ()) -> str:
    """Shortens a value.

    A list keeps its ends, and the positions that match or differ from those in `beside`.
    """
    if len(text) <= MAX_LENGTH:
        return text
    members = text[1:-1].split(",")
    if text.startswith("[") and max(map(len, members)) <= MAX_LENGTH:
        return _shorten_list(members, beside)
    return f"{text[: MAX_LENGTH // 2]}…{text[-MAX_LENGTH // 3 :]}"


def _shorten_list(members: Sequence[str], beside: Sequence[str]) -> str:
    important = [position for position, member in enumerate(members) if member in beside][:2]
    for other in beside:
        if other.startswith("["):
            pairs = enumerate(zip(members, other[1:-1].split(","), strict=False))
            differing = [position for position, (own, theirs) in pairs if own != theirs]
            important += differing[:1]

    kept = set()
    for position in (0, *important, len(members) - 2):
        kept |= {position - 1, position, position + 1}

    shown = []
    for position, member in enumerate(members):
        if position in kept:
            shown.append(member)
        elif position - 1 in kept:
            shown.append("…")
    return f"[{','.join(shown)}]"
