"""What a recording says of PBFT: signed messages at both ends, how many replicas there are, and which are Byzantine."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, unique
from tracekit.base.immutable import immutable
from tracekit.execution import Execution
from tracekit.rules.answers import MAYBE, NO, YES, Answers
from tracekit.rules.facts import NOT_KNOWN, Facts, expand_ranges
from tracekit.rules.fields import missing_fields
from tracekit.rules.table import Table
from tracekit.rules.timeline import Timeline
from tracekit.trace.columns import Column, ListColumn
from tracekit.trace.schema import Kind

LISTS = {"prepared": ("sequences", "digests", "views"), "new": ("sequences", "digests")}
"""What new views list."""
FIELDS = (
    *("view", "sequence", "digest", "client", "state", "signers", "stable"),
    *(f"{what}_{name}" for what, names in LISTS.items() for name in names),
)
MESSAGES = 500
"""Messages of a phase that a picture takes into account."""
OF_VIEWS = ("pbft.view_change", "pbft.new_view", "pbft.enter_view")
VOTES = ("pbft.pre_prepare", "pbft.prepare", "pbft.commit")


@immutable
class Messages(Facts):
    """Signed messages, once where they are sent and once where they are received.

    Attributes
    ----------
    process: who has it; signer: who signed it.
    view, sequence, digest: what it is about; 0 where that is nothing of the sort.
    """

    process: Int64
    signer: Int64
    view: Int64
    sequence: Int64
    digest: Int64


@immutable
class Entries(Facts):
    """What new views list: a request for a sequence number, and the view in which it was prepared (else 0)."""

    view: Int64
    sequence: Int64
    digest: Int64


@immutable
class Contradictions(Facts):
    """Two messages of one phase that a replica signed for the same view and sequence number, about different requests.

    first_at, before: where the first of them is, and its digest; at, digest: those of the other one.
    """

    first_at: Int64
    signer: Int64
    view: Int64
    sequence: Int64
    before: Int64
    digest: Int64


class Pbft(Timeline):
    """The messages that events tell of."""

    names_from = ("peer", "pbft.client", "pbft.signers")

    def __init__(self, execution: Execution) -> None:
        super().__init__(execution)
        self._codes: dict[str, int] = {}
        self.view, self.sequence = self.numbers("pbft.view"), self.numbers("pbft.sequence")
        self.digest, self.state = self.values("pbft.digest", self._code), self.values("pbft.state", self._code)

    def _code(self, text: str) -> int:
        return self._codes.setdefault(text, len(self._codes))

    def unreadable(self, *needs: str) -> tuple[str, ...]:
        """Fields of another type."""
        columns = (f"pbft.{name}" for name in FIELDS)
        return missing_fields(self.execution, *(column for column in columns if self.present(column).any()))

    # Messages

    @cached_property
    def signer(self) -> Int64:
        """By place: who signed the message."""
        return np.where(self.kind(Kind.RECEIVE), self.peer, self.process)

    @cached_property
    def client(self) -> Int64:
        """By place: the client that signed the request."""
        return self.texts("pbft.client", lambda name: self.codes.get(name, NOT_KNOWN))

    def messages(self, name: str) -> Messages:
        """Those of a name, in program order, that say what they are about."""
        at = np.flatnonzero(self.named(name))
        at = at[self._is_whole(name, at)]
        nothing = np.zeros(len(at), np.int64)
        view = nothing if name == "pbft.checkpoint" else self.view[at]
        if name in OF_VIEWS:
            return Messages(at, self.process[at], self.signer[at], view, nothing, nothing)
        digest = self.state if name == "pbft.checkpoint" else self.digest
        return Messages(at, self.process[at], self.signer[at], view, self.sequence[at], digest[at])

    def _is_whole(self, name: str, at: Int64) -> Bool:
        """Which events of a name lack nothing."""
        needs = {
            "pbft.checkpoint": (self.signer, self.sequence, self.state),
            "pbft.request": (self.signer, self.digest),
            **dict.fromkeys(OF_VIEWS, (self.signer, self.view)),
        }.get(name, (self.signer, self.view, self.sequence, self.digest))
        whole: Bool = np.logical_and.reduce([column[at] >= 0 for column in needs])
        return whole

    @cached_property
    def prepares(self) -> Messages:
        """Prepares."""
        return self.messages("pbft.prepare")

    @cached_property
    def commits(self) -> Messages:
        """Commits."""
        return self.messages("pbft.commit")

    @cached_property
    def proposals(self) -> Messages:
        """Pre-prepares, and those that a new view contains."""
        views = self.messages("pbft.new_view")
        entries, _ = self.listed_in(views.at, "new")
        row = np.searchsorted(views.at, entries.at)
        carried = Messages(
            entries.at, views.process[row], views.signer[row], views.view[row], entries.sequence, entries.digest
        )
        return (self.messages("pbft.pre_prepare") + carried).by("at")

    @cached_property
    def contradictions(self) -> Contradictions:
        """One for each signer, phase, view and sequence number; signatures tell who it was, wherever they turn up."""
        found = [self._contradictions(sent) for sent in (self.proposals, self.prepares, self.commits)]
        return found[0] + found[1] + found[2]

    def _contradictions(self, messages: Messages) -> Contradictions:
        groups = messages.per("signer", "view", "sequence")
        groups = self.in_file_order(groups.where(groups.differ("digest")).facts).per("signer", "view", "sequence")
        signed, first = groups.facts, groups.bounds[:-1][groups.of]
        other = np.flatnonzero(signed.digest != signed.digest[first])
        other = other[np.unique(groups.of[other], return_index=True)[1]]
        pair, before = signed[other], signed[first[other]]
        return Contradictions(
            pair.at, before.at, pair.signer, pair.view, pair.sequence, before.digest, pair.digest
        )  # fmt: skip

    @cached_property
    def executed(self) -> Messages:
        """Requests that honest replicas execute."""
        found = self.messages("pbft.execute")
        return found[self.honest[found.process]]

    def listed_in(self, at: Int64, what: str) -> tuple[Entries, Bool]:
        """What view changes and new views list, `prepared` or `new`; and which of them record it."""
        names = [f"pbft.{what}_{name}" for name in LISTS[what]]
        lists = [column for name in names if (column := self.trace.lists(name)) is not None]
        nothing, rows = np.empty(0, np.int64), self.rows[at]
        if len(lists) < len(names) or missing_fields(self.execution, *names):
            return Entries(nothing, nothing, nothing, nothing), np.full(len(at), False)
        lengths = np.stack([column.offsets[rows + 1] - column.offsets[rows] for column in lists])
        recorded = np.logical_and.reduce([column.present[rows] for column in lists]) & (lengths == lengths[0]).all(
            axis=0
        )
        which, within = expand_ranges(np.zeros_like(at), np.where(recorded, lengths[0], 0))
        sequence, digest, *view = (self._items(column)[column.offsets[rows[which]] + within] for column in lists)
        return Entries(at[which], view[0] if view else np.zeros_like(which), sequence, digest), recorded

    def _items(self, column: ListColumn) -> Int64:
        """The members of all lists: numbers, or the codes of texts."""
        items = column.items
        assert isinstance(items, Column), "a list of numbers or texts"
        texts = [] if items.texts is None else items.texts.to_pylist()
        codes = np.array([*map(self._code, texts), NOT_KNOWN], np.int64)
        members: Int64 = items.values.astype(np.int64) if items.texts is None else codes[items.values]
        return members

    # Replicas

    @cached_property
    def n(self) -> int:
        """How many replicas there are: as declared, else at least those that vote."""
        return self.trace.run.n or len(unique(self.signer[self.named(*VOTES) & (self.signer >= 0)]))

    @cached_property
    def f(self) -> int:
        """How many of them may be Byzantine: as declared, else as many as n replicas can bear."""
        return (self.n - 1) // 3 if self.trace.run.f is None else self.trace.run.f

    @property
    def quorum(self) -> int:
        """The least number of which two always have f + 1 replicas in common."""
        return (self.n + self.f) // 2 + 1

    @property
    def rests_on(self) -> tuple[str, ...]:
        """What a verdict supposes."""
        run = self.trace.run
        told = [f"replicas: the {self.n} that send pre-prepares, prepares or commits (assumed)"] * (run.n is None)
        return (*told, *[f"f: {self.f} of {self.n} replicas may be Byzantine (assumed)"] * (run.f is None))

    def enough(self, count: Int64, others: int = 0) -> Answers:
        """Whether so many replicas are a quorum together with some others. Where f is not declared, it may be less."""
        least = self.n // 2 + 1 if self.trace.run.f is None else self.quorum
        return np.where(count + others >= self.quorum, YES, np.where(count + others >= least, MAYBE, NO))

    def proven(self, at: Int64) -> Answers:
        """Whether a quorum has signed what events say; MAYBE where they do not list who has."""
        who, place = self.listed("pbft.signers")
        places = np.unique(np.stack([place, who]), axis=1)[0]
        signers = np.searchsorted(places, at, "right") - np.searchsorted(places, at, "left")
        return np.where(self.present("pbft.signers")[at], self.enough(signers), MAYBE)

    def signers(self, at: int | np.integer[Any]) -> list[str]:
        """Who has signed what an event says, each once."""
        who, place = self.listed("pbft.signers")
        return [self.names[code] for code in unique(who[place == at])]

    # Who would have recorded a message

    def hears(self, name: str) -> Bool:
        """Shape (names,): of which all messages of a name are recorded that they ever received.

        They record their start, and others of that name.
        """
        named = self.named(name)
        at = np.flatnonzero(named)
        lacking = self.process[at[~self._is_whole(name, at)]]
        known: Bool = self.starts & self.assumed_whole.records(named & self.kind(Kind.RECEIVE))
        return known & ~isin(np.arange(len(self.names)), lacking)

    @cached_property
    def starts(self) -> Bool:
        """Shape (names,): whose start is recorded; or declared to be, where no process records one."""
        shown = self.starts_with("pbft.init")
        return shown if shown.any() else self.among(self.gaps.declared_starts)

    # In words

    def picture(self, places: Sequence[int], facts: Mapping[str, Any]) -> Mapping[str, Any] | None:
        """What each replica signed and executed for a sequence number, phase by phase."""
        table, number = Table(self, places), int(facts.get("sequence", self.sequence[places[-1]]))
        about = {
            "pre-prepare": self.proposals, "prepare": self.prepares, "commit": self.commits,
            "executes": self.messages("pbft.execute"), "checkpoint": self.messages("pbft.checkpoint"),
        }  # fmt: skip
        about = {phase: said[said.sequence == number] for phase, said in about.items()}
        views = unique(np.concatenate([said.view for phase, said in about.items() if phase != "checkpoint"]))
        for phase, said in about.items():
            first = said.first("signer", "view", "digest").by("signer").at[:MESSAGES]
            for one in (*first, *np.intersect1d(said.at, places)) if number >= 0 else ():
                signer = self.names[self.signer[one]]
                name = f"{signer}, Byzantine" if signer in self.byzantine else signer
                code = said.digest[said.at == one][0]
                when = f" (view {self.view[one]})" if len(views) > 1 and phase != "checkpoint" else ""
                table.add(one, name, phase, self.text_of(code) + when)
        return table.picture(f"Sequence number {number}: what each replica signed and did, sooner or later", about)

    def request(self, message: Messages) -> str:
        """``write k1 4 (view 0, sequence number 5)``."""
        return f"{self.text_of(message.digest[0])} (view {message.view[0]}, sequence number {message.sequence[0]})"

    def text_of(self, digest: int) -> str:
        """A digest by its code; a long one shortened."""
        text = list(self._codes)[int(digest)]
        return text if len(text) <= 60 else f"{text[:60]}..."
