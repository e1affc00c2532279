"""Closed-loop clients of a replicated store.

Each has one operation in progress at a time, drawn from a mix.

As in Jepsen, an operation without a response ends as ``info``: it may or may not have happened. Its
process then ends too, and a new one takes over (c1, c1.2, c1.3, ...), so that every process is
sequential.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from random import Random
from typing import Any, Literal, NamedTuple

from reference_impls.runtime.effects import (
    CancelTimer,
    Done,
    Effect,
    Message,
    Operation,
    Send,
    SetTimer,
)
from reference_impls.runtime.process import Stable
from reference_impls.workloads.kv_store import Command

MILLISECOND = 1_000_000
RETRY = 120 * MILLISECOND
"""A request is resent after this long without a response."""
BACK_OFF = 25 * MILLISECOND
"""The pause after a redirect from a server that knows no leader."""
GIVE_UP = 1_500 * MILLISECOND
"""An operation is left open (info) after this long without a response."""
THINK = (100_000, 2 * MILLISECOND)
"""The range of the pause between two operations."""


Asks = Literal["leader", "home", "any"]
"""How a client chooses its server.

leader: the presumed leader, and another server if there is no response.
home: always the same server, which therefore holds the client's session.
any: a random server for each operation, which is retried until it responds.
"""


class Mix(NamedTuple):
    """The mix of operations that clients choose from.

    Attributes
    ----------
    choose: gives a client's next operation as its f, key and value.
    objects: the keys that are used in addition to the registers k1, k2, ...
    """

    choose: Callable[[Quota, Random], tuple[str, str, str | None]]
    objects: tuple[str, ...] = ()

    def keys(self, registers: int) -> list[str]:
        """Every key that the mix uses."""
        return [*(f"k{i + 1}" for i in range(registers)), *self.objects]


@dataclass
class Quota:
    """The remaining work of one client, shared by all its processes.

    Attributes
    ----------
    left: how many operations it has yet to start. `mix` chooses each.
    keys: the number of registers.
    number: how many operations it has started. It writes `number * clients + index`, so no value is
        written twice.
    seen: the value that it last saw at each key, which its next cas expects.
    has_given_up: whether its latest operation got no response.
    """

    index: int
    clients: int
    left: int
    keys: int
    mix: Mix
    number: int = 0
    seen: dict[str, str] = field(default_factory=dict)
    has_given_up: bool = False

    @property
    def new(self) -> str:
        """A value that nobody has written before."""
        return str(self.number * self.clients + self.index)


class KvClient:
    """One client process.

    Parameters
    ----------
    asks: how it chooses its server; see `Asks`.
    request: builds the protocol's request from a command. Responses have `number`, `status` (ok,
        fail or redirect), `value` and `leader`.
    """

    def __init__(
        self,
        name: str,
        servers: Sequence[str],
        asks: Asks,
        quota: Quota,
        request: Callable[[Command], Message],
        random: Random,
    ) -> None:
        self.name = name
        self.servers = servers
        self.asks = asks
        if asks == "home":
            self.server = servers[quota.index % len(servers)]
        else:
            self.server = random.choice(servers)
        self.quota = quota
        self.request = request
        self.random = random
        self.command: Command | None = None

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """Starts after a short pause."""
        return [self._pause()]

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Starts the next operation, retries the current one, or gives up on it."""
        if name == "next":
            return self._begin()
        command = self.command
        assert command is not None, "retry and give-up only run during an operation"
        if name == "retry":
            if self.asks == "leader":
                self.server = self._next_server()
            return self._ask(command)
        self.quota.has_given_up = True
        end = Operation("info", command.number, command.f, command.key, command.value)
        return [end, Done()]

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """Handles a response. Late responses to earlier requests are ignored."""
        command = self.command
        if command is None or message.number != command.number:
            return []
        if message.status == "redirect":
            if sender != self.server:
                return []  # the request has since been sent elsewhere
            if message.leader and message.leader != sender:
                self.server = message.leader
                return self._ask(command)
            return [SetTimer("retry", BACK_OFF)]
        self.server = sender
        return self._complete(command, message.status, message.value)

    def _begin(self) -> Sequence[Effect]:
        quota = self.quota
        if not quota.left:
            return [Done()]
        quota.left -= 1
        quota.number += 1
        quota.has_given_up = False
        if self.asks == "any":
            self.server = self.random.choice(self.servers)
        command = self.command = self._choose()
        invoke = Operation("invoke", command.number, command.f, command.key, command.value)
        return [invoke, SetTimer("give-up", GIVE_UP), *self._ask(command)]

    def _choose(self) -> Command:
        f, key, value = self.quota.mix.choose(self.quota, self.random)
        return Command(self.name, self.quota.number, f, key, value)

    def _complete(self, command: Command, status: str, value: str | None) -> Sequence[Effect]:
        self.command = None
        if status == "ok":
            self._learn(command, value)
        shown = value if command.f in ("read", "txn") else command.value
        replica = None if self.asks == "leader" else self.server
        end = Operation(
            "ok" if status == "ok" else "fail",
            command.number,
            command.f,
            command.key,
            shown,
            replica,
        )
        return [CancelTimer("retry"), CancelTimer("give-up"), end, self._pause()]

    def _learn(self, command: Command, value: str | None) -> None:
        seen = self.quota.seen
        if command.f == "cas":
            assert command.value is not None
            seen[command.key] = command.value[1:-1].partition(",")[2]
        elif value is not None:
            seen[command.key] = value

    def _ask(self, command: Command) -> Sequence[Effect]:
        return [Send(self.server, self.request(command)), SetTimer("retry", RETRY)]

    def _next_server(self) -> str:
        index = self.servers.index(self.server)
        return self.servers[(index + 1) % len(self.servers)]

    def _pause(self) -> Effect:
        return SetTimer("next", self.random.randint(*THINK))


