"""The words with which programs say how a call ended."""

from __future__ import annotations

import re

from tracekit.inputs.parse.words import split_words

PLAIN = {"ok": "ok", "true": "ok", "success": "ok", "fail": "fail"}
TROUBLE = re.compile(
    r"(?i)info|false|time.{0,3}out|err|fail|unknown|indeterm|refus|reset|unavail|unreach|exception|abort|cancel|lost|"
    r"crash|pending|deadline|denied|reject|conflict|busy|closed|broken|eof|mismatch|^(?!404)[45]\d\d\b"
)
"""Matches the outcomes after which nobody knows whether the call took effect."""
_ERROR = r"(?:err(?:ors?|no)?|exceptions?|fail(?:ures?|ed)?)"
NEGATED_ERROR = re.compile(
    rf"\b(?:(?:no|not|without) ?{_ERROR}|{_ERROR}(?: code)? (?:none|ok|success))$"
)
"""Matches the last words of ``NO_ERROR`` or ``Errors.NONE``, but not of ``ErrNoLeader``."""
EMPTY_ERROR = re.compile(rf"(?i){_ERROR}(?:.?code)? ?[=:] ?[<(]?(?:nil|null|false|0)[>)]?")
"""Matches ``err=<nil>``. The sign is needed, since ``ErrNil`` is the name of an error."""


def read_outcome(text: str) -> str | None:
    """Returns ok, fail or info, or None if the text is not understood."""
    if text.lower() in PLAIN:
        return PLAIN[text.lower()]
    if not TROUBLE.search(text):
        return None
    return "ok" if is_negated_error(text) else "info"


def is_negated_error(text: str) -> bool:
    """Whether a text says that there was no error, and names no other trouble."""
    if EMPTY_ERROR.fullmatch(text):
        return True
    prefix, negations = NEGATED_ERROR.subn("", " ".join(split_words(text)))
    # All of a library's codes may have the same prefix, as in RD_KAFKA_RESP_ERR_NO_ERROR.
    other_words = re.sub(r"\berr(?:ors?)?\b", "", prefix)
    return negations > 0 and not TROUBLE.search(other_words)
