"""Decides what each column of a log means in a trace, and writes that as lines of a mapping."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.base.arrays import isin
from tracekit.base.words import clean, count
from tracekit.mappings.drafts import calls, readers
from tracekit.mappings.drafts import protocol_columns as protocols
from tracekit.mappings.drafts.guesses import KINDS, RAFT_EVENTS, meaning, rank, words
from tracekit.mappings.drafts.log_columns import LogColumns, Tables, as_key, assignment, inline
from tracekit.mappings.drafts.protocol_columns import Fields
from tracekit.mappings.drafts.sentences import Reader, Sentence, mine, sentences_of, unread
from tracekit.mappings.templates import MEANING

UNREAD = 8
"""A draft shows up to this many messages that have no meaning."""


def tables_of(log: LogColumns) -> tuple[Tables, LogColumns]:
    """Returns the tables for the first subject that the log is about, and the columns as those tables read them."""
    context = {word for path in log.paths for word in words(path)}
    messages = {path: sentences_of(log.table.column(path), context) for path in log.paths if _is_message(log, path)}
    log.used |= {path for path in messages if _is_prose(log, path)}
    candidates = []
    for read, build in SUBJECTS:
        for column, view in _views(log, messages, read):
            if tables := build(view):
                column = column or next((path for path in messages if path in log.used and not tables.checkable), "")
                lines = _templates(column, messages[column], view) if column else []
                candidates.append((replace(tables, lines=lines + tables.lines), view))
                if tables.checkable:
                    return candidates[-1]
    return candidates[0]


def _templates(column: str, sentences: list[Sentence], log: LogColumns) -> list[str]:
    """Writes the table of templates, with the first messages that have none as comments."""
    lines = [f"{inline(template.text)} = {inline(template.meaning)}" for template in log.templates]
    if others := unread(sentences, log.templates):
        left = count(int((log.present(column) & ~log.meant(*log.words(MEANING))).sum()), "line")
        lines.append(f"# No meaning was found in {left}. Give one to any message that matters:")
        lines += [f'# {clean(inline(text))} = ""' for text in others[:UNREAD]]
    return [f"[templates.{as_key(column)}]", *lines, ""]


def _is_prose(log: LogColumns, path: str) -> bool:
    """Whether a column holds sentences. ``HTTP GET`` and ``Thread Group 1-2`` do not count."""
    texts = log.table.column(path).labels[:2000]
    if any(
        rank(path, role) is not None for role in ("client", "process", "error", "outcome", "argument", "answer", "key")
    ):
        return False
    long = sum(text.count(" ") > 1 or (" " in text and bool(re.search(r"[\d/]", text))) for text in texts)
    return (path == "text" and not log.table.typed) or (
        path not in log.units and not path.startswith("bracket") and long * 3 > len(texts)
    )


def _is_message(log: LogColumns, path: str) -> bool:
    """Whether a column may say what happened, in sentences or in a few words."""
    if not log.table.column(path).is_text or path in log.units or path.startswith(("logger", "bracket", "topic")):
        return False
    if any(rank(path, role) is not None for role in ("commit.vote", "client", "error")):
        return False
    return _is_prose(log, path) or any(not re.search(r"\d", word) for word in log.words(path))


def _views(
    log: LogColumns, messages: dict[str, list[Sentence]], read: Reader | None
) -> Iterator[tuple[str, LogColumns]]:
    """Yields the log with the templates of each column that a reader understands, richest first, then without any."""
    views = []
    for column, sentences in messages.items():
        if templates := mine(sentences, read) if read else []:
            table = log.table.take(np.arange(len(log.table)))
            slots = [name for name in table.add_templates(column, templates) if table.column(name).present.any()]
            used = log.used | {MEANING} | ({column} if rank(column, "raft.role") is None else set())
            paths = list(dict.fromkeys([*log.paths, *slots]))
            if MEANING in slots:
                views.append((column, LogColumns(table, paths, log.log, log.file, templates, used)))
    yield from sorted(views, key=lambda view: (-len(view[1].words(MEANING)), -view[1].present(MEANING).sum()))
    yield "", replace(log, used=set(log.used), only={}, ignore={}, needed=set())


def _events(find: Callable[[LogColumns], Fields | None], log: LogColumns) -> Tables | None:
    """Writes tables for rows that are events, with a protocol's fields, messages and clocks."""
    if not (fields := find(log)):
        return None
    time = log.take(log.time_column("time", fields.rows))
    kind = MEANING if log.meant("receive").any() else None
    kind = None if fields.clients else kind or log.take(log.of_words(KINDS, ("send", "receive")))
    actor = next(iter(log.actors(fields.rows, "process")), log.file)
    mapped = log.process(fields.rows, *["client"] * fields.clients, "process", threads=fields.clients)
    clocks, run = ([], []) if fields.clients else protocols.vclock(log, actor)
    clocks += [] if fields.clients else protocols.lamport(log)
    mapped += _kind(log, kind or (MEANING if log.meant("restart").any() else None)) + log.time("time_ns", time)
    mapped += _message(log, kind, actor) if kind else []
    if not any(line.startswith("name =") for line in fields.lines):
        mapped += _name(log, kind, raft="raft.term-monotonic" in fields.claims)
    if fields.claims:
        claims = [*fields.claims, *(["clock.vector", "clock.lamport"] if clocks else [])]
        run.append(f"claims = {inline(claims)}    # the checks that these fields can decide")
    lines = ["[event]", *mapped, *fields.lines, *clocks, *(["", "[run]", *run] if run else [])]
    what = "a message or another event" if kind else "an event"
    return Tables(f"one line {what}", lines, checkable=bool(fields.lines or kind or clocks))


