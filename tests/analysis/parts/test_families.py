"""The partitioners.

The written cases are runs in which a rule reads something outside its part.
"""

from functools import partial
from pathlib import Path
from random import Random

import pytest

from tests.analysis.parts.compare import compare, outcomes, random_rows
from tests.analysis.parts.verdicts import really_split, verdicts, written
from tests.checks.dht import runs as dht
from tests.checks.partition import runs as partition
from tests.checks.paxos.machine import trace_of
from tests.checks.smr.runs import copies
from tests.support.deletions import selections, shorter, without
from tracekit.inputs.whole.one_file import read_trace
from tracekit.protocols import Simulation, protocols

SAMPLES = Path(__file__).parents[3] / "sample_traces"
FAMILIES = {
    "clock": "lamport", "channel": "message", "snapshot": "snapshot", "paxos": "paxos", "pbft": "pbft", "smr": "smr",
    "atomic-commit": "commit", "lock": "lock", "partition": "partition", "zab": "zab", "dht": "dht", "watch": "watch",
}  # fmt: skip
"""For each family, a column or a domain of its events."""


def compared(trace, seed):
    topics = {name.partition(".")[0] for name in (*trace.columns, *trace.names)}
    topics |= {"lamport"} if topics & {"vclock", "hlc"} else set()
    checks = tuple(f"{family}.*" for family, topic in FAMILIES.items() if topic in topics)
    return (
        compare(trace, random_rows(trace, seed), Random(seed).choice([0, 50, 5000]), check=checks)
        if checks
        else []
    )


def simulated(name, mutant=None, seed=0):
    protocol = protocols()[name]
    nodes = max(3, min(4, protocol.default_nodes))
    return protocol.simulate(
        Simulation(nodes, seed, protocol.networks[0], mutant=mutant, clients=3, operations=10), None
    )


@pytest.mark.slow
@pytest.mark.timeout(300)
def test_mutants_and_samples_in_parts_get_the_whole_verdicts_or_unknown(search):
    mutants = (
        (name, mutant.name)
        for name, one in protocols().items()
        if name != "raft"
        for mutant in one.mutants
    )
    makers = [
        *(partial(simulated, *mutant) for mutant in mutants),
        *(partial(read_trace, path) for path in sorted(SAMPLES.glob("*.parquet"))),
    ]
    seeds = range(0, len(makers), search.shortening)
    pairs = [pair for seed in seeds for pair in compared(makers[seed](), seed)]
    outcomes(pairs)
    split = really_split(pairs)
    violated = [pair for pair in split if pair.whole.violations]
    assert {pair.check.partition(".")[0] for pair in violated} == FAMILIES.keys()
    assert outcomes(split)["equal"] >= 0.97 * len(split) > 1000 / search.shortening
    assert outcomes(violated)["equal"] >= 0.85 * len(violated)


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("name", ["paxos", "pbft", "two-phase-commit", "lock"])
def test_recordings_that_lack_events_get_the_whole_verdicts_or_unknown(name):
    draw = Random(name)
    pairs = []
    for mutant in protocols()[name].mutants[:3]:
        trace = simulated(name, mutant.name)
        for damaged in (
            without(trace, next(selections(trace, draw, 1)), False),
            shorter(trace, draw, True),
        ):
            pairs += compared(damaged, draw.random())
    assert outcomes(pairs)["equal"] > 0.7 * len(pairs)


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize(
    "make",
    [
        lambda seed: partition.trace(partition.run(seed, True)),
        lambda seed: trace_of(copies(seed, True)),
        lambda seed: dht.trace(dht.run(seed, True), quiescent=True).declaring(True, None),
    ],
    ids=["partition", "smr", "dht"],
)
def test_random_faulty_runs_get_the_whole_verdicts_or_unknown(make):
    pairs = [pair for seed in range(12) for pair in compared(make(seed), seed)]
    outcomes(pairs)
    split = really_split(pairs)
    assert outcomes(split)["equal"] > 0.9 * len(split) > 0
    assert any(pair.merged.violations for pair in split)


def timed(lines):
    return [
        line if line.startswith("run") else f"{line} true_time_ns={k}"
        for k, line in enumerate(lines)
    ]


