"""What a page explains: causes, consequences, doubts, leaders, and why an operation is allowed."""

import json
import shlex
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

import tracekit
from tests.report.browser import Tab
from tests.report.page_data import SCHEMA
from tests.report.runs import HOSTILE, end_times_only
from tests.support.samples import count_holding, result_of
from tracekit.api.result import Result
from tracekit.cli.main import main
from tracekit.explain.why import explain
from tracekit.report.html import allowed
from tracekit.report.html.data import Report
from tracekit.report.html.leaders import leaders_picture

SAMPLES = Path(__file__).parents[2] / "sample_traces"
Opener = Callable[..., Result]
LOGS = {
    "api.log": [
        "00,100 INFO [worker-1] PUT key=cart:1 value=107 status=200 took=1.0ms",
        "00,200 INFO [worker-1] PUT key=cart:1 value=108 status=200 took=1.0ms",
        "00,220 INFO [worker-1] GET key=cart:1 value=107 node=replica-2 status=200 took=1.0ms",
    ],
    "primary.log": ["00,200 INFO [primary] replicate key=cart:1 value=108 to=replica-2 msg=30"],
    "replica-2.log": ["00,240 INFO [replica-2] applied key=cart:1 value=108 msg=30"],
}


@pytest.fixture
def show(tab: Tab, tmp_path: Path) -> Opener:
    """Opens the report of a result or of a sample."""

    def show_(run: Result | str, place: str = "", **window: Any) -> Result:
        result = result_of(run) if isinstance(run, str) else run
        SCHEMA.validate({"window": 0, "runs": [Report(result, result.require_execution()).data()]})
        result.write_html(tmp_path / "page.html")
        tab.open(tmp_path / "page.html", place, **window)
        tab.drawn()
        return result

    return show_


def test_the_late_write_is_drawn_in_the_lanes_of_the_servers(
    tab: Tab, show: Opener, tmp_path: Path
) -> None:
    for name, lines in LOGS.items():
        (tmp_path / name).write_text("".join(f"2026-01-05 10:00:{line}\n" for line in lines))
    (violation,) = show(
        tracekit.analyze([tmp_path / name for name in LOGS], accept=True)
    ).violations
    assert violation.cause is not None
    assert violation.cause.summary in tab.text(".head .cause")
    steps = tab.page.locator("article:visible .story li")
    assert steps.locator(".logged").all_inner_texts() == [step.logged for step in violation.story]
    assert ["rule broken here" in text for text in steps.all_inner_texts()] == [
        False,
        False,
        False,
        True,
        False,
    ]
    places = tab.places()
    assert [places[step][1] for step in "35"] == [
        places[lane][1] for lane in ("primary", "replica-2")
    ]
    assert places["3"][0] < places["4"][0] < places["5"][0]
    assert "served by replica-2" in places


def test_a_logged_line_stays_text(tab: Tab, show: Opener) -> None:
    result = tracekit.analyze(
        SAMPLES / "history-stale-read.parquet", checks=["consistency.linearizable"]
    )
    (check,) = result.checks
    events = tuple(replace(event, logged=HOSTILE[0]) for event in check.violations[0].events)
    show(
        replace(
            result,
            checks=(replace(check, violations=(replace(check.violations[0], events=events),)),),
        )
    )
    assert tab.text(".logged") == HOSTILE[0]
    assert tab.page.evaluate("window.hit") is None


def test_a_finding_has_its_broken_assumption_and_its_consequences(tab: Tab, show: Opener) -> None:
    show("pbft-too-many-byzantine", width=390)
    assert "2 of 4 replicas are Byzantine" in tab.text("article:visible .head")
    assert tab.page.locator("nav .consequence .name").all_inner_texts() == [
        "slot-agreement",
        "state",
    ]
    assert (
        tab.page.locator(".findings").bounding_box()["y"]
        < tab.page.locator("main").bounding_box()["y"]
    )
    tab.page.locator("article:visible .consequences a").first.click()
    tab.drawn("smr.slot-agreement/1")
    assert "pbft.agreement" in tab.text("article:visible .callout.cause")


def test_only_steps_are_labeled_and_other_events_on_hover(tab: Tab, show: Opener) -> None:
    show("channel-overtaken", "run")
    assert "message" in tab.text(".legend")
    assert "fault" not in tab.text(".legend")
    show("paxos-ignore-accepted")
    places = tab.places()
    assert not [text for text in places if "promise" in text or text.endswith(" ms")]
    tab.page.evaluate("""() => {
      const pen = document.querySelector(".lanes canvas").getContext("2d"), { fillText } = pen;
      window.painted = [];
      pen.fillText = (text, x, y) => { painted.push(text); fillText.call(pen, text, x, y); };
    }""")
    tab.page.mouse.move(*places["2"])
    tab.page.mouse.move(places["3"][0], places["n3"][1], steps=12)
    tab.page.wait_for_function(
        "() => painted.some((text) => /^(sends|receives|has promised) /.test(text))"
    )


