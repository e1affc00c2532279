"""Interprets a log message about one subject, such as Raft or locks. A reader returns None for other messages."""

from __future__ import annotations

import re
from collections.abc import Mapping

from tracekit.mappings.drafts.guesses import (
    CALLS,
    CLOCK,
    COLUMNS,
    LOCK_MODES,
    MODE_IN_NAME,
    OUTCOMES,
    REPLY,
    ROLES,
    outcome_of,
)
from tracekit.mappings.drafts.sentences import HEDGES, LABELS, Reading, Sentence
from tracekit.mappings.templates import DURATION

SENDS, RECEIVES = "sent|sends?|sending|broadcast(?:s|ing|ed)?", "receiv(?:e|es|ed|ing)|recvd?|got"
BECOMES = r"bec[oa]m\w+|now|am|m|enter\w*|assum\w+|elected|state|role"
CHANGES = r"(?:promot|convert|transition|switch|chang|turn|revert|start|mov)\w*|back|elected|state|role|from"
ROLE = "leader|follower|candidate|master|primary|backup|secondary|standby|slave|active|passive"
LOCK = r"\w*(?:[^bc]|^)lock|lease|mutex|leadership|cs|critical"
JOB = "job|task|workflow"
ANSWERS = "return(?:s|ed)?|result|response|reply|done|completed?|finished|end"
ARROW = "[-=]+>|→"
NAME = r"[\"'].*|\S*\d\S*"
_ROW = r"where \w+ = (?P<key>\?)"
SQL = {
    rf"select (?P<field>\w+) from (?P<table>\S+) {_ROW}(?: for \w+)?(?: ;)?(?: (?:{ARROW}) (?P<value>\S+))?": "read",
    rf"update (?P<table>\S+) set (?P<field>\w+) = (?P<value>\?) {_ROW}(?: ;)?": "write",
    r"insert into (?P<table>\S+)(?: \(.*\))? values \( (?P<key>\?) , (?P<value>\?) \)(?: ;)?": "write",
}
"""Patterns over tokens joined by spaces. A question mark stands for a literal."""


def _first(*positions: int | None) -> int | None:
    return next((position for position in positions if position is not None), None)


def _verb(sentence: Sentence, **verbs: str) -> tuple[str, int] | None:
    """Returns the first meaning whose verb is stated as a fact, and the verb's position."""
    return next(((name, at) for name, verb in verbs.items() if (at := sentence.stated_verb(verb)) is not None), None)


def _takes(s: Sentence, position: int) -> bool:
    """Whether the speaker takes the role at a position, as opposed to mentioning another process or the past."""
    token, following = s.at(position), position + 1 + (s.at(position + 1).text == ":")
    if s.in_clause(position, HEDGES) or s.in_clause(position, rf"{SENDS}|pre|forward\w*|connect\w*|longer|following"):
        return False
    if s.at(position - 1).text == "from" or (
        token.says("active") and not s.in_clause(position, r"bec[oa]m\w+|transition\w*")
    ):
        return False
    if token.says("active") and s.in_clause(position, "peer|connection|stream|link|channel|session"):
        return False
    if token.says("id|address") or s.at(position + 1).text in ("=", "is", "changed", "election", "->"):
        return False
    earlier = [t for t in s.tokens[:position] if (t.words and not t.says("the|a|new")) or re.fullmatch(ARROW, t.text)]
    before = token if len(token.words) > 2 else earlier[-1] if earlier else None
    named = s.value_after(position, loose=True) == following and not s.at(following).says("state|mode|role")
    if before is None:  # "leader in term 3"
        return (
            not named
            and 1 < len(s.tokens) < 7
            and not s.positions(r"elect\w*|chang\w*|new")
            and not s.at(position + 1).says(r"\w{5,}")
        )
    if before.says("to|as"):
        return not named and (bool(s.stated(CHANGES)) or len(s.stated(ROLE)) > 1)
    return (before.says(BECOMES) or not before.words) and not (named and before.says("elected|now"))


