"""Where the recording of a hash table does not decide, and what is measured of it."""

from tests.checks.dht.runs import check, trace
from tests.oracle.dht import Row
from tests.support.examples import recording
from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import CheckResult, Verdict
from tracekit.trace.builder import TraceBuilder


def state(host: str, node: int | str, successor: int | str | None = None, **more: object) -> Row:
    links = {} if successor is None else {"dht.successor": successor}
    return {
        "process": host,
        "kind": "internal",
        "name": "dht.state",
        "dht.node": node,
        **links,
        **more,
    }


RING = [state("n1", 10, 40), state("n2", 25, 40), state("n3", 40, 10)]


def ring(rows: list[Row], **run: object) -> CheckResult:
    return check(trace([*rows, *rows], **{"n": 3, **run}), "ring")


def test_the_ring_check_needs_a_quiescent_run() -> None:
    assert ring(RING).verdict is Verdict.VIOLATED
    moving = ring(RING, quiescent=None)
    assert moving.verdict is Verdict.UNKNOWN and "not marked quiescent" in moving.reasons[0]


def test_a_violation_says_so_where_the_ends_of_logs_are_assumed() -> None:
    assert ring(RING, coverage={row["process"]: {"end": True} for row in RING}).rests_on == ()
    assert ring(RING).rests_on[0].startswith("a host whose log continues")


def test_a_successor_of_which_nothing_is_recorded_may_be_right() -> None:
    assert ring([state("n1", 10, 17), *RING[1:]]).verdict is Verdict.UNKNOWN


def test_positions_may_be_of_any_size_and_base() -> None:
    """Only their order counts; those of Cassandra may be negative."""
    for low, middle, high in (
        ("00ff" * 10, "a0" * 20, "b" * 40),
        (str(-(2**63)), "0", str(2**127)),
        (-7, 0, 9),
    ):
        right = [state("n1", low, middle), state("n2", middle, high), state("n3", high, low)]
        assert ring(right).verdict is Verdict.HOLDS
        assert ring([state("n1", low, high), *right[1:]]).verdict is Verdict.VIOLATED
    assert ring([state("n1", "here", "there")]).verdict is Verdict.UNKNOWN


MEMBERS = (
    "n1 dht.state dht.node=10 dht.successor=25",
    "n2 dht.state dht.node=25 dht.successor=40",
    "n3 dht.state dht.node=40 dht.successor=10",
)


def judged(name: str, *events: str) -> Verdict:
    """What a check says of a run that was left alone at its end."""
    plain = recording(
        "\n".join(["run quiescent=true", *(f"{event} index={i}" for i, event in enumerate(events))])
    )
    return checks()[f"dht.{name}"].run(Execution(plain), Options()).verdict


def look(*events: str) -> Verdict:
    """What is said of lookups for position 20, which is n2's."""
    return judged("lookup", *events)


def call(host: str, owner: int, number: int = 1) -> tuple[str, str]:
    """A lookup from its beginning to its end."""
    said = f"dht.call={number} dht.position=20"
    return f"{host} dht.lookup {said}", f"{host} dht.found {said} dht.owner={owner}"


def test_a_lookup_is_judged_by_the_nodes_that_were_there() -> None:
    assert look(*MEMBERS, *call("n1", 25), *MEMBERS) is Verdict.HOLDS
    assert look(*MEMBERS, *call("n1", 40), *MEMBERS) is Verdict.VIOLATED
    assert look(*MEMBERS, *call("n1", 40)) is Verdict.UNKNOWN, "n2 may have been killed"
    assert look(*call("n1", 40)) is Verdict.UNKNOWN, "no node is recorded"


def test_a_node_may_be_away_while_its_process_restarts() -> None:
    for restart in (("n2 crash", "n2 restart"), ("n2 dht.init",)):
        assert look(*MEMBERS, *call("n1", 40), *restart, *MEMBERS) is Verdict.UNKNOWN
        assert look(*MEMBERS, *restart, *call("n1", 40), *MEMBERS) is Verdict.HOLDS
        assert look(*MEMBERS, *restart, *call("n1", 25), *MEMBERS) is Verdict.HOLDS, (
            "it may have been back already"
        )
    assert look(*MEMBERS, "n2 crash", *call("n1", 25), "n2 restart", *MEMBERS) is Verdict.VIOLATED
    joins = "n2 dht.state dht.node=25 dht.status=joining"
    assert (
        look(*MEMBERS, "n2 crash", "n2 restart", *call("n1", 25), joins, *MEMBERS)
        is Verdict.VIOLATED
    )


def test_a_node_may_be_back_on_the_ring_after_its_process_restarted() -> None:
    others = MEMBERS[::2]
    assert judged("ring", *MEMBERS, "n2 crash", "n2 restart", *others) is Verdict.UNKNOWN
    assert (
        judged("ring", *MEMBERS, "n2 dht.state dht.node=25 dht.status=left", *others)
        is Verdict.VIOLATED
    )


