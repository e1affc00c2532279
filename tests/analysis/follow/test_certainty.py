"""When a violation is printed: as soon as it is certain, and never before."""

from pathlib import Path

import pytest

from tests.analysis.follow.compare import Script, follow
from tests.analysis.follow.logs import END, TABLE, TEXT, as_text, call, header, line, only, rounds
from tracekit.base.statements import Why, has_code
from tracekit.inputs.recognize.choice import ByMapping
from tracekit.results import Verdict

pytestmark = pytest.mark.usefixtures("in_own_folder")
LINEARIZABLE = "consistency.linearizable"


def culprits(screen):
    return [violation.events[-1].event for violation in screen.violations]


def in_rounds(last, step, stale=(), of=None):
    chunks = [rounds(k, min(k + step, last), stale) for k in range(1, last, step)]
    return [only(of, chunk) for chunk in chunks] if of else chunks


@pytest.mark.slow
def test_a_violation_in_the_last_line_is_printed_without_waiting_for_more():
    lines = rounds(1, 3, stale=[2])
    result, screen = follow({"a": Script([lines[:-9], lines[-9:], b""], closes=False)})
    assert (culprits(screen), screen.rounds, result.verdict) == (["c2:3"], [1], Verdict.VIOLATED)


@pytest.mark.slow
def test_a_pending_write_explains_a_read_until_it_fails():
    start = (
        rounds(1, 2) + line("c1", "invoke", 200, f="write", value=2) + call("c2", "read", 2, 210)
    )
    for kind, printed_in in (("ok", []), ("fail", [1])):
        _, screen = follow(
            {"a": Script([start, line("c1", kind, 300, f="write", value=2), b"", END])}
        )
        assert screen.rounds == printed_in


@pytest.mark.slow
@pytest.mark.parametrize(("value", "verdict"), [(1, Verdict.HOLDS), (3, Verdict.VIOLATED)])
def test_a_read_is_not_blamed_while_a_lagging_log_may_have_its_write(value, verdict):
    ahead = call("c1", "write", 1, 100) + call("c1", "write", 2, 200) + call("c1", "read", 1, 400)
    behind = [
        call("c2", "read", 1, 150),
        b"",
        call("c2", "write", value, 300),
        call("c2", "write", 9, 500),
        b"",
    ]
    result, screen = follow({"a": Script([ahead + END]), "b": Script([*behind, END])}, skew=0)
    assert (result.verdict, screen.rounds) == (verdict, [] if verdict else [3])
    assert screen.statuses[1].holding_back == {"b": 4}


@pytest.mark.slow
def test_a_coarse_clock_does_not_order_the_lines_of_two_logs():
    reader = call("c1", "read", 2, 95, 100)
    writer = [call("c2", "write", 1, 90, 100), b"", call("c2", "write", 2, 100)]
    result, screen = follow(
        {"a": Script([call("c1", "write", 0, 10) + reader + END]), "b": Script([*writer, END])},
        skew=0,
    )
    assert result.verdict is Verdict.HOLDS and not screen.violations


@pytest.mark.slow
@pytest.mark.parametrize("horizon", [2, 5000])
def test_a_write_may_come_later_by_the_skew(horizon):
    chunks = [
        chunk
        for k in range(1, 16)
        for chunk in (call("c2", "read", k, 100 * k), call("c1", "write", k, 100 * k + 9))
    ]
    result, screen = follow({"a": Script([*chunks, END])}, horizon, skew=10e-9)
    assert result.verdict is Verdict.HOLDS and not screen.violations


@pytest.mark.slow
def test_the_silent_log_of_a_server_holds_back_no_operations():
    server = b"".join(line("s", time=k) for k in range(60))
    scripts = {
        "clients": Script([rounds(1, 3, stale=[2]), b""], False),
        "server": Script([server], False),
    }
    assert follow(scripts)[1].rounds == [0]


@pytest.mark.slow
def test_a_violation_that_no_other_log_could_explain_is_printed_at_once():
    clock = line("n1", time=50, lamport=5) + line("n1", time=60, lamport=4)
    scripts = {
        "n1": Script([clock, b""], False),
        "n2": Script([line("n2", time=1, lamport=1)], False),
    }
    result, screen = follow(scripts)
    assert (culprits(screen), screen.rounds, result.verdict) == (["n1:1"], [0], Verdict.VIOLATED)


