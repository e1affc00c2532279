"""The rule that each replica applies the commands in order."""

from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, running_max_by_group
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.checks.rules.answers import answer
from tracekit.checks.rules.rule import Finding, every, never, together
from tracekit.checks.smr.batches import GIVE_RANGE, Spans, count_overlaps, find_spans
from tracekit.checks.smr.machines import Machines, smr_rule
from tracekit.results import Violation
from tracekit.trace.schema import Kind
from tracekit.vocabulary.smr import UNNAMED

# People describe the lines that apply commands, but seldom those of no-ops.
UNDESCRIBED_STEPS = Statement(
    Assumed.CONVENTION, "an index that no replica applies has no command (assumed)"
)
MAY_HAVE_JUMPED = Statement(
    Why.EVENTS_MISSING,
    "the replica skipped or repeated a command, unless it restarted or installed a snapshot",
    excusable=False,
    jumps=True,
).with_step("describe such lines with `restart` or `install`", in_brackets=True)
LISTS_ARE_BATCHES = Statement(
    Assumed.CONVENTION, "a list of commands is a batch with one index for each (assumed)"
)
MAY_BE_BATCH = Statement(
    Why.AMBIGUOUS, "the line may apply a batch of commands", excusable=False
).with_step(GIVE_RANGE, in_brackets=True)
MAY_BE_NO_OP = Statement(
    Why.AMBIGUOUS,
    "the replica skipped an index, and only the whole run shows whether others applied it",
    excusable=False,
).with_step("raise --max-memory to check it in one part", in_brackets=True)
MAY_HAVE_STATE = Statement(
    Why.EVENTS_MISSING,
    "the replica skipped commands that others applied, unless it started from a saved state",
    excusable=False,
).with_step("record that state's index, or describe its line with `install`", in_brackets=True)


@smr_rule(
    "smr.prefix",
    "applied command",
    method="each command applied, against the state before it",
    reads=("smr.command", "smr.index"),
)
def prefix(machines: Machines) -> Finding:
    """A replica applies command i + 1 only to the state after command i."""
    spans = machines.execution.derive(find_spans)
    finding = _judge_successors(machines, spans)
    if machines.gaps.declared_complete and machines.applied.any():
        starts = _judge_starts(machines, spans)
        finding = together(machines, "applied command", starts, finding, rests_on=finding.rests_on)
    return replace(finding, doubt=machines.backward_range)


def _judge_successors(machines: Machines, spans: Spans) -> Finding:
    """Judges the applications to a state whose index is recorded."""
    steps = np.flatnonzero(machines.applied & (spans.before >= 0))
    cases = spans[steps]
    is_in_order = cases.low == cases.before + 1
    is_known = np.full(len(cases), True)
    rests_on = machines.rests_on
    why = MAY_HAVE_JUMPED
    if machines.logging.omits_events and not is_in_order.all():
        goes_forward = cases.low > cases.before
        is_usual = goes_forward & ~_skips_commands(machines, cases)
        if not machines.gaps.declared_complete:
            run = machines.trace.whole
            shows_restarts = (run.is_kind(Kind.RESTART) & (run.seq > 0)).any()
            is_known = np.where(goes_forward, "smr.install" in run.names, shows_restarts)
            # A no-op would explain one replica's skip, but only a second one shows that it is so.
            is_alone = is_usual & (_count_in_gaps(cases) == 1)
            is_known &= ~is_alone
            is_usual &= ~is_alone
        if machines.trace.has_other_parts:
            needs_others = is_usual & goes_forward & ~is_in_order
            if (needs_others & is_known).any():
                why = MAY_BE_NO_OP
            is_known &= ~needs_others
            is_usual &= ~needs_others
        if (is_usual & ~is_in_order).any():
            rests_on += (UNDESCRIBED_STEPS,)
        is_in_order |= is_usual
    if cases.is_counted.any():
        rests_on += (LISTS_ARE_BATCHES,)

    may_be_batch = cases.is_counted & (cases.high > cases.before)
    may_be_batch |= cases.is_open & (cases.high >= cases.before)
    answers = answer(is_in_order, known=is_in_order | (is_known & ~may_be_batch))
    if (may_be_batch & ~is_in_order).any():
        why = MAY_BE_BATCH

    reasons = machines.without_index("command")
    whole_run = machines.of_run
    nothing_to_compare = machines.applied.any() and not len(cases)
    if nothing_to_compare and not (whole_run.index_before[whole_run.applied] >= 0).any():
        missing = "the state before a command is not recorded anywhere (smr.index)"
        reasons += (Statement(Why.FIELD_MISSING, missing),)

    describe = partial(_describe_out_of_order, machines, steps, cases)
    return every(cases, answers, describe, why, reasons=reasons, rests_on=rests_on)


