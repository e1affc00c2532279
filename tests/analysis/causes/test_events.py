"""Causes from the events of the trace and from spans, compared with what the whole recording
shows.
"""

import json
import re

import pytest

import tracekit
from tests.inputs.read.formats.tracing.spans import otlp, span
from tests.support.examples import recording
from tracekit.analysis.causes.calls import miss_of
from tracekit.protocols import Simulation, protocols

CALLS = """
    c1 invoke f=write key=x value=1 time_ns=1000000 request=a
    c1 ok f=write key=x value=1 time_ns=3000000 request=a
    {between}
    c1 invoke f=read key=x time_ns=10000000 request=b
    c1 ok f=read key=x time_ns=12000000 request=b {server}
"""


def cause(between, server="replica.server=r2"):
    (violation,) = tracekit.analyze(
        recording(CALLS.format(between=between, server=server)), check="consistency.linearizable"
    ).violations
    return violation.cause


@pytest.mark.slow
def test_a_message_with_the_key_and_value_shows_when_the_write_arrived():
    found = cause(
        "p send message=4 peer=r2 key=x value=1 time_ns=2000000\n"
        "r2 receive message=4 time_ns=26000000"
    )
    assert found.summary == (
        "r2 served the read 14 ms before the write of 1 reached it. The message from p took 24 ms."
    )


def test_request_ids_show_when_the_server_saw_the_read_and_the_write():
    found = cause(
        "r2 lookup request=b time_ns=11000000\nr2 store request=a time_ns=15000000", server=""
    )
    assert found.summary == "r2 served the read 4 ms before it first recorded the write of 1."


def test_only_the_faults_in_between_and_of_this_server_are_named():
    found = cause("""
        nemesis fault fault.pause fault.process=r2 time_ns=0
        nemesis fault fault.pause-end fault.process=r2 time_ns=500000
        nemesis fault fault.slow fault.process=r3 time_ns=4000000
        nemesis fault fault.partition fault.groups=["r2","p"] time_ns=5000000
        nemesis fault fault.heal time_ns=20000000
        r2 crash time_ns=30000000
    """)
    assert found.summary == (
        "r2 served the read. Between the write and the read, the network was partitioned (r2 | p)."
    )


@pytest.mark.slow
def test_stale_reads_are_attributed_to_their_server_and_its_partition():
    result = tracekit.analyze("raft-stale-reads")
    assert re.fullmatch(
        r"All 5 .* were served by n2, all during the partition at 311.5 ms\.",
        result["consistency.linearizable"].common_cause,
    )
    assert result.violations[0].cause.code == "late-write"


@pytest.mark.slow
def test_the_cause_names_a_deposed_leader_and_its_successor():
    summary = tracekit.analyze("raft-read-index-without-quorum").violations[0].cause.summary
    assert re.search(
        r"n\d still acted as the leader in term \d, although n\d had been elected in term \d",
        summary,
    )


def test_a_history_alone_has_no_cause():
    result = tracekit.analyze("history-stale-read")
    assert result.violations and not any(violation.cause for violation in result.violations)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("protocol", "mutant"),
    [
        ("primary-backup", None),
        ("primary-backup", "volatile-backup"),
        ("causal-kv", None),
        ("raft", "stale-reads"),
    ],
)
def test_causes_agree_with_the_whole_run(protocol, mutant):
    """A server cannot return a value before the write reaches it."""
    compared = 0
    for seed in range(4):
        run = protocols()[protocol].simulate(
            Simulation(3, seed, "async", mutant=mutant, operations=120), None
        )
        result = tracekit.analyze(run, check="consistency.linearizable")
        execution = result.execution
        trace = result.execution.trace
        time = trace.get("true_time_ns").array
        operations = execution.operations
        for violation in (violation for violation in result.violations if violation.cause):
            found = violation.cause
            read = trace.find(violation.culprit)
            response = execution.program_order.of_process(trace.process[read])[trace.seq[read] - 1]
            assert trace.fields(response)["peer"] == found.server
            assert {event.event for event in violation.events} <= {
                event.event for event in found.events
            }
            if found.code == "late-write":
                write = miss_of(violation, execution).write
                arrival = trace.find(found.events[-1].event)
                assert trace.event(arrival).startswith(f"{found.server}:")
                assert time[arrival] >= time[execution.messages.send_of[response]]
                for row in operations.completion[operations.completion >= 0].tolist():
                    fields = trace.fields(row)
                    if (fields["f"], fields["key"], str(fields.get("value"))) == (
                        "read",
                        write.key,
                        write.text,
                    ):
                        assert (
                            fields.get("replica.server") != found.server
                            or time[row] >= time[arrival]
                        )
            compared += 1
    assert compared


@pytest.mark.slow
def test_the_cause_of_a_stale_read_is_found_in_spans(tmp_path):
    def call(number, name, start, **more):
        return span(number, "client", start, start + 4, service="shop", op=name, key="x", **more)

    spans = [
        call(1, "write", 10, value="1"), span(2, "server", 11, 13, 1, "primary"),
        span(3, "producer", 12, 13, 2, "primary"), span(4, "consumer", 38, 39, 0, "replica-2", links=[3], trace=2),
        call(5, "read", 20, result="0"), span(6, "server", 21, 23, 5, "proxy"), span(7, "client", 21, 23, 6, "proxy"),
        span(8, "server", 22, 23, 7, "replica-2"), call(9, "write", 1, value="0"),
    ]  # fmt: skip
    (tmp_path / "spans.json").write_text(json.dumps(otlp(spans)))
    (tmp_path / "shop.toml").write_text(
        'only = { op = "*" }\n[spans]\n[operation]\nf = "op"\nkey = "key"\nargument = "value"\n'
        'answer = "result"\n'
    )
    (violation,) = tracekit.analyze(
        tmp_path / "spans.json", format=str(tmp_path / "shop.toml")
    ).violations
    assert (
        violation.cause.summary
        == "replica-2 served the read 16 ms before the write of 1 reached it."
    )
