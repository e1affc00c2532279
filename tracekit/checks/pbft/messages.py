"""PBFT's signed messages in a recording, the number of replicas, and which are Byzantine."""

from collections.abc import Mapping, Sequence
from dataclasses import KW_ONLY, replace
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import (
    Bool,
    Int64,
    combine_codes,
    concat,
    isin,
    ordinals,
    unique,
)
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import count
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers
from tracekit.checks.rules.facts import NOT_KNOWN, Facts, expand_ranges
from tracekit.checks.rules.fields import missing_fields
from tracekit.checks.rules.picture_table import PictureTable
from tracekit.checks.rules.timeline import Timeline
from tracekit.execution import Execution
from tracekit.trace.columns import Column, ListColumn
from tracekit.trace.schema import Kind

LISTS = {"prepared": ("sequences", "digests", "views"), "new": ("sequences", "digests")}
"""The lists that view changes and new views carry."""
FIELDS = (
    *("view", "sequence", "digest", "client", "state", "signers", "stable"),
    *(f"{what}_{name}" for what, names in LISTS.items() for name in names),
)
MAX_PICTURED = 500
"""The most messages of one phase that a picture shows."""
OF_VIEWS = ("pbft.view_change", "pbft.new_view", "pbft.enter_view")
VOTES = ("pbft.pre_prepare", "pbft.prepare", "pbft.commit")
INSTALLS = ("pbft.install_state", "smr.install")
MATCH = ("view", "sequence", "digest")


@immutable
class Messages(Facts):
    """Signed messages, once at the send and once at each receive.

    Attributes
    ----------
    process: who holds the message.
    signer: who signed it.
    view, sequence, digest: what it is about; 0 for a field that this sort of message does not have.
    """

    process: Int64
    signer: Int64
    view: Int64
    sequence: Int64
    digest: Int64


@immutable
class Entries(Facts):
    """The entries that new views list.

    Each has a request, its sequence number, and the view in which it was prepared or 0.
    """

    view: Int64
    sequence: Int64
    digest: Int64


@immutable
class Contradictions(Facts):
    """Pairs of messages that one replica signed for different requests.

    Both have the same phase, view and sequence number.

    `first_at` and `before` are the position and digest of the first message; `at` and `digest` are
    those of the second.
    """

    _: KW_ONLY
    first_at: Int64
    signer: Int64
    view: Int64
    sequence: Int64
    before: Int64
    digest: Int64


