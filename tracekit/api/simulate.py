"""`tracekit.simulate`: the command of that name, for Python."""

import os
import re
from collections.abc import Callable, Sequence
from typing import Any

import numpy as np

from tracekit.api import ORIGINS, Duration, Origin, names, parse_seconds, settings_of
from tracekit.api.own_protocols import choose_protocol
from tracekit.api.searches import search_and_save, try_seeds
from tracekit.errors import TracekitError, nearest
from tracekit.protocols import MAX_NODES, Simulation, parse_faults
from tracekit.trace.files import kinds
from tracekit.trace.files.output import require_replaceable
from tracekit.trace.parquet import write_parquet
from tracekit.trace.trace import Trace

CHECK_KEYWORDS = (
    "checks", "check", "expect", "model", "never", "inevitable", "monitors", "per", "rules", "rule",
    "causality", "skew", "budget",
)  # fmt: skip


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
    search: Duration | None = None,
    output: str | os.PathLike[str] | None = None,
    progress: Callable[[int, int], None] | None = None,
    **settings: Any,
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
    search: search for about this long, as in ``"30s"``, and return a shrunk violation, or else a
        run that has the search's verdict. Its ``run.other["search"]`` says what was tried.
    output: also write the trace to this Parquet file, and a search's schedule beside it.
    progress: called with the number of a run's operations that are done, and their total.
    settings: the protocol's own options, such as Raft's ``reads="lease"``, and those
        keywords of `analyze` that say what to check. They also apply when you analyze the result.

    Raises
    ------
    TracekitError: TK320 for an unknown keyword or a wrong number; TK4xx as for the command.
    """
    chosen = choose_protocol(protocol if isinstance(protocol, type) else str(protocol))
    known = [*(simulate.__kwdefaults__ or ()), *chosen.settings, *CHECK_KEYWORDS]
    for name in sorted(settings.keys() - known):
        raise TracekitError(
            "TK320", f"there is no keyword {name}", want=", ".join(known), near=nearest(name, known)
        )
    if output is not None and not os.fspath(output).endswith(".parquet"):
        want = "a name that ends in .parquet"
        raise TracekitError("TK411", "simulate can only write Parquet", at="output=", want=want)
    if output is not None:
        require_replaceable(output, kinds.PARQUET)

    if runs is not None and search is not None:
        raise TracekitError("TK320", "give either runs= or search=")

    keywords: Any = {name: settings.pop(name) for name in CHECK_KEYWORDS if name in settings}
    settings_of(keywords)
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

    def run(keywords: Any, output: str | os.PathLike[str] | None = None) -> Trace:
        if search is not None:
            seconds = parse_seconds(search, "search=")
            return search_and_save(chosen, simulation, seconds, keywords, output).trace
        if runs is None:
            trace = chosen.simulate(simulation, progress)
        else:
            number = _integer(runs, "runs=", 1)
            for seeds in try_seeds(chosen, simulation, number, keywords, progress):
                trace = seeds.trace
        if output is not None:
            write_parquet(trace, output)
        return trace

    try:
        trace = run(keywords, output)
    except TracekitError as error:
        if error.at and error.at.startswith("--"):
            error.at = re.sub(r"--(\w+) ?", r"\1=", error.at)
        raise
    ORIGINS[trace] = Origin(keywords, None if runs is None and search is None else run)
    return trace


def _integer(given: object, at: str, least: int, most: int | None = None) -> int:
    if isinstance(given, int | np.integer) and given >= least and (most is None or given <= most):
        return int(given)
    want = f"an integer from {least} to {most:,}" if most else f"an integer, {least} or more"
    raise TracekitError("TK320", "invalid number", at=at, found=repr(given), want=want)
