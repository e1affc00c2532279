"""Causal delivery, of broadcasts and of point-to-point messages."""

from dataclasses import replace
from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

import tracekit
from tests.analysis.follow import compare as following
from tests.analysis.parts.compare import compare, outcomes
from tests.oracle import causal_delivery as oracle
from tests.support.deletions import blank, correct_run, only, selections, shorter, violated, without
from tests.support.examples import recording
from tests.support.strategies import examples
from tracekit.execution import Execution, Options
from tracekit.protocols import Simulation, protocols
from tracekit.registry import checks
from tracekit.results import Verdict
from tracekit.trace.parquet import write_parquet

BROADCAST = "broadcast.causal-order"
CHANNEL = "channel.causal-order"
SEEDS = st.integers(0, 2**32)
MUTANTS = ["deliver-on-arrival", "fifo-only", "skips-ahead", "off-by-one", "stale-stamp"]
REPLY_FIRST = [
    ("a", "send", "q"),
    ("b", "deliver", "q"),
    ("b", "send", "r"),
    ("c", "deliver", "r"),
    ("c", "deliver", "q"),
]


def random_steps(seed):
    """Four processes that send, and deliver what others have sent, mostly the oldest message
    first.
    """
    draw = Random(seed)
    steps = []
    sent = {}
    for number in range(draw.randrange(4, 30)):
        process = draw.choice("abcd")
        waiting = [
            m
            for m, sender in sent.items()
            if sender != process and (process, "deliver", m) not in steps
        ]
        if waiting and draw.random() < 0.7:
            steps.append(
                (process, "deliver", waiting[0] if draw.random() < 0.8 else draw.choice(waiting))
            )
        else:
            sent[f"m{number}"] = process
            steps.append((process, "send", f"m{number}"))
    return steps


def as_broadcasts(steps, complete=True):
    names = {"send": "broadcast.broadcast", "deliver": "broadcast.deliver"}
    trace = recording(
        "\n".join(
            f"{process} {names[action]} broadcast.message={m}" for process, action, m in steps
        )
    )
    return trace.declaring(True, None) if complete else trace


def as_messages(steps, header=""):
    kinds = {"send": "send", "deliver": "receive"}
    lines = [f"{process} {kinds[action]} message={m}" for process, action, m in steps]
    return recording("\n".join([header, *lines])).declaring(True, None)


def run(check, trace):
    return checks()[check].run(Execution(trace), Options(listed=1000))


def simulate(mutant, seed=1):
    simulation = Simulation(4, seed, "async", operations=60, mutant=mutant)
    return protocols()["causal-broadcast"].simulate(simulation, None)


def steps_of(trace):
    """The broadcasts of a simulated run, and their deliveries at other processes."""
    actions = {"broadcast.broadcast": "send", "broadcast.deliver": "deliver"}
    rows = trace.to_pandas()[["process", "name", "broadcast.message"]].itertuples(index=False)
    steps = [
        (process, actions[name], message) for process, name, message in rows if name in actions
    ]
    return [step for step in steps if step[1] == "send" or not step[2].startswith(f"{step[0]}.")]


@examples(150)
@given(SEEDS)
def test_broadcasts_agree_with_the_oracle(seed):
    steps = random_steps(seed)
    result = run(BROADCAST, as_broadcasts(steps))
    by_anomaly = {"delivered-before-its-cause": set(), "delivered-without-its-cause": set()}
    for violation in result.violations:
        by_anomaly[violation.anomaly].add(
            (violation.facts["process"], violation.facts["messages"][0])
        )
    assert by_anomaly["delivered-before-its-cause"] == oracle.overtaking(steps)
    assert by_anomaly["delivered-without-its-cause"] == oracle.premature(steps) - oracle.overtaking(
        steps
    )


@examples(150)
@given(SEEDS)
def test_messages_agree_with_the_oracle(seed):
    steps = random_steps(seed)
    violations = run(CHANNEL, as_messages(steps)).violations
    reported = {
        (one.facts["receiver"], one.facts["by"].removeprefix("message ")) for one in violations
    }
    assert reported == oracle.overtaking(steps)


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("mutant", MUTANTS)
def test_both_checks_catch_every_mutant(mutant):
    trace = simulate(mutant)
    assert run(BROADCAST, trace).verdict is Verdict.VIOLATED
    if mutant != "skips-ahead":  # It drops the message that it skipped, which a channel may do.
        assert run(CHANNEL, as_messages(steps_of(trace))).verdict is Verdict.VIOLATED


