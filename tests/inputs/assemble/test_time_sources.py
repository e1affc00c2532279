"""Every way of reading a run says whose clock gave each process's times, and copies keep that."""

import json
import time
from pathlib import Path
from typing import Any

import pandas as pd
import pytest

import tracekit
from tracekit.cli.main import main
from tracekit.testing.recording import Recording
from tracekit.trace import recorder
from tracekit.trace.recorder import Recorder, name_machine
from tracekit.trace.run import MACHINE, Run

pytestmark = pytest.mark.usefixtures("in_own_folder")

START_NS = 1_799_402_400_000_131_071
LINES = ["{process} put {key} {value} => write", "{process} got {key} {value} => read"]
MAPPING = """
[csv]
[operation]
process = "client"
f = "op"
key = "key"
argument = "value"
start = {column = "start", unit = "ms"}
end = {column = "end", unit = "ms"}
"""


def call(process: str, f: str, value: int, ms: int, key: str = "x") -> list[dict[str, Any]]:
    event = {"process": process, "f": f, "key": key, "value": value}
    return [
        event | {"kind": kind, "time_ns": START_NS + (ms + late) * 10**6}
        for late, kind in enumerate(("invoke", "ok"))
    ]


def write(name: str, text: str) -> str:
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(text)
    return name


def write_rows(name: str, rows: list[dict[str, Any]]) -> str:
    return write(name, "".join(json.dumps(row) + "\n" for row in rows))


def write_history(name: str, *processes: str, ms: int = 0) -> str:
    calls = (call(process, "write", ms + k, ms + 10 * k) for k, process in enumerate(processes))
    return write_rows(name, [row for rows in calls for row in rows])


def write_log(name: str, *messages: str) -> str:
    lines = (f"2027-01-08 10:00:0{k}.113 {message}\n" for k, message in enumerate(messages))
    return write(name, "".join(lines))


def write_table(name: str, **hosts: str) -> str:
    rows = (
        f"{client},{host},write,x,{k},{k}0,{k}5\n"
        for k, (client, host) in enumerate(hosts.items(), 1)
    )
    return write(name, "client,host,op,key,value,start,end\n" + "".join(rows))


def run_command(*arguments: str) -> None:
    with pytest.raises(SystemExit, match="0"):
        main(list(arguments))


def sources(source: Any, **settings: Any) -> dict[str, str]:
    return dict(tracekit.analyze(source, **settings).execution.trace.run.sources)


def test_one_file_stores_no_sources() -> None:
    assert sources(write_history("a.jsonl", "c1", "c2")) == {}


def test_each_file_is_a_source() -> None:
    files = [write_history("a.jsonl", "c1", "c2"), write_history("b.jsonl", "c3")]
    assert sources(files) == {"c1": "a.jsonl", "c2": "a.jsonl", "c3": "b.jsonl"}


def test_files_of_one_name_are_told_apart_by_their_folders() -> None:
    files = [write_history(f"{host}/log/h.jsonl", host) for host in ("a", "b")]
    assert sources(files) == {"a": "a/log/h.jsonl", "b": "b/log/h.jsonl"}


def test_files_that_share_a_process_are_one_source() -> None:
    first = write_history("a.jsonl", "c1", "c2")
    other = write_history("b.jsonl", "c3", "c4")
    link = write_history("c.jsonl", "c2", "c3", ms=100)
    assert sources([first, other, link], join=True) == {}
    found = sources([first, other, link, write_history("d.jsonl", "c5")], join=True)
    assert {found[name] for name in ("c1", "c2", "c3", "c4")} == {found["c1"]} != {found["c5"]}


def test_files_that_share_only_the_nemesis_stay_apart() -> None:
    fault = {"process": "nemesis", "kind": "fault", "name": "fault.kill"}
    files = [
        write_rows(
            f"c{k}.jsonl", [*call(f"c{k}", "write", k, 0), fault | {"time_ns": START_NS + k}]
        )
        for k in (1, 2)
    ]
    found = sources(files, join=True)
    assert found["c1"] != found["c2"]


def test_each_trace_in_memory_is_a_source() -> None:
    frames = [pd.DataFrame(call(name, "write", 1, 0)) for name in ("c1", "c2")]
    traces = [tracekit.analyze(frame).execution.trace for frame in frames]
    assert len(set(sources(traces).values())) == 2


def test_described_logs_are_sources() -> None:
    files = [write_log("a.log", "ann put x 1"), write_log("b.log", "bob got x 1")]
    assert sources(files, lines=LINES) == {"ann": "a.log", "bob": "b.log"}


def test_threads_that_are_named_after_their_hosts_keep_their_sources() -> None:
    files = [write_log(f"{host}.log", "t1 put x 1", "t1 got x 1") for host in ("a", "b")]
    assert sources(files, lines=LINES, join=True) == {"a/t1": "a.log", "b/t1": "b.log"}
    lines = [*LINES, "* => time_source=lab"]
    assert set(sources(files, lines=lines, join=True).items()) == {
        ("a/t1", "machine lab"),
        ("b/t1", "machine lab"),
    }


def test_the_containers_in_one_file_are_one_source() -> None:
    rows = [(name, row) for name in ("a", "b") for row in call(name, "write", 1, 0)]
    text = "".join(f"{name}-1  | {json.dumps(row)}\n" for name, row in rows)
    trace = tracekit.read_trace(write("compose.log", text))
    assert set(trace.processes) == {"a", "b"} and not trace.run.sources


