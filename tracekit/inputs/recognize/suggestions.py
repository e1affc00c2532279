"""Shows how to describe logs that nothing can read, with ``--line`` or a ``[lines]`` table."""

import re
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import cached_property
from pathlib import Path

import numpy as np

from tracekit.base import shell
from tracekit.base.words import clean, count, listed, shorten
from tracekit.english.trouble import CRASH, EXCEPTION, GO_FRAME, IN_STACK
from tracekit.errors import ErrorTrait, TracekitError
from tracekit.inputs.open.memory_files import MemoryPath
from tracekit.inputs.open.text import HEAD, is_binary, read_start
from tracekit.inputs.open.wrappers.prefixes import has_log_records, is_wrapped
from tracekit.inputs.open.wrappers.unwrapping import Unwrapped
from tracekit.inputs.parse.runners.headers import read_header
from tracekit.inputs.parse.times.finding import TIMESTAMP
from tracekit.inputs.read.descriptions.matching.templates import compile_line
from tracekit.inputs.read.drafts.guesses import is_named, looks_like_raft
from tracekit.inputs.read.drafts.line_shapes import (
    MAX_LINE,
    VALUE,
    LineShape,
    find_shapes,
    is_sentence,
)
from tracekit.inputs.read.drafts.log_columns import inline
from tracekit.inputs.read.drafts.prose.raft_lines import ELECTION, guess_raft_lines
from tracekit.inputs.read.language.description import Description, MissingFieldError
from tracekit.inputs.read.language.line import parse_line
from tracekit.inputs.read.language.verbs import describe_verbs
from tracekit.inputs.read.tables.records import describe_filled
from tracekit.inputs.read.tables.selectors import parse_members, parse_selector
from tracekit.inputs.recognize.server_line import Stage, stage_of
from tracekit.inputs.recognize.tables.advice import advise
from tracekit.inputs.recognize.tables.overview import open_tables, survey_tables
from tracekit.trace.parquet import MAGIC

MAX_BYTES = 2 << 20
BYTES_FOR_OPTIONS = 1 << 19
"""A few options need less of a log than a table of all its shapes does."""
MAX_LINES = 30_000
MAX_FILES = 64
MAX_GUESSES = 6
MAX_OPTIONS = 4
MAX_VALUES_PER_WORD = 3
MAX_TEMPLATE = 72
"""A longer template is cut, so that its option fits 100 columns in an error's help."""
MAX_EXAMPLE = 160
SHOWN_NAMES = 3
EXAMPLE = "Node {process} leads term {term}"
ASK_FOR_DRAFT = "to let tracekit guess, name each log explicitly, or add --from infer"
MANUAL = "tracekit explain lines has each verb's fields, with examples"
PASTE_A_FILE = "Or let the servers print their state: tracekit record raft > tracekit.go"
HINTS = {
    "lines": "Replace VERB with what happened, such as send or write, and name each {}, as in {process}.",
    "raft-lab": "Replace VERB with leader, candidate or vote, and name each {}, as in {process} and {term}.",
    "tables": "Replace VERB with what happened, and take its fields from the record: => write key={item.id}",
}
"""By guide, how to complete an option."""
GUESSED = "These are guesses. Compare them with your log, then add them all to the command."
NO_EVENTS = (
    "No line says what a process did. If this is not the servers' own log, pass that instead.\n"
    "Otherwise log each step with its process, as in: n1 leads term 4 (tracekit explain lines)"
)
_WORD = re.compile(r"[^\W\d]{2,}")
_LABELED_VALUE = re.compile(r"\w+(?:\{\})? ?[=:] ?\{\}")
_ADDRESS = re.compile(r"\b(?:0x[0-9a-f]+|00[0-9a-f]{6,14}|f{4}[0-9a-f]{12})\b")
_STAMP = re.compile(rf"\d{{5}}|.{{0,40}}?(?:{TIMESTAMP})")
_JSON_TEXT = re.compile(r'"(?P<key>[^"]+)": ?"(?P<text>[^"]*[^\W\d]{2}[^"]*)"')


