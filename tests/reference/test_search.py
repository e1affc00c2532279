"""The search finds deep bugs, shrinks them, repeats them, and passes only what it has tried."""

import os
import signal
import subprocess
import sys
import time
import tomllib
from collections import defaultdict
from dataclasses import replace
from itertools import count
from pathlib import Path
from random import Random
from typing import NamedTuple

import pytest

import tracekit
from reference_impls.catalogue import designs, protocols
from reference_impls.own import Node
from reference_impls.own.copies import freeze, thaw
from reference_impls.runtime.cluster import Cluster
from reference_impls.runtime.reference import list_struck, plan_of, trace_of
from reference_impls.runtime.schedule_file import format_schedule
from reference_impls.search import shrinking
from reference_impls.search.adversary import Rare
from reference_impls.search.settings import Space
from tests.reference import own_nodes as own
from tests.reference.deep_bugs import lease, vr
from tests.reference.own_runs import RING, list_rows, list_violated, run
from tracekit import TracekitError
from tracekit.protocols import Simulation

pytestmark = pytest.mark.usefixtures("in_own_folder")
HANDLER = "def on_message(self, sender, token):"
REPAIRED = RING.replace(HANDLER, f"{HANDLER}\n        if token.hops <= self.hops: return")


def read_faults(path="bug.toml"):
    return tomllib.loads(Path(path).read_text()).get("fault", [])


@pytest.fixture
def brief_shrinking(monkeypatch):
    monkeypatch.setattr(shrinking, "WORK_S", 0.3)
    monkeypatch.setattr(shrinking, "MAX_WORK_S", 0.3)


class Vote(NamedTuple):
    candidate: str


class Voter(Node):
    """n1 and n2 keep asking n3 for its vote, which it gives only once."""

    tolerates = "crash", "loss"

    def on_start(self):
        self.vote = self.stable.get("vote")
        self.has_won = self.stable.get("has_won", False)
        if self.name != "n3":
            self.on_timer("ask")

    def on_timer(self, name):
        self.send("n3", Vote(self.name))
        self.set_timer("ask", 400)

    def on_message(self, sender, message):
        if self.name != "n3":
            self.has_won = True
            self.persist(has_won=True)
        elif self.vote is None:
            self.vote = sender
            self.grant(message)

    def grant(self, message):
        self.persist(vote=self.vote)
        self.send(self.vote, message)

    @staticmethod
    def invariant(nodes):
        """At most one node wins."""
        return sum(node.has_won for node in nodes) <= 1


class Forgetful(Voter):
    def grant(self, message):
        self.send(self.vote, message)


class PersistsLate(Voter):
    tolerates = "mid-step-crash"

    def grant(self, message):
        self.send(self.vote, message)
        self.persist(vote=self.vote)


@pytest.mark.sweep(quick=0, slow=1)
@pytest.mark.parametrize("seed", range(5))
@pytest.mark.parametrize("node", [vr.LongestLog, vr.VolatileView, vr.NoResend, lease.LeaseFromAck])
def test_a_deep_bug_is_found_and_shrunk(node, seed):
    trace = tracekit.simulate(node, search="10s", seed=seed, output="bug.parquet")
    assert list_violated(trace) & {"own.invariant", "consistency.linearizable", "progress"}
    assert len(read_faults()) <= 6
    assert list_rows(tracekit.simulate(node, faults="bug.toml")) == list_rows(trace)


@pytest.mark.sweep(quick=0, slow=1)
@pytest.mark.parametrize("protocol", [vr.VR, lease.Lease, own.Markers, own.Election, *protocols()])
def test_a_correct_protocol_survives(protocol):
    tracekit.assert_holds(tracekit.simulate(protocol, search="2s"))


