"""Names of events and places in files are taken apart in the same way."""

import pytest

from tracekit.base.locations import parse_event, parse_place


@pytest.mark.parametrize(
    ("text", "parts"),
    [
        ("n1:0", ("n1", 0)),
        ("10.0.0.1:2379:7", ("10.0.0.1:2379", 7)),
        ("C:/logs/n1.log:912", ("C:/logs/n1.log", 912)),
        (f"n1:{2**63 - 1}", ("n1", 2**63 - 1)),
    ],
)
def test_the_number_follows_the_last_colon(text, parts):
    assert parse_event(text) == parse_place(text) == parts


@pytest.mark.parametrize("text", [None, "", "row 912", "n1:", "n1:-1", "n1:²", f"n1:{2**63}"])
def test_anything_else_has_no_number(text):
    assert parse_event(text).seq is None
    assert parse_place(text).line is None


def test_digits_that_python_refuses_to_convert_are_no_number():
    assert parse_place("n1.log:" + "9" * 5000) == ("n1.log", None)
