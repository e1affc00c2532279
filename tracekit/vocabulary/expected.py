"""Which fields an event must have.

`tracekit.checks.rules.incomplete` finds the events that lack one.
"""

from tracekit.base.immutable import immutable_value
from tracekit.trace.schema import Kind

SORT = ("name", "kind")
"""Events with the same name and kind are of one sort."""


@immutable_value
class Expected:
    """Some events must have some fields, or no rule that reads them can hold.

    By default, they must have a field if one of them has it. A run may leave it out altogether.

    Attributes
    ----------
    fields: the fields. Each is judged on its own.
    events: the names of the events, or globs. If empty, events of any name or none.
    kinds: only events of these kinds.
    having: only events that have one of these fields. An empty list does not count.
    unless: a field and a value that exempt an event.
    like: an event must have a field only if another one has it that agrees in these columns.
    always: the events must have the fields even if none has them.
    """

    fields: tuple[str, ...]
    events: tuple[str, ...] = ()
    kinds: tuple[Kind, ...] = ()
    having: tuple[str, ...] = ()
    unless: tuple[str, str] | None = None
    like: tuple[str, ...] = ()
    always: bool = False


def name_with(*fields: str) -> Expected:
    """An internal event with one of these fields must have a name, as rules select it by name."""
    return Expected(("name",), kinds=(Kind.INTERNAL,), having=fields, always=True)


MESSAGES = (Kind.SEND, Kind.RECEIVE)
HYBRID = ("hlc.physical_ns", "hlc.logical")

OF_EVERY_DOMAIN = (
    # Messages from clients often have no ids, while those between servers do.
    Expected(("message",), kinds=MESSAGES, like=("name",)),
    # A process with a clock stamps all its messages, but perhaps not its other events.
    Expected(("lamport", "vclock", *HYBRID), kinds=MESSAGES, like=("process",)),
    Expected(HYBRID, having=HYBRID),
    Expected(("op",), kinds=(Kind.INVOKE, Kind.OK, Kind.FAIL), like=("process",)),
    Expected(("key",), kinds=(Kind.INVOKE,), like=("f", "kind")),
)
"""What is expected of the columns that belong to no domain. It binds only the rules that say that
they read them."""
