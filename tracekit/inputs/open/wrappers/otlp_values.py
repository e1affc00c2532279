"""What OpenTelemetry's spans and log records have in common: resources, attributes and ids."""

import base64
import re
from collections.abc import Mapping
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

lazy from opentelemetry.proto.common.v1.common_pb2 import AnyValue

from tracekit.errors import TracekitError
from tracekit.inputs.open.files import read_block
from tracekit.inputs.open.text import open_stream

INSTANCE = ("service.instance.id", "k8s.pod.name", "container.id", "host.name")
"""The resource attributes that tell instances of a service apart. The first one present is used."""
LOGS_LOST = "tracekit.logs_lost"
"""The attribute of an empty resource, with which tracekit's receiver notes that it has refused log
records."""
BLOCK = 1 << 21


def occurs_in(path: Path, pattern: re.Pattern[bytes]) -> bool:
    """Whether a short pattern occurs anywhere in a file.

    A collector may write many logs before its first span.
    """
    with suppress(TracekitError), closing(open_stream(path)) as stream:
        tail = b""
        while block := read_block(stream, BLOCK, path):
            if pattern.search(tail + block):
                return True
            tail = block[-64:]
    return False


def service_of(named: Mapping[str, Any]) -> tuple[str, str]:
    """Returns the service and its instance from the attributes of a resource."""
    instance = next((named[name] for name in INSTANCE if name in named), "")
    return str(named.get("service.name", "")), str(instance)


def objects_in(value: Any) -> list[dict[str, Any]]:
    """Returns the objects in a JSON array, or none for any other value."""
    return [entry for entry in value if isinstance(entry, dict)] if isinstance(value, list) else []


def value_of(value: Any) -> Any:
    """Converts OTLP's AnyValue to Python: ``{"intValue": "42"}`` gives 42."""
    if not isinstance(value, dict) or not value:
        return None
    kind, inner = next(iter(value.items()))
    kind = kind.replace("_value", "Value")
    if kind == "intValue" and isinstance(inner, str):
        return int(inner) if inner.removeprefix("-").isdecimal() and len(inner) <= 20 else inner
    if kind == "arrayValue" and isinstance(inner, dict):
        return [value_of(entry) for entry in objects_in(inner.get("values"))]
    if kind == "kvlistValue" and isinstance(inner, dict):
        return {
            str(entry.get("key")): value_of(entry.get("value"))
            for entry in objects_in(inner.get("values"))
        }
    return inner


def json_attributes(owner: Any) -> dict[str, Any]:
    """Returns the attributes of a resource or a record in JSON."""
    pairs = objects_in(owner.get("attributes")) if isinstance(owner, dict) else []
    return {str(pair.get("key")): value_of(pair.get("value")) for pair in pairs}


def protobuf_attributes(owner: Any) -> dict[str, Any]:
    """Returns the attributes of a resource or a record in protobuf."""
    return {pair.key: protobuf_value(pair.value) for pair in owner.attributes}


def protobuf_value(value: AnyValue) -> Any:
    """Converts an AnyValue to Python, with the same result as for OTLP/JSON."""
    kind = value.WhichOneof("value")
    if kind == "array_value":
        return [protobuf_value(entry) for entry in value.array_value.values]
    if kind == "kvlist_value":
        return {entry.key: protobuf_value(entry.value) for entry in value.kvlist_value.values}
    if kind == "bytes_value":
        return base64.b64encode(value.bytes_value).decode()
    return None if kind is None else getattr(value, kind)


def hexadecimal(text: str) -> str:
    """Converts an id from base64, which its padding gives away."""
    try:
        return base64.b64decode(text, validate=True).hex() if text.endswith("=") else text
    except ValueError:
        return text
