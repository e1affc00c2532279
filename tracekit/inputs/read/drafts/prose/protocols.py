"""Interprets a log message about one subject, such as Raft or locks.

A reader returns None for other messages.

``@name`` stands for a list of ``words.toml``. Only prepositions and punctuation are spelled out
here.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace

from tracekit.english.outcomes import is_negated_error
from tracekit.inputs.read.drafts.guesses import (
    CALLS,
    LOCK_MODES,
    OUTCOMES,
    REPLY,
    ROLES,
    any_of,
    outcome_of,
)
from tracekit.inputs.read.drafts.prose.sentences import (
    ARROW,
    LABELS,
    Reading,
    Sentence,
    Token,
    first,
    tokenize,
)
from tracekit.inputs.read.language.message_templates import DURATION

NAME = r"[\"'].*|\S*\d\S*"
NUMBER = r"\d{1,18}"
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


def _takes(s: Sentence, position: int) -> bool:
    """Whether the speaker takes the role at a position.

    It could instead be mentioning another process or the past.
    """
    if _only_mentions(s, position):
        return False

    # In "leader: n2", the role labels somebody's name.
    following = position + 2 if s.at(position + 1).text == ":" else position + 1
    has_value = s.value_after(position, loose=True) == following
    is_label = has_value and not s.at(following).says("@state")

    before = _word_before(s, position)
    if before is None:  # "leader in term 3"
        if is_label or s.positions("@news") or s.at(position + 1).says(r"\w{5,}"):
            return False
        return 1 < len(s.tokens) < 7
    if before.says("to as"):
        if is_label:
            return False
        return bool(s.stated("@moves @state @announces from")) or len(s.stated("@role")) > 1
    if is_label and before.says("@announces"):
        return False
    is_arrow = not before.words
    return is_arrow or before.says("@becomes @state @announces")


def _only_mentions(s: Sentence, position: int) -> bool:
    """Whether the words around a role show that the speaker does not take it here."""
    role = s.at(position)
    after = s.at(position + 1)
    if s.in_clause(position, "@hedges @verbs.message.send @mentions_role"):
        return True
    if s.at(position - 1).text == "from":
        return True
    if role.says("@vague_role") and (
        not s.in_clause(position, "@turns") or s.in_clause(position, "@connection")
    ):
        return True
    return role.says("@identity") or after.text in ("=", "->") or after.says("@after_other")


def _word_before(s: Sentence, position: int) -> Token | None:
    """Returns the word or arrow that leads to a role. A compound token contains that word."""
    role = s.at(position)
    if len(role.words) > 2:
        return role
    for token in reversed(s.tokens[:position]):
        if (token.words and not token.says("@articles")) or re.fullmatch(ARROW, token.text):
            return token
    return None


def _role(s: Sentence) -> tuple[str, int] | None:
    """Returns the role that the speaker takes. In ``candidate -> leader``, that is the last one."""
    down = first(
        s.stated_verb("@resigns"), s.stated_verb("@steps") if s.positions("down") else None
    )
    if down is not None:
        return "follower", down
    for position in reversed(s.stated("@role")):
        if _takes(s, position):
            return next(
                ROLES[word] for word in s.at(position).words if any_of("@role").fullmatch(word)
            ), position
    action = s.action("election")
    if action and s.in_clause(action[1], "@election") and not s.positions("@trial @timer"):
        return action
    return None


def leadership(s: Sentence) -> Reading | None:
    """Reads changes of role, and the instance if a service has several.

    An example is ``(VI_1) Entering MASTER STATE``.
    """
    held = lock(s) if s.stated("@leadership") else None
    if held and held.meaning != "lock.extend":
        return Reading("leader" if held.meaning == "lock.grant" else "follower", held.verb)

    change = _role(s)
    if not change:
        return None
    role, verb = change

    parentheses = (k for k in range(verb) if s.at(k).text == "(" and not s.at(k - 1).words)
    opening = next(parentheses, None)
    group = None
    if opening is not None and not s.at(opening - 1).variable:
        group = opening + 1
    return Reading(role, verb, {"group": group})


def _term(s: Sentence) -> int | None:
    """Finds the highest term in a sentence, since a process adopts any higher term it hears of."""
    candidates: list[int | None] = []
    for label in s.positions("@term"):
        if s.at(label).says("@of_entry") or s.at(label - 1).says("@of_entry"):
            continue
        if s.at(label + 1).text in ("to", "from"):  # "term to 4"
            candidates.append(label + 2)
        else:
            candidates.append(s.value_after(label))

    if not s.positions("@vote"):  # "term 3 -> 4"
        old_terms = [k for k in candidates if k and re.fullmatch(f"{ARROW}|to", s.at(k + 1).text)]
        candidates += [k + 2 for k in old_terms]

    for role in s.positions("@role"):  # "leader in 4", at the end of the sentence
        if s.at(role + 1).text == "in" and role + 3 == len(s.tokens):
            candidates.append(role + 2)

    numbers = [k for k in candidates if k is not None and re.fullmatch(NUMBER, s.at(k).text)]
    in_one_token = s.like(r"(?i)t(?:erm)?\d+")
    return max(numbers, key=lambda k: int(s.at(k).text), default=in_one_token)


def _vote(s: Sentence) -> Reading | None:
    """Reads a vote that the speaker grants, as opposed to one that it requests or receives."""
    verb = s.stated_verb("@grants")
    noun = s.stated_verb("@vote")
    if (
        verb is None
        and noun is not None
        and s.at(noun + 1).text == "for"
        and not s.positions("@asks")
    ):
        verb = noun
    if verb is None or not s.stated("@vote") or s.positions("@trial @not_for_others"):
        return None
    if s.in_clause(verb, "@verbs.message.receive by") or (
        s.in_clause(verb, "from") and not s.positions("@asks")
    ):
        return None

    named = [
        s.value_after(k, loose=True)
        for word in ("candidate", "to", "for", "from")
        for k in s.positions(word)
    ]
    candidate = first(*(k for k in named if k != _term(s)))
    # The verb may be a label in another clause: "cannot vote for n2, votedFor=n1".
    if (
        candidate is not None
        and s.in_clause(candidate, "@hedges")
        and s.in_clause(candidate, "@vote")
    ):
        return None
    return Reading("vote", verb, {"candidate": candidate})


def _known_leader(s: Sentence) -> Reading | None:
    """Reads whom the speaker takes for the leader: ``following n2``, ``the new leader is n2``."""
    verb = first(
        s.stated_verb("@follows"),
        *(k for k in s.stated("leader") if s.at(k - 1).says("@news @announces")),
    )
    if verb is None or s.in_clause(verb, "@hedges @resigns @past @steps"):
        return None
    named = first(s.value_after(verb, loose=True), s.labelled("leader", loose=True))
    return Reading("follows", verb, {"leader": named}) if named not in (None, _term(s)) else None


def _apply(s: Sentence) -> Reading | None:
    """Reads the command that the speaker applies at an index, or its commit index."""
    verb = s.stated_verb("@applies")
    if verb is None or s.in_clause(verb, "@verbs.message"):
        return None
    if not any(token.variable for token in s.tokens) and len(s.tokens) < 5:
        return Reading("apply", verb)  # the values are in other columns

    index = s.labelled("@smr.index @entry")
    command = s.labelled("@smr.command", loose=True)
    if index is not None and command in (None, index):
        colon = s.like("[:=]", max(index, verb, _term(s) or 0) + 1)
        if colon and s.at(colon + 1).text and not s.at(colon - 1).words:
            command = colon + 1
        else:
            command = s.value_after(verb)
    if index is None or command is None or command == index:
        moved = re.search(r"(?i)commit.?index", s.text) and s.labelled("to")
        return Reading("commit", verb, {"commit": moved}) if moved else None

    rest = command > index and not any(
        t.says("@term @took at in on from by") for t in s.tokens[command:]
    )
    rest = rest and not s.at(command).variable and s.like(r"[,(]", command) is None
    return Reading("apply", verb, {"index": index, "command..." if rest else "command": command})


def _tags(s: Sentence) -> Reading | None:
    """Reads the state with which a process begins each line.

    Examples are ``[term 3] [LEADER]`` and ``[n1 term=3 leader]``.
    """
    tags = re.match(r"(?:[^\[\]]*\]|\[[^\]]*\]|\([^)]*\))(?: ?(?:\[[^\]]*\]|\([^)]*\)))*", s.text)
    if not tags:
        return None
    head = replace(s, tokens=tuple(tokenize(tags[0])))
    role = first(*head.positions("@role")) if not s.positions("@news @higher") else None
    if role is None:
        meaning = "term"
    else:
        meaning = next(ROLES[word] for word in head.at(role).words if word in ROLES)
    term = _term(head)
    return Reading(meaning, role or term, {"term": term}) if term else None


def raft(s: Sentence) -> Reading | None:
    """Reads roles, votes, terms, known leaders and applied commands."""
    group = {"group": s.labelled("@raft.group")}
    if applied := _apply(s):
        return applied.with_slots(group)
    reading = _vote(s) or leadership(s)
    term = _term(s)
    known = _known_leader(s)
    if not reading and not known and (action := s.action("raft")):
        is_about_term = term is not None and not s.positions("@smr.index @entry @snapshot")
        fits = is_about_term if action[0] == "term" else not s.positions("@timer @election")
        reading = Reading(*action) if fits else None
    if not reading and (tagged := _tags(s)):
        reading = tagged
        known = None
    reading = reading or known
    return reading and reading.with_slots({"term": term, **group, **(known.slots if known else {})})


def commit(s: Sentence) -> Reading | None:
    """Reads votes and decisions on a transaction."""
    txn = first(s.labelled("@commit.txn"), s.like(r"[Tt]\d+"))
    if txn is None and not s.about("@commit.txn"):
        return None
    for position in reversed(s.stated("@commits @verbs.transaction.abort yes no")):
        if s.in_clause(position, "@verbs.message.receive @not_decided from"):
            continue
        positive = s.at(position).says("@commits yes")
        if s.in_clause(position, "@vote") and not s.at(position + 1).says("@vote"):
            return Reading("yes" if positive else "no", position, {"txn": txn})
        if not s.at(position).says("yes no") and not (
            positive and s.in_clause(position, "@hedges")
        ):
            return Reading("commit" if positive else "abort", position, {"txn": txn})
    return None


def _lock_action(s: Sentence) -> tuple[str, int] | None:
    brief = sum(bool(token.words) for token in s.tokens) <= 2 and s.positions("@brief_lock")
    # someone else holds it
    if re.search(r"(?i)(?:\bis|'s) locked", s.text) or s.positions("@not_a_lock"):
        return None
    if not (brief or s.like(r"\S*\blocks?/\S+") or s.about("@lock @locked")):
        return None
    action = s.action("lock")
    if not action and not s.like(DURATION) and (verb := s.stated_verb("@took")) is not None:
        action = "grant", verb
    if not action and s.positions("failed") and (renew := s.positions("@verbs.lock.extend")):
        return "expire", renew[0]
    if action and action[0] == "grant" and s.in_clause(action[1], "@asks @not_granted"):
        return None
    return action


def _lock_name(s: Sentence, verb: int, token: int | None, mode: int | None) -> int | None:
    name = first(s.like(r"\S*\blocks?/\S+"), s.labelled("@lock_label", loose=True))
    if name in (None, verb, token):
        name = first(s.labelled("on for", loose=True), s.value_after(verb, loose=True))
    if s.at(verb).says("@locked") and s.at(verb + 1).variable:
        name = verb + 1
    noun = first(*(k for k in s.positions("@lock") if s.at(k).clause == s.at(verb).clause))
    # "gave up the payroll lock"
    if noun and (name is None or verb < name < noun) and noun - 1 > verb:
        name = s.value_after(noun - 2, loose=True)
    if mode is not None and name == mode:
        name = s.value_after(noun or mode, loose=True)
    text = "" if name is None else s.at(name).text.lower()
    if name == mode or any_of("@lock @not_a_name").fullmatch(text) or re.fullmatch(DURATION, text):
        return None
    return name


def _lock_mode(s: Sentence) -> int | None:
    """Finds the word for the mode, as in ``read lock``, ``mode=S`` or ``for writing``."""
    for k in s.positions("@lock_modes"):
        before = s.at(k - 1)
        word = s.at(k)
        after = s.at(k + 1)
        if word.words[-1] not in LOCK_MODES or (
            word.says("@lock") and (word.variable or before.says("@lock on for"))
        ):
            continue  # it is the name of a lock
        announced = len(word.text) > 1 and before.text in ("for", "as", "(")
        announced |= after.says("@lock @lock.mode") and (len(word.text) > 1 or word.text in "SX")
        if announced or word.says("@lock") or k == s.labelled("@lock.mode", loose=True):
            return k
    return None


def lock(s: Sentence) -> Reading | None:
    """Reads grants and releases of locks."""
    action = _lock_action(s)
    if not action:
        return None
    meaning, verb = action
    token = s.labelled("@lock.token")
    mode = _lock_mode(s)

    # a single word serves as the mode itself
    if mode is None and len(s.tokens) > 1 and s.positions("@shared"):
        return None
    leases = (
        s.like(DURATION, k)
        for k in reversed(s.positions("@lock.lease_ns for"))
        if meaning != "release"
    )
    slots = {
        "token": token,
        "lock": _lock_name(s, verb, token, mode),
        "ttl": next(leases, None),
        "mode": mode,
    }
    return Reading(
        f"lock.{meaning}",
        verb,
        slots | {"holder": s.labelled("@holder to by from client", loose=True)},
    )


def job(s: Sentence) -> Reading | None:
    """Reads the start or end of a job, as a lock that its worker holds."""
    ends = s.stated("@job_ends")
    begins = s.stated_verb("@job_begins")
    # "job active", not "active job"
    if begins is None and s.at(0).says("@job") and s.tokens[-1].says("@vague_role"):
        begins = s.stated_verb("@vague_role")
    verb = first(*ends, begins)
    if verb is None or not s.about("@job"):
        return None
    named = first(s.labelled("@job"), *(s.value_after(k, loose=True) for k in s.positions("@job")))
    if named is not None and s.at(named + 1).text == "[":  # the job's class is followed by its id
        named += 2
    return Reading(
        "lock.release" if ends else "lock.grant", verb, {"job": None if named == verb else named}
    )


def partition(s: Sentence) -> Reading | None:
    """Reads appends to partitions, deliveries from them, and their assignment to consumers."""
    action = s.action("partition")
    if not action or not s.about("@partition offset"):
        return None
    name = s.labelled("@partition")
    topic = s.labelled("topic", loose=True)
    where = first(*(k for k in s.positions("to from on in") if k > action[1])) or action[1]
    if name is None and (bracket := s.like(r"\[", where)) and s.at(bracket + 1).text.isdecimal():
        # orders [0]
        name = bracket + 1
        topic = bracket - 1

    dashed = (s.like(r"\[?[\w.-]+-\d+(?:,.*)?", start) for start in (where, action[1]))  # orders-0
    name = first(name, *dashed, s.value_after(action[1]))
    slots = {
        "partition,..." if action[0] in ("revoke", "assign") else "partition": name,
        "offset": s.labelled("offset"),
        "topic": topic,
        "group": s.labelled("@group"),
        "value": first(s.labelled("@payload"), s.value_after(action[1])),
    }
    return Reading(f"partition.{action[0]}", action[1], slots)


def queue(s: Sentence) -> Reading | None:
    """Reads operations on a queue, and the generation of ids."""
    action = s.action("queue")
    if not action:
        return None
    name = s.labelled("queue", loose=True)
    member = first(s.labelled("@member"), s.like(NAME, action[1] + 1))
    # In "sent a note to peer 2", the number names the other end.
    if member and s.at(member - 1).says("@speaker") and s.at(member - 2).says("to from"):
        return None
    if s.is_count(member):
        return None
    return Reading(*action, {"queue": None if name == action[1] else name, "element": member})


def call(s: Sentence) -> Reading | None:
    """Reads calls as people print them.

    Examples are ``SET x 1``, ``get(x) -> 1 (3 ms)``, ``wrote 1 to x`` and ``start read key=x``.
    """
    verbs = [k for k in s.stated("@calls") if len(s.at(k).text) > 1 or s.at(k + 1).text == "("]
    labelled = [k for k in verbs if s.at(k - 1).text in ("=", ":") and s.at(k - 2).says("@f")]

    # ``op=get`` says more than a word of prose, which may be a logger's name
    verb = first(*labelled, *verbs)
    if verb is None:
        return _reply(s)
    f = next(CALLS[word] for word in reversed(s.at(verb).words) if word in CALLS)

    slots = {name: s.labelled(f"@call_{name}") for name in ("request", "expected", "status")}
    slots |= {name: s.labelled(f"@call_{name}", loose=True) for name in ("key", "value")}
    slots["took"] = s.like(DURATION)
    server_labels = [k for k in s.positions("@server") if k > verb]
    slots["served_by"] = first(*map(s.value_after, server_labels))
    dot = s.like(r"\.")
    if dot and s.at(dot + 1).text == "." and s.at(dot + 2).text.isdecimal():  # 4..7
        slots |= {"start": dot - 1, "end": dot + 2}

    outcome_words = []
    for k in s.positions("@outcomes"):
        is_value_or_label = k in slots.values() or s.at(k + 1).text == "="
        if is_value_or_label:
            continue
        if not s.at(k).says("@levels") or s.at(k).says("@error_levels"):
            outcome_words.append(k)

    # not the label in request_id=7
    start_signs = [k for k in s.positions("@call_begins") if s.at(k + 1).text != "="]
    if re.match(r"[-=]*>|→", s.text):
        start_signs.append(0)
    _fill_operands(s, verb, f, slots, [*outcome_words, *start_signs])
    if s.is_count(slots["key"]) or s.is_count(slots["value"]):
        return None

    if f == "read":
        phrase = "_".join(token.words[-1] for token in s.tokens if token.words)
        if any_of("@not_found").search(phrase):
            return Reading("read ok", verb, slots | {"value": None})

    outcomes = {outcome for k in outcome_words for outcome in _outcomes_at(s, k)}
    default = "invoke" if start_signs and not s.positions("@returns") else "ok"
    kind = next((word for word in ("info", "fail", "ok") if word in outcomes), default)
    return Reading(f"{f} {kind}", verb, slots)


def _outcomes_at(s: Sentence, position: int) -> set[str]:
    """Returns what a token says about a call's end. The token before it may negate it."""
    token = s.at(position)
    if is_negated_error(f"{s.at(position - 1).text} {token.text}"):
        return {"ok"}
    return {OUTCOMES[word] for word in token.words if word in OUTCOMES}


