"""A log message as words and values, and the templates that cover the messages of a log.

Messages that differ only in their values share a template, as in Drain (He et al., ICWS 2017). What a template means
follows from its words in any order, so ``lock acquired``, ``Acquired the lock`` and ``LockAcquired`` need one rule.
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
from tracekit.mappings.drafts.guesses import CLOCK, COLUMNS, split_words, word_list
from tracekit.mappings.templates import DURATION, QUOTED, WORD, Template, compile_template

MOST_SHAPES, MOST_TEMPLATES, MOST_TOKENS = 5000, 200, 120
_TOKEN = re.compile(
    rf"(?P<value>{DURATION}|{CLOCK}|\[[\w.-]*\d(?:, ?[\w.-]*\d)+\]|\[\])|(?P<quoted>(?<!\w)(?:{QUOTED}))"
    rf"|[-=]+>|[:.]|(?P<word>{WORD})|\S"
)
LABELS = {name for names in COLUMNS.values() for name in names.split()}
"""Words that announce a value."""
STATE = re.compile(r"(?i)term|index|vote|candidate|epoch|offset|partition|key|val")
"""Words that show that numbers in braces are fields, and no vector clock."""
HEDGES = re.compile("|".join(word_list("hedges")))
"""Words that say that something did not happen, or not now."""
FILLERS = re.compile("|".join(word_list("fillers")))
"""Words that are nobody's name."""
LINKS = {*"=:#([{<", *word_list("links")}
"""What may stand between a label and its value."""


@immutable_value
class Token:
    """A word, a value or a punctuation mark.

    Attributes
    ----------
    gap: the space before it.
    words: in lower case, the parts and then the whole: ``votedFor`` has voted, for and votedfor.
    variable: whether it is a value, which other messages of this shape may have another of.
    clause: how many commas and the like stand before it.
    """

    text: str
    gap: str = ""
    words: tuple[str, ...] = ()
    variable: bool = False
    clause: int = -1

    def says(self, pattern: str | re.Pattern[str]) -> bool:
        """Whether one of its words matches."""
        return any(re.fullmatch(pattern, word) for word in self.words)


@immutable_value
class Reading:
    """What a sentence means, the place of the word that says so, and the places of its values by their columns."""

    meaning: str
    verb: int
    slots: Mapping[str, int | None] = field(default_factory=dict)


