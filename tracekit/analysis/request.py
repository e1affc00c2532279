"""What the user and the run ask for.

That is which checks apply, which of them decide, and which must examine something.
"""

from collections.abc import Iterator, Mapping, Sequence, Set
from dataclasses import replace
from functools import cached_property

from tracekit.analysis.verdicts.excuses import is_excused, may_lack_evidence
from tracekit.base import shell
from tracekit.base.immutable import amend, immutable
from tracekit.base.statements import Assumed, Key, Statement, Why, facts_of, has_key
from tracekit.base.words import listed
from tracekit.checks.consistency import ladder
from tracekit.checks.consistency.convergence.eventual import NAME as EVENTUAL
from tracekit.checks.consistency.convergence.eventual import must_converge
from tracekit.checks.consistency.convergence.final_reads import SETTLE
from tracekit.checks.consistency.tally import OUT_OF_RANGE
from tracekit.checks.durability.checks import NAME as DURABILITY
from tracekit.checks.isolation.checks import default_level, on_request
from tracekit.checks.rules.check import Check
from tracekit.checks.rules.fields import domain_occurs
from tracekit.execution import Execution
from tracekit.history.level_names import own_name
from tracekit.registry import (
    check_names,
    checks,
    checks_about,
    find_check,
    monitor_checks,
    select_checks,
)
from tracekit.results import CheckResult, Verdict
from tracekit.trace.provenance.accounts import Account
from tracekit.trace.provenance.guesses import Guess
from tracekit.trace.run import DEFAULTS, NAMED_ONLY, PROGRESS, Run, names_check
from tracekit.trace.trace import Trace
lazy from tracekit.history.models import has_known_call

STRICT = ("partition.contiguous", "partition.producer")
"""The rules that apply only if they are claimed. A full name in ``--check`` counts as a claim."""
ELECTION_SAFETY = "raft.election-safety"


