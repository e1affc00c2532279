"""Says and pictures how the final reads of a key differ, and which replicas lag behind."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from tracekit.base.arrays import isin, order_by
from tracekit.base.immutable import immutable
from tracekit.base.words import shorten_apart
from tracekit.checks.consistency.convergence.final_reads import FinalReads
from tracekit.checks.consistency.history import BEFORE
from tracekit.checks.consistency.session_history import MAX_LISTED, SessionHistory
from tracekit.history.operations import NEVER
from tracekit.history.sessions import UNWRITTEN
from tracekit.results import Violation
lazy from tracekit.checks.consistency.convergence.printed_values import is_collection, parse_result
lazy from tracekit.checks.consistency.convergence.states.differences import describe_members

MAX_SHOWN = 5
"""The number of values and replicas that a sentence names."""
WIDTH = 40
MAX_READS = 8
"""The most reads that a picture shows. Each value gets one before any value gets two."""


@immutable
class _Outcome:
    """One of the values that the final reads of a key returned.

    text: the value as it was returned.
    brief: the part of it in which it differs from the others, if it is long.
    reads: the operations that returned it.
    source: the entry that wrote it, as in `Sessions.source`.
    """

    text: str
    brief: str
    replicas: list[str]
    reads: list[int]
    source: int


def describe_key(history: SessionHistory, final: FinalReads, key: int) -> Violation:
    """The violation for one key: which replica returned which value, and which ones lag behind."""
    rows = np.flatnonzero(final.key == key)
    outcomes = _group_by_value(history, final, key)
    last_write = int(final.last_write[key])

    def rank_by_recency(value: int) -> tuple[bool, int, int]:
        """Values that the last write overwrote rank lowest. Among the others, the majority wins."""
        source = outcomes[value].source
        operations = history.operations
        end = int(operations.end[history.sessions.operation[source]]) if source >= 0 else NEVER
        is_current = source != UNWRITTEN and end >= operations.start[last_write]
        return bool(is_current), len(outcomes[value].replicas), end

    newest = max((value for value in outcomes if value), key=rank_by_recency, default=None)
    stale = [value for value in outcomes if value != newest]
    laggards = [replica for value in stale for replica in outcomes[value].replicas]
    lagging = stale or list(outcomes)

    shown = list(dict.fromkeys([lagging[0], *outcomes]))[:MAX_SHOWN]
    reads = [outcomes[value].reads[-1] for value in shown]
    ties = [(last_write, read, BEFORE) for read in reads]
    facts = {
        "key": history.sessions.names[key],
        "values": {outcome.text: outcome.replicas[:MAX_LISTED] for outcome in outcomes.values()},
        "laggards": laggards[:MAX_LISTED],
    }
    anomaly = "replicas-differ" if len(outcomes) > 1 else "writes-lost"
    summary = _describe(history.key_name(key), [*outcomes.values()], final.unwritten[rows[0]])
    if stale and newest is not None:
        summary += _describe_lack(outcomes[stale[0]], outcomes[newest])
    violation = history.tied(anomaly, summary, ties, facts, reads[0])

    texts = {}
    for value, read in zip(shown, reads, strict=True):
        if outcomes[value].brief != outcomes[value].text:
            text = f"reads {outcomes[value].brief} from {history.object_name(read)}"
            texts[history.event(read)] = texts[history.event(read, completed=True)] = text
    events = [replace(step, text=texts.get(step.event, step.text)) for step in violation.events]
    return replace(violation, events=tuple(events), moment=_draw(history, final, key, lagging))


def _group_by_value(history: SessionHistory, final: FinalReads, key: int) -> dict[int, _Outcome]:
    rows_by_value: dict[int, list[int]] = {}
    for row in np.flatnonzero(final.key == key).tolist():
        rows_by_value.setdefault(int(final.value[row]), []).append(row)
    operation = history.sessions.operation[final.entry]
    texts = [history.answer(operation[group[0]]) for group in rows_by_value.values()]

    outcomes = {}
    groups = zip(rows_by_value.items(), texts, shorten_apart(texts, WIDTH), strict=True)
    for (value, group), text, brief in groups:
        replicas = dict.fromkeys(final.names[replica] for replica in final.replica[group].tolist())
        source = int(history.sessions.source[final.entry[group[0]]])
        outcomes[value] = _Outcome(text, brief, list(replicas), operation[group].tolist(), source)
    return outcomes


def list_values(history: SessionHistory, final: FinalReads, key: int) -> str:
    """Returns what the final reads of a key returned, and where: ``2 (r1, r2), 1 (r3)``."""
    return _list_values([*_group_by_value(history, final, key).values()])


def _list_values(outcomes: list[_Outcome]) -> str:
    return ", ".join(
        f"{outcome.brief} ({', '.join(outcome.replicas[:MAX_SHOWN])})"
        for outcome in outcomes[:MAX_SHOWN]
    )


def _describe_lack(lagging: _Outcome, other: _Outcome) -> str:
    """Returns a sentence on the members that set two long lists apart, if any do."""
    first = parse_result(lagging.text)
    second = parse_result(other.text)
    is_long = max(len(lagging.text), len(other.text)) > WIDTH
    if not (is_long and is_collection(first) and is_collection(second)):
        return ""
    clauses = list(describe_members(first, second, (lagging.replicas[0], other.replicas[0]), ""))
    return f" {', and '.join(clauses)}." if clauses else ""


def _describe(key: str, outcomes: list[_Outcome], is_unwritten: bool) -> str:
    values = _list_values(outcomes)
    opening = f"After the last write to {key}"
    if len(outcomes) > 1:
        return f"{opening}, the replicas still return different values: {values}."
    if is_unwritten:
        return f"{opening}, every replica returns {values}, which nobody wrote."
    return (
        f"{opening}, every replica returns {values}, which is the initial value. "
        "The writes were lost."
    )


def _draw(
    history: SessionHistory, final: FinalReads, key: int, lagging: Sequence[int]
) -> dict[str, Any]:
    """Pictures a key's last write, and what each replica returned afterward.

    lagging: the codes of the values to mark.
    """
    places = np.flatnonzero(final.key == key)[::-1]
    _, distinct = np.unique(
        np.stack([final.replica[places], final.value[places]]), axis=1, return_index=True
    )
    places = places[np.sort(distinct)]
    _, firsts = np.unique(final.value[places], return_index=True)
    places = places[order_by(~isin(np.arange(len(places)), firsts))[:MAX_READS]]
    written = int(final.last_write[key])
    name = history.key_name(key)
    last = f"last write, by {history.client(written)}"
    cells = {
        last: {"text": history.given(written), "event": history.event(written), "wrong": False}
    }
    for place in places[order_by(final.replica[places])].tolist():
        read = int(history.sessions.operation[final.entry[place]])
        column = f"{final.names[int(final.replica[place])]} then returns"
        column += f" (at {history.event(read)})" if column in cells else ""
        wrong = int(final.value[place]) in lagging
        cells[column] = {"text": history.answer(read), "event": history.event(read), "wrong": wrong}

    values = dict.fromkeys(str(cell["text"]) for cell in cells.values())
    return {
        "picture": "table",
        "title": f"The final values of {name}",
        "columns": list(cells),
        "rows": {name: cells},
        "note": (
            "Replicas may differ while writes propagate. Once writes stop, "
            "all must converge on one written value."
        ),
        "colours": {text: number for number, text in enumerate(values)},
    }
