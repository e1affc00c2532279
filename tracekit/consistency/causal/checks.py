"""The checks of causal consistency and PRAM: CC, CCv and CM of Bouajjani, Enea, Guerraoui and Hamza, POPL 2017.

Each client's operations are a chain. Causal order comes first; then what reads force beyond it, until nothing is new or
something would have to come before itself. PRAM is CM with each client's own order in place of causality.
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
from tracekit.consistency.causal.arbitration import arbitrated
from tracekit.consistency.causal.certificate import Lists, order_of_writes, views, writes_in
from tracekit.consistency.causal.order import ALL, NOBODY, SESSIONS, CausalOrder, Chains, causal_order_of, chains_of
from tracekit.consistency.causal.saturation import Saturated, saturate, with_conflicts
from tracekit.consistency.causal.witness import Story
from tracekit.consistency.findings import CERTIFIED
from tracekit.consistency.history import READS_FROM
from tracekit.consistency.session_history import Found, SessionHistory, session_check
from tracekit.execution import Budget, Execution, Options
from tracekit.results import Violation


@session_check("consistency.causal", "causal order and overwritten reads (bad patterns of CC)")
def causal(history: SessionHistory, options: Options) -> Found:
    """Nobody sees an effect without its cause: each read fits the operations that came before it causally."""

    def nothing_more(order: CausalOrder) -> Found:
        """CC has no other patterns; any order of the writes that causality allows explains each read alone."""
        lists = order.heads, order.linked
        return Found(certificate=order_of_writes("causal-order", order.chains, lists, order.reader))

    return _arbitrated(history, "causal-order") or _caused(history, nothing_more)


@session_check("consistency.causal-convergence", "causal order and conflicts (bad patterns of CCv)")
def convergence(history: SessionHistory, options: Options) -> Found:
    """Causal consistency, and all clients order conflicting writes alike."""

    def conflicts(order: CausalOrder) -> Found:
        found = with_conflicts(order)
        if found.cyclic:
            why = "no single order of these writes fits that"
            return Found((partial(_cycle, order.chains, found, "CyclicCF", why),), 1)
        assert found.lists is not None
        certificate = order_of_writes("arbitration", order.chains, found.lists, NOBODY)
        return Found(certificate=certificate)

    return _arbitrated(history, "arbitration") or _caused(history, conflicts)


@session_check("consistency.causal-memory", "saturation at each session's last operation (bad patterns of CM)")
def memory(history: SessionHistory, options: Options) -> Found:
    """Causal consistency, and each client's reads fit together: it never has to forget what it saw."""

    def views_of(order: CausalOrder) -> Found:
        def view(chain: int, budget: Budget) -> Saturated:
            return saturate(order.chains, [chain], order.reader, order.extra, budget, _past(order, chain))

        def certificate(lists: dict[int, Lists]) -> dict[str, Any]:
            return views("causal-views", order.chains, lists, order.reader, whole=False)

        words = "{who} cannot have seen these writes in any one order", "what {who} read besides puts"
        return _one_by_one(order.chains, options, view, certificate, ("CyclicHB", "WriteHBInitRead"), words)

    return _caused(history, views_of)


@session_check("consistency.pram", "saturation of each session's own view")
def pram(history: SessionHistory, options: Options) -> Found:
    """Every client sees the writes of each other client in the order in which that client made them."""
    chains = history.execution.derive(chains_of)
    if large := chains.too_large():
        return Found(reasons=(large,))

    def view(chain: int, budget: Budget) -> Saturated:
        return saturate(chains, [chain], chain, chains.branches, budget)

    words = (
        "{who} cannot have seen these writes in any order that keeps each client's own",
        "what {who} read besides, and the clients' own orders, put",
    )
    certificate = partial(views, "views", chains, reader=None, whole=True)
    return _one_by_one(chains, options, view, certificate, ("CyclicPRAM", "WritePRAMInitRead"), words)


def _arbitrated(history: SessionHistory, kind: str) -> Found | None:
    """What holds since one order of the writes explains every read; None where the recorded one does not."""
    order = history.execution.derive(arbitrated)
    if order is None:
        return None
    chains = history.execution.derive(chains_of)
    return Found(certificate=writes_in(kind, chains, order), rests_on=(SESSIONS,))


