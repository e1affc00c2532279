"""Times are found and read whole, however they are spelled."""

from datetime import timedelta

import numpy as np
import pyarrow as pa
import pytest

from tests.laws.ordered_logs import KNOWN, START, UNKNOWN, spell
from tracekit.inputs.parse.times.columns import parse_times, rank_times
from tracekit.inputs.parse.times.finding import as_word, at_start, extract_times, find_spelling
from tracekit.inputs.parse.values import Values


def written(spelling, offsets):
    return [spell(START + timedelta(milliseconds=ms), spelling) for ms in offsets]


@pytest.mark.sweep(quick=1, slow=8)
@pytest.mark.parametrize("spelling", KNOWN)
def test_a_known_spelling_gives_the_exact_times(spelling):
    days = [0] if spelling.startswith("%H") else [0, 1, 30]
    offsets = [day * 86_400_000 + ms for day in days for ms in (0, 7, 9_250, 7_200_001)]
    for layout, place in (("[{}] n1 is up", at_start), ("main worker 7 {} n1 is up", as_word)):
        lines = pa.array(map(layout.format, written(spelling, offsets)))
        ns = parse_times(extract_times(lines, find_spelling(lines, place))).ns.integers()
        assert (ns - ns[0]).tolist() == [ms * 10**6 for ms in offsets]


@pytest.mark.parametrize("spelling", UNKNOWN)
def test_any_other_spelling_is_ranked(spelling):
    values = Values.of_texts(pa.array(written(spelling, [10_500, 7, 9_250, 7])))
    assert np.array_equal(rank_times(values).array, [2, 0, 1, 0])


@pytest.mark.parametrize("text", ["5 mars 2026 10:00:01", "45/45/45 10:00:01", "%d 1:00:01", "up"])
def test_what_is_not_understood_is_not_guessed(text):
    assert parse_times(Values.of_texts(pa.array([text]))) is None


def test_the_afternoon_may_be_written_with_dots():
    lines = pa.array(["2026-03-05, 12:59:59 p.m. up", "2026-03-05, 1:00:00 p.m. up"])
    times = parse_times(extract_times(lines, find_spelling(lines, at_start)))
    assert np.diff(times.ns.integers()).tolist() == [10**9]
