"""Guesses what a log message says about Raft, commits, locks, queues or broadcasts.

Every program words its log differently, so no list of patterns could cover them. But the words that
matter are few. Each *reader* here looks for those of one subject, and returns a `Reading`: a
meaning, and the tokens that hold its values (its *slots*). This is what `read_raft` finds::

    became leader in term 3            leader   term=3
    term 3: candidate -> leader        leader   term=3
    granted vote to n2 in term 3       vote     term=3, candidate=n2
    cannot vote for n2 in term 3       None     it did not happen
    received vote from n2 in term 3    None     another process voted

Most of the code rules out messages like the last two, because an invented event could accuse a
correct run. A reader that is in doubt returns None. The line then counts as not understood, and
prevents a pass of the checks that may need it (`analysis/verdicts/weighing.py`).

The *speaker* is the process that wrote the message. A *position* (or `k`) is the index of a token,
and None means that there is no such token. Readers ask a `Sentence` for them:

    positions, stated   of some words; `stated` skips those inside a printed structure
    stated_verb         of the first such word that is not denied, or merely intended
    labelled            of the value after such a word, as 3 in ``term=3``
    like                of the first token that matches a pattern

Words are separated by spaces, and ``@name`` stands for a list in ``english/words.toml``. For
example, ``@hedges`` has "not", "cannot" and "will".
"""

import re
from dataclasses import replace

from tracekit.inputs.parse.numbers import parse_decimal
from tracekit.inputs.read.drafts.guesses import LOCK_MODES, ROLES, any_of
from tracekit.inputs.read.drafts.prose.sentences import (
    ARROW,
    Reading,
    Sentence,
    Token,
    first,
    tokenize,
)
from tracekit.inputs.read.language.template_parts import DURATION, GROUPED

NAME = r"[\"'].*|\S*\d\S*"
NUMBER = rf"\d{{1,18}}|{GROUPED}"
LOCK_PATH = r"\S*\blocks?/\S+"


# Raft, and other leaders


def read_raft(sentence: Sentence) -> Reading | None:
    """Reads roles, votes, terms, known leaders and applied commands."""
    group = {"group": sentence.labelled("@raft.group")}
    if applied := _read_apply(sentence):
        return applied.with_slots(group)

    term = _find_term(sentence)
    known_leader = _read_known_leader(sentence)
    reading = _read_vote(sentence) or read_leadership(sentence)
    if not reading and not known_leader:
        reading = _read_raft_verb(sentence, term)
    if not reading and (tags := _read_tags(sentence)):
        return tags.with_slots({"term": term, **group})

    reading = reading or known_leader
    if not reading:
        return None
    leader = known_leader.slots if known_leader else {}
    return reading.with_slots({"term": term, **group, **leader})


def read_leadership(sentence: Sentence) -> Reading | None:
    """Reads a change of role, and the instance if there are several: ``(VI_1) Entering MASTER``."""
    # Leadership is often worded as a lock: "acquired leadership".
    lock = read_lock(sentence) if sentence.stated("@leadership") else None
    if lock and lock.meaning != "lock.extend":
        return Reading("leader" if lock.meaning == "lock.grant" else "follower", lock.verb)

    change = _find_new_role(sentence)
    if not change:
        return None
    role, verb = change

    parentheses = (
        k for k in range(verb) if sentence.at(k).text == "(" and not sentence.at(k - 1).words
    )
    opening = next(parentheses, None)
    group = None
    if opening is not None and not sentence.at(opening - 1).variable:
        group = opening + 1
    return Reading(role, verb, {"group": group})


def _find_new_role(sentence: Sentence) -> tuple[str, int] | None:
    """Returns the role that the speaker takes, and the position of the word that says so."""
    steps_down = sentence.stated_verb("@steps") if sentence.positions("down") else None
    resigns = first(sentence.stated_verb("@resigns"), steps_down)
    if resigns is not None:
        return "follower", resigns

    # In "candidate -> leader", the new role is the last one.
    for position in reversed(sentence.stated("@role")):
        if _takes_role(sentence, position):
            words = sentence.at(position).words
            role = next(word for word in words if any_of("@role").fullmatch(word))
            return ROLES[role], position

    action = sentence.action("election")
    if action is None:
        return None
    _, verb = action
    if not sentence.in_clause(verb, "@election") or sentence.positions("@trial @timer"):
        return None
    return action