@pytest.mark.slow
def test_a_receive_waits_for_its_send():
    start = header(
        coverage={name: {"start": True, "end": True} for name in "ab"},
        claims=["channel.*", "clock.*"],
    )
    sender = [
        line("a", "send", 10 * k, name="m", message=k, peer="b", lamport=2 * k) for k in range(1, 5)
    ]
    receiver = [
        line("b", "receive", k, name="m", message=k, peer="a", lamport=2 * k + 1)
        for k in range(1, 5)
    ]
    result, screen = follow(
        {"a": Script([start, *sender, END]), "b": Script([start + b"".join(receiver) + END])}
    )
    assert result.verdict is Verdict.HOLDS and not screen.violations


@pytest.mark.slow
def test_a_later_write_explains_a_read_where_real_time_does_not_count():
    chunks = [rounds(1, 3) + call("c2", "read", 7, 400), b"", call("c1", "write", 7, 500) + END]
    result, screen = follow({"a": Script(chunks)}, expect="sequential")
    assert result.verdict is Verdict.HOLDS and not screen.violations


@pytest.mark.slow
def test_a_check_without_windows_prints_a_violation_that_no_new_value_can_explain():
    chunks = [rounds(1, 40), call("c2", "read", 3, 5000), b"", END]
    result, screen = follow({"a": Script(chunks)}, check=("consistency.causal",))
    assert (result.verdict, screen.rounds) == (Verdict.VIOLATED, [1])


@pytest.mark.slow
def test_a_call_that_is_logged_at_its_end_may_still_be_open():
    Path("m.toml").write_text(TABLE)
    rows = [f"c{k % 2},write,{k % 3},{10 * k},{10 * k + 5}\n" for k in range(60)]
    start = "client,f,value,start,end\n" + "".join(rows)
    chunks = [start + "c1,read,7,700,705\n", "", "c0,write,7,690,800\n"]
    result, screen = follow(
        {"a.csv": Script(chunk.encode() for chunk in chunks)}, from_=(ByMapping("m.toml"),)
    )
    assert result.verdict is Verdict.HOLDS and not screen.violations
    chunks[-1] = "c0,write,8,690,800\n"
    result, screen = follow(
        {"a.csv": Script(chunk.encode() for chunk in [*chunks, ""])}, from_=(ByMapping("m.toml"),)
    )
    assert (result.verdict, screen.rounds) == (Verdict.VIOLATED, [2])


@pytest.mark.slow
@pytest.mark.parametrize("is_split", [False, True])
def test_windows_print_each_violation_once(is_split):
    stale = [3, 20, 21, 38, 59]
    names = ("c1", "c2") if is_split else (None,)
    result, screen = follow(
        {str(of): Script([*in_rounds(60, 6, stale, of), END]) for of in names},
        horizon=6,
        skew=0 if is_split else None,
    )
    assert culprits(screen) == [f"c2:{2 * k - 1}" for k in stale] and screen.early >= 4
    assert (
        result[LINEARIZABLE].violations_total == 5
        and result.cuts[0].parts > 3
        and result.cuts[0].largest < 120
    )


@pytest.mark.slow
@pytest.mark.parametrize(("read", "verdict"), [(2, Verdict.HOLDS), (1, Verdict.VIOLATED)])
def test_an_idle_key_is_left_out_of_the_windows_until_it_is_used_again(read, verdict):
    def use(key, f, value, time):  # Only the invocation names the key.
        given = None if f == "read" else value
        return line("c1", "invoke", time, f=f, key=key, value=given) + line(
            "c1", "ok", time + 1, f=f, value=value
        )

    keys = [
        use(key, "write", 1, 10 * key) + use(key, "write", 2, 10 * key + 5) for key in range(100)
    ]
    chunks = [b"".join(keys[k : k + 15]) for k in range(0, 100, 15)]
    last = use("named", "write", 1, 2000) + use(3, "read", read, 2010)
    result, screen = follow({"a": Script([*chunks, last, b"", END])}, horizon=5)
    assert result.verdict is verdict and result.cuts[0].largest < 80
    assert [violation.anomaly for violation in screen.violations] == (
        [] if verdict else ["unwritten-value"]
    )
    assert all(
        "has since been overwritten" in violation.summary
        for violation in (*screen.violations, *result.violations)
    )


