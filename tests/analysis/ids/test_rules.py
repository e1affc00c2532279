"""What each rule proves, and what leaves it undecided."""

import pytest

from tests.analysis.ids.support import analyze, outcome

ONCE = "charged at most once"
THEN = "queued followed by charged"
AFTER = "shipped only after charged"
HEALTHY = "1 queued o-1 / 2 charged o-1 / 3 queued o-2 / 4 charged o-2 / 5 queued o-3"
ECHOES = "7 charged o-3 / 8 o-1 returned charged / 9 o-2 returned charged / 11 o-3 returned charged"
TRACEBACK = 'Traceback (most recent call last): /   File "a.py", line 3, in pay /     log("charged") / KeyError: 7'


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("more", "rule", "expected", "if_complete"), [
    ("9 idle", THEN, "unknown", "o-3"),
    ("999 idle", f"{THEN} within 1s", "unknown", "o-3"),
    ("1999 idle", f"{THEN} within 1s", "o-3", "o-3"),
    ("1999 charged o-3", f"{THEN} within 1s", "o-3", "o-3"),
    ("9 queued o-3 / 11 Charged o-3.", THEN, "holds", "holds"),
    ("9 charged o-3 / 11 queued o-3", THEN, "unknown", "o-3"),
    ("9 o-3 is out of stock", f'{THEN} or "out of stock" or lost', "holds", "holds"),
    ("9 o-3 is out of stock", f'{THEN} or "out of stokc"', "unknown", "unknown"),
    ("9 o-3 was not charged", THEN, "unknown", "o-3"),
    ("9 o-3 was already charged", THEN, "holds", "holds"),
    ("9 charged somebody", THEN, "unknown", "o-3"),
    ("9 idle", "queued followed by shipped", "unknown", "unknown"),
    ("9 shipped o-3", AFTER, "unknown", "o-3"),
    ("9 shipped o-3 / 9 charged o-3", AFTER, "o-3", "o-3"),
    ("9 charged o-3 / 9 shipped o-3", AFTER, "holds", "holds"),
])  # fmt: skip
def test_a_missing_step_needs_a_deadline_or_complete_logs(more, rule, expected, if_complete):
    assert outcome(f"{HEALTHY} / {more}", rule) == expected
    assert outcome(f"{HEALTHY} / {more}", rule, complete=True) == if_complete


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(("more", "rule", "expected"), [
    ("9 charged o-1", ONCE, "o-1"),
    ("9 charged o-1 and o-2", ONCE, "o-1 o-2"),
    ("9 charged o-1 again, by PayPal", ONCE, "o-1"),
    ("9 o-1 is already charged", ONCE, "holds"),
    ("9 o-1 could not be charged", ONCE, "holds"),
    ("9 loaded o-1 charged=false", ONCE, "holds"),
    ("9 recharged o-1", ONCE, "holds"),
    ("9 charged o-11", ONCE, "unknown"),
    ("9 charged o-11 / 11 charged o-2", ONCE, "o-2"),
    (ECHOES, ONCE, "unknown"),
    (f"{ECHOES} / 12 charged o-2", ONCE, "o-2"),
    (f"9 ERROR o-1 raised / {TRACEBACK}", ONCE, "holds"),
    (f"9 ERROR o-1 raised / {TRACEBACK}", "never KeyError", "o-1"),
    (r'9 o-1 {"stack": "Error\n    at charged (a.js:3)"}', ONCE, "holds"),
    ("9 o-1 will be charged", ONCE, "holds"),
    ("9 o-1 failed=0", "never failed", "holds"),
    ("9 o-1 PaymentFailed", "never failed", "unknown"),
    ("9 mailed o-1", "never failed", "holds"),
    ("9 canceled o-1", "never cancelled", "unknown"),
    ("9 payment_failed o-1", "never failed", "unknown"),
    ("9 o-1 timed_out", 'never "timed out"', "unknown"),
    ("9 o-1 échoué", "never échoué", "o-1"),
    ("9 订单o-1支付失败", "never 失败", "o-1"),
    ("9 o-1 said a.b(c", "never a.b(c", "o-1"),
    ("9 cancelled o-3", "never both cancelled and charged", "holds"),
    ("9 cancelled o-2", "NEVER BOTH cancelled AND charged", "o-2"),
])  # fmt: skip
def test_a_step_is_a_whole_word_that_a_line_affirms(more, rule, expected):
    assert outcome(f"{HEALTHY} / {more}", rule) == expected


def test_settling_ends_the_run_but_does_not_begin_it():
    assert outcome(HEALTHY, THEN, settle=5) == "o-3"
    assert outcome(f"{HEALTHY} / 9 shipped o-3", AFTER, settle=5) == "unknown"


@pytest.mark.slow
def test_a_deadline_must_pass_in_every_log_that_has_the_step():
    logs = {"a.log": f"{HEALTHY} / 5001 idle", "b.log": "7 charged o-2"}
    assert outcome(logs, f"{THEN} within 1s") == "unknown"
    logs["b.log"] += " / 5001 idle"
    assert outcome(logs, f"{THEN} within 1s") == "o-3"


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("worker", "skew", "expected"), [
    ("475 charged o-1", None, "holds"),
    ("474 charged o-1", None, "o-1"),
    ("474 charged o-1", "1s", "holds"),
    ("495 charged o-1", "1ms", "o-1"),
    ("09:00:00 charged o-1", None, "holds"),
    ("08:59:58 charged o-1", None, "o-1"),
    ("2026-03-04T11:00:00.601+02:00 charged o-1", None, "holds"),
    ("2026-03-04 07:00:00.601 charged o-1", None, "unknown"),
    ("2026-03-04 11:00:00.101 charged o-1", None, "unknown"),
    ("2026-03-04 07:00:00.601 charged o-1", 0, "o-1"),
    ("1 started / charged o-1", None, "unknown"),
    ("charged o-1", None, "unknown"),
])  # fmt: skip
def test_the_order_between_logs_allows_for_their_clocks(worker, skew, expected):
    logs = {"web.log": "501 queued o-1", "worker.log": worker}
    assert outcome(logs, "charged only after queued", complete=True, skew=skew) == expected