def _takes_role(sentence: Sentence, position: int) -> bool:
    """Whether the speaker takes the role at a position.

    It could instead be mentioning another process or the past.
    """
    if _only_mentions_role(sentence, position):
        return False

    # In "leader: n2", the role labels somebody's name.
    following = position + 2 if sentence.at(position + 1).text == ":" else position + 1
    has_value = sentence.value_after(position, loose=True) == following
    is_label = has_value and not sentence.at(following).says("@state")

    before = _find_word_before(sentence, position)
    if before is None:  # "leader in term 3", but not "leader heartbeat"
        if is_label or sentence.positions("@news") or sentence.at(position + 1).says(r"\w{5,}"):
            return False
        return 1 < len(sentence.tokens) < 7
    if before.says("to as"):  # "switched to leader", but not "forwarded to leader"
        if is_label:
            return False
        return (
            bool(sentence.stated("@moves @state @announces from"))
            or len(sentence.stated("@role")) > 1
        )
    if is_label and before.says("@announces"):
        return False
    is_arrow = not before.words
    return is_arrow or before.says("@becomes @state @announces")


def _only_mentions_role(sentence: Sentence, position: int) -> bool:
    """Whether the words around a role show that the speaker does not take it here."""
    role = sentence.at(position)
    after = sentence.at(position + 1)
    if sentence.in_clause(position, "@hedges @verbs.message.send @mentions_role"):
        return True
    if sentence.at(position - 1).text == "from":
        return True
    if role.says("@vague_role"):  # "became active", but not "connection became active"
        if not sentence.in_clause(position, "@turns"):
            return True
        if sentence.in_clause(position, "@connection"):
            return True
    return role.says("@identity") or after.text in ("=", "->") or after.says("@after_other")


def _find_word_before(sentence: Sentence, position: int) -> Token | None:
    """Returns the word or arrow that leads to a role. ``becomeLeader`` contains that word."""
    role = sentence.at(position)
    if len(role.words) > 2:
        return role
    for token in reversed(sentence.tokens[:position]):
        if (token.words and not token.says("@articles")) or re.fullmatch(ARROW, token.text):
            return token
    return None


def _find_term(sentence: Sentence) -> int | None:
    """Finds the highest term in a sentence, since a process adopts any higher term it hears of."""
    candidates: list[int | None] = []
    for label in sentence.positions("@term"):
        if sentence.at(label).says("@of_entry") or sentence.at(label - 1).says("@of_entry"):
            continue  # "lastLogTerm" is an entry's term.
        if sentence.at(label + 1).text in ("to", "from"):  # "term to 4"
            candidates.append(label + 2)
        else:
            candidates.append(sentence.value_after(label))

    if not sentence.positions("@vote"):  # "term 3 -> 4"
        old_terms = [
            k for k in candidates if k and re.fullmatch(f"{ARROW}|to", sentence.at(k + 1).text)
        ]
        candidates += [k + 2 for k in old_terms]

    for role in sentence.positions("@role"):  # "leader in 4", at the end of the sentence
        if sentence.at(role + 1).text == "in" and role + 3 == len(sentence.tokens):
            candidates.append(role + 2)

    numbers = [k for k in candidates if k is not None and re.fullmatch(NUMBER, sentence.at(k).text)]
    in_one_token = sentence.like(r"(?i)t(?:erm)?\d+")
    return max(numbers, key=lambda k: parse_decimal(sentence.at(k).text) or 0, default=in_one_token)


def _read_vote(sentence: Sentence) -> Reading | None:
    """Reads a vote that the speaker grants, as opposed to one that it requests or receives."""
    verb = sentence.stated_verb("@grants")
    vote = sentence.stated_verb("@vote")
    says_voted_for = vote is not None and sentence.at(vote + 1).text == "for"
    if verb is None and says_voted_for and not sentence.positions("@asks"):
        verb = vote
    if verb is None or not sentence.stated("@vote") or sentence.positions("@trial @not_for_others"):
        return None

    # "vote granted by n2" is received, but "granted the request from n2" is not.
    if sentence.in_clause(verb, "@verbs.message.receive by"):
        return None
    if sentence.in_clause(verb, "from") and not sentence.positions("@asks"):
        return None

    names = [
        sentence.value_after(k, loose=True)
        for word in ("candidate", "to", "for", "from")
        for k in sentence.positions(word)
    ]
    candidate = first(*(k for k in names if k != _find_term(sentence)))
    # The verb may be a label in another clause: "cannot vote for n2, votedFor=n1".
    if candidate is not None:
        is_denied = sentence.in_clause(candidate, "@hedges")
        if is_denied and sentence.in_clause(candidate, "@vote"):
            return None
    return Reading("vote", verb, {"candidate": candidate})


