"""Locates the fields of many JSON objects or protobuf messages, to read each field as a column."""

from typing import Any

from tracekit.kernels.binary.etcd_wal import varint
from tracekit.kernels.engine import hot_kernel, kernel
from tracekit.kernels.json.json_records import string_end
from tracekit.kernels.text.characters import (
    CLOSE_BRACE,
    CLOSE_BRACKET,
    COLON,
    COMMA,
    LOWERCASE,
    NEWLINE,
    OPEN_BRACE,
    OPEN_BRACKET,
    QUOTE,
    RETURN,
    SPACE,
    TAB,
    UNDERSCORE,
)

Array = Any

OWNER, KEY, START, STOP = range(4)
"""The rows of a field table: the enclosing object, the field's number or name hash, and the span of
its value."""
VALUE, NAME, NAME_SEPARATOR, VALUE_SEPARATOR = range(4)
"""What JSON's grammar expects next."""


@kernel
def name_hash(text: bytes, start: int, stop: int) -> int:
    """Hashes a name so that ``spanId`` and ``span_id`` are equal."""
    value = 0
    for i in range(start, stop):
        if text[i] != UNDERSCORE:
            value = (value * 33 + (text[i] | LOWERCASE)) & (2**56 - 1)
    return value


@kernel
def token_end(text: bytes, at: int) -> int:
    """The offset after the string, number or word that starts at an offset."""
    if text[at] == QUOTE:
        return min(string_end(text, at + 1, 0) + 1, len(text))
    while at < len(text) and text[at] not in (
        COMMA,
        CLOSE_BRACE,
        CLOSE_BRACKET,
        SPACE,
        NEWLINE,
        RETURN,
        TAB,
        QUOTE,
        OPEN_BRACE,
        OPEN_BRACKET,
    ):
        at += 1
    return at


@hot_kernel
def json_fields(text: bytes, out: Array, stack: Array) -> int:
    """Records every value in a JSON array, at any depth.

    Returns their number, or -1 if the structure is broken.

    An array element gets the array's owner and key, like a repeated field in protobuf. The
    outermost owner is -1.

    out: int64, shape (4, len(text)). stack: int64, shape (len(text),).
    """
    count = 0
    depth = 0
    at = 0
    owner = -1
    key = 0
    wanted = VALUE
    in_object = False
    while at < len(text):
        c = text[at]
        after = at + 1
        if c == COLON and wanted == NAME_SEPARATOR:
            wanted = VALUE
        elif c == COMMA and wanted == VALUE_SEPARATOR and depth:
            wanted = NAME if in_object else VALUE
        elif c == QUOTE and wanted == NAME:
            after = token_end(text, at)
            key = name_hash(text, at + 1, after - 1)
            wanted = NAME_SEPARATOR
        elif c in (CLOSE_BRACE, CLOSE_BRACKET):
            is_mismatched = in_object != (c == CLOSE_BRACE)
            lacks_value = in_object and wanted in (VALUE, NAME_SEPARATOR)
            if not depth or is_mismatched or lacks_value:
                return -1
            depth -= 1
            closed = stack[depth]
            out[STOP, closed] = after
            owner = out[OWNER, closed]
            key = out[KEY, closed]
            wanted = VALUE_SEPARATOR
            in_object = depth > 0 and stack[depth - 1] == owner
        elif c > SPACE:
            if wanted != VALUE or c == COMMA:
                return -1
            out[OWNER, count] = owner
            out[KEY, count] = key
            out[START, count] = at
            if c in (OPEN_BRACE, OPEN_BRACKET):
                stack[depth] = count
                depth += 1
                in_object = c == OPEN_BRACE
                if in_object:
                    owner = count
                    wanted = NAME
            else:
                after = token_end(text, at)
                out[STOP, count] = after
                wanted = VALUE_SEPARATOR
            count += 1
        at = after
    return -1 if depth else count


@kernel
def protobuf_fields(data: bytes, starts: Array, stops: Array, out: Array) -> int:
    """Records the fields of valid messages without groups, and returns their number.

    A number is stored in START.

    starts, stops: int64, shape (n,): the spans of the messages. out: int64, shape (4, len(data) //
        2).
    """
    count = 0
    for owner in range(len(starts)):
        at = int(starts[owner])
        while at < stops[owner]:
            tag, at = varint(data, at, len(data))
            # This is a little-endian number of four or eight bytes, with the sign in the last.
            if tag & 1:
                size = 4 if tag & 4 else 8
                value = (data[at + size - 1] ^ 128) - 128
                for i in range(size - 2, -1, -1):
                    value = value * 256 + data[at + i]
                at += size
            else:
                value, at = varint(data, at, len(data))
                if tag & 2:
                    length = value
                    value = at
                    at += length
            out[OWNER, count] = owner
            out[KEY, count] = tag >> 3
            out[START, count] = value
            out[STOP, count] = at
            count += 1
    return count
