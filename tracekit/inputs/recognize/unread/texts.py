"""Lists the kinds of line in text logs, and puts first those that probably matter."""

import re
from collections import Counter, defaultdict
from collections.abc import Sequence
from enum import IntEnum
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

from tracekit.base.words import count, shorten
from tracekit.english.labels import SECRET_LABEL
from tracekit.english.trouble import CRASH, EXCEPTION, GO_FRAME, IN_STACK
from tracekit.errors import TracekitError
from tracekit.inputs.open.memory_files import MemoryPath
from tracekit.inputs.open.text import HEAD, is_binary, read_start
from tracekit.inputs.open.wrappers.prefixes import has_log_records, is_wrapped
from tracekit.inputs.open.wrappers.unwrapping import Unwrapped
from tracekit.inputs.parse.runners.headers import read_header
from tracekit.inputs.parse.times.finding import TIMESTAMP
from tracekit.inputs.read.accounts.leftovers import signs_in
from tracekit.inputs.read.drafts.guesses import has_word, is_named, looks_like_raft
from tracekit.inputs.read.drafts.line_shapes import (
    MAX_LINE,
    VALUE,
    LineShape,
    find_shapes,
    is_sentence,
    message_of,
)
from tracekit.trace.parquet import MAGIC
from tracekit.trace.provenance.proposals import OPEN, SHOWN_KINDS, RowKind

MAX_BYTES = 2 << 20
MAX_LINES = 30_000
MAX_FILES = 64
MAX_VALUES_PER_WORD = 3
MAX_TEMPLATE = 68
"""A longer template is cut on the screen, so that it fits 100 columns in an error's help."""
MAX_EXAMPLE = 160
SUBJECTS = (
    "@marker @snapshot",
    "@applies @commits @verbs.transaction.abort",
    "leader leads candidate @vote @election",
    "@lock @locked @brief_lock",
    "@basic_calls @value_first cas enqueued? dequeued?",
    "@verbs.message @verbs.broadcast @pays",
)
"""The words of the events that checks read. These subjects take turns on the screen."""
PASTE_A_FILE = "Or let the servers print their state: tracekit record raft > tracekit.go"
_WORD = re.compile(r"[^\W\d]{2,}")
_LABELED_VALUE = re.compile(r"\w+(?:\{\})? ?[=:] ?\{\}")
_ADDRESS = re.compile(r"\b(?:0x[0-9a-f]+|00[0-9a-f]{6,14}|f{4}[0-9a-f]{12})\b")
_STAMP = re.compile(rf"\d{{5}}|.{{0,40}}?(?:{TIMESTAMP})")
_JSON_TEXT = re.compile(r'"(?P<key>[^"]+)": ?"(?P<text>[^"]*[^\W\d]{2}[^"]*)"')
_FIRST_WORDS = re.compile(r"(?:.*?[^\W\d]{2,}){1,3}")


class Chance(IntEnum):
    """How likely a kind of line is to matter. A banner is unlikely to."""

    LIKELY = 0
    POSSIBLE = 1
    UNLIKELY = 2


class Entry(NamedTuple):
    """A kind of line on the screen, with what the mapping says about it.

    example: its first line. If there is none, the template has only the first words.
    """

    kind: RowKind
    template: str
    example: str