def test_the_explanation_of_a_violation_is_specific_to_the_run(tab: Tab, show: Opener) -> None:
    (violation,) = show("history-stale-read").violations
    assert tab.page.locator(".lanes").is_hidden()  # The history is drawn only once.
    tab.press("Details")
    assert all(step.text in tab.text(".reasoning") for step in violation.steps)
    assert tab.page.locator(".why h3", has_text="Example").count() == 0
    tab.press("History")
    tab.page.locator(".operation", has_text="write 2").click()
    tab.says(".allowed", "write 2")
    tab.page.locator(".operation.wrong text").first.click()
    tab.says(".allowed", "This is not allowed")
    assert violation.summary in tab.text(".allowed")


def test_an_unknown_verdict_claims_nothing(tab: Tab, show: Opener) -> None:
    suspected = show(end_times_only())["consistency.linearizable"].suspected[0]
    assert (
        tab.text("article:visible h2")
        == "Unknown: tracekit could not decide whether consistency.linearizable holds."
    )
    assert tab.text(".doubt:visible").split()[:3] == ["Suspected,", "not", "proven"]
    assert suspected.summary in tab.text(".doubt:visible")


def test_a_healthy_run_opens_on_its_leaders_and_explains_a_read(tab: Tab, show: Opener) -> None:
    result = show("raft-healthy")
    assert "n2 led term 1" in tab.text(".changes")
    further = count_holding("raft-healthy", "raft") - 5
    assert f"state machine safety, and {further} further rules" in tab.text(".checked")
    assert tab.page.locator("nav .name").all_text_contents() == [
        "the run and its leaders",
        "charts",
        "about the analysis",
    ]
    tab.page.get_by_role("button", name="All processes").click()
    x, y = tab.places()["read k3 → nil"]
    tab.page.mouse.click(x + 10, y)
    tab.says(".allowed", "read k3 → nil")
    execution = result.require_execution()
    (why,) = explain(execution, result, [execution.trace.find(tab.text(".record .id"))]).values()
    assert why.check == "consistency.linearizable"
    assert all(sentence in tab.text(".allowed") for sentence in why.sentences)


def test_the_page_says_when_it_lacks_an_explanation(
    tab: Tab, show: Opener, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(allowed, "MAX_OPERATIONS", 1)
    show("history-stale-read", "run?e=c1:1")
    assert "--why c1:1" in tab.text(".allowed")


def test_the_suggested_command_reads_the_same_logs(
    tab: Tab, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(allowed, "MAX_OPERATIONS", 0)
    monkeypatch.chdir(tmp_path)
    for name, f in (("it's 0", "write"), ("b", "read")):
        rows = (
            {"process": name, "kind": kind, "f": f, "value": 1, "time_ns": 1}
            for kind in ("invoke", "ok")
        )
        Path(f"{name}.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))
    inputs = ["it's 0.jsonl", "b.jsonl", "--from", "tracekit-jsonl"]
    with pytest.raises(SystemExit):
        main(["analyze", *inputs, "--join", "--report", "page.html"])
    tab.open(tmp_path / "page.html", "run?e=it's 0:1")
    tab.drawn()
    assert shlex.split(tab.text(".allowed code")) == [
        "tracekit",
        "show",
        *inputs,
        "--why",
        "it's 0:1",
    ]


def test_leaders_are_reachable_beside_a_violation(tab: Tab, show: Opener) -> None:
    facts = show("multi-paxos-ignore-reports")["timing.leaders"].facts
    tab.open_list()
    tab.page.get_by_role("link", name="the run and its leaders").click()
    tab.drawn("run")
    for kind, name in (
        ("leader", "leaders"),
        ("vacant", "without leader"),
        ("election", "failed elections"),
    ):
        assert tab.page.locator(f".period.{kind}").count() == len(facts[name]) > 0
    tab.page.locator(".period.election text").first.click()
    tab.says(".record .id", facts["failed elections"][0]["from"])
    assert tab.page.locator(".lanes").is_visible()


def test_the_picture_of_leaders_ends_where_their_list_does() -> None:
    result = result_of("multi-paxos-ignore-reports")
    facts = result["timing.leaders"].facts
    picture = leaders_picture(
        {**facts, "leaders": facts["leaders"][:2]}, result.require_execution()
    )
    assert picture["until"] == picture["leaders"][1]["start"] < picture["last"]
    assert len(picture["gaps"]) == 1


def test_a_healthy_snapshot_is_drawn_as_a_cut(tab: Tab, show: Opener) -> None:
    show("chandy-lamport")
    assert "3 recorded states" in tab.text(".moment")
    tab.says(".note", "may have been in this state")
