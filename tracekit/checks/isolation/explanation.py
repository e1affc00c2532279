"""Describes anomalies and cycles.

Transactions are named T1, T2, ... in the order in which they are listed.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, isin, order_by, unique
from tracekit.base.statements import Link, Statement
from tracekit.base.words import count, listed
from tracekit.checks.consistency.ladder import ruled_out
from tracekit.checks.isolation.cycles import Cycle, has_phantom, kind_of
from tracekit.checks.isolation.relations import NONE, Edges, Kind
from tracekit.checks.isolation.transactions import F, Transactions
from tracekit.checks.isolation.versions import Versions
from tracekit.checks.rules import witness
from tracekit.results import Violation

MAX_STEPS = 20
"""If the transactions of a finding have more steps than this in total, only the relevant ones are
shown."""
MAX_TRANSACTIONS = 24
"""The middle of a longer cycle is left out."""

SENTENCES: Mapping[str, str] = {
    "thin-air-read": "Thin-air read: {who} {did}, but no transaction wrote that.",
    "garbage-read": "Garbage read: {who} {did}, with an element that no transaction appended.",
    "duplicate-elements": (
        "Duplicate: {who} {did}, with the same element twice. {other} {also} only once."
    ),
    "incompatible-order": (
        "Incompatible order: {who} {did}, and {other} {also}. "
        "A list only grows at its end, so one of the two must begin with the other."
    ),
    "reordered-appends": (
        "Reordered appends: {who} {did}. That is not the order of {other}, which first {also}."
    ),
    "cyclic-versions": (
        "Cyclic versions: {other} {also}, and then {who} {did}, which is an earlier version. "
        "The model's `keys` option says that a key never returns to an earlier version."
    ),
    "internal": (
        "Internal inconsistency: {who} {also}, and then {did}. A transaction sees its own changes."
    ),
    "future-read": "Future read: {who} {did}, before it {also} itself.",
    "G1a": "Aborted read (G1a): {who} {did}. {other} {also}, but aborted.",
    "dirty-update": (
        "Dirty update: {who} {did}. {other} {also} and aborted, "
        "but a committed append was built on that."
    ),
    "G1b": (
        "Intermediate read (G1b): {who} {did}. {other} {also}, "
        "but changed it again before it committed."
    ),
    "non-repeatable-read": (
        "Non-repeatable read: {who} {also}, and then {did}. Its own changes do not explain that."
    ),
    "phantom-read": "Phantom: {who} {also}, and then {did}. Its own changes do not explain that.",
    "lost-update": (
        "Lost update: {other} {also}, and {who} read the same version. "
        "Both changed it and committed, so one changed a version that it had not seen."
    ),
}
"""The anomalies that two steps prove, most severe first."""

PATTERNS: Mapping[str, str] = {
    "dirty write": "the writes of {all} took effect in conflicting orders",
    "circular information flow": "{all} depend on each other's writes",
    "fractured read": "{last} saw one write of {first} and missed another",
    "missed own write": (
        "{last} missed a write of {first}, an earlier transaction of its own client"
    ),
    "causality violation": "{last} saw an effect of {first}, but missed a write of {first} itself",
    "stale read": "{last} missed a write of {first}, which had committed before {last} started",
    "read skew": "{last} missed a write of {first}, although it comes after {first}",
    "long fork": "two readers saw two writes in opposite orders",
    "write skew": "{all} missed each other's writes",
    "phantom": "a scan missed a change to its range that it should have seen",
    "cycle of dependencies": "{first} must come both before and after {last}",
}
"""The common names of cycles, with their descriptions. The last transaction is the one that missed
a write."""


class _WitnessBuilder:
    """Names some transactions and builds the witness that shows them.

    steps: the relevant ones.
    """

    def __init__(self, txns: Transactions, shown: Iterable[int], steps: Int64) -> None:
        self.txns = txns
        self.steps = steps
        last_mentions = reversed(dict.fromkeys(reversed([int(txn) for txn in shown])))
        self.names = {txn: f"T{number}" for number, txn in enumerate(last_mentions, 1)}
        self.whole = isin(txns.steps.txn, list(self.names)).sum() <= MAX_STEPS

    def who(self, step: int) -> str:
        txn = int(self.txns.steps.txn[step])
        return self.names.get(txn) or f"transaction {self.txns.event(txn)}"

    def did(self, step: int, *beside: int) -> str:
        return f"{self.who(step)} {self.txns.describe(step, *beside)}"

    def lines(self, txn: int) -> list[tuple[str, bool]]:
        """The description of each step of a transaction, and whether it is relevant."""
        steps = np.flatnonzero(self.txns.steps.txn == txn)
        shown = (
            steps
            if self.whole or len(steps) <= 2
            else steps[isin(steps, self.steps)][: MAX_STEPS // 2]
        )
        if len(shown) < len(steps):
            rest = [(count(len(steps) - len(shown), "other step" if len(shown) else "step"), False)]
        else:
            rest = []
        return [(self.txns.describe(step), step in self.steps) for step in shown.tolist()] + rest

    def title(self, txn: int) -> str:
        if self.txns.ok[txn]:
            outcome = ""
        elif self.txns.failed[txn]:
            outcome = " (aborted)"
        else:
            outcome = " (outcome unknown)"
        return self.names[txn] + outcome

    def sentence(self, edge: Any) -> str:
        """Says why one transaction precedes another."""
        tail = self.names[edge.tail]
        head = self.names[edge.head]
        if edge.kind == Kind.SESSION:
            why = "the same client ran them in this order"
        elif edge.kind == Kind.REALTIME:
            why = f"{tail} committed before {head} started"
        elif edge.kind == Kind.WR:
            why = f"{self.did(edge.at)}, and {self.did(edge.to, edge.at)}"
        elif edge.kind == Kind.RW:
            why = f"{self.did(edge.at)}, and later {self.did(edge.to)}"
        else:
            shows = "" if edge.via == NONE else f", since {self.did(edge.via, edge.at, edge.to)}"
            why = f"{self.did(edge.at)}, and later {self.did(edge.to)}{shows}"
        return f"{tail} before {head}: {why}."

    def violation(
        self, anomaly: str, summary: str, facts: Mapping[str, Any], cycle: Cycle | None = None
    ) -> Violation:
        txns = self.txns
        lines = {txn: self.lines(txn) for txn in self.names}
        events = [
            (
                txns.row[txn],
                (
                    f"runs {self.title(txn)}: "
                    f"{', '.join(text for text, _ in lines[txn]) or 'no steps'}"
                ),
            )
            for txn in lines
        ]
        ties: dict[tuple[int, int, Statement], dict[str, Any]] = {}
        for group, lead in (
            ((cycle.edges, ""), (cycle.grounds, "This follows from ")) if cycle else ()
        ):
            for edge in (
                group[row]
                for row in np.flatnonzero(isin([group.tail, group.head], list(lines)).all(0))
            ):
                tail = int(edge.tail)
                head = int(edge.head)
                text = lead + self.sentence(edge)
                ends = {"from": txns.event(tail), "to": txns.event(head)}
                kind = Kind(int(edge.kind)).name.lower()
                ties[txns.row[tail], txns.row[head], Statement(Link.ARGUMENT, text)] = ends | {
                    "kind": kind,
                    "text": text,
                    "cyclic": not lead,
                }
        boxes = [
            {"event": txns.event(txn), "name": self.title(txn), "steps": [*map(list, lines[txn])]}
            for txn in lines
        ]
        picture = {"picture": "transactions", "transactions": boxes, "edges": list(ties.values())}
        return witness.violation(
            txns.execution, anomaly, summary, events, facts=facts, ties=ties, moment=picture
        )


def of_steps(txns: Transactions, anomaly: str, at: int, other: int) -> Violation:
    """The violation for one of `SENTENCES`, from the wrong step and the step that proves it
    wrong.
    """
    steps = np.array([at if other == NONE else other, at])
    same_key = np.flatnonzero(
        isin(txns.steps.txn, txns.steps.txn[steps]) & (txns.steps.key == txns.steps.key[at])
    )
    builder = _WitnessBuilder(txns, txns.steps.txn[steps], np.append(steps, same_key))
    did = txns.describe(at, steps[0])
    also = txns.describe(steps[0], at)
    sentence = SENTENCES[anomaly]
    if anomaly == "thin-air-read" and txns.steps.f[at] != F.READ:
        sentence = "Thin-air read: {who} {did}, but no written value explains that."
    # A read of a list may end with the reader's own appends.
    if anomaly == "lost-update" and did != also:
        sentence = sentence.replace(
            "the same version.", "the same version, apart from their own changes."
        )
    summary = sentence.format(who=builder.who(at), did=did, other=builder.who(steps[0]), also=also)
    return builder.violation(
        anomaly,
        summary,
        {"key": txns.keys.text(txns.steps.key[at]), "rules_out": ruled_out(anomaly)},
    )


def of_cycle(versions: Versions, cycle: Cycle, by_visibility: bool) -> Violation:
    """The violation for a cycle.

    by_visibility: see `Decision`.
    """
    txns = versions.txns
    guessed = versions.ambiguous and not (cycle.evident or by_visibility)
    reads = unique(np.where(cycle.edges.kind == Kind.RW, cycle.edges.at, cycle.edges.to))
    if guessed and len(reads) == 1:  # One read would have to both see and miss a write.
        return of_conflict(txns, reads)
    last = order_by(cycle.edges.kind == Kind.RW, txns.end[cycle.edges.tail])[-1]
    ring = cycle.edges[np.roll(np.arange(len(cycle.edges)), -last - 1)]
    cycle, every = (
        Cycle(ring, cycle.grounds[: MAX_TRANSACTIONS // 3], cycle.evident),
        ring + cycle.grounds,
    )
    members = np.delete(
        ring.tail, slice(MAX_TRANSACTIONS // 2, max(len(ring) - MAX_TRANSACTIONS // 2, 0))
    )
    others = np.stack([cycle.grounds.tail, cycle.grounds.head], axis=1).ravel()
    builder = _WitnessBuilder(
        txns, [*others, *members], np.concatenate([every.at, every.to, every.via])
    )
    names = [builder.names[txn] for txn in members.tolist()]
    kind = kind_of(versions, ring)
    pattern = (
        _seen_and_missed(ring)
        if by_visibility and not cycle.evident
        else _pattern(versions, ring, kind)
    )
    kind += (
        "-realtime"
        if Kind.REALTIME in every.kind
        else "-process"
        if Kind.SESSION in every.kind
        else ""
    )
    everybody = listed(names) if len(ring) <= 6 else count(len(ring), "transaction")
    happened = PATTERNS[pattern].format(all=everybody, first=names[0], last=names[-1])
    summary = f"{pattern.capitalize()} ({kind}): {happened}."
    if guessed:
        summary += (
            " The reads do not show which writes they saw. "
            "This is one possibility, and all others have cycles too."
        )
    elif not cycle.evident and Kind.RW not in ring.kind:
        summary += (
            " This order of writes is not recorded. It follows from what this level requires of "
            "reads."
        )
    if len(members) < len(ring):
        summary += (
            f" The {count(len(ring) - len(members), 'transaction')} in the middle of the cycle are "
            "not listed."
        )
    if by_visibility and Kind.SESSION in every.kind:
        summary += (
            " Unlike snapshot and serializable, this level requires each client's transactions to "
            "take effect in order."
        )
    anomaly = pattern.replace(" ", "-") if by_visibility and not cycle.evident else kind
    facts = {"pattern": pattern, "length": len(ring)} | (
        {"rules_out": ruled_out(kind)} if cycle.evident else {}
    )
    return builder.violation(anomaly, summary, facts, cycle)


def of_conflict(txns: Transactions, steps: Int64) -> Violation:
    """The violation for steps that no order explains together.

    It also shows transactions that change their keys.
    """
    shown = steps[: MAX_TRANSACTIONS // 2]
    changes = (
        isin(txns.steps.key, txns.steps.key[shown])
        & (txns.steps.f != F.READ)
        & ~txns.failed[txns.steps.txn]
    )
    nearest = np.flatnonzero(changes)
    nearest = np.sort(nearest[order_by(np.abs(nearest - shown[0]))][: MAX_TRANSACTIONS // 3])
    builder = _WitnessBuilder(
        txns, txns.steps.txn[np.append(nearest, shown)], np.append(nearest, shown)
    )
    clauses = [builder.did(step) for step in shown[:4].tolist()] + [
        count(len(steps) - 4, "more step")
    ] * (len(steps) > 4)
    summary = (
        f"No order of the transactions explains why {listed(clauses)}. "
        "Each order fails for a different reason, so no "
    )
    return builder.violation(
        "no-commit-order", summary + "single cycle shows it.", {"steps": len(steps)}
    )


def _seen_and_missed(ring: Edges) -> str:
    """The entry of `PATTERNS` that says how the reader saw the transaction whose write it
    missed.
    """
    if len(ring) > 2:
        return "causality violation"
    return "missed own write" if ring.kind[0] == Kind.SESSION else "fractured read"


def _pattern(versions: Versions, ring: Edges, kind: str) -> str:
    """The entry of `PATTERNS` that describes a cycle."""
    shape = tuple(Kind(kind).name for kind in ring.kind.tolist())
    if kind in ("G0", "G1c") and ring.kind.max() < Kind.RW:
        return "dirty write" if kind == "G0" else "circular information flow"
    if shape in (("SESSION", "RW"), ("REALTIME", "RW")):
        return "missed own write" if "SESSION" in shape else "stale read"
    if has_phantom(versions, ring):
        return "phantom"
    if kind == "G-single" and ring.kind.max() == Kind.RW:
        return "read skew"
    if shape == ("WR", "RW", "WR", "RW"):
        return "long fork"
    return "write skew" if set(shape) == {"RW"} else "cycle of dependencies"
