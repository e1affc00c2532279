"""The verbs of Paxos, and ballots that are pairs."""

from pathlib import Path

import pytest

import tracekit
from tests.inputs.read.descriptions.support import (
    ERROR,
    HOLDS,
    UNKNOWN,
    VIOLATED,
    analyze,
    column,
    command,
    verdict,
    write,
)

PROMISE = "{process} vows {ballot} => promise"
ACCEPT = "{process} takes {value} under {ballot} => accept"
LEARN = "{process} knows {value} => learn"
ACCEPTORS = "* => acceptors=a,b,c"
BROKEN = "promised ballot {}, and then accepted the proposal of ballot {}."


def vow_and_take(promised, accepted):
    return f"b vows {promised} / a vows {promised} / a takes tea under {accepted}"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("low", "high"),
    [
        ("9", "10"),
        ("1.9", "1.10"),
        ("1.1", "1.10"),
        ("1.10", "2.0"),
        ("(1, 9)", "(1, 10)"),
        ("(1, 'ann')", "(1, 'bob')"),
        ("{1 9}", "{2 1}"),
        ("1:9", "1:10"),
        ("1.M2", "1.M3"),
        ("1700000000.123456", "1700000000.5"),
    ],
)
def test_ballots_are_ordered_and_shown_as_written(low, high):
    assert verdict(vow_and_take(low, high), PROMISE, ACCEPT) == HOLDS
    code, output = analyze(vow_and_take(high, low), PROMISE, ACCEPT)
    assert code == VIOLATED
    assert BROKEN.format(high, low) in output


@pytest.mark.slow
@pytest.mark.parametrize(("promised", "accepted"), [("1.n10", "1.n9"), ("1.8", "1")])
def test_an_unclear_order_accuses_nobody(promised, accepted):
    assert verdict(vow_and_take(promised, accepted), PROMISE, ACCEPT) == UNKNOWN


@pytest.mark.slow
@pytest.mark.parametrize("ballot", ["(1, 2, 3)", "1.2.3", "ann.1", "None", "-1.-1"])
def test_what_is_not_a_ballot_never_passes(ballot):
    log = vow_and_take("1.1", "1.1") + f" / b takes tea under {ballot}"
    assert verdict(log, PROMISE, ACCEPT) in (ERROR, UNKNOWN)


@pytest.mark.slow
def test_whole_numbers_stay_numbers():
    assert column("a vows 07 / b vows (8) / c vows 9.0", "paxos.ballot", PROMISE) == [7, 8, 9]
    assert column("a vows 7", "paxos.ballot", "{process} vows {n} => promise ballot={n}+1") == [8]
    result = tracekit.analyze(*write(vow_and_take(5, 4)), lines=[PROMISE, ACCEPT])
    assert result.violations[0].facts["ballot"] == 4


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("name", ["out.parquet", "out.jsonl", "out.csv"])
def test_pairs_survive_conversion(name):
    write(vow_and_take("1.10", "1.9"))
    assert command("convert", "run.log", "-o", name, "--line", PROMISE, "--line", ACCEPT)[0] == 0
    assert BROKEN.format("1.10", "1.9") in command("analyze", name)[1]


@pytest.mark.slow
@pytest.mark.parametrize(("high", "low"), [("1.10", "1.9"), ("[1,10]", "[1,9]")])
@pytest.mark.parametrize("kind", ["jsonl", "csv"])
@pytest.mark.parametrize("reader", ["lines", "mapping", "native"])
def test_tables_can_hold_pairs(high, low, kind, reader):
    who, ballot = ("process", "paxos.ballot") if reader == "native" else ("who", "n")
    steps = [("b", "promise", high), ("a", "promise", high), ("a", "accepted", low)]
    rows = [f"{who},kind,name,{ballot}"]
    rows += [f'{process},internal,paxos.{name},"{n}"' for process, name, n in steps]
    if kind == "jsonl":
        rows = [
            f'{{"{who}":"{process}","kind":"internal","name":"paxos.{name}","{ballot}":{n}}}'
            for process, name, n in steps
        ]
    lines = []
    if reader == "lines":
        lines = ["promise => promise", "accepted => accept", "* => process={who} ballot={n}"]
    Path("map.toml").write_text(
        ("[csv]\n" if kind == "csv" else "")
        + '[event]\nprocess = "who"\nkind = "kind"\nname = "name"\n"paxos.ballot" = "n"\n'
    )
    options = "--from map.toml" if reader == "mapping" else ""
    _, output = analyze({f"run.{kind}": " / ".join(rows)}, *lines, options=options)
    assert BROKEN.format(high, low) in output