@pytest.mark.sweep(quick=0, slow=1)
@pytest.mark.parametrize(
    ("node", "check"),
    [
        (own.HastyElection, "consensus.agreement"),
        (own.Forgetful, "consistency.causal"),
        (own.Unreplicated, "consistency.eventual"),
        (own.OvertakenMarkers, "snapshot.consistent"),
        (own.VotesTwice, "raft.one-vote-per-term"),
        (own.ForgetsVote, "raft.one-vote-per-term"),
    ],
)
def test_the_claims_find_a_bug_without_an_invariant(node, check, brief_shrinking):
    assert check in list_violated(tracekit.simulate(node, search="20s"))


def test_a_find_is_told_saved_and_repeated():
    trace = tracekit.simulate(Forgetful, search="5s", output="bug.parquet")
    (fault,) = read_faults()
    assert (fault["fault"], fault["process"]) == ("crash", "n3")
    assert "n3 crashed for" in trace.run.other["story"][0]
    (violation,) = tracekit.analyze("bug.parquet")["own.invariant"].violations
    assert "At most one node wins." in violation.summary
    assert list(violation.facts["attributes by node"]["has_won"].values()).count("True") == 2
    assert list_rows(tracekit.simulate(Forgetful, faults="bug.toml")) == list_rows(trace)


@pytest.mark.slow
def test_the_number_of_cores_does_not_matter(monkeypatch):
    shared = tracekit.simulate(Voter, search="0.5s")
    monkeypatch.setattr(os, "process_cpu_count", lambda: 1)
    assert list_rows(tracekit.simulate(Voter, search="0.5s")) == list_rows(shared)


@pytest.mark.slow
def test_a_crash_within_a_step_finds_a_late_write():
    assert list_violated(tracekit.simulate(PersistsLate, search="5s", output="bug.parquet"))
    assert [fault["fault"] for fault in read_faults()] == ["mid-step-crash"]
    tracekit.assert_holds(tracekit.simulate(Voter, search="0.5s", faults="mid-step-crash"))


def test_a_node_that_crashed_within_a_step_is_not_shown_to_the_invariant():
    class Mirror(Node):
        """Only the attributes that n1 has right after its first timer break the invariant."""

        tolerates = "mid-step-crash"

        def on_start(self):
            self.set_timer("later", 1)
            self.is_torn = False

        def on_timer(self, name):
            self.is_torn = self.name == "n1" and "done" not in self.stable
            self.persist(done=True)
            self.send(self.name, Vote(self.name))

        def on_message(self, sender, message):
            pass

        @staticmethod
        def invariant(nodes):
            return not nodes[0].is_torn

    after = '{ process = "n1", cause = "timer later", sent = ["Vote"], persisted = true }'
    fault = f'[[fault]]\nfault = "mid-step-crash"\nprocess = "n1"\nafter = {after}\nfor = "9ms"\n'
    Path("torn.toml").write_text(fault + "point = 1\n")
    tracekit.assert_holds(tracekit.simulate(Mirror, faults="torn.toml"))
    assert list_violated(tracekit.simulate(Mirror, faults="none")) == {"own.invariant"}


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("statement", "options", "anomaly"),
    [
        ("assert self.name != 'n2', 'not n2'", "--runs 2", "failed-assert"),
        ("{1: 0}[1 if token.hops > self.hops else 2]", "--search 5s", "exception"),
    ],
)
def test_a_failing_handler_is_a_violation(statement, options, anomaly, brief_shrinking):
    Path("ring.py").write_text(RING.replace(HANDLER, f"{HANDLER}\n        {statement}"))
    assert run(f"simulate ring.py {options} -o bug.parquet").returncode == 1
    (violation,) = tracekit.analyze("bug.parquet")["own.invariant"].violations
    assert violation.anomaly == anomaly and "ring.py:20" in violation.summary


