"""Parses ``--rule``. The forms are those of Declare, a language of process mining."""

import re
from collections.abc import Iterable
from enum import StrEnum

from tracekit.base.immutable import immutable_value
from tracekit.base.words import parse_duration
from tracekit.errors import TracekitError
from tracekit.inputs.read.tables.selectors import CONDITIONS

MAX_DEADLINE_S = 10**9

Step = tuple[str, ...]
"""Words or phrases, of which a line must have one."""


class Form(StrEnum):
    """The forms of a rule, as they are written."""

    AT_MOST_ONCE = "A at most once"
    FOLLOWED_BY = "A followed by B"
    ONLY_AFTER = "B only after A"
    NEVER_BOTH = "never both A and B"
    NEVER = "never A"


_PHRASE = rf"""(?:{CONDITIONS}(?!\S)|"\s*[^"\s][^"]*"|'\s*[^'\s][^']*'|[^\s"']+)"""
_STEP = rf"{_PHRASE}(?:\s+or\s+{_PHRASE})*"
_DEADLINE = r"(?:\s+within\s+(?P<within>.+))?"


@immutable_value
class Rule:
    """A rule that every id must obey.

    steps: in the order in which they are written, so the first one always sets off the rule.
    """

    text: str
    form: Form
    steps: tuple[Step, ...]
    within_ns: int | None


def name_rules(texts: Iterable[str]) -> dict[str, Rule]:
    """Returns rules by the names of their checks, which baselines store. Raises TK333."""
    rules: dict[str, Rule] = {}
    for rule in dict.fromkeys(map(parse_rule, texts)):
        stem = "rule." + "-".join(re.findall(r"\w+", rule.text.lower()))
        name = stem
        number = 1
        while name in rules:
            number += 1
            name = f"{stem}.{number}"
        rules[name] = rule
    return rules


def parse_rule(text: str) -> Rule:
    """Parses one rule. Raises TracekitError TK333."""
    text = " ".join(text.split())
    for form in Form:
        pattern = re.sub(r"[AB]", lambda _: f"({_STEP})", form)
        if form is Form.FOLLOWED_BY:
            pattern += _DEADLINE
        if match := re.fullmatch(pattern, text, re.IGNORECASE):
            steps = tuple(map(_split_step, match.groups()[:2]))
            within = match.groupdict().get("within")
            return Rule(text, form, steps, _parse_deadline(within, text) if within else None)
    raise _refuse("cannot parse the rule", text)


def spell_step(step: Step) -> str:
    """Returns a step as messages quote it."""
    return " or ".join(f'"{phrase}"' for phrase in step)


def _split_step(text: str) -> Step:
    phrases = re.findall(_PHRASE, text)[::2]
    return tuple(phrase[1:-1].strip() if phrase[0] in "\"'" else phrase for phrase in phrases)


def _parse_deadline(within: str, rule: str) -> int:
    try:
        return round(min(parse_duration(within), MAX_DEADLINE_S) * 1e9)
    except ValueError:
        raise _refuse("the deadline is not a duration such as 500ms, 30s or 5m", rule) from None


def _refuse(summary: str, text: str) -> TracekitError:
    forms = [f"{form} [within 30s]" if form is Form.FOLLOWED_BY else form for form in Form]
    advice = 'A and B are each a word, a "quoted phrase", COLUMN=VALUE, or several joined by or'
    return TracekitError(
        "TK333",
        summary,
        at="--rule",
        found=text,
        help="\n".join(["write one of these:", *(f"  {form}" for form in forms), advice]),
    )
