"""The words of ``words.toml``, from which tracekit guesses what a log's lines mean."""

import tomllib
from pathlib import Path

from tracekit.english.outcomes import IN_DRAFTS

WORDS = tomllib.loads(Path(__file__).with_name("words.toml").read_text("utf-8"))
WORDS["outcomes"] = IN_DRAFTS


def word_list(name: str) -> tuple[str, ...]:
    """Returns one of the plain lists of ``words.toml``."""
    return tuple(WORDS["lists"][name].split())
