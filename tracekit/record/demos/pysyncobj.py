"""In PySyncObj 0.3.10, a follower copies its leader's commit index even if it is lower.

Later releases fix this.

pip fetches both releases into the user's cache, because one environment cannot hold two.
"""

import os
import subprocess
import sys
import tempfile
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any
from xmlrpc.client import ServerProxy

from tracekit.errors import TracekitError
from tracekit.inputs.whole.one_file import read_trace
from tracekit.record.cluster import Cluster
from tracekit.record.demos import Analysis, prepare_to_save
from tracekit.trace.join import join
from tracekit.trace.trace import Trace

BROKEN = "0.3.10"
FIXED = "0.3.17"


def run(folder: Path, say: Callable[[str], None]) -> list[Analysis]:
    """Runs the same steps with both releases."""
    analyses = []
    for version in (BROKEN, FIXED):
        library = release(version, say)
        path = folder / f"{version}.parquet"
        save = prepare_to_save(path)
        say(f"starting 3 servers of PySyncObj {version}")
        with SyncObjCluster(library) as cluster:
            _change_leader_after_commit(cluster, say)
            save(join([cluster.finish(node) for node in cluster.nodes]))
        analyses.append(Analysis(version, [path], violated=version == BROKEN))
    return analyses


def _change_leader_after_commit(cluster: SyncObjCluster, say: Callable[[str], None]) -> None:
    cluster.fire("n1", "election")
    say("n1 is elected, and appends entry 2")
    # the old release acknowledges an entry one message late
    if cluster.step("n1")["raft.commit"] < 2:
        cluster.fire("n1", "heartbeat")
    say(
        f"n1 has commit index {cluster.step('n1')['raft.commit']}; "
        "n2 times out before it learns this"
    )
    cluster.fire("n2", "election")
    say(f"n2 is elected; n1 has commit index {cluster.step('n1')['raft.commit']}")
    for _ in range(2):
        cluster.fire("n2", "heartbeat")


class SyncObjCluster(Cluster):
    """Three `pysyncobj_node` processes, which use the release in the folder `library`."""

    def __init__(self, library: Path) -> None:
        super().__init__(3)
        self._library = library

    def command(self, node: str) -> list[str]:
        members = [f"{member}={self.address(member, 'peer')}" for member in self.nodes]
        arguments = [str(self._library), node, str(self.port(node, "client")), *members]
        return [sys.executable, "-P", "-m", f"{__package__}.pysyncobj_node", *arguments]

    def is_ready(self, node: str) -> bool:
        # both ends must step to connect
        states = {member: self.step(member) for member in self.nodes}
        return bool(states[node]["peers"] == len(self.nodes) - 1)

    def _remote(self, node: str) -> ServerProxy:
        return ServerProxy(f"http://{self.endpoint(node)}")

    def step(self, node: str) -> Any:
        """Calls `Node.step` on a node."""
        return self._remote(node).step()

    def finish(self, node: str) -> Trace:
        """Ends a node's recording, and reads it."""
        self._remote(node).finish()
        return read_trace(self.folder / node / f"{node}.jsonl")

    def fire(self, node: str, timer: str) -> None:
        """Fires a timer, and waits until every resulting message has been handled."""
        self._remote(node).fire(timer)
        # Nodes only work during a step, so their counts form a consistent snapshot.
        self.wait_for(
            "all messages",
            lambda: not sum(s["sent"] - s["received"] for s in map(self.step, self.nodes)),
        )


def release(version: str, say: Callable[[str], None]) -> Path:
    """The cached folder of a release, which pip fetches on first use.

    One environment cannot hold two releases.

    Raises TracekitError TK501 if pip fails.
    """
    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache").absolute() / "tracekit"
    folder = cache / f"pysyncobj-{version}"
    if folder.exists():
        return folder
    say(f"fetching PySyncObj {version} with pip into {cache}")

    # The kernel cache shares it, and must stay private.
    cache.mkdir(0o700, parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=cache) as partial:
        install = ["pip", "install", "--no-deps", f"pysyncobj=={version}", "--target"]
        pip = subprocess.run(
            [sys.executable, "-P", "-m", *install, f"{partial}/new"], capture_output=True, text=True
        )
        if pip.returncode:
            raise TracekitError(
                "TK501",
                f"PySyncObj {version} could not be fetched",
                found="\n".join(pip.stderr.splitlines()[-3:]),
                help=f"{' '.join(install)} {folder}",
            )
        with suppress(OSError):  # another run was faster
            Path(partial, "new").rename(folder)
    return folder
