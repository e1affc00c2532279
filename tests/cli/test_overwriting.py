"""No output replaces a file of another kind than its own."""

import json

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import tracekit as library
from tests.support.case_manifests import FOLDERS
from tests.support.manual import shell
from tracekit.record.otlp import LOSS_MARK
from tracekit.registry import exports
from tracekit.trace.files import kinds
from tracekit.trace.files.output import require_replaceable

SAMPLE = "history-stale-read"
WRITERS = {
    **{name: f"convert {SAMPLE} --to {name} -o {{}}" for name in exports()},
    "report": f"analyze {SAMPLE} --report {{}}",
    **{
        name: f"analyze {SAMPLE} --format {name}={{}}"
        for name in ("json", "junit", "sarif", "gitlab")
    },
    "baseline": f"analyze {SAMPLE} --update-baseline --baseline {{}}",
}
LOGS = {
    "text": b"10:00:01 n1 leads term 1\n10:00:02 n2 follows n1\n",
    "text after blank lines": b"\n\n\nn1 leads term 1\n",
    "a recorder's": b'{"tracekit.version":1,"tracekit.run":{}}\n{"process":"a","kind":"send"}\n',
    "our schema in CSV": b"process,seq,kind\nn1,0,send\n",
    "Jepsen's": b"{:index 0, :process 0, :type :invoke, :f :read, :value nil}\n",
    "a collector's": b'{"resourceSpans":[{"resource":{},"scopeSpans":[{"scope":{},"spans":[]}]}]}',
    "a JSON array": b'[{"node": "n1", "term": 1}]',
    "torn Parquet": b"PAR1\x15\x04",
    "a web page": b"<!doctype html>\n<html><head><title>About tracekit</title></head></html>",
    "pytest's JUnit": b'<?xml version="1.0"?><testsuites name="pytest tests"><testsuite/>',
    "a linter's SARIF": b'{"$schema": "sarif.json", "runs": [{"tool": {"driver": {"name": "x"}}}]}',
    "a linter's for GitLab": b'[{"check_name": "E501", "description": "Line too long"}]',
    "a drawn graph": b"strict digraph {\nnode [shape=box];\na -> b;\n}\n",
    "a graph in GraphML": b'<?xml version="1.0"?><graphml><key id="d0" attr.name="x"/></graphml>',
    "a drawn diagram": b"sequenceDiagram\n    participant api\n    api->>db: get\n",
}
KINDS = [kind for kind in vars(kinds).values() if isinstance(kind, kinds.FileKind)]


def is_replaceable(path, kind):
    try:
        require_replaceable(path, kind)
    except library.TracekitError as error:
        assert error.code == "TK305"
        return False
    return True


def test_a_pattern_after_report_destroys_no_trace(tracekit, tmp_path):
    for name in ("a.parquet", "b.parquet"):
        library.write_parquet(library.read_trace(SAMPLE), tmp_path / name)
    done = tracekit("analyze", "--report", "a.parquet", "b.parquet")
    assert (done.returncode, done.stdout) == (2, "")
    assert "--report a.parquet" in done.stderr
    assert "a Parquet trace, not an HTML report from tracekit" in done.stderr
    assert (tmp_path / "a.parquet").read_bytes() == (tmp_path / "b.parquet").read_bytes()


@pytest.mark.slow
@pytest.mark.parametrize("name", WRITERS)
def test_an_output_is_replaced_by_its_own_kind_and_by_no_other(name, tracekit, tmp_path):
    path = tmp_path / "out"
    path.touch()
    for _ in range(2):
        assert tracekit(*WRITERS[name].format("out").split()).returncode in (0, 1)
    written = path.read_bytes()
    for other in WRITERS.keys() - {name}:
        done = tracekit(*WRITERS[other].format("out").split())
        assert (done.returncode, done.stdout, path.read_bytes()) == (2, "", written), other


@pytest.mark.parametrize("contents", LOGS.values(), ids=LOGS)
def test_no_kind_of_output_replaces_a_log(contents, tmp_path):
    (tmp_path / "log").write_bytes(contents)
    assert [kind.name for kind in KINDS if is_replaceable(tmp_path / "log", kind)] == []


def test_a_table_in_parquet_is_not_a_trace(tmp_path):
    pq.write_table(pa.table({"node": ["n1"], "kind": ["vote"]}), tmp_path / "rows.parquet")
    assert not is_replaceable(tmp_path / "rows.parquet", kinds.PARQUET)


@pytest.mark.parametrize("contents", [b"", b"\n"])
def test_every_kind_of_output_replaces_an_empty_file(contents, tmp_path):
    (tmp_path / "out").write_bytes(contents)
    assert all(is_replaceable(tmp_path / "out", kind) for kind in KINDS)


def test_what_the_releases_converted_may_be_replaced():
    by_ending = {ending: one.kind for one in exports().values() for ending in one.endings}
    files = [file for file in FOLDERS[1].glob("*-converted-*/*") if file.stem == "run"]
    assert {file.suffix for file in files} >= {".parquet", ".jsonl", ".csv"}
    assert [file for file in files if not is_replaceable(file, by_ending[file.suffix])] == []


