"""Rereads a run's text files, to quote some lines and to search those that gave no events.

Only the files that the user gave are opened, and the logs in a test's store. A `source` that a
trace names is never taken as a path.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64, isin, order_by, unique
from tracekit.base.locations import parse_place
from tracekit.base.statements import Key, has_key
from tracekit.base.words import shorten
from tracekit.english.headers import find_message
from tracekit.errors import TracekitError
from tracekit.history.operations import client_rows
from tracekit.inputs.find.paths import STORED, stored_history
from tracekit.inputs.lines.texts import Text, open_once, open_texts, read_pieces
from tracekit.inputs.open.text import clean_text, head_of, is_binary
from tracekit.inputs.open.wrappers.prefixes import has_log_records
from tracekit.trace.columns import matching
from tracekit.trace.parquet import MAGIC
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

SAMPLE = 100
MAX_QUOTED = 400
"""A quoted line is cut off after this many characters."""
MAX_FOUND = 1_000_000
"""A search of one file ends after this many lines."""


class LogFiles:
    """The text files of a run, and the files beside them that were skipped."""

    def __init__(self, trace: Trace) -> None:
        self.trace = trace
        self.paths = trace.files
        self.accounts = trace.accounts
        self._fingerprints = {fingerprint.path: fingerprint for fingerprint in trace.fingerprints}

    def name(self, path: Path) -> str:
        """A file's name in `source`, with its folder if that is needed to tell it from others."""
        is_shared = sum(other.name == path.name for other in self.paths) > 1
        return f"{path.parent.name}/{path.name}" if is_shared else path.name

    def with_other_lines(self) -> list[Path]:
        """The files that may say more than their events.

        In these, a line gave no event, or a mapping took only some of its parts.
        """
        source = self.trace.get("source")
        of_servers = set()
        if source is not None and source.texts is not None:
            is_server_event = self.trace.is_kind(Kind.INTERNAL, Kind.SEND, Kind.RECEIVE)
            codes = unique(source.array[is_server_event & source.filled]).tolist()
            of_servers = {source.text(code) for code in codes}
        used = {
            account.source
            for account in self.accounts
            if account.used == account.total
            and not (account.source in of_servers and account.is_mapped)
        }
        return [path for path in self.paths if self.name(path) not in used and self.has_lines(path)]

    def lines_of(self, path: Path, rows: Int64) -> Int64:
        """The lines of a file that some events come from."""
        source = self.trace.get("source")
        line = self.trace.get("line")
        if (
            source is None
            or source.texts is None
            or line is None
            or (code := source.code(self.name(path))) < 0
        ):
            return np.empty(0, np.int64)
        lines: Int64 = line.array[rows[source.array[rows] == code]]
        return lines

    def events_of(self, path: Path) -> tuple[Int64, Int64] | None:
        """The events of a file and their lines, sorted by line. None if they are not known."""
        source = self.trace.get("source")
        line = self.trace.get("line")
        if source is None or source.texts is None or line is None or not self.has_lines(path):
            return None
        codes = [source.code(name) for name in (self.name(path), str(path))]
        rows = np.flatnonzero(isin(source.array, codes) & source.filled & line.filled)
        rows = rows[order_by(line.array[rows])]
        return rows, line.array[rows]

    def has_changed(self, path: Path) -> bool:
        """Whether a file has lost the lines that it had when the run was read."""
        return path in self._fingerprints and not self._fingerprints[path].still_matches()

    def lines_of_calls(self, path: Path) -> Int64:
        """The lines of a file that record the clients' calls."""
        return self.lines_of(path, np.flatnonzero(client_rows(self.trace)))

    def has_lines(self, path: Path) -> bool:
        """Whether an event's `line` counts the lines of this file, and not its records."""
        if self.has_changed(path):
            return False
        names = (self.name(path), path.name)
        if any(account.source in names and account.unit != "line" for account in self.accounts):
            return False
        if not is_text(path):
            return False
        # A mapping may be written for OTLP's own JSON, whose lines are not the records.
        notes = [account.notes for account in self.accounts if account.source in names]
        return all(has_key(own, Key.ONLY_LOG_RECORDS) for own in notes) or not has_log_records(path)

    def quote(self, places: Iterable[str]) -> dict[str, str]:
        """The line at each ``file:line``, if the file is one of these and can still be read."""
        wanted = defaultdict(set)
        for source, number in map(parse_place, places):
            if number is not None:
                wanted[source].add(number)
        quoted = {}
        for source, numbers in wanted.items():
            files = [path for path in self.paths if source in (self.name(path), str(path))]
            if len(files) != 1 or not self.has_lines(files[0]):
                continue
            for present, texts in read_pieces(files[0]):
                for at in np.flatnonzero(isin(present, list(numbers))).tolist():
                    quoted[f"{source}:{present[at]}"] = as_quoted(texts[at].as_py())
                if present[-1] >= max(numbers):
                    break
        return quoted

    def own_text(self, path: Path) -> Text:
        """A file's lines as they are, without those of its other runs."""
        text = Text.of_file(path, self.name(path))
        for account in self.accounts:
            if account.run_bounds and account.source in (text.file, path.name):
                return text.between(account.run_bounds[0], account.run_bounds[-1])
        return text

    def search(self, path: Path, pattern: str) -> tuple[Int64, pa.Array]:
        """The numbers and the texts of the run's lines in a file that match an RE2 expression."""
        numbers = [np.empty(0, np.int64)]
        lines = [pa.array([], pa.large_string())]
        for present, texts in self.own_text(path).read():
            hits = np.flatnonzero(matching(texts, pattern))
            numbers.append(present[hits])
            lines.append(texts.take(hits).cast(pa.large_string()))
            if sum(map(len, numbers)) >= MAX_FOUND:
                break
        return np.concatenate(numbers), pa.concat_arrays(lines)


