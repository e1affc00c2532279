"""What the analysis of one run found.

The JSON form is a contract, ``tracekit.result/1``; its schema ships as
``tracekit/result.schema.json``.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import KW_ONLY, asdict, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

from tracekit.analysis.stall import Outage, Stall, choose_main, choose_shown, without_text
from tracekit.analysis.verdicts.strength import OperationCount, RuleCount, count_rules
from tracekit.base.immutable import immutable_value, public_value
from tracekit.base.statements import without_quote
from tracekit.errors import TracekitError, nearest
from tracekit.execution import Execution
from tracekit.inputs.find.samples import find_sample
from tracekit.results import Cause, CheckResult, Verdict, Violation, codes_json
from tracekit.trace.origins.runner_tests import RunnerTest
from tracekit.trace.provenance.accounts import Account, proposals_of
from tracekit.trace.provenance.guesses import guesses_among
from tracekit.trace.provenance.skip_codes import count_by_code
from tracekit.trace.run import PROGRESS
from tracekit.trace.trace import SetAside
lazy from tracekit.trace.provenance.proposals import Proposal

if TYPE_CHECKING:
    from tracekit.analysis.ids.model import IdSummary
    from tracekit.analysis.summary.model import LogSummary

EXIT_CODES: Mapping[Verdict, int] = {
    Verdict.HOLDS: 0,
    Verdict.VIOLATED: 1,
    Verdict.UNKNOWN: 3,
    Verdict.NOT_APPLICABLE: 3,
}


@immutable_value
class TraceSummary:
    """A summary of the trace that a result is about."""

    _: KW_ONLY
    path: str
    digest: str
    events: int
    processes: tuple[str, ...]
    set_aside: int
    set_aside_counts: Mapping[str, int]
    set_aside_first: tuple[Mapping[str, Any], ...]
    title: str
    accounts: tuple[Account, ...] = ()
    is_drafted_prose: bool = field(default=False, kw_only=True, compare=False)
    """Whether all events were guessed from the sentences of text logs in an unknown format."""
    is_proposed: bool = field(default=False, kw_only=True, compare=False)
    """Whether it was read with a guessed mapping that has not been accepted before."""
    test: RunnerTest | None = field(default=None, kw_only=True)
    """The test that the run comes from, if its log is the output of ``go test``."""

    @property
    def public_path(self) -> str:
        """The path, or a sample's name, since its path tells where tracekit is installed."""
        name = Path(self.path).stem
        return (
            name
            if Path(self.path).is_absolute() and Path(self.path) == find_sample(name)
            else self.path
        )

    @property
    def set_aside_codes(self) -> dict[str, int]:
        """The numbers of `set_aside_counts`, by the stable code of each reason."""
        return count_by_code(self.set_aside_counts)

    def to_json(self) -> dict[str, Any]:
        """The trace's part of the JSON contract."""
        skipped = [SetAside(**entry) for entry in self.set_aside_first]
        return {
            "path": self.public_path,
            "digest": self.digest,
            "events": self.events,
            "processes": list(self.processes),
            "title": self.title,
            "inputs": [account.to_json() for account in self.accounts],
            "set_aside": {
                "count": self.set_aside,
                "reasons": dict(self.set_aside_counts),
                "codes": self.set_aside_codes,
                "first": [{**entry.to_json(), "code": entry.code} for entry in skipped],
            },
        }


@immutable_value
class SplitSummary:
    """How a large run was split for some checks.

    Attributes
    ----------
    cut: the name of the splitter, such as ``by key``, ``in time`` or ``whole``.
    parts, largest: how many parts there were, and the events in the largest one.
    horizon: for windows, how many recent events each part handed on to the next in any case.
    """

    cut: str
    checks: tuple[str, ...]
    parts: int
    largest: int
    horizon: int | None = None

    def to_json(self) -> dict[str, Any]:
        """Its part of the JSON contract."""
        return vars(self) | {"checks": list(self.checks)}


