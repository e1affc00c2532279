"""A statement is a string that keeps its code and facts."""

import copy
import json
import pickle

import pytest

from tracekit import CheckResult
from tracekit.base.statements import Statement, Why, plain_of, without_quote

GAP = Statement(Why.EVENTS_MISSING, "n1 has a gap", process="n1")


@pytest.mark.parametrize(
    "same", [pickle.loads(pickle.dumps(GAP)), copy.deepcopy(GAP), GAP.reworded("n1 has a gap")]
)
def test_copies_keep_code_and_facts(same):
    assert (same, same.code, same.facts) == ("n1 has a gap", Why.EVENTS_MISSING, {"process": "n1"})


def test_the_json_has_the_sentences_and_their_codes():
    result = json.loads(json.dumps(CheckResult(reasons=(GAP, "a plugin's reason")).to_json()))
    assert result["reasons"] == ["n1 has a gap", "a plugin's reason"]
    assert result["reason_codes"] == ["events-missing", "other"]


def test_a_reworded_statement_loses_its_quote_and_nothing_else():
    reason = Statement(Why.AMBIGUOUS, "a.log:1 (secret) is odd", quoted=(" (secret)",))
    public = without_quote(reason.with_step("look").as_caveat().after_finding("x is lost."))
    assert public == "x is lost. But a.log:1 is odd; look, which may explain it."
    assert plain_of(public) == "x is lost. But a.log:1 is odd, which may explain it."
