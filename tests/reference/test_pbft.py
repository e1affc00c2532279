"""PBFT: sentences of the paper asked of one replica, and whole runs judged by the brute-force
definitions.
"""

from collections.abc import Iterator, Sequence
from random import Random
from typing import Any

import pytest

from reference_impls.protocols.multi_paxos.machine import NO_OP
from reference_impls.protocols.pbft.client import PbftClient
from reference_impls.protocols.pbft.messages import (
    Checkpoint,
    Commit,
    NewView,
    Prepare,
    Prepared,
    PrePrepare,
    Proposal,
    Reply,
    Request,
    Stable,
    State,
    Status,
    ViewChange,
)
from reference_impls.protocols.pbft.mutants import BUGS, AnnounceEarly
from reference_impls.protocols.pbft.node import PbftNode
from reference_impls.protocols.pbft.protocol import signed
from reference_impls.protocols.pbft.replica import CHECKPOINT, WINDOW
from reference_impls.protocols.pbft.strategies import STRATEGIES
from reference_impls.runtime import effects, process
from reference_impls.runtime.effects import Effect, Note, Operation, Persist, Send
from reference_impls.workloads.kv import REGISTERS, Quota
from reference_impls.workloads.kv_store import Command
from tests.oracle import pbft as oracle
from tests.oracle import smr
from tests.reference.blame import assert_blamed
from tests.reference.oracle import rows_of
from tracekit.analysis.whole import analyze
from tracekit.protocols import Simulation, protocols
from tracekit.results import Verdict

PROTOCOL = protocols()["pbft"]
MEMBERS = ("n1", "n2", "n3", "n4")


def write(number: int, client: str = "c1") -> Request:
    return signed(Command(client, number, "write", "k", str(number)))


def proposal(sequence: int, request: Request | None = None, view: int = 0) -> Proposal:
    return Proposal(view, sequence, (request or write(sequence)).command.digest)


def replica(name: str = "n2", stable: process.Stable | None = None) -> PbftNode:
    node = PbftNode(name, MEMBERS, Random(0))
    node.on_start(stable or process.Stable())
    return node


def hear(node: PbftNode, *messages: tuple[str, Any]) -> list[Effect]:
    """The effects of all of these messages."""
    return [
        effect for sender, message in messages for effect in node.on_message(0, sender, message)
    ]


def sent(done: Sequence[Effect], kind: type) -> list[Any]:
    found = [
        e.message
        for e in done
        if isinstance(e, (Send, effects.Reply)) and isinstance(e.message, kind)
    ]
    return [message for i, message in enumerate(found) if message not in found[:i]]


def restarts_after_each(done: Sequence[Effect], name: str) -> Iterator[PbftNode]:
    """Yields the replica as it would restart after each of its writes."""
    stable = process.Stable()
    for effect in done:
        if isinstance(effect, Persist):
            stable.write(*effect)
            yield replica(name, stable)


def executed(done: Sequence[Effect]) -> list[str]:
    return [
        str(e.fields["pbft.digest"])
        for e in done
        if isinstance(e, Note) and e.name == "pbft.execute"
    ]


def ordered(
    node: PbftNode, sequence: int, request: Request | None = None, view: int = 0
) -> list[Effect]:
    """A request through all three phases, at a backup."""
    request = request or write(sequence)
    said = proposal(sequence, request, view)
    others = [name for name in MEMBERS if name != node.name]
    primary = MEMBERS[view % 4]
    return hear(
        node,
        (primary, PrePrepare(said, request)),
        *((other, Prepare(said)) for other in others if other != primary),
        *((other, Commit(said)) for other in others),
    )


def test_4_2_a_backup_prepares_what_the_primary_proposes_and_nothing_else() -> None:
    request = write(1)
    said = proposal(1)
    assert sent(hear(replica(), ("n1", PrePrepare(said, request))), Prepare) == [Prepare(said)]
    refused = [
        ("n3", PrePrepare(said, request)),  # not the primary
        ("n1", PrePrepare(said._replace(view=1), request)),  # not this view
        ("n1", PrePrepare(said, write(2))),  # d is not the digest for m
        ("n1", PrePrepare(said, Request(request.command, "n1"))),  # not signed by the client
        # not between the water marks
        ("n1", PrePrepare(said._replace(sequence=WINDOW + 1), request)),
    ]
    for message in refused:
        assert sent(hear(replica(), message), Prepare) == []


