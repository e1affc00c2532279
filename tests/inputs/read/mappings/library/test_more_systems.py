"""Systems whose logs we wrote from their messages, and logs of several servers that name none."""

from pathlib import Path

import pytest

from tests.inputs.read.mappings.library.system_logs import (
    DEMOTED,
    GETS,
    GLOG,
    JAVA,
    KLOG,
    OVERLAP,
    PATRONI,
    TERM_FELL,
    TRIES,
    TWO_LEADERS,
    TWO_VOTES,
    analyzed,
    kraft,
    leader,
    lines,
    outcome,
    tikv,
)
from tracekit.cli.main import main

WINS = {
    "sofa-jraft": (JAVA, "Node <g{group}/h{node}:7848> become leader of group, term={term}, conf=h1:7848, oldConf=."),
    "braft": (GLOG, "node.cpp:19] node g{group}:10.0.0.{node}:8100:0 term {term} become leader of group h:1:0"),
    "nacos": (JAVA, "RaftEvent{{groupId='g{group}', leader='h{node}:7848', term={term}, raftClusterInfo=[h1:7848]}}"),
    "ratis": (JAVA, "Impl:29 - s{node}@group-0{group}: changes role from CANDIDATE to LEADER at term {term} for x"),
    "ratis follower": (JAVA, "f{node}@group-0{group}: change Leader from null to s{node} at term {term} for append"),
    "cockroach": (
        "I240304 TIME.000000 42 raft/raft.go:924 ⋮ TEXT",
        "[T1,n{node},s{node},r{group}/{node}:‹/Table/{{5-6}}›] 354  {node} became leader at term {term}",
    ),
    "old cockroach": (GLOG, "raft/raft.go:459  [group {group}] {node} became leader at term {term}"),
    "dgraph": (GLOG, "node.go:326] Group {group} found 0 entries|log.go:34] {node} became leader at term {term}"),
    "redpanda": (
        "INFO  2024-03-04 TIME,000 [shard 0:main] raft - TEXT",
        ("[group_id:{group}, {{kafka/t/0}}] vote_stm.cc:421 - becoming the leader term:{term}|"
         "[group_id:{group}, {{kafka/t/0}}] vote_stm.cc:436 - became the leader term: {term}"),
    ),
    "old redpanda": ("INFO  2024-03-04 TIME,000 [shard 0] raft - TEXT",
                     "[group_id:{group}, {{kafka/t/0}}] vote_stm.cc:244 - became the leader term:{term}"),
    "redis cluster": ("1:S 04 Mar 2024 TIME.000 # TEXT", "configEpoch set to {term} after successful failover"),
    "elasticsearch": (
        "[2024-03-04TTIME,000][INFO ]TEXT",
        ("[o.e.c.s.MasterService    ] [es{node}] elected-as-master ([2] nodes joined)[_FINISH_], term: {term}, "
         "version: 9, delta: master node changed {{previous [], current [{{es{node}}}{{id{node}}}{{m}}]}}"),
    ),
    "opensearch follower": (
        '{"timestamp": "2024-03-04TTIME,000Z", TEXT}',
        ('"node.name": "f{node}", "message": "cluster-manager node changed {{previous [{{os9}}{{id}}], '
         'current [{{os{node}}}{{id{node}}}]}}, term: {term}, version: 9, reason: ApplyCommitRequest"'),
    ),
}  # fmt: skip


def wins(system: str, second: int, node: int, term: int, group: int = 1) -> str:
    layout, messages = WINS[system]
    return lines(layout, *(f"{second} {text}" for text in messages.format(**locals()).split("|")))


@pytest.mark.slow
@pytest.mark.parametrize("system", WINS)
def test_one_leader_in_each_term_of_each_group(system: str, tmp_path: Path) -> None:
    first = wins(system, 9, 1, 5)
    assert outcome(tmp_path, first, wins(system, 1, 2, 4)) == 0
    assert outcome(tmp_path, first, wins(system, 1, 2, 5)) == {TWO_LEADERS}
    if "{group}" in WINS[system][1]:
        assert outcome(tmp_path, first, wins(system, 1, 2, 5, group=2)) == 0


@pytest.mark.slow
def test_a_former_leader_campaigns(tmp_path: Path) -> None:
    campaigns = lines(JAVA, "9 Node <g1/h1:7848> start vote and grant vote self, term=6.")
    assert (
        outcome(tmp_path, wins("sofa-jraft", 1, 1, 5) + campaigns, wins("sofa-jraft", 3, 2, 6)) == 0
    )


@pytest.mark.slow
def test_members_of_unknown_groups_are_not_rivals(tmp_path: Path) -> None:
    one, two = (lines(GLOG, f"{node} log.go:34] {node} became leader at term 2") for node in (1, 2))
    assert outcome(tmp_path, one, two) == 3
    assert outcome(tmp_path, one, two.replace("term 2", "term 3")) == 0


