"""What is said about small logs that are stuck, or only look so."""

import json
from importlib.resources import files

import jsonschema
import pytest

import tracekit
from tests.analysis.progress.labs import (
    HEARTBEAT,
    LINES,
    NO_COMMIT,
    START,
    WITHOUT_N3,
    agree,
    quoted,
)
from tracekit.analysis.progress.lines import logs
from tracekit.inputs.lines import texts
from tracekit.trace.parquet import write_parquet

REJECTION = "n3 rejects the append: no match at 3"
GO_PANIC = ["panic: boom", "goroutine 7 [running]:", "kv.apply()", "\t/src/kv/apply.go:12 +0x1"]
TRACEBACK = ["Traceback (most recent call last):", '  File "kv.py", line 3, in run', "KeyError: 4"]
FAIL = ["--- FAIL: TestAgree (2.00s)", "    config.go:9: no agreement"]


def campaign(name, others=HEARTBEAT):
    rounds = (
        [f"{name} stands in term {term}", f"{name} ERROR no vote", *others] for term in range(2, 32)
    )
    return [line for lines in rounds for line in lines]


@pytest.fixture(params=["timed", pytest.param("untimed", marks=pytest.mark.slow)])
def analyze(request, tmp_path):
    def run(lines, raw=(), templates=LINES, **keywords):
        if request.param == "timed":
            lines = [
                f"09:{k // 600:02}:{k % 600 / 10:06.3f} {line}" for k, line in enumerate(lines)
            ]
        (tmp_path / "run.log").write_text("\n".join([*lines, *raw]) + "\n")
        return tracekit.analyze(tmp_path / "run.log", lines=templates, **keywords)

    return run


@pytest.mark.slow
def test_the_new_line_is_quoted_and_not_the_most_frequent_one(analyze):
    noise = ["n2 ERROR metrics are off", *HEARTBEAT]
    result = analyze([*noise * 30, *WITHOUT_N3, *[*noise, *noise, REJECTION] * 30])
    assert result.exit_code == 0
    assert result.stall.is_stuck
    assert quoted(result) == [REJECTION]
    schema = json.loads(files("tracekit").joinpath("result.schema.json").read_text())
    jsonschema.validate(result.to_json(), schema)


@pytest.mark.slow
def test_the_errors_of_a_minority_that_is_cut_off_are_no_lead(analyze):
    result = analyze([*NO_COMMIT, *campaign("n3")])
    assert (result.stall.kind, result.stall.waiting) == ("commit", ("n1",))
    assert "n3 ERROR no vote" not in quoted(result)


@pytest.mark.slow
def test_a_minority_that_is_cut_off_is_no_stall(analyze):
    assert analyze([*WITHOUT_N3, *campaign("n3")]).stall is None
    assert analyze([*WITHOUT_N3, *campaign("n3")], checks="progress").exit_code == 0


@pytest.mark.slow
def test_a_last_survivor_is_not_taken_for_a_minority_that_is_cut_off(analyze):
    assert analyze([*START, *campaign("n3", ())], checks="progress").exit_code == 3
    result = analyze([*START, "test stops n1", "test stops n2", *campaign("n3", ())])
    assert result.stall.is_stuck
    assert result.stall.notes[-1].text == "n1 and n2 crashed and did not come back."


@pytest.mark.slow
def test_a_silent_server_is_named_with_its_own_last_line(analyze):
    lines = [*WITHOUT_N3, "n3 waits for its mutex", "tester pings n3", *HEARTBEAT * 40]
    result = analyze(lines, checks="progress")
    assert result.exit_code == 3
    assert quoted(result) == ["n3 waits for its mutex"]
    assert analyze(lines, ["--- PASS: TestAgree (2.00s)"]).stall is None


@pytest.mark.slow
def test_a_follower_that_only_ticks_may_be_cut_off(analyze):
    lines = [*WITHOUT_N3, *[*HEARTBEAT, "n3 ticks"] * 40]
    assert analyze(lines).stall is None
    assert analyze(lines, checks="progress").exit_code == 3


@pytest.mark.slow
def test_a_follower_may_catch_up_by_a_snapshot_that_is_not_described(analyze):
    idle = [*HEARTBEAT, "n3 receives a heartbeat"] * 40
    assert analyze([*WITHOUT_N3, *idle]).stall.is_stuck
    assert analyze([*WITHOUT_N3, "n3 installs snapshot 4", *idle]).stall is None


@pytest.mark.slow
def test_a_deposed_leader_owes_no_commit(analyze):
    assert (
        analyze([*NO_COMMIT, "n2 stands in term 2", "n2 leads term 2", *HEARTBEAT * 40]).stall
        is None
    )