def test_the_protocol_delivers_in_causal_order_although_messages_arrive_out_of_it():
    trace = simulate(None)
    assert run(BROADCAST, trace).verdict is Verdict.HOLDS
    assert run(CHANNEL, as_messages(steps_of(trace))).verdict is Verdict.HOLDS
    assert run(CHANNEL, trace).verdict is Verdict.VIOLATED


@pytest.mark.slow
@examples(25)
@given(st.integers(0, 5), SEEDS, st.booleans())
def test_damaged_correct_runs_are_never_violated(run_seed, seed, indexed):
    whole = correct_run("causal-broadcast", run_seed, 3)
    draw = Random(seed)
    damaged = [without(whole, parts, indexed) for parts in selections(whole, draw, 3)]
    damaged += [shorter(whole, draw, indexed), blank(whole, "n1", "broadcast.message")]
    for trace in damaged:
        assert BROADCAST not in violated(trace, "broadcast")


@examples(25)
@given(st.integers(0, 5), SEEDS, st.booleans())
def test_lost_lines_of_causal_messages_are_never_a_violation(run_seed, seed, indexed):
    whole = as_messages(steps_of(correct_run("causal-broadcast", run_seed, 3)))
    draw = Random(seed)
    rows = sorted(draw.sample(range(len(whole)), len(whole) * 3 // 4))
    assert not run(CHANNEL, only(whole, rows, indexed)).violations


def test_a_missing_delivery_is_a_violation_only_in_a_complete_log():
    assert run(BROADCAST, as_broadcasts(REPLY_FIRST[:-1])).verdict is Verdict.VIOLATED
    assert (
        run(BROADCAST, as_broadcasts(REPLY_FIRST[:-1], complete=False)).verdict is Verdict.UNKNOWN
    )
    assert run(BROADCAST, as_broadcasts(REPLY_FIRST, complete=False)).verdict is Verdict.VIOLATED


def test_the_picture_lists_deliveries_in_their_order():
    violations = run(BROADCAST, simulate("fifo-only")).violations
    assert violations
    for violation in violations:
        numbers = [int(column.removeprefix("no. ")) for column in violation.moment["columns"]]
        assert numbers == sorted(numbers)


def test_a_multicast_is_one_send_whichever_copy_is_logged_first():
    text = """
        a send question peer=b message=1 lamport=1
        a send question peer=c message=2 lamport={}
        b receive question peer=a message=1
        b send reply peer=c message=3
        c receive reply peer=b message=3
        c receive question peer=a message=2
    """
    assert run(CHANNEL, recording(text.format(1)).declaring(True, None)).verdict is Verdict.VIOLATED
    assert run(CHANNEL, recording(text.format(2)).declaring(True, None)).verdict is Verdict.HOLDS


@pytest.mark.parametrize(("check", "write"), [(BROADCAST, as_broadcasts), (CHANNEL, as_messages)])
def test_the_causal_checks_count_only_if_they_are_named_or_declared(check, write):
    trace = write(REPLY_FIRST)
    glob = check.replace("causal-order", "*")

    def is_required(trace, **settings):
        return check in {result.check for result in tracekit.analyze(trace, **settings).required}

    def claiming(claim):
        return replace(trace, run=replace(trace.run, claims=(claim,)))

    assert check not in {result.check for result in tracekit.analyze(trace).checks}
    assert not any(is_required(trace, check=pattern) for pattern in (glob, "*"))
    assert not is_required(claiming(glob))
    assert is_required(claiming(check))
    assert tracekit.analyze(trace, check=check).verdict is Verdict.VIOLATED


def test_channels_may_be_declared_causal():
    assert tracekit.analyze(as_messages(REPLY_FIRST)).verdict is Verdict.HOLDS
    assert (
        tracekit.analyze(as_messages(REPLY_FIRST, 'run channels={"causal":true}')).verdict
        is Verdict.VIOLATED
    )


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize("mutant", [None, "fifo-only", "skips-ahead"])
def test_split_and_followed_runs_have_the_verdict_of_the_whole_run(mutant, tmp_path):
    trace = simulate(mutant)
    pairs = compare(trace, 70, 10, check=(BROADCAST, CHANNEL))
    outcomes(pairs)
    assert {pair.check for pair in pairs if pair.outcome == "equal"} >= {BROADCAST, CHANNEL}
    write_parquet(trace, tmp_path / "run.parquet")
    for split in (False, True):
        assert not following.compare(tmp_path / "run.parquet", 1, 10, split)[1]
