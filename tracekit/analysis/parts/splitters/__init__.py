"""How each family of checks may be split: each file lists its ``SPLITTERS`` by preference.

Isolation levels and the models weaker than linearizability have no splitter, because one order
spans all keys.

After adding a splitter, compare it with the whole analysis:
``python -m tests.analysis.parts.compare sample_traces/paxos*.parquet``.
"""

import importlib
import pkgutil
from fnmatch import fnmatchcase
from functools import cache

from tracekit.analysis.parts.splitter import Splitter, all_columns
from tracekit.checks.consistency.convergence import eventual
from tracekit.execution import Execution
from tracekit.trace.run import NAMED_ONLY

WHOLE = Splitter("in one part", ("*",), columns=all_columns)
"""The last resort of every check: all rows and columns in one part."""


@cache
def all_splitters() -> tuple[Splitter, ...]:
    """Every splitter, with `WHOLE` last."""
    modules = (
        importlib.import_module(f"{__name__}.{module.name}")
        for module in pkgutil.iter_modules(__path__)
    )
    return (
        *(splitter for module in modules for splitter in getattr(module, "SPLITTERS", ())),
        WHOLE,
    )


def splitters_of(check: str) -> list[Splitter]:
    """The splitters that name a check. The last one is `WHOLE`."""
    own = [splitter for splitter in all_splitters() if check in splitter.checks]
    # The globs are stored in checkpoints, and were written before this check.
    if own and check in NAMED_ONLY:
        return [*own, WHOLE]
    return [
        splitter
        for splitter in all_splitters()
        if any(fnmatchcase(check, glob) for glob in splitter.checks)
    ]


def suits(splitter: Splitter, check: str, sample: Execution) -> bool:
    """Whether a check may use a splitter on a run. Those of clients leave out replicas' states."""
    if check == eventual.NAME and eventual.has_states(sample):
        return splitter is WHOLE
    return splitter.fits(sample)