def _role(s: Sentence) -> tuple[str, int] | None:
    """Returns the role that the speaker takes. In ``candidate -> leader``, that is the last one."""
    for position in reversed(s.stated(ROLE)):
        if _takes(s, position):
            return next(ROLES[word] for word in s.at(position).words if re.fullmatch(ROLE, word)), position
    action = _verb(s, leader="won|wins|succeeded|successful", candidate=r"start\w*|begin\w*|call\w*|initi\w+ing")
    return (
        action if action and s.in_clause(action[1], "election") and not s.positions("pre|prevote|tick|timer") else None
    )


def leadership(s: Sentence) -> Reading | None:
    """Reads changes of role, and the instance if a service has several: ``(VI_1) Entering MASTER STATE``."""
    phrases = r"|step\w*" * bool(s.positions("down")) + "|retire[ds]?" * bool(s.positions("leader"))
    steps_down = _verb(s, follower=rf"demot\w+|resign\w*|longer{phrases}")
    held = lock(s) if s.stated("leadership") else None
    if held and held.meaning != "lock.extend":
        return Reading("leader" if held.meaning == "lock.grant" else "follower", held.verb)
    if not (change := steps_down or _role(s)):
        return None
    return Reading(*change, {"group": 1 if s.at(0).text == "(" else None})


def _term(s: Sentence) -> int | None:
    """Finds the highest term in a sentence, since a process adopts any higher term that it hears of."""
    labels = [
        k for k in s.positions("term|epoch|t") if not s.at(k).says("last|log|prev") and not s.at(k - 1).says("log")
    ]
    positions = [k + 2 if s.at(k + 1).text in ("to", "from") else s.value_after(k) for k in labels]
    positions += [
        k + 2 for k in positions if k and re.fullmatch(f"{ARROW}|to", s.at(k + 1).text) and not s.positions(r"vot\w+")
    ]
    numbers = [k for k in positions if k is not None and re.fullmatch(r"\d{1,18}", s.at(k).text)]
    numbers += [
        k + 2
        for k in s.positions(ROLE)
        if s.at(k + 1).text == "in" and s.like(r"\d{1,9}") == k + 2 == len(s.tokens) - 1
    ]
    return max(numbers, key=lambda k: int(s.at(k).text), default=s.like(r"(?i)t(?:erm)?\d+"))


def _vote(s: Sentence) -> Reading | None:
    """Reads a vote that the speaker grants, as opposed to one that it requests or receives."""
    verb = s.stated_verb(r"grant\w*|cast\w*|accept\w*|g[ai]ves?|giving|voted|voting")
    if verb is None:
        verb = next(
            (k for k in s.positions("votes?") if s.at(k + 1).text == "for" and k == s.stated_verb("votes?")), None
        )
        verb = None if s.positions(r"request\w*|ask\w*") else verb
    if verb is None or not s.stated(r"vot(?:e|es|ed|ing)") or s.positions("pre|prevote|tally|me|no|self|myself|itself"):
        return None
    if s.in_clause(verb, f"{RECEIVES}|by") or (s.in_clause(verb, "from") and not s.positions("request")):
        return None
    named = [s.value_after(k, loose=True) for word in ("candidate", "to", "for", "from") for k in s.positions(word)]
    return Reading("vote", verb, {"candidate": _first(*(k for k in named if k != _term(s)))})


def _read_apply(s: Sentence) -> Reading | None:
    """Reads the command that the speaker applies at an index, or its commit index."""
    verb = s.stated_verb(r"appl(?:y|ies|ied|ying)|execut\w+|commit(?:s|ted|ting)?|decide[ds]?|chosen|learn(?:s|ed|t)")
    if verb is None or s.in_clause(verb, f"{SENDS}|{RECEIVES}"):
        return None
    if not any(token.variable for token in s.tokens) and len(s.tokens) < 5:
        return Reading("apply", verb)  # the values are in other columns
    index = s.labelled("index idx logindex slot instance lastapplied entry seq log")
    command = s.labelled(COLUMNS["smr.command"], loose=True)
    if index is not None and command in (None, index):
        colon = s.like("[:=]", max(index, verb, _term(s) or 0) + 1)
        command = colon + 1 if colon and s.at(colon + 1).text and not s.at(colon - 1).words else s.value_after(verb)
    if index is None or command is None or command == index:
        moved = re.search(r"(?i)commit.?index", s.text) and s.labelled("to")
        return Reading("commit", verb, {"commit": moved}) if moved else None
    rest = command > index and not any(t.says("term|at|in|on|from|took|by") for t in s.tokens[command:])
    rest = rest and not s.at(command).variable and s.like(r"[,(]", command) is None
    return Reading("apply", verb, {"index": index, "command..." if rest else "command": command})


