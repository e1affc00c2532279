"""Finds what a table says about the logs of Raft's servers.

It may have a row for each step, or a column with the whole log::

    node  event   term  index  command        node  term  log     commit_index
    n1    append  1     1      x=1            n1    1     [1]     0
    n1    commit  1     1                     n1    2     [1, 2]  1

What does not fit these forms is left out, and `omissions.evidence` then keeps the run from passing.
"""

from collections import defaultdict
from itertools import chain
from typing import NamedTuple

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64, combine_codes, factorize, order_by, unique
from tracekit.inputs.parse.numbers import parse_integer, parse_integers
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.drafts.guesses import has_word, is_named, rank, words
from tracekit.inputs.read.drafts.log_columns import PRINTED, LogColumns, Source, inline
from tracekit.inputs.read.drafts.subjects.labels import DROP, is_request
from tracekit.inputs.read.language.message_templates import MEANING, UNFITTED
from tracekit.inputs.read.tables.table import parse_embedded
from tracekit.trace.provenance.marks import COUNTS_FROM_ZERO

WRITES = ("propose", "entry")
SOME = 0.3
"""The share of rows that must have a column, if others may lack it as no-ops lack a command."""
NO_NUMBER = -2
"""Stands for a missing number. An empty log's commit index may be -1."""


