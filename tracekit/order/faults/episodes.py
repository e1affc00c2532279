"""Pairs the events that start and end a fault: partition and healing, or crash and restart."""

from collections.abc import Sequence
from dataclasses import replace

from tracekit.base.immutable import immutable_value
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
lazy from tracekit.vocabulary.fault import describe_messages

FAULTS = (Kind.FAULT, Kind.CRASH, Kind.RESTART)
MESSAGE_FAULTS = ("drop-messages", "hold-messages")
"""The states that affect chosen messages. Several may last at once, and each has its own end."""


@immutable_value
class Episode:
    """One fault, from its start to its end.

    Attributes
    ----------
    name: that of its first event, such as ``fault.partition``, or else the event's kind.
    state: what lasts, such as ``partition``, ``pause`` or ``crash``.
    process: whom it affects. It is empty if that is not one process.
    groups: the sides of a partition, each with its names separated by spaces.
    start, end: rows. They are equal for an instantaneous fault, and `end` is None for one that
        never ended.
    messages: what one of the `MESSAGE_FAULTS` affects: ``Prepare from n1 to n2``. Such a fault has
        no `groups`, because it does not split the network.
    """

    name: str
    state: str
    process: str
    groups: tuple[str, ...]
    start: int
    end: int | None
    messages: str = ""

    @property
    def is_one_way(self) -> bool:
        """Whether only the messages from the first of two groups to the second are lost."""
        return self.name == "fault.one-way-partition" and len(self.groups) == 2


def episodes(trace: Trace, rows: Sequence[int]) -> list[Episode]:
    """The episodes among some events of the kinds `FAULTS`.

    The events must be in the order in which they happened.

    A crash lasts until its process restarts. A fault event is instantaneous, unless its name starts
    a state that a later event ends: ``partition`` and ``heal``, ``slow`` and ``slow-end``,
    ``start-x`` and ``stop-x``.
    """
    names = trace.get("name")
    victims = trace.get("fault.process")
    groups = trace.lists("fault.groups")
    named = {
        row: str((names and names.at(row)) or "fault")
        for row in rows
        if trace.kind[row] == Kind.FAULT
    }
    ended = {state for begins, state in map(_parse_name, set(named.values())) if begins is False}
    paired: list[Episode] = []
    pending: dict[tuple[str, str], int] = {}
    overlapping: dict[tuple[str, str], list[int]] = {}
    for row in rows:
        if row in named:
            name = named[row]
            process = str((victims and victims.at(row)) or "")
            begins, state = _parse_name(name)
            begins = True if begins is None and state in ended else begins
        else:
            name = Kind(trace.kind[row]).label
            process = trace.processes[trace.process[row]]
            begins = name == "crash"
            state = "crash"
        if state in MESSAGE_FAULTS:
            messages = describe_messages(trace.fields(row))
            alike = overlapping.setdefault((state, messages), [])
            if begins is not False:
                alike.append(len(paired))
                paired.append(Episode(name, state, "", (), row, None, messages=messages))
            elif alike:
                oldest = alike.pop(0)
                paired[oldest] = replace(paired[oldest], end=row)
            continue
        earlier = pending.pop((process, state), None)
        if earlier is not None:
            paired[earlier] = replace(paired[earlier], end=row)
        if begins:
            pending[process, state] = len(paired)
        if begins is not False:
            sides = tuple(map(str, (groups and groups.at(row)) or ()))
            paired.append(Episode(name, state, process, sides, row, None if begins else row))
    return paired


def _parse_name(name: str) -> tuple[bool | None, str]:
    """Whether the fault starts a state (True), ends one (False) or does neither (None).

    It also returns which state that is.
    """
    word = name.lower().rpartition(".")[2].replace("_", "-").lstrip(":")
    if word == "heal" or (
        word.endswith("partition") and not word.startswith(("start", "stop", "begin", "end"))
    ):
        return word != "heal", "partition"
    first, _, rest = word.partition("-")
    if first in ("start", "begin", "stop", "end", "heal"):
        return first in ("start", "begin"), rest
    rest, _, last = word.rpartition("-")
    if last in ("start", "begin", "stop", "end", "heal"):
        return last in ("start", "begin"), rest
    return None, word
