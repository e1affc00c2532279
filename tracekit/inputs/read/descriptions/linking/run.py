"""Settles what no single log of a run can: whom names mean, and which send each receive has."""

from collections.abc import Collection
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import unique
from tracekit.base.statements import Assumed, Key, Statement, without_key
from tracekit.base.words import clean, listed, shorten
from tracekit.english.absence import find_nobodies
from tracekit.errors import TracekitError
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.doubts.cut_values import settle_cut_values
from tracekit.inputs.read.descriptions.doubts.shorter_messages import without_shorter_messages
from tracekit.inputs.read.descriptions.doubts.statuses import settle_statuses
from tracekit.inputs.read.descriptions.linking.names import number_of, pattern_of, resolve_names
from tracekit.inputs.read.descriptions.linking.raft_zeros import (
    declare_first_index,
    doubt_votes_for_zero,
)
from tracekit.inputs.read.descriptions.linking.ring import complete_ring
from tracekit.inputs.read.descriptions.linking.single_process import doubt_single_process
from tracekit.inputs.read.descriptions.linking.snapshots import RECORD, complete_snapshots
from tracekit.inputs.read.descriptions.linking.vectors import with_processes, with_vectors
from tracekit.inputs.read.mappings.events.channels import LISTED, MARKER, message_ids
from tracekit.inputs.read.mappings.events.placeholders import drop_placeholders
from tracekit.trace.columns import Column, from_arrow
from tracekit.trace.join import as_log, first_seqs, has_line_order, without_line_order
from tracekit.trace.provenance.guesses import PASS, Alternative, Guess, in_every_reading
from tracekit.trace.provenance.marks import UNLINKED
from tracekit.trace.schema import KINDS, NAMES, NEMESIS, Kind
from tracekit.trace.trace import Trace
lazy from tracekit.inputs.read.descriptions.doubts.strays.names import settle_strays


def link_run(trace: Trace) -> Trace:
    """Completes the joined logs of a run. Raises TracekitError TK213 if a name makes no sense."""
    return in_every_reading(_link, settle_statuses(settle_cut_values(trace)))


def _link(trace: Trace) -> Trace:
    facts = trace.run.other.get(UNLINKED)
    if facts is None:
        return trace
    trace = without_shorter_messages(trace)
    active = first_seqs(trace)

    # Joining has taken each unresolved name for a process without a log.
    coverage = {name: ends for name, ends in trace.run.coverage.items() if name in active}
    inferred = without_key(trace.inferred, Key.ABSENT_EVENTS)
    run = replace(trace.run.without_marks(UNLINKED), coverage=coverage)
    trace = replace(trace, run=run, inferred=inferred)
    known = {*trace.processes, *facts["processes"]} - {NEMESIS}
    trace = _resolve_names(trace, known)
    _refuse_strange_candidates(trace, known)
    trace = with_processes(trace, [name for name in trace.processes if name in active])
    trace = with_vectors(trace, facts["processes"], {*known, *_strings(trace, "peer").labels})
    trace = _identify_messages(trace)
    if trace.run.is_described:
        trace = declare_first_index(_doubt_strange_peers(trace, known))
        trace = drop_placeholders(trace)
    if any(name.startswith("snapshot.") for name in trace.names):
        trace = complete_snapshots(trace, facts["in_flight"])
    if "dht.state" in trace.names or "dht.store" in trace.names:
        trace = complete_ring(trace)
    trace = as_log(_settle_line_order(trace, has_sections=facts["sections"]))
    if len(facts["undescribed"]) == 1:
        trace = _doubt_missing_decisions(trace, facts["undescribed"][0], known)
    trace = doubt_single_process(trace, facts["compares"], known - active.keys())
    if trace.run.is_described:
        trace = doubt_votes_for_zero(trace, known)
    if any(account.unmatched for account in trace.accounts):
        trace = settle_strays(trace)
    return trace


def _strings(trace: Trace, name: str) -> Values:
    return Values.of_column(trace.get(name), len(trace))


def _resolve_names(trace: Trace, processes: Collection[str]) -> Trace:
    columns = dict(trace.columns)
    for name in columns.keys() & NAMES:
        values = _strings(trace, name)
        if resolved := resolve_names(values.labels, processes):
            names = Values.of(values.codes, [resolved.get(label, label) for label in values.labels])
            columns[name] = from_arrow(names.texts())
    return replace(trace, columns=columns)


def _refuse_strange_candidates(trace: Trace, processes: Collection[str]) -> None:
    """Refuses a template that takes only "Node" from "Node 2".

    Every vote would be for the same candidate, and no double vote would show.
    """
    votes = _strings(trace, "raft.vote")
    nobodies = find_nobodies(votes.labels, processes)
    candidates = [name for name in votes.labels if name not in nobodies]
    words = [name for name in candidates if name not in processes and number_of(name) is None]
    have_numbers = all(number_of(name) is not None for name in processes)
    if not words or not (len(candidates) == 1 or have_numbers):
        return
    raise TracekitError(
        "TK213",
        clean(f'`candidate` is "{shorten(words[0], 60)}", which names no process'),
        at=trace.place(int(votes.among(words[:1]).argmax())),
        want=clean(shorten(listed(sorted(processes), "or"))),
        help=(
            "make that word part of the template's fixed text\n"
            "if it means the voter itself, give such lines their own template: "
            "=> vote candidate={process}"
        ),
    )


