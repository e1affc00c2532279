"""Zab: an epoch has one leader, a zxid names one transaction, and all servers replay one history.

Junqueira, Reed & Serafini 2011, "Zab: High-performance broadcast for primary-backup systems". A log
on disk does not say what was committed, so these rules are those that also hold for proposals.
Raft's rules would raise
false alarms: a zxid restarts in every epoch, and a server that receives a snapshot keeps its
abandoned proposals.
"""

from collections.abc import Mapping, Sequence
from functools import cached_property, partial
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, isin, max_by_group
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import both, listed
from tracekit.checks.rules.facts import Facts, first_difference
from tracekit.checks.rules.incomplete import Scope, why_incomplete
from tracekit.checks.rules.picture_table import PictureTable
from tracekit.checks.rules.rule import Finding, never, one, rule
from tracekit.checks.rules.timeline import Timeline
from tracekit.results import Violation
from tracekit.vocabulary.zab import describe_transaction


@immutable
class Leaders(Facts):
    """Events at which a server is established as the leader of an epoch."""

    server: Int64
    epoch: Int64


@immutable
class Transactions(Facts):
    """Transactions in logs."""

    server: Int64
    zxid: Int64
    digest: Int64


@immutable
class Links(Facts):
    """Neighbors in a log: `zxid` at position `at` directly follows `previous` at `before`."""

    zxid: Int64
    before: Int64
    previous: Int64


class Zab(Timeline):
    """What the servers of one ensemble logged."""

    @cached_property
    def logged(self) -> Transactions:
        """The transactions of every log, in order."""
        zxid = self.numbers("zab.zxid")
        at = np.flatnonzero(self.named("zab.log") & (zxid >= 0))
        return Transactions(at, self.process[at], zxid[at], self.values("zab.digest")[at])

    @cached_property
    def links(self) -> Links:
        """Only a transaction's first copy counts: a reconnecting server may get proposals again."""
        log = self.logged.first("server", "zxid").by("at")
        return Links(log.at[1:], log.zxid[1:], log.at[:-1], log.zxid[:-1])[np.diff(log.server) == 0]

    @cached_property
    def snapshot(self) -> Int64:
        """Shape (names,): the zxid of each server's newest snapshot; -1 if none is recorded."""
        at = self.named("zab.snapshot")
        return max_by_group(self.process[at], self.numbers("zab.zxid")[at], len(self.names), -1)

    def picture(
        self, positions: Sequence[int], facts: Mapping[str, Any]
    ) -> Mapping[str, Any] | None:
        """What every server has at the zxids in question."""
        table = PictureTable(self, positions)
        log = self.logged
        shown = log[isin(log.zxid, log.zxid[isin(log.at, positions)])].by("zxid")
        if "previous" in facts:
            for at, zxid, when in zip(
                positions, (facts["previous"], facts["zxid"]), ("first", "then"), strict=True
            ):
                table.add(at, self.name(at), when, zxid)
            return table.picture("Adjacent log entries")

        disputed = facts.get("extra", facts.get("zxid"))
        for at, zxid, digest in zip(shown.at, map(hex, shown.zxid), shown.digest, strict=True):
            text = describe_transaction(self.trace.fields(int(self.rows[at]))) or "logged"
            if "processes" in facts and digest >= 0:
                text = f"digest {self.value('zab.digest', at)}"
            table.add(at, self.name(at), zxid, text, wrong=zxid == disputed)
        if "lacks" in facts:
            table.add(positions[-1], facts["lacks"], facts["extra"], "skipped")
        return table.picture("What each server's log has at these zxids", map(hex, shown.zxid))


@rule(
    Zab,
    "zab.one-leader",
    "election",
    "zab.epoch",
    method="leaders by epoch",
    applies=lambda execution: "zab.lead" in execution.trace.names,
    reads=(),
)
def one_leader(zab: Zab) -> Finding:
    """At most one leader is established for an epoch."""
    at = np.flatnonzero(zab.named("zab.lead"))
    leaders = Leaders(at, zab.process[at], zab.numbers("zab.epoch")[at])
    known = leaders[leaders.epoch >= 0].first("epoch", "server")

    def describe(rivals: Leaders) -> Violation:
        names = [zab.name(at) for at in rivals.at]
        epoch = rivals.epoch[0]
        return zab.violation(
            "two-leaders-in-epoch",
            f"{listed(names)} {'both' if len(names) == 2 else 'all'} led epoch {epoch}. "
            "An epoch has at most one leader.",
            [(at, zab.text(at)) for at in rivals.at],
            facts={"epoch": epoch, "leaders": names},
            rivals=rivals.at,
        )

    return one(
        "server",
        per=["epoch"],
        of=known,
        describe=describe,
        certain=known.at >= 0,
        undecided=at[leaders.epoch < 0],
        why=Statement(Why.FIELD_MISSING, "the epoch is not recorded (zab.epoch)"),
    )


