"""Sample lines of known systems, each with the event that it should become."""

import json
from typing import Any

from tests.inputs.read.mappings.library.system_logs import GLOG, JAVA, KLOG, TIKV

Meanings = dict[str, str]
"""By message, the event that it makes, or an empty string if it makes none."""
ELM = "e1" * 20
YEW = "7e" * 20
UUID = "k" * 22
RATIS = {
    "elm@group-0A: changes role from      null to FOLLOWER at term 0 for start": "bootstrap group=0A term=0",
    "elm@group-0A: changes role from  FOLLOWER to CANDIDATE at term 0 for x":
        "state group=0A term=0 role=pre-candidate",
    "elm@group-0A-LeaderElection1 PRE_VOTE round 0: submit vote requests at term 0 for c": "",
    "elm@group-0A-LeaderElection1 ELECTION round 0: submit vote requests at term 1 for c":
        "state group=0A term=1 vote=elm",
    "elm@group-0A: changes role from CANDIDATE to LEADER at term 1 for x": "become_leader group=0A term=1 role=leader",
    "elm@group-0A: change Leader from elm to null at term 2 for x": "",
    "elm@group-0A replies to PRE_VOTE vote request: yew<-elm#0:OK-t1. Peer's": "",
    "elm@group-0A replies to ELECTION vote request: box<-elm#0:FAIL-t2. Peer's": "",
    "elm@group-0A replies to ELECTION vote request: yew<-elm#0:OK-t2. Peer's":
        "state group=0A term=2 role=follower vote=yew",
    "elm@group-0A: change Leader from null to yew at term 2 for x": "learn_leader group=0A term=2 leader=yew",
    "elm@group-0B: changes role from      null to LISTENER at term 4 for start": "state group=0B term=4 role=follower",
}  # fmt: skip
HASHICORP = {
    "initial configuration: index=0 servers=[]": "bootstrap; server.started",
    'entering follower state: follower="Node at elm:1 [Follower]" leader-address= leader-id=': "state role=follower",
    'entering candidate state: node="Node at elm:1 [Candidate]" term=2': "state term=2 role=pre-candidate",
    "pre-vote granted: from=yew term=2 tally=2": "",
    "pre-vote successful, starting election: term=2 tally=2 refused=0 votesNeeded=2": "",
    "voting for self: term=2 id=elm": "",
    "vote granted: from=yew term=2 tally=2": (
        "request_vote_response message_term=2 message_reject=False peer=yew"
    ),
    "election won: term=2 tally=2": "become_leader term=2 role=leader",
    'entering leader state: leader="Node at elm:1 [Leader]"': "state term=2 role=leader",
    "rejecting vote request since we have a leader: from=yew leader=elm:1": "",
    "initial configuration: index=1 servers=[]": "server.started",
}
RAFT_RS = {
    '"became follower at term 0"]': "become_follower group=4 role=follower",
    '"newRaft"] [last term=0] [last index=0] [applied=0] [commit=0] [term=0]': "bootstrap group=4 term=0 role=follower",
    '"became pre-candidate at term 0"]': "become_pre_candidate group=4 term=0 role=pre-candidate",
    '"received votes response"] [term=0] [type=MsgRequestPreVoteResponse] [from=2] [vote=true]': "",
    '"became candidate at term 1"]': "become_candidate group=4 term=1 role=candidate vote=1",
    '"received votes response"] [term=1] [type=MsgRequestVoteResponse] [from=3] [vote=false]': "",
    '"received votes response"] [from=2] [term=1] [type=MsgRequestVoteResponse] [vote=true]':
        "request_vote_response group=4 message_term=1 message_reject=False peer=2",
    '"became leader at term 1"]': "become_leader group=4 term=1 role=leader",
    '"became follower at term 2"]': "become_follower group=4 term=2 role=follower",
    '"[logterm: 1, index: 1, vote: 0] cast vote for 2 [logterm: 1, index: 1] at term 2"] [msg=MsgRequestPreVote]': "",
    '"[logterm: 1, index: 1, vote: 0] cast vote for 3 [logterm: 1, index: 1] at term 2"] [msg=MsgRequestVote]':
        "state group=4 term=2 role=follower vote=3",
    '"newRaft"] [last term=1] [last index=1] [applied=1] [commit=1] [term=2]': "restart group=4 term=2 role=follower",
}  # fmt: skip
ETCD_RAFT = {
    "newRaft 1 [peers: [], term: 0, commit: 0, applied: 0]": "bootstrap group=4 term=0 role=follower",
    "1 became pre-candidate at term 0": "become_pre_candidate group=4 term=0 role=pre-candidate",
    "1 received MsgPreVoteResp from 2 at term 0": "",
    "1 became candidate at term 1": "become_candidate group=4 term=1 role=candidate vote=r4/1",
    "1 received MsgVoteResp rejection from 3 at term 1": "",
    "1 received MsgVoteResp from 2 at term 1":
        "request_vote_response group=4 message_term=1 message_reject=False peer=r4/2",
    "1 has received 2 MsgVoteResp votes and 1 vote rejections": "",
    "1 became leader at term 1": "become_leader group=4 term=1 role=leader",
    "1 became follower at term 2": "become_follower group=4 term=2 role=follower",
    "1 [logterm: 1, index: 1, vote: 0] cast MsgPreVote for 2 [logterm: 1, index: 1] at term 2": "",
    "1 [logterm: 1, index: 1, vote: 0] cast MsgVote for 3 [logterm: 1, index: 1] at term 2":
        "state group=4 term=2 role=follower vote=r4/3",
    "raft.node: 1 changed leader from 1 to 3 at term 2": "learn_leader group=4 term=2 leader=r4/3",
    "raft.node: 1 lost leader 3 at term 2": "",
    "newRaft 1 [peers: [1,2,3], term: 2, commit: 1, applied: 1]": "restart group=4 term=2 role=follower",
}  # fmt: skip
REDPANDA = {
    "consensus.cc:9 - started raft, log offsets: {dirty_offset_term:0}, term: 0, configuration: {}":
        "bootstrap group=4",
    "consensus.cc:9 - starting pre-vote leader election, current term: 0, leadership transfer: false": "",
    "vote_stm.cc:4 - becoming the leader term:1": "become_leader group=4 term=1",
    "vote_stm.cc:5 - became the leader term: 1": "state group=4",
    "consensus.cc:9 - started raft, log offsets: {dirty_offset_term:0}, term: 1, configuration: {}": "",
}  # fmt: skip
REDIS = {
    f"No cluster configuration found, I'm {ELM}": "bootstrap",
    "configEpoch set to 3 via CLUSTER SET-CONFIG-EPOCH": "",
    f"Failover auth granted to {YEW} () for epoch 7": f"state term=7 role=follower vote={YEW}",
    f"Failover auth denied to {YEW} (): already voted for epoch 7": "",
    f"Node configuration loaded, I'm {ELM}": "",
    "Starting a failover election for epoch 8, node config epoch is 2": (
        "state term=8 role=follower"
    ),
    "configEpoch set to 8 after successful failover": "become_leader term=8 role=leader",
    f"Node hard reset, now I'm {YEW}": "bootstrap",
}
ELASTICSEARCH = {
    "setting initial configuration to VotingConfiguration{Qx7}": "bootstrap",
    "elected-as-master ([1] nodes joined), term: 1, version: 1, delta: master node changed "
    "{previous [], current [{elm}{Qx7}{a}]}": "learn_leader term=1 leader=Qx7",
    f"cluster UUID set to [{UUID}]": f"state cluster={UUID}",
    "master node changed {previous [{elm}{Qx7}{a}], current []}, term: 1, version: 4, reason: x":
        "server.not_serving",
    f"cluster UUID [{UUID}]": f"state cluster={UUID}",
    f"this node is locked into cluster UUID [{UUID}] but a setting remains": "",
    "failing [elected-as-master ([2] nodes joined)]: failed to commit cluster state version [5]": "",
    "master node changed {previous [], current [{yew}{Zk2}{b}]}, term: 3, version: 5, reason: x":
        "learn_leader term=3 leader=Zk2",
}  # fmt: skip
KUBERNETES = {
    '"Attempting to acquire leader lease..." lock="ns/a"': "lock.lack",
    '"Lease is held by and has not yet expired" lock="ns/a" holder="yew"': "is still running",
    '"Failed to acquire lease" lock="ns/a"': "lock.lack",
    '"Successfully acquired lease" lock="ns/a"': "lock.grant",
    '"Successfully renewed lease" lock="ns/a"': "lock.keep",
    '"Failed to update lease" lock="ns/a" err="timeout"': "is still running",
    '"Failed to renew lease" lock="ns/a" err="timeout"': "lock.expire",
    '"Failed to release lease" lock="ns/a" err="timeout"': "is still running",
}