@immutable_value
class Sentence:
    """The tokens of a message; context: the words in the names of the log's columns."""

    text: str
    tokens: tuple[Token, ...]
    context: Collection[str]

    def at(self, place: int) -> Token:
        """A token; an empty one beyond the ends."""
        return self.tokens[place] if 0 <= place < len(self.tokens) else Token("")

    def places(self, pattern: str) -> list[int]:
        """Where a word matches."""
        matches = re.compile(pattern).fullmatch
        return [place for place, token in enumerate(self.tokens) if any(map(matches, token.words))]

    def beside(self, place: int, pattern: str | re.Pattern[str]) -> bool:
        """Whether a word in the clause of a token matches."""
        return any(token.says(pattern) for token in self.tokens if token.clause == self.at(place).clause)

    def about(self, pattern: str) -> bool:
        """Whether a word, the beginning of a value (``job-17``) or the name of a column matches."""
        begins = re.search(rf"(?i)(?<![\w.])(?:{pattern})[-_:/]?\d", self.text)
        return bool(begins or self.places(pattern)) or any(re.fullmatch(pattern, word) for word in self.context)

    def did(self, pattern: str) -> int | None:
        """The first verb that matches and is stated as a fact: neither denied nor merely intended."""
        for place in self.places(pattern):
            if not self.beside(place, HEDGES) and self.at(place - 1).text != "to" and not self.places("false"):
                return place
        return None

    def value_after(self, place: int, *, loose: bool = False) -> int | None:
        """The value that a word announces. loose: it may be a plain word, as in ``lock orders``."""
        place += 1
        while self.at(place).text.lower() in LINKS:
            place += 1
        token = self.at(place)
        if token.variable or (token.words and self.at(place - 1).text == "="):
            return place
        if not token.words or self.at(place + 1).text == "=":
            return None
        if token.words[-1] in LABELS and (further := self.value_after(place, loose=loose)) is not None:
            return further if loose else None  # for node 2
        plain = len(token.text) == 1 or not (FILLERS.fullmatch(token.text.lower()) or token.says(HEDGES))
        plain |= token.says(r"\w+ing") and not (token.says(HEDGES) or self.at(place + 1).words)  # lock billing
        return place if loose and plain else None

    def labelled(self, labels: str, *, loose: bool = False) -> int | None:
        """The value behind the first of some labels that has one, else one that begins with a label: ``job-17``."""
        for label in labels.split():
            for place, token in enumerate(self.tokens):
                found = self.value_after(place, loose=loose) if label in token.words[-1:] else None
                if found is not None and not re.fullmatch(DURATION, self.at(found).text):
                    return found
        return self.like(rf"(?i)(?:{'|'.join(labels.split())})[-_]?\d[\w-]*")

    def like(self, pattern: str, start: int = 0) -> int | None:
        """The first token from a place on that matches as a whole."""
        return next((k for k in range(start, len(self.tokens)) if re.fullmatch(pattern, self.tokens[k].text)), None)

    def is_placeholder(self, place: int) -> bool:
        """Whether a token is the name of a column, in braces."""
        braced = self.at(place - 1).text + self.at(place + 1).text == "{}"
        return braced and any(word in self.context for word in self.at(place).words)

    def subject(self, reading: Reading) -> int | None:
        """Who acts: the first name before the verb that has no other part in the sentence."""
        free = [k for k in range(reading.verb) if k not in reading.slots.values()]
        labelled = self.labelled("node server peer replica process client worker participant site", loose=True)
        names = [k for k in free if self.at(k).variable and re.fullmatch(r"[\w.:@-]*\d[\w.-]*", self.at(k).text)]
        names = [k for k in names if k < 3 or not (self.at(k - 1).words or self.at(k - 1).text in ("=", ":", "("))]
        names = [k for k in names if not (self.at(k).text.isdecimal() and self.at(k - 1).says(FILLERS))]  # got 2 votes
        return labelled if labelled in free else next(iter(names), None)

    def template(self, reading: Reading | None, *, whole: bool) -> str:
        """The text with slots for values; unless whole, only up to the end of the last clause that matters."""
        slots = {} if reading is None else {k: name for name, k in reversed([*reading.slots.items()]) if k is not None}
        last = MOST_TOKENS if whole or reading is None else self.at(max([reading.verb, *slots])).clause
        parts, skip = list[str](), 0
        for place, token in enumerate(self.tokens):
            if place < skip:
                continue
            if token.clause > last or place == MOST_TOKENS - 1:
                return "".join(parts) + " ..."
            name, before = slots.get(place, ""), self.at(place - 1).text
            skip = place + 1
            skip = MOST_TOKENS if re.fullmatch(r"\w+\.\.\.", name) else skip
            while name.endswith(",...") and self.at(skip).text == "," and self.at(skip + 1).variable:
                skip += 2
            free = token.words and not whole and reading and place != reading.verb
            free = free and (before == "=" or token.variable) and not token.says("true|ok|success|yes|no|commit|abort")
            masked = name or free or (token.variable and not token.words) or before + self.at(place + 1).text == "{}"
            parts.append(token.gap + (f"{{{name}}}" if masked else token.text))
        return "".join(parts)


Reader = Callable[[Sentence], Reading | None]


