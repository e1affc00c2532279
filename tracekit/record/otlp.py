"""An OTLP/HTTP receiver on loopback, to which any instrumented program can send spans and logs.

See `opentelemetry-proto <https://github.com/open-telemetry/opentelemetry-proto>`_,
docs/specification.md, "OTLP/HTTP".

Concatenated protobuf messages form one valid message. Each request is therefore appended to the
file before it is acknowledged, and everything acknowledged is readable even if the receiver is
killed. If spans are refused, the file says so, because the rest might pass every check.
"""

import base64
import gzip
import io
import json
import re
import socket
import threading
import time
import zlib
from contextlib import suppress
from dataclasses import dataclass
from http import HTTPStatus
from http.server import ThreadingHTTPServer
from pathlib import Path
from typing import Any, Self

from google.protobuf import json_format
from google.protobuf.empty_pb2 import Empty
from google.protobuf.message import DecodeError, Message
from opentelemetry.proto.logs.v1.logs_pb2 import LogsData
from opentelemetry.proto.trace.v1.trace_pb2 import Status, TracesData

from tracekit.base.local_server import LocalHandler
from tracekit.errors import TracekitError
from tracekit.inputs.open.wrappers.otlp_values import LOGS_LOST
from tracekit.inputs.read.formats.tracing.otlp_protobuf import LOSS
from tracekit.trace.files import kinds
from tracekit.trace.files.output import require_replaceable

MAX_REQUEST_BYTES = 1 << 26
"""Maximum size of a request, both before and after decompression. The specification recommends 20
MiB."""
MAX_TOTAL_BYTES = 1 << 34
"""Maximum size of a recording, so that a forgotten receiver does not fill the disk."""
LINGER_S = 10.0
"""How long a client may keep sending after its request was refused."""
BYTES_FIELDS = {
    "traceId", "spanId", "parentSpanId", "bytesValue",
    "trace_id", "span_id", "parent_span_id", "bytes_value",
}  # fmt: skip
PROTOBUF = "application/x-protobuf"
JSON = "application/json"
TRACES = "/v1/traces"
LOGS = "/v1/logs"
RECORDED = (TRACES, LOGS)
DISCARDED = re.compile(r"/v1\w*/(metrics|profiles)")
"""These are acknowledged and dropped. SDKs send them to the same endpoint, and would log every
refusal. The version of profiles is still changing, as in ``/v1development/profiles``."""
INVALID = (
    ValueError,
    TypeError,
    RecursionError,
    EOFError,
    gzip.BadGzipFile,
    zlib.error,
    DecodeError,
    json_format.Error,
)
"""What decoding a damaged request may raise."""


def _encode_mark(attribute: str) -> bytes:
    """Encodes a request with an empty resource. The bytes are the same for spans and logs."""
    resource = {"attributes": [{"key": attribute, "value": {"boolValue": True}}]}
    request = json_format.ParseDict({"resourceSpans": [{"resource": resource}]}, TracesData())
    return request.SerializeToString()


LOSS_MARK = _encode_mark(LOSS)


@dataclass
class _File:
    """The file of one signal. With both, it would not be a valid message for other tools."""

    path: Path
    loss_mark: bytes
    records: int = 0
    size: int = 0
    has_lost: bool = False
    is_marked: bool = False

    def append(self, data: bytes) -> None:
        with self.path.open("ab") as file:
            # Drop an older recording, or half a request from when the disk was full.
            file.truncate(self.size)
            file.write(data)
        self.size += len(data)

    def mark_loss(self) -> None:
        if self.has_lost and self.records and not self.is_marked:
            with suppress(OSError):
                self.append(self.loss_mark)
                self.is_marked = True


