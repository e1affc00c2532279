"""The monitors that a caller names, as checks: ``file.py``, ``file.py:NAME``, or the objects themselves."""

from __future__ import annotations

import os
import re
import runpy
import sys
from collections.abc import Sequence
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any, TypeGuard

from tracekit.base.plugins import describe_failure
from tracekit.errors import TracekitError
from tracekit.monitors.rules import Rule
from tracekit.monitors.specification import Specification
from tracekit.monitors.verdicts import Monitor, as_check
from tracekit.rules.check import Check

MonitorSource = str | os.PathLike[str] | Monitor
WANTED = "a function with @rule, or a subclass of Specification with an @action"


def load(sources: Sequence[MonitorSource]) -> dict[str, Check]:
    """Required checks by name: ``monitor.one-leader`` for ``one_leader`` or ``OneLeader``. Files are run as programs.

    Raises
    ------
    TracekitError: TK331 if a source gives no monitor, or two monitors have one name.
    """
    found: dict[str, Monitor] = {}
    for source in sources:
        for monitor in _in_file(os.fspath(source)) if isinstance(source, str | os.PathLike) else [source]:
            if not is_monitor(monitor):
                raise _unusable("this is no monitor", "monitors", repr(monitor), WANTED)
            own = (monitor.function if isinstance(monitor, Rule) else monitor).__name__
            if not isinstance(monitor, Rule) and not monitor._actions:
                raise _unusable(f"{own} has no @action", str(source), None, WANTED)
            name = "monitor." + re.sub(r"_|(?<=[a-z0-9])(?=[A-Z])", "-", own.strip("_")).lower()
            if found.setdefault(name, monitor) is not monitor:
                raise _unusable("two monitors have the same name", name, own, "a name of its own for each")
    # A monitor that no event fits is unknown: a mistyped name must not pass.
    return {n: replace(as_check(n, m), applies=lambda _: True, asked=lambda _: True) for n, m in found.items()}


def is_monitor(value: object) -> TypeGuard[Monitor]:
    """Whether something is a rule, or a specification."""
    return isinstance(value, Rule) or (
        isinstance(value, type) and issubclass(value, Specification) and value is not Specification
    )


def _in_file(text: str) -> list[Monitor]:
    file, _, name = text.rpartition(":") if ".py:" in text else (text, "", "")
    try:
        contents = Path(file).read_bytes()
    except OSError as error:
        raise _unusable("the monitor's file cannot be read", file, error.strerror, "FILE.py or FILE.py:NAME") from None
    try:
        monitors = {n: value for n, value in _run(Path(file).resolve(), contents).items() if is_monitor(value)}
    except (Exception, SystemExit) as error:
        raise _unusable("the monitor's file cannot be run", file, describe_failure(error)) from error
    bases = {base for monitor in monitors.values() if isinstance(monitor, type) for base in monitor.__mro__[1:]}
    chosen = [monitor for n, monitor in monitors.items() if (n == name if name else monitor not in bases)]
    if not chosen:
        raise _unusable(f"the file has no monitor {name}".rstrip(), file, None, ", ".join(monitors) or WANTED)
    return chosen


@cache
def _run(path: Path, contents: bytes) -> dict[str, Any]:
    """What a file defines. It runs once, however many runs are checked, and again if its contents change."""
    if str(path.parent) not in sys.path:
        sys.path.append(str(path.parent))  # it may import the files beside it
    return runpy.run_path(str(path), run_name="tracekit_monitor")


def _unusable(summary: str, at: str, found: str | None, want: str | None = None) -> TracekitError:
    return TracekitError("TK331", summary, at=at, found=found, want=want, help="tracekit explain monitor")
