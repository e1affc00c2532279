"""Groups a database's log of one row per statement into one operation per transaction."""

from collections.abc import Mapping

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, concat, order_by
from tracekit.inputs.parse.values import Values

STEPS = {"read": "r", "write": "w"}
BOUNDS = ("begin", "commit", "abort")


def transactions(
    columns: Mapping[str, Values], kinds: Values, autocommits: Bool | None = None
) -> tuple[Int64, dict[str, Values]]:
    """Returns the last row of each transaction, and its columns as an operation. O(n log n).

    columns: those of the statements, including `end` and perhaps `start`.
    kinds: ok, fail or info for each statement.
    autocommits: which statements commit by themselves if no begin or ending encloses them.
    """
    order = order_by(_identities(columns["process"]), _identities(columns["transaction"]))
    sorted_columns = {name: values.take(order) for name, values in columns.items()}
    f = sorted_columns["f"]
    ok = kinds.among(["ok"])[order]
    failed = kinds.among(["fail"])[order]
    if autocommits is None:
        autocommits = f.among(["begin"]).any() | ~columns["transaction"].present
    first, alone = _boundaries(sorted_columns, autocommits[order])
    last = concat(first[1:], len(order)) - 1
    commits = (f.among(["commit"]) | alone)[last]
    aborted = f.among(["abort"])[last] | (commits & failed[last])

    # After an error, some databases respond to a commit by rolling back.
    committed = commits & np.logical_and.reduceat(ok, first)
    steps = _steps(
        sorted_columns, ~f.among(BOUNDS) & (ok | (~f.among(["read"]) & (alone | ~failed))), first
    )
    operation = {
        name: sorted_columns[name].take(first if name == "start" else last)
        for name in {"process", "start", "end"} & {*sorted_columns}
    }
    outcome = Values.of(
        np.select([aborted, committed], [0, 1], 2).astype(np.int32), ["fail", "ok", "info"]
    )
    operation |= {
        "f": Values.constant("txn", len(first)),
        "argument": steps,
        "answer": steps,
        "outcome": outcome,
    }
    in_turn = np.argsort(order[last])
    return order[last][in_turn], {
        name: values.take(in_turn) for name, values in sorted(operation.items())
    }


def _identities(values: Values) -> NDArray[np.int32]:
    """Returns codes that are equal exactly if the values are."""
    return Values.of_texts(values.texts()).codes


def _boundaries(of: Mapping[str, Values], autocommits: Bool) -> tuple[Int64, Bool]:
    """Returns where each transaction starts, and which statements are outside any.

    Those statements commit automatically.
    """
    begins = of["f"].among(["begin"])
    ends = of["f"].among(["commit", "abort"])
    another = np.diff([_identities(of["process"]), _identities(of["transaction"])]).any(axis=0)
    opens = begins | concat(True, another | ends[:-1])
    bounded = np.logical_or.reduceat(begins | ends, np.flatnonzero(opens))[np.cumsum(opens) - 1]
    alone = ~bounded & autocommits
    return np.flatnonzero(opens | alone), alone


def _steps(of: Mapping[str, Values], kept: Bool, first: Int64) -> Values:
    """Returns each transaction's kept statements as a list of [f, key, value]."""
    key, given, got = (
        of.get(name, Values.absent(len(kept))) for name in ("key", "argument", "answer")
    )
    reads = of["f"].among(["read"])
    parts = of["f"].map(lambda f: STEPS.get(f, f)), key, got.only(reads).or_else(given.only(~reads))
    steps = np.stack(
        [np.fromiter([*part.items, None], object)[part.codes[kept]] for part in parts], axis=1
    )
    lists = np.split(steps, (np.cumsum(kept) - kept)[first[1:]])
    return Values.of(np.arange(len(first), dtype=np.int32), [some.tolist() for some in lists])
