"""Finds what a recording lacks, and decides when an absent event proves that it did not happen.

Many violations rest on an absence. Here, B receives a message that A does not seem to have sent::

    A: send m1
    B: receive m1, receive m2 from A

Either the network invented m2, or A's log was cut before the send. The events look the same in both
cases. The absence is proof only if every way to lose that line is ruled out: A's log has its start
and its end, nothing is missing in between, and A logs this sort of event at all.

`Gaps` collects the facts: skipped rows, jumps in a process's sequence numbers (`seq`), a file that
may be cut, logs that start late or end early, and absent processes. No check reads `run.coverage`,
`run.partial` or `trace.complete` itself. But a cut often leaves no sign, so a check must choose
between two policies:

- `DeclaredWhole` trusts a log only if the run declares that its start and end are recorded, and
  nothing shows a gap. It errs toward UNKNOWN, which is what the example gets without that
  declaration. `Timeline.records` uses this policy.
- `AssumedWhole` trusts a log unless the run or the recording shows a gap. It decides more, but the
  rule must rule out a cut log by its own evidence, or it raises false alarms. It is in
  `assumed_whole`, and has to be asked for by that name.

`Logging` has the gaps that follow from the way a run is logged, even if no line was lost.

Most functions return a `Statement` that tells the user why events may be missing, or None, so ``a
or b`` gives the first reason. If the trace is one *part* of a large run, `trace.outline` has the
facts about the whole, including a *sample* with every sort of event at every process.

Read `DeclaredWhole.why_missing` first.
"""

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, concat, isin, max_by_group, min_by_group, unique
from tracekit.base.immutable import immutable_value
from tracekit.base.statements import Key, Statement, Why, facts_of
from tracekit.base.words import count
from tracekit.checks.rules.sections import sections_of
from tracekit.execution import Execution
from tracekit.order.precedence.real_time import rank_clocks
from tracekit.order.program import ProgramOrder
from tracekit.trace.building.vectors import own_components
from tracekit.trace.provenance.accounts import list_lost
from tracekit.trace.provenance.guesses import ANY_FIELD
from tracekit.trace.schema import NEMESIS, Kind
from tracekit.trace.trace import FILTERED, SkipKind, Trace, has_several_logs

ANY_PROCESS = -1
"""In place of a process code: the event could be at any process."""
MATCHING_FIELDS = ("message", "peer", "seq")
"""Fields that tie an event to its position and to the other end of its message."""


@immutable_value
class Logging:
    """How a run's events were written down. Get it with `logging_of`.

    A recorder writes one event for each step, in the schema's terms. A program's own print
    statements, read through templates, promise less.

    Attributes
    ----------
    omits_events: whole sorts of events may be left out on purpose, so a server may have stepped
        down or removed an entry unseen.
    omits_arrivals: a step is logged, but not the messages that led to it. A vote that was cast is
        assumed to have arrived.
    prints_apart: a line may be printed apart from its step: late, by another thread, or as one of
        several.
    logs_alike: a sort of event that one process logs, all would log.
    is_free_form: a line has what its program chose to print. It may leave out a field that is
        implied, or show a placeholder or a whole batch.
    has_templates: the user chose the events with verbs, and knows them as lines. Advice must be in
        those terms.
    """

    omits_events: bool = False
    omits_arrivals: bool = False
    prints_apart: bool = False
    logs_alike: bool = False
    is_free_form: bool = False
    has_templates: bool = False


RECORDED = Logging()
PRINTED = Logging(
    omits_events=True,
    omits_arrivals=True,
    prints_apart=True,
    logs_alike=True,
    is_free_form=True,
    has_templates=True,
)


def logging_of(trace: Trace) -> Logging:
    """How a run was logged. Checks ask for these facts, and not for the way that it was read."""
    return PRINTED if trace.run.is_printed else RECORDED


def unless_idle(consequence: str) -> Statement:
    """The reason that a run may have ended before the system was idle."""
    return Statement(
        Why.NOT_SETTLED,
        f"the run is not marked quiescent, so {consequence}",
        plain=f"nothing says that the system was idle at the end, so {consequence}",
        step="if it was idle, set assume.quiescent = true in tracekit.toml; if not, log a longer run",
    )


