"""Who votes: the configuration that each process uses, those that stand in the logs, and whether some are a quorum."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np

from tracekit.base.arrays import Int64, isin, unique
from tracekit.base.immutable import immutable
from tracekit.base.words import listed
from tracekit.kernels.raft import DEPTH, FIRST_ENTRY, LOG_FROM, PARENT, ROOT
from tracekit.rules.answers import MAYBE, NO, YES, Answers, answer, majority
from tracekit.rules.facts import Facts
from tracekit.rules.fields import is_recorded
from tracekit.trace.columns import Column

if TYPE_CHECKING:
    from tracekit.checks.raft.state import Raft


class Configuration(NamedTuple):
    """Voting members, as places in `Timeline.names`.

    Attributes
    ----------
    outgoing: in joint consensus, the voters of the configuration before: majorities of both are needed.
    unnamed: how many more voters there are whose names nobody recorded.
    """

    voters: tuple[int, ...]
    outgoing: tuple[int, ...] = ()
    unnamed: int = 0

    @property
    def members(self) -> list[int]:
        """Everybody who counts."""
        return sorted({*self.voters, *self.outgoing})

    @property
    def needed(self) -> int:
        """How many voters are a majority."""
        return (len(self.voters) + self.unnamed) // 2 + 1

    def quorum(self, did: Answers) -> Answers:
        """Whether a quorum did; did: (cases, names)."""
        if not self.voters:
            return np.full(len(did), MAYBE)
        groups = [did[:, list(group)] for group in (self.voters, self.outgoing) if group]
        answers: Answers = np.minimum.reduce([majority(group, self.unnamed) for group in groups])
        return answers

    def needs(self, names: Sequence[str]) -> str:
        """``2 of 3``; in joint consensus ``2 of n1, n2 and n3, and 2 of n2, n3 and n4``."""
        if not self.outgoing:
            return f"{self.needed} of {len(self.voters) + self.unnamed}"
        groups = (self.outgoing, self.voters)
        return ", and ".join(f"{len(g) // 2 + 1} of {listed([names[v] for v in g])}" for g in groups)


@immutable
class Listed(Facts):
    """Configurations in logs: at which `index`, as which `entry` of the logs; `new` is a code."""

    index: Int64
    entry: Int64
    new: Int64


class Members:
    """Configurations by code, see `known`.

    Attributes
    ----------
    used: by place the configuration that the process uses after the event; -1 unknown.
    reason: why none is known, where the trace as a whole does not say; empty where it does.
    assumed: whether nobody recorded who votes, so that all that run Raft are taken for voters.
    """

    def __init__(self, raft: Raft) -> None:
        self.raft = raft
        self.reason, self.assumed = self._why_unknown(), not is_recorded(raft.execution, "raft.voters")
        self.known = [Configuration(())]
        if self.reason:
            self.used = np.full(len(raft.rows), -1)
        elif self.assumed:
            everybody = tuple(raft.members.tolist())
            unnamed = max((raft.trace.run.n or 0) - len(everybody), 0)
            self.used = np.full(len(raft.rows), self._code(Configuration(everybody, (), unnamed)))
        else:
            at, lists = raft.groups("raft.voters", "raft.voters_outgoing")
            codes = np.array([*(self._code(Configuration(voters, outgoing)) for voters, outgoing in lists), -1])[at]
            # Where a log changed without a record of it, the voters may have changed as well
            lost = isin(np.arange(len(codes)), raft.logs.changes.at[raft.logs.changes.agrees < 0]) | raft.logs.stale
            used = raft.carry_forward(codes, (codes >= 0) | (lost & bool(raft.distinct("raft.entry_configurations"))))
            silent = ~isin(raft.process, raft.process[raft.present("raft.voters_outgoing")])
            self.used = np.where((used == 0) | (silent & self._joint), -1, used)

    def _code(self, configuration: Configuration) -> int:
        """Its place in `known`; 0 where it has no voters."""
        if not configuration.voters:
            return 0
        if configuration not in self.known:
            self.known.append(configuration)
        return self.known.index(configuration)

    def _why_unknown(self) -> str:
        raft, logged = self.raft, self.raft.distinct("raft.entry_configurations")
        if not is_recorded(raft.execution, "raft.voters"):
            if logged:
                return "raft.voters is not recorded, and the logs change who votes (raft.entry_configurations)"
            return "raft.voters is not recorded, and there are learners" if raft.has_learners else ""
        if self._joint and not is_recorded(raft.execution, "raft.voters_outgoing"):
            return "raft.voters_outgoing is not recorded, and there is joint consensus (raft.entry_configurations)"
        return ""

    @property
    def _joint(self) -> bool:
        """Whether some log has a configuration of joint consensus."""
        return any(text.partition("/")[2].strip() for text in self.raft.distinct("raft.entry_configurations"))

    @property
    def rests_on(self) -> tuple[str, ...]:
        """What a verdict supposes; nothing where the voters were recorded or their number declared."""
        declared = not self.assumed or self.raft.trace.run.n is not None
        return () if declared else (f"voters: all {len(self.raft.members)} processes that run Raft (assumed)",)

    def at(self, place: int) -> Configuration:
        """The configuration in use after an event."""
        return self.known[self.used[place]] if self.used[place] >= 0 else Configuration(())

    def quorum(self, at: Int64, did: Answers) -> Answers:
        """Whether quorums did, at some events; one that changes the configuration may use either. did: see above."""
        after, before = self.used[at], self.raft.before(self.used)[at]
        return np.maximum(self._quorum(after, did), self._quorum(before, did))

    def _quorum(self, used: Int64, did: Answers) -> Answers:
        answers = np.full(len(used), MAYBE)
        for code in unique(used[used >= 0]).tolist():
            answers[used == code] = self.known[code].quorum(did[used == code])
        return answers

    # Configurations as they stand in the logs

    @cached_property
    def listed(self) -> Listed:
        """Every configuration that an event lists among the entries that it writes."""
        logs, column = self.raft.logs, self.raft.trace.lists("raft.entry_configurations")
        texts = column.items.texts if column is not None and isinstance(column.items, Column) else None
        codes = [self._code(self._read(text or "")) or -1 for text in (texts.to_pylist() if texts is not None else ())]
        code = np.array([*codes, -1])[logs.configurations]
        entry = np.flatnonzero(code >= 0)
        change = np.searchsorted(logs.spans[:, FIRST_ENTRY], entry, side="right") - 1
        at, index = logs.changes.at[change], logs.spans[change, LOG_FROM] + entry - logs.spans[change, FIRST_ENTRY]
        return Listed(at, index, logs.entries(at, index), code[entry])

    def _read(self, text: str) -> Configuration:
        """``n1 n2 n3``, or ``n3 n4 n5 / n1 n2 n3``."""
        voters, _, outgoing = text.partition("/")
        return Configuration(self.raft.group(voters.split()), self.raft.group(outgoing.split()))

    @cached_property
    def of_entry(self) -> Int64:
        """For each node of the logs the configuration that it is; -1: none."""
        found, listed = np.full(len(self.raft.logs.nodes), -1), self.listed[self.listed.entry >= 0]
        found[listed.entry] = listed.new
        return found

    @cached_property
    def latest(self) -> Int64:
        """For each node the latest configuration in its log, as a node; `ROOT`: the first of all counts; -1 unknown."""
        latest = np.empty(len(self.of_entry), np.int64)
        self.raft.logs.loops.latest_marked(self.raft.logs.nodes, self.of_entry >= 0, latest)
        return latest

    def in_log(self, at: Int64) -> Int64:
        """The node of the latest configuration in the log after events."""
        log = self.raft.logs.log[at]
        return np.where(log >= 0, self.latest[np.maximum(log, 0)], -1)

    def before(self, entries: Int64) -> Int64:
        """The nodes of the configurations before entries in their logs."""
        return np.where(entries >= 0, self.latest[self.raft.logs.nodes[np.maximum(entries, 0), PARENT]], -1)

    def of(self, entries: Int64, process: Int64) -> Int64:
        """What nodes of `latest` are, for processes; -1 unknown."""
        first = np.where(entries == ROOT, self._first[process], -1)
        return np.where(entries > 0, self.of_entry[np.maximum(entries, 0)], first)

    @cached_property
    def _first(self) -> Int64:
        """For each process the configuration that it was recorded to use while its log had none; -1 not recorded."""
        raft, first = self.raft, np.full(len(self.raft.names), -1)
        if not self.assumed:
            none = self.in_log(np.arange(len(raft.rows))) == ROOT
            bare = np.flatnonzero((raft.logs.log >= 0) & (self.used >= 0) & none)
            process, where = np.unique(raft.process[bare], return_index=True)
            first[process] = self.used[bare[where]]
        return first

    @cached_property
    def appended(self) -> Listed:
        """Those that leaders append to their logs in their own terms."""
        raft, listed = self.raft, self.listed[self.listed.entry >= 0]
        own = raft.leads[listed.at] & (raft.logs.term_of(listed.entry) == raft.term[listed.at]) & ~raft.first[listed.at]
        return listed[own & (raft.logs.entries(listed.at - 1, listed.index) != listed.entry)]

    # Which one has to be used

    @cached_property
    def late(self) -> bool:
        """Whether a configuration is used once it is applied, and not once it is in the log."""
        column = self.raft.trace.get("raft.effective")
        return column is not None and column.texts is not None and set(column.texts.to_pylist()) == {"apply"}

    def in_use(self, at: Int64) -> Answers:
        """Whether processes decide by the latest configuration in their logs. What is decided, is decided in the state
        before the event; one that changes the log may decide after that."""
        process, before = self.raft.process[at], np.maximum(at - 1, 0)
        latest = [self.of(self.in_log(places), process) for places in (before, at)]
        changed = self.in_log(before) != self.in_log(at)
        fits = self.used[before] == latest[0]
        fits |= changed & ((self.used[at] == latest[1]) | (self.used[before] == latest[1]))
        known = np.minimum.reduce([*latest, self.used[before], self.used[at]]) >= 0
        return answer(fits, known & ~self.raft.first[at] & self.raft.logs.sure[before])

    def in_use_late(self, at: Int64) -> Answers:
        """The same where a configuration is used once it is applied: any will do from the latest one applied to the
        latest one known to be committed."""
        raft, before = self.raft, np.maximum(at - 1, 0)
        commit, last = raft.running_max(raft.commit)[before], raft.logs.index_of(raft.logs.log[before])
        entry = raft.logs.entries(before, np.minimum(commit, np.maximum(last, 0)))
        node = np.where(entry >= 0, self.latest[np.maximum(entry, 0)], -1)
        node = np.where((commit <= 0) | (last == 0), ROOT, node)
        newest, used = self.of(node, raft.process[before]), self.used[before]
        answers = answer(used == newest, (np.minimum(used, newest) >= 0) & ~raft.first[at] & raft.logs.sure[before])
        applied = raft.running_max(raft.numbers("raft.apply_index"))[before]
        for i in np.flatnonzero(answers == NO).tolist():
            answers[i] = self._since(int(node[i]), int(applied[i]), raft.process[[before[i]]], int(used[i]))
        return answers

    def _since(self, node: int, applied: int, process: Int64, used: int) -> np.int8:
        """Whether one is among the configurations before a node's, down to the last one applied."""
        found: set[int] = set()
        while node >= 0:
            found.add(int(self.of(np.array([node]), process)[0]))
            if node == ROOT or int(self.raft.logs.nodes[node, DEPTH]) <= applied:
                return MAYBE if -1 in found else YES if used in found else NO
            node = int(self.before(np.array([node]))[0])
        return MAYBE

    def text(self, code: int | np.integer[Any]) -> str:
        """``n1, n2 and n3``, or ``n1, n2 and n3 jointly with n3, n4 and n5``."""
        if code < 0:
            return "(not recorded)"
        groups = [listed(sorted(self.raft.names[v] for v in group)) for group in self.known[code][:2] if group]
        return " jointly with ".join(groups)
