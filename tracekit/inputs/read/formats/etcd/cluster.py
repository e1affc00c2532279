"""Combines any number of server logs and write-ahead logs into one run.

The run has one process for each member.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import numpy as np

from tracekit.base.statements import Assumed
from tracekit.errors import TracekitError
from tracekit.inputs.parse.columns import coded, collector_paused
from tracekit.inputs.read.formats.etcd.elections import Elections
from tracekit.inputs.read.formats.etcd.interleave import records_before
from tracekit.inputs.read.formats.etcd.server_log import ServerLog
from tracekit.inputs.read.formats.etcd.wal import Segment, Wal, hexadecimal
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.building.assemble import assemble
from tracekit.trace.columns import Column
from tracekit.trace.join import join
from tracekit.trace.provenance.guesses import Guess
from tracekit.trace.run import Run
from tracekit.trace.trace import Fragment, SetAsides, Trace, relocated

File = ServerLog | Segment

NO_CLUSTER = ("", "0")
NEED_MESSAGES = ("raft.commit-quorum", "raft.snapshot-safety", "channel.*")
NEED_LOGS = (
    "raft.election-safety",
    "raft.leader-*",
    "raft.vote-up-to-date",
    "raft.commit-current-term",
)
NEED_WHOLE = (
    "raft.leader-quorum",
    "raft.vote-up-to-date",
    "raft.one-vote-per-term",
    "raft.term-monotonic",
)
NEED_WALS = (
    "raft.log-matching",
    "raft.state-machine-safety",
    "raft.commit-*",
    "raft.truncate-on-conflict",
    "raft.leader-append-only",
    "raft.leader-completeness",
)
"""The checks that cannot be decided without AppendEntries, which etcd does not record, or without
one kind of file, or from excerpts."""
INTERLEAVED = Guess(
    Assumed.READER,
    "each member's log lines and write-ahead log are interleaved by term, vote and last entry",
    "the write-ahead log has no timestamps",
    "",
)


def as_fragment(path: Path, files: Sequence[File]) -> Trace:
    """Returns the trace of one file or folder.

    It keeps the parsed files, so that `join` can add others.
    """
    members = {member for file in files for member in (file.member, *file.names)}
    members |= {
        step.peer
        for file in files
        if isinstance(file, ServerLog)
        for step in file.steps
        if step.peer
    }
    fragment = Fragment(
        covers=frozenset(f"{type(file).__name__} {file.member}" for file in files),
        mentions=frozenset(
            f"{kind.__name__} {member}" for kind in (ServerLog, Segment) for member in members
        ),
        contents=files,
        combine=_combine,
        system=next(
            (f"etcd {file.cluster}" for file in files if file.cluster not in NO_CLUSTER), ""
        ),
    )
    return replace(_servers(files), path=str(path), fragment=fragment)


def _combine(fragments: Sequence[Trace], others: Sequence[Trace]) -> list[Trace]:
    files = [file for trace in fragments if trace.fragment for file in trace.fragment.contents]
    servers = relocated(_servers(files), fragments)
    declared = fragments[0].run
    run = replace(
        servers.run,
        system=next((trace.run.system for trace in others if trace.run.system), servers.run.system),
        n=next((trace.run.n for trace in others if trace.run.n), servers.run.n),
        claims=("raft.*",) if any(trace.run.claims is not None for trace in others) else None,
        quiescent=declared.quiescent,
        bounds=declared.bounds,
    )
    path = ", ".join(Path(trace.path or "").name for trace in fragments)

    # A file does not know its wrapper's.
    lost = sum((trace.set_aside.losses for trace in fragments), SetAsides())
    servers = replace(
        servers, run=run, path=path, set_aside=lost + servers.set_aside.without_losses
    )
    return [servers, *(_with_names(trace, _names(files)) for trace in others)]


def _servers(files: Sequence[File]) -> Trace:
    names = _names(files)
    all_logs = [_with_id(file, names) for file in files if isinstance(file, ServerLog)]
    all_logs.sort(key=lambda log: (log.steps or log.marks)[0].time_ns or 0)
    logs = [log for log in all_logs if log.steps]
    segments = sorted(
        (f for f in files if isinstance(f, Segment)), key=lambda segment: segment.path.name
    )
    _require_one_cluster(files)
    _require_no_overlap(logs, segments)
    with collector_paused():
        elections = Elections(all_logs, names)
        members = sorted(
            {*elections.steps, *elections.marks, *(s.member for s in segments)}, key=elections.name
        )
        wals = {member: Wal([s for s in segments if s.member == member]) for member in members}
        trace = join([_member(member, elections, wal) for member, wal in wals.items()])

    coverage = {
        member: _coverage(member, elections, wal, bool(logs))
        for member, wal in wals.items()
        if member in elections.steps or any(s.member == member for s in segments)
    }
    coverage |= {member: {"start": False, "end": False} for member in elections.incomplete}
    is_excerpt = (
        not all(ends["start"] for ends in coverage.values()) or elections.has_absent_members
    )
    undecidable: tuple[str, ...] = NEED_MESSAGES
    if not logs:
        undecidable += NEED_LOGS
    if not segments:
        undecidable += NEED_WALS
    if is_excerpt:
        undecidable += NEED_WHOLE
    run = Run(
        system="etcd",
        n=len(coverage) or None,
        coverage={
            elections.name(member): ends
            for member, ends in sorted(coverage.items())
            if not all(ends.values())
        },
        undecidable=undecidable,
    )
    set_aside = sum((file.set_aside for file in files), SetAsides.of(elections.set_aside))
    is_interleaved = any(len(wals[member]) for member in elections.steps)
    inferred = (INTERLEAVED,) if is_interleaved else ()
    accounts = tuple(account for file in files for account in file.accounts)
    return replace(
        trace,
        run=run,
        set_aside=set_aside,
        accounts=accounts,
        inferred=(*trace.inferred, *inferred),
    )


def _with_id(log: ServerLog, names: Mapping[str, str]) -> ServerLog:
    """Gives a log that has only its member's name the id that other files have for it."""
    ids = {name: member for member, name in names.items()}
    return log if log.steps else replace(log, member=ids.get(log.member, log.member))


