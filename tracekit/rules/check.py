"""What a check is, and the decorator that registers one."""

from __future__ import annotations

import inspect
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from tracekit.execution import Execution, Options
from tracekit.pages import Page, pages
from tracekit.results import CheckResult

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


REGISTERED: dict[str, Check] = {}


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
        REGISTERED[name] = Check(name, function, applies, columns, measured, declared, search, asked)
        return function

    return register
