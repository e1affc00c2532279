"""The same files and settings give the same run in every command and in Python."""

import json
import shlex
from pathlib import Path

import pytest

import tracekit
from tests.report.ci.conftest import leader, log, write
from tracekit.cli.main import main

MAPPING = """
ignore = 'is idle'

[text]
pattern = '^(?P<node>\\w+) leads term (?P<term>\\d+)$'

[event]
process = "node"
kind = { constant = "internal" }
name = { constant = "raft.become_leader" }
"raft.term" = "term"
"""


def call(client, seq, f, value, second):
    start = (1_800_000_000 + second) * 10**9
    both = {"process": client, "f": f, "key": "x"}
    yield both | {
        "seq": seq,
        "kind": "invoke",
        "time_ns": start,
        "value": value if f == "write" else None,
    }
    yield both | {"seq": seq + 1, "kind": "ok", "time_ns": start + 10, "value": value}


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    # A stale read, in logs whose seq starts at 1, so that their first events seem to be missing.
    log("late/a.jsonl", *call("a", 1, "write", 1, 10), *call("a", 3, "write", 2, 30))
    log("late/b.jsonl", *call("b", 1, "read", 1, 50))
    Path("stray").mkdir()
    with tracekit.Recorder("stray/a.jsonl", "a") as a, tracekit.Recorder("stray/b.jsonl", "b") as b:
        b.receive(a.send("ping", to="b"), "ping")
    write("stray/notes.txt", "Remember to buy milk.\n")
    write("node.toml", MAPPING)
    for node, line in (("n1", "n1 leads term 1"), ("n2", "n2 leads term 1"), ("n3", "n3 is idle")):
        write(f"nodes/{node}.log", line + "\n")


@pytest.fixture
def command(capsys):
    def run(arguments):
        with pytest.raises(SystemExit) as ended:
            main(shlex.split(arguments))
        return ended.value.code or 0, *capsys.readouterr()

    return run


def comparable(result):
    checks = [check | {"seconds": 0} for check in result["checks"]]
    return result | {"seconds": 0, "command": "", "checks": checks}


LATE = ["late/a.jsonl", "late/b.jsonl"]
NODES = ["nodes/n1.log", "nodes/n2.log", "nodes/n3.log"]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("source", "keywords", "options", "verdict"),
    [
        (LATE, {"complete": True}, "--join --complete", "violated"),
        ("late", {"complete": True}, "--complete", "violated"),
        (LATE, {"model": "kv:initial=0"}, "--join --model kv:initial=0", "unknown"),
        (
            LATE,
            {"complete": True, "skew": "5ns", "settle": 2},
            "--join --complete --skew 5ns --settle 2s",
            "violated",
        ),
        ("stray", {}, "", "holds"),
        (
            "stray/*.jsonl",
            {"checks": "clock.*", "everything": True},
            "--check clock.* --all",
            "holds",
        ),
        (NODES, {"format": "node.toml"}, "--join --from node.toml", "violated"),
        (NODES[::-1], {"format": "node.toml"}, "--join --from node.toml", "violated"),
        ("nodes", {"format": "node.toml"}, "--from node.toml", "violated"),
        (
            "history-stale-read",
            {"expect": "causal", "budget": "1s"},
            "--expect causal --budget 1s",
            "holds",
        ),
    ],
)
def test_the_command_line_and_python_give_the_same_json(
    source, keywords, options, verdict, command
):
    paths = shlex.join([source] if isinstance(source, str) else source)
    _, out, _ = command(f"analyze {paths} {options} --no-config --format json")
    result = tracekit.analyze(source, **keywords)
    assert comparable(json.loads(out)) == comparable(json.loads(json.dumps(result.to_json())))
    assert result.verdict == verdict


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "skipped"),
    [("stray", "stray/notes.txt"), ("nodes --from node.toml", "nodes/n3.log")],
)
def test_every_command_reads_the_same_events_and_says_what_it_skips(arguments, skipped, command):
    for line in (
        f"analyze {arguments}",
        f"convert {arguments} -o run.parquet",
        f"show {arguments}",
    ):
        code, out, err = command(line)
        assert code in (0, 1) and "2 events" in out and f"note: skipped {skipped}:" in err, line
    code, out, err = command(f"sql {arguments} 'select count(*) from events' --format csv")
    assert out.endswith("\n2\n") and f"note: skipped {skipped}:" in err


def test_diff_reads_folders(command):
    command("convert stray -o run.parquet")
    code, out, _ = command("diff stray run.parquet")
    assert code == 0 and "same" in out


def test_convert_accepts_the_log_of_an_idle_process(command):
    assert command(f"convert {' '.join(NODES)} --from node.toml -o run.parquet")[0] == 0
    assert tracekit.analyze("run.parquet").verdict == "violated"
    code, _, err = command("convert nodes/n3.log --from node.toml -o idle.parquet")
    assert code == 2 and "ignores every line" in err


def test_python_logs_what_it_skips(caplog):
    tracekit.analyze("stray")
    assert caplog.messages == ["note: skipped stray/notes.txt: unknown file format"]


def test_an_unreadable_recording_is_never_skipped(command):
    write("stray/c.jsonl", "")
    assert command("analyze stray")[0] == command("convert stray -o run.parquet")[0] == 2
    with pytest.raises(tracekit.TracekitError, match="the file is empty"):
        tracekit.analyze("stray")


@pytest.mark.slow
def test_a_run_is_complete_only_if_all_its_logs_are(command):
    write("some.toml", 'join = true\n[[overrides]]\npaths = ["late/b.jsonl"]\ncomplete = true')
    write("all.toml", 'join = true\n[[overrides]]\npaths = ["late"]\ncomplete = true')
    assert command("analyze late --model kv:initial=0 --config some.toml")[0] == 3
    assert command("analyze late --model kv:initial=0 --config all.toml")[0] == 1


def test_convert_never_overwrites_a_file_in_a_folder_that_it_reads(command):
    code, _, err = command("convert stray -o stray/a.jsonl")
    assert code == 2 and "TK305" in err


def test_of_a_jepsen_folder_with_other_runs_the_history_is_shown(command):
    write(
        "store/history.edn",
        "{:process 0 :type :invoke :f :read}\n{:process 0 :type :ok :f :read :value nil}\n",
    )
    log("store/other.jsonl", leader("n1"))
    code, out, err = command("show store")
    assert code == 0 and "2 events" in out and "only history.edn is read" in err
