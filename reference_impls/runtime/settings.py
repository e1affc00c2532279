"""Validates a simulation, and builds the command that reproduces it."""

from collections.abc import Collection, Mapping, Sequence

from reference_impls.runtime.network import NETWORKS
from reference_impls.runtime.plan import Bug, Design
from tracekit.base.shell import quoted
from tracekit.errors import TracekitError, nearest
from tracekit.protocols import Simulation


def validate(design: Design, simulation: Simulation) -> None:
    """Rejects a simulation that cannot be run.

    Raises
    ------
    TracekitError: TK401 for too few nodes, TK402 for an unknown network or transport, TK404 for an
        unknown mutant, TK405 for an invalid number of clients or operations, and TK407 for an
        unknown setting or value.
    """
    if simulation.nodes < design.minimum_nodes:
        raise TracekitError(
            "TK401",
            f"{design.name} cannot run on {simulation.nodes} nodes",
            at="--nodes",
            found=str(simulation.nodes),
            want=f"{design.minimum_nodes} or more",
        )

    if design.is_own and simulation.transport == "tcp":
        raise TracekitError(
            "TK402",
            "your own protocol runs only in the simulator",
            at="--transport",
            help="leave it out; for safety, real nodes accept only the reference protocols' messages",
        )
    require_known("TK402", "network", simulation.network, NETWORKS, "--network")
    require_known(
        "TK402",
        f"transport of {design.name}",
        simulation.transport,
        design.transports,
        "--transport",
    )
    if simulation.mutant is not None:
        require_known(
            "TK404", f"mutant of {design.name}", simulation.mutant, design.bugs, "--mutant"
        )
    if simulation.clients < 1 or simulation.operations < 0:
        raise TracekitError(
            "TK405",
            "invalid workload",
            at="--clients, --operations",
            found=f"{simulation.clients} clients, {simulation.operations} operations",
            want="at least 1 client, and 0 or more operations",
        )

    for name, value in simulation.settings.items():
        require_known("TK407", f"setting of {design.name}", name, design.settings, "settings")
        require_known("TK407", f"value of {name}", value, design.settings[name].values, f"--{name}")


def require_known(code: str, what: str, name: str, known: Collection[str], at: str) -> None:
    """Raises TracekitError with this code and the nearest names, unless the name is known."""
    if name in known:
        return
    near = nearest(name, known)
    raise TracekitError(
        code,
        f"unknown {what}: {name or '(nothing)'}",
        at=at,
        want=", ".join(known) or "no value, because there are none to choose from",
        near=near,
    )


def command(design: Design, simulation: Simulation, bug: Bug | None, *more: str) -> str | None:
    """The command that reproduces the run. Options with their default value are omitted.

    No command can name a class in a notebook.
    """
    if design.is_own and ".py" not in design.name:
        return None
    options: Mapping[str, tuple[object, object]] = {
        "--network": (simulation.network, design.networks[0]),
        "--transport": (simulation.transport, "sim"),
        "--faults": (
            None if simulation.faults is None else ",".join(simulation.faults) or "none",
            None,
        ),
        "--mutant": (simulation.mutant, None),
        "--clients": (simulation.clients, 4),
        "--operations": (simulation.operations, 1000),
    }
    words = [
        "simulate",
        design.name,
        "--nodes",
        str(simulation.nodes),
        "--seed",
        str(simulation.seed),
    ]
    for option, (value, default) in options.items():
        if value != default:
            words += option, str(value)
    for name, setting in design.settings.items():
        default = bug.settings.get(name, setting.default) if bug else setting.default
        if simulation.settings.get(name, default) != default:
            words += f"--{name}", simulation.settings[name]
    return quoted("tracekit", *words, *more, "-o", "run.parquet")


def coverage(processes: Sequence[str]) -> Mapping[str, Mapping[str, bool]]:
    """Declares full coverage, because the simulator records every event of every process."""
    return {process: {"start": True, "end": True} for process in processes}
