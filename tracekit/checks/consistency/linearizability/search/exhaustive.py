"""The general method for any model: searches for an order that explains each key.

A narrow beam settles most keys, and `refinement` takes those on which it gets stuck. For a model of
one value, the exact search is the dynamic programming over frontiers of Lee & Mathur, "Fixed
Parameter Tractable Linearizability Monitoring", PLDI 2026. It visits O(n 2^k k) states if k
operations are pending at once.
"""

import itertools
from collections.abc import Sequence
from functools import partial
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, concat, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.memory import installed
from tracekit.base.threads import parallel_map
from tracekit.checks.consistency.findings import MAX_CERTIFIED, Broken, Findings, Undecided
from tracekit.checks.consistency.history import BEFORE, Tie, either
from tracekit.checks.consistency.linearizability.search.core import Core, core_of, explain_duplicate
from tracekit.checks.consistency.linearizability.search.refinement import NARROW, decide_key
from tracekit.checks.consistency.linearizability.search.sweep import MEMORY, Stuck, Sweep, words_of
from tracekit.checks.consistency.linearizability.search.timeline import open_at_once, timeline
from tracekit.checks.consistency.subhistories import Subhistories, of_keys, select_entries
from tracekit.execution import Budget
from tracekit.history.models import ABSENT, ANY, COMPUTED
from tracekit.order.happens_before import SAME_PROCESS
from tracekit.results import Violation

MAX_SHOWN = 12
"""A witness shows only this many of a core's last operations. Its facts name them all."""

COUNTS_BEFORE = ("operations_before", "completed_before")
"""The facts of a violation that count operations from the beginning of its key."""

# From twice this many operations on, the keys are divided into shards of about this size for all
# processors.
# The configurations of each may take this many bytes.
SHARD = 50_000
SHARD_MEMORY = 2**26

FIRST_SHARE = 0.25
"""The part of the budget that the shards share. The keys for which that is too little are searched
again in turn."""

LOGGED = 10_000
"""Searches of up to this many operations log the path to every configuration, for certificates."""


