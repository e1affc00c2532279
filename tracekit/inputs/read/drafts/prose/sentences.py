"""Splits log messages into words and values.

A message's meaning follows from its words in any order, so one rule covers ``lock acquired``,
``Acquired the lock`` and ``LockAcquired``.
"""

import re
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import field, replace
from functools import cached_property, lru_cache
from itertools import accumulate

from tracekit.base.immutable import immutable_value
from tracekit.base.spelling import split_words
from tracekit.english.lists import WORDS
from tracekit.inputs.read.drafts.guesses import CLOCK, any_of, is_plural, listed, printed_structures
from tracekit.inputs.read.drafts.layout import PROCESS
from tracekit.inputs.read.language.template_parts import DURATION, GROUPED, QUOTED, WORD

MAX_TOKENS = 120
_NOT_IN_PAIR = r"(?<![\[({<,])(?<!(?i:lamport)[= ])(?<!(?i:clock)[= ])"
"""A logical time may have its process's number after a comma."""
_JOINED_NUMBER = rf"(?:[-$€£]?{GROUPED}|{_NOT_IN_PAIR}-?\d+(?:\.\d{{3}})*,\d+)(?!\w|[,.:=/-]\d)"
"""Matches ``1,250`` and ``9,5``, but not the items of a list or a pair."""
_TOKEN = re.compile(
    rf"(?P<value>{DURATION}|{_JOINED_NUMBER}|\d+(?=\.\.\d)|{CLOCK}"
    rf"|\[[\w.-]*\d(?:, ?[\w.-]*\d)+\]|\[\])|(?P<quoted>(?<!\w)(?:{QUOTED}))"
    rf"|[-=]+>|<-+|[:.]|(?P<word>{WORD})|\S"
)
LABELS = {*listed("@columns")}
"""Words that introduce a value."""
LINKS = {*"=:#([{<", *listed("@links")}
"""Tokens that may come between a label and its value."""
BESIDE_RAFT = "<raft>"
"""In a sentence's context, this says that the log is about Raft."""
ARROW = "[-=]+>|→"


def first(*positions: int | None) -> int | None:
    """Returns the first position that was found."""
    return next((position for position in positions if position is not None), None)


@lru_cache(maxsize=1 << 16)
def _says(words: tuple[str, ...], spec: str) -> bool:
    return any(map(any_of(spec).fullmatch, words))


@immutable_value
class Token:
    """A word, a value or a punctuation mark.

    Attributes
    ----------
    gap: the whitespace before it.
    words: its parts and then the whole, in lower case. ``votedFor`` has voted, for and votedfor.
    variable: whether it is a value, which may differ between messages of this shape.
    clause: the number of commas and similar separators before it.
    printed: whether it is inside a printed structure. Such a word may label a value, but never says
        what happened.
    """

    text: str
    gap: str = ""
    words: tuple[str, ...] = ()
    variable: bool = False
    clause: int = -1
    printed: bool = False

    def says(self, spec: str) -> bool:
        """Whether one of its words is among some, given as for `listed`."""
        return _says(self.words, spec)


NO_TOKEN = Token("")


@immutable_value
class Reading:
    """What a sentence means, and the position of the word that says so.

    It also has the positions of the sentence's values, by column.
    """

    meaning: str
    verb: int
    slots: Mapping[str, int | None] = field(default_factory=dict)

    def with_slots(self, slots: Mapping[str, int | None]) -> Reading:
        """Adds the slots that were found, unless the reading has its own of the same name."""
        positions = {
            name: k for some in (slots, self.slots) for name, k in some.items() if k is not None
        }
        return Reading(
            self.meaning,
            self.verb,
            {name: positions[name] for name in {**self.slots, **slots} if name in positions},
        )


