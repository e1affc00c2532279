"""Tells the servers' logs from the clients' history, by their content.

What a server logs about a call is not another call. Its log is read for its other events or else
skipped, and `tracekit.analysis.causes` searches it for the cause of a violation.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import compress
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import unique
from tracekit.base.statements import Assumed
from tracekit.base.words import listed
from tracekit.errors import ErrorKind, ErrorTrait, TracekitError
from tracekit.inputs.open.pieces import Text
from tracekit.inputs.open.text import is_binary, read_start
from tracekit.inputs.parse.lines import joined_lines
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.accounts.rejects import Clues
from tracekit.inputs.read.authors import name_of_file
from tracekit.inputs.recognize.repeated_calls import (
    CALL,
    KEY_LABEL,
    REPLICATION,
    Comparison,
    History,
    Side,
    UnmappedLines,
    with_labels,
)
from tracekit.inputs.recognize.server_line import SKIPPED, same_server
from tracekit.trace.columns import matching
from tracekit.trace.provenance.guesses import Alternative, Guess
from tracekit.trace.trace import Trace

START = 1 << 20
HISTORY_START = 1 << 24
RANKED_START = 1 << 16
RANKED_LINES = 100


class ServerLogs:
    """Finds the servers' logs among some that no reader knows.

    Parameters
    ----------
    known: the logs that have been read, each with its file.
    read_calls: reads the starts of some logs with drafts, if they are a history.

    Attributes
    ----------
    clients: the logs that repeat no calls, grouped by how they are written.
    certain: the servers' logs, each with its comparison to the history.
    unclear: the logs that either a server or a client may have written.
    repeats: for each log that repeats only some calls, a pattern for those lines.
    """

    def __init__(
        self,
        logs: Sequence[Path],
        known: Mapping[Trace, Path],
        read_calls: Callable[[Sequence[Path]], Mapping[Trace, Path]] | None = None,
    ) -> None:
        self.certain: dict[Path, Comparison] = {}
        self.clients: list[list[Path]] = []
        self.unclear: list[Path] = []
        self.repeats: dict[Path, str] = {}

        histories = {log: file for log, file in known.items() if "f" in log}
        groups = _clients_first(logs) if read_calls and len(logs) > 1 else [logs]
        for alike in filter(None, groups):
            if self.clients and read_calls:
                histories |= read_calls(self.clients[-1])
            if histories:
                self._compare(alike, histories)
            others = {*self.certain, *self.unclear, *self.repeats}
            self.clients.append([log for log in alike if log not in others])

    def _compare(self, logs: Sequence[Path], histories: Mapping[Trace, Path]) -> None:
        history = History({log: _lines_of(file, HISTORY_START) for log, file in histories.items()})
        for log in logs:
            comparison = Comparison(_lines_of(log, START), history)
            side = Side.SERVER if _is_quiet_server(log, comparison) else comparison.side()
            if side is Side.SERVER:
                self.certain[log] = comparison
                continue
            if side is Side.UNCLEAR:
                self.unclear.append(log)
            if pattern := comparison.shared_requests():
                self.repeats[log] = pattern

    def doubt_calls(self, trace: Trace, logs: Collection[Path]) -> Trace:
        """Adds the reading in which servers wrote the unclear logs, if a trace is from one."""
        is_unclear = [log in self.unclear for log in logs]
        if "f" not in trace or not any(is_unclear):
            return trace
        names = listed(sorted(log.name for log in self.unclear))
        by_servers = Alternative(
            "servers wrote those lines",
            "their lines repeat the calls in other logs",
            f"leave out {names}",
            partial(trace.select, slice(0)) if all(is_unclear) else None,
        )
        chosen = f"clients made the calls in {names}"
        guess = Guess(Assumed.READER, chosen, "assumed", "give a mapping with --from", [by_servers])
        return replace(trace, inferred=(*trace.inferred, guess))

    def can_skip(self, log: Path) -> bool:
        """Whether a log is a server's up to its end, and has no events other than messages."""
        comparison = self.certain.get(log)
        if comparison and not self.has_late_caller(log):
            with suppress(TracekitError):
                return all(_is_harmless(piece.data, comparison) for piece in Text(log).pieces())
        return False

    def has_late_caller(self, log: Path) -> bool:
        """Whether a log starts as a server's, and then has another writer's calls."""
        comparison = self.certain[log]
        if comparison.is_whole and len(start_of(log)) < START // 2:
            return False
        with suppress(TracekitError):
            return any(_has_caller(_split(piece.data), comparison) for piece in Text(log).pieces())
        return True


def skip(log: Path) -> TracekitError:
    """Returns the outcome for a server's log that gives no events."""
    error = TracekitError("TK201", SKIPPED, at=str(log), kind=ErrorKind.ALL_IGNORED)
    error.traits.add(ErrorTrait.SERVER_LOG)
    return error


def _clients_first(logs: Sequence[Path]) -> list[Sequence[Path]]:
    """Groups the logs by how much they look like a client's."""
    starts = [_lines_to_rank(log) for log in logs]
    # Compiling the patterns takes longer than searching a log, so all are searched at once.
    texts = pa.concat_arrays(starts)
    owner = np.repeat(np.arange(len(logs)), list(map(len, starts)))
    matters = matching(texts, f"{CALL}|{KEY_LABEL}")
    ranks = UnmappedLines(texts.filter(matters)).rank(owner[matters], len(logs))
    return [list(compress(logs, ranks == rank)) for rank in unique(ranks)[::-1]]


def _lines_to_rank(log: Path) -> pa.Array:
    lines = _lines_of(log, RANKED_START)
    return lines[:: len(lines) // RANKED_LINES | 1]


def _is_quiet_server(log: Path, comparison: Comparison) -> bool:
    """Whether a server has written a log that says nothing about the calls."""
    lines = comparison.lines
    if lines.has_call.any() or comparison.is_new.any():
        return False
    if not matching(lines.texts, ".").any():
        return False
    if same_server(name_of_file(log), comparison.history.servers.to_pylist()):
        return True
    has_data = comparison.has_key | matching(lines.texts, KEY_LABEL)
    return bool(comparison.is_by_server.any() and not has_data.any())


def _has_caller(texts: pa.Array, comparison: Comparison) -> bool:
    calls = texts.filter(matching(texts, CALL) & ~matching(texts, REPLICATION))
    return comparison.has_other_caller(UnmappedLines(calls))


def _is_harmless(data: bytes, comparison: Comparison) -> bool:
    """Whether the lines that repeat no call look like no event, other than a send or a receive."""
    texts = _split(data)
    others = texts.filter(~matching(texts, comparison.history.call_pattern))
    ledger = Ledger("", "", joined_lines(others.cast(pa.large_string())))
    account, _ = ledger.settle(Clues(by_words=True))
    return all(set(shape.fields) <= {"message"} for shape in account.shapes)


def _lines_of(log: Path, size: int) -> pa.Array:
    start = start_of(log, size)
    return _split(b"" if is_binary(start[:RANKED_START]) else start)


def _split(data: bytes) -> pa.Array:
    text = pa.array([data.decode("utf-8", "replace")])
    return with_labels(pc.split_pattern(text, "\n").flatten())


def start_of(path: Path, size: int = START) -> bytes:
    """Returns the first lines of a log in UTF-8, or nothing if it cannot be read."""
    with suppress(TracekitError, OSError):
        return read_start(path, size, finish_line=True).text
    return b""
