"""Gives calls and values one spelling, as logs write ``GET`` and ``get``, or ``1.0`` and ``1``."""

from collections import Counter
from dataclasses import replace

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import concat
from tracekit.base.arrow_functions import dictionary_encode, from_strings
from tracekit.history.canonical import BARE_LIST, GROUPED, has_unusual_numbers
from tracekit.history.models import MODELS, Model
from tracekit.history.models.jepsen import workload_named
from tracekit.trace.columns import Column, ListColumn, matching, numbers_of
from tracekit.trace.trace import VALUE_SPELLING, Trace
lazy from tracekit.history.numerals import settle_numerals
lazy from tracekit.history.printed import settle_printed

NUMERIC_MODELS = ("bank", "counter", "monotonic", "priority-queue")


def _is_users_own(model: str | Model | None) -> bool:
    if isinstance(model, Model):
        return True
    return bool(model and model.partition(":")[0] not in MODELS and not workload_named(model))


def settle_values(trace: Trace, model: str | Model | None) -> Trace:
    """Spells the numbers in values alike if they are the same value.

    A model of the user's own always gets numbers.
    """
    if "value" in trace and any(
        _may_be_printed(trace.get(name)) for name in ("value", VALUE_SPELLING)
    ):
        trace = settle_printed(trace, has_start="initial=" in str(model))
    steps = trace.columns.get("txn")
    members = steps.items if isinstance(steps, ListColumn) and isinstance(steps.items, dict) else {}
    if VALUE_SPELLING not in trace and not any(
        map(has_unusual_numbers, (trace.get("value"), members.get("value")))
    ):
        return trace
    return settle_numerals(
        trace, are_numbers=_is_users_own(model) or str(model).startswith(NUMERIC_MODELS)
    )


def _may_be_printed(value: Column | None) -> bool:
    if value is None or value.texts is None:
        return False
    return bool(matching(value.texts, f"{GROUPED}|{BARE_LIST}").any())


def _has_capitals(texts: pa.Array) -> bool:
    # A look at the bytes usually saves compiling the expression. A slice has others' bytes too.
    data = bytes(texts.buffers()[2] or b"")
    return data != data.lower() and bool(matching(texts, "[A-Z]").any())


def fold_call_names(trace: Trace, model: str | Model | None) -> Trace:
    """Puts the names of known calls in lower case.

    A model of the user's own gets them as they were recorded.
    """
    f = trace.get("f")
    if f is None or f.texts is None or not _has_capitals(f.texts):
        return trace
    if _is_users_own(model):
        return trace
    known = {"txn", *(name for builtin in MODELS.values() for name in builtin.functions or ())}
    names = [name.lower() if name.lower() in known else name for name in f.texts.to_pylist()]
    folded = dictionary_encode(from_strings(names))
    codes = concat(numbers_of(folded.indices), np.int32(-1))[f.array]
    return replace(
        trace,
        columns={**trace.columns, "f": replace(f, stored_values=codes, texts=folded.dictionary)},
    )


def recorded_spellings(recorded: Trace, folded: Trace) -> dict[str, str]:
    """The recorded spelling of each name that `fold_call_names` changed, unless it has several."""
    f = recorded.get("f")
    if folded is recorded or f is None or f.texts is None:
        return {}
    names: list[str] = f.texts.to_pylist()
    spellings = Counter(map(str.lower, names))
    return {name.lower(): name for name in names if spellings[name.lower()] == 1}
