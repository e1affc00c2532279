"""Interprets the labels by which a table names its kinds of rows, such as ``log_append``.

A label has no values, so each reader here knows words that would be too vague in a sentence. The
readers of prose interpret the rest. Sends and receives get their meaning beside every subject.
"""

from __future__ import annotations

import re

from tracekit.base.spelling import split_words
from tracekit.english.lists import WORDS
from tracekit.inputs.read.drafts.guesses import has_word
from tracekit.inputs.read.drafts.prose import messages, protocols
from tracekit.inputs.read.drafts.prose.sentences import Reading, Sentence, tokenize

UNDER_WAY = "under way"
"""The meaning of a step of a transaction that is neither a vote nor a decision."""


def step_of(label: str, subject: str) -> str | None:
    """Returns the step of a subject that a label has a word for."""
    steps = WORDS["labels"][subject]
    return next((step for step, spec in steps.items() if has_word(label, spec)), None)


def act_of(label: str) -> str | None:
    """Returns whether a label is that of a send or a receive. Its first such word decides."""
    if has_word(label, "@hedges drop\\w* lost"):
        return None
    acts = WORDS["verbs"]["message"]
    named = (act for word in split_words(label) for act in acts if has_word(word, acts[act]))
    return next(named, None)


def raft(s: Sentence) -> Reading | None:
    """Reads the steps of Raft's log as well as its elections."""
    stated = protocols.raft(s)
    if any(token.variable for token in s.tokens) or (stated and stated.meaning != "apply"):
        return stated
    step = step_of(s.text, "raft")
    is_proposal = step == "propose" and not has_word(s.text, "@hedges reply response")
    if step and (is_proposal or not (is_request(s.text) or act_of(s.text))):
        return Reading(step, 0)
    return _message(s) or stated


def is_request(label: str) -> bool:
    """Whether a label names a request, a response, a refusal or a timer, and not a step."""
    is_append_entries = "appendentries" in "".join(split_words(label))
    return is_append_entries or has_word(label, "@not_a_step @hedges")


def commit(s: Sentence) -> Reading | None:
    """Reads the votes and decisions of atomic commit."""
    reading = protocols.commit(s) or _message(s)
    if not reading and has_word(s.text, "@under_way") and not has_word(s.text, "@hedges"):
        return Reading(UNDER_WAY, 0)
    return reading


def lock(s: Sentence) -> Reading | None:
    """Reads requests for a lock as well as its grants and releases."""
    reading = protocols.lock(s)
    if not reading and has_word(s.text, "@asks") and not act_of(s.text) and s.about("@lock"):
        return Reading("lock.request", 0)
    return reading


def snapshot(s: Sentence) -> Reading | None:
    """Reads the steps of a snapshot. A channel may be said to deliver its messages."""
    text = re.sub(r"(?i)deliver(?:ed)?", " receive ", s.text).strip(" ._")
    if text == s.text or any(token.variable for token in s.tokens):
        return messages.snapshot(s)
    reading = messages.snapshot(Sentence(text, tuple(tokenize(text)), s.context))
    return reading and Reading(reading.meaning, 0)


def _message(s: Sentence) -> Reading | None:
    act = act_of(s.text)
    return Reading(act, 0) if act else None
