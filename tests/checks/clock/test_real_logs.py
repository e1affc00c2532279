"""Clocks as real programs log them.

Each allowance comes with the nearest bug, which must still be caught.
"""

import json
import re

import pytest

import tracekit
from tests.analysis.parts.compare import compare, outcomes
from tests.support.examples import recording
from tracekit.execution import Execution, Options
from tracekit.inputs.whole.one_file import read_trace
from tracekit.registry import checks

BOTH = ["clock.lamport", "clock.vector"]


def stamped(*lines, names="abc"):
    """Adds right timestamps.

    A line that ends in ``!`` keeps its clock, and one that ends in ``^`` resets it first.
    """
    now = {name: [0] * (len(names) + 1) for name in names}
    sent = {}
    out = []
    for line in lines:
        name, kind = line.split()[:2]
        message = line.partition("message=")[2].partition(" ")[0]
        own = [0] * (len(names) + 1) if line.endswith("^") else now[name]
        clock = list(map(max, own, sent[message] if kind == "receive" else own, strict=True))
        for component in () if line.endswith("!") else (names.index(name), -1):
            clock[component] += 1
        now[name] = clock
        sent |= {message: clock} if kind == "send" else {}
        hybrid = f"hlc.physical_ns=5 hlc.logical={clock[-1]}"
        out.append(
            f"{line.rstrip('!^')} lamport={clock[-1]} vclock={json.dumps(clock[:-1])} {hybrid}"
        )
    return out


def trace(lines):
    return recording(
        "\n".join(f"{line} index={index}" for index, line in enumerate(lines))
    ).declaring(True, None)


def result(check, lines):
    return checks()[check].run(Execution(trace(lines)), Options())


def verdict(check, lines):
    return str(result(check, lines).verdict)


def work(names="abc", times=4):
    return [f"{name} internal work" for _ in range(times) for name in names]


def ring(first, names="abc"):
    """Each process sends a message to the next."""
    lines = []
    for number, (sender, receiver) in enumerate(
        zip(names, names[1:] + names[0], strict=True), first
    ):
        lines.append(f"{sender} send m message={number} peer={receiver}")
        lines.append(f"{receiver} receive m message={number} peer={sender}")
    return lines


BUSY = [*work(), *ring(1), *ring(4), *ring(7)]


def assert_parts_agree(lines):
    """However a run is split, its clocks have the whole run's verdict or are UNKNOWN."""
    for rows in (3, 5, 11):
        pairs = compare(trace(lines), rows, 0, check=tuple(BOTH))
        assert set(BOTH) <= {pair.check for pair in pairs}
        outcomes(pairs)


# Multicasts

MULTICASTS = {
    "another addressee": ("a send news message=21 peer=c !", "holds"),
    "the same addressee": ("a send news message=21 peer=b !", "violated"),
    "another name": ("a send reply message=21 peer=c !", "violated"),
    "no addressee but another id": ("a send news message=21 !", "violated"),
    "no addressee": ("a send news message=20 !", "unknown"),
}


def multicast(*further):
    return stamped(*BUSY, "a send news message=20 peer=b", *further, *work())


@pytest.mark.sweep(quick=8)
@pytest.mark.parametrize("check", [*BOTH, "clock.hybrid"])
@pytest.mark.parametrize(("second", "expected"), MULTICASTS.values(), ids=MULTICASTS)
def test_only_the_sends_of_a_multicast_may_share_a_tick(check, second, expected):
    assert verdict(check, multicast(second)) == expected


@pytest.mark.parametrize("check", BOTH)
def test_a_second_multicast_must_tick(check):
    again = ["a send news message=21 peer=c !", "a send news message=22 peer=b !"]
    assert result(check, multicast(*again)).violations_total == 1


# Logs without message ids


@pytest.mark.parametrize(
    ("physical", "logical", "complete", "exit_code"),
    [
        (1000, 2, False, 0),
        (1001, 0, True, 0),
        (990, 5, False, 3),
        (990, 5, True, 1),
        (1000, 0, True, 1),
    ],
)
def test_a_hybrid_clock_must_merge_although_messages_have_no_ids(
    physical, logical, complete, exit_code
):
    run = recording(f"""
        a internal hlc.physical_ns=1000 hlc.logical=0
        a send peer=b hlc.physical_ns=1000 hlc.logical=1
        b receive peer=a hlc.physical_ns={physical} hlc.logical={logical}
    """)
    assert tracekit.analyze(run, complete=complete).exit_code == exit_code


# Lines that only print the clock

STARTING = [f"{name} internal {step} !" for name in "abc" for step in ("starting", "listening")]
UNNAMED = [f"{name} internal !" for name in "aabbcc"]
STOPPING = [f"{name} internal stopping !" for name in "abc"]


@pytest.mark.parametrize("check", BOTH)
def test_lines_at_start_up_and_shutdown_need_not_tick(check):
    assert verdict(check, stamped(*STARTING, *BUSY, *STOPPING)) == "holds"
    assert verdict(check, stamped(*UNNAMED, *BUSY)) == "holds"


def test_a_printed_vector_must_not_forget_other_processes():
    *lines, last = stamped(*BUSY, *STOPPING)
    forgetful = re.sub(r"vclock=\[\d+", "vclock=[0", last)
    assert verdict("clock.vector", [*lines, forgetful]) == "violated"


@pytest.mark.parametrize("check", BOTH)
@pytest.mark.parametrize(
    "lines",
    [[*BUSY, "a internal flush !", *work()], [*BUSY, "a internal work !"]],
    ids=["mid-run", "ticks elsewhere"],
)
def test_other_lines_must_tick(check, lines):
    assert verdict(check, stamped(*STARTING, *lines, *STOPPING)) == "violated"


