"""A store of registers that speaks JSON Lines, and sends all of them to its peers again and again.

Arguments: its address, and those of its peers. The highest Lamport timestamp wins, and nothing is
kept on disk.
"""

import json
import socket
import sys
import threading
import time
from contextlib import suppress
from socketserver import StreamRequestHandler, ThreadingTCPServer

LOCK = threading.Lock()
REGISTERS = {}
"""The timestamp, the node and the value of each key."""


def connect(address):
    host, port = address.split(":")
    return socket.create_connection((host, port))


def gossip(peer):
    """Uses a new connection each time and closes it at once, so its owner cannot be looked up."""
    while True:
        time.sleep(0.1)
        with LOCK:
            message = json.dumps(["merge", REGISTERS])
        with suppress(OSError), connect(peer) as connection:
            connection.sendall(message.encode() + b"\n")


def execute(function, argument, value=None):
    if function == "merge":
        for key, version in argument.items():
            REGISTERS[key] = max(version, REGISTERS.get(key, version))
        return None
    if function == "write":
        clock = max((timestamp for timestamp, _, _ in REGISTERS.values()), default=0)
        REGISTERS[argument] = [clock + 1, sys.argv[1], value]
    return REGISTERS.get(argument, [None])[-1]


class Handler(StreamRequestHandler):
    def handle(self):
        with suppress(OSError, ValueError):
            for line in self.rfile:
                with LOCK:
                    response = execute(*json.loads(line))
                self.wfile.write(json.dumps(response).encode() + b"\n")


class Server(ThreadingTCPServer):
    allow_reuse_address = True
    request_queue_size = 128


if __name__ == "__main__":
    address, *peers = sys.argv[1:]
    for peer in peers:
        threading.Thread(target=gossip, args=(peer,), daemon=True).start()
    host, port = address.split(":")
    Server((host, int(port)), Handler).serve_forever()
