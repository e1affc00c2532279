"""Reports what the simulator found in a user's own protocol, without running the user's code."""

from collections.abc import Mapping
from typing import Any

import numpy as np

from tracekit.base.statements import Statement, Why
from tracekit.base.words import shorten_apart
from tracekit.checks.rules import witness
from tracekit.checks.rules.check import check
from tracekit.checks.rules.gaps import gap_or_open_end
from tracekit.checks.rules.picture_table import MAX_TEXT
from tracekit.execution import Execution, Options
from tracekit.results import ATTRIBUTES, CheckResult, Violation
from tracekit.trace.provenance.marks import INVARIANT_STEPS
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
from tracekit.vocabulary.own import FAILURES


def _applies(execution: Execution) -> bool:
    trace = execution.trace
    return INVARIANT_STEPS in trace.run.other or "own.violation" in trace.names


@check("own.invariant", applies=_applies, asked=lambda options: True)
def invariant(execution: Execution, options: Options) -> CheckResult:
    """The protocol's invariant holds after every step, and no handler raises."""
    trace = execution.trace
    steps = trace.run.other.get(INVARIANT_STEPS)
    examined = {"steps": steps} if type(steps) is int and steps > 0 else {}
    failures = np.flatnonzero(trace.named("own.violation")).tolist()
    if failures:
        violation = _describe(execution, failures[0])
        return CheckResult(examined, (violation,), len(failures))
    if not examined:
        why = Statement(Why.NOTHING_EXAMINED, "the run does not say that the invariant was tested")
        return CheckResult(reasons=(why,))
    missing = gap_or_open_end(execution)
    return CheckResult(reasons=(missing,)) if missing else CheckResult(examined)


def _describe(execution: Execution, row: int) -> Violation:
    trace = execution.trace
    fields = trace.fields(row)
    anomaly = str(fields.get("own.anomaly"))
    if anomaly not in FAILURES:
        anomaly = "broken-invariant"
    step = str(fields.get("own.step") or "took a step")
    summary = f"{trace.processes[trace.process[row]]} {FAILURES[anomaly]} when it {step}"
    if where := fields.get("own.where"):
        summary += f" ({where})"
    detail = fields.get("own.detail")
    lead = ". It requires" if anomaly == "broken-invariant" else ""
    summary += f"{lead}: {detail}" if detail else "."

    events = [(at, execution.text(at)) for at in (*_find_message(execution, row, step), row)]
    nodes = _find_nodes(trace)
    attributes = _read_attributes(trace, nodes)
    facts = {"step": step, "detail": detail, "where": where, ATTRIBUTES: attributes}
    picture = _draw(attributes, nodes) if attributes else None
    return witness.violation(execution, anomaly, summary, events, facts=facts, moment=picture)


def _find_message(execution: Execution, row: int, step: str) -> list[int]:
    """Returns the send and the receive of the message that a step handled, if it handled one."""
    trace = execution.trace
    is_own_receive = trace.is_kind(Kind.RECEIVE) & (trace.process == trace.process[row])
    receives = np.flatnonzero(is_own_receive[:row]).tolist()
    if not receives or not step.endswith(f" from {trace.fields(receives[-1]).get('peer')}"):
        return []
    return [*execution.happens_before.senders(receives[-1]).tolist(), receives[-1]]


def _find_nodes(trace: Trace) -> dict[str, str]:
    """Returns the event that has each node's attributes, by the node's heading: ``n3 (down)``."""
    nodes = {}
    for row in np.flatnonzero(trace.named("own.attributes")).tolist():
        fields = trace.fields(row)
        status = " (down)" if fields.get("own.down") else ""
        nodes[f"{fields.get('own.node', '?')}{status}"] = trace.event(row)
    return nodes


def _read_attributes(trace: Trace, nodes: Mapping[str, str]) -> dict[str, dict[str, str]]:
    """Returns the value of each attribute at each node that has it."""
    attributes: dict[str, dict[str, str]] = {}
    lists = trace.lists("own.values")
    for node, event in nodes.items():
        for entry in (lists and lists.at(trace.row(event))) or ():
            name, _, value = str(entry).partition("=")
            attributes.setdefault(name, {})[node] = value
    return attributes


def _draw(attributes: Mapping[str, Mapping[str, str]], nodes: Mapping[str, str]) -> dict[str, Any]:
    """Returns a table with a column per node. A `PictureTable` would keep only 12 attributes."""
    rows: dict[str, dict[str, Any]] = {name: {} for name in attributes}
    for name, values in attributes.items():
        distinct = list(dict.fromkeys(values.values()))
        texts = shorten_apart(distinct, MAX_TEXT)
        for node, value in values.items():
            number = distinct.index(value)
            text = texts[number].replace(" / ", " /\N{NO-BREAK SPACE}")  # That would split a cell.
            hue = number if len(distinct) > 1 else None
            rows[name][node] = {"text": text, "event": nodes[node], "wrong": False, "hue": hue}
    title = "The nodes at that step"
    return {"picture": "table", "title": title, "columns": list(nodes), "rows": rows}
