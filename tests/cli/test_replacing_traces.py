"""A command replaces only a trace that it wrote itself, and a recording only one that was named."""

import shutil
from dataclasses import replace

import click
import pyarrow.parquet as pq
import pytest

import tracekit as library
from tests.support.case_manifests import FOLDERS
from tracekit.cli import analyze
from tracekit.record.otlp import LOSS_MARK
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.files import kinds
from tracekit.trace.files.output import unused_name
from tracekit.trace.origins.stamp import Writer
from tracekit.trace.parquet import write_parquet
from tracekit.trace.run import Run

SAMPLE = "history-stale-read"
RECORD = "record sqlite --clients 1 --duration 200ms"
COMMANDS = {
    "convert": f"convert {SAMPLE}",
    "shrink": f"shrink {SAMPLE}",
    "simulate": "simulate abd --operations 10",
    "record": RECORD,
}
KINDS = {".parquet": kinds.PARQUET, ".jsonl": kinds.JSONL, ".csv": kinds.CSV}
STORED = FOLDERS[1]


def assert_refused(tracekit, command, path):
    before = path.read_bytes()
    done = tracekit(*command.split())
    assert (done.returncode, done.stdout) == (2, ""), command
    assert "TK305" in done.stderr
    assert path.read_bytes() == before


def commands_that_replace(path, inputs=()):
    allowed = []
    for command in (*COMMANDS, "record otlp", "record demo"):
        try:
            Writer(command, path, inputs).require_own(kind=KINDS[path.suffix])
            allowed.append(command)
        except library.TracekitError as error:
            assert error.code == "TK305"
    return allowed


@pytest.mark.slow
@pytest.mark.parametrize("name", COMMANDS)
def test_only_the_command_that_wrote_a_trace_replaces_it(name, tracekit, tmp_path):
    for _ in range(2):
        assert tracekit(*COMMANDS[name].split(), "-o", "run.parquet").returncode == 0
    for other in COMMANDS.keys() - {name}:
        assert_refused(tracekit, f"{COMMANDS[other]} -o run.parquet", tmp_path / "run.parquet")


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("ending", KINDS)
@pytest.mark.parametrize("command", ["convert", "shrink"])
def test_a_pattern_after_the_output_option_destroys_no_trace(command, ending, tracekit, tmp_path):
    first = tmp_path / f"a{ending}"
    tracekit(command, SAMPLE, "-o", first.name)
    tracekit("convert", SAMPLE, "-o", f"b{ending}")
    assert_refused(tracekit, f"{command} -o a{ending} b{ending}", first)

    first.unlink()
    for _ in range(2):
        assert tracekit(command, f"b{ending}", "-o", first.name).returncode == 0


@pytest.mark.slow
def test_inputs_are_told_apart_by_their_folders_but_not_by_their_spelling(tracekit, tmp_path):
    for folder in "abc":
        (tmp_path / folder).mkdir()
        tracekit("convert", SAMPLE, "-o", f"{folder}/run.parquet")
    output = tmp_path / "a/run.parquet"
    output.unlink()
    assert tracekit("convert", "b/run.parquet", "-o", "a/run.parquet").returncode == 0
    assert tracekit("convert", tmp_path / "b/run.parquet", "-o", "./a/run.parquet").returncode == 0
    assert_refused(tracekit, "convert -o a/run.parquet c/run.parquet", output)


@pytest.mark.slow
def test_a_pattern_destroys_no_export_but_an_export_can_be_repeated(tracekit, tmp_path):
    for name in ("a.edn", "b.edn"):
        tracekit("convert", SAMPLE, "-o", name)
    assert_refused(tracekit, "convert -o a.edn b.edn", tmp_path / "a.edn")

    (tmp_path / "history.edn").write_text(
        "{:process 0, :type :invoke, :f :read, :value nil}\n"
        "{:process 0, :type :ok, :f :read, :value nil}\n"
    )
    assert tracekit("convert", "history.edn", "-o", "a.edn").returncode == 0


@pytest.mark.parametrize(("file", "command"), [
    ("6eb85e2-simulated/run.parquet", "simulate"),
    ("6eb85e2-converted-parquet/run.parquet", "convert"),
    ("6eb85e2-converted-jsonl/run.jsonl", "convert"),
    ("6eb85e2-converted-csv/run.csv", "convert"),
    ("9c30a57-excerpt-parquet/small.parquet", "shrink"),
    ("9c30a57-excerpt-csv/small.csv", "shrink"),
    ("4e0c9d8-recorded-sqlite/history.parquet", "record"),
    ("bfc127ec-own-protocol/idle.parquet", "simulate"),
    ("bfc127ec-own-protocol/idle.csv", "convert"),
    ("bfc127ec-own-protocol/small.jsonl", "shrink"),
])  # fmt: skip
def test_a_trace_of_an_earlier_release_belongs_to_its_command(file, command):
    assert commands_that_replace(STORED / file) == [command]


