"""Small tables of elections."""

from datetime import datetime, timedelta

import pyarrow as pa


def with_times(rows: list[dict], rows_per_tick: int = 1) -> pa.Table:
    start = datetime.fromisoformat("2026-02-02 03:00")
    times = [start + timedelta(milliseconds=row // rows_per_tick) for row in range(len(rows))]
    return pa.Table.from_pylist(rows).append_column("timestamp", pa.array(times))


def elections(*, broken: bool = False) -> list[dict]:
    rows = []
    for term in range(1, 5):
        rows.append({"node": "n1", "role": "candidate", "term": term})
        rows.append({"node": "n2", "role": "follower", "term": term})
        rows.append({"node": "n1", "role": "leader", "term": term})
    if broken:
        rows[4], rows[7] = rows[7], rows[4]
    return rows
