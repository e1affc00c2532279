"""Causes from the servers' own logs, which no mapping reads."""

import gzip
import json
import tarfile
from pathlib import Path

import jsonschema
import pytest

import tracekit
from tests.analysis.causes.logs import FIRST, SERVED, STORIES, STYLES, at_replica, write
from tracekit.analysis.causes import with_server_events
from tracekit.errors import TracekitError
from tracekit.inputs.recognize.mentions import names_write
from tracekit.inputs.recognize.server_line import Stage, split_header, stage_of

LATE = STORIES["late-write"]
LATE_SUMMARY = (
    "replica-2 served the read 14 ms before it applied the write of 8. "
    "The message from primary took 115 ms."
)
NO_VALUES = ("primary.value", "replica-1.value", "replica-2.value")


def cause(files, **settings):
    (violation,) = tracekit.analyze(files, **settings).violations
    return violation.cause


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize(
    ("code", "summary"),
    [
        ("late-write", LATE_SUMMARY),
        (
            "applied-late",
            (
                "replica-2 had received the write of 8, but applied it only 14 ms after it served "
                "the read."
            ),
        ),
        (
            "not-applied",
            "replica-2 had received the write of 8, but no record shows that it applied it.",
        ),
        (
            "missing-write",
            "has no record of the write of 8. It was sent there by primary in message 4.",
        ),
        ("had-write", "replica-2 served the read 94 ms after it applied the write of 8."),
        ("overwritten", "In between, it applied the write of 7, which the read returned."),
    ],
)
def test_the_cause_says_what_the_replica_had_received(tmp_path, code, summary):
    found = cause(write(tmp_path, STORIES[code]))
    assert (found.code, found.server) == (code, "replica-2")
    assert summary in found.summary


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("style", sorted(STYLES.keys() - {"time of day"}))
@pytest.mark.parametrize("client_style", ["logging", "json"])
def test_the_cause_is_the_same_in_any_log_style(tmp_path, style, client_style):
    assert cause(write(tmp_path, LATE, style, client_style=client_style)).summary == LATE_SUMMARY


@pytest.mark.slow
def test_times_of_day_are_compared_only_with_other_times_of_day(tmp_path):
    assert cause(write(tmp_path, LATE, "time of day")).summary == LATE_SUMMARY
    assert cause(write(tmp_path, LATE, "time of day", client_style="logging")).code == "server"


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize("without", [NO_VALUES, ("replica-2.key", "replica-2.value"), ("msg",)])
def test_messages_lead_to_lines_that_do_not_name_the_write(tmp_path, without):
    assert cause(write(tmp_path, LATE, without=("req", *without))).summary == LATE_SUMMARY


@pytest.mark.slow
@pytest.mark.parametrize("without", [("node", "msg", *NO_VALUES), ("node", "req")])
def test_the_server_is_found_if_the_client_does_not_name_it(tmp_path, without):
    found = cause(write(tmp_path, [*LATE, SERVED], without=without))
    assert found.summary.startswith(
        "replica-2 served the read 15 ms before it applied the write of 8."
    )


@pytest.mark.slow
def test_without_a_server_there_is_no_cause(tmp_path):
    assert cause(write(tmp_path, LATE, without=("node", "req"))) is None


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize(
    ("story", "ahead_ms"), [("had-write", 5000), ("late-write", -5000), ("late-write", -14)]
)
def test_a_wrong_clock_orders_nothing(tmp_path, story, ahead_ms):
    assert (
        cause(write(tmp_path, STORIES[story], ahead_ms=ahead_ms)).summary
        == "replica-2 served the read."
    )


@pytest.mark.slow
def test_a_declared_skew_hides_a_smaller_gap(tmp_path):
    assert cause(write(tmp_path, LATE), skew="20ms").code == "server"


@pytest.mark.slow
def test_the_servers_own_log_orders_whatever_its_clock_shows(tmp_path):
    files = write(tmp_path, [*STORIES["had-write"], SERVED], ahead_ms=5000, without=())
    assert (
        cause(files).summary == "replica-2 served the read 95 ms after it applied the write of 8."
    )


@pytest.mark.slow
def test_a_server_that_logs_no_writes_is_not_said_to_lack_one(tmp_path):
    assert cause(write(tmp_path, [SERVED], without=())).code == "server"


