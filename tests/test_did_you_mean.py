"""A mistyped name gets a suggestion, and an unrelated word gets none."""

import pytest

from tests.support.commands import run_here
from tracekit.errors import TracekitError, nearest
from tracekit.history.models import MODELS
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import parse_line
from tracekit.registry import check_names


@pytest.mark.parametrize(("line", "verbs"), [
    ("{process} leads term {term} => elected", ("leader", "candidate", "follower")),
    ("{process} picks {candidate} in {term} at {place} => picked", ("vote",)),
    ("{process} leads term {term} => leadr", ("leader", "learn")),
    ("{process} locks in term {term} => aquire", ("lock.acquire",)),
    ("{process} dies => Crashed?", ("crash",)),
    ("{process} shows {value} => shown", ()),
    ("{process} waits => lock", ()),
])  # fmt: skip
def test_verbs_are_suggested_by_spelling_or_else_by_fields(line, verbs):
    with pytest.raises(TracekitError) as raised:
        parse_line(line)
    assert raised.value.near == verbs


@pytest.mark.parametrize(("typed", "meant"), [
    ("linearizability", ["consistency.linearizable"]),
    ("raft.electon-safety", ["raft.election-safety"]),
    ("raft.electionsafety", ["raft.election-safety"]),
    ("countr", ["counter"]),
    ("raft.liveness", []),
    ("map", []),
    ("tree", []),
])  # fmt: skip
def test_only_related_checks_and_models_are_suggested(typed, meant):
    assert nearest(typed, [*check_names(), *MODELS]) == meant


def test_an_abbreviation_suggests_its_long_form():
    assert nearest("recv", ["receive", "record", "remove"]) == ["receive"]


def test_a_field_like_no_other_lists_the_known_ones():
    with pytest.raises(TracekitError, match=r"expected: .*raft\.term"):
        Description((parse_line("{process} leads {term} => leader raft.banana=1"),)).validate()


def test_a_verb_that_lacks_a_field_suggests_its_longer_form_that_fits():
    with pytest.raises(TracekitError) as raised:
        Description((parse_line("{process} commits {txn} => commit"),)).validate()
    assert raised.value.near == ("committed",)


def test_only_related_options_are_suggested(tmp_path):
    assert "--budget" not in run_here(["analyze", "--debug"], tmp_path).stderr
    assert "Did you mean '--report'?" in run_here(["analyze", "--reprot"], tmp_path).stderr
