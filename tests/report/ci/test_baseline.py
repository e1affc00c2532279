"""A baseline accepts what it names, and nothing else."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

import tracekit
from tests.report.ci.conftest import BAD, GOOD, IDLE, SAFETY, analyze, leader, log, write
from tracekit.report.ci.baseline import SCHEMA, read_baseline
from tracekit.report.ci.outcome import CheckedRun, Status

FILE = "runs/test[1].jsonl"
TWICE = (*BAD, leader("a", 2), leader("b", 2))


@pytest.fixture(autouse=True)
def known(project: None) -> None:
    write("tracekit.toml", f'check = "{SAFETY}"\nbaseline = "known.json"')
    log(FILE, *BAD)
    assert analyze("runs --update-baseline").code == 0


def entries() -> Any:
    return json.loads(Path("known.json").read_text())["accepted"]


def edit(**changes: object) -> None:
    write("known.json", json.dumps({"schema": SCHEMA, "accepted": [entries()[0] | changes]}))


def test_the_same_bug_in_a_new_recording_from_another_folder(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    edit(reason="ticket 7")
    log(FILE, IDLE, leader("c", 5), leader("d", 5))
    monkeypatch.chdir("runs")
    done = analyze(".")
    assert done.code == 0 and "is violated: ticket 7" in done.out and "HOLDS" not in done.out
    assert "rule broken here" in analyze(". -v").out


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "change", [{"paths": ["runs/b.jsonl"]}, {"check": "raft.x"}, {"anomalies": ["other"]}]
)
def test_a_different_violation_fails(change: dict[str, object]) -> None:
    edit(**change)
    assert analyze("runs").code == 1


def test_more_violations_fail_until_an_update_which_keeps_edits() -> None:
    edit(reason="ticket 7")
    log(FILE, *TWICE)
    done = analyze("runs")
    assert done.code == 1 and "only 1 violation (" in done.out
    analyze("runs --update-baseline")
    assert [(entry["at_most"], entry["reason"]) for entry in entries()] == [(2, "ticket 7")]


def test_a_glob_is_not_gone_while_one_run_has_the_violation() -> None:
    edit(paths=["runs/*"], at_most=None)
    log(FILE, *GOOD)
    log("runs/z.jsonl", *TWICE)
    done = analyze("runs")
    assert done.code == 0 and "GONE" not in done.out


@pytest.mark.slow
def test_an_entry_is_gone_only_if_a_run_shows_that_it_holds() -> None:
    log("other.jsonl", *GOOD)
    log(FILE, IDLE)
    assert analyze("other.jsonl --update-baseline").code == 0 and entries()
    assert analyze("runs --update-baseline").code == 3 and entries()
    log(FILE, *GOOD)
    done = analyze("runs")
    assert done.code == 0 and "GONE" in done.out and entries()
    assert "GONE" not in analyze("runs --update-baseline").out and not entries()


def test_one_log_of_two_is_no_evidence() -> None:
    edit(paths=["a.jsonl", "b.jsonl"])
    log("a.jsonl", leader("a"))
    assert analyze("a.jsonl --update-baseline").code == 0 and entries()


def test_what_an_accepted_check_left_undecided_still_fails() -> None:
    result = tracekit.analyze(FILE, checks=SAFETY)
    result = replace(result, checks=(replace(result.checks[0], reasons=("the budget is spent",)),))
    run = read_baseline(Path("known.json")).apply(CheckedRun(result, (FILE,)))
    assert run.accepted and run.status is run.cases()[0].status is Status.UNKNOWN


@pytest.mark.parametrize(
    "change", [{"paths": "runs"}, {"paths": []}, {"at_most": "2"}, {"atmost": 1}]
)
def test_wrong_entries(change: dict[str, object]) -> None:
    edit(**change)
    assert "known.json, entry 1" in analyze("runs").err


def test_a_file_that_is_not_a_baseline_is_not_overwritten() -> None:
    write("other.json", "{}")
    for arguments in ("missing.json", "other.json --update-baseline", f"{FILE} --update-baseline"):
        assert "TK344" in analyze(f"runs --baseline {arguments}").err
    assert Path("other.json").read_text() == "{}"
