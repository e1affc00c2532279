"""Splitters for the rules of atomic commitment. Transactions share only the failures."""

from tracekit.analysis.parts.splitter import Partitioner, Splitter
from tracekit.analysis.parts.splitters.choosing import by, columns, keeps_order, of_domain, stops
from tracekit.base.arrays import Bool
from tracekit.checks.rules.fields import is_recorded
from tracekit.execution import Execution
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace, having

FIELDS = columns("commit.*")


def _fits(sample: Execution) -> bool:
    """A failure goes to every part, so it must not record what a transaction did."""
    trace = sample.trace
    is_mixed = (_shared(trace) & having(trace, "commit.txn") & ~trace.is_kind(Kind.FAULT)).any()
    return is_recorded(sample, "commit.txn") and keeps_order(trace) and not is_mixed


def _rows(chunk: Trace) -> Bool:
    """A lost message without a name may be about any transaction."""
    return of_domain("commit")(chunk) | (
        chunk.is_kind(Kind.SEND, Kind.RECEIVE) & ~having(chunk, "name")
    )


def _shared(chunk: Trace) -> Bool:
    failures = (
        stops(chunk) | chunk.is_kind(Kind.FAULT) | chunk.named("commit.crash", "commit.restart")
    )
    return failures | ~having(chunk, "commit.txn")


SPLITTERS = (
    Partitioner(
        "by transaction",
        ("atomic-commit.*",),
        _rows,
        FIELDS,
        _fits,
        needs_all_sends=True,
        label=by("commit.txn", _shared),
    ),
    Splitter(
        "in one part, using only transactions and messages", ("atomic-commit.*",), columns=FIELDS
    ),
)
