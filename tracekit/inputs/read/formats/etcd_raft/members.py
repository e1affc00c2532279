"""Works out which log entries of an etcd Raft trace are configurations.

`ChangeConf` lists the servers that the leader's next entry adds and removes. Several changes at
once enter joint consensus. The entry that leaves it is the only one that a leader appends without
an event. Index and term identify an entry.

The trace does not show that the application refused a change, or asked for joint consensus for a
single change. So the result is compared with the voters that leaders use, and is discarded if it
does not explain them.
"""

from collections import defaultdict
from typing import NamedTuple

from tracekit.inputs.read.formats.etcd_raft.events import Event
from tracekit.inputs.read.formats.etcd_raft.logs import Terms

LAG = 64
"""A leader's voters are looked for in this many of its latest configurations. A correct leader lags
by one."""


class Configuration(NamedTuple):
    """The voters and, in joint consensus, the outgoing voters."""

    voters: frozenset[str]
    outgoing: frozenset[str] = frozenset()

    def __str__(self) -> str:
        return " / ".join(" ".join(sorted(group)) for group in self if group)

    def apply(self, changes: tuple[tuple[str, str], ...]) -> Configuration:
        """Applies (action, server) pairs. A learner does not vote."""
        voters = self.voters
        for action, server in changes:
            voters = voters | {server} if action == "AddNewServer" else voters - {server}
        return Configuration(voters, self.voters) if len(changes) > 1 else Configuration(voters)


class Configurations:
    """Tracks configurations through the events, in order.

    Attributes
    ----------
    entries: the configuration entries, by index and term.
    held: the configurations in each process's log, with their indexes. Index 0 has the initial one.
    unexplained: the first line at which a leader's voters do not follow from its log, or 0.
    """

    def __init__(self) -> None:
        self.entries: dict[tuple[int, int | None], Configuration] = {}
        self.held = defaultdict[str, list[tuple[int, Configuration]]](
            lambda: [(0, Configuration(frozenset()))]
        )
        self.previous: dict[str, Event] = {}
        self.unexplained = 0

    def follow(self, event: Event, start: int | None, terms: Terms) -> list[str] | None:
        """Returns ``raft.entry_configurations`` for the next event.

        That event wrote `terms` from index `start`.
        """
        held = self.held[event.process]
        before = self.previous.get(event.process, event)
        self.previous[event.process] = event
        if event.shows_voters and not held[0][1].voters:
            held[0] = 0, _voters_in_use(event)
        if (
            event.role == "StateLeader"
            and not self.unexplained
            and not self._explain(event, before)
        ):
            self.unexplained = event.line
        if start is None:
            return None

        while held[-1][0] >= start:
            held.pop()
        written = [self.entries.get(entry) for entry in enumerate(terms, start)]
        held += [(index, entry) for index, entry in enumerate(written, start) if entry]
        return [str(entry or "") for entry in written] if any(written) else None

    def _explain(self, event: Event, before: Event) -> bool:
        """Records any configuration that a leader just appended.

        Returns whether its log explains its voters.
        """
        held = self.held[event.process]
        index, latest = held[-1]
        if before.name == "ChangeConf" and event.name == "Replicate":
            return False  # the change may be any entry of this batch
        announced = before.name in ("Replicate", "BecomeLeader") or event.name == "BecomeLeader"
        if (
            event.length > before.length
            and not announced
            and (before.name == "ChangeConf" or latest.outgoing)
        ):
            self.entries[event.length, event.term] = latest.apply(before.changes)
            refused = _voters_in_use(event) != latest and index <= before.commit
            return (
                event.length == before.length + 1
                and bool(before.changes or latest.outgoing)
                and not refused
            )
        if event.name == "BecomeLeader" or event.voters != before.voters:
            return _voters_in_use(event) in (entry for _, entry in held[-LAG:])
        return True


def _voters_in_use(event: Event) -> Configuration:
    return Configuration(*map(frozenset, event.voters))
