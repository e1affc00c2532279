"""Compares a log with a history, to find out whether its lines only repeat the history's calls.

A second client can write the same value, or count its requests from the same number. So a repeated
call proves nothing by itself: who wrote the line, and what else it says, must point to a server.
"""

import re
from collections.abc import Mapping
from enum import Enum, auto
from functools import cached_property

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64
from tracekit.english.activity import REPLICATING
from tracekit.english.labels import CLIENT, KEY_LABELS
from tracekit.english.lists import WORDS
from tracekit.inputs.read.drafts.echoes import LABEL, ignore_pattern
from tracekit.inputs.recognize.mentions import NO_KEY, as_texts, extract, find_values, is_searchable
from tracekit.inputs.recognize.server_line import servers_of
from tracekit.trace.columns import matching, numbers_of
from tracekit.trace.trace import Trace

MAX_EVENTS = 500_000
MAX_LINES = 2000
"""This many lines of a log are compared with the history, value by value."""


def _any_of(*lists: str) -> str:
    words = [word for words in lists for word in words.split() if len(word) > 1]
    return f"(?i:{'|'.join(words)})"


def _verb(*lists: str) -> str:
    """Returns a pattern for some words, except as labels."""
    return rf"""(?:\b|_){_any_of(*lists)}(?:_|$|[^\w="]|"(?:[^:]|$))"""


def _label(*lists: str) -> str:
    """Returns a pattern for a label, up to where its value starts."""
    return rf"""\b{_any_of(*lists)}(?i:[_.]?(?:id|name|[mnu]?s))?(?:=|["']: ?)["']?"""


CALL = _verb(*WORDS["calls"].values())
READ = _verb(WORDS["calls"]["read"])
REPLICATION = _verb(REPLICATING)
STAGE = _verb(*WORDS["stages"].values())
KEY_LABEL = _label(KEY_LABELS)
CLIENT_LABEL = _label(WORDS["columns"]["client"])
SERVER_LABEL = _label(WORDS["lists"]["server"])
SERVER_NAME = rf"\b{_any_of(WORDS['lists']['server_files'])}(?:\b|[_\d])|^[nsr]-?\d+$"
TIMED = rf"{_label(WORDS['columns']['duration'], WORDS['columns']['start'])}|\d ?[mµun]s\b"
NAME = r"[\w.:/@-]*\w"
LEVEL = rf"\[?\b{_any_of(WORDS['lists']['levels'])}\b *\]?:?"
STAMP = r"^(?:[A-Z][a-z]{2} +\d+ +\d|[IWE]\d{4})?(?:\d[TZ]|[^A-Za-z{])*"
THREAD = _any_of(WORDS["columns"]["thread"])
ADDRESS = r"\d\.\d+\.\d|:\d{4}"
ONLY_KEY = "@"
"""Stands for the key of a history that has none."""


class Side(Enum):
    """Who has written a log."""

    CLIENT = auto()
    SERVER = auto()
    UNCLEAR = auto()


class UnmappedLines:
    """What some lines say without a mapping. Each attribute has one entry for each line."""

    def __init__(self, texts: pa.Array) -> None:
        self.texts = texts
        self.has_call = matching(texts, CALL)
        self.replicates = matching(texts, REPLICATION)
        self.is_timed = matching(texts, TIMED)
        self.request = _request_ids(texts)

        plain = pc.replace_substring_regex(texts, LEVEL, "")
        in_header = extract(plain, STAMP, r"[A-Za-z][\w.-]*", r"[\]: ]")
        in_header = pc.if_else(matching(in_header, f"^(?:{CALL}|{STAGE})$"), "", in_header)
        client = extract(texts, CLIENT_LABEL, NAME)
        server = extract(texts, SERVER_LABEL, NAME)
        process = extract(texts, _label(WORDS["columns"]["process"]), NAME)
        self.writer = _first_of(client, in_header, server, process)

        has_server_name = matching(self.writer, SERVER_NAME)
        has_client_name = matching(client, ".") | matching(self.writer, CLIENT.pattern)
        self.names_client = has_client_name & ~has_server_name
        self.names_server = matching(server, ".") | matching(in_header, SERVER_NAME)
        self.names_server |= has_server_name
        # A server may know its client only by an address, or by the thread that serves it.
        self.is_of_connection = matching(self.writer, ADDRESS) & self.names_server
        self.is_of_connection |= matching(self.writer, THREAD) & ~self.is_timed

    def rank(self, log: Int64, logs: int) -> Int64:
        """Ranks some logs. Of two records of the same calls, the client's has the higher rank.

        log: for each line, the number of its log.
        """

        def count(rows: Bool) -> Int64:
            return np.bincount(log[rows], minlength=logs)

        calls = count(self.has_call)
        rank = np.where(10 * count(self.replicates) < calls, 2, 1)
        strongest_first = (
            self.names_client | ~self.names_server,
            self.is_timed,
            self.names_client,
            ~self.names_server,
        )
        for sign in strongest_first:
            is_usual = 2 * count(sign & self.has_call) > calls
            rank = 2 * rank + is_usual
        return np.where(calls > 0, rank, 0)