log_rule = partial(rule, Zab, applies=lambda execution: "zab.log" in execution.trace.names)


@log_rule("zab.same-transaction", "transaction", "zab.zxid", "zab.digest", method="digests by zxid")
def same_transaction(zab: Zab) -> Finding:
    """A leader proposes one transaction for a zxid, so all copies agree, committed or not."""
    groups = zab.logged.per("zxid")
    copies = groups.where(np.diff(groups.bounds) > 1).facts

    def describe(alike: Transactions) -> Violation:
        pair = first_difference(alike, "digest")[1]
        names = [zab.name(at) for at in pair.at]
        zxid = hex(pair.zxid[0])
        return zab.violation(
            "same-zxid-different-transaction",
            f"{both(names)} logged different transactions as {zxid}. "
            "A zxid must identify the same transaction on all servers.",
            [(at, f"{zab.text(at)}, digest {zab.value('zab.digest', at)}") for at in pair.at],
            facts={"zxid": zxid, "processes": names},
            rivals=pair.at,
        )

    return one(
        "digest",
        per=["zxid"],
        of=copies,
        describe=describe,
        certain=copies.at >= 0,
        undecided=copies.at[copies.digest < 0],
        why=Statement(Why.FIELD_MISSING, "its content is not recorded (zab.digest)"),
    )


@log_rule(
    "zab.log-order", "transaction", "zab.zxid", method="adjacent entries in each log", reads=()
)
def log_order(zab: Zab) -> Finding:
    """A server accepts proposals in the order of their zxids."""
    falls = zab.links[zab.links.zxid < zab.links.previous]

    def describe(case: int) -> Violation:
        name = zab.name(falls.at[case])
        zxid = hex(falls.zxid[case])
        previous = hex(falls.previous[case])
        return zab.violation(
            "zxid-out-of-order",
            f"{name} logged {zxid} after {previous}. A server must log transactions in zxid order.",
            [(at, zab.text(at)) for at in (falls.before[case], falls.at[case])],
            facts={"process": name, "zxid": zxid, "previous": previous},
        )

    return never(falls, describe, examined=len(zab.logged))


@log_rule(
    "zab.same-history",
    "transaction",
    "zab.zxid",
    method="the predecessor of each zxid, after the last snapshot",
    reads=(),
)
def same_history(zab: Zab) -> Finding:
    """Servers that replay a transaction replay the same one before it."""
    links = zab.links[zab.links.previous < zab.links.zxid]

    # A snapshot from the leader leaves holes and abandoned proposals in the log before it.
    snapshot = zab.snapshot[zab.process[links.at]]
    is_consecutive = links.previous + 1 == links.zxid
    is_replayed = is_consecutive | (links.previous >= snapshot)
    by_zxid = links[is_replayed].per("zxid")

    # If a server has no recorded snapshot, an unrecorded one may explain a hole.
    is_certain = is_replayed & (is_consecutive | (snapshot >= 0))
    disputed = by_zxid.where(by_zxid.differ("previous")).facts
    undecided = disputed[isin(disputed.at, links.at[~is_certain])].first("zxid")

    compared_zxids = int((np.diff(by_zxid.bounds) > 1).sum())
    doubts = why_incomplete(zab.execution, Scope("zab", ("zab.zxid",)))
    why = Statement(
        Why.EVENTS_MISSING,
        "the logs differ before it, which a snapshot may explain",
    ).with_step("pass data folders that include the snapshots", in_brackets=True)
    return one(
        "previous",
        per=["zxid"],
        of=links[is_certain],
        describe=partial(_describe_divergence, zab),
        doubt=next(iter(doubts), None),
        examined=compared_zxids - len(undecided),
        undecided=undecided.at,
        why=why,
    )


def _describe_divergence(zab: Zab, links: Links) -> Violation:
    _, pair = first_difference(links, "previous")
    pair = pair.by("previous")
    lacks, has = map(zab.name, pair.at)
    earlier, extra = map(hex, pair.previous)
    zxid = hex(pair.zxid[0])
    events = [pair.before[1], pair.at[1], pair.before[0], pair.at[0]]
    return zab.violation(
        "histories-diverge",
        f"{has} has {extra} before {zxid}, but {lacks} goes from {earlier} straight to "
        f"{zxid}, and no snapshot covers the difference. "
        "All servers must apply the same transactions.",
        [(at, zab.text(at)) for at in events],
        facts={"zxid": zxid, "extra": extra, "has": has, "lacks": lacks},
        rivals=pair.before[1:],
    )
