"""Watches: streams in which a store reports its numbered changes (etcd's revisions) to a client."""

from collections.abc import Mapping
from typing import Any

from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary
from tracekit.vocabulary.expected import SORT, Expected, name_with


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event: ``sees x change at revision 7``."""
    key = fields.get("watch.key", "?")
    revision = fields.get("watch.revision")
    if name == "watch.create":
        keys = f"{key}*" if fields.get("watch.prefix") else key
        return f"watches {keys}" + (f" from revision {revision}" if revision else "")
    if name == "watch.event":
        change = "deleted" if fields.get("watch.type") == "delete" else "change"
        change += f" to {fields['watch.value']}" if "watch.value" in fields else ""
        return f"sees {key} {change} at revision {'?' if revision is None else revision}"
    if name == "watch.progress":
        return f"is told that it is up to date at revision {revision}"
    return name


EXPECTED = (
    Expected(("watch.key", "watch.revision"), ("watch.event",), always=True),
    Expected(("watch.revision",), ("watch.progress",), always=True),
    Expected(("watch.key",), ("watch.create",)),
    Expected(("watch.response", "watch.type"), ("watch.event",)),
    Expected(("watch.value", "watch.created"), ("watch.event",), unless=("watch.type", "delete")),
    Expected(("watch.previous_value",), having=("watch.previous_revision",)),
    Expected(("watch.previous_revision",), having=("watch.previous_value",)),
    Expected(("watch.id",), ("watch.*",), like=("process", *SORT)),
    name_with("watch.key", "watch.revision"),
)

VOCABULARY = Vocabulary(
    domain="watch",
    summary="Watches: the changes that a store reports to its clients, by revision",
    fields=(
        Field(
            "watch.id",
            Type.TEXT_OR_INT,
            "Identifies one of the process's watches. If absent, the process has one watch at a "
            "time.",
        ),
        Field(
            "watch.key",
            Type.TEXT_OR_INT,
            "The key that changed; at watch.create, the key that is watched.",
        ),
        Field(
            "watch.prefix",
            Type.BOOL,
            "At watch.create, true if all keys that begin with watch.key are watched.",
        ),
        Field(
            "watch.revision",
            Type.INT,
            "The revision of the change or progress notification. "
            "At watch.create, the first revision that is requested. "
            "If that is absent or 0, the watch starts at the current revision.",
        ),
        Field("watch.response", Type.INT, "Which of the watch's responses the event came in."),
        Field("watch.type", Type.TEXT, "The type of change: put or delete."),
        Field(
            "watch.value",
            Type.TEXT_OR_INT,
            "The value that was put, written like the field value of operations.",
        ),
        Field("watch.created", Type.BOOL, "Whether the key did not exist before the change."),
        Field(
            "watch.previous_revision",
            Type.INT,
            "The revision of the key's previous change, if it existed.",
        ),
        Field(
            "watch.previous_value",
            Type.TEXT_OR_INT,
            "The value that the key has had since that revision.",
        ),
    ),
    events={
        "watch.create": (
            "The process starts a watch. An earlier one with the same watch.id has ended."
        ),
        "watch.event": "The watch reports that a key was written or deleted.",
        "watch.progress": (
            "The store says that the watch has reported every change up to a revision (a bookmark)."
        ),
    },
    describe=describe,
    expected=EXPECTED,
)
