"""Which lines belong to which id, and how the ids are grouped."""

import json
import random
import re
from pathlib import Path

import pyarrow as pa
import pytest

import tracekit
from tests.analysis.ids.support import analyze, outcome
from tracekit.inputs.lines.known_words import find_known_words

ONCE = "charged at most once"
THEN = "queued followed by charged"
TWO_IDS = ["queued {id}", "as task {id}"]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("header", "line", "per"), [
    ("", "STEP order_id=ID amount=7", "order_id"),
    ("", 'msg="STEP" parent_order_id=7 orderId="ID"', "order_id"),
    ("", '{"msg": "STEP", "amount": 7, "order_id": ID}', "order_id"),
    ("", '{"msg":"STEP","user":{"id":7},"order":{"total":7,"id":"ID"}}', "order.id"),
    ("", "STEP {'order_id': ID}", "order_id"),
    ("", "STEP orders=[ID]", "orders"),
    ("", "STEP order #ID for 7 EUR", "order #{id}"),
    ("", "STEP ID for 7 EUR", ["queued {id}", "charged {id}"]),
    ("step,note,order_id / ", 'STEP,"7,7",ID', "order_id"),
    ("Step;Order ID / ", "STEP;ID", "order_id"),
])  # fmt: skip
def test_a_plain_number_is_found_only_by_its_key_or_template(header, line, per):
    steps = [("queued", "7"), ("queued", "8"), ("charged", "7"), ("charged", "8"), ("charged", "8")]
    log = header + " / ".join(
        line.replace("STEP", step).replace("ID", name) for step, name in steps
    )
    assert outcome(log, ONCE, per=per) == "8"


def test_a_number_without_its_key_may_be_the_missing_step():
    log = "queued job=7 / queued job=8 / queued job=9 / charged job=7 / charged number 8"
    assert outcome(log, THEN, per="job", complete=True) == "9"


def test_a_second_id_has_numbers_of_its_own():
    log = "queued order=1 job=2 / queued order=2 job=1 / charged job=1 / charged order=2"
    assert outcome(log, ONCE, per=["order", "job"]) == "2"


def test_equal_numbers_do_not_link_two_keys():
    assert outcome("queued order=1 / charged job=1", THEN, per=["order", "job"]) == "unknown"


@pytest.mark.parametrize("indent", [None, 2])
def test_a_json_array_is_read_record_by_record(indent):
    records = [{"msg": "charged", "job": job} for job in (7, 8, 8.0)]
    assert outcome(json.dumps(records, indent=indent), ONCE, per="job") == "8"
    assert outcome(json.dumps({"events": records}, indent=indent), ONCE, per="job") == "8"
    for text in (
        json.dumps({"job": 1, "events": records}, indent=indent),
        json.dumps(records, indent=indent)[:-9],
    ):
        with pytest.raises(tracekit.TracekitError, match="one record per line"):
            outcome(text, ONCE, per="job")


def test_a_line_with_two_ids_merges_neither():
    log = "queued o-1 as task t1 / queued o-2 as task t2 / t1 packs o-1 with o-2 / t1 charged"
    assert outcome(log, THEN, per=TWO_IDS, complete=True) == "o-2"


@pytest.mark.slow
def test_a_task_of_several_orders_accuses_none():
    log = "queued o-1 as task t1 / queued o-2 as task t1 / queued o-3 as task t3 / t1 charged / t1 charged / t3 charged"
    assert outcome(log, ONCE, per=TWO_IDS) == "unknown"
    assert outcome(log, THEN, per=TWO_IDS, complete=True) == "unknown"


def test_words_and_empty_values_are_not_ids():
    assert analyze("order service is up / order o-1 / order o-2", per="order {id}").ids.total == 2
    assert analyze("a id=null / b id= c=1 / c id=- / d id=4", per="id").ids.total == 1


def test_a_last_line_may_be_cut_off_inside_its_id():
    Path("run.log").write_text("queued o-1\nqueued o-17\ncharged o-1\ncharged o-1")
    assert tracekit.analyze("run.log", per="queued {id}", rules=ONCE).exit_code == 3


def test_groups_ignore_the_order_of_steps_and_their_values():
    rng = random.Random(1)
    lines = []
    for number in range(30):
        customer = "".join(rng.sample("ghijklmnop", 5))
        steps = [
            f"INFO mail: greeted {customer} about o-{number}",
            f"[w{number}] charged o-{number} for {customer}",
        ]
        lines += [f"queued o-{number}", *rng.sample(steps, 2)]
    lines += ["charged o-4", "charged o-5", "charged o-5", "queued o-30"]
    usual, repeated, unfinished = analyze(" / ".join(lines)).ids.groups
    assert (usual.count, set(usual.steps), usual.is_unusual) == (
        28,
        {"queued", "greeted", "charged"},
        False,
    )
    assert repeated.ids == ("o-4", "o-5")
    assert "charged (repeated)" in repeated.steps
    assert (unfinished.steps, unfinished.is_unusual) == (("queued",), True)


def test_ids_without_digits_are_not_steps():
    [group] = analyze("queued kiwi / queued plum / charged kiwi / charged plum").ids.groups
    assert group.steps == ("queued", "charged")


def test_a_span_has_the_id_of_its_parent():
    spans = []
    for number, order in enumerate(["7", "8", "8"], 1):
        common = {
            "traceId": f"{number:032}",
            "localEndpoint": {"serviceName": "worker"},
            "timestamp": 1_775_556_000_000_000 + 1001 * number,
            "duration": 50,
        }
        spans.append(
            common | {"id": f"a{number:015}", "name": "process", "tags": {"order.id": order}}
        )
        spans.append(
            common | {"id": f"b{number:015}", "name": "charge card", "parentId": f"a{number:015}"}
        )
    assert outcome({"spans.json": json.dumps(spans)}, "charge at most once", per="order.id") == "8"


@pytest.mark.parametrize("size", [30, pytest.param(70_000, marks=pytest.mark.slow)])
def test_known_words_are_found_as_an_expression_finds_them(size):
    rng = random.Random(size)
    words = ["a-1-b", "a-11", "b:a", "a-1", "b1"]
    lines = ["".join(rng.choices([*words, *"  -.:/_1a"], k=12)) for _ in range(size)]
    expression = re.compile(rf"\b(?:{'|'.join(words)})\b(?![-.]\d)")
    expected = [
        (row, words.index(word))
        for row, line in enumerate(lines)
        for word in expression.findall(line)
    ]
    hits = find_known_words(pa.array(lines), pa.array(words))
    assert list(zip(hits.rows, hits.words, strict=True)) == expected != []
