"""One key's linearization as a pandas frame."""

import pandas as pd

from tracekit.analysis.result import RunResult
from tracekit.base.words import shorten
from tracekit.checks.consistency.history import History, history_of, transactional
from tracekit.checks.consistency.ladder import LINEARIZABLE
from tracekit.errors import TracekitError
from tracekit.execution import Budget
from tracekit.explain.why.orders import Linearization, linearize, timed_subhistories
from tracekit.history.operations import BEGINNING, NEVER, Outcome
from tracekit.report.figures.frames import decode
from tracekit.report.figures.subjects import whole_run


def linearization_frame(result: RunResult, name: int | str | None) -> pd.DataFrame:
    """See `Result.linearization`."""
    execution = whole_run(result)
    history = execution.derive(history_of)
    if not len(history.operations) or transactional(execution):
        raise TracekitError("TK320", "the run has no calls on single objects to put in order")
    key = _find_key(history, name)

    subhistories = execution.derive(timed_subhistories)
    budget = Budget(execution.options.budget_s)
    orders = {} if subhistories is None else linearize(subhistories, {key: NEVER}, budget)
    order = orders.get(key)
    # A queue that is out of order is tried as a bag too, which is not what the caller asks about.
    is_refuted = order and (order.is_prefix or order.part.history.model is not history.model)
    if order and not is_refuted:
        return _tabulate(order)

    if is_refuted:
        problem = f"{history.key_name(key)} is not linearizable as recorded"
    else:
        problem = f"no linearization of {history.key_name(key)} was found"
    step = f'analyze(..., checks=["{LINEARIZABLE}"]) says whether it has one, and why'
    if LINEARIZABLE in result and result[LINEARIZABLE].verdict == "holds":
        step = "a larger budget= may find one, unless no call on it got a response"
    raise TracekitError("TK320", problem, help=step)


def _find_key(history: History, name: int | str | None) -> int:
    _, names = history.keys
    if name in names:
        return names.index(name)
    texts = list(map(str, names))
    if str(name) in texts:
        return texts.index(str(name))
    if name is None and len(names) == 1:
        return 0
    problem = "say which key" if name is None else f"the run has no key {shorten(str(name))}"
    want = "no key, since all calls are on one object" if names == [None] else ", ".join(texts[:20])
    raise TracekitError("TK320", problem, want=shorten(want))


def _tabulate(order: Linearization) -> pd.DataFrame:
    history = order.part.history
    actions = order.part.actions
    calls = actions.operation.tolist()
    index = pd.Index(history.events(actions.operation), name="event")

    def values(texts: list[str]) -> pd.Series:
        return pd.Series([None if text == "nil" else decode(text) for text in texts], index, object)

    columns = {
        "client": list(map(history.client, calls)),
        "f": list(map(history.spelled, calls)),
        "argument": values(list(map(history.given, calls))),
        "result": values(list(map(history.answer, calls))),
        "outcome": [Outcome(one).name.lower() for one in history.operations.outcome[calls]],
        "start": pd.arrays.IntegerArray(actions.start, actions.start == BEGINNING),
        "point": order.points,
        "end": pd.arrays.IntegerArray(actions.end, actions.end == NEVER),
        "state": [order.describe_state(at + 1) or None for at in range(len(calls))],
    }
    frame = pd.DataFrame(columns, index)
    frame.attrs["clock"] = history.operations.real_time.column
    return frame
