"""The kernels that scan a history give each value as the full parser does."""

import json
import random
import re

import numpy as np
import pytest

from tests.support.corpora import CORPORA, WANTED
from tracekit.inputs.open.pieces import Text
from tracekit.inputs.parse import edn
from tracekit.inputs.parse.json.columns import JsonColumn
from tracekit.inputs.read.formats.jepsen import scan as scanning
from tracekit.inputs.read.formats.jepsen.values import _micro_operations

pytestmark = pytest.mark.slow

NUMBERS = ["0", "7", "42", "9" * 18, "8" + "9" * 18, "1799060318275702977"]
IN_BOTH = ["-1", "-0", "1.5", "1e3", "9" * 19, "1" + "0" * 19, "true", '"7"', "[1]", '""']
IN_EDN = ["nil", "+3", "12N", "1/2", "007", "5x", "nile", "null", "n", ":nil", "#inst 5", "(nil)"]
IN_JSON = ["null", '"null"', '{"a":1}']
UNREADABLE = "unreadable"


def parse_fully(text, is_json):
    try:
        return scanning._canonical_json(text) if is_json else scanning.canonical_edn(text)
    except ValueError:
        return UNREADABLE


def cells_of(column: JsonColumn):
    unreadable = {}
    values = column.report(unreadable.setdefault).column()
    cells = (values.at(row) for row in range(len(values)))
    texts = [None if cell is None else str(cell) for cell in cells]
    return [UNREADABLE if row in unreadable else text for row, text in enumerate(texts)]


def draw_forms(draw, is_json, count):
    """Returns mostly numbers, so that many batches have nothing else."""
    others = IN_BOTH + (IN_JSON if is_json else IN_EDN)
    usual = [*NUMBERS, "null" if is_json else "nil"]
    return [draw.choice(others if draw.random() < 0.1 else usual) for _ in range(count)]


def scan(tmp_path, monkeypatch, lines, is_json, is_compiled):
    monkeypatch.setattr(scanning, "OPERATIONS", 5)
    monkeypatch.setattr(scanning, "BYTES_PER_STEP", 1e-6 if is_compiled else 10**9)
    return scanning.scan(Text(tmp_path / "history", "\n".join(lines).encode()), as_json=is_json)


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("is_compiled", [False, True])
@pytest.mark.parametrize("is_json", [False, True])
@pytest.mark.parametrize("seed", range(3))
def test_the_values_of_maps(tmp_path, monkeypatch, seed, is_json, is_compiled):
    draw = random.Random(seed)
    keys = ["index", "time", "key"]
    rows = []
    lines = []
    for _ in range(600):
        own_keys = draw.sample(keys, draw.randint(1, 3)) if draw.random() < 0.1 else keys
        row = dict(zip(own_keys, draw_forms(draw, is_json, 3), strict=False))
        pairs = (f'"{key}":{form}' if is_json else f":{key} {form}" for key, form in row.items())
        separator = "," if is_json else draw.choice([", ", ", ", ", ", " ", "\t", " ,"])
        rows.append(row)
        lines.append(f"{{{separator.join(pairs)}}}")

    maps = scan(tmp_path, monkeypatch, lines, is_json, is_compiled)
    for key in keys:
        expected = [parse_fully(row[key], is_json) if key in row else None for row in rows]
        assert cells_of(maps.columns[key]) == expected


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("is_compiled", [False, True])
@pytest.mark.parametrize("is_json", [False, True])
@pytest.mark.parametrize("seed", range(3))
def test_the_elements_of_vectors(tmp_path, monkeypatch, seed, is_json, is_compiled):
    monkeypatch.setattr("tracekit.inputs.parse.json.columns.ROWS", 5)
    keys = draw_forms(random.Random(seed), is_json, 600)
    line = '{"value":[["r",%s],["r",%s,0]]}' if is_json else "{:value [[:r %s] [:r %s 0]]}"
    lines = [line % pair for pair in zip(keys[::2], keys[1::2], strict=True)]

    maps = scan(tmp_path, monkeypatch, lines, is_json, is_compiled)
    _, (_, read, values) = _micro_operations(maps.source, maps.values, np.ones(len(lines), bool))
    assert cells_of(read) == [parse_fully(key, is_json) for key in keys]
    assert cells_of(values) == [None, "0"] * len(lines)


HISTORIES = sorted(path for top in (CORPORA, WANTED) for path in top.glob("**/*.edn"))


@pytest.mark.parametrize("path", HISTORIES, ids=lambda path: path.name)
def test_recorded_histories(path):
    maps = scanning.scan(Text(path))
    rows = np.flatnonzero(maps.status == 0)
    columns = maps.columns | {"value": JsonColumn.of(maps.source, maps.values, lambda *_: None)}
    cells = {key: cells_of(column) for key, column in columns.items()}
    for row, text in zip(rows.tolist(), maps.texts(rows), strict=True):
        try:
            expected = json.loads(edn.to_json(edn.parse(text)))
        except edn.EdnError:  # A remark may hold whatever Clojure prints.
            assert re.search("#<|#object|#error|#'|0x", text)
            continue
        for key, value in expected.items():
            cell = cells[key][row] if key in cells else None
            assert (cell and json.loads(cell)) == value
