"""Guesses which call of a client, or statement of a transaction, a log message reports.

A call has a verb, operands and an outcome, but people print them in any order, with or without
labels::

    SET x 1                   write ok      key=x, value=1
    wrote 1 to x              write ok      key=x, value=1
    get(x) -> 1 (3 ms)        read ok       key=x, value=1, took=3 ms
    start read key=x          read invoke   key=x

So labeled values and the words for outcomes are taken first. Only what is left after the verb can
be an operand without a label. `protocols.py` explains readers and their terms.
"""

import re
from collections.abc import Mapping

from tracekit.english.outcomes import is_negated_error
from tracekit.inputs.read.drafts.guesses import CALLS, OUTCOMES, REPLY, any_of, outcome_of
from tracekit.inputs.read.drafts.prose.sentences import ARROW, LABELS, Reading, Sentence, first
from tracekit.inputs.read.language.template_parts import DURATION

_ROW = r"where \w+ = (?P<key>\?)"
SQL = {
    rf"select (?P<field>\w+) from (?P<table>\S+) {_ROW}(?: for \w+)?(?: ;)?(?: (?:{ARROW}) (?P<value>\S+))?": (
        "read"
    ),
    rf"update (?P<table>\S+) set (?P<field>\w+) = (?P<value>\?) {_ROW}(?: ;)?": "write",
    r"insert into (?P<table>\S+)(?: \(.*\))? values \( (?P<key>\?) , (?P<value>\?) \)(?: ;)?": (
        "write"
    ),
}
"""Patterns over tokens joined by spaces. A question mark stands for a literal."""


def read_call(sentence: Sentence) -> Reading | None:
    """Reads calls as people print them.

    Examples are ``SET x 1``, ``get(x) -> 1 (3 ms)``, ``wrote 1 to x`` and ``start read key=x``.
    """
    verb = _find_call_verb(sentence)
    if verb is None:
        return _read_reply(sentence)
    f = next(CALLS[word] for word in reversed(sentence.at(verb).words) if word in CALLS)

    slots = _find_labelled_slots(sentence, verb)
    outcome_words = _find_outcome_words(sentence, slots)
    # The "request" in "request_id=7" is a label, and starts nothing.
    start_signs = [k for k in sentence.positions("@call_begins") if sentence.at(k + 1).text != "="]
    if re.match(r"[-=]*>|→", sentence.text):
        start_signs.append(0)
    _fill_operands(sentence, verb, f, slots, [*outcome_words, *start_signs])
    if sentence.is_count(slots["key"]) or sentence.is_count(slots["value"]):
        return None

    if f == "read":
        phrase = "_".join(token.words[-1] for token in sentence.tokens if token.words)
        if any_of("@not_found").search(phrase):
            return Reading("read ok", verb, slots | {"value": None})

    # Of several outcomes, the one that claims the least is believed.
    outcomes = {outcome for k in outcome_words for outcome in _read_outcomes(sentence, k)}
    default = "invoke" if start_signs and not sentence.positions("@returns") else "ok"
    kind = next((word for word in ("info", "fail", "ok") if word in outcomes), default)
    return Reading(f"{f} {kind}", verb, slots)


def _find_call_verb(sentence: Sentence) -> int | None:
    """Finds the word that names the operation. A single letter counts only as in ``r(x)``."""
    verbs = [
        k
        for k in sentence.stated("@calls")
        if len(sentence.at(k).text) > 1 or sentence.at(k + 1).text == "("
    ]
    # "op=get" says more than a word of prose, which may be a logger's name.
    labelled = [
        k for k in verbs if sentence.at(k - 1).text in ("=", ":") and sentence.at(k - 2).says("@f")
    ]
    return first(*labelled, *verbs)


def _find_labelled_slots(sentence: Sentence, verb: int) -> dict[str, int | None]:
    """Finds the values of a call that their label or their form gives away."""
    slots = {name: sentence.labelled(f"@call_{name}") for name in ("request", "expected", "status")}
    slots |= {name: sentence.labelled(f"@call_{name}", loose=True) for name in ("key", "value")}
    slots["took"] = sentence.like(DURATION)
    server_labels = [k for k in sentence.positions("@server") if k > verb]
    slots["served_by"] = first(*map(sentence.value_after, server_labels))
    dot = sentence.like(r"\.")
    if dot and sentence.at(dot + 1).text == "." and sentence.at(dot + 2).text.isdecimal():  # "4..7"
        slots |= {"start": dot - 1, "end": dot + 2}
    return slots


def _find_outcome_words(sentence: Sentence, slots: Mapping[str, int | None]) -> list[int]:
    """Finds the words that say how a call ended. A log level such as INFO does not, but ERROR does."""
    outcome_words = []
    for position in sentence.positions("@outcomes"):
        word = sentence.at(position)
        is_value_or_label = position in slots.values() or sentence.at(position + 1).text == "="
        is_harmless_level = word.says("@levels") and not word.says("@error_levels")
        if not is_value_or_label and not is_harmless_level:
            outcome_words.append(position)
    return outcome_words