@pytest.mark.slow
def test_a_redis_master_votes_once_in_an_epoch(tmp_path: Path) -> None:
    def votes(*epochs: int) -> str:
        said = (
            f"{at} Failover auth granted to {str(at) * 40} () for epoch {epoch}"
            for at, epoch in enumerate(epochs)
        )
        return lines("7:M 04 Mar 2024 TIME.000 # TEXT", *said)

    assert outcome(tmp_path, votes(5, 6)) == 0
    assert outcome(tmp_path, votes(5, 5)) == {TWO_VOTES}


@pytest.mark.slow
def test_an_excerpt_without_a_leader_holds(tmp_path: Path) -> None:
    assert (
        outcome(
            tmp_path,
            tikv(1, "became follower at term 6", 11) + tikv(2, "became follower at term 7", 11),
        )
        == 0
    )
    assert (
        outcome(tmp_path, lines(GLOG, "1 raft/raft.go:459  [group 1] 1 became candidate at term 6"))
        == 0
    )


def test_etcd_excerpts_of_the_same_hour_are_one_cluster(tmp_path: Path) -> None:
    logs = (
        lines("raft2024/03/04 TIME INFO: TEXT", f"{n} {str(n) * 16} became leader at term 5")
        for n in (1, 2)
    )
    assert outcome(tmp_path, *logs) == {TWO_LEADERS}


@pytest.mark.slow
@pytest.mark.parametrize("quoted", ["`LINE`", "**LINE**", "> LINE   <--- here", "LINE // again"])
def test_markup_and_remarks_around_a_line(quoted: str, tmp_path: Path) -> None:
    etcd = quoted.replace("LINE", "2024-03-04 TIME.000001 I | raft: TEXT")
    assert outcome(
        tmp_path, lines(etcd, *(f"{n} {n * 16} became leader at term 5" for n in "12"))
    ) == {TWO_LEADERS}
    sentinel = quoted.replace("LINE", "7:X 04 Mar 2024 TIME.000 # TEXT")
    assert outcome(
        tmp_path, lines(sentinel, "1 +vote-for-leader aa 5", "2 +vote-for-leader bb 5")
    ) == {TWO_VOTES}


@pytest.mark.slow
def test_the_sentences_of_a_report_are_not_events(tmp_path: Path) -> None:
    etcd = lines(
        "2024-03-04 TIME.000001 I | raft: TEXT", "1 8e9e05c52164694d became leader at term 5"
    )
    assert outcome(tmp_path, f"We see that n1 became leader:\n{etcd}") == 0
    assert outcome(tmp_path, f"{etcd}became leader at term 5\n") == 3
    patroni = lines(PATRONI, f"1 {leader('a')}"), lines(PATRONI, f"50 {leader('b')}")
    assert outcome(tmp_path, f"{patroni[0]}Then it demoted self:\n{patroni[1]}") == 0


@pytest.mark.slow
def test_a_sentence_between_two_logs_shows_where_the_first_ends(tmp_path: Path) -> None:
    old = lines(PATRONI, f"1 {leader('a')}", f"11 {DEMOTED}")
    new = lines(PATRONI, f"21 {leader('b')}")
    assert outcome(tmp_path, f"{old}And then we get this:\n{new}") == 0


@pytest.mark.slow
def test_two_excerpts_of_one_member_do_not_pass_if_they_conflict(tmp_path: Path) -> None:
    paths = [tmp_path / "before.txt", tmp_path / "after.txt"]
    for path, said in zip(
        paths, ("1 a1 became leader at term 9", "9 a1 became leader at term 4"), strict=True
    ):
        path.write_text(lines("raft2024/03/04 TIME INFO: TEXT", said))
    for options, code in (([], "3"), (["--join"], "1")):
        with pytest.raises(SystemExit, match=code):
            main(["analyze", *options, *map(str, paths)])


@pytest.mark.slow
def test_a_server_goes_on_in_another_file(tmp_path: Path) -> None:
    logs = {
        "previous": wins("ratis", 1, 1, 5),
        "other": wins("ratis", 5, 2, 6),
        "current": wins("ratis", 9, 1, 6),
    }
    for name, log in logs.items():
        (tmp_path / f"{name}.txt").write_text(log)
    with pytest.raises(SystemExit, match="1"):
        main(["analyze", *(str(tmp_path / f"{name}.txt") for name in logs)])


@pytest.mark.slow
def test_no_break_spaces_hide_no_leader(tmp_path: Path) -> None:
    assert outcome(
        tmp_path, wins("ratis", 1, 1, 5).replace(" ", "\u00a0"), wins("ratis", 2, 2, 5)
    ) == {TWO_LEADERS}


