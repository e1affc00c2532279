"""A user's own protocol runs in the simulator, and its mistakes get plain answers."""

import importlib
import sys
from dataclasses import dataclass
from pathlib import Path

import pytest
from click.shell_completion import ShellComplete

import reference_impls.own
import tracekit
from reference_impls.own import Node, Raft
from reference_impls.runtime import mistakes
from tests.reference import own_nodes as own
from tests.reference.own_runs import PAGE, RING, list_rows, list_violated, run
from tracekit import TracekitError
from tracekit.cli.main import tracekit_command

pytestmark = pytest.mark.usefixtures("in_own_folder")


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("node", [own.Election, own.Central, own.Markers, own.SameSnapshots])
def test_a_correct_protocol_holds(node):
    tracekit.assert_holds(tracekit.simulate(node, operations=200, runs=3))


@pytest.mark.sweep(quick=1, slow=6)
@pytest.mark.parametrize(
    ("node", "check", "seed"),
    [
        (own.HastyElection, "consensus.agreement", 0),
        (own.Forgetful, "consistency.causal", 0),
        (own.Unreplicated, "consistency.eventual", 0),
        (own.OvertakenMarkers, "snapshot.consistent", 0),
        (own.EmptyChannels, "snapshot.consistent", 0),
        (own.Unordered, "snapshot.chandy-lamport", 0),
        (own.DropsOne, "snapshot.chandy-lamport", 0),
        (own.SkipsOne, "snapshot.chandy-lamport", 0),
        (own.VotesTwice, "raft.one-vote-per-term", 2),
        (own.ComparesLengths, "raft.vote-up-to-date", 1),
        (own.CommitsWithHalf, "raft.commit-quorum", 0),
        (own.CommitsAnyTerm, "raft.commit-current-term", 0),
        (own.ForgetsVote, "raft.one-vote-per-term", 8),
    ],
)
def test_a_planted_bug_is_found(node, check, seed):
    assert check in list_violated(tracekit.simulate(node, seed=seed, runs=10))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("node", "name"), [(own.SameRaft, "raft"), (own.SameSnapshots, "chandy-lamport")]
)
def test_an_unchanged_subclass_runs_as_the_reference_does(node, name):
    changed, reference = (tracekit.simulate(one, operations=40, seed=3) for one in (node, name))
    assert list_rows(changed) == list_rows(reference)


@pytest.mark.slow
def test_the_recorded_command_repeats_the_run_of_a_class(monkeypatch):
    # A trace has a path only for a file in the project, so that it reveals no other folders.
    Path("protocols").mkdir()
    Path(own.__file__).copy("protocols/elections.py")
    monkeypatch.syspath_prepend(Path("protocols").absolute())
    node = importlib.import_module("elections").Election
    trace = tracekit.simulate(node, nodes=4, seed=5, faults="duplication")
    del sys.modules["elections"]
    assert " protocols/elections.py:Election " in trace.run.command
    assert run(trace.run.command.removeprefix("tracekit ")).returncode == 0
    assert list_rows(tracekit.read_trace("run.parquet")) == list_rows(trace)


def test_a_message_is_copied_and_its_fields_are_recorded():
    @dataclass
    class Items:
        items: list

    class Sharing(Node):
        claims = "channel.delivery"

        def on_start(self):
            items = [1]
            self.send(self.name, Items(items))
            items.append(2)

        def on_message(self, sender, message):
            self.record("got", items=message.items)

    trace = tracekit.simulate(Sharing, nodes=1, faults="none")
    assert trace.to_pandas()["record:items"].dropna().tolist() == ["[1]"] * 3
    assert trace.run.command is None and trace.run.quiescent


@pytest.mark.slow
def test_only_simulating_runs_the_file():
    Path("ring.py").write_text(RING)
    simulated = run("simulate ring.py --nodes 5 --runs 5 -o bug.parquet")
    assert simulated.returncode == 1 and "it was cut off" in simulated.stdout

    Path("ring.py").write_text("open('ran', 'w')")
    assert run("analyze bug.parquet --report bug.html").returncode == 1
    assert run("shrink bug.parquet -o small.jsonl").returncode == 0
    assert "sends Token(hops=1) to n2" in run("show bug.parquet --around n1:1").stdout
    ShellComplete(tracekit_command, {}, "tracekit", "").get_completions(
        ["simulate", "ring.py"], "-"
    )
    assert not Path("ran").exists()


@pytest.mark.slow
def test_a_claim_without_its_events_says_which_it_reads():
    wrong = RING.replace("lock.grant", "lock.acquire").replace('claims = "', 'claims = "clock, ')
    Path("ring.py").write_text(wrong)
    result = tracekit.analyze(tracekit.simulate("ring.py", operations=20))
    assert result.exit_code == 3 and "`lock.grant`" in result["lock.mutual-exclusion"].tried[0]


@pytest.mark.slow
def test_a_claim_that_expect_leaves_out_is_not_unknown():
    assert tracekit.analyze(tracekit.simulate(own.Central, operations=40), expect="causal")


@pytest.mark.slow
def test_an_undecided_run_neither_ends_the_search_nor_passes():
    def search(node):
        trace = tracekit.simulate(node, faults="loss.toml", runs=30)
        return trace.run.seed, tracekit.analyze(trace).exit_code

    Path("loss.toml").write_text('[[fault]]\nat = "0ms"\nfault = "loss"\nrate = 0.6\n')

    class Late(own.Election):
        def on_start(self):
            self.set_timer("start", 1)

        def on_timer(self, name):
            super().on_start()

    class Selfish(Late):
        def record(self, event, **fields):
            super().record(event, value=self.name)

    undecided_seed, code = search(Late)
    assert code == 3
    violating_seed, code = search(Selfish)
    assert code == 1 and violating_seed > undecided_seed