@immutable
class Request:
    """The checks that the user asked for.

    Attributes
    ----------
    patterns: the checks that each name or glob of ``--check`` selects.
    expect: the model that ``--expect`` names, if it is given.
    expected: the checks of that model, or of the one that the run's workload promises. None if
        there is neither.
    everything: also run the other checks.
    monitors: the user's own checks.
    progress: whether a stuck run fails. That is not one of the `patterns`.
    """

    patterns: Mapping[str, frozenset[str]]
    expect: str | None
    expected: frozenset[str] | None
    everything: bool
    monitors: Mapping[str, Check]
    progress: bool = False

    @classmethod
    def of(
        cls, patterns: Sequence[str], expect: str | None, everything: bool, execution: Execution
    ) -> Request:
        """Resolves the names.

        Raises TracekitError TK301 for an unknown check or consistency model.
        """
        monitors = monitor_checks(execution.options)
        progress = PROGRESS in (*patterns, *(execution.trace.run.claims or ()))
        patterns = [pattern for pattern in patterns if pattern != PROGRESS]
        if execution.excerpt and execution.excerpt.check in (*check_names(), *monitors):
            patterns = (*patterns, execution.excerpt.check)
        selected = {pattern: frozenset(select_checks(pattern, monitors)) for pattern in patterns}
        model = expect
        if execution.workload and not (patterns or expect):
            model = execution.workload.promises
        expected = ladder.expected(model, check_names()) if model else None
        return cls(selected, expect and own_name(expect), expected, everything, monitors, progress)

    @cached_property
    def named(self) -> frozenset[str]:
        """The checks that ``--check`` selects."""
        return frozenset[str]().union(*self.patterns.values())

    @cached_property
    def expected_by_name(self) -> frozenset[str]:
        """The check that ``--expect`` names, without the weaker models that it implies."""
        return frozenset(
            name for name in self.expected or () if self.expect in (name, name.partition(".")[2])
        )

    @cached_property
    def asked(self) -> frozenset[str]:
        """The checks that are named or expected."""
        return self.named | (self.expected or frozenset())

    def applicable(self, execution: Execution) -> dict[str, Check]:
        """The checks whose events occur in the run, by name."""
        known = checks_about(execution.topics)
        candidates = {name: c for name, c in known.items() if self._may_run(c, execution)}
        applicable = {name: c for name, c in candidates.items() if c.applies(execution)}
        applicable.update(self.monitors)
        for name in STRICT:
            if name in self.patterns and domain_occurs(execution, _family(name)):
                applicable[name] = known[name]
        for asked in (*self.patterns.values(), self.expected or frozenset()):
            if asked.isdisjoint(applicable):
                applicable |= on_request(asked, execution, lambda name: checks()[name])
        return applicable

    def _may_run(self, candidate: Check, execution: Execution) -> bool:
        if candidate.superseded(execution):
            return candidate.name in self.asked or execution.trace.run.is_claimed(candidate.name)
        if candidate.on_request:
            return self.everything or self.requires(candidate, execution)
        return candidate.asked is None or candidate.asked(execution.options)

    def choose(
        self, applicable: Mapping[str, Check], execution: Execution
    ) -> tuple[dict[str, Check], set[str]]:
        """The checks to run, and the names of those that decide."""
        required = {
            name for name, candidate in applicable.items() if self.requires(candidate, execution)
        }
        # Replicas may agree on a state that lacks updates, and a pass should say so.
        wanted = required | {DURABILITY} if EVENTUAL in required else required
        return {
            n: c
            for n, c in applicable.items()
            if self.everything or n in wanted or not self.asked or self.waives(c, execution)
        }, required

    def waives(self, candidate: Check, execution: Execution) -> bool:
        """Whether this is the durability check, and only ``--expect`` keeps it from deciding."""
        if candidate.name != DURABILITY or not self.expect or self.requires(candidate, execution):
            return False
        return replace(self, expect=None, expected=None).requires(candidate, execution)

    def label(
        self, results: Mapping[str, CheckResult], required: Set[str], execution: Execution
    ) -> list[CheckResult]:
        """Gives each result its name, and says whether it decides and what that rests on."""
        labelled = []
        for name, result in results.items():
            decides = name in required and not self._excuses(name, result, execution)
            guesses = self.guesses(name, execution) if decides else ()
            labelled.append(
                amend(result, check=name, required=decides, rests_on=(*result.rests_on, *guesses))
            )
        return labelled

    def _excuses(self, name: str, result: CheckResult, execution: Execution) -> bool:
        """Whether a required check is undecided for a reason that must not count against the run."""
        if name in self.named:
            return False
        if self.progress and name not in self.asked and result.verdict is Verdict.UNKNOWN:
            if name == ladder.LINEARIZABLE and _has_calls_without_model(execution):
                return True  # They were recorded only to see whether they end.
            if name == ELECTION_SAFETY and _needed_no_election(execution):
                return True
        return is_excused(name, result, execution)

    def guesses(self, name: str, execution: Execution) -> tuple[Guess, ...]:
        """What requiring a check rests on: an isolation level that nobody named is a default."""
        unnamed = not self.asked and not execution.trace.run.is_claimed(name)
        return (default_level(name),) if unnamed and name.startswith("isolation.") else ()

    def fails_only_by_default(self, results: Sequence[CheckResult], run: Run) -> bool:
        """Whether the run would pass but for a violated model that nobody has named."""
        required = [result for result in results if result.required]
        failed = [one for one in required if one.verdict in (Verdict.VIOLATED, Verdict.UNKNOWN)]
        if self.asked or not ladder.any_violated(failed):
            return False
        return all(c.check in ladder.RELATED and not _is_promised(c.check, run) for c in failed)

    def requires(self, candidate: Check, execution: Execution) -> bool:
        """Whether a check decides.

        The user's choice comes first, then the run's claims, then the check's default.
        """
        if candidate.asked is not None or candidate.name in self.named:
            return True
        if self.expected is not None and candidate.family in ladder.FAMILIES:
            return candidate.name in self.expected
        if self.patterns:
            return False
        run = execution.trace.run
        if run.is_claimed(candidate.name):
            return True
        if candidate.name == EVENTUAL and must_converge(execution):
            return True
        if run.claims is not None and not _keeps_default(run.claims, candidate.name):
            return False
        return not candidate.measured or candidate.declared(execution)


def _needed_no_election(execution: Execution) -> bool:
    """Whether a system that votes only during a failover, such as Sentinel, shows no candidate."""
    trace = execution.trace
    if trace.run.marks.leaders_serve:
        return False
    has_elections = not trace.names.isdisjoint(("raft.become_candidate", "raft.become_leader"))
    return not has_elections and not any(account.not_understood for account in trace.accounts)


