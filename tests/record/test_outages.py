"""The script that compares the outages in real servers' logs with what their clients saw."""

from pathlib import Path

import pytest

from benchmarks.outages.judge import Finding, Truth, find_miss, judge
from benchmarks.outages.scenarios import record
from tests.record.support import require

DOWN = Truth(31, is_open=True, is_orderly=False, detection_s=2)
RECOVERED = DOWN._replace(is_open=False)
SHUT_DOWN = DOWN._replace(is_orderly=True)


@pytest.mark.parametrize(
    ("truth", "finding", "miss"),
    [
        (DOWN, Finding("violated", 30, 30), ""),
        (DOWN, Finding("holds"), "passes a cluster that is down"),
        (DOWN, Finding("unknown"), "finds no outage"),
        (RECOVERED, Finding("holds", 30, 60), ""),
        (RECOVERED, Finding("holds", 1, 1), "too short"),
        (RECOVERED, Finding("holds", 41, 41), "too long"),
        (RECOVERED, Finding("unknown", 30, 30), "does not pass a healthy cluster"),
        (SHUT_DOWN, Finding("holds"), ""),
        (SHUT_DOWN, Finding("violated"), "calls a healthy cluster stuck"),
    ],
)
def test_a_wrong_finding_is_a_miss(truth: Truth, finding: Finding, miss: str) -> None:
    assert find_miss(truth, finding, is_whole=True) == miss


@pytest.mark.slow
def test_the_logs_of_a_real_failover_agree_with_the_clients(tmp_path: Path) -> None:
    require("etcd")
    record("etcd-leader-killed", tmp_path)
    rows = list(judge(tmp_path))
    assert [row.miss for row in rows] == ["", "", ""]
    assert all(row.finding.most_s > 0 for row in rows)
