"""What a watch's events say about a change: its type, its value, and the key's previous state."""

import json
from bisect import bisect_left
from functools import cached_property, partial

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.checks.rules.rule import Finding, never, rule
from tracekit.checks.watch.rules import EVENTS, NEEDS, Changes, Watches, needs_sound_revisions
from tracekit.execution import Execution
from tracekit.history.canonical import json_text
from tracekit.results import Violation
from tracekit.trace.schema import Kind

# In place of a value's code.
DELETED = -2
UNKNOWN = -1
FIRST_REVISION = 1
"""The revision of an empty store."""
UNRECORDED = Statement(
    Why.EVENTS_MISSING,
    "no recorded client wrote this value, but another may have (--complete declares that no event "
    "is missing)",
)


@immutable
class Versions(Changes):
    """Changes with the code of the value that they left behind."""

    value: Int64


class Contents(Watches):
    """The values that clients wrote and that watches reported."""

    @cached_property
    def _codes(self) -> dict[str, int]:
        return {"null": DELETED}

    def _code(self, text: str, of_cas: bool = False) -> int:
        """The code of a JSON value, or of the new value of a cas."""
        try:
            value = json.loads(text)
        except ValueError, RecursionError:
            value = text
        if of_cas and not (isinstance(value, list) and len(value) == 2):
            return UNKNOWN
        return self._codes.setdefault(json_text(value[1] if of_cas else value), len(self._codes))

    def coded(self, column: str) -> Int64:
        """The values in a column, with the same codes in all columns."""
        return self.values(column, self._code)

    @cached_property
    def value_left(self) -> Int64:
        """For each write or watch event, what it says that the key held afterward."""
        f = self.texts("f", lambda f: {"write": 0, "put": 0, "cas": 1}.get(f, -1))
        plain = np.where(self.present("value"), self.coded("value"), DELETED)
        written = np.select(
            [f == 0, f == 1],
            [plain, self.values("value", partial(self._code, of_cas=True))],
            UNKNOWN,
        )
        reported = np.where(
            self.texts("watch.type", "delete".__eq__) == 1, DELETED, self.coded("watch.value")
        )
        return np.where(self.named("watch.event"), reported, written)

    def versions(self, changes: Changes) -> Versions:
        """Adds the values to some changes."""
        return Versions(changes.at, changes.key, changes.revision, self.value_left[changes.at])

    def unconfirmed(self, events: Versions) -> Bool:
        """Which events report a value for a recorded key that no unnumbered write explains.

        An unnumbered write is one without a known revision.
        """
        key = self.values("key", partial(bisect_left, self.keys))
        calls = np.flatnonzero(
            (self.texts("f", lambda f: f not in ("read", "get")) == 1) & (key >= 0)
        )
        writes = Versions(
            calls, key[calls], self.numbers("history.revision")[calls], self.value_left[calls]
        )
        invoked = self.kind(Kind.INVOKE)[calls]
        acknowledged = self.kind(Kind.OK)[calls]
        settled = (acknowledged & (writes.revision >= 0)) | self.kind(Kind.FAIL)[calls]
        _, same = np.unique(writes.codes("key", "value"), return_inverse=True)
        unsettled = np.bincount(same, invoked) > np.bincount(same, settled)
        open_writes = writes[unsettled[same] | (acknowledged & ~settled)]
        has_unknown_write = isin(events.key, writes.key[writes.value == UNKNOWN])
        recorded = isin(events.key, writes.key) & ~has_unknown_write
        return recorded & (events.value >= 0) & ~events.among(open_writes, "key", "value")

    def holds(self, at: int) -> str:
        """What a write or an event says about its key: ``set to "a"``, or ``deleted``."""
        return self.spell(int(self.value_left[at]))

    def spell(self, value: int) -> str:
        """Describes the change that leaves a value."""
        text = next((text for text, code in self._codes.items() if code == value), None)
        if value == DELETED:
            return "deleted"
        if text is None:
            return "changed"
        return f"set to {text}"

    def evidence(self, at: int) -> tuple[int, str]:
        """A step of a witness. A write's own description lacks its revision."""
        if self.named("watch.event")[at]:
            return at, self.text(at)
        return at, f"{self.text(at)}, at revision {self.value('history.revision', at)}"


def _has_types(execution: Execution) -> bool:
    return "watch.type" in execution.trace


