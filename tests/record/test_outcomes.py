"""A call is `fail` only if no attempt can have been sent.

Real libraries retry and follow redirects silently.
"""

import socket
import threading
from collections.abc import Callable
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, HTTPServer
from types import SimpleNamespace
from urllib.request import ProxyHandler, build_opener

import pytest
import requests
import urllib3

from tracekit.analysis.whole import analyze
from tracekit.record.clients import Rejected
from tracekit.record.history import History, Session
from tracekit.record.workloads import WORKLOADS, Call
from tracekit.trace.run import Run

HTTP = build_opener(ProxyHandler({}))


def retry_of_urllib3(url: str) -> None:
    with urllib3.PoolManager() as pool:
        pool.request("PUT", f"{url}/drop", body=b"1")


def retry_of_requests(url: str) -> None:
    with requests.Session() as session:
        session.trust_env = False
        session.mount("http://", requests.adapters.HTTPAdapter(max_retries=1))
        session.put(f"{url}/drop", b"1")


def redirect(url: str) -> None:
    HTTP.open(f"{url}/redirect", b"1")


def two_requests(url: str) -> None:
    HTTP.open(url, b"1").close()
    HTTP.open(url, b"1")


def own_retry(url: str) -> None:
    """Its exception is a bare refusal, without a cause or context."""
    with suppress(OSError):
        HTTP.open(f"{url}/drop", b"1")
    socket.create_connection(("127.0.0.1", int(url.rpartition(":")[2])))


@pytest.mark.parametrize(
    "write", [retry_of_urllib3, retry_of_requests, redirect, two_requests, own_retry]
)
def test_a_write_that_is_stored_before_a_refusal_is_unknown(write: Callable[[str], None]) -> None:
    stored = []

    class Crashing(BaseHTTPRequestHandler):
        def do_PUT(self) -> None:
            stored.append(int(self.rfile.read(1)))
            self.server.socket.close()
            if self.path != "/drop":
                status = b"303 See Other\r\nLocation: /" if self.path == "/redirect" else b"200 OK"
                self.wfile.write(b"HTTP/1.0 %s\r\n\r\n" % status)

        def do_POST(self) -> None:
            self.do_PUT()

    history = History(Run(model=WORKLOADS["register"].model))
    with HTTPServer(("127.0.0.1", 0), Crashing) as server:
        threading.Thread(target=server.handle_request, daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}"
        client = SimpleNamespace(write=lambda key, value: write(url), read=lambda key: stored[-1])
        session = Session("c1", history, lambda: client)
        outcome = session.perform(Call("write", "x", 1))
    assert session.perform(Call("read", "x")).value == 1
    assert outcome.kind == "info" and analyze(history.trace()).exit_code == 0


@pytest.mark.parametrize(
    ("error", "in_constructor", "kind"),
    [(Rejected(), False, "fail"), (TimeoutError(), True, "fail"), (TimeoutError(), False, "info")],
)
def test_only_some_errors_prove_that_a_call_failed(
    error: Exception, in_constructor: bool, kind: str
) -> None:
    def throw(*_: object) -> None:
        raise error

    session = Session(
        "c1", History(Run()), throw if in_constructor else lambda: SimpleNamespace(write=throw)
    )
    assert session.perform(Call("write", "x", 1)).kind == kind