def _has_calls_without_model(execution: Execution) -> bool:
    """Whether no model knows any call, and nobody has named one or claimed linearizability."""
    run = execution.trace.run
    if _is_promised(ladder.LINEARIZABLE, run) or execution.options.model or run.model:
        return False
    return not has_known_call(execution.operations)


def _is_promised(model: str, run: Run) -> bool:
    """Whether somebody has claimed a consistency model or an isolation level."""
    # Templates for calls claim linearizability by themselves, but they never claim progress.
    is_implied = run.is_described and PROGRESS not in (run.claims or ())
    return run.is_claimed(model) and not (is_implied and model == ladder.LINEARIZABLE)


def _keeps_default(claims: Sequence[str], name: str) -> bool:
    """A claimed consistency model or isolation level always replaces the default one."""
    is_replaced = _family(name) in ladder.FAMILIES and _family(name) in map(_family, claims)
    return DEFAULTS in claims and not is_replaced


def require_examined(
    request: Request, results: Sequence[CheckResult], execution: Execution
) -> list[CheckResult]:
    """Adds an UNKNOWN for whatever is asked for by name and examined nothing.

    Other checks must not pass for it.
    """
    results = _withdraw_excuses(request, results, execution)
    ran = {result.check: result for result in results}
    answered = _answered(results)
    wishes = dict(request.patterns)
    if request.expect and request.expected:
        own = {
            name for name in request.expected if request.expect in (name, name.partition(".")[2])
        }
        wishes[min(own & ran.keys() or own)] = frozenset(own)

    missed = [
        _nothing_examined(name, checks, ran, execution)
        for name, checks in wishes.items()
        if checks.isdisjoint(answered)
    ]
    if not request.patterns:
        missed += _unmet_claims(request, ran, execution)
    if _any_holds(results):
        missed += _undeclared(request, ran, execution)
    return list((ran | {result.check: result for result in missed}).values())


def note_waived(
    request: Request, results: Sequence[CheckResult], execution: Execution
) -> Sequence[CheckResult]:
    """Says so if ``--expect`` has made durability optional, and shows the writes that were lost."""
    candidate = request.applicable(execution).get(DURABILITY) if request.expect else None
    if candidate is None or not request.waives(candidate, execution):
        return results

    by_name = {result.check: result for result in results}
    result = by_name.get(DURABILITY, CheckResult(check=DURABILITY, applicable=False))
    if result.required:
        return results
    remark = f"--expect leaves out durability (--check {DURABILITY} requires it)"
    if result.violations:
        remark += f", and it is violated. {result.violations[0].summary.removesuffix('.')}"
    elif result.verdict is Verdict.HOLDS:
        remark += ", but it holds"
    by_name[DURABILITY] = amend(result, remark=remark, remarkable=True)
    return list(by_name.values())


def note_lost_updates(results: Sequence[CheckResult], run: Run) -> Sequence[CheckResult]:
    """Says so if the replicas converge, but on a state that lacks acknowledged updates."""
    by_name = {result.check: result for result in results}
    result = by_name.get(DURABILITY)
    has_converged = EVENTUAL in by_name and by_name[EVENTUAL].verdict is Verdict.HOLDS
    if result is None or result.required or result.remark or not has_converged:
        return results
    found = result.violations or result.suspected
    loss = next((one for one in found if OUT_OF_RANGE not in one.facts), None)
    if loss is None:
        return results
    if result.violations:
        finding = f"not with their updates. {loss.summary}"
        step = f"--check {DURABILITY} makes that a violation"
    else:
        finding = f"perhaps not with their updates. {loss.summary}"
        step = f"To find out, add --check {DURABILITY}"
        step += "" if SETTLE in run.bounds else " and --settle"
    remark = f"the replicas agree, but {finding} {step}"
    return list((by_name | {DURABILITY: amend(result, remark=remark, remarkable=True)}).values())


