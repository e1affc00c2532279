"""A server of the lock service.

The leader decides about locks, and followers store its decisions.
"""

from collections import deque
from collections.abc import Mapping, Sequence
from random import Random
from typing import Any, NamedTuple

from reference_impls.protocols.lock.messages import (
    LEASE,
    MILLISECOND,
    Acquire,
    Answer,
    Extend,
    Hold,
    LockTable,
    Operation,
    Prepare,
    Promise,
    Release,
    Status,
    Store,
    Stored,
    Version,
)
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
from reference_impls.runtime.process import Stable

HEARTBEAT = 20 * MILLISECOND
"""The interval at which the leader sends its table to the others."""
ELECTION_TIMEOUT = (70 * MILLISECOND, 140 * MILLISECOND)
"""A server tries to take over after hearing nothing for a time in this range."""


class Expire(NamedTuple):
    """A lease has expired on the leader's clock. This is queued like a client's request."""

    lock: str
    token: int


ANSWERS: Mapping[str, Status] = {"grant": "granted", "extend": "extended", "release": "released"}
"""The status that a client gets for each kind of operation."""

Asked = tuple[str, Acquire | Extend | Release | Expire]
"""A request with its sender."""


class LockNode:
    """One server. Locks are granted only while a majority of the servers is up and connected.

    Parameters
    ----------
    lease: the length of a lease on its clock, in ns.

    Attributes
    ----------
    epoch: the latest epoch that it leads or has promised to follow. Epoch e belongs to the server
        with index e mod n.
    version, table: the newest table that it stores.
    role: follower, candidate or leader.
    promises: on a candidate, the promise of each server that follows it.
    stored: on the leader, the servers that store the current table.
    deciding: on the leader, whether that table still lacks a majority. Nothing else is decided
        meanwhile.
    inbox: on the leader, the requests that wait to be decided.
    waiting: on the leader, the requests that wait for each lock to become free.
    until: on the leader, when each lock's lease ends on its clock.
    """

    def __init__(self, name: str, names: Sequence[str], random: Random, lease: int = LEASE) -> None:
        self.name = name
        self.lease = lease
        self.names = names
        self.others = [other for other in names if other != name]
        self.majority = len(names) // 2 + 1
        self.random = random
        self.now = 0
        self.epoch = 0
        self.version = Version(0, 0)
        self.table = LockTable({})
        self.role = "follower"
        self.promises: dict[str, Promise] = {}
        self.stored: set[str] = set()
        self.deciding = False
        self.inbox: deque[Asked] = deque()
        self.waiting: dict[str, list[Asked]] = {}
        self.until: dict[str, int] = {}
        self._effects: list[Effect] = []

    # Inputs

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """Promises and tables survive a crash, but waiting requests and lease deadlines do not."""
        again = bool(stable.cells)
        self.epoch = stable.cells.get("epoch", 0)
        self.version = stable.cells.get("version", self.version)
        self.table = stable.cells.get("table", self.table)
        self._effects = [
            Persist({"epoch": self.epoch}),
            Note({}, "lock.restart" if again else "lock.init"),
        ]
        self._reset_election_timer(0 if self.name == self.names[0] and not again else None)
        return self._effects

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """Handles a client's request, or a message from another server."""
        self._effects = []
        self.now = now_ns
        if isinstance(message, Acquire | Extend | Release):
            self._on_request(sender, message)
        elif isinstance(message, Prepare):
            self._on_prepare(sender, message)
        elif isinstance(message, Promise):
            self._on_promise(sender, message)
        elif isinstance(message, Store):
            self._on_store(sender, message)
        else:
            self._on_stored(sender, message)
        return self._effects

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Handles an election timeout, a heartbeat, a lease's end, or a client's wait timeout."""
        self._effects = []
        self.now = now_ns
        what, _, which = name.partition(" ")
        if what == "silence":
            self._campaign()
        elif what == "beat":
            self._send_table()
        elif what == "lease":
            self._on_lease_over(which)
        else:
            self._on_wait_timeout(which)
        return self._effects

    # Following: the acceptor of Paxos, phases 1 (b) and 2 (b)

    def _on_prepare(self, sender: str, message: Prepare) -> None:
        """Promises to follow no earlier epoch and reports its table.

        A stale candidate is told the current epoch.
        """
        if message.epoch < self.epoch:
            self._send(sender, Stored(self.epoch, self.version))
            return
        self._follow(message.epoch)
        self._send(sender, Promise(self.epoch, self.version, self.table))

    def _on_store(self, sender: str, message: Store) -> None:
        """Stores a newer table of the epoch that it follows, or of a later one."""
        if message.version.epoch >= self.epoch:
            self._follow(message.version.epoch)
            if message.version > self.version:
                self.version = message.version
                self.table = message.table
                self._effects.append(Persist({"version": self.version, "table": self.table}))
        self._send(sender, Stored(self.epoch, message.version))

    def _follow(self, epoch: int) -> None:
        """Follows the server that leads an epoch or is a candidate for it."""
        if epoch > self.epoch:
            self.epoch = epoch
            self._effects.append(Persist({"epoch": epoch}))
        if self.role != "follower":
            self._step_down()
        self._reset_election_timer()

    def _step_down(self) -> None:
        """Steps down, and forgets the leader's volatile state.

        That state is the waiting requests and the lease deadlines.
        """
        timers = [f"lease {lock}" for lock in self.until] + [
            f"wait {client}" for asked in self.waiting.values() for client, _ in asked
        ]
        self._effects += [CancelTimer("beat"), *(CancelTimer(name) for name in timers)]
        self.role = "follower"
        self.deciding = False
        self.inbox.clear()
        self.waiting.clear()
        self.until.clear()

    def _reset_election_timer(self, for_ns: int | None = None) -> None:
        wait = self.random.randint(*ELECTION_TIMEOUT) if for_ns is None else for_ns
        self._effects.append(SetTimer("silence", wait))

    # Taking over: the proposer of Paxos, phases 1 (a) and 2 (a)

    def _campaign(self) -> None:
        """Becomes a candidate for the next epoch that belongs to it."""
        index = self.names.index(self.name)
        n = len(self.names)
        self.epoch += (index - self.epoch - 1) % n + 1
        self.role = "candidate"
        self.promises = {self.name: Promise(self.epoch, self.version, self.table)}
        self._effects.append(Persist({"epoch": self.epoch}))
        for other in self.others:
            self._send(other, Prepare(self.epoch))
        self._reset_election_timer()
        self._lead_if_followed()

    def _on_promise(self, sender: str, message: Promise) -> None:
        """Counts a promise."""
        if self.role == "candidate" and message.epoch == self.epoch:
            self.promises[sender] = message
            self._lead_if_followed()

    def _lead_if_followed(self) -> None:
        """Becomes leader once it has a majority, starting from the newest table in their promises.

        Anything that an earlier leader revealed was stored by a majority, so one of them has that
        table or a newer one.
        """
        if len(self.promises) < self.majority:
            return
        self.role = "leader"
        self.table = self._recovered(list(self.promises.values()))
        self.version = Version(self.epoch, 0)
        self._effects.append(CancelTimer("silence"))
        # Every lease restarts, because a client may have got a grant or an extension just before
        # the takeover (Chubby, section 2.9).
        for lock, hold in sorted(self.table.holds.items()):
            if hold.held:
                self._begin_lease(lock, self._lease_at_takeover())
        self._store()

    def _recovered(self, promises: list[Promise]) -> LockTable:
        return max(promises, key=lambda promise: promise.version).table

    def _lease_at_takeover(self) -> int:
        return self.lease

    # Leading: one operation at a time

    def _on_request(self, sender: str, request: Acquire | Extend | Release) -> None:
        """Queues a request on the leader. Other servers redirect it."""
        if self.role == "leader":
            self.inbox.append((sender, request))
            self._decide()
            return
        leader = (
            self.names[self.epoch % len(self.names)]
            if self.role == "follower" and self.epoch
            else None
        )
        self._reply(sender, Answer(request.number, "redirect", request.lock, leader=leader))

    def _decide(self) -> None:
        """Handles queued requests until one makes a change that a majority must store first."""
        while self.inbox and not self.deciding:
            sender, request = self.inbox.popleft()
            if isinstance(request, Acquire):
                self._on_acquire(sender, request)
            elif isinstance(request, Extend):
                self._on_extend(sender, request)
            elif isinstance(request, Release):
                self._on_release(sender, request)
            else:
                self._on_expire(request)

    def _on_acquire(self, sender: str, request: Acquire) -> None:
        """Grants a free lock with the next token.

        For a held lock, the request waits as long as the client allows.
        """
        hold = self.table.holds.get(request.lock)
        if hold and (hold.holder, hold.number) == (sender, request.number):
            if hold.held:  # a retry after a lost response
                self._reply(sender, Answer(request.number, "granted", request.lock, hold.token))
            return
        if hold is None or not hold.held:
            granted = Hold(sender, request.number, self.table.token + 1, held=True)
            self._propose(Operation("grant", request.lock, granted, sender, request.number))
        elif request.wait_ns == 0:
            self._refuse(sender, request)
        else:
            self._wait(sender, request)

    def _wait(self, sender: str, request: Acquire) -> None:
        queue = self.waiting.setdefault(request.lock, [])
        earlier = [asked for asked in queue if asked[0] == sender]
        if (sender, request) in earlier:
            return  # a retry
        for asked in earlier:
            queue.remove(asked)
        queue.append((sender, request))
        if request.wait_ns is not None:
            self._effects.append(SetTimer(f"wait {sender}", request.wait_ns))

    def _on_wait_timeout(self, client: str) -> None:
        """Refuses a request whose lock did not become free within its timeout."""
        for queue in self.waiting.values():
            for asked in [asked for asked in queue if asked[0] == client]:
                queue.remove(asked)
                self._refuse(client, asked[1])

    def _on_extend(self, sender: str, request: Extend) -> None:
        """Restarts the lease, unless it has expired."""
        hold = self.table.holds.get(request.lock)
        if hold is not None and self._may_extend(sender, request, hold):
            self._propose(Operation("extend", request.lock, hold, sender, request.number))
        else:
            self._refuse(sender, request)

    def _on_release(self, sender: str, request: Release) -> None:
        """Releases the lock, if the sender is its holder."""
        hold = self.table.holds.get(request.lock)
        if hold is not None and self._may_release(sender, request, hold):
            self._propose(
                Operation(
                    "release", request.lock, hold._replace(held=False), sender, request.number
                )
            )
        else:
            self._refuse(sender, request)

    def _on_lease_over(self, lock: str) -> None:
        """Queues the expiry. The leader's clock decides, because the client may be unreachable."""
        hold = self.table.holds.get(lock)
        if self.role == "leader" and hold is not None and hold.held:
            self.inbox.append((self.name, Expire(lock, hold.token)))
            self._decide()

    def _on_expire(self, request: Expire) -> None:
        """Expires the lease, unless it was extended or released while the expiry was queued."""
        lock = request.lock
        hold = self.table.holds[request.lock]
        if not hold.held or hold.token != request.token:
            return
        if self.now >= self.until[lock]:
            self._propose(Operation("expire", lock, hold._replace(held=False), self.name))
        else:
            # A timer may fire a nanosecond early on this clock.
            self._effects.append(
                SetTimer(f"lease {lock}", max(MILLISECOND, self.until[lock] - self.now))
            )

    def _may_extend(self, sender: str, request: Extend, hold: Hold) -> bool:
        return hold.held and (hold.holder, hold.token) == (sender, request.token)

    def _may_release(self, sender: str, request: Release, hold: Hold) -> bool:
        return hold.held and (hold.holder, hold.token) == (sender, request.token)

    def _propose(self, operation: Operation) -> None:
        """Phase 2 (a): proposes the next table, which takes effect once a majority stores it.

        The server's lease starts here, which is after the client asked and so after the client's
        part of it started.
        """
        self.table = self.table.after(operation)
        if operation.what in ("grant", "extend"):
            self._begin_lease(operation.lock, self.lease)
        self._store()

    def _begin_lease(self, lock: str, for_ns: int) -> None:
        self.until[lock] = self.now + for_ns
        self._effects.append(SetTimer(f"lease {lock}", for_ns))

    def _store(self) -> None:
        self.version = Version(self.epoch, self.version.number + 1)
        self.deciding = True
        self.stored = {self.name}
        self._effects.append(Persist({"version": self.version, "table": self.table}))
        self._send_table()
        self._on_majority()

    def _send_table(self) -> None:
        for other in self.others:
            self._send(other, Store(self.version, self.table))
        self._effects.append(SetTimer("beat", HEARTBEAT))

    def _on_stored(self, sender: str, message: Stored) -> None:
        """Counts an acknowledgement, or follows a later epoch."""
        if message.epoch > self.epoch:
            self._follow(message.epoch)
        elif self.role == "leader" and message.version == self.version:
            self.stored.add(sender)
            self._on_majority()

    def _on_majority(self) -> None:
        """Completes an operation that a majority stores, so that any new leader finds it.

        Then starts the next.
        """
        if not self.deciding or len(self.stored) < self.majority:
            return
        self.deciding = False
        if self.version.number == 1:
            self._effects.append(Note({"lock.epoch": self.epoch}, "lock.lead"))
        operation = self.table.last
        if operation is not None:
            # After a takeover the last operation is announced again, since the old leader may have
            # crashed before it could.
            self._announce(operation)
        if self.version.number == 1:
            self._record_kept_locks(operation)
        self._decide()

    def _announce(self, operation: Operation) -> None:
        what, lock, hold, by, number = operation
        fields: dict[str, Any] = {
            "lock.name": lock,
            "lock.holder": hold.holder,
            "lock.token": hold.token,
        }
        if what in ("grant", "extend"):
            fields["lock.lease_ns"] = self.until[lock] - self.now
        if what == "release":
            fields["lock.by"] = by
        self._effects.append(Note(fields, f"lock.{what}"))
        status = ANSWERS.get(what)
        if status is not None:
            self._reply(by, Answer(number, status, lock, hold.token))
        if not hold.held:
            self._effects.append(CancelTimer(f"lease {lock}"))
            self.until.pop(lock, None)
            queue = self.waiting.get(lock)
            if queue:
                client, request = queue.pop(0)
                self._effects.append(CancelTimer(f"wait {client}"))
                self.inbox.appendleft((client, request))

    def _record_kept_locks(self, announced: Operation | None) -> None:
        """After a takeover, records that the held locks are still held."""
        for lock, hold in sorted(self.table.holds.items()):
            if hold.held and not (
                announced is not None and announced.lock == lock and announced.what == "grant"
            ):
                fields = {"lock.name": lock, "lock.holder": hold.holder, "lock.token": hold.token}
                self._effects.append(
                    Note({**fields, "lock.lease_ns": self.until[lock] - self.now}, "lock.keep")
                )

    def _refuse(self, sender: str, request: Acquire | Extend | Release | Expire) -> None:
        assert not isinstance(request, Expire), "nobody asked for it"
        self._effects.append(
            Note({"lock.name": request.lock, "lock.holder": sender}, "lock.refuse")
        )
        token = None if isinstance(request, Acquire) else request.token
        self._reply(sender, Answer(request.number, "refused", request.lock, token))

    def _send(self, to: str, message: Message) -> None:
        self._effects.append(Send(to, message))

    def _reply(self, to: str, message: Message) -> None:
        self._effects.append(Reply(to, message))