class Receiver(ThreadingHTTPServer):
    """Listens for the duration of a ``with`` block.

    A file is not touched until its first span or log record arrives.

    Attributes
    ----------
    path, logs_path: the files for spans and for log records.
    refused: how many requests have been refused.
    reason: why the last request was refused.
    full: whether a request was refused because of `MAX_TOTAL_BYTES`.
    decoding: is held while a request is decoded, which takes several times its size in memory.

    Raises
    ------
    TracekitError: TK243 if the port is in use, TK305 if a file holds something else.
    """

    request_queue_size = 128

    def __init__(self, path: Path, port: int) -> None:
        self.path = path
        stem = path.name.removesuffix(".pb").removesuffix(".parquet")
        self.logs_path = path.with_name(f"{stem}-logs.pb")
        require_replaceable(self.path, kinds.OTLP_PROTOBUF)
        require_replaceable(self.logs_path, kinds.OTLP_PROTOBUF)

        try:
            super().__init__(("127.0.0.1", port), _Handler)
        except OSError as error:
            raise TracekitError(
                "TK243",
                "cannot listen for spans",
                at=f"127.0.0.1:{port}",
                found=error.strerror,
                help="stop the collector that uses this port, or let --port 0 choose a free one",
            ) from None

        self.endpoint = f"http://127.0.0.1:{self.server_port}"
        self.refused = 0
        self.reason = ""
        self.full = False
        self.decoding = threading.Lock()
        self._lock = threading.Lock()
        self._files = {
            TRACES: _File(path, LOSS_MARK),
            LOGS: _File(self.logs_path, _encode_mark(LOGS_LOST)),
        }
        self._stopped = False

    def __enter__(self) -> Self:
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *error: object) -> None:
        self.shutdown()
        with self._lock:  # keep-alive connections outlive the listening socket
            self._mark_loss()  # The disk may have been full before.
            self._stopped = True
        self.server_close()

    @property
    def spans(self) -> int:
        """How many spans have been written."""
        return self._files[TRACES].records

    @property
    def log_records(self) -> int:
        """How many log records have been written."""
        return self._files[LOGS].records

    def store(self, request: TracesData | LogsData) -> None:
        """Appends the spans or the log records of a request to their file."""
        if isinstance(request, LogsData):
            file = self._files[LOGS]
            sizes = [len(s.log_records) for one in request.resource_logs for s in one.scope_logs]
        else:
            file = self._files[TRACES]
            sizes = [len(s.spans) for one in request.resource_spans for s in one.scope_spans]
        if not any(sizes):
            return
        request.DiscardUnknownFields()
        data = request.SerializeToString()
        with self._lock:
            size = sum(one.size for one in self._files.values())
            if size + len(data) > MAX_TOTAL_BYTES:
                reason = f"the recording has reached its limit of {MAX_TOTAL_BYTES / 2**30:.3g} GiB"
                # Clients do not retry after this status.
                raise _Refusal(HTTPStatus.INSUFFICIENT_STORAGE, reason)
            if self._stopped:
                raise _Refusal(HTTPStatus.SERVICE_UNAVAILABLE, "the recording has ended")
            try:
                file.append(data)
            except OSError as error:
                raise _Refusal(
                    HTTPStatus.SERVICE_UNAVAILABLE, f"cannot write the file: {error.strerror}"
                ) from None
            file.records += sum(sizes)
            self._mark_loss()

    def note_refusal(self, reason: str, signals: tuple[str, ...]) -> None:
        """Counts a refused request, which may have had some of the `RECORDED` signals."""
        with self._lock:
            self.refused = self.refused + 1
            self.reason = reason
            for signal in signals:
                self._files[signal].has_lost = True
            self._mark_loss()

    def _mark_loss(self) -> None:
        if not self._stopped:
            for file in self._files.values():
                file.mark_loss()


class _Refusal(Exception):
    """An HTTP status and the reason for it."""


