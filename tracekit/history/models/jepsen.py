"""Jepsen's workloads by name.

None needs its own checker: each is a model plus one required check.
"""

from collections.abc import Mapping

from tracekit.base.immutable import public_value
from tracekit.base.usercode import names_file
from tracekit.history.models.model import Model


@public_value
class Workload(Model):
    """A name for a model with its options (`means`) and for the required check (`promises`)."""

    inferred: bool = False
    means: str = ""
    promises: str = ""


def _workload(
    name: str, calls: str, means: str, promises: str, summary: str, values: str
) -> Workload:
    functions = {call: call for call in calls.split()}
    return Workload(
        name,
        f"Jepsen's workload: {summary}",
        functions,
        values=values,
        means=means,
        promises=promises,
    )


JEPSEN: Mapping[str, Workload] = {
    workload.name: workload
    for workload in (
        _workload(
            "long-fork",
            "write read",
            "rw-register:initial=nil",
            "isolation.snapshot",
            "all readers see writes in one order",
            'write: [["w",0,1]]; read returns [["r",0,1],["r",1,null]]',
        ),
        _workload(
            "dirty-reads",
            "write read",
            "rw-register:initial=-1",
            "isolation.read-committed",
            "nobody reads what an aborted transaction wrote",
            "write: the number to write to all rows; read returns the list of all rows: [3,3,3]",
        ),
        _workload(
            "monotonic",
            "inc read",
            "rw-register:initial=-1",
            "isolation.strict-serializable",
            "no counter appears to decrease",
            'inc: the key, and returns its new value, {"3":7}, or {}; read returns {"3":7,"4":-1}',
        ),
        _workload(
            "sequential",
            "write read",
            "rw-register:initial=nil",
            "isolation.strong-session-serializable",
            "a client's inserts become visible in program order",
            "write: the key; read returns the key and its subkeys, last one first: "
            '[7,[null,"7_1","7_0"]]',
        ),
        _workload(
            "total-queue",
            "enqueue dequeue drain",
            "bag",
            "consistency.durability",
            "every enqueued element is dequeued at least once",
            "enqueue: the element; dequeue returns it; drain returns the list of remaining "
            "elements",
        ),
        _workload(
            "set-full",
            "add read",
            "set",
            "consistency.durability",
            "every added element is in the final read",
            "add: the element; read returns the list of all elements",
        ),
    )
}


def workload_named(model: str) -> Workload | None:
    """The workload that ``NAME`` or ``NAME:options`` stands for, if any.

    The name of a Python file stands for none.
    """
    return None if names_file(model) else JEPSEN.get(model.partition(":")[0].strip())
