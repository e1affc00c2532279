"""Reads what a server's message says about its data, its leader or a fault.

The result is only drawn, never checked.
"""

import re
from collections.abc import Collection
from enum import IntEnum

from tracekit.inputs.read.accounts.leftovers import has_words, signs_in
from tracekit.inputs.recognize.mentions import KEY, VALUE
from tracekit.inputs.recognize.server_line import SPEAKER, Stage, stage_of

# What a line may be about. Words alone do not prove what happened, so the line itself is always
# shown too.
LEADERSHIP = "leadership"
NETWORK = "network"
OUTAGE = "crash, pause or restart"

_JSON_LABEL = re.compile(r'"[^"]*"\s*:')
_KEY_LABEL = re.compile(r'\bkey(?:=|":)')


class Effect(IntEnum):
    """What a line means for the value of its key, or for all values if it names no key."""

    NONE = 0
    RETURNS = 1
    CARRIES = 2
    """It sends or receives a write, which does not show that the server holds it."""
    UNCLEAR = 3
    STORES = 4
    """It stores or commits a write. That counts as applying it, unless the server also logs what it
    applies."""
    APPLIES = 5


def read_effect(message: str, servers: Collection[str]) -> Effect:
    """What a message, with `KEY` and `VALUE` in it, means for the server's data."""
    stage = stage_of(message, servers)
    words = re.sub(r"[\w.-]+=", " ", _JSON_LABEL.sub(" ", message))
    if KEY not in message and _KEY_LABEL.search(message):
        return Effect.NONE  # It is about a key that no client used.
    if has_words(words, "@servers.loses @kinds.crash @servers.restarts"):
        return Effect.UNCLEAR
    if has_words(words, "@servers.applies @servers.stores"):
        is_hedged = has_words(words, "@lists.hedges @stages.mentioned @servers.tentative")
        if is_hedged or stage is Stage.SERVED:
            return Effect.UNCLEAR
        if stage in (Stage.APPLIED, Stage.MENTIONED) or has_words(words, "applied stored"):
            return Effect.APPLIES if has_words(words, "@servers.applies") else Effect.STORES
    if KEY not in message:
        return Effect.UNCLEAR if stage is Stage.APPLIED else Effect.NONE
    if stage is Stage.SERVED:
        return Effect.RETURNS if VALUE in message else Effect.NONE
    return Effect.CARRIES if stage in (Stage.SENT, Stage.RECEIVED) else Effect.UNCLEAR


def read_topic(message: str) -> str:
    """One of the `TOPICS`, or an empty string."""
    if KEY in message:
        return ""
    words = _JSON_LABEL.sub(" ", SPEAKER.sub(" ", message))
    words = re.sub(r"\b[a-z]*\d\w*", "#", words)
    if "raft.role" in signs_in(words) and not has_words(words, "@servers.network"):
        return LEADERSHIP
    if has_words(words, "@servers.leadership") and not has_words(words, "@lists.timer"):
        return LEADERSHIP
    if has_words(words, "@servers.network"):
        return NETWORK
    return OUTAGE if has_words(words, "@kinds.crash @servers.restarts @servers.outage") else ""
