"""A sighting is a place where a server recorded a client's call.

Events, lines of logs and spans all give them.
"""

from collections.abc import Mapping
from dataclasses import KW_ONLY
from typing import Any, Protocol

from tracekit.analysis.causes.calls import Call
from tracekit.base.immutable import immutable
from tracekit.base.locations import parse_event, parse_place
from tracekit.inputs.recognize.server_line import Stage
from tracekit.results import WitnessEvent


@immutable
class Sighting:
    """A server's record of a call.

    Attributes
    ----------
    log, position: two sightings of one server in the same log happened in the order of their
        positions.
    time: on the clock of the calls. None if it is not recorded.
    message, peer: the message that it sends or receives, and the other end.
    row: its row, if it is an event of the trace.
    """

    _: KW_ONLY
    server: str
    stage: Stage
    event: WitnessEvent
    log: str
    position: int
    time: int | None
    message: str | None = None
    peer: str | None = None
    row: int | None = None

    def as_event(self, text: str) -> Mapping[str, Any]:
        """The fields of an event that stands for a sighting outside the trace."""
        source, line = parse_place(self.event.source)
        fields = {
            "process": parse_event(self.event.event).process,
            "seq": self.position,
            "kind": "internal",
            "name": text,
            "time_ns": self.time,
        }
        if line is not None:
            fields |= {"source": source, "line": line}
        return fields


class Evidence(Protocol):
    """One sort of record of what the servers did."""

    def serving(self, read: Call, server: str | None) -> Sighting | None:
        """Where a read was served.

        server: who served it, if the client recorded that.
        """

    def of_write(self, write: Call) -> list[Sighting]:
        """Where servers recorded a write."""

    def shows(self, server: str, write: Call, stage: Stage | None = None) -> bool:
        """Whether a server records such writes at all, at this stage or at any.

        Only then is its silence evidence.
        """

    def skew_ns(self, server: str, call: Call) -> int | None:
        """How far the clocks of a server and of a call's client may differ.

        None if nothing bounds that.
        """


def find_first_applies(source: Evidence, write: Call) -> dict[str, Sighting]:
    """Each server's first record of applying a write."""
    applies = [one for one in source.of_write(write) if one.stage is Stage.APPLIED]
    applies.sort(key=lambda one: one.position, reverse=True)
    return {one.server: one for one in applies}
