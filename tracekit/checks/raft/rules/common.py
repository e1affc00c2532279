"""What several rules of Raft share."""

from __future__ import annotations

from functools import partial

from tracekit.base.arrays import Int64
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count
from tracekit.checks.raft.state import STATE, occurs
from tracekit.checks.raft.view import Raft
from tracekit.rules.rule import rule

raft_rule = partial(rule, Raft, applies=occurs(STATE, "raft."))
MEMBERS_CHANGE = occurs(("raft.entry_configurations",), "raft.change_configuration")
TERM, ROLE, VOTE, COMMIT, LOG = "raft.term", "raft.role", "raft.vote", "raft.commit", "raft.log_from"
OTHER_CHANGES = Statement(
    Why.EVENTS_MISSING, "some changes of that log are not recorded (raft.log_from at every event that changes it)"
)


def without_commands(commands: Int64, *names: str) -> tuple[Statement, ...]:
    """A reason if commands are not recorded, because entries of the same term may still differ."""
    without = int((commands < 0).sum())
    what = "the commands" if without == len(commands) else f"the commands of {count(without, 'entry')}"
    sentence = f"terms agree, but {what} are not recorded ({', '.join(names)})"
    return (Statement(Why.FIELD_MISSING, sentence),) if without else ()
