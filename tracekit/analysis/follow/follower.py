"""The loop that reads growing logs, has them judged, and tells what it finds."""

from __future__ import annotations

import gc
import hashlib
import time
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import islice
from typing import NamedTuple, Protocol

from tracekit.analysis.blame import in_causal_order
from tracekit.analysis.follow.checker import Checker
from tracekit.analysis.follow.checkpoint import CheckpointFile
from tracekit.analysis.follow.inputs import Arrival, Input
from tracekit.analysis.follow.logs import Log
from tracekit.analysis.follow.verdict import final_result, with_fewer_listed
from tracekit.analysis.parts.estimate import TEXT_FACTOR
from tracekit.analysis.parts.merging import identity
from tracekit.analysis.result import RunResult
from tracekit.base.immutable import immutable_value
from tracekit.base.threads import Task, sparing_one_processor
from tracekit.base.words import count, listed
from tracekit.errors import TracekitError
from tracekit.results import Verdict, Violation
from tracekit.trace.memory import release_freed

POLL_S = 0.1
REST = 1
"""After judging ahead, the follower rests this many times as long as that took."""
MAX_READ = 24 << 20
"""The most bytes that one round reads. The allocator would get fresh pages for every block of 32
MiB."""
MIN_OVERLAPPED = 1 << 20
"""After a round with this many bytes, the next is read in a thread."""
GRACE_S = 2.0
"""After a request to stop, logs that have more lines are read for this long."""
# Two saves are this many seconds apart, unless something was printed, and this many times as long
# as one takes.
SAVE_S = 1.0
SAVE_REST = 50
RELEASE_S = 3.0
"""A follower that keeps up gives freed memory back this often. It would otherwise stay as large as
its worst burst."""
MAX_PRINTED = 100_000
"""The ids of this many printed violations are remembered."""


@immutable_value
class Status:
    """How far following has come.

    Attributes
    ----------
    is_behind: whether some log has lines that have not been read.
    missing: the logs that do not exist yet.
    silent: by log, for how many seconds it has not grown.
    holding_back: by log, how many events of the other logs wait for it.
    """

    events: int
    violations: int
    is_behind: bool
    missing: tuple[str, ...]
    silent: Mapping[str, float]
    holding_back: Mapping[str, int]


class _Round(NamedTuple):
    """What was read of each log, and when that began."""

    arrivals: dict[str, Arrival]
    started: float


class Display(Protocol):
    """Where a follower tells what it finds."""

    def violation(self, violation: Violation, id: str) -> None:
        """Shows a violation. It must have reached its reader when this returns."""

    def note(self, text: str) -> None:
        """Shows a remark."""

    def status(self, status: Status) -> None:
        """Is called after every round."""


def id_of(violation: Violation) -> str:
    """Names a violation by its check and by the event that breaks the rule, so that every reading
    gives the same.
    """
    return hashlib.sha256(
        f"{violation.check}\n{identity(violation)[1]}".encode("utf-8", "replace")
    ).hexdigest()[:16]


def _describe_loss(log: Log) -> str:
    return f"{log.lost}, so lines may have been lost and no check can hold"


