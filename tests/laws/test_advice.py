"""Advice is safe: whoever follows it blindly gets the right verdict or UNKNOWN."""

import json
import re

import pytest

from tests.case_manifests import CASES
from tests.laws.command import run
from tests.laws.drafted import PROSE, planted
from tracekit.inputs.whole.many_files import draft_for

OPEN = [
    case for case in CASES if case["exit"] in ([0, 3], [1, 3]) and "--follow" not in case["run"]
]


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


@pytest.mark.sweep(quick=3, slow=30)
@pytest.mark.parametrize("case", OPEN, ids=lambda case: case["name"])
def test_following_the_advice_for_a_case_gives_its_verdict(case, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(case["folder"])
    assert after_advice(case["run"], case["folder"], tmp_path, capsys) in case["exit"]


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
