"""What an acceptor had promised when it accepted a proposal or made another promise."""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, order_by, running_argmax
from tracekit.base.immutable import immutable
from tracekit.checks.paxos.steps import ALL, Paxos, PaxosSteps
from tracekit.checks.rules.facts import NOT_KNOWN
from tracekit.trace.schema import Kind


@immutable
class AcceptorSteps(PaxosSteps):
    """Promises and acceptances.

    Attributes
    ----------
    after: the last position after which the step certainly happened.
    accepts: whether it is an acceptance.
    """

    after: Int64
    accepts: Bool


def acceptor_steps(paxos: Paxos) -> AcceptorSteps:
    """The acceptances, then the promises, that the acceptor's own log places in time."""
    states = paxos.own(paxos.accepted_states)
    announced = paxos.own(paxos.accepted_messages)
    # A response, even to oneself, arrives some time after the step.
    is_receive = paxos.kind(Kind.RECEIVE)

    # Some events are acceptances themselves.
    is_acceptance = paxos.named("paxos.accepted") & ~is_receive
    is_acceptance |= paxos.named("paxos.accept") & (paxos.ballot == paxos.accepted_ballot)
    accepted = (states + announced).by("at").first("process", "instance", "ballot")
    accepted = accepted[is_acceptance[accepted.at]]

    # Any other acceptance lies between a state and an earlier, different one.
    states = states.per("process", "instance").facts
    continues = np.diff(states.codes("process", "instance")) == 0
    has_previous = concat(False, continues)[: len(states)]
    previous_at = np.where(has_previous, np.roll(states.at, 1), NOT_KNOWN)
    changed = ~has_previous | (states.ballot != np.roll(states.ballot, 1))
    changed &= ~isin(states.at, accepted.at)

    # A promise counts wherever the state shows it, and otherwise where it is first announced.
    promises = paxos.own(paxos.promises).by("at")
    promised = paxos.promised
    earliest = promises.first("process", "instance", "ballot")
    shown_by_state = promised[promises.at] == promises.ballot
    only_announced = (promised[earliest.at] < 0) & ~is_receive[earliest.at]
    promises = promises[shown_by_state] + earliest[only_announced]

    steps = accepted + states[changed] + promises
    after = np.concatenate([accepted.at - 1, previous_at[changed], promises.at - 1])
    accepts = np.arange(len(steps)) < len(steps) - len(promises)
    return AcceptorSteps(**steps.columns, after=after, accepts=accepts)


def highest_promise(promises: PaxosSteps, steps: AcceptorSteps, until: Int64) -> Int64:
    """The highest ballot that each step's acceptor had promised by `until`; -1 if none.

    Promises for the step's instance count, and so do those for all instances.
    """
    # Each step becomes a query without a ballot, which sorts just after the promises at `until`.
    no_ballot = np.full(len(steps), NOT_KNOWN)
    merged = promises + PaxosSteps(steps.at, steps.process, steps.instance, no_ballot, steps.value)
    when = concat(2 * promises.at, 2 * until + 1)

    def highest_at_queries(rows: PaxosSteps) -> Int64:
        order = order_by(rows.codes("process", "instance"), when)
        # The key grows from one acceptor and instance to the next, so the maximum starts over.
        key = rows.codes("process", "instance", "ballot")[order]
        highest_row = running_argmax(key)
        ballot = np.empty(len(rows), np.int64)
        ballot[order] = rows.ballot[order[highest_row]]
        return ballot[len(promises) :]

    if (merged.instance != ALL).all():
        return highest_at_queries(merged)

    as_one_instance = replace(merged, instance=np.zeros_like(merged.at))
    ballot_for_all = np.where(merged.instance == ALL, merged.ballot, NOT_KNOWN)
    for_all_instances = highest_at_queries(replace(as_one_instance, ballot=ballot_for_all))
    for_any_instance = highest_at_queries(as_one_instance)
    for_own_instance = np.maximum(highest_at_queries(merged), for_all_instances)
    return np.where(steps.instance == ALL, for_any_instance, for_own_instance)
