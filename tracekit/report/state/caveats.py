"""Says what a displayed state rests on, beyond the recorded events."""

from tracekit.execution import Execution
from tracekit.report.times import Times
lazy from tracekit.analysis.causes.drawn import DrawnRun


def describe_caveats(execution: Execution) -> str:
    """A sentence for each caveat, or an empty string."""
    sentences = [_describe_order(execution)]
    if _has_guessed_values(execution):
        sentences.append("Replicas' values are guessed from the words in their logs.")
    return " ".join(filter(None, sentences))


def _has_guessed_values(execution: Execution) -> bool:
    if "replica.deliver" not in execution.trace.names:
        return False
    return isinstance(execution, DrawnRun)


def _describe_order(execution: Execution) -> str:
    """Says how far the other processes are taken to be at an event.

    Empty if the recording shows that exactly.
    """
    times = execution.derive(Times)
    if len(execution.trace.processes) < 2 or (
        times.name in ("true_time_ns", "index") and times.present.all()
    ):
        return ""
    if times.name == "time_ns":
        return "Processes are lined up by their own clocks."
    return (
        "No clock lines up the processes, so this is only one of the states that the run may have "
        "been in."
    )
