"""Monitors on described logs: the keys that they read, and the lines that findings quote."""

from pathlib import Path

import pytest

from tests.analysis.parts.forcing import force_parts
from tests.monitors.runs import command
from tracekit import analyze
from tracekit.monitors import Broken, rule
from tracekit.report.html.data import Report


@rule("charged", per="order")
def within_limit(charges):
    if sum(charge.amount for charge in charges) > 10:
        yield Broken("too much", *charges)


def check(folder: Path, line: str = "charged => event name=charged", **logs: str):
    for name, text in logs.items():
        (folder / f"{name}.log").write_text(text)
    return analyze(sorted(folder.glob("*.log")), lines=[line], monitors=within_limit)


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("header", "line"),
    [
        ("", '{"msg": "charged", "order": "%s", "amount": %s, "kind": "card", "seq": 1}\n'),
        ("", 'INFO charged {"order" : "%s", "amount": %s}\n'),
        ("", "msg=charged order=%s amount=%s\n"),
        ("what,order,amount\n", "charged,%s,%s\n"),
    ],
)
def test_a_rule_reads_the_keys_of_records(tmp_path: Path, header: str, line: str) -> None:
    numbers = header + line % (7, 6) + line % (100, 9)
    mixed = header + line % (7, 4.5) + line % ("1e2", 9)
    (violation,) = check(tmp_path, a=numbers, b=mixed).violations
    assert violation.facts["per"] == {"order": "7"}


def test_only_monitors_see_the_keys_that_nobody_chose(tmp_path: Path) -> None:
    result = check(tmp_path, a="charged order=1 amount=3 card=4111\n")
    assert "record:card" in result.execution.trace
    assert "record:card" not in Report(result, result.execution, "").drawn.trace
    assert "record:card" not in analyze(result.execution.trace).execution.trace


def test_a_key_that_a_record_lacks_is_not_recorded(tmp_path: Path) -> None:
    result = check(tmp_path, a="charged order=1\ncharged order=2 amount=3\n")
    assert result.verdict == "unknown"


@pytest.mark.parametrize(
    ("order", "others"),
    [("ord-7", ["order ord-70", "order ord-7-b"]), ("7", ["took 7 ms", "order 7.5", "order 17"])],
)
def test_a_finding_quotes_only_lines_with_its_id(tmp_path: Path, order: str, others) -> None:
    line = "charged order {order} with {amount} => event name=charged"
    depot = "\n".join([f"no stock for order {order}.", *others, ""])
    result = check(tmp_path, line, shop=f"charged order {order} with 11\n", depot=depot)
    (violation,) = result.violations
    assert violation.other_lines == (("depot.log:1", f"no stock for order {order}."),)
    assert "no check reads" not in str(result.to_json())


@pytest.mark.slow
def test_a_run_in_parts_keeps_the_keys(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    force_parts(monkeypatch, 10)
    log = "".join(f"charged order={number % 39} amount=6\n" for number in range(40))
    (tmp_path / "rules.py").write_text(f"from {__name__} import within_limit\n")
    (tmp_path / "a.log").write_text(log)
    monkeypatch.chdir(tmp_path)
    assert command("analyze a.log --line 'charged => event name=charged' --monitor rules.py") == 1
