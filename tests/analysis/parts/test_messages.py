"""Channels, logical clocks and snapshots in windows.

Most cases are runs in which forgetting could hide something.
"""

import json

import numpy as np
import pytest

from benchmarks.recordings import record
from tests.analysis.parts.compare import compare, in_parts, outcomes, random_rows
from tests.analysis.parts.verdicts import both, really_split, verdicts, written
from tests.checks.snapshot import executions
from tracekit.analysis.parts.splitters import messages
from tracekit.analysis.parts.traffic import NEW_IDS
from tracekit.inputs.whole.one_file import read_trace
from tracekit.protocols import Simulation, protocols
from tracekit.results import Verdict

RELIABLE = 'run channels={"reliable":true} quiescent=true'
FIFO = 'run channels={"fifo":true}'


def message(number, sender="a", receiver="b"):
    return [
        f"{sender} send m message={number} peer={receiver}",
        f"{receiver} receive m message={number} peer={sender}",
    ]


def chatter(first, count=20):
    """Messages between two other processes, during which earlier ones are forgotten."""
    return [line for number in range(first, first + count) for line in message(number, "x", "y")]


def stamped(lines, still=lambda number, line: False):
    """Adds right Lamport and vector timestamps. still: whether an event keeps its process's
    clock.
    """
    names = list(dict.fromkeys(line.split()[0] for line in lines))
    now = {name: [0] * (len(names) + 1) for name in names}
    sent = {}
    out = []
    for number, line in enumerate(lines):
        name, kind = line.split()[:2]
        id = line.partition("message=")[2].partition(" ")[0]
        clock = list(map(max, now[name], sent[id] if kind == "receive" else now[name], strict=True))
        for component in () if still(number, line) else (names.index(name), -1):
            clock[component] += 1
        now[name] = clock
        sent |= {id: clock} if kind == "send" else {}
        out.append(f"{line} lamport={clock[-1]} vclock={json.dumps(clock[:-1])}")
    return out


# Channels


@pytest.mark.slow
def test_a_cycle_of_messages_is_never_a_pass():
    first = ["a receive m message=1 peer=b", "a send m message=2 peer=b"]
    second = ["b receive m message=2 peer=a", "b send m message=1 peer=a"]
    assert (
        verdicts(written([*first, *second, *chatter(10)]), "channel.delivery", 2, 50)
        == "violated, violated"
    )
    apart = written([*first, *chatter(10), *second])
    assert {verdicts(apart, "channel.delivery", rows) for rows in (1, 2, 3, 4)} - {
        "violated, violated"
    } == {"violated, unknown"}


@pytest.mark.slow
def test_a_message_that_was_never_sent_is_found_by_its_id():
    lines = [*message(1), *chatter(10), "b receive m message=2 peer=a", *chatter(50)]
    assert (
        verdicts(written(lines, complete=True), "channel.delivery", 6, cut="by message")
        == "violated, violated"
    )


@pytest.mark.slow
def test_a_duplicate_beyond_the_horizon_is_found_by_its_id_or_is_unknown():
    lines = [*message(1), *chatter(10), message(1)[1]]
    assert (
        verdicts(written([RELIABLE, *lines]), "channel.delivery", 6, cut="by message")
        == "violated, violated"
    )
    assert verdicts(written(lines), "channel.delivery", 6) == "holds, unknown"
    assert verdicts(written(lines), "channel.delivery", 6, horizon=50) == "holds, holds"


@pytest.mark.slow
@pytest.mark.parametrize("id", ["1", "first"])
def test_an_id_that_is_reused_in_a_later_window_is_never_a_pass(id):
    between = [
        line.replace("message=", "message=m" if id == "first" else "message=")
        for line in chatter(10)
    ]
    again = written([RELIABLE, *message(id), *between, *message(id)])
    assert verdicts(again, "channel.delivery", 6) == "violated, violated"
    by_another = written([*message(id), *between, *message(id, sender="c")])
    assert verdicts(by_another, "channel.delivery", 6) == "unknown, unknown"
    assert verdicts(by_another, "channel.delivery", 6, horizon=50) == "unknown, unknown"


