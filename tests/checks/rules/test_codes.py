"""Every reason and assumption that a family of checks gives has a code, also when the recording is
damaged.
"""

from collections.abc import Iterator
from dataclasses import replace

import numpy as np
import pytest

from tests.support.examples import options, recording
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.execution import Execution
from tracekit.registry import checks
from tracekit.trace.trace import Trace

WITH_EXAMPLE = [
    name
    for name, check in checks().items()
    if check.run.__module__.startswith("tracekit.checks.") and "Example" in check.page
]


def damaged(trace: Trace, keep_fields: bool) -> Iterator[Trace]:
    """The trace itself, then without each of its domain fields, then without its first or last
    event.

    keep_fields: for checks of an expression, where a missing field is the user's error.
    """
    yield trace
    for name in (name for name in trace.columns if "." in name and not keep_fields):
        yield replace(
            trace,
            columns={other: column for other, column in trace.columns.items() if other != name},
        )
    rows = np.arange(len(trace))
    for kept in (rows[1:], rows[:-1]):
        yield replace(trace.select(kept), complete=False)


@pytest.mark.sweep(quick=3, slow=43)
@pytest.mark.parametrize("name", WITH_EXAMPLE)
def test_reasons_and_assumptions_have_codes(name: str) -> None:
    check = checks()[name]
    events = check.page["Example"].partition("\n\n")[0]
    for trace in damaged(recording(events), keep_fields=check.asked is not None):
        execution = Execution(trace)
        if not check.applies(execution) or any(column not in trace for column in check.columns):
            continue
        result = check.run(execution, options(events))
        assert without_code(result.reasons, Why) == []
        assert without_code((*result.rests_on, *result.broken_assumptions), Assumed) == []


def without_code(sentences, codes):
    return [
        one for one in sentences if not (isinstance(one, Statement) and isinstance(one.code, codes))
    ]
