"""Whole lines are read, and glued ones only by a template that spells out both parts."""

import pytest

from tests.inputs.read.descriptions.support import HOLDS, UNKNOWN, VIOLATED, analyze, verdict

TICK = "[{process}] ticks to {lamport} => event"
CHATTER = "[net] forwards a packet"


def ticks(glued, time=""):
    """Returns a log in which something is glued to the second tick."""
    lines = [
        "[a] ticks to 1",
        CHATTER,
        f"[a] ticks to 2{glued}",
        "[b] ticks to 1",
        CHATTER,
        "[a] ticks to 9",
    ]
    return " / ".join(time + line for line in lines)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("time", "row"),
    [("10:00:01 ", ", by tom today"), ("", ", by tom today"), ("10:00:01 ", "[x] by tom")],
)
@pytest.mark.parametrize("rows", [1, 20])
def test_a_further_row_of_a_message_is_not_how_lines_start(time, row, rows):
    log = ticks(f" (seen{row})", time) + f" / {time}memo: text" + f" / {row}" * rows
    assert verdict(log, TICK) == HOLDS
    assert verdict(log.replace("to 2", "to 20"), TICK) == VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize("glued", [f"10:00:01 {CHATTER}", "7 jobs are waiting"])
def test_a_line_that_runs_into_a_value_is_noticed_in_a_timed_log(glued):
    code, output = analyze(ticks(glued, "10:00:01 ") + " / 3 jobs are waiting", TICK)
    assert code == UNKNOWN
    assert "garbled" in output


@pytest.mark.slow
@pytest.mark.parametrize(
    ("time", "glued", "rest"),
    [
        ("", CHATTER, CHATTER),
        ("", CHATTER * 2, CHATTER * 2),
        ("10:00:01 ", f" ok10:00:01 {CHATTER}", f" ok10:00:01 {CHATTER}"),
        ("10:00:01 ", f" ok10:00:01 {CHATTER}", f" ok{{}} {CHATTER}"),
    ],
)
def test_a_glued_line_is_read_by_its_own_template(time, glued, rest):
    own = TICK.replace(" =>", f"{rest} =>")
    log = ticks(glued, time)
    assert verdict(log, TICK) == UNKNOWN
    assert verdict(log, own, TICK) == HOLDS
    assert verdict(log.replace("to 2", "to 20"), own, TICK) == VIOLATED


@pytest.mark.slow
def test_one_template_reads_two_glued_events():
    both = (
        "[{process}] ticks to {lamport}[{p}] ticks to {n} => event; event process={p} lamport={n}"
    )
    assert verdict(ticks("[a] ticks to 3"), both, TICK) == HOLDS
    assert verdict(ticks("[a] ticks to 1"), both, TICK) == VIOLATED


@pytest.mark.slow
def test_a_template_excuses_no_seam_beyond_its_own_text():
    own = TICK.replace(" =>", f"{CHATTER} =>")
    assert verdict(ticks(CHATTER * 2), own, TICK) == UNKNOWN
