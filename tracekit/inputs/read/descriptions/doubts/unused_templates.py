"""Reports a template that matches no line of any file."""

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from difflib import SequenceMatcher
from itertools import pairwise

import pyarrow as pa

from tracekit.base.immutable import immutable
from tracekit.base.words import clean
from tracekit.errors import TracekitError
from tracekit.inputs.read.descriptions.matching.templates import compile_line, fixed_words
from tracekit.inputs.read.format import empty_file
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import EVERY_LINE, Line
from tracekit.inputs.read.language.template_parts import PART
from tracekit.inputs.read.language.verbs import DIRECTIVES, IGNORE
from tracekit.inputs.read.tables.selectors import parse_selector
from tracekit.trace.provenance.accounts import Account, TemplateUse

STEM = 4
"""Words are alike if they begin with the same this many letters, as "voted" and "votes" do."""
MIN_SIMILARITY = 0.75
"""How similar a misspelled word is to the right one, as "led" is to "leads"."""
LEAVE_OUT = "if this run has no such lines, leave the template out, or see: tracekit explain TK212"


@immutable
class UnusedTemplate:
    """A template whose events may just not have happened.

    Attributes
    ----------
    error: what to raise unless there is a violation that such events could not excuse.
    has_twin: whether one of its verbs occurs through another template.
    is_absent: whether the other templates match all lines, so that it cannot have missed one.
    """

    line: Line
    error: TracekitError
    has_twin: bool
    is_absent: bool

    @property
    def advice(self) -> str:
        """What to do about it."""
        if self.is_absent:
            return _offer_optional(self.line)
        return f"correct the template; {LEAVE_OUT}"


def require_matches(lines: Sequence[Line], accounts: Iterable[Account]) -> None:
    """Raises TracekitError TK212 if a template matches no line of any file."""
    for unused in find_unused(lines, accounts):
        raise unused.error


def find_unused(lines: Sequence[Line], accounts: Iterable[Account]) -> list[UnusedTemplate]:
    """Returns the templates that match no line of any file.

    Raises TracekitError TK212 for one that seems misspelled, or that says how to read other lines,
    and TK201 if the files have no lines.
    """
    accounts = list(accounts)
    uses = defaultdict(list)
    unmatched = 0
    for account in accounts:
        unmatched += account.not_understood if account.templates else 0
        for use in account.templates:
            uses[use.line].append(use)
    description = Description(tuple(lines))
    used = [line for line in lines if any(use.count for use in uses[str(line)])]
    ignores_rest = any(line.template == EVERY_LINE and line.has(IGNORE) for line in used)
    is_absent = bool(used) and not unmatched and not ignores_rest
    is_empty = not used and all(account.total == account.ignored for account in accounts)
    unused = []
    for line in lines:
        if line.is_optional or line in used:
            continue
        if is_empty and accounts:
            raise empty_file(accounts[0].source)
        fits = _matches if is_absent else _is_meant_for
        missed = [use for use in uses[str(line)] if fits(line, use.example, description)]
        error = _matches_nothing(line, missed or uses[str(line)], description, is_absent)
        if missed or any(map(line.has, DIRECTIVES)):
            raise error
        has_twin = any(other.has(clause.name) for other in used for clause in line.clauses)
        unused.append(UnusedTemplate(line, error, has_twin, is_absent))
    return unused


def _is_meant_for(line: Line, text: str, description: Description) -> bool:
    if _matches(line, text, description):
        return True
    return resembles(line, text) and not any(
        _matches(other, text, description) for other in description.templates
    )


def _matches(line: Line, text: str, description: Description) -> bool:
    return bool(compile_line(line, description).found.found_in(pa.array([text]))[0])


def resembles(line: Line, text: str) -> bool:
    """Whether a text has a template's values and longer words in order, apart from typos."""
    outline = PART.sub(lambda part: " 0 " if part["slot"] is not None else part[0], line.template)
    wanted = [word for word in _split_words(outline) if word.isdecimal() or len(word) > 2]
    remaining = pairwise([*_split_words(text), ""])
    return all(any(_may_mean(word, *pair) for pair in remaining) for word in wanted)


def _split_words(text: str) -> list[str]:
    return re.findall(r"[^\W\d_]+|\d+", text.lower())


def _may_mean(word: str, other: str, following: str) -> bool:
    """A number stands for any value. A prefix makes another word, as in "restarted"."""
    if word.isdecimal() or word == other + following:
        return True
    return word[0] == other[0] and SequenceMatcher(None, word, other).ratio() >= MIN_SIMILARITY


def _matches_nothing(
    line: Line, uses: Sequence[TemplateUse], description: Description, is_absent: bool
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
    if parse_selector(line.template):
        advice = (
            "COLUMN=VALUE selects by a whole cell if the log has that column, and is otherwise text"
        )
    if nearest and _matches(line, nearest.example, description):
        advice = (
            "an earlier template takes such lines; put this one first, "
            "or give that one both verbs: => VERB; VERB"
        )
    # A question mark says that the log would show such events, so a wrong template would hide them.
    otherwise = _offer_optional(line) if is_absent else LEAVE_OUT
    return TracekitError(
        "TK212",
        "the template matches no line",
        at=line.at,
        found=clean(f"the nearest is {nearest.place}  {nearest.example}") if nearest else None,
        help=f"{advice}\n{otherwise}",
    )


def _offer_optional(line: Line) -> str:
    """Says how to make a template optional."""
    optional = re.sub(r"^[^\s;]+", r"\g<0>?", line.meaning)
    return f"if a run may lack such lines, add a question mark: => {clean(optional)}"


def closeness(line: Line, text: str) -> tuple[int, float]:
    """Ranks a line of the log as an example of a template."""
    shared = sum(len(word) for word in fixed_words(line) if word[:STEM] in text.lower())
    return shared, SequenceMatcher(None, line.template, text).ratio()