def test_spans_replace_earlier_spans(tmp_path):
    (tmp_path / "spans.pb").write_bytes(LOSS_MARK)
    assert is_replaceable(tmp_path / "spans.pb", kinds.OTLP_PROTOBUF)


@pytest.mark.slow
@pytest.mark.parametrize(("file", "command"), [
    ("run.parquet", "simulate raft -o run.parquet"),
    ("run.jsonl", f"shrink {SAMPLE} -o run.jsonl"),
    ("n1.log", f"convert {SAMPLE} -o n1.log"),
    ("n1.log", f"diff {SAMPLE} {SAMPLE} --report n1.log"),
    ("n1.log", f"analyze {SAMPLE} --format jsonl=n1.log"),
    ("web/style.css", f"analyze {SAMPLE} --report run.html --assets web"),
    ("n1.log", "analyze --follow live.jsonl --state n1.log"),
    ("uv.lock", "analyze --follow live.jsonl --state uv"),
    ("run.parquet", "record sqlite -o run.parquet"),
    ("run-logs/n1.log", "record etcd --start 3 -o run.parquet"),
    ("history.parquet", "record demo etcd -o ."),
    ("n1.log", "record demo etcd -o ."),
    ("n1.log", "record otlp --port 0 --duration 1ms -o n1.log"),
    ("run.parquet", "record otlp --port 0 --duration 1ms -o run.parquet"),
    ("spans-logs.pb", "record otlp --port 0 --duration 1ms -o spans.pb"),
])  # fmt: skip
def test_a_command_refuses_before_any_work(file, command, tracekit, tmp_path):
    (tmp_path / "live.jsonl").touch()
    (tmp_path / file).parent.mkdir(exist_ok=True)
    (tmp_path / file).write_bytes(LOGS["text"])
    before = sorted(tmp_path.rglob("*"))
    done = tracekit(*command.split())
    assert (done.returncode, done.stdout) == (2, "")
    assert "TK305" in done.stderr or "TK347" in done.stderr
    assert (tmp_path / file).read_bytes() == LOGS["text"]
    assert sorted(tmp_path.rglob("*")) == before


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "write",
    [
        lambda path: library.write_parquet(library.read_trace(SAMPLE), path),
        lambda path: library.analyze(SAMPLE).write_html(path),
        lambda path: library.shrink(SAMPLE).write(path),
        lambda path: library.simulate("raft", output=path),
    ],
    ids=["write_parquet", "write_html", "shrink", "simulate"],
)
def test_a_function_raises_and_keeps_the_file(write, tmp_path):
    path = tmp_path / "run.parquet"
    path.write_bytes(LOGS["text"])
    with pytest.raises(library.TracekitError, match="TK305"):
        write(path)
    assert path.read_bytes() == LOGS["text"]


@pytest.mark.slow
def test_the_report_of_a_large_run_is_replaced_although_it_is_ascii(
    tracekit, tmp_path, monkeypatch
):
    monkeypatch.setattr("tracekit.report.html.page.LARGE_RUN", 0)
    for _ in range(2):
        assert tracekit("analyze", SAMPLE, "--report", "a.html").returncode == 1
    assert b"&#183; tracekit</title>" in (tmp_path / "a.html").read_bytes()


def test_a_report_is_replaced_however_many_logs_its_title_lists(tmp_path):
    names = ", ".join(f"n{number}.log" for number in range(kinds.HEAD // 5))
    page = f"<!doctype html>\n<html>\n<title>HOLDS {names} · tracekit</title>\n"
    (tmp_path / "a.html").write_bytes(page.encode())
    assert is_replaceable(tmp_path / "a.html", kinds.REPORT)


@pytest.mark.slow
def test_a_report_replaces_its_own_assets(tracekit):
    for _ in range(2):
        assert tracekit("analyze", SAMPLE, "--report", "a.html", "--assets", "web").returncode == 1


@pytest.mark.slow
def test_standard_output_is_a_device_unless_it_adds_to_a_log(tmp_path):
    command = f"tracekit analyze {SAMPLE} --report /dev/null --format json=/dev/stdout"
    assert shell(f"{command} > result.json", tmp_path).returncode == 1
    assert json.loads((tmp_path / "result.json").read_text())["verdict"] == "violated"

    (tmp_path / "ci.log").write_bytes(LOGS["text"])
    assert shell(f"{command} >> ci.log", tmp_path).returncode == 2
    assert (tmp_path / "ci.log").read_bytes() == LOGS["text"]


@pytest.mark.slow
def test_a_trace_that_was_saved_without_seq_is_still_replaced(tmp_path):
    path = tmp_path / "run.parquet"
    trace = library.read_trace("chandy-lamport")
    library.write_parquet(trace, path)
    pq.write_table(pq.read_table(path).drop_columns("seq"), path)

    library.write_parquet(trace, path)
    assert "seq" in pq.read_schema(path).names