def _with_cas(quota: Quota, random: Random) -> tuple[str, str, str | None]:
    """Chooses 50% reads, 30% writes and 20% cas.

    A cas becomes a write if no value has been seen at its key.
    """
    key = f"k{random.randint(1, quota.keys)}"
    draw = random.random()
    if draw < 0.5:
        return "read", key, None
    if draw < 0.8 or key not in quota.seen:
        return "write", key, quota.new
    return "cas", key, f"[{quota.seen[key]},{quota.new}]"


def _registers(quota: Quota, random: Random) -> tuple[str, str, str | None]:
    """Chooses half reads and half writes."""
    key = f"k{random.randint(1, quota.keys)}"
    return ("read", key, None) if random.random() < 0.5 else ("write", key, quota.new)


PHASE_LENGTH = 100
"""How many operations of one kind a client performs before it switches to the other kind."""


def _in_phases(quota: Quota, random: Random) -> tuple[str, str, str | None]:
    """A client alternates between phases of reading and writing, while others do the opposite."""
    key = f"k{random.randint(1, quota.keys)}"
    reads = (quota.number // PHASE_LENGTH + quota.index) % 2
    return ("read", key, None) if reads else ("write", key, quota.new)


# The keys of a set and of a counter.
CART = "cart"
HITS = "hits"
LAST_KEY = "k0"


def _objects(quota: Quota, random: Random) -> tuple[str, str, str | None]:
    """Chooses half register operations.

    The rest use a counter, or add and remove a few elements of a set.
    """
    if random.random() < 0.5:
        return _registers(quota, random)
    by = str(random.randint(1, 4))
    return random.choice(
        [
            ("read", CART, None),
            ("add", CART, by),
            ("remove", CART, by),
            ("read", HITS, None),
            ("increment", HITS, by),
            ("decrement", HITS, by),
        ]
    )


def _read_next_key(quota: Quota, random: Random) -> tuple[str, str, str | None]:
    return "read", quota.mix.objects[-quota.left - 1], None


def _write_new_key(quota: Quota, random: Random) -> tuple[str, str, str | None]:
    """Any other key would hide a lost write."""
    return "write", LAST_KEY, str(quota.number)


REGISTERS_WITH_CAS = Mix(_with_cas)
REGISTERS = Mix(_registers)
PHASES = Mix(_in_phases)
OBJECTS = Mix(_objects, (CART, HITS))


def registers(operations: int) -> int:
    """The number of registers. It grows with the run, at about eighty operations per key."""
    return max(3, operations // 80)


def quotas(operations: int, clients: int, keys: int, mix: Mix) -> dict[str, Quota]:
    """Divides the operations among the clients c1, c2, ..."""
    return {
        f"c{i + 1}": Quota(
            i, clients, operations // clients + (i < operations % clients), keys, mix
        )
        for i in range(clients)
    }


def final_reads(servers: int, keys: Sequence[str]) -> dict[str, Quota]:
    """Creates one reader per server (r1, r2, ...), each of which reads every key once."""
    reads = Mix(_read_next_key, tuple(keys))
    return {f"r{i + 1}": Quota(i, servers, len(keys), 0, reads) for i in range(servers)}


def final_write() -> dict[str, Quota]:
    """Creates the client w1, which writes once."""
    return {"w1": Quota(0, 1, 1, 0, Mix(_write_new_key))}