class Follower:
    """Follows the logs of one run.

    inputs: one for each of the checker's logs.
    """

    def __init__(
        self,
        inputs: Sequence[Input],
        checker: Checker,
        display: Display,
        checkpoint: CheckpointFile | None,
    ) -> None:
        self.checker = checker
        self.display = display
        self.checkpoint = checkpoint
        self.logs = checker.progress.logs
        self.inputs = {log.name: one for log, one in zip(self.logs, inputs, strict=True)}
        self._started = time.monotonic()
        self._stopped = float("inf")
        self._judge_due = self._release_due = self._may_save = self._save_due = 0.0
        self._is_saved = False
        self._told: set[str] = set()
        self._frozen_after: set[bool] = set()

    def stop(self) -> None:
        """Makes `follow` return once it has read what is there.

        A signal handler or another thread may call this.
        """
        self._stopped = min(self._stopped, time.monotonic())

    def follow(self) -> bool:
        """Returns True when all logs have ended, or False after `stop`.

        Raises TracekitError for an unreadable log.
        """
        self._save()
        reading: Task[_Round] | None = None
        try:
            while True:
                latest = reading.result() if reading else self._read()
                is_busy = (
                    sum(arrival.size for arrival in latest.arrivals.values()) >= MIN_OVERLAPPED
                )
                self._receive(latest.arrivals)
                is_behind = any(log.has_more for log in self.logs)
                if all(log.has_ended for log in self.logs):
                    return True
                if latest.started > self._stopped + (GRACE_S if is_behind else 0):
                    self._save()
                    return False
                reading = Task(self._read_meanwhile) if is_behind or is_busy else None
                self._work(is_behind)
                if reading is None:
                    time.sleep(max(0.0, latest.started + POLL_S - time.monotonic()))
        finally:
            gc.unfreeze()

    def _read_meanwhile(self) -> _Round:
        with sparing_one_processor():  # for the checks
            return self._read()

    def _read(self) -> _Round:
        started = time.monotonic()
        names = [name for name in self.inputs if name not in self.checker.ahead]
        if not any(log.has_more and log.name in names for log in self.logs):
            names = list(self.inputs)
        left = min(MAX_READ, self.checker.room // TEXT_FACTOR)
        arrivals = {}
        names.sort(key=[log.name for log in self.logs if log.has_more].__contains__)
        # What a short log leaves of its share goes to the others.
        for done, name in enumerate(names):
            arrivals[name] = self.inputs[name].read(max(1, left // (len(names) - done)))
            left -= arrivals[name].size
        return _Round(arrivals, started)

    def _receive(self, arrivals: dict[str, Arrival]) -> None:
        is_first = False
        for log in self.logs:
            arrival = arrivals.pop(log.name, None)
            if arrival is not None:
                is_first |= arrival.position is not None and (
                    log.position is None or not log.events
                )
                self.checker.receive(log, arrival)
                self._is_saved &= arrival.position is None
        if is_first:  # Without its first bytes, a file could not be found again after a rotation.
            self._save()

    def _work(self, is_behind: bool) -> None:
        started = time.monotonic()
        if self.checker.has_work and (is_behind or started >= self._judge_due):
            violations, made_window = self._advance()
            self._judge_due = (
                0.0 if made_window else time.monotonic() + REST * (time.monotonic() - started)
            )
            self._is_saved = False
            self._print(violations)
            self._collect_garbage(made_window)
        if not is_behind and started >= self._release_due:
            release_freed(even_if_kept=True)
            self._release_due = started + RELEASE_S
        self._tell_limits()
        if not self._is_saved and time.monotonic() >= self._save_due:
            self._save()
        if is_behind or not self.checker.has_work or started < self._judge_due:
            self.display.status(self._status(is_behind))

    def _advance(self) -> tuple[list[Violation], bool]:
        """A name that makes no sense so far may be that of a process whose first line is still to
        come.
        """
        try:
            return self.checker.advance()
        except TracekitError as error:
            if error.code != "TK213":
                raise
            self._tell_once(
                f"checking waits for more lines, because {error.summary} so far ({error.at})"
            )
            self.checker.postpone()
            return [], False

    def _collect_garbage(self, made_window: bool) -> None:
        """What is derived from a window refers back to it, and has too few objects for the
        collector to start.
        """
        gc.collect()
        # The first rounds import much, which need not be looked at again.
        if made_window not in self._frozen_after:
            self._frozen_after.add(made_window)
            gc.freeze()

    def _save(self) -> None:
        started = time.monotonic()
        if self.checkpoint:
            self.checkpoint.save(self.checker.progress)
        self._may_save = time.monotonic() + SAVE_REST * (time.monotonic() - started)
        self._save_due = max(self._may_save, time.monotonic() + SAVE_S)
        self._is_saved = True

    # Telling

    def _print(self, violations: Iterable[Violation]) -> None:
        printed = self.checker.progress.printed
        for violation in in_causal_order(violations):
            id = id_of(violation)
            if id not in printed:
                self.display.violation(violation, id)
                printed[id] = violation.check
                self._save_due = min(self._save_due, self._may_save)
                if self.checkpoint:
                    self.checkpoint.note_printed(id, violation.check)
        for id in list(islice(printed, max(0, len(printed) - MAX_PRINTED))):
            del printed[id]

    def _tell_once(self, text: str) -> None:
        if text not in self._told:
            self._told.add(text)
            self.display.note(text)

    def _tell_limits(self) -> None:
        for log in self.logs:
            if log.lost:
                self._tell_once(_describe_loss(log))
            if log.is_left_behind:
                self._tell_once(
                    f"too many events are waiting for {log.name}, so they are checked without it"
                )
        for group in self.checker.progress.groups:
            if group.stopped and (
                names := [name for name in group.names if name in self.checker.required]
            ):
                sums = group.findings[names[0]].sums
                steps = "".join(f". Try: {step}" for step in sums.tried[:1])
                what = (
                    listed(names)
                    if len(names) < 4
                    else f"{names[0]} and {count(len(names) - 1, 'other check')}"
                )
                self._tell_once(f"{what} will be UNKNOWN from here on: {sums.reasons[0]}{steps}")

    def _status(self, is_behind: bool) -> Status:
        going = {
            log.name: self.inputs[log.name]
            for log in self.logs
            if not log.has_ended and not log.has_more
        }
        return Status(
            sum(log.events for log in self.logs),
            len(self.checker.progress.printed),
            is_behind,
            tuple(name for name, one in going.items() if not one.source.exists),
            {
                name: one.silent_s
                for name, one in going.items()
                if one.silent_s and one.source.exists
            },
            self.checker.holding_back,
        )

    # The end

    def finish(self) -> RunResult:
        """Judges the rest, prints the violations that had to wait for the end, and returns the
        result.
        """
        status = self._status(False)
        notes = [f"{name} did not exist" for name in status.missing]
        notes += [
            f"{name} had been silent for {seconds:,.0f} s"
            for name, seconds in status.silent.items()
        ]
        is_cut_short = False
        for log, one in zip(self.logs, self.inputs.values(), strict=True):
            if log.has_more or (
                one.is_being_written and not log.has_ended and not self.checker.settings.complete
            ):
                is_cut_short = True
                if one.drop_unfinished_line() and not log.has_more:
                    notes.append(f"the last line of {log.name} was only half written")
            self.checker.receive(log, one.close(log.has_more))
        result = final_result(self.checker, is_cut_short)
        required = {check.check for check in result.required}
        own = {check.check for check in result.required if check.implied_by not in required}
        self._print(violation for violation in result.violations if violation.check in own)
        violated = {check.check for check in result.checks if check.verdict is Verdict.VIOLATED}
        for name in sorted(set(self.checker.progress.printed.values()) - violated):
            notes.append(
                f"the violation of {name} printed above is withdrawn, because later lines explain "
                "it or put it in doubt"
            )
        notes += [_describe_loss(log) for log in self.logs if log.lost]
        for note in (*result.notes, *notes):
            self._tell_once(note)
        seconds = time.monotonic() - self._started
        return replace(with_fewer_listed(result), notes=(*result.notes, *notes), seconds=seconds)
