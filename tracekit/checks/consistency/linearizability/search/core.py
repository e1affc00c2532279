"""Minimizes a counterexample to a *core*: a few operations that have no linearization on their own.

The search may fail after thousands of operations, of which only a few matter. Deleting the others
would prove nothing, because a read would then be wrong merely for lack of its write. They are
*relaxed* instead: they may take effect at any time or never, with any response::

    |-write 1-|   |-write 2-|   |-write 3-|   |-read 1-|

With the write of 2 relaxed, the read is still stale. The other three are a core: if the write of 1
were relaxed too, it could happen just before the read, and a relaxed write of 3 need not happen.

Relaxing only allows more orders. So if the relaxed history fails, the real one does. For the same
reason, an operation that cannot be relaxed now cannot be relaxed after others have been. Passes
over halves, quarters and so on, down to single operations, therefore end with a minimal core,
though not always the smallest one. An attempt that hits a limit relaxes nothing, so the core may
then be larger than necessary, but is still a proof.

Each attempt is a search. To keep it short, the history is *cut* shortly before the violation. The
part before the cut is summarized by the states that were possible there, and operations that were
open at the cut are relaxed. The core must fail from all of those states. The cut is the latest of a
few candidates (16 events before the violation, 64, 256, ...) that still fails.

Start with `core_of`. `explain_duplicate` gives a simpler proof for an append that happened twice.
"""

from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, mask_of, order_by
from tracekit.base.immutable import immutable, immutable_value
from tracekit.base.words import shorten
from tracekit.checks.consistency.linearizability.search.refinement import decide_key
from tracekit.checks.consistency.linearizability.search.sweep import EXACT, MEMORY, Stuck, Sweep
from tracekit.checks.consistency.linearizability.search.timeline import timeline
from tracekit.checks.consistency.subhistories import (
    Subhistories,
    select_entries,
    without_unobserved,
)
from tracekit.execution import Budget
from tracekit.history.models import ANY, COMPUTED, States, Values
from tracekit.history.operations import BEGINNING, NEVER
from tracekit.kernels.linearizability.layout import HOLDS, UNLIMITED

NEAREST = 16
"""The number of events between the violation and the first cut that is tried."""

ATTEMPT_MEMORY = 2**26
"""The memory limit for the configurations of one attempt, in bytes."""

SETUP_STEPS = 10_000
"""The budget steps charged for setting up an attempt."""

STATES_STEPS = 200_000
"""The steps for finding exactly which states were possible at the cuts, besides
`STATES_STEPS_PER_EVENT`."""
STATES_STEPS_PER_EVENT = 50

MAX_STATES = 100
"""A cut with more computed states than this explains nothing, so an earlier one is used."""
MAX_LOOKUPS = 1_000_000


@immutable_value
class Core:
    """Why a key has no linearization. Operations are entries of `Subhistories.actions`.

    Attributes
    ----------
    entries: the core, sorted by completion. The last one is the operation that could not be
        linearized.
    relaxed: the other operations that were open at the cut or began after it.
    states: the codes of the states that were possible at the cut.
    completed: the number of the key's operations that completed before the cut.
    minimal: whether the budget was enough to prove the core minimal.
    """

    entries: tuple[int, ...]
    relaxed: tuple[int, ...]
    states: tuple[int, ...]
    completed: int
    minimal: bool