def raft(s: Sentence) -> Reading | None:
    """Reads roles, votes, terms and applied commands."""
    group = {"group": s.labelled(COLUMNS["raft.group"])}
    if applied := _read_apply(s):
        return Reading(applied.meaning, applied.verb, {**applied.slots, **group})
    reading, term = _vote(s) or leadership(s), _term(s)
    if reading:
        return Reading(reading.meaning, reading.verb, {"term": term, **reading.slots, **group})
    if (verb := s.stated_verb(r"restart\w*|reboot\w*|recover(?:ed|ing)")) is not None and not s.positions(
        "timer|election"
    ):
        return Reading("restart", verb, {"term": term, **group})
    verb = s.stated_verb(r"set|updat\w+|advanc\w+|increment\w*|restor\w+|loaded")
    if verb is None or term is None or s.positions("index|entry|snapshot"):
        return None
    return Reading("term", verb, {"term": term, **group})


def commit(s: Sentence) -> Reading | None:
    """Reads votes and decisions on a transaction."""
    txn = _first(s.labelled(COLUMNS["commit.txn"]), s.like(r"[Tt]\d+"))
    if txn is None and not s.about("tx|txn|txid|transaction|xid|gid"):
        return None
    for position in reversed(s.stated(r"commit(?:s|ted|ting)?|abort(?:s|ed|ing)?|roll(?:back|ed|ing)|yes|no")):
        token = s.at(position)
        if s.in_clause(position, rf"{RECEIVES}|from|all|pre|not|cannot|can|ready|wait\w*|request\w*|ack\w*|ignor\w+"):
            continue
        positive = token.says(r"commit\w*|yes")
        if s.in_clause(position, "vote|voted|votes|voting") and not s.at(position + 1).says("votes?"):
            return Reading("yes" if positive else "no", position, {"txn": txn})
        if not token.says("yes|no") and not (positive and s.in_clause(position, HEDGES)):
            return Reading("commit" if positive else "abort", position, {"txn": txn})
    return None


def lock(s: Sentence) -> Reading | None:
    """Reads grants and releases of locks."""
    brief = sum(bool(token.words) for token in s.tokens) <= 2 and s.positions("acquired?|released?")
    path = s.like(r"\S*\blocks?/\S+")
    if re.search(r"(?i)(?:\bis|'s) locked", s.text):
        return None  # someone else holds it
    if s.positions("connection|permit|semaphore") or not (brief or path or s.about(f"{LOCK}|(?:un)?locked")):
        return None
    action = _verb(
        s, release=r"releas\w+|unlock\w*|freed?|leav\w+|left|exit\w*|relinquish\w*|returned|gave|dropped",
        grant="acquire[ds]?|gained|grant(?:ed|s|ing)?|obtained|locked|got|enter(?:s|ed|ing)?|taken|holds|holding|claimed",
        extend=r"renew(?:ed)?|extend(?:ed)?|refresh(?:ed)?", expire="expire[ds]?|lost|revoked",
    )  # fmt: skip
    if not action and not s.like(DURATION):
        action = _verb(s, grant="took")
    if not action and s.positions("failed") and s.positions("renew"):
        action = "expire", s.positions("renew")[0]
    if not action or (s.in_clause(action[1], r"request\w*|another|other|timeout|timed") and action[0] == "grant"):
        return None
    meaning, verb = action
    token, mode = s.labelled(COLUMNS["lock.token"]), _lock_mode(s)
    named = len(s.tokens) == 1 and re.match(MODE_IN_NAME, s.text)  # the message itself then serves as the mode
    if mode is None and not named and s.positions("shared|read"):
        return None
    name = s.labelled("lockkey lockname lockid key resource name lock lease mutex", loose=True)
    name = _first(path, name)
    if name in (None, verb, token):
        name = _first(s.labelled("on for", loose=True), s.value_after(verb, loose=True))
    if s.at(verb).says("(?:un)?locked") and s.at(verb + 1).variable:
        name = verb + 1
    noun = _first(*(k for k in s.positions(LOCK) if s.at(k).clause == s.at(verb).clause))
    if noun and (name is None or verb < name < noun) and noun - 1 > verb:  # "gave up the payroll lock"
        name = s.value_after(noun - 2, loose=True)
    if mode is not None and name == mode:
        name = s.value_after(noun or mode, loose=True)
    if name is not None and (name == mode or re.fullmatch(f"(?i){LOCK}|{DURATION}|distributed", s.at(name).text)):
        name = None
    holder = s.labelled("holder owner to by from client", loose=True)
    lease = next(
        (s.like(DURATION, k) for k in s.positions("ttl|lease|expires|for")[::-1] if meaning != "release"), None
    )
    return Reading(
        f"lock.{meaning}", verb, {"token": token, "lock": name, "holder": holder, "ttl": lease, "mode": mode}
    )


