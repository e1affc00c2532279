"""Describes anomalies and cycles.

Transactions are named T1, T2, ... in the order in which they are listed.
"""

from collections.abc import Iterable, Mapping
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, concat, isin, order_by, unique
from tracekit.base.statements import Link, Statement
from tracekit.base.words import count, listed
from tracekit.checks.consistency.history import history_of
from tracekit.checks.consistency.ladder import ruled_out
from tracekit.checks.isolation.cycles import Cycle, has_phantom, kind_of
from tracekit.checks.isolation.relations import NONE, Edges, Kind
from tracekit.checks.isolation.transactions import F, Transactions
from tracekit.checks.isolation.versions import Versions
from tracekit.checks.rules import witness
from tracekit.results import ORDERINGS, Violation

Ties = dict[tuple[int, int, Statement], dict[str, Any]]
"""The edges of a witness, each with what the picture needs to draw it."""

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
        "Lost update: {other} {also}, and {who} read the same version{apart}. "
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

GUESSED_SOURCES = (
    "The reads do not show which writes they saw. "
    "This is one possibility, and all others have cycles too."
)
INFERRED_ORDER = (
    "This order of writes is not recorded. It follows from what this level requires of reads."
)
NEEDS_SESSION_ORDER = (
    "Unlike snapshot and serializable, this level requires each client's transactions to "
    "take effect in order."
)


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
        shown = steps
        if not self.whole and len(steps) > 2:
            shown = steps[isin(steps, self.steps)][: MAX_STEPS // 2]

        lines = [(self.txns.describe(step), step in self.steps) for step in shown.tolist()]
        hidden = len(steps) - len(shown)
        if hidden:
            lines.append((count(hidden, "other step" if len(shown) else "step"), False))
        return lines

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
            # The write is a later version, but it may have been made before the read.
            why = f"{self.did(edge.at)}, and so missed that {self.did(edge.to)}"
        else:
            shows = "" if edge.via == NONE else f", since {self.did(edge.via, edge.at, edge.to)}"
            why = f"{self.did(edge.at)}, and later {self.did(edge.to)}{shows}"
        return f"{tail} before {head}: {why}."

    def violation(
        self, anomaly: str, summary: str, facts: Mapping[str, Any], cycle: Cycle | None = None
    ) -> Violation:
        txns = self.txns
        events = []
        boxes = []
        for txn in self.names:
            title = self.title(txn)
            lines = self.lines(txn)
            steps = ", ".join(text for text, _ in lines) or "no steps"
            events.append((txns.row[txn], f"runs {title}: {steps}"))
            boxes.append({"event": txns.event(txn), "name": title, "steps": [*map(list, lines)]})

        ties: Ties = {}
        if cycle:
            ties |= self._describe_edges(cycle.edges, cyclic=True)
            ties |= self._describe_edges(cycle.grounds, cyclic=False)
        picture = {"picture": "transactions", "transactions": boxes, "edges": list(ties.values())}
        return witness.violation(
            txns.execution, anomaly, summary, events, facts=facts, ties=ties, moment=picture
        )

    def _describe_edges(self, edges: Edges, cyclic: bool) -> Ties:
        """Describes the edges between named transactions."""
        txns = self.txns
        lead = "" if cyclic else "This follows from "
        is_shown = isin([edges.tail, edges.head], list(self.names)).all(axis=0)
        ties: Ties = {}
        for row in np.flatnonzero(is_shown):
            edge = edges[row]
            tail = int(edge.tail)
            head = int(edge.head)
            text = lead + self.sentence(edge)
            ties[txns.row[tail], txns.row[head], Statement(Link.ARGUMENT, text)] = {
                "from": txns.event(tail),
                "to": txns.event(head),
                "kind": Kind(int(edge.kind)).name.lower(),
                "text": text,
                "cyclic": cyclic,
            }
        return ties


def of_steps(txns: Transactions, anomaly: str, at: int, other: int) -> Violation:
    """The violation for one of `SENTENCES`, from the wrong step and the step that refutes it."""
    steps = np.array([at if other == NONE else other, at])
    same_key = np.flatnonzero(
        isin(txns.steps.txn, txns.steps.txn[steps]) & (txns.steps.key == txns.steps.key[at])
    )
    builder = _WitnessBuilder(txns, txns.steps.txn[steps], concat(steps, same_key))
    did = txns.describe(at, steps[0])
    also = txns.describe(steps[0], at)
    sentence = SENTENCES[anomaly]
    if anomaly == "thin-air-read" and txns.steps.f[at] != F.READ:
        sentence = "Thin-air read: {who} {did}, but no written value explains that."

    # A read of a list may end with the reader's own appends.
    apart = ", apart from their own changes" if did != also else ""
    summary = sentence.format(
        who=builder.who(at), did=did, other=builder.who(steps[0]), also=also, apart=apart
    )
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
    is_guessed = versions.ambiguous and not (cycle.evident or by_visibility)
    reads = unique(np.where(cycle.edges.kind == Kind.RW, cycle.edges.at, cycle.edges.to))
    if is_guessed and len(reads) == 1:  # One read would have to both see and miss a write.
        return of_conflict(txns, reads)

    ring = _end_at_missed_write(txns, cycle.edges)
    all_edges = ring + cycle.grounds
    grounds = cycle.grounds[: MAX_TRANSACTIONS // 3]
    half = MAX_TRANSACTIONS // 2
    members = np.delete(ring.tail, slice(half, max(len(ring) - half, 0)))
    bystanders = np.stack([grounds.tail, grounds.head], axis=1).ravel()
    steps = np.concatenate([all_edges.at, all_edges.to, all_edges.via])
    builder = _WitnessBuilder(txns, [*bystanders, *members], steps)

    adya_kind = kind_of(versions, ring)
    kind = adya_kind + _suffix_for_order(all_edges)
    if by_visibility and not cycle.evident:
        pattern = _seen_and_missed(ring)
        anomaly = pattern.replace(" ", "-")
    else:
        pattern = _pattern(versions, ring, adya_kind)
        anomaly = kind

    names = [builder.names[txn] for txn in members.tolist()]
    sentences = [_describe_cycle(pattern, kind, names, len(ring))]
    if is_guessed:
        sentences.append(GUESSED_SOURCES)
    elif not cycle.evident and Kind.RW not in ring.kind:
        sentences.append(INFERRED_ORDER)
    if len(members) < len(ring):
        hidden = count(len(ring) - len(members), "transaction")
        sentences.append(f"The {hidden} in the middle of the cycle are not listed.")
    if by_visibility and Kind.SESSION in all_edges.kind:
        sentences.append(NEEDS_SESSION_ORDER)

    facts: dict[str, Any] = {"pattern": pattern, "length": len(ring)}
    if cycle.evident:
        facts["rules_out"] = ruled_out(kind)
    history = txns.execution.derive(history_of)
    is_proof = cycle.is_justified and not is_guessed and not versions.is_ordered_by_time
    if history.operations.real_time.has_several_sources and is_proof:
        timed = all_edges[all_edges.kind == Kind.REALTIME]
        facts[ORDERINGS] = history.orderings(timed.tail, timed.head)
    shown = Cycle(ring, grounds, cycle.evident)
    return builder.violation(anomaly, " ".join(sentences), facts, shown)


def _end_at_missed_write(txns: Transactions, ring: Edges) -> Edges:
    """Rotates a cycle so that it ends with its latest anti-dependency, as `PATTERNS` expects."""
    last = order_by(ring.kind == Kind.RW, txns.end[ring.tail])[-1]
    return ring[np.roll(np.arange(len(ring)), -last - 1)]


def _suffix_for_order(edges: Edges) -> str:
    """Returns what Elle adds to the name of a cycle that needs real time or session order."""
    if Kind.REALTIME in edges.kind:
        return "-realtime"
    if Kind.SESSION in edges.kind:
        return "-process"
    return ""


def _describe_cycle(pattern: str, kind: str, names: list[str], length: int) -> str:
    everybody = listed(names) if length <= 6 else count(length, "transaction")
    happened = PATTERNS[pattern].format(all=everybody, first=names[0], last=names[-1])
    return f"{pattern.capitalize()} ({kind}): {happened}."


def of_conflict(txns: Transactions, steps: Int64) -> Violation:
    """The violation for steps that no order explains together.

    It also shows transactions that change their keys.
    """
    shown = steps[: MAX_TRANSACTIONS // 2]
    on_same_key = isin(txns.steps.key, txns.steps.key[shown])
    changes = np.flatnonzero(on_same_key & (txns.steps.f != F.READ) & ~txns.failed[txns.steps.txn])
    nearest_first = changes[order_by(np.abs(changes - shown[0]))]
    relevant = concat(np.sort(nearest_first[: MAX_TRANSACTIONS // 3]), shown)
    builder = _WitnessBuilder(txns, txns.steps.txn[relevant], relevant)

    clauses = [builder.did(step) for step in shown[:4].tolist()]
    if len(steps) > 4:
        clauses.append(count(len(steps) - 4, "more step"))
    summary = (
        f"No order of the transactions explains why {listed(clauses)}. "
        "Each order fails for a different reason, so no single cycle shows it."
    )
    return builder.violation("no-commit-order", summary, {"steps": len(steps)})


def _seen_and_missed(ring: Edges) -> str:
    """The entry of `PATTERNS` for how the reader saw the transaction whose write it missed."""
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
