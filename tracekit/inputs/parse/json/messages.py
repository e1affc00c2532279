"""The message of a JSON line: the text that a logger was given, beside the keys that it adds."""

import pyarrow as pa
import pyarrow.compute as pc

MESSAGE_KEYS = ("msg", "message", "@message", "@m", "event")
_STRING = r'(?:[^"\\]|\\.)*'


def remove_from_messages(lines: pa.Array, escapes: str) -> pa.Array:
    """Removes the matches of `escapes` from each message. Under other keys, they may be data."""
    for key in (*MESSAGE_KEYS, "log", "text"):
        parts = rf'^(?P<head>.*?"(?i:{key})"\s*:\s*")(?P<message>{_STRING})(?P<rest>.*)'
        if not pc.any(pc.match_substring(lines, f'"{key}"', ignore_case=True)).as_py():
            continue
        head, message, rest = pc.extract_regex(lines, parts).flatten()
        # An escaped backslash is matched too, so that it cannot start a sequence.
        plain = pc.replace_substring_regex(message, rf"(\\\\)|{escapes}", r"\1")
        joined = pc.binary_join_element_wise(head, plain, rest, pa.scalar("", head.type))
        lines = pc.coalesce(joined, lines)
    return lines
