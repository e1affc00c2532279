"""What every class of a user declares, and how such a class becomes a protocol for tracekit."""

import inspect
from collections.abc import MutableMapping, MutableSequence, MutableSet, Sequence
from copy import deepcopy
from dataclasses import replace
from difflib import get_close_matches

from reference_impls.offer import protocol_of
from reference_impls.runtime.faults import FAULTS
from reference_impls.runtime.plan import Design
from reference_impls.runtime.settings import require_known
from reference_impls.runtime.watch import CHECK, Invariant
from tracekit.errors import TracekitError
from tracekit.protocols import Protocol, parse_faults

DECLARATIONS = ("claims", "tolerates", "fifo", "invariant", "claims_progress")
OURS = "reference_impls."
NEAR = 0.75
"""How alike two names must be for one to count as a slip."""


class Declared:
    """The declarations that all the public classes share."""

    claims: str | Sequence[str] = ()
    tolerates: str | Sequence[str] = ("reordering", "slow", "pause", "clock-drift", "clock-step")
    fifo = False
    claims_progress = True
    invariant: Invariant | None = None

    @classmethod
    def _design(cls) -> Design:
        """Returns the nodes, the workload and the settings that this kind of class runs with."""
        raise NotImplementedError

    @classmethod
    def _as_tracekit_protocol(cls, name: str, claims: tuple[str, ...]) -> Protocol:
        """tracekit looks for this method, since it does not import this package."""
        cls._refuse_near_misses()
        invariant = cls._find_invariant()
        faults = cls.tolerates
        tolerated = parse_faults(faults if isinstance(faults, str) else ",".join(faults))
        for fault in tolerated:
            require_known("TK403", "fault", fault, FAULTS, f"{cls.__name__}.tolerates")
        design = cls._design()
        design = replace(
            design,
            name=name,
            summary=f"Run {cls.__name__} in the simulator",
            claims=(*claims, CHECK) if invariant and CHECK not in claims else claims,
            bugs={},
            tolerates=tolerated,
            channels={**design.channels, "fifo": cls.fifo},
            transports=("sim",),
            invariant=invariant,
            claims_progress=cls.claims_progress,
            is_own=True,
        )
        return protocol_of(design)

    def _copy_class_state(self) -> None:
        """With ``data = {}`` in the class, all replicas would share one store, and always agree."""
        for name in dir(type(self)):
            value = getattr(type(self), name, None)
            is_mutable = isinstance(value, MutableMapping | MutableSequence | MutableSet)
            if is_mutable and not name.startswith("__") and name not in vars(self):
                setattr(self, name, deepcopy(value))

    @classmethod
    def _refuse_near_misses(cls) -> None:
        """With ``tolerate = "crash"``, a broken protocol would pass under the default faults."""
        written = (vars(base) for base in cls.__mro__ if not base.__module__.startswith(OURS))
        for members in written:
            unset = [name for name in DECLARATIONS if name not in members]
            for name in members:
                near = get_close_matches(name.lower(), unset, 1, NEAR)
                if not near or name.startswith("_") or name in DECLARATIONS or _is_used(cls, name):
                    continue
                raise TracekitError(
                    "TK412",
                    f"{cls.__name__}.{name} has no effect",
                    near=near,
                    help="correct its name, or start it with an underscore if it is your own",
                )

    @classmethod
    def _find_invariant(cls) -> Invariant | None:
        invariant = cls.invariant
        if invariant is None:
            return None
        try:
            parameters = inspect.signature(invariant).bind([]).arguments
        except TypeError:
            parameters = {"self": None}
        if "self" in parameters:
            raise TracekitError(
                "TK412",
                f"{cls.__name__}.invariant must take the list of nodes, and nothing else",
                want="@staticmethod above def invariant(nodes)",
            )
        return invariant


def _is_used(cls: type, name: str) -> bool:
    """Whether a method of a class mentions a name."""
    members = (inspect.unwrap(one) for base in cls.__mro__ for one in vars(base).values())
    return any(name in one.__code__.co_names for one in members if inspect.isfunction(one))
