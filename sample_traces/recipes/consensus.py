"""Paxos, PBFT, the Byzantine generals and Ben-Or."""

from collections.abc import Iterator
from functools import partial

from tracekit.protocols import Simulation

from .sample import Row, Sample, simulated, trace

PAXOS = tuple(
    simulated(
        f"paxos-{mutant or 'healthy'}",
        about,
        check,
        anomaly,
        Simulation(nodes=3, seed=seed, mutant=mutant, operations=4, clients=2),
        "paxos",
    )
    for mutant, seed, check, anomaly, about in (
        (None, 1, "", "", "Two clients submit values in two instances; everything holds."),
        (
            "ignore-accepted",
            36,
            "paxos.value-choice",
            "value-not-left-by-a-quorum",
            "A proposer is told of an accepted value and proposes its own.",
        ),
        (
            "forget-promise",
            0,
            "paxos.promise-monotonic",
            "promise-lowered",
            "An acceptor forgets its promise in a restart and makes a lower one.",
        ),
        (
            "accept-anything",
            3,
            "paxos.promise-monotonic",
            "promise-broken",
            "An acceptor accepts a proposal below what it has promised.",
        ),
        (
            "reuse-ballot",
            18,
            "paxos.unique-ballot",
            "ballot-begun-twice",
            "A proposer restarts and begins the same ballot again.",
        ),
        (
            "shared-numbers",
            9,
            "paxos.unique-ballot",
            "ballot-of-two-proposers",
            "Two proposers use the same ballot.",
        ),
        (
            "small-quorum",
            2,
            "paxos.quorum",
            "proposed-without-quorum",
            "A proposer proposes with only its own promise.",
        ),
        (
            "invent-value",
            0,
            "paxos.validity",
            "value-never-put-forward",
            "A value is chosen that nobody submitted.",
        ),
    )
)


MULTI_PAXOS = tuple(
    simulated(
        f"multi-paxos-{mutant or 'healthy'}",
        about,
        check,
        anomaly,
        Simulation(
            nodes=3,
            seed=seed,
            mutant=mutant,
            operations=operations,
            clients=3 if operations > 9 else 2,
        ),
        "multi-paxos",
    )
    for mutant, seed, operations, check, anomaly, about in (
        (None, 1, 8, "", "", "Two clients use a replicated store with a leader; everything holds."),
        (
            "out-of-order",
            26,
            4,
            "smr.prefix",
            "applied-too-early",
            "A replica applies a command although an earlier one is missing.",
        ),
        (
            "apply-twice",
            20,
            36,
            "smr.exactly-once",
            "executed-again",
            "A replica replays its whole log onto the state of its checkpoint.",
        ),
        (
            "forget-session",
            19,
            8,
            "smr.exactly-once",
            "executed-again",
            "A request is chosen for two slots and executed twice.",
        ),
        (
            "non-deterministic",
            12,
            4,
            "smr.state",
            "states-differ",
            "The state machine is not deterministic.",
        ),
        (
            "ignore-reports",
            23,
            36,
            "paxos.value-choice",
            "value-not-left-by-a-quorum",
            "A new leader fills a slot with a no-op though a command was accepted there.",
        ),
        (
            "shifted-catch-up",
            0,
            4,
            "smr.slot-agreement",
            "different-commands-applied",
            "A replica that missed decisions is sent the commands of later slots instead.",
        ),
    )
)


TRAITORS = {"byzantine": "equivocate", "faulty": "f+1"}
PBFT = tuple(
    simulated(
        f"pbft-{name}",
        about,
        f"pbft.{check}" if check else "",
        anomaly,
        Simulation(
            nodes=4,
            seed=seed,
            mutant=name if check and not settings else None,
            operations=2,
            clients=1,
            settings=settings,
        ),
        "pbft",
    )
    for name, seed, check, anomaly, settings, about in (
        (
            "healthy",
            0,
            "",
            "",
            {},
            "Four replicas order two requests of a client; everything holds.",
        ),
        (
            "byzantine-primary",
            28,
            "",
            "",
            {},
            "The primary lies about digests and is replaced; everything holds.",
        ),
        (
            "too-many-byzantine",
            59,
            "agreement",
            "different-requests-executed",
            TRAITORS,
            "Two of four replicas are Byzantine, and the other two execute different requests.",
        ),
        (
            "small-quorum",
            28,
            "prepared-certificate",
            "commit-without-quorum",
            {},
            "A replica treats a request as prepared with one prepare too few.",
        ),
        (
            "execute-early",
            30,
            "committed-certificate",
            "executed-without-quorum",
            {},
            "A replica executes a request with commits from only two replicas.",
        ),
        (
            "trust-primary",
            39,
            "validity",
            "request-never-sent",
            {},
            "The primary changes a client's request, and no backup checks the signature.",
        ),
        (
            "drop-prepared",
            30,
            "view-change",
            "prepared-request-dropped",
            {},
            "A new view begins without a request that was prepared.",
        ),
    )
)


