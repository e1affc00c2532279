"""What commands share: colors, progress on a terminal, and reading one run."""

import math
import os
import shutil
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any

import click
lazy import pyarrow as pa
lazy from rich.console import Console
lazy from rich.progress import Progress, SpinnerColumn

from tracekit.base.ci_commands import defuse
from tracekit.base.signals import handling
from tracekit.base.threads import THREAD_BYTES, require_memory
from tracekit.base.words import clean, parse_duration, parse_size
from tracekit.cli.output import emit, finish_despite_output
from tracekit.errors import TracekitError
from tracekit.inputs.recognize.choice import Choice
lazy from tracekit.execution import STEPS_PER_SECOND, Budget, watching_budgets
lazy from tracekit.inputs.find.paths import stored_history
lazy from tracekit.inputs.settings import Settings
lazy from tracekit.inputs.whole.one_file import read_file
lazy from tracekit.inputs.whole.runs import Inputs, read_run, read_runs
lazy from tracekit.inputs.whole.workers import watching_tasks
lazy from tracekit.trace.files.kinds import PARQUET, FileKind
lazy from tracekit.trace.files.output import is_device, require_replaceable, unused_name
lazy from tracekit.trace.origins.stamp import Writer
lazy from tracekit.trace.trace import Trace

COLOURS = {
    "violated": "red",
    "failed": "red",
    "unknown": "yellow",
    "holds": "green",
    "stuck": "yellow",
    "maybe stuck": "yellow",
}
PROGRESS_DELAY_S = 1.0
"""Seconds before progress is shown."""
STAGES_DELAY_S = 0.2
"""The same for the stages of an analysis."""
REDRAW_S = 0.1
PROGRESS_LINE_S = 20.0
"""Seconds between two lines of progress in a log."""


def style(text: str, role: str) -> str:
    """Colors text by its role. click removes the colors if the output is not a terminal."""
    if role in COLOURS:
        return click.style(text, fg=COLOURS[role], bold=True)
    if role == "dim":
        return click.style(text, dim=True)
    return click.style(text, bold=True) if role == "name" else text


class Seconds(click.ParamType[float]):
    """A duration: ``60s``, ``10m``, ``5ms``."""

    name = "duration"

    def convert(
        self, value: Any, param: click.Parameter | None, ctx: click.Context | None
    ) -> float:
        if isinstance(value, float):
            return value
        try:
            return parse_duration(value)
        except ValueError as error:
            self.fail(str(error), param, ctx)


class Bytes(click.ParamType[int]):
    """An amount of memory: ``2GB``, ``500MB``."""

    name = "size"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> int:
        try:
            return value if isinstance(value, int) else parse_size(value)
        except ValueError as error:
            self.fail(str(error), param, ctx)


def width() -> int:
    """The width of the terminal, within reason, or 100 if the output is not one."""
    return min(max(shutil.get_terminal_size((100, 0)).columns, 60), 200)


def _choose_colours(context: click.Context, option: click.Parameter, value: str) -> None:
    context.color = {"always": True, "never": False}.get(value, context.color)


colour_option = click.option(
    "--color",
    type=click.Choice(["auto", "always", "never"]),
    default="auto",
    expose_value=False,
    callback=_choose_colours,
    help=(
        "Choose when to use color. Default: auto, which uses color on a terminal unless NO_COLOR "
        "is set."
    ),
)


@contextmanager
def progress(what: str) -> Iterator[Callable[[int, int], None]]:
    """Shows the progress of one stage, as `stages` does. Yields ``advance(done, total)``."""
    with stages(PROGRESS_DELAY_S) as advance:
        yield partial(advance, what)


@contextmanager
def stages(delay_s: float = STAGES_DELAY_S) -> Iterator[Callable[[str, int, int], None]]:
    """Shows on stderr how far long work has come.

    Yields ``advance(what, done, total)``; an empty name clears it.

    A terminal gets a bar, after a delay. A log gets a line now and then. A total of 0 means that it
    is unknown.
    """
    with _displaying(delay_s) as display:
        yield display.advance


@contextmanager
def stages_and_tasks() -> Iterator[Callable[[str, int, int], None]]:
    """Does what `stages` does, and also shows how many files are read or runs are checked."""
    with _displaying(STAGES_DELAY_S) as display, watching_tasks(display.count):
        yield display.advance


@contextmanager
def _displaying(delay_s: float) -> Iterator[_Bar | _ProgressPrinter]:
    display = _Bar(delay_s) if sys.stderr.isatty() else _ProgressPrinter()
    try:
        yield display
    finally:
        display.advance("", 0, 0)


