"""The fields and event names of each domain.

The checks, the reference implementations and the docs share them.
"""

import importlib
import pkgutil
from collections.abc import Mapping
from functools import cache
from typing import Any

from tracekit.base.words import shorten
from tracekit.trace.schema import FIELD, Field
from tracekit.trace.trace import RECORD_KEY
from tracekit.vocabulary.domain import Vocabulary
from tracekit.vocabulary.history import describe_step


@cache
def vocabularies() -> dict[str, Vocabulary]:
    """Returns every domain by its prefix.

    This imports all of them: see `find_vocabulary` and `find_field`.
    """
    return {name: vocabulary for name in _modules() if (vocabulary := find_vocabulary(name))}


def find_vocabulary(domain: str) -> Vocabulary | None:
    """Returns the domain with this prefix, which is also the name of its module."""
    return _import_vocabulary(domain) if domain in _modules() else None


def find_field(name: str) -> Field | None:
    """Returns the schema's or a domain's field with this full name."""
    domain, dot, _ = name.partition(".")
    if not dot:
        return FIELD.get(name)
    return _fields_of(domain).get(name) if domain in _modules() else None


def is_content(name: str) -> bool:
    """Whether a column holds part of a message's contents."""
    return name.partition(".")[2].startswith("message_")


def is_shared(name: str) -> bool:
    """Whether a column has the same value at both ends of a message, if both record it."""
    vocabulary = find_vocabulary(name.partition(".")[0])
    return is_content(name) or (vocabulary is not None and name in vocabulary.shared)


@cache
def _modules() -> tuple[str, ...]:
    return tuple(info.name for info in pkgutil.iter_modules(__path__))


@cache
def _import_vocabulary(module: str) -> Vocabulary | None:
    return getattr(importlib.import_module(f"{__name__}.{module}"), "VOCABULARY", None)


@cache
def _fields_of(domain: str) -> dict[str, Field]:
    vocabulary = _import_vocabulary(domain)
    return {field.name: field for field in vocabulary.fields} if vocabulary else {}


@cache
def domain_fields() -> dict[str, Field]:
    """Returns the fields of all domains by their full names."""
    return {f.name: f for v in vocabularies().values() for f in v.fields}


def describe(fields: Mapping[str, Any], kind: str) -> str:
    """Describes any event in a few words. Strings from the trace are not escaped."""
    return summarize(fields, kind) or kind


def summarize(fields: Mapping[str, Any], kind: str) -> str:
    """Like `describe`, but may return an empty string.

    It does so for an internal event about which nothing is known.
    """
    name = fields.get("name")
    vocabulary = find_vocabulary(str(name).partition(".")[0]) if name else None
    if vocabulary is not None:
        return _describe_in(vocabulary, str(name), {**fields, "kind": kind})
    if isinstance(fields.get("txn"), list) and all(
        isinstance(step, dict) for step in fields["txn"]
    ):
        return _transaction(fields["txn"], kind)
    if fields.get("f") is not None:
        return _operation(fields, kind)
    if kind in ("send", "receive"):
        return _exchange(fields, kind)
    if name is None:
        return _by_fields(fields) if kind == "internal" else kind
    return f"{kind} {name}" if kind != "internal" else f"{name}{_list_own_fields(fields)}"


def _list_own_fields(fields: Mapping[str, Any]) -> str:
    """Returns the fields of a user's event or message as ``(view=3, op=7)``, or an empty string."""
    contents = [
        f"{field.removeprefix(RECORD_KEY)}={shorten(str(value))}"
        for field, value in fields.items()
        if field.startswith(RECORD_KEY) and value is not None
    ]
    return f"({', '.join(contents)})" if contents else ""


def _describe_in(vocabulary: Vocabulary, name: str, fields: Mapping[str, Any]) -> str:
    try:
        return vocabulary.describe(name, fields)
    except TypeError:  # A Parquet file may give a field another type, such as a number for a list.
        return name


def _by_fields(fields: Mapping[str, Any]) -> str:
    """Describes an unnamed event from the fields of its domain: ``commits t7``."""
    domains = dict.fromkeys(field.partition(".")[0] for field in fields if "." in field)
    descriptions = (
        _describe_in(vocabularies()[domain], "", fields)
        for domain in domains
        if domain in vocabularies()
    )
    return next(filter(None, (text.strip(", ") for text in descriptions)), "")


def _exchange(fields: Mapping[str, Any], kind: str) -> str:
    """Describes a send or a receive: ``sends bank.transfer to n2, message 7``."""
    verb, way = ("sends", "to") if kind == "send" else ("receives", "from")
    name, peer, message = (fields.get(field) for field in ("name", "peer", "message"))
    number = "" if message is None else f"message {message}"
    if name:
        name = f"{name}{_list_own_fields(fields)}"
    text = f"{verb} {name or number or 'a message'}" + ("" if peer is None else f" {way} {peer}")
    return f"{text}, {number}" if name and number else text


def _transaction(steps: list[dict[str, Any]], kind: str) -> str:
    """Describes a transaction: ``ok txn: read 1 from x, wrote 2 to y``."""
    texts = [
        ["null" if step.get(part) is None else str(step[part]) for part in ("f", "key", "value")]
        for step in steps
    ]
    descriptions = [
        describe_step(f, key, value, answered=kind == "ok") for f, key, value in texts[:8]
    ]
    if len(steps) > 8:
        descriptions.append("…")
    return f"{kind} txn: {', '.join(descriptions)}"


def _operation(fields: Mapping[str, Any], kind: str) -> str:
    key = "" if fields.get("key") is None else f" {fields['key']}"
    value = "" if fields.get("value") is None else f" {fields['value']}"
    return f"{kind} {fields['f']}{key}{value}"
