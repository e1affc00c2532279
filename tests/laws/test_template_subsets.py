"""On a correct run of Raft, no subset of the true templates gives a violation."""

import random
from itertools import count

import pytest

import tracekit
from tests.laws.printed_raft import BUGS, HABITS, LINES, Cluster, by_server, templates

SHORT = (
    "reboot",
    "stands",
    "wins",
    "yields",
    "retires",
    "asks",
    "backs",
    "takes",
    "copies",
    "drops",
    "counts",
    "learns",
)


def analyze(folder, logs, names, **options):
    for name, lines in logs.items():
        (folder / f"{name}.log").write_text("\n".join(lines) + "\n")
    paths = [folder / f"{name}.log" for name in logs]
    return tracekit.analyze(paths, lines=templates(names), **options)


def correct_logs(draw):
    habits = [habit for habit in HABITS if draw.random() < 0.35]
    size = draw.choice([3, 3, 4, 5])
    lines = Cluster(draw.random(), size, habits, steps=600, timed=draw.random() < 0.7).lines
    return by_server(lines) if draw.random() < 0.2 else {"run": lines}


def accusations(result):
    return [violation.summary for check in result.checks for violation in check.violations]


@pytest.mark.sweep(quick=6, slow=120)
@pytest.mark.parametrize("seed", range(2000))
def test_no_subset_accuses_a_correct_run(seed, tmp_path):
    draw = random.Random(seed)
    names = draw.sample(list(LINES), draw.randrange(8, len(LINES)))
    assert not accusations(analyze(tmp_path, correct_logs(draw), names))


@pytest.mark.sweep(quick=2, slow=20)
@pytest.mark.parametrize("seed", range(200))
def test_a_correct_run_passes_with_all_templates(seed, tmp_path):
    logs = correct_logs(random.Random(seed))
    result = analyze(tmp_path, logs, LINES, complete=bool(seed % 2))
    assert not accusations(result)
    assert result.exit_code == 0


@pytest.mark.parametrize("bug", BUGS)
def test_the_first_finding_is_the_cause(bug, tmp_path):
    runs = (Cluster(seed, bug=bug) for seed in count())
    run = next(run for run in runs if run.bites > 1)
    result = analyze(tmp_path, {"run": run.lines}, SHORT)
    assert result.violations[0].check == BUGS[bug]
