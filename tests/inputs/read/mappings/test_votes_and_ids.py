"""Lines that show votes, rival leaders and node ids in the logs of well-known systems.

We wrote these logs.
"""

from pathlib import Path

import pytest

from tests.inputs.read.mappings.library.line_meanings import SYSTEMS, ballot, mongodb, response
from tests.inputs.read.mappings.library.system_logs import (
    GLOG,
    JAVA,
    TWO_LEADERS,
    TWO_VOTES,
    analyzed,
    lines,
    outcome,
    tikv,
)


def ratis(node: str, *messages: str) -> str:
    return lines(
        JAVA, *(message.replace(" ", f" Division - {node}@group-0A", 1) for message in messages)
    )


def role(second: int, old: str, new: str, term: int) -> str:
    return f"{second} : changes role from {old:>9} to {new} at term {term} for x"


def reply(
    second: int, candidate: str, term: int, phase: str = "ELECTION", result: str = "OK"
) -> str:
    return (
        f"{second}  replies to {phase} vote request: "
        f"{candidate}<-elm#0:{result}-t{term}-last:(t:1, i:0). Peer's"
    )


def campaign(second: int, term: int, phase: str = "ELECTION") -> str:
    return (
        f"{second} -LeaderElection3 {phase} round 0: submit vote requests at term {term} for conf"
    )


STANDS = role(1, "FOLLOWER", "CANDIDATE", 4)
YIELDS = role(3, "CANDIDATE", "FOLLOWER", 5)
REFUSES = (
    "6 : Failed to recognize yew as leader for APPEND_ENTRIES since current leader is box "
    "(peerTerm = currentTerm = 7)"
)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("messages", "expected"),
    [
        ((reply(1, "yew", 5), reply(2, "box", 5)), {TWO_VOTES}),
        ((reply(1, "yew", 5), reply(2, "yew", 5), reply(3, "box", 6)), 0),
        ((reply(1, "yew", 5), reply(2, "box", 5, phase="PRE_VOTE")), 0),
        ((reply(1, "yew", 5), reply(2, "box", 5, result="FAIL")), 0),
        ((reply(1, "yew", 5), reply(2, "box", 5).partition("#")[0]), 3),
        ((STANDS, campaign(2, 5), YIELDS, reply(4, "yew", 5)), {TWO_VOTES}),
        (
            (
                STANDS,
                campaign(2, 4, "PRE_VOTE"),
                role(3, "CANDIDATE", "FOLLOWER", 4),
                reply(4, "yew", 4),
            ),
            0,
        ),
        ((STANDS, YIELDS, reply(4, "yew", 6), campaign(5, 5)), 0),
        ((reply(1, "yew", 5), REFUSES), {TWO_LEADERS}),
    ],
    ids=[
        "twice",
        "once",
        "pre-vote",
        "refusal",
        "torn",
        "own vote",
        "own pre-vote",
        "late line",
        "second leader",
    ],
)
def test_ratis_votes_once_in_a_term(
    messages: tuple[str, ...], expected: int | set[str], tmp_path: Path
) -> None:
    leads = ratis(
        "yew",
        role(1, "FOLLOWER", "CANDIDATE", 4),
        campaign(1, 5),
        role(2, "CANDIDATE", "LEADER", 5),
    )
    assert outcome(tmp_path, ratis("elm", *messages), leads) == expected


def master(second: int, node: str, name: str, id: str, term: int) -> str:
    change = (
        "master node changed {previous [], current "
        f"[{{{name}}}{{{id}}}{{e{second}}}{{10.0.0.1:9300}}]}}"
    )
    return lines(
        f"[2024-03-04TTIME,000][INFO ][o.e.c.s.ClusterApplierService] [{node}] TEXT",
        f"{second} {change}, term: {term}, version: 9, reason: ApplyCommitRequest",
    )


@pytest.mark.slow
def test_elasticsearch_masters_are_compared_by_id(tmp_path: Path) -> None:
    first = master(1, "data1", "main", "Qx7", 5)
    assert outcome(tmp_path, first, master(2, "data2", "main", "Zk2", 5)) == {TWO_LEADERS}
    assert outcome(tmp_path, first, master(2, "data2", "renamed", "Qx7", 5)) == 0


def etcd_candidate(node: int, sort: str, is_granted: bool) -> str:
    response = f"{sort}Resp" if is_granted else f"{sort}Resp rejection"
    said = ("became candidate at term 6", f"received {response} from 3 at term 6")
    return lines(GLOG, *(f"{node} raft/raft.go:459  [group 1] {node} {text}" for text in said))


def tikv_candidate(node: int, sort: str, is_granted: bool) -> str:
    fields = (
        f"[term=6] [type={sort.replace('Msg', 'MsgRequest')}Response] [from=13] "
        f"[vote={str(is_granted).lower()}] "
    )
    return tikv(node, "became candidate at term 6", 10 + node) + tikv(
        node, "received votes response", 10 + node, fields
    )


