"""Builds the string columns of a trace."""

import gc
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.trace.columns import Column


@contextmanager
def collector_paused() -> Iterator[None]:
    """Pauses the garbage collector, which would keep scanning millions of parsed rows in vain."""
    was_on = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_on:
            gc.enable()


def constant(text: str, rows: int) -> Column:
    """Returns a column with the same string in every row."""
    return Column(np.zeros(rows, np.int32), None, pa.array([text], pa.string()))


def coded(texts: Sequence[str], codes: NDArray[Any]) -> Column:
    """Builds a string column from indexes into `texts`, where -1 means absent.

    The strings need not be distinct.
    """
    distinct: dict[str, int] = {}
    table = np.array([distinct.setdefault(text, len(distinct)) for text in texts] + [-1], np.int32)
    values = table[codes]
    present = values >= 0
    return Column(values, None if present.all() else present, pa.array(list(distinct), pa.string()))
