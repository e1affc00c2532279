"""Rewords stored sentences for people.

Assumptions and notes are kept in converted files and in JSON, where programs and later releases
recognize them by their words. So those never change, and ``-v`` shows them as they are. The usual
output shows a plainer sentence for each of the terse ones::

    real time: index (one recorder)   ->   calls happened in the order of `index`
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence

from tracekit.base.words import listed
from tracekit.trace.provenance.guesses import Guess, guesses_among

NOTHING_MISSING = "the recording is complete (assumed)"
NOTHING_ELSE_MISSING = "the recording is otherwise complete (assumed)"
END_UNMARKED = "the file is not marked complete, so its end may be missing"
EVENTS_BY_LINES = "events are in the order of their lines"
BY_LINES = "happened in the order of their lines"
CALLS_BY_LINES = f"calls {BY_LINES}"
ONE_CLOCK = "all times come from one clock"
OPTIONAL_CHECKS = "the table claims no checks, so these apply but are not required: "

SENTENCES = {
    NOTHING_MISSING: "no events are missing",
    NOTHING_ELSE_MISSING: "no other events are missing",
    END_UNMARKED: "no events are missing at the end (confirm with --complete)",
    "real time: one shared clock (assumed)": ONE_CLOCK,
    "lock order: one shared clock (assumed)": ONE_CLOCK,
    "real time: the order of the operations in the file (no :index)": CALLS_BY_LINES,
    "real time: file order (assumed to come from one recorder)": CALLS_BY_LINES,
    "lock order: happens-before only": "only messages show the order of grants and releases",
    "order: message ids": "messages are matched by their ids",
    "causality: session order and reads-from": "causality follows each client's order and reads",
    "real time: the simulator's clock": "times are the simulator's",
    "channels: those that carried a message (assumed)": "every channel carried a recorded message",
    "one lock (assumed: lock.name is not recorded)": "there is one lock, since none is named",
    "voters: all 1 processes that run Raft (assumed)": "the one server is the whole cluster",
    "final reads: those that are marked final": "only reads marked final must see every write",
    "final reads: the read that started last": "only the last read must see every write",
}
PATTERNS = {
    r"initial value: (?P<value>.*) \(assumed\)": r"values start as \g<value>",
    r"initial value: (?P<value>.*) \(as first read.*\)": r"values start as \g<value> (as first read)",
    r"initial value of (?P<what>.*?): (?P<value>.*)": r"\g<what> started as \g<value>",
    r"real time: (?P<by>\S+) \(one recorder\)": r"calls happened in the order of `\g<by>`",
    r"lock order: (?P<by>\S+) \(one recorder\)": r"events happened in the order of `\g<by>`",
    r"order: one recorder's total order \((?P<by>.*)\)": r"events happened in the order of `\g<by>`",
    r"order: within processes only (?P<why>.*)": r"only each process's own order is known \g<why>",
    r"order: vector clocks \((?P<n>\S+) (?P<links>orderings?) .*detected\)": (
        r"vector clocks give the order (\g<n> \g<links> between processes)"
    ),
    r"voters: all (?P<n>\d+) processes .*": r"the \g<n> recorded servers are the whole cluster",
    r"order: vector clocks (?P<counts>.*)": r"vector clocks give the order \g<counts>",
    r"model: (?P<model>.*) \(inferred\)": r"the model is \g<model> (see --model)",
    r"model: (?P<model>.*) \(declared\)": r"the model is \g<model>",
    r"model: (?P<model>.*) \(asked for\)": r"the model is \g<model>, as you asked",
    r"(?P<start>.* sets .*)the meaning of (?P<n>\S+) kind(?P<s>s?) of line(?P<end>.*)": (
        r"\g<start>\g<n> template\g<s>\g<end>"
    ),
    r"a step's time is (?P<by>.*)": r"times come from \g<by>",
    r"(?:quiescence|f): (?P<rest>.*)": r"\g<rest>",
    r"reading the log in pieces does not change .*": r"the log can be read in pieces",
    r"the log's subject is the drafted one.*": r"the log is about what it seems to be",
    r"the mapping reads every (?P<field>\S+) that .*": r"no \g<field> was overlooked",
    r"to review or edit the drafted mapping: (?P<command>.*)": r"to edit the guess: \g<command>",
}
MODELS = {
    "kv": "a key-value store",
    "register": "one register",
    "cas-register": "one register",
    "rw-register": "registers",
    **{name: f"a {name}" for name in ("counter", "set", "queue", "stack", "bag", "log", "lock")},
}
FIELDS = {
    "f": "operation",
    "kind": "kind of event",
    "name": "event's name",
    "message": "message id",
    "argument": "value",
    "answer": "value",
    "time_ns": "time",
    "lamport": "Lamport time",
    "carried.lamport": "message's Lamport time",
    "vclock": "vector clock",
    "snapshot.value": "recorded state",
    "snapshot.channel_from": "channel's sender",
    "raft.log_from": "entry's index",
    "raft.entry_terms": "entry's term",
    "raft.entry_digests": "entry's command",
    "raft.commit": "commit index",
    "commit.txn": "transaction",
}
"""What to call a field, if its name without the domain will not do."""
FROM_WORDS = "`meaning`"
"""The column in which a draft puts what it takes a row's words to say."""


