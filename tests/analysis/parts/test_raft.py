"""The splitters for Raft, against the whole analysis."""

from functools import cache
from pathlib import Path
from random import Random

import pytest

from tests.analysis.parts.compare import compare, in_parts, outcomes, random_rows
from tests.checks.raft import judging
from tests.checks.raft.events import Events
from tests.checks.raft.machine import play
from tests.support import deletions
from tracekit.analysis.parts import schedule
from tracekit.analysis.parts.splitter import Splitter
from tracekit.analysis.parts.splitters import splitters_of
from tracekit.analysis.parts.splitters.raft import elections, forgotten, logs
from tracekit.analysis.parts.windows import Windows
from tracekit.inputs.whole.one_file import read_trace
from tracekit.protocols import Simulation, protocols
from tracekit.results import Verdict

RAFT = ("raft.*",)
ROOT = Path(__file__).parents[3]
SAMPLES = sorted((ROOT / "sample_traces").glob("raft-*.parquet"))
HOLDS = Verdict.HOLDS
VIOLATED = Verdict.VIOLATED
UNKNOWN = Verdict.UNKNOWN


@cache
def simulated(seed, mutant=None, operations=400, **settings):
    return protocols()["raft"].simulate(
        Simulation(5, seed, mutant=mutant, operations=operations, settings=settings), None
    )


def raft_pairs(trace, rows, horizon):
    """The pairs by rule. None of them is wrong."""
    pairs = [
        pair for pair in compare(trace, rows, horizon, check=RAFT) if pair.check.startswith("raft.")
    ]
    outcomes(pairs)
    return {pair.check.removeprefix("raft."): pair for pair in pairs}


def is_decision_on_a_rewritten_log(pair):
    """Whether a rule about decisions is unknown only because a server changed an entry that the
    window forgot.
    """
    if pair.outcome != "unknown" or pair.check not in forgotten.DECISIONS:
        return False
    return all("an old entry of its own log" in reason for reason in pair.merged.reasons)


def verdicts(pair):
    return pair.whole.verdict, pair.merged.verdict


@pytest.fixture
def short_memory(monkeypatch):
    """Makes windows forget after a few entries and terms, so that short runs test it."""
    monkeypatch.setattr(logs, "MIN_ENTRIES", 5)
    monkeypatch.setattr(logs, "RECOMMITTED", 2)
    monkeypatch.setattr(elections, "MIN_TERMS", 2)


@pytest.fixture
def kept(monkeypatch):
    """How many rows each window has handed on."""
    sizes = []
    feed = Windows.feed

    def noting(self, *arguments):
        violations = feed(self, *arguments)
        sizes.append(len(self.kept))
        return violations

    monkeypatch.setattr(Windows, "feed", noting)
    return sizes


class Cluster(Events):
    """Three servers, of which n1 leads term 1."""

    def __init__(self):
        super().__init__("n1", "n2", "n3")
        self.term = 0
        self.log = []
        self.lead("n2", "n3")

    def lead(self, *voters):
        self.term += 1
        self.elect("n1", self.term, *voters)

    def replicate(self, entries, *followers):
        for _ in range(entries):
            self.log.append(entry := (self.term, f"c{len(self.log) + 1}"))
            index = len(self.log)
            self("n1", "propose", log=[entry], start=index)
            for follower in followers:
                self.message(
                    "n1", follower, "append_entries", log=[entry], start=index, commit=index - 1
                )
                self.message(
                    follower,
                    "n1",
                    "append_entries_response",
                    {"message_index": index, "message_reject": False},
                )
            self("n1", "commit", commit=index)
            for server in ("n1", *followers):
                self(
                    server, "apply", apply_index=index, apply_term=self.term, apply_digest=entry[1]
                )
        return self

    def many_terms(self, *followers):
        for _ in range(6):
            self.lead(*followers)
            self.replicate(2, *followers)
        return self

    def pairs(self):
        return raft_pairs(self.trace(), 80, 0)


