"""What hosts read: valid by their schemas, within their limits, and proof against hostile
recordings.
"""

import json
import re
from dataclasses import replace
from pathlib import Path
from urllib.parse import unquote

import jsonschema
import pytest
from markdown_it import MarkdownIt

from tests.report.ci.conftest import (
    BAD,
    GOOD,
    IDLE,
    ROOT,
    SAFETY,
    analyze,
    leader,
    log,
    read_junit,
    read_sarif,
    write,
)
from tracekit.report.ci import github, junit, sarif
from tracekit.report.ci.outcome import Case, Outcome, Place, Status


def commands(text: str) -> list[str]:
    return [
        line
        for line in text.splitlines()
        if line.lstrip().startswith("::") or re.search(r"##\w*\[", line)
    ]


@pytest.fixture
def mixed() -> str:
    """Arguments that give a case of every status."""
    log("runs/known.jsonl", *BAD)
    log("runs/fixed.jsonl", *BAD)
    analyze("runs --baseline known.json --update-baseline")
    log("runs/fixed.jsonl", *GOOD)
    log("runs/good.jsonl", *GOOD)
    log("runs/bad.jsonl", *BAD)
    log("runs/idle.jsonl", IDLE)
    write("runs/torn.jsonl", "")
    return "runs --baseline known.json"


@pytest.mark.slow
def test_junit(mixed: str) -> None:
    done = analyze(f"{mixed} --format junit")
    root = read_junit(done.out)
    assert [root.get(total) for total in ("tests", "failures", "errors")] == ["6", "1", "2"]
    assert {Path(test.attrib["classname"]).stem: [part.tag for part in test] for test in root.iter("testcase")} == {
        "bad": ["failure"], "fixed": ["system-out"], "good": [], "idle": ["error"], "known": ["skipped"],
        "torn": ["error"],
    }  # fmt: skip
    for text in (root.findtext(".//failure", ""), done.err):
        assert "runs/bad.jsonl:2" in text and "rule broken here" in text
    assert done.code == 2 and done.err.endswith(
        "6 runs: 1 unreadable, 1 violated, 1 unknown, 1 accepted, 2 hold\n"
    )


@pytest.mark.slow
def test_sarif(mixed: str) -> None:
    run = read_sarif(analyze(f"{mixed} --format sarif").out)
    assert [result["level"] for result in run["results"]] == ["error", "error", "warning"]
    assert "known.jsonl" not in json.dumps(run), (
        "GitHub would open an alert for a violation in the baseline"
    )
    assert [list(result["partialFingerprints"]) for result in run["results"]] == [
        ["tracekit/v1"]
    ] * 3
    steps = [
        s["location"]["physicalLocation"]
        for s in run["results"][1]["codeFlows"][0]["threadFlows"][0]["locations"]
    ]
    assert steps == [
        {"artifactLocation": {"uri": "runs/bad.jsonl"}, "region": {"startLine": n}} for n in (1, 2)
    ]
    assert run["invocations"] == [{"executionSuccessful": True, "exitCode": 2}], (
        "or GitHub refuses every result"
    )
    assert read_sarif(analyze("runs/good.jsonl --format sarif").out)["results"] == []


@pytest.mark.slow
def test_gitlab_knows_a_finding_again_on_another_line(mixed: str) -> None:
    issues = json.loads(analyze(f"{mixed} --format gitlab").out)
    assert [issue["severity"] for issue in issues] == ["blocker", "critical", "major", "info"]
    assert all(
        issue.keys() == {"check_name", "description", "fingerprint", "location", "severity"}
        for issue in issues
    )
    assert len({issue["fingerprint"] for issue in issues}) == 4
    log("runs/bad.jsonl", IDLE, leader("a", 7), leader("c", 7))
    (again,) = json.loads(analyze("./runs/bad.jsonl --format gitlab").out)
    assert again["fingerprint"] == issues[1]["fingerprint"]
    assert again["location"] == {"path": "runs/bad.jsonl", "lines": {"begin": 3}}


@pytest.mark.slow
def test_json_lines(mixed: str) -> None:
    lines = list(
        map(json.loads, analyze(f"{mixed} --format jsonl --format json=all.json").out.splitlines())
    )
    schema = jsonschema.Draft202012Validator(
        json.loads((ROOT / "tracekit/result.schema.json").read_text())
    )
    for value in (*lines, json.loads(Path("all.json").read_text())):
        schema.validate(value)
    assert [line["verdict"] for line in lines] == [
        "violated",
        "holds",
        "holds",
        "unknown",
        "violated",
        "unreadable",
    ]
    assert lines[1]["baseline"]["gone"] == lines[4]["baseline"]["accepted"] == [SAFETY]


