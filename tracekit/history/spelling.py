"""Gives the calls of the built-in models one spelling, since logs write ``GET``, ``Get`` and ``get``."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace

import numpy as np
import pyarrow as pa

from tracekit.history.models import MODELS, Model
from tracekit.history.models.jepsen import workload_named
from tracekit.trace.columns import matching
from tracekit.trace.trace import Trace


def fold_call_names(trace: Trace, model: str | Model | None) -> Trace:
    """Puts the names of known calls in lower case. A model of the user's own gets them as they were recorded."""
    f = trace.get("f")
    if f is None or f.texts is None or not matching(f.texts, "[A-Z]").any():
        return trace
    if isinstance(model, Model) or (model and model.partition(":")[0] not in MODELS and not workload_named(model)):
        return trace
    known = {"txn", *(name for builtin in MODELS.values() for name in builtin.functions or ())}
    names = [name.lower() if name.lower() in known else name for name in f.texts.to_pylist()]
    folded = pa.array(names, pa.string()).dictionary_encode()
    codes = np.append(folded.indices.to_numpy(), -1).astype(np.int32)[f.values]
    return replace(trace, columns={**trace.columns, "f": replace(f, values=codes, texts=folded.dictionary)})


def recorded_spellings(recorded: Trace, folded: Trace) -> dict[str, str]:
    """For each name that `fold_call_names` changed, the name in the recording, unless it has several."""
    f = recorded.get("f")
    if folded is recorded or f is None or f.texts is None:
        return {}
    names: list[str] = f.texts.to_pylist()
    spellings = Counter(map(str.lower, names))
    return {name.lower(): name for name in names if spellings[name.lower()] == 1}
