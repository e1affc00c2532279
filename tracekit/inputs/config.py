"""Settings for a project, and by path. `tracekit.analysis.config_file` reads them."""

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import field, replace
from functools import reduce
from pathlib import Path
from typing import Any

from tracekit.base.immutable import immutable, immutable_value
from tracekit.base.statements import Assumed, Statement, plain_of, worded
from tracekit.base.words import count
from tracekit.inputs.find.paths import matches, matches_a_file
from tracekit.inputs.settings import Settings, overlay
from tracekit.trace.run import PROGRESS

REQUIREMENTS = ("check", "never", "inevitable", "monitor", "rule")
READING = ("from", "line", "lines")
"""These keys are one setting, so whatever overrides one of them overrides all."""


@immutable
class Section:
    """Settings for the files that `paths` match, as fields of `Settings` and as written."""

    paths: tuple[str, ...]
    values: Mapping[str, Any]
    written: Mapping[str, Any]


@immutable_value
class Config:
    """The sections of a settings file.

    Later ones win, and the settings `given` by the caller win over all.

    Attributes
    ----------
    is_join_implied: whether ``join`` comes from `joining`, and not from the user.
    """

    path: Path = Path("tracekit.toml")
    sections: tuple[Section, ...] = ()
    baseline: str | None = None
    given: Mapping[str, Any] = field(default_factory=dict)
    is_join_implied: bool = False

    def settings(self, *files: str) -> Settings:
        """The settings of a file, or of a run in several files.

        A check required of one file is required of the run.
        """
        values = self._merge(files, lambda section: section.values)
        return Settings(**values | dict(self.given) | _combine_checks(values, self.given))

    def joining(self, *files: str) -> Config:
        """Returns settings under which some files are one run.

        Unlike the user's ``--join``, that does not say that their tests share their servers.
        """
        is_implied = self.is_join_implied or not self.settings(*files).join
        return replace(self, given={**self.given, "join": True}, is_join_implied=is_implied)

    @property
    def has_ids(self) -> bool:
        """Whether ``--per`` or ``--rule`` is set for any file."""
        tables = (self.given, *(section.values for section in self.sections))
        return any(table.get("per") or table.get("rule") for table in tables)

    def describe(self, *files: str) -> tuple[str, ...]:
        """What the file sets for a run, worded as one of its assumptions.

        Empty if it sets nothing.
        """
        written = self._merge(files, lambda section: section.written)
        in_effect = (
            key for key in written if written[key] is not None and _field(key) not in self.given
        )
        used = [_in_words(key, written[key]) for key in in_effect]
        if kept := _keep_checks(written, self.given):
            used.append(_in_words("check", kept))
        sentence = f"{self.path} sets {', '.join(used)}"
        plain = f"{self.path} sets {', '.join(map(plain_of, used))}"
        return (Statement(Assumed.SETTINGS, sentence, plain=plain),) if used else ()

    def unused(self, files: Sequence[str]) -> list[str]:
        """A note for each setting without effect.

        An example is an override whose path matches no file, whether given or not.
        """
        root = self.path.parent
        patterns = (pattern for section in self.sections[1:] for pattern in section.paths)
        notes = [
            f'{self.path}: the path "{pattern}" in [[overrides]] matches no file'
            for pattern in patterns
            if not any(matches(file, [pattern], root) for file in files)
            and not matches_a_file(pattern, root)
        ]
        if any("initial" in section.values.get("assume", {}) for section in self.sections):
            notes.append(
                f'{self.path}: assume.initial has no effect; write model = "kv:initial=VALUE" '
                "instead"
            )
        return notes

    def join_section(self, file: str) -> Section | None:
        """The section that says whether this file is joined with others.

        It does not apply if the command line says that.
        """
        deciding = [section for section in self._matching([file]) if "join" in section.values]
        return deciding[-1] if deciding and "join" not in self.given else None

    def _matching(self, files: Sequence[str]) -> list[Section]:
        return [
            s
            for s in self.sections
            if any(matches(file, s.paths, self.path.parent) for file in files)
        ]

    def _merge(
        self, files: Sequence[str], part: Callable[[Section], Mapping[str, Any]]
    ) -> dict[str, Any]:
        def merged(some: Sequence[str]) -> dict[str, Any]:
            return reduce(_override, map(part, self._matching(some)), {})

        values = merged(files)
        each = [merged([file]) for file in files]
        for key in values.keys() & REQUIREMENTS:
            values[key] = tuple(dict.fromkeys(item for one in each for item in one.get(key, ())))
        return values


def _override(below: Mapping[str, Any], above: Mapping[str, Any]) -> dict[str, Any]:
    return overlay(below, above) | _combine_checks(below, above)


def _combine_checks(below: Mapping[str, Any], above: Mapping[str, Any]) -> dict[str, Any]:
    kept = _keep_checks(below, above)
    return {"check": (*kept, *above["check"])} if kept else {}


def _keep_checks(below: Mapping[str, Any], above: Mapping[str, Any]) -> list[str]:
    """Returns the checks that outlast an override of ``check``.

    ``progress`` neither replaces other checks nor is replaced by them. An empty list clears all.
    """
    overriding = set(above.get("check", ()))
    if not overriding:
        return []
    others = [name for name in below.get("check", ()) if name not in overriding]
    return others if overriding == {PROGRESS} else [name for name in others if name == PROGRESS]


def _field(key: str) -> str:
    return "from_" if key in READING else key


def _in_words(key: str, value: Any) -> str:
    """Words a setting. Templates are only counted, because READ lists them."""
    if key in ("line", "lines"):
        stored = f"the meaning of {count(len(value), 'kind')} of line"
        return worded(stored, count(len(value), "template"))
    return f"{key} = {json.dumps(value)}"
