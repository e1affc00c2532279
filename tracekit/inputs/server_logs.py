"""Recognizes the servers' own logs beside the clients' history, when nothing can read them as events.

Such a log is skipped instead of failing the command, and `tracekit.causes` searches it for the cause of a violation.
Skipping a client's log could hide a violation, so the file's name and its lines must both say that it is a server's.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from contextlib import suppress
from pathlib import Path

from tracekit.causes.mentions import names_key
from tracekit.causes.server_line import same_server, servers_of
from tracekit.errors import TracekitError
from tracekit.formats.accounting import Ledger
from tracekit.formats.authors import name_of_file
from tracekit.formats.text import Clues, as_utf8, is_binary, open_binary, read_block
from tracekit.formats.words import WORDS, split_words, word_list
from tracekit.trace.trace import Trace

SKIPPED = "it is a server's log without events, so it is only searched for causes"
MAX_BYTES = 1 << 24
MAX_KEYS = 100
REPLICATION = rb"(?i)replicat|\bappl(?:y|ies|ied|ying)\b"


def has_server_name(path: Path) -> bool:
    """Whether a file is named after a server's role, as ``primary.log`` and ``replica-2/out.log`` are."""
    return not set(word_list("server_files")).isdisjoint(split_words(name_of_file(path)))


def of_clients(logs: Sequence[Path]) -> list[Path]:
    """Leaves out the logs that are named like servers, if they are about replication and others remain.

    One mapping for both sorts would take what servers apply for calls, or the servers for clients.
    """
    servers = {log: _start_of(log) for log in logs if has_server_name(log)}
    if not 0 < len(servers) < len(logs) or not any(re.search(REPLICATION, data) for data in servers.values()):
        return list(logs)
    only_messages = all(_signs(data) <= {"message", "f"} for data in servers.values())
    return [log for log in logs if log not in servers or not only_messages]


def is_server_log(path: Path, logs: Collection[Trace]) -> bool:
    """Whether a file is named like a server, mentions the keys of a history, and shows no sign of other events.

    It may mention messages. It may mention calls too if it replicates them, or if it is known to have served some.
    """
    histories = [log for log in logs if "f" in log and "key" in log]
    is_known = any(same_server(name_of_file(path), servers_of(log)) for log in histories)
    if not histories or not (is_known or has_server_name(path)):
        return False
    if any(has_server_name(Path(log.path or "")) for log in histories):  # Then servers log their own calls.
        return False
    data = _start_of(path)
    if is_binary(data) or not (is_known or _mentions_a_key(data[: 1 << 20].decode("utf-8", "replace"), histories)):
        return False
    return _signs(data) <= ({"message", "f"} if is_known or re.search(REPLICATION, data) else {"message"})


def _start_of(path: Path) -> bytes:
    with suppress(TracekitError), open_binary(path) as stream:
        return as_utf8(read_block(stream, MAX_BYTES, path))
    return b""


def _signs(data: bytes) -> set[str]:
    """The fields of the events that the words of some lines point to."""
    calls = {word for words in WORDS["calls"].values() for word in words.split() if len(word) > 1}
    shapes = Ledger("", "", data).settle(Clues(by_words=True))[0].shapes
    has_calls = any(calls.intersection(split_words(shape.example)) for shape in shapes)
    return {field for shape in shapes for field in shape.fields} | ({"f"} if has_calls else set())


def _mentions_a_key(text: str, histories: Sequence[Trace]) -> bool:
    columns = [column for log in histories if (column := log.get("key")) is not None]
    keys = {column.at(row) for column in columns for row in range(min(len(column), MAX_KEYS))}
    return any(str(key) in text and names_key(text, str(key)) for key in keys - {None})
