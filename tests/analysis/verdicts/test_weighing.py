"""A guess never decides a verdict, and a line that was not understood blocks the passes that it
could spoil.
"""

import json
import pickle
from dataclasses import replace
from importlib import resources

import jsonschema
import pytest

import tracekit
from tests.support.examples import recording
from tracekit.base.statements import Assumed
from tracekit.trace.join import join
from tracekit.trace.provenance.accounts import Account, Shape
from tracekit.trace.provenance.guesses import ANY_FIELD, PASS, VIOLATION, Alternative, Guess

SAFETY = "raft.election-safety"


def leaders(*terms, first=1):
    return recording(
        "\n".join(
            f"n{k} raft.become_leader raft.term={term}" for k, term in enumerate(terms, first)
        )
    )


def guessing(trace, *others):
    guess = Guess(Assumed.READER, "the number is the term", "drafted", "term = 'n'", others)
    return replace(trace, inferred=(guess,))


def otherwise(trace=None, **more):
    reread = None if trace is None else lambda: trace
    return Alternative("it is the index", "it grows on every line", "index = 'n'", reread, **more)


@pytest.mark.parametrize(
    ("chosen", "other", "verdict"),
    [
        ((1, 2), (1, 3), "holds"),
        ((1, 2), (1, 1), "unknown"),
        ((1, 1), (1, 2), "unknown"),
        ((1, 1), (2, 2), "violated"),
    ],
)
def test_a_verdict_holds_only_if_the_alternative_reading_agrees(chosen, other, verdict):
    result = tracekit.analyze(guessing(leaders(*chosen), otherwise(leaders(*other))), check=SAFETY)
    assert result.verdict == verdict


def test_an_undecided_verdict_lists_both_options_and_keeps_the_suspect():
    check = tracekit.analyze(guessing(leaders(1, 1), otherwise(leaders(1, 2))), check=SAFETY)[
        SAFETY
    ]
    assert check.tried == ("if the guess is right: term = 'n'", "if not: index = 'n'")
    assert "it grows on every line" in check.reasons[0]
    assert [violation.anomaly for violation in check.suspected] == ["two-leaders-in-term"]


def test_a_guess_without_alternatives_is_accepted_and_listed():
    result = tracekit.analyze(guessing(leaders(1, 2)), check=SAFETY)
    assert result.exit_code == 0
    assert "the number is the term (drafted)" in str(result)
    listed = {guess["chosen"]: guess["declare"] for guess in result.to_json()["guesses"]}
    assert listed == {
        "the recording is complete": "--complete",
        "the number is the term": "term = 'n'",
    }


def test_a_violation_that_only_the_other_reading_has_events_for_blocks_the_pass():
    clocks = recording("n1 step lamport=1\nn1 step lamport=2")
    assert tracekit.analyze(clocks).exit_code == 0
    result = tracekit.analyze(guessing(clocks, otherwise(leaders(1, 1))))
    assert (result.exit_code, result[SAFETY].verdict) == (3, "unknown")


@pytest.mark.parametrize("tried", [False, True])
@pytest.mark.parametrize(
    ("reverses", "verdicts"), [(PASS, ("unknown", "violated")), (VIOLATION, ("holds", "unknown"))]
)
def test_an_alternative_reading_changes_only_the_verdict_that_it_contradicts(
    tried, reverses, verdicts
):
    runs = [(leaders(1, 2), leaders(1, 1)), (leaders(1, 1), leaders(1, 2))]
    guessed = [
        guessing(run, otherwise(other if tried else None, reverses=(reverses,)))
        for run, other in runs
    ]
    assert tuple(tracekit.analyze(run, check=SAFETY).verdict for run in guessed) == verdicts


def test_a_reading_of_fields_that_the_check_does_not_read_changes_nothing():
    assert (
        tracekit.analyze(
            guessing(leaders(1, 2), otherwise(fields=("time_ns",))), check=SAFETY
        ).exit_code
        == 0
    )


def test_another_reading_of_one_log_is_joined_with_the_other_logs():
    second = guessing(leaders(2, first=2), otherwise(leaders(1, first=2)))
    assert tracekit.analyze(second, check=SAFETY).verdict == "holds"
    assert tracekit.analyze(join([leaders(1), second]), check=SAFETY).verdict == "unknown"


def test_converting_does_not_settle_a_guess(tmp_path):
    tracekit.write_parquet(
        guessing(leaders(1, 2), otherwise(leaders(1, 1))), tmp_path / "run.parquet"
    )
    assert tracekit.analyze(tmp_path / "run.parquet", check=SAFETY).verdict == "unknown"


@pytest.mark.slow
def test_a_result_with_guesses_can_be_pickled_and_fits_the_schema():
    result = tracekit.analyze(guessing(leaders(1, 2), otherwise(leaders(1, 1))))
    copy = pickle.loads(pickle.dumps(replace(result, execution=None)))
    assert copy.to_json() == result.to_json()

    jsonschema.validate(
        copy.to_json(),
        json.loads(resources.files("tracekit").joinpath("result.schema.json").read_text()),
    )


@pytest.mark.parametrize(
    ("fields", "verdict"),
    [((), "holds"), (("f",), "holds"), (("raft.role",), "unknown"), ((ANY_FIELD,), "unknown")],
)
def test_a_line_that_was_not_understood_blocks_the_checks_that_could_read_it(fields, verdict):
    account = Account(
        source="api.log",
        reader="drafted",
        unit="line",
        total=3,
        used=2,
        shapes=(Shape("LEAD S0 in T2", "api.log:3", 1, fields),),
    )
    result = tracekit.analyze(replace(leaders(1, 2), accounts=(account,)), check=SAFETY)
    assert result.verdict == verdict
    words = " ".join(str(result).split()).replace(": ", " ")
    assert words.count("api.log:3 LEAD S0 in T2") == len(fields)


def test_complete_is_suggested_only_where_it_settles_the_verdict():
    fell = recording(
        "n1 raft.state raft.term=1 raft.commit=5\nn1 raft.state raft.term=1 raft.commit=4"
    )
    name = "raft.commit-index-monotonic"
    assert tracekit.analyze(fell, check=name)[name].tried[0].startswith("--complete")
    assert tracekit.analyze(fell, check=name, complete=True).verdict == "violated"
    unsent = recording("n1 receive message=7 peer=n2")
    assert tracekit.analyze(unsent)["channel.delivery"].tried == ()


def test_an_unknown_that_another_reading_would_settle_says_so():
    termless = recording("n1 raft.become_leader")
    check = tracekit.analyze(guessing(termless, otherwise(leaders(1))), check=SAFETY)[SAFETY]
    assert check.verdict == "unknown"
    assert check.reasons[-1].endswith("If it is the index, it holds.")
