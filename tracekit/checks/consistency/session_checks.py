"""Declares the checks in `causal` and `sessions`.

All of them hold if a history is linearizable, so most analyses never run them. Each is imported
when it first runs.
"""

from __future__ import annotations

import importlib
from typing import Any

from tracekit.checks.consistency.session_history import (
    SessionFindings,
    SessionHistory,
    session_check,
)
from tracekit.checks.rules.check import CheckFunction
from tracekit.execution import Options

ONE_ORDER_OF_WRITES = "constraints on one order of all writes"


def _declare(name: str, home: str, method: str, **more: Any) -> CheckFunction:
    """Registers a check. home: the module and the function that decide it.

    The rest is as for `session_check`.
    """
    module, _, function = f"{__package__}.{home}".rpartition(".")

    def judge(history: SessionHistory, options: Options) -> SessionFindings:
        findings: SessionFindings = getattr(importlib.import_module(module), function)(
            history, options
        )
        return findings

    return session_check(name, method, **more)(judge)


sequential = _declare(
    "consistency.sequential",
    "causal.sequential.sequential",
    "ordering constraints",
    search=True,
    repeated=True,
)
causal = _declare(
    "consistency.causal",
    "causal.checks.causal",
    "causal order and overwritten reads (bad patterns of CC)",
)
convergence = _declare(
    "consistency.causal-convergence",
    "causal.checks.convergence",
    "causal order and conflicts (bad patterns of CCv)",
)
memory = _declare(
    "consistency.causal-memory",
    "causal.checks.memory",
    "saturation at each session's last operation (bad patterns of CM)",
)
pram = _declare("consistency.pram", "causal.checks.pram", "saturation of each session's own view")

read_your_writes = _declare(
    "session.read-your-writes", "sessions.checks.read_your_writes", ONE_ORDER_OF_WRITES
)
monotonic_reads = _declare(
    "session.monotonic-reads", "sessions.checks.monotonic_reads", ONE_ORDER_OF_WRITES
)
monotonic_writes = _declare(
    "session.monotonic-writes", "sessions.checks.monotonic_writes", ONE_ORDER_OF_WRITES
)
writes_follow_reads = _declare(
    "session.writes-follow-reads", "sessions.checks.writes_follow_reads", ONE_ORDER_OF_WRITES
)