def _lock_mode(s: Sentence) -> int | None:
    """Finds the word for the mode, as in ``read lock``, ``mode=S`` or ``for writing``."""
    for k in s.positions("|".join(LOCK_MODES)):
        before, word, after = s.at(k - 1), s.at(k), s.at(k + 1)
        if word.words[-1] not in LOCK_MODES or (word.says(LOCK) and (word.variable or before.says(f"{LOCK}|on|for"))):
            continue  # it is the name of a lock
        announced = len(word.text) > 1 and before.text in ("for", "as", "(")
        announced |= after.says(f"{LOCK}|mode") and (len(word.text) > 1 or word.text in "SX")
        if announced or word.says(LOCK) or k == s.labelled("mode type", loose=True):
            return k
    return None


def job(s: Sentence) -> Reading | None:
    """Reads the start or end of a job, as a lock that its worker holds."""
    ends = s.stated("succeeded|finish(?:ed|es)?|completed?|fail(?:ed)?|raised|done|end(?:ed)?|performed|processed")
    begins = s.stated_verb("received|start(?:s|ed|ing)?|running|processing|claimed|picked|executing|performing|begin")
    if begins is None and s.at(0).says(JOB) and s.tokens[-1].says("active"):  # "job active", but not "active job"
        begins = s.stated_verb("active")
    if (verb := _first(*ends, begins)) is None or not s.about(f"{JOB}|jid"):
        return None
    named = _first(s.labelled(COLUMNS["job"]), *(s.value_after(k, loose=True) for k in s.positions(JOB)))
    if named is not None and s.at(named + 1).text == "[":  # the job's class is followed by its id
        named += 2
    return Reading("lock.release" if ends else "lock.grant", verb, {"job": None if named == verb else named})


def partition(s: Sentence) -> Reading | None:
    """Reads appends to partitions, deliveries from them, and their assignment to consumers."""
    action = _verb(
        s, revoke=r"revok\w+|lost", assign=r"assign(?:ed)?|seek\w*|resetting",
        deliver=rf"consum(?:e|ed|ing)|{RECEIVES}|poll(?:ed)?|fetch(?:ed)?|read|process(?:ed|ing)?|handl(?:ed|ing)",
        append="append(?:ed)?|produced?|publish(?:ed)?|send|sent|ack(?:ed|nowledged)?|stored|deliver(?:ed)?",
    )  # fmt: skip
    if not action or not s.about("partitions?|shard|offset|stream"):
        return None
    name, topic = s.labelled("partition partitions shard"), s.labelled("topic", loose=True)
    where = _first(*(k for k in s.positions("to|from|on|in") if k > action[1])) or action[1]
    if name is None and (bracket := s.like(r"\[", where)) and s.at(bracket + 1).text.isdecimal():
        name, topic = bracket + 1, bracket - 1  # orders [0]
    dashed = (s.like(r"\[?[\w.-]+-\d+(?:,.*)?", start) for start in (where, action[1]))  # orders-0
    name = _first(name, *dashed, s.value_after(action[1]))
    slots = {
        "offset": s.labelled("offset"), "partition,..." if action[0] in ("revoke", "assign") else "partition": name,
        "topic": topic, "value": _first(s.labelled("value payload message record"), s.value_after(action[1])),
        "group": s.labelled(COLUMNS["group"]),
    }  # fmt: skip
    return Reading(f"partition.{action[0]}", action[1], slots)


