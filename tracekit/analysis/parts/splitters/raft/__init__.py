"""Splitters for the rules of Raft.

In time, a window hands on the last few terms (`elections`), the end of each log (`logs`), and the
messages that tell who knew of these (`messages`). `handover` has what the three share, and
`forgotten` says which rules can do without the rest. Entries that are applied again much later are
compared by index instead. Several groups in one run are only judged whole.
"""

import numpy as np

from tracekit.analysis.parts.splitter import (
    Carry,
    Labels,
    Partitioner,
    Splitter,
    Window,
    Windower,
    labels_of,
)
from tracekit.analysis.parts.splitters.raft.elections import hand_on_elections
from tracekit.analysis.parts.splitters.raft.forgotten import OTHER_GROUP
from tracekit.analysis.parts.splitters.raft.handover import Handover
from tracekit.analysis.parts.splitters.raft.logs import hand_on_logs
from tracekit.analysis.parts.splitters.raft.messages import hand_on_messages
from tracekit.base.arrays import Bool, isin
from tracekit.checks.raft.commands import APPLY_VERB
from tracekit.checks.raft.groups import GROUP, groups_of
from tracekit.checks.raft.hints import may_have_clusters
from tracekit.checks.raft.lives import BOOTSTRAP, CLUSTER, MEMBERS
from tracekit.checks.raft.state import CARRY_ENTRIES, STATE
from tracekit.checks.raft.view import Raft
from tracekit.execution import Execution
from tracekit.history.operations import client_rows
from tracekit.trace.schema import Kind
from tracekit.trace.trace import LABEL, MAY_BE_TORN, Trace, having

APPLIED = "raft.apply_index"
SNAPSHOT = "raft.snapshot_index"
FOR_WITNESSES = {"name", "source", "line", "time_ns", "true_time_ns", LABEL, MAY_BE_TORN}


def _fields(trace: Trace, *prefixes: str) -> set[str]:
    return {name for name in trace.columns if name.startswith(prefixes)}


def _without_calls(chunk: Trace) -> Bool:
    """All rows but the clients' calls.

    Their messages stay, because they may order the servers' events.
    """
    return ~client_rows(chunk) | having(chunk, *_fields(chunk, "raft."))


def _columns(sample: Trace) -> set[str]:
    """Raft's fields, and those that order events. An `index` that some events lack orders none."""
    order = {"message", "peer", *(["index"] if having(sample, "index").all() else [])}
    applied = APPLY_VERB if sample.run.is_printed else ()
    return _fields(sample, "raft.", "fault.", *applied) | (
        sample.columns.keys() & (order | FOR_WITNESSES)
    )


def _ignores_vector_clocks(sample: Execution) -> bool:
    return "vclock" not in sample.trace or sample.messages.identified


# In time


def _is_one_group(sample: Execution) -> bool:
    """Only a run that can have no sign of several clusters is split.

    Such a sign may be spread over the run.
    """
    trace = sample.trace
    if CLUSTER in trace or MEMBERS in trace or BOOTSTRAP in trace.names or sample.derive(groups_of):
        return False
    return not may_have_clusters(trace, [np.arange(len(trace))], weakly=True).any()


def _fits_windows(sample: Execution) -> bool:
    """Messages that are matched by their position on a channel cannot be left out.

    What described lines prove about a log depends on all earlier leaders.
    """
    if sample.trace.run.is_printed and "raft.log_from" in sample.trace:
        return False
    channels = sample.trace.run.channels
    by_position = (
        "message" not in sample.trace and channels.get("fifo") and channels.get("reliable")
    )
    return _is_one_group(sample) and _ignores_vector_clocks(sample) and not by_position


def _carry(window: Window) -> Carry:
    handover = Handover(window)
    hand_on_elections(handover)
    hand_on_logs(handover)
    hand_on_messages(handover)
    handover.keep_causes()
    if not _is_one_group(window.execution):  # The sample did not show the second one.
        handover.doubt(OTHER_GROUP, np.flatnonzero(handover.new))
    return handover.carry()


# By index


def _compares_applied(sample: Execution) -> bool:
    """Otherwise the rule compares committed entries, which takes the logs."""
    trace = sample.trace
    if (trace.run.is_printed and "raft.log_from" in trace) or not _is_one_group(sample):
        return False
    raft = sample.derive(Raft)
    return raft.appliers > 1 and not raft.shows_more_by_commits


def _index_columns(sample: Trace) -> set[str]:
    return _fields(sample, "raft.apply_", "raft.snapshot_") | (
        sample.columns.keys() & {GROUP, *FOR_WITNESSES}
    )


def _label_by_index(chunk: Trace, final: bool) -> Labels:
    applied = labels_of(chunk, APPLIED)
    return Labels(np.where(applied >= 0, applied, labels_of(chunk, SNAPSHOT)))


# Whole


def _without_heartbeats(chunk: Trace) -> Bool:
    """The rows that change a server's state or show it, and the rare messages."""
    frequent = chunk.named(
        CARRY_ENTRIES[0],
        f"{CARRY_ENTRIES[0]}_response",
        "raft.client_request",
        "raft.client_response",
    )
    shows_state = having(chunk, *STATE, SNAPSHOT, "raft.log_known_from")
    announces = chunk.is_kind(Kind.SEND) & having(chunk, "raft.message_commit")
    return ~(frequent | client_rows(chunk)) | shows_state | announces


def _records_changes_at_receipts(sample: Execution) -> bool:
    """Whether every server has a whole log that shows entries at their arrival.

    Other messages then add nothing.
    """
    trace = sample.trace
    raft = sample.derive(Raft)
    receives = trace.named(CARRY_ENTRIES[0]) & trace.is_kind(Kind.RECEIVE)
    changes = receives & having(trace, "raft.log_from")
    is_whole = trace.complete and bool(raft.among(raft.gaps.declared_whole)[raft.members].all())
    return (
        is_whole
        and _is_one_group(sample)
        and bool(isin(trace.process[receives], trace.process[changes]).all())
    )


SPLITTERS = (
    Windower(
        "by time, with the ends of the logs",
        ("raft.*",),
        _without_calls,
        _columns,
        _fits_windows,
        carry=_carry,
        forgets_messages=True,
        needs_all_sends=True,
    ),
    Partitioner(
        "by log index",
        ("raft.state-machine-safety",),
        lambda chunk: having(chunk, APPLIED),
        _index_columns,
        _compares_applied,
        label=_label_by_index,
    ),
    Partitioner(
        "by log index",
        ("raft.snapshot-safety",),
        lambda chunk: having(chunk, APPLIED, SNAPSHOT),
        _index_columns,
        _is_one_group,
        proves=False,
        label=_label_by_index,
    ),
    Splitter(
        "in one part, using only the servers' changes",
        ("raft.configuration-*",),
        _without_heartbeats,
        lambda sample: _columns(sample) - {"message"},
        _records_changes_at_receipts,
    ),
    Splitter(
        "in one part, using only Raft's events",
        ("raft.*",),
        _without_calls,
        _columns,
        _ignores_vector_clocks,
    ),
)
