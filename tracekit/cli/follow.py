"""tracekit analyze --follow: opens the logs and the state, handles signals, and prints findings."""

import json
import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

from tracekit.analysis.analyst import HORIZON, Resources
from tracekit.analysis.follow.checker import Checker, CheckerState
from tracekit.analysis.follow.checkpoint import CheckpointFile
from tracekit.analysis.follow.checkpoint_task import Task, default_path, describe_task
from tracekit.analysis.follow.follower import Follower, Status
from tracekit.analysis.follow.inputs import Input
from tracekit.analysis.follow.logs import FollowedLog
from tracekit.analysis.follow.sources import Feed, Tail
from tracekit.analysis.follow.stalls import Change
from tracekit.analysis.follow.state import Event
from tracekit.analysis.parts.estimate import TEXT_FACTOR
from tracekit.analysis.result import RunResult
from tracekit.analysis.stall import Stall
from tracekit.base.memory import BASE
from tracekit.base.words import clean, count, listed_few, plain, wrapped
from tracekit.cli.delivery import Delivery
from tracekit.cli.output import emit
from tracekit.cli.text import PROGRESS_LINE_S, style, width, writable
from tracekit.errors import TracekitError
from tracekit.inputs.chunked.choose_adapter import choices_by_file
from tracekit.inputs.config import Config
from tracekit.inputs.find.archives import is_pipe
from tracekit.inputs.find.paths import expand_glob
from tracekit.inputs.find.rotation import has_live_file, named_alike
from tracekit.inputs.recognize.choice import INFER, Choice, find_function
from tracekit.inputs.recognize.drafting import find_repeating
from tracekit.report.ci.baseline import Baseline
from tracekit.report.ci.outcome import CheckedRun
from tracekit.report.finding import LABEL
from tracekit.report.proposed import make_tentative
from tracekit.report.stall import LABELS, describe_stall
from tracekit.report.terminal import render_violation
from tracekit.results import CheckResult, Verdict, Violation, violation_json
from tracekit.trace.files.storage import VirtualPath, is_remote
from tracekit.trace.run import PROGRESS

FINDING = "tracekit.finding/1"
STALL = "tracekit.stall/1"
FIRST_LINE_S = 0.25
"""In a log, the pause between two status lines starts at this and doubles."""
SAME_SIGNAL_S = 0.25
"""Signals this close together count as one. `timeout` sends one to the process, and one to its
group."""


def refuse(at: str, summary: str, advice: str) -> TracekitError:
    """The error for an option or an argument that cannot be followed."""
    return TracekitError("TK346", summary, at=at, help=advice)


def log_names(arguments: Sequence[str], others: Mapping[str, object]) -> list[str]:
    """The logs that the arguments mean, each once.

    others: by name, the options that cannot be used with --follow.
    """
    for option in filter(others.get, others):
        advice = "remove it, or analyze the logs without --follow once they are complete"
        raise refuse(option, f"{option} cannot be used with --follow", advice)
    names: dict[str, str] = {}
    for argument in arguments:
        if is_remote(argument):
            raise refuse(argument, "only local files can be followed", "remove --follow")
        matches = expand_glob(argument)
        if not matches:
            advice = "name each log explicitly, so that tracekit can wait for them"
            raise TracekitError("TK343", "no file matches this pattern", at=argument, help=advice)
        for name, path in matches:
            if isinstance(path, VirtualPath):
                raise refuse(name, "a file in an archive cannot be followed", "remove --follow")
            if os.path.isdir(name):  # noqa: PTH112 (it never raises)
                raise refuse(
                    name, "a folder cannot be followed", f"name its logs: {Path(name, '*.jsonl')}"
                )
            names.setdefault(os.path.realpath(name), name)
    _refuse_rotated(names.values())
    return list(names.values())


def _refuse_rotated(names: Iterable[str]) -> None:
    """Refuses to follow a live file together with its rotated files.

    The next rotation would move the lines of one followed file into another, so they would be read
    twice.
    """
    for log in filter(has_live_file, named_alike({name: Path(name) for name in names})):
        *older, live = log.files
        advice = (
            f"name only {live}, which is followed across rotations. To read the older files too, "
            "remove --follow"
        )
        raise refuse(older[0], f"this looks like a rotated file of {live}", advice)


