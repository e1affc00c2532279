"""The logs of well-known systems, read without any option.

Each folder in `systems` has the lines about leadership that three real servers on 127.0.0.1 wrote
while their leader was killed and restarted. In those called ``paused``, a later leader was stopped
with SIGSTOP for longer than its lease.
"""

import re
import tomllib
from pathlib import Path

import pytest

import tracekit
from tests.inputs.read.mappings.library.system_logs import (
    DEMOTED,
    GETS,
    KLOG,
    OVERLAP,
    PATRONI,
    REAL,
    TERM_FELL,
    TRIES,
    TWO_LEADERS,
    TWO_VOTES,
    analyzed,
    kraft,
    leader,
    lines,
    outcome,
    real,
    tikv,
)
from tracekit.errors import TracekitError
from tracekit.inputs.read.mappings.shipped import FOLDER, signatures

HEALTHY = sorted(folder.name for folder in REAL.iterdir() if "paused" not in folder.name)


@pytest.mark.slow
@pytest.mark.parametrize("name", HEALTHY)
def test_a_real_failover_holds(name: str, tmp_path: Path) -> None:
    assert outcome(tmp_path, *real(name)) == 0
    assert analyzed(tmp_path, "".join(reversed(real(name)))).exit_code == 0


@pytest.mark.slow
@pytest.mark.parametrize("name", ["patroni-paused", "kubernetes-paused"])
def test_a_paused_leader_overlaps_with_its_successor(name: str, tmp_path: Path) -> None:
    assert outcome(tmp_path, *real(name)) == {OVERLAP}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "old", "new", "anomaly"),
    [
        ("consul", r"term=[3-9]", "term=2", TWO_LEADERS),
        ("consul-json", r'"term":[3-9]', '"term":2', TWO_LEADERS),
        ("nomad", r"term=3", "term=2", TWO_LEADERS),
        ("vault", r"term=4", "term=3", TWO_LEADERS),
        ("etcd", r"term 4", "term 2", TWO_LEADERS),
        ("mongodb", r'(role","attr":\{"term":)3', r"\g<1>2", TWO_LEADERS),
        ("mongodb", r"(dryRun: false, term: )2", r"\g<1>1", TWO_VOTES),
        ("sentinel", r"(epoch|leader \w+) 2", r"\1 1", TWO_LEADERS),
        ("sentinel", r"(leader \w+) 2", r"\1 1", TWO_VOTES),
        ("zookeeper", r"zxid: 0x200000000", "zxid: 0x100000000", "two-leaders-in-epoch"),
    ],
)
def test_a_planted_bug(name: str, old: str, new: str, anomaly: str, tmp_path: Path) -> None:
    found = outcome(tmp_path, *(re.sub(old, new, log) for log in real(name)))
    assert isinstance(found, set) and anomaly in found


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "line"),
    [
        ("consul", "2026-12-26T01:50:00.000Z [INFO]  agent.server.raft: entering lead"),
        (
            "consul",
            "2026-12-26T01:50:00.000Z [INFO]  agent.server.raft: this server became the leader",
        ),
        ("etcd", "raft2026/12/26 01:50:00 INFO: 20841a002de00821 became leader at te"),
        (
            "mongodb",
            (
                '{"t":{"$date":"2026-12-26T01:50:00.000+00:00"},"c":"ELECTION","msg":"Election '
                "succeeded, assu"
            ),
        ),
        ("sentinel", "1:X 26 Dec 2026 01:50:00.000 # +elected-lea"),
        ("patroni", "2026-12-26 01:50:00,000 INFO: promoted self to le"),
        (
            "kubernetes",
            "I1226 01:50:00.000000       1 leaderelection.go:271] successfully acquired lea",
        ),
    ],
)
def test_a_damaged_or_unknown_line_about_leadership_blocks_a_pass(
    name: str, line: str, tmp_path: Path
) -> None:
    first, *others = real(name)
    assert analyzed(tmp_path, f"{first}{line}\n", *others).exit_code == 3


