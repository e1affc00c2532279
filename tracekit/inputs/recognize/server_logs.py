"""Recognizes the servers' own logs next to the clients' history, if nothing reads them as events.

Such a log is skipped instead of failing the command, and `tracekit.analysis.causes` searches it for
the cause of a violation. Skipping a call could hide a violation or invent one, so one line that
looks like a call prevents that.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from contextlib import suppress
from pathlib import Path

from tracekit.errors import TracekitError
from tracekit.inputs.open.pieces import Text
from tracekit.inputs.open.text import is_binary, read_start
from tracekit.inputs.parse.words import WORDS, split_words, word_list
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.accounts.rejects import Clues
from tracekit.inputs.read.authors import name_of_file
from tracekit.inputs.recognize.mentions import names_key
from tracekit.inputs.recognize.server_line import same_server, servers_of
from tracekit.trace.trace import Trace

SKIPPED = (
    "this server log has no events to check, but it is still searched for the causes of violations"
)
START = 1 << 20
MAX_KEYS = 100
MAX_COMPARED = 5
WORD_WITH_DIGIT = rb"(?<![\w.:-])[A-Za-z_.:-]*+\d[\w.:-]*"
REPLICATION = rb"(?i)replicat|\bappl(?:y|ies|ied|ying)\b"


def has_server_name(path: Path) -> bool:
    """Whether a file is named after a server's role.

    Examples are ``primary.log`` and ``replica-2/out.log``.
    """
    return not set(word_list("server_files")).isdisjoint(split_words(name_of_file(path)))


def of_clients(logs: Sequence[Path]) -> list[Path]:
    """Leaves out the logs named like servers, if they are only about replication and others remain.

    One mapping for both sorts would take what servers apply for calls, or the servers for clients.
    """
    servers = {log: start_of(log) for log in logs if has_server_name(log)}
    if not 0 < len(servers) < len(logs) or not any(
        re.search(REPLICATION, data) for data in servers.values()
    ):
        return list(logs)
    if not all(map(_only_messages, servers.values())):
        return list(logs)
    return [log for log in logs if log not in servers]


def is_server_log(path: Path, logs: Collection[Trace]) -> bool:
    """Whether a file is named like a history's server, and has no events other than messages.

    No line of it may look like any other event.
    """
    histories = [log for log in logs if "f" in log and "key" in log]
    is_known = any(same_server(name_of_file(path), servers_of(log)) for log in histories)
    if not histories or not (is_known or has_server_name(path)):
        return False
    # Then servers log their own calls.
    if any(has_server_name(Path(log.path or "")) for log in histories):
        return False
    start = start_of(path)
    if is_binary(start) or not (
        is_known or _mentions_a_key(start.decode("utf-8", "replace"), histories)
    ):
        return False
    with suppress(TracekitError):
        return all(_only_messages(piece.data) for piece in Text(path).pieces())
    return False


def written_like(known: Sequence[Path], files: Collection[Path]) -> list[Path]:
    """Returns the files of which at least half the lines are in the known logs too.

    Numbers and hosts are ignored in the comparison.
    """
    usual = {line for log in known[:MAX_COMPARED] for line in _wordings(log)}
    wordings = {file: _wordings(file) for file in files}
    return [
        file
        for file, lines in wordings.items()
        if 2 * sum(map(usual.__contains__, lines)) >= len(lines) > 0
    ]


def _wordings(log: Path) -> list[bytes]:
    return [
        re.sub(WORD_WITH_DIGIT, b"0", line) for line in start_of(log).splitlines() if line.strip()
    ]


def start_of(path: Path) -> bytes:
    """Returns the first megabyte of a log in UTF-8, or nothing if it cannot be read."""
    with suppress(TracekitError):
        return read_start(path, START).text
    return b""


def _only_messages(data: bytes) -> bool:
    """Whether no line has the words of a call, or of any other event than a send or a receive."""
    calls = {word for words in WORDS["calls"].values() for word in words.split() if len(word) > 1}
    shapes = Ledger("", "", data).settle(Clues(by_words=True))[0].shapes
    return all(
        set(shape.fields) <= {"message"} and calls.isdisjoint(split_words(shape.example))
        for shape in shapes
    )


def _mentions_a_key(text: str, histories: Sequence[Trace]) -> bool:
    columns = [column for log in histories if (column := log.get("key")) is not None]
    keys = {column.at(row) for column in columns for row in range(min(len(column), MAX_KEYS))}
    return any(str(key) in text and names_key(text, str(key)) for key in keys - {None})
