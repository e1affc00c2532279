"""Ruling out the models that cannot fit changes no comparison."""

import random
from difflib import get_close_matches

from tracekit.base.spelling import split_words
from tracekit.inputs.read.accounts.likeness import (
    MIN_LINE,
    SHARED_LETTERS,
    SHARED_WORDS,
    ModelLines,
    ModelMessages,
)

PIECES = ["put ", "get ", "key", "keys ", "lock ", "é", "ü ", "#", "x"]


def test_the_comparisons_agree_with_trying_every_model():
    draw = random.Random(0)
    texts = ["".join(draw.choices(PIECES, k=draw.randint(1, 7))).strip() for _ in range(160)]
    models = texts[:10]
    vocabularies = [words for model in models if (words := set(split_words(model)))]
    lines = ModelLines(models)
    messages = ModelMessages(models)
    for text in [*texts, *(f"x{model}s" for model in models)]:
        words = set(split_words(text))
        least = [
            (len(words & one), max(SHARED_WORDS * len(one), len(words) / 3)) for one in vocabularies
        ]
        assert messages.share_words(text) == any(shared >= needed for shared, needed in least)
        assert messages.share_letters(text) == bool(
            get_close_matches(text, models, 1, SHARED_LETTERS)
        )
        assert lines.are_inside(text) == any(len(one) >= MIN_LINE and one in text for one in models)