@pytest.mark.slow
@pytest.mark.parametrize("system", ["etcd", "tikv"])
def test_two_candidates_cannot_receive_the_vote_of_one_server(system: str, tmp_path: Path) -> None:
    candidate = etcd_candidate if system == "etcd" else tikv_candidate
    first = candidate(1, "MsgVote", True)
    assert outcome(tmp_path, first, candidate(2, "MsgVote", True)) == {TWO_VOTES}
    assert outcome(tmp_path, first, candidate(2, "MsgPreVote", True)) == 0
    assert outcome(tmp_path, first, candidate(2, "MsgVote", False)) == 0


@pytest.mark.slow
def test_an_excerpt_with_only_some_received_votes_holds(tmp_path: Path) -> None:
    said = (
        "became candidate at term 6",
        "received MsgVoteResp from 1 at term 6",
        "became leader at term 6",
    )
    leader = lines(GLOG, *(f"1 raft/raft.go:459  [group 1] 1 {text}" for text in said))
    others = [
        lines(GLOG, f"0 raft/raft.go:459  [group 1] {node} became candidate at term 5")
        for node in (2, 3)
    ]
    assert analyzed(tmp_path, leader, *others).exit_code == 0


def redis(day: int, pid: int, *messages: str) -> str:
    return lines(f"{pid}:M 0{day} Mar 2024 TIME.000 * TEXT", *messages)


def grants(second: int, candidate: str) -> str:
    return f"{second} Failover auth granted to {candidate * 40} () for epoch 7"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("start", "expected"),
    [
        (f"Node configuration loaded, I'm {'a' * 40}", {TWO_VOTES}),
        (f"No cluster configuration found, I'm {'d' * 40}", 0),
        (f"Node hard reset, now I'm {'d' * 40}", 0),
    ],
    ids=["restart", "new node", "reset"],
)
def test_a_redis_master_is_bound_by_its_vote_while_it_keeps_its_id(
    start: str, expected: int | set[str], tmp_path: Path
) -> None:
    before = redis(4, 11, f"1 No cluster configuration found, I'm {'a' * 40}", grants(2, "b"))
    after = redis(4, 12, f"8 {start}", grants(9, "c"))
    winner = redis(
        4,
        13,
        f"0 Node configuration loaded, I'm {'b' * 40}",
        "3 configEpoch set to 7 after successful failover",
    )
    assert outcome(tmp_path, before + after, winner) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("uuid", "expected"), [("k" * 22, {TWO_LEADERS}), ("m" * 22, 0)], ids=["same", "another"]
)
def test_elasticsearch_clusters_are_told_apart_by_their_uuids(
    uuid: str, expected: int | set[str], tmp_path: Path
) -> None:
    layout = "[2024-03-04TTIME,000][INFO ][o.e.c.c.Coordinator] TEXT"
    first = lines(layout, f"0 [data1] cluster UUID [{'k' * 22}]") + master(
        1, "data1", "main", "Qx7", 5
    )
    second = lines(layout, f"8 [data2] cluster UUID [{uuid}]") + master(
        9, "data2", "main", "Zk2", 5
    )
    assert outcome(tmp_path, first, second) == expected


def primary(second: int, host: str, id: str) -> str:
    config = {"_id": "rs", "settings": {"replicaSetId": {"$oid": id}}}
    messages = (
        mongodb("New replica set config in use", config=config),
        mongodb("Found self in config", hostAndPort=host),
        mongodb("Election succeeded, assuming primary role", term=1),
    )
    return lines(SYSTEMS["mongodb"][0], *(f"{second} {message}" for message in messages))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("id", "expected"), [("5f", {TWO_LEADERS}), ("6a", 0)], ids=["same", "another"]
)
def test_replica_sets_of_one_name_are_told_apart_by_their_ids(
    id: str, expected: int | set[str], tmp_path: Path
) -> None:
    assert outcome(tmp_path, primary(1, "elm:1", "5f"), primary(9, "yew:1", id)) == expected


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("term", "is_violated"), [(0, False), (1, True)], ids=["wiped", "restarted"]
)
def test_a_lone_redpanda_broker_leads_a_term_again_only_after_a_wipe(
    term: int, is_violated: bool, tmp_path: Path
) -> None:
    def life(second: int, first_term: int) -> str:
        start = (
            f"{second} consensus.cc:9 - started raft, log offsets: {{}}, term: {first_term}, "
            "configuration: {}"
        )
        wins = f"{second + 1} vote_stm.cc:4 - becoming the leader term:1"
        layouts = [SYSTEMS["redpanda"][0].replace("id:4", f"id:{group}") for group in (0, 1, 2)]
        return "".join(lines(layout, message) for message in (start, wins) for layout in layouts)

    result = analyzed(tmp_path, life(1, 0) + life(1, term).replace("03-04", "03-06"))
    assert bool(result.violations) == is_violated


