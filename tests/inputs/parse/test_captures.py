"""The kernels that cut parts out of strings agree with RE2, and a long log reads like a short
one.
"""

import random
import re

import pyarrow as pa
import pyarrow.compute as pc
import pytest

from benchmarks.recordings import record
from tracekit.inputs.parse import values
from tracekit.inputs.parse.regex import captures
from tracekit.inputs.parse.regex.captures import extract_groups, values_of_key
from tracekit.inputs.parse.regex.programs import compile_program
from tracekit.inputs.read.tables import cells
from tracekit.inputs.whole.one_file import read_trace
from tracekit.kernels import engine

ATOMS = [
    *"aabB1 .=]{é",
    r"\d",
    r"\w",
    r"\S",
    r"\s",
    r"\x20",
    r"\.",
    "[ab]",
    "[^a ]",
    "[]a]",
    "[[:upper:]]",
    r"\pL",
]
ANCHORS = ["^", "$", r"\A", r"\z", r"\b", "(?i)", "(?-i)"]
REPEATS = ["*", "+", "?", "{2}", "{1,}", "{0,2}", "{0}", "{,2}", "{01}"]


@pytest.fixture
def always_kernel(monkeypatch):
    monkeypatch.setattr(captures, "KERNEL_FROM", 0)
    monkeypatch.setattr(engine, "COMPILE_FROM", 0)


def random_expression(draw, names, depth):
    def piece():
        if draw.random() < 0.1:
            return draw.choice(ANCHORS)
        if depth and draw.random() < 0.4:
            opening = draw.choice([f"(?P<g{next(names)}>"] * 3 + ["(?:", "(?i:", "(?s-i:"])
            item = f"{opening}{random_expression(draw, names, depth - 1)})"
        else:
            item = draw.choice(ATOMS)
        return item + (
            draw.choice(REPEATS) + draw.choice(["", "", "?"]) if draw.random() < 0.4 else ""
        )

    return "|".join(
        "".join(piece() for _ in range(draw.randint(0, 3)))
        for _ in range(draw.choice([1, 1, 2, 3]))
    )


def compare_random_expressions(seed, count):
    """Returns how many of the expressions the kernel took."""
    draw = random.Random(seed)
    taken = 0
    strings = ["".join(draw.choices("aaabbAB1 .=]{\v", k=draw.randint(0, 9))) for _ in range(150)]
    texts = pa.array(["cut off", *strings, None, "aé b", "a\nb", "ab" * 2000], pa.large_string())[
        1:
    ]
    for _ in range(count):
        names = iter(range(1000))
        expression = (
            f"(?m){random_expression(draw, names, 1)}(?P<last>{random_expression(draw, names, 2)})"
        )
        try:
            expected = pc.extract_regex(texts, expression)
        except pa.ArrowInvalid:
            continue
        assert extract_groups(texts, expression).to_pylist() == expected.to_pylist(), expression
        taken += compile_program(expression) is not None
    return taken


@pytest.mark.slow
def test_groups_are_those_of_re2(always_kernel):
    assert compare_random_expressions(0, 600) > 250


@pytest.mark.parametrize("compile_from", [0, 1 << 60])
def test_exponential_backtracking_is_left_to_re2(always_kernel, monkeypatch, compile_from):
    monkeypatch.setattr(engine, "COMPILE_FROM", compile_from)
    texts = pa.array(["a" * 60 + "c", "aab", "c"])
    found = extract_groups(texts, "^(?:(?P<b>(?:a+)+b)|(?P<c>a+c))").to_pylist()
    assert found == [{"b": "", "c": "a" * 60 + "c"}, {"b": "aab", "c": ""}, None]


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("compile_from", [0, 1 << 60])
@pytest.mark.parametrize("key", ["k", "a.k", "é"])
def test_values_of_a_key_follow_their_grammar(monkeypatch, compile_from, key):
    monkeypatch.setattr(engine, "COMPILE_FROM", compile_from)
    draw = random.Random(1)
    parts = [key, key, f" {key}=", f"{key}: ", *"=:'\" []{},;)-._5xü\t"]
    texts = pa.array(["".join(draw.choices(parts, k=draw.randint(0, 9))) for _ in range(4000)])
    number = r"(?:[-+$]?\d+(?:[,.'_]\d+)*(?![\d=:]))?"
    value = rf"""(?:"(?P<quoted>[^"]*)"|'(?P<single>[^']*)'|(?P<plain>\[[^\]]*\]|\{{[^}}]*\}}|{number}[^\s,;)\]}}]*))"""
    grammar = (
        rf"(?:^|[^\w.-]){re.escape(key)}(?:(?:=|'?: ?){value}| (?P<number>(?=\d){number}[\w.]*))"
    )
    matches = (re.search(grammar, text, re.ASCII) for text in texts.to_pylist())
    expected = ["".join(match.groups("")) if match else "" for match in matches]
    assert values_of_key(texts, key).to_pylist() == expected and sum(map(bool, expected)) > 500


@pytest.mark.slow
@pytest.mark.parametrize("format", ["pairs", "sentences", "nested"])
def test_a_long_log_reads_like_a_short_one(tmp_path, monkeypatch, format):
    path = record(f"register-1.{format}", tmp_path, 0.001)
    lines = path.read_text().splitlines()
    odd = [line.replace("INFO", "INFO ").replace("StoreClient", "Störe") for line in lines[700:900]]
    path.write_text("\n".join([*lines[:700], "", "  at Foo.bar(Foo.java:1)", *odd, *lines[900:]]))
    short = read_trace(path, f"{path}.toml")
    for module, name, size in [
        (captures, "KERNEL_FROM", 0),
        (captures, "SLICE", 300),
        (cells, "SLICE", 300),
    ]:
        monkeypatch.setattr(module, name, size)
    monkeypatch.setattr(values, "LONG", 300)
    long = read_trace(path, f"{path}.toml")
    assert len(long) == 2000 and long.to_pandas().astype(str).equals(short.to_pandas().astype(str))
    assert (long.accounts, long.set_aside, long.inferred) == (
        short.accounts,
        short.set_aside,
        short.inferred,
    )
