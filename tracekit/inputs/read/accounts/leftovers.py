"""Groups the lines that a reader did not understand into shapes.

It then decides what each shape could have recorded.

A line may matter if it looks like a damaged or unusual form of a line that was used, or if it has
the words of an event (the ``signs`` in ``words.toml``). Stack traces, banners and chatter have
neither.
"""

import re
from collections.abc import Sequence
from functools import cache, lru_cache

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool
from tracekit.base.immutable import immutable_value
from tracekit.base.spelling import common_prefix, split_words
from tracekit.english.lists import WORDS, word_list
from tracekit.inputs.open.undecoded import GARBAGE
from tracekit.inputs.parse.names import without_names
from tracekit.inputs.parse.regex.runs import group_alike, with_zeros
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.damage import Damage
from tracekit.inputs.read.accounts.likeness import MIN_LINE, ModelLines, ModelMessages
from tracekit.inputs.read.accounts.rejects import Clues
from tracekit.trace.columns import matching, numbers_of
from tracekit.trace.provenance.guesses import ANY_FIELD
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

VARIABLE = r"[A-Za-z0-9]*[0-9][A-Za-z0-9]*(?:[.:,+/-][A-Za-z0-9]*[0-9][A-Za-z0-9]*)*"
"""Matches a number, a time, an address, or a name with a digit. A shape has ``#`` in its place."""
STACK_FRAME = (
    r'^\s+(at|File) (?:[\w.$/<>]+ ?\([^()]*\)|"[^"]*", line \d+, in \S+)(?: ~?\[[^\]]*\])?\s*$'
)
"""All the frames of stack traces have one shape."""
MAX_LINE = 2000
"""A line's shape and words are taken from this many characters. The rest is only searched for an
event."""
MODEL_START = 200
"""In the rest, a used line is recognized by this many characters."""
# The limits on shapes of used lines and on keys to compare with, and on shapes that are compared
# letter by letter.
MAX_MODELS = 300
MAX_KEYS = 4000
MAX_CLOSE_LOOKS = 100

_QUALIFIED = r"[\w$<>#-]*(?:(?:[./\\]|::)[A-Za-z_$<][\w$<>#-]*)+"
"""Matches a name with dots or slashes, as loggers have."""
_FILE_OR_CLASS = (
    r"(?<![\w.])(?:[\w.#-]*(?:/|::)[\w./:#-]+|\w+(?:\.\w+){2,}|\w+\.(?:[A-Z]\w*|[a-z]{1,4}\b))"
)
"""Matches a name whose words say nothing about the line. ``lock.grant`` is not one."""
_DATE = (
    r"(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec|mon|tue|wed|thu|fri|sat|sun|utc|gmt|[ap]m)"
)
_PREFIX = re.compile(
    rf"(?i)(?:[\s#|:,/+-]|\[[^\]=]*\]|(?:{'|'.join(word_list('levels'))}|{_DATE})\b(?!=)|{_QUALIFIED})*+"
)
"""Matches what a logging library writes before the message."""
_STACK_TRACE = re.compile(
    r'\s+(?:at \S|File "|from \S+:\d|\.\.\. \d+ |/\S+:\d|\d+: |[\^~]+$)|\s*(?:Traceback \(|Caused by|Suppressed: '
    r"|goroutine \d|created by |During handling |Exception in |[\w.$]*(?:Exception|Error)(?::|$)"
    r"|[\w/-]+\.[\w./*()-]+\([^=]*\)$)"
)
_SOURCE_CODE = re.compile(
    r"(?:\t|  )\s*(?:(?:with|raise|return|await|if|for|assert|yield) |[\w., ]+(?:\(| = ))"
)
_JSON_KEY = re.compile(r'"[^"]*"\s*:')


