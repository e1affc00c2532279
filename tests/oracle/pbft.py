"""What holds for PBFT, by brute force over pairs and sets of events (Castro & Liskov 1999).

A run is a list of rows in the order in which they happened, of four replicas of which one may be
Byzantine: a quorum is three. Everything is expected to be recorded. Each function returns what
breaks its rule.
"""

from collections.abc import Iterator, Sequence
from itertools import combinations
from typing import Any

Row = dict[str, Any]
QUORUM = 3


def named(rows: Sequence[Row], name: str) -> Iterator[tuple[int, Row]]:
    return ((i, row) for i, row in enumerate(rows) if row["name"] == f"pbft.{name}")


def byzantine(rows: Sequence[Row]) -> set[str]:
    return {row["fault.process"] for row in rows if row["name"] == "fault.byzantine"}


def signer(row: Row) -> str:
    return str(row["peer"] if row["kind"] == "receive" else row["process"])


def about(row: Row) -> tuple[int, int, str]:
    return row["pbft.view"], row["pbft.sequence"], row["pbft.digest"]


def proposals(rows: Sequence[Row]) -> Iterator[tuple[int, str, str, tuple[int, int, str]]]:
    """Place, who has it, who signed it, and what: pre-prepares, alone or in a new view."""
    for i, row in named(rows, "pre_prepare"):
        yield i, row["process"], signer(row), about(row)
    for i, row in named(rows, "new_view"):
        for sequence, digest in zip(
            row["pbft.new_sequences"], row["pbft.new_digests"], strict=True
        ):
            yield i, row["process"], signer(row), (row["pbft.view"], sequence, digest)


def agreement(rows: Sequence[Row]) -> set[Any]:
    """Sequence numbers at which honest replicas executed two requests, but for those where one did
    so in one view: that may have been a batch.
    """
    done = [
        (row["process"], *about(row))
        for _, row in named(rows, "execute")
        if row["process"] not in byzantine(rows)
    ]
    pairs = [
        (one, other)
        for one, other in combinations(done, 2)
        if one[2] == other[2] and one[3] != other[3]
    ]
    return {one[2] for one, _ in pairs} - {one[2] for one, other in pairs if one[:2] == other[:2]}


def validity(rows: Sequence[Row]) -> set[Any]:
    """Requests that somebody proposed and an honest replica executed, first for a client that never
    sent them.
    """
    asked = {(row["pbft.client"], row["pbft.digest"]) for _, row in named(rows, "request")}
    first: dict[Any, Row] = {}
    for _, row in named(rows, "execute"):
        if row["process"] not in byzantine(rows):
            first.setdefault((row["process"], *about(row)[1:]), row)
    proposed = {digest for *_, (_, _, digest) in proposals(rows)}
    never = {
        key for key, row in first.items() if (row["pbft.client"], row["pbft.digest"]) not in asked
    }
    return {key for key in never if key[2] in proposed}


def equivocation(rows: Sequence[Row]) -> set[Any]:
    """Phase, signer, view and sequence number for which an honest replica signed two messages."""
    signed = [("pre_prepare", by, said) for _, _, by, said in proposals(rows)]
    signed += [
        (phase, signer(row), about(row))
        for phase in ("prepare", "commit")
        for _, row in named(rows, phase)
    ]
    return {
        (*one[:2], *one[2][:2])
        for one, other in combinations(set(signed), 2)
        if (*one[:2], *one[2][:2]) == (*other[:2], *other[2][:2]) and one[1] not in byzantine(rows)
    }


def votes(rows: Sequence[Row], phase: str, case: Row, at: int) -> set[str]:
    """Whose matching messages a process had before an event."""
    same = [
        r
        for _, r in named(rows[:at], phase)
        if r["process"] == case["process"] and about(r) == about(case)
    ]
    return {signer(row) for row in same}


def claims(rows: Sequence[Row], name: str) -> Iterator[int]:
    """The first time that each honest replica says so itself."""
    seen = set()
    for i, row in named(rows, name):
        if signer(row) == row["process"] and row["process"] not in byzantine(rows):
            if (row["process"], about(row)) not in seen:
                yield i
            seen.add((row["process"], about(row)))


