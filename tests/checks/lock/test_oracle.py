"""The checks of locks against their definitions, on small recordings that anybody may have made."""

from typing import Any

from hypothesis import given
from hypothesis import strategies as st

from tests.checks.lock.events import check
from tests.oracle import lock as oracle
from tests.oracle.order import happens_before, message_edges
from tests.support.strategies import examples, with_seq

Row = dict[str, Any]
SERVERS = ("n1", "n2")
CLIENTS = ("c1", "c2", "c3")


@st.composite
def decisions(draw: st.DrawFn, most: int = 6) -> list[Row]:
    """Grants and ends at two servers, with messages between them; tokens as they come."""
    rows: list[Row] = []
    sent = 0
    for _ in range(draw(st.integers(0, most))):
        server = draw(st.sampled_from(SERVERS))
        name = draw(st.sampled_from(["grant", "grant", "release", "expire", "message"]))
        if name == "message":
            sent += 1
            other = SERVERS[1 - SERVERS.index(server)]
            rows.append({"process": server, "kind": "send", "message": sent, "peer": other})
            rows.append({"process": other, "kind": "receive", "message": sent, "peer": server})
            continue
        rows.append(
            {
                "process": server,
                "kind": "internal",
                "name": f"lock.{name}",
                "lock.holder": draw(st.sampled_from(CLIENTS[:2])),
                "lock.token": draw(st.integers(1, 3)),
            }
        )
    return with_seq(rows)


def causal(rows: list[Row]) -> tuple[list[Row], oracle.Pairs]:
    """The events about locks, and which of them happens before which."""
    closure = happens_before(rows, message_edges(rows))
    mine = [i for i, row in enumerate(rows) if str(row.get("name")).startswith("lock.")]
    place = {i: k for k, i in enumerate(mine)}
    return [rows[i] for i in mine], {
        (place[a], place[b]) for a, b in closure if a in place and b in place
    }


def once(rows: list[Row]) -> bool:
    """Whether each grant is told at one place and in one piece: what a second telling means is
    decided elsewhere.
    """
    keys = [(r["lock.holder"], r["lock.token"]) for r in rows if r["name"] == "lock.grant"]
    return len(keys) == len(set(keys))


@given(decisions(), st.booleans())
@examples(100)
def test_mutual_exclusion_agrees_with_the_oracle(rows: list[Row], timed: bool) -> None:
    if timed:
        rows = [{**row, "index": i} for i, row in enumerate(rows)]
    events, order = causal(rows)
    if not once(events):
        return
    before = oracle.certain(events, order, "index" if timed else None)
    found = check(rows, "mutual-exclusion")
    expected = oracle.exclusion(events, before)
    if not any(e["name"] == "lock.grant" for e in events):
        assert str(found.verdict) == "not-applicable"
    else:
        assert str(found.verdict) == expected, (found.reasons, found.violations)


@given(decisions(8))
@examples(100)
def test_token_growth_agrees_with_the_oracle(rows: list[Row]) -> None:
    events, order = causal(rows)
    if not once(events):
        return
    found = str(check(rows, "fencing").verdict)
    falls = oracle.tokens_fall(events, order)
    may_fall = oracle.tokens_may_fall(events, order)
    assert not (found == "violated" and not falls)
    assert not (found == "holds" and may_fall)
    whole = [{**row, "index": i} for i, row in enumerate(rows)]
    certain = oracle.certain([{**e, "index": i} for i, e in enumerate(events)], order, "index")
    verdict = "violated" if oracle.tokens_fall(events, certain) else "holds"
    granted = any(e["name"] == "lock.grant" for e in events)
    assert str(check(whole, "fencing").verdict) == (verdict if granted else "not-applicable")


@given(st.lists(st.tuples(st.sampled_from(["s", "t"]), st.integers(1, 4)), max_size=8))
@examples(100)
def test_accepted_tokens_agree_with_the_oracle(writes: list[tuple[str, int]]) -> None:
    rows: list[Row] = with_seq(
        [
            {"process": p, "kind": "internal", "name": "lock.accept", "lock.token": token}
            for p, token in writes
        ]
    )
    found = str(check(rows, "fencing").verdict)
    if rows:
        assert found == ("violated" if oracle.older_accepted(rows) else "holds")


@given(
    st.lists(
        st.tuples(st.integers(0, 2), st.integers(0, 8), st.integers(0, 6), st.integers(1, 6)),
        max_size=4,
    ),
    st.integers(0, 3),
)
@examples(100)
def test_leases_agree_with_the_oracle(drawn: list[tuple[int, int, int, int]], skew: int) -> None:
    """Every holder's clock is its own; the lease or the end that comes first ends it."""
    rows: list[Row] = []
    spans = []
    for token, (client, start, lease, used) in enumerate(drawn):
        name = f"c{client}.{token}"  # a process of its own, so that no clock goes back
        told = {"process": name, "kind": "internal", "lock.token": token}
        rows.append({**told, "name": "lock.acquire", "time_ns": start, "lock.lease_ns": lease})
        rows.append({**told, "name": "lock.leave", "time_ns": start + used})
        spans.append((name, start, start + min(lease, used)))
    found = check(with_seq(rows), "lease", bounds={"skew_ns": skew})
    if rows:
        assert str(found.verdict) == oracle.leases(spans, skew)


@given(
    st.lists(
        st.tuples(st.sampled_from(CLIENTS), st.sampled_from(["grant", "release", "expire"])),
        max_size=8,
    )
)
@examples(100)
def test_owner_release_agrees_with_the_oracle(drawn: list[tuple[str, str]]) -> None:
    rows: list[Row] = [
        {
            "process": "n1",
            "kind": "internal",
            "seq": i,
            "name": f"lock.{name}",
            "lock.holder": holder,
        }
        for i, (holder, name) in enumerate(drawn)
    ]
    found = check(rows, "owner-release")
    if any(name == "release" for _, name in drawn):
        assert str(found.verdict) == oracle.released_by_other(rows)
    else:
        assert str(found.verdict) == "not-applicable"


@st.composite
def entries(draw: st.DrawFn) -> list[Row]:
    """Processes that enter and leave by themselves, with timestamps, and messages between them."""
    rows: list[Row] = []
    sent = 0
    for _ in range(draw(st.integers(0, 6))):
        process = draw(st.sampled_from(("a", "b", "c")))
        if draw(st.booleans()):
            time = draw(st.integers(1, 5))
            told = {"process": process, "kind": "internal", "lock.timestamp": time}
            rows += [{**told, "name": "lock.grant"}, {**told, "name": "lock.release"}]
        else:
            sent += 1
            other = draw(st.sampled_from([p for p in ("a", "b", "c") if p != process]))
            rows.append({"process": process, "kind": "send", "message": sent, "peer": other})
            rows.append({"process": other, "kind": "receive", "message": sent, "peer": process})
    return with_seq(rows)


@given(entries(), st.booleans())
@examples(100)
def test_timestamp_order_agrees_with_the_oracle(rows: list[Row], timed: bool) -> None:
    if timed:
        rows = [{**row, "index": i} for i, row in enumerate(rows)]
    events, order = causal(rows)
    expected = oracle.order_of_timestamps(
        events, oracle.certain(events, order, "index" if timed else None)
    )
    found = str(check(rows, "timestamp-order").verdict)
    if not events:
        assert found == "not-applicable"
    elif timed:
        assert found == expected
    else:
        assert found in (expected, "unknown")