@pytest.mark.parametrize("check", BOTH)
@pytest.mark.parametrize(
    ("late_by", "expected"), [(1, "holds"), (2, "holds"), (3, "violated"), (12, "violated")]
)
def test_a_shutdown_line_may_show_an_old_clock_only_after_a_short_race(check, late_by, expected):
    lines = stamped(*BUSY, *work(times=12), "a internal stopping !", *work("a", late_by))
    lines.append(lines.pop(-1 - late_by))
    assert verdict(check, lines) == expected


@pytest.mark.parametrize("check", BOTH)
def test_a_clock_that_is_reset_at_its_last_line_is_a_violation(check):
    assert verdict(check, stamped(*BUSY, "a internal recovered ^")) == "violated"


@pytest.mark.parametrize("check", BOTH)
def test_each_run_may_have_its_own_start_up_and_shutdown(check):
    first = stamped(*STARTING, *BUSY, *STOPPING)
    second = stamped(*STARTING, *work(), *ring(11), *STOPPING)
    assert verdict(check, first + second) == "holds"


# Several runs in one log


def second_run(names="abc"):
    return [*(f"{name} internal work ^" for name in names), *ring(11), *ring(14)]


@pytest.mark.parametrize("check", BOTH)
def test_runs_are_checked_separately_if_every_process_starts_again(check):
    both_runs = result(check, stamped(*BUSY, *second_run()))
    assert str(both_runs.verdict) == "holds"
    assert both_runs.examined == {"events": len(BUSY) + len(second_run())}
    assert any("2 runs, checked separately" in sentence for sentence in both_runs.rests_on)


@pytest.mark.parametrize("check", BOTH)
def test_a_process_may_leave_out_the_first_event_of_a_new_run(check):
    lines = stamped(*BUSY, *second_run())
    del lines[len(BUSY)]
    assert not checks()[check].run(Execution(recording("\n".join(lines))), Options()).violations


NO_NEW_RUN = {
    "one process goes on": [*BUSY, *second_run("ab")],
    "a crash is recorded": [*BUSY, "a crash", *second_run()],
    "the runs overlap": [*BUSY, "a internal work ^", *work("bc"), *second_run("bc")],
    "a message crosses": [
        *BUSY,
        "a send m message=30 peer=b",
        *second_run(),
        "b receive m message=30 peer=a",
    ],
    "the second run has a bug": [*BUSY, *second_run(), *work(), "a internal work !", *work()],
    "the first run has a bug": [*BUSY, "a internal work !", *work(), *second_run()],
}


@pytest.mark.sweep(quick=7)
@pytest.mark.parametrize("check", BOTH)
@pytest.mark.parametrize("lines", NO_NEW_RUN.values(), ids=NO_NEW_RUN)
def test_a_new_run_excuses_nothing_else(check, lines):
    assert verdict(check, stamped(*lines)) == "violated"


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize(
    "lines",
    [
        *(multicast(second) for second, _ in MULTICASTS.values()),
        multicast("a send news message=21 peer=c !", *work("b"), "a send news message=22 peer=b !"),
        stamped(*STARTING, *BUSY, *STOPPING),
        stamped(*UNNAMED, *BUSY),
        stamped(*STARTING, *BUSY, "a internal flush !", *work(), *STOPPING),
        stamped(*BUSY, "a internal work !"),
        stamped(*BUSY, *second_run()),
        *(stamped(*lines) for lines in NO_NEW_RUN.values()),
    ],
)
def test_split_runs_agree(lines):
    assert_parts_agree(lines)


# Lines that threads have swapped


def write_log(tmp_path, own_components, **more):
    """Writes a log in which b receives a's only message at its third tick."""
    events = [{"process": "a", "kind": "send", "message": 1, "peer": "b", "vclock": {"a": 1}}]
    for line, own in enumerate(own_components):
        kind = {"kind": "receive", "message": 1, "peer": "a"} if own == 3 else {"kind": "internal"}
        numbered = {name: line + first for name, first in more.items()}
        events.append(
            {"process": "b", **kind, "vclock": {"a": int(own >= 3), "b": own}, **numbered}
        )
    events[0] |= dict.fromkeys(more, 0)
    path = tmp_path / "run.jsonl"
    path.write_text("".join(json.dumps(event) + "\n" for event in events))
    return path


def test_vector_clocks_outrank_the_order_of_lines(tmp_path):
    path = write_log(tmp_path, [1, 3, 2, 4, 5])
    assert tracekit.analyze(path).exit_code == 0
    assert any(
        "2 lines put in the order of their vector clocks" in one
        for one in read_trace(path).inferred
    )


@pytest.mark.parametrize("numbered", [{"seq": 0}, {"index": 1}])
def test_a_recorded_order_outranks_vector_clocks(tmp_path, numbered):
    assert tracekit.analyze(write_log(tmp_path, [1, 3, 2, 4, 5], **numbered)).exit_code == 1


@pytest.mark.parametrize(
    "own_components", [[1, 2, 3, 40, 5, 6], [1, 2, 3, 4, 2, 6], [1, 2, 3, 4, 1, 2]]
)
def test_a_wrong_own_component_is_not_sorted_away(tmp_path, own_components):
    assert tracekit.analyze(write_log(tmp_path, own_components)).exit_code == 1


def test_lines_stay_in_their_order_unless_sorting_makes_every_vector_right(tmp_path):
    path = write_log(tmp_path, [1, 3, 2, 4, 5])
    path.write_text(path.read_text().replace('{"a": 1, "b": 5}', '{"a": 0, "b": 5}'))
    assert tracekit.analyze(path).exit_code == 1
    assert not any("vector clocks" in sentence for sentence in read_trace(path).inferred)
