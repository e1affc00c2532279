"""Interprets the labels by which a table names its kinds of rows, such as ``log_append``.

A label has no values, so each reader here knows words that would be too vague in a sentence. The
readers of prose interpret the rest. Sends and receives get their meaning beside every subject.
"""

import re

from tracekit.base.spelling import split_words
from tracekit.english.lists import WORDS
from tracekit.inputs.read.drafts.guesses import CALLS, KINDS, RAFT_EVENTS, has_word, meaning
from tracekit.inputs.read.drafts.prose import messages, protocols
from tracekit.inputs.read.drafts.prose.sentences import Reading, Sentence, tokenize

DROP = "drop"
"""The meaning of a row about a message that the network lost."""
UNDER_WAY = "under way"
"""The meaning of a step of a transaction that is neither a vote nor a decision."""


def step_of(label: str, subject: str) -> str | None:
    """Returns the step of a subject that a label has a word for."""
    steps = WORDS["labels"][subject]
    return next((step for step, spec in steps.items() if has_word(label, spec)), None)


def act_of(label: str) -> str | None:
    """Returns whether a label is that of a send or a receive. Its first such word decides."""
    if has_word(label, "@hedges @dropped"):
        return None
    acts = WORDS["verbs"]["message"]
    named = (act for word in split_words(label) for act in acts if has_word(word, acts[act]))
    return next(named, None)


def raft(s: Sentence) -> Reading | None:
    """Reads the steps of Raft's log as well as its elections."""
    stated = protocols.read_raft(s)
    if any(token.variable for token in s.tokens) or (stated and stated.meaning != "apply"):
        return stated
    if len(split_words(s.text)) == 1 and (role := step_of(s.text, "role")):
        return Reading(role, 0)
    step = step_of(s.text, "raft")
    # A client's request is a proposal.
    label = re.sub("(?i)request", "", s.text) if step == "propose" else s.text
    if step and not (is_request(label) or act_of(label) or meaning(label, CALLS) == "read"):
        return Reading(step, 0)
    return _message(s) or stated


def is_request(label: str) -> bool:
    """Whether a label names a request, a response, a refusal or a timer, and not a step."""
    letters = "".join(split_words(label))
    is_rpc = "appendentries" in letters or (letters in RAFT_EVENTS and letters.startswith("msg"))
    return is_rpc or has_word(label, "@not_a_step @hedges")


def commit(s: Sentence) -> Reading | None:
    """Reads the votes and decisions of atomic commit."""
    reading = protocols.read_commit(s) or _message(s)
    if not reading and has_word(s.text, "@under_way") and not has_word(s.text, "@hedges"):
        return Reading(UNDER_WAY, 0)
    return reading


def lock(s: Sentence) -> Reading | None:
    """Reads requests for a lock as well as its grants and releases."""
    reading = protocols.read_lock(s)
    if not reading and has_word(s.text, "@asks") and not act_of(s.text) and s.about("@lock"):
        return Reading("lock.request", 0)
    return reading


def snapshot(s: Sentence) -> Reading | None:
    """Reads the steps of a snapshot, with a table's words for sends and receives."""
    act = _direction(s.text)
    if not act or act_of(s.text) or any(token.variable for token in s.tokens):
        return messages.snapshot(s)
    text = f"{act}_{s.text}"
    reading = messages.snapshot(Sentence(text, tuple(tokenize(text)), s.context))
    return reading and Reading(reading.meaning, 0)


def _message(s: Sentence) -> Reading | None:
    act = DROP if has_word(s.text, "@dropped") else act_of(s.text) or _direction(s.text)
    return Reading(act, 0) if act else None


def _direction(label: str) -> str | None:
    """Reads labels such as ``msg_out`` and ``deliver_marker``, but not ``in_transit``."""
    first, *others = split_words(label) or [""]
    ends = [*others[-1:], *([] if others and first == "in" else [first])]
    acts = (KINDS.get(word) for word in ends if len(word) > 1)
    return next((act for act in acts if act in ("send", "receive")), None)
