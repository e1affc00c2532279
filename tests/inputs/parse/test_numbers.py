"""Times and counters mean the same however they are written, in own formats, mappings and
drafts.
"""

import json

import pyarrow as pa
import pytest

import tracekit
from tests.inputs.support import events, run, save
from tracekit.inputs.parse.numbers import parse_integer

pytestmark = pytest.mark.usefixtures("in_own_folder")

SPELLINGS = {
    "plain": str,
    "zero fraction": "{}.0".format,
    "exponent": lambda number: f"{number:.7E}",
    "commas": "{:,}".format,
    "commas and fraction": "{:,}.00".format,
    "points": lambda number: f"{number:,}".replace(",", "."),
    "narrow spaces": lambda number: f"{number:,}".replace(",", "\u202f"),
    "apostrophes": lambda number: f"{number:,}".replace(",", "'"),
}
NUMBERS = [950, 1050, 1_234_567]
EVENTS = '[event]\nprocess = "process"\nkind = "kind"\ntime_ns = "time_ns"\nlamport = "lamport"\n'
CALLS = """[csv]
[operation]
process = "client"
f = "op"
key = "key"
argument = "value"
answer = "value"
start = { column = "start_ms", unit = "ms" }
duration = { column = "took_ms", unit = "ms" }
"""


def calls(starts, durations, read):
    made = ["a,put,x,oak", "a,put,x,elm", f"b,get,x,{read}"]
    rows = [
        f'{call},"{start}","{took}"\n'
        for call, start, took in zip(made, starts, durations, strict=True)
    ]
    return "".join(["client,op,key,value,start_ms,took_ms\n", *rows])


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize("spell", SPELLINGS.values(), ids=SPELLINGS)
def test_every_reader_parses_every_spelling(spell):
    rows = [
        {"process": "a", "kind": "internal", "time_ns": spell(n), "lamport": spell(n)}
        for n in NUMBERS
    ]
    table = ["\t".join(rows[0]), *("\t".join(row.values()) for row in rows), ""]
    save({"a.csv": "\n".join(table), "a.jsonl": "".join(json.dumps(row) + "\n" for row in rows)})
    save({"csv.toml": f"[csv]\n{EVENTS}", "json.toml": EVENTS})
    for file, mapping in [
        ("a.csv", None),
        ("a.csv", "csv.toml"),
        ("a.jsonl", None),
        ("a.jsonl", "json.toml"),
    ]:
        trace = tracekit.read_trace(file, mapping)
        assert [trace.get(name).array.tolist() for name in ("time_ns", "lamport")] == [
            NUMBERS
        ] * 2, (file, mapping)


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("spell", SPELLINGS.values(), ids=SPELLINGS)
def test_a_draft_finds_times_in_every_spelling(spell):
    for read, expected in (("elm", 0), ("oak", 1)):
        save({"a.csv": calls(map(spell, NUMBERS), ["8.1e-05", "1.25E+01", "4"], read)})
        assert run("analyze a.csv")[0] == expected


@pytest.mark.parametrize("mapping", [None, "m.toml"])
def test_a_huge_time_with_a_zero_fraction_keeps_its_digits(mapping):
    save(
        {
            "a": '{"process":"a","kind":"internal","lamport":1,"time_ns":1772700000000000001.0}\n',
            "m.toml": EVENTS,
        }
    )
    assert tracekit.read_trace("a", mapping).fields(0)["time_ns"] == 1772700000000000001


@pytest.mark.parametrize(
    "value", [True, 1.5, "1,5", "1,23", "0x10", "", "1e999", "9" * 20, "1.23457E+18", [1]]
)
def test_an_inexact_integer_is_refused(value):
    assert parse_integer(value) is None


