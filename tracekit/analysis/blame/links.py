"""Which violations a protocol links, so that one can lead to the other.

`tracekit.analysis.blame.ranking` adds their order.

Happens-before alone links almost everything in a long run, so it cannot tell a consequence from an
independent bug.
"""

from collections.abc import Callable, Mapping
from enum import IntEnum
from typing import Any

from tracekit.base.words import family_of
from tracekit.checks.consistency import ladder
from tracekit.results import CheckResult

GUARANTEES = (
    (
        "raft.commit-stability",
        "smr.exactly-once",
        "lock.mutual-exclusion",
        "paxos.promise-monotonic",
    ),
    (
        "raft.commit-index-monotonic",
        "raft.election-safety",
        "raft.log-matching",
        "raft.leader-completeness",
    ),
    (
        "atomic-commit.agreement",
        "consensus.agreement",
        "generals.agreement",
        "paxos.agreement",
        "pbft.agreement",
    ),
    (
        "raft.state-machine-safety",
        "smr.prefix",
        "smr.slot-agreement",
        "pbft.validity",
        "pbft.execution-order",
    ),
    ("smr.state", "pbft.checkpoint", "consistency.strong-eventual"),
)
"""What protocols achieve by their other rules, from the most direct. At one event, the rule comes
before these."""
LEVELS = (*list(ladder.FORBIDS)[:3], "isolation.causal", *list(ladder.FORBIDS)[3:])
"""The isolation levels, from the weakest."""
FEEDS: Mapping[str, tuple[str, ...]] = {
    "paxos.quorum": ("paxos.validity", "paxos.value-choice"),
    "paxos.promise-monotonic": ("paxos.value-choice",),
    "pbft.prepared-certificate": ("pbft.committed-certificate", "pbft.view-change"),
    "smr.prefix": ("smr.slot-agreement",),
    "smr.slot-agreement": ("smr.prefix",),
    "smr.state": ("pbft.checkpoint",),
    "dht.ring": (
        "dht.lookup",
        "dht.placement",
        "dht.movement",
        "dht.replication",
        "dht.durability",
    ),
    "dht.lookup": ("dht.placement", "dht.movement", "dht.durability"),
    "dht.movement": ("dht.replication", "dht.durability"),
    "dht.replication": ("dht.durability",),
    "lock.mutual-exclusion": ("lock.fencing",),
    "partition.ownership": ("partition.order",),
    "snapshot.chandy-lamport": ("snapshot.consistent",),
    "snapshot.lai-yang": ("snapshot.consistent",),
    "zab.one-leader": ("zab.same-transaction", "zab.same-history"),
    "zab.same-transaction": ("zab.same-history",),
}
"""Outside Raft, a rule can break the guarantees of its family, and the further rules that are
listed here."""
SUBJECTS = {"paxos": "slot", "atomic-commit": "transaction", "lock": "lock"}
"""By family, the fact that names an instance of the protocol. Different instances do not affect
each other."""
NEED_CHANNELS = ("snapshot", "lock", "broadcast")
"""Families whose protocols rely on reliable, ordered channels. The others tolerate a faulty
network."""
OF_STORAGE = ("dht", "partition", "zab")
"""Families of which any rule, if it is broken, can show in what clients see."""


class Link(IntEnum):
    """How closely the protocol links two violations."""

    NONE = 0
    IF_EARLIER = 1
    """The first can lead to the second if it came earlier."""
    DIRECT = 2
    """The first is a step towards the second, such as a vote in the same election, whatever the
    clocks say."""


Facts = Mapping[str, Any]


def _any(cause: Facts, effect: Facts) -> Link:
    return Link.IF_EARLIER


def _same_term(cause: Facts, effect: Facts) -> Link:
    return Link.DIRECT if cause["term"] == effect["term"] else Link.NONE


def _elected_both(cause: Facts, effect: Facts) -> Link:
    leaders_voted_for = {*cause["candidates"]} & {*effect["leaders"]}
    return _same_term(cause, effect) if len(leaders_voted_for) > 1 else Link.NONE


def _forgotten_term(cause: Facts, effect: Facts) -> Link:
    return Link.IF_EARLIER if cause["to"] <= effect["term"] <= cause["from"] else Link.NONE


def _same_election(cause: Facts, effect: Facts) -> Link:
    is_same = (
        cause["term"] == effect["term"]
        and cause.get("candidate", cause.get("leader")) == effect["leader"]
    )
    return Link.DIRECT if is_same else Link.NONE


def _committed_entry(cause: Facts, effect: Facts) -> Link:
    return Link.IF_EARLIER if effect["index"] <= cause["index"] else Link.NONE


def _removed_entry(cause: Facts, effect: Facts) -> Link:
    return Link.IF_EARLIER if effect["index"] >= cause["index"] else Link.NONE


