"""Tells a logger from a server, among the names in the headers of lines.

    node1.log   [werkzeug] "GET /fig HTTP/1.1" 200        all.log   [alpha] applied fig=1
    node2.log   [werkzeug] "GET /fig HTTP/1.1" 200                  [beta] applied fig=1

Both are written in the same position. But a server writes one file, while a library writes into the
file of every node that uses it. Within one file, a server has peers: they run the same code, so they
write the same messages, and they send to each other. A logger has its messages to itself.
"""

import re
from collections import defaultdict
from functools import cached_property
from itertools import islice
from pathlib import Path
from typing import NamedTuple

import pyarrow as pa

from tracekit.english.lists import word_list
from tracekit.inputs.lines.files import MAX_QUOTED, LogFiles
from tracekit.inputs.read.accounts.leftovers import mask
from tracekit.inputs.recognize.server_line import PEER, SPEAKER, split_header

MAX_LINES = 2_000
"""Names are collected from this many lines at the start of each file."""
_ROLE = "|".join(word_list("server_files"))
NUMBERED_SERVER = re.compile(rf"(?i)(?:{_ROLE}|\b[ns])[-_]?\d+$")
ROLE_OR_NUMBERED = re.compile(rf"(?i)^(?:{_ROLE})$|[a-z][-_]?\d+$")


class _Line(NamedTuple):
    path: Path
    header: list[str]
    message: str


class Loggers:
    """The names in a run's files that do not say which server wrote a line."""

    def __init__(self, files: LogFiles) -> None:
        self.files = files

    def __contains__(self, name: str) -> bool:
        if NUMBERED_SERVER.search(name) or self.files.trace.process_code(name) >= 0:
            return False
        if len(self._files_by_name.get(name, ())) > 1:
            return True
        return not ROLE_OR_NUMBERED.search(name) and name not in self._with_peers

    @cached_property
    def _files_by_name(self) -> dict[str, set[Path]]:
        files = defaultdict(set)
        for line in self._first_lines:
            for name in line.header:
                files[name].add(line.path)
        return files

    @cached_property
    def _with_peers(self) -> set[str]:
        """The names that a message calls a server, that send to one, or that share a wording."""
        names: set[str] = set()
        writers_by_wording = defaultdict(list)
        wordings = mask(pa.array([line.message for line in self._first_lines], pa.string())).codes
        for line, wording in zip(self._first_lines, wordings.tolist(), strict=True):
            peers = [name for name in PEER.findall(line.message) if name in self._files_by_name]
            names.update(peers, SPEAKER.findall(line.message), line.header[:1] if peers else ())
            if line.header and line.message:
                writers_by_wording[wording].append(set(line.header))
        for writers in writers_by_wording.values():
            # What all writers of a wording have in common is its logger.
            names |= set.union(*writers) - set.intersection(*writers)
        return names

    @cached_property
    def _first_lines(self) -> list[_Line]:
        return [
            _Line(path, *split_header(text[:MAX_QUOTED]))
            for path in filter(self.files.has_lines, self.files.paths)
            for _, texts in islice(self.files.own_text(path).read(), 1)
            for text in texts[:MAX_LINES].to_pylist()
        ]
