"""Decides which events of a log came first in real time, if its lines and times may disagree.

A read is stale only if it began after a newer write ended, so verdicts depend on this order::

    line 1   10:00:01   ann writes 1
    line 2   10:00:05   ann writes 2
    line 3   10:00:03   bob reads 1

By the lines, the read is stale. By the times, it is correct. Here the times win: each process's own
times rise, so the lines were probably just collected out of order. If ann's own times had gone
back, a clock might have been reset, and either order could be the true one. The rules are:

1. A sequence number (`seq`), or else line order, orders one process's events, even if its clock is
   set back.
2. A log whose times nearly always fall lists the newest event first, and is read backwards.
3. Between processes, the order in which a single recorder saw the events wins, because it needs no
   synchronized clocks. It is either declared, or shown by an event counter (`index`) without
   repeats. Next comes the finest time, and last the order of lines.
4. Line order holds within a log, never between logs that were pasted together. Without times,
   a block of lines from each process counts as such a log.
5. If two orders remain possible, one becomes a `Guess` and the other its `Alternative`.

These are heuristics, and the last rule is their safeguard. The analysis also tries the alternative,
and a verdict that depends on the choice is UNKNOWN until ``--order`` declares one.

Start with `settle_order`. It applies the rules to the `Evidence` that a format's reader has
gathered, and leaves the result in the log's columns. Checks and pictures then just use the best of
the `CLOCKS`. `tracekit.order.physical_clocks.shared_clock` says how far `time_ns` can be trusted.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from enum import Enum, auto
from functools import partial
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int64, inverse_permutation, isin, order_by, unique
from tracekit.base.statements import Assumed, Statement, worded
from tracekit.order.precedence.evidence import (
    Codes,
    Evidence,
    Trust,
    find_buffers,
    find_seams,
    measure_precision,
)
from tracekit.order.precedence.reordering import (
    BY_LINES,
    BY_TIMES,
    by_lines,
    by_times,
    guess_backwards,
    guess_forwards,
    guess_order,
    has_fact,
    in_no_order,
    number_lines,
    offer_sorted,
    reverse,
    settle_guesses,
    sort_by_time,
    with_statement,
    without_index,
)
from tracekit.order.program import ProgramOrder
from tracekit.trace.columns import Column
from tracekit.trace.join import NO_ORDER_ACROSS_LOGS, has_line_order, without_line_order
from tracekit.trace.provenance.accounts import original_accounts
from tracekit.trace.provenance.guesses import (
    IS_WRONG,
    READ_WHOLE,
    SETTLED,
    VIOLATION,
    Alternative,
    Guess,
    guesses_among,
    in_every_reading,
)
from tracekit.trace.run import DECLARED, UNORDERED
from tracekit.trace.schema import Kind
from tracekit.trace.trace import WEIGHT, Trace, is_converted

PHYSICAL_CLOCKS = ("true_time_ns", "time_ns")
CLOCKS = ("index", *PHYSICAL_CLOCKS)
"""The columns that order the events of different processes, best first."""

HOW_TO_READ = "mark the time as {time}, {time_s} or {time_ms}, or give it a `unit` in a mapping"
LINES_IN_ORDER = "the lines are in real-time order"
MANY_TIES = 10
"""This many ties that all list the processes in order of name suggest a sorted file."""
COLLECTION_NS = 10**6
"""Collecting a line takes up to this long, so a wrapper's time is no more precise."""
MINUTE_NS = 60 * 10**9
ZONE_NS = 15 * MINUTE_NS
"""Time zones differ by multiples of this."""

Gather = Callable[[Trace], Evidence | None]
"""Finds the best times of a log, if it has any."""


# Which column counts


def rank_clocks(trace: Trace, among: Sequence[str] = CLOCKS) -> Iterator[tuple[str, Column]]:
    """Yields the clocks that a trace has, best first."""
    for name in among:
        column = trace.get(name)
        if column is not None and column.texts is None:
            yield name, column