def _judge_starts(machines: Machines, spans: Spans) -> Finding:
    """Judges the first application after each start or restart in a complete run.

    A replica can have saved no more than the highest index that it has reached before.
    """
    lowest = spans.low[machines.applied].min()
    run = machines.of_run
    lowest = run.execution.derive(find_spans).low[run.applied].min(initial=lowest)
    reached = _find_highest_before(spans.high, machines.steps.replica)
    resumed = replace(spans, before=np.maximum(reached, lowest - 1))
    steps = np.flatnonzero(machines.applied & (spans.before < 0) & (spans.low > resumed.before + 1))
    if not len(steps):
        return Finding(0)
    if not machines.trace.has_other_parts:
        steps = steps[_skips_commands(machines, resumed[steps])]
    cases = resumed[steps]

    # A replica may crash between applying a command and logging it. And if nobody applies the first
    # command, the whole cluster started from saved states.
    is_proven = np.where(reached[steps] >= 0, cases.low > cases.before + 2, lowest <= 1)
    is_proven &= not machines.trace.has_other_parts
    may_be_batch = cases.is_counted | cases.is_open
    why = MAY_BE_BATCH if may_be_batch.any() else MAY_HAVE_STATE
    describe = partial(_describe_out_of_order, machines, steps, cases)
    return never(cases, describe, ~is_proven | may_be_batch, why)


def _find_highest_before(index: Int64, replica: Int64) -> Int64:
    """Returns the highest index of each step's replica before that step, or -1."""
    is_first = concat(True, np.diff(replica) != 0)
    return running_max_by_group(np.cumsum(is_first), np.where(is_first, -1, np.roll(index, 1)))


def _skips_commands(machines: Machines, cases: Spans) -> Bool:
    """Returns which steps pass over an index that some replica applies, unlike Raft's no-ops."""
    return _count_in_gaps(cases, machines.execution.derive(find_spans)[machines.applied]) > 0


def _count_in_gaps(cases: Spans, others: Spans | None = None) -> Int64:
    """Counts the other spans, or else the gaps, among the indexes that each step passes over."""
    skips = cases.low > cases.before + 1
    gaps = replace(cases, low=cases.before + 1, high=cases.low - 1)[skips]
    counts = np.zeros(len(cases), np.int64)
    counts[skips] = count_overlaps(gaps, gaps if others is None else others)
    return counts


def _find_evidence(machines: Machines, step: int, previous: int) -> list[int]:
    """Returns the steps that show which state a step found, and what it lacked."""
    if machines.index_before[step] >= 0:
        return [step - 1]
    steps = machines.steps
    spans = machines.execution.derive(find_spans)
    own = np.flatnonzero(steps.replica[:step] == steps.replica[step])
    highest = own[spans.high[own] == previous][-1:]
    is_skipped = (spans.high > previous) & (spans.low < spans.low[step])
    skipped = np.flatnonzero(is_skipped & machines.applied & (steps.machine == steps.machine[step]))
    return list(dict.fromkeys([*skipped[:1], *highest, *own[-1:]]))


def _describe_out_of_order(machines: Machines, steps: Int64, cases: Spans, case: int) -> Violation:
    at = int(cases.at[case])
    index = int(cases.low[case])
    previous = int(cases.before[case])
    evidence = machines.steps.at[_find_evidence(machines, steps[case], previous)]
    replica = machines.name(at)
    command = machines.value("smr.command", at)
    is_named = command != UNNAMED and cases.high[case] == index
    applied = f"command {index} ({command})" if is_named else f"command {index}"

    if index <= previous:
        anomaly = "applied-again"
        objection = f"again, although its state already included commands up to {previous}"
        missing_line = f"{replica} restarts from the state after command {index - 1}"
    elif index == previous + 2:
        anomaly = "applied-too-early"
        objection = f"without command {previous + 1}"
        missing_line = f"{replica} applies command {previous + 1}"
    else:
        anomaly = "applied-too-early"
        objection = f"without commands {previous + 1} to {index - 1}"
        missing_line = f"{replica} installs the state after command {index - 1}"

    return machines.violation(
        anomaly,
        f"{replica} applied {applied} {objection}. Commands must be applied in order, each once.",
        [(event, machines.text(event)) for event in (*evidence, at)],
        facts={"process": replica, "index": index, "state": previous},
        missing=missing_line,
    )
