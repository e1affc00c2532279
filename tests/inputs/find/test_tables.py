"""Tables as other programs write them, and as people type and save them."""

import json
import uuid
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from pathlib import Path

import duckdb
import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import tracekit
from tests.inputs.support import events, run, save

pytestmark = pytest.mark.usefixtures("in_own_folder")

LEAP_DAY = ("Feb 28 23:59:5", "Feb 29 12:00:0", "Mar 01 00:00:0", "Mar 01 00:00:1")
MAPPING = """[operation]
process = "client"
f = "op"
key = "item"
argument = "amount"
answer = "amount"
start = { column = "started", unit = "iso" }
end = { column = "ended", unit = "iso" }
"""


def calls(*, stale: bool) -> pa.Table:
    begun = [datetime(2026, 3, 4, 10, 0, 0, 10 * k, UTC) for k in range(3)]
    return pa.table({
        "client": ["a", "a", "b"], "op": ["put", "put", "get"], "item": ["x"] * 3, "amount": [1, 2, 1 if stale else 2],
        "started": begun, "ended": [time + timedelta(microseconds=5) for time in begun],
    })  # fmt: skip


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("stale", [False, True])
@pytest.mark.parametrize("format", [(), "infer", "m.toml", "csv.toml"])
def test_own_columns_in_every_kind_of_table(format, stale: bool) -> None:
    table = calls(stale=stale).rename_columns(["client", "op", "key", "value", "started", "ended"])
    mapping = MAPPING.replace("item", "key").replace("amount", "value")
    save({"m.toml": mapping, "csv.toml": f"[csv]\n{mapping}"})
    pq.write_table(table, "run.parquet")
    pq.write_to_dataset(table, "by-op", ["op"])
    duckdb.sql("COPY (FROM 'run.parquet') TO 'by-client' (FORMAT parquet, PARTITION_BY client)")
    for source in ("run.parquet", "by-op", "by-client", table, table.to_pandas()):
        assert tracekit.analyze(source, format=format).exit_code == stale, source


def test_findings_name_the_rows_of_a_table() -> None:
    save({"m.toml": MAPPING})
    pq.write_to_dataset(calls(stale=True), "run", ["client"], basename_template="part-{i}.parquet")
    code, output = run("analyze run --from m.toml")
    assert code == 1 and "client=a/part-0.parquet:2" in output and "all 3 rows" in output


@pytest.mark.slow
def test_a_drafted_data_frame_offers_its_mapping() -> None:
    frame = calls(stale=True).to_pandas().rename(columns={"item": "key", "amount": "value"})
    Path("table.toml").write_text(tracekit.analyze(frame).proposal.text)
    assert tracekit.analyze(frame, format="table.toml").exit_code == 1


def test_a_table_that_is_not_a_log() -> None:
    pq.write_table(pa.table({"fruit": ["fig", "pear"], "price": [1.5, 2.5]}), "prices.parquet")
    code, output = run("analyze prices.parquet")
    assert code == 2 and "fruit=fig price=1.5" in output and "--accept" in output


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("column", ["process", "kind", "f"])
def test_a_partitioned_trace_is_one_run(column: str) -> None:
    for stale in (False, True):
        pq.write_to_dataset(pa.Table.from_pylist(events(stale=stale)), f"run-{stale}", [column])
        Path(f"run-{stale}/_SUCCESS").touch()
        code, output = run(f"analyze run-{stale}")
        assert code == stale and "6 events" in output


def test_partitions_that_destroy_the_order_decide_nothing() -> None:
    pq.write_to_dataset(
        pa.Table.from_pylist(events(stale=False)).drop_columns("time_ns"), "run", ["kind"]
    )
    assert run("analyze run")[0] == 3


def test_folders_named_after_seeds_are_separate_runs() -> None:
    for seed in (1, 2):
        Path(f"runs/seed={seed}").mkdir(parents=True)
        tracekit.write_parquet(
            tracekit.read_trace("raft-commit-index-decreased"), f"runs/seed={seed}/run.parquet"
        )
    assert "2 runs" in run("analyze runs")[1]