def queue(s: Sentence) -> Reading | None:
    """Reads operations on a queue, and the generation of ids."""
    action = _verb(
        s, nack="nack(?:ed)?|requeued?", ack="ack(?:ed|nowledged?)?|deleted?", confirm="confirm(?:ed)?",
        enqueue="enqueued?|queued|offer|publish(?:ed)?|produced?|submitted|[lr]?push(?:ed)?|sen[dt]",
        dequeue="dequeued?|consumed?|poll(?:ed)?|received?|got|b?[lr]?pop(?:ped)?|(?:re)?deliver(?:ed)?|reserved?|empty",
        generate="generated?|issued|allocated",
    )  # fmt: skip
    if not action:
        return None
    name = s.labelled("queue", loose=True)
    member = _first(s.labelled(COLUMNS["member"]), s.like(NAME, action[1] + 1))
    return Reading(*action, {"queue": None if name == action[1] else name, "element": member})


def call(s: Sentence) -> Reading | None:
    """Reads calls as people print them: ``SET x 1``, ``get(x) -> 1 (3 ms)``, ``wrote 1 to x``, ``start read key=x``."""
    verb = _first(*s.stated("|".join(word for word in CALLS if len(word) > 1)))
    if verb is None:
        return _reply(s)
    f = next(CALLS[word] for word in reversed(s.at(verb).words) if word in CALLS)
    slots = {
        "took": s.like(DURATION), "request": s.labelled("requestid reqid req opid id seq"),
        "key": s.labelled("key path url", loose=True), "expected": s.labelled("expected old"),
        "value": s.labelled("value val new body result", loose=True), "status": s.labelled("status code"),
    }  # fmt: skip
    says = [
        k
        for k in s.positions("|".join(OUTCOMES))
        if k not in slots.values() and s.at(k + 1).text != "=" and not s.at(k).says("info")
    ]
    outcomes = {OUTCOMES[word] for k in says for word in s.at(k).words if word in OUTCOMES}
    missing = f == "read" and (s.positions("miss|missing|notfound") or (s.positions("not") and s.positions("found")))
    starts = s.positions(r"invok\w+|start\w*|begin\w*|sending|calling|call|request|issu\w+")
    starts += [0] * bool(re.match(r"[-=]*>|→", s.text))
    taken = (*slots.values(), *says, *starts)
    free = [k for k in range(verb + 1, len(s.tokens)) if k not in taken and _is_operand(s, k, verb, slots)]
    if len(free) > 1 and s.at(free[0] + 1).text in ("to", "from") and not s.at(verb).says("set|updated?|cas"):
        free[:2] = free[1::-1] if s.at(verb).says("read|wrote|writes?") else free[:2]
    answer = s.like(f"(?i){ARROW}|got|{ANSWERS}", verb + 1)
    for name in ("key", *["expected"] * (f == "cas"), "value"):
        late = [k for k in free if answer is not None and k > answer and f != "cas"]
        if name == "value" and f == "read" and late:
            free = late
        if (
            slots[name] is None
            and free
            and not (name == "key" and free == late and slots["value"] is None and len(free) < 2)
        ):
            slots[name] = free.pop(0)
    outcome = next((word for word in ("info", "fail", "ok") if word in outcomes), "")
    phase = "ok" if missing else outcome or ("invoke" if starts and not s.positions(ANSWERS) else "ok")
    return Reading(f"{f} {phase}", verb, slots | ({"value": None} if missing else {}))


