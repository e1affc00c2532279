"""No choice of a draft decides a verdict in silence."""

import re
from pathlib import Path

import pytest

import tracekit
from tests.inputs.read.drafts.logs import drafted, iso, row, run
from tracekit.trace.provenance.guesses import guesses_among

pytestmark = pytest.mark.usefixtures("in_own_folder")

ELECTION = [f"{iso(1)} [n1] became leader at term 3", f"{iso(2)} [n2] became follower at term 3"]
CALLS = [
    row(ts=iso(10 * k), client="a", op=op, key="x", value=1, took_ms=2)
    for k, op in enumerate(("put", "get"), 1)
]


def infer(*logs: list[str], options: str = "") -> str:
    for number, lines in enumerate(logs):
        Path(f"s{number}.log").write_text("\n".join(lines) + "\n")
    return run(
        f"analyze {' '.join(f's{number}.log' for number in range(len(logs)))} --from infer "
        f"{options}"
    )


@pytest.mark.slow
def test_each_choice_is_a_guess_until_the_draft_is_confirmed() -> None:
    drafted("log", CALLS)
    chosen = [
        guess.chosen for guess in guesses_among(tracekit.analyze("log", format="log.toml").rests_on)
    ]
    assert {"process is `client`", "duration is `took_ms` in ms"} <= set(chosen)
    assert "log as guessed" in run("analyze log --from log.toml")
    Path("log.toml").write_text(Path("log.toml").read_text().replace("drafted = true", ""))
    assert "drafted" not in run("analyze log --from log.toml")


@pytest.mark.slow
def test_lines_that_were_not_understood_are_not_ignored() -> None:
    lines = ["store 1.4 starting", row(ts=iso(1), msg="started", port=80), *CALLS]
    output = run(f"analyze {drafted('log', lines)}")
    assert "exit 0" in output and "4 lines = 2 used, 2 not understood" in output
    assert "2 of 4 lines" in (text := Path("log.toml").read_text()) and not re.search(
        r"(?m)^(only|ignore)", text
    )
    assert "exit 3" in infer([*CALLS, CALLS[1].replace('"op"', '"verb"')])


@pytest.mark.slow
def test_a_log_of_chatter_alone_does_not_stop_a_run() -> None:
    assert "exit 1" in infer(
        ELECTION[:1], [ELECTION[0].replace("n1", "n3")], ["starting up"], options="--join"
    )
    assert "exit 0" in infer(CALLS, [row(ts=iso(1), msg="started")], options="--join")
    other = [row(ts=iso(30), who="b", verb="get", k="x", v=1)]
    assert "s1.log as guessed: 1 line" in infer(CALLS, other, options="--join -v")


@pytest.mark.slow
@pytest.mark.parametrize(
    "printed",
    [
        "got VoteResponse { term: 3, vote_granted: true, to: 2 }",
        "peer PeerState(state=LEADER, term=3)",
        'cluster view {"state":"leader","term":3}',
        "dump [state=LEADER term=3]",
        "seen status(role=leader, term=3)",
    ],
)
def test_printed_structures_say_nothing(printed: str) -> None:
    assert "exit 1" not in infer([*ELECTION, f"{iso(3)} [n2] {printed}"])


@pytest.mark.slow
def test_locks_that_nobody_shares_do_not_pass() -> None:
    turns = [(1, "acquired"), (2, "acquired"), (1, "released"), (2, "released")]
    command = (
        "analyze "
        f"{drafted('log', [f'{iso(100 * k)} [w{n}] {did} lock {30 + n}' for k, (n, did) in enumerate(turns)])}"
    )
    assert "no lock ever has a second holder" in (output := run(command)) and "exit 3" in output
    text = re.sub(
        r'(?m)^"lock.name".*', '"lock.name" = { constant = "lock" }', Path("log.toml").read_text()
    )
    Path("log.toml").write_text(text)
    assert "exit 1" in run(command)


@pytest.mark.slow
def test_commands_that_equal_their_index_do_not_pass() -> None:
    assert "exit 3" in infer(
        [row(node=n, event="apply", index=k, entry=k) for k in range(1, 5) for n in "ab"]
    )


@pytest.mark.slow
def test_an_unstated_unit_leaves_the_verdict_unknown() -> None:
    calls = [(1000, "a,put,x,1"), (2000, "a,put,x,2"), (2100, "b,get,x,1"), (9000, "b,get,x,2")]
    command = (
        "analyze "
        f"{drafted('log', ['ts,client,op,key,value,latency', *(f'{iso(t)},{c},450' for t, c in calls)])}"
    )
    assert "If `latency` is in us, it is violated" in run(command)
    run("convert log --from log.toml -o run.parquet")
    assert "exit 3" in run("analyze run.parquet")
    Path("log.toml").write_text(re.sub(r"(?m)^unsure.*", "", Path("log.toml").read_text()))
    assert "exit 0" in run(command)


