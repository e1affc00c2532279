"""Detects the encoding of a text, and converts it to UTF-8."""

import codecs
import re

lazy from tracekit.inputs.open.signatures import has_signature

LATIN_1 = "tracekit.latin-1"
BYTE_ORDER_MARKS = {
    codecs.BOM_UTF8: "utf-8",
    codecs.BOM_UTF32_LE: "utf-32-le",  # It starts like the mark of UTF-16, so it comes first.
    codecs.BOM_UTF32_BE: "utf-32-be",
    codecs.BOM_UTF16_LE: "utf-16-le",
    codecs.BOM_UTF16_BE: "utf-16-be",
}
WIDE = ("utf-32-le", "utf-32-be", "utf-16-le", "utf-16-be")
"""The encodings in which a line feed takes several bytes."""
SAMPLE = 512
"""An encoding is detected from this many bytes."""
NARROW_TEXT = rb"[\t\n\r -~]{12}"
"""Matches a stretch of ASCII, which a wide encoding would interrupt with zeros."""

_CONTROLS = r"\x00-\x08\x0e-\x1a\x1c-\x1f"
GARBAGE = f"[{_CONTROLS}\ufffd]"
"""Matches a character that no line of text has, in Python and in RE2."""
UNPRINTABLE = rf"{_CONTROLS}\x80-\x9f" + "\ufffd"
UNDECODED = f"(?:[{UNPRINTABLE}]+[^{UNPRINTABLE}]{{1,3}}){{6}}"
"""Finds what binary data or a wrong encoding leaves in a line, which is more than a stray byte."""


def detect_encoding(start: bytes, declared: str = "") -> str:
    """Returns the encoding of a text, given its start, or an empty string if nothing shows it.

    A byte order mark takes precedence over what the user has declared.
    """
    for mark, encoding in BYTE_ORDER_MARKS.items():
        if start.startswith(mark):
            return encoding
    if declared or b"\0" not in start[:SAMPLE]:
        return declared
    if has_signature(start):  # Small integers in a binary file look like UTF-16.
        return ""
    sample = re.split(NARROW_TEXT, start[:SAMPLE], maxsplit=1)[0]
    sample = sample[: sample.rfind(b"\0") + 1]  # The rest may have been appended in UTF-8.
    return next((encoding for encoding in WIDE if _is_text_in(encoding, sample)), "")


def _is_text_in(encoding: str, sample: bytes) -> bool:
    """In any language, a quarter of a log is digits, blanks and other ASCII."""
    try:
        text = codecs.getincrementaldecoder(encoding)().decode(sample)
    except UnicodeDecodeError:
        return False
    ascii_count = len(re.findall(r"[\t\n\r -~]", text))
    return "\0" not in text and ascii_count >= max(4, len(text) / 4)


def is_wide(start: bytes) -> bool:
    """Whether a text is in UTF-16 or UTF-32, so that its bytes cannot be split into lines."""
    return detect_encoding(start) in WIDE


def as_utf8(data: bytes, declared: str = "") -> bytes:
    """Converts a whole text to UTF-8 without a byte order mark."""
    return without_mark(convert(data, detect_encoding(data, declared)))


def convert(data: bytes, encoding: str) -> bytes:
    """Converts some lines of a text to UTF-8, given the result of `detect_encoding`."""
    if encoding in WIDE:
        return _convert_wide(data, encoding)
    if encoding == "utf-8":
        return valid_utf8(data, "replace")
    if encoding:
        return data.decode(encoding, "replace").encode("utf-8", "replace")
    return valid_utf8(data)


def without_mark(text: bytes) -> bytes:
    """Removes the byte order mark from UTF-8. A program that converted it may have added one."""
    return text.removeprefix(codecs.BOM_UTF8).removeprefix(codecs.BOM_UTF8)


def _convert_wide(data: bytes, encoding: str) -> bytes:
    """Another program may have appended lines of UTF-8, which would pass for Chinese in UTF-16."""
    line_feed = "\n".encode(encoding)
    in_ascii = rb'(?=%s)(?=[\n\r!-~]*[\t ",])[^\0]*(?:\n|\Z)' % NARROW_TEXT
    at_end = rb"[^\0]*\n\Z"  # A wide line feed would have a zero.
    narrow_lines = rb"%s(%s|%s)" % (line_feed, in_ascii, at_end)
    parts = []
    position = 0
    for match in re.finditer(narrow_lines, data):
        parts.append(data[position : match.start(1)].decode(encoding, "replace").encode())
        parts.append(valid_utf8(match[1]))
        position = match.end()
    parts.append(data[position:].decode(encoding, "replace").encode())
    return b"".join(parts)


def valid_utf8(data: bytes, errors: str = LATIN_1) -> bytes:
    """Reads the bytes that are not UTF-8 as Latin-1, or as another error handler says.

    With Latin-1, two names that differ only in such a byte stay distinct.
    """
    try:
        if not data.isascii():
            data.decode()
    except UnicodeDecodeError:
        data = data.decode("utf-8", errors).encode()
    return data


def may_be_undecoded(text: bytes) -> bool:
    """Whether it is worth searching the lines of a converted text for undecoded bytes."""
    # The others are the first bytes of Latin-1's upper half, and of the replacement character.
    return any(byte in text for byte in b"\0\xc2\xc3\xef")


def _as_latin_1(error: UnicodeError) -> tuple[str, int]:
    assert isinstance(error, UnicodeDecodeError), "the handler is only used for decoding"
    return error.object[error.start : error.end].decode("latin-1"), error.end


codecs.register_error(LATIN_1, _as_latin_1)
