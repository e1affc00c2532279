"""What each line of Kafka, JRaft, braft, Sentinel and Patroni becomes: the last event's name and
all its fields. Marks have their own tests.
"""

from pathlib import Path

import numpy as np
import pytest

from tests.inputs.read.mappings.library.system_logs import PATRONI, lines
from tracekit.inputs.read.language.mapping import LIBRARY
from tracekit.inputs.read.language.mapping_parser import load_mapping
from tracekit.inputs.read.mappings.reader import read_with
from tracekit.vocabulary.server import EVENTS as MARKS

LAYOUTS = {
    "kafka-kraft": "[2024-03-28 TIME,402] INFO TEXT",
    "sofa-jraft": "2024-03-28 TIME,402 INFO TEXT",
    "redis-sentinel": "7:X 04 Mar 2024 TIME.000 # TEXT",
    "patroni": PATRONI,
}
TO = "[RaftManager id=2] Completed transition to"
KEY = "ReplicaKey(id=3, directoryId=q)"
ENDPOINTS = "leaderEndpoints=Endpoints(endpoints={ListenerName(CONTROLLER)=k/10.1.1.1:9093})"
OLD_VOTE = f"from UnattachedState(epoch=6, votedKey=Optional[{KEY}])"
KRAFT = {
    f"{TO} Unattached(epoch=0, voters=[2]) from null": "2 bootstrap members=2 role=follower term=0",
    f"{TO} UnattachedState(epoch=7, leaderId=OptionalInt.empty, votedKey=Optional.empty) {OLD_VOTE}":
        "2 state role=follower term=7",
    f"{TO} Voted(epoch=7, votedId=3, electionTimeoutMs=9)": "2 state role=follower term=7 vote=3",
    f"{TO} Voted(epoch=7, votedKey={KEY}, electionTimeoutMs=9)": "2 state role=follower term=7 vote=3",
    f"{TO} Unattached(epoch=7, votedKey={KEY}, electionTimeoutMs=9)": "2 state role=follower term=7 vote=3",
    f"{TO} UnattachedState(epoch=7, leaderId=OptionalInt.empty, votedKey=Optional[{KEY}])":
        "2 state role=follower term=7 vote=3",
    f"{TO} ProspectiveState(epoch=7, leaderId=OptionalInt.empty, retries=1, votedKey=Optional.empty) {OLD_VOTE}":
        "2 state role=pre-candidate term=7",
    f"{TO} ProspectiveState(epoch=7, leaderId=OptionalInt[1], retries=1, votedKey=Optional[{KEY}])":
        "2 state role=pre-candidate term=7 vote=3",
    f"{TO} ProspectiveState(epoch=7, leaderId=OptionalInt.empty, votedKey=Optional[{KEY}])":
        "2 state role=pre-candidate term=7 vote=3",
    f"{TO} CandidateState(localId=2, localDirectoryId=q,epoch=7, retries=1) {OLD_VOTE}":
        "2 become_candidate role=candidate term=7 vote=2",
    f"{TO} Leader(localReplicaKey=ReplicaKey(id=2, directoryId=q), epoch=7, epochStartOffset=4)":
        "2 become_leader role=leader term=7",
    f"{TO} ResignedState(localId=2, epoch=7, voters=[2], unackedVoters=[])": "2 state members=2 role=follower term=7",
    f"{TO} FollowerState(fetchTimeoutMs=9, epoch=7, leaderId=1, voters=[1,2])":
        "2 learn_leader leader=1 members=1,2 role=follower term=7",
    f"{TO} FollowerState(fetchTimeoutMs=9, epoch=7, leader=1, {ENDPOINTS}, votedKey=Optional.empty) {OLD_VOTE}":
        "2 learn_leader leader=1 role=follower term=7",
    f"{TO} FollowerState(fetchTimeoutMs=9, epoch=7, leader=1, {ENDPOINTS}, votedKey=Optional[{KEY}])":
        "2 learn_leader leader=1 role=follower term=7 vote=3",
    "[QuorumController id=2] In the new epoch 7, the leader is 1.": "controller-2 learn_leader leader=1 term=7",
    "[QuorumController id=2] Becoming the active controller at epoch 7, next write offset 4.":
        "controller-2 learn_leader leader=2 term=7",
    "[QuorumController id=2] Creating new QuorumController with clusterId Zq-1 (org)":
        "controller-2 state cluster=Zq-1",
    f"{TO} Unattached(epoch=7)|[QuorumController id=2] Creating new QuorumController with clusterId Zq-1.":
        "2 state cluster=Zq-1",
    "[BrokerLifecycleManager id=2] Incarnation x of broker 2 in cluster Zq-1 is now STARTING.": "2 state cluster=Zq-1",
}  # fmt: skip
NODE = "Node <g/a:1>"
BRAFT = "node.cpp:7] node g:a:1:0"
LAST = "lastLogId=LogId [index=0, term=0]"
JRAFT = {
    f"{NODE} init, term=0, {LAST}, conf=a:1,b:1, oldConf=.":
        "a:1 bootstrap group=g members=a:1,b:1 role=follower term=0",
    f"{NODE} init, term=7, {LAST}, conf=, oldConf=.": "a:1 restart group=g role=follower term=7",
    f"{NODE} term 7 start preVote.": "a:1 state group=g role=pre-candidate term=7",
    f"{NODE} start vote and grant vote self, term=7.": "a:1 state group=g role=pre-candidate term=7",
    f"{NODE} become leader of group, term=7, conf=a:1,b:1, oldConf=.":
        "a:1 become_leader group=g members=a:1,b:1 role=leader term=7",
    f"{NODE} change peers from a:1 to a:1,c:1.": "a:1 state group=g members=a:1,c:1",
    f"{NODE} set peers from a:1,b:1 to a:1.": "a:1 state group=g members=a:1",
    f"{NODE} set peers to a:1,c:1 from empty.": "a:1 state group=g members=a:1,c:1",
    "RaftEvent{groupId='g', leader='b:1', term=7, raftClusterInfo=[a:1,b:1]}":
        "n learn_leader group=g leader=b:1 members=a:1,b:1 term=7",
    f"{BRAFT} init, term: 0 last_log_id: (index=0,term=0) conf: a:1:0 old_conf: ":
        "a:1 bootstrap group=g members=a:1:0 role=follower term=0",
    f"{BRAFT} term 7 start pre_vote": "a:1 state group=g role=pre-candidate term=7",
    f"{BRAFT} term 7 become leader of group a:1:0 ": "a:1 become_leader group=g members=a:1:0 role=leader term=7",
}  # fmt: skip
START = "Sentinel ID is aa|+monitor master m h 1 quorum 2"
TRIES = f"{START}|+new-epoch 7|+try-failover master m h 1"
SENTINEL = {
    f"{START}|+new-epoch 7": "aa - group=m role=follower term=7",
    f"{START}|+vote-for-leader bb 7": "aa - group=m term=7 vote=bb",
    TRIES: "aa become_candidate group=m term=7",
    f"{TRIES}|+vote-for-leader aa 7|+elected-leader master m h 1": (
        "aa become_leader group=m term=7"
    ),
}
OWNER = "Lock owner: b; I am a"
PATRONI_LINES = {
    f"{OWNER}|{text}": f"a {event}"
    for event, texts in {
        "grant": (
            "promoted self to leader by acquiring session lock",
            "acquired session lock as a leader",
            "initialized a new cluster",
        ),
        "keep": (
            "no action. I am (a), the leader with the lock",
            "no action.  i am the leader with the lock",
            "promoted self to leader because I had the session lock",
            (
                "continue to run as a leader because failsafe mode is enabled and all members are "
                "accessible"
            ),
            "PAUSE: continue to run as primary without lock",
        ),
        "expire": (
            "demoted self because failed to update leader lock in DCS",
            "Demoting self (immediate)",
            "switchover: demoting myself",
            "lost leader lock during restart",
        ),
        "lack follows=b": (
            "no action. I am (a), a secondary, and following a leader (b)",
            "no action.  i am a secondary and i am following a leader",
            "starting as a secondary",
            "following new leader after trying and failing to obtain lock",
            "Leader key released",
        ),
    }.items()
    for text in texts
}
TABLES = {
    "kafka-kraft": KRAFT,
    "sofa-jraft": JRAFT,
    "redis-sentinel": SENTINEL,
    "patroni": PATRONI_LINES,
}


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("system", "texts"), [(system, texts) for system in TABLES for texts in TABLES[system]]
)
def test_a_line_becomes_its_event(system: str, texts: str, tmp_path: Path) -> None:
    path = tmp_path / "n.log"
    path.write_text(
        lines(LAYOUTS[system], *(f"{at} {text}" for at, text in enumerate(texts.split("|"))))
    )
    trace = read_with(path, load_mapping(LIBRARY / f"{system}.toml"))
    last = int(np.flatnonzero(~trace.named(*MARKS))[-1])
    name = trace.columns["name"].at(last) or ""
    names = sorted(
        name for name in trace.columns if name.startswith("raft.") or name == "lock.follows"
    )
    fields = [
        f"{name[5:]}={trace.columns[name].at(last)}"
        for name in names
        if trace.columns[name].filled[last]
    ]
    event = [trace.processes[trace.process[last]], name.partition(".")[2] or "-", *fields]
    assert " ".join(event) == TABLES[system][texts]
