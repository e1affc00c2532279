"""How findings are told and drawn: who is named, what is marked, how many are listed, and the bands
behind them.
"""

import re
from dataclasses import replace
from pathlib import Path

import pytest

import tracekit
from tests.report.browser import Tab
from tests.report.page_data import SCHEMA
from tests.support.examples import recording
from tracekit.api.result import Result
from tracekit.base.statements import Statement, Why
from tracekit.base.words import with_subjects
from tracekit.report.html import render_report
from tracekit.report.html.data import Report
from tracekit.results import CheckResult


def two_leaders(terms: int) -> Result:
    lines = [
        f"{p} raft.become_leader raft.term={term + 1} raft.role=leader"
        for term in range(terms)
        for p in "45"
    ]
    return tracekit.analyze(recording("\n".join(lines)), checks=["raft.election-safety"])


def test_both_leaders_are_named_and_marked() -> None:
    text = " ".join(str(two_leaders(1)).split())
    assert "Processes 4 and 5 both led term 1." in text
    assert "4:0 leads term 1 <- conflicts with 2 2 5:0 leads term 1 <- rule broken here" in text


@pytest.mark.slow
def test_a_doubt_does_not_repeat_the_suspected_violation() -> None:
    result = two_leaders(1)
    (check,) = result.checks
    why = Statement(Why.EVENTS_MISSING, "But a log is cut.").after_finding(
        check.violations[0].summary
    )
    assert why == f"{check.violations[0].summary} But a log is cut."
    unknown = replace(
        check, violations=(), violations_total=0, suspected=check.violations, reasons=(why,)
    )
    page = render_report(replace(result, checks=(unknown,)), result.require_execution())
    assert "<li>But a log is cut.</li>" in page


def test_only_numbers_that_name_a_process_get_a_noun() -> None:
    told = with_subjects(
        "5, leader of term 4, lacks it. 4's log has it. 7 entries took 1.5 s. 4:2 is late.", "45"
    )
    assert told == (
        "Process 5, leader of term 4, lacks it. Process 4's log has it. 7 entries took 1.5 s. "
        "4:2 is late."
    )


@pytest.mark.parametrize("text", ["4 calls ended.", "4 of 5 replicas are faulty.", "5 s passed."])
def test_a_count_is_not_a_process_of_the_same_name(text: str) -> None:
    assert with_subjects(text, "45") == text


def test_long_names_of_rules_fit_the_terminal() -> None:
    names = [f"monitor.a-rule-with-a-rather-long-name-{k}" for k in range(4)]
    checks = tuple(CheckResult({"events": 2}, check=name, required=True) for name in names)
    text = str(replace(two_leaders(1), checks=checks))
    assert text.count("long-name") == 4
    assert max(map(len, text.splitlines())) <= 100


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("total", "listed"), [(23, 23), (101, 100)])
def test_a_page_lists_all_violations_or_says_how_many(total: int, listed: int) -> None:
    result = two_leaders(total)
    page = render_report(result, result.require_execution())
    assert page.count('<article id="raft.election-safety/') == listed
    assert (f"this report includes only {listed}" in page) == (listed < total)


def test_terms_differ_in_color_and_rivals_do_not(tab: Tab, tmp_path: Path) -> None:
    two_leaders(15).write_html(tmp_path / "page.html")
    tab.open(tmp_path / "page.html", "raft.election-safety/1?w=4:0~5:14")
    tab.drawn()
    shapes = [shape.attrib for shape in tab.picture()]
    assert len({shape["fill"] for shape in shapes if shape["fill"].startswith("hsl")}) >= 14
    first, second = (
        shape["fill"]
        for shape in shapes
        if "a9.5" in shape.get("d", "") and shape["fill"] != "none"
    )
    assert first == second


LEASES = """
    a lock.acquire lock.name=expired lock.lease_ns=250 time_ns=0
    s lock.grant lock.name=released lock.holder=b lock.lease_ns=900 time_ns=100
    s lock.grant lock.name=laneless lock.holder=x time_ns=200
    s lock.release lock.name=released lock.holder=b time_ns=300
    c lock.acquire lock.name=kept time_ns=400
    b works time_ns=1000
"""


def test_a_band_lasts_until_the_lock_is_released_or_its_lease_is_over(
    tab: Tab, tmp_path: Path
) -> None:
    result = tracekit.analyze(recording(LEASES))
    SCHEMA.validate({"window": 0, "runs": [Report(result, result.require_execution()).data()]})
    result.write_html(tmp_path / "page.html")
    tab.open(tmp_path / "page.html", "run?axis=time")
    tab.drawn()
    shapes = list(tab.picture())
    assert {"holds expired", "holds released", "acquired kept, end unknown"} <= {
        shape.text for shape in shapes
    }
    bands = [
        re.split("[Mhv ]", shape.attrib["d"])
        for shape in shapes
        if shape.attrib["fill"].startswith("hsl")
    ]
    (zero, expired), (granted, released), _ = sorted(
        (float(band[1]), float(band[3])) for band in bands
    )
    assert [100 * width / (granted - zero) for width in (expired, released)] == pytest.approx(
        [250, 200]
    )
