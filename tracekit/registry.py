"""Finds checks, formats and exports by looking into their packages: a new one is a new file and no edit elsewhere.

Other packages add checks and formats through entry points (docs/plugins.md).
"""

from __future__ import annotations

import importlib
import inspect
import pkgutil
import re
from collections.abc import Callable, Iterable, Mapping, Set
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from functools import cache, partial
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING

from tracekit.errors import TracekitError, nearest
from tracekit.immutable import immutable_value
from tracekit.pages import Page, page_names, pages
from tracekit.plugins import installed, named

if TYPE_CHECKING:
    from tracekit.execution import Execution, Options
    from tracekit.order.happens_before import Rows
    from tracekit.results import CheckResult
    from tracekit.trace.trace import Trace

    CheckFunction = Callable[[Execution, Options], CheckResult]


@dataclass(frozen=True)
class Check:
    """A property that can be decided of an execution.

    Attributes
    ----------
    name: ``family.property``.
    run: the function that decides it. What it means stands in ``tracekit/pages/FAMILY.md``.
    applies: whether any of the property's events occur; where not, the check is not-applicable and does not run.
    columns: recorded columns without which the check cannot decide; where one is missing, it is unknown and says so.
    measured: without claims or `--check`, the check is shown but does not decide.
    declared: makes a measured check required, where the run declared the bound or guarantee that it judges.
    search: NP-hard; it runs only where it is required, within the budget.
    asked: for checks of something that the caller says (``--never EXPR``): whether he did; then they are required, and
        else they do not run.
    """

    name: str
    run: CheckFunction
    applies: Callable[[Execution], bool]
    columns: tuple[str, ...] = ()
    measured: bool = False
    declared: Callable[[Execution], bool] = field(default=lambda execution: False)
    search: bool = False
    asked: Callable[[Options], bool] | None = None

    @property
    def family(self) -> str:
        """``raft`` of ``raft.log-matching``."""
        return self.name.partition(".")[0]

    @property
    def summary(self) -> str:
        """The rule in one sentence."""
        return self._page.summary

    @property
    def page(self) -> Mapping[str, str]:
        """The parts of the page by heading (`tracekit.pages.HEADINGS`)."""
        return self._page.parts

    @property
    def reference(self) -> str:
        """The paper that the check follows, shortened for a line of output: the first sentence of that part."""
        text = " ".join(self.page.get("Reference", "").split())
        return re.split(r"(?<!et al)\. ", text)[0].rstrip(".")

    @property
    def _page(self) -> Page:
        return pages(self.family).get(self.name) or Page((inspect.getdoc(self.run) or "").partition("\n")[0], {})


_CHECKS: dict[str, Check] = {}


def check(
    name: str,
    *,
    applies: Callable[[Execution], bool],
    columns: tuple[str, ...] = (),
    measured: bool = False,
    declared: Callable[[Execution], bool] = lambda execution: False,
    search: bool = False,
    asked: Callable[[Options], bool] | None = None,
) -> Callable[[CheckFunction], CheckFunction]:
    """Registers a function as a check; see `Check` for the parameters."""

    def register(function: CheckFunction) -> CheckFunction:
        _CHECKS[name] = Check(name, function, applies, columns, measured, declared, search, asked)
        return function

    return register


def checks() -> Mapping[str, Check]:
    """Every check by name, in order of name. This imports all of them: see `check_names` and `checks_about`."""
    return _checks_outside(())


def checks_about(topics: Set[str]) -> Mapping[str, Check]:
    """The checks that may apply to a run with these `Execution.topics`, in order of name. No others are imported."""
    from tracekit.checks import IMPORTED_FOR

    return _checks_outside(tuple(f"tracekit.{name}." for name, some in IMPORTED_FOR.items() if topics.isdisjoint(some)))


def check_names() -> list[str]:
    """The names of all checks, in order, without importing ours: each of these has a page."""
    return sorted([*page_names(), *_plugged_checks()])


def find_check(name: str) -> Check | None:
    """The check of that name, if there is one. One that has run costs no further import."""
    return _CHECKS.get(name) or checks().get(name)


@cache
def _checks_outside(skipped: tuple[str, ...]) -> Mapping[str, Check]:
    for name in ("tracekit.checks", "tracekit.consistency", "tracekit.isolation.levels"):
        _import_all(name, skipped)
    # Whatever was imported before: an analysis does not depend on earlier ones.
    own = {name: c for name, c in _CHECKS.items() if not f"{c.run.__module__}.".startswith(skipped)}
    return dict(sorted((own | _plugged_checks()).items()))


