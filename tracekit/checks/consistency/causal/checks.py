"""Checks causal consistency and PRAM.

*Causal order* leads along each client's operations, and from each write to the reads that return
its value. A read must not return a value that was overwritten in its own causal past::

    c1: write x=1   write x=2   write y=1
    c2: read y=1    read x=1                  violated: x=2 precedes y=1, which c2 has seen

That rule, with the one that causal order has no cycle, is CC of Bouajjani, Enea, Guerraoui and
Hamza, POPL 2017 (`causal`). Start with `_check_causal_order`, which has both. The stronger models
also add the edges that reads force, until nothing changes or a cycle appears. For CCv
(`convergence`), all clients must agree on one order of writes. For CM (`memory`), each may have its
own. PRAM is CM with program order in place of causal order.

The rules here take it as known which write each read saw. `session_checks` first asks what the
recording shows about that, and searches with `reads_from` if values repeat.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from math import inf
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import order_by
from tracekit.base.statements import Link, Statement, Why
from tracekit.base.threads import parallel_map
from tracekit.base.words import count
from tracekit.checks.consistency.causal.certificate import Lists, omission, order_of_writes, views
from tracekit.checks.consistency.causal.linearization import has_one_order
from tracekit.checks.consistency.causal.order import (
    ALL,
    NOBODY,
    SESSIONS,
    CausalOrder,
    Chains,
    Edges,
    causal_order_of,
    chains_of,
)
from tracekit.checks.consistency.causal.saturation import SETUP_STEPS, Saturated, saturate
from tracekit.checks.consistency.causal.views import Views
from tracekit.checks.consistency.causal.witness import WitnessBuilder
from tracekit.checks.consistency.findings import MAX_CERTIFIED
from tracekit.checks.consistency.history import READS_FROM
from tracekit.checks.consistency.session_history import (
    SessionFindings,
    SessionHistory,
    advise_budget,
)
from tracekit.execution import STEPS_PER_SECOND, Budget, Execution, Options
from tracekit.history.operations import Outcome
from tracekit.results import Violation

MAX_SATURATED = 2_000_000
"""Saturation finds the shortest proofs. It describes violations up to this many operations times
sessions."""
NODES_PER_STEP = 8
"""The operations that `Views.fits` visits in one budget step."""
NO_SATURATION = {"rounds": 0}
"""The facts of a check of views that a shortcut has decided. JSON results keep the key at every
size."""


def causal(history: SessionHistory, options: Options) -> SessionFindings:
    """Each read is consistent with all the operations that causally precede it."""

    def nothing_more(order: CausalOrder) -> SessionFindings:
        """CC forbids nothing else.

        Any order of writes that extends causal order explains each single read.
        """
        return SessionFindings(
            certificate=order_of_writes("causal-order", order.chains, lambda: order.edges)
        )

    return _try_one_order(history, "causal-order") or _check_causal_order(history, nothing_more)


def convergence(history: SessionHistory, options: Options) -> SessionFindings:
    """The history is causally consistent, and all clients order conflicting writes the same way."""

    def conflicts(order: CausalOrder) -> SessionFindings:
        def edges() -> Edges:
            forced = order.conflicts[0]
            return order.edges.with_conflicts(forced[order_by(forced[:, 2], forced[:, 0])])

        if order.converges:
            return SessionFindings(certificate=order_of_writes("arbitration", order.chains, edges))
        why = "no single order of these writes allows that"
        return SessionFindings(
            (partial(_describe_cycle, order.chains, edges(), "CyclicCF", why),), 1
        )

    return _try_one_order(history, "arbitration") or _check_causal_order(history, conflicts)


def memory(history: SessionHistory, options: Options) -> SessionFindings:
    """The history is causally consistent, and one order of the writes explains all of a client's
    reads.
    """

    def views_of(order: CausalOrder) -> SessionFindings:
        def certificate(lists: dict[int, Lists]) -> dict[str, Any]:
            return views("causal-views", order.chains, lists, order.reader, whole=False)

        words = (
            "no single order of these writes explains what {who} read",
            "{who}'s other reads place",
        )
        anomalies = "CyclicHB", "WriteHBInitRead"
        return _check_each_view(
            order.chains, order.extra, order.reader, options, certificate, anomalies, words
        )

    if findings := _try_one_order(history, "causal-views"):
        return replace(findings, facts=NO_SATURATION)
    return _check_causal_order(history, views_of)


def pram(history: SessionHistory, options: Options) -> SessionFindings:
    """Every client sees each other client's writes in the order in which they were issued."""
    if history.execution.derive(has_one_order):
        return SessionFindings(
            certificate=omission("views", len(history.sessions)), facts=NO_SATURATION
        )
    chains = history.execution.derive(chains_of)
    words = (
        "no order that preserves each client's program order explains what {who} read",
        "{who}'s other reads and the clients' program order place",
    )
    certificate = partial(views, "views", chains, reader=None, whole=True)
    return _check_each_view(
        chains,
        chains.branches,
        None,
        options,
        certificate,
        ("CyclicPRAM", "WritePRAMInitRead"),
        words,
    )


