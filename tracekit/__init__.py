"""tracekit analyzes and verifies recorded executions of distributed systems.

    >>> import tracekit
    >>> tracekit.analyze("raft-healthy").verdict
    <Verdict.HOLDS: 'holds'>

Names are imported when first used, so that ``import tracekit`` costs nothing.

PYTEST_DONT_REWRITE (else pytest warns if this package, which has a plugin, was imported before it)
"""

import importlib
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from tracekit.analysis.converting.python_files import read_trace, read_traces, write_parquet
    from tracekit.api import analyze
    from tracekit.api.result import CheckFailed, Result
    from tracekit.api.show import show
    from tracekit.api.shrink import shrink
    from tracekit.api.simulate import simulate
    from tracekit.api.sql import sql
    from tracekit.errors import TracekitError
    from tracekit.execution import Execution
    from tracekit.history.intervals import Operation
    from tracekit.order import cuts, predicates
    from tracekit.results import CheckResult, Verdict, Violation
    from tracekit.testing import assert_holds, assert_linearizable
    from tracekit.trace.recorder import Recorder
    from tracekit.trace.run import Run
    from tracekit.trace.trace import Trace

_HOMES = {
    "analyze": "tracekit.api",
    "assert_holds": "tracekit.testing",
    "assert_linearizable": "tracekit.testing",
    "CheckFailed": "tracekit.api.result",
    "Operation": "tracekit.history.intervals",
    "TracekitError": "tracekit.errors",
    "Execution": "tracekit.execution",
    "read_trace": "tracekit.analysis.converting.python_files",
    "read_traces": "tracekit.analysis.converting.python_files",
    "shrink": "tracekit.api.shrink",
    "simulate": "tracekit.api.simulate",
    "sql": "tracekit.api.sql",
    "show": "tracekit.api.show",
    "CheckResult": "tracekit.results",
    "Result": "tracekit.api.result",
    "Verdict": "tracekit.results",
    "Violation": "tracekit.results",
    "write_parquet": "tracekit.analysis.converting.python_files",
    "Recorder": "tracekit.trace.recorder",
    "Run": "tracekit.trace.run",
    "Trace": "tracekit.trace.trace",
}

_MODULES = {"cuts": "tracekit.order.cuts", "predicates": "tracekit.order.predicates"}

__all__ = [
    "CheckFailed", "CheckResult", "Execution", "Operation", "Recorder", "Result", "Run", "Trace",
    "TracekitError", "Verdict", "Violation", "analyze", "assert_holds", "assert_linearizable", "cuts", "predicates",
    "read_trace", "read_traces", "show", "shrink", "simulate", "sql", "write_parquet",
]  # fmt: skip


def __dir__() -> list[str]:
    return __all__


def __getattr__(name: str) -> Any:
    if name in _MODULES:
        return importlib.import_module(_MODULES[name])
    if name not in _HOMES:
        raise AttributeError(f"module 'tracekit' has no attribute {name!r}")
    return getattr(importlib.import_module(_HOMES[name]), name)
