"""Decides whether the states in a distributed snapshot form a consistent cut.

Each process records its state at some point, and the *cut* is all events before those points. It is
consistent if no event inside it depends on one outside::

    A: a1 | a2        a2 sends m, and b1 receives it. B's state includes a message that,
    B: b1 |           according to A's state, has not been sent.

With message ids, we look for a message that was sent after its sender recorded and received before
its receiver did. That is enough, because the cut is a prefix of each process, so a chain of causes
can enter it only through a message.

With vector clocks, we compare the states in pairs. Above, A's state has the clock [1, 0] and B's
has [2, 1]. B has seen two events of A, but A's state includes only one, so B is *ahead* of A. A
clock counts all events that its state depends on, so the cut is consistent if no state is ahead.

Only the application's messages (the *computation*) matter. The snapshot algorithm's own *markers*
cross the cut by design. So may a *trigger*, a message that makes its receiver record the state from
just before it arrived. A crossing that may be one of these is undecided and not a violation. So is
a state that is ahead, if there are signs that the clocks count markers and no receipt of an
application message proves the dependency.

Read `judge_cuts` first. `r.state_at` gives the position of the recording event by snapshot and
process, or `UNRECORDED`, which is greater than any position. `s` holds all events. A *stray* is a
receipt without a known send, and a *reported* state is logged by a collector, not by its owner.
"""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, min_by_group, unique
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.checks.rules.rule import Finding, never
from tracekit.checks.snapshot.global_state import forbid_crossings
from tracekit.checks.snapshot.reading import RECORD, Snapshots
from tracekit.checks.snapshot.recorded import Recorded
from tracekit.checks.snapshot.traffic import UNRECORDED, Channels, Notes
from tracekit.checks.snapshot.violations import describe_violation
from tracekit.english.labels import LIKE_A_MARKER
from tracekit.results import Violation
from tracekit.trace.building.vectors import own_components
from tracekit.trace.columns import Column, matching
from tracekit.trace.schema import Kind

BY_IDS = "message ids"
MIN_HABIT = 3
"""Fewer states than this that are ahead of others do not suggest that clocks count markers."""
MAY_BE_TRIGGER = Statement(
    Why.AMBIGUOUS,
    "the state may not include the message that crosses the cut",
).with_step(
    "name markers snapshot.marker, give each snapshot its own id, and set "
    "snapshot.before_receive if a receipt triggers the recording"
)
MAY_COUNT_MARKERS = Statement(
    Why.AMBIGUOUS,
    "its vector clock is ahead of another state, but clocks may count markers too",
).with_step("give messages ids (message)")
CLOCKS_SKIP_MARKERS = Statement(
    Assumed.CONVENTION, "the states' vector clocks do not count markers (assumed)"
)


def judge_cuts(r: Recorded) -> Finding | None:
    """Judges the cuts by the best evidence that the log has; None if it has none.

    Ids are best, because clocks may count markers. But the states must then be logged at the moment
    of recording.
    """
    s = r.s
    messages = r.s.computation
    placed = s.notes["sender_recorded"].at
    matched = ~messages.stray & (messages.received < UNRECORDED)
    has_ids = bool(matched.any()) and len(placed) > 0
    has_vectors = bool((_has_vector(s, r.state_at).sum(axis=1) > 1).any())
    if has_vectors and (not has_ids or messages.stray.any() or are_logged_last(s, placed)):
        return _by_vectors(r)
    return _by_ids(r) if has_ids else None


def are_logged_last(s: Snapshots, states: Int64) -> bool:
    """Whether no process sends or receives after its first state.

    This happens when processes print their states at exit. The position of such a line does not
    show when the state was recorded.
    """
    first_state = min_by_group(s.process[states], states, len(s.names), UNRECORDED)
    steps = concat(s.computation.at, s.computation.end)
    return bool((steps < first_state[s.process[steps]]).all())


