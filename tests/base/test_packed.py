"""Packed columns and parallel reading give what plain columns and reading in one piece give."""

import pickle
import random
from dataclasses import replace
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from tracekit.base import packed
from tracekit.base.packed import MAX_EXPANSIONS, Packed, in_runs
from tracekit.errors import TracekitError
from tracekit.execution import Execution, transient
from tracekit.trace.columns import Column, ColumnReader, from_values, pack
from tracekit.trace.parquet import read_parquet
from tracekit.trace.tables import row_groups

SAMPLES = Path(__file__).parents[2] / "sample_traces"
EDGES = [
    sign * 2**bits + step for bits in (0, 7, 15, 31, 62) for sign in (1, -1) for step in (-1, 0)
]


def treat_as_large(monkeypatch):
    for module in (packed, row_groups):
        monkeypatch.setattr(module, "MIN_PACKED", 1)
    for name, value in {"BATCH": 7, "TEXT_BATCH": 11, "MIN_PART": 20, "WIDE": 0}.items():
        monkeypatch.setattr(row_groups, name, value)


def random_columns(rng, rows):
    numbers = EDGES[: rng.randint(1, len(EDGES))]
    share = rng.choice([0.02, 0.2, 0.6, 1])

    def some(make):
        return [make() if rng.random() < share else None for _ in range(rows)]

    def lists(make):
        return some(
            lambda: [make() if rng.random() < 0.99 else None for _ in range(rng.randint(0, 3))]
        )

    return {
        "number": (some(lambda: rng.choice(numbers)), pa.int64()),
        "float": (some(rng.random), pa.float64()),
        "flag": (some(lambda: rng.random() < 0.5), pa.bool_()),
        "text": (some(lambda: str(rng.randrange(300))), pa.string()),
        "numbers": (lists(lambda: rng.choice(numbers)), pa.list_(pa.int64())),
        "texts": (lists(lambda: rng.choice("abc")), pa.list_(pa.string())),
        "vclock": (
            some(lambda: [abs(rng.choice(numbers)) for _ in range(rng.randint(0, 2))]),
            pa.list_(pa.int64()),
        ),
    }


def write(path, columns, rows, **options):
    arrays = {name: pa.array(*column) for name, column in columns.items()}
    table = pa.table({"process": ["a", "b"] * (rows // 2), "kind": ["send"] * rows, **arrays})
    pq.write_table(
        table.replace_schema_metadata({"tracekit.processes": '["a", "b"]'}), path, **options
    )


@pytest.mark.sweep(quick=1, slow=5)
@pytest.mark.parametrize("seed", range(15))
def test_row_groups_read_in_parallel_give_the_written_values(seed, tmp_path, monkeypatch):
    rng = random.Random(seed)
    path = tmp_path / "run.parquet"
    rows = 200
    columns = random_columns(rng, rows)
    write(path, columns, rows, row_group_size=rng.choice([3, 25, 90, rows]))
    plain = read_parquet(path)
    seen = []
    treat_as_large(monkeypatch)
    trace = read_parquet(path, progress=lambda done, total: seen.append(done))
    assert seen == sorted(seen) and seen[-1] == rows
    assert trace.get("number").gather(np.arange(rows), np.int64).tolist() == [
        -1 if number is None else number for number in columns["number"][0]
    ]
    for name, (values, _) in columns.items():
        column = trace.columns[name]
        some = np.array(rng.sample(range(rows), 50))
        assert [column.at(row) for row in range(rows)] == values
        assert column.take(some).to_arrow().to_pylist() == [values[row] for row in some]
        assert pickle.loads(pickle.dumps(column)).to_arrow().equals(plain.columns[name].to_arrow())
        if isinstance(column, Column):
            assert column.array.dtype == plain.columns[name].array.dtype
    assert np.array_equal(trace.get("text").array, plain.get("text").array)


def test_batches_may_come_in_any_order_and_with_gaps():
    reader = ColumnReader(pa.list_(pa.int64()), 4, members=9, narrow=True)
    reader.put(pa.array([[2**40, None], [5]]), 2, 6)
    reader.put(pa.array([None, [1, 2]]), 0, 1)
    assert reader.finish().to_arrow().to_pylist() == [None, [1, 2], [2**40, None], [5]]


def test_a_damaged_row_group_is_reported_from_its_thread(tmp_path, monkeypatch):
    path = tmp_path / "run.parquet"
    write(
        path,
        random_columns(random.Random(1), 200),
        200,
        row_group_size=50,
        write_page_checksum=True,
    )
    chunk = pq.read_metadata(path).row_group(2).column(3)
    data = bytearray(path.read_bytes())
    data[chunk.dictionary_page_offset + chunk.total_compressed_size - 1] ^= 1
    path.write_bytes(data)
    treat_as_large(monkeypatch)
    with pytest.raises(TracekitError, match="damaged"):
        read_parquet(path)


def test_an_expansion_lives_as_long_as_its_users_unless_it_is_often_needed():
    column = pack(from_values([None] * 9 + [127]), narrow=True)
    stored = column.stored_values
    assert isinstance(stored, Packed)
    assert (column.at(9), column.at(-1), column.at(0), len(column), stored._expansions) == (
        127,
        127,
        None,
        10,
        0,
    )
    held = column.array
    assert held is column.array and (held + 1)[9] == 128
    del held
    assert stored._latest() is None
    assert sum(column.array[9] for _ in range(1000)) == 127_000
    assert stored._expansions == MAX_EXPANSIONS
    assert replace(column, stored_valid=None).at(9) == 127


@pytest.mark.parametrize("seed", range(10))
def test_runs_give_the_same_cells(seed, monkeypatch):
    treat_as_large(monkeypatch)
    rng = np.random.default_rng(seed)
    array = np.repeat(rng.choice(EDGES[: 2 * seed + 2], 20), rng.integers(1, 20, 20))
    runs = in_runs(array)
    assert isinstance(runs, Packed)
    assert [runs[row] for row in range(len(array))] == runs.expand().tolist() == array.tolist()


def test_only_transient_results_are_released():
    execution = Execution(read_parquet(SAMPLES / "raft-figure8.parquet"))
    calls = []

    def kept(_):
        calls.append("kept")

    dropped = transient(lambda _: calls.append("dropped"))
    for _ in range(2):
        execution.derive(kept), execution.derive(dropped), execution.release()
    assert calls == ["kept", "dropped", "dropped"]
