"""The words of ``words.toml``, from which tracekit guesses what a log's lines mean."""

from __future__ import annotations

import re
import tomllib
from pathlib import Path

WORDS = tomllib.loads(Path(__file__).with_name("words.toml").read_text("utf-8"))


def word_list(name: str) -> tuple[str, ...]:
    """Returns one of the plain lists of ``words.toml``."""
    return tuple(WORDS["lists"][name].split())


def split_words(text: str) -> list[str]:
    """Splits ``lockAcquired`` or ``LOCK_ACQUIRED`` into lock, acquired."""
    return [word.lower() for word in re.findall(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|\d+", text)]
