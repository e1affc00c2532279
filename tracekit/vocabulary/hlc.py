"""Hybrid logical clocks, which any event may carry.

See Kulkarni et al., "Logical Physical Clocks", OPODIS 2014.
"""

from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary

VOCABULARY = Vocabulary(
    domain="hlc",
    summary="Hybrid logical clocks, at the events of any system",
    fields=(
        Field(
            "hlc.physical_ns",
            Type.INT,
            "The first half (l) of the timestamp after the event: the largest physical time that "
            "the process has seen.",
            unit="ns",
        ),
        Field(
            "hlc.logical",
            Type.INT,
            "The second half (c): a counter from 0 that orders events with the same first half.",
        ),
    ),
    events={},
)
