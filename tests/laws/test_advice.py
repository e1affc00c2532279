"""Advice is safe: whoever follows it blindly gets the right verdict or UNKNOWN."""

import json
import re
import shlex

import pytest

from tests.inputs.read.descriptions.support import write
from tests.laws.command import run
from tests.laws.drafted import PROSE, planted
from tests.support.case_manifests import CASES, truth_of
from tracekit.inputs.whole.many_files import draft_for

KNOWN = [case for case in CASES if truth_of(case) is not None and "--follow" not in case["run"]]
OPEN = [case for case in KNOWN if case["exit"] not in (0, 1, 2)]
CORRECT = [case for case in KNOWN if truth_of(case) == 0]
RUNNABLE = re.compile(r"(?:^|: )(?:tracekit analyze (?P<command>.*)|(?P<options>--.*?)(?:, .*)?)$")
UNTRUE = (
    "if the guess is right: --repeats keep",
    "if the guess is right: --separate",
    "if the guess is right: --check snapshot.consistent",
    "if not: --model kv:initial=nil",
    "if not: --order lines",
    "if all times come from one clock: --skew 0",
)
"""These steps confirm a suspected violation, so what they presume is false of a correct run."""
DECLARES = re.compile(r"--(complete|repeats|order|settle|skew)\b")


def runnable_steps(arguments, result):
    """Yields each step that can be pasted as it is, with the arguments that follow it."""
    checks = [check for one in result.get("runs", [result]) for check in one.get("checks", ())]
    for step in dict.fromkeys(step for check in checks for step in check["tried"]):
        match = RUNNABLE.search(step)
        if not match or re.search(r"\b(VERB|DURATION|NAME)\b", step):
            continue
        if match["command"]:
            yield step, shlex.split(match["command"])
        else:
            yield step, [*arguments, *shlex.split(match["options"])]


@pytest.mark.sweep(quick=1, slow=16)
@pytest.mark.parametrize("case", CORRECT, ids=lambda case: case["name"])
def test_no_step_gives_a_correct_run_an_error_or_a_violation(case, shared, monkeypatch, capsys):
    monkeypatch.chdir(case["folder"])
    code, result = shared.result(case)
    assert code != 1
    for step, arguments in runnable_steps(case["run"], result):
        assert re.search(r"\bif |however long", step) or not DECLARES.search(step), step
        allowed = (0, 1, 3) if step.startswith(UNTRUE) else (0, 3)
        assert run(arguments, capsys)[0] in allowed, step


@pytest.mark.slow
@pytest.mark.usefixtures("in_own_folder")
@pytest.mark.parametrize(
    ("last", "expected"), [("n2 runs 5 e", 0), ("n2 runs 5 x", 1), ("n2 leads 1", 1)]
)
def test_replicas_with_unlogged_snapshots_are_told_how_to_pass(last, expected, capsys):
    log = "n1 leads 1 / n2 leads 2 / n2 runs 1 a / n2 runs 4 d / "
    log += " / ".join(f"n1 runs {index} {command}" for index, command in enumerate("abcde", 1))
    arguments = [*write(log), "--line", "{process} runs {index} {command} => apply"]
    arguments += ["--line", "{process} leads {term} => leader"]
    steps = dict(runnable_steps(arguments, run(arguments, capsys)[1]))
    assert all("snapshot" in step for step in steps)

    write(f"{log} / {last}")
    assert run(next(iter(steps.values())), capsys)[0] == expected


def after_advice(arguments, folder, scratch, capsys):
    """Returns the exit code after pasting each `harmless` line, and adding `--complete` if a step
    begins with it.
    """
    code, result = run(arguments, capsys)
    if code != 3 or "trace" not in result:
        return code
    shapes = [shape for account in result["trace"]["inputs"] for shape in account["shapes"]]
    pasted = {shape["dismiss"] for shape in shapes if shape["fields"]} - {""}
    steps = json.dumps(result["checks"])
    arguments = [*arguments, *set(re.findall(r'"(--complete)\b', steps))]
    if pasted:
        given = next((name for name in arguments if name.endswith(".toml")), None)
        logs = {name: folder / name for name in arguments if (folder / name).is_file()}
        mapping = (folder / given).read_text() if given else draft_for(logs).text
        (scratch / "pasted.toml").write_text("\n".join([*pasted, mapping]))
        arguments = [
            *(name for name in arguments if name not in (given, "--from")),
            "--from",
            scratch / "pasted.toml",
        ]
    return run(arguments, capsys)[0]


@pytest.mark.sweep(slow=6)
@pytest.mark.parametrize("case", OPEN, ids=lambda case: case["name"])
def test_following_the_advice_for_a_case_gives_its_verdict(case, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(case["folder"])
    assert after_advice(case["run"], case["folder"], tmp_path, capsys) in (truth_of(case), 3)


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("name", PROSE)
def test_the_advice_for_a_line_that_was_not_understood(name, tmp_path, monkeypatch, capsys):
    """The line that shows the bug, and the same line of the correct log, lose a letter of their
    first word.
    """
    monkeypatch.chdir(tmp_path)
    correct = planted(name)
    faulty = planted(name, faulty=True)
    culprit = next(k for k, line in enumerate(correct) if line != faulty[k])
    for lines, wrong in ((correct, 1), (faulty, 0)):
        head, _, message = lines[culprit].partition("] ")
        lines[culprit] = (
            head + "] " + re.sub(r"(?<![=\w])([A-Za-z]{2})[A-Za-z]", r"\1", message, count=1)
        )
        (tmp_path / "run.log").write_text("\n".join(lines) + "\n")
        assert after_advice(["run.log"], tmp_path, tmp_path, capsys) != wrong
