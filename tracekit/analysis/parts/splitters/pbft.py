"""Splitters for the rules of PBFT.

A request has no sequence number yet, so the rules that read requests go by digest.
"""

from functools import partial

from tracekit.analysis.parts.splitter import Partitioner, Splitter
from tracekit.analysis.parts.splitters.choosing import by, columns, of_domain, stops
from tracekit.base.arrays import Bool
from tracekit.checks.pbft.messages import INSTALLS, OF_VIEWS, VOTES, Pbft
from tracekit.execution import Execution
from tracekit.trace.trace import Trace, having

OF_SEQUENCES = (*VOTES, "pbft.execute", "pbft.checkpoint", "pbft.stable_checkpoint")
OF_REQUESTS = ("pbft.request", "pbft.pre_prepare", "pbft.execute")
FIELDS = columns("pbft.*")


def _fits(sample: Execution) -> bool:
    """A message without a field casts doubt on its process's receipts for every sequence number."""
    pbft = sample.derive(Pbft)
    return not (pbft.unreadable() or pbft.incomplete(*VOTES, *OF_REQUESTS, "pbft.checkpoint"))


def _rows(names: tuple[str, ...], chunk: Trace) -> Bool:
    return chunk.named(*names, *OF_VIEWS) | stops(chunk)


def _executions(chunk: Trace) -> Bool:
    return chunk.named("pbft.execute", "pbft.init", *INSTALLS) | stops(chunk)


def _shared(column: str, chunk: Trace) -> Bool:
    return chunk.named(*OF_VIEWS) | stops(chunk) | ~having(chunk, column)


def _partitioner(
    name: str, checks: tuple[str, ...], names: tuple[str, ...], column: str
) -> Partitioner:
    label = by(column, partial(_shared, column))
    return Partitioner(
        name, checks, partial(_rows, names), FIELDS, _fits, needs_all_sends=True, label=label
    )


SPLITTERS = (
    _partitioner(
        "by sequence number",
        ("pbft.agreement", "pbft.equivocation", "pbft.*-certificate", "pbft.checkpoint"),
        OF_SEQUENCES,
        "pbft.sequence",
    ),
    _partitioner("by request", ("pbft.validity", "pbft.view-change"), OF_REQUESTS, "pbft.digest"),
    Splitter("in one part, using only executions", ("pbft.execution-order",), _executions, FIELDS),
    Splitter(
        "in one part, using only PBFT's events",
        ("pbft.*",),
        of_domain("pbft"),
        FIELDS,
        needs_all_sends=True,
    ),
)
