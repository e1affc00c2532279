"""Whether snapshots add up, whatever the algorithm, and although some parts may be missing."""

from collections.abc import Iterator
from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin
from tracekit.base.statements import Assumed, Statement, Why, facts_of
from tracekit.checks.rules.answers import MAYBE, NO, YES
from tracekit.checks.rules.rule import Finding
from tracekit.checks.snapshot.amounts import MAY_BE_ROUNDED, Amounts
from tracekit.checks.snapshot.recorded import EVERY_SENDER, Recorded
from tracekit.checks.snapshot.traffic import UNRECORDED
from tracekit.checks.snapshot.violations import Describer
from tracekit.checks.snapshot.wrong_sums import describe_sum
from tracekit.results import Violation
from tracekit.trace.schema import Kind

CHANNELS_UNCHECKED = Statement(
    Assumed.COVERAGE, "channel states are not logged, so they were not checked"
)
STILL_RECORDING = Statement(
    Why.EVENTS_MISSING, "the log may end before its channels are recorded"
).with_step("describe `receive-marker`, or add --complete")
NO_CHANNELS = Statement(
    Why.EVENTS_MISSING,
    "the states of the channels are not logged (snapshot.channel_state)",
    excusable=False,
).with_step("log the state of each channel")
NO_AMOUNTS = "leave the amounts out of the recorded states"
TOTAL_MAY_CHANGE = Statement(
    Why.AMBIGUOUS, "But no total is declared, and deposits may have changed it."
).with_step(f"if the total is constant, add --check snapshot.consistent; if not, {NO_AMOUNTS}")
SHARES_MISSING = Statement(
    Why.FIELD_MISSING, "some recorded states do not give their share of the total (snapshot.value)"
)
UNLOGGED_ARE_EMPTY = Statement(
    Assumed.COVERAGE, "channels without a logged state are empty (assumed)"
)
NO_OTHER_PROCESS = Statement(
    Assumed.MEMBERS,
    "processes: those that the snapshots name (assumed)",
    plain="the snapshots name every process",
)


