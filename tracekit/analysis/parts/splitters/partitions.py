"""Splitters for the rules of partitions, which are independent of each other."""

from tracekit.analysis.parts.splitter import Partitioner, Splitter
from tracekit.analysis.parts.splitters.choosing import (
    by,
    columns,
    evenly_timed,
    keeps_order,
    of_domain,
    stops,
)
from tracekit.base.arrays import Bool
from tracekit.execution import Execution
from tracekit.trace.trace import Trace, having
from tracekit.vocabulary.partition import RECORDS

FIELDS = columns("partition.*")


def _shared(chunk: Trace) -> Bool:
    """An event that lacks its partition or offset may be about any."""
    offsets = chunk.get("partition.offset")
    has_offset = having(chunk, "partition.offset") & (offsets is not None and offsets.texts is None)
    has_offset &= offsets is None or offsets.array >= 0
    needs_name = chunk.named(*RECORDS, "partition.assign", "partition.revoke")
    nameless = needs_name & ~having(chunk, "partition.name")
    return (
        stops(chunk)
        | chunk.named("partition.miss")
        | nameless
        | (chunk.named(*RECORDS) & ~has_offset)
    )


def _fits(sample: Execution) -> bool:
    named = having(sample.trace, "partition.name")
    return bool(named.any()) and keeps_order(sample.trace) and evenly_timed(sample, named)


SPLITTERS = (
    Partitioner(
        "by partition",
        ("partition.*",),
        of_domain("partition"),
        FIELDS,
        _fits,
        needs_all_sends=True,
        label=by("partition.name", _shared),
    ),
    Splitter("in one part, using only partitions and messages", ("partition.*",), columns=FIELDS),
)
