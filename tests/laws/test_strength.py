"""A pass says how strong it is, in the same numbers everywhere, and none of them changes a
verdict.
"""

from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest

import tracekit
from tests.analysis.parts.compare import in_parts
from tests.checks.raft.judging import RAFT
from tests.support import samples
from tests.support.case_manifests import CASES
from tracekit.analysis.verdicts.strength import OperationCount
from tracekit.cli.main import main
from tracekit.registry import check_names
from tracekit.report.headline import verdict_line
from tracekit.report.html import render_report
from tracekit.results import Verdict

pytestmark = pytest.mark.usefixtures("in_own_folder")

HELD = samples.count_holding("raft-healthy", "raft")
UNCHECKED = len(RAFT) - HELD


def said(result):
    return " ".join(str(result).split())


def assert_rules_are_counted(document):
    held = Counter(
        c["check"].partition(".")[0]
        for c in document["checks"]
        if c["required"] and c["verdict"] == "holds"
    )
    for rules in document["strength"]["rules"]:
        assert rules["held"] == held[rules["family"]]
        assert rules["total"] == sum(
            name.startswith(f"{rules['family']}.") for name in check_names()
        )
    assert not held["raft"] or "raft" in [
        rules["family"] for rules in document["strength"]["rules"]
    ]


@pytest.mark.sweep(quick=1, slow=33)
@pytest.mark.parametrize("name", samples.NAMES)
def test_the_numbers_of_a_sample_agree_with_its_events_and_checks(name):
    result = samples.result_of(name)
    assert_rules_are_counted(result.to_json())
    events = result.execution.trace.to_pandas()
    kinds = Counter(events["kind"][events["process"] != "nemesis"])
    operations = result.operation_count
    assert (operations is None) == (not kinds["invoke"] + kinds["ok"])
    assert replace(result, operation_count=None).exit_code == result.exit_code
    if operations is not None:
        assert (operations.total, operations.succeeded) == (kinds["invoke"], kinds["ok"])
        assert (operations.during_faults or 0) <= operations.succeeded
    if result and operations is not None:
        share = f"{operations.succeeded:,} of {operations.total:,} operation"
        assert (share in said(result)) == (operations.succeeded < operations.total)
    for rules in result.rule_counts if result else ():
        own = [check for check in result.checks if check.check.startswith(f"{rules.family}.")]
        unchecked = rules.total - sum(check.verdict in ("holds", "violated") for check in own)
        is_said = f"{unchecked} other rule" in verdict_line(result)
        assert is_said == (rules.held > 0 and unchecked > 0)


@pytest.mark.sweep(quick=1, slow=26)
@pytest.mark.parametrize(
    "case", [case for case in CASES if case["exit"] == 0][::4], ids=lambda case: case["name"]
)
def test_a_case_that_passes_counts_its_rules(case, shared):
    _, document = shared.result(case)
    for run in document.get("runs", [document]):
        assert_rules_are_counted(run)


def jepsen(*steps):
    """Analyzes steps such as ``write ok`` and ``start``.

    Every value is 1, and each call has its own client.
    """
    lines = [
        "0\t:invoke\t:write\t1",
        "0\t:ok\t:write\t1",
        "0\t:invoke\t:read\tnil",
        "0\t:ok\t:read\t1",
    ]
    for client, step in enumerate(steps, 1):
        f, _, outcome = step.partition(" ")
        if outcome:
            lines += [f"{client}\t:invoke\t:{f}\t1", f"{client}\t:{outcome}\t:{f}\t1"]
        else:
            lines += [f":nemesis\t:info\t:{f}\tnil"] * 2
    Path("history.txt").write_text("\n".join([*lines, ""]))
    return tracekit.analyze("history.txt")


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize(("steps", "words"), [
    (["write ok"], ""),
    (["write fail", "write info"], "; 2 of 4 operations succeeded"),
    (["start", "write ok", "write fail", "stop", "read ok"], "; 4 of 5 operations succeeded, 1 during faults"),
    (["start", "write info", "stop", "read ok"], "; 3 of 4 operations succeeded, none during faults"),
    (["start", "stop", "read ok"], "; no operation succeeded during faults"),
    (["start-partition", "read ok", "read ok"], "; 2 operations succeeded during faults"),
    (["kill", "read ok", "start", "read ok", "read ok"], "; 1 operation succeeded during faults"),
    (["pause", "start", "read ok", "resume", "read ok", "stop", "read ok"], "; 2 operations succeeded during faults"),
    (["bump-clock", "read ok"], ""),
])  # fmt: skip
def test_a_pass_says_how_many_operations_succeeded(steps, words):
    result = jepsen(*steps)
    assert result.exit_code == 0 and verdict_line(result) == f"linearizable{words}"


@pytest.mark.slow
def test_the_terminal_the_report_and_the_json_say_the_same():
    result = samples.result_of("paxos-healthy")
    words = "4 calls not checked: no model knows them"
    assert (
        words in said(result)
        and words in repr(result)
        and words in render_report(result, result.execution)
    )
    assert result.operation_count == OperationCount(
        total=4, succeeded=4, during_faults=None, unchecked=4
    )
    assert result.to_json()["strength"]["operations"]["unchecked"] == 4
    raft = samples.result_of("raft-healthy")
    for text in (said(raft), render_report(raft, raft.execution)):
        assert f"leader completeness, state machine safety, and {HELD - 5} further rules" in text
        assert f"{UNCHECKED} other rules not checked)" in text
    assert "succeeded" not in said(raft)


def test_a_single_rule_is_named_and_counted():
    result = tracekit.analyze("raft-healthy", check="raft.election-safety")
    assert verdict_line(result) == f"raft.election-safety ({len(RAFT) - 1} other rules not checked)"


@pytest.mark.slow
def test_a_run_in_parts_counts_its_rules_and_leaves_out_the_operations():
    whole = samples.result_of("raft-healthy")
    split = in_parts(whole.execution.trace, 200)
    assert split.verdict is Verdict.HOLDS and split.rule_counts == whole.rule_counts
    assert split.operation_count is None


@pytest.mark.slow
def test_the_line_of_one_among_many_runs_says_what_limits_its_pass(capsys):
    names = ("raft-healthy", "abd-split", "lock", "ben-or")
    with pytest.raises(SystemExit):
        main(
            ["analyze", "--separate", *(str(samples.FOLDER / f"{name}.parquet") for name in names)]
        )
    text = capsys.readouterr().out
    assert (
        f"in raft-healthy.parquet: {UNCHECKED} Raft rules not checked\n" in text
        and "17 of 21 operations succeeded" in text
    )
