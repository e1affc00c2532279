"""How each family of checks may be cut. Each file has a tuple ``CUTS``, in the order of preference.

Isolation levels and the models weaker than linearizability have no cut, because one order spans all
keys.

After adding a cut, compare it with the uncut analysis:
``python -m tests.analysis.parts.compare sample_traces/paxos*.parquet``.
"""

from __future__ import annotations

import importlib
import pkgutil
from fnmatch import fnmatchcase
from functools import cache

from tracekit.analysis.parts.cut import Cut, all_columns
from tracekit.trace.run import NAMED_ONLY

WHOLE = Cut("in one part", ("*",), columns=all_columns)
"""The last resort of every check: all rows and columns in one part."""


@cache
def all_cuts() -> tuple[Cut, ...]:
    """Every cut, with `WHOLE` last."""
    modules = (
        importlib.import_module(f"{__name__}.{module.name}")
        for module in pkgutil.iter_modules(__path__)
    )
    return (*(cut for module in modules for cut in getattr(module, "CUTS", ())), WHOLE)


def cuts_of(check: str) -> list[Cut]:
    """The cuts that name a check. The last one is `WHOLE`."""
    own = [cut for cut in all_cuts() if check in cut.checks]
    # The globs are stored in states, and were written before this check.
    if own and check in NAMED_ONLY:
        return [*own, WHOLE]
    return [cut for cut in all_cuts() if any(fnmatchcase(check, glob) for glob in cut.checks)]
