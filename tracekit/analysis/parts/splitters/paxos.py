"""Splitters for the rules of Paxos.

Instances are independent, apart from the steps that are taken for all of them.
"""

from functools import partial

from tracekit.analysis.parts.splitter import Partitioner, Splitter
from tracekit.analysis.parts.splitters.choosing import by, columns, keeps_order, of_domain, stops
from tracekit.base.arrays import Bool
from tracekit.checks.paxos.steps import OF_ONE_INSTANCE, Paxos
from tracekit.execution import Execution
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace, having

STEPS = ("paxos.start_ballot", "paxos.prepare", "paxos.promise", *OF_ONE_INSTANCE)
FIELDS = columns("paxos.*")


def _fits(sample: Execution) -> bool:
    """A step that lacks a field casts doubt on the steps of all instances.

    So does a promise from an unknown sender.
    """
    trace = sample.trace
    paxos = sample.derive(Paxos)
    instance = having(trace, "paxos.instance")
    heard = trace.named("paxos.promise") & trace.is_kind(Kind.RECEIVE)
    unclear = (instance & having(trace, "paxos.acceptors")) | (heard & ~having(trace, "peer"))
    is_incomplete = unclear.any() or paxos.unreadable() or paxos.incomplete(*STEPS, "paxos.submit")
    return bool(instance.any()) and keeps_order(trace) and not is_incomplete


def _for_all_instances(chunk: Trace, names: tuple[str, ...] = STEPS) -> Bool:
    relevant = (
        chunk.named(*names) | having(chunk, "paxos.promised", "paxos.acceptors") | stops(chunk)
    )
    return relevant & ~having(chunk, "paxos.instance")


_by_instance = partial(
    Partitioner, rows=of_domain("paxos"), columns=FIELDS, fits=_fits, needs_all_sends=True
)

SPLITTERS = (
    _by_instance(
        "by instance",
        (
            "paxos.agreement",
            "paxos.promise-monotonic",
            "paxos.value-choice",
            "paxos.quorum",
            "paxos.unique-ballot",
        ),
        label=by("paxos.instance", _for_all_instances),
    ),
    # A value that is submitted for any instance goes to every part, and only this rule needs it.
    _by_instance(
        "by instance, with the submitted values",
        ("paxos.validity",),
        label=by("paxos.instance", partial(_for_all_instances, names=(*STEPS, "paxos.submit"))),
    ),
    Splitter("in one part, using only Paxos and messages", ("paxos.*",), columns=FIELDS),
)
