"""On a correct run of Raft, no subset of the true templates gives a violation."""

import random
import re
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


@pytest.mark.sweep(slow=16)
@pytest.mark.parametrize("seed", range(2000))
def test_no_subset_accuses_a_correct_run(seed, tmp_path):
    draw = random.Random(seed)
    names = draw.sample(list(LINES), draw.randrange(8, len(LINES)))
    assert not accusations(analyze(tmp_path, correct_logs(draw), names))


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("seed", range(200))
def test_a_correct_run_passes_with_all_templates(seed, tmp_path):
    logs = correct_logs(random.Random(seed))
    result = analyze(tmp_path, logs, LINES, complete=bool(seed % 2))
    assert not accusations(result)
    assert result.exit_code == 0


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("bug", BUGS)
def test_the_first_finding_is_the_cause(bug, tmp_path):
    runs = (Cluster(seed, bug=bug) for seed in count())
    run = next(run for run in runs if run.bites > 1)
    result = analyze(tmp_path, {"run": run.lines}, SHORT)
    assert result.violations[0].check == BUGS[bug]


def lower(text, before):
    """Subtracts 1 from each number that follows the pattern `before`."""
    return re.sub(rf"({before})(\d+)", lambda found: f"{found[1]}{int(found[2]) - 1}", text)


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("seed", range(200))
def test_a_log_that_counts_from_0_gets_the_same_findings_in_its_own_numbers(seed, tmp_path):
    draw = random.Random(seed)
    bug = ["", *BUGS][seed % 5]
    habits = [habit for habit in HABITS if draw.random() < 0.35 and not bug]
    lines = Cluster(seed, habits=habits, bug=bug).lines

    def judge(lines):
        logs = {"run": lines} if seed % 3 else by_server(lines)
        result = analyze(tmp_path, logs, LINES, complete=bool(seed % 2))
        found = [one for check in result.checks for one in check.violations]
        texts = [f"{one.summary} {one.damage}" for one in found]
        texts += [event.text for one in found for event in one.events]
        return {check.check: check.verdict for check in result.checks}, texts

    verdicts, texts = judge(lines)
    indexes = "entry |index |up to |entries from |applies command "
    expected = [
        lower(text, indexes).replace("ends with entry -1 of term 0", "is empty") for text in texts
    ]
    assert judge([lower(line, "#|with |behind |only ") for line in lines]) == (verdicts, expected)
