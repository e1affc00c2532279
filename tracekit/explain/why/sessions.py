"""Explains a read by the certificate of a consistency model that ignores real time."""

from collections.abc import Iterator
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, order_by
from tracekit.checks.consistency import ladder
from tracekit.checks.consistency.findings import MAX_CERTIFIED
from tracekit.checks.consistency.session_history import session_history
from tracekit.execution import Execution
from tracekit.explain.why.explanation import MAX_MENTIONED, Phrases, Timing, sentence
from tracekit.history.sessions import INITIAL
from tracekit.results import CheckResult, WitnessEvent

RULES = {
    "consistency.sequential": (
        "Sequential consistency preserves each client's program order and ignores real time."
    ),
    "consistency.causal-convergence": (
        "Under causal convergence, a read returns the last write in its causal past, "
        "according to one order of writes that all clients share. Real time is ignored."
    ),
    "consistency.causal-memory": (
        "Under causal memory, each client may see the writes in a different order, "
        "as long as causes precede effects. Real time is ignored."
    ),
    "consistency.causal": (
        "Under causal consistency, a read may return any write that was not overwritten in its "
        "causal past. Real time is ignored."
    ),
    "consistency.pram": (
        "Under PRAM, each client may see the writes in a different order, "
        "as long as each writer's order is preserved. Real time is ignored."
    ),
    "session.read-your-writes": (
        "Read your writes only requires a read to reflect its own client's earlier writes."
    ),
    "session.monotonic-reads": (
        "Monotonic reads only requires a read to reflect what its client has read before."
    ),
    "session.monotonic-writes": (
        "Monotonic writes only forbids seeing one client's writes out of order."
    ),
    "session.writes-follow-reads": (
        "Writes follow reads only orders a write after what its client had read."
    ),
}
"""What each model demands, strongest first."""


