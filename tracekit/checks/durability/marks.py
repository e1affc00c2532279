"""Recognizes the histories in which final reads or last states can show that a write was lost."""

from tracekit.checks.consistency.convergence.final_reads import SETTLE, has_marks
from tracekit.checks.consistency.history import history_of, transactional
from tracekit.execution import Execution

FINAL = "history.final"
MODELS = ("log", "queue", "register", "cas-register")


def has_final_reads(execution: Execution) -> bool:
    """Whether the run marks its final reads, or has a settling time that tells them apart.

    All parts of a large run agree on that.
    """
    trace = execution.trace
    return has_marks(trace) or (SETTLE in trace.run.bounds and not transactional(execution))


def is_read_back(execution: Execution) -> bool:
    """Whether the run has final reads of lists, registers or queues."""
    if not has_final_reads(execution):
        return False
    run = execution.trace.whole
    if transactional(execution):
        return True
    choice = execution.derive(history_of).choice
    if choice is None:
        return False
    if choice.model.name == "kv":  # A string does not show which appends it consists of.
        f = run.get("f")
        names = [] if f is None or f.texts is None else f.texts.to_pylist()
        return "append" not in map(choice.model.canonical, names)
    return choice.model.name in MODELS
