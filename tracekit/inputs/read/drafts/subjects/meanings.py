"""Decides what each column of a log means in a trace, and writes that as lines of a mapping."""

import fnmatch
import re
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice

from tracekit.base.immutable import immutable_value
from tracekit.base.words import clean, count
from tracekit.inputs.read.drafts.guesses import (
    CLOCK,
    RAFT_EVENTS,
    ROLES,
    any_of,
    has_word,
    is_named,
    looks_like_raft,
    words,
)
from tracekit.inputs.read.drafts.log_columns import (
    ONLY_EVENTS,
    LogColumns,
    Tables,
    as_key,
    assignment,
    best_of,
    inline,
)
from tracekit.inputs.read.drafts.prose import calls as call_readers
from tracekit.inputs.read.drafts.prose import messages as message_readers
from tracekit.inputs.read.drafts.prose import protocols as readers
from tracekit.inputs.read.drafts.prose.mining import Messages
from tracekit.inputs.read.drafts.prose.sentences import BESIDE_RAFT, Reader
from tracekit.inputs.read.drafts.subjects import calls, labels
from tracekit.inputs.read.drafts.subjects import protocol_columns as protocols
from tracekit.inputs.read.drafts.subjects.exchange import BESIDE, Exchange
from tracekit.inputs.read.drafts.subjects.parties import RECEIVE, SEND
from tracekit.inputs.read.drafts.subjects.protocol_columns import Fields
from tracekit.inputs.read.drafts.subjects.snapshots import cuts, snapshots
from tracekit.inputs.read.language.message_templates import MEANING, Template
from tracekit.inputs.read.mappings.rows.table import add_templates
from tracekit.inputs.read.tables.table import LogTable
from tracekit.trace.columns import matching
from tracekit.trace.run import DEFAULTS

LIST = r"""(?s)\[\]|\[[-\s\d\[({'"].*\]"""
"""Matches a list in a cell, such as a Raft log, and not a label such as ``[INFO]``."""
UNREAD = 8
"""A draft shows up to this many messages that have no meaning."""
CALLS = "reads and writes"
MESSAGES = "messages and clocks"
HISTORY = "consistency session calls"
"""The families of a history's checks. ``calls`` and ``queue`` stand for the models of
``--model``."""


@immutable_value
class Subject:
    """Something that a log may be about.

    Attributes
    ----------
    topic: its name in messages. Subjects with the same topic are ways to read the same events.
    families: the checks that it brings.
    read, build: interpret its messages, and write its tables.
    coexists: whether it is looked for in the lines that another subject leaves. Vague ones would be
        found in chatter.
    needs: words of which a row or a column's name must have one. Without it, no message is read.
    read_label: replaces `read` for the labels of a table.
    """

    topic: str
    families: str
    read: Reader | None
    build: Callable[[LogColumns], Tables | None]
    coexists: bool = False
    needs: str = ""
    read_label: Reader | None = None

    @property
    def is_calls(self) -> bool:
        """Whether it is the reads and writes of clients."""
        return self.topic == CALLS

    @property
    def is_messages(self) -> bool:
        """Whether it is only messages and their clocks."""
        return self.topic == MESSAGES


def subjects_about(families: Collection[str]) -> list[Subject]:
    """Returns the subjects that bring checks of some families, which may be globs.

    If there is none, returns all.
    """
    about = [
        one
        for one in SUBJECTS
        if any(fnmatch.filter(one.families.split(), family) for family in families)
    ]
    return about or list(SUBJECTS)