def ordering_clock(trace: Trace, rows: NDArray[Any] | None = None) -> str:
    """Returns the name of the best clock that all these rows have, or "" if there is none.

    If no rows are given, it is enough that some row of the trace has the clock.
    """
    return _best_clock(trace, rows, CLOCKS)


def physical_clock(trace: Trace, rows: NDArray[Any] | None = None) -> str:
    """Like `ordering_clock`, among the clocks that can measure a duration."""
    return _best_clock(trace, rows, PHYSICAL_CLOCKS)


def axis_clock(trace: Trace, rows: NDArray[Any] | None = None) -> str:
    """Like `ordering_clock`, for an axis, which shows durations if it can."""
    return physical_clock(trace, rows) or ordering_clock(trace, rows)


def _best_clock(trace: Trace, rows: NDArray[Any] | None, among: Sequence[str]) -> str:
    for name, column in rank_clocks(trace, among):
        if column.mask is None or (column.mask.any() if rows is None else column.mask[rows].all()):
            return name
    return ""


def readings_in_order(trace: Trace, clock: Column) -> Int64:
    """Returns a clock's readings, or -1, rearranged where a better clock orders them otherwise."""
    rows = np.flatnonzero(clock.filled)
    best = trace.get(ordering_clock(trace, rows)) or clock
    readings = np.where(clock.filled, clock.array, -1)
    if best is not clock and not Evidence(trace=trace, times=best).has_repeats:
        readings[rows[order_by(best.array[rows])]] = np.sort(readings[rows])
    return readings


def has_file_order(trace: Trace) -> bool:
    """Whether the order of the rows may stand in for real time, if the calls have no clock."""
    run = trace.whole
    if has_fact(run, UNORDERED):
        return False
    source = run.get("source")
    if source is None or (source.texts is not None and len(source.texts) < 2):
        return True
    return len(unique(source.array[_are_calls(run)])) < 2


def needs_real_time(trace: Trace) -> bool:
    """Whether a log has calls or locks, whose verdicts depend on which came first."""
    return bool(_are_calls(trace).any()) or "lock.grant" in trace.names


def _are_calls(trace: Trace) -> NDArray[np.bool_]:
    return trace.is_kind(Kind.INVOKE, Kind.OK, Kind.FAIL, Kind.INFO)


# Which end of a log is its start


class Direction(Enum):
    """How a source is to be read."""

    FORWARD = auto()
    EITHER = auto()
    BACKWARD = auto()


def choose_direction(falls: int, rises: int) -> Direction:
    """Chooses how to read a log, from how often its time falls and rises between lines.

    A single fall may be a clock that was set back, and a few rises are threads that swapped lines.
    """
    if falls > max(1, 10 * rises):
        return Direction.BACKWARD
    return Direction.EITHER if falls > 2 * rises else Direction.FORWARD


def direction_of_steps(steps: Int64) -> Direction:
    """Does what `choose_direction` does, given the differences between consecutive times."""
    return choose_direction(int((steps < 0).sum()), int((steps > 0).sum()))


def _direction_of(evidence: Evidence) -> Direction:
    """Returns the direction in which a log's times suggest reading it.

    It is forward unless the time falls within a process. Any other fall may be the start of another
    log.
    """
    if evidence.trace.numbered or evidence.first_fall is None or not evidence.is_set_back:
        return Direction.FORWARD
    steps = np.diff(evidence.readings)
    if choose_direction(int((steps < 0).sum()), int((steps > 0).sum())) is Direction.BACKWARD:
        return Direction.BACKWARD

    falls, rises = evidence.own_steps
    direction = choose_direction(int(falls.sum()), int(rises.sum()))
    has_reversed_process = ((falls > 1) & (rises == 0)).any()
    if direction is Direction.FORWARD and has_reversed_process:
        return Direction.EITHER
    return direction


def settle_order(trace: Trace, gather: Gather) -> Trace:
    """Returns a log with its oldest event first, and with the columns that order it. O(n log n)."""
    index = _recorded_index(trace)
    if index and _direction_of(index) is Direction.BACKWARD:
        return with_statement(_follow_times(reverse(trace), gather), _guess_backwards(index))
    return _follow_times(trace, gather)