class _Handler(LocalHandler):
    server: Receiver
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_POST(self) -> None:  # noqa: N802
        path = self.path.partition("?")[0]
        encoding = self.headers.get("Content-Encoding", "")
        try:
            body = self._body()
            if path in RECORDED:
                kind = self.headers.get_content_type()
                with self.server.decoding:
                    self.server.store(parse_request(_decompress(body, encoding), kind, path))
            elif not DISCARDED.fullmatch(path):
                raise _Refusal(HTTPStatus.NOT_FOUND, "spans must be posted to /v1/traces")
        except _Refusal as refusal:
            status, reason = refusal.args
        except MemoryError:
            status = HTTPStatus.REQUEST_ENTITY_TOO_LARGE
            reason = "the request does not fit in memory"
        except INVALID:
            status = HTTPStatus.BAD_REQUEST
            reason = "the body is not a valid export request"
        else:
            self._respond(HTTPStatus.OK, Empty())
            return
        self.send_error(status, explain=reason)

    def _respond(self, status: int, message: Message) -> None:
        """Responds in the encoding of the request, or in protobuf if that is unknown."""
        as_json = hasattr(self, "headers") and self.headers.get_content_type() == JSON
        if as_json:
            body = json_format.MessageToJson(message, indent=None).encode()
        else:
            body = message.SerializeToString()
        self.send_response(status)
        self.send_header("Content-Type", JSON if as_json else PROTOBUF)
        self.send_header("Content-Length", str(len(body)))
        if status != HTTPStatus.OK:
            self.send_header("Connection", "close")
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def _body(self) -> bytes:
        if self.headers.get("Transfer-Encoding", "").lower() != "chunked":
            return self._read(int(self.headers.get("Content-Length", 0)), MAX_REQUEST_BYTES)
        body = bytearray()  # Node's exporter sends chunks
        while size := int(self.rfile.readline(256).partition(b";")[0], 16):
            body += self._read(size, MAX_REQUEST_BYTES - len(body))
            self.rfile.readline(2)
        self.rfile.readline(2)
        return bytes(body)

    def _read(self, size: int, room: int) -> bytes:
        if size > room:
            raise _too_large()
        if size < 0 or len(data := self.rfile.read(size)) < size:
            raise ValueError(size)
        return data

    def send_error(self, code: int, message: str | None = None, explain: str | None = None) -> None:
        if code == HTTPStatus.HTTP_VERSION_NOT_SUPPORTED:
            explain = "the program uses gRPC; set OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf"
        reason = explain or "not an HTTP POST"
        is_grpc = code == HTTPStatus.HTTP_VERSION_NOT_SUPPORTED
        self.server.note_refusal(reason, RECORDED if is_grpc else self._signals())
        # OTLP asks for a google.rpc.Status. A span's Status encodes its message identically, and is
        # installed.
        self._respond(code, Status(message=reason))
        if code == HTTPStatus.INSUFFICIENT_STORAGE:
            self.server.full = True  # Only now, because the process may then exit at any moment.
        self._discard_input()

    def _signals(self) -> tuple[str, ...]:
        """Returns what this request may export, which is nothing if a website has sent it."""
        if self.command != "POST" or not hasattr(self, "headers") or "Origin" in self.headers:
            return ()
        path = self.path.partition("?")[0]
        if DISCARDED.fullmatch(path):
            return ()
        return (path,) if path in RECORDED else RECORDED

    def _discard_input(self) -> None:
        """Closing with unread data would reset the connection.

        The client would miss the refusal, and retry.
        """
        deadline = time.monotonic() + LINGER_S
        with suppress(OSError):
            self.connection.shutdown(socket.SHUT_WR)
            self.connection.settimeout(LINGER_S)
            while self.connection.recv(1 << 16) and time.monotonic() < deadline:
                pass


def _too_large() -> _Refusal:
    reason = f"the request is larger than {MAX_REQUEST_BYTES >> 20} MiB; export smaller batches"
    return _Refusal(HTTPStatus.REQUEST_ENTITY_TOO_LARGE, reason)


def _decompress(body: bytes, encoding: str) -> bytes:
    encoding = encoding.strip().lower()
    if encoding in ("", "identity"):
        return body
    if encoding not in ("gzip", "x-gzip", "deflate"):
        raise _Refusal(
            HTTPStatus.UNSUPPORTED_MEDIA_TYPE, "the compression must be gzip, deflate or none"
        )
    if body.startswith(b"\x1f\x8b"):
        with gzip.open(io.BytesIO(body)) as members:
            # It raises an error for incomplete data.
            data = members.read(MAX_REQUEST_BYTES + 1)
            complete = True
    else:
        stream = zlib.decompressobj()
        data = stream.decompress(body, MAX_REQUEST_BYTES + 1)
        complete = stream.eof and not stream.unused_data
    if len(data) > MAX_REQUEST_BYTES:
        raise _too_large()
    if not complete:
        raise ValueError(encoding)
    return data


def parse_request(body: bytes, kind: str, signal: str = TRACES) -> TracesData | LogsData:
    """Parses an export request of content type `kind` as a message with the same fields."""
    request = LogsData() if signal == LOGS else TracesData()
    if kind == PROTOBUF:
        return request.FromString(body)
    if kind != JSON:
        raise _Refusal(
            HTTPStatus.UNSUPPORTED_MEDIA_TYPE, f"the content type must be {PROTOBUF} or {JSON}"
        )
    document = json.loads(body, object_hook=_url_safe_bytes)
    json_format.ParseDict(document, request, ignore_unknown_fields=True)
    return request


def _url_safe_bytes(value: dict[str, Any]) -> dict[str, Any]:
    """Converts hexadecimal ids and standard base64 to the URL-safe base64 of protobuf's parser."""
    for name in ("traceId", "spanId", "parentSpanId"):
        if isinstance(value.get(name), str) and len(value[name]) in (16, 32):
            value[name] = base64.b64encode(bytes.fromhex(value[name])).decode()
    for name in value.keys() & BYTES_FIELDS:
        if isinstance(value[name], str):
            value[name] = value[name].replace("+", "-").replace("/", "_")
    return value
