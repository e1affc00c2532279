"""A bug that the rows prove never passes, and a correct run is never accused.

A case simulates a system, keeps the rows and columns of one view, and asks that system's judge
whether they still prove the bug. The judges share no code with tracekit. tracekit then reads the
same rows with their true description.
"""

import random

import pytest

import tracekit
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


def analyze(folder, rows, view, layout):
    paths, templates = write(folder, rows, describe(view, layout), layout)
    return tracekit.analyze(paths, lines=templates, **view.options)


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
