"""Finds the write that a server applied before one that it depends on.

    c4   writes 363 to k9   writes 367 to k3
    n3                        applies 367                             applies 363
    c3                          reads 367 from k3   reads 359 from k9

Under a causal model n3 may lag behind for any length of time. Its mistake is to show 367 first.
Dependencies come from the witness's own edges, so they are those of the model that was violated.
The order of the two writes comes from the server's own log, so it needs no clock.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from tracekit.analysis.causes.calls import Call, Miss, Witness, reflects
from tracekit.analysis.causes.merges import find_kept
from tracekit.analysis.causes.sightings import Evidence, Sighting, find_first_applies
from tracekit.analysis.causes.story import Order, Story, describe_step, name_write, start_story
from tracekit.execution import Execution
from tracekit.order.happens_before import SAME_PROCESS
from tracekit.results import Cause, Edge, Violation

MAX_SUSPECTS = 6
"""How many pairs of writes are followed for one violation. Each takes a pass over the events."""
NEVER_APPLIED = ("missing-write", "not-applied")
LACKED_WRITE = (*NEVER_APPLIED, "late-write", "applied-late", "server")
"""The codes of a story in which the server is not known to have applied the write in time."""


class Suspect(NamedTuple):
    """Two writes that would explain a wrong read if its server applied `dependent` first."""

    miss: Miss
    dependency: Call
    dependent: Call


def list_suspects(witness: Witness) -> list[Suspect]:
    """The suspects for each read of a witness, the last read first.

    In a cycle, the read that completes it may be innocent.
    """
    suspects = []
    for read in reversed(witness.reads):
        known = [write for write in reversed(witness.writes) if witness.precedes(write, read)]
        source = witness.source(read)
        for missed in known:
            if missed.key != read.key or reflects(read, missed):
                continue
            miss = Miss(read, missed, source)
            later = [write for write in known if witness.precedes(missed, write)]
            suspects += [Suspect(miss, missed, write) for write in later]
            if source and witness.precedes(source, missed):
                suspects.append(Suspect(miss, source, missed))
    return suspects[:MAX_SUSPECTS]


def find_early_write(
    violation: Violation,
    suspects: Sequence[Suspect],
    evidence: Sequence[Evidence],
    execution: Execution,
) -> Cause | None:
    """The cause that the first confirmed suspect gives, if the servers' records confirm one."""
    for suspect in suspects:
        story = start_story(violation, suspect.miss, evidence, execution)
        if story is None:
            continue
        code, _ = story.tell(evidence)
        is_missed = suspect.dependency is suspect.miss.write
        if code not in (LACKED_WRITE if is_missed else ("overwritten",)):
            continue

        for source in evidence:
            early = find_first_applies(source, suspect.dependent).get(story.server)
            if early is None or story.order(early) is Order.AFTER:
                continue
            if find_kept(early, suspect.dependent, suspect.miss, execution):
                continue  # The write never became visible here.
            late = find_first_applies(source, suspect.dependency).get(story.server)
            if late is None and code in NEVER_APPLIED:
                return _describe(story, suspect, early, None)
            if late and late.log == early.log and late.position > early.position:
                return _describe(story, suspect, early, late)
    return None


def _describe(story: Story, suspect: Suspect, early: Sighting, late: Sighting | None) -> Cause:
    """Adds the server's two records to the witness, and nothing else."""
    trace = story.execution.trace
    read = suspect.miss.read
    dependent = _name_with_key(suspect.dependent)
    dependency = _name_with_key(suspect.dependency)
    events = list(story.violation.events)
    edges = story.violation.edges

    def place_of(call: Call) -> int:
        names = (trace.event(call.invoke), trace.event(call.completion))
        return next(at for at, event in enumerate(events) if event.event in names)

    text = f"applies {name_write(suspect.dependent)} without {name_write(suspect.dependency)}"
    steps = [(early, text)]
    events.insert(place_of(suspect.dependent) + 1, replace(early.event, text=text))
    if late is None:
        order = f", but has no record of applying {dependency}"
    else:
        kept = find_kept(late, suspect.dependency, suspect.miss, story.execution)
        order = f" before it merged {dependency}" if kept else f" before {dependency}"
        text = describe_step(late, suspect.dependency, kept)
        steps.append((late, text))
        is_after_read = suspect.dependency is suspect.miss.write
        events.insert(place_of(read) + is_after_read, replace(late.event, text=text))
        edges = (*edges, Edge(early.event.event, late.event.event, SAME_PROCESS))

    client = trace.processes[trace.process[read.completion]]
    summary = f"{story.server} applied {dependent}{order}, which it depends on."
    if client != story.server:
        summary += f" {story.server} served {client}'s read of {read.text or 'nil'}."
    unmapped = tuple(one.as_event(text) for one, text in steps if one.row is None)
    return Cause("early-write", summary, story.server, tuple(events), edges, unmapped)


def _name_with_key(write: Call) -> str:
    return name_write(write) + (f" to {write.key}" if write.key else "")