def test_mapped_and_guessed_tables_are_sources() -> None:
    files = [write_table("a.csv", c1="h", c2="h"), write_table("b.csv", c3="h", c4="h")]
    expected = {"c1": "a.csv", "c2": "a.csv", "c3": "b.csv", "c4": "b.csv"}
    assert sources(files, format=write("m.toml", MAPPING)) == expected
    assert sources(files, accept=True) == expected


def test_a_mapped_time_source_splits_and_joins_files() -> None:
    files = [write_table("a.csv", c1="1", c2="2"), write_table("b.csv", c3="2", c4="")]
    mapping = write("m.toml", MAPPING + 'time_source = {column = "host", optional = true}')
    assert sources(files[0], format=mapping) == {"c1": "machine 1", "c2": "machine 2"}
    found = sources(files, format=mapping)
    assert found == {"c1": "machine 1", "c2": "machine 2", "c3": "machine 2", "c4": "b.csv"}


@pytest.mark.parametrize(
    "lines",
    [
        ["host={time_source} {process} put {key} {value} => write"],
        [LINES[0], "* => time_source={host}"],
    ],
)
def test_a_template_names_the_time_source(lines: list[str]) -> None:
    log = write_log("app.log", "host=web1 ann put x 1", "host=web2 bob put x 2")
    assert sources(log, lines=lines) == {"ann": "machine web1", "bob": "machine web2"}


def test_fields_and_keys_of_the_users_own_keep_their_meaning() -> None:
    mapping = write("m.toml", MAPPING + 'clock = "host"\n[run]\nsource = "lab"')
    assert sources(write_table("a.csv", c1="web1", c2="web2"), format=mapping) == {}
    assert Run.from_json('{"sources": ["a.log"]}', "run") == Run(other={"sources": ["a.log"]})


@pytest.mark.parametrize("suffix", ["parquet", "jsonl", "csv"])
def test_sources_survive_converting(suffix: str) -> None:
    files = [write_history("a.jsonl", "c1"), write_history("b.jsonl", "c2")]
    run_command("convert", *files, "-o", f"run.{suffix}")
    assert sources(f"run.{suffix}") == sources(files) != {}


def test_converted_runs_do_not_share_a_source_by_its_name() -> None:
    for run in ("x", "y"):
        files = [write_history(f"{run}/{name}.jsonl", run + name) for name in ("a", "b")]
        run_command("convert", *files, "-o", f"{run}.parquet")
    assert len(set(sources(["x.parquet", "y.parquet"]).values())) == 4


def test_an_export_says_that_it_loses_the_sources(capsys: pytest.CaptureFixture[str]) -> None:
    files = [write_history("a.jsonl", "c1"), write_history("b.jsonl", "c2")]
    run_command("convert", *files, "-o", "run.edn")
    assert "clock skew between clients" in " ".join("".join(capsys.readouterr()).split())


@pytest.mark.parametrize("options", [[], ["--anonymize"]])
def test_an_excerpt_keeps_its_sources_and_its_violation(options: list[str]) -> None:
    files = []
    for own, other, ms in (("x", "y", 0), ("y", "x", 200)):  # Each misses the other's write.
        rows = call(f"c{own}", "write", 1, 0, own) + call(f"c{own}", "write", 2, 100 + ms, own)
        rows += call(f"c{own}", "read", 1, 400 + ms, other)
        files.append(write_rows(f"secret-{own}.jsonl", rows))
    run_command("shrink", *files, *options, "-o", "small.jsonl")
    assert ("secret" in Path("small.jsonl").read_text()) == (not options)
    result = tracekit.analyze("small.jsonl")
    assert result.verdict == "violated"
    assert (
        len({result.execution.trace.run.sources[name] for name in result.execution.trace.processes})
        == 2
    )


def record(name: str, **options: Any) -> str:
    with Recorder(f"{name}.jsonl", name, **options) as own:
        own.ok(own.invoke("write", "x", 1))
    return f"{name}.jsonl"


def test_recorders_declare_their_machine_unless_they_are_given_a_clock() -> None:
    files = [record("a"), record("b"), record("c", time_ns=lambda: time.time_ns() + 5)]
    assert sources(files) == {"a": name_machine(), "b": name_machine(), "c": "c.jsonl"}


def test_a_machine_without_a_boot_id_has_a_name_too(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(recorder, "Path", lambda _: Path("missing"))
    assert name_machine() == name_machine()
    assert name_machine().startswith(MACHINE)


def test_the_calls_and_the_logs_of_a_test_share_its_machine() -> None:
    recording = Recording(lines=LINES[:1])
    recording.wrap({})["x"] = 1
    recording.process("n1").event("started")
    for name in ("ann", "bob"):
        write_log(str(recording.folder / f"{name}.log"), f"{name} put y 1")
    trace = recording.trace()
    recording.close(check=False)
    assert trace.run.sources == dict.fromkeys(trace.processes, name_machine())


@pytest.mark.parametrize(
    ("settings", "options", "expected"),
    [("", [], None), ("", ["--skew", "0"], 0), ("skew = 0", [], 0), ('skew = "0ms"', [], 0)],
)
def test_an_excerpt_keeps_a_skew_of_0(settings: str, options: list[str], expected: Any) -> None:
    rows = [*call("a", "write", 1, 0), *call("a", "write", 2, 10), *call("b", "read", 1, 20)]
    write("settings.toml", settings)
    options = [*options, "--config", "settings.toml"]
    run_command("shrink", write_rows("h.jsonl", rows), *options, "-o", "small.jsonl")
    assert tracekit.analyze("small.jsonl").execution.options.skew_ns == expected