class SessionCertificate:
    """The certificate of one check of sessions, in terms of the entries of `Sessions`."""

    def __init__(self, execution: Execution, result: CheckResult) -> None:
        self.history = execution.derive(session_history)
        self.check = result.check
        self.sessions = self.history.sessions
        self.phrases = Phrases(self.history)
        self.certificate: dict[str, Any] = result.certificate or {}
        self._positions: dict[str | None, dict[int, int]] = {}
        self._by_operation = order_by(self.sessions.operation)
        self._operations = self.sessions.operation[self._by_operation]

    def explain(self, operation: int) -> tuple[tuple[str, ...], tuple[WitnessEvent, ...]] | None:
        """The sentences about an operation's read, and the order that they mention.

        None if nothing can be said.
        """
        read = self._find_read(operation)
        if read is None:
            return (
                f"This model constrains only the values that reads return. {RULES[self.check]}",
            ), ()

        source = self.find_source(read)
        if source is None:
            return None

        position = self._order_for(operation)
        missed = self._missed(operation, source, self._writes_of(int(self.sessions.key[read])))
        sentences = [*self._about_source(operation, source, position)]
        sentences += [self._why_missed(write, operation, source, position) for write in missed]
        if "omitted" in self.certificate:
            sentences.append(
                f"The order itself is kept only for histories of up to {MAX_CERTIFIED:,} "
                "operations."
            )
        shown = [one for one in (source, *missed, operation) if one in position]
        order = tuple(map(self.phrases.step, sorted(set(shown), key=position.__getitem__)))
        return (*sentences, RULES[self.check]), order if len(order) > 1 else ()

    def _find_read(self, operation: int) -> int | None:
        bounds = np.array([operation, operation + 1], self._operations.dtype)
        low, high = np.searchsorted(self._operations, bounds)
        entries: list[int] = self._by_operation[low:high].tolist()
        return next((entry for entry in entries if not self.sessions.write[entry]), None)

    @cached_property
    def _named(self) -> dict[str, int]:
        return {
            self.history.event(operation): operation
            for operation in self.sessions.operation.tolist()
        }

    def _order_for(self, operation: int) -> dict[int, int]:
        """The position of each operation in the order that explains this one.

        A cas counts where it reads.
        """
        client = self.history.client(operation) if "views" in self.certificate else None
        if client not in self._positions:
            if client:
                events = self.certificate["views"].get(client, ())
            else:
                events = self.certificate.get("order", ())
            self._positions[client] = {
                self._named[event]: at for at, event in reversed(list(enumerate(events)))
            }
        return self._positions[client]

    @cached_property
    def _writes(self) -> tuple[Int64, Int64]:
        writes = np.flatnonzero(self.sessions.write)
        operations = self.sessions.operation[writes]
        order = order_by(self.sessions.key[writes], self.history.operations.end[operations])
        return self.sessions.key[writes][order].astype(np.int64), operations[order].astype(np.int64)

    def _writes_of(self, key: int) -> Int64:
        """The operations that write a key, by the time at which they finished."""
        keys, operations = self._writes
        low, high = np.searchsorted(keys, [key, key + 1])
        return operations[low:high]

    def find_source(self, read: int) -> int | None:
        """The operation whose value a read returned, or `INITIAL`.

        The result is None if the certificate does not say.
        """
        operation = int(self.sessions.operation[read])
        source = int(self.sessions.source[read])
        if source >= INITIAL:
            return source if source == INITIAL else int(self.sessions.operation[source])
        matched = self.certificate.get("reads_from", {})
        event = self.history.event(operation)
        if event in matched:
            return INITIAL if matched[event] is None else self._named[matched[event]]
        position = self._order_for(operation)
        if self.certificate.get("kind") != "sequence" or operation not in position:
            return None
        earlier = [
            write
            for write in self._writes_of(int(self.sessions.key[read])).tolist()
            if position.get(write, len(self.sessions)) < position[operation]
        ]
        return max(earlier, key=position.__getitem__, default=INITIAL)

    def _missed(self, operation: int, source: int, writes: Int64) -> list[int]:
        """The last writes that look newer than the source and ended before the read started."""
        start = self.history.operations.start
        end = self.history.operations.end
        completed_writes = writes[: np.searchsorted(end[writes], start[operation])]
        done = completed_writes[::-1][: MAX_MENTIONED + 1].tolist()
        newer = [
            write
            for write in done
            if write != source and (source == INITIAL or end[write] > end[source])
        ]
        return [write for write in newer if self.phrases.timing(write, operation) is Timing.BEFORE][
            :MAX_MENTIONED
        ]

    def _about_source(self, operation: int, source: int, position: dict[int, int]) -> Iterator[str]:
        this = f"the {self.phrases.noun(operation)}"
        key = self.history.object_name(operation)
        opening = this.capitalize()
        if self._lists_reads and operation in position:
            if "views" in self.certificate:
                whose = f"{self.history.who(operation)}'s responses"
            else:
                whose = "every response"
            opening = f"In one order that explains {whose}, {this}"
        if source == INITIAL:
            yield f"{opening} sees the initial value of {key}."
            return

        yield f"{opening} sees {self.phrases.name(source)}."
        that = f"That {self.phrases.noun(source)}"
        if self.phrases.is_open(source):
            yield f"{that} {self.phrases.unanswered(source)}, so it may have taken effect."
        elif comparison := self.phrases.compare(source, operation, this):
            yield f"{that} {comparison}."

    @property
    def _lists_reads(self) -> bool:
        return self.certificate.get("kind") in ("sequence", "views", "causal-views")

    def _why_missed(self, write: int, operation: int, source: int, position: dict[int, int]) -> str:
        this = f"the {self.phrases.noun(operation)}"
        fact = f"{self.phrases.name(write)} {self.phrases.compare(write, operation, this)}"
        is_causal = "consistency.causal" in (self.check, *ladder.implied(self.check))
        is_ordered = write in position
        is_arbitrated = is_ordered and self.certificate.get("kind") == "arbitration"

        if is_ordered and source in position and position[write] < position[source]:
            reason = f"it may be ordered before the write that {this} sees"
        elif (
            self._lists_reads
            and operation in position
            and position.get(write, np.inf) > position[operation]
        ):
            reason = f"it may be ordered after {this}"
        elif not is_causal:
            reason = f"this model does not require {this} to return it"
        elif source == INITIAL or is_arbitrated:
            reason = f"it is not in the causal past of {this}"
        else:
            reason = f"it does not lie causally between {this} and the write that {this} sees"
        return sentence(f"{fact}, but {reason}")
