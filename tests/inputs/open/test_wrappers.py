"""Lines that Docker, Kubernetes, syslog or the shell have wrapped."""

import json
from pathlib import Path

import pytest

import tracekit
from tests.inputs.forms import WRAPPERS, wrapped
from tests.inputs.support import CALLS, ROLES, run, save
from tracekit.inputs.open.wrappers.prefixes import is_wrapped

pytestmark = pytest.mark.usefixtures("in_own_folder")


def elections(second_term: int, template: str = "became {} in term {}") -> list[tuple[str, str]]:
    steps = (
        ("db-1", "candidate", 1),
        ("db-1", "leader", 1),
        ("db-2", "candidate", 1),
        ("db-2", "leader", 1),
    )
    return [
        (node, template.format(role, term if node == "db-1" else second_term))
        for node, role, term in steps
    ]


ETCD = "2026-03-04 11:00:00.000000 I | raft: {{node}} became {} at term {}"


@pytest.mark.sweep(slow=7)
@pytest.mark.parametrize("wrapper", WRAPPERS)
@pytest.mark.parametrize("option", ["", "--from m.toml"])
def test_each_source_is_a_process(wrapper: str, option: str) -> None:
    save(
        {
            "m.toml": ROLES,
            "good.log": wrapped(wrapper, elections(2)),
            "bad.log": wrapped(wrapper, elections(1)),
        }
    )
    assert run(f"analyze good.log {option}")[0] == 0
    code, output = run(f"analyze bad.log {option}")
    assert (
        code == 1
        and "bad.log:2" in output
        and "bad.log:4" in output
        and "removed from each line" in output
    )


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize("wrapper", ["compose", "journald", "grep"])
def test_a_saved_draft_reads_the_file_again(wrapper: str) -> None:
    save({"bad.log": wrapped(wrapper, elections(1))})
    assert "bad.log as guessed" in run("analyze bad.log")[1]
    Path("bad.toml").write_text(run("convert bad.log --infer", whole=True)[1])
    assert "\nunwrap = true" in Path("bad.toml").read_text()
    assert run("analyze bad.log --from bad.toml")[0] == 1


def test_a_mapping_that_reads_the_wrapper_keeps_its_meaning() -> None:
    mapping = ROLES.replace("'became", r"'^(?<node>\S+).*became").replace("@file", "node")
    lines = [(node, f"INFO {line}") for node, line in elections(1)]
    save(
        {
            "m.toml": mapping,
            "never.toml": f"unwrap = false\n{ROLES}",
            "run.log": wrapped("compose", lines),
        }
    )
    assert tracekit.read_trace("run.log", "m.toml").processes == ("db-1", "db-2")
    assert tracekit.read_trace("run.log", "never.toml").processes == ("run",)


@pytest.mark.slow
@pytest.mark.parametrize("wrapper", ["compose-timestamps", "kubectl", "journald", "journald-json"])
def test_the_wrapper_supplies_the_time(wrapper: str) -> None:
    rows = [
        ("a", "invoke", "write", 1),
        ("a", "ok", "write", 1),
        ("b", "invoke", "read", None),
        ("b", "ok", "read", 0),
    ]
    rows = [("a", "invoke", "write", 0), ("a", "ok", "write", 0), *rows]
    lines = [
        (f"{who}-1", json.dumps({"process": who, "kind": kind, "f": f, "value": v}))
        for who, kind, f, v in rows
    ]
    save({"run.log": wrapped(wrapper, lines)})
    result = tracekit.analyze("run.log")
    assert result.exit_code == 1 and result.execution.trace.get("time_ns").filled.all()


def test_a_mapping_may_take_the_wrappers_time() -> None:
    lines = [("app-1", "ann put 1"), ("app-1", "ann put 2"), ("app-2", "bob get 1")]
    save({"m.toml": CALLS, "run.log": wrapped("kubectl", lines)})
    assert run("analyze run.log --from m.toml")[0] == 1


@pytest.mark.slow
def test_other_containers_are_accounted_for() -> None:
    etcd = [(node, line.format(node=f"{node[-1]}a" * 8)) for node, line in elections(2, ETCD)]
    save(
        {
            "run.log": wrapped(
                "compose", [("web-1", "listening on port 80"), *etcd, ("web-1", "shutting down")]
            )
        }
    )
    code, output = run("analyze run.log")
    assert code == 0 and "web-1 in run.log as an unknown format: 2 lines" in output


@pytest.mark.slow
def test_an_unknown_system_beside_a_known_one_is_checked_too() -> None:
    etcd = [(node, line.format(node=f"{node[-1]}a" * 8)) for node, line in elections(2, ETCD)]
    own = [(node.replace("db", "app"), line) for node, line in elections(1)]
    save({"run.log": wrapped("compose", [*etcd, *own])})
    code, output = run("analyze run.log")
    assert code == 1 and "app-1" in output


@pytest.mark.slow
def test_a_container_that_the_mapping_cannot_read_blocks_a_pass() -> None:
    save(
        {
            "m.toml": ROLES,
            "run.log": wrapped("compose", [*elections(2), ("db-3", "I am the leader now, term=2")]),
        }
    )
    code, output = run("analyze run.log --from m.toml")
    assert code == 3 and "such as run.log:5: " in output


