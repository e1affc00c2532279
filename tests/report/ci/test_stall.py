"""A stuck run is a warning everywhere, and a failure where ``progress`` is required."""

import json
from pathlib import Path

import pytest

import tracekit
from tests.report.ci.conftest import SAFETY, analyze, read_junit, read_sarif, write
from tests.report.stalls import ERROR, LINES, STOP_LINE, write_stuck_log
from tracekit.cli import completion
from tracekit.cli.list_ import command as list_command
from tracekit.explain.why import explain
from tracekit.inputs.settings import Settings
from tracekit.testing import Recording

DESCRIPTION = f"line = {json.dumps(LINES)}\n"
OVERRIDE = '\n[[overrides]]\npaths = ["run.log"]\n'


@pytest.fixture(autouse=True)
def stuck(project: None) -> None:
    write_stuck_log(Path("run.log"))
    write("tracekit.toml", DESCRIPTION)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("option", "code", "level", "severity", "tag"),
    [
        ("", 0, "warning", "minor", "skipped"),
        ("--check progress", 1, "error", "critical", "failure"),
    ],
)
def test_every_host_gets_the_place(
    option: str, code: int, level: str, severity: str, tag: str
) -> None:
    files = "--format sarif=sarif --format gitlab=gitlab --format junit=junit"
    done = analyze(f"run.log {option} --format github {files}")
    assert done.code == code
    assert f"::{level} file=run.log,line={STOP_LINE},title=progress" in done.out
    (result,) = read_sarif(Path("sarif").read_text("utf-8"))["results"]
    assert (result["ruleId"], result["level"]) == ("progress", level)
    (issue,) = json.loads(Path("gitlab").read_text("utf-8"))
    assert (issue["severity"], issue["location"]["lines"]["begin"]) == (severity, STOP_LINE)
    suites = read_junit(Path("junit").read_text("utf-8"))
    assert ERROR in suites.findtext(f".//testcase[@name='progress']/{tag}", "")


@pytest.mark.slow
def test_the_summary_of_many_runs_names_the_stuck_one() -> None:
    write("tracekit.toml", f"{DESCRIPTION}join = false")
    for name in "abc":
        write_stuck_log(Path(f"{name}.log"), retries=0)
    done = analyze("a.log b.log c.log run.log")
    assert done.code == 0
    assert "STUCK         1  an entry is never committed\n                 run.log\n" in done.out
    assert f"run.log:{STOP_LINE}" in done.out
    assert "4 runs: 1 stuck, 3 hold" in done.out


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "option"),
    [
        (f'check = "{SAFETY}"', "--check progress"),
        ('check = "progress"', f"--check {SAFETY}"),
        ('check = "raft.*"', f"--check {SAFETY} --check progress"),
        (f'check = "{SAFETY}"{OVERRIDE}check = "progress"', ""),
        (f'check = ["raft.*", "progress"]{OVERRIDE}check = "{SAFETY}"', ""),
    ],
)
def test_progress_adds_to_the_configured_checks(settings: str, option: str) -> None:
    write("tracekit.toml", DESCRIPTION + settings)
    checks = json.loads(analyze(f"run.log {option} --format json").out)["checks"]
    assert {check["check"] for check in checks if check["required"]} == {SAFETY, "progress"}


@pytest.mark.slow
def test_an_empty_override_drops_it() -> None:
    write("tracekit.toml", f'{DESCRIPTION}check = "progress"{OVERRIDE}check = []')
    assert analyze("run.log").code == 0


@pytest.mark.slow
def test_no_glob_selects_it() -> None:
    assert "progress" not in tracekit.analyze("run.log", lines=LINES, checks="*")


@pytest.mark.slow
@pytest.mark.parametrize(("check", "code"), [("*", 1), ("progress", 0)])
def test_a_baseline_must_name_it(check: str, code: int) -> None:
    entry = {"paths": ["*"], "check": check, "anomalies": ["commit"]}
    write("known.json", json.dumps({"schema": "tracekit.baseline/1", "accepted": [entry]}))
    assert analyze("run.log --check progress --baseline known.json").code == code


@pytest.mark.slow
def test_an_assertion_fails_only_on_request() -> None:
    tracekit.assert_holds("run.log", lines=LINES)
    with pytest.raises(tracekit.CheckFailed, match=ERROR):
        tracekit.assert_holds("run.log", "progress", lines=LINES)


def test_a_recording_is_still_checked_for_linearizability() -> None:
    with Recording() as recording:
        recording.require(checks="progress")
        store = recording.wrap(dict[str, int]())
        store["x"] = 1
        store.get("x")
        required = {check.check for check in recording.check().required}
    assert required == {"consistency.linearizable", "progress"}


def test_it_does_not_change_what_a_draft_looks_for() -> None:
    assert Settings(check=("progress",), model="kv").subjects == Settings(model="kv").subjects


@pytest.mark.slow
def test_shrinking_keeps_only_safety_violations() -> None:
    with pytest.raises(tracekit.TracekitError, match="cannot show that a run is stuck"):
        tracekit.shrink("run.log", lines=LINES, checks="progress")
    write_stuck_log(Path("run.log"), opening="n2 leads term 1")
    assert tracekit.shrink("run.log", lines=LINES, checks="progress").violation.check == SAFETY


def test_a_stall_makes_no_response_wrong() -> None:
    served = [("a", "write", "x", k, 2 * k, 2 * k + 1) for k in range(10)]
    lost = [(f"c{k}", "write", "x", k, 10**9 * k, None) for k in range(10, 50)]
    result = tracekit.analyze([*served, *lost], checks="progress")
    (violation,) = result.violations
    execution = result.require_execution()
    row = execution.trace.find(str(violation.culprit))
    assert row is not None
    assert explain(execution, result, [row])[row].violation is None


def test_it_is_listed_and_completed(capsys: pytest.CaptureFixture[str]) -> None:
    list_command(["checks"], standalone_mode=False)
    assert "\nprogress " in capsys.readouterr().out
    assert "progress" in completion.checks()