def statement(s: Sentence) -> Reading | None:
    """Reads statements of transactions: calls, or SQL that reads or sets one value in one row."""
    sql = _first(*s.positions("select|update|insert|delete")) if s.positions("from|set|into") else None
    if sql is not None:
        return _sql(s, sql)
    slots = {"txn": _first(s.labelled(COLUMNS["commit.txn"]), s.like(r"T\d+"))}
    if partly := s.positions("savepoint") or [k for k in s.positions("rollback") if s.at(k + 1).says("to")]:
        return Reading("savepoint ok", partly[0], slots)
    if bound := _verb(s, abort=r"abort\w*|roll(?:back|ed)", commit="commit(?:s|ted)?", begin="beg[ia]ns?|start(?:ed)?"):
        return Reading(f"{bound[0]} ok", bound[1], slots)
    if failed := s.stated("commit"):
        return Reading("commit info", failed[0], slots)
    reading = call(s)
    return reading and Reading(reading.meaning, reading.verb, {**slots, **reading.slots})


def _sql(s: Sentence, verb: int) -> Reading:
    """Reads SQL. An unknown statement stays in its transaction, so that no isolation level holds by ignoring it."""
    tokens = s.tokens[verb:]
    text = " ".join("?" if t.variable else t.text.lower() for t in tokens)
    for pattern, f in SQL.items():
        if match := re.fullmatch(pattern, text):
            names = [name for name, captured in match.groupdict().items() if captured]
            return Reading(f"{f} ok", verb, {name: verb + text.count(" ", 0, match.start(name)) for name in names})
    return Reading("sql ok", len(s.tokens) - 1)


def _reply(s: Sentence) -> Reading | None:
    """Reads a response that does not name its call: ``<- OK``, ``reply: 5``."""
    if not (mark := re.match(r"(?i)(?:<[-=<]*|←|(?:got |received )?(?:reply|response|result):?) ", s.text)):
        return None
    rest = s.text[mark.end() :]
    if not rest.isdecimal() and (outcome := outcome_of(rest)):
        return Reading(f"{REPLY} {outcome}", len(s.tokens) - 1)
    return Reading(f"{REPLY} ok", 0, {"value": len(s.tokens) - 1}) if rest == s.tokens[-1].text else None


def _is_operand(s: Sentence, position: int, verb: int, slots: Mapping[str, int | None]) -> bool:
    """Whether a token may be the key or value of a call: it is not a filler or a label, and has no label."""
    token = s.at(position)
    fillers = rf"(?i)\W+|to|from|for|in|of|on|is|with|took|after|got|key|value|not|found|miss|hit|out|{ANSWERS}"
    labels = [s.at(k).text for k in (position, position - 2) if k > verb + 1 and s.at(k + 1).text == "="]
    if re.fullmatch(fillers, token.text) or any(len(label) > 1 and label in LABELS for label in labels):
        return False
    announces = s.value_after(position) in {*slots.values()} - {None, slots["took"]}
    return not (announces and token.words and len(token.text) > 1)


def broadcast(s: Sentence) -> Reading | None:
    """Reads broadcasts and their deliveries."""
    if not (action := _verb(s, deliver=r"deliver(?:s|ed|ing)?", broadcast=r"(?:broad|multi)cast\w*")):
        return None
    named = _first(s.labelled("id msgid messageid message msg"), s.value_after(action[1], loose=True))
    return Reading(f"broadcast.{action[0]}", action[1], {"message_id": named})


def message(s: Sentence) -> Reading | None:
    """Reads messages between processes, and logical clocks."""
    slots = {"vclock": s.like(CLOCK), "lamport": s.labelled(COLUMNS["lamport"])}
    if slots["lamport"] is None and not s.positions(RECEIVES):  # a receiver may log the message's timestamp
        slots["lamport"] = s.labelled("timestamp")
    if not (action := _verb(s, receive=RECEIVES, send=SENDS)):
        return Reading("internal", len(s.tokens) - 1, slots) if {*slots.values()} != {None} else None
    end = "to" if action[0] == "send" else "from"
    slots |= {end: s.labelled(end, loose=True)}
    named = _first(s.labelled("id msgid messageid message msg seq"), s.value_after(action[1]))
    return Reading(*action, {**slots, "message_id": named})
