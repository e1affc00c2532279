"""A site in atomic commitment: the log, the locks and the messages that 2PC and 3PC share.

It follows Bernstein, Hadzilacos & Goodman, "Concurrency Control and Recovery in Database Systems",
1987, chapter 7, and numbers in comments refer to its sections. A transaction writes some keys, and
each key belongs to one site. A site votes
yes if it can immediately lock all of its keys that the transaction writes. Nothing waits for a
lock.

Neither protocol implements the writes themselves, only the decision about them. Nor is the log
truncated (7.4), so it grows for the whole run.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from random import Random
from typing import Any, ClassVar, NamedTuple

from reference_impls.runtime.effects import (
    CancelTimer,
    Effect,
    Message,
    Note,
    Persist,
    Reply,
    Send,
    SetTimer,
)
from reference_impls.workloads.transactions import Outcome

CLAIMS = tuple(
    f"atomic-commit.{rule}"
    for rule in (
        "agreement",
        "irrevocable",
        "one-vote",
        "validity",
        "commit-when-possible",
        "termination",
    )
)
"""What every atomic commitment protocol promises: AC1, AC2, that votes are final too, AC3, AC4 and
AC5 (7.3)."""

YES = "yes"
NO = "no"
COMMIT = "commit"
ABORT = "abort"


@dataclass(frozen=True, slots=True)
class About:
    """The base class of all messages. It carries only the id of a transaction."""

    EVENT: ClassVar[str]
    txn: str

    @property
    def event(self) -> str:
        """The name of its rows."""
        return self.EVENT

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        return {"commit.txn": self.txn}


@dataclass(frozen=True, slots=True)
class VoteRequest(About):
    """The coordinator asks for a vote.

    It lists the participants, so that they can ask each other later (7.4).
    """

    EVENT = "commit.vote_request"
    participants: tuple[str, ...]
    keys: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Vote(About):
    """A participant's vote."""

    EVENT = "commit.vote"
    vote: str

    def fields(self) -> Mapping[str, Any]:
        return {"commit.txn": self.txn, "commit.message_vote": self.vote}


@dataclass(frozen=True, slots=True)
class Decision(About):
    """The coordinator announces its decision."""

    EVENT = "commit.decision"
    decision: str

    def fields(self) -> Mapping[str, Any]:
        return {"commit.txn": self.txn, "commit.message_decision": self.decision}


class Record(NamedTuple):
    """A record of the distributed transaction log (7.4).

    Attributes
    ----------
    kind: start, yes, pre-commit, commit, abort or end.
    participants, keys: in start and yes records, the sites to ask after a crash and the keys to
        lock again.
    """

    kind: str
    txn: str
    coordinator: str = ""
    participants: tuple[str, ...] = ()
    keys: tuple[str, ...] = ()


class Locks:
    """An exclusive lock for each key."""

    def __init__(self) -> None:
        self.holder: dict[str, str] = {}

    def conflict(self, keys: Iterable[str]) -> str:
        """The reason why the keys cannot all be locked, or an empty string if they can."""
        taken = next((key for key in keys if key in self.holder), None)
        return "" if taken is None else f"{taken} is locked by {self.holder[taken]}"

    def take(self, keys: Iterable[str], txn: str) -> None:
        """Locks all the keys for a transaction."""
        self.holder.update(dict.fromkeys(keys, txn))

    def release(self, keys: Iterable[str], txn: str) -> None:
        """Releases those of the keys that the transaction holds."""
        for key in keys:
            if self.holder.get(key) == txn:
                del self.holder[key]


class Site:
    """A site's log and locks, and the effects of the current step.

    A handler writes to the log, then records what happened, and then sends. It never promises what
    a crash could undo.
    """

    def __init__(self, name: str, members: Sequence[str], random: Random) -> None:
        self.name = name
        self.members = tuple(members)
        self.random = random
        self.log: list[Record] = []
        self.locks = Locks()
        self._effects: list[Effect] = []

    def owner(self, key: str) -> str:
        """The site that owns a key.

        Keys are assigned round-robin, so k7 belongs to the seventh site.
        """
        return self.members[(int(key[1:]) - 1) % len(self.members)]

    def share(self, keys: Iterable[str], site: str) -> tuple[str, ...]:
        """Those of the keys that belong to a site."""
        return tuple(key for key in keys if self.owner(key) == site)

    def sites(self, keys: Iterable[str]) -> tuple[str, ...]:
        """The participants of a transaction that starts here.

        These are the owners of its keys, and this site as the coordinator.

        Every process has one vote, including the coordinator (7.3).
        """
        concerned = {self.owner(key) for key in keys} | {self.name}
        return tuple(member for member in self.members if member in concerned)

    def others(self, participants: Iterable[str]) -> list[str]:
        """All participants except this site."""
        return [site for site in participants if site != self.name]

    # Effects

    def _write(self, record: Record) -> None:
        """Appends a record to the log, and waits until it is stable."""
        self.log.append(record)
        self._effects.append(Persist({}, len(self.log), (record,)))

    def _note(self, txn: str, name: str = "", **fields: Any) -> None:
        """Records an event about a transaction."""
        named = {f"commit.{field}": value for field, value in fields.items() if value}
        self._effects.append(Note({"commit.txn": txn, **named}, name))

    def _send(self, to: str, message: Message) -> None:
        self._effects.append(Send(to, message))

    def _answer(self, client: str, txn: str, decision: str) -> None:
        """Tells the coordinator's client the decision. After a crash the client is unknown."""
        if client:
            self._effects.append(Reply(client, Outcome(txn, decision)))

    def _start_timer(self, what: str, txn: str, delay_ns: int) -> None:
        self._effects.append(SetTimer(f"{what} {txn}", delay_ns))

    def _stop_timer(self, what: str, txn: str) -> None:
        self._effects.append(CancelTimer(f"{what} {txn}"))
