"""Finds who wrote each line of a shared log, by learning from the lines that gave events."""

import re
from collections.abc import Sequence

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64
from tracekit.english.labels import BEFORE_OWN_NUMBER
from tracekit.inputs.parse.values import Values
from tracekit.trace.columns import matching, numbers_of

MIN_AGREEMENT = 0.8
MAX_NAMES = 200


def find_writers(
    messages: pa.Array, names: Sequence[str], known: Int64, known_names: Sequence[str]
) -> tuple[Values, Values]:
    """Returns each line's writer, and the first process that it names.

    They differ where a name comes later in the line than it ever does in a writer's own lines, as
    in ``TEST reconnect S1``. Both are absent if the first name does not identify the writer.

    known, known_names: the lines whose writers are known, and those writers.
    """
    any_name = "|".join(
        sorted({_generalize(name) for name in names[:MAX_NAMES]}, key=_longest_first)
    )
    nobody = Values.absent(len(messages))
    # Extracting groups is slow where they do not match, as in state lines, which have no names.
    if not len(known) or matching(messages, any_name)[known].mean() < MIN_AGREEMENT:
        return nobody, nobody

    for label in ("", rf"(?i:{BEFORE_OWN_NUMBER})\W{{0,3}}", r"[A-Za-z]"):
        pattern = rf"^(?P<lead>|.*?[^\w.])(?:{label})(?P<name>{any_name})(?:$|[^\w.]|\.\D|\.$)"
        parts = pc.extract_regex(messages, pattern)
        named = pc.struct_field(parts, "name")
        expected = pa.array(known_names, named.type)
        agrees = numbers_of(pc.equal(named.take(known), expected).fill_null(False))
        if agrees.mean() >= MIN_AGREEMENT:
            leads = pc.struct_field(parts, "lead").fill_null("")
            words_before = numbers_of(pc.count_substring_regex(leads, r"\S*\pL\S*"))
            subjects = Values.of_texts(named)
            return subjects.only(words_before <= np.max(words_before[known[agrees]])), subjects
    return nobody, nobody


def _generalize(name: str) -> str:
    """Returns an expression for a name with any number, since ``S2`` may have no event."""
    numbered = re.fullmatch(r"(\D*)\d{1,3}", name)
    return rf"{_escape(numbered[1])}\d{{1,3}}" if numbered else _escape(name)


def _escape(text: str) -> str:
    return "".join(one if one.isalnum() else rf"\x{{{ord(one):x}}}" for one in text)


def _longest_first(pattern: str) -> tuple[int, str]:
    return -len(pattern), pattern