@pytest.mark.usefixtures("short_memory")
class TestWhatWasForgotten:
    @pytest.mark.slow
    def test_a_healthy_run_holds(self):
        pairs = Cluster().replicate(20, "n2", "n3").many_terms("n2").pairs()
        assert len(pairs) == 14
        assert [name for name, pair in pairs.items() if pair.outcome != "equal"] == []
        assert pairs["commit-quorum"].merged.examined == {"commits": 32}

    @pytest.mark.slow
    def test_a_server_joins_late_with_another_first_entry(self):
        run = Cluster().replicate(40, "n2")
        run.message("n1", "n3", "append_entries", log=[(1, "other"), *run.log[1:]], commit=40)
        assert verdicts(run.pairs()["log-matching"]) == (VIOLATED, UNKNOWN)

    @pytest.mark.slow
    def test_an_old_entry_is_applied_again_with_another_command(self):
        run = Cluster().replicate(40, "n2")
        run("n2", "restart", commit=0)
        run("n2", "apply", apply_index=1, apply_term=1, apply_digest="other")
        pair = run.pairs()["state-machine-safety"]
        assert verdicts(pair) == (VIOLATED, VIOLATED)
        assert pair.cuts[-1] == "by log index"
        assert pair.merged.violations[0].summary == pair.whole.violations[0].summary

    @pytest.mark.slow
    def test_old_entries_are_applied_again_alike(self):
        run = Cluster().replicate(40, "n2")
        run("n2", "restart", commit=0)
        run("n2", "apply", apply_index=1, apply_term=1, apply_digest="c1")
        assert verdicts(run.pairs()["state-machine-safety"]) == (HOLDS, HOLDS)

    @pytest.mark.slow
    def test_a_second_leader_of_an_old_term_comes_late(self):
        run = Cluster().many_terms("n2").many_terms("n2")
        run("n3", "become_leader", term=3, role="leader")
        pairs = run.pairs()
        assert verdicts(pairs["election-safety"]) == (VIOLATED, UNKNOWN)
        assert verdicts(pairs["leader-completeness"])[0] is VIOLATED

    @pytest.mark.slow
    def test_a_second_leader_of_a_recent_term_is_found(self):
        run = Cluster().many_terms("n2").replicate(30, "n2")
        run("n3", "become_leader", term=run.term, role="leader")
        assert verdicts(run.pairs()["election-safety"]) == (VIOLATED, VIOLATED)

    @pytest.mark.slow
    def test_a_second_vote_in_an_old_term_comes_late(self):
        run = Cluster().many_terms("n2").many_terms("n2")
        run.message(
            "n2", "n3", "request_vote_response", {"message_term": 3, "message_reject": False}
        )
        assert verdicts(run.pairs()["one-vote-per-term"]) == (VIOLATED, UNKNOWN)

    @pytest.mark.slow
    def test_two_votes_precede_the_log_of_their_voter(self):
        run = Cluster()
        vote = {"message_term": 2, "message_reject": False}
        for number, candidate in enumerate(("n1", "n2")):
            run(
                candidate,
                "request_vote_response",
                "receive",
                peer="n4",
                message=1000 + number,
                **vote,
            )
        run.many_terms("n2").many_terms("n2")
        run("n4", "state", term=run.term, vote="n1")
        pair = run.pairs()["one-vote-per-term"]
        assert verdicts(pair) == (VIOLATED, VIOLATED)
        assert pair.whole.violations[0].summary.startswith("n4 voted for n1 and n2 in term 2.")

    @pytest.mark.slow
    def test_after_a_conflict_the_ends_of_logs_prove_nothing(self):
        run = Cluster().replicate(20, "n2", "n3")
        run("n3", "state", log=[(1, "other")], start=21)
        pair = run.replicate(20, "n2").many_terms("n2").pairs()["leader-completeness"]
        assert pair.merged.verdict is UNKNOWN and "logs conflict at entry 21" in " ".join(
            pair.merged.reasons
        )

    @pytest.mark.slow
    def test_a_dead_server_comes_back_and_votes_again(self):
        run = Cluster().replicate(3, "n2", "n3")
        run("n3", "crash")
        run.many_terms("n2").replicate(20, "n2")
        run("n3", "restart", term=1, vote="", commit=0)
        run("n3", "state", term=1, vote="n2")
        assert verdicts(run.pairs()["one-vote-per-term"]) == (VIOLATED, VIOLATED)

    @pytest.mark.slow
    def test_a_forgotten_committed_entry_is_overwritten(self):
        run = Cluster().replicate(40, "n2", "n3")
        run.message("n1", "n3", "append_entries", log=[(1, "other"), *run.log[2:]], start=2)
        pairs = run.pairs()
        assert (
            verdicts(pairs["commit-stability"])
            == verdicts(pairs["log-matching"])
            == (VIOLATED, UNKNOWN)
        )

    @pytest.mark.slow
    def test_a_dead_server_comes_back_and_commits_its_stale_entry(self):
        run = Cluster().replicate(3, "n2", "n3")
        run("n3", "state", log=[(1, "stale")], start=4)
        run.many_terms("n2").replicate(20, "n2")
        run("n3", "commit", commit=4)
        assert verdicts(run.pairs()["leader-completeness"]) == (VIOLATED, UNKNOWN)

    @pytest.mark.slow
    def test_a_dead_server_comes_back_and_installs_a_snapshot(self):
        run = Cluster().replicate(3, "n2", "n3")
        run("n3", "crash")
        run.replicate(40, "n2")
        run("n3", "restart", commit=0)
        run.message("n1", "n3", "install_snapshot", snapshot_index=42, snapshot_term=1, commit=42)
        run.message("n3", "n1", "install_snapshot_response")
        run.message("n1", "n3", "append_entries", log=run.log[42:], start=43)
        pairs = run.replicate(10, "n3").pairs()
        assert {pair.merged.verdict for pair in pairs.values()} == {HOLDS}
        assert [name for name, pair in pairs.items() if pair.outcome != "equal"] == []
        assert pairs["snapshot-safety"].merged.examined == {"snapshots": 1}

    @pytest.mark.slow
    def test_snapshots_of_an_old_index_differ(self):
        run = Cluster().replicate(3, "n2", "n3")
        run("n1", "take_snapshot", snapshot_index=2, snapshot_term=1, snapshot_digest="a")
        run.replicate(20, "n2")
        run("n1", "take_snapshot", snapshot_index=22, snapshot_term=1, snapshot_digest="b")
        run.replicate(20, "n2")
        run("n3", "take_snapshot", snapshot_index=2, snapshot_term=1, snapshot_digest="other")
        pair = run.pairs()["snapshot-safety"]
        assert verdicts(pair) == (VIOLATED, VIOLATED)
        assert pair.cuts[-1] == "by log index"

    @pytest.mark.slow
    @pytest.mark.parametrize(("relayed", "verdict"), [(True, HOLDS), (False, VIOLATED)])
    def test_a_leader_hears_of_a_replica_through_another_server(self, relayed, verdict):
        run = Cluster().replicate(10, "n2", "n3")
        run("n1", "propose", log=[(1, "x")], start=11)
        run.message("n1", "n2", "append_entries", log=[(1, "x")], start=11)
        for _ in range(100):
            run.message("n2" if relayed else "n1", "n3", "pre_vote")
        for _ in range(100):
            run.message("n3", "n1", "pre_vote")
        run("n1", "commit", commit=11)
        assert verdicts(run.pairs()["commit-quorum"]) == (verdict, verdict)

    @pytest.mark.slow
    def test_a_late_sign_that_logs_lag_retracts_a_violation(self):
        run = Cluster().replicate(3, "n2", "n3")
        run("n3", "state", log=[(1, "stale")], start=4)
        run("n3", "commit", commit=4)
        run("n3", "state", log=[], start=4)
        run.replicate(20, "n2")
        run("n2", "commit", commit=24)
        assert verdicts(run.pairs()["commit-stability"]) == (HOLDS, UNKNOWN)

    @pytest.mark.slow
    def test_a_dead_server_and_a_lonely_candidate_pin_nothing(self, kept):
        run = Cluster().replicate(3, "n2", "n3")
        for term in range(2, 200):
            run("n3", "become_candidate", term=term, role="candidate", vote="n3")
            run.replicate(1, "n2")
        result = in_parts(run.trace(), 150, 0, check=RAFT)
        assert not [check.check for check in result.checks if check.violations]
        assert len(kept) > 10
        assert max(kept[len(kept) // 2 :]) <= max(kept[: len(kept) // 2]) + 5 < 300

    @pytest.mark.sweep(slow=2)
    @pytest.mark.parametrize("seed", range(4))
    def test_random_mistakes(self, seed):
        total = outcomes([])
        for random in map(Random, range(seed, 24, 4)):
            luck = random.choice([8, 40, 200])
            steps = [tuple(map(random.randrange, (20, 4, 12, luck))) for _ in range(300)]
            trace = play(steps, random.randint(2, 4), True, random.random() < 0.5)
            pairs = raft_pairs(trace, random_rows(trace, seed), 0).values()
            total += outcomes(pairs)
            total["rewritten"] += sum(map(is_decision_on_a_rewritten_log, pairs))
        # Those decisions rest on a log that the window does not know, so unknown is the right
        # verdict.
        right = total["equal"] + total["rewritten"]
        assert right > 5 * (total["unknown"] - total["rewritten"])
        assert total["equal"] > 3 * total["unknown"]

    @pytest.mark.sweep(slow=1)
    @pytest.mark.parametrize("seed", range(2))
    def test_random_mistakes_in_a_recording_that_lacks_events(self, seed):
        total = outcomes([])
        for random in map(Random, range(seed, 20, 2)):
            steps = [tuple(map(random.randrange, (20, 4, 12, 40))) for _ in range(200)]
            trace = play(steps, random.randint(2, 4), True, False)
            indexed = random.random() < 0.5
            sorts = next(deletions.selections(trace, random, 1))
            for lacking in (
                deletions.without(trace, sorts, indexed),
                deletions.shorter(trace, random, indexed),
            ):
                total += outcomes(raft_pairs(lacking, random_rows(lacking, seed), 0).values())
        assert total["equal"] > 100


@pytest.mark.slow
def test_the_samples_have_the_same_verdicts():
    total = outcomes([])
    for trace in map(read_trace, SAMPLES):
        total += outcomes(raft_pairs(trace, random_rows(trace, len(trace), (2, 4)), 50).values())
    assert total["equal"] > 400
    assert total["unknown"] <= 4


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize(
    "settings", [{}, {"membership": "single", "effective": "apply", "compaction": "10"}]
)
def test_a_simulated_run_holds_in_small_windows(settings, kept):
    trace = simulated(1, operations=800, **settings)
    pairs = raft_pairs(trace, 1000, 500)
    assert [verdicts(pair) for pair in pairs.values()] == [(HOLDS, HOLDS)] * len(judging.RAFT)
    assert {cut for pair in pairs.values() for cut in pair.cuts} == {
        "by time, with the ends of the logs"
    }
    assert max(kept) < len(trace) / 4


@pytest.mark.slow
@pytest.mark.parametrize(
    "mutant", ["commit-older-term", "vote-twice", "joint-one-majority", "old-snapshot"]
)
def test_a_mutant_is_found_at_the_same_event(mutant):
    trace = simulated(1, mutant)
    violated = [
        pair
        for pair in raft_pairs(trace, random_rows(trace, 1), 500).values()
        if pair.whole.violations
    ]
    assert violated
    for pair in violated:
        culprits = [
            {one.events[-1].event for one in result.violations}
            for result in (pair.whole, pair.merged)
        ]
        assert culprits[0] & culprits[1], pair


def test_several_groups_are_judged_whole():
    run = Events()
    for group, leader in (("a", "n1"), ("b", "n2"), ("b", "n3")):
        run(leader, "become_leader", group=group, term=1, role="leader")
    pair = raft_pairs(run.trace(), 1, 0)["election-safety"]
    assert verdicts(pair) == (VIOLATED, VIOLATED)
    assert pair.cuts == ["in one part, using only Raft's events"]
    assert pair.merged.violations_total == 1


@pytest.mark.slow
@pytest.mark.parametrize("mutant", [None, "late-configuration", "change-in-any-term"])
def test_splitters_that_only_select_rows_give_the_same_results(mutant, monkeypatch):
    monkeypatch.setattr(
        schedule,
        "splitters_of",
        lambda name: [one for one in splitters_of(name) if type(one) is Splitter],
    )
    trace = simulated(1, mutant)
    pairs = raft_pairs(trace, 5000, 0)
    assert pairs["configuration-in-use"].cuts == ["in one part, using only the servers' changes"]
    assert pairs["commit-quorum"].cuts == ["in one part, using only Raft's events"]
    for pair in pairs.values():
        assert pair.outcome == "equal", pair
        assert (pair.merged.examined, pair.merged.violations_total) == (
            pair.whole.examined,
            pair.whole.violations_total,
        )