def core_of(
    subhistories: Subhistories, stuck: Stuck, budget: Budget, scale: int, nearest: int = NEAREST
) -> Core | None:
    """The core of a violated key; None if the limits allow nothing smaller than the whole history.

    scale: see `exhaustive.decide`.
    nearest: the length of the first window that is tried, in events.
    """
    budget.take(SETUP_STEPS)
    if budget.left < 0:
        return None
    prefix, entries = _until(subhistories, stuck)

    # Event 2k is the invocation of entry k, and event 2k + 1 its completion.
    events = timeline(prefix)
    culprit = int(np.flatnonzero(entries == stuck.entry)[0])
    violation_at = int(np.flatnonzero(events == 2 * culprit + 1)[0])
    position = np.full(2 * len(entries), len(events) + 1, np.int64)
    position[events[: violation_at + 1]] = np.arange(violation_at + 1)
    invoked = position[0::2]
    completed = position[1::2]

    # Later completions with the same timestamp count as open too.
    end = np.where(completed > violation_at, NEVER, prefix.actions.end)
    prefix = replace(prefix, actions=replace(prefix.actions, end=end))

    # Try ever longer windows that end with the violation.
    starts = sorted({max(0, violation_at - nearest * 4**power) for power in range(14)})
    for start, states in sorted(_states_at(prefix, starts, budget, scale).items(), reverse=True):
        is_in_window = completed >= start
        in_window = np.flatnonzero(is_in_window)
        window = _Window(select_entries(prefix, is_in_window), in_window, states, budget, scale)
        kept = invoked[in_window] >= start
        if not window.breaks(kept):
            continue

        kept, is_minimal = _minimize(window, kept)
        core = window.entries[kept]
        return Core(
            tuple(entries[core[order_by(completed[core])]].tolist()),
            tuple(entries[window.entries[~kept]].tolist()),
            tuple(states),
            int((~is_in_window).sum()),
            is_minimal,
        )
    return None


def _states_at(
    subhistories: Subhistories, cuts: Sequence[int], budget: Budget, scale: int
) -> dict[int, list[int]]:
    """The states of one key that are possible before some events, whatever its open operations do.

    Where it is too much work to find exactly those, a register is given all its values, which only
    makes a core harder to find.

    cuts: ascending indices into its `timeline`. Those that are out of reach or have too many states
        are left out.
    """
    sweep = Sweep.of_one_key(subhistories, MEMORY)
    initial = int(subhistories.initial[subhistories.key[0]])
    all_states = sweep.all_states([initial])
    sweep.restore(sweep.beginning([initial]))
    states: dict[int, list[int]] = {}
    for cut in cuts:
        steps = UNLIMITED
        if all_states:
            steps = STATES_STEPS + STATES_STEPS_PER_EVENT * (cut - sweep.event)
        if sweep.advance_to(cut, EXACT, budget, scale, steps) != HOLDS:
            break
        if all_states or len(sweep.states()) <= MAX_STATES:
            states[cut] = sweep.states()
    if all_states:
        return {cut: states.get(cut, all_states) for cut in cuts}
    return states


def _until(subhistories: Subhistories, stuck: Stuck) -> tuple[Subhistories, Int64]:
    """The operations on the key that began by the time of the violation."""
    actions = subhistories.actions
    entries = np.flatnonzero(
        (subhistories.key == subhistories.key[stuck.entry])
        & (actions.start <= actions.end[stuck.entry])
    )
    return select_entries(subhistories, entries), entries


@immutable
class _Window:
    """The operations after a cut, and the states at the cut.

    `entries` indexes the history up to the violation.
    """

    subhistories: Subhistories
    entries: Int64
    states: Sequence[int]
    budget: Budget
    scale: int

    def breaks(self, kept: Bool) -> bool:
        """Whether there is still no linearization when all but the kept operations are relaxed."""
        if self.budget.left < 0:
            return False
        attempt = without_unobserved(relax(self.subhistories, ~kept))
        if not len(attempt.key):
            return False
        self.budget.take(SETUP_STEPS)
        sweep = Sweep.of_one_key(attempt, ATTEMPT_MEMORY)
        return isinstance(decide_key(sweep, self.states, self.budget, self.scale), Stuck)


def relax(subhistories: Subhistories, chosen: Bool) -> Subhistories:
    """Lets the chosen operations take effect at any time or never, with any response."""
    actions = subhistories.actions
    relaxed_reads = chosen & (actions.effect == ANY)
    argument = actions.argument
    if isinstance(actions.values, States):
        argument = np.where(chosen, actions.values.without_result(argument), argument)
    loose = replace(
        actions,
        argument=argument,
        start=np.where(chosen, BEGINNING, actions.start),
        end=np.where(chosen, NEVER, actions.end),
    )
    # A read that may return anything has no effect and no constraint, so it can be deleted.
    kept = ~relaxed_reads
    program = subhistories.program
    if program is not None:
        program = np.where(chosen[:, None], -1, program)
    elif actions.calls is None and not (chosen & (actions.effect == COMPUTED)).any():
        kept &= ~_superfluous(subhistories, chosen & ~relaxed_reads)
    return select_entries(replace(subhistories, actions=loose, program=program), kept)