@pytest.mark.slow
@pytest.mark.parametrize("mapping", ["infer", "m.toml"])
@pytest.mark.parametrize(
    "row",
    [
        "c,get,y,fir,5,#DIV/0!",
        "c,get,y,fir,#VALUE!,1",
        "c,get,y,fir,5,ca. 4",
        ",,,,ms,ms",
        "-,-,-,-,[ms],[ms]",
    ],
)
def test_a_cell_that_is_not_a_number_costs_only_its_row(row, mapping):
    save(
        {
            "a.csv": calls([100, 200, 300], [4, 4, 4], "oak").replace("\n", f"\n{row}\n", 1),
            "m.toml": CALLS,
        }
    )
    trace = tracekit.read_trace("a.csv", mapping)
    assert (trace.get("time_ns").array[-6:] // 10**6).tolist() == [100, 104, 200, 204, 300, 304]
    assert {entry.place for entry in trace.set_aside.first} <= {"a.csv:2"}
    assert run(f"analyze a.csv --from {mapping}")[0] in (1, 3)


@pytest.mark.slow
@pytest.mark.parametrize(("read", "expected"), [("oak", 1), ("elm", 3)])
def test_a_call_whose_duration_is_a_formula_error_may_hide_a_violation_but_explains_none(
    read, expected
):
    save({"a.csv": calls([100, 200, 300], [4, 4, 4], read) + "c,get,x,oak,400,#DIV/0!\n"})
    code, output = run("analyze a.csv")
    assert code == expected
    assert code == 1 or "a.csv:5 has #DIV/0! in place of a time" in output


@pytest.mark.slow
def test_an_ambiguous_comma_never_decides_the_verdict():
    save({"a.csv": calls([0, 5000, 5100], ["1,250"] * 3, "oak"), "m.toml": CALLS})
    code, output = run("analyze a.csv --from m.toml")
    assert code == 3 and 'decimal = ","' in output
    for mark, expected in ((".", 0), (",", 1)):
        save({"m.toml": f'decimal = "{mark}"\n{CALLS}'})
        assert run("analyze a.csv --from m.toml")[0] == expected


@pytest.mark.slow
@pytest.mark.parametrize("reading", ["lines", "mapping", "draft"])
@pytest.mark.parametrize(
    ("times", "verdict"),
    [
        ("1.77E+12 1.77E+12 1.77E+12 1.77E+12", "unknown"),
        ("1.77E+12 1.78E+12 1.78E+12 1.79E+12", "unknown"),
        ("1.76E+12 1.76E+12 1.78E+12 1.79E+12", "violated"),
        ("1.77E+12 1.77E+12 1770000000001 1770000000001", "violated"),
    ],
)
def test_every_reading_doubts_rounded_times_that_two_rows_share(reading, times, verdict):
    rows = "a,write,x,1,{},{}\nb,read,x,nil,{},{}\n".format(*times.split())
    mapping = CALLS.replace('duration = { column = "took_ms"', 'end = { column = "end_ms"')
    save({"a.csv": f"client,op,key,value,start_ms,end_ms\n{rows}", "m.toml": mapping})
    fields = "* => process={client} key={key} value={value} start_ms={start_ms} time_ms={end_ms}"
    options = {
        "lines": {"lines": [fields, "op=write => write", "op=read => read"]},
        "mapping": {"format": "m.toml"},
        "draft": {},
    }
    result = tracekit.analyze("a.csv", **options[reading])
    assert result.verdict == verdict
    assert ("a spreadsheet has rounded them" in str(result)) == (verdict == "unknown")


def test_rounded_times_are_doubted_in_a_column_that_no_template_names():
    save({"a.csv": "time_ms,client,op,value\n1.77E+12,a,write,1\n1.77E+12,b,read,nil\n"})
    lines = ["* => process={client} value={value}", "op=write => write", "op=read => read"]
    assert "equal times are exact (assumed)" in tracekit.analyze("a.csv", lines=lines).rests_on


@pytest.mark.slow
def test_times_that_a_spreadsheet_has_rounded_together_do_not_pass():
    table = calls(["1.7727E+12"] * 3, [4, 4, 4], "oak").replace("a,put,x,elm", "c,put,x,elm")
    save({"a.csv": f"{table}d,put,x,ash,1.77269E+12,4\n", "m.toml": CALLS})
    for option in ("", "--from m.toml"):
        code, output = run(f"analyze a.csv {option}")
        assert code == 3 and "a spreadsheet has rounded them" in output
    save({"a.csv": "process,kind,time_ns\na,internal,1.7727E+18\nb,internal,1.7727E+18\n"})
    assert tracekit.read_trace("a.csv").set_aside.count == 2


def test_a_row_of_units_is_part_of_the_header():
    save({"a.csv": "process,kind,time_ns\n,,(ns)\na,internal,5\n"})
    trace = tracekit.read_trace("a.csv")
    assert len(trace) == 1 and not trace.set_aside.count and not trace.accounts[0].shapes


@pytest.mark.parametrize("spell", [str, float])
def test_vector_clocks_and_tables_take_other_spellings_of_integers(spell):
    sent = {"process": "a", "kind": "send", "message": 1, "vclock": {"a": spell(2)}}
    received = {
        "process": "b",
        "kind": "receive",
        "message": 1,
        "vclock": {"a": spell(1), "b": spell(1)},
    }
    save({"a.jsonl": f"{json.dumps(sent)}\n{json.dumps(received)}\n"})
    assert run("analyze a.jsonl")[0] == 1
    table = pa.Table.from_pylist(
        [row | {"time_ns": spell(row["time_ns"])} for row in events(stale=True)]
    )
    assert tracekit.analyze(table).exit_code == 1


@pytest.mark.parametrize("field", ["lamport", "vclock"])
def test_a_log_does_not_pass_if_none_of_its_clocks_can_be_read(field):
    rows = [
        {"process": kind, "kind": kind, "message": 1, field: "soon"} for kind in ("send", "receive")
    ]
    save({"a.jsonl": "".join(f"{json.dumps(row)}\n" for row in rows)})
    code, output = run("analyze a.jsonl")
    assert code == 3 and f"no `{field}` could be read" in output
    assert run("analyze a.jsonl --check channel.*")[0] == 0
