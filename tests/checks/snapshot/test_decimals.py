"""Amounts with fractions, and what is said about a sum."""

import json
from dataclasses import replace
from pathlib import Path

import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import tracekit
from tests.analysis.parts.compare import in_parts
from tests.inputs.read.descriptions.support import HOLDS, UNKNOWN, VIOLATED, analyze, command, write
from tracekit.trace.columns import Column
from tracekit.trace.values.fixed_point import AMOUNTS


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def audit(a, b, moving, total, options=""):
    return analyze(
        f"A saves {a} / B saves {b} / A notes {moving} from B",
        f"{{process}} saves {{value}} => record total={total}",
        "{process} notes {value} from {peer} => in-flight",
        options=options,
    )


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("amounts", "expected"),
    [
        ("100 94.75 5.25 200", HOLDS),
        ("100 94.75000000000001 5.25 200.00", HOLDS),
        ("0.1 0.2 [0.1,0.2] 0.6", HOLDS),
        ("100 95 [2.5,2.5] 200", HOLDS),
        ("-1.4210854715202004e-14 194.75 5.25 200", HOLDS),
        ("1.0E7 1,094.75 5.25 10001100", HOLDS),
        ("-0.5 200 1 200.5", HOLDS),
        ("33.333333333333336 33.333333333333336 33.333333333333336 100", HOLDS),
        ("999999999999.99 0 0.01 1000000000000", HOLDS),
        ("999999999999.99 0 0.02 1000000000000", UNKNOWN),
        ("33.33 33.33 33.33 100", UNKNOWN),
        ("33.33 33.33 33.333333333333336 100", UNKNOWN),
        ("100 94.75001 5.25 200", UNKNOWN),
        ("100 94.75 5.05 200", VIOLATED),
        ("100.0 94.0 5.0 200", VIOLATED),
        ("9007199254740993 0 0 9007199254740992", VIOLATED),
    ],
)
def test_amounts_add_up_exactly_and_rounding_is_not_accused(amounts, expected):
    code, output = audit(*amounts.split())
    assert code == expected
    assert ("rounding may explain" in output) == (expected == UNKNOWN)


@pytest.mark.slow
def test_a_wrong_sum_blames_none_of_its_parts():
    _, output = audit(100, 94.75, 5.05, 200, "--report run.html")
    assert "adds up to 199.80, but the system always holds 200 in total" in output
    assert "+ A:0 records its state, value 100, snapshot 1" in output
    assert "rule broken here" not in output
    page = Path("run.html").read_text("utf-8")
    assert "100 + 94.75 + 5.05 in flight = 199.80, not 200" in page
    assert '<b class="blame">' not in page


@pytest.mark.slow
def test_a_total_alone_is_not_called_a_consistent_cut():
    _, output = audit(100, 95, 5, 200, "--report run.html")
    assert "HOLDS snapshot totals" in output
    assert "cut not checked" in output
    assert "form a consistent cut" not in Path("run.html").read_text("utf-8")


def events(*amounts):
    names = ["snapshot.record"] * 2 + ["snapshot.channel_state"] * 2
    shared = {"kind": "internal", "snapshot.id": 1, "snapshot.total": 200}
    return [
        {"process": process, "name": name, "snapshot.value": amount, **shared}
        for process, name, amount in zip("ABAB", names, amounts, strict=True)
    ]


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("suffix", ["parquet", "jsonl", "csv"])
@pytest.mark.parametrize("amounts", [(100, 94.75, 5.25, 0), (100, 95, 5, 0), (100.0, 95.0, 5, 0)])
def test_amounts_survive_conversion_and_whole_ones_stay_integers(suffix, amounts):
    write({"run.jsonl": " / ".join(map(json.dumps, events(*amounts)))})
    assert command("convert", "run.jsonl", "-o", f"copy.{suffix}")[0] == 0
    column = tracekit.read_trace(f"copy.{suffix}").columns["snapshot.value"]
    assert tuple(column.array) == amounts
    assert column.dtype.kind == ("f" if 5.25 in amounts else "i")
    assert tracekit.analyze(f"copy.{suffix}").exit_code == HOLDS