@immutable_value
class Sentence:
    """The tokens of a message. `context` has the words in the names of the log's columns."""

    text: str
    tokens: tuple[Token, ...]
    context: Collection[str]

    def read_with(self, read: Reader) -> Reading | None:
        """Returns what a reader finds in the sentence, and who acts."""
        if read not in self._readings:
            self._readings[read] = _with_subject(self, read(self))
        return self._readings[read]

    @cached_property
    def _readings(self) -> dict[Reader, Reading | None]:
        """What `read_with` has returned so far."""
        return {}

    def at(self, position: int) -> Token:
        """Returns a token, or an empty one if the position is out of range."""
        return self.tokens[position] if 0 <= position < len(self.tokens) else NO_TOKEN

    def positions(self, spec: str) -> list[int]:
        """Returns the positions of the tokens that say one of some words."""
        return [position for position, words in self._words if _says(words, spec)]

    @cached_property
    def _words(self) -> list[tuple[int, tuple[str, ...]]]:
        """The position and the words of each token that has any."""
        return [(k, token.words) for k, token in enumerate(self.tokens) if token.words]

    def stated(self, spec: str) -> list[int]:
        """Does what `positions` does for the words outside of printed structures."""
        return [position for position in self.positions(spec) if not self.at(position).printed]

    def in_clause(self, position: int, spec: str) -> bool:
        """Whether the clause of a token has one of some words."""
        return any(
            token.says(spec) for token in self.tokens if token.clause == self.at(position).clause
        )

    def about(self, spec: str) -> bool:
        """Whether one of some words is in the sentence or in the name of a column.

        It also counts if the word begins a value, as in ``job-17``.
        """
        begins = re.search(rf"(?i)(?<![\w.])(?:{any_of(spec).pattern})[-_:/]?\d", self.text)
        return bool(begins or self.stated(spec)) or any(map(any_of(spec).fullmatch, self.context))

    def stated_verb(self, spec: str) -> int | None:
        """Finds the first of some verbs that is stated as a fact, not denied or intended."""
        facts = (
            k
            for k in self.stated(spec)
            if not self.in_clause(k, "@hedges") and self.at(k - 1).text != "to"
        )
        verb = next(facts, None)
        return None if verb is None or self.positions("false") else verb

    def action(self, subject: str) -> tuple[str, int] | None:
        """Returns the first meaning in a table of verbs that is stated as a fact.

        It also returns the position of its verb.
        """
        verbs = (
            (meaning, self.stated_verb(spec)) for meaning, spec in WORDS["verbs"][subject].items()
        )
        return next(((meaning, verb) for meaning, verb in verbs if verb is not None), None)

    def value_after(self, position: int, *, loose: bool = False) -> int | None:
        """Finds the value that a word introduces.

        With `loose`, it may be a plain word, as in ``lock orders``.
        """
        position += 1
        while self.at(position).text.lower() in LINKS:
            position += 1
        token = self.at(position)
        if token.variable or (token.words and self.at(position - 1).text == "="):
            return position
        if not token.words or self.at(position + 1).text == "=":
            return None

        is_label = token.words[-1] in LABELS and len(token.text) > 1
        if is_label and (further := self.value_after(position, loose=loose)) is not None:
            return further if loose else None  # "for node 2"
        plain = len(token.text) == 1 or not (
            any_of("@fillers").fullmatch(token.text.lower()) or token.says("@hedges")
        )

        # "lock billing"
        plain |= token.says(r"\w+ing") and not (
            token.says("@hedges") or self.at(position + 1).words
        )
        return position if loose and plain else None

    def labelled(self, spec: str, *, loose: bool = False) -> int | None:
        """Finds the value after the first label that has one.

        Failing that, it finds a value that starts with a label, such as ``job-17``.
        """
        for label in listed(spec):
            for position in [k for k, words in self._words if words[-1] == label]:
                value = self.value_after(position, loose=loose)
                if value is not None and not re.fullmatch(DURATION, self.at(value).text):
                    return value
        return self.like(rf"(?i)(?:{any_of(spec).pattern})[-_]?\d[\w-]*")

    def name_after(self, position: int) -> int | None:
        """Finds the name that a word introduces. In ``to Bank 2``, that is the number."""
        name = self.value_after(position, loose=True)
        is_title = (
            name is not None and self.at(name).text.istitle() and self.at(name).text[1:].isalpha()
        )
        if name is not None and is_title and self.at(name + 1).text.isdecimal():
            return name + 1
        return name

    def is_process(self, position: int | None, *, numbers: bool = False) -> bool:
        """Whether a token looks like the name of a process, or follows a word such as ``node``."""
        if position is None:
            return False
        is_number = (
            numbers
            and self.at(position).text.isdecimal()
            and not self.in_clause(position, "@lamport @time")
        )
        is_name = re.fullmatch(f"{PROCESS}|[A-Z]", self.at(position).text)
        return bool(is_name or is_number or self.at(position - 1).says("@speaker"))

    def is_count(self, position: int | None) -> bool:
        """Whether a token is a number before a plural noun, as in ``wrote 3 rows``."""
        if position is None or not re.fullmatch(rf"\d+|{GROUPED}", self.at(position).text):
            return False
        before = self.at(position - 1)
        if before.text == "=" or before.says("@call_key @call_value @member"):
            return False
        is_label = self.at(position + 2).text == "=" or self.at(position + 2).variable
        return not is_label and is_plural(self.at(position + 1).text)

    def like(self, pattern: str, start: int = 0) -> int | None:
        """Finds the first token from `start` on that matches as a whole."""
        matches = re.compile(pattern).fullmatch
        positions = range(start, len(self.tokens))
        return next((k for k in positions if matches(self.tokens[k].text)), None)

    def is_placeholder(self, position: int) -> bool:
        """Whether a token is the name of a column, in braces."""
        braced = self.at(position - 1).text + self.at(position + 1).text == "{}"
        return braced and any(word in self.context for word in self.at(position).words)

    def subject(self, reading: Reading) -> int | None:
        """Finds who acts: the first name before the verb that has no other role in the sentence."""
        taken = {k for name, k in reading.slots.items() if name != "subject"}
        free = [k for k in range(reading.verb) if k not in taken]

        before_verb = replace(self, tokens=self.tokens[: reading.verb])
        labelled = before_verb.labelled("@speaker", loose=True)
        if labelled in free:
            return labelled

        for position in free:
            token = self.at(position)
            previous = self.at(position - 1)
            if not (token.variable and re.fullmatch(r"[\w.:@-]*\d[\w.-]*", token.text)):
                continue
            if previous.text == "=" or previous.says("@term"):
                continue
            # Only the first three tokens may follow something that could be their label.
            if position >= 3 and (previous.words or previous.text in (":", "(")):
                continue
            if token.text.isdecimal() and previous.says("@fillers"):  # "got 2 votes"
                continue
            return position
        return None

    def template(self, reading: Reading | None, *, whole: bool) -> str:
        """Returns the text with slots for its values.

        Unless `whole`, it ends after the last clause that matters.
        """
        slot_at: dict[int, str] = {}
        if reading is not None:
            for name, k in reading.slots.items():
                if k is not None:
                    slot_at.setdefault(k, name)

        if whole or reading is None:
            last_clause = MAX_TOKENS
        else:
            last_clause = self.at(max([reading.verb, *slot_at])).clause

        parts: list[str] = []
        next_position = 0
        for position, token in enumerate(self.tokens):
            if position < next_position:
                continue
            if token.clause > last_clause or position == MAX_TOKENS - 1:
                return "".join(parts) + " ..."
            name = slot_at.get(position, "")
            next_position = self._end_of_slot(position, name)

            before = self.at(position - 1).text
            is_in_braces = before + self.at(position + 1).text == "{}"
            if name or is_in_braces:
                is_slot = True
            elif not token.words:
                is_slot = token.variable
            elif whole or reading is None or position == reading.verb:
                is_slot = False
            else:
                is_slot = (before == "=" or token.variable) and not token.says("@telling")
            parts.append(token.gap + (f"{{{name}}}" if is_slot else token.text))
        return "".join(parts)

    def _end_of_slot(self, position: int, name: str) -> int:
        """Returns the position after the tokens that a slot takes. Without a name, it takes one."""
        if not name:
            return position + 1
        opening = self.at(position).text
        if opening in ("[", "{"):  # the slot takes all that the brackets enclose
            steps = {opening: 1, "]" if opening == "[" else "}": -1}
            depths = accumulate(steps.get(token.text, 0) for token in self.tokens[position:])
            return next(
                (k for k, depth in enumerate(depths, position + 1) if not depth), MAX_TOKENS
            )
        if re.fullmatch(r"\w+\.\.\.", name):  # the rest of the message
            return MAX_TOKENS

        end = position + 1
        if name.endswith(",..."):  # a list of values
            while self.at(end).text == "," and self.at(end + 1).variable:
                end += 2
        return end


