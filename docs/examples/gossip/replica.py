"""One replica of a key-value store that spreads its writes by gossip.

    python replica.py NAME CLIENT_PORT PEER_PORT [PEER_ADDRESS...] [--bug merge|causality]
"""

import argparse
import json
import socket
import socketserver
import sys
import threading
import time
from contextlib import suppress
from datetime import datetime

NEAR_S = 0.1
FAR_S = 0.6
"""The time between two messages to the first peer, and to each of the others."""


class Replica:
    def __init__(self, name, bug):
        self.name = name
        self.bug = bug
        self.entries = {}  # key: [version, writer, value]
        self.lock = threading.Lock()

    def log(self, text):
        sys.stdout.write(f"{datetime.now():%F %T.%f} {self.name} {text}\n")
        sys.stdout.flush()

    def call(self, key, value):
        with self.lock:
            version, _, current = self.entries.get(key, [0, "", None])
            if value is None:
                self.log(f"get {key} = {current}")
                return current
            self.entries[key] = [version + 1, self.name, value]
            self.log(f"put {key} = {value}")
            return value

    def is_newer(self, entry, own):
        if self.bug == "merge":
            return entry[0] > own[0]  # Concurrent writes have the same version.
        return entry[:2] > own[:2]  # The writer's name breaks the tie.

    def merge(self, entries):
        with self.lock:
            for key, entry in entries.items():
                if key not in self.entries or self.is_newer(entry, self.entries[key]):
                    self.entries[key] = entry

    def news(self):
        if self.bug == "causality":  # The others send their own writes, so why repeat them?
            return {key: entry for key, entry in self.entries.items() if entry[1] == self.name}
        return dict(self.entries)

    def gossip(self, peer, period):
        host, port = peer.split(":")
        while True:
            time.sleep(period)
            with self.lock:
                news = self.news()
            with suppress(OSError), socket.create_connection((host, int(port))) as connection:
                connection.sendall(json.dumps(news).encode() + b"\n")

    def report(self):
        while True:
            with self.lock:
                self.log(f"holds { {key: entry[2] for key, entry in self.entries.items()} }")
            time.sleep(0.5)


def listen(port, respond):
    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            with suppress(OSError):
                for line in self.rfile:
                    self.wfile.write(json.dumps(respond(json.loads(line))).encode() + b"\n")

    class Server(socketserver.ThreadingTCPServer):
        allow_reuse_address = daemon_threads = True
        request_queue_size = 128

    Server(("127.0.0.1", port), Handler).serve_forever()


def in_background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("name")
    parser.add_argument("client_port", type=int)
    parser.add_argument("peer_port", type=int)
    parser.add_argument("peers", nargs="*")
    parser.add_argument("--bug")
    options = parser.parse_args()

    replica = Replica(options.name, options.bug)
    in_background(listen, options.peer_port, replica.merge)
    in_background(replica.report)
    for peer in options.peers:
        in_background(replica.gossip, peer, NEAR_S if peer == options.peers[0] else FAR_S)
    listen(options.client_port, lambda request: replica.call(*request))