def _as_markup(text: str) -> str:
    """Escapes the label of an animation. rich draws those itself, and only on a terminal."""
    return defuse(clean(text)).replace("[", r"\[")


class _Bar:
    """Appears once work has gone on for a while.

    Importing and drawing it takes longer than checking a small run.
    """

    def __init__(self, delay_s: float) -> None:
        self.delay_s = delay_s
        self.stage = ("", 0, 0)
        self.bar: Any = None
        self.timer: threading.Timer | None = None
        self.lock = threading.Lock()
        self.next_draw = time.monotonic() + PROGRESS_DELAY_S

    def advance(self, what: str, done: int, total: int) -> None:
        if not what:
            self._clear()
            return
        with self.lock:
            is_new_stage = self._enter(what, done, total)
            if self.bar is not None:
                self._draw(restart=is_new_stage)
            elif self.timer is None:
                self._start_timer()

    def count(self, what: str, done: int, total: int) -> None:
        """Advances without a thread, which would keep the command from forking workers."""
        if self.timer is not None or done == total:
            self._clear()
        is_new_stage = self._enter(what, done, total)
        if self.bar is not None:
            self._draw(restart=is_new_stage)
        elif done < total and time.monotonic() >= self.next_draw:
            self._draw(restart=True)

    def _enter(self, what: str, done: int, total: int) -> bool:
        """Returns whether this begins a new stage, for which the time left is estimated anew."""
        is_new_stage = done < self.stage[1] or bool(total) != bool(self.stage[2])
        self.stage = (what, done, total)
        return is_new_stage

    def _start_timer(self) -> None:
        timer = threading.Timer(self.delay_s, self._appear)
        timer.daemon = True
        with suppress(RuntimeError, MemoryError):  # The work goes on without a bar.
            require_memory(THREAD_BYTES)
            timer.start()
            self.timer = timer

    def _appear(self) -> None:
        with self.lock:
            self._draw(restart=True)

    def _draw(self, restart: bool) -> None:
        what, done, total = self.stage
        description = _as_markup(what)
        if not restart:
            self.bar.update(
                self.bar.task_ids[0], description=description, completed=done, total=total or None
            )
            if self.timer is None and time.monotonic() >= self.next_draw:
                self.bar.refresh()
                self.next_draw = time.monotonic() + REDRAW_S
            return
        if self.bar is not None:
            self.bar.stop()
        self.bar = Progress(
            SpinnerColumn(),
            *Progress.get_default_columns(),
            console=Console(stderr=True),
            transient=True,
            auto_refresh=self.timer is not None,
        )
        self.bar.add_task(description, total=total or None, completed=done)
        self.bar.start()

    def _clear(self) -> None:
        if self.timer is not None:
            self.timer.cancel()
            self.timer.join()
            self.timer = None
        if self.bar is not None:
            self.bar.stop()
            self.bar = None


class _ProgressPrinter:
    """Estimates the time left from the current stage alone.

    Other stages say nothing about its speed.
    """

    def __init__(self) -> None:
        self.stage = ""
        self.first_done = 0
        self.started = self.printed = time.monotonic()

    def advance(self, what: str, done: int, total: int) -> None:
        now = time.monotonic()
        if not what:
            return
        if what != self.stage or done <= self.first_done:
            self.stage = what
            self.first_done = done
            self.started = now
        elif done < total and now - self.printed >= PROGRESS_LINE_S:
            self.printed = now
            left = (now - self.started) * (total - done) / (done - self.first_done)
            emit(clean(f"{what}: {done / total:.0%}, about {left:,.0f} s left"), err=True)

    count = advance


@contextmanager
def check_progress(
    advance: Callable[[str, int, int], None], named: bool
) -> Iterator[Callable[[str, int, int], None]]:
    """Shows how much of its budget a long search has used.

    Yields the function to call before each check.

    Checks differ too much in cost for their number to measure progress.
    named: whether the other checks are shown too, by name alone.
    """
    current = ""

    def start_check(name: str, done: int, total: int) -> None:
        nonlocal current
        current = name
        if named:
            advance(f"checking {name}", 0, 0)

    def show_search(budget: Budget) -> None:
        if current and math.isfinite(budget.seconds):
            allowed = int(budget.seconds * STEPS_PER_SECOND)
            advance(
                f"{current}, searching within its {budget.seconds:g} s budget",
                budget.steps,
                allowed,
            )

    with watching_budgets(show_search):
        yield start_check