def is_like_a_marker(s: Snapshots) -> Bool:
    """Shape (n,): the events whose names suggest that they belong to the algorithm."""
    names = s.trace.get("name")
    assert names is not None and names.texts is not None
    is_suggestive = concat(matching(names.texts, LIKE_A_MARKER), False)
    return is_suggestive[s.texts("name")]


def possible_triggers(s: Snapshots) -> Bool:
    """Shape (n,): the receipts that a recorded state may leave out, although they precede it."""
    receipts = np.flatnonzero(s.kind(Kind.RECEIVE))
    may_trigger = is_like_a_marker(s) & ~s.present("snapshot.value")

    # In algorithms where any message can trigger the recording, a process that never says whether
    # one did may have been triggered by its last receipt before each state.
    says = s.present("snapshot.before_receive")
    if says.any() or "snapshot.color" in s.trace:
        states = s.notes["sender_recorded"]
        silent = states.at[~s.shows(says)[states.sender]]
        last = concat(receipts, -1)[np.searchsorted(receipts, silent) - 1]
        may_trigger[last[last >= s.begin[silent]]] = True
    return may_trigger


# By message ids


def place_channels(r: Recorded) -> tuple[Channels, Int64]:
    """Returns one row per snapshot and channel, and the number of each row's snapshot.

    A channel is left out unless it is known where both its ends recorded their states.
    """
    s = r.s
    c = s.channels(r.id)
    number = np.repeat(np.arange(len(r.id)), len(s.channel_ends[0]))
    placed = np.where(
        s.is_reported(r.state_at.ravel()).reshape(r.state_at.shape), UNRECORDED, r.state_at
    )
    c = replace(
        c, sender_recorded=placed[number, c.sender], receiver_recorded=placed[number, c.receiver]
    )
    has_both = np.maximum(c.sender_recorded, c.receiver_recorded) < UNRECORDED
    return c[has_both], number[has_both]


def _by_ids(r: Recorded) -> Finding:
    """Finds the messages that were sent outside the cut and received inside it."""
    s = r.s
    reasons = (*s.why_unmatched(), *s.why_presumed(), *_why_unplaced(r))
    if s.cyclic:
        return Finding(0, reasons=reasons)

    c, number = place_channels(r)
    channel, message = s.traffic.early(c, *s.cut(c))
    # A state under a reused id may be a later report of the first one.
    is_unclear = (
        possible_triggers(s)[s.computation.received[message]] | r.is_reused[number[channel]]
    )
    # One clear crossing proves a channel wrong, and its unclear ones are then not shown.
    is_proven = isin(np.arange(len(c)), channel[~is_unclear])
    shown = ~is_unclear | ~is_proven[channel]
    finding = forbid_crossings(s, c, (channel[shown], message[shown]), ~is_proven, MAY_BE_TRIGGER)
    return replace(finding, reasons=reasons, method=BY_IDS)


def _why_unplaced(r: Recorded) -> list[Statement]:
    """Why it is not known on which side of the cut some messages were received."""
    s = r.s
    messages = r.s.computation
    reasons = []
    reported = r.states[s.is_reported(r.states.at)]
    if len(reported):
        name = s.names[reported.sender[0]]
        snapshot = s.value("snapshot.id", reported.at[0])
        sentence = (
            f"{name} does not log when it recorded its state for snapshot {snapshot} "
            "(snapshot.record)"
        )
        reasons.append(Statement(Why.EVENTS_MISSING, sentence))

    receives = messages.receiver[messages.received < UNRECORDED]
    silent = messages.receiver[(messages.receiver >= 0) & ~isin(messages.receiver, receives)]
    if len(silent):
        reasons.append(
            Statement(
                Why.EVENTS_MISSING, f"{s.names[silent[0]]} logs none of the messages sent to it"
            )
        )
    return reasons


# By vector clocks


