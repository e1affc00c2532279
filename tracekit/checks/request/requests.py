"""Requests as their spans record them: who called whom, how long it took, and what failed."""

from functools import cached_property

import numpy as np
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.order.spans import Family, SpanKind, combined, span_rows, text_codes
from tracekit.trace.columns import Column, numbers_of


def spans_recorded(execution: Execution) -> bool:
    """Whether any span begins."""
    trace = execution.trace
    ids = trace.get("span.id")
    return (
        ids is not None
        and ids.texts is not None
        and "time_ns" in trace
        and bool(trace.named("span.start").any())
    )


class Requests:
    """The spans of a run, numbered in the order of their `span.start` events.

    A request is a span with no recorded cause, together with everything that it caused.

    Attributes
    ----------
    begin, finish: int64, shape (n,): the rows of each span's events. `finish` is -1 if the span has
        no end.
    """

    def __init__(self, execution: Execution) -> None:
        self.execution = execution
        self.trace = execution.trace
        self.begin, self.finish = span_rows(self.trace)

    def codes(self, name: str, rows: Int64) -> Int64:
        """A column of strings as codes; -1 where absent."""
        return text_codes(self.trace, name, rows)

    @cached_property
    def family(self) -> Family:
        """Which span caused which."""
        parent = self.codes("span.parent", self.begin)
        ids = self.trace.get("span.id")
        parents = self.trace.get("span.parent")
        assert ids is not None, "the checks need it"
        if parents is not None and parents.texts is not None and parents.texts != ids.texts:
            among = numbers_of(pc.fill_null(pc.index_in(parents.texts, ids.texts), -2)).astype(
                np.int64
            )
            parent = concat(among, -1)[parent]

        kinds = self.trace.get("span.kind")
        names = (
            []
            if kinds is None or kinds.texts is None
            else [text.upper() for text in kinds.texts.to_pylist()]
        )
        known = np.array(
            [
                *(SpanKind.__members__.get(name, SpanKind.INTERNAL) for name in names),
                SpanKind.INTERNAL,
            ]
        )
        service = self.codes("span.service", self.begin)
        instance = self.codes("span.instance", self.begin)
        return Family(
            self.codes("span.trace", self.begin) + 1,
            self.codes("span.id", self.begin),
            parent,
            known[self.codes("span.kind", self.begin)].astype(np.int64),
            combined(service, instance),
        )

    @cached_property
    def start(self) -> Int64:
        """Shape (n,): when each span began, in ns."""
        return self._time(self.begin)

    @cached_property
    def end(self) -> Int64:
        """Shape (n,): when each span ended; its start if that is not recorded."""
        return np.where(self.finish >= 0, self._time(self.finish), self.start)

    def _time(self, rows: Int64) -> Int64:
        column = self.trace.get("time_ns")
        assert column is not None, "the checks need it"
        times: Int64 = np.where(column.filled[rows], column.array[rows], 0).astype(np.int64)
        return times

    @cached_property
    def took(self) -> Int64:
        """Shape (n,): how long each span lasted, in ns; 0 if its end is not recorded."""
        took: Int64 = np.maximum(self.end - self.start, 0)
        return took

    @cached_property
    def failed(self) -> Bool:
        """Shape (n,): the spans that ended in an error."""
        status = self.trace.get("span.status")
        if status is None or status.texts is None:
            return np.zeros(len(self.begin), np.bool_)
        wrong: Bool = (status.array[self.finish] == status.code("error")) & (self.finish >= 0)
        return wrong

    @cached_property
    def roots(self) -> Int64:
        """The root span of each request, in time order."""
        return np.flatnonzero(self.family.caused_by < 0)

    @cached_property
    def is_call(self) -> Bool:
        """Shape (n,): the spans in which a process calls another."""
        kind = self.family.kind
        called: Bool = (kind == SpanKind.CLIENT) | (kind == SpanKind.PRODUCER)
        return called

    def find_slowest(self) -> int:
        """The root span of the request that took longest."""
        return int(self.roots[np.argmax(self.took[self.roots])])

    def find_root(self, event: str) -> int:
        """The root of the span that an event begins or ends. Raises TracekitError TK310 otherwise."""
        row = self.trace.row(event)
        spans = np.flatnonzero((self.begin == row) | (self.finish == row))
        if not len(spans):
            raise TracekitError("TK310", f"{event} neither begins nor ends a span")
        span = int(spans[0])
        while self.family.caused_by[span] >= 0:
            span = int(self.family.caused_by[span])
        return span

    # Descriptions

    def event(self, span: int) -> str:
        """The public name of the event that begins a span."""
        return self.trace.event(int(self.begin[span]))

    def locate(self, span: int) -> str:
        """Names that event, with its instance if its process is numbered: ``bank/2:7 (pod-a)``."""
        instance = self.text("span.instance", span)
        is_numbered = self.process(span) != self.service(span)
        return f"{self.event(span)} ({instance})" if instance and is_numbered else self.event(span)

    def text(self, name: str, span: int, at_end: bool = False) -> str:
        """A span's value in a column, as a string; empty if it has none."""
        column = self.trace.get(name)
        row = int((self.finish if at_end else self.begin)[span])
        value = None if column is None or row < 0 else column.at(row)
        return "" if value is None else str(value)

    def name(self, span: int) -> str:
        """Names a span: ``bank POST /pay``."""
        return f"{self.service(span)} {self.text('span.name', span) or 'a span'}"

    def service(self, span: int) -> str:
        """A span's service, such as ``bank``, or its process if no service is recorded."""
        return self.text("span.service", span) or self.process(span)

    def error(self, span: int) -> str:
        """Names a span with its error: ``bank POST /pay: card declined``."""
        why = self.text("span.error", span, at_end=True) or self.text("error.type", span)
        return f"{self.name(span)}: {why}" if why else self.name(span)

    def process(self, span: int) -> str:
        """A span's process: ``bank/2``."""
        return self.trace.processes[int(self.trace.process[self.begin[span]])]

    def column(self, name: str) -> Column | None:
        """One attribute, with a row for each span."""
        column = self.trace.get(name)
        return None if column is None else column.take(self.begin)