def test_4_2_one_pre_prepare_for_a_view_and_a_sequence_number() -> None:
    node = replica()
    hear(node, ("n1", PrePrepare(proposal(1), write(1))))
    assert sent(hear(node, ("n1", PrePrepare(proposal(1, write(2)), write(2)))), Prepare) == []


def test_4_2_prepared_takes_prepares_from_different_backups() -> None:
    node = replica()
    said = proposal(1)
    early = hear(
        node, ("n1", PrePrepare(said, write(1))), ("n1", Prepare(said)), ("n2", Prepare(said))
    )
    assert sent(early, Commit) == [], (
        "the primary's does not count, nor does one's own a second time"
    )
    assert sent(hear(node, ("n3", Prepare(said))), Commit) == [Commit(said)]


def test_4_2_executes_in_order_with_commits_of_a_quorum() -> None:
    node = replica()
    assert executed(ordered(node, 2)) == []
    done = ordered(node, 1)
    assert executed(done) == [write(1).command.digest, write(2).command.digest]
    assert [reply.number for reply in sent(done, Reply)] == [1, 2]


def test_4_1_a_request_executed_before_is_answered_again_and_not_executed() -> None:
    node = replica()
    ordered(node, 1)
    (answer,) = sent(hear(node, ("c1", write(1))), Reply)
    assert (answer.number, answer.status) == (1, "ok")
    assert sent(hear(node, ("c1", write(2))), Request) == [write(2)], (
        "a backup relays it to the primary"
    )


def test_4_1_a_client_waits_for_the_same_result_from_f_plus_1_replicas() -> None:
    client = PbftClient("c1", MEMBERS, "leader", Quota(0, 1, 1, 1, REGISTERS), signed, Random(0))
    asked = [e for e in client.on_timer(0, "next") if isinstance(e, Send)]
    assert [e.to for e in asked] == ["n1"]
    assert {e.to for e in client.on_timer(0, "retry") if isinstance(e, Send)} == set(MEMBERS)
    for sender, value in (("n1", "9"), ("n2", "1"), ("n2", "1")):
        assert not client.on_message(0, sender, Reply(0, 1, "ok", value))
    assert any(isinstance(e, Operation) for e in client.on_message(0, "n3", Reply(0, 1, "ok", "1")))


def test_4_3_a_checkpoint_is_stable_with_messages_of_a_quorum_and_moves_the_water_marks() -> None:
    node = replica()
    done = [effect for n in range(1, CHECKPOINT + 1) for effect in ordered(node, n)]
    (checkpoint,) = sent(done, Checkpoint)
    hear(node, ("n1", checkpoint), ("n1", checkpoint))
    assert node.stable.sequence == 0
    hear(node, ("n3", checkpoint))
    assert node.stable == Stable(CHECKPOINT, checkpoint.state, ("n2", "n1", "n3"))
    assert not node.accepted and not node.prepared and not node.commits
    assert sent(hear(node, ("n1", PrePrepare(proposal(WINDOW + 1), write(WINDOW + 1)))), Prepare)


def test_4_4_a_lagging_replica_installs_a_proven_state() -> None:
    node = replica()
    late = replica("n3")
    for n in range(1, CHECKPOINT + 1):
        ordered(node, n)
    hear(node, *((name, Checkpoint(CHECKPOINT, node.machine.digest)) for name in ("n1", "n4")))
    (state,) = sent(hear(node, ("n3", Status(0, True, 0, ()))), State)
    hear(late, ("n2", State(state.stable._replace(signers=("n2", "n2", "n2")), state.contents)))
    assert late.executed == 0
    hear(late, ("n2", state))
    assert (late.executed, late.machine.digest) == (CHECKPOINT, node.machine.digest)


