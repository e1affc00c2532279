"""Correct runs of Paxos of which whole sorts of events are not recorded at some process are never
violated.
"""

from functools import cache
from random import Random

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.deletions import (
    blank,
    correct_run,
    only,
    parts,
    selections,
    shorter,
    violated,
    without,
)
from tests.support.strategies import examples
from tracekit.execution import Execution, Options
from tracekit.protocols import Simulation, protocols
from tracekit.registry import checks
from tracekit.results import Verdict
from tracekit.trace.trace import Trace

PROTOCOLS = st.sampled_from(["paxos", "multi-paxos"])
SINGLE_ROWS = {"paxos.quorum", "paxos.validity"}
"""Checks whose pages say that a single event left out looks as if it had not happened."""
MUTANTS = [
    (name, mutant.name)
    for name in ("paxos", "multi-paxos")
    for mutant in protocols()[name].mutants
    if mutant.caught_by.startswith("paxos")
]


@pytest.mark.slow
@examples(40)
@given(PROTOCOLS, st.integers(0, 30), st.sampled_from([3, 5]), st.integers(0, 2**32), st.booleans())
def test_no_false_alarm_with_kinds_of_events_left_out(
    protocol: str, seed: int, nodes: int, drawn: int, indexed: bool
) -> None:
    trace = correct_run(protocol, seed, nodes)
    for left_out in selections(trace, Random(drawn), 4):
        assert not violated(without(trace, left_out, indexed), "paxos"), left_out


@pytest.mark.slow
@examples(20)
@given(PROTOCOLS, st.integers(0, 30), st.integers(0, 2**32), st.booleans())
def test_no_false_alarm_with_a_field_left_out_by_one_process_and_events_by_others(
    protocol: str, seed: int, drawn: int, indexed: bool
) -> None:
    draw = Random(drawn)
    trace = correct_run(protocol, seed, 3)
    fields = sorted(name for name in trace.columns if name.startswith("paxos."))
    for left_out in selections(trace, draw, 3):
        field = draw.choice(fields)
        process = draw.choice(["n1", "n2", "n3"])
        part = blank(without(trace, left_out, indexed), process, field)
        assert not violated(part, "paxos"), (field, process, left_out)


@pytest.mark.slow
@examples(30)
@given(PROTOCOLS, st.integers(0, 30), st.integers(0, 2**32), st.booleans())
def test_single_events_left_out_break_what_the_pages_say(
    protocol: str, seed: int, drawn: int, indexed: bool
) -> None:
    draw = Random(drawn)
    trace = correct_run(protocol, seed, 3)
    mine = np.flatnonzero(trace.process == trace.process_code(draw.choice(["n1", "n2", "n3"])))
    for count in (1, 2, len(mine) // 10 + 1):
        rows = np.setdiff1d(np.arange(len(trace)), draw.sample(mine.tolist(), count))
        assert violated(only(trace, rows, indexed), "paxos").keys() <= SINGLE_ROWS


@pytest.mark.slow
@examples(40)
@given(PROTOCOLS, st.integers(0, 30), st.sampled_from([3, 5]), st.integers(0, 2**32), st.booleans())
def test_no_false_alarm_with_a_beginning_or_an_end_left_out(
    protocol: str, seed: int, nodes: int, drawn: int, indexed: bool
) -> None:
    draw = Random(drawn)
    trace = correct_run(protocol, seed, nodes)
    for _ in range(3):
        trace = shorter(trace, draw, indexed)
        assert not len(trace) or not violated(trace, "paxos")


@cache
def faulty_run(protocol: str, mutant: str, seed: int, nodes: int) -> Trace:
    known = protocols()[protocol]
    return known.simulate(
        Simulation(nodes, seed, known.networks[0], mutant=mutant, operations=12), None
    )


def lessened(trace: Trace, draw: Random, indexed: bool) -> Trace:
    """With one thing less: sorts of events, a field of one process, a beginning or an end."""
    kind = draw.randrange(4)
    if kind < 2:
        return without(trace, next(selections(trace, draw, 1)), indexed)
    if kind == 2:
        return shorter(trace, draw, indexed)
    fields = sorted(
        name for name in trace.columns if name.startswith("paxos.") and name != "paxos.instance"
    )
    return blank(
        trace, trace.processes[draw.choice(np.unique(trace.process).tolist())], draw.choice(fields)
    )


@pytest.mark.slow
@examples(60)
@given(
    st.sampled_from(MUTANTS),
    st.integers(0, 12),
    st.sampled_from([3, 5]),
    st.integers(0, 2**32),
    st.booleans(),
)
def test_more_evidence_never_gives_a_weaker_answer(
    mutant: tuple[str, str], seed: int, nodes: int, drawn: int, indexed: bool
) -> None:
    """What is violated where parts are left out is violated where they are recorded."""
    draw = Random(drawn)
    trace = faulty_run(*mutant, seed, nodes)
    trace = only(trace, np.arange(len(trace)), indexed)
    known = violated(trace, "paxos").keys()
    for _ in range(3):
        trace = lessened(trace, draw, indexed)
        if not parts(trace, False):  # nothing is left, or only faults
            return
        less = violated(trace, "paxos").keys()
        assert less <= known, less - known
        known = less


def test_an_acceptor_that_records_no_promises_is_not_said_to_have_kept_them() -> None:
    trace = correct_run("paxos", 0, 3)
    left_out = [
        p
        for p in parts(trace, False)
        if p[0] == "n1" and p[1] in ("paxos.promise", "paxos.prepare")
    ]
    part = blank(without(trace, left_out, False), "n1", "paxos.promised")
    found = checks()["paxos.promise-monotonic"].run(Execution(part), Options())
    assert found.verdict is Verdict.UNKNOWN
    assert found.reasons == (
        "no promise of n1 is recorded, so it is not known whether it broke one",
    )


def test_without_acceptances_nothing_binds_a_proposal() -> None:
    trace = correct_run("paxos", 0, 3)
    left_out = [p for p in parts(trace, False) if p[1] == "paxos.accepted"]
    part = without(trace, left_out, False)
    for process in ("n1", "n2", "n3"):
        part = blank(part, process, "paxos.accepted_ballot")
    found = checks()["paxos.value-choice"].run(Execution(part), Options())
    assert found.verdict is Verdict.UNKNOWN
    assert found.reasons == (
        "no acceptance is recorded, so no proposal is known to be constrained",
    )
