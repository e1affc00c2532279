"""Tells a step of a snapshot that was skipped from one that the end of the log cut off."""

from collections.abc import Iterator

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, max_by_group
from tracekit.base.statements import Statement, Why
from tracekit.checks.rules.rule import Finding
from tracekit.checks.snapshot.reading import EVENTS, RECORD, Snapshots
from tracekit.checks.snapshot.traffic import UNRECORDED, Channels
from tracekit.checks.snapshot.violations import snapshot_name
from tracekit.trace.schema import Kind


class LaterActivity:
    """How far each process got after the events that made a step due.

    The positions that the methods take may be `UNRECORDED`.
    """

    def __init__(self, s: Snapshots, c: Channels) -> None:
        self.s = s
        finished = c[~isin(c.snapshot, s.unfinished(c))]
        self.finished_states = concat(finished.sender_recorded, finished.receiver_recorded)

    def finishes_another(self, at: Int64) -> Bool:
        """Whether each event's process later records its state for a snapshot that is finished."""
        return self._is_followed(at, self.finished_states)

    def goes_on(self, at: Int64) -> Bool:
        """Whether each event's process later receives a message or records a state."""
        steps = self.s.kind(Kind.RECEIVE) | self.s.named(RECORD)
        return self._is_followed(at, np.flatnonzero(steps))

    def is_abandoned(self, at: Int64) -> Bool:
        """Whether a step that each event made due would be in the log, had it ever been taken."""
        s = self.s
        is_abandoned = self.finishes_another(at) & s.gaps.declared_complete
        if (deferred := s.execution.deferred) is not None:  # A later window may have the step.
            is_abandoned[is_abandoned] = ~deferred[s.rows[at[is_abandoned]]]
        return is_abandoned

    def _is_followed(self, at: Int64, events: Int64) -> Bool:
        last = max_by_group(self.s.process[events], events, len(self.s.names), -1)
        is_followed: Bool = at < last[self.s.process.take(at, mode="clip")]
        return is_followed


def last_marker(c: Channels) -> Int64:
    """Where each channel's receiver has its state and all markers of the snapshot.

    Many programs log the states of their channels only then.
    """
    _, receiver = np.unique(c.codes("snapshot", "receiver"), return_inverse=True)
    last = max_by_group(receiver, np.maximum(c.marker_received, c.receiver_recorded), len(c), -1)
    return last[receiver]


def doubt_skipped(s: Snapshots, c: Channels, step: str, is_overdue: Bool) -> Iterator[Finding]:
    """Leaves the channels undecided that lack an overdue step. `step` is a key of `EVENTS`."""
    skipped = c[is_overdue & (c.columns[step] == UNRECORDED)]
    if not len(skipped):
        return
    line = EVENTS[step].line.format(
        p=s.names[skipped.sender[0]],
        q=s.names[skipped.receiver[0]],
        s=snapshot_name(s, skipped.snapshot[0]),
    )
    sentence = f"no event shows that {line}, and the end of the log does not explain that"
    code = Why.EVENTS_MISSING
    if s.gaps.declared_complete and not s.trace.run.quiescent:
        sentence = f"the run ends before {line} (--settle declares that it ended idle)"
        code = Why.NOT_SETTLED
    why = Statement(code, sentence, excusable=False)
    yield Finding(len(c) - len(skipped), undecided=skipped.at, why=why)
