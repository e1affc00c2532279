"""Known anomalies under their names; what is assumed; and histories that are damaged or
incomplete.
"""

import json
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from benchmarks.transactions import Workload
from tests.checks.isolation.examples import WRITE_SKEW, history, judged
from tests.support.examples import recording
from tracekit import Recorder, analyze
from tracekit.checks.isolation.levels import LEVELS
from tracekit.inputs.whole.one_file import read_trace
from tracekit.report.terminal import render
from tracekit.results import Verdict, finding
from tracekit.trace.trace import Trace


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize(("text", "holds", "fails", "anomaly", "name"), [
    ("a fail: w x 1; b: r x 1", "read-uncommitted", "read-committed", "G1a", "Aborted read"),
    ("a: w x 1, w x 2; b: r x 1", "read-uncommitted", "read-committed", "G1b", "Intermediate read"),
    ("a: w x 1, r y 1; b: w y 1, r x 1", "read-uncommitted", "read-committed", "G1c", "Circular"),
    ("a: w x 1, r x null", "read-uncommitted", "snapshot", "internal", "Internal"),
    ("a fail: append x 1; b: append x 2; c: r x [1,2]", "read-uncommitted", "snapshot", "dirty-update", "Dirty update"),
    ("a: w x 1; b: r x null, r x 1", "read-committed", "read-atomic", "non-repeatable-read", "Non-repeatable"),
    ("a: w x 1, w y 1; b: r x null, r y 1", "read-committed", "read-atomic", "fractured-read", "Fractured read"),
    ("a: w x 1, w y 1; b: r x null, r y 1", "read-committed", "snapshot", "G-single", "Read skew"),
    ("a: w x 1; b: r x 1, w y 1; c: r y 1, r x null", "read-atomic", "causal", "causality-violation", "Causality"),
    ("a: r x null, w x 1; b: r x null, w x 2", "causal", "snapshot", "lost-update", "Lost update"),
    ("a: insert x 1; b: insert x 2", "causal", "snapshot", "lost-update", "Lost update"),
    ("a: w x 1; b: w y 1; c: r x 1, r y null; d: r x null, r y 1", "causal", "snapshot", "G-nonadjacent", "Long fork"),
    (WRITE_SKEW, "snapshot", "repeatable-read", "G2-item", "Write skew"),
    ("a: r s [], add s 1; b: r s [], add s 2", "snapshot", "serializable", "G2-item", "Write skew"),
    ("a: scan [1,5] [], w 2 1; b: scan [1,5] [], w 3 1", "repeatable-read", "serializable", "G2", "Phantom"),
    ("a: w x 1; a: r x null", "serializable", "strong-session-snapshot", "G-single-process", "Missed own write"),
    ("a: w x 1; b: r x null", "strong-session-serializable", "strong-snapshot", "G-single-realtime", "Stale read"),
    ("a: inc n 1; b: inc n 1; c: r n 1", "serializable", "strict-serializable", "G-single-realtime", "Stale read"),
    ("a: inc n 2; b: inc n 2; c: r n 3", "read-uncommitted", "serializable", "no-commit-order", "No order"),
])  # fmt: skip
def test_an_anomaly_separates_two_levels(
    text: str, holds: str, fails: str, anomaly: str, name: str
) -> None:
    assert judged(text, holds)
    (violation,) = judged(text, fails).violations
    assert violation.anomaly == anomaly and violation.summary.startswith(name)


def test_the_shortest_cycle_of_each_kind_is_shown() -> None:
    longer = "c: r p null, w q 1; d: r q null, w r 1; e: r r null, w p 1"
    found = judged(f"{longer}; {WRITE_SKEW}; f: w u 1, w v 1; g: r u 1, r v null", "serializable")
    assert [(v.anomaly, len(v.events), len(v.argument)) for v in found.violations] == [
        ("G-single", 2, 2),
        ("G2-item", 2, 2),
    ]
    assert found.violations_total == 3


def test_a_lost_update_does_not_call_different_lists_the_same() -> None:
    violation = judged("a: append x 1, r x [1]; b: r x [], append x 2", "snapshot").violations[0]
    assert "read the same version, apart from their own changes." in violation.summary


def test_long_lists_are_shown_where_they_differ() -> None:
    right = list(range(500))
    wrong = [*right[:200], 201, 200, *right[202:]]
    reads = "; ".join(
        f"b: r x {json.dumps(read, separators=(',', ':'))}" for read in (right, wrong)
    )
    text = "\n".join(
        finding(
            judged("".join(f"a: append x {k}; " for k in right) + reads, "snapshot").violations[0]
        )
    )
    assert "199,201,200" in text and "199,200,201" in text and len(text) < 600


