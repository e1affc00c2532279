"""A template reads the same values in a mapping as with ``--line``, in a log of any length."""

import random

import pyarrow as pa
import pytest

from tracekit.errors import TracekitError
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.matching.lines import unquote
from tracekit.inputs.read.descriptions.matching.templates import compile_line
from tracekit.inputs.read.language import message_templates
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import parse_line
from tracekit.inputs.read.language.message_templates import apply_templates, compile_template

TEMPLATES = {"put {key} {value}": "a", "put ...": "", "{} got {value,...}": "b", "{key}=...": "c"}
PIECES = ["put", "put", "got", "x=", "1,", "7", "''", '"a b"', "[1 2]", "3 ms", "a.b:"]
VALUES = [
    *("7", "-1.5", "1,250", "1'250", "9,5", "1,250 ms", "n-1", "host:70", "Zürich", "（甲）"),
    *("[[1,2],[3]]", "{a {b 1} 2}", "(1, (2, 3))", "<nil>", "[]", '"a b"', "'a'", r'"a \" b"'),
]


def read_as_mapping(template: str, texts: list[str]) -> dict[str, list]:
    columns = apply_templates([compile_template(template, "")], Values.of_texts(pa.array(texts)))
    return {name: columns[name].texts().to_pylist() for name in "vw" if name in columns}


def read_as_line(template: str, texts: list[str]) -> dict[str, list]:
    line = parse_line(f"{template} => event")
    groups = compile_line(line, Description((line,))).exact.extract(pa.array(texts)).flatten()
    values = (unquote(Values.of_texts(group)).texts().to_pylist() for group in groups[1:-1])
    return dict(zip(line.placeholders, values, strict=True))


@pytest.mark.parametrize(("template", "message"), [
    ("stored {v} ok", "stored V ok"),
    ("stored {v} as {w}", "stored V as W"),
    ("{v} -> {w} ...", "V -> W, and so on"),
    ("... v={v} ... w={w}", "put v=V (twice) w=W"),
    ("got {v...} from {} at {w}", "got V from W at W"),
])  # fmt: skip
def test_both_spellings_read_the_same_values(template, message):
    pairs = [(v, w) for v in VALUES for w in VALUES]
    texts = [message.replace("V", v).replace("W", w) for v, w in pairs]
    expected = {"v": [v.strip("\"'") for v, _ in pairs]}
    if "{w}" in template:
        expected["w"] = [w.strip("\"'") for _, w in pairs]
    assert read_as_mapping(template, texts) == read_as_line(template, texts) == expected


@pytest.mark.parametrize(("template", "text", "value"), [
    ("got {v}", "got\n7", "7"),
    (r"got {v} \n", r"got 7 \n", "7"),
    ("got {v...}", "got a b ", "a b"),
    ("got {v...} ...", "got a b", "a"),
    ("got {v} ...", "got [1]", "[1]"),
    ("got {v}", "got 7 more", None),
    ("{v} locked ...", "a lockedOut", None),
])  # fmt: skip
def test_a_template_covers_the_whole_message(template, text, value):
    assert read_as_mapping(template, [text]) == {"v": [value]}


@pytest.mark.parametrize("template", ["{v} {v}", "{} " * 31])
def test_an_unusable_template_is_an_error(template):
    with pytest.raises(TracekitError, match="TK203"):
        compile_template(template, "")


@pytest.mark.parametrize("others", [[], ["甲，乙", "é", "→", "5µs"]])
def test_few_messages_are_matched_like_many(monkeypatch, others):
    rng = random.Random(0)
    texts = [" ".join(rng.choices(PIECES + others, k=rng.randint(1, 4))) for _ in range(3000)]
    templates = [compile_template(*entry) for entry in TEMPLATES.items()]

    def read():
        columns = apply_templates(templates, Values.of_texts(pa.array([*texts, None])))
        return [(name, values.texts().to_pylist()) for name, values in columns.items()]

    expected = read()
    monkeypatch.setattr(message_templates, "FEW_MESSAGES", 0)
    assert read() == expected


@pytest.mark.parametrize("value", VALUES)
def test_a_value_is_read_alike_alone_and_among_others(value):
    among_others = read_as_mapping(
        "stored {v} ok", [f"stored {one} ok" for one in (value, *VALUES)]
    )
    assert read_as_mapping("stored {v} ok", [f"stored {value} ok"]) == {"v": among_others["v"][:1]}
