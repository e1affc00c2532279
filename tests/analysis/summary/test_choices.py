"""Which lines the summary shows."""

import pytest

from tests.analysis.summary.support import WORK, stamp, summarize, texts
from tracekit.analysis.summary.layout import lay_out
from tracekit.analysis.summary.model import Part

THINGS = ["belt", "door", "lamp", "pump", "roof", "gate", "lift", "tank", "horn", "hose", "mill"]
ERRORS = [f"ERROR {thing} is off, so no {thing}s and no {thing}ing" for thing in THINGS]
FAILED = "--- FAIL: TestAgree (2.00s)"
PACKAGE = ["exit status 1", "FAIL\tkv\t2.1s"]


def shown(*logs):
    return " ".join(" ".join(lay_out(summarize(*logs), 100)).split())


def test_the_first_error_of_a_cascade_is_shown_beside_the_last():
    noise = [*WORK, "ERROR cannot write metrics"] * 50
    text = shown(stamp([*noise, "ERROR disk is full", *ERRORS * 3]))
    assert "disk is full" in text
    assert ERRORS[-1] in text


@pytest.mark.parametrize("signal", ["INFO received signal: interrupt", "INFO Caught SIGTERM"])
def test_a_shutdown_hides_neither_a_loop_nor_an_error(signal):
    lines = stamp([*WORK * 100, "ERROR disk is full", *["DEBUG waiting for share 4"] * 150])
    summary = summarize([*lines, *stamp([signal, *ERRORS * 25], len(lines), step=0)])
    assert texts(summary, Part.REPEATED)[0] == "DEBUG waiting for share 4"
    assert texts(summary, Part.ERRORS)[0] == "ERROR disk is full"


def test_words_of_failure_that_are_denied_or_in_names_are_no_errors():
    lines = ["sent err=<nil>", 'got {"error":null}', "0 errors", "failure_detector is on"]
    assert texts(summarize([*lines, "dial failed"]), Part.ERRORS) == ["dial failed"]


def test_the_telling_line_of_a_long_report_comes_before_its_other_lines():
    report = ["crash:", "exception: no such key", *(f"{thing} {thing}s: 1" for thing in THINGS)]
    assert "no such key" in shown([f"09:00:00.123 [error] {line}" for line in report])


def test_a_long_line_keeps_its_start_and_its_end():
    text = shown([f"ERROR cannot send {'with this and that ' * 99}because the disk is full"])
    assert "ERROR cannot send" in text
    assert "because the disk is full" in text


def test_logs_share_a_last_line_only_if_they_end_together():
    summary = summarize(stamp(WORK), stamp(WORK * 30), stamp(WORK * 30))
    last = {one.source: one.others for one in summary.parts[Part.LAST]}
    assert last == {"n1.log:2": (), "n2.log:60": ("n3.log",)}


def test_a_time_before_the_last_day_has_its_date():
    text = shown(["2031-05-05 23:00:00 ERROR disk is full", *stamp(["ERROR disk is full"])])
    assert "2 × May 5 23:00:00 to May 6 09:00:00" in text


def test_a_log_whose_newest_line_comes_first_ends_at_its_top():
    last = summarize(stamp([*WORK * 30, "INFO goodbye"])[::-1]).parts[Part.LAST][0]
    assert (last.text, last.source) == ("INFO goodbye", "n1.log:1")


def test_a_line_without_a_time_gets_that_of_its_wrapper():
    lines = [f"May  6 09:00:0{second} host shop[4711]: dial failed" for second in range(3)]
    assert "3 × 09:00:00 to 09:00:02 dial failed" in shown(lines)


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(
    "ending",
    [
        [FAILED, "    a.go:3: so far so good", "    a.go:9: no agreement", "FAIL", *PACKAGE],
        ["=== RUN   TestAgree", "    a.go:9: no agreement", *WORK * 9, FAILED, "FAIL", *PACKAGE],
        ["a.go:9: no agreement", *PACKAGE],
        ["a.go:9: no agreement", PACKAGE[1]],
        [FAILED, "    a.go:9: no agreement", *WORK * 400, "--- PASS: TestOther (1.00s)", "PASS"],
    ],
)
def test_a_failed_test_is_quoted_with_its_reason(ending):
    quoted = texts(summarize([*WORK, *ending]), Part.TEST)
    assert "a.go:9: no agreement" in quoted
    assert len(quoted) == 2


