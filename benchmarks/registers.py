"""A history of registers that is too long to simulate at once.

The clients rest for a moment between its stretches.
"""

from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq

from benchmarks.workloads.objects import make_stale, register_calls
from benchmarks.workloads.schedule import Schedule, latest_writes
from benchmarks.workloads.writing import NOTHING, trace_metadata

STRETCH = 500_000
"""How many calls are simulated at once."""


def long_history(
    path: Path, calls: int, keys: int = 1000, clients: int = 10, stale: bool = False
) -> None:
    """Writes linearizable registers with distinct values.

    If `stale`, one read near the end returns an old value.
    """
    random = np.random.default_rng(1)
    stored = np.full(keys, NOTHING)
    now = 0
    with ExitStack() as stack:
        writer = None
        for first in range(0, calls, STRETCH):
            size = min(STRETCH, calls - first)
            schedule = Schedule.draw(random, size, clients)
            schedule = replace(schedule, start=schedule.start + now, end=schedule.end + now)
            key = random.integers(0, keys, size)
            writes = random.random(size) < 0.5
            value = latest_writes(key, writes, first + random.permutation(size) + 1)
            value = np.where(value == NOTHING, stored[key], value)
            stored[key] = value
            now = int(schedule.end.max()) + 1
            if stale and first + size == calls:
                make_stale(schedule, key, writes, value)
            table = pa.table(
                register_calls(schedule, key, writes, value).columns(),
                metadata=trace_metadata("register"),
            )
            writer = writer or stack.enter_context(
                pq.ParquetWriter(path, table.schema, compression="zstd")
            )
            writer.write_table(table)
