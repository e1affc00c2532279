"""What every class of a user declares, and how such a class becomes a protocol for tracekit."""

from collections.abc import MutableMapping, MutableSequence, MutableSet, Sequence
from copy import deepcopy
from dataclasses import replace
from functools import partial

from reference_impls.own.mistakes import run_guarded
from reference_impls.own.workloads import Timed
from reference_impls.runtime.cluster import Cluster
from reference_impls.runtime.faults import FAULTS
from reference_impls.runtime.plan import Design, Progress
from reference_impls.runtime.reference import plan_of, protocol_of
from reference_impls.runtime.settings import command, require_known, validate
from tracekit.base.redaction import redact_path
from tracekit.errors import TracekitError
from tracekit.protocols import Protocol, Simulation, parse_faults
from tracekit.trace.provenance.marks import OWN_PROTOCOL
from tracekit.trace.trace import Trace


class Declared:
    """The declarations that all the public classes share."""

    claims: str | Sequence[str] = ()
    tolerates: str | Sequence[str] = ("reordering", "slow", "pause", "clock-drift", "clock-step")
    fifo = False

    @classmethod
    def _design(cls) -> Design:
        """Returns the nodes, the workload and the settings that this kind of class runs with."""
        raise NotImplementedError

    @classmethod
    def _as_tracekit_protocol(cls, name: str, claims: tuple[str, ...]) -> Protocol:
        """tracekit looks for this method, since it does not import this package."""
        faults = cls.tolerates
        tolerated = parse_faults(faults if isinstance(faults, str) else ",".join(faults))
        for fault in tolerated:
            require_known("TK403", "fault", fault, FAULTS, f"{cls.__name__}.tolerates")
        design = cls._design()
        design = replace(
            design,
            name=name,
            summary=f"Run {cls.__name__} in the simulator",
            claims=claims,
            bugs={},
            tolerates=tolerated,
            channels={**design.channels, "fifo": cls.fifo},
            transports=("sim",),
        )
        return replace(protocol_of(design), simulate=partial(_simulate, design))

    def _copy_class_state(self) -> None:
        """With ``data = {}`` in the class, all replicas would share one store, and always agree."""
        for name in dir(type(self)):
            value = getattr(type(self), name, None)
            is_mutable = isinstance(value, MutableMapping | MutableSequence | MutableSet)
            if is_mutable and not name.startswith("__") and name not in vars(self):
                setattr(self, name, deepcopy(value))


def _simulate(design: Design, simulation: Simulation, progress: Progress | None) -> Trace:
    if simulation.transport == "tcp":
        raise TracekitError(
            "TK402",
            "your own protocol runs only in the simulator",
            at="--transport",
            help="leave it out; for safety, real nodes accept only the reference protocols' messages",
        )
    validate(design, simulation)
    name = redact_path(design.name)
    cluster = Cluster(plan_of(replace(design, name=name), simulation, progress))
    has_file = ".py" in design.name  # No command can name a class in a notebook.
    again = command(design, simulation, None) if has_file else None
    is_timed = design.workload is Timed
    if is_timed:  # An election may be over before a fault is due at the usual pace.
        cluster.nemesis.pace /= (1, 10, 100)[simulation.seed % 3]

    trace = run_guarded(cluster, again)
    quiescent = cluster.simulator.is_idle() if is_timed else design.quiescent
    stored = trace.run.command if has_file else None
    run = replace(trace.run, system=name, command=stored, quiescent=quiescent)
    return replace(trace, run=run.with_mark(OWN_PROTOCOL))