def as_quoted(line: str) -> str:
    """A line as findings show it. Its header takes no room from its message."""
    line = line.strip().replace("\t", " ")
    return line if len(line) <= MAX_QUOTED else shorten(line, find_message(line) + MAX_QUOTED)


def find_texts(trace: Trace) -> dict[str, Text]:
    """The logs of a run that say more than their events, by name."""
    files = LogFiles(trace)
    lengths = {account.source: account.total for account in trace.accounts}
    has_marks = any(name.startswith("server.") for name in trace.names)
    in_own_words = {
        account.source.rpartition(" in ")[2]
        for account in trace.accounts
        if account.templates or account.reader.endswith("server-log") or has_marks
    }
    paths = [path for path in files.paths if files.name(path) in in_own_words]
    with_runs = {
        account.source.rpartition(" in ")[2] for account in trace.accounts if account.run_bounds
    }
    texts: dict[str, Text] = {}
    for path in dict.fromkeys([*filter(files.has_lines, paths), *files.with_other_lines()]):
        name = files.name(path)
        open_log = open_once if name in with_runs else open_texts
        texts |= open_log(path, name, lengths.get(name, 0))
    return texts


def find_node_logs(paths: Iterable[Path]) -> list[Path]:
    """Returns the servers' logs that Jepsen or Maelstrom stored beside some histories."""
    logs = []
    for folder in (path.parent for path in paths if path.name in STORED):
        with suppress(OSError):
            entries = sorted(folder.iterdir())
            is_store = any(entry.name.startswith("jepsen.log") for entry in entries)
            for node in entries:
                if (is_store or node.name == "node-logs") and _is_node_folder(node):
                    own = (file for file in sorted(node.iterdir()) if ".log" in file.suffixes)
                    logs += [log for log in own if not log.is_symlink()]
    return logs


def with_node_logs(trace: Trace) -> Trace:
    """Returns a run whose files include its `find_node_logs`."""
    files = (*trace.files, *find_node_logs(trace.files))
    return replace(trace, files=tuple(dict.fromkeys(files)))


def _is_node_folder(path: Path) -> bool:
    return path.is_dir() and not path.is_symlink() and stored_history(path) is None


def name_apart(paths: Iterable[Path]) -> dict[Path, str]:
    """Returns the shortest ending of each path that no other has."""
    endings = {path: list_endings(path) for path in paths}
    uses = Counter(ending for own in endings.values() for ending in own)
    return {
        path: next((ending for ending in own if uses[ending] == 1), str(path))
        for path, own in endings.items()
    }


def list_endings(path: Path) -> list[str]:
    """Returns a file's name, then that with its folder, and so on."""
    return ["/".join(path.parts[-length:]) for length in range(1, len(path.parts) + 1)]


def is_text(path: Path) -> bool:
    """Whether a file can be read as lines."""
    with suppress(TracekitError, OSError):
        head = head_of(path)
        if head.startswith(MAGIC):
            return False
        if has_log_records(path):
            return True
        # The first line alone may be a colored banner, or the zeros that a rotation has left.
        return not is_binary(head) or not is_binary(
            b" ".join(clean_text(head).lstrip(b"\0").split())
        )
    return False


def looks_like_log(path: Path) -> bool:
    """Whether a text file is named like a log, or most of its first entries have times."""
    if ".log" in path.suffixes:
        return True
    for table in Text.of_file(path, path.name).tables():
        start = table.take(slice(SAMPLE))
        return bool(2 * np.count_nonzero(start.times.utc) > start.is_head.sum())
    return False


def choose_logs(paths: Iterable[Path]) -> list[Path]:
    """Returns the logs among some files and in their stores, or else all text files.

    A folder of logs may also hold settings, keys and source code.
    """
    given = list(paths)
    texts = list(filter(is_text, dict.fromkeys([*given, *find_node_logs(given)])))
    suffixes = {path.suffix for path in texts}
    if len(suffixes) > 1:
        suffixes = {path.suffix for path in texts if looks_like_log(path)} or suffixes
    return [path for path in texts if path.suffix in suffixes]


def open_logs(paths: Iterable[Path]) -> dict[str, Text]:
    """Returns the logs in the text files among some files, by name."""
    texts: dict[str, Text] = {}
    for path, name in name_apart(filter(is_text, paths)).items():
        texts |= open_texts(path, name)
    return texts
