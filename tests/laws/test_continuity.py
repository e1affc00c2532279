"""A log need not be one unbroken run of whole lines: its clock may restart, its end may be torn, a
line feed lost.
"""

import gzip
import shutil
from pathlib import Path
from random import Random

import pytest

import tracekit
from tests.analysis.parts.compare import in_parts
from tests.support import samples
from tests.support.case_manifests import CASES
from tracekit.cli.main import main
from tracekit.history.operations import Outcome, operations_of
from tracekit.inputs.chunked import read_in_chunks
from tracekit.inputs.read.accounts.rejects import DAMAGED
from tracekit.inputs.recognize.choice import ByMapping, parse_choice
from tracekit.trace.provenance.guesses import guesses_among
from tracekit.trace.trace import MAY_BE_TORN

pytestmark = pytest.mark.usefixtures("in_own_folder")

HOLDS = 0
VIOLATED = 1
UNKNOWN = 3
FIELDS = r"(?<s>\d+) (?<e>\d+) (?<c>[\w.]+) (?<f>\w+) (?<k>\w+) (?<v>\w+)"
CALLS = """
[operation]
process = "c"
f = "f"
key = "k"
argument = "v"
answer = "v"
start = { column = "s", unit = "ms" }
end = { column = "e", unit = "ms" }
"""
REGISTERS = [
    "history-stale-read",
    "history-read-goes-back",
    "raft-stale-reads",
    "raft-healthy",
    "multi-paxos-healthy",
]


def mapping(pattern=f"^{FIELDS}$", top=""):
    Path("m.toml").write_text(f"{top}\nabsent = ['nil']\n[text]\npattern = '{pattern}'\n{CALLS}")
    return "m.toml"


def analyze(*texts, format=None, suffix="log", **settings):
    names = [f"c{number}.{suffix}" for number in range(len(texts))]
    for name, text in zip(names, texts, strict=True):
        Path(name).write_text(text)
    return tracekit.analyze(names, format=format, **settings)


def text_of(calls, end=""):
    return "".join(" ".join(map(str, call)) + f"{end}\n" for call in calls)


def calls_of(sample):
    """A sample's successful reads and writes, with times that count from its start, and two-digit
    values or longer.
    """
    operations = operations_of(tracekit.read_trace(samples.FOLDER / f"{sample}.parquet"))
    times = sorted({*operations.start.tolist(), *operations.end.tolist()})
    numbers = {}
    calls = []
    for op in range(len(operations)):
        f = {"get": "read", "put": "write"}.get(name := operations.f.at(op), name)
        value = (operations.returned if f == "read" else operations.invoked).at(op)
        if operations.outcome[op] == Outcome.OK and f in ("read", "write"):
            number = (
                "nil"
                if value in (None, "null", '""')
                else numbers.setdefault(value, 100 + len(numbers))
            )
            start, end = (10 * times.index(time[op]) for time in (operations.start, operations.end))
            key = f"k{operations.keys[0][op]}"
            calls.append((start, end, f"c{operations.process[op]}", f, key, number))
    return sorted(calls, key=lambda call: call[1])[:60]


def with_final_read(calls, value):
    """Adds the writes of 7 and then 73, and a read."""
    at = calls[-1][1]
    news = [("ann", "write", 7), ("bob", "write", 73), ("cy", "read", value)]
    return [
        *calls,
        *((at + 20 * k, at + 20 * k + 5, c, f, "door", v) for k, (c, f, v) in enumerate(news, 1)),
    ]


def only_writes(calls):
    return [call for call in calls if call[3] == "write"]


# A clock that restarts