class LogShapes:
    """The shapes of the lines in some logs. Only the start of a large log is read.

    for_options: whether only a few common shapes are needed.
    """

    def __init__(self, logs: Sequence[Path], *, for_options: bool = False) -> None:
        self._for_options = for_options
        self.logs = logs
        self.lines: list[str] = []
        self._by_file: dict[str, list[str]] = {}
        self.is_whole = len(logs) <= MAX_FILES
        for log in logs[:MAX_FILES]:
            try:
                self._add(log, min(len(logs), MAX_FILES))
            except TracekitError:
                self.is_whole = False

    @cached_property
    def shapes(self) -> list[LineShape]:
        """The shapes, commonest first."""
        return find_shapes(self.lines, only_common=self._for_options)

    def first_lines(self, total: int) -> list[str]:
        """Returns at most this many lines, from the start of each log."""
        each = total // max(len(self._by_file), 1)
        return [line for lines in self._by_file.values() for line in lines[:each]]

    def _add(self, log: Path, files: int) -> None:
        if has_log_records(log):
            records = Unwrapped(log)
            log = records.log(records.sources)
        most = BYTES_FOR_OPTIONS if self._for_options else MAX_BYTES
        data, is_all = read_start(log, min(MAX_BYTES // files, most))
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
        texts = [line.decode("utf-8", "replace") for line in kept]
        self.lines += texts
        self._by_file[str(log) if log.stem in self._by_file else log.stem] = texts

    @property
    def summary(self) -> str:
        """Says how many shapes were found, and where."""
        lines = count(len(self.lines), "line")
        if not self.is_whole:
            lines = f"the first {lines}"
        return (
            f"{count(len(self.shapes), 'kind')} of line in {lines} of "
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

    @property
    def _is_of_course(self) -> bool:
        """Whether the tester of MIT's labs has printed its banner."""
        return any(line.startswith("Test (") for line in self.lines)

    def as_options(self) -> str:
        """Returns a few ``--line`` options to start from, and the guide that explains them."""
        guesses = []
        if self.is_json:
            guide = "tables"
        elif looks_like_raft("\n".join(self.lines)):
            guide = "raft-lab"
            guesses = guess_raft_lines(self._by_file)[:MAX_GUESSES]
        else:
            guide = "lines"
        options = guesses or [f"{template} => VERB" for template in self._choose_templates(guide)]
        if not options:
            return NO_EVENTS
        return "\n".join(
            [
                f"To check this run, say what its lines mean ({shell.command('explain', guide)}):",
                *(f"  {shell.quoted('--line', option)}" for option in options),
                GUESSED if guesses else HINTS[guide],
                *([PASTE_A_FILE] if guide == "raft-lab" and self._is_of_course else []),
            ]
        )

    def _choose_templates(self, guide: str) -> list[str]:
        """Returns the templates of a few shapes that look like events of the run."""
        shapes = list(filter(self._may_be_event, self.shapes))
        shapes = _prefer(shapes, self._is_logged)
        shapes = _prefer(shapes, lambda shape: VALUE in shape.template or len(shape.lines) > 1)
        if guide == "raft-lab":
            shapes = _prefer(shapes, lambda shape: re.search(ELECTION, _cut(shape.template)))
        templates = list(dict.fromkeys(_cut(shape.template) for shape in shapes))
        if len(templates) <= MAX_OPTIONS:
            return templates

        # Common lines come first, above all those that send, receive or apply something. What
        # matters is often rare, such as an election, so both ends are shown. But a long line that
        # occurs once is more likely a banner than an event.
        half = MAX_OPTIONS // 2
        templates.sort(key=_tells_of_message, reverse=True)
        whole = {shape.template for shape in shapes}
        rare = sorted(templates[half:], key=lambda template: template in whole)
        return [*templates[:half], *rare[-half:]]

    def _may_be_event(self, shape: LineShape) -> bool:
        """Whether a verb could fit a shape: it has words to say what happened, and is no dump."""
        position = min(shape.lines)
        template = _cut(shape.template)
        words = len(_WORD.findall(template))
        if not words or template.count(VALUE) > MAX_VALUES_PER_WORD * words:
            return False
        has_only_labels = not _WORD.search(_LABELED_VALUE.sub("", template))
        is_registers = has_only_labels and _ADDRESS.search(self.lines[position])
        return not is_registers and not self._is_crash(position)

    def _is_crash(self, position: int) -> bool:
        """Whether a line announces a crash, or belongs to a stack trace."""
        above = self.lines[position - 1] if position else ""
        line, below, *_ = [*self.lines[position : position + 2], ""]
        # Go prints the function above its frame, and Python prints the source below it.
        is_code = re.match(GO_FRAME, below) or re.match(r'\s+File "', above)
        return bool(is_code or re.search(f"{CRASH}|{IN_STACK}|{EXCEPTION}", line[:MAX_LINE]))

    @cached_property
    def _has_stamps(self) -> bool:
        """Whether the program begins its lines with a time. A dump may well outnumber them."""
        sample = self.lines[:: len(self.lines) // 1000 + 1]
        return 10 * sum(bool(_STAMP.match(line)) for line in sample) > len(sample)

    def _is_logged(self, shape: LineShape) -> bool:
        """Whether a shape is the program's own, and not a stack frame or a tool's output."""
        position = min(shape.lines)
        line = self.lines[position]
        if self._has_stamps:
            return bool(_STAMP.match(line)) and not line.startswith("\t")
        # Stack traces and compilers' messages are indented, or go on in a line that is.
        is_in_block = any(text[:1].isspace() for text in self.lines[position : position + 2])
        return not is_in_block and not read_header(line)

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


def _prefer(shapes: list[LineShape], is_better: Callable[[LineShape], object]) -> list[LineShape]:
    """Returns the shapes that pass a test, or all of them if none does."""
    return list(filter(is_better, shapes)) or shapes


def _tells_of_message(template: str) -> bool:
    """Whether a template says that something was sent, received, applied or served."""
    return stage_of(template.replace(VALUE, "n1"), ()) is not Stage.MENTIONED


def _cut(template: str) -> str:
    """Returns a short part of a template. It matches the same lines, and maybe others."""
    template = re.sub(r"^(?:\{\} )+", "{} ", template)
    if template.startswith('{"'):
        members = _JSON_TEXT.finditer(template)
        telling = [one for one in members if is_named(one["key"], "name", "f", "message")]
        template = " ... ".join(member[0] for member in telling) or template
    if len(template) > MAX_TEMPLATE:
        # A logger's prefix would leave no room for the message.
        phrase = re.search(r"(?<!\S)[^\W\d]*[a-z]:? [^\W\d]{2}", template)
        if phrase and phrase.start() > MAX_TEMPLATE // 3:
            template = template[phrase.start() :]
    if len(template) <= MAX_TEMPLATE:
        return template
    last_gap = max(template.rfind(mark, 0, MAX_TEMPLATE) for mark in " ,")
    return template[:last_gap] if last_gap > 0 else template


def as_entries(shapes: Sequence[LineShape], lines: Sequence[str]) -> list[str]:
    """Writes shapes as entries of a ``[lines]`` table, each below its count and its first line."""
    entries: dict[str, str] = {}
    for shape in shapes:
        example = clean(shorten(" ".join(lines[min(shape.lines)].split()), MAX_EXAMPLE))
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
    """Makes the first of some errors about unknown files speak for all of them.

    The others lose their help.

    undrafted: the files in folders, which are not drafted unasked.
    """
    for path in undrafted:
        errors[path].help = ASK_FOR_DRAFT
    readable = {files[path]: error for path, error in errors.items() if path in files}
    if overview := survey_tables(list(readable)):
        first = _speak_for_all(readable.values(), overview.summary, advise(overview), undrafted)
        first.traits.add(ErrorTrait.SHOWS_TABLE)
        if overview.id_column:
            first.traits.add(ErrorTrait.SUGGESTS_PER)
        for path, error in errors.items():
            if path not in undrafted or error.code == "TK103":  # A draft may yet read the others.
                error.summary = "the table needs a mapping"
        first.at = _list_some([path for path in errors if path in files])
        return
    texts = {file: error for file, error in readable.items() if error.code != "TK103"}
    log_shapes = LogShapes(list(texts), for_options=True)
    if log_shapes.shapes:
        _speak_for_all(texts.values(), log_shapes.summary, log_shapes.as_options(), undrafted)


def _speak_for_all(
    errors: Iterable[TracekitError], found: str, advice: str, undrafted: Collection[str]
) -> TracekitError:
    first, *others = errors
    for error in others:
        error.help = None
    first.found = found
    first.want = None
    first.help = f"{advice}\n{ASK_FOR_DRAFT}" if undrafted else advice
    return first


def suggest_columns(error: TracekitError, files: Iterable[Path]) -> TracekitError:
    """If an error says that a verb lacks a field, lists the columns that its rows fill."""
    if not isinstance(error, MissingFieldError):
        return error
    selector = parse_selector(error.template) or parse_members(error.template)
    line = parse_line(f"{error.template} => event")
    expression = compile_line(line, Description((line,))).found
    for table in open_tables(list(files)):
        records = table.records
        if selector and selector.fits(records):
            rows = np.flatnonzero(selector.select(records))
        else:
            rows = np.flatnonzero(records.is_record)[expression.found_in(records.table.texts)]
        if filled := records.list_filled(rows):
            advice = f"add {error.field}={{COLUMN}} after the verb" if selector else error.help
            error.help = f"{advice}\n{describe_filled(filled)}"
            break
    return error
