"""A store of lists that speaks JSON Lines.

Arguments: its address, and that of the primary if it is not one.
"""

import json
import os
import socket
import sys
import threading
from pathlib import Path
from socketserver import StreamRequestHandler, ThreadingTCPServer

LOCK = threading.Lock()


def ask(address, *request):
    host, port = address.split(":")
    with socket.create_connection((host, port)) as connection, connection.makefile() as responses:
        connection.sendall(json.dumps(request).encode() + b"\n")
        return json.loads(responses.readline())


def execute(key, value=None):
    if key == "crash":
        os._exit(7)
    with LOCK, Path(key).open("a+") as file:
        if value is not None:
            file.write(f"{value}\n")
        file.seek(0)
        return list(map(int, file))


class Handler(StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            request = json.loads(line)
            response = ask(sys.argv[2], *request) if sys.argv[2:] else execute(*request)
            self.wfile.write(json.dumps(response).encode() + b"\n")


class Server(ThreadingTCPServer):
    allow_reuse_address = True
    request_queue_size = 128


if __name__ == "__main__":
    sys.stderr.write("starting\n")
    host, port = sys.argv[1].split(":")
    Server((host, int(port)), Handler).serve_forever()