def tokenize(text: str) -> Iterator[Token]:
    """The first tokens of a message."""
    end = clause = 0
    for _ in range(MOST_TOKENS):
        if not (match := _TOKEN.search(text, end)):
            return
        found, kind, label = match[0], match.lastgroup, match[0].partition(":")[0]
        gap = " " if 0 < end < match.start() else ""
        row = text[:end].lower().endswith("values")  # of SQL, and no vector clock
        if kind == "value" and found[0] in "{[(<" and (row or STATE.search(found)):
            found, kind = found[0], None
        elif kind == "quoted" and " " in found and re.search(r"(?:^\[?|\] \[?|msg=|message=)$", text[: match.start()]):
            found, kind = found[0], None  # the message itself stands in quotes
        elif kind == "word" and label.lower() in LABELS - {"user", "account", "item", "session", "job", "k"}:
            found = label  # term:3
        plain = kind and re.fullmatch(r"[\"']?[A-Za-z_-]+[\"']?" if " " in text else r"[A-Za-z_.-]+", found)
        parts = split_words(found) if plain else []
        clause += found in (",", ";", ".", "!", "because", "since", "due", "but", "so", "after")
        variable = kind == "quoted" or bool(kind and not plain and re.search(r"\w|\[", found))
        yield Token(found, gap, (*parts, "".join(parts)) if parts else (), variable, clause)
        end = match.start() + len(found)


def sentences_of(messages: Values, context: Collection[str]) -> list[Sentence]:
    """One message of each shape, in the order of the log."""
    shapes = Values.of_texts(pc.replace_substring_regex(messages.distinct, r"[0-9a-f]*\d[0-9a-f]*", "0"))
    first = np.sort(np.unique(shapes.codes, return_index=True)[1])[:MOST_SHAPES]
    texts = [text.strip().partition("\n")[0][:1000] for text in messages.distinct.take(first).to_pylist()]
    return [Sentence(text, tuple(tokenize(text)), context) for text in texts]


def mine(sentences: Sequence[Sentence], read: Reader) -> list[Template]:
    """Templates that give each sentence the meaning that a reader finds in it.

    Templates are kept general, so that they fit other logs of the system. If one would also fit a sentence with
    another meaning or more values, that sentence gets an exact template in front.
    """
    readings = [_with_subject(sentence, read(sentence)) for sentence in sentences]
    texts = pa.array([sentence.text for sentence in sentences], pa.string())
    templates: list[Template] = []
    fitted: dict[int, Template] = {}
    for place in [*range(len(sentences))] * 2:  # a later template may take in an earlier sentence
        reading, fit = readings[place], fitted.get(place)
        meaning, slots = (reading.meaning, {*reading.slots.values()} - {None}) if reading else ("", set())
        right = fit.meaning == meaning and len(fit.expression.groups) >= len(slots) if fit else not meaning
        if right or len(templates) == MOST_TEMPLATES:
            continue
        text = sentences[place].template(reading, whole=fit is not None and fit.meaning != meaning)
        if all(text != other.text for other in templates):
            with suppress(TracekitError):  # too long for an expression
                template = compile_template(text, meaning)
                taken = dict.fromkeys(np.flatnonzero(template.expression.found_in(texts)).tolist(), template)
                templates.insert(0 if fit else len(templates), template)
                fitted = fitted | taken if fit else taken | fitted
    return templates


def unread(sentences: Sequence[Sentence], templates: Sequence[Template]) -> list[str]:
    """Templates for the sentences that none of these fits."""
    texts = pa.array([sentence.text for sentence in sentences], pa.string())
    fits = np.any([np.zeros(len(texts)), *(template.expression.found_in(texts) for template in templates)], axis=0)
    return list(dict.fromkeys(sentence.template(None, whole=True) for sentence in compress(sentences, ~fits)))


def _with_subject(sentence: Sentence, reading: Reading | None) -> Reading | None:
    """With the slots that any sentence may have: who speaks."""
    if reading is None:
        return None
    slots = {**reading.slots, "subject": sentence.subject(reading)}
    for place, token in enumerate(sentence.tokens):
        if sentence.at(place + 1).text in ("=", ":") and token.words and token.words[-1] in _WHO:
            slots.setdefault(token.words[-1], sentence.value_after(place))
    # In "Lock {Name} acquired", as Serilog writes it, the value is in another column.
    slots = {name: k for name, k in slots.items() if k is not None and not sentence.is_placeholder(k)}
    return Reading(reading.meaning, reading.verb, slots)


_WHO = {*COLUMNS["client"].split(), *COLUMNS["process"].split()}
