"""Histories as users have them: of stores that were not empty, in other formats, with plain
operations.
"""

import json
from pathlib import Path
from random import Random
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from tests.checks.consistency.histories import vacuous
from tests.checks.isolation.examples import WRITE_SKEW, history, judged
from tests.support.examples import recording
from tracekit import Recorder, analyze
from tracekit.checks.isolation import rewriting
from tracekit.results import Verdict

ANY = "rw-register:initial=any"


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize(("text", "holds", "fails"), [
    pytest.param('a fail: w 1 101; b: scan null {"1":101,"2":20}; b: r 1 10', "read-uncommitted", "causal", id="G1a"),
    pytest.param("a: w 1 101, w 1 11; b: r 1 101, r 2 20", "read-uncommitted", "read-committed", id="G1b"),
    pytest.param("a: w 1 11, w 2 19; b: r 1 11, r 2 20", "read-uncommitted", "read-committed", id="OTV"),
    pytest.param('a: insert 3 30; b: scan {"min":30} [], scan null {"3":30}', "read-committed", "snapshot", id="PMP"),
    pytest.param("a: r 1 10, w 1 11; b: r 1 10, w 1 11", "causal", "snapshot", id="P4"),
    pytest.param("a: r 1 10, r 2 20, w 1 12, w 2 18; b: r 1 10, r 2 18", "read-committed", "snapshot", id="G-single"),
    pytest.param("a: r 1 10, r 2 20, w 1 11; b: r 1 10, r 2 20, w 2 21", "snapshot", "repeatable-read", id="G2-item"),
    pytest.param('a: scan null {"1":10}, w 3 30; b: scan null {"1":10}, w 4 42', "snapshot", "serializable", id="G2"),
    pytest.param('b: r 2 20, w 2 25; c: scan null {"1":10,"2":25}; a: scan null {"1":10,"2":20}, w 1 0',
                 "snapshot", "serializable", id="read-only anomaly of Fekete et al."),
])  # fmt: skip
def test_the_cases_of_hermitage(text: str, holds: str, fails: str) -> None:
    """Its table has the rows 1: 10 and 2: 20 before the recording begins."""
    assert judged(text, holds, ANY) and judged(text, fails, ANY).violations


@pytest.mark.slow
@pytest.mark.parametrize("balances", [(100, 100, 100), (0, 0, 0), (5, 6, 7)])
def test_balances_that_return_to_their_first_values_are_no_violation(
    balances: tuple[int, ...],
) -> None:
    for seed in range(5):
        random = Random(seed)
        state = list(balances)
        txns = []
        for _ in range(12):
            x, y = random.sample(range(3), 2)
            txns.append(
                f"a: r {x} {state[x]}, r {y} {state[y]}, w {x} {state[x] - 1}, w {y} {state[y] + 1}"
            )
            state[x], state[y] = state[x] - 1, state[y] + 1
        found = judged(";".join(txns), "strict-serializable")
        advised = found.tried[0].rpartition(" ")[2]
        assert found.verdict is Verdict.UNKNOWN and judged(
            ";".join(txns), "strict-serializable", advised
        )
        assert judged(";".join(txns), "strict-serializable", ANY)


def test_a_late_read_of_the_initial_value_is_stale() -> None:
    text = "a: r y 0, r z 0, w x 1; b: r x 0"
    assert judged(text, "serializable")
    assert judged(text, "strict-serializable").violations[0].anomaly == "G-single-realtime"


@pytest.mark.parametrize(
    "text", ["a: r n 100, inc n 1; b: r n 101", 'a: scan {"min":1} ["x"], w x 0']
)
def test_an_initial_value_that_cannot_be_inferred_is_asked_for(text: str) -> None:
    assert "initial=" in judged(text, "serializable").reasons[0]
    assert judged(text, "serializable", "rw-register:initial=100")


def test_a_verdict_says_that_the_store_is_assumed_to_begin_empty() -> None:
    for text in ("a: inc n 1; b: r n 2", WRITE_SKEW):
        assert judged(text, "serializable").rests_on == ("initial value: nil (assumed)",)


def test_a_scan_must_find_rows_that_nobody_changes() -> None:
    assert judged("a: r x 1; b: scan null []", "serializable", "rw-register:initial=1").violations


def test_too_many_scans_are_skipped(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rewriting, "MAX_READS", 20)
    assert (
        "exceed the limit"
        in judged("a: w x 1" + '; b: scan null ["x"]' * 30, "serializable").reasons[0]
    )