def _stale_commit(cause: Facts, effect: Facts) -> Link:
    committer = effect.get("committed_by", effect.get("process"))
    is_same = cause.get("follower") == committer and cause["index"] == effect["index"]
    return Link.DIRECT if is_same else Link.NONE


def _lost_entry(cause: Facts, effect: Facts) -> Link:
    """An entry that only a follower took to be committed is rightly lost."""
    return Link.NONE if _stale_commit(effect, cause) else _removed_entry(cause, effect)


LOSSES = ("leader-completeness", "commit-stability", "state-machine-safety")
"""The rules of Raft that the loss of a committed entry breaks."""
RAFT: Mapping[str, Mapping[str, Callable[[Facts, Facts], Link]]] = {
    "term-monotonic": dict.fromkeys(("one-vote-per-term", "election-safety"), _forgotten_term),
    "one-vote-per-term": {"election-safety": _elected_both},
    "leader-quorum": {"election-safety": _same_term, "leader-completeness": _same_election},
    "vote-up-to-date": {"leader-completeness": _same_election},
    "election-safety": {"log-matching": _same_term, **dict.fromkeys(LOSSES, _any)},
    "configuration-change": dict.fromkeys(("election-safety", *LOSSES), _any),
    "configuration-in-use": dict.fromkeys(
        ("leader-quorum", "commit-quorum", "election-safety", *LOSSES), _any
    ),
    "commit-quorum": dict.fromkeys(LOSSES, _committed_entry),
    "commit-current-term": dict.fromkeys(LOSSES, _committed_entry),
    "leader-append-only": dict.fromkeys(("log-matching", *LOSSES), _removed_entry),
    "truncate-on-conflict": dict.fromkeys(("commit-quorum", *LOSSES), _removed_entry),
    "snapshot-safety": dict.fromkeys(("commit-index-monotonic", *LOSSES), _any),
    "log-matching": {"state-machine-safety": _any},
    "leader-completeness": dict.fromkeys(LOSSES, _lost_entry),
    "commit-stability": {"commit-index-monotonic": _any, **dict.fromkeys(LOSSES, _lost_entry)},
    "state-machine-safety": dict.fromkeys(
        ("leader-completeness", "commit-stability"), _stale_commit
    ),
}
"""For each rule of Raft, the rules whose proofs rest on it, and when two violations concern the
same thing."""


def link(cause: CheckResult, effect: CheckResult) -> Link:
    """How closely any violation of one check is linked to the first violation of another."""
    if family_of(cause.check) == family_of(effect.check) == "raft":
        return _link_in_raft(cause, effect)
    is_linked = _rests_on(effect.check, cause.check) and _is_same_instance(cause, effect)
    return Link.IF_EARLIER if is_linked else Link.NONE


def _rests_on(effect: str, cause: str) -> bool:
    """Whether a system keeps one rule only as long as it keeps another."""
    if is_of_clients(cause):
        return False
    if effect in FEEDS.get(cause, ()):
        return True
    if family_of(cause) == "channel":
        return family_of(effect) in NEED_CHANNELS
    if family_of(cause) == family_of(effect):
        return rank(cause) < rank(effect)
    # Across families, a protocol's guarantees carry the state machine and what clients see.
    is_above = family_of(effect) == "smr" or is_of_clients(effect) or effect in GUARANTEES[-1]
    is_guarantee = rank(cause)[0] > 0 and cause != "raft.commit-index-monotonic"
    return is_above and (
        family_of(cause) in OF_STORAGE or (is_guarantee and rank(cause) <= rank(effect))
    )


def _link_in_raft(cause: CheckResult, effect: CheckResult) -> Link:
    compare = RAFT.get(cause.check.removeprefix("raft."), {}).get(
        effect.check.removeprefix("raft.")
    )
    if compare is None:
        return Link.NONE
    facts = effect.violations[0].facts
    same_group = [one.facts for one in cause.violations if _group_of(one.facts) == _group_of(facts)]
    return max((compare(one, facts) for one in same_group), default=Link.NONE)


def _group_of(facts: Facts) -> tuple[object, object]:
    return facts.get("cluster"), facts.get("group")


def _is_same_instance(cause: CheckResult, effect: CheckResult) -> bool:
    subject = SUBJECTS.get(family_of(cause.check), "")
    wanted = effect.violations[0].facts.get(subject)
    return wanted is None or any(
        one.facts.get(subject) in (None, wanted) for one in cause.violations
    )


def is_of_clients(check: str) -> bool:
    """Whether a check judges only what clients saw."""
    return family_of(check) in ladder.FAMILIES and check not in GUARANTEES[-1]


def rank(check: str) -> tuple[int, int]:
    """Orders checks from a protocol's rules to its guarantees, and then to what clients see.

    The weakest model comes first.
    """
    if is_of_clients(check):
        strength = LEVELS.index(check) if check in LEVELS else len(ladder.implied(check))
        return len(GUARANTEES) + 1, strength
    return next((level for level, names in enumerate(GUARANTEES, 1) if check in names), 0), 0
