"""The fields of a user's events and messages are stored as strings, but compare as their values."""

from functools import cache
from typing import NamedTuple

import pytest

import tracekit
from reference_impls.own import Node
from tests.support.commands import run_here
from tracekit import TracekitError
from tracekit.monitors import Broken, rule
from tracekit.order.global_states.selection import events_where
from tracekit.order.predicates import possibly
from tracekit.trace.parquet import write_parquet

TICKET = 2**64 + 1


class Offer(NamedTuple):
    view: str
    coins: int


class Views(Node):
    claims = "channel.delivery"
    tolerates = "reordering"

    def on_start(self):
        self.record("state", view=9, leads=False, leader="none", rate=1e-05, peer=1, code="007")
        if self.name == "n1":
            self.record("state", view=10, leads=True, leader=1, ticket=TICKET, status="failed")
            self.send("n2", Offer("next", 12))

    def on_message(self, sender, message):
        pass


@cache
def simulate():
    return tracekit.simulate(Views, nodes=3, seed=1)


def find_violations(**options):
    result = tracekit.analyze(simulate(), **options)
    return [violation for check in result.required for violation in check.violations]


@pytest.mark.parametrize(
    ("expression", "is_possible"),
    [
        ('view["n1"] > 9', True),
        ('view["n1"] > view["n2"]', True),
        ('view["n1"] == "10"', True),
        ('view["n2"] != None and view["n2"] != 9', False),  # The Offer's view is not n2's.
        ('view["n1"] != None and not view["n1"] >= 9', False),  # Nor is it n1's.
        ("sum(view) == 28", True),
        ("in_flight(coins) == 12", True),
        ("count(leads) == 1", True),
        ("count(leads) >= 2", False),
        ('0 < rate["n1"] < 0.001', True),
        ('code["n1"] == "007"', True),
        (f'ticket["n1"] == {TICKET}', True),
        (f'ticket["n1"] == {TICKET + 1}', False),
        ('leader["n1"] == "none"', True),
        ('leader["n1"] > 0', True),
        ('leader["n1"] == True', False),
        ('leader["n2"] > 0 or leader["n2"] <= 0', False),
        ('leader["n2"] == "none" and leader["n2"] == leader["n3"]', True),
        ('leader["n2"] < view["n3"]', False),
        ("count(peer != None and peer != 1) >= 1", False),  # Messages have a peer too.
    ],
)
def test_a_predicate_compares_what_the_nodes_recorded(expression, is_possible):
    execution = tracekit.Execution(simulate())
    assert possibly(execution, expression).answer is is_possible


@pytest.mark.parametrize(
    ("expression", "problem"),
    [
        ('coins["n2"] > 1', "only messages have the field coins"),
        ('code["n1"] > 1', "code is a string"),
        ('leader["n1"] > "a"', "cannot be compared"),
        ("sum(leader) > 1", "leader is not always an integer"),
    ],
)
def test_a_comparison_without_a_meaning_is_refused(expression, problem):
    with pytest.raises(TracekitError, match=problem):
        possibly(tracekit.Execution(simulate()), expression)


@pytest.mark.parametrize(
    ("expression", "matches"),
    [
        ("view > 9", 1),
        ('view == "next"', 2),
        ("coins > 9", 2),
        ("leads", 1),
        ("peer == 1", 3),
        ('peer == "n2"', 1),
    ],
)
def test_where_reads_events_and_messages(expression, matches):
    rows, _ = events_where(simulate(), expression)
    assert len(rows) == matches


def test_the_witness_of_a_predicate_shows_the_state():
    [violation] = find_violations(never=['view["n1"] > 9 and in_flight() == 1'])
    assert "view 10" in [event.text for event in violation.events]


def test_a_monitor_compares_the_fields_and_its_witness_shows_them():
    @rule("state")
    def nobody_leads(events):
        for event in events:
            if event.leads or event.view > 9 or event.rate > 1:
                yield Broken("it leads", event)

    [violation] = find_violations(monitors=[nobody_leads])
    assert violation.events[0].text.startswith("state(view=10, leads=True, leader=1,")


def test_the_state_at_an_event_leaves_out_messages(tmp_path):
    write_parquet(simulate(), tmp_path / "run.parquet")
    shown = run_here(["show", "run.parquet", "--at", "n2:2"], tmp_path).stdout
    heading, _, tables = shown.partition("\n")
    assert "receives Offer(view=next, coins=12)" in heading
    assert "Latest values  view" in tables
    assert "next" not in tables
    assert "coins" not in tables