@dataclass
class Terminal:
    """Prints violations and stalls. Notes and the status go to standard error.

    Attributes
    ----------
    shown: the format of standard output.
    is_known: whether the baseline accepts a violation.
    lists_stalls: whether JSON Lines include stalls, which ``--check progress`` asks for.
    is_proposed: whether the logs are read with an unaccepted guess, so violations are suspected.
    """

    shown: str = "text"
    is_known: Callable[[Violation], bool] = lambda violation: False
    lists_stalls: bool = False
    is_proposed: Callable[[], bool] = lambda: False
    _has_line: bool = False
    _last: Status | None = None
    _pause_s: float = FIRST_LINE_S
    _due: float = 0.0
    _told: set[str] = field(default_factory=set)

    def violation(self, violation: Violation, id: str) -> None:
        """Prints a violation."""
        self.clear()
        if self.is_proposed():  # A program that reads the findings would take it for certain.
            text = make_tentative(render_violation(violation, plain, width()), style)
            emit(f"{text}\n", err=self.shown not in ("text", "github"))
            return
        is_known = self.is_known(violation)
        if self.shown == "jsonl":
            finding = {"schema": FINDING, "id": id, "check": violation.check, "accepted": is_known}
            emit(json.dumps(finding | {"violation": violation_json(violation)}), format="jsonl")
        elif not is_known and violation.check != PROGRESS:  # The result tells that story.
            text = render_violation(violation, style, width())
            emit(f"{text}\n", err=self.shown not in ("text", "github"))

    def stall(self, change: Change, stall: Stall, text: str) -> None:
        """Prints the story of a stall that begins, or a line about one that is over."""
        self.clear()
        if self.shown == "jsonl" and self.lists_stalls:
            news = {"schema": STALL, "change": change, "text": text, "stall": stall.to_json()}
            emit(json.dumps(news), format="jsonl")
            return

        if change is Change.BEGAN:
            label = LABELS[stall.state]
            lines = describe_stall(stall, width() - LABEL, is_required=True)
        else:
            label = "RECOVERED" if change is Change.ENDED else "PROGRESS"
            lines = wrapped(clean(text), width() - LABEL)
        color = Verdict.HOLDS if change is Change.ENDED else Verdict.UNKNOWN
        heading = style(label.ljust(LABEL), color)
        body = ("\n" + " " * LABEL).join(lines)
        emit(f"{heading}{body}\n", err=self.shown not in ("text", "github"))

    def note(self, text: str) -> None:
        """Prints a remark."""
        self.clear()
        emit(clean(f"note: {text}"), err=True)

    def status(self, status: Status) -> None:
        """Rewrites the last line of a terminal.

        A log gets a line now and then, and when another log falls silent.
        """
        for name in sorted(set(status.missing) - self._told):
            self.note(f"waiting for {name}, which does not exist yet")
        self._told |= set(status.missing)
        line = clean(describe_status(status, is_proposed=self.is_proposed()))
        last = self._last
        now = time.monotonic()
        if sys.stderr.isatty():
            emit(f"\r{line[: width() - 1]}\x1b[K", err=True, end="")
            self._has_line = True
            return

        waiting = status.silent.keys() & status.holding_back.keys()
        is_urgent = False
        if last is not None:
            was_waiting = last.silent.keys() & last.holding_back.keys()
            is_urgent = bool(waiting - was_waiting)
        has_news = bool(status.events) or not status.is_behind
        has_changed = has_news and (last is None or _gist(last) != _gist(status))
        if is_urgent or (has_changed and now >= self._due):
            emit(line, err=True)
            self._last = status
            self._due = now + self._pause_s
            self._pause_s = min(2 * self._pause_s, PROGRESS_LINE_S)

    def clear(self) -> None:
        """Removes the status line from a terminal."""
        if self._has_line:
            emit("\r\x1b[K", err=True, end="")
            self._has_line = False


def _gist(status: Status) -> object:
    return status.events, status.violations, status.is_behind, status.missing, set(status.silent)


def describe_status(status: Status, *, is_proposed: bool = False) -> str:
    """Returns the status line.

    For example: ``following: 1,200 events, no violations; n2.jsonl has been silent for 12 s``.
    """
    activity = "catching up" if status.is_behind else "following"
    noun = "suspected violation" if is_proposed else "violation"
    violations = count(status.violations, noun) if status.violations else f"no {noun}s"
    clauses = [f"{activity}: {count(status.events, 'event')}, {violations}"]
    if status.stall:
        clauses.append("the run is stuck" if status.stall.is_stuck else "the run may be stuck")
    if status.missing:
        clauses.append(f"waiting for {listed_few(status.missing)}")
    if status.silent:
        clauses.append(_describe_silence(status))
    return "; ".join(clauses)