class Subjects:
    """Reads a log as one subject or another. are_varied: see `Messages`."""

    def __init__(self, log: LogColumns, *, are_varied: bool = False) -> None:
        context = {word for path in log.paths for word in words(path)}
        if looks_like_raft(log.text):
            context.add(BESIDE_RAFT)
        paths = [path for path in log.paths if _is_message(log, path)]
        self.messages = {
            path: Messages(log.table.column(path), context, are_varied=are_varied) for path in paths
        }
        self.prose = [path for path in paths if _is_prose(log, path)]
        self.log = replace(log, used={*log.used, *self.prose})
        self._matched: dict[tuple[str, tuple[Template, ...]], tuple[LogTable, list[str]]] = {}

    def best(self, wanted: Sequence[Subject]) -> tuple[Subject, Tables, LogColumns]:
        """Returns the first subject that the log is about, and its tables.

        It also returns the columns as those tables read them.
        """
        in_turn = [*wanted, *(subject for subject in SUBJECTS if subject not in wanted)]
        best = best_of(
            (tables, (subject, view))
            for subject in in_turn
            for tables, view in self.readings(subject)
        )
        assert best, "the last subject fits any log"
        tables, (subject, view) = best
        return subject, tables, view

    def readings(self, subject: Subject) -> Iterator[tuple[Tables, LogColumns]]:
        """Yields the tables of a subject for each column that says something about it."""
        if subject.needs and not _mentions(self.log, subject.needs):
            return
        for column, view in self._views(subject):
            if tables := subject.build(view):
                shown = column or next((path for path in self.prose if not tables.checkable), "")
                lines = _templates(shown, self.messages[shown], view) if shown else []
                yield replace(tables, lines=lines + tables.lines), view

    def _views(self, subject: Subject) -> Iterator[tuple[str, LogColumns]]:
        """Yields the log with the templates of each column that a reader understands.

        The richest comes first, and the log without any templates comes last.
        """
        views = [(path, view) for path in self.messages if (view := self._view(subject, path))]
        yield from sorted(
            views, key=lambda view: (-len(view[1].words(MEANING)), -view[1].present(MEANING).sum())
        )
        yield "", _unclaimed(self.log)

    def _view(self, subject: Subject, column: str) -> LogColumns | None:
        """Returns the log with the templates that a subject finds for a column, if it finds any."""
        log = self.log
        is_label = log.is_table and (not _is_prose(log, column) or _has_phrases(log, column))
        has_only_roles = all(label.lower() in ROLES for label in log.words(column))
        read = (is_label and not has_only_roles and subject.read_label) or subject.read
        templates = self.messages[column].mine(read) if read else []
        says_more = any(
            template.meaning not in (SEND, RECEIVE, labels.DROP, labels.UNDER_WAY)
            for template in templates
        )
        # Markers may have their name in another column.
        is_enough = says_more or read in (subject.read, labels.snapshot)
        if not templates or not is_enough:
            return None

        table, slots = self._match(column, templates)
        if MEANING not in slots:
            return None
        view = replace(
            _unclaimed(log),
            table=table,
            paths=list(dict.fromkeys([*log.paths, *slots])),
            templates=templates,
            label=column if is_label else "",
        )
        view.used |= {MEANING} if is_named(column, "raft.role") else {MEANING, column}
        return view

    def _match(self, column: str, templates: Sequence[Template]) -> tuple[LogTable, list[str]]:
        """Returns a copy of the table with the columns that some templates fill, and their names.

        Several subjects often find the same templates.
        """
        key = column, tuple(templates)
        if key not in self._matched:
            table = self.log.table.copy()
            names = add_templates(table, column, templates)
            self._matched[key] = table, [name for name in names if table.column(name).present.any()]
        table, slots = self._matched[key]
        return table.copy(), slots


def _mentions(log: LogColumns, spec: str) -> bool:
    """Whether a row or a column's name has one of some words, even as a part of another."""
    pattern = f"(?i){any_of(spec).pattern}"
    return bool(re.search(pattern, " ".join(log.paths)) or matching(log.table.texts, pattern).any())


def _templates(column: str, messages: Messages, log: LogColumns) -> list[str]:
    """Writes the table of templates, with the first messages that have none as comments."""
    lines = [f"{inline(template.text)} = {inline(template.meaning)}" for template in log.templates]
    if others := list(islice(messages.unread(log.templates), UNREAD)):
        left = count(int((log.present(column) & ~log.meant(*log.words(MEANING))).sum()), "line")
        lines.append(f"# No meaning was found for {left}. Assign one to each message that matters:")
        lines += [f'# {clean(inline(text))} = ""' for text in others]
    return [f"[templates.{as_key(column)}]", *lines, ""]


