"""The list of snapshots: verdicts, ledgers and cuts, compared with a plain computation from the
rows.
"""

from pathlib import Path
from typing import Any

import pyarrow.parquet as pq
import pytest

import tracekit
from tests.report.browser import Tab
from tests.report.runs import HOSTILE
from tests.support.samples import result_of
from tracekit.api.result import Result
from tracekit.checks.snapshot import ledger
from tracekit.report.html import render_report
from tracekit.report.html.data import Report
from tracekit.report.html.snapshots import MAX_LISTED, Snapshot, SnapshotList
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.trace import SetAside, SetAsides

SAMPLES = Path(__file__).parents[2] / "sample_traces"
NAMES = [
    "chandy-lamport",
    "lai-yang",
    *sorted(file.stem for file in SAMPLES.glob("snapshot-*.parquet")),
]
Row = dict[str, Any]


def list_snapshots(result: Result) -> SnapshotList:
    return Report(result, result.require_execution()).snapshots


def read_rows(name: str) -> list[Row]:
    rows = pq.read_table(SAMPLES / f"{name}.parquet").to_pylist()
    return [
        {key: value for key, value in row.items() if value is not None and key != "vclock"}
        for row in rows
    ]


def analyze_rows(rows: list[Row], **more: Any) -> Result:
    builder = TraceBuilder()
    for row in rows:
        builder.add(row)
    return tracekit.analyze(builder.build(**more))


def select(rows: list[Row], name: str, snapshot: str) -> list[Row]:
    return [
        row
        for row in rows
        if row["name"] == f"snapshot.{name}" and str(row["snapshot.id"]) == snapshot
    ]


def list_flaws(snapshot: Snapshot) -> list[tuple[str, str]]:
    return [
        (entry.name, entry.flaw) for channel in snapshot.ledger.channels for entry in channel.flawed
    ]


def log_results(id: int | str, amount: int, total: int | None = 100) -> list[Row]:
    """The results of a snapshot that adds up to 90 + amount."""
    state = {
        "kind": "internal",
        "name": "snapshot.record",
        "snapshot.id": id,
        "snapshot.total": total,
    }
    channel = state | {"name": "snapshot.channel_state"}
    return [
        state | {"process": "a", "snapshot.value": 20},
        state | {"process": "b", "snapshot.value": 70},
        channel | {"process": "a", "snapshot.channel_from": "b", "snapshot.value": amount},
        channel | {"process": "b", "snapshot.channel_from": "a", "snapshot.value": 0},
    ]


def compute_cut(rows: list[Row], states: list[Row]) -> dict[str, int]:
    cut: dict[str, int] = {}
    for state in states:
        earlier = [
            row for row in rows if row["process"] == state["process"] and row["seq"] < state["seq"]
        ]
        receipts = [row["seq"] for row in earlier if row["kind"] == "receive"]
        cut.setdefault(
            state["process"], receipts[-1] if state.get("snapshot.before_receive") else state["seq"]
        )
    return cut


def move_before_markers(rows: list[Row], cut: dict[str, int]) -> dict[str, int]:
    """Undoes the arrival of each marker that is not yet sent, unless a transfer lies in between."""
    sends = {row["message"]: row for row in rows if row["kind"] == "send"}
    for process, end in cut.items():
        earlier = [row for row in rows if row["process"] == process and row["seq"] < end]
        for row in sorted(earlier, key=lambda row: -row["seq"]):
            if row["name"] == "bank.transfer":
                break
            send = sends.get(row["message"]) if row["kind"] == "receive" else None
            if send and send["seq"] >= cut.get(send["process"], len(rows)):
                return move_before_markers(rows, cut | {process: row["seq"]})
    return cut


