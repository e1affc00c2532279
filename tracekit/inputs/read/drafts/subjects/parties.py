"""Finds who acts in a log of events, which rows send or receive, and to or from whom.

Names help, but a peer is whatever column has the names of other processes.
"""

import re
from collections.abc import Collection, Mapping, Sequence
from itertools import filterfalse
from operator import itemgetter
from typing import Any, NamedTuple

from tracekit.base.arrays import Bool
from tracekit.inputs.read.descriptions.linking.names import in_natural_order
from tracekit.inputs.read.drafts.guesses import KINDS, is_logical_clock, is_named, meaning
from tracekit.inputs.read.drafts.log_columns import LogColumns, Source, Strings
from tracekit.inputs.read.language.message_templates import MEANING

SEND, RECEIVE, INTERNAL = ACTS = ("send", "receive", "internal")
MOST = 0.9
"""The share of rows that must bear out a guess that no name supports. A bug may spoil the
others."""
SOME = 0.2
"""The share that must bear out a name. The other rows may concern processes whose logs are
missing."""


class Kinds(NamedTuple):
    """The column that tells sends from receives, if there is one, and what its values mean."""

    column: str | None
    meanings: dict[str, str]


class Parties:
    """The events of a log. Lists with a value per row follow `LogColumns.sample`.

    Attributes
    ----------
    kind, kinds: see `Kinds`. They are searched for unless they are given.
    acts: by row, one of `ACTS`. rows: the rows of each.
    who, peer: by row, the process and the other end of its message.
    actor, peers: by act, the column for each of these.
    seq: the column that numbers each process's events, if the rows are in another order.
    """

    def __init__(self, log: LogColumns, rows: Bool, kinds: Kinds | None = None) -> None:
        self.log = log
        self.kind, self.kinds = kinds or _find_kinds(log)
        log.take(self.kind)

        self.actor = self._find_actor(rows)
        self.seq = self._restore_order()

        kind_by_row = (self.kinds.get(word or "", INTERNAL) for word in log.cells(self.kind))
        self.acts = [act if act in ACTS else INTERNAL for act in kind_by_row]
        self.rows = {act: [k for k, did in enumerate(self.acts) if did == act] for act in ACTS}

        self.who = self.by_act({act: log.cells(path) for act, path in self.actor.items()})
        self.names = in_natural_order({*filter(None, self.who)})

        self.peers: dict[str, str] = {}
        for act in (SEND, RECEIVE):
            if path := self.find_process(self.rows[act], act):
                self.peers[act] = path
        self.peer = self.by_act({act: self.resolved(path, act) for act, path in self.peers.items()})
        log.used.update(self.peers.values())

    def by_act(self, columns: Mapping[str, Sequence[Any]]) -> list[Any]:
        """Takes each row's value from the column for its act."""
        return [columns[act][k] if act in columns else None for k, act in enumerate(self.acts)]

    def words(self, *acts: str) -> list[str]:
        """Returns the log's words for the given acts."""
        return [word for word, act in self.kinds.items() if act in acts]

    def sources(self, by_act: Mapping[str, str], **options: Any) -> list[Source]:
        """Returns the sources that take each act's value from its column."""
        sources = []
        for path in dict.fromkeys(by_act.values()):
            acts = [act for act in by_act if by_act[act] == path]
            cells = self.log.cells(path)
            others = [
                act for act in ACTS if act not in acts and any(cells[k] for k in self.rows[act])
            ]
            key, some = ("unless", others) if INTERNAL in acts else ("when", acts)
            condition = {key: {self.kind: self.words(*some)}} if others else {}
            sources.append(self.log.source(path, **options | condition))
        return sources

    def _find_actor(self, rows: Bool) -> dict[str, str]:
        """Returns the column of the process by act.

        A log that names only senders and receivers has two.
        """
        log = self.log
        to = log.named("to")
        origin = log.named("from")
        actor = log.actor(rows, "process")[0]
        receives = log.table.column(self.kind or "").among(self.words(RECEIVE))
        if to and origin and receives.any() and log.present(to)[receives].all():
            ends = {_core(name) for path in (to, origin) for name in log.table.column(path).labels}
            named = actor != log.file and is_named(actor, "process")
            if not named and not (
                log.log.any() and ends & set(map(_core, log.table.column(actor).labels))
            ):
                by_end = {SEND: origin, RECEIVE: to, INTERNAL: origin}
                actor = self._column_of_own_end(by_end)
                if not actor:
                    return by_end
        log.needed.add(log.take(actor))
        return dict.fromkeys(ACTS, actor)

    def _column_of_own_end(self, ends: Mapping[str, str]) -> str:
        """Returns a column that has the sender in each send, and the receiver in each receive."""
        log = self.log
        acts = [self.kinds.get(word or "") for word in log.cells(self.kind)]
        own = {k: log.cells(ends[act])[k] for k, act in enumerate(acts) if act in (SEND, RECEIVE)}
        for path in log.free():
            if log.present(path).all() and all(log.cells(path)[k] == own[k] for k in own):
                return path
        return ""

    def _restore_order(self) -> str | None:
        """Sorts the sample by a column that numbers each process's events.

        This is needed if a query has shuffled the rows.
        """
        log = self.log
        who = self.log.cells(self.actor[INTERNAL])
        for path in log.ranked("seq") if self.actor[SEND] == self.actor[RECEIVE] else ():
            if all(re.fullmatch(r"[0-9]{1,9}", cell or "") for cell in log.cells(path)):
                places = [
                    (name or "", int(cell or 0))
                    for name, cell in zip(who, log.cells(path), strict=True)
                ]
                are_distinct = len(set(places)) == len(places)
                if are_distinct and sorted(places) != sorted(places, key=itemgetter(0)):
                    log.sample = log.sample[sorted(range(len(places)), key=places.__getitem__)]
                    log.strings.clear()
                    return log.take(path)
        return None

    def translation(self, names: Collection[str], act: str = RECEIVE) -> dict[str, str]:
        """Maps names to processes if they are spelled differently throughout.

        An example is ``2`` for ``Process 2``.

        Of a channel such as ``P0->P1``, a send means the second end and a receive the first.
        """
        by_core = {_core(name): name for name in self.names}
        if len(by_core) < len(self.names) or not set(self.names).isdisjoint(names):
            return {}
        cores = {name: _core(re.split(r" ?(?:-+>|→) ?", name)[-(act == SEND)]) for name in names}
        return {name: by_core[core] for name, core in cores.items() if core in by_core}

    def resolved(self, path: str, act: str = RECEIVE) -> Strings:
        """Returns a column of names, spelled like the processes."""
        known = self.translation(self.log.table.column(path).labels, act)
        return [known.get(name or "", name) for name in self.log.cells(path)]

    def find_process(
        self, rows: Sequence[int], act: str, known: Collection[str] = ()
    ) -> str | None:
        """Finds the column in which these rows name another process.

        It may be one of the `known` ones.
        """
        log = self.log
        processes = set(self.names)
        named = [*log.ranked("to" if act == SEND else "from"), *log.ranked("peer")]
        named += [path for path in known if path not in named]
        if not rows:
            return None

        for path in dict.fromkeys([*named, *filterfalse(is_logical_clock, log.free())]):
            cells = self.resolved(path, act) if path in named else log.cells(path)
            filled = [k for k in rows if cells[k] is not None]
            peers = [cells[k] for k in filled if cells[k] != self.who[k]]
            if len(processes) != 1:  # With one process, the peers are in other logs.
                peers = [peer for peer in peers if peer in processes]

            is_often_filled = len(filled) * 4 > len(rows)
            if path in named and is_often_filled and len(peers) > SOME * len(filled):
                return path

            if len(processes) > 1 and len(peers) >= MOST * len(rows):
                may_be_chance = len(rows) <= 5 and self.names[0].isdecimal()
                if not may_be_chance:
                    return path
        return None


def _find_kinds(log: LogColumns) -> Kinds:
    column = log.of_words(KINDS, (SEND, RECEIVE)) or log.of_words(KINDS, (RECEIVE,), 0.95)
    kind_words = {word.lower() for word in log.words(column or "") if _kind(word)}
    if kind_words in ({"s"}, {"r"}):
        column = None
    if RECEIVE in map(_kind, log.words(MEANING)):
        column = MEANING
    known = {word: kind for word in log.words(column or MEANING) if (kind := _kind(word))}
    return Kinds(column, known)


def _kind(word: str) -> str | None:
    known = meaning(word, KINDS) or meaning(word.partition(" ")[0], {RECEIVE: RECEIVE})
    return known if known in (SEND, RECEIVE, "crash", "restart") else None


def _core(name: str) -> str:
    """Returns what tells a process from the others: 2 in ``node-02``, and a in ``Process A``."""
    if re.fullmatch(r"\d+\.0", name):  # pandas writes integers this way in a column with gaps.
        name = name.removesuffix(".0")
    numbers = re.findall(r"\d+", name)
    return numbers[0].lstrip("0") if len(numbers) == 1 else re.split(r"[\s_-]", name.lower())[-1]
