"""A site of three-phase commit as a pure state machine.

TR1 to TR4 are the termination rules of the book's 7.5.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

from reference_impls.protocols.commit_site import (
    ABORT,
    COMMIT,
    NO,
    YES,
    Decision,
    Record,
    Site,
    Vote,
    VoteRequest,
)
from reference_impls.protocols.three_phase_commit.messages import (
    DecisionRequest,
    DecisionResponse,
    Elected,
    PreCommit,
    PreCommitAck,
    StateRequest,
    StateResponse,
)
from reference_impls.runtime.effects import Effect, Message, Note
from reference_impls.runtime.network import DELAY_BOUND
from reference_impls.runtime.process import Stable
from reference_impls.workloads.transactions import Request

GAP = 1_000_000
"""The pause between the sends of one broadcast, so that a crash can interrupt it."""
UNCERTAIN = "uncertain"
COMMITTABLE = "committable"
COMMITTED = "committed"
ABORTED = "aborted"
DECIDED = {COMMIT: COMMITTED, ABORT: ABORTED}


@dataclass
class Transaction:
    """What a site knows about a transaction.

    Attributes
    ----------
    up: the participants that this site does not know to have failed, in the order in which they
        become coordinator.
    recovering: whether this site has crashed since it voted.
    phase: what it waits for as the coordinator: votes, acks or states. It is empty if it is not
        coordinating.
    awaited: on the coordinator, the sites that have not responded yet.
    states: on an elected coordinator, the reported states. After a total failure, the states in the
        others' logs.
    unsent: the messages of the current round that have yet to be sent.
    """

    txn: str
    coordinator: str
    participants: tuple[str, ...]
    keys: tuple[str, ...] = ()
    state: str = UNCERTAIN
    client: str = ""
    up: list[str] = field(default_factory=list)
    recovering: bool = False
    phase: str = ""
    awaited: set[str] = field(default_factory=set)
    refused: set[str] = field(default_factory=set)
    states: dict[str, str] = field(default_factory=dict)
    unsent: list[tuple[str, Message]] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.up = list(self.participants)

    @property
    def decided(self) -> bool:
        """Whether this site knows the decision."""
        return self.state in (COMMITTED, ABORTED)

    @property
    def round_ns(self) -> int:
        """The maximum time for a broadcast and its responses, with a margin for fast clocks."""
        return 3 * (2 * DELAY_BOUND + len(self.participants) * GAP) // 2

    @property
    def coordinator_timeout_ns(self) -> int:
        """The maximum time between two messages from a live coordinator to a participant."""
        return 5 * self.round_ns // 2


class ThreePhaseCommitNode(Site):
    """One site. It coordinates some transactions and participates in others."""

    transactions: dict[str, Transaction]

    # Inputs

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """Starts for the first time, or recovers from the log."""
        self._effects = []
        self.log = list(stable.log)
        self.transactions = {}
        self._effects.append(Note({}, "commit.restart" if self.log else "commit.init"))
        self._read_log()
        for t in list(self.transactions.values()):
            if not t.decided:
                self._recover(t)
        return self._effects

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """Handles a message from a site or a client."""
        self._effects = []
        if isinstance(message, Request):
            self._on_request(sender, message)
        else:
            _HANDLERS[type(message)](self, sender, message)
        return self._effects

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Sends the next message of a broadcast, or handles an overdue response."""
        self._effects = []
        what, _, txn = name.partition(" ")
        t = self.transactions[txn]
        if what == "send":
            self._send_next(t)
        elif t.decided:
            pass
        elif t.recovering:
            self._ask(t)
        elif t.phase:
            self._on_round_timeout(t)
        else:
            self._on_coordinator_silent(t)
        return self._effects

    # Rounds: the coordinator sends a message to several sites and waits for their responses

    def _round(self, t: Transaction, phase: str, messages: Sequence[tuple[str, Message]]) -> None:
        """Starts a round.

        It replaces unsent messages, so a site that was not asked yet gets the decision instead.
        """
        t.phase = phase
        t.awaited = {site for site, _ in messages}
        t.unsent = list(messages)
        if phase:
            self._start_timer("wait", t.txn, t.round_ns)
        else:
            self._stop_timer("wait", t.txn)
        self._send_next(t)

    def _send_next(self, t: Transaction) -> None:
        if t.unsent:
            self._send(*t.unsent.pop(0))
        if t.unsent:
            self._start_timer("send", t.txn, GAP)

    def _on_round_timeout(self, t: Transaction) -> None:
        """The coordinator's timeout actions. A site that has not responded has failed."""
        t.up = [site for site in t.up if site not in t.awaited]
        if t.phase == "votes":
            self._decide(
                t, ABORT, f"no vote from {', '.join(s for s in t.participants if s in t.awaited)}"
            )
        else:
            t.awaited = set()
            self._on_round_complete(t)

    def _on_round_complete(self, t: Transaction) -> None:
        """Continues once all operational sites have responded."""
        if t.phase == "votes":
            self._pre_commit(t, self.others(t.participants))
        elif t.phase == "acks":
            self._decide(t, COMMIT)
        else:
            self._terminate(t)

    def _count_response(self, t: Transaction | None, phase: str, sender: str) -> None:
        if t is not None and t.phase == phase and sender in t.awaited:
            t.awaited.discard(sender)
            if not t.awaited:
                self._on_round_complete(t)

    # The first phase is the same as in two-phase commit

    def _on_request(self, client: str, message: Request) -> None:
        """The coordinator sends VOTE-REQ to all participants, and casts its own vote at once."""
        if message.txn in self.transactions:
            return  # a duplicate request
        participants = self.sites(message.keys)
        keys = self.share(message.keys, self.name)
        t = Transaction(message.txn, self.name, participants, keys, client=client)
        self.transactions[t.txn] = t
        conflict = self.locks.conflict(keys)
        if conflict:
            t.state = ABORTED
            self._write(Record(ABORT, t.txn))
            self._note(
                t.txn,
                "commit.begin",
                participants=participants,
                vote=NO,
                decision=ABORT,
                reason=conflict,
            )
            self._answer(client, t.txn, ABORT)
            return

        self.locks.take(keys, t.txn)
        self._write(Record("start", t.txn, self.name, participants, keys))
        self._note(t.txn, "commit.begin", participants=participants, vote=YES, held=keys)
        asked = [
            (site, VoteRequest(t.txn, participants, self.share(message.keys, site)))
            for site in self.others(participants)
        ]
        self._round(t, "votes", asked)
        if not asked:
            self._on_round_complete(t)

    def _on_vote_request(self, sender: str, message: VoteRequest) -> None:
        """Votes yes, or votes no and aborts."""
        t = self.transactions.get(message.txn)
        if t is not None:
            # another site told it or asked it before the coordinator's request arrived
            if t.state == ABORTED:
                self._send(sender, Vote(t.txn, NO))
            return

        t = self.transactions[message.txn] = Transaction(
            message.txn, sender, message.participants, message.keys
        )
        conflict = self.locks.conflict(t.keys)
        if conflict:
            self._adopt(t, ABORT, vote=NO, reason=conflict)
        else:
            self.locks.take(t.keys, t.txn)
            self._write(Record(YES, t.txn, sender, t.participants, t.keys))
            self._note(t.txn, vote=YES, held=t.keys)
            self._await_coordinator(t)
        self._send(sender, Vote(t.txn, NO if conflict else YES))

    def _on_vote(self, sender: str, message: Vote) -> None:
        t = self.transactions.get(message.txn)
        if t is None or t.phase != "votes" or message.vote == YES:
            self._count_response(t, "votes", sender)
        else:
            t.refused.add(sender)
            self._decide(t, ABORT)

    # The second phase: everybody learns that all have voted yes

    def _pre_commit(self, t: Transaction, uncertain: Sequence[str]) -> None:
        """The coordinator sends PRE-COMMIT, and waits for acknowledgements before it commits."""
        if t.state == UNCERTAIN:
            self._become_committable(t, "commit.pre_commit")
        self._round(t, "acks", [(site, PreCommit(t.txn)) for site in uncertain])
        if not uncertain:
            self._on_round_complete(t)

    def _become_committable(self, t: Transaction, name: str = "") -> None:
        t.state = COMMITTABLE
        self._write(Record("pre-commit", t.txn))
        self._note(t.txn, name, committable=True)

    def _on_pre_commit(self, sender: str, message: PreCommit) -> None:
        """Becomes committable.

        A recovering process does not, because others may rely on its state.
        """
        t = self.transactions.get(message.txn)
        if t is None or t.decided or t.recovering:
            return
        if t.state == UNCERTAIN:
            self._become_committable(t)
        self._await_coordinator(t)
        self._send(sender, PreCommitAck(t.txn))

    def _on_pre_commit_ack(self, sender: str, message: PreCommitAck) -> None:
        self._count_response(self.transactions.get(message.txn), "acks", sender)

    # The third phase

    def _decide(self, t: Transaction, decision: str, reason: str = "") -> None:
        """The coordinator decides and tells all that do not know.

        Messages are never lost, so there are no acks.
        """
        self._write(Record(decision, t.txn))
        t.state = DECIDED[decision]
        self._note(t.txn, "commit.decide", decision=decision, reason=reason)
        self.locks.release(t.keys, t.txn)
        recipients = [site for site in self.others(t.participants) if site not in t.refused]
        self._round(t, "", [(site, Decision(t.txn, decision)) for site in recipients])
        self._answer(t.client, t.txn, decision)

    def _on_decision(self, sender: str, message: Decision) -> None:
        t = self.transactions.get(message.txn) or self._get_or_create(message.txn)
        if not t.decided:
            self._adopt(t, message.decision)

    def _adopt(self, t: Transaction, decision: str, **fields: Any) -> None:
        """Decides, and records that as part of the current event."""
        t.state = DECIDED[decision]
        t.phase = ""
        t.unsent = []
        self._write(Record(decision, t.txn))
        self._note(t.txn, decision=decision, **fields)
        self.locks.release(t.keys, t.txn)
        self._stop_timer("wait", t.txn)

    def _get_or_create(self, txn: str, participants: tuple[str, ...] = ()) -> Transaction:
        """Gets a transaction, creating it if this site has not voted on it."""
        return self.transactions.setdefault(txn, Transaction(txn, "", participants))

    def _abort_before_voting(self, txn: str, participants: tuple[str, ...] = ()) -> Transaction:
        """A process that has not voted may abort, as nobody can be committable without its vote."""
        t = self._get_or_create(txn, participants)
        self._adopt(t, ABORT, reason="asked about it before it has voted")
        return t

    # Termination protocol: the operational processes elect a new coordinator, which decides from
    # their states

    def _await_coordinator(self, t: Transaction) -> None:
        self._start_timer("wait", t.txn, t.coordinator_timeout_ns)

    def _on_coordinator_silent(self, t: Transaction) -> None:
        """A participant's timeout action.

        The coordinator has failed, and the next site in the order replaces it.
        """
        t.up = [site for site in t.up if site != t.coordinator]
        t.coordinator = t.up[0]
        self._note(t.txn, "commit.terminate")
        if t.coordinator == self.name:
            self._take_over(t)
        else:
            self._send(t.coordinator, Elected(t.txn, t.participants))
            self._await_coordinator(t)

    def _on_elected(self, sender: str, message: Elected) -> None:
        t = self.transactions.get(message.txn) or self._abort_before_voting(
            message.txn, message.participants
        )
        if t.decided:
            self._send(sender, Decision(t.txn, COMMIT if t.state == COMMITTED else ABORT))
        elif not t.recovering and not t.phase:
            self._take_over(t)

    def _take_over(self, t: Transaction) -> None:
        """The new coordinator asks for states.

        All sites before it have failed, or it would not have been elected.
        """
        t.coordinator = self.name
        t.up = t.up[t.up.index(self.name) :]
        t.states = {self.name: t.state}
        asked = [(site, StateRequest(t.txn)) for site in self.others(t.up)]
        self._round(t, "states", asked)
        if not asked:
            self._on_round_complete(t)

    def _on_state_request(self, sender: str, message: StateRequest) -> None:
        t = self.transactions.get(message.txn) or self._abort_before_voting(message.txn)
        if t.recovering and not t.decided:
            return
        if not t.decided:
            t.coordinator = sender
            t.phase = ""
            before = t.participants[: t.participants.index(sender)]
            t.up = [site for site in t.up if site == self.name or site not in before]
            self._await_coordinator(t)
        self._send(sender, StateResponse(t.txn, t.state))

    def _on_state_response(self, sender: str, message: StateResponse) -> None:
        t = self.transactions.get(message.txn)
        if t is not None and t.phase == "states":
            t.states[sender] = message.state
            self._count_response(t, "states", sender)

    def _terminate(self, t: Transaction) -> None:
        """Applies the termination rules to the states of all operational processes."""
        states = {site: state for site, state in t.states.items() if site in t.up}
        if ABORTED in states.values():  # TR1
            self._decide(t, ABORT, "termination: one has aborted")
        elif COMMITTED in states.values():  # TR2
            self._decide(t, COMMIT, "termination: one has committed")
        elif COMMITTABLE not in states.values():  # TR3
            self._all_uncertain(t)
        else:  # TR4
            self._some_committable(
                t, [site for site in self.others(states) if states[site] == UNCERTAIN]
            )

    def _all_uncertain(self, t: Transaction) -> None:
        """TR3: abort.

        Nobody has committed, since that requires all operational processes to be committable.
        """
        self._decide(t, ABORT, "termination: all are uncertain")

    def _some_committable(self, t: Transaction, uncertain: Sequence[str]) -> None:
        """TR4: sends PRE-COMMIT to the uncertain sites before committing.

        This is needed because this coordinator may fail too.
        """
        self._pre_commit(t, uncertain)

    # Recovery

    def _read_log(self) -> None:
        """Rebuilds each transaction's state from the log."""
        for record in self.log:
            txn = record.txn
            if record.kind in ("start", YES):
                self.transactions[txn] = Transaction(
                    txn, record.coordinator, record.participants, record.keys
                )
            elif record.kind == "pre-commit":
                self.transactions[txn].state = COMMITTABLE
            else:
                self._get_or_create(txn).state = DECIDED[record.kind]

    def _recover(self, t: Transaction) -> None:
        """Asks the others, including the former coordinator.

        They may have decided without this site.
        """
        t.recovering = True
        self.locks.take(t.keys, t.txn)
        self._note(t.txn, "commit.terminate")
        self._ask(t)

    def _ask(self, t: Transaction) -> None:
        for site in self.others(t.participants):
            self._send(site, DecisionRequest(t.txn))
        self._start_timer("wait", t.txn, t.coordinator_timeout_ns)
        self._after_total_failure(t)

    def _on_decision_request(self, sender: str, message: DecisionRequest) -> None:
        t = self.transactions.get(message.txn) or self._abort_before_voting(message.txn)
        self._send(sender, DecisionResponse(t.txn, t.state, t.recovering))

    def _on_decision_response(self, sender: str, message: DecisionResponse) -> None:
        t = self.transactions.get(message.txn)
        if t is None or t.decided:
            return
        if message.state in (COMMITTED, ABORTED):
            self._adopt(t, COMMIT if message.state == COMMITTED else ABORT)
        elif message.recovering:
            t.states[sender] = message.state
            self._after_total_failure(t)

    def _after_total_failure(self, t: Transaction) -> None:
        """Decides once all participants have crashed and recovered, including the last to fail.

        Their states can now change only to a decision, so all sites that decide here decide the
        same.
        """
        if set(self.others(t.participants)) <= set(t.states):
            committable = COMMITTABLE in (t.state, *t.states.values())
            self._decide(t, COMMIT if committable else ABORT, "all have failed and are back")


_HANDLERS: dict[type, Any] = {
    VoteRequest: ThreePhaseCommitNode._on_vote_request,
    Vote: ThreePhaseCommitNode._on_vote,
    PreCommit: ThreePhaseCommitNode._on_pre_commit,
    PreCommitAck: ThreePhaseCommitNode._on_pre_commit_ack,
    Decision: ThreePhaseCommitNode._on_decision,
    Elected: ThreePhaseCommitNode._on_elected,
    StateRequest: ThreePhaseCommitNode._on_state_request,
    StateResponse: ThreePhaseCommitNode._on_state_response,
    DecisionRequest: ThreePhaseCommitNode._on_decision_request,
    DecisionResponse: ThreePhaseCommitNode._on_decision_response,
}