@pytest.mark.slow
def test_faults_reach_an_election_that_is_over_at_once():
    trace = tracekit.simulate(own.Election, nodes=5, faults="crash", seed=2)
    rows = trace.to_pandas()
    assert rows[rows["kind"] == "crash"]["true_time_ns"].min() < 10_000_000


@pytest.mark.slow
def test_a_store_that_never_replies_is_not_blamed_on_past_pauses():
    class Silent(Node):
        claims = "linearizable"

        def on_request(self, request):
            pass

    tracekit.simulate(Silent, operations=40, faults="pause", output="run.parquet")
    done = run("analyze run.parquet")
    assert done.returncode == 3 and "STUCK" in done.stdout and "come back" not in done.stdout


@pytest.mark.slow
def test_the_bank_ends_although_transfers_are_lost():
    trace = tracekit.simulate("chandy-lamport", faults="partition,loss", operations=200)
    assert trace.run.broken_assumptions


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize(
    ("statement", "words"),
    [
        ("self.send('n9', message)", "there is no node 'n9'; the nodes are n1, n2, n3"),
        ("self.send('n1', 'hello')", "named tuple or dataclass, not 'hello'"),
        ("self.record('lock.grnat')", "no check reads lock.grnat; did you mean lock.grant?"),
        ("self.record('lock.grant', tokn=1)", "did you mean lock.token?"),
        ("self.set_timer(5, 'leave')", "set_timer takes a name"),
        ("self.stable['x'] = 1", "TypeError"),
        ("raise SystemExit", "SystemExit"),
    ],
)
def test_a_mistake_names_its_line_node_step_and_seed(statement, words):
    handler = "def on_message(self, sender, token):"
    source = RING.replace(handler, f"def on_message(self, sender, message):\n        {statement}")
    Path("ring.py").write_text(source)
    done = run("simulate ring.py --seed 4 --faults none -o run.parquet")
    assert done.returncode == 2 and words in done.stderr and "reference_impls" not in done.stderr
    assert "seed 4, step 5, while n2 was handling Token from n1" in done.stderr
    assert f"line 20, in on_message:  {statement}" in done.stderr


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(
    ("old", "new", "options", "words"),
    [
        ("", "", "--transport tcp", "runs only in the simulator"),
        ("claims", "promises", "", "claims nothing"),
        ("claims", "claim", "", "did you mean: claims"),
        ("tolerates", "tolerate", "", "Ring.tolerate has no effect"),
        ("lock.mutual-exclusion", "lock.mutual", "", "Ring.claims"),
        ('"loss"', '"los"', "", "did you mean: loss"),
        ("Ring(Node)", "Ring", "", "has no protocol"),
        (
            "class Token",
            "class Other(Node): pass\nclass Token",
            "",
            "ring.py:Other or ring.py:Ring",
        ),
        ("hops: int", "hops int", "", "SyntaxError"),
        ("on_timer", "on_timeout", "", "Ring needs on_timer(self, name)"),
        ('self.set_timer("leave", 5)', "return token", "", "must not return or yield"),
    ],
)
def test_an_unusable_file_says_why(old, new, options, words):
    Path("ring.py").write_text(RING.replace(old, new))
    done = run(f"simulate ring.py -o run.parquet {options}")
    assert done.returncode == 2 and words in done.stderr


def test_a_misspelled_rule_is_refused():
    class Misspelled(Raft):
        def may_vote(self, candidate):
            return True

    with pytest.raises(TracekitError, match="did you mean: may_vote_for"):
        tracekit.simulate(Misspelled)


def test_timers_that_stop_time_are_named(monkeypatch):
    class Spinning(Node):
        claims = "clock"

        def on_start(self):
            self.set_timer("spin", 0)

        def on_timer(self, name):
            self.on_start()

    monkeypatch.setattr(mistakes, "STEPS_AND_MESSAGES", 1)
    with pytest.raises(TracekitError, match=r"(?s)never ends.*step 1,001.*the timer spin"):
        tracekit.simulate(Spinning, nodes=1)


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="it needs a signal")
def test_an_endless_loop_is_named(monkeypatch):
    class Looping(Node):
        claims = "clock"

        def on_start(self):
            while True:
                pass

    monkeypatch.setattr(mistakes, "SECONDS", 0.0002)
    with pytest.raises(TracekitError, match=r"(?s)never ends.*n1 was starting.*in on_start"):
        tracekit.simulate(Looping, nodes=1)


def test_the_page_is_short_and_names_what_is_public():
    assert len(RING.splitlines()) <= 40
    assert reference_impls.own.__all__ == ["Bank", "ChandyLamport", "Node", "Raft", "Request"]
    methods = {name for kind in (Node, own.Bank) for name in vars(kind) if name[0] != "_"}
    for name in {*methods, *Raft._RULES, *own.ChandyLamport._RULES}:
        assert f"`{name}" in PAGE, name


@pytest.mark.slow
def test_a_past_pause_does_not_excuse_a_stall():
    options = {"mutant": "stop-applying", "faults": "pause,partition", "operations": 300}
    trace = tracekit.simulate("raft", seed=1, **options)
    assert tracekit.analyze(trace, check="progress").exit_code == 1
