"""Turns a protocol's design into what tracekit offers: a description, and functions to run it."""

from functools import partial

from reference_impls.runtime.faults import FAULTS
from reference_impls.runtime.plan import Design
from reference_impls.runtime.reference import simulate
from reference_impls.runtime.schedule_file import EXAMPLE
from tracekit.protocols import Protocol, Search, Searched, Simulation
lazy from reference_impls.search.searching import search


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
        simulate=partial(simulate, design),
        search=partial(_search, design),
        default_nodes=design.default_nodes,
        minimum_nodes=design.minimum_nodes,
        settings=design.settings,
        transports=design.transports,
        schedule_keys={name: fault.needs for name, fault in FAULTS.items()},
        schedule=EXAMPLE,
        simulated_faults=tuple(name for name, fault in FAULTS.items() if fault.simulated),
        networks=design.networks,
    )


def _search(design: Design, simulation: Simulation, request: Search) -> Searched:
    return search(design, simulation, request)
