"""The traitors' strategies, and one mutant of the loyal generals."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from reference_impls.protocols.byzantine_generals.node import ATTACK, RETREAT, General, Order, Path
from reference_impls.runtime import byzantine
from reference_impls.runtime.byzantine import Strategy
from reference_impls.runtime.effects import Effect, Reply, Send
from reference_impls.runtime.plan import Bug, by_name
from tracekit.protocols import Mutant

OPPOSITE = {ATTACK: RETREAT, RETREAT: ATTACK}


class Contrary(Strategy):
    """Sends the opposite order to everyone."""

    def instead(self, sent: Send | Reply) -> Sequence[Effect]:
        assert isinstance(sent.message, Order), "generals say nothing else"
        return [Send(sent.to, replace(sent.message, order=OPPOSITE[sent.message.order]))]


class TwoFaced(Contrary):
    """Sends the opposite order to half of the others."""

    def instead(self, sent: Send | Reply) -> Sequence[Effect]:
        return super().instead(sent) if self.members.index(sent.to) % 2 else [sent]


STRATEGIES: Mapping[str, type[Strategy]] = {
    **byzantine.STRATEGIES,
    "contrary": Contrary,
    "two-faced": TwoFaced,
}
"""The strategies, by their value of the `byzantine` setting."""


class ObeyAtOnce(General):
    """Obeys the commander directly, whatever the others were told."""

    def _use(self, path: Path) -> str:
        return self.received.get(path, RETREAT)


BUGS = by_name(
    Bug(
        Mutant(
            "obey-at-once",
            "a lieutenant obeys the majority of the orders that it and the others received (3)",
            "generals.agreement",
        ),
        ObeyAtOnce,
        settings={"byzantine": "two-faced"},
    ),
)
"""The bugs, by mutant name."""
