"""What to read a file with.

`parse_choice` and `with_lines` make these values from ``--from`` and ``--line``, where the user's
words come in. No other code takes those words apart.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import field, replace
from pathlib import Path
from typing import TypeGuard

from tracekit.base.immutable import immutable_value
from tracekit.base.line_options import OPTION
from tracekit.base.usercode import names_file
from tracekit.errors import TracekitError
from tracekit.trace.provenance.proposals import Proposal
lazy from tracekit.inputs.read.drafts.infer import Draft
lazy from tracekit.inputs.read.language.corrections import parse_corrections
lazy from tracekit.inputs.read.language.line import parse_line
lazy from tracekit.inputs.read.language.mapping import MappingFile
lazy from tracekit.inputs.read.language.mapping_parser import (
    load_mapping,
    mapping_of_lines,
    parse_mapping,
)


@immutable_value
class ByFormat:
    """A format of ``tracekit list formats``."""

    name: str


@immutable_value
class ByMapping:
    """A mapping's file.

    file_names: what ``@file`` stands for in some logs, by their paths or names.
    is_joined: whether ``--join`` is given.
    by_cells: see `Layout`.
    text: the mapping itself, if it is not in a file.
    """

    name: str
    file_names: Mapping[str, str] = field(default_factory=dict, compare=False)
    is_joined: bool = field(default=False, compare=False)
    by_cells: frozenset[str] = field(default=frozenset(), compare=False)
    text: str = field(default="", repr=False)

    def load(self) -> MappingFile:
        """Reads the mapping. Raises TracekitError like `load_mapping`."""
        path = Path(self.name)
        mapping = parse_mapping(self.text, path) if self.text else load_mapping(path)
        return mapping.with_layout(
            file_names=self.file_names, is_joined=self.is_joined, by_cells=self.by_cells
        )


@immutable_value
class ByLines:
    """All values of ``--line``. For the other fields, see `ByMapping`."""

    lines: tuple[str, ...]
    file_names: Mapping[str, str] = field(default_factory=dict, compare=False)
    is_joined: bool = field(default=False, compare=False)
    by_cells: frozenset[str] = field(default=frozenset(), compare=False)

    @property
    def name(self) -> str:
        """What messages and saved states call this choice."""
        return f"{OPTION} {json.dumps(self.lines)}"

    def load(self) -> MappingFile:
        """Returns the mapping that the lines stand for. Raises TracekitError TK211."""
        return mapping_of_lines(self.lines).with_layout(
            file_names=self.file_names, is_joined=self.is_joined, by_cells=self.by_cells
        )


@immutable_value
class ByFunction:
    """The user's reader function, named as in ``reader.py:events``."""

    name: str


@immutable_value
class ByDraft:
    """A mapping that tracekit drafts.

    drafts: the draft of each log, if all the logs of a run have already been drafted together.
    corrections: the values of ``--line``, if none has a verb that makes an event.
    """

    drafts: Mapping[Path, Draft] | None = field(default=None, compare=False)
    corrections: tuple[str, ...] = ()

    @property
    def name(self) -> str:
        """What messages and saved states call this choice."""
        return ByLines(self.corrections).name if self.corrections else "infer"

    def draft_for(self, log: Path) -> Draft | None:
        """Returns the draft that has been made for a log, if any."""
        return self.drafts.get(log) if self.drafts else None


WithMapping = ByMapping | ByLines
Choice = ByFormat | ByMapping | ByLines | ByFunction | ByDraft
Formats = str | Proposal | Sequence[str | Proposal] | None
"""What Python's ``format=`` takes."""

NATIVE = ByFormat("parquet")
INFER = ByDraft()


def parse_choice(name: str) -> Choice:
    """Parses one value of ``--from``. It does not test whether the format or the file exists."""
    if name == INFER.name:
        return INFER
    if name.endswith(".toml"):
        return ByMapping(name)
    if names_file(name):
        return ByFunction(name)
    return ByFormat(name)


def parse_choices(names: Iterable[str]) -> tuple[Choice, ...]:
    """Parses the values of ``--from``. An empty one chooses nothing."""
    return tuple(parse_choice(name) for name in names if name)


def parse_formats(formats: Formats) -> tuple[Choice, ...]:
    """Parses the value of ``format=``."""
    if isinstance(formats, str) or not isinstance(formats, Iterable):
        formats = [formats] if formats else []
    choices: list[Choice] = []
    for one in formats:
        if isinstance(one, Proposal):
            choices.append(ByMapping(one.name, text=one.text))
        elif one:
            choices.append(parse_choice(str(one)))
    return tuple(choices)


def restore_choice(name: str) -> Choice:
    """Returns the choice with a `name` that a saved state has."""
    if name.startswith(f"{OPTION} ["):
        return ByLines(tuple(json.loads(name.removeprefix(OPTION))))
    return parse_choice(name)


def with_lines(choices: Sequence[Choice], lines: Sequence[str]) -> tuple[Choice, ...]:
    """Adds the values of ``--line`` to those of ``--from``. Without a verb, they amend a guess.

    Raises
    ------
    TracekitError: TK320 if one of the choices describes lines too; TK2xx if it is a mapping that
        cannot be read; TK211 for a line that can neither describe nor amend.
    """
    if not lines:
        return tuple(choices)
    for choice in choices:
        if isinstance(choice, ByMapping) and choice.load().lines:
            name = choice.name
            raise TracekitError(
                "TK320",
                f"lines are described both here and in {name}",
                at=OPTION,
                found=lines[0],
                help=f"add this line to the [lines] table in {name}, or leave that mapping out",
            )
    if _may_make_events(lines):
        return (*choices, ByLines(tuple(lines)))
    parse_corrections(lines)
    others = (choice for choice in choices if choice != INFER)
    return (*others, ByDraft(corrections=tuple(lines)))


def _may_make_events(lines: Sequence[str]) -> bool:
    try:
        return any(parse_line(line).has_events for line in lines)
    except TracekitError:  # Reading reports it.
        return True


def corrections_of(choices: Iterable[Choice]) -> tuple[str, ...]:
    """Returns the lines with which some choices amend a guess."""
    return tuple(line for one in choices if isinstance(one, ByDraft) for line in one.corrections)


def as_options(choices: Iterable[Choice]) -> list[str]:
    """Returns the command-line arguments that make these choices."""
    words = []
    for choice in choices:
        lines = choice.lines if isinstance(choice, ByLines) else corrections_of([choice])
        for line in lines:
            words += [OPTION, line]
        if not lines:
            words += ["--from", choice.name]
    return words


def find_function(choices: Iterable[Choice]) -> ByFunction | None:
    """Returns the first reader function among some choices."""
    return next((choice for choice in choices if isinstance(choice, ByFunction)), None)


def has_lines(choice: Choice) -> TypeGuard[WithMapping]:
    """Whether a choice says what lines mean. Raises TracekitError TK211 if one is invalid."""
    try:
        return isinstance(choice, WithMapping) and bool(choice.load().lines)
    except TracekitError as error:
        if error.code == "TK211":
            raise
        return False  # Reading reports it for each file.


def with_file_names(
    choices: Iterable[Choice], file_names: Mapping[str, str], *, is_joined: bool = False
) -> list[Choice]:
    """Tells the choices that describe lines which process each file is."""
    return [
        replace(choice, file_names=file_names, is_joined=is_joined) if has_lines(choice) else choice
        for choice in choices
    ]
