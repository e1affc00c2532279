"""The histories of dbcop (Biswas & Enea 2019): text and JSON of today's versions, and bincode of the paper's."""

from __future__ import annotations

import re
import struct
from contextlib import suppress
from pathlib import Path

import numpy as np
import orjson
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64
from tracekit.base.words import shorten
from tracekit.formats.checkers.sessions import Steps, Text, begins_with, column, damaged, integers, runs, unpacked
from tracekit.formats.format import Format
from tracekit.formats.text import collector_paused, read_binary, read_bytes
from tracekit.trace.columns import Column
from tracekit.trace.trace import Trace

NUMBER = r"\d{1,20}"
STEP = rf"[A-Za-z_]\w*(?:[:=]={NUMBER}|==\?)"
TEXT = "[x:=1 y==?] [x==1]!"
JSON = '[[{"events": [{"Write": {"variable": 0, "version": 1}}], "committed": true}]]'
BINCODE = "history.bincode"
PARAMETERS, EVENT = 40, 18
"""Bytes of bincode: the five numbers at the beginning; and whether it writes, key, value, whether it succeeded."""
LENGTH = struct.Struct("<Q")


def read_text(path: Path) -> list[Trace]:
    """The one history of a file ``*.hist``. O(n log n). Raises TracekitError like `Text` and `Steps.trace`."""
    line = rf"(?:\[\s*{STEP}(?:\s+{STEP})*\s*\]!?\s*)+|-+"
    text = Text.of_lines(path, re.sub(rb"//.*", b"", read_bytes(path)), line, f"transactions such as {TEXT}, or ---")
    at = text.find(b":=")[::2]
    keys, values = text.fields(b"[]!:=-", 2)
    txn = text.count(b"]", at)
    steps = Steps(
        runs(text.count(b"-", at)), txn, text.has(b":", at), column(keys),
        _versions(values), text.has(b"!", text.find(b"]") + 1)[txn],
        text.count(b"\n", at) + 1,
    )  # fmt: skip
    return [steps.trace(path, "nil")]


def _is_json(path: Path, head: bytes) -> bool:
    sessions = r'\[\s*+\[[\s\[\],]*+\{\s*+"(?:events|committed)"'
    return begins_with(rf'(?:\{{[^\[]*"data"\s*+:\s*+)?{sessions}', head)


def read_json(path: Path) -> list[Trace]:
    """The one history of a list of sessions, bare or as the member `data` of an object. O(bytes).

    Raises
    ------
    TracekitError: TK246 where it is no such JSON, TK201 without any step.
    """
    # All but the numbers, the brackets, and one letter each of Read, Write, null, "committed" and false is dropped.
    others = bytes(set(range(256)) - set(b"0123456789:[]RW?cf"))
    text = Text(_json_sessions(path).replace(b"null", b"?").translate(None, others))
    at, opens = text.find(b"RW"), text.find(b"[")
    depth = np.arange(len(opens)) - text.count(b"]", opens)
    session, txn = (np.searchsorted(opens[depth == level], at) - 1 for level in (1, 2))
    keys, values = text.fields(b":[]RWcf", 2)
    aborted = text.has(b"f", text.find(b"c") + 2)[txn]
    return [Steps(session, txn, text.has(b"W", at), integers(keys), _versions(values), aborted).trace(path, "nil")]


def _versions(words: pa.Array) -> Column:
    return integers(pc.if_else(pc.equal(words, "?"), None, words))


def _json_grammar() -> tuple[str, str]:
    """Expressions for a transaction and for all sessions."""

    def listed(member: str) -> str:
        return rf"\[ (?:{member} (?:, {member} )*)?\]"

    def access(name: str, version: str) -> str:
        return rf'"{name}" : \{{ "variable" : {NUMBER} , "version" : (?:{version}) \}}'

    event = rf"\{{ (?:{access('Read', f'{NUMBER}|null')}|{access('Write', NUMBER)}) \}}"
    events, committed = f'"events" : {listed(event)}', '"committed" : (?:true|false)'
    txn = rf"\{{ (?:{events} , {committed}|{committed} , {events}) \}}"
    return txn.replace(" ", r"\s*"), listed(listed(txn)).replace(" ", r"\s*")