def reword(sentence: str) -> str:
    """Returns a stored sentence in plain words. Most have them already."""
    if plain := SENTENCES.get(sentence):
        return plain
    if sentence.startswith(OPTIONAL_CHECKS):
        names = sentence.removeprefix(OPTIONAL_CHECKS).partition(";")[0].split(", ")
        return "to check more: " + " ".join(f"--check {name}" for name in names)
    if (model := re.fullmatch(r"model: (\S+) \(inferred\)", sentence)) and model[1] in MODELS:
        return f"the calls act on {MODELS[model[1]]} (see --model)"
    return substitute(sentence, PATTERNS)


def reword_alone(assumption: str) -> str:
    """Returns one assumption in plain words, for a list that has them all."""
    if isinstance(assumption, Guess) and "drafted" in assumption.facts:
        return f"{reword_choice(assumption.chosen)} (guessed)"
    return reword(assumption)


def substitute(sentence: str, patterns: Mapping[str, str]) -> str:
    """Rewrites a sentence by the first pattern that matches all of it, if there is one."""
    for pattern, template in patterns.items():
        if match := re.fullmatch(pattern, sentence):
            return match.expand(template)
    return sentence


def reword_assumptions(shown: Sequence[str], *, has_own_index: bool) -> list[str]:
    """Returns some assumptions in plain words, and each idea once.

    has_own_index: whether `index` is a field of the input. If not, a reader has numbered the lines.
    """
    drafted = [guess for guess in guesses_among(shown) if "drafted" in guess.facts]
    plain = {one: reword(one) for one in shown if one not in drafted}

    completeness = [one for one in plain if one in (NOTHING_MISSING, NOTHING_ELSE_MISSING)]
    if completeness and END_UNMARKED in plain:
        plain[completeness[0]] += ", even at the end (confirm with --complete)"
        del plain[END_UNMARKED]

    sentences = list(plain.values())
    if not has_own_index:
        sentences = [
            one.replace("the order of `index`", "the order of their lines") for one in sentences
        ]
    if any(one.startswith(EVENTS_BY_LINES) for one in sentences):
        sentences = [one for one in sentences if not one.endswith(BY_LINES)]
    sentences = list(dict.fromkeys(sentences))

    columns = describe_columns(guess.chosen for guess in drafted)
    return [columns, *sentences] if columns else sentences


def describe_columns(choices: Iterable[str]) -> str:
    """Says which columns a draft has chosen, from phrases such as ``f is `op```.

    Constants are left out, since they only follow from the choice of columns.
    """
    roles = defaultdict(list)
    for choice in choices:
        field, _, source = choice.partition(" is ")
        if source.startswith("`") and not source.startswith(FROM_WORDS):
            column, backtick, unit = source.rpartition("`")
            column += backtick
            column = "the file's name" if column == "`@file`" else column
            roles[column].append(f"the {_name_field(field)}{unit}")
    if not roles:
        return ""

    phrases: list[str] = []
    for column, own in roles.items():
        verb = "" if phrases else " is"
        phrases.append(f"{column}{verb} {listed(list(dict.fromkeys(own)))}")
    return f"guessed columns: {', '.join(phrases)}"


def reword_choice(chosen: str) -> str:
    """Returns what a guess has chosen in plain words, as a clause."""
    if match := re.fullmatch(r"([\w.]+) is (`[^`]*`)( in \w+)?", chosen):
        field, column, unit = match.groups("")
        if column == FROM_WORDS:
            return f"each row's words show the {_name_field(field)}"
        return f"{column} is the {_name_field(field)}{unit}"
    return reword(chosen)


def _name_field(field: str) -> str:
    if field in FIELDS:
        return FIELDS[field]
    domain, _, name = field.rpartition(".")
    if domain in ("snapshot", "lock", "replica"):
        return f"{domain}'s {name}"
    return name.replace("_", " ")
