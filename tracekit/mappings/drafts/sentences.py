"""Splits log messages into words and values, and mines the templates that cover them.

Messages that differ only in their values share a template, as in Drain (He et al., ICWS 2017). A template's meaning
follows from its words in any order, so one rule covers ``lock acquired``, ``Acquired the lock`` and ``LockAcquired``.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import field
from itertools import compress

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.immutable import immutable_value
from tracekit.errors import TracekitError
from tracekit.formats.values import Values
from tracekit.mappings.drafts.guesses import CLOCK, COLUMNS, printed_structures, split_words, word_list
from tracekit.mappings.templates import DURATION, QUOTED, WORD, Template, compile_template

MAX_SHAPES, MAX_TEMPLATES, MAX_TOKENS = 5000, 200, 120
_TOKEN = re.compile(
    rf"(?P<value>{DURATION}|{CLOCK}|\[[\w.-]*\d(?:, ?[\w.-]*\d)+\]|\[\])|(?P<quoted>(?<!\w)(?:{QUOTED}))"
    rf"|[-=]+>|[:.]|(?P<word>{WORD})|\S"
)
LABELS = {name for names in COLUMNS.values() for name in names.split()}
"""Words that introduce a value."""
STATE = re.compile(r"(?i)term|index|vote|candidate|epoch|offset|partition|key|val")
"""Words that show that the numbers in braces are fields and not a vector clock."""
HEDGES = re.compile("|".join(word_list("hedges")))
"""Words that say that something did not happen, or not yet."""
FILLERS = re.compile("|".join(word_list("fillers")))
"""Words that are never names."""
LINKS = {*"=:#([{<", *word_list("links")}
"""Tokens that may come between a label and its value."""


@immutable_value
class Token:
    """A word, a value or a punctuation mark.

    Attributes
    ----------
    gap: the whitespace before it.
    words: its parts and then the whole, in lower case. ``votedFor`` has voted, for and votedfor.
    variable: whether it is a value, which may differ between messages of this shape.
    clause: the number of commas and similar separators before it.
    printed: whether it is inside a printed structure. Such a word may label a value, but never says what happened.
    """

    text: str
    gap: str = ""
    words: tuple[str, ...] = ()
    variable: bool = False
    clause: int = -1
    printed: bool = False

    def says(self, pattern: str | re.Pattern[str]) -> bool:
        """Whether one of its words matches."""
        return any(re.fullmatch(pattern, word) for word in self.words)


@immutable_value
class Reading:
    """What a sentence means, the position of the word that says so, and the positions of its values by column."""

    meaning: str
    verb: int
    slots: Mapping[str, int | None] = field(default_factory=dict)


@immutable_value
class Sentence:
    """The tokens of a message. `context` has the words in the names of the log's columns."""

    text: str
    tokens: tuple[Token, ...]
    context: Collection[str]

    def at(self, position: int) -> Token:
        """Returns a token, or an empty one if the position is out of range."""
        return self.tokens[position] if 0 <= position < len(self.tokens) else Token("")

    def positions(self, pattern: str) -> list[int]:
        """Returns the positions of the tokens with a matching word."""
        matches = re.compile(pattern).fullmatch
        return [position for position, token in enumerate(self.tokens) if any(map(matches, token.words))]

    def stated(self, pattern: str) -> list[int]:
        """Does what `positions` does for the words outside of printed structures."""
        return [position for position in self.positions(pattern) if not self.at(position).printed]

    def in_clause(self, position: int, pattern: str | re.Pattern[str]) -> bool:
        """Whether a word in the same clause as a token matches."""
        return any(token.says(pattern) for token in self.tokens if token.clause == self.at(position).clause)

    def about(self, pattern: str) -> bool:
        """Whether a word, the start of a value (``job-17``) or the name of a column matches."""
        begins = re.search(rf"(?i)(?<![\w.])(?:{pattern})[-_:/]?\d", self.text)
        return bool(begins or self.stated(pattern)) or any(re.fullmatch(pattern, word) for word in self.context)

    def stated_verb(self, pattern: str) -> int | None:
        """Finds the first matching verb that is stated as a fact, as opposed to denied or intended."""
        for position in self.stated(pattern):
            if (
                not self.in_clause(position, HEDGES)
                and self.at(position - 1).text != "to"
                and not self.positions("false")
            ):
                return position
        return None

    def value_after(self, position: int, *, loose: bool = False) -> int | None:
        """Finds the value that a word introduces. With `loose`, it may be a plain word, as in ``lock orders``."""
        position += 1
        while self.at(position).text.lower() in LINKS:
            position += 1
        token = self.at(position)
        if token.variable or (token.words and self.at(position - 1).text == "="):
            return position
        if not token.words or self.at(position + 1).text == "=":
            return None
        if token.words[-1] in LABELS and (further := self.value_after(position, loose=loose)) is not None:
            return further if loose else None  # "for node 2"
        plain = len(token.text) == 1 or not (FILLERS.fullmatch(token.text.lower()) or token.says(HEDGES))
        plain |= token.says(r"\w+ing") and not (token.says(HEDGES) or self.at(position + 1).words)  # "lock billing"
        return position if loose and plain else None

    def labelled(self, labels: str, *, loose: bool = False) -> int | None:
        """Finds the value after the first label that has one, or else a value that starts with a label: ``job-17``."""
        for label in labels.split():
            for position, token in enumerate(self.tokens):
                value = self.value_after(position, loose=loose) if label in token.words[-1:] else None
                if value is not None and not re.fullmatch(DURATION, self.at(value).text):
                    return value
        return self.like(rf"(?i)(?:{'|'.join(labels.split())})[-_]?\d[\w-]*")

    def like(self, pattern: str, start: int = 0) -> int | None:
        """Finds the first token from `start` on that matches as a whole."""
        return next((k for k in range(start, len(self.tokens)) if re.fullmatch(pattern, self.tokens[k].text)), None)

    def is_placeholder(self, position: int) -> bool:
        """Whether a token is the name of a column, in braces."""
        braced = self.at(position - 1).text + self.at(position + 1).text == "{}"
        return braced and any(word in self.context for word in self.at(position).words)

    def subject(self, reading: Reading) -> int | None:
        """Finds who acts: the first name before the verb that has no other role in the sentence."""
        free = [k for k in range(reading.verb) if k not in reading.slots.values()]
        labelled = self.labelled("node server peer replica process client worker participant site", loose=True)
        names = [k for k in free if self.at(k).variable and re.fullmatch(r"[\w.:@-]*\d[\w.-]*", self.at(k).text)]
        names = [k for k in names if k < 3 or not (self.at(k - 1).words or self.at(k - 1).text in ("=", ":", "("))]
        # "got 2 votes"
        names = [k for k in names if not (self.at(k).text.isdecimal() and self.at(k - 1).says(FILLERS))]
        return labelled if labelled in free else next(iter(names), None)

    def template(self, reading: Reading | None, *, whole: bool) -> str:
        """Returns the text with slots for its values. Unless `whole`, it ends after the last clause that matters."""
        slots = {} if reading is None else {k: name for name, k in reversed([*reading.slots.items()]) if k is not None}
        last = MAX_TOKENS if whole or reading is None else self.at(max([reading.verb, *slots])).clause
        parts, skip = list[str](), 0
        for position, token in enumerate(self.tokens):
            if position < skip:
                continue
            if token.clause > last or position == MAX_TOKENS - 1:
                return "".join(parts) + " ..."
            name, before = slots.get(position, ""), self.at(position - 1).text
            skip = position + 1
            skip = MAX_TOKENS if re.fullmatch(r"\w+\.\.\.", name) else skip
            while name.endswith(",...") and self.at(skip).text == "," and self.at(skip + 1).variable:
                skip += 2
            free = token.words and not whole and reading and position != reading.verb
            free = free and (before == "=" or token.variable) and not token.says("true|ok|success|yes|no|commit|abort")
            masked = name or free or (token.variable and not token.words) or before + self.at(position + 1).text == "{}"
            parts.append(token.gap + (f"{{{name}}}" if masked else token.text))
        return "".join(parts)