class TextSample:
    """The lines of some logs. Only the start of a large log is read."""

    def __init__(self, logs: Sequence[Path]) -> None:
        self.logs = logs
        self.lines: list[str] = []
        self._by_file: list[list[str]] = []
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

    def first_lines(self, total: int) -> list[str]:
        """Returns at most this many lines, from the start of each log."""
        each = total // max(len(self._by_file), 1)
        return [line for lines in self._by_file for line in lines[:each]]

    def _add(self, log: Path, files: int) -> None:
        if has_log_records(log):
            records = Unwrapped(log)
            log = records.log(records.sources)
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
        texts = [line.decode("utf-8", "replace") for line in kept]
        self.lines += texts
        self._by_file.append(texts)

    @property
    def size(self) -> str:
        """Says how many lines were read."""
        lines = count(len(self.lines), "line")
        return lines if self.is_whole else f"the first {lines}"

    @property
    def is_prose(self) -> bool:
        """Whether most lines are sentences, and not the rows of a table or JSON."""
        return 2 * sum(map(is_sentence, self.lines)) > len(self.lines)

    @property
    def remarks(self) -> tuple[str, ...]:
        """What the list of kinds does not show."""
        remarks = []
        listed = sum(entry.kind.count for entry in self.entries)
        if (others := sum(bool(_WORD.search(line)) for line in self.lines) - listed) > 0:
            remarks.append(f"Not listed: {count(others, 'other line')}, such as stack traces.")
        has_banner_of_mit_lab = any(line.startswith("Test (") for line in self.lines)
        if has_banner_of_mit_lab and looks_like_raft("\n".join(self.lines)):
            remarks.append(PASTE_A_FILE)
        return tuple(remarks)

    @cached_property
    def entries(self) -> list[Entry]:
        """The kinds of line that may be events, the likeliest first."""
        groups: dict[str, list[LineShape]] = defaultdict(list)
        examples: dict[str, str] = {}
        for chance, shape in self._rank_shapes():
            template = _cut(shape.template)
            is_shown = len(groups) < SHOWN_KINDS or template in examples
            if chance is Chance.LIKELY or (chance is Chance.POSSIBLE and is_shown):
                examples.setdefault(template, self._quote(shape))
            elif first_words := _FIRST_WORDS.match(template):
                template = _with_whole_word(template, first_words.end())
            groups[template].append(shape)

        entries = []
        for template, shapes in groups.items():
            kind = RowKind(template, OPEN, sum(len(shape.lines) for shape in shapes))
            is_whole = template in examples and len(shapes) == 1
            saved = _cut(shapes[0].template, MAX_LINE) if is_whole else template
            entries.append(Entry(kind, saved, examples.get(template, "")))
        return entries

    def _quote(self, shape: LineShape) -> str:
        message = message_of(self.lines[min(shape.lines)])
        example = shorten(" ".join(_without_secret(message).split()), MAX_EXAMPLE)
        # A word that was taken for a value may be what the line means.
        if shape.words and not SECRET_LABEL.search(message):
            example += f"    (values include {shorten(', '.join(sorted(shape.words)), 40)})"
        return example

    def _rank_shapes(self) -> list[tuple[Chance, LineShape]]:
        """Orders the shapes. Subjects take turns, or else messages would hide a rare election."""
        shapes = list(filter(self._may_be_event, self.shapes))
        with_signs = {
            shape.tokens
            for shape in shapes
            if signs_in(_cut(shape.template, MAX_LINE).replace(VALUE, "#"))
        }
        shapes.sort(key=lambda shape: shape.tokens not in with_signs)
        turns = Counter[tuple[Chance, str]]()
        ranked = []
        for shape in shapes:
            subject = _find_subject(_cut(shape.template))
            repeats = len(shape.lines) > 1
            if not self._is_logged(shape) or not (repeats or VALUE in shape.template):
                chance = Chance.UNLIKELY
            elif shape.tokens in with_signs or (subject and repeats):
                chance = Chance.LIKELY
            else:
                chance = Chance.POSSIBLE
            turns[chance, subject] += 1
            ranked.append((chance, turns[chance, subject], shape))
        return [(chance, shape) for chance, _, shape in sorted(ranked, key=lambda one: one[:2])]

    def _may_be_event(self, shape: LineShape) -> bool:
        """Whether a verb could fit a shape: it has words to say what happened, and is no dump."""
        position = min(shape.lines)
        template = _cut(shape.template)
        words = len(_WORD.findall(template))
        values = template.count(VALUE) - 1  # Any line may name its process.
        has_too_few_words = not words or values > MAX_VALUES_PER_WORD * words
        if has_too_few_words and not _find_subject(template):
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


def _find_subject(template: str) -> str:
    return next((subject for subject in SUBJECTS if has_word(template, subject)), "")


def _with_whole_word(template: str, end: int) -> str:
    """Returns the start of a template, up to a blank, and never a value after its label."""
    start = template[:end] + re.split(r"[ =:]", template[end:])[0]
    return re.sub(r"(?<=\w\w)=[^\s{].*", "=", start)


def _without_secret(text: str) -> str:
    """Cuts a text after a label such as ``password=``."""
    label = SECRET_LABEL.search(text)
    return text[: label.end()] if label else text


def _cut(template: str, width: int = MAX_TEMPLATE) -> str:
    """Returns a short part of a template. It matches the same lines, and maybe others."""
    template = re.sub(r"^(?:\{\} )+", "{} ", _without_secret(template))
    if template.startswith('{"'):
        members = _JSON_TEXT.finditer(template)
        telling = [one for one in members if is_named(one["key"], "name", "f", "message")]
        template = " ... ".join(member[0] for member in telling) or template
    if len(template) > width:
        # A logger's prefix would leave no room for the message.
        phrase = re.search(r"(?<!\S)[^\W\d]*[a-z]:? [^\W\d]{2}", template)
        if phrase and phrase.start() > width // 3:
            template = template[phrase.start() :]
    if len(template) <= width:
        return template
    last_gap = max(template.rfind(mark, 0, width) for mark in " ,")
    return template[:last_gap] if last_gap > 0 else template
