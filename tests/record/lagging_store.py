"""A store whose replicas lag, and its clients, which know nothing of tracekit.

    python lagging_store.py serve LAG_NS                   prints its port
    python lagging_store.py call PORT NAME OFFSET_NS LOG   makes the call on each line of its input

Each client has its own replica, which sees its writes at once and those of others after the lag.
"""

import json
import socket
import socketserver
import sys
import threading
import time
from pathlib import Path


def serve(lag_ns):
    writes = []
    lock = threading.Lock()

    class Replica(socketserver.StreamRequestHandler):
        def handle(self):
            for call in map(json.loads, self.rfile):
                with lock:
                    now = time.monotonic_ns()
                    if call["f"] == "write":
                        writes.append((now, self, call["key"], call["value"]))
                    visible = (
                        value
                        for written, replica, key, value in reversed(writes)
                        if key == call["key"] and (replica is self or written + lag_ns <= now)
                    )
                    result = next(visible, None)
                self.wfile.write(f"{json.dumps(result)}\n".encode())

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Replica) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        sys.stdout.write(f"{server.server_address[1]}\n")
        sys.stdin.read()


def call(port, name, offset_ns, path):
    with socket.create_connection(("127.0.0.1", port)) as store, path.open("w") as log:
        responses = store.makefile()

        def record(kind, fields):
            event = {"process": name, "kind": kind, "time_ns": time.time_ns() + offset_ns}
            log.write(json.dumps(event | fields) + "\n")

        for line in sys.stdin:
            fields = json.loads(line)
            record("invoke", fields)
            store.sendall(line.encode())
            result = json.loads(responses.readline())
            record("ok", fields | {"value": result})
            sys.stdout.write(f"{json.dumps(result)}\n")


if __name__ == "__main__":
    sys.stdout.reconfigure(line_buffering=True)
    match sys.argv[1:]:
        case ["serve", lag_ns]:
            serve(int(lag_ns))
        case ["call", port, name, offset_ns, log]:
            call(int(port), name, int(offset_ns), Path(log))
