"""What long histories use, against the definitions: the sweep for conflicts, single views and
linearizations.
"""

from collections import Counter
from random import Random

import networkx as nx
import numpy as np
import pytest

from tests.checks.consistency.causal.judging import CC, CCV, CM, check_witness
from tests.checks.consistency.many_sessions import sessions_problem
from tests.checks.consistency.programs import trace_of
from tests.oracle.causal import Op
from tracekit import analyze
from tracekit.checks.consistency.causal import checks, linearization, past, views
from tracekit.checks.consistency.causal.linearization import explains, has_one_order
from tracekit.checks.consistency.causal.order import ALL, chains_of
from tracekit.checks.consistency.causal.past import CausalPast
from tracekit.checks.consistency.causal.saturation import saturate
from tracekit.checks.consistency.causal.views import Views
from tracekit.checks.consistency.session_history import session_history
from tracekit.execution import Budget, Execution
from tracekit.kernels.engine import kernels
from tracekit.results import Verdict
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.trace import Trace

PRAM = "consistency.pram"


def random_past(
    seed: int,
) -> tuple[CausalPast, nx.DiGraph, list[tuple[int, int]], list[tuple[int, int, int]]]:
    """Transactions of six chains on two keys: their past, its closure, the writes and the reads."""
    random = Random(seed)
    n = 40
    name = random.sample(range(n), n)
    chain = [random.randrange(6) for _ in range(n)]
    graph = nx.DiGraph()
    last: dict[int, int] = {}
    writes: list[tuple[int, int]] = []
    reads = []
    graph.add_nodes_from(name)
    for node in name:
        if chain[node] in last:
            graph.add_edge(last[chain[node]], node)
        last[chain[node]] = node
        for key in random.choices((0, 1), k=random.randint(0, 2) * (chain[node] > seed % 4)):
            source = random.choice(
                [writer for writer, written in writes if written == key][-4:] or [-1]
            )
            reads.append((node, key, source))
            graph.add_edges_from([(source, node)] if source >= 0 else [])
        writes += [(node, key) for key in (0, 1) if random.random() < 0.4]
    edges = tuple(np.array(graph.edges).T)
    columns = tuple(np.array(reads).T)
    return (
        CausalPast(np.array(name), edges, np.array(chain), columns),
        nx.transitive_closure(graph),
        writes,
        reads,
    )  # type: ignore[arg-type]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("verbatim", "columns", "work"), [(10**6, 100, 0), (0, 100, 0), (0, 2, 0), (0, 4, 10**9)]
)
def test_the_computed_conflicts_imply_all_those_of_the_definition(
    verbatim: int, columns: int, work: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(past, "VERBATIM", verbatim)
    monkeypatch.setattr(past, "MAX_COLUMNS", columns)
    monkeypatch.setattr(past, "kernels", lambda name, **_: kernels(name, work))
    for seed in range(20):
        causal, before, writes, reads = random_past(seed)
        pairs = np.indices((40, 40)).reshape(2, -1)
        assert causal.precedes(*pairs).tolist() == [
            before.has_edge(*pair) for pair in pairs.T.tolist()
        ]
        conflicts = causal.conflicts(*np.array(writes).T, 2, Budget(60))
        ours = {
            (writes[write][0], reads[read][2])
            for write, read in zip(conflicts.write, conflicts.read, strict=True)
        }
        wanted = {
            (writer, source)
            for reader, key, source in reads
            for writer, written in writes
            if written == key and writer != source and before.has_edge(writer, reader)
        }
        graph = nx.DiGraph([*before.edges, *ours])
        assert conflicts.reason is None and ours <= wanted
        assert all(nx.has_path(graph, *pair) for pair in wanted)


def test_a_sweep_says_why_it_stopped(monkeypatch: pytest.MonkeyPatch) -> None:
    causal, _, writes, _ = random_past(0)
    monkeypatch.setattr(past, "MAX_COLUMNS", 2)
    assert "budget" in str(causal.conflicts(*np.array(writes).T, 2, Budget(0)).reason)
    monkeypatch.setattr(past, "MAX_CONFLICTS", 2)
    conflicts = causal.conflicts(*np.array(writes).T, 2, Budget(60))
    assert len(conflicts.read) == 2 and "more than 2 pairs" in str(conflicts.reason)


@pytest.mark.slow
@pytest.mark.parametrize("shortcut", ["views", "one order", "omitted conflicts"])
def test_short_histories_get_the_verdicts_of_the_definitions(
    shortcut: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    if shortcut == "omitted conflicts":
        monkeypatch.setattr(past, "VERBATIM", 0)
    else:
        monkeypatch.setattr(checks if shortcut == "views" else linearization, "MAX_CERTIFIED", 0)
        monkeypatch.setattr(checks, "MAX_SATURATED", 0)
        monkeypatch.setattr(checks, "views", lambda *_, **__: None)
    random = Random(1)
    tally = Counter[tuple[str, str]]()
    for _ in range(60):
        assert sessions_problem((CC, CCV, CM, PRAM), random, tally) == ""


def replicated(random: Random, operations: int) -> list[list[Op]]:
    """Four replicas that now and then take over all newer writes of another.

    The last writer wins.
    """
    stores = [dict[str, int]() for _ in range(4)]
    sessions = [list[Op]() for _ in range(4)]
    for value in range(1, operations):
        at = random.randrange(4)
        key = random.choice("xyz")
        if random.random() < 0.3:
            stores[at] |= {
                k: v for k, v in random.choice(stores).items() if v > stores[at].get(k, 0)
            }
        if random.random() < 0.5:
            stores[at][key] = value
            sessions[at].append(Op("w", key, value))
        else:
            sessions[at].append(
                Op(
                    "r",
                    key,
                    random.choice(stores if random.random() < 0.1 else [stores[at]]).get(key),
                )
            )
    return sessions


@pytest.mark.slow
@pytest.mark.parametrize("work", [0, 10**9])
def test_views_agree_with_saturation(work: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(views, "kernels", lambda name, **_: kernels(name, work))
    random = Random(work)
    outcomes = set()
    for _ in range(25):
        chains = chains_of(Execution(trace_of(replicated(random, 60))))
        for shared in (False, True):
            each = Views(chains, chains.branches, shared)
            for chain in chains.readers:
                saturated = saturate(
                    chains, [chain], ALL if shared else chain, chains.branches, Budget(60)
                )
                assert each.fits(chain) == (not saturated.cyclic and not saturated.missed)
                outcomes.add(None if each.fits(chain) else each.refute(chain).cyclic)
    assert outcomes == {None, True, False}


@pytest.mark.slow
def test_witnesses_of_violated_views_are_valid(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(checks, "MAX_CERTIFIED", 0)
    monkeypatch.setattr(checks, "MAX_SATURATED", 0)
    random = Random(2)
    for _ in range(10):
        for result in analyze(trace_of(replicated(random, 60)), checks=[CM, PRAM]).checks:
            check_witness(result)


def linearizable(random: Random, swapped: bool) -> Trace:
    """Overlapping calls to a register. swapped: the last client reads two writes in the wrong
    order, by its numbers.
    """
    events: list[tuple[float, dict[str, object]]] = []
    value = None
    for call in range(1200):
        writes = random.random() < 0.5
        value = call + 1 if writes else value
        row = {
            "process": f"c{call % 7}",
            "f": "write" if writes else "read",
            "key": "x",
            "value": value,
        }
        events.append(
            (
                call - 3 * random.random(),
                row | {"kind": "invoke", "value": value if writes else None},
            )
        )
        events.append((call + 3 * random.random(), row | {"kind": "ok"}))
    for call, (client, f, seen) in enumerate(
        [("w", "write", -1), ("r", "read", -1), ("w", "write", -2), ("r", "read", -2)]
    ):
        for step, kind in enumerate(("invoke", "ok")):
            row = {
                "process": client,
                "kind": kind,
                "f": f,
                "key": "x",
                "value": seen if step or f == "write" else None,
            }
            events.append(
                (
                    2000 + 2 * call + step,
                    row | {"seq": (call // 2 ^ (swapped and client == "r")) * 2 + step},
                )
            )
    builder = TraceBuilder()
    numbers = Counter[object]()
    for time, row in sorted(events, key=lambda event: event[0]):
        builder.add({"seq": numbers[row["process"]], "time_ns": int(1e6 * (time + 3))} | row)
        numbers[row["process"]] += 1
    return builder.build()


def test_times_suggest_the_order_but_sessions_decide() -> None:
    execution = Execution(linearizable(Random(3), swapped=False))
    assert has_one_order(execution)
    trace = linearizable(Random(3), swapped=True)
    assert not has_one_order(Execution(trace))
    assert {result.verdict for result in analyze(trace, checks=[CC, CCV, CM, PRAM]).checks} == {
        Verdict.VIOLATED
    }


@pytest.mark.slow
def test_an_order_explains_exactly_if_its_replay_does() -> None:
    random = Random(4)
    outcomes = set()
    for _ in range(40):
        program = replicated(random, 6)
        if {op.f for ops in program for op in ops} != {"r", "w"}:
            continue
        sessions = session_history(Execution(trace_of(program))).sessions
        for _ in range(20):
            order = random.sample(range(len(sessions)), len(sessions))
            latest: dict[int, int] = {}
            right = True
            for turn, entry in enumerate(order):
                right &= all(
                    other > entry
                    for other in order[turn + 1 :]
                    if sessions.session[other] == sessions.session[entry]
                )
                if sessions.write[entry]:
                    latest[sessions.key[entry]] = entry
                else:
                    right &= sessions.source[entry] == latest.get(sessions.key[entry], -1)
            assert explains(sessions, np.array(order)) == right
            outcomes.add(bool(right))
    assert outcomes == {True, False}