@pytest.mark.slow
def test_the_entry_of_a_deposed_leader_is_a_lead_for_a_failed_test(analyze):
    stall = analyze([*NO_COMMIT, "n2 leads term 2", *HEARTBEAT * 40], FAIL).stall
    assert not stall.is_stuck
    assert stall.notes[0].text.startswith("n1 led term 1 and took entry 4")


@pytest.mark.slow
def test_a_test_that_passes_may_end_without_a_majority_on_purpose(analyze):
    lines = [*NO_COMMIT, *HEARTBEAT * 40]
    assert analyze(lines, ["  ... Passed --"]).stall is None
    assert analyze(lines, ["  ... Passed --"], checks="progress").exit_code == 3


def test_a_log_without_any_event_gets_its_panic_quoted(analyze):
    assert "panic: boom" in quoted(analyze(HEARTBEAT, GO_PANIC))


@pytest.mark.slow
def test_the_messages_of_one_batch_are_no_rounds(analyze):
    burst = ["n1 gets an ack", "n3 accepts entries"] * 30
    assert analyze([*START, *agree(33, ("n1", "n2"))], burst).stall is None


@pytest.mark.slow
def test_asking_for_progress_does_not_hide_two_leaders(analyze):
    result = analyze([*START, "n2 leads term 1"], checks="progress")
    assert [violation.check for violation in result.violations] == ["raft.election-safety"]


@pytest.mark.slow
def test_work_whose_end_is_not_described_names_the_line(analyze):
    result = analyze([*NO_COMMIT, *HEARTBEAT * 40], templates=LINES[:4], checks="progress")
    assert result.exit_code == 3
    assert "=> commit" in result["progress"].tried[0]


@pytest.mark.slow
def test_a_template_that_never_matches_still_gets_the_lines(analyze):
    templates = [*LINES[:4], "{process} commits {index} => commit"]
    with pytest.raises(tracekit.TracekitError, match=rf"(?s)TK212.*40 × {REJECTION}"):
        analyze([*START[:3], *[*HEARTBEAT, REJECTION] * 40], templates=templates)


@pytest.mark.slow
def test_a_failed_test_is_quoted_but_is_no_evidence(analyze):
    result = analyze(NO_COMMIT, FAIL, checks="progress")
    assert result.exit_code == 0
    assert (result.stall.state, result.stall.kind) == ("noted", "commit")
    assert quoted(result)[-1] == "config.go:9: no agreement"


@pytest.mark.slow
def test_a_failed_test_without_open_work_names_a_server_that_fell_silent(analyze):
    lines = [*START, *[*HEARTBEAT, "n3 ticks"] * 5, "n3 locks its mutex", *HEARTBEAT * 40]
    assert analyze(lines).stall is None
    assert quoted(analyze(lines, FAIL))[0] == "n3 locks its mutex"


@pytest.mark.slow
def test_stopping_all_servers_neither_hides_nor_lengthens_a_wait(analyze):
    shutdown = ["test stops n1", "test stops n2", "test stops n3"]
    assert analyze([*NO_COMMIT, *HEARTBEAT * 40, *shutdown]).stall.is_stuck
    assert analyze([*NO_COMMIT, *shutdown, *HEARTBEAT * 40]).stall is None


@pytest.mark.slow
def test_a_real_server_that_ends_in_an_election_gets_its_errors_quoted(tmp_path):
    log = tmp_path / "s1.log"
    stands = '[INFO]  raft: entering candidate state: node="Node at a:1 [Candidate]" term='
    lines = [f"{stands}2", "[INFO]  raft: election won: term=2 tally=2", f"{stands}3"]
    for ending, expected in (([], None), (["[ERROR] raft: no route"], ["[ERROR] raft: no route"])):
        log.write_text("".join(f"2031-03-04T09:00:00.000Z {line}\n" for line in [*lines, *ending]))
        result = tracekit.analyze(log)
        assert (result.stall and quoted(result)) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("seconds", "is_stuck"), [(10, False), (50, True)])
def test_the_last_server_to_be_shut_down_may_campaign_for_a_while(tmp_path, seconds, is_stuck):
    stands = 'raft: entering candidate state: node="Node at a:1 [Candidate]" term='
    lines = [*(f"{stands}{term}" for term in range(2, seconds)), "agent: Caught signal: terminated"]
    stamped = (f"2031-03-04T09:00:{k:02}.000Z [INFO]  {line}\n" for k, line in enumerate(lines))
    (tmp_path / "s1.log").write_text("".join(stamped))
    assert (tracekit.analyze(tmp_path / "s1.log").stall is not None) == is_stuck


