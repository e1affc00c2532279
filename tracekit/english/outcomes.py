"""The words with which programs say how a call ended.

A call succeeded (ok), certainly had no effect (fail), or may have had one (info). Most errors mean
info: a write that "failed" may have timed out after it took effect.
"""

import re
from enum import StrEnum
from functools import cache
lazy from http import HTTPStatus  # Start-up does without it.

from tracekit.base.spelling import split_words
from tracekit.english.labels import ERROR_NAMES, RESULT_NAMES, STATUS_NAMES

_NAMES = {*RESULT_NAMES, *ERROR_NAMES, *STATUS_NAMES, "outcome", "rc", "success", "ok"}


class Meaning(StrEnum):
    """What a word was taken to mean. Traces store the values, so they never change."""

    OK = "ok"
    FAIL = "fail"
    INFO = "info"
    NIL = "nil"
    """A read has found no such key."""
    PRESUMED_OK = "ok?"
    PRESUMED_FAIL = "fail?"
    PRESUMED_NIL = "nil?"

    @property
    def is_presumed(self) -> bool:
        """Whether the word may also mean that the outcome is unknown."""
        return self.endswith("?")

    @property
    def plain(self) -> Meaning:
        """The same meaning, without doubt."""
        return Meaning(self.removesuffix("?"))

    def label(self, word: str) -> str:
        """Returns a word with this meaning, as a trace stores it: ``fail?:false``."""
        return f"{self}:{word}"


TIMEOUT = r"time.{0,3}out"
TROUBLE_WORDS = (
    f"{TIMEOUT}|err|fail|unknown|indeterm|refus|reset|unavail|unreach|exception|abort|cancel|lost"
    "|crash|pending|deadline|denied|reject|conflict|busy|closed|broken|eof|mismatch"
)
TROUBLE = re.compile(rf"(?i)info|false|{TROUBLE_WORDS}|^(?!404)[45]\d\d\b")
"""Finds the outcomes after which nobody knows whether the call took effect."""
NOT_SERVED = re.compile(
    rf"(?i){TIMEOUT}|deadline|unavail|not.?avail|unreach|connect|leader|quorum|primary"
    r"|read.?only|no.?route|\bdown\b"
)
"""Finds the errors of failed calls that say nothing about the data, unlike that of a failed cas."""
SUCCEEDED = ("hit", "found", "done", "completed", "yes", "granted", "acquired")
SUCCESS = re.compile(
    r"(?i)ok|true|success(?:ful(?:ly)?)?|succeeded|2(?!02)\d\d(?: ok)?"
    rf"|{'|'.join(SUCCEEDED)}|stored|saved|(?:over)?written|created|updated?|replaced|inserted|added"
    r"|deleted|applied|committed"
)
"""Matches a plain success. HTTP's 202 only promises one."""
FALSE = re.compile(r"(?i)false|no")
NOT_FOUND = (
    r"404|miss(?:ing)?|not.?(?:found|exist|set)\w*|no.?(?:such.?)?(?:key|value|node)|absent|empty"
    r"|enoent"
)
MISSING_KEY = re.compile(
    rf"(?i)^(?:404 )?(?:{NOT_FOUND})$|(?:err(?:or)?|key)\W?_?(?:does.?)?not.?(?:found|exist)"
    r"|no.?(?:such.?)?key|^keyerror"
)
"""Finds ``NotFound`` and ``ErrNoKey``, but not ``LeaderNotFound``."""
PHRASES = r"(?i:no errors?|no such key|(?:key )?not found|timed out)\b"
"""Matches the outcomes whose first word alone would mean something else."""
IN_DRAFTS = {
    "ok": "ok success successful successfully succeeded true",
    "fail": "fail conflict rejected refused denied mismatch aborted busy",
    "info": "info failed failure false error err exception timeout timed timedout unknown "
    "unavailable deadline",
}
"""The whole words that a draft looks for. It searches all of a line, where `TROUBLE` would find too
much."""

_ALSO_STATES = ("hit", "created", "done", "completed")
"""The successes that may describe a cache or a job instead of a call."""
_NO_RESPONSE = re.compile(
    rf"{TIMEOUT}|deadline|indeterm|ambiguous|^unknown$|\b(?:eof|e?conn ?reset|broken pipe|504)\b"
    r"|connection (?:\w+ )?(?:reset|closed|lost)|lost connection"
)
_REFUSAL = re.compile(r"(?i)reject|refus|denied|conflict|mismatch|wrong.?leader")
_NEVER_BEGUN = re.compile(r"\b(?:connect|dial|pool|lock wait|lock timeout|nothing was written)\b")
_NEGATIONS = {"no", "not", "non", "cannot", "wrong", "bad", "invalid", "maybe", "retry", "already"}
_NOTHING = re.compile(r"(?i)[<(]?(?:nil|null|none|undefined|)[>)]?")
_ERROR = r"(?:err(?:ors?|no)?|exceptions?|fail(?:ures?|ed)?)"
_NEGATED_ERROR = re.compile(
    rf"\b(?:(?:no|not|without) ?{_ERROR}|{_ERROR}(?: code)? (?:none|ok|success))$"
)
"""Matches the last words of ``NO_ERROR`` or ``Errors.NONE``, but not of ``ErrNoLeader``."""
_EMPTY_ERROR = re.compile(rf"(?i){_ERROR}(?:.?code)? ?[=:] ?[<(]?(?:nil|null|false|0)[>)]?")
"""Matches ``err=<nil>``. The sign is needed, since ``ErrNil`` is the name of an error."""


