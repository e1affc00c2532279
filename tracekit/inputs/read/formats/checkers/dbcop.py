"""dbcop's histories (Biswas & Enea 2019).

These are the text and JSON of current versions, and the bincode of the paper's version.

In bincode, numbers are 8 bytes and little-endian, flags are one byte, and lists and strings start
with their length. A file has five numbers, a description, two dates and a list of sessions. A
session is a list of transactions, each a list of events and the flag "committed". An event is the
flag "writes", a key, a value and the flag "succeeded".
"""

import json
import re
import struct
from contextlib import suppress
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
lazy import msgspec

from tracekit.base.arrays import Int64
from tracekit.base.nesting import parse_json
from tracekit.base.words import shorten
from tracekit.inputs.open.files import read_binary
from tracekit.inputs.open.text import clean_text, read_text
from tracekit.inputs.parse.columns import collector_paused
from tracekit.inputs.read.format import Format
from tracekit.inputs.read.formats.checkers.sessions import (
    Accesses,
    Text,
    integers,
    malformed,
    runs,
    starts_with_match,
    unpack_at,
    with_lines,
    with_records,
)
from tracekit.trace.columns import Column, from_scalars
from tracekit.trace.trace import Trace

NUMBER = r"\d{1,20}"
STEP = rf"[A-Za-z_]\w*(?:[:=]={NUMBER}|==\?)"
TEXT = "[x:=1 y==?] [x==1]!"
JSON = '[[{"events": [{"Write": {"variable": 0, "version": 1}}], "committed": true}]]'
BINCODE = "history.bincode"
# The sizes in bincode of the five leading numbers, and of an event (write flag, key, value, success
# flag).
PARAMETERS = 40
EVENT = 18
LENGTH = struct.Struct("<Q")


def read_as_text(path: Path) -> list[Trace]:
    """Reads the history in a ``*.hist`` file.

    O(n log n). Raises TracekitError like `Text` and `Accesses.trace`.
    """
    line = rf"(?:\[\s*{STEP}(?:\s+{STEP})*\s*\]!?\s*)+|-+"
    data = read_text(path)
    text = Text.of_lines(
        path, re.sub(rb"//.*", b"", data), line, f"transactions such as {TEXT}, or ---"
    )
    at = text.find(b":=")[::2]
    keys, values = text.fields(b"[]!:=-", 2)
    txn = text.count(b"]", at)
    steps = Accesses(
        session=runs(text.count(b"-", at)),
        txn=txn,
        write=text.has(b":", at),
        key=from_scalars(keys),
        value=_versions(values),
        aborted=text.has(b"!", text.find(b"]") + 1)[txn],
        line=text.count(b"\n", at) + 1,
    )
    return [
        with_lines(
            steps.trace_from_zero(path, "nil"), steps, "dbcop-text", data, r"^\s*-+\s*(?://.*\s*)?$"
        )
    ]


def _is_json(path: Path, head: bytes) -> bool:
    sessions = r'\[\s*+\[[\s\[\],]*+\{\s*+"(?:events|committed)"'
    return starts_with_match(rf'(?:\{{[^\[]*"data"\s*+:\s*+)?{sessions}', head)


def read_json(path: Path) -> list[Trace]:
    """Reads a list of sessions, either at the top level or in the member `data` of an object.

    O(bytes).

    Raises
    ------
    TracekitError: TK246 if the JSON has another shape, TK201 if there is no read or write.
    """
    # Keep only the numbers, the brackets, and one letter each of Read, Write, null, "committed" and
    # false.
    others = bytes(set(range(256)) - set(b"0123456789:[]RW?cf"))
    data = clean_text(read_binary(path))  # One line may hold all the transactions.
    text = Text(_json_sessions(path, data).replace(b"null", b"?").translate(None, others))
    at = text.find(b"RW")
    opens = text.find(b"[")
    depth = np.arange(len(opens)) - text.count(b"]", opens)
    session, txn = (np.searchsorted(opens[depth == level], at) - 1 for level in (1, 2))
    keys, values = text.fields(b":[]RWcf", 2)
    aborted = text.has(b"f", text.find(b"c") + 2)[txn]
    steps = Accesses(
        session=session,
        txn=txn,
        write=text.has(b"W", at),
        key=integers(keys),
        value=_versions(values),
        aborted=aborted,
    )
    trace = steps.trace_from_zero(path, "nil")
    return [with_records(trace, path.name, "dbcop-json", data.count(b'"variable"'), len(at))]


def _versions(words: pa.Array) -> Column:
    return integers(pc.if_else(pc.equal(words, "?"), None, words))


def _json_grammar() -> tuple[str, str]:
    """Returns the expressions for one transaction and for the list of sessions."""

    def list_of(member: str) -> str:
        return rf"\[ (?:{member} (?:, {member} )*)?\]"

    def access(name: str, version: str) -> str:
        return rf'"{name}" : \{{ "variable" : {NUMBER} , "version" : (?:{version}) \}}'

    event = rf"\{{ (?:{access('Read', f'{NUMBER}|null')}|{access('Write', NUMBER)}) \}}"
    events = f'"events" : {list_of(event)}'
    committed = '"committed" : (?:true|false)'
    txn = rf"\{{ (?:{events} , {committed}|{committed} , {events}) \}}"
    return txn.replace(" ", r"\s*"), list_of(list_of(txn)).replace(" ", r"\s*")