def _member(member: str, elections: Elections, wal: Wal) -> Trace:
    """Returns one member's events in program order."""
    name = elections.name(member)
    steps = list(elections.steps_and_marks(member))
    builder = TraceBuilder()
    sizes = []
    for step in steps:
        events = elections.events(member, step)
        sizes.append(len(events))
        for event in events:
            builder.add(event)

    logged = builder.build(at=name)
    if not len(wal):
        return logged
    seq = Column(np.arange(len(wal)) + len(logged))
    stored = assemble({**wal.columns(name, elections.names), "seq": seq}, at=name)
    if not steps:
        return stored
    order = np.insert(stored.seq, np.repeat(records_before(steps, wal), sizes), logged.seq)
    both = join([logged, stored]).select(order)
    return replace(both, seq=np.arange(len(both)), kept=None, run=Run(), inferred=())


def _coverage(member: str, elections: Elections, wal: Wal, with_logs: bool) -> dict[str, bool]:
    """Returns whether a member's files reach back to its first start.

    It also returns whether they end in the same term.
    """
    steps = elections.steps.get(member)
    if not steps:
        return {"start": not with_logs and not len(wal.gaps), "end": not with_logs}
    together = not len(wal) or max(step.term for step in steps) == int(wal.term.max())
    return {"start": steps[0].term == 0 and not len(wal.gaps), "end": together}


def _names(files: Sequence[File]) -> dict[str, str]:
    """Returns the members' names by id.

    A replacement often reuses a name, so shared names get the id appended.
    """
    names = {member: name for file in files for member, name in file.names.items()}
    uses = Counter(names.values())
    return {
        member: name if uses[name] == 1 else f"{name}-{member}" for member, name in names.items()
    }


def _with_names(history: Trace, names: Mapping[str, str]) -> Trace:
    """Names the members in a client's history, where responses carry the member's id in decimal."""
    column = history.get("etcd.member")
    if column is None:
        return history
    _, rows, codes = np.unique(
        np.where(column.filled, column.array, -1), return_index=True, return_inverse=True
    )
    texts = [str(column.at(row)) for row in rows.tolist()]
    ids = [
        hexadecimal(int(text)) if text.isdecimal() and len(text) <= 20 else text for text in texts
    ]
    named = coded([names.get(member, member) for member in ids], np.where(column.filled, codes, -1))
    return replace(history, columns={**history.columns, "etcd.member": named})


def _require_one_cluster(files: Sequence[File]) -> None:
    clusters = {file.cluster: str(file.path) for file in files if file.cluster not in NO_CLUSTER}
    if len(clusters) > 1:
        raise TracekitError(
            "TK231",
            "the files belong to different etcd clusters",
            at=", ".join(clusters.values()),
            found=f"the cluster ids {', '.join(clusters)}",
            help="analyze the files of each cluster separately",
        )


def _require_no_overlap(logs: Sequence[ServerLog], segments: Sequence[Segment]) -> None:
    overlaps: list[tuple[File, File]] = []
    for log, next_log in pairwise(sorted(logs, key=lambda log: log.member)):
        end = log.steps[-1].time_ns or 0
        next_start = next_log.steps[0].time_ns or 0
        if next_start < end:
            overlaps.append((log, next_log))

    sorted_segments = sorted(segments, key=lambda segment: (segment.member, segment.checksums))
    for segment, next_segment in pairwise(sorted_segments):
        if segment.checksums[0] == next_segment.checksums[0]:
            overlaps.append((segment, next_segment))

    for first, second in overlaps:
        if first.member == second.member:
            raise TracekitError(
                "TK232",
                "two files record the same period of one etcd member",
                at=f"{first.path}, {second.path}",
                found=f"member {first.member} in both",
                help="omit one of them",
            )
