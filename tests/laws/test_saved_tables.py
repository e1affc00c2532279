"""Every way of reading a table finds the same header, names and values."""

import csv
import io
import json

import pandas as pd
import pytest

import tracekit
from tests.analysis.parts.forcing import analyze, force_parts
from tests.inputs.support import events, run, save
from tests.laws.containers import as_csv, as_json_lines, as_parquet

pytestmark = pytest.mark.usefixtures("in_own_folder")

OWN_NAMES = ["process", "kind", "f", "key", "time_ns", "value"]
NAMES = ["client", "type", "op", "key", "time_ns", "value"]
MAPPING = """[csv]
[event]
process = "client"
kind = "type"
f = "op"
key = "key"
time_ns = "time_ns"
value = "value"
"""
LINES = """[lines]
"*" = "process={client} key={key} time_ns={time_ns}"
"type=invoke" = "call f={op} value={value}"
"type=ok" = "ok value={value}"
"""
WAYS = {
    "own": (OWN_NAMES, []),
    "mapped": (NAMES, ["--from", "mapping.toml"]),
    "described": (NAMES, ["--from", "lines.toml"]),
    "guessed": (NAMES, ["--accept"]),
}
TITLES = {
    "no title": "",
    "a title": "Calls; by client, by key\n\n",
    "a padded title": "Calls{0}{0}{0}{0}{0}{0}\n{0}{0}{0}{0}{0}{0}\n",
    "settings": "Host{0}alpha\nUser{0}bob\n",
    "a hint": "sep={0}\n",
}


def table(names, delimiter, *, stale):
    text = io.StringIO()
    writer = csv.writer(text, delimiter=delimiter)
    writer.writerow([*names, "note"])
    writer.writerows([*event.values(), "a; b; c; d; e; f; g; h"] for event in events(stale=stale))
    return text.getvalue()


@pytest.mark.sweep(quick=4, slow=24)
@pytest.mark.parametrize("title", TITLES)
@pytest.mark.parametrize("delimiter", ",;\t|")
@pytest.mark.parametrize("way", WAYS)
def test_a_title_and_a_delimiter_change_no_verdict(way, delimiter, title):
    names, options = WAYS[way]
    for stale in (False, True):
        text = TITLES[title].format(delimiter) + table(names, delimiter, stale=stale)
        save({"mapping.toml": MAPPING, "lines.toml": LINES, f"{stale}.csv": text})
        code, output = run(" ".join(["analyze", f"{stale}.csv", *options]))
        assert code == stale, output


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("way", ["own", "mapped"])
def test_parts_are_cut_by_the_delimiter_of_the_header(way, monkeypatch, capsys):
    names, options = WAYS[way]
    text = "," * 99 + " a title\n" + table(names, ";", stale=True).replace(" d;", "\n")
    save({"mapping.toml": MAPPING, "a.csv": text})
    force_parts(monkeypatch, 80, 40)
    assert analyze(capsys, "a.csv", *options)[0] == 1


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("container", [as_csv, as_json_lines, as_parquet])
@pytest.mark.parametrize("way", WAYS)
def test_spaces_around_a_name_do_not_count(way, container):
    names, options = WAYS[way]
    records = [dict(zip(names, event.values(), strict=True)) for event in events(stale=True)]
    records[2][names[0]] = "a "
    records[4][names[0]] = "\xa0b"
    save({"mapping.toml": MAPPING, "lines.toml": LINES})
    if container is not as_csv:
        save({"mapping.toml": MAPPING.removeprefix("[csv]")})
    code, output = run(" ".join(["analyze", container(records, "a"), *options]))
    assert code == 1, output
    assert "2 processes" in output


def test_a_vote_with_a_space_is_the_same_vote():
    rows = "".join(f"n1,internal,raft.state,1,{vote}\n" for vote in ("n1", "n1 "))
    save({"a.csv": f"process,kind,name,raft.term,raft.vote\n{rows}"})
    assert tracekit.read_trace("a.csv").get("raft.vote").texts.to_pylist() == ["n1"]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("contents", [b"", b"\xef\xbb\xbf\r\n"])
