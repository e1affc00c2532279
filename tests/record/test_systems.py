"""Real servers: every workload works on each system, and faults have their effect."""

import socket
import sys
import time
from contextlib import closing, suppress
from functools import partial
from pathlib import Path

import pytest

from tests.record.servers import ShardedRedis
from tests.record.support import events, require, tracekit
from tracekit.analysis.whole import analyze
from tracekit.errors import TracekitError
from tracekit.inputs.whole.one_file import read_trace
from tracekit.record.clients import Target
from tracekit.record.cluster import WAIT_LIMIT_S, Cluster, host_of
from tracekit.record.history import History, Session
from tracekit.record.load import running
from tracekit.record.nemesis import Nemesis
from tracekit.record.recording import sessions
from tracekit.record.systems import System, etcd, redis, zookeeper
from tracekit.record.workloads import Call, Workload
from tracekit.trace.run import Run

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("scratch")]


def listening_hosts(cluster: Cluster) -> set[str]:
    """Where the servers listen, in the notation of /proc."""
    files = set()
    for process in host_of(cluster).processes.values():
        for descriptor in Path(f"/proc/{process.pid}/fd").iterdir():
            with suppress(OSError):
                files.add(str(descriptor.readlink()))
    rows = [
        line.split()
        for table in Path("/proc/net").glob("tcp*")
        for line in table.read_text().splitlines()
    ]
    return {
        row[1].partition(":")[0] for row in rows if row[3] == "0A" and f"socket:[{row[9]}]" in files
    }


def assert_holds(system: System, cluster: Cluster, workload: Workload) -> None:
    history = History(Run(model=workload.model))
    endpoints = [cluster.endpoint(node) for node in cluster.nodes]
    clients = sessions(
        system, [Target(endpoint, 10, {}, endpoints) for endpoint in endpoints], history, 3
    )
    with running(clients, workload, keys=2, rate=500, grace=WAIT_LIMIT_S):
        cluster.wait_for("answers", lambda: history.outcomes["ok"] >= 20)
    assert analyze(history.trace()).exit_code == 0, workload.model


def write(system: System, cluster: Cluster, node: str, timeout: float) -> str:
    connect = partial(system.connect, Target(cluster.endpoint(node), timeout))
    with closing(Session("c1", History(Run()), connect)) as session:
        return session.perform(Call("write", "x", 1)).kind


@pytest.mark.parametrize(
    "system", [etcd.SYSTEM, redis.SYSTEM, zookeeper.SYSTEM], ids=lambda system: system.name
)
def test_workloads_and_faults(system: System) -> None:
    require(system.name)
    with system.cluster(3) as cluster:
        assert sys.platform != "linux" or listening_hosts(cluster) == {"0100007F"}
        for workload in system.workloads.values():
            assert_holds(system, cluster, workload)
        nemesis = Nemesis(cluster, History(Run()), print)
        old = cluster.leader()
        with nemesis.partition(old):
            nemesis.fail_over(old)
            others = cluster.others(old)
            cluster.wait_for(
                "a write", lambda: any(write(system, cluster, node, 2) == "ok" for node in others)
            )
            if system is redis.SYSTEM:
                assert write(system, cluster, old, WAIT_LIMIT_S) == "ok", (
                    "Redis has two primaries now"
                )
            else:
                assert write(system, cluster, old, 0.3) != "ok"
            with nemesis.kill(old):
                assert write(system, cluster, old, WAIT_LIMIT_S) == "fail"


def test_a_command_that_times_out_is_unknown_and_takes_effect_once() -> None:
    require("redis")
    with redis.RedisCluster(1) as cluster:
        history = History(Run())
        session = Session(
            "c1", history, partial(redis.connect, Target(cluster.endpoint("n1"), 0.2))
        )
        cluster.wait_for("a connection", lambda: session.perform(Call("read", "y")).kind == "ok")
        with Nemesis(cluster, history, print).pause("n1"):
            assert session.perform(Call("append", "x", 1)).kind == "info"
        assert (
            cluster.wait_for("the append", lambda: cluster.ask("n1", "LLEN", f"{history.prefix}x"))
            == 1
        )


def test_a_redis_cluster_is_followed_to_the_node_with_the_key() -> None:
    require("redis")
    with ShardedRedis() as cluster:
        history = History(Run())
        endpoint = cluster.endpoint("n1")
        history.prefix = ""
        session = Session("c1", history, partial(redis.connect, Target(endpoint, WAIT_LIMIT_S)))
        outcome = session.perform(Call("write", "x", 1))
        assert outcome.kind == "fail" and "CLUSTERDOWN" in str(outcome.error)
        cluster.form()

        options = (
            "--workload=cas",
            "--keys=20",
            "--duration=300ms",
            "--timeout=60s",
            "--then=analyze",
        )
        assert tracekit("record", "redis", "--endpoints", endpoint, *options) == 0
        assert not any(event.get("error") for event in events(read_trace("history.parquet")))
        assert [cluster.ask(node, "DBSIZE") for node in cluster.nodes] == [0, 0]

        # x belongs to n2, so n1 answers MOVED. While the slot migrates to n1, n2 answers ASK for
        # keys that it lacks.
        assert (
            session.perform(Call("write", "x", 1)).kind == "ok"
            and cluster.ask("n2", "GET", "x") == "1"
        )
        slot = cluster.ask("n1", "CLUSTER", "KEYSLOT", "x")
        cluster.ask(
            "n1", "CLUSTER", "SETSLOT", slot, "IMPORTING", cluster.ask("n2", "CLUSTER", "MYID")
        )
        cluster.ask(
            "n2", "CLUSTER", "SETSLOT", slot, "MIGRATING", cluster.ask("n1", "CLUSTER", "MYID")
        )
        assert session.perform(Call("append", "{x}new", 2)).kind == "ok"
        assert (
            session.perform(Call("read_list", "{x}new")).value == [2]
            and cluster.ask("n1", "DBSIZE") == 1
        )

        cluster.kill("n2")
        assert [session.perform(Call("write", "x", value)).kind for value in (3, 4)] == [
            "info",
            "fail",
        ]


def test_a_proxy_delays_both_ways_and_loses_nothing_in_a_partition() -> None:
    require("redis")
    with redis.RedisCluster(2) as cluster:
        nemesis = Nemesis(cluster, History(Run()), print)
        host, port = cluster.proxy("n1", "client", source="n2").split(":")
        with socket.create_connection((host, port), WAIT_LIMIT_S) as link:
            link.settimeout(0.1)
            with nemesis.partition("n2"):
                link.sendall(b"INCR x\r\n")
                with pytest.raises(TimeoutError):
                    link.recv(100)
            link.settimeout(WAIT_LIMIT_S)
            assert link.recv(100) == b":1\r\n"
            with nemesis.delay("n1", 0.05):
                sent = time.monotonic()
                link.sendall(b"INCR x\r\n")
                assert link.recv(100) == b":2\r\n" and time.monotonic() - sent >= 0.1


def test_a_server_that_does_not_start_is_quoted_and_the_others_are_stopped() -> None:
    class Misconfigured(redis.RedisCluster):
        def command(self, node: str) -> list[str]:
            return super().command(node) + ["--no-such-option", "1"] * (node == "n2")

    require("redis")
    with pytest.raises(TracekitError, match=r"(?s)TK502.*n2.*no-such-option"), Misconfigured(3):
        pass
