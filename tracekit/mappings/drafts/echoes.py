"""Finds the lines in which a server repeats a client's call. They carry its request id, so they are not other calls."""

from __future__ import annotations

import re
from collections.abc import Mapping, Set

from tracekit.mappings.drafts.guesses import has_word
from tracekit.mappings.drafts.log_columns import LogColumns
from tracekit.mappings.events import CLIENT

LABEL = r"""(?i:\b(?:req|request|(?:req|request|trace|correlation|op)[_-]?id|rid))\\?["']?\s*[=:#]\s*\\?["']?"""
REQUEST_ID = rf"{LABEL}(?P<id>[\w-]*\d[\w-]*)"
"""Matches a request id with its label, in Python and in RE2."""
MAX_LISTED = 2000
"""If a server also has requests of its own, the repeated ones are ignored by name, up to this many."""


def is_client(name: str) -> bool:
    """Whether a process or a file is named like a client."""
    return CLIENT.search(name) is not None and not has_word(name, "@server_files @server")


def _rank(name: str) -> int:
    """Of two writers of one request, the one with the lower rank serves it."""
    is_server = has_word(name, "@server_files @server") or re.search(r"(?i)\b[nsr]-?\d", name)
    return 0 if is_server else 2 if is_client(name) else 1


def repeated_ids(ids: Mapping[str, Set[str]]) -> dict[str, set[str]]:
    """Returns, for each server, its request ids that a client has too. ids: by writer."""
    repeated = {}
    for name, own in ids.items():
        of_clients = set().union(*(others for other, others in ids.items() if _rank(other) > _rank(name)))
        if shared := own & of_clients:
            repeated[name] = set(shared)
    return repeated


def in_files(texts: Mapping[str, str]) -> dict[str, str]:
    """Returns, for each server's log, a pattern for the lines that repeat a call. texts: by the log's name."""
    ids = {name: set(re.findall(REQUEST_ID, text)) for name, text in texts.items()}
    patterns = {}
    for name, shared in repeated_ids(ids).items():
        if shared == ids[name]:
            patterns[name] = rf"{LABEL}[\w-]*\d"
        elif len(shared) <= MAX_LISTED:
            patterns[name] = rf"{LABEL}(?:{'|'.join(sorted(shared))})(?:[^\w-]|$)"
    return patterns


def in_rows(log: LogColumns) -> dict[str, list[str]] | None:
    """Returns a condition for the rows that repeat a call, in a log that clients and servers share."""
    path = next((path for path in log.paths if re.match(LABEL, f"{path}=")), None)
    rows = log.present(path)
    for writer in log.actors(rows, "client", "process") if path and rows.any() else ():
        names = log.table.column(writer)
        ids = {name: log.labels(str(path), names.among([name])) for name in log.words(writer)}
        if repeated := repeated_ids(ids):
            shared = sorted(set().union(*repeated.values()))
            is_all = all(ids[name] == own for name, own in repeated.items())
            if is_all or len(shared) <= MAX_LISTED:
                return {writer: sorted(repeated), str(path): ["*"] if is_all else shared}
    return None
