"""Drafts of prose are shown and saved as lines, where that is true and loses no doubt."""

import pytest

import tracekit
from tracekit.analysis.converting.saved_drafts import write_mapping
from tracekit.inputs.find.paths import find_files
from tracekit.inputs.whole import guessed_lines
from tracekit.trace.provenance.accounts import joint_uses

LEADERS = (
    "10:00:01 [Node 1] became leader for term 1\n10:00:02 [Node 2] became leader for term {}\n"
)
LOCKS = "w1 acquired lock a1\nw1 released lock a1\nw2 acquired lock {0}\nw2 released lock {0}\n"
LOGS = {
    "{process} became leader for term {term} => leader": (LEADERS, 2, 1),
    "{process} applied entry {index}: {command...} => apply": (
        "n1 applied entry 1: set x 1\nn2 applied entry 1: set x {}\n", 1, 2,
    ),
    "{process} acquired lock {lock} => grant": (
        "w1 acquired lock a1\n{}w2 released lock a1\n",
        "w1 released lock a1\nw2 acquired lock a1\n", "w2 acquired lock a1\nw1 released lock a1\n",
    ),
    "{process} committed transaction {txn} => committed": (
        "p1 aborted transaction t0\np1 committed transaction t1\np2 {} transaction t1\n", "committed", "aborted",
    ),
    "{process} sent {message} to {peer} clock={lamport} => send": (
        "P1 sent m1 to P2 clock=1\nP2 received m1 from P1 clock={}\n", 2, 1,
    ),
    "{process} get {key} -> {value} ({took}) => read": (
        "10:00:01.000 c1 set x 1 ok (2ms)\n10:00:02.000 c1 set x 2 ok (2ms)\n10:00:03.000 c2 get x -> {} (2ms)\n", 2, 1,
    ),
}  # fmt: skip


@pytest.fixture
def log(tmp_path):
    return tmp_path / "run.log"


def guessed(log):
    return [use.line for use in joint_uses(tracekit.analyze(log).trace.accounts)]


def save(log):
    mapping = log.with_suffix(".toml")
    mapping.write_text(write_mapping(find_files([str(log)]))[0], encoding="utf-8")
    return mapping


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("line", LOGS)
def test_guessed_lines_and_their_table_judge_other_runs_as_a_draft_does(log, line):
    text, right, wrong = LOGS[line]
    log.write_text(text.format(right))
    lines = guessed(log)
    mapping = save(log)
    assert (
        line in lines
        and b"\n[lines]\n" in mapping.read_bytes()
        and b"drafted = true" in mapping.read_bytes()
    )
    for value, code in ((right, 0), (wrong, 1)):
        log.write_text(text.format(value))
        for settings in ({}, {"lines": lines}, {"format": str(mapping)}):
            assert tracekit.analyze(log, **settings).exit_code == code


@pytest.mark.slow
@pytest.mark.parametrize(
    ("clean", "doubtful"),
    [
        (LOCKS.format("a1"), LOCKS.format("a2")),
        (LEADERS.format(2), LEADERS.format(2) + "10:00:03 [Node 3] became leader f\n"),
        (
            LEADERS.format(2),
            LEADERS.format(2) + "10:00:03 [Node 3] became leader for term 3 failed\n",
        ),
    ],
)
def test_a_saved_draft_does_not_pass_where_the_draft_is_unknown(log, clean, doubtful):
    log.write_text(clean)
    mapping = save(log)
    log.write_text(doubtful)
    assert tracekit.analyze(log).exit_code == 3
    assert tracekit.analyze(log, format=str(mapping)).exit_code == 3
    assert tracekit.analyze(log, format=str(save(log))).exit_code == 3


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "wrong",
    [
        "{process} became leader for term {term} => follower",
        "{process} became leader for term {} => leader term=1",
        "became leader for term {term} => leader",
        "{process} became leader for term 1 => leader term=1",
    ],
)
def test_lines_that_give_other_events_are_neither_shown_nor_saved(log, monkeypatch, wrong):
    monkeypatch.setattr(guessed_lines, "translate", lambda *_, **__: [wrong])
    log.write_text(LEADERS.format(2))
    assert not guessed(log) and b"[templates.text]" in save(log).read_bytes()
