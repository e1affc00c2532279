"""The settling time is measured by the times, even if lines or a counter order the calls."""

import json

import pytest

import tracekit

HOLDS, VIOLATED, UNKNOWN = 0, 1, 3
LINES = [
    "{process} stores {value} => write key=x took=0",
    "{process} sees {value} => read key=x took=0",
]


@pytest.fixture
def analyze(tmp_path):
    def analyze(*lines, settle="5s", **settings):
        path = tmp_path / "calls.log"
        path.write_text("".join(f"{line}\n" for line in lines))
        return tracekit.analyze(path, lines=LINES, expect="eventual", settle=settle, **settings)

    return analyze


@pytest.mark.slow
@pytest.mark.parametrize(
    ("written", "stale", "settings", "expected"),
    [
        ("00.100", "05.100", {}, HOLDS),
        ("00.100", "05.101", {}, VIOLATED),
        ("00.100", "05.101", {"skew": "1s"}, HOLDS),
        ("00.100", "06.101", {"skew": "1s"}, VIOLATED),
        ("00", "01", {"settle": "500ms"}, HOLDS),
        ("00", "02", {"settle": "500ms"}, VIOLATED),
    ],
)
def test_a_stale_read_counts_only_if_it_is_surely_late(written, stale, settings, expected, analyze):
    end = "20" + written[2:]
    result = analyze(
        f"09:00:{written} ann stores red",
        f"09:00:{written} ann stores blue",
        f"09:00:{stale} bob sees red",
        f"09:00:{end} bob sees blue",
        f"09:00:{end} ann sees blue",
        **settings,
    )
    assert result.exit_code == expected


@pytest.mark.slow
def test_the_next_minute_may_begin_within_the_settling_time(analyze):
    lines = ["09:00:00 ann stores red", "09:01:00 bob sees nil"]
    lines += ["09:02:00 bob sees red", "09:02:00 ann sees red"]
    assert analyze(*lines).exit_code == HOLDS


@pytest.mark.slow
def test_a_log_without_times_is_told_what_to_do(analyze):
    result = analyze("ann stores red", "bob sees nil", "ann sees red")
    check = result["consistency.eventual"]
    assert result.exit_code == UNKNOWN
    assert "because the calls have no time" in check.reasons[0]
    assert "{time}" in check.tried[0]


def counted(tmp_path, times, **settings):
    """Analyzes a stale read in a history that has a counter, and these times in seconds."""
    calls = [("ann", "write", 1), ("bob", "read", None), ("ann", "read", 1)]
    rows = []
    for (process, f, value), time in zip(calls, times, strict=True):
        for kind in ("invoke", "ok"):
            row = {"process": process, "kind": kind, "f": f, "value": value, "index": len(rows)}
            rows.append(row if time is None else row | {"time_ns": time * 10**9})
    path = tmp_path / "run.jsonl"
    path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    result = tracekit.analyze(path, expect="eventual", settle="5s", **settings)
    return result["consistency.eventual"]


@pytest.mark.slow
def test_times_that_contradict_the_recorded_order_need_a_skew(tmp_path):
    assert counted(tmp_path, [1, 20, 21]).violations_total == 1
    check = counted(tmp_path, [1, 20, 18])
    assert not check.violations_total
    assert "the time goes back by 2 s" in check.reasons[0]
    assert counted(tmp_path, [1, 20, 18], skew="2s").violations_total == 1


@pytest.mark.slow
def test_a_call_without_a_time_is_named(tmp_path):
    assert ":3 has no time" in counted(tmp_path, [1, None, 21]).reasons[0]
