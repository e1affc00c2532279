"""Links between sends and receives without ids, against the ids and against trying every send."""

from dataclasses import replace
from random import Random

import networkx as nx
import numpy as np
import pytest
from click.testing import CliRunner

import tracekit
from benchmarks.links import REMOVED, heartbeats, score, simulate, strip
from tests.analysis.parts.compare import compare, outcomes
from tests.support.strategies import PROCESSES, trace_of, with_seq
from tracekit.analysis.whole import analyze
from tracekit.cli.main import tracekit_command
from tracekit.execution import Execution
from tracekit.order.happens_before import HappensBefore
from tracekit.order.messages.fitting import ABSENT, Fits
from tracekit.protocols import Simulation, protocols
from tracekit.report.html.axis import Numbering
from tracekit.results import Verdict
from tracekit.trace.columns import Column
from tracekit.trace.schema import Kind

LOG = "a sent to b at 1\na sent to b at 2\nb got from a at 2\nb got from a at 3\nb sent to a at 4\n"
LINES = (
    "--line={process} sent to {peer} at {lamport} => send",
    "--line={process} got from {peer} at {lamport} => receive",
)


def links_of(edges):
    return dict(zip(edges.targets.tolist(), edges.sources.tolist(), strict=True))


def verdicts_of(trace):
    return {check.check: check.verdict for check in analyze(Execution(trace)).checks}


def draw_run(random):
    """Returns a run with ids, whose messages are lost, repeated, reordered and partly recorded."""
    rows = []
    sends = []
    for step in range(random.randrange(2, 25)):
        if sends and random.random() < 0.4:
            send = random.choice(sends)
            receiver = send["peer"] or random.choice(PROCESSES)
            rows.append(send | {"kind": "receive", "process": receiver, "peer": send["process"]})
            continue
        ends = {"process": random.choice(PROCESSES), "peer": random.choice([*PROCESSES, None])}
        contents = {"name": random.choice("xyz"), "raft.message_term": random.randrange(3)}
        sends.append({"kind": "send", "message": step, **ends, **contents})
        rows.append(dict(sends[-1]))
    for row in rows:
        row |= {field: random.randrange(9) for field in ("raft.term", "lamport", "time_ns")}
        for field in ("peer", "name", "raft.message_term", "lamport", "time_ns"):
            if row[field] is None or random.random() < 0.15:
                del row[field]

    # The first and last events make every missing one show as a gap.
    bounds = [{"process": name, "kind": "internal"} for name in PROCESSES]
    rows = with_seq([*bounds, *rows, *bounds])
    kept = [row for row in rows if row["kind"] == "internal" or random.random() > 0.05]
    return trace_of(kept).declaring(True, None)


def test_the_sends_that_fit_are_those_found_by_trying_each():
    random = np.random.default_rng(0)
    for _ in range(30):
        fields = random.integers(ABSENT, 3, (3, 20))
        sends, receives = np.split(random.permutation(20), [random.integers(21)])
        fits = Fits.of(list(fields), sends, receives)
        for at, receive in enumerate(receives):
            wanted = fields[:, [receive]]
            agrees = ((fields == wanted) | (fields == ABSENT) | (wanted == ABSENT)).all(axis=0)
            fitting = sends[agrees[sends]]
            assert fits.counts[at] == len(fitting)
            assert fits.only[at] == (fitting[0] if len(fitting) == 1 else -1)


@pytest.mark.sweep(slow=12)
@pytest.mark.parametrize("seed", range(100))
def test_certain_links_are_true_and_guesses_make_no_cycle(seed):
    random = Random(seed)
    certain = 0
    for _ in range(25):
        trace = draw_run(random)
        execution = Execution(strip(trace, random.choice(list(REMOVED))))
        order = execution.happens_before
        links = links_of(order.edges())
        assert links.items() <= links_of(Execution(trace).happens_before.edges()).items()
        certain += len(links)

        guesses = order.guesses
        assert nx.is_directed_acyclic_graph(order.to_networkx(guesses=True))
        position = execution.derive(Numbering).position
        assert (position[guesses.sources] < position[guesses.targets]).all()
        assert links_of(order.edges()) == links
        assert links.keys().isdisjoint(links_of(guesses))
        assert not nx.get_edge_attributes(order.to_networkx(), "guessed")
    assert certain


