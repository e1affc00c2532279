"""Remembering the matches of templates changes no column."""

import random

import pyarrow as pa
import pytest

from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.language import message_templates
from tracekit.inputs.read.language.message_templates import apply_templates, compile_template

TEMPLATES = {"put {key} {value}": "a", "put ...": "", "{} got {value,...}": "b", "{key}=...": "c"}
PIECES = ["put", "put", "got", "x=", "1,", "7", "''", '"a b"', "[1 2]", "3 ms", "a.b:"]


@pytest.mark.parametrize("others", [[], ["甲，乙", "é", "→", "5µs"]])
def test_both_ways_to_match_give_the_same_columns(monkeypatch, others):
    rng = random.Random(0)
    texts = [" ".join(rng.choices(PIECES + others, k=rng.randint(1, 4))) for _ in range(3000)]
    templates = [compile_template(*entry) for entry in TEMPLATES.items()]

    def read():
        columns = apply_templates(templates, Values.of_texts(pa.array([*texts, None])))
        return [(name, values.texts().to_pylist()) for name, values in columns.items()]

    expected = read()
    monkeypatch.setattr(message_templates, "MANY_TEMPLATES", 0)
    assert read() == read() == expected
    monkeypatch.setattr(message_templates, "MAX_REMEMBERED", 10)
    assert read() == expected
