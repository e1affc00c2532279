"""The OTLP receiver over real sockets, and with the real OpenTelemetry SDK as in
docs/guides/spans.md.
"""

import gzip
import json
import os
import signal
import socket
import subprocess
import sys
import zlib
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import pytest
from google.protobuf import json_format
from google.rpc.status_pb2 import Status

from tests.inputs.read.formats.tracing.spans import events, otlp, span, trace_of
from tests.support.manual import commands, shell, shows
from tracekit.analysis.whole import analyze
from tracekit.cli.main import main
from tracekit.errors import TracekitError
from tracekit.inputs.whole.one_file import read_trace
from tracekit.record import otlp as receiving
from tracekit.record.otlp import (
    JSON,
    LOSS_MARK,
    MAX_REQUEST_BYTES,
    PROTOBUF,
    Receiver,
    parse_request,
)
from tracekit.results import Verdict

ROOT = Path(__file__).parents[2]
MAPPING = ROOT / "docs/examples/shop.toml"


def run_shop(folder: Path, endpoint: str, *options: str) -> None:
    environment = {
        name: value for name, value in os.environ.items() if not name.startswith("OTEL_")
    }
    environment |= {
        "OTEL_EXPORTER_OTLP_ENDPOINT": endpoint,
        "OTEL_EXPORTER_OTLP_TIMEOUT": "120",
        "no_proxy": "*",
    }
    subprocess.run(
        [sys.executable, ROOT / "docs/examples/shop.py", *options],
        cwd=folder,
        env=environment,
        check=True,
    )


@pytest.mark.slow
def test_the_stale_cache_of_the_shop_is_found(tmp_path: Path) -> None:
    command = [
        sys.executable,
        "-m",
        "tracekit",
        "record",
        "otlp",
        "--port",
        "0",
        "--then",
        "analyze",
    ]
    output = tmp_path / "spans.parquet"
    with subprocess.Popen(
        [*command, "-o", output],
        cwd=ROOT,
        text=True,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
    ) as recorder:
        try:
            line = next(line for line in recorder.stdout if "ENDPOINT=" in line)
            run_shop(tmp_path, line.split()[0].partition("=")[2], "--cache")
        finally:
            recorder.send_signal(signal.SIGINT)
        said = " ".join(recorder.stdout.read().split())
    assert recorder.returncode == 0, said
    for fact in (
        "25 spans",
        "critical path",
        "1 of 4 requests failed",
        "stock GET: no such item",
        "1 call retried",
    ):
        assert fact in said
    assert analyze(read_trace(output, str(MAPPING))).verdict is Verdict.VIOLATED
    assert MAPPING.read_text() in (ROOT / "docs/reference/mapping.md").read_text("utf-8")