def _read_outcomes(sentence: Sentence, position: int) -> set[str]:
    """Returns what a token says about a call's end. The token before it may negate it."""
    token = sentence.at(position)
    if is_negated_error(f"{sentence.at(position - 1).text} {token.text}"):
        return {"ok"}
    return {OUTCOMES[word] for word in token.words if word in OUTCOMES}


def _fill_operands(
    sentence: Sentence, verb: int, f: str, slots: dict[str, int | None], taken: list[int]
) -> None:
    """Takes the words after the verb for the key and the values that have no label."""
    taken += filter(None, slots.values())
    after_verb = range(verb + 1, len(sentence.tokens))
    free = [k for k in after_verb if k not in taken and _is_operand(sentence, k, verb, slots)]

    # In "wrote 1 to x", the value comes before the key.
    has_preposition = len(free) > 1 and sentence.at(free[0] + 1).text in ("to", "from")
    if has_preposition and sentence.at(verb).says("@value_first"):
        free[0], free[1] = free[1], free[0]

    # In "get(x) -> 1", what follows the arrow is the result.
    arrow = sentence.like(ARROW, verb + 1)
    result_sign = first(arrow, *(k for k in sentence.positions("@returns got") if k > verb))
    results = []
    if result_sign is not None and f != "cas":
        results = [k for k in free if k > result_sign]

    operands = ("key", "expected", "value") if f == "cas" else ("key", "value")
    for name in operands:
        if name == "value" and f == "read" and results:
            free = [k for k in free if k in results]
        if slots[name] is not None or not free:
            continue
        only_result_is_left = len(free) == 1 and free == results and slots["value"] is None
        if name == "key" and only_result_is_left:
            continue
        slots[name] = free.pop(0)


def _is_operand(
    sentence: Sentence, position: int, verb: int, slots: Mapping[str, int | None]
) -> bool:
    """Whether a token may be a call's key or value: not a filler or a label, and not labeled."""
    token = sentence.at(position)
    if any_of(r"\W+ @no_operand @returns").fullmatch(token.text.lower()):
        return False

    # In "label=value", the token may be the label or the value.
    for k in (position, position - 2):
        label = sentence.at(k).text
        is_assigned = k > verb + 1 and sentence.at(k + 1).text == "="
        if is_assigned and len(label) > 1 and label in LABELS:
            return False

    filled_slots = set(slots.values()) - {None, slots["took"]}
    introduces_slot = sentence.value_after(position) in filled_slots
    is_word = bool(token.words) and len(token.text) > 1
    return not (introduces_slot and is_word)


def _read_reply(sentence: Sentence) -> Reading | None:
    """Reads a response that does not name its call: ``<- OK``, ``reply: 5``."""
    prefix = re.match(
        rf"(?i)(?:<[-=<]*|←|(?:\w+ )?(?:{any_of('@reply').pattern}):?) ", sentence.text
    )
    if not prefix:
        return None
    rest = sentence.text[prefix.end() :]
    last = len(sentence.tokens) - 1
    if not rest.isdecimal() and (outcome := outcome_of(rest)):
        return Reading(f"{REPLY} {outcome}", last)
    if rest == sentence.tokens[last].text:
        return Reading(f"{REPLY} ok", 0, {"value": last})
    return None


def read_statement(sentence: Sentence) -> Reading | None:
    """Reads statements of transactions: calls, or SQL that reads or sets one value in one row."""
    if sentence.positions("@sql_clause") and (sql := sentence.positions("@sql")):
        return _read_sql(sentence, sql[0])
    slots = {"txn": first(sentence.labelled("@commit.txn"), sentence.like(r"T\d+"))}
    partial_rollbacks = [k for k in sentence.positions("rollback") if sentence.at(k + 1).says("to")]
    if savepoints := sentence.positions("savepoint") or partial_rollbacks:
        return Reading("savepoint ok", savepoints[0], slots)
    if action := sentence.action("transaction"):
        meaning, verb = action
        return Reading(f"{meaning} ok", verb, slots)
    # A commit that is not stated as a fact has an unknown outcome.
    if commits := sentence.stated("commit"):
        return Reading("commit info", commits[0], slots)
    call = read_call(sentence)
    return call.with_slots(slots) if call else None


def _read_sql(sentence: Sentence, verb: int) -> Reading:
    """Reads SQL.

    An unknown statement stays in its transaction, so that no isolation level holds by ignoring it.
    """
    text = " ".join(
        "?" if token.variable else token.text.lower() for token in sentence.tokens[verb:]
    )
    for pattern, f in SQL.items():
        if match := re.fullmatch(pattern, text):
            names = [name for name, captured in match.groupdict().items() if captured]
            # Each space before a group stands for one token.
            slots = {name: verb + text.count(" ", 0, match.start(name)) for name in names}
            return Reading(f"{f} ok", verb, slots)
    return Reading("sql ok", len(sentence.tokens) - 1)
