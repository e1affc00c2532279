"""Systems that can be recorded.

Each module of this package has a `SYSTEM`, and becomes ``tracekit record NAME``.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from tracekit.record.clients import Target
from tracekit.record.workloads import WORKLOADS, Workload

if TYPE_CHECKING:
    from tracekit.record.cluster import Cluster


@dataclass(frozen=True)
class Option:
    """A system-specific option, which clients read from `Target.options`.

    The first choice is the default.
    """

    name: str
    choices: tuple[str, ...]
    help: str


@dataclass(frozen=True)
class System:
    """How to talk to a system, and how to start it.

    Attributes
    ----------
    connect: creates a client (`tracekit.record.clients`). It changes no data, so if it raises, the
        call has failed.
    cluster: creates a cluster of the given size. None if tracekit cannot start the system.
    workloads: the workloads by name. The first is the default.
    library: the module from the `record` extra that clients need.
    """

    name: str
    summary: str
    connect: Callable[[Target], Any]
    cluster: Callable[[int], Cluster] | None = None
    options: tuple[Option, ...] = ()
    workloads: Mapping[str, Workload] = field(default_factory=lambda: WORKLOADS)
    library: str | None = None
