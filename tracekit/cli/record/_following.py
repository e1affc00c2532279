"""tracekit record --follow: judges the history in a thread while it is recorded."""

import json
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from tracekit.analysis.analyst import HORIZON, Resources
from tracekit.analysis.config_file import find_config
from tracekit.analysis.follow.checker import Checker, CheckerState
from tracekit.analysis.follow.follower import Follower, Status
from tracekit.analysis.follow.inputs import Input
from tracekit.analysis.follow.logs import FollowedLog
from tracekit.analysis.follow.sources import Feed
from tracekit.analysis.follow.stalls import Change
from tracekit.analysis.stall import Stall
from tracekit.base.memory import BASE
from tracekit.base.threads import Task
from tracekit.cli.follow import Terminal
from tracekit.errors import TracekitError
from tracekit.inputs.recognize.choice import ByFormat
from tracekit.record.history import History
from tracekit.results import Violation
from tracekit.trace.run import Run
from tracekit.trace.schema import VERSION

NAME = "history"


class _Commentary:
    """Puts violations between the lines about faults.

    The recording has a status line of its own.
    """

    def __init__(self, say: Callable[[str], None]) -> None:
        self._say = say

    def violation(self, violation: Violation, id: str) -> None:
        self._say(f"{violation.check} is violated")
        with suppress(OSError):  # The recording must survive a closed terminal.
            Terminal().violation(violation, id)

    def stall(self, change: Change, stall: Stall, text: str) -> None:
        self._say(text)

    def note(self, text: str) -> None:
        self._say(text)

    def status(self, status: Status) -> None:
        pass


@contextmanager
def showing_violations(history: History, run: Run, say: Callable[[str], None]) -> Iterator[None]:
    """Prints the violations in a history while the block records it."""
    feed = Feed()
    header = {"tracekit.version": VERSION, "tracekit.run": json.loads(run.to_json())}
    feed.write(json.dumps(header).encode() + b"\n")
    history.listener = lambda event, number: feed.write(_line(event, number))
    room = (Resources().memory - BASE) // 2  # The history and the servers need memory too.
    checker = Checker(CheckerState([FollowedLog(NAME)]), find_config(), room, HORIZON)
    follower = Follower(
        [Input(Path(NAME), feed, [ByFormat("tracekit-jsonl")])], checker, _Commentary(say), None
    )

    def follow() -> None:
        try:
            follower.follow()
        except TracekitError as error:
            say(f"violations will be shown only at the end: {error.summary}")

    task = Task(follow)
    try:
        yield
    finally:
        follower.stop()
        task.result()


def _line(event: Mapping[str, Any], number: int) -> bytes:
    """The event as JSON. `index` says that one recorder has seen all events in this order."""
    steps = {"txn": list(map(_with_parsed_value, event["txn"]))} if event.get("txn") else {}
    fields = _with_parsed_value(event) | steps | {"index": number}
    return (
        json.dumps({name: value for name, value in fields.items() if value is not None}).encode()
        + b"\n"
    )


def _with_parsed_value(fields: Mapping[str, Any]) -> dict[str, Any]:
    """A history keeps each value as a string of JSON."""
    if isinstance(fields.get("value"), str):
        return {**fields, "value": json.loads(fields["value"])}
    return dict(fields)
