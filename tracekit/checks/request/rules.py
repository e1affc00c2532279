"""What an operator asks about requests: which were slow or failed and why, and what was odd."""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from functools import wraps
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, mask_of, order_by
from tracekit.base.words import count, duration, listed
from tracekit.checks.request.requests import Requests, spans_recorded
from tracekit.checks.request.waterfall import waterfall
from tracekit.checks.rules.check import check
from tracekit.execution import Execution, Options
from tracekit.order.spans import SpanKind, combined, roots
from tracekit.results import CheckResult, Violation
lazy from tracekit.checks.channel.strays import AGAIN, NEVER, name_messages
lazy from tracekit.checks.request.queues import Queues

# How many groups a remark names, and how many the facts keep. The rest are only counted.
MAX_LISTED = 3
MAX_KEPT = 20
CALLER_FIELDS = ("peer.service", "client.address", "net.peer.name", "net.peer.ip", "http.client_ip")
"""Attributes in which a server names its caller."""
QUERY_FIELDS = (
    "db.query.text", "db.statement", "url.full", "http.url", "url.path", "http.target", "messaging.message.id",
    "cassandra.query", "sql.query",
)  # fmt: skip
"""Attributes that say exactly what a call asked for. Span names leave out the parts that vary."""

Measure = Callable[[Requests], tuple[str, Mapping[str, Any], tuple[Violation, ...]]]


def measure(name: str) -> Callable[[Measure], Callable[[Execution, Options], CheckResult]]:
    """Registers a measurement of requests.

    It returns a remark, facts and pictures, and never fails.
    """

    def register(function: Measure) -> Callable[[Execution, Options], CheckResult]:
        @wraps(function)
        def judge(execution: Execution, options: Options) -> CheckResult:
            remark, facts, shown = function(execution.derive(Requests))
            return CheckResult(applicable=False, remark=remark, facts=facts, suspected=shown)

        return check(name, applies=spans_recorded, measured=True)(judge)

    return register


@measure("request.time")
def time(r: Requests) -> tuple[str, Mapping[str, Any], tuple[Violation, ...]]:
    """How long requests took, and where the time of the slowest went."""
    ended = r.roots[r.finish[r.roots] >= 0]
    if not len(ended):
        return (
            f"{count(len(r.roots), 'request')}, none of which finished",
            {"requests": len(r.roots)},
            (),
        )

    took = r.took[ended]
    slowest = int(ended[np.argmax(took)])
    median, high = (int(np.quantile(took, share, method="inverted_cdf")) for share in (0.5, 0.99))
    if len(ended) > 1:
        usual = f" (median {duration(median)}, 99th percentile {duration(high)})"
    else:
        usual = ""

    shown = waterfall(r, slowest)
    assert shown.moment is not None, "a waterfall is a picture"
    most = max(shown.moment["spans"], key=lambda span: span["own"])
    whole = shown.moment["took"]
    if whole > r.took[slowest]:
        where = f" and started work that finished after {duration(whole)}"
    else:
        where = ""

    where += (
        f", {duration(most['own'])} of it in {most['name']}"
        if len(shown.moment["spans"]) > 1
        else ""
    )
    facts = {
        "requests": len(r.roots),
        "median_ns": median,
        "p99_ns": high,
        "slowest_ns": int(r.took[slowest]),
        "slowest": r.event(slowest),
        "slowest_trace": r.text("span.trace", slowest),
    }
    slow = f"the slowest, {r.locate(slowest)}, took {duration(int(r.took[slowest]))}{where}"
    return f"{count(len(r.roots), 'request')}{usual}; {slow}", facts, (shown,)


@measure("request.failures")
def failures(r: Requests) -> tuple[str, Mapping[str, Any], tuple[Violation, ...]]:
    """Which requests failed, and at which spans the errors began."""
    failed = r.roots[r.failed[r.roots]]
    # A span whose child failed is not where the error began.
    parents = r.family.caused_by[r.failed]
    inner = mask_of(parents[parents >= 0], len(r.begin))
    first = np.flatnonzero(r.failed & ~inner)
    in_request = r.failed[_request(r)[first]]
    causes, others = (
        _count_by(r, some, r.error) for some in (first[in_request], first[~in_request])
    )
    facts = {
        "requests": len(r.roots),
        "failed": len(failed),
        "errors": int(r.failed.sum()),
        "first": r.event(failed[0]) if len(failed) else None,
        "causes": dict(causes),
    }
    remark = []
    if len(failed):
        share = f"{len(failed):,} of {count(len(r.roots), 'request')}"
        remark.append(f"{share} failed (first: {r.locate(failed[0])}): {_summarize(causes)}")
    if others:
        remark.append(
            f"{count(int((~in_request).sum()), 'error')} in requests that did not fail: "
            f"{_summarize(others)}"
        )
    return "; ".join(remark), facts, (waterfall(r, int(failed[0])),) if len(failed) else ()


