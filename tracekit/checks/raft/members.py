"""Works out which Raft servers are voters at each event, and whether some of them form a quorum.

Elections and commits need a majority of the voters. But the set of voters, the *configuration*,
changes through entries in the log, so servers may disagree about it. During a change by joint
consensus, a quorum needs a majority of both the old and the new voters. A recording may also fail
to show what a server did, so each server counts as YES, NO or MAYBE::

    configuration                    n1    n2      n3   n4   quorum?
    n1 n2 n3                         YES   YES     NO        YES
    n1 n2 n3                         YES   MAYBE   NO        MAYBE
    n2 n3 n4 jointly with n1 n2 n3   YES   YES     NO   NO   NO: only one of n2, n3 and n4

The result is YES if the certain servers are enough, and NO if even the possible ones are too few.
So neither can be overturned by what the recording lacks. An unknown configuration gives MAYBE.

`Members` keeps two things apart, so that a rule can compare them:

- The configuration that a server says it uses (``raft.voters``). Quorums are counted against this.
  If it is never recorded, all servers are assumed to vote, unless the run has learners or
  membership changes, in which case it is unknown.
- The configuration that it should use, according to its log (``raft.entry_configurations``). That
  is normally the latest one, committed or not (`in_use`). Some systems switch only when they apply
  the entry (`in_use_late`).

Arrays hold many cases at once, and -1 means unknown. A *position* (`at`) is the index of an event,
with each server's events adjacent and in order. A *node* is never a server here. It is a log entry
in the tree that all logs share (`logs.tree`), whose `ROOT` is the empty log.

Read `Members.quorum` and `_majorities` first.
"""

from collections.abc import Sequence
from functools import cached_property
from typing import Any, NamedTuple

import numpy as np

from tracekit.base.arrays import Int64, isin
from tracekit.base.immutable import immutable
from tracekit.base.packed import Expanding, in_runs
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import listed
from tracekit.checks.raft.logs import Logs
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers, answer
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.fields import is_recorded, strings_in
from tracekit.kernels.replication.raft import DEPTH, FIRST_ENTRY, LOG_FROM, PARENT, ROOT


class Configuration(NamedTuple):
    """The voting members, as process codes.

    Attributes
    ----------
    outgoing: in joint consensus, the voters of the previous configuration. A quorum needs a
        majority of both.
    unnamed: how many more voters there are whose names are not recorded.
    """

    voters: tuple[int, ...]
    outgoing: tuple[int, ...] = ()
    unnamed: int = 0

    @property
    def members(self) -> list[int]:
        """The voters of both configurations."""
        return sorted({*self.voters, *self.outgoing})

    @property
    def needed(self) -> int:
        """How many voters make a majority."""
        return (len(self.voters) + self.unnamed) // 2 + 1

    def quorum(self, did: Answers) -> Answers:
        """Whether a quorum did something, such as vote for a candidate, in each of several cases.

        did: shape (cases, processes): whether each process did it.
        """
        return _quorums([self], np.zeros(len(did), np.int64), did)

    def needs(self, names: Sequence[str]) -> str:
        """Describes a quorum, such as ``2 of 3``.

        In joint consensus, it reads ``2 of n1, n2 and n3, and 2 of n2, n3 and n4``.
        """
        if not self.outgoing:
            return f"{self.needed} of {len(self.voters) + self.unnamed}"
        groups = (self.outgoing, self.voters)
        return ", and ".join(
            f"{len(g) // 2 + 1} of {listed([names[v] for v in g])}" for g in groups
        )


def _quorums(configurations: Sequence[Configuration], used: Int64, did: Answers) -> Answers:
    """Whether a quorum answers YES in each case.

    `used` is the index of each case's configuration.
    """
    unnamed = np.array([configuration.unnamed for configuration in configurations])[used]
    voters, outgoing, _ = zip(*configurations, strict=True)
    answers = _majorities(voters, used, unnamed, did, MAYBE)
    if any(outgoing):
        # The minimum is a three-valued "and". A case without outgoing voters passes this half.
        answers = np.minimum(answers, _majorities(outgoing, used, unnamed, did, YES))
    return answers