@rule(
    Contents,
    "watch.content",
    "watch event",
    applies=_has_types,
    method="events against writes",
    reads=(*NEEDS, "watch.type", "watch.value"),
    selects=EVENTS,
)
@needs_sound_revisions
def content(w: Contents) -> Finding:
    """An event reports the change that was made at its revision."""
    has_type = w.present("watch.type")[w.events.at]
    events = w.versions(w.events[has_type])

    # Compare each event with what another event says about the same key and revision.
    known = w.versions(w.changes)
    event, change = events.join(known, "revision", "key")
    proof = np.full(len(events), -1)
    proof[event] = known.at[change]
    known_value = w.value_left[proof]
    compared = (proof != events.at) & (events.value != UNKNOWN) & (known_value != UNKNOWN)
    differs = compared & (known_value != events.value)

    # An event is misplaced if clients wrote only other keys at its revision.
    unwritten = ~events.among(w.written, "revision", "key")
    first_writes = w.written.first("revision")
    event, write = events.join(first_writes, "revision")
    is_other_key = unwritten[event]
    misplaced = np.zeros(len(events), np.bool_)
    misplaced[event] = is_other_key
    proof[event[is_other_key]] = first_writes.at[write[is_other_key]]

    invented = unwritten & ~misplaced & ~differs & w.unconfirmed(events)
    wrong = np.flatnonzero(differs | misplaced | invented)

    def describe(case: int) -> Violation:
        row = wrong[case]
        at = int(events.at[row])
        other = int(proof[row])
        key = w.keys[events.key[row]]
        revision = events.revision[row]
        if invented[row]:
            but = "no client wrote that value at that revision"
        elif misplaced[row]:
            but = f"that revision is {w.name(other)}'s change of {w.value('key', other)}"
        else:
            but = f"according to {w.name(other)} it was {w.holds(other)}"

        is_only_wrong = differs[row] and not misplaced[row]
        steps = [at] if invented[row] else [other, at]
        return w.violation(
            "watch-event-wrong" if is_only_wrong else "watch-event-invented",
            f"{w.name(at)} saw that {key} was {w.holds(at)} at revision {revision}, but {but}. "
            "A watch must report the changes that were made.",
            [w.evidence(step) for step in steps],
            facts={"process": w.name(at), "key": key, "revision": revision},
        )

    examined = int((compared | misplaced | invented).sum())
    explained = invented[wrong] & (not w.gaps.declared_whole.issuperset(w.trace.processes))
    return never(
        events[wrong], describe, explained, UNRECORDED, certain=~invented[wrong], examined=examined
    )


def _has_previous(execution: Execution) -> bool:
    return any(f"watch.{name}" in execution.trace for name in ("created", "previous_revision"))


def _previous_changes(w: Contents) -> tuple[Versions, Bool]:
    """For each event, the last known change of its key.

    It also returns whether no other change can have come in between.

    If none is known, the key counts as deleted in the empty store, and `at` is -1.
    """
    events = w.events
    known = w.versions(w.changes).by("key", "revision")
    codes = (Changes(known.at, known.key, known.revision) + events).codes("key", "revision")
    row = np.searchsorted(codes[: len(known)], codes[len(known) :]) - 1
    exists = (row >= 0) & (known.key[row] == events.key)
    at = np.where(exists, known.at[row], -1)
    revision = np.where(exists, known.revision[row], FIRST_REVISION)
    value = np.where(exists, known.value[row], DELETED)

    # No change is hidden in between if clients account for every revision there.
    acknowledged = unique(w.written.revision)
    first_after = np.searchsorted(acknowledged, revision, "right")
    acknowledged_between = np.searchsorted(acknowledged, events.revision) - first_after
    all_acknowledged = acknowledged_between == events.revision - revision - 1

    # The watch would have had to report a change in between, if it had begun by then.
    steps = w.watches.facts
    begun = steps[steps.event | (steps.revision > 0)].first("watch")
    start_of_watch = begun.revision + (begun.event | begun.progress)
    start = start_of_watch[np.searchsorted(begun.watch, events.watch)]
    direct = all_acknowledged | (start <= revision + 1)
    return Versions(at, events.key, revision, value), direct


@rule(
    Contents,
    "watch.previous",
    "watch event",
    applies=_has_previous,
    method="events against earlier changes",
    reads=(*NEEDS, "watch.type", "watch.value", "watch.created", "watch.previous_*"),
    selects=EVENTS,
)
@needs_sound_revisions
def previous(w: Contents) -> Finding:
    """An event is right about whether its key existed, and about the key's previous value and
    revision.
    """
    events = w.events
    if not len(events):
        return Finding(0)
    last, direct = _previous_changes(w)

    # An event says that it created its key exactly if the key did not exist.
    was_absent = last.value == DELETED
    flagged = w.present("watch.created")[events.at] & direct & (last.value != UNKNOWN)
    misflagged = flagged & (w.flags("watch.created")[events.at] != was_absent)

    # A previous revision between the two known changes may be that of an unrecorded change.
    revision = w.numbers("watch.previous_revision")[events.at]
    is_between = (last.revision < revision) & (revision < events.revision)
    stated = (revision >= 0) & (direct | ~is_between)

    value = w.coded("watch.previous_value")[events.at]
    values_differ = (value != last.value) & (value != UNKNOWN) & (last.value != UNKNOWN)
    misstated = stated & ((revision != last.revision) | was_absent | values_differ)
    wrong = np.flatnonzero(misflagged | misstated)

    def describe(case: int) -> Violation:
        row = wrong[case]
        at = int(events.at[row])
        before = int(last.at[row])
        key = w.keys[events.key[row]]
        if misflagged[row]:
            says = "created the key" if w.flags("watch.created")[at] else "did not create the key"
        else:
            says = f"came after it was {w.spell(int(value[row]))} at revision {revision[row]}"
        if before < 0:
            fact = "did not exist"
        else:
            fact = f"was last {w.holds(before)} at revision {last.revision[row]}"

        return w.violation(
            "watch-wrong-creation" if misflagged[row] else "watch-wrong-previous",
            f"{w.name(at)} was told that the change of {key} at revision {events.revision[row]} "
            f"{says}, but {key} {fact}. An event must describe the key as it was just before the "
            "change.",
            [w.evidence(step) for step in (before, at) if step >= 0],
            facts={"process": w.name(at), "key": key, "revision": events.revision[row]},
        )

    return never(events[wrong], describe, examined=int((flagged | stated).sum()))
