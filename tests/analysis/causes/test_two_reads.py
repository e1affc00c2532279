"""Two reads disagree about concurrent writes, and the servers' order decides which is stale."""

import re

import pytest

import tracekit
from tests.support.examples import recording
from tracekit.analysis.causes.calls import miss_of
from tracekit.protocols import Simulation, protocols

RUN = """
    c1 invoke f=write key=x value=9 time_ns=1000000
    c1 send message=a peer=head time_ns=1000000
    c2 invoke f=write key=x value=10 time_ns=1000000
    c2 send message=b peer={server} time_ns=1000000
    {arrivals}
    c1 ok f=write key=x value=9 time_ns=5000000 replica.server=head
    c2 ok f=write key=x value=10 time_ns=5000000 replica.server={server}
    c3 invoke f=read key=x time_ns=6000000
    c3 ok f=read key=x value=9 time_ns=7000000 replica.server=r1
    c4 invoke f=read key=x time_ns=8000000
    c4 ok f=read key=x value=10 time_ns=9000000 replica.server=r2
"""
IN_ORDER = "head receive message=a time_ns=2000000\nhead receive message=b time_ns=3000000"
REVERSED = "head receive message=b time_ns=2000000\nhead receive message=a time_ns=3000000"
APART = "head receive message=a time_ns=2000000\nother receive message=b time_ns=3000000"


def analyze(arrivals, server="head"):
    run = recording(RUN.format(arrivals=arrivals, server=server))
    return tracekit.analyze(run, check="consistency.linearizable")


@pytest.mark.parametrize(
    ("arrivals", "client", "server", "older", "newer"),
    [(IN_ORDER, "c3", "r1", 9, 10), (REVERSED, "c4", "r2", 10, 9)],
)
def test_the_read_that_contradicts_the_heads_order_is_blamed(
    arrivals, client, server, older, newer
):
    result = analyze(arrivals)
    (violation,) = result.violations
    assert violation.summary.startswith(f"{client} read {older} from x")
    assert violation.culprit == f"{client}:1"
    assert violation.cause.server == server
    assert violation.cause.summary.startswith(
        f"head received the write of {older} before the write of {newer}."
    )
    steps = [step.event for step in violation.story]
    assert steps.index("head:0") < steps.index("head:1")
    miss = miss_of(violation, result.execution)
    assert (miss.read.value, miss.write.value) == (older, newer)


def test_an_excerpt_blames_the_same_read():
    excerpt = tracekit.shrink(analyze(IN_ORDER).execution)
    (violation,) = tracekit.analyze(excerpt.trace).violations
    assert violation.culprit == "c3:1"


def test_no_server_is_blamed_if_different_servers_took_the_writes():
    (violation,) = analyze(APART, server="other").violations
    assert violation.cause.code == "either-read"
    summary = violation.cause.summary
    assert summary.startswith("r2 served the read. r1 served the read of 9.")


def test_the_order_of_arrival_proves_nothing_if_other_servers_take_writes_too():
    elsewhere = """
        c5 invoke f=write key=x value=1 time_ns=0
        c5 ok f=write key=x value=1 time_ns=500000 replica.server=other
    """
    (violation,) = analyze(IN_ORDER + elsewhere).violations
    assert violation.cause.code == "either-read"


@pytest.mark.slow
@pytest.mark.parametrize("mutant", [None, "out-of-order"])
def test_the_stated_order_is_the_primarys(mutant):
    compared = 0
    for seed in (1, 2, 3, 19, 35):  # In the last two, a backup takes both requests.
        simulation = Simulation(3, seed, mutant=mutant, clients=9, operations=150)
        run = protocols()["primary-backup"].simulate(simulation, None)
        result = tracekit.analyze(run, check="consistency.linearizable")
        events = result.events()
        at_primary = events[(events.process == "n1") & (events.name == "replica.deliver")]
        order = [str(value) for value in at_primary["replica.value"]]
        for violation in result.violations:
            stated = re.search(r"write of (\d+) before the write of (\d+)\.", str(violation.cause))
            if stated:
                assert order.index(stated[1]) < order.index(stated[2])
                assert violation.events[-1].text.startswith(f"reads {stated[1]} ")
                compared += 1
    assert compared
