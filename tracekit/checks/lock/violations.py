"""The wording and the witness of each violation of a lock's rules."""

from collections.abc import Mapping

from tracekit.base.words import duration
from tracekit.checks.lock.events import Locks
from tracekit.checks.lock.holdings import Holdings
from tracekit.checks.lock.numbering import Numbered
from tracekit.checks.lock.picture import lock_violation
from tracekit.checks.lock.returns import Releases
from tracekit.checks.lock.separation import separate
from tracekit.checks.rules.facts import first_difference
from tracekit.results import Violation


def describe_two_holders(
    holdings: Holdings, earlier: int, later: int, is_certain: bool
) -> Violation:
    """Describes the holding `later`, which was granted before `earlier` had ended."""
    locks = holdings.locks
    first_at, second_at = holdings.all.at[[earlier, later]]
    first, second = holdings.holders(earlier, later)
    tokens = holdings.all.token[[earlier, later]]
    lock = locks.lock_name(first_at)
    subject = locks.lock_name(first_at, unnamed="The lock")
    skew = separate(holdings, earlier, later)

    ends = holdings.ended(earlier)
    lease_left = holdings.lasts(earlier, second_at)
    if len(ends):
        did = "released it only at" if locks.named("lock.release")[ends[0]] else "held it until"
        evidence = f" ({first} {did} {locks.event(ends[0])})"
    elif lease_left:
        evidence = f": {first}'s lease had {duration(lease_left)} left"
    else:
        evidence = ", with no release or expiry in between"

    return lock_violation(
        locks,
        "held-by-two",
        f"{subject} was granted to {second} while {first} still held it{evidence}."
        + _skew_note(skew),
        [
            (first_at, locks.begins(first_at)),
            (second_at, f"{locks.begins(second_at)}, while {first} holds it"),
        ],
        facts={"lock": lock, "holders": [first, second], "tokens": tokens[tokens >= 0], **skew},
        rivals=(first_at, second_at),
        missing="" if is_certain else f"{first} releases {lock} after {locks.event(first_at)}",
    )


def describe_foreign_release(holdings: Holdings, release: Releases, victim: int) -> Violation:
    """Describes the release of another's holding, `victim`, which is -1 if it is not recorded."""
    locks = holdings.locks
    at = int(release.at[0])
    asked_at = int(release.asked[0])
    releaser = locks.names[release.who[0]]
    lock = locks.lock_name(at)

    events = []
    if victim >= 0:
        holder = locks.names[holdings.all.holder[victim]]
        granted_at = holdings.all.at[victim]
        events.append((granted_at, locks.begins(granted_at)))
    else:
        holder = locks.names[release.holder[0]]
    if asked_at == at:
        events.append((at, locks.text(at)))
    else:
        events.append((asked_at, f"asks to release {lock}"))
        events.append((at, f"is told that it released {lock}"))

    return lock_violation(
        locks,
        "released-by-other",
        f"{releaser} released {lock} while {holder} held it. Only its holder may release a lock.",
        events,
        facts={"lock": lock, "by": releaser, "holder": holder},
    )


def describe_late_extension(
    locks: Locks, at: int, expired_at: int, holder: str, token: int
) -> Violation:
    """Describes the extension of a lease that had expired."""
    lock = locks.lock_name(at)
    return lock_violation(
        locks,
        "extended-after-expiry",
        f"{locks.name(at)} extended {holder}'s lease on {lock} (token {token}) after it had "
        "expired. An expired lease cannot be extended.",
        [(expired_at, locks.text(expired_at)), (at, locks.text(at))],
        facts={"lock": lock, "holder": holder, "token": token},
    )


