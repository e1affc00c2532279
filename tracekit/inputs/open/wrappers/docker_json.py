"""Reads the JSON in which Docker and log collectors store each line."""

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import isin
from tracekit.inputs.open.wrappers.lines import Fields, json_fields
from tracekit.trace.columns import numbers_of

DOCKER_PIECE = 1 << 14
DOCKER_NAMES = ("kubernetes/pod_name", "container_name", "attrs/tag")


def read_docker_json(texts: pa.Array) -> Fields:
    """Reads Docker's JSON, in which only the last piece of a line has a line feed."""
    members = json_fields(texts, ("log", "time", "stream", "source", *DOCKER_NAMES))
    sources = pc.coalesce(*(members[name] for name in DOCKER_NAMES))
    has_feed = numbers_of(pc.ends_with(members["log"], "\n").fill_null(False))
    sizes = numbers_of(pc.binary_length(members["log"]).fill_null(0))
    # Some collectors remove all line feeds. Then only its size shows a piece.
    source_codes = numbers_of(sources.fill_null("").dictionary_encode().indices)
    keeps_feeds = isin(source_codes, source_codes[has_feed])
    continues = ~has_feed & (sizes >= np.where(keeps_feeds, 1, DOCKER_PIECE))
    return {
        "text": pc.coalesce(members["log"], texts),
        "time": members["time"],
        "source": sources,
        "stream": pc.coalesce(members["stream"], members["source"]),
        "partial": pa.array(continues, mask=~continues),
    }