def compute_miscounted(rows: list[Row], cut: dict[str, int], channels: list[Row]) -> set[str]:
    """The transfers that are not in exactly one of the sender's state, the channel and the
    receiver's state.
    """
    received = {row["message"]: row["seq"] for row in rows if row["kind"] == "receive"}
    listed = {
        (row["snapshot.channel_from"], row["process"]): row.get("snapshot.messages", [])
        for row in channels
    }
    miscounted = set()
    for row in rows:
        ends = (row["process"], row.get("peer"))
        if row["kind"] != "send" or row["name"] != "bank.transfer" or not set(ends) <= set(cut):
            continue
        name = row.get("snapshot.item", row["message"])
        times = listed.get(ends, []).count(name)
        times += row["seq"] >= cut[row["process"]]
        times += received.get(row["message"], len(rows)) < cut[row["peer"]]
        if times > 1 or (times == 0 and ends in listed):
            miscounted.add(str(name))
    return miscounted


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("name", NAMES)
def test_each_ledger_has_what_the_rows_say(name: str) -> None:
    rows = read_rows(name)
    result = result_of(name)
    listed = list_snapshots(result).listed
    violated = {str(violation.facts.get("snapshot")) for violation in result.violations}
    assert [int(one.name) for one in listed] == sorted(
        {row["snapshot.id"] for row in rows if "snapshot.id" in row}
    )
    for snapshot in listed:
        states = select(rows, "record", snapshot.name)
        channels = select(rows, "channel_state", snapshot.name)
        assert snapshot.verdict == ("violated" if snapshot.name in violated else "holds")
        amounts = [
            (row["process"], row["snapshot.value"]) for row in states if "snapshot.value" in row
        ]
        assert [(one.name, one.amount) for one in snapshot.ledger.states if one.amount] == sorted(
            amounts
        )
        shown = [one for one in snapshot.ledger.channels if one.is_logged]
        assert [
            (one.sender, one.receiver, [entry.name for entry in one.messages]) for one in shown
        ] == sorted(
            (
                row["snapshot.channel_from"],
                row["process"],
                list(map(str, row.get("snapshot.messages", []))),
            )
            for row in channels
        )
        processes = len(result.trace.processes)
        is_complete = len(amounts) == processes and len(channels) == processes * (processes - 1)
        held = sum(row["snapshot.value"] for row in states + channels) if is_complete else None
        assert snapshot.ledger.held == held
        cut = compute_cut(rows, states)
        assert snapshot.article.story and snapshot.article.story.moment
        assert snapshot.article.story.moment["cut"] == move_before_markers(rows, cut)
        blamed = {message for message, flaw in list_flaws(snapshot) if flaw != ledger.NEVER_SENT}
        assert blamed == compute_miscounted(rows, cut, channels)


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("messages", "amount", "flaw"),
    [
        ([], 0, ("n2#3", ledger.MISSING)),
        (["n2#3", "n2#3"], 10, ("n2#3", ledger.LISTED_AGAIN)),
        (["n2#1", "n2#3"], 25, ("n2#1", ledger.ALREADY_RECEIVED)),
        (["n2#3", "x"], 6, ("x", ledger.NEVER_SENT)),
    ],
)
def test_a_wrong_channel_violates_only_its_snapshot(
    messages: list[str], amount: int, flaw: tuple[str, str]
) -> None:
    rows = read_rows("chandy-lamport")
    state = next(
        row for row in select(rows, "channel_state", "3") if row["snapshot.messages"] == ["n2#3"]
    )
    state |= {"snapshot.messages": messages, "snapshot.value": amount}
    listed = list_snapshots(analyze_rows(rows)).listed
    assert [one.verdict for one in listed] == ["holds", "holds", "violated", "holds"]
    assert listed[2].equation == f"80 + 69 + 97 + {49 + amount} in flight = {295 + amount}, not 300"
    assert list_flaws(listed[2]) == [flaw]