def read_outcome(text: str) -> str | None:
    """Returns ok, fail or info, or None if the text is not understood."""
    if SUCCESS.fullmatch(text):
        return "ok"
    if text.lower() == "fail":
        return "fail"
    if not TROUBLE.search(text):
        return None
    return "ok" if is_negated_error(text) else "info"


def find_meaning(word: str) -> Meaning:
    """Returns what a word means after a write. A read that "fails" in this way has found nil."""
    if FALSE.fullmatch(word) or MISSING_KEY.search(word):
        return Meaning.PRESUMED_FAIL
    if _NOTHING.fullmatch(word):  # Go prints `<nil>` in place of an error.
        return Meaning.OK
    if outcome := read_outcome(word):
        return Meaning(outcome)
    ending = re.split("[_.:]", word)[-1]  # as in PUT_SUCCESS or Status.OK
    is_success = ending.isalpha() and SUCCESS.fullmatch(ending) and not sounds_like_failure(word)
    return Meaning.OK if is_success else Meaning.PRESUMED_OK


def may_have_taken_effect(error: str) -> bool:
    """Whether an error means that the response was lost, and not that the call was turned down."""
    words = " ".join(split_words(error))
    return bool(_NO_RESPONSE.search(words)) and not _NEVER_BEGUN.search(words)


def is_refusal(error: str) -> bool:
    """Whether an error suggests that a call was turned down, and so had no effect."""
    return bool(_REFUSAL.search(error)) and not may_have_taken_effect(error)


def reports_error(word: str, *, is_flag: bool) -> bool:
    """Whether a word contradicts a success. A missing key does not.

    is_flag: whether its field is called `error` or the like, so that ``false`` means success.
    """
    if MISSING_KEY.search(word) or word.lower() == "info":
        return False
    if FALSE.fullmatch(word):
        return not is_flag
    if is_flag and word.lower() == "true":
        return True
    meaning = find_meaning(word)
    return sounds_like_failure(word) if meaning is Meaning.PRESUMED_OK else meaning != Meaning.OK


def is_known_outcome(word: str) -> bool:
    """Whether calls commonly end with a word, as with ``timeout`` or 503 but not ``idle`` or 212."""
    if word.lower() == "pending":  # Far more jobs and orders are pending than finished calls.
        return False
    if word.isdecimal():
        return word == "0" or word in _http_statuses()
    return find_meaning(word) is not Meaning.PRESUMED_OK or sounds_like_failure(word)


@cache
def _http_statuses() -> set[str]:
    return {str(status.value) for status in HTTPStatus}


def is_success_of_call(word: str) -> bool:
    """Whether a word can hardly mean anything but that a call succeeded."""
    if word.lower() in _ALSO_STATES or _NOTHING.fullmatch(word):
        return False
    return word == "0" or (find_meaning(word) is Meaning.OK and is_known_outcome(word))


def split_label(label: str) -> tuple[Meaning, str]:
    """Undoes `Meaning.label`. Any other string is a word whose outcome is unknown."""
    meaning, _, word = label.partition(":")
    return (Meaning(meaning), word) if meaning in list(Meaning) else (Meaning.INFO, label)


def sounds_like_failure(word: str) -> bool:
    """Whether an unknown word, such as ``NotLeader`` or ``-1``, is hardly a success."""
    is_negated = not _NEGATIONS.isdisjoint(split_words(word))
    return is_negated or bool(NOT_SERVED.search(word) or re.fullmatch(r"-\d+", word))


def is_negated_error(text: str) -> bool:
    """Whether a text says that there was no error, and names no other trouble."""
    if _EMPTY_ERROR.fullmatch(text):
        return True
    prefix, negations = _NEGATED_ERROR.subn("", " ".join(split_words(text)))
    # All of a library's codes may have the same prefix, as in RD_KAFKA_RESP_ERR_NO_ERROR.
    other_words = re.sub(r"\berr(?:ors?)?\b", "", prefix)
    return negations > 0 and not TROUBLE.search(other_words)


def stands_for_outcome(name: str) -> bool:
    """Whether a name is `outcome`, or one like it."""
    words = split_words(name)
    if words[1:] == ["code"]:  # A status code is an outcome, but a country code is not.
        return words[0] in (*_NAMES, "http", "return", "exit")
    return "." not in name and not _NAMES.isdisjoint(words[-1:])