class Pbft(Timeline):
    """The messages that the events of a run show."""

    names_from = ("peer", "pbft.client", "pbft.signers")

    def __init__(self, execution: Execution) -> None:
        super().__init__(execution)
        self._codes: dict[str, int] = {}
        self.view = self.numbers("pbft.view")
        self.sequence = self.numbers("pbft.sequence")
        self.digest = self.values("pbft.digest", self._code)
        self.state = self.values("pbft.state", self._code)

    def _code(self, text: str) -> int:
        return self._codes.setdefault(text, len(self._codes))

    def unreadable(self, *needs: str) -> tuple[Statement, ...]:
        """Reports fields of the wrong type."""
        columns = (f"pbft.{name}" for name in FIELDS)
        return missing_fields(
            self.execution, *(column for column in columns if self.present(column).any())
        )

    def incomplete(self, *names: str) -> tuple[Statement, ...]:
        """A reason if messages with these names lack a field, so that no rule can look at them."""
        named = (np.flatnonzero(self.named(name)) for name in names)
        at = np.concatenate(
            [at[~self._has_fields(name, at)] for name, at in zip(names, named, strict=True)]
        )
        if not len(at):
            return ()
        sentence = f"{count(len(at), 'message')} could not be checked, such as {self.event(at[0])}"
        return (
            Statement(
                Why.FIELD_MISSING,
                f"{sentence}, which lacks its sender, view, sequence number or digest",
            ),
        )

    # Messages

    @cached_property
    def signer(self) -> Int64:
        """By position, who signed the message."""
        return np.where(self.kind(Kind.RECEIVE), self.peer, self.process)

    @cached_property
    def client(self) -> Int64:
        """By position, the client that signed the request."""
        return self.texts("pbft.client", lambda name: self.codes.get(name, NOT_KNOWN))

    def messages(self, name: str) -> Messages:
        """The messages with this name that have all their fields, in program order."""
        at = np.flatnonzero(self.named(name))
        at = at[self._has_fields(name, at)]
        nothing = np.zeros(len(at), np.int64)
        view = nothing if name == "pbft.checkpoint" else self.view[at]
        if name in OF_VIEWS:
            return Messages(at, self.process[at], self.signer[at], view, nothing, nothing)
        digest = self.state if name == "pbft.checkpoint" else self.digest
        return Messages(at, self.process[at], self.signer[at], view, self.sequence[at], digest[at])

    def lines(self, name: str) -> Messages:
        """All events with this name, in program order, with -1 for the fields that they lack.

        A message about a view has that view as its sequence number.
        """
        at = np.flatnonzero(self.named(name))
        view = self.view[at]
        if name in OF_VIEWS:
            return Messages(at, self.process[at], self.signer[at], view, view, view)
        return Messages(
            at, self.process[at], self.signer[at], view, self.sequence[at], self.digest[at]
        )

    def by_turn(self, messages: Messages) -> Messages:
        """The messages, numbered from 1 in each channel in place of their sequence numbers."""
        return replace(messages, sequence=self._turn[messages.at])

    @cached_property
    def _turn(self) -> Int64:
        is_receipt = self.kind(Kind.RECEIVE).astype(np.int64)
        channel = combine_codes(self.process, self.texts("name"), self.texts("peer"), is_receipt)
        return ordinals(channel) + 1

    def receipts(self, *names: str) -> Bool:
        """Which events receive a message with one of these names."""
        return self.named(*names) & self.kind(Kind.RECEIVE)

    @cached_property
    def changes_views(self) -> bool:
        """Whether the run shows that it may have more than one view."""
        return bool(self.named(*OF_VIEWS).any()) or len(self.all_views) > 1

    @cached_property
    def all_views(self) -> Int64:
        """The views of the whole run, in order, even if this is only a part of it."""
        views = unique(concat(self.view, self.of_run.view))
        return views[views >= 0]

    def _has_fields(self, name: str, at: Int64) -> Bool:
        """Which of these events have all the fields that such a message needs."""
        if name in OF_VIEWS:
            needs = [self.signer, self.view]
        elif name == "pbft.checkpoint":
            needs = [self.signer, self.sequence, self.state]
        elif name == "pbft.request":
            needs = [self.signer, self.digest]
        else:
            needs = [self.signer, self.view, self.sequence, self.digest]
        whole: Bool = np.logical_and.reduce([column[at] >= 0 for column in needs])
        return whole

    @cached_property
    def prepares(self) -> Messages:
        """The prepare messages."""
        return self.messages("pbft.prepare")

    @cached_property
    def commits(self) -> Messages:
        """The commit messages."""
        return self.messages("pbft.commit")

    @cached_property
    def proposals(self) -> Messages:
        """The pre-prepares, including those inside new views."""
        views = self.messages("pbft.new_view")
        entries, _ = self.listed_in(views.at, "new")
        row = np.searchsorted(views.at, entries.at)
        carried = Messages(
            entries.at,
            views.process[row],
            views.signer[row],
            views.view[row],
            entries.sequence,
            entries.digest,
        )
        return (self.messages("pbft.pre_prepare") + carried).by("at")

    @cached_property
    def contradictions(self) -> Contradictions:
        """At most one per signer, phase, view and sequence number.

        A signature counts wherever it turns up.
        """
        by_phase = [
            self._contradictions(sent) for sent in (self.proposals, self.prepares, self.commits)
        ]
        return by_phase[0] + by_phase[1] + by_phase[2]

    def _contradictions(self, messages: Messages) -> Contradictions:
        groups = messages.per("signer", "view", "sequence")
        groups = self.in_file_order(groups.where(groups.differ("digest")).facts).per(
            "signer", "view", "sequence"
        )
        signed = groups.facts
        first = groups.bounds[:-1][groups.of]
        other = np.flatnonzero(signed.digest != signed.digest[first])
        other = other[np.unique(groups.of[other], return_index=True)[1]]
        pair = signed[other]
        before = signed[first[other]]
        return Contradictions(
            at=pair.at,
            first_at=before.at,
            signer=pair.signer,
            view=pair.view,
            sequence=pair.sequence,
            before=before.digest,
            digest=pair.digest,
        )

    @cached_property
    def executed(self) -> Messages:
        """Requests that honest replicas execute."""
        executions = self.messages("pbft.execute")
        return executions[self.honest[executions.process]]

    def listed_in(self, at: Int64, what: str) -> tuple[Entries, Bool]:
        """The `prepared` or `new` entries of view changes and new views.

        It also returns which of these events record them.
        """
        names = [f"pbft.{what}_{name}" for name in LISTS[what]]
        lists = [column for name in names if (column := self.trace.lists(name)) is not None]
        nothing = np.empty(0, np.int64)
        rows = self.rows[at]
        if len(lists) < len(names) or missing_fields(self.execution, *names):
            return Entries(nothing, nothing, nothing, nothing), np.full(len(at), False)
        lengths = np.stack([column.bounds[rows + 1] - column.bounds[rows] for column in lists])
        has_all_lists = np.logical_and.reduce([column.filled[rows] for column in lists])
        same_length = (lengths == lengths[0]).all(axis=0)
        recorded = has_all_lists & same_length
        which, within = expand_ranges(np.zeros_like(at), np.where(recorded, lengths[0], 0))
        sequence, digest, *view = (
            self._items(column)[column.bounds[rows[which]] + within] for column in lists
        )
        return Entries(
            at[which], view[0] if view else np.zeros_like(which), sequence, digest
        ), recorded

    def _items(self, column: ListColumn) -> Int64:
        """The items of all lists, as numbers or as codes of strings."""
        items = column.items
        assert isinstance(items, Column), "a list of numbers or texts"
        texts = [] if items.texts is None else items.texts.to_pylist()
        codes = np.array([*map(self._code, texts), NOT_KNOWN], np.int64)
        members: Int64 = items.array.astype(np.int64) if items.texts is None else codes[items.array]
        return members

    # Replicas

    @cached_property
    def n(self) -> int:
        """The number of replicas: as declared, or else the number that vote (a lower bound)."""
        if self.trace.run.n or not self.logging.omits_events:
            return self.trace.run.n or int(self.in_run(Pbft._voters).sum())
        return max(self._count_described_replicas(), self.of_run._count_described_replicas())

    def _count_described_replicas(self) -> int:
        # A replica may have one name as a process and another as a sender.
        loggers = unique(self.process[self.named(*VOTES, "pbft.view_change")])
        senders = self.signer[self.receipts(*VOTES, "pbft.view_change") & (self.signer >= 0)]
        if len(loggers) == 1:
            senders = concat(senders, loggers)
        return max(len(loggers), len(unique(senders)))

    def _voters(self) -> Bool:
        return isin(np.arange(len(self.names)), self.signer[self.named(*VOTES)])

    @cached_property
    def f(self) -> int:
        """How many replicas may be Byzantine: as declared, or else as many as n can tolerate."""
        return max(self.n - 1, 0) // 3 if self.trace.run.f is None else self.trace.run.f

    @property
    def quorum(self) -> int:
        """The smallest size at which any two sets of replicas share at least f + 1."""
        return (self.n + self.f) // 2 + 1

    @property
    def rests_on(self) -> tuple[Statement, ...]:
        """The assumptions about n and f."""
        if not self.n:  # Nothing shows their number, so nothing is assumed about it.
            return ()
        assumed = []
        if self.trace.run.n is None:
            assumed.append(
                Statement(
                    Assumed.MEMBERS,
                    f"replicas: the {self.n} that send pre-prepares, prepares or commits (assumed)",
                )
            )
        if self.trace.run.f is None:
            plain = f"{self.f} of {self.n} replicas may be Byzantine (assumed)"
            assumed.append(Statement(Assumed.FAULTS, f"f: {plain}", plain=plain))
        return tuple(assumed)

    def enough(self, count: Int64, others: int = 0) -> Answers:
        """Whether `count` replicas plus `others` make a quorum.

        If f is not declared, a smaller one may do.
        """
        least = self.n // 2 + 1 if self.trace.run.f is None else self.quorum
        replicas = count + others
        answers = np.where(replicas >= least, MAYBE, NO)
        return np.where(replicas >= self.quorum, YES, answers)

    def quorum_proof(self, at: Int64) -> Answers:
        """Whether a quorum signed each event's claim; MAYBE if the event lists no signers."""
        who, position = self.listed("pbft.signers")
        positions = np.unique(np.stack([position, who]), axis=1)[0]
        signers = np.searchsorted(positions, at, "right") - np.searchsorted(positions, at, "left")
        return np.where(self.present("pbft.signers")[at], self.enough(signers), MAYBE)

    def signers(self, at: int | np.integer[Any]) -> list[str]:
        """The distinct signers that an event lists."""
        who, position = self.listed("pbft.signers")
        return [self.names[code] for code in unique(who[position == at])]

    # Which processes would have recorded a message

    def records_receipts_of(self, name: str) -> Bool:
        """Shape (names,): the processes that record every receipt of messages with this name.

        Each records its start and at least one such receipt.
        """
        named = self.named(name)
        at = np.flatnonzero(named)
        lacking = self.process[at[~self._has_fields(name, at)]]
        records_receipts = self.records_in_run(lambda run: run.receipts(name))
        known: Bool = self.starts & records_receipts
        return known & ~isin(np.arange(len(self.names)), lacking)

    @cached_property
    def starts(self) -> Bool:
        """Shape (names,): the processes that record their start.

        If none does, those whose start is declared.
        """
        shown = self.starts_with("pbft.init")
        return self.or_declared(shown) if shown.any() else self.among(self.gaps.declared_starts)

    # Descriptions

    def picture(
        self, positions: Sequence[int], facts: Mapping[str, Any]
    ) -> Mapping[str, Any] | None:
        """What each replica signed and executed for a sequence number, phase by phase."""
        table = PictureTable(self, positions)
        number = int(facts.get("sequence", self.sequence[positions[-1]]))
        about = {
            "pre-prepare": self.proposals,
            "prepare": self.prepares,
            "commit": self.commits,
            "executes": self.messages("pbft.execute"),
            "checkpoint": self.messages("pbft.checkpoint"),
        }
        if self.logging.is_free_form:
            about["pre-prepare"] += self.lines("pbft.pre_prepare")
            about["prepare"] = self.lines("pbft.prepare")
            about["commit"] = self.lines("pbft.commit")
            about["executes"] = self.lines("pbft.execute")
            about = {phase: lines[lines.signer >= 0] for phase, lines in about.items()}
        about = {phase: messages[messages.sequence == number] for phase, messages in about.items()}
        views = unique(
            np.concatenate(
                [messages.view for phase, messages in about.items() if phase != "checkpoint"]
            )
        )
        for phase, messages in about.items():
            first = messages.first("signer", "view", "digest").by("signer").at[:MAX_PICTURED]
            for one in (*first, *np.intersect1d(messages.at, positions)) if number >= 0 else ():
                signer = self.names[self.signer[one]]
                name = f"{signer}, Byzantine" if signer in self.byzantine else signer
                code = messages.digest[messages.at == one][0]
                if (views >= 0).sum() > 1 and self.view[one] >= 0 and phase != "checkpoint":
                    when = f" (view {self.view[one]})"
                else:
                    when = ""
                table.add(one, name, phase, self.text_of(code) + when, value=code)

        note = (
            "The primary proposes a request (pre-prepare). Replicas vote on it twice (prepare, "
            "commit), then run it."
        )
        return table.picture(
            f"What each replica signed and did for sequence number {number}", about, note
        )

    def request(self, message: Messages) -> str:
        """Describes a request: ``write k1 4 (view 0, sequence number 5)``."""
        numbers = {"view": self.view[message.at[0]], "sequence number": message.sequence[0]}
        known = ", ".join(f"{name} {number}" for name, number in numbers.items() if number >= 0)
        request = self.text_of(message.digest[0])
        return f"{request} ({known})" if known else request

    @property
    def how_to_number(self) -> str:
        """Advice for executions without a sequence number. It counts as the other lines do."""
        numbers = self.sequence[self.named(*VOTES) & (self.sequence >= 0)]
        offset = f"{numbers.min() - 1:+}" if len(numbers) and numbers.min() != 1 else ""
        return (
            "if each replica logs one execution for every sequence number, "
            f"add sequence={{#}}{offset} after that verb"
        )

    def place(self, at: int | np.integer[Any]) -> str:
        """The line of an event, or else its name."""
        return self.trace.place(int(self.rows[at]))

    def text_of(self, digest: int) -> str:
        """The digest that a code stands for, shortened if it is long."""
        if digest < 0:
            return "a request"
        text = list(self._codes)[int(digest)]
        return text if len(text) <= 60 else f"{text[:60]}..."