def _caused(history: SessionHistory, beyond: Callable[[CausalOrder], Found]) -> Found:
    """What contradicts causal order itself; where nothing does, what one of the checks finds beyond that."""
    order = history.execution.derive(causal_order_of)
    chains, doubts = order.chains, (order.doubt,) if order.doubt else ()
    if large := chains.too_large():
        return Found(reasons=(large,))
    if order.cyclic:
        why = "no order of causes and effects fits that"
        cycle = partial(Story(chains, order.edges).cycle, "CyclicCO", why, order.cursor, order.waits)
        return Found((cycle,), 1, doubts, rests_on=(order.words,))
    wrong = history.execution.derive(overwritten_reads)
    if len(wrong):
        stale = [partial(_stale, order, *pair) for pair in wrong[: history.execution.options.listed].tolist()]
        return Found(stale, len(wrong), doubts, rests_on=(order.words,))
    found = beyond(order)
    certificate = found.certificate if order.reader == ALL else None
    return replace(found, reasons=doubts + found.reasons, rests_on=(order.words,), certificate=certificate)


def overwritten_reads(execution: Execution) -> NDArray[np.int64]:
    """int64, shape (m, 2): reads that causal order contradicts and the write that shows it, in file order.

    The write overwrote what was read; or it is the one read, and comes after the read (where messages alone order).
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


def _stale(order: CausalOrder, read: int, write: int) -> Violation:
    """WriteCORead or WriteCOInitRead, or a read of what is written only after it."""
    history, of, source = order.chains.history, order.chains.operation, int(order.chains.nodes[read, 2])
    story, saw, who = Story(order.chains, order.edges), history.did(of[read]), history.who(of[write])
    if source == write:
        return story.pair("CyclicCO", f"{saw}, but {who} wrote it only after that.", [(read, write)],
                          [(write, read, READS_FROM)])  # fmt: skip
    known = "it had already" if who == history.who(of[read]) else f"already knew that {who} had"
    if source < 0:
        text = f"{saw}, but {known} written {history.value(of[write])}."
        return story.pair("WriteCOInitRead", text, [(write, read)])
    text = f"{saw}, but {known} replaced it by {history.value(of[write])}."
    return story.pair("WriteCORead", text, [(source, write), (write, read)], [(source, read, READS_FROM)])


def _cycle(chains: Chains, found: Saturated, anomaly: str, why: str) -> Violation:
    return Story(chains, found.edges).cycle(anomaly, why, found.cursor, found.waits)


def _one_by_one(
    chains: Chains,
    options: Options,
    view: Callable[[int, Budget], Saturated],
    certificate: Callable[[dict[int, Lists]], Any],
    anomalies: tuple[str, str],
    words: tuple[str, str],
) -> Found:
    """Judges each client that reads by a view of its own.

    Parameters
    ----------
    view: the least order that has what the reads of one chain force; certificate: from those that have no cycle.
    anomalies, words: where the view has a cycle, and where a read of an initial value comes after a write.
    """
    budget, rounds, left, lists = Budget(options.budget_s), 0, list[int](), dict[int, Lists]()
    broken: list[Callable[[], Violation]] = []
    for chain in chains.readers:
        found = view(chain, budget)
        rounds = max(rounds, found.rounds)
        if not found.finished:
            left.append(chain)
        elif found.cyclic or found.missed:
            broken.append(partial(_own_view, chains, chain, found, anomalies, words))
        elif found.lists is not None and len(chains.nodes) <= CERTIFIED:
            lists[chain] = found.lists
    names = ", ".join(chains.client(chain) for chain in left[:5])
    why = f"the budget ended before the order of {len(left)} sessions was complete ({names})"
    reasons = (Statement(Why.BUDGET, why),) if left else ()
    tried = (f"--budget {max(10 * options.budget_s, 600):g}s",) if left else ()
    shown = None if broken or left else certificate(lists)
    return Found(broken, len(broken), reasons, tried, facts={"rounds": rounds}, certificate=shown)


def _own_view(
    chains: Chains, chain: int, found: Saturated, anomalies: tuple[str, str], words: tuple[str, str]
) -> Violation:
    """Why one client's reads fit into no sequence."""
    who = chains.history.who(chains.operation[chains.starts[chain]])
    if found.missed is None:
        return _cycle(chains, found, anomalies[0], words[0].format(who=who))
    read, write = (chains.operation[node] for node in found.missed)
    name = chains.history.name(write)
    text = f"{chains.history.did(read)}, the initial value, but {words[1].format(who=who)} {name} before that."
    return Story(chains, found.edges).pair(anomalies[1], text, [found.missed[::-1]])


def _past(order: CausalOrder, chain: int) -> tuple[Int32, Int32]:
    """The clocks of causal order, and where the past of a chain's last operation ends in each chain."""
    if order.reader != ALL:
        return order.clocks, order.chains.starts[1:]
    last = order.chains.span(chain)[1] - 1
    return order.clocks, order.clocks[order.chains.nodes[last, 3]]
