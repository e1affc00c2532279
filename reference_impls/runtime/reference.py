"""Runs a protocol's design as a user asks, and declares in the trace what kind of run it was."""

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from reference_impls.runtime.cluster import Cluster
from reference_impls.runtime.faults import FAULTS, Nemesis
from reference_impls.runtime.mistakes import run_guarded
from reference_impls.runtime.network import SECOND
from reference_impls.runtime.plan import Design, Plan, Progress
from reference_impls.runtime.schedule import Schedule, Scripted, draw_faults, unknown_fault
from reference_impls.runtime.schedule_file import read_schedule
from reference_impls.runtime.settings import command, coverage, validate
from reference_impls.runtime.story import tell_faults
from reference_impls.runtime.watch import CHECK
from tracekit.base.redaction import redact_path
from tracekit.errors import TracekitError
from tracekit.inputs.find.samples import find_schedule
from tracekit.protocols import STORY, UNSTRUCK, Simulation
from tracekit.trace.provenance.marks import INVARIANT_STEPS, OWN_PROTOCOL
from tracekit.trace.run import PROGRESS, Run
from tracekit.trace.trace import Trace

NEMESIS = "nemesis"
"""The name for the default, which draws faults from the seed."""
NO_FAULT_STRUCK = "no fault struck, so the run says nothing about faults"


def simulate(design: Design, simulation: Simulation, progress: Progress | None = None) -> Trace:
    """Runs the protocol with its workload.

    Raises
    ------
    TracekitError: TK401 to TK408 (see `validate` and `plan_of`), over TCP TK409 and TK410 (see
        `run_processes`), and TK413 and TK414 for a user's mistakes.
    """
    simulation = with_saved_settings(design, simulation)
    validate(design, simulation)
    plan = plan_of(design, simulation, progress)
    return RUNTIMES[simulation.transport](plan)


def with_saved_settings(design: Design, simulation: Simulation) -> Simulation:
    """Fills in what a schedule says about its run, where the user has left the defaults."""
    path = _find_file(simulation)
    if path is None:
        return simulation
    saved = read_schedule(path)[1]
    settings = {name: str(value) for name, value in saved.pop("settings", {}).items()}
    default = Simulation(design.default_nodes, network=design.networks[0])
    unset = {
        name: value
        for name, value in saved.items()
        if getattr(simulation, name) == getattr(default, name)
    }
    return replace(simulation, **unset, settings={**settings, **simulation.settings})


def run_simulated(plan: Plan) -> Trace:
    """Runs a plan in the simulator."""
    cluster = _run(Cluster(plan))
    if plan.schedule.is_named and cluster.early_end_ns is not None:
        # A fault that comes after the last operation tests little, so start over with earlier ones.
        hurried = Cluster(plan)
        hurried.nemesis.pace = min(plan.fault_pace, max(cluster.early_end_ns / SECOND, 0.01))
        cluster = _run(hurried)
    return trace_of(cluster)


def _run(cluster: Cluster) -> Cluster:
    if cluster.plan.design.is_own:
        run_guarded(cluster)
    else:
        cluster.run()
    return cluster


