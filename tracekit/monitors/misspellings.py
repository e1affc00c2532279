"""Finds the names in a monitor that match no event, but nearly do.

A name that resembles none in the run may simply not have happened.
"""

import dis
import inspect
from collections.abc import Callable, Iterable, Iterator, Sequence
from types import CodeType
from typing import Any

from tracekit.base.arrays import unique
from tracekit.base.spelling import is_near_miss
from tracekit.base.statements import Statement, Why
from tracekit.execution import Execution
from tracekit.monitors.events import NotRecorded, Pattern, partition, select
from tracekit.trace.trace import Trace


class Misspellings:
    """The doubtful names of one monitor.

    doubt: names them, or is None if there are none.
    """

    def __init__(
        self,
        execution: Execution,
        patterns: Sequence[Pattern],
        functions: Iterable[Callable[..., Any]],
        per: str | Sequence[str],
    ) -> None:
        meant = _find_meant(list_names(execution.trace), patterns, functions)
        self.doubt: Statement | None = None
        self._groups: set[str] | None = None
        if not meant:
            return
        clauses = (f"`{name}` (did you mean `{near[0]}`?)" for name, near in meant.items())
        step = ", and ".join(f"replace `{name}` with `{near[0]}`" for name, near in meant.items())
        self.doubt = Statement(
            Why.AMBIGUOUS, f"no event is named {' or '.join(clauses)}", step=step
        )
        missed = select(execution, [Pattern(tuple(near), {}) for near in meant.values()])
        try:
            self._groups = set(partition(list(missed), per))
        except NotRecorded:
            self._groups = None  # They may belong to any group.

    def doubt_group(self, label: str) -> Statement | None:
        """Returns the doubt if one of the events that may be meant belongs to a group."""
        return self.doubt if self._groups is None or label in self._groups else None


def list_names(trace: Trace) -> list[str]:
    """Returns the names of a run's events and operations."""
    names: list[str] = []
    for column in (trace.get("name"), trace.get("f")):
        if column is not None and column.texts is not None:
            names += map(column.text, unique(column.array[column.filled]).tolist())
    return names


def _find_meant(
    recorded: Sequence[str], patterns: Sequence[Pattern], functions: Iterable[Callable[..., Any]]
) -> dict[str, list[str]]:
    """Returns, for each doubtful name, the recorded ones that it resembles."""
    selected = {name for name in recorded if any(pattern.fits(name) for pattern in patterns)}
    others = set(recorded) - selected
    declared = [name for pattern in patterns for name in pattern.names]
    candidates = dict.fromkeys(declared, others)
    for function in filter(inspect.isfunction, map(inspect.unwrap, functions)):
        for name in _find_compared_names(function.__code__):
            candidates.setdefault(name, selected)

    meant = {}
    for name, among in candidates.items():
        if any(map(Pattern((name,), {}).fits, recorded)):
            continue
        if near := sorted(other for other in among if _resembles(name, other)):
            meant[name] = near
    return meant


def _resembles(written: str, recorded: str) -> bool:
    """Also true for ``grant`` and ``lock.grant``, and for ``lokc.*`` and ``lock.grant``."""
    family, _, last = recorded.rpartition(".")
    part = family if written.endswith("*") else last
    return is_near_miss(written, recorded) or is_near_miss(written, part)


def _find_compared_names(code: CodeType) -> Iterator[str]:
    """Yields the strings in tests such as ``event.name == "a"`` and ``event.name in ("a", "b")``."""
    steps = list(dis.get_instructions(code))
    for attribute, constant, test in zip(steps, steps[1:], steps[2:], strict=False):
        reads_name = attribute.opname == "LOAD_ATTR" and attribute.argval == "name"
        compares = constant.opname == "LOAD_CONST" and test.opname in ("COMPARE_OP", "CONTAINS_OP")
        if reads_name and compares:
            value = constant.argval
            members = value if isinstance(value, tuple | frozenset) else [value]
            yield from sorted(member for member in members if isinstance(member, str))
    for inner in filter(inspect.iscode, code.co_consts):
        yield from _find_compared_names(inner)
