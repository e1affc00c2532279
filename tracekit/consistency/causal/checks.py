"""Checks of causal consistency and PRAM: CC, CCv and CM of Bouajjani, Enea, Guerraoui and Hamza, POPL 2017.

Each client's operations form a chain. The checks compute causal order, then add the edges that reads force until
nothing changes or a cycle appears. PRAM is CM with program order in place of causal order.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int32, order_by
from tracekit.base.statements import Statement, Why
from tracekit.consistency.causal.arbitration import find_arbitration
from tracekit.consistency.causal.certificate import Lists, order_of_writes, views, writes_in
from tracekit.consistency.causal.order import ALL, NOBODY, SESSIONS, CausalOrder, Chains, causal_order_of, chains_of
from tracekit.consistency.causal.saturation import Saturated, saturate, with_conflicts
from tracekit.consistency.causal.witness import WitnessBuilder
from tracekit.consistency.findings import MAX_CERTIFIED
from tracekit.consistency.history import READS_FROM
from tracekit.consistency.session_history import SessionFindings, SessionHistory, session_check
from tracekit.execution import Budget, Execution, Options
from tracekit.results import Violation


@session_check("consistency.causal", "causal order and overwritten reads (bad patterns of CC)")
def causal(history: SessionHistory, options: Options) -> SessionFindings:
    """Nobody sees an effect without its cause: each read fits the operations that came before it causally."""

    def nothing_more(order: CausalOrder) -> SessionFindings:
        """CC forbids nothing else: any order of writes that extends causal order explains each single read."""
        lists = order.heads, order.linked
        return SessionFindings(certificate=order_of_writes("causal-order", order.chains, lists, order.reader))

    return _try_recorded_order(history, "causal-order") or _check_causal_order(history, nothing_more)


@session_check("consistency.causal-convergence", "causal order and conflicts (bad patterns of CCv)")
def convergence(history: SessionHistory, options: Options) -> SessionFindings:
    """Causal consistency, and all clients order conflicting writes alike."""

    def conflicts(order: CausalOrder) -> SessionFindings:
        saturated = with_conflicts(order)
        if saturated.cyclic:
            why = "no single order of these writes fits that"
            return SessionFindings((partial(_describe_cycle, order.chains, saturated, "CyclicCF", why),), 1)
        assert saturated.lists is not None
        certificate = order_of_writes("arbitration", order.chains, saturated.lists, NOBODY)
        return SessionFindings(certificate=certificate)

    return _try_recorded_order(history, "arbitration") or _check_causal_order(history, conflicts)


@session_check("consistency.causal-memory", "saturation at each session's last operation (bad patterns of CM)")
def memory(history: SessionHistory, options: Options) -> SessionFindings:
    """Causal consistency, and each client's reads fit together: it never has to forget what it saw."""

    def views_of(order: CausalOrder) -> SessionFindings:
        def view(chain: int, budget: Budget) -> Saturated:
            return saturate(order.chains, [chain], order.reader, order.extra, budget, _past(order, chain))

        def certificate(lists: dict[int, Lists]) -> dict[str, Any]:
            return views("causal-views", order.chains, lists, order.reader, whole=False)

        words = "{who} cannot have seen these writes in any one order", "what {who} read besides puts"
        return _check_each_view(order.chains, options, view, certificate, ("CyclicHB", "WriteHBInitRead"), words)

    return _check_causal_order(history, views_of)


@session_check("consistency.pram", "saturation of each session's own view")
def pram(history: SessionHistory, options: Options) -> SessionFindings:
    """Every client sees the writes of each other client in the order in which that client made them."""
    chains = history.execution.derive(chains_of)
    if large := chains.too_large():
        return SessionFindings(reasons=(large,))

    def view(chain: int, budget: Budget) -> Saturated:
        return saturate(chains, [chain], chain, chains.branches, budget)

    words = (
        "{who} cannot have seen these writes in any order that keeps each client's own",
        "what {who} read besides, and the clients' own orders, put",
    )
    certificate = partial(views, "views", chains, reader=None, whole=True)
    return _check_each_view(chains, options, view, certificate, ("CyclicPRAM", "WritePRAMInitRead"), words)


def _try_recorded_order(history: SessionHistory, kind: str) -> SessionFindings | None:
    """The result if the recorded order of writes explains every read, else None."""
    order = history.execution.derive(find_arbitration)
    if order is None:
        return None
    chains = history.execution.derive(chains_of)
    return SessionFindings(certificate=writes_in(kind, chains, order), rests_on=(SESSIONS,))


def _check_causal_order(history: SessionHistory, beyond: Callable[[CausalOrder], SessionFindings]) -> SessionFindings:
    """Reports violations of causal order itself. If there are none, runs the part that is specific to one check."""
    order = history.execution.derive(causal_order_of)
    chains, doubts = order.chains, (order.doubt,) if order.doubt else ()
    if large := chains.too_large():
        return SessionFindings(reasons=(large,))
    if order.cyclic:
        why = "no order of causes and effects fits that"
        cycle = partial(WitnessBuilder(chains, order.edges).cycle, "CyclicCO", why, order.cursor, order.waits)
        return SessionFindings((cycle,), 1, doubts, rests_on=(order.words,))
    wrong = history.execution.derive(overwritten_reads)
    if len(wrong):
        stale = [
            partial(_describe_stale_read, order, *pair) for pair in wrong[: history.execution.options.listed].tolist()
        ]
        return SessionFindings(stale, len(wrong), doubts, rests_on=(order.words,))
    result = beyond(order)
    certificate = result.certificate if order.reader == ALL else None
    return replace(result, reasons=doubts + result.reasons, rests_on=(order.words,), certificate=certificate)


