"""Finds what a table says about the logs of Raft's servers.

It may have a row for each step, or a column with the whole log::

    node  event   term  index  command        node  term  log     commit_index
    n1    append  1     1      x=1            n1    1     [1]     0
    n1    commit  1     1                     n1    2     [1, 2]  1

What does not fit these forms is left out, and `omissions.evidence` then keeps the run from passing.
"""

from __future__ import annotations

from collections import defaultdict
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.inputs.parse.numbers import parse_integer
from tracekit.inputs.read.drafts.guesses import has_word, is_named, words
from tracekit.inputs.read.drafts.log_columns import PRINTED, LogColumns, Source
from tracekit.inputs.read.language.message_templates import MEANING
from tracekit.inputs.read.tables.table import parse_embedded
from tracekit.vocabulary.raft import COUNTS_FROM_ZERO

WRITES = ("propose", "entry")
NO_NUMBER = -2
"""Stands for a missing number. An empty log's commit index may be -1."""


class RaftLogs:
    """The sources for the entries and commits in a table.

    Attributes
    ----------
    sources: by target.
    steps: the meanings of the rows that were understood.
    counts_from_zero: whether a real entry has the index 0.
    """

    def __init__(self, log: LogColumns, term: str) -> None:
        self.log = log
        self.term = term
        self.sources = defaultdict[str, list[Source]](list)
        self.steps: list[str] = []
        self.counts_from_zero = False
        who = log.actor(~log.present(None), "process")[0]
        self.process = log.table.column(who).codes
        if not self._read_whole_logs():
            self._read_entries()
            self._read_truncations()
        self._read_commits()

    @property
    def has_entries(self) -> bool:
        """Whether the table says what some log holds."""
        return "raft.entry_terms" in self.sources

    def _add(self, target: str, path: str, *steps: str) -> None:
        when = {MEANING: list(steps)} if steps else None
        self.sources[target].append(self.log.source(path, when=when))

    # A row for each step

    def _read_entries(self) -> None:
        log = self.log
        for step in WRITES:
            rows = log.meant(step)
            # A server that is not the leader gives a proposal no index.
            index = log.covering(rows, "raft.index", share=1 if step == "entry" else 0.3)
            if not index or self._may_be_batches(rows):
                continue
            self.steps.append(step)
            self._add("raft.log_from", index, step)

            when = {MEANING: [step], index: ["*"]}
            rows &= log.present(index)
            term = self._entry_term(step, rows)
            is_real = self._numbers(term or self.term) != 0
            self.counts_from_zero |= bool((rows & is_real & (self._numbers(index) == 0)).any())
            terms: Source = {"list": [term]} if term else {"constant": [-1]}
            self.sources["raft.entry_terms"].append(terms | {"when": when})
            if command := command_in(log, rows):
                self.sources["raft.entry_digests"].append({"list": [command], "when": when})

    def _may_be_batches(self, rows: Bool) -> bool:
        """Whether some rows list or count their entries."""
        log = self.log
        paths = (path for path in log.free() if has_word(path, "entries count"))
        return any(log.labels(path, rows) - {"1"} for path in paths)

    def _entry_term(self, step: str, rows: Bool) -> str | None:
        """Returns the column with the term of an entry. A leader proposes in its own term."""
        log = self.log
        inner = [path for path in log.free() if words(path) == ["term"] and "entry." in path]
        named = [*log.ranked("raft.entry_term"), *inner]
        if step == "propose" or "entry." in self.term or self.lags(rows):
            named.append(self.term)
        return next((path for path in named if log.present(path)[rows].all()), None)

    def lags(self, rows: Bool) -> bool:
        """Whether a term in some rows is below one that their server has stated before.

        It is then the term of an entry or of a message, and not the server's own.
        """
        terms = self._numbers(self.term)
        order = order_by(self.process)
        # The offset keeps one server's maximum from reaching the next server.
        ranked = np.unique(terms, return_inverse=True)[1][order]
        ranked = ranked + self.process[order].astype(np.int64) * len(terms)
        is_lower = np.maximum.accumulate(ranked) > ranked
        return bool((is_lower & (rows & (terms >= 0))[order]).any())

    def _read_truncations(self) -> None:
        """Reads an index as the first that is removed, or the last that is kept.

        The entry that its server stores next shows which.
        """
        log = self.log
        rows = log.meant("truncate")
        path = log.covering(rows, "raft.removed", "raft.index")
        if not path or "entry" not in self.steps:
            return
        index = self._numbers(path)
        stored = self._numbers(self.sources["raft.log_from"][-1]["column"])
        steps = np.flatnonzero(rows | log.meant("entry"))
        steps = steps[order_by(self.process[steps])]
        first, second = steps[:-1], steps[1:]
        is_pair = rows[first] & ~rows[second] & (self.process[first] == self.process[second])
        gaps = set((stored[second] - index[first])[is_pair].tolist())
        if gaps == {0}:
            self._add("raft.log_from", path, "truncate")
        elif gaps == {1}:
            self._add("raft.last_index", path, "truncate")
        else:
            return
        self.steps.append("truncate")
        self.sources["raft.entry_terms"].append({"constant": [], "when": {MEANING: ["truncate"]}})

    def _read_commits(self) -> None:
        log = self.log
        rows = log.meant("commit")
        if log.covering(rows, "raft.commit"):
            self.steps.append("commit")
        elif index := log.covering(rows, "raft.index"):
            self.steps.append("commit")
            self._add("raft.commit", index, "commit")

    def _numbers(self, path: str) -> Int64:
        column = self.log.table.column(path)
        numbers = [parse_integer(item) for item in column.items]
        known = [NO_NUMBER if number is None else number for number in [*numbers, None]]
        return np.array(known, np.int64)[column.codes]

    # A column with the whole log

    def _read_whole_logs(self) -> bool:
        """Reads a list of terms or of entries. Returns whether the table has one."""
        log = self.log
        is_state = ~log.meant("send", "receive")
        for path in log.ranked("raft.log"):
            is_own = has_word(path, "log") or log.present(path)[is_state].all()
            items = _items_of_lists(log, path)
            if is_own and items and not self._may_be_compacted() and self._read_log(path, items):
                return True
        return False

    def _read_log(self, path: str, items: list[Any]) -> bool:
        log = self.log
        if all(type(item) is int for item in items):
            self.sources["raft.entry_terms"].append(log.source(path))
            self._start_logs(path, items, [])
            return True

        if not all(isinstance(item, dict) for item in items):
            return False
        keys = [key for key in items[0] if all(key in item for item in items)]
        term, index, command = (
            next((key for key in keys if is_named(key, role)), None)
            for role in ("raft.term", "raft.index", "smr.command")
        )
        if not term or any(
            type(item[key]) is not int for item in items for key in (term, index) if key
        ):
            return False
        self.sources["raft.entry_terms"].append(log.source(f"{path}[].{term}"))
        if command and all(item[command] is not None for item in items):
            self.sources["raft.entry_digests"].append(log.source(f"{path}[].{command}"))
        if index:
            self.sources["raft.log_from"].append({"column": f"{path}[0].{index}", "optional": True})
        indexes = [item[index] for item in items] if index else []
        self._start_logs(path, [item[term] for item in items], indexes)
        return True

    def _start_logs(self, path: str, terms: list[int], indexes: list[int]) -> None:
        """Logs start at 0 if they have a placeholder of term 0, or if a commit index is -1."""
        commit = self.log.named("raft.commit")
        has_placeholder = terms[0] == 0
        is_below_zero = commit is not None and bool((self._numbers(commit) == -1).any())
        first = min(indexes, default=0 if has_placeholder or is_below_zero else 1)
        self.counts_from_zero = first == 0 and not has_placeholder
        self.sources["raft.log_from"].append({"constant": first, "when": {path: "*"}})

    def run_lines(self) -> list[str]:
        """Writes the lines of [run] with which the entries and commits are judged."""
        from_zero = [f'"{COUNTS_FROM_ZERO}" = true'] if self.counts_from_zero else []
        return [PRINTED, *from_zero] if self.sources else []

    def _may_be_compacted(self) -> bool:
        log = self.log
        return any(has_word(text, "@compaction") for text in (*log.paths, *log.all_labels()))


def command_in(log: LogColumns, rows: Bool, share: float = 1) -> str | None:
    """Returns the column with the commands of some rows. An object counts as a whole."""
    for path in log.free():
        parent = path.rpartition(".")[0]
        if parent and has_word(parent, "command cmd") and log.present(parent)[rows].mean() >= share:
            return parent
    return log.covering(rows, "smr.command", share=share)


def _items_of_lists(log: LogColumns, path: str) -> list[Any]:
    """Returns the items in a column's distinct lists, or none unless all its values are lists."""
    lists = [parse_embedded(item, exact=False) for item in log.table.column(path).items]
    if not all(isinstance(one, list) for one in lists):
        return []
    return [item for one in lists for item in one]