@cache
def _plugged_checks() -> dict[str, Check]:
    return installed("tracekit.checks", _adopt_check, page_names())


def _adopt_check(name: str, offer: object) -> dict[str, Check]:
    from tracekit.monitors.loading import is_monitor
    from tracekit.monitors.verdicts import as_check

    if not re.fullmatch(r"[\w-]+\.[\w-]+", name):
        raise ValueError(f"a check is named FAMILY.RULE, not {name}")
    return named(name, as_check(name, offer) if is_monitor(offer) else offer, Check)


def monitor_checks(options: Options) -> dict[str, Check]:
    """The caller's own rules and specifications, by name. Raises TracekitError TK331 if one cannot be loaded."""
    if not options.monitors:
        return {}
    from tracekit.monitors.loading import load

    return load(options.monitors)


def select_checks(pattern: str, monitors: Iterable[str] = ()) -> list[str]:
    """The names that a glob means: ``raft.*``; without a dot a whole family: ``raft``. monitors: further names.

    Raises
    ------
    TracekitError: TK301 where nothing matches, with the nearest names.
    """
    names = [*check_names(), *monitors]
    found = [n for n in names if fnmatchcase(n, pattern) or n.partition(".")[0] == pattern]
    if not found:
        near = nearest(pattern, names)
        raise TracekitError(
            "TK301",
            f"no check is named {pattern}",
            at="--check",
            want="a name or a glob: " + (", ".join(near) if near else "raft.*, consistency.linearizable"),
            help="tracekit list checks shows all of them",
        )
    return found


@dataclass(frozen=True)
class Format:
    """A way in which executions are written down; its module has it as ``FORMAT``, or several as ``FORMATS``.

    Attributes
    ----------
    name: as in ``--from``.
    can_read: from a path and the file's first 64 KiB (of its decompressed contents where it is gzip).
    read: every execution in the file, in its order. Raises TracekitError TK2xx for a file that is not of the format;
        single bad rows are set aside.
    example: a line or two as they stand in such a file.
    can_read_folder: whether `read` takes this folder as a whole.
    refines: a more general format that recognises such files too, and gives way.
    fallback: it is recognised only where no other format is.
    """

    name: str
    summary: str
    can_read: Callable[[Path, bytes], bool]
    read: Callable[[Path], list[Trace]]
    example: str = ""
    can_read_folder: Callable[[Path], bool] = lambda folder: False
    refines: str = ""
    fallback: bool = False


@cache
def formats() -> Mapping[str, Format]:
    """Every foreign format by name, in order of name."""
    modules = _import_all("tracekit.formats")
    found: list[Format] = [module.FORMAT for module in modules if hasattr(module, "FORMAT")]
    found += [format for module in modules for format in getattr(module, "FORMATS", ())]
    found += installed("tracekit.formats", partial(named, kind=Format), {"parquet", *(f.name for f in found)}).values()
    return {f.name: f for f in sorted(found, key=lambda f: f.name)}


@immutable_value
class Export:
    """A way in which a trace can be written; its module in ``exports`` has it as ``EXPORT``.

    Attributes
    ----------
    name: as in ``--to``; where a format of the same name is read, it reads what was written.
    endings: of file names that mean it: ``.csv``.
    write: writes the trace to the path, and returns what it could not write, a phrase each. Raises TracekitError TK1xx.
    window: of a diagram: as `write`, but only the events at the given rows.
    next_step: what to do with the file, whose name goes into the braces.
    """

    name: str
    summary: str
    endings: tuple[str, ...]
    write: Callable[[Trace, Path], tuple[str, ...]]
    window: Callable[[Trace, Path, Rows], tuple[str, ...]] | None = None
    next_step: str = "tracekit analyze {}"


@cache
def exports() -> Mapping[str, Export]:
    """Every way to write a trace by name, in order of name."""
    modules = _import_all("tracekit.exports")
    found: list[Export] = [module.EXPORT for module in modules if hasattr(module, "EXPORT")]
    return {e.name: e for e in sorted(found, key=lambda e: e.name)}


def _import_all(name: str, skipped: tuple[str, ...] = ()) -> list[ModuleType]:
    """A module and all below it, but for those whose name and a dot begin with one of `skipped`."""
    if f"{name}.".startswith(skipped):
        return []
    module = importlib.import_module(name)
    below = pkgutil.iter_modules(getattr(module, "__path__", []), f"{name}.")
    return [module, *(found for info in below for found in _import_all(info.name, skipped))]
