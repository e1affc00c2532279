"""Serves the report of a run of any size on localhost.

The page fetches the events that are in view.

It listens only on 127.0.0.1, under a path that cannot be guessed.
"""

import secrets
from http import HTTPStatus
from http.server import ThreadingHTTPServer
from threading import Lock
from typing import Any
from urllib.parse import parse_qs

from tracekit.base.local_server import LocalHandler
from tracekit.report.html.axis import Numbering
from tracekit.report.html.data import AMPLE_EVENT_SIZE, Report
from tracekit.report.html.lines import OriginalLines
from tracekit.report.html.page import inert, page

SIZE = 3_000_000
"""The size of one response in characters, small enough to pack and unpack interactively."""
MAX_ASKED = 4
"""Maximum events that one request may name: both ends of the view, and two selected events."""
MAX_TERM_LENGTH = 1_000


class ReportServer(ThreadingHTTPServer):
    """Listens on a free port of 127.0.0.1.

    Attributes
    ----------
    url: the page's URL. Its path is unguessable, so neither other local users nor websites can read
        the run.
    """

    def __init__(self, report: Report, size: int = SIZE) -> None:
        self.report = report
        self.size = size
        self.lock = Lock()
        report.which_lines = "all"  # Only the user who can read the logs sees this page.
        # A view this short is covered by the stretches around its two ends.
        self.page = page([report], size, window=size // AMPLE_EVENT_SIZE // (2 * MAX_ASKED))
        self.root = f"/{secrets.token_urlsafe(16)}/"
        super().__init__(("127.0.0.1", 0), _Handler)
        self.url = f"http://127.0.0.1:{self.server_port}{self.root}"


def _pack_lines(lines: OriginalLines, query: dict[str, list[str]]) -> dict[str, Any]:
    """The lines that contain some terms, or those around an event or a place."""
    if "term" in query:
        terms = [term[:MAX_TERM_LENGTH] for term in query["term"]]
        return lines.pack_matches(terms, whole_numbers=query.get("whole") == ["true"])
    positions = lines.execution.derive(Numbering).positions(query.get("event", [])[:1])
    if len(positions):
        return lines.pack_around(int(lines.locate(positions)[0]))
    place = query.get("place", [""])[0]
    return lines.pack_around(int(place[:18]) if place.isdecimal() else 0)


class _Handler(LocalHandler):
    server: ReportServer

    def do_GET(self) -> None:  # noqa: N802
        server = self.server
        path, _, query = self.path.partition("?")
        if path == server.root:
            self._respond("text/html", server.page)
        elif path == f"{server.root}events":
            with server.lock:  # An execution's cache of derived data is not thread-safe.
                data = server.report.data(
                    server.size, parse_qs(query).get("around", [])[:MAX_ASKED]
                )
            self._respond("application/json", inert(data))
        elif path == f"{server.root}lines":
            with server.lock:
                data = _pack_lines(server.report.lines, parse_qs(query))
            self._respond("application/json", inert(data))
        else:
            self.send_error(HTTPStatus.NOT_FOUND)

    def _respond(self, kind: str, text: str) -> None:
        body = text.encode()
        self.send_response(HTTPStatus.OK)
        self.send_header("Content-Type", f"{kind}; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Cache-Control", "no-store")
        self.end_headers()
        self.wfile.write(body)
