"""The same bytes give the same rows through tracekit's own reader, and through a mapping that
renames nothing.
"""

import csv
import io
import json
from random import Random

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import tracekit
from tests.inputs.open import odd_texts
from tests.inputs.read.tables.spellings import MAPPINGS, SPELLINGS
from tests.inputs.support import save
from tracekit.base import exact_json
from tracekit.history.models.values import decoded
from tracekit.inputs.open import pieces
from tracekit.inputs.parse.json import cells as json_cells
from tracekit.inputs.parse.json import paths as json_paths
from tracekit.inputs.parse.json.records import parse_object
from tracekit.inputs.parse.json.steps import steps_of
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.tables.csv_rows import split_table
from tracekit.inputs.read.tables.header import Header
from tracekit.trace.parquet import to_table

pytestmark = pytest.mark.usefixtures("in_own_folder")

CASES = [(format, name) for format, spellings in SPELLINGS.items() for name in spellings(False)]
DAMAGED = {("csv", "short rows"), ("csv", "torn end"), ("jsonl", "two on a line")}
# Two spellings of a number may be one value, and then the read is not stale.
MAY_BE_ONE_VALUE = ("csv", "1.1 and 1.10")
EXPONENT = ("csv", "1e3")


def rows_of(trace):
    """The events, with a number for each distinct value, since only tracekit's own CSV holds JSON
    in its cells.
    """
    numbers = {"None": None, "''": None}
    rows = []
    for row in range(len(trace)):
        fields = trace.fields(row)
        value = numbers.setdefault(repr(decoded(str(fields.get("value", "null")))), len(numbers))
        rows.append(
            (trace.event(row), trace.kind[row], fields["line"], fields["f"], fields["key"], value)
        )
    return rows


def test_there_are_61_spellings():
    assert len(CASES) == 61


@pytest.mark.parametrize(("stale", "expected"), [(False, [0, 0]), (True, [3, 1])])
def test_an_exponent_makes_a_number_only_in_cells_that_hold_json(stale, expected):
    """In anybody else's table, 1e3 may be a name or the start of a hash."""
    save({"run": SPELLINGS["csv"](stale)["1e3"], "m.toml": MAPPINGS["csv"]})
    results = [tracekit.analyze("run", format=reader) for reader in ("tracekit-csv", "m.toml")]
    assert [result.exit_code for result in results] == expected


@pytest.mark.sweep(slow=10)
@pytest.mark.parametrize(("format", "name"), [case for case in CASES if case != EXPONENT])
def test_both_readers_give_the_same_rows_and_the_right_verdict(format, name, monkeypatch):
    for stale in (False, True):
        save({"run": SPELLINGS[format](stale)[name], "m.toml": MAPPINGS[format]})
        readers = (f"tracekit-{format}", "m.toml")
        results = [
            tracekit.analyze("run", format=reader, check="consistency.linearizable")
            for reader in readers
        ]
        is_unclear = (format, name) in DAMAGED or (stale and (format, name) == MAY_BE_ONE_VALUE)
        expected = 3 if is_unclear else int(stale)
        assert [result.exit_code for result in results] == [expected] * 2
        assert rows_of(results[0].execution.trace) == rows_of(results[1].execution.trace)

    one_by_one = [to_table(tracekit.read_trace("run", reader)) for reader in readers]
    monkeypatch.setattr(json_cells, "BULK_FROM", 0)
    monkeypatch.setattr(json_paths, "BULK_FROM", 0)
    in_bulk = [to_table(tracekit.read_trace("run", reader)) for reader in readers]
    assert [table.to_pylist() for table in in_bulk] == [table.to_pylist() for table in one_by_one]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("delimiter", [",", "\t", "§"])
def test_padding_goes_and_quoted_cells_stay_whole_wherever_pieces_end(delimiter, monkeypatch):
    monkeypatch.setattr(pieces, "PIECE", 64)
    random = Random(1)
    rows = [
        ["".join(random.choices(f'ab \n"{delimiter}', k=random.randrange(6))) for _ in "xyz"]
        for _ in range(60)
    ]

    def write(cell):
        quoted = io.StringIO()
        csv.writer(quoted, quoting=csv.QUOTE_ALL, lineterminator="").writerow([cell])
        return (
            " " * random.randrange(3)
            + (cell if cell.isalpha() else quoted.getvalue())
            + " " * random.randrange(3)
        )

    text = "".join(delimiter.join(map(write, row)) + "\n" for row in rows)
    table, _ = split_table(
        text.encode(), Header(0, delimiter, list("xyz"), padded=True), Rejects("")
    )
    assert [list(row.values()) for row in table.to_pylist()] == rows


