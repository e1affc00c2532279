"""Numbers in sentences."""

from tracekit.base.words import clock_reading, plural, singular


def test_a_clock_reading_keeps_every_digit() -> None:
    readings = {
        0: "0 ns",
        100: "100 ns",
        -1_050: "-1.05 µs",
        20_000_000: "20 ms",
        10**12 + 1: "1,000.000000001 s",
    }
    assert {ns: clock_reading(ns) for ns in readings} == readings


def test_singular_undoes_plural() -> None:
    units = ["commit", "log entry", "key", "process", "lease", "batch", "prefix"]
    assert [singular(plural(unit)) for unit in units] == units