@measure("request.messages")
def messages(r: Requests) -> tuple[str, Mapping[str, Any], tuple[Violation, ...]]:
    """Messages of producers that no consumer received, or that one service received repeatedly."""
    if not (r.family.kind == SpanKind.PRODUCER).any():
        return "", {}, ()
    queues = Queues(r)
    clauses = [
        name_messages(NEVER, queues.lost, queues.name_with_sender),
        name_messages(AGAIN, queues.doubled, queues.name_with_consumers),
    ]
    if len(queues.untraced):
        producers = _summarize(_count_by(r, queues.untraced, r.name))
        clauses.append(f"no consumer is recorded for {producers}")
    facts = {
        "unreceived": len(queues.lost),
        "unreceived_ids": list(map(queues.name, queues.lost[:MAX_KEPT].tolist())),
        "repeated": len(queues.doubled),
        "repeated_ids": list(map(queues.name, queues.doubled[:MAX_KEPT].tolist())),
        "untraced": len(queues.untraced),
    }
    return "; ".join(filter(None, clauses)), facts, ()


@measure("request.parents")
def parents(r: Requests) -> tuple[str, Mapping[str, Any], tuple[Violation, ...]]:
    """Spans whose parent is named but not recorded, by service and caller."""
    orphans = np.flatnonzero((r.family.parent != -1) & (r.family.caused_by < 0))
    if not len(orphans):
        return "", {"missing": 0}, ()
    caller_columns = [column for name in CALLER_FIELDS if (column := r.trace.get(name)) is not None]

    def service_and_caller(span: int) -> str:
        callers = (column.at(int(r.begin[span])) for column in caller_columns)
        caller = next((str(name) for name in callers if name is not None), "unknown")
        return f"{r.service(span)} (caller: {caller})"

    counts = _count_by(r, orphans, service_and_caller)
    verb = "names" if len(orphans) == 1 else "name"
    remark = f"{count(len(orphans), 'span')} {verb} a parent that is not recorded"
    facts = {"missing": len(orphans), "by": dict(counts), "first": r.event(orphans[0])}
    return f"{remark}: {_summarize(counts)}", facts, ()


@measure("request.clocks")
def clocks(r: Requests) -> tuple[str, Mapping[str, Any], tuple[Violation, ...]]:
    """Calls that were received before they were sent, which shows that the two clocks differ."""
    called = np.flatnonzero(r.family.is_remote)
    early = r.start[r.family.caused_by[called]] - r.start[called]
    called = called[early > 0]
    early = early[early > 0]
    if not len(called):
        return "", {"early": 0}, ()

    by: dict[str, int] = {}
    pairs = combined(
        *(r.codes("span.service", r.begin[some]) for some in (called, r.family.caused_by[called]))
    )
    order = order_by(-early)
    for worst in order[np.sort(np.unique(pairs[order], return_index=True)[1])[:MAX_KEPT]].tolist():
        ends = (r.service(int(s)) for s in (called[worst], r.family.caused_by[called[worst]]))
        by["{} from {}".format(*ends)] = int(early[worst])

    worst_first = sorted(by.items(), key=lambda entry: (-entry[1], entry[0]))
    remark = listed(
        [f"at {ends} (up to {duration(ns)} early)" for ends, ns in worst_first[:MAX_LISTED]]
    )
    facts = {"early": len(called), "by_ns": by, "first": r.event(called[0])}
    which = (
        f"{count(len(called), 'call')} {'was' if len(called) == 1 else 'were'} received before "
        "being sent"
    )
    return f"{which}, which shows clock skew: {remark}", facts, ()


