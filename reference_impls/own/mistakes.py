"""Turns the mistakes in a user's node into errors that say where they happened."""

import sys
import traceback

from reference_impls.runtime.cluster import Cluster
from reference_impls.runtime.reference import run_cluster
from reference_impls.runtime.simulator import TooMuchWork
from tracekit.errors import TracekitError
from tracekit.history.models.alarm import OutOfTime, time_limit
from tracekit.trace.trace import Trace

# What a node may use for each operation. Raft needs a tenth of both.
STEPS_AND_MESSAGES = 60
SECONDS = 0.004
NOT_THE_USERS = frozenset({"reference_impls", "tracekit", *sys.stdlib_module_names})


def run_guarded(cluster: Cluster, again: str | None) -> Trace:
    """Runs a cluster. Raises TracekitError TK413 if a node fails, and TK414 if it never ends."""
    size = len(cluster.nodes) * max(cluster.simulation.operations, 1000)
    cluster.simulator.most_work = STEPS_AND_MESSAGES * size
    try:
        # Time spent at a debugger's prompt must not count.
        with time_limit(SECONDS * size, of_processor=True):
            return run_cluster(cluster)
    except TracekitError as error:
        if error.code == "TK104":  # The rows become columns only at the end.
            error.help = "give this field the same type in every call of self.record"
        raise
    except (Exception, SystemExit, OutOfTime) as error:
        at = f"seed {cluster.simulation.seed}, {cluster.simulator.describe_step()}"
        found = _list_frames(error)
        if isinstance(error, TooMuchWork | OutOfTime):
            hint = "look for an endless loop, a timer of 0 ms, or messages that multiply"
            raise TracekitError(
                "TK414", "the run never ends", at=at, found=found, help=hint
            ) from None
        summary = f"{type(error).__name__}: {error}".removesuffix(": ")
        repeat = again and f"to repeat this run: {again}"
        raise TracekitError("TK413", summary, at=at, found=found, help=repeat) from error


def _list_frames(error: BaseException) -> str:
    """Returns the last few lines of the user's code in a traceback, the innermost last."""
    frames = [
        traceback.FrameSummary(frame.f_code.co_filename, line, frame.f_code.co_name)
        for frame, line in traceback.walk_tb(error.__traceback__)
        if frame.f_globals.get("__name__", "").partition(".")[0] not in NOT_THE_USERS
    ]
    return "\n".join(
        f"{frame.filename}, line {frame.lineno}, in {frame.name}:  {frame.line}"
        for frame in frames[-8:]
    )