@pytest.mark.slow
def test_a_replay_that_passes_proves_no_repair():
    Path("ring.py").write_text(RING)
    found = run("simulate ring.py --search 5s -o bug.parquet")
    assert (
        found.returncode == 1
        and "again: tracekit simulate ring.py --faults bug.toml" in found.stdout
    )
    assert run("simulate ring.py --faults bug.toml").returncode == 1

    Path("ring.py").write_text(REPAIRED)
    replayed = run("simulate ring.py --faults bug.toml")
    assert replayed.returncode == 0 and "proves no repair" in replayed.stdout
    assert "tracekit simulate ring.py --faults bug.toml --search 5s" in replayed.stdout


@pytest.mark.slow
def test_a_search_without_faults_or_evidence_is_unknown():
    class Idle(Voter):
        claims = "consensus.agreement"

    for node, faults, why in (Voter, "none", "no fault struck"), (Idle, None, "never had anything"):
        trace = tracekit.simulate(node, search="0.2s", faults=faults)
        assert tracekit.analyze(trace).exit_code == 3 and why in trace.run.unread[0]


@pytest.mark.slow
def test_a_search_stays_within_the_tolerated_faults():
    Path("ring.py").write_text(REPAIRED.replace('"loss", "pause"', '"clock-step"'))
    faults = run("simulate ring.py --search 0.3s").stdout.split("FAULTS")[1].split("\n")[0]
    assert faults.split()[1:] == ["clock-step"]


@pytest.mark.slow
def test_a_stuck_store_violates_progress_unless_it_opts_out(brief_shrinking):
    class Deaf(own.Central):
        tolerates = "crash"
        claims = "clock"

        def on_start(self):
            super().on_start()
            self.has_restarted = bool(self.stable)
            self.persist(started=True)

        def on_message(self, sender, message):
            if not self.has_restarted:
                super().on_message(sender, message)

    class Modest(Deaf):
        claims_progress = False

    assert list_violated(tracekit.simulate(Deaf, search="5s")) == {"progress"}
    tracekit.assert_holds(tracekit.simulate(Modest, search="0.3s"))


def test_a_search_keeps_a_schedule_that_somebody_wrote():
    Path("bug.toml").write_text("[[fault]]\n")
    with pytest.raises(TracekitError, match="TK305"):
        tracekit.simulate(Forgetful, search="1s", output="bug.parquet")