@measure("request.retries")
def retries(r: Requests) -> tuple[str, Mapping[str, Any], tuple[Violation, ...]]:
    """Calls that were repeated after a failure, and the most calls that one span made."""
    calls = np.flatnonzero(r.is_call & (r.family.caused_by >= 0))
    if not len(calls):
        return "", {"retries": 0, "fan_out": 0}, ()
    parent = r.family.caused_by[calls]
    again = calls[
        retried(
            combined(parent, _query_codes(r, calls)), r.start[calls], r.end[calls], r.failed[calls]
        )
    ]
    fan_out = np.bincount(parent)
    widest = int(np.argmax(fan_out))
    facts = {
        "retries": len(again),
        "fan_out": int(fan_out[widest]),
        "widest": r.event(widest),
        "first": r.event(again[0]) if len(again) else None,
    }
    if len(again):
        remark = (
            f"{count(len(again), 'call')} retried after a failure: "
            f"{_summarize(_count_by(r, again, r.name))}"
        )
    else:
        remark = ""
    if fan_out[widest] > 1:
        wide = f"{r.locate(widest)} made the most calls, {fan_out[widest]:,}"
    else:
        wide = ""
    return "; ".join(filter(None, [remark, wide])), facts, ()


def retried(group: Int64, start: Int64, end: Int64, failed: Bool) -> Bool:
    """Which calls began after the previous one in their group had ended in an error."""
    order = order_by(group, start)
    before = order[:-1]
    after = order[1:]
    again = np.zeros(len(group), np.bool_)
    again[after] = (group[before] == group[after]) & failed[before] & (end[before] <= start[after])
    return again


@measure("request.repeated")
def repeated(r: Requests) -> tuple[str, Mapping[str, Any], tuple[Violation, ...]]:
    """Requests in which a service asked for something that it had already received."""
    columns = [
        column
        for name in QUERY_FIELDS
        if name in r.trace and (column := r.trace.get(name)) is not None
    ]
    has_query = np.zeros(len(r.begin), np.bool_)
    for column in columns:
        has_query |= column.filled[r.begin]

    calls = np.flatnonzero(r.is_call & has_query & ~r.failed)
    if not len(calls):
        return "", {"repeated": 0}, ()
    what = combined(
        _request(r)[calls], _query_codes(r, calls), r.codes("server.address", r.begin[calls])
    )
    _, first, times = np.unique(what, return_index=True, return_counts=True)
    several = np.flatnonzero(times > 1)
    if not len(several):
        return "", {"repeated": 0}, ()

    requests = len(np.unique(_request(r)[calls[first[several]]]))
    most = int(several[np.argmax(times[several])])
    span = int(calls[first[most]])
    facts = {
        "repeated": len(several),
        "requests": requests,
        "most": int(times[most]),
        "first": r.event(span),
    }
    remark = f"{count(requests, 'request')} asked for the same thing more than once"
    return (
        f"{remark}, most often {r.name(span)}: {times[most]:,} times (first: {r.locate(span)})",
        facts,
        (),
    )


def _query_codes(r: Requests, calls: Int64) -> Int64:
    """A code that is equal for calls in which a service asks for the same thing.

    HTTP calls may all be named GET.
    """
    names = ("span.service", "span.name", *(name for name in QUERY_FIELDS if name in r.trace))
    return combined(*(r.codes(name, r.begin[calls]) for name in names))


def _request(r: Requests) -> Int64:
    """The request that each span belongs to."""
    return r.execution.derive(_requests)


def _requests(execution: Execution) -> Int64:
    return roots(execution.derive(Requests).family.caused_by)[0]


def _count_by(r: Requests, spans: Int64, words: Callable[[int], str]) -> Sequence[tuple[str, int]]:
    """Counts spans by their description, most frequent first.

    Only one span of each group is described.
    """
    rows = r.begin[spans]
    ends = np.where(r.finish[spans] >= 0, r.finish[spans], rows)
    attributes = [r.codes(name, rows) for name in (*CALLER_FIELDS, "error.type") if name in r.trace]
    kinds = combined(
        *(r.codes(name, rows) for name in ("span.service", "span.name")),
        r.codes("span.error", ends),
        *attributes,
    )
    _, first, times = np.unique(kinds, return_index=True, return_counts=True)
    counts: Counter[str] = Counter()
    for k in order_by(-times)[:1000].tolist():
        counts[words(int(spans[first[k]]))] += int(times[k])
    common = counts.most_common(MAX_KEPT)
    rest = len(spans) - sum(number for _, number in common)
    return [*common, ("others", rest)] if rest > 0 else common


def _summarize(counted: Sequence[tuple[str, int]]) -> str:
    """Summarizes counts: ``5 × bank POST /pay: card declined, 2 others``."""
    parts = [f"{number:,} × {what}" for what, number in counted[:MAX_LISTED]]
    rest = sum(number for _, number in counted[MAX_LISTED:])
    return ", ".join([*parts, *([count(rest, "other")] if rest else [])])
