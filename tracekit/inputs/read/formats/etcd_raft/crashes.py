"""Finds the steps that a crash undid.

The library traces a step when it takes it in memory, and a message when it queues it. The
application saves and sends them after the next `Ready`. A server that crashes before then
legitimately forgets a term, a vote or entries.
"""

from collections import Counter, defaultdict
from collections.abc import Sequence

from tracekit.inputs.read.formats.etcd_raft.events import Event, Message


def undone_lines(events: Sequence[Event]) -> set[int]:
    """Returns the lines between a server's restart state and its crash. O(n).

    They are not returned if a peer heard of them.
    """
    received = {event.message for event in events if not event.sends}
    delivered = Counter(
        event.message
        for event in events
        if event.message and event.sends and event.message in received
    )
    incarnations = defaultdict[str, list[Event]](list)
    ended: dict[str, list[Event]] = {}
    undone: set[int] = set()
    for event in events:
        if event.name == "InitState":
            ended[event.process] = incarnations.pop(event.process, [])
        elif event.name == "BecomeFollower" and event.process in ended:
            undone.update(
                lost.line for lost in _unsaved_events(ended.pop(event.process), event, delivered)
            )
        if event.process not in ended:
            incarnations[event.process].append(event)
    return undone


def _unsaved_events(
    incarnation: Sequence[Event], loaded: Event, delivered: Counter[Message]
) -> Sequence[Event]:
    """Returns an incarnation's events after it last handed over the state that the next one loaded.

    delivered: for each message that was received, how often an identical one was sent.
    """
    sent = Counter[Message]()
    for at, event in reversed(list(enumerate(incarnation))):
        same = (event.term, event.vote, event.length) == (loaded.term, loaded.vote, loaded.length)
        if same and (event.name == "Ready" or at == 0):
            return incarnation[at + 1 :]
        if event.message and event.sends:
            sent[event.message] += 1
            # no other send explains its receipt
            if sent[event.message] == delivered[event.message]:
                break
    return ()
