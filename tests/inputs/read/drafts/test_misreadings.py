"""Logs that a draft could misread: queues that nobody asked for, 404s, variants and replication."""

import json
from pathlib import Path
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import tracekit
from tracekit.inputs.read.drafts.infer import draft
from tracekit.inputs.read.records.finding import read_arrow_records
from tracekit.inputs.read.records.roles import find_kind, list_variants
from tracekit.inputs.settings import Settings

Row = dict[str, Any]


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def save(log: str | list[Row]) -> Path:
    lines = log.split(" / ") if isinstance(log, str) else map(json.dumps, log)
    Path("run.log").write_text("".join(f"{line}\n" for line in lines))
    return Path("run.log")


def analyze_saved(log: str | list[Row], **options: Any) -> tracekit.Result:
    """Analyzes a log with its draft as the user's own mapping."""
    path = save(log)
    Path("run.toml").write_text(draft([path], Settings(model=options.get("model")).subjects).text)
    return tracekit.analyze(path, format="run.toml", **options)


QUEUES = {
    "table": "client,op,value,start,end / a,enqueue,1,1,2 / b,dequeue,1,3,4 / c,dequeue,1,5,6",
    "sentences": "p1 enqueued job j1 / w1 dequeued job j1 / w2 dequeued job j1",
    "ids": "n1 generated id 17 / n2 generated id 18 / n2 generated id 17",
}


@pytest.mark.parametrize("name", QUEUES)
def test_only_a_model_asks_for_a_queue(name: str) -> None:
    for settings in (Settings(), Settings(check=("consistency.*",)), Settings(model="kv")):
        assert not draft([save(QUEUES[name])], settings.subjects).is_history
    model = "unique-ids" if name == "ids" else "bag"
    with_check = Settings(check=("consistency.*",), model=model)
    assert draft([save(QUEUES[name])], with_check.subjects).is_history


@pytest.mark.parametrize("model", ["queue", "priority-queue", "mine.py:Queue"])
def test_any_model_that_may_be_a_queue_gets_its_calls(model: str) -> None:
    assert draft([save(QUEUES["table"])], Settings(model=model).subjects).is_history


def test_a_missing_ack_does_not_hide_a_broken_clock() -> None:
    rows: list[Row] = [
        {"msg": "message sent", "node": "n2", "msg_id": "c20ad4d7", "lamport": 9},
        {"msg": "message received", "node": "n1", "msg_id": "c20ad4d7", "lamport": 2},
        {"msg": "message sent", "node": "n1", "msg_id": "c51ce410", "lamport": 3},
        {"msg": "ack timeout", "node": "n1", "msg_id": "c51ce410"},
    ]
    assert analyze_saved(rows)["clock.lamport"].verdict is tracekit.Verdict.VIOLATED


def call(method: str, value: int | None, start: int, **outcome: Any) -> Row:
    times = {"start_ms": start, "end_ms": start + 5}
    return {"client": "c1", "method": method, "key": "x", "value": value, **times, **outcome}


def as_csv(rows: list[Row]) -> str:
    cells = [["" if cell is None else str(cell) for cell in row.values()] for row in rows]
    return " / ".join(map(",".join, [list(rows[0]), *cells]))


@pytest.mark.parametrize("is_csv", [True, False])
@pytest.mark.parametrize(
    ("good", "bad", "exit_code"),
    [
        ({"success": True, "responseCode": 200}, {"success": False, "responseCode": 404}, 1),
        ({"ok": True, "status_code": 200}, {"ok": False, "status_code": 404}, 1),
        ({"status": "ok", "code": None}, {"status": "error", "code": "NOT_FOUND"}, 1),
        ({"status": 200, "error": None}, {"status": 404, "error": "request failed"}, 1),
        ({"success": True, "responseCode": 200}, {"success": False, "responseCode": 503}, 0),
        ({"success": True, "code": "none"}, {"success": False, "code": "none"}, 0),
    ],
)
def test_not_found_is_a_response(good: Row, bad: Row, exit_code: int, is_csv: bool) -> None:
    rows = [call("PUT", 1, 10, **good), call("GET", 1, 20, **good), call("GET", None, 30, **bad)]
    assert analyze_saved(as_csv(rows) if is_csv else rows).exit_code == exit_code


