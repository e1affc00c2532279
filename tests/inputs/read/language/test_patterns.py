"""A pattern in a mapping means what it means to Python's `re`, whichever engine matches it."""

import re
import subprocess
import sys
from pathlib import Path

import pyarrow as pa
import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from tracekit.errors import TracekitError
from tracekit.inputs.parse.regex.expressions import Expression
from tracekit.inputs.read.language import patterns
from tracekit.inputs.read.language.patterns import Backtracking, compile_pattern
from tracekit.inputs.read.mappings.reader import read_mapped
from tracekit.trace.trace import Trace

EVENT = '[event]\nprocess = "node"\nkind = { constant = "internal" }\n'


def first_group(pattern: str, text: str) -> str | None:
    (groups,) = compile_pattern(pattern, "", unnamed=True).extract(pa.array([text])).to_pylist()
    return groups and next(iter(groups.values()))


def read(folder: Path, log: str, mapping: str) -> Trace:
    (folder / "node.log").write_text(log)
    (folder / "node.toml").write_text(mapping)
    return read_mapped(folder / "node.log", folder / "node.toml")[0]


@pytest.mark.parametrize(("pattern", "text", "expected"), [
    (r"\d+\Z", "1 2", "2"), (r"a{,2}", "aaa", "aa"), (r"ba{,}", "baaa", "baaa"), (r"a{02}", "aaa", "aa"),
    ("(?x) a \\ (?<n> \\d+ )  # a [comment", "a 12", "12"), (r"(?x: a b ) c", "ab c", "ab c"),
    (r"a(?#comment)b", "ab", "ab"), (r"(?a)\w+", "né", "n"), (r"(?L)\w+", "né", "n"), (r"[\b]", "a\b", "\b"),
    (r"a\sb", "a\vb", "a\vb"), (r"\S+", "é\vb", "é"), (r"[\x80-\xff]+", "a→é", "→é"), (r"[[a]+", "b[a", "[a"),
    (r"\(?<a>", "<a>", "<a>"), (r"x{a<=1}", "x{a<=1}", "x{a<=1}"), (r"(?i)A(?-i:b)", "aBab", "ab"),
    (r"\xe2\x86\x92(\w)", "a→b", "b"), (r"\xe9\xe9", "éé", "éé"),
    (r"[[:alpha:]]+", "1ab", "ab"), (r"\pL+", "1né", "né"), (r"\d\z", "1 2", "2"), (r"a(?i)b", "aB", "aB"),
])  # fmt: skip
def test_re2_matches_what_it_can(pattern: str, text: str, expected: str) -> None:
    assert isinstance(compile_pattern(pattern, ""), Expression)
    assert first_group(pattern, text) == expected


@pytest.mark.parametrize(("pattern", "text", "expected"), [
    (r"\d(?=ms)", "1s 2ms", "2"), (r"\d(?!s)", "1s 2ms", "2"), (r"(?<=t)\d", "n1 t2", "2"), (r"(?<!n)\d", "n1 t2", "2"),
    (r"(\w)\1", "abb", "b"), (r"(?<q>\w)(?P=q)", "abb", "b"), (r"(['\"])(?<v>.*?)\1", "'a\"b'", 'a"b'),
    (r"(?>a+)a", "aaa", None), (r"a++a", "aaa", None), (r"(<)?(?<n>\d)(?(1)>|;)", "<1 2;", "2"),
    (r"a{1001}", "a" * 1002, "a" * 1001), (r"(?=x)x{a<=1}", "x{a<=1}", "x{a<=1}"), (r"(?=1)1\Z", "1\n", None),
    ("(a)" * 11 + r"(b)\12", "a" * 11 + "bb", "a"),
], ids=lambda value: str(value)[:30])  # fmt: skip
def test_backtracking_matches_the_rest(pattern: str, text: str, expected: str | None) -> None:
    assert isinstance(compile_pattern(pattern, ""), Backtracking)
    assert first_group(pattern, text) == expected


