"""Mutants of Lai and Yang's algorithm, each with one rule broken."""

from reference_impls.protocols.lai_yang.node import Count, LaiYangNode
from reference_impls.runtime.effects import Effect
from reference_impls.runtime.plan import Bug, by_name
from reference_impls.workloads.bank import Transfer
from tracekit.protocols import Mutant


class WhiteAfterRecording(LaiYangNode):
    """Colors its messages one snapshot late."""

    def _message_color(self) -> int:
        return max(0, self.color - 1)


class RedMessageTaken(LaiYangNode):
    """Accepts red messages while it is white, and records its state only when a count arrives."""

    def _must_turn_red(self, color: int) -> bool:
        return False


class LostChannelState(LaiYangNode):
    """Records every channel as empty."""

    def _state(self, arrived: list[Transfer]) -> list[Transfer]:
        return []


class RecordedTwice(LaiYangNode):
    """Records its state again whenever another process sends its count."""

    def on_control(self, sender: str, message: Count) -> list[Effect]:
        again: list[Effect] = (
            [self.recorded(message.snapshot)] if message.snapshot <= self.color else []
        )
        return [*again, *super().on_control(sender, message)]


CHECK = "snapshot.lai-yang"
BUGS = by_name(
    Bug(
        Mutant("white-after-recording", "a red process sends only red messages", CHECK),
        WhiteAfterRecording,
    ),
    Bug(
        Mutant(
            "red-message-taken",
            "a white process records its state before it handles a red message",
            CHECK,
        ),
        RedMessageTaken,
    ),
    Bug(
        Mutant(
            "lost-channel-state",
            "a channel's state is the white messages that a red process receives",
            CHECK,
        ),
        LostChannelState,
    ),
    Bug(
        Mutant("recorded-twice", "a process records its state once per snapshot", CHECK),
        RecordedTwice,
    ),
)
"""The bugs, by mutant name."""