@contextmanager
def interruptible() -> Iterator[Callable[[], bool]]:
    """Makes a request to terminate act like Ctrl-C.

    Scratch files are then removed, and a verdict is printed.

    Yields a function that says whether either has come, since a check that is interrupted still
    returns a result.
    """
    received: list[int] = []

    def interrupt(number: int) -> None:
        received.append(number)
        raise KeyboardInterrupt

    numbers = [signal.SIGTERM]
    # A background job ignores it.
    if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
        numbers.append(signal.SIGINT)
    with handling(numbers, interrupt):
        yield lambda: bool(received)


def stopwatch() -> Callable[[], float]:
    """Returns a function that gives the seconds since now, plus Python's start-up time.

    `main` measures that start-up time.
    """
    started = time.perf_counter() - (click.get_current_context().obj or 0.0)
    return lambda: time.perf_counter() - started


@contextmanager
def status(what: str) -> Iterator[Callable[[str], None]]:
    """Shows one changing line on stderr, if that is a terminal. Yields ``say(text)``."""
    if not sys.stderr.isatty():
        yield lambda text: None
        return
    with Console(stderr=True).status(_as_markup(what)) as shown:
        yield lambda text: shown.update(_as_markup(text))


def writable(path: str, option: str, kind: FileKind | None = None) -> None:
    """Refuses an output file early, before the work whose result it would hold.

    kind: what the output holds. Leave it out for a folder, and for a file that is read first.

    Raises
    ------
    TracekitError: TK109 if its folder is missing or not writable, TK305 if it would replace a file
        of another kind.
    """
    folder = Path(path).absolute().parent
    if not folder.is_dir():
        obstacle = f"the folder {folder} does not exist"
    elif not os.access(folder, os.W_OK) and not is_device(path):
        obstacle = f"no permission to write to {folder}"
    else:
        obstacle = ""
    if obstacle:
        advice = "choose a file in an existing folder that you can write to"
        at = f"{option} {path}"
        raise TracekitError("TK109", "cannot write the file", at=at, found=obstacle, help=advice)
    if kind:
        require_replaceable(path, kind, option)


def prepare_trace(writer: Writer, option: str, kind: FileKind | None = None) -> None:
    """Does what `writable` does for a trace, which is in Parquet by default.

    The command then writes it, whatever becomes of standard output.
    """
    writable(str(writer.output), option)
    writer.require_own(option, kind or PARQUET)
    finish_despite_output()


def name_recording(stem: str, *endings: str) -> str:
    """Returns a name for a recording that the user has not named. See `unused_name`."""
    name = click.get_current_context().with_resource(unused_name(stem, *endings))
    finish_despite_output()
    if name != stem:
        emit(f"note: the name {stem} is taken, so this goes to {name}{endings[0]}", err=True)
    return name + endings[0]


class _NoPandas:
    """An import hook that reports pandas as missing."""

    def find_spec(self, name: str, path: object, target: object = None) -> None:
        if name == "pandas":
            raise ModuleNotFoundError(name)


def avoid_pandas_import() -> None:
    """Stops Arrow from importing pandas when it builds its first array.

    That import takes as long as a small analysis.

    No array here has a pandas type. pandas can still be imported later.
    """
    refuses = _NoPandas()
    sys.meta_path.insert(0, refuses)
    try:
        pa.array([0])
    finally:
        sys.meta_path.remove(refuses)


def read_with_progress(path: Path, choices: Sequence[Choice]) -> list[Trace]:
    """The executions in a file, with a progress bar."""
    with progress(f"reading {path.name}") as advance:
        return read_file(path, choices, advance)


def read_one(
    sources: list[str] | tuple[str, ...],
    choices: Sequence[Choice] = (),
    output: str | None = None,
    order: str | None = None,
    gather: Callable[..., Inputs] | None = None,
) -> Trace:
    """The one run in some files, with progress and notes on standard error.

    See `read_run` for `gather`, and for the errors.
    """

    def note(line: str) -> None:
        emit(clean(line), err=True)

    avoid_pandas_import()
    settings = Settings(from_=tuple(choices), order=order)
    try:
        trace = read_run(sources, settings, note, read_with_progress, output, gather or read_runs)
    except TracekitError as error:
        history = stored_history(Path(sources[0]))
        if error.code != "TK206" or history is None:
            raise
        note(f"note: {sources[0]} holds several runs; only {history.name} is read")
        trace = read_run([str(history)], settings, note, read_with_progress, output)
    if trace.run.marks.is_proposed and not output:
        note("note: the format is unknown, so the columns were guessed; tracekit analyze shows how")
    return trace
