"""No true description accuses a correct Chord, and the full one lets no bug pass."""

import random

import pytest

import tracekit
from tests.laws.printed_chord import BUGS, LINES, Chord

DECLARED = {"settle": 1, "complete": True}


def analyze(folder, run, names=LINES, by_host=False, **options):
    logs = {}
    for host, text in run.lines:
        logs.setdefault(folder / f"{host if by_host else 'run'}.log", []).append(text)
    for path, lines in logs.items():
        path.write_text("\n".join(lines) + "\n")
    return tracekit.analyze(list(logs), lines=[LINES[name] for name in names], **options)


@pytest.mark.sweep(slow=8)
@pytest.mark.parametrize("seed", range(200))
def test_no_subset_accuses_a_correct_run(seed, tmp_path):
    draw = random.Random(seed)
    run = Chord(seed, by_name=draw.random() < 0.3, timed=draw.random() < 0.7)
    names = draw.sample(list(LINES), draw.randrange(2, len(LINES) + 1))
    assert not analyze(tmp_path, run, names, by_host=draw.random() < 0.3, settle=1).violations


@pytest.mark.sweep(slow=8)
@pytest.mark.parametrize("seed", range(100))
def test_a_correct_run_passes_with_all_templates(seed, tmp_path):
    run = Chord(seed, by_name=seed % 3 == 0, timed=seed % 5 > 0)
    result = analyze(tmp_path, run, by_host=seed % 5 == 1, **(DECLARED if seed % 2 else {}))
    assert {check.check for check in result.required} == set(BUGS.values())
    assert result.exit_code == 0


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("bug", BUGS)
def test_a_bug_never_passes_and_is_the_first_finding_once_the_ring_has_settled(bug, tmp_path):
    run = Chord(1, bug)
    assert analyze(tmp_path, run).exit_code == 3
    assert analyze(tmp_path, Chord(1, bug, timed=False), by_host=True).exit_code == 3
    assert analyze(tmp_path, run, **DECLARED).violations[0].check == BUGS[bug]


@pytest.mark.sweep(quick=1, slow=16)
@pytest.mark.parametrize("seed", range(60))
def test_placement_agrees_with_brute_force(seed, tmp_path):
    run = Chord(seed, "keeps-keys")
    (check,) = analyze(tmp_path, run, check=["dht.placement"], **DECLARED).required
    assert check.violations_total == run.count_misplaced()


@pytest.mark.sweep(slow=6)
@pytest.mark.parametrize("seed", range(60))
def test_a_missing_log_accuses_nobody(seed, tmp_path):
    run = Chord(seed, by_name=seed % 3 == 0, timed=seed % 5 > 0)
    missing, _ = random.Random(seed).choice(run.lines)
    run.lines = [(host, text) for host, text in run.lines if host != missing]
    assert not analyze(tmp_path, run, by_host=True, settle=1).violations
