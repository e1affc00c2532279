"""Recognizes the histories in which final reads can show that a write was lost."""

from __future__ import annotations

from tracekit.checks.consistency.history import history_of, transactional
from tracekit.execution import Execution

FINAL = "history.final"
MODELS = ("log", "queue", "register", "cas-register")


def is_read_back(execution: Execution) -> bool:
    """Whether the run marks final reads of lists, registers or queues.

    All parts of a large run agree on that.
    """
    run = execution.trace.whole
    if FINAL not in run or not run.columns[FINAL].filled.any():
        return False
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
