"""What works on a small run also works on a large one, as it did in 8ebfef3."""

import pickle
from dataclasses import replace

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import tracekit
from tracekit.base import packed
from tracekit.base.packed import Packed
from tracekit.checks.consistency.findings import MAX_CERTIFIED
from tracekit.exports import jsonl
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


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(("name", "expected"), [("time_ns", 17), ("rare", 8)])
def test_a_change_in_place_shows_in_later_reads_and_files(trace, name, expected, tmp_path):
    trace.get(name).values[1] += 7
    assert (
        trace.get(name).values[1] == trace.fields(1)[name] == trace.to_pandas()[name][1] == expected
    )
    assert trace.get(name).gather(np.array([1]), np.int64).tolist() == [expected]

    tracekit.write_parquet(trace, tmp_path / "changed.parquet")
    jsonl.write(trace, tmp_path / "changed.jsonl")
    copies = [
        tracekit.read_trace(tmp_path / f"changed.{suffix}") for suffix in ("parquet", "jsonl")
    ]
    copies += [pickle.loads(pickle.dumps(trace)), trace.select(np.arange(4))]
    assert [copy.get(name).at(1) for copy in copies] == [expected] * 4


def test_a_change_in_place_shows_in_a_later_analysis(trace):
    assert tracekit.analyze(trace).verdict == "holds"
    trace.get("time_ns").values[6:8] = [32, 34]  # The second read now ends before its write starts.
    assert tracekit.analyze(trace).verdict == "violated"


def test_every_way_to_reach_an_array_gives_a_writable_one(trace):
    part = trace.select(slice(0, 4))
    part.get("time_ns").values[0] = 5
    trace.get("rare").present[0] = True
    np.negative.at(trace.get("extra0").values, 1)
    copy = replace(trace.get("extra1"), valid=None)
    copy.values[0] = 9
    assert (
        part.get("time_ns").at(0),
        trace.get("rare").at(0),
        trace.get("extra0").at(1),
        copy.at(0),
    ) == (5, 0, -1, 9)


def test_tracekits_own_work_leaves_the_columns_packed(trace, tmp_path):
    before = [is_packed(trace, name) for name in trace.columns]
    tracekit.analyze(trace, everything=True)
    tracekit.write_parquet(trace, tmp_path / "copy.parquet")
    trace.to_pandas()
    assert [is_packed(trace, name) for name in trace.columns] == before


@pytest.mark.slow
def test_a_change_takes_effect_at_the_real_threshold(tmp_path):
    trace = tracekit.read_trace(write_wide(tmp_path / "run.parquet", packed.MIN_PACKED))
    assert is_packed(trace, "time_ns")
    trace.get("time_ns").values[1] += 7
    assert trace.fields(1)["time_ns"] == 17 and is_packed(trace, "value")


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