@pytest.mark.slow
def test_a_line_about_a_failure_is_not_mistaken_for_the_write(tmp_path):
    found = cause(write(tmp_path, [FIRST, at_replica(206, "dropped", 8, 4)]))
    assert (
        found.summary == "replica-2 served the read 94 ms after it first recorded the write of 8."
    )
    assert any("dropped" in event.logged for event in found.events)


@pytest.mark.slow
def test_one_file_for_all_loggers(tmp_path):
    (log,) = write(tmp_path, LATE, merged=True)
    mapping = tmp_path / "api.toml"
    mapping.write_text(r"""
        only = { call = ["GET", "PUT"] }
        [text]
        pattern = '^(?<time>\S+ \S+) INFO \[(?<who>\S+)\] (?<call>\w+) (?<pairs>.*)'
        [operation]
        process = "who"
        f = { column = "call", values = { GET = "read", PUT = "write" } }
        key = "key"
        argument = { column = "value", when = { call = ["PUT"] } }
        answer = "value"
        "replica.server" = "node"
        end = { column = "time", unit = "iso" }
        duration = "took"
    """)
    assert cause(log, format=str(mapping)).summary == LATE_SUMMARY


@pytest.mark.slow
def test_the_story_quotes_the_logs_and_the_witness_stays(tmp_path):
    result = tracekit.analyze(write(tmp_path, LATE))
    (violation,) = result.violations
    assert [step.source for step in violation.story] == [
        "api.log:2",
        "api.log:4",
        "primary.log:4",
        "api.log:5",
        "replica-2.log:2",
    ]
    for step in violation.story:
        file, _, number = step.source.partition(":")
        assert step.logged == (tmp_path / file).read_text().splitlines()[int(number) - 1]
        assert step.logged[24:70] in str(result)
    assert violation.events[-1].event == violation.culprit == violation.story[-2].event
    schema = json.loads((Path(tracekit.__file__).parent / "result.schema.json").read_text())
    jsonschema.validate(result.to_json(), schema)


@pytest.mark.slow
def test_the_servers_lines_can_be_drawn(tmp_path):
    result = tracekit.analyze(write(tmp_path, LATE))
    drawn = with_server_events(result.execution, result.required)
    send, receive = map(drawn.trace.find, ("primary:4", "replica-2:2"))
    assert len(drawn.trace) == len(result.execution.trace) + 8  # four sends and four applies
    assert drawn.messages.send_of[receive] == send


@pytest.mark.slow
def test_compressed_and_archived_logs(tmp_path):
    files = write(tmp_path, LATE)
    with tarfile.open(tmp_path / "logs.tar", "w") as archive:
        for file in files:
            archive.add(file, file.name)
            file.with_suffix(".log.gz").write_bytes(
                gzip.compress(file.read_bytes().replace(b"\n", b"\r\n"))
            )
    assert cause(sorted(tmp_path.glob("*.gz"))).summary == LATE_SUMMARY
    assert cause(tmp_path / "logs.tar", format="infer").summary == LATE_SUMMARY


def test_a_file_that_a_trace_names_is_never_opened(tmp_path):
    (tmp_path / "secret.txt").write_text("hidden\n" * 9)
    place = {"source": str(tmp_path / "secret.txt"), "line": 1, "process": "c", "key": "x"}
    calls = [
        ("invoke", "write", 1),
        ("ok", "write", 1),
        ("invoke", "read", None),
        ("ok", "read", 2),
    ]
    lines = [json.dumps(place | {"kind": kind, "f": f, "value": value}) for kind, f, value in calls]
    (tmp_path / "run.jsonl").write_text("\n".join(lines))
    result = tracekit.analyze(tmp_path / "run.jsonl", model="kv:initial=null", complete=True)
    assert result.violations and "hidden" not in json.dumps(result.to_json())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "line"),
    [
        ("other.log", "flushall: nothing is left of cart:1"),
        ("primary-2.log", "hello, PUT cart:1 to be 9 please"),
        ("replica-2.log", "applied key=cart:1 and then ran flushall to take charge"),
    ],
)
def test_an_unreadable_log_that_may_matter_is_still_an_error(tmp_path, name, line):
    (api, *_) = write(tmp_path, LATE, client_style="json")
    (tmp_path / name).write_text(f"{line}\n")
    with pytest.raises(TracekitError, match="TK201"):
        tracekit.analyze([api, tmp_path / name])


