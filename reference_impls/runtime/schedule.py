"""Selects a run's faults: kinds by name, kinds drawn from the seed, or single faults from a file.

A file is TOML with one table per fault, as in `SCHEDULE`. Without `for`, a fault lasts until the
clients are done. A fault's `needs` lists its other keys.
"""

import tomllib
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from random import Random
from typing import Any

from reference_impls.runtime.faults import FAULTS, Ambush, Nemesis, Step
from tracekit.errors import TracekitError, nearest
from tracekit.inputs.find.samples import find_schedule
from tracekit.protocols import Simulation

SCHEDULE = """\
[[fault]]
at = "300ms"
fault = "partition"
groups = [["n1"], ["n2", "n3"]]
for = "500ms"

[[fault]]
at = "1s"
fault = "crash"
process = "n2"
"""
"""An example schedule file."""

UNITS = {"ns": 1, "us": 1_000, "ms": 1_000_000, "s": 1_000_000_000}
NEMESIS = "nemesis"
"""The name for the default, which draws faults from the seed."""


@dataclass(frozen=True)
class Scripted:
    """A fault at a fixed time. If `for_ns` is 0, it lasts until the clients are done."""

    at_ns: int
    fault: str
    step: Step
    for_ns: int = 0


@dataclass(frozen=True)
class Schedule:
    """The faults of a run.

    Attributes
    ----------
    names: kinds of fault that occur at random, or that last for the whole run.
    script: individual faults at fixed times.
    ambushes: crashes and partitions that events trigger.
    """

    names: tuple[str, ...] = ()
    script: tuple[Scripted, ...] = ()
    ambushes: tuple[Ambush, ...] = ()

    @property
    def kinds(self) -> tuple[str, ...]:
        """Every kind of fault in the schedule, in order of first mention."""
        ambushes = (ambush.fault for ambush in self.ambushes)
        return tuple(
            dict.fromkeys([*self.names, *(entry.fault for entry in self.script), *ambushes])
        )

    @property
    def delays(self) -> bool:
        """Whether a message may arrive later than the network promises."""
        return any(FAULTS[kind].delays for kind in self.kinds)

    def begin(self, nemesis: Nemesis) -> None:
        """Hands the schedule to the nemesis."""
        nemesis.begin(self.names, self.ambushes)
        for entry in self.script:
            nemesis.world.later(
                entry.at_ns,
                lambda entry=entry: nemesis.inject(entry.fault, entry.step, entry.for_ns),  # type: ignore[misc]  # bound at once
            )

    def check(self, names: Collection[str]) -> None:
        """Checks that the script names only processes that are at risk.

        Raises
        ------
        TracekitError: TK406 if it names another.
        """
        for entry in self.script:
            for name in (
                entry.step.process,
                *(name for group in entry.step.groups for name in group),
            ):
                if name and name not in names:
                    raise TracekitError(
                        "TK406",
                        f"the fault schedule names {name}, which is not part of the run",
                        at="--faults",
                        want=", ".join(names),
                    )


def schedule_of(simulation: Simulation, tolerated: Collection[str]) -> Schedule:
    """The requested faults of a run. By default, some of the tolerated ones are drawn.

    Raises
    ------
    TracekitError: TK403 for an unknown fault; TK406 for a file that is not a schedule.
    """
    asked = simulation.faults
    if asked is None or asked == (NEMESIS,):
        return Schedule(draw_faults(simulation.seed, tolerated))
    if len(asked) == 1 and asked[0].endswith(".toml"):
        return Schedule(script=from_file(find_schedule(Path(asked[0]))))
    for name in asked:
        if name not in FAULTS:
            raise _unknown(name, "--faults")
    return Schedule(tuple(dict.fromkeys(asked)))


def draw_faults(seed: int, tolerated: Iterable[str]) -> tuple[str, ...]:
    """Draws two to four of the tolerated faults from the seed."""
    names = [name for name in tolerated if not FAULTS[name].on_request]
    random = Random(f"{seed}/fault names")
    count = min(len(names), random.randint(2, 4))
    return tuple(sorted(random.sample(names, count), key=names.index))


