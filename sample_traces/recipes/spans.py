"""Requests that pass through several services, recorded as spans."""

import json
from pathlib import Path
from tempfile import TemporaryDirectory

from tracekit.inputs.read.formats.tracing import zipkin
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

from .sample import Sample, trace

CHECKOUT = (
    # id, parent, service, kind, name, and start and end in ms if the bank responds at once
    (1, 0, "shop", "SERVER", "POST /checkout", 0, 96),
    (2, 1, "shop", "CLIENT", "GET /cart", 4, 28),
    (3, 2, "cart", "SERVER", "GET /cart", 6, 26),
    (4, 1, "shop", "CLIENT", "POST /pay", 34, 72),
    (5, 4, "payment", "SERVER", "POST /pay", 36, 70),
    (6, 5, "payment", "CLIENT", "charge card", 42, 62),
    (7, 1, "shop", "CLIENT", "save order", 76, 90),
)


def checkouts() -> Trace:
    """Three checkouts, written as Zipkin does and read again.

    In the second, the bank takes 220 ms longer.
    """
    spans = []
    for request, delay in enumerate((0, 220, 6), 1):
        for number, parent, service, kind, name, *ends in CHECKOUT:
            start, end = (1000 * (500 * request + ms + (delay if ms >= 62 else 0)) for ms in ends)
            spans.append(
                {
                    "traceId": f"{request:x}",
                    "id": f"{number:x}",
                    **({"parentId": f"{parent:x}"} if parent else {}),
                    "kind": kind,
                    "name": name,
                    "timestamp": start,
                    "duration": end - start,
                    "localEndpoint": {"serviceName": service},
                }
            )
    with TemporaryDirectory() as folder:
        path = Path(folder, "spans.json")
        path.write_text(json.dumps(spans, indent=1))
        (read,) = zipkin.read(path)
    rows = [
        {
            "process": read.processes[read.process[row]],
            "kind": Kind(read.kind[row]).label,
            **read.fields(row),
        }
        for row in range(len(read))
    ]
    return trace(
        [
            {name: value for name, value in row.items() if name not in ("source", "line")}
            for row in rows
        ]
    )


SPANS = (
    Sample(
        "spans-slow-checkout",
        "Three checkouts as spans; the slowest waits for the bank.",
        "",
        "",
        checkouts,
    ),
)
