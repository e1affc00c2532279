"""A bug that the rows prove never passes, and a correct run is never accused.

A case simulates a system, keeps the rows and columns of one view, and asks that system's judge
whether they still prove the bug. The judges share no code with tracekit. tracekit then reads the
same rows with their true description.
"""

import random
from bisect import bisect_left
from itertools import product

import pytest

import tracekit
from tests.laws.proofs.clocks import CLOCKS
from tests.laws.proofs.raft import RAFT
from tests.laws.proofs.snapshots import SNAPSHOTS
from tests.laws.proofs.stores import CAUSAL, EVENTUAL, STRONG
from tests.laws.proofs.views import Layout, describe, keep, write

SUBJECTS = {
    "clocks": CLOCKS,
    "raft": RAFT,
    "snapshots": SNAPSHOTS,
    "causal": CAUSAL,
    "eventual": EVENTUAL,
    "strong": STRONG,
}
VIEWS = [(name, view) for name, subject in SUBJECTS.items() for view in subject.views]
FILES = list(product(["text", "csv", "jsonl"], [False, True]))
RESTARTS = ("logged", "none", "unlogged")
ATTEMPTS = 100
"""How many runs with a bug are tried, before it counts as invisible in a view."""
PASSED, VIOLATED, UNKNOWN = 0, 1, 3


def choose_layout(view, number):
    """Any six numbers in a row give each container, whole and by process, and all restarts."""
    container, by_process = FILES[number % len(FILES)]
    restarts = RESTARTS[(number + number // len(FILES)) % len(RESTARTS)]
    if restarts == "unlogged" and view.options.get("complete"):
        restarts = "logged"
    return Layout(container, by_process, restarts, timed=random.Random(number).random() < 0.5)


def record(subject, view, layout, seed, bug=""):
    rows = subject.simulate(seed, bug, layout.restarts != "none")
    return keep(rows, describe(view, layout))


def find_proven_run(subject, view, layout, bugs, number=0):
    """Returns the rows and proofs of the first run that proves its bug, or None.

    After one round of the layouts, runs end at their first proof: a bug that shows only once is the
    easiest to miss.
    """
    for bug, attempt in product(bugs, range(ATTEMPTS)):
        rows = record(subject, view, layout, number * ATTEMPTS + attempt, bug)
        if not any(subject.judge(rows)):
            continue
        if subject.judges_prefixes and number >= len(FILES):
            rows = cut_after_first_proof(subject, rows)
        return rows, set(subject.judge(rows))
    return None


def cut_after_first_proof(subject, rows):
    def is_proven(end):
        return any(subject.judge(rows[:end]))

    return rows[: bisect_left(range(len(rows)), True, lo=1, key=is_proven)]


def analyze(folder, rows, view, layout):
    paths, templates = write(folder, rows, describe(view, layout), layout)
    return tracekit.analyze(paths, lines=templates, **view.options)


@pytest.mark.sweep(slow=120)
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


@pytest.mark.sweep(slow=60)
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


@pytest.mark.slow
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
