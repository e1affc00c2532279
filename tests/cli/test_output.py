"""No recorded value becomes a command to a CI host, and output for programs keeps its values."""

import ast
import csv
import json
import re
import shlex
import tomllib
from pathlib import Path
from xml.etree import ElementTree

import pytest

import tracekit
from tests.analysis.follow.logs import END
from tests.inputs.support import events
from tracekit.cli.main import main, tracekit_command
from tracekit.cli.output import emit

PACKAGE = Path(__file__).parents[2] / "tracekit"
NAME = "::error::##[error]##vso[x]##teamcity[y]"
FILE = "##[error].jsonl"
COMMAND = re.compile(r"(?m)^\s*::[a-z]|##(?:vso|teamcity)?\[")
PRINTS = re.compile(
    r"(?:\w+\.)?(?:p?print|s?echo|echo_via_pager|Console|print_exc\w*)|click\.get_\w+_stream"
    r"|sys\._*std(?:out|err)_*|warnings\.warn|logging\.getLogger"
)
LINES = [
    f"analyze {FILE} -v",
    f"analyze {FILE} --follow",
    f"analyze {FILE} --follow --format jsonl",
    *(
        f"analyze {FILE} --format {format}"
        for format in ("json", "jsonl", "junit", "sarif", "gitlab")
    ),
    f"analyze {FILE} --format {NAME}",
    f"analyze missing{FILE}",
    f"convert {FILE} -o out{FILE}",
    f"convert {FILE} --infer",
    f"diff {FILE} fresh.jsonl",
    f"explain {NAME}",
    f"list {NAME}",
    f"record {NAME}",
    f"show {FILE}",
    f"show {FILE} --why b:1",
    f"shrink {FILE} -o small.jsonl",
    f"simulate raft --operations 2 -o {FILE}.parquet",
    f"sql {FILE} 'select process from events'",
    f"sql {FILE} 'select process from events' --format json",
]


@pytest.fixture
def printed(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("GITHUB_STEP_SUMMARY", raising=False)
    for file, stale in ((FILE, True), ("fresh.jsonl", False)):
        text = "".join(f"{json.dumps(row)}\n" for row in events(stale=stale))
        Path(file).write_text(text.replace('"a"', f'"{NAME}"') + END.decode())

    def run(line):
        with pytest.raises(SystemExit):
            main(shlex.split(line))
        return capsys.readouterr()

    return run


def names_in(node):
    """The dotted names in a module, except where it only asks whether a stream is a terminal."""
    if isinstance(node, ast.Attribute) and node.attr == "isatty":
        return
    if isinstance(node, ast.Name):
        yield node.id
    elif isinstance(node, ast.Attribute):
        yield f"{getattr(node.value, 'id', '_')}.{node.attr}"
    elif isinstance(node, ast.ImportFrom):
        yield from (f"{node.module}.{alias.name}" for alias in node.names)
    for child in ast.iter_child_nodes(node):
        yield from names_in(child)


@pytest.mark.slow
def test_only_one_function_prints():
    printers = {}
    for path in PACKAGE.rglob("*.py"):
        if names := set(filter(PRINTS.fullmatch, set(names_in(ast.parse(path.read_bytes()))))):
            printers[path.relative_to(PACKAGE).as_posix()] = names
    assert printers == {
        "cli/output.py": {"click.echo"},
        "cli/encoding.py": {"sys.stdout", "sys.stderr"},  # sets their encoding
        "cli/text.py": {"Console"},  # animates escaped labels on a terminal
        "analysis/parts/cluster.py": {"logging.getLogger"},  # silences Dask
        "inputs/whole/python_values.py": {
            "logging.getLogger"
        },  # escaped notes for callers of the library
        # keeps what a user's own function prints out of JSON
        "inputs/whole/user_function.py": {"sys.stderr"},
        "kernels/compiled/cache.py": {"logging.getLogger"},  # notes without recorded text
        "report/markdown.py": {"Console", "console.print"},  # into a string
        "kernels/compiled/self_test.py": {"sys.stdout"},  # into a pipe to its parent
    }


def test_every_command_is_tried():
    assert {line.split()[0] for line in LINES} == set(tracekit_command.list_commands(None))


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("line", LINES)
def test_no_command_prints_a_ci_command(printed, line):
    output = "\n".join(printed(line))
    assert "error]" in output and not COMMAND.search(output)


@pytest.mark.slow
def test_data_keeps_its_values(printed):
    query = f"sql {FILE} 'select process from events limit 1' --format"
    assert json.loads(printed(f"{query} json").out) == [{"process": NAME}]
    lines = printed(f"{query} csv").out.splitlines()
    assert list(csv.reader(lines)) == [["process"], [NAME]] and not lines[1].startswith("::")
    assert NAME in str(json.loads(printed(f"analyze {FILE} --format json").out))
    assert NAME in "".join(
        ElementTree.fromstring(printed(f"analyze {FILE} --format junit").out).itertext()
    )


def test_a_mapping_keeps_its_values(capsys):
    text = (
        f"# it's {NAME}\na = '\\d{NAME}'\n\"{NAME}\" = \"\\\"{NAME}\"\nb = '''\n{NAME}'\n"
        "''' ##[x]\n"
    )
    emit(text, format="toml")
    output = capsys.readouterr().out
    assert tomllib.loads(output) == tomllib.loads(text) and not COMMAND.search(output)


def test_our_own_annotations_work(printed):
    output = printed(f"analyze {FILE} --format github").out
    assert len(COMMAND.findall(output)) == 1 and "\n::error file=" in output


def test_removing_colors_makes_no_command(capsys):
    emit("#\x1b[0m#[error]")
    assert capsys.readouterr().out == "##\\x5berror]\n"


def test_a_failed_assertion_has_no_command():
    assert not COMMAND.search(str(tracekit.CheckFailed(NAME)))
