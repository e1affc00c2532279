"""Stops a simulated run at a broken invariant or a failed handler, and records the nodes' state."""

import inspect
import re
import reprlib
import sys
import traceback
from collections.abc import Callable, Sequence
from typing import Any

import numpy as np

from reference_impls.runtime.effects import Note
from reference_impls.runtime.simulator import Envelope, Host, Simulator
from tracekit.base.redaction import redact_path
from tracekit.base.words import shorten_within

Invariant = Callable[[list[Any]], object]
CHECK = "own.invariant"

NOT_THE_USERS = frozenset({"reference_impls", "tracekit", *sys.stdlib_module_names})
GIVEN_TO_NODES = frozenset({"name", "nodes", "others", "random", "stable", "now"})
MAX_WIDTH = 2000
_REPR = reprlib.Repr(
    maxtuple=40, maxlist=40, maxdict=40, maxset=40, maxfrozenset=40, maxstring=200, maxother=400
)


class Broken(Exception):
    """The invariant does not hold. If an assert said so, that is the exception's cause."""


class Watch:
    """Looks at the nodes of one run.

    Attributes
    ----------
    steps: after how many steps the invariant was evaluated.
    is_violated: whether a violation has been recorded.
    """

    def __init__(
        self, simulator: Simulator, hosts: Sequence[Host], invariant: Invariant | None
    ) -> None:
        self.simulator = simulator
        self.hosts = hosts
        self.invariant = invariant
        self.steps = 0
        self.is_violated = False
        if invariant:
            simulator.after_step = self._check

    def record_broken(self, broken: Broken) -> None:
        """Records that the latest step broke the invariant."""
        if broken.__cause__:
            self._record("broken-invariant", *_explain(broken.__cause__))
        else:
            summary = (inspect.getdoc(self.invariant) or "").partition("\n")[0]
            self._record("broken-invariant", summary, "")

    def record_failure(self, error: Exception) -> None:
        """Records that the handler of the latest step raised an exception."""
        anomaly = "failed-assert" if isinstance(error, AssertionError) else "exception"
        self._record(anomaly, *_explain(error))

    def _check(self, stepping: Host) -> None:
        hosts = self.hosts
        if stepping not in hosts or not hosts[-1].started:
            return
        # A node that crashed within a step shows writes and sends that never happened.
        for host in hosts:
            if host.is_torn:
                return

        assert self.invariant
        self.steps += 1
        try:
            holds = self.invariant([_node_of(host) for host in hosts])
        except AssertionError as error:
            raise Broken from error
        if holds is True or holds is None:
            return
        # A list of failures, or False with a message, would count as true.
        if not isinstance(holds, int | np.bool_):
            raise TypeError(f"invariant must return True or False, or use assert, not {holds!r}")
        if not holds:
            raise Broken

    def _record(self, anomaly: str, detail: str, where: str) -> None:
        self.is_violated = True
        cause = self.simulator.cause
        step = "started" if cause is None else f"handled the timer {cause}"
        if isinstance(cause, Envelope):
            step = f"handled {cause.message.event} from {cause.sender}"
        fields = {
            "own.anomaly": anomaly,
            "own.step": step,
            "own.detail": detail or None,
            "own.where": where or None,
        }
        states = [_note_attributes(host) for host in self.hosts if hasattr(host, "process")]
        self.simulator.record_last([Note(fields, "own.violation"), *states])


def _node_of(host: Host) -> Any:
    """Returns the object that a user wrote, without the process that wraps it."""
    return getattr(host.process, "node", host.process)


def _note_attributes(host: Host) -> Note:
    values = [
        f"{name}={_show(value)}"
        for name, value in getattr(_node_of(host), "__dict__", {}).items()
        if not name.startswith("_") and name not in GIVEN_TO_NODES
    ]
    fields = {"own.node": host.name, "own.values": values, "own.down": not host.up}
    return Note(fields, "own.attributes")


def _show(value: object) -> str:
    """An address would differ between two runs of one seed."""
    return shorten_within(re.sub(r" at 0x[0-9a-f]+", "", _REPR.repr(value)), MAX_WIDTH)


def _explain(error: BaseException) -> tuple[str, str]:
    """Returns what an exception says, and the file and line that raised it."""
    frames = list_users_frames(error) or traceback.extract_tb(error.__traceback__)
    frame = frames[-1]
    where = f"{redact_path(frame.filename)}:{frame.lineno}"
    if isinstance(error, AssertionError):
        return str(error).partition("\n")[0] or frame.line or "", where
    return f"{type(error).__name__}: {error}".removesuffix(": "), where


def list_users_frames(error: BaseException) -> list[traceback.FrameSummary]:
    """Returns the frames of the user's code in a traceback, the innermost last."""
    return [
        traceback.FrameSummary(frame.f_code.co_filename, line, frame.f_code.co_name)
        for frame, line in traceback.walk_tb(error.__traceback__)
        if frame.f_globals.get("__name__", "").partition(".")[0] not in NOT_THE_USERS
    ]
