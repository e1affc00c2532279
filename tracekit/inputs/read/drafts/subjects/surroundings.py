"""Sets apart the rows and columns that surround a table's calls or locks.

Those are messages, logical clocks, and the merges and states of replicas::

    node  event  key  value  msg_id  lamport
    n1    write  x    1              1          a call
    n1    send   x    1      m1      2          its surroundings
    n2    recv   x    1      m1      3
    n2    state  x    1              4

The calls are drafted as if the rest were not there, so adding it cannot change how they are read.
"""

from dataclasses import replace
from functools import cached_property

from tracekit.base.arrays import Bool, combine_codes, isin
from tracekit.inputs.read.drafts.guesses import CALLS, has_word, is_logical_clock, is_named, meaning
from tracekit.inputs.read.drafts.log_columns import LogColumns, Source, Tables, assignment, inline
from tracekit.inputs.read.drafts.subjects.exchange import BESIDE, Exchange
from tracekit.inputs.read.drafts.subjects.labels import act_of, step_of
from tracekit.inputs.read.drafts.subjects.parties import INTERNAL, RECEIVE, SEND, Kinds

MERGE = "merge"
STATE = "state"
SESSION = "session"


class Surroundings:
    """What a table has besides its calls.

    Attributes
    ----------
    label: the column that tells those rows from the calls, if there are any.
    meanings: by label, a send, a receive, a merge, a state, or a session's start or end.
    has_locks: whether `acquire` and `release` may be about locks, and not about sessions.
    """

    def __init__(self, log: LogColumns, *, has_locks: bool) -> None:
        self.has_locks = has_locks
        self.log = replace(log, used=set(), ignore={}, needed=set())
        by_column = {path: self._interpret(path) for path in log.label_columns()}
        self.label = max(by_column, key=lambda path: len(by_column[path]), default="")
        self.meanings = by_column.get(self.label, {})
        self.rows = self._rows(*self.meanings.values())

    def _interpret(self, path: str) -> dict[str, str]:
        log = self.log
        meanings = {}
        for label in log.words(path):
            step = None if meaning(label, CALLS) == "read" else step_of(label, "store")
            if known := act_of(label) or step:
                meanings[label] = known
            elif not self.has_locks and has_word(label, "@brief_lock"):
                meanings[label] = SESSION
            elif not meaning(label, CALLS) and self._is_about_update(path, label):
                meanings[label] = MERGE

        # A merge repeats a write. A row with a new value, as `remote_write` may have, is a call.
        column = log.table.column(path)
        key, value = (log.table.column(log.named(role) or "") for role in ("key", "argument"))
        updates = combine_codes(key.codes + 1, value.codes + 1)
        is_new = value.present & ~isin(updates, updates[~column.among(meanings)])
        with_new_values = log.labels(path, is_new)
        return {
            label: known
            for label, known in meanings.items()
            if known != MERGE or label not in with_new_values
        }

    def _is_about_update(self, path: str, label: str) -> bool:
        """Whether a kind of row has a value, and a column that no read has.

        That column must name a peer, or be one that other rows have too, such as an update's id.
        """
        log = self.log
        column = log.table.column(path)
        rows = column.among([label])
        reads = column.among([one for one in log.words(path) if meaning(one, CALLS) == "read"])
        if not reads.any() or not log.covering(rows, "argument"):
            return False
        for other in log.paths:
            filled = log.present(other)
            is_known = is_named(other, "to", "from", "peer") or filled[~rows].any()
            is_value = is_named(other, "argument", "answer")
            if is_known and not is_value and filled[rows].all() and not filled[reads].any():
                return True
        return False

    def _labels(self, *wanted: str) -> list[str]:
        return [label for label, known in self.meanings.items() if known in wanted]

    def _rows(self, *wanted: str) -> Bool:
        return self.log.table.column(self.label).among(self._labels(*wanted))

    @property
    def is_empty(self) -> bool:
        """Whether the table has no such rows, and no column that is named like a clock."""
        has_clock = any(is_named(path, "lamport", "vclock") for path in self.log.paths)
        return not (self.meanings or has_clock)

    @cached_property
    def exchange(self) -> Exchange:
        """The messages and clocks of all rows."""
        acts = {label: self.meanings[label] for label in self._labels(SEND, RECEIVE)}
        log = replace(self.log, used={path for path in self.log.paths if is_named(path, "key")})
        exchange = Exchange(log, ~log.present(None), Kinds(self.label if acts else None, acts))
        has_data = any(is_named(path, "argument", "answer") for path in log.paths)
        is_store = not any(has_word(name, "@lock @brief_lock") for name in log.all_labels())
        is_store |= any(meaning(name, CALLS) == "read" for name in log.all_labels())
        exchange.clocks.keep_event_clocks(has_data=has_data, is_store=is_store)
        return exchange

    def calls(self) -> LogColumns:
        """Returns the other rows, without the columns of clocks."""
        log = self.log.select(~self.rows)
        clocks = {path for own in self.exchange.clocks.own.values() for path in own.values()}
        paths = [path for path in log.paths if path not in clocks and not is_logical_clock(path)]
        return replace(log, paths=paths)

    def find_unknown(self, calls: Bool) -> Bool:
        """Returns the rows of all other kinds, if their clocks make them events."""
        kinds = set(self.log.words(self.label)) - self.log.labels(self.label, calls | self.rows)
        return self.log.table.column(self.label).among(kinds if self.exchange.clocks.own else ())

    def clock_lines(self) -> list[str]:
        """Writes the lines for the clocks, which suit the table of the calls too."""
        return self.exchange.clock_lines(is_beside=True)

    def run_lines(self) -> list[str]:
        """Writes the lines of [run]."""
        order = [line for line in self.exchange.run_lines() if line.startswith("processes")]
        return [*order, BESIDE] if self.exchange.clocks.own else []

    def tables(self, rows: Bool, *, has_intervals: bool) -> Tables:
        """Writes the table for these rows, and those of unknown kinds.

        has_intervals: whether a call has a start, so that only times can place a message in it.
        """
        log = self.log
        exchange = self.exchange
        time = log.time_column("time", rows)
        lines = ["[event]", *exchange.process_lines()]
        if has_intervals and not time:
            lines.append(f'kind = {{ constant = "{INTERNAL}" }}')
        else:
            lines += exchange.kind_lines() + exchange.message_lines()
        lines += log.time("time_ns", time)
        lines += self._state_lines() or log.line("name", self.label)
        if self._has_unread_states():
            question = "The table seems to have the states of replicas, but they are not read."
            lines.append(f'unread."replica.value" = {inline(question)}')
        if merges := self._labels(MERGE):
            lines += log.line("key", log.named("key"), when={self.label: merges})
        return Tables("one line per message or other event", [*lines, *self.clock_lines()])

    @property
    def has_states(self) -> bool:
        """Whether some rows say what a replica holds."""
        return bool(self._state_lines())

    def _has_unread_states(self) -> bool:
        """Whether rows that are named like states have cells of their own, and none is read."""
        filled = (self.log.present(path) for path in self.log.paths)
        have_cells = any(rows[self._rows(STATE)].any() and not rows.all() for rows in filled)
        return have_cells and not self.has_states

    def _state_lines(self) -> list[str]:
        """Writes the lines for the value of one key, or for a replica's whole state."""
        log = self.log
        rows = self._rows(STATE)
        when = {self.label: self._labels(STATE)}
        key = log.covering(rows, "key")
        if key:
            value = log.covering(rows, "value", "answer", share=0.01)
        else:
            objects = dict.fromkeys(path.partition(".")[0] for path in log.paths)
            named = (path for path in objects if has_word(path, "@whole_state"))
            value = next((path for path in named if (log.present(path) == rows).all()), None)
        if not value or not rows.any():
            return []
        names: list[Source] = [{"constant": "replica.state", "when": when}, {"column": self.label}]
        lines = assignment("name", names) + log.line("replica.key", key, when=when)
        return lines + log.line("replica.value", value, absent="nil", when=when)