def _describe_silence(status: Status) -> str:
    """Names the silent logs, starting with the one that holds back the most events."""
    names = sorted(status.silent, key=lambda name: -status.holding_back.get(name, 0))
    is_one = len(names) == 1
    seconds = min(status.silent.values())
    silence = f"{listed_few(names)} {'has' if is_one else 'have'} been silent for {seconds:,.0f} s"

    waiting = status.holding_back.get(names[0])
    if not waiting:
        return silence
    verb = "is" if waiting == 1 else "are"
    awaited = "it" if is_one else names[0]
    return f"{silence}, and {count(waiting, 'event')} {verb} waiting for {awaited}"


def _known_to(baseline: Baseline | None, names: Sequence[str]) -> Callable[[Violation], bool]:
    """Returns whether the baseline accepts a violation along with its check's earlier ones."""
    totals: dict[str, int] = {}

    def is_known(violation: Violation) -> bool:
        total = totals[violation.check] = totals.get(violation.check, 0) + 1
        result = CheckResult(violations=(violation,), violations_total=total, check=violation.check)
        return baseline is not None and baseline.accepts(names, result)

    return is_known


@contextmanager
def followed(
    names: Sequence[str],
    config: Config,
    resources: Resources,
    state: str | None,
    delivery: Delivery,
) -> Iterator[RunResult]:
    """Follows logs until they end or a signal arrives, and yields the result.

    The state is removed after the block, unless there is something to resume: after SIGTERM, after
    an error, or after Ctrl-C if the user has named the file.
    """
    resources.validate()
    if function := find_function(config.settings(*names).from_):
        raise refuse(
            f"--from {function.name}",
            "a reader function needs the finished file",
            "remove --follow",
        )
    horizon = HORIZON if resources.horizon is None else resources.horizon
    is_known = _known_to(delivery.baseline, names)
    terminal = Terminal(delivery.shown, is_known, PROGRESS in config.settings(*names).check)
    with ExitStack() as stack:
        stack.callback(terminal.clear)
        file = _open_state(state, names, describe_task(names, config, horizon), terminal)
        is_over = False
        if file:
            stack.callback(lambda: file.close(remove=is_over))
        with_events = _skip_server_logs(names, config, terminal)
        progress, notes = _resume(file, state is not None, with_events, terminal)
        if not delivery.accepts_guesses:
            terminal.is_proposed = partial(_is_proposed, progress.logs)
        room = resources.memory - BASE
        choices = choices_by_file({name: _path_of(name) for name in names}, config, join=True)
        inputs = [
            _open_log(log, choices[log.name], room / TEXT_FACTOR / len(names))
            for log in progress.logs
        ]
        for one in inputs:
            stack.callback(one.source.close)
        follower = Follower(inputs, Checker(progress, config, room, horizon), terminal, file)
        received = stack.enter_context(_stopped_by_signals(follower))
        try:
            has_ended = follower.follow()
        except TracekitError:
            is_over = not any(log.events for log in progress.logs)
            raise
        result = follower.finish()
        terminal.clear()
        yield replace(result, notes=(*notes, *result.notes))
        is_over = has_ended or (state is None and signal.SIGTERM not in received)


def _is_proposed(logs: Sequence[FollowedLog]) -> bool:
    return any(log.summary and log.sample.run.marks.is_proposed for log in logs)


def _skip_server_logs(names: Sequence[str], config: Config, terminal: Terminal) -> Sequence[str]:
    """Each log is drafted by itself, which would take what a server applies for more calls."""
    drafted = [Path(name) for name in names if list(config.settings(name).from_) == [INFER]]
    servers = find_repeating(drafted) if len(drafted) > 1 else []
    for log in servers:
        terminal.note(f"skipped {log}: this server log only repeats the clients' calls")
    return [name for name in names if Path(name) not in servers]


