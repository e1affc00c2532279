"""What tracekit's HTTP servers on 127.0.0.1 share: they serve local programs, but not websites.

A website can make its visitor's browser send requests to 127.0.0.1. The Origin header then names
the website. If the website points its own name at 127.0.0.1 (DNS rebinding), the Host header does.
"""

import re
from contextlib import suppress
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
from typing import Any

LOCAL_HOST = re.compile(
    r"(?i)(\[[\da-f:.]+\]|\d+(\.\d+){3}|[\w-]+|[\w.-]+\.(localhost|local|internal)\.?)(:\d+)?"
)
"""IP addresses, and names that nobody can register on the internet, with any port.

Requests from containers and through tunnels have such names: ``host.docker.internal``,
``collector``, ``172.17.0.1``.
"""


class LocalHandler(BaseHTTPRequestHandler):
    """Refuses a foreign Host or Origin with status 403, whatever the method.

    It keeps no request log.
    """

    def handle(self) -> None:
        with suppress(ConnectionError, TimeoutError):  # The client has gone.
            super().handle()

    def parse_request(self) -> bool:
        if not super().parse_request():
            return False
        host = self.headers.get("Host", "localhost").strip()  # Browsers always send it.
        if not LOCAL_HOST.fullmatch(host):
            reason = "the Host header names another machine; use 127.0.0.1 or localhost in the URL"
        elif self.headers.get("Origin", f"http://{host}").lower() != f"http://{host}".lower():
            reason = "the Origin header names another website, and websites may not use this server"
        else:
            return True
        self.send_error(HTTPStatus.FORBIDDEN, explain=reason)
        return False

    def log_message(self, *_: Any) -> None:
        pass
