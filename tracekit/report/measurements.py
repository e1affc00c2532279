"""Describes what the checks examined and measured, and picks the few facts to show by default."""

import textwrap
from collections.abc import Iterable, Sequence

from tracekit.analysis.result import RunResult
from tracekit.base.words import count, family_of, singular
from tracekit.checks.consistency.ladder import RELATED, any_violated
from tracekit.results import CheckResult, Verdict

NOTHING_EXAMINED = "the run has events of this kind, but none of them could be examined"
STALENESS = "consistency.bounded-staleness"
DURABILITY = "consistency.durability"
MAX_REASON = 114
ABOUT_ELECTIONS = ("timing.leaders", "timing.failover")


def examined(checks: Iterable[CheckResult]) -> dict[str, str]:
    """How much was examined, by unit: ``7 elections``.

    For several checks, it takes the maximum of each unit.
    """
    most: dict[str, int] = {}
    for check in checks:
        for unit, number in check.examined.items():
            most[unit] = max(most.get(unit, 0), number)
    return {unit: f"{n:,} {singular(unit) if n == 1 else unit}" for unit, n in most.items() if n}


def extent(checks: Iterable[CheckResult]) -> str:
    """Everything that was `examined`, as one phrase."""
    return ", ".join(examined(checks).values())


def measured(result: RunResult, verbose: bool = False) -> list[tuple[str, str]]:
    """All measurements by family, with the reasons of undecided ones.

    Reasons are shortened unless `verbose`.
    """
    facts = [(family_of(c.check), c.remark) for c in result.checks if c.remark]
    facts += [*_ladder(result), *_undecided_reasons(result.checks, verbose)]
    for c in _off_the_ladder(result):
        number = count(c.violations_total, "violation") if c.violations_total else ""
        verdict = "holds" if c.verdict is Verdict.HOLDS else "is violated"
        detail = number or extent([c])
        facts.append(
            (
                family_of(c.check),
                f"{c.check.partition('.')[2]} {verdict}" + (f" ({detail})" if detail else ""),
            )
        )
    families = list(dict.fromkeys(family for family, _ in facts))
    # Several checks may report the same fact.
    return sorted(dict.fromkeys(facts), key=lambda f: families.index(f[0]))


def notable(result: RunResult) -> list[str]:
    """The remarkable facts, each once, the most important first."""
    optional_models = (c for c in result.checks if c.check in RELATED and not c.required)
    ladder_says_more = any(c.verdict is Verdict.HOLDS or c.violations for c in optional_models)
    ladder = [fact for _, fact in _ladder(result) if ladder_says_more]

    broken = [
        f"{c.check} is violated, but not required"
        for c in _off_the_ladder(result)
        if c.verdict is Verdict.VIOLATED and c.check not in RELATED
    ]

    has_verdict = any(c.verdict in (Verdict.HOLDS, Verdict.VIOLATED) for c in result.required)
    said_elsewhere = [STALENESS] if ladder else []
    if result.outages and not result.operation_count:
        said_elsewhere += ABOUT_ELECTIONS
    remarks = []
    for check in result.checks:
        if not check.remark or check.check in said_elsewhere:
            continue
        if check.remarkable or (check.required and not has_verdict):
            remarks.append(check.remark)

    # Only the first fact is sure to be shown.
    losses = [c.remark for c in result.checks if c.check == DURABILITY and c.remark in remarks]
    return list(dict.fromkeys([*losses, *ladder, *broken, *remarks]))


def faults(result: RunResult) -> str:
    """``18 partitions, 3 processes crashed, 239 messages lost or in flight``, or nothing."""
    checks = {c.check: c for c in result.checks}
    cap, model, delivery = map(
        checks.get, ("theory.cap", "theory.system-model", "channel.delivery")
    )
    # No fault is recorded, so a message without a receive may only be missing from the log.
    if model is None:
        return ""
    # or its remark counts them
    partitions = 0 if cap is None or cap.remarkable else cap.facts.get("partitions", 0)
    phrases = [count(partitions, "partition")] if partitions else []
    for fact, noun in (("pauses", "pause"), ("delays", "delay")):
        if number := model.facts.get(fact):
            phrases.append(count(number, noun))
    if "drop-messages" in model.facts.get("links", ()):
        phrases.append("chosen messages dropped")
    for way, names in model.facts.get("failed", {}).items():
        if names and way == "Byzantine":
            phrases.append(count(len(names), "Byzantine process"))
        elif names:
            phrases.append(f"{count(len(names), 'process')} {way}")
    if delivery is not None and not delivery.remarkable:
        phrases.append(delivery.remark)
    return ", ".join(filter(None, phrases))


def _ladder(result: RunResult) -> list[tuple[str, str]]:
    """Which models hold and which fail, unless the only one is the required level of isolation."""
    rungs = [family_of(c.check) for c in result.checks if c.check in RELATED]
    if not any_violated(result.checks) or rungs == ["isolation"]:
        return []
    return [("isolation" if "isolation" in rungs else "consistency", result.ladder)]


def _off_the_ladder(result: RunResult) -> list[CheckResult]:
    """The decided checks that are not required, and that no remark or ladder entry covers."""

    def on_ladder(c: CheckResult) -> bool:
        return c.implied_by is not None or (
            c.check in RELATED and (bool(c) or family_of(c.check) == "isolation")
        )

    decided = [c for c in result.checks if c.verdict in (Verdict.HOLDS, Verdict.VIOLATED)]
    return [c for c in decided if not (c.required or c.remark or on_ladder(c))]


def _undecided_reasons(checks: Sequence[CheckResult], verbose: bool) -> list[tuple[str, str]]:
    """The reasons why measured checks are undecided, grouped by family and reason."""
    why: dict[tuple[str, str], list[str]] = {}
    for c in checks:
        if not c.required and c.verdict is Verdict.UNKNOWN:
            family, _, name = c.check.partition(".")
            reason = "; ".join(c.reasons) or NOTHING_EXAMINED
            why.setdefault((family, reason), []).append(name)
    shown = 10_000 if verbose else MAX_REASON
    return [
        (
            family,
            f"{', '.join(names)} {'is' if len(names) == 1 else 'are'} undecided: "
            + textwrap.shorten(reason, shown, placeholder=" ..."),
        )
        for (family, reason), names in why.items()
    ]
