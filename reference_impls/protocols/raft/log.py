"""A server's log, its entries, and the snapshot that may replace its prefix (paper 5.3, 6, 7)."""

from collections.abc import Collection, Sequence
from typing import NamedTuple

from reference_impls.workloads.kv_store import Command


class Configuration(NamedTuple):
    """The members of the cluster.

    Attributes
    ----------
    voters: the servers whose majority decides.
    outgoing: in joint consensus, the voters of the old configuration, whose majority is needed too
        (paper 6).
    learners: servers that get every entry but have no vote (thesis 4.2.1).
    """

    voters: tuple[str, ...]
    outgoing: tuple[str, ...] = ()
    learners: tuple[str, ...] = ()

    @property
    def digest(self) -> str:
        """A string that is equal only for equal configurations."""
        parts = ("", self.voters), ("outgoing ", self.outgoing), ("learners ", self.learners)
        return "configuration " + ", ".join(
            word + " ".join(names) for word, names in parts if names or not word
        )

    @property
    def members(self) -> tuple[str, ...]:
        """All members, without duplicates."""
        return tuple(dict.fromkeys((*self.voters, *self.outgoing, *self.learners)))

    @property
    def electors(self) -> tuple[str, ...]:
        """The servers whose votes and replicas count, in either configuration."""
        return tuple(dict.fromkeys((*self.voters, *self.outgoing)))

    @property
    def groups(self) -> tuple[tuple[str, ...], ...]:
        """The groups that each need a majority."""
        return (self.voters, self.outgoing) if self.outgoing else (self.voters,)

    def agree(self, names: Collection[str]) -> bool:
        """Whether these servers are a majority.

        In joint consensus, they must be one in both configurations.
        """
        return all(
            sum(voter in names for voter in group) > len(group) // 2 for group in self.groups
        )

    @property
    def recorded(self) -> str:
        """The form used in rows: the voters, and after a slash the outgoing voters."""
        return " ".join(self.voters) + (f" / {' '.join(self.outgoing)}" if self.outgoing else "")


class Entry(NamedTuple):
    """A log entry: the term in which a leader created it, and its command.

    None is a no-op (paper 8).
    """

    term: int
    command: Command | Configuration | None

    @property
    def digest(self) -> str:
        """A string that is equal only for equal commands."""
        return "no-op" if self.command is None else self.command.digest


class Snapshot(NamedTuple):
    """A state that replaces the log up to an entry (Figure 13).

    Attributes
    ----------
    last_index, last_term: the index and term of the last entry that it includes.
    configuration: the latest configuration up to that entry, with its index.
    values, sessions: the state machine; see `KvStore`.
    digest: a digest of the state machine, which is equal for equal states.
    """

    last_index: int
    last_term: int
    configuration: tuple[int, Configuration]
    values: tuple[tuple[str, str], ...]
    sessions: tuple[tuple[str, int, bool, str | None], ...]
    digest: str


class Log:
    """The entries after the snapshot. Indexes start at 1.

    Attributes
    ----------
    base, base_term: the index and term of the last entry that the snapshot includes, or 0 without a
        snapshot.
    """

    __slots__ = ("base", "base_term", "entries")

    def __init__(self, base: int = 0, base_term: int = 0, entries: Sequence[Entry] = ()) -> None:
        self.base = base
        self.base_term = base_term
        self.entries = list(entries)

    @property
    def last_index(self) -> int:
        """The index of the last entry, or 0 for an empty log."""
        return self.base + len(self.entries)

    @property
    def last_term(self) -> int:
        """The term of the last entry, or 0 for an empty log."""
        return self.entries[-1].term if self.entries else self.base_term

    def term_at(self, index: int) -> int:
        """The term of an entry, or 0 for index 0.

        The index must not be below the snapshot's last entry.
        """
        return self.entries[index - self.base - 1].term if index > self.base else self.base_term

    def at(self, index: int) -> Entry:
        """The entry at an index after the snapshot."""
        return self.entries[index - self.base - 1]

    def since(self, index: int, most: int | None = None) -> tuple[Entry, ...]:
        """The entries from an index on, which must be after the snapshot."""
        start = index - self.base - 1
        return tuple(self.entries[start:] if most is None else self.entries[start : start + most])

    def replace(self, index: int, entries: Sequence[Entry]) -> None:
        """Replaces the entries from an index on."""
        self.entries[index - self.base - 1 :] = entries

    def compact(self, index: int, term: int) -> bool:
        """Replaces the log up to an entry with a snapshot, and returns whether the rest was kept.

        The rest is retained if the log has that very entry (Figure 13, rule 6). Otherwise it is
        discarded (rule 7).
        """
        retained = self.base <= index <= self.last_index and self.term_at(index) == term
        self.entries = self.entries[index - self.base :] if retained else []
        self.base = index
        self.base_term = term
        return retained
