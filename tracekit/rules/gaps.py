"""Whose silence means something: why a process may have done what it does not record."""

from __future__ import annotations

from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, isin, unique
from tracekit.base.words import count
from tracekit.execution import Execution
from tracekit.order.recovered import own_components
from tracekit.trace.schema import NEMESIS, Kind

ANYBODY = -1
PLACES = ("message", "peer", "seq")


def gaps_in_seq(execution: Execution, processes: NDArray[np.integer[Any]] | None = None) -> str:
    """Where places (seq) show that events were not recorded; empty where none do. processes: codes; None: all."""
    trace = execution.trace
    rows = execution.program_order.gaps(trace)
    if processes is not None:
        rows = rows[isin(trace.process[rows], processes)]
    if not len(rows):
        return ""
    where = f"before {trace.event(int(rows[0]))}" + (f" and in {len(rows) - 1:,} more places" if len(rows) > 1 else "")
    return f"events {where} are not recorded (gaps in seq)"


def missing_rows(execution: Execution) -> int | None:
    """How many events are visibly missing: set aside, or left out of places (seq). None: fields were set aside."""
    trace, program = execution.trace, execution.program_order
    if any(entry.field is not None for entry in trace.set_aside.first):
        return None
    left_out = 0 if program.counted else int(np.maximum(program.steps(trace) - 1, 0).sum())
    return trace.set_aside.count + left_out


def cut_off(execution: Execution) -> str:
    """Why some process's last events may be missing though later ones of others are there; empty where that cannot be.

    A file without the mark of its end may have lost that. One that was written as things happened has then lost what
    nothing recorded follows from; not so several logs behind each other. They show by each process's rows standing
    together, or by a receive before its send.
    """
    trace = execution.trace
    if trace.complete:
        return ""
    blocks = np.count_nonzero(np.diff(trace.process)) + 1 == len(unique(trace.process)) > 1
    rows = execution.messages.receives
    if blocks or bool((execution.messages.send_of[rows] > rows).any()):
        return "the file is not marked complete, and does not stand in the order in which things happened"
    return ""


def may_miss_events(execution: Execution) -> str:
    """Why any event may be missing from the recording; empty where none can be. See also `tracekit.rules.gaps`."""
    trace = execution.trace
    if trace.set_aside.count:
        return f"{trace.set_aside.count:,} rows or fields were set aside"
    if not trace.complete:
        return "the file is not marked complete"
    if trace.run.partial:
        return f"the start or end of {', '.join(sorted(trace.run.partial)[:3])} is not recorded"
    return gaps_in_seq(execution)


class Silence:
    """The absence of an event is evidence only at a process that is declared recorded from start to end, of which
    nothing is missing in between, and which records other events of that sort."""

    def __init__(self, execution: Execution) -> None:
        self.execution, self.trace = execution, execution.trace
        self._known: dict[tuple[int, Kind, int], str] = {}

    def explains(self, kind: Kind, process: Int64, name: Int64) -> tuple[Bool, str]:
        """Which of some events may have happened though they are not recorded, and why the first of these may.

        process, name: where each would be (`ANYBODY`: not known), and its name as a code; -1: none.
        """
        pairs, which = np.unique(np.stack([process, name]), axis=1, return_inverse=True)
        why = [self._excuse(int(p), kind, int(n)) for p, n in pairs.T]
        may = np.array([bool(reason) for reason in why], np.bool_)[which.reshape(-1)]
        return may, why[which.reshape(-1)[may.argmax()]] if len(may) else ""

    def _excuse(self, process: int, kind: Kind, name: int) -> str:
        """Why such an event may be missing; empty where it cannot."""
        if process == ANYBODY:
            everybody = [p for p, name in enumerate(self.trace.processes) if name != NEMESIS]
            return next(filter(None, (self._excuse(p, kind, name) for p in everybody)), "")
        key = process, kind, name
        if key not in self._known:
            self._known[key] = self._everywhere or self._of_process(process) or self._of_sort(process, kind, name)
        return self._known[key]

    @cached_property
    def declared_whole(self) -> Bool:
        """Shape (processes,): which are declared recorded from start to end, where no row was set aside."""
        sound = self.trace.complete and not self.trace.set_aside.describe_relevant(lambda name: False)
        ends = [self.trace.run.coverage.get(name, {}) for name in self.trace.processes]
        return np.array([bool(sound and end.get("start") and end.get("end")) for end in ends], np.bool_)

    @cached_property
    def unseen_receipts(self) -> str:
        """Why a message may have been received before its first recorded receipt; empty where all receipts are recorded
        or channels are declared to deliver each message once."""
        trace, nameless = self.trace, self.execution.messages.nameless[1]
        if trace.run.channels.get("reliable"):
            return ""
        late = sorted(name for name, ends in trace.run.coverage.items() if ends.get("start") is False)
        return (
            trace.set_aside.describe_relevant(lambda name: name in ("message", "seq"))
            or (f"{count(len(nameless), 'receive')} without a message id" if len(nameless) else "")
            or (f"the start of {', '.join(late[:3])} is not recorded" if late else gaps_in_seq(self.execution))
        )

    @cached_property
    def _everywhere(self) -> str:
        spoiled = self.trace.set_aside.describe_relevant(lambda name: name in PLACES)
        return spoiled or ("" if self.trace.complete else "the file is not marked complete")

    def _of_process(self, process: int) -> str:
        rows = self.execution.program_order.of_process(process) if process >= 0 else ()
        if not len(rows):
            return "nothing is recorded of its process"
        name = self.trace.processes[process]
        ends = self.trace.run.coverage.get(name, {})
        if not (ends.get("start") and ends.get("end")):
            return f"the start or end of {name} may not be recorded (`coverage` in tracekit.run declares that it is)"
        gaps = self._gaps[self.trace.process[self._gaps] == process]
        if len(gaps):
            return f"events before {self.trace.event(int(gaps[0]))} are not recorded (gaps in seq)"
        counted = self._own[rows] > np.arange(len(rows)) + 1
        return f"the vector clock of {name} counts events that are not recorded" if counted.any() else ""

    @cached_property
    def _gaps(self) -> Int64:
        return self.execution.program_order.gaps(self.trace)

    @cached_property
    def _own(self) -> Int64:
        return own_components(self.trace)

    def _of_sort(self, process: int, kind: Kind, name: int) -> str:
        trace, names, who = self.trace, self.trace.get("name"), self.trace.processes[process]
        if names is None or name < 0:
            return f"{who} may leave out some sort of messages (they have no `name`)"
        if ((trace.process == process) & (trace.kind == kind) & (names.values == name)).any():
            return ""
        return f"{who} records no {kind.label} of {names.text(name)}"
