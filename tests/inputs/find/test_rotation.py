"""The files of a rotated log are one log. Files that are only named like them are not."""

import gzip
import json
from pathlib import Path
from random import Random

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import tracekit
from tests.inputs.forms import wrapped
from tests.inputs.read.logs import LOGS
from tests.inputs.support import CALLS, ROLES, events, run, save
from tests.support.damages import text_of

pytestmark = pytest.mark.usefixtures("in_own_folder")

TIMES = ("2026-03-04T23:59:58Z", "2026-03-05T00:00:01Z", "2026-03-05T00:00:04Z")


def pieces(names: str, read: int, times: tuple[str, ...] = TIMES) -> None:
    """Two writes and a read, each in a file of its own."""
    lines = (f"{times[0]} ann put 1\n", f"{times[1]} ann put 2", f"{times[2]} bob get {read}\n")
    files = zip(names.split(), lines, strict=True)
    save(
        {
            name: gzip.compress(line.encode()) if name.endswith("gz") else line
            for name, line in files
        }
    )
    save({"m.toml": CALLS})


@pytest.mark.sweep(slow=6)
@pytest.mark.parametrize("names", [
    "app.log.2.gz app.log.1 app.log", "app.log.10 app.log.9 app.log.8", "app.log.1 app.log.2 app.log",
    "app.2.log app.1.log app.log", "app.log-20260304.gz app.log-20260305 app.log",
    "app-2026-03-04.log app-2026-03-05.log app-2026-03-06.log", "2026-03-04.log 2026-03-05.log 2026-03-06.log",
    "app-2026-03-04T23-59-59.120.log app-2026-03-05T00-00-02.000.log app.log",
])  # fmt: skip
@pytest.mark.parametrize("option", ["", "--join"])
def test_names_of_rotated_logs(names: str, option: str) -> None:
    for read, expected in ((2, 0), (1, 1)):
        pieces(names, read)
        code, output = run(f"analyze {' '.join(sorted(names.split()))} --from m.toml {option}")
        assert (
            code == expected
            and "(3 files)" in output
            and ("are one rotated log" in output) == (not option)
        )
    assert f"{names.split()[2]}:1" in output and f"{names.split()[1]}:1" in output


def test_separate_keeps_them_apart() -> None:
    pieces("app.log.2 app.log.1 app.log", 1)
    assert "3 runs" in run("analyze . --from m.toml --separate")[1]


@pytest.mark.slow
def test_long_pauses_between_dated_files_ask_for_join() -> None:
    pieces(
        "a-20260304.log a-20260305.log a-20260306.log",
        1,
        tuple(f"2026-03-0{day}T10:00:00Z" for day in "456"),
    )
    code, output = run("analyze . --from m.toml")
    assert code == 3 and "3 runs" in output and "--join" in output
    assert run("analyze . --from m.toml --join")[0] == 1


@pytest.mark.slow
def test_a_missing_file_blocks_a_pass_and_may_explain_a_read() -> None:
    for read in (2, 7):
        pieces("app.log.3 app.log.1 app.log", read)
        code, output = run("analyze . --from m.toml")
        assert code == 3 and "app.log.2: this file of the rotated log is missing" in output
        assert "try: add the logs that are missing" in output


@pytest.mark.slow
@pytest.mark.parametrize(
    "names", ["raft.log.1 raft.log.2", "node.1 node.2", "10.0.0.1.log 10.0.0.2.log"]
)
def test_numbered_nodes_are_not_one_log(names: str) -> None:
    save(
        {
            name: f"2026-03-04T10:00:0{k}Z became leader in term 1\n"
            for k, name in enumerate(names.split())
        }
    )
    assert run(f"analyze {names}")[0] == 1


