"""Eventual consistency by what the replicas record themselves: their last states must be equal."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, factorize, isin, mask_of, unique
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import count, duration, listed
from tracekit.checks.consistency.convergence.final_reads import (
    DECLARE_SETTLE,
    assume_quiescence,
    find_writes,
)
from tracekit.checks.consistency.convergence.members import MAX_NAMED, SAY_IF_GONE
from tracekit.checks.consistency.convergence.printed_values import is_torn
from tracekit.checks.consistency.convergence.states.divergence import Divergences
from tracekit.checks.consistency.convergence.states.replicas import Replicas
from tracekit.checks.consistency.convergence.states.settling import LastStates, Settling
from tracekit.checks.consistency.convergence.states.silent import find_silent, is_contradicted
from tracekit.checks.rules.facts import first_difference
from tracekit.checks.rules.incomplete import Scope
from tracekit.checks.rules.picture_table import MAX_SIZE, PictureTable
from tracekit.checks.rules.rule import Finding, judge_finding
from tracekit.execution import Execution
from tracekit.order.physical_clocks.sources import ONE_CLOCK, across_sources
from tracekit.results import CheckResult, Verdict, Violation

SCOPE = Scope("replica", ("replica.digest", "replica.value"))

RECORD_AT_THE_END = "log every replica's state again at the end, once the system has been idle"
SAY_IT_LEFT = (
    "if the others must converge without the crashed replica, give its crash the verb leave"
)
DECLARE_COMPLETE = "--complete, if the replicas log every change of their state"


def judge_last_states(execution: Execution, *, reads_differ: bool) -> CheckResult:
    """Compares the last states of the replicas, for each key or as a whole.

    reads_differ: whether the clients' last reads disagree. Only later states outweigh that.
    """
    if execution.trace.outline is not None:
        why = "the replicas' last states are compared only if the run is checked as a whole"
        return CheckResult(reasons=(Statement(Why.OTHER_PART, why),))
    replicas = execution.derive(Replicas)
    blank = np.flatnonzero(replicas.is_state & (replicas.spelling < 0))
    if len(blank):
        why = f"the state at {replicas.event(blank[0])} has no replica.value or replica.digest"
        return CheckResult(reasons=(Statement(Why.FIELD_MISSING, why),))

    comparison = _Comparison(replicas)
    result = judge_finding(replicas, comparison.finding(), SCOPE)
    if result.verdict is Verdict.HOLDS and reads_differ and is_contradicted(comparison.settling):
        why = "the replicas' last states agree, but clients still read different values"
        return replace(
            result, reasons=(Statement(Why.NOT_SETTLED, why),), tried=(RECORD_AT_THE_END,)
        )
    return result if result.violations_total else replace(result, tried=comparison.advise())


def settle_survivors(replicas: Replicas) -> tuple[Settling, set[str]]:
    """Returns the last states of the replicas that have to agree, and the names of the others."""
    settling = Settling(replicas, _find_last_states(replicas, replicas.is_state))
    gone = settling.find_gone()
    if not gone:
        return settling, gone
    of_survivors = replicas.is_state & ~replicas.among(gone)[replicas.process]
    if replicas.shows(of_survivors).sum() < 2:
        return settling, gone
    return Settling(replicas, _find_last_states(replicas, of_survivors)), gone


def _find_last_states(replicas: Replicas, is_chosen: Bool) -> LastStates:
    """Returns the last of some states by key, then by replica. O(n log n).

    `since` and `before` take each new spelling for a change, unless the states of the key differ.
    """
    at = np.flatnonzero(is_chosen)
    _, key = factorize(replicas.key[at])
    order = np.lexsort((at, key))
    at = at[order]
    key = key[order]
    is_first = concat(True, (np.diff(key) != 0) | (np.diff(replicas.process[at]) != 0))
    is_respelled = concat(True, np.diff(replicas.spelling[at]) != 0)
    run_start = np.maximum.accumulate(np.where(is_first | is_respelled, np.arange(len(at)), 0))
    ends = np.flatnonzero(concat(is_first[1:], True))

    last = LastStates(at[ends], key[ends], replicas.spelling[at[ends]], ends, ends)
    is_unlike = _in_differing_keys(last)
    last.value[is_unlike] = replicas.meanings(last.at[is_unlike])

    # Go back for as long as only the spelling has changed.
    start = run_start[ends]
    moving = np.flatnonzero(_in_differing_keys(last))
    while len(moving := moving[~is_first[start[moving]]]):
        moving = moving[replicas.meanings(at[start[moving] - 1]) == last.value[moving]]
        start[moving] = run_start[start[moving] - 1]
    return replace(last, since=at[start], before=np.where(is_first[start], -1, at[start - 1]))


def _in_differing_keys(last: LastStates) -> Bool:
    return last.per("key").differ("value")[last.key]


class _Comparison:
    """The last states of one run, and which differences between them are violations."""

    def __init__(self, replicas: Replicas) -> None:
        self.replicas = replicas
        self.settling, self.gone = settle_survivors(replicas)
        self.last = last = self.settling.last
        self.silent = find_silent(self.settling, self.gone)
        self.members = unique(replicas.process[last.at])
        self.holders = np.bincount(last.key)
        self.differs = _in_differing_keys(last)

        self.is_torn = np.zeros(len(last), np.bool_)
        self.is_torn[self.differs] = self._find_torn(last.at[self.differs])
        self.is_final = self.settling.is_final() & ~self.is_torn

        final = last[self.is_final].per("key")
        is_violated = mask_of(final.where(final.differ("value")).facts.key, len(self.holders))
        if self.settling.has_every_change.all() and self.is_final.all():
            is_violated |= self.holders < len(self.members)
        # With one survivor, the states of those that are gone are kept only for a pass.
        self.is_violated = is_violated & ~replicas.among(self.gone)[self.members].any()

    def _find_torn(self, at: Int64) -> Bool:
        meanings = self.replicas.meanings(at)
        distinct, examples = np.unique(meanings, return_index=True)
        torn = [is_torn(self.replicas.state(example)) for example in at[examples].tolist()]
        return isin(meanings, distinct[np.array(torn, np.bool_)])

    def finding(self) -> Finding:
        """Returns the violations, and the reasons why the other keys cannot pass."""
        violated = np.flatnonzero(self.is_violated).tolist()
        return Finding(
            int(self.holders[self.holders > 1].sum()),
            violated,
            self._describe,
            reasons=() if violated else (*self._why_different(), *self._why_not_compared()),
            rests_on=tuple(self._assumptions()) if violated else (),
            method="last states by key and replica",
            unit="last state",
            facts={
                "replicas_heard": len(self.members),
                "keys_that_differ": len(unique(self.last.key[self.differs])),
            },
        )

    def advise(self) -> tuple[str, ...]:
        """Returns what would decide a comparison that has found no violation."""
        settling = self.settling
        is_lacking = (self.holders < len(self.members)).any()
        if self.silent and not self.differs.any():
            return (RECORD_AT_THE_END, SAY_IF_GONE)
        if self.is_torn.any():
            return ()
        if settling.lasting_fault() is not None:
            return (SAY_IT_LEFT,) if self.gone and self.differs.any() else ()
        if not (self.differs.any() or is_lacking):
            return (RECORD_AT_THE_END,) if self._is_stale().any() else ()
        if not settling.is_declared:
            return (DECLARE_SETTLE,)
        if settling.is_outdated.any() or settling.has_every_change.all():
            return (RECORD_AT_THE_END,)
        return (DECLARE_COMPLETE,) if is_lacking else (DECLARE_COMPLETE, RECORD_AT_THE_END)

    # Why there is no verdict

    def _why_different(self) -> Iterator[Statement]:
        if not self.differs.any():
            return
        replicas = self.replicas
        if self.is_torn.any():
            place = self._place(self.last.at[self.is_torn][0])
            yield Statement(Why.INPUT_SKIPPED, f"the state at {place} is cut off")
            return

        is_of_key = self.last.key == self.last.key[self.differs][0]
        pair = self._choose_pair(self.last[is_of_key])
        seen = f"The replicas end apart: {replicas.difference(*pair.at)}. {self._how_long(pair)}"
        if not self.settling.is_declared:
            why = "They may still converge, because no settling time is declared."
        elif (fault := self.settling.lasting_fault()) is not None:
            why = f"The fault at {replicas.trace.event(fault)} is never repaired."
        else:
            early = self.last[is_of_key & ~self.is_final].at
            at = early[self.settling.rank[early].argmin()]
            why = f"But {replicas.name(at)} may have changed after its last state ({self._place(at)})."
        yield Statement(Why.NOT_SETTLED, f"{seen.strip()} {why}")

    def _why_not_compared(self) -> Iterator[Statement]:
        replicas = self.replicas
        if len(self.members) < 2:
            only = replicas.names[self.members[0]]
            yield Statement(Why.NOTHING_EXAMINED, f"only {only} records its state")

        if self.silent:
            names = listed(self.silent[:MAX_NAMED], "or")
            yield Statement(Why.EVENTS_MISSING, f"no state of {names} is recorded")
        elif len(self.members) + len(self.gone) < (nodes := replicas.trace.run.n or 0):
            why = f"only {len(self.members)} of {nodes} nodes record their state"
            yield Statement(Why.EVENTS_MISSING, why)

        for key in np.flatnonzero(self.holders < len(self.members))[:1]:
            yield Statement(
                Why.EVENTS_MISSING, self._describe_lack(self.last[self.last.key == key])
            )
        for name in self._written_without_states()[:1]:
            why = f"{name} was written, but no replica records a value for it"
            yield Statement(Why.EVENTS_MISSING, why)
        for at in self.last.at[self._is_stale() & ~self.differs][:1]:
            why = f"{replicas.name(at)} may have changed after its last state ({self._place(at)})"
            yield Statement(Why.NOT_SETTLED, why)

    def _written_without_states(self) -> list[str]:
        """The keys that clients wrote and no state covers. A whole state covers all."""
        replicas = self.replicas
        operations = replicas.execution.operations
        if not len(operations) or (replicas.key[self.last.at] < 0).any():
            return []
        key_of, names = operations.keys
        written = [names[key] for key in unique(key_of[find_writes(operations)[0]]).tolist()]
        recorded = set(map(replicas.key_name, self.last.first("key").at.tolist()))
        return [str(name) for name in written if name is not None and str(name) not in recorded]

    def _is_stale(self) -> Bool:
        return self.settling.is_outdated | ~self.settling.follows_writes()

    def _place(self, at: int) -> str:
        return self.replicas.trace.source(int(self.replicas.rows[at])) or self.replicas.event(at)

    # Violations

    def _describe(self, key: int) -> Violation:
        replicas = self.replicas
        states = self.last[(self.last.key == key) & self.is_final]
        if len(unique(states.value)) > 1:
            pair = self._choose_pair(states)
            difference, steps, name = self._describe_pair(pair)
            laggards = replicas.process[states.at[states.value == pair.value[0]]]
        else:
            difference = f"{self._describe_lack(states)}."
            laggards = self._lacking(states)
            latest = self.last.at[replicas.process[self.last.at] == laggards[0]].max()
            steps = replicas.steps([states.at[0], latest])
            name = replicas.key_name(states.at[0])

        names = [replicas.names[code] for code in laggards.tolist()]
        facts = {"key": name or None, "laggards": names[:MAX_NAMED]}
        violation = replicas.violation(
            "replicas-differ",
            f"The replicas did not converge: {difference}",
            steps,
            facts,
            missing=f"a later state of {names[0]}",
        )
        return replace(violation, moment=self._picture(states, steps[-1][0]))

    def _describe_pair(self, pair: LastStates) -> tuple[str, list[tuple[int, str]], str]:
        """Returns sentences on how two last states differ, the steps that show it, and the key."""
        replicas = self.replicas
        lagging, other = pair.at.tolist()
        since = int(pair.since[0])
        clause = replicas.difference(lagging, other)
        steps = replicas.steps([other, lagging] if since == lagging else [since, other, lagging])
        divergence = replicas.execution.derive(Divergences).explain(lagging, other)
        if divergence is None:
            return f"{clause}. {self._how_long(pair)}".strip(), steps, ""
        if replicas.has_digest[pair.at].any():
            steps = divergence.states[::-1]
        sentences = [f"{divergence.clause}.", divergence.cause]
        if divergence.is_missed:
            sentences = [divergence.cause, f"In the end, {divergence.clause}."]
        text = " ".join(filter(None, [*sentences, self._how_long(pair)]))
        return text, [*divergence.updates, *steps], divergence.key

    def _choose_pair(self, states: LastStates) -> LastStates:
        """Returns the state that lags, and one to compare it with.

        The rarest state is taken to lag. Among those it is the shortest, and then the oldest.
        """
        _, value, counts = np.unique(states.value, return_inverse=True, return_counts=True)
        size = np.array([len(self.replicas.written(at)) for at in states.at.tolist()])
        order = np.lexsort((self.settling.rank[states.since], size, counts[value]))
        return first_difference(states[[order[0], *order[::-1]]], "value")[1]

    def _how_long(self, pair: LastStates) -> str:
        time = self.settling.time
        if time is None:
            return ""
        since = time[pair.since].max()
        if (confirmed := int(time[pair.at].min() - since)) > 0:
            return f"They have differed like this for at least {duration(confirmed)}."
        if (remaining := int(time.max() - since)) > 0:
            return f"The log ends {duration(remaining)} after this first shows."
        return "This first shows at the very end of the log."

    def _lacking(self, states: LastStates) -> Int64:
        return self.members[~isin(self.members, self.replicas.process[states.at])]

    def _describe_lack(self, states: LastStates) -> str:
        replicas = self.replicas
        key = replicas.key_name(states.at[0])
        lacking = replicas.names[self._lacking(states)[0]]
        what = f"a value for {key}" if key else "its whole state"
        keys = int((self.holders < len(self.members)).sum())
        more = f" (one of {count(keys, 'such key')})" if keys > 1 else ""
        return f"{replicas.name(states.at[0])} records {what}{more}, but {lacking} does not"

    def _picture(self, states: LastStates, culprit: int) -> Mapping[str, Any] | None:
        replicas = self.replicas
        table = PictureTable(replicas, [culprit])
        row = replicas.key_name(states.at[0]) or "state"
        shown = states[np.argsort(states.at != culprit, kind="stable")[:MAX_SIZE]]
        texts = replicas.contrast(shown.at.tolist())
        for at, text, value in zip(shown.at, texts, shown.value, strict=True):
            table.add(at, row, replicas.name(at), text, value=value)
        note = "Replicas may differ while updates propagate. Once writes stop, all must agree."
        return table.picture("The last states", replicas.names, note)

    def _assumptions(self) -> Iterator[Statement]:
        yield assume_quiescence(self.settling.settle, "state")
        if self.settling.time is not None and self.settling.real_time.assumed:
            is_offset = self.settling.real_time.has_several_sources
            yield across_sources(ONE_CLOCK) if is_offset else ONE_CLOCK
        if (self.holders < len(self.members)).any():
            yield Statement(Assumed.MEMBERS, "every replica holds every key (assumed)")