@pytest.mark.slow
def test_a_trace_from_duckdb() -> None:
    """Version 2 has DELTA encodings.

    Ids are UUIDs, counters are decimals, and times are in microseconds.
    """
    duckdb.sql("""COPY (
        SELECT 'n' || i % 2 AS process, ['send', 'receive'][i % 2 + 1] AS kind, md5((i // 2)::text)::uuid AS message,
            (i + 1 - 2 * (i = 999)::int)::decimal(38, 0) AS lamport, make_timestamp(i) AS time_ns, 'note ' || i AS note
        FROM range(1000) AS numbers(i)
    ) TO 'run.parquet' (PARQUET_VERSION v2)""")
    encodings = pq.read_metadata("run.parquet").row_group(0).column(5).encodings
    assert "DELTA_LENGTH_BYTE_ARRAY" in encodings
    result = tracekit.analyze("run.parquet")
    fields = result.execution.trace.fields(2)
    assert (
        uuid.UUID(fields["message"]).hex == "c4ca4238a0b923820dcc509a6f75849b"
        and "-" in fields["message"]
    )
    assert (fields["time_ns"], fields["lamport"], fields["note"]) == (2000, 3, "note 2")
    assert [check.check for check in result.checks if check.violations] == ["clock.lamport"]


def test_strings_without_annotation() -> None:
    table = pa.table({
        "process": [b"a", b"b"], "kind": [b"send", b"receive"], "message": [b"\xff1", b"\xff1"],
        "vclock": pa.array([[(b"a", 1)], [(b"a", 1), (b"b", 1)]], pa.map_(pa.binary(), pa.int32())),
        "raft.voters": [[b"a", b"b"], None], "value": [Decimal("1.50"), Decimal("2.00")],
    })  # fmt: skip
    pq.write_table(table, "run.parquet", store_schema=False)
    trace = tracekit.read_trace("run.parquet")
    assert trace.processes == ("a", "b") and not trace.set_aside.count
    assert trace.fields(0) == {
        "message": "\\xff1",
        "vclock": [1],
        "raft.voters": ["a", "b"],
        "value": "1.5",
    }
    assert trace.fields(1)["value"] == "2"


def test_a_trace_from_pandas_or_go() -> None:
    """pandas stores integers with gaps as floats. Go exports only fields with capitals."""
    frame = (
        pd.DataFrame(events(stale=True))
        .rename(columns=str.title)
        .rename(columns={"Time_Ns": "TimeNs"})
    )
    frame.assign(Process=[1, 1, 1, 1, 2, 2], Kind=frame["Kind"].str.upper()).to_parquet(
        "run.parquet"
    )
    assert tracekit.analyze("run.parquet").exit_code == tracekit.analyze(frame).exit_code == 1
    assert tracekit.read_trace("run.parquet").fields(0) == {
        "f": "write",
        "key": "x",
        "time_ns": 0,
        "value": "1",
    }


def test_the_extra_columns_of_operations_are_kept() -> None:
    frame = (
        calls(stale=True)
        .to_pandas()
        .set_axis(["client", "f", "key", "value", "start", "end"], axis=1)
    )
    trace = tracekit.analyze(
        frame.assign(replica=["r1", "r1", "r2"], index=[7, 8, 9], tags=[{"a": 1}] * 3)
    ).execution.trace
    assert [trace.fields(5)[name] for name in ("replica", "call.index", "tags")] == [
        "r2",
        9,
        '{"a": 1}',
    ]


@pytest.mark.slow
def test_columns_that_only_happen_to_be_called_process_and_kind() -> None:
    rows = [
        ("a", "send", "m1", 5),
        ("b", "recv", "m1", 2),
        ("b", "send", "m2", 3),
        ("a", "recv", "m2", 6),
    ]
    frame = pd.DataFrame(rows, columns=["process", "kind", "msg_id", "lamport_ts"])
    frame.to_csv("run.csv", index=False)
    frame.to_parquet("run.parquet")
    save({"run.jsonl": "".join(f"{json.dumps(row)}\n" for row in frame.to_dict("records"))})
    assert [
        tracekit.analyze(source).exit_code
        for source in ("run.csv", "run.parquet", "run.jsonl", frame)
    ] == [1] * 4


