"""Compares a line that was not understood with the *models*, which are some that were.

A log may have thousands of shapes and hundreds of models. So each comparison first rules out the
models that cannot fit.
"""

from collections import Counter, defaultdict
from collections.abc import Sequence
from difflib import get_close_matches
from functools import cached_property
from itertools import chain, compress

import numpy as np

from tracekit.base.arrays import Int64
from tracekit.base.spelling import split_words
from tracekit.english.lists import word_list

# A message resembles a model if it has this share of its words, or of its letters in order.
SHARED_WORDS = 0.6
SHARED_LETTERS = 0.8
MAX_LETTERS = 200
MIN_LINE = 6
"""A shorter line would be found in others by chance."""

_SMALL_WORDS = frozenset(
    word for word in word_list("fillers") if len(word) <= 4 and word not in ("ok", "got", "sent")
)


class ModelMessages:
    """The messages of the models, without their times and loggers."""

    def __init__(self, messages: Sequence[str]) -> None:
        self._starts = [message[:MAX_LETTERS] for message in messages]
        self._vocabularies = set(filter(None, map(_vocabulary, messages)))
        self._all_words = frozenset(chain.from_iterable(self._vocabularies))
        self._verdicts: dict[tuple[frozenset[str], int], bool] = {}

    def share_words(self, message: str) -> bool:
        """Whether a message has most words of a model, and not too many others."""
        words = _vocabulary(message)
        known = words & self._all_words
        if (known, len(words)) not in self._verdicts:
            self._verdicts[known, len(words)] = any(
                len(known & model) >= SHARED_WORDS * len(model)
                and 3 * len(known & model) >= len(words)
                for model in self._vocabularies
            )
        return self._verdicts[known, len(words)]

    def share_letters(self, message: str) -> bool:
        """Whether a message has most letters of a model, in their order."""
        if not self._starts:
            return False
        start = message[:MAX_LETTERS]
        # Regardless of order, they share at least as many.
        shared = np.minimum(self._letters, _count_letters(start)).sum(axis=1)
        total = self._letters.sum(axis=1) + len(start)
        candidates = list(compress(self._starts, 2 * shared / total >= SHARED_LETTERS))
        return bool(candidates and get_close_matches(start, candidates, 1, SHARED_LETTERS))

    @cached_property
    def _letters(self) -> Int64:
        return np.array([_count_letters(start) for start in self._starts])


class ModelLines:
    """The whole lines of the models, with single spaces."""

    def __init__(self, lines: Sequence[str]) -> None:
        # A line that holds a model has all of its words, except that the outer two may be longer.
        inner_words = {line: line.split()[1:-1] for line in lines if len(line) >= MIN_LINE}
        counts = Counter(chain.from_iterable(inner_words.values()))
        self._by_rarest_word: dict[str, list[str]] = defaultdict(list)
        for line, words in inner_words.items():
            self._by_rarest_word[min(words, key=counts.__getitem__, default="")].append(line)

    def are_inside(self, line: str) -> bool:
        """Whether a line holds one of them."""
        for word in {"", *line.split()}:
            for model in self._by_rarest_word.get(word, ()):
                if model in line:
                    return True
        return False


def _vocabulary(message: str) -> frozenset[str]:
    return frozenset(split_words(message)) - _SMALL_WORDS


def _count_letters(text: str) -> Int64:
    """Counts each ASCII character. All others count as question marks."""
    return np.bincount(np.frombuffer(text.encode("ascii", "replace"), np.uint8), minlength=128)
