"""A number is read whole or not at all, however its digits are grouped."""

import json
from pathlib import Path

import pytest

import tracekit
from tests.inputs.read.descriptions.support import (
    ERROR,
    HOLDS,
    LEADER,
    UNKNOWN,
    VIOLATED,
    analyze,
    column,
    verdict,
)

SPELLINGS = {
    **dict.fromkeys(["1,250", "1'250", "1_250", "1\xa0250", "1\u2009250", "1\u202f250"], 1250),
    "1.250.000": 1_250_000,
    "12,34,567": 1_234_567,
    "1e3": 1000,
    "0x1F": 31,
    "1.000": 1000,
}
WAYS = [
    ("a leads term N", LEADER),
    ("12:00:01 a leads term N", LEADER),
    ("a leads term N.", "{process} leads term {term}. => leader"),
    ("a leads term N, index 7", "{process} leads term {term}, ... => leader"),
    ("a leads term=N,index=7", "{process} leads => leader term={term}"),
    ("a leads term N now", "{process} leads => leader term={term}"),
]
CALLS = ("{process} put {value} => write took=0", "{process} get {value} => read took=0")


def with_terms(text: str, terms) -> str:
    return " / ".join(text.replace("N", term) for term in terms)


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("text", "line"), WAYS)
def test_a_term_is_read_whole(text, line):
    for spelling, term in SPELLINGS.items():
        assert column(with_terms(text, ["7", spelling]), "raft.term", line) == [7, term]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("text", "line"), WAYS)
def test_a_term_that_is_not_a_whole_number_is_refused(text, line):
    for spelling in ("9,5", "1,2,3", "1,250x"):
        code, output = analyze(with_terms(text, ["7", spelling]), line)
        assert code == ERROR and f'"{spelling}"' in output


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(("text", "line", "name", "expected"), [
    ("a at 1,250", "{process} at {time_ms} => event", "time_ns", [1_250_000_000]),
    ("a after 1,250", "{process} after {t} => leader term={t}+1", "raft.term", [1251]),
    ("a promises 1,250", "{process} promises {ballot} => promise", "paxos.ballot", [1250]),
    ("a at 5,100,200", "{process} at {term},{},{} => leader", "raft.term", [5]),
    ("a at 5,100,200", "{process} at {},{term} => leader", "raft.term", [100]),
    ("a at 5,100", "{process} at {term},... => leader", "raft.term", [5]),
    ("a at 5, 100", "{process} at {term} => leader", "raft.term", [5]),
    ("a leads t=5,2=7", "{process} leads => leader term={t}", "raft.term", [5]),
    ('text,size / a leads term 5,100 / "a leads term 1,250",100', LEADER, "raft.term", [5, 1250]),
])  # fmt: skip
def test_a_comma_ends_a_number_only_where_it_separates_values(text, line, name, expected):
    assert column(text, name, line) == expected


@pytest.mark.parametrize("slot", ["{peer}", "{peer,...}"])
def test_a_list_of_peers_keeps_its_items(slot):
    line = f"{{process}} tells {slot} => send message=m"
    assert column("0 tells 1,2,3", "process", line) == ["0"] * 3


@pytest.mark.slow
@pytest.mark.parametrize(("first", "second", "read", "code"), [
    ("1,250", "1,100", "1,250", VIOLATED),
    ("1,250", "1,100", "1,100", HOLDS),
    ("9,5", "9,6", "9,6", HOLDS),
    ("9,5", "9,6", "9,7", UNKNOWN),
    ("4,17", "5,18", "5,19", UNKNOWN),  # The second number may be a request's.
    ("4,17", "5,18", "4,19", VIOLATED),
])  # fmt: skip
def test_values_are_compared_whole(first, second, read, code):
    log = f"10:00:01 a put {first} / 10:00:02 a put {second} / 10:00:03 a get {read}"
    assert verdict(log, *CALLS) == code


def test_the_template_of_a_mapping_reads_a_number_whole():
    rows = [{"node": "a", "msg": f"leads term {term}, at last"} for term in ("1,001", "1'002")]
    Path("run.jsonl").write_text("".join(f"{json.dumps(row)}\n" for row in rows))
    Path("run.toml").write_text(
        '[templates.msg]\n"leads term {term} ..." = "internal"\n'
        '[event]\nprocess = "node"\nkind = "meaning"\n"raft.term" = "term"\n'
    )
    assert tracekit.read_trace("run.jsonl", "run.toml").columns["raft.term"].array.tolist() == [
        1001,
        1002,
    ]


@pytest.mark.slow
@pytest.mark.parametrize("mark", ",'")
def test_a_guessed_template_reads_a_number_whole(mark):
    lines = (f"12:00:0{n} Node n{n} became leader for term 1{mark}00{n}" for n in (1, 2))
    assert verdict(" / ".join(lines), options="--accept") == HOLDS
