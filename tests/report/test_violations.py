"""A page lists every violation that a check counts, and the elections and faults around a stale
read.
"""

import json
import random
from pathlib import Path

import pytest

import tracekit
from tests.analysis.causes.split_store import CALLS, SplitStore
from tests.report.browser import Tab
from tracekit.report.html import render_report, violations
from tracekit.report.html.data import Report

SAMPLES = Path(__file__).parents[2] / "sample_traces"
LINEARIZABLE = "consistency.linearizable"


def report_of(source, **settings):
    result = tracekit.analyze(source, **settings)
    return Report(result, result.execution)


def write_history(path, calls):
    """calls: the start, the end and the fields of each. Every call has a client of its own."""
    events = []
    for client, (start, end, fields) in enumerate(calls):
        events.append({"process": f"c{client}", "kind": "invoke", "true_time_ns": start, **fields})
        events.append({"process": f"c{client}", "kind": "ok", "true_time_ns": end, **fields})
    events.sort(key=lambda event: event["true_time_ns"])
    path.write_text("".join(f"{json.dumps(event)}\n" for event in events))
    return path


@pytest.mark.slow
@pytest.mark.parametrize(
    "sample", ["raft-stale-reads", "causal-kv-split", "txn-store-read-uncommitted"]
)
def test_all_counted_violations_are_listed(sample):
    report = report_of(SAMPLES / f"{sample}.parquet")
    assert any(len(check.violations) < check.violations_total for check in report.result.checks)
    for before, after in zip(report.result.checks, report.checks, strict=True):
        assert len(after.violations) == after.violations_total == before.violations_total
        assert after.violations[: len(before.violations)] == before.violations


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_each_listed_witness_is_a_counterexample_on_its_own(tmp_path, seed):
    chance = random.Random(seed)
    calls = []
    for turn in range(20):
        value = turn // 2 - turn % 2 * chance.randint(-1, 3)
        fields = {"f": ("write", "read")[turn % 2], "key": "x", "value": value}
        calls.append((10 * turn, 10 * turn + chance.choice([5, 10, 25]), fields))
    settings = {"model": "kv:initial=null", "complete": True, "checks": [LINEARIZABLE]}
    report = report_of(write_history(tmp_path / "all.jsonl", calls), **settings)
    (check,) = (check for check in report.checks if check.check == LINEARIZABLE)
    assert len({one.events for one in check.violations}) == check.violations_total > 1
    for violation in check.violations:
        witness = [calls[int(event.event[1:].partition(":")[0])] for event in violation.events]
        alone = tracekit.analyze(write_history(tmp_path / "one.jsonl", witness), **settings)
        assert alone.violations[0].anomaly == violation.anomaly


def test_separate_cycles_of_one_kind_are_all_listed(tmp_path):
    pairs = ["ab", "ba", "cd", "dc", "ef", "fe"]
    calls = [
        (0, 10, {"f": "txn", "txn": [["r", read, None], ["w", written, 1]]})
        for read, written in pairs
    ]
    report = report_of(
        write_history(tmp_path / "skews.jsonl", calls),
        complete=True,
        checks=["isolation.serializable"],
    )
    (check,) = (check for check in report.checks if check.required)
    clients = sorted(sorted({event.event[:2] for event in one.events}) for one in check.violations)
    assert clients == [["c0", "c1"], ["c2", "c3"], ["c4", "c5"]]


@pytest.mark.slow
def test_a_limit_comes_with_advice_that_works(monkeypatch):
    monkeypatch.setattr(violations, "MAX_ADDED", 1)
    sample = SAMPLES / "raft-stale-reads.parquet"
    result = tracekit.analyze(sample)
    page = render_report(result, result.execution)
    assert page.count("List 4 of 7 violations") == page.count("listed=7)") == 1
    assert len(tracekit.analyze(sample, listed=7).violations) == 7


@pytest.mark.parametrize("listed", [0, "7", None])
def test_the_limit_must_be_a_positive_integer(listed):
    with pytest.raises(tracekit.TracekitError, match="invalid number of violations"):
        tracekit.analyze("history-stale-read", listed=listed)


@pytest.mark.slow
def test_recorded_faults_and_elections_surround_a_stale_read():
    nearby = report_of(SAMPLES / "raft-stale-reads.parquet").surroundings[f"{LINEARIZABLE}/1"]
    assert [(one.event, one.when, one.what) for one in nearby[1:4]] == [
        ("nemesis:1", "105.4 ms earlier", "the network was partitioned (n2 | n3 n1)"),
        ("n1:37", "48.54 ms earlier", "n1 became the leader in term 2"),
        ("nemesis:2", "407 ms later", "the partition ended"),
    ]


def test_the_keyboard_steps_through_violations_and_reaches_the_election(tab: Tab, tmp_path):
    tracekit.analyze(SplitStore(tmp_path, "prose").files, lines=CALLS, skew=0).write_html(
        tmp_path / "page.html"
    )
    tab.open(tmp_path / "page.html")
    tab.drawn()
    tab.page.locator(".violations summary:visible").press("Enter")
    tab.page.locator("a[rel=prev]:visible").focus()
    for number in (3, 2):
        tab.page.keyboard.press("Enter")
        tab.drawn(f"{LINEARIZABLE}/{number}")
        assert tab.text(".violations [aria-current]:visible b") == str(number)
    tab.page.locator(".violations a:visible").first.press("Enter")
    tab.drawn(f"{LINEARIZABLE}/1")
    assert tab.text(":focus b") == "1"

    tab.page.locator(".around a:visible", has_text="leadership").press("Enter")
    tab.says(".record", "n2:10")
    assert "Promoted to primary" in tab.places()