def _superfluous(subhistories: Subhistories, chosen: Bool) -> Bool:
    """The relaxed assignments that are not needed.

    Between two operations of the core, a shortest path from one value to another uses no assignment
    twice. So one copy of an assignment for each gap around the core's operations is enough.
    """
    actions = subhistories.actions
    gaps = int((~chosen).sum()) + 1
    places = np.flatnonzero(chosen)
    kind = combine_codes(
        *(
            column[places]
            for column in (actions.equals, actions.or_equals, actions.differs, actions.effect)
        )
    )
    order = order_by(kind)
    first = np.searchsorted(kind[order], kind[order])
    return mask_of(places[order[np.arange(len(order)) - first >= gaps]], len(subhistories.key))


def _minimize(window: _Window, kept: Bool) -> tuple[Bool, bool]:
    """Relaxes halves, quarters and so on down to single operations, while the rest still fails."""
    kept = kept.copy()
    size = len(kept)
    while size > 1:
        size = -(-size // 2)
        candidates = np.flatnonzero(kept)
        for first in range(0, len(candidates), size):
            fewer = kept.copy()
            fewer[candidates[first : first + size]] = False
            if window.breaks(fewer):
                kept = fewer
    return kept, window.budget.left >= 0


def explain_duplicate(subhistories: Subhistories, read: int) -> tuple[int, str] | None:
    """Returns the entry of an append that a read shows several times, and a summary.

    Those two operations say more than a core. Counting a piece in the string is not enough, since
    "a1" also occurs in "a12". So the string is split into the values that were written, and an
    append is blamed only if there is just one way.
    """
    actions = subhistories.actions
    values = actions.values
    if not isinstance(values, Values) or actions.effect[read] != ANY or actions.equals[read] < 0:
        return None
    key = subhistories.key[read]
    has_begun = (subhistories.key == key) & (actions.start <= actions.end[read])
    is_put = has_begun & (actions.effect >= 0)

    # The read cannot show an append that a put has overwritten.
    last_put = actions.start[is_put & (actions.end < actions.start[read])].max(initial=BEGINNING)
    appends = np.flatnonzero(has_begun & (actions.effect == COMPUTED) & (actions.end >= last_put))
    if not len(appends):
        return None

    def spell(code: int) -> str:
        return values.text(code).removeprefix('"').removesuffix('"') if code >= 0 else ""

    pieces = list(map(spell, actions.argument[appends].tolist()))
    puts = {int(subhistories.initial[key]), *actions.effect[is_put].tolist()}
    shown = _split(spell(int(actions.equals[read])), {"", *map(spell, puts)}, set(pieces))
    appended = Counter(pieces)
    for piece, times in Counter(shown).items():
        if times > appended[piece] == 1:
            did = subhistories.history.did(int(actions.operation[read]))
            how_often = "twice" if times == 2 else f"{times} times"
            summary = f'{did}, so one append of "{shorten(piece, 60)}" took effect {how_often}.'
            return int(appends[pieces.index(piece)]), summary
    return None


def _split(text: str, heads: Collection[str], pieces: Collection[str]) -> list[str]:
    """Returns the pieces that follow a head in a text; none unless it splits in exactly one way."""
    lengths = set(map(len, pieces)) - {0}
    if len(text) * len(lengths) > MAX_LOOKUPS:
        return []
    # `ways` counts the splits of the text up to each offset. Two are as bad as any larger number.
    ways = Counter(len(head) for head in heads if text.startswith(head))
    previous = {}
    for start in filter(ways.get, range(len(text))):
        for end in (start + length for length in lengths):
            if text[start:end] in pieces:
                ways[end] = min(ways[end] + ways[start], 2)
                previous[end] = start

    end = len(text)
    backward = []
    while ways[end] == 1 and end in previous:
        backward.append(text[previous[end] : end])
        end = previous[end]
    return backward[::-1]