def _is_prose(log: LogColumns, path: str) -> bool:
    """Whether a column holds sentences. ``HTTP GET`` and ``Thread Group 1-2`` do not count."""
    texts = [re.sub(CLOCK, "0", text) for text in log.examples(path, 2000)]
    roles = (
        "client",
        "process",
        "error",
        "outcome",
        "argument",
        "answer",
        "key",
        "contents",
        "vclock",
    )
    if is_named(path, *roles):
        return False
    if path == "text" and not log.table.typed:
        return True
    if path in log.units or path.startswith("bracket"):
        return False

    sentences = 0
    for text in texts:
        spaces = text.count(" ")
        if spaces > 1 or (spaces == 1 and re.search(r"[\d/]", text)):
            sentences += 1
    return sentences * 3 > len(texts)


def _has_phrases(log: LogColumns, path: str) -> bool:
    """Whether a column has a few phrases without values, such as ``commit index updated``."""
    phrases = log.words(path)
    are_plain = all(re.fullmatch(r"[A-Za-z]+(?: [A-Za-z]+){,3}", phrase) for phrase in phrases)
    return are_plain and 0 < 3 * len(phrases) < phrases.total()


def _is_message(log: LogColumns, path: str) -> bool:
    """Whether a column may say what happened, in sentences or in a few words."""
    if (
        not log.table.column(path).is_text
        or path in log.units
        or path.startswith(("logger", "bracket", "topic"))
    ):
        return False
    if is_named(path, "commit.vote", "client", "error", "contents"):
        return False
    examples = log.examples(path) if log.is_table else []
    if 2 * sum(bool(re.fullmatch(LIST, text)) for text in examples) > len(examples):
        return False
    return _is_prose(log, path) or any(not re.search(r"\d", word) for word in log.words(path))


def _unclaimed(log: LogColumns) -> LogColumns:
    """Returns a copy in which one subject can take columns without taking them from the others."""
    return replace(log, used=set(log.used), ignore={}, needed=set())


def _events(find: Callable[[LogColumns], Fields | None], log: LogColumns) -> Tables | None:
    """Writes tables for rows that are events, with a protocol's fields, messages and clocks."""
    fields = find(log)
    if not fields:
        return None
    kind = None
    clocks = []
    idle = []
    run = []
    claims = [*fields.claims]
    if fields.clients:
        mapped = [
            *log.process(fields.rows, "client", "process", threads=True),
            'kind = { constant = "internal" }',
        ]
    else:
        exchange = Exchange(log, fields.rows)
        kind = exchange.kind
        is_beside = log.is_table and bool(fields.lines)
        clocks = exchange.clock_lines(is_beside=is_beside)
        run = exchange.run_lines()
        run += [BESIDE] if is_beside and clocks else []
        idle = exchange.clocks.name_lines()
        mapped = exchange.process_lines() + exchange.kind_lines() + exchange.message_lines()
        mapped += protocols.known_leader(log, exchange) if "raft.election-safety" in claims else []
        is_plain = exchange.claims and not fields.lines
        claims += exchange.claims if claims or is_plain else []
        claims += ["channel.delivery"] if is_plain and exchange.ids else []

    mapped += log.time("time_ns", log.take(log.time_column("time", fields.rows)))
    if not any(line.startswith("name =") for line in fields.lines):
        mapped += _name(log, kind, fields.names, raft="raft.term-monotonic" in claims) or idle
    run += fields.run
    if claims:
        run.append(
            f"claims = {inline([*claims, DEFAULTS])}    # what these fields decide, "
            "and whatever else they show"
        )

    lines = ["[event]", *mapped, *fields.lines, *clocks, *(["", "[run]", *run] if run else [])]
    what = "one line per message or other event" if kind else ONLY_EVENTS
    return Tables(
        what, lines, bool(fields.lines or kind or clocks), partial=not (fields.lines or kind)
    )


