"""The rules of hash tables against their brute-force definitions, on runs with mistakes."""

from bisect import bisect_left

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.checks.dht.runs import HOSTS, check, run, trace
from tests.oracle import dht as oracle
from tests.support.strategies import examples
from tracekit.analysis.whole import analyze


def transfers(rows: list[oracle.Row]) -> int:
    """Wrong moves; keys of one call, one host and one arc count once, by the last of them."""
    wrong = oracle.misplaced(rows)
    nodes = oracle.nodes_of(rows)
    last = {
        (row["dht.call"], row["process"], bisect_left(nodes, row["dht.position"])): i
        for i, row in enumerate(rows)
        if row["name"] == "dht.store" and "dht.call" in row
    }
    return len(wrong.intersection(last.values()))


DEFINITIONS = {
    "lookup": lambda rows: len(oracle.wrong_lookups(rows)),
    "ring": lambda rows: len(oracle.wrong_successors(rows)),
    "replication": lambda rows: len(oracle.short_of_copies(rows)),
    "durability": lambda rows: len(oracle.lost(rows)),
    "movement": transfers,
}


@pytest.mark.slow
@examples(80)
@given(st.integers(0, 2**32))
def test_checks_agree_with_the_oracle_where_hosts_go_wrong(seed: int) -> None:
    rows = run(seed, mistakes=True)
    recorded = trace(rows, coverage={host: {"start": True, "end": True} for host in HOSTS})
    found = {name: check(recorded, name).violations_total for name in DEFINITIONS}
    assert found == {name: definition(rows) for name, definition in DEFINITIONS.items()}


@examples(40)
@given(st.integers(0, 2**32))
def test_correct_runs_hold(seed: int) -> None:
    recorded = trace(run(seed, mistakes=False))
    assert analyze(recorded, check=["dht"]).exit_code == 0


def test_the_runs_break_every_rule() -> None:
    """The comparison means nothing for a rule that they never break."""
    runs = [run(seed, mistakes=True) for seed in range(60)]
    for name, definition in DEFINITIONS.items():
        assert sum(bool(definition(rows)) for rows in runs) > 3, name
