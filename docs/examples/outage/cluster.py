"""A misconfigured etcd cluster: ``python cluster.py FOLDER`` runs it and writes its logs there.

It starts three members on loopback, kills the leader, and gives the others 15 s to take over. It
needs ``etcd`` on the path. The guide "My cluster is down" finds and repairs the mistake.

The logs in ``down`` come from this script and etcd 3.4.23. Those in ``repaired`` come from the
repaired script.
"""

import socket
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

TOKENS = {"n1": "shop", "n2": "shop", "n3": "shop-staging"}


def free_urls() -> tuple[dict[str, str], dict[str, str]]:
    """Returns each member's URL for its peers, and its URL for clients."""
    peers: dict[str, str] = {}
    clients: dict[str, str] = {}
    with ExitStack() as listeners:
        for urls in (peers, clients):
            for name in TOKENS:
                listener = listeners.enter_context(socket.create_server(("127.0.0.1", 0)))
                urls[name] = f"http://127.0.0.1:{listener.getsockname()[1]}"
    return peers, clients


def command(name: str, peers: dict[str, str], clients: dict[str, str]) -> list[str]:
    members = ",".join(f"{member}={url}" for member, url in peers.items())
    return [
        "etcd",
        f"--name={name}",
        f"--initial-cluster={members}",
        f"--initial-cluster-token={TOKENS[name]}",
        f"--listen-peer-urls={peers[name]}",
        f"--initial-advertise-peer-urls={peers[name]}",
        f"--listen-client-urls={clients[name]}",
        f"--advertise-client-urls={clients[name]}",
        "--logger=zap",
    ]


def wait_for_leader(folder: Path) -> str:
    for _ in range(10):
        time.sleep(4)
        for name in TOKENS:
            if "became leader" in (folder / f"{name}.log").read_text():
                return name
    raise TimeoutError(f"no member became leader; see the logs in {folder}")


def main(folder: Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    peers, clients = free_urls()
    with tempfile.TemporaryDirectory() as data, ExitStack() as running:
        members = {}
        for name in TOKENS:
            log = running.enter_context((folder / f"{name}.log").open("w"))
            member = subprocess.Popen(command(name, peers, clients), cwd=data, stderr=log)
            members[name] = running.enter_context(member)
            running.callback(member.kill)
        leader = wait_for_leader(folder)
        members[leader].kill()
        time.sleep(15)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