def _try_one_order(history: SessionHistory, kind: str) -> SessionFindings | None:
    """The result if one order of all operations explains every read, else None.

    That order ignores messages.
    """
    if history.execution.options.causality != "sessions" or not history.execution.derive(
        has_one_order
    ):
        return None
    return SessionFindings(certificate=omission(kind, len(history.sessions)), rests_on=(SESSIONS,))


def _check_causal_order(
    history: SessionHistory, beyond: Callable[[CausalOrder], SessionFindings]
) -> SessionFindings:
    """Reports violations of causal order itself.

    If there are none, runs the part that is specific to one check.
    """
    order = history.execution.derive(causal_order_of)
    chains = order.chains
    doubts = (order.doubt,) if order.doubt else ()
    if order.past is None:
        cycle = partial(
            _describe_cycle,
            chains,
            order.edges,
            "CyclicCO",
            "that makes an operation its own cause",
        )
        return SessionFindings((cycle,), 1, doubts, rests_on=(order.words,))

    wrong = history.execution.derive(overwritten_reads)
    if len(wrong):
        stale = [
            partial(_describe_stale_read, order, *pair)
            for pair in wrong[: history.execution.options.listed].tolist()
        ]
        return SessionFindings(stale, len(wrong), doubts, rests_on=(order.words,))

    result = beyond(order)
    unfinished = order.conflicts[1]
    if unfinished and not result.total:
        tried = advise_budget(history.execution.options) if unfinished.code is Why.BUDGET else ()
        return SessionFindings(reasons=(*doubts, unfinished), tried=tried, rests_on=(order.words,))

    certificate = result.certificate if order.reader == ALL else None
    return replace(
        result, reasons=doubts + result.reasons, rests_on=(order.words,), certificate=certificate
    )


def overwritten_reads(execution: Execution) -> NDArray[np.int64]:
    """Each read that contradicts causal order, and the write that shows it, in file order.

    The result is int64, with shape (m, 2).

    That write overwrote the value that was read. If only messages define causality, it can also be
    the write that was read, when it comes after the read.
    """
    order = execution.derive(causal_order_of)
    nodes = order.chains.nodes
    culprit = order.overwritten().astype(np.int64)
    if order.reader != ALL:
        reads = np.flatnonzero(nodes[:, 2] >= 0)
        source = nodes[reads, 2]
        assert order.past is not None, "causal order has no cycle"
        future = order.past.precedes(reads, source)
        culprit[reads[future]] = source[future]
    wrong = np.flatnonzero(culprit >= 0)
    rows = execution.operations.completion[order.chains.operation[wrong]]
    wrong = wrong[order_by(rows)]
    return np.stack([wrong, culprit[wrong]], axis=1)


def _describe_stale_read(order: CausalOrder, read: int, write: int) -> Violation:
    """The violation WriteCORead or WriteCOInitRead, or a read of a value written only later."""
    history = order.chains.history
    operation_of = order.chains.operation
    source = int(order.chains.nodes[read, 2])
    builder = WitnessBuilder(order.chains, order.edges)
    saw = history.did(operation_of[read])
    who = history.who(operation_of[write])
    if source == write:
        return builder.pair(
            "CyclicCO",
            f"{saw}, but {who} did not write it until later.",
            [(read, write)],
            [(write, read, READS_FROM)],
        )

    newer = history.value(operation_of[write])
    change = f"written {newer}" if source < 0 else f"replaced it with {newer}"
    outcome = history.operations.outcome
    end = history.operations.end
    if (
        outcome[operation_of[write]] != Outcome.OK
        or end[operation_of[write]] > end[operation_of[read]]
    ):
        # The write had not finished, so only a read of it shows that it took effect.
        hops, _ = builder.path(write, read, len(order.edges))
        for _, reader, reason in hops[:1]:
            if reason.code is Link.READS_FROM:
                who = history.who(operation_of[reader])
                change = f"read the newer value {newer}"

    if who == history.who(operation_of[read]):
        text = f"{saw}, but it had already {change}."
    else:
        text = f"{saw}, but it already knew that {who} had {change}."
    if source < 0:
        return builder.pair("WriteCOInitRead", text, [(write, read)])
    return builder.pair(
        "WriteCORead", text, [(source, write), (write, read)], [(source, read, READS_FROM)]
    )