@pytest.mark.slow
def test_a_lease_without_a_unit_does_not_end_at_once() -> None:
    lines = [f"{iso(900 * n)} [w{n}] acquired lock a ttl=30" for n in (1, 2)] + [
        f"{iso(2900)} [w2] released lock a"
    ]
    assert "exit 0" not in infer(lines)


@pytest.mark.slow
@pytest.mark.parametrize("status", ["memorized", ""])
def test_an_unknown_status_hides_no_stale_read(status: str) -> None:
    calls = [
        f"{iso(10)},a,put,x,1,ok,2",
        f"{iso(20)},a,put,x,2,{status},2",
        f"{iso(30)},b,get,x,1,ok,2",
    ]
    assert "exit 3" in infer(["ts,client,op,key,value,status,took_ms", *calls])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("event", "code"),
    [("local event", 0), ("takes a snapshot", 3), ("is elected", 3), ("W(x)=1 R(x)=0", 3)],
)
def test_clocks_alone_carry_no_pass_for_a_log_about_something_else(event: str, code: int) -> None:
    lines = [
        "P0 send m1 to P1 clock=[1,0]",
        "P1 receive m1 from P0 clock=[1,1]",
        f"P1 {event} clock=[1,2]",
    ]
    assert f"exit {code}" in infer(lines)


@pytest.mark.slow
def test_two_lines_in_one_are_not_read_as_one() -> None:
    lines = [f"{iso(k)} [n{k % 2}] applied index={k // 2} cmd=op{k // 2}" for k in range(2, 12)]
    assert "exit 3" in infer([*lines[:2], lines[2] + lines[3], *lines[4:]])


@pytest.mark.slow
def test_logs_that_each_hold_a_whole_cluster_are_two_runs() -> None:
    swapped = [
        line.replace("n1", "n0").replace("n2", "n1").replace("n0", "n2") for line in ELECTION
    ]
    assert "2 runs" in infer(ELECTION, swapped)


@pytest.mark.slow
def test_tables_with_the_same_clients_may_be_two_runs() -> None:
    tables = [
        ["client,op,key,value,start,end", f"a,put,x,{v},{v},{v}", f"b,get,x,{v},6,7"]
        for v in (1, 3)
    ]
    assert "--separate" in (output := infer(*tables, options="--skew 0")) and "exit 3" in output
    assert "exit 1" in infer(*tables, options="--join --skew 0")


@pytest.mark.slow
def test_logs_that_look_like_one_run_do_not_pass_apart() -> None:
    logs = [
        [
            f"2026-03-01 {hour}:{minute}:00 became {role} at term {term}"
            for minute, role, term in own
        ]
        for hour, own in (
            (10, [(10, "leader", 1), (11, "leader", 3)]),
            (13, [(30, "leader", 2), (31, "leader", 3)]),
        )
    ]
    output = infer(*logs, options="-v")
    assert "If they are one run, it is violated" in output and "exit 3" in output
    assert "exit 1" in infer(*logs, options="--join")


@pytest.mark.slow
def test_a_stack_is_not_read_as_a_queue() -> None:
    assert "exit 3" in run(f"analyze {drafted('log', ['push 1', 'push 2', 'pop 2', 'pop 1'])}")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("put", "get"), [("stash", "peek_at"), ("SET", "peek_at"), ("stash", "GET")]
)
def test_unknown_calls_lead_to_a_line_of_values(put: str, get: str) -> None:
    calls = [f"a,{put},x,1,1,2", f"a,{put},x,2,3,4", f"b,{get},x,1,5,6"]
    command = f"analyze {drafted('log', ['client,op,key,value,start,end', *calls])}"
    output = run(command)
    assert (
        "exit 3" in output
        and "in log.toml, map each call under the `values` of `f`" in output
        and "--model" not in output
    )
    text = (
        Path("log.toml")
        .read_text()
        .replace('= "stash"', '= "write"')
        .replace('= "peek_at"', '= "read"')
    )
    Path("log.toml").write_text(re.sub(r"(?m)^unsure.f.*", "", text))
    assert "exit 1" in run(command)


def test_the_replica_that_served_a_call() -> None:
    drafted("log", ["client,served_by,op,value,start,end", "a,r1,put,1,1,2", "b,r2,get,1,3,4"])
    assert '"replica.server" = "served_by"' in Path("log.toml").read_text()
