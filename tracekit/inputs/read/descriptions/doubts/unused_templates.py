"""Reports a template that matches no line of any file."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from difflib import SequenceMatcher

import pyarrow as pa

from tracekit.base.words import clean
from tracekit.errors import TracekitError
from tracekit.inputs.read.descriptions.templates import compile_line, fixed_words
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import Line
from tracekit.trace.accounts import Account, TemplateUse

STEM = 4
"""Words are alike if they begin with the same this many letters, as "voted" and "votes" do."""


def require_matches(lines: Sequence[Line], accounts: Iterable[Account]) -> None:
    """Raises TracekitError TK212 if a template matches no line of any file."""
    uses = defaultdict(list)
    for account in accounts:
        for use in account.templates:
            uses[use.line].append(use)
    for line in lines:
        if not line.is_optional and not any(use.count for use in uses[str(line)]):
            raise _matches_nothing(line, uses[str(line)], Description(tuple(lines)))


def _matches_nothing(
    line: Line, uses: Sequence[TemplateUse], description: Description
) -> TracekitError:
    nearest = max(
        (use for use in uses if use.place),
        key=lambda use: closeness(line, use.example),
        default=None,
    )
    advice = (
        "copy a line from the log and mark its values; {name} takes one word, {name...} several, "
        "and ... any text"
    )
    if nearest and compile_line(line, description).found.found_in(pa.array([nearest.example]))[0]:
        advice = (
            "an earlier template takes such lines; put this one first, "
            "or give that one both verbs: => VERB; VERB"
        )
    optional = re.sub(r"^[^\s;]+", r"\g<0>?", line.meaning)
    return TracekitError(
        "TK212",
        "the template matches no line",
        at=line.at,
        found=clean(f"the nearest is {nearest.place}  {nearest.example}") if nearest else None,
        help=f"{advice}\nif a run may lack such lines, add a question mark: => {clean(optional)}",
    )


def closeness(line: Line, text: str) -> tuple[int, float]:
    """Ranks a line of the log as an example of a template."""
    shared = sum(len(word) for word in fixed_words(line) if word[:STEM] in text.lower())
    return shared, SequenceMatcher(None, line.template, text).ratio()
