"""Drafts mappings for logs of calls, with a line per operation or one per request and response."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from itertools import permutations
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, concat, order_by
from tracekit.base.spelling import split_words
from tracekit.english.outcomes import is_negated_error
from tracekit.history.models import MODELS
from tracekit.history.models.objects import COUNTING
from tracekit.inputs.parse.times.dates import nanoseconds
from tracekit.inputs.read.drafts.guesses import (
    ANSWERED,
    CALLS,
    KINDS,
    MISSING,
    REPLY,
    TIMELESS,
    any_of,
    has_word,
    is_named,
    listed,
    meaning,
    outcome_of,
    rank,
    words,
)
from tracekit.inputs.read.drafts.log_columns import LogColumns, Source, Tables, assignment
from tracekit.inputs.read.language.message_templates import MEANING
from tracekit.inputs.read.mappings.events.statements import BOUNDS
from tracekit.inputs.read.mappings.events.timing import written_times

ACKS = listed("@acks")
NOT_FOUND = re.compile(r"(?i)404|(?:404 |key.?)?not.?found|no.?such.?key")
"""Matches the responses that surely say that a key has no value, unlike ``none`` or ``empty``."""
KNOWN_CALLS = {
    *CALLS.values(),
    *TIMELESS,
    *BOUNDS,
    REPLY,
    *(name for model in MODELS.values() for name in model.functions or ()),
}


def calls(log: LogColumns, *, has_states: bool = False) -> Tables | None:
    """Drafts tables for calls whose names are in a column or in sentences.

    has_states: whether other rows show what the replicas hold, so that writes need no reads.
    """
    f = MEANING if log.templates else log.of_words(CALLS, set(CALLS.values()), 0.5)
    timed = log.named("duration") or (log.named("start") and log.named("end"))
    if not f and (
        log.of_words(KINDS, ("invoke",), 0.95)
        or (timed and (log.named("start") or log.named("argument")))
    ):
        f = log.named("f")
    if not f or not any(
        len(word) > 1 or is_named(f, "f") or log.named("key") for word in log.words(f)
    ):
        return None

    is_clocked = (
        not timed
        and (log.named("vclock") or log.named("lamport"))
        and log.of_words(KINDS, ("receive",))
    )
    if is_clocked or any(has_word(word, "entries") for word in log.words(f)):
        return None  # these are messages, as Raft's AppendEntries is

    drafter = _Calls(
        log,
        f,
        {
            word: _acknowledged_call(word) or meaning(word, CALLS) or word
            for word in log.words(log.take(f))
        },
    )
    if drafter.words("add"):  # only a set has "remove"; deleting a register writes nil
        drafter.names |= dict.fromkeys(drafter.words("delete"), "remove")
    if replies := [word for word in drafter.names if log.templates and word.startswith(REPLY)]:
        drafter.names |= dict.fromkeys(replies, REPLY)
        if not drafter.phase:
            return None

    untimed = not (log.named("start") or log.named("duration") or drafter.phase)
    if untimed and not has_states and not {"read", "cas", "inc"} & set(drafter.names.values()):
        return None  # these are events of a queue or a lock
    if "queue" in map(str.lower, log.paths):  # otherwise these are the calls of a stack
        drafter.names |= {
            w: f
            for w in drafter.names
            if (f := {"push": "enqueue", "pop": "dequeue"}.get(w.lower()))
        }
    if drafter.words(*TIMELESS) and not (log.may_be_queue or drafter.words("write", "cas")):
        return None
    if log.templates and not (log.named("answer") or log.named("argument")):
        return None
    return drafter.tables()


def statements(log: LogColumns) -> Tables | None:
    """Drafts tables for reads, writes and the commits of their transactions."""
    names = {word: word.split()[0] for word in log.words(MEANING)} if log.templates else {}
    if not (
        {"commit", "sql"} <= {*names.values()} or {"commit", "read", "write"} <= {*names.values()}
    ):
        return None

    rows = log.present(MEANING)
    txn = log.covering(rows, "commit.txn")
    session = next((path for path in log.actors(rows, "client", "process") if path != txn), None)
    commits = log.meant("commit ok")
    if txn and len(log.labels(txn, commits)) < commits.sum() and not log.meant("begin ok").any():
        return None  # several participants commit each transaction
    if not txn and any(
        "{" in t.text.lower().partition("commit")[2]
        for t in log.templates
        if "sql" not in t.meaning
    ):
        return None  # these commits are of log entries or offsets
    log.file = log.file if session else txn or log.file
    return _Calls(log, MEANING, names, transaction=log.take(txn) or session or log.file).tables()


def queue(log: LogColumns) -> Tables | None:
    """Drafts tables for a work queue or an id generator, if the user has asked for one."""
    names = {word: word for word in log.words(MEANING) if log.may_be_queue}
    if not {"enqueue", "dequeue"} <= names.keys():
        names = {word: word for word in names if word == "generate"}
    member = log.covering(log.meant(*names), "member", "value", "op", share=0.5)
    if not names or not member:
        return None

    # a message that the broker has not confirmed may be lost, unless someone received it
    if names.pop("confirm", None):
        taken, confirmed = (log.labels(member, log.meant(word)) for word in ("dequeue", "confirm"))
        if taken <= confirmed:
            names["confirm"] = names.pop("enqueue")
    if unused := [word for word in log.words(MEANING) if word not in names]:
        log.ignore[MEANING] = unused
    return _Calls(log, MEANING, names, log.take(member)).tables()


@dataclass
class _Calls:
    """A log of calls.

    Attributes
    ----------
    f: the column that names the calls.
    names: the call that each of its values stands for.
    member: the column of a queue's elements.
    transaction: the column that the statements of one transaction share.
    """

    log: LogColumns
    f: str
    names: dict[str, str]
    member: str | None = None
    transaction: str | None = None

    def words(self, *names: str) -> list[str]:
        """Returns the log's words for the given calls."""
        return [word for word, name in self.names.items() if name in names]

    def rows(self, *names: str) -> Bool:
        """Returns the rows of the given calls, or of all calls if none is given."""
        return self.log.table.column(self.f).among(self.words(*names) if names else self.names)

    @cached_property
    def phase(self) -> str | None:
        """The column that tells requests from responses."""
        if self.transaction:
            return None
        for path in self.log.paths:
            words = self.log.words(path)
            begun = sum(number for word, number in words.items() if _phase(word) == "invoke")
            if (
                0.3 * self.rows().sum() <= begun <= 0.75 * words.total()
                and begun
                and self.log.labels(path, self.rows())
            ):
                return path
        # as in JSON-RPC, only the request names the call
        if self.f != MEANING and 0.4 < self.rows().mean() < 0.6:
            ids = filter(self.log.is_pair, self.log.ranked("op"))
            if any(
                self.log.labels(path, self.rows()) & self.log.labels(path, ~self.rows())
                for path in ids
            ):
                return self.f
        return None

    def tables(self) -> Tables:
        # The order matters: a column that one step takes is not free for the later ones.
        log = self.log
        times = self.times()
        phase = None if "start" in times else log.take(self.phase)
        op = None
        if phase:
            op = log.take(log.named("op", list(filter(log.is_pair, log.free()))))
        rows = self.rows() | log.present(op)
        key = self._take_key()
        servers = (path for path in log.ranked("replica.server") if not is_named(path, "process"))
        server = log.take(next(servers, None))
        process = log.process(rows, "client", "process", threads=True)
        self.ignore_idle_calls(key)
        log.needed.add(op or self.f)
        outcome = self.outcome(phase)
        key, arguments, answers = self.values(key)

        lines = self.name_lines() + log.scoped("key", key)
        only_increments = log.may_be_queue and set(self.names.values()) == {"inc"}
        if only_increments and (number := log.named("answer") or log.named("argument")):
            # A client that only increments a counter wants a unique number.
            lines = ['f = { constant = "generate" }']
            arguments = []
            answers = [{"join": [key, number]} if key else {"column": number}]
        server = server or self._varying_server(rows)
        lines += log.line("replica.server", None if self.transaction else log.take(server))

        has_intervals = len(times) + bool(phase) >= 2
        checkable = bool(answers) or (
            has_intervals and not self.words(*ANSWERED) and not log.templates
        )
        if phase or not (times or self.transaction):
            kinds = outcome if phase else [*outcome, {"constant": "ok"}]
            lines += self.event_lines(op, kinds, arguments, answers)
            lines += log.time("time_ns", times.get("end"))
            table = ["[event]", *process, *lines]
            return Tables("one line per invocation or response", table, checkable)

        if self.words(*ANSWERED) and not answers:
            outcome = [{"constant": "info"}]
            lines.append("# No column holds the responses, so nothing can be checked.")
        elif self.words("write", "add") and not arguments:
            outcome = [{"constant": "info"}]
            checkable = False
            lines.append("# No column holds the written values, so nothing can be checked.")
        lines += assignment("argument", arguments)
        lines += assignment("answer", answers)
        lines += assignment("outcome", outcome)
        lines += self.time_lines(times)
        return Tables("one line per operation", ["[operation]", *process, *lines], checkable)

    def _take_key(self) -> str | None:
        """Takes the column of the keys, after that of the members if the calls may have some."""
        log = self.log
        if set(self.names.values()) <= TIMELESS and not self.member and not log.named("argument"):
            self.member = log.take(log.named("member"))
        keyed = self.rows() & ~self.rows(*BOUNDS)
        share = 1 if self.member else 0.45
        return log.take(log.covering(keyed, "key", share=share) or self.unnamed_key())

    def _varying_server(self, rows: Bool) -> str | None:
        """Returns the likeliest column of servers that has several values in these rows."""
        for path in self.log.ranked("replica.server"):
            if len(self.log.labels(path, rows)) > 1:
                return path
        return None

    def event_lines(
        self, op: str | None, kinds: list[Source], arguments: list[Source], answers: list[Source]
    ) -> list[str]:
        """Writes the lines for a log in which a request and its response are separate events."""
        if not self.log.present(op or self.f).all():  # other lines are not calls
            kinds = [kind | {"when": {op or self.f: "*"} | kind.get("when", {})} for kind in kinds]
        plain = [
            answer["column"] for answer in answers if "column" in answer and "unless" not in answer
        ]
        values = [argument for argument in arguments if argument.get("column") not in plain]
        values += answers
        return assignment("kind", kinds) + self.log.line("op", op) + assignment("value", values)

    def time_lines(self, times: dict[str, str]) -> list[str]:
        """Writes the lines that say when an operation ran, and to which transaction it belongs."""
        lines = [line for target, path in times.items() for line in self.log.time(target, path)]
        if self.transaction:
            lines = lines or ["end = { constant = 0 }    # the log has no timestamps"]
            lines += self.log.line("transaction", self.transaction)
            lines += [
                "",
                "[run]",
                (
                    'claims = ["isolation.serializable"]    # the isolation level that your '
                    "database guarantees"
                ),
            ]
        elif len(times) == 1 and self.words("read"):
            lines.append(
                "# No column says when calls began, so each process must make one call at a time."
            )
            lines.append(
                '# duration = { constant = "100ms" }    # the longest that a call can take, '
                "if you know it"
            )
        return lines

    def name_lines(self) -> list[str]:
        """Writes the line for the names of the calls.

        One that no model has is listed, ready to be given a meaning.
        """
        unknown = [word for word, name in self.names.items() if name.lower() not in KNOWN_CALLS]
        values = {
            word: "write" if name == "delete" else name
            for word, name in self.names.items()
            if name != REPLY
        }

        # Findings quote it.
        values |= {word: word.lower() for word in self.words("inc") if word.lower() in COUNTING}
        values = {word: name for word, name in values.items() if word != name or word in unknown}
        replies = {self.f: self.words(REPLY)} if self.words(REPLY) else None
        note = (
            "# Some of these calls are not in any model. In `values`, "
            'map each one to an operation such as "read" or "write".'
        )
        line = self.log.line(
            "f", self.f, values=values or None, keep=bool(values) or None, unless=replies
        )
        return [note, *line] if unknown else line

    def shared(self) -> list[str]:
        """Returns the columns without an informative name in which reads repeat written values."""
        log = self.log
        roles = ("process", "client", "outcome", "op", "to", "level")
        paths = [p for p in log.free() if "id" in words(p) or not is_named(p, *roles)]
        if log.is_table:  # It may be an address in a shared memory.
            paths += [p for p in log.free() if p not in paths and has_word(p, "@address")]
        return [
            p for p in paths if log.labels(p, self.rows("write")) & log.labels(p, self.rows("read"))
        ]

    def bodies(self) -> tuple[str, str] | None:
        """Finds a column that only writes have, and one in which reads mostly return its values."""
        log = self.log
        reads = self.rows("read")
        writes = self.rows("write")
        in_reads = {path: log.labels(path, reads) for path in log.free()}
        in_writes = {path: log.labels(path, writes) for path in in_reads if not in_reads[path]}

        best = None
        most_shared = 0
        for argument, written in in_writes.items():
            for result, returned in in_reads.items():
                shared = len(written & returned)
                if shared * 2 > len(returned) and shared > most_shared:
                    best = argument, result
                    most_shared = shared
        return best

    def unnamed_key(self) -> str | None:
        """Finds the key by its behavior.

        Reads return what was written under the same value of this column.
        """
        log = self.log
        shared = self.shared()
        reads = self.rows("read")
        writes = self.rows("write")
        value = log.named("argument") or max(
            reversed(shared), key=lambda p: len(log.labels(p, writes)), default=""
        )
        given, got = self.bodies() or (value, value)

        def pairs(key: str, path: str, rows: Bool) -> list[tuple[int, str]]:
            keys, values = (
                log.table.column(name).codes[rows & log.present(path)].tolist()
                for name in (key, path)
            )
            texts = log.table.column(path).labels
            return [(k, texts[v]) for k, v in zip(keys, values, strict=True)]

        shares = {}
        for path in shared:
            if path in (given, got) or has_word(path, "@caller"):
                continue
            written = set(pairs(path, given, writes))
            known = log.labels(given, writes)
            hits = [pair in written for pair in pairs(path, got, reads) if pair[1] in known]
            telling = len(log.labels(path, reads)) > 1 or "id" in words(path)
            if hits and telling and log.present(path)[reads | writes].all():
                shares[path] = sum(hits) / len(hits)
        return max(
            (path for path in shares if shares[path] > 0.9), key=shares.__getitem__, default=None
        )

    def ignore_idle_calls(self, key: str | None) -> None:
        """Ignores unknown calls that touch no key, such as health checks.

        It keeps those that may touch all keys.
        """
        log = self.log
        column = self.log.table.column(self.f)
        idle = [
            w
            for w in self.names
            if key and not meaning(w, CALLS) and not log.labels(key, column.among([w]))
        ]
        idle = [word for word in idle if not any_of("@sweeping_calls").search(word.lower())]
        if idle and self.f != MEANING:
            log.ignore[self.f] = idle

    def times(self) -> dict[str, str]:
        """Returns the columns for two of start, end and duration, or for the end alone."""
        log = self.log
        start, end, lasted, time = (
            log.take(log.time_column(r, self.rows())) for r in ("start", "end", "duration", "time")
        )
        if not (end or lasted) and not self.phase and (pair := self.interval(start or time)):
            return {"start": log.take(pair[0]), "end": log.take(pair[1])}

        vague = lasted and not end and words(lasted)[0] == "response"
        if (
            start
            and lasted
            and vague
            and (self.in_ns(lasted, start) >= self.in_ns(start))[log.present(lasted)].all()
        ):
            # a "response time" may be a timestamp
            end = lasted
            log.units[lasted] = log.units[start]
        if start and (end or (time and not lasted)):
            return {"start": start, "end": end or str(time)}

        stamp = start or end or time
        if not stamp:
            return {}
        if not lasted:
            return {"start": time, "end": end} if time and end else {"end": stamp}
        begins = start or (not end and self.stamped_at_start(stamp, lasted))
        return {"start" if begins else "end": stamp, "duration": lasted}

    def interval(self, known: str | None) -> tuple[str, str] | None:
        """Finds two columns of times, where the second is always a little after the first.

        Their names do not matter.
        """
        log = self.log
        rows = self.rows()

        times = {}
        for path in log.units:
            is_available = path == known or path not in log.used
            if not is_available or not log.present(path)[rows].all():
                continue
            if is_named(path, "argument", "op", "offset", "expected"):
                continue
            is_mostly_distinct = len(log.labels(path, rows)) > 0.7 * rows.sum()
            if is_mostly_distinct:
                times[path] = self.in_ns(path)[rows]

        for start, end in permutations(times, 2):
            if known not in (None, start, end):
                continue
            took = times[end] - times[start]
            if took.min() >= 0 and 0 < np.median(took) < np.ptp(times[start]) / 2:
                return start, end
        return None

    def stamped_at_start(self, time: str, lasted: str) -> bool:
        """Whether a line's only time is the start of its call.

        The better reading is the one in which a client's calls overlap less, and lines are written
        as calls end.
        """
        log = self.log
        rows = np.flatnonzero(self.rows() & log.present(time) & log.present(lasted))
        at, took = (self.in_ns(path)[rows] for path in (time, lasted))
        client = log.named("client")
        who = log.table.column(client).codes[rows] if client else np.arange(len(rows))

        def misfits(start: Any, end: Any) -> tuple[int, int]:
            order = order_by(who, start)
            overlap = (start[order][1:] < end[order][:-1]) & (np.diff(who[order]) == 0)
            return int(overlap.sum()), int((np.diff(end) < 0).sum())

        jmeter = (time, lasted) == ("timeStamp", "elapsed")
        return jmeter or misfits(at, at + took) < misfits(at - took, at)

    def in_ns(self, path: str, like: str = "") -> Any:
        """Converts a column of times to ns, using its own unit or that of the column `like`."""
        column = written_times(self.log.table.column(path), self.log.table)
        times = nanoseconds(column, self.log.units[like or path])
        return concat(times.to_numpy(zero_copy_only=False).astype(np.float64), np.nan)[column.codes]

    @cached_property
    def statuses(self) -> list[str]:
        """The columns that say how calls ended. They may also hold the results of reads."""
        log = self.log
        changes = ~self.rows(*ANSWERED)
        paths = [path for path in log.free() if is_named(path, "outcome")]
        paths = [
            path
            for path in paths
            if any(map(outcome_of, log.labels(path, changes) or log.words(path)))
        ]
        changes &= log.present(self.f)
        numbers = [
            p
            for p in paths
            if any(t.isdecimal() and not outcome_of(t) for t in log.labels(p, changes))
        ]
        return sorted(
            (p for p in paths if p not in numbers), key=lambda path: rank(path, "outcome") or 0
        )

    def is_mixed(self, status: str) -> bool:
        """Whether a column has the results of reads as well as the outcomes of other calls."""
        read = self.log.labels(status, self.rows(*ANSWERED) | ~self.log.present(self.f))
        return is_named(status, "answer") and any(not outcome_of(text) for text in read)

    def errors(self, *, alone: bool) -> list[Source]:
        """Returns the source that marks failed calls.

        A call with an unexplained error may have taken effect.
        """
        log = self.log
        error = log.take(
            log.named("error", [p for p in log.free() if not log.present(p)[self.rows()].all()])
        )
        if error:
            fine = {text: "ok" for text in log.words(error) if MISSING.fullmatch(text) or not text}
            return [log.source(error, values=fine, default="info", absent="ok" if alone else None)]
        if self.statuses or not (level := log.named("level")):
            return []
        errors = [word for word in log.words(level) if word.lower() in listed("@error_levels")]
        return [{"constant": "info", "when": {log.take(level): errors}}] if errors else []

    def status(self, path: str, *, required: bool) -> list[Source]:
        """Returns the sources that translate a column of statuses.

        If `required`, a call without one is reported.
        """
        log = self.log
        is_mixed = self.is_mixed(path)
        statuses = log.table.column(path).labels
        if is_mixed:
            statuses = [status for status in statuses if not status.isdecimal()]
        outcomes = {status: outcome for status in statuses if (outcome := outcome_of(status))}
        if not log.templates and "ok" not in outcomes.values():
            outcomes |= {status: "ok" for status in statuses if status.lower() in ACKS}

        sources = self._failures(path, list(outcomes))
        if is_mixed:
            # An unknown outcome stays as it is, so that it is reported.
            unknown = sorted(log.labels(path, self.rows("write", "cas")) - outcomes.keys())
            unchanged = {status: status for status in unknown if status.isalpha()}
            sources.append(log.source(path, values=outcomes | unchanged, default="ok"))
        else:
            has_gaps = required and not log.present(path)[self.rows()].all()
            absent = "not given" if has_gaps else None
            sources.append(log.source(path, values=outcomes, keep=True, absent=absent))
        return sources

    def _failures(self, path: str, statuses: list[str]) -> list[Source]:
        """Returns the sources for statuses that mean failure only for some functions."""
        sources: list[Source] = []
        attempts = self.words("cas", "acquire")
        lost_race = [status for status in statuses if status.lower() in listed("@lost_race")]
        if attempts and lost_race:
            sources.append({"constant": "fail", "when": {self.f: attempts, path: lost_race}})

        not_found = list(filter(MISSING.fullmatch, statuses))
        if (self.rows("write", "cas") & self.log.table.column(path).among(not_found)).any():
            writes = self.words("write", "cas")
            sources.append({"constant": "fail", "when": {self.f: writes, path: not_found}})
        return sources

    @cached_property
    def codes(self) -> list[str]:
        """The columns that may explain a failure. They need not be among the `statuses`."""
        paths = (path for path in self.log.free() if is_named(path, "outcome"))
        return [path for path in paths if not self.is_mixed(path)]

    def not_found(self, path: str) -> list[str]:
        """Returns the codes in a column with which a read finds nothing.

        Beside 200, that includes 404 even if this run has none. The saved mapping will meet a run
        that has lost a write.
        """
        codes = self.log.labels(path, self.rows("read"))
        return sorted(filter(NOT_FOUND.fullmatch, codes | {"404"} if "200" in codes else codes))

    def responses(self, paths: list[str]) -> list[Source]:
        """Returns the sources for statuses that are responses, whatever other columns say.

        A load tester logs ``success=false`` beside every 404 and 409. But that read did find
        nothing, and that write was refused.
        """
        sources: list[Source] = []
        for path in paths:
            if not_found := self.not_found(path):
                when = {self.f: self.words("read"), path: not_found}
                sources.append({"constant": "ok", "when": when})
            codes = sorted(filter(str.isdecimal, self.log.labels(path, self.rows("write", "cas"))))
            refusals = [code for code in codes if code == "404" or outcome_of(code) == "fail"]
            if refusals and has_word(path, "code status"):
                when = {self.f: self.words("write", "cas"), path: refusals}
                sources.append({"constant": "fail", "when": when})
        return sources

    def outcome(self, phase: str | None) -> list[Source]:
        """Returns the sources for a call's outcome, and for whether a line is its request."""
        log = self.log
        is_plain = not phase and self.f != MEANING
        sources = self.errors(alone=is_plain and not self.statuses)
        status = next(iter(self.statuses), None)
        overruled = [path for path in self.codes if sources or (status and path != status)]
        sources = self.responses(overruled) + sources
        if status:
            sources += self.status(status, required=is_plain)
        log.used |= {path for path in self.statuses if not self.is_mixed(path)}
        if phase == self.f != MEANING and not any(_phase(word) == "invoke" for word in self.names):
            return [{"constant": "invoke", "when": {phase: "*"}}, *sources, {"constant": "ok"}]
        if path := phase or (MEANING if self.f == MEANING and not self.member else None):
            sources += self._failures_in_names() if path != self.f else []
            sources.append(log.source(path, values=self.kinds(path)))
            begins = [word for word in log.words(path) if _phase(word) == "invoke"]
            if status and log.labels(status, log.table.column(path).among(begins)):
                sources.insert(0, {"constant": "invoke", "when": {path: begins}})
        return sources

    def _failures_in_names(self) -> list[Source]:
        """Returns the source for responses that have names of their own, such as ``ReadFailed``."""
        failed = [name for name in self.names if outcome_of(name) in ("fail", "info")]
        return [{"constant": "info", "when": {self.f: failed}}] if failed else []

    def kinds(self, path: str) -> dict[str, str]:
        """Returns the kind of event for each label in a column.

        An ack is the response only if its call has no other. Between ``write-start`` and
        ``write-done``, it may be one replica's. Among the names of calls, a bare ``ack`` is a
        queue's call.
        """
        column = self.log.table.column(path)
        kinds = {label: _phase(label) for label in self.log.words(path)}
        responses = column.among([label for label, kind in kinds.items() if kind == "ok"])
        answered = {self.names.get(word, word) for word in self.log.labels(self.f, responses)}
        for label in kinds:
            is_ack = _acknowledged_call(label) or (path != self.f and label.lower() in ACKS)
            if is_ack and not (answered and (column.among([label]) & self.rows(*answered)).any()):
                kinds[label] = "ok"
        return kinds

    def values(self, key: str | None) -> tuple[str | None, list[Source], list[Source]]:
        """Returns the key, and the sources for arguments and for results."""
        log = self.log
        reads = self.rows(*ANSWERED, REPLY)
        updates = self.rows() & ~reads & ~self.rows(*BOUNDS)
        with_result = reads | ~log.present(self.f)

        # First try the columns whose names say what they hold.
        swaps = self.rows("cas")
        old = log.take(log.covering(swaps, "expected", share=0.3))
        new = log.covering(swaps, "new", "argument", share=0.3)
        argument = self.member or log.covering(updates & ~swaps, "argument", share=0.01) or new
        if set(self.names.values()) <= TIMELESS and not argument and not log.named("answer"):
            argument = key
            key = None
        if not key and argument and self._starts_with_key(argument, with_result):
            key = f"{argument}[0]"
            argument = f"{argument}[1]"
        results = list(log.ranked("answer"))
        if argument:
            results.append(argument)

        # Then guess from the contents.
        if not argument and (bodies := self.bodies()):
            argument = bodies[0]
            results = [bodies[1]]
        if not argument:
            argument = self._most_varied(updates)
            if argument:
                results.append(argument)
        if with_result.any():
            argument = argument or next(self._present_only_in(updates), None)
            results += self._present_only_in(with_result)

        arguments: list[Source] = []
        if old and new:
            arguments.append({"list": [old, new], "when": {self.f: self.words("cas")}})
        if argument and updates.any():
            arguments.append(self.without(argument, {self.f: self.words("delete", *ANSWERED)}))
        if log.templates and not with_result.any():
            return key, arguments, []
        written = log.labels(argument, updates) if argument else set()
        return key, arguments, self.answer(results, with_result, updates, written)

    def _starts_with_key(self, argument: str, reads: Bool) -> bool:
        """Whether the arguments are lists such as those of get(key) and put(key, value)."""
        lengths = self.log.lengths(argument)
        # Jepsen's reads are invoked with [key, nil].
        if lengths == {2} and self.phase and reads.any():
            return bool(self.log.present(argument)[reads].all())
        return lengths == {1, 2}

    def _most_varied(self, rows: Bool) -> str | None:
        """Returns the shared column with the most different values in these rows, if any varies."""
        variety = {path: len(self.log.labels(path, rows)) for path in reversed(self.shared())}
        varying = [path for path in variety if variety[path] > 1]
        return max(varying, key=variety.__getitem__, default=None)

    def _present_only_in(self, rows: Bool) -> Iterator[str]:
        """Yields the free columns that have a value in exactly these rows."""
        for path in self.log.free():
            if (self.log.present(path) == rows).all():
                yield path

    def answer(
        self, paths: list[str], asked: Bool, changes: Bool, written: set[str]
    ) -> list[Source]:
        """Returns the source of results.

        That is the first of some columns in which reads show what was written.
        """
        log = self.log
        first = "\n".join(self.log.table.texts.filter(self.rows(*ANSWERED))[:100].to_pylist())
        filled = [path for path in paths if log.labels(path, asked if asked.any() else changes)]
        if not filled and not (
            paths and re.search(rf"(?i)\b(?:{any_of('@missing').pattern})\b", first)
        ):
            return []

        answer = max(filled or paths, key=lambda path: bool(log.labels(path, asked) & written))
        nothing = {
            p: list(filter(MISSING.fullmatch, log.table.column(p).labels))
            for p in self.statuses[:1]
        }
        for path in (path for path in self.codes if path not in nothing):
            nothing[path] = self.not_found(path)
        nothing[answer] = [
            t for t in sorted(log.labels(answer, asked) - written) if MISSING.fullmatch(t) or not t
        ]
        return [
            self.without(answer, nothing | {self.f: self.words("cas", "delete", "add", "remove")})
        ]

    def without(self, path: str, words: dict[str, list[str]]) -> Source:
        """Returns a column as a source.

        It excludes the rows with the given words if the column has values there, or if only
        another run can show that.
        """
        log = self.log
        unless = {}
        for name, some in words.items():
            rows = log.table.column(name).among(some)
            if log.labels(path, rows) or (some and not rows.any()):
                unless[name] = some
        return log.source(path, unless=unless or None)


def _acknowledged_call(label: str) -> str | None:
    """Returns the call in a label such as ``write-ack`` or ``AckPut``."""
    match split_words(label):
        case [call, ack] if ack in ACKS:
            return CALLS.get(call)
        case [ack, call] if ack in ACKS:
            return CALLS.get(call)
    return None


def _phase(text: str) -> str:
    """Returns the kind of event that a phrase stands for. ``request completed`` is not a request.

    An unknown phrase is returned as it is, so that its lines are reported.
    """
    if is_negated_error(text):
        return "ok"
    kinds = {KINDS.get(word) for word in split_words(text)}
    return next((kind for kind in ("info", "fail", "ok", "invoke") if kind in kinds), text)