def _follow_times(trace: Trace, gather: Gather) -> Trace:
    """Reverses a log if its times clearly run backward, and notes a doubt if they only may."""
    evidence = gather(trace)
    direction = _direction_of(evidence) if evidence else Direction.FORWARD
    if evidence is None or direction is Direction.FORWARD:
        return _order_processes(trace, evidence)

    index = _recorded_index(trace)
    is_undisputed = (
        evidence.are_event_times and evidence.are_ns and (not index or index.has_repeats)
    )
    if direction is Direction.BACKWARD and is_undisputed:
        turned = reverse(trace)
        return with_statement(_order_processes(turned, gather(turned)), _guess_backwards(evidence))
    guess = guess_forwards(_cite_fall(evidence), partial(sort_by_time, evidence))
    return with_statement(trace, guess)


def _guess_backwards(evidence: Evidence) -> Guess:
    """Returns the guess that a log lists its newest event first.

    If the time does not fall at some line, sorting by time may give another order than reversing
    does, so that is the alternative.
    """
    trace = evidence.trace
    does_not_fall = (np.diff(evidence.times.array) >= 0) & (np.diff(number_lines(trace)) > 0)
    as_sorted = partial(sort_by_time, evidence, reverses_ties=False)
    others = [
        offer_sorted(evidence.cite(row + 1), as_sorted)
        for row in np.flatnonzero(does_not_fall)[:1].tolist()
    ]
    return guess_backwards(f"{evidence.name} falls", partial(replace, trace), *others)


def _recorded_index(trace: Trace) -> Evidence | None:
    """Returns the log's own `index`, or None if it has none or it was made from line order."""
    index = None if has_line_order(trace) else trace.get("index")
    return (
        None if index is None else Evidence(trace=trace, times=index, name="`index`", are_ns=False)
    )


def _cite_fall(evidence: Evidence) -> str:
    row = evidence.pasted_at or evidence.first_fall or 0
    if evidence.trust is Trust.NOT_UNDERSTOOD:
        return f"{evidence.name} is not understood, and seems to go back at {evidence.cite(row)}"
    return f"{evidence.name} goes back at {evidence.cite(row)}"


# What orders different processes


class Winner(Enum):
    """What orders a source that has both lines and times."""

    LINES = auto()
    EITHER = auto()
    TIMES = auto()


def choose_winner(evidence: Evidence) -> Winner:
    """Decides whether the lines or the times of a log order its processes."""
    if evidence.first_fall is None:
        # Lines that agree with their times are the finer order, since they also break ties.
        return Winner.LINES
    is_set_back = evidence.is_set_back and _direction_of(evidence) is not Direction.BACKWARD
    if is_set_back or not evidence.are_event_times:
        return Winner.EITHER
    if not evidence.are_ns and evidence.pasted_at is None:  # It may be a logical time.
        return Winner.EITHER
    return Winner.TIMES


def _order_processes(trace: Trace, evidence: Evidence | None) -> Trace:
    """Decides what orders the events of different processes, by rules 3 to 5."""
    if has_fact(trace, DECLARED):
        return trace
    index = _recorded_index(trace)
    if index and index.has_repeats:
        return _replace_index(index, evidence) if needs_real_time(trace) else trace
    if evidence is None:
        return _doubt_blocks(trace) if has_line_order(trace) else _doubt_shuffled(trace)
    if index or evidence.trust is Trust.RECORDED:
        # An index that only numbers the rows may have been added after logs were pasted together.
        counts_rows = index.only_rises if index else "index" in trace
        return _doubt_lines(evidence) if counts_rows and evidence.pasted_at else trace
    if needs_real_time(trace) or ("index" in trace and evidence.pasted_at):
        return _weigh_lines(evidence)
    return trace


