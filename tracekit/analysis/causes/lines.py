"""Finds a client's calls in the lines that gave no events, which are often the servers' own logs.

No mapping is needed. A line belongs to a call if it has the call's request id, or its key and
value, or the id of a message that such a line sends. These lines only explain a violation: no check
ever sees them.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import takewhile
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.analysis.causes.calls import Call, Miss
from tracekit.analysis.causes.loggers import Loggers
from tracekit.analysis.causes.sightings import Sighting
from tracekit.base.arrays import Int64, isin
from tracekit.english.labels import KEY_LABELS, MESSAGE_LABELS
from tracekit.execution import Execution
from tracekit.inputs.lines.files import LogFiles, as_quoted
from tracekit.inputs.lines.table import LineTable
from tracekit.inputs.lines.times import read_times
from tracekit.inputs.read.authors import name_of_file
from tracekit.inputs.recognize.mentions import (
    MAX_SIGHTINGS,
    containing,
    is_searchable,
    labelled,
    names_key,
    names_write,
    token,
)
from tracekit.inputs.recognize.server_line import (
    MESSAGE,
    PEER,
    REQUEST,
    SPEAKER,
    VALUE,
    Stage,
    same_server,
    servers_of,
    split_header,
    stage_of,
)
from tracekit.results import WitnessEvent
from tracekit.trace.trace import Trace

MILLISECOND = 10**6
QUARTER_HOUR = 900 * 10**9
MAX_LINE = 4000
"""Only this many characters of a line are examined."""
MAX_APART_NS = 4 * QUARTER_HOUR
"""A line that seems further than this from its call has a clock or a zone of its own."""


class LineEvidence:
    """The `Evidence` in a run's files about the calls of some misses.

    It reads each file at most twice.
    """

    def __init__(self, execution: Execution, files: LogFiles, misses: Sequence[Miss]) -> None:
        self.execution = execution
        self.trace = execution.trace
        self.files = files
        self._servers = servers_of(self.trace)
        self._loggers = Loggers(files)
        self.paths = files.with_other_lines()
        self.found: list[tuple[Path, LineTable]] = []
        calls = [
            call
            for miss in misses
            for call in (miss.read, miss.write, miss.source)
            if call and self.paths
        ]
        self.quoted = files.quote(place for call in calls for place in self._places(call))
        words = {word for call in calls for word in (call.key or call.text, self._request_id(call))}
        self._search([token(word) for word in words if word and is_searchable(word)])
        sent = [
            one
            for miss in misses
            if miss.write
            for one in self._naming(miss.write)
            if one.stage is Stage.SENT
        ]
        ids = "|".join(sorted({re.escape(one.message) for one in sent if one.message}))
        self._search([rf"(?i:{MESSAGE_LABELS})\W+(?:{ids})(?:\W|$)"] if ids else [])

    def _search(self, patterns: Sequence[str]) -> None:
        for path in self.paths if patterns else ():
            numbers, texts = self.files.search(path, "|".join(sorted(patterns)))
            taken = [table.numbers for file, table in self.found if file == path]
            new = np.flatnonzero(
                ~isin(numbers, np.concatenate([self.files.lines_of_calls(path), *taken]))
            )
            texts = pc.utf8_slice_codeunits(texts.take(new), 0, MAX_LINE)
            if len(new):
                self.found.append((path, LineTable(self.files.name(path), numbers[new], texts)))

    def serving(self, read: Call, server: str | None) -> Sighting | None:
        """The line with the read's request id, or else the only one to serve its key meanwhile."""
        lines = list(self._with_request_id(read))
        lines = lines or [one for one in self._during(read) if one.stage is Stage.SERVED]
        is_certain = self._request_id(read) is not None or len(lines) == 1
        lines = [
            one for one in lines if server in (None, one.server) and one.stage is not Stage.SENT
        ]
        if not is_certain or len({one.server for one in lines}) != 1:
            return None
        return lines[-1]

    def of_write(self, write: Call) -> list[Sighting]:
        """The lines that name the write, and those in which its messages arrive."""
        lines = self._naming(write)
        for send in [one for one in lines if one.stage is Stage.SENT and one.message]:
            arrivals = [
                one
                for one in self._with(write, send.message or "")
                if (one.message, one.server) == (send.message, send.peer)
                and not _contradicts(one, write)
            ]
            # or ids repeat
            lines += arrivals if len({one.stage for one in arrivals}) == len(arrivals) else []
        return list({one.event.source: one for one in lines}.values())

    def shows(self, server: str, write: Call, stage: Stage | None = None) -> bool:
        """Whether a server has a line in which it receives or applies a write to the same key."""
        stages = (Stage.RECEIVED, Stage.APPLIED) if stage is None else (stage,)
        lines = self._with(write, write.key) if write.key else ()
        return any(
            one.server == server and one.stage in stages and VALUE.search(one.event.text)
            for one in lines
        )

    def skew_ns(self, server: str, call: Call) -> int | None:
        """The skew bound between the clients, but at least the millisecond to which logs round."""
        bound = self.execution.operations.real_time.skew_ns
        return None if bound is None else max(bound, MILLISECOND)

    # Which lines belong to a call

    def _naming(self, write: Call) -> list[Sighting]:
        lines = list(self._with_request_id(write))
        value = write.text
        if write.is_unique and value and is_searchable(value):
            near = self._with(write, value, *filter(None, [write.key]))
            lines += [one for one in near if names_write(one.event.text, write.key, value)]
        # Many servers log only the key. No other write to it was under way.
        if not lines and write.is_alone:
            sends = [one for one in self._during(write) if one.stage is Stage.SENT]
            lines = [one for one in sends if not _contradicts(one, write)]
        return lines

    def _with_request_id(self, call: Call) -> Iterator[Sighting]:
        request = self._request_id(call)
        if request is not None:
            is_short = len(request) < 8  # It could be any other number.
            for one in self._with(call, request):
                named = REQUEST.search(one.event.text)
                if (named[1] == request if named else not is_short) and not _contradicts(one, call):
                    yield one

    def _request_id(self, call: Call) -> str | None:
        """The id in the call's own line, unless the line of another call has it too."""
        ids = [
            named[1]
            for place in self._places(call)
            if (named := REQUEST.search(self.quoted.get(place, "")))
        ]
        return ids[0] if ids and ids[0] not in self._shared_ids else None

    @cached_property
    def _shared_ids(self) -> set[str]:
        """The request ids that several calls share.

        This happens if the ids come from one trace, or from one counter per client.
        """
        ids = {named[1] for line in self.quoted.values() if (named := REQUEST.search(line))}
        shared = set()
        seen: set[str] = set()
        operations = self.execution.operations
        rows = np.where(operations.completion >= 0, operations.completion, operations.invoke)
        for path in self.files.paths if ids else ():
            own = self.files.lines_of(path, rows)
            numbers, texts = (
                self.files.search(path, "|".join(map(token, sorted(ids))))
                if len(own)
                else (own, None)
            )
            for at in np.flatnonzero(isin(numbers, own))[: 100 * MAX_SIGHTINGS].tolist():
                if texts is not None and (named := REQUEST.search(texts[at].as_py()[:MAX_LINE])):
                    shared |= {named[1]} & seen
                    seen.add(named[1])
        return shared

    def _during(self, call: Call) -> list[Sighting]:
        """The lines that name a call's key while the call is under way."""
        slack = self.skew_ns("", call)
        offset = self._offset(call)
        if call.key is None or call.start is None or call.end is None or slack is None:
            return []
        lines: list[Sighting] = []
        for path, table in self.found:
            times = table.times.utc + offset
            is_during = (
                (table.times.utc != 0) & (times >= call.start - slack) & (times <= call.end + slack)
            )
            rows = np.flatnonzero(is_during)
            has_key = containing(table.texts.take(rows), call.key)
            lines += self._sightings(path, table, rows[has_key], call)
        return [one for one in lines if names_key(one.event.text, call.key)]

    def _with(self, call: Call, *words: str) -> Iterator[Sighting]:
        for path, table in self.found:
            yield from self._sightings(path, table, containing(table.texts, *words), call)

    def _places(self, call: Call) -> list[str]:
        return [
            place for row in (call.completion, call.invoke) if (place := self.trace.source(row))
        ]

    def _offset(self, call: Call) -> int:
        """What to add to a written time to put it on the clock of a call.

        A mapping may have added a zone or a date.
        """
        own = [self.quoted[place] for place in self._places(call) if place in self.quoted][:1]
        return find_offset(own[0], call.end) if own else 0

    # From a line to a sighting

    def _sightings(
        self, path: Path, table: LineTable, rows: Int64, call: Call
    ) -> Iterator[Sighting]:
        """Reads some lines. The text of each event is the line's message, for now."""
        offset = self._offset(call) if len(rows) else 0
        name = table.file
        for row in rows.tolist():
            line = table.texts[row].as_py()
            number = int(table.numbers[row])
            header, message = split_header(line)
            stage = stage_of(message, [*filter(None, (call.key, call.text)), *self._servers])
            server = self.find_speaker(path, header, message, stage)
            if server is None:
                continue
            time = int(table.times.utc[row]) + offset
            is_timed = (
                table.times.utc[row] != 0
                and call.end is not None
                and abs(time - call.end) < MAX_APART_NS
            )
            lane = name_lane(server, self.trace)
            event = WitnessEvent(f"{lane}:{number}", message, f"{name}:{number}", as_quoted(line))
            one = Sighting(
                server=server,
                stage=stage,
                event=event,
                log=name,
                position=number,
                time=time if is_timed else None,
            )
            peer = PEER.search(message)
            sent = MESSAGE.search(message)
            yield replace(
                one,
                message=sent and sent[1],
                peer=peer and (same_server(peer[1], self._servers) or peer[1]),
            )

    def find_speaker(
        self, path: Path, header: Sequence[str], message: str, stage: Stage
    ) -> str | None:
        """Returns who wrote a line.

        That is the server whose file it is in, or that it names as its own. Otherwise it is named
        after its file, or after a name in its header that is not a mere logger.
        """
        if own := self._owners.get(path):
            return own
        labels = (
            [] if stage is Stage.SENT and not PEER.search(message) else SPEAKER.findall(message)
        )
        named = (
            same_server(name, self._servers)
            for name in (*header, *labels, message.partition(" ")[0])
        )
        server = next((name for name in named if name and name not in self._owners.values()), None)
        if server:
            return server
        if path in self._owners and len(self._owners) > 1:
            return name_of_file(path)
        writers = [name for name in header if name not in self._loggers]
        if path in self._owners:
            return writers[0] if writers else name_of_file(path)
        # After a process's name, a header names only parts of that process.
        writers = list(takewhile(self._is_unknown, writers))
        return next(filter(self._is_unknown, (*writers, *labels)), None)

    def _is_unknown(self, name: str) -> bool:
        return self.trace.process_code(name) < 0

    @cached_property
    def _owners(self) -> dict[Path, str | None]:
        """The files without calls, each with the known server that it is named after.

        The name may also be that of its folder.
        """
        skipped = [path for path in self.paths if not len(self.files.lines_of_calls(path))]
        names = {path: (name_of_file(path), path.parent.name) for path in skipped}
        return {
            path: next(
                filter(None, (same_server(name, self._servers) for name in names[path])), None
            )
            for path in skipped
        }


def name_lane(server: str, trace: Trace) -> str:
    """The process under which a server's lines are drawn.

    They never join the events that were checked.
    """
    return server if trace.process_code(server) < 0 else f"{server} (log)"


def find_offset(line: str, time: int | None) -> int:
    """What to add to written times, given a line and the time of its event."""
    written = int(read_times(pa.array([line])).utc[0])
    if not written or time is None:
        return 0
    return (time - written + QUARTER_HOUR // 2) // QUARTER_HOUR * QUARTER_HOUR


def _contradicts(line: Sighting, call: Call) -> bool:
    """Whether a line names another key or another value than a call has."""
    text = line.event.text
    if call.key and labelled(KEY_LABELS).search(text) and not names_key(text, call.key):
        return True
    return bool(call.text and VALUE.search(text) and not re.search(token(call.text), text))