def _json_sessions(path: Path, data: bytes) -> bytes:
    """Returns the sessions in the form of `_json_grammar`.

    dbcop's own output needs no parsing, which is slow.
    """
    txn, grammar = _json_grammar()
    start = data.find(b"[")
    end = data.rfind(b"]") + 1
    with suppress(ValueError):
        is_plain = pc.match_substring_regex(
            pa.scalar(data[start:end], pa.large_binary()), f"^{grammar}$"
        )
        if is_plain.as_py() and _json_data(data[:start] + b"[]" + data[end:]) == []:
            return data[start:end]

    try:
        sessions = _json_data(data)
    except ValueError as error:
        raise malformed(str(path), _describe_error(data, error), "JSON") from None

    if not isinstance(sessions, list) or not all(isinstance(session, list) for session in sessions):
        raise malformed(str(path), "no list of sessions", JSON)
    for number, session in enumerate(sessions, 1):
        for place, one in enumerate(session, 1):
            text = msgspec.json.encode(one, order="sorted").decode()
            if not re.fullmatch(txn, text):
                raise malformed(
                    f"{path}, session {number}, transaction {place}", shorten(text), JSON[2:-2]
                )
    return msgspec.json.encode(sessions, order="sorted")


def _describe_error(data: bytes, error: ValueError) -> str:
    """Says why a text is not JSON, with the line and column, which msgspec does not give."""
    with suppress(ValueError, RecursionError):
        try:
            json.loads(data)
        except json.JSONDecodeError as located:
            return str(located)
    return str(error)


def _json_data(data: bytes) -> object:
    with collector_paused():
        history = parse_json(data)
    return history.get("data") if isinstance(history, dict) else history


def _header_size(data: bytes) -> int:
    """Returns the size of the header before the sessions, or 0 if it is missing.

    The header has the parameters, a description and two dates.
    """
    end = PARAMETERS
    text = b""
    for _ in range(3):
        start = end + LENGTH.size
        end = start + int.from_bytes(data[end:start], "little")
        text = data[start:end]
    return end if end <= len(data) and re.match(rb"\d{4}-\d\d-\d\dT", text) else 0


def read_bincode(path: Path) -> list[Trace]:
    """Reads ``history.bincode``, or the folder that contains it. O(bytes).

    Raises
    ------
    TracekitError: TK246 if the file is damaged or truncated, TK201 if there is no read or write.
    """
    path = path / BINCODE if path.is_dir() else path
    data = read_binary(path)
    session, start, size = _bincode_transactions(path, data)
    txn = np.repeat(np.arange(len(size)), size)
    first_event = np.cumsum(size) - size
    at = start[txn] + EVENT * (np.arange(len(txn)) - first_event[txn])

    # An event is a flag for a write, a key and a value of 8 bytes each, and a flag for success.
    # The flag for a commit follows the transaction's last event.
    end = start + EVENT * size
    flag_offsets = np.stack([at, at + EVENT - 1, end[txn]])
    flags = unpack_at(data, flag_offsets, "u1")
    if (flags > 1).any():
        wrong = flag_offsets[flags > 1].min()
        raise malformed(f"{path}, byte {wrong}", str(data[wrong]), "0 or 1")

    write, succeeded, committed = flags == 1
    kept = succeeded | ~committed  # a failed access in a committed transaction had no effect
    key, value = (
        integers(pa.array(unpack_at(data, at[kept] + offset, "<u8"))) for offset in (1, 9)
    )
    steps = Accesses(
        session=session[txn[kept]],
        txn=txn[kept],
        write=write[kept],
        key=key,
        value=value,
        aborted=~committed[kept],
    )
    trace = steps.trace_from_zero(path, "0")
    total = int(size.sum())
    ignored = int((~kept).sum())
    return [with_records(trace, path.name, "dbcop-bincode", total, len(key), ignored)]


def _bincode_transactions(path: Path, data: bytes) -> Int64:
    """Returns each transaction's session, the offset of its events, and their number.

    Shape (3, transactions).
    """
    at = _header_size(data)
    table: list[int] = []
    length = LENGTH.unpack_from
    if not at:
        raise malformed(f"{path}, byte 0", "no header", "five numbers, a description and two dates")

    try:
        (sessions,) = length(data, at)
        at = at + 8
        for session in range(sessions):
            (txns,) = length(data, at)
            at = at + 8
            for _ in range(txns):
                (size,) = length(data, at)
                table += session, at + 8, size
                at += 8 + EVENT * size + 1
    except struct.error, OverflowError:
        at = len(data) + 1

    if at != len(data):
        what = "the end of the file" if at > len(data) else "more data after the last session"
        raise malformed(
            f"{path}, byte {min(at, len(data))}", what, "as many transactions as the file declares"
        )
    return np.array(table, np.int64).reshape(-1, 3).T


FORMATS = (
    Format(
        name="dbcop-text",
        summary="dbcop's transaction histories, as text (*.hist)",
        can_read=lambda path, head: starts_with_match(rf"(?://.*+|[-\s])*+\[ *+{STEP}[\s\]]", head),
        read=read_as_text,
        example=TEXT,
    ),
    Format("dbcop-json", "dbcop's transaction histories, as JSON", _is_json, read_json, JSON),
    Format(
        name="dbcop-bincode",
        summary=f"dbcop's transaction histories, binary ({BINCODE})",
        can_read=lambda path, head: _header_size(head) > 0,
        read=read_bincode,
        can_read_folder=lambda folder: (folder / BINCODE).is_file(),
    ),
)
