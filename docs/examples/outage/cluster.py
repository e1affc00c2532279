"""A misconfigured etcd cluster: ``python cluster.py FOLDER`` runs it and writes its logs there.

It starts three members on loopback, kills the leader, and waits until another takes over or each
has lost a dozen elections. It needs ``etcd`` on the path. The guide "My cluster is down" finds
and repairs the mistake.

The logs in ``down`` come from this cluster on etcd 3.4.23, and those in ``repaired`` from the
repaired one. Both recordings were stopped 15 s after the leader was killed.
"""

import re
import socket
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

TOKENS = {"n1": "shop", "n2": "shop", "n3": "shop-staging"}
LOST_ELECTIONS = 12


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


def last_term(folder: Path, name: str, role: str) -> int:
    """Returns the last term in which a member took a role, or 0."""
    log = (folder / f"{name}.log").read_text()
    terms = re.findall(rf"became {role} at term (\d+)", log)
    return max(map(int, terms), default=0)


def wait_for_leader(folder: Path) -> str:
    for _ in range(30):
        time.sleep(4)
        latest = max(TOKENS, key=lambda name: last_term(folder, name, "leader"))
        if last_term(folder, latest, "leader"):
            return latest
    raise TimeoutError(f"no member became leader; see the logs in {folder}")


def wait_for_outcome(folder: Path, killed: str) -> None:
    """Waits until a survivor takes over, or each has lost many elections."""
    term = last_term(folder, killed, "leader")
    survivors = [name for name in TOKENS if name != killed]
    for _ in range(120):
        time.sleep(1)
        if any(last_term(folder, name, "leader") > term for name in survivors):
            return
        if all(last_term(folder, name, "candidate") > term + LOST_ELECTIONS for name in survivors):
            return
    raise TimeoutError(f"the survivors held too few elections; see the logs in {folder}")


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
        wait_for_outcome(folder, leader)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
