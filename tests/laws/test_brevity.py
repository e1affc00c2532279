"""The terminal says each thing once, and whatever it leaves out is shown with ``-v``."""

import json
import re
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

import tracekit
from tests.support.case_manifests import CASES
from tests.support.samples import result_of
from tracekit.analysis.verdicts.doubts import ambiguity, withdraw
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import clean
from tracekit.cli.main import main
from tracekit.report.terminal import NO_VERDICT, render
from tracekit.results import CheckResult, Violation
from tracekit.trace.provenance.guesses import Alternative, Guess

pytestmark = pytest.mark.usefixtures("in_own_folder")

Analyze = Callable[..., str]

# A draft takes T1 for a transaction, and cannot decide the rules of atomic commit.
LAB = """\
09:15:00.010 S0 became leader for term 1
09:15:00.020 S0 T1 ping S1 leaderCommit=0
09:15:00.030 S0 T1 Start slot=1
09:15:00.040 S0 T1 ping S2 leaderCommit=1
09:15:00.050 S1 became leader for term 2
09:15:00.060 S1 T2 ping S0 leaderCommit=1
"""
RIVAL = "09:15:00.070 S2 became leader for term 2\n"


@pytest.fixture
def analyze(capsys: pytest.CaptureFixture[str]) -> Analyze:
    """Runs ``tracekit analyze``, and gives its standard output."""

    def run(*arguments: str) -> str:
        with pytest.raises(SystemExit):
            main(["analyze", *arguments])
        return capsys.readouterr().out

    return run


def unwrap(text: str) -> str:
    return " ".join(clean(text, lines=True).split())


def render_checks(*checks: CheckResult) -> str:
    required = tuple(replace(check, required=True) for check in checks)
    return unwrap(render(replace(result_of("raft-healthy"), checks=required)))


