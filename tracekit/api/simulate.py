"""`tracekit.simulate`: the command of that name, for Python."""

import os
import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from tracekit.analysis.result import RunResult
from tracekit.analysis.whole import analyze
from tracekit.api import names
from tracekit.api.own_protocols import choose_protocol
from tracekit.errors import TracekitError, nearest
from tracekit.protocols import MAX_NODES, Protocol, Simulation, parse_faults
from tracekit.results import Verdict
from tracekit.trace.files import kinds
from tracekit.trace.files.output import require_replaceable
from tracekit.trace.parquet import write_parquet
from tracekit.trace.trace import Trace


def simulate(
    protocol: str | os.PathLike[str] | type,
    *,
    nodes: int | None = None,
    seed: int = 0,
    network: str | None = None,
    transport: str = "sim",
    faults: str | os.PathLike[str] | Sequence[str] | None = None,
    mutant: str | None = None,
    clients: int = Simulation.clients,
    operations: int = Simulation.operations,
    runs: int | None = None,
    output: str | os.PathLike[str] | None = None,
    progress: Callable[[int, int], None] | None = None,
    **settings: str | int,
) -> Trace:
    """Runs a protocol, and returns the trace that ``tracekit simulate`` would write.

    The keywords are the options that ``tracekit simulate PROTOCOL --help`` lists.

    Parameters
    ----------
    protocol: a reference protocol's name, or your own protocol as a class or ``FILE.py[:CLASS]``.
    nodes, network: by default, the protocol's usual ones.
    faults: their names, ``"none"``, or the path of a schedule. By default, the seed picks some of
        those that the protocol tolerates.
    mutant: the name of a deliberate bug.
    runs: try up to this many consecutive seeds, and return the first run that does not hold, or
        else the last one.
    output: also write the trace to this Parquet file.
    progress: called with the number of a run's operations that are done, and their total.
    settings: the protocol's own options, such as Raft's ``reads="lease"``.

    Raises
    ------
    TracekitError: TK320 for an unknown keyword or a wrong number; TK4xx as for the command.
    """
    chosen = choose_protocol(protocol if isinstance(protocol, type) else str(protocol))
    known = [*(simulate.__kwdefaults__ or ()), *chosen.settings]
    for name in sorted(settings.keys() - known):
        raise TracekitError(
            "TK320", f"there is no keyword {name}", want=", ".join(known), near=nearest(name, known)
        )
    if output is not None and not os.fspath(output).endswith(".parquet"):
        want = "a name that ends in .parquet"
        raise TracekitError("TK411", "simulate can only write Parquet", at="output=", want=want)
    if output is not None:
        require_replaceable(output, kinds.PARQUET)

    simulation = Simulation(
        nodes=chosen.default_nodes if nodes is None else _integer(nodes, "nodes=", 1, MAX_NODES),
        seed=_integer(seed, "seed=", 0),
        network=network or chosen.networks[0],
        transport=transport,
        faults=None if faults is None else parse_faults(",".join(names(faults))),
        mutant=mutant,
        clients=_integer(clients, "clients=", 0),
        operations=_integer(operations, "operations=", 0),
        settings={name: str(value) for name, value in settings.items()},
    )
    try:
        if runs is None:
            trace = chosen.simulate(simulation, progress)
        else:
            for search in try_seeds(chosen, simulation, _integer(runs, "runs=", 1), progress):
                trace = search.trace
    except TracekitError as error:
        if error.at and error.at.startswith("--"):
            error.at = re.sub(r"--(\w+) ?", r"\1=", error.at)
        raise
    if output is not None:
        write_parquet(trace, output)
    return trace


class Search(NamedTuple):
    """The run that a search of seeds has settled on, and how many runs and events it took."""

    trace: Trace
    result: RunResult
    runs: int
    events: int


def try_seeds(
    protocol: Protocol,
    simulation: Simulation,
    runs: int,
    progress: Callable[[int, int], None] | None = None,
) -> Iterator[Search]:
    """Yields the state after each of consecutive seeds, up to the first run that does not hold.

    Under faults, a user's protocol may never reach what it claims. The search for a violation then
    goes on, but it ends on that undecided run unless it finds one.
    """
    events = 0
    undecided = None
    for done, seed in enumerate(range(simulation.seed, simulation.seed + runs), 1):
        trace = protocol.simulate(replace(simulation, seed=seed), progress)
        result = analyze(trace)
        events += len(trace)
        if result.verdict is Verdict.UNKNOWN and trace.run.marks.is_own_protocol:
            undecided = undecided or (trace, result)
        elif result.exit_code:
            yield Search(trace, result, done, events)
            return
        yield Search(*(undecided or (trace, result)), done, events)


def _integer(given: object, at: str, least: int, most: int | None = None) -> int:
    if isinstance(given, int | np.integer) and given >= least and (most is None or given <= most):
        return int(given)
    want = f"an integer from {least} to {most:,}" if most else f"an integer, {least} or more"
    raise TracekitError("TK320", "invalid number", at=at, found=repr(given), want=want)