def mask(texts: pa.Array) -> Values:
    """Returns each string's shape. O(bytes). Strings that differ only in values are masked once."""
    alike = group_alike(texts, longest=MAX_LINE)
    masked = pc.replace_substring_regex(
        pc.utf8_slice_codeunits(alike.distinct, 0, MAX_LINE), STACK_FRAME, r"\1 ..."
    )
    masked = pc.replace_substring_regex(masked, VARIABLE, "#")
    shapes = Values.of_texts(
        pc.utf8_trim_whitespace(pc.replace_substring_regex(masked, r"\s+", " "))
    )
    return shapes.take(alike.codes)


def mask_names_too(texts: pa.Array) -> Values:
    """Like `mask`, but masks names too. Use it where only the meaning of the words matters."""
    shapes = mask(texts)
    return without_names(shapes.distinct).take(shapes.codes)


def dismissal(shape: str) -> str:
    """Returns the mapping line that declares a shape harmless."""
    if "'" not in shape and shape.isprintable():
        return f"harmless.'{shape}' = true"
    escaped = "".join(map(_escape_for_toml, shape))
    return f'harmless."{escaped}" = true'


def _escape_for_toml(character: str) -> str:
    """Escapes all that cannot be copied from a terminal. tomlkit escapes only ASCII's controls."""
    if character in '"\\':
        return f"\\{character}"
    return character if character.isprintable() else f"\\U{ord(character):08x}"


def is_dismissed(shape: str, dismissed: Sequence[str]) -> bool:
    """Whether a shape is one of those that a mapping declares harmless.

    There, ``...`` stands for any text.
    """
    return shape in dismissed or any(_fits(shape, _parts(text)) for text in dismissed)


@cache
def _parts(text: str) -> list[str]:
    return [part.strip() for part in mask(pa.array([text])).labels[0].split("...")]


def _fits(shape: str, parts: list[str]) -> bool:
    if len(parts) == 1:
        return shape == parts[0]
    position = len(parts[0])
    for part in parts[1:-1]:
        start = shape.find(part, position)
        if start < 0:
            return False
        position = start + len(part)
    return shape.startswith(parts[0]) and shape[position:].endswith(parts[-1])


