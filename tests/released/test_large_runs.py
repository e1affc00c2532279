"""What works on a small run also works on a large one."""

import pickle

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import tracekit
from tracekit.base import packed
from tracekit.base.packed import Packed
from tracekit.checks.consistency.findings import MAX_CERTIFIED
from tracekit.trace.tables import row_groups


def write_wide(path, rows):
    """One client writes 1 and another reads it, again and again.

    A quarter of the rows or fewer have a `rare`.
    """
    number = np.arange(rows)
    columns = {
        "process": np.array(["a", "a", "b", "b"])[number % 4],
        "kind": np.array(["invoke", "ok"])[number % 2],
        "f": np.array(["write", "write", "read", "read"])[number % 4],
        "value": pa.array(number // 4 + 1, mask=number % 4 == 2),
        "time_ns": number * 10,
        "rare": pa.array(number, mask=number % 8 != 1),
        "members": pa.array([[row] if row % 8 == 1 else None for row in range(rows)]),
    }
    columns |= {f"extra{k}": number % 3 for k in range(row_groups.WIDE)}
    pq.write_table(pa.table(columns), path)
    return path


@pytest.fixture(params=["small", "large"])
def trace(request, tmp_path, monkeypatch):
    if request.param == "large":
        for module in (packed, row_groups):
            monkeypatch.setattr(module, "MIN_PACKED", 1)
    trace = tracekit.read_trace(write_wide(tmp_path / "run.parquet", 40))
    assert is_packed(trace, "time_ns") == is_packed(trace, "rare") == (request.param == "large")
    return trace


def is_packed(trace, name):
    return isinstance(trace.get(name).stored_values, Packed)


def test_a_change_in_place_is_refused(trace):
    for one in (trace, trace.select(slice(0, 4)), pickle.loads(pickle.dumps(trace))):
        full = one.get("time_ns")
        rare = one.get("rare")
        lists = one.lists("members")
        arrays = [full.array, full.filled, rare.array, rare.filled, rare.mask]
        arrays += [lists.bounds, lists.filled, lists.mask, lists.items.array]
        for array in arrays:
            with pytest.raises(ValueError, match="read-only"):
                array[0] = 1
            with pytest.raises(ValueError, match="read-only"):
                np.maximum.at(array, 0, True)


def test_a_frame_can_be_changed_without_changing_its_trace(trace):
    frame = trace.to_pandas()
    frame.loc[6:7, "time_ns"] = [32, 34]  # The second read now ends before its write starts.
    frame.loc[1, ["f", "rare"]] = ["write", 9]
    assert tracekit.analyze(frame).verdict == "violated"
    assert tracekit.analyze(trace).verdict == "holds" and trace.get("rare").at(1) == 1


def test_tracekits_own_work_leaves_the_columns_packed(trace, tmp_path):
    scalars = [name for name in trace.columns if trace.get(name) is not None]
    before = [is_packed(trace, name) for name in scalars]
    tracekit.analyze(trace, everything=True)
    tracekit.write_parquet(trace, tmp_path / "copy.parquet")
    trace.to_pandas()
    assert [is_packed(trace, name) for name in scalars] == before


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("check", ["consistency.causal-memory", "consistency.pram"])
@pytest.mark.parametrize("is_stale", [False, True])
@pytest.mark.parametrize("writes", [10, MAX_CERTIFIED])
def test_the_number_of_rounds_is_reported_at_every_size(check, is_stale, writes):
    operations = []
    for k in range(1, writes + 1):
        seen = max(1, k - is_stale)
        operations += [
            ("a", "write", "x", k, 10 * k, 10 * k + 1),
            ("b", "read", "x", seen, 10 * k + 2, 10 * k + 3),
        ]
    result = tracekit.analyze(operations, checks=check)[check]
    assert result.verdict == "holds" and type(result.to_json()["facts"]["rounds"]) is int