def last_restart(rows: Sequence[Row], case: Row, at: int) -> int | None:
    """Where the replica last restarted before some place. It may count what it had signed by then,
    even if that was never sent.
    """
    own = [i for i, row in named(rows[:at], "restart") if row["process"] == case["process"]]
    return max(own, default=None)


def pre_prepare(rows: Sequence[Row], case: Row, at: int) -> tuple[bool, str | None]:
    """Whether the replica may have had a pre-prepare before some place, and whose. A primary needs
    none of another; of view 1 only those are judged who know how it began.
    """
    name = case["process"]
    said = about(case)
    signers = [by for i, has, by, what in proposals(rows) if i < at and (has, what) == (name, said)]
    if signers:
        return True, signers[0]
    begun = said[0] == 0 or any(row["process"] == name for _, row in named(rows, "new_view"))
    led = {by for _, _, by, what in proposals(rows) if what[0] == said[0]}
    if name in led:
        return True, name
    return not (begun and led), None


def is_prepared(rows: Sequence[Row], case: Row, at: int) -> bool:
    """Whether the replica had a pre-prepare and two prepares of backups before some place."""
    proposed, primary = pre_prepare(rows, case, at)
    backups = votes(rows, "prepare", case, at)
    crash = last_restart(rows, case, at)
    if crash and pre_prepare(rows, case, crash)[0]:
        backups.add(case["process"])
    return proposed and len(backups - {primary}) >= QUORUM - 1


def is_committed(rows: Sequence[Row], case: Row, at: int) -> bool:
    signers = votes(rows, "commit", case, at)
    crash = last_restart(rows, case, at)
    if crash and is_prepared(rows, case, crash):
        signers.add(case["process"])
    return len(signers) >= QUORUM


def prepared_certificate(rows: Sequence[Row]) -> set[Any]:
    """Commits of requests that are not prepared."""
    return {at for at in claims(rows, "commit") if not is_prepared(rows, rows[at], at)}


def committed_certificate(rows: Sequence[Row]) -> set[Any]:
    """Requests executed without three commits, though the replica had some, then or later: else it
    fetched them.
    """
    had = {(row["process"], about(row)) for _, row in named(rows, "commit")}
    early = {at for at in claims(rows, "execute") if not is_committed(rows, rows[at], at)}
    return {at for at in early if (rows[at]["process"], about(rows[at])) in had}


def checkpoint(rows: Sequence[Row]) -> set[Any]:
    """Checkpoints of which honest replicas signed two states; and those taken for stable with too
    few signatures.
    """
    liars = byzantine(rows)
    states = {
        (r["pbft.sequence"], r["pbft.state"])
        for _, r in named(rows, "checkpoint")
        if signer(r) not in liars
    }
    stable = [(i, r) for i, r in named(rows, "stable_checkpoint") if r["process"] not in liars]
    early = {i for i, row in stable if len(set(row["pbft.signers"])) < QUORUM}
    return {("states", a[0]) for a, b in combinations(states, 2) if a[0] == b[0]} | early


def view_change(rows: Sequence[Row]) -> set[Any]:
    """What the new view of n2 leaves out or invents, where n2 says so itself, else where it is
    first heard.
    """
    found = sorted(named(rows, "new_view"), key=lambda pair: pair[1]["kind"] == "receive")[:1]
    asked = {row["pbft.digest"] for _, row in named(rows, "request")}
    broken: set[Any] = set()
    for _, view in found:
        parts = ("prepared_sequences", "prepared_views", "prepared_digests")
        prepared = list(zip(*(view[f"pbft.{part}"] for part in parts), strict=True))
        new = dict(zip(view["pbft.new_sequences"], view["pbft.new_digests"], strict=True))
        for n in range(view["pbft.stable"] + 1, 6):
            latest = max((v for m, v, _ in prepared if m == n), default=None)
            may_be = {digest for m, v, digest in prepared if (m, v) == (n, latest)}
            if (may_be and new.get(n) not in may_be) or (not may_be and new.get(n) in asked):
                broken.add(n)
        if len(set(view["pbft.signers"])) < QUORUM:
            broken.add("quorum")
    return broken


RULES = {
    "agreement": agreement,
    "validity": validity,
    "equivocation": equivocation,
    "prepared-certificate": prepared_certificate,
    "committed-certificate": committed_certificate,
    "checkpoint": checkpoint,
    "view-change": view_change,
}
