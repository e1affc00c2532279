"""The ways to break a cluster, and how a run is recorded."""

import json
import math
import shutil
import threading
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from pathlib import Path
from typing import NamedTuple

from benchmarks.outages.clusters import SYSTEMS, System
from tracekit.record.clients import Target
from tracekit.record.cluster import Cluster, host_of

PAUSE_S = 0.2
TIMEOUT_S = 1.0
"""How long a client waits between writes, and for a response."""


class Scenario(NamedTuple):
    """Steps, separated by commas. Each is a key of `ACTIONS` with its servers, or ``wait SECONDS``.

    The nodes are called leader, follower and survivor, by their roles at the start.

    is_orderly: whether this is maintenance. Servers then get SIGTERM instead of SIGKILL.
    lacks_proof: whether the cluster may serve at the end without any log that shows it.
    """

    steps: str
    is_orderly: bool = False
    lacks_proof: bool = False


ACTIONS = {
    "kill": Cluster.kill,
    "start": Cluster.start,
    "pause": Cluster.pause,
    "resume": Cluster.resume,
    "cut": lambda cluster, node: host_of(cluster).network.delay(node, math.inf),
    "heal": lambda cluster, node: host_of(cluster).network.delay(node, 0),
    "await": lambda cluster, node: cluster.wait_for(node, lambda: cluster.is_ready(node)),
}
RESTART = "kill {0}, start {0}, await {0}, wait 5"
ROLLING_RESTART = ", ".join(map(RESTART.format, ("follower", "survivor", "leader")))
SHUTDOWN = "kill follower, wait 10, kill leader, wait 10, kill survivor"
WITH_ELECTIONS = {
    "leader-killed": Scenario("kill leader, wait 8"),
    "quiet-leader-killed": Scenario("wait 30, kill leader, wait 15"),
    "majority-killed": Scenario("kill leader follower, wait 32"),
    "followers-killed": Scenario("kill follower survivor, wait 32"),
    "majority-restarted": Scenario(
        "kill leader follower, wait 30, start leader follower, await leader follower, wait 10"
    ),
    "majority-paused": Scenario("pause leader follower, wait 32"),
    "majority-resumed": Scenario("pause leader follower, wait 30, resume leader follower, wait 15"),
    "partition": Scenario("cut leader follower, wait 32"),
    "partition-healed": Scenario("cut leader follower, wait 30, heal leader follower, wait 20"),
    # ZooKeeper's majority falls silent, just as if it had been killed soon after the cut.
    "leader-cut-off": Scenario("cut leader, wait 35", lacks_proof=True),
    "follower-cut-off": Scenario("cut follower, wait 35", lacks_proof=True),
    "follower-killed": Scenario("kill follower, wait 35"),
    "rolling-restart": Scenario(ROLLING_RESTART, is_orderly=True),
    "shutdown": Scenario(SHUTDOWN, is_orderly=True),
}
WITH_SENTINELS = {
    "quiet-master-killed": Scenario("wait 30, kill master, wait 20"),
    "master-paused": Scenario("pause master, wait 20"),
    "replica-killed": Scenario("kill replica, wait 35"),
    "no-replica": Scenario("kill replica, wait 5, kill master, wait 32"),
    "master-restarted": Scenario("kill replica master, wait 30, start master, wait 10"),
    "quorum-lost": Scenario("kill leader follower master, wait 32"),
    "quorum-restored": Scenario(
        "kill leader follower master, wait 15, start leader follower, wait 25"
    ),
    # A restarted Sentinel does not log that its master answers.
    "rolling-restart": Scenario(ROLLING_RESTART, is_orderly=True, lacks_proof=True),
    "shutdown": Scenario(f"kill replica master, wait 2, {SHUTDOWN}", is_orderly=True),
}
SCENARIOS = {
    f"{system}-{name}": scenario
    for system in SYSTEMS
    for name, scenario in (WITH_SENTINELS if system == "sentinel" else WITH_ELECTIONS).items()
}


def record(name: str, folder: Path) -> None:
    """Runs a scenario, and writes ``logs/NODE.log`` and ``truth.json`` to a folder."""
    scenario = SCENARIOS[name]
    system = SYSTEMS[name.partition("-")[0]]
    cluster = system.cluster()
    if scenario.is_orderly:
        cluster.kill_signal = "SIGTERM"

    writes: list[float] = []
    is_over = threading.Event()
    with cluster, ThreadPoolExecutor(len(cluster.nodes)) as clients:
        try:
            for node in cluster.nodes:
                clients.submit(_write, system, cluster.endpoint(node), writes, is_over)
            cluster.wait_for("the first writes", lambda: len(writes) > 50)
            leader = cluster.leader()
            follower, survivor = cluster.others(leader)
            roles = {"leader": leader, "follower": follower, "survivor": survivor}
            steps = {}
            for step in scenario.steps.split(", "):
                action, *arguments = (roles.get(word, word) for word in step.split())
                steps[time.time()] = " ".join([action, *arguments])
                _act(cluster, action, arguments)

            truth = {
                "steps": steps,
                "survivor": survivor if survivor in host_of(cluster).processes else leader,
                "scenario": name,
                "detection_s": system.detection_s,
                "writes": sorted(writes),
                "end": time.time(),
            }
            (folder / "logs").mkdir(parents=True, exist_ok=True)
            for node in cluster.nodes:
                shutil.copyfile(cluster.log(node), folder / "logs" / f"{node}.log")
            (folder / "truth.json").write_text(json.dumps(truth))
        finally:
            is_over.set()


def _act(cluster: Cluster, action: str, arguments: Sequence[str]) -> None:
    for argument in arguments:
        if action == "wait":
            time.sleep(float(argument))
        else:
            ACTIONS[action](cluster, argument)


def _write(system: System, endpoint: str, writes: list[float], is_over: threading.Event) -> None:
    """Keeps writing through one node, and notes when each write is acknowledged."""
    while not is_over.wait(PAUSE_S):
        with suppress(Exception), closing(system.connect(Target(endpoint, TIMEOUT_S))) as client:
            while not is_over.is_set():
                client.write("/key", 1)
                writes.append(time.time())
                time.sleep(PAUSE_S)
