"""Shows how to describe logs that nothing can read, with ``--line`` or a ``[lines]`` table."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from functools import cached_property
from pathlib import Path
from textwrap import indent

from tracekit.base import shell
from tracekit.base.words import clean, count, listed, shorten
from tracekit.errors import TracekitError
from tracekit.inputs.open.memory_files import MemoryPath
from tracekit.inputs.open.text import HEAD, is_binary, read_start
from tracekit.inputs.open.wrappers.prefixes import is_wrapped
from tracekit.inputs.open.wrappers.unwrapping import Unwrapped
from tracekit.inputs.read.drafts.line_shapes import VALUE, LineShape, find_shapes, is_sentence
from tracekit.inputs.read.drafts.log_columns import inline
from tracekit.inputs.read.language.verbs import describe_verbs
from tracekit.trace.parquet import MAGIC

MAX_BYTES = 2 << 20
MAX_LINES = 30_000
MAX_FILES = 64
COMMONEST = 8
RAREST = 6
MAX_TEMPLATE = 160
"""On the screen, a longer template is cut."""
SHOWN_NAMES = 3
EXAMPLE = "Node {process} leads term {term}"
ASK_FOR_DRAFT = "to let tracekit guess, name each log explicitly, or add --from infer"
MANUAL = "tracekit explain lines has each verb's fields, with examples"
JSON_HINT = "a JSON line needs only a telling word and its keys; see tracekit explain json-logs"


class LogShapes:
    """The shapes of the lines in some logs. Only the start of a large log is read."""

    def __init__(self, logs: Sequence[Path]) -> None:
        self.logs = logs
        self.lines: list[str] = []
        self.is_whole = len(logs) <= MAX_FILES
        for log in logs[:MAX_FILES]:
            try:
                self._add(log, min(len(logs), MAX_FILES))
            except TracekitError:
                self.is_whole = False

    @cached_property
    def shapes(self) -> list[LineShape]:
        """The shapes, commonest first."""
        return find_shapes(self.lines)

    def _add(self, log: Path, files: int) -> None:
        data, is_all = read_start(log, MAX_BYTES // files)
        if not is_all:
            self.is_whole = False
            data = data.rpartition(b"\n")[0] or data
        if is_wrapped(data[:HEAD]):
            unwrapped = Unwrapped(MemoryPath.of_file(Path(log, "start"), data))
            data = unwrapped.log(unwrapped.sources).read_bytes()
        if is_binary(data) or data.startswith(MAGIC):
            return
        lines = data.splitlines()
        kept = lines[: MAX_LINES // files]
        self.is_whole &= len(kept) == len(lines)
        self.lines += [line.decode("utf-8", "replace") for line in kept]

    @property
    def summary(self) -> str:
        """Says how many shapes were found, and where."""
        lines = count(len(self.lines), "line")
        if not self.is_whole:
            lines = f"the first {lines}"
        return (
            f"{count(len(self.shapes), 'shape')} in {lines} of "
            f"{_list_some([str(log) for log in self.logs])}"
        )

    @property
    def is_prose(self) -> bool:
        """Whether most lines are sentences, and not the rows of a table or JSON."""
        return 2 * sum(map(is_sentence, self.lines)) > len(self.lines)

    @property
    def is_json(self) -> bool:
        """Whether most lines begin like JSON objects."""
        return 2 * sum(line.startswith('{"') for line in self.lines) > len(self.lines)

    def as_options(self) -> str:
        """Returns one screen of advice.

        What matters is often rare, such as an election, so both ends are shown.
        """
        shapes = self.shapes
        if len(shapes) <= COMMONEST + RAREST + 1:
            options = list(map(self._option, shapes))
        else:
            hidden = len(shapes) - COMMONEST - RAREST
            # A rare line with hardly any values is more likely a banner than an event.
            rest = sorted(shapes[COMMONEST:], key=lambda shape: min(shape.template.count(VALUE), 2))
            rare = sorted(rest[-RAREST:], key=lambda shape: -len(shape.lines))
            options = [
                *map(self._option, shapes[:COMMONEST]),
                f"({hidden:,} more shapes; tracekit convert FILES --infer lists all of them)",
                *map(self._option, rare),
            ]
        hints = [JSON_HINT] if self.is_json else []
        return "\n".join(
            [
                "say what the lines that matter mean.",
                "Copy their options, name the values, and choose a verb, as in",
                f"  {shell.quoted('--line', f'{EXAMPLE} => leader')}",
                *options,
                "VERB is one of these:",
                indent(describe_verbs(), "  "),
                MANUAL,
                *hints,
            ]
        )

    def _option(self, shape: LineShape) -> str:
        template = shape.template
        if len(template) > MAX_TEMPLATE:
            last_gap = max(template.rfind(mark, 0, MAX_TEMPLATE) for mark in " ,")
            template = template[:last_gap] if last_gap > 0 else template
        width = len(f"{len(self.shapes[0].lines):,}")
        option = shell.quoted("--line", f"{template} => VERB")
        return f"{len(shape.lines):>{width},} × {option}{_describe_words(shape)}"

    def as_table(self) -> str:
        """Returns a mapping that lists every shape without a meaning."""
        comments = [
            f"Found {self.summary}.",
            "In each one that matters, name the values and give a verb, as in",
            f'  "{EXAMPLE}" = "leader"',
            "Entries without a verb are skipped.",
            *describe_verbs().splitlines(),
            f"{MANUAL}.",
        ]
        lines = [*(f"# {comment}" for comment in comments), "", "[lines]"]
        return "\n".join([*lines, *as_entries(self.shapes, self.lines), ""])


def as_entries(shapes: Sequence[LineShape], lines: Sequence[str]) -> list[str]:
    """Writes shapes as entries of a ``[lines]`` table, each below its count and its first line."""
    entries: dict[str, str] = {}
    for shape in shapes:
        example = clean(shorten(" ".join(lines[min(shape.lines)].split()), MAX_TEMPLATE))
        entry = (
            f"# {len(shape.lines):,} × {example}\n{inline(shape.template)} = "
            f'""{_describe_words(shape)}'
        )
        entries.setdefault(shape.template, entry)
    return list(entries.values())


def _describe_words(shape: LineShape) -> str:
    """Shows the words that were taken for values, since one of them may be what the line means."""
    words = [shorten(word, 24) for word in sorted(shape.words)]
    return f"    # values include {_list_some(words)}" if words else ""


def _list_some(names: Sequence[str]) -> str:
    if len(names) > SHOWN_NAMES + 1:
        names = [*names[:SHOWN_NAMES], f"{len(names) - SHOWN_NAMES:,} more"]
    return clean(listed(names))


def suggest_lines(
    errors: Mapping[str, TracekitError], files: Mapping[str, Path], undrafted: Collection[str]
) -> None:
    """Makes the first of some errors about unknown text files speak for all of them.

    The others lose their help.

    undrafted: the files in folders, which are not drafted unasked.
    """
    for path in undrafted:
        errors[path].help = ASK_FOR_DRAFT
    texts = {
        files[path]: error
        for path, error in errors.items()
        if error.code != "TK103" and path in files
    }
    log_shapes = LogShapes(list(texts))
    if not log_shapes.shapes:
        return

    first, *others = texts.values()
    for error in others:
        error.help = None
    first.found = log_shapes.summary
    first.want = None
    first.help = log_shapes.as_options()
    if undrafted:
        first.help += f"\n{ASK_FOR_DRAFT}"
