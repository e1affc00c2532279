"""theory.cap against its definition, on small runs of clients and servers whose answers are a
matter of chance.
"""

from random import Random
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.oracle import cap as oracle
from tests.support.examples import recording
from tests.support.strategies import examples
from tracekit.analysis.whole import analyze
from tracekit.protocols import Simulation, protocols
from tracekit.results import CheckResult
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

SERVERS = ("n1", "n2", "n3")
CLIENTS = ("c1", "c2")
Row = dict[str, Any]


def run(seed: int) -> list[Row]:
    """Clients write and read two keys; servers get requests, lose them, answer from what they like,
    or never.
    """
    draw = Random(seed)
    now = 0
    rows: list[Row] = []
    open_: dict[str, Row] = {}
    under_way: list[tuple[Row, str]] = []

    def add(process: str, kind: str, **fields: Any) -> Row:
        rows.append({"process": process, "kind": kind, "true_time_ns": now, **fields})
        return rows[-1]

    def send(process: str, peer: str) -> None:
        under_way.append((add(process, "send", message=len(rows), peer=peer), peer))

    for _ in range(draw.randrange(10, 90)):
        now += draw.choice([1, 2, 3, 40])
        client = draw.choice(CLIENTS)
        dice = draw.random()
        if dice < 0.08:
            cut = draw.sample(SERVERS, 3)
            groups = [" ".join(cut[:1]), " ".join(cut[1:])]
            add("nemesis", "fault", name="fault.partition", **{"fault.groups": groups})
        elif dice < 0.14:
            add("nemesis", "fault", name="fault.heal")
        elif dice < 0.5 and under_way:
            sent, receiver = under_way.pop(draw.randrange(len(under_way)))
            if draw.random() < 0.9:
                add(receiver, "receive", message=sent["message"], peer=sent["process"])
                if receiver in SERVERS and draw.random() < 0.8:
                    send(receiver, sent["process"])
        elif client not in open_:
            write = draw.random() < 0.5
            said = {"f": "write", "value": len(rows)} if write else {"f": "read"}
            open_[client] = add(client, "invoke", key=draw.choice("xy"), **said)
            send(client, draw.choice(SERVERS))
        elif dice < 0.7:
            send(client, draw.choice(SERVERS))
        else:
            call = open_.pop(client)
            written = [
                row["value"]
                for row in rows
                if row.get("f") == "write" and row["key"] == call["key"]
            ]
            kind = draw.choice(["ok", "ok", "info", "fail" if call["f"] == "read" else "ok"])
            if call["f"] == "write":
                value = call["value"]
            elif kind == "ok":
                value = draw.choice([None, *written])
            else:
                value = None
            add(
                client,
                kind,
                f=call["f"],
                key=call["key"],
                **({} if value is None else {"value": value}),
            )
    return rows


def trace(rows: list[Row]) -> Trace:
    """The rows as a run of a store that began empty."""
    builder = TraceBuilder((), Run(model="kv:initial=nil"))
    for row in rows:
        builder.add(row)
    return builder.build()


def measure(trace: Trace) -> CheckResult:
    return next(iter(analyze(trace, check="theory.cap").checks), CheckResult())


@examples(100)
@given(st.integers(0, 2**32))
def test_the_check_agrees_with_the_definition(seed: int) -> None:
    rows = run(seed)
    facts = measure(trace(rows)).facts
    if not facts:
        return
    requests = oracle.requests(rows)
    assert facts["requests"] == len(requests)
    assert (facts["unanswered"], facts["waiting"]) == (
        requests.count("unanswered"),
        requests.count("waiting"),
    )
    if facts["stale_reads"] is not None:
        assert (facts["stale_reads"], facts["stale_reads_without_partition"]) == oracle.stale(rows)


@pytest.mark.slow
def test_the_runs_have_everything_that_is_measured() -> None:
    found = [measure(trace(run(seed))).facts for seed in range(60)]
    for name in ("unanswered", "waiting", "stale_reads", "stale_reads_without_partition"):
        assert sum(bool(facts.get(name)) for facts in found) > 1, name


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "given_up"),
    [("raft", "availability"), ("abd", "availability"), ("eventual-kv", "consistency")],
)
def test_each_store_gives_up_the_property_that_it_documents(name: str, given_up: str) -> None:
    found = set()
    for seed in range(4):
        simulation = Simulation(nodes=3, seed=seed, faults=("partition",), operations=300)
        found.update(
            measure(protocols()[name].simulate(simulation, None)).facts.get("given_up", ())
        )
    assert found == {given_up}


def test_clients_without_messages_may_have_asked_any_side() -> None:
    text = """
        run model=register
        c1 invoke  index=0 f=write value=1
        c1 ok  index=1 f=write value=1
        nemesis fault start-partition  index=2
        c1 invoke  index=3 f=read
        c1 fail  index=4 f=read
        nemesis fault stop-partition  index=5
    """
    result = measure(recording(text))
    assert result.remark == (
        "during 1 partition, 1 of 1 request got no response (first: c1:2), "
        "so the system gave up availability"
    )
    assert result.facts["longest"][0]["sides"][0]["processes"] is None


def test_a_failed_compare_and_set_is_a_response() -> None:
    text = """
        run model=cas-register
        nemesis fault fault.partition  index=0 fault.groups=["c1 n1","n2"]
        c1 invoke  index=1 f=cas value="[1,2]"
        c1 fail  index=2 f=cas value="[1,2]"
        nemesis fault fault.heal  index=3
    """
    assert "the only request got a response" in measure(recording(text)).remark
