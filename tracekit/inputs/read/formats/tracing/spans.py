"""Turns spans into events: their starts and ends, and the messages they imply between processes.

A request is sent when the client's span starts, and received when the server's span starts. The
response is received when the client's span ends, but only if the server's had ended by then, since
a server may continue after responding.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat, factorize, isin, mask_of, order_by
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Key, Statement
from tracekit.base.words import count
from tracekit.errors import TracekitError
from tracekit.inputs.open.text import first_line
from tracekit.inputs.open.wrappers.prefixes import UNREAD_LOG_RECORDS
from tracekit.inputs.parse.columns import coded, constant
from tracekit.inputs.parse.times.dates import scale
from tracekit.inputs.read.accounts.ledger import count_records
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.format import wrong_format
from tracekit.inputs.read.formats.tracing.attributes import Attributes
from tracekit.inputs.read.formats.tracing.sampling import stated_sampling
from tracekit.kernels.engine import kernels
from tracekit.order.happens_before import HappensBefore
from tracekit.order.messages.matching import match
from tracekit.order.program import ProgramOrder
from tracekit.order.spans import Family, SpanKind
from tracekit.trace.building.assemble import assemble, file_order
from tracekit.trace.columns import AnyColumn, Column, from_scalars, numbers_of
from tracekit.trace.run import Run
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

TEXTS = ("trace", "id", "parent", "name", "error")
TIMES = ("start", "end")
CODES = ("kind", "failed", "place", "line")
IDS = ("trace", "id", "parent")
START, END, SEND, RECEIVE = range(4)
NAMES = ("span.start", "span.end", "span.send", "span.receive")
MAX_TIME = 1 << 62
NO_TIME = -1
YEAR_NS = 365 * 86400 * 10**9
UNKNOWN_SERVICE = "unknown_service"
PACKED = 1 << 11
"""This many spans are held as Python objects at once, few enough to stay in the processor's
cache."""


class Spans:
    """Collects spans in batches, as columns."""

    def __init__(self, rejects: Rejects) -> None:
        self.rejects = rejects
        self.packed = 0
        self.has_log_records = False
        self.merged = 0  # records that became part of another span
        self.waiting: dict[str, list[Any]] = {name: [] for name in (*TEXTS, *TIMES, *CODES)}
        self.texts: dict[str, list[pa.Array]] = {name: [] for name in TEXTS}
        self.numbers: dict[str, list[Int64]] = {n: [] for n in (*TIMES, *CODES)}
        self.links: list[tuple[int, str, str]] = []
        self.attributes = Attributes()
        self.places: dict[tuple[str, str], int] = {}
        self.sources: list[pa.Array] = []  # each span's file, if there are several

    def place(self, service: str, instance: str = "") -> int:
        """Returns the number of a service's instance."""
        return self.places.setdefault((service or UNKNOWN_SERVICE, instance), len(self.places))

    def add(
        self,
        *,
        trace: Sequence[Any],
        id: Sequence[Any],
        parent: Sequence[Any],
        name: Sequence[Any],
        error: Sequence[Any],
        kind: Sequence[int],
        start: Sequence[Any],
        end: Sequence[Any],
        failed: Sequence[int] | Int64,
        place: Sequence[int] | Int64,
        line: Int64,
    ) -> None:
        """Adds the next spans.

        Parameters
        ----------
        trace, id, parent, name, error: strings, or None if absent.
        kind: a `SpanKind`.
        start, end: ns since 1970, as numbers or strings. None and negative numbers mean unknown.
        failed: 1 if the span failed, 0 if it succeeded, -1 if that is not recorded.
        place: a number from the method `place`, or a provisional one that `resolve_places`
            translates later.
        line: -1 if there is none.
        """
        given = (trace, id, parent, name, error, start, end, kind, failed, place, line)
        for waiting, values in zip(self.waiting.values(), given, strict=True):
            waiting.extend(values.tolist() if isinstance(values, np.ndarray) else values)
        if len(self.waiting["id"]) >= PACKED:
            self.pack()

    @property
    def count(self) -> int:
        """The number of spans added so far."""
        return self.packed + len(self.waiting["id"])

    def pack(self) -> None:
        """Converts the added spans to arrays, which take less memory."""
        waiting = self.waiting
        self.waiting = {name: [] for name in self.waiting}
        numbers = {name: np.array(waiting[name], np.int64) for name in CODES}
        self.add_columns(
            {name: texts(waiting[name]) for name in TEXTS},
            numbers | {n: times(waiting[n]) for n in TIMES},
        )

    def add_columns(self, text: Mapping[str, pa.Array], numbers: Mapping[str, Int64]) -> None:
        """Adds spans that are already columns.

        `text` has `TEXTS`, and `numbers` has `TIMES` and `CODES`.
        """
        for name, array in text.items():
            if name in ("id", "parent"):  # a missing id is written as empty or as zeros
                array = pc.if_else(pc.equal(pc.ascii_ltrim(array, "0"), ""), None, array)
            # Hexadecimal ids are case-insensitive.
            self.texts[name].append(pc.ascii_lower(array) if name in IDS else array)
        for name, values in numbers.items():
            self.numbers[name].append(np.where(values < MAX_TIME, values, NO_TIME))
        self.packed += len(text["id"])
        self.attributes.pack()

    def resolve_places(self, places: Int64) -> None:
        """Translates the provisional place numbers so far. -1 stands for an unknown service."""
        self.pack()
        if (places < 0).any():
            places = np.where(places < 0, self.place(""), places)
        self.numbers["place"] = [places[given] for given in self.numbers["place"]]

    def trace(self, path: Path, format: str, reader: str = "") -> Trace:
        """Returns all spans as one execution, and skips those without an id or a start.

        O(n log n).
        """
        self.pack()
        ids = _text(self.texts.pop("id") + self.texts.pop("parent"))
        rows = np.arange(self.count)
        text = {name: _text(self.texts.pop(name)) for name in list(self.texts)}

        # equal ids get equal codes
        text |= {"id": ids.take(rows), "parent": ids.take(self.count + rows)}
        text["source"] = _text(self.sources) if self.sources else constant(path.name, self.count)
        numbers = {
            name: np.concatenate([np.empty(0, np.int64), *arrays])
            for name, arrays in self.numbers.items()
        }
        maker = _TraceMaker(self, text, numbers)
        trace = maker.trace(path, format)
        account = count_records(
            self.rejects, reader, len(maker.kept) + maker.repeated + self.merged
        )
        if self.has_log_records:
            sentence = f"the file's {UNREAD_LOG_RECORDS}"
            note = Statement(Assumed.READER, sentence, key=Key.UNREAD_LOG_RECORDS)
            account = replace(account, notes=(note,))
        sign = stated_sampling(trace)
        sampled = [f"only some requests are recorded ({sign})"] if sign else []
        return replace(trace, accounts=(account,), inferred=(*trace.inferred, *sampled))


