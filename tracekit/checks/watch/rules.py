"""Watches: a client sees each change once, in the order of revisions, and misses none.

etcd's API guarantees call these unique, ordered, atomic, reliable, resumable and bookmarkable.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Mapping, Sequence
from functools import cached_property, partial, wraps
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count
from tracekit.checks.rules.facts import Facts, Groups
from tracekit.checks.rules.incomplete import Scope, why_incomplete
from tracekit.checks.rules.picture_table import PictureTable
from tracekit.checks.rules.rule import Finding, never, one, rule, suspect
from tracekit.checks.rules.timeline import Timeline
from tracekit.execution import Execution
from tracekit.results import Violation
from tracekit.trace.schema import Kind
lazy from tracekit.checks.consistency.store_revision import find_conflicts

WRITES = ("write", "put", "append", "cas")
NEEDS = ("watch.key", "watch.revision")
EVENTS = ("watch.event",)


@immutable
class Changes(Facts):
    """Changes to the store. `key` is an index into `Watches.keys`."""

    key: Int64
    revision: Int64


@immutable
class WatchSteps(Changes):
    """The steps of watches: a creation, an event, or a progress notification.

    `watch` is a code for the watch.
    """

    watch: Int64
    event: Bool
    progress: Bool

    @property
    def done(self) -> Int64:
        """The revision up to which each step promises that nothing more will come.

        A revision may change many keys.
        """
        return self.revision - ~self.progress

    @property
    def reported(self) -> Int64:
        """The revision of each event and progress notification, and 0 for a creation."""
        return np.where(self.event | self.progress, self.revision, 0)

    @property
    def goes_back(self) -> Bool:
        """Which steps of one watch go back.

        The store may be behind the revision that a watch asks for.
        """
        late_event = self.event & (self.revision <= np.maximum.accumulate(self.done))
        return late_event | (self.progress & (self.revision < np.maximum.accumulate(self.reported)))


class Watches(Timeline):
    """What watches reported, and what is known to have changed."""

    @cached_property
    def keys(self) -> list[str]:
        """All keys, sorted, so that those with a common prefix are adjacent."""
        seen: dict[str, int] = {}
        for column in ("key", "watch.key"):
            self.values(column, lambda key: seen.setdefault(key, 0))
        return sorted(seen)

    @cached_property
    def watches(self) -> Groups[WatchSteps]:
        """Each watch with its steps in order.

        A creation begins a new watch, and so does a restart of the client.
        """
        create, event, progress = (
            self.named(f"watch.{name}") for name in ("create", "event", "progress")
        )
        incarnation = np.cumsum(self.first | self.kind(Kind.CRASH, Kind.RESTART))
        name = self.values("watch.id")
        at = np.flatnonzero(create | event | progress)
        at = at[order_by(incarnation[at], name[at])]
        begins = (
            create[at]
            | (np.diff(incarnation[at], prepend=0) != 0)
            | (np.diff(name[at], prepend=0) != 0)
        )
        key = self.values("watch.key", partial(bisect_left, self.keys))
        revision = self.numbers("watch.revision")
        steps = WatchSteps(at, key[at], revision[at], np.cumsum(begins), event[at], progress[at])
        return steps[create[at] | (steps.revision >= 0)].per("watch")

    @cached_property
    def events(self) -> WatchSteps:
        """Changes that watches reported."""
        steps = self.watches.facts
        return steps[steps.event & (steps.key >= 0)]

    @cached_property
    def written(self) -> Changes:
        """Acknowledged writes."""
        key = self.values("key", partial(bisect_left, self.keys))
        revision = self.numbers("history.revision")
        wrote = self.kind(Kind.OK) & (self.texts("f", lambda f: f in WRITES) == 1)
        at = np.flatnonzero(wrote & (key >= 0) & (revision >= 0))
        return Changes(at, key[at], revision[at])

    @cached_property
    def changes(self) -> Changes:
        """Every known change once, by revision: acknowledged writes, and what watches reported."""
        return (self.written + self.events).first("revision", "key")

    @cached_property
    def with_creations(self) -> tuple[WatchSteps, WatchSteps]:
        """The events of watches whose keys are recorded, and the creation of each one's watch."""
        steps = self.watches.facts
        created = steps[~steps.event & ~steps.progress & (steps.key >= 0)]
        event, creation = self.events.join(created, "watch")
        return self.events[event], created[creation]

    def prefix_end(self, key: int) -> int:
        """The first key after those that begin with this one."""
        prefix = self.keys[key]
        return bisect_right(self.keys, prefix, key=lambda other: other[: len(prefix)])

    @cached_property
    def _prefix(self) -> Bool:
        return self.flags("watch.prefix")

    def due(self, watch: WatchSteps) -> Changes | None:
        """The known changes that a watch must have reported by its last step.

        The result is None if its keys are not recorded.
        """
        if watch.event[0] or watch.progress[0] or watch.key[0] < 0:
            return None
        low = int(watch.key[0])
        high = self.prefix_end(low) if self._prefix[watch.at[0]] else low + 1
        done = watch.done if watch.revision[0] > 0 or len(watch) == 1 else watch.done[1:]
        begin, end = np.searchsorted(self.changes.revision, [done[0], done.max()], "right")
        window = self.changes[begin:end]
        return window[(low <= window.key) & (window.key < high)]

    def picture(
        self, positions: Sequence[int], facts: Mapping[str, Any]
    ) -> Mapping[str, Any] | None:
        """What each client saw around a missed revision, or else the watch's reports in order."""
        if "missed" not in facts:
            return self._picture_reports(positions)
        table = PictureTable(self, positions)
        near = self.events[np.abs(self.events.revision - facts["revision"]) <= 3]
        for at, key, revision in zip(near.at, near.key, near.revision, strict=True):
            table.add(at, self.name(at), str(revision), self.keys[key], wrong=False)
        table.add(positions[-1], facts["process"], str(facts["revision"]), f"missed {facts['key']}")
        revisions = np.union1d(near.revision, [facts["revision"]])
        return table.picture(
            "The keys that each client saw change, by revision", map(str, revisions)
        )

    def _picture_reports(self, positions: Sequence[int]) -> Mapping[str, Any] | None:
        table = PictureTable(self, positions)
        events = self.events
        own = events[isin(events.watch, events.watch[events.at == positions[-1]])]
        shown = np.flatnonzero(isin(own.at, positions))
        for k in np.unique(np.clip(shown[:, None] + [-1, 0, 1], 0, len(own) - 1)):
            table.add(own.at[k], "revision", f"no. {k + 1}", own.revision[k])
            table.add(own.at[k], "key", f"no. {k + 1}", self.keys[own.key[k]], wrong=False)
        return table.picture(f"What the watch of {self.name(positions[-1])} reported, in order")


