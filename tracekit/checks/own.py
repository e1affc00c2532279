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
    if detail := fields.get("own.detail"):
        summary += f": {detail}"
    else:
        summary += "."

    events = [(at, execution.text(at)) for at in (*_find_message(execution, row, step), row)]
    attributes = _read_attributes(execution)
    facts = {"step": step, "detail": detail, "where": where, ATTRIBUTES: attributes}
    picture = _draw(attributes, trace.event(row)) if attributes else None
    return witness.violation(execution, anomaly, summary, events, facts=facts, moment=picture)


def _find_message(execution: Execution, row: int, step: str) -> list[int]:
    """Returns the send and the receive of the message that a step handled, if it handled one."""
    trace = execution.trace
    is_own_receive = trace.is_kind(Kind.RECEIVE) & (trace.process == trace.process[row])
    receives = np.flatnonzero(is_own_receive[:row]).tolist()
    if not receives or not step.endswith(f" from {trace.fields(receives[-1]).get('peer')}"):
        return []
    return [*execution.happens_before.senders(receives[-1]).tolist(), receives[-1]]


def _read_attributes(execution: Execution) -> dict[str, dict[str, str]]:
    """Returns the value of each attribute at each node that has it."""
    attributes: dict[str, dict[str, str]] = {}
    for row in np.flatnonzero(execution.trace.named("own.attributes")).tolist():
        fields = execution.trace.fields(row)
        node = f"{fields.get('own.node', '?')}{' (down)' if fields.get('own.down') else ''}"
        values = fields.get("own.values")
        for entry in values if isinstance(values, list) else ():
            name, _, value = str(entry).partition("=")
            attributes.setdefault(name, {})[node] = value
    return attributes


def _draw(attributes: Mapping[str, Mapping[str, str]], event: str) -> dict[str, Any]:
    """Returns a table with a column per node. A `PictureTable` would keep only 12 attributes."""
    rows = {}
    for name, values in attributes.items():
        texts = shorten_apart(list(values.values()), MAX_TEXT)
        cells = ({"text": text, "event": event, "wrong": False} for text in texts)
        rows[name] = dict(zip(values, cells, strict=True))
    nodes = list(dict.fromkeys(node for values in attributes.values() for node in values))
    return {"picture": "table", "title": "The nodes at that step", "columns": nodes, "rows": rows}
