"""Mutants of Ben-Or's protocol, each with one rule broken."""

from reference_impls.protocols.ben_or.node import BenOr
from reference_impls.runtime.plan import Bug, by_name
from tracekit.protocols import Mutant


class DecideEarly(BenOr):
    """Decides on a single proposal, although others may have seen none."""

    def _proposals_needed(self) -> int:
        return 1


class CoinFirst(BenOr):
    """Starts from a coin flip instead of its input."""

    def _first_estimate(self, value: int) -> int:
        return self.random.randrange(2)


BUGS = by_name(
    Bug(
        Mutant(
            "decide-early",
            "a value is decided if more than f processes propose it (step 3)",
            "consensus.agreement",
        ),
        DecideEarly,
    ),
    Bug(
        Mutant(
            "coin-first",
            "a process starts with its input as its estimate, so that a unanimous input is "
            "decided (step 0)",
            "consensus.validity",
        ),
        CoinFirst,
    ),
)
"""The bugs, by mutant name."""
