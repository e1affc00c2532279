"""The text of a mapping file, which all parts of its parser share."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from tracekit.errors import TracekitError, nearest
from tracekit.inputs.read.language.mapping import at
from tracekit.inputs.read.language.patterns import Pattern, compile_pattern, mentions_escape


class MappingText:
    """Validates the values of one file, and reports each mistake with its line.

    keeps_escapes: whether a pattern so far refers to the escape character.
    """

    def __init__(self, path: Path, lines: list[str]) -> None:
        self.path = path
        self.lines = lines
        self.keeps_escapes = False

    def pattern(self, text: str, at: str, *, unnamed: bool = False) -> Pattern:
        """Compiles a regular expression."""
        self.keeps_escapes |= mentions_escape(text)
        return compile_pattern(text, at, unnamed=unnamed)

    def place(self, key: str) -> tuple[int, str]:
        """Returns the number and the text of the line that defines a key.

        The number is 0 if it is not found.
        """
        for number, line in enumerate(self.lines, 1):
            if key in line and _defines(line, key):
                return number, line.strip()
        return 0, ""

    def at(self, key: str) -> str:
        """Returns the location of a key, for an error."""
        return at(self.path, *self.place(key))

    def invalid(self, key: str, found: Any, want: str) -> TracekitError:
        """Returns the error for a wrong value."""
        return TracekitError(
            "TK204",
            f"invalid value for `{key}` in the mapping",
            at=self.at(key),
            found=repr(found)[:120],
            want=want,
        )

    def unknown(self, what: str, name: str, place: str, known: tuple[str, ...]) -> TracekitError:
        """Returns the error for an unknown name."""
        return TracekitError(
            "TK204",
            f"{what} `{name}`",
            at=place,
            want=", ".join(known),
            near=nearest(name, known, 1),
        )

    def flag(self, key: str, table: Mapping[str, Any]) -> bool | None:
        """Returns a Boolean of a table, or None if it is absent."""
        value = table.get(key)
        if not isinstance(value, bool | None):
            raise self.invalid(key, value, "true or false")
        return value

    def texts(self, key: str, value: Any) -> tuple[str, ...]:
        """Accepts a string or a list of strings."""
        entries = value if isinstance(value, list) else [value]
        if not all(isinstance(entry, str) for entry in entries):
            raise self.invalid(key, value, "a string or a list of strings")
        return tuple(entries)

    def words(self, key: str, value: Any) -> tuple[str, ...]:
        """Returns column values as strings, so that 404 matches "404"."""
        entries = value if isinstance(value, list) else [value]
        return self.texts(
            key, [json.dumps(word) if isinstance(word, int) else word for word in entries]
        )

    def condition(self, target: str, value: Any) -> dict[str, tuple[str, ...]]:
        """Accepts a table of columns, each with the values that it may have."""
        if not isinstance(value, dict):
            raise self.invalid(
                target, value, 'columns with their values, such as { status = ["404"] }'
            )
        return {name: self.words(target, wanted) for name, wanted in value.items()}

    def number(self, target: str, value: Any, least: int, most: int) -> int | None:
        """Accepts an integer within limits, or nothing."""
        if value is not None and (type(value) is not int or not least <= value <= most):
            raise self.invalid(target, value, f"a number from {least} to {most}")
        return value


def _defines(line: str, key: str) -> bool:
    """Whether a line assigns to a key, or begins a table of that name."""
    is_header = line.lstrip().startswith("[")
    start = line.lstrip().lstrip("[").lstrip() if is_header else line.lstrip()
    spellings = (key, f'"{key}"', f"'{key}'")
    rests = (start.removeprefix(one) for one in spellings if start.startswith(one))
    return any(rest.lstrip().startswith("]" if is_header else "=") for rest in rests)
