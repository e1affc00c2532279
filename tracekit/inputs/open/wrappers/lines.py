"""A log's lines while its wrappers come off, and the joining of long lines that a wrapper cut."""

import re
from collections.abc import Sequence
from dataclasses import replace

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat
from tracekit.base.immutable import immutable
from tracekit.inputs.open.text import valid_utf8
from tracekit.inputs.parse.regex.captures import extract_groups
from tracekit.trace.columns import numbers_of
lazy from tracekit.inputs.parse.json.paths import extract_strings
lazy from tracekit.inputs.parse.json.steps import Step

Fields = dict[str, pa.Array]
"""What a wrapper says about each line: its `text`, which is null if it is lost, and any of the
following.

- `time`, and either `source` or else `host`, `program`, `pid` and `unit`.
- `partial`, which is not null if the line goes on in the next piece of its `stream`. `ordinal`
  counts pieces from 1.
"""
CUT_CHARACTER = re.compile("[\xc2-\xf4][\x80-\xbf]{0,2}\n[\x80-\xbf]{1,3}")
"""Matches a character of UTF-8 whose two halves were read as Latin-1, with a line feed between
them."""


@immutable
class UnwrappedLines:
    """A log's lines without some wrappers, with what those said.

    Sources and times are null where they said nothing.

    is_unended: whether the line's end is missing, so that it may be torn.
    """

    numbers: Int64
    texts: pa.Array
    sources: pa.Array
    times: pa.Array
    is_unended: Bool

    def take(self, rows: Int64) -> UnwrappedLines:
        """Returns some of the lines."""
        texts, sources, times = (
            column.take(rows) for column in (self.texts, self.sources, self.times)
        )
        return UnwrappedLines(self.numbers[rows], texts, sources, times, self.is_unended[rows])


def matches(texts: pa.Array, expression: str) -> Bool:
    """Returns the strings in which RE2 finds an expression. A null has none."""
    return numbers_of(pc.match_substring_regex(texts, expression).fill_null(False))


def concatenate(*parts: pa.Array | str) -> pa.Array:
    """Joins columns and constants, row by row."""
    typed = (
        pa.scalar(part, pa.large_string()) if isinstance(part, str) else part
        for part in (*parts, "")
    )
    return pc.binary_join_element_wise(*typed)


def prefix_fields(start: str, texts: pa.Array) -> Fields:
    """Returns the groups of an expression for a line's start, and the line's rest as `text`."""
    fields = {"text": pc.replace_substring_regex(texts, start, "", max_replacements=1)}
    if names := list(re.compile(start).groupindex):
        captures = extract_groups(texts, start)
        for position, name in enumerate(names):
            cells = pc.struct_field(captures, [position])
            fields[name] = pc.if_else(pc.equal(cells, ""), None, cells)
    return fields


def json_fields(texts: pa.Array, paths: Sequence[str]) -> Fields:
    """Returns the members of JSON objects as strings.

    A slash in a path leads into a nested object.
    """
    routes = [tuple(map(Step, path.split("/"))) for path in paths]
    return dict(zip(paths, extract_strings(texts, routes), strict=True))


def join_pieces(lines: UnwrappedLines, fields: Fields) -> UnwrappedLines:
    """Puts each long line in the place of its first piece.

    Other streams and sources may come between its pieces.

    The text of a line is null if one of its pieces is lost.
    """
    if "partial" not in fields or fields["partial"].null_count == len(lines.texts):
        return lines
    names = concatenate(
        lines.sources.fill_null(""), "\t", fields.get("stream", lines.sources).fill_null("")
    )
    streams = numbers_of(names.dictionary_encode().indices)
    order = np.argsort(streams, kind="stable")
    continues = numbers_of(fields["partial"].is_valid())[order]
    ends_stream = np.diff(streams[order], append=-1) != 0
    ends = np.flatnonzero(~continues | ends_stream)
    bounds = concat(0, ends + 1)

    texts = _join_texts(pa.LargeListArray.from_arrays(bounds, lines.texts.take(order)))
    if "ordinal" in fields:
        sizes = pa.array(np.diff(bounds)).cast(texts.type)
        lacks_piece = pc.not_equal(fields["ordinal"].take(order[ends]), sizes).fill_null(False)
        texts = pc.if_else(lacks_piece, None, texts)
    firsts = order[bounds[:-1]]
    is_unended = continues[ends] | lines.is_unended[order[ends]]
    return replace(lines.take(firsts), texts=texts, is_unended=is_unended).take(np.argsort(firsts))


def _join_texts(pieces: pa.LargeListArray) -> pa.Array:
    """Wrappers count bytes, so a cut may go through a character."""
    texts = pc.binary_join(pieces, pa.scalar("", pa.large_string()))
    if not matches(pieces.values, "^[\x80-\xbf]").any():
        return texts
    with_cuts = pc.binary_join(pieces, pa.scalar("\n", pa.large_string()))
    is_cut = matches(with_cuts, CUT_CHARACTER.pattern)

    def mend(halves: re.Match[str]) -> str:
        return valid_utf8(halves[0].replace("\n", "").encode("latin-1")).decode()

    mended = [
        CUT_CHARACTER.sub(mend, text).replace("\n", "")
        for text in with_cuts.filter(is_cut).to_pylist()
    ]
    return pc.replace_with_mask(texts, is_cut, pa.array(mended, texts.type))
