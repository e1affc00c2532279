"""A cause as an excerpt stores it.

An excerpt lacks most of the servers' events, so no cause is sought in one.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from tracekit.base.statements import Link, Statement, code_of
from tracekit.results import Cause, CheckResult, Edge, WitnessEvent
from tracekit.trace.origins.excerpt import Mark


def to_stored(cause: Cause) -> dict[str, Any]:
    """The cause as plain JSON."""
    return {
        "code": cause.code,
        "summary": cause.summary,
        "server": cause.server,
        "events": [
            [one.event, one.text, one.source or "", one.logged or ""] for one in cause.events
        ],
        "edges": [
            [e.start, e.end, str(code_of(e.reason)), str(e.reason), *(e.message or ())]
            for e in cause.edges
        ],
        "unmapped": [dict(event) for event in cause.unmapped],
    }


def with_stored_cause(checks: Sequence[CheckResult], mark: Mark) -> list[CheckResult]:
    """Gives the excerpt's violation the cause that the original showed.

    A damaged one is left out.
    """
    try:
        cause = _from_stored(mark.cause or {})
    except KeyError, TypeError, ValueError, OverflowError:
        return list(checks)
    if all(step.event != mark.event for step in cause.events):
        return list(checks)
    return [
        replace(check, violations=tuple(replace(one, cause=cause) for one in check.violations))
        for check in checks
    ]


def _from_stored(raw: Mapping[str, Any]) -> Cause:
    events = [
        WitnessEvent(str(event), str(text), str(source) or None, str(logged) or None)
        for event, text, source, logged in raw["events"]
    ]
    edges = []
    for start, end, code, reason, *message in (map(str, edge) for edge in raw["edges"]):
        why = Statement(Link(code), reason) if code in list(Link) else reason
        edges.append(Edge(start, end, why, (message[0], message[1]) if len(message) == 2 else None))
    unmapped = [
        {**event, "process": str(event["process"]), "seq": int(event["seq"])}
        for event in raw["unmapped"]
    ]
    return Cause(
        str(raw["code"]),
        str(raw["summary"]),
        str(raw["server"]),
        (*events,),
        (*edges,),
        (*unmapped,),
    )