def _majorities(
    sets: Sequence[tuple[int, ...]], used: Int64, unnamed: Int64, did: Answers, if_empty: np.int8
) -> Answers:
    """Whether more than half of each case's set of processes answers YES.

    used: for each case, the index of its set in `sets`.
    unnamed: for each case, how many further members there are. They answer MAYBE.
    if_empty: the result for an empty set.
    """
    # Pad the sets with -1 to one width. The padding answers NO and does not count as a member.
    width = max(map(len, sets))
    members = np.array([(*one, *(-1,) * (width - len(one))) for one in sets], np.int64)[used]
    votes = np.where(members >= 0, np.take_along_axis(did, members, axis=1), NO)
    named = np.array([len(one) for one in sets])[used]
    needed = (named + unnamed) // 2 + 1
    is_certain = (votes == YES).sum(axis=1) >= needed
    is_possible = (votes != NO).sum(axis=1) + unnamed >= needed
    has_majority = answer(is_certain, known=is_certain | ~is_possible)
    return np.where(named > 0, has_majority, if_empty)


@immutable
class ConfigurationEntries(Facts):
    """Configuration entries in logs.

    `entry` is a node of `Logs`, and `new` is the configuration's code.
    """

    index: Int64
    entry: Int64
    new: Int64


class Members:
    """The configurations of a run. A configuration's code is its index in `known`.

    Attributes
    ----------
    known: the distinct configurations. The first has no voters, and stands for an unknown one.
    used: by position, the configuration that the process uses after the event; -1 if unknown.
    reason: why no configuration is known anywhere in the trace, or None.
    assumed: whether the voters are not recorded, so that every process that runs Raft is assumed to
        vote.
    """

    used: Expanding[Int64] = Expanding()

    def __init__(self, logs: Logs) -> None:
        raft = logs.raft
        self.raft = raft
        self.logs = logs
        self.reason = self._why_unknown()
        self.assumed = not is_recorded(raft.execution, "raft.voters")
        self.known = [Configuration(())]
        self._codes: dict[Configuration, int] = {}
        if self.reason:
            self.used = np.full(len(raft.rows), -1)
        elif self.assumed:
            self.used = np.repeat(self._code_all_servers(), np.diff(raft.sections.bounds))
        else:
            self.used = in_runs(self._recorded_configurations())

    def _recorded_configurations(self) -> Int64:
        """By position, the configuration that the process last recorded; -1 if it is unknown."""
        raft = self.raft
        changes = self.logs.changes
        list_at, lists = raft.groups("raft.voters", "raft.voters_outgoing")
        codes = [self._code(Configuration(voters, outgoing)) for voters, outgoing in lists]
        stated = np.array([*codes, -1])[list_at]

        # Where a log changed without a record, the voters may have changed too.
        log_unknown = (
            isin(np.arange(len(stated)), changes.at[changes.agrees < 0]) | self.logs.recording.stale
        )
        voters_change = bool(raft.distinct("raft.entry_configurations"))
        used = raft.carry_forward(stated, (stated >= 0) | (log_unknown & voters_change))

        # A process that never records outgoing voters may be in a joint configuration.
        records_outgoing = raft.shows_in_run(lambda view: view.present("raft.voters_outgoing"))
        may_be_joint = ~records_outgoing[raft.process] & self._has_joint_entry
        return np.where((used == 0) | may_be_joint, -1, used).astype(raft.narrow)

    def _code(self, configuration: Configuration) -> int:
        """The code of a configuration, which is added to `known` if new; 0 if it has no voters."""
        if not configuration.voters:
            return 0
        if configuration not in self._codes:
            self._codes[configuration] = len(self.known)
            self.known.append(configuration)
        return self._codes[configuration]

    def _code_all_servers(self) -> list[int]:
        """For each Raft group, the code of the configuration in which all its servers vote.

        If the run declares more servers than it shows, the rest are unnamed voters.
        """
        raft = self.raft
        servers: list[list[int]] = [[] for _ in range(len(raft.sections))]
        for server in raft.members.tolist():
            servers[raft.section_of_name[server]].append(server)
        declared = raft.trace.run.n or 0
        return [
            self._code(Configuration(tuple(own), (), max(declared - len(own), 0)))
            for own in servers
        ]

    def _why_unknown(self) -> Statement | None:
        """Names the missing field without which the voters cannot even be assumed, or None."""
        raft = self.raft
        voters_change = raft.distinct("raft.entry_configurations")
        if not is_recorded(raft.execution, "raft.voters"):
            if voters_change:
                return Statement(
                    Why.FIELD_MISSING,
                    "raft.voters is not recorded, and the logs contain membership changes "
                    "(raft.entry_configurations)",
                )
            if raft.has_learners:
                return Statement(
                    Why.FIELD_MISSING, "raft.voters is not recorded, and there are learners"
                )
        elif self._has_joint_entry and not is_recorded(raft.execution, "raft.voters_outgoing"):
            return Statement(
                Why.FIELD_MISSING,
                "raft.voters_outgoing is not recorded, and there is joint consensus "
                "(raft.entry_configurations)",
            )
        return None

    @property
    def _has_joint_entry(self) -> bool:
        """Whether some log has a joint configuration."""
        return any(
            text.partition("/")[2].strip()
            for text in self.raft.distinct("raft.entry_configurations")
        )

    @property
    def rests_on(self) -> tuple[Statement, ...]:
        """The assumptions about the voters.

        There are none if they are recorded or their number is declared.
        """
        raft = self.raft
        if not self.assumed or raft.trace.run.n is not None:
            return ()
        servers = raft.sections.agree(raft.count_by_section(raft.members))
        sentence = f"voters: all {servers} processes that run Raft (assumed)"
        cluster = f"{servers} recorded servers are" if servers != 1 else "one server is"
        return (Statement(Assumed.MEMBERS, sentence, plain=f"the {cluster} the whole cluster"),)

    def at(self, position: int) -> Configuration:
        """The configuration in use after an event."""
        return self.known[self.used[position]] if self.used[position] >= 0 else Configuration(())

    def quorum(self, at: Int64, did: Answers) -> Answers:
        """Whether the processes in `did` form a quorum for the server at each event.

        An event that changes the configuration may have acted before or after the change, so a
        quorum of either configuration is enough.
        """
        after = self.used[at]
        before = self.raft.before(self.used)[at]
        by_after = _quorums(self.known, np.maximum(after, 0), did)
        by_before = _quorums(self.known, np.maximum(before, 0), did)
        answers = np.maximum(by_after, by_before)
        if self.raft.trace.run.marks.has_only_changes:
            earlier = self._used_for_pending_entries(at)
            by_earlier = _quorums(self.known, np.maximum(earlier, 0), did)
            answers = np.maximum(answers, np.where(earlier > 0, by_earlier, NO))
        return answers

    def _used_for_pending_entries(self, at: Int64) -> Int64:
        """A leader's previous configuration, where it commits only entries from before the change.

        It is -1 elsewhere. State lines do not say when a change takes effect, and a library may
        count these entries either way. Both are safe, since the next change commits them under the
        new voters too.
        """
        raft = self.raft
        previous = raft.before(self.used)
        changes = (self.used != previous) | ~raft.still_leads
        earlier = raft.carry_forward(np.where(raft.still_leads, previous, -1), changes)[at]
        last_pending = raft.carry_forward(self.logs.last_index, changes)[at]
        return np.where(raft.commit[at] <= last_pending, earlier, -1)

    # Configurations in the logs

    @cached_property
    def listed(self) -> ConfigurationEntries:
        """Every configuration that an event lists among the entries that it writes."""
        logs = self.logs
        column = strings_in(self.raft.trace, "raft.entry_configurations")
        texts = [] if column is None or column.texts is None else column.texts.to_pylist()
        codes = [self._code(self._parse(text or "")) or -1 for text in texts]
        code = np.array([*codes, -1])[logs.configurations]

        # The entries of all log changes are stored end to end. An entry's offset among them gives
        # the change that wrote it, and from that its index in the log.
        offset = np.flatnonzero(code >= 0)
        change = np.searchsorted(logs.spans[:, FIRST_ENTRY], offset, side="right") - 1
        at = logs.changes.at[change]
        index = logs.spans[change, LOG_FROM] + offset - logs.spans[change, FIRST_ENTRY]
        return ConfigurationEntries(at, index, logs.entries(at, index), code[offset])

    def _parse(self, text: str) -> Configuration:
        """Parses ``n1 n2 n3``, or the joint form ``n3 n4 n5 / n1 n2 n3``."""
        voters, _, outgoing = text.partition("/")
        return Configuration(self.raft.group(voters.split()), self.raft.group(outgoing.split()))

    @cached_property
    def of_entry(self) -> Int64:
        """For each node of the logs, the configuration that it holds; -1 if none."""
        codes = np.full(len(self.logs.nodes), -1)
        listed = self.listed[self.listed.entry >= 0]
        codes[listed.entry] = listed.new
        return codes

    @property
    def are_logged(self) -> bool:
        """Whether any log of the run has a configuration entry."""
        sample = self.raft.sample
        name = "raft.entry_configurations"
        is_here = self.raft.sections.any(self.listed.at[self.listed.entry >= 0])
        return is_here or bool(sample and sample.present(name).any() and sample.distinct(name))

    @cached_property
    def latest(self) -> Int64:
        """For each node, the node of the latest configuration in its log.

        It is `ROOT` for the initial configuration, and -1 if unknown.
        """
        latest = np.empty(len(self.of_entry), np.int64)
        self.logs.loops.latest_marked(self.logs.nodes, self.of_entry >= 0, latest)
        return latest

    def in_log(self, at: Int64) -> Int64:
        """The node of the latest configuration in the log after each event."""
        log = self.logs.log[at]
        return np.where(log >= 0, self.latest[np.maximum(log, 0)], -1)

    def before(self, entries: Int64) -> Int64:
        """The node of the configuration that precedes each entry in its log."""
        nodes: Int64 = np.where(
            entries >= 0, self.latest[self.logs.nodes[np.maximum(entries, 0), PARENT]], -1
        )
        return nodes

    def of(self, entries: Int64, process: Int64) -> Int64:
        """The code of the configuration in each node from `latest`; -1 if unknown.

        `ROOT` holds no entry, and stands for the configuration with which the process started.
        """
        initial = np.where(entries == ROOT, self._initial[process], -1)
        return np.where(entries > 0, self.of_entry[np.maximum(entries, 0)], initial)

    @cached_property
    def _initial(self) -> Int64:
        """The configuration that each process used while its log had none; -1 if not recorded."""
        raft = self.raft
        initial = np.full(len(self.raft.names), -1)
        if not self.assumed:
            log_has_none = self.in_log(np.arange(len(raft.rows))) == ROOT
            at = np.flatnonzero((self.logs.log >= 0) & (self.used >= 0) & log_has_none)
            process, earliest = np.unique(raft.process[at], return_index=True)
            initial[process] = self.used[at[earliest]]
        return initial

    @cached_property
    def appended(self) -> ConfigurationEntries:
        """The configurations that leaders append in their own terms."""
        raft = self.raft
        listed = self.listed[self.listed.entry >= 0]
        is_own_term = (
            raft.leads[listed.at]
            & (self.logs.term_of(listed.entry) == raft.term[listed.at])
            & ~raft.first[listed.at]
        )
        is_new = self.logs.entries(listed.at - 1, listed.index) != listed.entry
        return listed[is_own_term & is_new]

    # Which configuration a server must use

    @cached_property
    def late(self) -> bool:
        """Whether a configuration takes effect when it is applied, not when it enters the log."""
        column = self.raft.trace.whole.get("raft.effective")
        return (
            column is not None
            and column.texts is not None
            and set(column.texts.to_pylist()) == {"apply"}
        )

    def in_use(self, at: Int64) -> Answers:
        """Whether the server uses the latest configuration in its log at each of these events.

        A server decides in the state before the event. If the event itself changes the latest
        configuration, the new one is accepted too. The answer is MAYBE unless the configurations
        and the log before the event are all known.
        """
        process = self.raft.process[at]
        before = np.maximum(at - 1, 0)
        entry_before = self.in_log(before)
        entry_after = self.in_log(at)
        logged_before = self.of(entry_before, process)
        logged_after = self.of(entry_after, process)
        used_before = self.used[before]
        used_after = self.used[at]

        uses_old = used_before == logged_before
        uses_new = (used_after == logged_after) | (used_before == logged_after)
        fits = uses_old | ((entry_before != entry_after) & uses_new)
        known = np.minimum.reduce([logged_before, logged_after, used_before, used_after]) >= 0
        return answer(fits, known & ~self.raft.first[at] & self.logs.sure[before])

    def in_use_late(self, at: Int64) -> Answers:
        """Like `in_use`, for systems in which a configuration takes effect when it is applied.

        Any configuration from the latest applied one to the latest committed one is allowed,
        because the server may have applied more committed entries than it has recorded.
        """
        raft = self.raft
        before = np.maximum(at - 1, 0)
        process = raft.process[before]

        # Find the latest configuration in the committed part of the log.
        commit = raft.running_max(raft.commit)[before]
        last = self.logs.index_of(self.logs.log[before])
        entry = self.logs.entries(before, np.minimum(commit, np.maximum(last, 0)))
        node = np.where(entry >= 0, self.latest[np.maximum(entry, 0)], -1)
        node = np.where((commit <= 0) | (last == 0), ROOT, node)
        newest = self.of(node, process)

        used = self.used[before]
        is_known = (used >= 0) & (newest >= 0) & ~raft.first[at] & self.logs.sure[before]
        answers = answer(used == newest, is_known)

        # An older one is allowed too, back to the latest that was applied.
        applied = raft.running_max(raft.numbers("raft.apply_index"))[before]
        for i in np.flatnonzero(answers == NO).tolist():
            answers[i] = self._used_since(int(node[i]), int(applied[i]), process[[i]], int(used[i]))
        return answers

    def _used_since(self, node: int, applied: int, process: Int64, used: int) -> np.int8:
        """Whether `used` is `node`'s configuration or an earlier one, back to the last applied."""
        codes: set[int] = set()
        while node >= 0:
            codes.add(int(self.of(np.array([node]), process)[0]))
            if node == ROOT or int(self.logs.nodes[node, DEPTH]) <= applied:
                if -1 in codes:
                    return MAYBE
                if used in codes:
                    return YES
                return NO
            node = int(self.before(np.array([node]))[0])
        return MAYBE

    def text(self, code: int | np.integer[Any]) -> str:
        """Describes a configuration, such as ``n1, n2 and n3``.

        A joint one reads ``n1, n2 and n3 jointly with n3, n4 and n5``.
        """
        if code < 0:
            return "(not recorded)"
        groups = [
            listed(sorted(self.raft.names[v] for v in group))
            for group in self.known[code][:2]
            if group
        ]
        return " jointly with ".join(groups)