def mongodb(message: str, /, **attributes: Any) -> str:
    return json.dumps({"msg": message, "attr": attributes})[1:-1]


def ballot(is_dry: bool, is_granted: bool) -> str:
    request = f"{{ dryRun: {json.dumps(is_dry)}, term: 2, candidateIndex: 1 }}"
    return mongodb(
        "Responding to vote request",
        request=request,
        response=f"{{ voteGranted: {json.dumps(is_granted)} }}",
    )


def response(term: int, vote: str = "yes", is_dry: bool = False) -> str:
    rest = {"from": "box:1", "message": {"term": 9}}
    return mongodb("VoteRequester processResponse", term=term, dryRun=is_dry, vote=vote, **rest)


RECEIVED = "request_vote_response group=rs message_term=1 message_reject=False peer=box:1"
MONGODB = {
    mongodb("Did not find local replica set configuration document at startup"): "bootstrap group=rs",
    mongodb("New replica set config in use", config={"_id": "rs", "settings": {"replicaSetId": {"$oid": "5f"}}}):
        "state group=rs cluster=5f",
    mongodb("Found self in config", hostAndPort="elm:1"): "",
    mongodb("Dry election run succeeded, running for election", newTerm=1): "",
    mongodb("Storing last vote document in local storage for my election", lastVote={"term": 1}):
        "become_candidate group=rs term=1 vote=elm:1",
    response(1, is_dry=True): "",
    response(1, vote="no"): "",
    response(1): RECEIVED,
    mongodb("VoteRequester(term 1) received a yes vote from box:1; response"): RECEIVED,
    mongodb("VoteRequester(term 1 dry run) received a yes vote from box:1; response"): "",
    mongodb("VoteRequester processResponse", term=1, dryRun=False, failReason="failed"): "",
    mongodb("Election succeeded, assuming primary role", term=1): "become_leader group=rs term=1",
    mongodb("Transition to primary complete", term=1):
        "state group=rs term=1 role=leader; server.serving group=rs",
    mongodb("Updating term", oldTerm=1, newTerm=2): "state group=rs term=2",
    ballot(True, True): "",
    ballot(False, False): "",
    ballot(False, True): "state group=rs term=2 vote=member-at-index-1",
    mongodb("Restarting heartbeats after learning of a new primary", senderAndPrimaryId=6, senderTerm=2):
        "learn_leader group=rs term=2 leader=member-with-id-6",
}  # fmt: skip
SYSTEMS: dict[str, tuple[str, Meanings]] = {
    "ratis": (JAVA, RATIS),
    "hashicorp-raft": ("2024-03-04TTIME.000Z [INFO]  agent.server.raft: TEXT", HASHICORP),
    "raft-rs": (TIKV.replace("TEXT", "[TEXT [raft_id=1] [region_id=4]"), RAFT_RS),
    "etcd-raft-log": (GLOG.replace("TEXT", "raft/raft.go:459  [group 4] TEXT"), ETCD_RAFT),
    "redpanda": (
        "INFO  2024-03-04 TIME,000 [shard 0:main] raft - [group_id:4, {kafka/t/0}] TEXT",
        REDPANDA,
    ),
    "redis-cluster": ("1:M 04 Mar 2024 TIME.000 * TEXT", REDIS),
    "elasticsearch": (
        "[2024-03-04TTIME,000][INFO ][o.e.c.c.Coordinator] [elm] TEXT",
        ELASTICSEARCH,
    ),
    "kubernetes-leader-election": (KLOG, KUBERNETES),
    "mongodb": (
        '{"t":{"$date":"2024-03-04TTIME.000+00:00"},"s":"I","c":"REPL","ctx":"c",TEXT}',
        MONGODB,
    ),
}