def both_ends(sender, receiver, name, id, fields):
    return [
        f"{sender} send {name} message={id} peer={receiver} {fields}",
        f"{receiver} receive {name} message={id} peer={sender} {fields}",
    ]


# Paxos

PAXOS = ['p paxos.init paxos.acceptors=["a"]', "a paxos.init"]


def ballot(instance, number=1):
    about = f"paxos.instance={instance} paxos.ballot={number}"
    id = 10 * instance
    return [
        *both_ends("p", "a", "paxos.prepare", id, about),
        *both_ends("a", "p", "paxos.promise", id + 1, about),
        *both_ends("p", "a", "paxos.accept", id + 2, f"{about} paxos.value=v"),
    ]


def test_a_promise_known_only_through_another_instance_makes_the_quorum_unknown():
    first = ballot(1)
    lines = [*PAXOS, *first[:3], *ballot(2), *first[4:]]
    assert verdicts(written(timed(lines)), "paxos.quorum", 1) == "holds, unknown"


@pytest.mark.slow
def test_promises_heard_only_in_other_instances_make_the_quorum_unknown():
    lines = [
        *PAXOS,
        *ballot(2),
        *(line for line in ballot(1) if "receive paxos.promise" not in line),
    ]
    assert verdicts(written(timed(lines)), "paxos.quorum", 1) == "violated, unknown"
    unpromised = [*PAXOS, *ballot(2), *(line for line in ballot(1) if "paxos.promise" not in line)]
    assert verdicts(written(timed(unpromised)), "paxos.quorum", 1) == "violated, violated"


def test_a_promise_for_all_instances_binds_each():
    accepted = [
        f"a paxos.accepted paxos.instance={k} paxos.ballot={6 - k} paxos.value=v" for k in (1, 2)
    ]
    lines = [*PAXOS, "a paxos.promise paxos.ballot=5", *accepted]
    assert verdicts(written(lines), "paxos.promise-monotonic", 1) == "violated, violated"


@pytest.mark.slow
def test_a_send_that_is_lost_in_another_part_may_explain_a_violation():
    lines = [
        *PAXOS,
        *(line for k in (1, 2, 3) for line in ballot(k)),
        *ballot(4)[:2],
        *ballot(4)[4:],
    ]
    assert verdicts(written(timed(lines)), "paxos.quorum", 1) == "violated, violated"
    del lines[8]
    assert verdicts(written(timed(lines)), "paxos.quorum", 1) == "unknown, unknown"


# PBFT


def test_every_part_knows_which_processes_are_byzantine():
    executes = [
        f"{p} pbft.execute pbft.view=0 pbft.sequence={k} pbft.digest={p == 'c'}{k}"
        for k in (1, 2)
        for p in "abc"
    ]
    assert verdicts(written(executes), "pbft.agreement", 1) == "violated, violated"
    assert verdicts(
        written([*executes, "nemesis fault fault.byzantine fault.process=c"]), "pbft.agreement", 1
    ) == ("holds, holds")


def test_the_number_of_replicas_is_that_of_the_run():
    def commits(sequence, signers):
        about = f"pbft.view=0 pbft.sequence={sequence} pbft.digest=d"
        received = [f"a receive pbft.commit peer={signer} {about}" for signer in signers]
        return [f"a send pbft.commit {about}", *received, f"a pbft.execute {about}"]

    lines = ["a pbft.init", *commits(1, "bcd"), *commits(2, "b")]
    assert verdicts(written(lines), "pbft.committed-certificate", 1) == "violated, violated"


# Atomic commitment


def transaction(txn, decision="commit"):
    about = f"commit.txn=t{txn}"
    return [
        f'c commit.begin {about} commit.participants=["p"]',
        *both_ends("c", "p", "commit.vote_request", 10 * txn, about),
        f"p commit.prepared {about} commit.vote=yes",
        *both_ends("p", "c", "commit.vote", 10 * txn + 1, about),
        f"c commit.decide {about} commit.decision={decision}",
    ]


def test_a_vote_known_only_through_another_transaction_makes_validity_unknown():
    first = transaction(1)
    lines = [*first[:5], *transaction(2), first[6]]
    assert verdicts(written(timed(lines)), "atomic-commit.validity", 1) == "holds, unknown"


