"""The rule that a client's request takes effect only once."""

import numpy as np

from tracekit.base.arrays import Bool, Int64
from tracekit.base.statements import Assumed, Statement
from tracekit.checks.rules.fields import is_recorded, missing_fields
from tracekit.checks.rules.rule import Finding
from tracekit.checks.smr.machines import Machines, smr_rule
from tracekit.kernels.engine import kernels
from tracekit.results import Violation


@smr_rule(
    "smr.exactly-once",
    "applied request",
    method="each executed request against its replica's state",
    reads=("smr.command", "smr.index"),
)
def exactly_once(machines: Machines) -> Finding:
    """A replica never executes a client request that its state already contains."""
    steps = machines.steps
    if not machines.applied.any():
        return Finding(0)
    applies_request = machines.applied & (steps.request >= 0)
    if not applies_request.any():
        return Finding(0, reasons=missing_fields(machines.execution, "smr.request"))

    earlier_step = _executed_again(machines, applies_request & steps.executed)
    repeats = np.flatnonzero(earlier_step >= 0)
    originals = earlier_step[repeats]

    rests_on = machines.rests_on
    if not is_recorded(machines.execution, "smr.executed"):
        assumption = "every command applied was executed (assumed: smr.executed is not recorded)"
        rests_on += (Statement(Assumed.CONVENTION, assumption),)
    return Finding(
        examined=int(applies_request.sum()),
        broken=range(len(repeats)),
        describe=lambda case: _describe_repeat(machines, int(originals[case]), int(repeats[case])),
        locate=steps.at[repeats].take,
        reasons=machines.without_index("command"),
        rests_on=rests_on,
    )


def _describe_repeat(machines: Machines, first: int, second: int) -> Violation:
    """Describes two rows of `Machines.steps` that execute the same request."""
    steps = machines.steps
    replica = machines.name(steps.at[second])
    request = machines.value("smr.request", steps.at[second])
    summary = (
        f"{replica} executed request {request} again, as command {steps.index[second]}, "
        f"although its state already included it (command {steps.index[first]})."
    )

    last_restart = first + 1 + np.flatnonzero(steps.restart[first + 1 : second])[-1:]
    restarted = len(last_restart) > 0
    missing_line = ""
    if restarted:
        restart = last_restart[0]
        summary += f" It had restarted ({machines.event(steps.at[restart])})"
        if steps.index[restart] >= 0:
            summary += f" from the state after command {steps.index[restart]}"
        summary += "."
    else:
        missing_line = f"{replica} restarts from a state before command {steps.index[first]}"

    return machines.violation(
        "executed-again",
        summary,
        [(at, machines.text(at)) for at in steps.at[[first, *last_restart, second]]],
        facts={
            "process": replica,
            "request": request,
            "index": steps.index[second],
            "before": steps.index[first],
            "restarted": restarted,
        },
        missing=missing_line,
    )


def _executed_again(machines: Machines, executed: Bool) -> Int64:
    """For each step, the earlier step whose request it repeats; -1 if there is none.

    The state must still contain that request.
    """
    steps = machines.steps
    applied = machines.applied
    n = len(machines.steps)

    # A restart that does not state its index resumes just before the next applied command.
    following = np.minimum.accumulate(np.where(applied, np.arange(n), n)[::-1])[::-1]
    there = np.minimum(following, n - 1)
    recovered = np.where(
        (following < n) & (steps.replica[there] == steps.replica), steps.index[there] - 1, 1 << 62
    )
    state = np.where(steps.restart & (steps.index < 0), recovered, steps.index)
    chosen = np.flatnonzero(executed | (~applied & ((steps.index >= 0) | steps.restart)))
    request = np.where(executed, steps.codes("replica", "request"), -1)[chosen]
    again = np.empty(len(chosen), np.int64)
    earlier = np.full(n, -1)
    loops = kernels("replication.smr", work=len(machines.rows))
    loops.executed_again(
        steps.replica[chosen], request, state[chosen], int(request.max(initial=-1)) + 1, again
    )
    earlier[chosen[again >= 0]] = chosen[again[again >= 0]]
    return earlier