def _gap(sentence: str) -> Statement:
    """The reason that some events are missing from their process's numbering."""
    return _missing(f"{sentence} (gaps in seq)", key=Key.LOST_LINES)


def _missing(sentence: str, **facts: Any) -> Statement:
    """The reason that events which are not recorded could decide a check."""
    return Statement(Why.EVENTS_MISSING, sentence, **facts)


def without_gaps(trace: Trace) -> Trace:
    """The trace without its cut ends and declared gaps.

    Use it on a part that is known to lack nothing.
    """
    outline = trace.outline and replace(trace.outline, missing={})
    skipped = trace.set_aside.without_losses
    return replace(
        trace,
        complete=True,
        run=replace(trace.run, coverage={}),
        outline=outline,
        set_aside=skipped,
    )


def with_coverage_renamed(trace: Trace, renamed: Iterable[tuple[str, str]]) -> Trace:
    """The trace with the coverage and the source of each process under its new names.

    `renamed` has pairs (old, new).
    """
    coverage = trace.run.coverage
    if not coverage and not trace.run.sources:
        return trace
    pairs = list(renamed)
    run = replace(trace.run, coverage={new: coverage[old] for old, new in pairs if old in coverage})
    return replace(trace, run=run.with_sources_renamed(pairs))


def whole_run(execution: Execution) -> Execution:
    """The execution itself, or that of the run's sample if it is a part.

    Ask it what the run records at all.
    """
    return execution if execution.trace.outline is None else execution.derive(_of_sample)


def _of_sample(execution: Execution) -> Execution:
    return Execution(replace(execution.trace.whole, outline=None), execution.options)