@pytest.mark.parametrize(
    ("text", "is_named"),
    [
        ("applied key=cart:1 value=8", True), ('{"key":"cart:1","value":8}', True), ("set cart:1 = 8.", True),
        ("wrote 8 to cart:1", True), ("write cart:1 8 (c1 #2)", True), ("cas cart:1 [7,8]", True),
        ("cart:1 7 -> 8", True), ("PUT /kv/cart:1 value='8'", True),
        ("applied key=cart:10 value=8", False), ("applied key=cart:1 value=80", False),
        ("applied key=cart:1 value=8.5", False), ("applied key=cart:1 msg=8", False), ("cart:1 8 -> 9", False),
        ("key=cart:1 old_value=8", False), ("cas cart:1 [8,9]", False), ("key=mycart:1 value=8", False),
    ],
)  # fmt: skip
def test_a_write_in_free_text(text, is_named):
    assert names_write(text, "cart:1", "8") is is_named


@pytest.mark.parametrize(
    ("line", "names", "stage"),
    [
        ("2026-03-01 10:00:00,1 INFO [apply-thread] got x=1", ["apply-thread"], Stage.RECEIVED),
        ("replica-2  | 10:00:00 WARN could not apply x=1", ["replica-2"], Stage.MENTIONED),
        ("INFO:replica-2:applied x=1", ["replica-2"], Stage.APPLIED),
        ("10:00:00 replica-2 INFO replicated x=1", ["replica-2"], Stage.MENTIONED),
        ("10:00:00 applied: x=1", [], Stage.APPLIED),
        ("10:00:00 [primary] PUT x=1 forwarded to replica-2", ["primary"], Stage.SENT),
        ('[web] ::1 - - [01/Mar/2026 10:00:00] "GET /x HTTP/1.1" 200 -', ["web"], Stage.SERVED),
    ],
)
def test_a_line_is_split_into_its_writer_and_its_replication_stage(line, names, stage):
    header, message = split_header(line)
    assert (header, stage_of(message, ["x"])) == (names, stage)


def healthy(folder, *at_replica_2):
    """The logs without their stale read, and with more lines in replica-2's."""
    files = write(folder, STORIES["had-write"])
    api = folder / "api.log"
    replica = folder / "replica-2.log"
    api.write_text(api.read_text().replace("value=7 node=replica-2", "value=8 node=replica-2"))
    replica.write_text(
        replica.read_text() + "".join(f"2026-03-01 10:00:00,{line}\n" for line in at_replica_2)
    )
    return files


STALE_CALL = "502 INFO [worker-3] GET key=cart:1 value=7 node=replica-2 status=200 took=2ms"


@pytest.mark.slow
def test_a_call_in_a_servers_log_is_not_skipped(tmp_path):
    assert tracekit.analyze(healthy(tmp_path))
    assert tracekit.analyze(healthy(tmp_path, STALE_CALL), skew=0).exit_code == 1


@pytest.mark.slow
def test_a_call_at_the_end_of_a_long_servers_log_is_not_skipped(tmp_path):
    files = healthy(
        tmp_path, *["450 INFO [replica-2] applied key=cart:2 value=1 msg=9"] * 280_000, STALE_CALL
    )
    with pytest.raises(TracekitError, match=r"replica-2\.log"):
        tracekit.analyze(files)


@pytest.mark.slow
def test_a_write_in_a_servers_log_invents_no_violation(tmp_path):
    files = healthy(tmp_path, "502 INFO [worker-3] PUT key=cart:1 value=9 status=200 took=2ms")
    with files[0].open("a") as api:
        api.write(
            "2026-03-01 10:00:00,602 INFO [worker-1] GET key=cart:1 value=9 node=replica-2 "
            "status=200 took=2ms\n"
        )
    assert not tracekit.analyze(files).violations


@pytest.mark.slow
def test_servers_with_a_draft_of_their_own_are_still_checked(tmp_path):
    (api, *_) = write(tmp_path, LATE, client_style="json")
    lines = {
        "primary": [f"send message {number} to replica-1" for number in (1, 2)],
        "replica-1": [
            *(f"received message {number} from primary" for number in (1, 2)),
            "applied it",
        ],
    }
    for name, own in lines.items():
        stamped = (
            f"2026-03-01 10:00:00,10{k} INFO [{name}] {line}\n" for k, line in enumerate(own)
        )
        (tmp_path / f"{name}.log").write_text("".join(stamped))
    result = tracekit.analyze([api, *(tmp_path / f"{name}.log" for name in lines)])
    assert result["channel.delivery"].examined["received"] == 2
