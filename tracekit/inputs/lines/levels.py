"""Reads the level of each line, in the places where logging libraries put it."""

from enum import IntEnum

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64
from tracekit.english.headers import IN_CAPITALS, LEVEL_WORD, LEVELS
from tracekit.inputs.parse.regex.captures import extract_groups
from tracekit.inputs.parse.values import Values
from tracekit.trace.columns import matching


class Level(IntEnum):
    """How serious a line says that it is."""

    NONE = 0
    DEBUG = 1
    INFO = 2
    WARN = 3
    ERROR = 4
    FATAL = 5


LEVEL_KEYS = ("level", "lvl", "severity", "levelname", "log.level", "@level", "@l", "s")
HEADER = 120

_BY_SPELLING = {word: Level[name] for name, words in LEVELS.items() for word in words.split()}
_AS_KEY = (
    rf'(?i)(?:"(?:{"|".join(LEVEL_KEYS)})": ?|(?:^| )(?:level|lvl)=)"?'
    rf"(?P<level>{LEVEL_WORD}|[diwef]|[1-6]0)\b"
)
_IN_HEADER = (
    r"(?:^|\| )(?P<glog>[DIWEF])(?:\d{4,8} \d\d:|(?:, )?\[20\d\d-)"
    r"|\d:\d\d:\d\d\S* +(?P<letter>[DINWEFC]) +(?:\||[A-Z_-]+ +\[)"  # etcd and MongoDB
    r"|^(?:\d+:[A-Z]|\[\d+\]) .{6,12} \d\d:\d\d:\S+ (?P<redis>[.*#-]) "
    rf"|(?:^|[\s\[(<|:,-])(?P<capitals>{IN_CAPITALS})(?:$|[\s\[\])>|:,/])"
    rf"|(?i:[\[<\t|] *(?P<delimited>{LEVEL_WORD}) *[\]>\t|])"
    rf"|(?i:(?:^|\d:\d\d:\d\d\S* +)(?P<first>{LEVEL_WORD})(?::|  |\[))"
)


def read_levels(lines: pa.Array) -> Int64:
    """Returns the `Level` of each line. The first one counts, since a message may quote others."""
    levels = np.zeros(len(lines), np.int64)
    is_record = matching(lines, r'^\s*\{|^\w+=|^[^"]{0,40} level=')
    levels[is_record] = _extract(lines.filter(is_record), _AS_KEY)
    is_open = levels == Level.NONE
    headers = pc.utf8_slice_codeunits(lines.filter(is_open), 0, HEADER)
    levels[is_open] = _extract(headers, _IN_HEADER)
    return levels


def _extract(lines: pa.Array, expression: str) -> Int64:
    if not len(lines):  # Arrow would still compile the expression.
        return np.zeros(0, np.int64)
    groups = extract_groups(lines.cast(pa.string()), expression).flatten()
    words = Values.of_texts(pc.binary_join_element_wise(*groups, ""))
    by_code = [_BY_SPELLING.get(word.lower(), Level.NONE) for word in words.labels]
    return np.array([*by_code, Level.NONE], np.int64)[words.codes]
