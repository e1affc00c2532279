"""Reads and writes a schedule of faults as TOML.

It has one table per fault, as in `EXAMPLE`. A fault begins `at` a time or `after` a step. Without
`for`, it lasts until the clients are done. A fault's `needs` and `takes` list its other keys.

A search also saves the table ``[run]``, with the settings of its short run.
"""

import json
import tomllib
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any

from reference_impls.runtime.faults import FAULTS, FILTERS, Step
from reference_impls.runtime.pace import Pace
from reference_impls.runtime.schedule import Schedule, Scripted, unknown_fault
from reference_impls.runtime.steps import Anchor, StepKind
from tracekit.errors import TracekitError, nearest
from tracekit.protocols import MAX_NODES, Simulation

EXAMPLE = """\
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

UNITS = {"s": 1_000_000_000, "ms": 1_000_000, "us": 1_000, "ns": 1}
SIMULATION_KEYS = {
    "nodes": int, "seed": int, "network": str, "mutant": str, "clients": int, "operations": int,
    "settings": dict,
}  # fmt: skip
TIME_KEYS = {
    "faults_until": "faults_ns", "calm": "calm_ns", "think": "think_ns", "patience": "patience_ns",
}  # fmt: skip
"""The durations in ``[run]``, each with its field of `Pace`."""
ANCHOR_KEYS = {"process": str, "cause": str, "sent": list, "persisted": bool, "number": int}
TYPE_NAMES = {
    int: "a whole number, 0 or more", str: "a string", bool: "true or false", dict: "a table",
    list: "a list of strings",
}  # fmt: skip


def read_schedule(path: Path) -> tuple[Schedule, dict[str, Any]]:
    """Returns a file's schedule, and the fields of `Simulation` that it sets.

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
    run = content.get("run", {})
    entries = content.get("fault", [] if run else None)
    if (
        not isinstance(entries, list)
        or not all(isinstance(table, dict) for table in (*entries, run))
        or content.keys() - {"fault", "run"}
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
        _parse_fault(entry, f"{path}, fault {number}") for number, entry in enumerate(entries, 1)
    ]
    script.sort(key=lambda entry: entry.at_ns)
    pace = _parse_pace(run, script, f"{path}, [run]") if run else None
    saved = {key: value for key, value in run.items() if key in SIMULATION_KEYS}
    return Schedule(script=tuple(script), pace=pace), saved


def format_schedule(schedule: Schedule, simulation: Simulation) -> str:
    """Returns the text of a file from which `read_schedule` gets a short run back."""
    pace = schedule.pace
    assert pace, "only a search writes schedules"
    run = {
        **{key: getattr(simulation, key) for key in SIMULATION_KEYS},
        "keys": pace.keys,
        **{key: _format_time(getattr(pace, name)) for key, name in TIME_KEYS.items()},
        "progress": pace.claims_progress or None,
    }
    tables = [_format_table("[run]", run), *map(_format_fault, schedule.script)]
    return "\n".join(tables)


def _parse_pace(run: Mapping[str, Any], script: Collection[Scripted], at: str) -> Pace:
    types = {**SIMULATION_KEYS, "keys": int, "progress": bool, **dict.fromkeys(TIME_KEYS, str)}
    _require_table(run, types, ("keys", *TIME_KEYS), at)
    if not 1 <= run.get("nodes", 1) <= MAX_NODES:
        raise _invalid("nodes", run["nodes"], f"1 to {MAX_NODES:,}", at)
    if not 1 <= run["keys"] <= MAX_NODES:
        raise _invalid("keys", run["keys"], f"1 to {MAX_NODES:,}", at)
    times = {name: abs(_time(run[key], key, at)) for key, name in TIME_KEYS.items()}
    for entry in script:
        if entry.at_ns and entry.at_ns >= times["faults_ns"]:
            want = f"a time after the fault at {_format_time(entry.at_ns)}"
            raise _invalid("faults_until", run["faults_until"], want, at)
    return Pace(**times, keys=run["keys"], claims_progress=run.get("progress", False))


