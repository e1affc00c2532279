"""Reads one line of a server's log without a mapping.

It finds who wrote the line, what it says was done, and to which message.
"""

import re
from collections.abc import Collection
from enum import Enum, auto
from functools import cache

from tracekit.base.arrays import unique
from tracekit.base.spelling import split_words
from tracekit.base.statements import Assumed, Key, Statement
from tracekit.english.activity import HAS_APPLIED
from tracekit.english.labels import (
    MESSAGE_LABELS,
    PEER_LABELS,
    REQUEST_LABELS,
    SPEAKER_LABELS,
    VALUE_LABELS,
)
from tracekit.english.lists import WORDS, word_list
from tracekit.inputs.recognize.mentions import labelled
from tracekit.trace.trace import Trace

SKIPPED = Statement(
    Assumed.READER,
    "this server log has no events to check, but it is still searched for the causes of violations",
    key=Key.SERVER_LOG,
)
MAX_SERVERS = 1000
ID = r"[\w.:/#@-]*\d[\w-]*"
MESSAGE = labelled(MESSAGE_LABELS, ID)
REQUEST = labelled(REQUEST_LABELS, r"[\w.:-]*\w")
PEER = labelled(PEER_LABELS)
SPEAKER = labelled(SPEAKER_LABELS)
VALUE = labelled(VALUE_LABELS, r"[^\s,;]*\w")
_STAMP = r"\d[\d:.,/TZ+-]*[:/-][\d:.,/TZ+-]*|\d{10,}[.\d]*"
_ACCESS = r"\S+ - \S+ \[\d\d/\w{3}/\d{4}[^\]]*\]"
"""How a line of an access log starts: with the client's address, its user and the time."""
_HEADER = re.compile(
    rf"\s*(?:(?:{_ACCESS}|{_STAMP}|(?i:{'|'.join(word_list('levels'))})\b:?|[|:-](?=\s))"
    r"|\[(?P<bracket>[^\]=]*)\]:?|(?P<name>[\w.-]+)(?:\[\d+\])?(?:\s*\||:(?!\d)| - |\s+(?=[A-Z]{4,7}\b:? (?!\w+=))))"
)
"""Matches one part of what a logging library writes before the message."""
_LABEL = re.compile(r'"[^"]*"\s*:|[\w.-]+=')


class Stage(Enum):
    """What a server did with a call."""

    SENT = auto()
    RECEIVED = auto()
    APPLIED = auto()
    SERVED = auto()
    """It returned the value to a reader."""
    MENTIONED = auto()
    """The record does not say, or it says that something went wrong."""


def split_header(line: str) -> tuple[list[str], str]:
    """Splits a line into its header's names, such as a logger or a container, and its message."""
    names = []
    position = 0
    while (part := _HEADER.match(line, position)) and part.end() > position:
        name = (part["bracket"] or part["name"] or "").strip()
        if (
            part["name"]
            and _stage_of_words(split_words(name), has_peer=True) is not Stage.MENTIONED
        ):
            break  # "applied: ..."
        if (
            name
            and name.lower() not in word_list("levels")
            and not re.fullmatch(rf"(?:{_STAMP}| )+", name)
        ):
            names.append(name)
        position = part.end()
    return names, line[position:].strip()


def stage_of(message: str, without: Collection[str]) -> Stage:
    """What a message says that the server did.

    without: the key, the value and names, whose words mean nothing.
    """
    has_peer = PEER.search(message) is not None or "->" in message
    for text in without:
        message = re.sub(rf"(?<!\w){re.escape(text)}(?!\w)", " ", message)
    return _stage_of_words(split_words(_LABEL.sub(" ", message)), has_peer)


def _stage_of_words(words: list[str], has_peer: bool) -> Stage:
    stages = [stage for stage, pattern in _verbs().items() if any(map(pattern.fullmatch, words))]
    if Stage.SENT in stages and not has_peer:  # "replicated x" can be said at either end
        stages.remove(Stage.SENT)
    if Stage.RECEIVED in stages and any(re.fullmatch(HAS_APPLIED, word) for word in words):
        stages.remove(Stage.RECEIVED)
    return stages[0] if stages else Stage.MENTIONED


@cache
def _verbs() -> dict[Stage, re.Pattern[str]]:
    """The words for each stage.

    The first stage that has one of a message's words is the one that counts.
    """
    words = WORDS["stages"] | {
        "mentioned": f"{WORDS['lists']['hedges']} {WORDS['stages']['mentioned']}"
    }
    return {Stage[name.upper()]: re.compile("|".join(some.split())) for name, some in words.items()}


def same_server(name: str, known: Collection[str]) -> str | None:
    """The known server that a name stands for.

    For example, ``store-replica-2`` and ``Replica2`` stand for ``replica-2``.
    """
    words = split_words(name)
    alike = [other for other in known if (own := split_words(other)) and words[-len(own) :] == own]
    if name in known:
        return name
    if len(alike) == 1:
        return alike[0]
    return None


def servers_of(trace: Trace) -> list[str]:
    """The servers that the clients say have served them."""
    column = trace.get("replica.server")
    if column is None:
        return []
    codes = unique(column.array[column.filled])[:MAX_SERVERS].tolist()
    return [str(code) if column.texts is None else column.text(code) for code in codes]