def note_unclaimed(
    request: Request, execution: Execution, results: Sequence[CheckResult]
) -> tuple[Account, ...]:
    """Returns the run's accounts. That of a table without declarations names optional checks."""
    accounts = execution.trace.accounts
    if request.asked or not _is_bare_table(execution.trace):
        return accounts

    required = {result.check for result in results if result.required}
    implied = {weaker for name in required & ladder.RELATED for weaker in ladder.implied(name)}
    applicable = replace(request, everything=True).applicable(execution)
    optional = sorted(applicable.keys() - required - implied)
    notes: list[str] = []
    if optional:
        sentence = (
            "the table claims no checks, so these apply but are not required: "
            f"{', '.join(optional)}; require one with --check NAME"
        )
        plain = "to check more: " + " ".join(f"--check {name}" for name in optional)
        notes.append(Statement(Assumed.READER, sentence, plain=plain, key=Key.OPTIONAL_CHECKS))
    if "channel.delivery" in applicable and not execution.trace.run.channels:
        notes.append(
            "channel.delivery allows lost and repeated messages, "
            "unless tracekit.toml sets assume.channels.reliable = true"
        )
    *others, last = accounts
    return (*others, replace(last, notes=(*last.notes, *notes)))


def _is_bare_table(trace: Trace) -> bool:
    if trace.run.claims is not None or not trace.accounts:
        return False
    is_undeclared = has_key(trace.inferred, Key.UNDECLARED_SCHEMA)
    return is_undeclared or trace.accounts[-1].reader in ("tracekit-csv", "a table")


def _withdraw_excuses(
    request: Request, results: Sequence[CheckResult], execution: Execution
) -> Sequence[CheckResult]:
    """Lets an excused check decide after all, if weighing gave it a reason that is not excused."""
    run = execution.trace.run
    unknown = [
        result for result in results if result.verdict is Verdict.UNKNOWN and not result.required
    ]
    names = {
        r.check
        for r in unknown
        if may_lack_evidence(r.check, r, run) and not is_excused(r.check, r, execution)
    }
    if not names:
        return results
    names &= request.choose(request.applicable(execution), execution)[1]
    return [
        replace(result, required=True) if result.check in names else result for result in results
    ]


def _answered(results: Sequence[CheckResult]) -> set[str]:
    """The checks that examined or measured something, and the other rules of their protocols.

    A rule may find no case of its own, such as a change of members, in a run whose protocol was
    examined. If no required check holds, there is no pass to withhold, and every check that ran
    keeps its own result.
    """
    examined = {
        r.check for r in results if r.verdict is not Verdict.NOT_APPLICABLE or _only_measures(r)
    }
    passing = _any_holds(results)
    families = {_family(r.check) for r in results if r.check in examined or not passing}
    protocols = families.difference(ladder.FAMILIES)
    return examined | {result.check for result in results if _family(result.check) in protocols}


def _any_holds(results: Sequence[CheckResult]) -> bool:
    return any(result.required and result.verdict is Verdict.HOLDS for result in results)


def _undeclared(
    request: Request, ran: Mapping[str, CheckResult], execution: Execution
) -> Iterator[CheckResult]:
    """The UNKNOWN for each name, glob or claim whose checks all lack something.

    An example is the bound that they verify.
    """
    claims = execution.trace.run.claims or ()
    wishes = request.patterns or {
        claim: frozenset(name for name in check_names() if names_check(claim, name))
        for claim in claims
    }
    for wish, names in wishes.items():
        results = [ran[name] for name in sorted(names) if name in ran and ran[name].required]
        if not all(_cannot_decide(result, execution) for result in results):
            continue
        for result in results:
            unknown = _nothing_examined(result.check, {result.check}, ran, execution)
            yield _blame_recording(unknown, wish) if len(names) > len(results) else unknown


def _blame_recording(result: CheckResult, wish: str) -> CheckResult:
    """Says that a whole family has nothing to compare, in place of what one of its checks lacks."""
    (why,) = result.reasons
    page = shell.command("explain", _family(result.check))
    facts = {
        "plain": f"the run must pass {wish}, but records nothing that those checks can compare",
        "step": f"record what they need ({page}), or choose other checks with --check",
    }
    reason = Statement(Why.NOTHING_EXAMINED, why, **{**facts_of(why), **facts})
    return replace(result, reasons=(reason,))