def test_the_kernel_follows_paths_as_the_parser_does(monkeypatch):
    random = Random(2)

    def value(depth):
        if not depth or random.random() < 0.2:
            return random.choice([*odd_texts.FLOATS, "null", "7", '"é\\n"', "NaN"])
        members = [value(depth - 1) for _ in range(random.randrange(3))]
        pairs = (f'"{name}": {member}' for name, member in zip("ab", members, strict=False))
        return random.choice([f"[{', '.join(members)}]", f"{{{', '.join(pairs)}}}"])

    records = pa.array([*(f'{{"a": {value(3)}}}' for _ in range(200)), '{"a": 1, "b', "text"])
    routes = [
        steps_of(path)
        for path in ("a", "b", "a.b", "a.1", "a[1].a", "a[].b", "a[][]", "a.a[#]", "a[][#]")
    ]

    def extract():
        columns = json_paths.extract(records, routes).columns
        return [
            [text and exact_json.dumps(exact_json.loads(text)) for text in one.to_pylist()]
            for one in columns
        ]

    one_by_one = extract()
    monkeypatch.setattr(json_paths, "BULK_FROM", 0)
    monkeypatch.delattr(json_paths, "_parse_each")
    assert extract() == one_by_one


@pytest.mark.parametrize(
    "line", ['{"a": [,]}', '{"a": 1,,}', '{"a": "\0"}', '{"a": 1}{"a": 2}', '{"a": info}', "[1]"]
)
def test_damage_is_not_repaired(line):
    assert parse_object(line.encode()) is None


@pytest.mark.slow
def test_parquet_columns_mean_what_they_would_as_json():
    rows = [
        {
            "who": "a",
            "what": "send",
            "n": 3,
            "share": 0.5,
            "fine": True,
            "m": {"to": "b", "ids": [1]},
            "s": 'x"',
        },
        {
            "who": "b",
            "what": "send",
            "n": None,
            "share": 2.0,
            "fine": None,
            "m": None,
            "s": '{"k": 4}',
        },
        {"who": None, "what": "send", "n": 3, "share": None, "fine": False, "m": None, "s": None},
    ]
    targets = {
        "process": "who",
        "kind": "what",
        "lamport": "n",
        "peer": "m.to",
        "size": "m.ids[#]",
        "key": "s.k",
    }
    targets |= {"share": "share", "fine": "fine", "value": "s"}
    save(
        {
            "m.toml": "[event]\n"
            + "".join(f'{target} = "{path}"\n' for target, path in targets.items())
        }
    )
    save({"run": "".join(json.dumps(row, separators=(",", ":")) + "\n" for row in rows)})
    as_json = tracekit.read_trace("run", "m.toml")
    pq.write_table(pa.Table.from_pylist(rows), "run")
    as_columns = tracekit.read_trace("run", "m.toml")
    assert to_table(as_columns).to_pylist() == to_table(as_json).to_pylist()
    assert as_columns.set_aside == as_json.set_aside


@pytest.mark.slow
def test_a_carriage_return_inside_a_row_never_hides_it():
    plain = SPELLINGS["csv"](True)["plain"]
    # as after pasting columns to CRLF lines
    save({"run": plain.replace(",x,", ",x\r,"), "m.toml": MAPPINGS["csv"]})
    assert tracekit.analyze("run", format="m.toml").exit_code == 1
    save({"run": plain.replace("invoke,read", "invok\te,r\read")})
    assert [
        tracekit.analyze("run", format=reader).exit_code for reader in ("tracekit-csv", "m.toml")
    ] == [3, 3]


def test_a_mapped_log_does_not_pass_if_its_torn_last_line_shows_a_response():
    fresh_read = SPELLINGS["jsonl"](False)["plain"]
    stale_read = "".join(SPELLINGS["jsonl"](True)["plain"].splitlines(keepends=True)[-2:])
    save({"run": fresh_read + stale_read.removesuffix("}\n"), "m.toml": MAPPINGS["jsonl"]})
    assert tracekit.analyze("run", format="m.toml").exit_code == 3


def test_a_first_row_of_words_in_brackets_is_not_a_row_of_units():
    mapping = (
        '[csv]\n[event]\nprocess = "thread"\nkind = { constant = "internal" }\nname = "step"\n'
    )
    save({"run": "thread,step,note\n[main],[lock],\n[main],[unlock],\n", "m.toml": mapping})
    assert len(tracekit.read_trace("run", "m.toml")) == 2