@pytest.mark.parametrize("options", ["", "--from lines.toml"])
def test_an_empty_file_is_called_empty(options, contents):
    save({"lines.toml": LINES, "a.csv": contents})
    code, output = run(f"analyze a.csv {options}")
    assert code == 2
    assert "the file is empty at: a.csv" in output


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("container", [as_csv, as_json_lines, as_parquet])
def test_a_table_without_metadata_still_has_a_clock_for_each_source(container):
    records = [event | {"source": f"{event['process']}.log"} for event in events(stale=True)]
    for record in records:
        record["time_ns"] += pd.Timestamp("2026-03-05").value
    path = container(records, "a")
    assert tracekit.analyze(path).exit_code == 3
    assert tracekit.analyze(path, skew=0).exit_code == 1


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(
    ("elements", "printed"),
    [
        ("12", "[{} {}]"),
        ("ab", "['{}', '{}']"),
        ("ab", "['{}' '{}']"),
        ("ab", "[{}, {}]"),
        ("ab", "[{} {}]"),
    ],
)
def test_a_list_that_was_read_may_be_printed_by_any_tool(elements, printed):
    lines = ["* => process=a value={v} time_s={t} took=0", "op=get => read"]
    lines.append("op=push => call f=append; ok")
    for result, code in ((elements, 0), (elements[::-1], 1)):
        rows = f'push,{elements[0]},1\npush,{elements[1]},2\nget,"{printed.format(*result)}",3\n'
        save({"a.csv": f"op,v,t\n{rows}"})
        assert tracekit.analyze("a.csv", lines=lines).exit_code == code


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(("delimiter", "mark"), [";.", ",,", ";\xa0"])
@pytest.mark.parametrize("way", ["own", "mapped", "described"])
def test_a_counter_may_have_thousands_separators(way, delimiter, mark):
    names, options = WAYS[way]
    codes = {(750, f"1{mark}250"): 0, (750, f"2{mark}250"): 1}
    if mark == ".":  # These may be decimals. Only the last run is wrong in both readings.
        codes |= {(500, "1.000"): 3, (100, "600.000"): 0, (500, "2.000"): 1}
    else:
        codes |= {(500, f"1{mark}000"): 0, (500, f"2{mark}000"): 1}
    for (added, total), code in codes.items():
        calls = enumerate([("add", 500), ("add", added), ("read", total)])
        rows = [
            ["a", kind, f, "x", 2 * k + is_ok, value if is_ok or f == "add" else ""]
            for k, (f, value) in calls
            for is_ok, kind in enumerate(("invoke", "ok"))
        ]
        pd.DataFrame(rows, columns=names).to_csv("a.csv", sep=delimiter, index=False)
        save({"mapping.toml": MAPPING, "lines.toml": LINES})
        assert run(" ".join(["analyze a.csv --model counter", *options]))[0] == code


def test_members_between_commas_are_not_a_number():
    rows = 'add,100,1\nadd,200,2\nget,"100,200",3\n'
    save({"a.csv": f"op,v,t\n{rows}"})
    lines = ["* => process=a value={v} time_s={t} took=0", "op=add => add", "op=get => read"]
    assert '"100,200"' in tracekit.read_trace("a.csv", lines=lines).get("value").texts.to_pylist()


@pytest.mark.sweep(quick=2, slow=10)
@pytest.mark.parametrize("container", [as_csv, as_json_lines, as_parquet])
@pytest.mark.parametrize(
    ("f", "arguments", "result", "code"),
    [
        ("add", [500, 750], "1,250", 0),
        ("add", [500, 750], "1,350", 1),
        ("add", [500, 500], "1 000", 0),
        ("add", [100, 100], "200,000", 3),
        ("add", [1.125, 1], 2.125, 3),
        ("add", [1.125, 100], "101,125", 3),
        ("add", [1.125, 1], 3.125, 1),
        ("add", [100_000, 25_000], "1,25,000", 0),
        ("add", [500, 750], "1.250,00", 0),
        ("add", [500, 750], "1'350.00", 1),
        ("write", [7, 9.5], "9,5", 3),
        ("write", [7, 1250], "1,250", 3),
        ("write", [7, 1250], "1,350", 1),
        ("append", ["x", "y"], "[x y]", 0),
        ("append", ["x", "y"], "[y x]", 1),
        ("append", ["x z", "y"], "[x z y]", 3),
        ("append", ["x,z", "y"], "[x,z y]", 3),
        ("append", ["x z", "y"], "[x z, y]", 0),
        ("append", ["x z", "y"], "[y, x z]", 1),
        ("append", ["[x", "y]"], "[xy]", 0),
    ],
)
def test_a_printed_result_may_be_in_another_file(container, f, arguments, result, code):
    updates = [{"f": f, "v": argument, "t": k} for k, argument in enumerate(arguments)]
    files = [container(updates, "a"), container([{"f": "read", "v": result, "t": 5}], "b")]
    lines = ["* => value={v} time_s={t} took=0", "f=read => read", f"f={f} => call f={f}; ok"]
    assert tracekit.analyze(files, lines=lines, skew=0).exit_code == code