def test_an_unfinished_snapshot_does_not_hold_with_its_run() -> None:
    result = analyze_rows(log_results(1, 10) + log_results(2, 10)[:1])
    assert result.verdict == "holds"
    assert [(one.verdict, one.equation) for one in list_snapshots(result).listed] == [
        ("holds", "20 + 70 + 10 in flight = 100"),
        ("unknown", "20 + ? + ? in flight; the total is 100"),
    ]


def test_no_snapshot_holds_beside_a_skipped_row() -> None:
    skipped = SetAsides({"invalid JSON": 1}, (SetAside("run.jsonl:3", "invalid JSON", "{"),))
    result = analyze_rows(log_results(1, 10) + log_results(2, 15), set_aside=skipped)
    assert [one.verdict for one in list_snapshots(result).listed] == ["unknown", "violated"]


def test_snapshots_that_disagree_without_a_total_do_not_hold() -> None:
    result = analyze_rows(log_results(1, 10, None) + log_results(2, 15, None))
    assert [one.verdict for one in list_snapshots(result).listed] == ["unknown", "unknown"]


def test_snapshots_with_one_id_have_their_own_verdicts() -> None:
    result = analyze_rows(log_results(1, 10) + log_results(1, 15) + log_results(1, 10))
    assert [one.verdict for one in list_snapshots(result).listed] == ["holds", "violated", "holds"]


@pytest.mark.slow
def test_of_thousands_of_snapshots_the_violated_ones_are_listed() -> None:
    result = analyze_rows(
        [row for id in range(3_000) for row in log_results(id, 10 if id % 20 else 5)]
    )
    snapshots = list_snapshots(result)
    assert len(snapshots.listed) == MAX_LISTED
    assert [int(one.name) for one in snapshots.listed if one.verdict == "violated"] == list(
        range(0, 3_000, 20)
    )
    assert "Violated: 150. Holds: 2,850." in render_report(result, result.require_execution())


@pytest.mark.slow
def test_a_page_with_part_of_the_run_has_the_events_at_every_cut() -> None:
    chatter = [{"process": "a", "kind": "internal"}] * 100
    result = analyze_rows([row for id in range(40) for row in chatter + log_results(id, 10)])
    data = Report(result, result.require_execution()).data(size=1_000)
    assert data["events"]["count"] < result.trace.events
    assert [len(data["findings"][f"snapshot/{number}"]["steps"]) for number in range(1, 41)] == [
        2
    ] * 40


def test_the_name_of_a_snapshot_stays_text() -> None:
    result = analyze_rows(log_results(HOSTILE[0], 5))
    page = render_report(result, result.require_execution())
    assert "snapshot <bdi>&lt;img" in page
    assert HOSTILE[0] not in page


def test_choosing_a_snapshot_shows_its_cut_and_its_channels(tab: Tab, tmp_path: Path) -> None:
    result_of("chandy-lamport").write_html(tmp_path / "page.html")
    tab.open(tmp_path / "page.html", "snapshot/4")
    tab.drawn("snapshot/4")
    tab.open_list()
    tab.page.get_by_role("link", name="97 + 80 + 98 + 25 in flight = 300").click()
    tab.drawn("snapshot/1")
    tab.says(".note", "3 messages in flight")
    for key in ("Tab", "Tab", "Enter"):
        tab.page.keyboard.press(key)
    tab.drawn("snapshot/3")
    tab.says(".note", "7 messages in flight")
    assert "n1 → n3 n1#2 (17), n1#3 (6) 23" in " ".join(tab.text(".ledger:visible").split())


def test_a_finding_shows_the_ledger_with_the_missing_message(tab: Tab, tmp_path: Path) -> None:
    result_of("snapshot-message-missing-in-channel").write_html(tmp_path / "page.html")
    tab.open(tmp_path / "page.html", width=390)
    tab.drawn("snapshot.chandy-lamport/1")
    assert tab.text(".flaw:visible").startswith("Message 7 is missing")
    assert tab.page.evaluate("document.documentElement.scrollWidth") == 390
