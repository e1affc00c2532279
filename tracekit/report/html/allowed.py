"""The answers to "why is this allowed?" that a page carries, for ``static/allowed.js``.

They come from the code behind ``show --why``. Deriving them in the page would need a second
implementation of every model.
"""

from collections.abc import Sequence
from typing import Any

import numpy as np

from tracekit.analysis.result import RunResult
from tracekit.base.arrays import distances_to_nearest, order_by
from tracekit.execution import Execution
from tracekit.report.html.article import Article
from tracekit.report.html.packing import plain
lazy from tracekit.explain.why import explain

# How many operations are explained, in runs of up to what size. Each takes about a millisecond.
MAX_OPERATIONS = 1_000
MAX_EVENTS = 200_000


def explanations(
    result: RunResult, execution: Execution, articles: Sequence[Article]
) -> list[dict[str, Any]]:
    """Explains the operations nearest to the findings, or else the first ones.

    The most relevant come first.
    """
    trace = execution.trace
    if len(trace) > MAX_EVENTS or trace.outline is not None or not len(execution.operations):
        return []
    violations = [(article, article.violation) for article in articles if article.violation]
    # In reverse, so that the first article about a culprit wins.
    anchors = {
        (article.check.check, violation.culprit): article.id
        for article, violation in reversed(violations)
    }
    culprits = [
        trace.find(violation.culprit)
        for article, violation in violations
        if article.check.required and violation.culprit
    ]
    culprit_rows = [row for row in culprits if row is not None]
    rows = execution.operations.row
    rows = rows[order_by(distances_to_nearest(rows, np.sort(culprit_rows or [0])))]

    packed = []
    for row, why in explain(execution, result, rows[:MAX_OPERATIONS].tolist()).items():
        sentences = [why.violation.summary] if why.violation else why.sentences
        anchor = anchors.get((why.check, why.violation.culprit), "") if why.violation else None
        packed.append(
            {
                "event": trace.event(row),
                "subject": why.subject.event,
                "check": why.check,
                "sentences": plain(sentences),
                "order": [[step.event, plain(step.text), step.source] for step in why.order],
                "finding": anchor,
                "assumes": plain(why.rests_on),
            }
        )
    return packed