def test_a_node_that_nobody_knows_yet_need_not_be_found() -> None:
    known = [f"{event} dht.predecessor=10" for event in MEMBERS]
    new = [known[0], MEMBERS[1], known[2]]
    assert look(*new, *call("n1", 40), *known) is Verdict.HOLDS
    assert look(*known, *call("n1", 40), *known) is Verdict.VIOLATED


def test_a_lookup_may_have_begun_before_its_log() -> None:
    _, ends = call("c1", 40)
    assert look(*MEMBERS, ends, *MEMBERS) is Verdict.UNKNOWN, "c1 may have asked before n2 joined"
    assert (
        look(*MEMBERS, "n1 dht.lookup dht.call=1 dht.position=30", ends, *MEMBERS)
        is Verdict.UNKNOWN
    )
    assert look(*MEMBERS, "c1 dht.init", ends, *MEMBERS) is Verdict.VIOLATED


def test_processes_may_number_their_own_calls() -> None:
    begins, ends = call("n3", 40)
    others = call("n1", 25)
    early = MEMBERS[0], MEMBERS[2], begins, MEMBERS[1]
    assert look(*early, *others, ends, *MEMBERS) is Verdict.HOLDS, "n3 asked before n2 joined"
    assert look(*early, ends, *call("n3", 40), *MEMBERS) is Verdict.VIOLATED, (
        "the second time it asked later"
    )


def keep(*steps: str) -> CheckResult:
    """What becomes of a key with two copies on three hosts: ``n1 reset``."""
    states = [
        f"{host} dht.state dht.node={i} dht.status=member"
        for i, host in enumerate(("n1", "n2", "n3"))
    ]
    stores = [
        f"{host} dht.store dht.key={key}"
        for host, key in (("n1", "k"), ("n2", "k"), ("n3", "other"))
    ]
    events = [*states, *stores, "n3 dht.put dht.key=k dht.replicas=2", *steps, *states]
    plain = recording("\n".join(f"{event} index={i}" for i, event in enumerate(events)))
    return checks()["dht.durability"].run(Execution(plain), Options())


def test_a_key_may_be_lost_only_if_all_its_hosts_fail_at_once() -> None:
    gone = ("n1 dht.reset", "n2 dht.reset")
    assert keep(*gone).verdict is Verdict.HOLDS
    assert keep("n1 dht.reset", "n2 dht.drop dht.key=k").verdict is Verdict.VIOLATED
    one_by_one = keep(gone[0], "n3 dht.store dht.key=k", gone[1], "n3 dht.drop dht.key=k")
    assert one_by_one.verdict is Verdict.VIOLATED
    assert (
        "although only n2 failed since it was last replicated" in one_by_one.violations[0].summary
    )


def test_a_host_that_left_may_be_back_unless_the_ring_has_closed_without_it() -> None:
    stores = ("n1 dht.store dht.key=k", "n2 dht.store dht.key=k", "n3 dht.store dht.key=other")
    leaves = ("n2 dht.drop dht.key=k", "n2 dht.state dht.node=25 dht.status=left")
    closed = ("n1 dht.state dht.node=10 dht.successor=40", MEMBERS[2])
    run = (*MEMBERS, *stores, "n1 dht.put dht.key=k dht.replicas=2", *leaves, *closed)
    for name, more in (("replication", ()), ("durability", ("n1 dht.drop dht.key=k",))):
        assert judged(name, *run, *more, *closed) is Verdict.VIOLATED
        assert judged(name, *run, *more, *MEMBERS[::2]) is Verdict.UNKNOWN


def test_a_key_that_was_deleted_is_not_lost() -> None:
    dropped = ("n1 dht.drop dht.key=k", "n2 dht.drop dht.key=k")
    assert keep(*dropped).verdict is Verdict.VIOLATED
    assert keep("n3 dht.delete dht.key=k", *dropped).verdict is not Verdict.VIOLATED


def test_moved_keys_are_measured_against_their_even_share() -> None:
    """Each node that came took all keys: more than the tenth that is expected, and than chance
    brings.
    """
    builder = TraceBuilder(())
    first = [state(f"n{i}", i * 100, (i + 1) % 10 * 100) for i in range(10)]
    puts = [
        {"process": "n0", "name": "dht.put", "dht.key": f"k{i}", "dht.replicas": 1}
        for i in range(5)
    ]
    keys = [{"dht.key": f"k{i}", "dht.position": 50} for i in range(5)]
    calls = [
        row
        for i in range(60)
        for row in (
            state("n1", 101 + i, 200),
            {"process": "n0", "name": "dht.rebalance", "dht.call": i},
            *({"process": "n1", "name": "dht.store", "dht.call": i, **key} for key in keys),
            state("n1", 101 + i, 200),
            state("n1", 101 + i, **{"dht.status": "left"}),
        )
    ]
    for i, row in enumerate([*first, *puts, *calls, *first]):
        builder.add({"kind": "internal", "index": i, **row})
    result = check(builder.build(), "movement")
    assert result.verdict is Verdict.HOLDS and result.facts["share expected"] == 0.1
    assert result.broken_assumptions and result.broken_assumptions[0].startswith(
        "A node that joined or left moved"
    )