class Sums:
    """What each snapshot adds up to. Every array has one entry for each snapshot.

    Parameters
    ----------
    finished: the ids of the snapshots that an algorithm's rules have seen to the end. Only those are
        summed, and all their channels are known.

    Attributes
    ----------
    has_channels: whether the sums include the states of channels.
    held: the sum of the amounts that are logged.
    terms: how many printed amounts that may stand for.
    lacks_amount: whether a part is logged without its amount.
    is_summed: whether every state, and every channel state that is logged, gives its amount.
    lists_channels: whether the states of all known channels are logged.
    """

    def __init__(self, r: Recorded, finished: Int64 | None = None) -> None:
        self.r = r
        self.s = r.s
        self.has_algorithm = finished is not None
        self.has_channels = r.s.logs_each_channel if self.has_algorithm else r.s.logs_channels
        self.amounts = r.execution.derive(Amounts)
        self.value, self.stated = self.amounts.recorded
        at = np.hstack([r.state_at, r.channel_at]) if self.has_channels else r.state_at
        is_logged = at < UNRECORDED
        at = np.where(is_logged, at, 0)
        self.held = np.where(is_logged & self.stated[at], self.value[at], 0).sum(axis=1)
        self.terms = (self.amounts.terms(at) * is_logged).sum(axis=1)
        self.lacks_amount = (is_logged & ~self.stated[at]).any(axis=1)
        self.is_summed = r.has_all_states & ~self.lacks_amount
        self.lists_channels = (
            np.asarray((r.channel_at < UNRECORDED).all(axis=1)) & self.has_channels
        )
        if finished is not None:
            is_finished = isin(r.id, finished)
            self.lacks_amount &= is_finished & self.has_channels
            self.is_summed &= is_finished

    @cached_property
    def omits_empty_channels(self) -> bool:
        """Whether the log never shows an empty channel, and so seems to list only the others."""
        at = self.r.channel_states.at
        return not (self.stated[at] & (self.value[at] == 0)).any()

    @cached_property
    def seems_complete(self) -> Bool:
        """The snapshots of which nothing suggests that an amount is missing."""
        seems_complete: Bool = self.is_summed & (self.lists_channels | self.omits_empty_channels)
        return seems_complete

    @cached_property
    def is_complete(self) -> Bool:
        """The snapshots of which no amount can be missing."""
        is_complete: Bool = self.is_summed & self.lists_channels & (not len(self.unknown_channels))
        return is_complete & ~isin(self.r.id, self.s.still_recording)

    @cached_property
    def unknown_channels(self) -> Int64:
        """The members that may have an outgoing channel of which the log shows nothing."""
        r = self.r
        s = self.s
        if r.is_pooled or self.has_algorithm:
            return np.empty(0, np.int64)
        outgoing = np.bincount(r.sender[r.sender != r.receiver], minlength=len(s.names))
        reaches_all = outgoing == r.members.sum() - 1
        sends = s.kind(Kind.SEND) & ~s.own & (s.peer >= 0)
        shows_all = s.shows(s.present("snapshot.outgoing")) | s.assumed_whole.records(sends)
        return np.flatnonzero(r.members & ~reaches_all & ~shows_all & ~s.among(s.gaps.declared_all))

    @cached_property
    def why_open(self) -> str:
        """Why the members' total may change, or be only a part of the total; empty if it cannot."""
        r = self.r
        s = self.s
        if too_few := s.gaps.too_few_nodes:
            return str(too_few)
        other_end = np.minimum(s.computation.sender, s.computation.receiver)
        if self.has_algorithm and (other_end < 0).any():
            return "another process may have taken part"
        transfers = s.kind(Kind.SEND, Kind.RECEIVE) & ~s.own
        with_amounts = transfers & s.present("snapshot.value")
        at = np.flatnonzero(with_amounts if with_amounts.any() else transfers)
        is_member = concat(r.members, True)
        crossing = at[is_member[s.process[at]] != is_member[s.peer[at]]]
        crossing = crossing[s.peer[crossing] >= 0]
        if not len(crossing):
            return ""
        ends = s.process[crossing[0]], s.peer[crossing[0]]
        outsider = next(s.names[end] for end in ends if not is_member[end])
        return f"{outsider} exchanges messages with the others and logs no state"


def judge_totals(r: Recorded, finished: Int64 | None = None) -> Finding | None:
    """The snapshots add up to the total, or else to the same sum. None if the log supports neither.

    finished: see `Sums`.
    """
    sums = Sums(r, finished)
    s = r.s
    totals = sums.amounts.totals
    must_add_up = sums.has_algorithm and len(totals) > 0
    if not sums.stated[r.states.at].any() and not must_add_up:
        return None
    if reasons := tuple(sums.amounts.why_no_total()):
        return None if sums.has_algorithm else Finding(0, reasons=reasons)
    if not len(totals) and not (sums.has_channels and len(r.id) > 1):
        return None
    model = None if len(totals) else _most_typical(sums)
    total = int(totals[0] if model is None else sums.held[model])

    is_comparable = sums.is_summed & (not sums.why_open)
    if model is not None:  # Snapshots under a reused id may be from runs with different totals.
        is_comparable &= sums.is_complete[model] & ~r.is_reused & ~r.is_reused[model]
    terms = sums.terms if model is None else sums.terms + sums.terms[model]
    adds_up = sums.amounts.is_zero(sums.held - total, terms)
    exceeds = (sums.held > total) & (adds_up != YES) & sums.amounts.never_negative
    is_wrong = is_comparable & (adds_up == NO) & (sums.is_complete | exceeds)
    is_right = sums.seems_complete & (adds_up == YES)
    is_open = sums.is_summed & ~is_right & ~is_wrong
    # A snapshot must account for what is in flight, unless another check adds up its channels.
    if s.logs_channels and not sums.has_channels:
        is_open &= exceeds
    examined = int((is_right | is_wrong).sum())
    if model is not None and examined < 2 and not is_wrong.any():
        examined = 0

    reasons = tuple(
        _why_open(sums, number, total, model, adds_up[number])
        for number in np.flatnonzero(is_open)[:1]
    )
    reasons += (SHARES_MISSING,) if sums.lacks_amount.any() else ()
    if sums.has_algorithm and not must_add_up:  # Its rules are enough for a pass.
        reasons = ()
    wrong = np.flatnonzero(is_wrong).tolist()
    # Lines that are skipped or still to come may name another process or channel, unless all are
    # declared.
    all_declared = s.shows(s.present("snapshot.outgoing"))[r.members].all()
    survives_gaps = (exceeds & (model is None)) | all_declared
    is_established = examined and (model is None or not wrong)
    right_parts = r.parts_of(int(is_right.argmax())) if is_right.any() else np.empty(0, np.int64)
    model_name = None if model is None else r.name(model)

    def describe(number: int) -> Violation:
        return describe_sum(sums.amounts, r.parts_of(number), total, right_parts, model_name)

    return Finding(
        examined,
        wrong,
        Describer(describe, r.id.take),
        reasons=reasons,
        certain=np.flatnonzero(is_wrong & survives_gaps).tolist,
        locate=lambda numbers: r.state_at[list(numbers)].min(axis=1),
        rests_on=tuple(_assumptions(sums, is_right, is_wrong)),
        facts={"conserved total": sums.amounts.scale.as_json(total)} if is_established else {},
    )