class Judge:
    """Decides what lines could have recorded.

    Parameters
    ----------
    models: some lines that were used.
    trace: what was read from them, if it is known yet.
    """

    def __init__(self, clues: Clues, models: pa.Array, trace: Trace | None) -> None:
        self.clues = clues
        self.has_calls = trace is not None and "f" in trace
        self.signs = [
            sign for sign in _signs() if not sign.if_recorded or _records(trace, sign.fields[0])
        ]
        column = trace.get("key") if trace is not None else None
        if column is None or column.texts is None:
            keys = pa.array([], pa.string())
        else:
            keys = column.texts[:MAX_KEYS]

        self.damage = Damage(models)
        shapes = mask(models)
        first = np.sort(np.unique(shapes.codes, return_index=True)[1])[:MAX_MODELS]
        self.models = [_plain(text) for text in models.take(first).to_pylist()]
        self.model_lines = ModelLines(self.models)
        self.lines = "".join(f"\n{model}" for model in self.models)
        whole = [shapes.labels[code] for code in shapes.codes[first]]
        shared = common_prefix(whole)
        self.logger = "".join(re.findall(r"^.*(?:: | - |\| |\] )", shared))
        self.messages = list(dict.fromkeys(map(self._message, whole)))
        self.model_messages = ModelMessages(self.messages)
        self.keys = {key for key in mask(keys).labels if re.search(r"[^\W\d]", key)}
        self.models_mention = all(map(_mentions, self.messages))
        self.close_looks = 0
        self._fields_by_words: dict[str, tuple[str, ...]] = {}

    def without_names(self, shapes: pa.Array) -> Values:
        """Masks the names in shapes, except for the run's keys and the models' logger."""
        own_words = re.findall(r"\w+", " ".join([self.logger, *self.keys]).lower())
        return without_names(shapes, own_words)

    def fields(self, line: str, shape: str, nameless: str) -> tuple[str, ...]:
        """Returns what a line could have recorded, which is nothing if it is harmless.

        nameless: its shape `without_names`.
        """
        clues = self.clues
        line = line[:MAX_LINE]
        if clues.harmless and re.search(clues.harmless, line):
            return ()
        if clues.suspect and re.search(clues.suspect, line):
            return (ANY_FIELD,)
        if not clues.by_likeness:
            return ()
        if re.search(GARBAGE, line) or self._is_part(line, shape):
            return (ANY_FIELD,)
        if _STACK_TRACE.match(line) and self._message(shape) not in self.messages:
            return ()
        # "Waiting for lock db" is no grant. A call that "failed", however, may have taken effect.
        may_be_talk = not self.has_calls and not self.models_mention
        is_talk = may_be_talk and _mentions(self._message(nameless))
        if not is_talk and self._resembles(self._message(shape)):
            return (ANY_FIELD,)
        if not clues.by_words or _SOURCE_CODE.match(line):
            return ()
        if nameless not in self._fields_by_words:
            self._fields_by_words[nameless] = self._by_words(nameless)
        return self._fields_by_words[nameless]

    def hide_events(self, texts: pa.Array) -> Bool:
        """Returns which lines show the remains of an event that `fields` would overlook.

        O(bytes).
        """
        return self._hide_in_long_lines(texts) | self._hide_before_seams(texts)

    def _hide_before_seams(self, texts: pa.Array) -> Bool:
        """Returns which lines begin as a used line does, until another line breaks in."""
        hiding = np.zeros(len(texts), np.bool_)
        if not self.clues.by_likeness:
            return hiding
        rows, heads, _ = self.damage.split(texts, after=".")
        # The used lines may themselves have a second time at that point.
        if len(rows) and not self.damage.find_glued(self.damage.lines, after=".").any():
            alike = Values.of_texts(with_zeros(heads))
            are_starts = [f"\n{_plain(head)}" in self.lines for head in alike.labels]
            hiding[rows] = np.array(are_starts)[alike.codes]
        return hiding

    def _hide_in_long_lines(self, texts: pa.Array) -> Bool:
        hiding = numbers_of(pc.binary_length(texts)) > MAX_LINE
        if not hiding.any():
            return hiding
        long = texts.filter(hiding)
        clues = self.clues
        signs = [clues.suspect] if clues.suspect else []
        if clues.by_likeness:
            starts = sorted(
                {model[:MODEL_START] for model in self.models if len(model) >= MIN_LINE}
            )
            signs += [GARBAGE, *("".join(map(_as_pattern, start)) for start in starts)]
        is_hiding = matching(long, "|".join(f"(?:{sign})" for sign in signs)) if signs else False
        hiding[hiding] = (
            is_hiding & ~matching(long, clues.harmless) if clues.harmless else is_hiding
        )
        return hiding

    def _message(self, shape: str) -> str:
        """Returns a shape without its time, level and logger."""
        shape = shape.removeprefix(self.logger)
        return shape[_PREFIX.match(shape).end() :]  # type: ignore[union-attr]  # it matches nothing as well

    def _is_part(self, line: str, shape: str) -> bool:
        """Whether a line is the start or another part of a used line, or has a whole one inside."""
        plain = _plain(line)
        if plain in self.lines:
            is_start = f"\n{plain}" in self.lines and re.search(r"\w", plain)
            has_two_parts = len(re.findall(r"#|[^\W\d]+", shape)) > 1
            if is_start or has_two_parts or (len(plain) >= MIN_LINE and "#" in shape):
                return True
        return self.model_lines.are_inside(plain)

    def _resembles(self, message: str) -> bool:
        if self.model_messages.share_words(message):
            return True
        self.close_looks += 1
        if self.close_looks > MAX_CLOSE_LOOKS or not message:
            return False
        return self.model_messages.share_letters(message)

    def _by_words(self, shape: str) -> tuple[str, ...]:
        text = re.sub(
            r"\[[^\]=]*[^\]=A-Za-z][^\]=]*\]",
            " ",
            shape.removesuffix(message := self._message(shape)),
        )
        text = _JSON_KEY.sub(" ", f"{text} {message}".removeprefix(self.logger))
        tokens = re.findall(r"""[^\s=,;()\[\]{}"']+""", text)
        known_key = any(
            token.rstrip(".:") in self.keys or token.rpartition("/")[2] in self.keys
            for token in tokens
        )
        sentence = (" KEY" if known_key else "") + _sentence(text)
        return tuple(
            dict.fromkeys(
                field for sign in self.signs if sign.is_in(sentence) for field in sign.fields
            )
        )