def _intervals(log: LogColumns) -> Tables | None:
    """Writes tables for rows that give the interval in which someone held a lock or ran a job."""
    rows = ~log.present(None)
    start, end = (log.take(log.time_column(role, rows)) for role in ("start", "end"))
    mode = protocols.lock_mode(log, rows)
    about = [path for path in log.free() if {"lock", "lease", "job", "task", "resource"} & set(words(path))]
    name = log.take(log.named("job", about) or next(iter(about), None))
    if not (start and end and (name or "acquired" in words(start))):
        return None
    process, lines = log.process(rows, "client", "process", threads=True), []
    for event, time in (("lock.grant", start), ("lock.release", end)):
        lines += ["[[event]]", *process, *assignment("kind", [{"constant": "internal", "when": {time: "*"}}])]
        lines += [f'name = {{ constant = "{event}" }}', *log.line("lock.name", name), *mode]
        lines += [*log.time("time_ns", time), ""]
    return Tables("one line a lock from its grant to its release", lines[:-1])


def _plain(log: LogColumns) -> Fields:
    """Selects the rows of a log without a protocol: those that templates match, or all of them."""
    return Fields([], log.present(MEANING) if log.templates else ~log.present(None))


def _name(log: LogColumns, kind: str | None, *, raft: bool) -> list[str]:
    """Writes the line for an event's name. Raft's names are translated to those that its checks know."""
    columns = [path for path in (log.take(log.named("name")), kind) if path and path != MEANING]
    known = {
        word: event for path in columns for word in log.words(path)
        if raft and (event := RAFT_EVENTS.get("".join(words(word))))
    }  # fmt: skip
    if known:
        return assignment("name", [{"column": columns, "values": known, "keep": True}])
    return log.line("name", next((path for path in columns if path != kind), None))


def _kind(log: LogColumns, kind: str | None) -> list[str]:
    """Writes the line for an event's kind."""
    if not kind:
        return ['kind = { constant = "internal" }']
    known = {w: k for w in log.words(kind) if (k := meaning(w, KINDS)) in ("send", "receive", "crash", "restart")}
    return log.line("kind", kind, values=known, absent="internal", default="internal")


def _message(log: LogColumns, kind: str, process: str) -> list[str]:
    """Writes the lines that match receives to sends and name the peer."""
    sent, received = ([w for w in log.words(kind) if meaning(w, KINDS) == want] for want in ("send", "receive"))
    to, origin = log.take(log.named("to")), log.take(log.named("from"))
    names = set(log.table.column(process).labels)
    if len(names) > 1:  # if peers are named differently from processes, every message would look misdirected
        to, origin = (path if path and names & set(log.table.column(path).labels) else None for path in (to, origin))
    both = (log.present(to) & log.present(origin)).any()
    ends = [log.source(p, when={kind: at} if both else None) for p, at in ((to, sent), (origin, received)) if p and at]
    lines, sends = assignment("peer", ends), log.table.column(kind).among(sent)
    for path in log.ranked("message"):
        values = log.table.column(path)
        first, second = values.codes[sends & values.present], values.codes[~sends & values.present]
        alone = (not len(first) or not len(second)) and len(np.unique(second)) == len(second)
        if len(np.unique(first)) == len(first) and (alone or isin(second, first).mean() > 0.5):
            if process == log.file and len(np.unique(log.log)) == 1 and isin(second, first).any():
                return ["# No column says who sent and who received, so `peer` and `message` are left out."]
            return lines + log.line("message", log.take(path))
    return [*lines, "# No column says which receive belongs to which send, so `message` is left out."]


SUBJECTS: tuple[tuple[Reader | None, Callable[[LogColumns], Tables | None]], ...] = (
    (readers.partition, partial(_events, protocols.partitions)),
    (readers.statement, calls.statements),
    (None, calls.calls),
    (None, partial(_events, protocols.replicas)),
    (readers.raft, partial(_events, protocols.raft)),
    (readers.commit, partial(_events, protocols.commit)),
    (readers.lock, partial(_events, protocols.lock)),
    (readers.leadership, partial(_events, protocols.leadership)),
    (None, _intervals),
    (readers.broadcast, partial(_events, protocols.broadcasts)),
    (readers.queue, calls.queue),
    (readers.job, partial(_events, protocols.jobs)),
    (readers.call, calls.calls),
    (None, partial(_events, _plain)),
    (readers.message, partial(_events, _plain)),
)
"""The subjects of logs, most specific first, each with a reader of messages and a writer of tables."""