@pytest.mark.slow
def test_a_stack_trace_belongs_to_the_line_above() -> None:
    lines = wrapped("compose", elections(2)).decode().splitlines()
    frames = [
        "java.io.IOException: lost the leader in term 1",
        "\tat org.example.Leader.lead(Leader.java:12)",
    ]
    save({"run.log": "\n".join([*lines[:2], *frames, *lines[2:], ""])})
    result = tracekit.analyze("run.log")
    assert result.exit_code == 0
    assert [(account.source, account.total) for account in result.execution.trace.accounts] == [
        ("db-1 in run.log", 4),
        ("db-2 in run.log", 2),
    ]


@pytest.mark.parametrize(
    ("pids", "processes"),
    [
        ((11, 12, 11, 12), ("box-11", "box-12")),
        ((11, 11, 12, 12), ("syslog",)),
    ],
)
def test_pids_that_alternate_are_processes(
    pids: tuple[int, ...], processes: tuple[str, ...]
) -> None:
    lines = (
        f"Mar  4 11:00:0{k} box store[{pid}]: became follower in term {k}\n"
        for k, pid in enumerate(pids)
    )
    save({"m.toml": ROLES, "syslog": "".join(lines)})
    assert tracekit.read_trace("syslog", "m.toml").processes == processes


def test_the_output_of_tail() -> None:
    save(
        {
            "all": (
                "==> a.log <==\nbecame leader in term 1\n\n==> b.log <==\nbecame leader in term 1\n"
            ),
            "m.toml": ROLES,
        }
    )
    code, output = run("analyze all --from m.toml")
    assert code == 1 and "all:2" in output and "all:5" in output


@pytest.mark.parametrize("text", [
    "info  | started\nwarn  | slow\n", "send | p1 | m1\nrecv | p2 | m1\n", "send | p1 to p2\nrecv | p2 from p1\n",
    "1\tput\tx\n2\tget\tx\n", "0\t:invoke\t:read\tnil\n0\t:ok\t:read\t1\n", "Feb 29 09:00:00 eve put: k 7\n",
    "2026-03-04T10:00:00.100Z [INFO]  raft: election won: term=4\n", "2026-03-04T10:00:00Z INFO raft[12]: leader\n",
    "2026-03-04T10:00:00.000000100Z 2026-03-04T10:00:00.000000900Z c1 put x 1\n", '{"log":"started","level":"info"}\n',
    "2026-03-04T10:00:00Z n1 write[3]: x\n",
])  # fmt: skip
def test_a_logs_own_beginning_is_not_a_wrapper(text: str) -> None:
    assert not is_wrapped(text.encode())


@pytest.mark.slow
def test_a_line_that_may_have_been_shipped_twice_decides_nothing() -> None:
    said = [("n1", "sends m1 to n2, clock=1"), ("n2", "receives m1 from n1, clock=2")]
    lines = wrapped("journald", said).splitlines(keepends=True)
    save({"once.log": b"".join(lines), "twice.log": b"".join([*lines, lines[1]])})
    assert run("analyze once.log")[0] == run("analyze twice.log --repeats drop")[0] == 0
    code, output = run("analyze twice.log -v")
    assert code == 3 and "--repeats" in output


@pytest.mark.slow
def test_a_lost_release_is_named_if_its_holder_acquires_again() -> None:
    said = [
        ("a", "acquired"),
        ("b", "acquired"),
        ("b", "released"),
        ("a", "acquired"),
        ("a", "released"),
    ]
    save({"run.log": wrapped("journald", [(host, f"lock billing {what}") for host, what in said])})
    code, output = run("analyze run.log")
    assert code == 1 and "One missing line would explain this: a releases the lock" in output


@pytest.mark.slow
def test_a_first_line_is_not_lost_as_a_header() -> None:
    save({"run.log": "alpha | became leader in term 1\nbravo | became leader in term 1\n"})
    assert run("analyze run.log")[0] == 1


@pytest.mark.slow
def test_containers_of_several_hosts_may_share_a_name() -> None:
    save({f"{host}.log": wrapped("compose", elections(1)[:2]) for host in ("east", "west")})
    code, output = run("analyze east.log west.log")
    assert code == 1 and "east and west both led term 1" in output


@pytest.mark.slow
@pytest.mark.parametrize("option", ["", "--from m.toml"])
@pytest.mark.parametrize(
    "prefixes",
    [
        ("alpha  | ", "bravo  | "),
        ("#5 building\n" * 9 + "db-1  | ", "db-2  | "),
        ("Mar  4 10:00:01 h1 raftd: ", "Mar  4 10:00:02 h2 raftd: "),
        ("Mar  4 10:00:01 h1 raftd[1]: ", "Mar  4 10:00:02 h2 raftd[1]: "),
    ],
)
def test_two_sources_are_not_mistaken_for_one(prefixes: tuple[str, str], option: str) -> None:
    save(
        {
            "m.toml": ROLES,
            "run.log": "".join(f"{prefix}became leader in term 1\n" for prefix in prefixes),
        }
    )
    assert run(f"analyze run.log {option}")[0] == 1
