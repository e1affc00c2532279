"""Turns OpenTelemetry's log records into lines, each a flat JSON object.

    {"time":"...","level":"INFO","message":"card charged","order.id":"ord-501","service":"billing"}

An exporter groups each batch by logger, and batches may overtake each other. The order of the file
therefore means nothing, so the records are sorted and numbered by time.
"""

import hashlib
import re
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
lazy import msgspec

from tracekit.base.arrays import Int64, order_by
from tracekit.base.nesting import parse_json
from tracekit.base.words import count
from tracekit.inputs.open.text import head_of, read_text
from tracekit.inputs.open.wrappers.lines import UnwrappedLines
from tracekit.inputs.open.wrappers.losses import Loss
from tracekit.inputs.open.wrappers.otlp_requests import Batch, Record, read_json, read_protobuf
from tracekit.inputs.open.wrappers.otlp_values import LOGS_LOST, service_of
from tracekit.inputs.open.wrappers.prefixes import ONLY_LOG_RECORDS, OTLP_JSON, is_otlp_json
from tracekit.inputs.parse.columns import collector_paused
from tracekit.trace.columns import numbers_of

DAMAGED = "a batch of log records is cut off or damaged"
REFUSED = "the receiver refused a request, so log records are missing"
LEVELS = ("TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL")
"""Each has four severity numbers, counted from 1."""
RANDOM_ID = r"^([0-9a-f]{8})(?:-[0-9a-f]{4}-[45][0-9a-f-]{21}|[0-9a-f]{56})$"
"""Matches a random UUID or a container's id, whose first digits are enough for a name."""
MILLISECOND = 10**6


class LogRecords(NamedTuple):
    """The records of a file, those that are missing, and a sentence on how they were read."""

    lines: UnwrappedLines
    losses: list[Loss]
    note: str


def read_log_records(path: Path) -> LogRecords:
    """Reads all log records in a file. O(bytes + n log n)."""
    texts: list[bytes] = []
    times: list[int] = []
    sources: list[str] = []
    losses = []
    seen = set()
    repeated = 0
    is_json = is_otlp_json(head_of(path))
    batches = read_json(read_text(path), OTLP_JSON) if is_json else read_protobuf(path)
    with collector_paused():
        for batch in batches:
            # The times of missing records are not known, so they may be the earliest.
            if batch.damage or LOGS_LOST in batch.resource:
                losses.append(Loss(1, 1, DAMAGED if batch.damage else REFUSED, batch.damage))
            service, instance = service_of(batch.resource)
            flat = [_flatten(record, service, instance) for record in batch.records]

            # An exporter that gets no response sends its batch again.
            digest = hashlib.sha256(b"".join([repr(batch.resource).encode(), *flat])).digest()
            if digest in seen and _is_unrepeatable(batch):
                repeated += len(flat)
                continue
            seen.add(digest)
            texts += flat
            times += [record.time for record in batch.records]
            sources += [_name_source(service, instance)] * len(flat)

    note: str = ONLY_LOG_RECORDS
    if repeated:
        note += f"; {count(repeated, 'record')} exported twice, counted once"
    return LogRecords(_sort_by_time(texts, times, sources), losses, note)


def locate_records(whole: Path, files: Sequence[Path]) -> tuple[Int64, Int64]:
    """For each record of some concatenated files, returns its file's index and its number there."""
    parts = [read_log_records(file).lines for file in files]
    texts = pa.concat_arrays([part.texts for part in parts])
    rows = numbers_of(pc.index_in(read_log_records(whole).lines.texts, texts).fill_null(0))
    owners = np.repeat(np.arange(len(parts)), [len(part.texts) for part in parts])
    return owners[rows], np.concatenate([part.numbers for part in parts])[rows]


def _is_unrepeatable(batch: Batch) -> bool:
    """Whether its times rule out that the program has logged the same again."""
    times = {record.time for record in batch.records}
    return len(times) > 1 or any(time % MILLISECOND for time in times)


def _sort_by_time(texts: list[bytes], times: list[int], sources: list[str]) -> UnwrappedLines:
    """Returns the lines. A record without a time stays behind the one before it."""
    ns = np.array(times, np.int64)
    rows = np.arange(len(ns))
    last_timed = np.maximum.accumulate(np.where(ns > 0, rows, 0))
    order = order_by(ns[last_timed])
    return UnwrappedLines(
        numbers=rows + 1,
        texts=pa.array(texts, pa.large_string()).take(order),
        sources=pa.array(sources, pa.large_string()).take(order),
        times=pa.nulls(len(rows), pa.large_string()),
        is_unended=np.zeros(len(rows), np.bool_),
    )


def _name_source(service: str, instance: str) -> str:
    instance = re.sub(RANDOM_ID, r"\1", instance)
    if not instance:
        return service or "unknown_service"
    return instance if instance.startswith(service) else f"{service}-{instance}"


def _flatten(record: Record, service: str, instance: str) -> bytes:
    message, members = _split_body(record.body)
    own = {
        "time": record.time and f"{np.datetime64(record.time, 'ns')}Z",
        "level": record.level or _name_severity(record.severity),
        "message": message or record.event,
        "event.name": record.event,
    }
    fields = {key: value for key, value in own.items() if value}
    writer = {key: name for key, name in (("service", service), ("instance", instance)) if name}
    for key, value in (*members.items(), *record.attributes.items()):
        # Readers of JSON logs would take `msg` for the message.
        is_taken = key in fields or key in writer or (key == "msg" and "message" in fields)
        fields[f"attribute.{key}" if is_taken else key] = value
    fields |= writer  # It comes late, because a long line is quoted by its start.
    for key, digits in (("trace_id", record.trace), ("span_id", record.span)):
        if digits.strip("0"):
            fields.setdefault(key, digits)
    return msgspec.json.encode(fields)


def _split_body(body: Any) -> tuple[Any, dict[str, Any]]:
    """Returns a body's message, and its other members if it is a map or a line of JSON."""
    if isinstance(body, str) and body.startswith("{"):
        with suppress(ValueError):
            body = parse_json(body.encode())
    if isinstance(body, dict):
        members = dict(body)
        return members.pop("msg" if "msg" in members else "message", ""), members
    if body is None or isinstance(body, str):
        return body, {}
    return msgspec.json.encode(body).decode(), {}


def _name_severity(severity: Any) -> str:
    if isinstance(severity, int) and 0 < severity <= 4 * len(LEVELS):
        return LEVELS[(severity - 1) // 4]
    return next((level for level in LEVELS if level in str(severity)), "")
