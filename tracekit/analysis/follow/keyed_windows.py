"""Windows over many registers.

A long run leaves most of its keys behind, and need not judge those again and again.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

import numpy as np

from tracekit.analysis.parts.judging import Job
from tracekit.analysis.parts.merging import identity
from tracekit.analysis.parts.rows import compacted, conform, stack, where
from tracekit.analysis.parts.splitter import labels_of
from tracekit.analysis.parts.windows import OPEN, STATE, Windows
from tracekit.base.arrays import Bool, isin, unique
from tracekit.base.locations import parse_event
from tracekit.base.statements import Statement, Why
from tracekit.history.operations import pair_calls
from tracekit.order.program import ProgramOrder
from tracekit.results import Violation
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

CHEAPER = 4
"""An idle row takes this many times less memory than one that is analyzed."""


@dataclass
class WindowsByKey(Windows):
    """Sets the kept rows of an idle key aside until that key is used again.

    Linearizability is local to a key.

    idle: each trace has all the kept rows of its keys, and is more than twice as long as the next.
    excused: responses that count as unknown. The check describes only one violation of each key,
        which hides the next.
    """

    idle: list[Trace] = field(default_factory=list)
    excused: Sequence[str] = ()

    def feed(self, chunk: Trace, job: Job, final: bool) -> list[Violation]:
        """Does what `Windows.feed` does."""
        if self.kept is not None and self.idle:
            self.kept = stack([*self._take_keys_of(chunk), self.kept])
        if self.excused:
            chunk = _excuse(chunk, self.excused)
            self.kept = self.kept and _excuse(self.kept, self.excused)

        had_forgotten = self.forgot
        violations = super().feed(chunk, job, final)
        if had_forgotten and violations:
            self._reword_findings(violations)
            violations = list(map(_reword, violations))

        self._set_idle_keys_aside()
        self._stop_if_too_large()
        if self.stopped:
            self.idle = []
        return violations

    def _reword_findings(self, violations: Sequence[Violation]) -> None:
        fresh = set(map(identity, violations))
        for merged in self.findings.values():
            reworded = (
                _reword(one) if identity(one) in fresh else one for one in merged.sums.violations
            )
            merged.sums = replace(merged.sums, violations=tuple(reworded))

    def _set_idle_keys_aside(self) -> None:
        if self.kept is None or "key" not in self.kept:
            return
        is_idle = self._find_idle(self.kept)
        if not is_idle.any():
            return

        self.idle = [*self.idle, compacted(where(self.kept, is_idle))]
        self.kept = where(self.kept, ~is_idle)
        while len(self.idle) > 1 and len(self.idle[-2]) <= 2 * len(self.idle[-1]):
            self.idle[-2:] = [compacted(stack(self.idle[-2:]))]

    def _stop_if_too_large(self) -> None:
        rows = sum(map(len, self.idle))
        limit = CHEAPER * self.max_kept
        if rows > limit:
            why = (
                f"later events may depend on {rows:,} earlier ones, "
                f"but only {limit:,} fit in memory"
            )
            self.stop(Statement(Why.MEMORY, why), "raise --max-memory")

    def _take_keys_of(self, chunk: Trace) -> list[Trace]:
        wanted = unique(labels_of(chunk, "key")[self.splitter.rows(chunk)])
        taken = []
        left = []
        for rows in self.idle:
            # Numbers become strings if a later key is one.
            labels = labels_of(conform(rows, chunk, ["key"]), "key")
            chosen = isin(labels, wanted[wanted >= 0])
            if chosen.any():
                invoke, completion = pair_calls(rows, ProgramOrder.of(rows))[:2]
                chosen[invoke] = chosen[completion] = chosen[invoke] | chosen[completion]
                taken.append(compacted(where(rows, chosen)))
            left.append(where(rows, ~chosen))
        self.idle = [rows for rows in left if len(rows)]
        return taken

    def _find_idle(self, kept: Trace) -> Bool:
        """The rows of the keys whose operations are all old, answered and unmistakable."""
        invoke, completion, doubtful, _ = pair_calls(kept, ProgramOrder.of(kept))
        state = kept.get(STATE)
        assert state is not None, "windows mark the rows that they keep"
        is_idle = np.zeros(len(kept), np.bool_)
        if doubtful.any():
            return is_idle

        start = np.where(invoke >= 0, invoke, completion)
        end = np.where(completion >= 0, completion, invoke)
        labels = labels_of(kept, "key")
        key = np.where(labels[start] >= 0, labels[start], labels[end])

        lacks_a_half = start == end
        has_unclear_key = (key < 0) | ((labels[end] >= 0) & (labels[end] != key))
        is_recent = np.maximum(start, end) >= len(kept) - max(1, self.horizon)
        is_open = state.array[end] == OPEN
        busy_keys = key[lacks_a_half | has_unclear_key | is_recent | is_open]

        is_idle[start] = is_idle[end] = ~isin(key, busy_keys)
        return is_idle


def _excuse(rows: Trace, events: Sequence[str]) -> Trace:
    """Returns the rows with an unknown outcome in place of some responses."""
    names = map(parse_event, events)
    wanted = np.array(
        [(rows.process_code(process) << 40) + seq for process, seq in names if seq is not None],
        np.int64,
    )
    process_and_seq = (rows.process.astype(np.int64) << 40) + rows.seq
    chosen = isin(process_and_seq, wanted) & rows.is_kind(Kind.OK, Kind.FAIL)
    return replace(rows, kind=np.where(chosen, np.int8(Kind.INFO), rows.kind))


def _reword(violation: Violation) -> Violation:
    """A window cannot tell a value that nobody wrote from one that it has forgotten."""
    if violation.anomaly != "unwritten-value":
        return violation
    sentence = (
        "Only recent operations were kept. If an older one wrote this value, "
        "it has since been overwritten."
    )
    return replace(violation, summary=f"{violation.summary} {sentence}")