def _by_vectors(r: Recorded) -> Finding:
    """Finds the states that have seen more of another process than its own state includes."""
    s = r.s
    has_vector = _has_vector(s, r.state_at)

    # Compare every pair of states that have vector clocks, within each snapshot.
    number, observer, observed = np.nonzero(has_vector[:, :, None] & has_vector[:, None, :])
    observer_at = r.state_at[number, observer]
    observed_at = r.state_at[number, observed]
    seen = _component(s, observer_at, observed)
    own = _component(s, observed_at, observed)
    ahead = np.flatnonzero(seen > own)
    cases = Notes(observer_at, r.id[number], observed, observer)[ahead]
    observed_at = observed_at[ahead]
    seen = seen[ahead]
    own = own[ahead]

    may_count_markers = _may_count_markers(s, len(unique(cases.at)), int(has_vector.sum()))

    # Markers are not accepted as the explanation if the clock was already ahead when the process
    # last received an application message.
    receipt = _last_receipt(s, cases.at)
    is_recorded = receipt < UNRECORDED
    seen_at_receipt = _component(s, receipt[is_recorded], cases.sender[is_recorded])
    is_witness = np.zeros(len(cases), np.bool_)
    is_witness[is_recorded] = seen_at_receipt > own[is_recorded]

    def describe(i: int) -> Violation:
        sentence = (
            "In snapshot {s}, the state of {q} depends on an event that the state of {p} lacks. "
            f"The vector clock of {{q}} has {seen[i]:,} for {{p}}, but that of {{p}} has only "
            f"{own[i]:,}. The system cannot have been in such a state."
        )
        shown = np.array([observed_at[i], receipt[i] if is_witness[i] else UNRECORDED, cases.at[i]])
        return describe_violation(s, "inconsistent-cut", cases[[i]], "channel", sentence, shown)

    unstamped = r.state_at[(r.state_at < UNRECORDED) & ~has_vector]
    reasons = tuple(
        Statement(Why.FIELD_MISSING, f"vclock is missing at {s.event(at)}") for at in unstamped[:1]
    )
    return never(
        cases,
        describe,
        may_count_markers & ~is_witness,
        MAY_COUNT_MARKERS,
        certain=np.full(len(cases), True),
        reasons=reasons,
        rests_on=(CLOCKS_SKIP_MARKERS,) if len(cases) and not may_count_markers else (),
        method="vector clocks",
    )


def _may_count_markers(s: Snapshots, ahead: int, states: int) -> bool:
    """Whether clocks may count markers, so that only the computation's messages prove a violation.

    They may if they stamp other events too. Counting markers also puts all states but the
    initiators' ahead of another.
    """
    stamps_events = (own_components(s.trace)[s.rows] > 0)[~s.named(RECORD)].any()
    return bool(stamps_events) or ahead >= max(MIN_HABIT, states / 2)


def _has_vector(s: Snapshots, states: Int64) -> Bool:
    """Which of these states have a vector clock.

    A collector's report does not count, because it carries the collector's clock.
    """
    clocks = s.trace.lists("vclock")
    if clocks is None or not isinstance(clocks.items, Column):
        return np.zeros(states.shape, np.bool_)
    stamped = np.flatnonzero(s.present("vclock") & ~s.present("snapshot.process"))
    return isin(states.ravel(), stamped).reshape(states.shape)


def _component(s: Snapshots, at: Int64, process: Int64) -> Int64:
    """One component of the vector clock at each position. A vector may omit its trailing zeros."""
    clocks = s.trace.lists("vclock")
    assert clocks is not None and isinstance(clocks.items, Column)
    rows = s.rows[at]
    component = np.zeros(len(at), np.int64)
    index = clocks.bounds[rows] + process
    is_listed = index < clocks.bounds[rows + 1]
    component[is_listed] = clocks.items.array[index[is_listed]]
    return component


def _last_receipt(s: Snapshots, states: Int64) -> Int64:
    """The last receipt of the computation that each state includes, or `UNRECORDED`.

    Only receipts that have a vector clock count.
    """
    receipts = np.flatnonzero(
        s.kind(Kind.RECEIVE) & s.present("vclock") & ~s.own & ~possible_triggers(s)
    )
    last = concat(receipts, -1)[np.searchsorted(receipts, s.end_of_state(states)) - 1]
    return np.where(last >= s.begin[states], last, UNRECORDED)
