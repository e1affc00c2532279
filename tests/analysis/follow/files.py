"""Rotates log files, and reads or follows them in this process."""

import gzip
import json
from pathlib import Path
from unittest.mock import patch

from tests.analysis.follow.compare import Screen
from tracekit.analysis.follow import checker, follower
from tracekit.analysis.follow.inputs import Input
from tracekit.analysis.follow.logs import FollowedLog
from tracekit.analysis.follow.sources import Tail
from tracekit.inputs.config import Config


class Reader:
    """Reads a log to its end.

    With `restarts`, each reading is done by a new tail with the last one's checkpoint.
    """

    def __init__(self, path, restarts, size=3):
        self.size = size
        self.path = path
        self.restarts = restarts
        self.tail = Tail(path)
        self.lost = []

    def __call__(self):
        if self.restarts:
            self.tail.close()
            self.tail = Tail(self.path, json.loads(json.dumps(self.tail.checkpoint())))
        data = b""
        while True:
            chunk = self.tail.read(self.size)
            data = data + chunk.data
            self.lost = self.lost + ([chunk.lost] if chunk.lost else [])
            if not chunk.has_more:
                return data


def rotate(path, compress=False):
    """Does what logrotate does, except that it creates no new file."""
    for number in (3, 2, 1):
        for suffix in ("", ".gz"):
            old = path.with_name(f"{path.name}.{number}{suffix}")
            if old.exists():
                old.rename(path.with_name(f"{path.name}.{number + 1}{suffix}"))
    rotated = path.rename(path.with_name(f"{path.name}.1"))
    if compress:
        path.touch()  # so that it has another inode
        rotated.with_name(f"{rotated.name}.gz").write_bytes(gzip.compress(rotated.read_bytes()))
        rotated.unlink()
    return rotated


def follow_files(names, *steps, horizon=5000, **settings):
    """Follows logs, and takes the next step whenever they are read to their end.

    Returns the result and the screen.
    """
    screen = Screen()
    config = Config(given=settings)
    judge = checker.Checker(
        checker.CheckerState(list(map(FollowedLog, names))), config, 1 << 32, horizon
    )
    inputs = [Input(Path(name), Tail(Path(name)), config.settings(name).from_) for name in names]
    loop = follower.Follower(inputs, judge, screen, None)
    waiting = iter(steps)
    screen.after_round = lambda: screen.statuses[-1].is_behind or next(waiting, loop.stop)()
    try:
        with (
            patch.multiple(follower, POLL_S=0, REST=0),
            patch.multiple(checker, REST=0),
            patch("gc.collect"),
        ):
            loop.follow()
            return loop.finish(), screen
    finally:
        for one in inputs:
            one.source.close()
