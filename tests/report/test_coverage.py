"""A pass names the properties of Raft, and the parts of a snapshot, that it covers."""

import pytest

import tracekit
from tracekit.report.headline import caveats
from tracekit.report.html import render_report

RAFT = {
    "leads": ("a leads term 1", "{process} leads term {term} => leader"),
    "applies": (
        "a applies x at 1\nb applies x at 1",
        "{process} applies {command} at {index} => apply",
    ),
}
NO_ENTRIES = "because no entries are logged: leader append-only, log matching, leader completeness"


def analyze(folder, text, *lines, **options):
    (folder / "run.log").write_text(text + "\n")
    return tracekit.analyze(folder / "run.log", lines=lines, **options)


def raft(folder, *names):
    return analyze(folder, "\n".join(RAFT[n][0] for n in names), *(RAFT[n][1] for n in names))


def said(result):
    return " ".join(str(result).split())


def test_elections_confirm_only_election_safety(tmp_path):
    result = raft(tmp_path, "leads")
    assert "HOLDS Raft: election safety (" in said(result)
    assert f"not checked, {NO_ENTRIES}, state machine safety" in said(result)
    assert "including leader append-only, log matching" in caveats(result)


@pytest.mark.slow
def test_applied_commands_confirm_state_machine_safety(tmp_path):
    text = said(raft(tmp_path, "leads", "applies"))
    assert "HOLDS Raft: election safety, state machine safety (" in text
    assert f"not checked, {NO_ENTRIES} " in text


@pytest.mark.slow
def test_properties_that_nobody_asked_for_are_not_said_to_lack_evidence():
    text = said(tracekit.analyze("raft-healthy", check="raft.log-matching"))
    assert "HOLDS Raft: log matching (" in text
    assert "because other checks were chosen: election safety, leader append-only," in text


def test_the_first_screen_says_what_was_not_checked(tab, tmp_path):
    result = raft(tmp_path, "leads", "applies")
    (tmp_path / "run.html").write_text(render_report(result, result.execution))
    tab.open(tmp_path / "run.html", height=720)
    assert tab.text(".uncovered") == f"Not checked, {NO_ENTRIES}."
    assert "Raft: election safety, state machine safety" in tab.text(".checked")
    for selector in (".uncovered", ".checked b"):
        box = tab.page.locator(selector).first.bounding_box()
        assert box["y"] + box["height"] < 720


BANK = {
    "send": "{process} pays {value} to {peer} as {message} => send",
    "receive": "{process} gets {value} from {peer} as {message} => receive",
    "record": "{process} saves {value} => record",
    "channel": "{process} notes {value} from {peer} => in-flight",
}
TRANSFER = (
    "a pays 1 to b as m1\na saves 4\nb saves 5\nb gets 1 from a as m1\n"
    "b notes 1 from a\na notes 0 from b"
)


@pytest.mark.slow
@pytest.mark.parametrize(("verbs", "total", "held", "left_out"), [
    ("send receive record channel", " total=10", "snapshots: the cut, the channels and the total", []),
    ("send receive record channel", "", "snapshots: the cut and the channels", [": the total"]),
    ("send receive record", "", "snapshots: the cut (", ["logged: the channels", ": the total"]),
    ("record channel", " total=10", "HOLDS snapshot totals", [": the cut, the channels"]),
])  # fmt: skip
def test_a_snapshot_says_which_parts_were_checked(verbs, total, held, left_out, tmp_path):
    lines = [BANK[verb] + total * (verb == "record") for verb in verbs.split()]
    text = said(analyze(tmp_path, TRANSFER, *lines))
    assert held in text
    assert text.count("not checked, because") == len(left_out)
    assert all(words in text for words in left_out)
