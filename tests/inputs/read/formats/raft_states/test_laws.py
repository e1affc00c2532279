"""However a Raft splits its steps, its state lines show the faults of a full recording."""

import random
from itertools import product

import pytest

import tracekit
from tests.checks.raft.machine import Machine
from tests.inputs.read.formats.raft_states.printing import Printer, split_by_server, write_files
from tracekit.inputs.read.formats.raft_states.lines import TermRuns

STYLES = ("whole", "term first", "role first", "keeps leader", "truncates first")
SEED_OF_JOINT_CONSENSUS = 1
NEED_ONE_ORDER = {"raft.commit-quorum", "raft.leader-quorum"}
COMPARE_COMMANDS = {
    "raft.log-matching",
    "raft.state-machine-safety",
    "raft.leader-append-only",
    "raft.leader-completeness",
    "raft.commit-stability",
}


class Printed(Machine):
    def __init__(self, style, prints_voters=False):
        self.style = style
        self.prints_voters = prints_voters
        self.printer = Printer()
        self.compacted = {}
        self.handler = ""
        super().__init__(3, sparse=False)

    def record(self, process, name, kind="internal", **fields):
        super().record(process, name, kind, **fields)
        snapshot = fields.get("raft.snapshot_index", 0)
        self.compacted[process.name] = max(self.compacted.get(process.name, 0), snapshot)
        self.handler = self.handler or name
        if name in ("raft.init", "raft.restart"):
            self.printer.print(process.name[1:], "start", self.state_of(process))

    def state_of(self, process):
        terms = [term for term, _ in process.log]
        compacted = self.compacted[process.name]
        vote = process.vote[1:] if process.vote else -1
        if self.style == "keeps leader" and self.handler == "raft.append_entries":
            leaders = [one for one in self.processes if one.role == "leader"]
            vote = next((one.name[1:] for one in leaders if one.term == process.term), vote)
        voters, outgoing = (",".join(name[1:] for name in names) for names in process.members)
        return ({"voters": voters, "outgoing": outgoing} if self.prints_voters else {}) | {
            "term": process.term,
            "role": process.role,
            "vote": vote,
            "commit": process.commit,
            "snapshot": f"{compacted}:{[0, *terms][compacted]}",
            "log": ",".join(map(str, terms[compacted:])),
        }

    def half_step(self, old, new):
        if self.style == "term first":
            return {"term": new["term"]}
        if self.style == "role first":
            return {"role": new["role"]}
        if self.style == "truncates first" and old["snapshot"] == new["snapshot"]:
            kept = old["log"].split(",")
            while kept != new["log"].split(",")[: len(kept)]:
                kept.pop()
            return new | {"log": ",".join(kept), "commit": old["commit"]}
        return {}

    def play(self, seed, path, actions=18, mistakes=0):
        draw = random.Random(seed)
        for _ in range(900):
            action = 0 if self.flying and draw.random() < 0.5 else draw.randrange(actions)
            self.handler = ""
            before = [
                (one.term, one.role, one.vote, one.commit, one.log[:]) for one in self.processes
            ]
            self.step(action, draw.randrange(3), draw.randrange(12), draw.random() < mistakes)
            for one, was in zip(self.processes, before, strict=True):
                has_changed = was != (one.term, one.role, one.vote, one.commit, one.log)
                if one.up and has_changed:
                    self.observe(one)
        path.write_text("\n".join(self.printer.lines) + "\n")
        return tracekit.analyze(path)

    def observe(self, process):
        old = self.printer.states[process.name[1:]]
        new = self.state_of(process)
        for change in (self.half_step(old, new), new):
            if old | change != old:
                self.printer.print(process.name[1:], "state", change | {"in": self.handler})


@pytest.mark.sweep(slow=32)
@pytest.mark.parametrize("style", STYLES)
@pytest.mark.parametrize("seed", range(20))
def test_a_correct_raft_passes(seed, style, tmp_path):
    result = Printed(style).play(seed, tmp_path / "run.log")
    assert result.verdict is tracekit.Verdict.HOLDS, result


@pytest.mark.slow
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


@pytest.mark.slow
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


@pytest.mark.sweep(quick=0, slow=24)
@pytest.mark.parametrize("style", STYLES)
@pytest.mark.parametrize("seed", range(20))
def test_a_correct_raft_passes_in_a_file_for_each_server(seed, style, tmp_path):
    machine = Printed(style)
    machine.play(seed, tmp_path / "run.log")
    texts = split_by_server(machine.printer.lines)
    for files in (texts, ["".join(texts)]):
        result = tracekit.analyze(write_files(tmp_path, files))
        assert result.verdict is tracekit.Verdict.HOLDS, result


@pytest.mark.sweep(quick=0, slow=16)
@pytest.mark.parametrize("skew_ms", [-5000, -7, 7, 5000])
@pytest.mark.parametrize("seed", range(20))
def test_clocks_that_differ_and_missing_files_accuse_nobody(seed, skew_ms, tmp_path):
    machine = Printed("whole", prints_voters=True)
    machine.play(seed, tmp_path / "run.log", actions=20)
    texts = split_by_server(machine.printer.lines, skew_ms)
    for files in (texts, texts[1:], texts[:1], ["".join(texts)]):
        result = tracekit.analyze(write_files(tmp_path, files))
        assert not result.violations, result


@pytest.mark.slow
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