@pytest.mark.parametrize(
    "names", ["run.jsonl.1 run.jsonl", "run-20260304.jsonl run-20260305.jsonl"]
)
def test_runs_whose_times_start_again_are_not_one_log(names: str) -> None:
    save(
        dict.fromkeys(names.split(), "".join(f"{json.dumps(row)}\n" for row in events(stale=False)))
    )
    code, output = run(f"analyze {names}")
    assert code == 0 and "2 runs" in output


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("with_seq", [False, True])
@pytest.mark.parametrize("kind", ["jsonl", "csv", "parquet"])
def test_a_call_may_end_in_the_next_file(kind: str, with_seq: bool) -> None:
    rows = [row | ({"seq": k % 4} if with_seq else {}) for k, row in enumerate(events(stale=True))]
    for name, some in ((f"run.{kind}.1", rows[:3]), (f"run.{kind}", rows[3:])):
        if kind == "parquet":
            pq.write_table(pa.Table.from_pylist(some), name)
        elif kind == "csv":
            cells = [
                list(some[0]),
                *(["" if v is None else str(v) for v in row.values()] for row in some),
            ]
            Path(name).write_text("".join(",".join(row) + "\n" for row in cells))
        else:
            Path(name).write_text("".join(f"{json.dumps(row)}\n" for row in some))
    assert run(f"analyze run.{kind} run.{kind}.1")[0] == 1


@pytest.mark.slow
@pytest.mark.parametrize("option", ["", "--from m.toml"])
def test_rotated_logs_of_several_nodes(option: str) -> None:
    lines = {
        "n1.log.1": ("leader", 1),
        "n1.log": ("follower", 2),
        "n2.log.1": ("candidate", 1),
        "n2.log": ("leader", 1),
    }
    save(
        {
            name: f"2026-03-04T10:00:0{k % 2}Z became {role} in term {term}\n"
            for k, (name, (role, term)) in enumerate(lines.items())
        }
    )
    save({"m.toml": ROLES})
    code, output = run(f"analyze {' '.join(lines)} {option}")
    assert code == 1 and "n1.log.1:1" in output and "n2.log:1" in output


@pytest.mark.slow
def test_a_rotated_syslog_of_several_hosts() -> None:
    said = [("n1", "leader"), ("n2", "candidate"), ("n2", "leader"), ("n1", "follower")]
    lines = wrapped(
        "journald", [(host, f"became {role} in term 1") for host, role in said]
    ).splitlines(keepends=True)
    save({"syslog.1": b"".join(lines[:2]), "syslog": b"".join(lines[2:]), "m.toml": ROLES})
    code, output = run("analyze syslog syslog.1 --from m.toml")
    assert code == 1 and "syslog.1:1" in output and "syslog:1" in output


@pytest.mark.slow
@pytest.mark.parametrize("name", ["etcd-server-log", "ccf-raft-trace", "zookeeper-log"])
def test_findings_point_into_the_right_file_after_the_nodes_are_joined(name: str) -> None:
    lines = LOGS[name].write(Random(0), True)
    for node in {line.process for line in lines}:
        own = [line for line in lines if line.process == node]
        save({f"{node}.log.1": text_of(own[:1]), f"{node}.log": text_of(own[1:])})
    result = tracekit.analyze(sorted(Path().iterdir()))
    trace = result.execution.trace
    places = {trace.source(row) for row in range(len(trace))}
    assert result.exit_code == 1 and any(".log.1:" in place for place in places)
    for file, _, number in (place.rpartition(":") for place in places):
        assert int(number) <= len(Path(file).read_text().splitlines())


@pytest.mark.slow
@pytest.mark.parametrize("option", ["", "--join"])
def test_numbered_files_that_may_be_nodes_do_not_pass_as_one_log(option: str) -> None:
    save({f"raft.log.{k}": f"2026-03-04T10:00:0{5 - k}Z became leader in term 1\n" for k in (1, 2)})
    code, output = run(f"analyze raft.log.1 raft.log.2 {option} -v")
    assert code == 3 and "rename the newest to raft.log" in output
