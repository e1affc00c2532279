"""Mutants of the causal store, each with one rule broken."""

from reference_impls.protocols.causal_kv.node import CausalReplica
from reference_impls.protocols.replica import MILLISECOND, Update
from reference_impls.runtime.plan import Bug
from tracekit.protocols import Mutant


class DependenciesUnchecked(CausalReplica):
    """Applies an update as soon as it arrives."""

    def may_take_effect(self, update: Update) -> bool:
        return True


class SkewedLastWriter(CausalReplica):
    """Takes timestamps from the machine's clock."""

    def clock(self, now_ns: int) -> int:
        return now_ns // MILLISECOND


BUGS = (
    Bug(
        Mutant(
            "dependencies-unchecked",
            "an update takes effect after everything it depends on (Ahamad et al., section 4; "
            "COPS, section 4)",
            "consistency.causal-convergence",
        ),
        DependenciesUnchecked,
        ("partition", "reordering"),
    ),
    Bug(
        Mutant(
            "skewed-last-writer",
            "timestamps grow along causal order, so that a write wins over every write that it "
            "depends on (COPS, section 4)",
            "consistency.causal-convergence",
        ),
        SkewedLastWriter,
        ("clock-drift",),
    ),
)
