"""The lanes of a busy run: types of messages, their filter, the arrow that breaks a rule, and
labels over bars.
"""

import base64
import gzip
import re
from collections import Counter
from pathlib import Path
from typing import Any

import pytest

import tracekit
from benchmarks.links import heartbeats
from tests.report.browser import Tab
from tests.report.runs import Script, quiet
from tests.support.samples import result_of
from tracekit.execution import Execution
from tracekit.report.html import write_report
from tracekit.report.html.arrows import MAX_NAMED_TYPES, pack_message_types
from tracekit.report.html.columns import Columns
from tracekit.report.html.data import Report

APPEND = "raft.append_entries"
HEARTBEAT_DASHES = "1.5 3.5"
MARKER_DASHES = "2 3"


def list_types(script: Script) -> list[str]:
    """The type of each message of a script. Both of its ends must have it."""
    columns = Columns(Execution(script.builder.build()))
    packed = pack_message_types(columns)
    by_number = gzip.decompress(base64.b64decode(packed["codes"]["data"]))
    codes = [by_number[number] for number in columns.number]
    assert codes[::2] == codes[1::2]
    return [
        packed["names"][code // 2 - 1] + (" response" if code % 2 else "") for code in codes[::2]
    ]


def replicate(*sizes: int | None, **response: Any) -> Script:
    script = Script(("n1", "n2"))
    for k, size in enumerate(sizes):
        script.message("n1", "n2", APPEND, f"a{k}", raft__message_entries=size)
        script.message("n2", "n1", f"{APPEND}_response", f"b{k}", **response)
    return script


def count_shapes(tab: Tab) -> Counter[str]:
    """Counts the dots of the saved picture, and its lines by their dashes."""
    return Counter(
        "dot" if "a" in one.get("d", "") else one.get("stroke-dasharray", "")
        for one in tab.picture()
    )


def test_only_an_append_that_is_known_to_be_empty_is_a_heartbeat() -> None:
    append = [APPEND, f"{APPEND} response"]
    assert list_types(replicate(2, 0, None)) == [
        *append,
        "heartbeat",
        "heartbeat response",
        *append,
    ]


def test_a_refusal_is_not_hidden_with_its_heartbeat() -> None:
    assert list_types(replicate(0, raft__message_reject=True)) == [
        "heartbeat",
        f"{APPEND} response",
    ]


def test_names_give_the_types_and_rare_ones_share_one() -> None:
    script = Script(("a", "b"))
    names = [
        "paxos.heartbeat",
        "MsgHeartbeatResp",
        "snapshot.marker",
        "get_request",
        "get_response",
    ]
    for k, name in enumerate(names * 2 + [f"rare{k}" for k in range(20)]):
        script.message("a", "b", name, f"m{k}")
    types = list_types(script)
    assert types[:5] == ["heartbeat", "heartbeat response", "marker", "get", "get response"]
    assert types.count("other") == 21 - MAX_NAMED_TYPES


def test_the_legend_hides_heartbeats_and_the_url_remembers(tab: Tab, tmp_path: Path) -> None:
    tracekit.analyze(replicate(0, 1, 0).builder.build()).write_html(tmp_path / "page.html")
    tab.open(tmp_path / "page.html", "run?tab=lanes")
    tab.drawn()
    before = count_shapes(tab)
    assert (before[HEARTBEAT_DASHES], before["dot"]) == (4, 18)  # A receive has two circles.
    tab.page.locator(".legend button", has_text="heartbeat").press("Space")
    tab.page.wait_for_url(re.compile("hide=heartbeat"))
    assert tab.text("button:focus[aria-pressed=false]") == "heartbeat"
    after = count_shapes(tab)
    assert (after[HEARTBEAT_DASHES], after["dot"]) == (0, 6)
    tab.open(tmp_path / "page.html", "run?tab=lanes&hide=heartbeat&hide=nonsense")
    tab.drawn()
    assert count_shapes(tab) == after


def test_a_story_keeps_its_arrows_and_marks_the_wrong_one(tab: Tab, tmp_path: Path) -> None:
    result_of("snapshot-marker-overtook-message").write_html(tmp_path / "page.html")
    tab.open(tmp_path / "page.html", "snapshot.chandy-lamport/1?hide=marker")
    tab.drawn()
    markers = [one for one in tab.picture() if one.get("stroke-dasharray") == MARKER_DASHES]
    assert [one.get("stroke") for one in markers] == ["rgb(185, 58, 0)"]
    assert "arrow that breaks the rule" in tab.text(".stage .legend")


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("broadcast-delivered-before-its-cause", [("b:1", "c:0")]),
        ("channel-overtaken", [("a:0", "b:1")]),
        ("channel-received-before-sent", [("b:1", "a:0")]),
        ("lamport-receive-not-after-send", [("a:1", "b:0")]),
        ("vector-missing-merge", [("a:1", "b:0")]),
        ("hybrid-receive-not-after-send", [("a:1", "b:0")]),
        ("snapshot-marker-overtook-message", [("a:3", "b:1")]),
        ("snapshot-message-overtook-marker", [("a:3", "b:1")]),
        ("sessions-causal-cyclicco", [("s1:3", "s2:1")]),
        ("sessions-causal-writecoread", [("s1:1", "s3:3")]),
        ("sessions-causal-writecoinitread", []),
        ("lamport-missing-increment", []),
        ("raft-vote-twice", []),
    ],
)
def test_the_arrow_into_the_blamed_step_breaks_the_rule(
    name: str, expected: list[tuple[str, str]]
) -> None:
    result = result_of(name)
    report = Report(result, result.require_execution())
    columns = Columns(report.drawn)
    steps = report.data()["findings"][report.articles[0].id]["steps"]
    wrong = [
        (step["arrow"]["from"], step["event"])
        for step in steps
        if step.get("arrow", {}).get("wrong")
    ]
    assert wrong == [(columns.of(start), columns.of(end)) for start, end in expected]


def test_density_bars_stay_clear_of_term_labels(tab: Tab, tmp_path: Path) -> None:
    write_report(*quiet(300), tmp_path / "page.html")
    tab.open(tmp_path / "page.html")
    tab.drawn()
    tab.press("whole run")
    for height in (17, 22, 28, 35, 60):
        size = f"height: {18 + 3 * height}px; flex: none; min-height: 0 !important"
        tab.page.add_style_tag(content=f".live .lanes {{ {size} }}")
        picture = tab.picture()
        baselines = [float(one.attrib["y"]) for one in picture if "term" in (one.text or "")]
        matches = [re.fullmatch(r"M\d+ (\d+)h2v(\d+)h-2z", one.get("d", "")) for one in picture]
        bars = {(int(match[1]), int(match[1]) + int(match[2])) for match in matches if match}
        assert len(baselines) == (1 if height == 17 else 3)
        assert len({bottom for _, bottom in bars}) == 3
        assert not [y for y in baselines for top, bottom in bars if top < y + 1 and bottom > y - 8]


def test_guessed_messages_are_drawn_with_a_question_mark(tab: Tab, tmp_path: Path) -> None:
    result = tracekit.analyze(heartbeats(2, loss=0))
    write_report(result, result.require_execution(), tmp_path / "report.html")
    tab.open(tmp_path / "report.html", "run")
    tab.says(".legend", "message whose send is a guess")
    assert [shape.text for shape in tab.picture()].count("?") == 2
