"""The rows and columns that other families read. They run in one part.

The measurements of requests are facts about the whole run, such as percentiles, which cannot be added up from parts.
"""

from __future__ import annotations

from tracekit.parts.cut import Cut
from tracekit.parts.cuts.choosing import columns, of_domain

CUTS = (
    Cut(
        "whole, on the deliveries", ("broadcast.total-order",), of_domain("broadcast"), columns("broadcast.*"),
        needs_all_sends=True,
    ),
    Cut("whole, on broadcasts and messages", ("broadcast.*",), columns=columns("broadcast.*")),
    Cut(
        "whole, on proposals and decisions", ("consensus.*", "theory.flp"), of_domain("consensus"),
        columns("consensus.*"), needs_all_sends=True,
    ),
    Cut("whole, on the orders", ("generals.*",), of_domain("generals"), columns("generals.*"), needs_all_sends=True),
    Cut("whole, without logical clocks", ("request.*", "theory.cap", "timing.failover")),
)  # fmt: skip