@pytest.mark.sweep(slow=9)
@pytest.mark.parametrize("case", CASES, ids=lambda case: case["name"])
def test_nothing_is_said_twice_and_verbose_leaves_nothing_out(
    case: dict[str, Any], analyze: Analyze, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.chdir(case["folder"])
    # The terminal must have each whole reason, of which JSON would leave out the quoted line.
    monkeypatch.setattr("tracekit.analysis.result.without_quote", lambda reason: reason)
    stored = tmp_path / "result.json"
    default = analyze(*case["run"])
    verbose = analyze(*case["run"], "-v", "--format", f"json={stored}")

    for section in re.split(r"(?m)^== ", f"{default}\n== {verbose}"):
        entries = re.findall(r"(?m)^ +(?:why|try): .*(?:\n {7,}\S.*)*", section)
        assert len(set(map(unwrap, entries))) == len(entries)

    steps = re.findall(r"(?m)^  try: .*(?:\n {7}\S.*)*", default)
    assert [step for step in steps if step not in verbose] == []

    document = json.loads(stored.read_text("utf-8")) if stored.exists() else {"runs": []}
    facts = [fact for run in document.get("runs", [document]) for fact in list_facts(run)]
    shown = unwrap(verbose)
    assert [fact for fact in facts if unwrap(fact) not in shown] == []


def list_facts(run: dict[str, Any]) -> list[str]:
    """The assumptions, files, templates, checks, reasons and advice of a run's JSON."""
    facts = [assumption.removesuffix(" (drafted)") for assumption in run["rests_on"]]
    for account in run["trace"]["inputs"]:
        facts += [account["source"], *(use["line"] for use in account.get("templates", ()))]
    for check in run["checks"]:
        facts.append(check["check"])
        if check["required"] and check["verdict"] == "unknown":
            if any("depends on a guess" in reason for reason in check["reasons"]):
                # The two readings become one step in other words, but with the same options.
                facts += re.findall(r"--[a-z-]+", " ".join(check["tried"]))
            else:
                facts += check["tried"]
            # Reasons that several checks share in part are split at these words.
            for reason in check["reasons"]:
                facts += re.split(r"\. (?:But|If) |, which may (?:belong to|explain it\.)", reason)
    return facts


@pytest.mark.slow
def test_a_draft_without_a_verdict_shows_nothing_that_it_guessed(analyze: Analyze) -> None:
    Path("run.log").write_text(LAB)
    output = analyze("run.log")
    assert unwrap(output).startswith(f"run.log 6 lines UNKNOWN {NO_VERDICT}")
    verbose = analyze("run.log", "-v")
    for guessed in ("atomic-commit", "2 processes", "why:", "READ", "ASSUMES"):
        assert guessed not in output
        assert guessed in verbose


@pytest.mark.slow
def test_a_violated_draft_shows_only_what_it_decided(analyze: Analyze) -> None:
    Path("run.log").write_text(LAB + RIVAL)
    output = analyze("run.log")
    assert "S1 and S2 both led term 2" in output
    assert "3 × {process} became leader for term {term} => leader" in output
    verbose = analyze("run.log", "-v")
    for undecided in ("atomic-commit", "=> committed", "commit.decision", "unknown"):
        assert undecided not in output
        assert undecided in verbose


@pytest.mark.slow
def test_the_summary_names_no_undecided_check_of_a_draft(analyze: Analyze) -> None:
    Path("a.log").write_text(LAB)
    Path("b.log").write_text(LAB + RIVAL)
    summary = analyze("a.log", "b.log", "--separate").partition("== Summary")[2]
    assert f"UNKNOWN a.log {NO_VERDICT}" in unwrap(summary)
    assert "raft.election-safety" in summary
    assert "atomic-commit" not in summary


@pytest.mark.slow
@pytest.mark.parametrize(
    "option", ["--check=atomic-commit", "--expect=sequential", "--check=progress"]
)
def test_a_check_that_was_asked_for_says_why(option: str, analyze: Analyze) -> None:
    Path("run.log").write_text(LAB)
    output = analyze("run.log", option)
    assert re.search(rf"(?s)UNKNOWN +\S*{option.partition('=')[2]}.*why: ", output)


@pytest.mark.slow
def test_a_saved_draft_says_why(analyze: Analyze, capsys: pytest.CaptureFixture[str]) -> None:
    Path("run.log").write_text(LAB)
    with pytest.raises(SystemExit):
        main(["convert", "run.log", "--infer"])
    Path("run.toml").write_text(capsys.readouterr().out, "utf-8")
    assert "why: " in analyze("run.log", "--from", "run.toml")


@pytest.mark.slow
def test_a_drafted_table_says_why(analyze: Analyze) -> None:
    Path("calls.csv").write_text("client,op,value,start,end\na,put,7,1,2\nb,put,8,3,4\n")
    assert "why: " in analyze("calls.csv")


@pytest.mark.slow
def test_a_failed_assertion_says_why_a_draft_is_undecided() -> None:
    Path("run.log").write_text(LAB)
    result = tracekit.analyze("run.log")
    assert result.trace.is_drafted_prose
    assert "depends on a guess" in repr(result)
    with pytest.raises(tracekit.CheckFailed, match="why: The verdict depends on a guess"):
        result.raise_for_violation()


@pytest.mark.slow
def test_a_described_pass_leaves_out_routine_assumptions(analyze: Analyze) -> None:
    Path("a.log").write_text("09:00:01 put x 1\n")
    Path("b.log").write_text("09:00:02 got x 1\n")
    arguments = [
        "a.log",
        "b.log",
        "--line=put {key} {value} => write",
        "--line=got {key} {value} => read",
    ]
    output = unwrap(analyze(*arguments))
    assert "the calls act on a key-value store" in output
    assert "1 × got {key} {value} => read b.log:1 process=b key=x value=1" in output
    verbose = unwrap(analyze(*arguments, "-v"))
    for routine in ("UTC", "midnight", "one run", "is complete", "a.log with --line"):
        assert routine not in output
        assert routine in verbose


def test_families_share_their_reasons_and_advice() -> None:
    skipped = Statement(Why.INPUT_SKIPPED, "2 rows were skipped")
    doubt = skipped.as_caveat()
    output = render_checks(
        CheckResult(check="lock.a", reasons=(skipped.belonging_to("lock"),), tried=("x", "z")),
        CheckResult(check="raft.b", reasons=(skipped.belonging_to("raft"),), tried=("y", "z")),
        CheckResult(check="smr.c", reasons=(doubt.after_finding("n1 applied 4 twice."),)),
    )
    assert output.count(skipped) == 1
    assert f"lock.a, raft.b why: {skipped}, which may belong to lock or raft" in output
    assert "smr.c why: n1 applied 4 twice. But the doubt above applies here too." in output
    assert re.findall(r"try: (\w)", output) == ["x", "y", "z"]


def test_a_guess_is_spelled_out_for_the_first_check_only() -> None:
    other = Alternative("n is an index", "it falls", "--other")
    guess = Guess(Assumed.READER, "n is a term", "assumed", "--same", [other])
    doubts = (
        ambiguity(CheckResult(check="raft.a"), guess, other, "it may hold."),
        ambiguity(CheckResult(check="smr.b"), guess, other, "it may be violated."),
    )
    output = render_checks(*(withdraw(doubt.result, doubt) for doubt in doubts))
    assert output.count("The verdict depends on a guess: n is a term. But it falls.") == 1
    assert "the guess above. If n is an index, it may be violated." in output


def test_two_violations_ask_for_a_line_once() -> None:
    violation = Violation(anomaly="lost", summary="An entry was lost.", events=())
    first = CheckResult(check="raft.a", violations=(violation,), next_lines=("a server votes",))
    assert render_checks(first, replace(first, check="raft.b")).count("a server votes") == 1
