"""Rates how bad a line sounds, by its level and its words. A rating decides no safety verdict."""

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64
from tracekit.english import trouble
from tracekit.english.trouble import Gravity
from tracekit.inputs.lines.levels import Level
from tracekit.inputs.lines.table import LineTable
from tracekit.inputs.parse.runners.headers import OF_TESTER
from tracekit.trace.columns import matching


def rate_lines(lines: LineTable, has_exception: Bool) -> Int64:
    """Returns the `Gravity` of each line, given which of them have an exception below them."""
    levels = lines.levels
    complains = find_complaints(lines)
    words = lines.shapes.distinct
    conditions = {  # The first one that holds counts.
        Gravity.TESTER: lines.search(OF_TESTER),
        Gravity.PANIC: lines.search(trouble.CRASH),
        Gravity.FATAL: levels == Level.FATAL,
        Gravity.WARNING: levels == Level.WARN,
        Gravity.ERROR: (levels == Level.ERROR) | has_exception,
        Gravity.FAILURE: complains & (levels == Level.NONE),
        Gravity.COMPLAINT: complains & (levels == Level.INFO),
        Gravity.REFUSAL: complains | matching(words, trouble.REFUSAL_SHAPE)[lines.shapes.codes],
        Gravity.NEGATIVE: matching(words, trouble.NEGATIVE_SHAPE)[lines.shapes.codes],
    }
    return np.select(list(conditions.values()), list(conditions), Gravity.ROUTINE)


def find_complaints(lines: LineTable, failure: str = trouble.FAILURE) -> Bool:
    """Returns which lines have a word of failure that they do not deny, as ``err=<nil>`` does."""
    without_level = pc.replace_substring_regex(
        lines.texts, r"(?i)\berr(?:or)?\b", "", max_replacements=1
    )
    messages: pa.Array = pc.if_else(lines.levels == Level.ERROR, without_level, lines.texts)
    complains = matching(messages, failure).copy()
    without_denials = pc.replace_substring_regex(messages.filter(complains), trouble.NO_FAILURE, "")
    complains[complains] = matching(without_denials, failure)
    return complains
