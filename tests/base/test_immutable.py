"""`immutable` classes behave as the standard library's frozen dataclasses do: each test runs with
both.
"""

from dataclasses import KW_ONLY, FrozenInstanceError, asdict, dataclass, field, replace
from functools import cached_property
from typing import Any

import pytest

from tracekit.base.immutable import amend, immutable, immutable_value, public_value


def votes(decorator: Any) -> Any:
    @decorator
    class Fact:
        at: int

    @decorator
    class Vote(Fact):
        term: int = 1
        notes: Any = field(default_factory=list, repr=False, compare=False)

        @cached_property
        def later(self) -> int:
            return self.term + 1

    return Vote


ALL = pytest.mark.parametrize(
    "vote",
    [votes(made) for made in (immutable, immutable_value, public_value, dataclass(frozen=True))],
)


@ALL
def test_fields_are_frozen_and_behave_like_those_of_a_dataclass(vote: Any) -> None:
    assert (
        asdict(vote(4)) == {"at": 4, "term": 1, "notes": []} and vote(4).notes is not vote(4).notes
    )
    assert replace(vote(term=2, at=4), at=5).later == 3 and repr(vote(4, 2)).endswith(
        "Vote(at=4, term=2)"
    )
    with pytest.raises(FrozenInstanceError):
        vote(4).at = 5
    with pytest.raises(FrozenInstanceError):
        del vote(4).at


@ALL
def test_amending_equals_replacing(vote: Any) -> None:
    original = vote(4)
    assert vars(amend(original, term=2)) == vars(replace(original, term=2)) and original.term == 1


@ALL
@pytest.mark.parametrize(
    ("positional", "named"), [((), {}), ((1, 2, 3, 4), {}), ((1,), {"at": 1}), ((1,), {"x": 1})]
)
def test_wrong_arguments_raise_a_type_error(
    vote: Any, positional: tuple[int, ...], named: dict[str, int]
) -> None:
    with pytest.raises(TypeError):
        vote(*positional, **named)


@pytest.mark.parametrize(
    ("decorator", "distinct"),
    [(immutable, 3), (immutable_value, 2), (public_value, 2), (dataclass(frozen=True), 2)],
)
def test_equality_and_hashing_follow_the_compared_fields(decorator: Any, distinct: int) -> None:
    vote = votes(decorator)
    assert len({vote(1, 2, ()), vote(1, 2, ["noted"]), vote(1, 3, ())}) == distinct and vote(
        1
    ) != votes(decorator)(1)


@pytest.mark.parametrize("decorator", [immutable, immutable_value, dataclass(frozen=True)])
def test_keyword_only_fields_are_refused_by_position(decorator):
    @decorator
    class Vote:
        at: int
        _: KW_ONLY
        term: int

    assert asdict(Vote(4, term=2)) == {"at": 4, "term": 2}
    with pytest.raises(TypeError, match="positional argument"):
        Vote(4, 2)
