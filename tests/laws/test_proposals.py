"""A guess that nobody has accepted gives no verdict, and its saved mapping gives the one it showed.

A stored case rests on a guess if ``--accept`` saves a mapping for it. Each case runs in a copy of
its folder, through every interface.
"""

import json
import shutil
from contextlib import suppress
from itertools import pairwise
from pathlib import Path
from xml.etree import ElementTree

import pytest

import tracekit
from tests.analysis.parts.forcing import force_parts
from tests.laws.command import split_arguments
from tests.support.case_manifests import CASES
from tests.support.commands import run_here
from tracekit.analysis.follow.follower import Follower

pytestmark = pytest.mark.accepting(False)

DECIDED = ("holds", "violated")


def may_be_guessed(case):
    """Leaves out most of the cases that are read in a way that the user has chosen."""
    words = case["run"]
    is_chosen = any(word.endswith((".toml", ".edn")) for word in words) or "--per" in words
    lines = [line for option, line in pairwise(words) if option == "--line"]
    return not is_chosen and all(line.startswith("*") or "=> ignore" in line for line in lines)


def analyze(*arguments):
    """Returns the exit code, and the JSON result of each run."""
    done = run_here(["analyze", *arguments, "--format", "json"], Path.cwd())
    result = json.loads(done.stdout or "{}")
    return done.returncode, result.get("runs") or [result]


def without_guessing(arguments):
    """Drops the options that the saved mapping replaces."""
    kept = []
    words = iter(arguments)
    for word in words:
        option = [word, next(words)] if word in ("--line", "--from") else [word]
        if word != "--line" and option != ["--from", "infer"]:
            kept += option
    return kept


def assert_undecided(code, runs):
    assert code not in (0, 1)
    for run in runs:
        assert not any(check["verdict"] in DECIDED for check in run.get("checks", ()))


def assert_no_format_decides(arguments):
    outputs = ["--format", "junit=out.xml", "--format", "sarif=out.sarif", "--format", "github"]
    done = run_here(["analyze", *arguments, *outputs], Path.cwd())
    assert done.returncode == 3
    assert all(len(case) for case in ElementTree.parse("out.xml").iter("testcase"))
    assert "violated" not in " ".join(
        case.get("type", "") for case in ElementTree.parse("out.xml").iter("failure")
    )
    Path("out.xml").unlink()
    Path("out.sarif").unlink()


def assert_no_copy_decides(arguments):
    reading, checking = split_arguments(arguments)
    commands = {
        "copy.parquet": ["convert", *reading],
        "excerpt.jsonl": ["shrink", *reading, *checking],
    }
    for output, command in commands.items():
        if run_here([*command, "-o", output], Path.cwd()).returncode == 0:
            assert_undecided(*analyze(output, *checking))
            Path(output).unlink()


def assert_no_split_run_decides(arguments, monkeypatch):
    """Checks the logs in parts, and follows what they have. Either may refuse a log."""
    follow = Follower.follow

    def follow_and_stop(self):
        self.stop()
        return follow(self)

    with monkeypatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(Path.cwd().parent))
        patch.setattr(Follower, "follow", follow_and_stop)
        guessing = [] if {"--from", "--line"} & set(arguments) else ["--from", "infer"]
        assert_undecided(*analyze(*arguments, *guessing, "--follow"))
        force_parts(patch, rows=10)
        assert_undecided(*analyze(*arguments))


def assert_python_does_not_decide(arguments):
    files = [word for word in split_arguments(arguments)[0] if Path(word).exists()]
    with suppress(tracekit.TracekitError):
        result = tracekit.analyze(files)
        if result.proposals:
            assert result.exit_code == 3 and not result.violations and not any(result.checks)
            with pytest.raises(tracekit.CheckFailed):
                tracekit.assert_holds(tracekit.read_trace(files))


@pytest.mark.sweep(quick=1, slow=20)
@pytest.mark.parametrize("case", list(filter(may_be_guessed, CASES)), ids=lambda case: case["name"])
def test_a_guess_decides_only_once_it_is_accepted(case, tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(case["folder"], tmp_path / "case"))
    arguments = [word for word in case["run"] if word != "--accept"]
    before = set(Path.cwd().glob("*.toml"))
    code, runs = analyze(*arguments)
    assert set(Path.cwd().glob("*.toml")) == before

    accepted_code, accepted_runs = analyze(*arguments, "--accept")
    saved = sorted(set(Path.cwd().glob("*.toml")) - before)
    proposed = [run for run in runs if "verdict_if_accepted" in run]
    if not saved and not proposed:
        assert code == accepted_code
        return

    assert_undecided(code if len(runs) == 1 else 3, proposed)
    for run, accepted in zip(runs, accepted_runs, strict=True):
        assert run.get("verdict_if_accepted", run.get("verdict")) == accepted.get("verdict")
    if accepted_code not in (0, 1):
        return

    mappings = [word for path in saved for word in ("--from", path.name)]
    assert analyze(*without_guessing(arguments), *mappings)[0] == accepted_code
    for path in saved:
        path.unlink()
    if len(runs) == 1:
        assert_no_format_decides(arguments)
        assert_no_copy_decides(arguments)
        assert_no_split_run_decides(arguments, monkeypatch)
        assert_python_does_not_decide(arguments)