Reader = Callable[[Sentence], Reading | None]


def tokenize(text: str) -> Iterator[Token]:
    """Yields the first tokens of a message."""
    end = clause = 0
    structures = printed_structures(text, json=True)
    for _ in range(MAX_TOKENS):
        if not (match := _TOKEN.search(text, end)):
            return
        piece, kind, label = match[0], match.lastgroup, match[0].partition(":")[0]
        gap = " " if 0 < end < match.start() else ""
        row = text[:end].lower().endswith("values")  # a row in SQL, not a vector clock
        if kind == "value" and piece[0] in "{[(<" and (row or STATE.search(piece)):
            piece, kind = piece[0], None
        elif kind == "quoted" and " " in piece and re.search(r"(?:^\[?|\] \[?|msg=|message=)$", text[: match.start()]):
            piece, kind = piece[0], None  # the whole message is quoted
        elif kind == "word" and label.lower() in LABELS - {"user", "account", "item", "session", "job", "k"}:
            piece = label  # term:3
        plain = kind and re.fullmatch(r"[\"']?[A-Za-z_-]+[\"']?" if " " in text else r"[A-Za-z_.-]+", piece)
        parts = split_words(piece) if plain else []
        clause += piece in (",", ";", ".", "!", "because", "since", "due", "but", "so", "after")
        variable = kind == "quoted" or bool(kind and not plain and re.search(r"\w|\[", piece))
        printed = any(match.start() in structure for structure in structures)
        yield Token(piece, gap, (*parts, "".join(parts)) if parts else (), variable, clause, printed)
        end = match.start() + len(piece)


