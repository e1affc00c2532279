"""Dates, zones and durations as people save them. A run has one order of day and month."""

from datetime import datetime, timedelta
from pathlib import Path

import pytest

import tracekit
from tracekit.errors import TracekitError

CELLS = {
    "*": "process={who} key={item} value={cents} time={at} took_ms={ms}",
    "what=set": "write",
    "what=got": "read",
}
WORDS = {
    "{process} set {key} {value} in {took_ms}": "write",
    "{process} got {key} {value} in {took_ms}": "read",
}
HOLDS, VIOLATED, UNKNOWN = 0, 1, 3


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def analyze(*files, form="table", delimiter=",", took="5"):
    """Each file is a list of calls, which have a time, a client, `set` or `got`, and a value."""
    for number, calls in enumerate(files):
        rows = [("at", "who", "what", "item", "cents", "ms")]
        rows += [(time, who, what, "x", value, took) for time, who, what, value in calls]
        if form == "own":
            rows = [("time", "process", "kind", "f", "key", "value")]
            for time, who, what, value in calls:
                f = {"set": "write", "got": "read"}[what]
                rows += [(time, who, kind, f, "x", value) for kind in ("invoke", "ok")]
        lines = [delimiter.join(row) for row in rows]
        if form == "text":
            lines = [f"{time} {who} {what} x {value} in {took}" for time, who, what, value in calls]
        Path(f"{number}.{form}.csv").write_text("\n".join(lines) + "\n")
    paths = [f"{number}.{form}.csv" for number in range(len(files))]
    lines = {"table": CELLS, "text": WORDS}.get(form)
    return tracekit.analyze(paths, lines=lines, skew="0", join=True)


def overwrite_then_read(times, value):
    first, second, third = times
    return [(first, "ann", "set", "1"), (second, "ann", "set", "2")], [(third, "bob", "got", value)]


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize("form", ["table", "text", "own"])
@pytest.mark.parametrize("spelling", ["%d/%m/%Y", "%m/%d/%Y", "%d-%m-%Y", "%d/%m/%y", "%d.%m.%y"])
@pytest.mark.parametrize("day", [datetime(2026, 3, 31), datetime(2026, 3, 12)])
def test_one_date_settles_the_order_for_the_whole_run(form, spelling, day):
    moments = [day + timedelta(hours=hours) for hours in (9, 10, 32)]
    times = [moment.strftime(f"{spelling} %H:%M:%S") for moment in moments]
    for value, code in (("2", HOLDS), ("1", VIOLATED)):
        writes, reads = overwrite_then_read(times, value)
        assert analyze(reads, writes, form=form).exit_code == code
        assert analyze(writes + reads, form=form).exit_code == code


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("form", ["table", "text", "own"])
def test_an_open_order_withholds_only_a_verdict_that_depends_on_it(form):
    for last, code in (("01/04/2026", UNKNOWN), ("03/03/2026", VIOLATED), ("02/03/2026", VIOLATED)):
        times = ("02/03/2026 09:00:00", "02/03/2026 10:00:00", f"{last} 10:10:00")
        result = analyze(*overwrite_then_read(times, "1"), form=form)
        assert result.exit_code == code
        reasons = str(result["consistency.linearizable"].reasons)
        assert ("day/month/year" in reasons) == (code == UNKNOWN)


def test_a_date_in_iso_8601_settles_the_order_of_the_same_day():
    times = ("2026-03-05 09:00:00", "2026-03-05 12:00:00", "05/03/2026 11:00:00")
    assert analyze(*overwrite_then_read(times, "1")).exit_code == HOLDS


def test_a_mapping_declares_the_order():
    times = ("02/03/2026 09:00:00", "02/03/2026 10:00:00", "01/04/2026 11:00:00")
    analyze(*overwrite_then_read(times, "1"))
    lines = "".join(f'"{template}" = "{verb}"\n' for template, verb in CELLS.items())
    Path("m.toml").write_text(f'date_order = "dmy"\n[lines]\n{lines}')
    result = tracekit.analyze(["0.table.csv", "1.table.csv"], format="m.toml", skew="0")
    assert result.exit_code == VIOLATED


def test_files_that_contradict_each_other_are_named():
    times = ("30/03/2026 09:00:00", "30/03/2026 10:00:00", "03/30/2026 10:10:00")
    writes, reads = overwrite_then_read(times, "1")
    result = analyze(writes, reads)
    assert result.exit_code == VIOLATED
    assert "0.table.csv has day/month/year and 1.table.csv has month" in str(result.rests_on)
    with pytest.raises(TracekitError, match="in the format of the others"):
        analyze(writes + reads)


@pytest.mark.parametrize(
    ("times", "code"),
    [
        (("3/5/2026 9:58", "3/5/2026 10:00", "3/5/2026 10:02"), VIOLATED),
        (("3/5/26 11:00 AM", "3/5/26 12:30 PM", "3/5/26 1:00 PM"), VIOLATED),
        (("3/5/2026 9:58", "3/5/2026 10:00", "3/5/2026 10:00"), HOLDS),
    ],
)
def test_times_without_seconds_order_calls_of_different_minutes(times, code):
    writes, reads = overwrite_then_read(times, "1")
    assert analyze(writes + reads).exit_code == code


@pytest.mark.parametrize("form", ["table", "own"])
@pytest.mark.parametrize(("zone", "code"), [("CET", VIOLATED), ("CST", UNKNOWN)])
def test_a_named_zone_is_read_beside_utc(form, zone, code):
    times = [
        f"2026-03-05 {clock}" for clock in (f"10:58:00 {zone}", f"11:00:00 {zone}", "10:05:00 UTC")
    ]
    writes, reads = overwrite_then_read(times, "1")
    assert analyze(writes + reads, form=form).exit_code == code


@pytest.mark.parametrize(
    ("took", "code"), [("9,5", VIOLATED), ("9,500", VIOLATED), ("9500", HOLDS)]
)
def test_a_comma_between_semicolons_starts_a_fraction(took, code):
    times = [f"2026-03-05 10:00:{second}.125" for second in (10, 30, 35)]
    writes, reads = overwrite_then_read(times, "1")
    assert analyze(writes + reads, delimiter=";", took=took).exit_code == code


def test_one_named_zone_is_read_among_many_times_in_utc():
    writes = [(f"2026-03-05 10:00:0{second} UTC", "ann", "set", str(second)) for second in range(9)]
    for zone, code in (("CET", HOLDS), ("GMT", VIOLATED)):
        read = (f"2026-03-05 11:00:01 {zone}", "bob", "got", "1")
        assert analyze([*writes[:2], read, *writes[2:]]).exit_code == code