def test_a_weak_level_that_fails_below_a_strong_one_says_why() -> None:
    result = analyze(history("a: w x 1; a: r x null"), expect="serializable", everything=True)
    assert result and "unlike serializable, it requires each client" in " ".join(
        render(result).split()
    )


@pytest.mark.slow
def test_the_required_level_follows_claims_and_timestamps() -> None:
    def required(trace: Trace) -> list[str]:
        return [found.check for found in analyze(trace).required]

    timed = history(WRITE_SKEW)
    assert required(timed) == ["isolation.strict-serializable"]
    assert required(replace(timed, run=replace(timed.run, claims=("isolation.snapshot",)))) == [
        "isolation.snapshot"
    ]
    untimed = recording('a ok f=txn txn=[["w","x",1]]')
    assert required(untimed) == ["isolation.serializable"]
    assert judged(untimed, "strict-serializable").verdict is Verdict.UNKNOWN


class TestAssumptions:
    BACK = "a: w x 1; {}: w x 2, w y 2; c: r x 1, r y 2"

    @pytest.mark.parametrize(("second", "keys"), [("a", "sequential"), ("b", "linearizable")])
    def test_an_option_on_single_keys_adds_ordering_constraints(
        self, second: str, keys: str
    ) -> None:
        assert judged(self.BACK.format(second), "serializable")
        found = judged(self.BACK.format(second), "serializable", f"rw-register:keys={keys}")
        assert found.violations and f"keys={keys}" in found.rests_on[0]

    @pytest.mark.parametrize(("text", "keys", "anomaly"), [
        ("a: w x 1; a: w x 2; a: r x 1", "sequential", "cyclic-versions"),
        ("a: w x 1; b: w x 2; c: r x 1", "linearizable", "cyclic-versions"),
        ("a: w x 1; b: r x 1; b: r x null", "sequential", "cyclic-versions"),
        ("a: w x 1; b: w x 2; c: r x 2; c: r x 1; c: r x 2", "sequential", "cyclic-versions"),
        ("a: w x 1, w y 2; b: w x 2, w y 1; a: r x 2; b: r y 2", "sequential", "G0"),
    ])  # fmt: skip
    def test_reads_show_the_order_of_a_key(self, text: str, keys: str, anomaly: str) -> None:
        assert not judged(text, "read-uncommitted").violations
        found = judged(text, "read-uncommitted", f"rw-register:keys={keys}")
        assert [violation.anomaly for violation in found.violations] == [anomaly]

    def test_another_client_may_see_an_earlier_version_of_a_sequential_key(self) -> None:
        found = judged(
            "a: w x 1; a: w x 2; b: r x null; b: r x 1",
            "serializable",
            "rw-register:keys=sequential",
        )
        assert found.verdict is Verdict.HOLDS

    def test_recorded_versions_order_the_writes(self, tmp_path: Path) -> None:
        txns = [[["w", "x", 1, 1], ["w", "y", 1, 2]], [["w", "x", 2, 2], ["w", "y", 2, 1]]]
        rows = [
            {"process": f"c{k}", "kind": "ok", "f": "txn", "txn": txn} for k, txn in enumerate(txns)
        ]
        (tmp_path / "h.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))
        found = judged(tmp_path / "h.jsonl", "read-uncommitted")
        assert found.violations[0].anomaly == "G0" and "numbers" in found.rests_on[0]

    def test_initial_values_are_inferred_or_declared(self) -> None:
        assert "initial value: 0" in judged("a: r x 0, r y 0, w x 1", "serializable").rests_on[0]
        assert "initial=any" in judged("a: r x 5, r y 7", "serializable").tried[0]
        assert judged("a: r x 5, r y 7", "serializable", "rw-register:initial=any")
        assert judged("a: r x 5", "serializable", "rw-register:initial=0").violations


@pytest.mark.parametrize("text", [
    "a: w x 1; b: teleport x 2; c: r x 2",
    "a: append x 1; b: append x 1; c: r x [1,1]",
    "a: w x 1; b: cas x 7; c: r x 7",
    "a: add s 1; b: r s [1,1]",
    "a: w x 1; b: scan nonsense 3",
    "a: append x 1; b: w x 2; c: r x 2",
    'a: inc n "many"; b: r n 3',
    "a: w x 1; b info: ; c: r x 2",
    "a: inc n 1; b info: ; c: r n 2",
    "a: w x 1; b: ",
])  # fmt: skip
def test_skipped_rows_make_the_verdict_unknown(text: str) -> None:
    found = judged(text, "strict-serializable")
    assert found.verdict is Verdict.UNKNOWN and (found.suspected or "(first: " in found.reasons[0])


def test_a_violation_remains_despite_skipped_rows() -> None:
    assert judged(f"{WRITE_SKEW}; c: teleport z 1", "serializable").violations
    assert (
        judged("a: w x 1; c: r x 2; b info: ", "serializable").violations[0].anomaly
        == "thin-air-read"
    )


def test_a_recorder_takes_the_steps_as_the_value(tmp_path: Path) -> None:
    with Recorder(tmp_path / "c.jsonl", "c") as recorder:
        recorder.info(recorder.invoke("txn", value=[["w", "x", "a"], ["w", 2, "a"]]))
        recorder.ok(recorder.invoke("txn"), [["r", "x", "a"], ["r", 2, None]])
    assert judged(tmp_path / "c.jsonl", "read-atomic").violations[0].anomaly == "fractured-read"


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("lists", [False, True])
@pytest.mark.parametrize("timed", [False, True])
def test_a_snapshot_store_passes_snapshot_isolation_but_not_serializability(
    tmp_path: Path, lists: bool, timed: bool
) -> None:
    Workload(400, steps=4, keys=20, lists=lists, snapshots=True, timed=timed)(
        tmp_path / "h.parquet"
    )
    trace = read_trace(tmp_path / "h.parquet")
    assert judged(trace, "strong-snapshot" if timed else "strong-session-snapshot") and judged(
        trace, "causal"
    )
    assert [violation.anomaly for violation in judged(trace, "serializable").violations] == [
        "G2-item"
    ]


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("lists", [False, True])
@pytest.mark.parametrize("timed", [False, True])
def test_no_alarm_where_events_are_left_out(tmp_path: Path, lists: bool, timed: bool) -> None:
    Workload(80, steps=4, keys=8, lists=lists, timed=timed)(tmp_path / "h.parquet")
    trace = read_trace(tmp_path / "h.parquet")
    for kept in (
        np.random.default_rng(1).random(len(trace)) < 0.9,
        np.arange(len(trace)) < 50,
        trace.process != 3,
    ):
        assert [
            violation
            for level in LEVELS
            for violation in judged(trace.select(kept), level).violations
        ] == []


def test_a_spent_budget_says_what_is_open(tmp_path: Path) -> None:
    Workload(400, keys=20)(tmp_path / "h.parquet")
    found = judged(tmp_path / "h.parquet", "serializable", budget_s=0.0001)
    assert (
        found.verdict is Verdict.UNKNOWN
        and "budget ran out" in found.reasons[0]
        and found.certificate is None
    )
    assert judged(tmp_path / "h.parquet", "serializable")


def test_one_stale_read_is_shown_once() -> None:
    text = "a: w x 1, w y 1, r z null; b: w z 1, w u 1; c: r x null, r y 1, r u 1"
    assert [violation.anomaly for violation in judged(text, "serializable").violations] == [
        "G-single"
    ]


def test_a_long_list_shows_the_elements_whose_order_it_proves() -> None:
    read = json.dumps([*range(20), 21, 20, *range(22, 40)], separators=(",", ":"))
    found = judged(
        "".join(f"a: append x {k}; " for k in range(40)) + f"b: r x {read}", "strict-serializable"
    )
    assert "19,21,20,22" in "\n".join(finding(found.violations[0]))


def test_reading_ones_own_later_append_is_a_future_read() -> None:
    found = judged("a: append x 1; b: r x [2,1], append x 2", "read-uncommitted")
    assert [violation.anomaly for violation in found.violations] == ["future-read"]


def test_the_worked_example_of_the_cycle_search() -> None:
    skew = "a: r x null, r y null, w x 1; b: r x null, r y null, w y 1"
    assert judged(skew, "snapshot").verdict is Verdict.HOLDS
    assert [violation.anomaly for violation in judged(skew, "serializable").violations] == [
        "G2-item"
    ]


def test_the_worked_example_of_the_causal_sweep() -> None:
    text = "a: w x 1; a: w x 2; b: r x 2, w y 1; c: r y 1, r x 1"
    assert judged(text, "read-atomic").verdict is Verdict.HOLDS
    assert [violation.anomaly for violation in judged(text, "causal").violations] == [
        "causality-violation"
    ]