def _fill_operands(
    s: Sentence, verb: int, f: str, slots: dict[str, int | None], taken: list[int]
) -> None:
    """Takes the words after the verb for the key and the values that have no label."""
    taken += filter(None, slots.values())
    after_verb = range(verb + 1, len(s.tokens))
    free = [k for k in after_verb if k not in taken and _is_operand(s, k, verb, slots)]

    # In "wrote 1 to x", the value comes before the key.
    has_preposition = len(free) > 1 and s.at(free[0] + 1).text in ("to", "from")
    if has_preposition and s.at(verb).says("@value_first"):
        free[0], free[1] = free[1], free[0]

    # In "get(x) -> 1", what follows the arrow is the result.
    arrow = s.like(ARROW, verb + 1)
    result_sign = first(arrow, *(k for k in s.positions("@returns got") if k > verb))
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


def _is_operand(s: Sentence, position: int, verb: int, slots: Mapping[str, int | None]) -> bool:
    """Whether a token may be a call's key or value: not a filler or a label, and not labeled."""
    token = s.at(position)
    if any_of(r"\W+ @no_operand @returns").fullmatch(token.text.lower()):
        return False

    # In "label=value", the token may be the label or the value.
    for k in (position, position - 2):
        label = s.at(k).text
        is_assigned = k > verb + 1 and s.at(k + 1).text == "="
        if is_assigned and len(label) > 1 and label in LABELS:
            return False

    filled_slots = set(slots.values()) - {None, slots["took"]}
    introduces_slot = s.value_after(position) in filled_slots
    is_word = bool(token.words) and len(token.text) > 1
    return not (introduces_slot and is_word)