def _doubt_blocks(trace: Trace) -> Trace:
    """Marks a log without times as unordered if each process's lines arrived as a block.

    ``python workers.py > out.log`` writes such a log, because each process buffers its output.
    """
    if not needs_real_time(trace) and "lock.acquire" not in trace.names:
        return trace
    if not any(account.is_mapped or account.is_described for account in trace.accounts):
        return trace  # One recorder writes a known format, such as a Jepsen history.
    rows = np.flatnonzero(np.diff(number_lines(trace), prepend=-1))
    starts = rows[find_buffers(trace.process[rows])]
    if len(starts) < 2:
        return trace
    place = trace.place(int(starts[1]))
    return _keep_apart(trace, f"the output looks buffered, with a second block at {place}")


def _doubt_shuffled(trace: Trace) -> Trace:
    """Marks a log without times as unordered if its rows are shuffled.

    Rows that are not even in the order of `seq` say nothing about different processes.
    """
    if "index" in trace or not trace.numbered or len(unique(trace.process[_are_calls(trace)])) < 2:
        return trace
    program = ProgramOrder.of(trace)
    if program.in_file_order or len(program.repeated(trace)):
        return trace
    return in_no_order(trace, "the rows are not in the order of `seq`")


def _replace_index(index: Evidence, evidence: Evidence | None) -> Trace:
    """Orders a log whose `index` has repeats, and so cannot come from a single recorder.

    The index may still rank the events, as coarse times do. It is kept unless the times say more or
    contradict it, or the count starts again.
    """
    trace = index.trace
    if evidence and index.refines(evidence) and not _starts_again(index):
        return trace
    if evidence and evidence.are_event_times:
        guess = guess_order(f"{evidence.name} orders the events", BY_TIMES, why="`index` repeats")
        return with_statement(by_times(evidence), guess)

    if _starts_again(index):
        where = f"at {trace.place(index.pasted_at)}" if index.pasted_at else "for each process"
        return _keep_apart(trace, f"`index` starts again {where}", evidence)
    return trace


def _starts_again(index: Evidence) -> bool:
    """Whether each process, or each of some pasted logs, has counted its own events."""
    counts = index.times.array
    if index.pasted_at and counts[index.pasted_at] == index.readings[0]:
        return True
    return not np.ptp(counts - index.trace.seq)


def _weigh_lines(evidence: Evidence) -> Trace:
    """Chooses between line order and times that are in the log but are not yet its clock."""
    winner = choose_winner(evidence)
    if winner is Winner.EITHER:
        return _doubt_lines(evidence)
    if winner is Winner.TIMES:
        chosen = f"{evidence.name} orders the events, not the lines"
        why = f"it goes back at {evidence.trace.place(evidence.first_fall or 0)}"
        guess = guess_order(chosen, BY_TIMES, why=why)
        return with_statement(by_times(evidence), guess)
    if evidence.trust is Trust.NAMED and evidence.are_ns:  # They will place this log among others.
        sentence = f"{evidence.name} is the time of each event (assumed)"
        note = Statement(Assumed.READER, sentence, period_ns=evidence.period)
        timed = with_statement(by_times(evidence), note)
        # Without times, the rows of a table order its calls but not its locks.
        return break_ties(timed) if _are_calls(timed).any() or "index" in evidence.trace else timed
    if evidence.trust is Trust.NOT_UNDERSTOOD:
        first = evidence.cite(int(evidence.times.filled.argmax()))
        why = f"it is not understood at {first}; {HOW_TO_READ}"
        guess = Guess(Assumed.READER, f"{evidence.name} is not used", why, HOW_TO_READ)
        return with_statement(evidence.trace, guess)
    return evidence.trace


def _doubt_lines(evidence: Evidence) -> Trace:
    """Keeps line order as a guess, with the alternative that the falling times suggest."""
    trace = evidence.trace
    if evidence.trust is Trust.NOT_UNDERSTOOD:
        reading = "they are not"
        advice = HOW_TO_READ
        reread = partial(in_no_order, trace, "the times are not understood")
    else:
        reading = "the times order them"
        advice = BY_TIMES
        reread = partial(by_times, evidence)
    other = Alternative(reading, _cite_fall(evidence), advice, reread)
    return with_statement(trace, guess_order(LINES_IN_ORDER, BY_LINES, other))


