"""Tells a torn line from a shorter message that each log of a run has only once."""

from collections import Counter
from dataclasses import replace

from tracekit.trace.provenance.accounts import NEAR
from tracekit.trace.trace import SetAsides, Trace


def without_shorter_messages(run: Trace) -> Trace:
    """Takes the fragments for chatter that break off at the same word in several logs."""
    fragments = [shape for account in run.accounts for shape in account.shapes if shape.breaks_at]
    logs = Counter(shape.breaks_at for shape in fragments)
    suspects = [shape for shape in fragments if shape.fields and shape.count == 1]
    cleared = [shape for shape in suspects if logs[shape.breaks_at] > 1]
    if not cleared:
        return run

    accounts = []
    for account in run.accounts:
        shapes = (replace(one, fields=()) if one in cleared else one for one in account.shapes)
        accounts.append(replace(account, shapes=tuple(shapes)))
    counts = Counter(run.set_aside.counts) - Counter({NEAR: len(cleared)})
    places = {shape.place for shape in cleared}
    entries = [one for one in run.set_aside.first if one.reason != NEAR or one.place not in places]
    return replace(run, accounts=tuple(accounts), set_aside=SetAsides(dict(counts), tuple(entries)))