@pytest.mark.slow
def test_the_recorders_order_does_not_stand_in_for_a_vote_that_never_arrived():
    lines = [*transaction(2), *transaction(1)[:5], transaction(1)[6]]
    indexed = written(f"{line} index={k}" for k, line in enumerate(lines))
    assert verdicts(indexed, "atomic-commit.validity", 1) == "violated, unknown"


@pytest.mark.slow
def test_a_crash_ordered_only_by_another_transaction_makes_the_verdict_unknown():
    lines = [*transaction(1, "abort"), *transaction(2), "p crash"]
    assert verdicts(written(lines), "atomic-commit.commit-when-possible", 1) == "violated, unknown"
    assert (
        verdicts(written(timed(lines)), "atomic-commit.commit-when-possible", 1)
        == "violated, violated"
    )


# Locks


def test_an_expiry_known_only_through_other_messages_makes_the_lease_unknown():
    lease = "lock.name=l lock.holder=c lock.token=1"
    lines = [
        f"a lock.grant {lease}",
        f"a lock.expire {lease}",
        *both_ends("a", "b", "m", 1, ""),
        f"b lock.extend {lease}",
    ]
    assert verdicts(written(lines), "lock.lease", 1) == "violated, unknown"


@pytest.mark.slow
def test_a_server_of_other_locks_may_have_released_one_unrecorded():
    grants = [f"a lock.grant lock.name=l lock.holder={holder}" for holder in "cd"]
    lines = [
        *grants,
        "a lock.grant lock.name=k lock.holder=c",
        "a lock.release lock.name=k lock.holder=c",
    ]
    assert verdicts(written(timed(lines)), "lock.mutual-exclusion", 1) == "violated, violated"
    lines.append("b lock.grant lock.name=m lock.holder=c")
    assert verdicts(written(timed(lines)), "lock.mutual-exclusion", 1) == "unknown, unknown"


def test_locks_whose_holders_repeat_their_state_run_whole():
    lines = [f"{p} lock.keep lock.name={name}" for name in "lk" for p in "ab"]
    (pair,) = compare(written(timed(lines)), 1, check=("lock.mutual-exclusion",))
    assert pair.cuts == ["in one part, using only locks and messages"]


# Replicated machines, partitions, hash tables and watches


def test_a_restart_resumes_before_the_next_command_of_any_request():
    applies = [f"a smr.apply smr.index={k} smr.command=c{k} smr.request=r{k}" for k in range(1, 6)]
    assert (
        verdicts(
            written([*applies, "a restart", *applies]), "smr.exactly-once", 2, cut="by request"
        )
        == "holds, holds"
    )
    again = "a smr.apply smr.index=6 smr.command=c1 smr.request=r3"
    assert (
        verdicts(written([*applies, "a restart", *applies[1:], again]), "smr.exactly-once", 2)
        == "violated, violated"
    )
    moved = [*applies, "a restart", applies[0], applies[1].replace("r2", "r1b"), again]
    assert verdicts(written(moved), "smr.exactly-once", 20) == "holds, holds"


def test_a_delivery_without_its_offset_may_be_about_any_partition():
    lines = ["c partition.assign partition.name=t"]
    lines += [
        f"c partition.deliver partition.name=t partition.offset={offset}" for offset in (2, 1)
    ]
    assert verdicts(written(lines), "partition.order", 1) == "violated, violated"
    assert (
        verdicts(written([*lines, "c partition.deliver partition.name=u"]), "partition.order", 1)
        == "unknown, unknown"
    )


def test_a_node_stays_away_until_its_hosts_last_event():
    lines = [
        "a dht.state dht.node=1 dht.successor=1 dht.status=member",
        "b dht.state dht.node=5 dht.status=left",
        "a dht.lookup dht.call=1 dht.position=4",
        "a dht.found dht.call=1 dht.position=4 dht.owner=5",
        "b tick",
    ]
    assert verdicts(written(timed(lines)), "dht.lookup", 2) == "violated, violated"


def test_a_restart_begins_a_new_watch_in_every_part():
    events = [f"c watch.event watch.id={id} watch.key=k watch.revision=3" for id in (1, 2)]
    assert verdicts(written([*events, "c restart", *events]), "watch.unique", 1) == "holds, holds"
    assert verdicts(written([*events, *events]), "watch.unique", 1) == "violated, violated"