@pytest.mark.sweep(slow=7)
@pytest.mark.parametrize("name", protocols())
def test_reference_runs_get_their_true_sends(name):
    calm = simulate(name, 0, is_calm=True, operations=30)
    faulty = simulate(name, 1, is_calm=False, operations=10)
    for clock in REMOVED:
        counts = score(calm, clock)
        assert counts["right"] >= 0.95 * counts["receives"]
        assert counts["wrong"] == score(faulty, clock)["wrong"] == 0


@pytest.mark.sweep(quick=1, slow=6)
@pytest.mark.parametrize("name", protocols())
def test_no_check_reads_a_guess_and_certain_links_accuse_nobody(name, monkeypatch):
    monkeypatch.setattr(HappensBefore, "guesses", property(lambda _: pytest.fail("it guessed")))
    recorded = simulate(name, 2, is_calm=False, operations=10)
    with_ids = verdicts_of(recorded)
    trace = strip(recorded, "Lamport")
    linked = verdicts_of(trace)
    monkeypatch.setattr("tracekit.order.happens_before.deduce", lambda *_: None)
    for check, unlinked in verdicts_of(trace).items():
        if check.startswith(("clock.", "channel.")):
            assert linked[check] is unlinked
        assert linked[check] in (unlinked, with_ids.get(check), Verdict.UNKNOWN)


@pytest.mark.sweep(slow=7)
@pytest.mark.parametrize("name", protocols())
def test_parts_are_at_least_as_careful_as_the_whole_run(name):
    trace = strip(simulate(name, 2, is_calm=False, operations=20), "Lamport")
    outcomes(compare(trace, len(trace) // 3))


@pytest.mark.slow
def test_a_violation_that_rests_on_certain_links_can_be_shrunk():
    run = Simulation(3, 3, mutant="commit-on-timeout", operations=40)
    trace = strip(protocols()["two-phase-commit"].simulate(run, None), "Lamport")
    assert len(tracekit.shrink(trace.declaring(True, None)).trace) < 30


def test_a_lost_heartbeat_does_not_shift_the_later_ones():
    trace = heartbeats(300)
    guesses = Execution(trace).happens_before.guesses
    assert len(guesses) == trace.is_kind(Kind.RECEIVE).sum()
    assert (guesses.sources == trace.get("time_ns").array[guesses.targets] // 1000).all()


def test_messages_still_in_flight_do_not_shift_the_earlier_ones():
    trace = heartbeats(50, loss=0).select(slice(95))
    time = Column(trace.get("time_ns").array + 5000 * trace.process)
    trace = replace(trace, columns={**trace.columns, "time_ns": time})
    assert Execution(trace).happens_before.guesses.sources.tolist() == list(range(45))


def test_a_field_of_the_user_undoes_reordering():
    trace = heartbeats(2, loss=0)
    number = trace.get("time_ns").take(np.array([0, 1, 1, 0]))
    trace = replace(trace, columns={"peer": trace.get("peer"), "number": number})
    assert links_of(Execution(trace).happens_before.guesses) == {2: 1, 3: 0}


def test_a_type_whose_sends_are_not_logged_gets_no_link():
    a, b, *_ = PROCESSES
    send = {"process": a, "kind": "send", "name": "raft.request_vote"}
    receive = {"process": b, "kind": "receive", "name": "raft.append_entries", "peer": a}
    order = Execution(trace_of([send, receive]).declaring(True, None)).happens_before
    assert len(order.edges()) == len(order.guesses) == 0


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("options", "other_line", "expected"),
    [
        (["--around=a:2"], "", "probably from b:2"),
        (["--why=a:2"], "", ") probably received the message sent at b:2"),
        (["--why=a:2", "--complete"], "", ") received the message sent at b:2"),
        (["--why=a:2", "--complete"], "b pings everybody\n", ") probably received"),
        (["--why=b:1", "--complete"], "", ") probably received the message sent at a:1"),
    ],
)
def test_show_marks_guesses(options, other_line, expected, tmp_path):
    log = tmp_path / "run.log"
    log.write_text(f"{LOG}{other_line}a got from b at 5\n", "utf-8")
    shown = CliRunner().invoke(tracekit_command, ["show", str(log), *LINES, *options])
    assert expected in shown.output
