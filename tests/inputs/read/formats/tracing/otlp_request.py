"""A few spans, and the OTLP request that exports them."""

import json

from tests.inputs.read.formats.tracing.spans import otlp, span
from tracekit.record.otlp import JSON, parse_request

SPANS = [
    span(1, "client", 1, 9, **{"db.key": "x", "db.rows": 0, "cached": False}),
    span(2, "server", 2, 8, 1, "b", failed=True),
    span(3, "producer", 3, 4, 2, "b"),
    span(4, "consumer", 11, 12, 0, "c", links=[3], trace=2),
]
REQUEST = parse_request(json.dumps(otlp(SPANS)).encode(), JSON).SerializeToString()
