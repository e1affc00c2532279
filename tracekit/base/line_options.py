"""Spells Python's ``lines=`` as values of ``--line``."""

from collections.abc import Iterable, Mapping, Sequence

from tracekit.errors import TracekitError

OPTION = "--line"

Lines = str | Sequence[str] | Mapping[str, str]
"""One ``"TEMPLATE => VERB"``, several, or a dictionary from templates to their meanings."""


def as_lines(given: Lines | None) -> list[str]:
    """Spells Python's ``lines=`` as values of ``--line``.

    Raises TracekitError TK320 if it is not `Lines`.
    """
    if given is None:
        return []
    if isinstance(given, Mapping):
        return [f"{_string(template)} => {_string(meaning)}" for template, meaning in given.items()]
    # A set is refused because the first template that matches wins.
    if isinstance(given, Iterable) and not isinstance(given, str | bytes | set | frozenset):
        return [_string(line) for line in given]
    return [_string(given)]


def _string(value: object) -> str:
    if not isinstance(value, str):
        want = '"TEMPLATE => VERB", a list of such strings, or {"TEMPLATE": "VERB"}'
        raise TracekitError(
            "TK320", "a line must be a string", at="lines=", found=type(value).__name__, want=want
        )
    return value