Reader = Callable[[Sentence], Reading | None]


def tokenize(text: str) -> Iterator[Token]:
    """Yields the first tokens of a message."""
    end = 0
    clause = 0
    structures = printed_structures(text, json=True)
    word_pattern = r"[\"']?[A-Za-z_-]+[\"']?" if " " in text else r"[A-Za-z_.-]+"
    for _ in range(MAX_TOKENS):
        match = _TOKEN.search(text, end)
        if not match:
            return
        piece, kind = _trim_token(text, end, match)
        gap = " " if 0 < end < match.start() else ""

        is_word = kind and re.fullmatch(word_pattern, piece)
        parts = split_words(piece) if is_word else []
        words = (*parts, "".join(parts)) if parts else ()
        if piece in (",", ";", ".", "!", *listed("@conjunctions")):
            clause += 1
        is_variable = kind == "quoted" or bool(kind and not is_word and re.search(r"\w|\[", piece))
        is_printed = any(match.start() in structure for structure in structures)
        yield Token(piece, gap, words, is_variable, clause, is_printed)
        end = match.start() + len(piece)


def _trim_token(text: str, previous_end: int, match: re.Match[str]) -> tuple[str, str | None]:
    """Returns a token and its kind. If a match holds several tokens, this is only its start."""
    piece = match[0]
    kind = match.lastgroup
    if kind == "value" and piece[0] in "{[(<":
        is_sql_row = text[:previous_end].lower().endswith("values")  # not a vector clock
        if is_sql_row or any_of("@field").search(piece.lower()):
            return piece[0], None
    elif kind == "quoted" and " " in piece:
        is_whole_message = re.search(r"(?:^\[?|\] \[?|msg=|message=)$", text[: match.start()])
        if is_whole_message:
            return piece[0], None
    elif kind == "word":
        label = piece.partition(":")[0]  # term:3
        if label.lower() in LABELS and label.lower() not in listed("@key_prefix"):
            return label, kind
    return piece, kind


def _with_subject(sentence: Sentence, reading: Reading | None) -> Reading | None:
    """Adds the slots that say who acts, which any sentence may have."""
    if reading is None:
        return None
    slots = {
        **reading.slots,
        "subject": first(sentence.subject(reading), reading.slots.get("subject")),
    }
    for position, token in enumerate(sentence.tokens):
        if sentence.at(position + 1).text in ("=", ":") and any(
            map(any_of("@client @process").fullmatch, token.words[-1:])
        ):
            slots.setdefault(token.words[-1], sentence.value_after(position))
    # In "Lock {Name} acquired", as Serilog writes it, the value is in another column.
    slots = {
        name: k for name, k in slots.items() if k is not None and not sentence.is_placeholder(k)
    }
    return Reading(reading.meaning, reading.verb, slots)