GENERALS = tuple(
    simulated(
        f"generals-{name}",
        about,
        check,
        anomaly,
        Simulation(
            nodes,
            seed,
            "sync",
            operations=operations,
            clients=1,
            settings={"byzantine": strategy} | ({"faulty": "f+1"} if check else {}),
        ),
        "byzantine-generals",
    )
    for name, nodes, seed, operations, strategy, check, anomaly, about in (
        (
            "one-of-four",
            4,
            0,
            2,
            "two-faced",
            "",
            "",
            "One of four generals is a traitor, and the others agree; everything holds.",
        ),
        (
            "one-of-three",
            3,
            0,
            2,
            "contrary",
            "generals.validity",
            "loyal-order-not-obeyed",
            "One of three generals is a traitor, and a loyal commander's order is not obeyed.",
        ),
        (
            "two-of-six",
            6,
            3,
            3,
            "two-faced",
            "generals.agreement",
            "different-orders-obeyed",
            "Two of six generals are traitors, and the loyal ones obey different orders.",
        ),
    )
)


def paxos() -> Iterator[Sample]:
    """Paxos violations that are clearest in a few events."""
    learn: Row = {"kind": "internal", "name": "paxos.learn", "paxos.instance": 1}
    rows = [
        {"process": f"n{i}", **learn, "paxos.value": value} for i, value in ((1, "x"), (2, "y"))
    ]
    check = "paxos.agreement"
    anomaly = "two-values-chosen"
    make = partial(trace, rows, protocol="paxos", claims=(check,))
    yield Sample(
        f"paxos-{anomaly}",
        "Two processes learn different values for one instance.",
        check,
        anomaly,
        make,
    )


def pbft() -> Iterator[Sample]:
    """A PBFT violation that a simulated run would need many requests to show."""
    checkpoint = {"kind": "internal", "name": "pbft.checkpoint", "pbft.sequence": 10}
    rows = [
        {"process": name, **checkpoint, "pbft.state": state}
        for name, state in (("n2", "s1"), ("n3", "s2"))
    ]
    check = "pbft.checkpoint"
    anomaly = "checkpoints-differ"
    make = partial(trace, rows, protocol="pbft", n=4, f=1, claims=(check,))
    yield Sample(
        f"pbft-{anomaly}",
        "Two replicas have different states at a checkpoint.",
        check,
        anomaly,
        make,
    )


CONSENSUS = tuple(
    simulated(
        name,
        about,
        check,
        anomaly,
        Simulation(
            3, seed, faults=faults, mutant=mutant, operations=rounds, clients=1, settings=settings
        ),
        "ben-or",
    )
    for name, seed, rounds, faults, mutant, settings, check, anomaly, about in (
        (
            "ben-or",
            1,
            3,
            (),
            None,
            {},
            "",
            "",
            "Three processes agree by flipping coins; everything holds.",
        ),
        (
            "flp-undecided",
            1,
            12,
            ("sample_traces/n3-crashes.toml",),
            None,
            {"coin": "coordinator", "scheduler": "undecided"},
            "",
            "",
            (
                "Every message arrives, one process crashes, and nobody ever decides; "
                "no rule is broken."
            ),
        ),
        (
            "flp-zero",
            1,
            4,
            (),
            None,
            {"coin": "coordinator", "scheduler": "zero"},
            "",
            "",
            "The run starts like flp-one, but decides 0.",
        ),
        (
            "flp-one",
            1,
            5,
            (),
            None,
            {"coin": "coordinator", "scheduler": "one"},
            "",
            "",
            "The run starts like flp-zero, but decides 1.",
        ),
        (
            "ben-or-decide-early",
            6,
            20,
            None,
            "decide-early",
            {},
            "consensus.agreement",
            "different-values-decided",
            "A process decides on a single proposal, and others decide differently.",
        ),
        (
            "ben-or-coin-first",
            47,
            20,
            None,
            "coin-first",
            {},
            "consensus.validity",
            "never-proposed",
            "A process forgets its input, and a value that nobody proposed is decided.",
        ),
    )
)
