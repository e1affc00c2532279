"""A rule does not pass on a converted log whose templates show that it has lost a step's word."""

import pytest

import tracekit
from tests.inputs.read.descriptions.support import command, write


@pytest.mark.parametrize(("words", "right"), [("charged by hand", "unknown"), ("packed", "holds")])
def test_a_word_of_a_template_is_not_forgotten(words, right):
    logs = write(f"10:00:01 shop order 1 charged / 10:00:02 shop order 1 {words}")
    manual = f"{{process}} order {{order}} {words} => event name=manual"
    charged = "{process} order {order} charged => event name=charged"
    command("convert", *logs, "--line", manual, "--line", charged, "-o", "run.jsonl")
    result = tracekit.analyze("run.jsonl", per="order", rules=["charged at most once"])
    assert result.verdict == right
