"""Reads and validates ``tracekit.toml``, or ``[tool.tracekit]`` in ``pyproject.toml``."""

import json
import os
import re
from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any
lazy import tomllib

from tracekit.base.line_options import as_lines
from tracekit.base.nesting import parse_shallow
from tracekit.base.shell import quoted
from tracekit.base.usercode import names_file
from tracekit.base.words import listed, parse_duration
from tracekit.checks.consistency.ladder import expected
from tracekit.errors import TracekitError, nearest
from tracekit.history.models.choice import parse_model
from tracekit.inputs.config import READING, REQUIREMENTS, Config, Section
from tracekit.inputs.find.paths import relative
from tracekit.inputs.recognize.choice import ByFunction, ByMapping, Choice, parse_choice, with_lines
from tracekit.inputs.recognize.choose_reader import validate_choice
from tracekit.inputs.settings import Settings
from tracekit.registry import check_names, monitor_checks, select_checks
from tracekit.trace.run import Run
lazy from tracekit.analysis.ids.per import parse_per
lazy from tracekit.analysis.ids.rules import name_rules
lazy from tracekit.order.global_states.expressions import parse

LISTS = (*REQUIREMENTS, "from", "line", "per")
FLAGS = ("all", "complete", "join", "separate_tests")
DURATIONS = ("budget", "settle", "skew")
KEYS = (
    *LISTS,
    *FLAGS,
    *DURATIONS,
    "assume",
    "causality",
    "expect",
    "lines",
    "model",
    "order",
    "repeats",
)
CHOICES = {
    "causality": ("sessions", "messages", "both"),
    "order": ("lines", "times"),
    "repeats": ("keep", "drop"),
}
ASSUMPTIONS = (
    "bounds",
    "byzantine",
    "channels",
    "clocks",
    "f",
    "ignored_columns",
    "initial",
    "n",
    "quiescent",
    "spelling_matters",
)
CHANNELS = ("causal", "duplicates", "fifo", "reliable")
BOUNDS = (
    "delay_ns",
    "drift_ppm",
    "gst_ns",
    "lease_ns",
    "settle_ns",
    "skew_ns",
    "staleness_ns",
    "staleness_versions",
)


def find_config() -> Config:
    """The nearest settings in or above the current folder, within its repository.

    Raises as `read_config` does.
    """
    for folder in (Path.cwd(), *Path.cwd().parents):
        own, shared = (
            Path(relative(folder / name)) for name in ("tracekit.toml", "pyproject.toml")
        )
        with suppress(OSError):  # a parent folder may be unreadable
            if own.is_file():
                return read_config(own, trusted=False)
            if shared.is_file() and re.search(
                rb"(?m)^[\s\[]*tool\.tracekit[\].\s]", shared.read_bytes()
            ):
                return read_config(shared, trusted=False)
            if (folder / ".git").exists():
                break
    return Config()


def read_config(path: Path, trusted: bool = True) -> Config:
    """Reads and validates a settings file. trusted: the user named it, so it may run Python code.

    Raises
    ------
    TracekitError: TK340 if it is not TOML, TK341 for a wrong key or value, TK342 for code that is
        not trusted.
    """
    try:
        text = path.read_text("utf-8-sig")
        table = parse_shallow(tomllib.loads, text)
    except (OSError, ValueError) as error:
        found = error.strerror if isinstance(error, OSError) else str(error)
        hint = "correct the file, or ignore it with --no-config"
        raise TracekitError(
            "TK340", "cannot read the configuration file", at=str(path), found=found, help=hint
        ) from None
    prefix = "tool.tracekit" if path.name == "pyproject.toml" else ""
    for key in prefix.split(".") if prefix else ():
        table = table.get(key, "")
        if not isinstance(table, dict):
            raise TracekitError(
                "TK340",
                "the file has no tracekit settings",
                at=str(path),
                want="a [tool.tracekit] table",
            )
    return _Parser(path, text.split("\n"), trusted).config(table, prefix)