def _json_sessions(path: Path) -> bytes:
    """The list of sessions as `_json_grammar` has it. What dbcop wrote is not parsed: that takes ten times as long."""
    data, (txn, grammar) = read_bytes(path), _json_grammar()
    start, end = data.find(b"["), data.rfind(b"]") + 1
    with suppress(orjson.JSONDecodeError):
        plain = pc.match_substring_regex(pa.scalar(data[start:end], pa.large_binary()), f"^{grammar}$").as_py()
        if plain and _json_data(data[:start] + b"[]" + data[end:]) == []:
            return data[start:end]
    try:
        data = orjson.dumps(sessions := _json_data(data), option=orjson.OPT_SORT_KEYS)
    except (orjson.JSONDecodeError, orjson.JSONEncodeError) as error:
        raise damaged(str(path), str(error), "JSON") from None
    if not isinstance(sessions, list) or not all(isinstance(session, list) for session in sessions):
        raise damaged(str(path), "no list of sessions", JSON)
    for number, session in enumerate(sessions, 1):
        for place, one in enumerate(session, 1):
            if not re.fullmatch(txn, found := orjson.dumps(one, option=orjson.OPT_SORT_KEYS).decode()):
                raise damaged(f"{path}, session {number}, transaction {place}", shorten(found), JSON[2:-2])
    return data


def _json_data(data: bytes) -> object:
    with collector_paused():
        history = orjson.loads(data)
    return history.get("data") if isinstance(history, dict) else history


def _header(data: bytes) -> int:
    """Where the sessions begin: after the parameters, a description and two dates. 0: there is no such header."""
    end, text = PARAMETERS, b""
    for _ in range(3):
        start = end + LENGTH.size
        end = start + int.from_bytes(data[end:start], "little")
        text = data[start:end]
    return end if end <= len(data) and re.match(rb"\d{4}-\d\d-\d\dT", text) else 0


def read_bincode(path: Path) -> list[Trace]:
    """The one history of ``history.bincode``, or of its folder. Every key begins with 0. O(bytes).

    Raises
    ------
    TracekitError: TK246 where the file is damaged or cut off, TK201 without any step.
    """
    path = path / BINCODE if path.is_dir() else path
    data = read_binary(path)
    session, start, size = _bincode_transactions(path, data)
    txn = np.repeat(np.arange(len(size)), size)
    at = start[txn] + EVENT * (np.arange(len(txn)) - (np.cumsum(size) - size)[txn])
    places = np.stack([at, at + EVENT - 1, (start + EVENT * size)[txn]])
    flags = unpacked(data, places, "u1")
    if (flags > 1).any():
        wrong = places[flags > 1].min()
        raise damaged(f"{path}, byte {wrong}", str(data[wrong]), "0 or 1")
    write, succeeded, committed = flags == 1
    kept = succeeded | ~committed  # in a transaction that committed, a step that failed did nothing
    key, value = (integers(pa.array(unpacked(data, at[kept] + offset, "<u8"))) for offset in (1, 9))
    return [Steps(session[txn[kept]], txn[kept], write[kept], key, value, ~committed[kept]).trace(path, "0")]


def _bincode_transactions(path: Path, data: bytes) -> Int64:
    """Shape (3, transactions): the session, where the events begin, and how many they are."""
    at, found, length = _header(data), list[int](), LENGTH.unpack_from
    if not at:
        raise damaged(f"{path}, byte 0", "no header", "five numbers, a description and two dates")
    try:
        (sessions,), at = length(data, at), at + 8
        for session in range(sessions):
            (txns,), at = length(data, at), at + 8
            for _ in range(txns):
                (size,) = length(data, at)
                found += session, at + 8, size
                at += 8 + EVENT * size + 1
    except (struct.error, OverflowError):
        at = len(data) + 1
    if at != len(data):
        what = "the end of the file" if at > len(data) else "more data after the last session"
        raise damaged(f"{path}, byte {min(at, len(data))}", what, "as many transactions as the file announces")
    return np.array(found, np.int64).reshape(-1, 3).T


FORMATS = (
    Format(
        name="dbcop-text",
        summary="dbcop's histories of transactions, as text (*.hist)",
        can_read=lambda path, head: begins_with(rf"(?://.*+|[-\s])*+\[ *+{STEP}[\s\]]", head),
        read=read_text,
        example=TEXT,
    ),
    Format("dbcop-json", "dbcop's histories of transactions, as JSON", _is_json, read_json, JSON),
    Format(
        name="dbcop-bincode",
        summary=f"dbcop's histories of transactions, binary ({BINCODE})",
        can_read=lambda path, head: _header(head) > 0,
        read=read_bincode,
        can_read_folder=lambda folder: (folder / BINCODE).is_file(),
    ),
)
