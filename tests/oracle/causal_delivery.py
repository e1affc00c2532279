"""Causal delivery by brute force: the transitive closure of happens-before, and then every pair of
messages.

A run is a list of (process, action, message) in an order in which it can have happened.
"""

from itertools import combinations

import networkx as nx


def _causes(steps):
    """For each message, the others that were sent before it, in happens-before order."""
    sent = {message: row for row, (_, action, message) in enumerate(steps) if action == "send"}
    graph = nx.DiGraph()
    graph.add_nodes_from(range(len(steps)))
    graph.add_edges_from(
        (i, j) for i, j in combinations(range(len(steps)), 2) if steps[i][0] == steps[j][0]
    )
    graph.add_edges_from(
        (sent[m], row) for row, (_, action, m) in enumerate(steps) if action == "deliver"
    )
    return {
        m: {cause for cause in sent if sent[cause] in nx.ancestors(graph, sent[m])} for m in sent
    }


def _first_deliveries(steps):
    delivered = {}
    for process, action, message in steps:
        if action == "deliver" and message not in delivered.setdefault(process, []):
            delivered[process].append(message)
    return delivered


def overtaking(steps):
    """The (process, message) pairs in which the process delivered a cause of the message only
    later.
    """
    causes = _causes(steps)
    return {
        (process, message)
        for process, messages in _first_deliveries(steps).items()
        for message, later in combinations(messages, 2)
        if later in causes[message]
    }


def premature(steps):
    """The (process, message) pairs in which the process had not yet delivered every cause of the
    message.

    A process that never delivers its own messages need not deliver them first.
    """
    causes = _causes(steps)
    pairs = set()
    for process, messages in _first_deliveries(steps).items():
        own = {
            message for sender, action, message in steps if (sender, action) == (process, "send")
        }
        exempt = own if own.isdisjoint(messages) else set()
        pairs |= {
            (process, m) for i, m in enumerate(messages) if causes[m] - {*messages[:i]} - exempt
        }
    return pairs