@pytest.mark.slow
def test_ids_that_do_not_grow_are_compared_in_a_pass_of_their_own():
    pair = both(
        written([line for number in range(40, 0, -1) for line in message(number)]),
        "channel.delivery",
        6,
    )
    assert pair.merged.verdict is Verdict.HOLDS
    assert NEW_IDS not in pair.merged.rests_on
    assert pair.merged.examined == pair.whole.examined == {"sent": 40, "received": 40}


@pytest.mark.slow
def test_a_lost_message_is_a_violation_only_on_a_reliable_quiescent_channel(monkeypatch):
    monkeypatch.setattr(messages, "MIN_IN_FLIGHT", 1)
    lost = [*message(0), message(1)[0], message(2)[0], *chatter(10)]
    pair = both(written([RELIABLE, *lost], complete=True), "channel.delivery", 6, cut="by time")
    assert pair.merged.violations_total == pair.whole.violations_total == 2
    assert (
        verdicts(written([RELIABLE.replace("quiescent=true", ""), *lost]), "channel.delivery", 6)
        == "unknown, unknown"
    )
    assert verdicts(written(lost), "channel.delivery", 6) == "holds, holds"
    assert verdicts(written([*lost, message(1)[1]]), "channel.delivery", 6) == "holds, unknown"


@pytest.mark.slow
def test_a_receive_that_is_listed_long_before_its_send_is_not_a_loss():
    lines = [RELIABLE, *message(0), message(1)[1], *chatter(10), message(1)[0]]
    assert verdicts(written(lines, complete=True), "channel.delivery", 6) == "holds, unknown"


@pytest.mark.slow
def test_a_message_is_overtaken_by_one_that_arrived_long_ago():
    first, late = message(1)
    second = message(2)
    assert (
        verdicts(written([FIFO, first, *second, *chatter(10), late]), "channel.fifo", 6)
        == "violated, violated"
    )
    resent = written([FIFO, first, *second, late, *chatter(10), first])
    assert verdicts(resent, "channel.fifo", 6) == "holds, unknown"


@pytest.mark.slow
def test_a_vector_clock_shows_that_a_send_may_be_unrecorded():
    lines = [
        f"{message(1)[0]} vclock=[5,0]",
        f"{message(1)[1]} vclock=[5,1]",
        "b receive m message=2 peer=a",
    ]
    assert (
        verdicts(written([*lines, *chatter(10)], complete=True), "channel.delivery", 6)
        == "unknown, unknown"
    )


# Logical clocks


@pytest.mark.slow
@pytest.mark.parametrize("check", ["clock.lamport", "clock.vector"])
def test_a_wrong_clock_on_a_late_receive_is_violated_or_unknown(check, monkeypatch):
    lines = stamped(
        ["a internal", "a internal", message(1)[0], "b internal", *chatter(10), message(1)[1]]
    )
    assert verdicts(written(lines), check, 7) == "holds, holds"
    lines[-1] = f"{message(1)[1]} lamport=2 vclock=[0,2,0,0]"
    assert verdicts(written(lines, complete=True), check, 7) == "violated, violated"
    monkeypatch.setattr(messages, "in_flight", lambda window: window.recent)
    monkeypatch.setattr(
        "tracekit.analysis.parts.splitters.logical_clocks.in_flight", messages.in_flight
    )
    lines.insert(3, "a internal lamport=4 vclock=[4,0,0,0]")
    assert verdicts(written(lines, complete=True), check, 7) == "violated, unknown"


@pytest.mark.slow
def test_a_late_copy_of_a_message_that_was_sent_again_is_no_false_alarm():
    lines = stamped([*message(1), *["a internal"] * 9, *chatter(10), message(1)[0]])
    late = f"{message(1)[1]} lamport=3 vclock=[1,2,0,0]"
    assert verdicts(written([*lines, late]), "clock.lamport", 7) == "holds, unknown"


