"""The OTLP receiver over real sockets, and with the real OpenTelemetry SDK as in docs/formats/spans.md."""

from __future__ import annotations

import gzip
import json
import os
import signal
import socket
import subprocess
import sys
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import pytest

from tests.formats.spans import events, otlp, span, trace_of
from tracekit.analysis import analyze
from tracekit.cli.main import main
from tracekit.errors import TracekitError
from tracekit.inputs.reading import read_trace
from tracekit.record import otlp as receiving
from tracekit.record.otlp import JSON, PROTOBUF, Receiver
from tracekit.results import Verdict

ROOT = Path(__file__).parents[2]
MAPPING = ROOT / "docs/examples/shop.toml"


def run_shop(folder: Path, endpoint: str, *options: str) -> None:
    environment = {name: value for name, value in os.environ.items() if not name.startswith("OTEL_")}
    environment |= {"OTEL_EXPORTER_OTLP_ENDPOINT": endpoint, "OTEL_EXPORTER_OTLP_TIMEOUT": "120", "no_proxy": "*"}
    subprocess.run([sys.executable, ROOT / "docs/examples/shop.py", *options], cwd=folder, env=environment, check=True)


def test_the_stale_cache_of_the_shop_is_found(tmp_path: Path) -> None:
    command = [sys.executable, "-m", "tracekit", "record", "otlp", "--port", "0", "--then", "analyze"]
    output = tmp_path / "spans.parquet"
    with subprocess.Popen(
        [*command, "-o", output], cwd=ROOT, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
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
        "1 call tried again",
    ):
        assert fact in said
    assert analyze(read_trace(output, str(MAPPING))).verdict is Verdict.VIOLATED
    assert MAPPING.read_text() in (ROOT / "docs/formats/spans.md").read_text("utf-8")


def test_the_shop_is_correct_without_its_cache(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    with Receiver(tmp_path / "spans.pb", 0) as receiver:
        run_shop(tmp_path, receiver.endpoint)
    assert analyze(read_trace(receiver.path, str(MAPPING))).verdict is Verdict.HOLDS
    with pytest.raises(SystemExit):
        main(["analyze", str(tmp_path / "stock.log"), str(tmp_path / "shop.log")])
    assert "9 sent, 9 received" in capsys.readouterr().out


def post(receiver: Receiver, body: Any, kind: str = JSON, encoding: str = "identity", path: str = "/v1/traces") -> int:
    with closing(HTTPConnection("127.0.0.1", receiver.server_port)) as connection:
        connection.request("POST", path, body, {"Content-Type": kind, "Content-Encoding": encoding})
        return connection.getresponse().status


def test_what_is_acknowledged_is_in_the_file(tmp_path: Path) -> None:
    spans = [span(1, "client", 1, 9), span(2, "server", 2, 8, 1, "b")]
    first, second = (json.dumps(otlp([one])).encode() for one in spans)
    (tmp_path / "spans.pb").write_text("an older recording")
    with Receiver(tmp_path / "spans.pb", 0) as receiver:
        assert receiver.server_address[0] == "127.0.0.1"
        assert post(receiver, gzip.compress(first), encoding="gzip") == 200
        assert post(receiver, iter([second[:9], second[9:]])) == 200, "in chunks"
        assert events(read_trace(receiver.path)) == events(trace_of(tmp_path, spans))


def test_refusals(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(receiving, "MAX_REQUEST_BYTES", 1000)
    with Receiver(tmp_path / "spans.pb", 0) as receiver:
        assert (
            post(receiver, b"\xff", PROTOBUF) == post(receiver, b'{"resourceSpans":7}') == post(receiver, b"7") == 400
        )
        assert post(receiver, gzip.compress(bytes(100_000)), encoding="gzip") == 413
        assert post(receiver, b"{}", "text/plain") == post(receiver, b"{}", encoding="zstd") == 415
        assert (post(receiver, b"{}", path="/"), post(receiver, b"{}", path="/v1/metrics")) == (404, 200)
        with socket.create_connection(("127.0.0.1", receiver.server_port)) as grpc:
            grpc.sendall(b"PRI * HTTP/2.0\r\n")
            grpc.recv(1)
        assert receiver.refused == 8 and "gRPC" in receiver.reason
        with pytest.raises(TracekitError, match="TK243"):
            Receiver(tmp_path / "other.pb", receiver.server_port)
    assert not receiver.path.exists()


def test_no_spans_are_an_error(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit, match="2"):
        main(["record", "otlp", "--port", "0", "--duration", "1ms", "-o", str(tmp_path / "spans.pb")])
    assert "TK244" in capsys.readouterr().err
