"""Jepsen's compare-and-set test against a simulated store that times out, has hot keys, and may
have a bug.
"""

import heapq
from collections import defaultdict
from dataclasses import dataclass
from itertools import accumulate
from pathlib import Path
from random import Random

LATENCY_MS = 5.0
TIMEOUT_MS = 100.0
BUGS = ("stale-read", "lost-write", "wiped-key", "blind-cas")


@dataclass
class Call:
    """One call. It takes effect at the time `effect`, or never. A read's result is `new`."""

    process: int
    function: str
    key: int
    old: int
    new: int | None
    start: float
    end: float
    effect: float | None
    outcome: str = "ok"


@dataclass(frozen=True)
class RegisterTest:
    """The settings of one test.

    Attributes
    ----------
    timeouts: the share of calls that get no response. Half of them take effect, some after the
        client gave up.
    skew: the exponent of the keys' Zipfian distribution, or 0 for a uniform one.
    pause_ms: how long a client waits between calls, on average.
    bug: one of `BUGS`. It strikes once, and other calls may hide it, so the history can still be
        linearizable.
    unique_values: clients only read and write, and no value is written twice.
    """

    calls: int = 2000
    clients: int = 10
    timeouts: float = 0.05
    values: int = 5
    keys: int = 1
    skew: float = 0.99
    pause_ms: float = 10.0
    bug: str = ""
    seed: int = 1
    unique_values: bool = False

    @staticmethod
    def draw(seed: int) -> RegisterTest:
        """Draws every setting at random."""
        random = Random(seed)
        return RegisterTest(
            calls=random.choice((200, 500, 1000, 2000, 2000)),
            clients=random.choice((5, 10, 20, 30, 50)),
            timeouts=random.choice((0, 0.01, 0.02, 0.05, 0.1, 0.2)),
            values=random.choice((2, 3, 5, 5, 10, 50, 1000)),
            keys=random.choice((1, 1, 10, 100)),
            skew=random.choice((0, 0.99, 1.5)),
            pause_ms=random.choice((1, 10, 10, 50)),
            bug=random.choice(BUGS) if random.random() < 0.5 else "",
            seed=seed,
        )

    def simulate(self) -> list[Call]:
        """The calls, with their outcomes."""
        random = Random(self.seed)
        calls = self._schedule(random)
        applied = sorted(
            (call for call in calls if call.effect is not None), key=lambda call: call.effect or 0
        )
        bug_from = random.randrange(len(applied))
        versions: dict[int, list[int | None]] = defaultdict(lambda: [None])
        bug = self.bug
        for position, call in enumerate(applied):
            if (
                bug
                and position >= bug_from
                and call.outcome == "ok"
                and _misapply(bug, call, versions[call.key])
            ):
                bug = ""
            else:
                _apply(call, versions[call.key])
        return calls

    def _schedule(self, random: Random) -> list[Call]:
        """As in Jepsen, a read that times out fails, and a client whose update times out gets a new
        process number.
        """
        weights = list(accumulate((rank + 1) ** -self.skew for rank in range(self.keys)))
        ready = sorted((random.random() * LATENCY_MS, client) for client in range(self.clients))
        functions = ("read", "write") if self.unique_values else ("read", "write", "cas")
        calls = []
        for number in range(self.calls):
            start, process = heapq.heappop(ready)
            function = random.choice(functions)
            [key] = random.choices(range(self.keys), cum_weights=weights)
            old = random.randrange(self.values)
            new = number if self.unique_values else random.randrange(self.values)
            latency = LATENCY_MS * random.lognormvariate(0, 0.6)
            call = Call(
                process,
                function,
                key,
                old,
                new,
                start,
                start + latency,
                start + latency * random.random(),
            )
            if random.random() < self.timeouts:
                call.end = start + TIMEOUT_MS
                call.outcome = "fail" if function == "read" else "info"
                call.effect = (
                    start + 1.5 * TIMEOUT_MS * random.random() if random.random() < 0.5 else None
                )
            if call.outcome == "info":
                process += self.clients
            calls.append(call)
            heapq.heappush(ready, (call.end + random.expovariate(1 / self.pause_ms), process))
        return calls

    def edn(self, path: Path) -> None:
        """Writes Jepsen's history, with keys as jepsen.independent has them."""
        calls = self.simulate()
        events = [(call.start, "invoke", call) for call in calls] + [
            (call.end, call.outcome, call) for call in calls
        ]
        events.sort(key=lambda event: event[0])
        with path.open("w") as file:
            for index, (time_ms, kind, call) in enumerate(events):
                value = _value(call, kind)
                if self.keys > 1:
                    value = f"[{call.key} {value}]"
                file.write(f"{{:index {index}, :time {int(time_ms * 1e6) + index}, :type :{kind}, ")
                file.write(f":process {call.process}, :f :{call.function}, :value {value}}}\n")


def _apply(call: Call, versions: list[int | None]) -> None:
    """Carries out a call correctly. versions: the values that its key has had."""
    if call.function == "read":
        call.new = versions[-1]
    elif call.function == "write" or versions[-1] == call.old:
        versions.append(call.new)
    elif call.outcome == "ok":
        call.outcome = "fail"


def _misapply(bug: str, call: Call, versions: list[int | None]) -> bool:
    """Carries out a call wrongly if the bug can affect it, and returns whether it did."""
    if bug == "stale-read" and call.function == "read" and len(versions) > 5:
        call.new = versions[-5]
    elif bug == "wiped-key" and call.function == "read" and versions[-1] is not None:
        call.new = None
        versions.append(None)
    elif bug == "blind-cas" and call.function == "cas" and versions[-1] != call.old:
        versions.append(call.new)
    else:
        return bug == "lost-write" and call.function == "write"
    return True


def _value(call: Call, kind: str) -> str:
    if call.function == "cas":
        return f"[{call.old} {call.new}]"
    if call.new is None or (call.function == "read" and kind != "ok"):
        return "nil"
    return str(call.new)