@pytest.mark.slow
def test_the_errors_that_a_real_leader_repeats_to_the_end_are_a_remark(tmp_path):
    won = "[INFO]  raft: election won: term=2 tally=2"
    error = "[ERROR] raft: failed to install snapshot"
    for ending, expected in (([], [error]), (["[INFO]  agent: synced"] * 10, None)):
        lines = [won, *[error] * 50, *ending]
        (tmp_path / "s1.log").write_text("".join(f"2031-03-04T09:00:00Z {one}\n" for one in lines))
        result = tracekit.analyze(tmp_path / "s1.log")
        assert (result.stall and quoted(result)) == expected


@pytest.mark.slow
def test_a_panic_far_above_the_end_of_a_log_is_found(analyze):
    assert analyze(START, [*GO_PANIC, *GO_PANIC[1:] * texts.ENDING]).stall.kind == "panic"


@pytest.mark.slow
def test_a_candidate_that_commits_again_is_not_cut_off(analyze):
    lines = [*WITHOUT_N3, "n3 stands in term 2", *[*HEARTBEAT, REJECTION, "n3 commits 3"] * 30]
    assert analyze(lines).stall.is_stuck


@pytest.mark.slow
def test_the_next_test_in_a_file_does_not_lengthen_a_wait(analyze):
    lines = ["=== RUN A", *NO_COMMIT, "=== RUN B", *HEARTBEAT * 40]
    assert analyze(lines).stall is None
    assert analyze(lines, GO_PANIC).stall.kind == "panic"


@pytest.mark.slow
def test_leaders_that_depose_each_other_are_a_remark(analyze):
    lines = list(START)
    for term in range(2, 12):
        old, new = ("n2", "n1") if term % 2 else ("n1", "n2")
        lines += [
            f"{new} stands in term {term}",
            f"{old} follows in term {term}",
            f"{new} leads term {term}",
        ]
    assert analyze(lines).stall.kind == "leader-churn"
    assert analyze([*lines, *HEARTBEAT * 20]).stall is None


@pytest.mark.slow
@pytest.mark.parametrize(
    ("panic", "message"),
    [
        (GO_PANIC, "panic: boom"),
        (["ERROR hit a fatal fault", "kv.BadRecordException: 0"], "kv.BadRecordException: 0"),
        (TRACEBACK, "KeyError: 4"),
        (["thread 'main' panicked at src/kv.rs:3:9:", "no such key"], "no such key"),
        (['Exception in thread "main" Boom', "\tat Kv.run(Kv.java:3)"], "at Kv.run(Kv.java:3)"),
    ],
)
def test_a_panic_counts_unless_the_process_comes_back(analyze, panic, message):
    result = analyze(START, panic, checks="progress")
    assert result.exit_code == 1
    assert message in quoted(result)
    assert analyze(START, [*panic, *agree(4)]).stall is None


@pytest.mark.slow
def test_a_test_that_timed_out_shows_where_goroutines_are_blocked(analyze):
    idle = ["goroutine 2 [chan receive, 9 minutes]:", "\t/src/kv/loop.go:5"]
    locked = ["goroutine 3 [semacquire, 9 minutes]:", "\t/go/sync/mutex.go:8", "\t/src/kv/put.go:7"]
    result = analyze(START, ["panic: test timed out after 10m0s", *idle * 3, *locked])
    assert quoted(result)[1:] == ["/src/kv/put.go:7 (waits for a lock)"]


@pytest.mark.slow
def test_a_converted_log_does_not_pass_without_its_other_lines(analyze, tmp_path):
    write_parquet(analyze(START, GO_PANIC).execution.trace, tmp_path / "run.parquet")
    assert tracekit.analyze(tmp_path / "run.parquet", checks="progress").exit_code == 3


@pytest.mark.slow
@pytest.mark.parametrize(("start", "code"), [(START, 0), (WITHOUT_N3, 3)])
def test_a_log_that_ends_early_is_no_pass_if_its_server_owes_work(tmp_path, start, code):
    for second, line in enumerate([*start, *HEARTBEAT * 10]):
        with (tmp_path / f"{line[:2]}.log").open("a") as log:
            log.write(f"09:00:{second:02}.000 {line}\n")
    result = tracekit.analyze(sorted(tmp_path.glob("*.log")), lines=LINES, checks="progress")
    assert (result.exit_code, result.stall) == (code, None)


@pytest.mark.slow
def test_a_log_that_ends_early_is_found_among_many(tmp_path):
    servers = [f"n{k}" for k in range(1, 26)]
    lines = [*START[:2], *agree(1, servers), *agree(2, servers[:-1]), *HEARTBEAT * 10]
    for second, line in enumerate(lines):
        with (tmp_path / f"{line.split()[0]}.log").open("a") as log:
            log.write(f"09:{second // 60:02}:{second % 60:02}.000 {line}\n")
    paths = [tmp_path / f"{name}.log" for name in servers]
    result = tracekit.analyze(paths, lines=LINES, checks="progress")
    assert result.exit_code == 3
    assert "the log of n25 ends" in result["progress"].reasons[0]