def _doubt_strange_peers(trace: Trace, processes: Collection[str]) -> Trace:
    """Without ids, only peers say which sends a receive is compared with.

    Those that name nobody compare nothing.
    """
    if len(processes) < 2 or not trace.columns.keys().isdisjoint(
        ("message", "carried.lamport", "carried.vclock")
    ):
        return trace
    for kind in (Kind.SEND, Kind.RECEIVE):
        peers = _strings(trace, "peer").only(trace.is_kind(kind)).labels
        if peers and set(peers).isdisjoint(processes):
            evidence = (
                f'no `peer`, such as "{shorten(peers[0], 40)}", is '
                f"{shorten(listed(sorted(processes), 'or'))}"
            )
            advice = "spell the peer like its process after the verb, as in peer=node{peer}"
            other = Alternative("they are those processes", evidence, advice, reverses=(PASS,))
            guess = Guess(
                Assumed.READER,
                "the peers have no logs",
                "assumed",
                "write {} in place of {peer}",
                [other],
            )
            return replace(trace, inferred=(*trace.inferred, guess))
    return trace


def _identify_messages(trace: Trace) -> Trace:
    """Makes ids unique that each sender or channel counts by itself.

    Snapshots need none, as channels keep order.
    """
    if "peer" not in trace:
        return trace
    is_message = trace.is_kind(Kind.SEND, Kind.RECEIVE) & ~_strings(trace, "name").among((MARKER,))
    is_send = is_message & trace.is_kind(Kind.SEND)
    written = _strings(trace, "message")
    ids = written.only(is_message)
    peer = _strings(trace, "peer")
    if not is_send.any() or not (is_message & ~is_send).any():
        return trace
    if RECORD in trace.names and not ids.present.any() and peer.present[is_message].all():
        ids = (
            _strings(trace, "snapshot.value")
            .or_else(Values.constant("", len(trace)))
            .only(is_message)
        )
    elif np.bincount(ids.codes[is_send & ids.present]).max(initial=0) < 2:
        return trace
    if not peer.present[ids.present & ~is_send].all():
        return trace

    per = "channel" if peer.present[ids.present].all() else "sender"
    kinds = Values.of(trace.kind.astype(np.int32), list(KINDS))
    process = Values.of(trace.process, list(trace.processes))
    unique = message_ids({"message": ids, "kind": kinds, "process": process, "peer": peer}, per)
    columns = {**trace.columns, "message": from_arrow(unique.or_else(written).texts())}
    if LISTED in trace:
        columns.setdefault("snapshot.item", from_arrow(ids.texts()))
    note = Statement(
        Assumed.READER,
        f"equal messages of a {per} arrive in the order in which they were sent (assumed)",
    )
    return replace(trace, columns=columns, inferred=(*trace.inferred, note))


def _doubt_missing_decisions(trace: Trace, verb: str, processes: Collection[str]) -> Trace:
    """With one sort of decision, all decisions agree.

    A process that lacks one may have logged the other sort.
    """
    txn = _strings(trace, "commit.txn")
    decides = _strings(trace, "commit.decision").present
    decisions = unique(
        txn.codes[decides].astype(np.int64) * len(trace.processes) + trace.process[decides]
    )
    deciders = np.bincount(decisions // max(len(trace.processes), 1))
    patterns = set(map(pattern_of, trace.processes))
    expected = sum(pattern_of(name) in patterns for name in processes)
    lacking = np.flatnonzero((deciders > 0) & (deciders < expected))
    if not len(lacking):
        return trace

    advice = f"describe such a line, with a question mark if the logs may have none: => {verb}?"
    evidence = (
        f"no template says `{verb}`, and some process has no decision on "
        f"{shorten(txn.labels[lacking[0]], 40)}"
    )
    other = Alternative(
        f"it {verb}", evidence, advice, reverses=(PASS,), fields=("commit.decision",)
    )
    guess = Guess(Assumed.READER, f"no process {verb}", "assumed", advice, [other])
    return replace(trace, inferred=(*trace.inferred, guess))


def _settle_line_order(trace: Trace, *, has_sections: bool) -> Trace:
    """Line order counts only if all events are in one file that is not one log after another.

    Nor does it count for broadcasts, which a sender often logs only after others have delivered
    them.
    """
    index = trace.get("index")
    if index is None or not has_line_order(trace):
        return trace
    is_concatenated = False
    if has_sections:
        process_switches = int(np.count_nonzero(np.diff(trace.process)))
        is_concatenated = 0 < process_switches < len(first_seqs(trace))
    has_broadcasts = "broadcast.broadcast" in trace.names and not (
        "f" in trace or "lock.grant" in trace.names
    )
    if not index.filled.all() or is_concatenated or has_broadcasts:
        return without_line_order(trace)
    # The sample of a large run keeps the numbers of its rows.
    if (np.diff(index.array) > 0).all():
        return trace
    return replace(trace, columns={**trace.columns, "index": Column(np.arange(len(trace)))})
