"""Decides what each column of a log means in a trace, and writes that as lines of a mapping."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.base.words import clean, count
from tracekit.mappings.drafts import calls, message_readers, readers
from tracekit.mappings.drafts import protocol_columns as protocols
from tracekit.mappings.drafts.exchange import Exchange
from tracekit.mappings.drafts.guesses import CLOCK, RAFT_EVENTS, has_word, is_named, words
from tracekit.mappings.drafts.log_columns import ONLY_EVENTS, LogColumns, Tables, as_key, assignment, best_of, inline
from tracekit.mappings.drafts.protocol_columns import Fields
from tracekit.mappings.drafts.sentences import Reader, Sentence, mine, sentences_of, unread
from tracekit.mappings.drafts.snapshots import snapshots
from tracekit.mappings.templates import MEANING
from tracekit.trace.run import DEFAULTS

UNREAD = 8
"""A draft shows up to this many messages that have no meaning."""


def tables_of(log: LogColumns) -> tuple[Tables, LogColumns]:
    """Returns the tables for the first subject that the log is about, and the columns as those tables read them."""
    context = {word for path in log.paths for word in words(path)}
    messages = {path: sentences_of(log.table.column(path), context) for path in log.paths if _is_message(log, path)}
    prose = [path for path in messages if _is_prose(log, path)]
    log.used.update(prose)

    def candidates() -> Iterator[tuple[Tables, LogColumns]]:
        for read, build in SUBJECTS:
            for column, view in _views(log, messages, read):
                if tables := build(view):
                    column = column or next((path for path in prose if not tables.checkable), "")
                    lines = _templates(column, messages[column], view) if column else []
                    yield replace(tables, lines=lines + tables.lines), view

    best = best_of(candidates())
    assert best, "the last subject fits any log"
    return best


def _templates(column: str, sentences: list[Sentence], log: LogColumns) -> list[str]:
    """Writes the table of templates, with the first messages that have none as comments."""
    lines = [f"{inline(template.text)} = {inline(template.meaning)}" for template in log.templates]
    if others := unread(sentences, log.templates):
        left = count(int((log.present(column) & ~log.meant(*log.words(MEANING))).sum()), "line")
        lines.append(f"# No meaning was found for {left}. Assign one to each message that matters:")
        lines += [f'# {clean(inline(text))} = ""' for text in others[:UNREAD]]
    return [f"[templates.{as_key(column)}]", *lines, ""]


def _is_prose(log: LogColumns, path: str) -> bool:
    """Whether a column holds sentences. ``HTTP GET`` and ``Thread Group 1-2`` do not count."""
    texts = [re.sub(CLOCK, "0", text) for text in log.examples(path, 2000)]
    if is_named(path, "client", "process", "error", "outcome", "argument", "answer", "key", "contents", "vclock"):
        return False
    long = sum(text.count(" ") > 1 or (" " in text and bool(re.search(r"[\d/]", text))) for text in texts)
    return (path == "text" and not log.table.typed) or (
        path not in log.units and not path.startswith("bracket") and long * 3 > len(texts)
    )


def _is_message(log: LogColumns, path: str) -> bool:
    """Whether a column may say what happened, in sentences or in a few words."""
    if not log.table.column(path).is_text or path in log.units or path.startswith(("logger", "bracket", "topic")):
        return False
    if is_named(path, "commit.vote", "client", "error", "contents"):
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
            used = log.used | {MEANING} | (set() if is_named(column, "raft.role") else {column})
            paths = list(dict.fromkeys([*log.paths, *slots]))
            if MEANING in slots:
                views.append((column, LogColumns(table, paths, log.log, log.file, log.text, templates, used)))
    yield from sorted(views, key=lambda view: (-len(view[1].words(MEANING)), -view[1].present(MEANING).sum()))
    yield "", replace(log, used=set(log.used), ignore={}, needed=set())


def _events(find: Callable[[LogColumns], Fields | None], log: LogColumns) -> Tables | None:
    """Writes tables for rows that are events, with a protocol's fields, messages and clocks."""
    if not (fields := find(log)):
        return None
    kind, clocks, run, claims = None, [], [], [*fields.claims]
    if fields.clients:
        mapped = [*log.process(fields.rows, "client", "process", threads=True), 'kind = { constant = "internal" }']
    else:
        exchange = Exchange(log, fields.rows)
        kind, clocks, run = exchange.kind, exchange.clock_lines(), exchange.run_lines()
        mapped = exchange.process_lines() + exchange.kind_lines() + exchange.message_lines()
        mapped += protocols.known_leader(log, exchange) if "raft.election-safety" in claims else []
        is_plain = exchange.claims and not fields.lines
        claims += exchange.claims if claims or is_plain else []
        claims += ["channel.delivery"] if is_plain and exchange.ids else []
    mapped += log.time("time_ns", log.take(log.time_column("time", fields.rows)))
    if not any(line.startswith("name =") for line in fields.lines):
        mapped += _name(log, kind, raft="raft.term-monotonic" in claims)
    if claims:
        run.append(f"claims = {inline([*claims, DEFAULTS])}    # what these fields decide, and whatever else they show")
    lines = ["[event]", *mapped, *fields.lines, *clocks, *(["", "[run]", *run] if run else [])]
    what = "one line per message or other event" if kind else ONLY_EVENTS
    return Tables(what, lines, bool(fields.lines or kind or clocks), partial=not (fields.lines or kind))


def _intervals(log: LogColumns) -> Tables | None:
    """Writes tables for rows that give the interval in which someone held a lock or ran a job."""
    rows = ~log.present(None)
    start, end = (log.take(log.time_column(role, rows)) for role in ("start", "end"))
    mode = protocols.lock_mode(log, rows)
    about = [path for path in log.free() if has_word(path, "@held")]
    name = log.take(log.named("job", about) or next(iter(about), None))
    if not (start and end and (name or "acquired" in words(start))):
        return None
    process, lines = log.process(rows, "client", "process", threads=True), []
    for event, time in (("lock.grant", start), ("lock.release", end)):
        lines += ["[[event]]", *process, *assignment("kind", [{"constant": "internal", "when": {time: "*"}}])]
        lines += [f'name = {{ constant = "{event}" }}', *log.line("lock.name", name), *mode]
        lines += [*log.time("time_ns", time), ""]
    return Tables("one line per lock, from grant to release", lines[:-1])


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


SUBJECTS: tuple[tuple[Reader | None, Callable[[LogColumns], Tables | None]], ...] = (
    (message_readers.snapshot, snapshots),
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
    (message_readers.message, partial(_events, _plain)),
)
"""The subjects of logs, most specific first, each with a reader of messages and a writer of tables."""
