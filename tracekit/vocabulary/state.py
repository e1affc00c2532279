"""How a domain declares a process's state, which the report and ``tracekit show --at`` display."""

from tracekit.base.immutable import immutable_value

UNKNOWN = "?"
NOTHING = "–"
"""Shown where nothing has been recorded yet of something that a process does once, such as a
decision."""


@immutable_value
class Assignment:
    """One way for an event to set a variable: to one of its fields, a fixed text, or else unknown.

    Attributes
    ----------
    field: the field that has the value. Events without it assign nothing.
    at: the names of the events, or all by default.
    on_receipt: whether receives with these names count too. Usually they describe their sender.
    """

    field: str = ""
    at: tuple[str, ...] = ()
    text: str = ""
    on_receipt: bool = False


@immutable_value
class Variable:
    """A value that stays until the process's next assignment.

    Attributes
    ----------
    assignments: the first one that fits an event applies.
    initially: what is shown before the first assignment.
    is_keyed: whether there is one for each value of `State.key`. An event without a key assigns all
        of them.
    is_volatile: whether a crash or a restart makes it unknown.
    within: a field whose change makes it unknown, as a new term does with a vote.
    only_advances: whether an assignment never undoes one that is listed before it, as when a
        message is sent again.
    """

    name: str
    assignments: tuple[Assignment, ...]
    initially: str = UNKNOWN
    is_keyed: bool = True
    is_volatile: bool = False
    within: str = ""
    only_advances: bool = False


@immutable_value
class Collection:
    """Things that a process has for a while, such as locks.

    Attributes
    ----------
    added_at, removed_at: event names. Adding an item again replaces it.
    identity: the fields that tell items apart.
    label: phrases with one field each, such as ``token {lock.token}``. Those whose field is absent
        are left out.
    cleared_at: the events that remove all items.
    is_volatile: whether a crash or a restart does so too.
    """

    name: str
    added_at: tuple[str, ...]
    removed_at: tuple[str, ...]
    identity: tuple[str, ...]
    label: tuple[str, ...]
    cleared_at: tuple[str, ...] = ()
    is_volatile: bool = False


@immutable_value
class State:
    """A domain's part of a process's state. It is shown as a table with a row for each process.

    Attributes
    ----------
    key: the field that tells instances apart, such as ``paxos.instance``.
    key_word: what stands before a key in a heading, such as ``instance``.
    """

    title: str
    variables: tuple[Variable, ...] = ()
    collections: tuple[Collection, ...] = ()
    key: str = ""
    key_word: str = ""


def latest(field: str, *at: str) -> tuple[Assignment, ...]:
    """The assignments of a variable that is a field's latest value, at these events or at any."""
    return (Assignment(field, at),)
