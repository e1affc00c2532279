"""Turns the sentences in stored files back into statements. No other code looks at our wording.

Converted files keep notes and open questions as bare sentences, and the saved states of earlier
releases lack some keys. The beginnings below are those that releases have written, so they never
change. Whoever rewords a sentence that files store adds its new beginning.
"""

import re
from collections.abc import Mapping
from typing import Any

from tracekit.base.statements import Assumed, Key, Statement, Why

BEGINNINGS = {
    "converting left out ": Key.LOGS_LEFT_OUT,
    "lines that only nearly match a template are not events": Key.NEAR_MISSES,
    "no check reads ": Key.UNREAD_FIELDS,
    "no message id is reused beyond the horizon": Key.NEW_IDS,
    "only OpenTelemetry's log records are read": Key.ONLY_LOG_RECORDS,
    "suspected: ": Key.SUSPECTED,
    "the file's OpenTelemetry log records are checked only with": Key.UNREAD_LOG_RECORDS,
    "the recording did not read back": Key.NOT_READ_BACK,
    "the tests share their servers": Key.SHARED_SERVERS,
}
FROM_DRAFT = (
    r"the (?:(?:draft|guess) \(`tracekit convert --infer` saves it\)|mapping that --accept saves) "
    r"\(un(?:sure|read)\.[\w.]+\): "
)
"""This begins a question from a draft that the user has never seen."""


def load_facts(sentence: str, facts: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the facts of a stored statement, with its key."""
    loaded = dict(facts)
    keys = (key for beginning, key in BEGINNINGS.items() if sentence.startswith(beginning))
    if key := next(keys, loaded.pop("about", None)):
        loaded.setdefault("key", key)
    return loaded


def load_note(sentence: str) -> str:
    """Returns a note of a stored account."""
    plain = sentence.replace("to review or edit the drafted mapping: ", "to edit the guess: ", 1)
    return Statement(Assumed.READER, sentence, plain=plain, **load_facts(sentence, {}))


def load_question(question: str) -> str:
    """Returns an open question of a converted file."""
    facts = load_facts(question, {})
    if place := re.match(FROM_DRAFT, question):
        facts["plain"] = without_edits(question[place.end() :])
    return Statement(Why.OPEN_QUESTION, question, **facts)


def without_edits(question: str) -> str:
    """Drops the end of a question in a draft's file, if that says how to edit the file."""
    return re.sub(
        r"(?<=\.) (?:Map |Delete them |If [^.]*, (?:map them|give it the meaning)).*", "", question
    )