def _read_known_leader(sentence: Sentence) -> Reading | None:
    """Reads who the speaker believes is the leader: ``following n2``, ``the new leader is n2``."""
    new_leaders = [
        k for k in sentence.stated("leader") if sentence.at(k - 1).says("@news @announces")
    ]
    verb = first(sentence.stated_verb("@follows"), *new_leaders)
    if verb is None or sentence.in_clause(verb, "@hedges @resigns @past @steps"):
        return None
    leader = first(sentence.value_after(verb, loose=True), sentence.labelled("leader", loose=True))
    if leader is None or leader == _find_term(sentence):
        return None
    return Reading("follows", verb, {"leader": leader})


def _read_raft_verb(sentence: Sentence, term: int | None) -> Reading | None:
    """Reads what only a verb of ``[verbs.raft]`` says, such as a change of term."""
    action = sentence.action("raft")
    if not action:
        return None
    meaning, verb = action
    if meaning == "term":
        fits = term is not None and not sentence.positions("@smr.index @entry @snapshot")
    else:
        fits = not sentence.positions("@timer @election")
    return Reading(meaning, verb) if fits else None


def _read_apply(sentence: Sentence) -> Reading | None:
    """Reads the command that the speaker applies at an index, or its commit index."""
    verb = sentence.stated_verb("@applies")
    if verb is None or sentence.in_clause(verb, "@verbs.message"):
        return None
    if not any(token.variable for token in sentence.tokens) and len(sentence.tokens) < 5:
        return Reading("apply", verb)  # The values are in other columns.

    index = sentence.labelled("@smr.index @entry")
    command = sentence.labelled("@smr.command", loose=True)
    if index is not None and command in (None, index):
        command = _find_unlabelled_command(sentence, verb, index)
    if index is None or command is None or command == index:
        new_commit = (
            sentence.labelled("to") if re.search(r"(?i)commit.?index", sentence.text) else None
        )
        return Reading("commit", verb, {"commit": new_commit}) if new_commit else None

    # A command such as "set x 1" has several words, and then takes the rest of the message.
    ends_message = (
        command > index
        and not sentence.at(command).variable
        and not any(
            token.says("@term @took at in on from by") for token in sentence.tokens[command:]
        )
        and sentence.like(r"[,(]", command) is None
    )
    slot = "command..." if ends_message else "command"
    return Reading("apply", verb, {"index": index, slot: command})


def _find_unlabelled_command(sentence: Sentence, verb: int, index: int) -> int | None:
    """Finds the command in ``applied entry 7: set x 1``, or else the value after the verb."""
    colon = sentence.like("[:=]", max(index, verb, _find_term(sentence) or 0) + 1)
    if colon and sentence.at(colon + 1).text and not sentence.at(colon - 1).words:
        return colon + 1
    return sentence.value_after(verb)


def _read_tags(sentence: Sentence) -> Reading | None:
    """Reads the state with which a process begins each line.

    Examples are ``[term 3] [LEADER]`` and ``[n1 term=3 leader]``.
    """
    tags = re.match(
        r"(?:[^\[\]]*\]|\[[^\]]*\]|\([^)]*\))(?: ?(?:\[[^\]]*\]|\([^)]*\)))*", sentence.text
    )
    if not tags:
        return None
    head = replace(sentence, tokens=tuple(tokenize(tags[0])))
    term = _find_term(head)
    if not term:
        return None
    # If the message announces a change, the role in its tags may be out of date.
    role = None if sentence.positions("@news @higher") else first(*head.positions("@role"))
    if role is None:
        return Reading("term", term, {"term": term})
    meaning = next(ROLES[word] for word in head.at(role).words if word in ROLES)
    return Reading(meaning, role or term, {"term": term})


