"""The rules that replicas agree on the command and on the state at each index."""

from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, unique
from tracekit.base.statements import Statement, Why
from tracekit.base.words import both
from tracekit.checks.rules.facts import first_difference
from tracekit.checks.rules.fields import missing_fields
from tracekit.checks.rules.rule import Finding, one
from tracekit.checks.smr.batches import GIVE_RANGE, Spans, count_overlaps, find_spans, is_mostly
from tracekit.checks.smr.machines import Machines, ReplicaSteps, smr_rule
from tracekit.results import Violation
from tracekit.vocabulary.smr import OF_TERM, UNNAMED

OTHER_BOUNDS = "batches are compared only if they cover the same indexes"
NOT_COMPARED = Statement(
    Why.AMBIGUOUS,
    f"{OTHER_BOUNDS} and name their commands",
).with_step(
    "log each command in a line of its own, or leave out `command` to check only the order",
    in_brackets=True,
)
SEEM_BATCHES = Statement(
    Why.AMBIGUOUS,
    f"the line seems to apply a batch ({GIVE_RANGE}), and {OTHER_BOUNDS}",
    plain=f"the line seems to apply a batch, and {OTHER_BOUNDS}",
    step=GIVE_RANGE,
)


@smr_rule(
    "smr.slot-agreement",
    "applied command",
    method="commands applied, by index",
    reads=("smr.command", "smr.index"),
)
def slot_agreement(machines: Machines) -> Finding:
    """No two replicas apply different commands at the same index."""
    applied, is_comparable = _group_by_span(machines)
    undecided = applied.at[~is_comparable]
    has_ranges = machines.present("smr.batch_size")[undecided].any()
    applied = machines.in_file_order(applied)
    reasons = machines.without_index("command") or machines.merely_counts(
        "smr.command", "smr.index"
    )
    return one(
        "command",
        per=["slot"],
        of=applied,
        among=(applied.process, "index"),
        describe=partial(_describe_different_commands, machines),
        certain=np.full(len(applied), True),
        examined=len(applied) - len(undecided),
        undecided=undecided,
        why=NOT_COMPARED if has_ranges else SEEM_BATCHES,
        reasons=reasons,
        doubt=machines.backward_range,
    )


def _group_by_span(machines: Machines) -> tuple[ReplicaSteps, Bool]:
    """Returns the applications, with the same `slot` only if they cover the same indexes.

    Also returns which of them can be compared with all that they overlap.
    """
    applied = machines.steps[machines.applied]
    spans = machines.execution.derive(find_spans)[machines.applied]
    if "smr.batch_size" not in machines.trace and not (spans.is_counted | spans.is_open).any():
        return applied, np.full(len(applied), True)

    first = _find_first_compared(machines, applied, spans)
    spans = replace(spans, low=first)
    is_named = machines.texts("smr.command", lambda text: text != UNNAMED)[applied.at] > 0
    overlaps = count_overlaps(spans, spans.first("machine", "low", "high"))

    # Nothing says where the first batch after a restart begins.
    has_applied = concat(False, np.diff(applied.replica) == 0)
    resumes = has_applied & ((spans.before < 0) | (spans.before >= spans.high))
    is_clear = is_named & ~(resumes & spans.is_open & (first < spans.high))
    slot = combine_codes(applied.slot, first, spans.high, np.where(is_clear, 0, applied.at + 1))
    return replace(applied, slot=slot), is_clear & (overlaps == 1)


def _find_first_compared(machines: Machines, applied: ReplicaSteps, spans: Spans) -> Int64:
    """Returns the first index that each line's command is about."""
    before = np.where(spans.before < spans.high, np.maximum(spans.before, 0), 0)
    first = np.where(spans.is_open, np.minimum(before + 1, spans.high), spans.low)

    # If unequal batches that end together have equal commands, those are about their last index.
    slots = replace(applied, index=first).per("slot")
    agrees = ~slots.differ("command")
    if is_mostly(agrees[slots.differ("index")]) or len(unique(applied.command)) == 1:
        first = spans.low
    is_term = machines.texts("smr.command", lambda text: text.startswith(OF_TERM))[applied.at] > 0
    return np.where(is_term, spans.high, first)


def _describe_different_commands(machines: Machines, steps: ReplicaSteps) -> Violation:
    _, pair = first_difference(steps, "command")
    commands = [machines.value("smr.command", at) for at in pair.at]
    names = [machines.name(at) for at in pair.at]
    index = pair.index[0]
    labels = [f"applies command {index}: {command}" for command in commands]
    where = f"at {machines.where(pair)}"
    if (machines.numbers("smr.batch_size")[pair.at] > 1).all():
        labels = list(map(machines.text, pair.at))
        where = f"in the batch that ends {where}"
    return machines.violation(
        "different-commands-applied",
        f"{both(names)} applied different commands {where}: "
        f"{commands[0]} and {commands[1]}. All replicas must apply the same command there.",
        zip(pair.at, labels, strict=True),
        facts={"index": index, "processes": names, "commands": commands},
        rivals=pair.at,
    )


@smr_rule("smr.state", "state", method="digests of states, by index", reads=("smr.state",))
def state(machines: Machines) -> Finding:
    """All replicas have the same state after the same index."""
    steps = machines.in_file_order(machines.steps)
    states = steps[(steps.index >= 0) & (steps.state >= 0)]

    reasons = machines.without_index("state")
    if not reasons and not len(states) and machines.applied.any():
        reasons = missing_fields(machines.execution, "smr.state")
    return one(
        "state",
        per=["slot"],
        of=states,
        among=(states.process, "index"),
        describe=partial(_describe_different_states, machines),
        certain=np.full(len(states), True),
        examined=len(states),
        reasons=reasons,
    )


def _describe_different_states(machines: Machines, steps: ReplicaSteps) -> Violation:
    _, pair = first_difference(steps, "state")
    digests = [machines.value("smr.state", at) for at in pair.at]
    names = [machines.name(at) for at in pair.at]
    have = "has" if names[0] == names[1] else "have"
    summary = (
        f"{both(names)} {have} different states after {machines.where(pair)}: "
        f"{digests[0]} and {digests[1]}"
    )
    same_command = bool(pair.command[0] == pair.command[1] >= 0)
    if same_command:
        summary += f", although both applied {machines.value('smr.command', pair.at[0])}"

    events = [
        (at, f"{machines.text(at)}, state {digest}")
        for at, digest in zip(pair.at, digests, strict=True)
    ]
    return machines.violation(
        "states-differ",
        f"{summary}.",
        events,
        facts={
            "index": pair.index[0],
            "processes": names,
            "states": digests,
            "same_command": same_command,
        },
        rivals=pair.at,
    )