@pytest.mark.slow
@pytest.mark.parametrize("name", HEALTHY)
def test_a_log_that_is_quoted_twice_is_one_server(name: str, tmp_path: Path) -> None:
    logs = real(name)
    assert analyzed(tmp_path, "".join([*logs, *logs[:2]])).exit_code == 0


@pytest.mark.slow
@pytest.mark.parametrize("name", ["mongodb", "nomad", "patroni", "sentinel", "zookeeper"])
def test_logs_that_were_sorted_by_time_raise_no_alarm(name: str, tmp_path: Path) -> None:
    merged = sorted(
        "".join(real(name)).splitlines(True),
        key=lambda line: re.findall(r"\d\d:\d\d:[\d.,]+", line)[0],
    )
    assert analyzed(tmp_path, "".join(merged)).exit_code in (0, 3)


@pytest.mark.slow
def test_a_primary_is_not_a_rival_of_its_own_member_id(tmp_path: Path) -> None:
    logs = (re.sub(".*Responding to vote.*\n", "", log) for log in real("mongodb"))
    assert outcome(tmp_path, *logs) == 0


OLD_CONSUL = "    2017/03/04 TIME [INFO] raft: TEXT"


def old_consul_leader(address: str, second: int, term: int) -> str:
    return lines(
        OLD_CONSUL,
        f"{second} Node at {address} [Candidate] entering Candidate state in term {term}",
        f"{second} Election won. Tally: 2",
        f"{second} Node at {address} [Leader] entering Leader state",
    )


@pytest.mark.slow
def test_the_old_layout_of_hashicorp_raft(tmp_path: Path) -> None:
    first = old_consul_leader("10.0.0.1:8300", 1, 5)
    assert outcome(tmp_path, first, old_consul_leader("10.0.0.2:8300", 9, 6)) == 0
    assert outcome(tmp_path, first, old_consul_leader("10.0.0.2:8300", 9, 5)) == {TWO_LEADERS}


@pytest.mark.slow
def test_a_leader_does_not_get_the_term_of_a_candidacy_long_before(tmp_path: Path) -> None:
    lost, _, leads = old_consul_leader("b:8300", 1, 5).splitlines(keepends=True)
    assert (
        outcome(tmp_path, old_consul_leader("a:8300", 1, 5), lost + leads.replace("10:00", "11:00"))
        == 3
    )


@pytest.mark.slow
def test_a_vote_that_two_candidates_receive(tmp_path: Path) -> None:
    vote = lines(OLD_CONSUL, "9 Vote granted from 10.0.0.3:8300 in term 7. Tally: 2")
    logs = [
        old_consul_leader(f"10.0.0.{n}:8300", n, n) + vote.replace("09", f"0{n + 3}", 1)
        for n in (1, 2)
    ]
    assert (
        analyzed(tmp_path, *logs)
        .violations[0]
        .summary.startswith("10.0.0.3:8300 voted for 10.0.0.1:8300 and")
    )


@pytest.mark.slow
def test_a_cluster_that_is_wiped_starts_its_terms_again(tmp_path: Path) -> None:
    wipe = lines(OLD_CONSUL, "30 Initial configuration (index=0): []")
    one = old_consul_leader("a:8300", 1, 2)
    two = old_consul_leader("b:8300", 9, 3)
    assert (
        outcome(
            tmp_path,
            one + wipe + old_consul_leader("a:8300", 50, 3),
            two + wipe + old_consul_leader("b:8300", 40, 2),
        )
        == 0
    )
    assert analyzed(tmp_path, one, two + old_consul_leader("b:8300", 40, 2)).exit_code == 1


