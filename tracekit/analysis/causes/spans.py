"""Finds a client's calls among spans.

The spans below a call's own, or linked to those, are what servers did for it.
"""

from contextlib import suppress
from functools import cached_property
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.analysis.causes.calls import Call
from tracekit.analysis.causes.sightings import Sighting
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.inputs.read.mappings.span_rows import read_spans
from tracekit.inputs.recognize.mentions import MAX_SIGHTINGS
from tracekit.inputs.recognize.server_line import Stage
from tracekit.results import WitnessEvent
from tracekit.vocabulary.span import SPAN_ID

HANDLES = ("server", "consumer")
"""The kinds of spans with which a server takes a request or a message."""


class Spans:
    """The `Evidence` in the spans that a history was taken from."""

    def __init__(self, execution: Execution) -> None:
        self.execution = execution

    def serving(self, read: Call, server: str | None) -> Sighting | None:
        """The only server that handled a read without asking another."""
        spans = self._below(read)
        handlers = [
            span for span in spans if span["kind"] in HANDLES and server in (None, span["server"])
        ]
        asking = {span["server"] for span in spans if span["kind"] == "client"}
        last = [span for span in handlers if span["server"] not in asking] or handlers
        if len({span["server"] for span in last}) == 1:
            return self._sighting(last[0], Stage.SERVED)
        return None

    def of_write(self, write: Call) -> list[Sighting]:
        """The spans in which servers handled a write."""
        spans = self._below(write)
        return [self._sighting(span, Stage.RECEIVED) for span in spans if span["kind"] in HANDLES]

    def shows(self, server: str, write: Call, stage: Stage | None = None) -> bool:
        """A missing span proves nothing: spans may be sampled or lose their context in a queue."""
        return False

    def skew_ns(self, server: str, call: Call) -> int | None:
        """The bound that holds between the clients."""
        return self.execution.operations.real_time.skew_ns

    @cached_property
    def _table(self) -> pa.Table | None:

        if not self.execution.trace.files:
            return None
        with suppress(TracekitError):
            spans = read_spans(self.execution.trace.files)
            columns = {
                name: spans.text(f"span.{name}")
                for name in ("trace", "id", "parent", "links", "name", "kind")
            }
            service = spans.text("span.service")
            instance = spans.text("span.instance")
            replicated = len(
                pc.unique(pc.binary_join_element_wise(service, instance.fill_null(""), "/"))
            )
            if replicated == len(pc.unique(service)):
                server = service
            else:
                server = pc.coalesce(instance, service)
            start = spans.times()[0]
            rank = np.argsort(np.argsort(start.fill_null(0).to_numpy(), kind="stable"))
            return pa.table(columns | {"server": server, "start": start, "rank": rank})
        return None

    def _below(self, call: Call) -> list[dict[str, Any]]:
        """The descendants of a call's span, parents first."""

        column = self.execution.trace.get(SPAN_ID)
        own = None if column is None else column.at(call.completion)
        if self._table is None or own is None:
            return []
        below: dict[int, dict[str, Any]] = {}
        level = [str(own).replace(":", "-")]
        while level and len(below) < MAX_SIGHTINGS:
            parent = pc.binary_join_element_wise(self._table["trace"], self._table["parent"], "-")
            follows = pc.is_in(parent, value_set=pc.cast(level, "string"))
            for span in level[:10]:
                follows = pc.or_kleene(follows, pc.match_substring(self._table["links"], span))
            new = [
                span
                for span in self._table.filter(follows).to_pylist()
                if span["rank"] not in below
            ]
            below |= {span["rank"]: span for span in new}
            level = [f"{span['trace']}-{span['id']}" for span in new]
        return list(below.values())

    def _sighting(self, span: dict[str, Any], stage: Stage) -> Sighting:
        event = WitnessEvent(
            f"{span['server']}:{span['rank']}", str(span["name"]), None, f"span {span['name']}"
        )
        return Sighting(
            server=str(span["server"]),
            stage=stage,
            event=event,
            log="spans",
            position=span["rank"],
            time=span["start"],
        )