def overwritten_reads(execution: Execution) -> NDArray[np.int64]:
    """int64, shape (m, 2): each read that contradicts causal order, and the write that shows it, in file order.

    That write overwrote the value that was read. If only messages define causality, it can also be the write that was
    read, when it comes after the read.
    """
    order = execution.derive(causal_order_of)
    nodes = order.chains.nodes
    culprit = order.overwritten().astype(np.int64)
    if order.reader != ALL:
        reads = np.flatnonzero(nodes[:, 2] >= 0)
        source = nodes[reads, 2]
        future = order.clocks[nodes[source, 3], nodes[reads, 0]] > reads
        culprit[reads[future]] = source[future]
    wrong = np.flatnonzero(culprit >= 0)
    rows = execution.operations.completion[order.chains.operation[wrong]]
    wrong = wrong[order_by(rows)]
    return np.stack([wrong, culprit[wrong]], axis=1)


def _describe_stale_read(order: CausalOrder, read: int, write: int) -> Violation:
    """The violation WriteCORead or WriteCOInitRead, or a read of a value that was written only later."""
    history, of, source = order.chains.history, order.chains.operation, int(order.chains.nodes[read, 2])
    builder, saw, who = WitnessBuilder(order.chains, order.edges), history.did(of[read]), history.who(of[write])
    if source == write:
        return builder.pair("CyclicCO", f"{saw}, but {who} wrote it only after that.", [(read, write)],
                          [(write, read, READS_FROM)])  # fmt: skip
    known = "it had already" if who == history.who(of[read]) else f"already knew that {who} had"
    if source < 0:
        text = f"{saw}, but {known} written {history.value(of[write])}."
        return builder.pair("WriteCOInitRead", text, [(write, read)])
    text = f"{saw}, but {known} replaced it by {history.value(of[write])}."
    return builder.pair("WriteCORead", text, [(source, write), (write, read)], [(source, read, READS_FROM)])


def _describe_cycle(chains: Chains, saturated: Saturated, anomaly: str, why: str) -> Violation:
    return WitnessBuilder(chains, saturated.edges).cycle(anomaly, why, saturated.cursor, saturated.waits)


def _check_each_view(
    chains: Chains,
    options: Options,
    view: Callable[[int, Budget], Saturated],
    certificate: Callable[[dict[int, Lists]], Any],
    anomalies: tuple[str, str],
    words: tuple[str, str],
) -> SessionFindings:
    """Judges each reading client by its own view.

    Parameters
    ----------
    view: computes the least order that contains what one chain's reads force.
    certificate: builds the certificate from the acyclic views.
    anomalies, words: the name and wording for a cycle, and for a read of an initial value that follows a write.
    """
    budget, rounds, unfinished, lists = Budget(options.budget_s), 0, list[int](), dict[int, Lists]()
    broken: list[Callable[[], Violation]] = []
    for chain in chains.readers:
        saturated = view(chain, budget)
        rounds = max(rounds, saturated.rounds)
        if not saturated.finished:
            unfinished.append(chain)
        elif saturated.cyclic or saturated.missed:
            broken.append(partial(_describe_view, chains, chain, saturated, anomalies, words))
        elif saturated.lists is not None and len(chains.nodes) <= MAX_CERTIFIED:
            lists[chain] = saturated.lists
    names = ", ".join(chains.client(chain) for chain in unfinished[:5])
    why = f"the budget ended before the order of {len(unfinished)} sessions was complete ({names})"
    reasons = (Statement(Why.BUDGET, why),) if unfinished else ()
    tried = (f"--budget {max(10 * options.budget_s, 600):g}s",) if unfinished else ()
    shown = None if broken or unfinished else certificate(lists)
    return SessionFindings(broken, len(broken), reasons, tried, facts={"rounds": rounds}, certificate=shown)


def _describe_view(
    chains: Chains, chain: int, saturated: Saturated, anomalies: tuple[str, str], words: tuple[str, str]
) -> Violation:
    """Explains why no sequence fits one client's reads."""
    who = chains.history.who(chains.operation[chains.starts[chain]])
    if saturated.missed is None:
        return _describe_cycle(chains, saturated, anomalies[0], words[0].format(who=who))
    read, write = (chains.operation[node] for node in saturated.missed)
    name = chains.history.name(write)
    text = f"{chains.history.did(read)}, the initial value, but {words[1].format(who=who)} {name} before that."
    return WitnessBuilder(chains, saturated.edges).pair(anomalies[1], text, [saturated.missed[::-1]])


def _past(order: CausalOrder, chain: int) -> tuple[Int32, Int32]:
    """The clocks of causal order, and for each chain where the past of the given chain's last operation ends."""
    if order.reader != ALL:
        return order.clocks, order.chains.starts[1:]
    last = order.chains.span(chain)[1] - 1
    return order.clocks, order.clocks[order.chains.nodes[last, 3]]