@pytest.mark.parametrize(("model", "update"), [("counter:initial=1", ""), ("counter", "incr,,2\n")])
def test_a_start_value_or_a_bare_increment_beside_decimals_accuses_nobody(model, update):
    save({"a.csv": f"op,v,t\nadd,1.125,1\n{update}get,2.125,3\n"})
    lines = ["* => process=a value={v} time_s={t} took=0", "op=add => add", "op=get => read"]
    lines += ["op=incr => call f=incr; ok"] if update else []
    assert tracekit.analyze("a.csv", lines=lines, model=model).exit_code == 3


def test_a_history_that_is_exported_from_several_clocks_accuses_nobody():
    records = events(stale=True)
    for record in records:
        record["time_ns"] += pd.Timestamp("2026-03-05").value
    as_json_lines(records, "both")
    as_json_lines(records[:4], "a")
    as_json_lines(records[4:], "b")
    for logs, code in (("a.jsonl b.jsonl", 3), ("both.jsonl", 1)):
        assert run(f"convert {logs} -o {code}.edn")[0] == 0
        assert run(f"analyze {logs}")[0] == run(f"analyze {code}.edn")[0] == code


def test_a_history_that_is_exported_from_a_damaged_log_does_not_pass():
    lines = [json.dumps(event) for event in events(stale=False)]
    save({"a.jsonl": "\n".join([*lines[:2], lines[2][:40], *lines[2:], ""])})
    assert run("convert a.jsonl -o a.edn")[0] == 0
    assert run("analyze a.jsonl")[0] == run("analyze a.edn")[0] == 3


def test_a_guessed_table_takes_the_order_of_its_dates_from_another_file():
    header = "client,op,key,value,start,end\n"
    row = "{},{},x,{},{day}:{s}0,{day}:{s}1\n".format
    writes = [row("ann", "write", k, day="31/03/2026 23:59", s=k) for k in (1, 2)]
    for value, code in ((2, 0), (1, 1)):
        reads = [row("bob", "read", value, day="01/04/2026 00:00", s=k) for k in (1, 2)]
        save({"a.csv": header + "".join(writes), "b.csv": header + "".join(reads)})
        assert tracekit.analyze(["a.csv", "b.csv"], join=True, skew=0).exit_code == code


@pytest.mark.slow
@pytest.mark.parametrize("mark", ",. ")
@pytest.mark.parametrize("is_lost", [False, True])
def test_a_counter_with_separators_gets_no_wrong_verdict_in_parts(
    mark, is_lost, monkeypatch, capsys
):
    calls = []
    for k in range(1, 41):
        total = 250 * (k - (is_lost and k > 30))
        calls += [("add", 250), ("read", f"{total:,}".replace(",", mark))]
    rows = [
        ["a", kind, f, "x", 2 * k + is_ok, value if is_ok or f == "add" else ""]
        for k, (f, value) in enumerate(calls)
        for is_ok, kind in enumerate(("invoke", "ok"))
    ]
    pd.DataFrame(rows, columns=OWN_NAMES).to_csv("a.csv", index=False)
    assert run("analyze a.csv --model counter")[0] == is_lost
    force_parts(monkeypatch, 20, 600)
    assert analyze(capsys, "a.csv", "--model", "counter")[0] in (is_lost, 3)


@pytest.mark.parametrize(("last", "code"), [("2771.0", 3), ("3264", 1)])
def test_clients_that_print_numbers_differently_are_not_accused(last, code):
    save({"a.log": f"a put 3264\nb swap 3,264 to 2,771\na get {last}\n"})
    lines = [
        "{process} put {value} => write took=0",
        "{process} swap {old} to {value} => cas took=0",
        "{process} get {value} => read took=0",
    ]
    assert tracekit.analyze("a.log", lines=lines, order="lines").exit_code == code


def test_a_term_with_a_point_has_thousands():
    save({"a.csv": "node;is;term\nn1;boss;1.008\nn2;boss;1.009\n"})
    trace = tracekit.read_trace("a.csv", lines="is=boss => leader process={node} term={term}")
    assert trace.get("raft.term").array.tolist() == [1008, 1009]


@pytest.mark.parametrize(("second", "is_stale"), [(4, False), (9, True)])
def test_an_exported_history_keeps_the_precision_of_its_times(second, is_stale):
    calls = ["0 a put 1 in 5", "3 c put 3 in 5 lost", "3 a put 2 in 5", f"{second} b get 1 in 500"]
    save({"a.log": "".join(f"2026-03-05 10:00:0{call}\n" for call in calls)})
    lines = """[lines]
"{time...} {process} put {value} in {took_ms} lost" = "write outcome=info"
"{time...} {process} put {value} in {took_ms}" = "write"
"{time...} {process} get {value} in {took_ms}" = "read"
"""
    save({"lines.toml": lines})
    assert run("convert a.log --from lines.toml -o a.edn")[0] == 0
    code = run("analyze a.log --from lines.toml")[0]
    assert (code == 1) == is_stale
    assert run("analyze a.edn")[0] == code
