"""Byzantine processes.

An honest process runs inside each, and a strategy decides what it actually sends.

Messages are authenticated, as the papers assume: the runtime tells the receiver who sent a message,
and a nested message carries the name of its signer. A strategy may say anything in its own name and
may forward what it has received, but it never forges a message from an honest process.

A strategy's docstring is shown to users as the help for its setting.
"""

from collections.abc import Mapping, Sequence
from random import Random
from typing import Any

from reference_impls.runtime.effects import Effect, Note, Reply, Send, SetTimer
from reference_impls.runtime.process import Process, Stable
from tracekit.protocols import Setting, Simulation

MILLISECOND = 1_000_000


class Strategy:
    """Decides what a Byzantine process sends instead of what an honest one would.

    Attributes
    ----------
    name, members: the process, and all nodes.
    partners: the other Byzantine nodes, with which it may collude.
    late: delayed messages, by the name of the timer that sends them.
    """

    def __init__(
        self, name: str, members: Sequence[str], partners: Sequence[str], random: Random
    ) -> None:
        self.name = name
        self.members = members
        self.partners = partners
        self.random = random
        self.late: dict[str, Effect] = {}

    def instead(self, sent: Send | Reply) -> Sequence[Effect]:
        """The effects that replace a message which the honest process sends."""
        return [sent]

    def hear(self, sender: str, message: Any) -> Sequence[Effect]:
        """Additional effects when a message arrives."""
        return []


class Silent(Strategy):
    """Sends nothing."""

    def instead(self, sent: Send | Reply) -> Sequence[Effect]:
        return []


class Delay(Strategy):
    """Holds each message back for up to 300 ms."""

    def instead(self, sent: Send | Reply) -> Sequence[Effect]:
        timer = f"late {self.random.getrandbits(64)}"
        self.late[timer] = sent
        return [SetTimer(timer, self.random.randint(0, 300) * MILLISECOND)]


class Replay(Strategy):
    """Replays old messages, including to nodes that they were not meant for."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.sent: list[Any] = []

    def instead(self, sent: Send | Reply) -> Sequence[Effect]:
        if sent.to not in self.members:
            return [sent]
        self.sent.append(sent.message)
        return [sent, Send(sent.to, self.random.choice(self.sent))]


STRATEGIES: Mapping[str, type[Strategy]] = {"silent": Silent, "delay": Delay, "replay": Replay}
"""The strategies that work with any protocol."""


class Byzantine:
    """Wraps an honest process in a strategy.

    Its internal events are not recorded, since they would be meaningless.
    """

    def __init__(self, process: Process, strategy: Strategy) -> None:
        self.process = process
        self.strategy = strategy

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """Starts like an honest process."""
        effects = self.process.on_start(stable)
        starts = [Note({}, effect.name) for effect in effects if isinstance(effect, Note)][:1]
        return [*starts, *self._apply_strategy(effects)]

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """Returns the strategy's extra messages, and its replacements for the honest response."""
        effects = self.process.on_message(now_ns, sender, message)
        return [*self.strategy.hear(sender, message), *self._apply_strategy(effects)]

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Sends a delayed message, or passes the timer to the honest process."""
        if name in self.strategy.late:
            return [self.strategy.late.pop(name)]
        return self._apply_strategy(self.process.on_timer(now_ns, name))

    def _apply_strategy(self, effects: Sequence[Effect]) -> list[Effect]:
        result: list[Effect] = []
        for effect in effects:
            if isinstance(effect, (Send, Reply)):
                result += self.strategy.instead(effect)
            elif not isinstance(effect, Note):
                result.append(effect)
        return result


def settings(strategies: Mapping[str, type[Strategy]]) -> dict[str, Setting]:
    """The settings that configure Byzantine nodes."""
    meanings = " ".join(f"`{name}` {_meaning(strategy)}." for name, strategy in strategies.items())
    return {
        "byzantine": Setting(
            "Choose how Byzantine nodes behave. With `drawn`, the seed picks up to f nodes and a "
            f"strategy for each, unless you name faults with --faults. {meanings}",
            ("drawn", "none", *strategies),
        ),
        "faulty": Setting(
            "When --byzantine names a strategy, apply it to as many nodes as the protocol "
            "tolerates (f), or to one more (f+1). The lowest-numbered nodes are chosen.",
            ("f", "f+1"),
        ),
    }


def _meaning(strategy: type[Strategy]) -> str:
    text = " ".join((strategy.__doc__ or "").split()).rstrip(".")
    return text[:1].lower() + text[1:]


def chosen(simulation: Simulation, f: int, strategies: Sequence[str]) -> Mapping[int, str]:
    """Chooses the Byzantine nodes of a run. Maps each one's index to the name of its strategy."""
    asked = simulation.settings["byzantine"]
    if asked in strategies:
        return dict.fromkeys(range(f + (simulation.settings["faulty"] == "f+1")), asked)
    if asked == "none" or simulation.faults is not None or not simulation.operations:
        return {}
    random = Random(f"{simulation.seed}/byzantine")
    indexes = random.sample(range(simulation.nodes), random.randint(0, f))
    return {index: random.choice(strategies) for index in sorted(indexes)}