@pytest.mark.slow
def test_weaker_models_follow_from_the_windows():
    result, _ = follow({"a": Script([*in_rounds(40, 8), END])}, horizon=6, expect="linearizable")
    assert (
        result.verdict is Verdict.HOLDS and result["consistency.causal"].implied_by == LINEARIZABLE
    )
    assert [cut.checks for cut in result.cuts] == [(LINEARIZABLE,)]


@pytest.mark.slow
def test_a_check_that_exceeds_its_memory_is_reported_as_unknown_at_once():
    queue = [
        call("c1", "enqueue", k, 100 * k) + call("c2", "dequeue", k, 100 * k + 50)
        for k in range(100)
    ]
    chunks = [b"".join(queue[k : k + 25]) for k in range(0, 100, 25)]
    result, screen = follow({"a": Script([*chunks, END])}, horizon=5, room=100_000, model="queue")
    assert has_code(result[LINEARIZABLE].reasons, Why.MEMORY) and result.verdict is Verdict.UNKNOWN
    assert len(screen.notes) == 1 and screen.notes[0].startswith(
        f"{LINEARIZABLE} will be UNKNOWN from here on"
    )
    assert (
        follow({"a": Script([*chunks, END])}, horizon=5, model="queue")[0].verdict is Verdict.HOLDS
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("value", "time", "verdict"), [(299, 40_000, Verdict.HOLDS), (8, 860, Verdict.UNKNOWN)]
)
def test_rows_do_not_wait_for_a_silent_log_for_ever(value, time, verdict):
    silent = Script([call("c3", "write", 0, 10), *[b""] * 6, call("c3", "read", value, time) + END])
    result, screen = follow(
        {"busy": Script([*in_rounds(300, 60), END]), "silent": silent},
        horizon=5,
        room=400_000,
        skew=0,
    )
    assert "too many events are waiting for silent" in screen.notes[0]
    assert result.verdict is verdict and not screen.violations
    assert result.cuts[0].largest < 0.7 * result.trace.events


def test_a_check_that_begins_after_its_rows_were_dropped_is_unknown():
    ticks = [line("n1", time=k) for k in range(90)] + [
        line("n1", time=k, lamport=k) for k in range(90, 99)
    ]
    calls = rounds(1, 9)
    chunks = [b"".join(ticks[:80]), b"".join(ticks[80:]) + calls, END]
    result, _ = follow({"a": Script(chunks)}, horizon=5)
    assert has_code(result["clock.lamport"].reasons, Why.OTHER_PART)
    assert result[LINEARIZABLE].verdict is Verdict.HOLDS  # Its splitter had no rows before.


@pytest.mark.slow
def test_logs_that_come_one_after_the_other_are_never_violated():
    lines = rounds(1, 60)
    result, _ = follow({"a": Script([only("c2", lines), b"", only("c1", lines), END])}, horizon=5)
    assert result.verdict is not Verdict.VIOLATED


@pytest.mark.slow
def test_half_a_line_of_a_log_that_is_being_written_is_not_an_event():
    Path("m.toml").write_text(TEXT)
    text = as_text(rounds(1, 13))
    assert text.endswith(b"ok read 12\n")
    result, screen = follow(
        {"a.log": Script([text[:40], text[40:-2], b""], closes=False)}, from_=(ByMapping("m.toml"),)
    )
    assert result.verdict is Verdict.HOLDS and not screen.violations


@pytest.mark.slow
def test_a_gap_in_an_earlier_window_is_remembered():
    lines = [line("n1", time=k, lamport=k + 1, seq=k) for k in range(100) if k not in (10, 11)]
    result, _ = follow({"a": Script([b"".join(lines[:70]), b"".join(lines[70:]), END])}, horizon=5)
    assert "2 events not recorded (gaps in seq)" in result.rests_on