class TestViewChanges:
    """4.4"""

    prepared = Prepared(proposal(2), ("n2", "n3"))
    nothing = Stable(0, "", ())

    def test_a_backup_that_waits_too_long_tells_what_is_prepared(self) -> None:
        node = replica("n3")
        hear(node, ("n1", PrePrepare(proposal(2), write(2))), ("n2", Prepare(proposal(2))))
        (change,) = sent(node.on_timer(0, "suspect"), ViewChange)
        assert (change.view, [p.proposal for p in change.prepared]) == (1, [proposal(2)])
        assert sent(hear(node, ("n1", PrePrepare(proposal(3), write(3)))), Prepare) == [], (
            "it takes part in no view"
        )

    def test_f_plus_1_view_changes_are_enough_to_join(self) -> None:
        node = replica("n3")
        change = ViewChange(2, self.nothing, ())
        assert sent(hear(node, ("n1", change)), ViewChange) == []
        assert [c.view for c in sent(hear(node, ("n4", change)), ViewChange)] == [2]

    def new_view(self) -> NewView:
        old = Prepared(proposal(2, write(7)), ("n2", "n4"))
        later = Prepared(proposal(2, view=4), ("n2", "n4"))
        node = replica()
        changes = [ViewChange(5, self.nothing, (one,)) for one in (old, later)]
        (message,) = sent(hear(node, ("n3", changes[0]), ("n4", changes[1])), NewView)
        return message  # type: ignore[no-any-return]

    def test_the_new_primary_keeps_what_was_prepared_in_the_highest_view_and_fills_gaps(
        self,
    ) -> None:
        assert self.new_view().proposals == (Proposal(5, 1, NO_OP), proposal(2, view=5))

    def test_a_backup_verifies_the_new_view_itself(self) -> None:
        message = self.new_view()
        wrong = NewView(5, message.view_changes, (Proposal(5, 1, NO_OP), Proposal(5, 2, NO_OP)))
        few = NewView(5, message.view_changes[:2], message.proposals)
        assert sent(hear(replica("n4"), ("n2", wrong), ("n2", few), ("n3", message)), Prepare) == []
        assert len(sent(hear(replica("n4"), ("n2", message)), Prepare)) == 2

    def test_a_request_of_which_only_the_digest_is_known_is_asked_for(self) -> None:
        """Even by a replica that restarts when it is prepared."""
        node = replica("n4")
        stable = process.Stable()
        said = proposal(2, view=5)
        told = [("n2", self.new_view()), *((name, Prepare(said)) for name in ("n1", "n3"))]
        done = hear(node, *told)
        assert said not in [commit.proposal for commit in sent(done, Commit)]
        (status,) = sent(node.on_timer(0, "status"), Status)
        assert status.missing == (said.digest,)
        done += hear(node, ("n3", write(2)))
        assert said in [commit.proposal for commit in sent(done, Commit)]
        for effect in done:
            if isinstance(effect, Persist):
                stable.write(*effect)
        again = replica("n4", stable)
        null = Proposal(5, 1, NO_OP)
        commits = [(name, Commit(one)) for one in (null, said) for name in ("n1", "n2", "n3")]
        backups = [(name, Prepare(null)) for name in ("n1", "n3")]
        assert executed(hear(again, *backups, *commits)) == [NO_OP], (
            "it must not take the other for null"
        )
        assert executed(hear(again, ("n3", write(2)))) == [said.digest]

    @pytest.mark.parametrize("mutant", [False, True])
    def test_a_primary_that_dies_while_it_begins_a_view_reuses_no_number(self, mutant) -> None:
        node = (AnnounceEarly if mutant else PbftNode)("n2", MEMBERS, Random(0))
        change = ViewChange(1, self.nothing, (self.prepared,))
        done = [*node.on_start(process.Stable()), *hear(node, ("n3", change), ("n4", change))]
        numbers = set()
        for again in restarts_after_each(done, "n2"):
            proposed = sent(hear(again, ("c1", write(9))), PrePrepare)
            numbers |= {message.proposal.sequence for message in proposed}
        assert numbers == ({1, 2, 3} if mutant else {3})

    def test_a_backup_that_dies_while_it_enters_a_view_accepts_no_number_again(self) -> None:
        done = hear(replica("n4"), ("n2", self.new_view()))
        rival = PrePrepare(proposal(2, write(9), view=5), write(9))
        for again in restarts_after_each(done, "n4"):
            assert sent(hear(again, ("n2", rival)), Prepare) == []

    def test_a_lagging_replica_uses_no_number_below_the_checkpoint_of_the_view(self) -> None:
        change = ViewChange(1, Stable(CHECKPOINT, "x", ("n1", "n3", "n4")), ())
        done = hear(replica(), ("n3", change), ("n4", change), ("c1", write(9)))
        assert [one.proposal.sequence for one in sent(done, PrePrepare)] == [CHECKPOINT + 1]
        (new_view,) = sent(done, NewView)
        reused = PrePrepare(proposal(CHECKPOINT, write(9), view=1), write(9))
        assert sent(hear(replica("n4"), ("n2", new_view), ("n2", reused)), Prepare) == []

    def test_an_unproven_view_change_is_ignored(self) -> None:
        node = replica()
        # n1 is the primary, no backup
        forged = ViewChange(1, self.nothing, (Prepared(proposal(2), ("n1", "n4")),))
        hear(node, ("n3", forged), ("n4", ViewChange(1, Stable(5, "x", ("n4",)), ())))
        assert node.active


