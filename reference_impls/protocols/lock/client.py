"""A client that acquires locks, and writes to the storage while it holds them.

It tracks when its lease ends.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from random import Random
from typing import Any

from reference_impls.protocols.lock.messages import (
    LEASE,
    MILLISECOND,
    Acquire,
    Answer,
    Extend,
    Release,
    Write,
    Written,
    held,
)
from reference_impls.runtime.effects import (
    CancelTimer,
    Done,
    Effect,
    Message,
    Note,
    Persist,
    Send,
    SetTimer,
)
from reference_impls.runtime.process import Stable

RETRY = 40 * MILLISECOND
"""A request is resent to the next server after this long without a response."""
BACK_OFF = 20 * MILLISECOND
"""The pause after a redirect from a server that knows no leader."""
GIVE_UP = 1_500 * MILLISECOND
"""The client abandons a request after this long without the lock."""
TRIES = 4
"""How many times a release is sent before the lock is left to expire."""
THINK = (1 * MILLISECOND, 20 * MILLISECOND)
WORK = (2 * MILLISECOND, 40 * MILLISECOND)
"""The range of the time that a client works before each write."""
WAITS = (None, None, 0, 80 * MILLISECOND)
"""How long a client waits for a lock: forever, not at all (try-acquire), or with a timeout."""
TIMERS = ("work", "retry", "give-up", "lapse")


@dataclass
class Section:
    """One critical section, from the request to the release.

    Attributes
    ----------
    number: the number of the pending request. Responses to earlier ones are ignored.
    asked_ns: the client's clock when it asked for the lock, or for the pending extension.
    token, until_ns: once the lock is granted, its token and the client's clock when its part of the
        lease ends.
    writes: how many writes remain.
    extension: the number of the pending extension, or 0.
    leaving: how many times the release has been sent. It is 0 before and while the lock is used.
    """

    number: int
    lock: str
    wait_ns: int | None
    asked_ns: int
    writes: int
    token: int | None = None
    until_ns: int = 0
    extension: int = 0
    leaving: int = 0


class LockClient:
    """One client.

    Parameters
    ----------
    servers, storage, locks: the names of the servers, of the storage and of the locks.
    quota: how many critical sections it runs.
    lease: the length of a lease on the service's clock, in ns.
    """

    def __init__(
        self,
        name: str,
        servers: Sequence[str],
        storage: str,
        locks: Sequence[str],
        quota: int,
        random: Random,
        lease: int = LEASE,
    ) -> None:
        self.name = name
        self.servers = servers
        self.storage = storage
        self.locks = locks
        self.left = quota
        self.lease = lease
        self.random = random
        self.server = servers[0]
        self.number = 0
        self.section: Section | None = None
        self.given_up: set[int] = set()
        self.now = 0
        self._effects: list[Effect] = []

    # Inputs

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """After a crash it remembers its last request number and remaining work, but no locks."""
        self._effects = []
        if stable.cells:
            self.number = stable.cells["number"]
            self.left = stable.cells["left"]
            self._effects.append(Note({}, "lock.restart"))
        self._pause()
        return self._effects

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Starts a section, works, retries, gives up, or handles the end of the lease."""
        self._effects = []
        self.now = now_ns
        section = self.section
        if name == "next":
            self._begin()
        elif section is None:
            pass
        elif name == "work":
            self._work(section)
        elif name == "retry":
            self._retry(section)
        elif name == "lapse":
            self._on_lease_over(section)
        else:
            self.given_up.add(section.number)
            self._end()
        return self._effects

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """Handles a response from a server or from the storage."""
        self._effects = []
        self.now = now_ns
        section = self.section
        if isinstance(message, Answer) and message.status == "granted":
            self._on_granted(message)
        elif section is None or message.number not in (
            section.number,
            section.extension or section.number,
        ):
            pass  # a stale response
        elif isinstance(message, Written):
            self._on_written(section, message)
        elif message.status == "redirect":
            self._on_redirect(section, sender, message)
        elif message.status == "extended":
            self._on_extended(section, message)
        elif message.number == section.extension:
            self._leave(section)  # refused, because the service no longer knows the lease
        else:
            self._end()  # refused, or released
        return self._effects

    # The lease

    def _on_granted(self, message: Answer) -> None:
        """The lease counts from the client's first request, on its own clock (Gray & Cheriton)."""
        section = self.section
        if section is not None and section.token is None and message.number == section.number:
            section.token = message.token
            section.until_ns = self._lease_end(section)
            if section.until_ns <= self.now:
                self._leave(section, had=False)  # it expired before the grant arrived
                return
            self._record_holding(section, "lock.acquire")
            self._effects.append(CancelTimer("give-up"))
            self._proceed()
        elif message.number in self.given_up:
            self.given_up.discard(message.number)
            assert message.token is not None, "grants have tokens"
            self._send(self.server, Release(self._next_number(), message.lock, message.token))

    def _on_extended(self, section: Section, message: Answer) -> None:
        """An extension also counts from its request, and may also expire before it arrives."""
        if message.number != section.extension or section.leaving:
            return
        section.extension = 0
        section.until_ns = self._lease_end(section)
        if section.until_ns > self.now:
            self._record_holding(section, "lock.renew")
        else:
            self._on_lease_over(section)

    def _lease_end(self, section: Section) -> int:
        return section.asked_ns + held(self.lease)

    def _record_holding(self, section: Section, event: str) -> None:
        left = section.until_ns - self.now
        self._effects += [
            Note({**self._lock_fields(section), "lock.lease_ns": left}, event),
            SetTimer("lapse", left),
        ]

    def _on_lease_over(self, section: Section) -> None:
        """Stops considering the lock its own. Nobody needs to be told."""
        self._effects.append(Note(self._lock_fields(section), "lock.lapse"))
        self._end()

    # One section

    def _begin(self) -> None:
        if not self.left:
            self._effects.append(Done())
            return
        self.left -= 1
        number = self._next_number()
        lock = self.random.choice(self.locks)
        wait = self.random.choice(WAITS)
        section = self.section = Section(number, lock, wait, self.now, self.random.randint(1, 3))
        self._effects += [
            Note({"lock.name": lock, "lock.wait_ns": wait}, "lock.request"),
            SetTimer("give-up", GIVE_UP),
        ]
        self._ask(section)

    def _ask(self, section: Section) -> None:
        self._send(self.server, Acquire(section.number, section.lock, section.wait_ns))
        self._effects.append(SetTimer("retry", RETRY))

    def _work(self, section: Section) -> None:
        """Makes the next write, or leaves the section.

        It does not check its clock first, because it could be paused right after the check or the
        write could be delayed. The
        token is what protects the resource (Kleppmann 2016).
        """
        if not section.writes:
            self._leave(section)
            return
        if not section.extension and self.random.random() < 0.3:
            self._extend(section)
        self._write(section)

    def _extend(self, section: Section) -> None:
        assert section.token is not None, "it works with a lock only"
        section.extension = self._next_number()
        section.asked_ns = self.now
        self._send(self.server, Extend(section.extension, section.lock, section.token))

    def _write(self, section: Section) -> None:
        assert section.token is not None, "it works with a lock only"
        self._send(self.storage, Write(section.number, section.lock, section.token))
        self._effects.append(SetTimer("retry", RETRY))

    def _on_written(self, section: Section, message: Written) -> None:
        """A rejected write means that another client has the lock."""
        if section.leaving or message.number != section.number:
            return
        section.writes = max(0, section.writes - 1)
        if message.accepted:
            self._proceed()
        else:
            self._leave(section)

    def _leave(self, section: Section, had: bool = True) -> None:
        """Stops using the lock and releases it."""
        if had:
            self._effects.append(Note(self._lock_fields(section), "lock.leave"))
        self._effects += [CancelTimer("lapse"), CancelTimer("work"), CancelTimer("give-up")]
        section.number = self._next_number()
        section.extension = 0
        self._send_release(section)

    def _send_release(self, section: Section) -> None:
        assert section.token is not None, "it had the lock"
        section.leaving += 1
        self._send(self.server, Release(section.number, section.lock, section.token))
        self._effects.append(SetTimer("retry", RETRY))

    def _retry(self, section: Section) -> None:
        """Resends the request to the next server. A write is resent to the same storage."""
        if section.token is not None and not section.leaving:
            self._write(section)
            return
        self.server = self.servers[(self.servers.index(self.server) + 1) % len(self.servers)]
        if section.token is None:
            self._ask(section)
        elif section.leaving < TRIES:
            self._send_release(section)
        else:
            self._end()

    def _on_redirect(self, section: Section, sender: str, message: Answer) -> None:
        """Asks the leader, or retries a little later.

        While it uses the lock, it has nothing to ask.
        """
        if sender != self.server:
            return  # the request has since been sent elsewhere
        using = section.token is not None and not section.leaving
        if message.leader and message.leader != sender:
            self.server = message.leader
            if not using:
                self._send(self.server, self._request(section))
        elif not using:
            self._effects.append(SetTimer("retry", BACK_OFF))

    def _request(self, section: Section) -> Message:
        if section.token is None:
            return Acquire(section.number, section.lock, section.wait_ns)
        return Release(section.number, section.lock, section.token)

    def _end(self) -> None:
        self.section = None
        self._effects += [CancelTimer(name) for name in TIMERS]
        self._pause()

    # Helpers

    def _proceed(self) -> None:
        self._effects += [CancelTimer("retry"), SetTimer("work", self.random.randint(*WORK))]

    def _pause(self) -> None:
        self._effects.append(SetTimer("next", self.random.randint(*THINK)))

    def _lock_fields(self, section: Section) -> dict[str, Any]:
        return {"lock.name": section.lock, "lock.token": section.token}

    def _next_number(self) -> int:
        self.number += 1
        self._effects.append(Persist({"number": self.number, "left": self.left}))
        return self.number

    def _send(self, to: str, message: Message) -> None:
        self._effects.append(Send(to, message))
