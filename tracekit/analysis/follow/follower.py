"""The loop that reads growing logs, has them judged, and tells what it finds."""

import gc
import hashlib
import time
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import KW_ONLY, replace
from itertools import islice
from typing import NamedTuple, Protocol

from tracekit.analysis.blame.ranking import in_causal_order
from tracekit.analysis.follow.checker import Checker
from tracekit.analysis.follow.checkpoint import CheckpointFile
from tracekit.analysis.follow.inputs import Arrival, Input
from tracekit.analysis.follow.logs import FollowedLog
from tracekit.analysis.follow.stalls import Change, StallWatch
from tracekit.analysis.follow.state import Checkpoint, Event, Phase, Reading, Waiting
from tracekit.analysis.follow.verdict import final_result, with_fewer_listed
from tracekit.analysis.parts.estimate import TEXT_FACTOR
from tracekit.analysis.parts.merging import identity
from tracekit.analysis.result import RunResult
from tracekit.analysis.stall import Stall
from tracekit.base.immutable import immutable_value
from tracekit.base.memory import release_freed
from tracekit.base.threads import Task, sparing_one_processor
from tracekit.base.words import count, listed
from tracekit.errors import TracekitError
from tracekit.results import CheckResult, Verdict, Violation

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
    stall: the one that has begun and not ended.
    """

    _: KW_ONLY
    events: int
    violations: int
    is_behind: bool
    missing: tuple[str, ...]
    silent: Mapping[str, float]
    holding_back: Mapping[str, int]
    stall: Stall | None = None


class _Round(NamedTuple):
    """What was read of each log, and when that began."""

    arrivals: dict[str, Arrival]
    started: float


class Display(Protocol):
    """Where a follower tells what it finds."""

    def violation(self, violation: Violation, id: str) -> None:
        """Shows a violation. It must have reached its reader when this returns."""

    def stall(self, change: Change, stall: Stall, text: str) -> None:
        """Shows that a stall has begun or is over. `text` says so in a sentence or two."""

    def note(self, text: str) -> None:
        """Shows a remark."""

    def status(self, status: Status) -> None:
        """Is called after every round."""


def id_of(violation: Violation) -> str:
    """Names a violation by its check and its culprit, so that every reading gives the same id."""
    _, culprit = identity(violation)
    text = f"{violation.check}\n{culprit}"
    return hashlib.sha256(text.encode("utf-8", "replace")).hexdigest()[:16]


def _describe_loss(log: FollowedLog) -> str:
    return f"{log.state.lost}, so lines may have been lost and no check can hold"


def _describe_giving_up(names: Sequence[str], result: CheckResult) -> str:
    if len(names) < 4:
        checks = listed(names)
    else:
        checks = f"{names[0]} and {count(len(names) - 1, 'other check')}"
    advice = f". Try: {result.tried[0]}" if result.tried else ""
    return f"{checks} will be UNKNOWN from here on: {result.reasons[0]}{advice}"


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
        self.state = checker.state
        self.logs = checker.progress.logs
        self.inputs = {log.name: one for log, one in zip(self.logs, inputs, strict=True)}
        lines = {name: one.lines for name, one in self.inputs.items()}
        self.stalls = StallWatch(checker, display.stall, lines)
        self._told: set[str] = set()
        self._gc_frozen_after: set[bool] = set()

        # Times, by `time.monotonic`
        self._started = time.monotonic()
        self._stop_requested = float("inf")
        self._judge_due = 0.0
        self._release_due = 0.0
        self._may_save = 0.0
        self._save_due = 0.0

    def stop(self) -> None:
        """Makes `follow` return once it has read what is there.

        A signal handler or another thread may call this, so it leaves the state to `follow`.
        """
        self._stop_requested = min(self._stop_requested, time.monotonic())

    def follow(self) -> bool:
        """Returns True when all logs have ended, or False after `stop`.

        Raises TracekitError for an unreadable log.
        """
        self._save()
        next_round: Task[_Round] | None = None
        try:
            while Phase.FOLLOWING in self.state:
                latest = next_round.result() if next_round else self._read()
                next_round = self._handle_round(latest)
        finally:
            gc.unfreeze()
        return Phase.ENDED in self.state

    def _handle_round(self, latest: _Round) -> Task[_Round] | None:
        """Judges what was read. Returns the next round, if that is already being read."""
        bytes_read = sum(arrival.size for arrival in latest.arrivals.values())
        self._receive(latest.arrivals)
        is_behind = any(log.state.is_behind for log in self.logs)

        if all(log.state.has_ended for log in self.logs):
            self.state.handle(Event.ALL_LOGS_ENDED)
            return None

        grace_s = GRACE_S if is_behind else 0
        if latest.started > self._stop_requested + grace_s:
            self._save()
            self.state.handle(Event.STOPPED)
            return None

        is_busy = is_behind or bytes_read >= MIN_OVERLAPPED
        next_round = Task(self._read_meanwhile) if is_busy else None
        self._work(is_behind)
        if next_round is None:
            time.sleep(max(0.0, latest.started + POLL_S - time.monotonic()))
        return next_round

    def _read_meanwhile(self) -> _Round:
        with sparing_one_processor():  # for the checks
            return self._read()

    def _read(self) -> _Round:
        started = time.monotonic()
        behind = {log.name for log in self.logs if log.state.is_behind}
        names = [name for name in self.inputs if name not in self.checker.ahead]
        if behind.isdisjoint(names):
            names = list(self.inputs)

        # What a short log leaves of its share goes to the others, so long ones come last.
        names.sort(key=lambda name: name in behind)
        bytes_left = min(MAX_READ, self.checker.room // TEXT_FACTOR)
        arrivals = {}
        for done, name in enumerate(names):
            share = max(1, bytes_left // (len(names) - done))
            arrivals[name] = self.inputs[name].read(share)
            bytes_left -= arrivals[name].size
        return _Round(arrivals, started)

    def _receive(self, arrivals: dict[str, Arrival]) -> None:
        has_first_position = False
        for log in self.logs:
            arrival = arrivals.pop(log.name, None)
            if arrival is None:
                continue
            is_new = log.position is None or not log.events
            if is_new and arrival.position is not None:
                has_first_position = True
            self.checker.receive(log, arrival)
            self.stalls.receive(log, arrival)

        # Without its first bytes, a file could not be found again after a rotation.
        if has_first_position:
            self._save()

    def _work(self, is_behind: bool) -> None:
        started = time.monotonic()
        if self.checker.has_work and (is_behind or started >= self._judge_due):
            violations, made_window = self._advance()
            if made_window:
                self._judge_due = 0.0
            else:
                self._judge_due = time.monotonic() + REST * (time.monotonic() - started)
            self.state.handle(Event.ADVANCED)
            self._print(violations)
            self._collect_garbage(made_window)
        if not is_behind:
            self.stalls.look()
        if not is_behind and started >= self._release_due:
            release_freed(even_if_kept=True)
            self._release_due = started + RELEASE_S
        self._tell_limits()
        if Checkpoint.STALE in self.state and time.monotonic() >= self._save_due:
            self._save()
        if is_behind or not self.checker.has_work or started < self._judge_due:
            self.display.status(self._status(is_behind))

    def _advance(self) -> tuple[list[Violation], bool]:
        """An unknown name may be that of a process whose first line is still to come."""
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
        """Frees what is derived from a window, which refers back to the window.

        It has too few objects for the collector to start by itself.
        """
        gc.collect()
        # The first rounds import much, which need not be looked at again.
        if made_window not in self._gc_frozen_after:
            self._gc_frozen_after.add(made_window)
            gc.freeze()

    def _save(self) -> None:
        started = time.monotonic()
        if self.checkpoint:
            self.checkpoint.save(self.checker.progress)
        self._may_save = time.monotonic() + SAVE_REST * (time.monotonic() - started)
        self._save_due = max(self._may_save, time.monotonic() + SAVE_S)
        self.state.handle(Event.SAVED)

    # Telling

    def _print(self, violations: Iterable[Violation]) -> None:
        printed = self.checker.progress.printed
        for violation in in_causal_order(violations, self.checker.expected):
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
            if log.state.lost:
                self._tell_once(_describe_loss(log))
            if Waiting.LEFT_BEHIND in log.state:
                self._tell_once(
                    f"too many events are waiting for {log.name}, so they are checked without it"
                )
        for group in self.checker.progress.groups:
            names = [name for name in group.names if name in self.checker.required]
            if group.stopped and names:
                self._tell_once(_describe_giving_up(names, group.findings[names[0]].sums))

    def _status(self, is_behind: bool) -> Status:
        caught_up = {
            log.name: self.inputs[log.name] for log in self.logs if Reading.CAUGHT_UP in log.state
        }
        return Status(
            events=sum(log.events for log in self.logs),
            violations=len(self.checker.progress.printed),
            is_behind=is_behind,
            missing=tuple(name for name, one in caught_up.items() if not one.source.exists),
            silent={
                name: one.silent_s
                for name, one in caught_up.items()
                if one.silent_s and one.source.exists
            },
            holding_back=self.checker.holding_back,
            stall=self.stalls.current,
        )

    # The end

    def finish(self) -> RunResult:
        """Judges the rest, prints the violations that had to wait, and returns the result."""
        self.state.handle(Event.FINISHED)
        notes = self._describe_waiting()
        is_cut_short = self._close_inputs(notes)

        result = final_result(self.checker, self.stalls, is_cut_short)
        required = {check.check for check in result.required}
        not_implied = {check.check for check in result.required if check.implied_by not in required}
        self._print(violation for violation in result.violations if violation.check in not_implied)

        notes += self._describe_withdrawn(result)
        notes += [_describe_loss(log) for log in self.logs if log.state.lost]
        for note in (*result.notes, *notes):
            self._tell_once(note)
        seconds = time.monotonic() - self._started
        return replace(with_fewer_listed(result), notes=(*result.notes, *notes), seconds=seconds)

    def _describe_waiting(self) -> list[str]:
        status = self._status(is_behind=False)
        notes = [f"{name} did not exist" for name in status.missing]
        for name, seconds in status.silent.items():
            notes.append(f"{name} had been silent for {seconds:,.0f} s")
        return notes

    def _close_inputs(self, notes: list[str]) -> bool:
        """Reads what was held back, and returns whether the run goes on beyond what was read.

        Adds a note for each line that was only half written.
        """
        is_cut_short = False
        for log, log_input in zip(self.logs, self.inputs.values(), strict=True):
            is_behind = log.state.is_behind
            may_go_on = not log.state.has_ended and not self.checker.settings.complete
            if is_behind or (log_input.is_being_written and may_go_on):
                is_cut_short = True
                if log_input.drop_unfinished_line() and not is_behind:
                    notes.append(f"the last line of {log.name} was only half written")
            arrival = log_input.close(is_behind)
            self.checker.receive(log, arrival)
            self.stalls.receive(log, arrival)
        return is_cut_short

    def _describe_withdrawn(self, result: RunResult) -> list[str]:
        printed = set(self.checker.progress.printed.values())
        violated = {check.check for check in result.checks if check.verdict is Verdict.VIOLATED}
        return [
            f"the violation of {name} printed above is withdrawn, because later lines explain it "
            "or put it in doubt"
            for name in sorted(printed - violated)
        ]
