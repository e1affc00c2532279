"""However a Raft splits its steps, its state lines show the faults of a full recording."""

from itertools import product

import pytest

import tracekit
from tests.inputs.read.formats.raft_states.machine import STYLES, Printed
from tests.inputs.read.formats.raft_states.printing import split_by_server, write_files
from tracekit.inputs.read.formats.raft_states.lines import TermRuns

SEED_OF_JOINT_CONSENSUS = 1
NEED_ONE_ORDER = {"raft.commit-quorum", "raft.leader-quorum"}
COMPARE_COMMANDS = {
    "raft.log-matching",
    "raft.state-machine-safety",
    "raft.leader-append-only",
    "raft.leader-completeness",
    "raft.commit-stability",
}


@pytest.mark.sweep(slow=11)
@pytest.mark.parametrize("style", STYLES)
@pytest.mark.parametrize("seed", range(20))
def test_a_correct_raft_passes(seed, style, tmp_path):
    result = Printed(style).play(seed, tmp_path / "run.log")
    assert result.verdict is tracekit.Verdict.HOLDS, result


@pytest.mark.sweep(slow=7)
@pytest.mark.parametrize("seed", range(20))
def test_the_lines_show_the_faults_of_a_full_recording(seed, tmp_path):
    machine = Printed("whole")
    by_lines = machine.play(seed, tmp_path / "run.log", actions=16, mistakes=0.01)
    in_full = tracekit.analyze(machine.builder.build())
    broken = {one.check for one in in_full.violations}
    if (
        "raft.term-monotonic" in broken
    ):  # A vote that a restart moves to an older term was not cast.
        broken.discard("raft.one-vote-per-term")
    assert broken - COMPARE_COMMANDS <= {one.check for one in by_lines.violations}
    assert broken or not by_lines.violations


@pytest.mark.sweep(slow=7)
@pytest.mark.parametrize("seed", range(20))
def test_a_correct_raft_that_changes_its_voters_passes(seed, tmp_path):
    machine = Printed("whole", prints_voters=True)
    result = machine.play(seed, tmp_path / "run.log", actions=20)
    assert result.verdict is tracekit.Verdict.HOLDS, result


@pytest.mark.slow
def test_such_a_run_is_accused_without_its_voters(tmp_path):
    machine = Printed("whole")
    result = machine.play(SEED_OF_JOINT_CONSENSUS, tmp_path / "run.log", actions=20)
    assert any(outgoing for _, outgoing in machine.configurations.values())
    assert result.verdict is tracekit.Verdict.VIOLATED


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("style", STYLES)
@pytest.mark.parametrize("seed", range(20))
def test_a_correct_raft_passes_in_a_file_for_each_server(seed, style, tmp_path):
    machine = Printed(style)
    machine.play(seed, tmp_path / "run.log")
    texts = split_by_server(machine.printer.lines)
    for files in (texts, ["".join(texts)]):
        result = tracekit.analyze(write_files(tmp_path, files))
        assert result.verdict is tracekit.Verdict.HOLDS, result


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("skew_ms", [-5000, -7, 7, 5000])
@pytest.mark.parametrize("seed", range(20))
def test_clocks_that_differ_and_missing_files_accuse_nobody(seed, skew_ms, tmp_path):
    machine = Printed("whole", prints_voters=True)
    machine.play(seed, tmp_path / "run.log", actions=20)
    texts = split_by_server(machine.printer.lines, skew_ms)
    for files in (texts, texts[1:], texts[:1], ["".join(texts)]):
        result = tracekit.analyze(write_files(tmp_path, files))
        assert not result.violations, result


@pytest.mark.sweep(slow=7)
@pytest.mark.parametrize("seed", range(20))
def test_separate_files_hide_no_fault(seed, tmp_path):
    machine = Printed("whole")
    in_one_file = machine.play(seed, tmp_path / "run.log", actions=16, mistakes=0.01)
    apart = tracekit.analyze(write_files(tmp_path, split_by_server(machine.printer.lines)))
    broken = {one.check for one in in_one_file.violations}
    passed = {one.check for one in apart.checks if one.verdict is tracekit.Verdict.HOLDS}
    assert not broken & passed
    assert broken - NEED_ONE_ORDER <= {one.check for one in apart.violations}


def test_runs_differ_where_their_entries_do():
    def in_runs(terms, compacted):
        ends = [(term, k + 1) for k, term in enumerate(terms) if terms[k + 1 : k + 2] != (term,)]
        return TermRuns(compacted, 1, tuple(run for run in ends if run[1] > compacted))

    logs = [terms for length in range(5) for terms in product((1, 2), repeat=length)]
    for old, new in product(logs, logs):
        for compacted in range(len(new) + 1):
            differing = (k + 1 for k in range(compacted, 4) if old[k : k + 1] != new[k : k + 1])
            log = in_runs(new, compacted)
            assert log.first_difference(in_runs(old, 0)) == next(differing, None)
            assert log.terms_from(compacted + 1) == list(new[compacted:])
