"""What is true of all messages of a large run, which neither a window nor a part can see.

Windows forget messages, so they cannot tell that an id is used again. A part of a partitioner
has only its own messages, so it cannot tell that other sends are missing from the recording. A pass
by message id settles both. It is made only if a verdict depends on it. A live run allows no second
pass, so its windows remember the ids.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field

import numpy as np

from tracekit.analysis.parts.id_ranges import add_to_ranges, are_in_ranges, number_ids
from tracekit.analysis.parts.judging import Job
from tracekit.analysis.parts.scratch import StoredChunk
from tracekit.analysis.parts.shuffling import load_part
from tracekit.analysis.parts.splitter import Labels, Partitioner, Window, labels_of
from tracekit.base.arrays import Bool, Int64, isin, mask_of
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Key, Statement, Why
from tracekit.execution import Execution
from tracekit.order.messages.matching import Messages
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

NEW_IDS = Statement(
    Assumed.ORDER, "no message id is reused beyond the horizon (assumed)", key=Key.NEW_IDS
)
REUSED_IDS = Statement(Why.OTHER_PART, "a message id is reused in a later part of the run")
MAX_RANGES = 100_000
"""How many ranges of ids the windows of a live run remember. Later ids are assumed to be new."""

BY_ID = Partitioner(
    "by message, to compare ids",
    (),
    rows=lambda chunk: chunk.is_kind(Kind.SEND, Kind.RECEIVE),
    columns=lambda sample: ("message", "peer", "name"),
    label=lambda chunk, final: Labels(labels_of(chunk, "message")),
)


@dataclass
class SentIds:
    """What windows remember of the message ids that they have forgotten.

    Attributes
    ----------
    count: how many ids they took for new. The run has fewer if one was used again.
    highest: the largest id that they have forgotten, if ids are numbers.
    may_repeat: whether some id that they took for new may have been forgotten before.
    ranges: the ids that a live run has sent, as `add_to_ranges` gives them.
    remembered: how many of the `count` ids are in `ranges`.
    """

    count: int = 0
    highest: int | None = None
    may_repeat: bool = False
    ranges: Int64 = field(default_factory=lambda: np.empty(0, np.int64))
    remembered: int = 0

    def note(self, window: Window, keep: Bool) -> bool:
        """Notes the sends of a window.

        Returns whether one repeats a forgotten message, or one that was judged.
        """
        messages = window.execution.messages
        ids = window.execution.trace.get("message")
        if ids is None:
            return False
        sends = messages.sends
        identity = messages.identity
        is_new = window.new[sends]
        new = sends[is_new]
        is_resent = _by_id(messages, sends[~is_new])[identity[new]]
        fresh = new[~is_resent]

        # An id that seems fresh may have been forgotten, unless all are remembered or they only grow.
        knows_all = window.is_live and self.remembered == self.count
        if window.forgot and len(fresh) and not knows_all:
            ids_grow = (
                ids.texts is None
                and self.highest is not None
                and int(ids.array[fresh].min()) > self.highest
            )
            self.may_repeat |= not ids_grow

        distinct = int(np.count_nonzero(_by_id(messages, fresh)))
        self.count += distinct
        is_reused = window.is_live and self._remember(number_ids(ids, fresh), distinct)

        if ids.texts is None and not keep.all():
            forgotten = sends[~keep[sends]]
            highest = int(ids.array[forgotten].max(initial=np.iinfo(np.int64).min))
            self.highest = highest if self.highest is None else max(highest, self.highest)

        if is_reused:
            return True
        judged_receives = messages.receives[~window.new[messages.receives]]
        was_judged = _by_id(messages, judged_receives)
        return bool(was_judged[identity[new[is_resent]]].any())

    def _remember(self, numbers: Int64, distinct: int) -> bool:
        """Adds ids that seem new, if there is room. Returns whether one of them was sent before."""
        is_reused = bool(are_in_ranges(numbers, self.ranges).any())
        if len(self.ranges) < 2 * MAX_RANGES:
            self.ranges = add_to_ranges(numbers, self.ranges)
            self.remembered += distinct
        return is_reused


def _by_id(messages: Messages, rows: Int64) -> Bool:
    return mask_of(messages.identity[rows], int(messages.identity.max(initial=-1)) + 1)


@immutable
class Traffic:
    """The messages of a run, or of some of its ids.

    Attributes
    ----------
    ids: how many distinct ids are sent.
    lost_send: see `Outline`.
    received_early: whether a receive is listed before its send.
    """

    ids: int = 0
    lost_send: Statement | None = None
    received_early: bool = False

    def __add__(self, other: Traffic) -> Traffic:
        early = self.received_early or other.received_early
        return Traffic(self.ids + other.ids, self.lost_send or other.lost_send, early)


def without_send(rows: Trace, messages: Messages, sample: Trace) -> Int64:
    """The receives whose send is missing although the run records such sends.

    Some clients record nothing.
    """
    orphans = messages.orphans
    names = rows.get("name")
    all_names = sample.get("name")
    if not len(orphans) or names is None or all_names is None or names.texts is None:
        return orphans
    sample_sends = np.flatnonzero(sample.is_kind(Kind.SEND)).tolist()
    sent_names = {all_names.at(row) for row in sample_sends}
    sent_codes = [-1 if name is None else names.code(str(name)) for name in sent_names]
    return orphans[isin(names.array[orphans], sent_codes)]


def traffic_of(chunks: Sequence[StoredChunk], job: Job) -> Traffic:
    """A task: examines a part of `BY_ID`."""
    part = load_part(chunks, BY_ID, job)
    messages = Execution(part).messages
    orphans = without_send(part, messages, job.outline.sample)
    lost = np.concatenate([orphans, messages.ambiguous, messages.uncertain])
    lost_send = None
    if len(lost):
        receive = part.event(int(lost[0]))
        lost_send = Statement(
            Why.EVENTS_MISSING,
            f"the send of the message that {receive} received is missing or not unique",
        )
    ids = int(np.count_nonzero(_by_id(messages, messages.sends)))
    return Traffic(ids, lost_send, received_early=not messages.sent_above)
