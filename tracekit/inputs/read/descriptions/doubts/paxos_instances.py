"""Keeps a missing `instance` or value from causing a violation of Paxos.

Without an instance, the slots of a replicated log look like one decision that keeps changing.
"""

from collections.abc import Iterator

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base import exact_json
from tracekit.base.arrays import combine_codes
from tracekit.base.statements import Assumed
from tracekit.english.absence import NIL_WORDS
from tracekit.english.labels import NUMBERED_SLOT
from tracekit.inputs.read.descriptions.log import DescribedLog
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess
from tracekit.vocabulary.paxos import VERBS

INSTANCE = "paxos.instance"


def doubt_instances(events: Events, description: Description, log: DescribedLog) -> Iterator[Guess]:
    """Yields a guess if lines may be about different instances, or about no decision at all."""
    learned = events.column("paxos.value").only(events.column("name").among(("paxos.learn",)))
    nil_words = [word for word in learned.labels if word.strip("<>").lower() in NIL_WORDS]
    if nil_words:
        yield _doubt_nil(min(nil_words))

    lacking = {
        clause.name
        for line, clause in description.events
        if clause.name in VERBS and INSTANCE not in description.evidence_of(line, clause)
    }
    if INSTANCE in description.evidence:
        for verb in sorted(lacking & {"prepare", "promise"}):
            full_name = "paxos.promise" if verb == "promise" else "paxos.prepare kind=send"
            chosen = f"each `{verb}` is for all instances"
            declare = f"write `{full_name}` in place of `{verb}`"
            yield _guess(chosen, declare, "each is for one", "other lines have an `instance`")
        return

    evidence = _find_sign_of_several(events)
    # Only values can show a sign, and it may be spread over several chunks.
    can_tell = events.column("paxos.value").present.any() and not log.scope.is_chunked
    if lacking and not evidence:
        evidence = _find_unread_slots(events, log) if can_tell else "no line gives an `instance`"
    if evidence:
        declare = "add --line '* => instance=1'"
        yield _guess("the run decides a single value", declare, "it has several slots", evidence)


def _doubt_nil(word: str) -> Guess:
    advice = "put a template for such lines first, with the verb `ignore`"
    reading = "its process had not decided"
    evidence = "it reads like the lack of one"
    other = Alternative(reading, evidence, advice, reverses=(VIOLATION,), fields=("paxos.value",))
    declare = "give such lines their own template, with value=no-op"
    return Guess(Assumed.READER, f"{word} is a learned value", "assumed", declare, [other])


def _guess(chosen: str, declare: str, reading: str, evidence: str) -> Guess:
    advice = "mark the slot as {instance}"
    other = Alternative(reading, evidence, advice, reverses=(VIOLATION,), fields=(INSTANCE,))
    return Guess(Assumed.READER, chosen, "assumed", declare, [other])


def _find_sign_of_several(events: Events) -> str:
    """Says what suggests several instances, or returns an empty string."""
    learned = _count_values(events, "paxos.learn")
    if learned:
        return "a process learns several values" if learned > 1 else ""
    # Rival proposers explain a second value, but not under the same ballot.
    for name in ("paxos.accept", "paxos.accepted"):
        if _count_values(events, name) > 2 or _count_values(events, name, "paxos.ballot") > 1:
            return "a process proposes or accepts several values"
    return ""


def _find_unread_slots(events: Events, log: DescribedLog) -> str:
    """Quotes two slots that the run's lines name, or returns an empty string."""
    lines = log.texts[int(events.rows[0]) : int(events.rows[-1]) + 1]
    if log.records is not None and log.records.is_csv:  # Only its header has the names.
        named = [
            exact_json.dumps(row).replace(':"', ":") for row in log.records.sample(events.rows)
        ]
        lines = pa.concat_arrays([lines, pa.array(named, lines.type)])
    mentions = pc.extract_regex(lines, NUMBERED_SLOT).drop_null()
    numbers = mentions.field("number").unique()
    if len(numbers) < 2:
        return ""
    return f"its lines mention {mentions.field('word')[0]} {numbers[0]} and {numbers[1]}"


def _count_values(events: Events, name: str, *per: str) -> int:
    """The most values that one process has in events with this name that agree in `per`."""
    values = events.column("paxos.value")
    rows = np.flatnonzero(events.column("name").among((name,)) & values.present)
    group = combine_codes(*(events.column(one).codes[rows] + 1 for one in ("process", *per)))
    _, firsts = np.unique(combine_codes(group, values.codes[rows]), return_index=True)
    _, counts = np.unique(group[firsts], return_counts=True)
    return int(counts.max(initial=0))