def test_shared_state_is_named():
    calls = count()

    class Shared(Voter):
        @staticmethod
        def invariant(nodes):
            return next(calls) != 200

    with pytest.raises(TracekitError, match="two different runs"):
        tracekit.simulate(Shared, search="0.1s")


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="it looks for forked workers")
def test_ctrl_c_says_what_was_covered():
    marker = "        open(f'ran-{__import__(\"os\").getpid()}', 'w').close()\n"
    Path("ring.py").write_text(
        REPAIRED.replace("        self.hops = 0\n", f"{marker}        self.hops = 0\n")
    )
    command = [sys.executable, "-m", "tracekit", "simulate", "ring.py", "--search", "1h"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as search:
        cores = min(os.process_cpu_count(), 2)
        while len(list(Path().glob("ran-*"))) < cores and search.poll() is None:
            time.sleep(0.05)
        search.send_signal(signal.SIGINT)
        output, _ = search.communicate(timeout=60)
    assert search.returncode == 3 and "interrupted" in output and "TRIED" in output


def test_a_late_fault_still_strikes():
    Path("late.toml").write_text(
        '[[fault]]\nat = "9s"\nfault = "crash"\nprocess = "n3"\nfor = "1s"\n'
    )
    rows = tracekit.simulate(Voter, faults="late.toml").to_pandas()
    turns = rows[rows["kind"].isin(["crash", "restart"])]["true_time_ns"]
    assert turns.tolist() == [9 * 10**9, 10 * 10**9] and rows["true_time_ns"].max() > 10**10


@pytest.mark.sweep(quick=1, slow=3)
@pytest.mark.parametrize("seed", range(10))
def test_a_named_fault_strikes_while_the_clients_work(seed):
    rows = tracekit.simulate("abd", faults="crash", operations=20, seed=seed).to_pandas()
    is_client = rows["process"].str.startswith("c")
    first_crash = rows[rows["kind"] == "crash"]["true_time_ns"].min()
    assert first_crash < rows[is_client]["true_time_ns"].max()


@pytest.mark.slow
def test_every_seed_meets_the_checks_of_the_caller():
    class Lucky(Voter):
        def on_start(self):
            super().on_start()
            self.record("drew", number=self.random.randrange(3))

    def has_drawn(seed):
        trace = tracekit.simulate(Lucky, faults="none", seed=seed)
        return tracekit.analyze(trace, never='number["n1"] == 0').exit_code == 1

    first = next(seed for seed in count() if has_drawn(seed) and not has_drawn(seed + 1))
    options = {"faults": "none", "seed": first, "runs": 2}
    with pytest.raises(AssertionError):
        tracekit.assert_holds(tracekit.simulate(Lucky, never='number["n1"] == 0', **options))
    with pytest.raises(AssertionError):
        tracekit.assert_holds(tracekit.simulate(Lucky, **options), never='number["n1"] == 0')


def test_a_node_gets_its_own_copy_of_whatever_can_change():
    class Plain:
        pass

    frozen = (1, Vote("n1"), frozenset({"a"}))
    assert freeze(frozen) is frozen
    for inner in [], Plain(), {"a": 1}, defaultdict(lambda: 1), bytearray(1):
        for value in (inner,), [inner], Vote(inner), ((inner,),):
            copied = thaw(freeze(value))[0]
            copied = copied[0] if type(copied) is tuple else copied
            assert copied is not inner and type(copied) is type(inner)


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(
    ("old", "new", "words"),
    [
        ("keys = 1", "key = 1", "did you mean: keys"),
        ("keys = 1", "keys = 0", "invalid value for keys"),
        ("keys = 1", 'keys = 1\nseed = "a"', "invalid value for seed"),
        ('calm = "1s"', "", "needs more keys"),
        ('process = "n1", ', 'process = "n9", ', "names n9"),
        ('cause = "start"', "cause = 1", "invalid value for cause"),
        ('[["n1"], ["n2"]]', '[["n1"]]', "two groups"),
    ],
)
def test_a_wrong_schedule_says_what_is_wrong(old, new, words):
    text = """
[run]
keys = 1
faults_until = "1s"
calm = "1s"
think = "9ms"
patience = "9ms"
[[fault]]
fault = "drop-messages"
groups = [["n1"], ["n2"]]
after = { process = "n1", cause = "start" }
"""
    Path("plan.toml").write_text(text.replace(old, new))
    done = run("simulate abd --faults plan.toml")
    assert done.returncode == 2 and words in done.stderr


class Arbitrated(Node):
    """n1 grants a lock to one node after another, and nothing is ever sent twice."""

    claims = "lock.mutual-exclusion"

    def on_start(self):
        self.waiting = []
        self.record("lock.request")
        self.send("n1", Vote("ask"))

    def on_message(self, sender, message):
        if message.candidate == "grant":
            self.record("lock.grant")
            self.record("lock.release")
            self.send("n1", Vote("free"))
            return
        is_free = not self.waiting or message.candidate == "free"
        self.waiting = [*self.waiting, sender] if message.candidate == "ask" else self.waiting[1:]
        if is_free and self.waiting:
            self.send(self.waiting[0], Vote("grant"))


class Ticking(Arbitrated):
    def on_start(self):
        super().on_start()
        self.on_timer("tick")

    def on_timer(self, name):
        self.set_timer("tick", 50)


class Beating(Ticking):
    def on_timer(self, name):
        super().on_timer(name)
        self.send("n1", Vote("beat"))

    def on_message(self, sender, message):
        if message.candidate != "beat":
            super().on_message(sender, message)


@pytest.mark.sweep(quick=0, slow=2)
@pytest.mark.parametrize("node", [Arbitrated, Ticking, Beating])
def test_a_deadlock_violates_progress(node, brief_shrinking):
    tracekit.assert_holds(tracekit.simulate(node, search="0.3s"))
    assert list_violated(tracekit.simulate(node, search="2s", faults="loss")) == {"progress"}


@pytest.mark.slow
def test_a_store_that_can_only_read_violates_progress(brief_shrinking):
    class ReadOnly(own.Central):
        tolerates = "crash"

        def on_start(self):
            super().on_start()
            self.data = dict(self.stable.get("data", {}))
            self.has_restarted = bool(self.stable)
            self.persist(started=True)

        def on_message(self, sender, message):
            if message.f == "read" or not self.has_restarted:
                super().on_message(sender, message)
                self.persist(data=self.data)

    assert list_violated(tracekit.simulate(ReadOnly, search="5s")) == {"progress"}


@pytest.mark.parametrize("first", ["n1", 7])
def test_a_field_that_is_recorded_as_none_loses_its_value(first):
    class Resigning(Voter):
        def on_start(self):
            self.has_won = False
            self.record("state", leader=first, term=1)
            self.record("state", leader=None, term=2)

    trace = tracekit.simulate(Resigning, faults="none")
    for state, code in (f"== {first!r}", 0), ("!= None", 0), ("== None", 1):
        never = f'term["n1"] == 2 and leader["n1"] {state}'
        assert tracekit.analyze(trace, never=never).exit_code == code


@pytest.mark.slow
def test_pbft_follows_a_replica_that_has_moved_on_to_a_later_view():
    schedule = Path(__file__).with_name("schedules") / "pbft-moved-on.toml"
    trace = tracekit.simulate("pbft", faults=schedule)
    assert tracekit.assert_holds(trace)["progress"] and len(trace.run.other["story"]) == 2


@pytest.mark.sweep(quick=1, slow=4)
@pytest.mark.parametrize("name", designs())
def test_a_saved_schedule_repeats_the_adversarys_run(name):
    design = designs()[name]
    simulation = Simulation(design.default_nodes, network=design.networks[0])
    space = Space.around(plan_of(design, simulation))
    random = Random(name)
    plan = space.draw_plan(random, space.timeouts[0])
    cluster = Cluster(plan)
    Rare(cluster, space.faults, space.timeouts[0], random)
    cluster.run()

    schedule = replace(plan.schedule, script=tuple(list_struck(cluster)))
    Path("run.toml").write_text(format_schedule(schedule, plan.simulation))
    assert list_rows(tracekit.simulate(name, faults="run.toml")) == list_rows(trace_of(cluster))


@pytest.mark.parametrize("result", [[False], (False, "why"), "two leaders", []])
def test_an_invariant_must_return_a_truth_value(result):
    class Vague(Voter):
        invariant = staticmethod(lambda nodes: result)

    with pytest.raises(TracekitError, match="must return True or False"):
        tracekit.simulate(Vague)


@pytest.mark.slow
def test_a_node_that_polls_for_a_long_timeout_is_not_stuck():
    class Patient(Node):
        claims = "lock.mutual-exclusion"
        tolerates = "loss"

        def on_start(self):
            self.is_waiting = self.name == "n2"
            self.due = 0
            if self.is_waiting:
                self.record("lock.request")
                self.on_timer("poll")

        def on_timer(self, name):
            self.set_timer("poll", 500)
            if self.is_waiting and self.now >= self.due:
                self.due = self.now + 30_000
                self.send("n1", Vote(self.name))

        def on_message(self, sender, message):
            if self.name == "n1":
                self.send(sender, message)
            elif self.is_waiting:
                self.is_waiting = False
                self.record("lock.grant")

    assert not list_violated(tracekit.simulate(Patient, search="0.5s"))