def test_a_restarted_replica_is_bound_by_its_earlier_messages() -> None:
    stable = process.Stable()
    node = replica()
    for effect in hear(
        node, ("n1", PrePrepare(proposal(1), write(1))), ("n3", Prepare(proposal(1)))
    ):
        if isinstance(effect, Persist):
            stable.write(*effect)
    stable.write({"view": (0, None)}, 0, ())
    again = replica(stable=stable)
    assert sent(hear(again, ("n1", PrePrepare(proposal(1, write(2)), write(2)))), Prepare) == []
    assert sent(hear(again, ("n3", Status(0, True, 0, ()))), Commit) == [Commit(proposal(1))]


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("seed", range(4))
def test_the_definitions_hold_in_whole_runs(seed: int) -> None:
    trace = PROTOCOL.simulate(Simulation(4, seed, operations=8, clients=2), None)
    rows = [row for row in rows_of(trace) if row.get("name")]
    for name, definition in oracle.RULES.items():
        assert definition(rows) == set(), name
    for name, rule in smr.RULES.items():
        assert rule(rows) == set(), name
    assert sum(row["name"] == "pbft.execute" for row in rows) >= 8


@pytest.mark.sweep(slow=5)
@pytest.mark.parametrize("fault", PROTOCOL.faults)
def test_every_fault_is_tolerated(fault: str) -> None:
    result = analyze(PROTOCOL.simulate(Simulation(4, 3, faults=(fault,), operations=50), None))
    assert result.verdict is Verdict.HOLDS, [
        (c.check, c.reasons, c.violations[:1]) for c in result.required
    ]


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize(
    ("strategy", "nodes"), [*((strategy, 4) for strategy in STRATEGIES), ("equivocate", 7)]
)
def test_every_strategy_of_f_byzantine_replicas_is_tolerated(strategy: str, nodes: int) -> None:
    trace = PROTOCOL.simulate(
        Simulation(nodes, 1, operations=30, settings={"byzantine": strategy}), None
    )
    result = analyze(trace)
    assert result.verdict is Verdict.HOLDS, [
        (c.check, c.reasons, c.violations[:1]) for c in result.required
    ]
    assert not result.broken_assumptions
    assert sum(row.get("name") == "fault.byzantine" for row in rows_of(trace)) == (nodes - 1) // 3


@pytest.mark.slow
def test_one_more_than_f_break_agreement_and_the_assumption_is_named() -> None:
    settings = {"byzantine": "equivocate", "faulty": "f+1"}
    result = analyze(
        PROTOCOL.simulate(Simulation(4, 1, faults=(), operations=6, settings=settings), None)
    )
    assert "pbft.agreement" in {
        check.check for check in result.checks if check.verdict is Verdict.VIOLATED
    }
    assert result.broken_assumptions == ("2 of 4 replicas are Byzantine, but PBFT tolerates 1.",)
    assert {violation.broken_assumption for violation in result.violations} == set(
        result.broken_assumptions
    )


@pytest.mark.slow
@pytest.mark.parametrize("mutant", BUGS)
def test_every_mutant_is_caught_by_its_check_within_ten_seeds(mutant: str) -> None:
    for seed in range(10):
        trace = PROTOCOL.simulate(Simulation(4, seed, mutant=mutant, operations=40), None)
        if analyze(trace, check=[BUGS[mutant].mutant.caught_by]).verdict is Verdict.VIOLATED:
            assert_blamed(trace, mutant)
            return
    pytest.fail(f"{mutant} was not caught within ten seeds")