def test_a_vector_that_knows_too_much_before_the_first_message_is_violated():
    lines = [
        "a internal vclock=[1,0]",
        "b internal vclock=[0,1]",
        "a internal vclock=[2,1]",
        "a internal vclock=[3,1]",
    ]
    lines += [f"{message(1)[0]} vclock=[4,1]", f"{message(1)[1]} vclock=[4,2]"]
    assert verdicts(written(lines, complete=True), "clock.vector", 3) == "violated, violated"


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("check", ["clock.lamport", "clock.vector"])
@pytest.mark.parametrize(
    ("still", "expected"),
    [
        (range(120), "holds, holds"),
        (range(60, 120), "unknown, unknown"),
        (range(95, 120), "violated, unknown"),
        (range(70, 71), "violated, violated"),
        ([10, *range(30, 120)], ", unknown"),
    ],
)
def test_which_events_tick_must_not_change_between_windows(check, still, expected):
    lines = [
        line
        for number in range(10)
        for line in (message(number)[0], *["a internal"] * 10, message(number)[1])
    ]
    trace = written(
        stamped(lines, lambda number, line: number in still and "internal" in line), complete=True
    )
    assert verdicts(trace, check, 24).endswith(expected)


def test_zeros_that_may_be_absent_timestamps_are_unknown_in_windows():
    lines = stamped([*message(1), *["a internal"] * 30])
    absent = [
        "a internal lamport=0" if number % 8 == 7 else line for number, line in enumerate(lines)
    ]
    assert (
        verdicts(written([line.partition(" vclock")[0] for line in absent]), "clock.lamport", 9)
        == "holds, unknown"
    )
    reset = [
        *(line.partition(" vclock")[0] for line in lines),
        *(f"a internal lamport={k}" for k in range(4)),
    ]
    assert verdicts(written(reset), "clock.lamport", 9) == "violated, violated"


def test_a_gap_at_the_edge_of_a_window_does_not_change_the_verdict():
    trace = written(stamped([*message(1), *["a internal"] * 18]), complete=True)
    assert verdicts(trace, "clock.lamport", 10) == "holds, holds"
    assert verdicts(trace.select(np.arange(20) != 10), "clock.lamport", 10) == "violated, violated"


def hybrid(wrong=-1):
    lines = [line for number in range(40) for line in message(number, *("ab", "ba")[number % 2])]
    return written(
        f"{line} time_ns={7 + 10 * k} hlc.physical_ns={7 + 10 * k + 3 * (k == wrong)} hlc.logical=0"
        for k, line in enumerate(lines)
    ).declaring(True, None)


@pytest.mark.slow
@pytest.mark.parametrize("rows", [3, 7, 20])
def test_a_hybrid_clock_ahead_of_its_reading_never_passes_in_windows(rows):
    assert verdicts(hybrid(), "clock.hybrid", 20) == "holds, holds"
    assert verdicts(hybrid(wrong=50), "clock.hybrid", rows) in (
        "violated, violated",
        "violated, unknown",
    )
    assert verdicts(hybrid(wrong=50), "clock.hybrid", 20, horizon=50) == "violated, violated"


@pytest.mark.slow
def test_the_benchmark_gets_the_same_results_in_windows(tmp_path):
    checks = ("clock.*", "channel.delivery")
    healthy = in_parts(
        read_trace(record("clocks-large.parquet", tmp_path, 0.001)), 20_000, 1000, check=checks
    )
    assert healthy.verdict is Verdict.HOLDS
    assert all(cut.parts == 5 and cut.largest < 23_000 for cut in healthy.cuts)
    broken = read_trace(record("clocks-large-broken.parquet", tmp_path, 0.001))
    pair = both(broken, "clock.vector", 20_000, 1000)
    assert (
        [v.summary for v in pair.merged.violations]
        == [v.summary for v in pair.whole.violations]
        != []
    )
    assert pair.merged.violations_total == 1


