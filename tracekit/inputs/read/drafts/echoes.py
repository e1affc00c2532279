"""Finds the lines in which a server repeats a client's call.

They carry its request id, so they are not other calls.
"""

import re
from collections.abc import Mapping, Sequence, Set

import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool
from tracekit.english.labels import CLIENT
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.drafts.guesses import has_word
from tracekit.inputs.read.drafts.log_columns import LogColumns
from tracekit.trace.columns import matching

LABEL = r"""(?i:\b(?:req|request|(?:req|request|trace|correlation|op)[_-]?id|rid))\\?["']?\s*[=:#]\s*\\?["']?"""
REQUEST_ID = rf"{LABEL}(?P<id>[\w-]*\d[\w-]*)"
"""Matches a request id with its label, in Python and in RE2."""
MAX_LISTED = 2000
"""If a server also has requests of its own, the repeated ones are ignored by name, up to this
many."""


def is_client(name: str) -> bool:
    """Whether a process or a file is named like a client."""
    return CLIENT.search(name) is not None and not has_word(name, "@server_files @server")


def _rank(name: str) -> int:
    """Of two writers of one request, the one with the lower rank serves it."""
    is_server = has_word(name, "@server_files @server") or re.search(r"(?i)\b[nsr]-?\d", name)
    if is_server:
        return 0
    if is_client(name):
        return 2
    return 1


def repeated_ids(ids: Mapping[str, Set[str]]) -> dict[str, set[str]]:
    """Returns, for each server, its request ids that a client has too.

    ids: by writer.
    """
    repeated = {}
    for name, own in ids.items():
        of_clients = set().union(
            *(others for other, others in ids.items() if _rank(other) > _rank(name))
        )
        if shared := own & of_clients:
            repeated[name] = set(shared)
    return repeated


def ignore_pattern(shared: Set[str], every: Set[str]) -> str | None:
    """Returns a pattern for the shared ids, unless it would have to list too many of them."""
    if shared == every:
        return rf"{LABEL}[\w-]*\d"
    if len(shared) <= MAX_LISTED:
        return rf"{LABEL}(?:{'|'.join(sorted(shared))})(?:[^\w-]|$)"
    return None


def request_ids(texts: pa.Array) -> Values:
    """Returns the first request id in each text."""
    return Values.of_texts(pc.extract_regex(texts, REQUEST_ID).flatten()[0].cast(pa.string()))


def in_rows(log: LogColumns) -> tuple[Bool, str] | None:
    """Finds the rows that repeat a call in a log that clients and servers share.

    It also returns a pattern for their lines.
    """
    requests = request_ids(log.table.texts)
    for path in log.actors(requests.present, "client", "process") if requests.present.any() else ():
        writers = log.table.column(path)
        ids = {name: set(requests.only(writers.among([name])).labels) for name in log.words(path)}
        repeated = repeated_ids(ids)
        shared = set[str]().union(*repeated.values())
        with_id = ignore_pattern(shared, set[str]().union(*map(ids.__getitem__, repeated)))
        rows = writers.among(repeated) & requests.among(shared)
        if with_id and rows.any():
            by_server = _as_writer(sorted(repeated), log.table.texts[int(rows.argmax())].as_py())
            pattern = f"{by_server}.*{with_id}|{with_id}.*{by_server}"
            return (rows, pattern) if (matching(log.table.texts, pattern) == rows).all() else None
    return None


def _as_writer(servers: Sequence[str], line: str) -> str:
    """Returns a pattern for the servers' names, with what precedes one in its line.

    The name alone is not enough, since clients mention the servers too.
    """
    names = "|".join(map(re.escape, servers))
    own = re.search(rf"""((?:[A-Za-z_]+["']?[=:] ?)?[^\w\s]?)\b(?:{names})\b""", line)
    return rf"{re.escape(own[1]) if own else ''}\b(?:{names})\b"