@pytest.mark.slow
def test_a_crash_before_a_term_is_saved(tmp_path: Path) -> None:
    def restart(term: int) -> str:
        return tikv(9, f"became follower at term {term}", 11) + tikv(
            9, "newRaft", 11, f"[commit=9] [term={term}] "
        )

    log = tikv(1, "became leader at term 6", 11) + tikv(2, "became follower at term 7", 11)
    assert outcome(tmp_path, log + restart(7)) == 0
    assert outcome(tmp_path, log + restart(6)) == 3
    assert outcome(tmp_path, log + restart(4)) == {TERM_FELL}
    assert outcome(tmp_path, log + tikv(3, "became leader at term 8", 11) + restart(7)) == {
        TERM_FELL
    }


@pytest.mark.slow
def test_a_kraft_transition_shows_the_epoch_that_was_led(tmp_path: Path) -> None:
    resigns = "1 ResignedState(localId={0}, epoch=5, voters=[1, 2]) from Leader(localId={0}, epoch=5, x=1)".format
    assert outcome(tmp_path, kraft(1, resigns(1))) == 0
    assert outcome(tmp_path, kraft(1, resigns(1)), kraft(2, resigns(2))) == {TWO_LEADERS}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("messages", "code"),
    [
        ((f"0 {TRIES}", f"1 {TRIES}", f"2 {GETS}", f"30 {GETS}", "45 syncing"), 3),
        ((f"0 {TRIES}", f"1 {GETS}", f"2 {TRIES}", f"3 {GETS}"), 3),
        ((f"0 {TRIES}", f"1 {GETS}", f"20 {TRIES}", f"40 {GETS}", "45 syncing"), 0),
        (
            (
                f"0 {TRIES}",
                f"1 {TRIES}",
                f"2 {GETS}",
                "20 failed to renew lease ns/a: x",
                f"30 {GETS}",
                "45 syncing",
            ),
            0,
        ),
    ],
    ids=["sorted together", "one after the other", "a restart", "a clean handover"],
)
def test_logs_without_names_in_one_file(
    messages: tuple[str, ...], code: int, tmp_path: Path
) -> None:
    assert analyzed(tmp_path, lines(KLOG, *messages)).exit_code == code


@pytest.mark.slow
def test_sentinels_that_were_sorted_together_do_not_vote_twice(tmp_path: Path) -> None:
    said = ("+new-epoch 5", "+new-epoch 5", "+vote-for-leader aa 5", "+vote-for-leader bb 5")
    log = "".join(f"1:X 04 Mar 2024 10:00:01.00{at} # {text}\n" for at, text in enumerate(said))
    assert outcome(tmp_path, log) == 3
    assert outcome(tmp_path, log.partition("\n")[2]) == {TWO_VOTES}


@pytest.mark.slow
@pytest.mark.parametrize(
    "command", ["$ kubectl logs -n ns NAME --tail 9", "root@h:~# kubectl -n ns logs -f pod/NAME"]
)
def test_the_command_that_printed_a_log_names_it(command: str, tmp_path: Path) -> None:
    logs = {
        "op-a": lines(KLOG, f"0 {TRIES}", f"1 {GETS}"),
        "op-b": lines(KLOG, f"2 {TRIES}", f"3 {GETS}"),
    }
    result = analyzed(
        tmp_path, "".join(f"{command.replace('NAME', name)}\n{log}" for name, log in logs.items())
    )
    assert result.trace.processes == tuple(logs)
    assert {violation.anomaly for violation in result.violations} == {OVERLAP}


@pytest.mark.slow
def test_sentinels_are_told_apart_behind_a_prefix(tmp_path: Path) -> None:
    said = (
        "+new-epoch 7",
        "+try-failover master m 10.0.0.1 6379",
        "+elected-leader master m 10.0.0.1 6379",
    )
    merged = [
        f"s{pid}_log {pid}:X 04 Mar 10:00:00.{k}0{pid} # {text}\n"
        for k, text in enumerate(said)
        for pid in (1, 2)
    ]
    assert outcome(tmp_path, "".join(merged)) == {TWO_LEADERS}
    assert outcome(tmp_path, "".join(merged[:-1])) == 0


@pytest.mark.slow
def test_the_event_about_a_won_lease_does_not_block_a_pass(tmp_path: Path) -> None:
    event = (
        '2024-03-04T10:00:09.000Z\tDEBUG\tevents\t{"reason": "LeaderElection", "message": '
        '"op-1 became leader"}\n'
    )
    won = "I0304 10:00:08.000000 1 leaderelection.go:253] successfully acquired lease ns/op\n"
    assert outcome(tmp_path, won + event) == 0


@pytest.mark.parametrize(("lease", "is_accused"), [("2s", False), ("15s", True), ("2m17s", True)])
def test_a_quick_takeover_is_judged_by_the_lease_that_the_log_shows(tmp_path, lease, is_accused):
    start = (f'1 FLAG: --leader-elect-lease-duration="{lease}"', f"2 {TRIES}")
    logs = (lines(KLOG, *start, f"{second} {GETS}") for second in (3, 6))
    assert outcome(tmp_path, *logs) == ({OVERLAP} if is_accused else 0)
