"""The traces that binary data, or text in an unknown encoding, leaves in a line."""

_CONTROLS = r"\x00-\x08\x0e-\x1a\x1c-\x1f"
GARBAGE = f"[{_CONTROLS}\ufffd]"
"""Matches a character that no line of text has, in Python and in RE2."""
UNPRINTABLE = rf"{_CONTROLS}\x80-\x9f" + "\ufffd"
UNDECODED = f"(?:[{UNPRINTABLE}]+[^{UNPRINTABLE}]{{1,3}}){{6}}"
"""Finds what binary data or a wrong encoding leaves in a line, which is more than a stray byte."""


def may_be_undecoded(text: bytes) -> bool:
    """Whether it is worth searching the lines of a converted text for undecoded bytes."""
    # The others are the first bytes of Latin-1's upper half, and of the replacement character.
    return any(byte in text for byte in b"\0\xc2\xc3\xef")
