"""Faults hit what they name and nothing else. Links are judged by what arrives during a cut."""

import socket
from contextlib import closing

import pytest

from docs.examples.gossip.cluster import Replicas
from tests.record import toy_system
from tests.record.support import events, require, tracekit
from tests.record.toy_server import ask
from tests.support.platforms import needs_unix
from tracekit.inputs.whole.one_file import read_trace
from tracekit.record.cluster import host_of
from tracekit.record.history import History
from tracekit.record.nemesis import Nemesis
from tracekit.record.schedule import Turn
from tracekit.trace.run import Run

pytestmark = [pytest.mark.usefixtures("scratch"), needs_unix]
SHORT = ("--duration=300ms", "--timeout=60s", "--settle=0s", "--clients=3", "--then=analyze")


def write_own_keys(cluster):
    for node in cluster.nodes:
        ask(cluster.address(node), node, 1)


def find_arrivals(cluster):
    """The pairs of a node and another one that has its key."""
    return {
        (writer, reader)
        for writer in cluster.nodes
        for reader in cluster.others(writer)
        if ask(cluster.address(reader), writer, None)
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    ("one_way", "from_victim"), [(False, set()), (True, {("n1", "n2"), ("n1", "n3")})]
)
def test_a_cluster_written_as_the_guide_says_keeps_its_healthy_links(one_way, from_victim):
    healthy = {("n2", "n3"), ("n3", "n2"), *from_victim}
    with Replicas(3) as cluster:
        network = host_of(cluster).network
        with Nemesis(cluster, History(Run()), print).partition("n1", one_way=one_way):
            write_own_keys(cluster)
            cluster.wait_for("healthy links", lambda: find_arrivals(cluster) >= healthy)
            held = network.delayed_chunks
            cluster.wait_for("more gossip", lambda: network.delayed_chunks > held + 20)
            assert find_arrivals(cluster) == healthy
        cluster.wait_for("all links", lambda: len(find_arrivals(cluster)) == 6)
    assert not network.unattributed


@pytest.mark.slow
def test_traffic_of_unknown_origin_is_held_back_counted_and_reported():
    class SharedAddresses(Replicas):
        def proxy(self, target, source):
            return super().proxy(target)

        def fail_over(self, lost):  # It is called during the cut.
            write_own_keys(self)
            self.wait_for("such traffic", lambda: host_of(self).network.unattributed > 20)
            assert not [pair for pair in find_arrivals(self) if lost in pair]

    said = []
    with SharedAddresses(3) as cluster:
        nemesis = Nemesis(cluster, History(Run()), said.append)
        nemesis.inject(Turn("partition", "n1", False, 0, 0, False))
        cluster.wait_for("all links", lambda: len(find_arrivals(cluster)) == 6)
    assert "connections of unknown origin" in said[-1]
    assert "self.proxy(other, source=node)" in said[-1]


@pytest.mark.slow
def test_a_one_way_partition_holds_back_the_responses_to_its_victim():
    with toy_system.Servers(2) as cluster:
        host, port = cluster.proxy("n1", "client", source="n2").split(":")
        nemesis = Nemesis(cluster, History(Run()), print)
        with closing(socket.create_connection((host, port))) as connection:
            with nemesis.partition("n2", one_way=True):
                connection.sendall(b'["x", 1]\n')
                cluster.wait_for("the response", lambda: host_of(cluster).network.delayed_chunks)
                assert ask(cluster.address("n1"), "x") == [1]
                with pytest.raises(BlockingIOError):
                    connection.recv(100, socket.MSG_DONTWAIT)
            assert connection.recv(100) == b"[1]\n"


@pytest.mark.slow
def test_a_system_that_persists_passes_and_the_output_lists_its_faults(capsys):
    faults = "--faults=kill-majority,kill-all,partition-one-way,pause"
    assert tracekit("record", toy_system.__file__, "--start=3", faults, *SHORT) == 0
    recorded = [
        (event["name"].removeprefix("fault."), event["fault.process"] or event["fault.groups"])
        for event in events(read_trace("history.parquet"))
        if event["name"]
    ]
    assert recorded[:11] == [
        *((name, node) for name in ("kill", "kill-end") for node in ("n1", "n2")),
        *((name, node) for name in ("kill", "kill-end") for node in ("n1", "n2", "n3")),
        ("one-way-partition", ["n2 n3", "n1"]),
    ]
    assert "1 pause, 3 processes crashed" in " ".join(capsys.readouterr().out.split())


@pytest.mark.slow
def test_only_killing_all_nodes_shows_that_a_store_keeps_nothing_on_disk():
    with Replicas(3) as cluster:
        nemesis = Nemesis(cluster, History(Run()), print)
        write_own_keys(cluster)
        for fault in ("kill", "kill-majority", "kill-all"):
            cluster.wait_for("all keys", lambda: len(find_arrivals(cluster)) == 6)
            nemesis.inject(Turn(fault, "n3", False, 0, 0, False))
        cluster.wait_until_ready()
        assert not find_arrivals(cluster)


@pytest.mark.slow
def test_etcd_loses_nothing_if_several_members_are_killed():
    require("etcd")
    options = ("--workload=append", "--faults=kill-majority,kill-all", "--duration=3s")
    assert tracekit("record", "etcd", "--start=3", *options, "--then=analyze") == 0


def test_servers_keep_the_locale_and_the_time_zone_but_no_other_settings(monkeypatch):
    kept = {"LC_ALL": "C.UTF-8", "LANG": "C", "TZ": "Asia/Tokyo"}
    for name, value in {**kept, "ETCD_WAL_DIR": "wal"}.items():
        monkeypatch.setenv(name, value)
    with Replicas(1) as cluster:
        cluster.run("n1", ["env"])
        printed = cluster.log("n1").read_text().splitlines()
    assert {f"{name}={value}" for name, value in kept.items()} <= set(printed)
    assert "ETCD_WAL_DIR=wal" not in printed