ATOMS = st.sampled_from(
    [
        "a",
        "B",
        "1",
        r"\ ",
        ".",
        r"\d",
        r"\W",
        r"\s",
        r"[^\S1]",
        "[a-c]",
        "[^a]",
        r"\x1b",
        "(?:a|1B)",
    ]
)
REPEATS = st.sampled_from(["", "", "*", "+", "?", "*?", "{,2}", "{2}", "{1,}", "++"])
PIECES = st.tuples(ATOMS, REPEATS).map("".join) | st.sampled_from(
    ["^", "$", r"\A", r"\Z", r"\b", r"\1", " "]
)
GROUPS = st.sampled_from(
    ["({})", "({})?", "(?:{}|a)", "(?={})", "(?!{})", "(?i:{})", "(?>{})", "(?<=a){}"]
)
PATTERNS = st.recursive(
    PIECES,
    lambda inner: st.builds(str.format, GROUPS, inner) | st.lists(inner, max_size=4).map("".join),
    max_leaves=8,
)


@given(
    st.sampled_from(["", "(?x)", "(?i)", "(?s)"]),
    PATTERNS,
    st.lists(st.text("abB1 \v\x1b", max_size=6), max_size=8),
)
def test_patterns_agree_with_python(flags: str, body: str, texts: list[str]) -> None:
    try:
        python = re.compile(flags + body, re.MULTILINE | re.ASCII)
    except re.error:
        assume(False)
    matches = [python.search(text) for text in texts]
    pattern = compile_pattern(flags + body, "", unnamed=True)
    column = pa.array(texts, pa.string())
    assert pattern.found_in(column).tolist() == [match is not None for match in matches]
    groups = [row and tuple(row.values()) for row in pattern.extract(column).to_pylist()]
    assert groups == [match and (match.groups("") or (match[0],)) for match in matches]


@pytest.mark.parametrize(
    ("pattern", "words"),
    [
        ("(?=a)(", "unterminated"),
        ("(?=a)(?:a{9999}){9999}", "smaller counts"),
        ("(?=a)" * 1000, "at most"),
        (r"(?=a)\pL", "RE2 does not support"),
        ("(?=" * 900 + ")" * 900, "recursion"),
    ],
    ids=lambda value: value[:30],
)
def test_an_unusable_pattern_is_explained(pattern: str, words: str) -> None:
    with pytest.raises(TracekitError, match=words) as caught:
        compile_pattern(pattern, "")
    assert caught.value.code == "TK203"


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "log", ["a" * 60 + "!\n", ("a" * 20 + "!\n") * 5000], ids=["one line", "many lines"]
)
def test_running_out_of_time_is_an_error(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, log: str
) -> None:
    monkeypatch.setattr(patterns, "TIME_LIMIT_S", 0.1)
    with pytest.raises(TracekitError, match="takes too long") as caught:
        read(tmp_path, log, "[text]\npattern = '^(?=a)(?<node>a|aa)+$'\n" + EVENT)
    assert (
        caught.value.code == "TK203"
        and "line 2" in str(caught.value)
        and "aaa!" in str(caught.value)
    )


def test_every_pattern_of_a_mapping_may_look_around(tmp_path: Path) -> None:
    mapping = (
        "only = '^(?!#)'\n[text]\npattern = '^(?!banner)(?<node>\\w+) (?<rest>.*)\\Z'\n"
        "ignore = '^(?=banner)'\n"
        + EVENT
        + "lamport = { column = 'rest', pattern = '(?<=t=)\\d{,3}' }\n"
    )
    trace = read(tmp_path, "# comment\nbanner 1\na n=1 t=7\n", mapping)
    assert (trace.processes, trace.fields(0)["lamport"], str(trace.set_aside)) == (
        ("a",),
        7,
        "2 lines ignored",
    )


def test_a_filter_sees_the_end_of_a_json_line(tmp_path: Path) -> None:
    assert read(
        tmp_path, '{"node":"a"}\n{"node":"b"}\n', "only = 'a\"}\\Z'\n" + EVENT
    ).processes == ("a",)


@pytest.mark.parametrize(
    "pattern", [r"^\x1b\[\d+m(?<node>\w+)\x1b", r"^\033\[32m(?<node>\w+)", r"^(?<node>\w+) up"]
)
def test_colors_stay_only_if_a_pattern_names_them(tmp_path: Path, pattern: str) -> None:
    assert read(
        tmp_path, "\x1b[32mn1\x1b[0m up\n", f"[text]\npattern = '{pattern}'\n" + EVENT
    ).processes == ("n1",)


@pytest.mark.slow
def test_the_backtracking_engine_is_imported_only_when_needed() -> None:
    code = (
        "import sys, tracekit.inputs.read.language.patterns as p; p.compile_pattern('a{,8}', ''); "
        "sys.exit('regex' in sys.modules)"
    )
    assert subprocess.call([sys.executable, "-c", code]) == 0