@pytest.mark.parametrize(("moving", "expected"), [(5.3, HOLDS), (2.3, VIOLATED)])
def test_tables_may_hold_floats_or_decimals(moving, expected):
    rows = events(100, 94.7, moving, 0)
    assert tracekit.analyze(pd.DataFrame(rows)).exit_code == expected
    table = pa.Table.from_pylist(rows)
    for kind in (pa.float64(), pa.decimal128(10, 2)):
        typed = table.set_column(2, "snapshot.value", table["snapshot.value"].cast(kind))
        pq.write_table(typed, "run.parquet")
        assert tracekit.analyze("run.parquet").exit_code == expected


TABLE = """node,event,src,dst,msg_id,amount,balance,snapshot_id
b,send,b,a,1,5.25,94.75,
a,send,a,b,2,1.50,98.5,
b,receive,a,b,2,1.50,96.25,
a,snapshot,,,,,98.5,1
a,send_marker,a,b,3,,98.5,1
b,receive_marker,a,b,3,,96.25,1
b,snapshot,,,,,96.25,1
b,send_marker,b,a,4,,96.25,1
b,channel_state,a,b,,0,96.25,1
a,receive,b,a,1,5.25,103.75,
a,receive_marker,b,a,4,,103.75,1
a,channel_state,b,a,,5.25,103.75,1"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("table", "expected"),
    [
        (TABLE.replace("96.25", "96.25000000000001", 3), HOLDS),
        (TABLE.replace(",", ";").replace(".", ","), HOLDS),
        (TABLE.replace(",,5.25", ",,[5.25]").replace(",,0,", ",,[],"), HOLDS),
        (TABLE.replace("1.50", "#REF!", 1), UNKNOWN),
        (TABLE.replace(",,5.25", ",,5.24"), VIOLATED),
    ],
    ids=["noise", "decimal comma", "lists", "unreadable cell", "one cent short"],
)
def test_a_table_with_decimals_needs_no_mapping(table, expected):
    code, output = analyze({"bank.csv": table})
    assert code == expected, output


@pytest.mark.slow
@pytest.mark.parametrize(
    "sample", ["chandy-lamport", "snapshot-message-before-marker", "snapshot-total-not-conserved"]
)
def test_integers_and_decimals_give_the_same_first_finding_whole_and_in_parts(sample):
    cents = tracekit.read_trace(Path(__file__).parents[3] / f"sample_traces/{sample}.parquet")
    columns = dict(cents.columns)
    for name in columns.keys() & AMOUNTS:
        columns[name] = Column(columns[name].array * 1.01, columns[name].mask)
    decimals = replace(cents, columns=columns)

    def outcome(result):
        check = next(check for check in result.checks if check.check == "snapshot.chandy-lamport")
        return check.verdict, check.violations_total, [one.anomaly for one in check.violations[:1]]

    expected = outcome(tracekit.analyze(cents))
    assert outcome(tracekit.analyze(decimals)) == expected
    assert outcome(in_parts(decimals, len(decimals) // 3)) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("amounts", "setting"), [("94,75 105,25 200", "."), ("1,100 900 2000", "")]
)
def test_an_amount_with_a_comma_is_read_whole(amounts, setting):
    a, b, total = amounts.split()
    log = f"A saves {a} / B saves {b} / A notes 0 from B"
    lines = (
        f"{{process}} saves {{a}},{{b}} => record value={{a}}{setting}{{b}} total={total}",
        f"{{process}} saves {{value}} => record? total={total}",
        "{process} notes {value} from {peer} => in-flight",
    )
    assert analyze(log, *lines[1:])[0] == HOLDS
    assert analyze(log.replace("notes 0", "notes 1"), *lines[1:])[0] == VIOLATED
    assert analyze(log, *lines)[0] == HOLDS
