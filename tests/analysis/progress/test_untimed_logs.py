"""Separate logs without times, whose order on the command line says nothing."""

import pytest

import tracekit

LINES = ["stands in term {term} => candidate", "leads term {term} => leader"]
LOOKS = "New election. My id = {id}, proposed zxid=0x0"
FOLLOWS = "FOLLOWING - LEADER ELECTION TOOK - 321 MS"
LEADS = "Have quorum of supporters, sids: [[1, 2]]; setting last processed zxid: 0x100000000"


def write_zookeeper_log(folder, server, messages):
    prefix = f"[QuorumPeer[myid={server}]] INFO org.apache.zookeeper.server.quorum.QuorumPeer"
    lines = [f"{prefix} - {message.format(id=server)}\n" for message in messages]
    (folder / f"zk{server}.log").write_text("".join(lines))


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("leader", "follower"), [(1, 2), (2, 1)])
@pytest.mark.parametrize(("ending", "code"), [([LOOKS], 3), ([LOOKS, FOLLOWS], 0)])
def test_a_server_that_still_looks_blocks_a_pass(tmp_path, leader, follower, ending, code):
    write_zookeeper_log(tmp_path, leader, [LOOKS, LEADS])
    write_zookeeper_log(tmp_path, follower, [LOOKS, FOLLOWS, *ending])
    assert tracekit.analyze(tmp_path, checks="progress").exit_code == code
    assert tracekit.analyze(tmp_path).exit_code == 0


@pytest.mark.slow
@pytest.mark.parametrize(("term", "code"), [(2, 0), (3, 3)])
def test_a_leader_ends_only_the_candidacies_up_to_its_term(tmp_path, term, code):
    (tmp_path / "n1.log").write_text(f"stands in term 1\nleads term 1\nstands in term {term}\n")
    (tmp_path / "n2.log").write_text("stands in term 2\nleads term 2\n")
    assert tracekit.analyze(tmp_path, lines=LINES, checks="progress").exit_code == code
