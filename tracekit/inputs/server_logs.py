"""Recognizes the servers' own logs beside the clients' history, when nothing can read them as events.

Such a log is skipped instead of failing the command, and `tracekit.causes` searches it for the cause of a violation.
Skipping a client's log could hide a violation, so the file's name and its lines must both say that it is a server's.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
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


def has_server_name(path: Path) -> bool:
    """Whether a file is named after a server's role, as ``primary.log`` and ``replica-2/out.log`` are."""
    return not set(word_list("server_files")).isdisjoint(split_words(name_of_file(path)))


def is_server_log(path: Path, logs: Collection[Trace]) -> bool:
    """Whether a file is named like a server, mentions the keys of a history, and shows no sign of other events.

    It may mention messages. It may mention calls too if the history says that this server served some.
    """
    histories = [log for log in logs if "f" in log and "key" in log]
    is_known = any(same_server(name_of_file(path), servers_of(log)) for log in histories)
    if not histories or not (is_known or has_server_name(path)):
        return False
    if any(has_server_name(Path(log.path or "")) for log in histories):  # Then servers log their own calls.
        return False
    try:
        with open_binary(path) as stream:
            data = as_utf8(read_block(stream, MAX_BYTES, path))
    except TracekitError:
        return False
    if is_binary(data) or not _mentions_a_key(data[: 1 << 20].decode("utf-8", "replace"), histories):
        return False
    calls = set() if is_known else {word for words in WORDS["calls"].values() for word in words.split()}
    allowed = {"message", "f"} if is_known else {"message"}
    account, _ = Ledger("", "", data).settle(Clues(by_words=True))
    return all(
        set(s.fields) <= allowed and calls.isdisjoint(re.findall("[a-z]{2,}", s.example.lower()))
        for s in account.shapes
    )


def _mentions_a_key(text: str, histories: Sequence[Trace]) -> bool:
    columns = [column for log in histories if (column := log.get("key")) is not None]
    keys = {column.at(row) for column in columns for row in range(min(len(column), MAX_KEYS))}
    return any(str(key) in text and names_key(text, str(key)) for key in keys - {None})