def test_a_trace_of_an_earlier_release_is_replaced_from_the_inputs_that_it_names():
    converted = STORED / "bfc127ec-corrections/run.csv"
    assert commands_that_replace(converted, ["logs/rows.csv"]) == ["convert"]
    assert commands_that_replace(converted, ["other.csv"]) == []
    excerpt = STORED / "9c30a57-excerpt-with-options/small.jsonl"
    original = library.read_trace(excerpt).run.other["tracekit.excerpt"]["original"]
    assert commands_that_replace(excerpt, [original]) == ["shrink"]
    assert commands_that_replace(excerpt, ["other.jsonl"]) == []


@pytest.mark.parametrize(
    ("command", "event", "run"),
    [
        ("record otlp", {"source": "spans.parquet.pb"}, Run()),
        ("record demo", {}, Run(clocks={"a": "recorder"})),
    ],
)
def test_a_recording_without_a_stamp_still_belongs_to_its_command(command, event, run, tmp_path):
    builder = TraceBuilder()
    builder.add({"process": "a", "kind": "internal", **event})
    write_parquet(replace(builder.build(), run=run), tmp_path / "run.parquet")
    assert commands_that_replace(tmp_path / "run.parquet") == [command]


def test_no_command_replaces_what_a_program_saved(tmp_path):
    path = tmp_path / "run.parquet"
    library.write_parquet(library.read_trace(SAMPLE), path)
    assert commands_that_replace(path) == []
    pq.write_table(pq.read_table(path).replace_schema_metadata(None), path)
    assert commands_that_replace(path) == []


@pytest.mark.parametrize("run", ["[]", "{", '{"tracekit.written_by": 3}', '{"command": 5}'])
def test_no_command_replaces_a_trace_with_damaged_metadata(run, tmp_path):
    table = pq.read_table(STORED / "6eb85e2-converted-parquet/run.parquet")
    pq.write_table(table.replace_schema_metadata({"tracekit.run": run}), tmp_path / "run.parquet")
    assert commands_that_replace(tmp_path / "run.parquet") == []


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("ending", KINDS)
def test_the_stamp_is_not_part_of_the_run(ending, tracekit, tmp_path):
    tracekit("convert", SAMPLE, "-o", f"run{ending}")
    assert library.read_trace(tmp_path / f"run{ending}").run.other == {}


@pytest.mark.slow
def test_a_recording_without_a_name_is_numbered(tracekit, tmp_path):
    assert "history.parquet" in tracekit(*RECORD.split()).stdout
    first = (tmp_path / "history.parquet").read_bytes()
    done = tracekit(*RECORD.split())
    assert "next: tracekit analyze history-2.parquet" in done.stdout
    assert "the name history is taken" in done.stderr
    assert (tmp_path / "history.parquet").read_bytes() == first
    assert not list(tmp_path.glob(".*"))


def test_a_name_is_taken_by_its_logs_and_by_a_recording_in_progress(tmp_path):
    stem = str(tmp_path / "history")
    (tmp_path / "history-logs").mkdir()
    with unused_name(stem, ".parquet", "-logs") as one, unused_name(stem, ".parquet") as other:
        assert (one, other) == (f"{stem}-2", stem)
        with unused_name(stem, ".parquet") as third:
            assert third == f"{stem}-3"
    assert [path.name for path in tmp_path.iterdir()] == ["history-logs"]


@pytest.mark.slow
def test_spans_do_not_replace_the_log_records_of_another_recording(tracekit, tmp_path):
    logs = tmp_path / "run-logs.pb"
    logs.write_bytes(LOSS_MARK)
    assert_refused(tracekit, "record otlp --port 0 --duration 1ms -o run.parquet", logs)


def options_with_a_value():
    options = [one for one in analyze.command.params if isinstance(one, click.Option)]
    return [option.opts[0] for option in options if not option.is_flag]


@pytest.mark.slow
@pytest.mark.parametrize("option", options_with_a_value())
def test_no_option_swallows_a_violated_trace(option, tracekit, tmp_path):
    case = FOLDERS[0] / "scratch-takes-the-first-file"
    shutil.copytree(case, tmp_path, dirs_exist_ok=True)
    assert tracekit("analyze", option, "a.jsonl", "b.jsonl").returncode in (2, 3)
    assert (tmp_path / "a.jsonl").read_bytes() == (case / "a.jsonl").read_bytes()