def _parse_fault(entry: Mapping[str, Any], at: str) -> Scripted:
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
        raise unknown_fault(name, at)

    needs = ["after" if "after" in entry else "at", *FAULTS[name].needs]
    optional = ["for", *FAULTS[name].takes]
    unknown = set(entry) - {"fault", *needs, *optional}
    missing = set(needs) - set(entry)
    if unknown or missing:
        raise TracekitError(
            "TK406",
            f"the fault {name} does not take these keys"
            if unknown
            else f"the fault {name} needs more keys",
            at=at,
            found=", ".join(sorted(unknown)) or f"no {', '.join(sorted(missing))}",
            want=f"{', '.join(needs)}, and optionally {' and '.join(optional)}",
        )

    after = _anchor(entry["after"], at) if "after" in entry else None
    step = Step(
        process=_text(entry.get("process", ""), "process", at),
        groups=_groups(entry.get("groups", []), at),
        rate=_rate(entry.get("rate"), at),
        time_ns=_time(entry.get("time", "0ns"), "time", at),
        drawn=False,
        message=_typed(entry.get("message", ""), str, "message", at),
        anchored=after is not None,
        point=_typed(entry.get("point", 0), int, "point", at),
    )
    if name in FILTERS and len(step.groups) != 2:
        raise _invalid("groups", entry["groups"], "two groups: the senders and the receivers", at)
    if step.point and (after is None or after.process != step.process):
        raise _invalid("point", step.point, "no point, or `after` a step of this process", at)
    at_ns = _time(entry.get("at", "0ns"), "at", at)
    for_ns = _time(entry.get("for", "0ns"), "for", at)
    return Scripted(abs(at_ns), name, step, abs(for_ns), after)


def _anchor(value: object, at: str) -> Anchor:
    table = _typed(value, dict, "after", at)
    _require_table(table, ANCHOR_KEYS, ("process", "cause"), f"{at}, after")
    sent = tuple(sorted(map(str, table.get("sent", ()))))
    kind = StepKind(table["cause"], sent, table.get("persisted", False))
    return Anchor(table["process"], kind, table.get("number", 1))


def _require_table(
    table: Mapping[str, Any], types: Mapping[str, type], needed: Collection[str], at: str
) -> None:
    for key, value in table.items():
        if key not in types:
            near = nearest(key, types)
            raise TracekitError(
                "TK406", f"unknown key {key}", at=at, want=", ".join(types), near=near
            )
        _typed(value, types[key], key, at)
    if missing := [key for key in needed if key not in table]:
        raise TracekitError("TK406", "this table needs more keys", at=at, want=", ".join(missing))


def _typed[T](value: object, wanted: type[T], key: str, at: str) -> T:
    if not isinstance(value, wanted) or (isinstance(value, int) and value < 0):
        raise _invalid(key, value, TYPE_NAMES[wanted], at)
    return value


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


def _format_fault(entry: Scripted) -> str:
    step = entry.step
    fault = FAULTS[entry.fault]
    values = {
        "process": step.process,
        "groups": step.groups,
        "rate": step.rate,
        "time": _format_time(step.time_ns),
        "message": step.message or None,
        "point": step.point or None,
    }
    table: dict[str, Any] = {"fault": entry.fault}
    if entry.after:
        process, kind, number = entry.after
        table["after"] = {"process": process, **kind._asdict(), "number": number}
    else:
        table["at"] = _format_time(entry.at_ns)
    table |= {key: values[key] for key in (*fault.needs, *fault.takes)}
    table["for"] = _format_time(entry.for_ns) if entry.for_ns else None
    return _format_table("[[fault]]", table)


def _format_table(title: str, table: Mapping[str, Any]) -> str:
    lines = [f"{key} = {_format(value)}" for key, value in table.items() if value not in (None, {})]
    return "\n".join([title, *lines, ""])


def _format(value: object) -> str:
    """Apart from tables, TOML spells these values as JSON does."""
    if isinstance(value, Mapping):
        pairs = (f"{key} = {_format(one)}" for key, one in value.items())
        return f"{{ {', '.join(pairs)} }}"
    return json.dumps(value, ensure_ascii=False)


def _format_time(ns: int) -> str:
    unit = next(unit for unit, size in UNITS.items() if ns % size == 0)
    return f"{ns // UNITS[unit]}{unit}"
