"""A PySyncObj follower commits its stale entries when it receives the first piece of a snapshot.

A leader is paused with a write that only it has. The others elect a new leader, overwrite that index and compact their
logs. The old leader resumes, and reports success for the write. Then the rest of the snapshot erases it.
"""

import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any
from xmlrpc.client import ServerProxy

import click
from embedded import Nodes

CONNECTION_TIMEOUT_S = 3.5  # This is the library's default.


class Servers(Nodes):
    program = "pysyncobj_snapshot_node.py"

    def __init__(self, output: Path) -> None:
        super().__init__(3)
        self.nodes = ["S0", "S1", "S2"]  # State lines number the servers from 0.
        self.output = output

    def settings(self, node: str) -> dict[str, Any]:
        return {**super().settings(node), "output": str(self.output)}

    def remote(self, node: str) -> Any:
        return ServerProxy(f"http://{self.address(node)}")

    def wait_for_value(self, nodes: list[str], key: str, value: int) -> None:
        self.wait_for(f"{key}={value}", lambda: all(self.remote(node).local_value(key) == value for node in nodes))

    def compact(self, node: str) -> None:
        self.remote(node).forceLogCompaction()
        self.wait_for("the compaction", self.remote(node).is_compacted)


@click.command(help=__doc__)
@click.argument("output", type=click.Path(dir_okay=False, resolve_path=True, path_type=Path))
@click.option("--compact/--no-compact", default=True, help="Whether the others compact their logs during the pause.")
def main(output: Path, compact: bool) -> None:
    output.write_text("")
    with ThreadPoolExecutor() as background, Servers(output) as servers:
        servers.remote(servers.leader()).write("x", 1)
        servers.wait_for_value(servers.nodes, "x", 1)

        old_leader = servers.leader()
        others = servers.others(old_leader)
        outcome = background.submit(servers.remote(old_leader).write_and_pause, "x", 2)
        new_leader = servers.wait_for("a new leader", lambda: next(filter(servers.is_leader, others), None))
        servers.remote(new_leader).write("y", 1)
        servers.wait_for_value(others, "y", 1)
        if compact:
            for node in others:
                servers.compact(node)

        # Until its connections time out, the old leader would find the new entries in its sockets.
        time.sleep(CONNECTION_TIMEOUT_S + 1)
        servers.resume(old_leader)
        click.echo(f"{old_leader} responded {outcome.result()} to the write of x=2.")
        servers.wait_for_value(servers.nodes, "y", 1)
        values = [f"{node} has x={servers.remote(node).local_value('x')}" for node in servers.nodes]
        click.echo(f"After catching up, {', '.join(values)}.")


if __name__ == "__main__":
    main()
