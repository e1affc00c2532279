"""The rules of Zab against their definitions, and on correct ensembles of which parts are
missing.
"""

from random import Random

from hypothesis import given
from hypothesis import strategies as st

from tests.oracle import zab as oracle
from tests.support.examples import recording
from tests.support.strategies import examples
from tracekit.analysis.whole import analyze

PAIRS = st.lists(st.tuples(st.integers(1, 6), st.integers(0, 1)), min_size=1, max_size=6)


def lines(disks: list[oracle.Disk]) -> list[str]:
    return [
        *(f"zk{k} zab.snapshot zab.zxid={snapshot}" for k, (snapshot, _) in enumerate(disks)),
        *(
            f"zk{k} zab.log zab.zxid={zxid} zab.digest={d}"
            for k, (_, log) in enumerate(disks)
            for zxid, d in log
        ),
    ]


def violations(events: list[str]) -> dict[str, int]:
    return {
        c.check: c.violations_total
        for c in analyze(recording("\n".join(events)), check="zab.*").checks
    }


@examples(100)
@given(
    PAIRS, st.lists(st.tuples(st.integers(0, 3), PAIRS | PAIRS.map(sorted)), min_size=2, max_size=4)
)
def test_checks_agree_with_the_oracle(
    leaders: list[tuple[int, int]], disks: list[oracle.Disk]
) -> None:
    assert violations(
        [f"zk{k} zab.lead zab.epoch={epoch}" for epoch, k in leaders] + lines(disks)
    ) == {
        "zab.one-leader": len(oracle.ambiguous(leaders)),
        "zab.same-transaction": len(oracle.ambiguous([pair for _, log in disks for pair in log])),
        "zab.log-order": len(oracle.out_of_order(disks)),
        "zab.same-history": len(oracle.diverging(disks)),
    }


def ensemble(random: Random) -> list[oracle.Disk]:
    """In each epoch two of three servers take the newer of their histories, and log some of its
    leader's proposals.
    """
    histories = [[1], [1], [1]]
    logs = [[1], [1], [1]]
    snapshots = [0, 0, 0]
    for epoch in range(1, 6):
        quorum = random.sample(range(3), 2)
        chosen = max((histories[k] for k in quorum), key=lambda history: history[-1])
        for k in quorum:
            abandoned = set(histories[k]) - set(chosen)
            if random.random() < 0.3 or snapshots[k] in abandoned:
                snapshots[k] = chosen[-1]
            else:
                logs[k] = [z for z in logs[k] if z not in abandoned] + [
                    z for z in chosen if z not in histories[k]
                ]
            proposals = [(epoch << 32) + n for n in range(1, random.randint(2, 5))]
            histories[k] = chosen + proposals
            logs[k] = logs[k] + proposals
    return [
        (snapshot, [(zxid, zxid) for zxid in log])
        for snapshot, log in zip(snapshots, logs, strict=True)
    ]


@examples(60)
@given(
    st.integers(0, 2**32), st.sampled_from(["nothing", "zab.snapshot", "zk0", "zk1 zab.snapshot"])
)
def test_correct_ensembles_with_parts_left_out(seed: int, left_out: str) -> None:
    assert not any(
        violations(
            [line for line in lines(ensemble(Random(seed))) if left_out not in line]
        ).values()
    )