def sentences_of(messages: Values, context: Collection[str]) -> list[Sentence]:
    """Returns one message of each shape, in log order."""
    shapes = Values.of_texts(pc.replace_substring_regex(messages.distinct, r"[0-9a-f]*\d[0-9a-f]*", "0"))
    first = np.sort(np.unique(shapes.codes, return_index=True)[1])[:MAX_SHAPES]
    texts = [text.strip().partition("\n")[0][:1000] for text in messages.distinct.take(first).to_pylist()]
    return [Sentence(text, tuple(tokenize(text)), context) for text in texts]


def mine(sentences: Sequence[Sentence], read: Reader) -> list[Template]:
    """Returns templates that give each sentence the meaning that a reader finds in it.

    Templates are kept general, so that they match other logs of the same system. If one would also match a sentence
    with another meaning or more values, that sentence gets an exact template ahead of it.
    """
    readings = [_with_subject(sentence, read(sentence)) for sentence in sentences]
    texts = pa.array([sentence.text for sentence in sentences], pa.string())
    templates: list[Template] = []
    fitted: dict[int, Template] = {}
    for position in [*range(len(sentences))] * 2:  # a later template may capture an earlier sentence
        reading, fit = readings[position], fitted.get(position)
        meaning, slots = (reading.meaning, {*reading.slots.values()} - {None}) if reading else ("", set())
        right = fit.meaning == meaning and len(fit.expression.groups) >= len(slots) if fit else not meaning
        if right or len(templates) == MAX_TEMPLATES:
            continue
        text = sentences[position].template(reading, whole=fit is not None and fit.meaning != meaning)
        if "}{" not in text and all(text != other.text for other in templates):  # values that touch are garbled
            with suppress(TracekitError):  # too long for a regular expression
                template = compile_template(text, meaning)
                taken = dict.fromkeys(np.flatnonzero(template.expression.found_in(texts)).tolist(), template)
                templates.insert(0 if fit else len(templates), template)
                fitted = fitted | taken if fit else taken | fitted
    return templates


def unread(sentences: Sequence[Sentence], templates: Sequence[Template]) -> list[str]:
    """Returns templates for the sentences that none of the given ones matches."""
    texts = pa.array([sentence.text for sentence in sentences], pa.string())
    fits = np.any([np.zeros(len(texts)), *(template.expression.found_in(texts) for template in templates)], axis=0)
    return list(dict.fromkeys(sentence.template(None, whole=True) for sentence in compress(sentences, ~fits)))


def _with_subject(sentence: Sentence, reading: Reading | None) -> Reading | None:
    """Adds the slots that say who acts, which any sentence may have."""
    if reading is None:
        return None
    slots = {**reading.slots, "subject": sentence.subject(reading)}
    for position, token in enumerate(sentence.tokens):
        if sentence.at(position + 1).text in ("=", ":") and token.words and token.words[-1] in _WHO:
            slots.setdefault(token.words[-1], sentence.value_after(position))
    # In "Lock {Name} acquired", as Serilog writes it, the value is in another column.
    slots = {name: k for name, k in slots.items() if k is not None and not sentence.is_placeholder(k)}
    return Reading(reading.meaning, reading.verb, slots)


_WHO = {*COLUMNS["client"].split(), *COLUMNS["process"].split()}
