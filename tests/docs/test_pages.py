"""Every check has a page, and the example on it shows what the check finds."""

import re
from collections import Counter
from pathlib import Path

import pytest

from tests.support.examples import found, options, recording
from tracekit.analysis.whole import analyze
from tracekit.base.pages import HEADINGS, listed_anomalies, pages
from tracekit.execution import Execution
from tracekit.registry import checks, checks_about


@pytest.mark.sweep(quick=80)
@pytest.mark.parametrize("name", checks())
def test_a_page_has_all_its_parts(name: str) -> None:
    check = checks()[name]
    assert check.summary.endswith(".") and "\n" not in check.summary
    assert tuple(check.page) == HEADINGS and all(check.page.values())
    assert len(check.reference) <= 90 and not check.reference.endswith("et al"), (
        "name and year first, then the title"
    )


@pytest.mark.sweep(quick=12)
@pytest.mark.parametrize("name", checks())
def test_the_example_shows_what_the_check_finds(name: str) -> None:
    events, _, finding = checks()[name].page["Example"].partition("\n\n")
    assert finding and found(name, events) == finding, (
        "python -m tests.support.examples writes what is found today"
    )


@pytest.mark.slow
def test_every_check_is_imported_for_its_example() -> None:
    for name, check in checks().items():
        events = check.page["Example"].partition("\n\n")[0]
        execution = Execution(recording(events), options(events))
        assert name in checks_about(execution.topics), "list its topics in IMPORTED_FOR"


@pytest.mark.slow
def test_every_error_code_is_explained() -> None:
    root = Path(__file__).parents[2]
    sources = [
        path.read_text("utf-8")
        for name in ("tracekit", "reference_impls")
        for path in (root / name).rglob("*.py")
    ]
    raised = {code for source in sources for code in re.findall(r'"(TK\d{3})"', source)}
    assert raised == set(pages("errors"))


@pytest.mark.slow
def test_every_anomaly_is_explained() -> None:
    found = {
        violation.anomaly
        for name, check in checks().items()
        for result in analyze(
            recording(check.page["Example"].partition("\n\n")[0]), check=(name,)
        ).checks
        for violation in result.violations
    }
    assert found <= set(pages("anomalies")), "list each under Anomalies on its check's page"
    for anomaly, page in pages("anomalies").items():
        assert re.fullmatch(r".+\. Check: `(.+)`\.", page.summary)[1] in {*checks(), "monitor"}, (
            anomaly
        )  # type: ignore[index]


def test_an_anomaly_is_listed_only_once() -> None:
    listings = Counter(name for name, _, _ in listed_anomalies())
    assert listings and [name for name, number in listings.items() if number > 1] == []


def test_a_check_cites_the_source_of_its_family() -> None:
    check = checks()["raft.log-matching"]
    assert check.reference == "Ongaro & Ousterhout 2014, 5.3 and Figure 3"
    assert "In Search of an Understandable Consensus Algorithm" in check.page["Reference"]
