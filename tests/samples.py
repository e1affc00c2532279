"""The samples' results, which several tests sweep.

Each sample is analyzed only once in a process.
"""

from __future__ import annotations

from functools import cache
from pathlib import Path

import tracekit

FOLDER = Path(__file__).parents[1] / "sample_traces"
NAMES = sorted(path.stem for path in FOLDER.glob("*.parquet"))


@cache
def result_of(name: str) -> tracekit.Result:
    """The result with the default settings. Do not call this while anything is patched."""
    return tracekit.analyze(FOLDER / f"{name}.parquet")