def from_file(path: Path) -> tuple[Scripted, ...]:
    """Reads a schedule file, and sorts its faults by time.

    Raises
    ------
    TracekitError: TK406 if it is unreadable, not TOML or not a schedule; TK403 for an unknown
        fault.
    """
    try:
        content = tomllib.loads(path.read_text(encoding="utf-8"))
    except (OSError, UnicodeDecodeError, tomllib.TOMLDecodeError) as error:
        raise TracekitError(
            "TK406", "cannot read the fault schedule", at=str(path), found=str(error)
        ) from None
    entries = content.get("fault")
    if (
        not isinstance(entries, list)
        or not all(isinstance(entry, dict) for entry in entries)
        or len(content) > 1
    ):
        raise TracekitError(
            "TK406",
            "this file is not a fault schedule",
            at=str(path),
            found=f"keys {', '.join(content) or '(none)'}",
            want=(
                '[[fault]] tables with keys such as at = "300ms", fault = "crash", process = "n1", '
                'for = "1s"'
            ),
        )
    script = [
        _parse_entry(entry, f"{path}, fault {number}") for number, entry in enumerate(entries, 1)
    ]
    return tuple(sorted(script, key=lambda entry: entry.at_ns))


def _parse_entry(entry: Mapping[str, Any], at: str) -> Scripted:
    name = str(entry.get("fault") or "")
    if not name:
        raise TracekitError(
            "TK406",
            "an entry in the schedule does not name its fault",
            at=at,
            found=f"keys {', '.join(sorted(entry)) or '(none)'}",
            want=f"fault = NAME, one of {', '.join(FAULTS)}",
        )
    if name not in FAULTS:
        raise _unknown(name, at)

    needs = FAULTS[name].needs
    unknown = set(entry) - {"at", "fault", "for", *needs}
    missing = {"at", *needs} - set(entry)
    if unknown or missing:
        raise TracekitError(
            "TK406",
            f"the fault {name} does not take these keys"
            if unknown
            else f"the fault {name} needs more keys",
            at=at,
            found=", ".join(sorted(unknown)) or f"no {', '.join(sorted(missing))}",
            want=", ".join(["at", *needs]) + ", and optionally for",
        )

    step = Step(
        process=_text(entry.get("process", ""), "process", at),
        groups=_groups(entry.get("groups", []), at),
        rate=_rate(entry.get("rate"), at),
        time_ns=_time(entry.get("time", "0ns"), "time", at),
        drawn=False,
    )
    for_ns = _time(entry.get("for", "0ns"), "for", at)
    return Scripted(abs(_time(entry["at"], "at", at)), name, step, abs(for_ns))


def _unknown(name: str, at: str) -> TracekitError:
    near = nearest(name, FAULTS)
    return TracekitError(
        "TK403",
        f"unknown fault {name}",
        at=at,
        want=", ".join(FAULTS),
        near=near,
    )


def _invalid(key: str, value: object, want: str, at: str) -> TracekitError:
    return TracekitError(
        "TK406", f"invalid value for {key}", at=at, found=repr(value)[:80], want=want
    )


def _text(value: object, key: str, at: str) -> str:
    if not isinstance(value, str):
        raise _invalid(key, value, 'the name of a process, such as "n1"', at)
    return value


def _groups(value: object, at: str) -> tuple[tuple[str, ...], ...]:
    groups: list[Any] = value if isinstance(value, list) else [None]
    if not all(
        isinstance(group, list) and all(isinstance(name, str) for name in group) for group in groups
    ):
        raise _invalid(
            "groups", value, 'lists of process names, such as [["n1"], ["n2", "n3"]]', at
        )
    return tuple(tuple(group) for group in groups)


def _rate(value: object, at: str) -> float | None:
    if value is None:
        return None
    if isinstance(value, bool) or not isinstance(value, int | float) or not 0 <= value <= 100:
        raise _invalid(
            "rate", value, "a fraction of messages, such as 0.1, or a clock rate, such as 1.05", at
        )
    return float(value)


def _time(value: object, key: str, at: str) -> int:
    """Parses a duration such as ``300ms`` or ``-1.5s`` into nanoseconds."""
    text = value if isinstance(value, str) else ""
    number = text.rstrip("numsh ")
    try:
        return int(float(number) * UNITS[text[len(number) :].strip()])
    except KeyError, ValueError, OverflowError:
        raise _invalid(key, value, 'a duration with a unit, such as "300ms"', at) from None