def restarted(calls, row):
    """From a row on, the clients have new names, and the times count from 0 again."""
    origin = min(call[0] for call in calls[row:])
    return [
        *calls[:row],
        *((s - origin, e - origin, f"new{c}", *rest) for s, e, c, *rest in calls[row:]),
    ]


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("sample", REGISTERS)
@pytest.mark.parametrize(("value", "right"), [(7, VIOLATED), (73, HOLDS)])
def test_a_restart_with_new_clients_gives_no_wrong_verdict(sample, value, right):
    calls = [
        (0, 1, "ann", "write", "door", 7),
        *((s + 100, e + 100, *rest) for s, e, *rest in calls_of(sample)),
    ]
    calls = with_final_read(only_writes(calls), value)
    text = text_of(restarted(calls, len(calls) - 1))
    assert analyze(text, format=mapping()).exit_code == UNKNOWN
    assert analyze(text, format=mapping(top="in_order = true")).exit_code == right
    assert analyze(text, format=mapping(top="in_order = false")).exit_code != right


RESTARTS = {
    "one client in each run": "10 20 a write x 1\n5000 5010 a write x 2\n30 40 b read x 1\n",
    "one name returns": (
        "10 20 a write x 1\n5000 5010 b write x 2\n30 40 c read x 1\n50 60 a read x 1\n"
    ),
    "a slow start": "900 910 a write x 1\n5000 5010 b write x 2\n2000 2010 c read x 1\n",
    "two restarts": (
        "1 2 a write x 1\n4 5 b read x 1\n60 61 a read x 1\n5 9 c read y nil\n70 80 d write x 2\n"
        "15 20 e read x 1\n"
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", RESTARTS)
def test_a_restart_that_hides_a_stale_read_does_not_pass(name):
    assert analyze(RESTARTS[name], format=mapping()).exit_code == UNKNOWN
    assert analyze(RESTARTS[name], format=mapping(top="in_order = true")).exit_code == VIOLATED
    *_, last = read_in_chunks(Path("c0.log"), [ByMapping(mapping())], 25)
    assert any("new clients" in guess for guess in guesses_among(last.inferred))


def test_an_uptime_may_be_written_with_colons():
    rows = ["00:00:01,a,write,1", "00:07:00,b,write,2", "00:00:03,c,read,1"]
    calls = CALLS.replace('"e"', '"s"').replace('"ms"', '"%H:%M:%S"').replace('key = "k"', "")
    Path("m.toml").write_text(f"[csv]\n{calls}")
    assert analyze("\n".join(["s,c,f,v", *rows, ""]), format="m.toml").exit_code == UNKNOWN


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("sample", REGISTERS)
def test_calls_that_are_sorted_by_client_keep_a_pass(sample):
    calls = [
        (s, e + 2, c, f, "door", number)
        for number, (start, _, writer, *_) in enumerate(sorted(calls_of(sample)))
        for s, e, c, f in (
            (10 * number, 10 * number, writer, "write"),
            (10 * number + 5, 10 * number + 5, "r", "read"),
        )
    ]
    assert (
        analyze(text_of(sorted(calls, key=lambda call: call[2])), format=mapping()).exit_code
        == HOLDS
    )


def test_a_violation_that_no_restart_explains_remains():
    text = RESTARTS["a slow start"] + "2020 2030 c read x 9\n"
    assert analyze(text, format=mapping()).exit_code == VIOLATED


# A torn last line


def as_text(calls):
    return text_of(calls), {"format": mapping()}


def as_mapped_csv(calls):
    Path("m.toml").write_text(f"absent = ['nil']\n[csv]\n{CALLS}")
    return "s,e,c,f,k,v\n" + text_of(calls).replace(" ", ","), {"format": "m.toml", "suffix": "csv"}


def as_drafted_csv(calls):
    return "start_ms,end_ms,client,op,key,value\n" + text_of(calls).replace(" ", ","), {
        "suffix": "csv"
    }


def as_drafted_text(calls):
    lines = (
        f"start={s} end={e} client={c} op={f} key={k} value={v}\n" for s, e, c, f, k, v in calls
    )
    return "".join(lines), {}


def as_colored_text(calls):
    return "".join(f"\x1b[0m{line}" for line in text_of(calls).splitlines(True)), {
        "format": mapping()
    }


def as_native_csv(calls):
    rows = (
        f"{c},invoke,{s},{f},{k},{v if f == 'write' else ''}\n{c},ok,{e},{f},{k},{v}\n"
        for s, e, c, f, k, v in calls
    )
    return "process,kind,time_ns,f,key,value\n" + "".join(rows), {"suffix": "csv"}


def as_jepsen_log(calls):
    lines = (
        f"{number}\t:invoke\t:{f}\t{v if f == 'write' else 'nil'}\n{number}\t:ok\t:{f}\t{v}\n"
        for number, (*_, f, _, v) in enumerate(calls)
    )
    return "".join(lines), {}


FORMS = [
    as_text,
    as_jepsen_log,
    as_native_csv,
    as_mapped_csv,
    as_drafted_csv,
    as_drafted_text,
    as_colored_text,
]


@pytest.mark.sweep(slow=5)
@pytest.mark.parametrize("sample", REGISTERS[1:3])
@pytest.mark.parametrize("form", FORMS)
def test_a_last_value_that_a_written_one_completes_decides_nothing(form, sample):
    calls = only_writes(calls_of(sample))
    fresh, settings = form(with_final_read(calls, 73))
    assert analyze(fresh[:-1], **settings).exit_code == HOLDS, "no value completes 73"
    assert analyze(fresh[:-2], **settings).exit_code == UNKNOWN
    assert analyze(fresh[:-2] + "\n", **settings).exit_code == VIOLATED
    at = calls[-1][1] + 100
    later = [(at, at + 1, "ann", "write", "door", 7), (at + 2, at + 3, "cy", "read", "door", 73)]
    stale, settings = form([*with_final_read(calls, 73), *later])
    assert analyze(stale[:-1], **settings).exit_code == VIOLATED
    assert analyze(stale[:-2], **settings).exit_code == UNKNOWN
    assert analyze(stale[:-2] + "\n", **settings).exit_code == HOLDS


WRITES = "10 12 a write door 1\n20 22 a write door 12\n"
TORN = {
    "the value is in another log": ([WRITES, "30 32 b read door 1"], UNKNOWN),
    "two logs are torn": ([WRITES, "30 32 b read door 1", "34 36 c read door 1"], UNKNOWN),
    "only one of two is torn": ([WRITES, "30 32 b read door 1", "34 36 c read door 1\n"], VIOLATED),
    "a write is torn": (
        ["10 12 a write door 5\n20 22 a write door 1", "30 32 b read door 12\n"],
        UNKNOWN,
    ),
    "a word is torn": (["10 12 a write door red\n30 32 b read door r"], UNKNOWN),
    "a number becomes a word": (["10 12 a write door 1a\n30 32 b read door 1"], UNKNOWN),
    "the completion is stale too": (
        [WRITES + "24 26 a write door 5\n30 32 b read door 1"],
        VIOLATED,
    ),
    "another line is stale": ([WRITES + "24 26 b read door 1\n30 32 b read door 1"], VIOLATED),
    "only another key has the value": (
        ["10 12 a write door 1\n20 22 a write lamp 12\n30 32 b read door 1"],
        HOLDS,
    ),
    "both values are valid": (
        ["10 12 a write door 1\n20 40 a write door 12\n30 32 b read door 1"],
        HOLDS,
    ),
    "the line ends in a carriage return": (
        [WRITES.replace("\n", "\r\n") + "30 32 b read door 12\r\n"],
        HOLDS,
    ),
    "the key has the same digits": (
        ["10 12 a write 1 1\n20 22 a write 12 5\n30 32 b read 1 1"],
        HOLDS,
    ),
    "many values begin alike": (
        [
            text_of((k, k, "a", "write", "door", k) for k in range(1, 200))
            + "2000 2001 b read door 1"
        ],
        UNKNOWN,
    ),
}


@pytest.mark.sweep(quick=2, slow=4)
@pytest.mark.parametrize("name", TORN)
def test_a_last_line_is_doubted_only_if_a_completion_changes_the_verdict(name):
    texts, right = TORN[name]
    result = analyze(*texts, format=mapping(), check="consistency.linearizable", skew=0)
    assert result.exit_code == right


def test_a_value_is_whole_if_more_text_follows_it():
    text = (
        "10 12 a write door 1 took 4\n20 22 a write door 12 took 3\n25 26 b read door 12 took 2\n"
    )
    assert (
        analyze(text + "30 32 b read door 1 took 1", format=mapping(f"^{FIELDS}")).exit_code
        == VIOLATED
    )


@pytest.mark.slow
def test_a_last_cell_may_be_lost_entirely():
    text, settings = as_mapped_csv([(1, 2, "a", "write", "x", 5), (3, 4, "b", "read", "x", 5)])
    assert analyze(text[:-2], **settings).exit_code == UNKNOWN
    assert analyze(text[:-2] + "\n", **settings).exit_code == VIOLATED


@pytest.mark.slow
def test_a_torn_term_is_not_a_second_leader():
    lines = [
        f"10:00:0{k} n{k} became leader in term {term}" for k, term in enumerate((1, 2, 12, 1), 1)
    ]
    text = "\n".join([*lines[:2], "10:00:03 n4 became candidate in term 12", lines[3]])
    assert analyze(text + "\n").exit_code != HOLDS
    assert analyze(text).exit_code == UNKNOWN


@pytest.mark.slow
def test_a_torn_line_stays_in_doubt_when_it_is_compressed_rotated_converted_or_split():
    text = WRITES + "30 32 b read door 1"
    Path("z.log.gz").write_bytes(gzip.compress(text.encode()))
    assert tracekit.analyze("z.log.gz", format=mapping()).exit_code == UNKNOWN
    Path("r.log.1").write_text(text)
    Path("r.log").write_text("40 42 a read door 12\n44 46 b read door 12\n")
    assert tracekit.analyze(["r.log.1", "r.log"], format=mapping()).exit_code == UNKNOWN
    for stored in ("z.parquet", "z.jsonl", "z.csv"):
        assert exit_of("convert", "z.log.gz", "--from", "m.toml", "-o", stored) == 0
        assert tracekit.analyze(stored).exit_code == UNKNOWN
    *_, last = read_in_chunks(Path("z.log.gz"), [ByMapping(mapping())], 16)
    assert MAY_BE_TORN in last
    others = text_of(
        (30 + 2 * k, 31 + 2 * k, f"w{k % 4}", "write", f"k{k % 4}", k) for k in range(200)
    )
    for end, right in (("door 1", UNKNOWN), ("door 12", HOLDS), ("door 5", VIOLATED)):
        Path("big.log").write_text(f"{WRITES}{others}500 502 b read {end}")
        assert in_parts(tracekit.read_trace("big.log", mapping()), 150).exit_code == right


def exit_of(*arguments):
    with pytest.raises(SystemExit) as stopped:
        main(list(arguments))
    return stopped.value.code or 0


def text_files(case):
    files = (
        case["folder"] / name for name in case["run"] if name.endswith((".log", ".txt", ".csv"))
    )
    return [file.name for file in files if file.parent == case["folder"] and file.is_file()]


DECIDED = [case for case in CASES if case["exit"] in (HOLDS, VIOLATED) and text_files(case)]


@pytest.mark.sweep(quick=1, slow=22)
@pytest.mark.parametrize("case", DECIDED[::2], ids=lambda case: case["name"])
def test_a_case_without_its_last_line_feeds_keeps_its_verdict_or_names_them(case, capsys):
    shutil.copytree(case["folder"], ".", dirs_exist_ok=True)
    for file in map(Path, text_files(case)):
        file.write_bytes(file.read_bytes().removesuffix(b"\n"))
    code = exit_of("analyze", *case["run"], "--format", "json")
    assert code == case["exit"] or (code == UNKNOWN and "no line feed" in capsys.readouterr().out)


# A second record on a line

PATTERNS = {
    "a wildcard at the end": f"^{FIELDS}.*",
    "no anchors": FIELDS,
    "a group for the rest": f"^{FIELDS}(?<rest>.*)$",
    "an optional rest": f"^{FIELDS}(?: .*)?$",
    "any number of words": rf"^{FIELDS}(?: \S+)*$",
    "a wildcard at the start": rf"^.*?{FIELDS} ok$",
    "a wildcard in the middle": rf"^{FIELDS} .*ok$",
    "look-ahead": rf"^(?!#){FIELDS}.*",
    "a POSIX class": rf"^{FIELDS}[[:print:]]*",
}


@pytest.mark.sweep(slow=6)
@pytest.mark.parametrize("sample", REGISTERS[1:3])
@pytest.mark.parametrize("name", PATTERNS)
def test_a_lost_line_feed_hides_no_record(name, sample):
    calls = with_final_read(only_writes(calls_of(sample)), 73)
    at = calls[-1][1]
    lines = text_of([*calls, (at + 1, at + 2, "cy", "read", "door", 7)], " ok").splitlines(
        keepends=True
    )
    format = mapping(PATTERNS[name])
    assert analyze("".join(lines[:-1]), format=format).exit_code == HOLDS
    for row in (len(lines) - 2, Random(sample).randrange(len(lines) - 2)):
        result = analyze("".join([*lines[:row], lines[row][:-1], *lines[row + 1 :]]), format=format)
        assert result.exit_code != HOLDS and result.trace.set_aside_counts == {DAMAGED: 1}
        *_, last = read_in_chunks(Path("c0.log"), [parse_choice(format)], 80)
        assert last.set_aside.counts == {DAMAGED: 1} or name == "a POSIX class"


def test_a_record_that_is_glued_to_a_number_is_found():
    text = WRITES + "24 26 b read door 12\n26 28 b write lamp 230 32 b read door 1\n"
    assert analyze(text, format=mapping(f"^{FIELDS}.*")).trace.set_aside_counts == {DAMAGED: 1}


def test_two_records_on_every_line_are_found():
    text = (
        "10 12 a write x 1 14 16 a write x 2\n18 19 a write y 1 20 22 a write x 3\n"
        "24 26 a read x 1\n"
    )
    assert analyze(text, format=mapping(FIELDS)).trace.set_aside_counts == {DAMAGED: 2}


MESSAGES = """
ignore = '^\\S+ DEBUG'
[text]
pattern = '^(?<t>\\S+) (?<c>\\w+) (?<m>.*)$'
[patterns.m]
'(?<f>read|write) (?<v>\\d+)' = "call"
[operation]
process = "c"
f = "f"
argument = "v"
answer = "v"
start = { column = "t", unit = "%H:%M:%S" }
end = { column = "t", unit = "%H:%M:%S" }
"""


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(("line", "right"), [
    ("10:00:03 b read 2 ok10:00:04 b read 1 ok", UNKNOWN),
    ("10:00:03 b read 2 as of 10:00:02 or later", HOLDS),
    ("10:00:03 b read 2 as of 2026-03-04T10:00:02 or later", HOLDS),
    ("10:00:03 DEBUG idle10:00:04 b read 1", UNKNOWN),
    ("10:00:03 DEBUG idle10:00:04 DEBUG idle\n10:00:05 b read 2 since=10:00:02 or so", HOLDS),
])  # fmt: skip
def test_a_record_may_hide_in_a_message_or_an_ignored_line(line, right):
    Path("m.toml").write_text(MESSAGES)
    text = f"10:00:00 a write 1\n10:00:01 b read 1\n10:00:02 a write 2\n{line}\n"
    assert analyze(text, format="m.toml").exit_code == right


def test_remarks_that_fit_a_loose_pattern_are_not_records():
    text = text_of(
        [(1, 2, "a", "write", "x", 1), (3, 4, "b", "read", "x", 1)],
        " after 1 2 tries on the primary",
    )
    assert analyze(text, format=mapping(FIELDS)).exit_code == HOLDS


@pytest.mark.parametrize("logger", ["", "INFO  jepsen.util - "])
def test_a_lost_line_feed_in_a_jepsen_log_hides_no_operation(logger):
    calls = [(0, 0, "", f, "", value) for f, value in (("write", 1), ("write", 2), ("read", 1))]
    lines = [logger + line for line in as_jepsen_log(calls)[0].splitlines(keepends=True)]
    lines.insert(-1, f"{logger}:nemesis\t:info\t:start\tnil")
    result = analyze("".join(lines))
    assert result.exit_code == UNKNOWN and result.trace.set_aside_counts == {DAMAGED: 1}
