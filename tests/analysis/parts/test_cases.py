"""Every regression case, read in chunks and checked in parts, gets its verdicts or UNKNOWN."""

import random

import pytest

from tests.analysis.parts.forcing import analyze, force_parts, verdicts
from tests.support.case_manifests import CASES
from tests.support.guesses import accepting


@pytest.mark.sweep(quick=1, slow=60)
@pytest.mark.parametrize("case", CASES, ids=lambda case: case["name"])
def test_a_case_in_parts_gets_its_whole_verdicts_or_unknown(case, shared, monkeypatch, capsys):
    whole_code, result = shared.result(case)
    whole = result.get("runs", [result]) if result else []
    monkeypatch.chdir(case["folder"])
    events = max((run["trace"]["events"] for run in whole), default=0)
    force_parts(monkeypatch, max(1, round(events / random.Random(case["name"]).uniform(1.5, 5))))
    with accepting(case["accept"]):
        code, merged, errors = analyze(capsys, *case["run"])
    # A server's log, or one in UTF-16, cannot share a run with one in chunks.
    if case["name"] in ("history-joined-with-failover-log", "one-log-in-utf-16-without-a-mark"):
        assert code == 2 and "convert those to Parquet first" in errors
        return
    assert code in (whole_code, 3), errors
    # Tests are told apart only in a log that is read whole, so their conflicts prove nothing.
    if len(whole) > len(merged) and all(run["test"] for run in whole):
        (together,) = merged
        assert code == 3 and "violated" not in verdicts(together).values()
        for name, verdict in verdicts(together).items():
            assert verdict != "holds" or all(verdicts(run).get(name) != "violated" for run in whole)
        return
    # Failed tests come first only if their logs are read whole.
    for runs in (whole, merged):
        runs.sort(key=lambda run: run["trace"]["path"])
    for one, other in zip(whole, merged, strict=True):
        assert other["trace"]["path"] == one["trace"]["path"]
        for name, verdict in verdicts(other).items():
            assert verdict in (verdicts(one).get(name), "unknown"), name
        assert verdicts(one).keys() <= verdicts(other).keys() or code == 3


@pytest.mark.slow
def test_the_sample_of_a_converted_log_is_not_split_into_tests(monkeypatch, capsys):
    case = next(case for case in CASES if case["name"] == "e842680a-several-tests-separated")
    monkeypatch.chdir(case["folder"])
    force_parts(monkeypatch, 1)
    code, runs, errors = analyze(capsys, *case["run"])
    assert (code, len(runs)) == (3, 1), errors