def validate_settings(settings: Settings) -> None:
    """Finds mistakes before any recording is read. Raises TracekitError TK3xx."""
    monitors = monitor_checks(settings.options)
    for pattern in settings.check:
        if not pattern.startswith("rule."):  # The rule may come from other settings.
            select_checks(pattern, monitors)
    if settings.expect:
        expected(settings.expect, check_names())
    if settings.model and isinstance(settings.model, str):
        parse_model(settings.model)
    if expressions := (*settings.never, *settings.inevitable):
        for expression in expressions:
            parse(expression)
    if settings.per or settings.rule:
        name_rules(settings.rule)
        for per in settings.per:
            parse_per(per)


@dataclass
class _Parser:
    path: Path
    lines: list[str]
    trusted: bool
    start: int = 0
    """Where the current section begins: tomllib keeps no positions, so keys are searched from
    there."""
    monitors: tuple[str, ...] = ()

    def config(self, table: dict[str, Any], prefix: str) -> Config:
        self.start = min(self.find(rf"^\s*\[+{prefix}"), default=0) if prefix else 0
        self.check_keys(table, (*KEYS, "baseline", "overrides"))
        header = f"{prefix}.overrides".lstrip(".")
        overrides = table.pop("overrides", [])
        if not isinstance(overrides, list) or not all(isinstance(one, dict) for one in overrides):
            raise self.wrong_value("overrides", f"tables that each begin with [[{header}]]")

        baseline = (
            self.baseline(self.text("baseline", table.pop("baseline")))
            if "baseline" in table
            else None
        )
        sections = [self.section(("**",), table)]
        starts = iter(self.find(rf"^\s*\[\[\s*{header}"))
        for override in overrides:
            self.start = next(starts, self.start)
            self.check_keys(override, (*KEYS, "paths"))
            if not override.get("paths"):
                want = 'paths = ["runs/*.jsonl"]'
                raise TracekitError(
                    "TK341", "this section has no paths", at=self.at("overrides"), want=want
                )
            sections.append(self.section(self.texts("paths", override.pop("paths")), override))
        return Config(self.path, tuple(sections), baseline)

    def section(self, paths: tuple[str, ...], table: dict[str, Any]) -> Section:
        written = {
            key: self.texts(key, value) if key in LISTS else value for key, value in table.items()
        }
        if "lines" in written:
            written["lines"] = self.table_of_lines(written["lines"])
        values = {
            key: self.value(key, value) for key, value in written.items() if key not in READING
        }
        if written.keys() & READING:
            values["from_"] = self.choices(written)
            written |= {key: None for key in READING if key not in written}
        self.monitors = values.get("monitor", self.monitors)

        # checks may name the monitors' rules
        for key in sorted(values, key=lambda key: key != "monitor"):
            alone = {"monitor": self.monitors if key == "check" else (), key: values[key]}
            with self.pointing_at(key):
                validate_settings(Settings(**alone))
        return Section(paths, values, written)

    def value(self, key: str, value: Any) -> Any:
        if key == "assume":
            return self.assumptions(value)
        if key in LISTS:
            return tuple(self.code(key, name) for name in value) if key == "monitor" else value
        if key in FLAGS:
            if not isinstance(value, bool):
                raise self.wrong_value(key, "true or false")
            return value
        if key in DURATIONS:
            try:
                return parse_duration(str(value))
            except ValueError:
                raise self.wrong_value(
                    key, 'a duration with a unit, such as "5ms", "60s" or "10m"'
                ) from None
        if key in CHOICES and value not in CHOICES[key]:
            raise self.wrong_value(key, listed([f'"{choice}"' for choice in CHOICES[key]], "or"))
        text = self.text(key, value)
        return self.code(key, text) if key == "model" and names_file(text) else text

    def assumptions(self, facts: Any) -> Any:
        if not isinstance(facts, dict):
            raise self.wrong_value("assume", "a table, as in assume.channels.fifo = true")
        self.check_keys(facts, ASSUMPTIONS)
        for key, value in facts.items():
            try:
                Run.from_json(json.dumps({key: value}), "")
            except TracekitError as error:
                raise self.wrong_value(key, error.want) from None
            except TypeError:
                raise self.wrong_value(key, "no dates or times") from None
        self.check_keys(facts.get("channels", {}), CHANNELS)
        self.check_keys(facts.get("bounds", {}), BOUNDS)
        return facts

    def table_of_lines(self, table: Any) -> tuple[str, ...]:
        if not isinstance(table, dict):
            raise self.wrong_value("lines", 'a [lines] table, or else line = ["TEMPLATE => VERB"]')
        for template, meaning in table.items():
            if not isinstance(meaning, str):
                raise self.wrong_value(
                    template, '"TEMPLATE" = "VERB"; other settings belong above [lines]'
                )
        return tuple(as_lines(table))

    def choices(self, written: Mapping[str, Any]) -> tuple[Choice, ...]:
        choices = tuple(map(self.choice, written.get("from", ())))
        lines = (*written.get("line", ()), *written.get("lines", ()))
        if not lines:
            return choices
        with self.pointing_at("line" if "line" in written else "lines"):
            choices = with_lines(choices, lines)
            validate_choice(choices[-1])
        return choices

    def choice(self, name: str) -> Choice:
        choice = parse_choice(name)
        if isinstance(choice, ByFunction):
            advice = f"remove it here, and add --from {quoted(name)} if you trust that file"
            summary = "a configuration file cannot name a reader function"
            raise TracekitError("TK342", summary, at=self.at("from"), help=advice)
        if isinstance(choice, ByMapping):
            choice = ByMapping(self.file("from", name))
        with self.pointing_at("from"):
            validate_choice(choice)
        return choice

    def code(self, key: str, name: str) -> str:
        self.require_trust(key, "run Python code")
        return self.resolve(name)

    def baseline(self, name: str) -> str:
        """``--update-baseline`` creates the file if it is missing.

        As ``~/.profile``, it would be run.
        """
        file = self.file("baseline", name)
        target = Path(os.path.realpath(file))
        if not (
            os.path.exists(target)  # noqa: PTH110 (it never raises)
            or target.suffix == ".json"
            or self.path.parent.resolve() in target.parents
        ):
            self.require_trust("baseline", "create a file outside its folder")
        return file

    def file(self, key: str, name: str) -> str:
        """A device or a pipe may never end."""
        file = self.resolve(name)
        if "\0" in file:
            raise self.wrong_value(key, "the name of a file")
        if os.path.exists(file) and not os.path.isfile(file):  # noqa: PTH110, PTH113 (they never raise)
            self.require_trust(key, "read something that is not a regular file")
        return file

    def require_trust(self, key: str, action: str) -> None:
        if not self.trusted:  # the folder may be an archive of logs from a stranger
            hint = (
                f"if you trust it, add --config {quoted(str(self.path))}; otherwise add --no-config"
            )
            raise TracekitError(
                "TK342", f"this configuration file would {action}", at=self.at(key), help=hint
            )

    def resolve(self, name: str) -> str:
        return str(self.path.parent / name)

    def text(self, key: str, value: Any) -> str:
        if not isinstance(value, str) or not value:
            raise self.wrong_value(key, "a name in quotes")
        return value

    def texts(self, key: str, value: Any) -> tuple[str, ...]:
        items = value if isinstance(value, list) else [value]
        if not all(isinstance(item, str) and item for item in items):
            raise self.wrong_value(key, "a string, or a list of strings")
        return tuple(items)

    def check_keys(self, table: Mapping[str, Any], keys: Collection[str]) -> None:
        for key in table:
            if key not in keys:
                near = ["from"] if key.startswith(("mapping", "format")) else nearest(key, keys, 1)
                want = ", ".join(sorted(keys))
                raise TracekitError(
                    "TK341",
                    f"the setting {key} is not valid here",
                    at=self.at(key),
                    want=want,
                    near=near,
                )

    def wrong_value(self, key: str, want: str | None) -> TracekitError:
        return TracekitError("TK341", f"invalid value for {key}", at=self.at(key), want=want)

    @contextmanager
    def pointing_at(self, key: str) -> Iterator[None]:
        """Makes errors point at the line of the file instead of at an option."""
        try:
            yield
        except TracekitError as error:
            error.at = self.at(key) + (
                f"\n{error.at}" if error.at and not re.fullmatch(r"--\w+", error.at) else ""
            )
            raise

    def at(self, key: str) -> str:
        location = self.find(rf"""^([^#]*[\[.{{,])?\s*["']?{re.escape(key)}["']?\s*[=.\]]""")
        if location:
            return f"{self.path}, line {location[0] + 1}:  {self.lines[location[0]].strip()}"
        return str(self.path)

    def find(self, pattern: str) -> list[int]:
        return [k for k in range(self.start, len(self.lines)) if re.search(pattern, self.lines[k])]
