"""Guesses ``--per``: the id is the kind of word whose values the most shapes of line share.

A host's name is in many shapes too, but it has few values, and each stays for the whole log.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence

import pyarrow as pa

from tracekit.english.labels import BEFORE_ID
from tracekit.inputs.lines.shapes import find_shapes
from tracekit.inputs.lines.times import without_time

SAMPLED_LINES = 1500
MAX_LINE = 600
MIN_IDS = 8
_WORD = re.compile(r"(?<![\w.-])(?=[\w-]*\d)\w+(?:-\w+)*(?![\w-]|[.:]\d)")
_KEY = re.compile(r"""([A-Za-z_][\w.-]*)(?:["']: ?|=)["']?$""")
_LABEL = re.compile(r"(?<![\w-])[A-Za-z][A-Za-z_.]+[^\w{}\\.]{1,3}$")
_CLOSING = {"[": "]", "(": ")", "<": ">"}
_MEASURE = re.compile(r"\d+[A-Za-zµ]{1,3}|0x\w+|\d{4}-\d\d-\d\d.*")


def suggest_per(lines: Sequence[str]) -> str:
    """Returns a value for ``--per``, given a sample of lines, or nothing if no id stands out."""
    lines = [without_time(line[:MAX_LINE]) for line in lines]
    shapes = find_shapes(pa.array(lines, pa.large_string())).codes.tolist()
    values_by_per = defaultdict(set)
    shapes_by_value = defaultdict(set)
    for line, shape in zip(lines, shapes, strict=True):
        for per, value in _find_candidates(line):
            values_by_per[per].add(value)
            shapes_by_value[value].add(shape)

    def score(per: str) -> int:
        return sum(len(shapes_by_value[value]) - 1 for value in values_by_per[per])

    likely = [
        per
        for per, values in values_by_per.items()
        if per and MIN_IDS <= len(values) <= 1.25 * score(per)
    ]
    return max(likely, key=lambda per: (score(per), "{id}" not in per), default="")


def _find_candidates(line: str) -> Iterator[tuple[str, str]]:
    """Yields each word that may be an id, after the ``--per`` that would find it there."""
    for word in _WORD.finditer(line):
        value = word[0]
        before = line[max(word.start() - 40, 0) : word.start()]
        is_number = value.isdecimal()
        if is_number and not BEFORE_ID.search(before[-10:]):
            continue
        if not is_number and (len(value) < 4 or _MEASURE.fullmatch(value)):
            continue
        per = ""
        if key := _KEY.search(before):
            per = key[1]
        elif label := _LABEL.search(before):
            per = f"{label[0]}{{id}}{_CLOSING.get(label[0][-1], '')}"
        if not is_number:
            yield per, value
        elif BEFORE_ID.search(per.partition("{id}")[0]):
            yield per, f"{per} {value}"