@pytest.mark.slow
def test_a_missing_instance_causes_no_violation():
    log = "a knows tea / b knows tea / a knows jam / b knows jam"
    assert verdict(log, LEARN) == UNKNOWN
    assert verdict(log, LEARN, "* => instance=1") == VIOLATED
    assert verdict(log, LEARN + " instance={#}") == HOLDS
    assert verdict("a knows tea / b knows jam", LEARN) == VIOLATED


@pytest.mark.slow
def test_slots_that_no_template_marks_cause_no_violation():
    code, output = analyze("a knows tea in slot 1 / b knows jam in slot 2", LEARN)
    assert code == UNKNOWN
    assert "its lines mention slot 1 and 2" in output
    assert verdict("a knows tea in slot 1 / b knows jam in slot 1", LEARN) == VIOLATED
    assert verdict("a vows 5 / a vows 4", PROMISE) == UNKNOWN
    assert verdict("a vows 5 / a vows 4", PROMISE, "* => instance=1") == VIOLATED


@pytest.mark.slow
def test_a_promise_without_an_instance_may_be_for_one():
    log = vow_and_take(5, 4)
    accept = ACCEPT + " instance=7"
    assert verdict(log, PROMISE, accept) == UNKNOWN
    assert verdict(log, PROMISE.replace("promise", "paxos.promise"), accept) == VIOLATED


@pytest.mark.slow
def test_proposers_may_race_for_a_ballot_that_is_promised_once():
    prepare = "{process} opens {ballot} => prepare"
    log = "p opens 1 / q opens 1 / a vows 1 / b vows 1 / a knows tea / b knows tea"
    assert verdict(log, prepare, PROMISE, LEARN) == HOLDS
    command(
        "convert", "run.log", "-o", "out.csv", "--line", prepare, "--line", PROMISE, "--line", LEARN
    )
    assert command("analyze", "out.csv")[0] == HOLDS
    assert verdict(log + " / b vows 1", prepare, PROMISE, LEARN) == VIOLATED


@pytest.mark.slow
def test_only_a_proposer_that_may_be_an_acceptor_has_a_silent_vote():
    lines = ["{process} opens {ballot} => prepare", PROMISE, ACCEPT, LEARN, ACCEPTORS]
    rest = " opens 1 / a vows 1 / a takes tea under 1 / a knows tea"
    assert verdict("b" + rest, *lines) == HOLDS
    assert "a quorum is one short unless" in analyze("b" + rest, *lines)[1]
    assert verdict("p" + rest, *lines) == UNKNOWN


@pytest.mark.slow
@pytest.mark.parametrize("start", ["b opens 1", "c vows 1"])
def test_a_proposer_that_prints_its_promise_has_no_silent_acceptance(start):
    lines = ["{process} opens {ballot} => prepare?", PROMISE, ACCEPT, LEARN, ACCEPTORS]
    log = f"{start} / {vow_and_take(1, 1)}"
    learning = " / a knows tea / b knows tea"
    assert verdict(log + learning, *lines) == UNKNOWN
    assert verdict(log + " / b takes tea under 1" + learning, *lines) == HOLDS


def test_acceptances_need_no_values():
    log = vow_and_take(1, 1) + " / b takes tea under 1 / a knows tea / b knows tea"
    assert verdict(log, PROMISE, ACCEPT.replace("{value}", "{}"), LEARN) == HOLDS


@pytest.mark.slow
@pytest.mark.parametrize("verb", ["accept", "paxos.accepted"])
def test_a_second_chosen_value_is_proven_once_the_acceptors_are_named(verb):
    log = "a takes x under 1.1 / b takes x under 1.1 / b takes y under 2.3 / c takes y under 2.3"
    accept = ACCEPT.replace("accept", verb)
    code, output = analyze(log, accept)
    assert code == UNKNOWN
    assert "acceptors=A,B,C" in output
    assert verdict(log, accept, ACCEPTORS) == VIOLATED


@pytest.mark.slow
def test_a_value_that_nobody_accepted_never_passes():
    log = "a takes x under 1 / b takes x under 1 / c takes x under 1 / a knows y / b knows y"
    assert verdict(log, ACCEPT, LEARN) == UNKNOWN
    assert verdict(log, ACCEPT, LEARN, ACCEPTORS) == VIOLATED


@pytest.mark.slow
def test_a_lone_acceptor_is_a_majority_only_if_it_is_declared_to_be():
    log = "a takes x under 1 / b knows x / c knows x"
    assert verdict(log, ACCEPT, LEARN) == UNKNOWN
    assert verdict(log, ACCEPT, LEARN, "* => acceptors=a") == HOLDS


def test_a_learner_that_prints_none_may_not_have_decided():
    assert verdict("a knows None / b knows x", LEARN) == UNKNOWN
