"""Cuts strings into the items of a list, in time that is linear in their length.

    " c>a=0; d>a=7; (done)"  has the items  " c>a=0;"  and  " d>a=7;"  and the rest  " (done)"

Each item ends with a match, and begins with whatever separates it from the previous one.
"""

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable
from tracekit.inputs.parse.regex.expressions import Expression
from tracekit.trace.columns import numbers_of


@immutable
class Items:
    """The items of some strings, in order.

    Attributes
    ----------
    origins: for each item, the position of its string.
    rests: for each string, what follows its last item.
    """

    texts: pa.Array
    origins: Int64
    rests: pa.Array


def split_items(lines: pa.Array, item: Expression) -> Items:
    """Cuts strings that have no line feeds after each match."""
    pieces = pc.split_pattern(pc.replace_substring_regex(lines, item.text, "\\0\n"), "\n")
    origins = numbers_of(pc.list_parent_indices(pieces)).astype(np.int64)
    is_rest = np.diff(origins, append=len(lines)) > 0
    texts = pieces.flatten()
    return Items(texts.filter(~is_rest), origins[~is_rest], texts.filter(is_rest))