def statement(s: Sentence) -> Reading | None:
    """Reads statements of transactions: calls, or SQL that reads or sets one value in one row."""
    if s.positions("@sql_clause") and (sql := s.positions("@sql")):
        return _sql(s, sql[0])
    slots = {"txn": first(s.labelled("@commit.txn"), s.like(r"T\d+"))}
    partly = s.positions("savepoint") or [
        k for k in s.positions("rollback") if s.at(k + 1).says("to")
    ]
    if partly:
        return Reading("savepoint ok", partly[0], slots)
    if bound := s.action("transaction"):
        return Reading(f"{bound[0]} ok", bound[1], slots)
    if failed := s.stated("commit"):
        return Reading("commit info", failed[0], slots)
    reading = call(s)
    return reading and reading.with_slots(slots)


def _sql(s: Sentence, verb: int) -> Reading:
    """Reads SQL.

    An unknown statement stays in its transaction, so that no isolation level holds by ignoring it.
    """
    text = " ".join("?" if t.variable else t.text.lower() for t in s.tokens[verb:])
    for pattern, f in SQL.items():
        if match := re.fullmatch(pattern, text):
            names = [name for name, captured in match.groupdict().items() if captured]
            return Reading(
                f"{f} ok",
                verb,
                {name: verb + text.count(" ", 0, match.start(name)) for name in names},
            )
    return Reading("sql ok", len(s.tokens) - 1)


def _reply(s: Sentence) -> Reading | None:
    """Reads a response that does not name its call: ``<- OK``, ``reply: 5``."""
    mark = re.match(rf"(?i)(?:<[-=<]*|←|(?:\w+ )?(?:{any_of('@reply').pattern}):?) ", s.text)
    if not mark:
        return None
    rest = s.text[mark.end() :]
    if not rest.isdecimal() and (outcome := outcome_of(rest)):
        return Reading(f"{REPLY} {outcome}", len(s.tokens) - 1)
    if rest == s.tokens[-1].text:
        return Reading(f"{REPLY} ok", 0, {"value": len(s.tokens) - 1})
    return None


def broadcast(s: Sentence) -> Reading | None:
    """Reads broadcasts and their deliveries."""
    action = s.action("broadcast")
    if not action:
        return None
    named = first(s.labelled("@message_label"), s.value_after(action[1], loose=True))
    return Reading(f"broadcast.{action[0]}", action[1], {"message_id": named})
