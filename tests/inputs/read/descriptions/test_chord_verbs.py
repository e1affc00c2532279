"""The short verbs for Chord, and lookups that are printed in one line."""

import pytest

from tests.inputs.read.descriptions.support import (
    HOLDS,
    UNKNOWN,
    VIOLATED,
    analyze,
    command,
    verdict,
    write,
)

DECLARED = "--settle 0s --complete"
LINK = "{process} at {node} precedes {successor}"
RESULT = "{process} finds {position} on {owner}"
SHORT = (f"{LINK} => successor", f"{RESULT} => lookup", "{process} quits => leave?")
LONG = (f"{LINK} => dht.state", f"{RESULT} => dht.found")
RING = "a at 12 precedes 40 / b at 40 precedes 77 / c at 77 precedes 12"


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("lines", [SHORT, LONG])
@pytest.mark.parametrize("layout", ["{ring} / {lookup}", "{lookup} / {ring}", "apart"])
@pytest.mark.parametrize(("owner", "expected"), [(40, HOLDS), (77, UNKNOWN)])
def test_a_wrong_result_passes_nowhere_in_the_log(lines, layout, owner, expected):
    logs = layout.format(ring=RING, lookup=f"a finds 33 on {owner}")
    if layout == "apart":
        logs = {"ring.log": RING, "client.log": f"u finds 33 on {owner}"}
    assert verdict(logs, *lines) == expected


@pytest.mark.slow
def test_a_result_that_has_left_is_wrong_once_its_predecessor_knows():
    stale = "a finds 33 on 40"
    repair = "a at 12 precedes 77"
    assert verdict(f"{RING} / b quits / {stale} / {repair}", *SHORT, options=DECLARED) == HOLDS
    assert verdict(f"{RING} / b quits / {repair} / {stale}", *SHORT, options=DECLARED) == VIOLATED


def test_a_late_line_does_not_bring_a_node_back():
    log = f"{RING} / b quits / b at 40 precedes 77 / a at 12 precedes 77 / a finds 33 on 77"
    assert verdict(log, *SHORT, options=DECLARED) == HOLDS


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("second", "expected"), [(1, UNKNOWN), (9, VIOLATED)])
def test_a_ring_has_as_long_to_settle_as_is_declared(second, expected):
    ring = " / ".join(f"10:00:00.{k}00 {line}" for k, line in enumerate(RING.split(" / ")))
    log = f"{ring} / 10:00:0{second}.000 a finds 33 on 77"
    assert verdict(log, *SHORT, options="--settle 5s --complete") == expected


@pytest.mark.slow
@pytest.mark.parametrize("prefix", ["", "node", "N-"])
def test_a_name_stands_for_a_position_but_accuses_nobody(prefix):
    line = "{process} precedes {successor} => successor"
    in_order = "@12 precedes @40 / @40 precedes @177 / @177 precedes @12".replace("@", prefix)
    by_hash = "@12 precedes @177 / @177 precedes @40 / @40 precedes @12".replace("@", prefix)
    assert verdict(in_order, line) == HOLDS
    code, output = analyze(by_hash, line, options=DECLARED)
    assert code == UNKNOWN
    assert "mark the position as {node}" in output


@pytest.mark.slow
@pytest.mark.parametrize(
    "positions", ["0012 1e10 f000", "0x0c 0x28 0xff", "-9 -5 3", f"9 {2**70} {2**159}"]
)
def test_positions_may_be_hexadecimal_or_long(positions):
    low, middle, high = positions.split()
    ring = (
        f"a at {low} precedes {middle} / b at {middle} precedes {high} / c at {high} precedes {low}"
    )
    assert verdict(f"{ring} / a finds {middle} on {middle}", *SHORT) == HOLDS
    assert verdict(f"{ring} / a finds {middle} on {high}", *SHORT, options=DECLARED) == VIOLATED


def test_a_node_that_another_process_reports_gone_is_not_missed():
    log = f"{RING} / a saw 40 go / a at 12 precedes 77"
    lines = (SHORT[0], "{process} saw {node} go => leave")
    assert verdict(log, *lines, options=DECLARED) == UNKNOWN


@pytest.mark.slow
def test_the_verdicts_survive_conversion():
    (log,) = write(f"{RING} / a finds 33 on 77")
    for target in ("run.parquet", "run.csv", "run.jsonl"):
        assert command("convert", log, "-o", target, *(f"--line={line}" for line in SHORT))[0] == 0
        assert command("analyze", target)[0] == UNKNOWN
        assert command("analyze", target, *DECLARED.split())[0] == VIOLATED


STORE = "{process} keeps {position} => store"


@pytest.mark.slow
@pytest.mark.parametrize("verb", ["leave", "crash"])
@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ("b keeps 33", HOLDS),
        ("d at 90 precedes 12 / d ends / c at 77 precedes 12 / a keeps 80", HOLDS),
        ("c keeps 33", UNKNOWN),
        ("b keeps 33 / a at 12 precedes 77", UNKNOWN),
    ],
)
def test_a_shutdown_hides_no_mistake(verb, lines, expected):
    log = f"{RING} / a finds 5 on 12 / {lines} / a ends / b ends / c ends"
    assert verdict(log, *SHORT, STORE, f"{{process}} ends => {verb}") == expected


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("line", ["b keeps 33 / d keeps 5", "a at 12 precedes 35 / c keeps 33"])
def test_a_node_without_states_leaves_the_placement_open(line):
    assert verdict(f"{RING} / {line}", SHORT[0], STORE, options=DECLARED) == UNKNOWN


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("verb", "expected"), [("leave", UNKNOWN), ("crash", HOLDS)])
def test_only_a_crash_excuses_a_lost_key(verb, expected):
    log = f"{RING} / a keeps 5 / b keeps 33 / b ends / a at 12 precedes 77"
    assert verdict(log, SHORT[0], STORE, f"{{process}} ends => {verb}") == expected