class Gaps:
    """The facts about what a recording lacks. Get them with ``execution.derive(Gaps)``.

    Attributes
    ----------
    marked_complete: whether the file has its end marker, or the user said that it is complete.
    late_starts, early_ends: processes whose first or last events are declared missing, in the order
        of declaration.
    declared_starts, declared_ends: processes whose first or last events are declared recorded.
    declared_whole: processes of which both are declared recorded.
    declared_all: processes that are declared to leave out no sort of event, as ``--complete`` does.
    partial: processes that start late or end early.
    """

    def __init__(self, execution: Execution) -> None:
        self.execution = execution
        self.trace = execution.trace
        coverage = self.trace.run.coverage
        self.marked_complete = self.trace.complete
        self.late_starts = tuple(
            name for name, ends in coverage.items() if not ends.get("start", True)
        )
        self.early_ends = tuple(
            name for name, ends in coverage.items() if not ends.get("end", True)
        )
        self.declared_starts = frozenset(
            name for name, ends in coverage.items() if ends.get("start")
        )
        self.declared_ends = frozenset(name for name, ends in coverage.items() if ends.get("end"))
        self.declared_whole = self.declared_starts & self.declared_ends
        self.declared_all = frozenset(name for name, ends in coverage.items() if ends.get("all"))
        self.partial = self.trace.run.partial

    @property
    def declared_complete(self) -> bool:
        """Whether no process leaves out any event, as ``--complete`` declares."""
        return self.marked_complete and self.declared_all >= set(self.trace.processes) - {NEMESIS}

    def may_omit(self, recorders: int) -> bool:
        """Whether some process may leave out a sort of event that this many processes record."""
        if recorders and self.declared_complete:
            return self.too_few_nodes is not None
        return recorders < (self.trace.run.n or np.inf)

    # Skipped rows

    def skipped(self, matters: Callable[[str], bool]) -> Statement | None:
        """Describes the skipped rows, and the skipped values of fields that satisfy `matters`."""
        sentence = self.trace.set_aside.describe_relevant(matters)
        return (
            Statement(Why.INPUT_SKIPPED, sentence, **facts_of(sentence))
            if sentence
            else self._not_understood(matters)
        )

    def _not_understood(self, matters: Callable[[str], bool]) -> Statement | None:
        shapes = [
            shape
            for shape in list_lost(self.trace.accounts)
            if any(field == ANY_FIELD or matters(field) for field in shape.fields)
        ]
        if not shapes:
            return None
        total = sum(shape.count for shape in shapes)
        lines = f"{count(total, 'line')} {'was' if total == 1 else 'were'}"
        sentence = f"{lines} not understood (first: {shapes[0].place})"
        return Statement(Why.INPUT_SKIPPED, sentence, counts=(total, shapes[0].place))

    def field_skipped(self, name: str) -> bool:
        """Whether a value of this field is known to have been skipped."""
        return any(entry.field == name for entry in self.trace.set_aside.first)

    # Gaps in seq

    @cached_property
    def rows_after_gap(self) -> Int64:
        """The rows whose `seq` jumps, in ascending order.

        The events just before them are not recorded.
        """
        return self.execution.program_order.gaps(self.trace)

    @cached_property
    def in_transport(self) -> Statement | None:
        """Describes the lines that the logging system says it has dropped.

        They could belong to any process, so they count as a gap in all of them.
        """
        sentence = self.trace.set_aside.describe_losses()
        key = Key.FILTERED if FILTERED in self.trace.set_aside.counts else Key.LOST_LINES
        return _missing(sentence, key=key) if sentence else None

    def in_seq(self, processes: NDArray[np.integer[Any]] | None = None) -> Statement | None:
        """Describes the gaps in `seq` of the processes with these codes, or of all processes."""
        rows = self.rows_after_gap
        if processes is not None:
            rows = rows[isin(self.trace.process[rows], processes)]
        if not len(rows):
            return self._in_other_parts(processes) or self.in_transport
        more = f" and in {len(rows) - 1:,} more places" if len(rows) > 1 else ""
        return _gap(f"events before {self.trace.event(int(rows[0]))}{more} are not recorded")

    def _in_other_parts(self, processes: NDArray[np.integer[Any]] | None) -> Statement | None:
        trace = self.trace
        names = list(trace.outline.missing if trace.outline else ())
        if names and processes is not None:
            names = [name for name in names if trace.process_code(name) in processes]
        if not names:
            return None
        return _gap(f"some events of {names[0]} are not recorded")

    @cached_property
    def missing_row_count(self) -> int | None:
        """How many events were skipped or left out of `seq`.

        None if fields were skipped, which no count describes.
        """
        trace = self.trace
        program = self.execution.program_order
        if any(entry.field is not None for entry in trace.set_aside.first):
            return None
        left_out = 0 if program.counted else int(np.maximum(program.steps(trace) - 1, 0).sum())
        left_out = max(left_out, sum(trace.outline.missing.values())) if trace.outline else left_out
        return trace.set_aside.count - trace.set_aside.count_of(SkipKind.IGNORED) + left_out

    # The end of the file

    @property
    def unmarked_file(self) -> Statement | None:
        """Says so if the file has no end marker."""
        return None if self.marked_complete else _missing("the file is not marked complete")

    @cached_property
    def cut_file(self) -> Statement | None:
        """Why a process's last events may be missing although other processes have later ones.

        Any file without an end marker may be truncated. That is harmless if it was written as
        things happened, because no recorded event depends on a lost one. It is not harmless for
        concatenated logs, which show in two ways: a receive comes before its send, or the rows of
        each process are contiguous although they did not take turns.
        """
        if self.marked_complete:
            return None
        messages = self.execution.messages
        outline = self.trace.outline
        sections = self.execution.derive(sections_of)
        received_early = sections.any(
            messages.receives[messages.send_of[messages.receives] > messages.receives]
        )
        if received_early or (
            outline.concatenated
            if outline
            else self._is_contiguous and not self._in_order_of_events
        ):
            return _missing("the file is not marked complete, and its lines are not in event order")
        return None

    @property
    def _is_contiguous(self) -> bool:
        """Whether there are several processes, and the rows of each follow each other."""
        process = self.trace.process
        sections = self.execution.derive(sections_of)
        stretches = sections.count(np.flatnonzero(np.diff(process, prepend=-1)))
        return bool(
            sections.agree((stretches == sections.count_distinct(process)) & (stretches > 1))
        )

    @property
    def _in_order_of_events(self) -> bool:
        """Whether the input is a single file that was written as things happened.

        It is if its `index` has no gap or, without an index, if its times never go back. Truncating
        such a file loses only events that follow all the recorded ones.
        """
        if has_several_logs(self.trace):
            return False
        sections = self.execution.derive(sections_of)
        for name, column in rank_clocks(self.trace):
            if not sections.any(~column.filled):
                steps = np.diff(column.array)
                out_of_order = 1 + np.flatnonzero(~(steps == 1 if name == "index" else steps >= 0))
                return not sections.any(out_of_order[~isin(out_of_order, sections.bounds)])
        return False

    # Absent processes

    @cached_property
    def absent_processes(self) -> frozenset[str]:
        """Processes that the run names and that have no event.

        Those whose coverage says that they were idle are left out.
        """
        trace = self.trace.whole
        coverage = self.trace.run.coverage
        order = self.execution.program_order if trace is self.trace else ProgramOrder.of(trace)
        eventless = np.flatnonzero(np.diff(order.starts) == 0)
        only_in_coverage = set(coverage).difference(trace.processes)
        named = {trace.processes[code] for code in eventless} | only_in_coverage
        idle = set(coverage) - self.partial
        return frozenset(named - idle - {NEMESIS})

    @property
    def too_few_nodes(self) -> Statement | None:
        """Says so if fewer processes have events than the run declares."""
        declared = self.trace.run.n or 0
        recorded = len(unique(self.trace.whole.process))
        return _missing(f"not all {declared} nodes are recorded") if recorded < declared else None

    @property
    def lost_send(self) -> Statement | None:
        """Describes a receive without a send, if other sends of that name are recorded.

        This is the sign of a missing log.

        Requests from clients that record nothing do not count.
        """
        trace = self.trace
        names = trace.get("name")
        ids = trace.get("message")
        if names is None or ids is None:
            return None
        rows = np.flatnonzero(
            trace.is_kind(Kind.RECEIVE) & ids.filled & (self.execution.messages.send_of < 0)
        )
        rows = rows[isin(names.array[rows], names.array[trace.is_kind(Kind.SEND)])]
        if not len(rows):
            return None
        return _missing(
            f"the send of the message received at {trace.event(int(rows[0]))} is not recorded"
        )

    @cached_property
    def lost_line(self) -> Statement | None:
        """Describes a send that is missing from the middle of a log.

        Whatever lost that line may have lost others.

        The sender is not declared whole, but it does record sends of that name, and some earlier
        and later messages on the channel have their sends.
        """
        trace = self.trace
        messages = self.execution.messages
        if trace.outline and trace.outline.lost_send:
            return trace.outline.lost_send
        peer = trace.get("peer")
        if peer is None or not len(messages.orphans):
            return None
        sender = trace.process_codes(peer).astype(np.int64)
        matched = np.flatnonzero(messages.send_of >= 0)

        # Keep the receives without a send whose sender does record other sends of that name.
        names = trace.get("name")
        name = np.zeros(len(trace), np.int64) if names is None else names.array.astype(np.int64)
        sender_and_name = pair_codes(sender, name)
        whole_logs = [trace.process_code(process) for process in self.declared_whole]
        orphans = messages.orphans[~isin(sender[messages.orphans], whole_logs)]
        orphans = orphans[isin(sender_and_name[orphans], sender_and_name[matched])]

        # Find the first and the last matched receive on each channel.
        position = self.execution.program_order.index
        channel_code = pair_codes(sender, trace.process.astype(np.int64))
        channels, numbers = np.unique(channel_code[concat(orphans, matched)], return_inverse=True)
        orphan_channel, matched_channel = np.split(numbers, [len(orphans)])
        first_matched = min_by_group(matched_channel, position[matched], len(channels), len(trace))
        last_matched = max_by_group(matched_channel, position[matched], len(channels), -1)

        # A log that starts late or ends early would not explain a send that is missing in between.
        after_first = position[orphans] > first_matched[orphan_channel]
        before_last = position[orphans] < last_matched[orphan_channel]
        lost = orphans[after_first & before_last]
        if not len(lost):
            return None
        receive = trace.event(int(lost[0]))
        return _missing(f"lines are missing, such as the send of the message received at {receive}")

    @property
    def could_hide_a_line(self) -> bool:
        """Whether a line could be missing unnoticed.

        It could if the events are neither numbered nor declared whole.
        """
        return not self.trace.numbered and not self.declared_whole >= set(self.trace.processes) - {
            NEMESIS
        }


