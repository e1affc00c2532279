"""Reads the logs that were only searched into one table for each server.

Each wording is read once.
"""

import re
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.analysis.causes.calls import clock_of, time_at
from tracekit.analysis.causes.disturbances import Disturbances
from tracekit.analysis.causes.lines import MAX_APART_NS, MAX_LINE, LineEvidence, find_offset
from tracekit.analysis.causes.wordings import NETWORK, Effect, read_effect, read_topic
from tracekit.analysis.causes.written import Written
from tracekit.base.arrays import Bool, Int64, combine_codes, isin, unique
from tracekit.base.spelling import split_words
from tracekit.english.labels import MESSAGE_LABELS
from tracekit.english.lists import word_list
from tracekit.execution import Execution
from tracekit.inputs.lines.files import MAX_FOUND, LogFiles
from tracekit.inputs.lines.times import read_times
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.leftovers import mask
from tracekit.inputs.read.authors import name_of_file
from tracekit.inputs.recognize.mentions import BETWEEN, NO_KEY, extract
from tracekit.inputs.recognize.server_line import (
    ID,
    PEER,
    Stage,
    same_server,
    servers_of,
    split_header,
    stage_of,
)

MAX_LINES = 100_000
"""How many lines are read in all. Of a longer log, those around the first violation are read."""
MAX_WORDINGS = 2_000
"""A log is read up to the line that exceeds this number of wordings."""
REPEATED_WITHIN_NS = 2 * 10**9


class _Wording(NamedTuple):
    """What lines of one wording say.

    server: empty if the writer is unknown.
    peer: the server to which it sends.
    """

    server: str
    peer: str
    effect: int
    topic: str