def _describe_cycle(chains: Chains, edges: Edges, anomaly: str, why: str) -> Violation:
    return WitnessBuilder(chains, edges).cycle(anomaly, why, *chains.find_cycle(edges))


def _check_each_view(
    chains: Chains,
    extra: Edges,
    reader: int | None,
    options: Options,
    certificate: Callable[[dict[int, Lists]], Any],
    anomalies: tuple[str, str],
    words: tuple[str, str],
) -> SessionFindings:
    """Judges each reading client by its own view.

    Parameters
    ----------
    extra: the edges other than chain and reads-from edges.
    reader: whose reads-from edges count; None for those of the client itself.
    certificate: builds the certificate from the acyclic views.
    anomalies, words: the name and wording for a cycle, and for a read of an initial value that
        follows a write.
    """
    budget = Budget(options.budget_s)
    rounds = 0
    unfinished: list[int] = []
    lists: dict[int, Lists] = {}
    broken: list[Callable[[], Violation]] = []

    def saturated_view(chain: int, budget: Budget) -> Saturated:
        return saturate(chains, [chain], chain if reader is None else reader, extra, budget)

    if len(chains.nodes) > MAX_CERTIFIED and reader != NOBODY:
        each = Views(chains, extra, shared=reader == ALL)
        readers = chains.readers
        steps = SETUP_STEPS + len(chains.nodes) // NODES_PER_STEP
        affordable = int(min(budget.left * STEPS_PER_SECOND / steps, len(readers)))
        # The first call loads the kernel, which the threads then share.
        fits = [
            *map(each.fits, readers[:affordable][:1]),
            *parallel_map(each.fits, readers[1:affordable]),
        ]
        unfinished = readers[affordable:]

        def describe(chain: int) -> Violation:
            short = chains.work <= MAX_SATURATED
            proof = saturated_view(chain, Budget(inf)) if short else each.refute(chain)
            return _describe_view(chains, chain, proof, anomalies, words)

        broken += [
            partial(describe, chain) for chain, fit in zip(readers, fits, strict=False) if not fit
        ]
    elif large := chains.too_large():
        return SessionFindings(reasons=(large,))
    else:
        for chain in chains.readers:
            saturated = saturated_view(chain, budget)
            rounds = max(rounds, saturated.rounds)
            if not saturated.finished:
                unfinished.append(chain)
            elif saturated.cyclic or saturated.missed:
                broken.append(partial(_describe_view, chains, chain, saturated, anomalies, words))
            elif saturated.lists is not None and len(chains.nodes) <= MAX_CERTIFIED:
                lists[chain] = saturated.lists

    names = ", ".join(chains.client(chain) for chain in unfinished[:5])
    why = f"the budget ran out with {count(len(unfinished), 'session')} still unchecked ({names})"
    reasons = (Statement(Why.BUDGET, why),) if unfinished else ()
    tried = advise_budget(options) if unfinished else ()
    shown = None if broken or unfinished else certificate(lists)
    return SessionFindings(
        broken, len(broken), reasons, tried, facts={"rounds": rounds}, certificate=shown
    )


def _describe_view(
    chains: Chains,
    chain: int,
    saturated: Saturated,
    anomalies: tuple[str, str],
    words: tuple[str, str],
) -> Violation:
    """Explains why no sequence fits one client's reads."""
    who = chains.history.who(chains.operation[chains.starts[chain]])
    if saturated.missed is None:
        return _describe_cycle(chains, saturated.edges, anomalies[0], words[0].format(who=who))
    read, write = (chains.operation[node] for node in saturated.missed)
    name = chains.history.name(write)
    text = (
        f"{chains.history.did(read)}, the initial value, but {words[1].format(who=who)} {name} "
        "before this read."
    )
    return WitnessBuilder(chains, saturated.edges).pair(
        anomalies[1], text, [saturated.missed[::-1]]
    )
