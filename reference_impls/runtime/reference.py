"""Turns a protocol's design into what tracekit offers: a description, and a function to run it."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace

from reference_impls.runtime.cluster import Cluster
from reference_impls.runtime.faults import FAULTS, Nemesis
from reference_impls.runtime.plan import Design, Plan, Progress
from reference_impls.runtime.schedule import SCHEDULE, Schedule, schedule_of
from reference_impls.runtime.settings import command, coverage, validate
from tracekit.base.redaction import redact_path
from tracekit.errors import TracekitError
from tracekit.protocols import Protocol, Simulation
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace


def protocol_of(design: Design) -> Protocol:
    """Converts a design to the form that tracekit uses."""
    return Protocol(
        name=design.name,
        summary=design.summary,
        reference=design.reference,
        claims=design.claims,
        mutants=tuple(bug.mutant for bug in design.bugs.values()),
        faults={name: FAULTS[name].meaning for name in design.tolerates},
        other_faults={
            name: fault.meaning for name, fault in FAULTS.items() if name not in design.tolerates
        },
        simulate=lambda simulation, progress: simulate(design, simulation, progress),
        default_nodes=design.default_nodes,
        minimum_nodes=design.minimum_nodes,
        settings=design.settings,
        transports=design.transports,
        schedule_keys={name: fault.needs for name, fault in FAULTS.items()},
        schedule=SCHEDULE,
        simulated_faults=tuple(name for name, fault in FAULTS.items() if fault.simulated),
        networks=design.networks,
    )


def simulate(design: Design, simulation: Simulation, progress: Progress | None = None) -> Trace:
    """Runs the protocol with its workload.

    Raises
    ------
    TracekitError: TK401 to TK408 (see `validate` and `plan_of`), and over TCP TK409 and TK410 (see
        `run_processes`).
    """
    validate(design, simulation)
    plan = plan_of(design, simulation, progress)
    return RUNTIMES[simulation.transport](plan)


def run_simulated(plan: Plan) -> Trace:
    """Runs a plan in the simulator."""
    return run_cluster(Cluster(plan))


def run_cluster(cluster: Cluster) -> Trace:
    """Runs a simulated cluster to its end."""
    plan = cluster.plan
    recording = cluster.run()
    return recording.trace(
        replace(
            declared(plan),
            coverage=coverage(recording.processes),
            bounds={
                **plan.design.bounds,
                **({} if plan.schedule.delays else cluster.network.bounds()),
            },
            broken_assumptions=broken_assumptions(plan, cluster.nemesis),
        )
    )


def run_over_tcp(plan: Plan) -> Trace:
    """Runs a plan as real processes.

    No delay bound is declared, because the machine adds to the model's delays.
    """
    from reference_impls.runtime.tcp.run import run_processes

    trace, nemesis = run_processes(plan)
    run = replace(
        declared(plan),
        clocks=trace.run.clocks,
        coverage=trace.run.coverage,
        broken_assumptions=broken_assumptions(plan, nemesis),
    )
    return replace(trace, run=run)


RUNTIMES: Mapping[str, Callable[[Plan], Trace]] = {"sim": run_simulated, "tcp": run_over_tcp}
"""The runtimes, by the name of their transport."""


def plan_of(design: Design, simulation: Simulation, progress: Progress | None = None) -> Plan:
    """Resolves the settings and faults of a run.

    A mutant's own choices fill in what the caller left open.

    Raises
    ------
    TracekitError: TK403 and TK406 from `schedule_of`; TK408 for a fault that the transport cannot
        inject.
    """
    bug = design.bugs[simulation.mutant] if simulation.mutant else None
    defaults = {name: setting.default for name, setting in design.settings.items()}
    settings = {**defaults, **(bug.settings if bug else {}), **simulation.settings}
    provoked = bug is not None and simulation.faults is None and bug.faults is not None
    if bug and provoked:
        schedule = Schedule(bug.faults or (), ambushes=bug.ambushes)
    else:
        schedule = schedule_of(
            simulation, possible_faults(simulation.transport, design.tolerated(settings))
        )
        if simulation.faults is None:
            in_turn = design.ambushes[simulation.seed % len(design.ambushes)]
            tolerated = tuple(ambush for ambush in in_turn if ambush.fault in design.tolerates)
            schedule = replace(schedule, ambushes=tolerated)
    _refuse_impossible(simulation.transport, schedule)
    return Plan(design, replace(simulation, settings=settings), bug, schedule, progress)


def possible_faults(transport: str, names: Iterable[str]) -> tuple[str, ...]:
    """Those of the named faults that the transport can inject."""
    return tuple(name for name in names if transport == "sim" or not FAULTS[name].simulated)


def _refuse_impossible(transport: str, schedule: Schedule) -> None:
    possible = possible_faults(transport, FAULTS)
    for name in schedule.kinds:
        if name not in possible:
            raise TracekitError(
                "TK408",
                f"the fault {name} can only be simulated ({FAULTS[name].meaning})",
                at=f"--transport {transport}",
                want=", ".join(possible),
                help="choose other faults with --faults, or use --transport sim",
            )


def declared(plan: Plan) -> Run:
    """The trace's declarations, as far as they are known before the run."""
    design = plan.design
    faults = plan.simulation.faults
    simulation = replace(plan.simulation, faults=faults and tuple(map(redact_path, faults)))
    return Run(
        system=(
            f"{design.name}, reference "
            f"implementation{f', mutant {simulation.mutant}' if plan.bug else ''}"
        ),
        protocol=design.name,
        network=simulation.network,
        seed=simulation.seed,
        command=command(design, simulation, plan.bug),
        n=simulation.nodes,
        f=design.f(simulation.nodes),
        claims=tuple(
            claim for claim in design.claims if claim not in design.not_claimed(simulation.settings)
        ),
        model=design.model,
        channels=design.channels,
        quiescent=design.quiescent,
        other={
            "faults": list(plan.schedule.kinds),
            **({"settings": dict(simulation.settings)} if simulation.settings else {}),
        },
    )


