"""A trace keeps its result through pandas and Arrow, and a filtered one is never complete."""

import json

import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import tracekit
from tests.analysis.parts import forcing
from tests.support import samples
from tracekit.inputs.find.samples import find_sample
from tracekit.inputs.find.samples import samples as manifest
from tracekit.trace.parquet import to_table
from tracekit.trace.trace import FILTERED

CORRECT = [entry["name"] for entry in manifest() if entry["exit_code"] == 0]
UNTIMED = "sessions-eventual-replicas-differ"


@pytest.fixture
def path(tmp_path):
    return tmp_path / "frame.parquet"


def frame_of(name):
    return tracekit.read_trace(name).to_pandas()


def outcome(result):
    return result.exit_code, {c.check: (c.verdict, c.violations_total) for c in result.checks}


def saved(rows, path, **options):
    if isinstance(rows, pa.Table):
        pq.write_table(rows, path)
    else:
        rows.to_parquet(path, **options)
    return path


def routes(name, path):
    frame = frame_of(name)
    order = np.random.default_rng(0).permutation(len(frame))
    yield "frame", frame
    yield "sorted", saved(frame.sort_values(["process", "seq"]), path, index=False)
    yield "shuffled", saved(frame.iloc[order], path, index=True)
    yield "read again", pd.read_parquet(path)
    yield "own file", saved(pd.read_parquet(find_sample(name)), path)
    yield "Arrow", saved(pq.read_table(find_sample(name)).take(order), path)
    yield "from_pandas", pa.Table.from_pandas(frame[::-1])


def filters(frame):
    random = np.random.default_rng(0)
    rows = np.arange(len(frame))
    yield "head", rows < len(frame) // 2
    yield "tail", rows >= len(frame) // 2
    yield "random", random.permutation(rows) > len(frame) // 10
    for column in ("process", "kind"):
        dropped = random.choice(frame[column].unique())
        yield f"without {dropped}", (frame[column] != dropped).to_numpy()


@pytest.mark.sweep(slow=25)
@pytest.mark.parametrize("name", samples.NAMES)
def test_a_sample_keeps_its_result(name, path):
    expected = outcome(samples.result_of(name))
    for route, source in routes(name, path):
        assert outcome(tracekit.analyze(source)) == expected, route


@pytest.mark.slow
@pytest.mark.parametrize("name", [UNTIMED, "channel-never-delivered", "dht-successor-gone"])
def test_row_order_declarations_and_integers_survive(name, path):
    columns = tracekit.read_trace(name).columns.keys()
    for route, source in routes(name, path):
        result = tracekit.analyze(source)
        assert result.exit_code == 1, route
        assert result.execution.trace.columns.keys() == columns, route


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("name", CORRECT)
def test_a_filtered_run_is_neither_accused_nor_complete(name, path):
    frame = frame_of(name)
    table = pq.read_table(find_sample(name))
    for label, kept in filters(frame):
        for source in (saved(frame[kept], path), table.filter(kept)):
            result = tracekit.analyze(source)
            assert result.exit_code != 1, label
            assert not result.execution.trace.complete, label
            assert f"lost: {(~kept).sum():,} × {FILTERED}" in str(result), label


def test_a_filtered_frame_is_complete_only_if_its_count_is_corrected():
    frame = frame_of("channel-never-delivered")
    frame.attrs["tracekit.rows"] = len(frame) + 1
    result = tracekit.analyze(frame)
    assert result.exit_code == 3
    assert tracekit.analyze(frame, complete=True).exit_code == 3
    assert tracekit.analyze(result.execution.trace.to_pandas()).exit_code == 3
    frame.attrs["tracekit.rows"] = len(frame)
    assert tracekit.analyze(frame).exit_code == 1


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("name", samples.NAMES)
def test_a_saved_frame_is_read_in_parts_like_its_trace(name, path, monkeypatch, capsys):
    frame = frame_of(name)
    whole = samples.result_of(name)
    forcing.force_parts(monkeypatch, len(frame) // 2)
    code, (expected,), _ = forcing.analyze(capsys, find_sample(name))
    actual, (run,), _ = forcing.analyze(capsys, saved(frame, path, index=True))
    assert (actual, forcing.verdicts(run)) == (code, forcing.verdicts(expected))

    # Shuffled rows fall into other parts, which may decide less.
    _, (run,), _ = forcing.analyze(capsys, saved(frame.sample(frac=1, random_state=0), path))
    for check, verdict in forcing.verdicts(run).items():
        assert verdict == "unknown" or verdict == whole[check].verdict, check


@pytest.mark.slow
def test_parts_count_removed_rows_once(path, monkeypatch, capsys):
    saved(frame_of("chandy-lamport")[:-30], path, row_group_size=20)
    forcing.force_parts(monkeypatch, 20)
    code, (run,), _ = forcing.analyze(capsys, path)
    assert code == 3
    assert run["trace"]["set_aside"]["reasons"] == {FILTERED: 30}


def test_a_sorted_table_without_times_is_not_read_in_pieces(path, monkeypatch, capsys):
    saved(frame_of(UNTIMED).sort_values(["process", "seq"]), path)
    forcing.force_parts(monkeypatch, 4)
    assert forcing.analyze(capsys, path)[0] == 1


def test_partitions_are_not_filtered(tmp_path):
    frame_of("channel-never-delivered").to_parquet(tmp_path, partition_cols=["process"])
    assert tracekit.analyze(tmp_path).exit_code == 1


@pytest.mark.sweep(slow=21)
@pytest.mark.parametrize("name", samples.NAMES)
@pytest.mark.parametrize("index", [True, False])
def test_csv_names_what_it_lost(name, index, tmp_path):
    frame_of(name).to_csv(tmp_path / "run.csv", index=index)
    result = tracekit.analyze(tmp_path / "run.csv")
    original = samples.result_of(name)
    if name == "causal-kv-split":  # Without its claims, it is held to the default model.
        assert {one.check for one in result.violations} == {"consistency.linearizable"}
        assert original["consistency.linearizable"].verdict == "violated"
    else:
        assert name not in CORRECT or result.exit_code != 1
    for check in original.required:
        if check.violations and result.exit_code == 0:
            is_named = check.check in " ".join(result.trace.accounts[-1].notes)
            assert is_named or result[check.check].required


def test_a_table_without_declarations_names_optional_checks(path):
    frame = frame_of("broadcast-delivered-before-its-cause")
    assert "--check" not in str(tracekit.analyze(frame))
    frame.attrs = {}
    for source in (frame, saved(frame, path)):
        text = str(tracekit.analyze(source))
        assert "broadcast.causal-order" in text and "--check" in text
        assert tracekit.analyze(source, checks="broadcast.causal-order").exit_code == 1


def test_saved_attrs_without_a_count_do_not_mark_a_file_complete(path):
    frame = frame_of("broadcast-delivered-in-another-order")
    del frame.attrs["tracekit.rows"]
    trace = tracekit.read_trace(saved(frame, path))
    assert trace.run.claims and not trace.complete


@pytest.mark.parametrize("text", ["", "[1]", "{", json.dumps({"attributes": 3})])
def test_foreign_attrs_declare_nothing(text, path):
    table = to_table(tracekit.read_trace(UNTIMED))
    table = table.replace_schema_metadata({"PANDAS_ATTRS": text, "pandas": text})
    assert tracekit.read_trace(saved(table, path)).run.claims is None


def test_a_damaged_count_is_an_error():
    frame = frame_of(UNTIMED)
    frame.attrs["tracekit.rows"] = "many"
    with pytest.raises(tracekit.TracekitError, match="is not a count"):
        tracekit.analyze(frame)
