"""A bug that the rows prove never passes, and a correct run is never accused.

A case simulates a system, keeps the rows and columns of one view, and asks that system's judge
whether they still prove the bug. The judges share no code with tracekit. tracekit then reads the
same rows with their true description. The verdict may be UNKNOWN only if a lost row could explain
the proof. Runs are written as text, CSV and JSON Lines, in one file or one for each process, with
and without restarts.

The law also holds for our own schema, logged with the habits in `proofs/own_schema.py`, such as no
ids or no markers. A check that `tests/oracle` finds broken must not hold there, and a healthy run
must not be accused, also with ``--complete`` where that is true.
"""

import random

import pytest

import tracekit
from tests.laws.proofs.habits import Logged
from tests.laws.proofs.own_schema import SYSTEMS
from tests.laws.proofs.runs import (
    PASSED,
    SUBJECTS,
    UNKNOWN,
    VIEWS,
    VIOLATED,
    choose_layout,
    find_proven_run,
    record,
)
from tests.laws.proofs.views import Layout, describe, write
from tracekit.results import Verdict


def analyze(folder, rows, view, layout):
    paths, templates = write(folder, rows, describe(view, layout), layout)
    # Its times count from the start of the run, on one clock for all files.
    return tracekit.analyze(paths, lines=templates, skew=0, **view.options)


@pytest.mark.sweep(slow=15)
@pytest.mark.parametrize(("name", "view_name"), VIEWS)
@pytest.mark.parametrize("number", range(18))
def test_a_proven_bug_never_passes(name, view_name, number, tmp_path):
    subject = SUBJECTS[name]
    view = subject.views[view_name]
    layout = choose_layout(view, number)
    bugs = random.Random(f"{view_name} {number}").sample(subject.bugs, len(subject.bugs))
    run = find_proven_run(subject, view, layout, bugs, number)
    assert run, "the view proves no bug"

    rows, proofs = run
    may_lack_rows = not view.options.get("complete")
    may_be_unknown = may_lack_rows and all(proof.needs_all_rows for proof in proofs)
    allowed = (VIOLATED, UNKNOWN) if may_be_unknown else (VIOLATED,)
    assert analyze(tmp_path, rows, view, layout).exit_code in allowed, (layout, proofs)


@pytest.mark.sweep(slow=10)
@pytest.mark.parametrize(("name", "view_name"), VIEWS)
@pytest.mark.parametrize("number", range(6))
def test_a_correct_run_is_never_accused(name, view_name, number, tmp_path):
    subject = SUBJECTS[name]
    view = subject.views[view_name]
    layout = choose_layout(view, number)
    rows = record(subject, view, layout, number)
    assert not set(subject.judge(rows)), "the judge is wrong"

    result = analyze(tmp_path, rows, view, layout)
    assert not [violation.summary for check in result.checks for violation in check.violations]
    # A restart that is not logged looks like a bug, but proves none.
    assert result.exit_code in ((PASSED, UNKNOWN) if layout.restarts == "unlogged" else (PASSED,))


@pytest.mark.sweep(slow=9)
@pytest.mark.parametrize(
    ("name", "bug"), [(name, bug) for name, subject in SUBJECTS.items() for bug in subject.bugs]
)
def test_each_bug_is_proven_in_some_view_and_found(name, bug, tmp_path):
    subject = SUBJECTS[name]
    layout = Layout("text", by_process=False, restarts="logged", timed=True)
    for view in reversed(subject.views.values()):
        if run := find_proven_run(subject, view, layout, [bug]):
            break
    assert run, "no view proves the bug"
    assert analyze(tmp_path, run[0], view, layout).exit_code == VIOLATED


# The same law for our own schema, logged as people do

OWN_RUNS = [(name, seed) for name in SYSTEMS for seed in range(20)]


def ways_to_declare(system, logged):
    """Without options, and with our advice `--complete` if that is true of the log."""
    is_complete = set(logged.habits).isdisjoint(system.lossy)
    return [{}, {"complete": True}] if is_complete else [{}]


def find_proven_bug(system, logged, seed):
    """Plays faulty runs until the rows that the habits keep prove a bug."""
    for attempt in range(50):
        rows = system.play(1000 * seed + attempt, is_faulty=True)
        if broken := system.prove(rows, logged.habits):
            return rows, broken
    return None


@pytest.mark.sweep(slow=6)
@pytest.mark.parametrize(("name", "seed"), OWN_RUNS)
def test_a_check_never_holds_against_the_rows_that_are_logged(name, seed, tmp_path):
    system = SYSTEMS[name]
    choices = (Logged.choose(system.habits, f"{name} {seed} {number}") for number in range(9))
    logged, (rows, broken) = next(
        (logged, bug) for logged in choices if (bug := find_proven_bug(system, logged, seed))
    )
    for options in ways_to_declare(system, logged):
        result = logged.analyze(tmp_path, system.log(rows, logged), **options)
        holding = {check.check for check in result.checks if check.verdict is Verdict.HOLDS}
        assert result.exit_code in (VIOLATED, UNKNOWN), (logged, options, broken)
        assert not holding & broken, (logged, options)


@pytest.mark.sweep(slow=6)
@pytest.mark.parametrize(("name", "seed"), OWN_RUNS)
def test_a_healthy_run_is_not_accused_however_it_is_logged(name, seed, tmp_path):
    system = SYSTEMS[name]
    logged = Logged.choose(system.habits, f"{name} {seed}")
    rows = system.play(seed, is_faulty=False)
    assert not system.prove(rows, logged.habits), "the judge is wrong"
    for options in ways_to_declare(system, logged):
        result = logged.analyze(tmp_path, system.log(rows, logged), **options)
        assert result.exit_code in (PASSED, UNKNOWN), (logged, options)


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("seed", range(20))
def test_followers_that_log_their_state_in_place_of_receipts_are_compared(seed, tmp_path):
    system = SYSTEMS["raft"]
    logged = Logged(("state for append_entries",), "a file for each process", is_marked=False)
    rows, broken = find_proven_bug(system, logged, seed)
    result = logged.analyze(tmp_path, system.log(rows, logged))
    holding = {check.check for check in result.checks if check.verdict is Verdict.HOLDS}
    assert result.exit_code == VIOLATED and not holding & broken
