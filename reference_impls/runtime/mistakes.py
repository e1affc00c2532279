"""Turns the mistakes in a user's node into errors that say where they happened."""

from reference_impls.runtime.cluster import Cluster
from reference_impls.runtime.network import MILLISECOND
from reference_impls.runtime.settings import command
from reference_impls.runtime.simulator import TooMuchWork
from reference_impls.runtime.watch import list_users_frames
from tracekit.errors import TracekitError
from tracekit.history.models.alarm import OutOfTime, time_limit

# What a node may use for each operation, or for as much time. Raft needs a tenth of both.
STEPS_AND_MESSAGES = 60
SECONDS = 0.004
TIME_PER_OPERATION = 3 * MILLISECOND
CALM_PERIODS = 30
"""The calm end of a short run lasts at most this many times `Pace.calm_ns`."""


def run_guarded(cluster: Cluster) -> None:
    """Runs a cluster. Raises TracekitError TK413 if a node fails, and TK414 if it never ends."""
    plan = cluster.plan
    calm_ns = CALM_PERIODS * cluster.pace.calm_ns if cluster.pace else 0
    length = (plan.schedule.length_ns + calm_ns) // TIME_PER_OPERATION
    size = len(cluster.nodes) * max(plan.simulation.operations, length, 1000)
    cluster.simulator.most_work = STEPS_AND_MESSAGES * size
    try:
        # Time spent at a debugger's prompt must not count.
        with time_limit(SECONDS * size, of_processor=True):
            cluster.run()
    except TracekitError:
        raise
    except (Exception, SystemExit, OutOfTime) as error:
        at = f"seed {plan.simulation.seed}, {cluster.simulator.describe_step()}"
        found = "\n".join(
            f"{frame.filename}, line {frame.lineno}, in {frame.name}:  {frame.line}"
            for frame in list_users_frames(error)[-8:]
        )
        if isinstance(error, TooMuchWork | OutOfTime):
            hint = "look for an endless loop, a timer of 0 ms, or messages that multiply"
            raise TracekitError(
                "TK414", "the run never ends", at=at, found=found, help=hint
            ) from None
        summary = f"{type(error).__name__}: {error}".removesuffix(": ")
        again = command(plan.design, plan.simulation, plan.bug)
        is_repeatable = again and (plan.simulation.faults or not cluster.pace)
        repeat = f"to repeat this run: {again}" if is_repeatable else None
        raise TracekitError("TK413", summary, at=at, found=found, help=repeat) from error