def describe_overlapping_leases(holdings: Holdings, earlier: int, later: int) -> Violation:
    """Describes the lease `later`, which began before `earlier` had ended."""
    locks = holdings.locks
    first_at, second_at = holdings.all.at[[earlier, later]]
    first, second = holdings.holders(earlier, later)
    lock = locks.lock_name(first_at)
    skew = separate(holdings, earlier, later)

    summary = f"{second} believed that it held {lock} while {first} still did"
    facts = {"lock": lock, "holders": [first, second], **skew}
    if lease_left := holdings.lasts(earlier, second_at):
        summary += f": by {first}'s clock its lease had at least {duration(lease_left)} left"
        facts["overlap_ns"] = lease_left

    events = [(at, locks.text(at)) for at in (first_at, *holdings.ended(earlier)[:1])]
    events.append((second_at, f"{locks.text(second_at)}, while {first} holds it"))
    return lock_violation(
        locks,
        "leases-overlap",
        f"{summary}.{_skew_note(skew)}",
        events,
        facts=facts,
        rivals=(first_at, second_at),
    )


def describe_grant_out_of_order(holdings: Holdings, grants: Numbered) -> Violation:
    """Describes two grants, of which the first has the larger timestamp."""
    locks = holdings.locks
    first_at, second_at = grants.at
    first, second = (locks.names[holder] for holder in grants.holder)
    larger, smaller = grants.number
    lock = locks.lock_name(first_at)
    skew = holdings.time.excuse(grants.at[:1], grants.at[1:])
    return lock_violation(
        locks,
        "granted-out-of-order",
        f"{first} was granted {lock} with timestamp {larger} before {second} with timestamp "
        f"{smaller}. Requests must be granted in timestamp order.{_skew_note(skew)}",
        [(second_at, f"{locks.text(second_at)} (later)"), (first_at, locks.text(first_at))],
        facts={"lock": lock, "holders": [first, second], "timestamps": grants.number, **skew},
    )


def describe_shared_token(holdings: Holdings, grants: Numbered) -> Violation:
    """Describes grants to different holders that have the same token."""
    locks = holdings.locks
    _, pair = first_difference(grants, "holder")
    first, second = (locks.names[holder] for holder in pair.holder)
    summary = (
        f"{first} and {second} were both granted {locks.lock_name(pair.at[1])} with token "
        f"{pair.number[1]}. Every grant needs a unique token."
    )
    return _token_violation(holdings, "token-given-twice", summary, pair)


def describe_smaller_token(holdings: Holdings, grants: Numbered) -> Violation:
    """Describes two grants, of which the second has the smaller token."""
    larger, smaller = grants.number
    subject = holdings.locks.lock_name(grants.at[1], unnamed="The lock")
    summary = (
        f"{subject} was granted with token {smaller} after token {larger}. "
        "Every grant needs a larger token."
    )
    return _token_violation(holdings, "token-not-larger", summary, grants)


def describe_stale_write(holdings: Holdings, writes: Numbered) -> Violation:
    """Describes two accepted writes, of which the second has the older token."""
    locks = holdings.locks
    at = writes.at[1]
    newer, older = writes.number
    summary = (
        f"{locks.name(at)} accepted a write with token {older} for {locks.lock_name(at)} after one "
        f"with token {newer}. It must reject older tokens."
    )
    return _token_violation(holdings, "older-token-accepted", summary, writes)


def _token_violation(holdings: Holdings, anomaly: str, summary: str, pair: Numbered) -> Violation:
    locks = holdings.locks
    previous_token, token = pair.number
    skew = holdings.time.excuse(pair.at[:1], pair.at[1:])
    return lock_violation(
        locks,
        anomaly,
        summary + _skew_note(skew),
        [(at, locks.text(at)) for at in pair.at],
        facts={
            "lock": locks.lock_name(pair.at[1]),
            "token": token,
            "before": previous_token,
            **skew,
        },
        rivals=pair.at if token == previous_token else (),
    )


def _skew_note(facts: Mapping[str, int]) -> str:
    """The sentence to add to a violation that assumes a shared clock; empty if it does not."""
    skew = facts.get("excused_by_skew_ns")
    if not skew:
        return ""
    return f" If the clocks differ by {duration(skew)} or more, this may not be a violation."
