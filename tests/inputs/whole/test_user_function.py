"""``--from reader.py:events``"""

import gzip
import json
import zipfile
from pathlib import Path

import pytest

import tracekit
from tests.analysis.parts.forcing import analyze, force_parts, verdicts

READER = "reader.py:events"
LEADERS = [{"verb": "leader", "process": name, "term": 3} for name in ("n1", "n2")]


@pytest.fixture(autouse=True)
def _reader(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    define("with open(path) as file: print('reading'); return json.load(file)")


def define(body):
    Path("reader.py").write_text(f"import json\ndef events(path):\n    {body}\n")


def save(records, name="out.json"):
    Path(name).write_text(json.dumps(records))
    return name


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("name", ["out.json", "out.json.gz", "out.zip"])
def test_the_function_can_open_its_file(name, capsys):
    Path("out.json.gz").write_bytes(gzip.compress(Path(save(LEADERS)).read_bytes()))
    with zipfile.ZipFile("out.zip", "w") as archive:
        archive.write("out.json")
    code, (run,), _ = analyze(capsys, name, "--from", READER)
    assert (code, verdicts(run)["raft.election-safety"]) == (1, "violated")
    assert tracekit.read_trace(name, READER).processes == ("n1", "n2")


def test_a_large_file_is_read_whole(capsys, monkeypatch):
    force_parts(monkeypatch, 1)
    assert analyze(capsys, save(LEADERS), "--from", READER)[0] == 1


def test_files_with_columns_are_one_run(capsys):
    event = {"kind": "internal", "name": "raft.become_leader", "raft.term": 3}
    files = [save([event | {"process": name}], f"{name}.json") for name in ("n1", "n2")]
    assert analyze(capsys, *files, "--from", READER)[0] == 1


def test_a_check_may_need_the_verbs_of_several_files():
    files = [save([{"verb": verb, "message": "m"}], f"{verb}.json") for verb in ("send", "receive")]
    result = tracekit.analyze([*files, save([], "idle.json")], format=READER)
    assert result["channel.delivery"].required


def test_headers_and_runs(capsys):
    records = [
        record
        for name in ("n1", "n2")
        for record in (
            {"verb": "new-run"},
            {"verb": "header", "process": name},
            {"verb": "leader", "term": 3},
        )
    ]
    assert [trace.processes for trace in tracekit.read_traces(save(records), READER)] == [
        ("n1",),
        ("n2",),
    ]


def test_none_is_a_value_that_can_be_read():
    calls = [
        {"verb": "write", "process": "a", "value": 1, "start_ms": 0, "time_ms": 10},
        {"verb": "read", "process": "b", "value": None, "start_ms": 20, "time_ms": 30},
    ]
    assert tracekit.analyze(save(calls), format=READER).exit_code == 1


def test_one_dictionary_may_be_yielded_again():
    define("one = {'verb': 'leader', 'term': 3}\n    for one['process'] in 'ab': yield one")
    assert tracekit.analyze(save([]), format=READER).exit_code == 1


@pytest.mark.parametrize(
    ("body", "message"),
    [
        ("yield {}['x']", "reader.py, line 3"),
        ("raise SystemExit(0)", "failed on out.json"),
        ("yield (", "cannot be run"),
        ("pass", "it returned None"),
        ("return []", "yielded nothing"),
        ("yield 7", "record 1 of out.json is not a dictionary"),
        ("yield {'term': 1}", "neither a `verb`"),
        ("yield {'verb': 'crash'}; yield {'process': 'a', 'kind': 'crash'}", "unlike the first"),
        ("yield {'verb': 'event', 'x': object()}", "unusable value"),
        ("yield {'verb': 'leeder'}", "did you mean: leader"),
        ("yield {'verb': 'leader'}", "needs the field `term`"),
        ("yield {'verb': 'leader', 'term': 'x'}", "out.json record:1"),
        ("yield {'verb': 'crash', 'process': None}", "needs the field `process`"),
        ("pass\nevents = 3", "no function events"),
    ],
)
def test_mistakes_are_explained(body, message, capsys):
    define(body)
    code, _, errors = analyze(capsys, save([]), "--from", READER)
    assert code == 2 and message in errors


@pytest.mark.parametrize("options", [(), ("--config", "tracekit.toml")])
def test_a_configuration_file_cannot_name_one(options, capsys):
    Path("reader.py").write_text("open('ran', 'w').close()")
    Path("tracekit.toml").write_text(f'from = "{READER}"')
    code, _, errors = analyze(capsys, save(LEADERS), *options)
    assert code == 2 and "TK342" in errors and not Path("ran").exists()


def test_the_reader_is_not_overwritten(capsys):
    assert "TK305" in analyze(capsys, save(LEADERS), "--from", READER, "--report", "reader.py")[2]
