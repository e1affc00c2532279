"""Decides what a JSON record is, and splits many of them at once.

The kernel splits strict JSON. Whatever it refuses goes to `parse_object`, which also takes what
loggers and `printf` write in its place, so a record means the same in a small file and in a large
one.
"""

import json
import re
from collections.abc import Collection
from itertools import accumulate
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
lazy import msgspec

from tracekit.base import exact_json
from tracekit.base.arrays import Int64
from tracekit.base.arrow_functions import match_regex
from tracekit.inputs.parse.json.cells import JsonText, Members
from tracekit.trace.columns import matching, numbers_of

FEW_LINES = 200
"""Python parses this many lines in less time than it takes to import msgspec."""
REPEATED_KEY = "the object has two different values for {}"
MAX_KEYS = 40

_SLOPPY = re.compile(
    r'(?i)"(?:[^"\\]++|\\.)*+"?|(?<![\s,\[{])\s*+,\s*+(?=[\]}]|\Z)|-?\b(?:nan|inf(?:inity)?)\b'
)
_SURROGATE = re.compile(r"(?i)\\ud[89ab]\w\w\\ud[c-f]\w\w|(?P<lone>\\ud[89a-f]\w\w)|\\.")


def parse_object(line: bytes) -> dict[str, Any] | None:
    """Parses a record, or returns None unless it is a JSON object.

    It may have NaN, a comma after its last member or after itself, tabs in strings, and halves of
    surrogate pairs.
    """
    if not line.lstrip().startswith(b"{"):
        return None
    try:
        text = escape_lone_surrogates(line.decode())
        try:
            row: dict[str, Any] = exact_json.loads(text)
        except ValueError:
            row = exact_json.loads(_as_strict_json(text))
    except ValueError, RecursionError:
        return None
    return row


def escape_lone_surrogates(text: str) -> str:
    """Turns JSON's escape for half of a pair into text, because a column cannot hold that half.

    Different halves stay different.
    """
    if "\\ud" not in text and "\\uD" not in text:
        return text
    return _SURROGATE.sub(lambda escape: f"\\{escape[0]}" if escape["lone"] else escape[0], text)


def _as_strict_json(text: str) -> str:
    """Removes final commas, escapes tabs, and quotes the names of numbers that are not finite."""
    return _SLOPPY.sub(_repair, text)


def _repair(token: re.Match[str]) -> str:
    text = token[0]
    if text.startswith('"'):
        return text.replace("\t", "\\t")
    if "," in text:
        return ""
    if "nan" in text.lower():
        return '"NaN"'
    return '"-Infinity"' if text.startswith("-") else '"Infinity"'


def is_start_of_object(line: str) -> bool:
    """Whether a line opens an object and ends inside it.

    One that closes it may hold a whole record.
    """
    brackets = re.sub(r'"(?:[^"\\]++|\\.)*+"?|[^{}]', "", line)
    depths = accumulate(1 if bracket == "{" else -1 for bracket in brackets)
    return line.lstrip().startswith("{") and all(depths) and not line.rstrip().endswith("}")


def parse_lines(lines: list[bytes]) -> list[dict[str, Any] | None]:
    """Does what `parse_object` does for each line, several times as fast."""
    if len(lines) < FEW_LINES:
        return list(map(parse_object, lines))
    needs_care = matching(pa.array(lines, pa.large_binary()), exact_json.UNUSUAL_NUMBER).tolist()
    rows = []
    for line, is_unusual in zip(lines, needs_care, strict=True):
        try:
            row = parse_object(line) if is_unusual else msgspec.json.decode(line)
        except ValueError, RecursionError:
            row = parse_object(line)
        rows.append(row if type(row) is dict else None)
    return rows


def _spell(numeral: exact_json.Numeral) -> msgspec.Raw:
    return msgspec.Raw(numeral.text)


def write_json(value: Any) -> bytes:
    """Writes a parsed value as strict JSON, with its numbers as they were spelled.

    Raises RecursionError.
    """
    return msgspec.json.encode(value, enc_hook=_spell)


def repeated_keys(objects: pa.Array, keys: Collection[str]) -> dict[int, str]:
    """Finds the JSON objects that give one of the keys two values. O(bytes).

    Parsers silently keep either value.
    """
    quoted = [re.escape(json.dumps(key, ensure_ascii=False)) for key in sorted(keys)[:MAX_KEYS]]
    between = r"(?:[^{}]|\{(?:[^{}]|\{[^{}]*\})*\})*"
    expression = "|".join(rf"{key} ?:{between}{key} ?:" for key in quoted)
    repeated: dict[int, str] = {}
    for row in (
        np.flatnonzero(numbers_of(match_regex(objects, expression))).tolist() if keys else ()
    ):
        try:
            pairs = json.loads(_as_strict_json(objects[row].as_py()), object_pairs_hook=tuple)
        except ValueError, RecursionError:
            continue
        last = dict(pairs) if isinstance(pairs, tuple) else {}
        key = next(
            (key for key, value in (pairs if last else ()) if key in keys and value != last[key]),
            None,
        )
        if key:
            repeated[row] = key
    return repeated


class Split(NamedTuple):
    """Records that are split by key.

    refused: those that are not strict JSON objects, or that repeat a key.
    """

    members: Members
    refused: Int64


def split_records(data: bytes, spans: Int64, work: int) -> Split | None:
    """Splits the records in some byte ranges.

    Returns None if they must be parsed one by one. O(bytes).

    work: as for `kernels`.
    """
    members = JsonText(data, work).objects(spans)
    if members is None:
        return None
    refused = np.flatnonzero(~members.good & (spans[:, 1] > spans[:, 0]))
    parsed = {place: parse_object(data[slice(*spans[place])]) for place in refused.tolist()}
    try:
        rewritten = {place: write_json(row) for place, row in parsed.items() if row is not None}
    except RecursionError:
        return None
    if not rewritten:
        return Split(members, refused)

    # Split again, with the strict spelling of those records after the text.
    places = list(rewritten)
    sizes = np.array([len(text) for text in rewritten.values()])
    spans = spans.copy()
    spans[places, 1] = len(data) + np.cumsum(sizes)
    spans[places, 0] = spans[places, 1] - sizes
    members = JsonText(b"".join([data, *rewritten.values()]), work).objects(spans)
    return Split(members, refused) if members is not None and members.good[places].all() else None
