"""Times that are easily put on the wrong axis."""

from pathlib import Path

import pytest

import tracekit

LOCK = {"{process} acquired lock": "grant", "{process} released lock": "release"}
ISO = "2026-01-12 {}.000 {}"


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def hold(process, stamp, zone, hour, seconds):
    lines = [
        f"{stamp.format(f'{hour:02}:00:0{second}', zone)} {process} {verb} lock\n"
        for second, verb in zip(seconds, ("acquired", "released"), strict=True)
    ]
    Path(f"{process}.log").write_text("".join(lines))
    return f"{process}.log"


@pytest.mark.slow
@pytest.mark.parametrize("lines", [LOCK, pytest.param(None, marks=pytest.mark.slow)])
@pytest.mark.parametrize("stamp", [ISO, "Mon Jan 12 {} {} 2026", "{} {}"])
def test_names_of_zones_are_read(stamp, lines):
    first = hold("w1", stamp, "CET", 10, (1, 5))
    for seconds, code in (((3, 7), 1), ((6, 7), 0)):
        second = hold("w2", stamp, "JST", 18, seconds)
        assert tracekit.analyze([first, second], lines=lines).exit_code == code
        Path("both.log").write_text(Path(first).read_text() + Path(second).read_text())
        assert tracekit.analyze("both.log", lines=lines).exit_code == code


@pytest.mark.slow
@pytest.mark.parametrize(
    ("one", "other", "code"),
    [("CST", "CST", 1), ("CST", "IST", 3), ("CST", "UTC", 3), ("CET", "", 1), ("CET", "UTC+1", 1)],
)
def test_only_ambiguous_names_that_differ_are_doubted(one, other, code):
    logs = [hold("w1", ISO, one, 10, (1, 5)), hold("w2", ISO, other, 10, (3, 7))]
    assert tracekit.analyze(logs, lines=LOCK).exit_code == code


def test_the_zone_of_a_value_is_not_that_of_its_line():
    first = hold("w1", ISO, "until 11:30:00 JST", 10, (1, 5))
    assert tracekit.analyze([first, hold("w2", ISO, "UTC", 10, (3, 7))], lines=LOCK).exit_code == 1


@pytest.mark.slow
@pytest.mark.parametrize(("last", "stated", "guessed"), [(1, 1, 3), (2, 0, 0)])
def test_serial_dates_do_not_pass_as_seconds(last, stated, guessed):
    calls = ["c1,write,x,1", "c2,read,x,1", "c1,write,x,2", f"c2,read,x,{last}"]
    rows = [f"{call},{45678.4271 + k / 86400:.9f},100\n" for k, call in enumerate(calls)]
    Path("a.csv").write_text("client,op,key,value,time,duration_ms\n" + "".join(rows))
    assert tracekit.analyze("a.csv").exit_code == guessed
    for unit, code in (("s", 3), ("days", stated)):
        lines = {
            f"{{process}},{f},x,{{value}},{{time_{unit}}},{{took_ms}}": f for f in ("read", "write")
        }
        assert tracekit.analyze("a.csv", lines=lines).exit_code == code


def test_dates_with_a_named_month_compare_with_iso_dates():
    Path("a.log").write_text("[2024-10-07 21:48:00] put 1\n[07/Oct/2024 21:48:05] 404\n")
    lines = {"[{time...}] put {value}": "write", "[{time...}] 404": "read value=nil"}
    lines["*"] = "process=ann"
    assert tracekit.analyze("a.log", lines=lines).exit_code == 1
