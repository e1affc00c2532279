"""An OTLP/HTTP receiver on loopback, to which any instrumented program can send spans.

See `opentelemetry-proto <https://github.com/open-telemetry/opentelemetry-proto>`_, docs/specification.md, "OTLP/HTTP".

Concatenated protobuf messages form one valid message. Each request is therefore appended to the file before it is
acknowledged, and everything acknowledged is readable even if the receiver is killed.
"""

from __future__ import annotations

import base64
import json
import threading
import zlib
from contextlib import suppress
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, Self

from google.protobuf import json_format
from google.protobuf.message import DecodeError
from opentelemetry.proto.trace.v1.trace_pb2 import TracesData

from tracekit.errors import TracekitError

MAX_REQUEST_BYTES = 1 << 26
"""Maximum size of a request, both before and after decompression."""
PROTOBUF, JSON = "application/x-protobuf", "application/json"
OTHER_SIGNALS = ("/v1/metrics", "/v1/logs")
"""These are acknowledged and dropped. SDKs send them to the same endpoint, and would log every refusal."""


class Receiver(ThreadingHTTPServer):
    """Listens for the duration of a ``with`` block. The file is not touched until the first span arrives.

    Attributes
    ----------
    spans, refused: how many spans have been written, and how many requests have been refused.
    reason: why the last request was refused.

    Raises
    ------
    TracekitError: TK243 if the port is in use.
    """

    request_queue_size = 128

    def __init__(self, path: Path, port: int) -> None:
        try:
            super().__init__(("127.0.0.1", port), _Handler)
        except OSError as error:
            raise TracekitError(
                "TK243", "cannot listen for spans", at=f"127.0.0.1:{port}", found=error.strerror,
                help="stop the collector that uses this port, or let --port 0 choose a free one",
            ) from None  # fmt: skip
        self.path, self.endpoint = path, f"http://127.0.0.1:{self.server_port}"
        self.spans, self.refused, self.reason = 0, 0, ""
        self._lock, self._size, self._stopped = threading.Lock(), 0, False

    def __enter__(self) -> Self:
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *error: object) -> None:
        self.shutdown()
        with self._lock:  # keep-alive connections outlive the listening socket
            self._stopped = True
        self.server_close()

    def store(self, request: TracesData) -> None:
        """Appends the spans of a request to the file."""
        spans = sum(len(scope.spans) for resource in request.resource_spans for scope in resource.scope_spans)
        if not spans:
            return
        request.DiscardUnknownFields()
        data = request.SerializeToString()
        with self._lock:
            if self._stopped:
                raise _Refusal(HTTPStatus.SERVICE_UNAVAILABLE, "the recording has ended")
            try:
                with self.path.open("ab") as file:
                    file.truncate(self._size)  # Drop an older recording, or half a request from when the disk was full.
                    file.write(data)
            except OSError as error:
                raise _Refusal(HTTPStatus.SERVICE_UNAVAILABLE, f"cannot write the file: {error.strerror}") from None
            self._size += len(data)
            self.spans += spans

    def note_refusal(self, reason: str) -> None:
        """Counts a request whose spans are lost."""
        with self._lock:
            self.refused, self.reason = self.refused + 1, reason


class _Refusal(Exception):
    """An HTTP status and the reason for it."""


class _Handler(BaseHTTPRequestHandler):
    server: Receiver
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    error_content_type, error_message_format = "text/plain", "%(explain)s\n"

    def handle(self) -> None:
        with suppress(OSError):  # the client disconnected
            super().handle()

    def do_POST(self) -> None:
        kind = self.headers.get_content_type()
        try:
            body = self._body()
            if self.path not in ("/v1/traces", *OTHER_SIGNALS):
                raise _Refusal(HTTPStatus.NOT_FOUND, "spans must be posted to /v1/traces")
            if self.path not in OTHER_SIGNALS:
                self.server.store(
                    parse_request(_decompress(body, self.headers.get("Content-Encoding", "identity")), kind)
                )
        except _Refusal as refusal:
            self.send_error(refusal.args[0], explain=refusal.args[1])
        except (ValueError, TypeError, RecursionError, zlib.error, DecodeError, json_format.Error):
            self.send_error(HTTPStatus.BAD_REQUEST, explain="the body is not a valid export request")
        else:
            response = b"{}" if kind == JSON else b""
            self.send_response(HTTPStatus.OK)
            self.send_header("Content-Type", JSON if kind == JSON else PROTOBUF)
            self.send_header("Content-Length", str(len(response)))
            self.end_headers()
            self.wfile.write(response)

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
            explain = "the program speaks gRPC; set OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf"
        self.server.note_refusal(explain or "not an HTTP POST")
        super().send_error(code, None, explain)

    def log_message(self, format: str, *args: Any) -> None:
        """Suppresses the request log. Requests are counted instead."""


def _too_large() -> _Refusal:
    return _Refusal(HTTPStatus.REQUEST_ENTITY_TOO_LARGE, f"the request is larger than {MAX_REQUEST_BYTES >> 20} MiB")


def _decompress(body: bytes, encoding: str) -> bytes:
    if encoding == "identity":
        return body
    if encoding not in ("gzip", "deflate"):
        raise _Refusal(HTTPStatus.UNSUPPORTED_MEDIA_TYPE, "the compression must be gzip, deflate or none")
    stream = zlib.decompressobj(32 + zlib.MAX_WBITS)  # accepts a gzip or zlib header
    data = stream.decompress(body, MAX_REQUEST_BYTES)
    if stream.unconsumed_tail:
        raise _too_large()
    if not stream.eof or stream.unused_data:
        raise ValueError(encoding)
    return data


def parse_request(body: bytes, kind: str) -> TracesData:
    """Parses an export request of content type `kind` as TracesData, which has the same fields."""
    if kind == PROTOBUF:
        return TracesData.FromString(body)
    if kind != JSON:
        raise _Refusal(HTTPStatus.UNSUPPORTED_MEDIA_TYPE, f"the content type must be {PROTOBUF} or {JSON}")
    return json_format.ParseDict(json.loads(body, object_hook=_base64_ids), TracesData(), ignore_unknown_fields=True)


def _base64_ids(value: dict[str, Any]) -> dict[str, Any]:
    """Converts ids from OTLP/JSON's hexadecimal to the base64 that protobuf's JSON parser expects."""
    for name in ("traceId", "spanId", "parentSpanId"):
        if isinstance(value.get(name), str) and len(value[name]) in (16, 32):
            value[name] = base64.b64encode(bytes.fromhex(value[name])).decode()
    return value