def trace_of(cluster: Cluster) -> Trace:
    """Returns the trace of a simulated cluster that has run."""
    plan = cluster.plan
    recording = cluster.simulator.recording
    run = declared(plan)
    has_delays = any(FAULTS[kind].delays for kind in cluster.nemesis.happened)
    network_bounds = {} if plan.schedule.delays or has_delays else cluster.network.bounds()
    run = replace(
        run,
        coverage=coverage(recording.processes),
        bounds={**plan.design.bounds, **network_bounds},
        broken_assumptions=broken_assumptions(plan, cluster.nemesis),
        other={**run.other, **_describe_faults(cluster)},
    )
    if cluster.pace and recording.has_messages:
        # In a short run, a node may never have done what the others did. That is no gap in its log.
        whole = {name: {**ends, "all": True} for name, ends in run.coverage.items()}
        run = replace(run, coverage=whole)
    if plan.design.is_timed:
        simulator = cluster.simulator
        only_ticks = cluster.pace is not None and simulator.only_ticks(cluster.pace.calm_ns // 2)
        run = replace(run, quiescent=simulator.is_idle() or only_ticks)
    if plan.schedule.script and not cluster.nemesis.happened and not cluster.watch.is_violated:
        run = replace(run, unread=(NO_FAULT_STRUCK,) if cluster.nemesis.owed else ())
    try:
        return recording.trace(_with_watched(run, cluster))
    except TracekitError as error:
        if error.code == "TK104":  # The rows become columns only at the end.
            error.help = "give this field the same type in every call of self.record"
        raise


def _describe_faults(cluster: Cluster) -> dict[str, Any]:
    """Tells a short run's faults, and lists those that were asked for in vain."""
    facts: dict[str, Any] = {}
    if cluster.pace and cluster.simulator.recording.has_messages:
        facts[STORY] = tell_faults(cluster.plan.byzantine, list_struck(cluster))
    owed = cluster.nemesis.owed
    schedule = cluster.plan.schedule
    unstruck = [name for name in schedule.names if name in owed]
    unstruck += [entry.fault for entry in schedule.script if entry.step in owed]
    if unstruck and not cluster.watch.is_violated:
        facts[UNSTRUCK] = unstruck
    return facts


def list_struck(cluster: Cluster) -> list[Scripted]:
    """Returns the single faults that have had their turn, in order of time."""
    script = cluster.plan.schedule.script
    timed = [one for one in script if not one.after and one.step not in cluster.nemesis.owed]
    if cluster.pace:
        timed = [one for one in timed if one.at_ns < cluster.pace.faults_ns]
    return sorted([*timed, *cluster.anchors.struck], key=lambda entry: entry.at_ns)


def _with_watched(run: Run, cluster: Cluster) -> Run:
    """Adds the claims about the invariant and about progress."""
    watch = cluster.watch
    claims = run.claims or ()
    if watch.invariant:
        run = replace(run, other={**run.other, INVARIANT_STEPS: watch.steps})
    if watch.is_violated:  # The run was stopped, so it is neither idle nor stuck.
        safety = tuple(claim for claim in claims if claim not in (PROGRESS, CHECK))
        return replace(run, claims=(*safety, CHECK), quiescent=None)
    pace = cluster.pace
    if pace is None or not pace.claims_progress or PROGRESS in claims:
        return run
    return run if cluster.mood.has_left_work else replace(run, claims=(*claims, PROGRESS))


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


def schedule_of(simulation: Simulation, tolerated: Collection[str]) -> Schedule:
    """The requested faults of a run. By default, some of the tolerated ones are drawn.

    Raises
    ------
    TracekitError: TK403 for an unknown fault; TK406 for a file that is not a schedule.
    """
    asked = simulation.faults
    if asked is None or asked == (NEMESIS,):
        return Schedule(draw_faults(simulation.seed, tolerated))
    if path := _find_file(simulation):
        return read_schedule(path)[0]
    for name in asked:
        if name not in FAULTS:
            raise unknown_fault(name, "--faults")
    return Schedule(tuple(dict.fromkeys(asked)), is_named=True)


def _find_file(simulation: Simulation) -> Path | None:
    asked = simulation.faults or ()
    is_file = len(asked) == 1 and asked[0].endswith(".toml")
    return find_schedule(Path(asked[0])) if is_file else None


def possible_faults(transport: str, names: Iterable[str]) -> tuple[str, ...]:
    """Those of the named faults that the transport can inject."""
    return tuple(name for name in names if transport == "sim" or not FAULTS[name].simulated)


def _refuse_impossible(transport: str, schedule: Schedule) -> None:
    if transport != "sim" and (schedule.pace or any(entry.after for entry in schedule.script)):
        raise TracekitError(
            "TK408",
            "a schedule with [run] or `after` can only be simulated",
            at=f"--transport {transport}",
            help="use --transport sim",
        )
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
    design = replace(plan.design, name=redact_path(plan.design.name))
    faults = plan.simulation.faults
    simulation = replace(plan.simulation, faults=faults and tuple(map(redact_path, faults)))
    mutant = f", mutant {simulation.mutant}" if plan.bug else ""
    run = Run(
        system=design.name if design.is_own else f"{design.name}, reference implementation{mutant}",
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
    return run.with_mark(OWN_PROTOCOL) if design.is_own else run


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
    "drop-messages": "Messages were lost",
    "hold-messages": "Messages were held back",
}


def broken_assumptions(plan: Plan, nemesis: Nemesis) -> tuple[str, ...]:
    """The conditions of the run that the protocol does not claim to tolerate."""
    name = redact_path(plan.design.name)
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