def no_spans(path: Path, name: str, example: str) -> TracekitError:
    """Returns error TK201 for a file without spans."""
    with path.open("rb") as file:
        return wrong_format(path, name, first_line(file.read(4096)), f"spans, as in  {example}")


def texts(values: Sequence[Any]) -> pa.Array:
    """Converts values to strings, using `str` for other types."""
    try:
        return pa.array(values, pa.string())
    except pa.ArrowException, TypeError, ValueError:
        return pa.array([None if value is None else str(value) for value in values], pa.string())


def times(values: Sequence[Any]) -> Int64:
    """Converts times from numbers or numeric strings. A missing time is `NO_TIME`."""
    try:
        return numbers_of(pc.fill_null(pa.array(values).cast(pa.int64()), NO_TIME))
    except pa.ArrowException, TypeError, ValueError, OverflowError:
        return np.array([_time(value) for value in values], np.int64)


def microseconds(value: Any) -> int | None:
    """Converts microseconds to ns. A missing value gives None."""
    time = _time(value)
    return scale(time, "us") if time >= 0 else None


def end_times(starts: Sequence[int | None], durations: Sequence[int | None]) -> list[int | None]:
    """Adds each duration to its start. The end is None if either is missing."""
    return [
        None if start is None or duration is None else start + duration
        for start, duration in zip(starts, durations, strict=True)
    ]


