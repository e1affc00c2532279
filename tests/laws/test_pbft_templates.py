"""No subset of PBFT's true templates or fields accuses a correct run, and bugs never pass."""

from collections import defaultdict
from random import Random

import pytest

import tracekit
from tests.analysis.parts.compare import compare
from tests.laws.printed_pbft import BUGS, FIELDS, HABITS, LINES, Cluster, templates


def write(folder, cluster, draw):
    """Writes one log or one for each replica, with or without times."""
    is_timed = draw.random() < 0.5
    is_split = draw.random() < 0.3
    logs = defaultdict(str)
    for tick, line in enumerate(cluster.lines):
        time = f"09:00:{tick / 1000:06.3f} " if is_timed else ""
        logs[folder / f"{line[1:3] if is_split else 'run'}.log"] += f"{time}{line}\n"
    for path, text in logs.items():
        path.write_text(text)
    return list(logs)


def correct_cluster(draw):
    habits = [habit for habit in HABITS if draw.random() < 0.4]
    return Cluster(draw.random(), draw.choice([4, 4, 7]), habits)


def accusations(result):
    return [violation.summary for check in result.checks for violation in check.violations]


@pytest.mark.sweep(quick=1, slow=6)
@pytest.mark.parametrize("seed", range(100))
def test_no_subset_accuses_a_correct_run(seed, tmp_path):
    draw = Random(seed)
    verbs = draw.sample(list(LINES), draw.randrange(6, len(LINES) + 1))
    share = draw.choice([0, 0.2, 0.6])
    lines = templates(verbs, lambda field: draw.random() < share)
    paths = write(tmp_path, correct_cluster(draw), draw)
    complete = "restart" in verbs and draw.random() < 0.7
    assert not accusations(tracekit.analyze(paths, lines=lines, complete=complete))


@pytest.mark.sweep(slow=6)
@pytest.mark.parametrize("seed", range(30))
def test_a_correct_run_passes_without_views_digests_or_senders(seed, tmp_path):
    draw = Random(seed)
    omitted = draw.sample(["view", "digest", "peer"], draw.randrange(4))
    verbs = [verb for verb in LINES if seed % 3 or not verb.startswith("send")]
    paths = write(tmp_path, correct_cluster(draw), draw)
    lines = templates(verbs, omitted.__contains__)
    result = tracekit.analyze(paths, lines=lines, complete=bool(seed % 2))
    assert result.exit_code == 0, [check.reasons for check in result.checks if check.required]


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("seed", range(30))
def test_a_bug_is_found_and_never_passes_with_fewer_fields(seed, tmp_path):
    draw = Random(seed)
    bug = list(BUGS)[seed % len(BUGS)]
    paths = write(tmp_path, Cluster(seed, habits=["changes views"], bug=bug), draw)
    result = tracekit.analyze(paths, lines=templates(LINES), complete=True)
    assert result.violations[0].check == BUGS[bug]
    omitted = draw.sample(FIELDS, draw.randrange(4))
    assert tracekit.analyze(paths, lines=templates(LINES, omitted.__contains__)).exit_code in (1, 3)


@pytest.mark.slow
@pytest.mark.parametrize("omitted", ["send-pre-prepare", "send-prepare"])
def test_other_names_for_senders_accuse_nobody(omitted, tmp_path):
    path = tmp_path / "run.log"
    path.write_text("\n".join([*Cluster(0).lines, ""]).replace("from r", "from host:700"))
    lines = templates(verb for verb in LINES if verb != omitted)
    assert not accusations(tracekit.analyze(path, lines=lines, complete=True))


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("bug", ["", *BUGS])
@pytest.mark.parametrize("omitted", ["", "view"])
def test_parts_agree_with_the_whole(bug, omitted, tmp_path):
    cluster = Cluster(1, habits=["changes views", "restarts"], bug=bug)
    [path] = write(tmp_path, cluster, Random(1))
    trace = tracekit.read_trace(path, lines=templates(LINES, omitted.__eq__))
    trace = trace.declaring(not omitted, None)
    assert not [str(pair) for pair in compare(trace, 100) if pair.outcome == "wrong"]


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("seed", range(60))
def test_a_missing_log_accuses_nobody(seed, tmp_path):
    draw = Random(seed)
    cluster = correct_cluster(draw)
    missing = draw.choice(cluster.lines)[:3]
    cluster.lines = [line for line in cluster.lines if not line.startswith(missing)]
    lines = templates(LINES, lambda field: draw.random() < 0.2)
    assert not accusations(tracekit.analyze(write(tmp_path, cluster, draw), lines=lines))
