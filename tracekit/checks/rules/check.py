"""What a check is, and the decorator that registers one."""

import inspect
import re
from collections.abc import Callable, Mapping
from dataclasses import field

from tracekit.base.immutable import public_value
from tracekit.base.pages import Page, pages
from tracekit.execution import Execution, Options
from tracekit.results import CheckResult

CheckFunction = Callable[[Execution, Options], CheckResult]


@public_value
class Check:
    """A property that can be decided for an execution.

    Attributes
    ----------
    name: ``family.property``.
    run: the function that decides it. ``docs/reference/checks/FAMILY.md`` explains what it means.
    applies: whether the run has any of the property's events. If not, the check is not applicable
        and does not run.
    columns: the columns that the check cannot do without. If one is missing, the verdict is unknown
        and says so.
    measured: the check is shown but does not affect the outcome, unless a claim or `--check` names
        it.
    declared: whether the run declares the bound or guarantee that a measured check judges, which
        makes it required.
    search: the check is NP-hard, so it runs only if it is required, and within the budget.
    asked: for a check of something that the user supplies (``--never EXPR``), whether it was
        supplied. The check is required if so, and does not run otherwise.
    why_not: says why the check has nothing to examine, for a user who asked for it by name. It may
        return an empty string, which leaves the usual sentence.
    only_measures: whether the check has no verdict in a run, because the bound that it judges is
        not declared.
    on_request: most systems break the rule by design, so it runs only if it is required, or with
        ``--all``.
    superseded: whether a more specific check covers the run. This one then runs only if it is named,
        expected or claimed.
    """

    name: str
    run: CheckFunction
    applies: Callable[[Execution], bool]
    columns: tuple[str, ...] = ()
    measured: bool = False
    declared: Callable[[Execution], bool] = field(default=lambda execution: False)
    search: bool = False
    asked: Callable[[Options], bool] | None = None
    why_not: Callable[[Execution], str] | None = field(default=None, kw_only=True)
    only_measures: Callable[[Execution], bool] = field(
        default=lambda execution: False, kw_only=True
    )
    on_request: bool = field(default=False, kw_only=True)
    superseded: Callable[[Execution], bool] = field(default=lambda execution: False, kw_only=True)

    @property
    def family(self) -> str:
        """The first part of the name: ``raft`` for ``raft.log-matching``."""
        return self.name.partition(".")[0]

    @property
    def summary(self) -> str:
        """The rule in one sentence."""
        return self._page.summary

    @property
    def page(self) -> Mapping[str, str]:
        """The parts of the page by heading (`tracekit.base.pages.HEADINGS`)."""
        return self._page.parts

    @property
    def reference(self) -> str:
        """The paper that the check follows.

        This is the first sentence of its page's Reference, which fits on a line.
        """
        text = " ".join(self.page.get("Reference", "").split())
        return re.split(r"(?<!et al)\. ", text)[0].rstrip(".")

    @property
    def _page(self) -> Page:
        return pages(self.family).get(self.name) or Page(
            (inspect.getdoc(self.run) or "").partition("\n")[0], {}
        )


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
    why_not: Callable[[Execution], str] | None = None,
    only_measures: Callable[[Execution], bool] = lambda execution: False,
    on_request: bool = False,
    superseded: Callable[[Execution], bool] = lambda execution: False,
) -> Callable[[CheckFunction], CheckFunction]:
    """Registers a function as a check; see `Check` for the parameters."""

    def register(function: CheckFunction) -> CheckFunction:
        REGISTERED[name] = Check(
            name=name,
            run=function,
            applies=applies,
            columns=columns,
            measured=measured,
            declared=declared,
            search=search,
            asked=asked,
            why_not=why_not,
            only_measures=only_measures,
            on_request=on_request,
            superseded=superseded,
        )
        return function

    return register