class RaftLogs:
    """The sources for the entries and commits in a table.

    Attributes
    ----------
    sources: by target.
    process: by row, a number for its server in its group.
    steps: the meanings of the rows that were understood.
    is_printed: whether the checks must allow for steps that were not logged or not read.
    counts_from_zero: whether a real entry has the index 0.
    """

    def __init__(self, log: LogColumns, term: str, group: str | None) -> None:
        self.log = log
        self.term = term
        self.sources = defaultdict[str, list[Source]](list)
        self.steps: list[str] = []
        self.counts_from_zero = False
        who = log.actor(~log.present(None), "process")[0]
        owners = (log.table.column(path or "").codes + 1 for path in (who, group))
        self.process = factorize(combine_codes(*owners))[1]
        self._ends = np.full(len(log.table), NO_NUMBER)  # by row, the last index that it stores
        has_log = log.present(self._read_whole_logs())
        recipient = self._find_recipient(set(log.table.column(who).labels))
        for step in WRITES:
            if not has_log[log.meant(step)].any():
                self._read_entries(step, log.meant(step) & ~log.present(recipient))
        for source in chain(*self.sources.values()) if recipient else ():
            source["unless"] = {recipient: ["*"]}
        if not has_log[log.meant("truncate")].any():
            self._read_truncations()
        self._read_commits()
        self._read_granted_votes()
        self.is_printed = bool(self.sources) or self._may_hide_restarts()
        self._has_contradiction = self._commits_contradict()
        self._misfit = self._find_misfit(has_log)
        if self._misfit:
            self.steps = [step for step in self.steps if step == "commit"]
            for target in self.sources.keys() - {"raft.commit", "raft.vote"}:
                del self.sources[target]

    def _add(self, target: str, path: str, *steps: str) -> None:
        when = {MEANING: list(steps)} if steps else None
        self.sources[target].append(self.log.source(path, when=when))

    # A row for each step

    def _find_recipient(self, servers: set[str]) -> str | None:
        """Returns the column in which some entries name the server that they are sent to."""
        log = self.log
        for path in log.ranked("to"):
            rows = log.meant(*WRITES) & log.present(path)
            terms = combine_codes(self.process, log.table.column(self.term).codes + 1)[rows]
            # A peer may be the sender instead, but a follower has only one leader in a term.
            pairs = combine_codes(terms, log.table.column(path).codes[rows])
            if len(unique(pairs)) > len(unique(terms)) and log.labels(path, rows) <= servers:
                return path
        return None

    def _read_entries(self, step: str, rows: Bool) -> None:
        log = self.log
        # A server that is not the leader gives a proposal no index.
        index = log.covering(rows, "raft.index", share=1 if step == "entry" else SOME)
        if index:
            rows &= log.present(index)
        if not rows.any() or self._may_have_failed(rows) or self._read_batches(step, rows):
            return
        if not index or self._may_be_batches(rows):
            return
        self.steps.append(step)
        self._add("raft.log_from", index, step)
        self._ends[rows] = self._numbers(index)[rows]

        term = self._entry_term(step, rows)
        is_real = self._numbers(term or self.term) != 0
        self.counts_from_zero |= bool((rows & is_real & (self._numbers(index) == 0)).any())

        when = {MEANING: [step], index: ["*"]}
        terms: Source = {"list": [term]} if term else {"constant": [-1]}
        self.sources["raft.entry_terms"].append(terms | {"when": when})
        if command := command_in(log, rows):
            no_ops: Source = {} if log.present(command)[rows].all() else {"absent": []}
            self.sources["raft.entry_digests"].append({"list": [command], "when": when, **no_ops})

    def _read_batches(self, step: str, rows: Bool) -> bool:
        """Reads rows that list the entries which they store. Returns whether these do."""
        log = self.log
        path = log.covering(rows, "raft.log")
        entries = _Entries.find(log, path, rows) if path else None
        first = log.covering(rows, "raft.first")
        if not entries or not (entries.indexes or first) or "[]" in log.labels(str(path), rows):
            return False
        self.steps.append(step)
        self._add_lists(entries, step)
        if first and not entries.indexes:
            self._add("raft.log_from", first, step)
        indexes = self._numbers(self.sources["raft.log_from"][-1]["column"])
        self.counts_from_zero |= bool((indexes[rows] == 0).any())
        self._ends[rows] = (indexes + self._numbers(f"{path}[#]") - 1)[rows]
        return True

    def _may_have_failed(self, rows: Bool) -> bool:
        """Whether a column such as `success` says that some of these steps did not happen."""
        log = self.log
        cells = (
            {text.lower() for text in log.labels(path, rows)}
            for path in log.free()
            if log.words(path)
        )
        return bool(log.refusals(rows)) or any({"true", "false"} <= some for some in cells)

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
        if not rows.any():
            return False
        terms = self._numbers(self.term)
        return bool((rows & (terms >= 0) & (terms < self._highest_so_far(terms))).any())

    def _highest_so_far(self, numbers: Int64) -> Int64:
        """Returns for each row the maximum of its server's numbers up to there."""
        order = order_by(self.process)
        distinct, ranks = np.unique(numbers, return_inverse=True)
        # The offset keeps one server's maximum from reaching the next server.
        offsets = self.process[order].astype(np.int64) * len(numbers)
        highest = np.empty_like(numbers)
        highest[order] = distinct[np.maximum.accumulate(ranks[order] + offsets) - offsets]
        return highest

    def _find_misfit(self, has_log: Bool) -> str | None:
        """Returns a column of lengths or commits that contradicts the logs as they were read."""
        log = self.log
        stores = (self._ends != NO_NUMBER) & ~log.meant("send", "receive", DROP)
        rows = has_log & stores
        lengths = [p for p in log.free() if has_word(p, "log") and has_word(p, "len length size")]
        for path in (*lengths, *log.ranked("raft.last_index")):
            offsets = self._numbers(path) - self._ends
            if len(unique(offsets[rows & log.present(path)])) > 1:
                return path
            if path in lengths and len(unique(offsets[stores & log.present(path)])) == 1:
                log.take(path)

        commit = log.named("raft.commit") or log.covering(log.meant("commit"), "raft.index")
        ends = self._highest_so_far(self._ends)  # A log that has lost committed entries is a bug.
        if has_log.any():
            return commit if (self._numbers(commit or "") > ends)[rows].any() else None
        # Not every step need be logged, so only commits that count the entries show a misfit.
        are_counts = (self._numbers(commit or "") == ends + 1)[log.meant("commit") & (ends >= 0)]
        tolerated = 0 if self.counts_from_zero else len(are_counts) / 2
        return commit if are_counts.sum() > tolerated else None

    def _may_hide_restarts(self) -> bool:
        """Whether an index jumps across a row without a meaning, which may be a restart."""
        log = self.log
        if not log.label:
            return False
        labels = log.table.column(UNFITTED)
        order = order_by(self.process)
        is_unknown = labels.among([label for label in labels.labels if not is_request(label)])
        unknown_so_far = np.cumsum(is_unknown[order])

        def steps_across(path: str | None, rows: Bool) -> Int64:
            kept = (rows & log.present(path))[order]
            is_own = np.diff(self.process[order][kept]) == 0
            steps: Int64 = np.diff(self._numbers(path or "")[order][kept])
            is_across: Bool = is_own & (np.diff(unknown_so_far[kept]) > 0)
            return steps[is_across]

        applies = log.meant("apply")
        applied = steps_across(log.covering(applies, "smr.index", "raft.index"), applies)
        committed = steps_across(log.named("raft.commit"), ~log.meant("receive"))
        return bool((applied != 1).any() or (committed < 0).any())

    def _read_truncations(self) -> None:
        """Reads an index as the first that is removed, or the last that is kept.

        The entry that its server stores next shows which.
        """
        log = self.log
        rows = log.meant("truncate")
        path = log.covering(rows, "raft.first", "raft.index")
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

    def _read_granted_votes(self) -> None:
        """Takes the votes from the responses that grant them, if no other row has any."""
        log = self.log
        has_pre_votes = any(has_word(label, "@trial") for label in log.all_labels())
        if log.named("raft.vote") or log.meant("vote").any() or has_pre_votes:
            return
        for flag in (path for path in log.free() if words(path)[-1:] == ["granted"]):
            yes = [word for word in log.words(flag) if word.lower() in ("true", "1")]
            rows = log.meant("send") & log.table.column(flag).among(yes)
            if candidate := log.covering(rows, "to", "peer"):
                when = {MEANING: ["send"], flag: yes}
                self.sources["raft.vote"].append(log.source(candidate, when=when))
                return

    def questions(self, *, is_compared: bool) -> list[str]:
        """Asks about entries that are read, but that no check would compare.

        is_compared: whether the table shows its leaders or what its servers apply.
        """
        questions = {}
        if self._has_contradiction:
            questions["smr.command"] = (
                "The commits name several entries for one index, but these are not compared."
            )
        if self._misfit:
            questions["raft.entry_terms"] = f"The logs are not read: `{self._misfit}` does not fit."
        if "entry" in self.steps and not is_compared:
            questions["raft.entry_terms"] = (
                "No row says which server leads, so the stored entries are not compared."
            )
        return [f'unread."{target}" = {inline(text)}' for target, text in questions.items()]

    def _commits_contradict(self) -> bool:
        """Whether two rows commit different entries at one index. A commit is read without them."""
        log = self.log
        commits = log.meant("commit")
        index = log.covering(commits, "raft.index")
        if not index:
            return False
        for path in (command_in(log, commits), log.covering(commits, "raft.entry_term")):
            rows = log.meant("commit", "apply") & log.present(index) & log.present(path)
            indexes = log.table.column(index).codes[rows]
            entries = combine_codes(indexes, log.table.column(path or "").codes[rows])
            if len(unique(entries)) > len(unique(indexes)):
                return True
        return False

    def _numbers(self, path: str) -> Int64:
        column = self.log.table.column(path)
        if column.is_text and (plain := parse_integers(column.distinct)) is not None:
            column = Values(column.codes, plain)
        if isinstance(column.distinct, pa.Int64Array):
            return np.where(column.present, column.integers(), NO_NUMBER)
        numbers = [parse_integer(item) for item in column.items]
        known = [NO_NUMBER if number is None else number for number in [*numbers, None]]
        return np.array(known, np.int64)[column.codes]

    # A column with the whole log

    def _read_whole_logs(self) -> str | None:
        """Reads a list of terms or of entries. Returns its column, if the table has one."""
        log = self.log
        is_state = ~log.meant("send", "receive", DROP)
        for path in log.ranked("raft.log"):
            is_own = has_word(path, "log") or log.present(path)[is_state].all()
            entries = _Entries.find(log, path, log.present(path))
            if is_own and entries and self._are_terms(entries) and not self._may_be_compacted():
                self._add_lists(entries)
                self._start_logs(path, entries)
                return path
        return None

    def _are_terms(self, entries: _Entries) -> bool:
        """Bare numbers may be commands or indexes. Terms never exceed their server's own."""
        lists = self.log.table.column(entries.paths["raft.entry_terms"])
        numbers = (parse_embedded(cell, exact=False) for cell in lists.items)
        highest = [max(one, default=0) if isinstance(one, list) else 0 for one in numbers]
        own = self._numbers(self.term)
        return bool(((np.array([*highest, 0])[lists.codes] <= own) | (own < 0)).all())

    def _add_lists(self, entries: _Entries, *steps: str) -> None:
        for target, path in entries.paths.items():
            self._add(target, path, *steps)
            self.sources[target][-1]["optional"] = True  # Every list may be empty.

    def _start_logs(self, path: str, entries: _Entries) -> None:
        """Logs start at 0 if they have a placeholder of term 0 or -1, or a commit index of -1."""
        commit = self.log.named("raft.commit")
        has_placeholder = entries.terms[0] <= 0
        is_below_zero = commit is not None and bool((self._numbers(commit) == -1).any())
        first = min(entries.indexes, default=0 if has_placeholder or is_below_zero else 1)
        self.counts_from_zero = first == 0 and entries.terms[0] != 0
        self.sources["raft.log_from"].append({"constant": first, "when": {path: "*"}})
        rows = self.log.present(entries.paths.get("raft.log_from", path))
        firsts = self._numbers(entries.paths["raft.log_from"]) if entries.indexes else first
        self._ends[rows] = (firsts + self._numbers(f"{path}[#]") - 1)[rows]

    def run_lines(self) -> list[str]:
        """Writes the lines of [run] with which the entries and commits are judged."""
        from_zero = [f'"{COUNTS_FROM_ZERO}" = true'] if self.counts_from_zero else []
        return [PRINTED, *from_zero] if self.is_printed else []

    def _may_be_compacted(self) -> bool:
        log = self.log
        return any(has_word(text, "@compaction") for text in (*log.paths, *log.all_labels()))


