"""Finds checks and exports by scanning their packages.

Other packages add checks and formats through entry points (docs/reference/plugins.md).
"""

import importlib
import pkgutil
import re
from collections.abc import Iterable, Mapping, Set
from functools import cache
from types import ModuleType

from tracekit.base.pages import page_names
from tracekit.base.plugins import installed, named
from tracekit.checks import IMPORTED_FOR
from tracekit.checks.rules.check import REGISTERED, Check
from tracekit.errors import TracekitError, nearest
from tracekit.execution import Options
from tracekit.exports.export import Export
from tracekit.history.models.choice import MODELS, models
from tracekit.inputs.read.format import Format
from tracekit.inputs.recognize.catalog import formats, plugged_formats
from tracekit.trace.run import PROGRESS, names_check
lazy from tracekit.monitors.loading import is_monitor, load
lazy from tracekit.monitors.verdicts import as_check

__all__ = [
    "Check", "Format", "check_names", "checks", "checks_about", "exports", "find_check", "formats",
    "monitor_checks", "select_checks",
]  # fmt: skip

IMPORTED_ON_USE = {
    "tracekit.checks.rules",
    "tracekit.checks.isolation",
    "tracekit.checks.durability",
    "tracekit.checks.consistency.causal",
    "tracekit.checks.consistency.missing_keys",
    "tracekit.checks.consistency.convergence.disagreement",
    "tracekit.checks.consistency.convergence.members",
    "tracekit.checks.consistency.convergence.printed_values",
    "tracekit.checks.consistency.convergence.states",
    "tracekit.checks.consistency.reads_from",
    "tracekit.checks.consistency.sessions",
    "tracekit.checks.consistency.linearizability.containers",
    "tracekit.checks.consistency.linearizability.repeated",
    "tracekit.checks.consistency.linearizability.orderings",
    "tracekit.checks.offsets",
}
"""The packages and modules that are not scanned for checks. Most runs need few of them."""


def checks() -> Mapping[str, Check]:
    """Every check by name, in order of name.

    This imports all of them: see `check_names` and `checks_about`.
    """
    return _checks_outside(frozenset())


def checks_about(topics: Set[str]) -> Mapping[str, Check]:
    """The checks that may apply to a run with these `Execution.topics`, in order of name.

    No others are imported.
    """
    unrelated = frozenset(
        module
        for module, needed in _topics_by_module().items()
        if needed is not None and topics.isdisjoint(needed)
    )
    return _checks_outside(unrelated)


def check_names() -> list[str]:
    """The names of all checks, sorted.

    Built-in checks are not imported for this: their pages list them.
    """
    return sorted([*_sort_once(page_names()), *_plugged_checks()])


@cache
def _sort_once(names: frozenset[str]) -> tuple[str, ...]:
    return tuple(sorted(names))


def find_check(name: str) -> Check | None:
    """The check with this name, or None. Finding one that has already run imports nothing."""
    return REGISTERED.get(name) or checks().get(name)


@cache
def _topics_by_module() -> dict[str, tuple[str, ...] | None]:
    """`IMPORTED_FOR` by full module name, along with the families that it does not list."""
    package = importlib.import_module("tracekit.checks")
    families = {
        family.name: (family.name,)
        for family in pkgutil.iter_modules(package.__path__)
        if f"tracekit.checks.{family.name}" not in IMPORTED_ON_USE
    }
    return {f"tracekit.checks.{name}": topics for name, topics in (families | IMPORTED_FOR).items()}


@cache
def _checks_outside(unrelated: frozenset[str]) -> Mapping[str, Check]:
    for module in _topics_by_module():
        if module not in unrelated:
            _import_all(module, unrelated | IMPORTED_ON_USE)
    # Leave out unrelated checks even if they were imported, so that an analysis does not depend on
    # earlier ones.
    own = {name: c for name, c in REGISTERED.items() if _listed_module(c) not in unrelated}
    return dict(sorted((own | _plugged_checks()).items()))


def _listed_module(check: Check) -> str:
    """The innermost module of `_topics_by_module` that contains a check, or an empty string."""
    module = check.run.__module__
    while module and module not in _topics_by_module():
        module = module.rpartition(".")[0]
    return module


@cache
def _plugged_checks() -> dict[str, Check]:
    return installed("tracekit.checks", _adopt_check, page_names())


def _adopt_check(name: str, offer: object) -> dict[str, Check]:
    if not re.fullmatch(r"[\w-]+\.[\w-]+", name):
        raise ValueError(f"a check's name must have the form FAMILY.RULE, not {name}")
    return named(name, as_check(name, offer) if is_monitor(offer) else offer, Check)


def monitor_checks(options: Options) -> dict[str, Check]:
    """The caller's own rules and specifications, by name.

    Raises TracekitError TK331 if one cannot be loaded.
    """
    if not options.monitors:
        return {}
    return load(options.monitors)


def select_checks(pattern: str, monitors: Iterable[str] = ()) -> list[str]:
    """The names of the checks that match a glob like ``raft.*``, or are in a family like ``raft``.

    monitors: more names to choose from.

    Raises
    ------
    TracekitError: TK301 if nothing matches, with the nearest names.
    """
    if pattern == PROGRESS:
        return [PROGRESS]
    names = [*check_names(), *(name for name in monitors if name != PROGRESS)]
    literal_start = re.split(r"[*?[]", pattern)[0]
    matches = [n for n in names if n.startswith(literal_start) and names_check(pattern, n)]
    if not matches:
        near = nearest(pattern, [*names, PROGRESS])
        raise TracekitError(
            "TK301",
            f"no check matches {pattern}",
            at="--check",
            want="a name or a glob, such as consistency.linearizable or raft.*",
            near=near,
            help="tracekit list checks shows all checks",
        )
    return matches


def has_plugins() -> bool:
    """Whether an installed package offers checks, formats or models."""
    return bool(_plugged_checks() or plugged_formats()) or len(models()) > len(MODELS)


@cache
def exports() -> Mapping[str, Export]:
    """Every format that can be written, by name, in order of name."""
    modules = _import_all("tracekit.exports")
    available: list[Export] = [module.EXPORT for module in modules if hasattr(module, "EXPORT")]
    return {e.name: e for e in sorted(available, key=lambda e: e.name)}


def _import_all(name: str, skipped: Set[str] = frozenset()) -> list[ModuleType]:
    """Imports a module and all its submodules, without entering those that are `skipped`."""
    if name in skipped:
        return []
    module = importlib.import_module(name)
    below = pkgutil.iter_modules(getattr(module, "__path__", []), f"{name}.")
    return [module, *(found for info in below for found in _import_all(info.name, skipped))]