def _time(value: Any) -> int:
    try:
        number = int(value)
    except TypeError, ValueError, OverflowError:
        return NO_TIME
    return number if abs(number) < MAX_TIME else NO_TIME


def _text(arrays: list[pa.Array]) -> Column:
    return from_scalars(pa.concat_arrays(arrays))


@immutable
class _Pairs:
    """Messages: the sending span, the receiving span, and whether the message is a response."""

    sender: Int64
    receiver: Int64
    is_response: Bool


@immutable
class _Rows:
    """Events: the span, an index into `NAMES`, the kind, the message and the peer span.

    The last two may be -1.
    """

    span: Int64
    what: Int64
    kind: Int64
    message: Int64
    peer: Int64

    def ends_of_messages(self, kind: Kind) -> Int64:
        """Returns the row of each message's send, or of its receive."""
        rows = np.flatnonzero(self.kind == kind)
        return rows[np.argsort(self.message[rows])]


class _TraceMaker:
    """Builds a trace from the collected spans."""

    def __init__(self, spans: Spans, text: dict[str, Column], numbers: dict[str, Int64]) -> None:
        self.spans = spans
        self.text = text
        self.number = numbers
        self.inferred: list[str] = []
        self.repeated = 0
        self.kept = self._usable()
        kind = numbers["kind"]
        self.family = Family(
            text["trace"].array[self.kept].astype(np.int64),
            text["id"].array[self.kept].astype(np.int64),
            text["parent"].array[self.kept].astype(np.int64),
            kind[self.kept],
            numbers["place"][self.kept],
        )
        self._drop_duplicates()
        self.start = numbers["start"][self.kept]
        self.end = numbers["end"][self.kept]

    def _usable(self) -> Int64:
        """Returns the spans that have an id and a start.

        Among dates, the time 0 stands for a missing one.
        """
        lines = self.number["line"]
        start = self.number["start"]

        def skip(mask: Bool, reason: str) -> None:
            rows = np.flatnonzero(mask)
            self.spans.rejects.add_many(
                lines[rows].tolist(),
                reason,
                lambda k: str(self.text["name"].at(int(rows[k])) or ""),
            )

        has_id = self.text["id"].filled
        are_dates = start.max(initial=0) > YEAR_NS
        has_start = start > 0 if are_dates else start >= 0
        skip(~has_id, "the span has no id")
        skip(has_id & ~has_start, "the span has no start time")
        return np.flatnonzero(has_id & has_start)

    def _drop_duplicates(self) -> None:
        """Drops duplicates. An exporter that gets no response sends its spans again."""
        distinct, key = self.family.keys
        if len(distinct) == len(key):
            return
        same = (key, self.family.served, self.family.place, self.number["start"][self.kept])
        order = np.lexsort(same)
        again = np.all([np.diff(column[order].astype(np.int64)) == 0 for column in same], axis=0)
        if again.any():
            self.repeated = int(again.sum())
            self.inferred.append(
                f"{count(self.repeated, 'span')} recorded more than once, counted once"
            )
            first = np.sort(order[concat(True, ~again)])
            self.kept = self.kept[first]
            f = self.family
            self.family = Family(
                f.trace[first], f.id[first], f.parent[first], f.kind[first], f.place[first]
            )

    # Messages

    def _pairs(self) -> _Pairs:
        """Finds requests, their responses, and messages consumed through parents or links."""
        family = self.family
        called = np.arange(len(family))[family.is_remote]
        caller = family.caused_by[called]
        link_senders, link_receivers = self._links()
        sender = np.concatenate([caller, link_senders])
        receiver = np.concatenate([called, link_receivers])

        # Two spans exchange one request, even if both a parent and a link connect them.
        _, distinct = np.unique(sender * (len(family) + 1) + receiver, return_index=True)
        distinct.sort()
        sender = sender[distinct]
        receiver = receiver[distinct]

        is_only_call = np.bincount(caller, minlength=len(family))[caller] == 1
        responded = is_only_call & (family.kind[caller] == SpanKind.CLIENT)

        # both spans have ended, and the called one neither ended later nor took longer
        responded &= (self.end[caller] >= 0) & (self.end[called] >= 0)
        responded &= self.end[called] <= self.end[caller]
        responded &= self.end[called] - self.start[called] <= self.end[caller] - self.start[caller]

        # a caller that gave up got no response
        responded &= self.number["failed"][self.kept][caller] <= 0
        # a span's end is one event, so it cannot both receive and send a response
        responded &= ~isin(called, caller[responded])

        responses = np.flatnonzero(responded)
        return _Pairs(
            sender=np.concatenate([sender, called[responses]]),
            receiver=np.concatenate([receiver, caller[responses]]),
            is_response=np.arange(len(sender) + len(responses)) >= len(sender),
        )

    def _unreceived(self, pairs: _Pairs) -> Int64:
        """Returns the producers whose message has no consumer, although others of their name do.

        If none of them has one, the consumers probably record no spans.
        """
        name = self.text["name"].array[self.kept]
        consumed = pairs.sender[self.family.kind[pairs.sender] == SpanKind.PRODUCER]
        is_sent = self.number["failed"][self.kept] <= 0
        is_open = self.family.unconsumed(pairs.sender)
        return np.flatnonzero(is_open & is_sent & isin(name, name[consumed]))

    def _links(self) -> tuple[Int64, Int64]:
        """Returns the senders and receivers of the messages that links imply."""
        if not self.spans.links or not len(self.kept):
            return np.empty(0, np.int64), np.empty(0, np.int64)
        owner, trace, span = zip(*self.spans.links, strict=True)
        place = np.full(self.spans.count, -1)
        place[self.kept] = np.arange(len(self.kept))
        traces, ids = (
            pc.index_in(pc.ascii_lower(texts(names)), self.text[column].texts).fill_null(-1)
            for names, column in ((trace, "trace"), (span, "id"))
        )
        receiver = place[np.array(owner, np.int64)]
        sender = self.family.find(np.asarray(traces, np.int64), np.asarray(ids, np.int64))
        kind = self.family.kind
        carried = (receiver >= 0) & (sender >= 0) & (sender != receiver)
        carried &= (kind[sender] == SpanKind.PRODUCER) | (kind[receiver] == SpanKind.CONSUMER)
        return sender[carried], receiver[carried]

    def _link_texts(self) -> Column:
        """Returns each span's links as a string.

        They are kept because their other end may be in another file.
        """
        named: dict[int, list[str]] = {}
        for owner, trace, span in self.spans.links:
            named.setdefault(owner, []).append(f"{trace}-{span}")
        codes = np.full(self.spans.count, -1)
        codes[list(named)] = np.arange(len(named))
        return coded([" ".join(links) for links in named.values()], codes)

    # Processes

    def _lanes(self) -> tuple[list[str], Int64]:
        """Returns the processes, and each span's process.

        A service gets one for each concurrent request.
        """
        root, _ = self.family.roots
        trees, tree = factorize(root)
        begin = np.full(len(trees), np.iinfo(np.int64).max)
        finish = np.zeros(len(trees), np.int64)
        np.minimum.at(begin, tree, self.start)
        np.maximum.at(finish, tree, np.maximum(self.start, self.end))

        # Tree k begins at position 2k and finishes at 2k + 1. A lane that is freed at some time can
        # be taken at that time, but a tree must begin before it finishes.
        time = np.stack([begin, finish], axis=1).ravel()
        tie_break = np.stack([np.ones(len(trees)), np.where(begin == finish, 2, 0)], axis=1).ravel()
        ends = order_by(time, tie_break)

        owner = self.family.place[trees]
        lane = np.empty(len(trees), np.int64)
        free = np.full(len(self.spans.places), -1)
        lane_count = kernels("lanes", work=len(ends)).lanes(
            ends, owner, lane, free, np.full(len(trees), -1)
        )
        owner_of_lane = np.empty(lane_count, np.int64)
        owner_of_lane[lane] = owner

        # A lane is named after its service, and numbered if the service has several.
        services = list(dict.fromkeys(service for service, _ in self.spans.places))
        code = {name: k for k, name in enumerate(services)}
        service_of_owner = np.array([code[name] for name, _ in self.spans.places] or [0])
        service = service_of_owner[owner_of_lane]
        number = file_order(service.astype(np.int32), len(services)) + 1
        has_several = np.bincount(service, minlength=len(services)) > 1
        names = [
            f"{services[s]}/{k}" if has_several[s] else services[s]
            for s, k in zip(service.tolist(), number.tolist(), strict=True)
        ]
        return names, lane[tree]

    # Events

    def _rows(self, pairs: _Pairs) -> _Rows:
        """Returns the events of all spans in time order.

        At equal times, ends come before starts.
        """
        spans = len(self.family)
        unreceived = self._unreceived(pairs)
        sender = concat(pairs.sender, unreceived)
        receiver = concat(pairs.receiver, np.full(len(unreceived), -1))
        requests = np.flatnonzero(~pairs.is_response)
        all_requests = concat(requests, np.flatnonzero(receiver < 0))
        responses = np.flatnonzero(pairs.is_response)

        # A span's start receives its first request. If it receives none, it sends its first one.
        received_at_start = requests[np.unique(receiver[requests], return_index=True)[1]]
        is_receiver = mask_of(receiver[requests], spans)
        sendable = all_requests[~is_receiver[sender[all_requests]]]
        sent_at_start = sendable[np.unique(sender[sendable], return_index=True)[1]]

        # These arrays have a slot for the start of each span, and then one for each end.
        kind = np.full(2 * spans, int(Kind.INTERNAL))
        message = np.full(2 * spans, -1)
        peer = np.full(2 * spans, -1)
        for messages, slots, way, other_end in (
            (sent_at_start, sender[sent_at_start], Kind.SEND, receiver),
            (received_at_start, receiver[received_at_start], Kind.RECEIVE, sender),
            (responses, spans + sender[responses], Kind.SEND, receiver),
            (responses, spans + receiver[responses], Kind.RECEIVE, sender),
        ):
            kind[slots] = way
            message[slots] = messages
            peer[slots] = other_end[messages]
        used = np.concatenate([np.arange(spans), spans + np.flatnonzero(self.end >= 0)])

        # The remaining ends of requests become events of their own.
        sends = np.setdiff1d(all_requests, sent_at_start, assume_unique=True)
        receives = np.setdiff1d(requests, received_at_start, assume_unique=True)
        sizes = [len(sends), len(receives)]
        rows = _Rows(
            span=np.concatenate([used % max(spans, 1), sender[sends], receiver[receives]]),
            what=np.concatenate([used // max(spans, 1), np.repeat([SEND, RECEIVE], sizes)]),
            kind=np.concatenate([kind[used], np.repeat([Kind.SEND, Kind.RECEIVE], sizes)]),
            message=np.concatenate([message[used], sends, receives]),
            peer=np.concatenate([peer[used], receiver[sends], sender[receives]]),
        )

        order = np.lexsort(self._order(rows))
        columns = (rows.span, rows.what, rows.kind, rows.message, rows.peer)
        return _Rows(*(column[order] for column in columns))

    def _order(self, rows: _Rows) -> tuple[Int64, ...]:
        _, depth = self.family.roots
        is_end = rows.what == END
        time = np.where(is_end, self.end[rows.span], self.start[rows.span])

        # At equal times, ends come first, except that of a span which also starts then.
        is_instant = self.end[rows.span] == self.start[rows.span]
        tie_break = np.where(is_end, np.where(is_instant, 2, 0), 1)

        # A parent starts before its children, and ends after them.
        nesting = np.where(is_end, -depth[rows.span], depth[rows.span])
        return rows.what, nesting, tie_break, time

    def trace(self, path: Path, format: str) -> Trace:
        """Builds the trace.

        Calls whose times would create a causal cycle do not become messages.
        """
        early = np.flatnonzero((self.end >= 0) & (self.end < self.start))
        self.spans.rejects.add_many(
            self.number["line"][self.kept][early].tolist(),
            "the span ends before it begins",
            lambda k: "",
            "span.duration_ns",
        )
        self.end[early] = NO_TIME
        pairs = self._pairs()
        names, lane = self._lanes()
        rows = self._rows(pairs)
        trace = self._assemble(path, format, rows, names, lane)
        sends, receives = (rows.ends_of_messages(kind) for kind in (Kind.SEND, Kind.RECEIVE))
        sends = sends[: len(receives)]  # Messages that were never received are numbered last.
        backward = receives < sends  # every cycle has such a message, even if times are equal
        if not backward.any():
            return trace

        program = ProgramOrder.of(trace)
        unordered = HappensBefore.of(trace, program, match(trace, program)).unordered
        dropped = backward & isin(receives, unordered)
        if not dropped.any():
            return trace

        self.inferred.append(
            f"{count(int(dropped.sum()), 'call')} with contradictory timestamps, "
            "not used to order events"
        )
        both = np.concatenate([sends[dropped], receives[dropped]])
        rows.kind[both] = Kind.INTERNAL
        rows.message[both] = -1
        rows.peer[both] = -1
        del trace, program  # avoid holding two traces in memory
        return self._assemble(path, format, rows, names, lane)

    def _assemble(
        self, path: Path, format: str, rows: _Rows, names: list[str], lane: Int64
    ) -> Trace:
        # `span` counts only the spans that are kept, and `record` counts all that were collected.
        span = rows.span
        record = self.kept[span]
        is_start = rows.what == START
        is_end = rows.what == END
        failed = self.number["failed"][record]
        line = self.number["line"][record]

        span_kinds = ["", *(kind.name.lower() for kind in SpanKind)]
        services = [service for service, _ in self.spans.places]
        instances = [instance for _, instance in self.spans.places]
        columns: dict[str, AnyColumn] = {
            "process": coded(names, lane[span]),
            "kind": coded([kind.label for kind in Kind], rows.kind),
            "name": coded(NAMES, rows.what),
            "time_ns": Column(np.where(is_end, self.end[span], self.start[span])),
            "message": Column(rows.message, rows.message >= 0),
            "peer": coded(names, np.where(rows.peer >= 0, lane[rows.peer], -1)),
            "source": self.text["source"].take(record),
            "line": Column(line, line > 0),
            "span.trace": self.text["trace"].take(record),
            "span.id": self.text["id"].take(record),
            "span.parent": _only(self.text["parent"].take(record), is_start),
            "span.name": self.text["name"].take(record),
            "span.kind": coded(span_kinds, self.number["kind"][record]),
            "span.service": coded(services, self.number["place"][record]),
            "span.status": coded(["ok", "error"], np.where(is_end, failed, -1)),
            "span.error": _only(self.text["error"].take(record), is_end),
            "span.duration_ns": Column(self.end[span] - self.start[span], is_end),
        }
        if any(instances):
            columns["span.instance"] = coded(instances, self.number["place"][record])

        # A span's attributes and links go on its start event.
        start_row = np.full(self.spans.count, -1)
        start_row[record[is_start]] = np.flatnonzero(is_start)
        columns |= self.spans.attributes.columns(start_row, len(span))
        if self.spans.links:
            columns["span.links"] = _only(self._link_texts().take(record), is_start)

        return assemble(
            columns,
            at=str(path),
            path=str(path),
            run=Run(system=format),
            set_aside=self.spans.rejects.result(),
            inferred=(*self.inferred, *self.spans.attributes.inferred),
        )


def _only(column: Column, rows: Bool) -> Column:
    """Keeps a column's values only in the given rows."""
    return replace(
        column, stored_values=np.where(rows, column.array, -1), stored_valid=column.filled & rows
    )