def decide(
    subhistories: Subhistories, budget: Budget, memory: int = MEMORY, scale: int = 1
) -> Findings:
    """Judges every key. It is exponential in the number of operations that are open at once.

    memory: the bytes that configurations may take. A budget above one minute raises this, up to
        half of the machine's.
    scale: multiplies the work estimate that decides whether kernels are compiled. Tests set it.
    """
    memory = max(memory, min(int(memory * budget.seconds / 60), installed() // 2))
    actions = subhistories.actions
    total = len(subhistories.key)
    findings = Findings()
    widest = 0
    peak = 1
    rest = subhistories

    # Appends and step functions need Python for each new state, so they gain nothing from threads.
    if (
        total >= 2 * SHARD
        and not subhistories.with_orders
        and actions.calls is None
        and (actions.argument == ANY).all()
    ):
        done = _search_shards(subhistories, budget)
        undecided = [key for one in done for key in one.undecided]
        findings = Findings({key: broken for one in done for key, broken in one.broken.items()})
        widest = max((one.widest for one in done), default=0)
        peak = max((one.peak for one in done), default=1)
        if done:
            rest = of_keys(subhistories, isin(np.arange(len(subhistories)), undecided))
        else:
            rest = subhistories

    last = _search(rest, budget, memory, scale, total)
    method = f"search ({_why(subhistories)}; {max(widest, last.widest)} pending at once)"
    return findings | Findings(
        last.broken,
        last.undecided,
        last.orders,
        {"search": (method, int(np.count_nonzero(subhistories.sizes)))},
        facts={"configurations": max(peak, last.peak)} if total else {},
    )


@immutable
class _Searched:
    """What `Findings` says about some keys.

    It also has the most operations and configurations that one key had at once.
    """

    broken: dict[int, Broken]
    undecided: dict[int, Undecided]
    orders: dict[int, Int64]
    widest: int
    peak: int


def _search_shards(subhistories: Subhistories, budget: Budget) -> list[_Searched]:
    """Searches groups of keys at the same time; none if there is only one group, or after Ctrl-C.

    The groups and their budgets depend only on the history, so the results do not depend on the
    machine. A group that ends undecided is not charged, so a hard key still has the whole budget
    when it is searched again.
    """
    ends = np.cumsum(subhistories.sizes)
    total = len(subhistories.key)
    cuts = unique(concat(ends[np.searchsorted(ends, np.arange(SHARD, total, SHARD))], (0, total)))
    if len(cuts) <= 2:
        return []

    by_key = order_by(subhistories.key)
    shards = [
        (by_key[start:end], Budget(FIRST_SHARE * budget.left * (end - start) / total))
        for start, end in itertools.pairwise(cuts.tolist())
    ]

    def search(shard: tuple[Int64, Budget]) -> _Searched:
        return _search(select_entries(subhistories, shard[0]), shard[1], SHARD_MEMORY, 1, total)

    try:
        done = parallel_map(search, shards)
    except KeyboardInterrupt:
        for one in (budget, *(share for _, share in shards)):
            one.interrupted = True
        return []

    budget.take(
        sum(share.steps for (_, share), one in zip(shards, done, strict=True) if not one.undecided)
    )
    return done


def _search(
    subhistories: Subhistories, budget: Budget, memory: int, scale: int, total: int
) -> _Searched:
    """Searches the keys in turn.

    total: the operations of all shards.
    """
    if not len(subhistories.key):
        return _Searched({}, {}, {}, widest=0, peak=1)
    events = timeline(subhistories)
    widths = open_at_once(subhistories, events)
    broken: dict[int, Broken] = {}
    undecided: dict[int, Undecided] = {}
    orders: dict[int, Int64] = {}
    logged, certified = (
        subhistories.with_orders or total <= most for most in (LOGGED, MAX_CERTIFIED)
    )
    peak = 1
    words = np.where(widths > 0, words_of(widths), 0)
    for chosen in (words == width for width in unique(words[words > 0])):
        part = of_keys(subhistories, chosen)
        sweep = Sweep(
            part,
            int(widths[chosen].max()),
            memory,
            logged,
            events if part is subhistories else None,
        )
        for key, outcome in sweep.run(NARROW, budget, scale):
            of_key = part
            if outcome is None:
                of_key = select_entries(part, part.key == key)
                own_sweep = Sweep.of_one_key(of_key, memory, logged)
                outcome = decide_key(own_sweep, [int(subhistories.initial[key])], budget, scale)
                if certified and outcome is None:
                    orders.update(own_sweep.orders())
                peak = max(peak, own_sweep.peak)
            if isinstance(outcome, Undecided):
                undecided[key] = outcome
            elif outcome is not None:
                broken[key] = Broken(
                    int(of_key.actions.operation[outcome.entry]),
                    partial(_describe_stuck, of_key, outcome, total),
                    knows_culprit=True,
                )
        if certified:
            orders.update(sweep.orders())
        peak = max(peak, sweep.peak)
    return _Searched(broken, undecided, orders, int(widths.max(initial=0)), peak)


def _why(subhistories: Subhistories) -> str:
    actions = subhistories.actions
    if actions.calls is not None:
        return "a model with a step function"
    reasons = []
    if ((actions.equals != ANY) & (actions.effect != ANY)).any() or (actions.differs != ANY).any():
        reasons.append("cas")
    if (actions.argument != ANY).any():
        reasons.append("append")
    return " and ".join(reasons) or "a value written twice"


def _describe_stuck(
    subhistories: Subhistories, stuck: Stuck, scale: int, budget: Budget
) -> Violation:
    """The violation for an operation that could not take effect anywhere in its interval."""
    actions = subhistories.actions
    history = subhistories.history
    operation = int(actions.operation[stuck.entry])
    if _reads_unwritten_value(subhistories, stuck.entry):
        return history.unwritten(operation)

    core = core_of(subhistories, stuck, budget, scale)
    possible_states = list(stuck.values[:4])
    ties: Sequence[Tie] = ()
    summary = _say_why_stuck(subhistories, stuck)
    if duplicate := explain_duplicate(subhistories, stuck.entry):
        append, summary = duplicate
        shown = [append, stuck.entry]
        ties = _ties(subhistories, shown)
    elif core is None:
        wanted = int(actions.equals[stuck.entry])
        shown = _last_writes(subhistories, [wanted] if wanted != ANY else [], stuck.entry, 2)
        shown += _last_writes(subhistories, possible_states, stuck.entry, 1)
    else:
        shown = list(core.entries[-MAX_SHOWN:])
        if len(shown) == 1 and actions.calls is None:
            # The earlier state contradicts it, so show the last writes of that state.
            shown = _last_writes(subhistories, possible_states, stuck.entry, 1) + shown
        elif actions.calls is None:
            # The summary and the steps must name the same values.
            unshown = [state for state in possible_states if state not in actions.effect[shown]]
            replaced = _say_what_replaced(subhistories, shown, stuck.entry) if unshown else None
            if replaced:
                summary = replaced
            else:
                shown = _last_writes(subhistories, unshown, stuck.entry, 1) + shown
        ties = _ties(subhistories, shown)

    return history.violation(
        "no-linearization",
        summary,
        operation,
        actions.operation[shown].tolist(),
        ties,
        history.facts(operation) | _list_stuck_facts(subhistories, stuck, core),
    )


def _reads_unwritten_value(subhistories: Subhistories, entry: int) -> bool:
    actions = subhistories.actions
    key = subhistories.key[entry]
    wanted = int(actions.equals[entry])
    if actions.effect[entry] != ANY or wanted in (ANY, ABSENT, subhistories.initial[key]):
        return False
    may_write_it = (actions.effect == wanted) | (actions.effect == COMPUTED)
    return not (may_write_it & (subhistories.key == key)).any()


def _say_why_stuck(subhistories: Subhistories, stuck: Stuck) -> str:
    actions = subhistories.actions
    history = subhistories.history
    operation = int(actions.operation[stuck.entry])
    if actions.calls is None:
        values = [actions.values.text(state) for state in stuck.values]
        why = f"{history.object_name(operation)} was {either(values)} by then"
    else:
        argument = int(actions.argument[stuck.entry])
        why = either([actions.values.refusal(state, argument) for state in stuck.values[:50]])
    if stuck.open or len(stuck.values) > 1:
        why += " in every order that explains the other responses"
    return f"{history.did(operation)}, but {why}."


def _say_what_replaced(subhistories: Subhistories, shown: Sequence[int], read: int) -> str | None:
    """Names a shown write that finished before a read, and after all writes of the read's value."""
    actions = subhistories.actions
    history = subhistories.history
    key = subhistories.key[read]
    wanted = actions.equals[read]
    may_explain = (subhistories.key == key) & (actions.start <= actions.end[read])
    sources = np.flatnonzero(may_explain & isin(actions.effect, [wanted, COMPUTED]))
    if actions.effect[read] != ANY or wanted == ANY or not len(sources):
        return None

    is_unique = len(sources) == 1 and subhistories.initial[key] not in (wanted, ANY)
    for write in reversed(shown):
        if actions.effect[write] in (ANY, COMPUTED) or actions.end[write] >= actions.start[read]:
            continue
        swaps_it = is_unique and actions.equals[write] == wanted and write not in sources
        if swaps_it or (actions.end[sources] < actions.start[write]).all():
            who = history.who(actions.operation[write])
            subject = "it" if who == history.who(actions.operation[read]) else who
            newer = actions.values.text(int(actions.effect[write]))
            saw = history.did(actions.operation[read])
            return f"{saw}, but {subject} had already replaced it with {newer}."
    return None


def _list_stuck_facts(
    subhistories: Subhistories, stuck: Stuck, core: Core | None
) -> dict[str, Any]:
    actions = subhistories.actions

    def name_events(entries: Sequence[int]) -> list[str]:
        return [subhistories.history.event(actions.operation[entry]) for entry in entries]

    def name_states(states: Sequence[int]) -> list[str]:
        return [actions.values.text(state) for state in states]

    possible = "possible_values" if actions.calls is None else "possible_states"
    facts = {
        possible: name_states(stuck.values[:20]),
        "operations_before": stuck.before,
        "open_then": name_events(stuck.open[:20]),
        "open_then_total": len(stuck.open),
        "minimal": core is not None and core.minimal,
    }
    if core is not None:
        facts |= {
            "core": name_events(core.entries),
            "states_before": name_states(core.states[:20]),
            "states_before_total": len(core.states),
            "completed_before": core.completed,
            "relaxed": len(core.relaxed),
        }
    return facts


def _ties(subhistories: Subhistories, shown: Sequence[int]) -> list[Tie]:
    """The edges among a core's operations.

    They are program order, and real time from each operation's nearest predecessors.
    """
    actions = subhistories.actions
    operation_of = subhistories.actions.operation
    ties: list[Tie] = []
    for later in shown:
        # An operation that ended before another predecessor started is tied through that one.
        before = [entry for entry in shown if actions.end[entry] < actions.start[later]]
        latest_start = max((actions.start[entry] for entry in before), default=0)
        nearest = [entry for entry in before if actions.end[entry] >= latest_start]
        ties += [(operation_of[entry], operation_of[later], BEFORE) for entry in nearest]

    if subhistories.program is not None:
        calls = sorted((*subhistories.program[entry].tolist(), entry) for entry in shown)
        for (client, _, one), (next_client, _, other) in itertools.pairwise(calls):
            if client == next_client >= 0:
                ties.append((operation_of[one], operation_of[other], SAME_PROCESS))
    return ties


def _last_writes(subhistories: Subhistories, codes: list[int], entry: int, count: int) -> list[int]:
    """For each value, its last writes to the key that began before the entry completed."""
    actions = subhistories.actions
    key = subhistories.key
    writes: list[int] = []
    for code in codes:
        places = np.flatnonzero(
            (actions.effect == code) & (key == key[entry]) & (actions.start <= actions.end[entry])
        )
        writes += places[order_by(actions.start[places])][-count:].tolist()
    return writes