def _most_typical(sums: Sums) -> int:
    """The first of the most complete snapshots that has their most common sum."""
    choices = (sums.is_complete, sums.seems_complete, sums.is_summed, np.full(len(sums.held), True))
    numbers = next(np.flatnonzero(choice) for choice in choices if choice.any())
    distinct, times = np.unique(sums.held[numbers], return_counts=True)
    is_common = isin(sums.held[numbers], distinct[times == times.max()])
    return int(numbers[is_common][0])


def _why_open(sums: Sums, number: int, total: int, model: int | None, adds_up: int) -> Statement:
    """Why the sum of a snapshot is neither right nor wrong."""
    r = sums.r
    held = sums.held[number]
    finding = f"snapshot {r.name(number)} adds up to {sums.amounts.show(held)}"
    if adds_up != YES:
        finding += (
            f" instead of {sums.amounts.show(total)}"
            if model is None
            else f" and snapshot {r.name(model)} to {sums.amounts.show(total)}"
        )
    if adds_up == MAYBE:
        return Statement(Why.AMBIGUOUS, f"{finding}, but {MAY_BE_ROUNDED}")
    lacking = number if model is None or not sums.lists_channels[number] else model
    subject = "it" if model is None else f"snapshot {r.name(lacking)}"
    missing = _what_is_missing(sums, lacking, subject)
    why = Statement(Why.EVENTS_MISSING, missing, **facts_of(missing))
    return why.reworded(f"{finding}, but {why}")


def _what_is_missing(sums: Sums, number: int, subject: str) -> str:
    r = sums.r
    names = sums.s.names
    if not sums.s.logs_channels:
        return sums.why_open or NO_CHANNELS
    if not sums.lists_channels[number]:
        channel = int(np.argmax(r.channel_at[number] == UNRECORDED))
        sender = r.sender[channel]
        which = "channels" if sender == EVERY_SENDER else f"channel from {names[sender]}"
        return f"{subject} has no state for the {which} to {names[r.receiver[channel]]}"
    if r.id[number] in sums.s.still_recording:
        return STILL_RECORDING
    if len(sums.unknown_channels):
        sentence = f"{names[sums.unknown_channels[0]]} may have channels that are not logged"
        return _declaring(sentence, "snapshot.outgoing")
    sentence = "reused ids may be from runs with different totals"
    return sums.why_open or _declaring(sentence, "snapshot.total")


def _declaring(sentence: str, field: str) -> Statement:
    return Statement(Why.EVENTS_MISSING, sentence).with_step(f"declare {field}", in_brackets=True)


def _assumptions(sums: Sums, is_right: Bool, is_wrong: Bool) -> Iterator[Statement]:
    if not sums.s.logs_channels:
        yield CHANNELS_UNCHECKED
    elif (is_right & ~sums.is_complete).any():
        yield UNLOGGED_ARE_EMPTY
    if is_wrong.any() and not len(sums.s.declared[0]):
        yield NO_OTHER_PROCESS
