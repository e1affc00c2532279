"""Supplies what the lines of a hash table leave unsaid: their node, and its other neighbor.

elm joins at 40                   node 40
elm's successor is oak            node 40, successor 77 (where oak has joined)
elm's predecessor is 12           node 40, successor 77, predecessor 12
"""

import re
from collections.abc import Mapping
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Int64, combine_codes, concat, inverse_permutation, order_by, unique
from tracekit.base.statements import Assumed
from tracekit.english.absence import find_nobodies
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.linking.names import number_of, resolve_names
from tracekit.inputs.read.descriptions.log import deduplicate, latest
from tracekit.inputs.read.tables.records import as_strings
from tracekit.trace.columns import from_arrow
from tracekit.trace.provenance.guesses import IS_WRONG, VIOLATION, Alternative, Guess
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
from tracekit.vocabulary.dht import EVENTUAL

NODE = "dht.node"
STATUS = "dht.status"
NEIGHBORS = ("dht.successor", "dht.predecessor")
REFERENCES = (*NEIGHBORS, "dht.owner")


def complete_ring(trace: Trace) -> Trace:
    """Completes the events of a hash table. Those with full names state all that they mean."""
    if EVENTUAL in trace:
        trace = _with_whole_states(_with_nodes(trace))
        stored = _strings(trace, "dht.position").only(trace.named("dht.store"))
        trace = _with_strings(trace, "dht.key", _strings(trace, "dht.key").or_else(stored))
    for column in REFERENCES:
        values = _strings(trace, column)
        if nobodies := find_nobodies(values.labels, _strings(trace, NODE).labels):
            trace = _with_strings(trace, column, values.only(~values.among(nobodies)))
    return trace


def _with_nodes(trace: Trace) -> Trace:
    """Puts a process's position where it is left out, or where the process is named instead."""
    is_about_node = trace.named("dht.state", "dht.store")
    hosts = Values.of(trace.process, list(trace.processes)).only(is_about_node).without_unused()
    nodes = _strings(trace, NODE)
    if nodes.present.any():
        positions = _find_only_nodes(trace, nodes)
    else:
        positions = _read_names(hosts.labels)
        # Replicas also join and leave, and have no ring.
        if any(column in trace for column in (*REFERENCES, "dht.position")):
            trace = replace(trace, inferred=(*trace.inferred, _guess_positions()))
    nodes = nodes.or_else(hosts.map(positions.get))

    for column in REFERENCES:
        values = _strings(trace, column)
        trace = _with_strings(trace, column, _as_positions(values, positions, set(nodes.labels)))
    return _with_strings(trace, NODE, nodes)


def _find_only_nodes(trace: Trace, nodes: Values) -> dict[str, str]:
    """Returns the position of each process that has exactly one."""
    width = len(nodes.labels)
    pairs = unique((trace.process.astype(np.int64) * width + nodes.codes)[nodes.present])
    process, node = np.divmod(pairs, width)
    is_only = np.bincount(process)[process] == 1
    only = zip(process[is_only], node[is_only], strict=True)
    return {trace.processes[host]: nodes.labels[own] for host, own in only}


def _read_names(processes: list[str]) -> dict[str, str]:
    """Returns the positions in names such as ``3fa0`` and ``node40``."""
    if all(re.fullmatch(r"(?i)(0x)?[\da-f]+", name) for name in processes):
        return {name: name for name in processes}
    return {name: str(number_of(name)) for name in processes if number_of(name) is not None}


def _guess_positions() -> Guess:
    advice = "mark the position as {node} in one line of each process, or add node={process}"
    other = Alternative(
        IS_WRONG, "no template has `node`", advice, reverses=(VIOLATION,), fields=(NODE,)
    )
    chosen = "the number in a process's name is its position on the ring"
    return Guess(Assumed.READER, chosen, "assumed", advice, [other])


def _as_positions(values: Values, positions: Mapping[str, str], nodes: set[str]) -> Values:
    """Replaces the names of processes, unless the column is one of positions."""
    aliases = resolve_names(values.labels, positions.keys())
    hosts = {name: aliases.get(name, name) for name in values.labels}
    named = {name: positions[host] for name, host in hosts.items() if host in positions}
    if len(named) <= len(nodes.intersection(values.labels)):
        return values
    return values.map(lambda name: named.get(name, name))


def _with_whole_states(trace: Trace) -> Trace:
    """Lets a node keep its neighbors until it names others, leaves or stops."""
    order = order_by(trace.process, trace.seq)
    status = _strings(trace, STATUS)
    is_state = trace.named("dht.state")
    leaves = status.among(("left",))
    incarnation = np.cumsum(trace.is_kind(Kind.CRASH, Kind.RESTART)[order], dtype=np.int64)
    node = _strings(trace, NODE).codes + 1
    groups = combine_codes(trace.process[order], node[order], incarnation)

    def carry(values: Values) -> Values:
        sets = is_state & (values.present | leaves)
        origins: Int64 = concat(order, -1)[latest(sets[order], groups)]
        origins = origins[inverse_permutation(order)]
        return values.take(origins).only(is_state & (origins >= 0))

    for column in NEIGHBORS:
        trace = _with_strings(trace, column, carry(_strings(trace, column)))
    # A line after the node has left may come from a thread that has yet to stop, or from its return.
    in_doubt = Values.constant("leaving", len(trace)).only(carry(status).among(("left",)))
    return _with_strings(trace, STATUS, status.or_else(in_doubt))


def _strings(trace: Trace, column: str) -> Values:
    return deduplicate(as_strings(Values.of_column(trace.get(column), len(trace))))


def _with_strings(trace: Trace, column: str, values: Values) -> Trace:
    columns = {name: own for name, own in trace.columns.items() if name != column}
    if values.present.any():
        columns[column] = from_arrow(values.texts())
    return replace(trace, columns=columns)