class _Entries(NamedTuple):
    """A column with lists of terms, of entries, or of pairs of a term and a command.

    paths: by target, the path into the lists.
    terms, indexes: those of the items, as far as they have them.
    """

    paths: dict[str, str]
    terms: list[int]
    indexes: list[int]

    @classmethod
    def find(cls, log: LogColumns, path: str, rows: Bool) -> _Entries | None:
        """Returns the entries in a column, if it has such lists in the given rows."""
        cells = log.table.column(path).only(rows).without_unused().items
        lists = [parse_embedded(cell, exact=False) for cell in cells]
        items = [item for one in lists if isinstance(one, list) for item in one]
        if not items or not all(isinstance(one, list) for one in lists):
            return None
        if all(type(item) is int for item in items):
            return cls({"raft.entry_terms": path}, items, [])
        if all(isinstance(item, list) and list(map(type, item)) == [int, str] for item in items):
            paths = {"raft.entry_terms": f"{path}[][0]", "raft.entry_digests": f"{path}[][1]"}
            return cls(paths, [term for term, _ in items], [])
        if not all(isinstance(item, dict) for item in items):
            return None

        keys = [key for key in items[0] if all(key in item for item in items)]
        numbers = [key for key in keys if all(type(item[key]) is int for item in items)]
        term = next((key for key in numbers if is_named(key, "raft.term", "raft.entry_term")), None)
        if not term:
            return None
        paths = {"raft.entry_terms": f"{path}[].{term}"}
        if command := next((key for key in keys if is_named(key, "smr.command")), None):
            paths["raft.entry_digests"] = f"{path}[].{command}"
        indexes = []
        if index := next((key for key in numbers if is_named(key, "raft.index")), None):
            paths["raft.log_from"] = f"{path}[0].{index}"
            indexes = [item[index] for item in items]
        return cls(paths, [item[term] for item in items], indexes)


def find_term(log: LogColumns) -> str | None:
    """Returns the column with a server's own term. One that only messages have is not it."""
    steps = log.present(MEANING) & ~log.meant("send", "receive", DROP)
    if not log.label or not steps.any():
        return log.named("raft.term")
    compounds = [
        path
        for path in log.free()
        if words(path)[-1:] == ["term"]
        and not has_word(path, "@of_entry @carried @envelope entry snapshot")
    ]
    paths = [*log.ranked("raft.term"), *compounds]
    return next((path for path in paths if log.present(path)[steps].any()), log.named("raft.term"))


def command_in(log: LogColumns, rows: Bool) -> str | None:
    """Returns the column with the commands of some rows. An object counts as a whole.

    A command such as ``SET x 1`` looks like prose, so the column need not be free.
    """
    parents = {path.rpartition(".")[0] for path in log.paths}
    objects = sorted(parent for parent in parents if words(parent)[-1:] in (["command"], ["cmd"]))
    ranks = {path: rank(path, "smr.command") for path in log.paths if path not in parents}
    named = sorted((at, path) for path, at in ranks.items() if at is not None and path != log.label)
    paths = [*objects, *(path for _, path in named)]
    return next((path for path in paths if log.present(path)[rows].mean() >= SOME), None)