def _intervals(log: LogColumns) -> Tables | None:
    """Writes tables for rows that give the interval in which someone held a lock or ran a job."""
    rows = ~log.present(None)
    start, end = (log.take(log.time_column(role, rows)) for role in ("start", "end"))
    mode = protocols.lock_mode(log, rows)
    about = [path for path in log.free() if has_word(path, "@held")]
    name = log.take(log.named("job", about) or next(iter(about), None))
    if not (start and end and (name or "acquired" in words(start))):
        return None

    process = log.process(rows, "client", "process", threads=True)
    lines = []
    for event, time in (("lock.grant", start), ("lock.release", end)):
        lines += [
            "[[event]]",
            *process,
            *assignment("kind", [{"constant": "internal", "when": {time: "*"}}]),
        ]
        lines += [f'name = {{ constant = "{event}" }}', *log.line("lock.name", name), *mode]
        lines += [*log.time("time_ns", time), ""]
    return Tables("one line per lock, from grant to release", lines[:-1])


def _plain(log: LogColumns) -> Fields:
    """Selects the rows of a log without a protocol: those that templates match, or all of them."""
    return Fields([], log.present(MEANING) if log.templates else ~log.present(None))


def _name(
    log: LogColumns, kind: str | None, names: Mapping[str, str] | None, *, raft: bool
) -> list[str]:
    """Writes the line for an event's name.

    Raft's names are translated to those that its checks know.
    """
    columns = [path for path in (log.take(log.named("name")), kind) if path and path != MEANING]
    known = {
        word: event
        for path in columns
        for word in log.words(path)
        if raft and (event := RAFT_EVENTS.get("".join(words(word))))
    }
    if names is not None:  # The messages keep their own names, since none of their fields is read.
        sources = [{"constant": name, "when": {MEANING: [word]}} for word, name in names.items()]
        return assignment("name", [*sources, *(log.source(path) for path in columns[:1])])
    if known:
        return assignment("name", [{"column": columns, "values": known, "keep": True}])
    return log.line("name", next((path for path in columns if path != kind), None))


SUBJECTS = (
    Subject(
        "snapshots",
        "snapshot clock channel",
        message_readers.snapshot,
        snapshots,
        needs="@marker",
        read_label=labels.snapshot,
    ),
    Subject("queues", "partition", readers.read_partition, partial(_events, protocols.partitions)),
    Subject(CALLS, "isolation", call_readers.read_statement, calls.statements),
    Subject(CALLS, f"{HISTORY} queue", None, calls.calls, coexists=True),
    Subject("replicas", "consistency", None, partial(_events, protocols.replicas)),
    Subject(
        "leaders",
        "raft smr timing clock channel",
        readers.read_raft,
        partial(_events, protocols.raft),
        coexists=True,
        read_label=labels.raft,
    ),
    Subject(
        "commits",
        "atomic-commit clock channel",
        readers.read_commit,
        partial(_events, protocols.commit),
        coexists=True,
        read_label=labels.commit,
    ),
    Subject(
        "locks",
        "lock",
        readers.read_lock,
        partial(_events, protocols.lock),
        coexists=True,
        read_label=labels.lock,
    ),
    Subject(
        "leaders", "lock timing", readers.read_leadership, partial(_events, protocols.leadership)
    ),
    Subject("locks", "lock", None, _intervals),
    Subject(
        "broadcasts",
        "broadcast clock channel",
        readers.read_broadcast,
        partial(_events, protocols.broadcasts),
    ),
    Subject("queues", "queue", readers.read_queue, calls.queue),
    Subject("queues", "lock", readers.read_job, partial(_events, protocols.jobs)),
    Subject(CALLS, HISTORY, call_readers.read_call, calls.calls, coexists=True),
    Subject(
        "snapshots",
        "snapshot",
        message_readers.snapshot,
        cuts,
        needs="@snapshot record",
        read_label=labels.snapshot,
    ),
    Subject(
        MESSAGES, "clock channel", message_readers.message, partial(_events, _plain), coexists=True
    ),
)
"""The subjects of logs, most specific first."""