class ServerLogs:
    """The servers' lines beside a history.

    A table has the fields of `_Wording`, ``source``, ``line``, ``time``, ``text``, a message's
    ``id``, and the ``key`` and ``write`` of `Written.find`.
    """

    def __init__(self, execution: Execution, written: Written, center_ns: int | None) -> None:
        self.trace = execution.trace
        self.written = written
        self.center_ns = center_ns
        self.files = LogFiles(self.trace)
        self.lines = LineEvidence(execution, self.files, ())
        self.servers = servers_of(self.trace)
        self.clients = {self.trace.processes[code] for code in unique(execution.operations.process)}
        self.recorded = np.array(
            [one.row for one, _, _ in execution.derive(Disturbances).list_all()], np.int64
        )
        call = int(execution.operations.row[0])
        quoted = self.files.quote([self.trace.source(call) or ""])
        self.offset = find_offset("".join(quoted.values()), time_at(self.trace, call))

        known = [*self.servers, *map(name_of_file, self.lines.paths)]
        names = [r"\W?_?".join(split_words(name)) or re.escape(name) for name in known]
        names.append(
            rf"(?:{'|'.join(word_list('server_files'))})(?:[-_]?\d{{1,3}})?|[ns]\d{{1,2}}|nemesis"
        )
        self.name_pattern = rf"(?i:(?:\b|_)(?:{'|'.join(names)})\b)"

    def read(self) -> dict[str, pa.Table]:
        """Each server's lines in order.

        One with several files is left out, because their lines have no order.
        """
        logs = [log for path in self.lines.paths for log in self._read_file(path)]
        files = Counter(server for server, _ in logs)
        return {server: table for server, table in logs if files[server] == 1}

    def _read_file(self, path: Path) -> Iterator[tuple[str, pa.Table]]:
        table, is_cut_short = self._choose_lines(path)
        if not len(table):
            return
        texts = table["text"].combine_chunks()
        key, write, marked = self.written.find(texts)
        wordings = self._read_wordings(path, marked)
        is_cut_short |= len(wordings) < len(table)
        ids = extract(texts, rf"(?:^|[^\w.-])(?i:{MESSAGE_LABELS}){BETWEEN}", ID)
        source = pa.repeat(self.files.name(path), len(table))
        table = with_columns(table, key=key, write=write, id=ids, source=source).slice(
            0, len(wordings)
        )
        table = with_columns(table, **{name: wordings[name] for name in _Wording._fields})

        is_event = isin(table["line"].to_numpy(), self.files.lines_of(path, self.recorded))
        table = with_columns(table, topic=pc.if_else(is_event, "", table["topic"]))

        server = table["server"].to_numpy()
        # Clients chat about keys.
        least = Effect.STORES if len(self.files.lines_of_calls(path)) else Effect.UNCLEAR
        may_be_anyones = (server == "") & (table["effect"].to_numpy() >= least)
        is_last = (np.arange(len(table)) == len(table) - 1) & is_cut_short
        table = _blur(table, may_be_anyones, is_last)
        for name in filter(None, pc.unique(table["server"]).to_pylist()):
            yield (
                name,
                _drop_repeated_topics(table.filter((server == name) | may_be_anyones | is_last)),
            )

    def _choose_lines(self, path: Path) -> tuple[pa.Table, bool]:
        """The lines to read, and whether more follow.

        Lines that cannot be put on the clients' clock are useless.
        """
        numbers, texts = self.files.search(path, r"\S")
        rows = np.flatnonzero(~isin(numbers, self.files.lines_of_calls(path)))
        clock = clock_of(self.trace)
        if not len(rows) or clock is None or not clock.filled.any():
            return pa.table({}), False
        texts = pc.utf8_slice_codeunits(texts.take(rows), 0, MAX_LINE)
        stamps = read_times(texts).utc
        times = stamps + self.offset
        run = clock.array[clock.filled]
        is_timed = (
            (stamps != 0)
            & (times > int(run.min()) - MAX_APART_NS)
            & (times < int(run.max()) + MAX_APART_NS)
        )
        if not is_timed.any():
            return pa.table({}), False

        first, last = np.flatnonzero(is_timed)[[0, -1]].tolist()
        most = max(MAX_LINES // len(self.lines.paths), 1)
        if self.center_ns is not None:
            center = int(np.flatnonzero(is_timed & (times <= self.center_ns)).max(initial=0))
            first = max(first, min(center - most // 2, last + 1 - most))
        end = min(first + most, last + 2)

        # A line without a time takes that of the last line with one.
        latest_timed = np.maximum.accumulate(np.where(is_timed, np.arange(len(rows)), 0))
        table = pa.table({"line": numbers[rows], "time": times[latest_timed], "text": texts})
        table = table.slice(first, end - first)
        table = with_columns(table, text=table["text"].cast(pa.string()))
        return table, end < len(rows) or len(numbers) >= MAX_FOUND

    def _read_wordings(self, path: Path, lines: pa.Array) -> pa.Table:
        """A row for each line, up to the one that has a wording too many."""
        names = pc.replace_substring_regex(lines, rf"({self.name_pattern})|[^\W_]+|\W+|_", r"\1")
        wording: Int64 = combine_codes(mask(lines).codes, Values.of_texts(names).codes)
        _, firsts, wording = np.unique(wording, return_index=True, return_inverse=True)
        examples = np.sort(firsts)
        end = examples[MAX_WORDINGS] if len(examples) > MAX_WORDINGS else len(lines)
        read = [
            self._read_line(path, line)._asdict()
            for line in lines.take(examples[:MAX_WORDINGS]).to_pylist()
        ]
        return pa.Table.from_pylist(read).take(np.searchsorted(examples, firsts[wording[:end]]))

    def _read_line(self, path: Path, line: str) -> _Wording:
        header, message = split_header(line)
        stage = stage_of(message, self.servers)
        server = self._as_server(self.lines.find_speaker(path, header, message, stage) or "")
        named = PEER.search(message) if stage is Stage.SENT else None
        peer = self._as_server(named[1]) if named else ""
        labels = [name for name in header if f" {name}: " in line and not self._as_server(name)]
        # "partition: " is not a logger.
        message = " ".join([*(name for name in labels if name.isalpha()), message])
        topic = read_topic(message)
        return _Wording(server, peer, int(read_effect(message, self.servers)), topic)

    def _as_server(self, name: str) -> str:
        """The server with this name.

        Empty for a thread, and for a client, whose calls may change its data unseen.
        """
        if same_server(name, self.clients) or not re.search(f"{self.name_pattern}$", name):
            return ""
        return same_server(name, self.servers) or name


def _drop_repeated_topics(log: pa.Table) -> pa.Table:
    """Keeps only the first of a series of similar complaints about the network.

    They would otherwise crowd out everything else.
    """
    rows = np.flatnonzero(log["topic"].to_numpy() == NETWORK)
    if len(rows) < 2:
        return log
    shape = mask(log["text"].take(rows).combine_chunks()).codes
    is_repeated = np.zeros(len(log), np.bool_)
    is_repeated[rows[1:]] = (np.diff(shape) == 0) & (
        np.diff(log["time"].to_numpy()[rows]) < REPEATED_WITHIN_NS
    )
    return with_columns(log, topic=pc.if_else(is_repeated, "", log["topic"]))


def _blur(table: pa.Table, of_one_key: Bool, of_all_keys: Bool) -> pa.Table:
    """Makes some lines say only that the value of their key, or of all keys, may have changed."""
    is_blurred = of_one_key | of_all_keys
    return with_columns(
        table,
        key=pc.if_else(of_all_keys, NO_KEY, table["key"]),
        write=pc.if_else(is_blurred, -1, table["write"]),
        effect=pc.if_else(is_blurred, int(Effect.UNCLEAR), table["effect"]),
        **{name: pc.if_else(is_blurred, "", table[name]) for name in ("id", "peer", "topic")},
    )


def with_columns(table: pa.Table, **columns: object) -> pa.Table:
    """A table with some columns added or replaced."""
    return pa.table({name: table[name] for name in table.column_names} | columns)