def _open_state(
    name: str | None, names: Sequence[str], task: Task, terminal: Terminal
) -> CheckpointFile | None:
    pipes = [log for log in names if is_pipe(Path(log))]
    if name is not None:
        if pipes:
            raise refuse(
                f"--state {name}",
                "a pipe cannot be read again, so it cannot be resumed",
                "follow a file",
            )
        writable(name, "--state")
        return CheckpointFile(Path(name), task)
    if pipes:
        return None
    path = default_path(task)
    try:
        path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        return CheckpointFile(path, task)
    except (OSError, TracekitError) as error:
        if isinstance(error, TracekitError):
            why = error.summary
        else:
            why = f"{error.filename}: {error.strerror}"
        terminal.note(
            f"cannot save progress ({why}). To be able to resume after a kill, add --state FILE"
        )
        return None


def _resume(
    file: CheckpointFile | None, is_named: bool, names: Sequence[str], terminal: Terminal
) -> tuple[CheckerState, tuple[str, ...]]:
    """Returns the saved progress or a new one, and a note about that."""
    saved, note = _load(file, is_named) if file else (None, "")
    if note:
        terminal.note(note)
    notes = (note,) if note else ()
    if saved is None:
        return CheckerState(list(map(FollowedLog, names))), notes

    for log, name in zip(saved.logs, names, strict=True):
        log.name = name
        log.state.handle(Event.RESUMED)
    return saved, notes


def _load(file: CheckpointFile, is_named: bool) -> tuple[CheckerState | None, str]:
    """Returns the progress if it can be resumed, and what to tell the user.

    A checkpoint that nobody named is never an error.
    """
    try:
        saved = file.load()
    except TracekitError as error:
        if is_named:
            raise
        return None, f"starting from the beginning, because {error.summary}"
    if saved is None:
        return None, ""

    if not is_named and (gone := _replaced_logs(saved.logs)):
        why = f"{gone[0]} no longer has the lines read last time"
        return None, f"starting from the beginning, because {why}"

    events = count(sum(log.events for log in saved.logs), "event")
    violations = count(len(saved.printed), "violation")
    return saved, f"resuming after {events} and {violations}, from {file.path}"


def _replaced_logs(logs: Sequence[FollowedLog]) -> list[str]:
    """The logs whose lines are gone, if this looks like a new run.

    If some log goes on, the others have lost lines.
    """
    gone = [log.name for log in logs if not _can_resume(log)]
    goes_on = any(log.events and log.name not in gone for log in logs)
    return [] if goes_on else gone


def _can_resume(log: FollowedLog) -> bool:
    tail = Tail(Path(log.name), log.position and log.position["source"])
    try:
        return tail.find_position()
    finally:
        tail.close()


def _path_of(name: str) -> Path:
    return Path("stdin" if name == "-" else name)


def _open_log(log: FollowedLog, choices: Sequence[Choice], max_text: float) -> Input:
    path = _path_of(log.name)
    if log.name == "-":
        return Input(path, Feed.of_pipe(None), choices, None, max_text)
    if is_pipe(path):
        return Input(path, Feed.of_pipe(path), choices, log.position, max_text)
    tail = Tail(path, log.position and log.position["source"])
    return Input(path, tail, choices, log.position, max_text)


@contextmanager
def _stopped_by_signals(follower: Follower) -> Iterator[list[int]]:
    """The first Ctrl-C or SIGTERM stops following, and the next interrupts.

    Yields the signals that have arrived.
    """
    received: list[int] = []
    times: list[float] = []

    def stop(number: int, frame: object) -> None:
        received.append(number)
        times.append(time.monotonic())
        follower.stop()
        if times[-1] > times[0] + SAME_SIGNAL_S:
            raise KeyboardInterrupt

    is_main_thread = threading.current_thread() is threading.main_thread()
    numbers = (signal.SIGINT, signal.SIGTERM) if is_main_thread else ()
    before = {number: signal.signal(number, stop) for number in numbers}
    try:
        yield received
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)


def without_stories(run: CheckedRun) -> CheckedRun:
    """The run with only the numbers of its violations, since each has been printed."""
    return replace(run, result=_without_stories(run.result))


def _without_stories(result: RunResult) -> RunResult:
    if result.if_accepted is not None:
        return replace(result, if_accepted=_without_stories(result.if_accepted))
    checks = (
        replace(
            check, violations=(), violations_total=check.violations_total or len(check.violations)
        )
        if check.check != PROGRESS
        else check
        for check in result.checks
    )
    return replace(result, checks=tuple(checks))