def as_csv(rows: list[list[object]], delimiter: str) -> str:
    return "".join(
        delimiter.join("" if cell is None else str(cell) for cell in row) + "\r\n" for row in rows
    )


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("delimiter", [",", ", ", ";", "\t", "|"])
@pytest.mark.parametrize("above", ["", "\ufeff", "sep={0}\n", "Run 7 of the store{0}{0}\n{0}{0}\n"])
def test_a_trace_as_a_spreadsheet_saves_it(above: str, delimiter: str) -> None:
    for stale in (False, True):
        rows = [
            ["Process", "KIND", "F", "Key", "Time NS", "Value"],
            *map(list, map(dict.values, events(stale=stale))),
        ]
        save(
            {"run.csv": above.format(delimiter.strip(" ")) + as_csv([*rows, [None] * 6], delimiter)}
        )
        code, output = run("analyze run.csv")
        assert code == stale and "as tracekit-csv" in output
    assert f"run.csv:{above.count(chr(10)) + 7}" in output


@pytest.mark.sweep(slow=5)
@pytest.mark.parametrize("option", ["", "--from m.toml"])
@pytest.mark.parametrize(("unit", "write"), [
    ("s", lambda k: f"{8 + k // 2},{k % 2 * 500:03}"),
    ("iso", lambda k: f"2026-03-04 10:00:00.{k}00 +0000"),
    ("iso", lambda k: f"2026-03-04 10:00:0{k} +0100 CET"),
    ("iso", lambda k: f"2026/03/04 10:00:0{k},250 UTC"),
    ("%d/%m/%Y %H:%M:%S", lambda k: f"{'31/01' if k < 3 else '01/02'}/2026 10:00:0{k}"),
    ("%m/%d/%Y %H:%M:%S", lambda k: f"{'3/4' if k < 3 else '3/5'}/2026 10:00:0{k}"),
    ("%b %d %H:%M:%S", lambda k: f"{LEAP_DAY[k // 2]}{k}"),
])  # fmt: skip
def test_times_as_people_write_them(unit: str, write, option: str) -> None:
    mapping = MAPPING.replace("iso", unit).replace("item", "key").replace("amount", "value")
    for stale in (False, True):
        made = (("a", "PUT", 1), ("a", "PUT", 2), ("b", "GET", 1 if stale else 2))
        rows = [
            [who, op, "x", value, write(2 * k), write(2 * k + 1)]
            for k, (who, op, value) in enumerate(made)
        ]
        table = [
            ["Client", "Op", "Key", "Value", "Started", "Ended"],
            *rows,
            ["c", "PUT", "x", 3, write(6), "n/a"],
        ]
        save({"m.toml": f"[csv]\n{mapping}", "run.csv": "sep=;\n" + as_csv(table, ";")})
        code, output = run(f"analyze run.csv {option}")
        assert code == stale, output


@pytest.mark.parametrize(("usual", "own"), [
    ("snapshot-isolation", "isolation.snapshot"), ("READ COMMITTED", "isolation.read-committed"),
    ("strong_serializability", "isolation.strict-serializable"), (":serialisable", "isolation.serializable"),
    ("strong-session-snapshot-isolation", "isolation.strong-session-snapshot"), ("SI", "isolation.snapshot"),
])  # fmt: skip
def test_levels_by_their_usual_names(usual: str, own: str) -> None:
    history = [("a", "txn", None, [["w", "x", 1]], 0, 1), ("b", "txn", None, [["r", "x", 1]], 2, 3)]
    result = tracekit.analyze(history, expect=usual)
    assert result.exit_code == 0 and [check.check for check in result.required] == [own]


@pytest.mark.slow
def test_a_draft_sees_an_operation_that_first_appears_late_in_a_table(monkeypatch) -> None:
    monkeypatch.setattr("tracekit.inputs.read.tables.as_text.SAMPLE", 20)
    operations = ["put"] * 100 + ["fetch"]
    times = [10 * row for row in range(101)]
    columns = {
        "client": ["a"] * 101,
        "op": operations,
        "value": [*range(100), 5],
        "start_ms": times,
    }
    columns |= {
        "end_ms": [time + 5 for time in times],
        "note": pa.nulls(101),
        "is_retry": [False] * 101,
    }
    assert tracekit.analyze(pa.table(columns)).exit_code == 1