def needs_sound_revisions[W: Watches](find: Callable[[W], Finding]) -> Callable[[W], Finding]:
    """Withdraws a rule's violations if the store's revisions are wrong, which a watch only relays."""

    @wraps(find)
    def find_unless_excused(w: W) -> Finding:
        finding = find(w)
        may_be_relayed = len(finding.broken) and w.execution.trace.run.marks.has_one_revision
        if not may_be_relayed or not len(w.execution.derive(find_conflicts)):
            return finding
        why = Statement(Why.CONTRADICTORY, "the store's own revisions are wrong")
        return suspect(finding, why.as_caveat().with_step("fix consistency.revisions first"))

    return find_unless_excused


@rule(
    Watches,
    "watch.unique",
    "watch event",
    *NEEDS,
    method="events by watch, revision and key",
    reads=("watch.id",),
    selects=EVENTS,
)
@needs_sound_revisions
def unique(w: Watches) -> Finding:
    """A watch reports a change at most once."""

    def describe(alike: WatchSteps) -> Violation:
        name = w.name(alike.at[0])
        key = w.keys[alike.key[0]]
        revision = alike.revision[0]
        return w.violation(
            "watch-event-repeated",
            f"{name} saw the change of {key} at revision {revision} twice in one watch. "
            "A watch must report each change only once.",
            [(at, w.text(at)) for at in alike.at[:2]],
            facts={"process": name, "key": key, "revision": revision},
        )

    return one(
        "at",
        per=["watch", "revision", "key"],
        of=w.events,
        describe=describe,
        examined=len(w.events),
    )


@rule(
    Watches,
    "watch.ordered",
    "watch event",
    "watch.revision",
    method="each event against all earlier steps",
    reads=("watch.id",),
)
@needs_sound_revisions
def ordered(w: Watches) -> Finding:
    """A watch never goes back before an event, a progress notification, or the revision that it
    started from.
    """
    late = [(watch, step) for watch in w.watches for step in np.flatnonzero(watch.goes_back)[:1]]

    def describe(case: tuple[WatchSteps, int]) -> Violation:
        watch, step = case
        reached = watch.done if watch.event[step] else watch.reported
        ahead = int(np.argmax(reached[:step]))
        name = w.name(watch.at[step])
        revision = watch.revision[step]

        if watch.event[step]:
            anomaly = "watch-event-out-of-order"
            saw = "saw revision"
        else:
            anomaly = "watch-progress-out-of-order"
            saw = "got a progress notification for revision"
        if watch.event[ahead]:
            after = "after"
        elif watch.progress[ahead]:
            after = "after a progress notification for"
        else:
            after = "in a watch that starts at"
        return w.violation(
            anomaly,
            f"{name} {saw} {revision} {after} revision {watch.revision[ahead]}. "
            "A watch must only move forward.",
            [(at, w.text(at)) for at in watch.at[[ahead, step]]],
            facts={"process": name, "revision": revision},
        )

    return Finding(int(w.watches.facts.event.sum()), late, describe)


