"""The ways to say what lines mean: ``--line``, ``lines=`` and tracekit.toml."""

import shlex
from pathlib import Path

import pytest

from tracekit import CheckFailed, TracekitError, analyze
from tracekit.cli.main import main
from tracekit.testing import Recording

TEMPLATE = "raft.py:{} {process} won't follow in {term}"
LINE = f"{TEMPLATE} => leader"
LOG = "raft.py:7 n1 won't follow in 3\nraft.py:7 n2 won't follow in 3\n"
TABLE = f'[lines]\n"{TEMPLATE}" = "leader"\n'


@pytest.fixture
def run(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("a.log").write_text(LOG)

    def run(*arguments):
        with pytest.raises(SystemExit) as ended:
            main(list(arguments))
        return ended.value.code, "".join(capsys.readouterr())

    return run


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "command",
    [
        "convert a.log -o b.jsonl",
        "shrink a.log -o b.jsonl",
        "sql a.log 'from events'",
        "diff a.log a.log",
    ],
)
def test_every_command_takes_lines(command, run):
    code, output = run(*shlex.split(command), "--line", LINE)
    assert code == 0, output


def test_a_suggested_command_can_be_pasted(run):
    _, output = run("show", "a.log", "--line", LINE)
    suggested = shlex.split(output.partition("next: tracekit")[2].splitlines()[0])
    assert suggested[:4] == ["show", "a.log", "--line", LINE]
    assert run(*suggested)[0] == 0


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("lines", [LINE, [LINE], {TEMPLATE: "leader"}])
def test_python_takes_three_spellings(lines, run):
    assert analyze("a.log", lines=lines).exit_code == 1


@pytest.mark.parametrize("lines", [3, [None], {TEMPLATE: 3}, {LINE}])
def test_python_refuses_other_values(lines, run):
    with pytest.raises(TracekitError, match="TK320"):
        analyze("a.log", lines=lines)


@pytest.mark.slow
@pytest.mark.parametrize(
    "text",
    [
        f'line = ["{LINE}"]',
        TABLE,
        'from = "parquet"\n[[overrides]]\npaths = ["a.log"]\n'
        + TABLE.replace("lines", "overrides.lines"),
    ],
)
def test_the_command_line_replaces_the_lines_of_the_configuration(text, run):
    Path("tracekit.toml").write_text(text)
    code, output = run("analyze", "a.log")
    assert code == 1 and "parquet" not in output
    only_n1 = ("--line", "n1 won't follow in {term} => leader process=n1", "--line", "n2 => ignore")
    assert run("analyze", "a.log", *only_n1)[0] == 0


def test_a_mistake_in_the_configuration_is_located(run):
    Path("tracekit.toml").write_text(TABLE.replace("leader", "leeder"))
    code, output = run("analyze", "a.log")
    assert code == 2 and "tracekit.toml, line 1" in output


def test_lines_in_two_places_are_refused(run):
    Path("a.toml").write_text(TABLE)
    code, output = run("analyze", "a.log", "--from", "a.toml", "--line", LINE)
    assert code == 2 and "[lines] table in a.toml" in output


def test_a_recording_reads_its_text_logs():
    with pytest.raises(CheckFailed, match="election-safety"), Recording(lines=LINE) as recorder:
        (recorder.folder / "a.log").write_text(LOG)
    with pytest.raises(TracekitError, match="no log"), Recording(lines=LINE):
        pass