@pytest.mark.slow
def test_the_commands_of_the_page(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    record, shop, *analyses = commands((ROOT / "docs/guides/spans.md").read_text("utf-8"))
    (tmp_path / "docs").symlink_to(ROOT / "docs")
    for name in [name for name in os.environ if name.startswith("OTEL_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    monkeypatch.setenv("no_proxy", "*")
    command = [sys.executable, "-m", *record.line.split(), "--port", "0"]
    with subprocess.Popen(
        command, cwd=tmp_path, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
    ) as recorder:
        try:
            line = next(line for line in recorder.stdout if "ENDPOINT=" in line)
            done = shell(f"OTEL_EXPORTER_OTLP_TIMEOUT=120 {line.split()[0]} {shop.line}", tmp_path)
        finally:
            recorder.send_signal(signal.SIGINT)
        said = recorder.stdout.read()
    assert (done.returncode, recorder.returncode, len(analyses)) == (0, 0, 2), done.stderr + said
    for analysis in analyses:
        done = shell(analysis.line, tmp_path)
        assert analysis.accepts(done.returncode) and shows(analysis.shown, done.stdout), (
            done.stderr + done.stdout
        )


@pytest.mark.slow
def test_the_shop_is_correct_without_its_cache(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    with Receiver(tmp_path / "spans.pb", 0) as receiver:
        run_shop(tmp_path, receiver.endpoint)
    assert analyze(read_trace(receiver.path, str(MAPPING))).verdict is Verdict.HOLDS
    with pytest.raises(SystemExit):
        main(["analyze", str(tmp_path / "stock.log"), str(tmp_path / "shop.log")])
    assert "9 sent, 9 received" in capsys.readouterr().out


def exchange(
    port: int, body: Any, kind: str, path: str = "/v1/traces", **headers: str
) -> tuple[int, str]:
    """Returns the status and the message of the response, which must have the request's
    encoding.
    """
    headers = {name.replace("_", "-"): value for name, value in headers.items()}
    with closing(HTTPConnection("127.0.0.1", port)) as connection:
        connection.request("POST", path, body, {"Content-Type": kind, **headers})
        response = connection.getresponse()
        assert response.headers["Content-Type"] == (JSON if kind == JSON else PROTOBUF)
        status = (
            json_format.Parse(response.read(), Status())
            if kind == JSON
            else Status.FromString(response.read())
        )
    assert bool(status.message) == (response.status != 200)
    return response.status, status.message


def post(
    receiver: Receiver,
    body: Any,
    kind: str = JSON,
    encoding: str = "identity",
    path: str = "/v1/traces",
) -> int:
    return exchange(receiver.server_port, body, kind, path, Content_Encoding=encoding)[0]


def request(number: int, size: int | None = None) -> bytes:
    """One span as protobuf. An unknown field pads it to a size of some megabytes."""
    body = parse_request(
        json.dumps(otlp([span(number, "client", 1, 9)])).encode(), JSON
    ).SerializeToString()
    if size is None:
        return body
    padding = size - len(body) - 5
    return (
        body
        + bytes([15 << 3 | 2, *(padding >> s & 127 | 128 for s in (0, 7, 14)), padding >> 21])
        + bytes(padding)
    )


def test_acknowledged_spans_are_in_the_file(tmp_path: Path) -> None:
    spans = [span(1, "client", 1, 9), span(2, "server", 2, 8, 1, "b")]
    first, second = (json.dumps(otlp([one])).encode() for one in spans)
    (tmp_path / "spans.pb").write_bytes(LOSS_MARK)  # as in an older recording
    with Receiver(tmp_path / "spans.pb", 0) as receiver:
        assert receiver.server_address[0] == "127.0.0.1"
        assert post(receiver, gzip.compress(first), encoding="gzip") == 200
        assert post(receiver, iter([second[:9], second[9:]])) == 200, "in chunks"
        assert events(read_trace(receiver.path)) == events(trace_of(tmp_path, spans))


def test_bad_requests_are_refused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(receiving, "MAX_REQUEST_BYTES", 1000)
    with Receiver(tmp_path / "spans.pb", 0) as receiver:
        assert (
            post(receiver, b"\xff", PROTOBUF)
            == post(receiver, b'{"resourceSpans":7}')
            == post(receiver, b"7")
            == 400
        )
        assert post(receiver, gzip.compress(bytes(100_000)), encoding="gzip") == 413
        assert post(receiver, b"{}", "text/plain") == post(receiver, b"{}", encoding="zstd") == 415
        assert (post(receiver, b"{}", path="/"), post(receiver, b"{}", path="/v1/metrics")) == (
            404,
            200,
        )
        with socket.create_connection(("127.0.0.1", receiver.server_port)) as grpc:
            grpc.sendall(b"PRI * HTTP/2.0\r\n")
            grpc.recv(1)
        assert receiver.refused == 8 and "gRPC" in receiver.reason
        with pytest.raises(TracekitError, match="TK243"):
            Receiver(tmp_path / "other.pb", receiver.server_port)
    assert not receiver.path.exists()


def test_no_spans_are_an_error(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit, match="2"):
        main(
            ["record", "otlp", "--port", "0", "--duration", "1ms", "-o", str(tmp_path / "spans.pb")]
        )
    assert "TK244" in capsys.readouterr().err


def test_what_http_allows_is_accepted(tmp_path: Path) -> None:
    with Receiver(tmp_path / "spans.pb", 0) as receiver:
        assert post(receiver, request(1), PROTOBUF, path="/v1/traces?tenant=a") == 200
        assert post(receiver, b"", PROTOBUF, path="/v1/logs?tenant=a") == 200
        assert post(receiver, gzip.compress(request(2)), PROTOBUF, "GZIP") == 200
        assert post(receiver, zlib.compress(request(3)), PROTOBUF, "Deflate") == 200
        members = gzip.compress(request(4)) + gzip.compress(request(5))
        assert post(receiver, members, PROTOBUF, "gzip") == 200
        for damaged in (
            members[:-3],
            members + b"more",
            members[:-8] + bytes(8),
            zlib.compress(request(6))[:-3],
        ):
            assert post(receiver, damaged, PROTOBUF, "gzip") == 400
    assert receiver.path.read_bytes() == b"".join(map(request, range(1, 6))) + LOSS_MARK


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("is_first", [True, False])
@pytest.mark.parametrize(("options", "verdict"), [
    ({"Content_Encoding": "zstd"}, Verdict.UNKNOWN), ({"Content_Encoding": "gzip"}, Verdict.UNKNOWN),
    ({"path": "/"}, Verdict.UNKNOWN), ({"Host": "collector.example"}, Verdict.UNKNOWN), ({}, Verdict.VIOLATED),
    ({"Origin": "https://site.example"}, Verdict.HOLDS), ({"path": "/v1/logs", "Host": "a.example"}, Verdict.HOLDS),
    ({"path": "/v1development/profiles"}, Verdict.HOLDS),
])  # fmt: skip
def test_a_recording_that_lost_spans_cannot_pass(
    tmp_path: Path, options: dict[str, str], verdict: Verdict, is_first: bool
) -> None:
    """What a website sends, and what is not meant to be spans, is no loss."""

    def call(number: int, f: str, field: str, value: int) -> dict[str, Any]:
        fields = {"db.operation.name": f, "db.key": "x", field: value}
        return span(number, "client", 10 * number, 10 * number + 5, **fields)

    correct = [
        call(1, "SET", "db.value", 1),
        call(2, "SET", "db.value", 2),
        call(3, "GET", "db.result", 2),
    ]
    correct.append(span(9, "server", 11, 14, 1, "store"))
    requests = [(correct, {}), ([call(4, "GET", "db.result", 1)], options)]
    with Receiver(tmp_path / "spans.pb", 0) as receiver:
        for spans, headers in requests[::-1] if is_first else requests:
            exchange(receiver.server_port, json.dumps(otlp(spans)), JSON, **headers)
    assert analyze(read_trace(receiver.path, str(MAPPING))).verdict is verdict
    assert analyze(read_trace(receiver.path)).exit_code == (3 if verdict is Verdict.UNKNOWN else 0)


def test_containers_may_send_spans_and_websites_may_not(tmp_path: Path) -> None:
    local = (
        "localhost:9",
        "[::1]:4318",
        "172.17.0.1:4318",
        "host.docker.internal",
        "otel_1",
        "a.b.svc.cluster.local",
    )
    foreign = (
        "site.example:4318",
        "localhost.site.example",
        "127.0.0.1.site.example",
        "site.example#.local",
        "",
    )
    with Receiver(tmp_path / "spans.pb", 0) as receiver:
        port = receiver.server_port
        for host in local:
            assert exchange(port, request(1), PROTOBUF, Host=host)[0] == 200
        for host in foreign:
            assert exchange(port, request(1), PROTOBUF, Host=host)[0] == 403
        for origin in ("https://site.example", "null", "http://127.0.0.1:1"):
            assert exchange(port, request(1), PROTOBUF, Origin=origin)[0] == 403
    assert (receiver.spans, receiver.refused) == (len(local), len(foreign) + 3)


CAPPED = """
import re, resource, sys
from pathlib import Path
import tracekit.cli.record.otlp
from tracekit.cli.main import main
from tracekit.record import otlp
import tracekit.trace.parquet, tracekit.cli.analyze

otlp.MAX_TOTAL_BYTES = int(sys.argv[2])
used = int(re.search(r"VmData:\\s+(\\d+)", Path("/proc/self/status").read_text())[1]) << 10
resource.setrlimit(resource.RLIMIT_DATA, (used + (400 << 20),) * 2)
main(["record", "otlp", "--port", "0", "-o", sys.argv[1]])
"""


@contextmanager
def capped_receiver(path: Path, total: int) -> Iterator[tuple[int, subprocess.Popen[str]]]:
    """Runs the command, with 400 MiB of memory more than its imports need."""
    if sys.platform != "linux":
        pytest.skip("only Linux enforces the cap")
    command = [sys.executable, "-c", CAPPED, path, str(total)]
    with subprocess.Popen(
        command, cwd=ROOT, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
    ) as process:
        try:
            line = next(line for line in process.stdout if "ENDPOINT=" in line)
            yield int(line.split()[0].rpartition(":")[2]), process
        finally:
            process.kill()


@pytest.mark.slow
def test_a_request_just_past_the_limit_is_refused(tmp_path: Path) -> None:
    refusal = (413, "the request is larger than 64 MiB; export smaller batches")
    fits = request(1, MAX_REQUEST_BYTES)
    too_large = request(2, MAX_REQUEST_BYTES + 1)
    with capped_receiver(tmp_path / "spans.pb", receiving.MAX_TOTAL_BYTES) as (port, _):
        assert exchange(port, fits, PROTOBUF)[0] == 200
        assert exchange(port, gzip.compress(fits, 1), PROTOBUF, Content_Encoding="gzip")[0] == 200
        assert (
            exchange(port, too_large, PROTOBUF)
            == exchange(port, iter([fits, b"1"]), PROTOBUF)
            == refusal
        )
        gigabytes = gzip.compress(bytes(1 << 20)) * 4000
        for body in (gzip.compress(too_large, 1), zlib.compress(too_large, 1), gigabytes):
            assert exchange(port, body, PROTOBUF, Content_Encoding="gzip") == refusal
        assert exchange(port, request(3), PROTOBUF)[0] == 200
    assert (tmp_path / "spans.pb").read_bytes() == request(1) * 2 + LOSS_MARK + request(3)


@pytest.mark.slow
def test_a_full_recording_ends_and_keeps_its_spans(tmp_path: Path) -> None:
    """The limit is lowered, so that the test need not write gigabytes."""
    kept = request(1) + request(2)
    with capped_receiver(tmp_path / "spans.pb", len(kept)) as (port, process):
        responses = [exchange(port, request(number), PROTOBUF) for number in (1, 2, 3)]
        assert [status for status, _ in responses] == [200, 200, 507]
        assert (
            "2 spans; 1 request refused (last: the recording has reached its limit"
            in process.stdout.read()
        )
        assert process.wait() == 0
    assert (tmp_path / "spans.pb").read_bytes() == kept + LOSS_MARK


def test_a_file_next_to_the_output_is_not_overwritten(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "spans.parquet.pb").write_text("mine")
    with pytest.raises(SystemExit, match="2"):
        main(
            [
                "record",
                "otlp",
                "--port",
                "0",
                "--duration",
                "1ms",
                "-o",
                str(tmp_path / "spans.parquet"),
            ]
        )
    assert "would be overwritten" in " ".join(capsys.readouterr().err.split())


def test_json_with_standard_base64_is_parsed_without_a_warning() -> None:
    """Python warns about + and / in the URL-safe base64 that protobuf decodes."""
    attribute = {"key": "k", "value": {"bytesValue": "+/+/"}}
    span = {"traceId": "ff" * 16, "span_id": "//////////8=", "attributes": [attribute]}
    body = json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": [span]}]}]})
    parsed = parse_request(body.encode(), JSON).resource_spans[0].scope_spans[0].spans[0]
    assert (parsed.trace_id, parsed.span_id) == (b"\xff" * 16, b"\xff" * 8)
    assert parsed.attributes[0].value.bytes_value == b"\xfb\xff\xbf"