@public_value
class RunResult:
    """The outcome of one analysis of one trace. `tracekit.Result` adds ways to display it."""

    trace: TraceSummary
    checks: tuple[CheckResult, ...]
    rests_on: tuple[str, ...]
    not_checked: tuple[str, ...] = ()
    broken_assumptions: tuple[str, ...] = ()
    seconds: float = 0.0
    tool: str = ""
    command: str = ""
    again: str | None = None
    ladder: str = ""
    """The strongest consistency models that hold and the weakest that fail, in one line."""
    execution: Execution | None = field(default=None, compare=False)
    """The run, for pictures and queries. `tracekit.analyze` keeps it; sweeps over thousands of runs
    do not."""
    notes: tuple[str, ...] = field(default=(), kw_only=True)
    """What was left out beside the run's files: skipped files, and settings whose paths match
    nothing."""
    cuts: tuple[SplitSummary, ...] = field(default=(), kw_only=True)
    """How the run was split into parts. It is empty if the run was analyzed whole."""
    operation_count: OperationCount | None = field(default=None, kw_only=True)
    """How many operations there were, and how many succeeded. None if there are none, or the run
    was split into parts."""
    stall: Stall | None = field(default=None, kw_only=True)
    """Where the run stopped making progress, or seems to. None if nothing suggests that."""
    outages: tuple[Outage, ...] = field(default=(), kw_only=True)
    """When a cluster was down, in order, if the run has the logs of its servers."""
    log_summary: LogSummary | None = field(default=None, kw_only=True, compare=False)
    """What the logs say, if the run could not be judged or ended badly."""
    asked: frozenset[str] = field(default=frozenset(), kw_only=True, compare=False)
    """The required checks that the user chose, rather than the input."""
    ids: IdSummary | None = field(default=None, kw_only=True)
    """The ids that ``--per`` found, in groups by their steps. None without that option."""
    if_accepted: RunResult | None = field(default=None, kw_only=True, compare=False)
    """What the run would give if its guessed mapping were accepted. None if no guess is open."""

    @property
    def proposals(self) -> tuple[Proposal, ...]:
        """The mappings that were guessed, one for each kind of log. ``format=`` takes them."""
        return proposals_of(self.trace.accounts)

    @property
    def proposal(self) -> Proposal | None:
        """The guessed mapping, for ``format=``, or None. Of several `proposals`, it is the first."""
        return next(iter(self.proposals), None)

    @property
    def rule_counts(self) -> tuple[RuleCount, ...]:
        """For each protocol, how many of its rules hold, out of all that tracekit has."""
        return count_rules(self.checks)

    @property
    def required(self) -> tuple[CheckResult, ...]:
        """The checks that decide."""
        return tuple(c for c in self.checks if c.required)

    @property
    def verdict(self) -> Verdict:
        """VIOLATED if a required check is.

        UNKNOWN if one is undecided or nothing was examined. Otherwise HOLDS.
        """
        verdicts = [c.verdict for c in self.required]
        if Verdict.VIOLATED in verdicts:
            return Verdict.VIOLATED
        decided = [v for v in verdicts if v is not Verdict.NOT_APPLICABLE]
        if not decided or Verdict.UNKNOWN in decided:
            return Verdict.UNKNOWN
        return Verdict.HOLDS

    @property
    def exit_code(self) -> int:
        """0 if the run holds, 1 if it is violated, and 3 if it is unknown."""
        return EXIT_CODES[self.verdict]

    def __bool__(self) -> bool:
        """``assert tracekit.analyze("run.parquet")`` passes if the run holds, and only then."""
        return self.verdict is Verdict.HOLDS

    @property
    def violations(self) -> tuple[Violation, ...]:
        """The first few violations of each required check, causes first.

        `CheckResult.violations_total` counts all.
        """
        checks = sorted(self.required, key=lambda check: check.position)
        return tuple(
            replace(violation, check=c.check) for c in checks for violation in c.violations
        )

    def __getitem__(self, name: str) -> CheckResult:
        """What one check found. Raises KeyError if it was not run."""
        by_name = {c.check: c for c in self.checks}
        if name not in by_name:
            others = ", ".join(nearest(str(name), by_name) or by_name) or "none"
            raise KeyError(f"{name} was not run; the checks that were run include {others}")
        return by_name[name]

    def __iter__(self) -> Iterator[str]:
        """The names of the checks that were run."""
        return (c.check for c in self.checks)

    def require_execution(self) -> Execution:
        """Returns `execution`. Raises TracekitError TK320 if it was not kept."""
        if self.execution is None:
            raise TracekitError(
                "TK320",
                "this result does not include its run",
                help="use a result that tracekit.analyze returns",
            )
        return self.execution

    def without_unshown_lines(self) -> Self:
        """Keeps only the places of lines that the terminal may leave out, which may hold secrets."""
        violated = [check for check in self.required if check.violations]
        safety = [check for check in violated if check.check != PROGRESS]
        lead = min(safety, key=lambda check: check.position).violations[0] if safety else None
        checks = tuple(_with_places_only(check, except_in=lead) for check in self.checks)

        stall = self.stall
        if stall and is_stall_guessed(self):
            stall = without_text(stall)
        elif stall and stall.kind == "errors" and self.log_summary:  # That is shown in its place.
            parts = self.log_summary.parts.values()
            stall = without_text(stall, {quote.text for quotes in parts for quote in quotes})
        told = choose_main(shown) if (shown := choose_shown(self.outages)) else None
        outages = tuple(one if one is told else without_text(one) for one in self.outages)

        accounts = tuple(account.without_unshown_text() for account in self.trace.accounts)
        trace = replace(self.trace, accounts=accounts)
        if_accepted = None if self.if_accepted is None else self.if_accepted.without_unshown_lines()
        return replace(
            self, trace=trace, checks=checks, stall=stall, outages=outages, if_accepted=if_accepted
        )

    def to_json(self) -> dict[str, Any]:
        """The result as the JSON contract ``tracekit.result/1``."""
        public = self.without_unshown_lines()
        return {
            "schema": "tracekit.result/1",
            "tool": self.tool,
            "command": self.command,
            "verdict": str(self.verdict),
            "seconds": round(self.seconds, 6),
            "trace": self.trace.to_json(),
            "test": self.trace.test and self.trace.test.to_json(),
            "rests_on": list(self.rests_on),
            "rests_on_codes": codes_json(self.rests_on),
            "guesses": [guess.to_json() for guess in guesses_among(self.rests_on)],
            "notes": list(self.notes),
            "cuts": [summary.to_json() for summary in self.cuts],
            "not_checked": list(self.not_checked),
            "broken_assumptions": list(self.broken_assumptions),
            "broken_assumption_codes": codes_json(self.broken_assumptions),
            "again": self.again,
            "ladder": self.ladder,
            "strength": {
                "rules": [asdict(rules) for rules in self.rule_counts],
                "operations": self.operation_count and asdict(self.operation_count),
            },
            "stall": public.stall and public.stall.to_json(),
            "outages": [outage.to_json() for outage in public.outages],
            "last_errors": self.log_summary.list_last_errors() if self.log_summary else [],
            **({"ids": self.ids.to_json()} if self.ids else {}),
            **self._describe_open_guess(),
            "checks": [c.to_json() for c in public.checks],
        }

    def _describe_open_guess(self) -> dict[str, Any]:
        if self.if_accepted is None:
            return {}
        proposals = [
            {
                "name": proposal.name,
                "summary": proposal.summary,
                "shared": proposal.shared,
                "kinds": [asdict(kind) for kind in proposal.kinds],
                "remarks": list(proposal.remarks),
            }
            for proposal in self.proposals
        ]
        return {"proposals": proposals, "verdict_if_accepted": str(self.if_accepted.verdict)}


def _with_places_only(check: CheckResult, except_in: Violation | None) -> CheckResult:
    violations = tuple(one if one is except_in else _without_lines(one) for one in check.violations)
    return replace(
        check,
        violations=violations,
        suspected=tuple(map(_without_lines, check.suspected)),
        reasons=tuple(map(without_quote, check.reasons)),
    )


def _without_lines(violation: Violation) -> Violation:
    def unquote[Story: (Violation, Cause)](story: Story) -> Story:
        return replace(story, events=tuple(replace(event, logged=None) for event in story.events))

    return replace(
        unquote(violation),
        cause=violation.cause and unquote(violation.cause),
        other_lines=tuple((source, "") for source, _ in violation.other_lines),
    )


def is_stall_guessed(result: RunResult) -> bool:
    """Whether only a draft of prose sees the wait. It may have missed the wait's end."""
    stall = result.stall
    if stall is None or not result.trace.is_drafted_prose or PROGRESS in result:
        return False
    return not stall.is_stuck and stall.kind != "leader-churn"
