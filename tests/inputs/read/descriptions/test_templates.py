"""What a template matches, and which fields its verbs get."""

import random
import re

import pyarrow as pa
import pytest

from tests.inputs.read.descriptions.support import LEADER, column
from tracekit.inputs.parse.regex.captures import KERNEL_FROM
from tracekit.inputs.read.descriptions.matching.templates import compile_line
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import parse_line


def compiled(template):
    line = parse_line(f"{template} => event")
    return compile_line(line, Description((line,)))


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize(("template", "text", "value"), [
    ("got {x}", "INFO got a-1. Next", "a-1"),
    ("got {x}", "got\t  7", "7"),
    ("got {x}", 'got "a b" c', "a b"),
    ("got {x}", "got {put {k 1} 2} c", "{put {k 1} 2}"),
    ("got {x...}", "got set k=1  ", "set k=1"),
    ("got {x...} at {}", "got set k at 1 at 2", "set k"),
    ("got {x,...}", "got a, b,c now", "a, b,c"),
    ("{x} left", "12:00:00 [main] node-12 left", "node-12"),
    ("{x} left", "see Zürich left", "Zürich"),
    ("a ... {x} left", "a b host:70 left", "host:70"),
    ("a ... b={x}", "a ab=1 b=2", "2"),
    ("[{x}] ... done", "[n1]done", "n1"),
    ("节点{x}成为", "日志节点3成为领导", "3"),
    ("a => {x}", "a => b", "b"),
    (r"begin\nx={x}", "10:00:00 begin now /  / 10:00:01 x=4", "4"),
    ("(.*)+ {x}", "(.*)+ b", "b"),
])  # fmt: skip
def test_a_placeholder_takes_its_value(template, text, value):
    assert list(map(str, column(text, "x", f"{template} => event"))) == [value]


def matches_by_definition(pieces, text):
    """Whether the pieces occur in order, without beginning or ending inside a word."""
    edges = [
        at
        for at in range(len(text) + 1)
        if not (at and re.fullmatch(r"\w\w", text[at - 1 : at + 1]))
    ]
    end = 0
    for piece in pieces:
        ends = [
            at + len(piece)
            for at in edges
            if at >= end and text.startswith(piece, at) and at + len(piece) in edges
        ]
        if not ends:
            return False
        end = ends[0]
    return True


@pytest.mark.slow
def test_neither_a_template_nor_a_gap_splits_a_word():
    rng = random.Random(1)
    texts = ["".join(rng.choices("ab :-", k=rng.randrange(10))) for _ in range(400)]
    for _ in range(150):
        pieces = [
            "".join(rng.choices("ab:-", k=rng.randint(1, 2))) for _ in range(rng.randint(1, 3))
        ]
        expressions = compiled(" ... ".join(pieces))
        found = expressions.found.found_in(pa.array(texts))
        assert found.tolist() == [matches_by_definition(pieces, text) for text in texts], pieces
        assert expressions.near.found_in(pa.array(texts))[found].all(), pieces


@pytest.mark.slow
@pytest.mark.parametrize(
    "template", ["{x} a ... b {lamport}", "[{x}] ... {y...} b", "{lamport} ... {vclock}"]
)
def test_a_long_log_is_cut_like_a_short_one(template):
    rng = random.Random(2)
    words = ["a", "b", "ab", "12", "-3", "[a]", "[1, 2]", '"a b"', "n:1", "é"]
    texts = pa.array([" ".join(rng.choices(words, k=12)) for _ in range(2000)])
    exact = compiled(template).exact
    long = pa.concat_arrays([texts] * (KERNEL_FROM // texts.nbytes + 1))
    assert exact.extract(texts).null_count < len(texts)
    assert exact.extract(long)[: len(texts)].to_pylist() == exact.extract(texts).to_pylist()


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "text", ["n1 leads term 5.", "n1 leads term 5:now", "[n1] leads term [5]", "'n1' leads term 05"]
)
def test_numbers_and_names_lose_their_punctuation(text):
    assert column(text, "raft.term", LEADER) == [5]
    assert column(text, "process", LEADER) == ["n1"]


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("text", [
    '{"who": "n1", "msg": "won", "t": 3}',
    '10:00:00 INFO won {"who": "n1", "t": 3}',
    '[ /   { /     "who": "n1", /     "msg": "won", /     "t": 3 /   } / ]',
    'who=n1 msg="won" t=3',
    "who,what,t / n1,won,3",
    "Who;What;T / n1;won;3",
    "Elections of today / who\twhat\tt / n1\twon\t3",
])  # fmt: skip
def test_the_right_side_can_use_any_column(text):
    lines = ("* => process={who}", "won => leader term={t}")
    assert column(text, "raft.term", *lines) == [3]
    assert column(text, "process", *lines) == ["n1"]


def test_a_setting_joins_constants_and_placeholders():
    assert column("server 1 up", "process", '{type} {id} up => event process="{type} #{id}"') == [
        "server #1"
    ]


def test_a_full_name_has_the_fields_of_its_domain():
    line = "for {lease_ns} => lock.grant name=db"
    assert column("for 10 s", "lock.lease_ns", line) == [10**10]
    assert column("for 10 s", "lock.name", line) == ["db"]


def test_matches_are_counted_in_each_process():
    assert column(
        "a did x / b did x / a did y", "smr.index", "{process} did {command} => apply index={#}"
    ) == [1, 1, 2]


def test_a_header_lasts_until_the_next_and_yields_to_a_lines_own_fields():
    lines = ("== {process} == => header", "{process} says hi => event", "tick => event")
    assert column("== a == / tick / c says hi / tick / == b == / tick", "process", *lines) == [
        "a",
        "c",
        "a",
        "b",
    ]


def test_a_placeholder_that_is_not_a_field_gets_no_meaning_from_its_name():
    assert column("n1 won 3 at 9", "logged_index", "{process} won {term} at {index} => leader") == [
        9
    ]


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(("first", "second"), [
    ("2026-03-04T10:00:00Z", "2026-03-04T10:00:01.5Z"),
    ("[2026-03-04 10:00:00,000]", "[2026-03-04 10:00:01,500]"),
    ("INFO:root:2026/03/04 10:00:00:0", "INFO:root:2026/03/04 10:00:01:500"),
    ("[INFO] [main] 9:59:59", "[INFO] [main] 10:00:00.5"),
    ("23:59:59.000", "00:00:00.500"),
    ("Mar  4 10:00:00", "Mar  4 10:00:01.500"),
    ("Wed Mar 04 10:00:00 UTC 2026", "Wed Mar 04 10:00:01.5 UTC 2026"),
    ("04.03.2026 10:00:00", "04.03.2026 10:00:01,5"),
    ("12:59:59 PM", "1:00:00.5 PM"),
    ("3/4/2026 12:59:59 PM", "3/4/2026 1:00:00.5 PM"),
    ("I0304 10:00:00.000000", "I0304 10:00:01.500000"),
    ("1772618400.0", "1772618401.5"),
    ("ts=1772618400000", "ts=1772618401500"),
    ("10:00:00 noise /", "10:00:01.5 noise /"),
])  # fmt: skip
def test_a_lines_time_needs_no_description(first, second):
    early, late = column(f"{first} tick / {second} tick", "time_ns", "tick => event")
    assert late - early == 1_500_000_000