@pytest.mark.slow
def test_only_a_final_pass_leaves_the_summary_out():
    assert not summarize([*ERRORS, "PASS", *WORK, "ok  \tkv\t2.1s"])
    assert not summarize(ERRORS, ["PASS"])
    assert summarize([*ERRORS, "--- PASS: TestAgree (1.00s)", *WORK])
    assert summarize(["=== RUN   TestAgree", *WORK], ["PASS"])
    assert summarize(["PASS", "panic: boom"])


def goroutines(*groups):
    lines = []
    for number, state, frames in groups:
        for _ in range(number):
            lines.append(f"goroutine {len(lines)} [{state}]:")
            lines += [line for frame in frames for line in ("kv.f(0x1)", f"\t{frame} +0x1")]
            lines += ["created by kv.start", "\t/kv/start.go:1 +0x1"]
    return lines


def test_the_rarest_blocked_group_comes_first_and_receivers_are_left_out():
    lock = "/go/src/sync/mutex.go:9"
    dump = goroutines(
        (30, "sync.Mutex.Lock", [lock, "/kv/put.go:7"]),
        (1, "chan receive", ["/kv/idle.go:2"]),
        (2, "chan send", ["/kv/apply.go:4"]),
        (1, "semacquire", [lock, "/kv/put.go:30"]),
    )
    blocked = summarize(["panic: test timed out after 9s", *dump]).parts[Part.BLOCKED]
    assert [(one.count, one.text) for one in blocked] == [
        (1, "/kv/put.go:30 (waits for a lock)"),
        (2, "/kv/apply.go:4 (waits for a send)"),
        (30, "/kv/put.go:7 (waits for a lock)"),
    ]


def test_receivers_are_shown_if_all_goroutines_are_asleep():
    dump = goroutines((1, "chan receive", ["/kv/main.go:2"]))
    summary = summarize(["fatal error: all goroutines are asleep - deadlock!", *dump])
    assert texts(summary, Part.BLOCKED) == ["/kv/main.go:2 (chan receive)"]


def test_a_panic_gets_two_frames_of_its_own_goroutine():
    frames = ["/go/src/runtime/panic.go:8", "/kv/log.go:1", "/kv/vote.go:2", "/kv/rpc.go:3"]
    summary = summarize(["panic: boom", *goroutines((1, "running", frames))])
    assert texts(summary, Part.PANIC) == ["panic: boom", "/kv/log.go:1", "/kv/vote.go:2"]
    summary = summarize(["panic: boom", *goroutines((2, "running", frames[:2]))])
    assert texts(summary, Part.PANIC) == ["panic: boom", "/kv/log.go:1"]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("message", ["KeyError: 4", "queue.Empty", "db.errors.Gone: for good"])
def test_a_traceback_is_quoted_by_its_last_line(message):
    stack = ["Traceback (most recent call last):", '  File "kv.py", line 3, in run', "    f()"]
    summary = summarize([*WORK, *stack, message])
    assert texts(summary, Part.PANIC) == [message, 'File "kv.py", line 3, in run']
    assert Part.PANIC not in summarize([*WORK, *stack, "KeyboardInterrupt"]).parts


def test_a_long_line_loses_its_ids_before_its_words():
    ids = " ".join(["0123abcd-0123-4567-89ab-0123456789ab"] * 9)
    assert "is out of memory" in shown([f"ERROR {ids} is out of memory {ids}"])


def test_a_fatal_message_of_several_lines_is_quoted_from_its_start():
    summary = summarize([*stamp([*WORK, "wrong value, wanted:"]), "1", "got", "2", *PACKAGE])
    assert texts(summary, Part.TEST)[:4] == ["wrong value, wanted:", "1", "got", "2"]


def test_a_time_long_before_the_end_has_its_year():
    text = shown(["2030-06-01 23:00:00 ERROR disk is full", *stamp(["ERROR disk is full"])])
    assert "2 × 2030-06-01 23:00:00 to 2031-05-06 09:00:00" in text


def test_one_log_does_not_crowd_out_the_repeated_warning_of_another():
    warnings = [error.replace("ERROR", "WARN") for error in ERRORS[:8]]
    follower = [*["INFO waits"] * 3, "WARN the terms differ", *["INFO waits"] * 4]
    assert "the terms differ" in shown(stamp(warnings * 30), stamp(follower * 30))
