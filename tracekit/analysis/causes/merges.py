"""Recognizes a write that a replica's merge dropped.

    n1   replica.deliver   the write of 55 to k6   replica.value=13

The write was delivered, but the replica holds another write's value afterwards. A value that merely
differs proves nothing, since it may be a sum, a list, a digest or another spelling.
"""

import json
from decimal import Decimal, InvalidOperation

from tracekit.analysis.causes.calls import Call, Miss, is_written
from tracekit.analysis.causes.sightings import Sighting
from tracekit.execution import Execution
from tracekit.history.canonical import parse_value


def find_kept(one: Sighting, write: Call, miss: Miss, execution: Execution) -> str | None:
    """The value that a server kept instead of a write, if its record of that write shows one."""
    if one.row is None or not write.overwrites:
        return None
    fields = execution.trace.fields(one.row)
    key = fields.get("replica.key", fields.get("key", write.key))
    if fields.get("name") != "replica.deliver" or str(key) != str(write.key):
        return None
    if fields.get("replica.value") is None:
        return None

    held = parse_value(fields["replica.value"])
    if isinstance(held, list | dict) or _normalize(held) == _normalize(write.value):
        return None
    if write.key == miss.read.key and _normalize(held) == _normalize(miss.read.value):
        is_known = miss.source is not None or held is None
        return (miss.read.text or "nil") if is_known else None
    return str(held) if held is not None and is_written(held, write, execution) else None


def _normalize(value: object) -> Decimal | str:
    """Returns the same result for all spellings of a value, such as 13, "13" and 13.0."""
    text = value if isinstance(value, str) else json.dumps(value)
    try:
        number = Decimal(text)
    except InvalidOperation:
        return text.casefold()
    return number if number.is_finite() else text.casefold()