@pytest.mark.parametrize(("queued", "charged", "rule", "expected"), [
    ("04", "03", "charged only after queued", "unknown"),
    ("04", "03", THEN, "unknown"),
    ("04", "03.900", "charged only after queued", "unknown"),
    ("04", "04", "charged only after queued", "holds"),
    ("04.900", "04", "charged only after queued", "holds"),
    ("04.900", "04", THEN, "holds"),
    ("04", "06", f"{THEN} within 2s", "holds"),
    ("04", "07", f"{THEN} within 2s", "unknown"),
    ("04", "08", f"{THEN} within 2s", "o-1"),
])  # fmt: skip
def test_rounded_times_prevent_a_violation_but_earn_no_pass(queued, charged, rule, expected):
    logs = {
        "web.log": f"2026-03-04 09:00:{queued} queued o-1",
        "worker.log": f"2026-03-04 09:00:{charged} charged o-1",
    }
    assert outcome(logs, rule, complete=True) == expected
    if expected == "unknown":
        assert outcome(logs, rule, complete=True, skew="1s") == "holds"


@pytest.mark.slow
def test_a_worker_may_be_cut_off_before_its_first_step():
    logs = {"web.log": "1 queued o-1 / 2 queued o-2", "w1.log": "3 charged o-1 / 5001 idle"}
    assert outcome(logs | {"w2.log": "1 ready"}, f"{THEN} within 1s") == "unknown"
    assert outcome(logs | {"w2.log": "1 ready / 5001 idle"}, f"{THEN} within 1s") == "o-2"


def test_no_deadline_passes_before_a_log_begins():
    web = "1 queued o-1 / 3001 queued o-2 / 3602 queued o-3"
    logs = {"web.log": web, "worker.log": "3501 charged o-2 / 9001 idle"}
    assert outcome(logs, f"{THEN} within 1s") == "o-3"


@pytest.mark.slow
def test_dates_without_a_year_keep_their_order():
    web = {"web.log": "Dec 31 23:59:58 queued o-1"}
    assert outcome(web | {"w.log": "Jan  1 00:00:01 charged o-1"}, f"{THEN} within 5s") == "holds"
    assert outcome(web | {"w.log": "Jan  2 20:10:01 charged o-1"}, THEN) == "holds"


def test_a_rule_can_be_named_like_any_check():
    assert outcome(HEALTHY, ONCE, check="rule.*") == "holds"


def test_concatenated_logs_are_ordered_by_their_times():
    log = "3 charged o-1 / 901 charged o-2 / 5 queued o-1 / 803 queued o-2"
    assert outcome(log, THEN, complete=True) == "holds"


@pytest.mark.slow
def test_processes_that_share_a_file_may_log_out_of_order():
    log = "3 INFO worker: charged o-1 / 5 INFO web: queued o-1"
    for rule in (THEN, "charged only after queued"):
        assert outcome(log, rule, complete=True) == "unknown"
        assert outcome(log, rule, complete=True, order="times") == "holds"
        assert outcome(log, rule, complete=True, order="lines") == "o-1"
        assert outcome(log.replace("worker", "web"), rule, complete=True) == "o-1"


@pytest.mark.slow
def test_a_log_without_times_has_an_order_but_no_deadlines():
    assert outcome("queued o-1 / charged o-1", THEN) == "holds"
    assert outcome("queued o-1 / charged o-1", f"{THEN} within 1s") == "unknown"
    assert outcome("queued o-1 / charged o-1 / charged o-1", ONCE) == "o-1"


@pytest.mark.slow
def test_a_copy_of_a_log_accuses_nobody():
    logs = {"app.log": HEALTHY, "all.log": HEALTHY}
    assert outcome(logs, ONCE) == "unknown"
    assert outcome(logs, ONCE, repeats="drop") == "holds"
    assert outcome(logs, ONCE, repeats="keep") == "o-1 o-2"


def test_a_finding_names_ten_ids_and_shows_all_lines_of_the_first():
    web = " / ".join(f"1 queued o-{number}" for number in range(12))
    worker = " / ".join(f"{ms} charged o-{number}" for ms in (5, 9) for number in range(12))
    result = analyze({"web.log": f"{web} / 11 closed o-0", "worker.log": worker}, ONCE)
    first = result.violations[0]
    assert result["rule.charged-at-most-once"].violations_total == 12
    assert first.summary.endswith("o-8, o-9 and 2 more.")
    assert [step.source for step in first.story] == [
        "web.log:1",
        "worker.log:1",
        "worker.log:13",
        "web.log:13",
    ]


@pytest.mark.parametrize(("skew", "expected"), [(None, "unknown"), (0, "a")])
def test_a_skew_of_0_declares_that_logs_are_in_one_time_zone(skew, expected):
    logs = {"api.log": "3600000 queued a", "worker.log": "5 done a"}
    assert outcome(logs, "done only after queued", skew=skew, complete=True) == expected