class DeclaredWhole:
    """The safe policy. Get it with ``execution.derive(DeclaredWhole)``.

    The absence of an event is evidence only at a process that is declared recorded from start to
    end, that has no gap in between, and that records other events of the same sort. If it is
    declared to leave out nothing, any process may record those.
    """

    def __init__(self, execution: Execution) -> None:
        self.execution = execution
        self.trace = execution.trace
        self.gaps = execution.derive(Gaps)
        self._reasons: dict[tuple[int, Kind, int], Statement | None] = {}

    @cached_property
    def nothing_skipped(self) -> Bool:
        """Shape (processes,): which are declared whole, in a complete file with no skipped row."""
        intact = (
            self.gaps.marked_complete
            and not self.gaps.skipped(lambda field: False)
            and not self.gaps.in_transport
        )
        return are_among(self.trace.processes, self.gaps.declared_whole) & intact

    def why_incomplete(self, process: int) -> Statement | None:
        """Why any event of the process with this code may be missing; None if its log is whole."""
        return self._file_gap or self._log_gap(process)

    def may_be_missing(
        self, kind: Kind, process: Int64, name: Int64
    ) -> tuple[Bool, Statement | None]:
        """Which of some unrecorded events may have happened anyway, and the reason for the first.

        process: where each event would be, or `ANY_PROCESS`.
        name: the code of each event's name, or -1 if it has none.
        """
        pairs, pair_of = np.unique(np.stack([process, name]), axis=1, return_inverse=True)
        pair_of = pair_of.reshape(-1)
        reasons = [self.why_missing(kind, int(p), int(n)) for p, n in pairs.T]
        possible = np.array([reason is not None for reason in reasons], np.bool_)[pair_of]
        return possible, reasons[pair_of[possible.argmax()]] if len(possible) else None

    def why_missing(self, kind: Kind, process: int, name: int) -> Statement | None:
        """Why one unrecorded event may have happened anyway; None if it cannot have.

        See `may_be_missing`.
        """
        if process == ANY_PROCESS:
            codes = [
                code
                for code, process_name in enumerate(self.trace.processes)
                if process_name != NEMESIS
            ]
            return next(filter(None, (self.why_missing(kind, code, name) for code in codes)), None)
        key = process, kind, name
        if key not in self._reasons:
            self._reasons[key] = self.why_incomplete(process) or self._unrecorded_sort(
                process, kind, name
            )
        return self._reasons[key]

    @cached_property
    def _file_gap(self) -> Statement | None:
        """Why the input as a whole may lack events of any process, or None."""
        skipped = self.gaps.skipped(lambda field: field in MATCHING_FIELDS)
        return skipped or self.gaps.in_transport or self.gaps.unmarked_file

    def _log_gap(self, process: int) -> Statement | None:
        """Why one process's log may lack events even if the file is complete, or None."""
        run = whole_run(self.execution)
        outline = self.trace.outline
        rows = (
            run.program_order.of_process(process) if 0 <= process < len(run.trace.processes) else ()
        )
        if not len(rows):
            return _missing("the other process has no recorded events")

        name = self.trace.processes[process]
        if name not in self.gaps.declared_whole:
            plain = f"the start or end of {name} may not be recorded"
            hint = "if the log is complete, declare that with `coverage` in tracekit.run"
            return _missing(f"{plain} ({hint})", plain=plain, key=Key.NOT_DECLARED_COMPLETE)
        jumps = self.gaps.rows_after_gap[self.trace.process[self.gaps.rows_after_gap] == process]
        if len(jumps):
            return _gap(f"events before {self.trace.event(int(jumps[0]))} are not recorded")
        if outline and name in outline.missing:
            return _gap(f"some events of {name} are not recorded")

        # A process's own component of its vector clock counts its events, logged or not.
        recorded = outline.events.get(name, np.inf) if outline else np.arange(len(rows)) + 1
        if (self._own_clock[rows] > recorded).any():
            return _missing(f"the vector clock of {name} counts events that are not recorded")
        return None

    @cached_property
    def _own_clock(self) -> Int64:
        return own_components(self.trace.whole)

    def _unrecorded_sort(self, process: int, kind: Kind, name: int) -> Statement | None:
        """Why a process may not log events of this kind and name at all; None if it does."""
        trace = self.trace
        names = self.trace.get("name")
        who = self.trace.processes[process]
        if who in self.gaps.declared_all:
            return self._unrecorded_anywhere(kind, name)
        if names is None or name < 0:
            return _missing(f"{who} may leave out some kinds of messages (they have no `name`)")
        if ((trace.process == process) & (trace.kind == kind) & (names.array == name)).any():
            return None
        whole = trace.whole
        if whole is not trace:
            such_events = whole.named(names.text(name)) & whole.is_kind(kind)
            if such_events[whole.process == process].any():
                return None
        return _missing(f"{who} records no {kind.label} of {names.text(name)}")

    def _unrecorded_anywhere(self, kind: Kind, name: int) -> Statement | None:
        """Says so if no process records this sort of event, whatever the run declares."""
        names = self.trace.get("name")
        text = "" if names is None or name < 0 else names.text(name)
        for trace in (self.trace, self.trace.whole):
            such_events = trace.is_kind(kind)
            if text:
                such_events = such_events & trace.named(text)
            if such_events.any():
                return None
        return _missing(f"no process records a {kind.label} of {text or 'any message'}")


