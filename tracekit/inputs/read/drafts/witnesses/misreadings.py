"""Finds the signs that a violation comes from the draft, and not from the system.

Each test yields clauses that say what it found. A violation without any sign is plain, and stands.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import combinations
from typing import Any, NamedTuple

from tracekit.inputs.read.descriptions.linking.names import resolve_names
from tracekit.inputs.read.drafts.guesses import CLOCK, has_word, listed
from tracekit.inputs.read.drafts.witnesses.lines import WitnessLine
from tracekit.inputs.read.language.template_parts import DURATION
from tracekit.inputs.read.mappings.rows.table import FILE, PATH
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

LABELS = {
    "raft.term": "@term @raft.term",
    "raft.vote": "@raft.vote @candidate @process",
    "smr.index": "@smr.index @entry",
    "smr.command": "@smr.command",
    "vclock": "@vclock @time",
    "lamport": "@lamport @time",
}
"""By field, the words that name it."""
OBJECTS = ("lock.name", "key", "commit.txn", "partition.name")
"""The fields that name what a rule is about. A value right after one may be a part of the name."""
IDS = ("message", "broadcast.message", "commit.txn", "lock.name")
HARMLESS = (
    "@measures @unit_words @time @duration @lamport @vclock @thread @op @vote @lock @lock.token "
    "@lock.lease_ns @of_entry @smr.index @raft.commit @smr.command @term @address @process @from"
)
"""The labels of values that describe an event, and do not say which object it concerns."""


class Witness(NamedTuple):
    """An event of a violation. `fields` has only those that the violated check reads."""

    place: str
    process: str
    fields: Mapping[str, Any]
    line: WitnessLine

    @property
    def is_step(self) -> bool:
        """Whether it is a step of a protocol. The lines of calls and messages carry any payload."""
        families = ("raft.", "smr.", "lock.", "commit.")
        return any(
            name.startswith(families) for name in (*self.fields, self.fields.get("name", ""))
        )


def misreadings(witnesses: Sequence[Witness], trace: Trace) -> Iterator[str]:
    """Yields the reasons to doubt the draft's reading of one violation."""
    for witness in witnesses:
        yield from _carried_term(witness)
        yield from _unclear_names(witness, trace)
        yield from _key_as_value(witness)
        if witness.is_step:
            yield from _bare_tag(witness)
            yield from _dropped_words(witness)
            yield from _second_values(witness)
    yield from _longer_names(witnesses)
    yield from _strangers(witnesses, trace.processes)
    for one, other in combinations(witnesses, 2):
        yield from _different_speakers(one, other)
    steps = [witness for witness in witnesses if witness.is_step]
    for one, other in combinations(steps, 2):
        yield from _dropped_differences(one, other)
        yield from _hearsay(one, other)
        yield from _hearsay(other, one)


def _carried_term(witness: Witness) -> Iterator[str]:
    """A winner stays in the term of its campaign. Any other step may come with a new term."""
    is_carried = "raft.term" in witness.line.carried and "raft.term" in witness.fields
    if is_carried and witness.fields.get("raft.role") != "leader":
        yield f"{witness.place} names no term, so the guess took that of an earlier line"


def _bare_tag(witness: Witness) -> Iterator[str]:
    """A tag such as ``[LEADER]`` may name a part of the program, or hold for one ballot only."""
    line = witness.line
    is_tag = not line.template and line.columns.get("name", "").startswith("bracket")
    if is_tag and line.dropped_values():
        yield f"the guess reads only a tag of {witness.place}, and drops its message"


def _unclear_names(witness: Witness, trace: Trace) -> Iterator[str]:
    line = witness.line
    for field in LABELS:
        if field not in witness.fields or not line.positions.get(field):
            continue
        value = line.sentence.at(line.positions[field][0]).text
        if objection := _objection(field, line, trace):
            yield f"the guess takes `{value}` in {witness.place} for {field}, but {objection}"


def _key_as_value(witness: Witness) -> Iterator[str]:
    """The first key of a printed object is the same in every line, so it identifies nothing."""
    for field in IDS:
        name = str(witness.fields.get(field, ""))
        if name.isidentifier() and re.search(
            rf"""\{{["']?{name}["']?[:=]""", witness.line.sentence.text
        ):
            yield f"the guess takes `{name}` in {witness.place} for {field}, but it is only a key"


def _objection(field: str, line: WitnessLine, trace: Trace) -> str:
    """Says why a value may not be the field that the draft takes it for."""
    sentence = line.sentence
    position = line.positions[field][0]
    label = line.label(position)
    if field == "raft.term" and sentence.at(position + 1).says("@unit_words"):
        return "it has a unit of time"
    if field == "raft.term" and label.text == "t":
        return "`t` may also be a time"
    if label.says(LABELS[field]) or not sentence.at(position).variable:
        return ""

    is_identifier = len(label.words) > 2  # such as nextIndex
    is_assigned = sentence.at(position - 1).text == "=" and len(label.text) > 2
    if is_assigned or (is_identifier and label.says("@field")):
        return f"the line calls it `{label.text}`"
    if field not in ("lamport", "vclock") or sentence.positions("@lamport @vclock"):
        return ""
    if sum(bool(re.fullmatch(CLOCK, token.text)) for token in sentence.tokens) > 2:
        return "it is one of several lists without a name"
    is_stamped = trace.columns[field].filled[trace.is_kind(Kind.SEND, Kind.RECEIVE)]
    if 2 * is_stamped.sum() < len(is_stamped):
        return "it has no name, and most sends and receives lack it"
    return ""


