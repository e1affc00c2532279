"""Removes the escape sequences that color a terminal's output, erase lines or move the cursor."""

import re

_CONTROL = r"\[[0-?]*[ -/]*[@-~]\x0f?"  # ESC[31m, ESC[K. `tput sgr0` may add a "shift in".
_STRING = r"[\]PX^_][^\x07\x1b\r\n]*(?:\x07|\x1b\\)"  # a hyperlink, a window's title
_SHORT = r"[ -/]+[0-~]|[0-OQ-WYZ\\`-~]"  # ESC(B, ESC7
SEQUENCE = rf"\x1b(?:{_CONTROL}|{_STRING}|{_SHORT})"
"""Matches a whole sequence of ECMA-48, in Python and in RE2. It never includes a line's end."""
IN_SYSLOG = rf"#033{_CONTROL}"
"""Matches a sequence as rsyslog stores it, with the escape character in octal."""
IN_JSON = rf"\\u001[bB](?:{_CONTROL}|\(B)"
"""Matches a sequence in a string of JSON."""
EXPORTED_CSV = b'"process","seq","kind"'


def remove_escapes(text: bytes) -> bytes:
    """Removes all escape sequences from UTF-8. Every line keeps its number."""
    return re.sub(SEQUENCE.encode(), b"", text) if b"\x1b" in text else text


def has_escapes(text: bytes) -> bool:
    """Whether a text was written for a terminal. Short sequences occur in binary data too."""
    return re.search(rb"\x1b(?:\[|\]\d+;)", text) is not None and not are_data(text)


def are_data(start: bytes) -> bool:
    """Whether a file's escape sequences are recorded values, as in the CSV that tracekit writes."""
    return start.startswith(EXPORTED_CSV)