@pytest.mark.slow
def test_lost_and_duplicated_messages_do_not_pile_up(monkeypatch):
    monkeypatch.setattr(messages, "MIN_IN_FLIGHT", 100)
    lines = [line for k in range(3000) for line in (*message(k), message(k)[1])[: (1, 3, 2)[k % 3]]]
    result = in_parts(written(stamped(lines)), 500, 20, check=("clock.*", "channel.delivery"))
    assert result.verdict is Verdict.HOLDS
    assert max(cut.largest for cut in result.cuts) < 700


# Snapshots


@pytest.mark.slow
@pytest.mark.parametrize("name", ["chandy-lamport", "lai-yang"])
def test_windows_examine_every_snapshot_of_a_long_run(name):
    protocol = protocols()[name]
    trace = protocol.simulate(Simulation(3, 1, protocol.networks[0], operations=400), None)
    for rows, horizon in ((len(trace) // 23, 0), (len(trace) // 7, 50)):
        pair = both(trace, f"snapshot.{name}", rows, horizon)
        assert pair.merged.verdict is Verdict.HOLDS
        assert pair.merged.examined["snapshots"] == pair.whole.examined["snapshots"] > 5


def snapshot(id):
    return [
        f"a snapshot.record snapshot.id={id}",
        f"a send snapshot.marker snapshot.id={id} message={100 + id} peer=b",
        f"b receive snapshot.marker snapshot.id={id} message={100 + id} peer=a",
        f"b snapshot.record snapshot.id={id}",
        f"b snapshot.channel_state snapshot.id={id} snapshot.channel_from=a snapshot.messages=[]",
    ]


INIT = ['a snapshot.init snapshot.outgoing=["b"]', "b snapshot.init"]
SNAPSHOTS = [*INIT, *(line for id in (1, 2, 3, 4) for line in (*snapshot(id), *message(id)))]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("more", "expected"),
    [
        ([], "holds, holds"),
        (["a snapshot.record snapshot.id=1"], "violated, unknown"),
        (["a snapshot.record snapshot.id=4"], "violated, violated"),
        (message(9, "b", "a"), "unknown, unknown"),
    ],
)
def test_late_events_about_finished_snapshots_get_no_wrong_verdict(more, expected):
    assert verdicts(written([*SNAPSHOTS, *more]), "snapshot.chandy-lamport", 4) == expected


@pytest.mark.slow
def test_finished_snapshots_are_forgotten():
    lines = [*INIT, *(line for id in range(1, 60) for line in (*snapshot(id), *message(id)))]
    result = in_parts(written(lines), 20, 0, check=("snapshot.*",))
    assert result.verdict is Verdict.HOLDS
    assert result.cuts[0].largest < 50


@pytest.mark.slow
def test_a_red_message_at_the_end_of_a_window_does_not_change_the_verdict():
    lines = [
        *INIT,
        "a snapshot.record snapshot.id=1",
        *(f"{line} snapshot.color=1" for line in message(1)),
        "b snapshot.record snapshot.id=1 snapshot.before_receive=true",
        "b snapshot.channel_state snapshot.id=1 snapshot.channel_from=a snapshot.messages=[]",
    ]
    assert verdicts(written(lines), "snapshot.lai-yang", 5) == "holds, holds"
    lines[5] = lines[5].replace("true", "false")
    assert verdicts(written(lines), "snapshot.lai-yang", 5) == "violated, violated"


@pytest.mark.slow
@pytest.mark.parametrize("kind", [executions.Marked, executions.Colored])
def test_random_snapshots_get_the_whole_verdicts_or_unknown(kind):
    pairs = []
    for seed in range(15):
        trace = executions.trace(*executions.execution(kind, seed))
        pairs += compare(trace, random_rows(trace, seed), seed % 2 * 50, check=("snapshot.*",))
    outcomes(pairs)
    counts = outcomes(really_split(pairs))
    assert counts["equal"] > 4 * counts["unknown"]
