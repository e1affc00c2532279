"""Converts the micro-operations of transactions from lists and from JSON to the column `txn`."""

from __future__ import annotations

import json
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.arrays import unique
from tracekit.trace.columns import AnyColumn, Column, from_arrow

STEP = pa.struct({"f": pa.string(), "key": pa.string(), "value": pa.string(), "version": pa.int64()})


def micro_operation(step: Any) -> Any:
    """Converts ``[f, key, value, version]`` to a `STEP`. The last two are optional. Anything else is unchanged."""
    if not isinstance(step, list | tuple) or len(step) not in (2, 3, 4):
        return step
    f, key, value, version = (*step, None, None)[:4]
    texts = {"f": str(f), "key": key if isinstance(key, str) else _json(key), "value": _json(value)}
    return texts if version is None else texts | {"version": version}


_json = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False).encode


def parse_steps(column: Column, wanted: NDArray[np.bool_]) -> AnyColumn:
    """Parses the JSON in the wanted rows as lists of micro-operations. A row without a list is absent. O(n)."""
    codes = unique(column.values[wanted])
    lists = pa.array([_parse(column.text(code)) for code in codes.tolist()], pa.list_(STEP))
    return from_arrow(lists.take(pa.array(np.searchsorted(codes, column.values), mask=~wanted)))


def _parse(text: str) -> list[dict[str, Any]] | None:
    try:
        steps = json.loads(text)
        _json(steps).encode()  # a column cannot hold half of a surrogate pair
    except (ValueError, RecursionError):
        return None
    return [_step(step) for step in steps] if isinstance(steps, list) else None


def _step(step: Any) -> dict[str, Any]:
    """Converts one micro-operation. A malformed one gets an unknown `f`, so that checks count and locate it."""
    if isinstance(step, dict):
        step = [step.get(name) for name in STEP.names] if step.keys() <= set(STEP.names) else None
    step = micro_operation(step)
    version = step.get("version", 0) if isinstance(step, dict) else None
    return step if isinstance(version, int) and not isinstance(version, bool) and abs(version) < 2**63 else {"f": "?"}
