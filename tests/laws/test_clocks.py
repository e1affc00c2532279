"""Another machine's clock cannot decide.

Each process of a reference run gets a file and a clock of its own, which is off and may drift.
"""

import re
from dataclasses import replace
from random import Random

import numpy as np
import pandas as pd
import pytest

import tracekit
from tests.checks.offsets.runs import DAY, MS
from tests.support.samples import FOLDER, MANIFEST
from tracekit import Verdict
from tracekit.history.operations import client_rows
from tracekit.trace.columns import Column
from tracekit.trace.schema import Kind

HOUR = 3_600_000 * MS
BY_REAL_TIME = {
    "consistency.linearizable",
    "isolation.strict-serializable",
    "lock.mutual-exclusion",
    "lock.lease",
}
# The most by which two clocks differ, their drift in parts per million, and whether the messages
# were logged.
CLOCKS = {
    "milliseconds": (50 * MS, 0, False),
    "hours": (5 * HOUR, 0, False),
    "half a second, with drift": (450 * MS, 500, False),
    "milliseconds, with drift and messages": (10 * MS, 500, True),
    "hours, with drift and messages": (5 * HOUR, 500, True),
}
RUNS = [
    (name, check, verdict)
    for name, sample in MANIFEST.items()
    for check, verdict in sample.get("required", {}).items()
    if check in BY_REAL_TIME and name.startswith(("raft", "multi", "pbft", "abd", "txn", "l"))
    if not name.startswith("lock-")
]


def on_own_clocks(trace, random, spread, drift_ppm):
    """Replaces the simulator's clock with one for each process."""
    true_time = trace.get("true_time_ns").array
    offset = np.array([random.randrange(spread) for _ in trace.processes])
    rate = np.array([random.choice((0, drift_ppm)) for _ in trace.processes])
    times = DAY + true_time + offset[trace.process] + true_time * rate[trace.process] // 10**6

    columns = {**trace.columns, "time_ns": Column(times)}
    columns = {name: one for name, one in columns.items() if name not in ("true_time_ns", "index")}
    sources = {process: f"{process}.log" for process in trace.processes}
    bounds = {name: bound for name, bound in trace.run.bounds.items() if name != "skew_ns"}
    run = replace(trace.run, sources=sources, clocks={}, bounds=bounds)
    return replace(trace, columns=columns, run=run)


def without_messages(trace):
    """Keeps the clients' calls, or the events of locks, as if nothing else had been logged."""
    about_locks = [name for name in trace.names if name.startswith("lock.")]
    is_kept = client_rows(trace) | trace.named(*about_locks)
    is_message = trace.is_kind(Kind.SEND, Kind.RECEIVE)
    trace = replace(trace, kind=np.where(is_message, Kind.INTERNAL, trace.kind).astype(np.int8))
    trace = trace.select(is_kept)
    linking = ("message", "peer", "lamport", "vclock")
    columns = {name: one for name, one in trace.columns.items() if name not in linking}
    seq = pd.Series(trace.process).groupby(trace.process).cumcount().to_numpy()
    return replace(trace, columns=columns, seq=seq)


def reads_early(trace):
    """Whether a value is read before it is written, which shows that the clocks differ."""
    written = set()
    for row in np.argsort(trace.get("time_ns").array):
        event = trace.fields(row)
        values = re.findall(r"\d+", str(event.get("value")))
        if trace.kind[row] == Kind.INVOKE:
            written.update(values[-1:])
        elif trace.kind[row] == Kind.OK and not written.issuperset(values):
            return True
    return False


@pytest.mark.sweep(quick=2, slow=16)
@pytest.mark.parametrize("clocks", CLOCKS)
@pytest.mark.parametrize(("name", "check", "truth"), RUNS)
def test_wrong_clocks_neither_accuse_nor_excuse(name, check, truth, clocks):
    spread, drift_ppm, has_messages = CLOCKS[clocks]
    trace = tracekit.read_trace(FOLDER / f"{name}.parquet")
    if not has_messages:
        trace = without_messages(trace)
    trace = on_own_clocks(trace, Random(f"{name} {clocks}"), spread, drift_ppm)

    as_recorded = tracekit.analyze(trace, check=check, skew=0).verdict
    verdict = tracekit.analyze(trace, check=check).verdict
    is_unseen = clocks == "hours" and "linearizable" in check and not reads_early(trace)
    if truth == "holds" and not is_unseen:
        assert verdict is not Verdict.VIOLATED
    # Only messages can prove that a correct run merely looks wrong.
    may_pass = as_recorded is not Verdict.VIOLATED or (truth == "holds" and has_messages)
    assert may_pass or verdict is not Verdict.HOLDS