def _has_responses(execution: Execution) -> bool:
    return "watch.response" in execution.trace


@rule(
    Watches,
    "watch.atomic",
    "watch event",
    *NEEDS,
    applies=_has_responses,
    method="responses by watch and revision",
    reads=("watch.id", "watch.response"),
    selects=EVENTS,
)
@needs_sound_revisions
def atomic(w: Watches) -> Finding:
    """A watch reports all changes of one revision in one response."""
    response = w.numbers("watch.response")
    events = w.events[response[w.events.at] >= 0].first("watch", "revision", "key")
    groups = events.per("watch", "revision")
    first = groups.facts.at[groups.bounds[groups.of]]
    split = groups.facts[response[groups.facts.at] != response[first]].first("watch", "revision")

    def describe(case: int) -> Violation:
        alike = events[
            (events.watch == split.watch[case]) & (events.revision == split.revision[case])
        ]
        steps = sorted([int(alike.at[0]), int(split.at[case])])
        name = w.name(split.at[case])
        return w.violation(
            "watch-revision-split",
            f"{name} got the changes of revision {split.revision[case]} in separate responses. "
            "A watch must report a revision in one response, so that a client can resume after it.",
            [(at, f"{w.text(at)}, in response {response[at]}") for at in steps],
            facts={"process": name, "revision": split.revision[case]},
        )

    return never(split, describe, certain=np.full(len(split), True), examined=len(events))


def _has_keys(execution: Execution) -> bool:
    return "watch.key" in execution.trace and len(execution.derive(Watches).with_creations[0]) > 0


@rule(
    Watches,
    "watch.filter",
    "watch event",
    "watch.key",
    applies=_has_keys,
    method="events against their watch",
    reads=("watch.id", "watch.revision"),
    selects=("watch.create", *EVENTS),
)
def own_keys(w: Watches) -> Finding:
    """A watch reports only the keys that it watches."""
    events, created = w.with_creations
    ends = np.array([w.prefix_end(key) for key in range(len(w.keys))])

    # A log that does not say whether a key is a prefix may still mean one.
    high = np.where(
        w.flags("watch.prefix", absent=True)[created.at], ends[created.key], created.key + 1
    )
    foreign = np.flatnonzero((events.key < created.key) | (events.key >= high))

    def describe(case: int) -> Violation:
        start = int(created.at[foreign[case]])
        at = int(events.at[foreign[case]])
        name = w.name(at)
        key = w.keys[events.key[foreign[case]]]
        return w.violation(
            "watch-event-unwatched",
            f"{name} saw a change of {key}, which it does not watch. "
            "A watch must report only its own keys.",
            [(step, w.text(step)) for step in (start, at)],
            facts={"process": name, "key": key},
        )

    return never(events[foreign], describe, examined=len(events))


@rule(
    Watches,
    "watch.complete",
    "watch",
    *NEEDS,
    method="each watch against acknowledged writes and other watches",
    reads=("watch.id",),
)
@needs_sound_revisions
def complete(w: Watches) -> Finding:
    """A watch that has moved past a revision has reported its changes."""
    gaps = []
    unknown = []
    for watch in w.watches:
        due = w.due(watch)
        if due is None:
            unknown.append(watch.at[0])
        elif len(missed := due[~due.among(watch[watch.event], "revision", "key")]):
            gaps.append((watch, missed[:1], len(missed) - 1))

    def describe(case: tuple[WatchSteps, Changes, int]) -> Violation:
        watch, missed, more = case
        name = w.name(watch.at[0])
        key = w.keys[missed.key[0]]
        revision = missed.revision[0]
        passed = int(np.argmax(watch.done >= revision))
        proof = missed.at[0]
        if w.kind(Kind.OK)[proof]:
            change = f"writes to {key} at revision {revision}"
        else:
            change = w.text(proof)

        others = f" It missed {count(more, 'more change')}." if more else ""
        return w.violation(
            "watch-event-missing",
            f"{name} never saw the change of {key} at revision {revision}, "
            f"although its watch reached revision {watch.revision[passed]}.{others} A watch must "
            "report every change to its keys.",
            [(proof, change), *((at, w.text(at)) for at in watch.at[[0, passed - 1, passed]])],
            facts={"process": name, "key": key, "revision": revision, "missed": more + 1},
        )

    unreadable = why_incomplete(w.execution, Scope("watch", NEEDS, EVENTS))
    doubt = unreadable[0].reworded("; ".join(unreadable)) if unreadable else None
    return Finding(
        len(w.watches) - len(unknown),
        gaps,
        describe,
        doubt=doubt,
        undecided=np.array(unknown, np.int64),
        why=Statement(
            Why.FIELD_MISSING, "the watched keys are not recorded (watch.create with watch.key)"
        ),
    )