# Atomic commit


def read_commit(sentence: Sentence) -> Reading | None:
    """Reads votes and decisions on a transaction: ``voted yes for T7``, ``T7 aborted``."""
    txn = first(sentence.labelled("@commit.txn"), sentence.like(r"[Tt]\d+"))
    if txn is None and not sentence.about("@commit.txn"):
        return None
    for position in reversed(sentence.stated("@commits @verbs.transaction.abort yes no")):
        if sentence.in_clause(position, "@verbs.message.receive @not_decided from"):
            continue
        word = sentence.at(position)
        is_positive = word.says("@commits yes")
        if sentence.in_clause(position, "@vote") and not sentence.at(position + 1).says("@vote"):
            return Reading("yes" if is_positive else "no", position, {"txn": txn})
        is_denied = is_positive and sentence.in_clause(position, "@hedges")
        if not word.says("yes no") and not is_denied:
            return Reading("commit" if is_positive else "abort", position, {"txn": txn})
    return None


# Locks and jobs


def read_lock(sentence: Sentence) -> Reading | None:
    """Reads grants, extensions, releases and expiries of locks."""
    action = _find_lock_action(sentence)
    if not action:
        return None
    meaning, verb = action
    token = sentence.labelled("@lock.token")
    mode = _find_lock_mode(sentence)
    # A shared lock whose mode is not found would pass for an exclusive one. In a message of one
    # word, that word is the mode.
    if mode is None and len(sentence.tokens) > 1 and sentence.positions("@shared"):
        return None

    # At a release, a duration says how long the lock was held, and is not a lease.
    lease_labels = [] if meaning == "release" else sentence.positions("@lock.lease_ns for")
    slots = {
        "token": token,
        "lock": _find_lock_name(sentence, verb, token, mode),
        "ttl": sentence.like(DURATION, lease_labels[-1]) if lease_labels else None,
        "mode": mode,
        "holder": sentence.labelled("@holder to by from client", loose=True),
    }
    return Reading(f"lock.{meaning}", verb, slots)


def _find_lock_action(sentence: Sentence) -> tuple[str, int] | None:
    """Returns what happens to a lock, such as ``grant``, and the position of the verb."""
    is_held_by_other = re.search(r"(?i)(?:\bis|'s) locked", sentence.text)
    if is_held_by_other or sentence.positions("@not_a_lock"):
        return None
    word_count = sum(bool(token.words) for token in sentence.tokens)
    is_bare_verb = word_count <= 2 and sentence.positions("@brief_lock")  # "acquired"
    if not (is_bare_verb or sentence.like(LOCK_PATH) or sentence.about("@lock @locked")):
        return None

    action = sentence.action("lock")
    if not action and not sentence.like(DURATION):  # "took the lock", but not "the lock took 3 ms"
        took = sentence.stated_verb("@took")
        action = None if took is None else ("grant", took)
    if not action:
        failed_renewals = (
            sentence.positions("@verbs.lock.extend") if sentence.positions("failed") else []
        )
        return ("expire", failed_renewals[0]) if failed_renewals else None

    meaning, verb = action
    if meaning == "grant" and sentence.in_clause(verb, "@asks @not_granted"):
        return None
    return action


def _find_lock_name(
    sentence: Sentence, verb: int, token: int | None, mode: int | None
) -> int | None:
    """Finds the name of the lock. Each later clue overrides the earlier ones."""
    name = first(sentence.like(LOCK_PATH), sentence.labelled("@lock_label", loose=True))
    if name in (None, verb, token):
        name = first(
            sentence.labelled("on for", loose=True), sentence.value_after(verb, loose=True)
        )
    if sentence.at(verb).says("@locked") and sentence.at(verb + 1).variable:  # "locked row-7"
        name = verb + 1
    noun = first(
        *(
            k
            for k in sentence.positions("@lock")
            if sentence.at(k).clause == sentence.at(verb).clause
        )
    )
    if noun and noun - 1 > verb and (name is None or verb < name < noun):
        name = sentence.value_after(noun - 2, loose=True)  # "gave up the payroll lock"
    if mode is not None and name == mode:  # "acquired read lock orders"
        name = sentence.value_after(noun or mode, loose=True)

    if name is None or name == mode:
        return None
    text = sentence.at(name).text.lower()
    if any_of("@lock @not_a_name").fullmatch(text) or re.fullmatch(DURATION, text):
        return None
    return name