@pytest.mark.parametrize(("code", "exit_code"), [(409, 1), (503, 0)])
def test_a_refused_write_has_no_effect(code: int, exit_code: int) -> None:
    rows = [
        call("PUT", 1, 10, success=True, responseCode=200),
        call("PUT", 2, 20, success=False, responseCode=code),
        call("GET", 2, 30, success=True, responseCode=200),
    ]
    assert analyze_saved(rows).exit_code == exit_code


def variants(result: Row, *, is_nested: bool = True) -> list[Row]:
    """Returns two writes and a read, as serde writes them."""
    steps: list[Row] = [
        {"Start": {"Put": {"key": "x", "value": 1}}},
        {"Finish": {"PutDone": {"key": "x"}}},
        {"Start": {"Put": {"key": "x", "value": 2}}},
        {"Finish": {"PutDone": {"key": "x"}}},
        {"Start": {"Get": {"key": "x"}}},
        {"Finish": {"GetDone": {"key": "x", "value": 2}}},
        {"Start": {"Get": {"key": "x"}}},
        {"Finish": result},
    ]
    return [
        {**({"step": step} if is_nested else step), "client_id": k // 4, "op_id": k // 2}
        for k, step in enumerate(steps)
    ]


@pytest.mark.parametrize("is_nested", [True, False])
@pytest.mark.parametrize(
    ("result", "exit_code"),
    [
        ({"GetDone": {"key": "x", "value": 2}}, 0),
        ({"GetDone": {"key": "x", "value": 1}}, 1),
        ({"GetFailed": {"key": "x"}}, 0),
    ],
)
def test_members_names_are_kinds(result: Row, exit_code: int, is_nested: bool) -> None:
    assert (
        analyze_saved(variants(result, is_nested=is_nested), order="lines").exit_code == exit_code
    )


@pytest.mark.parametrize("is_nested", [True, False])
def test_lines_select_rows_by_members_names(is_nested: bool) -> None:
    rows = variants({"GetDone": {"key": "x", "value": 1}}, is_nested=is_nested)
    step = "step." if is_nested else ""
    lines = [
        f"* => process={{client_id}} request={{op_id}} value={{{step}@body.@body.value}}",
        f"{step}@body.@kind=Put => call f=write",
        f"{step}@body.@kind=Get => call f=read",
        f"{step}@kind=Finish => ok",
    ]
    names = dict.fromkeys(name for row in rows for name in row)
    pq.write_table(pa.table({name: [row.get(name) for row in rows] for name in names}), "a.parquet")
    for path in (save(rows), "a.parquet"):
        assert tracekit.analyze(path, lines=lines).exit_code == 1


def test_the_kind_is_the_members_name_and_never_an_id() -> None:
    rows = variants({"GetFailed": {"key": "x"}})
    records = read_arrow_records(pa.Table.from_pylist(rows), (), "run")
    assert list_variants(records) == ["step.@kind", "step.@body.@kind"]
    assert find_kind(records) == "step.@body.@kind"
    only_ids = pa.Table.from_pylist(rows).drop_columns("step")
    assert find_kind(read_arrow_records(only_ids, (), "run")) is None


def test_a_write_that_returns_the_old_value_is_no_logging_bug() -> None:
    result = analyze_saved(
        "thread,op,key,value,result,start,end / a,put,x,1,null,1,4 / b,put,x,2,1,2,3"
        " / c,get,x,,2,5,6"
    )
    assert result["consistency.linearizable"].verdict == "holds"


@pytest.mark.parametrize(("value", "is_doubted"), [(2, True), (3, False)])
def test_lines_that_only_repeat_other_writes_are_doubted(value: int, is_doubted: bool) -> None:
    log = (
        "[0.1] Replica A: PUT x = 1 / [0.2] Replica A: PUT y = 2"
        f" / [0.3] Replica B: got update y = {value} from A"
        f" / [0.4] Replica B: GET y -> {value} / [0.5] Replica B: GET x -> None"
        " / [0.6] Replica B: got update x = 1 from A"
    )
    assert ("like `got update" in draft([save(log)]).text) == is_doubted
    assert analyze_saved(log, expect="causal").exit_code == (3 if is_doubted else 0)