@lru_cache(maxsize=4096)
def _sentence(text: str) -> str:
    """Returns a shape's words in lower case, with a space on both sides of each.

    A file or class becomes ``NAME``.
    """
    words = [""]
    for name, word, mark in re.findall(rf"({_FILE_OR_CLASS})|([A-Za-z]+)|(#|[-=]>|=)", text):
        words += ["NAME"] if name else split_words(word) or [mark]
    return " ".join([*words, ""])


def _mentions(message: str) -> bool:
    """Whether a message has the words of one that mentions a role or a lock without changing it."""
    return (
        _any_of("@lists.hedges @lists.talk @lists.hearsay").search(_sentence(message)) is not None
    )


def _records(trace: Trace | None, field: str) -> bool:
    if trace is not None and field == "lock.name" and "lock.grant" in trace.names:
        return True
    return (
        trace is None
        or field in trace
        or (field == "message" and bool(trace.is_kind(Kind.SEND, Kind.RECEIVE).any()))
    )


def _plain(line: str) -> str:
    return re.sub(r"\d+", "0", " ".join(line[:MAX_LINE].split()))


def _as_pattern(character: str) -> str:
    """Returns an RE2 expression for the text that `_plain` turns into a character."""
    return {"0": r"\d+", " ": r"\s+"}.get(character) or rf"\x{{{ord(character):x}}}"


@immutable_value
class Sign:
    """Words that show an event.

    A line must have one of `says` and one of `also`, and none of `unless`.
    """

    fields: tuple[str, ...]
    says: re.Pattern[str]
    also: re.Pattern[str] | None
    unless: re.Pattern[str] | None
    if_recorded: bool

    def is_in(self, sentence: str) -> bool:
        """Whether a line has this sign, given its words with a space on both sides of each."""
        if not self.says.search(sentence) or (self.also and not self.also.search(sentence)):
            return False
        return not (self.unless and self.unless.search(sentence))


def signs_in(shape: str) -> set[str]:
    """Returns the fields that the words of a whole line point to, with the labels of its values."""
    sentence = _sentence(shape)
    signs = (sign for sign in _signs() if sign.fields != ("f",) or not sign.if_recorded)
    return {field for sign in signs if sign.is_in(sentence) for field in sign.fields}


def has_words(text: str, words: str) -> bool:
    """Whether a text has one of some words, which are written as in a sign."""
    return _any_of(words).search(_sentence(text)) is not None


def fields_with_signs() -> list[str]:
    """Returns the fields that a line's words can point to."""
    return list(dict.fromkeys(field for sign in _signs() for field in sign.fields))


@cache
def _signs() -> list[Sign]:
    return [
        Sign(
            tuple(sign["fields"].split()),
            _any_of(sign["says"]),
            _any_of(sign["also"]) if "also" in sign else None,
            _any_of(sign["unless"]) if "unless" in sign else None,
            sign.get("if_recorded", False),
        )
        for sign in WORDS["signs"]
    ]


@cache
def _any_of(words: str) -> re.Pattern[str]:
    return re.compile(f" (?:{'|'.join(_expand(words))}) ".replace("_", " "))


def _expand(words: str) -> list[str]:
    """Splits a list of words, and expands references to tables.

    ``@calls`` stands for a whole table, and ``@kinds.send`` for one of its lines.
    """
    expanded: list[str] = []
    for word in words.split():
        table, _, entry = word.removeprefix("@").partition(".")
        if not word.startswith("@"):
            expanded.append(word)
        else:
            lines = [WORDS[table][entry]] if entry else WORDS[table].values()
            expanded += [some for line in lines for some in line.split() if len(some) > 2]
    return expanded