@pytest.mark.slow
def test_a_draft_that_leaves_lines_unread_does_not_show_progress(tmp_path):
    lines = ["n1 became candidate in term 1", "n1 became leader in term 1"]
    lines += ["n2 became candidate in term 2", "n2 became leader in term 2", "n2 takes order 7"]
    (tmp_path / "run.log").write_text("".join(f"09:00:0{k} {one}\n" for k, one in enumerate(lines)))
    result = tracekit.analyze(tmp_path / "run.log", checks="progress")
    assert "not understood" in result["progress"].reasons[0]


@pytest.mark.slow
def test_ctrl_c_is_no_panic(analyze):
    assert analyze(START, [*TRACEBACK[:2], "KeyboardInterrupt"]).stall is None


@pytest.mark.slow
def test_a_dump_of_all_stacks_does_not_hide_the_loop_before_it(analyze):
    result = analyze([*NO_COMMIT, *[*HEARTBEAT, REJECTION] * 30], [*GO_PANIC, *GO_PANIC[1:] * 200])
    assert {REJECTION, "panic: boom"} <= set(quoted(result))


@pytest.mark.slow
def test_a_log_that_is_longer_than_what_is_kept_has_the_same_story(analyze, monkeypatch):
    monkeypatch.setattr(logs, "REACH", 100)
    monkeypatch.setattr(texts, "REACH", 100)
    result = analyze([*HEARTBEAT * 300, *WITHOUT_N3, *[*HEARTBEAT, REJECTION] * 400])
    assert result.stall.is_stuck
    assert quoted(result) == [REJECTION]


@pytest.mark.slow
def test_each_container_is_a_log_of_its_own(tmp_path):
    lines = [*WITHOUT_N3, *[*HEARTBEAT, REJECTION] * 19]
    wrapped = [
        f"{line[:2]}-1  | 09:{k // 60:02}:{k % 60:02}.000 {line}" for k, line in enumerate(lines)
    ]
    (tmp_path / "compose.log").write_text("\n".join(sorted(wrapped)) + "\n")
    result = tracekit.analyze(tmp_path / "compose.log", lines=LINES)
    assert result.stall.is_stuck
    assert quoted(result) == [REJECTION]


@pytest.mark.slow
def test_one_stuck_group_is_found_among_healthy_ones(analyze):
    templates = [line.replace(" =>", " of {group} =>") for line in LINES[:5]]
    lines = [
        f"{line} of g{group}" for group in range(5) for line in (NO_COMMIT if group == 2 else START)
    ]
    result = analyze([*lines, *HEARTBEAT * 40], templates=templates)
    assert result.stall.summary.startswith("Nothing was committed in group g2")


@pytest.mark.parametrize(
    ("error", "is_stuck"), [("no-leader", True), ("precondition-failed", False)]
)
def test_a_failed_call_is_progress_unless_it_was_not_served(tmp_path, error, is_stuck):
    steps = [":type :invoke", f":type :fail, :error :{error}"] * 20
    lines = [
        f"{{:process 0, :f :cas, :value [1 2], :time {k}000000000, {step}}}\n"
        for k, step in enumerate(steps, 1)
    ]
    (tmp_path / "history.edn").write_text("".join(lines))
    assert (tracekit.analyze(tmp_path / "history.edn").stall is not None) == is_stuck


CALLS = [
    "{process} writes {value} => call f=write",
    "{process} is done => ok",
    "{process} gives up => info?",
    "test stops {process} => crash?",
]


def served(times):
    return [line for k in range(times) for line in (f"c1 writes {k}", "c1 is done")]


@pytest.mark.slow
def test_a_client_that_hangs_among_served_ones_is_no_pass(analyze):
    lines = [*served(5), "c2 writes 99", *served(40)]
    assert analyze(lines, templates=CALLS).stall is None
    result = analyze(lines, templates=CALLS, checks=["progress"])
    assert result["progress"].verdict is tracekit.Verdict.UNKNOWN
    assert (result.stall.waiting, result.stall.source) == (("c2",), "run.log:11")


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "rest", [served(2), ["c2 gives up", *served(40)], ["test stops c2", *served(40)]]
)
def test_a_call_that_is_recent_or_was_given_up_does_not_hang(analyze, rest):
    result = analyze([*served(40), "c2 writes 99", *rest], templates=CALLS, checks=["progress"])
    assert result["progress"].verdict is tracekit.Verdict.HOLDS