def break_ties(trace: Trace) -> Trace:
    """Orders events with equal times by their lines, if the lines are in the order of their times.

    That would be wrong for a file that was merged by sorting. There, equal times always have the
    processes in one order, so many such ties make the choice a guess.
    """
    time = trace.get("time_ns")
    line = trace.get("line")
    # Lines that were sorted by the times of several clocks are no better than those times.
    if time is None or "index" in trace or len(set(trace.run.sources.values())) > 1:
        return trace
    steps = np.diff(time.array[time.filled])
    if (steps < 0).any() or (line is not None and (np.diff(line.array) < 0).any()):
        return trace

    name_rank = inverse_permutation(np.argsort(trace.processes))[trace.process[time.filled]]
    rank_steps_in_ties = np.diff(name_rank)[(steps == 0) & (np.diff(name_rank) != 0)]
    if time.filled.all() and not len(rank_steps_in_ties):
        return trace
    ordered = by_lines(trace, "some have equal times")
    if len(rank_steps_in_ties) < MANY_TIES or (rank_steps_in_ties < 0).any():
        return ordered
    merged = Alternative(
        "it was merged by sorting",
        "equal times always have the processes in the same order",
        "give the original files",
        partial(replace, trace),
        reverses=(VIOLATION,),
    )
    guess = Guess(Assumed.READER, "one program wrote the file", "assumed", BY_LINES, [merged])
    return with_statement(ordered, guess)


# What a wrapper adds: a collector such as Docker puts a source and a time before each line


def order_sources(trace: Trace, source: Codes, all_sources: Codes) -> Trace:
    """Discards line order between containers or hosts that were printed one after another.

    source: the container or host of each event.
    all_sources: the same for each line in the file.
    """
    if has_fact(trace, DECLARED) or _recorded_index(trace) or len(unique(source)) < 2:
        return trace
    if not find_seams(all_sources[isin(all_sources, source)]).any():
        return trace
    are_calls_together = len(unique(source[_are_calls(trace)])) == 1
    if physical_clock(trace) or are_calls_together or not needs_real_time(trace):
        return without_line_order(trace)
    place = trace.place(int(np.argmax(source != source[0])))
    return _keep_apart(trace, f"another log starts at {place}")


def _keep_apart(trace: Trace, why: str, times: Evidence | None = None) -> Trace:
    """Leaves logs that seem pasted together unordered, and offers the orders that may hold."""
    evidence = f"the only sign of that is that {why}"
    as_written = partial(by_lines, trace)
    in_order = worded("they do", "the lines are in order")
    others = [Alternative(in_order, evidence, BY_LINES, as_written, reverses=())]
    if times and times.trust is Trust.LIKELY:
        timed = partial(by_times, times)
        sign = f"{times.name} may show it"
        are_right = worded("it does", "those times are right")
        others.append(Alternative(are_right, sign, BY_TIMES, timed, reverses=()))
    return in_no_order(trace, why, *others)


def is_too_coarse(own: Int64) -> bool:
    """Whether a wrapper's times could be finer than those of a program."""
    return measure_precision(own) > COLLECTION_NS


