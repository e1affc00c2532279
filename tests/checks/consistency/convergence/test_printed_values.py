"""Printed collections are equal exactly if their values are, and a difference is put in words."""

import json
import random
import re

import pytest

from tracekit.checks.consistency.convergence.printed_values import is_torn, parse_value
from tracekit.checks.consistency.convergence.states.differences import describe_difference

STYLES = {
    "python": ("{%s}", "{%s}", "[%s]", ", ", "%s: %s", repr),
    "json": ("{%s}", "{%s}", "[%s]", ",", "%s:%s", json.dumps),
    "java": ("{%s}", "{%s}", "[%s]", ", ", "%s=%s", str),
    "ruby": ("{%s}", "{%s}", "[%s]", ", ", "%s => %s", json.dumps),
    "go": ("#{%s}", "map[%s]", "[%s]", " ", "%s:%s", str),
    "scala": ("Set(%s)", "Map(%s)", "(%s)", ", ", "%s -> %s", str),
}


def draw_value(rng, depth):
    sort = rng.choice(("set", "map", "list", "atom")) if depth else "atom"
    size = rng.randint(1, 2)
    if sort == "set":
        return set(rng.sample(["a", "b", -1], size))
    if sort == "map":
        return {key: draw_value(rng, depth - 1) for key in rng.sample("ab", size)}
    if sort == "list":
        return [draw_value(rng, depth - 1) for _ in range(size)]
    return rng.choice(("a", -1))


def write(value, style, rng):
    of_set, of_map, of_list, comma, entry, atom = STYLES[style]
    if isinstance(value, list):
        return of_list % comma.join(write(member, style, rng) for member in value)
    if isinstance(value, set):
        return of_set % comma.join(rng.sample(sorted(map(atom, value)), len(value)))
    if isinstance(value, dict):
        entries = [entry % (atom(key), write(own, style, rng)) for key, own in value.items()]
        return of_map % comma.join(rng.sample(entries, len(entries)))
    return atom(value)


def test_two_printed_values_are_equal_exactly_if_the_values_are():
    rng = random.Random(1)
    values = [{"state": draw_value(rng, 2)} for _ in range(150)]
    first, second = (
        [parse_value(write(value, rng.choice([*STYLES]), rng)) for value in values] for _ in "12"
    )
    for value, parsed in zip(values, first, strict=True):
        assert [parsed == other for other in second] == [value == other for other in values]
        for other in second[:10]:
            if parsed != other:
                assert re.search("east|west", describe(parsed, other))


def describe(first, second):
    return describe_difference(first, second, ("east", "west"))


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ("set()", "{}"),
        ("map[]", "{ }"),
        ("frozenset({1, 2})", "{2, 1}"),
        ("Set(2) { 'a', 'b' }", "Set(2) { 'b', 'a' }"),
        ("{'a': 1.0}", "{a=1}"),
        ("{'big fig', 'a, b'}", '{"a, b", big fig}'),
        ("adds={a, b} removes={c}", "adds={b, a} removes={c}"),
        ("{A:1 B:map[x:1 y:2]}", "{A:1 B:map[y:2 x:1]}"),
    ],
)
def test_these_spell_one_value(first, second):
    assert parse_value(first) == parse_value(second)


@pytest.mark.parametrize(
    ("first", "second", "difference"),
    [
        ("{fig, plum}", "{plum}", "west lacks fig"),
        ("{a}", "{b}", "east lacks b, and west lacks a"),
        ("{a, b, c, d, e}", "set()", "west lacks a, b, c and 2 more"),
        ("{a: 1, b: 2}", "map[a:1 b:9]", "b is 2 at east, but 9 at west"),
        (
            "{a: 1, b: 2}",
            "{a: 2, b: 1}",
            "a is 1 at east, but 2 at west, and they also differ in b",
        ),
        ("{cart={fig, plum}}", "{cart={plum}}", "west lacks fig in cart"),
        ("{a: {b: 1}}", "{a: {b: 2}}", "a.b is 1 at east, but 2 at west"),
        ("Cart{fig, plum}", "Cart{plum}", "west lacks fig"),
        ("[a, a, b]", "[a, b]", "east has a more often"),
        ("[n, o]", "[o, n]", "only the order differs: element 1 is n at east, but o at west"),
        ("{1 2}", "{2 1}", "only the order differs"),
        ("{0, 1, 1}", "{1, 1, 0}", "only the order differs"),
        ("{1}", "{'1'}", 'east lacks "1", and west lacks 1'),
        ('[[","], "a"]', '["a"]', "west lacks [,]"),
        ("{1.1}", "{1.10}", "east lacks 1.10"),
        ("f(a, b)", "f(a,b)", "the state is f(a, b) at east, but f(a,b) at west"),
    ],
)
def test_a_difference_is_named(first, second, difference):
    assert parse_value(first) != parse_value(second)
    assert describe(parse_value(first), parse_value(second)).startswith(difference)


def test_lists_can_be_sets_but_keep_their_repeats_and_their_pairs():
    def as_sets(text):
        return parse_value(text, unordered=True)

    assert as_sets("{cart=[a, b]}") == as_sets("{cart=[b, a]}")
    assert as_sets("[a, a, b]") == as_sets("[b, a, a]") != as_sets("[a, b]")
    assert as_sets("[[1, 2], [3, 4]]") == as_sets("[[3, 4], [1, 2]]") != as_sets("[[2, 1], [3, 4]]")


@pytest.mark.parametrize("text", ["{'fig', 'pl", "map[a:1", "[a}", "[" * 5000])
def test_brackets_that_do_not_match_leave_a_string(text):
    assert parse_value(text) == text
    assert is_torn(text)
