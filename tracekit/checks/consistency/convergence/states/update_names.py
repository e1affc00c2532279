"""Names an update by the client's call that made it: ``remove 2`` says more than ``n1#40``."""

import numpy as np

from tracekit.base.arrays import Int64, inverse_permutation, isin, order_by
from tracekit.base.words import shorten
from tracekit.checks.consistency.convergence.final_reads import find_writes
from tracekit.checks.consistency.convergence.states.replicas import DELIVER
from tracekit.execution import Execution

WIDTH = 30


class UpdateNames:
    """The names of a run's updates. Get it through `execution.derive`."""

    def __init__(self, execution: Execution) -> None:
        self._execution = execution
        self._origins, self._calls = _find_origins(execution)
        self._update = execution.trace.get("replica.update")

    def describe_call(self, row: int) -> str:
        """Returns a client's call with its argument: ``write 247``."""
        fields = self._execution.trace.fields(row)
        return shorten(f"{fields.get('f', 'write')} {fields.get('value', '')}".strip(), WIDTH)

    def describe(self, row: int) -> str:
        """Returns the name of the update that a delivery applies."""
        call = self.find_call(row)
        if call is not None:
            return self.describe_call(call)
        fields = self._execution.trace.fields(row)
        if "replica.update" in fields:
            return shorten(f"update {fields['replica.update']}", WIDTH)
        return shorten(f"value {fields['value']}", WIDTH) if "value" in fields else "an update"

    def find_call(self, row: int) -> int | None:
        """Returns the row of the call whose update a delivery applies, if messages show it."""
        update = self._update
        if update is None or update.at(row) is None:
            return None
        calls = self._calls[update.array[self._origins] == update.array[row]]
        return int(calls[0]) if len(calls) == 1 else None


def _find_origins(execution: Execution) -> tuple[Int64, Int64]:
    """Returns the rows of the deliveries that a client's write caused, and of those calls."""
    trace = execution.trace
    nothing = np.empty(0, np.int64)
    if not all(field in trace for field in ("f", "message", "replica.update")):
        return nothing, nothing
    order = execution.happens_before
    operations = execution.operations
    writes = find_writes(operations)[0]
    if order.recovered is not None or not writes.any():
        return nothing, nothing

    # If several deliveries follow one receive, it is not known which the request made.
    deliveries = np.flatnonzero(trace.named(DELIVER) & trace.columns["replica.update"].filled)
    receives, first, counts = np.unique(
        order.last_receive[deliveries], return_index=True, return_counts=True
    )
    is_alone = (receives >= 0) & (counts == 1)
    origins = deliveries[first[is_alone]]
    send_of = order.messages.send_of
    requests = send_of[order.receives[receives[is_alone]]]

    # A backup forwards a request to the primary with its very next event.
    program = execution.program_order.rows
    place = inverse_permutation(program)
    previous = program[place[requests] - 1]
    is_replica = isin(trace.process[requests], trace.process[deliveries])
    is_forwarded = (
        is_replica & (execution.program_order.index[requests] > 0) & (send_of[previous] >= 0)
    )
    requests = np.where(is_forwarded, send_of[previous], requests)

    by_place = order_by(place[operations.row])
    latest = np.searchsorted(place[operations.row[by_place]], place[requests], side="right") - 1
    calls = by_place[latest]
    sender = trace.process[requests]
    is_client = (operations.process[calls] == sender) & ~isin(sender, trace.process[deliveries])
    is_request = (latest >= 0) & is_client & writes[calls]
    return origins[is_request], operations.row[calls[is_request]]