# The assumed-whole policy for the run as a whole, for checks that cannot tell which process
# matters.


def visible_gap(execution: Execution, unreadable: Statement | None) -> Statement | None:
    """Any sign that events are missing, or None.

    unreadable: what the caller could not read. It is reported unless whole processes or their order
        are missing.
    """
    gaps = execution.derive(Gaps)
    unordered = execution.happens_before.unordered
    if gaps.partial:
        return _missing(f"the start or end of {min(gaps.partial)} is not recorded")
    if too_few := gaps.too_few_nodes:
        return too_few
    if len(unordered):
        event = execution.trace.event(int(unordered[0]))
        return Statement(Why.ORDER_UNKNOWN, f"it is not known what happens before {event}")
    return unreadable or gaps.in_seq() or gaps.cut_file or gaps.lost_send


def gap_or_open_end(execution: Execution) -> Statement | None:
    """Why some event may be missing, even after the last recorded one.

    The result is None if the file is complete and has no gap.
    """
    gaps = execution.derive(Gaps)
    if gaps.in_transport:
        return gaps.in_transport
    if skipped := execution.trace.set_aside.count:
        return Statement(
            Why.INPUT_SKIPPED,
            f"{skipped:,} {'row or field was' if skipped == 1 else 'rows or fields were'} skipped",
        )
    if gaps.marked_complete and gaps.partial:
        return _missing(
            f"the start or end of {', '.join(sorted(gaps.partial)[:3])} is not recorded"
        )
    return gaps.unmarked_file or gaps.in_seq()


def earlier_receipts(execution: Execution) -> Statement | None:
    """Why a message may have been received before its first recorded receipt.

    None if every receipt appears to be recorded, or if the channels are declared to deliver each
    message once.
    """
    gaps = execution.derive(Gaps)
    nameless = whole_run(execution).messages.nameless[1]
    if execution.trace.run.channels.get("reliable"):
        return None
    if skipped := gaps.skipped(lambda field: field in ("message", "seq")):
        return skipped
    if len(nameless):
        return Statement(
            Why.FIELD_MISSING, f"{count(len(nameless), 'receive')} without a message id"
        )
    if gaps.late_starts:
        return _missing(f"the start of {', '.join(sorted(gaps.late_starts)[:3])} is not recorded")
    return gaps.in_seq()


def are_among(names: Sequence[str], chosen: Collection[str]) -> Bool:
    """Which of some names are chosen."""
    members = set(chosen)
    return np.array([name in members for name in names], np.bool_)


def pair_codes(first: Int64, second: Int64) -> Int64:
    """One code for each pair of 32-bit codes."""
    return (first.astype(np.int64) << 32) + second