@pytest.mark.slow
def test_github_in_a_subfolder(mixed: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("GITHUB_WORKSPACE", str(tmp_path))
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", "no/such/folder")
    monkeypatch.chdir("runs")
    done = analyze(". --baseline ../known.json --format github")
    assert [line.partition(",title")[0] for line in commands(done.out)] == [
        "::error file=runs/torn.jsonl,line=1",
        "::error file=runs/bad.jsonl,line=2",
        "::error file=runs/idle.jsonl,line=1",
        "::notice file=runs/fixed.jsonl,line=1",
    ]
    assert "cannot write the step summary" in done.err


@pytest.mark.slow
def test_hostile_text(monkeypatch: pytest.MonkeyPatch) -> None:
    name = (
        "::add-mask::x\n::error::y ##[group] ##vso[z] %0A \0\x1b[2J\ufffe]]> ``` </details><img "
        "src=x> [a](b) {0}"
    )
    file = "::warning::a,line=9 %2C<img>#é.jsonl"
    log(f"./{file}", leader(name), leader("b"))
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", "summary.md")
    assert not commands(analyze(".").out)
    (command,) = commands(
        analyze(". --format github --format junit=j.xml --format sarif=s.sarif").out
    )
    assert (
        command.split("::")[1].split(",")[1] == "line=2"
        and "%250A" in command
        and "##[" not in command
    )
    assert "<img src=x>" in read_junit(Path("j.xml").read_text()).findtext(".//failure", "")
    (result,) = read_sarif(Path("s.sarif").read_text())["results"]
    uri = result["locations"][0]["physicalLocation"]["artifactLocation"]["uri"]
    assert re.fullmatch(r"[\w%.]+", uri, re.ASCII) and unquote(uri) == file
    assert r"\[a\](b) {{0}}" in result["message"]["text"]
    page = MarkdownIt().render(Path("summary.md").read_text("utf-8"))
    assert set(re.findall(r"<(\w+)", page)) == {"h3", "p", "details", "summary", "b", "code", "pre"}


def test_a_trace_cannot_point_at_other_files() -> None:
    log("a.jsonl", *(row | {"source": "tracekit.toml", "line": 7} for row in BAD))
    assert commands(analyze("a.jsonl --format github").out)[0].startswith(
        "::error file=a.jsonl,line=1,"
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("number", "text"), [(5_001, "x"), (400, "語&" * 8_000)], ids=["many", "long"]
)
def test_output_stays_within_the_limits_of_each_host(number: int, text: str) -> None:
    case = Case(
        run="run",
        check=SAFETY,
        status=Status.VIOLATED,
        place=Place("a"),
        summary="",
        text=text + "END",
        steps=((Place("a"), text),),
    )
    outcome = Outcome([], {})
    outcome.cases.extend(replace(case, run=str(k)) for k in range(number))
    *errors, rest = github.render(outcome).splitlines()
    assert len(errors) == 9 and f"{number - 9:,} more" in rest
    assert all(
        len(error.split("::")[2].encode()) <= 4096 and error.endswith("END") for error in errors
    )
    write("summary.md", "x" * 900_000)
    github.append_summary(outcome, Path("summary.md"))
    summary = Path("summary.md").read_bytes()
    assert 1_000_000 < len(summary) <= 1 << 20 and summary.endswith(b"more findings in the log.\n")
    document = sarif.render(outcome)
    kept = len(json.loads(document)["runs"][0]["results"])
    assert len(document) < 10e6 and 0 < kept <= 5_000 and f"{number - kept} more result" in document
    assert len(junit.render(outcome)) < 30e6


@pytest.mark.parametrize(
    ("formats", "code"),
    [("xml", 345), ("junit sarif", 345), ("github=x", 345), ("junit=", 345), ("junit=x sarif=./x", 345),
     ("jsonl=runs/a.jsonl", 305), ("json=tracekit.toml", 305), ("junit=no/x", 109)],
)  # fmt: skip
def test_wrong_outputs_are_refused_first(formats: str, code: int) -> None:
    log("runs/a.jsonl", *GOOD)
    done = analyze(" --format ".join(["runs", *formats.split()]))
    assert done.code == 2 and f"TK{code}" in done.err and not done.out
