"""No subset of the true templates accuses a correct run of Paxos, and no visible bug passes."""

import random
from collections import defaultdict

import pytest

import tracekit
from tests.laws.printed_paxos import BUGS, LINES, Council, templates


def analyze(folder, run, lines, draw, *, needs_order=False):
    is_split = draw.random() < 0.4
    is_timed = draw.random() < 0.5 or (is_split and needs_order)
    logs = defaultdict(str)
    for number, line in enumerate(run.lines):
        time = f"12:00:{number / 100:06.3f} " if is_timed else ""
        logs[folder / f"{line.split()[0] if is_split else 'run'}.log"] += f"{time}{line}\n"
    for path, text in logs.items():
        path.write_text(text)
    if draw.random() < 0.5:
        lines = [*lines, "* => acceptors=" + ",".join(f"n{node}" for node in run.nodes)]
    return tracekit.analyze(list(logs), lines=lines, complete=draw.random() < 0.5)


def correct_run(draw):
    size = draw.choice([3, 4, 5])
    return Council(draw.random(), size, draw.choice([1, 3]), hides_own=draw.random() < 0.4)


@pytest.mark.sweep(slow=8)
@pytest.mark.parametrize("seed", range(400))
def test_no_subset_accuses_a_correct_run(seed, tmp_path):
    draw = random.Random(seed)
    run = correct_run(draw)
    names = draw.sample(list(LINES), draw.randrange(1, len(LINES) + 1))
    has_slots = draw.random() < 0.7
    result = analyze(tmp_path, run, templates(names, has_slots), draw)
    assert not [one.summary for check in result.checks for one in check.violations]


@pytest.mark.sweep(quick=1, slow=12)
@pytest.mark.parametrize("seed", range(120))
def test_a_correct_run_passes(seed, tmp_path):
    draw = random.Random(seed)
    run = correct_run(draw)
    names = draw.choice([LINES, ("opens", "vows", "takes", "knows"), ("takes", "knows")])
    result = analyze(tmp_path, run, templates(names, run.slot > 0), draw)
    assert result.exit_code == 0, [check.reasons for check in result.checks if check.required]


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("seed", range(120))
def test_a_run_that_shows_a_bug_never_passes(seed, tmp_path):
    draw = random.Random(seed)
    bug = BUGS[seed % len(BUGS)]
    runs = (Council(draw.random(), draw.choice([3, 4, 5]), bug=bug) for _ in range(1000))
    run = next(run for run in runs if run.bites)
    lines = templates(LINES.keys() - {"hears"}, has_slots=draw.random() < 0.5)
    assert analyze(tmp_path, run, sorted(lines), draw, needs_order=True).exit_code in (1, 3)


@pytest.mark.sweep(slow=6)
@pytest.mark.parametrize("seed", range(60))
def test_a_missing_log_accuses_nobody(seed, tmp_path):
    run = correct_run(random.Random(seed))
    path = tmp_path / "run.log"
    path.write_text("".join(f"{line}\n" for line in run.lines if not line.startswith("n9 ")))
    assert not tracekit.analyze(path, lines=templates(LINES, has_slots=True)).violations