@pytest.mark.slow
def test_a_role_in_another_ratis_group_does_not_hide_a_vote(tmp_path: Path) -> None:
    other_group = ratis("elm", role(1, "CANDIDATE", "LEADER", 2)).replace("group-0A", "group-0B")
    log = (
        ratis("elm", STANDS)
        + other_group
        + ratis("elm", campaign(2, 5), YIELDS, reply(4, "yew", 5))
    )
    assert outcome(tmp_path, log) == {TWO_VOTES}


@pytest.mark.slow
def test_a_candidacy_in_another_ratis_group_does_not_make_a_late_line_count(tmp_path: Path) -> None:
    other_group = ratis("elm", role(4, "FOLLOWER", "CANDIDATE", 2)).replace("group-0A", "group-0B")
    log = (
        ratis("elm", STANDS, YIELDS, reply(4, "yew", 6))
        + other_group
        + ratis("elm", campaign(5, 5))
    )
    assert outcome(tmp_path, log, ratis("yew", role(6, "CANDIDATE", "LEADER", 6))) == 0


JRAFT_WINS = "1 Node <g/elm:1> become leader of group, term=3, conf=elm:1,yew:1,box:1, oldConf=."
JRAFT_RIVAL = (
    "5 Another peer yew:1 declares that it is the leader at term 4 which was occupied by leader "
    "box:1."
)
BRAFT_WINS = "1 node.cpp:7] node g:elm:1:0 term 3 become leader of group elm:1:0,yew:1:0,box:1:0 "
BRAFT_RIVAL = (
    "5 node.cpp:9] Another peer g:yew:1:0 declares that it is the leader at term=4 which was "
    "occupied by leader=box:1:0"
)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("messages", "expected"),
    [
        ((JRAFT_WINS, JRAFT_RIVAL), {TWO_LEADERS}),
        ((JRAFT_WINS, JRAFT_WINS.replace("<g/", "<h/"), JRAFT_RIVAL), {TWO_LEADERS}),
        ((BRAFT_WINS, BRAFT_RIVAL), {TWO_LEADERS}),
        ((JRAFT_WINS, JRAFT_RIVAL.partition(" which")[0]), 3),
    ],
    ids=["one group", "two groups", "braft", "torn"],
)
def test_a_jraft_server_that_refuses_a_second_leader_names_both(
    messages: tuple[str, ...], expected: int | set[str], tmp_path: Path
) -> None:
    assert outcome(tmp_path, lines(JAVA, *messages)) == expected


def member(host: str, *messages: str) -> str:
    found = mongodb("Found self in config", hostAndPort=host)
    return lines(SYSTEMS["mongodb"][0], *(f"1 {message}" for message in (found, *messages)))


@pytest.mark.slow
def test_a_mongodb_vote_counts_once_if_both_ends_log_it(tmp_path: Path) -> None:
    stands = mongodb("Storing last vote document in local storage for my election", term=2)
    winner = member("elm:1", stands, response(2), mongodb("Election succeeded", term=2))
    voter = member("box:1", ballot(False, True))
    result = analyzed(tmp_path, winner, voter)
    assert result.exit_code == 0
    assert not any(check.violations for check in result.checks)

    rival = member("yew:1", stands, response(2))
    fickle = voter + voter.replace("candidateIndex: 1", "candidateIndex: 2")
    for others in ([voter, rival], [member("box:1", stands)], [fickle]):
        (violation,) = analyzed(tmp_path, winner, *others).violations
        assert violation.summary.startswith("box:1 voted for")


def hclog(logger: str, *messages: str) -> str:
    return lines(f"2024-03-04TTIME.000Z [DEBUG] {logger}TEXT", *messages)


def enters(node: str) -> str:
    return f'1 entering candidate state: node="Node at {node}:1 [Candidate]" term=7'


GRANTED = "2 vote granted: from=box term=7 tally=2"
WON = "3 election won: term=7 tally=2"


@pytest.mark.slow
@pytest.mark.parametrize("logger", ["", "store: ", "app.cluster-1: ", "my store: "])
def test_hashicorp_votes_are_read_under_any_logger(logger: str, tmp_path: Path) -> None:
    winner = hclog(logger, enters("elm"), GRANTED, WON)
    (violation,) = analyzed(tmp_path, winner, hclog(logger, enters("yew"), GRANTED)).violations
    assert violation.anomaly == TWO_VOTES
    harmless = hclog(logger, enters("yew"), GRANTED.replace("vote", "pre-vote"))
    harmless += hclog("poll: ", "3 vote granted: from=box poll=7", "4 initial configuration read")
    assert analyzed(tmp_path, winner, harmless).exit_code == 0


@pytest.mark.slow
def test_two_hashicorp_instances_in_one_log_are_not_mixed(tmp_path: Path) -> None:
    log = hclog("a: ", enters("elm")) + hclog("b: ", enters("yew")) + hclog("a: ", GRANTED, WON)
    log += hclog("a: ", '3 entering leader state: leader="Node at elm:1 [Leader]"')
    assert analyzed(tmp_path, log).exit_code == 0
    result = analyzed(tmp_path, log + hclog("b: ", WON))
    assert result.exit_code == 3
    assert "the loggers a and b" in result["raft.election-safety"].reasons[0]