def _longer_names(witnesses: Sequence[Witness]) -> Iterator[str]:
    """In ``fork 3``, the word alone is not the name."""
    for field in OBJECTS:
        first: dict[str, str] = {}
        for line in (one.line for one in witnesses if one.line.positions.get(field)):
            position = line.positions[field][-1]
            name = line.sentence.at(position).text
            following = (
                position + 2 if line.sentence.at(position + 1).text in "#[(" else position + 1
            )
            rest = line.dropped_values().get(following)
            if rest is None or re.fullmatch(DURATION, rest) or not name.isalpha():
                continue
            if first.setdefault(name, rest) != rest:
                yield f"the guess does not tell `{name} {first[name]}` and `{name} {rest}` apart"


def _dropped_words(witness: Witness) -> Iterator[str]:
    """A word in another clause may take the step back, or make it somebody else's."""
    line = witness.line
    sentence = line.sentence
    if not line.template:
        return
    is_vote = "raft.vote" in witness.fields
    last_used = max((k for some in line.positions.values() for k in some), default=0)
    for position in line.unused():
        token = sentence.at(position)
        is_label = sentence.at(position + 1).text == "="
        if is_label or token.printed or sentence.in_clause(position, "@relative"):
            continue
        # What failed before a step is often its cause.
        may_deny = token.says("@hedges") and (is_vote or position > last_used)
        is_next_step = token.says(r"\w+ing") and not is_vote
        if (may_deny and not is_next_step) or (is_vote and token.says("@reply")):
            yield f"the guess ignores the word `{token.text}` in {witness.place}"
    if is_vote and (contraction := re.search(r"\w+['’]t\b", sentence.text)):
        yield f"the guess ignores the word `{contraction[0]}` in {witness.place}"


def _second_values(witness: Witness) -> Iterator[str]:
    """A line may show both the state of its writer and the contents of a message."""
    line = witness.line
    for position, value in line.dropped_values().items():
        label = line.label(position)
        if value in listed("@nobody") or not label.words:
            continue
        for field in ("raft.term", "raft.vote"):
            taken = str(witness.fields.get(field, value))
            is_rival = label.words[-1] in listed(f"@{field}")
            is_of_entry = line.sentence.in_clause(position, "@of_entry")
            if is_rival and not is_of_entry and taken != value:
                yield f"{witness.place} has a second value for {field}: `{label.text}` is {value}"


def _strangers(witnesses: Sequence[Witness], processes: Sequence[str]) -> Iterator[str]:
    """A candidate may have no log, but it is named like the processes that have one."""
    votes = {str(one.fields["raft.vote"]): one for one in witnesses if one.fields.get("raft.vote")}
    resolved = resolve_names(votes, processes)
    forms = {"0", *map(_form, processes)}
    for name, witness in votes.items():
        is_alike = _form(name) in forms or (len(processes) == 1 and not name.startswith("-"))
        is_only_vote = len(votes) == 1 and all(one.process == witness.process for one in witnesses)
        is_spelling = name in resolved and not name.endswith("-1")  # S-1 is nobody, and not S1.
        if not is_spelling and not is_alike:
            yield f"`{name}` in {witness.place} is not the name of a process"
        elif is_only_vote and resolved.get(name) == witness.process:
            yield f"`{name}` in {witness.place} may be another name for {witness.process}"


def _form(name: str) -> str:
    """Returns what names of one sort have in common: ``a-0`` for ``node-17``."""
    if re.fullmatch(r"[0-9a-f-]{6,}", name):
        return "0"
    return re.sub(r"\d+", "0", re.sub(r"[^\W\d]+", "a", name))


def _dropped_differences(one: Witness, other: Witness) -> Iterator[str]:
    """Two lines that differ in a value of unknown meaning may be about different objects."""
    others = _unexplained_values(other)
    for label, value in _unexplained_values(one).items():
        if others.get(label, value) != value:
            yield (
                f"the guess drops `{label} {value}` in {one.place} "
                f"and `{label} {others[label]}` in {other.place}"
            )


def _unexplained_values(witness: Witness) -> dict[str, str]:
    """Returns, by label, the dropped values that could name something."""
    line = witness.line
    values = {}
    for position, value in line.dropped_values().items():
        label = line.label(position)
        is_measure = re.fullmatch(rf"{DURATION}|{CLOCK}|\d+[.:/][\d.:/]+|\d{{7,}}", value)
        is_harmless = label.says(HARMLESS) or label.says("@fillers")
        is_harmless |= line.sentence.at(position + 1).says("@vote @measures @unit_words")
        if label.words and not is_measure and not is_harmless:
            values[label.text] = value
    return values


def _different_speakers(one: Witness, other: Witness) -> Iterator[str]:
    """A file is taken for one process if its names have no digits, as in ``ann delivered m1``."""
    if one.process != other.process or one.line.columns.get("process") not in (FILE, PATH):
        return
    words, other_words = (witness.line.template.split() for witness in (one, other))
    if len(words) != len(other_words):
        return
    differing = [k for k, word in enumerate(words) if word != other_words[k]]
    if len(differing) != 1:
        return

    # A name comes before the verb. Any other word may be a value, or another way to say the same.
    (position,) = differing
    verbs = [k for k, word in enumerate(words) if has_word(word, "@verbs @calls")]
    names = (words[position], other_words[position])
    if verbs and position < verbs[0] and not has_word(" ".join(names), "@levels"):
        yield f"the guess takes `{names[0]}` and `{names[1]}` for one process"


def _hearsay(one: Witness, other: Witness) -> Iterator[str]:
    """A line that seems to claim a rival's role, and names that rival, may only report on it."""
    both_lead = one.fields.get("raft.role") == other.fields.get("raft.role") == "leader"
    if not both_lead or one.process == other.process or other.process.isdecimal():
        return
    if other.process in one.line.dropped_values().values():
        yield f"{one.place} also names {other.process}, and may be about that process"
