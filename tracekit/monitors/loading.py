"""Turns the monitors that a caller names into checks.

They are named as ``file.py`` or ``file.py:NAME``, or given as the objects themselves.
"""

import os
import re
from collections.abc import Sequence
from dataclasses import replace
from typing import TypeGuard

from tracekit.base.plugins import describe_failure
from tracekit.base.usercode import LoadError, load_file, split_name
from tracekit.checks.rules.check import Check
from tracekit.errors import TracekitError
from tracekit.monitors.rules import Rule
from tracekit.monitors.specification import Specification
from tracekit.monitors.verdicts import Monitor, as_check

MonitorSource = str | os.PathLike[str] | Monitor
WANTED = "a function with @rule, or a subclass of Specification with an @action"


def load(sources: Sequence[object]) -> dict[str, Check]:
    """Required checks by name: ``monitor.one-leader`` for ``one_leader`` or ``OneLeader``.

    Files are run as programs.

    Raises
    ------
    TracekitError: TK331 if a source gives no monitor, or two monitors have one name.
    """
    monitors: dict[str, Monitor] = {}
    for source in sources:
        for monitor in _in_source(source):
            own = (monitor.function if isinstance(monitor, Rule) else monitor).__name__
            if not isinstance(monitor, Rule) and not monitor._actions:
                raise _unusable(f"{own} has no @action", str(source), None, WANTED)
            name = "monitor." + re.sub(r"_|(?<=[a-z0-9])(?=[A-Z])", "-", own.strip("_")).lower()
            if monitors.setdefault(name, monitor) is not monitor:
                raise _unusable(
                    "two monitors have the same name", name, own, "a unique name for each"
                )

    # A monitor that matches no event is unknown, so that a mistyped name cannot pass.
    return {
        name: replace(as_check(name, monitor), applies=lambda _: True, asked=lambda _: True)
        for name, monitor in monitors.items()
    }


def _in_source(source: object) -> list[Monitor]:
    if isinstance(source, str | os.PathLike):
        return _in_file(os.fspath(source))
    if not is_monitor(source):
        raise _unusable("this is not a monitor", "monitors", repr(source), WANTED)
    return [source]


def is_monitor(value: object) -> TypeGuard[Monitor]:
    """Whether a value is a rule or a specification."""
    return isinstance(value, Rule) or (
        isinstance(value, type) and issubclass(value, Specification) and value is not Specification
    )


def _in_file(text: str) -> list[Monitor]:
    file, name = split_name(text)
    try:
        monitors = {n: value for n, value in load_file(file).items() if is_monitor(value)}
    except OSError as error:
        raise _unusable(
            "the monitor's file cannot be read", file, error.strerror, "FILE.py or FILE.py:NAME"
        ) from None
    except LoadError as failure:
        raise _unusable(
            "the monitor's file cannot be run", file, describe_failure(failure.error)
        ) from failure.error

    bases = {
        base
        for monitor in monitors.values()
        if isinstance(monitor, type)
        for base in monitor.__mro__[1:]
    }
    chosen = [
        monitor for n, monitor in monitors.items() if (n == name if name else monitor not in bases)
    ]
    if not chosen:
        raise _unusable(
            f"the file has no monitor {name}".rstrip(), file, None, ", ".join(monitors) or WANTED
        )
    return chosen


def _unusable(summary: str, at: str, found: str | None, want: str | None = None) -> TracekitError:
    return TracekitError(
        "TK331", summary, at=at, found=found, want=want, help="tracekit explain monitor"
    )