NETWORK_NAMES = {
    "sync": "synchronous",
    "partial-sync": "partially synchronous",
    "async": "asynchronous",
}
WHAT_HAPPENED = {
    "loss": "Messages were lost",
    "duplication": "Messages were duplicated",
    "reordering": "Messages were reordered",
    "partition": "The network was partitioned",
    "one-way-partition": "The network was partitioned in one direction",
    "flapping-partition": "The network was partitioned again and again",
    "crash": "A node crashed",
    "mid-step-crash": "A node crashed in the middle of a step",
    "clock-drift": "Clocks drifted",
    "clock-step": "A clock jumped",
    "slow": "A node was slow",
    "pause": "A node was paused",
    "disk-loss": "A node lost its disk",
    "byzantine": "A node was Byzantine",
    "send-omission": "A node failed to send messages",
    "receive-omission": "A node failed to receive messages",
}


def broken_assumptions(plan: Plan, nemesis: Nemesis) -> tuple[str, ...]:
    """The conditions of the run that the protocol does not claim to tolerate."""
    name = plan.design.name
    f = plan.design.f(plan.simulation.nodes)
    tolerated = plan.tolerates
    faults = [
        WHAT_HAPPENED.get(kind, f"A {kind} fault occurred")
        for kind in nemesis.happened
        if kind not in tolerated
    ]
    broken = [f"{fault}, which {name} does not tolerate." for fault in faults]
    network = plan.simulation.network
    described = f"The network was {NETWORK_NAMES[network]}"
    if plan.simulation.transport != "sim":
        network = "async"
        described = "The network of real processes has no bound on delays"
    if network not in plan.design.networks:
        needed = " or ".join(NETWORK_NAMES[one] for one in plan.design.networks)
        broken.append(f"{described}; {name} needs a {needed} one.")
    if "crash" in tolerated and nemesis.most_down > max(f, 1):
        broken.append(
            f"{nemesis.most_down} of {plan.simulation.nodes} nodes were down at one time; "
            f"{name} tolerates {f}."
        )
    return tuple(broken)