@pytest.mark.slow
def test_raft_rs(tmp_path: Path) -> None:
    def vote(second: int, candidate: int, sort: str) -> str:
        said = (
            f"[logterm: 5, index: 5, vote: 0] cast vote for {candidate} [logterm: 5, index: "
            "5] at term 6"
        )
        return tikv(second, said, 13, f'["msg type"={sort}] [term=6] ')

    one = tikv(1, "became leader at term 6", 11) + tikv(2, "became follower at term 3", 21)
    two = tikv(1, "became leader at term 6", 22)
    three = vote(1, 12, "MsgRequestPreVote") + vote(2, 11, "MsgRequestVote")
    assert outcome(tmp_path, one, two, three) == 0
    assert outcome(tmp_path, one, two + tikv(3, "became leader at term 6", 12)) == {TWO_LEADERS}
    assert outcome(tmp_path, one, three + vote(3, 12, "MsgRequestVote")) == {TWO_VOTES}
    assert outcome(tmp_path, one + tikv(9, "became follower at term 4", 11)) == {TERM_FELL}
    tagged = lines(
        "2018/03/04 TIME.000 INFO raft.rs:7: [region 1] TEXT", "3 14 became leader at term 6"
    )
    assert outcome(tmp_path, one, tagged) == {TWO_LEADERS}
    plain = (
        "[2022-10-06TTIME.600Z INFO  raft::raft] became leader at term 2, raft_id: TEXT, term: 2"
    )
    assert outcome(
        tmp_path, lines(plain, "1 9653204377197442480"), lines(plain, "2 778126077")
    ) == {TWO_LEADERS}
    split = tikv(9, "became follower at term 5", 13) + tikv(
        9, "newRaft", 13, '["last term"=5] [commit=5] [term=5] '
    )
    assert outcome(tmp_path, one, three + split) == 0


@pytest.mark.slow
def test_kraft(tmp_path: Path) -> None:
    leads = (
        "2 Leader(localReplicaKey=ReplicaKey(id=1), epoch=5, epochStartOffset=0) from "
        "Voted(epoch=4, votedId=3)"
    )
    one = kraft(
        1,
        "1 CandidateState(localId=1, epoch=5, retries=1) from Unattached(epoch=4, voters=[1, 2, "
        "3])",
        leads,
    )
    votes = (
        "1 Voted(epoch=5, votedId=1, voters=[1, 2, 3]) from Unattached(epoch=5, voters=[1, 2, 3])"
    )
    follows = "3 FollowerState(fetchTimeoutMs=2000, epoch=5, leaderId={}, voters=[1, 2, 3]) from null".format
    late = lines(
        "[2024-03-28 TIME,402] INFO [QuorumController id=2] TEXT",
        "4 In the new epoch 4, the leader is 3.",
    )
    assert outcome(tmp_path, one, kraft(2, votes, follows(1)) + late) == 0
    assert outcome(tmp_path, one, kraft(2, follows(3))) == {TWO_LEADERS}
    again = (
        "2 UnattachedState(epoch=5, leaderId=OptionalInt.empty, votedKey=Optional[ReplicaKey(id=3, "
        "directoryId=y)])"
    )
    assert outcome(tmp_path, one, kraft(2, votes, again)) == {TWO_VOTES}
    assert outcome(
        tmp_path, one, kraft(2, votes, "9 Unattached(epoch=3, voters=[1]) from null")
    ) == {TERM_FELL}
    assert (
        outcome(
            tmp_path,
            one,
            kraft(2, votes, "9 Unattached(epoch=0, voters=[1]) from null", "10" + follows(1)[1:]),
        )
        == 0
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    "layout",
    [
        "2018-03-04 TIME.000001 I | raft: TEXT",
        "raft2020/03/04 TIME INFO: TEXT",
        "2024-03-04T TIME.000Z\tinfo\traft\tetcdserver/zap_raft.go:77\tTEXT".replace(" ", ""),
        '[2024/03/04 TIME.000 +08:00] [INFO] [raft.go:771] ["TEXT"]',
        "TEXT",
    ],
)
def test_the_text_layouts_of_etcd(layout: str, tmp_path: Path) -> None:
    a = "8e9e05c52164694d"
    b = "91bc3c398fb3c146"
    one = lines(
        layout, f"1 {a} is starting a new election at term 4", f"2 {a} became leader at term 5"
    )
    names = f"3 raft.node: {b} changed leader from 1 to {{}} at term 5".format
    assert outcome(tmp_path, one, lines(layout, names(a))) == 0
    assert outcome(tmp_path, one, lines(layout, names("fd422379fda50e48"))) == {TWO_LEADERS}