class History:
    """The calls of some clients.

    logs: each trace, with the first lines of its file.

    `reads` and `writes` spell each call in the ways that a line can repeat it: as key and value, as
    request id, key and value, and as request id and key.
    """

    def __init__(self, logs: Mapping[Trace, pa.Array]) -> None:
        logs = {log.select(slice(MAX_EVENTS // len(logs))): lines for log, lines in logs.items()}

        def column(name: str) -> pa.Array:
            return pa.concat_arrays([as_texts(log.get(name), len(log)) for log in logs])

        self.has_keys = any("key" in log for log in logs)
        self.clients = pa.array(
            [name.rpartition("/")[2] for log in logs for name in log.processes], pa.string()
        )
        self.servers = pa.array([name for log in logs for name in servers_of(log)], pa.string())

        f = column("f")
        key = column("key") if self.has_keys else pa.repeat(ONLY_KEY, len(f))
        # A compare-and-set writes the second value of its pair.
        value = pc.replace_substring_regex(column("value"), r"^\[[^,]*, ?([^,]*)\]$", r"\1")
        value = _plain_values(value)
        self.request = pa.concat_arrays([_requests_of(log, lines) for log, lines in logs.items()])
        self.keys = pc.unique(key)
        is_read = matching(f, READ)
        pairs = _join(key, value)
        spellings = (pairs, _join(self.request, pairs), _join(self.request, key, ""))
        self.reads = pc.unique(pa.chunked_array([one.filter(is_read) for one in spellings]))
        self.writes = pc.unique(pa.chunked_array([one.filter(~is_read) for one in spellings]))

    @cached_property
    def call_pattern(self) -> str:
        """Matches the lines about calls, but not chatter such as "set the timer"."""
        if not self.has_keys:
            return CALL
        keys = self.keys.filter(matching(self.keys, "[A-Za-z]"))[:MAX_LINES].to_pylist()
        shapes = {re.sub(r"\d+", r"\\d+", re.escape(key)) for key in keys if is_searchable(key)}
        data = "|".join([KEY_LABEL, LABEL, *(rf"\b{shape}\b" for shape in sorted(shapes))])
        return f"{CALL}.*(?:{data})|(?:{data}).*{CALL}"

    def find_pairs(self, texts: pa.Array) -> tuple[Bool, pa.Array, pa.Array]:
        """Returns which lines name a key of the history, that key, and the value next to it."""
        keys = self.keys
        if len(keys) > MAX_LINES:
            words = pc.split_pattern_regex(texts, r"[^\w.:/-]+").flatten()
            keys = keys.filter(_among(keys, words))
        if not self.has_keys:
            verb = f"^.*(?:{CALL}|{REPLICATION})"
            texts = pc.replace_substring_regex(texts, verb, rf"\0 {ONLY_KEY} ")
        names = list(filter(is_searchable, keys.to_pylist()))
        code, value, _ = find_values(texts, names)
        key = pa.array(["", *names]).take(np.maximum(code + 1, 0))
        return code != NO_KEY, key, _plain_values(value)


class Comparison:
    """The first lines of a log, next to a history."""

    def __init__(self, texts: pa.Array, history: History) -> None:
        self.is_whole = len(texts) <= MAX_LINES
        if not self.is_whole:
            texts = texts.filter(matching(texts, f"{CALL}|{STAGE}|{KEY_LABEL}"))[:MAX_LINES]
        self.history = history
        self.lines = lines = UnmappedLines(texts)
        self.has_key, key, value = history.find_pairs(texts)
        self.has_value = matching(value, ".")
        self.pairs = _join(key, value)

        self.says_read = matching(texts, READ)
        self.repeats = self.has_value & self._is_in_history(self.pairs)
        self.repeats_write = self.has_value & ~self.says_read & _among(self.pairs, history.writes)
        self.is_new = self.has_value & ~self.repeats

        self.is_by_server = lines.names_server | _among(lines.writer, history.servers)
        self.is_by_server &= ~lines.names_client
        self.is_by_stranger = lines.names_client & ~_among(lines.writer, history.clients)
        self.is_by_stranger &= ~lines.is_of_connection
        self.shares_request = self._find_shared_requests()
        self.is_proof = self.shares_request | self._find_replication()

    def _is_in_history(self, calls: pa.Array) -> Bool:
        may_read = self.says_read | ~(self.lines.has_call | self.lines.replicates)
        as_read = may_read & _among(calls, self.history.reads)
        as_write = ~self.says_read & _among(calls, self.history.writes)
        return as_read | as_write

    def _find_shared_requests(self) -> Bool:
        """The lines that repeat a call under its request id."""
        lines = self.lines
        is_known = matching(lines.request, ".") & _among(lines.request, self.history.request)
        # Each client may count from 1, but two do not pick the same random id.
        is_random = matching(lines.request, r"\d[a-f]+\d") & matching(lines.request, ".{8}")
        agrees = self._is_in_history(_join(lines.request, self.pairs))
        differs = is_known & self.has_key & lines.has_call & ~agrees
        if 10 * differs.sum() > is_known.sum():
            return is_known & is_random
        like_server = (lines.names_server | ~lines.is_timed) & ~self.is_by_stranger
        has_key = self.has_key | matching(lines.texts, KEY_LABEL)
        return is_known & (is_random | (like_server & (agrees | ~has_key & self.is_by_server)))

    def _find_replication(self) -> Bool:
        """The lines that say, or show, that their writer handles the calls of others."""
        lines = self.lines
        applies = lines.replicates & (self.repeats_write | self.has_key & ~lines.has_call)
        applies &= ~self.is_by_stranger

        # A client would time its calls.
        is_note = self.is_by_server & ~lines.is_timed
        is_step = is_note & self.repeats & ~lines.has_call & matching(lines.texts, STAGE)
        copies = is_note & self.repeats_write
        copies &= len(pc.unique(self.pairs.filter(copies))) > 1
        return applies | is_step | copies

    def side(self) -> Side:
        """Says who has written the log."""
        lines = self.lines
        has_other_key = lines.has_call & ~self.has_key & matching(lines.texts, KEY_LABEL)
        is_unknown = (self.is_new | has_other_key) & ~self.shares_request
        if not self.is_proof.any():
            names_caller = lines.names_client & ~(lines.names_server | lines.replicates)
            like_server = self.is_by_server | ~(lines.is_timed | names_caller)
            only_repeats = self.repeats_write.any() and not is_unknown.any()
            return Side.UNCLEAR if only_repeats and like_server[self.has_key].all() else Side.CLIENT
        if self.has_other_caller(lines):
            return Side.CLIENT

        has_own_request = self.has_key & matching(lines.request, ".") & ~self.shares_request
        has_own_request &= self.shares_request.any()
        is_own_call = (is_unknown | has_own_request) & lines.has_call & ~lines.replicates
        # Without such a write, the read of its value would be a violation.
        is_needed = is_unknown & _among(self.pairs, self.history.reads)
        is_mostly_new = (is_unknown & self.has_key).sum() > self.repeats.sum()
        if is_own_call.any() or is_needed.any() or is_mostly_new:
            return Side.UNCLEAR
        return Side.SERVER

    def has_other_caller(self, lines: UnmappedLines) -> bool:
        """Whether some of the log's lines may be calls of a writer that is not one of its servers."""
        writers = self.lines.writer.filter(self.is_proof)
        is_server = _among(lines.writer, writers) | matching(lines.writer, SERVER_NAME)
        is_server |= lines.is_of_connection & self.lines.is_of_connection[self.is_proof].any()
        is_other = lines.has_call & ~lines.replicates & ~is_server
        has_key, _, _ = self.history.find_pairs(lines.texts.filter(is_other)[:MAX_LINES])
        return bool(has_key.any() or (is_other & lines.names_client).any())

    def shared_requests(self) -> str | None:
        """Returns a pattern for the lines with a client's request id, if there are any."""
        shared = set(self.lines.request.filter(self.shares_request).to_pylist())
        every = set(self.lines.request.to_pylist()) - {""}
        return ignore_pattern(shared, every) if shared else None


def with_labels(texts: pa.Array) -> pa.Array:
    """Puts the name of its column before each cell, if the lines are a table with a header."""
    header = texts[0].as_py() if len(texts) else ""
    table = re.fullmatch(r"[A-Za-z_]\w*([,;\t])(?:\w+\1){1,100}\w+\s*", header)
    if not table:
        return texts
    rows = pc.utf8_replace_slice(texts[1:], 0, 0, table[1])
    for name in header.strip().split(table[1]):
        rows = pc.replace_substring(rows, table[1], f" {name}=", max_replacements=1)
    return pa.concat_arrays([pa.array([""]), rows])


def _request_ids(texts: pa.Array) -> pa.Array:
    return extract(texts, LABEL, r"[\w-]*\d[\w-]*")


def _requests_of(log: Trace, lines: pa.Array) -> pa.Array:
    """Returns the request id in the line of each event."""
    line = log.get("line")
    if line is None:
        return pa.repeat("", len(log))
    rows = pa.array(line.array - 1, mask=(line.array < 1) | (line.array > len(lines)))
    return _request_ids(lines).take(rows).fill_null("")


def _plain_values(values: pa.Array) -> pa.Array:
    """Spells values alike: a string as its first word, and nil as no value."""
    word = extract(values, r'^"?', r'[^\s"]*')
    is_nil = matching(word, "(?i)^(?:null|<?nil>?|none|-)$")
    return pc.if_else(is_nil, "", word)


def _first_of(*names: pa.Array) -> pa.Array:
    present = (pc.if_else(pc.equal(name, ""), None, name) for name in names)
    return pc.coalesce(*present).fill_null("")


def _join(*parts: pa.Array | str) -> pa.Array:
    return pc.binary_join_element_wise(*parts, " ")


def _among(texts: pa.Array, known: pa.Array) -> Bool:
    return numbers_of(pc.is_in(texts, value_set=known))