def nearest_zones(offsets: Int64) -> Int64:
    """Rounds the differences between clocks to what their zones and dates can explain."""
    return (offsets + ZONE_NS // 2) // ZONE_NS * ZONE_NS


def use_finer_times(collected: Evidence) -> Trace:
    """Replaces a program's times with those at which its lines were collected, if these are finer.

    They are moved to the program's day and zone, so that they can be compared with other logs.
    """
    trace = collected.trace
    time = trace.get("time_ns")
    assert time is not None, "the program has times"
    own = time.array[time.filled].astype(np.int64)
    precision = measure_precision(own)
    if measure_precision(collected.times.array) >= precision:
        return trace
    delays = collected.times.array[time.filled] - own
    shift = nearest_zones(delays[:1])
    delays -= shift
    if abs(delays[0]) > MINUTE_NS:  # The program counts from its start, or replays old events.
        return trace

    slack = precision // 10
    late_rows = np.flatnonzero(time.filled)[(delays < -slack) | (delays > precision + slack)]
    others = [
        Alternative(
            "the program's own times are right",
            f"the two differ at {collected.cite(row)}",
            "print the logs without --timestamps",
            partial(replace, trace),
        )
        for row in late_rows[:1].tolist()
    ]
    chosen = "the time of each event is when its line was collected"
    guess = Guess(Assumed.READER, chosen, "finer than the program's time", BY_TIMES, others)
    finer = trace if has_fact(trace, DECLARED) else without_line_order(trace)
    columns = {**finer.columns, "time_ns": Column(collected.times.array - shift)}
    return with_statement(replace(finer, columns=columns), guess)


# Logs that are read in pieces, and what the user declares


def doubt_order(trace: Trace, gather: Gather) -> list[Guess]:
    """Returns a doubt if `settle_order` would reorder or question these rows of a large log.

    A log that is read in pieces cannot be reordered, so the advice is to read it whole.
    """
    guesses = guesses_among(settle_order(trace, gather).inferred)
    for guess in guesses:
        if guess.facts.get(SETTLED) and guess not in trace.inferred:
            is_doubt = guess.declare == BY_LINES
            return [_doubt_pieces(guess.alternatives[0].evidence if is_doubt else guess, BY_LINES)]
    return []


def _doubt_pieces(evidence: str, declare: str) -> Guess:
    other = Alternative(IS_WRONG, str(evidence), READ_WHOLE)
    return guess_order("a log that is read in pieces is in order", declare, other)


def declare_order(trace: Trace, order: str) -> Trace:
    """Orders a log as the user says: by its ``lines`` or by its ``times``."""
    option = f"--order {order}"
    return in_every_reading(partial(_declare, option=option), settle_guesses(trace, option))


def _declare(trace: Trace, option: str) -> Trace:
    has_times = physical_clock(trace) or _recorded_index(trace)
    if option == BY_TIMES and not has_times and needs_real_time(trace):
        reread = partial(in_no_order, trace, "no time was read")
        other = Alternative("they are not", f"{option} finds no time", HOW_TO_READ, reread)
        return with_statement(trace, guess_order(LINES_IN_ORDER, BY_LINES, other))
    if WEIGHT in trace:  # A sample's columns must stay those of its chunks.
        doubt = _doubt_pieces(f"{option} needs the whole log", READ_WHOLE)
        return trace if _is_in_effect(trace, option) else with_statement(trace, doubt)
    if option == BY_LINES and _is_pasted_by_converting(trace):
        return with_statement(trace, NO_ORDER_ACROSS_LOGS)
    if option == BY_LINES:
        return by_lines(trace, "declared", is_declared=True)
    return trace if _is_in_effect(trace, option) else without_index(trace)


def _is_pasted_by_converting(trace: Trace) -> bool:
    """Whether the rows come from several logs. Their order is then the converter's, and no log's."""
    source = trace.get("source")
    if not is_converted(trace) or source is None or len(unique(source.array)) < 2:
        return False
    # The files of a rotated log are one log, with one account for all of its lines.
    first, *others = original_accounts(trace.accounts)
    return bool(others) or source.code(first.source) >= 0


def _is_in_effect(trace: Trace, option: str) -> bool:
    """Whether a trace already has the order that an ``--order`` option asks for."""
    index = trace.get("index")
    if option == BY_TIMES:
        clock = trace.get(physical_clock(trace))
        if index is None or clock is None:
            return True
        # An index may stay if it only breaks ties between equal times.
        return Evidence(trace=trace, times=index).refines(Evidence(trace=trace, times=clock))
    if index is None:
        return not physical_clock(trace)
    return Evidence(trace=trace, times=index).only_rises
