"""Watches: a client sees each change once, in the order of revisions, and misses none.

etcd's API guarantees call these unique, ordered, reliable, resumable and bookmarkable.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Mapping, Sequence
from functools import cached_property, partial
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count
from tracekit.results import Violation
from tracekit.rules.facts import Facts, Groups
from tracekit.rules.rule import Finding, one, rule
from tracekit.rules.table import Table
from tracekit.rules.timeline import Timeline
from tracekit.trace.schema import Kind

WRITES = ("write", "put", "append", "cas")
NEEDS = ("watch.key", "watch.revision")


@immutable
class Changes(Facts):
    """Changes to the store. `key` is an index into `Watches.keys`."""

    key: Int64
    revision: Int64


@immutable
class WatchSteps(Changes):
    """The steps of watches: a creation, an event, or a progress notification. `watch` is a code for the watch."""

    watch: Int64
    event: Bool
    progress: Bool

    @property
    def done(self) -> Int64:
        """The revision up to which each step promises that nothing more will come. A revision may change many keys."""
        return self.revision - ~self.progress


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
        """Each watch with its steps in order. A creation begins a new watch, and so does a restart of the client."""
        create, event, progress = (self.named(f"watch.{name}") for name in ("create", "event", "progress"))
        incarnation, name = np.cumsum(self.first | self.kind(Kind.CRASH, Kind.RESTART)), self.values("watch.id")
        at = np.flatnonzero(create | event | progress)
        at = at[order_by(incarnation[at], name[at])]
        begins = create[at] | (np.diff(incarnation[at], prepend=0) != 0) | (np.diff(name[at], prepend=0) != 0)
        key, revision = self.values("watch.key", partial(bisect_left, self.keys)), self.numbers("watch.revision")
        steps = WatchSteps(at, key[at], revision[at], np.cumsum(begins), event[at], progress[at])
        return steps[create[at] | (steps.revision >= 0)].per("watch")

    @cached_property
    def events(self) -> WatchSteps:
        """Changes that watches reported."""
        steps = self.watches.facts
        return steps[steps.event & (steps.key >= 0)]

    @cached_property
    def changes(self) -> Changes:
        """Every known change once, by revision: acknowledged writes, and what any watch reported."""
        key, revision = self.values("key", partial(bisect_left, self.keys)), self.numbers("history.revision")
        wrote = self.kind(Kind.OK) & (self.texts("f", lambda f: f in WRITES) == 1)
        at = np.flatnonzero(wrote & (key >= 0) & (revision >= 0))
        return (Changes(at, key[at], revision[at]) + self.events).first("revision", "key")

    @cached_property
    def _prefix(self) -> Bool:
        return self.flags("watch.prefix")

    def due(self, watch: WatchSteps) -> Changes | None:
        """The known changes that a watch must have reported by its last step; None if its keys are not recorded."""
        if watch.event[0] or watch.progress[0] or watch.key[0] < 0:
            return None
        low, high, key = watch.key[0], watch.key[0] + 1, self.keys[watch.key[0]]
        if self._prefix[watch.at[0]]:
            high = bisect_right(self.keys, key, key=lambda other: other[: len(key)])
        done = watch.done if watch.revision[0] > 0 or len(watch) == 1 else watch.done[1:]
        window = self.changes[slice(*np.searchsorted(self.changes.revision, [done[0], done.max()], "right"))]
        return window[(low <= window.key) & (window.key < high)]

    def unreadable(self, *needs: str) -> tuple[Statement, ...]:
        """Reports events without a key or a revision."""
        absent = {"watch.key": ~self.present("watch.key"), "watch.revision": self.numbers("watch.revision") < 0}
        first = {name: np.flatnonzero(self.named("watch.event") & absent[name])[:1] for name in needs}
        return tuple(
            Statement(Why.FIELD_MISSING, f"{name} is missing at {self.event(at)}")
            for name in needs
            for at in first[name]
        )

    def picture(self, positions: Sequence[int], facts: Mapping[str, Any]) -> Mapping[str, Any] | None:
        """What each client saw around a missed revision, or else what the watch reported, in order."""
        if "missed" not in facts:
            return self._picture_reports(positions)
        table, near = Table(self, positions), self.events[np.abs(self.events.revision - facts["revision"]) <= 3]
        for at, key, revision in zip(near.at, near.key, near.revision, strict=True):
            table.add(at, self.name(at), str(revision), self.keys[key], wrong=False)
        table.add(positions[-1], facts["process"], str(facts["revision"]), f"missed {facts['key']}")
        revisions = np.union1d(near.revision, [facts["revision"]])
        return table.picture("The keys that each client saw change, by revision", map(str, revisions))

    def _picture_reports(self, positions: Sequence[int]) -> Mapping[str, Any] | None:
        table, events = Table(self, positions), self.events
        own = events[isin(events.watch, events.watch[events.at == positions[-1]])]
        shown = np.flatnonzero(isin(own.at, positions))
        for k in np.unique(np.clip(shown[:, None] + [-1, 0, 1], 0, len(own) - 1)):
            table.add(own.at[k], "revision", f"no. {k + 1}", own.revision[k])
            table.add(own.at[k], "key", f"no. {k + 1}", self.keys[own.key[k]], wrong=False)
        return table.picture(f"What the watch of {self.name(positions[-1])} reported, in order")


@rule(Watches, "watch.unique", "watch event", *NEEDS, method="events by watch, revision and key")
def unique(w: Watches) -> Finding:
    """A watch reports a change at most once."""

    def describe(alike: WatchSteps) -> Violation:
        name, key, revision = w.name(alike.at[0]), w.keys[alike.key[0]], alike.revision[0]
        return w.violation(
            "watch-event-repeated",
            f"{name} saw the change of {key} at revision {revision} twice in one watch. A watch reports a change once.",
            [(at, w.text(at)) for at in alike.at[:2]], facts={"process": name, "key": key, "revision": revision},
        )  # fmt: skip

    return one("at", per=["watch", "revision", "key"], of=w.events, describe=describe, examined=len(w.events))


@rule(Watches, "watch.ordered", "watch event", "watch.revision", method="each event against all earlier steps")
def ordered(w: Watches) -> Finding:
    """A watch never goes back before an event, a progress notification, or the revision that it started from."""
    late = [
        (watch, step) for watch in w.watches
        for step in np.flatnonzero(watch.event & (watch.revision <= np.maximum.accumulate(watch.done)))[:1]
    ]  # fmt: skip

    def describe(case: tuple[WatchSteps, int]) -> Violation:
        watch, step = case
        ahead, name, revision = int(np.argmax(watch.done[:step])), w.name(watch.at[step]), watch.revision[step]
        how = "after a progress notification for" if watch.progress[ahead] else "in a watch that starts at"
        return w.violation(
            "watch-event-out-of-order",
            f"{name} saw revision {revision} {'after' if watch.event[ahead] else how} revision "
            f"{watch.revision[ahead]}. A watch only moves forward.",
            [(at, w.text(at)) for at in watch.at[[ahead, step]]], facts={"process": name, "revision": revision},
        )  # fmt: skip

    return Finding(int(w.watches.facts.event.sum()), late, describe)


@rule(Watches, "watch.complete", "watch", *NEEDS, method="each watch against acknowledged writes and other watches")
def complete(w: Watches) -> Finding:
    """A watch that has moved past a revision has reported its changes."""
    gaps, unknown = [], []
    for watch in w.watches:
        due = w.due(watch)
        if due is None:
            unknown.append(watch.at[0])
        elif len(missed := due[~due.among(watch[watch.event], "revision", "key")]):
            gaps.append((watch, missed[:1], len(missed) - 1))

    def describe(case: tuple[WatchSteps, Changes, int]) -> Violation:
        watch, missed, more = case
        name, key, revision = w.name(watch.at[0]), w.keys[missed.key[0]], missed.revision[0]
        passed, proof = int(np.argmax(watch.done >= revision)), missed.at[0]
        change = f"writes to {key} at revision {revision}" if w.kind(Kind.OK)[proof] else w.text(proof)
        others = f" It missed {count(more, 'more change')}." if more else ""
        return w.violation(
            "watch-event-missing",
            f"{name} never saw the change of {key} at revision {revision}, although its watch reached revision "
            f"{watch.revision[passed]}.{others} A watch must report every change of its keys.",
            [(proof, change), *((at, w.text(at)) for at in watch.at[[0, passed - 1, passed]])],
            facts={"process": name, "key": key, "revision": revision, "missed": more + 1},
        )

    unreadable = w.unreadable(*NEEDS)
    doubt = unreadable[0].reworded("; ".join(unreadable)) if unreadable else None
    return Finding(
        len(w.watches) - len(unknown),
        gaps,
        describe,
        doubt=doubt,
        undecided=np.array(unknown, np.int64),
        why=Statement(Why.FIELD_MISSING, "the watched keys are not recorded (watch.create with watch.key)"),
    )
