"""The protocols of this package by name, as offered through the ``tracekit.protocols`` entry point.

A protocol is a package under `protocols` whose `protocol` module defines ``DESIGN``.
"""

import importlib
import pkgutil
from functools import cache

import reference_impls.protocols
from reference_impls.offer import protocol_of
from reference_impls.runtime.plan import Design
from tracekit.protocols import Protocol


@cache
def designs() -> dict[str, Design]:
    """The design of every reference protocol, by name."""
    by_name: dict[str, Design] = {}
    for info in pkgutil.iter_modules(reference_impls.protocols.__path__):
        if info.ispkg:
            module = importlib.import_module(f"reference_impls.protocols.{info.name}.protocol")
            by_name[module.DESIGN.name] = module.DESIGN
    return by_name


@cache
def protocols() -> dict[str, Protocol]:
    """Every reference protocol by name, in the form that tracekit uses."""
    return {name: protocol_of(design) for name, design in designs().items()}
