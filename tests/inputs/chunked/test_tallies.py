"""A reader's counts add up across the pieces of a log by their code and number, whatever their
sentences say.
"""

import json
from pathlib import Path

import pytest

from tests.inputs.chunked.support import every_line, feed, random_cuts
from tracekit.base.statements import Assumed, code_of
from tracekit.inputs.chunked import LogReader
from tracekit.inputs.read.accounts import tallies
from tracekit.inputs.recognize.choice import parse_choices
from tracekit.inputs.whole.one_file import read_traces
from tracekit.trace.trace import Trace

pytestmark = pytest.mark.usefixtures("in_own_folder")

LOG = Path("app.jsonl")
FORMATS = ["app.toml"]
CARRY = 'key = { column = "req", carry = true }'


def write_log(carried: int, fields: str = CARRY) -> None:
    """Writes a log in which this many rows lack `req`, and one more lacks `other`."""
    Path("app.toml").write_text(
        f'[event]\nprocess = "node"\nkind = "kind"\nlamport = "n"\n{fields}\n'
    )
    values = [{"req": "x", "other": "y"}, {"req": "x"}, *[{}] * carried]
    rows = [{"node": "a", "kind": "internal", "n": n, **more} for n, more in enumerate(values)]
    LOG.write_text("".join(json.dumps(row) + "\n" for row in rows))


def counts(trace: Trace) -> list[str]:
    return [statement for statement in trace.inferred if "carried" in statement]


def assert_counts(expected: list[str]) -> None:
    (whole,) = read_traces(LOG, FORMATS)
    assert counts(whole) == expected
    for seed in range(3):
        assert counts(feed(LOG, FORMATS, random_cuts(LOG, seed, 4), resume=True)[-1]) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("carried", "rows"), [(1, "1 row"), (2, "2 rows"), (1234, "1,234 rows")])
def test_pieces_count_what_the_whole_log_does(carried: int, rows: str) -> None:
    write_log(carried)
    assert_counts([f"key is carried over from an earlier line in {rows}"])


def test_each_piece_has_the_count_so_far() -> None:
    write_log(3)
    pieces = feed(LOG, FORMATS, every_line(LOG))
    statements = dict.fromkeys(statement for piece in pieces for statement in counts(piece))
    assert [statement.partition(" line in ")[2] for statement in statements] == [
        "1 row",
        "2 rows",
        "3 rows",
    ]
    assert {code_of(statement) for statement in statements} == {Assumed.READER}


@pytest.mark.slow
def test_rewording_does_not_change_the_sum(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(
        tallies.SENTENCES, tallies.CARRIED, "from up to 1 line earlier, {rows} carried {field}"
    )
    write_log(9)
    assert_counts(["from up to 1 line earlier, 9 rows carried key"])


@pytest.mark.slow
def test_a_number_in_the_name_of_a_field_is_not_a_count() -> None:
    write_log(9, '"top 3 rows" = { column = "req", carry = true }')
    assert_counts(["top 3 rows is carried over from an earlier line in 9 rows"])


@pytest.mark.slow
def test_two_sources_of_a_field_are_counted_separately() -> None:
    write_log(9, 'key = [{ column = "req", carry = true }, { column = "other", carry = true }]')
    assert_counts([f"key is carried over from an earlier line in {rows} rows" for rows in (9, 10)])


def test_counts_that_version_0_1_saved_are_continued() -> None:
    write_log(9)
    data = LOG.read_bytes()
    reader = LogReader(LOG, parse_choices(FORMATS))
    reader.feed(data[: every_line(LOG)[5]], last=False)
    state = json.loads(json.dumps(reader.checkpoint()))
    totals = state["stream"]["totals"]
    assert totals.pop("tallies") == [["carried", "key", 0, 4]]
    totals["counts"] = {"key is carried over from an earlier line in \0row\0": 4}

    resumed = LogReader(LOG, parse_choices(FORMATS), state)
    last = resumed.feed(data[resumed.consumed :], last=True)
    assert counts(last) == ["key is carried over from an earlier line in 9 rows"]
