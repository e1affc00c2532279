"""Reads the keys of structured lines: JSON objects, and logfmt's ``key=value``."""

from typing import Any

import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base import exact_json
from tracekit.inputs.lines.levels import LEVEL_KEYS
from tracekit.inputs.parse.json.messages import MESSAGE_KEYS
from tracekit.inputs.parse.json.records import parse_object

ERROR_KEYS = ("error", "err", "errmsg", "error.message", "exception", "reason")
NESTED_KEYS = ("attr", "fields")
"""MongoDB and Rust's tracing put a line's own keys under these."""
UNQUOTED_KEYS = ("ts", "t", "time", "timestamp", "@timestamp", "@t", "caller")

_STRING = r'(?:[^"\\\x00-\x1f]|\\["\\/bfnrt]|\\u[0-9a-fA-F]{4})*'
_PAIR = rf'(?:^|.*?[\s\[(,])([A-Za-z_][\w.-]*)=(?:"({_STRING})"|([^\s"\\\x00-\x1f]*[^\s"\\\x00-\x1f,\])]))'


def read_records(lines: pa.Array) -> pa.Array:
    """Returns the JSON object that each line is or ends in, else one of its pairs, else null.

    An object that is taken from a line is not validated.
    """
    lines = lines.cast(pa.string())
    objects = pc.extract_regex(lines, r'^(?:[^{]*\s)?(?P<object>\{\s*".*\})\s*$').flatten()[0]
    # The second alternative takes the rest of the line, and gives a pair without a key.
    members = pc.replace_substring_regex(lines, f"{_PAIR}|.+", r'"\1":"\2\3",')
    members = pc.replace_substring_regex(members, r',?(?:"":"",)?$', "")
    pairs = pc.binary_join_element_wise("{", members, "}", "")
    return pc.coalesce(objects, pc.if_else(pc.equal(members, ""), None, pairs))


def message_first(line: str) -> str | None:
    """Rewrites a JSON line as its level, message, error and other keys, without time and caller.

    Returns None for any other line, and for one without a message.
    """
    fields = parse_object(line.encode()) or {}
    for key in NESTED_KEYS:
        if isinstance(fields.get(key), dict):
            nested = fields.pop(key)
            fields = {
                f"{key}.{one}" if one in fields else one: nested[one] for one in nested
            } | fields
    message = _pop_string(fields, MESSAGE_KEYS)
    if not message:
        return None
    if level := _pop_string(fields, LEVEL_KEYS):
        message = f"[{level}] {message}"
    if "error" in fields and "caller" in fields:
        fields.pop("stacktrace", None)  # zap gives the logger's stack there, not the error's.
    names = [name for name in fields if name not in UNQUOTED_KEYS]
    names.sort(key=lambda name: name not in ERROR_KEYS)
    return " ".join([message, *(f"{name}={exact_json.dumps(fields[name])}" for name in names)])


def _pop_string(fields: dict[str, Any], keys: tuple[str, ...]) -> str:
    key = next((key for key in keys if isinstance(fields.get(key), str)), None)
    return str(fields.pop(key)) if key else ""
