"""What the drawn run says that each replica held, and which elections and faults it has."""

import json
from dataclasses import replace

import pytest

import tracekit
from tests.analysis.causes.logs import STORIES, STYLES, write
from tests.analysis.causes.split_store import CALLS, SERVERS, WORDINGS, SplitStore
from tracekit.analysis.causes import server_logs, with_server_events
from tracekit.analysis.causes.around import find_surroundings
from tracekit.analysis.causes.wordings import LEADERSHIP, NETWORK, OUTAGE, read_topic
from tracekit.execution import Execution


def known_values(drawn, server, line=10**9):
    """The values that a server is shown to hold after one of its lines."""
    trace = drawn.trace
    values = {}
    for row in drawn.program_order.rows.tolist():
        fields = trace.fields(row)
        is_own = trace.processes[trace.process[row]].removesuffix(" (log)") == server
        if not is_own or fields.get("name") != "replica.deliver" or fields["line"] > line:
            continue
        if "key" not in fields:
            values.clear()
        elif "value" in fields:
            values[fields["key"]] = json.loads(fields["value"])
        else:
            values.pop(fields["key"], None)
    return values


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize("wording", WORDINGS)
def test_values_messages_and_surroundings_are_those_of_the_store(tmp_path, wording):
    store = SplitStore(tmp_path, wording)
    result = tracekit.analyze(store.files, lines=CALLS)
    drawn = with_server_events(result.execution, ())
    for server in SERVERS:
        for line, held in enumerate(store.held[server], 1):
            assert known_values(drawn, server, line) == held
    assert (drawn.messages.send_of >= 0).sum() == store.messages - len(store.lines["c1"])

    (nearby,) = find_surroundings({"first": result.violations[0]}, result.execution, drawn).values()
    assert [(one.when, one.what, one.source, one.message) for one in nearby] == [
        ("260 ms earlier", "n1: network", "n1.log:28", store.words["cut"]),
        ("257 ms earlier", "n2: leadership", "n2.log:10", store.words["elected"]),
        ("96 ms later", "n1: network", "n1.log:29", store.words["healed"]),
    ]


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("style", STYLES)
def test_replica_values_are_found_in_any_log_style(tmp_path, style):
    files = write(
        tmp_path,
        STORIES["applied-late"],
        style,
        client_style=style if style == "time of day" else "json",
    )
    result = tracekit.analyze(files)
    drawn = with_server_events(result.execution, result.checks)
    assert [known_values(drawn, "replica-2", line)["cart:1"] for line in (1, 2, 3)] == [7, 7, 8]
    assert known_values(drawn, "primary") == {}


@pytest.fixture(scope="module")
def searched(tmp_path_factory):
    """A run in which user:1 is 100 and then 102, and a function that draws it with another log of
    n3.
    """
    store = SplitStore(tmp_path_factory.mktemp("logs"))
    trace = tracekit.analyze(store.files, lines=CALLS).execution.trace
    execution = Execution(replace(trace, fingerprints=()))  # Otherwise a rewritten log is not read.

    def draw(*messages, who="n3", hour=10):
        first = [f"[{who}] applied key=user:1 value=100", f"[{who}] applied key=user:2 value=101"]
        store.files[-1].write_text(
            "".join(f"2026-03-01 {hour}:00:00.500 INFO {one}\n" for one in [*first, *messages])
        )
        return with_server_events(execution, ())

    return draw


@pytest.mark.sweep(slow=9)
@pytest.mark.parametrize(
    ("message", "first", "second"),
    [
        ("applied user:1 100 -> 102", 102, 101),
        ("applied key=user:1 v=100 old_value=100 value=102", 102, 101),
        ("applied 102 to user:1.", 102, 101),
        ("applied /kv/user:1 value='102'", 102, 101),
        ("applied msg=9", 102, 101),
        ("applied key=user:10 value=102", 100, 101),
        ("served key=user:1 value=100", 100, 101),
        ("handling GET key=user:1", 100, 101),
        ("heartbeat from n2", 100, 101),
        ("served key=user:1 value=102", None, 101),
        ("handling PUT key=user:1 value=102", None, 101),
        ("replicate key=user:1 value=102 to=n1", None, 101),
        ("could not apply key=user:1 value=102", None, 101),
        ("ingested key=user:1 value=102", None, 101),
        ("committed key=user:1 value=102", None, 101),
        ("applied key=user:1 value=102.5", None, 101),
        ('applied key=user:1 value="102 more"', None, 101),
        ("applied key=user:1", None, 101),
        ("applied delete key=user:1 value=100", None, 101),
        ("expired key=user:1 value=100", None, 101),
        ("applied user:1=102 user:2=101", None, None),
        ("applied 3 entries", None, None),
        ("installed snapshot path=/data/7", None, None),
        ("restarted", None, None),
        ("restart: done", None, None),
    ],
)
def test_a_value_is_unknown_after_a_line_that_may_have_changed_it(searched, message, first, second):
    values = known_values(searched(f"[n3] {message}"), "n3")
    assert (values.get("user:1"), values.get("user:2")) == (first, second)


def test_threads_are_not_replicas(searched):
    drawn = searched("[apply-2] applied key=user:1 value=102", who="apply-1")
    assert drawn.trace.processes == ("c1", "c2", *SERVERS)
    assert known_values(drawn, "n3")["user:1"] == 102


def test_a_log_on_another_clock_is_not_drawn(searched):
    assert "n3" not in searched(hour=15).trace.processes


@pytest.mark.parametrize(("limit", "most"), [("MAX_LINES", 15), ("MAX_WORDINGS", 2)])
def test_values_are_unknown_beyond_a_limit(searched, monkeypatch, limit, most):
    monkeypatch.setattr(server_logs, limit, most)
    drawn = searched(*["tick"] * 4, "tock", "applied key=user:1 value=102")
    assert known_values(drawn, "n3", 2) == {"user:1": 100, "user:2": 101}
    assert known_values(drawn, "n3") == {}


@pytest.mark.slow
def test_servers_that_share_a_file_with_the_clients(tmp_path):
    store = SplitStore(tmp_path)
    (tmp_path / "all.log").write_text(
        "".join(sorted(line for lines in store.lines.values() for line in lines))
    )
    drawn = with_server_events(tracekit.analyze(tmp_path / "all.log", lines=CALLS).execution, ())
    assert {server: known_values(drawn, server) for server in SERVERS} == store.data


@pytest.mark.parametrize(
    ("message", "topic"),
    [
        ("no heartbeat from n1, became leader for epoch 2", LEADERSHIP),
        ("stepping down, new leader is n2", LEADERSHIP),
        ("partition n1 | n2 n3", NETWORK),
        ("leader n1 is unreachable", NETWORK),
        ("killed n2", OUTAGE),
        ("heartbeat from leader n1", ""),
        ("reset election timer", ""),
        ("compacted partition 3", ""),
        ("host=primary msg=listening", ""),
    ],
)
def test_the_topic_of_a_message_is_extracted(message, topic):
    assert read_topic(message) == topic