def _cannot_decide(result: CheckResult, execution: Execution) -> bool:
    """Whether a check has no verdict for a reason that it can name."""
    known = find_check(result.check) if result.verdict is Verdict.NOT_APPLICABLE else None
    return bool(known and known.why_not and known.why_not(execution))


def _only_measures(result: CheckResult) -> bool:
    """Whether a check without a verdict has measured something.

    The remark of a model says why it does not apply.
    """
    return bool(result.remark) and result.check not in ladder.RELATED


def _unmet_claims(
    request: Request, ran: Mapping[str, CheckResult], execution: Execution
) -> Iterator[CheckResult]:
    """The claims that name no check, and those whose family has no events.

    A short run need not test every rule. But a user's own protocol may record the wrong events, so
    each of its claims must examine something.
    """
    run = execution.trace.run
    if not run.claims:
        return
    applicable = request.applicable(execution).keys()
    for claim in run.claims:
        checks = {name for name in check_names() if names_check(claim, name)}
        left_out = NAMED_ONLY - checks  # That such a check applies does not meet the claim.
        families = {_family(name) for name in applicable - left_out}
        if claim in (DEFAULTS, PROGRESS):
            continue
        if request.progress and claim == ELECTION_SAFETY and _needed_no_election(execution):
            continue
        if not checks:
            why = Statement(
                Why.UNKNOWN_CLAIM,
                "the file lists this check as required, but this version of tracekit has no such check",
            )
            yield CheckResult(check=claim, required=True, reasons=(why,))
        elif run.marks.is_own_protocol:
            idle = {name for name, one in ran.items() if one.verdict is Verdict.NOT_APPLICABLE}
            if checks & applicable <= idle:
                yield _ask_for_events(_nothing_examined(claim, checks, ran, execution), min(checks))
        elif families.isdisjoint(map(_family, checks)) and not all(map(run.may_not_decide, checks)):
            yield _nothing_examined(claim, checks, ran, execution)


def _ask_for_events(result: CheckResult, check: str) -> CheckResult:
    """Says which events the check reads, in the first sentence of its page's Needs."""
    needs = " ".join(checks()[check].page.get("Needs", "").split()).partition(". ")[0]
    step = (
        f"record what {check} reads, or find out why the nodes did not get that far: "
        f"{needs[:1].lower()}{needs[1:].removesuffix('.')}"
    )
    return replace(result, tried=(step,)) if needs else result


def _nothing_examined(
    name: str, checks: Set[str], ran: Mapping[str, CheckResult], execution: Execution
) -> CheckResult:
    """The UNKNOWN for a name or glob that selects these checks."""
    families = sorted({check.partition(".")[0] for check in checks})
    of_clients = set(families) <= set(ladder.FAMILIES)
    known = find_check(name) if name in checks else None
    steps: tuple[str, ...] = (shell.command("explain", name if known else families[0]),)
    own = known.why_not(execution) if known and known.why_not else ""
    if own:
        sentence = own
    elif not checks.isdisjoint(ran):
        sentence = "the run has events of this kind, but nothing in them could have broken the rule"
    elif of_clients and len(execution.operations):
        sentence = "the run's operations are not of a kind that this check examines"
    elif others := _applicable_in(families, execution):
        sentence = "the run has no events of the kind that this check examines"
        steps = (
            *(f"use --check {other}" for other in others if NAMED_ONLY.issuperset(others)),
            *steps,
        )
    else:
        sentence = (
            f"the run has no {'operations' if of_clients else listed(families, 'or') + ' events'} "
            "for this check to examine"
        )
        steps = ("record them; or, if other logs have them, add those and --join", *steps)

    why = Statement(Why.NOTHING_EXAMINED, sentence, asked=True, **facts_of(sentence))
    return replace(
        ran.get(name, CheckResult(check=name)), required=True, reasons=(why,), tried=steps
    )


def _applicable_in(families: Sequence[str], execution: Execution) -> list[str]:
    """The checks of these families whose events occur in the run."""
    known = checks_about(execution.topics).values()
    return [check.name for check in known if check.family in families and check.applies(execution)]


def _family(name: str) -> str:
    """A check's family. The three that judge clients' operations count as one."""
    family = name.partition(".")[0]
    return ladder.FAMILIES[0] if family in ladder.FAMILIES else family