@pytest.mark.slow
def test_sentinels_that_watch_several_masters(tmp_path: Path) -> None:
    def leads(master: str, me: str, other: str) -> str:
        said = ("+new-epoch 4", f"+try-failover master {master} h 1", f"+vote-for-leader {me} 4",
                f"+vote-for-leader {other} 4",
                f"+elected-leader master {master} h 1", "+sdown master m1 h 1", "+sdown master m2 h 2")  # fmt: skip
        return lines(
            "1:X 04 Mar 2024 TIME.000 # TEXT",
            *(f"{second} {text}" for second, text in enumerate(said)),
        )

    assert (
        outcome(tmp_path, leads("m1", "aa", "bb"), leads("m2", "bb", "aa").replace(".000", ".001"))
        == 0
    )
    assert outcome(
        tmp_path, leads("m1", "aa", "bb"), leads("m1", "bb", "aa").replace(".000", ".001")
    ) == {TWO_LEADERS}


@pytest.mark.slow
def test_a_sentinel_leads_the_epoch_in_which_it_started_the_failover(tmp_path: Path) -> None:
    layout = "7:X 04 Mar 2024 TIME.000 # TEXT"
    elected = "+elected-leader master m h 1"
    other = lines(layout.replace("7", "8"), "3 +new-epoch 5", f"4 {elected}")
    assert outcome(tmp_path, lines(layout, "1 +new-epoch 5", f"2 {elected}"), other) == {
        TWO_LEADERS
    }
    overtaken = lines(
        layout, "1 +new-epoch 4", "1 +try-failover master m h 1", "2 +new-epoch 5", f"2 {elected}"
    )
    assert outcome(tmp_path, overtaken, other) == 3


@pytest.mark.slow
def test_a_second_win_of_a_term_is_another_server_even_if_the_time_goes_on(tmp_path: Path) -> None:
    layout = '{"t":{"$date":"2024-03-04TTIME.000+00:00"},"s":"I","c":"ELECTION","id":21450,"ctx":"r","msg":TEXT}'
    wins = '"Election succeeded, assuming primary role","attr":{"term":7}'
    assert outcome(tmp_path, lines(layout, f"1 {wins}"), lines(layout, f"9 {wins}")) == {
        TWO_LEADERS
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    ("first", "expected"),
    [
        ((f"1 {TRIES}", f"2 {GETS}"), 0),
        ((f"1 {TRIES}", f"2 {GETS}", "29 syncing"), 0),
        ((f"1 {TRIES}", f"2 {GETS}", "45 syncing"), {OVERLAP}),
        (
            (f"1 {TRIES}", f"2 {GETS}", "3 syncing", "44 starting up", f"45 {TRIES}", "50 waiting"),
            0,
        ),
        (
            (
                f"1 {TRIES}",
                f"2 {GETS}",
                "25 failed to renew lease ns/a: timed out",
                "45 shutting down",
            ),
            0,
        ),
        ((f"1 {TRIES}", '2 "Successfully acquired lease" lock="ns/b"', "45 syncing"), 0),
        ((f"1 {TRIES}", f"20 {GETS}"), 3),
        ((f"1 {TRIES}", f"28 {GETS}", "29 starting workers"), {OVERLAP}),
    ],
    ids=["killed", "stops", "goes on", "restarts", "loses it", "another lease", "soon", "too soon"],
)
def test_a_kubernetes_lease(
    first: tuple[str, ...], expected: int | set[str], tmp_path: Path
) -> None:
    second = lines(KLOG, f"0 {TRIES}", f"30 {GETS}")
    assert outcome(tmp_path, lines(KLOG, *first), second) == expected