def test_scans_are_expanded_within_the_budget(monkeypatch: pytest.MonkeyPatch) -> None:
    text = "a: w x 1" + '; b: scan null ["x"]' * 30
    assert judged(text, "serializable").verdict is Verdict.HOLDS
    monkeypatch.setattr(rewriting, "MIN_READS", 0)
    monkeypatch.setattr(rewriting, "STEPS_PER_READ", 10**8)
    result = judged(text, "serializable")
    assert result.verdict is Verdict.UNKNOWN and "a larger --budget" in result.reasons[0]


@pytest.mark.parametrize(("events", "verdict"), [
    ('invoke f=txn txn=[["w","y",1],["w","x",1]]; info f=txn txn=[["w","y",1]]', Verdict.HOLDS),
    ('invoke f=txn txn=[["w","x",null]]; info f=txn', Verdict.UNKNOWN),
    ("invoke f=write key=x; ok f=write key=x value=1", Verdict.HOLDS),
    ("invoke f=write key=x value=1; fail f=write key=x", Verdict.VIOLATED),
])  # fmt: skip
def test_a_write_may_be_recorded_at_either_end(events: str, verdict: Verdict) -> None:
    lines = [
        *(f"a {event}" for event in events.split("; ")),
        "b invoke f=txn",
        'b ok f=txn txn=[["r","x",1]]',
    ]
    assert (
        judged(recording("\n".join(lines)), "serializable", "rw-register:initial=nil").verdict
        is verdict
    )


@pytest.mark.sweep(quick=4)
@pytest.mark.parametrize(("txns", "verdict"), [
    ([json.dumps([["w", 1, 1], ["w", "y", 1]]), json.dumps([["r", 1, 1], ["r", "y", None]])], Verdict.VIOLATED),
    ([[["w", "x", "a"]], [["r", "x", "a"]]], Verdict.HOLDS),
    ([[{"f": "append", "key": 1, "value": "a"}], [{"f": "r", "key": 1, "value": '["a"]'}]], Verdict.HOLDS),
    ([[{"f": "w", "key": 1, "val": 1}], [{"f": "r", "key": 1, "val": 7}]], Verdict.UNKNOWN),
    (['[["r",1,[]]]', '[["r",1,null]]'], Verdict.HOLDS),
    (['[["append",1,"a"]]', '[["r",1,"a"]]'], Verdict.UNKNOWN),
    (['[["w",1,1]]', '[["scan",null,[{"id":1}]]]'], Verdict.UNKNOWN),
    (['[7,["w",1,1,"v"]]', "[]"], Verdict.UNKNOWN),
])  # fmt: skip
def test_steps_in_a_table(tmp_path: Path, txns: list[Any], verdict: Verdict) -> None:
    pq.write_table(
        pa.table({"process": ["a", "b"], "kind": ["ok", "ok"], "txn": txns}), tmp_path / "h.parquet"
    )
    assert analyze(tmp_path / "h.parquet", expect="serializable", complete=True).verdict is verdict


@pytest.mark.parametrize("key", ["key=x", ""])
def test_levels_judge_plain_operations_on_request(key: str) -> None:
    lines = [
        "a invoke f=write value=1",
        "a ok f=write",
        "b invoke f=read",
        "b ok f=read value=null",
    ]
    stale = recording("\n".join(f"{line} {key}" for line in lines))
    assert analyze(stale, expect="serializable") and judged(stale, "strict-serializable").violations
    assert vacuous(judged(stale, "strict-serializable", "kv:nil=any"))
    assert not any(
        found.check.startswith("isolation") for found in analyze(stale, expect="causal").checks
    )


def test_a_cas_that_returns_false_is_not_a_write(tmp_path: Path) -> None:
    with Recorder(tmp_path / "c.jsonl", "c") as recorder:
        recorder.ok(recorder.invoke("cas", key="x", value=[5, 1]), False)
    assert (
        judged(tmp_path / "c.jsonl", "serializable", "rw-register:initial=0").verdict
        is Verdict.UNKNOWN
    )


def test_a_model_of_single_operations_names_the_level_for_transactions() -> None:
    (found,) = analyze(history(WRITE_SKEW), expect="linearizable").required
    assert found.verdict is Verdict.UNKNOWN and "--expect strict-serializable" in found.tried[0]


def test_skew_may_explain_a_stale_read() -> None:
    lines = ["a invoke", 'a ok txn=[["w","x",1]]', "b invoke", 'b ok txn=[["r","x",null]]']
    trace = recording("\n".join(f"{line} f=txn time_ns={100 * k}" for k, line in enumerate(lines)))
    verdicts = [analyze(trace, skew=f"{skew}ns").verdict for skew in (99, 100)]
    assert verdicts == [Verdict.VIOLATED, Verdict.HOLDS]