def _find_lock_mode(sentence: Sentence) -> int | None:
    """Finds the word for the mode, as in ``read lock``, ``mode=S`` or ``for writing``."""
    for position in sentence.positions("@lock_modes"):
        before = sentence.at(position - 1)
        word = sentence.at(position)
        after = sentence.at(position + 1)
        is_lock_name = word.says("@lock") and (word.variable or before.says("@lock on for"))
        if word.words[-1] not in LOCK_MODES or is_lock_name:
            continue
        is_letter = len(word.text) == 1
        is_introduced = not is_letter and before.text in ("for", "as", "(")
        precedes_noun = after.says("@lock @lock.mode") and (not is_letter or word.text in "SX")
        if is_introduced or precedes_noun or word.says("@lock"):
            return position
        if position == sentence.labelled("@lock.mode", loose=True):
            return position
    return None


def read_job(sentence: Sentence) -> Reading | None:
    """Reads the start or end of a job, as a lock that its worker holds."""
    ends = sentence.stated("@job_ends")
    begins = sentence.stated_verb("@job_begins")
    # "job active", not "active job"
    if begins is None and sentence.at(0).says("@job") and sentence.tokens[-1].says("@vague_role"):
        begins = sentence.stated_verb("@vague_role")
    verb = first(*ends, begins)
    if verb is None or not sentence.about("@job"):
        return None

    job = first(
        sentence.labelled("@job"),
        *(sentence.value_after(k, loose=True) for k in sentence.positions("@job")),
    )
    # In "job Mailer [17]", the job's class is followed by its id.
    if job is not None and sentence.at(job + 1).text == "[":
        job += 2
    meaning = "lock.release" if ends else "lock.grant"
    return Reading(meaning, verb, {"job": None if job == verb else job})


# Partitions, queues and broadcasts


def read_partition(sentence: Sentence) -> Reading | None:
    """Reads appends to partitions, deliveries from them, and their assignment to consumers."""
    action = sentence.action("partition")
    if not action or not sentence.about("@partition offset"):
        return None
    meaning, verb = action
    name = sentence.labelled("@partition")
    topic = sentence.labelled("topic", loose=True)

    # A name without a label follows a preposition, or else the verb.
    start = first(*(k for k in sentence.positions("to from on in") if k > verb)) or verb
    bracket = sentence.like(r"\[", start) if name is None else None
    if bracket and sentence.at(bracket + 1).text.isdecimal():  # "orders [0]"
        name = bracket + 1
        topic = bracket - 1
    dashed = (sentence.like(r"\[?[\w.-]+-\d+(?:,.*)?", k) for k in (start, verb))  # "orders-0"
    name = first(name, *dashed, sentence.value_after(verb))

    may_be_several = meaning in ("revoke", "assign")
    slots = {
        "partition,..." if may_be_several else "partition": name,
        "offset": sentence.labelled("offset"),
        "topic": topic,
        "group": sentence.labelled("@group"),
        "value": first(sentence.labelled("@payload"), sentence.value_after(verb)),
    }
    return Reading(f"partition.{meaning}", verb, slots)


def read_queue(sentence: Sentence) -> Reading | None:
    """Reads operations on a queue, and the generation of ids."""
    action = sentence.action("queue")
    if not action:
        return None
    meaning, verb = action
    name = sentence.labelled("queue", loose=True)
    element = first(sentence.labelled("@member"), sentence.like(NAME, verb + 1))
    # In "sent a note to peer 2", the number names the other end.
    if (
        element
        and sentence.at(element - 1).says("@speaker")
        and sentence.at(element - 2).says("to from")
    ):
        return None
    if sentence.is_count(element):
        return None
    return Reading(meaning, verb, {"queue": None if name == verb else name, "element": element})


def read_broadcast(sentence: Sentence) -> Reading | None:
    """Reads broadcasts and their deliveries."""
    action = sentence.action("broadcast")
    if not action:
        return None
    meaning, verb = action
    message = first(sentence.labelled("@message_label"), sentence.value_after(verb, loose=True))
    return Reading(f"broadcast.{meaning}", verb, {"message_id": message})
