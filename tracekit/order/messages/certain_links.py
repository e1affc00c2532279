"""Links a receive without an id to the only send that fits it, if no send can be missing.

Clocks exclude no send here, because they may be what is wrong with the run.
"""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, factorize, isin
from tracekit.order.messages.fitting import ABSENT, STRANGER, Envelopes
from tracekit.order.program import ProgramOrder
from tracekit.trace.schema import NEMESIS, Kind
from tracekit.trace.trace import WEIGHT, Trace


def find_certain_sends(trace: Trace, program: ProgramOrder) -> Int64:
    """Shape (n,): the send that each receive must have, or -1. O(m log m)."""
    send_of = np.full(len(trace), -1, np.int64)
    if _may_hide_sends(trace):
        return send_of
    envelopes = Envelopes.of(trace)
    senders = _list_complete_senders(trace, program, envelopes)
    sends = np.flatnonzero(trace.kind == Kind.SEND)
    receives = np.flatnonzero((trace.kind == Kind.RECEIVE) & isin(envelopes.sender, senders))

    # An unknown addressee, such as "all", may stand for any process.
    to_stranger = envelopes.receiver == STRANGER
    receiver = np.where(to_stranger, ABSENT, envelopes.receiver)
    fits = replace(envelopes, receiver=receiver).fit(sends, receives)
    only = fits.only

    # A receive without a send of its own suggests that some sends of its type are not logged.
    lacks_send = (fits.counts == 0) | _shares_send(only, receiver[receives])
    name = envelopes.name[receives]
    is_certain = (only >= 0) & ~isin(name, name[lacks_send]) & ~to_stranger[only]

    # A send without the receive's name does not show that sends of that type are logged.
    is_certain &= envelopes.name[only] == name
    is_unaddressed = (receiver[only] == ABSENT) & (envelopes.sender[receives] == ABSENT)
    is_certain &= ~(is_unaddressed & (trace.process[only] == trace.process[receives]))
    send_of[receives[is_certain]] = only[is_certain]
    return send_of


def _may_hide_sends(trace: Trace) -> bool:
    """Whether any process may have sends that the trace lacks, whatever the run declares."""
    if trace.outline is not None or WEIGHT in trace:
        return True
    if not trace.complete or trace.byzantine:
        return True
    if trace.set_aside.losses.count or trace.set_aside.describe_relevant(lambda _: True):
        return True
    return any(account.not_understood for account in trace.accounts)


def _list_complete_senders(trace: Trace, program: ProgramOrder, envelopes: Envelopes) -> list[int]:
    """Lists the processes whose sends are all recorded, and `ABSENT` if nobody else can send."""
    with_gaps = set(trace.process[program.rows[program.steps(trace) != 1]].tolist())
    has_events = np.diff(program.starts) > 0
    is_closed = STRANGER not in envelopes.sender and STRANGER not in envelopes.receiver
    senders = []
    for code, name in enumerate(trace.processes):
        if name == NEMESIS:
            continue
        declared = trace.run.coverage.get(name, {})
        is_whole = declared.get("start") and declared.get("end") and code not in with_gaps
        if is_whole and has_events[code] and declared.get("all"):
            senders.append(code)
            continue
        is_closed = False
        if is_whole and has_events[code] and not trace.run.is_described:
            senders.append(code)
    if is_closed and len(senders) >= (trace.run.n or 0):
        senders.append(ABSENT)
    return senders


def _shares_send(send: Int64, receiver: Int64) -> Bool:
    """Whether another receive of the same process has the same send."""
    _, delivery = factorize(combine_codes(send, receiver))
    shares: Bool = (send >= 0) & (np.bincount(delivery)[delivery] > 1)
    return shares
