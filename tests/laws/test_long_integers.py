"""A user's integers keep their values, however long they are and however the run is read."""

import csv
import json
import math
from itertools import permutations

import pytest

import tracekit
from tracekit.analysis.parts.rows import stack
from tracekit.cli.main import main
from tracekit.inputs.open import pieces
from tracekit.inputs.parse.json import cells
from tracekit.inputs.read.formats.native.json_values import Values
from tracekit.monitors import rule
from tracekit.trace.join import in_sequence, join

UNSIGNED = (2**63 + 1, 2**63 + 2, 95)
TICKETS = {
    "unsigned": UNSIGNED,
    "signed and unsigned": (2**62 + 1, 2**63 + 1, -(2**62) - 1),
    "beside a fraction": (2**53 + 1, 2**53, 2.5),
    "hashes": (2**160 - 1, 2**160 - 2, 0),
    "beyond floats": (10**400, 10**400 + 1, 1),
    "lists": ((2**63 + 1, 1), (2**62 + 1,), (2,)),
}
each_case = pytest.mark.parametrize("tickets", TICKETS.values(), ids=TICKETS)


def write_log(path, tickets, processes="abc"):
    rows = [
        {"process": process, "kind": "internal", "name": "take", "ticket": ticket}
        for process, ticket in zip(processes, tickets, strict=True)
    ]
    with path.open("w", newline="") as file:
        if path.suffix == ".jsonl":
            file.writelines(json.dumps(row) + "\n" for row in rows)
        else:
            writer = csv.DictWriter(file, rows[0])
            writer.writeheader()
            writer.writerows(row | {"ticket": json.dumps(row["ticket"])} for row in rows)
    return path


def seen_by_monitor(source):
    seen = {}

    @rule("take")
    def remember(events):
        """Accepts any ticket."""
        seen.update((event.process, event.ticket) for event in events)
        yield from ()

    assert tracekit.analyze(source, monitors=[remember])
    return tuple(seen[process] for process in sorted(seen))


@pytest.mark.sweep(quick=1)
@each_case
@pytest.mark.parametrize("name", ["run.jsonl", "run.csv"])
def test_a_monitor_sees_the_recorded_numbers(tmp_path, name, tickets):
    seen = seen_by_monitor(write_log(tmp_path / name, tickets))
    assert repr(seen) == repr(tickets)  # 95 must not become 95.0


@pytest.mark.sweep(slow=6)
@each_case
@pytest.mark.parametrize("name", ["out.jsonl", "out.csv", "out.parquet"])
def test_converting_keeps_the_numbers(tmp_path, name, tickets):
    log = write_log(tmp_path / "run.jsonl", tickets)
    with pytest.raises(SystemExit, match="0"):
        main(["convert", str(log), "-o", str(tmp_path / name)])
    assert seen_by_monitor(tmp_path / name) == tickets


@pytest.mark.sweep(quick=2)
@each_case
def test_concatenating_keeps_the_numbers(tmp_path, tickets):
    a, b, c = (
        tracekit.read_trace(write_log(tmp_path / f"{process}.jsonl", [ticket], process))
        for process, ticket in zip("abc", tickets, strict=True)
    )
    assert seen_by_monitor(join([a, b, c])) == tickets
    assert seen_by_monitor(stack([a, b, c])) == tickets
    assert seen_by_monitor(in_sequence(in_sequence(a, b), c)) == tickets


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(
    "tickets", [*TICKETS.values(), (1, "NaN", 2.5), (2**70, "Infinity", 1e300), (2**70, "x", 1)]
)
def test_bulk_parsing_agrees_with_parsing_each_line(tmp_path, monkeypatch, tickets):
    log = write_log(tmp_path / "run.jsonl", tickets)

    def read_rows():
        trace = tracekit.read_trace(log)
        return repr([trace.fields(row) for row in range(3)])  # NaN does not equal itself.

    expected = read_rows()
    monkeypatch.setattr(cells, "BULK_FROM", 0)
    assert read_rows() == expected
    monkeypatch.setattr(pieces, "PIECE", 64)
    assert read_rows() == expected


def collect(*batches):
    values = Values(None, bad=lambda row, value: pytest.fail(f"row {row} was refused"))
    for batch in batches:
        values.add(batch)
    return values.column().to_arrow().to_pylist()


@pytest.mark.slow
def test_a_column_does_not_depend_on_where_its_batches_end():
    values = [None, 1, 2**60 + 1, 2**70, 2.5, "-Infinity", "x", [], [2**60 + 1], [2.5]]
    for a, b, c in permutations(values, 3):
        assert collect([a, b, c]) == collect([a], [b, c]) == collect([a], [b], [c])
    assert collect([1], ["-Infinity"]) == [1, -math.inf]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("expression", "verdict"),
    [
        ('ticket["a"] == ticket["b"] and ticket["a"] != None', "holds"),
        ('ticket["a"] < ticket["b"]', "violated"),
        ('ticket["a"] < ticket["c"]', "holds"),
        ('ticket["a"] > 100', "violated"),
        (f'ticket["a"] == {UNSIGNED[0]}', "violated"),
        (f'ticket["a"] == {UNSIGNED[1]}', "holds"),
        (f"count(ticket == {UNSIGNED[0]}) > 1", "holds"),
    ],
)
def test_predicates_compare_exactly(tmp_path, expression, verdict):
    log = write_log(tmp_path / "run.jsonl", UNSIGNED)
    assert tracekit.analyze(log, never=expression).verdict == verdict


@pytest.mark.slow
@pytest.mark.parametrize("other", ["1e24", 'limit["a"]', 'amount["b"]'])
def test_a_long_integer_equals_its_spelling_with_an_exponent(tmp_path, other):
    rows = [
        {"process": "a", "kind": "internal", "amount": 10**24, "limit": 1e24},
        {"process": "b", "kind": "internal", "amount": 1e24},
    ]
    log = tmp_path / "run.jsonl"
    log.write_text("".join(json.dumps(row) + "\n" for row in rows))
    assert tracekit.analyze(log, never=f'amount["a"] > {other}').verdict == "holds"
    assert tracekit.analyze(log, never=f'amount["a"] >= {other}').verdict == "violated"


def test_a_finding_shows_the_exact_values_of_a_field_without_a_domain(tmp_path):
    log = write_log(tmp_path / "run.jsonl", UNSIGNED)
    (violation,) = tracekit.analyze(log, never='ticket["a"] < ticket["b"]').violations
    assert [event.text for event in violation.events] == [f"ticket {n}" for n in UNSIGNED[:2]]


def test_an_edited_value_wins_over_its_old_digits(tmp_path):
    frame = tracekit.read_trace(write_log(tmp_path / "run.jsonl", UNSIGNED)).to_pandas()
    frame.loc[0, "ticket"] = 7
    assert seen_by_monitor(frame) == (7, *UNSIGNED[1:])


def test_a_mapping_keeps_long_integers_beside_fractions_as_strings(tmp_path):
    log = write_log(tmp_path / "run.jsonl", (2**63 + 1, 2**53 + 1, 2.5))
    mapping = tmp_path / "mapping.toml"
    mapping.write_text('[event]\nprocess="process"\nkind="kind"\nname="name"\nticket="ticket"\n')
    trace = tracekit.read_trace(log, str(mapping))
    assert seen_by_monitor(trace) == ("9223372036854775809", "9007199254740993", "2.5")
