"""Replicas that differ are told by a key, its values and its last updates, and truthfully."""

import re

import pytest

import tracekit
from tests.support.examples import recording
from tracekit.protocols import Simulation, protocols

CHECK = "consistency.strong-eventual"


def deliver(replica, update, key, value):
    fields = f'replica.update={update} replica.key={key} replica.value="{value}"'
    return f"{replica} replica.deliver {fields}"


def describe(*lines, check=CHECK, **options):
    """The violation after these lines, once n1 and n2 have recorded different digests."""
    states = ["n1 replica.state replica.digest=aa", "n2 replica.state replica.digest=bb"]
    run = recording("\n".join([*lines, *states]))
    (violation,) = tracekit.analyze(run, checks=[check], **options).violations
    return violation


def test_a_set_is_told_by_the_updates_of_the_member_that_differs():
    violation = describe(
        deliver("n1", "add", "cart", "[1]"),
        deliver("n1", "remove", "cart", "[]"),
        deliver("n1", "other", "cart", "[2]"),
        deliver("n1", "elsewhere", "k", "five"),
        deliver("n2", "remove", "cart", "[]"),
        deliver("n2", "add", "cart", "[1]"),
        deliver("n2", "other", "cart", "[1,2]"),
        deliver("n2", "elsewhere", "k", "five"),
    )
    assert (violation.anomaly, violation.facts["key"]) == ("states-differ", "cart")
    assert violation.summary.startswith(
        "n1 and n2 received the same 4 updates, but are in different states: n1 lacks 1 in cart. "
        "n1 applied update add and then update remove, and n2 the other way round."
    )
    assert {step.event: step.text for step in violation.story} == {
        "n1:0": "applies update add, and cart becomes [1]",
        "n1:1": "applies update remove, and cart becomes []",
        "n1:4": "holds cart = [2]",
        "n2:0": "applies update remove, and cart becomes []",
        "n2:1": "applies update add, and cart becomes [1]",
        "n2:4": "holds cart = [1,2]",
    }


@pytest.mark.sweep(quick=0)
@pytest.mark.parametrize(
    "lines",
    [
        [deliver("n1", 1, "k", "{a,b}"), deliver("n2", 1, "k", "{b,a}")],
        [deliver("n1", 1, "k", 5), "n2 replica.deliver replica.update=1 replica.key=k"],
        [
            deliver("n1", 1, "k", 5),
            deliver("n2", 1, "k", 6),
            "n1 replica.deliver replica.update=2",
            "n2 replica.deliver replica.update=2",
        ],
    ],
    ids=["equal values", "a value is not recorded", "a later update may change any key"],
)
def test_no_key_is_blamed_unless_its_values_are_known_to_differ(lines):
    assert describe(*lines).summary.endswith("but are in different states: aa and bb.")


@pytest.mark.slow
def test_one_update_with_two_results_is_not_blamed_on_the_order():
    summary = describe(deliver("n1", 7, "k", 5), deliver("n2", 7, "k", 6)).summary
    assert summary.endswith("k is 5 at n1, but 6 at n2. Both applied update 7.")


@pytest.mark.slow
def test_last_states_name_the_update_that_only_one_replica_applied():
    lines = [deliver("n1", 1, "k", 5), deliver("n1", 2, "k", 6), deliver("n2", 1, "k", 5)]
    violation = describe(*lines, check="consistency.eventual", settle="1s", complete=True)
    assert (violation.anomaly, violation.facts["key"]) == ("replicas-differ", "k")
    assert violation.summary == (
        "The replicas did not converge: n2 never got update 2, which n1 applied. "
        "In the end, k is 6 at n1, but 5 at n2."
    )


@pytest.mark.slow
def test_a_replica_that_leaves_out_its_own_updates_has_not_missed_them():
    lines = [deliver("n1", "from-n2", "k", 5), deliver("n2", "from-n1", "k", 6)]
    violation = describe(*lines, check="consistency.eventual", settle="1s", complete=True)
    assert "never got" not in violation.summary


@pytest.mark.slow
@pytest.mark.parametrize(
    ("protocol", "mutant", "seed"),
    [
        ("eventual-kv", "non-commutative-merge", 0),
        ("eventual-kv", "lost-tombstone", 4),
        ("primary-backup", "out-of-order", 0),
    ],
)
def test_every_step_of_a_mutant_agrees_with_a_replay(protocol, mutant, seed):
    run = protocols()[protocol].simulate(Simulation(3, seed, "async", mutant=mutant), None)
    result = tracekit.analyze(run)
    trace = result.execution.trace
    values = {}
    after = {}
    for row in result.execution.program_order.rows.tolist():
        fields = trace.fields(row)
        own = values.setdefault(trace.process[row], {})
        if fields.get("name") == "replica.deliver":
            own[fields["replica.key"]] = str(fields["replica.value"])
        after[trace.event(row)] = dict(own)

    assert len(result[CHECK].violations) > 1
    for violation in result[CHECK].violations:
        key = violation.facts["key"]
        for step in violation.story:
            assert step.text.endswith(f" {after[step.event][key]}")
            if written := re.match(r"applies write (\d+), .* becomes (\d+)", step.text):
                assert written[1] == written[2]
        assert after[violation.culprit][key] != after[violation.rivals[0]][key]
        assert "update n" not in violation.summary
