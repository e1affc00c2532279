"""The verbs choose the checks: each default check whose evidence is described is required."""

from collections.abc import Collection

from tracekit.inputs.read.language.description import Description, is_met
from tracekit.inputs.read.language.verbs import all_evidence
from tracekit.trace.run import DEFAULTS


def choose_claims(
    description: Description, seen: Collection[str], *, is_drafted: bool
) -> tuple[str, ...]:
    """Returns the required checks, given the evidence of the clauses that occur in a log.

    One verb of a check is enough, because a bug may be the reason why the others never occur. A
    draft's verbs are only guesses, so it claims a check only if the main one occurs.
    """
    described = description.evidence
    checks = []
    for check, needs in all_evidence().items():
        essential = [need for need in needs if is_drafted or not need.endswith("?")]
        triggers = needs[:1] if is_drafted else needs
        is_described = all(is_met(need, described) for need in essential)
        if is_described and any(is_met(need, seen) for need in triggers):
            checks.append(check)

    covered = set()
    if _markers_cover_cuts(described):
        covered.add("snapshot.consistent")
    if description.has_transactions:
        covered.add("consistency.linearizable")
    if description.has_transactions or _has_full_names(description):
        checks.append(DEFAULTS)
    return tuple(check for check in checks if check not in covered)


def find_undecidable(description: Description, claims: Collection[str]) -> list[str]:
    """Returns the claims that the described lines can break, but may not be enough to confirm."""
    return [
        check
        for check, needs in all_evidence().items()
        if check in claims and not all(is_met(need, description.evidence) for need in needs)
    ]


def _markers_cover_cuts(described: Collection[str]) -> bool:
    """Whether the rules for markers see all that the rule for cuts would."""
    has_markers = "send-marker" in described and "receive-marker" in described
    has_sums = "in-flight" in described and "in-flight peer" not in described
    return has_markers and not has_sums and "record vclock" not in described


def _has_full_names(description: Description) -> bool:
    return any(
        "." in name
        for line, clause in description.events
        for name in (clause.name, *description.fields_of(line, clause))
    )
