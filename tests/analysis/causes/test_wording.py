"""Causes and the picture of leaders depend on codes and numbers, so rewording a sentence does not
change them.
"""

import re
from pathlib import Path

import pytest

import tracekit
from tests.support.examples import recording
from tracekit.analysis.causes import disturbances
from tracekit.checks.leaders import check
from tracekit.checks.leaders.elections import REASON_CODES, REASONS
from tracekit.checks.leaders.reigns import ENDING_CODES, ENDINGS

RESTARTED = """
    c1 invoke f=write key=x value=1 time_ns=1000000 request=a
    r2 store request=a time_ns=2000000
    c1 ok f=write key=x value=1 time_ns=3000000 request=a
    r2 crash time_ns=4000000
    r2 restart time_ns=5000000
    c1 invoke f=read key=x time_ns=10000000 request=b
    r2 lookup request=b time_ns=11000000
    c1 ok f=read key=x time_ns=12000000 request=b replica.server=r2
"""
DEPOSED = """
    n1 raft.become_leader raft.role=leader raft.term=1 time_ns=0
    n2 raft.become_leader raft.role=leader raft.term=2 time_ns=500000
    c1 invoke f=write key=x value=1 time_ns=1000000
    c1 ok f=write key=x value=1 time_ns=3000000
    n1 raft.become_follower raft.role=follower raft.term=2 time_ns={steps_down_ns}
    c1 invoke f=read key=x time_ns=10000000
    c1 ok f=read key=x time_ns=12000000 replica.server=n1
"""


def summary_of(text: str) -> str:
    (violation,) = tracekit.analyze(recording(text), check="consistency.linearizable").violations
    return violation.cause.summary


@pytest.mark.parametrize("word", ["down", "offline"])
def test_the_crash_before_a_restart_is_not_named_again(
    word: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(disturbances.STATES, "crash", word)
    assert summary_of(RESTARTED).endswith("In between, it restarted.")


def test_a_leader_is_deposed_only_until_it_steps_down() -> None:
    deposed = "n1 still acted as the leader in term 1, although n2 had been elected in term 2."
    assert summary_of(DEPOSED.format(steps_down_ns=13_000_000)) == f"n1 served the read. {deposed}"
    assert summary_of(DEPOSED.format(steps_down_ns=9_000_000)) == "n1 served the read."


def test_causes_do_not_read_the_facts_of_leaders(monkeypatch: pytest.MonkeyPatch) -> None:
    text = DEPOSED.format(steps_down_ns=13_000_000)
    before = summary_of(text)
    monkeypatch.setattr(check.Leadership, "leaders", lambda self: iter([{"other": "words"}]))
    assert summary_of(text) == before


def test_codes_do_not_change_with_the_words(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(check, "ENDINGS", tuple(ending.upper() for ending in ENDINGS))
    run = recording(DEPOSED.format(steps_down_ns=9_000_000))
    reigns = tracekit.analyze(run, check="timing.leaders")["timing.leaders"].facts["leaders"]
    assert [(reign["ended"], reign["ended code"]) for reign in reigns] == [
        ("STEPPED DOWN", "stepped-down"),
        ("STILL LEADING", "still-leading"),
    ]


def test_every_ending_and_reason_has_a_code() -> None:
    assert len(set(ENDING_CODES)) == len(ENDINGS)
    assert len(set(REASON_CODES)) == len(REASONS)


def test_the_picture_of_leaders_knows_the_codes_and_reads_no_sentence() -> None:
    script = (Path(tracekit.__file__).parent / "report/html/static/families/leaders.js").read_text(
        "utf-8"
    )
    assert all(f'"{code}"' in script for code in (*ENDING_CODES, "unreachable-peers"))
    assert not re.search(r"\.ended\b|\.reason(\??\.| [!=]==)", script)
