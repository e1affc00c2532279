"""x"""

from __future__ import annotations

import codecs

GARBAGE = r"[\x00-\x08\x0e-\x1a\x1c-\x1f" + "\ufffd]"
"""Matches a character that no line of text has, in Python and in RE2."""
LATIN_1 = "tracekit.latin-1"
UTF_16_MARKS = (b"\xff\xfe", b"\xfe\xff")
BYTE_ORDER_MARKS = {codecs.BOM_UTF8: "utf-8-sig", **dict.fromkeys(UTF_16_MARKS, "utf-16")}


def as_utf8(data: bytes, encoding: str = "") -> bytes:
    """Converts text to UTF-8 without a byte-order mark.

    A byte-order mark takes precedence over `encoding`. With neither, the text is taken to be UTF-8,
    and invalid bytes are read as Latin-1, so that two names that differ only in such a byte stay
    distinct.
    """
    marked = next((name for mark, name in BYTE_ORDER_MARKS.items() if data.startswith(mark)), "")
    if encoding or marked:
        return (
            data.decode(marked or encoding, "replace")
            .removeprefix("\ufeff")
            .encode("utf-8", "replace")
        )
    return valid_utf8(data)


def valid_utf8(data: bytes, errors: str = LATIN_1) -> bytes:
    """Reads the bytes that are not UTF-8 as Latin-1, or as another error handler says."""
    try:
        if not data.isascii():
            data.decode()
    except UnicodeDecodeError:
        data = data.decode("utf-8", errors).encode()
    return data


def _as_latin_1(error: UnicodeError) -> tuple[str, int]:
    assert isinstance(error, UnicodeDecodeError), "the handler is only used for decoding"
    return error.object[error.start : error.end].decode("latin-1"), error.end