@pytest.mark.slow
def test_a_log_that_begins_with_the_loss_of_a_lease(tmp_path: Path) -> None:
    second = lines(KLOG, f"0 {TRIES}", f"30 {GETS}")
    assert (
        analyzed(
            tmp_path, lines(KLOG, "25 failed to renew lease ns/a: timed out"), second
        ).exit_code
        == 0
    )
    assert (
        analyzed(
            tmp_path, lines(KLOG, "45 failed to renew lease ns/a: timed out"), second
        ).exit_code
        == 3
    )


PROMOTED = "promoted self to leader by acquiring session lock"


@pytest.mark.slow
def test_an_overlap_within_the_error_of_clocks_is_unknown(tmp_path: Path) -> None:
    old = lines(PATRONI, f"1 {leader('a')}") + lines(PATRONI.replace("000", "200"), f"9 {DEMOTED}")
    new = lines(PATRONI, "8 Lock owner: None; I am b", f"9 {PROMOTED}", f"19 {leader('b')}")
    assert outcome(tmp_path, old, new) == 3
    assert tracekit.analyze(tmp_path / "n1.log", skew="1ms").exit_code == 1


@pytest.mark.slow
def test_a_verdict_does_not_rest_on_who_wrote_a_line_between_two_logs(tmp_path: Path) -> None:
    text = lines(
        PATRONI,
        f"1 {leader('a')}",
        f"10 {PROMOTED}",
        f"20 {DEMOTED}",
        f"30 {leader('b')}",
        f"40 {leader('a')}",
        f"50 {leader('b')}",
    )
    assert analyzed(tmp_path, text).exit_code != 0


@pytest.mark.slow
def test_a_traceback_that_quotes_a_message_is_not_an_event(tmp_path: Path) -> None:
    quoted = (
        "    return self.follow('demoting self because I do not have the lock and I was a "
        "leader',\n"
    )
    assert outcome(tmp_path, *(log + quoted for log in real("patroni"))) == 0


@pytest.mark.slow
def test_captions_name_the_servers(tmp_path: Path) -> None:
    a = lines(PATRONI, f"1 {PROMOTED}", f"9 {DEMOTED}")
    b = lines(PATRONI, f"20 {PROMOTED}")
    captioned = f"==> a.log <==\n{a}==> b.log <==\n{b}"
    assert analyzed(tmp_path, captioned).trace.processes == ("a", "b")


@pytest.mark.slow
def test_the_newest_line_may_come_first(tmp_path: Path) -> None:
    logs = ("".join(reversed(log.splitlines(keepends=True))) for log in real("patroni-paused"))
    assert analyzed(tmp_path, *logs).exit_code == 1


@pytest.mark.slow
def test_lines_without_times(tmp_path: Path) -> None:
    untimed = [re.sub(r"(?m)^ *\S+Z ", "", log) for log in real("nomad")]
    assert analyzed(tmp_path, *untimed).exit_code == 0
    untimed = [re.sub(r"(?m)^\S+ \S+ ", "", log) for log in real("patroni-paused")]
    assert outcome(tmp_path, *untimed) == 3


@pytest.mark.slow
def test_a_journal_supplies_the_times(tmp_path: Path) -> None:
    time = re.compile(r"(?m)^(\S+) (\S+),(\d+)")
    logs = enumerate(real("patroni-paused"))
    journal = "".join(
        time.sub(rf"\1T\2.\3+00:00 db{number} patroni[9]:", log) for number, log in logs
    )
    assert analyzed(tmp_path, journal).exit_code == 1


def test_a_log_without_elections_says_so(tmp_path: Path) -> None:
    with pytest.raises(TracekitError, match="no line of this patroni log names a leader"):
        analyzed(tmp_path, lines(PATRONI, "1 Lock owner: a; I am b"))


@pytest.mark.parametrize("path", sorted(FOLDER.glob("*.toml")), ids=lambda path: path.stem)
def test_signatures_are_cut_out_as_toml_reads_them(path: Path) -> None:
    text = path.read_text()
    assert dict(signatures(text)) == tomllib.loads(text).get("recognise", {})
