"""Four replicas that send and execute whatever a seed says; and recordings of the reference
protocol.
"""

from functools import cache
from random import Random
from typing import Any

from tracekit.execution import Execution, Options
from tracekit.protocols import Simulation, protocols
from tracekit.registry import checks
from tracekit.results import CheckResult
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

Row = dict[str, Any]
REPLICAS = ("n1", "n2", "n3", "n4")


def row(
    process: str, name: str, kind: str = "internal", peer: str | None = None, **fields: Any
) -> Row:
    """One event of a replica or a client."""
    said = {f"pbft.{field}": value for field, value in fields.items() if value is not None}
    return {
        "process": process,
        "kind": kind,
        "name": f"pbft.{name}",
        **said,
        **({"peer": peer} if peer else {}),
    }


def about(view: int, sequence: int, digest: str) -> Row:
    return {"view": view, "sequence": sequence, "digest": digest}


def beginning() -> list[Row]:
    """A request in order, in which everybody shows what it records."""
    said = about(0, 9, "z")
    rows = [row(name, "init") for name in REPLICAS]
    rows += [
        row(client, "request", "send", "n1", digest=client, client=client)
        for client in ("c1", "c2")
    ]
    rows += [row(name, "request", "receive", "c1", digest="c1", client="c1") for name in REPLICAS]
    rows += [row("n1", "pre_prepare", "receive", "n2", **about(1, 9, "z"))]
    rows += [
        row("n1", "prepare", "send", "n2", **about(1, 9, "z")),
        row("n1", "pre_prepare", "send", "n2", **said),
    ]
    rows += [row(name, "pre_prepare", "receive", "n1", **said) for name in REPLICAS[1:]]
    for phase, signers in (("prepare", REPLICAS[1:]), ("commit", REPLICAS)):
        rows += [
            row(name, phase, "send", "n1" if name != "n1" else "n2", **said) for name in signers
        ]
        rows += [
            row(name, phase, "receive", other, **said)
            for name in REPLICAS
            for other in signers
            if other != name
        ]
    rows.append(row("c1", "request", "send", "n1", digest="z", client="c1"))
    return rows + [row(name, "execute", **said, client="c1") for name in REPLICAS]


def anything(seed: int) -> list[Row]:
    """n1 leads view 0, and n2 view 1; nobody keeps to any rule."""
    draw = Random(seed)
    rows = beginning()
    liar: Row = {
        "process": "nemesis",
        "kind": "fault",
        "name": "fault.byzantine",
        "fault.process": "n4",
    }
    rows += [liar] * draw.randrange(2)
    for _ in range(draw.randrange(60)):
        name, other = draw.sample(REPLICAS, 2)
        view = draw.choice((0, 0, 0, 1))
        sequence = draw.choice((1, 1, 2))
        digest = draw.choice("aaab")
        dice = draw.random()
        said = about(view, sequence, digest)
        leader = REPLICAS[view]
        if dice < 0.15:
            rows.append(
                row(name, "pre_prepare", "send", other, **said)
                if name == leader
                else row(name, "pre_prepare", "receive", leader, **said)
            )
        elif dice < 0.65:
            kind = draw.choice(("send", "receive", "receive"))
            rows.append(
                row(name, draw.choice(("prepare", "prepare", "commit")), kind, other, **said)
            )
        elif dice < 0.75:
            rows.append(row(name, "execute", **said, client=draw.choice(("c1", "c2"))))
        elif dice < 0.8:
            client = draw.choice(("c1", "c2"))
            rows.append(row(client, "request", "send", other, digest=digest, client=client))
        elif dice < 0.9:
            rows.append(
                row(
                    name,
                    "checkpoint",
                    draw.choice(("send", "receive")),
                    other,
                    sequence=9,
                    state=digest,
                )
            )
            rows.append(
                row(name, "stable_checkpoint", sequence=9, state=digest, signers=signers(draw))
            )
        else:
            rows.append(new_view(draw, name, "n2" if name != "n2" else None))
    for name in draw.choices(REPLICAS, k=draw.choice((0, 6))):
        rows.insert(draw.randint(len(beginning()), len(rows)), row(name, "restart", "restart"))
    return rows


def signers(draw: Random) -> list[str]:
    return draw.choices(REPLICAS, k=draw.choice((2, 4, 6)))


def new_view(draw: Random, name: str, sender: str | None) -> Row:
    """View 1 with whatever in it."""
    prepared = [
        (draw.randrange(1, 5), draw.randrange(2), draw.choice("ab"))
        for _ in range(draw.randrange(4))
    ]
    new = {n: draw.choice("ab?") for n in range(2, 5) if draw.random() < 0.7}
    return row(
        name,
        "new_view",
        "receive" if sender else "send",
        sender or "n3",
        view=1,
        stable=1,
        signers=signers(draw),
        prepared_sequences=[n for n, _, _ in prepared],
        prepared_views=[v for _, v, _ in prepared],
        prepared_digests=[d for _, _, d in prepared],
        new_sequences=list(new),
        new_digests=list(new.values()),
    )


def trace(rows: list[Row], **run: Any) -> Trace:
    """The rows as a trace of four replicas of which one may be Byzantine."""
    builder = TraceBuilder((), Run(**{"n": 4, "f": 1, **run}))
    for fields in rows:
        builder.add(fields)
    return builder.build()


def check(trace: Trace, name: str) -> CheckResult:
    return checks()[f"pbft.{name}"].run(Execution(trace), Options())


@cache
def simulated(
    seed: int, nodes: int = 4, operations: int = 10, mutant: str | None = None, **settings: str
) -> Trace:
    """A run of the reference protocol."""
    simulation = Simulation(nodes, seed, mutant=mutant, operations=operations, settings=settings)
    return protocols()["pbft"].simulate(simulation, None)
