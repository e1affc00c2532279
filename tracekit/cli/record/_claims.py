"""What a recording claims about its store, so that a later analysis needs no options."""

from tracekit.checks.consistency import ladder
from tracekit.checks.durability.checks import NAME as DURABILITY
from tracekit.checks.durability.losses import WEAK_MODELS
from tracekit.cli.record._console import refuse
from tracekit.history.level_names import own_name
from tracekit.history.sessions import MEMORIES
from tracekit.record.workloads import Workload

EVENTUAL = "consistency.eventual"
CONVERGENT = "consistency.causal-convergence"
MODELS = {name.partition(".")[2]: name for name in [ladder.LINEARIZABLE, *sorted(WEAK_MODELS)]}
"""The check of each model that ``--expect`` accepts."""


def claim_model(expect: str, workload: Workload, *, settles: bool) -> tuple[str, ...]:
    """Returns the checks that a store with this consistency model must pass.

    settles: whether the user has said how long the replicas need to catch up.
    """
    model = _find_model(expect, workload)
    claims = [model, *sorted(ladder.implied(model))]
    # Other models let replicas keep different winners of concurrent writes forever.
    if settles and CONVERGENT in claims and model != ladder.LINEARIZABLE:
        claims.append(EVENTUAL)
    if workload.final_read:
        claims.append(DURABILITY)
    return tuple(claims)


def _find_model(expect: str, workload: Workload) -> str:
    """Refuses a model that could not be checked, because durability alone would then pass."""
    if workload.has_transactions:
        raise refuse("--expect", "this workload runs transactions", "use --isolation LEVEL")
    model = MODELS.get(own_name(expect), expect)
    if model not in MODELS.values():
        raise refuse("--expect", f"unknown model {expect}", f"choose from {', '.join(MODELS)}")
    has_registers = workload.model.partition(":")[0] in MEMORIES
    if model != ladder.LINEARIZABLE and not has_registers:
        raise refuse(
            "--expect",
            f"{expect} can be checked only on reads and writes of registers",
            "use --workload register, with a client that has read(key) and write(key, value)",
        )
    return model
